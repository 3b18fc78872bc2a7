//! Plans episodes: groups of faults that are related in time and place.
//!
//! Most harm needs two faults to meet, such as a write that reaches one replica and the loss of that replica's disk.
//! Independent faults rarely do. This module chooses only times and nodes. `draw` turns them into faults, and drops
//! those that would exceed a limit. Neither knows which properties are expected.

use super::draw::sample as sample_dist;
use super::{Candidates, ChaosConfig, Class};
use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};

/// The fraction of episodes that isolate nodes and then destroy their data, if the enabled classes allow that.
const DESTRUCTIVE_CHANCE: f64 = 0.3;

/// The mean gap between episodes is a twentieth of the run, up to this limit.
const MEAN_GAP_MAX: Span = Span::from_secs(2);

/// Long runs have longer gaps, so that they have at most about this many episodes.
const EPISODES_MAX: u64 = 1_000;

/// The mean time between two events of which one is just before the other. A few requests fit into it.
const MEAN_MOMENT: Span = Span::from_ms(10);

/// The time and target of one random fault.
#[derive(Clone, Debug)]
pub(super) struct PlannedFault {
    pub class: Class,
    pub start: SimTime,
    pub duration: Span,
    pub node: NodeId,
    pub role: Role,
}

/// The part that a fault plays in its run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// The fault belongs to no episode.
    Independent,
    /// The fault is near the others of its episode.
    Related,
    /// A network partition that should separate these nodes from all others.
    Isolates(Vec<NodeId>),
    /// An outage that should lose as much data as its class allows.
    Destroys,
}

impl PlannedFault {
    pub fn end(&self) -> SimTime {
        self.start + self.duration
    }
}

/// Samples the episodes of a run from `classes`. Returns their faults in chronological order.
pub(super) fn sample(config: &ChaosConfig, nodes: &Candidates, classes: &[Class], stream: Stream) -> Vec<PlannedFault> {
    let classes: Vec<Class> = classes.iter().copied().filter(|class| config.can_inject(*class, nodes)).collect();
    if classes.is_empty() || config.to <= config.from {
        return Vec::new();
    }
    let mut planner = Planner { config, nodes, classes, unused: Vec::new(), stream, faults: Vec::new() };
    planner.add_episodes();

    let mut faults = planner.faults;
    faults.retain(|fault| fault.start < config.to);
    sort::by_key(&mut faults, |fault| fault.start);
    faults
}

struct Planner<'a> {
    config: &'a ChaosConfig,
    nodes: &'a Candidates,
    classes: Vec<Class>,
    /// The classes whose turn has not come yet. Taking turns lets even a short run have every class.
    unused: Vec<Class>,
    stream: Stream,
    faults: Vec<PlannedFault>,
}

