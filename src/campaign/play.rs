//! One run from its configuration to its numbers: a function of plain data, without files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

#[doc(hidden)]
pub use self::{Checks as Wanted, RunResult as Played, RunSummaries as KeptRuns, RunSummary as Kept};
use super::{Status, gate, outlook, recovery};
use crate::check::audit::Auditor;
use crate::check::expectation::{Expectation, Narrow, Query, Subject};
use crate::check::judge::{Judge, Wants};
use crate::check::properties::{self, Finding, Property};
use crate::check::{Judgement, Marker, Runs, Verdict};
use crate::cluster::Simulation;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::Observer;
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::sort;
use crate::kernel::time::SimTime;
use crate::measure::{Measured, Metric, MetricValue, Recorder, Scope};
use crate::protocol::marks::Marks;

/// What expectations ask of each run.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Checks {
    /// Numbers.
    pub queries: BTreeSet<Query>,
    /// Properties.
    pub properties: BTreeSet<Property>,
    /// Whether rare states are counted.
    pub marks: bool,
}

impl Checks {
    /// What these expectations ask.
    pub fn of(expectations: &[Expectation]) -> Checks {
        let mut wanted = Checks::default();
        for expectation in expectations {
            match &expectation.subject {
                Subject::Metric { query, versus, .. } => {
                    let of_marks = |query: &Query| matches!(query.metric, Metric::Marks(_));
                    wanted.marks |= of_marks(query) || versus.as_ref().is_some_and(|versus| of_marks(&versus.query));
                    wanted.queries.insert(query.clone());
                    wanted.queries.extend(versus.as_ref().map(|versus| versus.query.clone()));
                }
                Subject::Property { properties, .. } => wanted.properties.extend(properties.iter().flatten()),
            }
        }
        wanted
    }

    /// The same, and what `all` does not assert is looked at too.
    pub fn with_unasserted(mut self, expectations: &[Expectation]) -> Checks {
        if expectations.iter().any(|one| matches!(one.subject, Subject::Property { is_all: true, .. })) {
            self.properties.extend(Property::ALL);
        }
        self
    }
}

/// A run that is over and measured.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// Number of its setting.
    pub setting: u32,
    /// Its seed.
    pub seed: u64,
    /// How it ended.
    pub end: RunEnd,
    /// What expectations asked.
    pub answers: BTreeMap<Query, MetricValue>,
    /// What became of properties.
    pub findings: BTreeMap<Property, Finding>,
    /// Rare states, if they were to be counted.
    pub marks: Option<Marks>,
    /// All numbers, if they were to be kept.
    pub measured: Option<Measured>,
    /// The first step whose own expectations were broken.
    pub broken_step: Option<String>,
}

/// What is kept of a run where there are many.
#[derive(Clone, PartialEq, Debug)]
pub struct RunSummary {
    /// Number of its setting.
    pub setting: u32,
    /// Its seed.
    pub seed: u64,
    /// Its name.
    pub digest: u128,
    /// The first step whose own expectations were broken.
    pub broken_step: Option<String>,
    /// The answers to the queries of [`Checks`], in its order.
    pub answers: Vec<MetricValue>,
    /// What became of the properties of [`Checks`], in its order.
    pub findings: Vec<Finding>,
    /// What the program said when it failed in this run. Then there is nothing else of it.
    pub failed: Option<String>,
}

impl RunSummary {
    /// Of a run in which the program failed.
    pub fn failed(setting: u32, seed: u64, wanted: &Checks, why: String) -> RunSummary {
        RunSummary {
            setting,
            seed,
            digest: 0,
            broken_step: None,
            answers: vec![MetricValue::NothingToMeasure; wanted.queries.len()],
            findings: vec![Finding::NotJudged("the run failed"); wanted.properties.len()],
            failed: Some(why),
        }
    }
}

impl RunResult {
    /// What is kept of it where there are many.
    pub fn kept(&self) -> RunSummary {
        RunSummary {
            setting: self.setting,
            seed: self.seed,
            digest: self.end.digest,
            broken_step: self.broken_step.clone(),
            answers: self.answers.values().copied().collect(),
            findings: self.findings.values().cloned().collect(),
            failed: None,
        }
    }

