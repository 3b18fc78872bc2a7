//! What a fit has not achieved, and what its measurements leave open.
//!
//! Uncertainties are those of the linearised least-squares problem. They cover the free delays only, and not what the
//! scenario gets wrong otherwise.

use super::delay::{Delay, PARAMETERS};
use super::matrix::{Matrix, Normal};
use super::search::{Point, Search};
use super::{ComparedSeries, FitError, Problem, percentile};
use crate::kernel::math::{exp, sqrt};

/// What a warning is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WarningKind {
    /// A simulated quantile is more than 10 % away from the measured one.
    Mismatch,
    /// More than 1 % of the simulated requests fail.
    Failures,
    /// The measurements cannot tell the network from the storage.
    NetworkOrStorage,
    /// The measurements do not decide a free delay.
    Undetermined,
    /// A forecast at another consistency level may be more than 20 % off.
    Forecast,
}

impl WarningKind {
    /// Its name in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            WarningKind::Mismatch => "mismatch",
            WarningKind::Failures => "failures",
            WarningKind::NetworkOrStorage => "network_or_storage",
            WarningKind::Undetermined => "undetermined",
            WarningKind::Forecast => "forecast",
        }
    }
}

/// A reason not to trust a fitted model, with what to do about it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Warning {
    /// What it is about.
    pub kind: WarningKind,
    /// The warning in words.
    pub text: String,
    /// The consistency level of a [`WarningKind::Forecast`]: `one`, `quorum` or `all`.
    pub level: Option<&'static str>,
}

fn warning(kind: WarningKind, text: String) -> Warning {
    Warning { kind, text, level: None }
}

/// Standard deviations on each side of a 90 % interval.
const REACH: f64 = 1.645;

const MISMATCH_MIN: f64 = 0.1;
const FAILURES_MIN: f64 = 0.01;
/// Factors of uncertainty from which a median and a forecast get a warning.
const MEDIAN_FACTOR_MIN: f64 = 1.3;
const FORECAST_FACTOR_MIN: f64 = 1.2;

/// The warnings about the comparison itself.
pub(super) fn of_comparison(problem: &Problem<'_>, series: &[ComparedSeries], failed_share: f64) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let misses = series.iter().filter_map(|series| {
        let worst = series.quantiles.iter().max_by(|one, other| one.error().abs().total_cmp(&other.error().abs()))?;
        let text = format!("{} {} by {:+.0}%", series.name, percentile(worst.fraction), 100.0 * worst.error());
        (worst.error().abs() > MISMATCH_MIN).then_some(text)
    });
    let misses: Vec<String> = misses.collect();
    if !misses.is_empty() {
        let advice = match (problem.free.is_empty(), problem.free.iter().any(|delay| delay.is_storage())) {
            (true, _) => "Name the delays that may be adjusted: --free network,storage",
            (false, false) => {
                "Check the consistency level, or add storage to --free; it then also stands for the coordinator's own \
                 work, which is not simulated"
            }
            (false, true) => "Check the consistency level, the routing and the load, or free another delay",
        };
        warnings.push(warning(WarningKind::Mismatch, format!("the model misses {}. {advice}", misses.join(", "))));
    }
    if failed_share > FAILURES_MIN {
        let text = format!(
            "{:.0}% of the simulated requests fail, and their latencies count. Check the load, the timeouts and the \
             consistency level",
            100.0 * failed_share
        );
        warnings.push(warning(WarningKind::Failures, text));
    }
    warnings
}

/// The uncertainty of the fitted parameters.
pub(super) struct Uncertainty<'a> {
    problem: &'a Problem<'a>,
    normal: Normal,
    /// The derivatives of the measured quantiles.
    derivatives: Matrix,
}

