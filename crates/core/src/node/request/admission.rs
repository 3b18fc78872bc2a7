//! Admission of requests at a coordinator, and their deadlines.
//!
//! A request holds a permit, which models a thread, from contacting its replicas until replying to its client. Slow
//! requests therefore delay all others at the node, and the queues of replicas stay bounded. Late responses, read
//! repair and forwarding need no permit.
//!
//! A queued request needs no timer: all admitted requests arrived earlier, so they end before its deadline.

use std::collections::VecDeque;

use crate::kernel::ids::Endpoint;
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, RequestHeader};
use crate::node::request::tally::{Request, RequestState};
use crate::node::request::{IncomingPut, Requests, forward, get, profile, timeout_of};
use crate::protocol::config::RequestAdmission;
use crate::protocol::node_event::{AdmissionEvent, NodeEvent};
use crate::protocol::operation::{Outcome, RequestId};

/// A request that has not been admitted.
#[derive(Debug)]
pub(in crate::node) enum IncomingRequest {
    Get(RequestHeader),
    /// A put and its sender: the client, or the node that forwarded it.
    Put(Endpoint, IncomingPut),
}

/// A coordinator's admission permits and wait queue. Without a limit, no permits are counted and nothing is queued.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    /// Whether a new request must wait: all permits are taken, or the queue is not empty.
    pub is_closed: bool,
    /// Whether the process is draining its requests and refusing new ones.
    pub is_stopping: bool,
    is_timer_set: bool,
    admitted: u32,
    /// The queued requests and their arrival times, oldest first.
    waiting: VecDeque<(SimTime, IncomingRequest)>,
}

impl Admission {
    pub(crate) fn queue_len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the arrival time and header of the next request to admit.
    pub(crate) fn oldest_waiting(&self) -> Option<(SimTime, RequestHeader)> {
        let (arrived_at, IncomingRequest::Get(header) | IncomingRequest::Put(_, IncomingPut { header, .. })) =
            self.waiting.front()?;
        Some((*arrived_at, *header))
    }

    /// Returns the queued requests that came directly from a client. A forwarded put remains the forwarder's
    /// responsibility.
    pub(crate) fn queued_client_requests(&self) -> impl Iterator<Item = RequestHeader> {
        self.waiting.iter().filter_map(|(_, incoming)| match incoming {
            IncomingRequest::Get(header) => Some(*header),
            IncomingRequest::Put(from, arrival) => from.as_client().map(|_| arrival.header),
        })
    }

    /// Returns the total time, in microseconds, for which the current permits have been held.
    pub(crate) fn total_in_flight_micros(&self, requests: &Requests, now: SimTime) -> u64 {
        let holders = requests.unanswered().filter(|request| !matches!(request.state, RequestState::Forward { .. }));
        holders.take(self.admitted as usize).map(|request| microseconds(now.since(request.started_at))).sum()
    }
}

fn microseconds(time: Span) -> u64 {
    (time.0 + 500) / 1_000
}

/// Returns the admission limits. A client-side coordinator has none, because it represents the client libraries of all
/// its sessions.
fn limits(cx: &Context) -> RequestAdmission {
    if cx.is_client_coordinator() { RequestAdmission::default() } else { cx.shared.config.coordination.admission }
}

/// Returns how long a put may take from its arrival: the shorter of the put timeout and the admission timeout.
#[inline(always)]
pub(super) fn put_time_budget(cx: &Context, header: RequestHeader) -> Option<Span> {
    let timeout = profile(cx, header.profile).put_timeout;
    match cx.shared.config.coordination.admission.timeout {
        Some(admission_timeout) => Some(timeout.map_or(admission_timeout, |timeout| timeout.min(admission_timeout))),
        None => timeout,
    }
}

impl IncomingRequest {
    fn report(&self, cx: &mut Context, step: AdmissionEvent) {
        let (IncomingRequest::Get(header) | IncomingRequest::Put(_, IncomingPut { header, .. })) = self;
        cx.out.report(|| NodeEvent::Admission { op: header.op, key: header.key, step });
    }

    fn refuse(self, cx: &mut Context, reason: AdmissionEvent) {
        cx.stats.admission_refused += u64::from(reason != AdmissionEvent::Stopping);
        self.report(cx, reason);
        match self {
            IncomingRequest::Get(header) => {
                cx.out.reply_to_client(header, get::empty_reply(cx, Outcome::NoCoordinator))
            }
            IncomingRequest::Put(from, arrival) => forward::refuse(cx, from, &arrival, Outcome::NoCoordinator),
        }
    }

