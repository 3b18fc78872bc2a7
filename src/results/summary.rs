//! `summary.json` of a run: its numbers, flat where it can be.

use serde_json::Value as Json;

use super::summaries::{
    ExpectationOfRun, FaultOutcome, PropertyOutcome, StepOutcome, SummaryOfRun, Value, with_six_decimals,
};
use crate::campaign::Status;
use crate::campaign::expect::Inspection;
use crate::campaign::play::{RunResult, group_names, step_name};
use crate::campaign::recovery::is_cut_short;
use crate::check::{Finding, Judgement, Verdict};
use crate::cluster::config::{Action, RunConfig, ScriptedKind};
use crate::cluster::outcome::{FaultResult, StepResult};
use crate::encoding::{Encoded, Named};
use crate::kernel::ids::{GroupId, NodeId};
use crate::measure::metrics::{Narrowing, Unit};
use crate::measure::{Measured, Metric, Scope};

/// What a summary says besides the numbers.
#[derive(Clone, Copy, Debug)]
pub struct RunDescription<'a> {
    /// Name of the scenario.
    pub scenario: &'a str,
    /// Axes and labels of the setting.
    pub setting: &'a [(String, String)],
    /// `held`, `broken` or `inconclusive`.
    pub status: &'a str,
    /// What became of the expectations.
    pub judgements: &'a [Judgement],
    /// The properties that it was looked at for.
    pub properties: &'a [Inspection],
    /// What to know about the scenario before believing the numbers.
    pub notices: &'a [String],
}

/// A number of a file: a whole one for counts and bytes, with decimals otherwise.
pub fn number(value: f64, unit: Unit) -> Json {
    Value::of(Some(value), unit).encode()
}

/// A scope's metrics.
fn metrics(measured: &Measured, scope: &Scope, wanted: impl Fn(&Metric) -> bool) -> Named<Value> {
    let values = measured.values(scope, wanted).into_iter();
    values.map(|(metric, value)| (metric.column(), Value::of(value.number(), metric.unit()))).collect()
}

/// What became of an expectation, as files have it: `null` if it was not judged.
pub(crate) fn held(verdict: Verdict) -> Option<bool> {
    match verdict {
        Verdict::Held => Some(true),
        Verdict::Broken => Some(false),
        Verdict::NotJudged => None,
    }
}

/// Metrics of nodes that one alone does not have.
fn is_of_nodes_together(metric: &Metric) -> bool {
    matches!(
        metric,
        Metric::Efficiency(_)
            | Metric::MaxOverMean(_)
            | Metric::LoadCv(_)
            | Metric::LoadJain(_)
            | Metric::LoadImbalanced(_)
            | Metric::HintsDrainTime
            | Metric::DetectionLatency(_)
            | Metric::DetectionMistake(_)
            | Metric::DetectionFalsePositive
            | Metric::DetectionFalseShare
            | Metric::DetectionDisagreement
    )
}

fn is_of_a_client(metric: &Metric) -> bool {
    let of_all = matches!(metric, Metric::RoutingExtraHops | Metric::RoutingMisrouted | Metric::RoutingRedirects);
    metric.narrowing() == Narrowing::Client && !of_all
}

fn is_of_a_node(metric: &Metric) -> bool {
    metric.narrowing() == Narrowing::Node && !is_of_nodes_together(metric)
}

/// The summary of a run.
///
/// # Panics
/// If the run did not keep its numbers.
pub fn summary(about: &RunDescription<'_>, config: &RunConfig, run: &RunResult) -> Json {
    let mut json = of_run(about, config, run).encode();
    json["status"] = about.status.into();
    json
}

