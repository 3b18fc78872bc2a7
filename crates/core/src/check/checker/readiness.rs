//! Checks readiness announcements (Dynamo §4.9). A node becomes an owner by announcing that it has received its new
//! ranges. By then it must have every write that all former owners had when the change became known. Later writes are
//! also sent to it, but may still be in flight.

use std::collections::VecDeque;
use std::rc::Rc;

use smallvec::SmallVec;

use super::Checker;
use super::ground_truth::is_covered;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::ring::{Placement, RingTransition};
use crate::version::Version;

/// Number of changes remembered. Only one is in progress at a time, but views may lag.
const MAX_CHANGES: usize = 16;
/// How long a receiver waits for sources that are being removed.
pub(in crate::check) const REMOVED_SOURCE_TIMEOUT: Span = Span::from_secs(30);

/// An acknowledged write that all former owners had, and the nodes that must receive it.
struct RequiredWrite {
    key: KeyId,
    version: Version,
    pending_replicas: SmallVec<NodeId, 2>,
    /// The former owners that are not being removed. If there are none, receivers stop waiting when the others are
    /// silent.
    staying_owners: SmallVec<NodeId, 3>,
    /// When the step first became known.
    required_since: SimTime,
}

/// A step's `from` and `to`. Two concurrent changes lead to one ring by rival steps, whose former owners differ.
type StepId = (u128, u128);

fn id(step: &RingTransition) -> StepId {
    (step.from, step.to)
}

/// The writes that receivers must have, per step.
#[derive(Default)]
pub(super) struct ReadinessTracker {
    changes: VecDeque<(Rc<RingTransition>, Vec<RequiredWrite>)>,
}

impl Checker<'_> {
    /// Records the writes that receivers need when a change that moves ranges first becomes known.
    pub(super) fn on_range_move_started(&mut self, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let Some(step) = &placement.step else { return };
        let Some(before) = &step.before else { return };
        let is_staying = |owner: &NodeId| !placement.leaving.contains(owner);
        if let Some((_, required)) = self.readiness.changes.iter_mut().find(|(known, _)| id(known) == id(step)) {
            // A removal may be announced while the step is in progress.
            if !placement.leaving.is_empty() {
                required.iter_mut().for_each(|entry| entry.staying_owners.retain(|owner| is_staying(owner)));
            }
            return;
        }
        let mut required = Vec::new();
        for moved in step.moves.iter().filter(|moved| !moved.gainers.is_empty()) {
            let owners = before.replicas_of(moved.segment, before.replicas());
            for &key in nodes.keys.keys_of(moved.segment) {
                if self.replicas.stored_versions(key).next().is_none() {
                    continue;
                }
                let truth = &*self.truth.key_mut(key);
                let all_owners_have = |version: &&Version| {
                    owners.iter().all(|&owner| truth.any_includes(nodes.node(owner).versions(key), version))
                };
                required.extend(truth.live_versions.iter().filter(all_owners_have).map(|version| RequiredWrite {
                    key,
                    version: version.clone(),
                    pending_replicas: moved.gainers.iter().copied().collect(),
                    staying_owners: owners.iter().copied().filter(is_staying).collect(),
                    required_since: self.now,
                }));
            }
        }
        if self.readiness.changes.len() == MAX_CHANGES {
            self.readiness.changes.pop_front();
        }
        self.readiness.changes.push_back((Rc::clone(step), required));
    }

    /// Checks that a node announcing readiness has all required writes.
    pub(super) fn on_ready(&mut self, node: NodeId, step: StepId, nodes: Inspector<'_>) {
        let Some(receiver) = nodes.get(node) else { return };
        let Some((step, required)) = self.readiness.changes.iter().find(|(known, _)| id(known) == step) else { return };
        let is_missing = |entry: &&RequiredWrite| {
            let Some(truth) = self.truth.key(entry.key) else { return false };
            let stored = receiver.versions(entry.key);
            let is_present = truth.find(&entry.version).is_none_or(|write| truth.replaced.contains(write.event))
                || stored.iter().any(|copy| self.truth.may_have_replaced(entry.key, copy, &entry.version, self.scheme))
                || is_covered(stored, &entry.version, self.scheme, self.deletes_are_forgotten);
            // Even a healthy owner is silent until gossip tells it of its removal.
            let may_be_silent =
                self.fault_state.has_had_faults() || self.now >= entry.required_since + REMOVED_SOURCE_TIMEOUT;
            !(is_present || entry.staying_owners.is_empty() && may_be_silent)
        };
        let missing_keys: Vec<KeyId> = required
            .iter()
            .filter(|entry| entry.pending_replicas.contains(&node))
            .filter(is_missing)
            .filter(|entry| !nodes.starts_empty(step, nodes.keys.segment(entry.key), node))
            .map(|entry| entry.key)
            .collect();
        if let Some(&key) = missing_keys.first() {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let count = missing_keys.len();
            self.violated(Property::ReadyNodesAreWhole, &[node, key], || {
                let writes = pluralize(count, "write");
                format!(
                    "{node} reported that it had received its new ranges, but is missing {writes} that all \
                     previous owners had (first affected key: {key})"
                )
            });
        }
    }
}
