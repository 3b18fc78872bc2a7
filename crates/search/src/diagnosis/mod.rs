//! Diagnoses the first violation of a property, or of a limit on a harm, in a run.
//!
//! The run is explained, and then reduced to a script that still has the same violation (`replay`, `reduction`). The
//! faults in that script join the explanation, a fix must cure it (`fixes`), and `shrink` starts from it. So the steps,
//! the fix and the regression test all concern one violation.

mod fixes;
mod reduction;
mod replay;
mod script_events;

use std::sync::Arc;

use dynamo_sim_campaign::runs::{Checks, RunResult, simulate_observed, simulate_while};
use dynamo_sim_core::check::{Property, PropertyResult};
use dynamo_sim_core::cluster::{Action, Fault, Observer, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::{KeyId, SimTime, Span};
use dynamo_sim_core::measure::humanize::timestamp;
use dynamo_sim_core::protocol::Coverage;
use dynamo_sim_core::workload::GroupConfig;
use dynamo_sim_scenario::source::Source;
use dynamo_sim_scenario::spec::{Expectation, Must, Spec};
use dynamo_sim_trace::explain::{Cause, Explanation, Mechanism, RequestLog, Symptom, TimedClause, WriteTracker};
pub(crate) use fixes::Cure;
use reduction::Reduction;
pub(crate) use replay::Replay;
use script_events::{ScriptEvent, StepLog};

use crate::check::{Effect, Sighting};
use crate::shrink::case::{Candidate, observe, parse_candidate};

/// How long a repeated run continues after its violation, so that the requests in flight can end.
const TIME_AFTER_VIOLATION: Span = Span::from_secs(1);

/// What a check reports about its first violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diagnosis {
    /// One sentence per event, in chronological order.
    pub steps: Vec<String>,
    /// Whether the run has no faults, or a script with only the faults of `steps` has the violation.
    pub has_all_faults: bool,
    pub cause: Cause,
    pub cure: Option<(Cure, Effect)>,
    /// The mechanisms in the first failing runs, each with the seeds of its runs.
    pub mechanisms: Vec<(Mechanism, Vec<u64>)>,
}

impl Diagnosis {
    /// `replay` is the reduced script, if there is one. `runs` gives each run's seed and mechanism.
    pub fn new(
        examiner: &Examiner<'_>,
        (violation, explanation): (&FirstViolation, &Explanation),
        replay: Option<&Replay>,
        cure: Option<(Cure, Effect)>,
        runs: impl Iterator<Item = (u64, Option<Mechanism>)>,
    ) -> Diagnosis {
        let needed = replay.and_then(|replay| replay.events(examiner));
        let has_all_faults = needed.is_some() || !violation.has_faults;
        let mut faults = needed.unwrap_or_default();
        if !replay.is_some_and(|replay| replay.has_same_events && has_all_faults) {
            faults.retain(|fault| !violation.concurrent_faults.iter().any(|other| other.is_same(fault)));
            faults.extend(violation.concurrent_faults.iter().cloned());
        }
        for skew in &violation.skews {
            if !faults.iter().any(|fault| fault.is_same(skew)) {
                faults.push(skew.clone());
            }
        }
        let steps = sentences(&faults, Some(explanation), Vec::new());

        let mut mechanisms: Vec<(Mechanism, Vec<u64>)> = Vec::new();
        for (seed, mechanism) in runs {
            let mechanism = mechanism.unwrap_or(Mechanism::UNKNOWN);
            match mechanisms.iter_mut().find(|(known, _)| *known == mechanism) {
                Some((_, seeds)) => seeds.push(seed),
                None => mechanisms.push((mechanism, vec![seed])),
            }
        }
        Diagnosis { steps, has_all_faults, cause: explanation.cause.clone(), cure, mechanisms }
    }
}

