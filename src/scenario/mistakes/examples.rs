//! A valid example of any value, made from the declarations: its default, or else its required fields.

use serde_json::{Value as Json, json};

use crate::scenario::json::{Node, Origin, Value};
use crate::scenario::shapes::Shapes;

/// Examples of the types that have no fields, and of those whose required fields alone would be of no use.
const OF_TYPES: &[(&str, &str)] = &[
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
];

/// An example of the value of the field `name`.
pub(super) fn of(shapes: &Shapes<'_>, name: &str) -> Node {
    Node::from_json(&example(shapes, name), &Origin::Nowhere)
}

/// The field to add to an object that lacks `name` or all of its group, and an example of its value.
pub(super) fn of_missing<'a>(object: &Shapes<'_>, name: &'a str) -> (&'a str, Node) {
    let text = |text: &str| Node::new(Value::Text(text.into()), Origin::Nowhere);
    match name {
        "arrival" => ("rate", text("100/s")),
        "get" => ("crash", text("n1")),
        // The usual example of a delay is a millisecond, which would make any cluster look durable.
        "replaced_after" | "back_after" => (name, text("4h")),
        _ => (name, of(&object.field(name), name)),
    }
}

/// Gives an object examples of the fields that it requires and lacks.
pub(super) fn complete(object: &mut Node, shapes: &Shapes<'_>) {
    if !shapes.is_choice() {
        for group in required(shapes) {
            if group.iter().all(|name| object.given(name).is_none()) && !(shapes.is("ClientGroup") && group == ["name"])
            {
                let (name, value) = of_missing(shapes, group[0]);
                object.set_if_absent(name, value);
            }
        }
    }
    if shapes.is("Slow") && ["storage", "network"].iter().all(|factor| object.given(factor).is_none()) {
        object.set_if_absent("network", Node::new(Value::Number("10".into()), Origin::Nowhere));
    }
}

/// Whether an example would switch on what the user's `false` switches off, or the other way round.
pub(super) fn reverses(example: &Node, written: &Node) -> bool {
    written.value == Value::Bool(matches!(example.as_text(), Some("off" | "never")))
}

pub(super) fn is_example(node: &Node) -> bool {
    node.origin == Origin::Nowhere
}

/// Whether a tree has a value that the user has not written.
pub(super) fn occur_in(node: &Node) -> bool {
    is_example(node)
        || match &node.value {
            Value::List(list) => list.iter().any(occur_in),
            Value::Map(entries) => entries.iter().any(|entry| occur_in(&entry.node)),
            _ => false,
        }
}

/// The groups of fields of which an object needs one each.
fn required<'a>(shapes: &Shapes<'a>) -> impl Iterator<Item = Vec<&'a str>> {
    let list = |keyword| shapes.with(keyword).next().and_then(Json::as_array).into_iter().flatten();
    let groups = list("allOf")
        .filter_map(|group| group["oneOf"].as_array()?.iter().map(|case| case["required"][0].as_str()).collect());
    list("required").filter_map(|name| Some(vec![name.as_str()?])).chain(groups)
}

fn example(shapes: &Shapes<'_>, name: &str) -> Json {
    let is_telling = |value: &&Json| ![json!({}), json!([]), json!("")].contains(value);
    if let Some(value) = shapes
        .with("default")
        .find(is_telling)
        .cloned()
        .or_else(|| example_of_type(shapes))
        .or_else(|| first_word(shapes))
    {
        return value;
    }
    match (shapes.with("type").next().and_then(|kind| kind.as_str().or(kind[0].as_str())), name) {
        (Some("object"), "percentiles") if shapes.field("p50").is("Size") => json!({ "p50": "1kB", "p99": "20kB" }),
        (Some("object"), "percentiles") => json!({ "p50": "1ms", "p99": "5ms" }),
        (Some("object"), _) => {
            let mut names: Vec<_> = required(shapes).map(|group| group[0]).collect();
            if names.is_empty() {
                let free = if shapes.with("additionalProperties").any(Json::is_object) {
                    Some(if name.contains("leg") { "write_request" } else { "a" })
                } else {
                    None
                };
                names.extend(shapes.fields().map(|(field, _)| field.as_str()).next().or(free));
            }
            names.into_iter().map(|field| (field, example(&shapes.field(field), field))).collect()
        }
        (Some("array"), "between") => json!(["n1", "n2"]),
        (Some("array"), "points") if !shapes.item(0).is("Point") => {
            json!([0, 1].map(|at| json!([at, example(&shapes.item(0).item(1), name)])))
        }
        (Some("array"), _) => json!([example(&shapes.item(0), name)]),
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

fn example_of_type(shapes: &Shapes<'_>) -> Option<Json> {
    let (_, text) = OF_TYPES.iter().find(|(name, _)| shapes.is(name))?;
    Some(serde_json::from_str(text).expect("an example is JSON"))
}

fn first_word(shapes: &Shapes<'_>) -> Option<Json> {
    shapes.with("const").chain(shapes.with("enum").map(|words| &words[0])).next().cloned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::scenario::{schema, spelling};

    #[test]
    fn the_example_of_every_field_decodes() {
        let schema = schema();
        let (mut seen, mut wrong, mut tried) = (BTreeSet::new(), Vec::new(), 0);
        let mut open = vec![(Vec::<&str>::new(), Shapes::new(&schema, [&schema]))];
        while let Some((path, shapes)) = open.pop() {
            let fields = shapes.fields().map(|(name, _)| name.as_str()).chain(shapes.has_type("array").then_some("#"));
            for name in fields {
                let inner = if name == "#" { shapes.item(0) } else { shapes.field(name) };
                let path = [&path[..], &[name]].concat();
                if inner.all.is_empty() || !seen.insert(std::ptr::from_ref(inner.all[0])) {
                    continue;
                }
                let nest = |value, step: &&str| if *step == "#" { json!([value]) } else { json!({ *step: value }) };
                let json = path.iter().rev().fold(example(&inner, name), nest);
                let mut tree = Node::from_json(&json, &Origin::Nowhere);
                spelling::respell(&mut tree, &schema);
                let inside =
                    super::super::mistakes_of(&tree).into_iter().filter(|mistake| mistake.steps.len() >= path.len());
                if name != "#" || !inner.types.is_empty() {
                    wrong.extend(inside.map(|mistake| format!("{json}: {}", mistake.problem.message)));
                }
                tried += 1;
                open.push((path, inner));
            }
        }
        assert!(tried > 500 && wrong.is_empty(), "{tried} fields:\n{}", wrong.join("\n"));
    }
}
