//! The estimator on a synthetic model, in which nodes are repaired independently and the exact values are known.

use super::episode::without_copying;
use super::ranges::Ranges;
use super::*;
use crate::kernel::ids::NodeId;
use crate::kernel::math;
use crate::ring::{self, Assignment, Boundary, HashKind, Layout, NodeSpec, PartitionCount, RingKind, Spread};
use crate::scenario::build::failures::YEAR;

const HOUR: f64 = 3.6e12;

/// Disks that fail once a year and are whole again after an hour on average.
#[derive(Clone, Copy, Debug)]
struct Case {
    copies: usize,
    nodes: usize,
    /// Whether all sets of nodes share keys; otherwise each node has one token.
    all_sets: bool,
    is_exponential: bool,
    /// Machines fail so many times a year, for ten minutes.
    machines: f64,
}

impl Case {
    fn new(copies: usize, nodes: usize) -> Case {
        Case { copies, nodes, all_sets: false, is_exponential: false, machines: 0.0 }
    }

    fn ranges(self) -> Ranges {
        let config = ring::Config {
            nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; self.nodes],
            kind: RingKind::EqualPartitions { by: PartitionCount::PerNode(1), assignment: Assignment::Striped },
            hash: HashKind::Md5,
            boundary: Boundary::AtOrAfter,
            spread: Spread::Nodes,
            by_capacity: true,
            replicas: self.copies as u32,
            seed: 1,
            initial_members: (0..self.nodes as u32).map(NodeId).collect(),
        };
        let ring = Ranges::new(&Layout::new(config), false);
        if self.all_sets { with_all_sets(ring, self.copies) } else { ring }
    }

    fn classes(self) -> Vec<FailureClass> {
        let down_for = if self.is_exponential { Dist::Exponential { mean: HOUR } } else { Dist::Constant(HOUR as u64) };
        let disk = FailureClass { kind: FailureKind::Disk, rate: 1.0 / YEAR.0 as f64, down_for };
        let down_for = Dist::Constant(HOUR as u64 / 6);
        let machine = FailureClass { kind: FailureKind::Machine, rate: self.machines * disk.rate, down_for };
        [disk, machine].into_iter().filter(|class| class.rate > 0.0).collect()
    }

    /// Losses and the lost share in a year, and the share of time in which fewer than N − 1 owners run.
    fn exact(self) -> [f64; 3] {
        let (disk, machine) = (1.0 / 8_760.0, self.machines / 6.0 / 8_760.0);
        let (up, n) = (1.0 / (1.0 + disk + machine), self.nodes as f64);
        let (u, down) = (disk * up, 1.0 - up);
        let none = math::pow(1.0 - u, n - 1.0);
        let others = match (self.copies, self.all_sets || self.nodes == 3) {
            (2, true) => 1.0 - none,
            (2, false) => 2.0 * u - u * u,
            (_, true) if self.nodes == 3 => u * u,
            (_, true) => 1.0 - none - (n - 1.0) * u * none / (1.0 - u),
            (_, false) => 3.0 * u * u - 2.0 * u * u * u,
        };
        let lacking = if self.copies == 2 { down * down } else { 3.0 * down * down - 2.0 * down * down * down };
        [n * up * others, self.copies as f64 * up * math::pow(u, self.copies as f64 - 1.0), lacking]
    }

    /// Of each harm but writes: the estimate over the exact value, and its relative error. Also the number of episodes.
    fn estimate(self, ranges: &Ranges, seed: u64, precision: f64) -> ([(f64, f64); 3], u64) {
        let (classes, exact) = (self.classes(), self.exact());
        let quorums = Quorums::of_counts(self.copies, self.copies - 1);
        let (mut found, mut episodes) = ([(0.0, 0.0); 3], 0);
        for (number, (aim, harms)) in (0..).zip(aims(&classes, self.copies, &quorums)) {
            let forcing = Forcing { ranges, classes: &classes, copy_time: 0.0, aim };
            let mut stream = Stream::new(seed, Purpose::Chaos, number);
            let mut series = Series::new(harms, forcing.total_rate());
            let mut episode = |_| without_copying(ranges, &quorums, &forcing.draw(&mut stream));
            let Ok(()) = series.run(precision, 1 << 20, |numbers| {
                Ok::<_, std::convert::Infallible>(numbers.map(&mut episode).collect())
            });
            assert_eq!(series.unfinished, 0, "{self:?}");
            episodes += series.episodes;
            for &harm in harms.iter().filter(|harm| **harm != Harm::Writes) {
                let rate = series.rate(harm).expect("it was seen");
                let value = if harm == Harm::Reads { rate.value } else { rate.value * YEAR.0 as f64 };
                found[harm as usize] = (value / exact[harm as usize], rate.error);
            }
        }
        (found, episodes)
    }

    /// The share of intervals at ±20 % that cover the exact value, for each harm, and the mean number of episodes.
    fn coverage(self, trials: u64) -> ([f64; 3], u64) {
        let ranges = self.ranges();
        let trials: Vec<_> = (0..trials).map(|seed| self.estimate(&ranges, seed, 0.2)).collect();
        let covers = |(ratio, error): (f64, f64)| (ratio - 1.0).abs() <= error * ratio;
        let share =
            |harm: usize| trials.iter().filter(|trial| covers(trial.0[harm])).count() as f64 / trials.len() as f64;
        ([0, 1, 2].map(share), trials.iter().map(|trial| trial.1).sum::<u64>() / trials.len() as u64)
    }
}

