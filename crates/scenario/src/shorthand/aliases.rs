//! Accepts the names that the Dynamo paper and the README use for fields that this format calls otherwise.

use serde_json::{Value as Json, json};

use super::normalize::normalize_path;
use crate::syntax::json::{Entry, Node, Value};
use crate::syntax::path_lookup;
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

/// Returns the field for which `name` is an alias in the type that `shapes` describes.
pub(super) fn field_of(shapes: &SchemaCursor<'_>, name: &str) -> Option<&'static str> {
    let (.., field) =
        ALIASES.iter().find(|(object, alias, _)| alias.eq_ignore_ascii_case(name) && shapes.is_type(object))?;
    Some(field)
}

/// Replaces the aliases in `node`, whose type `shapes` describes. Does not recurse.
///
/// An alias stays if its field is also set, or if its value has no meaning, so that the decoder reports it.
pub(super) fn replace(shapes: &SchemaCursor<'_>, node: &mut Node) {
    for (_, alias, field) in ALIASES.iter().filter(|(object, ..)| shapes.is_type(object)) {
        let Value::Map(entries) = &mut node.value else {
            return replace_word(node, alias, field);
        };
        let is_named = |entry: &Entry, name: &str| entry.name.eq_ignore_ascii_case(name);
        let is_null = |entry: &Entry| entry.node.value == Value::Null;
        if entries.iter().any(|entry| is_named(entry, alias)) {
            entries.retain(|entry| !(is_named(entry, field) && is_null(entry)));
        }
        let has_field = entries.iter().any(|entry| is_named(entry, field));
        entries.retain(|entry| !(has_field && is_named(entry, alias) && is_null(entry)));
        for entry in entries {
            if is_named(entry, "faults") {
                replace_word(&mut entry.node, alias, field);
            } else if is_named(entry, alias)
                && !has_field
                && let Some(value) = value_or_null_for(field, &entry.node)
            {
                entry.name = field.to_string();
                entry.node = value;
            }
        }
    }
}

/// Replaces the aliases in `node` and its objects, so that two files can be merged field by field. Lists are not merged.
pub(crate) fn replace_in_objects(shapes: &SchemaCursor<'_>, node: &mut Node) {
    replace(shapes, node);
    let Value::Map(entries) = &mut node.value else { return };
    for entry in entries {
        if let Some(name) = shapes.field_name(&entry.name) {
            replace_in_objects(&shapes.field(name), &mut entry.node);
        }
    }
}

/// Returns the field and the value that a path's `segment` stands for, if it is an alias in the type that `shapes`
/// describes. `value` is null unless the segment is the last.
pub(super) fn in_path(shapes: &SchemaCursor<'_>, segment: &str, value: &Node) -> Option<(&'static str, Node)> {
    let field = field_of(shapes, segment)?;
    Some((field, value_for(field, value)?))
}

/// Returns the path and the value that an override or an axis sets in `tree`. If an alias selects the variant that is
/// already in use, as `vector_clocks=on` may, the other fields of that variant stay.
pub(crate) fn resolve(path: &str, value: Node, tree: &Node, schema: &Json) -> (String, Node) {
    let normalized = normalize_path(path, schema);
    if let Some(field) = normalized.strip_prefix("cluster.vector_clocks.") {
        return (format!("cluster.versioning.vector_clock.{field}"), value);
    }
    let (parent, name) = normalized.rsplit_once('.').unwrap_or_default();
    let shapes = parent.split('.').fold(SchemaCursor::new(schema, [schema]), |shapes, segment| shapes.descend(segment));
    let Some(field) = field_of(&shapes, name) else { return (path.into(), value) };
    let Some(mut converted) = value_or_null_for(field, &value) else { return (path.into(), value) };

    let target = format!("{parent}.{field}");
    // An object that the user wrote replaces the whole value, as at any other path.
    if !matches!(value.value, Value::Map(_))
        && let Value::Map(variants) = &mut converted.value
        && let [variant] = &mut variants[..]
        && let Some(Node { value: Value::Map(existing), .. }) =
            path_lookup::get(tree, &format!("{target}.{}", variant.name))
    {
        for entry in existing {
            variant.node.set_if_absent(&entry.name, entry.node.clone());
        }
    }
    (target, converted)
}

/// Explains why the field `name` of `object` was not replaced, if it is an alias.
pub(crate) fn error_message(shapes: &SchemaCursor<'_>, object: &Node, name: &str) -> Option<String> {
    let field = field_of(shapes, name)?;
    if value_for(field, object.get(name)?).is_some() {
        object.get_non_null(field)?;
        return Some(format!("this is a short form of `{field}`, which is also set; keep only one of them"));
    }
    let expected = match field {
        "ring" => "the number of tokens per node, such as 16",
        "versioning" => "true, false or an object with the settings of vector clocks",
        _ => "the name of a region",
    };
    Some(format!("expected {expected}"))
}

/// Replaces an alias that is written as a bare word, alone or in a list.
fn replace_word(node: &mut Node, alias: &str, field: &str) {
    match &mut node.value {
        Value::Text(word) if word.eq_ignore_ascii_case(alias) => *word = field.into(),
        Value::List(items) => items.iter_mut().for_each(|item| replace_word(item, alias, field)),
        _ => {}
    }
}

fn value_or_null_for(field: &str, node: &Node) -> Option<Node> {
    if node.value == Value::Null { Some(node.clone()) } else { value_for(field, node) }
}

/// Converts the value of an alias to that of its field. A variant becomes an object, so that it merges with a base's.
fn value_for(field: &str, node: &Node) -> Option<Node> {
    let variant = |name: &str| Some(Node::empty_map(node.origin.clone()).wrap_in(name));
    // The command line has no quotes that would tell `True` from text.
    let means = |word: &str, switch: &str, boolean: &str| {
        word.eq_ignore_ascii_case(switch) || node.origin.may_be_command_line() && word.eq_ignore_ascii_case(boolean)
    };
    match (field, &node.value) {
        ("ring", Value::Number(_)) => Some(node.clone().wrap_in("per_node").wrap_in("random_tokens")),
        ("versioning", Value::Map(_)) => Some(node.clone().wrap_in("vector_clock")),
        ("versioning", Value::Bool(true)) => variant("vector_clock"),
        ("versioning", Value::Text(word)) if means(word, "on", "true") => variant("vector_clock"),
        ("versioning", Value::Bool(false)) => variant("last_write_wins"),
        ("versioning", Value::Text(word)) if means(word, "off", "false") => variant("last_write_wins"),
        ("location", Value::Text(region)) => {
            Some(Node::new(Value::Text(format!("region:{region}")), node.origin.clone()))
        }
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
