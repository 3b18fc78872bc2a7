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
const CALL_INTERVAL: Span = Span::from_secs(1);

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
    pub(crate) fn start(&mut self, cx: &mut Context) {
        if cx.memory.waits_for_hints {
            self.began_at = cx.now;
            self.call_all_peers(cx);
            self.on_timer(cx);
        }
    }

    fn call_all_peers(&mut self, cx: &mut Context) {
        let op = cx.next_background_op();
        self.call = cx.disk.background_op_count;
        self.called_at = cx.now;
        self.answered.clear();
        let called = self.awaited_peers(cx);
        for &node in &called {
            cx.out.send_to_node(node, op, Message::HintsCall { call: self.call });
        }
        self.called.extend(called);
    }

    /// Returns the peers that may still hold hints for this node: the other nodes of the current ring and those that
    /// have left since the first request, unless they have answered. A peer that is being removed may be dead, so it
    /// has only one period to answer.
    fn awaited_peers(&self, cx: &mut Context) -> Vec<NodeId> {
        let placement = cx.placement();
        let holders = placement.ring.holders();
        let is_early = cx.now.since(self.called_at) < CALL_INTERVAL;
        let is_awaited = |node: &NodeId| match cx.shared.changes.member_status(&cx.disk.view, *node) {
            MemberStatus::Left(_) => is_early,
            MemberStatus::Replaced(_) => is_early && holders.contains(node),
            MemberStatus::Member | MemberStatus::Unknown => holders.contains(node),
        };
        let former = self.called.iter().filter(|node| !holders.contains(node));
        let may_hold_hints = |node: &NodeId| *node != cx.id && !self.answered.contains(node) && is_awaited(node);
        holders.iter().chain(former).copied().filter(may_hold_hints).collect()
    }

    /// Repeats the request for hints to the peers that have not answered, or ends the wait at its time limit.
    pub(crate) fn on_timer(&mut self, cx: &mut Context) {
        let Some(hints) = cx.shared.config.hints else { return };
        // The last answer may have ended the wait before this timer fires.
        if !cx.memory.waits_for_hints {
            return;
        }
        let silent = self.awaited_peers(cx);
        let remaining = Span(hints.wait_at_most.0.saturating_sub(cx.now.since(self.began_at).0));
        if remaining == Span::ZERO {
            resume_reads(cx, silent);
            return;
        }
        cx.out.set_background_timer(remaining.min(CALL_INTERVAL), BackgroundTimer::Recovery);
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
    pub(crate) fn on_no_hints(&mut self, cx: &mut Context, from: NodeId, call: u32) {
        if cx.memory.waits_for_hints && self.call == call {
            self.answered.insert(from);
            self.finish_if_all_answered(cx);
        }
    }

    /// Ends the wait once all peers have answered. If the answers took longer than one period, all peers are first
    /// asked once more, because they may have stored new hints.
    fn finish_if_all_answered(&mut self, cx: &mut Context) {
        if !self.awaited_peers(cx).is_empty() {
            return;
        }
        if cx.now.since(self.called_at) > CALL_INTERVAL && !self.is_final_call {
            self.is_final_call = true;
            self.call_all_peers(cx);
        } else {
            resume_reads(cx, Vec::new());
        }
    }
}

/// Ends the wait for hints, so that this node serves reads again. `without` lists the peers that have not answered.
fn resume_reads(cx: &mut Context, without: Vec<NodeId>) {
    cx.memory.waits_for_hints = false;
    cx.out.report(|| NodeEvent::WaitedForHints { without });
}

