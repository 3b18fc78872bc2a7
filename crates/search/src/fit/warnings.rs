//! Warnings about a poor fit, and about values that the measurements do not determine.

use super::assumptions;
use super::batch::Latencies;
use super::forecast::is_wide;
use super::problem::Problem;
use super::result::{ComparedSeries, FitResult, Forecast, percentile_label, spread_factor};
use super::search::{SearchResult, StopReason};

/// The category of a fit warning.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WarningKind {
    /// A simulated quantile differs from the measured one by more than 10 %, and by more than noise explains.
    Mismatch,
    /// More than 1 % of the simulated requests fail.
    Failures,
    /// The measurements cannot separate network delay from storage delay.
    NetworkOrStorage,
    /// The measurements do not determine a free delay.
    Undetermined,
    /// A forecast at another consistency level may be more than 20 % off.
    Forecast,
    /// The latencies have a long tail, but the script has no pauses. The fit cannot tell whether whole nodes or single
    /// requests pause, so it cannot forecast the effect of hedged requests.
    Pauses,
    /// The search ended early because it exhausted its budget or was interrupted.
    Unfinished,
    /// A delay, the cluster size, N, R, W or the load is only assumed, and the ranges do not cover its uncertainty.
    Assumed,
    /// Latency differs between regions, but a measured series is compared with the requests of all regions.
    Regions,
    /// A node is saturated at a forecast level, so the true latencies may be far higher.
    Saturated,
    /// Some measured requests failed, or may have failed.
    MeasuredFailures,
    /// The load generator added samples for requests that it never sent, so its percentiles are too high.
    SyntheticSamples,
}

impl WarningKind {
    /// Returns the name of this kind in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            WarningKind::Mismatch => "mismatch",
            WarningKind::Failures => "failures",
            WarningKind::NetworkOrStorage => "network_or_storage",
            WarningKind::Undetermined => "undetermined",
            WarningKind::Forecast => "forecast",
            WarningKind::Pauses => "pauses",
            WarningKind::Unfinished => "unfinished",
            WarningKind::Assumed => "assumed",
            WarningKind::Regions => "regions",
            WarningKind::Saturated => "saturated",
            WarningKind::MeasuredFailures => "measured_failures",
            WarningKind::SyntheticSamples => "synthetic_samples",
        }
    }
}

/// A reason not to trust a fitted model.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Warning {
    /// The category of the warning.
    pub kind: WarningKind,
    /// The human-readable message.
    pub text: String,
    /// The consistency level of a [`WarningKind::Forecast`] or [`WarningKind::Saturated`]: `one`, `quorum` or `all`.
    pub level: Option<&'static str>,
}

pub(super) fn new_warning(kind: WarningKind, text: String) -> Warning {
    Warning { kind, text, level: None }
}

