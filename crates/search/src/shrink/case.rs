//! Defines the failure that is being shrunk, and tests whether a candidate scenario still has it.

use std::sync::Arc;

use dynamo_sim_campaign::runs::{EVENTS_PER_POLL, RunResult, RunSummaries, simulate_while};
use dynamo_sim_campaign::verdicts::{bound_rule, expect};
use dynamo_sim_core::check::{
    ExpectationResult, Guarantee, Property, PropertyGroup, PropertyResult, Verdict as Judged, evaluate,
};
use dynamo_sim_core::cluster::{Action, Observer, RunConfig, RunOutcome, Simulation, StepResult, StepTrigger};
use dynamo_sim_core::kernel::{Dist, SessionId, SimTime, Span};
use dynamo_sim_core::workload::Arrival;
use dynamo_sim_scenario::analysis::Timeline;
use dynamo_sim_scenario::build::{BuiltRun, run_config};
use dynamo_sim_scenario::source::{Edited, Source};
use dynamo_sim_scenario::spec::{Cluster, Spec};
use dynamo_sim_scenario::{Loaded, NameTable, load, spec};

use super::record::Recorder;
use super::search::Verdict;

/// The violation that shrinking must preserve.
#[derive(Clone, PartialEq, Debug)]
pub enum Target {
    /// A violation of this property.
    Property(Property),
    /// A violation of the scenario's only expectation, which is about a metric.
    Metric,
    /// A violation of the expectation of the script step with this name.
    Step(String),
}

/// A candidate that is a valid scenario and is ready to run.
pub struct Candidate {
    /// The parsed scenario.
    pub loaded: Loaded,
    /// The configuration of the scenario's run.
    pub built: BuiltRun,
}

/// A candidate with the outcome of its run.
pub struct CandidateResult {
    pub candidate: Candidate,
    pub outcome: RunResult,
    /// The verdicts on the candidate's expectations.
    pub judgements: Vec<ExpectationResult>,
}

type CauseCheck<'a> = dyn Fn(&RunConfig, &RunOutcome) -> bool + Send + Sync + 'a;

/// Parses a candidate; `None` if it is not a valid scenario or cannot be turned into a run.
pub(crate) fn parse_candidate(files: &dyn Source, text: &str) -> Option<Candidate> {
    let loaded = load(&Edited { name: "shrunk.json", text, of: files }, &[]).ok()?;
    let spec = &loaded.settings.first()?.spec;
    let built = run_config(spec, spec.seed.0, &loaded.files).ok()?;
    Some(Candidate { loaded, built })
}

/// Parses and simulates a candidate; `None` if it is invalid.
pub(super) fn run_spec(files: &dyn Source, spec: &Spec) -> Option<CandidateResult> {
    run_candidate(parse_candidate(files, &spec.to_string())?, &|| false, Vec::new())
}

/// A callback that returns whether the user has cancelled the search.
type StopCheck<'a> = dyn Fn() -> bool + Sync + 'a;

/// After cancellation, a run continues for this many slices of `EVENTS_PER_POLL` events, about 50 ms in all. That lets
/// the run of a small scenario finish, so that its violation can still be described.
const SLICES_AFTER_STOP: u32 = 100;

/// Returns a callback that decides after each slice whether the run continues.
fn stop_after_grace_period<'a>(is_stopped: &'a StopCheck<'_>) -> impl FnMut(SimTime) -> bool + 'a {
    let mut slices_after_stop = 0;
    move |_| {
        slices_after_stop += u32::from(is_stopped());
        slices_after_stop <= SLICES_AFTER_STOP
    }
}

/// Simulates a run with the given observers; `None` if it was cancelled.
pub(crate) fn observe<'o>(
    config: &'o RunConfig,
    observers: &'o mut [&'o mut dyn Observer],
    is_stopped: &StopCheck<'_>,
) -> Option<RunOutcome> {
    let mut simulation = Simulation::new(config, observers);
    let mut keep_running = stop_after_grace_period(is_stopped);
    while simulation.steps(EVENTS_PER_POLL) {
        if !keep_running(simulation.now()) {
            return None;
        }
    }
    Some(simulation.finish())
}

fn run_candidate(
    candidate: Candidate,
    is_stopped: &StopCheck<'_>,
    observers: Vec<&mut dyn Observer>,
) -> Option<CandidateResult> {
    let expectations = expect::expectations(&candidate.loaded).ok()?;
    let checks = Arc::new(bound_rule::required_checks(&candidate.loaded, &expectations));
    let result = simulate_while(
        &candidate.built.config,
        0,
        &checks,
        false,
        observers,
        &mut stop_after_grace_period(is_stopped),
    )?;
    let summaries = RunSummaries::from_runs(&checks, [result.summary()]);
    let mut judgements = evaluate(&expectations, &summaries);
    bound_rule::apply(&candidate.loaded, &expectations, &summaries, &mut judgements);
    Some(CandidateResult { candidate, outcome: result, judgements })
}

