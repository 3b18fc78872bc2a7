//! Expands the short forms of common scenario fields (see `docs/reference/file.md`).
//!
//! Expansion happens before overrides are applied, so that full paths can address the expanded fields. An expanded
//! value keeps the source location of its short form.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use super::{aliases, normalize};
use crate::metrics::requirement;
use crate::overrides::paths;
use crate::spec::{Chaos, percentiles};
use crate::syntax::json::{Entry, Node, Origin, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// The maximum number of axes in a sweep.
pub(crate) const MAX_AXES: usize = 256;

/// The schema types of actions that have a short form, each with the field that the short form sets. For example,
/// `"crash": "n1"` means `"crash": { "nodes": "n1" }`.
const ACTIONS: [(&str, &str); 6] = [
    ("Crash", "nodes"),
    ("NodesOnly", "nodes"),
    ("Wipe", "nodes"),
    ("RepairRanges", "nodes"),
    ("Admin", "node"),
    ("Cut", "between"),
];

/// Expands an abbreviated path. Any other path is returned unchanged.
pub fn expand_path(path: &str) -> String {
    let eq = |segment: &str, name: &str| segment.eq_ignore_ascii_case(name);
    let path = without_brackets(path);
    let path = with_omitted_prefix(&path).unwrap_or(path);
    if let Some((distribution, name)) = path.rsplit_once(".percentiles.") {
        return format!("{distribution}.percentiles.{}", percentiles::canonical_field_name(name));
    }
    match path.split('.').collect::<Vec<_>>()[..] {
        ["cluster", "replication", "n", region] if is_region(region) => {
            format!("cluster.replication.n.per_region.{region}")
        }
        [list, group, field] if eq(list, "clients") && eq(field, "rate") => {
            format!("clients.{group}.arrival.open.rate")
        }
        _ => path.clone(),
    }
}

/// Completes a path that omits `cluster.` or `cluster.replication.`. A top-level field takes precedence.
pub fn with_omitted_prefix(path: &str) -> Option<String> {
    let (first, rest) = path.split_at(path.find('.').unwrap_or(path.len()));
    let schema = crate::shared_schema();
    let root = SchemaCursor::new(&schema, [&*schema]);
    if root.field_name(first).is_some() {
        return None;
    }

    let cluster = root.field("cluster");
    if let Some(field) = cluster.field_name(first) {
        return Some(format!("cluster.{field}{rest}"));
    }
    if aliases::field_of(&cluster, first).is_some() {
        return Some(format!("cluster.{}{rest}", first.to_ascii_lowercase()));
    }
    let field = cluster.field("replication").field_name(first)?;
    Some(format!("cluster.replication.{field}{rest}"))
}

/// Converts `clients[0].rate` to `clients.0.rate`. Paths under `keys` are exempt, because key names may contain
/// brackets.
fn without_brackets(path: &str) -> String {
    let are_paired = path.matches('[').count() == path.matches(']').count();
    if are_paired && !path.to_lowercase().starts_with("keys.") {
        path.replace('[', ".").replace(']', "")
    } else {
        path.into()
    }
}

/// Returns the path that an override or axis actually sets. A short form abbreviates one field of an object, so it sets
/// only that field of the existing object. For example, if `keys` is a Zipf distribution, `keys=1000` sets
/// `keys.zipf.count`.
pub(crate) fn target_path(value: &Node, path: &str, tree: &Node, schema: &Json) -> String {
    let normalized = normalize::normalize_path(path, schema);
    let shapes =
        normalized.split('.').fold(SchemaCursor::new(schema, [schema]), |shapes, segment| shapes.descend(segment));
    let field = |existing: &Node| match (&value.value, &existing.value) {
        (_, Value::Map(forms)) if is_key_count(&shapes, value) => {
            let form = forms.iter().find(|form| form.node.get_non_null("count").is_some())?;
            Some(format!("{}.count", form.name))
        }
        (Value::Text(_) | Value::List(_), _) => {
            let (_, field) = ACTIONS.iter().find(|(action, _)| shapes.is_type(action))?;
            existing.get_non_null(field).map(|_| field.to_string())
        }
        _ => None,
    };
    paths::get(tree, &normalized).and_then(field).map_or_else(|| path.into(), |field| format!("{normalized}.{field}"))
}

/// Returns whether replacing the object that contains `field` by a short form would lose something: another field, or a
/// key distribution other than `uniform`. `field` is a result of `target_path`.
pub(crate) fn has_other_fields(tree: &Node, field: &str) -> bool {
    let Some((parent, name)) = field.rsplit_once('.') else { return false };
    let Some(Node { value: Value::Map(entries), .. }) = paths::get(tree, parent) else { return false };
    name == "count" && !parent.ends_with(".uniform")
        || entries.iter().any(|entry| entry.name != name && entry.node.value != Value::Null)
}

fn is_key_count(shapes: &SchemaCursor<'_>, node: &Node) -> bool {
    let is_unquoted_number =
        |text: &str| node.origin.may_be_command_line() && text.starts_with(|c: char| c.is_ascii_digit());
    (matches!(node.value, Value::Number(_)) || node.as_text().is_some_and(is_unquoted_number))
        && shapes.is_type("KeyChoice")
}

/// Derives an axis name from its path: the fewest trailing segments that distinguish it from the other `paths`.
pub fn axis_name<'a>(path: &str, paths: impl IntoIterator<Item = &'a str>) -> String {
    let full_path = expand_path(path).to_lowercase();
    let others: Vec<_> =
        paths.into_iter().map(|path| expand_path(path).to_lowercase()).filter(|other| *other != full_path).collect();
    let suffixes = full_path.rmatch_indices('.').map(|(dot, _)| &full_path[dot..]);
    let mut distinct = suffixes.enumerate().filter(|(_, suffix)| !others.iter().any(|other| other.ends_with(suffix)));
    let suffix =
        distinct.find(|(extra_segments, suffix)| *extra_segments == 0 || suffix[1..].starts_with(char::is_alphabetic));
    suffix.map_or(&full_path[..], |(_, suffix)| &suffix[1..]).replace(".*", "").replace('.', "_")
}

