//! Detects when the cluster has recovered from a fault or membership change: the step is over, the affected nodes are
//! trusted again and admit clients, and no hint that the step caused is left.
//!
//! Recovery does not wait for replicas that still differ and need a repair, nor for unflushed writes. Polling only
//! reads the nodes' state, so it does not change the run.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::network::{Degrade, EndpointSet};
use crate::protocol::admin::Admin;
use crate::protocol::config::HintHolder;

use crate::cluster::config::{Action, Fault, RunConfig, WindowSpan};
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::outcome::RecoveryResult;

/// The minimum time between two polls of a recovery. The interval grows to the elapsed time divided by
/// `POLL_BACKOFF_DIVISOR`, so that a recovery that takes hours needs few polls.
const MIN_POLL_INTERVAL: Span = Span::from_ms(100);
const POLL_BACKOFF_DIVISOR: u64 = 200;

/// The recoveries of a run, in the order in which their steps ended.
pub(crate) struct RecoveryTracker {
    /// Whether recoveries are tracked at all, because a script step, the end of the load or a measurement window
    /// depends on them.
    enabled: bool,
    pub results: Vec<RecoveryResult>,
    /// The number of finished steps from which the cluster has not yet recovered.
    pending_count: usize,
    /// For each step, the started repetitions from which the cluster has not yet recovered, oldest first.
    unrecovered: BTreeMap<u32, VecDeque<Repetition>>,
    /// The recoveries whose hints are blocked by another fault, keyed by the owners of those hints. The script does not
    /// wait for them, since the other fault may never end, but their results have no end time yet.
    blocked: BTreeMap<Vec<NodeId>, BlockedRecoveries>,
}

/// One occurrence of a fault or membership change. A step without `repeat` has one.
struct Repetition {
    started_at: SimTime,
    /// The index into `results`, set once the repetition has ended.
    recovery: Option<u32>,
    /// The time after which this repetition can cause no more hints, once known. Later hints have other causes, such as
    /// a lossy link.
    hint_cutoff: Option<SimTime>,
    /// Whether this is the step's last repetition, the only one whose recovery the script waits for.
    is_last: bool,
}

/// Recoveries that wait for the hints of the same owners.
#[derive(Default)]
struct BlockedRecoveries {
    /// The index and `hint_cutoff` of each recovery.
    waiting: VecDeque<(u32, SimTime)>,
    /// The (holder, owner) of the hint that the last poll found. The hint is usually still there, which saves a search.
    cached_hint: Option<(usize, NodeId)>,
}

impl RecoveryTracker {
    pub(crate) fn new(config: &RunConfig) -> RecoveryTracker {
        let enabled =
            config.awaits_recovery() || config.windows.iter().any(|window| window.span == WindowSpan::Recovery);
        RecoveryTracker {
            enabled,
            results: Vec::new(),
            pending_count: 0,
            unrecovered: BTreeMap::new(),
            blocked: BTreeMap::new(),
        }
    }

    pub(crate) fn all_recovered(&self) -> bool {
        self.pending_count == 0
    }

    pub(crate) fn on_step_start(&mut self, now: SimTime, step: u32) {
        if self.enabled {
            let repetition = Repetition { started_at: now, recovery: None, hint_cutoff: None, is_last: false };
            self.unrecovered.entry(step).or_default().push_back(repetition);
        }
    }

    /// Starts polling for the recovery from a fault or membership change that has just ended.
    pub(in crate::cluster) fn start_polling(&mut self, env: &mut Environment<'_>, step: u32, is_last: bool) {
        let Some(unrecovered) = self.unrecovered.get_mut(&step) else { return };
        let Some(ended) = unrecovered.get_mut(unrecovered.partition_point(|entry| entry.recovery.is_some())) else {
            return;
        };
        let index = self.results.len() as u32;
        ended.recovery = Some(index);
        ended.is_last = is_last;
        env.schedule(MIN_POLL_INTERVAL, Event::RecoveryPoll(index));
        self.results.push(RecoveryResult { step, from: env.now, to: None });
        self.pending_count += usize::from(is_last);
    }

