//! Feeds the reads that a coordinator sends, and their answers, to the latency trackers behind replica selection and
//! speculative retries. Dynamo's own get tracks no latencies.

use core::time::Duration;

use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::ReadPart;
use crate::node::request::Requests;
use crate::node::request::selector::ReplicaRead;
use crate::node::request::tally::{Replica, Request, RequestState};
use crate::protocol::config::ReadOrder;
use crate::protocol::operation::RequestId;
use crate::protocol::policy::Load;
use crate::version::Siblings;

impl Requests {
    /// Records that a read was sent to `node`, for each latency tracker that is in use.
    #[inline(never)]
    pub(in crate::node::request) fn record_read_sent(
        &mut self,
        cx: &Context,
        id: RequestId,
        node: NodeId,
        part: ReadPart,
    ) {
        if let Some(scores) = &mut self.scores {
            let from_start = matches!(cx.shared.config.reads.order, ReadOrder::Latency { from_start: true, .. });
            let request = from_start.then(|| self.open.get_mut(id).expect("only an open get sends reads"));
            scores.on_sent(cx.now, id, node, request.map_or(Span::ZERO, |request| cx.now.since(request.started_at)));
        }
        if let Some(trips) = &mut self.round_trips {
            trips.on_sent(cx.now, id, node);
        }
        if let Some(selector) = &mut self.selector {
            selector.on_sent(cx.now, ReplicaRead::new(id, node, part));
        }
    }

    /// Records that `from` has answered that it no longer owns the key. This response is not a latency sample, but must
    /// not count as a timeout either.
    pub(in crate::node::request) fn record_not_owner(&mut self, cx: &Context, id: RequestId, from: NodeId) {
        // The message does not say which round it answers.
        for part in [ReadPart::Data, ReadPart::DataAfterMismatch] {
            self.record_response_latency(cx, (from, 0), (id, part), None);
        }
    }

    /// Records the latency of a replica's answer, if latencies are tracked, and then counts the answer. `siblings` is
    /// `None` if the replica failed. `load` is the replica's queue length and service time.
    #[inline(always)]
    pub(in crate::node) fn on_read_response(
        &mut self,
        cx: &mut Context,
        from: Replica,
        (id, part): (RequestId, ReadPart),
        siblings: Option<Siblings>,
        load: (u32, Span),
    ) {
        if cx.shared.has_plain_reads
            || self.record_response_latency(cx, from, (id, part), siblings.is_some().then_some(load))
        {
            self.on_read_reply(cx, from, id, siblings);
        }
    }

    /// Passes an answer to the latency trackers. Returns false if the get must ignore the answer, because it belongs to
    /// the first round and the second round has begun.
    #[inline(never)]
    fn record_response_latency(
        &mut self,
        cx: &Context,
        (from, vnode): Replica,
        (id, part): (RequestId, ReadPart),
        load: Option<(u32, Span)>,
    ) -> bool {
        let is_awaited = match self.open.get_mut(id) {
            Some(Request { state: RequestState::Get(read), .. }) => {
                read.is_second_round == (part == ReadPart::DataAfterMismatch)
            }
            _ => true,
        };
        // Latency is tracked per node, so only the answer of a node's first vnode is a sample.
        if vnode > 0 {
            return is_awaited;
        }
        if let Some(selector) = &mut self.selector {
            let load = load
                .map(|(queue_length, service)| Load { queue_length, service_time: Duration::from_nanos(service.0) });
            selector.on_response(cx.now, ReplicaRead::new(id, from, part), load);
        }
        if let Some(trips) = &mut self.round_trips {
            trips.on_response(cx.now, id, from, load.is_none());
        }
        if let Some(scores) = self.scores.as_mut()
            && is_awaited
        {
            scores.on_response(cx.now, id, from, load.is_none());
        }
        is_awaited
    }
}
