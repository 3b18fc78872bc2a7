//! The shrinking passes. Each generates smaller candidates and keeps those that still fail.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::spec::{
    Action, ClientGroup, DistSpec, FailuresKnown, Hedge, LoadBalancer, Mechanism, NodeEntry, Nodes, OrUnlimited,
    RetryPolicy, Ring, Routing, Selector, Spec, Step, Targets,
};
use dynamo_sim_scenario::{NameTable, defaults};

use super::Search;
use super::case::{Case, is_restart_of};
use super::nodes::{self, OrphanPolicy};
use super::script::{self, step_indices, without_steps};

/// Tries 1/8, 2/8, ... 7/8 of the run's duration and keeps the shortest that still fails. Repeats until none does.
pub(super) fn shorten_run(search: &mut Search<'_>) {
    while let Some(end) = search.best.duration {
        let ends = (1..8).map(|eighths| Span(end.0 / 8 * eighths)).filter(|end| end.0 > 0);
        let best = search.best.clone();
        if search.take_first(ends.map(|end| script::truncate(&best, end))).is_none() {
            break;
        }
    }
    // A run without clients ends with its script.
    if search.best.clients.is_empty() {
        search.take(Spec { duration: None, ..search.best.clone() });
    }
}

/// Removes keys, each with all its operations.
pub(super) fn remove_keys(search: &mut Search<'_>) {
    let keys = script::steps_by_key(&search.best);
    if keys.len() < 2 {
        return;
    }
    search.take_away(keys.len(), |original, removed| {
        let indices = removed.iter().flat_map(|key| keys[*key].1.iter().copied()).collect();
        without_steps(original, &indices)
    });
}

/// Removes retries, hedges and client-driven coordination from the client groups, since script steps cannot express
/// them.
pub(super) fn simplify_clients(search: &mut Search<'_>) {
    search.take(map_groups(&search.best, &|group| (group.retries, group.retry_rule) = (0, RetryPolicy::default())));
    search.take(map_groups(&search.best, &|group| group.hedge = Hedge::Never));
    search.take(map_groups(&search.best, &|group| group.failures_known = FailuresKnown::AtOnce));
    let best = search.best.clone();
    search.take_first([true, false].map(|is_ring_aware| {
        map_groups(&best, &|group| {
            if let Routing::ClientDriven(polling) = &group.routing {
                group.routing = if is_ring_aware {
                    Routing::RingAware(polling.clone())
                } else {
                    Routing::LoadBalancer(defaults::<LoadBalancer>())
                };
            }
        })
    }));
}

fn map_groups(spec: &Spec, change: &dyn Fn(&mut ClientGroup)) -> Spec {
    let mut spec = spec.clone();
    spec.clients.iter_mut().for_each(change);
    spec
}

/// Removes client groups, and scripted clients with all their steps.
pub(super) fn remove_clients(search: &mut Search<'_>) {
    search.take_away(search.best.clients.len(), |original, removed| {
        let mut spec = original.clone();
        let mut indices = 0..;
        spec.clients.retain(|_| !indices.next().is_some_and(|index| removed.contains(&index)));
        script::remove_unknown_clients(&mut spec);
        spec
    });
    let clients = script::scripted_clients(&search.best);
    if clients.len() < 2 {
        return;
    }
    search.take_away(clients.len(), |original, removed| {
        let is_removed = |step: &Step| removed.iter().any(|client| step.client.as_ref() == Some(&clients[*client]));
        without_steps(original, &step_indices(original, is_removed))
    });
}

/// Removes faults. A restart is removed with its crash.
pub(super) fn remove_faults(search: &mut Search<'_>) {
    remove_steps(search, |step| step.action.disturbs());
}

/// Removes operations, inspections and rounds of background work.
pub(super) fn remove_operations(search: &mut Search<'_>) {
    remove_steps(search, |step| !step.action.disturbs());
}

