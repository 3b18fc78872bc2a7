//! Builds the `summary.json` of a single run, keeping its metrics flat where possible.

use dynamo_sim_campaign::StatusExt;
use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::harms::guarantees;
use dynamo_sim_campaign::runs::{
    FaultSpan, RunFacts, RunResult, RunSummaries, ended_during_recovery, unfinished, unfinished_times,
};
use dynamo_sim_campaign::verdicts::{Inspection, OpportunityCheck, expect, in_flight};
use dynamo_sim_campaign::{Campaign, Status};
use dynamo_sim_core::check::{ExpectationResult, PropertyResult, Subject};
use dynamo_sim_core::cluster::{
    Action, Fault, FaultResult, Notice, NoticeKind, RecoveryResult, RunConfig, ScriptedKind, StepResult,
};
use dynamo_sim_core::kernel::{GroupId, NodeId};
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{FilterDimension, Metric, RunMetrics, Scope, Unit};
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_data::encoding::Named;
use dynamo_sim_data::narration::{group_names, step_name};
use dynamo_sim_scenario::Decode;
use dynamo_sim_scenario::analysis::write_spreads;
use dynamo_sim_scenario::spec::Spec;
use serde_json::Value as Json;

use super::expectation_text::ExpectationText;
use super::{
    FaultOutcome, PropertyOutcome, RunExpectation, SingleRunSummary, StepOutcome, Value, round_to_six_decimals,
};
use crate::outcomes::{self, ALL_CLIENTS, CLASSES, Outcome, Window, builder};
use crate::overview::RunOverview;
use crate::settings_table::requested;
use crate::setup::Setup;
use crate::summary::expectation_kind::ExpectationSubject;

/// The contents of a run's summary other than its metrics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunDescription<'a> {
    /// The name of the scenario.
    pub scenario: &'a str,
    /// The setting's `(axis, label)` pairs.
    pub setting: &'a [(String, String)],
    /// The verdicts on the expectations.
    pub judgements: &'a [ExpectationResult],
    /// The properties that the run was checked for.
    pub properties: &'a [Inspection],
}

/// Encodes a number for result files: an integer for counts and bytes, and a decimal otherwise.
pub fn number(value: f64, unit: Unit) -> Json {
    serde_json::json!(Value::new(Some(value), unit))
}

/// Returns the metrics of a scope that `filter` accepts.
pub(crate) fn scope_metrics(measured: &RunMetrics, scope: &Scope, filter: fn(&Metric) -> bool) -> Named<Value> {
    let values = measured.values_where(scope, filter).into_iter();
    values.map(|(metric, value)| (metric.column(), Value::new(value.number(), metric.unit()))).collect()
}

