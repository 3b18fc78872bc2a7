//! Generates random scenarios that have many guarantees and come close to violating them: strong quorums, few keys and
//! sessions, timeouts inside the tail of the delays, and a few other options. Most have no fault.

use dynamo_sim_core::check::Property;
use serde_json::{Value as Json, json};

use crate::protocol::metamorphic::generator::{CaseRng, STORES};

/// `(path, n, values)`: with probability 1/`n`, the field at `path` is set to a random element of the JSON list
/// `values`.
pub type RandomOption = (&'static str, u32, &'static str);

const DELAYS: &str = r#"["1ms", {"exponential":{"mean":"3ms"}}, {"lognormal":{"median":"1ms","p99":"60ms"}},
    {"lognormal":{"median":"3ms","p99":"300ms"}}]"#;

const COMMON_OPTIONS: &[RandomOption] = &[
    ("network.within_region", 1, DELAYS),
    ("network.client", 2, DELAYS),
    ("network.duplicate", 10, "[0.02, 0.3]"),
    ("network.loss", 16, "[0.02]"),
    ("network.links", 16, r#"[[{"between":["n1","all"],"loss":0.2}], [{"from":"n1","to":"n2","delay":"400ms"}]]"#),
    ("network.fifo", 10, "[true]"),
    ("network.bandwidth", 30, r#"["3kB/s", "300kB/s"]"#),
    ("cluster.storage.write", 2, DELAYS),
    ("cluster.storage.read", 4, DELAYS),
    ("cluster.storage.workers", 2, "[1, 8]"),
    ("cluster.storage.queue", 10, r#"[{"limit":2}, {"expire_after":"20ms"}]"#),
    ("cluster.storage.flush", 8, r#"["before_ack", "300ms"]"#),
    ("cluster.storage.buffer", 20, r#"["on"]"#),
    ("cluster.storage.cache", 10, r#"["on"]"#),
    ("cluster.cpu", 12, r#"["1ms"]"#),
    ("cluster.coordination.timeout", 3, r#"["30ms", "200ms", "never"]"#),
    (
        "cluster.deletes",
        3,
        r#"[{"tombstone":{"keep":"5ms"}}, {"tombstone":{"keep":"2min"}}, "remove",
        {"tombstone":{"keep":"forever"}}, {"tombstone":{"keep":"5ms","from":"all_have_it"}}]"#,
    ),
    ("cluster.reads.not_found", 20, r#"["waits", "majority"]"#),
];

const NO_PRESET_OPTIONS: &[RandomOption] = &[
    ("cluster.versioning", 1, r#"["dotted", "dotted", "dotted", "vector_clock", "vector_clock", "last_write_wins"]"#),
    (
        "cluster.versioning",
        5,
        r#"[{"vector_clock":{"next":"merged"}}, {"vector_clock":{"next":"context"}},
        {"vector_clock":{"max_entries":3}}, {"last_write_wins":{"clock":"client"}}, "newest_sibling"]"#,
    ),
    ("cluster.replication.quorum", 5, r#"["sloppy"]"#),
    ("cluster.replication.stand_in_acks", 10, r#"["ignore"]"#),
    ("cluster.replication.own_ack", 20, r#"["ignore"]"#),
    ("cluster.placement.spread", 20, r#"["partitions"]"#),
    ("cluster.read_repair", 4, r#"["on", "off", {"mode":"blocking","wait":"0s"}]"#),
    ("cluster.anti_entropy", 5, r#"["off", {"every":"600ms","throttle":"1kB/s"}, {"every":"600ms","pairs":"all"}]"#),
    (
        "cluster.hints",
        5,
        r#"["off", {"holder":"coordinator"}, {"ttl":"2min"}, {"window":"50ms"}, {"scan_every":"100ms"}]"#,
    ),
    ("cluster.detector", 4, r#"["perfect", "gossiped", "phi"]"#),
    ("cluster.reads.ask", 4, r#"["needed"]"#),
    ("cluster.reads.order", 4, r#"["random", "least_outstanding"]"#),
    ("cluster.reads.hedge", 5, r#"["always", "3ms"]"#),
    ("cluster.reads.digests", 5, "[true]"),
    ("cluster.coordination.write_coordinator", 2, r#"["first", "fastest_reader", "contacted", "polled"]"#),
    ("cluster.coordination.peer_timeout", 2, r#"["10ms", "never"]"#),
    ("cluster.coordination.conflicts", 12, r#"["refused"]"#),
    ("cluster.coordination.unavailable", 5, r#"["at_once"]"#),
    ("cluster.coordination.suspects", 5, r#"["skipped"]"#),
    ("cluster.coordination.admission", 8, r#"[{"limit":1,"queue":0}, {"limit":1,"timeout":"20ms"}, {"limit":2}]"#),
    ("cluster.coordination.propagates_deadline", 10, "[true]"),
    ("cluster.coordination.own_copy", 3, r#"["first"]"#),
];

const GROUP_OPTIONS: &[RandomOption] = &[
    ("arrival", 5, r#"[{"open":{"rate":"60/s"}}]"#),
    ("one_at_a_time", 4, "[true]"),
    ("count", 5, "[2, 3]"),
    ("keys", 3, r#"[{"uniform":{"count":3}}, {"uniform":{"count":100}}, {"only":["k1","x"]}, "new"]"#),
    ("key_prefix", 5, r#"["other"]"#),
    ("preload", 5, "[false]"),
    ("context", 8, r#"["none", "last_read"]"#),
    ("timeout", 2, r#"["20ms", "100ms", "never"]"#),
    ("retries", 5, r#"[2, {"times":1,"to":"same"}, {"on":["too_few_replicas","refused"]}]"#),
    ("hedge", 8, r#"["5ms"]"#),
    ("routing", 3, r#"["ring_aware", "client_driven", {"load_balancer":{"pick":"sticky"}}]"#),
    ("failures_known", 8, r#"["by_effects"]"#),
];

const MIXES: &str = r#"[{"update":1}, {"get":1,"update":1}, {"get":1,"put":1}, {"write_then_read":1},
    {"get":3,"put":2,"delete":1}, {"get":3,"update":2,"delete":1}]"#;

pub const FAULTS: &str = r#"[{"crash":{"nodes":"n1"}}, {"pause":{"nodes":"n2"}}, {"cut":{"between":[["n1"],["n2","n3"]]}},
    {"slow":{"nodes":"n1","storage":30,"network":30}}, {"disk_error":{"nodes":"n3","on":"both","chance":0.5}},
    {"link":{"between":["n1","n2"],"loss":0.3,"duplicate":0.3}}, {"skew":{"nodes":"n1","by":"5min"}}]"#;

pub fn pick(draws: &mut CaseRng, list: &str) -> Json {
    draws.choose_json(list.parse().expect("the list is JSON"))
}

pub fn one_in(draws: &mut CaseRng, count: u32) -> bool {
    draws.in_range(1..=count) == 1
}

pub fn apply_random_options(draws: &mut CaseRng, object: &mut Json, options: &[RandomOption]) {
    for &(path, rarity, values) in options {
        if one_in(draws, rarity) {
            *path.split('.').fold(&mut *object, |object, name| &mut object[name]) = pick(draws, values);
        }
    }
}

/// Sets random R and W, nearly always with R + W = N + 1.
fn set_random_quorums(draws: &mut CaseRng, object: &mut Json, n: u32) {
    let r = if one_in(draws, 3) { draws.in_range(1..=n) } else { n / 2 + 1 };
    let w = if one_in(draws, 8) { draws.in_range(1..=n) } else { n + 1 - r };
    (object["r"], object["w"]) = (r.into(), w.into());
}

fn random_group(draws: &mut CaseRng, name: &str, mix: Json, data: &Json) -> Json {
    let mut group = json!({ "name": name, "arrival": { "closed": { "think": "3ms" } }, "mix": mix, "data": data,
        "keys": { "uniform": { "count": 1 } } });
    apply_random_options(draws, &mut group, GROUP_OPTIONS);
    if one_in(draws, 6) {
        let n = draws.in_range(2..=5);
        group["n"] = n.into();
        set_random_quorums(draws, &mut group, n);
        if one_in(draws, 2) {
            (group["r"], group["w"], group["key_prefix"]) = (1.into(), n.into(), name.into());
        }
    }
    group
}

fn random_clients(draws: &mut CaseRng, has_one_writer: bool) -> Json {
    let data = pick(draws, r#"["blob", "blob", "blob", "set", {"set":{"merge":"or_set"}}, "counter"]"#);
    let mut mixes = vec![("first", pick(draws, MIXES))];
    if data.is_object() && one_in(draws, 2) {
        mixes[0].1["remove"] = 1.into();
    }
    mixes.extend(one_in(draws, 2).then(|| ("readers", json!({ "get": 1 }))));
    mixes.extend((!has_one_writer && one_in(draws, 2)).then(|| ("second", pick(draws, MIXES))));
    mixes.into_iter().map(|(name, mix)| random_group(draws, name, mix, &data)).collect()
}

fn random_script(draws: &mut CaseRng) -> Json {
    let mut steps = Vec::new();
    while one_in(draws, 4) {
        let mut step = pick(draws, FAULTS);
        (step["at"], step["for"]) = (draws.duration_ms(0..=800).into(), draws.duration_ms(50..=700).into());
        steps.push(step);
    }
    if one_in(draws, 16) {
        steps.push(pick(draws, r#"[{"at":"400ms","join":{"node":"spare"}}, {"at":"400ms","leave":{"node":"n4"}}]"#));
    }
    if one_in(draws, 12) {
        steps.push(json!({ "at": "900ms", "cleanup": { "nodes": "all" } }));
    }
    steps.into()
}

const OPERATIONS: &str = r#"[{"get":{"key":"k1"}}, {"put":{"key":"k1","value":"a"}}, {"delete":{"key":"k1"}},
    {"put":{"key":"k1","value":"b","context":"none"}}, {"put":{"key":"x","value":"c"}}, {"get":{"key":"x"}}]"#;

/// Adds a few operations of scripted clients to some scripts.
pub fn add_operations(draws: &mut CaseRng, script: &mut Vec<Json>) {
    for _ in 0..draws.choose(&[0, 0, 1, 2, 4]) {
        let mut step = pick(draws, OPERATIONS);
        (step["at"], step["client"]) =
            (draws.duration_ms(0..=1_400).into(), draws.choose(&["ann", "ann", "bob"]).into());
        script.push(step);
    }
}

/// Rewrites most steps to use `after` an earlier fault instead of `at`, keeping their start times.
pub fn anchor_steps_to_faults(draws: &mut CaseRng, script: &mut [Json]) {
    let ms = |time: &Json| time.as_str()?.strip_suffix("ms")?.parse::<u32>().ok();
    let mut ends: Vec<(Json, u32)> = Vec::new();
    for step in script {
        let Some(at) = ms(&step["at"]) else { continue };
        if let Some((name, end)) = ends.iter().rfind(|(_, end)| *end <= at).filter(|_| !one_in(draws, 4)) {
            step.as_object_mut().expect("a step is an object").remove("at");
            (step["after"], step["plus"]) = (name.clone(), format!("{}ms", at - end).into());
        }
        let is_once = step.get("name").is_some() && step.get("repeat").is_none();
        ends.extend(ms(&step["for"]).filter(|_| is_once).map(|duration| (step["name"].clone(), at + duration)));
    }
}

/// Replaces a group's mix by a trace with the same operation kinds, keys and sessions. Returns its name and text.
pub fn replace_mix_with_trace(draws: &mut CaseRng, group: &mut Json) -> Option<(String, String)> {
    let kinds: Vec<_> = group["mix"].as_object()?.keys().cloned().collect();
    let prefix = group["key_prefix"].as_str().unwrap_or("k");
    let keys: Vec<String> = match group["keys"]["uniform"]["count"].as_u64() {
        Some(count) => (1..=count).map(|number| format!("{prefix}{number}")).collect(),
        None => group["keys"]["only"].as_array()?.iter().filter_map(Json::as_str).map(String::from).collect(),
    };
    if kinds.iter().any(|kind| kind == "write_then_read") {
        return None;
    }
    let (sessions, mut text) = (group["count"].as_u64().unwrap_or(1) as usize, String::from("at_ms,op,key,client\n"));
    for row in 0..140 {
        let kind = kinds.get(row).cloned().unwrap_or_else(|| draws.choose(&kinds));
        text += &format!("{},{kind},{},c{}\n", 10 * row, keys[row % keys.len()], row % sessions);
    }
    let (file, overlaps) = (format!("{}.csv", group["name"].as_str()?), group["arrival"].get("open").is_some());
    group.as_object_mut()?.retain(|field, _| !["mix", "keys", "key_prefix"].contains(&field.as_str()));
    (group["arrival"], group["trace_overlaps"]) = (json!({ "trace": { "file": file } }), overlaps.into());
    Some((file, text))
}

/// Adds traces, scripted operations and `after` to a scenario, and makes some faults outlast it. Returns the traces.
pub fn vary_notation(draws: &mut CaseRng, file: &mut Json) -> Vec<(String, String)> {
    let script = file["script"].as_array_mut().expect("a list");
    if one_in(draws, 3) {
        script.insert(0, json!({ "at": "0ms", "for": "1ms", "pause": { "nodes": "spare" } }));
    }
    if let Some(last) = script.iter_mut().rfind(|step| step.get("for").is_some()).filter(|_| one_in(draws, 4)) {
        last["for"] = "3600000ms".into();
    }
    add_operations(draws, script);
    script.iter_mut().enumerate().for_each(|(number, step)| step["name"] = format!("s{number}").into());
    anchor_steps_to_faults(draws, script);
    let mut traces = Vec::new();
    for group in file["clients"].as_array_mut().expect("a list") {
        let Some((name, text)) = one_in(draws, 2).then(|| replace_mix_with_trace(draws, group)).flatten() else {
            continue;
        };
        let is_anonymous = one_in(draws, 3);
        if is_anonymous {
            group.as_object_mut().expect("a group is an object").remove("trace_overlaps");
        }
        let line =
            |line: &str| format!("{}\n", line.rsplit_once(',').filter(|_| is_anonymous).map_or(line, |parts| parts.0));
        traces.push((name, text.lines().map(line).collect()));
    }
    traces
}

/// Spreads the cluster over two regions. Local quorums overlap only while all requests stay in one region.
fn use_two_regions(draws: &mut CaseRng, file: &mut Json) {
    const LEVELS: &str = r#"["local_quorum", "local_quorum", "quorum", "each_quorum"]"#;
    file["network"]["between_regions"] = "8ms".into();
    let cluster = &mut file["cluster"];
    cluster["regions"] = json!(["east", "west"]);
    cluster["replication"] =
        json!({ "n": { "per_region": 2 }, "r": pick(draws, LEVELS), "w": pick(draws, LEVELS), "quorum": "strict" });
    cluster["coordination"]["write_coordinator"] = "contacted".into();
    cluster["coordination"]["remote_writes"] = pick(draws, r#"["direct", "relayed"]"#);
    for group in file["clients"].as_array_mut().expect("a list") {
        group["location"] = pick(draws, r#"["region:east", "region:east", "region:west"]"#);
        group["routing"] = pick(
            draws,
            r#"["load_balancer", {"load_balancer":{"failover":"never"}}, {"ring_aware":{"among":"near"}}]"#,
        );
    }
}

/// Generates a scenario that has a fair chance of guaranteeing `target`. It may be invalid.
pub fn random_scenario(draws: &mut CaseRng, target: Property) -> Json {
    let is_rare = target == Property::Linearizable;
    let count = draws.in_range(4..=6);
    let mut nodes: Vec<_> = (1..=count).map(|node| json!({ "name": format!("n{node}") })).collect();
    if one_in(draws, 12) {
        nodes[0]["capacity"] = draws.choose(&[0.1, 0.005]).into();
    }
    nodes.push(json!({ "name": "spare", "member": false }));
    let mut file = json!({ "version": 1, "seed": draws.seed, "duration": "1500ms", "settle": "12s",
        "cluster": { "nodes": nodes, "placement": { "by_capacity": false } },
        "clients": random_clients(draws, is_rare), "script": random_script(draws), "expect": [{ "property": "all" }] });
    let cluster = &mut file["cluster"];
    // No preset guarantees more than durability and the contracts of its mechanisms.
    if matches!(target, Property::NoLostAcknowledgedWrites | Property::NoInventedValues) && one_in(draws, 2) {
        set_random_quorums(draws, &mut cluster["replication"], 3);
        let store = draws.choose(&STORES[1..]);
        if store == Some("riak-3") && one_in(draws, 2) {
            let primaries = json!({ "count": 2, "of": "owners" });
            cluster["replication"] = json!({ "r": primaries, "w": primaries });
        }
        file["store"] = store.into();
    } else {
        let n = draws.choose(&[1, 2, 3, 3, 3, 3, 4, 5]).min(count);
        cluster["replication"] = json!({ "n": n, "quorum": "strict" });
        set_random_quorums(draws, &mut cluster["replication"], n);
        cluster["ring"] = json!({ "equal_partitions": { "per_node": 3 } });
        cluster["read_repair"] = json!({ "mode": "blocking" });
        cluster["anti_entropy"] = json!({ "every": "600ms" });
        cluster["hints"] = json!({ "scan_every": "1s" });
        cluster["membership"] = json!({ "gossip_every": "600ms" });
        apply_random_options(draws, &mut file, NO_PRESET_OPTIONS);
    }
    if one_in(draws, 8) {
        use_two_regions(draws, &mut file);
    }
    apply_random_options(draws, &mut file, COMMON_OPTIONS);
    // A write that has timed out may still be in flight during its client's next write. Only without timeouts can a
    // single writer's writes never overlap.
    if one_in(draws, if is_rare { 2 } else { 5 }) {
        let coordination = &mut file["cluster"]["coordination"];
        (coordination["timeout"], coordination["peer_timeout"]) = ("never".into(), "never".into());
        file["clients"].as_array_mut().expect("a list").iter_mut().for_each(|group| group["timeout"] = "never".into());
    }
    file
}

/// Biases a scenario towards rare guarantees: linearizability, and no loss under last write wins.
pub fn bias_towards(draws: &mut CaseRng, file: &mut Json, target: Property) {
    let Some(first) = file["clients"][0].as_object_mut().filter(|first| first.contains_key("mix")) else { return };
    if target == Property::Linearizable {
        first.retain(|field, _| !["count", "context"].contains(&field.as_str()));
        first.extend([("timeout".into(), "never".into()), ("one_at_a_time".into(), true.into())]);
        let coordination = &mut file["cluster"]["coordination"];
        (coordination["timeout"], coordination["peer_timeout"]) = ("never".into(), "never".into());
        (file["script"], file["cluster"]["versioning"]) = (json!([]), "dotted".into());
    } else if target == Property::NoLostAcknowledgedWrites && one_in(draws, 2) {
        first["mix"] = json!({ "get": 1, "put": 1 });
        first.insert("count".into(), 8.into());
        file["cluster"]["storage"]["write"] = pick(draws, r#"["1ms", {"exponential":{"mean":"30ms"}}]"#);
        (file["script"], file["cluster"]["versioning"]) = (json!([]), "last_write_wins".into());
        (file["network"]["within_region"], file["network"]["client"]) = ("1ms".into(), "1ms".into());
    }
}
