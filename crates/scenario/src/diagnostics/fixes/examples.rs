//! Generates a valid example for any value from the schema: its default, or else its required fields.

use serde_json::{Value as Json, json};

use crate::syntax::json::{Node, Origin, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// Examples for types that have no fields, or whose required fields alone would not be useful.
const TYPE_EXAMPLES: &[(&str, &str)] = &[
    ("DistSpecOfDuration", r#"{ "lognormal": { "median": "1ms", "p99": "5ms" } }"#),
    ("Duration", r#""5s""#),
    ("Rate", r#""100/s""#),
    ("Size", r#""1kB""#),
    ("Throughput", r#""10MB/s""#),
    ("Position", r#""90deg""#),
    ("Selector", r#""n1""#),
    ("Policy", r#""policy:mine""#),
    ("Digest", r#""00000000000000000000000000000000""#),
    ("ClientGroup", r#"{ "rate": "100/s" }"#),
    ("Step", r#"{ "at": "1s", "for": "5s", "crash": "n1" }"#),
    ("Cut", r#"[["n1"], ["n2", "n3"]]"#),
    ("Slow", r#"{ "nodes": "n1", "network": 10 }"#),
    ("Link", r#"{ "between": ["n1", "n2"], "delay": "5ms" }"#),
    ("LinkFault", r#"{ "between": ["n1", "n2"], "loss": 0.1 }"#),
    ("Expectation", r#""get.latency.p99 < 20ms""#),
    ("Axis", r#"{ "name": "r", "path": "r", "values": [1, 2, 3] }"#),
    ("Window", r#"{ "from": "1s", "to": "5s" }"#),
    ("Replication", r#"{ "n": 3, "r": 2, "w": 2 }"#),
    ("Chaos", "{}"),
    ("FaultSearch", "{}"),
];

/// Returns an example value for the field `name`.
pub(super) fn for_field(cursor: &SchemaCursor<'_>, name: &str) -> Node {
    Node::from_json(&example_json(cursor, name), &Origin::Nowhere)
}

/// Returns the field to add to an object that lacks `name` or all of its alternatives, with an example value.
pub(super) fn for_missing_field<'a>(object: &SchemaCursor<'_>, name: &'a str) -> (&'a str, Node) {
    let text = |text: &str| Node::new(Value::Text(text.into()), Origin::Nowhere);
    match name {
        "arrival" => ("rate", text("100/s")),
        "get" => ("crash", text("n1")),
        // The usual example delay is a millisecond, which would make any cluster look durable.
        "replaced_after" | "back_after" => (name, text("4h")),
        _ => (name, for_field(&object.field(name), name)),
    }
}

/// Adds an example for each required field that `object` lacks.
pub(super) fn fill_required_fields(object: &mut Node, cursor: &SchemaCursor<'_>) {
    if !cursor.is_choice() {
        for group in required_groups(cursor) {
            if group.iter().all(|name| object.get_non_null(name).is_none())
                && !(cursor.is_type("ClientGroup") && group == ["name"])
            {
                let (name, value) = for_missing_field(cursor, group[0]);
                object.set_if_absent(name, value);
            }
        }
    }
    if cursor.is_type("Slow") && ["storage", "network"].iter().all(|factor| object.get_non_null(factor).is_none()) {
        object.set_if_absent("network", Node::new(Value::Number("10".into()), Origin::Nowhere));
    }
}

/// Returns whether `example` would change the meaning of what the user wrote: it is a keyword where the user named
/// something else, enables something where the user wrote `false`, or disables it where the user wrote `true`.
pub(super) fn contradicts(example: &Node, written: &Node) -> bool {
    let is_keyword = |text: &str| text.chars().all(|char| char.is_ascii_alphabetic() || char == '_');
    let written_name = match &written.value {
        Value::Bool(is_on) => return *is_on == matches!(example.as_text(), Some("off" | "never")),
        Value::Text(name) => name,
        Value::Map(entries) if entries.len() == 1 => &entries[0].name,
        _ => return false,
    };
    example.as_text().is_some_and(|keyword| is_keyword(keyword) && keyword != written_name)
}

pub(super) fn is_example(node: &Node) -> bool {
    node.origin == Origin::Nowhere
}

/// Returns whether a tree contains any example, that is, a value that the user did not write.
pub(super) fn contains_example(node: &Node) -> bool {
    is_example(node)
        || match &node.value {
            Value::List(list) => list.iter().any(contains_example),
            Value::Map(entries) => entries.iter().any(|entry| contains_example(&entry.node)),
            _ => false,
        }
}

/// Returns the groups of alternative fields. An object needs one field from each group.
fn required_groups<'a>(cursor: &SchemaCursor<'a>) -> impl Iterator<Item = Vec<&'a str>> {
    let list = |keyword| cursor.keyword_values(keyword).next().and_then(Json::as_array).into_iter().flatten();
    let groups = list("allOf")
        .filter_map(|group| group["oneOf"].as_array()?.iter().map(|case| case["required"][0].as_str()).collect());
    list("required").filter_map(|name| Some(vec![name.as_str()?])).chain(groups)
}

fn example_json(cursor: &SchemaCursor<'_>, name: &str) -> Json {
    let is_nonempty = |value: &&Json| ![json!({}), json!([]), json!("")].contains(value);
    if let Some(value) = cursor
        .keyword_values("default")
        .find(is_nonempty)
        .cloned()
        .or_else(|| type_example(cursor))
        .or_else(|| first_keyword(cursor))
    {
        return value;
    }
    match (cursor.keyword_values("type").next().and_then(|kind| kind.as_str().or(kind[0].as_str())), name) {
        (Some("object"), "percentiles") if cursor.field("p50").is_type("Size") => {
            json!({ "p50": "1kB", "p99": "20kB" })
        }
        (Some("object"), "percentiles") => json!({ "p50": "1ms", "p99": "5ms" }),
        (Some("object"), _) => {
            let mut names: Vec<_> = required_groups(cursor).map(|group| group[0]).collect();
            if names.is_empty() {
                let arbitrary_key = if cursor.keyword_values("additionalProperties").any(Json::is_object) {
                    Some(if name.contains("leg") { "write_request" } else { "a" })
                } else {
                    None
                };
                names.extend(cursor.fields().map(|(field, _)| field.as_str()).next().or(arbitrary_key));
            }
            names.into_iter().map(|field| (field, example_json(&cursor.field(field), field))).collect()
        }
        (Some("array"), "between") => json!(["n1", "n2"]),
        (Some("array"), "points") if !cursor.item(0).is_type("Point") => {
            json!([0, 1].map(|fraction| json!([fraction, example_json(&cursor.item(0).item(1), name)])))
        }
        (Some("array"), _) => json!([example_json(&cursor.item(0), name)]),
        (Some("boolean"), _) => json!(true),
        (Some("integer"), "count") => json!(1000),
        (Some("integer"), _) => json!(3),
        (Some("number"), _) => json!(0.5),
        (_, "by") => json!("100ms"),
        (_, "node" | "via" | "with") => json!("n1"),
        (_, "file") => json!("data.csv"),
        (_, "path") => json!("cluster.nodes"),
        (_, "series" | "metrics" | "y") => json!("get.latency.p99"),
        _ => json!("a"),
    }
}

fn type_example(cursor: &SchemaCursor<'_>) -> Option<Json> {
    let (_, text) = TYPE_EXAMPLES.iter().find(|(name, _)| cursor.is_type(name))?;
    Some(serde_json::from_str(text).expect("an example is JSON"))
}

fn first_keyword(cursor: &SchemaCursor<'_>) -> Option<Json> {
    cursor.keyword_values("const").chain(cursor.keyword_values("enum").map(|words| &words[0])).next().cloned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::schema;
    use crate::shorthand::normalize;

    #[test]
    fn every_field_example_decodes() {
        let schema = schema();
        let (mut seen, mut failures, mut tried) = (BTreeSet::new(), Vec::new(), 0);
        let mut stack = vec![(Vec::<&str>::new(), SchemaCursor::new(&schema, [&schema]))];
        while let Some((path, cursor)) = stack.pop() {
            let fields = cursor.fields().map(|(name, _)| name.as_str()).chain(cursor.has_type("array").then_some("#"));
            for name in fields {
                let inner = if name == "#" { cursor.item(0) } else { cursor.field(name) };
                let path = [&path[..], &[name]].concat();
                if inner.schemas.is_empty() || !seen.insert(std::ptr::from_ref(inner.schemas[0])) {
                    continue;
                }
                let nest =
                    |value, segment: &&str| if *segment == "#" { json!([value]) } else { json!({ *segment: value }) };
                let json = path.iter().rev().fold(example_json(&inner, name), nest);
                let mut tree = Node::from_json(&json, &Origin::Nowhere);
                normalize::normalize_tree(&mut tree, &schema);
                let nested_errors =
                    super::super::decode_errors(&tree).into_iter().filter(|error| error.segments.len() >= path.len());
                if name != "#" || !inner.types.is_empty() {
                    failures.extend(nested_errors.map(|error| format!("{json}: {}", error.problem.message)));
                }
                tried += 1;
                stack.push((path, inner));
            }
        }
        assert!(tried > 500 && failures.is_empty(), "{tried} fields:\n{}", failures.join("\n"));
    }
}
