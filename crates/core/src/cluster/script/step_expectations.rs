//! Checks the expectations of script steps against responses and node state, and formats values and clocks in script
//! notation.

use std::collections::BTreeMap;
use std::slice::from_ref;

use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::quote;
use crate::kernel::time::Span;
use crate::protocol::operation::Outcome;
use crate::version::{Scheme, Siblings, Value, Version};

use crate::cluster::config::{ExpectedVersion, Inspect, RunConfig, StepExpect};
use crate::cluster::environment::Environment;
use crate::cluster::known_keys::Literal;
use crate::cluster::outcome::StepResult;

/// Formats a value in the notation of scripts.
pub(crate) fn format_value(config: &RunConfig, value: &Value) -> String {
    match value {
        Value::Tombstone => "deleted".into(),
        Value::Blob(number) => format!("#{number}"),
        Value::Text(text) => config.texts[*text as usize].clone(),
        Value::Set(_) => {
            let name = |item: u32| config.texts.get(item as usize).cloned().unwrap_or_else(|| format!("#{item}"));
            let mut items: Vec<String> = value.items().iter().map(|&item| name(item)).collect();
            items.sort();
            format!("[{}]", items.join(", "))
        }
        Value::Counter(_) => value.total().to_string(),
    }
}

fn format_literal(config: &RunConfig, literal: &Literal) -> String {
    match literal {
        Literal::Text(text) => config.texts[*text as usize].clone(),
        Literal::Set(items) => {
            let mut items: Vec<&str> = items.iter().map(|&item| config.texts[item as usize].as_str()).collect();
            items.sort();
            format!("[{}]", items.join(", "))
        }
    }
}

/// Formats literals in the notation of scripts, and sorts them.
fn format_literals(config: &RunConfig, literals: &[Literal]) -> Vec<String> {
    let mut texts: Vec<String> = literals.iter().map(|literal| format_literal(config, literal)).collect();
    texts.sort();
    texts
}

/// Formats the values of versions in the notation of scripts, and sorts them. Tombstones are left out.
fn format_live_values(config: &RunConfig, versions: &[Version]) -> Vec<String> {
    let mut texts: Vec<String> = versions
        .iter()
        .filter(|version| *version.value() != Value::Tombstone)
        .map(|version| format_value(config, version.value()))
        .collect();
    texts.sort();
    texts
}

/// Merges the clocks of versions into the form that scripts use: the greatest counter of each node, over all of the
/// node's epochs.
pub(crate) fn merged_clock(versions: &[Version], scheme: Scheme) -> BTreeMap<NodeId, u32> {
    let mut clock = BTreeMap::new();
    for version in versions {
        let past = version.clock().entries().iter().map(|entry| (entry.actor, entry.counter));
        // The clock of a dotted version holds only its causal past, so the dot must be added.
        let dot = if scheme == Scheme::Dotted { Some((version.dot().actor, version.dot().counter)) } else { None };
        for (actor, counter) in past.chain(dot) {
            let max_counter = clock.entry(actor.node()).or_insert(0);
            *max_counter = counter.max(*max_counter);
        }
    }
    clock
}

pub(crate) fn format_node_names(config: &RunConfig, nodes: &[NodeId]) -> String {
    let names: Vec<&str> = nodes.iter().map(|node| config.node_names[node.index()].as_str()).collect();
    format!("[{}]", names.join(", "))
}

/// Returns the name of a clock's actor: the node's name, or `client` for a client that coordinates its own writes.
pub(crate) fn actor_name(config: &RunConfig, node: NodeId) -> &str {
    config.node_names.get(node.index()).map_or("client", String::as_str)
}

pub(crate) fn format_clock(config: &RunConfig, clock: &BTreeMap<NodeId, u32>) -> String {
    let entries: Vec<String> =
        clock.iter().map(|(node, counter)| format!("{}: {counter}", actor_name(config, *node))).collect();
    format!("{{{}}}", entries.join(", "))
}

fn check_equal<T: PartialEq>(
    mismatches: &mut Vec<String>,
    label: &str,
    expected: &T,
    actual: &T,
    display: impl Fn(&T) -> String,
) {
    if expected != actual {
        mismatches.push(format!("{label}: expected {}, got {}", display(expected), display(actual)));
    }
}

fn quote_all(values: &[String]) -> String {
    format!("[{}]", Vec::from_iter(values.iter().map(|value| quote(value))).join(", "))
}

