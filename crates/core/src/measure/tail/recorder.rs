//! Accumulates a run's critical paths into [`TailSums`]. Operations are assigned to the same windows as in the latency
//! metrics.

use std::collections::BTreeMap;

use super::sums::{OperationSums, TailSums};
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::critical_path::{CriticalPaths, Segment};
use crate::cluster::observation::{FinishedOperation, Interest, Observation, Observer};
use crate::cluster::outcome::RunOutcome;
use crate::kernel::ids::SessionId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::metrics::OpClass;
use crate::protocol::operation::Outcome;

/// An observer that records the latency breakdown of a run.
#[derive(Debug)]
pub struct TailRecorder {
    paths: CriticalPaths,
    groups: Groups,
    /// The mask of the `before` window until the first fault, then 0.
    pending_before_mask: u64,
    during_mask: u64,
    /// The intended start time of the next reported operation.
    due_at: SimTime,
    /// Finished operations that may still drop out of `before`; see `measure::deferred_entries`.
    deferred: Vec<DeferredOperation>,
    /// The number of in-flight parts of each operation in `before`.
    in_flight_parts: Map<(SimTime, SessionId), u32>,
}

/// Sums by [`OpClass::index`] and bit mask of windows.
#[derive(Debug, Default)]
struct Groups(BTreeMap<(usize, u64), OperationSums>);

#[derive(Debug)]
struct DeferredOperation {
    due_at: SimTime,
    session: SessionId,
    class: usize,
    windows: u64,
    path: Option<Vec<Segment>>,
}

impl Groups {
    /// Records an operation. `path` is `None` if the operation failed.
    fn add(&mut self, class: usize, windows: u64, path: Option<&[Segment]>) {
        if windows == 0 {
            return;
        }
        let sums = self.0.entry((class, windows)).or_default();
        match path {
            Some(path) => sums.add_path(path),
            None => sums.failed += 1,
        }
    }
}

impl TailRecorder {
    /// Creates the recorder for one run.
    pub fn new(config: &RunConfig) -> TailRecorder {
        TailRecorder {
            paths: CriticalPaths::new(config),
            groups: Groups::default(),
            pending_before_mask: config.window_mask(WindowSpan::Before),
            during_mask: config.window_mask(WindowSpan::During),
            due_at: SimTime::ZERO,
            deferred: Vec::new(),
            in_flight_parts: Map::default(),
        }
    }

    /// Returns the sums of the finished run.
    pub fn finish(mut self, config: &RunConfig, end: &RunOutcome) -> TailSums {
        self.flush_deferred(SimTime::MAX);
        for unfinished in &end.unfinished {
            self.groups.add(unfinished.kind as usize, unfinished.windows, None);
        }

        let mut groups = BTreeMap::new();
        for ((class, mask), sums) in self.groups.0 {
            let windows = config.windows.iter().enumerate().filter(|(index, _)| mask >> index & 1 == 1);
            groups.insert((class, windows.map(|(_, window)| window.name.clone()).collect()), sums);
        }
        TailSums { runs: 1, groups }
    }

    fn count(&mut self, class: usize, session: SessionId, windows: u64, has_succeeded: bool) {
        let path = has_succeeded.then(|| self.paths.latest());
        if windows & self.pending_before_mask == 0 {
            self.groups.add(class, windows, path);
        } else {
            self.deferred.push(DeferredOperation {
                due_at: self.due_at,
                session,
                class,
                windows,
                path: path.map(Vec::from),
            });
        }
    }

    fn on_finished(&mut self, finished: &FinishedOperation<'_>) {
        let &FinishedOperation { kind, session, windows, outcome, never_tried, .. } = finished;
        self.count(kind as usize, session, windows, outcome == Outcome::Ok);
        if let Some(skipped) = never_tried {
            self.count(skipped as usize, session, windows, false);
        }

        let key = (self.due_at, session);
        if windows & self.pending_before_mask != 0
            && let Some(parts @ 2..) = self.in_flight_parts.remove(&key)
        {
            self.in_flight_parts.insert(key, parts - 1);
        }
    }

    fn flush_deferred(&mut self, until: SimTime) {
        for deferred in self.deferred.extract_if(.., |deferred| deferred.due_at < until) {
            self.groups.add(deferred.class, deferred.windows, deferred.path.as_deref());
        }
    }

    /// Removes the deferred operations from `before`. Finished parts of in-flight operations move to `during`.
    fn on_first_fault(&mut self) {
        let before = std::mem::take(&mut self.pending_before_mask);
        for deferred in std::mem::take(&mut self.deferred) {
            let mut windows = deferred.windows & !before;
            if self.in_flight_parts.contains_key(&(deferred.due_at, deferred.session)) {
                windows |= self.during_mask;
            }
            self.groups.add(deferred.class, windows, deferred.path.as_deref());
        }
    }
}

impl Observer for TailRecorder {
    fn interest(&self) -> Interest {
        self.paths.interest()
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.paths.observe(now, observation);
        match *observation {
            Observation::Due { at } => self.due_at = at,
            Observation::Started { session, windows, .. } if windows & self.pending_before_mask != 0 => {
                *self.in_flight_parts.entry((self.due_at, session)).or_default() += 1;
            }
            Observation::Finished(finished) => self.on_finished(finished),
            // A multi-get has the critical path of its last get, which has just finished.
            Observation::MultiGetEnded(end) => {
                self.count(OpClass::MultiGet.index(), end.session, end.windows, end.outcome == Some(Outcome::Ok));
            }
            Observation::BeforeReaches { until, is_final } => {
                self.flush_deferred(until);
                if is_final {
                    self.on_first_fault();
                }
            }
            _ => {}
        }
    }
}
