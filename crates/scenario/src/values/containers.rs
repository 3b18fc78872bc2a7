//! `Decode` implementations for container types: options, lists, maps, on/off mechanisms and optional limits.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::{nearest, suggestion};
use serde_json::{Value as Json, json};

use crate::decode::{Decode, Definitions, wrong};
use crate::errors::Errors;
use crate::syntax::json::{Node, Value};

impl<T: Decode> Decode for Option<T> {
    const KEEPS_NULL: bool = true;

    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Null => Some(None),
            _ => T::decode(node, cx).map(Some),
        }
    }

    fn absent() -> Option<Self> {
        Some(None)
    }

    fn encode(&self) -> Json {
        self.as_ref().map_or(Json::Null, T::encode)
    }
    fn schema(defs: &mut Definitions) -> Json {
        T::schema(defs)
    }
}

impl<T: Decode> Decode for Box<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        T::decode(node, cx).map(Box::new)
    }

    fn encode(&self) -> Json {
        T::encode(self)
    }
    fn schema(defs: &mut Definitions) -> Json {
        T::schema(defs)
    }
}

impl<T: Decode> Decode for std::sync::Arc<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        T::decode(node, cx).map(Self::new)
    }

    fn encode(&self) -> Json {
        T::encode(self)
    }
    fn schema(defs: &mut Definitions) -> Json {
        T::schema(defs)
    }
}

/// Keeps the value undecoded. Used for sweep points, which are decoded later.
impl Decode for Node {
    const KEEPS_NULL: bool = true;

    fn decode(node: &Node, _: &mut Errors) -> Option<Self> {
        Some(node.clone())
    }

    fn encode(&self) -> Json {
        self.to_json()
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({})
    }
}

/// Returns the path segment for a list item: its `name` if that is usable in a path, otherwise its index.
pub(crate) fn member_name(index: usize, node: &Node) -> String {
    match node.get("name").and_then(Node::as_text) {
        Some(name) if !name.is_empty() && !name.contains('.') => name.to_string(),
        _ => index.to_string(),
    }
}

impl<T: Decode> Decode for Vec<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Value::List(list) = &node.value else { return wrong(node, cx, "invalid type", "a list") };
        // A `null` item counts as omitted, even a step of the script.
        let items = list.iter().enumerate().filter(|(_, item)| T::KEEPS_NULL || item.value != Value::Null);
        let decode = |(index, item)| cx.within(&member_name(index, item), |cx| T::decode(item, cx));
        // All items are decoded first, so that every error is reported.
        items.map(decode).collect::<Vec<Option<T>>>().into_iter().collect()
    }

    fn encode(&self) -> Json {
        Json::Array(self.iter().map(T::encode).collect())
    }
    fn schema(defs: &mut Definitions) -> Json {
        let item = T::schema(defs);
        let item = if T::KEEPS_NULL { json!({ "oneOf": [item, { "type": "null" }] }) } else { item };
        json!({ "type": "array", "items": item })
    }
}

/// An object with arbitrary keys, in file order.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Map<T>(pub Vec<(String, T)>);

impl<T> Map<T> {
    /// Returns the value for `name`.
    pub fn get(&self, name: &str) -> Option<&T> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value)
    }
    /// Iterates over the names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value))
    }
    /// Iterates over the names.
    pub fn names(&self) -> impl Iterator<Item = &str> + Clone {
        self.0.iter().map(|(name, _)| name.as_str())
    }
    /// Returns whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T: Decode> Decode for Map<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Value::Map(entries) = &node.value else { return wrong(node, cx, "invalid type", "an object") };
        let mut is_valid = true;
        let mut values: Vec<(String, T)> = Vec::with_capacity(entries.len());
        let mut seen = std::collections::BTreeSet::new();
        for entry in entries {
            if entry.node.value == Value::Null && !T::KEEPS_NULL {
                continue;
            }
            if !seen.insert(entry.name.as_str()) {
                cx.within(&entry.name, |cx| cx.error(&entry.origin, "duplicate field"));
                is_valid = false;
            }
            match cx.within(&entry.name, |cx| T::decode(&entry.node, cx)) {
                Some(value) => values.push((entry.name.clone(), value)),
                None => is_valid = false,
            }
        }
        is_valid.then_some(Map(values))
    }

    fn encode(&self) -> Json {
        Json::Object(self.0.iter().map(|(name, value)| (name.clone(), value.encode())).collect())
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "type": "object", "additionalProperties": T::schema(defs) })
    }
}