/// The failure to preserve, and the conditions that must not change while shrinking. For example, violating a property
/// that a candidate no longer guarantees is not the same failure.
pub struct Case<'a> {
    files: &'a dyn Source,
    /// The violation to preserve.
    pub target: Target,
    guarantee: Option<Guarantee>,
    /// Whether all faults of the original scenario heal.
    faults_heal: bool,
    /// Whether every client of the original scenario waits for a response before it sends its next request.
    clients_wait: bool,
    /// The cluster of the original scenario.
    cluster: Cluster,
    /// The network of the original scenario, whose connection settings depend on the store.
    network: spec::Network,
    /// The number of nodes that hold a key. The stores accept fewer nodes than N.
    replicas: usize,
    /// Whether the original scenario names a store, whose mechanisms must stay as they are.
    pub(super) has_store: bool,
    /// Tells whether the violation in a run has the original's cause, if that is known.
    pub has_same_cause: Option<Box<CauseCheck<'a>>>,
    /// Whether the result is a regression test, which must keep the user's cluster unchanged.
    pub is_regression_test: bool,
    is_stopped: &'a StopCheck<'a>,
}

impl<'a> Case<'a> {
    /// Runs a scenario to confirm its failure; `None` if the scenario is invalid or does not violate `target`.
    pub fn new(files: &'a dyn Source, target: Target, spec: &Spec) -> Option<Case<'a>> {
        let result = run_spec(files, spec)?;
        let guarantee = target_guarantee(&target, &result.candidate);
        let waits = groups_await_responses(&result.candidate) && !has_overlapping_operations(&result);
        let cluster = spec.cluster.clone();
        let case = Case {
            files,
            target,
            guarantee,
            faults_heal: all_faults_heal(spec),
            clients_wait: waits,
            cluster,
            network: spec.network.clone(),
            replicas: replica_count(&result.candidate),
            has_store: spec.expanded_store.is_some(),
            has_same_cause: None,
            is_regression_test: false,
            is_stopped: &|| false,
        };
        case.is_violated(&result).then_some(case)
    }

    /// Makes long runs abort once `is_stopped` returns true.
    pub fn with_stop_check(self, is_stopped: &'a StopCheck<'a>) -> Case<'a> {
        Case { is_stopped, ..self }
    }

    pub(super) fn is_stopped(&self) -> bool {
        (self.is_stopped)()
    }

