//! Reads that need not ask all replicas for their versions, as those of Dynamo's descendants do not.
//!
//! Such a read asks as many replicas as its level needs and keeps the others as spares: for one that fails or is late, and
//! for a speculative retry. With digests one replica sends the value and the others its hash; if they differ, all are asked
//! for the value in a second round. The reply and the repair are those of `get`.

use core::time::Duration;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::{Message, ReadPart};
use crate::node::outputs::{Asked, Wake};
use crate::node::request::get::{draws_repair, without_data};
use crate::node::request::hedge::{Buckets, HedgeDelay};
use crate::node::request::plan::{Plan, plan};
use crate::node::request::quorum::{self, Access};
use crate::node::request::selector::Question;
use crate::node::request::tally::{Detail, Request, Standing, Target, Work};
use crate::node::request::{Requests, ask, profile, profile_on, set_first_timer, set_later_timer};
use crate::protocol::config::{Fanout, Hedge, NotFound, Reads};
use crate::protocol::level::Scope;
use crate::protocol::marks::Mark;
use crate::protocol::note::Note;
use crate::protocol::operation::{Outcome, RequestId};
use crate::protocol::policy::Load;
use crate::version::{self, Siblings, Version};

type Targets = SmallVec<[Target; 4]>;

/// Splits replicas, the best first, into those to ask now, and spares.
fn choose(reads: Reads, replicas: Targets, detail: &mut Detail) -> Targets {
    let least = match reads.ask {
        Fanout::All => return replicas,
        Fanout::Needed => 0,
        Fanout::AtLeast(count) => usize::from(count),
    };
    let mut chosen = Targets::new();
    for replica in replicas {
        if detail.needs.lack(&replica, &chosen, |_| true) {
            chosen.push(replica);
        } else {
            detail.spares.push(replica);
        }
    }
    while chosen.len() < least && !detail.spares.is_empty() {
        chosen.push(detail.spares.remove(0));
    }
    chosen
}

/// Whether a target has answered, or still may within its time.
fn is_promising(target: &Target) -> bool {
    matches!(target.standing, Standing::Waiting | Standing::Answered)
}

/// What a replica is asked for that joins a read under way: a digest, unless the value is missing.
fn part_for_spare(reads: Reads, request: &Request, has_value: impl Fn(&Target) -> bool) -> ReadPart {
    let brings_value = |target: &Target| target.part == ReadPart::Data && has_value(target);
    match &request.detail {
        Some(detail) if detail.is_second_round => ReadPart::DataAgain,
        _ if reads.digests && request.targets.iter().any(brings_value) => ReadPart::Digest,
        _ => ReadPart::Data,
    }
}

/// A client reads, with a level or with other rules than Dynamo's.
pub(super) fn on_partial_get(requests: &mut Requests, cx: &mut Context, asked: Asked) {
    let (placement, reads) = (cx.placement(), cx.commons.config.reads);
    let Some(Plan { mut targets, next, mut detail }) = plan(cx, &placement, asked, Access::Read) else {
        cx.out.answer(asked, without_data(cx, Outcome::TooFewReplicas));
        return;
    };
    cx.stats.gets_coordinated += 1;
    if reads.ask != Fanout::All {
        targets.retain(|target| detail.needs.can_use(target));
    }
    requests.sort_replicas(cx, asked, &mut targets);
    let mut targets = choose(reads, targets, &mut detail);
    let may_hedge = !detail.spares.is_empty() && !detail.needs.has(Scope::EachRegion);
    let mut values = 1;
    if may_hedge && reads.hedge == Hedge::Always {
        cx.stats.hedged_reads += 1;
        targets.push(detail.spares.remove(0));
        // As in Cassandra, the value comes twice unless all replicas are asked.
        values += usize::from(!detail.spares.is_empty());
    }
    if reads.digests {
        targets.iter_mut().skip(values).for_each(|target| target.part = ReadPart::Digest);
    }
    let (profile, count) = (profile(cx, asked.profile), targets.len());
    let work = Work::Get { replies: SmallVec::new(), repairing: None, repairs: draws_repair(cx, asked) };
    let id = requests.open.insert(Request::new(asked, profile.r, cx.now, (targets, next), work).with(Some(detail)));
    set_first_timer(cx, id, profile.timeout);
    let delay = delay_of_hedge(requests, cx, profile.timeout);
    (0..count).for_each(|place| ask_target(requests, cx, id, place));
    if let Some(delay) = delay.filter(|delay| may_hedge && profile.timeout.is_none_or(|timeout| *delay <= timeout))
        && requests.open.get_mut(id).is_some_and(|request| !request.replied)
    {
        cx.out.wake(delay, Wake::Hedge(id));
    }
}