    /// Whether the own expectations of a step were broken.
    pub fn has_broken_step(&self) -> bool {
        self.broken_step.is_some()
    }
}

/// Plays a run and measures it.
pub fn play(config: &RunConfig, setting: u32, wanted: &Checks, keeps_all: bool) -> RunResult {
    play_watched(config, setting, wanted, keeps_all, Vec::new())
}

/// Plays a run and measures it, while others watch too.
pub fn play_watched(
    config: &RunConfig,
    setting: u32,
    wanted: &Checks,
    keeps_all: bool,
    others: Vec<&mut dyn Observer>,
) -> RunResult {
    play_while(config, setting, wanted, keeps_all, others, &mut |_| true).expect("nothing stops it")
}

/// Events between two questions whether a run goes on.
const SLICE: u64 = 1_024;

/// The same while `goes_on` agrees, which is told the virtual time, first after the set-up; `None` if it has stopped the run.
pub(crate) fn play_while(
    config: &RunConfig,
    setting: u32,
    wanted: &Checks,
    keeps_all: bool,
    others: Vec<&mut dyn Observer>,
    goes_on: &mut dyn FnMut(SimTime) -> bool,
) -> Option<RunResult> {
    let mut watchers = Watchers::new(config, wanted, keeps_all);
    let mut end = {
        let mut observers = watchers.all();
        for other in others {
            observers.push(other);
        }
        let mut simulation = Simulation::new(config, &mut observers);
        goes_on(SimTime::ZERO).then_some(())?;
        while simulation.steps(SLICE) {
            goes_on(simulation.now()).then_some(())?;
        }
        simulation.finish()
    };
    let Watchers { recorder, judge, auditor, marker } = watchers;
    end.notices.extend(unhit(config, &end));
    let (mut violations, judged) = judge.map(Judge::finish).unzip();
    let marks = marker.map(|marker| marker.finish(&end));
    let measured = recorder.map(|recorder| recorder.finish(config, &end, judged).with_marks(marks.clone()));
    if let (Some(violations), Some(auditor)) = (&mut violations, auditor) {
        violations.merge(auditor.finish(measured.as_ref()));
    }
    if keeps_all || !wanted.queries.is_empty() {
        end.notices.extend(measured.iter().flat_map(|measured| outlook::after(config, measured)));
        let unrecovered = measured.as_ref().and_then(|measured| recovery::outlasting_the_load(config, measured));
        end.notices.extend(unrecovered.as_deref().map(recovery::notice));
    }
    let answer = |query: &Query| match (&measured, scope(config, &query.narrow)) {
        (Some(measured), _) if gate::is_auxiliary(query) => gate::answer(config, measured, query),
        (Some(measured), Some(scope)) => measured.value(&query.metric, &scope),
        _ => MetricValue::NothingToMeasure,
    };
    let rings = properties::Rings::of(config);
    Some(RunResult {
        setting,
        seed: config.seed,
        answers: wanted.queries.iter().map(|query| (query.clone(), answer(query))).collect(),
        findings: wanted
            .properties
            .iter()
            .map(|property| (*property, properties::judge(*property, &rings, violations.as_ref())))
            .collect(),
        marks,
        measured: measured.filter(|_| keeps_all),
        broken_step: end
            .steps
            .iter()
            .find(|step| step.broken.as_ref().is_some_and(|broken| !broken.is_empty()))
            .map(|step| step_name(config, step.step)),
        end,
    })
}

/// Plays the beginning of a run as [`play`] would, until somebody has seen enough; they are asked every thousand events
/// or so. Returns how far it came.
pub fn rehearse(config: &RunConfig, wanted: &Checks, mut enough: impl FnMut(SimTime) -> bool) -> SimTime {
    let mut watchers = Watchers::new(config, wanted, true);
    let mut observers = watchers.all();
    let mut simulation = Simulation::new(config, &mut observers);
    while simulation.steps(SLICE) && !enough(simulation.now()) {}
    simulation.now()
}

/// Those who watch a run to measure and judge it.
struct Watchers<'a> {
    /// Nobody measures where no number is asked for.
    recorder: Option<Recorder>,
    judge: Option<Judge<'a>>,
    auditor: Option<Auditor<'a>>,
    marker: Option<Marker<'a>>,
}

