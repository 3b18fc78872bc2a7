//! Finds the stale reads that missed only writes of other regions, which no local consistency level prevents.

use super::operation::PendingOperation;
use crate::cluster::config::RunConfig;
use crate::cluster::environment::Environment;
use crate::cluster::observation::Observation;
use crate::kernel::ids::SessionId;
use crate::staleness::Staleness;
use crate::version::Siblings;

/// Tells the observers if a stale read has missed no write of its own region.
#[cold]
pub(super) fn observe_stale_read(
    env: &mut Environment<'_>,
    staleness: &Staleness,
    get: &PendingOperation,
    read: &Siblings,
) {
    let home = region_of(env.config, get.session());
    let mut has_missed_a_local_write = false;
    staleness.check_read_with(env.now, get.key, get.first_sent_at, read, |put| {
        has_missed_a_local_write |= match put {
            Some(put) => region_of(env.config, put.session()) == home,
            // Every region has had the initial value.
            None => true,
        };
    });
    if !has_missed_a_local_write {
        env.observe(&Observation::MissedOnlyRemoteWrites);
    }
}

fn region_of(config: &RunConfig, session: SessionId) -> Option<u32> {
    config.client_location(config.session_group(session).index()).region_of(session)
}