fn delay_of_hedge(requests: &mut Requests, cx: &Context, timeout: Option<Span>) -> Option<Span> {
    match cx.commons.config.reads.hedge {
        Hedge::Never | Hedge::Always => None,
        Hedge::After(delay) => Some(delay),
        Hedge::Percentile(rules) => requests
            .hedge_delay
            .get_or_insert_with(|| Box::new(HedgeDelay::new(rules, Buckets::Coarse, timeout, cx.now)))
            .at(cx.now),
    }
}

/// Sends the read to the target at a place, unless this node's own answer has ended it.
fn ask_target(requests: &mut Requests, cx: &mut Context, id: RequestId, place: usize) {
    let Some(request) = requests.open.get_mut(id) else { return };
    let (Asked { op, attempt, key, .. }, Target { node, owner, part, .. }) = (request.asked, request.targets[place]);
    // An operation with a larger N of its own also asks nodes that no ring makes owners.
    let as_owner = owner.is_none()
        && (profile(cx, request.asked.profile).n <= cx.commons.config.n
            || cx.placement().ring.holds(node, cx.commons.keys.segment(key)));
    requests.scores.iter_mut().for_each(|scores| scores.sent(cx.now, id, node));
    requests.selector.iter_mut().for_each(|selector| selector.sent(cx.now, Question::new(id, node, part)));
    requests.send(cx, node, (op, attempt), Message::Read { request: id, key, as_owner, part });
}

/// Asks the targets at these places in the course of a read. Each has the whole peer timeout for its answer.
fn ask_later(requests: &mut Requests, cx: &mut Context, id: RequestId, places: &[usize], sets_timer: bool) {
    let Some(request) = requests.open.get_mut(id) else { return };
    request.asked_later.extend(places.iter().map(|&place| (request.targets[place].node, cx.now)));
    if sets_timer {
        set_later_timer(cx, id, request);
    }
    places.iter().for_each(|&place| ask_target(requests, cx, id, place));
}

/// Speculative retry: a read that is still in its first round asks the next replica, once. Nothing is cancelled.
pub(in crate::node) fn on_hedge_time(requests: &mut Requests, cx: &mut Context, id: RequestId) {
    let Some(request) = requests.open.get_mut(id).filter(|request| !request.replied) else { return };
    let part = part_for_spare(cx.commons.config.reads, request, |target| target.standing == Standing::Answered);
    let (Some(detail), Work::Get { repairing: None, .. }) = (&mut request.detail, &request.work) else { return };
    if detail.is_second_round || detail.spares.len() <= usize::from(mutant::is(Mutant::M66)) {
        return;
    }
    let (spare, Asked { op, key, .. }) = (Target { part, ..detail.spares.remove(0) }, request.asked);
    cx.stats.hedged_reads += 1;
    cx.out.reach(Mark::ReadHedged);
    cx.out.note(|| Note::Hedged { op, key, to: spare.node });
    request.targets.push(spare);
    let place = request.targets.len() - 1;
    ask_later(requests, cx, id, &[place], true);
}