    pub(super) fn observe<'o>(
        &self,
        config: &'o RunConfig,
        observers: &'o mut [&'o mut dyn Observer],
    ) -> Option<RunOutcome> {
        observe(config, observers, self.is_stopped)
    }

    /// Simulates a candidate and records its requests; `None` if the run was cancelled.
    pub(super) fn record_requests(&self, candidate: &Candidate) -> Option<(Recorder, RunOutcome)> {
        let mut recorder = Recorder::default();
        let end = self.observe(&candidate.built.config, &mut [&mut recorder])?;
        Some((recorder, end))
    }

    /// Serializes and parses a candidate; `None` if it is invalid.
    pub(super) fn prepare(&self, spec: &Spec) -> Option<Candidate> {
        parse_candidate(self.files, &spec.to_string())
    }

    /// Parses and simulates a candidate, and records its requests; `None` if it is invalid or its run was cancelled.
    pub(super) fn run_and_record(&self, spec: &Spec) -> Option<(CandidateResult, Recorder)> {
        let mut recorder = Recorder::default();
        Some((run_candidate(self.prepare(spec)?, self.is_stopped, vec![&mut recorder])?, recorder))
    }

    /// Checks whether a candidate, given as text, fails in the same way as the original scenario.
    pub fn verdict(&self, text: &str) -> Verdict {
        let Some(candidate) = parse_candidate(self.files, text) else { return Verdict::NoScenario };
        let cluster = &candidate.loaded.base.cluster;
        let network = &candidate.loaded.base.network;
        let has_same_connections =
            network.connections == self.network.connections && network.reconnect_every == self.network.reconnect_every;
        let has_changed = !has_same_connections && (self.is_regression_test || self.has_store)
            || self.is_regression_test && *cluster != self.cluster
            || cluster.replication != self.cluster.replication
            || replica_count(&candidate) != self.replicas;
        if has_changed
            || (self.faults_heal && !all_faults_heal(&candidate.loaded.base))
            || !self.keeps_guarantee(&candidate)
        {
            return Verdict::NoScenario;
        }
        match run_candidate(candidate, self.is_stopped, Vec::new()) {
            None if self.is_stopped() => Verdict::NoScenario,
            Some(result)
                if self.is_violated(&result)
                    && !(self.clients_wait && has_overlapping_operations(&result))
                    && self.keeps_cause(&result) =>
            {
                Verdict::Fails
            }
            _ => Verdict::Holds,
        }
    }

    /// Returns whether the violation is detected while the run is in progress, so that it needs no time to settle.
    pub(crate) fn is_seen_on_the_way(&self) -> bool {
        matches!(self.target, Target::Property(property) if is_seen_on_the_way(property))
    }

    /// Returns whether the violation concerns the final state. Without time to settle, such a scenario would fail
    /// regardless of the cluster's repair mechanisms, and could never show that a fix works.
    pub(super) fn concerns_final_state(&self, spec: &Spec) -> bool {
        let metric = || dynamo_sim_scenario::metrics::parse_query(spec.expect.first()?.metric.as_deref()?).ok();
        match self.target {
            Target::Property(_) => !self.is_seen_on_the_way(),
            Target::Metric => {
                metric().is_none_or(|query| query.metric.is_of_the_whole_run() && query.narrow.window.is_none())
            }
            Target::Step(_) => false,
        }
    }

    /// Returns whether shrinking may reconfigure the cluster's mechanisms.
    ///
    /// That is allowed only if the target is a property, because its `Guarantee` reveals when a change to the cluster
    /// makes the violation expected. Properties about repair are excluded: they also depend on the time allowed for
    /// repairs, which no guarantee covers.
    pub(crate) fn may_change_mechanisms(&self) -> bool {
        !self.is_regression_test
            && !self.has_store
            && matches!(self.target, Target::Property(property) if property.group() != PropertyGroup::Repair)
    }

    /// Returns a candidate's guarantee for the target property; `None` if it is invalid or the target is not a
    /// property.
    pub(super) fn guarantee_for(&self, spec: &Spec) -> Option<Guarantee> {
        target_guarantee(&self.target, &self.prepare(spec)?)
    }

    fn keeps_guarantee(&self, candidate: &Candidate) -> bool {
        match (self.guarantee, target_guarantee(&self.target, candidate)) {
            (None, _) | (_, None) | (_, Some(Guarantee::Guaranteed)) | (Some(Guarantee::CannotHold(_)), _) => true,
            (Some(Guarantee::Guaranteed), _) | (_, Some(Guarantee::CannotHold(_))) => false,
            (Some(original), Some(current)) => {
                original == current || have_same_guarantees(&candidate.loaded.base.cluster, &self.cluster)
            }
        }
    }

    fn keeps_cause(&self, run: &CandidateResult) -> bool {
        self.has_same_cause.as_ref().is_none_or(|check| check(&run.candidate.built.config, &run.outcome.end))
    }

    fn is_violated(&self, run: &CandidateResult) -> bool {
        match &self.target {
            Target::Property(property) => {
                matches!(run.outcome.findings.get(property), Some(PropertyResult::Violated { .. }))
            }
            Target::Metric => run.judgements.iter().any(|judgement| judgement.verdict == Judged::Broken),
            Target::Step(name) => {
                step_result(&run.candidate, &run.outcome.end, name).is_some_and(|result| !broken(result).is_empty())
            }
        }
    }

    /// Returns the name of the target, and an example of its violation from this run.
    pub fn describe(&self, run: &CandidateResult) -> (String, String) {
        match &self.target {
            Target::Property(property) => {
                let example = match run.outcome.findings.get(property) {
                    Some(PropertyResult::Violated { example, .. }) => example.clone(),
                    _ => String::new(),
                };
                (property.name().to_string(), example)
            }
            Target::Metric => {
                let judgement = run.judgements.first();
                judgement.map_or_else(Default::default, |judgement| (judgement.text.clone(), judgement.because.clone()))
            }
            Target::Step(name) => {
                let result = step_result(&run.candidate, &run.outcome.end, name);
                (format!("step {name}"), result.map_or_else(String::new, |result| broken(result).join("; ")))
            }
        }
    }

    /// Returns a short name for the violation, for use in a file name.
    pub fn short(&self, spec: &Spec) -> String {
        match &self.target {
            Target::Property(property) => property.name().to_string(),
            Target::Metric => {
                let metric = spec.expect.first().and_then(|expect| expect.metric.as_deref());
                let sanitize = |c: char| if c.is_ascii_alphanumeric() || c == '.' || c == '_' { c } else { '-' };
                metric.unwrap_or("metric").chars().map(sanitize).collect()
            }
            Target::Step(name) => name.clone(),
        }
    }
}

