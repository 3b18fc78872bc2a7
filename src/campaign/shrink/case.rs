//! Defines the failure that is being shrunk, and tests whether a candidate scenario still has it.

use std::sync::Arc;

use super::record::Recorder;
use super::search::Verdict;
use crate::campaign::runs::result::RunResult;
use crate::campaign::runs::simulate::{SLICE, simulate_while};
use crate::campaign::runs::summaries::RunSummaries;
use crate::campaign::verdicts::{bound_rule, expect};
use crate::check::assumptions::Guarantee;
use crate::check::expectation::Expectation;
use crate::check::properties::{Finding, Property, PropertyGroup};
use crate::check::{Judgement, Verdict as Judged, evaluate};
use crate::cluster::Simulation;
use crate::cluster::config::{Action, RunConfig, When};
use crate::cluster::observation::Observer;
use crate::cluster::outcome::{RunEnd, StepResult};
use crate::kernel::dist::Dist;
use crate::kernel::ids::SessionId;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
#[doc(hidden)]
pub use crate::released::shrink_case::*;
use crate::scenario::build::{Built, run_config};
use crate::scenario::effects::Timeline;
use crate::scenario::name_table::NameTable;
use crate::scenario::source::{Edited, Source};
use crate::scenario::spec::{self, Cluster, OneOrMany, Spec};
use crate::scenario::{Loaded, load};
use crate::workload::config::Arrival;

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
    pub built: Built,
}

/// A candidate with the outcome of its run.
pub(crate) struct CandidateResult {
    pub ready: Candidate,
    pub played: RunResult,
    /// The verdicts on the candidate's expectations.
    pub judgements: Vec<Judgement>,
}

/// Parses a candidate; `None` if it is not a valid scenario or cannot be turned into a run.
fn read(files: &dyn Source, text: &str) -> Option<Candidate> {
    let loaded = load(&Edited { name: "shrunk.json", text, of: files }, &[]).ok()?;
    let spec = &loaded.settings.first()?.spec;
    let built = run_config(spec, spec.seed.0, &loaded.files).ok()?;
    Some(Candidate { loaded, built })
}

/// Parses and simulates a candidate; `None` if it is invalid.
pub(super) fn ran(files: &dyn Source, spec: &Spec) -> Option<CandidateResult> {
    run(read(files, &spec.to_string())?, &|| false, Vec::new())
}

/// A callback that returns whether the user has cancelled the search.
type IsStopped<'a> = dyn Fn() -> bool + Sync + 'a;

/// The number of slices for which a run continues after cancellation, about 50 ms. That is enough to describe a small
/// result.
const SLICES_AFTER_STOP: u32 = 100;

/// Returns a callback that decides after each slice whether the run continues.
fn patience<'a>(is_stopped: &'a IsStopped<'_>) -> impl FnMut(SimTime) -> bool + 'a {
    let mut slices_after_stop = 0;
    move |_| {
        slices_after_stop += u32::from(is_stopped());
        slices_after_stop <= SLICES_AFTER_STOP
    }
}

fn run(candidate: Candidate, is_stopped: &IsStopped<'_>, observers: Vec<&mut dyn Observer>) -> Option<CandidateResult> {
    let expectations = expect::expectations(&candidate.loaded).ok()?;
    let checks = Arc::new(bound_rule::checks(&candidate.loaded, &expectations));
    let result = simulate_while(&candidate.built.config, 0, &checks, false, observers, &mut patience(is_stopped))?;
    let summaries = RunSummaries::collect(&checks, [result.kept()]);
    let mut judgements = evaluate(&expectations, &summaries);
    bound_rule::apply(&candidate.loaded, &expectations, &summaries, &mut judgements);
    Some(CandidateResult { ready: candidate, played: result, judgements })
}

/// Reduces an expectation about a metric to one setting and one seed, keeping that setting's bounds. `None` if the
/// expectation compares settings.
pub(super) fn metric_alone(
    declared: &spec::Expectation,
    expectation: &Expectation,
    setting: u32,
) -> Option<spec::Expectation> {
    if declared.versus.as_ref().is_some_and(|versus| versus.where_.is_some()) {
        return None;
    }
    let mut isolated = spec::Expectation { where_: None, along: None, over: None, claim: None, ..declared.clone() };
    let index = expectation.settings.iter().position(|other| *other == setting)?;
    for bound in isolated.bounds_mut() {
        if let Some(OneOrMany::Many(values)) = bound {
            let value = values.get(*expectation.points.get(index)? as usize)?.clone()?;
            *bound = Some(OneOrMany::One(Some(value)));
        }
    }
    Some(isolated)
}

