//! Network faults: cuts, degraded links, slow nodes.
//!
//! A cut is a directed set of pairs, which covers one-way, partial, bridge and ring-shaped partitions. A message that
//! is in flight when a cut begins is dropped too, even if the cut heals before the message would have arrived.
//! Therefore cuts are remembered until no message sent before their end can still be in flight. NetworkFaults may overlap, and
//! each counts the messages that it affected.

use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::derive;
use crate::kernel::sampler::Sampler;
use crate::kernel::time::{SimTime, Span};

use super::config::EndpointSet;
use super::path_table::{LocationSet, PathTable};

/// A fault, numbered from 0 by the caller that injects it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FaultId(pub u32);

/// Which directions a cut or a link fault affects. A node always reaches itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CutSpec {
    /// From each group to each other group. Endpoints in no group reach everybody; none is in two groups.
    Between(Vec<EndpointSet>),
    /// From one set to another, but not back.
    OneWay {
        /// The senders.
        from: EndpointSet,
        /// The receivers.
        to: EndpointSet,
    },
}

impl CutSpec {
    /// Whether it affects the direction between two endpoints, each of which says whether it is in a set.
    pub(crate) fn affects(
        &self,
        sender: impl Fn(&EndpointSet) -> bool,
        receiver: impl Fn(&EndpointSet) -> bool,
    ) -> bool {
        match self {
            CutSpec::OneWay { from, to } => sender(from) && receiver(to),
            CutSpec::Between(sides) => {
                let sides = sides.iter().position(sender).zip(sides.iter().position(receiver));
                sides.is_some_and(|(left, right)| left != right)
            }
        }
    }

    /// The sets of endpoints that it lies between.
    pub(crate) fn sides(&self) -> Vec<&EndpointSet> {
        match self {
            CutSpec::OneWay { from, to } => vec![from, to],
            CutSpec::Between(sides) => sides.iter().collect(),
        }
    }
}

/// The effect of a link fault on each message.
#[derive(Clone, PartialEq, Debug)]
pub struct Degrade {
    /// Chance of loss, beside and independent of the link's own.
    pub loss: f64,
    /// Chance of a second copy, beside and independent of the link's own.
    pub duplicate: f64,
    /// The delay is multiplied by this.
    pub slower: f64,
    /// Additional delay in nanoseconds, drawn for each message.
    pub extra: Dist,
}

impl Default for Degrade {
    fn default() -> Degrade {
        Degrade { loss: 0.0, duplicate: 0.0, slower: 1.0, extra: Dist::Constant(0) }
    }
}

/// A [`CutSpec`] over spots.
#[derive(Clone, Debug)]
enum Directions {
    /// The group of each spot, from 1; 0 for none.
    Between(Vec<u16>),
    OneWay {
        from: LocationSet,
        to: LocationSet,
    },
}

impl Directions {
    fn new(map: &PathTable, spec: &CutSpec) -> Directions {
        match spec {
            CutSpec::OneWay { from, to } => Directions::OneWay { from: map.locations(from), to: map.locations(to) },
            CutSpec::Between(groups) => {
                let mut group_of = vec![0; map.location_count()];
                for (number, group) in groups.iter().enumerate() {
                    let members = map.locations(group);
                    for spot in (0..group_of.len()).filter(|spot| members.contains(*spot as u32)) {
                        assert!(group_of[spot] == 0, "an end is in one group of a cut at most");
                        group_of[spot] = number as u16 + 1;
                    }
                }
                Directions::Between(group_of)
            }
        }
    }

