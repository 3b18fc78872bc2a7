//! Network faults: partitions (cuts), degraded links and slow nodes. `Network` consults them for each message.
//!
//! A cut is a set of directed endpoint pairs, which can express one-way, partial, bridge and ring partitions. It also
//! drops messages already in flight, even if it heals before they would arrive. A healed cut is therefore retained
//! until every message sent before it healed has arrived. Faults may overlap, and each counts the messages that it
//! affected (its *hits*).

use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::derive;
use crate::kernel::sampler::Sampler;
use crate::kernel::time::{SimTime, Span};

use super::config::EndpointSet;
use super::path_table::{LocationSet, PathTable};

/// A fault's identifier, assigned from 0 by the caller that injects it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FaultId(pub u32);

/// The directions affected by a cut or link fault. A node can always reach itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PartitionSpec {
    /// Between every two groups, in both directions. Groups must be disjoint; endpoints in no group are unaffected.
    Between(Vec<EndpointSet>),
    /// From one set to another, but not back.
    OneWay {
        /// The senders.
        from: EndpointSet,
        /// The receivers.
        to: EndpointSet,
    },
}

impl PartitionSpec {
    /// Returns whether messages from a sender to a receiver are affected. Each predicate tests whether its endpoint is
    /// in a set.
    pub(crate) fn affects(
        &self,
        sender: impl Fn(&EndpointSet) -> bool,
        receiver: impl Fn(&EndpointSet) -> bool,
    ) -> bool {
        match self {
            PartitionSpec::OneWay { from, to } => sender(from) && receiver(to),
            PartitionSpec::Between(sides) => {
                let sides = sides.iter().position(sender).zip(sides.iter().position(receiver));
                sides.is_some_and(|(left, right)| left != right)
            }
        }
    }

    /// Returns the endpoint sets on each side.
    pub(crate) fn sides(&self) -> Vec<&EndpointSet> {
        match self {
            PartitionSpec::OneWay { from, to } => vec![from, to],
            PartitionSpec::Between(sides) => sides.iter().collect(),
        }
    }
}

/// The effect of a link fault on each message.
#[derive(Clone, PartialEq, Debug)]
pub struct Degrade {
    /// Loss probability, in addition to and independent of the link's own.
    pub loss: f64,
    /// Duplication probability, in addition to and independent of the link's own.
    pub duplicate: f64,
    /// The factor by which the delay is multiplied.
    pub slower: f64,
    /// Additional delay in nanoseconds, sampled per message.
    pub extra: Dist,
}

impl Default for Degrade {
    fn default() -> Degrade {
        Degrade { loss: 0.0, duplicate: 0.0, slower: 1.0, extra: Dist::Constant(0) }
    }
}

/// A [`PartitionSpec`] resolved to [`PathTable`] locations.
#[derive(Clone, Debug)]
enum Directions {
    /// The one-based group number of each location, or 0 for none.
    Between(Vec<u16>),
    OneWay {
        from: LocationSet,
        to: LocationSet,
    },
}

impl Directions {
    fn new(paths: &PathTable, spec: &PartitionSpec) -> Directions {
        match spec {
            PartitionSpec::OneWay { from, to } => {
                Directions::OneWay { from: paths.locations(from), to: paths.locations(to) }
            }
            PartitionSpec::Between(groups) => {
                let mut group_of = vec![0; paths.location_count()];
                for (index, group) in groups.iter().enumerate() {
                    let members = paths.locations(group);
                    for location in (0..group_of.len()).filter(|location| members.contains(*location as u32)) {
                        assert!(group_of[location] == 0, "the groups of a cut must be disjoint");
                        group_of[location] = index as u16 + 1;
                    }
                }
                Directions::Between(group_of)
            }
        }
    }

    fn affects(&self, from: u32, to: u32) -> bool {
        match self {
            Directions::OneWay { from: senders, to: receivers } => {
                let is_reversed =
                    mutant::is(Mutant::CUTS_BOTH_DIRECTIONS) && senders.contains(to) && receivers.contains(from);
                is_reversed || senders.contains(from) && receivers.contains(to)
            }
            Directions::Between(group_of) => {
                let (from, to) = (group_of[from as usize], group_of[to as usize]);
                from != 0 && to != 0 && from != to
            }
        }
    }
}

#[derive(Clone, Debug)]
struct Cut {
    id: FaultId,
    directions: Directions,
    /// When the cut healed; [`SimTime::MAX`] while it is active.
    ended_at: SimTime,
    /// The latest arrival time of any message sent before the cut healed.
    retain_until: SimTime,
}

