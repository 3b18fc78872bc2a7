//! Multi-key reads. The client sends one ordinary get per key, in parallel. The multi-get completes when the last get
//! does, and fails if any get fails.

use crate::cluster::environment::Environment;
use crate::cluster::observation::{MultiGetResult, Observation};
use crate::cluster::script::Script;
use crate::protocol::operation::Outcome;
use crate::workload::session::PlannedOperation;

use super::Clients;
use super::group::DueOperation;

pub(super) struct PendingMultiGet {
    pub operation: DueOperation,
    pending_gets: u32,
    /// The outcome of the first failed get, or `Ok`.
    outcome: Outcome,
}

impl Clients {
    /// Begins a multi-get of `key_count` keys, whose first get is already planned.
    #[inline(never)]
    pub(super) fn start_multi_get(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        due: DueOperation,
        first: PlannedOperation,
        key_count: u32,
    ) {
        let slot =
            self.multi_gets.insert(PendingMultiGet { operation: due, pending_gets: key_count, outcome: Outcome::Ok })
                as u32;
        let group = env.transport.session_group(due.session);
        for index in 0..key_count {
            let session = &mut self.sessions[due.session.index()];
            let get = if index == 0 { first } else { session.next_get(&mut self.groups[group.index()].state) };
            self.begin_planned(env, script, due, get, Some(slot));
        }
    }

    /// Records that one get of the multi-get in `slot` has finished. Returns whether it was the last.
    #[inline(never)]
    pub(super) fn finish_multi_get_part(&mut self, env: &mut Environment<'_>, slot: u32, outcome: Outcome) -> bool {
        let pending = &mut self.multi_gets[slot as usize];
        pending.pending_gets -= 1;
        if pending.outcome == Outcome::Ok {
            pending.outcome = outcome;
        }
        if pending.pending_gets > 0 {
            return false;
        }
        let PendingMultiGet { operation: due, outcome, .. } = self.multi_gets.remove(slot as usize);
        notify_multi_get_end(env, due, Some(outcome));
        true
    }
}

pub(super) fn notify_multi_get_end(env: &mut Environment<'_>, due: DueOperation, outcome: Option<Outcome>) {
    if env.interest.operations {
        let DueOperation { session, due_at, windows, .. } = due;
        let group = env.transport.session_group(session);
        let latency = env.now.since(due_at);
        env.observe_due(due_at, windows);
        env.observe(&Observation::MultiGetEnded(&MultiGetResult { group, session, windows, latency, outcome }));
    }
}