impl<'a> Watchers<'a> {
    fn new(config: &'a RunConfig, wanted: &Checks, keeps_all: bool) -> Watchers<'a> {
        let asks = |properties: &[Property]| properties.iter().any(|one| wanted.properties.contains(one));
        let asks_of_histories =
            |query: &Query| matches!(query.metric, Metric::LinearizableViolations | Metric::LinearizableUndecided);
        let wants = Wants {
            messages: asks(&[Property::CutsHold, Property::CrashesHold]),
            answers: asks(&[Property::AnswersCountOnce]),
            histories: asks(&[Property::Linearizable]) || wanted.queries.iter().any(asks_of_histories),
            widening: wanted.queries.iter().any(|query| matches!(query.metric, Metric::AtomicityWidening(_))),
        };
        let is_audited = is_judged(config) && wanted.properties.iter().any(|property| Auditor::checks(*property));
        let recounts = is_audited && asks(&[Property::MetricsMatchHistory]);
        Watchers {
            auditor: is_audited.then(|| Auditor::new(config)),
            recorder: (keeps_all || recounts || !wanted.queries.is_empty()).then(|| Recorder::new(config)),
            judge: is_judged(config).then(|| Judge::new(config, wants)),
            marker: wanted.marks.then(|| Marker::new(config)),
        }
    }

    fn all<'w>(&'w mut self) -> Vec<&'w mut (dyn Observer + 'w)> {
        let mut all: Vec<&mut dyn Observer> = Vec::new();
        all.extend(self.recorder.as_mut().map(|recorder| recorder as &mut dyn Observer));
        all.extend(self.judge.as_mut().map(|judge| judge as &mut dyn Observer));
        all.extend(self.auditor.as_mut().map(|auditor| auditor as &mut dyn Observer));
        all.extend(self.marker.as_mut().map(|marker| marker as &mut dyn Observer));
        all
    }
}

/// A notice about faults that never bit: what they were to test has not been tested.
fn unhit(config: &RunConfig, end: &RunEnd) -> Option<String> {
    const SHOWN: usize = 5;
    let mut names: Vec<String> =
        end.faults.iter().filter(|fault| fault.hits == 0).map(|fault| step_name(config, fault.step)).collect();
    names.dedup();
    let more = names.len().saturating_sub(SHOWN);
    names.truncate(SHOWN);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    (!names.is_empty()).then(|| format!("faults that had no effect: {}{more}", names.join(", ")))
}

/// Whether there is a judge and anything for it: without clients nobody reads or writes.
fn is_judged(config: &RunConfig) -> bool {
    config.measure.judge && (!config.groups.is_empty() || !config.scripted.is_empty())
}

/// What stands before a region in the place of a group of clients. No name has a colon. Alone it means the clients in no region.
pub(crate) const REGION: &str = "region:";

/// The clients of a region in a [`Scope`]; the number after the last region means those in none.
pub(crate) fn clients_in(config: &RunConfig, region: usize) -> GroupId {
    GroupId((config.groups.len() + config.scripted.len() + region) as u16)
}

/// What names mean in a run; `None` if it has no such thing, as a setting of a sweep may.
pub fn scope(config: &RunConfig, narrow: &Narrow) -> Option<Scope> {
    let window = match narrow.window.as_deref() {
        None => 0,
        Some(name) => config.windows.iter().position(|window| window.name == name)?,
    };
    let client = match narrow.client.as_deref() {
        None => None,
        Some(name) => Some(match name.strip_prefix(REGION) {
            Some("") => clients_in(config, config.region_names.len()),
            Some(region) => clients_in(config, config.region_names.iter().position(|known| known == region)?),
            None => GroupId(group_names(config).position(|group| group == name)? as u16),
        }),
    };
    let node = |name: &String| config.node_names.iter().position(|node| node == name).map(|node| NodeId(node as u32));
    let nodes = narrow.nodes.as_ref().map(|names| BTreeSet::from_iter(names.iter().filter_map(node)));
    let nodes = nodes.map(|nodes| nodes.into_iter().collect());
    let step = match narrow.step.as_deref() {
        None => None,
        Some(name) => Some(config.steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32),
    };
    Some(Scope { window: window as u32, client, nodes, step })
}

