//! JSON encoding for result files. One declaration generates a type, its encoder, its decoder and its schema.
//!
//! Scenarios have a separate reader, because people write them. Result files are written by a program, possibly a later
//! version, so unknown fields are skipped and decoding stops at the first invalid field.
//!
//! Deriving with serde would need a second library for the schema, and their procedural macros would slow the first
//! build.

use std::collections::BTreeMap;
use std::fmt;

pub use serde_json::Value as Json;
use serde_json::{Map, Number, json};

/// A type that can be stored in a result file.
pub trait Encoded: Sized {
    /// Whether `null` encodes a value of this type. If so, an `Option` of the type is `None` only when the field is
    /// missing.
    const HAS_NULL: bool = false;

    fn encode(&self) -> Json;

    fn decode(json: &Json) -> Result<Self, SchemaMismatch>;

    fn schema() -> Json;

    /// Returns the value to use when the field is missing, if the type has one.
    fn empty() -> Option<Self> {
        None
    }

    fn is_empty(&self) -> bool {
        false
    }
}

/// A decoding error: a value in a file does not have the expected type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemaMismatch {
    /// The field names and list indices that lead to the value, innermost first.
    path: Vec<String>,
    expected: &'static str,
}

impl SchemaMismatch {
    pub fn new(expected: &'static str) -> SchemaMismatch {
        SchemaMismatch { path: Vec::new(), expected }
    }

    fn with_parent(mut self, name: &dyn fmt::Display) -> SchemaMismatch {
        self.path.push(name.to_string());
        self
    }
}

impl fmt::Display for SchemaMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path: Vec<&str> = self.path.iter().rev().map(String::as_str).collect();
        match path[..] {
            [] => write!(f, "the top-level JSON value must be {}", self.expected),
            _ => write!(f, "`{}` must be {}", path.join(".").replace(char::is_control, " "), self.expected),
        }
    }
}

/// An exception to how a field is normally written and read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FieldRule {
    /// The field is omitted when it is empty.
    Sparse,
    /// Earlier formats lack the field, so it is read as empty when it is missing.
    Defaulted,
    /// The field is written with six significant digits. Six decimal places would round the rate of a rare harm to
    /// zero.
    Rounded,
}

