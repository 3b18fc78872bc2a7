//! Clients that hedge, back off or have a budget: each further request comes at its time, and is paid for.
//!
//! `clients` has the contract of all other clients.

use std::collections::BTreeMap;

use smallvec::{SmallVec, smallvec};

use super::step::AuditContext;
use super::update_restarts::{UpdateRestartAudit, is_conflict};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Observation, Reception, ResendKind};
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
const REFUSAL: Span = Span::from_ms(1);
/// The number of a client's last attempt.
const LAST: u16 = 255;

struct Request {
    number: u16,
    begins_at: SimTime,
    is_sent: bool,
    /// Its first reply in time: the outcome, the versions, and when it came.
    reply: Option<(Outcome, Siblings, SimTime)>,
    /// Whether that reply was a lost connection after which the driver goes to another node.
    is_refused: bool,
}

impl Request {
    fn new(number: u16, begins_at: SimTime) -> Request {
        Request { number, begins_at, is_sent: false, reply: None, is_refused: false }
    }

    /// When and how it ends without a reply.
    fn limit(&self, group: &GroupConfig) -> (SimTime, Outcome) {
        if self.is_sent {
            (group.timeout.map_or(SimTime::MAX, |timeout| self.begins_at + timeout), Outcome::Timeout)
        } else {
            (self.begins_at + REFUSAL, Outcome::NoCoordinator)
        }
    }

    fn ends_at(&self, group: &GroupConfig) -> SimTime {
        self.reply.as_ref().map_or(self.limit(group).0, |&(.., at)| at)
    }

    /// A reply and the timeout may come at the same instant, in either order.
    fn may_end(&self, group: &GroupConfig, now: SimTime, outcome: Outcome) -> bool {
        let is_replied = self.reply.as_ref().is_some_and(|&(said, _, at)| (said, at) == (outcome, now));
        is_replied || self.ends_at(group) == now && self.limit(group) == (now, outcome)
    }

    fn has_succeeded_before(&self, group: &GroupConfig, now: SimTime) -> bool {
        matches!(self.reply, Some((Outcome::Ok, _, at)) if at < now.min(self.limit(group).0))
    }
}

/// A get or a put.
struct Operation {
    group: GroupId,
    is_get: bool,
    /// The present try, and its hedge.
    requests: SmallVec<[Request; 2]>,
    retried: u32,
    waited: Span,
    /// When the budget last denied it a request.
    denied_at: Option<SimTime>,
}

impl Operation {
    fn next_number(&self) -> u16 {
        self.requests.last().map_or(0, |request| request.number + 1)
    }

    /// Whether the present try ends now with this outcome.
    fn may_end(&self, group: &GroupConfig, now: SimTime, outcome: Outcome) -> bool {
        let requests = || self.requests.iter();
        requests().any(|request| request.may_end(group, now, outcome))
            && !requests().any(|request| request.has_succeeded_before(group, now))
            && (outcome == Outcome::Ok || requests().all(|request| request.ends_at(group) <= now))
    }

    /// The earliest and the latest time of the hedge of the present try, if it is to have one.
    fn hedge_times(&self, group: &GroupConfig) -> Option<(SimTime, SimTime)> {
        let [first] = &self.requests[..] else { return None };
        let (least, most) = match group.driver.hedge {
            Hedge::Never => return None,
            Hedge::Always => (Span::ZERO, Span::ZERO),
            Hedge::After(delay) => (delay, delay),
            Hedge::Percentile(rules) => (rules.at_least, rules.at_most.unwrap_or(Span::MAX)),
        };
        if self.is_get && first.is_sent && first.number < LAST {
            Some((first.begins_at + least, first.begins_at + most))
        } else {
            None
        }
    }

    /// The present try is over.
    fn was_hedged_if_due(&self, at: &AuditContext<'_>, group: &GroupConfig) {
        let is_due = self.hedge_times(group).is_some_and(|(earliest, latest)| {
            latest < at.now && self.denied_at.is_none_or(|denied_at| denied_at < earliest)
        });
        require!(at, TimeoutsAreKept, !is_due, "did not hedge a get in time");
    }

    fn on_retry(&mut self, at: &AuditContext<'_>, group: &GroupConfig, after: Span) {
        let rule = &group.driver.retry;
        let is_due = rule.on.iter().any(|&outcome| self.may_end(group, at.now, outcome));
        require!(at, TimeoutsAreKept, is_due, "retried at the wrong time");
        require!(at, LimitsAreKept, self.retried < group.retries, "retried more often than configured");
        let (least, most) = rule.backoff.map_or((Span::ZERO, Span::ZERO), |backoff| self.backoff_range(backoff));
        require!(at, TimeoutsAreKept, (least..=most).contains(&after), "backs off for {}", span(after));
        self.was_hedged_if_due(at, group);
        self.retried += 1;
        self.waited = after;
        self.requests = smallvec![Request::new(self.next_number(), at.now + after)];
    }