/// Expands `node` if it is a short form of the type that `shapes` describes. Does not recurse.
pub(crate) fn expand(shapes: &SchemaCursor<'_>, node: &mut Node) {
    if is_key_count(shapes, node) {
        *node = node.clone().wrap_in("count").wrap_in("uniform");
        return;
    }
    aliases::replace(shapes, node);
    match &mut node.value {
        Value::Text(text) if shapes.is_type("Expectation") => {
            // Treat an unknown word without an operator or dot as a misspelled property, which gets a suggestion later.
            let is_property = text.trim().chars().all(|c| c.is_alphanumeric() || c == '_');
            let expanded = requirement::parse(text).ok().or(is_property.then(|| json!({ "property": text.trim() })));
            if let Some(expanded) = expanded {
                *node = Node::from_json(&expanded, &node.origin);
            }
        }
        Value::Text(word) if shapes.is_type("Chaos") && word.eq_ignore_ascii_case("off") => {
            node.value = Value::Map(enable_only_classes(&[], &node.origin));
        }
        Value::Text(word) if shapes.is_type("Chaos") && word.eq_ignore_ascii_case("on") => {
            node.value = Value::Map(Vec::new())
        }
        Value::List(listed) if shapes.is_type("Chaos") && listed.iter().all(|class| class.as_text().is_some()) => {
            node.value = Value::Map(enable_only_classes(listed, &node.origin));
        }
        Value::Text(_) | Value::List(_) => {
            if let Some((_, field)) = ACTIONS.iter().find(|(action, _)| shapes.is_type(action)) {
                *node = node.clone().wrap_in(field);
            }
        }
        Value::Map(entries) if shapes.is_type("Chaos") && unlisted_class(entries).is_none() => expand_faults(entries),
        Value::Map(entries)
            if shapes.is_type("RegionalCopies")
                && !entries.is_empty()
                && entries.iter().all(|entry| is_region(&entry.name)) =>
        {
            *node = node.clone().wrap_in("per_region")
        }
        Value::Map(entries) if shapes.is_type("ClientGroup") => expand_rate(entries),
        Value::Map(entries) if shapes.is_percentiles() => {
            for entry in entries {
                entry.name = percentiles::canonical_field_name(&entry.name);
            }
        }
        Value::Map(entries) if shapes.is_type("Sweep") => expand_axes(entries, shapes),
        Value::Map(_) if shapes.is_type("Axis") => expand_object_values(node),
        // An object with `path` or `points` is a single axis that lacks its brackets, not a map from paths to values.
        Value::Map(entries)
            if shapes.item(0).is_type("Axis")
                && !entries.iter().any(|entry| matches!(&*entry.name, "path" | "points")) =>
        {
            entries.retain(|entry| entry.node.value != Value::Null);
            // More than `MAX_AXES` axes are rejected later, and comparing all their paths would be slow.
            let paths: Vec<_> = entries.iter().take(MAX_AXES).map(|entry| entry.name.clone()).collect();
            let name = |entry: &Entry| axis_name(&entry.name, paths.iter().map(String::as_str));
            let mut named: Vec<_> = entries.drain(..).map(|entry| (name(&entry), entry)).collect();
            // Sort the axes by name, so that their order does not change when a tool reorders the fields of this
            // object.
            named.sort_by_key(|(name, _)| name.clone());
            node.value = Value::List(named.into_iter().map(build_axis).collect());
        }
        _ => {}
    }
}

