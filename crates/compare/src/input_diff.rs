//! Diffs the inputs of two results: scenario fields, data files, policies and the build.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_scenario::values::same_label;
use dynamo_sim_scenario::{Draft, without_addresses};
use serde_json::Value as Json;

use super::ComparisonSide;

/// Fields that hold text, even if it looks like a quantity.
const TEXT_FIELDS: [&str; 9] = ["name", "key", "key_prefix", "only", "value", "add", "remove", "file", "tag"];

/// Describes each difference, such as `clients.users.retries 0 → 3`.
pub(super) fn diff_inputs(sides: [&ComparisonSide<'_>; 2]) -> Vec<String> {
    let [old, new] = sides.map(|side| side.results);
    let mut edits = Vec::new();
    if old.build() != new.build() {
        edits.push(format!("{} → {}", old.build(), new.build()));
    }
    if let [Some(old), Some(new)] = sides.map(scenario_json) {
        diff_json("", &old, &new, &mut edits);
    }
    edits.extend(changed_files(sides).iter().map(|name| format!("{name} changed")));
    edits
}

/// Returns the data files and policies that both sides have but whose contents differ.
pub(super) fn changed_files(sides: [&ComparisonSide<'_>; 2]) -> Vec<String> {
    let [Some(old), Some(new)] = sides.map(|side| side.results.manifest().provenance().data) else { return Vec::new() };
    let changed = new.iter().filter(|(name, hash)| old.get(*name).is_some_and(|old| old != *hash));
    changed.map(|(name, _)| name.clone()).collect()
}

/// Returns the stored scenario with its overrides applied.
pub(super) fn scenario_json(side: &ComparisonSide<'_>) -> Option<Json> {
    let manifest = side.results.manifest();
    let source = manifest.provenance().build().scenario_source(&without_addresses(side.scenario_text()));
    Some(Draft::read(&*source, manifest.overrides()).ok()?.to_json())
}

fn diff_json(path: &str, old: &Json, new: &Json, edits: &mut Vec<String>) {
    let is_text = path.rsplit('.').next().is_some_and(|field| TEXT_FIELDS.contains(&field));
    if old == new || path == "about" || !is_text && are_equal_quantities(old, new) {
        return;
    }
    if let Some(new) = reorder_like(old, new) {
        edits.push(format!("{path} reordered"));
        return diff_json(path, old, &new, edits);
    }
    let (Some(old), Some(new)) = (children(old), children(new)) else {
        return edits.push(format!("{path} {} → {}", format_value(old), format_value(new)));
    };
    for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
        let [old, new] = [&old, &new].map(|side| side.get(name).copied().unwrap_or(&Json::Null));
        // Label a list item with its old name, so that renaming it counts as one difference.
        let member_name = [old, new].into_iter().find_map(|side| side["name"].as_str().or(side["label"].as_str()));
        let label = name.parse::<usize>().ok().and(member_name).unwrap_or(name);
        diff_json(format!("{path}.{label}").trim_start_matches('.'), old, new, edits);
    }
}

fn are_equal_quantities(old: &Json, new: &Json) -> bool {
    let label = |json: &Json| json.as_str().map_or_else(|| json.to_string(), String::from);
    match (old, new) {
        (Json::Array(old), Json::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| are_equal_quantities(old, new))
        }
        (Json::String(_) | Json::Number(_), Json::String(_) | Json::Number(_)) => same_label(&label(old), &label(new)),
        _ => old == new,
    }
}

/// Sorts a new list of named objects into the order of the old list. Renamed objects take their old position, and added
/// ones go last. Returns `None` if the order already matches.
fn reorder_like(old: &Json, new: &Json) -> Option<Json> {
    let old = old.as_array()?;
    let mut list = new.as_array()?.clone();
    if list.iter().filter_map(|item| old_index(old, item)).is_sorted() {
        return None;
    }
    list.sort_by_key(|item| old_index(old, item).unwrap_or(usize::MAX));
    Some(list.into())
}

/// Finds a named item in the old list by its name or, if it was renamed, by its other fields.
fn old_index(old: &[Json], item: &Json) -> Option<usize> {
    if !item["name"].is_string() {
        return None;
    }
    let by_name = old.iter().position(|old_item| old_item["name"] == item["name"]);
    by_name.or_else(|| old.iter().position(|old_item| fields_except_name(old_item) == fields_except_name(item)))
}

fn fields_except_name(item: &Json) -> Option<Vec<(&String, &Json)>> {
    Some(item.as_object()?.iter().filter(|(field, _)| *field != "name").collect())
}

/// Returns the fields of an object, or the items of a list of objects keyed by index.
fn children(json: &Json) -> Option<BTreeMap<String, &Json>> {
    match json {
        Json::Null => Some(BTreeMap::new()),
        Json::Object(fields) if !fields.is_empty() => {
            Some(fields.iter().map(|(name, value)| (name.clone(), value)).collect())
        }
        Json::Array(list) if list.iter().any(Json::is_object) => {
            Some(list.iter().enumerate().map(|(index, value)| (index.to_string(), value)).collect())
        }
        _ => None,
    }
}

fn format_value(json: &Json) -> String {
    let text = match json {
        Json::Null => "not set".into(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    };
    text.char_indices().nth(40).map_or_else(|| text.clone(), |(end, _)| format!("{}…", &text[..end]))
}