    fn backoff_range(&self, Backoff { base, cap, jitter }: Backoff) -> (Span, Span) {
        let most = (0..self.retried).fold(base, |span, _| span + span).min(cap);
        match jitter {
            Jitter::None => (most, most),
            Jitter::Equal => (Span(most.0 / 2), most),
            Jitter::Full => (Span::ZERO, most),
            Jitter::Decorrelated => (base, (self.waited.max(base) * 3).min(cap)),
        }
    }

    fn on_sent(&mut self, at: &AuditContext<'_>, group: &GroupConfig, number: u16) {
        // A refused connection is followed by another at once, which is no retry.
        let is_refused = group.driver.reconnect.is_some() && self.may_end(group, at.now, Outcome::NoCoordinator);
        if is_refused && number == self.next_number() {
            self.requests = smallvec![Request::new(number, at.now)];
        }
        let request = self
            .requests
            .iter_mut()
            .find(|request| (request.number, request.begins_at, request.is_sent) == (number, at.now, false));
        let is_due = request.map(|request| request.is_sent = true).is_some();
        require!(at, TimeoutsAreKept, is_due, "sent a request at the wrong time");
    }

    /// If no node was left after a refused connection, that attempt has sent nothing.
    fn catch_up(&mut self, group: &GroupConfig, now: SimTime) {
        let ended_at = self.requests.iter().map(|request| request.ends_at(group)).max().unwrap_or(now);
        let is_refusal = |request: &Request| request.is_refused && request.ends_at(group) == ended_at;
        if ended_at < now && group.driver.reconnect.is_some() && self.requests.iter().any(is_refusal) {
            self.requests = smallvec![Request::new(self.next_number(), ended_at)];
        }
    }

    fn on_finished(&self, at: &AuditContext<'_>, group: &GroupConfig, finished: &Finished<'_>) {
        let name = at.names().key(finished.key);
        let outcome = finished.outcome;
        let has_cause = self.may_end(group, at.now, outcome);
        require!(
            at,
            FailuresAreExplained,
            has_cause,
            "ended an operation on {name} as `{}` without a cause",
            outcome.word()
        );
        self.was_hedged_if_due(at, group);
        if outcome == Outcome::Ok {
            let got = finished.written.map_or(finished.read.versions(), std::slice::from_ref);
            let mut replies = self.requests.iter().filter_map(|request| request.reply.as_ref());
            let is_received = replies.any(|(_, versions, _)| versions.versions() == got);
            require!(at, RepliesFollowAnswers, is_received, "reports other versions of {name} than it received");
        } else if group.driver.retry.on.contains(&outcome) && !is_conflict(finished) {
            let is_spent = self.retried == group.retries || self.next_number() > LAST || self.denied_at == Some(at.now);
            require!(at, FailuresAreExplained, is_spent, "gave up {name} as `{}` with retries left", outcome.word());
        }
    }
}

/// The operations of groups that pace their requests.
#[derive(Default)]
pub(super) struct PacingAudit {
    open: BTreeMap<OpId, Operation>,
    /// By group: what its budget lacks of being full.
    spent: Map<GroupId, u64>,
    /// Of all groups, paced or not.
    restarts: UpdateRestartAudit,
}

impl PacingAudit {
    /// `None` if no group paces its requests or may begin an update again.
    pub fn from_config(config: &RunConfig) -> Option<PacingAudit> {
        let restarts = config.groups.iter().any(|group| group.driver.retry.on.contains(&Outcome::Refused));
        (restarts || config.groups.iter().any(|group| group.driver.paces_requests())).then(PacingAudit::default)
    }

    pub fn applies_to(at: &AuditContext<'_>, group: GroupId) -> bool {
        at.config.groups.get(group.index()).is_some_and(|group| group.driver.paces_requests())
    }

