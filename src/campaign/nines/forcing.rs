//! Draws the failures of an episode, and the weight that undoes their bias.
//!
//! Every node fails at its true rate. In addition, failures are forced on the nodes that share ranges with those that have
//! failed, at the rate 1/(h + s), where h is about the length of a repair and s the time since forcing began. The weight
//! is the likelihood ratio of the true process to this one. Between failures it grows in proportion to h + s, and a
//! failure multiplies it by its true rate over its whole rate.
//!
//! Since true failures are never suppressed and forcing stops when enough owners of a range have failed, weights stay
//! moderate also where failures of other nodes are common.

use super::ranges::Ranges;
use crate::kernel::math;
use crate::kernel::rng::Stream;
use crate::kernel::time::Span;
use crate::scenario::build::failures::{Failure, FailureClass, FailureKind};

/// An episode is cut at the failure after so many.
pub const FAILURES_MAX: usize = 64;
/// An episode is cut after so many mean repair times.
pub const REPAIRS_MAX: f64 = 50.0;
/// The share of forced failures that go to the ranges with the most failed owners. The rest go to any that has one.
const FOCUS: f64 = 0.8;
/// The first failure. A step at 0 would precede the start of the nodes' lives.
pub const START: Span = Span(1);

/// What failures are forced towards.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Aim {
    /// Whether failures of machines count, or only those of disks.
    pub counts_machines: bool,
    /// Forcing stops when so many owners of one range have failed.
    pub depth: usize,
}

/// The failures of an episode.
#[derive(Clone, Debug)]
pub struct Draw {
    /// In the order of time; the first is at [`START`].
    pub failures: Vec<Failure>,
    /// The failures are complete up to this time.
    pub horizon: Span,
    /// One from each failure on, also from those that met a node that was down.
    stretches: Vec<Stretch>,
}

#[derive(Clone, Copy, Debug)]
struct Stretch {
    from: Span,
    weight: f64,
    /// The reciprocal of the forcing rate at its beginning; infinite without forcing.
    scale: f64,
}

impl Stretch {
    fn weight_at(&self, time: Span) -> f64 {
        self.weight * (1.0 + (time - self.from).0 as f64 / self.scale)
    }
}

impl Draw {
    /// One failure, and no other.
    pub fn single(failure: Failure, horizon: Span) -> Draw {
        let stretches = vec![Stretch { from: failure.at, weight: 1.0, scale: f64::INFINITY }];
        Draw { failures: vec![failure], horizon, stretches }
    }

    /// The weight of what happens at a time, a failure at that time included.
    pub fn weight_at(&self, time: Span) -> f64 {
        self.stretches[self.stretches.partition_point(|stretch| stretch.from <= time) - 1].weight_at(time)
    }

    /// The integral of the weight over some time, in nanoseconds.
    pub fn weighted_time(&self, from: Span, to: Span) -> f64 {
        let ends = self.stretches.iter().skip(1).map(|next| next.from).chain([Span(u64::MAX)]);
        let overlaps = self.stretches.iter().zip(ends).map(|(one, end)| (one, one.from.max(from), end.min(to)));
        let overlaps = overlaps.filter(|(_, from, to)| from < to);
        overlaps.map(|(one, from, to)| (one.weight_at(from) + one.weight_at(to)) / 2.0 * (to - from).0 as f64).sum()
    }
}

/// The source of episodes for one aim.
#[derive(Clone, Copy, Debug)]
pub struct Forcing<'a> {
    pub ranges: &'a Ranges,
    /// Disks first.
    pub classes: &'a [FailureClass],
    /// The mean time from the replacement of a disk until it has its data, in nanoseconds.
    pub copy_time: f64,
    pub aim: Aim,
}