    /// Checks the recovery `recovery_index` and the earlier recoveries of its step. Returns the step if the cluster has
    /// recovered from all its repetitions. Otherwise schedules the next poll, unless that would be after `end_at` or a
    /// later repetition has taken over the polling.
    pub(in crate::cluster) fn poll(
        &mut self,
        env: &mut Environment<'_>,
        recovery_index: u32,
        end_at: Option<SimTime>,
    ) -> Option<u32> {
        self.complete_unblocked(env);
        let RecoveryResult { step, from: ended_at, .. } = self.results[recovery_index as usize];
        let scope = RecoveryScope::for_step(env, step);
        let unrecovered = self.unrecovered.get_mut(&step)?;
        let hint_delay = late_hint_delay(env.config, step);
        let is_due =
            |index: u32| index <= recovery_index && env.now.since(self.results[index as usize].from) >= hint_delay;
        let due = unrecovered.partition_point(|entry| entry.hint_cutoff.is_some())
            ..unrecovered.partition_point(|entry| entry.recovery.is_some_and(is_due));
        if !due.is_empty() && !scope.has_suspicion() && !scope.has_stalled_connection() {
            for entry in unrecovered.range_mut(due) {
                entry.hint_cutoff = Some(env.now);
            }
        }
        let is_starting = env.processes.starting_nodes(env.now).any(|node| scope.nodes.contains(&node));
        while let Some(&Repetition { started_at, recovery: Some(index), hint_cutoff: Some(cutoff), is_last }) =
            unrecovered.front()
            && index <= recovery_index
            && !is_starting
            && !scope.has_hint(cutoff)
        {
            unrecovered.pop_front();
            let owners =
                if scope.nodes.is_empty() { Self::separated_nodes(env, step, started_at) } else { scope.nodes.clone() };
            if find_hint(env, &owners, cutoff).is_some() {
                self.blocked.entry(owners).or_default().waiting.push_back((index, cutoff));
            } else {
                self.results[index as usize].to = Some(env.now);
            }
            if is_last {
                self.unrecovered.remove(&step);
                self.pending_count -= 1;
                return Some(step);
            }
        }
        // Only the newest repetition keeps polling, so the number of polls does not grow with the number of open
        // recoveries.
        let ended_count = unrecovered.partition_point(|entry| entry.recovery.is_some());
        let is_newest = ended_count > 0 && unrecovered[ended_count - 1].recovery == Some(recovery_index);
        let interval = MIN_POLL_INTERVAL.max(Span(env.now.since(ended_at).0 / POLL_BACKOFF_DIVISOR));
        if is_newest && end_at.is_none_or(|end| env.now + interval <= end) {
            env.schedule(interval, Event::RecoveryPoll(recovery_index));
        }
        None
    }

    /// Returns the members that a partition or link fault separated from another member, and for which it may therefore
    /// have caused hints. Nodes that were down throughout are excluded, since their hints would exist anyway.
    fn separated_nodes(env: &Environment<'_>, step: u32, started_at: SimTime) -> Vec<NodeId> {
        let Action::Fault(fault) = &env.config.steps[step as usize].action else { return Vec::new() };
        if matches!(fault, Fault::Link { degrade, .. } if !may_cause_hints(env.config, degrade)) {
            return Vec::new();
        }
        let was_running = |node: NodeId| !env.processes.is_down(node) || env.processes.crashed_at(node) > started_at;
        let members_in = |side: &EndpointSet| {
            let members =
                (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()] && was_running(*node));
            members
                .filter(|node| side.contains_node(*node, env.config.network.nodes[node.index()].region))
                .collect::<Vec<_>>()
        };
        let mut separated = BTreeSet::new();
        for cut in fault.links() {
            let sides: Vec<_> = cut.sides().into_iter().map(members_in).filter(|side| !side.is_empty()).collect();
            // A partition between clients and nodes causes no hints.
            if sides.len() > 1 {
                separated.extend(sides.concat());
            }
        }
        separated.into_iter().collect()
    }

    /// Completes the blocked recoveries whose hints are gone. They need no polls of their own, because the recovery
    /// from the blocking fault is polled until then.
    fn complete_unblocked(&mut self, env: &Environment<'_>) {
        self.blocked.retain(|owners, BlockedRecoveries { waiting, cached_hint }| {
            while let Some(&(index, cutoff)) = waiting.front() {
                *cached_hint = cached_hint
                    .filter(|pair| holds_hint(env, *pair, cutoff))
                    .or_else(|| find_hint(env, owners, cutoff));
                if cached_hint.is_some() {
                    break;
                }
                self.results[index as usize].to = Some(env.now);
                waiting.pop_front();
            }
            !waiting.is_empty()
        });
    }
}

/// Returns whether `holder` is a member, running or not, with a hint for `owner` stored no later than `cutoff`.
fn holds_hint(env: &Environment<'_>, (holder, owner): (usize, NodeId), cutoff: SimTime) -> bool {
    env.serving[holder] && env.nodes[holder].hints().oldest_of(owner).is_some_and(|stored_at| stored_at <= cutoff)
}

/// Returns the (holder, owner) of a hint for one of `owners` that was stored no later than `cutoff`.
fn find_hint(env: &Environment<'_>, owners: &[NodeId], cutoff: SimTime) -> Option<(usize, NodeId)> {
    (0..env.node_count).filter(|holder| !env.nodes[*holder].hints().is_empty()).find_map(|holder| {
        let owners = env.nodes[holder].hints().owners().into_iter().filter(|owner| owners.contains(owner));
        owners.map(|owner| (holder, owner)).find(|pair| holds_hint(env, *pair, cutoff))
    })
}

