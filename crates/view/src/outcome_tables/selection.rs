//! Selects the settings to show when a sweep has too many for one screen.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::outcomes::{Outcome, Window};
use dynamo_sim_results::summary::SweepSummary;

use super::DetailLevel;
use super::measure::{self, Measure};

pub(crate) const MAX_SHOWN_SETTINGS: usize = 20;
const MAX_SHOWN_VIOLATIONS: usize = 3;

/// Returns the settings to show. For a long sweep, these are the best candidates, some with violations, the worst by
/// each measure, and an evenly spaced sample.
pub(crate) fn shown_settings(sweep: &SweepSummary, level: DetailLevel) -> Vec<usize> {
    let count = sweep.settings.len();
    if count <= MAX_SHOWN_SETTINGS || level == DetailLevel::Full {
        return (0..count).collect();
    }

    let mut candidates = Vec::new();
    if let Some(answer) = &sweep.answer {
        candidates.extend(answer.settings.iter().take(MAX_SHOWN_SETTINGS / 2).map(|fit| fit.setting));
    }
    let violations = sweep.expect.iter().filter(|expectation| expectation.held == Verdict::Broken);
    candidates.extend(violations.take(MAX_SHOWN_VIOLATIONS).map(|expectation| expectation.setting));
    let losses = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites && harm.total > 0);
    candidates.extend(losses.max_by(|a, b| a.fraction.total_cmp(&b.fraction)).map(|harm| harm.setting));
    // Include a setting with harm after the fault. Without one, that phase would look harmless.
    let harmed_after = sweep.outcomes.iter().find(|outcome| outcome.window == Window::After && outcome.has_harm());
    candidates.extend(harmed_after.map(|outcome| outcome.setting));
    candidates.extend(worst_settings(&sweep.outcomes));
    let evenly_spaced = (0..MAX_SHOWN_SETTINGS).map(|row| row * (count - 1) / (MAX_SHOWN_SETTINGS - 1));
    candidates.extend(evenly_spaced.clone().step_by(2).chain(evenly_spaced));

    let mut shown = Vec::new();
    for setting in candidates {
        if setting < count && !shown.contains(&setting) {
            shown.push(setting);
        }
    }
    shown.truncate(MAX_SHOWN_SETTINGS);
    shown.sort_unstable();
    shown
}

/// Returns a note on the settings that are not `shown`, if there are any.
pub(crate) fn unlisted_note(sweep: &SweepSummary, shown: &[usize]) -> Option<String> {
    let unlisted = sweep.settings.len() - shown.len();
    (unlisted > 0).then(|| format!("--details shows {}", pluralize(unlisted, "more setting")))
}

fn worst_settings(table: &[Outcome]) -> Vec<usize> {
    let measures = measure::all_measures(table, &Vec::from_iter(table));
    measures.into_iter().filter_map(|measure| worst_setting(table, measure)).collect()
}

/// Returns the setting with the worst known value of `measure`.
fn worst_setting(table: &[Outcome], measure: Measure) -> Option<usize> {
    let known = table.iter().filter(|outcome| measure.cell(outcome).value.is_ok());
    let rank = |outcome: &Outcome| measure.cell(outcome).rank_key(measure == Measure::Throughput).1;
    known.max_by(|a, b| rank(a).total_cmp(&rank(b))).map(|outcome| outcome.setting)
}
