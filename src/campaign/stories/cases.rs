//! The cases of a search: each key that differs from the others in its nodes, with each combination of clients.
//!
//! Two cases are alike if they only swap nodes or regions that the same faults can hit and the same clients can contact.

use std::collections::BTreeSet;

use super::clients::Clients;
use super::faults::{Faults, Kinds};
use super::schedules::Session;
use crate::check::probe::{MAX_PROBED_NODES, NodeMask};
use crate::cluster::config::RunConfig;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::sort;
use crate::protocol::config::{Fanout, Quorum, WriteCoordinator};
use crate::scenario::input_error::InputError;
use crate::scenario::spec::{Position, Spec};

/// The most keys of a search.
const KEYS_MAX: usize = 32;

/// A node that can take part in a story.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Participant {
    /// How many of the key's copies it owns.
    pub copies: usize,
    /// Nodes of one class can swap their parts without changing a story.
    pub(super) class: u64,
    pub(super) region: u32,
    pub(super) faults: Kinds,
}

pub(crate) struct StoryCase {
    pub(super) position: Position,
    pub(super) clients: Clients,
    /// The owners of the key in the order of its preference list, then other nodes.
    pub nodes: Vec<NodeId>,
    pub participants: Vec<Participant>,
    /// The place of the node that may join.
    pub(super) joiner: Option<usize>,
    /// By session: the participants that it may contact.
    pub(super) contacts: [NodeMask; 3],
}

/// A key by its preference list.
struct Key {
    position: Position,
    /// Each as often as it has a replica.
    owners: Vec<NodeId>,
    others: Vec<NodeId>,
    /// The owners that a join takes the key from.
    displaced: Vec<NodeId>,
}

/// What tells a node from others, wherever it is in a preference list: its region, its faults, and which clients contact it.
type Nature = (u32, Kinds, u64);

/// An owner in the outline of a case: its nature, its copies, and whether a join displaces it.
type Owner = (Kinds, u64, usize, bool);

/// What remains of a case without the names of its nodes and regions: the owners and the nodes of each region, and the faults
/// of the other participants.
type Outline = (Vec<(Vec<Owner>, Vec<(Kinds, u64)>)>, Vec<Kinds>);

pub(super) struct Finder<'a> {
    pub spec: &'a Spec,
    pub config: &'a RunConfig,
    pub faults: &'a Faults,
    pub joiner: Option<NodeId>,
}