/// Returns whether a link fault loses messages, or may delay a round trip beyond the timeout that leads to a hint.
fn may_cause_hints(config: &RunConfig, degrade: &Degrade) -> bool {
    const TAIL_PROBABILITY: f64 = 1e-6;
    let one_way = degrade.slower * config.network.delay_exceeded(TAIL_PROBABILITY)
        + degrade.extra.upper_quantile(TAIL_PROBABILITY);
    degrade.loss > 0.0 || 2.0 * one_way >= config.longest_hint_delay().0 as f64
}

/// Returns how long after the end of a fault new hints may still appear. A write that the fault dropped becomes a hint
/// only when it times out.
fn late_hint_delay(config: &RunConfig, step: u32) -> Span {
    let Action::Fault(fault) = &config.steps[step as usize].action else { return Span::ZERO };
    let facts = fault.facts();
    let loses_messages = facts.may_lose_messages() || facts.may_crash(config.node.storage.stops_on_error);
    if loses_messages { config.longest_hint_delay() } else { Span::ZERO }
}

impl RunConfig {
    /// Returns the time after which an unacknowledged write becomes a hint.
    pub fn longest_hint_delay(&self) -> Span {
        let timeout = match self.node.hints.map(|hints| hints.holder) {
            Some(HintHolder::Coordinator) => self.node.profiles[0].put_timeout,
            Some(HintHolder::StandIn) => self.node.coordination.peer_timeout,
            None => None,
        };
        timeout.unwrap_or(Span::ZERO)
    }
}

/// The pairs of nodes that must be healthy again for the cluster to have recovered from a step. Pairs that another
/// fault still separates are left to the recovery from that fault.
struct RecoveryScope<'e, 'a> {
    env: &'e Environment<'a>,
    /// The nodes that the step affected, including earlier turns of a rolling fault. The list is empty for a network
    /// fault or load change, which affects all nodes.
    nodes: Vec<NodeId>,
    /// The node that the step removed from the ring, if any. Hints for that node go to the new owners.
    removed: Option<NodeId>,
}

impl<'e, 'a> RecoveryScope<'e, 'a> {
    fn for_step(env: &'e Environment<'a>, step_index: u32) -> RecoveryScope<'e, 'a> {
        let steps = &env.config.steps;
        let step = &steps[step_index as usize];
        let (nodes, removed) = match (&step.action, step.turn) {
            (Action::Fault(_), Some(turn)) => {
                let turns = steps[..=step_index as usize].iter();
                let turns = turns.filter(|other| other.turn.is_some_and(|other| other.first_step == turn.first_step));
                let nodes = turns.flat_map(|other| match &other.action {
                    Action::Fault(fault) => fault.nodes(),
                    _ => &[],
                });
                (nodes.copied().collect(), None)
            }
            (Action::Fault(fault), None) => (fault.nodes().to_vec(), None),
            (&Action::Admin { command: Admin::Join(node), .. }, _) => (vec![node], None),
            (&Action::Admin { command: Admin::Leave(node), .. }, _) => (vec![node], Some(node)),
            (&Action::Admin { command: Admin::Replace { old, new }, .. }, _) => (vec![new], Some(old)),
            _ => unreachable!("only faults and membership changes have recoveries"),
        };
        RecoveryScope { env, nodes, removed: removed.filter(|node| !env.serving[node.index()]) }
    }

    fn is_serving(&self, node: NodeId) -> bool {
        self.env.serving[node.index()] && self.env.processes.is_up(node)
    }

    fn serving_nodes(&self) -> impl Iterator<Item = NodeId> {
        (0..self.env.node_count as u32).map(NodeId).filter(|node| self.is_serving(*node))
    }

    fn covers(&self, node: NodeId, peer: NodeId) -> bool {
        (self.nodes.is_empty() || self.nodes.contains(&node) || self.nodes.contains(&peer))
            && peer.index() < self.env.node_count
            && self.is_serving(peer)
            && self.env.transport.network.reachable(Endpoint::node(node), Endpoint::node(peer), GroupId(0))
    }

    fn has_suspicion(&self) -> bool {
        self.serving_nodes().any(|node| self.env.nodes[node.index()].suspects().any(|peer| self.covers(node, peer)))
    }

    fn has_stalled_connection(&self) -> bool {
        self.env
            .stalled_connections
            .waiting_directions()
            .chain(self.env.loss_recovery.stalled_directions())
            .any(|(node, peer)| self.covers(node, peer))
    }

    fn has_hint(&self, cutoff: SimTime) -> bool {
        self.serving_nodes().filter(|node| !self.env.nodes[node.index()].hints().is_empty()).any(|node| {
            let hints = self.env.nodes[node.index()].hints();
            let owners = hints.owners().into_iter();
            let mut owners = owners.filter(|owner| Some(*owner) == self.removed || self.covers(node, *owner));
            owners.any(|owner| hints.oldest_of(owner).is_some_and(|stored_at| stored_at <= cutoff))
        })
    }
}
