//! Tracks one episode: which copies are missing, which nodes are down, and the weighted loss so far.
//!
//! A node index here means a slot in the ring. A replacement uses the index of the initial member whose ranges it takes
//! over.

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use super::forcing::{Draw, START};
use super::ranges::Ranges;
use crate::kernel::time::Span;

/// The outcome of an episode.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Episode {
    /// Nanoseconds until all copies were restored; `None` if the episode was cut off first.
    pub length: Option<f64>,
    /// The importance-sampling weight at the end of the episode.
    pub weight: f64,
    /// Whether any data lost its last copy, and the fraction of such data, each multiplied by the weight.
    pub harms: [f64; 2],
    /// The copy times. Meaningful only for a pilot, which is an episode with a single failure.
    pub copy: CopyTimes,
}

/// Computes the outcome of an episode from its events.
pub struct Account<'a> {
    ranges: &'a Ranges,
    draw: &'a Draw,
    /// For each key, the owners that lack a copy of it.
    missing: BTreeMap<u32, SmallVec<[usize; 4]>>,
    lost: BTreeSet<u32>,
    /// The nodes that are not serving.
    down: Vec<usize>,
    /// Nanoseconds from the start of the episode until a node last started serving.
    served_after: f64,
    /// The fraction of the data copied so far, and the sum over pieces of fraction × arrival time.
    copied: (f64, f64),
    /// For each owner set, when one of its keys was last copied.
    copied_after: BTreeMap<usize, f64>,
    episode: Episode,
}

impl<'a> Account<'a> {
    pub fn new(ranges: &'a Ranges, schedule: &'a Draw) -> Account<'a> {
        Account {
            ranges,
            draw: schedule,
            missing: BTreeMap::new(),
            lost: BTreeSet::new(),
            down: Vec::new(),
            served_after: 0.0,
            copied: (0.0, 0.0),
            copied_after: BTreeMap::new(),
            episode: Episode::default(),
        }
    }

    /// Returns whether the episode has ended. Later events are ignored.
    pub fn is_over(&self) -> bool {
        self.episode.length.is_some()
    }

    pub fn finish(self) -> Episode {
        // Nothing may have been copied, as happens when N is 1.
        let [mean_byte_time, mean_set_time] = match self.copied {
            (0.0, _) => [0.0; 2],
            (share, times) => [times / share, mean(self.copied_after.into_values())],
        };
        Episode {
            copy: [mean_byte_time, mean_set_time, self.served_after, self.episode.length.unwrap_or(0.0)],
            ..self.episode
        }
    }

    /// Records that a node stops or starts serving.
    pub fn set_serving(&mut self, now: Span, node: usize, is_serving: bool) {
        if self.is_over() || is_serving != self.down.contains(&node) {
            return;
        }
        if is_serving {
            self.down.retain(|&other| other != node);
            self.served_after = (now - START).0 as f64;
        } else {
            self.down.push(node);
        }
        self.end_if_restored(now);
    }

    /// Records that a crashed node has lost all its copies.
    pub fn on_disk_lost(&mut self, now: Span, node: usize) {
        if self.is_over() {
            return;
        }
        let ranges = self.ranges;
        let weight = self.draw.weight_at(now);
        for key in ranges.owned[node].iter().flat_map(|&range| ranges.all[range].keys.clone()) {
            if self.lost.contains(&key) {
                continue;
            }
            let lacking = self.missing.entry(key).or_default();
            if !lacking.contains(&node) {
                lacking.push(node);
            }
            if lacking.len() == ranges.owners(ranges.samples[key as usize].range).len() {
                if self.lost.is_empty() {
                    self.episode.harms[0] = weight;
                }
                self.episode.harms[1] += weight * ranges.samples[key as usize].share;
                self.missing.remove(&key);
                self.lost.insert(key);
            }
        }
        // If all data is lost, nothing is left to repair, and there may be no member left to accept a command.
        if self.lost.len() == ranges.samples.len() {
            self.end(now);
        }
    }

    /// Records that a node has stored a key.
    pub fn on_copy(&mut self, now: Span, node: usize, key: u32) {
        let Some(lacking) = self.missing.get_mut(&key).filter(|lacking| lacking.contains(&node)) else { return };
        let sample = self.ranges.samples[key as usize];
        let elapsed = (now - START).0 as f64;
        self.copied = (self.copied.0 + sample.share, self.copied.1 + sample.share * elapsed);
        self.copied_after.insert(self.ranges.all[sample.range].set, elapsed);
        lacking.retain(|other| *other != node);
        if lacking.is_empty() {
            self.missing.remove(&key);
            self.end_if_restored(now);
        }
    }

    fn end_if_restored(&mut self, now: Span) {
        if self.down.is_empty() && self.missing.is_empty() {
            self.end(now);
        }
    }

    fn end(&mut self, now: Span) {
        if !self.is_over() {
            self.episode.length = Some((now - START).0 as f64);
            self.episode.weight = self.draw.weight_at(now);
        }
    }
}

/// Nanoseconds from the start of an empty node to each `RepairMilestone`.
pub type CopyTimes = [f64; 4];

pub fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    sum / count
}