/// Returns whether violations of `property` are detected while the run is in progress.
pub(crate) fn is_seen_on_the_way(property: Property) -> bool {
    use Property::*;
    property.group() == PropertyGroup::Contract
        || matches!(property, Regular | Linearizable | ReadYourWrites | MonotonicReads | MonotonicWrites)
        || matches!(property, WritesFollowReads | AcksAreHonest | OneReplyPerRequest | NoInventedValues)
        || matches!(property, AvailableWhenReachable | ReplicasNeverGoBack | DotsUnique | SiblingsBounded)
        || matches!(property, StaleReadsAreExplained | FailuresAreExplained)
}

fn replica_count(candidate: &Candidate) -> usize {
    let config = &candidate.built.config;
    config.ring.initial_members.len().min(config.node.profiles[0].n.into())
}

fn target_guarantee(target: &Target, candidate: &Candidate) -> Option<Guarantee> {
    match target {
        Target::Property(property) => Some(candidate.loaded.settings[0].spec.guarantee(*property)),
        Target::Metric | Target::Step(_) => None,
    }
}

/// Returns the result of the step called `name`.
pub(crate) fn step_result<'a>(candidate: &Candidate, end: &'a RunOutcome, name: &str) -> Option<&'a StepResult> {
    let steps = &candidate.built.config.steps;
    let index = steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32;
    end.steps.iter().find(|result| result.step == index)
}

/// Returns the ways in which a step's result differed from its expectation.
pub(crate) fn broken(result: &StepResult) -> &[String] {
    result.broken.as_deref().unwrap_or(&[])
}

/// Returns whether every client group waits for a response before it sends its next request.
fn groups_await_responses(candidate: &Candidate) -> bool {
    let groups = &candidate.built.config.groups;
    groups.iter().all(|group| group.fan_out.is_none_or(|keys| keys == 1))
        && groups.iter().all(|group| group.one_at_a_time || matches!(group.arrival, Arrival::Closed { .. }))
}

/// Returns whether a scripted client starts an operation before its previous one has been answered.
fn has_overlapping_operations(run: &CandidateResult) -> bool {
    let steps = &run.candidate.built.config.steps;
    let mut ends: Vec<Option<SimTime>> = vec![None; steps.len()];
    let mut intervals: Vec<(SessionId, SimTime, SimTime)> = Vec::new();
    let mut latencies: Vec<Option<Span>> = vec![None; steps.len()];
    for result in &run.outcome.end.steps {
        latencies[result.step as usize] = result.latency;
    }
    for (index, step) in steps.iter().enumerate() {
        let Action::Operation(operation) = &step.action else { continue };
        let start = match &step.when {
            StepTrigger::At(at) => Some(*at),
            StepTrigger::After { step, plus: Dist::Constant(plus) } => {
                ends[*step as usize].map(|end| end + Span(*plus))
            }
            StepTrigger::After { .. } | StepTrigger::Recovered { .. } => None,
        };
        // An operation that never began or was never answered cannot overlap another.
        if let (Some(start), Some(latency)) = (start, latencies[index]) {
            ends[index] = Some(start + latency);
            intervals.push((operation.session, start, start + latency));
        }
    }
    intervals.sort();
    intervals.windows(2).any(|pair| pair[0].0 == pair[1].0 && pair[1].1 < pair[0].2)
}

/// Returns whether two clusters agree in all settings that determine their guarantees.
fn have_same_guarantees(left: &Cluster, right: &Cluster) -> bool {
    left.replication == right.replication
        && left.versioning == right.versioning
        && left.deletes == right.deletes
        && left.hints == right.hints
        && left.read_repair == right.read_repair
        && left.anti_entropy == right.anti_entropy
        && left.anti_entropy_policies == right.anti_entropy_policies
        && left.storage == right.storage
}

fn all_faults_heal(spec: &Spec) -> bool {
    Timeline::new(spec, &NameTable::of(spec)).all_faults_heal()
}

/// Returns whether a step restarts exactly these nodes.
pub(super) fn is_restart_of(step: &spec::Step, nodes: &spec::Selector) -> bool {
    matches!(&step.action, spec::Action::Restart(restart) if restart.nodes == *nodes)
}