/// Returns the fields of `chaos` that enable the listed fault classes and disable all others.
fn enable_only_classes(listed: &[Node], origin: &Origin) -> Vec<Entry> {
    let mut entries: Vec<_> =
        listed.iter().filter_map(|class| Some(text_entry(class.as_text()?, "on", &class.origin))).collect();
    let is_listed = |name: &str| listed.iter().filter_map(Node::as_text).any(|class| class.eq_ignore_ascii_case(name));
    entries.extend(
        Chaos::DEFAULT_CLASSES.into_iter().filter(|name| !is_listed(name)).map(|name| text_entry(name, "off", origin)),
    );
    entries
}

fn text_entry(name: &str, word: &str, origin: &Origin) -> Entry {
    Entry { name: name.into(), origin: origin.clone(), node: Node::new(Value::Text(word.into()), origin.clone()) }
}

/// Returns a fault class that has settings in `chaos` but is not listed in `chaos.faults`. Expanding the list would
/// discard those settings, which are still needed if an override or an extending file lists the class later.
pub(crate) fn unlisted_class(chaos: &[Entry]) -> Option<&str> {
    let faults =
        &chaos.iter().find(|entry| entry.name.eq_ignore_ascii_case("faults") && entry.node.value != Value::Null)?.node;
    let is_listed = |name: &str| {
        items_or_self(faults).iter().filter_map(Node::as_text).any(|fault| fault.eq_ignore_ascii_case(name))
    };
    chaos
        .iter()
        .filter(|entry| matches!(entry.node.value, Value::Map(_)))
        .map(|entry| &*entry.name)
        .find(|name| !is_listed(name) && *name != "faults")
}

/// Returns the items of a list, or else the value itself as a single item.
fn items_or_self(node: &Node) -> &[Node] {
    if let Value::List(list) = &node.value { list } else { std::slice::from_ref(node) }
}

/// Expands the `faults` list of `chaos`. The list determines which classes are enabled, and those keep their settings.
pub(crate) fn expand_faults(chaos: &mut Vec<Entry>) {
    let has_name = |entry: &Entry, name: &str| entry.name.eq_ignore_ascii_case(name);
    chaos.retain(|entry| !has_name(entry, "faults") || entry.node.value != Value::Null);
    let Some(faults) = chaos.iter().find(|entry| has_name(entry, "faults")).map(|entry| entry.node.clone()) else {
        return;
    };
    let listed = items_or_self(&faults);
    let Some(names) = listed.iter().map(Node::as_text).collect::<Option<Vec<_>>>() else { return };
    chaos.retain(|entry| {
        let is_replaced = Chaos::DEFAULT_CLASSES
            .iter()
            .chain(&Chaos::OPT_IN_CLASSES)
            .chain(&["faults"])
            .any(|name| has_name(entry, name));
        !is_replaced || matches!(entry.node.value, Value::Map(_)) && names.iter().any(|name| has_name(entry, name))
    });
    for class in enable_only_classes(listed, &faults.origin) {
        if !chaos.iter().any(|entry| has_name(entry, &class.name)) {
            chaos.push(class);
        }
    }
}

