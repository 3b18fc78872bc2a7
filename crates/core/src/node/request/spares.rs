//! Spares: the replicas that a get does not ask at first. Dynamo's descendants ask only as many replicas as the
//! consistency level needs. A spare is asked when a target fails or times out, or in a speculative retry (a hedge).

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::context::PeriodicTask;
use crate::node::message::ReadPart;
use crate::node::outputs::{BackgroundTimer, RequestHeader};
use crate::node::request::hedge::{BucketResolution, HedgeDelay};
use crate::node::request::plan::RequestPlan;
use crate::node::request::quorum::{self, Access};
use crate::node::request::read::ReadState;
use crate::node::request::round_trips::RoundTrips;
use crate::node::request::tally::{LevelState, ReplyState, Request, RequestState, Target, Targets};
use crate::node::request::{Requests, order, profile_on, target_rules};
use crate::protocol::config::{Fanout, Hedge, HedgeSamples, ReadConfig, ReadErrorPolicy, ReadOrder};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::level::Scope;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;

/// Returns the replicas to ask now, and stores the rest as spares. `replicas` must be sorted best first.
fn choose(reads: ReadConfig, replicas: Targets, level_state: &mut LevelState) -> Targets {
    let min_targets = match reads.ask {
        Fanout::All => return replicas,
        Fanout::Needed => 0,
        Fanout::AtLeast(count) => usize::from(count),
    };
    let mut chosen = Targets::new();
    for &replica in &replicas {
        if level_state.quotas.would_help(&replica, &chosen, |_| true) {
            chosen.push(replica);
        } else {
            level_state.spares.push(replica);
        }
    }
    while chosen.len() < min_targets && !level_state.spares.is_empty() {
        chosen.push(level_state.spares.remove(0));
    }
    chosen
}

/// Whether a target has answered successfully, or is awaited and has not timed out.
fn may_succeed(target: &Target) -> bool {
    matches!(target.reply_state, ReplyState::Waiting | ReplyState::Answered)
}

/// Decides whether a spare is asked for the value or for a digest. In the first round of a digest read, a digest is
/// enough if another target supplies the value.
fn part_for_spare(reads: ReadConfig, request: &Request, has_value: impl Fn(&Target) -> bool) -> ReadPart {
    let brings_value = |target: &Target| target.part == ReadPart::Data && has_value(target);
    match &request.state {
        RequestState::Get(ReadState { is_second_round: true, .. }) => ReadPart::DataAfterMismatch,
        _ if reads.digests && request.targets.iter().any(brings_value) => ReadPart::Digest,
        _ => ReadPart::Data,
    }
}

/// Reduces the targets of `plan` to the replicas that are asked first, decides which of them send digests, and keeps
/// the rest as spares. Returns whether a speculative retry is possible.
pub(super) fn reserve_spares(
    requests: &mut Requests,
    cx: &mut Context,
    header: RequestHeader,
    plan: &mut RequestPlan,
) -> bool {
    let reads = cx.shared.config.reads;
    let RequestPlan { targets, level_state, .. } = plan;
    let drop_useless = |targets: &mut Targets| {
        if reads.ask != Fanout::All {
            targets.retain(|target| level_state.quotas.counts_target(target));
        }
    };
    if let ReadOrder::Latency { .. } = reads.order {
        // Sort before filtering, as Cassandra does (`ReplicaPlans.forRead`), because it affects the result. If reads
        // stay in the local region, remote replicas have no latency samples and keep the best score, 0. Compared with
        // them, any local replica with a higher score exceeds the badness threshold, so the snitch sorts all replicas
        // by latency instead of keeping them in order of proximity.
        requests.sort_replicas(cx, header, targets);
        drop_useless(targets);
    } else {
        drop_useless(targets);
        requests.sort_replicas(cx, header, targets);
    }
    *targets = choose(reads, std::mem::take(targets), level_state);
    let may_hedge = !level_state.spares.is_empty() && !level_state.quotas.has_scope(Scope::EachRegion);
    let mut full_reads = 1;
    if may_hedge && reads.hedge == Hedge::Always {
        cx.stats.hedged_reads += 1;
        targets.push(level_state.spares.remove(0));
        // As in Cassandra, two replicas send the full value unless all replicas are asked.
        full_reads += usize::from(!level_state.spares.is_empty());
    }
    if reads.digests {
        for target in targets.iter_mut().skip(full_reads) {
            target.part = ReadPart::Digest;
        }
    }
    may_hedge
}

