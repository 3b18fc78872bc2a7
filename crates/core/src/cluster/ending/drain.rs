//! Drains a run at its end: operations in flight continue until they get a response or time out.
//!
//! The operations still in flight at the planned end tend to be slow or failing, so cutting them off would make the
//! success rate and latency look too good. No script step starts during the drain, but faults still end as scheduled.

use crate::kernel::event_queue::{Due, Next};
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::{BackgroundTimer, Timer};

use crate::cluster::environment::Environment;
use crate::cluster::event::{Event, RequestTimeout};
use crate::cluster::faults::Faults;

/// The maximum time for which a run continues after its planned end.
pub const MAX_DRAIN_TIME: Span = Span::from_secs(3_600);

/// The phase after the planned end of a run, in which the operations in progress complete.
pub(crate) struct Drain {
    started_at: SimTime,
    /// Events up to this time are simulated without checking again whether any operation can still complete.
    next_check_at: SimTime,
}

impl Drain {
    pub(crate) fn new(started_at: SimTime) -> Drain {
        Drain { started_at, next_check_at: started_at }
    }

    /// Advances to the next event, unless nothing is left that could end an operation in progress.
    pub(crate) fn advance(&mut self, env: &mut Environment<'_>, faults: &Faults) -> Option<Next> {
        if let Some(next) = env.event_queue.advance(self.next_check_at) {
            return Some(next);
        }
        let next_due = env.event_queue.earliest(|due| can_complete_operation(env, faults, due))?;
        // Each check scans the whole event queue, so checks become rarer the longer the drain lasts.
        let horizon = next_due.0.saturating_add(next_due.since(self.started_at).0 / 8);
        self.next_check_at = SimTime(horizon.min(self.started_at.0.saturating_add(MAX_DRAIN_TIME.0)));
        if next_due <= self.next_check_at { env.event_queue.advance(self.next_check_at) } else { None }
    }
}

fn can_complete_operation(env: &Environment<'_>, faults: &Faults, due: Due<&Event, &RequestTimeout>) -> bool {
    // A request that its client has abandoned still holds an admission slot that other requests may be waiting for.
    let has_admission_limit = env.config.node.coordination.admission.limit.is_some();
    let is_awaited = |(op, attempt)| has_admission_limit || env.outstanding.contains(op, attempt);
    match due {
        Due::Timer(&RequestTimeout::Client(op, attempt)) | Due::Event(&Event::Hedge(op, attempt)) => {
            env.outstanding.contains(op, attempt)
        }
        Due::Timer(&RequestTimeout::Node(node, timer)) => env.nodes[node.index()].timer_is_live(timer),
        Due::Event(&Event::BackgroundTimer { node, timer: BackgroundTimer::Deadline(request), .. }) => {
            env.nodes[node.index()].timer_is_live(Timer::Deadline(request))
        }
        Due::Event(Event::Deliver(delivery)) => {
            !delivery.header.op.is_background() && is_awaited((delivery.header.op, delivery.header.attempt))
        }
        Due::Event(Event::BackgroundTimer { node, timer: BackgroundTimer::Storage(_), .. }) => {
            env.nodes[node.index()].operations_in_storage().filter(|(op, _)| !op.is_background()).any(is_awaited)
        }
        Due::Event(Event::BackgroundTimer { timer: BackgroundTimer::NextRequest, .. }) => true,
        Due::Event(Event::Retransmit(_) | Event::ResendPacket { .. }) => env.held_messages().any(|delivery| {
            !delivery.header.op.is_background() && is_awaited((delivery.header.op, delivery.header.attempt))
        }),
        Due::Event(Event::CpuFree { node, .. }) => env.cpu_queues[node.index()]
            .iter()
            .any(|(_, delivery)| is_awaited((delivery.header.op, delivery.header.attempt))),
        Due::Event(Event::ReadBack(_) | Event::NoCoordinator(..) | Event::Retry(_) | Event::DiskFailed(_)) => true,
        Due::Event(&Event::FaultEnds { fault }) => faults.is_pause(env.config, fault),
        Due::Event(
            Event::BackgroundTimer { .. }
            | Event::Arrival(_)
            | Event::SessionReady(_)
            | Event::StartStep { .. }
            | Event::ResumeStep { .. }
            | Event::ContinueRepair(_)
            | Event::RecoveryPoll(_)
            | Event::StreamPoll
            | Event::CheckJoinSources
            | Event::ReviewChanges
            | Event::ShadowRound
            | Event::LoadEnds
            | Event::Measure(_),
        ) => false,
    }
}
