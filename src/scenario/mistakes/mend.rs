//! One change that mends a mistake, and how a message words it.

use serde_json::Value as Json;

use super::examples;
use super::places::MEMBER;
use crate::scenario::errors::{Mistake, MistakeKind};
use crate::scenario::json::{Node, Origin, Value, child, member};
use crate::scenario::layout::inline;
use crate::scenario::shapes::Shapes;
use crate::scenario::spelling::respell_at;

/// A longer fragment is shown without its inner values.
const FRAGMENT_MAX: usize = 240;

/// Removes the value at one path, and merges another value into the same or another path.
pub(super) struct Mend {
    pub from: Vec<String>,
    pub to: Vec<String>,
    pub value: Node,
}

impl Mend {
    pub fn replace(steps: &[String], value: Node) -> Mend {
        Mend { from: steps.into(), to: steps.into(), value }
    }

    /// An equal mend whose target is a field of an object that the tree has. Its value brings the objects between,
    /// with examples for what they require.
    pub fn nested(mut self, tree: &Node, root: &Shapes<'_>) -> Mend {
        if let [list, group, ..] = &mut self.to[..]
            && (list.as_str(), group.as_str()) == ("clients", MEMBER)
            && tree.get(list).and_then(|groups| child(groups, "0")).is_some()
        {
            *group = "0".into();
        }
        while let Some((step, above)) = self.to.split_last()
            && self.to != self.from
            && (step == MEMBER || !node_at(tree, above).is_some_and(|node| matches!(node.value, Value::Map(_))))
        {
            if step == MEMBER {
                self.value = Node::new(Value::List(vec![self.value.clone()]), self.value.origin);
            } else {
                self.value = self.value.under(step);
                examples::complete(&mut self.value, &root.at(above));
            }
            self.to.pop();
        }
        self
    }

    /// The mended tree; `None` if the mend would overwrite something that the user wrote.
    pub fn applied_to(&self, tree: &Node, schema: &Json) -> Option<Node> {
        let mut tree = tree.clone();
        let mut value = self.value.clone();
        if self.from == self.to {
            *node_at_mut(&mut tree, &self.to)? = value;
            return Some(tree);
        }
        remove(&mut tree, &self.from)?;
        respell_at(&self.to.join("."), &mut value, schema);
        let (name, above) = self.to.split_last()?;
        merge(node_at_mut(&mut tree, above)?, value.under(name)).then_some(tree)
    }

    pub fn message(&self, mistake: &Mistake, tree: &Node) -> String {
        let advice = self.advice(&mistake.problem.origin, tree);
        if mistake.kind != MistakeKind::UnknownField {
            // The advice takes the place of the decoder's own hint.
            return format!("{}; {advice}", mistake.problem.message.split("; ").next().unwrap_or_default());
        }
        match (self.from.split_last(), self.to.split_last()) {
            (Some((_, here)), Some((name, there)))
                if here == there
                    && node_at(tree, &self.from) == Some(&self.value)
                    && node_at(tree, &self.to).is_none() =>
            {
                format!("unknown field; did you mean `{name}`?")
            }
            _ => format!("unknown field; {advice}"),
        }
    }

    /// What to write, as the source of the mistake spells it: a file, an option or an axis.
    pub fn advice(&self, origin: &Origin, tree: &Node) -> String {
        let Some((name, above)) = self.to.split_last() else { return format!("write `{}`", fragment(&self.value)) };
        if matches!(origin, Origin::Command(_) | Origin::Point { .. }) {
            let mut path = self.to.join(".");
            let mut value = &self.value;
            // A whole list would replace the groups that are there.
            if let Value::List(groups) = &value.value
                && let [group] = &groups[..]
                && self.to == ["clients"]
                && tree.get("clients").is_some_and(|present| child(present, "0").is_some())
            {
                path += ".0";
                value = group;
            }
            while let Value::Map(entries) = &value.value
                && let [only] = &entries[..]
                && self.from != self.to
            {
                path = format!("{path}.{}", only.name);
                value = &only.node;
            }
            let value = value.as_text().map_or_else(|| fragment(value), String::from);
            return format!("set `{path}` to `{value}`");
        }
        let text = match node_at(tree, above).map(|node| &node.value) {
            Some(Value::List(_)) => fragment(&self.value),
            _ => fields_text(&self.value.clone().under(name)),
        };
        match self.from.split_last() {
            Some((_, here)) if here == self.to => format!("write `{}`", fields_text(&self.value)),
            Some((_, here)) if here != above && above.is_empty() => format!("write `{text}` at the top level"),
            Some((_, here)) if here != above => format!("write `{text}` in `{}`", above.join(".")),
            _ => format!("write `{text}`"),
        }
    }
}

/// Adds `new` to `existing`. Returns false if they contradict each other. An example gives way to anything, and
/// anything to an override.
fn merge(existing: &mut Node, new: Node) -> bool {
    let is_override =
        matches!(new.origin, Origin::Command(_) | Origin::Point { .. }) && !matches!(new.value, Value::Map(_));
    let gives_way = existing.value == Value::Null || examples::is_example(existing) || is_override;
    // `"on"` and the bare name of a form stand for an object without fields.
    if gives_way || existing.as_text().is_some_and(|word| word == "on" || new.get(word).is_some()) {
        *existing = new;
        return true;
    }
    match (&mut existing.value, new.value) {
        (Value::Number(number), Value::Number(new)) => *number == new,
        (Value::List(list), Value::List(more)) => {
            list.extend(more);
            true
        }
        (Value::Map(entries), Value::Map(more)) => {
            more.into_iter().all(|entry| match entries.iter_mut().find(|known| known.name == entry.name) {
                Some(known) => merge(&mut known.node, entry.node),
                None => {
                    entries.push(entry);
                    true
                }
            })
        }
        _ => false,
    }
}

pub(super) fn node_at<'a>(tree: &'a Node, steps: &[String]) -> Option<&'a Node> {
    steps.iter().try_fold(tree, |node, step| child(node, step))
}

/// Removes a field; `None` if the path does not lead into an object.
pub(super) fn remove(tree: &mut Node, steps: &[String]) -> Option<()> {
    let (name, above) = steps.split_last()?;
    let Value::Map(entries) = &mut node_at_mut(tree, above)?.value else { return None };
    entries.retain(|entry| entry.name != *name);
    Some(())
}

fn node_at_mut<'a>(tree: &'a mut Node, steps: &[String]) -> Option<&'a mut Node> {
    steps.iter().try_fold(tree, |node, step| match &mut node.value {
        Value::List(list) => member(list, step).map(|at| &mut list[at]),
        Value::Map(entries) => entries.iter_mut().find(|entry| entry.name == *step).map(|entry| &mut entry.node),
        _ => None,
    })
}

/// The fields of an object, without its braces.
pub(super) fn fields_text(object: &Node) -> String {
    let Value::Map(entries) = &object.value else { return fragment(object) };
    let fields = entries.iter().map(|entry| format!("{}: {}", Json::from(&*entry.name), fragment(&entry.node)));
    Vec::from_iter(fields).join(", ")
}

fn fragment(node: &Node) -> String {
    match (inline(&node.to_json()), &node.value) {
        (text, Value::List(_)) if text.len() > FRAGMENT_MAX => "[ { … } ]".into(),
        (text, Value::Map(entries)) if text.len() > FRAGMENT_MAX => {
            let fields = entries.iter().map(|entry| format!("{}: …", Json::from(&*entry.name)));
            format!("{{ {} }}", Vec::from_iter(fields).join(", "))
        }
        (text, _) => text,
    }
}
