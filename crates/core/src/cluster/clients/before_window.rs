//! Decides which operations count in the `before` measurement window.
//!
//! The window ends at the due time of the oldest operation that is outstanding at the first fault and may still
//! succeed. Excluding only outstanding operations would bias that last stretch towards fast ones. An operation older
//! than the slowest success so far was failing anyway and is kept; otherwise the window would lose all its timeouts.

use super::Clients;
use crate::cluster::config::WindowSpan;
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

/// The minimum number of operations between two progress reports.
const MIN_REPORT_INTERVAL: usize = 512;

impl Clients {
    /// Counts a newly due operation, and periodically tells observers up to which time the window is certain, so they
    /// can release buffered results.
    #[inline(never)]
    pub(super) fn report_before_window_progress(&mut self, env: &mut Environment<'_>) {
        if let Some(remaining) = self.operations_until_report.checked_sub(1) {
            self.operations_until_report = remaining;
            return;
        }
        // A backlog makes the scan slower, so scan less often.
        self.operations_until_report = self.outstanding_operations().count().max(MIN_REPORT_INTERVAL);
        // A slower success may still occur, so no outstanding operation is certain to stay in the window.
        let until = self.before_window_due_times(env).min().unwrap_or(env.now);
        env.observe(&Observation::BeforeReaches { until, is_final: false });
    }

    /// Closes the window at the first fault, moving the outstanding operations it excludes to `during`.
    #[cold]
    pub(crate) fn finalize_before_window(&mut self, env: &mut Environment<'_>) {
        // Several faults may begin in the same instant.
        if env.before_window_mask == 0 {
            return;
        }
        let may_succeed =
            |due_at: &SimTime| self.slowest_success.is_none_or(|slowest| env.now.since(*due_at) <= slowest);
        let until = self.before_window_due_times(env).filter(may_succeed).min().unwrap_or(SimTime::MAX);
        let before = std::mem::take(&mut env.before_window_mask);
        let during = env.config.window_mask(WindowSpan::During);
        let operations = self.operations.iter_mut().map(|(_, op)| (op.intended_at, &mut op.windows));
        let multi_gets = self.multi_gets.iter_mut().map(|(_, pending)| &mut pending.operation);
        let due_operations = multi_gets.chain(self.groups.iter_mut().flat_map(|group| group.waiting_mut()));
        let outstanding = operations.chain(due_operations.map(|due| (due.due_at, &mut due.windows)));
        for (_, windows) in outstanding.filter(|(due_at, windows)| *due_at >= until && **windows & before != 0) {
            *windows = *windows & !before | during;
        }
        env.observe(&Observation::BeforeReaches { until, is_final: true });
    }

    /// Returns the due times of the window's outstanding operations.
    fn before_window_due_times(&self, env: &Environment<'_>) -> impl Iterator<Item = SimTime> {
        let before = env.before_window_mask;
        self.outstanding_operations().filter(move |(_, windows)| windows & before != 0).map(|(due_at, _)| due_at)
    }
}
