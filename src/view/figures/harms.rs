//! Lost writes, stale reads and failures by setting: totals over all runs, since a median hides a rare harm.

use super::common::{NAMES_MAX, capital, listed};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::kernel::sort;
use crate::measure::humanize::{pluralize, precise_percent, round_significant, with_commas};
use crate::plot::scorecard::{Cell as Bar, Column, Scorecard, ScorecardRow};
use crate::results::numbers::{Cell, Zero};
use crate::view::cell::{limit_of_zeros, text};
use crate::view::harm_words;

/// The name of the operations of which a harm is a share.
fn denominator_name(kind: HarmKind) -> &'static str {
    match kind {
        HarmKind::LostWrites => "acknowledged writes",
        HarmKind::StaleReads => "successful reads",
        HarmKind::FailedOperations => "all operations",
    }
}

/// The kind of harm that a column of `summary.csv` measures, as a share or as a count.
pub fn kind_of(column: &str) -> Option<HarmKind> {
    match column {
        "lost.writes" | "lost.fraction" => Some(HarmKind::LostWrites),
        "stale.reads" | "stale.fraction" => Some(HarmKind::StaleReads),
        _ => HarmKind::ALL.into_iter().find(|kind| column == share_column(*kind)),
    }
}

/// The column of `summary.csv` that has the pooled share of a harm.
pub fn share_column(kind: HarmKind) -> String {
    format!("harms.{}.fraction", kind.key())
}

/// The cells of these harms in the whole runs of some settings.
fn cells(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<Cell> {
    settings.iter().flat_map(|setting| kinds.iter().filter_map(|kind| setting.harm_cell(*kind))).collect()
}

/// A note that a possible harm which was not seen is not ruled out.
pub fn zero_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    limit_of_zeros(&cells(settings, kinds)).map(|limit| limit + ".")
}

/// A note on the assumptions behind guaranteed zeros, if there are any.
pub fn never_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    cells(settings, kinds)
        .iter()
        .find(|cell| cell.zero() == Some(Zero::Guaranteed))
        .map(|_| assumptions(settings, kinds))
}

/// What the guaranteed zeros of these harms rest on, and what they do not cover.
pub fn assumptions(settings: &[&Setting], kinds: &[HarmKind]) -> String {
    let note = "Never: the configuration rules it out, with the faults of this scenario";
    let caveat =
        settings.iter().find_map(|setting| kinds.iter().find_map(|kind| setting.stored.caveat(kind.in_catalogue())));
    caveat.map_or(format!("{note}."), |caveat| format!("{note}; {caveat}."))
}

/// A cell of a scorecard. What lies beyond all values has the longest bar.
pub(super) fn bar(cell: &Cell, number: &dyn Fn(f64) -> String) -> Bar {
    Bar {
        value: cell.size(),
        interval: cell.estimate().and_then(|(_, ends)| ends),
        text: text(cell, number),
        ..Bar::default()
    }
}

/// The notes that explain both kinds of zeros.
pub fn zero_notes(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<String> {
    never_note(settings, kinds).into_iter().chain(zero_note(settings, kinds)).collect()
}

/// The figure for one kind of harm; `None` if no setting has that harm.
pub fn figure(settings: &Settings, kind: HarmKind, name: &str) -> Option<Scorecard> {
    let mut harms: Vec<(&Setting, &Harm)> =
        settings.list.iter().filter_map(|setting| Some((setting, setting.harm(kind)?))).collect();
    sort::by(&mut harms, |a, b| b.1.fraction.total_cmp(&a.1.fraction));
    let (worst, most) = *harms.first().filter(|(_, harm)| harm.total > 0 && harms.len() > 1)?;
    let harmed = harms.iter().filter(|(_, harm)| harm.total > 0).count();
    let tied = harm_words::worst(harms.iter().map(|(_, harm)| *harm)).len();
    let worst = match tied {
        1 => format!(
            "worst: {}, with {} in {} of {}",
            settings.label(worst),
            with_commas(most.total),
            with_commas(most.runs_with as u64),
            pluralize(most.runs, "run")
        ),
        _ => format!("{tied} are tied for worst, with {}", share_text(most.fraction)),
    };
    let title = format!(
        "{} in {} of {}; {worst}",
        capital(kind.words()),
        with_commas(harmed as u64),
        pluralize(harms.len(), "setting")
    );

    let causes = harm_words::loss_causes(|metric| settings.files.values.total(metric));
    let mut notes = Vec::new();
    if kind == HarmKind::LostWrites && !causes.is_empty() {
        notes.push(format!("Writes were lost{causes}."));
    }
    if harms.len() > NAMES_MAX {
        notes.push(format!("Not drawn: {} with a smaller share.", pluralize(harms.len() - NAMES_MAX, "setting")));
        harms.truncate(NAMES_MAX);
    }
    sort::by_key(&mut harms, |(setting, _)| setting.number);
    let drawn: Vec<&Setting> = harms.iter().map(|(setting, _)| *setting).collect();
    notes.extend(never_note(&drawn, &[kind]));
    if zero_note(&drawn, &[kind]).is_some() {
        notes.push("In brackets: up to this share of runs may have some, although none was seen.".into());
    }
    let rough: Vec<String> =
        harms.iter().filter(|(_, harm)| harm.is_rough()).map(|(setting, _)| settings.label(setting)).collect();
    match rough.len() {
        0 => {}
        some if some == harmed => notes.push("The intervals are rough, because fewer than 10 runs had any.".into()),
        _ => notes.push(format!("Rough intervals, because fewer than 10 runs had any: {}.", listed(&rough))),
    }

    let mut longest = 0.0_f64;
    for (_, harm) in &harms {
        let reach = harm.cell(false).interval.map_or(harm.fraction, |(_, high)| high.min(2.0 * most.fraction));
        longest = longest.max(reach);
    }
    let column = |title: String, most| Column { title, bar_max: most, ..Column::default() };
    Some(Scorecard {
        name: name.into(),
        title,
        subtitle: settings.about("Shares are pooled over all runs, with 95 % confidence intervals."),
        label_headings: settings.keys(),
        columns: vec![
            column(format!("Share of {}", denominator_name(kind)), Some(longest)),
            column("Runs with any".into(), Some(1.0)),
            column("Total".into(), None),
        ],
        rows: harms.iter().map(|(setting, harm)| row(settings, setting, harm)).collect(),
        notes,
    })
}

fn row(settings: &Settings, setting: &Setting, harm: &Harm) -> ScorecardRow {
    let cell = setting.stored.harm_cell(harm);
    let is_open = matches!(cell.zero(), Some(Zero::Unseen { .. }));
    let bound = if is_open { format!(" (≤ {})", precise_percent(harm.high)) } else { String::new() };
    let runs = format!("{} of {}{bound}", with_commas(harm.runs_with as u64), with_commas(harm.runs as u64));
    let cells = vec![
        bar(&cell, &share_text),
        Bar { value: Some(harm.runs_with as f64 / harm.runs as f64), text: runs, ..Bar::default() },
        Bar { value: Some(harm.total as f64), text: with_commas(harm.total), ..Bar::default() },
    ];
    ScorecardRow {
        labels: settings.parts(setting),
        cells,
        setting: Some(setting.number as u64),
        ..ScorecardRow::default()
    }
}

/// Formats a share with two digits, since its confidence interval supports no more.
pub fn share_text(fraction: f64) -> String {
    match fraction {
        0.0 => "0".into(),
        ..0.1 => precise_percent(round_significant(fraction, 2)),
        _ => precise_percent(fraction),
    }
}
