//! What a run's clock skews imply for timestamps and for the lifetime of tombstones.

use super::{Action, Fault, RunConfig, Step, StepTrigger};
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::{Deletes, StampClock};
use crate::version::{Scheme, Version};
use crate::workload::Routing;

impl RunConfig {
    /// Returns the offset of each skew step, with the step.
    fn skews(&self) -> impl Iterator<Item = (i64, &Step)> {
        self.steps.iter().filter_map(|step| match step.action {
            Action::Fault(Fault::Skew { by, .. }) => Some((by, step)),
            _ => None,
        })
    }

    /// Returns whether a write may lose against one that was acknowledged before it was sent, because clocks are
    /// skewed, coarse or logical.
    pub(crate) fn may_misorder_writes(&self) -> bool {
        let versioning = &self.node.versioning;
        let is_inexact = versioning.stamp == StampClock::Lamport || versioning.tick > Span::from_us(1).0;
        versioning.scheme == Scheme::LastWriteWins && (is_inexact || self.skews().next().is_some())
    }

    /// Returns what a clock without skew reads at the start of the run. Clocks are unsigned, so the origin exceeds any
    /// lag. It is a whole number of ticks, so that it does not affect which timestamps tie.
    pub(crate) fn clock_origin(&self) -> SimTime {
        let lags = self.skews().filter(|(by, _)| *by < 0).map(|(by, step)| total_offset(by, step));
        let greatest_lag = lags.fold(0, u64::saturating_add).min(Span::MAX.0 / 2);
        // Vector clock entries record whole milliseconds.
        let tick = self.node.versioning.tick;
        let millisecond = Span::from_ms(1).0;
        SimTime(greatest_lag.next_multiple_of(if millisecond.is_multiple_of(tick) { millisecond } else { tick }))
    }

    /// Returns a version's timestamp as users see it: a Lamport counter, or nanoseconds since the start of the run. A
    /// lagging clock can make it negative.
    pub fn timestamp_of(&self, version: &Version) -> i64 {
        if version.is_initial() || self.node.versioning.stamp == StampClock::Lamport {
            return version.stamp() as i64;
        }
        version.stamp().wrapping_sub(self.clock_origin().0) as i64
    }

    /// Returns the shortest time after which a replica may have purged a tombstone, allowing for clock skew; `None` if
    /// tombstones are kept forever.
    pub(crate) fn min_tombstone_lifetime(&self) -> Option<Span> {
        let Deletes::Tombstone { keep, .. } = self.node.deletes else { return Some(Span::ZERO) };
        let skews = self.skews().filter(|(_, step)| !self.shifts_all_coordinators(step));
        Some(Span(skews.map(|(by, step)| total_offset(by, step)).fold(keep?.0, u64::saturating_sub)))
    }

    /// Returns whether a step offsets the clocks of all nodes and of all clients that coordinate, for the whole run.
    fn shifts_all_coordinators(&self, step: &Step) -> bool {
        let Action::Fault(Fault::Skew { nodes, clients, .. }) = &step.action else { return false };
        let is_permanent =
            matches!(step.when, StepTrigger::At(SimTime::ZERO)) && step.lasts.is_none() && step.repeat.is_none();
        let mut coordinating =
            self.groups.iter().enumerate().filter(|(_, group)| matches!(group.routing, Routing::ClientDriven { .. }));
        is_permanent
            && (0..self.node_names.len() as u32).all(|node| nodes.contains(&NodeId(node)))
            && coordinating.all(|(index, _)| clients.iter().any(|group| group.index() == index))
    }
}

/// Returns how far a skew step can move a clock, if all its occurrences add up.
fn total_offset(by: i64, step: &Step) -> u64 {
    by.unsigned_abs().saturating_mul(step.repeat.map_or(1, |(_, times)| times.into()))
}