/// Collects all warnings about a fit. `latencies` come from the final comparison, and `saturated` gives, for each
/// level, the number of fits that saturate a node.
pub(super) fn collect_warnings(
    problem: &Problem<'_>,
    search_result: &SearchResult,
    fitted: &FitResult,
    latencies: &[Latencies],
    saturated: &[(&'static str, usize)],
) -> Vec<Warning> {
    let mut warnings: Vec<_> = early_stop_warning(problem, search_result)
        .into_iter()
        .chain(mismatch_warning(problem, search_result, fitted))
        .collect();
    let failure_rate =
        latencies.iter().map(|latency| latency.failures as f64 / latency.requests.max(1) as f64).fold(0.0, f64::max);
    if failure_rate > 0.01 {
        let text = format!(
            "{:.0}% of the simulated requests fail, and their latencies are included in the comparison",
            100.0 * failure_rate
        );
        warnings.push(new_warning(WarningKind::Failures, text));
    }
    warnings.extend(measured_failures_warning(problem));
    for series in problem.measured {
        for message in &series.failure_warnings {
            let warning = new_warning(WarningKind::MeasuredFailures, format!("{}: {message}", series.source));
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
    warnings.extend(problem.measured.iter().find(|series| series.has_synthetic_samples).map(|series| {
        let text = format!(
            "the percentiles in {} are too high, especially in the tail, because wrk adds synthetic samples for the \
             duration of slow requests (wrk2, hey and vegeta do not)",
            series.source
        );
        new_warning(WarningKind::SyntheticSamples, text)
    }));
    warnings.extend(assumptions::assumption_warnings(problem, search_result));
    warnings.extend(saturated.iter().map(|&(level, count)| {
        let text = format!(
            "at consistency level {level}, a node exceeds 95% utilization in {count} of the {} models that fit the \
             measurements. Its queue may grow without bound, so actual latencies may be far above the forecast",
            search_result.fits.len()
        );
        Warning { kind: WarningKind::Saturated, text, level: Some(level) }
    }));
    warnings.extend(unscripted_pauses_warning(problem, fitted));
    if search_result.fits.len() > 1 {
        warnings.extend(undetermined_delay_warnings(problem, search_result, fitted));
    }
    warnings.extend(
        fitted.forecasts.chunk_by(|left, right| left.level == right.level).filter_map(uncertain_forecast_warning),
    );
    warnings
}

fn measured_failures_warning(problem: &Problem<'_>) -> Option<Warning> {
    let failure_rates = problem.measured.iter().enumerate().filter_map(|(index, series)| {
        Some(format!("{:.2}% of {} in {}", 100.0 * series.failure_rate?, problem.series_name(index), series.source))
    });
    let failure_rates = Vec::from_iter(failure_rates).join(", ");
    let text = format!(
        "some measured requests failed or queued behind failed requests: up to {failure_rates}. Percentiles that \
         could fall among these requests are omitted, and the rest may also be inaccurate"
    );
    if failure_rates.is_empty() {
        return None;
    }
    Some(new_warning(WarningKind::MeasuredFailures, text))
}

fn early_stop_warning(problem: &Problem<'_>, search_result: &SearchResult) -> Option<Warning> {
    let has_range = search_result.fits.len() > 1 || problem.free.is_empty();
    let range = if has_range { "" } else { ", with no uncertainty range" };
    let text = match search_result.stop_reason {
        StopReason::Converged if has_range => return None,
        StopReason::Converged => {
            format!(
                "the budget of {} evaluations is too small to estimate an uncertainty range. Raise --budget",
                problem.budget
            )
        }
        StopReason::BudgetExhausted => {
            format!(
                "the search exhausted its budget of {} evaluations: this is the best fit so far{range}. Raise \
                 --budget",
                problem.budget
            )
        }
        StopReason::Interrupted => format!("the search was interrupted: this is the best fit so far{range}"),
    };
    Some(new_warning(WarningKind::Unfinished, text))
}

fn mismatch_warning(problem: &Problem<'_>, search_result: &SearchResult, fitted: &FitResult) -> Option<Warning> {
    let mut tolerances = search_result.tolerances.iter();
    let misses = fitted.series.iter().filter_map(|series| {
        let errors = series.errors().zip(&mut tolerances);
        let misses = errors.filter(|((_, error), tolerance)| error.abs() > (2.5 * **tolerance).clamp(0.1, 0.5));
        let (name, error) =
            misses.map(|(miss, _)| miss).max_by(|(_, left), (_, right)| left.abs().total_cmp(&right.abs()))?;
        Some(format!("{name} is off by {:+.0}% for `{}`", 100.0 * error, series.name))
    });
    let misses: Vec<String> = misses.collect();
    let advice = match (problem.free.is_empty(), problem.free.iter().any(|(delay, _)| delay.is_storage())) {
        (true, _) => ". Specify which delays to fit: --free network,storage",
        (false, false) => {
            ". Adding storage to --free may improve the fit; the storage delay then also includes the coordinator's \
             processing time"
        }
        (false, true) => "",
    };
    if misses.is_empty() {
        return None;
    }
    Some(new_warning(
        WarningKind::Mismatch,
        format!("the model deviates from the measurements: {}{advice}", misses.join("; ")),
    ))
}

fn unscripted_pauses_warning(problem: &Problem<'_>, fitted: &FitResult) -> Option<Warning> {
    let has_scripted_pauses = problem.spec.script.iter().any(|step| step.for_.is_some());
    let text = "cannot forecast the effect of hedging (speculative retry): it depends on whether the slowest requests \
         are delayed by pauses of whole nodes or, as the fit assumes, of single disk accesses or messages. If whole \
         nodes pause (check the GC log), add `pause` steps to the script and fit again";
    if has_scripted_pauses || problem.free.is_empty() || !fitted.series.iter().any(has_long_tail) {
        return None;
    }
    Some(new_warning(WarningKind::Pauses, text.into()))
}

fn has_long_tail(series: &ComparedSeries) -> bool {
    /// A quantile above this multiple of the median is attributed to pauses.
    const TAIL_FACTOR: f64 = 5.0;
    let median = series.curve.iter().find(|(fraction, _)| *fraction >= 0.5).map_or(0.0, |(_, ms)| *ms);
    series.quantiles.iter().any(|quantile| quantile.measured_ms.min(quantile.simulated_ms) > TAIL_FACTOR * median)
}

fn undetermined_delay_warnings(
    problem: &Problem<'_>,
    search_result: &SearchResult,
    fitted: &FitResult,
) -> Vec<Warning> {
    let free = &problem.free;
    let ranges = problem.parameter_ranges();
    let is_uncertain = |delay: usize| fitted.delays[delay].uncertainty > 1.3;
    let matters = |delay: usize| fitted.delays[delay].affects_measurements;
    let mut confounded = Vec::from_iter(0..free.len());
    confounded.retain(|&delay| {
        (0..free.len()).any(|other| {
            let is_pair = free[delay].0.is_storage() != free[other].0.is_storage() && matters(delay) && matters(other);
            is_pair
                && are_anticorrelated(search_result, ranges[delay].start, ranges[other].start)
                && (is_uncertain(delay) || is_uncertain(other))
        })
    });

    let mut warnings = Vec::new();
    if !confounded.is_empty() {
        let paths: Vec<&str> = confounded.iter().map(|delay| fitted.delays[*delay].path.as_str()).collect();
        let text = format!(
            "these measurements cannot distinguish network delay from storage delay: other splits between {} fit \
             equally well. Measure storage with `nodetool tablehistograms` and the round trip between nodes with \
             `ping`",
            paths.join(", ")
        );
        warnings.push(new_warning(WarningKind::NetworkOrStorage, text));
    }
    for index in (0..free.len()).filter(|delay| is_uncertain(*delay) && !confounded.contains(delay)) {
        let delay = free[index].0;
        let finding = if matters(index) { "do not determine" } else { "are insensitive to" };
        warnings.push(new_warning(
            WarningKind::Undetermined,
            format!("these measurements {finding} {delay}, so its fitted value is unreliable"),
        ));
    }
    warnings
}

/// Returns whether two parameters are negatively correlated across the fits.
fn are_anticorrelated(search_result: &SearchResult, first: usize, second: usize) -> bool {
    let products = search_result
        .fits
        .iter()
        .map(|fit| (fit[first] - search_result.fits[0][first]) * (fit[second] - search_result.fits[0][second]));
    products.sum::<f64>() < 0.0
}

fn uncertain_forecast_warning(forecasts: &[Forecast]) -> Option<Warning> {
    let factor = |forecast: &Forecast| spread_factor(forecast.best_ms, forecast.range_ms);
    let worst = forecasts
        .iter()
        .filter(|forecast| is_wide(forecast))
        .max_by(|left, right| factor(left).total_cmp(&factor(right)))?;
    let Forecast { level, operation, fraction, .. } = *worst;
    let text = format!(
        "the forecast at consistency level {level} is uncertain, especially for {operation} {}",
        percentile_label(fraction)
    );
    Some(Warning { kind: WarningKind::Forecast, text, level: Some(level) })
}
