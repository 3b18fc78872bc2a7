//! The conventions of result files, for types that derive `Serialize`, `Deserialize` and `JsonSchema`.
//!
//! Scenarios have a separate reader, because people write them. Result files are written by a program, possibly a later
//! version, so unknown fields are skipped. A field that an earlier format lacks needs `#[serde(default)]`.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value as Json, json};

/// Returns the text of a result file: indented by two spaces, with a final newline.
pub fn to_text(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("all keys are strings") + "\n"
}

/// Returns whether a value is zero, false or empty, for `skip_serializing_if`.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Rounds a value to six significant digits, the precision of estimates in result files. Six decimal places would round
/// the rate of a rare harm to zero.
pub fn round_for_storage(value: f64) -> f64 {
    format!("{value:.5e}").parse().unwrap_or(value)
}

/// Writes a value with six significant digits.
pub fn rounded<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    round_for_storage(*value).serialize(serializer)
}

/// Writes an optional value with six significant digits.
pub fn rounded_option<S: Serializer>(value: &Option<f64>, serializer: S) -> Result<S::Ok, S::Error> {
    value.map(round_for_storage).serialize(serializer)
}

/// Reads an `f64`. JSON has no infinity, so that is written as `null`.
pub fn null_as_infinity<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or(f64::INFINITY))
}

/// Reads an optional field of a type that has `null` among its values. It is `None` only if it is missing.
pub fn null_as_some<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// Returns the schema of the files that any release has written for a type.
pub fn schema_of<T: JsonSchema>() -> Json {
    let mut settings = SchemaSettings::draft2020_12().for_serialize().with_transform(RecursiveTransform(relax));
    settings.inline_subschemas = true;
    settings.meta_schema = None;
    settings.into_generator().into_root_schema_for::<T>().to_value()
}

/// Adapts a derived schema to the files: any number may be infinite, a field with a default may be missing, and Rust's
/// integer sizes and links are not part of the format.
fn relax(schema: &mut Schema) {
    schema.remove("format");
    schema.remove("maximum");
    if schema.get("type") == Some(&json!("number")) {
        schema.insert("type".into(), json!(["number", "null"]));
    }
    if let Some(Json::String(text)) = schema.get_mut("description") {
        *text = text.replace('\n', " ").replace("[`", "`").replace("`]", "`");
    }

    let mut defaulted = Vec::new();
    for (name, field) in schema.get_mut("properties").and_then(Json::as_object_mut).into_iter().flatten() {
        if field.as_object_mut().and_then(|field| field.shift_remove("default")).is_some() {
            defaulted.push(json!(name));
        }
    }
    if let Some(Json::Array(required)) = schema.get_mut("required") {
        required.retain(|name| !defaulted.contains(name));
    }
}

/// Returns a transform that adds to a schema a field that is computed when writing, and never read.
pub fn computed(name: &'static str, json_type: &'static str, description: &'static str) -> impl FnMut(&mut Schema) {
    move |schema| {
        if let Some(properties) = schema.get_mut("properties") {
            properties[name] = json!({ "type": json_type, "description": description });
        }
        if let Some(Json::Array(required)) = schema.get_mut("required") {
            required.push(name.into());
        }
    }
}

/// An ordered map from names to values, which preserves the order in the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Named<T>(pub Vec<(String, T)>);

impl<T> Named<T> {
    /// Returns the value stored under `name`.
    pub fn get(&self, name: &str) -> Option<&T> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value)
    }

    /// Returns whether there are no names.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all names, in order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }
}

impl<T> Default for Named<T> {
    fn default() -> Named<T> {
        Named(Vec::new())
    }
}

impl<T> FromIterator<(String, T)> for Named<T> {
    fn from_iter<I: IntoIterator<Item = (String, T)>>(values: I) -> Named<T> {
        Named(values.into_iter().collect())
    }
}

/// A repeated name is written once, at its first position and with its last value.
impl<T: Serialize> Serialize for Named<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut last_index: BTreeMap<&str, usize> = self.names().zip(0..).collect();
        serializer.collect_map(self.names().filter_map(|name| Some((name, &self.0[last_index.remove(name)?].1))))
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Named<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Named<T>, D::Error> {
        deserializer.deserialize_map(NamedVisitor(PhantomData))
    }
}

struct NamedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for NamedVisitor<T> {
    type Value = Named<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Named<T>, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(Named(entries))
    }
}

impl<T: JsonSchema> JsonSchema for Named<T> {
    fn schema_name() -> Cow<'static, str> {
        BTreeMap::<String, T>::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        BTreeMap::<String, T>::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
    struct Part {
        #[serde(serialize_with = "rounded", deserialize_with = "null_as_infinity")]
        share: f64,
        #[serde(default)]
        since: Option<u32>,
        #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
        data: Option<Option<u32>>,
    }

    #[test]
    fn follows_conventions_for_numbers_and_missing_fields() {
        let part = Part { share: 2e-9 / 3.0, since: None, data: Some(None) };
        let written = json!({ "share": 6.66667e-10, "since": null, "data": null });
        assert_eq!(json!(part), written);
        assert_eq!(Part::deserialize(&written).ok(), Some(Part { share: 6.66667e-10, ..part }));
        let old_format = Part::deserialize(&json!({ "share": null, "unknown": 1 }));
        assert_eq!(old_format.ok(), Some(Part { share: f64::INFINITY, since: None, data: None }));

        let schema = schema_of::<Part>();
        assert_eq!(schema["required"], json!(["share"]));
        assert_eq!(schema["properties"]["share"], json!({ "type": ["number", "null"] }));
    }

    #[test]
    fn repeated_name_keeps_first_position_and_last_value() {
        let named = Named(vec![("b".into(), 1), ("a".into(), 2), ("b".into(), 3)]);
        assert_eq!(serde_json::to_string(&named).ok().as_deref(), Some(r#"{"b":3,"a":2}"#));
    }
}
