//! Detects stale reads that missed only writes from other regions, which no local consistency level prevents.

use super::operation::PendingOperation;
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::staleness::Staleness;
use crate::version::Siblings;

/// Notifies the observers if a stale read missed no write from its own region.
#[cold]
pub(super) fn observe_stale_read(
    env: &mut Environment<'_>,
    staleness: &Staleness,
    get: &PendingOperation,
    read: &Siblings,
) {
    let local_region = env.config.session_region(get.session());
    let mut missed_local_write = false;
    staleness.check_read_with(env.now, get.key, get.first_sent_at, read, |put| {
        missed_local_write |= match put {
            Some(put) => env.config.session_region(put.session()) == local_region,
            // The initial value is local to every region.
            None => true,
        };
    });
    if !missed_local_write {
        env.observe(&Observation::MissedOnlyRemoteWrites);
    }
}
