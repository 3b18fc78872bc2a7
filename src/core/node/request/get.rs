//! Coordinating a read (Dynamo §4.5, §5): ask the first N, wait for R, reconcile, reply; wait a little for the
//! late answers and repair who was stale.

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, tag, unit};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::{Message, ReadPart};
use crate::node::outputs::{Asked, Timer};
use crate::node::request::quorum::{self, Access};
use crate::node::request::repair::plan_repairs;
use crate::node::request::tally::{Repairing, Request, Standing, Target, Work};
use crate::node::request::{Requests, ask, profile, profile_on, reaping, set_first_timer};
use crate::protocol::config::RepairMode;
use crate::protocol::marks::Mark;
use crate::protocol::note::Note;
use crate::protocol::operation::{Outcome, RequestId};
use crate::version::{self, Siblings};

/// The answer to a read that has found nothing out.
pub(super) fn without_data(cx: &Context, outcome: Outcome) -> Message {
    Message::GetReply { outcome, fastest: cx.id, siblings: Siblings::new() }
}

/// How long late answers are waited for.
pub(super) fn late_wait(cx: &Context) -> Span {
    cx.commons.config.read_repair.map_or(Span::ZERO, |repair| repair.wait)
}

/// Whether a read repairs what it finds stale.
#[inline(always)]
pub(super) fn draws_repair(cx: &Context, Asked { op, attempt, .. }: Asked) -> bool {
    cx.commons.config.read_repair.is_some_and(|repair| {
        let bits = || cx.commons.draws.bits(Purpose::ReadRepair, cx.commons.luck(op), tag(0, 0, attempt));
        repair.chance >= 1.0 || unit(bits()) < repair.chance
    })
}

impl Requests {
    pub(in crate::node) fn on_get(&mut self, cx: &mut Context, asked: Asked) {
        let Asked { op, attempt, key, .. } = asked;
        let placement = cx.placement();
        let profile = profile_on(cx, &placement, asked.profile);
        let list = placement.ring.list(cx.commons.keys.segment(key));
        cx.count_passed_over(list, profile.n);
        if !cx.commons.has_plain_reads || profile.read_level.is_some() {
            return super::spares::on_partial_get(self, cx, asked);
        }
        let planned = quorum::plan(ask(cx, list, profile, Access::Read), |node| cx.trusts(node));
        let Some((targets, next)) = planned else {
            cx.out.answer(asked, without_data(cx, Outcome::TooFewReplicas));
            return;
        };
        cx.stats.gets_coordinated += 1;
        let repairs = draws_repair(cx, asked);
        let (count, owners) = (targets.len(), &list[..list.len().min(placement.ring.replicas() as usize)]);
        let work = Work::Get { replies: SmallVec::new(), repairing: None, repairs };
        let id = self.open.insert(Request::new(asked, profile.r, cx.now, (targets, next), work));
        set_first_timer(cx, id, profile.timeout);
        for index in 0..count {
            // This node's own answer may come at once, and be all that was waited for.
            let Some(request) = self.open.get_mut(id) else { break };
            let Target { node, owner, .. } = request.targets[index];
            // An operation with a larger N of its own also asks nodes that no ring makes owners.
            let as_owner = owner.is_none() && (usize::from(profile.n) <= owners.len() || owners.contains(&node));
            self.send(cx, node, (op, attempt), Message::Read { request: id, key, as_owner, part: ReadPart::Data });
        }
    }

    /// Counts the answer of a replica; nothing if it has failed.
    pub(super) fn on_read_reply(&mut self, cx: &mut Context, from: NodeId, id: RequestId, siblings: Option<Siblings>) {
        let Some(request) = self.open.get_mut(id) else {
            cx.out.reach(self.open.mark_of_stray(id));
            return;
        };
        let Some(index) = request.add(from, siblings.is_some()) else { return };
        let is_stand_in = request.targets[index].owner.is_some();
        if mutant::is(Mutant::M36) && is_stand_in {
            request.counted += 1;
        }
        if is_stand_in && siblings.as_ref().is_some_and(|held| !held.is_empty()) {
            cx.out.reach(Mark::ReadByStandIn);
        }
        if request.detail.is_some() {
            return super::spares::on_partial_reply(self, cx, id, index, siblings);
        }
        let Work::Get { replies, repairing, .. } = &mut request.work else { return };
        let Some(siblings) = siblings else {
            if !request.replied {
                self.call_stand_ins(cx, id, Standing::Failed);
                self.give_up_early(cx, id);
            }
            return;
        };
        replies.push((from, siblings));
        // A read that blocks on its repair has enough already; who answers meanwhile is looked at when it is over.
        let is_repairing = repairing.is_some();
        if !request.replied && !is_repairing && request.enough() {
            self.answer_get(cx, id);
        } else {
            self.close(cx, id);
        }
    }

