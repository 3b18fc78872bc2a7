//! Lets the clients of a regression test take their settings, such as consistency levels, from the groups of its base.
//!
//! [`extract`] removes these settings when the test is written, and `fill_in` restores them when it is read.

use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_data::InputError;
use serde_json::{Value as Json, json};

use super::FIELD;
use super::requests::RequestAdapter;
use crate::decode::{Decode, decoded};
use crate::defaults::with_defaults;
use crate::shared_schema;
use crate::shorthand::normalize;
use crate::spec::{ClientGroup, Update};
use crate::syntax::json::{Node, Origin, Value};

/// The fields that each kind of scripted operation inherits from a group.
pub(super) const OPERATION_FIELDS: [(&str, &[&str]); 4] = [
    ("get", &["n", "r", "quorum", "timeout"]),
    ("put", &["n", "w", "quorum", "timeout", "context"]),
    ("delete", &["n", "w", "quorum", "timeout", "context"]),
    ("update", &["n", "r", "w", "quorum", "timeout", "merge"]),
];

/// The fields that a client group of the test inherits. All other fields describe its load.
pub(super) const GROUP_FIELDS: &[&str] = &[
    "n",
    "r",
    "w",
    "levels",
    "quorum",
    "timeout",
    "context",
    "data",
    "location",
    "routing",
    "retries",
    "hedge",
    "failures_known",
    "one_at_a_time",
];

/// A client group in the base scenario.
struct BaseGroup {
    name: String,
    spec: ClientGroup,
    /// The fields as written, with the store's defaults.
    raw: Json,
    /// The fields that differ from their defaults, in canonical form, plus the `merge` of a scripted update.
    canonical: Json,
}

/// Returns the base scenario with normalized spelling and the store's defaults applied.
fn normalize_base(base: &Node) -> Json {
    let mut tree = base.clone();
    normalize::normalize_tree(&mut tree, &shared_schema());
    with_defaults(&tree).to_json()
}

/// Decodes the client groups of a normalized base scenario. Returns `None` if `clients` is invalid.
fn decode_base_groups(base: &Json) -> Option<Vec<BaseGroup>> {
    if base["clients"].is_null() {
        return Some(Vec::new());
    }

    let mut groups = Vec::new();
    for raw in base["clients"].as_array()? {
        let group: ClientGroup = decoded(raw)?;
        let mut update: Update = decoded(&json!({ "key": "K", "add": "v" }))?;
        update.merge = group.scripted_merge();
        update.merge_policy.clone_from(&group.merge_policy);
        let mut canonical = group.encode();
        canonical["merge"] = update.encode()["merge"].take();
        groups.push(BaseGroup { name: group.name.0.clone(), spec: group, raw: raw.clone(), canonical });
    }
    Some(groups)
}

/// Returns the names of the client groups in `base`.
pub(crate) fn names(base: &Node) -> Vec<String> {
    decode_base_groups(&normalize_base(base)).into_iter().flatten().map(|group| group.name).collect()
}

/// Removes from `test` the settings that its clients can inherit from `base`, and records each client's group.
/// `source_group` returns the group that a scripted client was derived from.
pub fn extract(test: &mut Json, base: &Json, source_group: &dyn Fn(&str) -> Option<String>) {
    let groups = decode_base_groups(&normalize_base(&Node::from_json(base, &Origin::Nowhere))).unwrap_or_default();
    let mut links = serde_json::Map::new();

    for step in test.get_mut("script").and_then(Json::as_array_mut).into_iter().flatten() {
        let Some(client) = step["client"].as_str() else { continue };
        let Some(name) = source_group(client) else { continue };
        let Some(group) = groups.iter().find(|group| group.name == name) else { continue };
        links.insert(client.into(), name.into());
        for (kind, fields) in OPERATION_FIELDS {
            if let Some(operation) = step.get_mut(kind) {
                remove_shared_fields(operation, fields, group);
            }
        }
    }
    for test_group in test.get_mut("clients").and_then(Json::as_array_mut).into_iter().flatten() {
        let Some(name) = test_group["name"].as_str().map(String::from) else { continue };
        let find = |name: &str| groups.iter().find(|group| group.name == name);
        let Some(group) = find(&name).or_else(|| find(&source_group(&name)?)) else { continue };
        links.insert(name, group.name.clone().into());
        remove_shared_fields(test_group, GROUP_FIELDS, group);
    }

    if !links.is_empty() {
        test[FIELD]["groups"] = links.into();
    }
}