    /// Puts the request at the end of the queue, or refuses it if the queue is full.
    #[cold]
    pub(crate) fn enqueue(self, cx: &mut Context) {
        if cx.memory.admission.is_stopping {
            return self.refuse(cx, AdmissionEvent::Stopping);
        }
        let RequestAdmission { limit, queue, .. } = limits(cx);
        let admission = &cx.memory.admission;
        let occupancy = u64::from(admission.admitted) + admission.waiting.len() as u64;
        if limit.zip(queue).is_some_and(|(limit, queue)| occupancy >= u64::from(limit) + u64::from(queue)) {
            return self.refuse(cx, AdmissionEvent::QueueFull);
        }
        self.report(cx, AdmissionEvent::Queued { ahead: admission.waiting.len() as u32 });
        cx.stats.admission_waited += 1;
        cx.memory.admission.waiting.push_back((cx.now, self));
    }
}

/// Schedules admission of the next request if a permit is free. Admission runs in a separate step, because the request
/// that released the permit is still being handled.
#[inline(always)]
fn schedule_next_admission(cx: &mut Context, limit: u32) {
    let admission = &mut cx.memory.admission;
    let is_full = admission.admitted >= limit;
    let has_waiting = !admission.waiting.is_empty();
    admission.is_closed = is_full || has_waiting || admission.is_stopping;
    if has_waiting && !is_full && !std::mem::replace(&mut admission.is_timer_set, true) {
        cx.out.set_background_timer(Span::ZERO, BackgroundTimer::NextRequest);
    }
}

/// Replies to the client of an admitted request, and releases its permit.
#[inline(always)]
pub(super) fn reply(cx: &mut Context, request: &Request, reply: Message) {
    cx.out.reply_to_client(request.header, reply);
    if cx.memory.admission.admitted > 0 {
        release_permit(cx, request.started_at);
    }
}

#[inline(never)]
fn release_permit(cx: &mut Context, admitted_at: SimTime) {
    cx.memory.admission.admitted -= 1;
    cx.stats.admission_busy += microseconds(cx.now.since(admitted_at));
    schedule_next_admission(
        cx,
        cx.shared.config.coordination.admission.limit.expect("permits are counted only under a limit"),
    );
}

impl Requests {
    /// Dequeues the oldest request, and starts it unless it has expired.
    pub(in crate::node) fn admit_next(&mut self, cx: &mut Context) {
        let RequestAdmission { limit, timeout, .. } = limits(cx);
        let (arrived_at, next) =
            cx.memory.admission.waiting.pop_front().expect("the timer is set only if a request is queued");
        let waited = cx.now.since(arrived_at);
        cx.stats.admission_dequeued += 1;
        cx.stats.admission_wait += microseconds(waited);
        if timeout.is_some_and(|timeout| waited >= timeout) {
            next.refuse(cx, AdmissionEvent::Expired { waited });
        } else {
            next.report(cx, AdmissionEvent::Admitted { waited });
            match next {
                IncomingRequest::Get(header) => self.on_get(cx, header, arrived_at),
                IncomingRequest::Put(from, arrival) => self.on_put(cx, from, arrival),
            }
        }
        cx.memory.admission.is_timer_set = false;
        schedule_next_admission(cx, limit.expect("requests wait only under a limit"));
    }

    /// Assigns a permit and a deadline to a newly opened request.
    #[inline(always)]
    pub(super) fn admit(&mut self, cx: &mut Context, id: RequestId, arrived_at: SimTime) {
        if cx.shared.limits_requests {
            self.apply_limits(cx, id, arrived_at);
        }
    }

    #[inline(never)]
    fn apply_limits(&mut self, cx: &mut Context, id: RequestId, arrived_at: SimTime) {
        let RequestAdmission { limit, timeout, .. } = limits(cx);
        if let Some(limit) = limit {
            let admission = &mut cx.memory.admission;
            admission.admitted += 1;
            admission.is_closed |= admission.admitted >= limit;
        }
        let request = self.open.get_mut(id).expect("the request was just opened");
        let mut deadline = timeout_of(cx, request).map_or(Message::NO_DEADLINE, |timeout| cx.now + timeout);
        if let Some(admission_deadline) =
            timeout.map(|timeout| arrived_at + timeout).filter(|expires_at| *expires_at < deadline)
        {
            deadline = admission_deadline;
            cx.out.set_background_timer(deadline.since(cx.now), BackgroundTimer::Deadline(id));
        }
        if cx.shared.config.coordination.propagates_deadline {
            request.propagated_deadline = deadline;
        }
    }
}
