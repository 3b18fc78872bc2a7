//! Tests the episode estimator on a synthetic model, in which a node has its data as soon as it restarts.

use dynamo_sim_core::kernel::NodeId;
use dynamo_sim_core::ring;
use dynamo_sim_core::ring::{Assignment, Boundary, HashKind, Layout, NodeSpec, PartitionCount, RingKind, Spread};

use super::episode::EpisodeTracker;
use super::failure_sampler::{FailureSampler, FailureSchedule};
use super::ranges::RangeTable;
use super::rate_estimator::RateEstimator;
use super::runner::episode_stream;
use super::*;

/// Builds a ring with one range per node.
fn striped_ranges(copies: u32, nodes: u32) -> RangeTable {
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
    RangeTable::new(&Layout::new(config), 0.0)
}

fn simulate_instant_repairs(ranges: &RangeTable, schedule: &FailureSchedule) -> Episode {
    let events = schedule
        .failures
        .iter()
        .flat_map(|failure| [(failure.at, false, failure.node), (failure.end_time(), true, failure.node)]);
    let mut events: Vec<(Span, bool, usize)> = events.filter(|(time, ..)| *time < schedule.horizon).collect();
    events.sort();
    let mut tracker = EpisodeTracker::new(ranges, schedule);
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

fn run_estimator(precision: f64, budget: u64, rate: f64, mut episode: impl FnMut(u64) -> Episode) -> RateEstimator {
    let mut estimator = RateEstimator::new(rate);
    let Ok(()) = estimator
        .run(precision, budget, |numbers| Ok::<_, std::convert::Infallible>(numbers.map(&mut episode).collect()));
    estimator
}

/// Nine disks each fail once a year and are back after an hour, so each is down for u = 1/8,760 of the time. With N =
/// 2, a failure loses data if either of two neighbours is down. That makes 9 × 2u losses a year, each of a ninth of the
/// data, or 2u of it in total. About 95 % of the 150 intervals should contain these values.
#[test]
fn intervals_have_nominal_coverage() {
    let ranges = striped_ranges(2, 9);
    let sampler =
        FailureSampler { ranges: &ranges, rate: 1.0 / YEAR.0 as f64, wait: Span::from_secs(3_600), copy_time: 0.0 };
    let trial = |seed: u64| {
        let mut stream = episode_stream(seed, 1, 0);
        run_estimator(0.2, 1 << 20, sampler.total_rate(), |_| {
            simulate_instant_repairs(&ranges, &sampler.sample(&mut stream))
        })
    };
    let trials: Vec<RateEstimator> = (0..150).map(trial).collect();
    for (harm, exact) in [18.0 / 8_760.0, 2.0 / 8_760.0].into_iter().enumerate() {
        let rates = trials.iter().map(|estimator| estimator.rate(harm).expect("it was seen"));
        let covering =
            rates.filter(|rate| (1.0 - exact / rate.value / YEAR.0 as f64).abs() <= rate.relative_error).count();
        assert!((134..150).contains(&covering), "{covering} of 150");
    }
}

#[test]
fn no_estimate_if_one_episode_dominates_losses() {
    let row = evaluate_episodes(|number| (1.0, if number == 7 { 1.0 } else { 1e-3 }));
    assert_eq!(row.cross_check.expect("it was checked").simulated, [None; 2]);
    assert!(row.inconclusive_reasons[0].contains("50 independent samples"), "{:?}", row.inconclusive_reasons);
}

#[test]
fn a_mean_weight_far_from_one_gives_no_estimate() {
    assert!(evaluate_episodes(|_| (1.0, 1e-3)).inconclusive_reasons.is_empty());
    let row = evaluate_episodes(|_| (0.8, 1e-3));
    assert_eq!(row.cross_check.expect("it was checked").simulated, [None; 2]);
    assert!(row.inconclusive_reasons[0].contains("average 0.80"), "{:?}", row.inconclusive_reasons);
}

/// Evaluates up to 500 episodes. `outcome` gives the weight and the loss of each.
fn evaluate_episodes(outcome: impl Fn(u64) -> (f64, f64)) -> SettingRisks {
    let options = EpisodeOptions { simulate_episodes: true, precision: 0.2, budget: 500, seed: 1 };
    let episode = |(weight, loss)| Episode { duration_ns: Some(1.0), weight, losses: [loss; 2], ..Episode::default() };
    let series =
        run_estimator(options.precision, options.budget, 1.0 / YEAR.0 as f64, |number| episode(outcome(number)));
    let mut risks = SettingRisks { time_scale: 1.0, ..SettingRisks::default() };
    cross_check::record_results(&series, [1e-3; 2], &options, &mut risks);
    risks
}
