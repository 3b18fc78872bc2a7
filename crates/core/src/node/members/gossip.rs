//! Gossip of the membership (Dynamo §4.8.1): "each node contacts a peer chosen at random every second and the two nodes
//! efficiently reconcile their persisted membership change histories".
//!
//! A node's history of changes is its *view*. In each round the node sends its view to a random peer in a request
//! ([`GossipMessage::Tell`]). If the views differ, the peer replies with its own ([`GossipMessage::Answer`]), and both
//! nodes keep the union. Deriving the ring from a view and moving data are left to other modules.
//!
//! | file | subject |
//! |---|---|
//! | `changes` | how a membership change is issued |
//! | `peers` | the choice of a peer, and seeds (§4.8.2) |
//! | `message` | the messages and their sizes |
//! | `variants` | push only, pull only and synchronous rounds, which the paper does not have |

mod changes;
mod message;
mod peers;
mod variants;

use std::collections::VecDeque;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::Stream;
use crate::node::Context;
use crate::node::context::PeriodicTask;
use crate::node::members::rumours;
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::node::peer_selection::PeerSelector;
use crate::protocol::config::{GossipMode, Rounds};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::ring::{Difference, View};

use peers::{is_participant, is_past_farewell};

pub(in crate::node) use message::DIGEST_BYTES;
pub use message::GossipMessage;

/// A node's in-memory gossip state. The membership view itself is on disk.
#[derive(Debug, Default)]
pub(crate) struct Gossip {
    /// Whether the timer of the next gossip round is set.
    is_running: bool,
    /// This node's view at the start of the current synchronous round. Replies use the snapshot, so that a change
    /// travels only one hop per round.
    snapshot: Option<View>,
    /// The number of changes learnt in each recent round, newest last. Kept only in push mode, where it sets the size
    /// of messages.
    learnt_per_round: VecDeque<u32>,
    /// The random stream that chooses peers, created on first use. The stream continues after a restart.
    pub peers: Option<Box<Stream>>,
    peer_selector: PeerSelector,
}

impl Gossip {
    /// Runs the periodic gossip round: schedules the next round, and reconciles views with `fan_out` peers chosen at
    /// random.
    pub(crate) fn on_timer(&mut self, cx: &mut Context) {
        self.is_running = is_participant(cx);
        if !self.is_running {
            return;
        }
        let config = &cx.shared.config.membership;
        let period = config.gossip_every.expect("only periodic gossip has a timer");
        let together = config.rounds == Rounds::Together;
        let wait = if together { self.begin_synchronous_round(cx, period) } else { period };
        cx.out.set_background_timer(wait, BackgroundTimer::Gossip);
        if config.mode == GossipMode::Push {
            self.begin_push_round();
        }
        for peer in self.choose_peers(cx, config.fan_out) {
            self.exchange_views(cx, peer, together);
        }
    }

    /// Opens a gossip exchange by sending this node's view to `peer`.
    fn exchange_views(&mut self, cx: &mut Context, peer: NodeId, together: bool) {
        cx.stats.gossip_rounds += 1;
        let view = cx.disk.view.clone();
        let mode = cx.shared.config.membership.mode;
        send(cx, peer, GossipMessage::Tell { view, entries: self.learnt_per_round.iter().sum(), mode, together });
        rumours::send(cx, peer);
    }

    /// Reconciles this node's view with the view in a peer's request or reply. Returns whether this node's view has
    /// changed.
    pub(crate) fn on_message(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: GossipMessage) -> bool {
        match message {
            GossipMessage::Tell { view, mode, together, .. } => {
                // No member starts an exchange with a former member, so this one must carry changes both ways.
                let is_one_way = mode != GossipMode::PushPull && !is_past_farewell(cx, from);
                let mode = if is_one_way { mode } else { GossipMode::PushPull };
                let difference = cx.disk.view.difference(&view);
                if mode != GossipMode::Push {
                    let (reply_view, lacking) = self.view_for_reply(cx, &view, difference, together);
                    let entries = lacking.mine + if mode == GossipMode::Pull { 0 } else { lacking.theirs };
                    if entries > 0 {
                        let answer = GossipMessage::Answer { view: reply_view, entries };
                        cx.out.send_to_node(from, op, Message::Gossip(Box::new(answer)));
                    }
                }
                self.accepts_view(cx, &view, mode) && self.merge(cx, &view, difference)
            }
            GossipMessage::Answer { view, .. } => self.learn(cx, &view),
            GossipMessage::Rumours { .. } => unreachable!("rumours are for the failure detector"),
        }
    }

