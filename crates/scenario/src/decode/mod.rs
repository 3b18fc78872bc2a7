//! Decodes JSON trees into typed values, and generates the JSON Schema from the same declarations.
//!
//! `object!` declares a struct, `choice!` an externally tagged enum (whose variants are called forms), and `words!` an
//! enum of string keywords. Each macro generates the Rust type, a decoder that collects all errors, an encoder that
//! omits defaults, and the schema. Defaults are declared in JSON syntax.
//!
//! The generic functions here are instantiated for every scenario field, so type-independent work is kept in
//! non-generic functions that are compiled once.
//!
//! The decoder is custom rather than derived, because it must report all errors together, each with its line, column,
//! path and closest valid name.

mod schema;
pub(crate) mod unsupported_features;

use std::borrow::Cow;

use dynamo_sim_data::{nearest, suggestion};
pub(crate) use schema::*;
use serde_json::{Map as JsonMap, Value as Json, json};
use unsupported_features::unsupported_feature_message;

use super::errors::{DecodeErrorKind, Errors};
use super::syntax::json::{Entry, Node, Origin, Value};

/// A type that can be read from and written to a scenario file.
pub trait Decode: Sized + PartialEq {
    /// Whether `null` inside a list or map is a value, rather than an omitted item.
    const KEEPS_NULL: bool = false;

    /// Decodes `node`. On failure, records the errors in `cx` and returns `None`.
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self>;

    /// Returns the value of an omitted field that has no default, or `None` if the field is required.
    fn absent() -> Option<Self> {
        None
    }

    /// Encodes the value as JSON. Decoding the result yields an equal value.
    fn encode(&self) -> Json;

    /// Encodes the value as a tree without source locations.
    fn encode_node(&self) -> Node {
        Node::from_json(&self.encode(), &Origin::Nowhere)
    }

    /// Returns the JSON Schema (draft 2020-12) for this type.
    fn schema(defs: &mut Definitions) -> Json;
}

/// Records the error `{problem}: expected {allowed}, got X` and returns `None`.
pub(crate) fn wrong<T>(node: &Node, cx: &mut Errors, problem: &str, allowed: &str) -> Option<T> {
    report_type_error(node, cx, problem, allowed);
    None
}

#[inline(never)]
fn report_type_error(node: &Node, cx: &mut Errors, problem: &str, allowed: &str) {
    cx.decode_error(
        DecodeErrorKind::Shape,
        &node.origin,
        format!("{problem}: expected {allowed}, got {}", node.brief()),
    );
}

/// Decodes a string with `parse`. If the node is not a string, reports `problem` and `allowed`.
pub(crate) fn from_text<T>(
    node: &Node,
    cx: &mut Errors,
    problem: &str,
    allowed: &str,
    parse: impl FnOnce(&str) -> Result<T, String>,
) -> Option<T> {
    let Value::Text(text) = &node.value else { return wrong(node, cx, problem, allowed) };
    parse(text).map_err(|message| cx.error(&node.origin, message)).ok()
}

/// The fields of an object that is being decoded.
pub(crate) struct Fields<'a> {
    entries: &'a [Entry],
    origin: &'a Origin,
}

impl<'a> Fields<'a> {
    /// Starts decoding an object, and reports unknown and duplicate fields.
    pub(crate) fn open(node: &'a Node, names: &[&str], cx: &mut Errors) -> Option<Fields<'a>> {
        let Value::Map(entries) = &node.value else { return wrong(node, cx, "invalid type", "an object") };
        let mut seen = vec![false; names.len()];
        for entry in entries {
            let Some(index) = names.iter().position(|name| *name == entry.name) else {
                // Skip the costly suggestion once `cx` stores no more errors. A file may have millions of unknown
                // fields.
                let hint = if cx.is_full() { String::new() } else { unknown_field_hint(&entry.name, names) };
                cx.within(&entry.name, |cx| {
                    cx.decode_error(
                        DecodeErrorKind::UnknownField,
                        &entry.origin,
                        unsupported_feature_message(&entry.name).unwrap_or_else(|| format!("unknown field{hint}")),
                    )
                });
                continue;
            };
            if std::mem::replace(&mut seen[index], true) {
                cx.within(&entry.name, |cx| cx.error(&entry.origin, "duplicate field"));
            }
        }
        Some(Fields { entries, origin: &node.origin })
    }

    fn find(&self, name: &str) -> Option<&'a Node> {
        let entry = self.entries.iter().find(|entry| entry.name == name)?;
        (entry.node.value != Value::Null).then_some(&entry.node)
    }