/// A single value or a list of values.
#[derive(Clone, Debug, PartialEq)]
pub enum OneOrMany<T> {
    /// A single value.
    One(T),
    /// A list.
    Many(Vec<T>),
}

impl<T> OneOrMany<T> {
    /// Returns the values as a slice.
    pub fn as_slice(&self) -> &[T] {
        match self {
            OneOrMany::One(value) => std::slice::from_ref(value),
            OneOrMany::Many(values) => values,
        }
    }
}

impl<T: Decode> Decode for OneOrMany<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::List(_) => Vec::decode(node, cx).map(OneOrMany::Many),
            _ => T::decode(node, cx).map(OneOrMany::One),
        }
    }

    fn encode(&self) -> Json {
        match self {
            OneOrMany::One(value) => value.encode(),
            OneOrMany::Many(values) => values.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [T::schema(defs), Vec::<T>::schema(defs)] })
    }
}

/// A mechanism that is either `"off"` or an object of settings. `"on"` enables it with default settings.
#[derive(Clone, Debug, PartialEq)]
pub enum Mechanism<T> {
    /// The mechanism is disabled.
    Off,
    /// The mechanism is enabled, with these settings.
    On(T),
}

impl<T> Mechanism<T> {
    /// Returns the mechanism's settings, or `None` if it is off.
    pub fn as_on(&self) -> Option<&T> {
        match self {
            Mechanism::Off => None,
            Mechanism::On(fields) => Some(fields),
        }
    }
}

impl<T: Decode> Decode for Mechanism<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Map(_) => T::decode(node, cx).map(Mechanism::On),
            Value::Text(text) if text == "off" => Some(Mechanism::Off),
            Value::Text(text) if text == "on" => {
                T::decode(&Node::empty_map(node.origin.clone()), cx).map(Mechanism::On)
            }
            _ => wrong(node, cx, "invalid value", "\"on\", \"off\" or an object"),
        }
    }

    fn encode(&self) -> Json {
        match self {
            Mechanism::Off => json!("off"),
            Mechanism::On(fields) => match fields.encode() {
                Json::Object(fields) if fields.is_empty() => json!("on"),
                fields => fields,
            },
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "enum": ["on", "off"] }, T::schema(defs), { "type": "boolean" }] })
    }
}

/// Declares an optional limit whose absence is written as a keyword.
macro_rules! or_word {
    ($(#[doc = $doc:literal])+ $name:ident $(<$g:ident>)? ($inner:ty), $word:literal) => {
        $(#[doc = $doc])+
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub struct $name $(<$g>)? (
            /// The limit, or `None` if there is no limit.
            pub Option<$inner>,
        );

        impl $(<$g: Decode>)? Decode for $name $(<$g>)? {
            fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
                match node.as_text() {
                    Some($word) => Some($name(None)),
                    Some(text) if nearest(text, [$word]).is_some() => {
                        cx.refuse(&node.origin, format!("unknown value {text:?}{}", suggestion(text, [$word])))
                    }
                    _ => <$inner as Decode>::decode(node, cx).map(|value| $name(Some(value))),
                }
            }

            fn encode(&self) -> Json {
                self.0.as_ref().map_or(json!($word), Decode::encode)
            }

            fn schema(defs: &mut Definitions) -> Json {
                json!({ "oneOf": [{ "const": $word }, <$inner as Decode>::schema(defs)] })
            }
        }
    };
}

or_word! {
    /// A count, size or throughput, or `"unlimited"`.
    OrUnlimited<T>(T), "unlimited"
}
or_word! {
    /// A duration, or `"never"`.
    OrNever(Span), "never"
}
or_word! {
    /// A duration, or `"forever"`.
    OrForever(Span), "forever"
}
