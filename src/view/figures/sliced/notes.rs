//! What a figure says about numbers that it cannot draw, or that could mislead.

use crate::measure::humanize::{pluralize, with_unit};
use crate::measure::metrics::Distribution;
use crate::results::numbers::{Cell, FAILED_MIN, Gap, Statistic};
use crate::scenario::show::custom::Plotted;
use crate::view::cell::{seeds_apart, text};
use crate::view::figures::common::{distinct, listed, open_ended};

/// The notes on a number, from its value for each named mark.
pub(in crate::view::figures) fn of_marks(number: &Plotted, marks: &[(String, Cell)]) -> Vec<String> {
    let name = number.metric().map_or(number.column.clone(), ToString::to_string);
    let has_failures =
        number.metric().and_then(|metric| metric.distribution()).is_some_and(Distribution::includes_failures);
    let is_quantile = number.metric().is_some_and(|metric| metric.quantile().is_some());
    let has_pooled = marks.iter().any(|(_, cell)| cell.statistic == Statistic::Pooled && cell.interval.is_some());
    let mut all: Vec<(String, String)> = Vec::new();
    for (mark, cell) in marks {
        let mut add = |note: &str, detail: &str| {
            all.push((note.into(), if detail.is_empty() { mark.clone() } else { format!("{mark} ({detail})") }));
        };
        let shown = &|value| with_unit(value, number.unit());
        let fail = text(&Cell::failing(cell.failed), shown);
        match cell.value {
            Err(Gap::Off) => add(&format!("No {name}, because its mechanism is off"), ""),
            Err(Gap::NoEvent) => add(&format!("No {name}, because nothing happened that it measures"), ""),
            Err(Gap::TooFewSamples) if cell.statistic == Statistic::Median && marks.len() > 1 => {
                add(&format!("A run has too few samples for {name}, which `--show` would pool"), "")
            }
            Err(Gap::NoData | Gap::TooFewSamples) => add(&format!("Too little data for {name}"), ""),
            Err(Gap::Never) => {
                let has_bound = cell.least.is_some() || cell.unfinished.is_some();
                add(&open_ended(number.metric()), &if has_bound { text(cell, shown) } else { String::new() })
            }
            Err(Gap::Failures) => add(&format!("No {name}, because failures reach it"), &fail),
            Ok(_) if cell.failed < FAILED_MIN => {}
            Ok(_) if !has_failures => add("Failures are left out", &fail),
            Ok(_) if is_quantile && cell.statistic == Statistic::Pooled => add("Failures rank last", &fail),
            Ok(_) if is_quantile => add("Failures may make it higher", &fail),
            Ok(_) => add("A failure counts with the time that it took", &fail),
        }
        if let Some(range) = seeds_apart(cell, shown) {
            add(&format!("Seeds differ widely in {name}"), &range);
        }
        if cell.value.is_ok() && cell.runs_without > 0 {
            add(&format!("Some runs have no {name}"), &pluralize(cell.runs_without, "run"));
        }
        if cell.value.is_ok() && cell.runs_unfinished > 0 {
            let note = match number.metric().and_then(|metric| metric.cause_of_lower_bound()) {
                Some(_) => format!("Some runs have only a lower bound of {name}, and rank last"),
                None => format!("Some runs ended before {name} did, and rank last"),
            };
            add(&note, &pluralize(cell.runs_unfinished, "run"));
        }
        if cell.value.is_ok() && has_pooled && cell.statistic == Statistic::Median {
            add("Medians of the runs, which stored too little to pool", "");
        }
    }
    let sentence = |note: String| {
        let marks: Vec<_> =
            all.iter().filter(|entry| entry.0 == note).map(|entry| entry.1.trim().to_string()).collect();
        format!("{note}: {}", listed(&marks)).trim_end_matches([':', ' ']).to_string() + "."
    };
    distinct(all.iter().map(|(note, _)| note.as_str())).into_iter().map(sentence).collect()
}