fn remove_steps(search: &mut Search<'_>, predicate: impl Fn(&Step) -> bool) {
    let indices: Vec<usize> = step_indices(&search.best, predicate).into_iter().collect();
    search.take_away(indices.len(), |original, removed| {
        let mut removed: BTreeSet<usize> = removed.iter().map(|index| indices[*index]).collect();
        let crashed_nodes: Vec<&Selector> =
            removed.iter().filter_map(|index| crash_targets(&original.script[*index])).collect();
        removed.extend(step_indices(original, |step| crashed_nodes.iter().any(|nodes| is_restart_of(step, nodes))));
        without_steps(original, &removed)
    });
}

/// Returns the nodes that a step crashes.
pub(super) fn crash_targets(step: &Step) -> Option<&Selector> {
    match &step.action {
        Action::Crash(crash) => Some(&crash.nodes),
        _ => None,
    }
}

/// The getter and the setter of a count in a client group.
type CountAccessors = (fn(&ClientGroup) -> Option<u64>, fn(&mut ClientGroup, u64));

const COUNT_ACCESSORS: [CountAccessors; 3] = [
    (|group| Some(u64::from(group.count)), |group, count| group.count = count as u32),
    (|group| group.operations.0, |group, count| group.operations = OrUnlimited(Some(count))),
    (|group| group.keys.count().map(u64::from), |group, count| group.keys.set_count(count as u32)),
];

/// Reduces the number of sessions, operations and keys of each client group.
pub(super) fn shrink_groups(search: &mut Search<'_>) {
    for group in 0..search.best.clients.len() {
        for (get, set) in COUNT_ACCESSORS {
            while let Some(count) = get(&search.best.clients[group]).filter(|count| *count > 1) {
                let best = search.best.clone();
                let smaller = [1, 2, count / 4, count / 2, count - 1].into_iter().filter(|n| *n > 0 && *n < count);
                if search.take_first(smaller.map(|count| with_group_count(&best, group, set, count))).is_none() {
                    break;
                }
            }
        }
        // A group without a limit on its operations runs until the end, so try adding a limit.
        if search.best.clients[group].operations.0.is_none() {
            let best = search.best.clone();
            let limits = [1, 2, 5, 10, 20, 50, 100, 200];
            search.take_first(limits.map(|count| with_group_count(&best, group, COUNT_ACCESSORS[1].1, count)));
        }
    }
}

fn with_group_count(spec: &Spec, group: usize, set: fn(&mut ClientGroup, u64), count: u64) -> Spec {
    let mut spec = spec.clone();
    set(&mut spec.clients[group], count);
    spec
}

/// Removes nodes. That can move keys to other owners and hide the failure, so a second attempt first pins the
/// preference list of one of the most used keys.
pub(super) fn remove_nodes(search: &mut Search<'_>, case: &Case<'_>) {
    if !lists_each_node(&search.best) && !search.take(NameTable::of(&search.best).listed(&search.best)) {
        return;
    }
    flatten_topology(search);
    remove_listed_nodes(search);
    if search.is_spent() || matches!(search.best.cluster.ring, Ring::Owners(_)) {
        return;
    }
    let mut keys = script::steps_by_key(&search.best);
    keys.sort_by_key(|(_, steps)| std::cmp::Reverse(steps.len()));
    let names: Vec<String> = keys.into_iter().map(|(key, _)| key).collect();
    let Some(candidate) = case.prepare(&search.best) else { return };
    let best = search.best.clone();
    let rings = names.iter().take(4).flat_map(|main_key| {
        [names.as_slice(), std::slice::from_ref(main_key)]
            .map(|keys| nodes::with_pinned_owners(&best, &candidate.built.config, main_key, keys))
    });
    if search.take_first(rings).is_some() {
        flatten_topology(search);
        remove_listed_nodes(search);
    }
}

