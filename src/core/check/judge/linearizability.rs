//! Feeds each key's operations to the online linearizability checker.

use crate::check::linear::models::{MultiValueCall, MultiValueRegister};
use crate::check::linear::online::{Ended, KeyHistories, Limits};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::Finished;
use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;
use crate::protocol::operation::Outcome;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// The operation ID of a key's initial value.
const INITIAL_VALUE_OP: u64 = u64::MAX;

pub(super) type LinearizabilityChecker = KeyHistories<MultiValueRegister>;

/// Recently coordinated write attempts. A client cannot tell that two nodes coordinated one attempt, so its history
/// records the attempt once.
#[derive(Default)]
pub(super) struct CoordinatedAttempts([Map<u64, ()>; 2]);

impl CoordinatedAttempts {
    /// Entries per generation; two generations are kept.
    const GENERATION_CAPACITY: usize = 1 << 16;

    pub fn insert(&mut self, version: &Version) -> bool {
        let [recent, older] = &mut self.0;
        if recent.len() >= Self::GENERATION_CAPACITY {
            *older = std::mem::take(recent);
        }
        !older.contains_key(&version.write().0) && recent.insert(version.write().0, ()).is_none()
    }
}

fn write_ids(versions: &[Version], with_tombstones: bool) -> Vec<u64> {
    let included = versions.iter().filter(|version| with_tombstones || !version.is_tombstone());
    let mut ids: Vec<u64> = included.map(|version| version.write().0).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Returns the register call that created `version`.
pub(super) fn write_call(version: &Version, context: &[Version]) -> MultiValueCall {
    let id = version.write().0;
    let deletes = version.is_tombstone();
    MultiValueCall::Write { id, replaces: write_ids(context, true), deletes }
}

impl LinearizabilityChecker {
    pub(super) fn for_run(config: &RunConfig) -> LinearizabilityChecker {
        let limits = Limits { budget: config.measure.check_budget, ..Limits::default() };
        let last_write_wins = config.node.versioning.scheme == Scheme::LastWriteWins;
        KeyHistories::new(MultiValueRegister { last_write_wins }, limits)
    }

    pub(super) fn record_initial_value(&mut self, key: KeyId, version: &Version) {
        self.began(key, INITIAL_VALUE_OP);
        self.ended(key, INITIAL_VALUE_OP, Ended::Ok(write_call(version, &[])));
    }

    pub(super) fn on_finished(&mut self, finished: &Finished<'_>) {
        let is_read = finished.kind == OpKind::Get;
        let result = match (finished.outcome, finished.written) {
            (Outcome::Ok, _) if is_read => Ended::Ok(MultiValueCall::Read(write_ids(finished.read, false))),
            (Outcome::Ok, Some(version)) => Ended::Ok(write_call(version, finished.context)),
            _ if is_read => Ended::NeverHappened,
            // Any versions created for this write are already recorded, and their outcome stays unknown.
            _ => Ended::Unknown,
        };
        self.ended(finished.key, finished.op.0, result);
    }
}
