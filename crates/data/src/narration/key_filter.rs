//! Filters the events that an observer receives by key.
//!
//! Tracers and recorders are built without optimisation and keep per-key state. This filter makes their time and memory
//! scale with the requested keys instead of all keys.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime};
use dynamo_sim_core::protocol::NodeEvent;

use super::names::parent_op;

/// An observer that forwards the events that may concern the selected keys. Rare events are always forwarded.
pub struct KeyFilter<'a> {
    observer: &'a mut dyn Observer,
    /// The selected keys, or `None` to forward everything.
    keys: Option<BTreeSet<KeyId>>,
    /// The operations on selected keys, tracked because most messages do not name a key.
    operations: BTreeSet<OpId>,
}

impl<'a> KeyFilter<'a> {
    pub fn new(observer: &'a mut dyn Observer, keys: Option<BTreeSet<KeyId>>) -> KeyFilter<'a> {
        KeyFilter { observer, keys, operations: BTreeSet::new() }
    }

    fn should_forward(&mut self, observation: &Observation<'_>) -> bool {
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
        if self.should_forward(observation) {
            self.observer.observe(now, observation);
        }
    }
}
