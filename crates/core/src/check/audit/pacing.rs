//! Audits clients with hedging, backoff or a retry budget: every extra request is sent on time and charged to the
//! budget.
//!
//! `clients` audits all other clients.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::step::AuditContext;
use super::update_restarts::{UpdateRestartAudit, is_conflict};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{FinishedOperation, Observation, Reception, ResendKind};
use crate::kernel::ids::{Endpoint, GroupId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::span;
use crate::network::Leg;
use crate::node::message::Message;
use crate::node::outputs::Input;
use crate::protocol::config::Hedge;
use crate::protocol::operation::Outcome;
use crate::version::Siblings;
use crate::workload::OpKind;
use crate::workload::config::{Backoff, GroupConfig, Jitter, RetryBudgetConfig};

/// The time until a client learns that no node accepts its connection.
const REFUSAL_DELAY: Span = Span::from_ms(1);
/// The highest attempt number.
const MAX_ATTEMPT: u16 = 255;

struct Request {
    number: u16,
    starts_at: SimTime,
    is_sent: bool,
    /// The first timely reply's outcome, versions and arrival time.
    reply: Option<(Outcome, Siblings, SimTime)>,
    /// Whether the reply was a connection failure that makes the driver try another node.
    is_refused: bool,
}

impl Request {
    fn new(number: u16, starts_at: SimTime) -> Request {
        Request { number, starts_at, is_sent: false, reply: None, is_refused: false }
    }

    /// Returns the request's end time and outcome if no reply arrives.
    fn deadline_outcome(&self, group: &GroupConfig) -> (SimTime, Outcome) {
        if self.is_sent {
            (group.timeout.map_or(SimTime::MAX, |timeout| self.starts_at + timeout), Outcome::Timeout)
        } else {
            (self.starts_at + REFUSAL_DELAY, Outcome::NoCoordinator)
        }
    }

    fn ends_at(&self, group: &GroupConfig) -> SimTime {
        self.reply.as_ref().map_or(self.deadline_outcome(group).0, |&(.., replied_at)| replied_at)
    }

    /// Returns whether `outcome` is possible now. A simultaneous reply and timeout may occur in either order.
    fn may_end(&self, group: &GroupConfig, now: SimTime, outcome: Outcome) -> bool {
        let is_replied = self
            .reply
            .as_ref()
            .is_some_and(|&(reply_outcome, _, replied_at)| (reply_outcome, replied_at) == (outcome, now));
        is_replied || self.ends_at(group) == now && self.deadline_outcome(group) == (now, outcome)
    }

    fn has_succeeded_before(&self, group: &GroupConfig, now: SimTime) -> bool {
        matches!(self.reply, Some((Outcome::Ok, _, replied_at)) if replied_at < now.min(self.deadline_outcome(group).0))
    }
}

/// An in-flight get or put.
struct Operation {
    group: GroupId,
    is_get: bool,
    /// The current attempt and its hedge.
    requests: SmallVec<Request, 2>,
    retry_count: u32,
    last_backoff: Span,
    /// When the retry budget last denied a request.
    denied_at: Option<SimTime>,
}

impl Operation {
    fn next_number(&self) -> u16 {
        self.requests.last().map_or(0, |request| request.number + 1)
    }

    /// Returns whether the current attempt may end now with `outcome`.
    fn may_end(&self, group: &GroupConfig, now: SimTime, outcome: Outcome) -> bool {
        let requests = || self.requests.iter();
        requests().any(|request| request.may_end(group, now, outcome))
            && !requests().any(|request| request.has_succeeded_before(group, now))
            && (outcome == Outcome::Ok || requests().all(|request| request.ends_at(group) <= now))
    }

    /// Returns the earliest and latest time to hedge the current attempt, if it needs a hedge.
    fn hedge_window(&self, group: &GroupConfig) -> Option<(SimTime, SimTime)> {
        let [first] = &self.requests[..] else { return None };
        let (min_delay, max_delay) = match group.driver.hedge {
            Hedge::Never => return None,
            Hedge::Always => (Span::ZERO, Span::ZERO),
            Hedge::After(delay) => (delay, delay),
            Hedge::Percentile(rules) => (rules.at_least, rules.at_most.unwrap_or(Span::MAX)),
        };
        if self.is_get && first.is_sent && first.number < MAX_ATTEMPT {
            Some((first.starts_at + min_delay, first.starts_at + max_delay))
        } else {
            None
        }
    }

    /// Checks that the attempt that just ended was hedged if required.
    fn check_hedged_if_due(&self, ctx: &AuditContext<'_>, group: &GroupConfig) {
        let is_due = self.hedge_window(group).is_some_and(|(earliest, latest)| {
            latest < ctx.now && self.denied_at.is_none_or(|denied_at| denied_at < earliest)
        });
        require!(ctx, TimeoutsAreKept, !is_due, "did not send a hedged request for a get in time");
    }

    fn on_retry(&mut self, ctx: &AuditContext<'_>, group: &GroupConfig, after: Span) {
        let rule = &group.driver.retry;
        let is_due = rule.on.iter().any(|&outcome| self.may_end(group, ctx.now, outcome));
        require!(ctx, TimeoutsAreKept, is_due, "retried a request at the wrong time");
        require!(ctx, LimitsAreKept, self.retry_count < group.retries, "exceeded the configured number of retries");
        let (min_delay, max_delay) =
            rule.backoff.map_or((Span::ZERO, Span::ZERO), |backoff| self.backoff_range(backoff));
        require!(
            ctx,
            TimeoutsAreKept,
            (min_delay..=max_delay).contains(&after),
            "backed off for {}, which is outside the configured range",
            span(after)
        );
        self.check_hedged_if_due(ctx, group);
        self.retry_count += 1;
        self.last_backoff = after;
        self.requests = SmallVec::from([Request::new(self.next_number(), ctx.now + after)]);
    }

    fn backoff_range(&self, Backoff { base, cap, jitter }: Backoff) -> (Span, Span) {
        let max_delay = (0..self.retry_count).fold(base, |delay, _| delay + delay).min(cap);
        match jitter {
            Jitter::None => (max_delay, max_delay),
            Jitter::Equal => (Span(max_delay.0 / 2), max_delay),
            Jitter::Full => (Span::ZERO, max_delay),
            Jitter::Decorrelated => (base, (self.last_backoff.max(base) * 3).min(cap)),
        }
    }

    fn on_sent(&mut self, ctx: &AuditContext<'_>, group: &GroupConfig, number: u16) {
        // Reconnecting after a refused connection is immediate and does not count as a retry.
        let is_refused = group.driver.reconnect.is_some() && self.may_end(group, ctx.now, Outcome::NoCoordinator);
        if is_refused && number == self.next_number() {
            self.requests = SmallVec::from([Request::new(number, ctx.now)]);
        }
        let request = self
            .requests
            .iter_mut()
            .find(|request| (request.number, request.starts_at, request.is_sent) == (number, ctx.now, false));
        let is_due = request.map(|request| request.is_sent = true).is_some();
        require!(ctx, TimeoutsAreKept, is_due, "sent a request when no first attempt, retry or hedged request was due");
    }

    /// Records the attempt that sent nothing because no node remained after a refused connection.
    fn record_unsent_attempt(&mut self, group: &GroupConfig, now: SimTime) {
        let ended_at = self.requests.iter().map(|request| request.ends_at(group)).max().unwrap_or(now);
        let is_refusal = |request: &Request| request.is_refused && request.ends_at(group) == ended_at;
        if ended_at < now && group.driver.reconnect.is_some() && self.requests.iter().any(is_refusal) {
            self.requests = SmallVec::from([Request::new(self.next_number(), ended_at)]);
        }
    }

    fn on_finished(&self, ctx: &AuditContext<'_>, group: &GroupConfig, finished: &FinishedOperation<'_>) {
        let name = ctx.names().key(finished.key);
        let outcome = finished.outcome;
        let has_cause = self.may_end(group, ctx.now, outcome);
        require!(
            ctx,
            FailuresAreExplained,
            has_cause,
            "ended an operation on {name} with `{}` without a matching response or timeout",
            outcome.word()
        );
        self.check_hedged_if_due(ctx, group);
        if outcome == Outcome::Ok {
            let reported = finished.written.map_or(finished.read.versions(), std::slice::from_ref);
            let mut replies = self.requests.iter().filter_map(|request| request.reply.as_ref());
            let is_received = replies.any(|(_, versions, _)| versions.versions() == reported);
            require!(
                ctx,
                RepliesFollowAnswers,
                is_received,
                "completed an operation on {name} with versions that differ from those in the coordinator's response"
            );
        } else if group.driver.retry.on.contains(&outcome) && !is_conflict(finished) {
            let retries_exhausted = self.retry_count == group.retries
                || self.next_number() > MAX_ATTEMPT
                || self.denied_at == Some(ctx.now);
            require!(
                ctx,
                FailuresAreExplained,
                retries_exhausted,
                "failed an operation on {name} with `{}` although retries remained",
                outcome.word()
            );
        }
    }
}

/// Audits client groups that pace their requests.
#[derive(Default)]
pub(super) struct PacingAudit {
    in_flight: BTreeMap<OpId, Operation>,
    /// Each group's retry budget deficit, relative to a full bucket.
    spent: Map<GroupId, u64>,
    /// Covers all groups, paced or not.
    restarts: UpdateRestartAudit,
}

impl PacingAudit {
    /// Returns `None` if no group paces requests or may restart updates.
    pub(super) fn from_config(config: &RunConfig) -> Option<PacingAudit> {
        let restarts = config.groups.iter().any(|group| group.driver.retry.on.contains(&Outcome::Refused));
        (restarts || config.groups.iter().any(|group| group.driver.paces_requests())).then(PacingAudit::default)
    }

    pub(super) fn applies_to(ctx: &AuditContext<'_>, group: GroupId) -> bool {
        ctx.config.groups.get(group.index()).is_some_and(|group| group.driver.paces_requests())
    }

    pub(super) fn observe(&mut self, ctx: &AuditContext<'_>, observation: &Observation<'_>) {
        let context_for = |op: OpId| AuditContext { actor: Endpoint::client(op.session()), ..*ctx };
        self.restarts.observe(ctx, observation);
        match *observation {
            Observation::Started { op, kind, group, .. }
                if kind != OpKind::Update && PacingAudit::applies_to(ctx, group) =>
            {
                let deposit = ctx.config.groups[group.index()].driver.retry.budget.map_or(0, |budget| budget.deposit);
                let spent = self.spent.entry(group).or_default();
                *spent = spent.saturating_sub(if self.restarts.restart_count(op) == 0 { deposit } else { 0 });
                let is_get = kind == OpKind::Get;
                let requests = SmallVec::from([Request::new(0, ctx.now)]);
                self.in_flight.insert(
                    op,
                    Operation { group, is_get, requests, retry_count: 0, last_backoff: Span::ZERO, denied_at: None },
                );
            }
            _ if self.in_flight.is_empty() => {}
            Observation::Sent { header, .. } if header.leg == Leg::ClientRequest => {
                self.on_sent(&context_for(header.op), header.op, header.attempt);
            }
            // A coordinating client passes its request to its embedded coordinator.
            Observation::Handled(step) if step.node.id().index() >= ctx.config.node_names.len() => {
                if let Input::Message { op, attempt, message: Message::Get { .. } | Message::Put { .. }, .. } =
                    *step.input
                {
                    self.on_sent(&context_for(op), op, attempt);
                }
            }
            Observation::Arrived { header, message, end: Reception::Taken, .. }
                if header.leg == Leg::ClientResponse =>
            {
                self.on_reply(ctx, (header.op, header.attempt), message);
            }
            Observation::Resent { op, resend, .. } => self.on_resent(&context_for(op), op, resend),
            Observation::UpdateRestarts { put, group, .. } => {
                let Some(budget) = ctx.config.groups[group.index()].driver.retry.budget else { return };
                let spent = self.spent.entry(group).or_default();
                *spent += RetryBudgetConfig::UNITS_PER_TOKEN;
                let is_within_budget = *spent <= u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN;
                require!(context_for(put), LimitsAreKept, is_within_budget, "exceeded its retry budget");
            }
            Observation::Finished(finished) => {
                let Some(mut operation) = self.in_flight.remove(&finished.op) else { return };
                let group = &ctx.config.groups[operation.group.index()];
                operation.record_unsent_attempt(group, ctx.now);
                operation.on_finished(&context_for(finished.op), group, finished);
            }
            Observation::Over(_) => {
                for (&op, operation) in &mut self.in_flight {
                    let group = &ctx.config.groups[operation.group.index()];
                    operation.record_unsent_attempt(group, ctx.now);
                    let is_in_flight = operation.requests.iter().any(|request| request.ends_at(group) >= ctx.now);
                    require!(
                        context_for(op),
                        TimeoutsAreKept,
                        is_in_flight,
                        "is still waiting for an operation that has received its response or timed out"
                    );
                }
            }
            _ => {}
        }
    }

    fn on_sent(&mut self, ctx: &AuditContext<'_>, op: OpId, number: u16) {
        if let Some(operation) = self.in_flight.get_mut(&op) {
            operation.on_sent(ctx, &ctx.config.groups[operation.group.index()], number);
        }
    }

    fn on_reply(&mut self, ctx: &AuditContext<'_>, (op, number): (OpId, u16), message: &Message) {
        let Some(operation) = self.in_flight.get_mut(&op) else { return };
        let group = &ctx.config.groups[operation.group.index()];
        let is_get = operation.is_get;
        let is_awaited = |request: &&mut Request| {
            let (deadline, _) = request.deadline_outcome(group);
            request.number == number && request.reply.is_none() && ctx.now <= deadline
        };
        let Some(request) = operation.requests.iter_mut().find(is_awaited) else { return };
        let (outcome, versions) = match message {
            Message::GetReply { outcome, siblings, .. } => (*outcome, siblings.clone()),
            Message::PutReply { outcome, version } => {
                (*outcome, version.clone().map(Siblings::one).unwrap_or_default())
            }
            Message::Closed if !group.driver.resends_on_close(is_get) => (Outcome::Timeout, Siblings::new()),
            _ => (Outcome::NoCoordinator, Siblings::new()),
        };
        request.is_refused = message.is_sent_by_host() && outcome == Outcome::NoCoordinator;
        request.reply = Some((outcome, versions, ctx.now));
    }

    fn on_resent(&mut self, ctx: &AuditContext<'_>, op: OpId, resend: ResendKind) {
        let Some(operation) = self.in_flight.get_mut(&op) else { return };
        let group = &ctx.config.groups[operation.group.index()];
        let spent = self.spent.entry(operation.group).or_default();
        let is_within_budget = group.driver.retry.budget.is_none_or(|budget| {
            *spent + RetryBudgetConfig::UNITS_PER_TOKEN <= u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN
        });
        operation.record_unsent_attempt(group, ctx.now);
        match resend {
            ResendKind::Retry { after } => operation.on_retry(ctx, group, after),
            ResendKind::Hedge => {
                let is_due = operation
                    .hedge_window(group)
                    .is_some_and(|(earliest, latest)| (earliest..=latest).contains(&ctx.now));
                let is_in_flight = operation.requests[0].ends_at(group) >= ctx.now;
                require!(ctx, TimeoutsAreKept, is_due && is_in_flight, "hedged a request at the wrong time");
                operation.requests.push(Request::new(operation.next_number(), ctx.now));
            }
            ResendKind::HedgeWon => {
                let has_won = operation.requests.get(1).is_some_and(|hedge| hedge.may_end(group, ctx.now, Outcome::Ok));
                return require!(
                    ctx,
                    MetricsMatchHistory,
                    has_won,
                    "counted a hedged request as the winner although that request had no response"
                );
            }
            ResendKind::Denied => {
                operation.denied_at = Some(ctx.now);
                return require!(
                    ctx,
                    LimitsAreKept,
                    !is_within_budget,
                    "denied a retry or hedged request that was within its retry budget"
                );
            }
        }
        require!(ctx, LimitsAreKept, is_within_budget, "exceeded its retry budget");
        *spent += RetryBudgetConfig::UNITS_PER_TOKEN;
    }
}
