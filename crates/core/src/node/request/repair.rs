//! Read repair (Dynamo §5). After its reply, a get waits briefly for late answers, and then sends stale replicas the
//! versions that they lack. With blocking read repair, as in Cassandra, the repair comes before the reply.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, tag, unit};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::{Message, Put};
use crate::node::outputs::{RequestHeader, Timer};
use crate::node::request::read::{BlockingRepair, ReadState};
use crate::node::request::tally::RequestState;
use crate::node::request::{Requests, profile, reaping, spares, unreachable_with_unique_ids, versions};
use crate::protocol::config::{RepairMode, StandIns};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{RequestId, write_id};
use crate::version::{self, Siblings, Version};

/// The versions that read repair sends to one stale replica.
struct Repair {
    to: NodeId,
    /// If the replica is a stand-in, the owner that it stands in for.
    owner: Option<NodeId>,
    lacking: Siblings,
}

/// Decides at random whether this get performs read repair, with the configured probability.
#[inline(always)]
pub(super) fn should_repair(cx: &Context, RequestHeader { op, attempt, .. }: RequestHeader) -> bool {
    cx.shared.config.read_repair.is_some_and(|repair| {
        let bits = || cx.shared.draws.bits(Purpose::ReadRepair, cx.shared.draw_key(op), tag(0, 0, attempt));
        let scripted = || if repair.chance > 0.0 { cx.shared.scripted_choices(op)?.read_repair } else { None };
        repair.chance >= 1.0 || scripted().unwrap_or_else(|| unit(bits()) < repair.chance)
    })
}

/// Returns how long a get waits for late answers after its reply, so that read repair covers those replicas too.
pub(super) fn late_response_timeout(cx: &Context) -> Span {
    cx.shared.config.read_repair.map_or(Span::ZERO, |repair| repair.wait)
}

/// Determines which replica lacks which versions. A stand-in's answer helps to find the newest versions, even if
/// stand-ins are not repaired.
fn plan_repairs(cx: &mut Context, ReadState { replies, stand_ins, .. }: &ReadState) -> Vec<Repair> {
    let skips_stand_ins = cx.shared.config.read_repair.is_some_and(|repair| repair.stand_ins == StandIns::PassedOver);
    let mut plan = Vec::new();
    for (index, lacking) in version::read_repair_plan(cx.shared.config.versioning.scheme, replies) {
        let to = replies[index].0;
        let owner = stand_ins.iter().find(|(reply_index, _)| *reply_index == index).map(|(_, owner)| *owner);
        if replies.iter().any(|(node, _)| Some(*node) == owner) {
            // The owner has answered after all and is repaired directly. It needs no hint.
            continue;
        }
        if owner.is_some() {
            cx.out.reach(if skips_stand_ins {
                CoveragePoint::StandInNotRepaired
            } else {
                CoveragePoint::StandInRepaired
            });
        }
        if owner.is_none() || !skips_stand_ins {
            plan.push(Repair { to, owner, lacking });
            if mutant::is(Mutant::REPAIRS_ONE_REPLICA) {
                break;
            }
        }
    }
    plan
}

/// Injects a seeded bug that turns each version of a repair plan into a new write that this node coordinates.
fn reissue_with_new_dots(cx: &mut Context, header: RequestHeader, mut plan: Vec<Repair>) -> Vec<Repair> {
    let key = header.key;
    let mut reissued: Vec<(Version, Version)> = Vec::new();
    for Repair { lacking, .. } in &mut plan {
        for version in lacking.clone().iter() {
            if !reissued.iter().any(|(old, _)| old == version) {
                let value = version.value().clone();
                let context = Siblings::one(version.clone());
                let put = Put { value, size: version.size(), context, client_stamp: version.stamp(), preferred: None };
                let new = versions::create_version(
                    cx,
                    key,
                    &cx.disk.local_versions(key),
                    &put,
                    write_id(header.op, header.attempt),
                );
                cx.disk.issued_counters.insert(key, new.dot().counter);
                reissued.push((version.clone(), new));
            }
        }
        let new: Vec<Version> =
            reissued.iter().filter(|(old, _)| lacking.contains(old)).map(|(_, new)| new.clone()).collect();
        *lacking = Siblings::from(&new[..]);
    }
    plan
}