/// Returns whether a field of `replication.n` is a region name, as in `{ "us": 3 }`. Anything that resembles
/// `per_region` is not, so that a misspelling of it is reported with a suggestion.
fn is_region(field: &str) -> bool {
    field != "*" && !["per_", "perregion"].iter().any(|start| field.to_lowercase().starts_with(start))
}

fn expand_rate(group: &mut Vec<Entry>) {
    let has_name = |entry: &Entry, name: &str| entry.name.eq_ignore_ascii_case(name);
    group.retain(|entry| entry.node.value != Value::Null || !has_name(entry, "rate") && !has_name(entry, "arrival"));
    if !group.iter().any(|entry| has_name(entry, "arrival")) {
        for entry in group.iter_mut().filter(|entry| has_name(entry, "rate")) {
            entry.name = "arrival".into();
            entry.node = entry.node.clone().wrap_in("rate").wrap_in("open");
        }
    }
}

/// Moves each list under a field's path from `sweep` into `sweep.axes`, unless that is a list of axes.
fn expand_axes(sweep: &mut Vec<Entry>, shapes: &SchemaCursor<'_>) {
    let is_axes = |entry: &Entry| entry.name.eq_ignore_ascii_case("axes");
    let is_axis = |entry: &Entry| {
        matches!(entry.node.value, Value::List(_)) && shapes.field_name(&entry.name).is_none() && is_path(&entry.name)
    };
    let has_other_form = sweep.iter().any(|entry| is_axes(entry) && !matches!(entry.node.value, Value::Map(_)));
    if has_other_form || !sweep.iter().any(is_axis) {
        return;
    }

    let added: Vec<_> = sweep.extract_if(.., |entry| is_axis(entry)).collect();
    match sweep.iter_mut().find(|entry| is_axes(entry)) {
        Some(Entry { node: Node { value: Value::Map(axes), .. }, .. }) => axes.extend(added),
        Some(_) | None => {
            let origin = added[0].origin.clone();
            sweep.push(Entry { name: "axes".into(), node: Node::new(Value::Map(added), origin.clone()), origin });
        }
    }
}

/// Returns whether a name starts like the path of a field. Any other name is probably misspelled, and gets a hint.
fn is_path(name: &str) -> bool {
    let schema = crate::shared_schema();
    expand_path(name).contains('.') || SchemaCursor::new(&schema, [&*schema]).field_name(name).is_some()
}

fn build_axis((name, Entry { name: path, origin, node: values }): (String, Entry)) -> Node {
    let mut axis = Node::from_json(&json!({ "name": name, "path": path }), &origin);
    axis.set_if_absent("values", values);
    axis
}

/// Turns the `values` of an axis into labelled `points`, if some are objects or lists.
fn expand_object_values(axis: &mut Node) {
    let (Some(path), Some(Node { value: Value::List(values), origin })) =
        (axis.get("path").and_then(Node::as_text), axis.get("values"))
    else {
        return;
    };
    if axis.get_non_null("points").is_some()
        || !values.iter().any(|value| matches!(value.value, Value::Map(_) | Value::List(_)))
    {
        return;
    }
    let points = values.iter().map(|value| {
        if value.value == Value::Null {
            return value.clone();
        }
        let mut point = Node::from_json(&json!({ "label": value_label(value) }), &value.origin);
        point.set_if_absent("set", value.clone().wrap_in(path));
        point
    });
    let points = Node::new(Value::List(points.collect()), origin.clone());
    if let Value::Map(entries) = &mut axis.value {
        entries.retain(|entry| !matches!(&*entry.name, "path" | "values"));
    }
    axis.set_if_absent("points", points);
}

/// Formats a value without punctuation, like `get 95 update 5`. Fields are sorted, because objects are unordered.
fn value_label(value: &Node) -> String {
    match &value.value {
        Value::Map(entries) if !entries.is_empty() => {
            let fields =
                BTreeSet::from_iter(entries.iter().map(|entry| format!("{} {}", entry.name, value_label(&entry.node))));
            Vec::from_iter(fields).join(" ")
        }
        Value::List(list) if !list.is_empty() => {
            let has_lists = list.iter().any(|item| matches!(item.value, Value::List(_) | Value::Map(_)));
            list.iter().map(value_label).collect::<Vec<_>>().join(if has_lists { " / " } else { " " })
        }
        Value::Text(text) | Value::Number(text) => text.clone(),
        _ => value.to_json().to_string(),
    }
}

