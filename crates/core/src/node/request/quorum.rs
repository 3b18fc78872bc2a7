//! Sloppy quorum (Dynamo §4.6): a request goes to the first N healthy nodes of the preference list. A node from beyond
//! the first N is a stand-in for an unreachable owner. A strict quorum counts only the first N nodes.
//!
//! This file only chooses the targets; `get` and `put` send the messages and wait.

mod fast_path;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::node::message::ReadPart;
use crate::node::request::tally::Targets;
use crate::node::request::{ReplyState, Target};
use crate::protocol::config::{Counting, Quorum, Unavailable};

/// Whether a request reads or writes its replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Access {
    Read,
    Write,
}

/// The preference list and the settings from which the targets of one request are chosen.
#[derive(Clone, Copy, Debug)]
pub(super) struct TargetRules<'a> {
    /// The key's preference list: the N owners, followed by the possible stand-ins.
    pub preference_list: &'a [NodeId],
    /// The number of replicas that the operation uses.
    pub n: usize,
    /// The number of answers that make a quorum: R or W.
    pub required: usize,
    pub quorum: Quorum,
    /// Whether the answers of stand-ins count towards the quorum. `None` if stand-ins are not asked at all.
    pub stand_ins: Option<Counting>,
    /// Whether the coordinator's own answer counts towards the quorum.
    pub own_ack: Counting,
    /// The coordinator.
    pub me: NodeId,
    /// Whether suspected nodes are taken to be down, as with a perfect failure detector. Otherwise a suspicion may be
    /// wrong, so suspects are still tried when no healthy node is left.
    pub perfect_detector: bool,
    /// Whether an operation with too few healthy nodes fails immediately or is tried anyway.
    pub unavailable: Unavailable,
}

/// Chooses the targets of a request. Also returns the index in the preference list at which the search for further
/// stand-ins continues. Returns `None` if too few nodes are reachable for a quorum.
pub(super) fn plan(rules: TargetRules<'_>, healthy: impl Fn(NodeId) -> bool) -> Option<(Targets, u16)> {
    let n = rules.n.min(rules.preference_list.len());
    if fast_path::applies(rules, n, &healthy) {
        return Some((fast_path::owners(rules, n), n as u16));
    }
    let mut targets: Targets = SmallVec::new();
    let mut owners_down: SmallVec<NodeId, 4> = SmallVec::new();
    for &node in &rules.preference_list[..n] {
        if healthy(node) || (rules.quorum == Quorum::Strict && !rules.perfect_detector) {
            targets.push(make_target(rules, node, None));
        } else {
            owners_down.push(node);
        }
    }
    let mut next = n;
    if rules.stand_ins.is_some() && !owners_down.is_empty() {
        // Each unreachable owner gets the next healthy node outside the top N as its stand-in.
        for owner in owners_down {
            if let Some(offset) = rules.preference_list[next..].iter().position(|&node| healthy(node)) {
                let stand_in = make_target(rules, rules.preference_list[next + offset], Some(owner));
                // A stand-in whose answer does not count cannot take the suspect's place in the quorum.
                if !stand_in.counts_toward_quorum && !rules.perfect_detector {
                    targets.push(make_target(rules, owner, None));
                }
                targets.push(stand_in);
                next += offset + 1;
                continue;
            }
            next = rules.preference_list.len();
            // Suspicion may be wrong: where stand-ins have run out, the owners themselves are tried.
            if !rules.perfect_detector {
                targets.push(make_target(rules, owner, None));
            }
        }
    }

    let may_answer = |node| rules.unavailable == Unavailable::Tried || healthy(node);
    let counted = targets
        .iter()
        .filter(|target| target.counts_toward_quorum && may_answer(target.node))
        .take(rules.required)
        .count();
    if counted >= rules.required {
        Some((targets, u16::try_from(next).expect("a preference list has fewer than 2^16 nodes")))
    } else {
        None
    }
}