impl Finder<'_> {
    /// The cases, those whose copies are on the fewest nodes first, and whether any keys were too many.
    pub fn cases(&self, all_clients: &[Clients]) -> Result<(Vec<StoryCase>, bool), InputError> {
        let mut cases = Vec::new();
        let mut known = BTreeSet::new();
        let mut keys = 0;
        let roles: Vec<_> = all_clients.iter().flat_map(Clients::roles).collect();
        for key in self.keys(all_clients)? {
            let before = cases.len();
            for clients in all_clients {
                let case = self.case(&key, clients)?;
                let kinds = clients.roles().map(|role| roles.iter().position(|known| known.group == role.group));
                let pairing = (clients.other_writer.is_some(), clients.other_reader.is_some());
                if known.insert((kinds, pairing, self.outline(&key, &case))) {
                    cases.push(case);
                }
            }
            keys += usize::from(cases.len() > before);
            if keys > KEYS_MAX {
                cases.truncate(before);
                return Ok((cases, true));
            }
        }
        Ok((cases, false))
    }

    fn nature(&self, node: NodeId, clients: &[Clients]) -> Nature {
        let roles = clients.iter().flat_map(Clients::roles);
        let contacts =
            roles.fold(0, |all: u64, role| all.wrapping_mul(3) + u64::from(role.contacts.contains(&node.index())));
        (self.config.network.nodes[node.index()].region, self.faults.at(node), contacts)
    }

    /// One key for each sequence of natures in a preference list.
    fn keys(&self, clients: &[Clients]) -> Result<Vec<Key>, InputError> {
        let members = &self.config.ring.initial_members;
        if members.is_empty() {
            return Err(InputError::new("the stories need a ring that has members from the start"));
        }
        let layout = self.config.layout();
        let ring = layout.initial_ring(members);
        let joined = self.joiner.map(|joiner| layout.after_join(&ring, joiner));
        let natures: Vec<_> =
            (0..self.config.node_names.len() as u32).map(|node| self.nature(NodeId(node), clients)).collect();
        let mut keys = Vec::new();
        let mut known = BTreeSet::new();
        for segment in (0..ring.segments()).map(SegmentId) {
            let owners = ring.votes_of(segment, ring.replicas());
            let list = ring.list(segment);
            let describe = |node: &NodeId| (natures[node.index()], list.iter().position(|listed| listed == node));
            let displaced = match &joined {
                Some(after) => owners.iter().copied().filter(|node| !after.holds(*node, segment)).collect(),
                None => Vec::new(),
            };
            let described = [&list[..list.len().min(2 * owners.len())], &owners, &displaced]
                .map(|nodes| nodes.iter().map(describe).collect::<Vec<_>>());
            if known.insert(described) {
                let position = Position(layout.middle_of(segment));
                let others = [list, members].concat();
                keys.push(Key { position, owners, others, displaced });
            }
        }
        // A join does nothing to the other keys, and each of them has a twin among these unless its owners differ.
        let owners =
            |key: &Key| key.owners.iter().map(|owner| (natures[owner.index()], key.copies(*owner))).collect::<Vec<_>>();
        let moving = BTreeSet::from_iter(keys.iter().filter(|key| !key.displaced.is_empty()).map(owners));
        keys.retain(|key| !key.displaced.is_empty() || !moving.contains(&owners(key)));
        sort::by_key(&mut keys, |key| (BTreeSet::from_iter(&key.owners).len(), key.displaced.is_empty()));
        Ok(keys)
    }

    /// Wherever the order of the preference list decides who is asked, no two owners are alike.
    fn are_owners_alike(&self, clients: &Clients) -> bool {
        let cluster = &self.spec.cluster;
        (cluster.reads.ask == Fanout::All || self.config.node.reads.order.is_unpredictable())
            && matches!(
                cluster.coordination.write_coordinator,
                WriteCoordinator::AnyOfList | WriteCoordinator::Contacted
            )
            && clients.roles().iter().all(|role| !role.keeps_its_node() && role.group.n.is_none())
    }

    fn case(&self, key: &Key, clients: &Clients) -> Result<StoryCase, InputError> {
        let usual = self.spec.cluster.replication.quorum;
        let is_sloppy = clients.roles().iter().any(|role| role.group.quorum.unwrap_or(usual) == Quorum::Sloppy);
        let nature = |node: &NodeId| self.nature(*node, std::slice::from_ref(clients));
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
                && (is_stand_in || nodes[owners..].iter().all(|known| nature(known) != nature(other)));
            if is_new {
                nodes.push(*other);
            }
        }
        nodes.extend(self.joiner);
        if nodes.len() > MAX_PROBED_NODES {
            return Err(InputError::new(format!(
                "a story has at most {MAX_PROBED_NODES} owners and stand-ins; lower `n`"
            )));
        }
        // Nodes learn of a join in an order of their own.
        let are_alike = self.are_owners_alike(clients) && self.joiner.is_none();
        let mut participants = Vec::new();
        for (place, node) in nodes.iter().enumerate() {
            let copies = key.copies(*node);
            let mut class = place;
            if are_alike && place < owners {
                class = nodes
                    .iter()
                    .position(|other| nature(other) == nature(node) && key.copies(*other) == copies)
                    .unwrap_or(place);
            }
            let (region, faults, _) = nature(node);
            participants.push(Participant { copies, class: class as u64, region, faults });
        }

        let contacts = Session::ALL.map(|session| {
            let places =
                nodes.iter().enumerate().filter(|(_, node)| clients.role(session).contacts.contains(&node.index()));
            places.fold(0, |all: NodeMask, (place, _)| all | 1 << place)
        });

        let joiner = self.joiner.map(|_| nodes.len() - 1);
        Ok(StoryCase { position: key.position, clients: clients.clone(), nodes, participants, joiner, contacts })
    }

    fn outline(&self, key: &Key, case: &StoryCase) -> Outline {
        let nature = |node: &NodeId| self.nature(*node, std::slice::from_ref(&case.clients));
        let (owners, others) = case.nodes.split_at(case.owners().len());
        let mut regions = vec![(Vec::new(), Vec::new()); self.config.network.regions.max(1) as usize];
        for node in owners {
            let (region, faults, contacts) = nature(node);
            let (region_owners, _) = &mut regions[region as usize];
            region_owners.push((faults, contacts, key.copies(*node), key.displaced.contains(node)));
        }
        for node in &self.config.ring.initial_members {
            let (region, faults, contacts) = nature(node);
            let (_, members) = &mut regions[region as usize];
            members.push((faults, contacts));
        }

        for (region_owners, members) in &mut regions {
            if self.are_owners_alike(&case.clients) {
                sort::ascending(region_owners);
            }
            sort::ascending(members);
        }
        sort::ascending(&mut regions);
        (regions, others.iter().take(owners.len()).map(|node| nature(node).1).collect())
    }
}

impl Key {
    fn copies(&self, node: NodeId) -> usize {
        self.owners.iter().filter(|owner| **owner == node).count()
    }
}

impl StoryCase {
    /// Whether all nodes that a session may contact take part, so that a story can take them down.
    pub(super) fn has_all_contacts(&self, session: Session) -> bool {
        self.contacts[session as usize].count_ones() as usize == self.clients.role(session).contacts.len()
    }

    /// The places of the owners.
    pub fn owners(&self) -> std::ops::Range<usize> {
        0..self.participants.partition_point(|participant| participant.copies > 0)
    }
}