/// Fills in the result of a scripted operation: the values in the response, and each deviation from what the step
/// expects.
pub(crate) fn check_operation_result(config: &RunConfig, result: &mut StepResult, response: &Siblings) {
    result.values = format_live_values(config, response);
    let Some(expect) = &config.steps[result.step as usize].expect else { return };
    let mut mismatches = Vec::new();
    let display = |outcome: &Option<Outcome>| outcome.map_or("none", Outcome::word).to_string();
    check_equal(&mut mismatches, "outcome", &expect.outcome.or(Some(Outcome::Ok)), &result.outcome, display);
    if let Some(expected) = &expect.values {
        check_equal(&mut mismatches, "values", &format_literals(config, expected), &result.values, |values| {
            quote_all(values)
        });
    }
    if let Some(expected) = &expect.versions {
        check_versions(config, &mut mismatches, expected, response);
    }
    if let Some(expected) = &expect.context {
        let expected: BTreeMap<NodeId, u32> = expected.iter().copied().collect();
        let actual = merged_clock(response, config.node.versioning.scheme);
        check_equal(&mut mismatches, "context", &expected, &actual, |clock| format_clock(config, clock));
    }
    if let Some((min_latency, max_latency)) = expect.latency
        && let Some(latency) = result.latency
        && !(min_latency..=max_latency).contains(&latency)
    {
        let expected = match (min_latency, max_latency) {
            _ if min_latency == max_latency => format!("{min_latency}"),
            (Span::ZERO, _) => format!("at most {max_latency}"),
            (_, Span::MAX) => format!("at least {min_latency}"),
            _ => format!("{min_latency} to {max_latency}"),
        };
        mismatches.push(format!("latency: expected {expected}, got {latency}"));
    }
    if expect.coordinator.is_some() {
        check_equal(&mut mismatches, "coordinator", &expect.coordinator, &result.coordinator, |node| {
            node.map_or("nobody".into(), |node| config.node_names[node.index()].clone())
        });
    }
    if expect.stale.is_some() {
        check_equal(&mut mismatches, "stale", &expect.stale, &result.stale, |stale| {
            stale.map_or("unknown".into(), |stale| stale.to_string())
        });
    }
    result.broken = Some(mismatches);
}

fn check_versions(config: &RunConfig, mismatches: &mut Vec<String>, expected: &[ExpectedVersion], response: &Siblings) {
    let scheme = config.node.versioning.scheme;
    let is_match = |expected: &ExpectedVersion, version: &Version| {
        format_literal(config, &expected.value) == format_value(config, version.value())
            && expected.clock.as_ref().is_none_or(|clock| {
                let clock: BTreeMap<NodeId, u32> = clock.iter().copied().collect();
                clock == merged_clock(from_ref(version), scheme)
            })
            && expected
                .dot
                .is_none_or(|(node, counter)| version.dot().actor.node() == node && version.dot().counter == counter)
    };
    let mut unmatched: Vec<&Version> = response.iter().collect();
    let mut missing = Vec::new();
    for version in expected {
        match unmatched.iter().position(|actual| is_match(version, actual)) {
            Some(index) => {
                unmatched.remove(index);
            }
            None => missing.push(format_literal(config, &version.value)),
        }
    }
    if !missing.is_empty() || !unmatched.is_empty() {
        let actual: Vec<String> = response
            .iter()
            .map(|version| {
                let dot = version.dot();
                let name = actor_name(config, dot.actor.node());
                let clock = format_clock(config, &merged_clock(from_ref(version), scheme));
                format!("{} (clock {clock}, dot {name}:{})", format_value(config, version.value()), dot.counter)
            })
            .collect();
        let values = if missing.is_empty() { String::new() } else { format!(" ({})", missing.join("; ")) };
        mismatches.push(format!(
            "versions: missing {} of {} expected{values}, got [{}]",
            missing.len(),
            expected.len(),
            actual.join("; ")
        ));
    }
}

/// Runs an `inspect` step. The result lists how the nodes' state deviates from the step's expectation, or describes
/// that state if the step has no expectation.
pub(crate) fn run_inspect_step(env: &mut Environment<'_>, step: u32, target: Inspect) -> StepResult {
    let Some(expect) = &env.config.steps[step as usize].expect else {
        return StepResult { step, values: describe_state(env, target), ..StepResult::default() };
    };
    let mut mismatches = Vec::new();
    match target {
        Inspect::Key(key) => {
            check_replicas(env, &mut mismatches, key, expect);
            if let Some(expected) = &expect.hints {
                check_hints(env, &mut mismatches, key, expected);
            }
            if let Some(expected) = &expect.list {
                let actual = preference_list(env, key, expected.len());
                check_equal(&mut mismatches, "list", expected, &actual, |nodes| format_node_names(env.config, nodes));
            }
        }
        Inspect::Node(node) => {
            if let Some(expected) = &expect.members {
                let actual = env.node_placement(node).ring.members().to_vec();
                check_equal(&mut mismatches, "members", &sorted(expected), &actual, |nodes| {
                    format_node_names(env.config, nodes)
                });
            }
            if let Some(expected) = &expect.suspects {
                let actual: Vec<NodeId> = env.nodes[node.index()].suspects().collect();
                check_equal(&mut mismatches, "suspects", &sorted(expected), &actual, |nodes| {
                    format_node_names(env.config, nodes)
                });
            }
        }
    }
    StepResult { step, broken: Some(mismatches), ..StepResult::default() }
}

