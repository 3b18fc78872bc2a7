//! Load shedding: a full queue refuses a request, and a request that has waited too long or is past its deadline
//! is dropped.
//!
//! A coordinator sees a refusal as an error, like a disk error. A dropped request gets no response, like a dropped
//! mutation in Cassandra, and neither does a refused repair.

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::storage::queue::{Job, JobWork};
use crate::node::storage::replica::respond;
use crate::node::storage::workers::JobResult;
use crate::protocol::config::Config;
use crate::protocol::node_event::NodeEvent;

/// Whether `job` must be refused because its queue is full, even after expired requests have been dropped.
#[inline]
pub(super) fn should_refuse(cx: &mut Context, job: &Job, lane: Option<SegmentId>) -> bool {
    let Some(limit) = cx.shared.config.storage.queue.limit else { return false };
    drop_expired(cx);
    let storage = &cx.memory.storage;
    lane.map_or_else(
        || !job.work.is_background() && storage.is_full(&job.work, limit),
        |lane| storage.is_lane_full(lane, limit),
    )
}

#[cold]
pub(super) fn refuse(cx: &mut Context, job: Job) -> Option<JobResult> {
    cx.stats.queue_refused += 1;
    cx.out.report(|| shed_event(&job, None));
    let response = match job.work {
        JobWork::Request(Message::Read { request, vnode, part, .. }) => {
            Message::ReadReply { request, vnode, siblings: None, part, queue_length: 0, service: Span::ZERO }
        }
        JobWork::Request(Message::Write { request, vnode, .. }) => Message::WriteAck { request, vnode, stored: false },
        _ => return None,
    };
    respond(cx, job.from, (job.op, job.attempt), response)
}

/// Returns the message of `job`, or `None` if the job cannot expire at node `me`.
#[inline(always)]
fn expirable_message<'a>(job: &'a Job, config: &Config, me: NodeId) -> Option<&'a Message> {
    match &job.work {
        // A coordinator's write to its own storage never expires, because a coordinator keeps no hint for itself.
        JobWork::Request(Message::Write { .. }) if job.from == me && config.coordinators_hint() => None,
        JobWork::Request(message) => Some(message),
        JobWork::Background { .. } => None,
    }
}

/// Whether `job` arrives after its deadline.
#[inline(always)]
pub(super) fn is_past_deadline(cx: &Context, job: &Job) -> bool {
    cx.shared.config.coordination.propagates_deadline
        && expirable_message(job, &cx.shared.config, cx.id).is_some_and(|message| cx.now > message.deadline())
}

/// Drops the expired requests at the head of the queue.
#[inline]
pub(super) fn drop_expired(cx: &mut Context) {
    while cx.shared.config.requests_expire()
        && let Some((job, waited)) = cx.memory.storage.take_expired(cx.now, |job, queued_at| {
            let config = &cx.shared.config;
            expirable_message(job, config, cx.id).is_some_and(|message| message.has_expired(config, queued_at, cx.now))
        })
    {
        report_expiry(cx, &job, waited);
    }
}

#[cold]
pub(super) fn report_expiry(cx: &mut Context, job: &Job, waited: Span) {
    cx.stats.queue_expired += 1;
    cx.out.report(|| shed_event(job, Some(waited)));
}

fn shed_event(job: &Job, expired_after: Option<Span>) -> NodeEvent {
    let JobWork::Request(
        Message::Read { request, key, .. } | Message::Write { request, key, .. } | Message::Repair { request, key, .. },
    ) = job.work
    else {
        unreachable!("background work is never shed")
    };
    NodeEvent::Shed { from: job.from, request, op: job.op, key, expired_after }
}
