//! Normalizes a tree to the schema's spelling before decoding, so that no other code handles alternative spellings.
//!
//! Field names and keywords are case-insensitive, while user-defined names keep their case. `false` and `true` mean
//! `"off"` and `"on"`, and `"off"` and `"never"` are interchangeable. Short forms are expanded.

use serde_json::Value as Json;

use super::json::{Entry, Node, Origin, Value};
use super::quantity::{self, ParseContext};
use super::shapes::Shapes;
use super::short_forms;

/// Normalizes a whole scenario.
pub(super) fn respell(tree: &mut Node, schema: &Json) {
    Shapes::new(schema, [schema]).respell(tree);
    short_forms::name_only_group(tree);
}

/// Normalizes a value that will be set at `path`, and returns the normalized path.
pub(super) fn respell_at(path: &str, value: &mut Node, schema: &Json) -> String {
    let mut shapes = Shapes::new(schema, [schema]);
    let path = short_forms::long_path(path);
    let mut segments = Vec::new();
    for segment in path.split('.') {
        let segment = shapes.field_name(segment).unwrap_or(segment);
        shapes = shapes.step(segment);
        segments.push(segment);
    }
    shapes.respell(value);
    segments.join(".")
}

pub(super) fn respell_path(path: &str, schema: &Json) -> String {
    respell_at(path, &mut Node::new(Value::Null, Origin::Nowhere), schema)
}

/// Normalizes the paths in the sweep's axes. Values are left unchanged, because they also serve as labels.
pub(super) fn respell_axes(tree: &mut Node, schema: &Json) {
    let normalize_in_place = |path: &mut String| *path = respell_path(path, schema);
    for axis in members(tree.get_mut("sweep").and_then(|sweep| sweep.get_mut("axes"))) {
        if let Some(Node { value: Value::Text(path), .. }) = axis.get_mut("path") {
            normalize_in_place(path);
        }
        for point in members(axis.get_mut("points")) {
            if let Some(Node { value: Value::Map(entries), .. }) = point.get_mut("set") {
                for entry in entries.iter_mut() {
                    normalize_in_place(&mut entry.name);
                }
            }
        }
    }
}

fn members(node: Option<&mut Node>) -> &mut [Node] {
    match node {
        Some(Node { value: Value::List(list), .. }) => list,
        _ => &mut [],
    }
}

impl Shapes<'_> {
    pub fn respell(&self, node: &mut Node) {
        if self.all.is_empty() {
            return;
        }
        short_forms::expand(self, node);
        let normalized = match &mut node.value {
            Value::Map(entries) => return entries.iter_mut().for_each(|entry| self.respell_entry(entry)),
            Value::List(list) => return (0..).zip(list).for_each(|(index, item)| self.item(index).respell(item)),
            Value::Bool(is_on) => self.word(if *is_on { "on" } else { "off" }),
            Value::Text(text) if node.origin.is_typed() => self.word(text).or_else(|| self.typed(text)),
            Value::Text(text) => self.word(text),
            Value::Number(text) => {
                let is_equal = |constant: &&Json| constant.is_number() && constant.as_f64() == text.parse().ok();
                self.with("const").find(is_equal).map(|constant| Value::Number(constant.to_string()))
            }
            Value::Null => None,
        };
        if let Some(value) = normalized {
            node.value = value;
        }
    }

    fn respell_entry(&self, entry: &mut Entry) {
        if entry.name.contains(|c: char| c.is_ascii_uppercase())
            && let Some(name) = self.field_name(&entry.name)
        {
            entry.name = name.into();
        }
        self.field(&entry.name).respell(&mut entry.node);
    }

    fn word(&self, text: &str) -> Option<Value> {
        let text = quantity::normalize_ascii(text);
        let allowed = |text: &str| self.allowed_words().find(|word| word.eq_ignore_ascii_case(text));
        let word = match allowed(&text) {
            Some(word) => word,
            None if text.eq_ignore_ascii_case("off") => allowed("never")?,
            None if text.eq_ignore_ascii_case("never") => allowed("off")?,
            None => return None,
        };
        (!self.takes_names()).then(|| Value::Text(word.into()))
    }

    /// Converts command-line text, such as `False` or `1_000`, to the type that its field takes. The command line has
    /// no quotes that would show the type.
    fn typed(&self, text: &str) -> Option<Value> {
        if let Ok(is_on) = text.to_ascii_lowercase().parse::<bool>() {
            let word = self.word(if is_on { "on" } else { "off" });
            return word.or(self.has_type("boolean").then_some(Value::Bool(is_on)));
        }
        let is_numeric = (self.has_type("integer") || self.has_type("number")) && !self.takes_names();
        let number = quantity::parse_number(text, ParseContext::default()).ok()?;
        if !is_numeric || text.contains('%') {
            return None;
        }
        Some(Value::Number(number.times(1).map_or_else(|_| number.to_f64().to_string(), |whole| whole.to_string())))
    }
}
