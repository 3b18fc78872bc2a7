//! Warnings about the values that a fit assumes. All fits share these assumptions, so the spread between fits does not
//! reveal them.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::compact_number;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::spec::{Spec, ValueOrigin};

use super::delay::Delay;
use super::problem::Problem;
use super::search::SearchResult;
use super::warnings::{Warning, WarningKind, new_warning};

pub(super) fn assumption_warnings(
    problem: &Problem<'_>,
    search_result: &SearchResult,
) -> impl Iterator<Item = Warning> {
    let range_warnings = if problem.free.is_empty() {
        [None, None]
    } else {
        [assumed_delays_warning(problem), assumed_conditions_warning(problem)]
    };
    range_warnings.into_iter().chain([region_spread_warning(problem, search_result)]).flatten()
}

/// Warns about assumed delays that affect the measurements but are not fitted.
fn assumed_delays_warning(problem: &Problem<'_>) -> Option<Warning> {
    let is_fixed = |delay: &Delay| problem.free.iter().all(|(free, _)| free != delay);
    let fixed_paths = Delay::all_in(problem.spec)
        .filter(|delay| affects_measurements(problem, delay))
        .filter(is_fixed)
        .map(|delay| delay.to_string());
    let assumed: Vec<String> =
        fixed_paths.filter(|path| problem.spec.value_origin(path) == Some(ValueOrigin::Assumed)).collect();
    let text = format!(
        "the uncertainty ranges ignore these assumed delays, so the true values may be far outside the ranges: {}. \
         Add the delays to --free, or measure them and pass them with --set",
        assumed.join(", ")
    );
    (!assumed.is_empty()).then(|| new_warning(WarningKind::Assumed, text))
}

/// Returns whether any measured operation waits for `delay`.
fn affects_measurements(problem: &Problem<'_>, delay: &Delay) -> bool {
    let mut kinds = (0..problem.measured.len()).map(|series| problem.op_kind(series));
    match delay {
        Delay::Read if problem.spec.cluster.storage.reads_before_writes => true,
        Delay::Read => kinds.any(|kind| matches!(kind, OpKind::Get | OpKind::Update)),
        Delay::Write => kinds.any(|kind| kind != OpKind::Get),
        Delay::WithinRegion => problem.spec.network.client.is_none() || has_multi_node_region(problem.spec),
        _ => true,
    }
}

/// Returns whether any region has more than one node.
fn has_multi_node_region(spec: &Spec) -> bool {
    let nodes = NameTable::of(spec).nodes;
    nodes.iter().map(|node| &node.region).collect::<BTreeSet<_>>().len() < nodes.len()
}

/// Warns about an assumed cluster size, N, R, W or load, unless the measurements' labels give the real value.
fn assumed_conditions_warning(problem: &Problem<'_>) -> Option<Warning> {
    let is_used = |path: &&str| match *path {
        "cluster.replication.r" => lacks_level(problem, true),
        "cluster.replication.w" => lacks_level(problem, false),
        _ if path.ends_with(".rate") => problem.measured.iter().any(|series| series.setup.rate.is_none()),
        _ => ["cluster.nodes", "cluster.replication.n"].contains(path),
    };
    let assumed = problem.spec.origins.iter().filter(|(_, origin)| **origin == ValueOrigin::Assumed);
    let assumed: Vec<&str> = assumed.map(|(path, _)| path).filter(is_used).collect();
    let text = format!(
        "the fitted delays are valid only if these assumed values applied during the measurement: {}. Pass the \
         actual values with --set",
        assumed.join(", ")
    );
    (!assumed.is_empty()).then(|| new_warning(WarningKind::Assumed, text))
}

/// Returns whether any measurement of reads (or of writes, unless `is_read`) omits its consistency level.
fn lacks_level(problem: &Problem<'_>, is_read: bool) -> bool {
    problem.measured.iter().enumerate().any(|(index, series)| {
        let kind = problem.op_kind(index);
        (kind == OpKind::Get) == is_read && series.setup.level_for(kind).is_none()
    })
}

/// Warns if latency differs widely between regions, but a series is compared with the requests of all regions. A real
/// node or load generator measures only its own region, so the fit would wrongly shrink the delays between regions to
/// match that measurement.
fn region_spread_warning(problem: &Problem<'_>, search_result: &SearchResult) -> Option<Warning> {
    const MIN_RATIO: f64 = 1.5;
    problem.series_indices.iter().enumerate().find_map(|(series, &(condition, selection_index))| {
        let region_means = || search_result.initial_latencies[condition].region_means_ms(selection_index);
        let (fast, fast_ms) = region_means().min_by(|left, right| left.1.total_cmp(&right.1))?;
        let (slow, slow_ms) = region_means().max_by(|left, right| left.1.total_cmp(&right.1))?;
        (slow_ms > MIN_RATIO * fast_ms).then(|| {
            let names = NameTable::of(problem.spec).regions;
            let text = format!(
                "with the scenario's initial delays, {} takes about {} ms in {} and {} ms in {}, but {} is compared \
                 with all regions combined. If it was measured in one region, add a client group for that region and \
                 pass client:NAME=FILE",
                problem.series_name(series),
                compact_number(fast_ms),
                names[fast],
                compact_number(slow_ms),
                names[slow],
                problem.measured[series].source
            );
            new_warning(WarningKind::Regions, text)
        })
    })
}
