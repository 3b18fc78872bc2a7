//! Selects the settings to show when a sweep has too many for one screen.

use super::Contents;
use super::measure::{self, Measure};
use crate::campaign::harms::HarmKind;
use crate::check::Verdict;
use crate::results::outcomes::{Outcome, Window};
use crate::results::summary::SummaryOfSweep;

pub(in crate::view) const SETTINGS_ON_A_SCREEN: usize = 20;
const VIOLATED_MAX: usize = 3;

/// Returns the settings to show. For a long sweep, these are the best candidates, some with violations, the worst by
/// each measure, and an evenly spaced sample.
pub(super) fn shown_settings(sweep: &SummaryOfSweep, level: Contents) -> Vec<usize> {
    let count = sweep.settings.len();
    if count <= SETTINGS_ON_A_SCREEN || level == Contents::All {
        return (0..count).collect();
    }

    let mut candidates = Vec::new();
    if let Some(answer) = &sweep.answer {
        candidates.extend(answer.settings.iter().take(SETTINGS_ON_A_SCREEN / 2).map(|fit| fit.setting));
    }
    let violations = sweep.expect.iter().filter(|expectation| expectation.held == Verdict::Broken);
    candidates.extend(violations.take(VIOLATED_MAX).map(|expectation| expectation.setting));
    let losses = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites && harm.total > 0);
    candidates.extend(losses.max_by(|a, b| a.fraction.total_cmp(&b.fraction)).map(|harm| harm.setting));
    // Otherwise the table might claim that no harm was seen after the fault.
    let harmed_after = sweep.outcomes.iter().find(|outcome| outcome.window == Window::After && outcome.is_harmed());
    candidates.extend(harmed_after.map(|outcome| outcome.setting));
    candidates.extend(worst_settings(&sweep.outcomes));
    let evenly_spaced = (0..SETTINGS_ON_A_SCREEN).map(|row| row * (count - 1) / (SETTINGS_ON_A_SCREEN - 1));
    candidates.extend(evenly_spaced.clone().step_by(2).chain(evenly_spaced));

    let mut shown = Vec::new();
    for setting in candidates {
        if setting < count && !shown.contains(&setting) {
            shown.push(setting);
        }
    }
    shown.truncate(SETTINGS_ON_A_SCREEN);
    shown.sort_unstable();
    shown
}

fn worst_settings(table: &[Outcome]) -> Vec<usize> {
    let outcomes = Vec::from_iter(table);
    let mut measures = measure::harms(&outcomes);
    for class in measure::classes(&outcomes) {
        measures.extend(measure::latencies(table, &outcomes, &outcomes, class));
    }
    measures.into_iter().filter_map(|measure| worst_setting(table, measure)).collect()
}

/// Returns the setting with the highest known value of `measure`.
fn worst_setting(table: &[Outcome], measure: Measure) -> Option<usize> {
    let known = table.iter().filter(|outcome| measure.cell(outcome).value.is_ok());
    let rank = |outcome: &Outcome| measure.cell(outcome).rank(false).1;
    known.max_by(|a, b| rank(a).total_cmp(&rank(b))).map(|outcome| outcome.setting)
}
