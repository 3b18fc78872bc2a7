//! What drills need to know about a cluster: which node they hit, and how much load there is.

use serde_json::{Value as Json, json};

use crate::cluster::config::RunConfig;
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::measure::wording::{brief, counted, list};
use crate::network::{Place, Site};
use crate::protocol::level::Level;
use crate::ring::shares_any;
use crate::scenario::files::Files;
use crate::scenario::levels::label;
use crate::scenario::name_table::{NameTable, NodeInfo};
use crate::scenario::spec::{Arrival, Spec};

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

    /// `12 nodes in dub, fra; 3 copies in each; R=local_quorum W=local_quorum; 1,000/s`.
    pub(super) fn about(&self) -> String {
        let replication = &self.spec.cluster.replication;
        let regions = &self.name_table.regions;
        let place = if regions.len() > 1 {
            format!(" in {}", list(regions.iter().map(String::as_str), 4))
        } else {
            String::new()
        };
        let copies = match &self.config.node.per_region[..] {
            [first, others @ ..] if !others.is_empty() && others.iter().all(|copies| copies == first) => {
                format!("{first} in each")
            }
            _ => self.config.node.n.to_string(),
        };
        let groups = || self.spec.clients.iter();
        let r = levels(
            groups().filter(|group| group.reads()).map(|group| (group.r, group.read_level)),
            label(replication.r, replication.read_level),
        );
        let w = levels(
            groups().filter(|group| group.writes()).map(|group| (group.w, group.write_level)),
            label(replication.w, replication.write_level),
        );
        let are_open = self.spec.clients.iter().all(|group| matches!(group.arrival, Arrival::Open(_)));
        let nodes = counted(self.members().count(), "node");
        let about = if are_open { "" } else { "about " };
        let has_policy = self.spec.clients.iter().any(|group| group.levels.is_some());
        let levels = if has_policy { "levels by a policy".into() } else { format!("R={r}, W={w}") };
        format!("{nodes}{place}; N={copies}, {levels}; {about}{} operations a second", brief(self.rate()))
    }
}

/// The distinct consistency levels of some client groups: each group's own, or else the cluster's.
fn levels(of_groups: impl Iterator<Item = (Option<u32>, Option<Level>)>, of_cluster: String) -> String {
    let mut distinct_levels = Vec::new();
    for (count, level) in of_groups {
        let used =
            if count.is_none() && level.is_none() { of_cluster.clone() } else { label(count.unwrap_or(0), level) };
        if !distinct_levels.contains(&used) {
            distinct_levels.push(used);
        }
    }
    if distinct_levels.is_empty() { of_cluster } else { distinct_levels.join(" and ") }
}
