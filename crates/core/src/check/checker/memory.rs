//! Decides which old events the checker must not forget.
//!
//! Each of the checker's records of old events has a fixed capacity, so that a run's memory does not grow with its
//! length. A check that is asked for lifts the limit of the records that it needs, and so never misses a violation.

use super::Checker;
use crate::check::Property;
use crate::measure::Metric;

impl Checker<'_> {
    /// Keeps every event that a violation of `property` could involve. Must precede the run.
    pub fn remember_for_property(&mut self, property: Property) {
        match property {
            Property::ReadYourWrites | Property::MonotonicWrites | Property::SiblingsBounded => {
                self.sessions.history.keeps_writes = true;
            }
            Property::MonotonicReads | Property::WritesFollowReads => self.sessions.history.keeps_reads = true,
            Property::RefusedWritesNeverAppear => self.sessions.max_refusals = usize::MAX,
            _ => {}
        }
    }

    /// Keeps every event that `metric` could count. Must precede the run.
    pub fn remember_for_metric(&mut self, metric: &Metric) {
        match metric {
            Metric::SessionViolations(guarantee) | Metric::SessionPerMillion(guarantee) => {
                let property = Property::from_name(guarantee.word()).expect("each session guarantee is a property");
                self.remember_for_property(property);
            }
            Metric::PhantomWrites => self.sessions.abandoned_per_generation = usize::MAX,
            Metric::ResurrectedItems | Metric::ResurrectedLasting => self.sessions.removed_items.capacity = usize::MAX,
            _ => {}
        }
    }
}