/// Asks spares, then stand-ins, in the place of targets of this standing, until those that may answer in time meet the
/// level and bring the value. Returns whether any was asked.
pub(super) fn call_spares(requests: &mut Requests, cx: &mut Context, id: RequestId, standing: Standing) -> bool {
    let (placement, reads) = (cx.placement(), cx.commons.config.reads);
    let Some(request) = requests.open.get_mut(id) else { return false };
    if matches!(request.work, Work::Get { repairing: Some(_), .. }) {
        return false;
    }
    let list = placement.ring.list(cx.commons.keys.segment(request.asked.key));
    let ask = ask(cx, list, profile_on(cx, &placement, request.asked.profile), Access::Read);
    let (first, mut unserved) = (request.targets.len(), request.unserved(standing).into_iter());
    loop {
        let part = part_for_spare(reads, request, is_promising);
        let Request { detail: Some(detail), targets, next, .. } = request else { break };
        let lacks_value = reads.digests && part == ReadPart::Data;
        let helps = |spare: &Target| lacks_value || detail.needs.lack(spare, targets, is_promising);
        if let Some(place) = detail.spares.iter().position(helps) {
            cx.out.reach(Mark::SpareAsked);
            targets.push(Target { part, ..detail.spares.remove(place) });
            continue;
        }
        let is_short = reads.ask == Fanout::All || lacks_value || !detail.needs.are_met(targets, is_promising);
        let Some((owner, is_tried)) = unserved.next().filter(|_| is_short && standing != Standing::NotFound) else {
            break;
        };
        let is_new = |node: NodeId| targets.iter().chain(&detail.spares).all(|target| target.node != node);
        if let Some((stand_in, after)) =
            quorum::next_in_place_of(ask, *next, owner, is_tried, |node| cx.trusts(node) && is_new(node))
        {
            cx.out.reach(if stand_in.owner.is_some() { Mark::StandInCalled } else { Mark::SuspectTriedAfterAll });
            *next = after;
            targets.push(Target { part, ..stand_in });
        }
    }
    let added: SmallVec<[usize; 4]> = (first..request.targets.len()).collect();
    let is_late = standing == Standing::TimedOut;
    cx.stats.asked_after_timeout += if is_late { added.len() as u64 } else { 0 };
    if !added.is_empty() {
        // After a timeout the caller sets the next timer.
        ask_later(requests, cx, id, &added, !is_late);
    }
    !added.is_empty()
}

/// A replica's answer to a read coordinated here; nothing if it has failed. `load` is the length of its queue, and its
/// service time.
#[inline(always)]
pub(in crate::node) fn on_read_answer(
    requests: &mut Requests,
    cx: &mut Context,
    from: NodeId,
    (id, part): (RequestId, ReadPart),
    siblings: Option<Siblings>,
    load: (u32, Span),
) {
    if cx.commons.has_plain_reads || is_awaited(requests, cx, from, (id, part), siblings.is_some().then_some(load)) {
        requests.on_read_reply(cx, from, id, siblings);
    }
}

/// Measures an answer, and says whether it is not one of the first round that comes in the second.
#[inline(never)]
fn is_awaited(
    requests: &mut Requests,
    cx: &Context,
    from: NodeId,
    (id, part): (RequestId, ReadPart),
    load: Option<(u32, Span)>,
) -> bool {
    if let Some(selector) = &mut requests.selector {
        let load =
            load.map(|(queue_length, service)| Load { queue_length, service_time: Duration::from_nanos(service.0) });
        selector.answered(cx.now, Question::new(id, from, part), load);
    }
    let detail = requests.open.get_mut(id).and_then(|request| request.detail.as_ref());
    let is_awaited = detail.is_none_or(|detail| detail.is_second_round == (part == ReadPart::DataAgain));
    if let Some(scores) = requests.scores.as_mut().filter(|_| is_awaited) {
        scores.answered(cx.now, id, from, load.is_none());
    }
    is_awaited
}

