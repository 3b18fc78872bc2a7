//! Normalizes a tree to the schema's spelling before decoding, so that no other code handles alternative spellings.
//!
//! Field names and keywords are case-insensitive, while user-defined names keep their case. `false` and `true` mean
//! `"off"` and `"on"`, and `"off"` and `"never"` are interchangeable. Short forms are expanded.

use dynamo_sim_data::quantity;
use dynamo_sim_data::quantity::ParseContext;
use serde_json::Value as Json;

use super::{aliases, short_forms};
use crate::syntax::json::{Entry, Node, Origin, Value};
use crate::syntax::schema_cursor::SchemaCursor;

/// Normalizes a whole scenario.
pub(crate) fn normalize_tree(tree: &mut Node, schema: &Json) {
    SchemaCursor::new(schema, [schema]).normalize(tree);
    short_forms::name_sole_client_group(tree);
}

/// Normalizes a value that will be set at `path`, and returns the normalized path.
pub(crate) fn normalize_at(path: &str, value: &mut Node, schema: &Json) -> String {
    let mut shapes = SchemaCursor::new(schema, [schema]);
    let path = short_forms::expand_path(path);
    let mut segments = Vec::new();
    let last = path.matches('.').count();
    for (index, segment) in path.split('.').enumerate() {
        let mut segment = shapes.field_name(segment).unwrap_or(segment);
        let mut no_value = Node::new(Value::Null, Origin::Nowhere);
        let own_value = if index == last { &mut *value } else { &mut no_value };
        if let Some((field, converted)) = aliases::in_path(&shapes, segment, own_value) {
            (segment, *own_value) = (field, converted);
        }
        shapes = shapes.descend(segment);
        segments.push(segment);
    }
    shapes.normalize(value);
    segments.join(".")
}

pub(crate) fn normalize_path(path: &str, schema: &Json) -> String {
    normalize_at(path, &mut Node::new(Value::Null, Origin::Nowhere), schema)
}

/// Normalizes the paths in the sweep's axes. Values are left unchanged, because they also serve as labels.
pub(crate) fn normalize_axes(tree: &mut Node, schema: &Json) {
    let normalize_in_place = |path: &mut String| *path = normalize_path(path, schema);
    for axis in list_items_mut(tree.get_mut("sweep").and_then(|sweep| sweep.get_mut("axes"))) {
        if let Some(Node { value: Value::Text(path), .. }) = axis.get_mut("path") {
            normalize_in_place(path);
        }
        for point in list_items_mut(axis.get_mut("points")) {
            if let Some(Node { value: Value::Map(entries), .. }) = point.get_mut("set") {
                for entry in entries.iter_mut() {
                    normalize_in_place(&mut entry.name);
                }
            }
        }
    }
}

fn list_items_mut(node: Option<&mut Node>) -> &mut [Node] {
    match node {
        Some(Node { value: Value::List(list), .. }) => list,
        _ => &mut [],
    }
}

impl SchemaCursor<'_> {
    pub(crate) fn normalize(&self, node: &mut Node) {
        if self.schemas.is_empty() {
            return;
        }
        short_forms::expand(self, node);
        let normalized = match &mut node.value {
            Value::Map(entries) => return entries.iter_mut().for_each(|entry| self.normalize_entry(entry)),
            Value::List(list) => return (0..).zip(list).for_each(|(index, item)| self.item(index).normalize(item)),
            Value::Bool(is_on) => self.match_keyword(if *is_on { "on" } else { "off" }),
            Value::Text(text) if node.origin.may_be_command_line() => {
                self.match_keyword(text).or_else(|| self.coerce_text(text))
            }
            Value::Text(text) => self.match_keyword(text),
            Value::Number(text) => {
                let is_equal = |constant: &&Json| constant.is_number() && constant.as_f64() == text.parse().ok();
                self.keyword_values("const").find(is_equal).map(|constant| Value::Number(constant.to_string()))
            }
            Value::Null => None,
        };
        if let Some(value) = normalized {
            node.value = value;
        }
    }

    fn normalize_entry(&self, entry: &mut Entry) {
        if entry.name.contains(|c: char| c.is_ascii_uppercase())
            && let Some(name) = self.field_name(&entry.name)
        {
            entry.name = name.into();
        }
        self.field(&entry.name).normalize(&mut entry.node);
    }

    fn match_keyword(&self, text: &str) -> Option<Value> {
        let text = quantity::normalize_ascii(text);
        let allowed = |text: &str| self.allowed_keywords().find(|word| word.eq_ignore_ascii_case(text));
        let word = match allowed(&text) {
            Some(word) => word,
            None if text.eq_ignore_ascii_case("off") => allowed("never")?,
            None if text.eq_ignore_ascii_case("never") => allowed("off")?,
            None => return None,
        };
        (!self.accepts_names()).then(|| Value::Text(word.into()))
    }

    /// Converts command-line text, such as `False` or `1_000`, to the type that its field takes. The command line has
    /// no quotes that would show the type.
    fn coerce_text(&self, text: &str) -> Option<Value> {
        if let Ok(is_on) = text.to_ascii_lowercase().parse::<bool>() {
            let word = self.match_keyword(if is_on { "on" } else { "off" });
            return word.or(self.has_type("boolean").then_some(Value::Bool(is_on)));
        }
        let is_numeric = (self.has_type("integer") || self.has_type("number")) && !self.accepts_names();
        let number = quantity::parse_number(text, ParseContext::default()).ok()?;
        if !is_numeric || text.contains('%') {
            return None;
        }
        Some(Value::Number(number.times(1).map_or_else(|_| number.to_f64().to_string(), |whole| whole.to_string())))
    }
}
