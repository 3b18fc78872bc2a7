//! Builds the published JSON Schema, which allows `null` wherever the decoder treats it as an omitted value.
//!
//! Only editors and validators need this. Code that walks the schema uses the version without `null`.

use serde_json::{Map, Value as Json, json};

/// Returns the schema for editors and validators.
pub fn published_schema() -> Json {
    let mut schema = crate::schema();
    crate::shorthand::short_forms::add_to_schema(&mut schema["$defs"]);
    for (name, definition) in schema["$defs"].as_object_mut().into_iter().flatten() {
        // A selector written as a list is decoded as one value, so its items cannot be `null`.
        if name != "Selector" {
            allow_nulls(definition, &[]);
        }
    }
    // A file with `extends` may inherit the required fields from its base.
    let mut take_required =
        |name: &str| schema["$defs"][name].as_object_mut().and_then(|keywords| keywords.shift_remove("required"));
    let standalone = json!({ "required": take_required("Spec"), "properties": { "cluster": { "required": take_required("Cluster") } } });
    schema["$defs"]["Spec"]["anyOf"] = json!([standalone, { "required": ["extends"] }]);
    schema
}

/// Recursively allows `null` for optional values. If `schema` is a variant of a choice, `bare` lists the variants that
/// can be written as just their name. These may also be written as `{ "name": null }`.
fn allow_nulls(schema: &mut Json, bare: &[Json]) {
    let Json::Object(keywords) = schema else { return };
    let required = keywords.get("required").and_then(Json::as_array).cloned().unwrap_or_default();
    for (keyword, inner) in keywords {
        match (keyword.as_str(), inner) {
            ("properties", Json::Object(fields)) => {
                for (name, field) in fields {
                    allow_nulls(field, &[]);
                    let name = json!(name);
                    if !required.contains(&name) || bare.contains(&name) {
                        make_nullable(field);
                    }
                }
            }
            ("items" | "additionalProperties", item @ Json::Object(_)) => {
                allow_nulls(item, &[]);
                make_nullable(item);
            }
            ("oneOf", Json::Array(cases)) => {
                let bare: Vec<Json> =
                    cases.iter().filter_map(|case| case["enum"].as_array()).flatten().cloned().collect();
                for case in cases.iter_mut() {
                    allow_nulls(case, &bare);
                }
            }
            ("allOf", groups) => treat_null_as_absent(groups),
            _ => {}
        }
    }
}

/// Wraps `schema` to also accept `null`. The description and default stay outside, where editors look for them.
fn make_nullable(schema: &mut Json) {
    let Json::Object(keywords) = schema.take() else { return };
    let (mut outer, inner): (Map<_, _>, Map<_, _>) =
        keywords.into_iter().partition(|(keyword, _)| keyword == "description" || keyword == "default");
    outer.insert("anyOf".into(), json!([inner, { "type": "null" }]));
    *schema = Json::Object(outer);
}

/// Makes a `null` field count as absent in a group of mutually exclusive fields.
fn treat_null_as_absent(group: &mut Json) {
    match group {
        Json::Array(cases) => cases.iter_mut().for_each(treat_null_as_absent),
        Json::Object(keywords) => match keywords.get("required").and_then(|names| names[0].as_str()) {
            Some(name) => _ = keywords.insert("not".into(), json!({ "properties": { name: { "type": "null" } } })),
            None => keywords.values_mut().for_each(treat_null_as_absent),
        },
        _ => {}
    }
}
