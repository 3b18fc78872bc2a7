//! Fuzzes user input: it must either be rejected with a location or run, and never panic.
//!
//! The inputs are extreme values for every leaf of the JSON Schema (so new fields are covered automatically), and
//! mutations of shipped scenarios, `--set`, traces, histories and journals. `cargo test` always tries the same cases;
//! `scripts/fuzz.sh` tries any number of fresh ones. A failure is shrunk to a minimal case.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Formatter, Write};

use dynamo_sim::history;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::simulate_prefix;
use dynamo_sim_campaign::{Campaign, Checks, simulate};
use dynamo_sim_core::check::Property;
use dynamo_sim_results::Header;
use dynamo_sim_results::journal::{self, Codec, DamagePolicy, Journal};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::{Loaded, load, schema};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use serde_json::{Map, Value, json};

use crate::common::{folder, json_files, read};

/// Configures proptest with a fixed set of cases, or with fresh random cases if `PROPTEST_CASES` gives their number.
pub fn fuzz_config() -> ProptestConfig {
    let mut config = ProptestConfig { failure_persistence: None, ..ProptestConfig::default() };
    if std::env::var_os("PROPTEST_CASES").is_none() {
        (config.cases, config.rng_seed) = (64, RngSeed::Fixed(1));
    }
    config
}

/// A string that failure reports print verbatim.
#[derive(Clone)]
struct Text(String);

impl Debug for Text {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns a scenario with one of each section that can hold fields.
fn base() -> Value {
    json!({
        "version": 1, "duration": "300ms", "settle": "200ms",
        "cluster": { "nodes": 4, "spares": 1 },
        "network": { "within_region": "1ms" },
        "clients": [{ "name": "users", "count": 3, "arrival": { "open": { "rate": "300/s" } },
          "keys": { "uniform": { "count": 5 } }, "mix": { "get": 0.4, "put": 0.3, "update": 0.2, "delete": 0.1 } }],
        "script": [],
    })
}

/// Simulates the start of the first two settings. Large ones are skipped, since their memory is estimated beforehand.
fn simulate_briefly(loaded: &Loaded) {
    const LARGEST: u64 = 64 << 20;
    for setting in loaded.settings.iter().take(2).filter(|setting| setting.needs.bytes <= LARGEST) {
        let Ok(built) = run_config(&setting.spec, 3, &loaded.files) else { continue };
        let checks = Checks { properties: Property::ALL.iter().copied().collect::<BTreeSet<_>>(), ..Checks::default() };
        // Stop after a few thousand events.
        let mut polls = 0;
        simulate_prefix(&built.config, &checks, |_| {
            polls += 1;
            polls == 4
        });
    }
}

/// Loads a scenario and simulates its start. If it is rejected, every error must have a location.
fn check_rejected_or_runs(text: &str, set: &[(String, String)], files: &[(&str, &str)]) -> Result<(), TestCaseError> {
    for name in ["x.jsonc", "x.json"] {
        let mut source = Memory::new(name, text);
        source.files = files.iter().map(|(name, text)| (name.to_string(), text.as_bytes().to_vec())).collect();
        match load(&source, set) {
            Ok(loaded) if name == "x.json" => simulate_briefly(&loaded),
            Ok(_) => {}
            Err(errors) => {
                let message = errors.to_string();
                prop_assert!(!errors.is_empty() && message.lines().all(|line| line.starts_with(name)), "{}", message);
                errors.render();
            }
        }
    }
    Ok(())
}

const NUMBERS: [&str; 17] = [
    "0",
    "1",
    "2",
    "7",
    "255",
    "256",
    "65535",
    "65536",
    "1048576",
    "4294967295",
    "4294967296",
    "18446744073709551615",
    "0.5",
    "1e-300",
    "1e15",
    "1e308",
    "-1",
];
const AMOUNTS: [&str; 9] = ["0", "1", "3", "100", "65536", "4294967296", "9223372036", "106751", "9223372036854775807"];

/// Returns the values to try for a schema leaf, as JSON text.
fn extremes(leaf: &Value) -> Vec<String> {
    if let Some(words) = leaf["enum"].as_array() {
        return words.iter().map(Value::to_string).chain(["null".into(), "\"\"".into()]).collect();
    }
    let pattern = leaf["pattern"].as_str().unwrap_or("");
    let units: &[&str] = match pattern {
        _ if pattern.contains("/(us") => &["/us", "/s", "/d"],
        _ if pattern.contains("/s$") => &["B/s", "GiB/s"],
        _ if pattern.contains("(ns|us") => &["ns", "ms", "s", "d"],
        _ if pattern.contains("B|kB") => &["B", "MB", "GiB"],
        _ if pattern.contains("deg") => &["deg"],
        _ => &[],
    };
    if !units.is_empty() {
        let quantities = units.iter().flat_map(|unit| AMOUNTS.iter().map(move |amount| format!("\"{amount}{unit}\"")));
        return quantities.collect();
    }
    match leaf["type"].as_str().or(leaf["type"][0].as_str()) {
        Some("integer" | "number") => NUMBERS.iter().map(|number| number.to_string()).collect(),
        Some("boolean") => vec!["true".into(), "false".into()],
        _ => ["\"\"", "\"users\"", "\"n1\"", "\"all\"", "\"no such\"", "\"\\u0000\"", "[]", "{}", "7"]
            .map(String::from)
            .to_vec(),
    }
}

/// Traverses the schema to find its leaves, and builds scenarios that contain a given leaf.
struct SchemaWalker<'a> {
    defs: &'a Map<String, Value>,
    leaves: Vec<(Vec<String>, &'a Value)>,
}

impl<'a> SchemaWalker<'a> {
    fn resolve(&self, schema: &'a Value) -> &'a Value {
        match schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
            Some(name) => &self.defs[name],
            None => schema,
        }
    }