impl Forcing<'_> {
    /// Failures of all nodes in a nanosecond.
    pub fn total_rate(&self) -> f64 {
        self.ranges.members.len() as f64 * self.node_rate()
    }

    fn node_rate(&self) -> f64 {
        self.classes.iter().map(|class| class.rate).sum()
    }

    fn counts(&self, kind: FailureKind) -> bool {
        self.aim.counts_machines || kind == FailureKind::Disk
    }

    /// The chance that a forced failure is of a class.
    fn forced_share(&self, class: &FailureClass) -> f64 {
        let counted = self.classes.iter().filter(|class| self.counts(class.kind)).count();
        if self.counts(class.kind) { 1.0 / counted as f64 } else { 0.0 }
    }

    /// The time until a failure is repaired if nothing else fails.
    fn length(&self, kind: FailureKind, down_for: f64) -> f64 {
        (down_for + if kind == FailureKind::Disk { self.copy_time } else { 0.0 }).max(1.0)
    }

    /// The same for the mean failure of a class.
    pub fn mean_length(&self, class: &FailureClass) -> f64 {
        self.length(class.kind, class.down_for.mean())
    }

    /// Draws an episode.
    pub fn draw(&self, stream: &mut Stream) -> Draw {
        let longest = self.classes.iter().map(|class| self.mean_length(class)).fold(0.0, f64::max);
        let first_share = |class: &FailureClass| (1.0 / self.classes.len() as f64 + self.forced_share(class)) / 2.0;
        let mut class = &self.classes[pick(stream, self.classes.iter().map(first_share))];
        let (mut at, mut node) = (START, self.any_member(stream));
        let mut weight = class.rate / self.node_rate() / first_share(class);
        let mut draw = Draw { failures: Vec::new(), horizon: Span::ZERO, stretches: Vec::new() };
        let mut push = Push { chances: Vec::new(), scale: 0.0, hits: 0 };
        loop {
            let failure = class.failure(at, node, stream);
            if !draw.failures.iter().any(|earlier| earlier.node == node && at <= earlier.until()) {
                draw.failures.push(failure);
                // Far enough for the longest wait, and low enough for the arithmetic of time.
                let horizon = (REPAIRS_MAX * longest + 2.0 * failure.down_for.0 as f64).min(Span::MAX.0 as f64 / 2.0);
                draw.horizon = draw.horizon.max(START + Span(horizon as u64));
                self.turn(&mut push, class, &draw.failures);
            }
            let scale = if push.chances.is_empty() { f64::INFINITY } else { push.scale };
            let stretch = Stretch { from: at, weight, scale };
            draw.stretches.push(stretch);

            let natural = -math::ln_1p(-stream.unit()) / self.total_rate();
            let unit = stream.unit();
            let forced = if scale.is_finite() { scale * unit / (1.0 - unit) } else { f64::INFINITY };
            let gap = Span((natural.min(forced) as u64).max(1));
            at = at + gap;
            let is_back = |failure: &Failure| failure.kind == FailureKind::Machine && failure.until() < at;
            if at >= draw.horizon || draw.failures.iter().all(is_back) {
                return draw;
            }
            if draw.stretches.len() == FAILURES_MAX {
                draw.horizon = at;
                return draw;
            }
            (node, class) = if forced < natural {
                let node = pick(stream, push.chances.iter().copied());
                (node, &self.classes[pick(stream, self.classes.iter().map(|class| self.forced_share(class)))])
            } else {
                (self.any_member(stream), &self.classes[pick(stream, self.classes.iter().map(|class| class.rate))])
            };
            push.scale += gap.0 as f64;
            let forced_rate =
                push.chances.get(node).map_or(0.0, |chance| chance * self.forced_share(class) / push.scale);
            weight = stretch.weight_at(at) * class.rate / (class.rate + forced_rate);
        }
    }

    fn any_member(&self, stream: &mut Stream) -> usize {
        self.ranges.members[stream.below(self.ranges.members.len() as u64) as usize]
    }

    /// Adapts the forcing to the last of the failures, which is of this class.
    fn turn(&self, push: &mut Push, class: &FailureClass, failures: &[Failure]) {
        let last = failures[failures.len() - 1];
        let is_target = failures.len() == 1 || push.chances.get(last.node).is_some_and(|chance| *chance > 0.0);
        let is_hit = is_target && self.counts(last.kind);
        push.hits += usize::from(is_hit);
        // The mean keeps a short failure from making the weights of the others large. The remaining failures must all fit in.
        let length = (self.length(last.kind, last.down_for.0 as f64) + self.mean_length(class)) / 2.0;
        let scale = length / (self.aim.depth.max(2) - 1) as f64;
        push.scale = if is_hit { scale } else { push.scale.max(scale) };
        // One more than the depth allows for a hit that did not deepen a range, or a machine that has come back.
        if push.hits > self.aim.depth {
            return push.chances.clear();
        }
        // When a disk is repaired is not known before the run.
        let is_open =
            |one: &&Failure| self.counts(one.kind) && (one.kind == FailureKind::Disk || one.until() >= last.at);
        let mut failed: Vec<usize> = failures.iter().filter(is_open).map(|failure| failure.node).collect();
        failed.sort_unstable();
        failed.dedup();
        push.chances = self.targets(&failed);
    }

    /// By node: its chance to get the next forced failure. Empty if the aim is reached.
    fn targets(&self, failed: &[usize]) -> Vec<f64> {
        // By node: the most failed owners among its ranges.
        let mut depths = vec![0; self.ranges.owned.len()];
        for range in self.ranges.of_any(failed) {
            let depth = range.owners.iter().filter(|owner| failed.contains(owner)).count();
            if depth >= self.aim.depth {
                return Vec::new();
            }
            range.owners.iter().for_each(|&owner| depths[owner] = depths[owner].max(depth));
        }
        failed.iter().for_each(|&node| depths[node] = 0);
        if depths.iter().all(|&depth| depth == 0) {
            self.ranges.members.iter().for_each(|&node| depths[node] = 1);
        }
        let deepest = depths.iter().copied().max().unwrap_or(0);
        let count = |least: usize| depths.iter().filter(|&&depth| depth >= least).count() as f64;
        let (of_any, of_deepest) = ((1.0 - FOCUS) / count(1), FOCUS / count(deepest));
        let chance = |&depth: &usize| match depth {
            0 => 0.0,
            _ if depth == deepest => of_any + of_deepest,
            _ => of_any,
        };
        depths.iter().map(chance).collect()
    }
}

/// The state of forcing.
struct Push {
    /// By node; empty while nothing is forced.
    chances: Vec<f64>,
    /// The reciprocal of the forcing rate, in nanoseconds.
    scale: f64,
    /// Failures that met a target, the first one included.
    hits: usize,
}

/// Draws an index in proportion to these weights.
fn pick(stream: &mut Stream, weights: impl Iterator<Item = f64> + Clone) -> usize {
    let (mut left, mut picked) = (stream.unit() * weights.clone().sum::<f64>(), 0);
    for (index, weight) in weights.enumerate().filter(|(_, weight)| *weight > 0.0) {
        (picked, left) = (index, left - weight);
        if left < 0.0 {
            break;
        }
    }
    picked
}