    /// Enough answers are in: reconcile and reply, or first repair if the read blocks on that.
    pub(super) fn answer_get(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("the caller found it");
        let Work::Get { replies, repairing, repairs } = &mut request.work else { return };
        let is_blocking =
            *repairs && cx.commons.config.read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
        let count = replies.len();
        if is_blocking && !replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1)) {
            let plan = plan_repairs(cx, &request.targets, replies);
            if !plan.is_empty() {
                *repairing = Some(Box::new(Repairing { due: Vec::new(), replies: count }));
                let asked = request.asked;
                cx.out.reach(Mark::BlockingRepairWaited);
                self.send_repairs(cx, id, asked, plan);
                return;
            }
        }
        self.reply_to_get(cx, id, count);
    }

    /// Replies with what the first so many answers hold.
    pub(super) fn reply_to_get(&mut self, cx: &mut Context, id: RequestId, count: usize) {
        let scheme = cx.commons.config.versioning.scheme;
        let request = self.open.get_mut(id).expect("the caller found it");
        let Work::Get { replies, .. } = &request.work else { return };
        let replies = &replies[..count];
        let siblings = if mutant::is(Mutant::M04) {
            let first = replies.iter().find_map(|(_, held)| held.first());
            first.cloned().map_or_else(Siblings::new, Siblings::one)
        } else if replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1)) {
            replies[0].1.clone()
        } else {
            version::reconcile(scheme, replies.iter().map(|(_, held)| held.versions()))
        };
        let fastest = replies[0].0;
        cx.out.note_read(|| {
            let from = replies.iter().map(|(node, _)| *node).collect();
            Note::Gathered { op: request.asked.op, key: request.asked.key, from }
        });
        cx.out.note_answer(|| request.counted_answers(id, replies.iter().map(|(node, _)| *node)));
        cx.out.answer(request.asked, Message::GetReply { outcome: Outcome::Ok, fastest, siblings });
        self.after_reply(cx, id);
    }

    /// The client has its answer. A read that repairs waits a little for the late replicas.
    #[inline(always)]
    pub(super) fn after_reply(&mut self, cx: &mut Context, id: RequestId) {
        super::spares::measure_read(self, cx, id);
        let request = self.open.get_mut(id).expect("the caller found it");
        request.replied = true;
        if matches!(request.work, Work::Get { repairs: true, .. }) && request.is_waiting() {
            // The peers' timeout comes first as a rule, and sees to the rest of the wait; see `on_peer_timeout`.
            let (began_at, wait) = (request.began_at, late_wait(cx));
            let timeout = profile(cx, request.asked.profile).timeout;
            let is_first = |peer: Span| {
                timeout.is_none_or(|timeout| peer < timeout)
                    && began_at + peer > cx.now
                    && began_at + peer <= cx.now + wait
            };
            request.replied_at = cx.now;
            if !cx.commons.config.coordination.peer_timeout.is_some_and(is_first) {
                cx.out.set_timer(wait, Timer::Late(id));
            }
        }
        self.close(cx, id);
    }

    /// Ends a read that has been answered: late answers have had their time. Whoever was stale is repaired.
    pub(in crate::node) fn finish_get(&mut self, cx: &mut Context, id: RequestId) {
        let Some(request) = self.open.get_mut(id) else { return };
        let Work::Get { replies, repairs, .. } = &request.work else { return };
        if !cx.commons.has_plain_reads {
            reaping::order(cx, request.asked, replies);
        }
        if !*repairs || replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1)) {
            self.open.end(id);
            return;
        }
        let request = self.open.remove(id).expect("it was there just now");
        let Work::Get { replies, .. } = request.work else { return };
        if let [(_, one), (_, two), (_, three), ..] = &replies[..]
            && !one.same(two)
            && !two.same(three)
            && !one.same(three)
        {
            cx.out.reach(Mark::ThreeAnswersDiffer);
        }
        let plan = plan_repairs(cx, &request.targets, &replies);
        self.send_repairs(cx, id, request.asked, plan);
    }

    /// A read that cannot succeed any more fails at once. It changed nothing, so the client may believe that.
    fn give_up_early(&mut self, cx: &mut Context, id: RequestId) {
        if let Some(request) = self.open.get_mut(id)
            && !request.replied
            && !request.can_succeed()
        {
            cx.out.answer(request.asked, without_data(cx, Outcome::TooFewReplicas));
            self.open.end(id);
        }
    }

    /// The read's own timeout.
    pub(super) fn on_get_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let Some(request) = self.open.get_mut(id) else { return };
        if request.replied {
            // The client has its answer; what it found stale is repaired all the same.
            self.finish_get(cx, id);
            return;
        }
        cx.out.reach(Mark::ReadTimedOut);
        cx.out.answer(request.asked, without_data(cx, Outcome::Timeout));
        super::spares::measure_read(self, cx, id);
        self.open.end(id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::KeyId;
    use crate::kernel::time::SimTime;
    use crate::node::testing::{Fate, World, config};
    use crate::protocol::config::{ProfileId, ReadRepair, StandIns};
    use crate::version::{Value, Version};

    /// Four nodes whose reads wait for what they repair, a key, its owners, and the node that does not own it.
    fn world() -> (World, KeyId, Vec<u32>, u32) {
        let mut config = config(3);
        config.read_repair = Some(ReadRepair {
            mode: RepairMode::Blocking,
            wait: Span::from_ms(500),
            chance: 1.0,
            stand_ins: StandIns::Repaired,
        });
        let mut world = World::new(config, 4, 16);
        let key = world.add_keys(1)[0];
        let placement = world.commons.placement(&world.nodes[0].view().clone());
        let owners = placement.ring.replicas_of(world.commons.keys.segment(key), 3);
        let owners: Vec<u32> = owners.iter().map(|node| node.0).collect();
        let other = (0..4).find(|node| !owners.contains(node)).expect("there are four nodes");
        (world, key, owners, other)
    }

    fn read(world: &mut World, at: u32, key: KeyId) {
        world.ask(at, Message::Get { key, profile: ProfileId(0) });
    }

    /// What was in the one reply, and when it came.
    fn reply(world: &World) -> (SimTime, Vec<Version>) {
        let [(at, _, Message::GetReply { outcome: Outcome::Ok, siblings, .. })] = &world.replies[..] else {
            panic!("one good reply, not {:?}", world.replies)
        };
        (*at, siblings.iter().cloned().collect())
    }

    #[test]
    fn an_answer_that_comes_during_a_repair_is_not_taken_for_repaired() {
        for newer in [true, false] {
            let (mut world, key, owners, other) = world();
            let first = world.version(owners[0], &[], Value::Blob(1));
            let second = world.version(owners[1], std::slice::from_ref(&first), Value::Blob(2));
            let third = world.version(owners[2], std::slice::from_ref(&second), Value::Blob(3));
            world.preload(owners[0], key, &first);
            world.preload(owners[1], key, &second);
            world.preload(owners[2], key, if newer { &third } else { &first });
            // The answers of the first two are enough; the third comes while the first is repaired.
            read(&mut world, other, key);
            world.run_for(Span::from_ms(20));
            // Two replicas hold the second version by then; the third version may be on one only.
            assert_eq!(reply(&world), (SimTime::ZERO + Span::from_ms(4), vec![second.clone()]), "newer: {newer}");
            let newest = if newer { third } else { second };
            for owner in owners {
                assert_eq!(world.held(owner, key).iter().collect::<Vec<_>>(), [&newest], "newer: {newer}");
            }
        }
    }

    #[test]
    fn a_repair_that_is_acknowledged_twice_stands_for_no_other() {
        let (mut world, key, owners, other) = world();
        let one = world.version(owners[0], &[], Value::Blob(1));
        let two = world.version(owners[1], &[], Value::Blob(2));
        world.preload(owners[0], key, &one);
        world.preload(owners[1], key, &two);
        // Three questions, three answers, two repairs: the second is slow, and what the first is answered comes twice.
        world.fates = [(5, Fate::Lost), (7, Fate::Late(Span::from_ms(50))), (8, Fate::Twice(Span::from_ms(5)))].into();
        read(&mut world, other, key);
        world.run_for(Span::from_ms(40));
        assert!(world.replies.is_empty(), "one replica has not been repaired yet");
        world.run_for(Span::from_ms(40));
        let (at, mut siblings) = reply(&world);
        assert_eq!(at, SimTime::ZERO + Span::from_ms(54));
        siblings.sort_by_key(Version::write);
        assert_eq!(siblings, [one, two]);
    }
}
