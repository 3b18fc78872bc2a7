//! What drills need to know about a cluster: which node they hit, and how much load there is.

use serde_json::{Value as Json, json};

use crate::cluster::config::RunConfig;
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::network::{Place, Site};
use crate::ring::shares_any;
use crate::scenario::files::Files;
use crate::scenario::name_table::{NameTable, NodeInfo};
use crate::scenario::spec::Spec;

/// A cluster under its steady load.
#[derive(Clone)]
pub(crate) struct Subject<'a> {
    pub(super) spec: &'a Spec,
    pub(super) files: &'a Files,
    pub(super) config: &'a RunConfig,
    pub(super) name_table: NameTable,
    /// Operations a second, by group.
    pub(super) rates: Vec<f64>,
    /// The share of the ring of each node that holds data.
    pub(super) shares: Vec<(NodeId, f64)>,
    /// The node that a drill hits, alone or with its rack or region; `share` is its share of the ring. Initially it is
    /// the fullest node of the regions with many clients.
    pub(super) victim: NodeInfo,
    pub(super) share: f64,
}

/// For each client group, the operations per second of its clients in each region.
pub(super) fn loads(config: &RunConfig, rates: &[f64]) -> Vec<Vec<f64>> {
    let regions = config.network.regions;
    let mut first = 0;
    let mut by_group = Vec::new();
    for ((group, site), rate) in config.groups.iter().zip(&config.network.groups).zip(rates) {
        let mut loads = vec![0.0; regions as usize];
        match *site {
            Site::Region(region) | Site::Rack(Place { region, .. }) => loads[region as usize] += rate,
            Site::Spread => (first..first + group.sessions)
                .for_each(|session| loads[(session % regions) as usize] += rate / f64::from(group.sessions)),
            Site::Nowhere => {}
        }
        first += group.sessions;
        by_group.push(loads);
    }
    by_group
}

/// The node with the largest share. Shares that differ only by rounding are tied, and the first wins.
fn largest(shares: impl Iterator<Item = (NodeId, f64)>) -> Option<(NodeId, f64)> {
    shares.reduce(|most, next| if next.1 > most.1 + 1e-9 { next } else { most })
}

impl<'a> Subject<'a> {
    /// `config` must be a run of `spec` without faults.
    pub fn new(spec: &'a Spec, files: &'a Files, config: &'a RunConfig, rates: Vec<f64>) -> Subject<'a> {
        let name_table = NameTable::of(spec);
        let layout = config.layout();
        let ring = layout.initial_ring(&config.ring.initial_members);
        let shares = ring.holders().iter().copied().zip(shares_any(&layout, &ring, config.ring.replicas));
        let shares: Vec<(NodeId, f64)> = shares.collect();
        let loads = loads(config, &rates);
        let load = |node: &NodeId| -> f64 {
            loads.iter().map(|group| group[config.network.nodes[node.index()].region as usize]).sum()
        };
        let heaviest = ring.holders().iter().map(load).fold(0.0, f64::max);
        let busy = shares.iter().copied().filter(|(node, _)| load(node) >= heaviest / 2.0);
        let (node, share) = largest(busy).expect("a valid cluster has a member");
        Subject {
            victim: name_table.nodes[node.index()].clone(),
            share,
            shares,
            spec,
            files,
            config,
            name_table,
            rates,
        }
    }

    /// The node with the largest share of the ring among those that `is_among` accepts, and that share; `None` if they
    /// hold no data.
    pub(super) fn fullest(&self, is_among: impl Fn(NodeId) -> bool) -> Option<(NodeId, f64)> {
        largest(self.shares.iter().copied().filter(|(node, _)| is_among(*node)))
    }

    pub(super) fn info(&self, node: NodeId) -> &NodeInfo {
        &self.name_table.nodes[node.index()]
    }

    pub(super) fn rate(&self) -> f64 {
        self.rates.iter().sum()
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &NodeInfo> {
        self.name_table.nodes.iter().filter(|node| node.member)
    }

    /// The members in the victim's region.
    pub(super) fn neighbours(&self) -> impl Iterator<Item = &NodeInfo> {
        self.members().filter(|node| node.region == self.victim.region)
    }

    /// The selector of a rack or a region if it means just these nodes, and otherwise their names.
    pub(super) fn selector(&self, short: String, nodes: &[&NodeInfo]) -> Json {
        let part = crate::scenario::names::parse_select(&short).ok();
        let selected = part.and_then(|part| self.name_table.nodes_of(&crate::scenario::names::Selector(vec![part])));
        if selected.is_some_and(|selected| selected.len() == nodes.len()) {
            json!(short)
        } else {
            nodes.iter().map(|node| node.name.as_str()).collect()
        }
    }

    pub(super) fn detection_time(&self) -> Span {
        crate::scenario::effects::detection_time(self.config.node.detector)
    }
}