/// Names of all client groups, scripted clients after the others.
pub fn group_names(config: &RunConfig) -> impl Iterator<Item = &str> {
    config.groups.iter().map(|group| group.name.as_str()).chain(config.scripted.iter().map(String::as_str))
}

/// How a step is called in results: by its name, else by what it is and its number.
pub fn step_name(config: &RunConfig, step: u32) -> String {
    let named = config.steps.get(step as usize).and_then(|step| step.name.clone());
    let first = config.steps.get(step as usize).and_then(|step| step.turn).map_or(step, |turn| turn.first);
    named.unwrap_or_else(|| format!("step-{first}"))
}

/// The runs of one campaign, setting by setting and seed by seed.
#[derive(Clone, Debug, Default)]
pub struct RunSummaries {
    /// What the runs have answers to.
    answered: Vec<Query>,
    /// The same without the auxiliary ones.
    queries: Vec<Query>,
    properties: Vec<Property>,
    runs: Vec<Arc<RunSummary>>,
}

impl RunSummaries {
    /// Of these runs, in any order, of each of which the same was wanted.
    pub fn new(wanted: &Checks, runs: impl IntoIterator<Item = impl Into<Arc<RunSummary>>>) -> RunSummaries {
        let mut runs: Vec<Arc<RunSummary>> = runs.into_iter().map(Into::into).collect();
        sort::by_key(&mut runs, |run| (run.setting, run.seed));
        let (queries, properties) = (wanted.queries.iter().cloned(), wanted.properties.iter().copied());
        let written = queries.clone().filter(|query| !gate::is_auxiliary(query)).collect();
        RunSummaries { answered: queries.collect(), queries: written, properties: properties.collect(), runs }
    }

    /// In the order of settings, then of seeds.
    pub fn runs(&self) -> &[Arc<RunSummary>] {
        &self.runs
    }

    /// What the expectations asked of each run.
    pub fn queries(&self) -> &[Query] {
        &self.queries
    }

    /// The runs of a setting, in the order of seeds.
    pub fn of(&self, setting: u32) -> &[Arc<RunSummary>] {
        let from = self.runs.partition_point(|run| run.setting < setting);
        let to = self.runs.partition_point(|run| run.setting <= setting);
        &self.runs[from..to]
    }

    /// The runs in which the program failed.
    pub fn failed(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.iter().map(|run| &**run).filter(|run| run.failed.is_some())
    }

    /// The names of all runs that have one.
    pub fn digests(&self) -> Vec<String> {
        let whole = self.runs.iter().filter(|run| run.failed.is_none());
        whole.map(|run| format!("{:032x}", run.digest)).collect()
    }

    /// The verdict on one run. An expectation that another seed has violated does not count against it.
    pub(crate) fn verdict(&self, run: &RunSummary, judgements: &[Judgement]) -> Status {
        if run.failed.is_some() {
            return Status::Failed;
        }
        let place = self.of(run.setting).binary_search_by_key(&run.seed, |other| other.seed);
        let place = place.ok().map(|place| place as u32);
        let is_own = |judgement: &&Judgement| {
            judgement.setting == run.setting
                && (judgement.verdict != Verdict::Broken || judgement.broken_by.is_none_or(|by| Some(by) == place))
        };
        Status::of(judgements.iter().filter(is_own), run.broken_step.is_some())
    }

    /// The same as files have it.
    pub fn status(&self, run: &RunSummary, judgements: &[Judgement]) -> &'static str {
        self.verdict(run, judgements).key()
    }
}

impl Runs for RunSummaries {
    fn seeds(&self, setting: u32) -> u32 {
        self.of(setting).len() as u32
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let answers = self.of(setting).get(seed as usize).map(|run| &run.answers);
        let answer = answers.zip(self.answered.binary_search(query).ok()).map(|(answers, place)| answers[place]);
        answer.unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let findings = self.of(setting).get(seed as usize).map(|run| &run.findings);
        let finding = findings.zip(self.properties.binary_search(&property).ok());
        finding.map_or(Finding::NotJudged("no run"), |(findings, place)| findings[place].clone())
    }
}
