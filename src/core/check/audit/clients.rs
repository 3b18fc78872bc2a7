//! Clients: an operation ends with the reply that it received, or at its timeout, after the configured retries.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::fault_log::FaultLog;
use super::step::{AuditContext, AuditedStep};
use super::update_restarts::is_conflict;
use crate::check::judge::Violations;
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Header, Reception};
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
const REFUSAL: Span = Span::from_ms(1);

/// The last attempt that was sent.
struct Attempt {
    number: u16,
    sent_at: SimTime,
    /// Its first reply: the outcome, the versions, and when it came.
    reply: Option<(Outcome, Siblings, SimTime)>,
}

/// A get or a put of a group of clients.
struct Operation {
    group: GroupId,
    is_get: bool,
    began_at: SimTime,
    attempt: Option<Attempt>,
    /// Attempts that were sent again because their connection was refused or closed, which are no retries.
    refused: u16,
}

/// The operations in progress.
#[derive(Default)]
pub(super) struct ClientAudit {
    open: BTreeMap<OpId, Operation>,
    fetched_at: Map<GroupId, SimTime>,
}

fn poll_of(group: &GroupConfig) -> Option<Span> {
    match group.routing {
        Routing::RingAware { poll } | Routing::ClientDriven { poll } => Some(poll),
        Routing::LoadBalancer { .. } => None,
    }
}

impl Operation {
    /// When and how the last attempt that was sent has ended, if it has by now.
    fn end(&self, now: SimTime, group: &GroupConfig) -> Option<(Outcome, SimTime)> {
        let attempt = self.attempt.as_ref()?;
        let timeout = group.timeout.map(|timeout| attempt.sent_at + timeout).filter(|due| *due <= now);
        match (&attempt.reply, timeout) {
            (&Some((outcome, _, at)), _) if timeout.is_none_or(|due| at <= due) => Some((outcome, at)),
            _ => timeout.map(|due| (Outcome::Timeout, due)),
        }
    }
}

impl ClientAudit {
    pub fn on_op_started(&mut self, now: SimTime, op: OpId, kind: OpKind, group: GroupId) {
        if kind != OpKind::Update && !op.is_scripted() {
            self.open
                .insert(op, Operation { group, is_get: kind == OpKind::Get, began_at: now, attempt: None, refused: 0 });
        }
    }

    pub fn on_ring_fetched(&mut self, config: &RunConfig, found: &RefCell<Violations>, now: SimTime, id: GroupId) {
        let group = &config.groups[id.index()];
        let is_early =
            self.fetched_at.insert(id, now).zip(poll_of(group)).is_some_and(|(last, poll)| now < last + poll);
        // A client also fetches the ring when a node tells it that its own is stale, or that it only stands in.
        if is_early && config.steps.is_empty() {
            let text = || format!("{} polled the ring early", group.name);
            found.borrow_mut().add_at(Property::PeriodsAreKept, Some(now), &[], text);
        }
    }

