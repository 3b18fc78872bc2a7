//! An edit that fixes one error in a scenario tree, and the message that describes it.

use serde_json::Value as Json;

use super::examples;
use super::field_suggestions::LIST_ITEM;
use crate::display::pretty_print::format_inline;
use crate::errors::{DecodeError, DecodeErrorKind};
use crate::shorthand::normalize::normalize_at;
use crate::syntax::json::{Node, Origin, Value, child, find_item};
use crate::syntax::schema_cursor::SchemaCursor;

/// The maximum length of a fragment in a message. Longer ones are shown without their nested values.
pub(super) const MAX_FRAGMENT_LEN: usize = 240;

/// An edit that removes the value at `from`, and merges `value` into `to`, which may be the same path.
pub(super) struct Fix {
    pub from: Vec<String>,
    pub to: Vec<String>,
    pub value: Node,
}

impl Fix {
    pub(super) fn replace(path: &[String], value: Node) -> Fix {
        Fix { from: path.into(), to: path.into(), value }
    }

    /// Returns an equivalent fix whose target is a field of an object that exists in `tree`. The missing intermediate
    /// objects are added to the value, with examples for their required fields.
    pub(super) fn with_missing_parents(mut self, tree: &Node, root: &SchemaCursor<'_>) -> Fix {
        if let [list, group, ..] = &mut self.to[..]
            && (list.as_str(), group.as_str()) == ("clients", LIST_ITEM)
            && tree.get(list).and_then(|groups| child(groups, "0")).is_some()
        {
            *group = "0".into();
        }
        while let Some((segment, parent)) = self.to.split_last()
            && self.to != self.from
            && (segment == LIST_ITEM || !node_at(tree, parent).is_some_and(|node| matches!(node.value, Value::Map(_))))
        {
            if segment == LIST_ITEM {
                self.value = Node::new(Value::List(vec![self.value.clone()]), self.value.origin);
            } else {
                self.value = self.value.wrap_in(segment);
                examples::fill_required_fields(&mut self.value, &root.descend_path(parent));
            }
            self.to.pop();
        }
        self
    }

    /// Returns the fixed tree, or `None` if the fix would overwrite something that the user wrote.
    pub(super) fn apply(&self, tree: &Node, schema: &Json) -> Option<Node> {
        let mut tree = tree.clone();
        let mut value = self.value.clone();
        if self.from == self.to {
            *node_at_mut(&mut tree, &self.to)? = value;
            return Some(tree);
        }
        remove(&mut tree, &self.from)?;
        normalize_at(&self.to.join("."), &mut value, schema);
        let (name, parent) = self.to.split_last()?;
        merge(node_at_mut(&mut tree, parent)?, value.wrap_in(name)).then_some(tree)
    }

    pub(super) fn message(&self, error: &DecodeError, tree: &Node) -> String {
        let advice = self.advice(&error.problem.origin, tree);
        if error.kind != DecodeErrorKind::UnknownField {
            // The advice replaces the decoder's own hint.
            return format!("{}; {advice}", error.problem.message.split("; ").next().unwrap_or_default());
        }
        match (self.from.split_last(), self.to.split_last()) {
            (Some((_, old_parent)), Some((name, new_parent)))
                if old_parent == new_parent
                    && node_at(tree, &self.from) == Some(&self.value)
                    && node_at(tree, &self.to).is_none() =>
            {
                format!("unknown field; did you mean `{name}`?")
            }
            _ => format!("unknown field; {advice}"),
        }
    }

