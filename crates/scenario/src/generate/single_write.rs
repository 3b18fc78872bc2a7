//! Generates a client group that sends one write.

use dynamo_sim_core::workload::OpKind;
use serde_json::json;

use crate::decode::decoded;
use crate::spec::ClientGroup;

/// Returns a group that writes the first key with `key_prefix`, and contacts `nodes` in turn. `first_request` is the
/// kind of the operation's first request.
pub fn group(name: &str, first_request: OpKind, key_prefix: &str, nodes: &[&String]) -> Option<ClientGroup> {
    let kind = match first_request {
        OpKind::Get | OpKind::Update => "update",
        OpKind::Put => "put",
        OpKind::Delete => "delete",
    };
    decoded(&json!({
        "name": name, "arrival": { "closed": {} }, "operations": 1, "mix": { kind: 1 },
        "keys": { "uniform": { "count": 1 } }, "key_prefix": key_prefix, "preload": false,
        "routing": { "load_balancer": { "among": nodes, "pick": "in_turn" } },
    }))
}
