//! Parses JSON into a tree that records the source location of every value.
//!
//! A `.json` file is strict JSON; a `.jsonc` file may have comments and trailing commas. The tree is independent of the
//! scenario format.

use std::fmt;
use std::sync::Arc;

use dynamo_sim_data::files::ycsb_workload;
use dynamo_sim_data::text::{escape_control_chars, lone_cr_to_lf};
use jsonc_parser::common::{Range, Ranged};
use jsonc_parser::errors::ParseErrorKind;
use jsonc_parser::{CollectOptions, ParseOptions, ast, parse_to_ast};

use crate::errors::Errors;

/// The maximum input size in bytes.
pub const MAX_BYTES: usize = 64 << 20;
/// The maximum nesting depth.
pub(crate) const MAX_DEPTH: usize = 128;
/// The maximum number of values. Each takes a few hundred bytes of memory.
const MAX_VALUES: usize = 1 << 22;

/// The source location of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A range in the scenario file.
    File {
        /// The one-based line number.
        line: u32,
        /// The one-based column, in characters.
        column: u32,
        /// The start byte offset.
        start: u32,
        /// The end byte offset (exclusive).
        end: u32,
    },
    /// A sweep point, displayed as `axis "w", point "three"`.
    Point {
        /// The name of the axis.
        axis: Arc<str>,
        /// The value or label of the point.
        point: Arc<str>,
    },
    /// A command-line override, displayed as `--set path`.
    Command(Arc<str>),
    /// No specific location: a default value, or the file as a whole.
    Nowhere,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::File { line, column, .. } => write!(f, ":{line}:{column}"),
            Origin::Point { axis, point } => write!(f, ": axis {axis:?}, point {point}"),
            Origin::Command(path) => write!(f, ": --set {}", escape_control_chars(path)),
            Origin::Nowhere => Ok(()),
        }
    }
}

/// A JSON value with its source location. Equality ignores the location.
#[derive(Clone, Debug)]
pub struct Node {
    /// The JSON value.
    pub value: Value,
    /// The source location of the value.
    pub origin: Origin,
}

/// A JSON value. Numbers are kept as text, so that they are not rounded before decoding.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// `null`, which is equivalent to omitting the value.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number, as written in the source.
    Number(String),
    /// A string.
    Text(String),
    /// An array.
    List(Vec<Node>),
    /// An object, with its fields in file order.
    Map(Vec<Entry>),
}

/// A field of an object.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The field's name.
    pub name: String,
    /// The source location of the name.
    pub origin: Origin,
    /// The field's value.
    pub node: Node,
}

impl PartialEq for Node {
    fn eq(&self, other: &Node) -> bool {
        self.value == other.value
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Entry) -> bool {
        (&self.name, &self.node) == (&other.name, &other.node)
    }
}

impl Origin {
    /// Returns whether the value may come from the command line, where no quotes distinguish strings from numbers.
    pub(crate) fn may_be_command_line(&self) -> bool {
        matches!(self, Origin::Command(_) | Origin::Point { .. })
    }
}

impl Node {
    /// Creates a node with the given source location.
    pub fn new(value: Value, origin: Origin) -> Node {
        Node { value, origin }
    }

    /// Creates an empty object.
    pub fn empty_map(origin: Origin) -> Node {
        Node::new(Value::Map(Vec::new()), origin)
    }

    /// Returns the field `name`, if this is an object that has it.
    pub fn get(&self, name: &str) -> Option<&Node> {
        match &self.value {
            Value::Map(entries) => entries.iter().find(|entry| entry.name == name).map(|entry| &entry.node),
            _ => None,
        }
    }

    pub fn get_mut(&mut self, name: &str) -> Option<&mut Node> {
        let Value::Map(entries) = &mut self.value else { return None };
        entries.iter_mut().find(|entry| entry.name == name).map(|entry| &mut entry.node)
    }

