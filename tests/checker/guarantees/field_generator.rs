//! Extends a scenario from `generator` with any of the remaining fields that can change a run, and with timings at
//! which these fields have an effect.
//!
//! Most values come from the profile of `check`, so a field that is added there is covered here too.

#![expect(clippy::disallowed_types, reason = "the table is a constant that takes seconds to make")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use dynamo_sim_scenario::generate::{Additions, Swarm};
use serde_json::{Value as Json, json};

use super::generator::{RandomOption, apply_random_options, one_in, pick};
use crate::commands::check::random_scenarios::{SEEDS, collect_value_paths};
use crate::protocol::metamorphic::generator::CaseRng;

/// The path of a section, such as `cluster.hints`, and a value for it.
type Section = (String, Json);

/// For each field and keyword that the profile of `check` generates, up to 30 example sections that contain it.
static PROFILE_SECTIONS: LazyLock<Vec<Vec<Section>>> = LazyLock::new(|| {
    let (source, mut by_word) = (crate::common::profile_source(), BTreeMap::<String, Vec<Section>>::new());
    let swarm = Swarm::read(&source, &[], Additions::Chaos).unwrap();
    for seed in 1..=SEEDS {
        let mut file = json!({});
        for (path, value) in swarm.drawn(seed) {
            *field_mut(&mut file, &path.replace("users.", "").replace("readers.", "")) = value.to_json();
        }
        for top in ["cluster", "network", "clients", "chaos"] {
            for (name, value) in file[top].as_object().into_iter().flatten().filter(|(name, _)| *name != "nodes") {
                let path = format!("{top}.{name}");
                let mut words = BTreeSet::from([path.clone()]);
                collect_value_paths(value, &path, &mut words);
                for word in words.into_iter().filter(|word| !word.contains(|c: char| c.is_ascii_digit())) {
                    let examples = by_word.entry(word).or_default();
                    examples.extend((examples.len() < 30).then(|| (path.clone(), value.clone())));
                }
            }
        }
    }
    by_word.into_values().collect()
});

