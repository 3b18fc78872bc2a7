//! Builds the scorecard, which shows which setting to choose and why: one row per setting, one column per criterion.

use dynamo_sim_campaign::advice::{Fit, SettingFit};
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::check::Verdict::Broken;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_plot::scorecard::{Scorecard, ScorecardRow, Verdict};

use super::common::{distinct, format_list, uppercase_first};
use super::criteria::{self, Criterion};
use super::harms::{guaranteed_zero_note, unseen_zero_note};
use super::settings::{Setting, Settings};
use crate::outcome_tables::labels::setting_verdict;
use crate::sync_notes::unequal_runs_note;

/// The maximum number of rows that can be read at a glance.
pub(super) const ROWS_MAX: usize = 40;

pub(super) fn figure(settings: &Settings) -> Option<Scorecard> {
    let visible = visible_settings(settings);
    let criteria = criteria::build(settings, &visible);
    if visible.len() < 2 || criteria.is_empty() {
        return None;
    }
    let title = match &settings.answer {
        Some(answer) => answer.statement.clone(),
        None if settings.only_quorums_vary => "Latency, staleness and availability by N, R and W".into(),
        None => format!("Latency, staleness and availability by {}", settings.varied_axes_label()),
    };
    let quorum_note = "Each key has N replicas; a read waits for R of them, a write for W.";
    let subtitle = format!(
        "{} {}",
        settings.files.values.shown_about(),
        if settings.only_quorums_vary { quorum_note } else { "" }
    );
    let rows: Vec<_> = (0..visible.len()).map(|index| row(settings, &visible, &criteria, index)).collect();
    Some(Scorecard {
        name: "scorecard".into(),
        title,
        subtitle: subtitle.trim().into(),
        label_headings: settings.label_headings(),
        notes: notes(settings, &visible, &criteria, &rows),
        rows,
        columns: criteria.into_iter().map(|criterion| criterion.column).collect(),
    })
}

/// Returns the best `ROWS_MAX` settings, in sweep order.
fn visible_settings<'a>(settings: &'a Settings) -> Vec<&'a Setting<'a>> {
    let mut visible: Vec<&Setting> = settings.list.iter().collect();
    visible.sort_by_key(|setting| (!setting.is_recommended, setting.rank, !setting.dominated_by.is_empty()));
    visible.truncate(ROWS_MAX);
    visible.sort_by_key(|setting| setting.number);
    visible
}

/// Returns a setting that dominates the one in row `index`, if the scorecard shows why: it has a row, and is no worse in
/// any column. The frontier alone does not ensure that, because it ignores costs such as messages.
fn visible_dominator<'a>(visible: &[&'a Setting<'a>], criteria: &[Criterion], index: usize) -> Option<&'a Setting<'a>> {
    let dominators =
        (0..visible.len()).filter(|row| visible[index].dominated_by.contains(&(visible[*row].number as u32)));
    let mut no_worse = dominators.filter(|row| !criteria.iter().any(|criterion| criterion.is_better(index, *row)));
    no_worse.next().map(|row| visible[row])
}

fn row<'a>(settings: &Settings, visible: &[&'a Setting<'a>], criteria: &[Criterion], index: usize) -> ScorecardRow {
    let setting = visible[index];
    let dominator = visible_dominator(visible, criteria, index);
    let (verdict, remark) = match (setting_verdict(&settings.files.values, settings.answer, setting.number), dominator)
    {
        (Some(Fit::Meets), _) if setting.is_recommended => (Verdict::Passed, "recommended".into()),
        (Some(Fit::Meets), _) if settings.answer.is_some() => (Verdict::Passed, "within bounds".into()),
        (Some(Fit::Meets), _) => (Verdict::Passed, "passed".into()),
        (Some(Fit::Undecided), _) if setting.fit.as_ref().is_some_and(SettingFit::is_unconfirmed) => {
            (Verdict::Undecided, "not confirmed".into())
        }
        (Some(Fit::Undecided), _) => (Verdict::Undecided, "undecided".into()),
        (Some(Fit::Fails), _) => (Verdict::Violated, violation_remark(settings, criteria, index, setting)),
        (None, Some(other)) => {
            let name = settings.label(other);
            // Add the axis name to a bare value. With the value `nothing`, for example, "dominated by nothing" would be
            // misread.
            let name = match &settings.label_headings()[..] {
                [axis] if !name.contains('=') => format!("{axis}={name}"),
                _ => name,
            };
            (Verdict::Dominated, format!("dominated by {name}"))
        }
        (None, None) => (Verdict::None, String::new()),
    };
    ScorecardRow {
        labels: settings.label_parts(setting),
        cells: criteria.iter().map(|criterion| criterion.cells[index].clone()).collect(),
        verdict,
        remark,
        is_highlighted: setting.is_recommended,
        setting: Some(setting.number as u64),
    }
}