fn lists_each_node(spec: &Spec) -> bool {
    match &spec.cluster.nodes {
        Nodes::List(nodes) => spec.cluster.spares == 0 && nodes.iter().all(|NodeEntry(node)| node.count == 1),
        Nodes::Count(_) => false,
    }
}

/// Tries to put all nodes into one rack and one region.
fn flatten_topology(search: &mut Search<'_>) {
    for field in ["rack", "region"] {
        let list_path = format!("/cluster/{field}s");
        let suffix = format!("/{field}");
        remove_fields(search, |path| {
            path == list_path || path.starts_with("/cluster/nodes/") && path.ends_with(&suffix)
        });
    }
}

/// Removes all fields whose path satisfies `predicate`, if the scenario still fails without them.
pub(super) fn remove_fields(search: &mut Search<'_>, predicate: impl Fn(&str) -> bool) {
    if search.is_spent() {
        return;
    }
    let fields: Vec<String> = search.best.said().into_iter().filter(|path| predicate(path)).collect();
    search.take(search.best.without(&fields));
}

fn remove_listed_nodes(search: &mut Search<'_>) {
    for orphans in [
        OrphanPolicy::Remove,
        OrphanPolicy::RedirectTo(0),
        OrphanPolicy::RedirectTo(1),
        OrphanPolicy::RedirectTo(2),
        OrphanPolicy::LoadBalance,
    ] {
        let names = nodes::names(&search.best);
        search.take_away(names.len(), |original, removed| {
            let removed = removed.iter().map(|node| names[*node].clone()).collect();
            nodes::without_nodes(original, &removed, orphans)
        });
    }
}

/// Shortens faults, and removes endpoints from cuts and link faults.
pub(super) fn shrink_faults(search: &mut Search<'_>) {
    for step_index in step_indices(&search.best, |step| step.action.disturbs()) {
        if search.is_spent() {
            return;
        }
        while let Some(duration) = search.best.script[step_index].for_.filter(|duration| duration.0 > 1_000) {
            let best = search.best.clone();
            let shorter = [duration.0 / 16, duration.0 / 4, duration.0 / 2, duration.0 / 4 * 3].map(|ns| {
                let mut spec = best.clone();
                spec.script[step_index].for_ = Some(Span(ns));
                spec
            });
            if search.take_first(shorter).is_none() {
                break;
            }
        }
        let sizes: Vec<usize> =
            endpoint_selectors(&mut search.best.script[step_index].action).map(|side| side.0.len()).collect();
        let parts = sizes.into_iter().enumerate().filter(|(_, size)| *size > 1);
        let parts: Vec<(usize, usize)> =
            parts.flat_map(|(side, size)| (0..size).map(move |part| (side, part))).collect();
        search.take_away(parts.len(), |original, removed| {
            let mut spec = original.clone();
            // Remove from the back, so that the earlier indices stay valid.
            for (side, part) in removed.iter().rev().map(|index| parts[*index]) {
                let side = endpoint_selectors(&mut spec.script[step_index].action).nth(side)?;
                if side.0.len() > 1 {
                    side.0.remove(part);
                }
            }
            Some(spec)
        });
    }
}

/// Returns the endpoint selectors of a cut or a link fault.
fn endpoint_selectors(action: &mut Action) -> impl Iterator<Item = &mut Selector> {
    let ends = match action.targets_mut() {
        Targets::Links { between, from, to } => Some(between.iter_mut().flatten().chain(from).chain(to)),
        Targets::Nodes(_) | Targets::None => None,
    };
    ends.into_iter().flatten()
}

/// Tries constant network delays, and removing the steps' `draws` fields, which pin their random delays.
pub(super) fn simplify_network(search: &mut Search<'_>) {
    let best = search.best.clone();
    let constant = [1_000_000, 5_000_000, 250_000].map(|ns| {
        let delay = DistSpec::Constant(Span(ns));
        let mut spec = best.clone();
        let network = &mut spec.network;
        for other in [&mut network.within_rack, &mut network.between_regions, &mut network.client] {
            *other = other.take().map(|_| delay.clone());
        }
        network.within_region = delay;
        spec
    });
    if !matches!(best.network.within_region, DistSpec::Constant(_)) {
        search.take_first(constant.clone().map(without_draws).into_iter().chain(constant));
    }
    search.take(without_draws(search.best.clone()));
}

