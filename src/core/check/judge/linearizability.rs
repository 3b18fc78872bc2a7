//! Passes the operations of each key to the linearizability checker during the run.

use crate::check::linear::models::{MultiValueCall, MultiValueRegister};
use crate::check::linear::online::{Ended, KeyHistories, Limits};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::Finished;
use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;
use crate::protocol::operation::Outcome;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// The write number of a key's initial value.
const FIRST: u64 = u64::MAX;

/// The histories of a run's keys.
pub(super) type LinearizabilityChecker = KeyHistories<MultiValueRegister>;

/// The tries of writes that were coordinated lately. A client cannot know that two nodes coordinated one try, so in its
/// history that try takes effect once.
#[derive(Default)]
pub(super) struct CoordinatedAttempts([Map<u64, ()>; 2]);

impl CoordinatedAttempts {
    /// At least so many are remembered, and at most twice as many.
    const REMEMBERED: usize = 1 << 16;

    pub fn insert(&mut self, version: &Version) -> bool {
        let [recent, older] = &mut self.0;
        if recent.len() >= Self::REMEMBERED {
            *older = std::mem::take(recent);
        }
        !older.contains_key(&version.write().0) && recent.insert(version.write().0, ()).is_none()
    }
}

fn numbers(versions: &[Version], with_tombstones: bool) -> Vec<u64> {
    let shown = versions.iter().filter(|version| with_tombstones || !version.is_tombstone());
    let mut numbers: Vec<u64> = shown.map(|version| version.write().0).collect();
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}

/// The write that has made a version.
pub(super) fn write_call(version: &Version, context: &[Version]) -> MultiValueCall {
    let id = version.write().0;
    let deletes = version.is_tombstone();
    MultiValueCall::Write { id, replaces: numbers(context, true), deletes }
}

impl LinearizabilityChecker {
    pub(super) fn for_run(config: &RunConfig) -> LinearizabilityChecker {
        let limits = Limits { budget: config.measure.check_budget, ..Limits::default() };
        let last_write_wins = config.node.versioning.scheme == Scheme::LastWriteWins;
        KeyHistories::new(MultiValueRegister { last_write_wins }, limits)
    }

    pub(super) fn record_initial_value(&mut self, key: KeyId, version: &Version) {
        self.began(key, FIRST);
        self.ended(key, FIRST, Ended::Ok(write_call(version, &[])));
    }

    pub(super) fn on_finished(&mut self, finished: &Finished<'_>) {
        let reads = finished.kind == OpKind::Get;
        let end = match (finished.outcome, finished.written) {
            (Outcome::Ok, _) if reads => Ended::Ok(MultiValueCall::Read(numbers(finished.read, false))),
            (Outcome::Ok, Some(version)) => Ended::Ok(write_call(version, finished.context)),
            _ if reads => Ended::NeverHappened,
            // The versions that coordinators made for it are known already, and their outcome stays unknown.
            _ => Ended::Unknown,
        };
        self.ended(finished.key, finished.op.0, end);
    }
}
