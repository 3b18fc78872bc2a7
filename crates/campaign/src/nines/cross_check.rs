//! Cross-checks the analytic estimate by simulating episodes in which single disks fail during the protocol's repairs.
//! Each wait for a new disk is fixed at its mean.

use dynamo_sim_core::kernel::{Span, VALUE_MAX};
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_scenario::build::{FailureClass, YEAR};

use super::analytic::{FaultTree, SLOW_REPAIR};
use super::failure_sampler::{FailureSampler, MAX_FAILURES, MAX_REPAIR_TIMES};
use super::model::RepairModel;
use super::rate_estimator::{MIN_EFFECTIVE_SAMPLES, RateEstimator};
use super::repairs::RepairTimes;
use super::runner::{EpisodeOptions, EpisodeRunner, episode_stream};
use super::setting_risks::{Bias, Risk, RiskOutcome, SettingRisks, sum_to_risk};
use crate::runs::abort::Abort;

/// Time is compressed until a repair takes this many nanoseconds divided by the requested precision, such as 300 s for
/// 20 %. The protocol's timers, which are not compressed, add a few seconds of error.
const SCALED_REPAIR_BASE_NS: f64 = 60e9;

pub(super) const NOTHING_TO_CHECK: &str = "the precision and budget options have no effect, because they control the \
simulation of disk failures and the scenario does not set `failures.disk`";
const EPISODES_EXCEED_SUM: &str = "the simulation loses more data than the analytic estimate predicts";

/// The loss risks estimated from simulated episodes, and their analytic counterparts.
#[derive(Clone, Debug, Default)]
pub struct CrossCheck {
    /// The analytic probability of any loss and fraction lost, counting only failures of single disks.
    pub analytic: [f64; 2],
    /// The probability of any loss and the fraction lost, estimated from the episodes; `None` if an estimate is
    /// unreliable.
    pub simulated: [Option<Risk>; 2],
    pub episodes: u64,
    /// The number of episodes that were cut off before all copies were restored.
    pub unfinished: u64,
    /// The smaller of the effective sample sizes of the two risks.
    pub effective_samples: f64,
    /// The mean importance-sampling weight of the episodes, which should be near 1, and its standard error.
    pub mean_weight: Option<(f64, f64)>,
}

impl CrossCheck {
    pub const KINDS: [RiskKind; 2] = [RiskKind::AnyLoss, RiskKind::LostShare];
}

/// Simulates the episodes, and adds their estimates to the analytic results in `row`.
pub(super) fn run(
    model: &RepairModel<'_>,
    disk: &FailureClass,
    repairs: &RepairTimes,
    options: &EpisodeOptions,
    runner: &dyn EpisodeRunner,
    row: &mut SettingRisks,
) -> Result<(), Abort> {
    let wait = disk.down_for.mean();
    let factor = ((wait + repairs.mean_copy) * options.precision / SCALED_REPAIR_BASE_NS).round().max(1.0);
    let sampler = FailureSampler {
        ranges: &model.ranges,
        rate: disk.rate * factor,
        wait: Span(((wait / factor) as u64).clamp(1, VALUE_MAX)),
        copy_time: repairs.mean_copy / factor,
    };
    // The protocol does not implement `failures.receiver_limit`, so slow down the sending nodes instead.
    let scaled = model.scale_time(factor, repairs.slowdown);
    let episode = |episode: u64| {
        let mut stream = episode_stream(options.seed, 1, episode);
        let seed = stream.bits();
        model.simulate_episode(&scaled, &sampler.sample(&mut stream), seed, &|| runner.is_stopped())
    };
    let mut estimator = RateEstimator::new(sampler.total_rate());
    estimator.run(options.precision, options.budget, |numbers| runner.run(numbers, &episode))?;
    let last_copy = &model.quorums.cases(RiskKind::AnyLoss)[0];
    let disk_only =
        FaultTree::new(model, std::slice::from_ref(disk), RiskKind::AnyLoss, last_copy).expect("these are fewer cuts");
    row.time_scale = factor;
    record_results(
        &estimator,
        CrossCheck::KINDS.map(|kind| sum_to_risk(kind, disk_only.sum(repairs, kind, None))),
        options,
        row,
    );
    Ok(())
}