    pub fn observe(&mut self, at: &AuditContext<'_>, observation: &Observation<'_>) {
        let of = |op: OpId| AuditContext { actor: Endpoint::client(op.session()), ..*at };
        self.restarts.observe(at, observation);
        match *observation {
            Observation::Started { op, kind, group, .. }
                if kind != OpKind::Update && PacingAudit::applies_to(at, group) =>
            {
                let deposit = at.config.groups[group.index()].driver.retry.budget.map_or(0, |budget| budget.deposit);
                let spent = self.spent.entry(group).or_default();
                *spent = spent.saturating_sub(if self.restarts.restart_count(op) == 0 { deposit } else { 0 });
                let is_get = kind == OpKind::Get;
                let requests = smallvec![Request::new(0, at.now)];
                self.open
                    .insert(op, Operation { group, is_get, requests, retried: 0, waited: Span::ZERO, denied_at: None });
            }
            _ if self.open.is_empty() => {}
            Observation::Sent { header, .. } if header.leg == Leg::ClientRequest => {
                self.on_sent(&of(header.op), header.op, header.attempt);
            }
            // A client that coordinates hands its request to its own coordinator.
            Observation::Handled(step) if step.node.id().index() >= at.config.node_names.len() => {
                if let Input::Message { op, attempt, message: Message::Get { .. } | Message::Put { .. }, .. } =
                    *step.input
                {
                    self.on_sent(&of(op), op, attempt);
                }
            }
            Observation::Arrived { header, message, end: Reception::Taken, .. }
                if header.leg == Leg::ClientResponse =>
            {
                self.on_reply(at, (header.op, header.attempt), message);
            }
            Observation::Resent { op, resend, .. } => self.on_resent(&of(op), op, resend),
            Observation::UpdateRestarts { put, group, .. } => {
                let Some(budget) = at.config.groups[group.index()].driver.retry.budget else { return };
                let spent = self.spent.entry(group).or_default();
                *spent += RetryBudgetConfig::UNITS_PER_TOKEN;
                let is_covered = *spent <= u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN;
                require!(of(put), LimitsAreKept, is_covered, "exceeded its budget of retries");
            }
            Observation::Finished(finished) => {
                let Some(mut operation) = self.open.remove(&finished.op) else { return };
                let group = &at.config.groups[operation.group.index()];
                operation.catch_up(group, at.now);
                operation.on_finished(&of(finished.op), group, finished);
            }
            Observation::Over(_) => {
                for (&op, operation) in &mut self.open {
                    let group = &at.config.groups[operation.group.index()];
                    operation.catch_up(group, at.now);
                    let is_open = operation.requests.iter().any(|request| request.ends_at(group) >= at.now);
                    require!(of(op), TimeoutsAreKept, is_open, "still waits after its reply or timeout");
                }
            }
            _ => {}
        }
    }

    fn on_sent(&mut self, at: &AuditContext<'_>, op: OpId, number: u16) {
        if let Some(operation) = self.open.get_mut(&op) {
            operation.on_sent(at, &at.config.groups[operation.group.index()], number);
        }
    }

    fn on_reply(&mut self, at: &AuditContext<'_>, (op, number): (OpId, u16), message: &Message) {
        let Some(operation) = self.open.get_mut(&op) else { return };
        let group = &at.config.groups[operation.group.index()];
        let is_get = operation.is_get;
        let is_awaited = |request: &&mut Request| {
            let (deadline, _) = request.limit(group);
            request.number == number && request.reply.is_none() && at.now <= deadline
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
        request.reply = Some((outcome, versions, at.now));
    }

    fn on_resent(&mut self, at: &AuditContext<'_>, op: OpId, resend: ResendKind) {
        let Some(operation) = self.open.get_mut(&op) else { return };
        let group = &at.config.groups[operation.group.index()];
        let spent = self.spent.entry(operation.group).or_default();
        let is_covered = group.driver.retry.budget.is_none_or(|budget| {
            *spent + RetryBudgetConfig::UNITS_PER_TOKEN <= u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN
        });
        operation.catch_up(group, at.now);
        match resend {
            ResendKind::Retry { after } => operation.on_retry(at, group, after),
            ResendKind::Hedge => {
                let is_due = operation.hedge_times(group).is_some_and(|(first, last)| (first..=last).contains(&at.now));
                let is_open = operation.requests[0].ends_at(group) >= at.now;
                require!(at, TimeoutsAreKept, is_due && is_open, "hedged a request at the wrong time");
                operation.requests.push(Request::new(operation.next_number(), at.now));
            }
            ResendKind::HedgeWon => {
                let has_won = operation.requests.get(1).is_some_and(|hedge| hedge.may_end(group, at.now, Outcome::Ok));
                return require!(at, MetricsMatchHistory, has_won, "counts a hedge as won that has no response");
            }
            ResendKind::Denied => {
                operation.denied_at = Some(at.now);
                return require!(at, LimitsAreKept, !is_covered, "denied a request that its budget covers");
            }
        }
        require!(at, LimitsAreKept, is_covered, "exceeded its budget of retries");
        *spent += RetryBudgetConfig::UNITS_PER_TOKEN;
    }
}
