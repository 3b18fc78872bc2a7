//! Drains a run at its end: operations in progress continue until their response or timeout.
//!
//! The operations that are in progress when the time is up are the slow and the failing ones, so cutting them off would
//! flatter success and latency. No step of the script begins meanwhile; a fault that has an end still ends.

use crate::kernel::agenda::{Due, Next};
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::{BackgroundTimer, Timer};

use crate::cluster::environment::Environment;
use crate::cluster::event::{Event, RequestTimeout};
use crate::cluster::faults::Faults;

/// The maximum time for which a run continues after its planned end.
pub const MAX_DRAIN_TIME: Span = Span::from_secs(3_600);

/// The phase after the planned end of a run, in which the operations in progress complete.
pub(crate) struct Drain {
    from: SimTime,
    /// Events up to this time are simulated without checking again whether any operation can still complete.
    until: SimTime,
}

impl Drain {
    pub fn new(from: SimTime) -> Drain {
        Drain { from, until: from }
    }

    /// Advances to the next event, unless nothing is left that could end an operation in progress.
    pub fn advance(&mut self, env: &mut Environment<'_>, faults: &Faults) -> Option<Next> {
        if let Some(next) = env.event_queue.advance(self.until) {
            return Some(next);
        }
        let at = env.event_queue.earliest(|due| can_end_an_operation(env, faults, due))?;
        // Each check scans the whole agenda, so checks become rarer the longer the drain lasts.
        let ahead = at.0.saturating_add(at.since(self.from).0 / 8);
        self.until = SimTime(ahead.min(self.from.0.saturating_add(MAX_DRAIN_TIME.0)));
        if at <= self.until { env.event_queue.advance(self.until) } else { None }
    }
}

fn can_end_an_operation(env: &Environment<'_>, faults: &Faults, due: Due<&Event, &RequestTimeout>) -> bool {
    // A request that its client has given up still holds a place that others may wait for.
    let holds_places = env.config.node.coordination.admission.limit.is_some();
    let is_awaited = |(op, attempt)| holds_places || env.outstanding.contains(op, attempt);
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
        Due::Event(Event::Retransmit(_) | Event::ResendPacket { .. }) => env
            .held_messages()
            .any(|held| !held.header.op.is_background() && is_awaited((held.header.op, held.header.attempt))),
        Due::Event(Event::CpuFree { node, .. }) => env.cpu_queues[node.index()]
            .iter()
            .any(|(_, waiting)| is_awaited((waiting.header.op, waiting.header.attempt))),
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
            | Event::LoadEnds
            | Event::Measure(_),
        ) => false,
    }
}
