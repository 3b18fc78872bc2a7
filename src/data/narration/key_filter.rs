//! Keeps the events of other keys away from an observer.
//!
//! Tracers and recorders are not optimised, and remember something of each key. Behind this filter, their time and
//! memory depend on the keys that were asked for.

use std::collections::BTreeSet;

use super::names::parent_op;
use crate::cluster::observation::{Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::time::SimTime;
use crate::protocol::node_event::NodeEvent;

/// Passes on all that may concern some keys. Rare events pass whatever they concern.
pub struct KeyFilter<'a> {
    observer: &'a mut dyn Observer,
    /// `None` lets everything pass.
    keys: Option<BTreeSet<KeyId>>,
    /// The operations that have passed, since most messages name no key.
    operations: BTreeSet<OpId>,
}

impl<'a> KeyFilter<'a> {
    pub fn new(observer: &'a mut dyn Observer, keys: Option<BTreeSet<KeyId>>) -> KeyFilter<'a> {
        KeyFilter { observer, keys, operations: BTreeSet::new() }
    }

    fn passes(&mut self, observation: &Observation<'_>) -> bool {
        let Some(keys) = &self.keys else { return true };
        let op = match observation {
            Observation::Started { op, key, .. } => {
                if keys.contains(key) {
                    self.operations.insert(parent_op(*op));
                }
                *op
            }
            Observation::Finished(finished) => finished.op,
            Observation::Sent { header, .. } | Observation::Arrived { header, .. } => header.op,
            Observation::FirstValue { key, .. } => return keys.contains(key),
            Observation::Node { note, .. } => match note {
                NodeEvent::Replied { op, .. } | NodeEvent::Counted { op, .. } => *op,
                NodeEvent::Applied { key, .. }
                | NodeEvent::Coordinated { key, .. }
                | NodeEvent::Answered { key, .. }
                | NodeEvent::RepairSent { key, .. }
                | NodeEvent::HintStored { key, .. }
                | NodeEvent::HintDelivered { key, .. } => return keys.contains(key),
                _ => return true,
            },
            _ => return true,
        };
        // Observers pair each step of the script with the operation that follows it.
        op.is_background() || op.is_scripted() || self.operations.contains(&parent_op(op))
    }
}

impl Observer for KeyFilter<'_> {
    fn interest(&self) -> Interest {
        self.observer.interest()
    }

    fn wants_first_values(&self) -> bool {
        self.observer.wants_first_values()
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        if self.passes(observation) {
            self.observer.observe(now, observation);
        }
    }
}
