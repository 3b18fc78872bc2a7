//! Repeats individual runs of a check with a write tracker, to explain their violations and stale reads.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_search::check::CheckHarmExt;
use std::sync::Arc;

use dynamo_sim_campaign::harms::{CheckHarmKind, ruled_out_by};
use dynamo_sim_campaign::runs::Checks;
use dynamo_sim_core::check::{Property, Subject};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_search::check::{Check, CheckHarm, Failure, Judge, Overrides, Problem, Seeds};
use dynamo_sim_search::{Diagnosis, Examiner};
use dynamo_sim_trace::explain::WriteTracker;

use crate::api::{Host, Scenario};

/// The number of failing runs whose causes are determined. Each takes up to one more run.
const MAX_EXAMINED_RUNS: usize = 20;

/// The budget for finding the faults that a violation needs, in small scripts. Each costs about half a run.
const ISOLATION_BUDGET: u64 = 80;

/// Diagnoses the first run with the most frequent violation. `harms` returns the explained harms, which are costly.
pub(in crate::api) fn diagnose_first_violation<'h>(
    scenario: &Scenario,
    check: &Check<'_>,
    seeds: &Seeds,
    judge: &Judge<'_>,
    harms: &dyn Fn() -> &'h [CheckHarm],
) -> Option<Diagnosis> {
    let host = &*scenario.host;
    let violations = seeds.violations();
    let (description, runs) = violations.first()?;
    let metric = violated_metric(check, description);
    let property = Property::from_name(description).or_else(|| ruled_out_by(metric?));
    let property = property.filter(|property| WriteTracker::can_explain(*property))?;
    let examiner = Examiner { files: scenario.loader(), property, is_stopped: &|| host.is_stopped() };
    let failures = Vec::from_iter(runs.iter().take(MAX_EXAMINED_RUNS).map(|(failure, _)| *failure));
    let config = |failure: &Failure| check.config(failure.seed, &failure.setting);
    let key = failures[0].sightings.get(&property).map(|sighting| sighting.key);
    let violation = &host.catch_unless_stopped(|| examiner.examine(&config(failures[0])?, key)).ok()??;
    let explanation = violation.explanation.as_ref()?;

    let changed = |overrides: &Overrides| check.spec(failures[0].seed, failures[0].setting_number, overrides);
    let spec = changed(&Vec::new())?;
    let (replay, _) = examiner.isolate(&spec, violation, ISOLATION_BUDGET);
    let problem = metric.and_then(CheckHarmKind::from_metric).map_or(Problem::Violation(property), Problem::Harm);
    let assess = |overrides: &Overrides| judge.assess(problem, failures[0].setting_number, overrides);
    let cure = examiner.find_cure((&spec, violation), replay.as_ref(), harms, &changed, &assess);

    let others = host.map(&failures[1..], |failure| {
        let find = || examiner.find_mechanism(*failure.sightings.get(&property)?, || config(failure));
        (failure.seed, host.catch_unless_stopped(find).ok().flatten())
    });
    let mechanisms = [(failures[0].seed, Some(explanation.cause.mechanism))].into_iter().chain(others);
    Some(Diagnosis::new(&examiner, (violation, explanation), replay.as_ref(), cure, mechanisms))
}

/// Returns the metric that the expectation called `name` limits.
fn violated_metric<'c>(check: &'c Check<'_>, name: &str) -> Option<&'c Metric> {
    let mut matching = check
        .campaign
        .expectations
        .iter()
        .filter(|expectation| (0..expectation.settings.len()).any(|index| expectation.text(index) == name));
    matching.find_map(|expectation| match &expectation.subject {
        Subject::Metric { query, .. } => Some(&query.metric),
        Subject::Property { .. } => None,
    })
}

/// Finds the most common reason why reads missed a write, and stores it in the harm's `cause`. For each kind of harm,
/// this repeats the first affected run of the setting where that harm is worst.
pub(super) fn explain_stale_reads(host: &dyn Host, check: &Check<'_>, harms: &mut [CheckHarm]) {
    let mut tracked = None;
    for same_kind in harms.chunk_by_mut(|harm, other| harm.kind == other.kind) {
        let Some(harm) = same_kind.iter_mut().rev().max_by_key(|harm| harm.severity()) else { continue };
        let Some(kind_index) =
            [CheckHarmKind::StaleReads, CheckHarmKind::OwnWritesMissed].iter().position(|kind| *kind == harm.kind)
        else {
            continue;
        };
        let run = (harm.seed, harm.setting.clone());
        if tracked.as_ref().is_none_or(|(tracked_run, _)| *tracked_run != run) {
            let Some(config) = check.config(harm.seed, &harm.setting) else { continue };
            let mut tracker = WriteTracker::new(&config, None);
            let checks = Checks { omits_notices: true, ..Checks::default() };
            let _ = host.simulate(&config, 0, &Arc::new(checks), false, Some(&mut tracker));
            tracked = Some((run, [tracker.stale_reads, tracker.own_writes_missed]));
        }
        let Some(counts) = tracked.as_ref().map(|(_, counts)| &counts[kind_index]) else { continue };
        let Some((Some(cause), reads)) =
            counts.iter().filter(|(_, reads)| **reads > 0).max_by_key(|(_, reads)| **reads)
        else {
            continue;
        };
        let fraction = *reads as f64 / counts.values().sum::<u64>() as f64;
        let prefix = if fraction < 1.0 {
            format!("{} in seed {} because ", precise_percent(fraction), harm.seed)
        } else {
            String::new()
        };
        harm.cause = prefix + cause.stale_read_reason();
        harm.has_recorded_cause = true;
    }
}
