//! Plans episodes: groups of faults that are related in time and place.
//!
//! Most harm needs two faults to meet, such as a write that reaches one replica and the loss of that replica's disk.
//! Independent faults rarely do. This module chooses only times and nodes. `draw` turns them into faults, and drops
//! those that would exceed a limit. Neither knows which properties are expected.
//!
//! Half of the related faults hit the same nodes as their episode's first fault. Half of the runs end their episodes
//! early, with one last fault. In runs under 18 s, the minimum duration of a fault shrinks with the run.

use super::draw::sample as sample_dist;
use super::{Candidates, ChaosConfig, Class, Search};
use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;
use crate::kernel::math::pow;
use crate::kernel::rng::Stream;
use crate::kernel::time::{SimTime, Span};

/// The fraction of episodes that isolate nodes and then destroy their data, if the enabled classes allow that.
const DESTRUCTIVE_CHANCE: f64 = 0.4;

/// The fraction of episodes that are bursts, in which short faults hit the same nodes again and again. Some harm needs
/// a request to be under way just as a fault begins or ends.
const BURST_CHANCE: f64 = 0.35;

/// The number of rounds of a burst. Together they last about as long as another episode.
const BURST_ROUNDS: u64 = 12;

/// The fraction of episodes that hit as many nodes as they may. Those also expose most weaknesses that fewer would.
const FULL_GROUP_CHANCE: f64 = 0.6;

/// The range of a fault's duration, in runs that are long enough.
const DURATIONS: [Span; 2] = [Span::from_ms(300), Span::from_secs(60)];

/// The mean gap between episodes is a fortieth of the run, up to this limit.
const MEAN_GAP_MAX: Span = Span::from_secs(2);

/// Long runs have longer gaps, so that they have at most about this many episodes.
const EPISODES_MAX: u64 = 500;

/// The mean time between two events of which one is just before the other. A few requests fit into it.
const MEAN_MOMENT: Span = Span::from_ms(5);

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
    pub(super) fn end(&self) -> SimTime {
        self.start + self.duration
    }
}

/// Samples the episodes of a run from `classes`. Returns their faults in chronological order.
pub(super) fn sample(
    config: &ChaosConfig,
    search: &Search,
    nodes: &Candidates,
    mut classes: Vec<Class>,
    stream: Stream,
) -> Vec<PlannedFault> {
    classes.retain(|class| config.can_inject(*class, nodes));
    if classes.is_empty() || config.to <= config.from {
        return Vec::new();
    }
    let mut planner =
        Planner { config, search, nodes, classes, unused: Vec::new(), rounds: 1, stream, faults: Vec::new() };
    planner.add_episodes();

    let mut faults = planner.faults;
    faults.retain(|fault| fault.start < config.to);
    faults.sort_by_key(|fault| fault.start);
    faults
}

/// The first fault of an episode.
struct Lead {
    class: Class,
    victims: Vec<NodeId>,
    /// The class that destroys the victims' data just before the first fault ends. Without one, other faults may follow.
    destruction: Option<Class>,
}

struct Planner<'a> {
    config: &'a ChaosConfig,
    search: &'a Search,
    nodes: &'a Candidates,
    classes: Vec<Class>,
    /// The classes whose turn has not come yet. Taking turns lets even a short run have every class.
    unused: Vec<Class>,
    /// The number of rounds of the current episode.
    rounds: u64,
    stream: Stream,
    faults: Vec<PlannedFault>,
}