    /// Like [`Node::get`], but treats `null` as absent.
    pub(crate) fn get_non_null(&self, name: &str) -> Option<&Node> {
        self.get(name).filter(|node| node.value != Value::Null)
    }

    /// Sets the field `name` of an object, unless it already has a non-null value.
    pub(crate) fn set_if_absent(&mut self, name: &str, node: Node) {
        let Value::Map(entries) = &mut self.value else { return };
        match entries.iter_mut().find(|entry| entry.name == name) {
            Some(entry) if entry.node.value == Value::Null => entry.node = node,
            Some(_) => {}
            None => entries.push(Entry { name: name.into(), origin: node.origin.clone(), node }),
        }
    }

    /// Wraps this value in an object as its only field, with the same source location.
    pub(crate) fn wrap_in(self, name: &str) -> Node {
        let mut object = Node::empty_map(self.origin.clone());
        object.set_if_absent(name, self);
        object
    }

    /// Returns the string, if this is a string.
    pub fn as_text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the number of values in this subtree, including its root.
    pub(crate) fn value_count(&self) -> u64 {
        1 + match &self.value {
            Value::List(list) => list.iter().map(Node::value_count).sum(),
            Value::Map(entries) => entries.iter().map(|entry| entry.node.value_count()).sum(),
            _ => 0,
        }
    }

    /// Formats the value briefly for an error message.
    pub fn brief(&self) -> String {
        const LENGTH: usize = 60;
        let text = match &self.value {
            Value::List(list) if list.is_empty() => "[]".into(),
            Value::List(list) => format!("a list of length {}", list.len()),
            Value::Map(entries) if entries.is_empty() => "{}".into(),
            Value::Map(_) => "an object".into(),
            _ => self.to_json().to_string(),
        };
        match text.char_indices().nth(LENGTH) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    }

    /// Converts to a `serde_json` value. A number that `serde_json` cannot hold becomes a string.
    pub fn to_json(&self) -> serde_json::Value {
        use serde_json::Value as Json;
        match &self.value {
            Value::Null => Json::Null,
            Value::Bool(value) => Json::Bool(*value),
            Value::Number(text) => serde_json::from_str(text).unwrap_or_else(|_| Json::String(text.clone())),
            Value::Text(text) => Json::String(text.clone()),
            Value::List(list) => Json::Array(list.iter().map(Node::to_json).collect()),
            Value::Map(entries) => {
                Json::Object(entries.iter().map(|entry| (entry.name.clone(), entry.node.to_json())).collect())
            }
        }
    }

    /// Returns the value with the source location of all its nodes set to `origin`.
    pub(crate) fn moved_to(mut self, origin: &Origin) -> Node {
        self.set_origin(origin);
        self
    }

    fn set_origin(&mut self, origin: &Origin) {
        self.origin = origin.clone();
        match &mut self.value {
            Value::List(list) => list.iter_mut().for_each(|node| node.set_origin(origin)),
            Value::Map(entries) => entries.iter_mut().for_each(|entry| {
                entry.origin = origin.clone();
                entry.node.set_origin(origin);
            }),
            _ => {}
        }
    }

    /// Converts a `serde_json` value that does not come from a file, such as a default or a `--set` value.
    pub fn from_json(json: &serde_json::Value, origin: &Origin) -> Node {
        use serde_json::Value as Json;
        let value = match json {
            Json::Null => Value::Null,
            Json::Bool(value) => Value::Bool(*value),
            Json::Number(number) => Value::Number(number.to_string()),
            Json::String(text) => Value::Text(text.clone()),
            Json::Array(list) => Value::List(list.iter().map(|item| Node::from_json(item, origin)).collect()),
            Json::Object(map) => Value::Map(
                map.iter()
                    .map(|(name, item)| Entry {
                        name: name.clone(),
                        origin: origin.clone(),
                        node: Node::from_json(item, origin),
                    })
                    .collect(),
            ),
        };
        Node::new(value, origin.clone())
    }
}

