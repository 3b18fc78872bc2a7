//! Scenarios for the experiments that were run on the real Riak cluster. Times are in seconds.

use super::*;

const ALL_NODES: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];
pub const FAULT_AT: u64 = 10;

fn format_seconds(count: u64) -> String {
    format!("{count}s")
}

fn client_group(name: &str, (prefix, keys): (&str, u32), (op, rate): (&str, u32), stop: u64, via: &[&str]) -> Json {
    json!({ "name": name, "routing": { "load_balancer": { "among": via } }, "value_size": "100B", "context": "last_read",
        "stop": format_seconds(stop), "arrival": { "open": { "rate": format!("{rate}/s") } }, "mix": { op: 1 },
        "keys": { "uniform": { "count": keys } }, "key_prefix": prefix, "preload": true })
}

fn scenario(end: u64, clients: Vec<Json>, fault: Option<Json>) -> Json {
    let script: Vec<Json> = fault.into_iter().map(|fault| with(fault, "at", format_seconds(FAULT_AT))).collect();
    json!({ "version": 1, "store": "riak-3", "duration": format_seconds(end), "settle": "0s", "clients": clients, "script": script,
        "cluster": { "nodes": 5, "storage": { "read": "100us", "write": "200us" } } })
}

/// Partitions two nodes (side A) from three (side B). Each side has one client group per kind, named like `coldA`.
/// The load stops `after` seconds after the partition heals.
pub fn cut(length: u64, after: u64, kinds: &[&str]) -> Json {
    let (sides, stop) = ([&ALL_NODES[..2], &ALL_NODES[2..]], FAULT_AT + length + after);
    let primaries = json!([2, { "count": 2, "of": "owners" }]);
    let mut clients = Vec::new();
    for (side, via) in ["A", "B"].into_iter().zip(sides) {
        for &kind in kinds {
            let name = format!("{kind}{side}");
            let new_key_writer =
                with(with(client_group(&name, (&name, 1), ("put", 3), stop, via), "keys", "new"), "preload", false);
            clients.push(match kind {
                "cold" | "nf" => client_group(&name, (kind, 1500), ("get", 4), stop, via),
                "pr" => with(client_group(&name, (kind, 300), ("get", 3), stop, via), "r", primaries.clone()),
                "new" => new_key_writer,
                "pw" => with(new_key_writer, "w", primaries.clone()),
                _ => client_group(&name, (kind, 200), ("update", 2), stop, via),
            });
        }
    }
    scenario(stop + 280, clients, Some(json!({ "for": format_seconds(length), "cut": { "between": sides } })))
}

pub fn kill() -> Json {
    let at_one = |name, keys, rate| with(client_group(name, keys, ("get", rate), 130, &ALL_NODES), "r", 1);
    let clients = vec![
        at_one("cold1", ("c", 2000), 10),
        client_group("cold2", ("d", 2000), ("get", 10), 130, &ALL_NODES),
        client_group("write", ("h", 1000), ("update", 15), 60, &ALL_NODES),
        at_one("read1", ("h", 1000), 15),
    ];
    scenario(330, clients, Some(json!({ "for": "60s", "crash": { "nodes": "n3" } })))
}

/// Crashes a node, which returns with an empty disk after 35 s. Reads continue until `stop`.
pub fn wipe(stop: u64, end: u64) -> Json {
    let reader = with(client_group("r1", ("d", 1000), ("get", 15), stop, &ALL_NODES), "r", 1);
    scenario(end, vec![reader], Some(json!({ "for": "35s", "crash": { "nodes": "n3", "disk": "lost" } })))
}

/// Groups of 2, 5 and 10 sessions get and put two keys each.
pub fn siblings(kind: &str) -> Json {
    let make_group = |sessions: u32| {
        let name = format!("{kind}{sessions}");
        let think = json!({ "closed": { "think": { "exponential": { "mean": "300ms" } } } });
        let group = client_group(&name, (&format!("{name}k"), 2), ("get", 1), 60, &ALL_NODES);
        with(with(with(group, "count", sessions), "arrival", think), "mix.put", 1)
    };
    scenario(62, [2, 5, 10].map(make_group).into(), None)
}

/// The fifth node joins or leaves.
pub fn membership_change(step: &str) -> Json {
    let clients = vec![with(client_group("r1", ("c", 2000), ("get", 10), 60, &ALL_NODES[..4]), "r", 1)];
    let (base, spares) = (scenario(60, clients, Some(json!({ step: { "node": "n5" } }))), u32::from(step == "join"));
    with(with(base, "cluster.nodes", 5 - spares), "cluster.spares", spares)
}