/// Schedules the speculative retry of a get, unless the get is already answered.
pub(super) fn schedule_hedge(requests: &mut Requests, cx: &mut Context, id: RequestId, delay: Span) {
    if requests.open.get_mut(id).is_some_and(|request| !request.replied) {
        cx.out.set_background_timer(delay, BackgroundTimer::Hedge(id));
    }
}

/// Whether a get whose targets cannot meet its level waits for its speculative retry, because the spare would suffice.
/// Source: ScyllaDB's `digest_read_resolver::on_error`.
#[cold]
pub(super) fn may_recover_by_hedge(cx: &Context, request: &Request) -> bool {
    let (Some(level_state), RequestState::Get(read)) = (&request.level_state, &request.state) else { return false };
    if cx.shared.config.reads.on_error != ReadErrorPolicy::Hedge || !read.awaits_hedge || read.is_second_round {
        return false;
    }
    let targets: Targets = request.targets.iter().chain(level_state.spares.first()).copied().collect();
    let may_count = |target: &Target| target.reply_state.is_outstanding() || target.reply_state == ReplyState::Answered;
    !level_state.spares.is_empty() && level_state.quotas.is_satisfied(&targets, may_count)
}

/// Returns the speculative retry delay for a get that begins now, or `None` if no retry is to be scheduled.
pub(super) fn hedge_delay(
    requests: &mut Requests,
    cx: &Context,
    op: OpId,
    targets: &[Target],
    timeout: Option<Span>,
) -> Option<Span> {
    match cx.shared.config.reads.hedge {
        Hedge::Never | Hedge::Always => None,
        Hedge::After(delay) => Some(delay),
        Hedge::Percentile(rules) => {
            let new = || {
                let phase = cx.initial_offset(PeriodicTask::HedgeRenewal, rules.every);
                let cold = HedgeDelay::new(rules, BucketResolution::Coarse, timeout, cx.now).with_phase(phase, cx.now);
                let is_permanent = cx.shared.tail_latencies.as_ref().map(|reads| reads.replace_measurements);
                Box::new(match is_permanent.filter(|is_permanent| *is_permanent || cx.disk.incarnation == 0) {
                    Some(is_permanent) => cold.with_warm_start(is_permanent),
                    None => cold,
                })
            };
            let delay = requests.hedge_delay.get_or_insert_with(new);
            if let Some(reads) = &cx.shared.tail_latencies {
                let read = (cx.id, cx.is_client_coordinator(), op);
                let replicas = targets.iter().map(|target| target.node);
                // A later hedge would be unlikely to finish before the timeout.
                let max_delay = timeout.map_or(Span::MAX, |timeout| Span(timeout.0 / 2));
                delay.record_estimate(|| reads.estimate(&cx.shared.geography, cx.now, read, replicas).min(max_delay));
            }
            if rules.of == HedgeSamples::Replies {
                let new = || Box::new(RoundTrips::new(timeout.unwrap_or(order::FALLBACK_TIMEOUT)));
                requests.round_trips.get_or_insert_with(new);
            }
            delay.delay_at(cx.now)
        }
    }
}

/// Performs the speculative retry: a get that is still in its first round asks the best spare. The earlier reads are
/// not cancelled.
pub(in crate::node) fn on_hedge_timer(requests: &mut Requests, cx: &mut Context, id: RequestId) {
    // The reply to the client does not cancel this timer.
    let Some(request) = requests.open.get_mut(id).filter(|request| !request.replied) else { return };
    let part = part_for_spare(cx.shared.config.reads, request, |target| target.reply_state == ReplyState::Answered);
    let (Some(level_state), RequestState::Get(read)) = (&mut request.level_state, &mut request.state) else {
        unreachable!("only an extended get is hedged")
    };
    read.awaits_hedge = false;
    let withheld = usize::from(mutant::is(Mutant::WITHHOLDS_LAST_SPARE));
    let has_spare = level_state.spares.len() > withheld;
    if read.blocking_repair.is_some() || read.is_second_round || !has_spare {
        return;
    }
    let spare = Target { part, ..level_state.spares.remove(0) };
    let RequestHeader { op, key, .. } = request.header;
    cx.stats.hedged_reads += 1;
    cx.out.reach(CoveragePoint::ReadHedged);
    cx.out.report(|| NodeEvent::Hedged { op, key, to: spare.node });
    request.targets.push(spare);
    let index = request.targets.len() - 1;
    requests.send_additional_reads(cx, id, &[index], true);
}

