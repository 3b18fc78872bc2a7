//! What faults cost clients: operations that were under way during a fault, and failed.

use std::collections::BTreeMap;

use crate::kernel::time::SimTime;

/// A fault, and the failures during it.
#[derive(Clone, Copy, Debug)]
struct Outage {
    step: u32,
    /// The place of its step in `of_steps`.
    place: usize,
    from: SimTime,
    /// The end, of those that are over.
    to: SimTime,
    failed: FailureCounts,
}

/// Operations that were under way during a fault, and failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct FailureCounts {
    pub total: u64,
    /// Those that had begun before the fault.
    pub started_before_fault: u64,
}

/// All faults of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct FaultFailureTracker {
    active: Vec<Outage>,
    /// In the order of their ends.
    over: Vec<Outage>,
    /// Failures during any of them, each once.
    failed: u64,
    /// The failures during any turn of a step, and the number of the last one, so that each counts once.
    of_steps: Vec<[u64; 2]>,
    /// By the first turn of a step.
    places: BTreeMap<u32, usize>,
}

impl FaultFailureTracker {
    pub fn on_fault_start(&mut self, now: SimTime, step: u32, first_turn: u32) {
        let place = *self.places.entry(first_turn).or_insert(self.of_steps.len());
        self.of_steps.resize(self.places.len(), [0; 2]);
        self.active.push(Outage { step, place, from: now, to: now, failed: FailureCounts::default() });
    }

    pub fn on_fault_end(&mut self, now: SimTime, step: u32) {
        if let Some(place) = self.active.iter().position(|outage| outage.step == step) {
            self.over.push(Outage { to: now, ..self.active.remove(place) });
        }
    }

    /// An operation that began at this time has failed now.
    pub fn on_operation_failed(&mut self, began: SimTime) {
        let lately = self.over.iter_mut().rev().take_while(|outage| outage.to >= began);
        let mut any = false;
        for outage in self.active.iter_mut().chain(lately) {
            outage.failed.total += 1;
            outage.failed.started_before_fault += u64::from(began < outage.from);
            any = true;
            let [of_step, last] = &mut self.of_steps[outage.place];
            *of_step += u64::from(std::mem::replace(last, self.failed + 1) <= self.failed);
        }
        self.failed += u64::from(any);
    }

    /// The failures during one fault: that of this step which lasted from then to then.
    pub fn failures_for_fault(&self, step: u32, from: SimTime, to: Option<SimTime>) -> FailureCounts {
        // They are in the order of their ends, and there may be a million.
        let first = self.over.partition_point(|outage| to.is_some_and(|to| outage.to < to));
        let mut all = self.active.iter().chain(&self.over[first..]);
        all.find(|outage| (outage.step, outage.from) == (step, from))
            .map_or_else(FailureCounts::default, |outage| outage.failed)
    }

    /// The failures during the faults of the step with this first turn, or during any; nothing if there was no such fault.
    pub fn failures_for_step(&self, first_turn: Option<u32>) -> Option<u64> {
        match first_turn {
            Some(step) => Some(self.of_steps[*self.places.get(&step)?][0]),
            None => (!self.places.is_empty()).then_some(self.failed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_belongs_to_every_fault_that_it_met() {
        let mut outages = FaultFailureTracker::default();
        outages.on_fault_start(SimTime(10), 0, 0);
        outages.on_operation_failed(SimTime(5));
        outages.on_fault_start(SimTime(20), 1, 1);
        outages.on_operation_failed(SimTime(12));
        outages.on_fault_end(SimTime(30), 0);
        outages.on_operation_failed(SimTime(29));
        outages.on_operation_failed(SimTime(31));
        outages.on_fault_end(SimTime(40), 1);
        outages.on_operation_failed(SimTime(41));
        let of = |step| outages.failures_for_step(step);
        assert_eq!((of(Some(0)), of(Some(1)), of(None), of(Some(2))), (Some(3), Some(3), Some(4), None));
        assert_eq!(outages.failures_for_fault(1, SimTime(20), None).total, 3);
    }
}