/// Names the violated columns of the row `index`, or else the setting's violated expectations.
fn violation_remark(settings: &Settings, criteria: &[Criterion], index: usize, setting: &Setting) -> String {
    let violated = criteria.iter().filter(|criterion| criterion.cells[index].verdict == Verdict::Violated);
    let labels = distinct(violated.map(|criterion| criterion.violation_label.as_str()));
    if !labels.is_empty() {
        return labels.join(", ");
    }
    let expectations = settings.files.values.expect.iter();
    let violated = expectations.filter(|verdict| verdict.setting == setting.number && verdict.held == Broken);
    let names =
        distinct(violated.map(|verdict| verdict.words.as_ref().map_or(&verdict.text, |words| &words.measure).as_str()));
    if names.is_empty() { "violated".into() } else { format!("violates {}", names.join(", ")) }
}

fn notes(settings: &Settings, visible: &[&Setting], criteria: &[Criterion], rows: &[ScorecardRow]) -> Vec<String> {
    let mut notes = vec![settings.subtitle(&statistics_note(settings, criteria))];
    notes.extend(settings.warnings());
    if criteria.iter().any(|criterion| criterion.is_about_recovery) {
        notes.extend(unequal_runs_note(&settings.files.values).map(|note| uppercase_first(note) + "."));
    }
    if rows.iter().any(|row| row.verdict == Verdict::Dominated) {
        notes.push(
            "Faded: a setting with as many replicas and nodes is better on one metric and over 5 % worse on none."
                .into(),
        );
    }

    let losses: Vec<_> = visible.iter().filter_map(|setting| setting.harm(HarmKind::LostWrites)).collect();
    let has_lost = losses.iter().any(|harm| harm.total > 0);
    let kinds = if has_lost { &HarmKind::ALL[..] } else { &[HarmKind::StaleReads] };
    notes.extend(guaranteed_zero_note(visible, kinds));
    // The notes explain the zeros of the recommended setting, since a reader relies on those zeros most.
    let recommended: Vec<&Setting> = visible.iter().copied().filter(|setting| setting.is_recommended).collect();
    let zeros = unseen_zero_note(&recommended, &HarmKind::ALL);
    if !losses.is_empty() && !has_lost {
        notes.push("No acknowledged write was lost.".into());
    }
    notes.extend(zeros.or_else(|| unseen_zero_note(visible, &HarmKind::ALL)));

    let bounds = settings.answer.iter().flat_map(|recommended| recommended.bounds.iter().enumerate());
    let omitted_bounds = bounds.filter(|(index, _)| criteria.iter().all(|criterion| criterion.bound != Some(*index)));
    let omitted_bounds: Vec<String> = omitted_bounds.map(|(_, bound)| bound.text.clone()).collect();
    if !omitted_bounds.is_empty() {
        notes.push(format!("Bounds that were never violated are not drawn: {}.", format_list(&omitted_bounds)));
    }
    if settings.list.len() > visible.len() {
        notes.push(format!(
            "Not drawn: {}; see summary.csv for all settings.",
            pluralize(settings.list.len() - visible.len(), "more setting")
        ));
    }
    notes
}

/// Describes how the seeds are aggregated and what the markers mean.
fn statistics_note(settings: &Settings, criteria: &[Criterion]) -> String {
    const PERCENTILES: &str = "cover only successful requests unless marked.";
    if settings.seed_count_range.1 <= 1 {
        return format!("One run per setting, so no intervals. Percentiles {PERCENTILES}");
    }

    let has_bounds = criteria.iter().any(|criterion| !criterion.column.bounds.is_empty());
    let lines = if has_bounds { "Vertical lines are required limits, and thin lines are" } else { "Thin lines are" };
    let has_undecided =
        criteria.iter().flat_map(|criterion| &criterion.cells).any(|cell| cell.verdict == Verdict::Undecided);
    let undecided_note = if has_undecided {
        " A question mark means that these runs cannot decide the limit; more seeds may."
    } else {
        ""
    };
    format!("Percentiles are pooled, and {PERCENTILES} Rates are pooled. {lines} confidence intervals.{undecided_note}")
}