    /// Decodes a field, or its default if it is omitted. Returns `None` after recording an error.
    pub(crate) fn get<T: Decode>(&self, name: &str, default: Option<&str>, cx: &mut Errors) -> Option<T> {
        if let Some(node) = self.node_or_default(name, default) {
            return cx.within(name, |cx| T::decode(&node, cx));
        }
        let absent = T::absent();
        if absent.is_none() {
            self.report_missing(name, cx);
        }
        absent
    }

    /// Returns the field's node, or a node for its default if the field is omitted.
    #[inline(never)]
    fn node_or_default(&self, name: &str, default: Option<&str>) -> Option<Cow<'a, Node>> {
        match self.find(name) {
            Some(node) => Some(Cow::Borrowed(node)),
            None => Some(Cow::Owned(default_node(default?))),
        }
    }

    #[inline(never)]
    fn report_missing(&self, name: &str, cx: &mut Errors) {
        cx.decode_error(DecodeErrorKind::MissingField(name.into()), self.origin, format!("field `{name}` is missing"));
    }

    /// Checks that at most one of `names` is present, or exactly one if `at_least_one` is set.
    pub(crate) fn one_of(&self, names: &[&str], at_least_one: bool, cx: &mut Errors) -> Option<()> {
        let present: Vec<&str> = names.iter().copied().filter(|name| self.find(name).is_some()).collect();
        let quoted = |names: &[&str]| names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>();
        match present.len() {
            0 if at_least_one => cx.decode_error(
                DecodeErrorKind::MissingField(names[0].into()),
                self.origin,
                format!("missing field: expected one of {}", quoted(names).join(", ")),
            ),
            0 | 1 => return Some(()),
            _ => cx.error(self.origin, format!("only one of {} may be set", quoted(&present).join(" and "))),
        }
        None
    }
}

/// Suggests the most similar field, or else lists all fields. Unlike lists of user-defined names, this list is never
/// truncated.
fn unknown_field_hint(name: &str, fields: &[&str]) -> String {
    // Short words are all similar to each other: `set` is not a typo for `get`.
    let similar = if name.len() > 3 { nearest(name, fields.iter().copied()) } else { None };
    match similar {
        None if !fields.is_empty() => format!("; known: {}", fields.join(", ")),
        _ => suggestion(name, fields.iter().copied()),
    }
}

/// Parses the declared default of a field. Invalid JSON cannot go unnoticed, because generating the schema parses every
/// default.
#[inline(never)]
fn parse_default(text: &str) -> Json {
    serde_json::from_str(text).expect("a default is JSON")
}

/// Converts a declared default to a tree. Most defaults are scalars, which skip the JSON parser.
fn default_node(text: &str) -> Node {
    let value = match text.as_bytes() {
        [b'"', .., b'"'] => Value::Text(text[1..text.len() - 1].into()),
        [b'0'..=b'9', ..] => Value::Number(text.into()),
        [b't' | b'f', ..] => Value::Bool(text == "true"),
        b"{}" => Value::Map(Vec::new()),
        _ => return Node::from_json(&parse_default(text), &Origin::Nowhere),
    };
    Node::new(value, Origin::Nowhere)
}

/// Decodes a JSON value, discarding any errors.
pub fn decoded<T: Decode>(json: &Json) -> Option<T> {
    try_decode_node(&Node::from_json(json, &Origin::Nowhere))
}

fn try_decode_node<T: Decode>(node: &Node) -> Option<T> {
    let mut cx = Errors::default();
    let value = T::decode(node, &mut cx);
    if cx.is_empty() { value } else { None }
}