/// Replaces the targets in the given reply state, first with spares and then with stand-ins, until the remaining
/// targets can meet the consistency level and supply the full value. Returns whether any node was asked.
pub(super) fn fail_over_to_spares(
    requests: &mut Requests,
    cx: &mut Context,
    id: RequestId,
    reply_state: ReplyState,
) -> bool {
    let placement = cx.placement();
    let reads = cx.shared.config.reads;
    let request = requests.open.get_mut(id).expect("the request is open");
    if matches!(request.state, RequestState::Get(ReadState { blocking_repair: Some(_), .. })) {
        return false;
    }
    let list = placement.ring.list(cx.shared.keys.segment(request.header.key));
    let rules = target_rules(cx, list, profile_on(cx, &placement, request.header.profile), Access::Read);
    let first = request.targets.len();
    let mut needing_stand_in = request.owners_needing_stand_in(reply_state).into_iter();
    loop {
        let part = part_for_spare(reads, request, may_succeed);
        let Request { level_state: Some(level_state), targets, next_stand_in: next, .. } = request else {
            unreachable!("only an extended get calls spares")
        };
        let lacks_value = reads.digests && part == ReadPart::Data;
        let helps = |spare: &Target| lacks_value || level_state.quotas.would_help(spare, targets, may_succeed);
        if let Some(index) = level_state.spares.iter().position(helps) {
            cx.out.reach(CoveragePoint::SpareAsked);
            targets.push(Target { part, ..level_state.spares.remove(index) });
            continue;
        }
        let needs_more =
            reads.ask == Fanout::All || lacks_value || !level_state.quotas.is_satisfied(targets, may_succeed);
        if !needs_more || reply_state == ReplyState::NotFound {
            break;
        }
        let Some(owner) = needing_stand_in.next() else { break };
        let is_tried = targets.iter().any(|target| target.node == owner);
        // After a ring change, the search may pass an owner that was left out because its answer does not count.
        let is_useless_owner = |node: NodeId| {
            list.iter().take(rules.n).any(|&other| other == node)
                && !level_state.quotas.counts_target(&quorum::make_target(rules, node, None))
        };
        let is_new = |node: NodeId| {
            targets.iter().chain(&level_state.spares).all(|target| target.node != node) && !is_useless_owner(node)
        };
        if let Some((stand_in, after)) =
            quorum::next_stand_in_for(rules, *next, owner, is_tried, |node| cx.trusts(node) && is_new(node))
        {
            cx.out.reach(if stand_in.owner.is_some() {
                CoveragePoint::StandInCalled
            } else {
                CoveragePoint::SuspectTriedAfterAll
            });
            *next = after;
            request.add_target(Target { part, ..stand_in });
        }
    }
    let added: SmallVec<usize, 4> = (first..request.targets.len()).collect();
    let timed_out = reply_state == ReplyState::TimedOut;
    if timed_out {
        cx.stats.asked_after_timeout += added.len() as u64;
    }
    if !added.is_empty() {
        // After a timeout the caller sets the next timer.
        requests.send_additional_reads(cx, id, &added, !timed_out);
    }
    !added.is_empty()
}

/// Records the latency of a get that has just succeeded or failed, as a sample for the delay of speculative retries.
#[inline(always)]
pub(super) fn record_read_latency(requests: &mut Requests, cx: &Context, id: RequestId) {
    if let Some(delay) = &mut requests.hedge_delay {
        let request = requests.open.get_mut(id).expect("the request is open");
        let sample = match &mut requests.round_trips {
            Some(trips) => trips.finish(id),
            None => Some(cx.now.since(request.started_at)),
        };
        if let Some(sample) = sample {
            delay.record(cx.now, sample);
        }
    }
}

/// Discards the round trips of a failed get, so that they are not sampled.
pub(super) fn discard_round_trips(requests: &mut Requests, id: RequestId) {
    if let Some(trips) = &mut requests.round_trips {
        trips.finish(id);
    }
}