impl Planner<'_> {
    fn add_episodes(&mut self) {
        let ChaosConfig { from, to, .. } = *self.config;
        let length = to.since(from);
        let mean_gap = Span((length.0 / 40).min(MEAN_GAP_MAX.0).max(length.0 / EPISODES_MAX));
        // Later faults can hide earlier damage: they send reads to stand-ins, whose writes read repair then rescues.
        // So half of the runs end early, with a fault that nothing follows.
        let ends_early = self.stream.chance(0.5);
        let active_fraction = if ends_early { 0.3 + 0.4 * self.stream.unit() } else { 1.0 };
        let quiet_from = from + Span((length.0 as f64 * active_fraction) as u64);

        let mut start = from + self.exponential(mean_gap).min(Span(length.0 / 4));
        while start < quiet_from || self.faults.is_empty() {
            let destructive = if self.stream.chance(DESTRUCTIVE_CHANCE) { self.destructive_lead() } else { None };
            let lead = destructive.unwrap_or_else(|| self.next_lead());
            self.rounds = if self.stream.chance(BURST_CHANCE) { BURST_ROUNDS } else { 1 };
            for _ in 0..self.rounds {
                start = self.add_round(&lead, start) + self.exponential(Span(mean_gap.0 / self.rounds));
            }
        }
        if ends_early {
            self.add_last_fault(start);
        }
    }

    /// Adds a fault that divides the cluster as evenly as it may, so that each side goes on without the other.
    fn add_last_fault(&mut self, start: SimTime) {
        let class = if self.classes.contains(&Class::Cut) { Class::Cut } else { self.next_class() };
        let mut victims = self.config.eligible_nodes(class, self.nodes);
        self.stream.shuffle(&mut victims);
        victims.truncate(self.group_limit(class, victims.len()) as usize);
        self.rounds = 1;
        self.add(class, start, &victims, &Role::Isolates(victims.clone()));
    }

    fn next_lead(&mut self) -> Lead {
        let class = self.next_class();
        let victims = self.pick_group(class, self.config.eligible_nodes(class, self.nodes));
        Lead { class, victims, destruction: None }
    }

    /// Plans to isolate some nodes, and to destroy their data just before they are reconnected. That loses the writes
    /// that only they hold. Returns `None` if the classes cannot do that.
    fn destructive_lead(&mut self) -> Option<Lead> {
        // A lossy link isolates its node from some writes.
        let class = [Class::Cut, Class::Link].into_iter().find(|class| self.classes.contains(class))?;
        let mut destructions = vec![Class::Crash, Class::Wipe];
        destructions.retain(|class| self.classes.contains(class));
        let destruction = if destructions.is_empty() { return None } else { self.pick(&destructions) };

        let mut candidates = self.config.eligible_nodes(class, self.nodes);
        let isolable = candidates.len() - 1;
        let mut destructible = self.config.eligible_nodes(destruction, self.nodes);
        destructible.sort();
        candidates.retain(|node| destructible.binary_search(node).is_ok());
        let mut victims = self.pick_group(destruction, candidates);
        victims.truncate(isolable);
        (!victims.is_empty()).then_some(Lead { class, victims, destruction: Some(destruction) })
    }

    /// Adds the first fault of an episode and those that follow it. Returns when the last one ends.
    fn add_round(&mut self, lead: &Lead, start: SimTime) -> SimTime {
        let first = self.faults.len();
        let isolates = lead.destruction.is_some() || self.stream.chance(0.5);
        let role = if isolates { Role::Isolates(lead.victims.clone()) } else { Role::Related };
        let duration = self.add(lead.class, start, &lead.victims, &role);
        if let Some(destruction) = lead.destruction {
            let just_before = SimTime((start + duration).0 - self.moment(duration).0);
            self.add(destruction, just_before, &lead.victims, &Role::Destroys);
        } else {
            for _ in 0..self.stream.below(3) {
                self.add_follower(lead, start, duration);
            }
        }
        self.faults[first..].iter().map(PlannedFault::end).fold(start, SimTime::max)
    }

    /// Adds a fault that begins with the first one, during it, or around its end.
    fn add_follower(&mut self, lead: &Lead, lead_start: SimTime, lead_duration: Span) {
        let class = if self.stream.chance(1.0 / 3.0) { lead.class } else { self.next_class() };
        let mut candidates = self.config.eligible_nodes(class, self.nodes);
        if self.stream.chance(0.5) && lead.victims.iter().all(|node| candidates.contains(node)) {
            candidates.clone_from(&lead.victims);
        }
        let victims = self.pick_group(class, candidates);

        let moment = self.moment(lead_duration);
        let lead_end = lead_start + lead_duration;
        let is_over_limit = (lead.victims.len() + victims.len()) as u64 > self.config.down_at_once.into();
        let is_repeated = victims.iter().any(|node| lead.victims.contains(node));
        let start = if class.takes_node_down() && lead.class.takes_node_down() && (is_over_limit || is_repeated) {
            lead_end + moment
        } else {
            let during = lead_start + Span(self.stream.below(lead_duration.0));
            self.pick(&[lead_start, during, SimTime(lead_end.0 - moment.0), lead_end + moment])
        };
        self.add(class, start, &victims, &Role::Related);
    }

    /// Picks the nodes that a fault of `class` hits together.
    fn pick_group(&mut self, class: Class, mut candidates: Vec<NodeId>) -> Vec<NodeId> {
        let limit = self.group_limit(class, candidates.len());
        let count = if self.stream.chance(FULL_GROUP_CHANCE) { limit } else { 1 + self.stream.below(limit) };
        self.stream.shuffle(&mut candidates);
        candidates.truncate(count as usize);
        candidates
    }

    fn group_limit(&self, class: Class, candidates: usize) -> u64 {
        match class {
            Class::Crash | Class::Pause | Class::Wipe => self.config.down_at_once.min(self.nodes.n.max(1)).into(),
            Class::Cut => (candidates as u64 / 2).max(1),
            Class::Slow | Class::Link => u64::from(self.nodes.n.div_ceil(2).max(1)),
            Class::Skew | Class::Join | Class::Leave => 1,
        }
    }

    /// Adds a fault at all `victims`, and returns its duration.
    fn add(&mut self, class: Class, start: SimTime, victims: &[NodeId], role: &Role) -> Span {
        let remaining = Span(self.config.to.0.saturating_sub(start.0));
        let duration = self.sample_duration(class).min(remaining).max(Span(1));
        // One partition separates all victims.
        let nodes = if class == Class::Cut { &victims[..1] } else { victims };
        self.faults.extend(nodes.iter().map(|&node| PlannedFault { class, start, duration, node, role: role.clone() }));
        duration
    }

    /// Samples a duration on a logarithmic scale, because the timeouts that it may have to exceed are unknown.
    fn sample_duration(&mut self, class: Class) -> Span {
        if self.search.fixed_durations.contains(&class) {
            return Span(sample_dist(&self.config.occurrence_of(class).lasts, &mut self.stream));
        }
        let length = self.config.to.since(self.config.from).0;
        let shortest = (length / 60).clamp(1, DURATIONS[0].0) as f64;
        // A fault without a duration of its own only delays the next one.
        let longest = if class.has_duration() { (length / 3).clamp(1, DURATIONS[1].0) as f64 } else { shortest };
        Span((shortest * pow(longest / shortest, self.stream.unit())) as u64 / self.rounds)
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
