//! Helpers shared by the tables and the figure of the latency breakdown. A band is a fraction of the successful
//! operations, such as the slowest 1 %.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::Component as LatencyComponent;
use dynamo_sim_core::measure::OpClass;
use dynamo_sim_core::measure::humanize::{percent, pluralize};
use dynamo_sim_results::summary::{LatencyBand, LatencyBreakdown, TailSummary};

use super::scope_labels::describe_window;

/// Returns the breakdowns of the selected settings in a window, as one non-empty list per operation type.
pub(super) fn group_by_operation<'a>(
    tail: &'a TailSummary,
    window: &str,
    is_selected: impl Fn(usize) -> bool,
) -> Vec<Vec<&'a LatencyBreakdown>> {
    let mut lists = Vec::new();
    for class in OpClass::ALL {
        let mut list: Vec<_> = tail.breakdowns.iter().filter(|breakdown| breakdown.window == window).collect();
        list.retain(|breakdown| breakdown.operation == class.as_str() && is_selected(breakdown.setting));
        if !list.is_empty() {
            lists.push(list);
        }
    }
    lists
}

/// Returns the index of the slowest band that all settings have. A setting in which most operations fail does not
/// limit the others.
pub(super) fn common_band(breakdowns: &[&LatencyBreakdown]) -> usize {
    let working = breakdowns.iter().filter(|breakdown| breakdown.succeeded > breakdown.failed);
    let shared = working.map(|breakdown| breakdown.bands.len()).min();
    let max = breakdowns.iter().map(|breakdown| breakdown.bands.len()).max();
    shared.or(max).unwrap_or(0).saturating_sub(1)
}

/// Returns the latency components of the bands, most important first. A component's weight is its fraction of a band's
/// mean latency, summed over the bands.
pub(super) fn ranked_components<'a>(bands: impl IntoIterator<Item = &'a LatencyBand>) -> Vec<LatencyComponent> {
    let mut weights: BTreeMap<LatencyComponent, f64> = BTreeMap::new();
    for band in bands {
        for time in &band.components {
            *weights.entry(time.component).or_default() += time.mean_ms / band.mean_ms;
        }
    }
    let mut components: Vec<_> = weights.keys().copied().collect();
    components.sort_by(|left, right| weights[right].total_cmp(&weights[left]));
    components
}

/// Returns a name such as `all` or `slowest 0.1%`.
pub(super) fn band_name(band: &LatencyBand) -> String {
    if band.slowest < 1.0 { format!("slowest {}", percent(band.slowest)) } else { "all".into() }
}

/// Returns the true name of a band that holds far more than its nominal share, because many latencies are tied.
pub(super) fn tied_band_name(breakdown: &LatencyBreakdown, band: &LatencyBand) -> Option<String> {
    let share = band.operations as f64 / breakdown.succeeded as f64;
    (share > 2.0 * band.slowest).then(|| {
        let mut wider = band.clone();
        wider.slowest = share;
        band_name(&wider)
    })
}

/// Describes a window with a leading space, or returns an empty string for the whole run.
pub(super) fn window_suffix(window: &str) -> String {
    if window == "all" { String::new() } else { format!(" {}", describe_window(window)) }
}

/// Returns the lowest of P50, P99 and P99.9 that would be a failed operation, if failures count as slowest. For
/// example, it is P99 if 2 % failed.
pub(super) fn failing_percentile(breakdown: &LatencyBreakdown) -> Option<&'static str> {
    let percentiles = [("P50", 0.5), ("P99", 0.01), ("P99.9", 0.001)];
    let (name, _) = percentiles.into_iter().find(|(_, above)| breakdown.failure_rate() > *above)?;
    Some(name)
}

/// Returns notes that explain which breakdowns are missing in a window, and why.
pub(super) fn missing_breakdown_notes(tail: &TailSummary, window: &str) -> Vec<String> {
    let mut notes = Vec::new();
    for (settings, reason) in [
        (&tail.sampled_settings, "sampled runs have no latencies"),
        (&tail.incomplete_settings, "some runs did not record it"),
    ] {
        if settings.is_empty() {
            continue;
        }
        if tail.breakdowns.is_empty() {
            notes.push(format!("No latency breakdown: {reason}."));
        } else {
            notes.push(format!("No latency breakdown for {}: {reason}.", pluralize(settings.len(), "setting")));
        }
    }
    if notes.is_empty() && tail.breakdowns.iter().all(|breakdown| breakdown.window != window) {
        notes.push(format!("No latency breakdown: there were no operations{}.", window_suffix(window)));
    }
    notes
}