/// Returns the first `length` nodes of a key's preference list, as seen by the first serving node.
pub(crate) fn preference_list(env: &mut Environment<'_>, key: KeyId, length: usize) -> Vec<NodeId> {
    let viewer = env.serving.iter().position(|&serves| serves).unwrap_or(0);
    let placement = env.node_placement(NodeId(viewer as u32));
    placement.ring.list(env.shared.keys.segment(key)).iter().take(length).copied().collect()
}

/// Describes in text the values and hints that each node holds for a key, or the members and suspects in a node's view.
pub(crate) fn describe_state(env: &mut Environment<'_>, target: Inspect) -> Vec<String> {
    let config = env.config;
    match target {
        Inspect::Key(key) => {
            let copies = env.nodes[..env.node_count].iter().filter(|node| !node.versions(key).is_empty()).map(|node| {
                let values: Vec<String> =
                    node.versions(key).iter().map(|version| format_value(config, version.value())).collect();
                format!("{} has {}", config.node_names[node.id().index()], values.join(", "))
            });
            let hints = hint_holders(env, key).into_iter().map(|(node, owners)| {
                format!("{} has hints for {}", config.node_names[node.index()], format_node_names(config, &owners))
            });
            copies.chain(hints).collect()
        }
        Inspect::Node(node) => {
            let members = env.node_placement(node).ring.members().to_vec();
            let suspects: Vec<NodeId> = env.nodes[node.index()].suspects().collect();
            vec![
                format!("members {}", format_node_names(config, &members)),
                format!("suspects {}", format_node_names(config, &suspects)),
            ]
        }
    }
}

fn check_replicas(env: &Environment<'_>, mismatches: &mut Vec<String>, key: KeyId, expect: &StepExpect) {
    let config = env.config;
    let nodes = &env.nodes[..env.node_count];
    for (value, expected_count) in expect.copies.iter().flatten() {
        let expected_value = format_literal(config, value);
        let running = nodes.iter().filter(|node| !env.processes.is_down(node.id()));
        let actual = running
            .filter(|node| format_live_values(config, node.versions(key)).contains(&expected_value))
            .count() as u32;
        check_equal(mismatches, &format!("replicas storing {expected_value}"), expected_count, &actual, u32::to_string);
    }
    for (node, values) in expect.holders.iter().flatten() {
        let actual = format_live_values(config, nodes[node.index()].versions(key));
        let label = format!("values on {}", config.node_names[node.index()]);
        check_equal(mismatches, &label, &format_literals(config, values), &actual, |values| quote_all(values));
    }
}

/// Maps each node that holds hints for a key to the replicas that the hints are meant for.
fn hint_holders(env: &Environment<'_>, key: KeyId) -> BTreeMap<NodeId, Vec<NodeId>> {
    let mut owners_by_holder: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    for node in &env.nodes[..env.node_count] {
        for (hint_key, _) in node.hints().iter().filter(|(hint_key, _)| hint_key.key == key) {
            owners_by_holder.entry(node.id()).or_default().push(hint_key.owner);
        }
    }
    for owners in owners_by_holder.values_mut() {
        owners.dedup();
    }
    owners_by_holder
}

fn check_hints(env: &Environment<'_>, mismatches: &mut Vec<String>, key: KeyId, expected: &[(NodeId, Vec<NodeId>)]) {
    let actual = hint_holders(env, key);
    let expected = expected.iter().map(|(node, owners)| (*node, sorted(owners))).collect();
    check_equal(mismatches, "hints", &expected, &actual, |hints| {
        let name = |node: &NodeId| &env.config.node_names[node.index()];
        let entries =
            hints.iter().map(|(node, owners)| format!("{}: {}", name(node), format_node_names(env.config, owners)));
        format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
    });
}

fn sorted(nodes: &[NodeId]) -> Vec<NodeId> {
    let mut nodes = nodes.to_vec();
    nodes.sort_unstable();
    nodes
}