/// The failure to preserve, and the conditions that must not change while shrinking. For example, violating a property
/// that a candidate no longer guarantees is not the same failure.
pub struct Case<'a> {
    files: &'a dyn Source,
    /// The violation to preserve.
    pub target: Target,
    guarantee: Option<Guarantee>,
    /// Whether all faults of the original scenario heal.
    heals: bool,
    /// Whether every client of the original scenario waits for a response before it sends its next request.
    waits: bool,
    /// The cluster of the original scenario.
    cluster: Cluster,
    /// The network of the original scenario, whose connection settings depend on the store.
    network: spec::Network,
    /// Whether the result is a regression test, which must keep the user's cluster unchanged.
    pub(crate) is_test: bool,
    is_stopped: &'a IsStopped<'a>,
}

impl<'a> Case<'a> {
    /// Runs a scenario to confirm its failure; `None` if the scenario is invalid or does not violate `target`.
    pub fn new(files: &'a dyn Source, target: Target, spec: &Spec) -> Option<Case<'a>> {
        let result = result(files, spec)?;
        let guarantee = guarantee(&target, &result.ready);
        let waits = groups_wait(&result.ready) && !overlaps(&result);
        let cluster = spec.cluster.clone();
        let case = Case {
            files,
            target,
            guarantee,
            heals: heals(spec),
            waits,
            cluster,
            network: spec.network.clone(),
            is_test: false,
            is_stopped: &|| false,
        };
        case.is_broken(&result).then_some(case)
    }

    /// Makes long runs abort once `is_stopped` returns true.
    pub(crate) fn stopping_when(self, is_stopped: &'a IsStopped<'a>) -> Case<'a> {
        Case { is_stopped, ..self }
    }

    pub(super) fn is_stopped(&self) -> bool {
        (self.is_stopped)()
    }

