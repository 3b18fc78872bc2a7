//! Names the metrics of a table for which the user selected none.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::measure::Stat;
use dynamo_sim_results::Column;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Window};

use crate::columns::measures::{differs_from_before, in_window, values};
use crate::columns::metrics::has_custom_table;
use crate::figures::common::distinct;
use crate::figures::harms::rate_column;
use crate::figures::settings::Settings;
use crate::outcome_tables::measure::Measure;

pub(super) fn run_names(columns: &[Column]) -> Vec<String> {
    columns.iter().filter(|column| !column.is_hidden).filter_map(Column::query).map(|query| query.to_string()).collect()
}

/// Returns the metrics of `show`, or else the columns of the sweep's tables. To keep the table narrow, the median is left
/// out beside P99, and a later phase gets a column only if the fault changes it.
pub(super) fn sweep_names(settings: &Settings) -> Vec<String> {
    let (sweep, chosen) = (&settings.files.values, &settings.columns);
    let name = |column: &&Column| Some(column.query()?.to_string());
    let mut names: Vec<_> = chosen.named.iter().filter_map(name).collect();
    if has_custom_table(sweep) {
        return names;
    }
    for kind in HarmKind::ALL {
        if sweep.harms.iter().any(|harm| harm.kind == kind && harm.total > 0) {
            names.push(rate_column(kind));
        }
    }

    let first = chosen.windows[0];
    for &measure in &chosen.measures {
        let (name, is_harm) = match measure {
            Measure::Count => continue,
            Measure::Latency(class, Stat::P50) if chosen.measures.contains(&Measure::Latency(class, Stat::P99)) => {
                continue;
            }
            Measure::FailedOperations | Measure::Failed(_) => (rate_column(HarmKind::FailedOperations), true),
            Measure::Stale => (rate_column(HarmKind::StaleReads), true),
            Measure::Throughput | Measure::Latency(..) | Measure::Tail(..) => (measure.metric().to_string(), false),
        };
        let mut has_column = is_harm;
        for &window in &chosen.windows {
            let rows = in_window(&chosen.rows, window);
            let is_changed = || rows.iter().any(|row| differs_from_before(&sweep.outcomes, row, measure));
            let is_new = !has_column && !values(measure, &rows).is_empty();
            if is_new || ![first, Window::Whole].contains(&window) && is_changed() {
                names.push(format!("{name}{}", window.to_filter(ALL_CLIENTS)));
                has_column = true;
            }
        }
    }
    names.extend(chosen.others.iter().filter_map(name));
    distinct(names.iter().map(String::as_str))
}
