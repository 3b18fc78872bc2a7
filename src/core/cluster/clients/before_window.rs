//! Decides which operations count in the window `before`.
//!
//! It ends where the first operation began that is still open at the first fault and may yet succeed. Leaving out only the
//! open ones would keep the fast operations of that last stretch and drop the slow. An operation that is older than the
//! slowest success so far was failing anyway, and stays: otherwise the window would lose all its timeouts.

use super::Clients;
use crate::cluster::config::WindowSpan;
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

/// The fewest operations between two reports of how far the window is certain.
const REPORT_EVERY: usize = 512;

impl Clients {
    /// An operation of the window is due. Now and then, observers are told what they need not hold back any longer.
    #[inline(never)]
    pub(super) fn report_before_window_progress(&mut self, env: &mut Environment<'_>) {
        if let Some(left) = self.until_report.checked_sub(1) {
            self.until_report = left;
            return;
        }
        // A backlog makes the search longer, and so it is made rarer.
        self.until_report = self.outstanding_operations().count().max(REPORT_EVERY);
        // A slower success may yet come, so no open operation is certain to stay.
        let until = self.open_before(env).min().unwrap_or(env.now);
        env.observe(&Observation::BeforeReaches { until, is_final: false });
    }

    /// The first fault has begun. The open operations that the window does not keep count in `during`.
    #[cold]
    pub fn finalize_before_window(&mut self, env: &mut Environment<'_>) {
        // Several faults may begin in the same instant.
        if env.before_window_mask == 0 {
            return;
        }
        let may_succeed = |due: &SimTime| self.slowest_success.is_none_or(|slowest| env.now.since(*due) <= slowest);
        let until = self.open_before(env).filter(may_succeed).min().unwrap_or(SimTime::MAX);
        let before = std::mem::take(&mut env.before_window_mask);
        let during = env.config.window_mask(WindowSpan::During);
        let operations = self.operations.iter_mut().map(|(_, op)| (op.intended_at, &mut op.windows));
        let multi_gets = self.multi_gets.iter_mut().map(|(_, pending)| &mut pending.operation);
        let intents = multi_gets.chain(self.groups.iter_mut().flat_map(|group| group.waiting_mut()));
        let open = operations.chain(intents.map(|intent| (intent.due_at, &mut intent.windows)));
        for (_, windows) in open.filter(|(due, windows)| *due >= until && **windows & before != 0) {
            *windows = *windows & !before | during;
        }
        env.observe(&Observation::BeforeReaches { until, is_final: true });
    }

    /// When the open operations of the window were due.
    fn open_before(&self, env: &Environment<'_>) -> impl Iterator<Item = SimTime> {
        let before = env.before_window_mask;
        self.outstanding_operations().filter(move |(_, windows)| windows & before != 0).map(|(due, _)| due)
    }
}
