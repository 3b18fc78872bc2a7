//! Hashes the inputs of runs: the scenario's text, its overrides and the data files that it names.
//!
//! Line endings are ignored, so that checkouts on Windows and Linux have the same hash. `show` is ignored too, because
//! it changes no run.

use jsonc_parser::ast::Value;
use jsonc_parser::parse_to_ast;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::text::with_lf;

/// The hash of a data file's text.
pub(crate) fn of_data(text: &str) -> u128 {
    xxh3_128(with_lf(text).as_bytes())
}

/// The overrides of a scenario in the form in which they are hashed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Overrides {
    bytes: Vec<u8>,
    /// Whether one of them replaces all expectations, as `--require` does.
    pub replaces_expectations: bool,
    /// The paths and values that the user gave, without those that `check` draws.
    pub given: Vec<(String, String)>,
}

impl Overrides {
    pub fn push(&mut self, path: &str, value: &str) {
        self.replaces_expectations |= path == "expect";
        if path.split('.').next() != Some("show") {
            push_text(&mut self.bytes, path);
            push_text(&mut self.bytes, value);
        }
    }

    /// The hash of a scenario's text with these overrides.
    pub fn hash(&self, text: &str) -> u128 {
        self.hash_verbatim(&without_show(&with_lf(text)))
    }

    /// The hashes that version 0.1.0 may have stored for this text, since it hashed line ends as they were.
    pub fn hashes_verbatim(&self, text: &str) -> [u128; 2] {
        [self.hash_verbatim(text), self.hash_verbatim(&with_lf(text).replace('\n', "\r\n"))]
    }

    fn hash_verbatim(&self, text: &str) -> u128 {
        let mut hasher = Xxh3::new();
        hasher.update(text.as_bytes());
        hasher.update(&self.bytes);
        hasher.digest128()
    }
}

/// Appends a text with its length, so that adjacent texts cannot run together.
fn push_text(bytes: &mut Vec<u8>, text: &str) {
    bytes.extend((text.len() as u64).to_le_bytes());
    bytes.extend(text.as_bytes());
}

/// The text without the field `show`, its comma and the space before it.
fn without_show(text: &str) -> String {
    let body = text.trim_start_matches('\u{feff}');
    let parsed = body.contains("\"show\"").then(|| parse_to_ast(body, &Default::default(), &Default::default()).ok());
    let Some(Value::Object(object)) = parsed.flatten().and_then(|parsed| parsed.value) else { return text.into() };
    let fields = &object.properties;
    let cut = match fields.iter().position(|field| field.name.as_str() == "show") {
        Some(at @ 1..) => fields[at - 1].range.end..fields[at].range.end,
        Some(0) if fields.len() > 1 => fields[0].range.start..fields[1].range.start,
        _ => 0..0,
    };
    [&text[..text.len() - body.len() + cut.start], &body[cut.end..]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::source::Memory;
    use crate::scenario::{Loaded, load};

    const SCENARIO: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
        "network": { "within_region": { "samples": { "file": "delays.csv" } } } }"#;

    fn loaded(text: &str, delays: &str) -> Loaded {
        let mut source = Memory::new("a.json", text);
        source.files.insert("delays.csv".into(), delays.into());
        load(&source, &[]).unwrap_or_else(|errors| panic!("{errors}"))
    }

    #[test]
    fn a_changed_data_file_changes_the_hash() {
        let [fast, slow] = ["1ms\n2ms\n", "10ms\n20ms\n"].map(|delays| loaded(SCENARIO, delays));
        assert_eq!(fast.hash, slow.hash);
        assert_ne!(fast.files.hashes["delays.csv"], slow.files.hashes["delays.csv"]);
    }

    #[test]
    fn line_endings_do_not_change_the_hash() {
        let crlf = SCENARIO.replace('\n', "\r\n");
        let (unix, windows) = (loaded(SCENARIO, "1ms\n2ms\n"), loaded(&crlf, "1ms\r\n2ms\r\n"));
        assert_eq!((unix.hash, &unix.files.hashes), (windows.hash, &windows.files.hashes));
        for stored in [SCENARIO, &crlf].map(|text| xxh3_128(text.as_bytes())) {
            assert!(unix.has_hash(stored) && windows.has_hash(stored));
        }
        assert!(!unix.has_hash(xxh3_128(b"{}")));
    }
}
