//! Tracks one episode, which lasts from a disk failure until all copies are restored: which copies are missing, which
//! nodes are down, and the weighted loss so far.
//!
//! A node index here means a slot in the ring. A replacement uses the index of the initial member whose ranges it takes
//! over.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;
use smallvec::SmallVec;

use super::failure_sampler::{FIRST_FAILURE_TIME, FailureSchedule};
use super::ranges::RangeTable;

/// The outcome of an episode.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Episode {
    /// Nanoseconds until all copies were restored; `None` if the episode was cut off first.
    pub duration_ns: Option<f64>,
    /// The importance-sampling weight at the end of the episode.
    pub weight: f64,
    /// Two measures of loss, each multiplied by the importance-sampling weight: 1 if any data lost its last copy (else
    /// 0), and the fraction of data that did.
    pub losses: [f64; 2],
    /// The copy times. Meaningful only for a pilot, which is an episode with a single failure.
    pub copy_times: CopyTimes,
}

/// Computes the outcome of an episode from its events.
pub(super) struct EpisodeTracker<'a> {
    ranges: &'a RangeTable,
    schedule: &'a FailureSchedule,
    /// For each key, the owners that lack a copy of it.
    missing: BTreeMap<u32, SmallVec<usize, 4>>,
    lost: BTreeSet<u32>,
    /// The nodes that are not serving.
    down: Vec<usize>,
    /// Nanoseconds from the start of the episode until a node last started serving.
    last_serving_ns: f64,
    /// The fraction of the data copied so far, and the sum of each copied key's fraction times its arrival time. The
    /// second divided by the first is the mean arrival time of a byte.
    copied: (f64, f64),
    /// For each owner set, when one of its keys was last copied.
    last_copy_ns: BTreeMap<usize, f64>,
    episode: Episode,
}

impl<'a> EpisodeTracker<'a> {
    pub(super) fn new(ranges: &'a RangeTable, schedule: &'a FailureSchedule) -> EpisodeTracker<'a> {
        EpisodeTracker {
            ranges,
            schedule,
            missing: BTreeMap::new(),
            lost: BTreeSet::new(),
            down: Vec::new(),
            last_serving_ns: 0.0,
            copied: (0.0, 0.0),
            last_copy_ns: BTreeMap::new(),
            episode: Episode::default(),
        }
    }

    /// Returns whether the episode has ended. Later events are ignored.
    pub(super) fn is_finished(&self) -> bool {
        self.episode.duration_ns.is_some()
    }

    pub(super) fn finish(self) -> Episode {
        // Nothing may have been copied, as happens when N is 1.
        let [mean_byte_time, mean_set_time] = match self.copied {
            (0.0, _) => [0.0; 2],
            (share, times) => [times / share, mean(self.last_copy_ns.into_values())],
        };
        Episode {
            copy_times: [mean_byte_time, mean_set_time, self.last_serving_ns, self.episode.duration_ns.unwrap_or(0.0)],
            ..self.episode
        }
    }

    /// Records that a node stops or starts serving.
    pub(super) fn set_serving(&mut self, now: Span, node: usize, is_serving: bool) {
        if self.is_finished() || is_serving != self.down.contains(&node) {
            return;
        }
        if is_serving {
            self.down.retain(|&other| other != node);
            self.last_serving_ns = (now - FIRST_FAILURE_TIME).0 as f64;
        } else {
            self.down.push(node);
        }
        self.end_if_restored(now);
    }

    /// Records that a crashed node has lost all its copies.
    pub(super) fn on_disk_lost(&mut self, now: Span, node: usize) {
        if self.is_finished() {
            return;
        }
        let ranges = self.ranges;
        let weight = self.schedule.weight_at(now);
        for key in ranges.owned[node].iter().flat_map(|&range| ranges.all[range].keys.clone()) {
            if self.lost.contains(&key) {
                continue;
            }
            let lacking = self.missing.entry(key).or_default();
            if !lacking.contains(&node) {
                lacking.push(node);
            }
            if lacking.len() == ranges.owners(ranges.sample_keys[key as usize].range).len() {
                if self.lost.is_empty() {
                    self.episode.losses[0] = weight;
                }
                self.episode.losses[1] += weight * ranges.sample_keys[key as usize].data_fraction;
                self.missing.remove(&key);
                self.lost.insert(key);
            }
        }
        // If all data is lost, nothing is left to repair, and there may be no member left to accept a command.
        if self.lost.len() == ranges.sample_keys.len() {
            self.end(now);
        }
    }

    /// Records that a node has stored a key.
    pub(super) fn on_copy(&mut self, now: Span, node: usize, key: u32) {
        let Some(lacking) = self.missing.get_mut(&key).filter(|lacking| lacking.contains(&node)) else { return };
        let sample = self.ranges.sample_keys[key as usize];
        let elapsed = (now - FIRST_FAILURE_TIME).0 as f64;
        self.copied = (self.copied.0 + sample.data_fraction, self.copied.1 + sample.data_fraction * elapsed);
        self.last_copy_ns.insert(self.ranges.all[sample.range].set, elapsed);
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
        if !self.is_finished() {
            self.episode.duration_ns = Some((now - FIRST_FAILURE_TIME).0 as f64);
            self.episode.weight = self.schedule.weight_at(now);
        }
    }
}

/// The nanoseconds that a node with an empty disk takes to reach each `RepairMilestone`, indexed by milestone.
pub(super) type CopyTimes = [f64; 4];

pub(super) fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    sum / count
}