    fn walk(&mut self, schema: &'a Value, path: &mut Vec<String>, ancestors: &mut Vec<*const Value>) {
        let schema = self.resolve(schema);
        // Limit the nesting of recursive types, such as distributions.
        if ancestors.iter().filter(|other| std::ptr::eq(**other, schema)).count() > 1 {
            return;
        }
        ancestors.push(schema);
        if let Some(choices) = schema["oneOf"].as_array() {
            choices.iter().for_each(|choice| self.walk(choice, path, ancestors));
        } else if let Some(fields) = schema["properties"].as_object() {
            for (name, field) in fields {
                path.push(name.clone());
                self.walk(field, path, ancestors);
                path.pop();
            }
        } else if schema["items"].is_object() || schema["additionalProperties"].is_object() {
            let (step, child) = if schema["items"].is_object() {
                ("0", &schema["items"])
            } else {
                ("some", &schema["additionalProperties"])
            };
            path.push(step.into());
            self.walk(child, path, ancestors);
            path.pop();
        } else if let Some(pair) = schema["prefixItems"].as_array() {
            for (index, item) in pair.iter().enumerate() {
                path.push(index.to_string());
                self.walk(item, path, ancestors);
                path.pop();
            }
        } else {
            self.leaves.push((path.clone(), schema));
        }
        ancestors.pop();
    }

