//! Repeats individual runs of a check with a write tracker, to explain their violations and stale reads.

use dynamo_sim_search::check::CheckHarmExt;
use std::sync::Arc;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::runs::Checks;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_search::check::{Check, CheckHarm, Failure, Judge, Overrides, Violation};
use dynamo_sim_search::{Diagnosis, Examiner};
use dynamo_sim_trace::explain::WriteTracker;

use crate::api::{Host, Scenario};

/// The number of failing runs whose causes are determined. Each takes up to one more run.
const MAX_EXAMINED_RUNS: usize = 20;

/// The number of examined runs if the check has not recorded where their violations are. Each takes two more runs.
const MAX_UNSIGHTED_RUNS: usize = 5;

/// The budget for finding the faults that a violation needs, in small scripts. Each costs about half a run.
const ISOLATION_BUDGET: u64 = 80;

/// Diagnoses the first of the `runs` with a violation. `harms` returns the explained harms, which are costly.
/// Returns `None` unless it violates a property, or a limit on a harm.
pub(in crate::api) fn diagnose_violation<'h>(
    scenario: &Scenario,
    check: &Check<'_>,
    runs: &[(&Failure, &Violation)],
    judge: &Judge<'_>,
    harms: &dyn Fn() -> &'h [CheckHarm],
) -> Option<Diagnosis> {
    let host = &*scenario.host;
    let (first, first_violation) = runs[0];
    let problem = check.problem(first_violation)?;
    let symptom = &check.symptom(problem)?;
    let examiner = Examiner { files: scenario.loader(), symptom, is_stopped: &|| host.is_stopped() };
    let config = |failure: &Failure| check.config(failure.seed, &failure.setting);
    let sighted = symptom.property.filter(|_| symptom.starts_with_property());
    let sighting = |failure: &Failure| failure.sightings.get(&sighted?).copied();
    let key = sighting(first).map(|sighting| sighting.key);
    let violation = &host.catch_unless_stopped(|| examiner.examine(&config(first)?, key)).ok()??;

    let setting = first.setting_number;
    let changed = |overrides: &Overrides| check.spec(first.seed, setting, overrides);
    let spec = changed(&Vec::new())?;
    let replay = violation.explanation.as_ref().and_then(|_| examiner.isolate(&spec, violation, ISOLATION_BUDGET).0);
    let assess = |overrides: &Overrides, demand| judge.assess(problem, setting, overrides, demand);
    let cure = examiner.find_cure((&spec, violation), replay.as_ref(), harms, &changed, &assess);
    let cure = cure.and_then(|(cure, effect)| {
        let effect = judge.with_price(effect, setting, &cure.overrides)?;
        Some((cure, effect))
    });
    let Some(explanation) = &violation.explanation else {
        return Some(Diagnosis::from_assumptions(&examiner, (&spec, violation), cure));
    };

    let examined = if sighted.is_some() { MAX_EXAMINED_RUNS } else { MAX_UNSIGHTED_RUNS };
    let others = Vec::from_iter(runs.iter().take(examined).skip(1).map(|(failure, _)| *failure));
    let others = host.map(&others, |failure| {
        let find = || examiner.find_mechanism(sighting(failure), || config(failure));
        (failure.seed, host.catch_unless_stopped(find).ok().flatten())
    });
    let mechanisms = [(first.seed, Some(explanation.cause.mechanism))].into_iter().chain(others);
    Some(Diagnosis::new(&examiner, (violation, explanation), replay.as_ref(), cure, mechanisms))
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
