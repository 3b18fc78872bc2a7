//! Hashes the inputs of a run: the scenario, its overrides and its data files.
//!
//! A scenario is hashed as compact JSON, so whitespace and comments are ignored. So are `show` and `addresses`, which
//! do not affect runs. For data files only line endings are ignored, so that checkouts on Windows and Linux have the
//! same hash.

use dynamo_sim_data::text::{MARK, crlf_to_lf, lone_cr_to_lf};
use jsonc_parser::ast::Value;
use jsonc_parser::common::Ranged;
use jsonc_parser::parse_to_ast;
use serde_json::Value as Json;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::json::{self, Entry, Node};
use crate::errors::Errors;

/// Hashes the text of a data file.
pub fn hash_data_file(text: &str) -> u128 {
    xxh3_128(crlf_to_lf(text).as_bytes())
}

/// The overrides of a scenario, serialized for hashing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Overrides {
    /// Each path with its value as compact JSON.
    compact: Vec<u8>,
    /// Each path with its value as it was typed, which versions before 0.14 hashed.
    verbatim: Vec<u8>,
    /// Whether an override replaces all expectations, as `--require` does.
    pub replaces_expectations: bool,
    /// The user-supplied paths and values, excluding overrides of `show` and those that `check` generates.
    pub user_supplied: Vec<(String, String)>,
}

impl Overrides {
    /// Adds an override whose `value` was parsed from `text`.
    pub fn push(&mut self, path: &str, text: &str, value: &Node) {
        self.replaces_expectations |= path == "expect";
        if path.split('.').next() == Some("show") {
            return;
        }
        let mut compact = String::new();
        write_compact(&mut compact, value);
        push_length_prefixed(&mut self.compact, path);
        push_length_prefixed(&mut self.compact, &compact);
        push_length_prefixed(&mut self.verbatim, path);
        push_length_prefixed(&mut self.verbatim, text);
    }

    /// Hashes `scenario` together with these overrides.
    pub fn hash(&self, scenario: &CompactText) -> u128 {
        hash_with_overrides(&scenario.0, &self.compact)
    }

    /// Returns the hashes that earlier releases may have stored for this text. Before 0.17 they included `addresses`.
    /// Before 0.14 they also included whitespace, comments and a byte-order mark, and in 0.1.0 line endings.
    pub fn legacy_hashes(&self, text: &str) -> Vec<u128> {
        let unix = crlf_to_lf(text);
        let verbatim = [&without_field(&unix, &|name| name == "show"), text, &unix.replace('\n', "\r\n")];
        let mut hashes = verbatim.map(|text| hash_with_overrides(text, &self.verbatim)).to_vec();
        hashes.extend(verbatim.map(|text| hash_with_overrides(&format!("{MARK}{text}"), &self.verbatim)));
        if without_addresses(text) != text
            && let Some(tree) = json::parse(text, true, &mut Errors::default())
        {
            hashes.push(self.hash(&CompactText::without(&tree, &|name| name == "show")));
        }
        hashes
    }
}

/// A scenario as JSON without whitespace, comments, trailing commas, `show` and `addresses`.
#[derive(Clone)]
pub struct CompactText(String);

impl CompactText {
    pub fn new(scenario: &Node) -> CompactText {
        CompactText::without(scenario, &|name| name == "show" || is_addresses(name))
    }

    fn without(scenario: &Node, is_omitted: &dyn Fn(&str) -> bool) -> CompactText {
        let mut text = String::new();
        match &scenario.value {
            json::Value::Map(entries) => {
                write_object(&mut text, entries.iter().filter(|entry| !is_omitted(&entry.name)))
            }
            _ => write_compact(&mut text, scenario),
        }
        CompactText(text)
    }
}

fn is_addresses(field: &str) -> bool {
    field.eq_ignore_ascii_case("addresses")
}

