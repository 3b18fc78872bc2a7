//! Translates nodes that are given by number, as in `[0, 1, 2]`, into the names of the cluster's nodes.

use dynamo_sim_core::measure::humanize::truncated_list;
use serde_json::Value as Json;

use super::Fixer;
use super::fix::{Fix, MAX_FRAGMENT_LEN, node_at};
use crate::display::pretty_print::format_inline;
use crate::errors::DecodeError;
use crate::syntax::json::{Node, Value};

/// The fields, other than selectors, whose names refer to nodes.
const NODE_FIELDS: [&str; 7] = ["sets", "owners", "seeds", "via", "node", "with", "first"];

impl Fixer<'_> {
    /// Returns whether `error` is about a number in place of the name of a node.
    pub(super) fn is_node_number(&self, error: &DecodeError) -> bool {
        if !node_at(&self.tree, &error.segments).is_some_and(|node| matches!(node.value, Value::Number(_))) {
            return false;
        }
        let field = self.enclosing_field(&error.segments);
        let cursor = self.root.descend_path(&error.segments);
        let is_selector = cursor.is_type("Selector") || self.root.descend_path(field).is_type("Selector");
        let is_node_name = cursor.is_type("Name") && field.last().is_some_and(|name| NODE_FIELDS.contains(&&**name));
        (is_selector || is_node_name) && self.cluster_names().is_some()
    }

    /// Returns `path` without the list indices at its end.
    fn enclosing_field<'p>(&self, mut path: &'p [String]) -> &'p [String] {
        while let Some((_, parent)) = path.split_last()
            && node_at(&self.tree, parent).is_some_and(|node| matches!(node.value, Value::List(_)))
        {
            path = parent;
        }
        path
    }

    /// Returns a fix that names all numbered nodes in the field around `path`. They are fixed together, because a 0
    /// among them shifts the meaning of the others.
    pub(super) fn name_nodes(&self, path: &[String]) -> Option<Fix> {
        let field = self.enclosing_field(path);
        let written = node_at(&self.tree, field)?;
        let table = self.cluster_names()?;
        let names: Vec<&str> = table.node_names().collect();
        let numbered = written.to_json();
        let named = with_names(&numbered, &names, u64::from(!contains_zero(&numbered)))?;
        if format_inline(&named).len() > MAX_FRAGMENT_LEN {
            return None;
        }
        Some(Fix::replace(field, Node::from_json(&named, &written.origin)))
    }

    /// Returns the message for a node's number that [`Fixer::name_nodes`] cannot translate.
    pub(super) fn node_number_message(&self, error: &DecodeError) -> Option<String> {
        if !self.is_node_number(error) {
            return None;
        }
        let table = self.cluster_names()?;
        let problem = error.problem.message.split("; ").next()?;
        Some(format!("{problem}; use the name of a node: {}", truncated_list(table.node_names(), 6)))
    }
}

fn contains_zero(value: &Json) -> bool {
    match value {
        Json::Array(items) => items.iter().any(contains_zero),
        _ => value.as_u64() == Some(0),
    }
}

/// Replaces each number by a name, where the number `first` means the first name. Fails if one is out of range.
fn with_names(value: &Json, names: &[&str], first: u64) -> Option<Json> {
    match value {
        Json::Array(items) => items.iter().map(|item| with_names(item, names, first)).collect(),
        Json::Number(number) => {
            let index = usize::try_from(number.as_u64()? - first).ok()?;
            Some(Json::from(*names.get(index)?))
        }
        _ => Some(value.clone()),
    }
}
