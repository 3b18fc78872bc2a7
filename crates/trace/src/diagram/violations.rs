//! Collects the violations that a diagram marks: violated properties and failed step expectations.

use std::collections::BTreeSet;

use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_core::check::PropertyResult;
use dynamo_sim_core::cluster::{Action, Inspect, RunConfig, Step};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, SimTime};
use dynamo_sim_data::narration::TraceFormatter;

use crate::recording::{Operation, Recording};

#[derive(Clone, Debug)]
pub struct Violation {
    /// The time of the violation, which is the end of the run if the final state shows it.
    pub at: SimTime,
    pub keys: BTreeSet<KeyId>,
    pub nodes: Vec<NodeId>,
    /// The name of the property or step.
    pub subject: String,
    pub example: String,
    /// The step whose expectation failed.
    step: Option<u32>,
    /// The operation that the example names.
    operation: Option<OpId>,
}

impl Violation {
    /// Returns the name by which this violation mentions the operation, if it does.
    pub fn operation_name(&self, operation: &Operation, names: TraceFormatter<'_>) -> Option<String> {
        match self.step {
            Some(step) => (operation.step == Some(step)).then(|| names.step(step)),
            None => (self.operation == Some(operation.id)).then(|| names.op(operation.id, None)),
        }
    }
}

/// Returns the first violation of each checked property, and every step whose expectation failed.
pub fn collect_violations(recording: &Recording, config: &RunConfig, run: &RunResult) -> Vec<Violation> {
    let names = TraceFormatter { config };
    let mut found = Vec::new();
    for (property, finding) in &run.findings {
        let PropertyResult::Violated { example, .. } = finding else { continue };
        let site = run.end.violations.get(property.name()).cloned().unwrap_or_default();
        found.push(Violation {
            at: site.at.unwrap_or(recording.end),
            keys: site.keys.into_iter().collect(),
            nodes: site.nodes,
            subject: property.name().into(),
            example: site.description.unwrap_or_else(|| example.clone()),
            step: None,
            operation: site.operation,
        });
    }
    for result in &run.end.steps {
        let Some(deviations) = result.broken.as_ref().filter(|deviations| !deviations.is_empty()) else { continue };
        let operation = recording.operations.iter().find(|operation| operation.step == Some(result.step));
        let started_at = recording.steps.iter().find(|(_, step)| *step == result.step).map(|(time, _)| *time);
        let key = match config.steps[result.step as usize].action {
            Action::Inspect(Inspect::Key(key)) => Some(key),
            _ => operation.map(|operation| operation.key),
        };
        found.push(Violation {
            at: operation.map_or(started_at, |operation| operation.ended_at).unwrap_or(recording.end),
            keys: key.into_iter().collect(),
            nodes: mentioned_nodes(&config.steps[result.step as usize]),
            subject: format!("step {}", names.step(result.step)),
            example: deviations.join("; "),
            step: Some(result.step),
            operation: None,
        });
    }
    found
}

/// Returns the nodes that a step inspects or that its expectation names.
fn mentioned_nodes(step: &Step) -> Vec<NodeId> {
    let mut nodes = if let Action::Inspect(Inspect::Node(node)) = step.action { vec![node] } else { Vec::new() };
    if let Some(expect) = &step.expect {
        nodes.extend(expect.coordinator);
        nodes.extend(expect.holders.iter().flatten().map(|(node, _)| node));
        nodes.extend(expect.hints.iter().flatten().map(|(node, _)| node));
    }
    nodes
}
