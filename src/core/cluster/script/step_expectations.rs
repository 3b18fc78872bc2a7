//! Compares the expectations of script steps with answers and with the state of nodes.

use std::collections::BTreeMap;
use std::slice::from_ref;

use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::sort;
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
            sort::ascending(&mut items);
            format!("[{}]", items.join(", "))
        }
        Value::Counter(_) => value.total().to_string(),
    }
}

fn literal_text(config: &RunConfig, literal: &Literal) -> String {
    match literal {
        Literal::Text(text) => config.texts[*text as usize].clone(),
        Literal::Set(items) => {
            let mut items: Vec<&str> = items.iter().map(|&item| config.texts[item as usize].as_str()).collect();
            sort::ascending(&mut items);
            format!("[{}]", items.join(", "))
        }
    }
}

/// Formats literals in the notation of scripts, and sorts them.
fn literal_texts(config: &RunConfig, literals: &[Literal]) -> Vec<String> {
    let mut texts: Vec<String> = literals.iter().map(|literal| literal_text(config, literal)).collect();
    sort::ascending(&mut texts);
    texts
}

/// Formats the values of versions in the notation of scripts, and sorts them. Tombstones are left out.
fn texts(config: &RunConfig, versions: &[Version]) -> Vec<String> {
    let mut texts: Vec<String> = versions
        .iter()
        .filter(|version| *version.value() != Value::Tombstone)
        .map(|version| format_value(config, version.value()))
        .collect();
    sort::ascending(&mut texts);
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
            let known = clock.entry(actor.node()).or_insert(0);
            *known = counter.max(*known);
        }
    }
    clock
}

pub(crate) fn format_node_names(config: &RunConfig, nodes: &[NodeId]) -> String {
    let names: Vec<&str> = nodes.iter().map(|node| config.node_names[node.index()].as_str()).collect();
    format!("[{}]", names.join(", "))
}

/// A client that coordinates its own writes is an actor without a node's name.
pub(crate) fn actor_name(config: &RunConfig, node: NodeId) -> &str {
    config.node_names.get(node.index()).map_or("client", String::as_str)
}

pub(crate) fn format_clock(config: &RunConfig, clock: &BTreeMap<NodeId, u32>) -> String {
    let entries: Vec<String> =
        clock.iter().map(|(node, counter)| format!("{}: {counter}", actor_name(config, *node))).collect();
    format!("{{{}}}", entries.join(", "))
}

fn differs<T: PartialEq>(broken: &mut Vec<String>, what: &str, expected: &T, seen: &T, show: impl Fn(&T) -> String) {
    if expected != seen {
        broken.push(format!("{what}: expected {}, got {}", show(expected), show(seen)));
    }
}

/// Fills in the result of a scripted operation: the values in the response, and each deviation from what the step
/// expects.
pub(crate) fn check_operation_result(config: &RunConfig, result: &mut StepResult, answer: &Siblings) {
    result.values = texts(config, answer);
    let Some(expect) = &config.steps[result.step as usize].expect else { return };
    let mut broken = Vec::new();
    let show = |outcome: &Option<Outcome>| outcome.map_or("none", Outcome::word).to_string();
    differs(&mut broken, "outcome", &expect.outcome.or(Some(Outcome::Ok)), &result.outcome, show);
    if let Some(expected) = &expect.values {
        differs(&mut broken, "values", &literal_texts(config, expected), &result.values, |values| {
            format!("{values:?}")
        });
    }
    if let Some(expected) = &expect.versions {
        judge_versions(config, &mut broken, expected, answer);
    }
    if let Some(expected) = &expect.context {
        let expected: BTreeMap<NodeId, u32> = expected.iter().copied().collect();
        let seen = merged_clock(answer, config.node.versioning.scheme);
        differs(&mut broken, "context", &expected, &seen, |clock| format_clock(config, clock));
    }
    if let Some((least, most)) = expect.latency
        && let Some(latency) = result.latency
        && !(least..=most).contains(&latency)
    {
        let expected = match (least, most) {
            _ if least == most => format!("{least}"),
            (Span::ZERO, _) => format!("at most {most}"),
            (_, Span::MAX) => format!("at least {least}"),
            _ => format!("{least} to {most}"),
        };
        broken.push(format!("latency: expected {expected}, got {latency}"));
    }
    if expect.coordinator.is_some() {
        differs(&mut broken, "coordinator", &expect.coordinator, &result.coordinator, |node| {
            node.map_or("nobody".into(), |node| config.node_names[node.index()].clone())
        });
    }
    if expect.stale.is_some() {
        differs(&mut broken, "stale", &expect.stale, &result.stale, |stale| {
            stale.map_or("unknown".into(), |stale| stale.to_string())
        });
    }
    result.broken = Some(broken);
}

fn judge_versions(config: &RunConfig, broken: &mut Vec<String>, expected: &[ExpectedVersion], answer: &Siblings) {
    let scheme = config.node.versioning.scheme;
    let fits = |expected: &ExpectedVersion, version: &Version| {
        literal_text(config, &expected.value) == format_value(config, version.value())
            && expected.clock.as_ref().is_none_or(|clock| {
                let clock: BTreeMap<NodeId, u32> = clock.iter().copied().collect();
                clock == merged_clock(from_ref(version), scheme)
            })
            && expected
                .dot
                .is_none_or(|(node, counter)| version.dot().actor.node() == node && version.dot().counter == counter)
    };
    let mut left: Vec<&Version> = answer.iter().collect();
    let mut missing = 0;
    for version in expected {
        match left.iter().position(|seen| fits(version, seen)) {
            Some(place) => {
                left.remove(place);
            }
            None => missing += 1,
        }
    }
    if missing > 0 || !left.is_empty() {
        let seen: Vec<String> = answer
            .iter()
            .map(|version| {
                let dot = version.dot();
                let name = actor_name(config, dot.actor.node());
                let clock = format_clock(config, &merged_clock(from_ref(version), scheme));
                format!("{} {clock} dot {name}:{}", format_value(config, version.value()), dot.counter)
            })
            .collect();
        broken.push(format!("versions: missing {missing} of {} expected; got: {}", expected.len(), seen.join("; ")));
    }
}

