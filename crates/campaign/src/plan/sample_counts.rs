//! Warns before a run if its load cannot give a percentile the samples that an expectation needs.

use dynamo_sim_core::check::{Expectation, Query, Subject};
use dynamo_sim_core::cluster::{RunConfig, StepTrigger, WindowSpan};
use dynamo_sim_core::kernel::{Dist, SimTime, Span};
use dynamo_sim_core::measure::humanize::{round_significant, with_commas};
use dynamo_sim_core::measure::{MetricOp, OpClass};
use dynamo_sim_core::workload::{Arrival, OperationKind};

use super::Campaign;

impl Campaign {
    /// Returns a warning for each percentile that is expected to have too few samples in the runs of some setting.
    pub fn sample_warnings(&self) -> Vec<String> {
        // The runs of a setting may be combined for a bound from `--require`.
        let expectations = self.expectations.iter().filter(|_| !self.loaded.has_required_bounds());
        let warning = |expectation: &Expectation| {
            let Subject::Metric { query, .. } = &expectation.subject else { return None };
            let needed = Some(query.metric.samples_needed()).filter(|needed| *needed > 1)?;
            let configs =
                expectation.settings.iter().filter_map(|setting| self.config(*setting as usize, self.seeds.0).ok());
            let mut counts = configs.filter_map(|(config, _)| expected_operations(&config, query));
            let count = counts.find(|count| (1.0..needed as f64).contains(count))?;
            Some(format!(
                "`{query}` needs {} samples in each run, but the load gives about {}; {}",
                with_commas(needed),
                with_commas(round_significant(count, 2).min(needed as f64 - 1.0) as u64),
                query.narrow.advice_for_more_samples()
            ))
        };
        expectations.filter_map(warning).collect()
    }
}

/// Returns the mean number of operations behind a latency, or `None` if the configuration does not determine it.
fn expected_operations(config: &RunConfig, query: &Query) -> Option<f64> {
    let OpClass::Single(op) = query.metric.distribution()?.op_class()? else { return None };
    if config.sample > 1 || query.narrow.step.is_some() {
        return None;
    }
    let (from, to) = window_span(config, query.narrow.window.as_deref().unwrap_or("all"))?;
    let mut count = 0.0;
    for group in &config.groups {
        if query.narrow.client.as_ref().is_some_and(|name| *name != group.name) {
            continue;
        }
        let Arrival::Open { rate, phases, .. } = &group.arrival else { return None };
        if !phases.is_empty() {
            return None;
        }
        let active_ns = group.stop.min(to).0.saturating_sub(group.start.max(from).0) as f64;
        let kinds = group.operations_of_arrival().filter(|(kind, _)| includes(*kind, op));
        count += rate * active_ns * kinds.map(|(_, share)| share).sum::<f64>();
    }
    Some(count)
}

fn includes(kind: OperationKind, op: MetricOp) -> bool {
    use OperationKind::{Delete, Get, Put, Remove, Update, WriteThenRead};
    match op {
        MetricOp::Get => matches!(kind, Get | Update | Remove | WriteThenRead),
        MetricOp::Put => matches!(kind, Put | Update | Remove | WriteThenRead),
        MetricOp::Update => matches!(kind, Update | Remove),
        MetricOp::Delete => kind == Delete,
        _ => false,
    }
}

/// Returns the start and the end of a window, or `None` if they depend on the run.
fn window_span(config: &RunConfig, name: &str) -> Option<(SimTime, SimTime)> {
    let end = config.duration.filter(|_| config.after_recovery.is_none())?;
    let mut faults = Vec::new();
    for step in config.steps.iter().filter(|step| step.action.disturbs()) {
        let start = if let StepTrigger::At(at) = step.when { Some(at) } else { None };
        let length =
            if let (Some(Dist::Constant(ns)), None) = (&step.lasts, step.repeat) { Some(Span(*ns)) } else { None };
        faults.push((start, start.zip(length).map(|(start, length)| start + length)));
    }
    let first = faults.iter().map(|(start, _)| *start).min().flatten();
    let last = faults.iter().map(|(_, end)| *end).collect::<Option<Vec<_>>>().and_then(|ends| ends.into_iter().max());
    match config.windows.iter().find(|window| window.name == name)?.span {
        WindowSpan::All => Some((config.warmup, end)),
        WindowSpan::Fixed(from, to) => Some((from, to)),
        WindowSpan::Before => Some((config.warmup, first?)),
        WindowSpan::During => first.zip(last),
        WindowSpan::After => Some((last?, end)),
        WindowSpan::Settle | WindowSpan::Recovery | WindowSpan::Step(_) => None,
    }
}
