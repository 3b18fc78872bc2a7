//! Encodes the versions of a run for the page: their clocks, their true ancestry, and how the store orders them.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::data::Numbers;
use crate::kernel::ids::KeyId;
use crate::trace::recording::CreatedVersion;
use crate::version::{Entry, Order, Scheme, Value, WriteId, order};
use dynamo_sim_data::column_encoding::ColumnEncoding::{Delta, Plain, SignedDelta};
use dynamo_sim_data::column_encoding::{encode_lists, encode_strings, encode_table};

/// Each version is compared with this many preceding versions, both by the store's clocks and by true ancestry.
const COMPARED: usize = 16;
/// The number of items of a set that are shown by name. Further items are only counted.
const NAMED: usize = 4;

impl<'a> Numbers<'a> {
    fn made(&self) -> impl Iterator<Item = &'a CreatedVersion> + Clone {
        let versions = &self.recording.versions;
        self.made.clone().into_iter().map(|at| &versions[at])
    }

    pub fn versions_made(&self) -> Json {
        let rows = self.made().map(|made| {
            let dot = made.version.dot();
            [
                self.keys[&made.key],
                self.at(made.at),
                made.operation.map_or(0, |operation| i64::from(operation) + 1),
                self.actors[&dot.actor],
                i64::from(dot.counter),
                self.duration_plus_one(made.at, made.acked),
                self.duration_plus_one(made.at, made.lost),
            ]
        });
        let columns = [
            ("key", Delta),
            ("at", SignedDelta),
            ("operation", SignedDelta),
            ("actor", Plain),
            ("counter", SignedDelta),
            ("acked", Plain),
            ("lost", Plain),
        ];
        let mut json = encode_table(columns, rows);
        let pairs = |entries: &[Entry]| {
            entries.iter().flat_map(|entry| [self.actors[&entry.actor], i64::from(entry.counter)]).collect::<Vec<_>>()
        };
        json["clock"] = encode_lists(Plain, self.made().map(|made| pairs(made.version.clock().entries())));
        json["truncated"] = encode_lists(Plain, self.made().map(|made| pairs(made.version.evicted())));
        if self.config.node.versioning.scheme == Scheme::LastWriteWins {
            json["stamp"] =
                encode_table([("stamp", SignedDelta)], self.made().map(|made| [made.version.stamp() as i64]))["stamp"]
                    .take();
        }
        let parents = self.parents();
        let back = parents
            .iter()
            .enumerate()
            .map(|(at, of)| of.iter().map(move |parent| at as i64 - parent).collect::<Vec<_>>());
        json["parents"] = encode_lists(Plain, back);
        json["compared"] = encode_lists(Plain, self.compared(&parents).into_iter());
        json["values"] = encode_strings(self.made().map(|made| self.value(made.version.value())));
        json
    }

    /// For each version, the versions that its writer had seen.
    fn parents(&self) -> Vec<Vec<i64>> {
        let mut of_write: BTreeMap<(KeyId, WriteId), i64> = BTreeMap::new();
        for (number, made) in self.made().enumerate() {
            of_write.entry((made.key, made.version.write())).or_insert(number as i64);
        }
        let parents = |made: &CreatedVersion| {
            made.parents.iter().filter_map(|write| of_write.get(&(made.key, *write)).copied()).collect::<Vec<_>>()
        };
        let all = self.made().enumerate();
        all.map(|(at, made)| parents(made).into_iter().filter(|parent| *parent < at as i64).collect()).collect()
    }

    /// Compares each version with the versions just before it. The code is the store's order (0 equal, 1 the earlier
    /// version is older, 2 it is newer, 3 concurrent), plus 4 if the writer had really seen the earlier version.
    fn compared(&self, parents: &[Vec<i64>]) -> Vec<Vec<i64>> {
        let scheme = self.config.node.versioning.scheme;
        let made: Vec<&CreatedVersion> = self.made().collect();
        let mut all = Vec::with_capacity(made.len());
        for (at, version) in made.iter().enumerate() {
            // A chain of ancestry between two versions passes only through versions created between them.
            let mut seen = [false; COMPARED];
            for back in 0..=COMPARED {
                if back > 0 && !seen[back - 1] {
                    continue;
                }
                for parent in at.checked_sub(back).into_iter().flat_map(|from| &parents[from]) {
                    let distance = at - *parent as usize;
                    if distance <= COMPARED {
                        seen[distance - 1] = true;
                    }
                }
            }
            let before = (1..=COMPARED.min(at)).take_while(|back| made[at - back].key == version.key);
            let judged = before.map(|back| {
                let says = match order(&made[at - back].version, &version.version, scheme) {
                    Order::Equal => 0,
                    Order::Before => 1,
                    Order::After => 2,
                    Order::Concurrent => 3,
                };
                says + 4 * i64::from(seen[back - 1])
            });
            all.push(judged.collect());
        }
        all
    }

    /// A short text for a value.
    fn value(&self, value: &Value) -> String {
        match value {
            Value::Set(_) if value.items().len() > NAMED => format!("[{} items]", value.items().len()),
            _ => self.names.value(value),
        }
    }
}
