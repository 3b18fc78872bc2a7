//! Cross-checks the analytic estimate by simulating episodes in which single disks fail during the protocol's repairs.
//! Each wait for a new disk is fixed at its mean.

use super::forcing::{FAILURES_MAX, Forcing, REPAIRS_MAX};
use super::model::Model;
use super::repairs::Repairs;
use super::row::{Bias, Finding, Risk, SettingRisks, risk_of};
use super::runner::{Goal, Runner, stream};
use super::series::{EFFECTIVE_MIN, Series};
use super::sum::{Exposure, SLOW_REPAIR};
use crate::campaign::runs::abort::Abort;
use crate::kernel::dist::VALUE_MAX;
use crate::kernel::time::Span;
use crate::measure::metrics::RiskKind;
use crate::scenario::build::failures::{FailureClass, YEAR};

/// Divided by the precision, this gives the length of a time-scaled repair in nanoseconds: 300 s at 20 %. The
/// protocol's timers add a few seconds.
const SCALED_REPAIR: f64 = 60e9;

pub const NOTHING_TO_CHECK: &str =
    "a precision or a budget has no effect: episodes check the losses by `failures.disk`, and there are none";
const MORE_LOSSES: &str = "the episodes lose more than the sum says";

/// The loss risks estimated from simulated episodes, and their analytic counterparts.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The analytic probability of any loss and fraction lost, counting only failures of single disks.
    pub sums: [f64; 2],
    /// The probability of any loss and the fraction lost, estimated from the episodes; `None` if an estimate is
    /// unreliable.
    pub risks: [Option<Risk>; 2],
    pub episodes: u64,
    /// The number of episodes that were cut off before all copies were restored.
    pub unfinished: u64,
    /// The smaller of the effective sample sizes of the two risks.
    pub effective: f64,
    /// The mean weight and its standard error.
    pub mean_weight: Option<(f64, f64)>,
}

impl Check {
    pub const KINDS: [RiskKind; 2] = [RiskKind::AnyLoss, RiskKind::LostShare];
}

/// Simulates the episodes, and adds their estimates to the analytic results in `row`.
pub fn run(
    model: &Model<'_>,
    disk: &FailureClass,
    repairs: &Repairs,
    options: &Goal,
    runner: &dyn Runner,
    row: &mut SettingRisks,
) -> Result<(), Abort> {
    let wait = disk.down_for.mean();
    let factor = ((wait + repairs.mean_copy) * options.precision / SCALED_REPAIR).round().max(1.0);
    let sampler = Forcing {
        ranges: &model.ranges,
        rate: disk.rate * factor,
        wait: Span(((wait / factor) as u64).clamp(1, VALUE_MAX)),
        copy_time: repairs.mean_copy / factor,
    };
    // The protocol has no receiver limit, so slow down the sources instead.
    let scaled = model.scaled(factor, repairs.slowdown);
    let episode = |episode: u64| {
        let mut stream = stream(options.seed, 1, episode);
        let seed = stream.bits();
        model.episode(&scaled, &sampler.draw(&mut stream), seed, &|| runner.is_stopped())
    };
    let mut estimator = Series::new(sampler.total_rate());
    estimator.run(options.precision, options.budget, |numbers| runner.run(numbers, &episode))?;
    let last_copy = &model.quorums.cases(RiskKind::AnyLoss)[0];
    let disk_only =
        Exposure::new(model, std::slice::from_ref(disk), RiskKind::AnyLoss, last_copy).expect("these are fewer cuts");
    row.time_scale = factor;
    judge(&estimator, Check::KINDS.map(|kind| risk_of(kind, disk_only.sum(repairs, kind, None))), options, row);
    Ok(())
}

/// Records in `row` the risks estimated from the episodes, or the reason why the estimate is unreliable.
pub fn judge(estimator: &Series, analytic: [f64; 2], options: &Goal, row: &mut SettingRisks) {
    const MORE: &str = "a larger --budget may help";
    let Series { episodes, unfinished, .. } = *estimator;
    let rates = [0, 1].map(|loss_index| estimator.rate(loss_index));
    let (mean, error) = estimator.mean_weight();
    let effective = rates.iter().map(|rate| rate.map_or(0.0, |rate| rate.effective)).fold(f64::INFINITY, f64::min);
    let inconclusive_reason = if unfinished > 0 {
        Some(format!(
            "{unfinished} of {episodes} episodes did not end within {REPAIRS_MAX} repair times or {FAILURES_MAX} failures: \
             repairs stall, or disks fail faster than they are repaired"
        ))
    } else if effective == 0.0 {
        Some(format!("no loss was seen in {episodes} episodes; {MORE}"))
    } else if effective < EFFECTIVE_MIN {
        Some(format!(
            "too few episodes or too uneven weights, the effective sample size is below {EFFECTIVE_MIN}; {MORE}"
        ))
    } else if !estimator.has_fair_weights() {
        Some(format!("the weights of the episodes are too uneven: their mean is {mean:.2} instead of 1; {MORE}"))
    } else {
        None
    };
    let risks = [0, 1].map(|loss_index| {
        let rate = rates[loss_index]?;
        if inconclusive_reason.is_some() {
            return None;
        }
        let yearly_risk =
            |factor: f64| risk_of(Check::KINDS[loss_index], rate.value * factor / row.time_scale * YEAR.0 as f64);
        Some(Risk {
            low: yearly_risk(1.0 - rate.error),
            high: yearly_risk(1.0 + rate.error),
            ..Risk::exactly(yearly_risk(1.0))
        })
    });
    if inconclusive_reason.is_none() && rates.iter().flatten().any(|rate| rate.error > options.precision) {
        row.notes.push("the budget was spent before the precision was reached".into());
    }
    row.doubts.extend(inconclusive_reason);
    for (loss_index, simulated) in risks.iter().enumerate() {
        let (Some(simulated), Finding::Known(risk)) = (simulated, &mut row.findings[loss_index]) else { continue };
        // Causes other than single disks keep their analytic values.
        let others = (risk.value - analytic[loss_index]).max(0.0);
        risk.low = risk.value.min(others + simulated.low);
        risk.high = risk.value.max(others + simulated.high).min(1.0);
        if others + simulated.low > risk.value {
            risk.bias = Some(Bias::MayBeLow);
            row.too_low[loss_index] = Some(MORE_LOSSES);
        } else if row.too_low[loss_index] == Some(SLOW_REPAIR) {
            risk.bias = None;
            row.too_low[loss_index] = None;
        }
    }
    // Lost writes include the losses that the episodes have checked.
    let write_index = RiskKind::LostWrite as usize;
    let loss_reason = row.too_low[RiskKind::AnyLoss as usize];
    if let Finding::Known(risk) = &mut row.findings[write_index]
        && (row.too_low[write_index] == Some(SLOW_REPAIR)
            || row.too_low[write_index].is_none() && loss_reason == Some(MORE_LOSSES))
    {
        risk.bias = loss_reason.map(|_| Bias::MayBeLow);
        row.too_low[write_index] = loss_reason;
    }
    let (effective, mean_weight) = if unfinished > 0 { (0.0, None) } else { (effective, Some((mean, error))) };
    row.check = Some(Check { sums: analytic, risks, episodes, unfinished, effective, mean_weight });
}
