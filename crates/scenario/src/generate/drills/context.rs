//! The facts about a cluster that drills depend on: its load, and which node to target.

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{NodeId, Span};
use dynamo_sim_core::network::{ClientSite, NodePlace};
use dynamo_sim_core::ring::shares_any;
use serde_json::{Value as Json, json};

use crate::files::Files;
use crate::name_table::{NameTable, NodeInfo};
use crate::spec::Spec;

/// A cluster under its steady load, with the node that a drill targets.
#[derive(Clone)]
pub struct DrillContext<'a> {
    pub(super) spec: &'a Spec,
    pub(super) files: &'a Files,
    pub(super) config: &'a RunConfig,
    pub(super) name_table: NameTable,
    /// The operations per second of each client group.
    pub(super) rates: Vec<f64>,
    /// Each data-holding node with its share of the ring.
    pub(super) shares: Vec<(NodeId, f64)>,
    /// The node that a drill targets, alone or with its rack or region. Defaults to the node with the largest share
    /// among the regions that have at least half the load of the busiest one.
    pub(super) victim: NodeInfo,
    /// The victim's share of the ring.
    pub(super) victim_share: f64,
}

/// Returns the operations per second of each client group in each region.
pub(super) fn loads_by_region(config: &RunConfig, rates: &[f64]) -> Vec<Vec<f64>> {
    let regions = config.network.regions;
    let mut first_session = 0;
    let mut by_group = Vec::new();
    for ((group, site), rate) in config.groups.iter().zip(&config.network.groups).zip(rates) {
        let mut loads = vec![0.0; regions as usize];
        match *site {
            ClientSite::Region(region) | ClientSite::Rack(NodePlace { region, .. }) => loads[region as usize] += rate,
            ClientSite::Spread => (first_session..first_session + group.sessions)
                .for_each(|session| loads[(session % regions) as usize] += rate / f64::from(group.sessions)),
            ClientSite::Nowhere => {}
        }
        first_session += group.sessions;
        by_group.push(loads);
    }
    by_group
}

/// Returns the node with the largest share. Shares that differ only by rounding are tied, and the first wins.
fn max_by_share(shares: impl Iterator<Item = (NodeId, f64)>) -> Option<(NodeId, f64)> {
    shares.reduce(|best, next| if next.1 > best.1 + 1e-9 { next } else { best })
}

impl<'a> DrillContext<'a> {
    /// Creates the context with the default victim. `config` must be a fault-free run of `spec`.
    pub fn new(spec: &'a Spec, files: &'a Files, config: &'a RunConfig, rates: Vec<f64>) -> DrillContext<'a> {
        let name_table = NameTable::of(spec);
        let layout = config.layout();
        let ring = layout.initial_ring(&config.ring.initial_members);
        let shares = ring.holders().iter().copied().zip(shares_any(&layout, &ring, config.ring.replicas));
        let shares: Vec<(NodeId, f64)> = shares.collect();
        let loads = loads_by_region(config, &rates);
        let load = |node: &NodeId| -> f64 {
            loads.iter().map(|group| group[config.network.nodes[node.index()].region as usize]).sum()
        };
        let heaviest = ring.holders().iter().map(load).fold(0.0, f64::max);
        let busy = shares.iter().copied().filter(|(node, _)| load(node) >= heaviest / 2.0);
        let (node, share) = max_by_share(busy).expect("a valid cluster has a member");
        DrillContext {
            victim: name_table.nodes[node.index()].clone(),
            victim_share: share,
            shares,
            spec,
            files,
            config,
            name_table,
            rates,
        }
    }

    /// Returns the node with the largest share of the ring among those that satisfy `predicate`, and that share.
    /// Returns `None` if they hold no data.
    pub(super) fn largest_owner(&self, predicate: impl Fn(NodeId) -> bool) -> Option<(NodeId, f64)> {
        max_by_share(self.shares.iter().copied().filter(|(node, _)| predicate(*node)))
    }

    pub(super) fn node_info(&self, node: NodeId) -> &NodeInfo {
        &self.name_table.nodes[node.index()]
    }

    pub(super) fn total_rate(&self) -> f64 {
        self.rates.iter().sum()
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &NodeInfo> {
        self.name_table.nodes.iter().filter(|node| node.member)
    }

    /// Returns the members in the victim's region.
    pub(super) fn region_members(&self) -> impl Iterator<Item = &NodeInfo> {
        self.members().filter(|node| node.region == self.victim.region)
    }

    /// Returns `shorthand`, a rack or region selector, if it selects exactly `nodes`, or else a list of their names.
    pub(super) fn selector_for(&self, shorthand: String, nodes: &[&NodeInfo]) -> Json {
        let term = crate::values::names::parse_select(&shorthand).ok();
        let selected = term.and_then(|term| self.name_table.nodes_of(&crate::values::names::Selector(vec![term])));
        if selected.is_some_and(|selected| selected.len() == nodes.len()) {
            json!(shorthand)
        } else {
            nodes.iter().map(|node| node.name.as_str()).collect()
        }
    }

    pub(super) fn detection_time(&self) -> Span {
        crate::analysis::effects::detection_time(self.config.node.detector)
    }
}
