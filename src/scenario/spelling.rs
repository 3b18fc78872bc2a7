//! Brings a tree to the spelling of the schema before it is decoded, so that no other code needs to know of variants.
//!
//! Fields and fixed words may have any letter case, and `false` and `true` stand for `"off"` and `"on"`. Names that users
//! choose keep their case. Short forms become long ones. `"off"` and `"never"` stand for each other.

use serde_json::Value as Json;

use super::json::{Entry, Node, Origin, Value};
use super::quantity::{self, ParseContext};
use super::shapes::Shapes;
use super::short_forms;

/// Respells a whole scenario.
pub(super) fn respell(tree: &mut Node, schema: &Json) {
    Shapes::new(schema, [schema]).respell(tree);
    short_forms::name_only_group(tree);
}

/// Respells a value that is to be set at a path, and returns the respelled path.
pub(super) fn respell_at(path: &str, value: &mut Node, schema: &Json) -> String {
    let mut shapes = Shapes::new(schema, [schema]);
    let path = short_forms::long_path(path);
    let mut steps = Vec::new();
    for step in path.split('.') {
        let step = shapes.field_name(step).unwrap_or(step);
        shapes = shapes.step(step);
        steps.push(step);
    }
    shapes.respell(value);
    steps.join(".")
}

pub(super) fn respell_path(path: &str, schema: &Json) -> String {
    respell_at(path, &mut Node::new(Value::Null, Origin::Nowhere), schema)
}

/// Respells the paths in the axes of a sweep. Values stay as they are, since they are also labels.
pub(super) fn respell_axes(tree: &mut Node, schema: &Json) {
    let respell = |path: &mut String| *path = respell_path(path, schema);
    for axis in members(tree.get_mut("sweep").and_then(|sweep| sweep.get_mut("axes"))) {
        if let Some(Node { value: Value::Text(path), .. }) = axis.get_mut("path") {
            respell(path);
        }
        for point in members(axis.get_mut("points")) {
            if let Some(Node { value: Value::Map(entries), .. }) = point.get_mut("set") {
                for entry in entries.iter_mut() {
                    respell(&mut entry.name);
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
        let respelled = match &mut node.value {
            Value::Map(entries) => return entries.iter_mut().for_each(|entry| self.respell_entry(entry)),
            Value::List(list) => return (0..).zip(list).for_each(|(number, item)| self.item(number).respell(item)),
            Value::Bool(is_on) => self.word(if *is_on { "on" } else { "off" }),
            Value::Text(text) if node.origin.is_typed() => self.word(text).or_else(|| self.typed(text)),
            Value::Text(text) => self.word(text),
            Value::Number(text) => {
                let is_it = |constant: &&Json| constant.is_number() && constant.as_f64() == text.parse().ok();
                self.with("const").find(is_it).map(|constant| Value::Number(constant.to_string()))
            }
            Value::Null => None,
        };
        if let Some(value) = respelled {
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