    /// Returns a minimal value that satisfies the schema.
    fn minimal_value(&self, schema: &'a Value, depth: u32) -> Value {
        let schema = self.resolve(schema);
        if depth > 12 {
            return Value::Null;
        }
        if let Some(word) = schema.get("const").or(schema["enum"].get(0)) {
            return word.clone();
        }
        if let Some(choices) = schema["oneOf"].as_array() {
            return self.minimal_value(&choices[0], depth + 1);
        }
        let mut fields: Map<String, Value> = Map::new();
        let required = schema["required"].as_array().into_iter().flatten();
        let needed = schema["allOf"][0]["oneOf"][0]["required"].as_array().into_iter().flatten();
        for name in required.chain(needed).filter_map(Value::as_str) {
            fields.insert(name.into(), self.minimal_value(&schema["properties"][name], depth + 1));
        }
        match schema["type"].as_str().or(schema["type"][0].as_str()) {
            Some("object") => Value::Object(fields),
            Some("array") if schema["prefixItems"].is_array() => schema["prefixItems"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|item| self.minimal_value(item, depth + 1))
                .collect(),
            Some("array") => json!([self.minimal_value(&schema["items"], depth + 1)]),
            Some("integer" | "number") => json!(1),
            Some("boolean") => json!(true),
            _ => match schema["pattern"].as_str().unwrap_or("") {
                pattern if pattern.contains("/(us") => json!("100/s"),
                pattern if pattern.contains("/s$") => json!("1MB/s"),
                pattern if pattern.contains("(ns|us") => json!("20ms"),
                pattern if pattern.contains("B|kB") => json!("1kB"),
                pattern if pattern.contains("deg") => json!("90deg"),
                _ => json!("n1"),
            },
        }
    }

    /// Inserts `marker` at `path`, with minimal values around it. Returns `false` if the schema has no such path.
    fn insert_marker(&self, tree: &mut Value, schema: &'a Value, path: &[String], marker: &str) -> bool {
        let schema = self.resolve(schema);
        let Some((step, rest)) = path.split_first() else {
            *tree = json!(marker);
            return true;
        };
        if let Some(choices) = schema["oneOf"].as_array() {
            // Use the alternative that contains the path, replacing the value of any other.
            return choices.iter().any(|choice| {
                let mut candidate = tree.clone();
                let fits = self.has_path(choice, path, 0) && self.insert_marker(&mut candidate, choice, path, marker);
                if fits {
                    *tree = candidate;
                }
                fits
            });
        }
        if let Some(field) = schema["properties"].get(step) {
            let is_choice = schema["properties"].as_object().is_some_and(|fields| fields.len() == 1);
            if !tree.is_object() || is_choice && tree.get(step).is_none() {
                *tree = self.minimal_value(schema, 0);
            }
            let child = match tree.get(step) {
                Some(child) => child.clone(),
                None => self.minimal_value(field, 0),
            };
            tree[step] = child;
            return self.insert_marker(&mut tree[step], field, rest, marker);
        }
        if let Some(pair) = schema["prefixItems"].as_array() {
            if !tree.is_array() {
                *tree = self.minimal_value(schema, 0);
            }
            let index: usize = step.parse().expect("a place in a list");
            return self.insert_marker(&mut tree[index], &pair[index], rest, marker);
        }
        if schema["items"].is_object() {
            if tree.as_array().is_none_or(Vec::is_empty) {
                *tree = json!([self.minimal_value(&schema["items"], 0)]);
            }
            return self.insert_marker(&mut tree[0], &schema["items"], rest, marker);
        }
        if schema["additionalProperties"].is_object() {
            if !tree.is_object() {
                *tree = json!({});
            }
            tree[step] = self.minimal_value(&schema["additionalProperties"], 0);
            return self.insert_marker(&mut tree[step], &schema["additionalProperties"], rest, marker);
        }
        false
    }