impl<'a> Uncertainty<'a> {
    pub fn new(problem: &'a Problem<'a>, search: &Search<'_>, derivatives: Matrix) -> Uncertainty<'a> {
        Uncertainty { problem, normal: Normal::of(&search.rows_with_noise(&derivatives), 0.0), derivatives }
    }

    fn median(&self, delay: usize) -> Vec<f64> {
        (0..self.problem.free.len() * PARAMETERS).map(|parameter| f64::from(parameter == delay * PARAMETERS)).collect()
    }

    fn factor(&self, derivatives: &[f64]) -> f64 {
        exp(REACH * sqrt(self.normal.covariance(derivatives, derivatives)))
    }

    /// The factor by which the median of the free delay with this number may be smaller or larger.
    pub fn median_factor(&self, delay: usize) -> f64 {
        self.factor(&self.median(delay))
    }

    /// Whether doubling the delay moves some measured quantile by more than a few per cent.
    fn matters(&self, delay: usize) -> bool {
        self.derivatives.iter().any(|row| row[delay * PARAMETERS].abs() > 0.05)
    }

    /// Whether more of one delay and less of the other would fit as well.
    fn trade_off(&self, one: usize, other: usize) -> bool {
        let (one, other) = (self.median(one), self.median(other));
        let variances = self.normal.covariance(&one, &one) * self.normal.covariance(&other, &other);
        self.normal.covariance(&one, &other) < -0.3 * sqrt(variances)
    }

    pub fn of_delays(&self) -> Vec<Warning> {
        let free = &self.problem.free;
        let open: Vec<usize> = (0..free.len()).filter(|delay| self.median_factor(*delay) > MEDIAN_FACTOR_MIN).collect();
        let is_confounded = |one: &usize| {
            (0..free.len()).any(|other| {
                let is_pair = free[*one].is_storage() != free[other].is_storage() && self.trade_off(*one, other);
                is_pair && self.matters(*one) && self.matters(other) && (open.contains(one) || open.contains(&other))
            })
        };
        let confounded: Vec<usize> = (0..free.len()).filter(is_confounded).collect();
        let mut warnings = Vec::new();
        if !confounded.is_empty() {
            let paths: Vec<String> = confounded.iter().map(|delay| free[*delay].to_string()).collect();
            let text = format!(
                "these measurements cannot tell network from storage: other splits between {} fit as well. Measure one \
                 side and leave only the other free: the storage with `nodetool tablehistograms`, or the network with \
                 `ping` (half of a round trip)",
                paths.join(", ")
            );
            warnings.push(warning(WarningKind::NetworkOrStorage, text));
        }
        for &number in open.iter().filter(|delay| !confounded.contains(delay)) {
            let delay = free[number];
            let finding = if self.matters(number) { "do not decide" } else { "hardly depend on" };
            let advice = match delay {
                Delay::Read | Delay::Write => "Measure it with `nodetool tablehistograms`",
                Delay::Client => "Measure the same requests at the client and at the coordinator",
                _ => "Measure it with `ping` (half of a round trip), or measure requests that must wait for it",
            };
            warnings
                .push(warning(WarningKind::Undetermined, format!("these measurements {finding} {delay}. {advice}")));
        }
        warnings
    }

    /// Simulates how the quantiles at other consistency levels depend on what is uncertain.
    pub fn of_forecasts(&self, search: &Search<'_>, series: &[ComparedSeries]) -> Result<Vec<Warning>, FitError> {
        let of_series = |series: usize| [0.5, 0.95, 0.99].map(|fraction| Point { series, fraction });
        let points: Vec<Point> = (0..series.len()).flat_map(of_series).collect();
        let all = search.in_use();
        let mut warnings = Vec::new();
        for (level, spec) in &self.problem.levels {
            let derivatives = search.derivatives(spec, &points, &all, 0)?;
            let factors = points.iter().zip(&derivatives).map(|(point, row)| (point, self.factor(row)));
            let uncertain: Vec<(&Point, f64)> = factors.filter(|(_, factor)| *factor > FORECAST_FACTOR_MIN).collect();
            let Some((worst, factor)) = uncertain.iter().max_by(|one, other| one.1.total_cmp(&other.1)) else {
                continue;
            };
            let name = |point: &Point| format!("{} {}", series[point.series].name, percentile(point.fraction));
            let others = match uncertain.len() - 1 {
                0 => String::new(),
                others => format!(", and {others} more of the P50, P95 and P99 by over 20%"),
            };
            let text =
                format!("a forecast at level {level} is uncertain: {} by a factor of {factor:.1}{others}", name(worst));
            warnings.push(Warning { kind: WarningKind::Forecast, text, level: Some(level) });
        }
        Ok(warnings)
    }
}