    /// A client that coordinates hands its request to its own coordinator.
    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        if let Some(mail) = at.received.filter(|mail| at.is_client_coordinator() && mail.peer.as_client().is_some()) {
            self.on_attempt(&AuditContext { actor: mail.peer, ..**at }, (mail.op, mail.attempt));
        }
    }

    pub fn on_sent(&mut self, at: &AuditContext<'_>, header: Header, message: &Message, fault_log: &FaultLog) {
        if !matches!(message, Message::Get { .. } | Message::Put { .. }) {
            return;
        }
        self.on_attempt(at, (header.op, header.attempt));
        let Some(id) = self.open.get(&header.op).map(|operation| operation.group) else { return };
        if let Some(poll) = poll_of(&at.config.groups[id.index()])
            && header.attempt == 0
        {
            let is_fresh = self.fetched_at.get(&id).is_some_and(|&fetched_at| at.now < fetched_at + poll.max(Span(1)));
            require!(
                at,
                PeriodsAreKept,
                is_fresh || fault_log.is_disturbed_since(SimTime::ZERO),
                "did not poll the ring"
            );
        }
    }

    fn on_attempt(&mut self, at: &AuditContext<'_>, (op, number): (OpId, u16)) {
        let Some(operation) = self.open.get_mut(&op) else { return };
        let group = &at.config.groups[operation.group.index()];
        if let Some(last) = operation.attempt.as_ref().map(|attempt| attempt.number) {
            // Attempts that find no node send nothing.
            let pause = Span(REFUSAL.0 * u64::from(number.saturating_sub(last + 1)));
            let is_due = operation.end(at.now, group).is_some_and(|(outcome, ended_at)| {
                at.now == ended_at + pause && (group.driver.retry.on.contains(&outcome) || operation.refused > 0)
            });
            require!(at, TimeoutsAreKept, is_due && number > last, "sent a request again at the wrong time");
        }
        require!(
            at,
            LimitsAreKept,
            u32::from(number - operation.refused) <= group.retries,
            "retried more often than configured"
        );
        operation.attempt = Some(Attempt { number, sent_at: at.now, reply: None });
    }

    pub fn on_arrived(&mut self, at: &AuditContext<'_>, header: Header, message: &Message, end: Reception) {
        if end != Reception::Taken || header.leg != Leg::ClientResponse {
            return;
        }
        let Some(Operation { attempt: Some(attempt), refused, group, is_get, .. }) = self.open.get_mut(&header.op)
        else {
            return;
        };
        if attempt.number != header.attempt || attempt.reply.is_some() {
            return;
        }
        attempt.reply = Some(match message {
            Message::GetReply { outcome, siblings, .. } => (*outcome, siblings.clone(), at.now),
            Message::PutReply { outcome, version } => {
                (*outcome, version.clone().map(Siblings::one).unwrap_or_default(), at.now)
            }
            Message::Closed if !at.config.groups[group.index()].driver.resends_on_close(*is_get) => {
                (Outcome::Timeout, Siblings::new(), at.now)
            }
            _ => {
                *refused += 1;
                (Outcome::NoCoordinator, Siblings::new(), at.now)
            }
        });
    }

    pub fn on_op_finished(&mut self, at: &AuditContext<'_>, finished: &Finished<'_>, fault_log: &FaultLog) {
        let Some(operation) = self.open.remove(&finished.op) else { return };
        let group = &at.config.groups[operation.group.index()];
        let outcome = finished.outcome;
        let name = at.names().key(finished.key);
        let word = outcome.word();
        let end = operation.end(at.now, group);
        if end != Some((outcome, at.now)) {
            let found_no_node = outcome == Outcome::NoCoordinator
                && (operation.attempt.is_none() || end.is_some_and(|(outcome, _)| outcome != Outcome::Ok))
                && (fault_log.is_disturbed_since(if group.driver.reconnect.is_some() {
                    SimTime::ZERO
                } else {
                    SimTime(operation.began_at.0.saturating_sub(at.protocol().membership.admits_clients_after.0))
                }) || has_no_nodes(at.config, group));
            let waited = span(at.now.since(operation.began_at));
            return require!(
                at,
                FailuresAreExplained,
                found_no_node,
                "ended an operation on {name} as `{word}` after {waited} without a cause"
            );
        }
        let Some(Attempt { number, reply, .. }) = operation.attempt else { return };
        if let (Outcome::Ok, Some((_, versions, _))) = (outcome, reply) {
            let got = finished.written.map_or(finished.read.versions(), std::slice::from_ref);
            require!(
                at,
                RepliesFollowAnswers,
                got == versions.versions(),
                "reports other versions of {name} than it received"
            );
        } else if group.driver.retry.on.contains(&outcome) && !is_conflict(finished) {
            let is_spent = u32::from(number) >= group.retries.min(u8::MAX.into());
            require!(at, FailuresAreExplained, is_spent, "gave up {name} as `{word}` with retries left");
        }
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        for (op, operation) in &self.open {
            let group = &at.config.groups[operation.group.index()];
            let pauses = Span(REFUSAL.0 * (u64::from(group.retries) + 1));
            let is_over = operation.end(at.now, group).is_some_and(|(_, ended_at)| at.now > ended_at + pauses);
            require!(
                AuditContext { actor: Endpoint::client(op.session()), ..*at },
                TimeoutsAreKept,
                !is_over,
                "still waits after its reply or timeout"
            );
        }
    }
}

/// Whether the clients of a group may find no node even without a fault.
fn has_no_nodes(config: &RunConfig, group: &GroupConfig) -> bool {
    let stays_local =
        matches!(group.routing, Routing::LoadBalancer { failover: crate::workload::config::Failover::Never, .. });
    config.ring.initial_members.is_empty() || stays_local || group.driver.stays_local
}
