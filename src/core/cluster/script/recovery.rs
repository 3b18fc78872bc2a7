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

/// The minimum time between two polls of a recovery. The interval grows to the time waited so far divided by
/// `POLLS_PER_WAIT`, so that a recovery of hours needs few polls.
const POLL_EVERY: Span = Span::from_ms(100);
const POLLS_PER_WAIT: u64 = 200;

/// The recoveries of a run, in the order in which their steps ended.
pub(crate) struct RecoveryTracker {
    /// Whether recoveries are tracked at all, because a script step, the end of the load or a measurement window
    /// depends on them.
    is_wanted: bool,
    pub results: Vec<RecoveryResult>,
    /// The number of steps that are over and not yet recovered from.
    pending_count: usize,
    /// For each step, its repetitions that have begun and are not yet recovered from, the oldest first.
    open: BTreeMap<u32, VecDeque<Repetition>>,
    /// The recoveries whose hints another fault holds up, by the owners of those hints. The
    /// script does not wait for them, since the other fault may never end, but their results stay open.
    held_up: BTreeMap<Vec<NodeId>, HeldUp>,
}

/// One occurrence of a fault or membership change. A step without `repeat` has one.
struct Repetition {
    began_at: SimTime,
    /// The index of its recovery, once it has ended.
    recovery: Option<u32>,
    /// The time after which it can cause no more hints, once that is known. Later hints have other causes, such as a
    /// lossy link.
    hinted_until: Option<SimTime>,
    /// Whether it has ended its step. The script waits only for the recovery from this one.
    is_last: bool,
}

/// Recoveries that wait for the hints of the same owners.
#[derive(Default)]
struct HeldUp {
    /// The index and the `hinted_until` of each.
    waiting: VecDeque<(u32, SimTime)>,
    /// The holder and the owner of the hint that the last poll found. It is mostly still there, which saves a search.
    found: Option<(usize, NodeId)>,
}

impl RecoveryTracker {
    pub fn new(config: &RunConfig) -> RecoveryTracker {
        let is_wanted =
            config.awaits_recovery() || config.windows.iter().any(|window| window.span == WindowSpan::Recovery);
        RecoveryTracker {
            is_wanted,
            results: Vec::new(),
            pending_count: 0,
            open: BTreeMap::new(),
            held_up: BTreeMap::new(),
        }
    }

    pub fn all_recovered(&self) -> bool {
        self.pending_count == 0
    }

    pub fn on_step_start(&mut self, now: SimTime, step: u32) {
        if self.is_wanted {
            let repetition = Repetition { began_at: now, recovery: None, hinted_until: None, is_last: false };
            self.open.entry(step).or_default().push_back(repetition);
        }
    }

    /// Starts to poll for the recovery from a fault or membership change that has just ended.
    pub(in crate::cluster) fn start_polling(&mut self, env: &mut Environment<'_>, step: u32, is_last: bool) {
        let Some(open) = self.open.get_mut(&step) else { return };
        let Some(ended) = open.get_mut(open.partition_point(|entry| entry.recovery.is_some())) else { return };
        let number = self.results.len() as u32;
        ended.recovery = Some(number);
        ended.is_last = is_last;
        env.schedule(POLL_EVERY, Event::RecoveryPoll(number));
        self.results.push(RecoveryResult { step, from: env.now, to: None });
        self.pending_count += usize::from(is_last);
    }

