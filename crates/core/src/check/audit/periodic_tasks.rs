//! Audits periodic tasks: each first runs within one period of process start (for gossip, of becoming a member), and
//! each later run comes exactly one period after the previous one. The first probe comes one period after a suspicion.

use super::step::{AuditContext, AuditedStep};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::{span, timestamp};
use crate::node::outputs::{BackgroundTimer, Input};
use crate::node::storage::admission::POLL_INTERVAL;
use crate::protocol::config::{Background, Config, Detector, Flush, Rounds};
use crate::protocol::node_event::NodeEvent;
use crate::ring::MemberStatus;

/// Each task's timer and display name.
const TASKS: [(BackgroundTimer, &str); 7] = [
    (BackgroundTimer::Gossip, "gossip round"),
    (BackgroundTimer::Probe, "probe of suspected nodes"),
    (BackgroundTimer::HintScan, "hint scan"),
    (BackgroundTimer::Flush, "flush"),
    (BackgroundTimer::AntiEntropy, "anti-entropy round"),
    (BackgroundTimer::Heartbeat, "heartbeat"),
    (BackgroundTimer::Admission, "admission check"),
];
const GOSSIP: usize = 0;
const PROBE: usize = 1;

fn task_period(config: &Config, task: BackgroundTimer) -> Option<Span> {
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

/// Tracks when one process's periodic tasks are due.
#[derive(Default)]
pub(super) struct PeriodicTaskAudit {
    /// Each task's earliest and latest next run.
    next_runs: [Option<(SimTime, SimTime)>; TASKS.len()],
    /// The earliest deadline in `next_runs`.
    earliest_deadline: Option<SimTime>,
}

impl PeriodicTaskAudit {
    #[inline]
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        if self.earliest_deadline.is_some_and(|due| step.is_overdue(due)) {
            self.check_deadlines(step);
        }
        if let Input::Start = step.input {
            for task in PROBE + 1..TASKS.len() {
                self.expect_first_run(step, task);
            }
            self.expect_gossip_if_member(step);
        }
        if let Some(task) = step
            .background_timer
            .and_then(|background_timer| TASKS.iter().position(|(task, _)| *task == background_timer))
        {
            self.on_run(step, task);
        }
        for node_event in &step.node_events {
            match node_event {
                NodeEvent::ViewChanged => self.expect_gossip_if_member(step),
                NodeEvent::Suspected { .. } | NodeEvent::NotYetHeard { .. } if self.next_runs[PROBE].is_none() => {
                    self.expect_next_run(step, PROBE)
                }
                _ => {}
            }
        }
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        for (next, (background_timer, name)) in self.next_runs.iter().zip(TASKS) {
            // A sampled run skips these rounds while the cluster is quiescent.
            let may_be_skipped = ctx.config.sample > 1
                && matches!(
                    background_timer,
                    BackgroundTimer::Gossip
                        | BackgroundTimer::Probe
                        | BackgroundTimer::Heartbeat
                        | BackgroundTimer::HintScan
                        | BackgroundTimer::AntiEntropy
                );
            let Some((_, due)) = *next else { continue };
            if may_be_skipped {
                continue;
            }
            require!(ctx, PeriodsAreKept, !ctx.is_overdue(due), "missed the {name} that was due by {}", timestamp(due));
        }
    }

    fn set_next_run(&mut self, task: usize, next: Option<(SimTime, SimTime)>) {
        self.next_runs[task] = next;
        self.earliest_deadline = self.next_runs.iter().flatten().map(|&(_, latest)| latest).min();
    }

    fn expect_first_run(&mut self, ctx: &AuditContext<'_>, task: usize) {
        self.set_next_run(task, task_period(ctx.protocol(), TASKS[task].0).map(|period| (ctx.now, ctx.now + period)));
    }

    fn expect_next_run(&mut self, ctx: &AuditContext<'_>, task: usize) {
        self.set_next_run(
            task,
            task_period(ctx.protocol(), TASKS[task].0).map(|period| (ctx.now + period, ctx.now + period)),
        );
    }

    /// Expects gossip once the node is a member. For non-members, gossip is optional.
    fn expect_gossip_if_member(&mut self, step: &AuditedStep<'_>) {
        if self.next_runs[GOSSIP].is_none() && step.member_status(step.node_id) == MemberStatus::Member {
            self.expect_first_run(step, GOSSIP);
        }
    }

    fn on_run(&mut self, step: &AuditedStep<'_>, task: usize) {
        let (background_timer, name) = TASKS[task];
        let Some(period) = task_period(step.protocol(), background_timer) else {
            return require!(
                step,
                PeriodsAreKept,
                task == PROBE,
                "ran the {name} although that task is not configured"
            );
        };
        if let Some((earliest, _)) = self.next_runs[task] {
            let early_by = || span(earliest.since(step.now));
            require!(step, PeriodsAreKept, step.now >= earliest, "ran the {name} {} too early", early_by());
        }
        match task {
            GOSSIP if step.member_status(step.node_id) != MemberStatus::Member => self.set_next_run(task, None),
            GOSSIP if step.protocol().membership.rounds == Rounds::Together => {
                let phase = step.now.0 % period.0;
                require!(
                    step,
                    PeriodsAreKept,
                    phase == 0 || step.is_catching_up(),
                    "gossiped outside the synchronised gossip rounds"
                );
                let next = step.now + Span(period.0 - phase);
                self.set_next_run(task, Some((next, next)));
            }
            PROBE if step.node.suspects().next().is_none() => self.set_next_run(task, None),
            _ => self.expect_next_run(step, task),
        }
    }
}