    fn has_path(&self, schema: &'a Value, path: &[String], depth: u32) -> bool {
        let schema = self.resolve(schema);
        let Some((step, rest)) = path.split_first() else { return true };
        if depth > 24 {
            return false;
        }
        if let Some(choices) = schema["oneOf"].as_array() {
            return choices.iter().any(|choice| self.has_path(choice, path, depth + 1));
        }
        let child = match schema["properties"].get(step) {
            Some(field) => field,
            None if schema["items"].is_object() => &schema["items"],
            None if schema["additionalProperties"].is_object() => &schema["additionalProperties"],
            None => match schema["prefixItems"].get(step.parse::<usize>().unwrap_or(usize::MAX)) {
                Some(item) => item,
                None => return false,
            },
        };
        self.has_path(child, rest, depth + 1)
    }
}

/// If `path` is in the script, adds the time, action and client that the first step lacks.
fn complete_step(mut tree: Value, path: &[String]) -> Value {
    if path[0] == "script" {
        let step = &mut tree["script"][0];
        if step.get("at").is_none() && step.get("after").is_none() {
            step["at"] = json!("100ms");
        }
        let non_actions = ["name", "at", "after", "plus", "for", "repeat", "client", "draws", "expect"];
        if step.as_object().is_some_and(|fields| fields.keys().all(|name| non_actions.contains(&name.as_str()))) {
            step["crash"] = json!({ "nodes": "n2" });
        }
        if ["get", "put", "delete", "update"].iter().any(|name| step.get(*name).is_some())
            && step.get("client").is_none()
        {
            step["client"] = json!("amy");
        }
    }
    tree
}

/// Returns each pair of a schema leaf and one of its extreme values.
fn leaf_extremes() -> Vec<(Vec<String>, String)> {
    let schema = schema();
    let mut walk = SchemaWalker { defs: schema["$defs"].as_object().expect("definitions"), leaves: Vec::new() };
    walk.walk(&schema["$defs"]["Spec"], &mut Vec::new(), &mut Vec::new());
    assert!(walk.leaves.len() > 400, "the schema has leaves: {}", walk.leaves.len());
    let with_values = |(path, leaf): &(Vec<String>, &Value)| {
        let path = path.clone();
        extremes(leaf).into_iter().map(move |value| (path.clone(), value)).collect::<Vec<_>>()
    };
    walk.leaves.iter().flat_map(with_values).collect()
}

/// Generates the base scenario with extreme values in one or two leaves, and the fields that these require.
fn extreme_scenario() -> impl Strategy<Value = Text> {
    let schema = schema();
    vec(select(leaf_extremes()), 1..=2).prop_map(move |chosen| {
        let walk = SchemaWalker { defs: schema["$defs"].as_object().expect("definitions"), leaves: Vec::new() };
        let mut tree = base();
        for (number, (path, _)) in chosen.iter().enumerate() {
            let mut changed = tree.clone();
            if walk.insert_marker(&mut changed, &schema["$defs"]["Spec"], path, &format!("@{number}@")) {
                tree = complete_step(changed, path);
            }
        }
        let mut text = tree.to_string();
        for (number, (_, value)) in chosen.iter().enumerate() {
            text = text.replace(&format!("\"@{number}@\""), value);
        }
        Text(text)
    })
}

fn shipped_scenarios() -> Vec<String> {
    json_files("scenarios").iter().map(read).collect()
}

/// Splits a text into words, numbers and single other characters.
fn tokenize(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let is_word = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let end = if is_word(first) { rest.find(|c| !is_word(c)).unwrap_or(rest.len()) } else { first.len_utf8() };
        tokens.push(&rest[..end]);
        rest = &rest[end..];
    }
    tokens
}

