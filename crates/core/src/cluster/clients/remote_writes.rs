//! Detects stale reads that missed only writes from other regions, which no local consistency level prevents.

use super::operation::PendingOperation;
use crate::cluster::config::RunConfig;
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::ids::SessionId;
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
    let local_region = region_of(env.config, get.session());
    let mut missed_local_write = false;
    staleness.check_read_with(env.now, get.key, get.first_sent_at, read, |put| {
        missed_local_write |= match put {
            Some(put) => region_of(env.config, put.session()) == local_region,
            // The initial value is local to every region.
            None => true,
        };
    });
    if !missed_local_write {
        env.observe(&Observation::MissedOnlyRemoteWrites);
    }
}

fn region_of(config: &RunConfig, session: SessionId) -> Option<u32> {
    config.client_location(config.session_group(session).index()).region_of(session)
}