/// Records in `row` the risks estimated from the episodes, or the reason why the estimate is unreliable.
pub(super) fn record_results(
    estimator: &RateEstimator,
    analytic: [f64; 2],
    options: &EpisodeOptions,
    row: &mut SettingRisks,
) {
    const BUDGET_HINT: &str = "a larger --budget may help";
    let RateEstimator { episodes, unfinished, .. } = *estimator;
    let rates = [0, 1].map(|loss_index| estimator.rate(loss_index));
    let (mean, error) = estimator.mean_weight();
    let effective =
        rates.iter().map(|rate| rate.map_or(0.0, |rate| rate.effective_samples)).fold(f64::INFINITY, f64::min);
    let inconclusive_reason = if unfinished > 0 {
        Some(format!(
            "{unfinished} of {episodes} simulated failure episodes did not end within {MAX_REPAIR_TIMES} times the \
             repair time or {MAX_FAILURES} failures; either repairs stall or disks fail faster than they are repaired"
        ))
    } else if effective == 0.0 {
        Some(format!("no data was lost in {episodes} simulated failure episodes; {BUDGET_HINT}"))
    } else if effective < MIN_EFFECTIVE_SAMPLES {
        Some(format!(
            "the simulated failure episodes amount to fewer than {MIN_EFFECTIVE_SAMPLES} independent samples, because \
             there are too few or a handful dominate the estimate; {BUDGET_HINT}"
        ))
    } else if !estimator.has_unit_mean_weight() {
        Some(format!(
            "the simulated failure episodes are not representative: their importance-sampling weights should average \
             1, but average {mean:.2}; {BUDGET_HINT}"
        ))
    } else {
        None
    };
    let risks = [0, 1].map(|loss_index| {
        let rate = rates[loss_index]?;
        if inconclusive_reason.is_some() {
            return None;
        }
        let yearly_risk = |factor: f64| {
            sum_to_risk(CrossCheck::KINDS[loss_index], rate.value * factor / row.time_scale * YEAR.0 as f64)
        };
        Some(Risk {
            low: yearly_risk(1.0 - rate.relative_error),
            high: yearly_risk(1.0 + rate.relative_error),
            ..Risk::from_value(yearly_risk(1.0))
        })
    });
    if inconclusive_reason.is_none() && rates.iter().flatten().any(|rate| rate.relative_error > options.precision) {
        row.notes.push("the budget ran out before the requested precision was reached".into());
    }
    row.inconclusive_reasons.extend(inconclusive_reason);
    for (loss_index, simulated) in risks.iter().enumerate() {
        let (Some(simulated), RiskOutcome::Estimated(risk)) = (simulated, &mut row.outcomes[loss_index]) else {
            continue;
        };
        // Causes other than single disks keep their analytic values.
        let others = (risk.value - analytic[loss_index]).max(0.0);
        risk.low = risk.value.min(others + simulated.low);
        risk.high = risk.value.max(others + simulated.high).min(1.0);
        if others + simulated.low > risk.value {
            risk.bias = Some(Bias::MayBeLow);
            row.underestimate_reasons[loss_index] = Some(EPISODES_EXCEED_SUM);
        } else if row.underestimate_reasons[loss_index] == Some(SLOW_REPAIR) {
            risk.bias = None;
            row.underestimate_reasons[loss_index] = None;
        }
    }
    // The risk of a lost write includes that of any data loss, so update its bias with what the episodes showed.
    let write_index = RiskKind::LostWrite as usize;
    let loss_reason = row.underestimate_reasons[RiskKind::AnyLoss as usize];
    if let RiskOutcome::Estimated(risk) = &mut row.outcomes[write_index]
        && (row.underestimate_reasons[write_index] == Some(SLOW_REPAIR)
            || row.underestimate_reasons[write_index].is_none() && loss_reason == Some(EPISODES_EXCEED_SUM))
    {
        risk.bias = loss_reason.map(|_| Bias::MayBeLow);
        row.underestimate_reasons[write_index] = loss_reason;
    }
    let (effective, mean_weight) = if unfinished > 0 { (0.0, None) } else { (effective, Some((mean, error))) };
    row.cross_check = Some(CrossCheck {
        analytic,
        simulated: risks,
        episodes,
        unfinished,
        effective_samples: effective,
        mean_weight,
    });
}
