//! The words for a cell, which are the same in every view. A view only says how it writes a number.

use crate::campaign::harms::total::unseen;
use crate::measure::humanize::{UNFINISHED, pluralize, precise_percent};
use crate::results::numbers::{Cell, Gap, Zero};

pub(super) const NO_DATA: &str = "–";
/// The labels of the two kinds of zero, and their places, which a logarithmic axis draws as shelves.
pub(super) const ZERO_LABELS: [&str; 2] = ["none seen", "never"];
pub(super) const UNSEEN: usize = 0;
pub(super) const GUARANTEED: usize = 1;

/// What a table says of its guaranteed zeros.
#[cfg(feature = "cli")]
pub(super) mod legend {
    pub const GUARANTEED_CELL: &str = super::ZERO_LABELS[super::GUARANTEED];
    pub const NEVER: &str = "never: the configuration rules it out";
}

pub(super) fn shelf(zero: Zero) -> usize {
    if zero == Zero::Guaranteed { GUARANTEED } else { UNSEEN }
}

/// The value, or what stands in its place.
pub(super) fn text(cell: &Cell, number: &dyn Fn(f64) -> String) -> String {
    match (cell.value, cell.zero()) {
        (_, Some(zero)) => ZERO_LABELS[shelf(zero)].into(),
        (Ok(value), None) => number(value),
        (Err(Gap::Never), _) => match (cell.least, cell.unfinished) {
            (Some(least), _) => format!("≥ {}", number(least)),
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

/// What the text would hide.
pub(super) fn remarks(cell: &Cell, number: &dyn Fn(f64) -> String) -> Vec<String> {
    let mut remarks = Vec::new();
    if cell.value.is_ok() {
        if let Some(range) = seeds_apart(cell, number) {
            remarks.push(format!("seeds {range}"));
        }
        if let Some(failed) = cell.includes_failed {
            remarks.push(text(&Cell::failing(failed), number));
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

/// The remarks in brackets, after a blank; empty if there are none.
pub(super) fn in_brackets(cell: &Cell, number: &dyn Fn(f64) -> String) -> String {
    let all = remarks(cell, number).join("; ");
    if all.is_empty() { all } else { format!(" ({all})") }
}

/// The range of the seeds, if some lie far from the value.
pub(super) fn seeds_apart(cell: &Cell, number: &dyn Fn(f64) -> String) -> Option<String> {
    if !cell.are_seeds_apart {
        return None;
    }
    let (lowest, highest) = cell.range?;
    Some(format!("{} to {}", number(lowest), if highest.is_finite() { number(highest) } else { "failures".into() }))
}

/// The upper limit of the zeros among these cells that nothing guarantees. It rests on the fewest runs that any has.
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
