//! `summary.json` of a run: its numbers, flat where it can be.

use serde_json::{Number, Value as Json, json};

use crate::campaign::expect::Inspection;
use crate::campaign::play::{RunResult, group_names, step_name};
use crate::check::{Finding, Judgement, Verdict};
use crate::cluster::config::{Action, RunConfig, ScriptedKind};
use crate::cluster::outcome::{FaultResult, StepResult};
use crate::kernel::ids::{GroupId, NodeId};
use crate::measure::metrics::{Narrowing, Unit};
use crate::measure::number::plain;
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
    let text = plain(value);
    if matches!(unit, Unit::Count | Unit::Bytes)
        && let Ok(whole) = text.parse::<i64>()
    {
        return json!(whole);
    }
    text.parse::<f64>().ok().and_then(Number::from_f64).map_or(Json::Null, Json::Number)
}

/// A scope's metrics: what has too few samples is `null`, what was not there is missing.
fn metrics(measured: &Measured, scope: &Scope, wanted: impl Fn(&Metric) -> bool) -> Json {
    let values = measured.values(scope, wanted).into_iter();
    values.map(|(metric, value)| (metric.column(), value.number().map(|value| number(value, metric.unit())))).collect()
}

/// What became of an expectation, as files have it: `null` if it was not judged.
pub(crate) fn held(verdict: Verdict) -> Option<bool> {
    match verdict {
        Verdict::Held => Some(true),
        Verdict::Broken => Some(false),
        Verdict::NotJudged => None,
    }
}

/// An object without the fields that have no value.
fn object<const N: usize>(fields: [(&str, Option<Json>); N]) -> Json {
    fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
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
    let measured = run.measured.as_ref().expect("a summary is made of runs that kept all numbers");
    let all = Scope::default();
    let windows = config.windows.iter().enumerate().skip(1).filter(|(number, _)| measured.was_open(*number as u32));
    let windows = windows.map(|(number, window)| {
        let scope = Scope { window: number as u32, ..Scope::default() };
        (window.name.clone(), metrics(measured, &scope, |metric| !metric.is_of_the_whole_run()))
    });
    let clients = group_names(config).enumerate().map(|(number, name)| {
        let scope = Scope { client: Some(GroupId(number as u16)), ..Scope::default() };
        (name, metrics(measured, &scope, is_of_a_client))
    });
    let nodes = config.node_names.iter().enumerate().map(|(number, name)| {
        let scope = Scope { nodes: Some(vec![NodeId(number as u32)]), ..Scope::default() };
        (name.clone(), metrics(measured, &scope, is_of_a_node))
    });
    let notices: Vec<&String> = about.notices.iter().chain(&run.end.notices).collect();
    json!({
        "format": 1,
        "scenario": about.scenario,
        "seed": run.seed,
        "digest": format!("{:032x}", run.end.digest),
        "status": about.status,
        "virtual_ms": number(run.end.ended_at.as_ms(), Unit::Ms),
        "setting": about.setting.iter().cloned().collect::<Json>(),
        "metrics": metrics(measured, &all, |_| true),
        "windows": windows.collect::<Json>(),
        "clients": clients.collect::<Json>(),
        "nodes": nodes.collect::<Json>(),
        "samples": measured.samples(&all).into_iter().collect::<Json>(),
        "faults": faults(config, run, measured),
        "steps": steps(config, run),
        "expect": expect(about, run),
        "properties": properties(about.properties),
        "notices": notices,
    })
}

fn faults(config: &RunConfig, run: &RunResult, measured: &Measured) -> Json {
    let one = |fault: &FaultResult| {
        let recovery = measured.recovery_from(fault);
        object([
            ("step", Some(json!(step_name(config, fault.step)))),
            ("kind", Some(json!(config.steps.get(fault.step as usize).map_or("fault", |step| kind(&step.action))))),
            ("from_ms", Some(number(fault.from.as_ms(), Unit::Ms))),
            ("to_ms", Some(json!(fault.to.map(|to| number(to.as_ms(), Unit::Ms))))),
            ("hits", Some(json!(fault.hits))),
            ("failures", Some(json!(measured.failures_during(fault)))),
            ("recovery_ms", recovery.map(|took| json!(took.number().map(|took| number(took, Unit::Ms))))),
        ])
    };
    run.end.faults.iter().map(one).collect()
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
    }
}

fn steps(config: &RunConfig, run: &RunResult) -> Json {
    let one = |step: &StepResult| {
        let is_read = matches!(
            config.steps.get(step.step as usize).map(|step| &step.action),
            Some(Action::Operation(operation)) if operation.kind == ScriptedKind::Get
        );
        let coordinator = step.coordinator.and_then(|node| config.node_names.get(node.index()));
        object([
            ("step", Some(json!(step_name(config, step.step)))),
            ("outcome", step.outcome.map(|outcome| json!(outcome.word()))),
            ("values", (is_read || !step.values.is_empty()).then(|| json!(step.values))),
            ("latency_ms", step.latency.map(|latency| number(latency.as_ms(), Unit::Ms))),
            ("coordinator", coordinator.map(|node| json!(node))),
            ("stale", step.stale.map(Json::Bool)),
            ("held", step.broken.as_ref().map(|broken| json!(broken.is_empty()))),
            ("broken", step.broken.as_ref().filter(|broken| !broken.is_empty()).map(|broken| json!(broken))),
        ])
    };
    run.end.steps.iter().map(one).collect()
}

fn expect(about: &RunDescription<'_>, run: &RunResult) -> Json {
    let own = about.judgements.iter().filter(|judgement| judgement.setting == run.setting);
    own.map(|judgement| {
        object([
            ("text", Some(json!(judgement.text))),
            ("value", judgement.value.map(|value| number(value, judgement.unit))),
            ("unit", judgement.value.map(|_| json!(judgement.unit.name()))),
            ("held", Some(json!(held(judgement.verdict)))),
            ("because", (!judgement.because.is_empty()).then(|| json!(judgement.because))),
            ("claim", judgement.claim.as_ref().map(|claim| json!(claim))),
        ])
    })
    .collect()
}

/// Properties that were looked at. `because` says why one is not asserted, else what was seen.
fn properties(looked: &[Inspection]) -> Json {
    let one = |looked: &Inspection| {
        let (violations, seen) = match &looked.finding {
            Finding::Held => (Some(0), None),
            Finding::Violated { violations, example } => (Some(*violations), Some(example.as_str())),
            Finding::NotJudged(because) => (None, Some(*because)),
        };
        object([
            ("name", Some(json!(looked.property.name()))),
            ("asserted", Some(json!(looked.not_asserted.is_none()))),
            ("violations", Some(json!(violations))),
            ("because", looked.not_asserted.or(seen).map(|because| json!(because))),
        ])
    };
    looked.iter().map(one).collect()
}
