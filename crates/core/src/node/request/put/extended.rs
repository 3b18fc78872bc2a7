//! Extensions to Dynamo's put: consistency levels, hints at the coordinator, relays to remote regions, and
//! storing the coordinator's own copy before the others are sent.

use crate::kernel::ids::{Endpoint, SegmentId};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::request::admission;
use crate::node::request::forward::{IncomingPut, refuse};
use crate::node::request::put::{accept, acknowledge};
use crate::node::request::quorum::Access;
use crate::node::request::tally::{Request, RequestState};
use crate::node::request::{Requests, hinting, instrumentation, plan, set_first_timer, set_later_timer};
use crate::protocol::config::{LocalWriteOrder, QuorumSettings};
use crate::protocol::level::Scope;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::Placement;

impl Requests {
    /// Begins a put that has a consistency level, or that uses features beyond the Dynamo paper.
    #[inline(always)]
    pub(super) fn coordinate_extended_put(
        &mut self,
        cx: &mut Context,
        placement: &Placement,
        segment: SegmentId,
        profile: QuorumSettings,
        from: Endpoint,
        arrival: &IncomingPut,
    ) {
        let header = arrival.header;
        let Some(plan) = plan::plan(cx, placement, header, Access::Write) else {
            return refuse(cx, from, arrival, Outcome::TooFewReplicas);
        };
        let Some(version) = accept(cx, from, arrival, &plan.targets) else { return };
        let has_targets = !plan.targets.is_empty();
        let state = RequestState::Put { version: version.clone() };
        let request = Request::new(header, profile.w, cx.now, (plan.targets, plan.next_stand_in), state);
        let id = self.open.insert(request.with_level(plan.level_state));
        self.admit(cx, id, arrival.arrived_at);
        if arrival.maybe_duplicate {
            instrumentation::forward_retried(self, id);
        }
        let pending = self.uncounted_pending_replicas(cx, id, placement, segment);
        hinting::store_hints_for_skipped(self, cx, id, placement);
        self.defer_remote_writes(cx, id);
        self.send_writes_by_region(cx, id, 0);
        self.ack_put_if_satisfied(cx, id);
        if !has_targets {
            self.fail_put_if_unsatisfiable(cx, id);
        }
        self.close(cx, id);
        self.send_to_pending(cx, id, header, &version, pending);
        instrumentation::writes_sent(self, cx, id, header, &version);
        set_first_timer(cx, id, profile.put_timeout);
    }

    /// If the coordinator must store its own copy first, holds the other targets back as spares.
    fn defer_remote_writes(&mut self, cx: &Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("the request was just opened");
        // With instant storage, the order matters only if the copy can fail.
        let writes_locally_first = match cx.shared.config.coordination.own_copy {
            LocalWriteOrder::Together => false,
            LocalWriteOrder::First => !cx.has_instant_storage(),
            LocalWriteOrder::Required => !cx.has_instant_storage() || cx.hardware.has_disk_fault,
        };
        if writes_locally_first && request.has_tried(cx.id) {
            let level_state = request.level_state.as_mut().expect("an extended put has a level");
            level_state.awaits_own_copy = true;
            (request.targets, level_state.spares) =
                request.targets.iter().copied().partition(|target| target.node == cx.id);
        }
    }

    /// Fails a put whose coordinator could not store the first copy, if that copy is required. Source: Riak's
    /// `waiting_local_vnode`.
    #[cold]
    pub(in crate::node::request) fn fail_put_without_own_copy(&mut self, cx: &mut Context, id: RequestId) {
        if cx.shared.config.coordination.own_copy == LocalWriteOrder::Required
            && let Some(request) = self.open.get_mut(id)
            && request.level_state.as_ref().is_some_and(|level_state| level_state.awaits_own_copy)
            && !request.replied
        {
            admission::reply(cx, request, Message::PutReply { outcome: Outcome::Timeout, version: None });
            self.open.discard(id);
        }
    }

    /// Sends the copies that were held back, once the coordinator's own copy is stored, has failed or has timed out.
    #[inline(never)]
    pub(in crate::node::request) fn send_deferred_writes(&mut self, cx: &mut Context, id: RequestId) {
        // Storage may answer after the request has ended. The spares of a get are not copies to send.
        let Some(request) = self.open.get_mut(id).filter(|request| matches!(request.state, RequestState::Put { .. }))
        else {
            return;
        };
        let Some(level_state) = &mut request.level_state else { return };
        level_state.awaits_own_copy = false;
        if level_state.spares.is_empty() {
            return;
        }
        let first = request.targets.len();
        request.late_targets.extend(level_state.spares.iter().map(|target| (target.replica(), cx.now)));
        request.targets.append(&mut level_state.spares);
        set_later_timer(cx, id, request);
        self.send_writes_by_region(cx, id, first);
    }

    /// Acknowledges a put at level ANY if the hints that the coordinator has stored satisfy that level.
    pub(super) fn ack_put_if_satisfied(&mut self, cx: &mut Context, id: RequestId) {
        // The coordinator's own copy may have been stored immediately, which can end the request.
        if let Some(request) = self.open.get_mut(id).filter(|request| !request.replied && is_level_any(request))
            && request.has_quorum()
        {
            acknowledge(cx, id, request);
        }
    }

    /// Fails a put early if too many replicas have failed and `writes_fail_fast` is set. As after a timeout, the write
    /// may still take effect. The request stays open to store hints.
    pub(super) fn fail_put_if_unsatisfiable(&mut self, cx: &mut Context, id: RequestId) {
        if cx.shared.config.coordination.writes_fail_fast
            && let Some(request) = self.open.get_mut(id)
            && !(request.replied || never_fails(cx, request) || request.can_succeed())
        {
            request.replied = true;
            admission::reply(cx, request, Message::PutReply { outcome: Outcome::Timeout, version: None });
        }
    }

    /// Ends an answered put whose targets have all answered or timed out. If the coordinator keeps hints, a put
    /// with silent targets stays open until its overall timeout, which stores the hints for them.
    pub(in crate::node::request) fn finish_put(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("the request is open");
        let has_outstanding = request.targets.iter().any(|target| target.reply_state.is_outstanding());
        let has_deadline = || admission::put_time_budget(cx, request.header).is_some();
        if has_outstanding && cx.shared.config.coordinators_hint() && has_deadline() {
            return;
        }
        hinting::store_hints_for_unresponsive(self, cx, id);
        let request = self.open.remove(id).expect("the request is open");
        if request.has_quorum() {
            self.verify_delete(cx, &request);
        }
    }
}

/// Whether the put succeeds even if nothing has stored it, as at Cassandra's consistency level ANY.
pub(super) fn never_fails(cx: &Context, request: &Request) -> bool {
    is_level_any(request) && !cx.shared.config.coordination.any_needs_copy
}

/// Whether a hint is enough for the put to succeed.
pub(super) fn is_level_any(request: &Request) -> bool {
    request.level_state.as_ref().is_some_and(|level_state| level_state.quotas.has_scope(Scope::HintsToo))
}