/// The target at a place has answered a read that has a detail.
pub(super) fn on_partial_reply(
    requests: &mut Requests,
    cx: &mut Context,
    id: RequestId,
    place: usize,
    held: Option<Siblings>,
) {
    let request = requests.open.get_mut(id).expect("the caller found it");
    let Work::Get { replies, repairing, .. } = &mut request.work else { return };
    let target = &mut request.targets[place];
    let is_decided = request.replied || repairing.is_some();
    if let Some(held) = held {
        if held.is_empty() && cx.commons.config.reads.not_found != NotFound::Counts {
            target.standing = Standing::NotFound;
        }
        // A late digest that differs does not tell which version is newer.
        if !is_decided || target.part != ReadPart::Digest {
            replies.push((target.node, held));
        }
    }
    if is_decided {
        return requests.close(cx, id);
    }
    let standing = target.standing;
    if standing != Standing::Answered {
        call_spares(requests, cx, id, standing);
    }
    decide(requests, cx, id);
}

/// Replies, repairs, begins the second round or gives up, if the answers so far say which.
fn decide(requests: &mut Requests, cx: &mut Context, id: RequestId) {
    let Some(request) = requests.open.get_mut(id).filter(|request| !request.replied) else { return };
    let Work::Get { replies, repairing: None, .. } = &request.work else { return };
    let of = |standing: Standing| request.targets.iter().filter(move |target| target.standing == standing);
    let is_value = |target: &Target| target.part != ReadPart::Digest;
    if request.enough() {
        let has_value = of(Standing::Answered).any(is_value);
        let is_value_due = request.targets.iter().any(|target| is_value(target) && target.standing.is_open());
        let are_equal = replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1));
        if of(Standing::Answered).all(is_value) || has_value && (are_equal || mutant::is(Mutant::M65)) {
            requests.answer_get(cx, id);
        } else if has_value || !is_value_due {
            ask_again(requests, cx, id);
        }
        return;
    }
    let (failed, not_found) = (of(Standing::Failed).count(), of(Standing::NotFound).count());
    let is_majority = cx.commons.config.reads.not_found == NotFound::Majority
        && failed + not_found + usize::from(mutant::is(Mutant::M81))
            > usize::from(profile(cx, request.asked.profile).n) / 2;
    if request.can_succeed() && !is_majority {
        return;
    }
    if not_found > 0 {
        cx.out.reach(Mark::TooManyNotFound);
    }
    let scheme = cx.commons.config.versioning.scheme;
    let merged = version::reconcile(scheme, replies.iter().map(|(_, held)| held.versions()));
    let is_missing =
        not_found > 0 && (failed == 0 || mutant::is(Mutant::M80)) && merged.iter().all(Version::is_tombstone);
    let reply = match is_missing {
        true => Message::GetReply { outcome: Outcome::Ok, fastest: replies[0].0, siblings: merged },
        false => without_data(cx, Outcome::TooFewReplicas),
    };
    cx.out.answer(request.asked, reply);
    requests.after_reply(cx, id);
}

/// The second round: all that were asked and have not failed are asked for the value.
fn ask_again(requests: &mut Requests, cx: &mut Context, id: RequestId) {
    let request = requests.open.get_mut(id).expect("the caller found it");
    let (Some(detail), Work::Get { replies, .. }) = (&mut request.detail, &mut request.work) else { return };
    let Asked { op, key, .. } = request.asked;
    cx.stats.digest_mismatches += 1;
    cx.out.reach(Mark::DigestsDiffer);
    cx.out.note(|| Note::DigestsDiffer { op, key });
    (detail.is_second_round, request.counted) = (true, 0);
    replies.clear();
    let mut places = SmallVec::<[usize; 4]>::new();
    for (place, target) in request.targets.iter_mut().enumerate() {
        if !matches!(target.standing, Standing::Failed | Standing::Replaced) {
            (target.standing, target.part) = (Standing::Waiting, ReadPart::DataAgain);
            places.push(place);
        }
    }
    ask_later(requests, cx, id, &places, true);
}

/// A read has its outcome: its latency is a sample for the delay of hedges.
#[inline(always)]
pub(super) fn measure_read(requests: &mut Requests, cx: &Context, id: RequestId) {
    if let Some(delay) = &mut requests.hedge_delay
        && let Some(request) = requests.open.get_mut(id)
    {
        delay.record(cx.now, cx.now.since(request.began_at));
    }
}
