//! Cross-field validation of a scenario, which runs before the simulation starts.
//!
//! Each error names the fields or steps that conflict. Findings that are only informational become notices.

mod cluster;
mod dependent_fields;
mod failures;
mod levels;
mod limits;
mod operations;
mod placement;
mod references;
mod sampling;
mod timeline;

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_data::suggestion;
pub(super) use limits::{MAX_KEYS, check_sessions};
pub use limits::{MAX_PARTITIONS, MAX_SESSIONS};
pub(super) use operations::MAX_OPERATIONS;
pub(super) use references::defines_window;
pub(super) use sampling::key_sampling_error;

use super::defaults::spares::ANY_SPARE;
use super::errors::Errors;
use super::name_table::{NameTable, step_indices};
use super::spec::Spec;
use super::syntax::json::{Node, Origin, Value};
use super::values::names::{Select, Selector};

pub(super) const WRITE_COORDINATOR: &str = "cluster.coordination.write_coordinator";

/// Validates one setting, and adds its errors and notices to `cx`.
pub fn check(spec: &Spec, tree: &Node, cx: &mut Errors) {
    if !limits::check_list_lengths(spec, tree, cx) {
        return;
    }
    let name_table = NameTable::of(spec);
    let steps = step_paths(tree, spec.script.len());
    let mut rules =
        RuleChecker { spec, tree, name_table: &name_table, cx, step_paths: steps, step_indices: step_indices(spec) };
    cluster::check(&mut rules);
    placement::check(&mut rules);
    references::check(&mut rules);
    operations::check(&mut rules);
    dependent_fields::check(&mut rules);
    levels::check(&mut rules);
    timeline::check(&mut rules);
    failures::check(&mut rules);
    sampling::check(&mut rules);
    limits::check(&mut rules);
}

/// Returns whether a setting that a program has edited is still valid. It has no file in which to locate errors.
pub fn is_valid(spec: &Spec) -> bool {
    let mut errors = Errors::default();
    check(spec, &Node::empty_map(Origin::Nowhere), &mut errors);
    errors.is_empty()
}

/// Returns the path of each step, using its name or its index in the file. Indices count `null` entries, which the
/// decoded script omits.
fn step_paths(tree: &Node, count: usize) -> Vec<String> {
    let Some(Value::List(list)) = tree.get("script").map(|node| &node.value) else {
        return (0..count).map(|index| format!("script.{index}")).collect();
    };
    let present = list.iter().enumerate().filter(|(_, node)| node.value != Value::Null);
    present.map(|(index, node)| format!("script.{}", super::values::containers::member_name(index, node))).collect()
}

/// The scenario being validated, and the collector for its errors and notices.
struct RuleChecker<'a> {
    spec: &'a Spec,
    tree: &'a Node,
    name_table: &'a NameTable,
    cx: &'a mut Errors,
    step_paths: Vec<String>,
    step_indices: BTreeMap<&'a str, usize>,
}

