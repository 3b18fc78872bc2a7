//! The cases of a search: each key with a distinct placement, paired with each combination of clients.
//!
//! Two cases are equivalent if they only swap nodes or regions that the same faults can affect and the same clients can
//! contact.

use std::collections::BTreeSet;

use dynamo_sim_core::check::{MAX_PROBED_NODES, NodeMask};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{NodeId, SegmentId};
use dynamo_sim_core::protocol::{Fanout, Quorum, WriteCoordinator};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::spec::{Position, Spec};

use super::clients::Clients;
use super::faults::{AllowedFaults, FaultKindSet};
use super::schedules::Session;

/// The maximum number of keys in a search.
const MAX_KEYS: usize = 32;

/// A node that can take part in an execution.
#[derive(Clone, Copy, Debug)]
pub struct Participant {
    /// The number of the key's replicas that the node owns.
    pub replica_count: usize,
    /// Nodes of the same class can be swapped without changing an execution.
    pub(super) class: u64,
    pub(super) region: u32,
    pub(super) faults: FaultKindSet,
}

/// A key and its participating nodes, with a combination of clients.
pub struct SearchCase {
    pub(super) position: Position,
    pub(super) clients: Clients,
    /// The key's owners in preference list order, followed by other nodes.
    pub nodes: Vec<NodeId>,
    pub participants: Vec<Participant>,
    /// The participant index of the node that may join.
    pub(super) joiner: Option<usize>,
    /// The participants that each session may contact.
    pub(super) contacts: [NodeMask; 3],
}

/// A key, described by its preference list.
struct KeyPlacement {
    position: Position,
    /// The owners, each repeated once per replica.
    owners: Vec<NodeId>,
    others: Vec<NodeId>,
    /// The owners that lose the key when a node joins.
    displaced: Vec<NodeId>,
}

/// A node's region, its allowed faults, and a number that encodes which client roles may contact it. It is the same for
/// every key.
type NodeSignature = (u32, FaultKindSet, u64);

/// An owner's faults, the clients that contact it, its replica count, and whether a join displaces it.
type OwnerSignature = (FaultKindSet, u64, usize, bool);

/// A case without the identities of its nodes and regions: the owners and members of each region, and the faults of the
/// other participants.
type CaseSignature = (Vec<(Vec<OwnerSignature>, Vec<(FaultKindSet, u64)>)>, Vec<FaultKindSet>);

pub(super) struct CaseBuilder<'a> {
    pub spec: &'a Spec,
    pub config: &'a RunConfig,
    pub faults: &'a AllowedFaults,
    pub joiner: Option<NodeId>,
}