    /// Checks the recovery with the index `number` and the earlier ones of its step, and returns the step if the cluster
    /// has recovered from all its repetitions. Otherwise schedules the next poll, unless that would be after `end_at`.
    pub(in crate::cluster) fn poll(
        &mut self,
        env: &mut Environment<'_>,
        number: u32,
        end_at: Option<SimTime>,
    ) -> Option<u32> {
        self.end_held_up(env);
        let RecoveryResult { step, from, .. } = self.results[number as usize];
        let scope = RecoveryScope::of(env, step);
        let open = self.open.get_mut(&step)?;
        let late = late_hints(env.config, step);
        let is_due = |index: u32| index <= number && env.now.since(self.results[index as usize].from) >= late;
        let due = open.partition_point(|entry| entry.hinted_until.is_some())
            ..open.partition_point(|entry| entry.recovery.is_some_and(is_due));
        if !due.is_empty() && !scope.has_suspicion() && !scope.has_stall() {
            for entry in open.range_mut(due) {
                entry.hinted_until = Some(env.now);
            }
        }
        let is_starting = env.processes.starting_nodes(env.now).any(|node| scope.nodes.contains(&node));
        while let Some(&Repetition { began_at, recovery: Some(index), hinted_until: Some(until), is_last }) =
            open.front()
            && index <= number
            && !is_starting
            && !scope.has_hint(until)
        {
            open.pop_front();
            let owners =
                if scope.nodes.is_empty() { Self::separated_nodes(env, step, began_at) } else { scope.nodes.clone() };
            if find_hint(env, &owners, until).is_some() {
                self.held_up.entry(owners).or_default().waiting.push_back((index, until));
            } else {
                self.results[index as usize].to = Some(env.now);
            }
            if is_last {
                self.open.remove(&step);
                self.pending_count -= 1;
                return Some(step);
            }
        }
        // The polls of a later repetition take over, so their number does not grow with the recoveries that are open.
        let ended = open.partition_point(|entry| entry.recovery.is_some());
        let is_newest = ended > 0 && open[ended - 1].recovery == Some(number);
        let next = POLL_EVERY.max(Span(env.now.since(from).0 / POLLS_PER_WAIT));
        if is_newest && end_at.is_none_or(|end| env.now + next <= end) {
            env.schedule(next, Event::RecoveryPoll(number));
        }
        None
    }

    /// The members that a cut or a link fault has separated from another, so that it may have caused hints for them. A
    /// node that was down all along would have got its hints anyway.
    fn separated_nodes(env: &Environment<'_>, step: u32, began_at: SimTime) -> Vec<NodeId> {
        let Action::Fault(fault) = &env.config.steps[step as usize].action else { return Vec::new() };
        let cuts = match fault {
            Fault::Cut(cuts) => &cuts[..],
            Fault::Link { ends, degrade } if may_cause_hints(env.config, degrade) => std::slice::from_ref(ends),
            Fault::Crash { .. }
            | Fault::Wipe { .. }
            | Fault::Pause { .. }
            | Fault::Slow { .. }
            | Fault::DiskError { .. }
            | Fault::Skew { .. }
            | Fault::Link { .. }
            | Fault::Load(_) => &[],
        };
        let has_run = |node: NodeId| !env.processes.is_down(node) || env.processes.crashed_at(node) > began_at;
        let members_of = |side: &EndpointSet| {
            let members =
                (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()] && has_run(*node));
            Vec::from_iter(
                members.filter(|node| side.contains_node(*node, env.config.network.nodes[node.index()].region)),
            )
        };
        let mut separated = BTreeSet::new();
        for cut in cuts {
            let sides = Vec::from_iter(cut.sides().into_iter().map(members_of).filter(|side| !side.is_empty()));
            // A cut between clients and nodes causes no hints.
            if sides.len() > 1 {
                separated.extend(sides.concat());
            }
        }
        separated.into_iter().collect()
    }

    /// Needs no polls of its own, because the recovery from the other fault is polled until those hints are gone.
    fn end_held_up(&mut self, env: &Environment<'_>) {
        self.held_up.retain(|owners, HeldUp { waiting, found }| {
            while let Some(&(number, until)) = waiting.front() {
                *found = found.filter(|pair| holds_hint(env, *pair, until)).or_else(|| find_hint(env, owners, until));
                if found.is_some() {
                    break;
                }
                self.results[number as usize].to = Some(env.now);
                waiting.pop_front();
            }
            !waiting.is_empty()
        });
    }
}

/// Whether a member, running or not, holds a hint for `owner` that it stored by the time `until`.
fn holds_hint(env: &Environment<'_>, (holder, owner): (usize, NodeId), until: SimTime) -> bool {
    env.serving[holder] && env.nodes[holder].hints().oldest_of(owner).is_some_and(|at| at <= until)
}

