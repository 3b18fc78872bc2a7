//! Converts random and rolling faults into plain script steps, which reproduce the run without randomness.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{Fault, RunConfig, RunOutcome, StepTrigger, WipeScope, config};
use dynamo_sim_core::kernel::{Dist, NodeId, Span};
use dynamo_sim_core::network::{EndpointSet, PartitionSpec};
use dynamo_sim_core::protocol::Admin as Command;
use dynamo_sim_scenario::build::BuiltRun;
use dynamo_sim_scenario::spec::{
    Action, Admin, Chaos, Crash, Cut, Fraction, LinkFault, Name, NodesOnly, Select, Selector, SignedSpan, Skew, Slow,
    Spec, Step, Targets, Wipe,
};

use super::{case, passes, script};

/// Replaces `chaos` with script steps for the faults of this run. The steps have no names, since random faults are not
/// measurement windows.
///
/// The run stays identical, event by event, with one exception: a `majorities_ring` partition becomes several cuts that
/// begin and end together.
pub fn without_chaos(spec: &Spec, built: &BuiltRun) -> Spec {
    let mut spec = spec.clone();
    spec.fault_search = None;
    if let Some(chaos) = spec.chaos.take() {
        let chaos_steps = &built.config.steps[built.script_steps as usize..];
        spec.script.extend(chaos_steps.iter().flat_map(|step| to_script_steps(&built.config, step, &chaos)));
    }
    spec
}

/// Replaces each timed crash and the later restart of the same nodes by a crash with a duration.
pub(crate) fn merge_restarts_into_crashes(spec: &Spec) -> Spec {
    let mut spec = spec.clone();
    let mut removed = BTreeSet::new();
    for index in 0..spec.script.len() {
        let crash = &spec.script[index];
        let (Some(nodes), Some(crash_time), None) = (passes::crash_targets(crash), crash.at, crash.for_) else {
            continue;
        };
        let mut restart_steps = spec.script.iter().enumerate().filter(|(_, step)| case::is_restart_of(step, nodes));
        let restart = restart_steps.find_map(|(restart_index, step)| {
            let restart_time =
                step.at.filter(|restart_time| *restart_time > crash_time && !removed.contains(&restart_index))?;
            Some((restart_index, Span(restart_time.0 - crash_time.0)))
        });
        if let Some((restart_index, downtime)) = restart {
            removed.insert(restart_index);
            spec.script[index].for_ = Some(downtime);
        }
    }
    if removed.is_empty() { spec } else { script::without_steps(&spec, &removed) }
}

/// Replaces each step that has `in_turn` with one step for each turn of the run that ended in `end`.
pub(crate) fn without_turns(spec: &Spec, built: &BuiltRun, end: &RunOutcome) -> Spec {
    let config = &built.config;
    let mut script = Vec::new();
    for (index, step) in (0..).zip(&spec.script) {
        if step.in_turn.is_none() {
            script.push(step.clone());
            continue;
        }
        for fault in &end.faults {
            let config::Step { turn: Some(turn), action: config::Action::Fault(victims), .. } =
                &config.steps[fault.step as usize]
            else {
                continue;
            };
            if turn.first_step != index {
                continue;
            }
            let mut action = step.action.clone();
            if let Targets::Nodes(nodes) = action.targets_mut() {
                *nodes =
                    to_selector(config, &EndpointSet { nodes: victims.nodes().to_vec(), ..EndpointSet::default() });
            }
            // Steps that wait for the rolling fault wait for its last turn.
            let name = step.name.clone().filter(|_| turn.is_last);
            script.push(Step { name, for_: step.for_, ..Step::at(Span(fault.from.0), action) });
        }
    }
    Spec { script, ..spec.clone() }
}

/// Converts one random fault or membership change into script steps.
fn to_script_steps(config: &RunConfig, step: &config::Step, chaos: &Chaos) -> Vec<Step> {
    let StepTrigger::At(at) = step.when else { unreachable!("chaos names its times") };
    let name = |node: &NodeId| Name(config.node_names[node.index()].clone());
    let actions = match &step.action {
        config::Action::Fault(fault) => fault_actions(config, fault, chaos),
        config::Action::Admin { command: Command::Join(node), via, .. } => {
            vec![Action::Join(Admin { node: name(node), via: Some(name(via)) })]
        }
        config::Action::Admin { command: Command::Leave(node), via, options } => {
            vec![Action::Leave(Admin { node: name(node), via: (!options.prefers_leaver).then(|| name(via)) })]
        }
        other => unreachable!("chaos does no {other:?}"),
    };
    actions
        .into_iter()
        .map(|action| Step { for_: fault_duration(step, &action), ..Step::at(Span(at.0), action) })
        .collect()
}

fn fault_duration(step: &config::Step, action: &Action) -> Option<Span> {
    match step.lasts {
        Some(Dist::Constant(ns)) if action.may_last() => Some(Span(ns)),
        _ => None,
    }
}