/// Decodes an empty object, so that every field has its default.
///
/// # Panics
/// Panics if the type has a required field.
pub fn defaults<T: Decode>() -> T {
    decoded(&json!({})).expect("every field has a default")
}

/// Inserts a field, unless omitting it would decode to the same value.
pub(crate) fn put<T: Decode>(fields: &mut JsonMap<String, Json>, name: &str, value: &T, default: Option<&str>) {
    let implied = default.map_or_else(T::absent, |default| try_decode_node(&default_node(default)));
    if implied.as_ref() != Some(value) {
        fields.insert(name.to_string(), value.encode());
    }
}

/// Encodes a variant of a choice. A variant whose fields are all omitted is written as its bare name.
pub(crate) fn form(name: &str, fields: Json) -> Json {
    match fields {
        Json::Object(fields) if fields.is_empty() => Json::String(name.to_string()),
        fields => json!({ name: fields }),
    }
}

/// Splits a choice into its variant name and fields. A bare name has no fields.
pub(crate) fn open_choice<'a>(node: &'a Node, forms: &[&str], cx: &mut Errors) -> Option<(&'a str, Cow<'a, Node>)> {
    let (name, origin, fields) = match &node.value {
        Value::Text(name) => (name, &node.origin, Cow::Owned(Node::empty_map(node.origin.clone()))),
        Value::Map(entries) if entries.len() == 1 => {
            let entry = &entries[0];
            let fields = match entry.node.value {
                Value::Null => Cow::Owned(Node::empty_map(entry.node.origin.clone())),
                _ => Cow::Borrowed(&entry.node),
            };
            (&entry.name, &entry.origin, fields)
        }
        Value::Map(entries) if entries.len() > 1 => {
            let names: Vec<&str> = entries.iter().map(|entry| entry.name.as_str()).collect();
            let got = names.join(" and ");
            let allowed = forms.join(", ");
            let message = format!("expected an object with exactly one field (one of {allowed}), got {got}");
            let override_origin =
                entries.iter().map(|entry| &entry.origin).find(|origin| matches!(origin, Origin::Command(_)));
            cx.decode_error(DecodeErrorKind::Shape, override_origin.unwrap_or(&node.origin), message);
            return None;
        }
        _ => return wrong(node, cx, "invalid value", &format!("one of {}", forms.join(", "))),
    };
    if forms.contains(&name.as_str()) {
        return Some((name, fields));
    }
    if let Some(message) = unsupported_feature_message(name) {
        cx.unknown_variant(origin, message, None);
    } else {
        let message = format!("unknown variant {name:?}{}", suggestion(name, forms.iter().copied()));
        cx.unknown_variant(origin, message, nearest(name, forms.iter().copied()));
    }
    None
}

/// Expands to a field's JSON name: its Rust name, or an explicit name where the JSON name is a Rust keyword.
macro_rules! field_name {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $json:literal) => {
        $json
    };
}

macro_rules! default_value {
    () => {
        None
    };
    ($default:tt) => {
        Some(stringify!($default))
    };
}

/// Expands to the type that a field is decoded as: its own type, or a wrapper that handles units and limits.
macro_rules! written_type {
    ($ty:ty) => {
        $ty
    };
    ($ty:ty, $written:ty) => {
        $written
    };
}