impl Requests {
    /// Marks a get as answered. A get that performs read repair stays open for a while, to collect late answers.
    #[inline(always)]
    pub(super) fn after_reply(&mut self, cx: &mut Context, id: RequestId) {
        spares::record_read_latency(self, cx, id);
        let request = self.open.get_mut(id).expect("the request is open");
        request.replied = true;
        if matches!(request.state, RequestState::Get(ReadState { repair_enabled: true, .. })) && request.is_waiting() {
            // Usually the peer timeout fires within the wait. `on_peer_timeout` then schedules the rest of the wait,
            // and no timer is needed here.
            let started_at = request.started_at;
            let wait = late_response_timeout(cx);
            let timeout = profile(cx, request.header.profile).timeout;
            let fires_during_wait = |peer: Span| {
                timeout.is_none_or(|timeout| peer < timeout)
                    && started_at + peer > cx.now
                    && started_at + peer <= cx.now + wait
            };
            request.replied_at = cx.now;
            if !cx.shared.config.coordination.peer_timeout.is_some_and(fires_during_wait) {
                cx.out.set_timer(wait, Timer::Late(id));
            }
        }
        self.close(cx, id);
    }

    /// Ends an answered get once the wait for late answers is over, and repairs the replicas that were stale.
    pub(in crate::node) fn finish_get(&mut self, cx: &mut Context, id: RequestId) {
        // The last answer may have ended the get before its timer fires.
        let Some(request) = self.open.get_mut(id) else { return };
        let RequestState::Get(read) = &request.state else { unreachable!("only a get waits for late answers") };
        if !cx.shared.has_plain_reads {
            reaping::request_reap_if_all_agree(cx, request.header, &read.replies);
        }
        if !read.repair_enabled || read.replies_agree() {
            self.open.discard(id);
            return;
        }
        let request = self.open.remove(id).expect("the request is open");
        let RequestState::Get(read) = request.state else { unreachable!("the request is a get") };
        if let [(_, first), (_, second), (_, third), ..] = &read.replies[..]
            && !first.same(second)
            && !second.same(third)
            && !first.same(third)
        {
            cx.out.reach(CoveragePoint::ThreeAnswersDiffer);
        }
        let plan = plan_repairs(cx, &read);
        self.send_repairs(cx, id, request.header, plan);
    }

    /// Sends each stale replica the versions that it lacks, in one message, as Riak sends one object. A blocking get
    /// records which acknowledgements are due.
    fn send_repairs(&mut self, cx: &mut Context, request: RequestId, header: RequestHeader, plan: Vec<Repair>) {
        let RequestHeader { op, attempt, key, .. } = header;
        if plan.len() > 1 {
            cx.out.reach(CoveragePoint::SeveralRepaired);
        }
        let plan =
            if mutant::is(Mutant::REPAIR_MAKES_NEW_DOT) { reissue_with_new_dots(cx, header, plan) } else { plan };
        if let Some(request) = self.open.get_mut(request)
            && let RequestState::Get(ReadState { blocking_repair: Some(repair_state), .. }) = &mut request.state
        {
            repair_state.unacked = plan.iter().map(|repair| (repair.to, repair.lacking[0].clone())).collect();
        }
        for Repair { to, owner, lacking } in plan {
            cx.stats.repairs_sent += 1;
            cx.stats.stand_in_repairs += u64::from(owner.is_some());
            for version in if to == cx.id { &lacking[..] } else { &lacking[..1] } {
                cx.out.record_change(|| NodeEvent::RepairSent { to, key, version: version.clone() });
            }
            let version = lacking[0].clone();
            let several = if lacking.len() > 1 { Some(Box::new(lacking)) } else { None };
            self.send(cx, to, (op, attempt), Message::Repair { request, key, owner, version, several });
        }
    }

    /// Replies to a get that has its quorum. If read repair is blocking and replicas are stale, sends the repairs
    /// instead, and the reply follows their acknowledgements.
    pub(super) fn repair_or_reply(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("the request is open");
        let RequestState::Get(read) = &mut request.state else { unreachable!("only a get repairs replicas") };
        let is_blocking = read.repair_enabled
            && cx.shared.config.read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
        let count = read.replies.len();
        if is_blocking && !read.replies_agree() {
            let plan = plan_repairs(cx, read);
            if !plan.is_empty() {
                read.blocking_repair = Some(Box::new(BlockingRepair { unacked: Vec::new(), reply_count: count }));
                let header = request.header;
                cx.out.reach(CoveragePoint::BlockingRepairWaited);
                self.send_repairs(cx, id, header, plan);
                return;
            }
        }
        self.reply_to_get(cx, id, count);
    }