    /// Adds the changes of `view` to this node's view. Returns whether any of them was new.
    pub(crate) fn learn(&mut self, cx: &mut Context, view: &View) -> bool {
        let difference = cx.disk.view.difference(view);
        self.merge(cx, view, difference)
    }

    /// Merges a peer's view into this node's view, which becomes the union of both histories. Returns whether this node
    /// has learnt a change.
    fn merge(&mut self, cx: &mut Context, view: &View, difference: Difference) -> bool {
        if difference.theirs > 0 && difference.mine > 0 {
            cx.out.reach(CoveragePoint::ViewsMerged);
        }
        if mutant::is(Mutant::ADOPTS_LONGER_VIEW) && difference.theirs > difference.mine {
            cx.disk.view = view.clone();
        } else {
            cx.disk.view.merge_known(view, difference);
        }
        if difference.theirs > 0 {
            self.record_new_changes(cx, difference.theirs);
            cx.out.notify(NodeEvent::ViewChanged);
        }
        difference.theirs > 0
    }

    /// Schedules the first gossip round, unless rounds are already running or this node does not take part in gossip.
    pub(crate) fn start(&mut self, cx: &mut Context) {
        let Some(period) = cx.shared.config.membership.gossip_every else { return };
        if self.is_running || !is_participant(cx) {
            return;
        }
        self.is_running = true;
        let wait = match cx.shared.config.membership.rounds {
            Rounds::Spread => cx.initial_offset(PeriodicTask::Gossip, period),
            Rounds::Together => variants::time_to_synchronous_round(cx.now, period),
        };
        cx.out.set_background_timer(wait, BackgroundTimer::Gossip);
    }

    /// Gossips outside the periodic rounds, with the peer `with`, or else with a random peer or a policy's peers.
    pub(crate) fn gossip_once(&mut self, cx: &mut Context, with: Option<NodeId>) {
        let peers = match with {
            Some(peer) => SmallVec::from([peer]),
            None => self.choose_peers(cx, 1),
        };
        for peer in peers {
            self.exchange_views(cx, peer, false);
        }
    }
}

