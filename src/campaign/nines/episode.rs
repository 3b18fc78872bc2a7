//! The account of one episode: which copies are missing, which nodes are down, and the weighted harm so far.
//!
//! A node here is a place in the ring. A replacement has the index of the initial member whose ranges it takes over.

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use super::forcing::{Draw, START};
use super::quorums::Quorums;
use super::ranges::Ranges;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::build::failures::{Failure, FailureKind};

/// What is estimated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Harm {
    /// Some data has no copy left.
    Loss,
    /// The share of the data that has none.
    LostShare,
    /// The share of reads that lack their quorum.
    Reads,
    /// The share of writes that lack their quorum.
    Writes,
}

impl Harm {
    /// In the order of their numbers.
    pub const ALL: [Harm; 4] = [Harm::Loss, Harm::LostShare, Harm::Reads, Harm::Writes];

    /// Its name in files.
    pub const fn metric(self) -> &'static str {
        ["loss.chance", "loss.share", "get.no_quorum", "put.no_quorum"][self as usize]
    }

    /// Its name in sentences.
    pub const fn words(self) -> &'static str {
        ["any loss", "the share lost", "reads without a quorum", "writes without a quorum"][self as usize]
    }
}

/// How data was lost.
#[derive(Clone, PartialEq, Debug)]
pub struct Loss {
    /// The index of the range.
    pub range: usize,
    /// The failures that destroyed its copies, in the order of time.
    pub failures: Vec<Failure>,
}

/// The outcome of an episode.
#[derive(Clone, PartialEq, Debug)]
pub struct Episode {
    /// The kind of its first failure.
    pub first: FailureKind,
    /// Nanoseconds until all copies were restored; `None` if it was cut before.
    pub length: Option<f64>,
    /// The weight at its end.
    pub weight: f64,
    /// Weighted, indexed by [`Harm`]. Those of reads and writes are in nanoseconds.
    pub harms: [f64; 4],
    /// The first loss.
    pub loss: Option<Loss>,
}

pub struct Account<'a> {
    ranges: &'a Ranges,
    quorums: &'a Quorums,
    draw: &'a Draw,
    /// By key: the owners that lack it.
    missing: BTreeMap<u32, SmallVec<[usize; 4]>>,
    lost: BTreeSet<u32>,
    /// Nodes that do not serve.
    down: Vec<usize>,
    /// The shares of reads and writes without a quorum, and since when.
    lacking: ([f64; 2], Span),
    episode: Episode,
}

impl<'a> Account<'a> {
    pub fn new(ranges: &'a Ranges, quorums: &'a Quorums, draw: &'a Draw) -> Account<'a> {
        let episode = Episode { first: draw.failures[0].kind, length: None, weight: 0.0, harms: [0.0; 4], loss: None };
        let (missing, lost) = (BTreeMap::new(), BTreeSet::new());
        Account { ranges, quorums, draw, missing, lost, down: Vec::new(), lacking: ([0.0; 2], START), episode }
    }

    /// What happens after the end does not count.
    pub fn is_over(&self) -> bool {
        self.episode.length.is_some()
    }

    pub fn finish(self) -> Episode {
        self.episode
    }

    /// A node stops or begins to serve.
    pub fn set_serving(&mut self, now: Span, node: usize, serves: bool) {
        if self.is_over() || serves != self.down.contains(&node) {
            return;
        }
        self.count_lacking(now);
        if serves {
            self.down.retain(|&other| other != node);
        } else {
            self.down.push(node);
        }
        let mut shares = [0.0; 2];
        for range in self.ranges.of_any(&self.down) {
            let [reads, writes] = self.quorums.lacking(&range.owners, &self.down);
            shares = [shares[0] + reads * range.share, shares[1] + writes * range.share];
        }
        self.lacking.0 = shares;
        self.end_if_restored(now);
    }

    /// A node that is down has lost all its copies.
    pub fn on_disk_lost(&mut self, now: Span, node: usize) {
        if self.is_over() {
            return;
        }
        let (ranges, weight) = (self.ranges, self.draw.weight_at(now));
        for &index in &ranges.owned[node] {
            let range = &ranges.all[index];
            for key in range.keys.clone() {
                if self.lost.contains(&key) {
                    continue;
                }
                let lacking = self.missing.entry(key).or_default();
                if !lacking.contains(&node) {
                    lacking.push(node);
                }
                if lacking.len() < range.owners.len() {
                    continue;
                }
                self.missing.remove(&key);
                self.lost.insert(key);
                self.episode.harms[Harm::LostShare as usize] += weight * ranges.samples[key as usize].share;
                if self.episode.loss.is_none() {
                    self.episode.harms[Harm::Loss as usize] = weight;
                    self.episode.loss = Some(Loss { range: index, failures: self.last_failures(now, &range.owners) });
                }
            }
        }
        // Nothing is left to repair, and perhaps no member that could take a command.
        if self.lost.len() == ranges.samples.len() {
            self.end(now);
        }
    }

    /// A node has stored a key.
    pub fn on_copy(&mut self, now: Span, node: usize, key: u32) {
        let Some(lacking) = self.missing.get_mut(&key) else { return };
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
            self.count_lacking(now);
            (self.episode.length, self.episode.weight) = (Some((now - START).0 as f64), self.draw.weight_at(now));
        }
    }

    fn count_lacking(&mut self, now: Span) {
        let ([reads, writes], since) = self.lacking;
        let time = self.draw.weighted_time(since, now);
        self.episode.harms[Harm::Reads as usize] += reads * time;
        self.episode.harms[Harm::Writes as usize] += writes * time;
        self.lacking.1 = now;
    }

    /// The last failure of each owner's disk.
    fn last_failures(&self, now: Span, owners: &[usize]) -> Vec<Failure> {
        let so_far = || self.draw.failures.iter().filter(|one| one.kind == FailureKind::Disk && one.at <= now);
        let mut last: Vec<Failure> =
            owners.iter().filter_map(|&owner| so_far().rfind(|failure| failure.node == owner)).copied().collect();
        sort::by_key(&mut last, |failure| failure.at);
        last
    }
}

/// The episode in which each node has all its data as soon as it is back. That is exact while only machines fail.
pub fn without_copying(ranges: &Ranges, quorums: &Quorums, draw: &Draw) -> Episode {
    let turns =
        draw.failures.iter().flat_map(|failure| [(failure.at, false, failure), (failure.until(), true, failure)]);
    let mut turns: Vec<(Span, bool, &Failure)> = turns.filter(|(at, ..)| *at < draw.horizon).collect();
    sort::by_key(&mut turns, |(at, is_back, _)| (*at, *is_back));
    let mut account = Account::new(ranges, quorums, draw);
    for (now, is_back, &Failure { node, kind, .. }) in turns {
        account.set_serving(now, node, is_back);
        if kind == FailureKind::Disk && is_back {
            let keys = ranges.owned[node].iter().flat_map(|&range| ranges.all[range].keys.clone());
            keys.for_each(|key| account.on_copy(now, node, key));
        } else if kind == FailureKind::Disk {
            account.on_disk_lost(now, node);
        }
    }
    account.finish()
}