/// Returns the source location of the value at `path`, or of its nearest existing ancestor. Errors about the path are
/// reported there.
pub(crate) fn nearest_place<'a>(tree: &'a Node, path: &str) -> &'a Origin {
    let mut node = tree;
    let mut origin = &tree.origin;
    for segment in path.split('.').filter(|segment| !segment.is_empty()) {
        match child(node, segment) {
            Some(next) => node = next,
            None => break,
        }
        origin = &node.origin;
    }
    origin
}

/// Returns the child selected by one path segment.
pub(crate) fn child<'a>(node: &'a Node, segment: &str) -> Option<&'a Node> {
    match &node.value {
        Value::Map(entries) if segment == "*" && entries.len() == 1 => Some(&entries[0].node),
        Value::Map(entries) => entries.iter().find(|entry| entry.name == segment).map(|entry| &entry.node),
        Value::List(list) => list.get(find_item(list, segment)?),
        _ => None,
    }
}

/// Finds a list item by name or by zero-based index, and returns its index.
pub(crate) fn find_item(list: &[Node], segment: &str) -> Option<usize> {
    let has_name =
        |node: &Node| node.as_text() == Some(segment) || node.get("name").and_then(Node::as_text) == Some(segment);
    let index = || segment.parse().ok().filter(|index| *index < list.len());
    list.iter().position(has_name).or_else(index)
}

/// Parses `text` into a tree. On failure, records the error in `errors` and returns `None`.
///
/// `comments` allows comments and trailing commas (`.jsonc`).
pub(crate) fn parse(text: &str, comments: bool, errors: &mut Errors) -> Option<Node> {
    if text.len() > MAX_BYTES {
        let mb = text.len() / 1_000_000;
        return errors.refuse(
            &Origin::Nowhere,
            format!("the file is too large: {mb} MB exceeds the limit of {} MiB", MAX_BYTES >> 20),
        );
    }
    if has_too_many_values(text) {
        return errors.refuse(&Origin::Nowhere, format!("too many JSON values: the limit is {MAX_VALUES}"));
    }
    let text = &*lone_cr_to_lf(text);
    let line_index = LineIndex::new(text);
    let options = ParseOptions {
        allow_comments: comments,
        allow_trailing_commas: comments,
        allow_loose_object_property_names: false,
        allow_missing_commas: false,
        allow_single_quoted_strings: false,
        allow_hexadecimal_numbers: false,
        allow_unary_plus_numbers: false,
        allow_bare_decimal_point_numbers: false,
        allow_non_finite_numbers: false,
        allow_extended_string_escapes: false,
    };
    match parse_to_ast(text, &CollectOptions::default(), &options) {
        Ok(result) => match result.value {
            Some(value) => TreeBuilder { line_index, errors }.build_node(value, 0),
            None => errors.refuse(&Origin::Nowhere, "empty scenario"),
        },
        Err(error) => {
            let range = error.range();
            // A text with only comments is an empty scenario, even where comments are not allowed.
            if matches!(error.kind(), ParseErrorKind::CommentsNotAllowed) && has_only_comments(text) {
                return errors.refuse(&Origin::Nowhere, "empty scenario");
            }
            let message =
                other_format_message(text).unwrap_or_else(|| syntax_error_message(error.kind(), text, range.start));
            errors.refuse(&line_index.origin(range), message)
        }
    }
}

/// Estimates the number of values before the tree is allocated. Commas inside strings count too, since no scenario has
/// millions of them.
fn has_too_many_values(text: &str) -> bool {
    text.len() > MAX_VALUES && text.bytes().filter(|byte| matches!(byte, b',' | b'[' | b'{')).nth(MAX_VALUES).is_some()
}