/// Collects the JSON pointers of all values in a tree.
fn collect_pointers(value: &Value, pointer: String, found: &mut Vec<String>) {
    match value {
        Value::Object(map) => map.iter().for_each(|(name, value)| {
            collect_pointers(value, format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")), found)
        }),
        Value::Array(list) => list
            .iter()
            .enumerate()
            .for_each(|(index, value)| collect_pointers(value, format!("{pointer}/{index}"), found)),
        _ => {}
    }
    found.push(pointer);
}

/// A mutation: its kind, its position, and its replacement value or source position.
type Edit = (u8, Index, Index);

fn apply_edit(text: &str, (kind, at, by): &Edit) -> String {
    if text.is_empty() {
        return String::new();
    }
    let mut tokens = tokenize(text);
    match kind {
        // Replace a number with an extreme value.
        0 => {
            let is_number = |piece: &str| piece.starts_with(|c: char| c.is_ascii_digit());
            let places: Vec<usize> = (0..tokens.len()).filter(|at| is_number(tokens[*at])).collect();
            if places.is_empty() {
                return text.to_string();
            }
            let place = *at.get(&places);
            let unit = tokens[place].trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
            let number = if unit.is_empty() { *by.get(&NUMBERS) } else { *by.get(&AMOUNTS) };
            let changed = format!("{number}{unit}");
            tokens[place] = &changed;
            tokens.concat()
        }
        1 => {
            let [from, to] = [at, by].map(|choice| choice.index(tokens.len()));
            tokens.swap(from, to);
            tokens.concat()
        }
        // Replace one JSON value with another from the same tree.
        2 => {
            let Ok(mut tree) = serde_json::from_str::<Value>(text) else { return text.to_string() };
            let mut places = Vec::new();
            collect_pointers(&tree, String::new(), &mut places);
            let [to, from] = [at, by].map(|choice| places[choice.index(places.len())].as_str());
            let value = tree.pointer(from).expect("it is of this tree").clone();
            *tree.pointer_mut(to).expect("it is of this tree") = value;
            tree.to_string()
        }
        3 => {
            let mut bytes = text.as_bytes().to_vec();
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << by.index(8);
            String::from_utf8_lossy(&bytes).into_owned()
        }
        _ => tokens[..at.index(tokens.len())].concat(),
    }
}

/// Generates one of `texts` with one or two mutations.
fn mutated_text(texts: Vec<String>) -> impl Strategy<Value = Text> {
    let edits = vec((0u8..5, any::<Index>(), any::<Index>()), 1..=2);
    (select(texts), edits).prop_map(|(text, edits)| Text(edits.iter().fold(text, |text, edit| apply_edit(&text, edit))))
}

/// Generates `--set` assignments to leaves, to their ancestors, or to arbitrary paths.
fn assignments() -> impl Strategy<Value = Vec<(String, String)>> {
    // Deeper leaves belong to alternatives that the base scenario does not use.
    let mut leaves = leaf_extremes();
    leaves.retain(|(path, _)| path.len() < 4);
    let odd_values = [
        "{}",
        "[]",
        "null",
        "off",
        "{",
        "{\"n\":4,\"r\":4,\"w\":4}",
        "{\"pareto\":{\"scale\":\"1GB\",\"shape\":0.01}}",
    ];
    let fitting = select(leaves.clone()).prop_map(|(path, value)| (path.join("."), value));
    let known =
        (select(leaves.clone()), 1usize..4).prop_map(|((path, _), depth)| path[..depth.min(path.len())].join("."));
    let path = prop_oneof![4 => known, 1 => "[a-z*0-9.]{0,40}"];
    let value = prop_oneof![
        2 => select(leaves).prop_map(|(_, value)| value),
        1 => select(odd_values.map(String::from).to_vec()),
        1 => "[\\[{\"a-z0-9}\\]]{0,10}",
    ];
    vec(prop_oneof![fitting, (path, value)], 1..=2)
}

const TRACE: &str =
    "at,op,key,size\n0s,get,a,\n5ms,put,b,2kB\n9ms,update,a,1GiB\n12ms,remove,a,\n12.5ms,delete,b,\n1d,put,c,9GiB\n";

const HISTORIES: [&str; 3] = [
    "{\"format\":\"dynamo-sim history\",\"version\":1,\"object\":\"siblings\"}\n\
        {\"at_ns\":0,\"event\":\"invoke\",\"op\":1,\"client\":\"alice\",\"kind\":\"put\",\"key\":\"K\"}\n\
        {\"at_ns\":1000000,\"event\":\"write\",\"op\":1,\"write\":1,\"context\":[]}\n\
        {\"at_ns\":4000000,\"event\":\"return\",\"op\":1,\"outcome\":\"ok\",\"write\":1}\n\
        {\"at_ns\":20000000,\"event\":\"invoke\",\"op\":2,\"client\":\"bob\",\"kind\":\"get\",\"key\":\"K\"}\n\
        {\"at_ns\":24000000,\"event\":\"return\",\"op\":2,\"outcome\":\"ok\",\"values\":[1]}\n",
    "{:process 0, :type :invoke, :f :write, :value 3, :index 0}\n{:process 1, :type :invoke, :f :read, :value nil}\n\
        {:process 0, :type :ok, :f :write, :value 3}\n{:process 1, :type :ok, :f :read, :value 3}\n\
        {:process 2, :type :invoke, :f :cas, :value [3 4]}\n{:process 2, :type :info, :f :cas, :value [3 4]}\n",
    "INFO  jepsen.util - 0\t:invoke\t:write\t2\nINFO  jepsen.util - 0\t:ok\t:write\t2\n\
        INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\t2\n",
];

/// Returns a campaign of two short runs.
fn sample_campaign() -> Campaign {
    let loaded = load(&Memory::new("x.json", &base().to_string()), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    Campaign::from_scenario(loaded, Some((1, 2))).expect("it can be judged")
}

/// Returns the journal of `sample_campaign`, without checksums.
fn sample_journal() -> String {
    let campaign = sample_campaign();
    let directory = folder(&[]);
    let path = directory.path().join("journal");
    let mut written = Journal::begin(&path, &Header::new("00ff".into(), (1, 2), None)).expect("it can be written");
    for seed in 1..=2 {
        let run = crate::common::simulate_record(&campaign, 0, seed);
        written
            .append(run.summary.setting, run.summary.seed, &Codec::for_campaign(&campaign).encode(&run))
            .expect("it can be written");
    }
    let text = std::fs::read_to_string(&path).expect("it is there");
    text.lines().map(|line| format!("{}}}\n", line.split(",\"xxh3\"").next().unwrap_or(line))).collect()
}

/// Adds a valid checksum to each line, so that the reader goes on to parse its content.
fn add_checksums(text: &str) -> String {
    let (mut output, mut checksum) = (String::new(), 0u64);
    for line in text.lines() {
        let body = line.strip_suffix('}').unwrap_or(line);
        checksum = xxhash_rust::xxh3::xxh3_64(&[&checksum.to_le_bytes(), body.as_bytes()].concat());
        writeln!(output, "{body},\"xxh3\":\"{checksum:016x}\"}}").expect("a text takes all");
    }
    output
}

proptest! {
    #![proptest_config(fuzz_config())]

    #[test]
    fn extreme_field_values_cause_no_panic(text in extreme_scenario()) {
        check_rejected_or_runs(&text.0, &[], &[])?;
    }

    #[test]
    fn fuzzed_scenario_causes_no_panic(text in mutated_text(shipped_scenarios())) {
        check_rejected_or_runs(&text.0, &[], &[])?;
    }

    #[test]
    fn fuzzed_set_overrides_cause_no_panic(set in assignments()) {
        check_rejected_or_runs(&base().to_string(), &set, &[])?;
    }

    #[test]
    fn fuzzed_workload_trace_causes_no_panic(trace in mutated_text(vec![TRACE.into()])) {
        let mut scenario = base();
        scenario["clients"][0]["arrival"] = json!({ "trace": { "file": "t.csv" } });
        check_rejected_or_runs(&scenario.to_string(), &[], &[("t.csv", &trace.0)])?;
    }

    #[test]
    fn fuzzed_history_causes_no_panic(text in mutated_text(HISTORIES.map(String::from).to_vec())) {
        if let Ok(history) = history::parse(&text.0, None) {
            history::judge::judge(&history, None, 1_000);
        }
    }

    #[test]
    fn fuzzed_journal_causes_no_panic(text in mutated_text(vec![sample_journal()])) {
        let directory = folder(&[]);
        let path = directory.path().join("journal");
        std::fs::write(&path, add_checksums(&text.0)).expect("it can be written");
        let mut aggregate = Aggregate::default();
        let campaign = sample_campaign();
        let _ = journal::read_with(&path, |_| None, DamagePolicy::Reject, &mut Codec::for_campaign(&campaign), |record, _| aggregate.insert(record));
        let _ = campaign.conclude(aggregate);
    }
}

/// Inputs that could panic or allocate without bound. Each has its expected error, or `""` if it must run to the end.
#[test]
fn huge_numbers_are_rejected_or_run_without_panic() {
    let crash = |times: u32| {
        let step = json!({ "at": "1ms", "for": "1ms", "repeat": { "every": "4ms", "times": times }, "crash": { "nodes": "n2" } });
        json!([step]).to_string()
    };
    let wipe = |times: u32| {
        json!([{ "at": "1ms", "repeat": { "every": "1ms", "times": times }, "wipe": { "nodes": "n2" } }]).to_string()
    };
    let slow = json!([{ "at": "10ms", "for": "100ms", "slow": { "nodes": "n2", "network": 1e15, "storage": 1e15 } }]);
    let heavy = json!({ "pareto": { "scale": "1GB", "shape": 0.1 } });
    #[allow(clippy::type_complexity, reason = "a table: what, fields, what is said")]
    let cases: Vec<(&str, Vec<(&str, String)>, &str)> = vec![
        ("more crashes than 10 bits hold", vec![("duration", "5s".into()), ("script", crash(1_100))], ""),
        (
            "more losses of data than 12 bits hold",
            vec![("duration", "5s".into()), ("script", wipe(4_096))],
            "4096 times",
        ),
        ("fewer", vec![("duration", "5s".into()), ("script", wipe(4_095))], ""),
        (
            "faults without end",
            vec![
                ("duration", "1d".into()),
                ("clients", "[]".into()),
                ("chaos", "{\"crash\":{\"every\":\"1ns\"}}".into()),
            ],
            "131072 faults",
        ),
        ("values of 2 GiB", vec![("clients.users.value_size", "2GiB".into())], ""),
        ("larger values", vec![("clients.users.value_size", "2147483649B".into())], "2 GiB"),
        ("values with a heavy tail", vec![("clients.users.value_size", heavy.to_string())], ""),
        ("r of 32 bits", vec![("cluster.replication.r", "4294967295".into())], "n (3)"),
        ("r of a client", vec![("clients.users.r", "4294967295".into())], "n (3)"),
        ("weights", vec![("clients.users.mix", "{\"get\":1e308,\"put\":1e308}".into())], "1.8e308"),
        ("slow", vec![("script", slow.to_string())], ""),
        ("sessions", vec![("clients.users.count", "10000000".into())], "4194304"),
        ("keys", vec![("clients.users.keys.uniform.count", "4294967295".into())], "67108864"),
        ("partitions", vec![("cluster.ring", "{\"equal_partitions\":{\"partitions\":4294967295}}".into())], "1048576"),
        ("tokens", vec![("cluster.ring", "{\"random_tokens\":{\"per_node\":4294967295}}".into())], "1048576"),
        ("gamma", vec![("network.within_region", "{\"gamma\":{\"mean\":\"1ms\",\"shape\":1e15}}".into())], ""),
    ];
    let text = base().to_string();
    for (name, set, expected) in cases {
        let set: Vec<(String, String)> = set.into_iter().map(|(path, value)| (path.to_string(), value)).collect();
        let built = load(&Memory::new("x.json", &text), &set).map_err(|errors| errors.to_string()).and_then(|loaded| {
            run_config(&loaded.settings[0].spec, 3, &loaded.files).map_err(|problems| problems.join("\n"))
        });
        match built {
            Ok(built) => {
                assert_eq!(expected, "", "{name} is not refused");
                simulate(&built.config, 0, &Default::default(), true);
            }
            Err(message) => assert!(
                !expected.is_empty() && message.contains(expected),
                "{name}: {message:?} does not say {expected:?}"
            ),
        }
    }
}
