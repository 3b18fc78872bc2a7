//! Attributes each failed operation to the faults that were active between its intended start and its failure.

use std::collections::BTreeMap;

use crate::kernel::time::SimTime;

/// One occurrence of a fault, with its failure counts.
#[derive(Clone, Copy, Debug)]
struct Outage {
    step: u32,
    /// Index into `step_counts`.
    step_index: usize,
    from: SimTime,
    /// Only meaningful once the fault has ended.
    to: SimTime,
    failed: FailureCounts,
}

/// Counts of failed operations that overlapped a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct FailureCounts {
    pub total: u64,
    /// The subset that started before the fault.
    pub started_before_fault: u64,
}

/// Failure counts for all faults in a run.
#[derive(Clone, Debug, Default)]
pub(super) struct FaultFailureTracker {
    active: Vec<Outage>,
    /// Sorted by end time.
    ended: Vec<Outage>,
    /// Failures during any fault, each counted once.
    failed: u64,
    /// Per step: failures over all its iterations, and the last failure's sequence number, to avoid double counting.
    step_counts: Vec<[u64; 2]>,
    /// Maps a step's first iteration to its index in `step_counts`.
    step_indices: BTreeMap<u32, usize>,
}

impl FaultFailureTracker {
    pub(super) fn on_fault_start(&mut self, now: SimTime, step: u32, first_iteration: u32) {
        let step_index = *self.step_indices.entry(first_iteration).or_insert(self.step_counts.len());
        self.step_counts.resize(self.step_indices.len(), [0; 2]);
        self.active.push(Outage { step, step_index, from: now, to: now, failed: FailureCounts::default() });
    }

    pub(super) fn on_fault_end(&mut self, now: SimTime, step: u32) {
        if let Some(index) = self.active.iter().position(|outage| outage.step == step) {
            self.ended.push(Outage { to: now, ..self.active.remove(index) });
        }
    }

    /// Records the failure of an operation that began at `started_at`.
    pub(super) fn on_operation_failed(&mut self, started_at: SimTime) {
        let recently_ended = self.ended.iter_mut().rev().take_while(|outage| outage.to >= started_at);
        let mut overlaps_fault = false;
        for outage in self.active.iter_mut().chain(recently_ended) {
            outage.failed.total += 1;
            outage.failed.started_before_fault += u64::from(started_at < outage.from);
            overlaps_fault = true;
            let [step_failures, last_failure] = &mut self.step_counts[outage.step_index];
            *step_failures += u64::from(std::mem::replace(last_failure, self.failed + 1) <= self.failed);
        }
        self.failed += u64::from(overlaps_fault);
    }

    /// Returns the failures during the fault of `step` that spanned `from..to`.
    pub(super) fn failures_for_fault(&self, step: u32, from: SimTime, to: Option<SimTime>) -> FailureCounts {
        // Use binary search, because there may be a million ended faults.
        let first = self.ended.partition_point(|outage| to.is_some_and(|to| outage.to < to));
        let mut candidates = self.active.iter().chain(&self.ended[first..]);
        candidates
            .find(|outage| (outage.step, outage.from) == (step, from))
            .map_or_else(FailureCounts::default, |outage| outage.failed)
    }

    /// Counts failures during the given step's faults (`None`: any step). Returns `None` if no such fault occurred.
    pub(super) fn failures_for_step(&self, first_iteration: Option<u32>) -> Option<u64> {
        match first_iteration {
            Some(step) => Some(self.step_counts[*self.step_indices.get(&step)?][0]),
            None => (!self.step_indices.is_empty()).then_some(self.failed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_counts_for_every_overlapping_fault() {
        let mut tracker = FaultFailureTracker::default();
        tracker.on_fault_start(SimTime(10), 0, 0);
        tracker.on_operation_failed(SimTime(5));
        tracker.on_fault_start(SimTime(20), 1, 1);
        tracker.on_operation_failed(SimTime(12));
        tracker.on_fault_end(SimTime(30), 0);
        tracker.on_operation_failed(SimTime(29));
        tracker.on_operation_failed(SimTime(31));
        tracker.on_fault_end(SimTime(40), 1);
        tracker.on_operation_failed(SimTime(41));
        let failures = |step| tracker.failures_for_step(step);
        assert_eq!(
            (failures(Some(0)), failures(Some(1)), failures(None), failures(Some(2))),
            (Some(3), Some(3), Some(4), None)
        );
        assert_eq!(tracker.failures_for_fault(1, SimTime(20), None).total, 3);
    }
}
