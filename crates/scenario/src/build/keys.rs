//! Assigns ids to the keys of a run: those named in the scenario, and those that client groups generate from a count.
//!
//! A generated key is named by its group's `key_prefix` and a number: `k1`, `k2` and so on. Groups with the same prefix
//! share keys, so each prefix gets one range of ids, large enough for the group with the most keys. An entry with such
//! a name in the `keys` section refers to the generated key.

use dynamo_sim_core::cluster::{InitialValue, KeyPosition};
use dynamo_sim_core::kernel::{GroupId, KeyId};

use super::Builder;
use crate::spec::{Arrival, ClientGroup, KeyChoice};

/// Returns the number of keys that a group generates from a count, or `None` if it lists its keys, takes them from a
/// trace, or creates them during the run.
fn key_count(group: &ClientGroup) -> Option<u32> {
    if matches!(group.arrival, Arrival::Trace(_)) {
        return None;
    }
    group.keys.count()
}

impl Builder<'_> {
    /// Assigns ids to all keys, and sets their ring positions and initial values.
    pub(super) fn register_keys(&mut self) {
        self.reserve_key_ranges();
        let spec = self.spec;
        let files = self.files;
        for (name, key) in spec.keys.iter() {
            let id = self.keys.enter(name);
            let path = format!("keys.{name}");
            if let Some(first) = &key.first {
                let node = self.node_id(first);
                let (layout, ring) = self.first_ring();
                if layout.position_owned_by(ring, node).is_none() {
                    self.record_error(
                        &format!("{path}.first"),
                        format!(
                            "cannot place the key on node {first}, which owns no range of the initial ring; choose \
                             another node"
                        ),
                    );
                }
                self.keys.put(id, KeyPosition::First(node));
            } else if let Some(position) = key.at {
                self.keys.put(id, KeyPosition::At(position.0));
            }
            if let Some(value) = &key.value {
                let literal = self.texts.intern_literal(value);
                self.keys.preload([id], InitialValue::Literal(literal));
            }
        }
        for (index, group) in spec.clients.iter().enumerate() {
            // A key's initial value comes from the file's `keys`, or else from the first group that uses the key.
            let value = InitialValue::OfGroup(GroupId(index as u16));
            let keys: Vec<KeyId> = match (&group.arrival, &group.keys) {
                (Arrival::Trace(trace), _) => {
                    files.traces[&trace.file].keys.iter().map(|key| self.keys.enter(key)).collect()
                }
                (_, KeyChoice::Only(names)) => names.iter().map(|name| self.keys.enter(name)).collect(),
                _ => {
                    if group.preload {
                        self.keys.preload_counted(self.first_key(group), key_count(group).unwrap_or(0), value);
                    }
                    continue;
                }
            };
            if group.preload {
                self.keys.preload(keys, value);
            }
        }
        // A key that appears only in the script has no value until its first write.
        for step in &spec.script {
            step.action.keys().iter().for_each(|key| _ = self.keys.enter(key));
        }
    }

    /// Reserves a range of key ids for each prefix.
    fn reserve_key_ranges(&mut self) {
        let mut prefixes: Vec<(String, u32)> = Vec::new();
        for group in &self.spec.clients {
            let Some(count) = key_count(group) else { continue };
            match prefixes.iter_mut().find(|(prefix, _)| *prefix == group.key_prefix.0) {
                Some((_, max_count)) => *max_count = count.max(*max_count),
                None => prefixes.push((group.key_prefix.0.clone(), count)),
            }
        }
        for (prefix, count) in prefixes {
            let clash = self.keys.add_counted(&prefix, count).map(str::to_string);
            if let Some(other) = clash {
                self.record_error(
                    "clients",
                    format!(
                        "the key prefixes {other:?} and {prefix:?} produce duplicate names once key numbers are \
                         appended; change one `key_prefix`"
                    ),
                );
            }
        }
    }

    /// Returns the id of the first key in a group's range.
    pub(super) fn first_key(&self, group: &ClientGroup) -> KeyId {
        self.keys.first_of(&group.key_prefix).unwrap_or(KeyId(0))
    }
}
