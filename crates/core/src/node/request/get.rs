//! Coordinating a get (Dynamo §4.5, §4.6). The coordinator asks the first N healthy nodes of the preference list for
//! their versions, waits for R answers, and returns all versions that are causally unrelated.
//!
//! A target that fails or is silent for too long is replaced by the next node of the list (`call_stand_ins`). After the
//! reply, `close` waits for the other answers or their timeout, and read repair (§5) follows in `repair`.
//!
//! The paper's rule is called *plain* here. Cassandra and Riak choose their targets in `extended`, count responses in
//! `responses`, and measure their replicas in `latency`.

mod extended;
mod latency;
mod responses;

use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::RequestHeader;
use crate::node::request::quorum::{self, Access};
use crate::node::request::read::ReadState;
use crate::node::request::repair::should_repair;
use crate::node::request::tally::{Replica, ReplyState, Request, RequestState, Target};
use crate::node::request::{
    Requests, admission, instrumentation, profile_on, set_first_timer, spares, target_rules,
    unreachable_with_unique_ids,
};
use crate::protocol::config::QuorumSettings;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, RequestId};
use crate::version::{Scheme, Siblings};

impl Requests {
    /// Begins a get that this node coordinates.
    pub(in crate::node) fn on_get(&mut self, cx: &mut Context, header: RequestHeader, arrived_at: SimTime) {
        let placement = cx.placement();
        let profile = profile_on(cx, &placement, header.profile);
        let list = placement.ring.list(cx.shared.keys.segment(header.key));
        cx.count_skipped_owners(list, profile.n);
        if !cx.shared.has_plain_reads || profile.read_level.is_some() {
            return self.coordinate_extended_get(cx, &placement, profile, header, arrived_at);
        }

        // Choose the first N healthy nodes of the preference list.
        let rules = target_rules(cx, list, profile, Access::Read);
        let Some((targets, next)) = quorum::plan(rules, |node| cx.trusts(node)) else {
            return cx.out.reply_to_client(header, empty_reply(cx, Outcome::TooFewReplicas));
        };

        // Ask all targets for their versions. `on_read_reply` counts their answers up to R.
        let target_count = targets.len();
        let state = RequestState::Get(ReadState::new(should_repair(cx, header)));
        let id = self.open.insert(Request::new(header, profile.r, cx.now, (targets, next), state));
        self.admit(cx, id, arrived_at);
        self.start_get(cx, id, profile, target_count);
    }

    /// Sets the timer of a new get, and sends the read to each of its targets.
    #[inline(always)]
    fn start_get(&mut self, cx: &mut Context, id: RequestId, profile: QuorumSettings, target_count: usize) {
        cx.stats.gets_coordinated += 1;
        set_first_timer(cx, id, profile.timeout);
        let exceeds_cluster_n = profile.n > cx.shared.config.n;
        for index in 0..target_count {
            self.ask_target(cx, id, index, exceeds_cluster_n);
        }
    }

    /// Sends the read to the target at `index`, unless the coordinator's own answer has already ended the get.
    /// `exceeds_cluster_n` says that the operation's N exceeds the cluster's N, so that some targets do not own the
    /// key.
    #[inline(always)]
    fn ask_target(&mut self, cx: &mut Context, id: RequestId, index: usize, exceeds_cluster_n: bool) {
        let Some(request) = self.open.get_mut(id) else { return };
        let RequestHeader { op, attempt, key, .. } = request.header;
        let Target { node, vnode, owner, part, .. } = request.targets[index];
        instrumentation::target_contacted(cx, request, index);
        let deadline = request.propagated_deadline;
        let as_owner =
            owner.is_none() && (!exceeds_cluster_n || cx.placement().ring.holds(node, cx.shared.keys.segment(key)));
        if !cx.shared.has_plain_reads && vnode == 0 {
            self.record_read_sent(cx, id, node, part);
        }
        let message = || Message::Read { request: id, vnode, key, as_owner, part, deadline };
        if node == cx.id {
            self.ask_own_storage(cx, (op, attempt), message());
        } else {
            cx.out.send_with(Endpoint::node(node), op, attempt, message);
        }
    }