impl Handoff {
    /// Handles a restarted owner's request for its hints. Delivery starts now, whatever the configured delivery mode.
    pub(crate) fn on_hint_request(&mut self, cx: &mut Context, owner: NodeId, op: OpId, call: u32) {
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
    fn setup() -> (TestCluster, KeyId, Version) {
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
        let mut cluster = TestCluster::new(config, 4, 4);
        let key = cluster.add_keys(1)[0];
        let version = cluster.version(1, &[], Value::Blob(1));
        (cluster, key, version)
    }

    /// Stores a hint for node 0 at node `holder`.
    fn store_hint(cluster: &mut TestCluster, holder: u32, key: KeyId, version: &Version) {
        cluster
            .with_context(holder, |cx| cx.store_hint(NodeId(0), key, version, crate::node::handoff::HintSource::Write));
    }

    fn is_waiting(cluster: &TestCluster) -> bool {
        cluster.nodes[0].waits_for_hints()
    }

    #[test]
    fn reads_resume_after_all_peers_report_no_hints() {
        let (mut cluster, ..) = setup();
        cluster.crash(0, DiskFate::Kept);
        let mut recovery = Recovery::default();
        let calls = cluster.outputs(0, |cx| recovery.start(cx));
        assert_eq!(calls.len(), 3, "{calls:?}");
        for peer in 1..4 {
            assert!(is_waiting(&cluster));
            let call = recovery.call;
            cluster.with_context(0, |cx| recovery.on_no_hints(cx, NodeId(peer), call - 1));
            cluster.with_context(0, |cx| recovery.on_no_hints(cx, NodeId(peer), call));
        }
        assert!(!is_waiting(&cluster));
    }

    #[test]
    fn restarted_node_waits_for_its_hints() {
        let (mut cluster, key, version) = setup();
        assert!(!is_waiting(&cluster), "a process that starts for the first time has missed nothing");
        store_hint(&mut cluster, 1, key, &version);
        cluster.crash(0, DiskFate::Kept);
        cluster.restart(0);
        cluster.run_for(Span::from_ms(3));
        assert!(is_waiting(&cluster), "the call, batch and ack take three delays, and `NoHints` a fourth");
        cluster.run_for(Span::from_ms(1));
        assert!(!is_waiting(&cluster) && !cluster.versions(0, key).is_empty() && cluster.nodes[1].hints().is_empty());
        let events: Vec<String> =
            cluster.node_events.iter().map(|(_, _, node_event)| format!("{node_event:?}")).collect();
        let (first, last) =
            ("WaitsForHints { of: [NodeId(1), NodeId(2), NodeId(3)] }", "WaitedForHints { without: [] }");
        assert!(
            events.iter().any(|node_event| node_event == first) && events.iter().any(|node_event| node_event == last),
            "{events:?}"
        );
    }

    #[test]
    fn hints_arrive_before_reads_resume_despite_message_faults() {
        for fault in
            [MessageFault::Drop, MessageFault::Duplicate(Span::from_ms(700)), MessageFault::Delay(Span::from_ms(2_500))]
        {
            for message in 0..12 {
                let (mut cluster, key, version) = setup();
                store_hint(&mut cluster, 1, key, &version);
                cluster.crash(0, DiskFate::Kept);
                cluster.faults.insert(cluster.sent + message, fault);
                cluster.restart(0);
                while is_waiting(&cluster) {
                    cluster.run_for(Span::from_ms(1));
                }
                assert!(!cluster.versions(0, key).is_empty(), "{fault:?} {message}");
                assert!(cluster.now < SimTime::ZERO + Span::from_secs(5), "{fault:?} {message}: {}", cluster.now);
            }
        }
    }

    #[test]
    fn wait_for_crashed_holder_times_out() {
        for comes_back in [true, false] {
            let (mut cluster, key, version) = setup();
            store_hint(&mut cluster, 1, key, &version);
            cluster.crash(0, DiskFate::Kept);
            cluster.crash(1, DiskFate::Kept);
            cluster.restart(0);
            cluster.run_for(Span::from_secs(30));
            // A second crash of the waiting node restarts its time limit.
            cluster.crash(0, DiskFate::Kept);
            cluster.restart(0);
            cluster.run_for(Span::from_secs(59));
            assert!(is_waiting(&cluster));
            if comes_back {
                cluster.restart(1);
            }
            cluster.run_for(Span::from_ms(1_010));
            assert!(!is_waiting(&cluster));
            assert_eq!(cluster.versions(0, key).is_empty(), !comes_back);
            let without = if comes_back { vec![] } else { vec![NodeId(1)] };
            let last = cluster.node_events.iter().rev().find_map(|(_, node, node_event)| match node_event {
                NodeEvent::WaitedForHints { without } if *node == NodeId(0) => Some(without.clone()),
                _ => None,
            });
            assert_eq!(last, Some(without));
        }
    }

    #[test]
    fn hint_stored_during_long_wait_is_delivered() {
        let (mut cluster, key, version) = setup();
        cluster.crash(0, DiskFate::Kept);
        cluster.crash(1, DiskFate::Kept);
        cluster.restart(0);
        cluster.run_for(Span::from_secs(5));
        // Node 2 stores a hint long after it has answered that it holds none.
        store_hint(&mut cluster, 2, key, &version);
        cluster.restart(1);
        while is_waiting(&cluster) {
            cluster.run_for(Span::from_ms(1));
        }
        assert!(!cluster.versions(0, key).is_empty());
    }
}
