//! Fixes unknown fields whose value must be translated along with their name, since renaming alone would change the
//! meaning.

use serde_json::{Value as Json, json};

use super::field_suggestions;
use super::fix::Fix;
use crate::decode::Decode;
use crate::errors::Errors;
use crate::spec::levels::QuorumSizeRepr;
use crate::syntax::json::{Node, Value};
use crate::syntax::schema_cursor::SchemaCursor;
use crate::values::numbers::parse_number;

/// Each entry has the names of a boolean switch, the equivalent field, and that field's values for `true` and `false`.
const SWITCHES: [(&str, &str, [&str; 2]); 7] = [
    ("sloppy sloppy_quorum", "cluster.replication.quorum", ["sloppy", "strict"]),
    ("strict strict_quorum", "cluster.replication.quorum", ["strict", "sloppy"]),
    ("allow_mult", "cluster.versioning", ["dotted", "newest_sibling"]),
    ("lww last_write_wins", "cluster.versioning", ["last_write_wins", "dotted"]),
    ("dvv dvv_enabled dotted_version_vectors", "cluster.versioning", ["dotted", "vector_clock"]),
    ("rack_aware", "cluster.placement.spread", ["racks", "nodes"]),
    ("token_aware ring_aware", "clients.#.routing", ["ring_aware", "load_balancer"]),
];

/// Names for the nodes that a client group contacts. Scripted operations call that `via`.
const CONTACT_FIELDS: [&str; 8] = ["via", "node", "nodes", "coordinator", "host", "hosts", "contact", "contact_points"];

const PERCENT_SUFFIXES: [&str; 3] = ["percent", "percentage", "pct"];

/// Returns the fix for the unknown field of `object` at `field_path`. `name` is the field's name in snake case.
pub(super) fn translate_field(
    root: &SchemaCursor<'_>,
    object: &Node,
    field_path: &[String],
    name: &str,
) -> Option<Fix> {
    let (written_name, parent) = field_path.split_last()?;
    let value = object.get(written_name)?;
    let cursor = root.descend_path(parent);
    let child_path = |field: &str| [parent, &[field.into()]].concat();
    let (to, new_value) = match value.value {
        Value::Bool(is_true) => {
            let negated = ["no_", "disable_", "skip_", "without_"].iter().find_map(|prefix| name.strip_prefix(prefix));
            let negated = negated.or(name.strip_suffix("_disabled"));
            let name = negated.unwrap_or(name);
            let is_on = is_true == negated.is_none();
            match SWITCHES.iter().find(|(names, ..)| names.split(' ').any(|alias| alias == name)) {
                Some((_, path, words)) => {
                    // Prefer a field of that name in the same object: a client group or a step has its own `quorum`.
                    let field = cursor.field_name(path.rsplit('.').next()?).map(child_path);
                    let to = field.unwrap_or_else(|| path.split('.').map(String::from).collect());
                    (to, json!(words[usize::from(!is_on)]))
                }
                None => (field_suggestions::candidate_paths(root, parent, negated?).into_iter().next()?, json!(is_on)),
            }
        }
        Value::Text(_) | Value::List(_) if cursor.is_type("ClientGroup") && CONTACT_FIELDS.contains(&name) => {
            (child_path("routing"), json!({ "load_balancer": { "among": value.to_json() } }))
        }
        _ if cursor.is_type("ClientGroup") => (child_path("mix"), infer_mix(object, name, parse_weight(name, value)?)?),
        _ => return None,
    };
    Some(Fix { from: field_path.into(), to, value: Node::from_json(&new_value, &value.origin) })
}

/// Returns advice for an unknown field of `object` that gives one consistency level to reads and writes.
pub(super) fn consistency_advice(object: &SchemaCursor<'_>, name: &str, value: &Node) -> Option<String> {
    if !["consistency", "consistency_level"].contains(&name) {
        return None;
    }
    let mut fields: Vec<_> = ["r", "w"].into_iter().filter(|field| object.field_name(field).is_some()).collect();
    let place = if fields.is_empty() { "in `cluster.replication`" } else { "in its place" };
    if fields.is_empty() {
        fields = vec!["r", "w"];
    }

    let level = value.as_text().map_or_else(|| value.to_json(), |text| text.to_lowercase().into());
    if QuorumSizeRepr::<u32>::decode(&Node::from_json(&level, &value.origin), &mut Errors::default()).is_none() {
        return Some(format!("consistency levels are set by `{}` {place}", fields.join("` and `")));
    }
    let entries: Vec<_> = fields.iter().map(|field| format!(r#""{field}": {level}"#)).collect();
    Some(format!("for this consistency level, write `{}` {place}", entries.join(", ")))
}

/// Returns the `mix` field for a name such as `writes`, `read_ratio` or YCSB's `updateproportion`.
fn mix_field(name: &str) -> Option<&'static str> {
    let name = name.to_lowercase();
    let stem = ["ratio", "fraction", "share", "proportion"]
        .iter()
        .chain(&PERCENT_SUFFIXES)
        .find_map(|suffix| name.strip_suffix(suffix));
    match stem.unwrap_or(&name).trim_end_matches(['_', 's']) {
        "read" | "get" => Some("get"),
        "write" | "put" => Some("put"),
        "update" => Some("update"),
        "delete" => Some("delete"),
        _ => None,
    }
}

fn parse_weight(name: &str, node: &Node) -> Option<f64> {
    let (Value::Number(text) | Value::Text(text)) = &node.value else { return None };
    let is_percent = PERCENT_SUFFIXES.iter().any(|suffix| name.to_lowercase().ends_with(suffix)) && !text.contains('%');
    parse_number(&format!("{text}{}", if is_percent { "%" } else { "" })).ok()
}

/// Infers a `mix` from a field such as `"read_ratio": 0.9`, or returns `None` if its meaning is unclear. Weights are
/// relative, so the remainder must go to another operation: here `{ "get": 0.9, "put": 0.1 }`.
fn infer_mix(group: &Node, name: &str, weight: f64) -> Option<Json> {
    let kind = mix_field(name)?;
    let Value::Map(entries) = &group.value else { return None };
    if let Some(mix) = group.get_non_null("mix") {
        return (parse_weight(kind, mix.get(kind)?)? == weight).then(|| mix.to_json());
    }
    let shares = entries.iter().filter_map(|entry| mix_field(&entry.name).zip(parse_weight(&entry.name, &entry.node)));
    let mut mix = Json::from_iter(shares.chain([(kind, weight)]));
    let total: f64 = mix.as_object()?.values().filter_map(Json::as_f64).sum();
    // `"writes": 2` could also mean the write quorum W, so accept such values as weights only if they add up to 100.
    if weight > 1.0 || weight == 1.0 && ["read", "write"].contains(&name.trim_end_matches('s')) {
        return ((total - 100.0).abs() < 1e-9).then_some(mix);
    }
    let rest = ((1.0 - total) * 1e9).round() / 1e9;
    if let Some(other) = ["get", "put"].into_iter().find(|other| mix.get(other).is_none() && rest > 0.0) {
        mix[other] = rest.into();
    }
    Some(mix)
}

/// Returns the message for an unknown group field that names an operation, if no `mix` is certain to be equivalent.
pub(super) fn ambiguous_weight_message(group: &Node, name: &str) -> Option<String> {
    mix_field(name)?;
    if infer_mix(group, &name.to_lowercase(), parse_weight(name, group.get(name)?)?).is_some() {
        return None;
    }
    Some(
        "unknown field; use `mix` for the ratio of operations, or `r` and `w` for the number of replicas that must \
         respond"
            .into(),
    )
}
