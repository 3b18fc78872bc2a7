//! Decides which operations count in the window `before`.
//!
//! It holds no operation that a fault can have touched, so it ends where the first operation began that is still open at
//! the first fault. Leaving out only the open ones would keep the fast operations of that last stretch and drop the slow.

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
    pub(super) fn on_due_before_faults(&mut self, env: &mut Environment<'_>) {
        if let Some(left) = self.until_report.checked_sub(1) {
            self.until_report = left;
            return;
        }
        // A backlog makes the search longer, and so it is made rarer.
        self.until_report = self.open_operations().count().max(REPORT_EVERY);
        let until = self.first_open_before(env).unwrap_or(env.now);
        env.observe(&Observation::BeforeReaches { until, is_final: false });
    }

    /// The first fault has begun. The operations that are still open count in `during`.
    #[cold]
    pub fn end_before(&mut self, env: &mut Environment<'_>) {
        // Several faults may begin in the same instant.
        if env.before == 0 {
            return;
        }
        let until = self.first_open_before(env).unwrap_or(SimTime::MAX);
        let (before, during) = (std::mem::take(&mut env.before), env.config.mask_of(WindowSpan::During));
        let operations = self.operations.iter_mut().map(|(_, op)| &mut op.windows);
        let multi_gets = self.multi_gets.iter_mut().map(|(_, pending)| &mut pending.intent.windows);
        let waiting = self.groups.iter_mut().flat_map(|group| group.waiting_mut()).map(|intent| &mut intent.windows);
        for windows in operations.chain(multi_gets).chain(waiting).filter(|windows| **windows & before != 0) {
            *windows = *windows & !before | during;
        }
        env.observe(&Observation::BeforeReaches { until, is_final: true });
    }

    fn first_open_before(&self, env: &Environment<'_>) -> Option<SimTime> {
        self.open_operations().filter(|(_, windows)| windows & env.before != 0).map(|(due, _)| due).min()
    }
}
