//! Reads of several keys. The client sends an ordinary get for each key, all at the same time. The multi-get ends with
//! the last of them, and fails if any of them fails.

use crate::cluster::environment::Environment;
use crate::cluster::observation::{MultiGetResult, Observation};
use crate::cluster::script::Script;
use crate::protocol::operation::Outcome;
use crate::workload::session::PlannedOperation;

use super::Clients;
use super::group::DueOperation;

pub(super) struct PendingMultiGet {
    pub operation: DueOperation,
    open_gets: u32,
    /// That of the first get that failed.
    outcome: Outcome,
}

impl Clients {
    /// Begins a multi-get of `keys` keys, whose first get is planned already.
    #[inline(never)]
    pub(super) fn start_multi_get(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        intent: DueOperation,
        first: PlannedOperation,
        keys: u32,
    ) {
        let slot =
            self.multi_gets.insert(PendingMultiGet { operation: intent, open_gets: keys, outcome: Outcome::Ok }) as u32;
        let group = env.transport.session_group(intent.session);
        for number in 0..keys {
            let session = &mut self.sessions[intent.session.index()];
            let get = if number == 0 { first } else { session.next_get(&mut self.groups[group.index()].state) };
            self.begin_planned(env, script, intent, get, Some(slot));
        }
    }

    /// Counts the end of one get of the multi-get in `slot`. Returns whether it was the last.
    #[inline(never)]
    pub(super) fn finish_multi_get_part(&mut self, env: &mut Environment<'_>, slot: u32, outcome: Outcome) -> bool {
        let pending = &mut self.multi_gets[slot as usize];
        pending.open_gets -= 1;
        if pending.outcome == Outcome::Ok {
            pending.outcome = outcome;
        }
        if pending.open_gets > 0 {
            return false;
        }
        let PendingMultiGet { operation: intent, outcome, .. } = self.multi_gets.remove(slot as usize);
        notify_multi_get_end(env, intent, Some(outcome));
        true
    }
}

pub(super) fn notify_multi_get_end(env: &mut Environment<'_>, intent: DueOperation, outcome: Option<Outcome>) {
    if env.interest.operations {
        let DueOperation { session, due_at: at, windows, .. } = intent;
        let group = env.transport.session_group(session);
        let latency = env.now.since(at);
        env.observe_due(at, windows);
        env.observe(&Observation::MultiGetEnded(&MultiGetResult { group, session, windows, latency, outcome }));
    }
}