/// Options that the profile omits, and options that fill queues.
const EXTRA_OPTIONS: &[RandomOption] = &[
    ("warmup", 20, r#"["500ms"]"#),
    ("duration", 40, r#"[{"after_recovery":"500ms","at_most":"3s"}]"#),
    (
        "failures",
        40,
        r#"[{"machine":{"mtbf":"3s","back_after":"300ms"}}, {"disk":{"mtbf":"5s","replaced_after":"100ms"}},
        {"disk":{"mtbf":"3s","replaced_after":"100ms","repair":"anti_entropy"}},
        {"burst":{"mtbf":"1s","share":0.5,"back_after":"200ms"}}, {"burst":{"mtbf":"2s","share":0.5,"replaced_after":"200ms"}}]"#,
    ),
    ("chaos", 40, r#"[{"from":"1s","to":"1500ms","cut":{"every":"100ms"}}]"#),
    (
        "cluster.placement",
        30,
        r#"[{"hash":"murmur3"}, {"tokens":"allocated"}, {"replicas":{"sets":[["n1","n2","n3"],["n3","n4","n2"]]}}]"#,
    ),
    ("chaos.crash", 40, r#"[{"every":"400ms","for":"200ms","scope":["node","rack","region","cluster"]}]"#),
    ("cluster.reads", 40, r#"[{"ask":"needed","hedge":{"percentile":0.9,"warm":true}}]"#),
    ("keys", 20, r#"[{"k1":{"value":"v"}}, {"x":{"at":"90deg"}}, {"k1":{"first":"n1"}}]"#),
    ("cluster.coordination.admission", 10, r#"[{"limit":1}, {"limit":1,"queue":3}]"#),
    ("cluster.storage.write", 10, r#"[{"exponential":{"mean":"30ms"}}]"#),
    ("cluster.storage.stops_on_error", 4, "[true]"),
    ("cluster.storage.keys_in_memory", 10, "[true]"),
    ("cluster.storage.reads_before_writes", 10, "[true]"),
    ("cluster.replication.stand_in_acks", 6, r#"["ignore"]"#),
    ("cluster.anti_entropy", 8, r#"[{"every":"200ms"}, {"every":"100ms","pairs":"in_turn"}]"#),
    ("cluster.hints", 30, r#"[{"flush_every":"2s","scan_every":"500ms"}, {"ttl":"as_tombstones"}]"#),
    ("cluster.membership.admits_clients_after", 30, r#"["1s"]"#),
    ("cluster.membership.rules", 10, r#"["cassandra", "scylladb", "riak"]"#),
    ("cluster.hints_in_flight", 30, r#"[{"shared":{"count":4}}]"#),
    ("cluster.transfer.sources", 30, r#"["nearest"]"#),
    ("cluster.ring", 40, r#"[{"owners":["n1","n2","n3","n4","n5"]}]"#),
    ("cluster.replication.dw", 20, r#"[1, 2, "quorum", "all"]"#),
    (
        "cluster.coordination",
        20,
        r#"[{"write_coordinator":"polled","busy_queue":1,"own_copy":"required"}, {"busy_queue":"unlimited","any_needs_copy":true}]"#,
    ),
    (
        "cluster.reads",
        30,
        r#"[{"ask":"needed","hedge":"3ms","digests":true,"on_error":"hedge","compares_late_digests":true,
        "succeeds_without_replicas":true}]"#,
    ),
    ("cluster.detector", 30, r#"[{"ping":{"every":"500ms","timeout":"300ms","failures":2,"needs_answer":true}}]"#),
];

const FIRST_GROUP_OPTIONS: &[RandomOption] = &[
    ("count", 4, "[8]"),
    ("operations", 2, "[40]"),
    ("failures_known", 30, r#"[{"by_effects":{"driver":"java-3"}}, {"by_effects":{"driver":"java-4"}}]"#),
];

const OPERATION_OPTIONS: &[RandomOption] = &[
    ("via", 4, r#"["n1"]"#),
    ("timeout", 4, r#"["5ms", "never"]"#),
    ("quorum", 10, r#"["sloppy", "strict"]"#),
    ("n", 16, "[4]"),
    ("reaches", 10, r#"[["n1","n2"]]"#),
    ("legs", 10, r#"[{"client_request":"700ms"}, {"client_response":"lost"}]"#),
];

const STEPS: &str = r#"[
    [{"at":"500ms","for":"1s","cut":{"between":[["n1","n2"],["n3","n4"]]}}],
    [{"at":"500ms","for":"1s","cut":{"from":"n1","to":"all"}}],
    [{"at":"500ms","for":"1s","link":{"from":"n1","to":"n2","slower":50,"extra":"300ms"}}],
    [{"at":"500ms","for":"1s","crash":{"nodes":"n1","silent":true,"disk":"tail_lost"}}],
    [{"at":"100ms","crash":{"nodes":"n1","announced":true}}, {"at":"1400ms","restart":{"nodes":"n1"}}],
    [{"at":"100ms","for":"100ms","pause":{"nodes":"all"},"in_turn":{"by":"node","wait":"50ms"}}],
    [{"at":"100ms","for":"300ms","crash":{"nodes":"all"},"in_turn":{"by":"rack"}}],
    [{"at":"100ms","for":"200ms","pause":{"nodes":"n1"},"repeat":{"every":"400ms","times":3}}],
    [{"name":"f","at":"100ms","for":"100ms","crash":{"nodes":"n1"}},
     {"after":{"recovered":"f"},"for":"100ms","crash":{"nodes":"n2"}}],
    [{"at":"300ms","for":"1s","disk_error":{"nodes":"n1","on":"read"}},
     {"at":"500ms","for":"1s","disk_error":{"nodes":"n2","on":"write"}}],
    [{"at":"500ms","for":"1s","load":{"factor":5,"hot":0.5}}],
    [{"at":"700ms","wipe":{"nodes":"n1","fraction":0.5}}, {"at":"900ms","wipe":{"nodes":"n2","keys":["k1"]}}],
    [{"at":"400ms","crash":{"nodes":"n2","disk":"lost"}}, {"at":"500ms","replace":{"node":"n2","with":"spare","via":"n1"}}],
    [{"at":"400ms","crash":{"nodes":["n2","n3"]}}, {"at":"500ms","leave":{"node":"n2"},"ignore_dead_nodes":["n3"]}],
    [{"at":"400ms","join":{"node":"spare","via":"n3"}}, {"at":"600ms","leave":{"node":"n4","via":"n1"}}],
    [{"at":"500ms","replicate":{"n":4}}], [{"at":"500ms","repair":{"nodes":"all","with":["n1","n3"]}}],
    [{"at":"500ms","run":{"task":"gossip","node":"n1","with":"n3"}}, {"at":"600ms","run":{"task":"hints","node":"n1"}},
     {"at":"700ms","run":{"task":"anti_entropy","node":"n1"}}],
    [{"at":"500ms","client":"ann","update":{"key":"s","add":"a","via":"n1","r":3,"w":1,"timeout":"never"}},
     {"at":"700ms","client":"ann","update":{"key":"s","add":"b","merge":"newest","n":3,"quorum":"strict"}},
     {"at":"501ms","client":"bob","update":{"key":"s","remove":"a","quorum":"sloppy","legs":{"write_request":"300ms"}}}],
    [{"at":"500ms","client":"ann","put":{"key":"k1","value":"a","via":"n4","timeout":"5ms","legs":{"forward":"300ms"}}}],
    [{"at":"500ms","client":"ann","put":{"key":"k1","value":"a","via":"n4"},"picks":{"forwards_to":["n2"]}},
     {"at":"700ms","client":"ann","get":{"key":"k1"},"picks":{"asks":["n1","n2"],"read_repair":false}}],
    [{"at":"500ms","client":"ann","put":{"key":"k1","value":"a","w":3}},
     {"at":"700ms","client":"bob","delete":{"key":"k1","context":"none","w":3}},
     {"at":"900ms","client":"ann","get":{"key":"k1","n":4,"r":3,"quorum":"strict"}}]]"#;

/// Returns the field at `path`. A non-object along the path, such as `"on"`, is replaced by an object.
fn field_mut<'a>(file: &'a mut Json, path: &str) -> &'a mut Json {
    path.split('.').fold(file, |parent, name| {
        if !parent.is_object() {
            *parent = json!({});
        }
        &mut parent[name]
    })
}

fn add_section(draws: &mut CaseRng, file: &mut Json) {
    let sections = &PROFILE_SECTIONS[draws.in_range(0..=PROFILE_SECTIONS.len() as u32 - 1) as usize];
    let (path, mut value) = draws.choose(sections);
    if path.starts_with("chaos") && value.get("every").is_some() {
        value["every"] = "400ms".into();
        value.get_mut("for").into_iter().for_each(|duration| *duration = "200ms".into());
    }
    *match path.strip_prefix("clients.") {
        Some(subpath) => field_mut(&mut file["clients"][0], subpath),
        None => field_mut(file, &path),
    } = value;
}

fn collect_durations<'a>(value: &'a mut Json, found: &mut Vec<&'a mut String>) {
    match value {
        Json::Object(fields) => fields.values_mut().for_each(|value| collect_durations(value, found)),
        Json::String(text) if text.starts_with(char::is_numeric) && text.ends_with('s') && !text.contains('/') => {
            found.push(text)
        }
        _ => {}
    }
}

/// Multiplies one duration of the cluster or the network by 20, so that it outlasts a timeout or `settle`.
fn stretch_duration(draws: &mut CaseRng, file: &mut Json) {
    let mut found = Vec::new();
    collect_durations(&mut file[draws.choose(&["cluster", "cluster", "network"])], &mut found);
    if let Some(last) = found.len().checked_sub(1) {
        let text = &mut *found[draws.in_range(0..=last as u32) as usize];
        let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap());
        *text = format!("{}{unit}", (number.parse::<f64>().unwrap() * 20.0).ceil());
    }
}

pub fn vary_fields(draws: &mut CaseRng, file: &mut Json) {
    file["version"] = draws.in_range(1..=2).into();
    // Otherwise most time goes into checking linearizability with several writers, which is never guaranteed.
    file["measure"] = json!({ "check_budget": 2_000, "until_settled": true });
    apply_random_options(draws, file, EXTRA_OPTIONS);
    apply_random_options(draws, &mut file["clients"][0], FIRST_GROUP_OPTIONS);
    for step in file["script"].as_array_mut().unwrap().iter_mut().filter_map(Json::as_object_mut) {
        let operations = step.iter_mut().filter(|(action, _)| ["get", "put", "delete"].contains(&action.as_str()));
        operations.for_each(|(_, operation)| apply_random_options(draws, operation, OPERATION_OPTIONS));
    }
    (0..draws.in_range(0..=4)).for_each(|_| add_section(draws, file));
    if one_in(draws, 3) {
        file["script"].as_array_mut().unwrap().append(pick(draws, STEPS).as_array_mut().unwrap());
    }
    if one_in(draws, 3) {
        stretch_duration(draws, file);
    }
}
