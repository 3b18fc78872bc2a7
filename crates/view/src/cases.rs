//! Formats the stored table of test cases, such as drills, for the terminal and the reports.

mod headline;
mod notes;

use dynamo_sim_core::measure::humanize::{pluralize, round_significant, with_commas};
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::CaseRowExt;
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{CaseRow, CaseTable, StaleReads};
pub(super) use headline::headline;

use crate::numbers::format_bytes;

/// A rate based on fewer failures or stale reads than this is mostly noise.
const MIN_RELIABLE_EVENTS: u64 = 100;

/// Selects the cases to show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CaseSelection {
    All,
    /// The worst case of each name.
    Worst,
    /// Like `Worst`, but only for the recommended candidates.
    WorstOfRecommended,
}

/// The formatted table of cases and the notes below it.
pub(super) struct CaseSheet {
    /// The setting index and cells of each row: name, target, failures, stale reads during the fault and during
    /// recovery, read P99, write P99, and recovery time.
    pub rows: Vec<(usize, [String; 8])>,
    /// The number of rows omitted because of the row limit.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page has room for all"))]
    pub omitted_rows: usize,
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
    /// Builds a sheet of at most `max_rows` rows. Returns `None` if the sweep has no cases.
    pub(crate) fn from_sweep(sweep: &SweepSummary, selection: CaseSelection, max_rows: usize) -> Option<CaseSheet> {
        let is_selected = |table: &&CaseTable| {
            let best = sweep.answer.as_ref().map_or(&[][..], |answer| &answer.best);
            selection != CaseSelection::WorstOfRecommended || table.rows.iter().any(|row| best.contains(&row.setting))
        };
        let tables: Vec<&CaseTable> = sweep.cases.iter().filter(is_selected).collect();
        let mut shown = Vec::new();
        for table in &tables {
            for row in table.rows.iter().filter(|row| row.worst || selection == CaseSelection::All) {
                let name =
                    if tables.len() > 1 { format!("{} {}", table.candidate, row.name) } else { row.name.clone() };
                shown.push(NamedRow { name: escape_control_chars(&name).into(), row });
            }
        }
        // Collect lost writes from all cases, not only from those shown: a case that is not the worst of its name may
        // still lose writes.
        let losses =
            notes::lost_writes_note(&tables, &super::harm_text::describe_loss_causes(|metric| sweep.total(metric)));
        let more = shown.split_off(shown.len().min(max_rows)).len();
        let noun = if sweep.axes.iter().any(|axis| axis.cases && axis.name == "drill") { "drill" } else { "case" };
        let as_counts = shown.iter().all(|named| named.row.total_failures() < MIN_RELIABLE_EVENTS);
        // Only the terminal's short output limits the rows.
        let is_brief = max_rows < usize::MAX;
        Some(CaseSheet {
            assumptions: notes::assumptions_note(&tables.first()?.assumptions, is_brief),
            rows: shown.iter().map(|named| (named.row.setting, row_cells(named, selection, as_counts))).collect(),
            omitted_rows: more,
            losses,
            findings: notes::finding_notes(&shown, is_brief),
            legend: notes::legend(&shown, noun, is_brief),
        })
    }
}

fn row_cells(NamedRow { name, row }: &NamedRow<'_>, selection: CaseSelection, as_counts: bool) -> [String; 8] {
    let each = if row.in_turn { " each" } else { "" };
    let duration = row.lasts_s.map_or(String::new(), |seconds| format_duration(seconds) + each);
    let mut target = format!("{} {duration}", row.target).trim().to_string();
    if row.tried > 1 && row.worst {
        let comma = if target.is_empty() { "" } else { ", " };
        target += &if selection == CaseSelection::All {
            format!("{comma}worst")
        } else {
            format!("{comma}worst of {}", row.tried)
        };
    }
    let [read, write] = [row.read_p99_ms, row.write_p99_ms].map(|p99| p99.map_or("–".into(), format_two_digits));
    let [during, in_recovery] =
        [row.stale_during, row.stale_in_recovery].map(|reads| format_stale_reads(reads, row.sample));
    [name.clone(), target, format_failures(row, as_counts), during, in_recovery, read, write, format_recovery(row)]
}

/// Formats the failures of a row, as a count if `as_count` is set and otherwise as a rate. The caller decides once for
/// all rows, so that the column never mixes the two.
fn format_failures(row: &CaseRow, as_count: bool) -> String {
    match (row.total_failures(), row.sample) {
        (0, 1) => "0".into(),
        (0, _) => "none seen".into(),
        (failed, 1) if as_count => pluralize(failed, "op"),
        (failed, _) if as_count => format!("{failed} seen"),
        _ => format!("{} for {}", format_rough_percent(row.failed_fraction), format_duration(row.outage_s)),
    }
}

fn format_stale_reads(reads: Option<StaleReads>, sample: u64) -> String {
    let Some(reads) = reads else { return "–".into() };
    match (reads.stale, sample) {
        (0, 1) => "0".into(),
        // The rule of three: with no event in n trials, the 95 % upper bound of the rate is 3/n.
        (0, _) => format!("<{}", format_rough_percent(round_significant(3.0 / reads.reads as f64, 1))),
        (1..MIN_RELIABLE_EVENTS, _) => format!("≈{}", format_rough_percent(reads.fraction())),
        _ => format_rough_percent(reads.fraction()),
    }
}

/// Describes how long data was transferred and how long the cluster took to recover.
fn format_recovery(row: &CaseRow) -> String {
    let seconds =
        |ms: Option<f64>, is_unfinished: bool| if is_unfinished { Some(f64::INFINITY) } else { ms.map(|ms| ms / 1e3) };
    let unfinished_text =
        row.waited_s.map_or("unfinished".into(), |waited| format!("not within {}", format_duration(waited)));
    let format_transfer = |duration| {
        format!(
            "{} in {}",
            format_bytes(row.moved_bytes.unwrap_or(0.0), |size| round_significant(size, 2)),
            format_duration(duration)
        )
    };
    match (seconds(row.movement_ms, row.still_moving), seconds(row.recovered_ms, row.not_recovered)) {
        (Some(f64::INFINITY), _) if row.waited_s.is_none() => "still streaming".into(),
        (Some(f64::INFINITY), _) | (None, Some(f64::INFINITY)) => unfinished_text,
        (Some(duration), None) => format_transfer(duration),
        // Omit the time spent delivering hints if it is under a second, or both under a minute and shorter than the
        // transfer. It is not worth the column width.
        (Some(duration), Some(hint_time)) if hint_time < duration.clamp(1.0, 60.0) => format_transfer(duration),
        (Some(duration), Some(_)) if row.recovered_is_rough => format!("{}, then hints", format_transfer(duration)),
        (Some(duration), Some(f64::INFINITY)) => format!("{}, hints {unfinished_text}", format_transfer(duration)),
        (Some(duration), Some(hint_time)) => {
            format!("{}, +{} for hints", format_transfer(duration), format_duration(hint_time))
        }
        (None, Some(..1.0)) => "<1 s".into(),
        (None, Some(duration)) if row.recovered_is_rough => format!("≈{}", format_duration(duration)),
        (None, Some(duration)) => format_duration(duration),
        (None, None) => String::new(),
    }
}

/// Formats a value with two significant digits.
fn format_two_digits(value: f64) -> String {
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

fn format_rough_percent(fraction: f64) -> String {
    match fraction {
        0.0 => "0".into(),
        0.995.. if fraction < 1.0 => ">99%".into(),
        _ => format!("{}%", format_two_digits(100.0 * fraction)),
    }
}

fn format_duration(seconds: f64) -> String {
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
