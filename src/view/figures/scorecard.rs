//! The scorecard shows which setting to choose, and why: a row for each setting, a column for each criterion.

use super::common::{distinct, listed};
use super::criteria::{self, Criterion, Source};
use super::harms::{never_note, zero_note};
use super::settings::{Setting, Settings};
use crate::campaign::advice::answer::{Fit, SettingFit};
use crate::campaign::harms::HarmKind;
use crate::kernel::sort;
use crate::measure::humanize::pluralize;
use crate::plot::scorecard::{Scorecard, ScorecardRow, Verdict};

/// The largest number of rows that can be read at a glance.
pub(super) const ROWS_MAX: usize = 40;

pub fn scorecard(settings: &Settings) -> Option<Scorecard> {
    let drawn = drawn_settings(settings);
    let criteria = criteria::all(settings, &drawn);
    if drawn.len() < 2 || criteria.is_empty() {
        return None;
    }
    let title = match &settings.answer {
        Some(answer) => answer.statement.clone(),
        None if settings.are_quorums => "Latency, staleness and availability by N, R and W".into(),
        None => format!("Latency, staleness and availability by {}", settings.varied()),
    };
    let keys = "Each key has N replicas; a read waits for R of them, a write for W.";
    let about = format!("{} {}", settings.files.values.shown_about(), if settings.are_quorums { keys } else { "" });
    Some(Scorecard {
        name: "scorecard".into(),
        title,
        subtitle: about.trim().into(),
        label_headings: settings.keys(),
        rows: drawn.iter().enumerate().map(|(at, setting)| row(settings, setting, &criteria, at)).collect(),
        notes: notes(settings, &drawn, &criteria),
        columns: criteria.into_iter().map(|criterion| criterion.column).collect(),
    })
}

/// The scorecard under the name of a trade-off figure that the sweep has no data for, since scripts rely on that file.
pub fn scorecard_named(settings: &Settings, name: &str) -> Option<Scorecard> {
    let mut card = settings.frontier.and_then(|_| scorecard(settings))?;
    card.notes.push("This is the scorecard, because curves need an axis on R or W, stale reads and latencies.".into());
    Some(Scorecard { name: name.into(), ..card })
}

/// The settings that have a row, in the order of the sweep: all, or the best of many.
fn drawn_settings<'a>(settings: &'a Settings) -> Vec<&'a Setting<'a>> {
    let mut drawn: Vec<&Setting> = settings.list.iter().collect();
    sort::by_key(&mut drawn, |setting| (!setting.is_answer, setting.rank, setting.dominated_by.is_some()));
    drawn.truncate(ROWS_MAX);
    sort::by_key(&mut drawn, |setting| setting.number);
    drawn
}

fn row(settings: &Settings, setting: &Setting, criteria: &[Criterion], at: usize) -> ScorecardRow {
    let broken = criteria.iter().filter(|criterion| criterion.cells[at].verdict == Verdict::Violated);
    let dominator = setting.dominated_by.and_then(|number| settings.files.values.settings.get(number));
    let (verdict, remark) = match (setting.fit.as_ref().map(|fit| fit.fit), dominator) {
        (Some(Fit::Meets), _) if setting.is_answer => (Verdict::Passed, "take this one".into()),
        (Some(Fit::Meets), _) => (Verdict::Passed, "within bounds".into()),
        (Some(Fit::Undecided), _) if setting.fit.as_ref().is_some_and(SettingFit::is_unconfirmed) => {
            (Verdict::Undecided, "not confirmed".into())
        }
        (Some(Fit::Undecided), _) => (Verdict::Undecided, "undecided".into()),
        (Some(Fit::Fails), _) => {
            (Verdict::Violated, distinct(broken.map(|criterion| criterion.complaint.as_str())).join(", "))
        }
        (None, Some(other)) => {
            let name =
                settings.numbered(other.setting).map_or_else(|| other.name.clone(), |better| settings.label(better));
            // A bare value such as `nothing` would read as a part of the sentence.
            let name = match &settings.keys()[..] {
                [axis] if !name.contains('=') => format!("{axis}={name}"),
                _ => name,
            };
            (Verdict::Dominated, format!("dominated by {name}"))
        }
        (None, None) => (Verdict::None, String::new()),
    };
    ScorecardRow {
        labels: settings.parts(setting),
        cells: criteria.iter().map(|criterion| criterion.cells[at].clone()).collect(),
        verdict,
        remark,
        is_highlighted: setting.is_answer,
        setting: Some(setting.number as u64),
    }
}