impl Diagnosis {
    /// Diagnoses a violation that no missing write or failed request explains. What is left as its cause are the
    /// assumptions of the property that `spec` does not meet.
    pub fn from_assumptions(
        examiner: &Examiner<'_>,
        (spec, violation): (&Spec, &FirstViolation),
        cure: Option<(Cure, Effect)>,
    ) -> Diagnosis {
        let threats = spec.threats();
        let property = examiner.symptom.property;
        let unmet = property.into_iter().flat_map(Property::threats).filter(|threat| threats.has(*threat));
        let unmet = Vec::from_iter(unmet.map(|threat| threat.reason()));
        let (mechanism, text) = match unmet[..] {
            [] => (Mechanism::UNKNOWN, "unknown".into()),
            [only] => (Mechanism::UnmetAssumption, only.into()),
            _ => (Mechanism::UNKNOWN, format!("unknown, but one of these: {}", unmet.join("; "))),
        };
        Diagnosis {
            steps: sentences(&violation.concurrent_faults, None, violation.last_events.clone()),
            has_all_faults: !violation.has_faults,
            cause: Cause { mechanism, text, skews: Vec::new() },
            cure,
            mechanisms: vec![(mechanism, vec![spec.seed.0])],
        }
    }
}

/// The steps of a counterexample, and the cause of its violation if that is known.
#[derive(Default)]
pub struct Narration {
    pub steps: Vec<String>,
    pub cause: Option<String>,
}

impl Narration {
    /// Narrates a script that needs no reduction, so all its faults and all its requests for `key` are steps.
    pub(crate) fn of_minimal_script(config: &RunConfig, property: Property, key: Option<KeyId>) -> Narration {
        let mut tracker = WriteTracker::new(config, key);
        let mut log = StepLog::default();
        let run = simulate_observed(config, 0, &checks_for(Some(property)), false, vec![&mut log, &mut tracker]);
        let explanation = tracker.explain_violation(property, &run);

        let told = explanation.as_ref().map(|explanation| &explanation.told);
        let others = [tracker.untold_events(told), log.untold_lost_messages(config, told)].concat();
        let steps = sentences(&log.events(config, &run.end), explanation.as_ref(), others);
        Narration { steps, cause: explanation.map(|explanation| explanation.cause.text) }
    }
}

/// Merges faults, the events of an explanation and `others` into sentences, in chronological order.
fn sentences(faults: &[ScriptEvent], explanation: Option<&Explanation>, others: Vec<TimedClause>) -> Vec<String> {
    let untold = faults.iter().filter(|fault| !explanation.is_some_and(|explanation| is_told(fault, explanation)));
    let mut events = Vec::from_iter(untold.map(ScriptEvent::clause));
    events.extend(others);
    events.extend(explanation.iter().flat_map(|explanation| explanation.events.clone()));
    events.sort_by_key(|(time, _)| *time);
    events.iter().map(|(time, clause)| format!("At {} {clause}.", timestamp(*time))).collect()
}

/// Returns the checks that an explanation of a violation of `property` needs.
fn checks_for(property: Option<Property>) -> Arc<Checks> {
    Arc::new(Checks {
        properties: property.into_iter().collect(),
        counts_coverage: true,
        omits_notices: true,
        lists_incidents: true,
        ..Checks::default()
    })
}

/// The first event of a symptom in a run.
#[derive(Clone, Debug)]
pub struct FirstViolation {
    /// The number of all its events.
    pub count: u64,
    pub key: Option<KeyId>,
    /// `None` if the violation was found in the final state.
    pub at: Option<SimTime>,
    pub explanation: Option<Explanation>,
    /// Without an explanation: the last write of the key, and what the checker has found.
    last_events: Vec<TimedClause>,
    /// The client groups whose requests are told, that of the last request first.
    groups: Vec<String>,
    /// The faults that were active in the periods that the explanation tells, and earlier administrative steps.
    concurrent_faults: Vec<ScriptEvent>,
    /// The clock skews that are part of the cause.
    skews: Vec<ScriptEvent>,
    /// Whether the run has any fault or administrative step.
    has_faults: bool,
    coverage: Option<Coverage>,
}

