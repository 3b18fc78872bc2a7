//! Finds the failure rate of each setting during its worst fault.

use super::common::{describe_window, distinct};
use super::settings::Setting;
use crate::measure::metrics::{Metric, MetricOp};
use crate::results::lookup::{Cell, Statistic};

/// Returns the fault window with the lowest success rate, and that rate.
fn worst_window<'a>(setting: &Setting<'a>, column: &str) -> Option<(&'a str, Cell)> {
    setting.numbers.worst_window(&Metric::from_path(column)?, setting.number)
}

/// The failure rate of operations during one fault.
pub(super) struct FaultFailures<'a> {
    window: &'a str,
    pub rate: f64,
    pub interval: Option<(f64, f64)>,
    /// Whether the rate is pooled over all runs, rather than taken from the median run.
    pub is_pooled: bool,
}

/// Returns the success rate during the only fault, or `None` if there are several or no operation ran during it.
pub(super) fn success_during_single_fault(setting: &Setting) -> Option<Cell> {
    if !setting.numbers.has_single_fault() {
        return None;
    }
    let success = setting.cell(Metric::Success(MetricOp::Ops), "during");
    success.value.is_ok().then_some(success)
}

/// Returns the failure rate during the worst fault.
pub(super) fn worst_failures<'a>(setting: &Setting<'a>) -> Option<FaultFailures<'a>> {
    let (window, success) = match success_during_single_fault(setting) {
        Some(success) => ("during", success),
        None => worst_window(setting, "ops.success")?,
    };
    let (share, interval) = success.complement().estimate()?;
    Some(FaultFailures { window, rate: share, interval, is_pooled: success.statistic == Statistic::Pooled })
}

/// Returns `during the worst fault`, or `in the worst window` if the scenario names windows but has no fault.
fn worst_window_label<'a>(settings: impl IntoIterator<Item = &'a Setting<'a>>) -> &'static str {
    if settings.into_iter().any(|setting| setting.windows.contains(&"during") || setting.numbers.parts.has_disruptions)
    {
        "during the worst fault"
    } else {
        "in the worst window"
    }
}

/// Returns a phrase that says in which window the [`worst_failures`] of `settings` occur, such as `during faults`.
pub(super) fn failure_window_label(settings: &[&Setting]) -> String {
    let failing = settings.iter().filter_map(|setting| worst_failures(setting)).filter(|worst| worst.rate > 0.0);
    match &distinct(failing.map(|worst| worst.window))[..] {
        [only] => describe_window(only),
        _ => worst_window_label(settings.iter().copied()).into(),
    }
}
