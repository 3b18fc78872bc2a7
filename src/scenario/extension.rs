//! Writes a scenario as the changes to a base, which `extends` merges into that scenario again.

use serde_json::{Map, Value as Json};

use super::extends::are_forms;
use super::shapes::Shapes;
use super::shared_schema;

/// The fields that a file needs to turn the inherited fields `base` into `wanted`. Both are in the spelling of the schema.
pub(crate) fn changes(base: &Json, wanted: &Json) -> Map<String, Json> {
    let base = base.as_object().cloned().unwrap_or_default();
    let schema = shared_schema();
    of_fields(&base, wanted.as_object().unwrap_or(&Map::new()), &Shapes::new(&schema, [&*schema]))
}

fn of_fields(base: &Map<String, Json>, wanted: &Map<String, Json>, shapes: &Shapes) -> Map<String, Json> {
    // Another form of a choice replaces that of the base.
    if wanted.keys().any(|name| base.keys().any(|other| are_forms(shapes, name, other))) {
        return wanted.clone();
    }
    let is_removed = |(name, value): &(&String, &Json)| !value.is_null() && wanted.get(*name).is_none_or(Json::is_null);
    let removed = base.iter().filter(is_removed).map(|(name, _)| (name.clone(), Json::Null));
    let changed = wanted.iter().filter(|(_, value)| !value.is_null()).filter_map(|(name, value)| {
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
        let (base, wanted) =
            (delay(json!({ "exponential": { "mean": "1ms" } })), delay(json!({ "by_leg": { "other": "1ms" } })));
        assert_eq!(Json::from(changes(&base, &wanted)), wanted);
    }
}
