//! Building blocks that the decoding macros use to generate the JSON Schema.

use serde_json::{Map as JsonMap, Value as Json, json};

use super::{Decode, parse_default};

/// The named type definitions (`$defs`) of the schema.
#[derive(Default)]
pub struct Definitions {
    map: std::collections::BTreeMap<String, Json>,
}

impl Definitions {
    /// Returns a reference to the type `name`, calling `make` to define it on first use.
    pub fn define(&mut self, name: &str, make: &dyn Fn(&mut Definitions) -> Json) -> Json {
        if !self.map.contains_key(name) {
            // Insert a placeholder first, because the type may be recursive.
            self.map.insert(name.to_string(), Json::Null);
            let schema = make(self);
            self.map.insert(name.to_string(), schema);
        }
        json!({ "$ref": format!("#/$defs/{name}") })
    }

    /// Defines a string type that matches `pattern`, and returns a reference to it.
    pub fn text(&mut self, name: &str, pattern: &str, description: &str) -> Json {
        self.define(name, &|_| json!({ "type": "string", "pattern": pattern, "description": description }))
    }

    /// Returns all definitions as the value of `$defs`.
    pub(crate) fn into_json(self) -> Json {
        Json::Object(self.map.into_iter().collect())
    }
}

/// Adds a field's description and default to the schema of its type.
pub(crate) fn field_schema(mut schema: Json, doc: &[&str], default: Option<&Json>) -> Json {
    if let Json::Object(map) = &mut schema {
        map.insert("description".into(), Json::String(doc_text(doc)));
        if let Some(default) = default {
            map.insert("default".into(), default.clone());
        }
    }
    schema
}

/// The schema metadata of a field.
pub(crate) struct Field {
    name: &'static str,
    doc: &'static [&'static str],
    default: Option<&'static str>,
    schema: fn(&mut Definitions) -> Json,
    is_optional: fn() -> bool,
}

impl Field {
    /// Describes a field of type `T`, given the lines of its doc comment and its default as JSON text.
    pub(crate) const fn of<T: Decode>(
        name: &'static str,
        doc: &'static [&'static str],
        default: Option<&'static str>,
    ) -> Field {
        Field { name, doc, default, schema: T::schema, is_optional: || T::absent().is_some() }
    }
}

/// Joins the lines of a doc comment into one string.
pub(crate) fn doc_text(lines: &[&str]) -> String {
    match lines {
        [line] => line.trim_ascii().into(),
        _ => lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" "),
    }
}

/// Builds the schema of an object. Each of `groups` is a list of mutually exclusive fields, with a flag that says
/// whether one of them is required.
pub(crate) fn object_schema(
    doc: &[&str],
    fields: &[&[Field]],
    groups: &[(&[&str], bool)],
    defs: &mut Definitions,
) -> Json {
    let mut properties = JsonMap::new();
    let mut required = Vec::new();
    for field in fields.iter().copied().flatten() {
        if field.default.is_none() && !(field.is_optional)() {
            required.push(field.name);
        }
        let default = field.default.map(parse_default);
        properties.insert(field.name.into(), field_schema((field.schema)(defs), field.doc, default.as_ref()));
    }
    let mut schema = json!({ "type": "object", "description": doc_text(doc), "additionalProperties": false });
    schema["properties"] = Json::Object(properties);
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    if !groups.is_empty() {
        schema["allOf"] = groups.iter().map(|&(names, at_least_one)| group_schema(names, at_least_one)).collect();
    }
    schema
}

/// Builds the schema of a group of mutually exclusive fields.
fn group_schema(names: &[&str], at_least_one: bool) -> Json {
    let mut cases: Vec<Json> = names.iter().map(|name| json!({ "required": [name] })).collect();
    if !at_least_one {
        let any = cases.clone();
        cases.push(json!({ "not": { "anyOf": any } }));
    }
    json!({ "oneOf": cases })
}

/// Builds the schema of an object without fields.
pub(crate) fn empty_schema() -> Json {
    json!({ "type": "object", "additionalProperties": false, "properties": {} })
}

/// Builds the schema of one variant of a choice.
pub(crate) fn form_schema(name: &str, schema: Json, doc: &[&str]) -> Json {
    let mut form = json!({
        "type": "object", "description": doc_text(doc), "additionalProperties": false,
        "properties": {}, "required": [name],
    });
    // `json!` would copy the schema.
    form["properties"][name] = schema;
    form
}

/// Builds the schema of a choice. `bare` lists the variants that can be written as just their name.
pub(crate) fn choice_schema(doc: &[&str], mut cases: Vec<Json>, bare: Vec<&str>) -> Json {
    if !bare.is_empty() {
        cases.push(json!({ "enum": bare }));
    }
    // `json!` would copy the cases.
    Json::from_iter([("description", doc_text(doc).into()), ("oneOf", Json::Array(cases))])
}

/// Builds the schema of a string that must be one of `words`.
pub(crate) fn words_schema(words: &[&str]) -> Json {
    json!({ "enum": words })
}