fn notes(settings: &Settings, drawn: &[&Setting], criteria: &[Criterion]) -> Vec<String> {
    let mut notes = vec![settings.about(&statistics_note(settings, criteria))];
    notes.extend(settings.warnings());
    if settings.answer.is_none() && drawn.iter().any(|setting| setting.dominated_by.is_some()) {
        notes.push("Pale: another setting Pareto-dominates it and has at least as many copies.".into());
    }

    let losses: Vec<_> = drawn.iter().filter_map(|setting| setting.harm(HarmKind::LostWrites)).collect();
    let has_lost = losses.iter().any(|harm| harm.total > 0);
    let shown = if has_lost { &HarmKind::ALL[..] } else { &[HarmKind::StaleReads] };
    notes.extend(never_note(drawn, shown));
    // The notes explain the zeros of the recommended setting, since a reader relies on those zeros most.
    let answer: Vec<&Setting> = drawn.iter().copied().filter(|setting| setting.is_answer).collect();
    let zeros = zero_note(&answer, &HarmKind::ALL);
    if !losses.is_empty() && !has_lost {
        notes.push("No acknowledged write was lost.".into());
    }
    notes.extend(zeros.or_else(|| zero_note(drawn, &HarmKind::ALL)));

    let bounds = settings.answer.iter().flat_map(|answer| answer.bounds.iter().enumerate());
    let quiet = bounds.filter(|(at, _)| criteria.iter().all(|criterion| criterion.source != Source::Bound(*at)));
    let quiet: Vec<String> = quiet.map(|(_, bound)| bound.text.clone()).collect();
    if !quiet.is_empty() {
        notes.push(format!("Never violated, so not drawn: {}.", listed(&quiet)));
    }
    if settings.list.len() > drawn.len() {
        notes.push(format!(
            "Not drawn: {}; summary.csv has all.",
            pluralize(settings.list.len() - drawn.len(), "more setting")
        ));
    }
    notes
}

/// Says how the seeds are combined, and what the marks mean.
fn statistics_note(settings: &Settings, criteria: &[Criterion]) -> String {
    let has_medians = criteria.iter().any(|criterion| criterion.is_latency && criterion.source == Source::Medians);
    let has_pooled = criteria.iter().any(|criterion| criterion.is_latency && criterion.source != Source::Medians);
    if settings.seeds.1 <= 1 {
        let percentiles = if has_pooled { " Percentiles are of successful requests only unless marked." } else { "" };
        return format!("One run per setting, so no intervals.{percentiles}");
    }

    let times = match (has_medians, has_pooled) {
        (true, true) => "Times without a bound are medians over the seeds. ",
        (true, false) => "Times are medians over the seeds. ",
        (false, true) => "Percentiles are pooled, and of successful requests only unless marked. ",
        (false, false) => "",
    };
    let has_bounds = criteria.iter().any(|criterion| !criterion.column.bounds.is_empty());
    let lines = if has_bounds { "Vertical lines are bounds, thin lines" } else { "Thin lines are" };
    let is_open = criteria.iter().flat_map(|criterion| &criterion.cells).any(|cell| cell.verdict == Verdict::Undecided);
    let open = if is_open { " A ? marks a value that the seeds do not decide." } else { "" };
    format!("{times}Shares are pooled. {lines} confidence intervals.{open}")
}