/// A range for each set of so many nodes.
fn with_all_sets(ring: Ranges, copies: usize) -> Ranges {
    let nodes = ring.members.len();
    let mut sets = vec![Vec::new()];
    for _ in 0..copies {
        let longer = |set: Vec<usize>| {
            (set.last().map_or(0, |last| last + 1)..nodes).map(move |node| [&set[..], &[node]].concat())
        };
        sets = sets.into_iter().flat_map(longer).collect();
    }
    let share = 1.0 / sets.len() as f64;
    let mut ranges = Ranges { all: Vec::new(), samples: Vec::new(), owned: vec![Vec::new(); nodes], ..ring };
    for (range, owners) in sets.into_iter().enumerate() {
        owners.iter().for_each(|&owner| ranges.owned[owner].push(range));
        ranges.all.push(ranges::KeyRange { owners, share, position: 0, keys: range as u32..range as u32 + 1 });
        ranges.samples.push(ranges::Sample { range, share, bytes: 0 });
    }
    ranges
}

#[test]
fn estimates_meet_the_exact_values() {
    let cases = [
        Case::new(2, 9),
        Case { is_exponential: true, ..Case::new(3, 48) },
        Case { all_sets: true, ..Case::new(3, 9) },
        Case { machines: 50.0, ..Case::new(3, 9) },
    ];
    for case in cases {
        for (ratio, error) in case.estimate(&case.ranges(), 1, 0.08).0 {
            assert!(error <= 0.08 && (ratio - 1.0).abs() < 0.12, "{case:?}: {ratio} ± {error}");
        }
    }
}

#[test]
fn intervals_cover_the_exact_values_about_as_often_as_their_level_says() {
    let (shares, _) = Case::new(2, 9).coverage(150);
    assert!(shares.iter().all(|share| (0.89..0.995).contains(share)), "{shares:?}");
}

#[test]
#[ignore = "takes minutes; writes its table to target/nines-coverage.txt"]
fn intervals_cover_the_exact_values_of_all_cases() {
    let mut cases = Vec::new();
    for (copies, is_exponential) in [(2, false), (2, true), (3, false), (3, true)] {
        for (nodes, all_sets) in [(3, false), (9, false), (48, false), (48, true)] {
            cases.push(Case { all_sets, is_exponential, ..Case::new(copies, nodes) });
        }
    }
    cases.push(Case { machines: 50.0, ..Case::new(3, 48) });
    let (mut table, mut covered, mut all) = (String::new(), 0.0, 0.0);
    for case in cases {
        let trials = if case.all_sets && case.copies == 3 { 10 } else { 100 };
        let ((shares, episodes), exact) = (case.coverage(trials), case.exact()[0]);
        table += &format!("{case:?}: {exact:.3e} losses a year, {episodes} episodes, {trials} trials, {shares:?}\n");
        covered += shares.iter().sum::<f64>() * trials as f64;
        all += 3.0 * trials as f64;
    }
    table += &format!("{:.3} of {all} intervals cover the exact value\n", covered / all);
    std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/target/nines-coverage.txt"), &table).expect("it is written");
    assert!((0.92..0.98).contains(&(covered / all)), "{table}");
}

#[test]
fn one_episode_with_most_of_the_weight_leaves_no_number() {
    let episode = |number: u64| {
        let harm = if number == 7 { 1.0 } else { 1e-3 };
        Episode { first: FailureKind::Disk, length: Some(1.0), weight: 1.0, harms: [harm; 4], loss: None }
    };
    let row = row_of(episode);
    assert_eq!(row.findings, [Finding::Inconclusive; 4]);
    assert!(row.doubts[0].contains("effective sample size"), "{:?}", row.doubts);
}

#[test]
fn a_mean_weight_far_from_one_leaves_no_number() {
    let with =
        |weight| move |_| Episode { first: FailureKind::Disk, length: Some(1.0), weight, harms: [1e-3; 4], loss: None };
    assert!(row_of(with(1.0)).risk(Harm::Loss).is_some());
    let row = row_of(with(0.8));
    assert_eq!(row.findings, [Finding::Inconclusive; 4]);
    assert!(row.doubts[0].contains("their mean is 0.80"), "{:?}", row.doubts);
}

/// The results of up to 500 such episodes.
fn row_of(episode: impl Fn(u64) -> Episode) -> Row {
    let goal = Goal { precision: 0.2, budget: 500, seed: 1 };
    let mut series = Series::new(&Harm::ALL, 1.0 / YEAR.0 as f64);
    let Ok(()) = series.run(0.2, 500, |numbers| Ok::<_, std::convert::Infallible>(numbers.map(&episode).collect()));
    let mut row = Row::default();
    row.add(&series, &goal);
    row
}