/// Returns an error message that names the format, if the text starts like something other than JSON.
fn other_format_message(text: &str) -> Option<String> {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with(['#', '/', '*']))?;
    let is_key = |key: &str| !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || "_.-$".contains(c));
    let is_followed_by = |separator: char| first.split_once(separator).is_some_and(|(key, _)| is_key(key.trim_end()));
    let is_section = first.starts_with('[') && is_key(first.trim_matches(['[', ']'])) && text.contains('=');
    let format = match first {
        _ if first.starts_with("```") => return Some("invalid JSON: remove the ``` lines around the scenario".into()),
        _ if is_followed_by('=') && ycsb_workload::is_workload(text.lines()) => {
            return Some("this looks like a YCSB workload; convert it to a scenario with `dynamo-sim import`".into());
        }
        _ if first == "---" || is_followed_by(':') => "YAML",
        _ if is_section || is_followed_by('=') => "TOML",
        _ => return None,
    };
    Some(format!("this looks like {format}, but scenarios are JSON; convert it, for example with `yq -o json`"))
}

fn syntax_error_message(kind: &ParseErrorKind, body: &str, start: usize) -> String {
    let is_word = |c: &char| c.is_alphanumeric() || *c == '_' || *c == '-';
    let word: String = body.get(start..).unwrap_or("").chars().take_while(is_word).take(20).collect();
    match kind {
        _ if body.get(start..).is_some_and(|rest| rest.starts_with(['“', '”', '„', '‘', '\''])) => {
            "invalid JSON: strings must use straight double quotes (\")".into()
        }
        _ if body.get(start..).is_some_and(|rest| rest.starts_with('#')) => {
            "invalid JSON: # comments are not supported; use // comments in a .jsonc file".into()
        }
        ParseErrorKind::CommentsNotAllowed => {
            "comments are not allowed in .json files; change the extension to .jsonc".into()
        }
        ParseErrorKind::TrailingCommasNotAllowed => {
            "a trailing comma is not allowed in .json files; remove the comma, or change the extension to .jsonc".into()
        }
        ParseErrorKind::NestingDepthExceeded => format!("JSON is nested deeper than {MAX_DEPTH} levels"),
        ParseErrorKind::UnexpectedWord | ParseErrorKind::UnexpectedToken if !word.is_empty() => {
            format!("invalid JSON: expected a quoted string, a number, true, false or null, got `{word}`")
        }
        ParseErrorKind::UnterminatedObject => "invalid JSON: unterminated object".into(),
        ParseErrorKind::UnterminatedArray => "invalid JSON: unterminated list".into(),
        other => {
            let text = other.to_string();
            let mut chars = text.chars();
            let first = chars.next().map(|c| c.to_lowercase().to_string()).unwrap_or_default();
            format!("invalid JSON: {first}{}", chars.as_str().trim_end_matches('.'))
        }
    }
}

/// Returns whether the text contains only comments and whitespace.
fn has_only_comments(text: &str) -> bool {
    let options = ParseOptions::default();
    matches!(parse_to_ast(text, &CollectOptions::default(), &options), Ok(result) if result.value.is_none())
}

/// Converts byte offsets to lines and columns.
struct LineIndex {
    line_starts: Vec<usize>,
    text: Arc<str>,
}

impl LineIndex {
    fn new(text: &str) -> LineIndex {
        let mut line_starts = vec![0];
        line_starts.extend(text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n').map(|(offset, _)| offset + 1));
        LineIndex { line_starts, text: text.into() }
    }

    fn origin(&self, range: Range) -> Origin {
        let start = range.start.min(self.text.len());
        let end = range.end.clamp(start, self.text.len());
        let line = self.line_starts.partition_point(|offset| *offset <= start) - 1;
        // Columns count characters, except in very long lines, where bytes are counted for speed.
        let line_prefix = self.line_starts[line]..start;
        let short = self.text.get(line_prefix.clone()).filter(|text| text.len() <= 4096);
        let column = short.map_or(line_prefix.len(), |text| text.chars().count());
        Origin::File { line: line as u32 + 1, column: column as u32 + 1, start: start as u32, end: end as u32 }
    }
}

struct TreeBuilder<'a> {
    line_index: LineIndex,
    errors: &'a mut Errors,
}

