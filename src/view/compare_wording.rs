//! Puts a comparison into words that the terminal and the CI reports share.

use super::cell::{NO_DATA, ZERO_LABELS, in_brackets, shelf, text};
use crate::check::Property;
use crate::measure::Metric;
use crate::measure::humanize::{compact_number, duration_ms, pluralize, precise_percent, truncated_list, with_commas};
use crate::results::compare::{Change, ChangeVerdict, Changes};
use crate::results::numbers::{Statistic, Zero};
use crate::results::settings_table::StoredCell;

/// The verdict in one sentence.
pub(super) fn answer(changes: &Changes) -> String {
    let worst = changes.rows.iter().map(|row| row.verdict).min();
    let names = row_names(changes.rows.iter().filter(|row| Some(row.verdict) == worst), 3);
    match worst {
        Some(ChangeVerdict::Worse) => format!("Worse: {}.", lost_guarantee(changes).unwrap_or(names)),
        Some(ChangeVerdict::Undecided) => format!("Undecided: {names}."),
        _ if changes.unfinished().is_some() => format!("{}.", changes.statement()),
        Some(ChangeVerdict::Better) => format!("Better: {names}. Nothing was seen to be worse."),
        _ if changes.also_changed.is_empty() => format!("{}.", changes.statement()),
        _ => format!("{}. Also changed: {}.", changes.statement(), row_names(&changes.also_changed, 2)),
    }
}

/// Tells of a lost guarantee. A harm that the runs showed comes before one that is only possible.
fn lost_guarantee(changes: &Changes) -> Option<String> {
    let mut seen = changes.rows.iter().filter(|row| has_seen_more_harm(row));
    if let Some(loss) = seen.find_map(|row| row.lost_guarantee.clone()) {
        return Some(loss);
    }

    let possible = changes.rows.iter().find_map(|row| row.lost_guarantee.clone())?;
    let (mut harms, _) = changed_and_unchanged_rows(changes);
    harms.retain(|row| has_seen_more_harm(row));
    if harms.is_empty() {
        return Some(possible);
    }
    Some(format!("the new runs had more {}; and {possible}", row_names(harms, 2)))
}

fn row_names<'a>(rows: impl IntoIterator<Item = &'a Change>, most: usize) -> String {
    let names: Vec<_> = rows.into_iter().map(name).collect();
    truncated_list(names.iter().map(String::as_str), most)
}

/// Whether the new runs had more of a harm, as opposed to only allowing it.
fn has_seen_more_harm(row: &Change) -> bool {
    row.verdict <= ChangeVerdict::Undecided && row.new_runs_with > Some(0) && row.old.is_some() && row.new > row.old
}

fn name(row: &Change) -> String {
    let (path, part) = row.measure.split_at(row.measure.find(' ').unwrap_or(row.measure.len()));
    in_setting(row, &(metric_label(path) + part))
}

pub(super) fn in_setting(row: &Change, measure: &str) -> String {
    if row.setting.is_empty() { measure.into() } else { format!("{}: {measure}", row.setting) }
}

/// The label of a metric or a property.
fn metric_label(path: &str) -> String {
    match Metric::from_path(path) {
        Some(metric) => metric.label(),
        None if Property::from_name(path).is_some() => path.replace('_', " "),
        None => path.into(),
    }
}

/// Describes what was compared, naming at most `edits` of the changes to the scenario.
pub(super) fn heading(changes: &Changes, edits: usize) -> String {
    let (fewest, most) = changes.seeds;
    let from = if fewest < most { format!("{} to ", with_commas(fewest as u64)) } else { String::new() };
    let edits = truncated_list(changes.edits.iter().map(String::as_str), edits);
    let separator = if edits.is_empty() { "" } else { "; " };
    format!("{} → {}: {from}{}{separator}{edits}", changes.old, changes.new, pluralize(most, "seed"))
}

/// The rows that show a difference, the most urgent first, and the others.
pub(super) fn changed_and_unchanged_rows(changes: &Changes) -> (Vec<&Change>, Vec<&Change>) {
    let (mut notable, quiet): (Vec<_>, Vec<_>) =
        changes.rows.iter().partition(|row| row.verdict <= ChangeVerdict::TooRare);
    // Harms that occurred are listed before harms that have only become possible.
    let is_only_possible = |row: &Change| row.lost_guarantee.is_some() && !has_seen_more_harm(row);
    let has_possible = notable.iter().any(|row| is_only_possible(row));
    notable.sort_by_key(|row| {
        let leads = has_possible && has_seen_more_harm(row);
        (!leads, leads && !row.is_permanent_harm, row.verdict)
    });
    notable.extend(&changes.also_changed);
    (notable, quiet)
}

/// The name of a row, its old and new value, and its verdict.
pub(super) fn cells(row: &Change) -> [String; 4] {
    let number = |value: f64| match &row.unit[..] {
        "per_s" => format!("{}/s", compact_number(value)),
        "number" | "count" => compact_number(value),
        "fraction" => precise_percent(value),
        _ => duration_ms(value),
    };
    let value = |value: Option<f64>, stored: Option<StoredCell>, runs: Option<usize>, is_guaranteed: bool| {
        let zero = if is_guaranteed { Zero::Guaranteed } else { Zero::Unseen { runs: row.seeds } };
        match (stored.map(|stored| stored.cell(Statistic::Pooled)), value, runs) {
            (Some(cell), ..) => text(&cell, &number) + &in_brackets(&cell, &number),
            (_, None, _) if is_guaranteed && row.unit == "guarantee" => "guaranteed".into(),
            (.., Some(0)) => ZERO_LABELS[shelf(zero)].into(),
            (_, None, _) => NO_DATA.into(),
            (_, Some(f64::INFINITY), _) => "not over".into(),
            (_, Some(mean), Some(runs)) if row.unit == "count" => {
                format!("{} in {}", with_commas((mean * row.seeds as f64).round() as u64), pluralize(runs, "run"))
            }
            (_, Some(value), Some(runs)) if row.seeds > 1 => format!("{} in {}", number(value), pluralize(runs, "run")),
            (_, Some(value), _) => number(value),
        }
    };
    let separator = match row.reason.as_str() {
        "" => "",
        _ if row.reason_is_size => " ",
        _ => "; ",
    };
    let verdict = format!("{}{separator}{}", row.verdict.words(), row.reason);
    let old = value(row.old, row.old_cell, row.old_runs_with, row.old_guaranteed);
    [name(row), old, value(row.new, row.new_cell, row.new_runs_with, row.new_guaranteed), verdict]
}

/// The commands that repeat the worst runs of these rows, each once.
pub(super) fn replays<'a>(rows: &[&'a Change]) -> impl Iterator<Item = &'a str> {
    let mut seen = std::collections::BTreeSet::new();
    rows.iter().filter_map(|row| row.replay.as_deref()).filter(move |command| seen.insert(*command))
}
