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
    /// A property.
    Property(Property),
    /// The one expectation of the scenario, about a metric.
    Metric,
    /// The expectation of the script step with this name.
    Step(String),
}

/// A candidate that is a valid scenario and is ready to run.
pub struct Candidate {
    /// The parsed scenario.
    pub loaded: Loaded,
    /// The configuration of the scenario's run.
    pub built: Built,
}

/// A candidate that was run.
pub(crate) struct CandidateResult {
    /// The candidate.
    pub ready: Candidate,
    /// The result of the candidate's run.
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

/// Reads and simulates a candidate.
pub(super) fn ran(files: &dyn Source, spec: &Spec) -> Option<CandidateResult> {
    run(read(files, &spec.to_string())?, &|| false, Vec::new())
}

/// Whether the user has cancelled the search.
type IsStopped<'a> = dyn Fn() -> bool + Sync + 'a;

/// A run goes on for so many slices after a stop, about a twentieth of a second. That is enough to describe a small result.
const SLICES_AFTER_STOP: u32 = 100;

/// Tells after each slice of a run whether it goes on.
fn patience<'a>(is_stopped: &'a IsStopped<'_>) -> impl FnMut(SimTime) -> bool + 'a {
    let mut late = 0;
    move |_| {
        late += u32::from(is_stopped());
        late <= SLICES_AFTER_STOP
    }
}

fn run(ready: Candidate, is_stopped: &IsStopped<'_>, observers: Vec<&mut dyn Observer>) -> Option<CandidateResult> {
    let expectations = expect::expectations(&ready.loaded).ok()?;
    let checks = Arc::new(bound_rule::checks(&ready.loaded, &expectations));
    let result = simulate_while(&ready.built.config, 0, &checks, false, observers, &mut patience(is_stopped))?;
    let kept = RunSummaries::collect(&checks, [result.kept()]);
    let mut judgements = evaluate(&expectations, &kept);
    bound_rule::apply(&ready.loaded, &expectations, &kept, &mut judgements);
    Some(CandidateResult { ready, played: result, judgements })
}

/// Reduces an expectation about a metric to one setting and one seed, keeping that setting's bounds. `None` if the
/// expectation compares settings.
pub(super) fn metric_alone(
    written: &spec::Expectation,
    expectation: &Expectation,
    setting: u32,
) -> Option<spec::Expectation> {
    if written.versus.as_ref().is_some_and(|versus| versus.where_.is_some()) {
        return None;
    }
    let mut alone = spec::Expectation { where_: None, along: None, over: None, claim: None, ..written.clone() };
    let index = expectation.settings.iter().position(|other| *other == setting)?;
    for bound in alone.bounds_mut() {
        if let Some(OneOrMany::Many(values)) = bound {
            let value = values.get(*expectation.points.get(index)? as usize)?.clone()?;
            *bound = Some(OneOrMany::One(Some(value)));
        }
    }
    Some(alone)
}

/// The failure to preserve, and the conditions that must not change while shrinking. For example, violating a property
/// that a candidate no longer guarantees is not the same failure.
pub struct Case<'a> {
    files: &'a dyn Source,
    /// The violation to preserve.
    pub target: Target,
    guarantee: Option<Guarantee>,
    heals: bool,
    /// Whether every client waits for an answer before it asks again.
    waits: bool,
    /// The cluster of the original scenario.
    cluster: Cluster,
    /// Its network, whose connections a store decides.
    network: spec::Network,
    /// Whether the result is a regression test, whose cluster must stay the user's.
    pub(crate) is_test: bool,
    is_stopped: &'a IsStopped<'a>,
}

impl<'a> Case<'a> {
    /// Runs a scenario to confirm its failure; `None` if the scenario is invalid or does not violate `target`.
    pub fn new(files: &'a dyn Source, target: Target, spec: &Spec) -> Option<Case<'a>> {
        let ran = ran(files, spec)?;
        let guarantee = guarantee(&target, &ran.ready);
        let waits = groups_wait(&ran.ready) && !overlaps(&ran);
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
        case.is_broken(&ran).then_some(case)
    }

    /// Gives up long runs once `is_stopped` says so.
    pub(crate) fn stopping_when(self, is_stopped: &'a IsStopped<'a>) -> Case<'a> {
        Case { is_stopped, ..self }
    }