/// Examines runs for one symptom.
#[derive(Clone, Copy)]
pub struct Examiner<'a> {
    pub files: &'a dyn Source,
    pub symptom: &'a Symptom,
    pub is_stopped: &'a (dyn Fn() -> bool + Sync),
}

impl Examiner<'_> {
    /// Returns the first violation in a run; `None` if there is none or the run is cancelled. A right guess at its
    /// `key` saves a run.
    pub fn examine(&self, config: &RunConfig, key: Option<KeyId>) -> Option<FirstViolation> {
        let checks = checks_for(self.symptom.property);
        let mut tracker = key.map(|key| WriteTracker::new(config, Some(key)));
        if let Some(tracker) = tracker.as_mut().filter(|_| self.symptom.concerns_initial_values()) {
            tracker.track_initial_value();
        }
        let mut log = StepLog::default();
        let mut requests = RequestLog::default();
        let mut observers: Vec<&mut dyn Observer> = vec![&mut log, &mut requests];
        observers.extend(tracker.iter_mut().map(|tracker| tracker as &mut dyn Observer));
        let run = simulate_while(config, 0, &checks, false, observers, &mut |_| !(self.is_stopped)())?;
        let site = self.symptom.first_site(config, &run, &requests)?;
        if site.key.is_some() && site.key != key {
            return self.examine(config, site.key);
        }
        let tracker = tracker.filter(|_| site.key.is_some());
        let explanation = tracker.as_ref().and_then(|tracker| tracker.explain(&site, &run));
        let time = site.at.unwrap_or(run.end.ended_at);
        let mut events = log.events(config, &run.end);
        let has_faults = !events.is_empty();
        let mut last_events = Vec::new();
        match &explanation {
            Some(explanation) => events.retain(|event| is_concurrent(event, explanation)),
            None => {
                events.retain(|event| event.from <= time && event.to.is_none_or(|end| end >= time));
                last_events.extend(tracker.iter().flat_map(|tracker| tracker.last_write_events(time)));
                last_events.extend(self.describe_finding(&run).map(|finding| (time, finding)));
            }
        }
        let skews = explanation.iter().flat_map(|explanation| &explanation.cause.skews);
        let skews = skews.map(|skew| ScriptEvent::new(config, skew.step, skew.since, None)).collect();
        Some(FirstViolation {
            count: site.count,
            key: site.key,
            at: site.at,
            last_events,
            groups: explanation.as_ref().map_or_else(Vec::new, |explanation| told_groups(config, explanation)),
            explanation,
            concurrent_faults: events,
            skews,
            has_faults,
            coverage: run.coverage,
        })
    }

    fn describe_finding(&self, run: &RunResult) -> Option<String> {
        let property = self.symptom.property?;
        let PropertyResult::Violated { example, .. } = run.findings.get(&property)? else { return None };
        let description = run.end.violations.get(property.name()).and_then(|site| site.description.as_ref());
        Some(format!("the checker finds: {}", description.unwrap_or(example)))
    }

    /// Returns the mechanism of a violation that a run has shown. With a `sighting` of it, as little of that run is
    /// repeated as possible.
    pub fn find_mechanism(
        &self,
        sighting: Option<Sighting>,
        config: impl FnOnce() -> Option<RunConfig>,
    ) -> Option<Mechanism> {
        let Some(sighting) = sighting else {
            return Some(self.examine(&config()?, None)?.explanation?.cause.mechanism);
        };
        if let Some(mechanism) = sighting.loss.and_then(Mechanism::of_loss) {
            return Some(mechanism);
        }
        let config = config()?;
        let at = sighting.after.map(|after| SimTime::ZERO + after);
        let end = at.map(|at| at + TIME_AFTER_VIOLATION).filter(|end| Some(*end) < config.duration);
        let prefix = end.map(|end| RunConfig { duration: Some(end), settle: Span::ZERO, ..config.clone() });
        let in_prefix = prefix.and_then(|prefix| self.examine(&prefix, Some(sighting.key)));
        let violation = match in_prefix {
            Some(found) if found.at == at && found.key == Some(sighting.key) => found,
            _ => self.examine(&config, Some(sighting.key))?,
        };
        Some(violation.explanation?.cause.mechanism)
    }

    /// Returns whether the first violation in a run has the cause of `original`. `end` is that run's result.
    pub fn has_same_cause(&self, config: &RunConfig, end: &RunOutcome, original: &Explanation) -> bool {
        let site = self.symptom.property.and_then(|property| end.violations.get(property.name()));
        let key = site.and_then(|site| site.keys.first().copied());
        let explanation = self.examine(config, key).and_then(|violation| violation.explanation);
        explanation.is_some_and(|explanation| original.has_cause_of(&explanation))
    }

    fn prepare(&self, text: &str) -> Option<Candidate> {
        parse_candidate(self.files, text)
    }

    /// Returns the configuration of a scenario's run; `None` if it is invalid.
    pub fn config(&self, scenario: &Spec) -> Option<RunConfig> {
        Some(self.prepare(&scenario.to_string())?.built.config)
    }

    fn observe(&self, config: &RunConfig, observer: &mut dyn Observer) -> Option<RunOutcome> {
        observe(config, &mut [observer], self.is_stopped)
    }

    /// Examines a script. Its last request is usually for the key of its violation.
    fn examine_script(&self, config: &RunConfig, replay: &Replay) -> Option<FirstViolation> {
        let last_key = config.steps.iter().rev().find_map(|step| match &step.action {
            Action::Operation(operation) => Some(operation.key),
            _ => None,
        });
        Examiner { symptom: &self.symptom.without_scope(replay.recording.violated_at), ..*self }
            .examine(config, last_key)
    }

    /// Reduces the run of `spec` to the faults and requests that `violation` needs, within a budget of runs. Returns
    /// the number of runs too.
    pub fn isolate(&self, spec: &Spec, violation: &FirstViolation, budget: u64) -> (Option<Replay>, u64) {
        let property = self.symptom.property;
        let expect =
            Vec::from_iter(property.map(|property| Expectation::of_property(property.name(), Some(Must::Break))));
        match Replay::record(self, &Spec { expect, ..spec.clone() }, violation).zip(violation.explanation.as_ref()) {
            Some((empty, explanation)) => Reduction::run(self, explanation, empty, budget),
            None => (None, 0),
        }
    }
}

