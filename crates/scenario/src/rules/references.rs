//! Validates names: every reference must resolve, and names of the same kind must be unique.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_data::suggestion;

use super::RuleChecker;
use crate::overrides::paths;
use crate::spec::*;
use crate::syntax::json::Value;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    check_keys(rules);
    check_clients(rules);
    for index in 0..rules.spec.script.len() {
        check_step(rules, index);
    }
    check_step_names(rules);
    check_chaos(rules);
    check_windows(rules);
    check_expectations(rules);
}

fn check_keys(rules: &mut RuleChecker<'_>) {
    for (key, spec) in rules.spec.keys.iter() {
        if let Some(first) = &spec.first {
            rules.resolve_node(&format!("keys.{key}.first"), first);
        }
    }
}

fn check_clients(rules: &mut RuleChecker<'_>) {
    let groups = &rules.spec.clients;
    for (index, group) in groups.iter().enumerate() {
        let path = format!("clients.{}", group.name);
        if groups[..index].iter().any(|earlier| earlier.name == group.name) {
            rules.fail(format!("clients.{index}.name"), format!("duplicate client group name \"{}\"", group.name));
        }
        if rules.name_table.scripted_client_index(&group.name).is_some() {
            rules.fail(format!("{path}.name"), format!("\"{}\" is already the name of a scripted client", group.name));
        }
        let location = match &group.location {
            Location::Region(name) => Some(Select::Region(name.clone())),
            Location::Rack(name) => Some(Select::Rack(name.clone())),
            Location::Spread | Location::Nowhere => None,
        };
        if let Location::Rack(name) = &group.location {
            let regions: Vec<&str> = rules
                .name_table
                .racks
                .iter()
                .filter(|(rack, _)| *rack == name.0)
                .map(|(_, region)| region.as_str())
                .collect();
            if regions.len() > 1 {
                let message = format!(
                    "rack \"{name}\" is ambiguous because it exists in the regions {}; specify a region instead",
                    regions.join(", ")
                );
                rules.fail(format!("{path}.location"), message);
            }
        }
        if let Some(location) = location {
            rules.check_selector_term(&format!("{path}.location"), &location, false);
        }
        if let Routing::LoadBalancer(LoadBalancer { among: Among::Of(selector), .. }) = &group.routing {
            rules.check_selector(&format!("{path}.routing.load_balancer.among"), selector, false);
        }
        if let KeyChoice::Only(keys) = &group.keys
            && keys.is_empty()
        {
            rules.fail(format!("{path}.keys.only"), "at least one key is required");
        }
    }
}

fn check_targets(rules: &mut RuleChecker<'_>, action_path: &str, action: &Action) {
    match action.targets() {
        Targets::None => {}
        Targets::Nodes(nodes) => {
            let allows_clients = action.is_fault_that(|facts| facts.skews_clocks);
            rules.check_selector(&format!("{action_path}.nodes"), nodes, allows_clients);
        }
        Targets::Links { between, from, to } => {
            if let Some(between) = between {
                check_fault_groups(rules, action_path, between, action.is_outage());
            }
            if let Some(end) = from {
                rules.check_selector(&format!("{action_path}.from"), end, true);
            }
            if let Some(end) = to {
                rules.check_selector(&format!("{action_path}.to"), end, true);
            }
        }
    }
}

/// Checks the nodes, selectors and other steps that a step refers to.
fn check_step(rules: &mut RuleChecker<'_>, index: usize) {
    let spec = rules.spec;
    let step = &spec.script[index];
    let path = rules.step_paths[index].clone();
    let action = &step.action;
    let action_path = format!("{path}.{}", action.name());
    check_targets(rules, &action_path, action);
    for node in step.ignore_dead_nodes.iter().flatten() {
        rules.require_node(&format!("{path}.ignore_dead_nodes"), node);
    }
    match action {
        Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) => {
            check_operation(rules, &action_path, index)
        }
        Action::Inspect(inspect) => {
            if let Some(node) = &inspect.node {
                rules.require_node(&format!("{action_path}.node"), node);
            }
        }
        Action::Join(admin) | Action::Leave(admin) => {
            rules.resolve_node(&format!("{action_path}.node"), &admin.node);
            if let Some(via) = &admin.via {
                rules.require_node(&format!("{action_path}.via"), via);
            }
        }
        Action::Replace(replace) => {
            rules.resolve_node(&format!("{action_path}.node"), &replace.node);
            rules.resolve_node(&format!("{action_path}.with"), &replace.with);
            if let Some(via) = &replace.via {
                rules.require_node(&format!("{action_path}.via"), via);
            }
        }
        Action::Repair(RepairRanges { with, .. }) => {
            if let Some(with) = with {
                rules.check_selector(&format!("{action_path}.with"), with, false);
            }
        }
        Action::Restart(_) | Action::Cleanup(_) | Action::Replicate(_) | any_fault!() => {}
        Action::Run(run) => {
            rules.resolve_node(&format!("{action_path}.node"), &run.node);
            if let Some(with) = &run.with {
                rules.require_node(&format!("{action_path}.with"), with);
            }
        }
    }
    if let Some(after) = &step.after {
        resolve_earlier_step(rules, &format!("{path}.after"), after, index);
    }
    if let Some(expect) = &step.expect {
        check_expected_nodes(rules, &format!("{path}.expect"), expect);
    }
}