impl RuleChecker<'_> {
    /// Reports an error at a path.
    fn fail(&mut self, path: impl Into<String>, message: impl Into<String>) {
        self.cx.error_in(self.tree, &path.into(), message);
    }

    /// Records a notice about a path.
    fn notice(&mut self, kind: NoticeKind, path: &str, message: impl AsRef<str>) {
        self.cx.add_notice(Notice::for_field(kind, path, message.as_ref()));
    }

    /// Records a notice that a field is set but has no effect.
    fn warn_unused_field(&mut self, path: &str, message: impl AsRef<str>) {
        self.notice(NoticeKind::IdleField, path, message);
    }

    fn warn_partial_quorum(&mut self, path: &str, message: String) {
        self.notice(NoticeKind::PartialQuorum, path, message);
    }

    /// Reports an error if a count is 0.
    fn require_positive(&mut self, path: impl Into<String>, count: impl Into<u64>) {
        if count.into() == 0 {
            self.fail(path, "must be at least 1, got 0");
        }
    }

    /// Reports an error if a duration is 0, since a run with such a period would never end.
    fn require_nonzero(&mut self, path: impl Into<String>, span: Span) {
        if span == Span::ZERO {
            self.fail(path, "must be longer than 0s");
        }
    }

    /// Returns the name of a step for use in messages.
    fn step_name(&self, index: usize) -> &str {
        self.step_paths[index].trim_start_matches("script.")
    }

    /// Looks up a node by name, and reports an error if it is unknown.
    fn resolve_node(&mut self, path: &str, name: &str) -> Option<usize> {
        let node = self.name_table.node(name);
        if node.is_none() {
            let is_new_member = path.ends_with(".join.node") || path.ends_with(".replace.with");
            if is_new_member && name == ANY_SPARE {
                self.fail(path, format!("no spare nodes are left; {}", spare_hint(self.name_table)));
                return None;
            }
            let hint = if is_new_member && dynamo_sim_data::nearest(name, [ANY_SPARE]).is_some() {
                suggestion(name, [ANY_SPARE])
            } else if is_new_member && self.name_table.nodes.iter().any(|node| !node.member) {
                format!("; write `\"{ANY_SPARE}\"` for any spare node, or name one; {}", spare_hint(self.name_table))
            } else if is_new_member {
                format!("; {}, and write `\"{ANY_SPARE}\"` here", spare_hint(self.name_table))
            } else if let Some(unused_name) = self.suggest_node_for_role(name) {
                format!(
                    "; `roles` accepts only node names, so use a free one, such as `{unused_name}`, both there and in \
                     the script"
                )
            } else {
                suggestion(name, self.name_table.node_names())
            };
            self.fail(path, format!("unknown node {name:?}{hint}"));
        }
        node
    }

    /// If `name` appears in `roles` but is not the name of a node, suggests a node that `roles` does not use yet. Each
    /// such name gets a different suggestion.
    fn suggest_node_for_role(&self, name: &str) -> Option<&str> {
        let places = &self.spec.roles.as_ref()?.places;
        let mut orphans = places.0.iter().filter(|(role, _)| self.name_table.node(role).is_none());
        let index = orphans.position(|(role, _)| role == name)?;
        self.name_table.node_names().filter(|node| places.get(node).is_none()).nth(index)
    }

    /// Reports an error if no node has this name.
    fn require_node(&mut self, path: &str, name: &str) {
        let _ = self.resolve_node(path, name);
    }

    /// Reports unknown names in a selector, and a selector that selects nothing.
    fn check_selector(&mut self, path: &str, selector: &Selector, allow_clients: bool) {
        let errors_before = self.cx.problems().len();
        for (index, term) in selector.0.iter().enumerate() {
            let path = if selector.0.len() > 1 { format!("{path}.{index}") } else { path.to_string() };
            self.check_selector_term(&path, term, allow_clients);
        }
        let nodes = self.name_table.nodes_of(selector);
        let has_clients = !self.name_table.clients_of(selector).is_empty();
        if self.cx.problems().len() == errors_before && nodes.is_some_and(|nodes| nodes.is_empty()) && !has_clients {
            self.fail(path, "the selector matches no nodes or clients");
        }
    }

    fn check_selector_term(&mut self, path: &str, term: &Select, allow_clients: bool) {
        let name_table = self.name_table;
        match term {
            Select::All | Select::Replicas(_) => {}
            Select::Node(name) => match missing_prefix(name_table, name, allow_clients) {
                Some(prefix) => self.fail(path, format!("unknown node \"{name}\"; did you mean `{prefix}:{name}`?")),
                None => self.require_node(path, name),
            },
            Select::Rack(name) if !name_table.racks.iter().any(|(rack, _)| *rack == name.0) => {
                let hint = suggestion(name, name_table.racks.iter().map(|(rack, _)| rack.as_str()));
                self.fail(path, format!("unknown rack \"{name}\"{hint}"));
            }
            Select::Region(name) if !name_table.regions.contains(&name.0) => {
                let hint = suggestion(name, name_table.regions.iter().map(String::as_str));
                self.fail(path, format!("unknown region \"{name}\"{hint}"));
            }
            Select::Rack(_) | Select::Region(_) => {}
            Select::Client(_) | Select::Clients if !allow_clients => {
                let field = path.rsplit('.').find(|name| name.parse::<usize>().is_err()).unwrap_or(path);
                self.fail(path, format!("`{field}` accepts only nodes, not clients, got \"{term}\""));
            }
            Select::Client(name) => {
                let known = || name_table.groups.iter().chain(&name_table.scripted).map(String::as_str);
                if !name_table.groups.contains(&name.0) && name_table.scripted_client_index(name).is_none() {
                    let hint = suggestion(name, known().collect::<Vec<_>>());
                    self.fail(path, format!("unknown client \"{name}\"{hint}"));
                }
            }
            Select::Clients => {}
            Select::Some(count, inner) => {
                self.check_selector_term(path, inner, false);
                let available = name_table.nodes_of(&Selector(vec![(**inner).clone()])).map(|nodes| nodes.len());
                if available.is_some_and(|available| available < *count as usize) {
                    self.fail(
                        path,
                        format!("`{term}` selects more nodes than are available ({})", available.unwrap_or(0)),
                    );
                }
            }
        }
    }
}

/// Returns the prefix that the user probably forgot, such as `rack` for `r1` in place of `rack:r1`. Returns `None` if
/// `name` is a node, or if no prefix fits.
fn missing_prefix(names: &NameTable, name: &str, allow_clients: bool) -> Option<&'static str> {
    if names.node(name).is_some() {
        return None;
    }
    let is_client = names.groups.iter().chain(&names.scripted).any(|client| client == name);
    match names.selector_prefix(name) {
        None if allow_clients && is_client => Some("client"),
        prefix => prefix,
    }
}

/// Formats a hint that lists the spare nodes and explains how to add another.
fn spare_hint(names: &NameTable) -> String {
    let spares: Vec<_> = names.nodes.iter().filter(|node| !node.member).map(|node| node.name.as_str()).collect();
    let how_to_add = format!("to add a spare, set `\"spares\": {}` in `cluster`", spares.len() + 1);
    let spare_list = if spares.is_empty() { String::new() } else { format!(" ({})", truncated_list(spares, 4)) };
    format!("a new member must be a spare node{spare_list}; {how_to_add}")
}
