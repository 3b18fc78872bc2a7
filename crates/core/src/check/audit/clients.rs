//! Audits clients: an operation ends with its reply or timeout, after the configured retries. `pacing` covers paced
//! clients.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::fault_log::FaultLog;
use super::step::{AuditContext, AuditedStep};
use super::update_restarts::is_conflict;
use crate::check::checker::Violations;
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{FinishedOperation, Header, Reception};
use crate::kernel::ids::{Endpoint, GroupId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::span;
use crate::network::Leg;
use crate::node::message::Message;
use crate::protocol::operation::Outcome;
use crate::version::Siblings;
use crate::workload::OpKind;
use crate::workload::config::{GroupConfig, Routing};

/// The time until a client learns that no node accepts its connection.
const REFUSAL_DELAY: Span = Span::from_ms(1);

/// An operation's most recently sent attempt.
struct Attempt {
    number: u16,
    sent_at: SimTime,
    /// The first reply's outcome, versions and arrival time.
    reply: Option<(Outcome, Siblings, SimTime)>,
}

/// An in-flight get or put.
struct Operation {
    group: GroupId,
    is_get: bool,
    started_at: SimTime,
    attempt: Option<Attempt>,
    /// Attempts resent after a refused or closed connection. These do not count as retries.
    reconnects: u16,
}

/// Audits in-flight client operations.
#[derive(Default)]
pub(super) struct ClientAudit {
    in_flight: BTreeMap<OpId, Operation>,
    ring_fetched_at: Map<GroupId, SimTime>,
}

fn poll_interval(group: &GroupConfig) -> Option<Span> {
    match group.routing {
        Routing::RingAware { poll } | Routing::ClientDriven { poll } => Some(poll),
        Routing::LoadBalancer { .. } => None,
    }
}

impl Operation {
    /// Returns the latest attempt's outcome and end time, if it has ended.
    fn attempt_end(&self, now: SimTime, group: &GroupConfig) -> Option<(Outcome, SimTime)> {
        let attempt = self.attempt.as_ref()?;
        let timeout = group.timeout.map(|timeout| attempt.sent_at + timeout).filter(|due| *due <= now);
        match (&attempt.reply, timeout) {
            (&Some((outcome, _, replied_at)), _) if timeout.is_none_or(|due| replied_at <= due) => {
                Some((outcome, replied_at))
            }
            _ => timeout.map(|due| (Outcome::Timeout, due)),
        }
    }
}

impl ClientAudit {
    pub(super) fn on_op_started(&mut self, now: SimTime, op: OpId, kind: OpKind, group: GroupId) {
        if kind != OpKind::Update && !op.is_scripted() {
            self.in_flight.insert(
                op,
                Operation { group, is_get: kind == OpKind::Get, started_at: now, attempt: None, reconnects: 0 },
            );
        }
    }

    pub(super) fn on_ring_fetched(
        &mut self,
        config: &RunConfig,
        violations: &RefCell<Violations>,
        now: SimTime,
        group_id: GroupId,
    ) {
        let group = &config.groups[group_id.index()];
        let is_early = self
            .ring_fetched_at
            .insert(group_id, now)
            .zip(poll_interval(group))
            .is_some_and(|(last, poll)| now < last + poll);
        // A client also fetches the ring when a node reports that the client's ring is stale, or that the node is only
        // a stand-in.
        if is_early && config.steps.is_empty() {
            let text = || format!("{} polled the ring before the poll interval had elapsed", group.name);
            violations.borrow_mut().add_at(Property::PeriodsAreKept, Some(now), &[], text);
        }
    }

    /// Records an attempt that a client passes to its embedded coordinator.
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        if let Some(msg) = step.received.filter(|msg| step.is_client_coordinator() && msg.peer.as_client().is_some()) {
            self.on_attempt(&AuditContext { actor: msg.peer, ..**step }, (msg.op, msg.attempt));
        }
    }

    pub(super) fn on_sent(&mut self, ctx: &AuditContext<'_>, header: Header, message: &Message, fault_log: &FaultLog) {
        if !matches!(message, Message::Get { .. } | Message::Put { .. }) {
            return;
        }
        self.on_attempt(ctx, (header.op, header.attempt));
        let Some(group_id) = self.in_flight.get(&header.op).map(|operation| operation.group) else { return };
        if let Some(poll) = poll_interval(&ctx.config.groups[group_id.index()])
            && header.attempt == 0
        {
            let is_fresh = self
                .ring_fetched_at
                .get(&group_id)
                .is_some_and(|&ring_fetched_at| ctx.now < ring_fetched_at + poll.max(Span(1)));
            require!(
                ctx,
                PeriodsAreKept,
                is_fresh || fault_log.is_disturbed_since(SimTime::ZERO),
                "did not poll the ring within the poll interval"
            );
        }
    }

    fn on_attempt(&mut self, ctx: &AuditContext<'_>, (op, number): (OpId, u16)) {
        let Some(operation) = self.in_flight.get_mut(&op) else { return };
        let group = &ctx.config.groups[operation.group.index()];
        if let Some(last) = operation.attempt.as_ref().map(|attempt| attempt.number) {
            // Attempts that find no node send no message.
            let refusal_delay = Span(REFUSAL_DELAY.0 * u64::from(number.saturating_sub(last + 1)));
            let is_due = operation.attempt_end(ctx.now, group).is_some_and(|(outcome, ended_at)| {
                ctx.now == ended_at + refusal_delay
                    && (group.driver.retry.on.contains(&outcome) || operation.reconnects > 0)
            });
            require!(ctx, TimeoutsAreKept, is_due && number > last, "resent a request at the wrong time");
        }
        require!(
            ctx,
            LimitsAreKept,
            u32::from(number - operation.reconnects) <= group.retries,
            "exceeded the configured number of retries"
        );
        operation.attempt = Some(Attempt { number, sent_at: ctx.now, reply: None });
    }

    pub(super) fn on_arrived(
        &mut self,
        ctx: &AuditContext<'_>,
        header: Header,
        message: &Message,
        reception: Reception,
    ) {
        if reception != Reception::Taken || header.leg != Leg::ClientResponse {
            return;
        }
        let Some(Operation { attempt: Some(attempt), reconnects, group, is_get, .. }) =
            self.in_flight.get_mut(&header.op)
        else {
            return;
        };
        if attempt.number != header.attempt || attempt.reply.is_some() {
            return;
        }
        attempt.reply = Some(match message {
            Message::GetReply { outcome, siblings, .. } => (*outcome, siblings.clone(), ctx.now),
            Message::PutReply { outcome, version } => {
                (*outcome, version.clone().map(Siblings::one).unwrap_or_default(), ctx.now)
            }
            Message::Closed if !ctx.config.groups[group.index()].driver.resends_on_close(*is_get) => {
                (Outcome::Timeout, Siblings::new(), ctx.now)
            }
            _ => {
                *reconnects += 1;
                (Outcome::NoCoordinator, Siblings::new(), ctx.now)
            }
        });
    }

    pub(super) fn on_op_finished(
        &mut self,
        ctx: &AuditContext<'_>,
        finished: &FinishedOperation<'_>,
        fault_log: &FaultLog,
    ) {
        let Some(operation) = self.in_flight.remove(&finished.op) else { return };
        let group = &ctx.config.groups[operation.group.index()];
        let outcome = finished.outcome;
        let name = ctx.names().key(finished.key);
        let outcome_name = outcome.word();
        let end = operation.attempt_end(ctx.now, group);
        if end != Some((outcome, ctx.now)) {
            let found_no_node = outcome == Outcome::NoCoordinator
                && (operation.attempt.is_none() || end.is_some_and(|(outcome, _)| outcome != Outcome::Ok))
                && (fault_log.is_disturbed_since(if group.driver.reconnect.is_some() {
                    SimTime::ZERO
                } else {
                    SimTime(operation.started_at.0.saturating_sub(ctx.protocol().membership.admits_clients_after.0))
                }) || may_find_no_node(ctx.config, group));
            let waited = span(ctx.now.since(operation.started_at));
            return require!(
                ctx,
                FailuresAreExplained,
                found_no_node,
                "ended an operation on {name} with `{outcome_name}` after {waited} without a matching response or \
                 timeout"
            );
        }
        let Some(Attempt { number, reply, .. }) = operation.attempt else { return };
        if let (Outcome::Ok, Some((_, versions, _))) = (outcome, reply) {
            let reported = finished.written.map_or(finished.read.versions(), std::slice::from_ref);
            require!(
                ctx,
                RepliesFollowAnswers,
                reported == versions.versions(),
                "completed an operation on {name} with versions that differ from those in the coordinator's response"
            );
        } else if group.driver.retry.on.contains(&outcome) && !is_conflict(finished) {
            let retries_exhausted = u32::from(number) >= group.retries.min(u8::MAX.into());
            require!(
                ctx,
                FailuresAreExplained,
                retries_exhausted,
                "failed an operation on {name} with `{outcome_name}` although retries remained"
            );
        }
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        for (op, operation) in &self.in_flight {
            let group = &ctx.config.groups[operation.group.index()];
            let max_refusal_delay = Span(REFUSAL_DELAY.0 * (u64::from(group.retries) + 1));
            let is_overdue = operation
                .attempt_end(ctx.now, group)
                .is_some_and(|(_, ended_at)| ctx.now > ended_at + max_refusal_delay);
            require!(
                AuditContext { actor: Endpoint::client(op.session()), ..*ctx },
                TimeoutsAreKept,
                !is_overdue,
                "is still waiting for an operation that has received its response or timed out"
            );
        }
    }
}

/// Returns whether the group may find no node even without a fault.
fn may_find_no_node(config: &RunConfig, group: &GroupConfig) -> bool {
    let stays_local =
        matches!(group.routing, Routing::LoadBalancer { failover: crate::workload::config::Failover::Never, .. });
    config.ring.initial_members.is_empty() || stays_local || group.driver.stays_local
}