fn check_operation(rules: &mut RuleChecker<'_>, action_path: &str, index: usize) {
    let Some(Operation { key, via, reaches, legs, context, .. }) = rules.spec.script[index].action.operation() else {
        return;
    };
    if let Some(via) = via {
        rules.require_node(&format!("{action_path}.via"), via);
    }
    for (index, node) in reaches.iter().flatten().enumerate() {
        rules.resolve_node(&format!("{action_path}.reaches.{index}"), node);
    }
    let picks = rules.spec.script[index].picks.iter();
    for (field, nodes) in picks.flat_map(|picks| [("asks", &picks.asks), ("forwards_to", &picks.forwards_to)]) {
        let step = action_path.rsplit_once('.').map_or(action_path, |(step, _)| step);
        for (position, node) in nodes.iter().enumerate() {
            rules.resolve_node(&format!("{step}.picks.{field}.{position}"), node);
        }
    }
    for (leg, fate) in legs.iter().flat_map(Map::iter) {
        if let LegFates::ByNode(nodes) = fate {
            for node in nodes.names() {
                rules.require_node(&format!("{action_path}.legs.{leg}.{node}"), node);
            }
        }
    }
    let Some(PutContext::Step(name)) = context else { return };
    let path = format!("{action_path}.context");
    if let Some(source) = resolve_earlier_step(rules, &path, name, index)
        && !rules.spec.script[source].action.is_operation()
    {
        rules.fail(path, format!("step {:?} is not a client operation, so it has no causal context to reuse", name.0));
    } else if let Some(other) = rules.spec.foreign_context_key(&rules.spec.script[index]) {
        let risk = "so it may overwrite versions that no client has read";
        rules.notice(
            NoticeKind::FieldEffect,
            &path,
            format!("this write to {key:?} uses the causal context of a different key, {other:?}, {risk}"),
        );
    }
}

/// Resolves a reference from step `index` to the step `name`, which must come earlier in the script.
fn resolve_earlier_step(rules: &mut RuleChecker<'_>, path: &str, name: &str, index: usize) -> Option<usize> {
    let script = &rules.spec.script;
    let message = match rules.step_indices.get(name) {
        Some(&found) if found < index => return Some(found),
        // Computing a suggestion compares all names, which is wasted work once errors are only being counted.
        _ if rules.cx.is_full() => String::new(),
        Some(&found) if found == index => format!("step {name:?} cannot wait for itself"),
        Some(_) => format!("must refer to an earlier step, but {name:?} comes later in the script"),
        None => {
            let known: Vec<&str> = script[..index].iter().filter_map(|step| step.name.as_deref()).collect();
            format!("unknown step {name:?}{}", suggestion(name, known))
        }
    };
    rules.fail(path, message);
    None
}

