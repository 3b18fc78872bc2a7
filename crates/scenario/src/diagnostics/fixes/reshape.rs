//! Generates alternative shapes of a value that the user may have intended. The decoder decides which are valid.

use dynamo_sim_data::nearest;
use serde_json::{Value as Json, json};

use super::fix::Fix;
use super::guessed_overrides::parse_on_off;
use super::{examples, field_suggestions};
use crate::metrics::synonyms::synonyms;
use crate::shorthand::short_forms::expand_path;
use crate::syntax::json::{Entry, Node, Origin, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// The fields that select a variant in other formats, as in `{ "type": "crash", … }`.
const TAG_FIELDS: [&str; 7] = ["type", "kind", "action", "fault", "event", "distribution", "dist"];

/// Returns alternative shapes of `node`, most likely first.
pub(super) fn alternatives(node: &Node, cursor: &SchemaCursor<'_>) -> Vec<Node> {
    let new_node = |value| Node::new(value, node.origin.clone());
    let expects_nodes = cursor.is_type("Selector") || cursor.is_type("Name");
    let mut candidates = Vec::from_iter(convert_tagged_object(node, cursor));
    match &node.value {
        Value::Number(number) if cursor.is_type("Rate") => {
            candidates.push(new_node(Value::Text(format!("{number}/s"))))
        }
        Value::Number(number) if expects_nodes => candidates.push(new_node(Value::Text(format!("n{number}")))),
        Value::Text(text) if text.parse::<f64>().is_ok() => candidates.push(new_node(Value::Number(text.clone()))),
        Value::Text(text) if cursor.is_type("Selector") && text.contains(',') => {
            candidates.push(new_node(Value::List(
                text.split(',').map(|name| new_node(Value::Text(name.trim().into()))).collect(),
            )));
        }
        Value::Text(text)
            if cursor.is_type("Percentile") && text.contains(char::is_numeric) && text.contains(['p', 'P']) =>
        {
            candidates.push(new_node(Value::Text(format!("{}p", text.trim_matches(char::is_alphabetic)))));
        }
        Value::Text(text) => {
            candidates.extend(
                matching_keywords(text, cursor.allowed_keywords()).map(|word| new_node(Value::Text(word.into()))),
            );
            let is_location = cursor
                .keyword_values("pattern")
                .any(|pattern| pattern.as_str().is_some_and(|text| text.starts_with("^(region")));
            if is_location {
                candidates.extend(["region", "rack"].map(|prefix| new_node(Value::Text(format!("{prefix}:{text}")))));
            }
            let variant = if cursor.is_choice() { cursor.field_name(text) } else { None };
            candidates
                .extend(variant.map(|variant| examples::for_field(&cursor.field(variant), variant).wrap_in(variant)));
        }
        Value::Map(entries) => candidates.extend(object_alternatives(node, entries, cursor)),
        Value::List(list) if list.len() == 1 && !cursor.has_type("array") => candidates.push(list[0].clone()),
        _ => {}
    }
    if cursor.has_type("array") && matches!(node.value, Value::Map(_) | Value::Text(_)) && !cursor.is_type("Selector") {
        candidates.push(new_node(Value::List(vec![node.clone()])));
    }
    candidates.extend(wrap_in_required_field(node, cursor));
    candidates.extend(wrap_in_optional_fields(node, cursor));
    candidates
}

fn object_alternatives(node: &Node, entries: &[Entry], cursor: &SchemaCursor<'_>) -> Vec<Node> {
    let mut candidates = Vec::new();
    let item = cursor.item(0);
    let mut variants = Vec::new();
    if cursor.is_choice() {
        variants.extend(cursor.fields().map(|(variant, _)| variant.as_str()));
    }
    if let [entry] = entries {
        if ["constant", "fixed", "count"].contains(&entry.name.as_str()) {
            candidates.push(entry.node.clone());
        }
        let similar = matching_keywords(&entry.name, variants.iter().copied())
            .chain(nearest(&entry.name, variants.iter().copied()));
        candidates.extend(similar.map(|variant| entry.node.clone().wrap_in(variant)));
    }
    // An override has added a second variant to the one in the file.
    if let [first, last] = entries
        && matches!(first.origin, Origin::File { .. })
        && !matches!(last.origin, Origin::File { .. })
        && cursor.is_choice()
    {
        candidates.push(last.node.clone().wrap_in(&last.name));
    }
    let accepts_all_fields =
        |variant: &&str| entries.iter().all(|entry| cursor.field(variant).field_name(&entry.name).is_some());
    candidates.extend(variants.iter().copied().filter(accepts_all_fields).map(|variant| node.clone().wrap_in(variant)));
    let is_named_item =
        |entry: &Entry| matches!(entry.node.value, Value::Map(_)) && item.field_name(&entry.name).is_none();
    if item.field_name("name").is_some() && entries.iter().all(is_named_item) {
        let named = entries.iter().cloned().map(|Entry { name, origin, mut node }| {
            node.set_if_absent("name", Node::new(Value::Text(name), origin));
            node
        });
        candidates.push(Node::new(Value::List(named.collect()), node.origin.clone()));
    }
    candidates
}

/// Wraps a value in an object as its required field, such as `{ "nodes": 5 }` for a cluster given as `5`.
fn wrap_in_required_field(node: &Node, cursor: &SchemaCursor<'_>) -> Option<Node> {
    // A bare number could be meant as any parameter of any distribution.
    if cursor.types.iter().any(|name| name.starts_with("DistSpec")) {
        return None;
    }
    let name = cursor
        .keyword_values("required")
        .chain(cursor.keyword_values("allOf").map(|groups| &groups[0]["oneOf"][0]["required"]))
        .next()?[0]
        .as_str()?;
    let inner = if cursor.is_choice() { wrap_in_required_field(node, &cursor.field(name))? } else { node.clone() };
    let mut object = inner.wrap_in(name);
    examples::fill_required_fields(&mut object, cursor);
    if !matches!(name, "name" | "version" | "at") { Some(object) } else { None }
}

/// Returns objects that hold `node` in one of their optional fields, for a plain value written where an object is
/// expected. A keyword is tried in each field that allows it, and a quantity in each of the first two fields.
fn wrap_in_optional_fields(node: &Node, cursor: &SchemaCursor<'_>) -> Vec<Node> {
    let names = cursor.fields().map(|(name, _)| name.as_str());
    match &node.value {
        _ if ["integer", "string"].iter().any(|kind| cursor.has_type(kind)) => Vec::new(),
        _ if cursor.is_type("Membership") && parse_on_off(node) == Some(false) => {
            vec![Node::new(Value::Text("never".into()), node.origin.clone()).wrap_in("gossip_every")]
        }
        // Toggling one field of an object would not toggle the whole object.
        Value::Text(word) if word == "on" || word == "off" => Vec::new(),
        // Weights are relative, so a `mix` with a single field would give that operation 100%, whatever the number.
        _ if cursor.is_type("Mix") => Vec::new(),
        Value::Text(word) if word.starts_with(char::is_alphabetic) => {
            let mut candidates = Vec::new();
            for name in names {
                let field = cursor.field(name);
                let keyword = matching_keywords(word, field.allowed_keywords()).next();
                let value = match keyword {
                    Some(word) => Some(Node::new(Value::Text(word.into()), node.origin.clone())),
                    None if cursor.is_choice() => wrap_in_optional_fields(node, &field).pop(),
                    None => None,
                };
                candidates.extend(value.map(|value| value.wrap_in(name)));
            }
            candidates
        }
        Value::Text(_) | Value::Number(_)
            if !cursor.is_choice() && cursor.keyword_values("required").next().is_none() =>
        {
            names.take(2).map(|name| node.clone().wrap_in(name)).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the allowed keywords that are synonyms of `text` or start with it, such as `cassandra-4.1` for `cassandra`.
fn matching_keywords<'a>(text: &str, allowed: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    let text = text.to_lowercase();
    allowed.filter(move |word| {
        synonyms(&text).any(|synonym| synonym == *word) || text.len() > 2 && word.starts_with(&text)
    })
}

/// Converts an object that has a tag field or an `enabled` field to the notation of this format.
pub(super) fn convert_tagged_object(node: &Node, cursor: &SchemaCursor<'_>) -> Option<Node> {
    let Value::Map(entries) = &node.value else { return None };
    let object = |entries| Node::new(Value::Map(entries), node.origin.clone());
    let without = |name: &str| entries.iter().filter(|entry| entry.name != name).cloned().collect::<Vec<_>>();
    if let Some(Node { value: Value::Bool(is_on), origin }) = node.get("enabled") {
        return Some(if *is_on {
            object(without("enabled"))
        } else {
            Node::new(Value::Text("off".into()), origin.clone())
        });
    }
    let (tag, text) = TAG_FIELDS.iter().find_map(|tag| Some((tag, node.get(tag)?.as_text()?)))?;
    let variant = cursor.field_name(text).or_else(|| synonyms(text).find_map(|synonym| cursor.field_name(synonym)))?;
    let (outer, inner) = without(tag).into_iter().partition(|entry| cursor.field_name(&entry.name).is_some());
    let mut outer = object(outer);
    outer.set_if_absent(variant, object(inner));
    Some(outer)
}

/// Converts a field name to snake case and moves its unit into the value: `"timeoutMs": 50` becomes
/// `"timeout": "50ms"`.
pub(super) fn move_unit_to_value(name: &str, node: &Node) -> (String, Node) {
    let mut snake = String::new();
    for (previous, letter) in " ".chars().chain(name.chars()).zip(name.chars().take(200)) {
        if previous.is_lowercase() && letter.is_uppercase() {
            snake.push('_');
        }
        snake.push(if letter == '-' { '_' } else { letter.to_ascii_lowercase() });
    }
    for (suffix, unit) in
        [("_in_ms", "ms"), ("_ms", "ms"), ("_us", "us"), ("_seconds", "s"), ("_secs", "s"), ("_s", "s")]
    {
        if let (Some(name), Value::Number(number)) = (snake.strip_suffix(suffix), &node.value) {
            return (name.into(), Node::new(Value::Text(format!("{number}{unit}")), node.origin.clone()));
        }
    }
    (snake, node.clone())
}

/// Converts a list placed directly in `sweep` to the short form of an axis.
pub(super) fn convert_to_axis(root: &SchemaCursor<'_>, parent: &[String], name: &str, values: &Node) -> Option<Node> {
    if parent != ["sweep"] || !matches!(values.value, Value::List(_)) {
        return None;
    }
    let suggested_path = || {
        Some(
            field_suggestions::candidate_paths(root, &[], name)
                .first()?
                .join(".")
                .replace(field_suggestions::LIST_ITEM, "0"),
        )
    };
    let path = expand_path(name).contains('.').then(|| name.into()).or_else(suggested_path)?;
    Some(values.clone().wrap_in(&path))
}

/// Fixes regions that specify their own node counts, such as `{ "us": 3 }` or `[{ "name": "us", "nodes": 3 }]`.
pub(super) fn fix_region_node_counts(tree: &Node, error_path: &[String]) -> Option<Fix> {
    let from = error_path.get(..2).filter(|path| *path == ["cluster", "regions"])?;
    let cluster = tree.get("cluster")?;
    let regions = cluster.get("regions")?;
    let count = |region: &Json| region.as_u64().or(region["nodes"].as_u64());
    let counts: Vec<(Json, u64)> = match regions.to_json() {
        Json::Object(entries) => {
            entries.iter().map(|(name, entry)| Some((json!(name), count(entry)?))).collect::<Option<_>>()?
        }
        entries => entries
            .as_array()?
            .iter()
            .map(|entry| Some((entry["name"].clone(), count(entry)?)))
            .collect::<Option<_>>()?,
    };
    let mut value = json!({ "regions": Json::from_iter(counts.iter().map(|(name, _)| name.clone())) });
    // `"nodes": N` would spread the nodes evenly over the regions, so unequal counts need a list of nodes.
    if counts.iter().any(|(_, count)| *count != counts[0].1) {
        value["nodes"] =
            counts.iter().map(|(name, count)| json!({ "name": name, "count": count, "region": name })).collect();
    } else if cluster.get_non_null("nodes").is_none() {
        value["nodes"] = counts.iter().map(|(_, count)| *count).fold(0, u64::saturating_add).into();
    }
    Some(Fix { from: from.into(), to: vec!["cluster".into()], value: Node::from_json(&value, &regions.origin) })
}
