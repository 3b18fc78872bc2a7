//! Puts the stored table of cases, such as drills, into words that the terminal and the HTML report share.

mod sentences;
mod worst;

pub(super) use worst::headline;

use crate::measure::humanize::{pluralize, round_significant, with_commas};
use crate::results::cases::{CaseRow, CaseTable, StaleReads};
use crate::results::summary::SummaryOfSweep;
use crate::scenario::text::escape_control_chars;
use crate::view::numbers::bytes;

/// The share of fewer failures or stale reads than this is mostly noise.
const EVENTS_FEW: u64 = 100;

/// Which cases are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Selection {
    All,
    /// The worst case of each name.
    Worst,
    /// The worst case of each name, only for the candidates that the answer names.
    WorstOfTheAnswer,
}

/// The table with the sentences below it.
pub(super) struct CaseSheet {
    /// The setting of each row, and its name, target, failures, stale reads during the fault and in the recovery, P99 of
    /// reads and of writes, and recovery.
    pub rows: Vec<(usize, [String; 8])>,
    /// The number of rows that were left out for lack of room.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page has room for all"))]
    pub more: usize,
    pub losses: Option<String>,
    /// Sentences on the repairs that are still needed, and on stale reads that missed writes from another region.
    pub findings: Vec<String>,
    pub legend: String,
    pub assumptions: String,
}

/// A row with a name that distinguishes it from the other rows shown.
struct NamedRow<'a> {
    name: String,
    row: &'a CaseRow,
}

impl CaseSheet {
    /// Builds a sheet of at most `most` rows. Returns `None` if the sweep has no cases.
    pub fn from_sweep(sweep: &SummaryOfSweep, selection: Selection, most: usize) -> Option<CaseSheet> {
        let is_chosen = |table: &&CaseTable| {
            let best = sweep.answer.as_ref().map_or(&[][..], |answer| &answer.best);
            selection != Selection::WorstOfTheAnswer || table.rows.iter().any(|row| best.contains(&row.setting))
        };
        let tables: Vec<&CaseTable> = sweep.cases.iter().filter(is_chosen).collect();
        let mut shown = Vec::new();
        for table in &tables {
            for row in table.rows.iter().filter(|row| row.worst || selection == Selection::All) {
                let name =
                    if tables.len() > 1 { format!("{} {}", table.candidate, row.name) } else { row.name.clone() };
                shown.push(NamedRow { name: escape_control_chars(&name).into(), row });
            }
        }
        // Losses are collected from all cases, since a case that is not shown as the worst may still lose writes.
        let losses = sentences::losses(&tables, &super::harm_words::loss_causes(|metric| sweep.total(metric)));
        let more = shown.split_off(shown.len().min(most)).len();
        let noun = if sweep.axes.iter().any(|axis| axis.cases && axis.name == "drill") { "drill" } else { "case" };
        let counts_failures = shown.iter().all(|named| named.row.failures() < EVENTS_FEW);
        Some(CaseSheet {
            assumptions: sentences::assumptions(&tables.first()?.assumptions),
            rows: shown.iter().map(|named| (named.row.setting, cells(named, selection, counts_failures))).collect(),
            more,
            losses,
            findings: sentences::findings(&shown),
            legend: sentences::legend(&shown, noun),
        })
    }
}

fn cells(NamedRow { name, row }: &NamedRow<'_>, selection: Selection, counts_failures: bool) -> [String; 8] {
    let each = if row.in_turn { " each" } else { "" };
    let length = row.lasts_s.map_or(String::new(), |seconds| time(seconds) + each);
    let mut target = format!("{} {length}", row.target).trim().to_string();
    if row.tried > 1 && row.worst {
        let comma = if target.is_empty() { "" } else { ", " };
        target += &if selection == Selection::All {
            format!("{comma}worst")
        } else {
            format!("{comma}worst of {}", row.tried)
        };
    }
    let [read, write] = [row.read_p99_ms, row.write_p99_ms].map(|p99| p99.map_or("–".into(), two_digits));
    let [during, in_recovery] =
        [row.stale_during, row.stale_in_recovery].map(|reads| stale_reads_text(reads, row.sample));
    [name.clone(), target, failures_text(row, counts_failures), during, in_recovery, read, write, recovery_text(row)]
}

