//! The settings that the table of a long sweep has room for.

use super::Contents;
use super::measure::{self, Measure};
use crate::campaign::harms::HarmKind;
use crate::check::Verdict;
use crate::results::outcomes::{Outcome, Window};
use crate::results::summary::SummaryOfSweep;

pub(in crate::view) const SETTINGS_ON_A_SCREEN: usize = 20;
const VIOLATED_MAX: usize = 3;

/// Of a long sweep: the best of its answer, the violated settings, the worst by each number, and an even selection.
pub(super) fn shown_settings(sweep: &SummaryOfSweep, contents: Contents) -> Vec<usize> {
    let count = sweep.settings.len();
    if count <= SETTINGS_ON_A_SCREEN || contents == Contents::All {
        return (0..count).collect();
    }

    let mut wanted = Vec::new();
    if let Some(answer) = &sweep.answer {
        wanted.extend(answer.settings.iter().take(SETTINGS_ON_A_SCREEN / 2).map(|fit| fit.setting));
    }
    let violations = sweep.expect.iter().filter(|expectation| expectation.held == Verdict::Broken);
    wanted.extend(violations.take(VIOLATED_MAX).map(|expectation| expectation.setting));
    let losses = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites && harm.total > 0);
    wanted.extend(losses.max_by(|a, b| a.fraction.total_cmp(&b.fraction)).map(|harm| harm.setting));
    // Otherwise the table might say that no harm was seen then.
    let harmed_after = sweep.outcomes.iter().find(|outcome| outcome.window == Window::After && outcome.is_harmed());
    wanted.extend(harmed_after.map(|outcome| outcome.setting));
    wanted.extend(worst_settings(&sweep.outcomes));
    let evenly = (0..SETTINGS_ON_A_SCREEN).map(|row| row * (count - 1) / (SETTINGS_ON_A_SCREEN - 1));
    wanted.extend(evenly.clone().step_by(2).chain(evenly));

    let mut shown = Vec::new();
    for setting in wanted {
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

/// The setting with the greatest known value.
fn worst_setting(table: &[Outcome], measure: Measure) -> Option<usize> {
    let known = table.iter().filter(|outcome| measure.cell(outcome).value.is_ok());
    let rank = |outcome: &Outcome| measure.cell(outcome).rank(false).1;
    known.max_by(|a, b| rank(a).total_cmp(&rank(b))).map(|outcome| outcome.setting)
}
