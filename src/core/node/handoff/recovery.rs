//! A restarted node that serves no reads until it has received its hints (`recovered_node: "waits"`).
//!
//! The node sends a request for its hints, a *call*, to every other node of the ring. Each peer hands over its hints
//! for the node, and answers `NoHints` when none is left. The call is repeated to peers that have not answered, so lost
//! messages and crashes do no harm. A peer that is down may hold hints too, so the node waits for that peer up to a
//! time limit, unless the peer is being removed.
//!
//! Peers may store new hints for the node until they stop suspecting it. If the last answer took long, the first
//! answers are out of date, so the node calls all peers once more.

use std::collections::BTreeSet;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::node_event::NodeEvent;
use crate::ring::MemberStatus;

use super::Handoff;
use super::redirect::has_left;

/// The period at which the request for hints is repeated to peers that have not answered.
const CALL_EVERY: Span = Span::from_secs(1);

/// The state of a restarted node that waits for its hints. It is meaningful while `Memory::waits_for_hints` is set.
/// Another crash restarts the wait.
#[derive(Debug, Default)]
pub(crate) struct Recovery {
    began_at: SimTime,
    /// The number of the current request for hints. Answers to an earlier request or incarnation are ignored.
    call: u32,
    /// When the current request for hints was first sent.
    called_at: SimTime,
    /// Whether the second and final round of requests has begun.
    is_final_call: bool,
    /// The peers that have been asked for hints. They are remembered because a peer that leaves the ring meanwhile may
    /// still have a hint in flight.
    called: BTreeSet<NodeId>,
    /// The peers that have answered that they hold no hint for this node.
    answered: BTreeSet<NodeId>,
    /// The peers listed in the last `WaitsForHints` event, so that the event is emitted only when the list changes.
    last_reported: Vec<NodeId>,
}

impl Recovery {
    /// Asks all peers for hints at the start of the process, if this node has to wait for its hints.
    pub fn start(&mut self, cx: &mut Context) {
        if cx.memory.waits_for_hints {
            self.began_at = cx.now;
            self.call_everybody(cx);
            self.on_timer(cx);
        }
    }

    fn call_everybody(&mut self, cx: &mut Context) {
        let op = cx.next_background_op();
        self.call = cx.disk.background_op_count;
        self.called_at = cx.now;
        self.answered.clear();
        let called = self.waits_for(cx);
        for &node in &called {
            cx.out.send_to_node(node, op, Message::HintsCall { call: self.call });
        }
        self.called.extend(called);
    }

    /// The peers that may still hold hints for this node: the other nodes of the current ring and those that have left
    /// since the first request, unless they have answered. A peer that is being removed may be dead, so it has only one
    /// period to answer.
    fn waits_for(&self, cx: &mut Context) -> Vec<NodeId> {
        let placement = cx.placement();
        let holders = placement.ring.holders();
        let is_early = cx.now.since(self.called_at) < CALL_EVERY;
        let is_awaited = |node: &NodeId| match cx.shared.changes.member_status(&cx.disk.view, *node) {
            MemberStatus::Left(_) => is_early,
            MemberStatus::Replaced(_) => is_early && holders.contains(node),
            MemberStatus::Member | MemberStatus::Unknown => holders.contains(node),
        };
        let former = self.called.iter().filter(|node| !holders.contains(node));
        let may_keep = |node: &NodeId| *node != cx.id && !self.answered.contains(node) && is_awaited(node);
        holders.iter().chain(former).copied().filter(may_keep).collect()
    }

    /// Repeats the request for hints to the peers that have not answered, or ends the wait at its time limit.
    pub fn on_timer(&mut self, cx: &mut Context) {
        let Some(hints) = cx.shared.config.hints else { return };
        // The last answer may have ended the wait before this timer fires.
        if !cx.memory.waits_for_hints {
            return;
        }
        let silent = self.waits_for(cx);
        let left = Span(hints.wait_at_most.0.saturating_sub(cx.now.since(self.began_at).0));
        if left == Span::ZERO {
            serve_again(cx, silent);
            return;
        }
        cx.out.set_background_timer(left.min(CALL_EVERY), BackgroundTimer::Recovery);
        if self.last_reported != silent && !silent.is_empty() {
            self.last_reported.clone_from(&silent);
            cx.out.report(|| NodeEvent::WaitsForHints { of: silent.clone() });
        }
        if self.called_at < cx.now {
            let op = cx.next_background_op();
            for node in silent {
                cx.out.send_to_node(node, op, Message::HintsCall { call: self.call });
            }
        }
        self.finish_if_all_answered(cx);
    }

