//! Compares the files of stored results with those of a replay, value by value.

use std::path::Path;

use serde_json::Value as Json;

use crate::results::error::StoredError;
use crate::results::reader::Table;
use crate::scenario::policies::HASH_PREFIX;

/// The keys of sentences that depend on how results were made, such as from shards, or on where the scenario was.
const CIRCUMSTANCES: [&str; 2] = ["notices", "replay"];

/// The checksum of a journal's line. It covers all lines before it, so it repeats any difference in those.
const CHECKSUM: &str = "xxh3";

/// The most characters of a value that a difference keeps.
const VALUE_MAX: usize = 40;

/// A value that a replay does not confirm.
pub(crate) struct Difference {
    /// The file and the place in it.
    pub place: String,
    pub stored: String,
    pub now: String,
}

/// The outcome of comparing files.
pub(crate) struct Differences {
    /// Whether both sides are of one build. Otherwise only numbers that both have are compared.
    is_exact: bool,
    /// How many numbers were compared.
    pub numbers: u64,
    pub list: Vec<Difference>,
}

impl Differences {
    pub fn new(is_exact: bool) -> Differences {
        Differences { is_exact, numbers: 0, list: Vec::new() }
    }

    pub fn compare(&mut self, name: &str, stored: &[u8], now: &[u8]) -> Result<(), StoredError> {
        let json = |bytes: &[u8]| serde_json::from_slice(bytes).unwrap_or(Json::Null);
        match name.rsplit('.').next() {
            Some("csv") => self.tables(name, [stored, now])?,
            Some("json") => self.json(&mut format!("{name}, "), &json(stored), &json(now)),
            // The lines of another build have other columns, at other places.
            _ if !self.is_exact => {}
            extension => {
                let [stored, now] = [stored, now].map(|bytes| bytes.split(|byte| *byte == b'\n').collect::<Vec<_>>());
                self.count(name, "lines", [stored.len(), now.len()]);
                for (at, (stored, now)) in stored.into_iter().zip(now).enumerate() {
                    let place = format!("{name}, line {}", at + 1);
                    match extension {
                        Some("jsonl") => self.json(&mut (place + ", "), &json(stored), &json(now)),
                        _ => self.text(|| place, &String::from_utf8_lossy(stored), &String::from_utf8_lossy(now)),
                    }
                }
            }
        }
        Ok(())
    }

    fn tables(&mut self, name: &str, texts: [&[u8]; 2]) -> Result<(), StoredError> {
        let [stored, now] = texts.map(|text| Table::parse(Path::new(name), text, |_| true));
        let stored = stored?;
        let now = now?;
        self.count(name, "columns", [stored.header().len(), now.header().len()]);
        self.count(name, "rows", [stored.rows().count(), now.rows().count()]);
        let columns: Vec<_> = stored.header().iter().filter(|column| self.is_exact || now.has(column)).collect();
        for (at, (stored, now)) in stored.rows().zip(now.rows()).enumerate() {
            for column in &columns {
                self.text(|| format!("{name}, row {}, {column}", at + 1), stored.text(column), now.text(column));
            }
        }
        Ok(())
    }

    fn json(&mut self, place: &mut String, stored: &Json, now: &Json) {
        let length = place.len();
        let mut below = |this: &mut Differences, key: &str, stored: &Json, now: &Json| {
            place.truncate(length);
            place.extend([if place.ends_with(", ") { "" } else { "." }, key]);
            this.json(place, stored, now);
        };
        match (stored, now) {
            (Json::Object(stored), Json::Object(now)) => {
                let keys = stored.keys().chain(now.keys().filter(|key| !stored.contains_key(*key)));
                for key in keys.filter(|key| is_outcome(key, stored.get(*key).unwrap_or(&Json::Null))) {
                    if self.is_exact || stored.contains_key(key) && now.contains_key(key) && key != "columns" {
                        below(self, key, stored.get(key).unwrap_or(&Json::Null), now.get(key).unwrap_or(&Json::Null));
                    }
                }
            }
            (Json::Array(stored), Json::Array(now)) => {
                for (at, (stored, now)) in stored.iter().zip(now).enumerate() {
                    below(self, &at.to_string(), stored, now);
                }
                self.count(&place[..length], "items", [stored.len(), now.len()]);
            }
            _ => self.text(|| place.clone(), &stored.to_string(), &now.to_string()),
        }
    }

    fn count(&mut self, place: &str, what: &str, [stored, now]: [usize; 2]) {
        if self.is_exact && stored != now {
            self.add(format!("{place}, the number of {what}"), &stored.to_string(), &now.to_string());
        }
    }

    fn text(&mut self, place: impl FnOnce() -> String, stored: &str, now: &str) {
        let [first, other] = [stored, now].map(|text| text.parse::<f64>().ok());
        self.numbers += u64::from(first.is_some());
        let is_same = stored == now || first.is_some() && first == other;
        if !is_same && (self.is_exact || first.is_some() || other.is_some()) {
            self.add(place(), stored, now);
        }
    }

    fn add(&mut self, place: String, stored: &str, now: &str) {
        let [stored, now] = [stored, now].map(|text| match text {
            "" | "null" => "nothing".into(),
            _ => text.chars().take(VALUE_MAX).collect(),
        });
        self.list.push(Difference { place, stored, now });
    }
}

/// Whether a field says what happened in the runs. The code of a policy may change, as by a comment, and give the same.
fn is_outcome(key: &str, value: &Json) -> bool {
    let is_hash_of_policy = key.starts_with(HASH_PREFIX) && value.is_string();
    !CIRCUMSTANCES.contains(&key) && key != CHECKSUM && !is_hash_of_policy
}
