//! The short forms of what most scenarios say (`docs/reference/file.md`).
//!
//! They are expanded before overrides apply, so that long paths reach into them. An expanded value keeps the source
//! location of the short one.

use serde_json::{Value as Json, json};

use super::json::{Entry, Node, Origin, Value};
use super::requirement;
use super::shapes::Shapes;
use super::spec::Chaos;
use crate::kernel::sort;

/// The types of actions that may be written as the value of one field, with that field.
const ACTIONS: [(&str, &str); 6] = [
    ("Crash", "nodes"),
    ("NodesOnly", "nodes"),
    ("Wipe", "nodes"),
    ("RepairRanges", "nodes"),
    ("Admin", "node"),
    ("Cut", "between"),
];

/// The path that a short one stands for. Any other path is returned as it is.
pub(crate) fn long_path(path: &str) -> String {
    let is = |step: &str, name: &str| step.eq_ignore_ascii_case(name);
    match Vec::from_iter(path.split('.'))[..] {
        ["n" | "r" | "w" | "N" | "R" | "W"] => format!("cluster.replication.{}", path.to_lowercase()),
        [list, group, field] if is(list, "clients") && is(field, "rate") => {
            format!("clients.{group}.arrival.open.rate")
        }
        _ => path.into(),
    }
}

/// The name of an axis that is given by its path alone.
pub(crate) fn axis_name(path: &str) -> String {
    path.rsplit('.').next().unwrap_or(path).to_lowercase()
}

/// Expands a value if it is a short form of what `shapes` describes. What is inside it stays as it is.
pub(super) fn expand(shapes: &Shapes<'_>, node: &mut Node) {
    match &mut node.value {
        Value::Number(_) if shapes.is("KeyChoice") => *node = node.clone().under("count").under("uniform"),
        Value::Text(text) if shapes.is("Expectation") => {
            // Without a sign or a dot it can only be a property, and a misspelled one gets its hint later.
            let is_property = text.trim().chars().all(|c| c.is_alphanumeric() || c == '_');
            let long = if is_property { Ok(json!({ "property": text.trim() })) } else { requirement::parse(text) };
            if let Ok(long) = long {
                *node = Node::from_json(&long, &node.origin);
            }
        }
        Value::List(listed) if shapes.is("Chaos") && listed.iter().all(|class| class.as_text().is_some()) => {
            node.value = Value::Map(only_classes(listed, &node.origin));
        }
        Value::Text(_) | Value::List(_) => {
            if let Some((_, field)) = ACTIONS.iter().find(|(action, _)| shapes.is(action)) {
                *node = node.clone().under(field);
            }
        }
        Value::Map(entries) if shapes.is("ClientGroup") => expand_rate(entries),
        // One long axis that lacks the brackets around it is a mistake, and no map of paths.
        Value::Map(entries)
            if shapes.item(0).is("Axis") && !entries.iter().any(|one| matches!(&*one.name, "path" | "points")) =>
        {
            entries.retain(|entry| entry.node.value != Value::Null);
            // JSON objects have no order, and tools that rewrite a file may change it.
            sort::by_key(entries, |entry| axis_name(&entry.name));
            node.value = Value::List(entries.drain(..).map(axis).collect());
        }
        _ => {}
    }
}

/// The fields of `chaos` that switch the listed classes of faults on, and all others off.
fn only_classes(listed: &[Node], origin: &Origin) -> Vec<Entry> {
    let entry = |name: &str, word: &str, origin: &Origin| Entry {
        name: name.into(),
        origin: origin.clone(),
        node: Node::new(Value::Text(word.into()), origin.clone()),
    };
    let mut entries =
        Vec::from_iter(listed.iter().filter_map(|class| Some(entry(class.as_text()?, "on", &class.origin))));
    let is_listed = |name: &str| listed.iter().filter_map(Node::as_text).any(|class| class.eq_ignore_ascii_case(name));
    entries.extend(Chaos::USUAL.into_iter().filter(|name| !is_listed(name)).map(|name| entry(name, "off", origin)));
    entries
}

fn expand_rate(group: &mut Vec<Entry>) {
    let is = |entry: &Entry, name: &str| entry.name.eq_ignore_ascii_case(name);
    group.retain(|entry| entry.node.value != Value::Null || !is(entry, "rate") && !is(entry, "arrival"));
    if !group.iter().any(|entry| is(entry, "arrival")) {
        for entry in group.iter_mut().filter(|entry| is(entry, "rate")) {
            (entry.name, entry.node) = ("arrival".into(), entry.node.clone().under("rate").under("open"));
        }
    }
}

fn axis(Entry { name: path, origin, node: values }: Entry) -> Node {
    let mut axis = Node::from_json(&json!({ "name": axis_name(&path), "path": path }), &origin);
    axis.set_if_absent("values", values);
    axis
}

/// Calls the only group of clients `users`, unless it has a name.
pub(super) fn name_only_group(tree: &mut Node) {
    let Some(Node { value: Value::List(groups), .. }) = tree.get_mut("clients") else { return };
    let mut groups = groups.iter_mut().filter(|group| group.value != Value::Null);
    if let (Some(only), None) = (groups.next(), groups.next()) {
        only.set_if_absent("name", Node::new(Value::Text("users".into()), only.origin.clone()));
    }
}

/// Adds the short forms to the definitions of a JSON Schema.
pub(super) fn add_to_schema(defs: &mut Json) {
    for (action, field) in ACTIONS {
        let short = defs[action]["properties"][field].clone();
        also_allow(&mut defs[action], short);
    }
    let classes = [&Chaos::USUAL[..], &Chaos::ON_REQUEST].concat();
    let listed =
        json!({ "type": "array", "items": { "enum": classes }, "description": "Only these classes of faults." });
    also_allow(&mut defs["Chaos"], listed);
    let keys = json!({ "type": "integer", "minimum": 1, "description": "So many keys, chosen uniformly." });
    also_allow(&mut defs["KeyChoice"], keys);
    for definition in ["Expectation", "Versus"] {
        let names = defs[definition]["properties"]["metric"]["anyOf"].as_array_mut().expect("metrics are listed");
        names.push(json!({ "pattern": "\\.p99\\.99?$" }));
    }
    let text = json!({
        "type": "string", "description": "A property, or a bound such as `get.latency.p99 < 20ms`.",
        "anyOf": [{ "enum": defs["Expectation"]["properties"]["property"]["enum"] }, { "pattern": "[<>=≤≥]" }],
    });
    also_allow(&mut defs["Expectation"], text);
    let by_path = json!({ "type": "object", "additionalProperties": defs["Axis"]["properties"]["values"] });
    also_allow(&mut defs["Sweep"]["properties"]["axes"], by_path);
    let group = &mut defs["ClientGroup"];
    group["properties"]["rate"] =
        json!({ "$ref": "#/$defs/Rate", "description": "Open arrivals at this rate, in place of `arrival`." });
    group["required"] = json!([]);
    group["allOf"] = json!([{ "oneOf": [{ "required": ["arrival"] }, { "required": ["rate"] }] }]);
    let clients = &mut defs["Spec"]["properties"]["clients"];
    clients["if"] = json!({ "contains": { "type": "object" }, "minContains": 2 });
    clients["then"] = json!({ "items": { "required": ["name"] } });
}

fn also_allow(schema: &mut Json, short: Json) {
    *schema = json!({ "description": schema["description"], "oneOf": [schema, short] });
}
