//! Plots lost writes, stale reads and failures by setting, as totals over all runs because a median hides rare harms.

use super::common::{NAMES_MAX, format_list, uppercase_first};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::cell::{cell_text, unseen_zeros_note};
use crate::harm_text;
use crate::measure::humanize::{pluralize, precise_percent, round_significant, with_commas};
use crate::plot::scorecard::{Cell as Bar, Column, Scorecard, ScorecardRow};
use crate::results::lookup::{Cell, ZeroMeaning};

/// Names the operations that a harm's rate is relative to.
fn denominator_name(kind: HarmKind) -> &'static str {
    match kind {
        HarmKind::LostWrites => "acknowledged writes",
        HarmKind::StaleReads => "successful reads",
        HarmKind::FailedOperations => "all operations",
        _ => unreachable!("every variant is listed"),
    }
}

/// Returns the harm that a `summary.csv` column measures, as a rate or a count.
pub(super) fn harm_kind_for_column(column: &str) -> Option<HarmKind> {
    match column {
        "lost.writes" | "lost.fraction" => Some(HarmKind::LostWrites),
        "stale.reads" | "stale.fraction" => Some(HarmKind::StaleReads),
        _ => HarmKind::ALL.into_iter().find(|kind| column == rate_column(*kind)),
    }
}

/// Returns the `summary.csv` column that holds a harm's pooled rate.
pub(super) fn rate_column(kind: HarmKind) -> String {
    format!("harms.{}.fraction", kind.key())
}

/// Returns the whole-run cells of these harms for `settings`.
fn harm_cells(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<Cell> {
    settings.iter().flat_map(|setting| kinds.iter().filter_map(|kind| setting.harm_cell(*kind))).collect()
}

/// Returns a note that an unobserved harm is not ruled out.
pub(super) fn unseen_zero_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    unseen_zeros_note(&harm_cells(settings, kinds)).map(|limit| limit + ".")
}

/// Returns the assumptions behind guaranteed zeros, if there are any.
pub(super) fn guaranteed_zero_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    harm_cells(settings, kinds)
        .iter()
        .find(|cell| cell.zero_meaning() == Some(ZeroMeaning::Guaranteed))
        .map(|_| guarantee_assumptions(settings, kinds))
}

/// Describes what the guaranteed zeros of these harms assume, and what they do not cover.
pub(super) fn guarantee_assumptions(settings: &[&Setting], kinds: &[HarmKind]) -> String {
    let note = "Never: ruled out by the configuration, given the faults in this scenario";
    let caveat =
        settings.iter().find_map(|setting| kinds.iter().find_map(|kind| setting.stored.caveat(kind.to_check_kind())));
    caveat.map_or(format!("{note}."), |caveat| format!("{note}; {caveat}."))
}

/// Converts a cell to a scorecard bar. Unbounded values get the longest bar.
pub(super) fn bar(cell: &Cell, format_value: &dyn Fn(f64) -> String) -> Bar {
    Bar {
        value: cell.magnitude(),
        interval: cell.estimate().and_then(|(_, interval)| interval),
        is_approximate: cell.is_approximate,
        text: cell_text(cell, format_value),
        ..Bar::default()
    }
}