    pub(super) fn is_stopped(&self) -> bool {
        (self.is_stopped)()
    }

    /// Simulates a run for these observers; `None` if it was stopped.
    pub(super) fn observe<'o>(
        &self,
        config: &'o RunConfig,
        observers: &'o mut [&'o mut dyn Observer],
    ) -> Option<RunEnd> {
        let mut simulation = Simulation::new(config, observers);
        let mut goes_on = patience(self.is_stopped);
        while simulation.steps(SLICE) {
            if !goes_on(simulation.now()) {
                return None;
            }
        }
        Some(simulation.finish())
    }

    /// The requests of a candidate's run, and its end; `None` if it was stopped.
    pub(super) fn requests(&self, ready: &Candidate) -> Option<(Recorder, RunEnd)> {
        let mut recorder = Recorder::default();
        let end = self.observe(&ready.built.config, &mut [&mut recorder])?;
        Some((recorder, end))
    }

    /// Reads a candidate.
    pub(super) fn ready(&self, spec: &Spec) -> Option<Candidate> {
        read(self.files, &spec.to_string())
    }

    /// Reads and simulates a candidate, and records its requests; `None` if it is invalid, or its run was stopped.
    pub(super) fn ran(&self, spec: &Spec) -> Option<(CandidateResult, Recorder)> {
        let mut recorder = Recorder::default();
        Some((run(self.ready(spec)?, self.is_stopped, vec![&mut recorder])?, recorder))
    }

    /// Whether a candidate, given as text, fails in the same way as the original scenario.
    pub fn verdict(&self, text: &str) -> Verdict {
        let Some(ready) = read(self.files, text) else { return Verdict::NoScenario };
        let cluster = &ready.loaded.base.cluster;
        let network = &ready.loaded.base.network;
        let connects_alike =
            network.connections == self.network.connections && network.reconnect_every == self.network.reconnect_every;
        let has_changed = self.is_test && (*cluster != self.cluster || !connects_alike);
        if has_changed || (self.heals && !heals(&ready.loaded.base)) || !self.keeps_guarantee(&ready) {
            return Verdict::NoScenario;
        }
        match run(ready, self.is_stopped, Vec::new()) {
            None if self.is_stopped() => Verdict::NoScenario,
            Some(ran) if self.is_broken(&ran) && !(self.waits && overlaps(&ran)) => Verdict::Fails,
            _ => Verdict::Holds,
        }
    }

    /// Whether the violation is detected while the run is in progress, so that time to settle at the end is not needed.
    pub fn is_seen_on_the_way(&self) -> bool {
        use Property::*;
        let is_contract = matches!(self.target, Target::Property(one) if one.group() == PropertyGroup::Contract);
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

    /// Whether the violation concerns the final state. Without time to settle, such a scenario would fail whatever
    /// repairs the cluster has, and could never show that a fix works.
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

    /// Whether shrinking may reconfigure the cluster's mechanisms. That is safe only for a property whose guarantee
    /// shows when it is no longer promised. Properties about repair also depend on the time given, which no guarantee
    /// covers.
    pub fn may_change_mechanisms(&self) -> bool {
        !self.is_test && matches!(self.target, Target::Property(property) if property.group() != PropertyGroup::Repair)
    }

    /// Whether a candidate guarantees the violated property.
    pub(super) fn guarantee_in(&self, spec: &Spec) -> Option<Guarantee> {
        guarantee(&self.target, &self.ready(spec)?)
    }

    fn keeps_guarantee(&self, ready: &Candidate) -> bool {
        match (self.guarantee, guarantee(&self.target, ready)) {
            (None, _) | (_, None) | (_, Some(Guarantee::Guaranteed)) | (Some(Guarantee::CannotHold(_)), _) => true,
            (Some(Guarantee::Guaranteed), _) | (_, Some(Guarantee::CannotHold(_))) => false,
            (Some(before), Some(now)) => {
                before == now || have_same_guarantees(&ready.loaded.base.cluster, &self.cluster)
            }
        }
    }

    fn is_broken(&self, ran: &CandidateResult) -> bool {
        match &self.target {
            Target::Property(property) => {
                matches!(ran.played.findings.get(property), Some(Finding::Violated { .. }))
            }
            Target::Metric => ran.judgements.iter().any(|judgement| judgement.verdict == Judged::Broken),
            Target::Step(name) => {
                step_result(&ran.ready, &ran.played.end, name).is_some_and(|result| !broken(result).is_empty())
            }
        }
    }

    /// Describes the violation: the name of the target, and an example from this run.
    pub(crate) fn describe(&self, ran: &CandidateResult) -> (String, String) {
        match &self.target {
            Target::Property(property) => {
                let example = match ran.played.findings.get(property) {
                    Some(Finding::Violated { example, .. }) => example.clone(),
                    _ => String::new(),
                };
                (property.name().to_string(), example)
            }
            Target::Metric => {
                let judgement = ran.judgements.first();
                judgement.map_or_else(Default::default, |judgement| (judgement.text.clone(), judgement.because.clone()))
            }
            Target::Step(name) => {
                let result = step_result(&ran.ready, &ran.played.end, name);
                (format!("step {name}"), result.map_or_else(String::new, |result| broken(result).join("; ")))
            }
        }
    }

    /// A short name for the violation, for use in a file name.
    pub fn short(&self, spec: &Spec) -> String {
        match &self.target {
            Target::Property(property) => property.name().to_string(),
            Target::Metric => {
                let metric = spec.expect.first().and_then(|expect| expect.metric.as_deref());
                let plain = |c: char| if c.is_ascii_alphanumeric() || c == '.' || c == '_' { c } else { '-' };
                metric.unwrap_or("metric").chars().map(plain).collect()
            }
            Target::Step(name) => name.clone(),
        }
    }
}