impl TreeBuilder<'_> {
    fn build_node(&mut self, value: ast::Value<'_>, depth: usize) -> Option<Node> {
        let origin = self.line_index.origin(value.range());
        if depth >= MAX_DEPTH {
            return self.errors.refuse(&origin, format!("JSON is nested deeper than {MAX_DEPTH} levels"));
        }
        let value = match value {
            ast::Value::StringLit(lit) => Value::Text(lit.value.into_owned()),
            ast::Value::NumberLit(lit) => Value::Number(lit.value.to_string()),
            ast::Value::BooleanLit(lit) => Value::Bool(lit.value),
            ast::Value::NullKeyword(_) => Value::Null,
            ast::Value::Array(array) => {
                let nodes = array.elements.into_iter().map(|element| self.build_node(element, depth + 1));
                Value::List(nodes.collect::<Option<_>>()?)
            }
            ast::Value::Object(object) => {
                let mut entries: Vec<Entry> = Vec::with_capacity(object.properties.len());
                for property in object.properties {
                    let origin = self.line_index.origin(property.name.range());
                    let name = property.name.into_string();
                    let node = self.build_node(property.value, depth + 1)?;
                    entries.push(Entry { name, origin, node });
                }
                Value::Map(entries)
            }
        };
        Some(Node::new(value, origin))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_error(text: &str, comments: bool) -> String {
        let mut errors = Errors::new("f", text);
        assert!(parse(text, comments, &mut errors).is_none(), "{text:?} should not parse");
        errors.to_string()
    }

    #[test]
    fn every_value_records_its_source_location() {
        let text = "{\n  \"ä\": [1, \"x\"]\n}";
        let mut errors = Errors::new("f", text);
        let tree = parse(text, false, &mut errors).expect("it is JSON");
        let Value::List(list) = &tree.get("ä").expect("the field is there").value else { panic!("a list") };
        assert_eq!(list[1].origin.to_string(), ":2:12");
    }

    #[test]
    fn blank_input_reports_empty_scenario() {
        for text in ["", "  \n", "\u{feff}", "// nothing\n", "/* a */ // b"] {
            assert!(parse_error(text, true).contains("empty scenario"), "{text:?}");
            assert!(parse_error(text, false).contains("empty scenario"), "{text:?}");
        }
    }

    #[test]
    fn syntax_error_reports_location() {
        assert_eq!(
            parse_error("{ // x\n}", false),
            "f:1:3: comments are not allowed in .json files; change the extension to .jsonc\n"
        );
        assert!(parse_error("{\"a\": 1,}", false).contains("f:1:8: a trailing comma is not allowed"));
        assert_eq!(parse_error("[{} {}]", false), "f:1:4: invalid JSON: expected comma\n");
        assert!(parse_error("{\"a\": yes}", false).contains("false or null, got `yes`"));
        assert!(parse_error("{\"a\": NaN}", false).contains("f:1:7"));
        assert!(parse_error("{\"a\": 1", false).contains("unterminated object"));
        assert!(parse_error("{} {}", false).contains("f:1:4"));
    }

    #[test]
    fn jsonc_allows_comments_and_trailing_commas() {
        let text = "{ // x\n \"a\": [{} /* , */, {},], }";
        assert!(parse(text, true, &mut Errors::new("f", text)).is_some());
    }

    #[test]
    fn deep_nesting_fails_without_stack_overflow() {
        for deep in ["[".repeat(100_000), "{\"a\":".repeat(100_000), format!("{}{}", "[".repeat(200), "]".repeat(200))]
        {
            assert!(parse_error(&deep, false).contains("nested deeper than 128 levels"), "depth is limited");
        }
        let allowed = format!("{}{}", "[".repeat(128), "]".repeat(128));
        assert!(parse(&allowed, false, &mut Errors::new("f", &allowed)).is_some());
    }
}
