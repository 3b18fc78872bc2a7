//! Replaces scripted requests that the base's clients can no longer send. Otherwise a regression test would keep
//! failing after a fix in a group's `mix`, `location` or `routing`.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use crate::analysis::quorums::home_region;
use crate::decode::decoded;
use crate::name_table::NameTable;
use crate::spec::{ClientGroup, Spec};
use crate::syntax::json::{Node, Value};

/// Rewrites scripted requests into ones that the clients of the base scenario can send.
pub(super) struct RequestAdapter {
    /// The kinds of writes that no group sends.
    unused_writes: Vec<&'static str>,
    names: NameTable,
    /// The nodes that have a role in the test.
    roles: BTreeSet<String>,
    /// Descriptions of the replacements made so far.
    pub replacements: BTreeSet<String>,
}

impl RequestAdapter {
    /// Creates an adapter. `base` must include the store's defaults. If its cluster is invalid, no coordinator is
    /// replaced.
    pub(super) fn new(base: &Json, groups: &[&ClientGroup], test: &Node) -> RequestAdapter {
        let mut unused_writes = Vec::new();
        if !groups.iter().any(|group| group.updates()) {
            unused_writes.push("update");
        }
        if !groups.iter().any(|group| group.deletes()) {
            unused_writes.push("delete");
        }
        let cluster: Option<Spec> = decoded(&json!({ "version": 2, "cluster": base["cluster"] }));
        let roles = match test.get("roles").and_then(|roles| roles.get("places")) {
            Some(Node { value: Value::Map(places), .. }) => places.iter().map(|place| place.name.clone()).collect(),
            _ => BTreeSet::new(),
        };
        let names = cluster.as_ref().map(NameTable::of).unwrap_or_default();
        RequestAdapter { unused_writes, names, roles, replacements: BTreeSet::new() }
    }

    /// Rewrites the operation in `step` if a client of `group` would not send it.
    pub(super) fn adapt(&mut self, step: &mut Node, group: &ClientGroup) {
        let Value::Map(entries) = &mut step.value else { return };
        let is_operation = |name: &str| ["get", "put", "delete", "update"].contains(&name);
        let Some(entry) = entries.iter_mut().find(|entry| is_operation(&entry.name)) else { return };
        let Json::Object(mut fields) = entry.node.to_json() else { return };
        let mut is_changed = false;

        if self.unused_writes.contains(&entry.name.as_str()) && group.normalized_mix().put > 0.0 {
            self.replacements.insert(format!(
                "each scripted {0} is sent as a put, because the base scenario's clients send no {0}s",
                entry.name
            ));
            entry.name = "put".into();
            let value = fields.get("add").cloned().unwrap_or_else(|| "v".into());
            fields.retain(|name, _| !["add", "remove", "merge", "r"].contains(&name.as_str()));
            fields.insert("value".into(), value);
            if let Some(Json::Object(legs)) = fields.get_mut("legs") {
                legs.retain(|leg, _| !leg.starts_with("read_"));
            }
            is_changed = true;
        }
        if let Some(via) = fields.get("via").and_then(Json::as_str)
            && let Some(local) = self.local_coordinator(via, group)
        {
            let name = &group.name.0;
            self.replacements.insert(format!(
                "client group {name} only contacts nodes in its own region, so the coordinator is {local} instead \
                 of {via}"
            ));
            fields.insert("via".into(), local.into());
            // The scripted delays applied to the messages of the previous coordinator.
            fields.shift_remove("legs");
            is_changed = true;
        }
        if is_changed {
            entry.node = Node::from_json(&fields.into(), &entry.node.origin);
        }
    }

    /// Returns a node in the group's region if the group never sends requests to the region of `via`.
    fn local_coordinator(&self, via: &str, group: &ClientGroup) -> Option<String> {
        let home = home_region(group, &self.names)?;
        if self.names.nodes[self.names.node(via)?].region == home {
            return None;
        }
        let local = self.names.nodes.iter().filter(|node| node.member && node.region == home);
        local.min_by_key(|node| !self.roles.contains(&node.name)).map(|node| node.name.clone())
    }
}
