//! Formats a statistics [`Cell`] consistently in all views. Each view only supplies its number format.

use dynamo_sim_campaign::statistics::{Cell, MissingReason, ZeroMeaning};
use dynamo_sim_core::measure::humanize::{UNFINISHED, pluralize, precise_percent};

pub(super) const NO_DATA: &str = "–";
/// The cell of a setting whose runs all ended with an error.
pub(super) const RUNS_FAILED: &str = "failed";
/// The labels of the two kinds of zero: a harm that merely did not occur (index `UNSEEN`), and one that the
/// configuration rules out (index `GUARANTEED`). A logarithmic axis draws each kind at a level of its own.
pub(super) const ZERO_LABELS: [&str; 2] = ["none seen", "never"];
pub(super) const UNSEEN: usize = 0;
pub(super) const GUARANTEED: usize = 1;

/// Legend text for the guaranteed zeros in a table.
pub(super) mod legend {
    pub(crate) const GUARANTEED_CELL: &str = super::ZERO_LABELS[super::GUARANTEED];
    pub(crate) const NEVER: &str = "never: cannot occur with this configuration";
}

/// Values agree if the largest is at most this multiple of the smallest.
const AGREEMENT_RATIO: f64 = 1.05;

/// Returns whether `values` agree within 5 %.
pub(super) fn are_close(values: &[f64]) -> bool {
    let lowest = values.iter().copied().fold(f64::INFINITY, f64::min);
    values.iter().all(|value| *value == lowest || *value <= AGREEMENT_RATIO * lowest)
}

/// Returns whether the values of `cells` agree within 5 %, or are all missing for the same reason.
pub(super) fn cells_agree(cells: &[Cell]) -> bool {
    let values: Vec<f64> = cells.iter().filter_map(|cell| cell.value.ok()).collect();
    if values.len() == cells.len() {
        return are_close(&values);
    }
    let reason = |cell: &Cell| (cell.value.err(), cell.unfinished.is_some_and(|time| time.is_stalled));
    cells.iter().all(|cell| reason(cell) == reason(&cells[0]))
}

/// Gives a cell of the outcome table the interval of the `stored` samples, if it has none and the two agree.
pub(super) fn with_stored_interval(cell: Cell, stored: &Cell) -> Cell {
    let is_same = stored.statistic == cell.statistic && cells_agree(&[cell, *stored]);
    if is_same && cell.interval.is_none() { cell.with_interval_of(stored) } else { cell }
}

/// Returns the index of `zero` in [`ZERO_LABELS`].
pub(super) fn zero_label_index(zero: ZeroMeaning) -> usize {
    if zero == ZeroMeaning::Guaranteed { GUARANTEED } else { UNSEEN }
}

/// Formats the value of a cell, or a placeholder if it is zero or missing.
pub(super) fn cell_text(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> String {
    match (cell.value, cell.zero_meaning()) {
        (_, Some(zero)) => ZERO_LABELS[zero_label_index(zero)].into(),
        (Ok(value), None) => format_number(value),
        (Err(MissingReason::NeverEnded), _) => match (cell.lower_bound, cell.unfinished) {
            (Some(least), _) => format!("≥ {}", format_number(least)),
            (None, Some(time)) => time.label(),
            (None, None) => UNFINISHED.into(),
        },
        (Err(MissingReason::TooManyFailures), _) => format!("{} fail", precise_percent(cell.failure_rate)),
        (Err(MissingReason::NoEvent), _) => "none".into(),
        (Err(MissingReason::Off), _) => "off".into(),
        (Err(MissingReason::TooFewSamples), _) => "too few".into(),
        (Err(MissingReason::NoData), _) => NO_DATA.into(),
    }
}

/// Returns what the value alone would hide: outlying seeds, failed operations, and runs without a final value.
pub(super) fn cell_remarks(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> Vec<String> {
    let mut remarks = Vec::new();
    if cell.value.is_ok() {
        if let Some(range) = outlier_seed_range(cell, format_number) {
            remarks.push(format!("seeds {range}"));
        }
        if let Some(failed) = cell.included_failure_rate {
            remarks.push(cell_text(&Cell::from_failure_rate(failed), format_number));
        }
        if cell.omitted_runs > 0 {
            remarks.push(format!("no value in {}", pluralize(cell.omitted_runs, "run")));
        }
    }
    if cell.unfinished_runs > 0 {
        remarks.push(format!("unfinished in {}", pluralize(cell.unfinished_runs, "run")));
    }
    remarks
}

/// Formats the remarks in parentheses with a leading space. Returns an empty string if there are none.
pub(super) fn remarks_suffix(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> String {
    let joined = cell_remarks(cell, format_number).join("; ");
    if joined.is_empty() { joined } else { format!(" ({joined})") }
}

/// Formats the range over all seeds, if some seeds are far from the value.
pub(super) fn outlier_seed_range(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> Option<String> {
    if !cell.has_outlier_seeds {
        return None;
    }
    let (lowest, highest) = cell.range?;
    Some(format!(
        "{} to {}",
        format_number(lowest),
        if highest.is_finite() { format_number(highest) } else { "failures".into() }
    ))
}

/// Returns a note that a harm that was not seen may still occur, with the fewest runs behind such a zero in `cells`.
pub(super) fn unseen_zeros_note<'a>(cells: impl IntoIterator<Item = &'a Cell>) -> Option<String> {
    let runs =
        |cell: &Cell| if let ZeroMeaning::NotObserved { runs } = cell.zero_meaning()? { Some(runs) } else { None };
    let runs = pluralize(cells.into_iter().filter_map(runs).min()?, "run");
    Some(format!("None seen: no occurrence in {runs}, which is not a guarantee"))
}
