//! Builds a figure's notes on values that cannot be plotted or could mislead.

use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::measure::Distribution;
use dynamo_sim_core::measure::humanize::{pluralize, with_unit};
use dynamo_sim_scenario::show::PlottedQuantity;

use crate::cell::{cell_text, outlier_seed_range};
use crate::figures::common::{distinct, format_list, unfinished_note_prefix};
use crate::figures::metric_labels::QuantityLabels;
use crate::figures::table_cells::failure_mark;

/// Returns the notes on a metric, given its cell for each labelled point.
pub(super) fn point_notes(quantity: &PlottedQuantity, points: &[(String, Cell)]) -> Vec<String> {
    let name = quantity.metric().map_or(quantity.column.clone(), ToString::to_string);
    let has_failures =
        quantity.metric().and_then(|metric| metric.distribution()).is_some_and(Distribution::includes_failures);
    let is_quantile = quantity.metric().is_some_and(|metric| metric.quantile().is_some());
    let has_pooled = points.iter().any(|(_, cell)| cell.statistic == Statistic::Pooled && cell.interval.is_some());
    let mut entries: Vec<(String, String)> = Vec::new();
    for (label, cell) in points {
        let mut add = |note: &str, detail: &str| {
            entries.push((note.into(), if detail.is_empty() { label.clone() } else { format!("{label} ({detail})") }));
        };
        let format_value = &|value| with_unit(value, quantity.unit());
        let failure_text = cell_text(&Cell::from_failure_rate(cell.failure_rate), format_value);
        match cell.value {
            Err(MissingReason::Off) => add(&format!("No value for {name}, because its mechanism is disabled"), ""),
            Err(MissingReason::NoEvent) => {
                add(&format!("No value for {name}, because the event that it measures never occurred"), "")
            }
            Err(MissingReason::TooFewSamples) if cell.statistic == Statistic::Median && points.len() > 1 => add(
                &format!(
                    "At least one run has too few samples for {name}; rerun with this metric in `--show`, which \
                     stores its samples so that runs can be pooled"
                ),
                "",
            ),
            Err(MissingReason::NoData | MissingReason::TooFewSamples) => {
                add(&format!("Not enough data for {name}"), "")
            }
            Err(MissingReason::NeverEnded) => {
                let has_bound = cell.lower_bound.is_some() || cell.unfinished.is_some();
                add(
                    &unfinished_note_prefix(quantity.metric()),
                    &if has_bound { cell_text(cell, format_value) } else { String::new() },
                )
            }
            Err(MissingReason::TooManyFailures) => {
                add(&format!("No value for {name}, because too many operations failed"), &failure_text)
            }
            Ok(_) if failure_mark(cell).is_none() => {}
            Ok(_) if !has_failures => add("Failed operations are excluded", &failure_text),
            Ok(_) if is_quantile && cell.statistic == Statistic::Pooled => {
                add("Failed operations are ranked as the slowest", &failure_text)
            }
            Ok(_) if is_quantile => add("Failed operations may inflate the value", &failure_text),
            Ok(_) => add("Failed operations are included with their time to failure", &failure_text),
        }
        if let Some(range) = outlier_seed_range(cell, format_value) {
            add(&format!("{name} varies widely across seeds"), &range);
        }
        if cell.value.is_ok() && cell.omitted_runs > 0 {
            add(&format!("Some runs have no value for {name}"), &pluralize(cell.omitted_runs, "run"));
        }
        if cell.value.is_ok() && cell.unfinished_runs > 0 {
            let note = match quantity.metric().and_then(|metric| metric.cause_of_lower_bound()) {
                Some(_) => {
                    format!("Some runs have only a lower bound for {name}, which is ranked as the largest value")
                }
                None => format!("Some runs ended before {name} was known, so their values are ranked as the largest"),
            };
            add(&note, &pluralize(cell.unfinished_runs, "run"));
        }
        if cell.value.is_ok() && has_pooled && cell.statistic == Statistic::Median {
            add("Shown as medians across runs, because the runs stored too little data to pool their samples", "");
        }
    }
    let sentence = |note: String| {
        let points: Vec<_> =
            entries.iter().filter(|entry| entry.0 == note).map(|entry| entry.1.trim().to_string()).collect();
        format!("{note}: {}", format_list(&points)).trim_end_matches([':', ' ']).to_string() + "."
    };
    distinct(entries.iter().map(|(note, _)| note.as_str())).into_iter().map(sentence).collect()
}