/// Declares a struct that is decoded from a JSON object.
///
/// The declaration lists, in order: the fields, each with its doc, type and JSON default; groups of mutually exclusive
/// fields; an enum whose variants are flattened into the object; and a check of the whole value or of one field.
///
/// `chance: f64 as Fraction` decodes the field through a wrapper type. In `a: A as Wrapper and b: B`, the wrapper is a
/// pair that fills two fields. `finish` computes derived fields. Writing `spells` instead of `pub struct`
/// implements `Decode` for an existing struct of the core crate.
macro_rules! object {
    ($(#[doc = $doc:literal])+ pub struct $($rest:tt)*) => {
        $crate::decode::declare_object! { $(#[doc = $doc])+ $($rest)* }
        $crate::decode::impl_object! { $(#[doc = $doc])+ $($rest)* }
    };
    ($(#[doc = $doc:literal])+ spells $($rest:tt)*) => {
        $crate::decode::impl_object! { $(#[doc = $doc])+ $($rest)* }
    };
}

macro_rules! declare_object {
    (
        $(#[doc = $doc:literal])+
        $name:ident $(<$g:ident: $bound:ident>)? {
            $( $(#[doc = $field_doc:literal])+ $field:ident $($json:literal)? : $ty:ty
                $(as $written:ident $(<$of:ty>)? $(and $extra:ident: $extra_ty:ty)?)? $(= $default:tt)? , )*
        }
        $(exactly_one [$($exact:literal),+];)*
        $(at_most_one [$($most:literal),+];)*
        $(one_form $form:ident: $forms:ty;)?
        $(check $check:path $(, of $part:ident)?;)?
        $(finish $finish:path;)?
    ) => {
        $(#[doc = $doc])+
        #[derive(Clone, Debug, PartialEq)]
        #[allow(unreachable_pub, reason = "some types are only a step in decoding another")]
        pub struct $name $(<$g: $bound>)? {
            $(
                $(#[doc = $field_doc])+ pub $field: $ty,
                $($( #[doc = concat!("The additional information in `", stringify!($field), "`.")] pub $extra: $extra_ty, )?)?
            )*
            $( #[doc = "The selected variant."] pub $form: $forms, )?
        }
    };
}

macro_rules! impl_object {
    (
        $(#[doc = $doc:literal])+
        $name:ident $(<$g:ident: $bound:ident>)? {
            $( $(#[doc = $field_doc:literal])+ $field:ident $($json:literal)? : $ty:ty
                $(as $written:ident $(<$of:ty>)? $(and $extra:ident: $extra_ty:ty)?)? $(= $default:tt)? , )*
        }
        $(exactly_one [$($exact:literal),+];)*
        $(at_most_one [$($most:literal),+];)*
        $(one_form $form:ident: $forms:ty;)?
        $(check $check:path $(, of $part:ident)?;)?
        $(finish $finish:path;)?
    ) => {
        impl $(<$g: $bound>)? $crate::decode::Decode for $name $(<$g>)? {
            fn decode(node: &$crate::syntax::json::Node, cx: &mut $crate::errors::Errors) -> Option<Self> {
                use $crate::decode::*;
                let names: &[&[&str]] = &[&[$(field_name!($field $($json)?)),*], $(<$forms>::NAMES)?];
                #[allow(unused_variables, reason = "an object may have no fields")]
                let fields = Fields::open(node, &names.concat(), cx)?;
                #[allow(unused_mut, reason = "an object may have no groups")]
                let mut groups = Some(());
                $( groups = groups.and(fields.one_of(&[$($exact),+], true, cx)); )*
                $( groups = groups.and(fields.one_of(&[$($most),+], false, cx)); )*
                $( groups = groups.and(fields.one_of(<$forms>::NAMES, true, cx)); )?
                $(
                    let $field = fields.get::<written_type!($ty $(, $written $(<$of>)?)?)>(
                        field_name!($field $($json)?), default_value!($($default)?), cx);
                    $(
                        $( let $extra = $field.as_ref().map(|written| written.1.clone()); )?
                        let $field = $field.map(|$written(value, ..)| value);
                    )?
                )*
                $( let $form = <$forms>::decode_form(&fields, cx); )?
                groups?;
                let value = $name { $( $field: $field?, $($( $extra: $extra?, )?)? )* $( $form: $form?, )? };
                $( let value = $finish(value); )?
                $( $check(&value $(.$part)?, node, cx); )?
                Some(value)
            }

            fn encode(&self) -> serde_json::Value {
                #[allow(unused_imports, reason = "an object may have no fields")]
                use $crate::decode::*;
                #[allow(unused_mut, reason = "an object may have no fields")]
                let mut fields = serde_json::Map::new();
                $(
                    let value = &self.$field;
                    $( let value = &$written(value.clone() $(, self.$extra.clone())?); )?
                    put(&mut fields, field_name!($field $($json)?), value, default_value!($($default)?));
                )*
                $( self.$form.encode_form(&mut fields); )?
                serde_json::Value::Object(fields)
            }

            fn schema(defs: &mut $crate::decode::Definitions) -> serde_json::Value {
                use $crate::decode::*;
                let fields: &[&[Field]] = const { &[
                    &[$( Field::of::<written_type!($ty $(, $written $(<$of>)?)?)>(
                        field_name!($field $($json)?), &[$($field_doc),+], default_value!($($default)?)), )*],
                    $( <$forms>::FIELDS )?
                ] };
                let groups: &[(&[&str], bool)] =
                    &[$( (&[$($exact),+], true), )* $( (&[$($most),+], false), )* $( (<$forms>::NAMES, true) )?];
                let title = [stringify!($name), $(<$g as $bound>::TITLE)?].concat();
                defs.define(&title, &|defs| object_schema(&[$($doc),+], fields, groups, defs))
            }
        }
    };
}

/// Declares an externally tagged enum, which is decoded from `{ "variant": fields }` or a bare variant name.
///
/// A variant without fields has no type. The `plain` variant is untagged, and takes values that are neither objects nor
/// variant names. The form after `also` has no Rust variant, and is converted during decoding.
///
/// Writing `spells` instead of `pub enum` implements `Decode` for an existing enum of the core crate whose variants
/// have named fields. The variant after `apart` cannot be written in a file.
macro_rules! choice {
    (
        $(#[doc = $doc:literal])+
        spells $name:ident {
            $( $(#[doc = $form_doc:literal])+ $form:ident => $variant:ident {
                $( $(#[doc = $field_doc:literal])+ $field:ident : $ty:ty
                    $(as $written:ident $(<$of:ty>)?)? = $default:tt , )*
            }, )+
        }
        $(apart $apart:ident;)?
    ) => {
        const _: () = {
            $( $crate::decode::object! {
                $(#[doc = $form_doc])+
                pub struct $variant {
                    $( $(#[doc = $field_doc])+ $field: $ty $(as $written $(<$of>)?)? = $default, )*
                }
            } )+
            $crate::decode::choice! {
                $(#[doc = $doc])+
                pub enum $name { $( $(#[doc = $form_doc])+ $form => $variant($variant), )+ }
            }

            // `self::$name` is the core crate's enum, and plain `$name` is the one declared in this block.
            impl $crate::decode::Decode for self::$name {
                fn decode(node: &$crate::syntax::json::Node, cx: &mut $crate::errors::Errors) -> Option<Self> {
                    Some(match <$name as $crate::decode::Decode>::decode(node, cx)? {
                        $( $name::$variant($variant { $($field),* }) => self::$name::$variant { $($field),* }, )+
                    })
                }
                fn encode(&self) -> serde_json::Value {
                    $crate::decode::Decode::encode(&match self.clone() {
                        $( self::$name::$variant { $($field),* } => $name::$variant($variant { $($field),* }), )+
                        $( self::$name::$apart { .. } => return serde_json::Value::Null, )?
                    })
                }
                fn schema(defs: &mut $crate::decode::Definitions) -> serde_json::Value {
                    <$name as $crate::decode::Decode>::schema(defs)
                }
            }
        };
    };
    (
        $(#[doc = $doc:literal])+
        pub enum $name:ident $(<$g:ident: $bound:ident>)? {
            $( plain $plain_doc:literal => $plain:ident($plain_ty:ty), )?
            $( $(#[doc = $form_doc:literal])+ $form:ident => $variant:ident $(($ty:ty))? , )*
        }
        $( also $other_doc:literal $other:ident($other_ty:ty); )?
    ) => {
        $(#[doc = $doc])+
        #[derive(Clone, Debug, PartialEq)]
        #[allow(unreachable_pub, reason = "some types are only a step in decoding another")]
        pub enum $name $(<$g: $bound>)? {
            $( #[doc = $plain_doc] $plain($plain_ty), )?
            $( $(#[doc = $form_doc])+ $variant $(($ty))?, )*
        }

        #[allow(unreachable_pub, reason = "some types are only a step in decoding another")]
        impl $(<$g: $bound>)? $name $(<$g>)? {
            /// The name of the variant in a file; empty if the variant is written without a name.
            pub fn form(&self) -> &'static str {
                match self {
                    $( $name::$plain { .. } => "", )?
                    $( $name::$variant { .. } => stringify!($form), )*
                }
            }
        }

        impl $(<$g: $bound>)? $crate::decode::Decode for $name $(<$g>)? {
            fn decode(node: &$crate::syntax::json::Node, cx: &mut $crate::errors::Errors) -> Option<Self> {
                use $crate::decode::*;
                const FORMS: &[&str] = &[$(stringify!($form),)* $(stringify!($other))?];
                $(
                    if is_plain(node, FORMS) {
                        return Some($name::$plain(<$plain_ty as Decode>::decode(node, cx)?));
                    }
                )?
                let (form, fields) = open_choice(node, FORMS, cx)?;
                $(
                    if form == stringify!($form) {
                        return choice!(@decode $name $variant $(($ty))?, form, fields, cx);
                    }
                )*
                $(
                    if form == stringify!($other) {
                        return cx.within(form, |cx| <$other_ty as Decode>::decode(&fields, cx)).map(Self::from);
                    }
                )?
                unreachable!("the form is one of the declared ones")
            }

            fn encode(&self) -> serde_json::Value {
                let value = self;
                $( if let $name::$plain(plain) = value {
                    return $crate::decode::Decode::encode(plain);
                } )?
                $( choice!(@encode value, $name $variant $(($ty))?, self.form()); )*
                unreachable!("the value is of one of the declared forms")
            }

            fn schema(defs: &mut $crate::decode::Definitions) -> serde_json::Value {
                use $crate::decode::*;
                let title = [stringify!($name), $(<$g as $bound>::TITLE)?].concat();
                defs.define(&title, &|defs| {
                    let mut cases: Vec<serde_json::Value> = Vec::new();
                    let mut bare: Vec<&str> = Vec::new();
                    $( cases.push(field_schema(<$plain_ty as Decode>::schema(defs), &[$plain_doc], None)); )?
                    $({
                        let (schema, is_bare) = choice!(@schema $(($ty))?, defs);
                        if is_bare {
                            bare.push(stringify!($form));
                        }
                        cases.push(form_schema(stringify!($form), schema, &[$($form_doc),+]));
                    })*
                    $( cases.push(form_schema(stringify!($other), <$other_ty as Decode>::schema(defs), &[$other_doc])); )?
                    choice_schema(&[$($doc),+], cases, bare)
                })
            }
        }
    };
    (@decode $name:ident $variant:ident($ty:ty), $form:ident, $fields:ident, $cx:ident) => {
        Some($name::$variant($cx.within($form, |cx| <$ty as $crate::decode::Decode>::decode(&$fields, cx))?))
    };
    (@decode $name:ident $variant:ident, $form:ident, $fields:ident, $cx:ident) => {{
        $cx.within($form, |cx| $crate::decode::Fields::open(&$fields, &[], cx).map(|_| ()))?;
        Some($name::$variant)
    }};
    (@encode $value:ident, $name:ident $variant:ident($ty:ty), $form:expr) => {
        if let $name::$variant(fields) = $value {
            return $crate::decode::form($form, $crate::decode::Decode::encode(fields));
        }
    };
    (@encode $value:ident, $name:ident $variant:ident, $form:expr) => {
        if let $name::$variant = $value {
            return $form.into();
        }
    };
    (@schema ($ty:ty), $defs:ident) => {{
        let schema = <$ty as $crate::decode::Decode>::schema($defs);
        // A variant can be written as a bare name if its type decodes from an empty object.
        (schema, $crate::decode::decoded::<$ty>(&serde_json::json!({})).is_some())
    }};
    (@schema, $defs:ident) => {
        ($crate::decode::empty_schema(), true)
    };
}

/// Returns whether a value is untagged, that is, neither an object nor a string that could be a variant name.
pub(crate) fn is_plain(node: &Node, forms: &[&str]) -> bool {
    match &node.value {
        // A string that starts with a letter may be a misspelled variant. One that starts like a number is untagged.
        Value::Text(text) => !forms.contains(&text.as_str()) && !text.starts_with(|c: char| c.is_ascii_alphabetic()),
        Value::Map(_) => false,
        _ => true,
    }
}

/// Maps enum variants to string keywords.
///
/// `Boundary { AtOrAfter = "at_or_after", After = "after" }` implements `Decode` for an existing enum of the core
/// crate. The `pub enum` syntax also declares the enum, for types that only scenario files use.
macro_rules! words {
    (
        $(#[doc = $doc:literal])+
        $visibility:vis enum $name:ident { $( $(#[doc = $word_doc:literal])+ $variant:ident = $word:literal, )+ }
    ) => {
        $(#[doc = $doc])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $visibility enum $name { $( $(#[doc = $word_doc])+ $variant, )+ }

        words! { $name { $($variant = $word),+ } }
    };
    ($( $name:ident { $($variant:ident = $word:literal),+ $(,)? } )+) => { $(
        impl $crate::decode::Decode for $name {
            fn decode(node: &$crate::syntax::json::Node, cx: &mut $crate::errors::Errors) -> Option<Self> {
                $crate::decode::decode_word(node, &[$(($word, $name::$variant)),+], cx)
            }
            fn encode(&self) -> serde_json::Value {
                serde_json::Value::from(match self { $( $name::$variant => $word, )+ })
            }
            fn schema(_: &mut $crate::decode::Definitions) -> serde_json::Value {
                $crate::decode::words_schema(&[$($word),+])
            }
        }
    )+ };
}
pub(crate) use choice;
pub(crate) use declare_object;
pub(crate) use default_value;
pub(crate) use field_name;
pub(crate) use impl_object;
pub(crate) use object;
pub(crate) use words;
pub(crate) use written_type;

/// Decodes a string that must be one of `words`.
pub(crate) fn decode_word<T: Copy>(node: &Node, words: &[(&str, T)], cx: &mut Errors) -> Option<T> {
    find_keyword(node, words.len(), &|index| words[index].0, None, cx).map(|index| words[index].1)
}

/// Like [`decode_word`], but the error message also lists `other` as allowed.
pub(crate) fn decode_word_or<T: Copy>(node: &Node, words: &[(&str, T)], other: &str, cx: &mut Errors) -> Option<T> {
    find_keyword(node, words.len(), &|index| words[index].0, Some(other), cx).map(|index| words[index].1)
}

fn find_keyword<'a>(
    node: &Node,
    count: usize,
    word: &dyn Fn(usize) -> &'a str,
    other: Option<&str>,
    cx: &mut Errors,
) -> Option<usize> {
    // Return early, because building the error text costs more than decoding a whole section.
    if let Some(found) = node.as_text().and_then(|text| (0..count).find(|&index| word(index) == text)) {
        return Some(found);
    }
    let words: Vec<&str> = (0..count).map(word).collect();
    let quoted = words.iter().map(|word| format!("{word:?}"));
    let mut options: Vec<String> = other.map(String::from).into_iter().chain(quoted).collect();
    let last = options.pop().unwrap_or_default();
    let allowed = if options.is_empty() { last } else { format!("{} or {last}", options.join(", ")) };
    from_text(node, cx, "invalid type", &allowed, |text| {
        let similar = nearest(text, words.iter().copied());
        let hint = similar.map_or(String::new(), |similar| format!("; did you mean {similar:?}?"));
        Err(unsupported_feature_message(text)
            .unwrap_or_else(|| format!("unknown value {text:?}: expected {allowed}{hint}")))
    })
}
