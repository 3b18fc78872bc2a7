//! The cases of a search: each key that differs from the others in its nodes, with each combination of clients.
//!
//! Two cases are alike if they only swap nodes or regions that the same faults can hit and the same clients can contact.

use std::collections::BTreeSet;

use super::clients::Clients;
use super::faults::{Faults, Kinds};
use super::schedules::Session;
use crate::check::probe::{PLACES_MAX, Places};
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

pub(crate) struct Case {
    pub(super) position: Position,
    pub(super) clients: Clients,
    /// The owners of the key in the order of its preference list, then other nodes.
    pub nodes: Vec<NodeId>,
    pub participants: Vec<Participant>,
    /// The place of the node that may join.
    pub(super) joiner: Option<usize>,
    /// By session: the participants that it may contact.
    pub(super) contacts: [Places; 3],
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
    pub fn cases(&self, all_clients: &[Clients]) -> Result<(Vec<Case>, bool), InputError> {
        let (mut cases, mut known, mut keys) = (Vec::new(), BTreeSet::new(), 0);
        let roles = Vec::from_iter(all_clients.iter().flat_map(Clients::roles));
        for key in self.keys(all_clients)? {
            let before = cases.len();
            for clients in all_clients {
                let case = self.case(&key, clients)?;
                let kinds = clients.roles().map(|role| roles.iter().position(|own| own.group == role.group));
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
        let natures =
            Vec::from_iter((0..self.config.node_names.len() as u32).map(|it| self.nature(NodeId(it), clients)));
        let (mut keys, mut known) = (Vec::new(), BTreeSet::new());
        for segment in (0..ring.segments()).map(SegmentId) {
            let (owners, list) = (ring.votes_of(segment, ring.replicas()), ring.list(segment));
            let is_displaced = |node: &NodeId| joined.as_ref().is_some_and(|after| !after.holds(*node, segment));
            let describe = |node: &NodeId| (natures[node.index()], list.iter().position(|own| own == node));
            let displaced = Vec::from_iter(owners.iter().copied().filter(is_displaced));
            let described = [&list[..list.len().min(2 * owners.len())], &owners, &displaced]
                .map(|it| Vec::from_iter(it.iter().map(describe)));
            if known.insert(described) {
                let (position, others) = (Position(layout.middle_of(segment)), [list, members].concat());
                keys.push(Key { position, owners, others, displaced });
            }
        }
        // A join does nothing to the other keys, and each of them has a twin among these unless its owners differ.
        let owners = |key: &Key| Vec::from_iter(key.owners.iter().map(|it| (natures[it.index()], key.copies(*it))));
        let moving = BTreeSet::from_iter(keys.iter().filter(|key| !key.displaced.is_empty()).map(owners));
        keys.retain(|key| !key.displaced.is_empty() || !moving.contains(&owners(key)));
        sort::by_key(&mut keys, |key| (BTreeSet::from_iter(&key.owners).len(), key.displaced.is_empty()));
        Ok(keys)
    }

    /// Wherever the order of the preference list decides who is asked, no two owners are alike.
    fn are_owners_alike(&self, clients: &Clients) -> bool {
        let cluster = &self.spec.cluster;
        (cluster.reads.ask == Fanout::All || self.config.node.reads.order.is_left_to_chance())
            && matches!(
                cluster.coordination.write_coordinator,
                WriteCoordinator::AnyOfList | WriteCoordinator::Contacted
            )
            && clients.roles().iter().all(|role| !role.keeps_its_node() && role.group.n.is_none())
    }

    fn case(&self, key: &Key, clients: &Clients) -> Result<Case, InputError> {
        let usual = self.spec.cluster.replication.quorum;
        let is_sloppy = clients.roles().iter().any(|role| role.group.quorum.unwrap_or(usual) == Quorum::Sloppy);
        let nature = |node: &NodeId| self.nature(*node, std::slice::from_ref(clients));
        let mut nodes: Vec<NodeId> = Vec::new();
        key.owners.iter().for_each(|owner| nodes.extend((!nodes.contains(owner)).then_some(*owner)));
        let owners = nodes.len();
        for other in key.others.iter().filter(|other| !key.owners.contains(other)) {
            let is_stand_in = nodes.len() < owners + if is_sloppy { key.owners.len() } else { 1 };
            let is_new = !nodes.contains(other)
                && (is_stand_in || nodes[owners..].iter().all(|known| nature(known) != nature(other)));
            nodes.extend(is_new.then_some(*other));
        }
        nodes.extend(self.joiner);
        if nodes.len() > PLACES_MAX {
            return Err(InputError::new(format!("a story has at most {PLACES_MAX} owners and stand-ins; lower `n`")));
        }
        // Nodes learn of a join in an order of their own.
        let are_alike = self.are_owners_alike(clients) && self.joiner.is_none();
        let participant = |(place, node): (usize, &NodeId)| {
            let is_alike = |other: &NodeId| nature(other) == nature(node) && key.copies(*other) == key.copies(*node);
            let class = nodes.iter().position(is_alike).filter(|_| are_alike && place < owners).unwrap_or(place);
            let (region, faults, _) = nature(node);
            Participant { copies: key.copies(*node), class: class as u64, region, faults }
        };
        let contacts = Session::ALL.map(|session| {
            let places =
                nodes.iter().enumerate().filter(|(_, it)| clients.role(session).contacts.contains(&it.index()));
            places.fold(0, |all: Places, (place, _)| all | 1 << place)
        });
        let (participants, joiner) =
            (nodes.iter().enumerate().map(participant).collect(), self.joiner.map(|_| nodes.len() - 1));
        Ok(Case { position: key.position, clients: clients.clone(), nodes, participants, joiner, contacts })
    }

    fn outline(&self, key: &Key, case: &Case) -> Outline {
        let nature = |node: &NodeId| self.nature(*node, std::slice::from_ref(&case.clients));
        let (owners, others) = case.nodes.split_at(case.owners().len());
        let of_region = |region: u32| {
            let here = |node: &&NodeId| nature(node).0 == region;
            let owner =
                |node: &NodeId| (nature(node).1, nature(node).2, key.copies(*node), key.displaced.contains(node));
            let mut owners = Vec::from_iter(owners.iter().filter(here).map(owner));
            if self.are_owners_alike(&case.clients) {
                sort::ascending(&mut owners);
            }
            let members = self.config.ring.initial_members.iter().filter(here);
            let mut members = Vec::from_iter(members.map(|node| (nature(node).1, nature(node).2)));
            sort::ascending(&mut members);
            (owners, members)
        };
        let mut regions = Vec::from_iter((0..self.config.network.regions.max(1)).map(of_region));
        sort::ascending(&mut regions);
        (regions, others.iter().take(owners.len()).map(|node| nature(node).1).collect())
    }
}

impl Key {
    fn copies(&self, node: NodeId) -> usize {
        self.owners.iter().filter(|owner| **owner == node).count()
    }
}

impl Case {
    /// Whether all nodes that a session may contact take part, so that a story can take them down.
    pub(super) fn has_all_contacts(&self, session: Session) -> bool {
        self.contacts[session as usize].count_ones() as usize == self.clients.role(session).contacts.len()
    }

    /// The places of the owners.
    pub fn owners(&self) -> std::ops::Range<usize> {
        0..self.participants.partition_point(|it| it.copies > 0)
    }
}
