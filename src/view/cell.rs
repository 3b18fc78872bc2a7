//! Formats a statistics [`Cell`] consistently in all views. Each view only supplies its number format.

use crate::campaign::harms::total::unseen;
use crate::measure::humanize::{UNFINISHED, pluralize, precise_percent};
use crate::results::numbers::{Cell, Gap, Zero};

pub(super) const NO_DATA: &str = "–";
/// The labels of the two kinds of zero, and their indices. A logarithmic axis draws each kind at a level of its own.
pub(super) const ZERO_LABELS: [&str; 2] = ["none seen", "never"];
pub(super) const UNSEEN: usize = 0;
pub(super) const GUARANTEED: usize = 1;

/// Legend text for the guaranteed zeros in a table.
#[cfg(feature = "cli")]
pub(super) mod legend {
    pub const GUARANTEED_CELL: &str = super::ZERO_LABELS[super::GUARANTEED];
    pub const NEVER: &str = "never: the configuration rules it out";
}

/// Returns the index of `zero` in [`ZERO_LABELS`].
pub(super) fn shelf(zero: Zero) -> usize {
    if zero == Zero::Guaranteed { GUARANTEED } else { UNSEEN }
}

/// Formats the value of a cell, or a placeholder if it is zero or missing.
pub(super) fn text(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> String {
    match (cell.value, cell.zero()) {
        (_, Some(zero)) => ZERO_LABELS[shelf(zero)].into(),
        (Ok(value), None) => format_number(value),
        (Err(Gap::Never), _) => match (cell.least, cell.unfinished) {
            (Some(least), _) => format!("≥ {}", format_number(least)),
            (None, Some(time)) => time.words(),
            (None, None) => UNFINISHED.into(),
        },
        (Err(Gap::Failures), _) => format!("{} fail", precise_percent(cell.failed)),
        (Err(Gap::NoEvent), _) => "none".into(),
        (Err(Gap::Off), _) => "off".into(),
        (Err(Gap::TooFewSamples), _) => "too few".into(),
        (Err(Gap::NoData), _) => NO_DATA.into(),
    }
}

/// Returns what the value alone would hide: outlying seeds, failed operations, and runs without a final value.
pub(super) fn remarks(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> Vec<String> {
    let mut remarks = Vec::new();
    if cell.value.is_ok() {
        if let Some(range) = seeds_apart(cell, format_number) {
            remarks.push(format!("seeds {range}"));
        }
        if let Some(failed) = cell.includes_failed {
            remarks.push(text(&Cell::failing(failed), format_number));
        }
        if cell.runs_without > 0 {
            remarks.push(format!("no value in {}", pluralize(cell.runs_without, "run")));
        }
    }
    if cell.runs_unfinished > 0 {
        remarks.push(format!("not over in {}", pluralize(cell.runs_unfinished, "run")));
    }
    remarks
}

/// Formats the remarks in parentheses with a leading space. Returns an empty string if there are none.
pub(super) fn in_brackets(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> String {
    let joined = remarks(cell, format_number).join("; ");
    if joined.is_empty() { joined } else { format!(" ({joined})") }
}

/// Formats the range over all seeds, if some seeds are far from the value.
pub(super) fn seeds_apart(cell: &Cell, format_number: &dyn Fn(f64) -> String) -> Option<String> {
    if !cell.are_seeds_apart {
        return None;
    }
    let (lowest, highest) = cell.range?;
    Some(format!(
        "{} to {}",
        format_number(lowest),
        if highest.is_finite() { format_number(highest) } else { "failures".into() }
    ))
}

/// Describes the upper confidence limit of the unguaranteed zeros among `cells`, based on the one with fewest runs.
pub(super) fn limit_of_zeros<'a>(cells: impl IntoIterator<Item = &'a Cell>) -> Option<String> {
    let runs = |cell: &Cell| if let Zero::Unseen { runs } = cell.zero()? { Some(runs) } else { None };
    Some(match cells.into_iter().filter_map(runs).min()? {
        1 => "None seen in 1 run is no guarantee".into(),
        runs => format!(
            "None seen in {} is no guarantee: up to {} of runs may have some",
            pluralize(runs, "run"),
            precise_percent(unseen(runs))
        ),
    })
}