    /// Describes what to write, in the syntax of the error's origin: a file, a command-line option or an axis.
    pub(super) fn advice(&self, origin: &Origin, tree: &Node) -> String {
        let Some((name, parent)) = self.to.split_last() else {
            return format!("write `{}`", format_fragment(&self.value));
        };
        if matches!(origin, Origin::Command(_) | Origin::Point { .. }) {
            let mut path = self.to.join(".");
            let mut value = &self.value;
            // Advise setting `clients.0`, because setting `clients` to a list would replace the existing groups.
            if let Value::List(groups) = &value.value
                && let [group] = &groups[..]
                && self.to == ["clients"]
                && tree.get("clients").is_some_and(|existing| child(existing, "0").is_some())
            {
                path += ".0";
                value = group;
            }
            while let Value::Map(entries) = &value.value
                && let [entry] = &entries[..]
                && self.from != self.to
            {
                path = format!("{path}.{}", entry.name);
                value = &entry.node;
            }
            let value = value.as_text().map_or_else(|| format_fragment(value), String::from);
            return format!("set `{path}` to `{value}`");
        }
        let text = match node_at(tree, parent).map(|node| &node.value) {
            Some(Value::List(_)) => format_fragment(&self.value),
            _ => format_fields(&self.value.clone().wrap_in(name)),
        };
        match self.from.split_last() {
            Some((_, old_parent)) if old_parent == self.to => format!("write `{}`", format_fields(&self.value)),
            Some((_, old_parent)) if old_parent != parent && parent.is_empty() => {
                format!("write `{text}` at the top level")
            }
            Some((_, old_parent)) if old_parent != parent => format!("write `{text}` in `{}`", parent.join(".")),
            _ => format!("write `{text}`"),
        }
    }
}

/// Merges `new` into `existing`. Returns false if they conflict. Any value replaces an example, and an override that is
/// not an object replaces any value.
fn merge(existing: &mut Node, new: Node) -> bool {
    let is_override =
        matches!(new.origin, Origin::Command(_) | Origin::Point { .. }) && !matches!(new.value, Value::Map(_));
    let is_replaceable = existing.value == Value::Null || examples::is_example(existing) || is_override;
    // `"on"` and the bare name of a variant are shorthand for an object without fields.
    if is_replaceable || existing.as_text().is_some_and(|word| word == "on" || new.get(word).is_some()) {
        *existing = new;
        return true;
    }
    match (&mut existing.value, new.value) {
        (Value::Number(number), Value::Number(new)) => *number == new,
        (Value::List(list), Value::List(additions)) => {
            list.extend(additions);
            true
        }
        (Value::Map(entries), Value::Map(additions)) => {
            additions.into_iter().all(|entry| match entries.iter_mut().find(|current| current.name == entry.name) {
                Some(current) => merge(&mut current.node, entry.node),
                None => {
                    entries.push(entry);
                    true
                }
            })
        }
        _ => false,
    }
}

pub(super) fn node_at<'a>(tree: &'a Node, path: &[String]) -> Option<&'a Node> {
    path.iter().try_fold(tree, |node, segment| child(node, segment))
}

/// Removes the field at `path`. Returns `None` if its parent is not an object.
pub(super) fn remove(tree: &mut Node, path: &[String]) -> Option<()> {
    let (name, parent) = path.split_last()?;
    let Value::Map(entries) = &mut node_at_mut(tree, parent)?.value else { return None };
    entries.retain(|entry| entry.name != *name);
    Some(())
}

fn node_at_mut<'a>(tree: &'a mut Node, path: &[String]) -> Option<&'a mut Node> {
    path.iter().try_fold(tree, |node, segment| match &mut node.value {
        Value::List(list) => find_item(list, segment).map(|index| &mut list[index]),
        Value::Map(entries) => entries.iter_mut().find(|entry| entry.name == *segment).map(|entry| &mut entry.node),
        _ => None,
    })
}

/// Formats the fields of an object, without its braces.
pub(super) fn format_fields(object: &Node) -> String {
    let Value::Map(entries) = &object.value else { return format_fragment(object) };
    let fields = entries.iter().map(|entry| format!("{}: {}", Json::from(&*entry.name), format_fragment(&entry.node)));
    Vec::from_iter(fields).join(", ")
}

fn format_fragment(node: &Node) -> String {
    match (format_inline(&node.to_json()), &node.value) {
        (text, Value::List(_)) if text.len() > MAX_FRAGMENT_LEN => "[ { … } ]".into(),
        (text, Value::Map(entries)) if text.len() > MAX_FRAGMENT_LEN => {
            let fields = entries.iter().map(|entry| format!("{}: …", Json::from(&*entry.name)));
            format!("{{ {} }}", Vec::from_iter(fields).join(", "))
        }
        (text, _) => text,
    }
}
