//! Formats a comparison of two sets of results, for the terminal and the CI reports.

use dynamo_sim_campaign::statistics::{Statistic, ZeroMeaning};
use dynamo_sim_compare::{Change, ChangeExt, ChangeVerdict, ComparisonReport};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::measure::humanize::{
    compact_number, duration_ms, pluralize, precise_percent, truncated_list, with_commas,
};
use dynamo_sim_core::measure::{Metric, Unit};
use dynamo_sim_results::StoredCell;

use super::cell::{NO_DATA, ZERO_LABELS, cell_text, remarks_suffix, zero_label_index};

/// Formats the overall verdict of a comparison.
pub(super) fn comparison_verdict(changes: &ComparisonReport) -> String {
    let worst = changes.rows.iter().map(|row| row.verdict).min();
    let names = row_names(changes.rows.iter().filter(|row| Some(row.verdict) == worst), 3);
    let better = row_names(changes.rows.iter().filter(|row| row.verdict == ChangeVerdict::Better), 3);
    let better = if better.is_empty() { better } else { format!(" Better: {better}.") };
    match worst {
        Some(ChangeVerdict::Worse) => format!("Worse: {}.{better}", lost_guarantee(changes).unwrap_or(names)),
        Some(ChangeVerdict::Undecided) => format!("Undecided: {names}.{better}"),
        _ if changes.unfinished_sweep().is_some() => format!("{}.", changes.statement()),
        Some(ChangeVerdict::Better) => format!("Better: {names}. No regression was observed."),
        _ if changes.also_changed.is_empty() => format!("{}.", changes.statement()),
        _ => format!("{}. Also changed: {}.", changes.statement(), row_names(&changes.also_changed, 2)),
    }
}

/// Describes a guarantee that the old configuration gave and the new one does not. A harm that occurred in the new runs
/// is mentioned in preference to one that has only become possible.
fn lost_guarantee(changes: &ComparisonReport) -> Option<String> {
    let mut observed = changes.rows.iter().filter(|row| has_observed_harm_increase(row));
    if let Some(loss) = observed.find_map(|row| row.lost_guarantee.clone()) {
        return Some(loss);
    }

    let possible = changes.rows.iter().find_map(|row| row.lost_guarantee.clone())?;
    let (mut harms, _) = partition_rows(changes);
    harms.retain(|row| row.verdict == ChangeVerdict::Worse && has_observed_harm_increase(row));
    if harms.is_empty() {
        return Some(possible);
    }
    Some(format!("the new runs had more problems ({}); in addition, {possible}", row_names(harms, 2)))
}

fn row_names<'a>(rows: impl IntoIterator<Item = &'a Change>, limit: usize) -> String {
    let names: Vec<_> = rows.into_iter().map(row_name).collect();
    truncated_list(names.iter().map(String::as_str), limit)
}

/// Returns whether the new runs actually had more of a harm, rather than merely allowing it.
fn has_observed_harm_increase(row: &Change) -> bool {
    row.verdict <= ChangeVerdict::Undecided && row.new_runs_with > Some(0) && row.old.is_some() && row.new > row.old
}

fn row_name(row: &Change) -> String {
    let (path, part) = row.measure.split_at(row.measure.find(' ').unwrap_or(row.measure.len()));
    prefix_with_setting(row, &(metric_label(path) + part))
}

pub(super) fn prefix_with_setting(row: &Change, measure: &str) -> String {
    if row.setting.is_empty() { measure.into() } else { format!("{}: {measure}", row.setting) }
}

/// Returns the label of a metric or a property.
fn metric_label(path: &str) -> String {
    match Metric::from_path(path) {
        Some(metric) if metric.unit() == Unit::PerOp => metric.label() + " per operation",
        Some(metric) => metric.label(),
        None if Property::from_name(path).is_some() => path.replace('_', " "),
        None => path.into(),
    }
}

