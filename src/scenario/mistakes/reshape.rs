//! Other shapes of a value that the user may have meant. The decoder decides which of them fit.

use serde_json::{Value as Json, json};

use super::guesses::switch_position;
use super::mend::Mend;
use super::{examples, places};
use crate::scenario::errors::nearest;
use crate::scenario::json::{Entry, Node, Origin, Value};
use crate::scenario::shapes::Shapes;
use crate::scenario::short_forms::long_path;
use crate::scenario::synonyms::synonyms;

/// Fields that name a form in other formats, as in `{ "type": "crash", … }`.
const TAGS: [&str; 7] = ["type", "kind", "action", "fault", "event", "distribution", "dist"];

/// The value in other shapes, the likeliest first.
pub(super) fn variants(node: &Node, shapes: &Shapes<'_>) -> Vec<Node> {
    let here = |value| Node::new(value, node.origin.clone());
    let names_nodes = shapes.is("Selector") || shapes.is("Name");
    let mut all = Vec::from_iter(untagged(node, shapes));
    match &node.value {
        Value::Number(number) if shapes.is("Rate") => all.push(here(Value::Text(format!("{number}/s")))),
        Value::Number(number) if names_nodes => all.push(here(Value::Text(format!("n{number}")))),
        Value::Text(text) if text.parse::<f64>().is_ok() => all.push(here(Value::Number(text.clone()))),
        Value::Text(text) if shapes.is("Selector") && text.contains(',') => {
            all.push(here(Value::List(text.split(',').map(|name| here(Value::Text(name.trim().into()))).collect())));
        }
        Value::Text(text)
            if shapes.is("Percentile") && text.contains(char::is_numeric) && text.contains(['p', 'P']) =>
        {
            all.push(here(Value::Text(format!("{}p", text.trim_matches(char::is_alphabetic)))));
        }
        Value::Text(text) => {
            all.extend(words_meant(text, shapes.allowed_words()).map(|word| here(Value::Text(word.into()))));
            let is_location =
                shapes.with("pattern").any(|pattern| pattern.as_str().is_some_and(|text| text.starts_with("^(region")));
            if is_location {
                all.extend(["region", "rack"].map(|prefix| here(Value::Text(format!("{prefix}:{text}")))));
            }
            let form = if shapes.is_choice() { shapes.field_name(text) } else { None };
            all.extend(form.map(|form| examples::of(&shapes.field(form), form).under(form)));
        }
        Value::Map(entries) => all.extend(of_object(node, entries, shapes)),
        Value::List(list) if list.len() == 1 && !shapes.has_type("array") => all.push(list[0].clone()),
        _ => {}
    }
    if shapes.has_type("array") && matches!(node.value, Value::Map(_) | Value::Text(_)) && !shapes.is("Selector") {
        all.push(here(Value::List(vec![node.clone()])));
    }
    all.extend(as_required_field(node, shapes));
    all.extend(as_optional_field(node, shapes));
    all
}

fn of_object(node: &Node, entries: &[Entry], shapes: &Shapes<'_>) -> Vec<Node> {
    let mut all = Vec::new();
    let member = shapes.item(0);
    let mut forms = Vec::new();
    if shapes.is_choice() {
        forms.extend(shapes.fields().map(|(form, _)| form.as_str()));
    }
    if let [only] = entries {
        if ["constant", "fixed", "count"].contains(&only.name.as_str()) {
            all.push(only.node.clone());
        }
        let meant = words_meant(&only.name, forms.iter().copied()).chain(nearest(&only.name, forms.iter().copied()));
        all.extend(meant.map(|form| only.node.clone().under(form)));
    }
    // An override has added a second form to that of the file.
    if let [first, last] = entries
        && matches!(first.origin, Origin::File { .. })
        && !matches!(last.origin, Origin::File { .. })
        && shapes.is_choice()
    {
        all.push(last.node.clone().under(&last.name));
    }
    let has_all = |form: &&str| entries.iter().all(|entry| shapes.field(form).field_name(&entry.name).is_some());
    all.extend(forms.iter().copied().filter(has_all).map(|form| node.clone().under(form)));
    let is_named_member =
        |entry: &Entry| matches!(entry.node.value, Value::Map(_)) && member.field_name(&entry.name).is_none();
    if member.field_name("name").is_some() && entries.iter().all(is_named_member) {
        let named = entries.iter().cloned().map(|Entry { name, origin, mut node }| {
            node.set_if_absent("name", Node::new(Value::Text(name), origin));
            node
        });
        all.push(Node::new(Value::List(named.collect()), node.origin.clone()));
    }
    all
}

/// The value as the field that its object cannot do without, as `{ "nodes": 5 }` for a cluster of `5`.
fn as_required_field(node: &Node, shapes: &Shapes<'_>) -> Option<Node> {
    // A bare number could be meant as any parameter of any distribution.
    if shapes.types.iter().any(|name| name.starts_with("DistSpec")) {
        return None;
    }
    let name =
        shapes.with("required").chain(shapes.with("allOf").map(|groups| &groups[0]["oneOf"][0]["required"])).next()?[0]
            .as_str()?;
    let inner = if shapes.is_choice() { as_required_field(node, &shapes.field(name))? } else { node.clone() };
    let mut object = inner.under(name);
    examples::complete(&mut object, shapes);
    if !matches!(name, "name" | "version" | "at") { Some(object) } else { None }
}