/// Returns a scenario's text as results store it. The addresses of the user's machines stay in the user's own file.
pub fn without_addresses(text: &str) -> String {
    without_field(text, &is_addresses)
}

/// Appends a value as compact JSON. Unlike [`Node::to_json`], this keeps every digit of a number.
fn write_compact(out: &mut String, node: &Node) {
    match &node.value {
        json::Value::Null | json::Value::Bool(_) | json::Value::Text(_) => out.push_str(&node.to_json().to_string()),
        json::Value::Number(digits) => out.push_str(digits),
        json::Value::List(items) => {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                write_compact(out, item);
            }
            out.push(']');
        }
        json::Value::Map(entries) => write_object(out, entries.iter()),
    }
}

fn write_object<'a>(out: &mut String, entries: impl Iterator<Item = &'a Entry>) {
    out.push('{');
    for (index, entry) in entries.enumerate() {
        if index > 0 {
            out.push(',');
        }
        out.push_str(&Json::from(entry.name.as_str()).to_string());
        out.push(':');
        write_compact(out, &entry.node);
    }
    out.push('}');
}

fn hash_with_overrides(text: &str, overrides: &[u8]) -> u128 {
    let mut hasher = Xxh3::new();
    hasher.update(text.as_bytes());
    hasher.update(overrides);
    hasher.digest128()
}

/// Appends a length-prefixed string, so that the boundary between adjacent strings is unambiguous.
fn push_length_prefixed(bytes: &mut Vec<u8>, text: &str) {
    bytes.extend((text.len() as u64).to_le_bytes());
    bytes.extend(text.as_bytes());
}

/// Removes a top-level field from `text`, along with its comma and the preceding whitespace.
fn without_field(text: &str, is_field: &dyn Fn(&str) -> bool) -> String {
    // A lone carriage return ends a comment. Replacing it keeps all offsets.
    let parsed_text = lone_cr_to_lf(text);
    let parsed = parse_to_ast(&parsed_text, &Default::default(), &Default::default()).ok();
    let Some(Value::Object(object)) = parsed.and_then(|parsed| parsed.value) else { return text.into() };
    let fields = &object.properties;
    let removed = match fields.iter().position(|field| is_field(field.name.as_str())) {
        Some(index @ 1..) => fields[index - 1].range().end..fields[index].range().end,
        Some(0) if fields.len() > 1 => fields[0].range().start..fields[1].range().start,
        _ => 0..0,
    };
    [&text[..removed.start], &text[removed.end..]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Memory;
    use crate::{Loaded, load};

    const SCENARIO: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
        "network": { "within_region": { "samples": { "file": "delays.csv" } } } }"#;

    fn load_with_delays(text: &str, delays: &str) -> Loaded {
        let mut source = Memory::new("a.json", text);
        source.files.insert("delays.csv".into(), delays.into());
        load(&source, &[]).unwrap_or_else(|errors| panic!("{errors}"))
    }

    #[test]
    fn changed_data_file_changes_its_hash() {
        let [fast, slow] = ["1ms\n2ms\n", "10ms\n20ms\n"].map(|delays| load_with_delays(SCENARIO, delays));
        assert_eq!(fast.hash, slow.hash);
        assert_ne!(fast.files.hashes["delays.csv"], slow.files.hashes["delays.csv"]);
    }

    #[test]
    fn line_endings_do_not_change_the_hash() {
        let crlf = SCENARIO.replace('\n', "\r\n");
        let (unix, windows) = (load_with_delays(SCENARIO, "1ms\n2ms\n"), load_with_delays(&crlf, "1ms\r\n2ms\r\n"));
        assert_eq!((unix.hash, &unix.files.hashes), (windows.hash, &windows.files.hashes));
        for stored in [SCENARIO, &crlf].map(|text| xxh3_128(text.as_bytes())) {
            assert!(unix.has_hash(stored) && windows.has_hash(stored));
        }
        assert!(!unix.has_hash(xxh3_128(b"{}")));
    }
}
