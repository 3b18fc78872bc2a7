//! Retries an update whose put was refused as a conflict. The same context would be refused again, so the update
//! restarts from its get.
//!
//! Each round's get and put have new ids and are reported to observers as usual. The update itself is reported once.

use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::observation::{Observation, ResendKind};
use crate::cluster::script::Script;
use crate::kernel::ids::OpId;
use crate::kernel::time::Span;
use crate::protocol::operation::Outcome;

use super::operation::{ClientResponse, PendingOperation, RestartState, Stage};
use super::{Clients, notify_finished, retries};

impl Clients {
    /// Ends the refused put of an update and schedules its next get. Returns false, and does neither, if the retry rule
    /// or the budget forbids that.
    pub(super) fn restart_update(&mut self, env: &mut Environment<'_>, slot: usize) -> bool {
        let op = &mut self.operations[slot];
        let config = &env.config.groups[op.group.index()];
        let initial = RestartState { first_put: op.op, count: 0, last_backoff: Span::ZERO };
        let &RestartState { first_put, count, last_backoff } = op.restarts.as_deref().unwrap_or(&initial);
        if count >= config.retries || !config.driver.retry.on.contains(&Outcome::Refused) {
            return false;
        }
        if !self.groups[op.group.index()].pacing.withdraw() {
            retries::notify_resend(env, op, ResendKind::Denied);
            return false;
        }
        let backoff = retries::sample_backoff(env, op, count, last_backoff);
        let get = OpId::of_session(op.session(), 2 * self.sessions[op.session().index()].next_operation_number());
        op.restarts = Some(Box::new(RestartState { first_put, count: count + 1, last_backoff: backoff }));
        op.is_between_parts = true;
        if env.interest.operations {
            env.observe_due(op.intended_at, op.windows);
            let PendingOperation { op: put, group, key, windows, .. } = *op;
            env.observe(&Observation::UpdateRestarts { put, get, group, key, windows, after: backoff });
        }
        notify_finished(env, op, &ClientResponse::without_data(Outcome::Refused), None);
        op.op = get;
        env.schedule(backoff, Event::Retry(slot as u32));
        true
    }

    /// Sends the get of an update whose backoff has passed.
    pub(super) fn start_restarted_get(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: usize) {
        self.operations[slot].begin_part(Stage::UpdateGet, env.now);
        self.start_part(env, script, slot);
    }
}
