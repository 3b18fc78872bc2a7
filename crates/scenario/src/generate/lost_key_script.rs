//! Generates a script that demonstrates data loss: a write, disk failures on the key's owners, and an empty read.

use dynamo_sim_core::kernel::Span;
use serde_json::json;

use crate::build::failures::Failure;
use crate::decode::{Decode, decoded};
use crate::name_table::NameTable;
use crate::spec::{Position, Spec};

impl Spec {
    /// Returns a scenario that writes a key at `position` at the start, and reads it one second after the last node in
    /// `failures` has restarted with an empty disk.
    pub fn with_lost_key_script(self, position: Position, failures: &[Failure]) -> Spec {
        let name_table = NameTable::of(&self);
        let names: Vec<&str> = failures.iter().map(|failure| name_table.nodes[failure.node].name.as_str()).collect();
        let write = json!({ "name": "write", "at": "0s", "client": "user", "put": { "key": "K", "value": "v1" } });
        let crashes = failures.iter().zip(&names).zip(1..).map(|((failure, name), number)| {
            json!({
                "name": format!("disk-{number}"), "at": failure.at.encode(), "for": failure.down_for.encode(),
                "crash": { "nodes": name, "disk": "lost" },
            })
        });
        let read_time = failures.iter().map(Failure::end_time).max().unwrap_or_default() + Span::from_secs(1);
        let read = json!({
            "name": "read", "at": read_time.encode(), "client": "user", "get": { "key": "K" }, "expect": { "values": ["v1"] },
        });
        Spec {
            about: format!(
                "The key K is lost: the disks of its owners ({}) fail before it is copied.",
                names.join(", ")
            ),
            keys: decoded(&json!({ "K": { "at": position.encode() } })).expect("a position is read as it is written"),
            script: decoded(&[write].into_iter().chain(crashes).chain([read]).collect()).expect("the steps are valid"),
            ..self
        }
    }
}