/// Returns whether a metric describes the nodes as a group, and so has no value for a single node.
fn is_cluster_wide_metric(metric: &Metric) -> bool {
    matches!(
        metric,
        Metric::Efficiency(_)
            | Metric::MaxOverMean(_)
            | Metric::RequestImbalance
            | Metric::RequestImbalanceByCapacity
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

fn is_client_metric(metric: &Metric) -> bool {
    let is_global = matches!(metric, Metric::RoutingExtraHops | Metric::RoutingMisrouted | Metric::RoutingRedirects);
    metric.narrowing() == FilterDimension::Client && !is_global
}

fn is_node_metric(metric: &Metric) -> bool {
    metric.narrowing() == FilterDimension::Node && !is_cluster_wide_metric(metric)
}

/// Builds the complete summary of one run of a campaign.
///
/// # Panics
/// Panics if the run did not keep its measurements.
pub fn build_summary(
    campaign: &Campaign,
    notices: &[Notice],
    config: &RunConfig,
    run: &RunResult,
    judgements: &[ExpectationResult],
) -> SingleRunSummary {
    let Campaign { loaded, expectations, .. } = campaign;
    let setting = &loaded.settings[run.setting as usize];
    let values: Vec<_> = setting.values.iter().map(|value| (value.axis.clone(), value.value.label())).collect();
    let properties = &expect::inspections(loaded, expectations, run);
    let description = RunDescription { scenario: &loaded.name, setting: &values, judgements, properties };
    let opportunities = OpportunityCheck { loaded, expectations, merged_fact: &|_, fact| run.fact(fact) };
    let base_summary = build_base_summary(&description, config, run);
    let with_subject = |judgement: &ExpectationResult| RunExpectation {
        subject: expectations.get(judgement.expectation as usize).map(ExpectationSubject::from_expectation),
        words: expectation_text(judgement, campaign, &base_summary),
        decision: Some(opportunities.decision(judgement)),
        ..summarize_expectation(judgement)
    };
    let mut summary = SingleRunSummary {
        expect: judgements.iter().filter(|judgement| judgement.setting == run.setting).map(with_subject).collect(),
        notices: Vec::new(),
        columns: match loaded.show_config.columns[..] {
            [] => Vec::new(),
            _ => requested::run_columns(loaded, &Record::from_run(config, run)),
        },
        figures: loaded.show_config.figures.clone(),
        styles: loaded.show_config.styles.clone(),
        has_show: loaded.show_config.is_declared(),
        tail: super::latency_bands::summarize_run(loaded, run),
        guarantees: guarantees(&setting.spec),
        about: loaded.about.clone(),
        origins: value_origins(&setting.spec),
        assumed_delays: assumed_delays(&setting.spec),
        assumes_one_worker: loaded.assumes_one_worker,
        setup: Some(Setup::new(loaded, &[&setting.spec], &[run.seed])),
        ..base_summary
    };
    if setting.spec.cluster.placement.replicas_policy.is_some() {
        summary.write_spreads = write_spreads(&setting.spec, &mut std::iter::once_with(|| config.layout()));
    }
    // A single run of a sweep covers only part of what the sweep was asked to check.
    if let [_] = loaded.settings[..] {
        let checklist = campaign.checklist(judgements);
        summary.status = checklist.status(summary.status);
        summary.left_out = checklist.omissions;
    }
    let summaries = RunSummaries::from_runs(&campaign.checks, [run.summary()]);
    let bound_notices = in_flight::notices(loaded, expectations, &summaries, judgements);
    summary.add_notices([notices, &run.end.notices, &bound_notices].concat());
    summary.add_notices(failures_notice(&summary.outcomes));
    summary.withdraw_violated_guarantees();
    summary
}

/// Returns a notice if a P99 falls among the failed operations. The terminal then shows their rate, but a program that
/// reads only the metric would see the time that they took to fail.
fn failures_notice(table: &[Outcome]) -> Option<Notice> {
    let whole_run = outcomes::find(table, 0, Window::Whole, ALL_CLIENTS)?;
    let mut rates = Vec::new();
    for class in CLASSES {
        if let Some(rate) = whole_run.marked_failure_rate(class) {
            rates.push(format!("{} of {}s", precise_percent(rate), class.as_str().replace('_', "-")));
        }
    }
    if rates.is_empty() {
        return None;
    }
    let text = format!("{} failed; the stored `latency` metrics include their time to failure", rates.join(" and "));
    Some(Notice::new(NoticeKind::FailedOperations, text))
}

/// Formats an expectation. For a duration that never ended, a single run can report the elapsed time.
fn expectation_text(
    judgement: &ExpectationResult,
    campaign: &Campaign,
    run: &SingleRunSummary,
) -> Option<ExpectationText> {
    let mut text = ExpectationText::from_judgement(judgement, campaign)?;
    if let Subject::Metric { query, versus: None, .. } = &campaign.expectations[judgement.expectation as usize].subject
        && let Some(time) = unfinished::find(&run.unfinished_times, query)
    {
        text.measured = time.label();
    }
    Some(text)
}

pub(crate) fn value_origins(spec: &Spec) -> Named<String> {
    let origin_name = |origin| Decode::encode(origin).as_str().unwrap_or_default().to_string();
    spec.origins.iter().map(|(path, origin)| (path.to_string(), origin_name(origin))).collect()
}

pub(crate) fn assumed_delays(spec: &Spec) -> Vec<String> {
    spec.assumed_delays().into_iter().map(String::from).collect()
}

/// Builds a run's summary with the status from its verdicts. Fields that need the scenario are left empty.
pub(crate) fn build_base_summary(
    description: &RunDescription<'_>,
    config: &RunConfig,
    run: &RunResult,
) -> SingleRunSummary {
    let measured = run.measured.as_ref().expect("a summary is made of runs that kept all numbers");
    let whole_run = Scope::default();
    let windows = config.windows.iter().enumerate().skip(1).filter(|(index, _)| measured.was_open(*index as u32));
    let windows = windows.map(|(index, window)| {
        let scope = Scope { window: index as u32, ..Scope::default() };
        (window.name.clone(), scope_metrics(measured, &scope, |metric| !metric.is_of_the_whole_run()))
    });
    let clients = group_names(config).enumerate().map(|(index, name)| {
        let scope = Scope { client: Some(GroupId(index as u16)), ..Scope::default() };
        (name.into(), scope_metrics(measured, &scope, is_client_metric))
    });
    let nodes = config.node_names.iter().enumerate().map(|(index, name)| {
        let scope = Scope { nodes: Some(vec![NodeId(index as u32)]), ..Scope::default() };
        (name.clone(), scope_metrics(measured, &scope, is_node_metric))
    });
    let judgements = || description.judgements.iter().filter(|judgement| judgement.setting == run.setting);
    let recoveries = if config.awaits_recovery() { &measured.end().recoveries[..] } else { &[] };
    let table = builder::build_run_table(config, measured);
    SingleRunSummary {
        format: 1,
        scenario: description.scenario.into(),
        seed: run.seed,
        digest: format!("{:032x}", run.end.digest),
        status: Status::from_judgements(judgements(), run.has_violated_step()),
        virtual_ms: round_to_six_decimals(run.end.ended_at.as_ms()),
        setting: Named(description.setting.to_vec()),
        metrics: scope_metrics(measured, &whole_run, |_| true),
        windows: windows.collect(),
        clients: clients.collect(),
        nodes: nodes.collect(),
        samples: Named(measured.samples(&whole_run)),
        faults: run.end.faults.iter().map(|span| summarize_fault(config, span, measured, recoveries)).collect(),
        steps: run.end.steps.iter().map(|result| summarize_step(config, result)).collect(),
        expect: judgements().map(summarize_expectation).collect(),
        left_out: Vec::new(),
        properties: description.properties.iter().map(summarize_property).collect(),
        notices: Vec::new(),
        notice_kinds: Default::default(),
        guarantees: Vec::new(),
        write_spreads: Vec::new(),
        about: String::new(),
        origins: Named::default(),
        assumed_delays: Vec::new(),
        assumes_one_worker: false,
        overview: Some(RunOverview::from_run(config, measured, &table)),
        columns: Vec::new(),
        figures: Vec::new(),
        styles: Vec::new(),
        has_show: false,
        tail: None,
        setup: None,
        outcomes: builder::filter_for_storage(table),
        unfinished_times: unfinished_times(config, run, measured),
        replicas: measured.sync_status().map(Into::into),
        script: super::script::run_transcript(config, &run.end),
        shaded: if config.series.is_empty() && measured.end().moves.is_empty() {
            Vec::new()
        } else {
            FaultSpan::collect_from_run(config, measured)
        },
    }
}

fn summarize_fault(
    config: &RunConfig,
    fault: &FaultResult,
    measured: &RunMetrics,
    recoveries: &[RecoveryResult],
) -> FaultOutcome {
    // Use a binary search: recoveries are sorted by start time, and there may be a million.
    let first = recoveries.partition_point(|recovery| Some(recovery.from) < fault.to);
    let mut starting_at_end = recoveries[first..].iter().take_while(|recovery| Some(recovery.from) == fault.to);
    let recovery = starting_at_end.find(|recovery| recovery.step == fault.step);
    let nodes = match config.steps.get(fault.step as usize).map(|step| &step.action) {
        Some(Action::Fault(fault)) if fault.nodes().len() <= 3 => fault.nodes().to_vec(),
        _ => Vec::new(),
    };
    FaultOutcome {
        step: step_name(config, fault.step),
        kind: config.steps.get(fault.step as usize).map_or("fault", |step| action_name(&step.action)).into(),
        from_ms: round_to_six_decimals(fault.from.as_ms()),
        to_ms: fault.to.map(|to| round_to_six_decimals(to.as_ms())),
        hits: fault.hits,
        holds_messages: config.network.connections.is_some()
            && config
                .steps
                .get(fault.step as usize)
                .is_some_and(|step| step.action.is_fault_that(|facts| facts.blocks_messages())),
        loses_data: config.steps.get(fault.step as usize).is_some_and(|step| match step.action {
            Action::Fault(Fault::Crash { disk, .. }) => disk != DiskFate::Kept || config.node.storage.buffer.is_some(),
            _ => false,
        }),
        failures: Some(measured.failures_during(fault) * measured.sample()),
        recovery_ms: measured.recovery_from(fault).map(|duration| Value::new(duration.number(), Unit::Ms)),
        sync_ms: measured.sync_time_after(fault).map(|duration| Value::new(duration.number(), Unit::Ms)),
        cut_short: ended_during_recovery(config, measured, fault),
        recovered_ms: recovery
            .map(|recovery| Value::new(recovery.to.map(|to| to.since(recovery.from).as_ms()), Unit::Ms)),
        nodes: nodes.iter().map(|node| config.node_names[node.index()].clone()).collect(),
        failures_begun_before: measured.failures_begun_before(fault) * measured.sample(),
        in_warmup: fault.from < config.warmup,
    }
}

/// Returns the name of an action in result files.
fn action_name(action: &Action) -> &'static str {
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

fn summarize_step(config: &RunConfig, step: &StepResult) -> StepOutcome {
    let is_read = matches!(
        config.steps.get(step.step as usize).map(|step| &step.action),
        Some(Action::Operation(operation)) if operation.kind == ScriptedKind::Get
    );
    StepOutcome {
        step: step_name(config, step.step),
        outcome: step.outcome.map(|outcome| outcome.word().into()),
        values: (is_read || !step.values.is_empty()).then(|| step.values.clone()),
        latency_ms: step.latency.map(|latency| round_to_six_decimals(latency.as_ms())),
        coordinator: step.coordinator.and_then(|node| config.node_names.get(node.index()).cloned()),
        stale: step.stale,
        held: step.broken.as_ref().map(Vec::is_empty),
        broken: step.broken.clone().unwrap_or_default(),
        inspects: matches!(config.steps.get(step.step as usize).map(|step| &step.action), Some(Action::Inspect(_))),
    }
}

fn summarize_expectation(judgement: &ExpectationResult) -> RunExpectation {
    RunExpectation {
        text: judgement.text.clone(),
        value: judgement.value.map(|value| Value::new(Some(value), judgement.unit)),
        unit: judgement.value.map(|_| judgement.unit),
        held: judgement.verdict,
        decision: None,
        because: judgement.because.clone(),
        claim: judgement.claim.clone(),
        subject: None,
        words: None,
        short_reason: judgement.short_reason(None),
    }
}

fn summarize_property(inspection: &Inspection) -> PropertyOutcome {
    let (violations, detail) = match &inspection.finding {
        PropertyResult::Held => (Some(0), None),
        PropertyResult::Violated { violations, example } => (Some(*violations), Some(example.as_str())),
        PropertyResult::NotJudged(because) => (None, Some(*because)),
    };
    PropertyOutcome {
        name: inspection.property.name().into(),
        asserted: inspection.not_asserted.is_none(),
        violations,
        because: inspection.not_asserted.or(detail).map(String::from),
    }
}