    /// Simulates a run with the given observers; `None` if it was cancelled.
    pub(super) fn observe<'o>(
        &self,
        config: &'o RunConfig,
        observers: &'o mut [&'o mut dyn Observer],
    ) -> Option<RunEnd> {
        let mut simulation = Simulation::new(config, observers);
        let mut keep_running = patience(self.is_stopped);
        while simulation.steps(SLICE) {
            if !keep_running(simulation.now()) {
                return None;
            }
        }
        Some(simulation.finish())
    }

    /// Simulates a candidate and records its requests; `None` if the run was cancelled.
    pub(super) fn requests(&self, candidate: &Candidate) -> Option<(Recorder, RunEnd)> {
        let mut recorder = Recorder::default();
        let end = self.observe(&candidate.built.config, &mut [&mut recorder])?;
        Some((recorder, end))
    }

    /// Serializes and parses a candidate; `None` if it is invalid.
    pub(super) fn ready(&self, spec: &Spec) -> Option<Candidate> {
        read(self.files, &spec.to_string())
    }

    /// Parses and simulates a candidate, and records its requests; `None` if it is invalid or its run was cancelled.
    pub(super) fn ran(&self, spec: &Spec) -> Option<(CandidateResult, Recorder)> {
        let mut recorder = Recorder::default();
        Some((run(self.ready(spec)?, self.is_stopped, vec![&mut recorder])?, recorder))
    }

    /// Checks whether a candidate, given as text, fails in the same way as the original scenario.
    pub fn verdict(&self, text: &str) -> Verdict {
        let Some(candidate) = read(self.files, text) else { return Verdict::NoScenario };
        let cluster = &candidate.loaded.base.cluster;
        let network = &candidate.loaded.base.network;
        let has_same_connections =
            network.connections == self.network.connections && network.reconnect_every == self.network.reconnect_every;
        let has_changed = self.is_test && (*cluster != self.cluster || !has_same_connections);
        if has_changed || (self.heals && !heals(&candidate.loaded.base)) || !self.keeps_guarantee(&candidate) {
            return Verdict::NoScenario;
        }
        match run(candidate, self.is_stopped, Vec::new()) {
            None if self.is_stopped() => Verdict::NoScenario,
            Some(result) if self.is_broken(&result) && !(self.waits && overlaps(&result)) => Verdict::Fails,
            _ => Verdict::Holds,
        }
    }

    /// Returns whether the violation is detected while the run is in progress, so that it needs no time to settle.
    pub fn is_seen_on_the_way(&self) -> bool {
        use Property::*;
        let is_contract =
            matches!(self.target, Target::Property(property) if property.group() == PropertyGroup::Contract);
        is_contract
            || matches!(
                self.target,
                Target::Property(
                    Regular
                        | Linearizable
                        | ReadYourWrites
                        | MonotonicReads
                        | MonotonicWrites
                        | WritesFollowReads
                        | AcksAreHonest
                        | OneReplyPerRequest
                        | NoInventedValues
                        | AvailableWhenReachable
                        | ReplicasNeverGoBack
                        | DotsUnique
                        | SiblingsBounded
                        | StaleReadsAreExplained
                        | FailuresAreExplained
                )
            )
    }

    /// Returns whether the violation concerns the final state. Without time to settle, such a scenario would fail
    /// regardless of the cluster's repair mechanisms, and could never show that a fix works.
    pub(super) fn concerns_final_state(&self, spec: &Spec) -> bool {
        let metric = || crate::scenario::metrics::query(spec.expect.first()?.metric.as_deref()?).ok();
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
    /// That is safe only for a property whose guarantee shows when it is no longer promised. Properties about repair
    /// also depend on the time allowed, which no guarantee covers.
    pub fn may_change_mechanisms(&self) -> bool {
        !self.is_test && matches!(self.target, Target::Property(property) if property.group() != PropertyGroup::Repair)
    }

    /// Returns a candidate's guarantee for the target property; `None` if it is invalid or the target is not a
    /// property.
    pub(super) fn guarantee_in(&self, spec: &Spec) -> Option<Guarantee> {
        guarantee(&self.target, &self.ready(spec)?)
    }

    fn keeps_guarantee(&self, candidate: &Candidate) -> bool {
        match (self.guarantee, guarantee(&self.target, candidate)) {
            (None, _) | (_, None) | (_, Some(Guarantee::Guaranteed)) | (Some(Guarantee::CannotHold(_)), _) => true,
            (Some(Guarantee::Guaranteed), _) | (_, Some(Guarantee::CannotHold(_))) => false,
            (Some(original), Some(current)) => {
                original == current || have_same_guarantees(&candidate.loaded.base.cluster, &self.cluster)
            }
        }
    }

    fn is_broken(&self, run: &CandidateResult) -> bool {
        match &self.target {
            Target::Property(property) => {
                matches!(run.played.findings.get(property), Some(Finding::Violated { .. }))
            }
            Target::Metric => run.judgements.iter().any(|judgement| judgement.verdict == Judged::Broken),
            Target::Step(name) => {
                step_result(&run.ready, &run.played.end, name).is_some_and(|result| !broken(result).is_empty())
            }
        }
    }

    /// Returns the name of the target, and an example of its violation from this run.
    pub(crate) fn describe(&self, run: &CandidateResult) -> (String, String) {
        match &self.target {
            Target::Property(property) => {
                let example = match run.played.findings.get(property) {
                    Some(Finding::Violated { example, .. }) => example.clone(),
                    _ => String::new(),
                };
                (property.name().to_string(), example)
            }
            Target::Metric => {
                let judgement = run.judgements.first();
                judgement.map_or_else(Default::default, |judgement| (judgement.text.clone(), judgement.because.clone()))
            }
            Target::Step(name) => {
                let result = step_result(&run.ready, &run.played.end, name);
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

fn guarantee(target: &Target, candidate: &Candidate) -> Option<Guarantee> {
    match target {
        Target::Property(property) => Some(candidate.loaded.settings[0].spec.guarantee(*property)),
        Target::Metric | Target::Step(_) => None,
    }
}

/// Returns the result of the step called `name`.
pub(crate) fn step_result<'a>(candidate: &Candidate, end: &'a RunEnd, name: &str) -> Option<&'a StepResult> {
    let steps = &candidate.built.config.steps;
    let index = steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32;
    end.steps.iter().find(|result| result.step == index)
}

/// Returns the ways in which a step's result differed from its expectation.
pub fn broken(result: &StepResult) -> &[String] {
    result.broken.as_deref().unwrap_or(&[])
}

/// Returns whether every client group waits for a response before it sends its next request.
fn groups_wait(candidate: &Candidate) -> bool {
    let groups = &candidate.built.config.groups;
    groups.iter().all(|group| group.fan_out.is_none_or(|keys| keys == 1))
        && groups.iter().all(|group| group.one_at_a_time || matches!(group.arrival, Arrival::Closed { .. }))
}

/// Returns whether a scripted client starts an operation before its previous one has been answered.
fn overlaps(run: &CandidateResult) -> bool {
    let steps = &run.ready.built.config.steps;
    let mut ends: Vec<Option<SimTime>> = vec![None; steps.len()];
    let mut intervals: Vec<(SessionId, SimTime, SimTime)> = Vec::new();
    let mut latencies: Vec<Option<Span>> = vec![None; steps.len()];
    for result in &run.played.end.steps {
        latencies[result.step as usize] = result.latency;
    }
    for (index, step) in steps.iter().enumerate() {
        let Action::Operation(operation) = &step.action else { continue };
        let start = match &step.when {
            When::At(at) => Some(*at),
            When::After { step, plus: Dist::Constant(plus) } => ends[*step as usize].map(|end| end + Span(*plus)),
            When::After { .. } | When::Recovered { .. } => None,
        };
        // An operation that never began or was never answered cannot overlap another.
        if let (Some(start), Some(latency)) = (start, latencies[index]) {
            ends[index] = Some(start + latency);
            intervals.push((operation.session, start, start + latency));
        }
    }
    sort::ascending(&mut intervals);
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
        && left.storage == right.storage
}

fn heals(spec: &Spec) -> bool {
    Timeline::of(spec, &NameTable::of(spec)).heals()
}

/// Returns whether a step restarts exactly these nodes.
pub(super) fn restarts(step: &spec::Step, nodes: &spec::Selector) -> bool {
    matches!(&step.action, spec::Action::Restart(restart) if restart.nodes == *nodes)
}
