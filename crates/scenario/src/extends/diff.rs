//! Computes the difference between a scenario and a base, such that `extends` reconstructs the scenario from it.

use serde_json::{Map, Value as Json};

use super::are_different_variants;
use crate::shared_schema;
use crate::syntax::schema_cursor::SchemaCursor;

/// Returns the fields that a file must set to turn the inherited `base` into `target`. Both must be normalized.
pub fn diff_from_base(base: &Json, target: &Json) -> Map<String, Json> {
    let base = base.as_object().cloned().unwrap_or_default();
    let schema = shared_schema();
    diff_objects(&base, target.as_object().unwrap_or(&Map::new()), &SchemaCursor::new(&schema, [&*schema]))
}

fn diff_objects(base: &Map<String, Json>, target: &Map<String, Json>, shapes: &SchemaCursor) -> Map<String, Json> {
    // A different variant of a choice replaces the base's variant entirely.
    if target.keys().any(|name| base.keys().any(|other| are_different_variants(shapes, name, other))) {
        return target.clone();
    }
    let is_removed = |(name, value): &(&String, &Json)| !value.is_null() && target.get(*name).is_none_or(Json::is_null);
    let removed = base.iter().filter(is_removed).map(|(name, _)| (name.clone(), Json::Null));
    let changed = target.iter().filter(|(_, value)| !value.is_null()).filter_map(|(name, value)| {
        let change = match (base.get(name), value) {
            (Some(old), _) if old == value => return None,
            (Some(Json::Object(old)), Json::Object(new)) => {
                Some(diff_objects(old, new, &shapes.field(name))).filter(|fields| !fields.is_empty())?.into()
            }
            // The target's `"on"` means default settings, but in an extending file `"on"` keeps those of the base. Set
            // each of them to `null` instead.
            (Some(Json::Object(old)), Json::String(word)) if word == "on" => {
                diff_objects(old, &Map::new(), &shapes.field(name)).into()
            }
            _ => value.clone(),
        };
        Some((name.clone(), change))
    });
    removed.chain(changed).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn diff_contains_only_changes() {
        let base = json!({ "chaos": {}, "cluster": { "nodes": 3, "cpu": "1ms" }, "script": [1, 2], "seed": 1 });
        let wanted = json!({ "cluster": { "nodes": 3, "racks": 3 }, "script": [1], "seed": 1 });
        let expected = json!({ "chaos": null, "cluster": { "cpu": null, "racks": 3 }, "script": [1] });
        assert_eq!(Json::from(diff_from_base(&base, &wanted)), expected);
    }

    #[test]
    fn changed_variant_needs_no_null() {
        let delay = |form: Json| json!({ "network": { "within_region": form } });
        let (base, target) =
            (delay(json!({ "exponential": { "mean": "1ms" } })), delay(json!({ "by_leg": { "other": "1ms" } })));
        assert_eq!(Json::from(diff_from_base(&base, &target)), target);
    }
}