/// Returns the notes that explain guaranteed and unobserved zeros.
pub(super) fn zero_notes(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<String> {
    guaranteed_zero_note(settings, kinds).into_iter().chain(unseen_zero_note(settings, kinds)).collect()
}

/// Builds the figure for one harm. Returns `None` if no setting has it.
pub(super) fn figure(settings: &Settings, kind: HarmKind, name: &str) -> Option<Scorecard> {
    let mut harms: Vec<(&Setting, &Harm)> =
        settings.list.iter().filter_map(|setting| Some((setting, setting.harm(kind)?))).collect();
    harms.sort_by(|a, b| b.1.fraction.total_cmp(&a.1.fraction));
    let (worst, worst_harm) = *harms.first().filter(|(_, harm)| harm.total > 0 && harms.len() > 1)?;
    let harmed_count = harms.iter().filter(|(_, harm)| harm.total > 0).count();
    let tied_count = harm_text::worst_harms(harms.iter().map(|(_, harm)| *harm)).len();
    let worst = match tied_count {
        1 => format!(
            "worst: {}, with {} in {} of {}",
            settings.label(worst),
            with_commas(worst_harm.total),
            with_commas(worst_harm.runs_with as u64),
            pluralize(worst_harm.runs, "run")
        ),
        _ => format!("{tied_count} are tied for worst, with {}", format_rate(worst_harm.fraction)),
    };
    let title = format!(
        "{} in {} of {}; {worst}",
        uppercase_first(kind.words()),
        with_commas(harmed_count as u64),
        pluralize(harms.len(), "setting")
    );

    let causes = harm_text::describe_loss_causes(|metric| settings.files.values.total(metric));
    let mut notes = Vec::new();
    if kind == HarmKind::LostWrites && !causes.is_empty() {
        notes.push(format!("Writes were lost{causes}."));
    }
    if harms.len() > NAMES_MAX {
        notes.push(format!("Not drawn: {} with a lower rate.", pluralize(harms.len() - NAMES_MAX, "setting")));
        harms.truncate(NAMES_MAX);
    }
    harms.sort_by_key(|(setting, _)| setting.number);
    let visible: Vec<&Setting> = harms.iter().map(|(setting, _)| *setting).collect();
    notes.extend(guaranteed_zero_note(&visible, &[kind]));
    if unseen_zero_note(&visible, &[kind]).is_some() {
        notes.push("In brackets: none seen, but up to this fraction of runs could still be affected.".into());
    }
    let rough: Vec<String> =
        harms.iter().filter(|(_, harm)| harm.is_rough()).map(|(setting, _)| settings.label(setting)).collect();
    match rough.len() {
        0 => {}
        count if count == harmed_count => {
            notes.push("The intervals may be too narrow, because fewer than 10 runs were affected.".into())
        }
        _ => notes.push(format!(
            "These intervals may be too narrow, because fewer than 10 runs were affected: {}.",
            format_list(&rough)
        )),
    }

    let mut longest = 0.0_f64;
    for (_, harm) in &harms {
        let extent = harm.cell(false).interval.map_or(harm.fraction, |(_, high)| high.min(2.0 * worst_harm.fraction));
        longest = longest.max(extent);
    }
    let column = |title: String, bar_max| Column { title, bar_max, ..Column::default() };
    Some(Scorecard {
        name: name.into(),
        title,
        subtitle: settings.subtitle("Rates are pooled over all runs, with 95 % confidence intervals."),
        label_headings: settings.label_headings(),
        columns: vec![
            column(format!("Fraction of {}", denominator_name(kind)), Some(longest)),
            column("Runs affected".into(), Some(1.0)),
            column("Total".into(), None),
        ],
        rows: harms.iter().map(|(setting, harm)| row(settings, setting, harm)).collect(),
        notes,
    })
}

fn row(settings: &Settings, setting: &Setting, harm: &Harm) -> ScorecardRow {
    let cell = setting.stored.harm_cell(harm);
    let is_unseen = matches!(cell.zero_meaning(), Some(ZeroMeaning::NotObserved { .. }));
    let bound = if is_unseen { format!(" (≤ {})", precise_percent(harm.high)) } else { String::new() };
    let runs = format!("{} of {}{bound}", with_commas(harm.runs_with as u64), with_commas(harm.runs as u64));
    let cells = vec![
        bar(&cell, &format_rate),
        Bar { value: Some(harm.runs_with as f64 / harm.runs as f64), text: runs, ..Bar::default() },
        Bar { value: Some(harm.total as f64), text: with_commas(harm.total), ..Bar::default() },
    ];
    ScorecardRow {
        labels: settings.label_parts(setting),
        cells,
        setting: Some(setting.number as u64),
        ..ScorecardRow::default()
    }
}

/// Formats a rate below 10% with two digits, since its confidence interval supports no more.
pub(super) fn format_rate(fraction: f64) -> String {
    match fraction {
        0.0 => "0".into(),
        ..0.1 => precise_percent(round_significant(fraction, 2)),
        _ => precise_percent(fraction),
    }
}
