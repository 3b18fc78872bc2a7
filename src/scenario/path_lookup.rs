//! Finds what a path names, in a scenario or in the schema.

use serde_json::Value as Json;

use super::json::{Node, Value, child, member};

/// The value at a path.
pub fn get<'a>(tree: &'a Node, path: &str) -> Option<&'a Node> {
    path.split('.').try_fold(tree, child)
}

/// A path with numbers for the members of lists and with the form that `*` stands for, so that two paths can be compared.
pub(super) fn canonical(tree: &Node, path: &str) -> String {
    let mut node = Some(tree);
    let steps = path.split('.').map(|step| {
        let found = match node.map(|node| &node.value) {
            Some(Value::List(list)) => member(list, step).map(|number| number.to_string()),
            Some(Value::Map(entries)) if step == "*" && entries.len() == 1 => Some(entries[0].name.clone()),
            _ => None,
        };
        node = node.and_then(|node| child(node, step));
        found.unwrap_or_else(|| step.into())
    });
    steps.collect::<Vec<_>>().join(".")
}

/// The default that the schema gives the field at a path.
pub(super) fn default_at<'a>(schema: &'a Json, steps: &[&str]) -> Option<&'a Json> {
    let mut here = schema;
    for (at, step) in steps.iter().enumerate() {
        let field = field_of(schema, here, step, 0)?;
        if at + 1 == steps.len() {
            return field.get("default");
        }
        here = field;
    }
    None
}

/// Whether the schema has a field at a path.
pub(super) fn is_field(schema: &Json, path: &str) -> bool {
    path.split('.').try_fold(schema, |here, step| field_of(schema, here, step, 0)).is_some()
}

fn field_of<'a>(root: &'a Json, here: &'a Json, step: &str, depth: u32) -> Option<&'a Json> {
    if depth > 8 {
        return None;
    }
    if let Some(name) = here.get("$ref").and_then(Json::as_str).and_then(|name| name.strip_prefix("#/$defs/")) {
        return field_of(root, root.get("$defs")?.get(name)?, step, depth + 1);
    }
    let property = here.get("properties").and_then(|properties| properties.get(step));
    let case = || here.get("oneOf")?.as_array()?.iter().find_map(|case| field_of(root, case, step, depth + 1));
    let member = || here.get("items");
    property.or_else(case).or_else(member)
}

/// The paths of all fields whose position does not depend on the scenario, including the fields of every variant.
/// Fields inside lists, maps and distributions are excluded.
pub fn fields(schema: &Json) -> Vec<String> {
    let mut found = Vec::new();
    push_fields(schema, schema, "", 0, &mut found);
    found
}

fn push_fields(root: &Json, here: &Json, above: &str, depth: u32, found: &mut Vec<String>) {
    if let Some(name) = here.get("$ref").and_then(Json::as_str).and_then(|name| name.strip_prefix("#/$defs/")) {
        if depth < 8 && !name.starts_with("DistSpec") {
            push_fields(root, &root["$defs"][name], above, depth + 1, found);
        }
        return;
    }
    for (name, field) in here.get("properties").and_then(Json::as_object).into_iter().flatten() {
        let path = if above.is_empty() { name.clone() } else { format!("{above}.{name}") };
        found.push(path.clone());
        push_fields(root, field, &path, depth, found);
    }
    for case in here.get("oneOf").and_then(Json::as_array).into_iter().flatten() {
        push_fields(root, case, above, depth, found);
    }
}
