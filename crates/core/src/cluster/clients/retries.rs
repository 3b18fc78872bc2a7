//! Retries and hedges of client requests.
//!
//! A hedge is a second request for a get, sent to another node while the first request is outstanding. Each request has
//! the full timeout. The first success ends both. If both fail, the get has the outcome of the later failure, and only
//! then may it be retried.

use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::observation::{Header, Observation, ResendKind};
use crate::cluster::script::Script;
use crate::kernel::ids::OpId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::Span;
use crate::protocol::operation::Outcome;

use super::operation::{ClientResponse, PendingOperation, Stage};
use super::{Clients, pacing, routing};

impl Clients {
    /// Schedules the hedge of a get that is being sent, if its group hedges and the request is not itself a hedge.
    pub(super) fn schedule_hedge(&mut self, env: &mut Environment<'_>, slot: usize) {
        let op = &mut self.operations[slot];
        if op.is_read() && op.hedged.is_none() {
            op.last_sent_at = env.now;
            if let Some(delay) = self.groups[op.group.index()].pacing.hedge_delay(env.now) {
                env.schedule(delay, Event::Hedge(op.op, op.attempt));
            }
        }
    }

    /// Sends a hedge when its delay has passed, if the original request is still outstanding and the retry budget
    /// allows it.
    pub(crate) fn on_hedge_timer(&mut self, env: &mut Environment<'_>, script: &mut Script, op: OpId, attempt: u16) {
        let Some(slot) = env.outstanding.slot(op, attempt).map(|slot| slot as usize) else { return };
        env.record_in_digest(op.0, u64::from(attempt), 9 << 56);
        let op = &mut self.operations[slot];
        if !op.has_attempts_left() {
            return;
        }
        if !self.groups[op.group.index()].pacing.withdraw() {
            return notify_resend(env, op, ResendKind::Denied);
        }
        op.prepare_hedge();
        notify_resend(env, op, ResendKind::Hedge);
        self.send_request(env, script, slot);
    }

    /// Handles the end of an attempt that may belong to a hedged get. Returns true if the attempt failed and the other
    /// request of the pair is still outstanding.
    pub(super) fn on_paced_attempt_end(
        &mut self,
        env: &mut Environment<'_>,
        slot: usize,
        attempt: u16,
        is_ok: bool,
    ) -> bool {
        let op = &mut self.operations[slot];
        if let Some(other_attempt) = op.paired_attempt(attempt) {
            if !is_ok && env.outstanding.contains(op.op, other_attempt) {
                return true;
            }
            routing::orphan_request(env, op, other_attempt);
            env.outstanding.remove(op.op, other_attempt);
            if is_ok && attempt > other_attempt {
                notify_resend(env, op, ResendKind::HedgeWon);
            }
            op.end_hedge(env.config.groups[op.group.index()].driver.retry.to);
        }
        if op.is_read() {
            self.groups[op.group.index()].pacing.record_latency(env.now, env.now.since(op.last_sent_at));
        }
        false
    }

    /// Handles a connection that a crashed node refused, or that closed with a request in flight. A refused request
    /// goes to another node without counting as a retry, as does an in-flight request if the driver resends it.
    /// Otherwise the request ends as a timeout, since it may have taken effect.
    #[cold]
    pub(super) fn on_connection_lost(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        Header { from, op, attempt, .. }: Header,
        was_in_flight: bool,
    ) {
        let Some(slot) = env.outstanding.remove(op, attempt).map(|slot| slot as usize) else { return };
        let op = &self.operations[slot];
        let node = from.as_node().expect("clients connect only to nodes");
        let group = env.config.groups.get(op.group.index());
        self.router.mark_down(env, op, node);
        if was_in_flight && !group.is_some_and(|group| group.driver.resends_on_close(op.is_read())) {
            let is_final_attempt =
                !group.is_some_and(|group| op.may_retry(Outcome::Timeout, (group.retries, &group.driver.retry)));
            let stats = &mut env.nodes[node.index()].stats;
            *(if op.is_read() { &mut stats.gets_closed } else { &mut stats.puts_closed }) +=
                u64::from(is_final_attempt);
            return self.on_attempt_end(env, script, (slot, attempt), ClientResponse::without_data(Outcome::Timeout));
        }
        if op.is_paced && self.on_paced_attempt_end(env, slot, attempt, false) {
            return;
        }
        if self.operations[slot].try_another_node() {
            self.send_request(env, script, slot);
        } else {
            self.on_request_result(env, script, slot, ClientResponse::without_data(Outcome::NoCoordinator));
        }
    }

    /// Retries a failed request, immediately or after a backoff. Returns false if the retry rule or the budget forbids
    /// that.
    #[cold]
    pub(super) fn retry(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        slot: usize,
        outcome: Outcome,
    ) -> bool {
        let op = &mut self.operations[slot];
        let Some(group) = env.config.groups.get(op.group.index()) else { return false };
        if (op.stage, outcome) == (Stage::UpdatePut, Outcome::Refused) {
            return self.restart_update(env, slot);
        }
        let rule = &group.driver.retry;
        if !op.may_retry(outcome, (group.retries, rule)) {
            return false;
        }
        if !self.groups[op.group.index()].pacing.withdraw() {
            notify_resend(env, op, ResendKind::Denied);
            return false;
        }
        op.last_backoff = sample_backoff(env, op, op.retry_count, op.last_backoff);
        op.prepare_retry(rule.to);
        if mutant::is(Mutant::LATENCY_FROM_LAST_ATTEMPT) {
            op.stage_due_at = env.now;
            op.first_sent_at = env.now;
        }
        notify_resend(env, op, ResendKind::Retry { after: op.last_backoff });
        if op.last_backoff == Span::ZERO {
            self.send_request(env, script, slot);
        } else {
            env.schedule(op.last_backoff, Event::Retry(slot as u32));
        }
        true
    }

    /// Sends a retry whose backoff has passed.
    pub(crate) fn on_retry_timer(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: u32) {
        let op = &self.operations[slot as usize];
        env.record_in_digest(op.op.0, u64::from(op.attempt), 10 << 56);
        if op.is_between_parts {
            self.start_restarted_get(env, script, slot as usize);
        } else {
            self.send_request(env, script, slot as usize);
        }
    }
}

/// Samples the delay before the next retry, given the number of earlier retries and the previous delay.
pub(super) fn sample_backoff(
    env: &Environment<'_>,
    op: &PendingOperation,
    retry_count: u32,
    last_backoff: Span,
) -> Span {
    let Some(backoff) = env.config.groups[op.group.index()].driver.retry.backoff else { return Span::ZERO };
    let bits = env.shared.draws.bits(Purpose::Backoff, env.shared.draw_key(op.op), tag(0, 0, op.attempt));
    pacing::backoff(backoff, retry_count, last_backoff, bits)
}

pub(super) fn notify_resend(env: &mut Environment<'_>, op: &PendingOperation, resend: ResendKind) {
    if env.interest.operations {
        let (kind, part) = op.metric_kind();
        env.observe_due(op.intended_at, op.windows);
        let &PendingOperation { op, group, key, windows, .. } = op;
        env.observe(&Observation::Resent { op, kind, part, group, key, windows, resend });
    }
}
