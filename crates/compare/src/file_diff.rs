//! Compares the files of stored results with those of a replay, value by value.

use std::path::Path;

use dynamo_sim_results::StoredError;
use dynamo_sim_results::reader::Table;
use dynamo_sim_scenario::HASH_PREFIX;
use serde_json::Value as Json;

/// The JSON keys that are not compared. Their text depends on how the results were produced (for example, merged from
/// shards) or on the scenario's path.
const CONTEXT_DEPENDENT_KEYS: [&str; 3] = ["notices", "notice_kinds", "replay"];

/// The key of a journal line's checksum. It covers all preceding lines, so it would repeat any difference in them.
const CHECKSUM_KEY: &str = "xxh3";

/// The maximum number of characters of a value that a difference keeps.
const MAX_VALUE_CHARS: usize = 40;

/// A stored value that a replay does not reproduce.
pub struct ValueMismatch {
    /// The file name and the position within it.
    pub location: String,
    pub stored: String,
    pub replayed: String,
}

/// The accumulated result of comparing files.
pub struct FileDiff {
    /// Whether both sides come from the same build, so that everything except the wording of messages must be equal.
    /// Otherwise only numbers present in both are compared.
    is_exact: bool,
    /// Whether both sides have the same message revision, so that the numbers inside messages must be equal. Their
    /// words may still differ, because merged or resumed results can contain runs from an earlier revision.
    has_same_messages: bool,
    /// The count of numbers compared.
    pub numbers_compared: u64,
    pub differences: Vec<ValueMismatch>,
}

impl FileDiff {
    pub fn new(is_exact: bool, has_same_messages: bool) -> FileDiff {
        FileDiff { is_exact, has_same_messages, numbers_compared: 0, differences: Vec::new() }
    }

    pub fn compare(&mut self, name: &str, stored: &[u8], replayed: &[u8]) -> Result<(), StoredError> {
        let parse_json = |bytes: &[u8]| serde_json::from_slice(bytes).unwrap_or(Json::Null);
        match name.rsplit('.').next() {
            Some("csv") => self.compare_tables(name, [stored, replayed])?,
            Some("json") => self.compare_json(&mut format!("{name}, "), &parse_json(stored), &parse_json(replayed)),
            // Lines written by another build have different columns in different positions.
            _ if !self.is_exact => {}
            extension => {
                let [stored, replayed] =
                    [stored, replayed].map(|bytes| bytes.split(|byte| *byte == b'\n').collect::<Vec<_>>());
                self.compare_counts(name, "lines", [stored.len(), replayed.len()]);
                for (index, (stored, replayed)) in stored.into_iter().zip(replayed).enumerate() {
                    let location = format!("{name}, line {}", index + 1);
                    match extension {
                        Some("jsonl") => {
                            self.compare_json(&mut (location + ", "), &parse_json(stored), &parse_json(replayed))
                        }
                        _ => self.compare_values(
                            || location,
                            &String::from_utf8_lossy(stored),
                            &String::from_utf8_lossy(replayed),
                        ),
                    }
                }
            }
        }
        Ok(())
    }

    fn compare_tables(&mut self, name: &str, texts: [&[u8]; 2]) -> Result<(), StoredError> {
        let [stored, replayed] = texts.map(|text| Table::parse(Path::new(name), text, |_| true));
        let stored = stored?;
        let replayed = replayed?;
        self.compare_counts(name, "columns", [stored.header().len(), replayed.header().len()]);
        self.compare_counts(name, "rows", [stored.rows().count(), replayed.rows().count()]);
        let columns: Vec<_> = stored.header().iter().filter(|column| self.is_exact || replayed.has(column)).collect();
        for (index, (stored, replayed)) in stored.rows().zip(replayed.rows()).enumerate() {
            for column in &columns {
                let [stored, replayed] = [stored.text(column), replayed.text(column)];
                if !self.is_equivalent_message(stored, replayed) {
                    self.compare_values(|| format!("{name}, row {}, {column}", index + 1), stored, replayed);
                }
            }
        }
        Ok(())
    }