/// Declares a struct stored in result files. Fields are written in declaration order, following the [`FieldRule`]s in
/// their brackets. Fields after `and` are computed by methods of the same name, and are never read.
#[macro_export]
macro_rules! record {
    (
        $(#[$meta:meta])*
        $vis:vis struct $name:ident {
            $( $(#[doc = $doc:literal])* $(#[doc($hidden:ident)])? $field_vis:vis $field:ident: $type:ty $([$($rule:ident),+])?, )+
        }
        $( and { $( $(#[doc = $derived_doc:literal])* $derived:ident: $derived_type:ty, )+ } )?
    ) => {
        $(#[$meta])*
        $vis struct $name { $( $(#[doc = $doc])* $(#[doc($hidden)])? $field_vis $field: $type, )+ }

        const _: () = {
            use $crate::encoding::*;

            impl Encoded for $name {
                fn encode(&self) -> Json {
                    let mut object = ObjectBuilder::default();
                    $( object.add_field(stringify!($field), &[$($(FieldRule::$rule),+)?], &self.$field); )+
                    $($( object.add_field(stringify!($derived), &[], &self.$derived()); )+)?
                    object.into()
                }

                fn decode(json: &Json) -> Result<$name, SchemaMismatch> {
                    json.as_object().ok_or(SchemaMismatch::new("an object"))?;
                    Ok($name { $( $field: decode_field(json, stringify!($field), &[$($(FieldRule::$rule),+)?])?, )+ })
                }

                fn schema() -> Json {
                    object_schema(&[
                        $( FieldSchema {
                            name: stringify!($field),
                            doc: concat!($($doc),*),
                            rules: &[$($(FieldRule::$rule),+)?],
                            schema: <$type>::schema,
                        }, )+
                        $($( FieldSchema {
                            name: stringify!($derived),
                            doc: concat!($($derived_doc),*),
                            rules: &[],
                            schema: <$derived_type>::schema,
                        }, )+)?
                    ])
                }
            }
        };
    };
}
pub use record;

/// Implements `Encoded` for an enum-like type, with one string per value.
#[macro_export]
macro_rules! keyed {
    ($type:ty, $all:expr, $key:expr) => {
        const _: () = {
            use $crate::encoding::*;

            impl Encoded for $type {
                fn encode(&self) -> Json {
                    $key(*self).into()
                }

                fn decode(json: &Json) -> Result<$type, SchemaMismatch> {
                    $all.iter()
                        .copied()
                        .find(|variant| *json == $key(*variant))
                        .ok_or(SchemaMismatch::new("a value that this version recognizes"))
                }

                fn schema() -> Json {
                    enum_schema($all.iter().map(Encoded::encode).collect())
                }
            }
        };
    };
}
pub use keyed;

/// A JSON object under construction.
#[derive(Default)]
pub struct ObjectBuilder(Map<String, Json>);

impl ObjectBuilder {
    pub fn add_field(&mut self, name: &str, rules: &[FieldRule], value: &impl Encoded) {
        if !(rules.contains(&FieldRule::Sparse) && value.is_empty()) {
            self.insert(name, rules, value.encode());
        }
    }

    fn insert(&mut self, name: &str, rules: &[FieldRule], json: Json) {
        let json = match json.as_f64() {
            Some(value) if rules.contains(&FieldRule::Rounded) => round_for_storage(value).encode(),
            _ => json,
        };
        self.0.insert(name.into(), json);
    }
}

impl From<ObjectBuilder> for Json {
    fn from(object: ObjectBuilder) -> Json {
        Json::Object(object.0)
    }
}

/// Rounds a value to six significant digits, the precision of estimates in result files.
pub fn round_for_storage(value: f64) -> f64 {
    format!("{value:.5e}").parse().unwrap_or(value)
}

fn may_be_missing(rules: &[FieldRule]) -> bool {
    rules.contains(&FieldRule::Sparse) || rules.contains(&FieldRule::Defaulted)
}

pub fn decode_field<T: Encoded>(object: &Json, name: &str, rules: &[FieldRule]) -> Result<T, SchemaMismatch> {
    let value = match object.get(name) {
        Some(json) => T::decode(json),
        None if may_be_missing(rules) => T::empty().ok_or(SchemaMismatch::new("present")),
        None => Err(SchemaMismatch::new("present")),
    };
    value.map_err(|mismatch| mismatch.with_parent(&name))
}

pub struct FieldSchema {
    pub name: &'static str,
    pub doc: &'static str,
    pub rules: &'static [FieldRule],
    pub schema: fn() -> Json,
}

pub fn object_schema(fields: &[FieldSchema]) -> Json {
    let mut properties = Map::new();
    let mut required = Vec::new();
    for field in fields {
        let mut schema = (field.schema)();
        if !field.doc.is_empty() {
            schema["description"] = field.doc.trim().replace("[`", "`").replace("`]", "`").into();
        }
        properties.insert(field.name.into(), schema);
        if !may_be_missing(field.rules) {
            required.push(field.name);
        }
    }
    json!({ "type": "object", "properties": properties, "required": required })
}

pub fn enum_schema(variants: Vec<Json>) -> Json {
    json!({ "enum": variants })
}

macro_rules! whole_numbers {
    ($($type:ty),+) => {$(
        impl Encoded for $type {
            fn encode(&self) -> Json {
                (*self).into()
            }

            fn decode(json: &Json) -> Result<$type, SchemaMismatch> {
                json.as_u64().and_then(|whole| whole.try_into().ok()).ok_or(SchemaMismatch::new("an unsigned integer"))
            }

            fn schema() -> Json {
                json!({ "type": "integer", "minimum": 0 })
            }

            fn empty() -> Option<$type> {
                Some(0)
            }

            fn is_empty(&self) -> bool {
                *self == 0
            }
        }
    )+};
}
whole_numbers!(u8, u32, u64, usize);

/// JSON has no infinity, so infinite values are encoded as `null`.
impl Encoded for f64 {
    fn encode(&self) -> Json {
        Number::from_f64(*self).map_or(Json::Null, Json::Number)
    }

    fn decode(json: &Json) -> Result<f64, SchemaMismatch> {
        json.as_f64().or(json.is_null().then_some(f64::INFINITY)).ok_or(SchemaMismatch::new("a number"))
    }

    fn schema() -> Json {
        json!({ "type": ["number", "null"] })
    }
}

impl Encoded for bool {
    fn encode(&self) -> Json {
        (*self).into()
    }

    fn decode(json: &Json) -> Result<bool, SchemaMismatch> {
        json.as_bool().ok_or(SchemaMismatch::new("true or false"))
    }

    fn schema() -> Json {
        json!({ "type": "boolean" })
    }

    fn empty() -> Option<bool> {
        Some(false)
    }

    fn is_empty(&self) -> bool {
        !self
    }
}

impl Encoded for String {
    fn encode(&self) -> Json {
        self.as_str().into()
    }

    fn decode(json: &Json) -> Result<String, SchemaMismatch> {
        json.as_str().map(String::from).ok_or(SchemaMismatch::new("a string"))
    }

    fn schema() -> Json {
        json!({ "type": "string" })
    }

    fn empty() -> Option<String> {
        Some(String::new())
    }

    fn is_empty(&self) -> bool {
        self.as_str().is_empty()
    }
}

impl<T: Encoded> Encoded for Option<T> {
    const HAS_NULL: bool = true;

    fn encode(&self) -> Json {
        self.as_ref().map_or(Json::Null, T::encode)
    }

    fn decode(json: &Json) -> Result<Option<T>, SchemaMismatch> {
        if json.is_null() && !T::HAS_NULL { Ok(None) } else { T::decode(json).map(Some) }
    }

    fn schema() -> Json {
        json!({ "anyOf": [T::schema(), { "type": "null" }] })
    }

    fn empty() -> Option<Option<T>> {
        Some(None)
    }

    fn is_empty(&self) -> bool {
        self.is_none()
    }
}

impl<T: Encoded> Encoded for Vec<T> {
    fn encode(&self) -> Json {
        let mut items = Vec::with_capacity(self.len());
        for item in self {
            items.push(item.encode());
        }
        Json::Array(items)
    }

    fn decode(json: &Json) -> Result<Vec<T>, SchemaMismatch> {
        let mut items = Vec::new();
        for item in json.as_array().ok_or(SchemaMismatch::new("a list"))? {
            items.push(T::decode(item).map_err(|mismatch| mismatch.with_parent(&items.len()))?);
        }
        Ok(items)
    }

    fn schema() -> Json {
        json!({ "type": "array", "items": T::schema() })
    }

    fn empty() -> Option<Vec<T>> {
        Some(Vec::new())
    }

    fn is_empty(&self) -> bool {
        self.as_slice().is_empty()
    }
}

impl<T: Encoded> Encoded for (T, T) {
    fn encode(&self) -> Json {
        json!([self.0.encode(), self.1.encode()])
    }

    fn decode(json: &Json) -> Result<(T, T), SchemaMismatch> {
        <[T; 2]>::try_from(Vec::decode(json)?).map(Into::into).map_err(|_| SchemaMismatch::new("a list of two items"))
    }

    fn schema() -> Json {
        json!({ "type": "array", "items": T::schema(), "minItems": 2, "maxItems": 2 })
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

impl<T: Encoded> Encoded for Named<T> {
    fn encode(&self) -> Json {
        let mut object = ObjectBuilder::default();
        for (name, value) in &self.0 {
            object.insert(name, &[], value.encode());
        }
        object.into()
    }

    fn decode(json: &Json) -> Result<Named<T>, SchemaMismatch> {
        let mut values = Vec::new();
        for (name, value) in json.as_object().ok_or(SchemaMismatch::new("an object"))? {
            values.push((name.clone(), T::decode(value).map_err(|mismatch| mismatch.with_parent(name))?));
        }
        Ok(Named(values))
    }

    fn schema() -> Json {
        json!({ "type": "object", "additionalProperties": T::schema() })
    }

    fn empty() -> Option<Named<T>> {
        Some(Named::default())
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Encoded for BTreeMap<String, String> {
    fn encode(&self) -> Json {
        json!(self)
    }

    fn decode(json: &Json) -> Result<Self, SchemaMismatch> {
        Ok(Named::decode(json)?.0.into_iter().collect())
    }

    fn schema() -> Json {
        Named::<String>::schema()
    }

    fn empty() -> Option<Self> {
        Some(BTreeMap::new())
    }

    fn is_empty(&self) -> bool {
        BTreeMap::is_empty(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    record! {
        #[derive(PartialEq, Debug)]
        struct Part {
            /// What it is called.
            name: String,
            share: f64 [Rounded],
            notes: Vec<String> [Sparse],
            since: Option<u32> [Defaulted],
            data: Option<Option<u32>> [Sparse],
        }
        and {
            length: usize,
        }
    }

    impl Part {
        fn length(&self) -> usize {
            self.name.len()
        }
    }

    #[test]
    fn record_generates_encoder_decoder_and_schema() {
        let part = Part { name: "disk".into(), share: 2e-9 / 3.0, notes: Vec::new(), since: None, data: Some(None) };
        let text = r#"{"name":"disk","share":6.66667e-10,"since":null,"data":null,"length":4}"#;
        assert_eq!(part.encode().to_string(), text);
        assert_eq!(Part::decode(&part.encode()), Ok(Part { share: 6.66667e-10, ..part }));
        let old_format =
            Part::decode(&json!({ "name": "", "share": null, "unknown": 1 })).expect("it has what it needs");
        assert_eq!((old_format.share, old_format.since, old_format.data), (f64::INFINITY, None, None));
        let schema = Part::schema();
        assert_eq!(schema["required"], json!(["name", "share", "length"]));
        assert_eq!(schema["properties"]["name"], json!({ "type": "string", "description": "What it is called." }));
    }

    #[test]
    fn decode_error_includes_path() {
        let error_message = |json: Json| Named::<Vec<Part>>::decode(&json).expect_err("it does not fit").to_string();
        assert_eq!(error_message(json!({ "a": [{ "name": "" }] })), "`a.0.share` must be present");
        assert_eq!(
            error_message(json!({ "a": [{ "name": "", "share": 1, "notes": ["", 2] }] })),
            "`a.0.notes.1` must be a string"
        );
        assert_eq!(error_message(json!([])), "the top-level JSON value must be an object");
    }
}