#[derive(Clone, Debug)]
struct LinkFault {
    id: FaultId,
    directions: Directions,
    degrade: Degrade,
    extra: Sampler,
}

#[derive(Clone, Debug)]
struct SlowNodes {
    id: FaultId,
    /// Whether each node is slow, by node index.
    nodes: Vec<bool>,
    factor: f64,
}

/// The effect of the active faults on the delay of a message.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Slowdown {
    factor: f64,
    extra: Span,
}

impl Slowdown {
    /// Returns `delay_ns` with the slowdown applied.
    pub(super) fn apply(self, delay_ns: u64) -> Span {
        let scaled = if self.factor == 1.0 { delay_ns } else { (delay_ns as f64 * self.factor).round() as u64 };
        Span(scaled.saturating_add(self.extra.0)).min(Span::MAX)
    }
}

/// The active faults, and healed cuts that can still affect in-flight messages.
#[derive(Clone, Debug, Default)]
pub(super) struct NetworkFaults {
    /// The faults of all kinds that have begun and not ended.
    active: Vec<FaultId>,
    cuts: Vec<Cut>,
    links: Vec<LinkFault>,
    slow: Vec<SlowNodes>,
    hits: Vec<u64>,
}

impl NetworkFaults {
    pub(super) fn begin(&mut self, id: FaultId) {
        self.active.push(id);
    }

    pub(super) fn add_cut(&mut self, paths: &PathTable, id: FaultId, spec: &PartitionSpec) {
        let directions = Directions::new(paths, spec);
        self.cuts.push(Cut { id, directions, ended_at: SimTime::MAX, retain_until: SimTime::MAX });
    }

    pub(super) fn add_link_fault(&mut self, paths: &PathTable, id: FaultId, spec: &PartitionSpec, degrade: Degrade) {
        assert!(
            (0.0..=1.0).contains(&degrade.loss)
                && (0.0..=1.0).contains(&degrade.duplicate)
                && degrade.slower >= 0.0
                && degrade.slower.is_finite(),
            "link fault needs probabilities in [0, 1] and a finite, non-negative factor: {degrade:?}"
        );
        let extra = degrade.extra.compile();
        self.links.push(LinkFault { id, directions: Directions::new(paths, spec), degrade, extra });
    }

    pub(super) fn add_slow_nodes(&mut self, node_count: usize, id: FaultId, nodes: &[NodeId], factor: f64) {
        assert!(factor >= 0.0 && factor.is_finite(), "slowdown factor must be finite and non-negative, got {factor}");
        let mut is_slow = vec![false; node_count];
        for node in nodes {
            is_slow[node.index()] = true;
        }
        self.slow.push(SlowNodes { id, nodes: is_slow, factor });
    }

    /// Heals a fault. `latest_arrival` is when the last message in flight arrives.
    pub(super) fn remove(&mut self, now: SimTime, id: FaultId, latest_arrival: SimTime) {
        let NetworkFaults { active, cuts, links, slow, hits: _ } = self;
        active.retain(|other| *other != id);
        links.retain(|fault| fault.id != id);
        slow.retain(|fault| fault.id != id);
        for cut in cuts.iter_mut().filter(|cut| cut.id == id && cut.ended_at == SimTime::MAX) {
            cut.ended_at = now;
            cut.retain_until = latest_arrival;
        }
        cuts.retain(|cut| cut.retain_until >= now);
    }

