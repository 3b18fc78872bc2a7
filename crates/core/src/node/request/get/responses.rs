//! Response handling for extended gets. A digest may differ from the value, Riak's "not found" may not count
//! towards R, an error may fail the get, and a blocking read repair holds the reply back.

use super::empty_reply;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::request::read::ReadAction;
use crate::node::request::tally::{ReplyState, RequestState};
use crate::node::request::{Requests, admission, profile, spares};
use crate::protocol::config::{NotFoundPolicy, ReadErrorPolicy};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::{Outcome, RequestId};
use crate::version::Siblings;

impl Requests {
    /// Handles the already counted response of the target at `index`. `siblings` is `None` if the target failed.
    #[inline(always)]
    pub(super) fn on_extended_response(
        &mut self,
        cx: &mut Context,
        id: RequestId,
        index: usize,
        siblings: Option<Siblings>,
    ) {
        let request = self.open.get_mut(id).expect("the request is open");
        let target = &mut request.targets.as_mut_slice()[index];
        let RequestState::Get(read) = &mut request.state else { unreachable!("the caller found a get") };
        // A get that waits for a blocking repair has its quorum already. Answers that arrive meanwhile are compared
        // after the reply.
        let is_decided = request.replied || read.blocking_repair.is_some();
        if let Some(versions) = siblings {
            let is_plain = request.level_state.is_none();
            let not_found = if is_plain { NotFoundPolicy::Counts } else { cx.shared.config.reads.not_found };
            // A late digest does not show which version is newer. ScyllaDB reads again to find out, and the model skips
            // that round.
            let needs_value = is_decided && !cx.shared.config.reads.compares_late_digests;
            read.record_response(target, versions, not_found, needs_value);
        }
        if target.reply_state != ReplyState::Answered {
            let reply_state = target.reply_state;
            self.on_uncounted_response(cx, id, reply_state);
        } else if is_decided {
            self.close(cx, id);
        } else if read.is_second_round || request.has_quorum() {
            self.decide(cx, id);
        }
    }

    /// Acts on the answers so far: keeps waiting, replies, begins a second round after a digest mismatch, or gives up.
    #[inline(always)]
    fn decide(&mut self, cx: &mut Context, id: RequestId) {
        // The coordinator may just have asked its own storage, whose immediate answer can decide the get.
        let Some(request) = self.open.get_mut(id).filter(|request| !request.replied) else { return };
        let RequestState::Get(read) = &request.state else { unreachable!("only a get counts the answers to reads") };
        if read.blocking_repair.is_some() {
            // The reply follows the acknowledgements of the blocking repair.
            return;
        }
        let action = if request.has_quorum() {
            if cx.shared.config.reads.digests { read.next_with_quorum(&request.targets) } else { ReadAction::Reply }
        } else {
            let config = &cx.shared.config;
            let n = request.level_state.as_ref().map_or_else(|| profile(cx, request.header.profile).n, |state| state.n);
            let rule = (config.reads.not_found, n);
            read.next_without_quorum(request, rule, config.versioning.scheme)
        };
        match action {
            ReadAction::Wait => {}
            ReadAction::Reply => self.repair_or_reply(cx, id),
            ReadAction::StartSecondRound => self.start_second_round(cx, id),
            ReadAction::Fail if spares::may_recover_by_hedge(cx, request) => {}
            ReadAction::ReplyNotFound | ReadAction::Fail => self.end_without_quorum(cx, id, action),
        }
    }

    /// Handles an error, or a "not found" that does not count towards R: asks another node if the configuration allows
    /// it, and checks whether the get can still succeed.
    #[cold]
    fn on_uncounted_response(&mut self, cx: &mut Context, id: RequestId, reply_state: ReplyState) {
        let request = self.open.get_mut(id).expect("the request is open");
        if !request.replied {
            if reply_state != ReplyState::Failed || cx.shared.config.reads.on_error == ReadErrorPolicy::Another {
                self.call_stand_ins(cx, id, reply_state);
            }
            self.decide(cx, id);
        } else if !cx.shared.reads_as_dynamo {
            self.close(cx, id);
        }
    }

    /// Replies immediately to a get that can no longer reach its quorum. The get has changed nothing, so the client can
    /// rely on this outcome.
    #[cold]
    fn end_without_quorum(&mut self, cx: &mut Context, id: RequestId, action: ReadAction) {
        let request = self.open.get_mut(id).expect("the request is open");
        let RequestState::Get(read) = &request.state else { unreachable!("only a get gives up before its timeout") };
        if request.targets.iter().any(|target| target.reply_state == ReplyState::NotFound) {
            cx.out.reach(CoveragePoint::TooManyNotFound);
        }
        let reply = if action == ReadAction::ReplyNotFound {
            let siblings = read.merged(cx.shared.config.versioning.scheme);
            Message::GetReply { outcome: Outcome::Ok, fastest: read.replies[0].0, siblings }
        } else if cx.shared.config.reads.on_error != ReadErrorPolicy::Another
            && request.targets.iter().any(|target| target.reply_state == ReplyState::Failed)
        {
            empty_reply(cx, Outcome::Refused)
        } else {
            empty_reply(cx, Outcome::TooFewReplicas)
        };
        admission::reply(cx, request, reply);
        if action != ReadAction::ReplyNotFound {
            spares::discard_round_trips(self, id);
        }
        // Dynamo repairs only after a read that has succeeded.
        if cx.shared.reads_as_dynamo { self.open.discard(id) } else { self.after_reply(cx, id) }
    }
}
