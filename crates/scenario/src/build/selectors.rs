//! Resolves selectors into the nodes and clients of this run.
//!
//! Each random selector, such as `2 of rack:r1`, has its own random stream, so no other random choice affects it. The
//! stream is identified by counting the random selectors: first those in links, then in clients, the script and chaos,
//! each in file order.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::KeyPosition;
use dynamo_sim_core::kernel::{GroupId, NodeId, Purpose, SegmentId, Stream};
use dynamo_sim_core::network::EndpointSet;

use super::Builder;
use crate::spec::Location;
use crate::values::names::{Select, Selector};

/// An endpoint of a link: a node or a client group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum SelectedEndpoint {
    Node(NodeId),
    Group(GroupId),
}

impl Builder<'_> {
    /// Resolves a selector to distinct nodes, in the order in which they are listed.
    pub(super) fn resolve_nodes(&mut self, path: &str, selector: &Selector) -> Vec<NodeId> {
        self.resolve_nodes_and_clients(path, selector).0
    }

    /// Resolves a selector to nodes and client groups. Records an error if it selects no node.
    pub(super) fn resolve_nodes_and_clients(&mut self, path: &str, selector: &Selector) -> (Vec<NodeId>, Vec<GroupId>) {
        let (nodes, groups) = self.resolve_selector(path, selector);
        if nodes.is_empty() {
            self.record_error(path, "the selector matches no nodes");
        }
        (nodes, groups)
    }

    /// Resolves a selector to nodes and client groups. It may select only clients.
    pub(super) fn resolve_selector(&mut self, path: &str, selector: &Selector) -> (Vec<NodeId>, Vec<GroupId>) {
        let mut nodes = Vec::new();
        let mut groups = Vec::new();
        for term in &selector.0 {
            for endpoint in self.resolve_term(path, term, &BTreeSet::new()) {
                match endpoint {
                    SelectedEndpoint::Node(node) if !nodes.contains(&node) => nodes.push(node),
                    SelectedEndpoint::Group(group) if !groups.contains(&group) => groups.push(group),
                    SelectedEndpoint::Node(_) | SelectedEndpoint::Group(_) => {}
                }
            }
        }
        (nodes, groups)
    }

    /// Resolves a selector to a set of endpoints (nodes and clients).
    pub(super) fn resolve_endpoints(&mut self, path: &str, selector: &Selector) -> EndpointSet {
        self.resolve_endpoints_excluding(path, selector, &BTreeSet::new())
    }

    /// Resolves a selector to a set of endpoints. Random terms never pick an endpoint in `taken`.
    pub(super) fn resolve_endpoints_excluding(
        &mut self,
        path: &str,
        selector: &Selector,
        taken: &BTreeSet<SelectedEndpoint>,
    ) -> EndpointSet {
        let mut endpoints = EndpointSet::default();
        let mut seen = BTreeSet::new();
        for term in &selector.0 {
            if let Select::Region(name) = term {
                // A whole region includes the client sessions that are assigned to it.
                endpoints.regions.push(self.region_index(name).expect("the region is known"));
                continue;
            }
            for endpoint in self.resolve_term(path, term, taken) {
                if seen.insert(endpoint) {
                    match endpoint {
                        SelectedEndpoint::Node(node) => endpoints.nodes.push(node),
                        SelectedEndpoint::Group(group) => endpoints.groups.push(group),
                    }
                }
            }
            if let Select::Rack(name) = term {
                for group in self.groups_in_rack(name) {
                    if seen.insert(SelectedEndpoint::Group(group)) {
                        endpoints.groups.push(group);
                    }
                }
            }
        }
        if endpoints.is_empty() {
            self.record_error(path, "the selector matches no nodes or clients");
        }
        endpoints
    }

    /// Returns the endpoints selected by the non-random terms of a selector.
    pub(super) fn fixed_endpoints(&mut self, path: &str, selector: &Selector) -> BTreeSet<SelectedEndpoint> {
        let mut endpoints = BTreeSet::new();
        for term in selector.0.iter().filter(|term| !matches!(term, Select::Some(..))) {
            endpoints.extend(self.resolve_term(path, term, &BTreeSet::new()));
        }
        endpoints
    }

    fn resolve_term(&mut self, path: &str, term: &Select, taken: &BTreeSet<SelectedEndpoint>) -> Vec<SelectedEndpoint> {
        let nodes = |nodes: Vec<NodeId>| nodes.into_iter().map(SelectedEndpoint::Node).collect();
        match term {
            Select::Node(name) => vec![SelectedEndpoint::Node(self.node_id(name))],
            Select::All => nodes((0..self.name_table.nodes.len() as u32).map(NodeId).collect()),
            Select::Rack(name) => nodes(self.nodes_where(|node| node.rack == name.0)),
            Select::Region(name) => nodes(self.nodes_where(|node| node.region == name.0)),
            Select::Replicas(key) => nodes(self.initial_replicas(path, key)),
            Select::Client(_) | Select::Clients => {
                let groups = self.name_table.groups.iter().chain(&self.name_table.scripted).enumerate();
                let matching = groups.filter(|(_, group)| !matches!(term, Select::Client(name) if name.0 != **group));
                matching.map(|(index, _)| SelectedEndpoint::Group(GroupId(index as u16))).collect()
            }
            Select::Some(count, inner) => {
                let stream_id = self.random_selector_count;
                self.random_selector_count += 1;
                let mut candidates = self.resolve_term(path, inner, taken);
                candidates.retain(|endpoint| !taken.contains(endpoint));
                candidates.sort();
                if candidates.len() < *count as usize {
                    self.record_error(
                        path,
                        format!("cannot select {count} of {}: only {} available", inner, candidates.len()),
                    );
                }
                Stream::new(self.seed, Purpose::Selector, stream_id).shuffle(&mut candidates);
                candidates.truncate(*count as usize);
                candidates.sort();
                candidates
            }
        }
    }

    fn nodes_where(&self, predicate: impl Fn(&crate::name_table::NodeInfo) -> bool) -> Vec<NodeId> {
        let nodes = self.name_table.nodes.iter().enumerate().filter(|(_, node)| predicate(node));
        nodes.map(|(index, _)| NodeId(index as u32)).collect()
    }

    /// Returns the client groups located in `rack`.
    pub(super) fn groups_in_rack(&self, rack: &str) -> Vec<GroupId> {
        let groups = self.spec.clients.iter().enumerate();
        let in_rack = groups.filter(|(_, group)| matches!(&group.location, Location::Rack(name) if name.0 == rack));
        in_rack.map(|(index, _)| GroupId(index as u16)).collect()
    }

    /// Returns the first N nodes of a key's preference list at the start of the run.
    fn initial_replicas(&mut self, path: &str, key: &str) -> Vec<NodeId> {
        let Some(segment) = self.key_segment(path, key) else { return Vec::new() };
        self.first_ring().1.replicas_of(segment, self.spec.cluster.replication.n).to_vec()
    }

    pub(super) fn key_segment(&mut self, path: &str, key: &str) -> Option<SegmentId> {
        let place = self.keys.id(key).map_or(KeyPosition::Hash, |key| self.keys.place(key));
        let (layout, ring) = self.first_ring();
        let position = match place {
            KeyPosition::Hash => layout.position(key.as_bytes()),
            KeyPosition::At(position) => position,
            KeyPosition::First(node) => match layout.position_owned_by(ring, node) {
                Some(position) => position,
                None => {
                    let message = format!(
                        "cannot place the key {key:?}, because the node in its `first` field owns no range of \
                         the initial ring; set `first` to another node"
                    );
                    self.record_error(path, message);
                    return None;
                }
            },
        };
        Some(layout.segment_of(position))
    }
}
