//! Warns when the checker's bounded memory may have caused violations to go uncounted.

use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::RunMetrics;

/// Returns a notice if violations of session guarantees may be undercounted, because the checker forgets old session
/// history. A read that misses its session's own write is also stale, so this can happen only if some stale read missed
/// a write older than what the checker remembers.
pub(crate) fn undercount_notice(measured: &RunMetrics) -> Option<Notice> {
    let text = "violations of session guarantees may be undercounted: some reads missed writes that are too old for \
    the checker to track";
    if measured.tally(0, None).stale_age.max() >= measured.judged()?.remembers_sessions_for?.0 {
        Some(Notice::new(NoticeKind::ForgottenSessions, text))
    } else {
        None
    }
}