/// Checks the groups of a cut or link fault: all names are known, and no node is in two groups.
fn check_fault_groups(rules: &mut RuleChecker<'_>, action_path: &str, between: &[Selector], is_cut: bool) {
    let name_table = rules.name_table;
    let mut first_paths: BTreeMap<String, String> = BTreeMap::new();
    let mut is_deterministic = true;
    for (index, group) in between.iter().enumerate() {
        let path = format!("{action_path}.between.{index}");
        rules.check_selector(&path, group, true);
        let nodes = name_table.nodes_of(group);
        is_deterministic &= nodes.is_some();
        let nodes = nodes.unwrap_or_default().into_iter().map(|node| format!("node {:?}", name_table.nodes[node].name));
        let clients = name_table.clients_of(group).into_iter().map(|client| format!("client {client:?}"));
        for member in nodes.chain(clients).collect::<Vec<_>>() {
            if let Some(first) = first_paths.insert(member.clone(), path.clone()) {
                rules.fail(path.clone(), format!("{member} is also in {first}; the groups must not overlap"));
            }
        }
    }
    if is_cut && is_deterministic && rules.cx.is_empty() {
        let ungrouped: Vec<&str> =
            name_table.node_names().filter(|name| !first_paths.contains_key(&format!("node {name:?}"))).collect();
        if !ungrouped.is_empty() {
            let names = ungrouped.iter().take(8).copied().collect::<Vec<_>>().join(", ");
            let ellipsis = if ungrouped.len() > 8 { " …" } else { "" };
            rules.notice(
                NoticeKind::FieldEffect,
                action_path,
                format!(
                    "these nodes are not on any side of the partition, so they can still reach every node: \
                 {names}{ellipsis}"
                ),
            );
        }
    }
}

fn check_expected_nodes(rules: &mut RuleChecker<'_>, path: &str, expect: &StepExpect) {
    let lists = [("list", &expect.list), ("members", &expect.members), ("suspects", &expect.suspects)];
    for (field, list) in lists {
        for (index, node) in list.iter().flatten().enumerate() {
            rules.resolve_node(&format!("{path}.{field}.{index}"), node);
        }
    }
    if let Some(node) = &expect.coordinator {
        rules.require_node(&format!("{path}.coordinator"), node);
    }
    let context = expect.context.iter().flat_map(Map::names).map(|node| ("context", node));
    let holders = expect.holders.iter().flat_map(Map::names).map(|node| ("holders", node));
    let hints = expect.hints.iter().flat_map(Map::names).map(|node| ("hints", node));
    for (field, node) in context.chain(holders).chain(hints) {
        rules.resolve_node(&format!("{path}.{field}.{node}"), node);
    }
    for (stand_in, owners) in expect.hints.iter().flat_map(Map::iter) {
        for (index, owner) in owners.iter().enumerate() {
            rules.resolve_node(&format!("{path}.hints.{stand_in}.{index}"), owner);
        }
    }
    for (index, version) in expect.versions.iter().flatten().enumerate() {
        let clock = version.clock.iter().flat_map(Map::names);
        for node in clock {
            rules.require_node(&format!("{path}.versions.{index}.clock.{node}"), node);
        }
        if let Some((node, _)) = version.dot.as_deref().and_then(|dot| dot.split_once(':')) {
            rules.resolve_node(&format!("{path}.versions.{index}.dot"), node);
        }
    }
}

fn check_step_names(rules: &mut RuleChecker<'_>) {
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    for (index, step) in rules.spec.script.iter().enumerate() {
        let Some(name) = step.name.as_deref() else { continue };
        if let Some(first) = seen.insert(name, index) {
            rules.fail(rules.step_paths[index].clone(), format!("steps {first} and {index} are both named {name:?}"));
        }
        if RESERVED_WINDOWS.contains(&name) && step.action.may_last() {
            rules.fail(
                format!("{}.name", rules.step_paths[index]),
                format!("the name {name:?} is reserved for a built-in window"),
            );
        }
    }
}

const RESERVED_WINDOWS: [&str; 5] = ["all", "before", "during", "after", "settle"];

fn check_chaos(rules: &mut RuleChecker<'_>) {
    let is_written = |path: &str| paths::get(rules.tree, path).is_some_and(|node| node.value != Value::Null);
    let Some(chaos) = &rules.spec.chaos else {
        if is_written("fault_search") {
            rules.warn_unused_field("fault_search", "has no effect without `chaos`");
        }
        return;
    };
    let classes = chaos.enabled_class_names();
    let expects_faults = classes.len() == 1 || classes.iter().any(|class| is_written(&format!("chaos.{class}.every")));
    if expects_faults && !is_written("chaos.present") && rules.spec.fault_search.is_none() {
        let subject = if let [class] = classes[..] { format!("`{class}`") } else { "each fault class".into() };
        let message = format!("{subject} occurs in only half of the runs; set chaos.present=1 to have it in every run");
        rules.notice(NoticeKind::FieldEffect, "chaos", message);
    }
    if let Some(notice) = crate::spec::Chaos::implicit_classes_notice(rules.tree) {
        rules.notice(NoticeKind::FieldEffect, "chaos", notice);
    }
    for scope in chaos.crash.as_on().iter().flat_map(|crash| crash.scope.as_slice()) {
        let domain = match scope {
            CrashScope::Rack if rules.name_table.racks.len() < 2 => "rack",
            CrashScope::Region if rules.name_table.regions.len() < 2 => "region",
            _ => continue,
        };
        rules.notice(
            NoticeKind::FieldEffect,
            "chaos.crash.scope",
            format!("the cluster has one {domain}, so its crash takes down all nodes"),
        );
    }
    for (class, among, _) in chaos.classes() {
        rules.check_selector(&format!("chaos.{class}.among"), among, matches!(class, "cut" | "link" | "skew"));
    }
}