impl Planner<'_> {
    fn add_episodes(&mut self) {
        let ChaosConfig { from, to, .. } = *self.config;
        let length = to.since(from);
        let mean_gap = Span((length.0 / 20).min(MEAN_GAP_MAX.0).max(length.0 / EPISODES_MAX));
        // Later faults can hide earlier damage: they send reads to stand-ins, whose writes read repair then rescues.
        // So half of the runs fall quiet early.
        let active_fraction = if self.stream.chance(0.5) { 1.0 } else { 0.3 + 0.5 * self.stream.unit() };
        let quiet_from = from + Span((length.0 as f64 * active_fraction) as u64);

        let mut start = from + self.exponential(mean_gap).min(Span(length.0 / 4));
        loop {
            let first = self.faults.len();
            if !(self.stream.chance(DESTRUCTIVE_CHANCE) && self.try_isolate_then_destroy(start)) {
                self.add_related_faults(start);
            }
            let end = self.faults[first..].iter().map(PlannedFault::end).fold(start, SimTime::max);
            start = end + self.exponential(mean_gap);
            if start >= quiet_from {
                return;
            }
        }
    }

    /// Adds one fault, and up to two more that begin with it, during it, or around its end.
    fn add_related_faults(&mut self, start: SimTime) {
        let class = self.next_class();
        let node = self.pick(&self.config.eligible_nodes(class, self.nodes));
        let lead = self.add(class, start, node, Role::Related);

        for _ in 0..self.stream.below(3) {
            let class = if self.stream.chance(1.0 / 3.0) { lead.class } else { self.next_class() };
            let eligible = self.config.eligible_nodes(class, self.nodes);
            let is_on_same_node = self.stream.chance(0.5) && eligible.contains(&lead.node);
            let node = if is_on_same_node { lead.node } else { self.pick(&eligible) };

            let moment = self.moment(lead.duration);
            let just_after = lead.end() + moment;
            let are_both_outages = class.is_outage() && lead.class.is_outage();
            let start = if are_both_outages && (node == lead.node || self.config.down_at_once < 2) {
                just_after
            } else {
                let during = lead.start + Span(self.stream.below(lead.duration.0));
                let just_before = SimTime(lead.end().0 - moment.0);
                self.pick(&[lead.start, during, just_before, just_after])
            };
            self.add(class, start, node, Role::Related);
        }
    }

    /// Isolates some nodes, and destroys their data just before they are reconnected, which loses the writes that only
    /// they hold. Returns false if the classes cannot do that.
    fn try_isolate_then_destroy(&mut self, start: SimTime) -> bool {
        // A lossy link isolates its node from some writes.
        let Some(isolation) = [Class::Cut, Class::Link].into_iter().find(|class| self.classes.contains(class)) else {
            return false;
        };
        let destructions: Vec<Class> =
            [Class::Crash, Class::Wipe].into_iter().filter(|class| self.classes.contains(class)).collect();
        if destructions.is_empty() {
            return false;
        }
        let destruction = self.pick(&destructions);
        let victims = self.pick_victims(isolation, destruction);
        let Some(&first) = victims.first() else { return false };

        let lead = self.add(isolation, start, first, Role::Isolates(victims.clone()));
        if isolation == Class::Link {
            self.faults.extend(victims[1..].iter().map(|&node| PlannedFault { node, ..lead.clone() }));
        }
        let destroyed_at = SimTime(lead.end().0 - self.moment(lead.duration).0);
        for node in victims {
            self.add(destruction, destroyed_at, node, Role::Destroys);
        }
        true
    }

    /// Picks the nodes to isolate and destroy. Usually they are as many as may be down at once, because those also
    /// expose most weaknesses that fewer would.
    fn pick_victims(&mut self, isolation: Class, destruction: Class) -> Vec<NodeId> {
        let mut victims = self.config.eligible_nodes(isolation, self.nodes);
        // One node must remain on the other side.
        let limit = (victims.len() as u64 - 1).min(self.config.down_at_once.min(self.nodes.n.max(1)).into());
        let count = if self.stream.chance(0.5) { limit } else { 1 + self.stream.below(limit) };
        let mut destructible = self.config.eligible_nodes(destruction, self.nodes);
        sort::ascending(&mut destructible);
        victims.retain(|node| destructible.binary_search(node).is_ok());
        self.stream.shuffle(&mut victims);
        victims.truncate(count as usize);
        victims
    }

    /// Adds a fault with a duration from its class, and returns it.
    fn add(&mut self, class: Class, start: SimTime, node: NodeId, role: Role) -> PlannedFault {
        let mut duration = Span(sample_dist(&self.config.occurrence_of(class).lasts, &mut self.stream));
        if !class.has_duration() {
            // The time that such a fault counts as lasting does not depend on the run, and could fill a short one.
            duration = duration.min(Span(self.config.to.since(self.config.from).0 / 10));
        }
        let remaining = Span(self.config.to.0.saturating_sub(start.0));
        let fault = PlannedFault { class, start, duration: duration.min(remaining).max(Span(1)), node, role };
        self.faults.push(fault.clone());
        fault
    }

    fn next_class(&mut self) -> Class {
        if self.unused.is_empty() {
            self.unused.clone_from(&self.classes);
            self.stream.shuffle(&mut self.unused);
        }
        self.unused.pop().expect("there is at least one class")
    }

    /// Samples a time that is short compared with `duration`, and no longer than it.
    fn moment(&mut self, duration: Span) -> Span {
        self.exponential(MEAN_MOMENT).min(Span(duration.0.div_ceil(10)))
    }

    /// Samples a positive time.
    fn exponential(&mut self, mean: Span) -> Span {
        Span(sample_dist(&Dist::Exponential { mean: mean.0.max(1) as f64 }, &mut self.stream).max(1))
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.stream.below(choices.len() as u64) as usize]
    }
}