    fn compare_json(&mut self, location: &mut String, stored: &Json, replayed: &Json) {
        let length = location.len();
        let mut compare_child = |this: &mut FileDiff, key: &str, stored: &Json, replayed: &Json| {
            location.truncate(length);
            location.extend([if location.ends_with(", ") { "" } else { "." }, key]);
            this.compare_json(location, stored, replayed);
        };
        match (stored, replayed) {
            (Json::Object(stored), Json::Object(replayed)) => {
                let keys = stored.keys().chain(replayed.keys().filter(|key| !stored.contains_key(*key)));
                for key in keys.filter(|key| is_outcome_field(key, stored.get(*key).unwrap_or(&Json::Null))) {
                    if self.is_exact || stored.contains_key(key) && replayed.contains_key(key) && key != "columns" {
                        compare_child(
                            self,
                            key,
                            stored.get(key).unwrap_or(&Json::Null),
                            replayed.get(key).unwrap_or(&Json::Null),
                        );
                    }
                }
            }
            (Json::Array(stored), Json::Array(replayed)) => {
                for (index, (stored, replayed)) in stored.iter().zip(replayed).enumerate() {
                    compare_child(self, &index.to_string(), stored, replayed);
                }
                self.compare_counts(&location[..length], "items", [stored.len(), replayed.len()]);
            }
            (Json::String(stored), Json::String(replayed)) if self.is_equivalent_message(stored, replayed) => {}
            _ => self.compare_values(|| location.clone(), &stored.to_string(), &replayed.to_string()),
        }
    }

    /// Returns whether two values are messages that differ at most in their wording, which can change without a new
    /// build ID. Digests and enumerated values contain no spaces.
    fn is_equivalent_message(&self, stored: &str, replayed: &str) -> bool {
        let is_message = !stored.is_empty() && !replayed.is_empty() && (stored.contains(' ') || replayed.contains(' '));
        is_message && (!self.has_same_messages || numbers_in(stored).eq(numbers_in(replayed)))
    }

    fn compare_counts(&mut self, location: &str, noun: &str, [stored, replayed]: [usize; 2]) {
        if self.is_exact && stored != replayed {
            self.record(format!("{location}, the number of {noun}"), &stored.to_string(), &replayed.to_string());
        }
    }

    fn compare_values(&mut self, location: impl FnOnce() -> String, stored: &str, replayed: &str) {
        let [stored_number, replayed_number] = [stored, replayed].map(|text| text.parse::<f64>().ok());
        self.numbers_compared += u64::from(stored_number.is_some());
        let is_same = stored == replayed || stored_number.is_some() && stored_number == replayed_number;
        if !is_same && (self.is_exact || stored_number.is_some() || replayed_number.is_some()) {
            self.record(location(), stored, replayed);
        }
    }

    fn record(&mut self, location: String, stored: &str, replayed: &str) {
        let [stored, replayed] = [stored, replayed].map(|text| match text {
            "" | "null" => "nothing".into(),
            _ => text.chars().take(MAX_VALUE_CHARS).collect(),
        });
        self.differences.push(ValueMismatch { location, stored, replayed });
    }
}

/// Returns the numbers in a message, as written.
fn numbers_in(message: &str) -> impl Iterator<Item = &str> {
    let parts = message.split(|character: char| !character.is_ascii_digit() && character != '.');
    parts.map(|part| part.trim_matches('.')).filter(|number| !number.is_empty())
}

/// Returns whether a field describes what happened in the runs. A policy's hash does not, since even editing a comment
/// in the policy's code changes it.
fn is_outcome_field(key: &str, value: &Json) -> bool {
    let is_policy_hash = key.starts_with(HASH_PREFIX) && value.is_string();
    !CONTEXT_DEPENDENT_KEYS.contains(&key) && key != CHECKSUM_KEY && !is_policy_hash
}

#[cfg(test)]
mod tests {
    use super::*;

    fn differences(name: &str, stored: &str, replayed: &str) -> Vec<String> {
        let mut diff = FileDiff::new(true, true);
        diff.compare(name, stored.as_bytes(), replayed.as_bytes()).unwrap();
        diff.differences.into_iter().map(|difference| difference.location).collect()
    }

    #[test]
    fn reworded_messages_match_but_other_values_must_be_equal() {
        let stored = r#"{"because": "it broke", "verdict": "held", "note": "too short", "runs": 2}"#;
        let replayed = r#"{"because": "was violated", "verdict": "broken", "note": "", "runs": 3}"#;
        assert_eq!(differences("a.json", stored, replayed), ["a.json, verdict", "a.json, note", "a.json, runs"]);

        let tables = ["because,status\nit broke,ok\n", "because,status\nwas violated,failed\n"];
        assert_eq!(differences("a.csv", tables[0], tables[1]), ["a.csv, row 1, status"]);
    }

    #[test]
    fn numbers_in_messages_must_be_equal_within_a_revision() {
        let [stored, replayed] = [r#"{"a": "took 2.5 ms.", "b": "R=1 W=2"}"#, r#"{"a": "is 2.5 ms", "b": "R=2 W=1"}"#];
        assert_eq!(differences("a.json", stored, replayed), ["a.json, b"]);
        assert_eq!(differences("a.csv", "text\n2.5 ms\n", "text\n25 ms\n"), ["a.csv, row 1, text"]);

        let mut across_revisions = FileDiff::new(true, false);
        across_revisions.compare("a.json", stored.as_bytes(), replayed.as_bytes()).unwrap();
        assert!(across_revisions.differences.is_empty());
    }
}
