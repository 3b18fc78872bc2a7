//! Looks up dotted paths in a scenario tree or in the schema.

use serde_json::Value as Json;

use crate::syntax::json::{Node, Value, child, find_item};

/// Returns the value at `path`.
pub(crate) fn get<'a>(tree: &'a Node, path: &str) -> Option<&'a Node> {
    path.split('.').try_fold(tree, child)
}

/// Canonicalizes a path for comparison: list items are addressed by index, and `*` becomes the variant that it matches.
pub(crate) fn canonical_path(tree: &Node, path: &str) -> String {
    let mut node = Some(tree);
    let segments = path.split('.').map(|segment| {
        let found = match node.map(|node| &node.value) {
            Some(Value::List(list)) => find_item(list, segment).map(|index| index.to_string()),
            Some(Value::Map(entries)) if segment == "*" && entries.len() == 1 => Some(entries[0].name.clone()),
            _ => None,
        };
        node = node.and_then(|node| child(node, segment));
        found.unwrap_or_else(|| segment.into())
    });
    segments.collect::<Vec<_>>().join(".")
}

/// Returns the schema's default for the field at a path.
pub(crate) fn default_at<'a>(schema: &'a Json, segments: &[&str]) -> Option<&'a Json> {
    let mut current = schema;
    for (index, segment) in segments.iter().enumerate() {
        let field = child_schema(schema, current, segment, 0)?;
        if index + 1 == segments.len() {
            return field.get("default");
        }
        current = field;
    }
    None
}

/// Returns whether the schema has a field at `path`.
pub(crate) fn is_field(schema: &Json, path: &str) -> bool {
    path.split('.').try_fold(schema, |current, segment| child_schema(schema, current, segment, 0)).is_some()
}

fn child_schema<'a>(root: &'a Json, current: &'a Json, segment: &str, depth: u32) -> Option<&'a Json> {
    if depth > 8 {
        return None;
    }
    if let Some(name) = current.get("$ref").and_then(Json::as_str).and_then(|name| name.strip_prefix("#/$defs/")) {
        return child_schema(root, root.get("$defs")?.get(name)?, segment, depth + 1);
    }
    let property = current.get("properties").and_then(|properties| properties.get(segment));
    let case =
        || current.get("oneOf")?.as_array()?.iter().find_map(|case| child_schema(root, case, segment, depth + 1));
    let item = || current.get("items");
    property.or_else(case).or_else(item)
}

/// Returns the paths of all fields whose position does not depend on the scenario, including those of every variant.
/// Fields inside lists, maps and distributions are excluded.
pub fn fields(schema: &Json) -> Vec<String> {
    let mut found = Vec::new();
    push_fields(schema, schema, "", 0, &mut found);
    found
}

fn push_fields(root: &Json, current: &Json, prefix: &str, depth: u32, found: &mut Vec<String>) {
    if let Some(name) = current.get("$ref").and_then(Json::as_str).and_then(|name| name.strip_prefix("#/$defs/")) {
        if depth < 8 && !name.starts_with("DistSpec") {
            push_fields(root, &root["$defs"][name], prefix, depth + 1, found);
        }
        return;
    }
    for (name, field) in current.get("properties").and_then(Json::as_object).into_iter().flatten() {
        let path = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
        found.push(path.clone());
        push_fields(root, field, &path, depth, found);
    }
    for case in current.get("oneOf").and_then(Json::as_array).into_iter().flatten() {
        push_fields(root, case, prefix, depth, found);
    }
}
