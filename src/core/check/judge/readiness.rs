//! Readiness (Dynamo §4.9): a node that receives ranges announces when it has them all, and from then on counts as
//! their owner. By then it must have every write that all former owners had when the change became known. Later writes
//! are sent to it as well, but may still be in flight.

use std::collections::VecDeque;
use std::rc::Rc;

use smallvec::SmallVec;

use super::Judge;
use super::ground_truth::is_covered;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId};
use crate::measure::humanize::pluralize;
use crate::ring::Placement;
use crate::version::Version;

/// Changes that are remembered: one is in progress at a time, but views may differ for a while.
const CHANGES_MAX: usize = 16;

/// An acknowledged write that all former owners had, and the nodes that must receive it.
struct Owed {
    key: KeyId,
    version: Version,
    pending_replicas: SmallVec<[NodeId; 2]>,
    /// Whether all former owners are being removed. A receiver stops waiting for them if a fault keeps them silent.
    has_only_leavers: bool,
}

/// By change: the writes that the receivers of its ranges must have.
#[derive(Default)]
pub(super) struct ReadinessTracker {
    changes: VecDeque<(u128, Vec<Owed>)>,
}

impl Judge<'_> {
    /// A node has learnt of a change that moves ranges.
    pub(super) fn on_range_move_started(&mut self, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let Some(step) = &placement.step else { return };
        let Some(before) = &step.before else { return };
        if self.readiness.changes.iter().any(|(to, _)| *to == step.to) {
            return;
        }
        let mut due = Vec::new();
        for moved in step.moves.iter().filter(|moved| !moved.gainers.is_empty()) {
            let owners = before.replicas_of(moved.segment, before.replicas());
            let is_leaving = |owner: &NodeId| placement.leaving.contains(owner);
            let has_only_leavers = owners.iter().all(is_leaving);
            for &key in nodes.keys.keys_of(moved.segment) {
                if self.replicas.stored_versions(key).next().is_none() {
                    continue;
                }
                let truth = &*self.truth.key_mut(key);
                let all_have = |version: &&Version| {
                    owners.iter().all(|&owner| truth.is_included_in(nodes.node(owner).versions(key), version))
                };
                due.extend(truth.live_versions.iter().filter(all_have).map(|version| Owed {
                    key,
                    version: version.clone(),
                    pending_replicas: moved.gainers.iter().copied().collect(),
                    has_only_leavers,
                }));
            }
        }
        if self.readiness.changes.len() == CHANGES_MAX {
            self.readiness.changes.pop_front();
        }
        self.readiness.changes.push_back((step.to, due));
    }

    /// A node announces that it has received all its new ranges.
    pub(super) fn on_ready(&mut self, node: NodeId, to: u128, nodes: Inspector<'_>) {
        let Some(here) = nodes.get(node) else { return };
        let Some((_, due)) = self.readiness.changes.iter().find(|(change, _)| *change == to) else { return };
        let lacks = |due: &&Owed| {
            let Some(truth) = self.truth.key(due.key) else { return false };
            let held = here.versions(due.key);
            let is_here = truth.find(&due.version).is_none_or(|write| truth.replaced.contains(write.event))
                || truth.is_included_in(held, &due.version)
                || is_covered(held, &due.version, self.scheme, self.tombstones_go);
            !(is_here || due.has_only_leavers && self.conditions.has_had_faults())
        };
        let lacking: Vec<KeyId> =
            due.iter().filter(|due| due.pending_replicas.contains(&node)).filter(lacks).map(|due| due.key).collect();
        if let Some(&key) = lacking.first() {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let count = lacking.len();
            self.violated(Property::ReadyNodesAreWhole, &[node, key], || {
                let writes = pluralize(count, "write");
                format!("{node} reports ready but lacks {writes} that all owners had, first on key {key}")
            });
        }
    }
}