    fn affect(&self, from: u32, to: u32) -> bool {
        match self {
            Directions::OneWay { from: senders, to: receivers } => {
                let back = mutant::is(Mutant::CUTS_BOTH_DIRECTIONS) && senders.contains(to) && receivers.contains(from);
                back || senders.contains(from) && receivers.contains(to)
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
    /// When it healed; [`SimTime::MAX`] while it is active.
    ended_at: SimTime,
    /// When the last message sent before it healed arrives.
    forgotten_after: SimTime,
}

#[derive(Clone, Debug)]
struct LinkFault {
    id: FaultId,
    directions: Directions,
    degrade: Degrade,
    extra: Sampler,
}

#[derive(Clone, Debug)]
struct Slow {
    id: FaultId,
    /// By node.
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
    /// The delay under this slowdown.
    pub fn apply(self, delay_ns: u64) -> Span {
        let stretched = if self.factor == 1.0 { delay_ns } else { (delay_ns as f64 * self.factor).round() as u64 };
        Span(stretched.saturating_add(self.extra.0)).min(Span::MAX)
    }
}

/// All active faults, and the recent cuts.
#[derive(Clone, Debug, Default)]
pub(super) struct NetworkFaults {
    cuts: Vec<Cut>,
    links: Vec<LinkFault>,
    slow: Vec<Slow>,
    hits: Vec<u64>,
}

impl NetworkFaults {
    pub fn add_cut(&mut self, map: &PathTable, id: FaultId, spec: &CutSpec) {
        let directions = Directions::new(map, spec);
        self.cuts.push(Cut { id, directions, ended_at: SimTime::MAX, forgotten_after: SimTime::MAX });
    }

    pub fn add_link_fault(&mut self, map: &PathTable, id: FaultId, spec: &CutSpec, degrade: Degrade) {
        assert!(
            (0.0..=1.0).contains(&degrade.loss)
                && (0.0..=1.0).contains(&degrade.duplicate)
                && degrade.slower >= 0.0
                && degrade.slower.is_finite(),
            "a link fault has fractions, a factor and a span: {degrade:?}"
        );
        let extra = degrade.extra.compile();
        self.links.push(LinkFault { id, directions: Directions::new(map, spec), degrade, extra });
    }

    pub fn add_slow_nodes(&mut self, node_count: usize, id: FaultId, nodes: &[NodeId], factor: f64) {
        assert!(factor >= 0.0 && factor.is_finite(), "a slow node's delays are multiplied by a number: {factor}");
        let mut is_slow = vec![false; node_count];
        for node in nodes {
            is_slow[node.index()] = true;
        }
        self.slow.push(Slow { id, nodes: is_slow, factor });
    }

    /// Heals a fault. `latest_arrival` is when the last message in flight arrives.
    pub fn remove(&mut self, now: SimTime, id: FaultId, latest_arrival: SimTime) {
        self.links.retain(|fault| fault.id != id);
        self.slow.retain(|fault| fault.id != id);
        for cut in self.cuts.iter_mut().filter(|cut| cut.id == id && cut.ended_at == SimTime::MAX) {
            cut.ended_at = now;
            cut.forgotten_after = latest_arrival;
        }
        self.cuts.retain(|cut| cut.forgotten_after >= now);
    }

    /// Whether there is no fault now, and no message in flight can have met a cut.
    pub fn is_empty(&self) -> bool {
        self.cuts.is_empty() && self.links.is_empty() && self.slow.is_empty()
    }

    /// Whether no cut can affect any message, in flight or not.
    #[inline]
    pub fn has_no_cuts(&self) -> bool {
        self.cuts.is_empty()
    }

    pub fn hits(&self, id: FaultId) -> u64 {
        self.hits.get(id.0 as usize).copied().unwrap_or(0)
    }

    pub fn is_cut(&self, from: u32, to: u32) -> bool {
        self.cuts.iter().any(|cut| cut.ended_at == SimTime::MAX && cut.directions.affect(from, to))
    }

    /// Whether a cut drops a message that is sent now. Counts a hit for each such cut.
    pub fn drops_at_send(&mut self, from: u32, to: u32) -> bool {
        self.drops(SimTime::MAX, from, to)
    }

    /// Whether a cut has dropped a message in flight. Counts a hit for each such cut.
    pub fn drops_in_flight(&mut self, now: SimTime, sent_at: SimTime, from: u32, to: u32) -> bool {
        // A cut that healed at the instant of sending did not drop the message.
        let next = SimTime(sent_at.0 + 1);
        let dropped = self.drops(next, from, to);
        self.cuts.retain(|cut| cut.forgotten_after >= now);
        dropped
    }

    /// Counts a hit for each cut in this direction that did not end before `end`.
    fn drops(&mut self, end: SimTime, from: u32, to: u32) -> bool {
        let mut dropped = false;
        for cut in &self.cuts {
            if cut.ended_at >= end && cut.directions.affect(from, to) {
                count_hit(&mut self.hits, cut.id);
                dropped = true;
            }
        }
        dropped
    }

    /// Whether a message is lost by chance, given the path's own loss and a uniform draw in [0, 1).
    ///
    /// The losses combine: the path's own comes first, and each fault takes its share of the rest. So a higher loss
    /// drops the same messages and additional ones.
    pub fn should_drop(&mut self, base_chance: f64, draw: impl FnOnce() -> f64, from: u32, to: u32) -> bool {
        self.claims(base_chance, draw, from, to, |degrade| degrade.loss)
    }

    /// Whether a message arrives twice; as [`NetworkFaults::should_drop`].
    pub fn should_duplicate(&mut self, base_chance: f64, draw: impl FnOnce() -> f64, from: u32, to: u32) -> bool {
        self.claims(base_chance, draw, from, to, |degrade| degrade.duplicate)
    }

    fn claims(
        &mut self,
        base_chance: f64,
        draw: impl FnOnce() -> f64,
        from: u32,
        to: u32,
        chance: fn(&Degrade) -> f64,
    ) -> bool {
        if base_chance == 0.0 && self.links.is_empty() {
            return false;
        }
        let mut claimed = base_chance;
        let draw = draw();
        if draw < claimed {
            return true;
        }
        for fault in self.links.iter().filter(|fault| fault.directions.affect(from, to)) {
            claimed += (1.0 - claimed) * chance(&fault.degrade);
            if draw < claimed {
                count_hit(&mut self.hits, fault.id);
                return true;
            }
        }
        false
    }

    /// The slowdown of a message from `from` to `to`. Additional delays are drawn from numbers derived from `draw`,
    /// that of the message, so that they do not change its own delay.
    pub fn slowdown(&self, from: u32, to: u32, draw: u64) -> Slowdown {
        let mut slowdown = Slowdown { factor: 1.0, extra: Span::ZERO };
        for fault in self.links.iter().filter(|fault| fault.directions.affect(from, to)) {
            slowdown.factor *= fault.degrade.slower;
            if !fault.extra.is_zero() {
                // Small numbers are used for the hops of a path.
                let bits = derive(draw, 1 << 32 | u64::from(fault.id.0));
                let extra = Span(fault.extra.sample(bits)).min(Span::MAX);
                slowdown.extra = Span(slowdown.extra.0.saturating_add(extra.0)).min(Span::MAX);
            }
        }
        for slow in self.slow.iter().filter(|slow| slow.concerns(from) || slow.concerns(to)) {
            slowdown.factor *= slow.factor;
        }
        slowdown
    }

    /// Counts a hit for each fault that slows the message down. A factor has no effect on a delay of zero.
    pub fn count_slowdown(&mut self, delay_ns: u64, from: u32, to: u32) {
        for fault in &self.links {
            let stretches = (fault.degrade.slower != 1.0 && delay_ns > 0) || !fault.extra.is_zero();
            if stretches && fault.directions.affect(from, to) {
                count_hit(&mut self.hits, fault.id);
            }
        }
        for slow in &self.slow {
            if slow.factor != 1.0 && delay_ns > 0 && (slow.concerns(from) || slow.concerns(to)) {
                count_hit(&mut self.hits, slow.id);
            }
        }
    }
}

impl Slow {
    /// Spots beyond the nodes are clients.
    fn concerns(&self, spot: u32) -> bool {
        self.nodes.get(spot as usize).copied().unwrap_or(false)
    }
}

fn count_hit(hits: &mut Vec<u64>, id: FaultId) {
    let index = id.0 as usize;
    if hits.len() <= index {
        hits.resize(index + 1, 0);
    }
    hits[index] += 1;
}