/// Chooses the node to ask when `owner` or its stand-in has not answered: the next healthy node from index `next` on.
/// If none is left, an owner that was skipped as a suspect is asked after all, since the suspicion may be wrong.
/// Returns the target and the new value of `next`.
pub(super) fn next_stand_in_for(
    rules: TargetRules<'_>,
    next: u16,
    owner: NodeId,
    tried: bool,
    healthy: impl Fn(NodeId) -> bool,
) -> Option<(Target, u16)> {
    let from = usize::from(next).min(rules.preference_list.len());
    if rules.stand_ins.is_some()
        && let Some(index) = (from..rules.preference_list.len()).find(|&index| healthy(rules.preference_list[index]))
    {
        return Some((
            make_target(rules, rules.preference_list[index], Some(owner)),
            u16::try_from(index + 1).expect("a preference list has fewer than 2^16 nodes"),
        ));
    }
    let may_try = rules.quorum == Quorum::Sloppy && !rules.perfect_detector && !tried;
    may_try.then(|| (make_target(rules, owner, None), next))
}

/// Makes `node` a target, as a stand-in if `owner` is given, and decides whether its answer counts.
pub(super) fn make_target(rules: TargetRules<'_>, node: NodeId, owner: Option<NodeId>) -> Target {
    let counts_toward_quorum = (owner.is_none() || rules.stand_ins == Some(Counting::Count))
        && (node != rules.me || rules.own_ack == Counting::Count);
    Target { node, vnode: 0, owner, counts_toward_quorum, reply_state: ReplyState::Waiting, part: ReadPart::Data }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: [NodeId; 5] = [NodeId(0), NodeId(1), NodeId(2), NodeId(3), NodeId(4)];

    fn target_rules(quorum: Quorum) -> TargetRules<'static> {
        TargetRules {
            preference_list: &LIST,
            n: 3,
            required: 2,
            quorum,
            stand_ins: (quorum == Quorum::Sloppy).then_some(Counting::Count),
            own_ack: Counting::Count,
            me: NodeId(0),
            perfect_detector: true,
            unavailable: Unavailable::Tried,
        }
    }

    fn nodes(plan: &Option<(Targets, u16)>) -> Vec<(u32, Option<u32>)> {
        plan.as_ref().unwrap().0.iter().map(|t| (t.node.0, t.owner.map(|o| o.0))).collect()
    }

    #[test]
    fn healthy_cluster_uses_top_n() {
        assert_eq!(nodes(&plan(target_rules(Quorum::Sloppy), |_| true)), [(0, None), (1, None), (2, None)]);
    }

    #[test]
    fn stand_ins_come_from_beyond_top_n_and_record_owner() {
        let plan = plan(target_rules(Quorum::Sloppy), |node| node.0 == 0 || node.0 > 2);
        assert_eq!(nodes(&plan), [(0, None), (3, Some(1)), (4, Some(2))]);
    }

    #[test]
    fn a_strict_quorum_has_no_stand_ins() {
        assert_eq!(nodes(&plan(target_rules(Quorum::Strict), |node| node.0 != 1)), [(0, None), (2, None)]);
        assert!(plan(target_rules(Quorum::Strict), |node| node.0 == 0).is_none(), "one healthy owner is not a quorum");
    }

    #[test]
    fn stand_ins_that_do_not_count_cannot_make_a_quorum() {
        let rules = TargetRules { required: 3, stand_ins: Some(Counting::Ignore), ..target_rules(Quorum::Sloppy) };
        assert!(plan(rules, |node| node.0 != 0).is_none());
    }

    #[test]
    fn strict_quorum_write_may_use_uncounted_stand_ins() {
        let rules = TargetRules { stand_ins: Some(Counting::Ignore), ..target_rules(Quorum::Strict) };
        let found = plan(rules, |node| node.0 != 1);
        assert_eq!(nodes(&found), [(0, None), (2, None), (3, Some(1))]);
        assert_eq!(found.unwrap().0.iter().map(|t| t.counts_toward_quorum).collect::<Vec<_>>(), [true, true, false]);
        assert!(plan(rules, |node| node.0 != 1 && node.0 != 2).is_none(), "hints do not count towards the quorum");
        // A suspect may be alive, so it is asked. Its stand-in is asked only after a timeout.
        let imperfect = TargetRules { perfect_detector: false, ..rules };
        assert_eq!(nodes(&plan(imperfect, |node| node.0 != 1)), [(0, None), (1, None), (2, None)]);
        let next = next_stand_in_for(imperfect, 3, NodeId(1), true, |_| true)
            .map(|(target, _)| (target.node, target.counts_toward_quorum));
        assert_eq!(next, Some((NodeId(3), false)));
    }

    #[test]
    fn failing_fast_asks_suspects_but_needs_a_quorum_of_healthy_nodes() {
        for quorum in [Quorum::Sloppy, Quorum::Strict] {
            let imperfect = TargetRules { perfect_detector: false, ..target_rules(quorum) };
            let fail_fast = TargetRules { unavailable: Unavailable::AtOnce, ..imperfect };
            for pattern in 0..32u32 {
                let healthy = |node: NodeId| pattern >> node.0 & 1 == 1;
                let alive = (0..if quorum == Quorum::Strict { 3 } else { 5 }).filter(|&n| healthy(NodeId(n))).count();
                assert!(plan(imperfect, healthy).is_some(), "suspicion may be wrong");
                let found = plan(fail_fast, healthy);
                assert_eq!(found.is_some(), alive >= 2, "{pattern:05b} {quorum:?}");
                assert!(found.is_none() || found == plan(imperfect, healthy), "feasible plans are unchanged");
            }
        }
    }

    #[test]
    fn suspects_are_tried_as_last_resort() {
        let rules = TargetRules { perfect_detector: false, ..target_rules(Quorum::Sloppy) };
        assert_eq!(nodes(&plan(rules, |node| node.0 == 0)), [(0, None), (1, None), (2, None)]);
    }

    #[test]
    fn plan_has_enough_distinct_targets_or_fails() {
        for pattern in 0..32u32 {
            let healthy = |node: NodeId| pattern >> node.0 & 1 == 1;
            for quorum in [Quorum::Sloppy, Quorum::Strict] {
                let alive = (0..if quorum == Quorum::Strict { 3 } else { 5 }).filter(|&n| healthy(NodeId(n))).count();
                let plan = plan(target_rules(quorum), healthy);
                assert_eq!(plan.is_some(), alive >= 2, "{pattern:05b} {quorum:?}");
                if let Some((targets, _)) = plan {
                    let mut nodes: Vec<_> = targets.iter().map(|t| t.node).collect();
                    nodes.sort();
                    nodes.dedup();
                    assert_eq!(nodes.len(), targets.len(), "{pattern:05b}: a node is asked once");
                    assert!(nodes.iter().all(|&n| healthy(n)));
                    assert_eq!(targets.len(), alive.min(3));
                }
            }
        }
    }

    #[test]
    fn a_suspect_is_tried_when_its_stand_ins_time_out_too() {
        let imperfect = TargetRules { perfect_detector: false, ..target_rules(Quorum::Sloppy) };
        let none_healthy = |_| false;
        let found = |rules, tried| {
            next_stand_in_for(rules, 5, NodeId(1), tried, none_healthy)
                .map(|(target, index)| (target.node, target.owner, index))
        };
        assert_eq!(found(imperfect, false), Some((NodeId(1), None, 5)));
        assert_eq!(found(imperfect, true), None, "the owner was already tried");
        assert_eq!(found(TargetRules { perfect_detector: true, ..imperfect }, false), None, "it is known to be down");
        assert_eq!(
            found(TargetRules { perfect_detector: false, ..target_rules(Quorum::Strict) }, false),
            None,
            "a strict quorum never skips a suspect"
        );
        let stand_in = next_stand_in_for(imperfect, 3, NodeId(1), false, |node| node == NodeId(4));
        assert_eq!(
            stand_in.map(|(target, index)| (target.node, target.owner, index)),
            Some((NodeId(4), Some(NodeId(1)), 5))
        );
    }
}
