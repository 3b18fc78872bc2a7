//! Periodic tasks: the first run of an incarnation comes within one period, and each later one exactly a period after it.

use super::step::{AuditContext, AuditedStep};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::{span, timestamp};
use crate::node::outputs::{BackgroundTimer, Input};
use crate::node::storage::admission::POLL_INTERVAL;
use crate::protocol::config::{Background, Config, Detector, Flush, Rounds};
use crate::protocol::node_event::NodeEvent;
use crate::ring::MemberStatus;

/// The tasks, and what they are called.
const TASKS: [(BackgroundTimer, &str); 7] = [
    (BackgroundTimer::Gossip, "gossip round"),
    (BackgroundTimer::Probe, "probe of its suspects"),
    (BackgroundTimer::HintScan, "hint scan"),
    (BackgroundTimer::Flush, "flush"),
    (BackgroundTimer::AntiEntropy, "anti-entropy round"),
    (BackgroundTimer::Heartbeat, "heartbeat"),
    (BackgroundTimer::Admission, "admission check"),
];
const GOSSIP: usize = 0;
const PROBE: usize = 1;

fn period_of(config: &Config, task: BackgroundTimer) -> Option<Span> {
    match (task, config.detector, config.storage.flush) {
        (BackgroundTimer::Gossip, ..) => config.membership.gossip_every,
        (BackgroundTimer::HintScan, ..) => config.hints?.scan_every,
        (BackgroundTimer::AntiEntropy, ..) => config.anti_entropy?.every,
        (BackgroundTimer::Flush, _, Flush::Every(period)) => Some(period),
        (
            BackgroundTimer::Heartbeat,
            Detector::Phi { heartbeat_every: every, .. } | Detector::Ping { every, .. },
            _,
        ) => Some(every),
        (BackgroundTimer::Probe, Detector::Local { retry_every, .. } | Detector::Gossiped { retry_every, .. }, _) => {
            Some(retry_every)
        }
        (BackgroundTimer::Heartbeat | BackgroundTimer::Probe, Detector::Policy { every }, _) => Some(every),
        (BackgroundTimer::Admission, ..) => {
            matches!(config.storage.background, Background::Admission { .. }).then_some(POLL_INTERVAL)
        }
        _ => None,
    }
}

/// When the tasks of one process run next.
#[derive(Default)]
pub(super) struct PeriodicTaskAudit {
    /// By task: the earliest and the latest time.
    next: [Option<(SimTime, SimTime)>; TASKS.len()],
    /// The least of the latest times.
    soonest: Option<SimTime>,
}

impl PeriodicTaskAudit {
    #[inline]
    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        if self.soonest.is_some_and(|due| at.is_overdue(due)) {
            self.check_deadlines(at);
        }
        if let Input::Start = at.input {
            for task in PROBE + 1..TASKS.len() {
                self.begin(at, task);
            }
            self.join_gossip(at);
        }
        if let Some(task) = at
            .background_timer
            .and_then(|background_timer| TASKS.iter().position(|(task, _)| *task == background_timer))
        {
            self.on_run(at, task);
        }
        for node_event in &at.node_events {
            match node_event {
                NodeEvent::ViewChanged => self.join_gossip(at),
                NodeEvent::Suspected { .. } | NodeEvent::NotYetHeard { .. } if self.next[PROBE].is_none() => {
                    self.repeat(at, PROBE)
                }
                _ => {}
            }
        }
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        for (next, (background_timer, name)) in self.next.iter().zip(TASKS) {
            // A sampled run skips gossip, probes and heartbeats while the cluster is quiescent.
            let may_be_skipped = at.config.sample > 1
                && matches!(
                    background_timer,
                    BackgroundTimer::Gossip | BackgroundTimer::Probe | BackgroundTimer::Heartbeat
                );
            let Some((_, due)) = *next else { continue };
            if may_be_skipped {
                continue;
            }
            require!(at, PeriodsAreKept, !at.is_overdue(due), "missed the {name} that was due by {}", timestamp(due));
        }
    }

    fn set(&mut self, task: usize, next: Option<(SimTime, SimTime)>) {
        self.next[task] = next;
        self.soonest = self.next.iter().flatten().map(|&(_, latest)| latest).min();
    }

    fn begin(&mut self, at: &AuditContext<'_>, task: usize) {
        self.set(task, period_of(at.protocol(), TASKS[task].0).map(|period| (at.now, at.now + period)));
    }

    fn repeat(&mut self, at: &AuditContext<'_>, task: usize) {
        self.set(task, period_of(at.protocol(), TASKS[task].0).map(|period| (at.now + period, at.now + period)));
    }

    /// Members gossip. Others may.
    fn join_gossip(&mut self, at: &AuditedStep<'_>) {
        if self.next[GOSSIP].is_none() && at.member_status(at.node_id) == MemberStatus::Member {
            self.begin(at, GOSSIP);
        }
    }

    fn on_run(&mut self, at: &AuditedStep<'_>, task: usize) {
        let (background_timer, name) = TASKS[task];
        let Some(period) = period_of(at.protocol(), background_timer) else {
            return require!(at, PeriodsAreKept, task == PROBE, "ran a {name}, which is not configured");
        };
        if let Some((earliest, _)) = self.next[task] {
            let early = || span(earliest.since(at.now));
            require!(at, PeriodsAreKept, at.now >= earliest, "ran its {name} {} early", early());
        }
        match task {
            GOSSIP if at.member_status(at.node_id) != MemberStatus::Member => self.set(task, None),
            GOSSIP if at.protocol().membership.rounds == Rounds::Together => {
                let past_round = at.now.0 % period.0;
                require!(
                    at,
                    PeriodsAreKept,
                    past_round == 0 || at.is_catching_up(),
                    "gossips out of step with the others"
                );
                let next = at.now + Span(period.0 - past_round);
                self.set(task, Some((next, next)));
            }
            PROBE if at.node.suspects().next().is_none() => self.set(task, None),
            _ => self.repeat(at, task),
        }
    }
}
