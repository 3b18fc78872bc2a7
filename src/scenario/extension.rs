//! Computes the difference between a scenario and a base, such that `extends` reconstructs the scenario from it.

use serde_json::{Map, Value as Json};

use super::extends::are_forms;
use super::shapes::Shapes;
use super::shared_schema;

/// Returns the fields that a file must set to turn the inherited `base` into `target`. Both must be normalized.
pub(crate) fn changes(base: &Json, target: &Json) -> Map<String, Json> {
    let base = base.as_object().cloned().unwrap_or_default();
    let schema = shared_schema();
    of_fields(&base, target.as_object().unwrap_or(&Map::new()), &Shapes::new(&schema, [&*schema]))
}

fn of_fields(base: &Map<String, Json>, target: &Map<String, Json>, shapes: &Shapes) -> Map<String, Json> {
    // A different variant of a choice replaces the base's variant entirely.
    if target.keys().any(|name| base.keys().any(|other| are_forms(shapes, name, other))) {
        return target.clone();
    }
    let is_removed = |(name, value): &(&String, &Json)| !value.is_null() && target.get(*name).is_none_or(Json::is_null);
    let removed = base.iter().filter(is_removed).map(|(name, _)| (name.clone(), Json::Null));
    let changed = target.iter().filter(|(_, value)| !value.is_null()).filter_map(|(name, value)| {
        let change = match (base.get(name), value) {
            (Some(old), _) if old == value => return None,
            (Some(Json::Object(old)), Json::Object(new)) => {
                Some(of_fields(old, new, &shapes.field(name))).filter(|fields| !fields.is_empty())?.into()
            }
            // `on` would keep the settings of the base, so each of them is removed.
            (Some(Json::Object(old)), Json::String(word)) if word == "on" => {
                of_fields(old, &Map::new(), &shapes.field(name)).into()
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
    fn only_what_differs_is_written() {
        let base = json!({ "chaos": {}, "cluster": { "nodes": 3, "cpu": "1ms" }, "script": [1, 2], "seed": 1 });
        let wanted = json!({ "cluster": { "nodes": 3, "racks": 3 }, "script": [1], "seed": 1 });
        let expected = json!({ "chaos": null, "cluster": { "cpu": null, "racks": 3 }, "script": [1] });
        assert_eq!(Json::from(changes(&base, &wanted)), expected);
    }

    #[test]
    fn another_form_needs_no_null() {
        let delay = |form: Json| json!({ "network": { "within_region": form } });
        let (base, target) =
            (delay(json!({ "exponential": { "mean": "1ms" } })), delay(json!({ "by_leg": { "other": "1ms" } })));
        assert_eq!(Json::from(changes(&base, &target)), target);
    }
}