    /// Handles a peer's answer that it holds no more hints for this node.
    pub fn on_no_hints(&mut self, cx: &mut Context, from: NodeId, call: u32) {
        if cx.memory.waits_for_hints && self.call == call {
            self.answered.insert(from);
            self.finish_if_all_answered(cx);
        }
    }

    /// Ends the wait once all peers have answered. If the answers took longer than one period, all peers are first
    /// asked once more, because they may have stored new hints.
    fn finish_if_all_answered(&mut self, cx: &mut Context) {
        if !self.waits_for(cx).is_empty() {
            return;
        }
        if cx.now.since(self.called_at) > CALL_EVERY && !self.is_final_call {
            self.is_final_call = true;
            self.call_everybody(cx);
        } else {
            serve_again(cx, Vec::new());
        }
    }
}

/// Ends the wait for hints, so that this node serves reads again. `without` lists the peers that have not answered.
fn serve_again(cx: &mut Context, without: Vec<NodeId>) {
    cx.memory.waits_for_hints = false;
    cx.out.report(|| NodeEvent::WaitedForHints { without });
}

impl Handoff {
    /// Handles a restarted owner's request for its hints. Delivery starts now, whatever the configured delivery mode.
    pub fn on_hint_request(&mut self, cx: &mut Context, owner: NodeId, op: OpId, call: u32) {
        self.callers.insert(owner, (op, call));
        self.hand_over(cx, owner);
        self.notify_if_drained(cx, owner);
    }