    /// Returns whether no fault is active and no healed cut can affect a message in flight.
    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty() && self.cuts.is_empty() && self.links.is_empty() && self.slow.is_empty()
    }

    /// Returns whether there are no cuts, either active or retained for in-flight messages.
    #[inline]
    pub(super) fn has_no_cuts(&self) -> bool {
        self.cuts.is_empty()
    }

    pub(super) fn hits(&self, id: FaultId) -> u64 {
        self.hits.get(id.0 as usize).copied().unwrap_or(0)
    }

    pub(super) fn is_cut(&self, from: u32, to: u32) -> bool {
        self.cuts.iter().any(|cut| cut.ended_at == SimTime::MAX && cut.directions.affects(from, to))
    }

    /// Returns whether a cut drops a message sent now. Counts a hit for each such cut.
    pub(super) fn drops_at_send(&mut self, from: u32, to: u32) -> bool {
        self.drops(SimTime::MAX, from, to)
    }

    /// Returns whether a cut dropped a message while it was in flight. Counts a hit for each such cut.
    pub(super) fn drops_in_flight(&mut self, now: SimTime, sent_at: SimTime, from: u32, to: u32) -> bool {
        // A cut that healed at the instant of sending did not drop the message.
        let after_send = SimTime(sent_at.0 + 1);
        let dropped = self.drops(after_send, from, to);
        self.cuts.retain(|cut| cut.retain_until >= now);
        dropped
    }

    /// Counts a hit for each cut in this direction that did not heal before `since`, and returns whether there was any.
    fn drops(&mut self, since: SimTime, from: u32, to: u32) -> bool {
        let mut dropped = false;
        for cut in &self.cuts {
            if cut.ended_at >= since && cut.directions.affects(from, to) {
                count_hit(&mut self.hits, cut.id);
                dropped = true;
            }
        }
        dropped
    }

    /// Returns whether a message is randomly lost, given the path's loss probability and a uniform sample in [0, 1).
    ///
    /// The path's own loss applies first, and each fault drops its fraction of the remainder. Raising the loss
    /// therefore drops a superset of the same messages.
    pub(super) fn should_drop(
        &mut self,
        base_probability: f64,
        sample: impl FnOnce() -> f64,
        from: u32,
        to: u32,
    ) -> bool {
        self.sample_event(base_probability, sample, from, to, |degrade| degrade.loss)
    }

    /// Returns whether a message is duplicated. Probabilities combine as in [`NetworkFaults::should_drop`].
    pub(super) fn should_duplicate(
        &mut self,
        base_probability: f64,
        sample: impl FnOnce() -> f64,
        from: u32,
        to: u32,
    ) -> bool {
        self.sample_event(base_probability, sample, from, to, |degrade| degrade.duplicate)
    }

    fn sample_event(
        &mut self,
        base_probability: f64,
        sample: impl FnOnce() -> f64,
        from: u32,
        to: u32,
        probability_of: fn(&Degrade) -> f64,
    ) -> bool {
        if base_probability == 0.0 && self.links.is_empty() {
            return false;
        }
        let mut cumulative = base_probability;
        let sample = sample();
        if sample < cumulative {
            return true;
        }
        for fault in self.links.iter().filter(|fault| fault.directions.affects(from, to)) {
            cumulative += (1.0 - cumulative) * probability_of(&fault.degrade);
            if sample < cumulative {
                count_hit(&mut self.hits, fault.id);
                return true;
            }
        }
        false
    }

    /// Returns the slowdown of a message from `from` to `to`. Extra delays use bits derived from the message's
    /// `delay_bits`, so they leave its base delay unchanged.
    pub(super) fn slowdown(&self, from: u32, to: u32, delay_bits: u64) -> Slowdown {
        let mut slowdown = Slowdown { factor: 1.0, extra: Span::ZERO };
        for fault in self.links.iter().filter(|fault| fault.directions.affects(from, to)) {
            slowdown.factor *= fault.degrade.slower;
            if !fault.extra.is_zero() {
                // Set bit 32, because small indices are used for the hops of a path.
                let bits = derive(delay_bits, 1 << 32 | u64::from(fault.id.0));
                let extra = Span(fault.extra.sample(bits)).min(Span::MAX);
                slowdown.extra = Span(slowdown.extra.0.saturating_add(extra.0)).min(Span::MAX);
            }
        }
        for slow in self.slow.iter().filter(|slow| slow.contains(from) || slow.contains(to)) {
            slowdown.factor *= slow.factor;
        }
        slowdown
    }

    /// Counts a hit for each fault that slows the message down. A factor has no effect on a delay of zero.
    pub(super) fn count_slowdown(&mut self, delay_ns: u64, from: u32, to: u32) {
        for fault in &self.links {
            let adds_delay = (fault.degrade.slower != 1.0 && delay_ns > 0) || !fault.extra.is_zero();
            if adds_delay && fault.directions.affects(from, to) {
                count_hit(&mut self.hits, fault.id);
            }
        }
        for slow in &self.slow {
            if slow.factor != 1.0 && delay_ns > 0 && (slow.contains(from) || slow.contains(to)) {
                count_hit(&mut self.hits, slow.id);
            }
        }
    }
}

impl SlowNodes {
    /// Returns whether `location` is a slow node. Locations past the last node are clients.
    fn contains(&self, location: u32) -> bool {
        self.nodes.get(location as usize).copied().unwrap_or(false)
    }
}

fn count_hit(hits: &mut Vec<u64>, id: FaultId) {
    let index = id.0 as usize;
    if hits.len() <= index {
        hits.resize(index + 1, 0);
    }
    hits[index] += 1;
}