/// Removes the `fields` whose values match the group's. A differing value is kept, as `null` if it is the default.
fn remove_shared_fields(object: &mut Json, fields: &[&str], group: &BaseGroup) {
    let Some(object) = object.as_object_mut() else { return };
    for &field in fields {
        let value = object.get(field).cloned().unwrap_or_default();
        if value == group.canonical[field] || (!value.is_null() && value == group.raw[field]) {
            object.shift_remove(field);
        } else {
            object.insert(field.into(), value);
        }
    }
}

/// Fills in the settings that each client of `test` leaves unset with the current values of its group in `base`.
/// Returns a notice for each kind of request that had to be replaced.
pub(crate) fn fill_in(test: &mut Node, base: &Node) -> Result<Vec<String>, InputError> {
    let Some(links) = test.get(FIELD).and_then(|marker| marker.get_non_null("groups")).cloned() else {
        return Ok(Vec::new());
    };
    let base = normalize_base(base);
    let groups = decode_base_groups(&base)
        .ok_or_else(|| InputError::new("the base scenario has invalid `clients`; validate that file for details"))?;
    let specs: Vec<&ClientGroup> = groups.iter().map(|group| &group.spec).collect();
    let mut requests = RequestAdapter::new(&base, &specs, test);
    let group_name = |client: Option<&Node>| links.get(client?.as_text()?)?.as_text();

    let scripted_fields = OPERATION_FIELDS.map(|(_, fields)| fields).concat();
    for step in items_mut(test, "script") {
        let Some(name) = group_name(step.get("client")) else { continue };
        let Some(group) = find_group(&groups, name, &scripted_fields)? else { continue };
        // Adapt the request only to its original group. If that was renamed, `group` is a fallback, which may be in
        // another region.
        if group.name == name {
            requests.adapt(step, &group.spec);
        }
        for (kind, fields) in OPERATION_FIELDS {
            let Some(operation) = step.get_mut(kind) else { continue };
            if operation.as_text().is_some() {
                *operation = operation.clone().wrap_in("key");
            }
            add_missing_fields(operation, fields, &group.canonical);
        }
    }
    for test_group in items_mut(test, "clients") {
        let Some(name) = group_name(test_group.get("name")) else { continue };
        let Some(group) = find_group(&groups, name, GROUP_FIELDS)? else { continue };
        add_missing_fields(test_group, GROUP_FIELDS, &group.raw);
    }
    Ok(requests.replacements.iter().map(|replacement| format!("{FIELD}: {replacement}")).collect())
}

/// Finds the group called `name`. If it was renamed or removed, falls back to the first group, provided that all groups
/// agree on `fields`.
fn find_group<'a>(groups: &'a [BaseGroup], name: &str, fields: &[&str]) -> Result<Option<&'a BaseGroup>, InputError> {
    if let Some(group) = groups.iter().find(|group| group.name == name) {
        return Ok(Some(group));
    }
    for pair in groups.windows(2) {
        if fields.iter().any(|field| pair[0].canonical[field] != pair[1].canonical[field]) {
            let known = truncated_list(groups.iter().map(|group| group.name.as_str()), 6);
            return Err(InputError::new(format!(
                "the base scenario has no client group {name:?}; its groups are {known}"
            )));
        }
    }
    Ok(groups.first())
}

fn items_mut<'a>(tree: &'a mut Node, field: &str) -> &'a mut [Node] {
    match tree.get_mut(field) {
        Some(Node { value: Value::List(items), .. }) => items,
        _ => &mut [],
    }
}

fn add_missing_fields(object: &mut Node, fields: &[&str], values: &Json) {
    for &field in fields {
        if object.get(field).is_none() && !values[field].is_null() {
            object.set_if_absent(field, Node::from_json(&values[field], &object.origin));
        }
    }
}
