//! Tests the episode estimator on a synthetic model, in which a node has its data as soon as it restarts.

use super::episode::Account;
use super::forcing::{Draw, Forcing};
use super::ranges::Ranges;
use super::runner::stream;
use super::series::Series;
use super::*;
use crate::kernel::ids::NodeId;
use crate::kernel::sort;
use crate::ring::{self, Assignment, Boundary, HashKind, Layout, NodeSpec, PartitionCount, RingKind, Spread};

/// Builds a ring with one range per node.
fn ring(copies: u32, nodes: u32) -> Ranges {
    let config = ring::Config {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
        kind: RingKind::EqualPartitions { by: PartitionCount::PerNode(1), assignment: Assignment::Striped },
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: copies,
        seed: 1,
        initial_members: (0..nodes).map(NodeId).collect(),
    };
    Ranges::new(&Layout::new(config), false)
}

fn without_copying(ranges: &Ranges, schedule: &Draw) -> Episode {
    let events = schedule
        .failures
        .iter()
        .flat_map(|failure| [(failure.at, false, failure.node), (failure.until(), true, failure.node)]);
    let mut events: Vec<(Span, bool, usize)> = events.filter(|(time, ..)| *time < schedule.horizon).collect();
    sort::ascending(&mut events);
    let mut tracker = Account::new(ranges, schedule);
    for (now, is_up, node) in events {
        tracker.set_serving(now, node, is_up);
        if is_up {
            let keys = ranges.owned[node].iter().flat_map(|&range| ranges.all[range].keys.clone());
            for key in keys {
                tracker.on_copy(now, node, key);
            }
        } else {
            tracker.on_disk_lost(now, node);
        }
    }
    tracker.finish()
}

fn series(precision: f64, budget: u64, rate: f64, mut episode: impl FnMut(u64) -> Episode) -> Series {
    let mut estimator = Series::new(rate);
    let Ok(()) = estimator
        .run(precision, budget, |numbers| Ok::<_, std::convert::Infallible>(numbers.map(&mut episode).collect()));
    estimator
}

/// Nine disks each fail once a year and are back after an hour. With u = 1/8,760 and N = 2, a year has 9 × 2u losses,
/// which destroy a fraction 2u of the data.
#[test]
fn intervals_cover_the_exact_values_about_as_often_as_their_level_says() {
    let ranges = ring(2, 9);
    let sampler = Forcing { ranges: &ranges, rate: 1.0 / YEAR.0 as f64, wait: Span::from_secs(3_600), copy_time: 0.0 };
    let trial = |seed: u64| {
        let mut stream = stream(seed, 1, 0);
        series(0.2, 1 << 20, sampler.total_rate(), |_| without_copying(&ranges, &sampler.draw(&mut stream)))
    };
    let trials: Vec<Series> = (0..150).map(trial).collect();
    for (harm, exact) in [18.0 / 8_760.0, 2.0 / 8_760.0].into_iter().enumerate() {
        let rates = trials.iter().map(|estimator| estimator.rate(harm).expect("it was seen"));
        let covering = rates.filter(|rate| (1.0 - exact / rate.value / YEAR.0 as f64).abs() <= rate.error).count();
        assert!((134..150).contains(&covering), "{covering} of 150");
    }
}

#[test]
fn one_episode_with_most_of_the_weight_gives_no_estimate() {
    let row = row_of(|number| (1.0, if number == 7 { 1.0 } else { 1e-3 }));
    assert_eq!(row.check.expect("it was checked").risks, [None; 2]);
    assert!(row.doubts[0].contains("effective sample size"), "{:?}", row.doubts);
}

#[test]
fn a_mean_weight_far_from_one_gives_no_estimate() {
    assert!(row_of(|_| (1.0, 1e-3)).doubts.is_empty());
    let row = row_of(|_| (0.8, 1e-3));
    assert_eq!(row.check.expect("it was checked").risks, [None; 2]);
    assert!(row.doubts[0].contains("their mean is 0.80"), "{:?}", row.doubts);
}

/// Evaluates up to 500 episodes. `outcome` gives the weight and the loss of each.
fn row_of(outcome: impl Fn(u64) -> (f64, f64)) -> SettingRisks {
    let options = Goal { has_check: true, precision: 0.2, budget: 500, seed: 1 };
    let episode = |(weight, loss)| Episode { length: Some(1.0), weight, harms: [loss; 2], ..Episode::default() };
    let series = series(options.precision, options.budget, 1.0 / YEAR.0 as f64, |number| episode(outcome(number)));
    let mut risks = SettingRisks { time_scale: 1.0, ..SettingRisks::default() };
    check::judge(&series, [1e-3; 2], &options, &mut risks);
    risks
}
