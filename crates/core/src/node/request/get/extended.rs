//! Extensions to Dynamo's get: consistency levels, spares and digests. In a digest read one replica sends
//! the value and the others send its hash. If they differ, a second round asks all of them for the value.

use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::outputs::RequestHeader;
use crate::node::request::get::empty_reply;
use crate::node::request::quorum::Access;
use crate::node::request::read::ReadState;
use crate::node::request::repair::should_repair;
use crate::node::request::tally::{Request, RequestState};
use crate::node::request::{Requests, plan, profile, set_later_timer, spares};
use crate::protocol::config::QuorumSettings;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::Placement;

impl Requests {
    /// Begins a get that has a consistency level, or that uses features beyond the Dynamo paper.
    #[inline(always)]
    pub(super) fn coordinate_extended_get(
        &mut self,
        cx: &mut Context,
        placement: &Placement,
        profile: QuorumSettings,
        header: RequestHeader,
        arrived_at: SimTime,
    ) {
        let Some(mut plan) = plan::plan(cx, placement, header, Access::Read) else {
            let config = &cx.shared.config;
            let region = cx.shared.geography.region_of(cx.id, header.op);
            let finds_nothing = config.reads.needs_no_answer(profile.read_level, &config.per_region, region);
            let outcome = if finds_nothing { Outcome::Ok } else { Outcome::TooFewReplicas };
            return cx.out.reply_to_client(header, empty_reply(cx, outcome));
        };
        let may_hedge = spares::reserve_spares(self, cx, header, &mut plan);
        // A read that cannot hedge still contributes to the hedge delay estimate.
        let delay = spares::hedge_delay(self, cx, header.op, &plan.targets, profile.timeout);
        let hedge_after = delay.filter(|&delay| may_hedge && profile.timeout.is_none_or(|timeout| delay <= timeout));
        let target_count = plan.targets.len();
        let state = RequestState::Get(ReadState {
            awaits_hedge: hedge_after.is_some(),
            ..ReadState::new(should_repair(cx, header))
        });
        let request = Request::new(header, profile.r, cx.now, (plan.targets, plan.next_stand_in), state);
        let id = self.open.insert(request.with_level(plan.level_state));
        self.admit(cx, id, arrived_at);
        self.start_get(cx, id, profile, target_count);
        if let Some(delay) = hedge_after {
            spares::schedule_hedge(self, cx, id, delay);
        }
    }

    /// Sends the read to the targets at `indices` after the get has begun. Each of them has a full peer
    /// timeout for its answer.
    pub(in crate::node::request) fn send_additional_reads(
        &mut self,
        cx: &mut Context,
        id: RequestId,
        indices: &[usize],
        sets_timer: bool,
    ) {
        let request = self.open.get_mut(id).expect("the request is open");
        request.late_targets.extend(indices.iter().map(|&index| (request.targets[index].replica(), cx.now)));
        if sets_timer {
            set_later_timer(cx, id, request);
        }
        let exceeds_cluster_n = profile(cx, request.header.profile).n > cx.shared.config.n;
        for &index in indices {
            self.ask_target(cx, id, index, exceeds_cluster_n);
        }
    }

    /// Begins the second round of a digest read, in which every target that has not failed is asked for the full value.
    #[cold]
    pub(super) fn start_second_round(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("the request is open");
        let RequestHeader { op, key, .. } = request.header;
        let RequestState::Get(read) = &mut request.state else { unreachable!("only a get has a second round") };
        cx.stats.digest_mismatches += 1;
        cx.out.reach(CoveragePoint::DigestsDiffer);
        cx.out.report(|| NodeEvent::DigestsDiffer { op, key });
        request.counted = 0;
        let indices = read.start_second_round(&mut request.targets);
        self.send_additional_reads(cx, id, &indices, true);
    }
}