    /// Handles the acknowledgement of a blocking repair, and replies to the client after the last one.
    pub(in crate::node) fn on_repair_ack(&mut self, cx: &mut Context, from: NodeId, id: RequestId, version: &Version) {
        // Only a blocking get waits for its repairs, and even that get may have timed out.
        let Some(request) = self.open.get_mut(id).filter(|request| !request.replied) else { return };
        let RequestState::Get(ReadState { replies, blocking_repair: Some(repair_state), .. }) = &mut request.state
        else {
            return unreachable_with_unique_ids("only a blocking get sends repairs before its reply");
        };
        // A duplicate acknowledgement is no longer in `unacked`, and is ignored.
        let Some(index) = repair_state.unacked.iter().position(|(node, sent)| *node == from && sent == version) else {
            return;
        };
        repair_state.unacked.swap_remove(index);
        if !repair_state.unacked.is_empty() && !mutant::is(Mutant::BLOCKING_REPAIR_ENDS_EARLY) {
            return;
        }
        // The replicas that had answered before the repair now agree, so the client gets its reply. A replica that has
        // answered since may be newer or older, and is handled after the reply like any late answer.
        let scheme = cx.shared.config.versioning.scheme;
        let repaired = repair_state.reply_count;
        let merged = Siblings::merged(scheme, replies[..repaired].iter().map(|(_, versions)| versions));
        for (_, versions) in &mut replies[..repaired] {
            *versions = merged.clone();
        }
        self.reply_to_get(cx, id, repaired);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::KeyId;
    use crate::kernel::time::SimTime;
    use crate::node::testing::{MessageFault, TestCluster, config};
    use crate::protocol::config::{QuorumSettingsId, ReadRepair};
    use crate::protocol::operation::Outcome;
    use crate::version::Value;

    /// Returns four nodes with blocking read repair, a key, the key's three owners, and the remaining node.
    fn world() -> (TestCluster, KeyId, Vec<u32>, u32) {
        let mut config = config(3);
        config.read_repair = Some(ReadRepair {
            mode: RepairMode::Blocking,
            wait: Span::from_ms(500),
            chance: 1.0,
            stand_ins: StandIns::Repaired,
        });
        let mut world = TestCluster::new(config, 4, 16);
        let key = world.add_keys(1)[0];
        let placement = world.shared.placement(&world.nodes[0].view().clone());
        let owners = placement.ring.replicas_of(world.shared.keys.segment(key), 3);
        let owners: Vec<u32> = owners.iter().map(|node| node.0).collect();
        let other = (0..4).find(|node| !owners.contains(node)).expect("there are four nodes");
        (world, key, owners, other)
    }

    fn read(world: &mut TestCluster, coordinator: u32, key: KeyId) {
        world.send_request(coordinator, Message::Get { key, profile: QuorumSettingsId(0) });
    }

    /// The time and the versions of the only reply that the client got.
    fn reply(world: &TestCluster) -> (SimTime, Vec<Version>) {
        let [(replied_at, _, Message::GetReply { outcome: Outcome::Ok, siblings, .. })] = &world.replies[..] else {
            panic!("one good reply, not {:?}", world.replies)
        };
        (*replied_at, siblings.iter().cloned().collect())
    }

    #[test]
    fn response_during_blocking_repair_is_treated_as_late() {
        for newer in [true, false] {
            let (mut world, key, owners, other) = world();
            let first = world.version(owners[0], &[], Value::Blob(1));
            let second = world.version(owners[1], std::slice::from_ref(&first), Value::Blob(2));
            let third = world.version(owners[2], std::slice::from_ref(&second), Value::Blob(3));
            world.preload(owners[0], key, &first);
            world.preload(owners[1], key, &second);
            world.preload(owners[2], key, if newer { &third } else { &first });
            // The first two answers make the quorum. The third arrives while the first owner is being repaired.
            read(&mut world, other, key);
            world.run_for(Span::from_ms(20));
            // Two replicas hold the second version by then; the third version may be on one only.
            assert_eq!(reply(&world), (SimTime::ZERO + Span::from_ms(4), vec![second.clone()]), "newer: {newer}");
            let newest = if newer { third } else { second };
            for owner in owners {
                assert_eq!(world.versions(owner, key).iter().collect::<Vec<_>>(), [&newest], "newer: {newer}");
            }
        }
    }

    #[test]
    fn a_duplicate_repair_ack_counts_once() {
        let (mut world, key, owners, other) = world();
        let first = world.version(owners[0], &[], Value::Blob(1));
        let second = world.version(owners[1], &[], Value::Blob(2));
        world.preload(owners[0], key, &first);
        world.preload(owners[1], key, &second);
        // Messages 0 to 2 are reads, 3 to 5 their answers, 6 and 7 repairs. The second repair is delayed, and the
        // acknowledgement of the first is duplicated.
        world.faults = [
            (5, MessageFault::Drop),
            (7, MessageFault::Delay(Span::from_ms(50))),
            (8, MessageFault::Duplicate(Span::from_ms(5))),
        ]
        .into();
        read(&mut world, other, key);
        world.run_for(Span::from_ms(40));
        assert!(world.replies.is_empty(), "one replica has not been repaired yet");
        world.run_for(Span::from_ms(40));
        let (replied_at, mut siblings) = reply(&world);
        assert_eq!(replied_at, SimTime::ZERO + Span::from_ms(54));
        siblings.sort_by_key(Version::write);
        assert_eq!(siblings, [first, second]);
    }
}