/// The same as a value, with the status that its verdicts give, and without the guarantees, which are the scenario's.
pub(super) fn of_run(about: &RunDescription<'_>, config: &RunConfig, run: &RunResult) -> SummaryOfRun {
    let measured = run.measured.as_ref().expect("a summary is made of runs that kept all numbers");
    let all = Scope::default();
    let windows = config.windows.iter().enumerate().skip(1).filter(|(number, _)| measured.was_open(*number as u32));
    let windows = windows.map(|(number, window)| {
        let scope = Scope { window: number as u32, ..Scope::default() };
        (window.name.clone(), metrics(measured, &scope, |metric| !metric.is_of_the_whole_run()))
    });
    let clients = group_names(config).enumerate().map(|(number, name)| {
        let scope = Scope { client: Some(GroupId(number as u16)), ..Scope::default() };
        (name.into(), metrics(measured, &scope, is_of_a_client))
    });
    let nodes = config.node_names.iter().enumerate().map(|(number, name)| {
        let scope = Scope { nodes: Some(vec![NodeId(number as u32)]), ..Scope::default() };
        (name.clone(), metrics(measured, &scope, is_of_a_node))
    });
    let own = || about.judgements.iter().filter(|judgement| judgement.setting == run.setting);
    SummaryOfRun {
        format: 1,
        scenario: about.scenario.into(),
        seed: run.seed,
        digest: format!("{:032x}", run.end.digest),
        status: Status::of(own(), run.has_broken_step()),
        virtual_ms: with_six_decimals(run.end.ended_at.as_ms()),
        setting: Named(about.setting.to_vec()),
        metrics: metrics(measured, &all, |_| true),
        windows: windows.collect(),
        clients: clients.collect(),
        nodes: nodes.collect(),
        samples: Named(measured.samples(&all)),
        faults: run.end.faults.iter().map(|one| fault(config, one, measured)).collect(),
        steps: run.end.steps.iter().map(|one| step(config, one)).collect(),
        expect: own().map(expectation).collect(),
        properties: about.properties.iter().map(property).collect(),
        notices: [about.notices, &run.end.notices].concat(),
        guarantees: Vec::new(),
    }
}

fn fault(config: &RunConfig, fault: &FaultResult, measured: &Measured) -> FaultOutcome {
    FaultOutcome {
        step: step_name(config, fault.step),
        kind: config.steps.get(fault.step as usize).map_or("fault", |step| kind(&step.action)).into(),
        from_ms: with_six_decimals(fault.from.as_ms()),
        to_ms: fault.to.map(|to| with_six_decimals(to.as_ms())),
        hits: fault.hits,
        failures: Some(measured.failures_during(fault)),
        recovery_ms: measured.recovery_from(fault).map(|took| Value::of(took.number(), Unit::Ms)),
        cut_short: is_cut_short(config, measured, fault),
    }
}

/// How a file writes the action.
fn kind(action: &Action) -> &'static str {
    match action {
        Action::Operation(_) => "operation",
        Action::Inspect(_) => "inspect",
        Action::Fault(fault) => fault.name(),
        Action::Restart(_) => "restart",
        Action::Cleanup(_) => "cleanup",
        Action::Admin { .. } => "membership",
        Action::Run { .. } => "run",
        Action::Repair { .. } => "repair",
        Action::Replicate { .. } => "replicate",
    }
}

fn step(config: &RunConfig, step: &StepResult) -> StepOutcome {
    let is_read = matches!(
        config.steps.get(step.step as usize).map(|step| &step.action),
        Some(Action::Operation(operation)) if operation.kind == ScriptedKind::Get
    );
    StepOutcome {
        step: step_name(config, step.step),
        outcome: step.outcome.map(|outcome| outcome.word().into()),
        values: (is_read || !step.values.is_empty()).then(|| step.values.clone()),
        latency_ms: step.latency.map(|latency| with_six_decimals(latency.as_ms())),
        coordinator: step.coordinator.and_then(|node| config.node_names.get(node.index()).cloned()),
        stale: step.stale,
        held: step.broken.as_ref().map(Vec::is_empty),
        broken: step.broken.clone().unwrap_or_default(),
    }
}

fn expectation(judgement: &Judgement) -> ExpectationOfRun {
    ExpectationOfRun {
        text: judgement.text.clone(),
        value: judgement.value.map(|value| Value::of(Some(value), judgement.unit)),
        unit: judgement.value.map(|_| judgement.unit),
        held: judgement.verdict,
        because: judgement.because.clone(),
        claim: judgement.claim.clone(),
    }
}

fn property(looked: &Inspection) -> PropertyOutcome {
    let (violations, seen) = match &looked.finding {
        Finding::Held => (Some(0), None),
        Finding::Violated { violations, example } => (Some(*violations), Some(example.as_str())),
        Finding::NotJudged(because) => (None, Some(*because)),
    };
    PropertyOutcome {
        name: looked.property.name().into(),
        asserted: looked.not_asserted.is_none(),
        violations,
        because: looked.not_asserted.or(seen).map(String::from),
    }
}