fn fault_actions(config: &RunConfig, fault: &Fault, chaos: &Chaos) -> Vec<Action> {
    let nodes =
        |nodes: &[NodeId]| to_selector(config, &EndpointSet { nodes: nodes.to_vec(), ..EndpointSet::default() });
    vec![match fault {
        Fault::Crash { nodes: ids, disk, announced, silent } => Action::Crash(
            Crash { nodes: nodes(ids), written_disk: None, announced: *announced, silent: *silent }.with_disk(*disk),
        ),
        Fault::Wipe { nodes: ids, what } => {
            let fraction = match what {
                WipeScope::All => None,
                WipeScope::Fraction(fraction) => Some(Fraction(*fraction)),
                WipeScope::Keys(_) => unreachable!("chaos names no keys"),
            };
            Action::Wipe(Wipe { nodes: nodes(ids), keys: None, fraction })
        }
        Fault::Pause { nodes: ids } => Action::Pause(NodesOnly { nodes: nodes(ids) }),
        Fault::Slow { nodes: ids, storage, network } => {
            Action::Slow(Slow { nodes: nodes(ids), storage: *storage, network: *network })
        }
        Fault::Skew { nodes, clients, by } => {
            let ends = EndpointSet { nodes: nodes.clone(), groups: clients.clone(), ..EndpointSet::default() };
            Action::Skew(Skew { nodes: to_selector(config, &ends), by: SignedSpan(*by) })
        }
        Fault::Cut(specs) => {
            let cut = |spec: &PartitionSpec| {
                let (between, from, to) = cut_fields(config, spec);
                Action::Cut(Cut { between, from, to })
            };
            return to_two_sided_cuts(specs).iter().map(cut).collect();
        }
        Fault::Link { ends: spec, degrade } => {
            let (between, from, to) = cut_fields(config, spec);
            Action::Link(LinkFault {
                between,
                from,
                to,
                loss: Some(Fraction(degrade.loss)),
                duplicate: Some(Fraction(degrade.duplicate)),
                slower: Some(degrade.slower).filter(|slower| *slower != 1.0),
                // The extra delay is sampled per message, so its distribution is copied from the scenario.
                extra: chaos.link.as_on().and_then(|link| link.extra.clone()),
            })
        }
        other => unreachable!("chaos draws no {other:?}"),
    }]
}

/// Rewrites a `majorities_ring` partition, in which each node reaches only its nearest neighbours, as a few two-sided
/// cuts. Each cut separates one node from the nodes that it cannot reach, except for pairs that an earlier cut covers.
/// Other partitions are returned unchanged.
fn to_two_sided_cuts(specs: &[PartitionSpec]) -> Vec<PartitionSpec> {
    let mut unreachable: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    for spec in specs {
        match spec {
            PartitionSpec::OneWay { from, to } if specs.len() > 1 && from.groups.is_empty() && to.groups.is_empty() => {
                unreachable.insert(from.nodes[0], to.nodes.clone());
            }
            _ => return specs.to_vec(),
        }
    }
    let mut cuts = Vec::new();
    while let Some((&node, others)) =
        unreachable.iter().filter(|(_, others)| !others.is_empty()).max_by_key(|(_, peers)| peers.len())
    {
        let others = others.clone();
        let set = |nodes: &[NodeId]| EndpointSet { nodes: nodes.to_vec(), ..EndpointSet::default() };
        cuts.push(PartitionSpec::Between(vec![set(&[node]), set(&others)]));
        unreachable.remove(&node);
        for other in &others {
            if let Some(their_peers) = unreachable.get_mut(other) {
                their_peers.retain(|peer| *peer != node);
            }
        }
    }
    cuts
}

/// Returns the `between`, `from` and `to` fields of a step for this cut.
fn cut_fields(config: &RunConfig, spec: &PartitionSpec) -> (Option<Vec<Selector>>, Option<Selector>, Option<Selector>) {
    match spec {
        PartitionSpec::Between(groups) => {
            (Some(groups.iter().map(|group| to_selector(config, group)).collect()), None, None)
        }
        PartitionSpec::OneWay { from, to } => (None, Some(to_selector(config, from)), Some(to_selector(config, to))),
    }
}

/// Converts a set of endpoints into a selector that names them.
fn to_selector(config: &RunConfig, ends: &EndpointSet) -> Selector {
    let nodes = ends.nodes.iter().map(|node| Select::Node(Name(config.node_names[node.index()].clone())));
    let groups = ends.groups.iter().map(|id| Select::Client(Name(group_name(config, id.index()))));
    let regions = ends.regions.iter().map(|region| Select::Region(Name(config.region_names[*region as usize].clone())));
    Selector(nodes.chain(groups).chain(regions).collect())
}

fn group_name(config: &RunConfig, group: usize) -> String {
    match config.groups.get(group) {
        Some(group) => group.name.clone(),
        None => config.scripted[group - config.groups.len()].clone(),
    }
}
