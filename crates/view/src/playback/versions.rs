//! Encodes the versions of a run for the page: their clocks, their true ancestry, and how the store orders them.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::KeyId;
use dynamo_sim_core::version::{Entry, Order, Scheme, Value, WriteId, order};
use dynamo_sim_data::ColumnEncoding::{Delta, Plain, SignedDelta};
use dynamo_sim_data::{encode_lists, encode_strings, encode_table};
use dynamo_sim_trace::recording::CreatedVersion;
use serde_json::Value as Json;

use super::encoder::RunEncoder;

/// Each version is compared with this many preceding versions, both by the store's clocks and by true ancestry.
const COMPARISON_WINDOW: usize = 16;
/// The maximum number of set items shown by name. Larger sets are shown as a count.
const MAX_NAMED_ITEMS: usize = 4;

impl<'a> RunEncoder<'a> {
    fn created_versions(&self) -> impl Iterator<Item = &'a CreatedVersion> + Clone {
        let versions = &self.recording.versions;
        self.version_order.clone().into_iter().map(|index| &versions[index])
    }

    pub(super) fn encode_versions(&self) -> Json {
        let rows = self.created_versions().map(|created| {
            let dot = created.version.dot();
            [
                self.keys[&created.key],
                self.ticks(created.at),
                created.operation.map_or(0, |operation| i64::from(operation) + 1),
                self.actors[&dot.actor],
                i64::from(dot.counter),
                self.duration_plus_one(created.at, created.acked_at),
                self.duration_plus_one(created.at, created.lost_at),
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
        if self.created_versions().any(|created| created.hidden_loss_at.is_some()) {
            let rows =
                self.created_versions().map(|created| [self.duration_plus_one(created.at, created.hidden_loss_at)]);
            json["hidden"] = encode_table([("hidden", Plain)], rows)["hidden"].take();
        }
        let pairs = |entries: &[Entry]| {
            entries.iter().flat_map(|entry| [self.actors[&entry.actor], i64::from(entry.counter)]).collect::<Vec<_>>()
        };
        json["clock"] =
            encode_lists(Plain, self.created_versions().map(|created| pairs(created.version.clock().entries())));
        json["truncated"] =
            encode_lists(Plain, self.created_versions().map(|created| pairs(created.version.evicted())));
        if self.config.node.versioning.scheme == Scheme::LastWriteWins {
            json["stamp"] = encode_table(
                [("stamp", SignedDelta)],
                self.created_versions().map(|created| [self.config.timestamp_of(&created.version)]),
            )["stamp"]
                .take();
        }
        let parents = self.parents();
        let parent_offsets = parents.iter().enumerate().map(|(index, version_parents)| {
            version_parents.iter().map(move |parent| index as i64 - parent).collect::<Vec<_>>()
        });
        json["parents"] = encode_lists(Plain, parent_offsets);
        json["compared"] = encode_lists(Plain, self.comparison_codes(&parents).into_iter());
        json["values"] =
            encode_strings(self.created_versions().map(|created| self.format_value(created.version.value())));
        json
    }

    /// Returns, for each version, the versions that its writer had seen.
    fn parents(&self) -> Vec<Vec<i64>> {
        let mut number_by_write: BTreeMap<(KeyId, WriteId), i64> = BTreeMap::new();
        for (number, created) in self.created_versions().enumerate() {
            number_by_write.entry((created.key, created.version.write())).or_insert(number as i64);
        }
        let parents = |created: &CreatedVersion| {
            created
                .parents
                .iter()
                .filter_map(|write| number_by_write.get(&(created.key, *write)).copied())
                .collect::<Vec<_>>()
        };
        let versions = self.created_versions().enumerate();
        versions
            .map(|(index, created)| parents(created).into_iter().filter(|parent| *parent < index as i64).collect())
            .collect()
    }

    /// Returns, for each version, a code that compares it with each of the preceding versions of its key, up to
    /// `COMPARISON_WINDOW`. The code gives the store's view of the earlier version: 0 equal, 1 older, 2 newer, 3
    /// concurrent. 4 is added if the writer had really seen the earlier version.
    fn comparison_codes(&self, parents: &[Vec<i64>]) -> Vec<Vec<i64>> {
        let scheme = self.config.node.versioning.scheme;
        let versions: Vec<&CreatedVersion> = self.created_versions().collect();
        let mut codes = Vec::with_capacity(versions.len());
        for (index, version) in versions.iter().enumerate() {
            // `seen[d - 1]` is whether the version `d` places back is an ancestor. Following parents within the window
            // is enough, because a chain of ancestry between two versions passes only through versions created between
            // them.
            let mut seen = [false; COMPARISON_WINDOW];
            for offset in 0..=COMPARISON_WINDOW {
                if offset > 0 && !seen[offset - 1] {
                    continue;
                }
                for parent in index.checked_sub(offset).into_iter().flat_map(|from| &parents[from]) {
                    let distance = index - *parent as usize;
                    if distance <= COMPARISON_WINDOW {
                        seen[distance - 1] = true;
                    }
                }
            }
            let before =
                (1..=COMPARISON_WINDOW.min(index)).take_while(|offset| versions[index - offset].key == version.key);
            let version_codes = before.map(|offset| {
                let store_order = match order(&versions[index - offset].version, &version.version, scheme) {
                    Order::Equal => 0,
                    Order::Before => 1,
                    Order::After => 2,
                    Order::Concurrent => 3,
                };
                store_order + 4 * i64::from(seen[offset - 1])
            });
            codes.push(version_codes.collect());
        }
        codes
    }

    /// Formats a value briefly.
    fn format_value(&self, value: &Value) -> String {
        match value {
            Value::Set(_) if value.items().len() > MAX_NAMED_ITEMS => format!("[{} items]", value.items().len()),
            _ => self.names.value(value),
        }
    }
}