pub(super) fn without_draws(mut spec: Spec) -> Spec {
    for step in &mut spec.script {
        step.draws = None;
    }
    spec
}

/// The fields that set consistency levels. They are the user's question, so they stay.
const LEVEL_FIELDS: [&str; 4] = ["n", "r", "w", "quorum"];

/// Removes as many optional fields from the steps as possible.
pub(super) fn simplify_steps(search: &mut Search<'_>, case: &Case<'_>) {
    minimize_fields(search, |path| match path.split('/').collect::<Vec<_>>()[..] {
        ["", "script", _, name] => ["draws", "picks", "repeat", "plus", "expect"].contains(&name),
        ["", "script", _, "expect", _] => false,
        // A regression test's clients must behave like the user's, or it could still fail after the fix.
        ["", "script", _, _, "context" | "timeout" | "merge"] if case.is_regression_test => false,
        ["", "script", _, _, name] => {
            let needed = ["key", "value", "via", "node", "nodes", "between", "from", "to", "by", "with", "task"];
            !needed.contains(&name) && !LEVEL_FIELDS.contains(&name)
        }
        _ => false,
    });
}

/// Removes as many configuration fields as possible, and switches mechanisms off.
pub(super) fn simplify_config(search: &mut Search<'_>, case: &Case<'_>) {
    let may_change = case.may_change_mechanisms();
    minimize_fields(search, |path| match path.split('/').collect::<Vec<_>>()[..] {
        ["", "network", "within_region"] | ["", "cluster", "nodes" | "ring" | "replication", ..] => false,
        ["", "network"] | ["", "network", "connections" | "reconnect_every", ..] if case.has_store => false,
        ["", "clients", _, name, ..] if LEVEL_FIELDS.contains(&name) => false,
        ["", "warmup" | "measure" | "windows" | "network"] => true,
        // A regression test whose groups had other levels or locations would fail for a different reason.
        ["", "clients", ..] if case.is_regression_test => false,
        // Removing these fields would only increase a group's work.
        ["", "clients", _, "arrival" | "keys" | "operations" | "count" | "mix" | "stop", ..] => false,
        ["", "network" | "measure" | "windows" | "keys" | "clients", _, ..] => true,
        // Removing these fields would restore their defaults, so they are switched off below instead.
        ["", "cluster", "hints" | "read_repair" | "anti_entropy"] => false,
        ["", "cluster", _, ..] => may_change,
        _ => false,
    });
    if may_change {
        let disablers: [fn(&mut Spec); 3] = [
            |spec| spec.cluster.hints = Mechanism::Off,
            |spec| spec.cluster.read_repair = Mechanism::Off,
            |spec| spec.cluster.anti_entropy = Mechanism::Off,
        ];
        for disable in disablers {
            let mut spec = search.best.clone();
            disable(&mut spec);
            search.take(spec);
        }
    }
}

/// Removes as many as possible of the fields whose path satisfies `predicate`.
fn minimize_fields(search: &mut Search<'_>, predicate: impl Fn(&str) -> bool) {
    if search.is_spent() {
        return;
    }
    let mut fields: Vec<String> = search.best.said().into_iter().filter(|path| predicate(path)).collect();
    // Try outer fields first, since removing one also removes the fields inside it.
    fields.sort_by_key(|path| path.matches('/').count());
    search.take_away(fields.len(), |original, removed| original.without(removed.iter().map(|field| &fields[*field])));
}

/// The units to round times to, in nanoseconds, from coarsest to finest.
const ROUNDING_UNITS: [u64; 7] = [1_000_000_000, 100_000_000, 10_000_000, 1_000_000, 100_000, 10_000, 1_000];