fn told_groups(config: &RunConfig, explanation: &Explanation) -> Vec<String> {
    let mut names = Vec::new();
    for (op, ..) in explanation.told.requests.iter().rev() {
        let has_session = |group: &&GroupConfig| {
            (group.first_session.0..group.first_session.0 + group.sessions).contains(&op.session().0)
        };
        if let Some(group) = config.groups.iter().find(has_session)
            && !names.contains(&group.name)
        {
            names.push(group.name.clone());
        }
    }
    names
}

fn is_concurrent(event: &ScriptEvent, explanation: &Explanation) -> bool {
    explanation.told.periods().any(|(from, to)| event.from <= to && event.to.is_none_or(|end| end >= from))
}

/// Returns whether the explanation has a step of its own for each node that `event` crashes or wipes.
fn is_told(event: &ScriptEvent, explanation: &Explanation) -> bool {
    match &event.action {
        Action::Fault(Fault::Crash { nodes, .. } | Fault::Wipe { nodes, .. }) => {
            nodes.iter().all(|node| explanation.told.faults.contains(&(event.from, *node)))
        }
        _ => false,
    }
}

fn is_same(violation: Option<&FirstViolation>, original: &Explanation) -> bool {
    violation
        .and_then(|violation| violation.explanation.as_ref())
        .is_some_and(|found| original.is_same_violation(found))
}