fn guarantee(target: &Target, ready: &Candidate) -> Option<Guarantee> {
    match target {
        Target::Property(property) => Some(ready.loaded.settings[0].spec.guarantee(*property)),
        Target::Metric | Target::Step(_) => None,
    }
}

/// The result of a step of this name.
pub(crate) fn step_result<'a>(ready: &Candidate, end: &'a RunEnd, name: &str) -> Option<&'a StepResult> {
    let steps = &ready.built.config.steps;
    let number = steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32;
    end.steps.iter().find(|result| result.step == number)
}

/// The ways in which a step's result differed from its expectation.
pub fn broken(result: &StepResult) -> &[String] {
    result.broken.as_deref().unwrap_or(&[])
}

/// Whether no group of clients asks again before it has its answer.
fn groups_wait(ready: &Candidate) -> bool {
    let groups = &ready.built.config.groups;
    groups.iter().all(|group| group.fan_out.is_none_or(|keys| keys == 1))
        && groups.iter().all(|group| group.one_at_a_time || matches!(group.arrival, Arrival::Closed { .. }))
}

/// Whether a scripted client starts an operation before its previous one has been answered.
fn overlaps(ran: &CandidateResult) -> bool {
    let steps = &ran.ready.built.config.steps;
    let mut ends: Vec<Option<SimTime>> = vec![None; steps.len()];
    let mut asked: Vec<(SessionId, SimTime, SimTime)> = Vec::new();
    let mut latencies: Vec<Option<Span>> = vec![None; steps.len()];
    for result in &ran.played.end.steps {
        latencies[result.step as usize] = result.latency;
    }
    for (number, step) in steps.iter().enumerate() {
        let Action::Operation(operation) = &step.action else { continue };
        let began = match &step.when {
            When::At(at) => Some(*at),
            When::After { step, plus: Dist::Constant(plus) } => ends[*step as usize].map(|end| end + Span(*plus)),
            When::After { .. } | When::Recovered { .. } => None,
        };
        // An operation that never began or was never answered cannot overlap another.
        if let (Some(began), Some(latency)) = (began, latencies[number]) {
            ends[number] = Some(began + latency);
            asked.push((operation.session, began, began + latency));
        }
    }
    sort::ascending(&mut asked);
    asked.windows(2).any(|pair| pair[0].0 == pair[1].0 && pair[1].1 < pair[0].2)
}

/// Whether two clusters agree in all settings that determine their guarantees.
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

/// Whether a step restarts exactly these nodes.
pub(super) fn restarts(step: &spec::Step, nodes: &spec::Selector) -> bool {
    matches!(&step.action, spec::Action::Restart(restart) if restart.nodes == *nodes)
}
