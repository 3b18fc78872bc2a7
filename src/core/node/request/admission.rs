//! Admission of requests at a coordinator, and their deadlines.
//!
//! A request holds a place from when it asks its replicas until the reply to its client, as a thread would. Late
//! answers, read repair and forwarding hold none. So slow requests delay all others at the node, and the queues of
//! replicas stay bounded.
//!
//! A waiting request needs no timer. All admitted requests arrived before it, so they end before its own time is up.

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
    /// With its sender: the client, or the node that forwarded it.
    Put(Endpoint, IncomingPut),
}

/// The places of a coordinator, and the requests that wait for one. Without a limit it stays empty.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    /// Whether a new request must wait: all places are taken, or others wait already.
    pub is_closed: bool,
    /// Whether the process waits for its requests to end, and refuses new ones.
    pub is_stopping: bool,
    is_timer_set: bool,
    admitted: u32,
    /// With their arrival times, oldest first.
    waiting: VecDeque<(SimTime, IncomingRequest)>,
}

impl Admission {
    pub fn queue_len(&self) -> usize {
        self.waiting.len()
    }

    /// The request that is admitted next, with its arrival time.
    pub fn oldest_waiting(&self) -> Option<(SimTime, RequestHeader)> {
        let (arrived_at, IncomingRequest::Get(header) | IncomingRequest::Put(_, IncomingPut { header, .. })) =
            self.waiting.front()?;
        Some((*arrived_at, *header))
    }

    /// The waiting requests that came straight from a client. The node that has forwarded a put still answers for it.
    pub fn queued_client_requests(&self) -> impl Iterator<Item = RequestHeader> {
        self.waiting.iter().filter_map(|(_, incoming)| match incoming {
            IncomingRequest::Get(header) => Some(*header),
            IncomingRequest::Put(from, arrival) => from.as_client().map(|_| arrival.header),
        })
    }

    /// For how many microseconds the requests that hold a place have held it, together.
    pub fn total_in_flight_micros(&self, requests: &Requests, now: SimTime) -> u64 {
        let holders = requests.unanswered().filter(|request| !matches!(request.state, RequestState::Forward { .. }));
        holders.take(self.admitted as usize).map(|request| microseconds(now.since(request.started_at))).sum()
    }
}

fn microseconds(time: Span) -> u64 {
    (time.0 + 500) / 1_000
}

/// A coordinator inside a client stands for the libraries of all its sessions, and has no limits.
fn limits(cx: &Context) -> RequestAdmission {
    if cx.is_client_coordinator() { RequestAdmission::default() } else { cx.shared.config.coordination.admission }
}

/// How long a put may take from its arrival, by the shorter of its own timeout and that of admission.
#[inline(always)]
pub(super) fn put_time_budget(cx: &Context, header: RequestHeader) -> Option<Span> {
    let timeout = profile(cx, header.profile).put_timeout;
    match cx.shared.config.coordination.admission.timeout {
        Some(longest) => Some(timeout.map_or(longest, |timeout| timeout.min(longest))),
        None => timeout,
    }
}

impl IncomingRequest {
    fn report(&self, cx: &mut Context, step: AdmissionEvent) {
        let (IncomingRequest::Get(header) | IncomingRequest::Put(_, IncomingPut { header, .. })) = self;
        cx.out.report(|| NodeEvent::Admission { op: header.op, key: header.key, step });
    }

    fn refuse(self, cx: &mut Context, why: AdmissionEvent) {
        cx.stats.admission_refused += u64::from(why != AdmissionEvent::Stopping);
        self.report(cx, why);
        match self {
            IncomingRequest::Get(header) => {
                cx.out.reply_to_client(header, get::error_reply(cx, Outcome::NoCoordinator))
            }
            IncomingRequest::Put(from, arrival) => forward::refuse(cx, from, &arrival, Outcome::NoCoordinator),
        }
    }

    /// Puts the request at the end of the queue, or refuses it if the queue is full.
    #[cold]
    pub fn enqueue(self, cx: &mut Context) {
        if cx.memory.admission.is_stopping {
            return self.refuse(cx, AdmissionEvent::Stopping);
        }
        let RequestAdmission { limit, queue, .. } = limits(cx);
        let admission = &cx.memory.admission;
        let present = u64::from(admission.admitted) + admission.waiting.len() as u64;
        if limit.zip(queue).is_some_and(|(limit, queue)| present >= u64::from(limit) + u64::from(queue)) {
            return self.refuse(cx, AdmissionEvent::QueueFull);
        }
        self.report(cx, AdmissionEvent::Queued { ahead: admission.waiting.len() as u32 });
        cx.stats.admission_waited += 1;
        cx.memory.admission.waiting.push_back((cx.now, self));
    }
}

/// Calls the next request if a place is free. It begins in a step of its own, because the request that has left the
/// place is still being handled.
#[inline(always)]
fn call_next(cx: &mut Context, limit: u32) {
    let admission = &mut cx.memory.admission;
    let is_full = admission.admitted >= limit;
    let has_waiting = !admission.waiting.is_empty();
    admission.is_closed = is_full || has_waiting || admission.is_stopping;
    if has_waiting && !is_full && !std::mem::replace(&mut admission.is_timer_set, true) {
        cx.out.set_background_timer(Span::ZERO, BackgroundTimer::NextRequest);
    }
}

/// Replies to the client of an admitted request, which frees its place.
#[inline(always)]
pub(super) fn reply(cx: &mut Context, request: &Request, reply: Message) {
    cx.out.reply_to_client(request.header, reply);
    if cx.memory.admission.admitted > 0 {
        free_place(cx, request.started_at);
    }
}

#[inline(never)]
fn free_place(cx: &mut Context, admitted_at: SimTime) {
    cx.memory.admission.admitted -= 1;
    cx.stats.admission_busy += microseconds(cx.now.since(admitted_at));
    call_next(cx, cx.shared.config.coordination.admission.limit.expect("places are counted only under a limit"));
}

impl Requests {
    /// Takes the oldest request out of the queue, and begins it unless its time is up.
    pub(in crate::node) fn admit_next(&mut self, cx: &mut Context) {
        let RequestAdmission { limit, timeout, .. } = limits(cx);
        let (arrived_at, next) = cx.memory.admission.waiting.pop_front().expect("the timer was set for it");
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
        call_next(cx, limit.expect("requests wait only under a limit"));
    }

    /// Gives a request that has just been opened its place and its deadline.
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
        let request = self.open.get_mut(id).expect("it has just begun");
        let mut deadline = timeout_of(cx, request).map_or(Message::NO_DEADLINE, |timeout| cx.now + timeout);
        if let Some(earlier) = timeout.map(|timeout| arrived_at + timeout).filter(|at| *at < deadline) {
            deadline = earlier;
            cx.out.set_background_timer(deadline.since(cx.now), BackgroundTimer::Deadline(id));
        }
        if cx.shared.config.coordination.propagates_deadline {
            request.propagated_deadline = deadline;
        }
    }
}