/// The holder and the owner of a hint for one of `owners` that was stored by the time `until`.
fn find_hint(env: &Environment<'_>, owners: &[NodeId], until: SimTime) -> Option<(usize, NodeId)> {
    (0..env.node_count).filter(|holder| !env.nodes[*holder].hints().is_empty()).find_map(|holder| {
        let owners = env.nodes[holder].hints().owners().into_iter().filter(|owner| owners.contains(owner));
        owners.map(|owner| (holder, owner)).find(|pair| holds_hint(env, *pair, until))
    })
}

/// Whether a link fault loses messages, or may delay a round trip beyond the timeout that leads to a hint.
fn may_cause_hints(config: &RunConfig, degrade: &Degrade) -> bool {
    const RARE: f64 = 1e-6;
    let one_way = degrade.slower * config.network.delay_exceeded(RARE) + degrade.extra.upper_quantile(RARE);
    degrade.loss > 0.0 || 2.0 * one_way >= config.longest_hint_delay().0 as f64
}

/// Returns how long after the end of a fault new hints may still appear. A write that the fault dropped becomes a hint
/// only when it times out.
fn late_hints(config: &RunConfig, step: u32) -> Span {
    let Action::Fault(fault) = &config.steps[step as usize].action else { return Span::ZERO };
    let loses_messages = match fault {
        Fault::Crash { .. } | Fault::Cut(_) | Fault::Link { .. } => true,
        Fault::DiskError { .. } => config.node.storage.stops_on_error,
        Fault::Wipe { .. } | Fault::Pause { .. } | Fault::Slow { .. } | Fault::Skew { .. } | Fault::Load(_) => false,
    };
    if loses_messages { config.longest_hint_delay() } else { Span::ZERO }
}

impl RunConfig {
    /// How long a write that gets no answer takes to become a hint.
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
    fn of(env: &'e Environment<'a>, number: u32) -> RecoveryScope<'e, 'a> {
        let steps = &env.config.steps;
        let step = &steps[number as usize];
        let (nodes, removed) = match (&step.action, step.turn) {
            (Action::Fault(_), Some(turn)) => {
                let turns = steps[..=number as usize].iter();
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
            _ => unreachable!("only a fault or a change of the members has a recovery"),
        };
        RecoveryScope { env, nodes, removed: removed.filter(|node| !env.serving[node.index()]) }
    }

    fn serves(&self, node: NodeId) -> bool {
        self.env.serving[node.index()] && self.env.processes.is_up(node)
    }

    fn serving(&self) -> impl Iterator<Item = NodeId> {
        (0..self.env.node_count as u32).map(NodeId).filter(|node| self.serves(*node))
    }

    fn covers(&self, node: NodeId, peer: NodeId) -> bool {
        (self.nodes.is_empty() || self.nodes.contains(&node) || self.nodes.contains(&peer))
            && peer.index() < self.env.node_count
            && self.serves(peer)
            && self.env.transport.network.reachable(Endpoint::node(node), Endpoint::node(peer), GroupId(0))
    }

    fn has_suspicion(&self) -> bool {
        self.serving().any(|node| self.env.nodes[node.index()].suspects().any(|peer| self.covers(node, peer)))
    }

    fn has_stall(&self) -> bool {
        self.env
            .stalled_connections
            .retransmitting_directions()
            .chain(self.env.loss_recovery.stalled_directions())
            .any(|(node, peer)| self.covers(node, peer))
    }

    fn has_hint(&self, until: SimTime) -> bool {
        self.serving().filter(|node| !self.env.nodes[node.index()].hints().is_empty()).any(|node| {
            let hints = self.env.nodes[node.index()].hints();
            let owners = hints.owners().into_iter();
            let mut owners = owners.filter(|owner| Some(*owner) == self.removed || self.covers(node, *owner));
            owners.any(|owner| hints.oldest_of(owner).is_some_and(|at| at <= until))
        })
    }
}
