//! Warns when the checker's bounded memory may have caused violations to go uncounted.

use crate::cluster::notice::{Notice, NoticeKind};
use crate::measure::Measured;

/// Returns a notice if session violations may be undercounted. A session that misses its own write has a stale read, so
/// only stale reads that are old enough can go uncounted.
pub(crate) fn undercount_notice(measured: &Measured) -> Option<Notice> {
    let text = "violations of session guarantees are lower bounds: reads missed writes that are older than what the judge \
                remembers of sessions";
    if measured.tally(0, None).stale_age.max() >= measured.judged()?.remembers_sessions_for?.0 {
        Some(Notice::new(NoticeKind::ForgottenSessions, text.into()))
    } else {
        None
    }
}