pub(super) fn send(cx: &mut Context, peer: NodeId, message: GossipMessage) {
    let op = cx.next_background_op();
    cx.out.send_to_node(peer, op, Message::Gossip(Box::new(message)));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;
    use crate::node::outputs::Output;
    use crate::node::testing::{MembershipSetup, TestCluster};
    use crate::protocol::admin::Admin;
    use crate::ring::agreement;

    #[test]
    fn request_and_reply_merge_both_views() {
        let mut cluster = MembershipSetup::new(4, 0).build();
        let (mut left, mut right) = (Gossip::default(), Gossip::default());
        let sent = cluster.outputs(0, |cx| {
            assert!(left.on_admin(cx, Admin::Leave(NodeId(3))), "the leave changes the view");
            assert!(!left.on_admin(cx, Admin::Leave(NodeId(3))), "a repeated leave is ignored");
            left.gossip_once(cx, Some(NodeId(1)));
        });
        cluster.with_context(1, |cx| right.on_admin(cx, Admin::Leave(NodeId(2))));
        let message = |outputs: Vec<Output>| match outputs.into_iter().next_back() {
            Some(Output::Send { message: Message::Gossip(gossip), .. }) => *gossip,
            other => panic!("{other:?} is not a gossip message"),
        };
        let (from, op) = (NodeId(0), OpId(7));
        let answer = cluster.outputs(1, |cx| assert!(right.on_message(cx, from, op, message(sent))));
        let answer = message(answer.into_iter().filter(|output| matches!(output, Output::Send { .. })).collect());
        assert!(matches!(answer, GossipMessage::Answer { entries: 2, .. }), "each lacked one change: {answer:?}");
        assert!(cluster.with_context(0, |cx| left.on_message(cx, NodeId(1), op, answer)));
        assert_eq!(cluster.nodes[0].view(), cluster.nodes[1].view());
    }

    #[test]
    fn join_reaches_all_nodes_in_few_rounds() {
        let mut cluster = MembershipSetup::new(30, 1).build();
        cluster.run_for(Span::from_secs(3));
        cluster.admin(7, Admin::Join(NodeId(30)));
        assert!(agreement(cluster.nodes.iter().map(|node| node.view())) < 1.0);
        cluster.run_for(Span::from_secs(12));
        assert_eq!(agreement(cluster.nodes.iter().map(|node| node.view())), 1.0);
        assert_eq!(cluster.shared.changes.members(cluster.nodes[3].view()).len(), 31);
        assert!(cluster.placement_of(3).is_in_force(30), "no key, nothing to move");
    }

    #[test]
    fn equal_views_need_no_reply() {
        let mut cluster = MembershipSetup::new(10, 2).build();
        cluster.run_for(Span::from_secs(10));
        let digests = (100, 100 * (48 + 96));
        assert_eq!((cluster.sent, cluster.bytes), digests, "ten members, ten rounds; spares send nothing");
    }

    fn rounds_to_inform(nodes: u32, mode: GossipMode, seed: u64) -> u32 {
        let mut setup = MembershipSetup::new(nodes, 0);
        setup.seed = seed;
        setup.membership.mode = mode;
        setup.membership.rounds = Rounds::Together;
        let mut cluster = setup.build();
        cluster.run_for(Span::from_ms(500));
        cluster.admin(0, Admin::Leave(NodeId(nodes - 1)));
        for round in 1..60 {
            cluster.run_for(Span::from_secs(1));
            if cluster.nodes.iter().all(|node| node.view().contains(nodes)) {
                return round;
            }
        }
        panic!("the change did not reach all nodes in 60 rounds");
    }

    /// The table has the number of synchronous rounds until all nodes know a change, if each node contacts one peer per
    /// round. The values are means over 300 runs of an independent program. Models: Pittel 1987 (push), Karp et al.
    /// 2000 (push-pull).
    #[test]
    fn synchronous_rounds_match_epidemic_model() {
        for (nodes, runs, expected_means) in
            [(16, 60, [7.38, 6.23, 4.04]), (64, 30, [11.10, 8.95, 6.07]), (256, 12, [14.71, 11.47, 7.64])]
        {
            for (mode, expected) in
                [GossipMode::Push, GossipMode::Pull, GossipMode::PushPull].into_iter().zip(expected_means)
            {
                let rounds: Vec<f64> = (1..=runs).map(|seed| f64::from(rounds_to_inform(nodes, mode, seed))).collect();
                let count = rounds.len() as f64;
                let mean = rounds.iter().sum::<f64>() / count;
                let variance = (rounds.iter().map(|r| (r - mean) * (r - mean)).sum::<f64>() / (count - 1.0)).max(0.25);
                let error = (variance / count + variance / 300.0).sqrt();
                assert!(
                    (mean - expected).abs() < 4.5 * error,
                    "{nodes} nodes, {mode:?}: {mean} rounds, not {expected}"
                );
            }
        }
    }

    #[test]
    fn separate_rings_merge_only_through_seed() {
        for seeds in [vec![], vec![NodeId(0)]] {
            let healed = !seeds.is_empty();
            let mut setup = MembershipSetup::new(3, 3);
            setup.membership.seeds = seeds;
            let mut cluster = setup.build();
            cluster.preload_keys(200);
            cluster.run_for(Span::from_secs(1));
            for node in [3, 4, 5] {
                cluster.admin(3, Admin::Join(NodeId(node)));
                cluster.run_for(Span::from_secs(1));
            }
            cluster.run_for(Span::from_secs(60));
            let members =
                |cluster: &TestCluster, node: usize| cluster.shared.changes.members(cluster.nodes[node].view());
            let all: Vec<NodeId> = (0..6).map(NodeId).collect();
            assert_eq!(members(&cluster, 0), if healed { &all[..] } else { &all[..3] });
            assert_eq!(members(&cluster, 4), if healed { &all[..] } else { &all[3..] });
            for (node, ring) in [(0, &all[..3]), (4, &all[3..])] {
                let placement = cluster.placement_of(node);
                assert_eq!(placement.ring.members(), if healed { &all[..] } else { ring });
                assert!(placement.pending.is_empty());
            }
            if healed {
                cluster.assert_keys_on_owners(0);
            }
        }
    }

    #[test]
    fn single_exchange_runs_on_demand() {
        let mut setup = MembershipSetup::new(4, 0);
        setup.membership.gossip_every = None;
        let mut cluster = setup.build();
        cluster.admin(0, Admin::Leave(NodeId(3)));
        let input =
            crate::node::outputs::Input::Run { task: crate::protocol::admin::Task::Gossip, with: Some(NodeId(2)) };
        cluster.deliver(NodeId(0), input);
        cluster.run_for(Span::from_secs(5));
        let knows_change: Vec<bool> = cluster.nodes.iter().map(|node| node.view().contains(4)).collect();
        assert_eq!(knows_change, [true, false, true, false]);
    }

    #[test]
    fn view_survives_crash() {
        let mut cluster = MembershipSetup::new(5, 1).build();
        cluster.admin(1, Admin::Join(NodeId(5)));
        cluster.crash(1, crate::protocol::disk::DiskFate::Kept);
        cluster.restart(1);
        assert!(cluster.nodes[1].view().contains(5));
        cluster.run_for(Span::from_secs(15));
        assert!(cluster.nodes.iter().all(|node| node.view().contains(5)));
    }
}