    /// Counts a replica's answer, and replies to the client once R have arrived. `siblings` is `None` if the replica
    /// failed.
    pub(super) fn on_read_reply(&mut self, cx: &mut Context, from: Replica, id: RequestId, siblings: Option<Siblings>) {
        let Some(request) = self.open.get_mut(id) else {
            cx.out.reach(self.open.stale_id_coverage_point(id));
            return;
        };
        // The network may have duplicated the answer.
        let Some(index) = request.record_response(from, siblings.is_some()) else { return };
        let target = &request.targets[index];
        let RequestState::Get(read) = &mut request.state else {
            return unreachable_with_unique_ids("only a get sends reads");
        };
        instrumentation::read_counted(cx, target, siblings.as_ref(), &mut request.counted);
        if !cx.shared.has_plain_answers {
            return self.on_extended_response(cx, id, index, siblings);
        }
        let Some(versions) = siblings else { return self.on_read_error(cx, id) };
        read.add_reply(target, versions);
        let count = read.replies.len();
        if request.replied {
            // A late answer only serves read repair.
            self.close(cx, id);
        } else if request.has_quorum() {
            self.reply_to_get(cx, id, count);
        }
    }

    /// Asks a stand-in in place of a replica that has failed. If R answers are then out of reach, the get fails without
    /// waiting for its timeout.
    #[cold]
    fn on_read_error(&mut self, cx: &mut Context, id: RequestId) {
        if self.open.get_mut(id).is_some_and(|request| !request.replied) {
            self.call_stand_ins(cx, id, ReplyState::Failed);
        }
        // If the stand-in is this node, it may have answered already.
        let Some(request) = self.open.get_mut(id).filter(|request| !request.replied) else { return };
        if !request.can_succeed() {
            admission::reply(cx, request, empty_reply(cx, Outcome::TooFewReplicas));
            self.open.discard(id);
        }
    }

    /// Reconciles the first `count` answers, and returns to the client the versions that no other version supersedes.
    pub(super) fn reply_to_get(&mut self, cx: &mut Context, id: RequestId, count: usize) {
        let scheme = cx.shared.config.versioning.scheme;
        let request = self.open.get_mut(id).expect("the request is open");
        let RequestState::Get(ReadState { replies, .. }) = &request.state else {
            unreachable!("only a get replies with versions")
        };
        let replies = &replies[..count];
        let siblings = reconcile(scheme, replies);
        let fastest = replies[0].0;
        cx.out.record_read(|| {
            let from = replies.iter().map(|(node, _)| *node).collect();
            NodeEvent::Gathered { op: request.header.op, key: request.header.key, from }
        });
        cx.out.record_answer(|| request.quorum_event(id, replies.iter().map(|(node, _)| *node)));
        admission::reply(cx, request, Message::GetReply { outcome: Outcome::Ok, fastest, siblings });
        self.after_reply(cx, id);
    }

    /// Handles the overall timeout of a get. A get that has not reached R fails, and repairs nothing.
    pub(super) fn on_get_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("a request with a live timer is open");
        if request.replied {
            // The client already has its reply, but stale replicas still need their repair.
            self.finish_get(cx, id);
            return;
        }
        cx.out.reach(CoveragePoint::ReadTimedOut);
        admission::reply(cx, request, empty_reply(cx, Outcome::Timeout));
        spares::discard_round_trips(self, id);
        spares::record_read_latency(self, cx, id);
        self.open.discard(id);
    }
}

/// Returns the versions in `replies` that no other version supersedes. Usually all replicas agree, and no clocks are
/// compared.
#[inline(always)]
fn reconcile(scheme: Scheme, replies: &[(NodeId, Siblings)]) -> Siblings {
    if mutant::is(Mutant::READ_RETURNS_FIRST_VALUE) {
        let first = replies.iter().find_map(|(_, versions)| versions.first());
        first.cloned().map_or_else(Siblings::new, Siblings::one)
    } else if replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1)) {
        replies[0].1.clone()
    } else {
        Siblings::merged(scheme, replies.iter().map(|(_, versions)| versions))
    }
}

/// Builds the reply to a get that ends with `outcome` and has no versions to return.
pub(super) fn empty_reply(cx: &Context, outcome: Outcome) -> Message {
    Message::GetReply { outcome, fastest: cx.id, siblings: Siblings::new() }
}