/// Runs an `run_inspect_step` step. The result lists how the nodes' state deviates from the step's expectation, or describes
/// that state if the step expects nothing.
pub(crate) fn run_inspect_step(env: &mut Environment<'_>, step: u32, what: Inspect) -> StepResult {
    let Some(expect) = &env.config.steps[step as usize].expect else {
        return StepResult { step, values: describe_state(env, what), ..StepResult::default() };
    };
    let mut broken = Vec::new();
    match what {
        Inspect::Key(key) => {
            inspect_copies(env, &mut broken, key, expect);
            if let Some(expected) = &expect.hints {
                inspect_hints(env, &mut broken, key, expected);
            }
            if let Some(expected) = &expect.list {
                let seen = preference_list(env, key, expected.len());
                differs(&mut broken, "list", expected, &seen, |nodes| format_node_names(env.config, nodes));
            }
        }
        Inspect::Node(node) => {
            if let Some(expected) = &expect.members {
                let seen = env.node_placement(node).ring.members().to_vec();
                differs(&mut broken, "members", &sorted(expected), &seen, |nodes| format_node_names(env.config, nodes));
            }
            if let Some(expected) = &expect.suspects {
                let seen: Vec<NodeId> = env.nodes[node.index()].suspects().collect();
                differs(&mut broken, "suspects", &sorted(expected), &seen, |nodes| {
                    format_node_names(env.config, nodes)
                });
            }
        }
    }
    StepResult { step, broken: Some(broken), ..StepResult::default() }
}

/// The first nodes of a key's preference list, as the first node in service sees it.
pub(crate) fn preference_list(env: &mut Environment<'_>, key: KeyId, length: usize) -> Vec<NodeId> {
    let viewer = env.serving.iter().position(|&serves| serves).unwrap_or(0);
    let placement = env.node_placement(NodeId(viewer as u32));
    placement.ring.list(env.shared.keys.segment(key)).iter().take(length).copied().collect()
}

/// Describes in text the values and hints that each node holds for a key, or the members and suspects in a node's view.
pub(crate) fn describe_state(env: &mut Environment<'_>, what: Inspect) -> Vec<String> {
    let config = env.config;
    match what {
        Inspect::Key(key) => {
            let copies = env.nodes[..env.node_count].iter().filter(|node| !node.versions(key).is_empty()).map(|node| {
                let values: Vec<String> =
                    node.versions(key).iter().map(|version| format_value(config, version.value())).collect();
                format!("{} has {}", config.node_names[node.id().index()], values.join(", "))
            });
            let hints = hints_of(env, key).into_iter().map(|(node, owners)| {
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

fn inspect_copies(env: &Environment<'_>, broken: &mut Vec<String>, key: KeyId, expect: &StepExpect) {
    let config = env.config;
    let real = &env.nodes[..env.node_count];
    for (value, copies) in expect.copies.iter().flatten() {
        let wanted = literal_text(config, value);
        let running = real.iter().filter(|node| !env.processes.is_down(node.id()));
        let seen = running.filter(|node| texts(config, node.versions(key)).contains(&wanted)).count() as u32;
        differs(broken, &format!("copies of {wanted}"), copies, &seen, u32::to_string);
    }
    for (node, values) in expect.holders.iter().flatten() {
        let seen = texts(config, real[node.index()].versions(key));
        let what = format!("held by {}", config.node_names[node.index()]);
        differs(broken, &what, &literal_texts(config, values), &seen, |values| format!("{values:?}"));
    }
}

/// Maps each node that holds hints for a key to the replicas that the hints are meant for.
fn hints_of(env: &Environment<'_>, key: KeyId) -> BTreeMap<NodeId, Vec<NodeId>> {
    let mut seen: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    for node in &env.nodes[..env.node_count] {
        for (at, _) in node.hints().iter().filter(|(at, _)| at.key == key) {
            seen.entry(node.id()).or_default().push(at.owner);
        }
    }
    for owners in seen.values_mut() {
        owners.dedup();
    }
    seen
}

fn inspect_hints(env: &Environment<'_>, broken: &mut Vec<String>, key: KeyId, expected: &[(NodeId, Vec<NodeId>)]) {
    let seen = hints_of(env, key);
    let expected = expected.iter().map(|(node, owners)| (*node, sorted(owners))).collect();
    differs(broken, "hints", &expected, &seen, |hints| {
        let name = |node: &NodeId| &env.config.node_names[node.index()];
        let each =
            hints.iter().map(|(node, owners)| format!("{}: {}", name(node), format_node_names(env.config, owners)));
        format!("{{{}}}", each.collect::<Vec<_>>().join(", "))
    });
}

fn sorted(nodes: &[NodeId]) -> Vec<NodeId> {
    let mut nodes = nodes.to_vec();
    nodes.sort_unstable();
    nodes
}
