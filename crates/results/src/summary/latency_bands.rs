//! Converts critical-path totals into the latency breakdowns of `summary.json`.

use std::collections::BTreeSet;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_campaign::verdicts::is_sampled;
use dynamo_sim_core::measure::{OpClass, OperationSums, TailSums};
use dynamo_sim_scenario::{Loaded, NameTable, Setting};

use super::latency_breakdown::{ComponentTime, LatencyBand, LatencyBreakdown, TailSummary};
use super::round_to_six_decimals;

/// Each band covers the slowest 1 in N operations.
const BANDS: [u64; 4] = [1, 10, 100, 1_000];

/// Returns `None` unless the breakdown was requested.
pub(crate) fn summarize_run(loaded: &Loaded, run: &RunResult) -> Option<TailSummary> {
    let mut summary = empty_summary(loaded)?;
    add_setting(&mut summary, &loaded.settings[run.setting as usize], &run.tail, 1);
    Some(summary)
}

/// Returns `None` unless the breakdown was requested.
pub(crate) fn summarize_sweep(loaded: &Loaded, aggregate: &Aggregate) -> Option<TailSummary> {
    let mut summary = empty_summary(loaded)?;
    for setting in &loaded.settings {
        let Some(distributions) = aggregate.distributions(setting.number) else { continue };
        let runs = aggregate.setting_runs(setting.number).filter(|run| run.failed.is_none()).count();
        add_setting(&mut summary, setting, &distributions.tail, runs as u64);
    }
    Some(summary)
}

fn empty_summary(loaded: &Loaded) -> Option<TailSummary> {
    let shown = &loaded.show_config;
    shown.records_tail.then(|| TailSummary { shown_windows: shown.tail_windows.clone(), ..TailSummary::default() })
}

fn add_setting(summary: &mut TailSummary, setting: &Setting, sums: &TailSums, runs: u64) {
    let index = setting.number as usize;
    if is_sampled(&setting.spec) {
        return summary.sampled_settings.push(index);
    }
    if sums.runs != runs {
        return summary.incomplete_settings.push(index);
    }

    let names = NameTable::of(&setting.spec);
    let node_names = Vec::from_iter(names.node_names());
    for window in BTreeSet::from_iter(sums.groups.keys().flat_map(|(_, windows)| windows)) {
        for &class in OpClass::ALL {
            let selected = sums.select(class, window);
            if selected.succeeded() + selected.failed == 0 {
                continue;
            }
            summary.breakdowns.push(LatencyBreakdown {
                setting: index,
                window: window.clone(),
                operation: class.as_str().into(),
                succeeded: selected.succeeded(),
                failed: selected.failed,
                bands: BANDS.iter().filter_map(|&one_in| build_band(&selected, one_in, &node_names)).collect(),
            });
        }
    }
}

fn build_band(sums: &OperationSums, one_in: u64, node_names: &[&str]) -> Option<LatencyBand> {
    let band = sums.slowest_band(one_in)?;
    let mean_ms = |time_ns: u128| round_to_six_decimals(time_ns as f64 / band.operations as f64 / 1e6);
    let components = band.components.iter().map(|total| ComponentTime {
        component: total.component,
        mean_ms: mean_ms(total.time_ns),
        largest_in: total.dominant_count,
        node: total.top_node.and_then(|(node, _)| node_names.get(node.index())).map(ToString::to_string),
        node_fraction: total.top_node.map(|(_, time_ns)| round_to_six_decimals(time_ns as f64 / total.time_ns as f64)),
    });
    Some(LatencyBand {
        slowest: 1.0 / one_in as f64,
        operations: band.operations,
        mean_ms: mean_ms(band.components.iter().map(|total| total.time_ns).sum()),
        components: components.collect(),
    })
}