    /// Notifies an owner that has asked for its hints once this node holds no more hints for it. An owner that has left
    /// the ring is notified immediately, because its hints go to the new owners.
    pub(super) fn notify_if_drained(&mut self, cx: &mut Context, owner: NodeId) {
        let Some(&(op, call)) = self.callers.get(&owner) else { return };
        if cx.disk.hints.of_owner(owner).next().is_none() || has_left(cx, owner) {
            self.callers.remove(&owner);
            cx.out.send_to_node(owner, op, Message::NoHints { call });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::KeyId;
    use crate::node::testing::{MessageFault, TestCluster, config};
    use crate::protocol::config::{Deliver, Hints, RecoveredNode};
    use crate::protocol::disk::DiskFate;
    use crate::version::{Value, Version};

    /// Four nodes that wait up to a minute for their hints after a restart. Hints are delivered only on request.
    fn world() -> (TestCluster, KeyId, Version) {
        let mut config = config(3);
        config.hints = Some(Hints {
            flush_every: Span::ZERO,
            ttl_follows_tombstones: false,
            keeps: crate::protocol::config::HintRetention::Newest,
            scan_every: None,
            deliver: Deliver::Scan,
            ttl: None,
            max_per_node: None,
            throttle: None,
            throttle_is_shared: false,
            holder: crate::protocol::config::HintHolder::StandIn,
            window: None,
            recovered_node: RecoveredNode::Waits,
            wait_at_most: Span::from_secs(60),
        });
        let mut world = TestCluster::new(config, 4, 4);
        let key = world.add_keys(1)[0];
        let version = world.version(1, &[], Value::Blob(1));
        (world, key, version)
    }

    /// Stores a hint for node 0 at node `at`.
    fn hint(world: &mut TestCluster, at: u32, key: KeyId, version: &Version) {
        world.with_context(at, |cx| cx.store_hint(NodeId(0), key, version, crate::node::handoff::HintSource::Write));
    }

    fn waits(world: &TestCluster) -> bool {
        world.nodes[0].waits_for_hints()
    }

    #[test]
    fn reads_are_served_again_when_everybody_who_was_called_keeps_no_hint() {
        let (mut world, ..) = world();
        world.crash(0, DiskFate::Kept);
        let mut recovery = Recovery::default();
        let calls = world.outputs(0, |cx| recovery.start(cx));
        assert_eq!(calls.len(), 3, "{calls:?}");
        for peer in 1..4 {
            assert!(waits(&world));
            let call = recovery.call;
            world.with_context(0, |cx| recovery.on_no_hints(cx, NodeId(peer), call - 1));
            world.with_context(0, |cx| recovery.on_no_hints(cx, NodeId(peer), call));
        }
        assert!(!waits(&world));
    }

    #[test]
    fn a_node_that_is_back_waits_until_it_has_its_hints() {
        let (mut world, key, version) = world();
        assert!(!waits(&world), "a process that starts for the first time has missed nothing");
        hint(&mut world, 1, key, &version);
        world.crash(0, DiskFate::Kept);
        world.restart(0);
        world.run_for(Span::from_ms(3));
        assert!(waits(&world), "a call, a batch and its ack take three delays, and then it is told");
        world.run_for(Span::from_ms(1));
        assert!(!waits(&world) && !world.versions(0, key).is_empty() && world.nodes[1].hints().is_empty());
        let told: Vec<String> = world.node_events.iter().map(|(_, _, node_event)| format!("{node_event:?}")).collect();
        let (first, last) =
            ("WaitsForHints { of: [NodeId(1), NodeId(2), NodeId(3)] }", "WaitedForHints { without: [] }");
        assert!(
            told.iter().any(|node_event| node_event == first) && told.iter().any(|node_event| node_event == last),
            "{told:?}"
        );
    }

    #[test]
    fn whichever_message_is_lost_or_comes_twice_the_hints_come_first() {
        for fate in
            [MessageFault::Drop, MessageFault::Duplicate(Span::from_ms(700)), MessageFault::Delay(Span::from_ms(2_500))]
        {
            for message in 0..12 {
                let (mut world, key, version) = world();
                hint(&mut world, 1, key, &version);
                world.crash(0, DiskFate::Kept);
                world.faults.insert(world.sent + message, fate);
                world.restart(0);
                while waits(&world) {
                    world.run_for(Span::from_ms(1));
                }
                assert!(!world.versions(0, key).is_empty(), "{fate:?} {message}");
                assert!(world.now < SimTime::ZERO + Span::from_secs(5), "{fate:?} {message}: {}", world.now);
            }
        }
    }

    #[test]
    fn a_holder_that_is_down_is_waited_for_but_not_for_ever() {
        for comes_back in [true, false] {
            let (mut world, key, version) = world();
            hint(&mut world, 1, key, &version);
            world.crash(0, DiskFate::Kept);
            world.crash(1, DiskFate::Kept);
            world.restart(0);
            world.run_for(Span::from_secs(30));
            // A second crash of the waiting node restarts its time limit.
            world.crash(0, DiskFate::Kept);
            world.restart(0);
            world.run_for(Span::from_secs(59));
            assert!(waits(&world));
            if comes_back {
                world.restart(1);
            }
            world.run_for(Span::from_ms(1_010));
            assert!(!waits(&world));
            assert_eq!(world.versions(0, key).is_empty(), !comes_back);
            let without = if comes_back { vec![] } else { vec![NodeId(1)] };
            let last = world.node_events.iter().rev().find_map(|(_, node, node_event)| match node_event {
                NodeEvent::WaitedForHints { without } if *node == NodeId(0) => Some(without.clone()),
                _ => None,
            });
            assert_eq!(last, Some(without));
        }
    }

    #[test]
    fn a_hint_that_is_made_during_a_long_wait_comes_too() {
        let (mut world, key, version) = world();
        world.crash(0, DiskFate::Kept);
        world.crash(1, DiskFate::Kept);
        world.restart(0);
        world.run_for(Span::from_secs(5));
        // Node 2 stores a hint long after it has answered that it holds none.
        hint(&mut world, 2, key, &version);
        world.restart(1);
        while waits(&world) {
            world.run_for(Span::from_ms(1));
        }
        assert!(!world.versions(0, key).is_empty());
    }
}