/// Describes what was compared, listing at most `max_edits` changes to the scenario.
pub(super) fn comparison_heading(changes: &ComparisonReport, max_edits: usize) -> String {
    let (min_seeds, max_seeds) = changes.seeds;
    let from = if min_seeds < max_seeds { format!("{} to ", with_commas(min_seeds as u64)) } else { String::new() };
    let edits = truncated_list(changes.edits.iter().map(String::as_str), max_edits);
    let separator = if edits.is_empty() { "" } else { "; " };
    format!("{} → {}: {from}{}{separator}{edits}", changes.old, changes.new, pluralize(max_seeds, "seed"))
}

/// Splits the rows into those that differ, most urgent first, and the rest.
pub(super) fn partition_rows(changes: &ComparisonReport) -> (Vec<&Change>, Vec<&Change>) {
    let (mut changed, unchanged): (Vec<_>, Vec<_>) =
        changes.rows.iter().partition(|row| row.verdict <= ChangeVerdict::TooRare);
    // Harms that occurred are listed before harms that have only become possible.
    let is_only_possible = |row: &Change| row.lost_guarantee.is_some() && !has_observed_harm_increase(row);
    let has_possible = changed.iter().any(|row| is_only_possible(row));
    changed.sort_by_key(|row| {
        let leads = has_possible && has_observed_harm_increase(row);
        (!leads, leads && !row.is_permanent_harm(), row.verdict)
    });
    changed.extend(&changes.also_changed);
    (changed, unchanged)
}

/// Formats the cells of a row: name, old value, new value and verdict.
pub(super) fn change_cells(row: &Change) -> [String; 4] {
    let number = |value: f64| match &row.unit[..] {
        "per_s" => format!("{}/s", compact_number(value)),
        "number" | "count" => compact_number(value),
        "fraction" => precise_percent(value),
        _ => duration_ms(value),
    };
    let value = |value: Option<f64>, stored: Option<StoredCell>, runs: Option<usize>, is_guaranteed: bool| {
        let zero = if is_guaranteed { ZeroMeaning::Guaranteed } else { ZeroMeaning::NotObserved { runs: row.seeds } };
        match (stored.map(|stored| stored.to_cell(Statistic::Pooled)), value, runs) {
            (Some(cell), ..) => cell_text(&cell, &number) + &remarks_suffix(&cell, &number),
            (_, None, _) if is_guaranteed && row.unit == "guarantee" => "guaranteed".into(),
            (.., Some(0)) => ZERO_LABELS[zero_label_index(zero)].into(),
            (_, None, _) => NO_DATA.into(),
            (_, Some(f64::INFINITY), _) => "unfinished".into(),
            (_, Some(mean), Some(runs)) if row.unit == "count" => {
                format!("{} in {}", with_commas((mean * row.seeds as f64).round() as u64), pluralize(runs, "run"))
            }
            (_, Some(value), Some(runs)) if row.seeds > 1 => format!("{} in {}", number(value), pluralize(runs, "run")),
            (_, Some(value), _) => number(value),
        }
    };
    let separator = match row.reason.as_str() {
        "" => "",
        _ if row.reason_is_size() => " ",
        _ => "; ",
    };
    let verdict = format!("{}{separator}{}", row.verdict.words(), row.reason);
    let [old_cell, new_cell] = row.cells();
    let old = value(row.old, old_cell, row.old_runs_with, row.old_guaranteed);
    [row_name(row), old, value(row.new, new_cell, row.new_runs_with, row.new_guaranteed), verdict]
}

/// Returns the commands that reproduce the worst runs of `rows`, without duplicates.
pub(super) fn replay_commands<'a>(rows: &[&'a Change]) -> impl Iterator<Item = &'a str> {
    let mut seen = std::collections::BTreeSet::new();
    rows.iter().filter_map(|row| row.replay.as_deref()).filter(move |command| seen.insert(*command))
}