/// A column has counts or shares, and never both.
fn failures_text(row: &CaseRow, is_a_count: bool) -> String {
    match (row.failures(), row.sample) {
        (0, 1) => "0".into(),
        (0, _) => "none seen".into(),
        (failed, 1) if is_a_count => pluralize(failed, "op"),
        (failed, _) if is_a_count => format!("{failed} seen"),
        _ => format!("{} for {}", rough_percent(row.failed_fraction), time(row.outage_s)),
    }
}

fn stale_reads_text(reads: Option<StaleReads>, sample: u64) -> String {
    let Some(reads) = reads else { return "–".into() };
    match (reads.stale, sample) {
        (0, 1) => "0".into(),
        // The rule of three: with no event in n trials, the 95 % upper bound of the rate is 3/n.
        (0, _) => format!("<{}", rough_percent(round_significant(3.0 / reads.reads as f64, 1))),
        (1..EVENTS_FEW, _) => format!("≈{}", rough_percent(reads.fraction())),
        _ => rough_percent(reads.fraction()),
    }
}

/// Describes how long data was transferred and how long the cluster took to recover.
fn recovery_text(row: &CaseRow) -> String {
    let seconds = |ms: Option<f64>, is_open: bool| if is_open { Some(f64::INFINITY) } else { ms.map(|ms| ms / 1e3) };
    let never = row.waited_s.map_or("not by the end".into(), |waited| format!("not within {}", time(waited)));
    let moved = |took| {
        format!("{} in {}", bytes(row.moved_bytes.unwrap_or(0.0), |size| round_significant(size, 2)), time(took))
    };
    match (seconds(row.movement_ms, row.still_moving), seconds(row.recovered_ms, row.not_recovered)) {
        (Some(f64::INFINITY), _) if row.waited_s.is_none() => "still moving".into(),
        (Some(f64::INFINITY), _) | (None, Some(f64::INFINITY)) => never,
        (Some(took), None) => moved(took),
        // Beside a longer transfer, less than a minute is not worth the width.
        (Some(took), Some(more)) if more < took.clamp(1.0, 60.0) => moved(took),
        (Some(took), Some(_)) if row.recovered_is_rough => format!("{}, then hints", moved(took)),
        (Some(took), Some(f64::INFINITY)) => format!("{}, hints {never}", moved(took)),
        (Some(took), Some(more)) => format!("{}, hints {} more", moved(took), time(more)),
        (None, Some(..1.0)) => "<1 s".into(),
        (None, Some(took)) if row.recovered_is_rough => format!("≈{}", time(took)),
        (None, Some(took)) => time(took),
        (None, None) => String::new(),
    }
}

/// Formats a value with two significant digits.
fn two_digits(value: f64) -> String {
    let (value, scale) = match round_significant(value, 2) {
        value @ 1e9.. => (value / 1e9, " billion"),
        value @ 1e6.. => (value / 1e6, " million"),
        value => (value, ""),
    };
    match round_significant(value, 2) {
        value @ 10.0.. => format!("{}{scale}", with_commas(value as u64)),
        value @ 1.0.. => format!("{value:.1}{scale}"),
        value => format!("{value}"),
    }
}

fn rough_percent(share: f64) -> String {
    match share {
        0.0 => "0".into(),
        0.995.. if share < 1.0 => ">99%".into(),
        _ => format!("{}%", two_digits(100.0 * share)),
    }
}

fn time(seconds: f64) -> String {
    let (value, unit) = match seconds {
        ..=120.0 => {
            return format!("{} s", if seconds < 1.0 { round_significant(seconds, 2) } else { seconds.round() });
        }
        ..5_400.0 => (seconds / 60.0, "min"),
        ..172_800.0 => (seconds / 3_600.0, "h"),
        _ => (seconds / 86_400.0, "d"),
    };
    format!("{} {unit}", round_significant(value, 2))
}
