//! Resolves selectors into the nodes and clients of this run.
//!
//! A random selector such as `2 of rack:r1` draws from its own stream, identified by the selector's number. Selectors
//! are numbered through links, clients, script and chaos, each in file order, so no other random choice affects them.

use std::collections::BTreeSet;

use super::Builder;
use crate::cluster::known_keys::Place;
use crate::kernel::ids::{GroupId, NodeId, SegmentId};
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::sort;
use crate::network::EndpointSet;
use crate::scenario::names::{Select, Selector};
use crate::scenario::spec::Location;

/// An endpoint of a link: a node or a group of clients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum End {
    Node(NodeId),
    Group(GroupId),
}

impl Builder<'_> {
    /// The nodes of a selector, each once, in the order in which they are named.
    pub(super) fn nodes(&mut self, path: &str, selector: &Selector) -> Vec<NodeId> {
        self.nodes_and_clients(path, selector).0
    }

    /// The nodes and the client groups that a selector names. Selecting no node is an error.
    pub(super) fn nodes_and_clients(&mut self, path: &str, selector: &Selector) -> (Vec<NodeId>, Vec<GroupId>) {
        let (nodes, groups) = self.selected(path, selector);
        if nodes.is_empty() {
            self.fail(path, "no node is selected");
        }
        (nodes, groups)
    }

    /// The nodes and the client groups that a selector names. The selector may name clients only.
    pub(super) fn selected(&mut self, path: &str, selector: &Selector) -> (Vec<NodeId>, Vec<GroupId>) {
        let mut nodes = Vec::new();
        let mut groups = Vec::new();
        for part in &selector.0 {
            for end in self.select(path, part, &BTreeSet::new()) {
                match end {
                    End::Node(node) if !nodes.contains(&node) => nodes.push(node),
                    End::Group(group) if !groups.contains(&group) => groups.push(group),
                    End::Node(_) | End::Group(_) => {}
                }
            }
        }
        (nodes, groups)
    }

    /// The endpoints (nodes and clients) of a selector.
    pub(super) fn ends(&mut self, path: &str, selector: &Selector) -> EndpointSet {
        self.ends_without(path, selector, &BTreeSet::new())
    }

    /// The endpoints (nodes and clients) of a selector. Random choices avoid the endpoints in `taken`.
    pub(super) fn ends_without(&mut self, path: &str, selector: &Selector, taken: &BTreeSet<End>) -> EndpointSet {
        let mut ends = EndpointSet::default();
        let mut known = BTreeSet::new();
        for part in &selector.0 {
            if let Select::Region(name) = part {
                // A whole region includes the client sessions that are assigned to it.
                ends.regions.push(self.region(name).expect("the region is known"));
                continue;
            }
            for end in self.select(path, part, taken) {
                if known.insert(end) {
                    match end {
                        End::Node(node) => ends.nodes.push(node),
                        End::Group(group) => ends.groups.push(group),
                    }
                }
            }
            if let Select::Rack(name) = part {
                for group in self.groups_in_rack(name) {
                    if known.insert(End::Group(group)) {
                        ends.groups.push(group);
                    }
                }
            }
        }
        if ends.is_empty() {
            self.fail(path, "nothing is selected");
        }
        ends
    }

    /// The endpoints that a selector selects regardless of random choices.
    pub(super) fn certain(&mut self, path: &str, selector: &Selector) -> BTreeSet<End> {
        let mut certain = BTreeSet::new();
        for part in selector.0.iter().filter(|part| !matches!(part, Select::Some(..))) {
            certain.extend(self.select(path, part, &BTreeSet::new()));
        }
        certain
    }

    fn select(&mut self, path: &str, part: &Select, taken: &BTreeSet<End>) -> Vec<End> {
        let nodes = |nodes: Vec<NodeId>| nodes.into_iter().map(End::Node).collect();
        match part {
            Select::Node(name) => vec![End::Node(self.node_id(name))],
            Select::All => nodes((0..self.name_table.nodes.len() as u32).map(NodeId).collect()),
            Select::Rack(name) => nodes(self.nodes_where(|node| node.rack == name.0)),
            Select::Region(name) => nodes(self.nodes_where(|node| node.region == name.0)),
            Select::Replicas(key) => nodes(self.replicas(path, key)),
            Select::Client(_) | Select::Clients => {
                let groups = self.name_table.groups.iter().chain(&self.name_table.scripted).enumerate();
                let named = groups.filter(|(_, group)| !matches!(part, Select::Client(name) if name.0 != **group));
                named.map(|(at, _)| End::Group(GroupId(at as u16))).collect()
            }
            Select::Some(count, of) => {
                let number = self.draws;
                self.draws += 1;
                let mut among = self.select(path, of, taken);
                among.retain(|end| !taken.contains(end));
                sort::ascending(&mut among);
                if among.len() < *count as usize {
                    self.fail(path, format!("cannot pick {count} of {} (only {} available)", of, among.len()));
                }
                Stream::new(self.seed, Purpose::Selector, number).shuffle(&mut among);
                among.truncate(*count as usize);
                sort::ascending(&mut among);
                among
            }
        }
    }

    fn nodes_where(&self, test: impl Fn(&crate::scenario::name_table::NodeInfo) -> bool) -> Vec<NodeId> {
        let nodes = self.name_table.nodes.iter().enumerate().filter(|(_, node)| test(node));
        nodes.map(|(at, _)| NodeId(at as u32)).collect()
    }

    /// Groups of clients located in a rack.
    pub(super) fn groups_in_rack(&self, rack: &str) -> Vec<GroupId> {
        let groups = self.spec.clients.iter().enumerate();
        let there = groups.filter(|(_, group)| matches!(&group.location, Location::Rack(name) if name.0 == rack));
        there.map(|(at, _)| GroupId(at as u16)).collect()
    }

    /// The first N nodes of a key's preference list at the start of the run.
    fn replicas(&mut self, path: &str, key: &str) -> Vec<NodeId> {
        let Some(segment) = self.segment(path, key) else { return Vec::new() };
        self.first_ring().1.replicas_of(segment, self.spec.cluster.replication.n).to_vec()
    }

    pub(super) fn segment(&mut self, path: &str, key: &str) -> Option<SegmentId> {
        let place = self.keys.id(key).map_or(Place::Hash, |key| self.keys.place(key));
        let (layout, ring) = self.first_ring();
        let position = match place {
            Place::Hash => layout.position(key.as_bytes()),
            Place::At(position) => position,
            Place::First(node) => match layout.position_owned_by(ring, node) {
                Some(position) => position,
                None => {
                    self.fail(path, format!("the key {key:?} has no position: its first node owns no range"));
                    return None;
                }
            },
        };
        Some(layout.segment_of(position))
    }
}