/// Names the client group `users` if it is the only one and has no name.
pub(crate) fn name_sole_client_group(tree: &mut Node) {
    let Some(Node { value: Value::List(groups), .. }) = tree.get_mut("clients") else { return };
    let mut groups = groups.iter_mut().filter(|group| group.value != Value::Null);
    if let (Some(only), None) = (groups.next(), groups.next()) {
        only.set_if_absent("name", Node::new(Value::Text("users".into()), only.origin.clone()));
    }
}

/// Adds the short forms to the definitions of a JSON Schema.
pub(crate) fn add_to_schema(defs: &mut Json) {
    aliases::add_to_schema(defs);
    for (action, field) in ACTIONS {
        let short = defs[action]["properties"][field].clone();
        also_allow(&mut defs[action], short);
    }
    let classes = [&Chaos::DEFAULT_CLASSES[..], &Chaos::OPT_IN_CLASSES, &["partition"]].concat();
    let listed =
        json!({ "type": "array", "items": { "enum": classes }, "description": "Enables only these fault classes." });
    defs["Chaos"]["properties"]["faults"] = listed.clone();
    also_allow(&mut defs["Chaos"]["properties"]["faults"], listed["items"].clone());
    also_allow(&mut defs["Chaos"], listed);
    also_allow(
        &mut defs["Chaos"],
        json!({ "enum": ["on", "off"], "description": "Enables the default fault classes, or disables all faults." }),
    );
    let by_region = json!({
        "type": "object", "description": "The number of replicas, keyed by region name.", "minProperties": 1,
        "propertyNames": { "not": { "pattern": "^per_" } }, "additionalProperties": { "type": "integer", "minimum": 0 },
    });
    also_allow(&mut defs["RegionalCopies"], by_region);
    // Cassandra's documentation writes consistency levels in uppercase.
    let uppercase_levels: Vec<_> = defs["Level"]["oneOf"][1]["enum"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .map(str::to_uppercase)
        .collect();
    also_allow(&mut defs["Level"], json!({ "enum": uppercase_levels }));
    let keys = json!({ "type": "integer", "minimum": 1, "description": "The number of keys, all equally popular." });
    also_allow(&mut defs["KeyChoice"], keys);
    for definition in ["Expectation", "Versus"] {
        let names = defs[definition]["properties"]["metric"]["anyOf"].as_array_mut().expect("metrics are listed");
        names.push(json!({ "pattern": "\\.p[0-9]{1,2}(\\.[0-9]{1,4})?$|\\.p99[0-9]{1,4}$" }));
    }
    let text = json!({
        "type": "string", "description": "A property, or a bound such as `get.latency.p99 < 20ms`.",
        "anyOf": [{ "enum": defs["Expectation"]["properties"]["property"]["enum"] },
            { "const": requirement::NO_STALE_READS }, { "pattern": "[<>=≤≥]" }],
    });
    also_allow(&mut defs["Expectation"], text);
    defs["Axis"]["properties"]["values"]["items"] = json!({});
    let by_path = json!({ "type": "object", "additionalProperties": defs["Axis"]["properties"]["values"] });
    defs["Sweep"]["additionalProperties"] = defs["Axis"]["properties"]["values"].clone();
    also_allow(&mut defs["Sweep"]["properties"]["axes"], by_path);
    let group = &mut defs["ClientGroup"];
    group["properties"]["rate"] =
        json!({ "$ref": "#/$defs/Rate", "description": "Shorthand for an open-loop `arrival` at this rate." });
    group["required"] = json!([]);
    group["allOf"] = json!([{ "oneOf": [{ "required": ["arrival"] }, { "required": ["rate"] }] }]);
    let clients = &mut defs["Spec"]["properties"]["clients"];
    clients["if"] = json!({ "contains": { "type": "object" }, "minContains": 2 });
    clients["then"] = json!({ "items": { "required": ["name"] } });
}

fn also_allow(schema: &mut Json, short: Json) {
    *schema = json!({ "description": schema["description"], "oneOf": [schema, short] });
}