/// Rounds times to coarser units, first for all steps together and then for each step.
pub(super) fn round_times(search: &mut Search<'_>) {
    let best = search.best.clone();
    search.take_first(ROUNDING_UNITS.iter().map(|&unit| with_rounded_times(&best, unit, None)));
    for index in 0..search.best.script.len() {
        if search.is_spent() {
            return;
        }
        let best = search.best.clone();
        search.take_first(ROUNDING_UNITS.iter().map(|&unit| with_rounded_times(&best, unit, Some(index))));
    }
}

/// Rounds all times to multiples of `unit`, or only those of the step with index `only_step`.
fn with_rounded_times(spec: &Spec, unit: u64, only_step: Option<usize>) -> Spec {
    let nearest = |span: Span| Span(span.0.saturating_add(unit / 2) / unit * unit);
    let mut spec = spec.clone();
    for group in spec.clients.iter_mut().filter(|_| only_step.is_none()) {
        group.start = nearest(group.start);
    }
    let mut end = Span::ZERO;
    for (index, step) in spec.script.iter_mut().enumerate() {
        if only_step.is_none_or(|only_step| only_step == index) {
            step.at = step.at.map(nearest);
            step.for_ = step.for_.map(|length| nearest(length).max(Span(unit)));
            if let Some(DistSpec::Constant(plus)) = &mut step.plus {
                *plus = nearest(*plus);
            }
        }
        // Each step must begin before the end of the run, and its fault must be over by then.
        let length = step.for_.unwrap_or(Span(1));
        end = end.max(Span(step.at.unwrap_or_default().0.saturating_add(length.0)));
    }
    if let Some(duration) = spec.duration.filter(|duration| only_step.is_none() || end > *duration) {
        spec.duration = Some(Span(duration.max(end).0.div_ceil(unit) * unit));
    }
    spec
}

/// Returns the times at which steps and client groups begin.
fn start_times(spec: &mut Spec) -> impl Iterator<Item = &mut Span> {
    let steps = spec.script.iter_mut().filter_map(|step| step.at.as_mut());
    steps.chain(spec.clients.iter_mut().map(|group| &mut group.start))
}

/// Shortens the gaps between steps by moving all later steps earlier.
pub(super) fn shorten_gaps(search: &mut Search<'_>) {
    let times: BTreeSet<Span> = start_times(&mut search.best.clone()).map(|time| *time).collect();
    let mut total_shift = 0;
    let mut previous = Span::ZERO;
    for time in times {
        if search.is_spent() {
            return;
        }
        let now = Span(time.0 - total_shift);
        let gap = now.0 - previous.0;
        let smaller = [0, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000, gap / 2];
        let smaller: Vec<u64> =
            smaller.into_iter().filter(|new_gap| *new_gap < gap && gap - new_gap >= 1_000_000).collect();
        let best = if !smaller.is_empty() { Some(search.best.clone()) } else { None };
        let accepted = search.take_first(smaller.iter().map(|new_gap| {
            let shift = gap - new_gap;
            let mut spec = best.clone()?;
            for at in start_times(&mut spec).filter(|at| **at >= now) {
                *at = Span(at.0 - shift);
            }
            spec.duration =
                spec.duration.map(|duration| if duration.0 > shift { Span(duration.0 - shift) } else { duration });
            Some(spec)
        }));
        if let Some(index) = accepted {
            total_shift += gap - smaller[index];
        }
        previous = Span(time.0 - total_shift);
    }
}

/// Shortens the time to settle at the end of the run.
pub(super) fn shorten_settle(search: &mut Search<'_>) {
    let best = search.best.clone();
    let settle = best.settle.0;
    let shorter = [0, settle / 16, settle / 4, settle / 2];
    search.take_first(shorter.map(|settle| Spec { settle: Span(settle), ..best.clone() }));
}
