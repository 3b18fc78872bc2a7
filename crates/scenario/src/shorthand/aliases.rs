//! Accepts the names that the Dynamo paper and the README use for fields that this format calls otherwise.

use serde_json::{Value as Json, json};

use crate::syntax::json::{Entry, Node, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// The schema type of an object, an alias in it, and the field that the alias stands for.
const ALIASES: [(&str, &str, &str); 7] = [
    ("Step", "partition", "cut"),
    ("Chaos", "partition", "cut"),
    ("Cluster", "hinted_handoff", "hints"),
    ("Cluster", "vnodes", "ring"),
    ("Cluster", "vector_clocks", "versioning"),
    ("Versioning", "vector_clocks", "vector_clock"),
    ("ClientGroup", "region", "location"),
];

/// Replaces the aliases in `node`, whose type `shapes` describes. Does not recurse.
///
/// An alias stays if its field is also set, or if its value has no meaning, so that the decoder reports it.
pub(super) fn replace(shapes: &SchemaCursor<'_>, node: &mut Node) {
    for (_, alias, field) in ALIASES.iter().filter(|(object, ..)| shapes.is_type(object)) {
        let Value::Map(entries) = &mut node.value else {
            return replace_word(node, alias, field);
        };
        let is_named = |entry: &Entry, name: &str| entry.name.eq_ignore_ascii_case(name);
        entries.retain(|entry| !is_named(entry, alias) || entry.node.value != Value::Null || shapes.is_choice());
        let has_field = entries.iter().any(|entry| is_named(entry, field));
        for entry in entries {
            if is_named(entry, "faults") {
                replace_word(&mut entry.node, alias, field);
            } else if is_named(entry, alias)
                && !has_field
                && let Some(value) = value_for(field, &entry.node)
            {
                entry.name = field.to_string();
                entry.node = value;
            }
        }
    }
}

/// Returns the field and the value that a path's `segment` stands for, if it is an alias in the type that `shapes`
/// describes. `value` is null unless the segment is the last.
pub(super) fn in_path(shapes: &SchemaCursor<'_>, segment: &str, value: &Node) -> Option<(&'static str, Node)> {
    let (.., field) = ALIASES.iter().find(|(object, alias, _)| *alias == segment && shapes.is_type(object))?;
    Some((field, value_for(field, value)?))
}

/// Replaces an alias that is written as a bare word, alone or in a list.
fn replace_word(node: &mut Node, alias: &str, field: &str) {
    match &mut node.value {
        Value::Text(word) if word.eq_ignore_ascii_case(alias) => *word = field.into(),
        Value::List(items) => items.iter_mut().for_each(|item| replace_word(item, alias, field)),
        _ => {}
    }
}

/// Converts the value of an alias to that of its field.
fn value_for(field: &str, node: &Node) -> Option<Node> {
    let text = |text: &str| Some(Node::new(Value::Text(text.into()), node.origin.clone()));
    match (field, &node.value) {
        ("ring", Value::Number(_)) => Some(node.clone().wrap_in("per_node").wrap_in("random_tokens")),
        ("versioning", Value::Map(_)) => Some(node.clone().wrap_in("vector_clock")),
        ("versioning", Value::Bool(true)) => text("vector_clock"),
        ("versioning", Value::Text(word)) if word.eq_ignore_ascii_case("on") => text("vector_clock"),
        ("versioning", Value::Bool(false)) => text("last_write_wins"),
        ("versioning", Value::Text(word)) if word.eq_ignore_ascii_case("off") => text("last_write_wins"),
        ("location", Value::Text(region)) => text(&format!("region:{region}")),
        ("ring" | "versioning" | "location", _) => None,
        _ => Some(node.clone()),
    }
}

/// Adds the aliases to the definitions of a JSON Schema that has no short forms yet.
pub(super) fn add_to_schema(defs: &mut Json) {
    let cases = defs["Versioning"]["oneOf"].as_array_mut().expect("it is a choice");
    let settings = cases[0]["properties"]["vector_clock"].clone();
    cases.push(json!({
        "type": "object", "additionalProperties": false, "required": ["vector_clocks"],
        "properties": { "vector_clocks": settings },
    }));
    cases.push(json!({ "enum": ["vector_clocks"] }));

    for (object, alias, field) in ALIASES.into_iter().filter(|(object, ..)| *object != "Versioning") {
        let value = match field {
            "ring" => json!({ "type": "integer", "minimum": 1 }),
            "versioning" => json!({ "oneOf": [{ "type": "boolean" }, { "enum": ["on", "off"] }, settings] }),
            "location" => json!({ "type": "string" }),
            _ => defs[object]["properties"][field].clone(),
        };
        let alias = &mut defs[object]["properties"][alias];
        *alias = value;
        alias["description"] = format!("A short form of `{field}`.").into();
    }
    let step_groups = defs["Step"]["allOf"].as_array_mut().into_iter().flatten();
    for actions in step_groups.filter_map(|group| group["oneOf"].as_array_mut()) {
        if actions.contains(&json!({ "required": ["cut"] })) {
            actions.push(json!({ "required": ["partition"] }));
        }
    }
}
