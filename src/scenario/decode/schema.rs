//! The parts of the JSON Schema that the declarations of a scenario's types give.

use super::{Decode, parse_default};
use serde_json::{Map as JsonMap, Value as Json, json};

/// The named types of the schema.
#[derive(Default)]
pub struct Definitions {
    map: std::collections::BTreeMap<String, Json>,
}

impl Definitions {
    /// A reference to the type `name`, described by `make` when it is first met.
    pub fn define(&mut self, name: &str, make: &dyn Fn(&mut Definitions) -> Json) -> Json {
        if !self.map.contains_key(name) {
            // A type may contain itself, so its name is known before its description is.
            self.map.insert(name.to_string(), Json::Null);
            let schema = make(self);
            self.map.insert(name.to_string(), schema);
        }
        json!({ "$ref": format!("#/$defs/{name}") })
    }

    /// Defines a string type that matches `pattern`, and returns a reference to it.
    pub fn text(&mut self, name: &str, pattern: &str, about: &str) -> Json {
        self.define(name, &|_| json!({ "type": "string", "pattern": pattern, "description": about }))
    }

    /// All definitions, as the value of `$defs`.
    pub fn into_json(self) -> Json {
        Json::Object(self.map.into_iter().collect())
    }
}

/// The schema of one field: the type, what it means, and its default.
pub fn field_schema(mut schema: Json, doc: &[&str], default: Option<&Json>) -> Json {
    if let Json::Object(map) = &mut schema {
        map.insert("description".into(), Json::String(doc_text(doc)));
        if let Some(default) = default {
            map.insert("default".into(), default.clone());
        }
    }
    schema
}

/// What the schema says of a field.
pub struct Field {
    name: &'static str,
    doc: &'static [&'static str],
    default: Option<&'static str>,
    schema: fn(&mut Definitions) -> Json,
    is_optional: fn() -> bool,
}

impl Field {
    /// A field of type `T`, with the lines of its doc comment and its default as JSON text.
    pub const fn of<T: Decode>(
        name: &'static str,
        doc: &'static [&'static str],
        default: Option<&'static str>,
    ) -> Field {
        Field { name, doc, default, schema: T::schema, is_optional: || T::absent().is_some() }
    }
}

/// The lines of a doc comment as one text.
pub fn doc_text(lines: &[&str]) -> String {
    match lines {
        [line] => line.trim_ascii().into(),
        _ => lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" "),
    }
}

/// The schema of an object. Of each group one field is given: exactly one if its flag is set, otherwise at most one.
pub fn object_schema(doc: &[&str], fields: &[&[Field]], groups: &[(&[&str], bool)], defs: &mut Definitions) -> Json {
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

/// The schema of a group of fields of which one is given.
fn group_schema(names: &[&str], at_least_one: bool) -> Json {
    let mut cases: Vec<Json> = names.iter().map(|name| json!({ "required": [name] })).collect();
    if !at_least_one {
        let any = cases.clone();
        cases.push(json!({ "not": { "anyOf": any } }));
    }
    json!({ "oneOf": cases })
}

/// The schema of an object without fields.
pub fn empty_schema() -> Json {
    json!({ "type": "object", "additionalProperties": false, "properties": {} })
}

/// The schema of one form of a choice.
pub fn form_schema(name: &str, schema: Json, doc: &[&str]) -> Json {
    let mut form = json!({
        "type": "object", "description": doc_text(doc), "additionalProperties": false,
        "properties": {}, "required": [name],
    });
    // `json!` would copy the schema.
    form["properties"][name] = schema;
    form
}

/// The schema of a choice; `bare` are the forms that may stand as their name alone.
pub fn choice_schema(doc: &[&str], mut cases: Vec<Json>, bare: Vec<&str>) -> Json {
    if !bare.is_empty() {
        cases.push(json!({ "enum": bare }));
    }
    // `json!` would copy the cases.
    Json::from_iter([("description", doc_text(doc).into()), ("oneOf", Json::Array(cases))])
}

/// The schema of one of several texts.
pub fn words_schema(words: &[&str]) -> Json {
    json!({ "enum": words })
}