impl CaseBuilder<'_> {
    /// Returns the cases, starting with those whose replicas are on the fewest nodes. The flag is true if keys were
    /// left out because there are more than `MAX_KEYS`.
    pub(super) fn build_cases(&self, all_clients: &[Clients]) -> Result<(Vec<SearchCase>, bool), InputError> {
        let mut cases = Vec::new();
        let mut seen = BTreeSet::new();
        let mut key_count = 0;
        let roles: Vec<_> = all_clients.iter().flat_map(Clients::roles).collect();
        // There are many more pairs of keys and clients than cases, so nothing else is computed for each pair.
        let mut combinations = Vec::new();
        for clients in all_clients {
            let role_indices = clients.roles().map(|role| roles.iter().position(|other| other.group == role.group));
            let pairing = (clients.other_writer.is_some(), clients.other_reader.is_some());
            combinations.push((clients, (role_indices, pairing), self.node_signatures(std::slice::from_ref(clients))));
        }
        for key in self.distinct_keys(all_clients)? {
            let previous_len = cases.len();
            for (clients, identity, signatures) in &combinations {
                let nodes = self.participating_nodes(&key, clients, signatures)?;
                if seen.insert((*identity, self.case_signature(&key, &nodes, clients, signatures))) {
                    cases.push(self.build_case(&key, nodes, clients, signatures));
                }
            }
            key_count += usize::from(cases.len() > previous_len);
            if key_count > MAX_KEYS {
                cases.truncate(previous_len);
                return Ok((cases, true));
            }
        }
        Ok((cases, false))
    }

    /// Returns the signature of each node.
    fn node_signatures(&self, clients: &[Clients]) -> Vec<NodeSignature> {
        let signature = |node: NodeId| {
            let roles = clients.iter().flat_map(Clients::roles);
            let contacts = roles
                .fold(0, |code: u64, role| code.wrapping_mul(3) + u64::from(role.contacts.contains(&node.index())));
            (self.config.network.nodes[node.index()].region, self.faults.for_node(node), contacts)
        };
        (0..self.config.node_names.len() as u32).map(NodeId).map(signature).collect()
    }

    /// Returns one key for each distinct sequence of node signatures in a preference list.
    fn distinct_keys(&self, clients: &[Clients]) -> Result<Vec<KeyPlacement>, InputError> {
        let members = &self.config.ring.initial_members;
        if members.is_empty() {
            return Err(InputError::new(
                "exhaustive search requires at least one node to be in the ring from the start",
            ));
        }
        let layout = self.config.layout();
        let ring = layout.initial_ring(members);
        let joined = self.joiner.map(|joiner| layout.after_join(&ring, joiner));
        let signatures = self.node_signatures(clients);
        let mut keys = Vec::new();
        let mut seen = BTreeSet::new();
        for segment in (0..ring.segments()).map(SegmentId) {
            let owners = ring.votes_of(segment, ring.replicas());
            let list = ring.list(segment);
            let describe = |node: &NodeId| (signatures[node.index()], list.iter().position(|listed| listed == node));
            let displaced = match &joined {
                Some(after) => owners.iter().copied().filter(|node| !after.holds(*node, segment)).collect(),
                None => Vec::new(),
            };
            let description = [&list[..list.len().min(2 * owners.len())], &owners, &displaced]
                .map(|nodes| nodes.iter().map(describe).collect::<Vec<_>>());
            if seen.insert(description) {
                let position = Position(layout.middle_of(segment));
                let others = [list, members].concat();
                keys.push(KeyPlacement { position, owners, others, displaced });
            }
        }
        // Drop a key that keeps its owners in the join if a key with equivalent owners does not. The executions on that
        // other key cover it.
        let owners = |key: &KeyPlacement| {
            key.owners.iter().map(|owner| (signatures[owner.index()], key.replica_count(*owner))).collect::<Vec<_>>()
        };
        let moving = BTreeSet::from_iter(keys.iter().filter(|key| !key.displaced.is_empty()).map(owners));
        keys.retain(|key| !key.displaced.is_empty() || !moving.contains(&owners(key)));
        keys.sort_by_key(|key| (BTreeSet::from_iter(&key.owners).len(), key.displaced.is_empty()));
        Ok(keys)
    }

    /// Returns whether owners are interchangeable. They are not if the preference list order decides which are asked.
    fn are_owners_symmetric(&self, clients: &Clients) -> bool {
        let cluster = &self.spec.cluster;
        (cluster.reads.ask == Fanout::All || self.config.node.reads.order.is_unpredictable())
            && matches!(
                cluster.coordination.write_coordinator,
                WriteCoordinator::AnyOfList | WriteCoordinator::Contacted
            )
            && clients.roles().iter().all(|role| !role.is_sticky() && role.group.n.is_none())
    }

    /// Returns the owners, the stand-ins, one node of each other kind, and the joiner.
    fn participating_nodes(
        &self,
        key: &KeyPlacement,
        clients: &Clients,
        signatures: &[NodeSignature],
    ) -> Result<Vec<NodeId>, InputError> {
        let default_quorum = self.spec.cluster.replication.quorum;
        let is_sloppy =
            clients.roles().iter().any(|role| role.group.quorum.unwrap_or(default_quorum) == Quorum::Sloppy);
        let signature = |node: &NodeId| signatures[node.index()];
        let mut nodes: Vec<NodeId> = Vec::new();
        for owner in &key.owners {
            if !nodes.contains(owner) {
                nodes.push(*owner);
            }
        }
        let owners = nodes.len();
        for other in key.others.iter().filter(|other| !key.owners.contains(other)) {
            let is_stand_in = nodes.len() < owners + if is_sloppy { key.owners.len() } else { 1 };
            let is_new = !nodes.contains(other)
                && (is_stand_in || nodes[owners..].iter().all(|known| signature(known) != signature(other)));
            if is_new {
                nodes.push(*other);
            }
        }
        nodes.extend(self.joiner);
        if nodes.len() > MAX_PROBED_NODES {
            return Err(InputError::new(format!(
                "exhaustive search supports at most {MAX_PROBED_NODES} owners and stand-ins per key; lower `n`"
            )));
        }
        Ok(nodes)
    }

    fn build_case(
        &self,
        key: &KeyPlacement,
        nodes: Vec<NodeId>,
        clients: &Clients,
        signatures: &[NodeSignature],
    ) -> SearchCase {
        let signature = |node: &NodeId| signatures[node.index()];
        let owners = key.count_owners(&nodes);
        // Nodes learn of a join in a particular order, which breaks the symmetry.
        let are_symmetric = self.are_owners_symmetric(clients) && self.joiner.is_none();
        let mut participants = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            let replica_count = key.replica_count(*node);
            let mut class = index;
            if are_symmetric && index < owners {
                class = nodes
                    .iter()
                    .position(|other| signature(other) == signature(node) && key.replica_count(*other) == replica_count)
                    .unwrap_or(index);
            }
            let (region, faults, _) = signature(node);
            participants.push(Participant { replica_count, class: class as u64, region, faults });
        }

        let contacts = Session::ALL.map(|session| {
            let contactable =
                nodes.iter().enumerate().filter(|(_, node)| clients.role(session).contacts.contains(&node.index()));
            contactable.fold(0, |mask: NodeMask, (index, _)| mask | 1 << index)
        });

        let joiner = self.joiner.map(|_| nodes.len() - 1);
        SearchCase { position: key.position, clients: clients.clone(), nodes, participants, joiner, contacts }
    }

    fn case_signature(
        &self,
        key: &KeyPlacement,
        nodes: &[NodeId],
        clients: &Clients,
        signatures: &[NodeSignature],
    ) -> CaseSignature {
        let signature = |node: &NodeId| signatures[node.index()];
        let (owners, others) = nodes.split_at(key.count_owners(nodes));
        let mut regions = vec![(Vec::new(), Vec::new()); self.config.network.regions.max(1) as usize];
        for node in owners {
            let (region, faults, contacts) = signature(node);
            let (region_owners, _) = &mut regions[region as usize];
            region_owners.push((faults, contacts, key.replica_count(*node), key.displaced.contains(node)));
        }
        for node in &self.config.ring.initial_members {
            let (region, faults, contacts) = signature(node);
            let (_, members) = &mut regions[region as usize];
            members.push((faults, contacts));
        }

        let are_symmetric = self.are_owners_symmetric(clients);
        for (region_owners, members) in &mut regions {
            if are_symmetric {
                region_owners.sort();
            }
            members.sort();
        }
        regions.sort();
        (regions, others.iter().take(owners.len()).map(|node| signature(node).1).collect())
    }
}

impl KeyPlacement {
    /// Returns the number of owners at the start of `nodes`.
    fn count_owners(&self, nodes: &[NodeId]) -> usize {
        nodes.partition_point(|node| self.owners.contains(node))
    }

    fn replica_count(&self, node: NodeId) -> usize {
        self.owners.iter().filter(|owner| **owner == node).count()
    }
}

impl SearchCase {
    /// Returns whether all nodes that `session` may contact are participants, so that an execution can take them down.
    pub(super) fn has_all_contacts(&self, session: Session) -> bool {
        self.contacts[session as usize].count_ones() as usize == self.clients.role(session).contacts.len()
    }

    /// Returns the participant indices of the owners.
    pub fn owners(&self) -> std::ops::Range<usize> {
        0..self.participants.partition_point(|participant| participant.replica_count > 0)
    }
}