fn check_windows(rules: &mut RuleChecker<'_>) {
    for (name, window) in rules.spec.windows.iter() {
        let path = format!("windows.{name}");
        if let Err(message) = crate::values::names::parse_name(name) {
            rules.fail(path.clone(), message);
        }
        if RESERVED_WINDOWS.contains(&name) {
            rules.fail(path.clone(), "this name is reserved for a built-in window");
        }
        let has_same_window =
            |step: &&Step| step.name.as_ref().is_some_and(|step| step.0 == name) && defines_window(step);
        if rules.spec.script.iter().any(|step| has_same_window(&step)) {
            rules.fail(path.clone(), "a step with this name already defines a window");
        }
        if window.from >= window.to {
            rules
                .fail(path, format!("the window's end ({}) must be later than its start ({})", window.to, window.from));
        }
    }
}

/// Returns whether a step defines a measurement window, provided that it has a name. Membership changes, repairs and
/// all faults except wipes do.
pub(crate) fn defines_window(step: &Step) -> bool {
    match &step.action {
        Action::Join(_) | Action::Leave(_) | Action::Replace(_) | Action::Repair(_) => true,
        action => action.may_last(),
    }
}

/// Checks the windows, clients, nodes and steps that expectations name.
fn check_expectations(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let numbered = crate::expectations::numbered(rules.tree, &spec.expect);
    for (index, expectation) in numbered {
        let path = format!("expect.{index}");
        let versus = expectation.versus.as_ref();
        let sides = [
            (path.clone(), expectation.window.as_ref(), expectation.client.as_ref(), expectation.node.as_ref()),
            (
                format!("{path}.versus"),
                versus.and_then(|versus| versus.window.as_ref()),
                versus.and_then(|versus| versus.client.as_ref()),
                versus.and_then(|versus| versus.node.as_ref()),
            ),
        ];
        for (path, window, client, node) in sides {
            if let Some(window) = window {
                check_window_exists(rules, &format!("{path}.window"), window);
            }
            if let Some(client) = client {
                rules.check_selector_term(&format!("{path}.client"), &Select::Client(client.clone()), true);
            }
            if let Some(node) = node {
                rules.check_selector(&format!("{path}.node"), node, false);
            }
        }
        if let Some(region) = &expectation.region {
            rules.check_selector_term(&format!("{path}.region"), &Select::Region(region.clone()), false);
        }
        if let Some(name) = expectation.step.as_ref()
            && !spec.has_cases()
        {
            check_fault_exists(rules, &format!("{path}.step"), name);
        }
    }
}

fn check_window_exists(rules: &mut RuleChecker<'_>, path: &str, name: &str) {
    let spec = rules.spec;
    let steps = spec.script.iter().filter(|step| defines_window(step)).filter_map(|step| step.name.as_deref());
    let built_in = RESERVED_WINDOWS.into_iter().chain(["recovery"]);
    let known: Vec<&str> = built_in.chain(steps).chain(spec.windows.names()).collect();
    // In a sweep over `cases`, each case may have its own script, and the window need exist in only one of them.
    // `cases::check` verifies that.
    if known.contains(&name) || spec.has_cases() {
        return;
    }
    let is_step = spec.script.iter().any(|step| step.name.as_deref() == Some(name));
    let message = if is_step {
        format!("step {name:?} has no end time, so it cannot be used as a window; add `for` to the step")
    } else {
        format!("unknown window {name:?}{}", suggestion(name, known))
    };
    rules.fail(path, message);
}

fn check_fault_exists(rules: &mut RuleChecker<'_>, path: &str, name: &str) {
    let faults = rules.spec.script.iter().filter(|step| step.action.disturbs());
    let known: Vec<&str> = faults.filter_map(|step| step.name.as_deref()).collect();
    if !known.contains(&name) {
        rules.fail(path, format!("unknown fault {name:?}{}", suggestion(name, known)));
    }
}