/// A word as the inner field that allows it, or a quantity as one of the first fields of its object.
fn as_optional_field(node: &Node, shapes: &Shapes<'_>) -> Vec<Node> {
    let names = shapes.fields().map(|(name, _)| name.as_str());
    match &node.value {
        _ if ["integer", "string"].iter().any(|kind| shapes.has_type(kind)) => Vec::new(),
        _ if shapes.is("Membership") && switch_position(node) == Some(false) => {
            vec![Node::new(Value::Text("never".into()), node.origin.clone()).under("gossip_every")]
        }
        // Switching one part of an object would not switch the whole.
        Value::Text(word) if word == "on" || word == "off" => Vec::new(),
        // The only weight of a mix would be all of it.
        _ if shapes.is("Mix") => Vec::new(),
        Value::Text(word) if word.starts_with(char::is_alphabetic) => {
            let mut variants = Vec::new();
            for name in names {
                let field = shapes.field(name);
                let meant = words_meant(word, field.allowed_words()).next();
                let value = match meant {
                    Some(word) => Some(Node::new(Value::Text(word.into()), node.origin.clone())),
                    None if shapes.is_choice() => as_optional_field(node, &field).pop(),
                    None => None,
                };
                variants.extend(value.map(|value| value.under(name)));
            }
            variants
        }
        Value::Text(_) | Value::Number(_) if !shapes.is_choice() && shapes.with("required").next().is_none() => {
            names.take(2).map(|name| node.clone().under(name)).collect()
        }
        _ => Vec::new(),
    }
}

/// The allowed words that are synonyms of `text`, or begin with it, as `cassandra-4.1` does with `cassandra`.
fn words_meant<'a>(text: &str, allowed: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    let text = text.to_lowercase();
    allowed.filter(move |word| {
        synonyms(&text).any(|synonym| synonym == *word) || text.len() > 2 && word.starts_with(&text)
    })
}

/// An object that names its form in a field, or has a field `enabled`, as this format writes it.
pub(super) fn untagged(node: &Node, shapes: &Shapes<'_>) -> Option<Node> {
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
    let (tag, text) = TAGS.iter().find_map(|tag| Some((tag, node.get(tag)?.as_text()?)))?;
    let form = shapes.field_name(text).or_else(|| synonyms(text).find_map(|synonym| shapes.field_name(synonym)))?;
    let (outer, inner) = without(tag).into_iter().partition(|entry| shapes.field_name(&entry.name).is_some());
    let mut outer = object(outer);
    outer.set_if_absent(form, object(inner));
    Some(outer)
}

/// A field such as `"timeoutMs": 50` as `"timeout": "50ms"`.
pub(super) fn with_unit_of_name(name: &str, node: &Node) -> (String, Node) {
    let mut snake = String::new();
    for (before, letter) in " ".chars().chain(name.chars()).zip(name.chars().take(200)) {
        if before.is_lowercase() && letter.is_uppercase() {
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

/// A list that stands directly in `sweep`, as the short form of an axis.
pub(super) fn as_axis(root: &Shapes<'_>, above: &[String], name: &str, values: &Node) -> Option<Node> {
    if above != ["sweep"] || !matches!(values.value, Value::List(_)) {
        return None;
    }
    let elsewhere = || Some(places::meant(root, &[], name).first()?.join(".").replace(places::MEMBER, "0"));
    let path = long_path(name).contains('.').then(|| name.into()).or_else(elsewhere)?;
    Some(values.clone().under(&path))
}

/// Regions that count their own nodes, as `{ "us": 3 }` or `[{ "name": "us", "nodes": 3 }]`.
pub(super) fn regions_with_nodes(tree: &Node, steps: &[String]) -> Option<Mend> {
    let from = steps.get(..2).filter(|path| *path == ["cluster", "regions"])?;
    let cluster = tree.get("cluster")?;
    let regions = cluster.get("regions")?;
    let count = |region: &Json| region.as_u64().or(region["nodes"].as_u64());
    let counts: Vec<(Json, u64)> = match regions.to_json() {
        Json::Object(all) => {
            all.iter().map(|(name, member)| Some((json!(name), count(member)?))).collect::<Option<_>>()?
        }
        all => all
            .as_array()?
            .iter()
            .map(|member| Some((member["name"].clone(), count(member)?)))
            .collect::<Option<_>>()?,
    };
    let mut value = json!({ "regions": Json::from_iter(counts.iter().map(|(name, _)| name.clone())) });
    // A plain count of nodes would be dealt out evenly, so uneven counts need a list.
    if counts.iter().any(|(_, count)| *count != counts[0].1) {
        value["nodes"] =
            counts.iter().map(|(name, count)| json!({ "name": name, "count": count, "region": name })).collect();
    } else if cluster.given("nodes").is_none() {
        value["nodes"] = counts.iter().map(|(_, count)| *count).fold(0, u64::saturating_add).into();
    }
    Some(Mend { from: from.into(), to: vec!["cluster".into()], value: Node::from_json(&value, &regions.origin) })
}
