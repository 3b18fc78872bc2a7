//! The exact error messages for bad input.

use dynamo_sim::scenario::load;
use dynamo_sim::scenario::source::{Disk, Memory};

use crate::common::{folder, scenario_text};

/// A scenario that is right, with places to spoil it.
fn scenario(cluster: &str, rest: &str) -> String {
    format!("{{\n\"version\": 1,\n\"cluster\": {{ {cluster} }}{}{rest}\n}}", if rest.is_empty() { "" } else { ",\n" })
}

/// All errors, one a line.
fn errors(text: &str) -> String {
    match load(&Memory::new("x.json", text), &[]) {
        Ok(_) => String::new(),
        Err(errors) => errors.to_string(),
    }
}

fn notices(text: &str) -> Vec<String> {
    load(&Memory::new("x.json", text), &[]).unwrap_or_else(|errors| panic!("{errors}")).notices
}

/// The errors of a scenario with five nodes and the given script.
fn script(steps: &str) -> String {
    errors(&scenario(r#""nodes": 5"#, &format!("\"script\": [\n{steps}\n]")))
}

fn clients(fields: &str) -> String {
    let group = format!(r#"{{ "name": "users", "arrival": {{ "open": {{ "rate": "10/s" }} }}{fields} }}"#);
    errors(&scenario(r#""nodes": 5"#, &format!("\"duration\": \"10s\",\n\"clients\": [\n{group}\n]")))
}

#[track_caller]
fn says(got: String, expected: &str) {
    assert_eq!(got.trim_end(), expected);
}

#[test]
fn a_quorum_larger_than_n_is_refused() {
    says(
        errors(&scenario(r#""nodes": 5, "replication": { "w": 4, "r": 5 }"#, "")),
        "x.json:3:56: cluster.replication.r: 5 exceeds cluster.replication.n 3\n\
         x.json:3:48: cluster.replication.w: 4 exceeds cluster.replication.n 3",
    );
}

#[test]
fn a_quorum_of_zero_is_refused() {
    says(
        errors(&scenario(r#""nodes": 5, "replication": { "w": 0 }"#, "")),
        "x.json:3:48: cluster.replication.w: must be ≥ 1 (got 0)",
    );
}

#[test]
fn more_replicas_than_members_are_refused() {
    says(errors(&scenario(r#""nodes": 2"#, "")), "x.json:3:12: cluster.replication.n: 3 is more than the 2 members");
    says(
        errors(&scenario(
            r#""nodes": 4"#,
            "\"script\": [\n{ \"name\": \"a\", \"at\": \"1s\", \"leave\": { \"node\": \"n1\" } },\n{ \"at\": \"2s\", \"leave\": { \"node\": \"n2\" } }\n]",
        )),
        "x.json:6:24: script.1.leave: steps a, 1 would leave 2 members, fewer than cluster.replication.n 3",
    );
}

#[test]
fn a_partial_quorum_is_a_notice() {
    let notices = notices(&scenario(r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#, ""));
    assert_eq!(
        notices,
        [
            "cluster.replication: partial quorum (r 1 + w 1 ≤ n 3): reads may be stale, so `regular` and `linearizable` are not asserted",
            "cluster.replication.w: 1 is not a majority of n 3: two writes may have no replica in common",
        ]
    );
}

#[test]
fn counts_of_zero_are_refused() {
    says(
        errors(&scenario(r#""nodes": 0"#, "")).lines().next().unwrap_or("").into(),
        "x.json:3:23: cluster.nodes: there are no nodes (got 0, allowed ≥ 1)",
    );
    says(clients(r#", "count": 0"#), "x.json:6:72: clients.users.count: must be ≥ 1 (got 0)");
    says(
        clients(r#", "keys": { "uniform": { "count": 0 } }"#),
        "x.json:6:71: clients.users.keys: there are no keys (got 0, allowed ≥ 1)",
    );
    says(errors(&scenario(r#""nodes": 5"#, r#""duration": "0s""#)), "x.json:4:13: duration: must be longer than 0s");
    says(
        errors(&scenario(r#""nodes": 5, "replication": { "n": 0 }"#, "")).lines().next().unwrap_or("").into(),
        "x.json:3:48: cluster.replication.n: must be ≥ 1 (got 0)",
    );
}

#[test]
fn an_unknown_name_gets_a_suggestion() {
    says(
        script(r#"{ "at": "0s", "cut": { "between": [["n1"], ["n9", "n2"]] } }"#),
        "x.json:5:45: script.0.cut.between.1.0: unknown node \"n9\"; did you mean `n1`?",
    );
    says(
        script(r#"{ "at": "0s", "crash": { "nodes": "zebra" } }"#),
        "x.json:5:35: script.0.crash.nodes: unknown node \"zebra\"; known: n1, n2, n3, n4, n5",
    );
    says(
        script(r#"{ "at": "0s", "cut": { "between": ["n1", "client:bob"] } }"#),
        "x.json:5:42: script.0.cut.between.1: unknown client \"bob\"; none are known",
    );
    says(
        script(r#"{ "at": "0s", "crash": { "nodes": "rack:r7" } }"#),
        "x.json:5:35: script.0.crash.nodes: unknown rack \"r7\"; did you mean `r1`?",
    );
    says(script(r#"{ "at": "0s", "crash": { "nodes": [] } }"#), "x.json:5:35: script.0.crash.nodes: selects nothing");
}

#[test]
fn a_node_is_on_at_most_one_side_of_a_cut() {
    says(
        script(r#"{ "name": "c", "at": "0s", "cut": { "between": ["n1", ["n2", "n1"]] } }"#),
        "x.json:5:55: script.c.cut.between.1: node \"n1\" is also in script.c.cut.between.0",
    );
    let text = scenario(r#""nodes": 5"#, r#""script": [{ "at": "0s", "cut": { "between": ["n1", "n2"] } }]"#);
    assert!(
        notices(&text).contains(&"script.0.cut: in no group, so not cut off from any node: n3, n4, n5".to_string())
    );
}

#[test]
fn signs_and_infinities_are_refused() {
    says(
        errors(&scenario(r#""nodes": 5"#, r#""network": { "within_region": "-5ms" }"#)),
        "x.json:4:31: network.within_region: a duration has no sign (got \"-5ms\", allowed a decimal and a unit ns us ms s min h d, like \"5ms\")",
    );
    for (value, message) in [
        ("-0.5", "no sign is allowed (got -0.5, allowed 0 to 1)"),
        ("-0.0", "no sign is allowed (got -0.0, allowed 0 to 1)"),
        ("1e999", "too large (got 1e999, allowed 0 to 1)"),
        ("\"NaN\"", "not a number (got \"NaN\", allowed 0 to 1)"),
    ] {
        says(
            errors(&scenario(r#""nodes": 5"#, &format!(r#""network": {{ "loss": {value} }}"#))),
            &format!("x.json:4:22: network.loss: {message}"),
        );
    }
    says(
        errors(r#"{ "version": 1, "network": { "loss": .nan } }"#).split(':').take(3).collect::<Vec<_>>().join(":"),
        "x.json:1:38",
    );
    says(
        clients(r#", "mix": { "get": -1 }"#),
        "x.json:6:79: clients.users.mix.get: no sign is allowed (got -1, allowed a number ≥ 0)",
    );
}

#[test]
fn a_percentage_in_place_of_a_fraction_gets_a_hint() {
    says(
        errors(&scenario(r#""nodes": 5"#, r#""network": { "loss": 50 }"#)),
        "x.json:4:22: network.loss: not a fraction (got 50, allowed 0 to 1) – did you mean 0.5?",
    );
    says(
        errors(&scenario(r#""nodes": 5"#, r#""network": { "loss": 1.5 }"#)),
        "x.json:4:22: network.loss: not a fraction (got 1.5, allowed 0 to 1)",
    );
}

#[test]
fn impossible_distributions_are_refused() {
    let delay =
        |dist: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""network": {{ "within_region": {dist} }}"#)));
    says(
        delay(r#"{ "uniform": { "min": "5ms", "max": "1ms" } }"#),
        "x.json:4:44: network.within_region.uniform: `min` is greater than `max`",
    );
    says(
        delay(r#"{ "uniform": { "min": "0s", "max": "0s" } }"#),
        "x.json:4:44: network.within_region.uniform: `max` must be greater than 0",
    );
    says(
        delay(r#"{ "pareto": { "scale": "1ms", "shape": 0 } }"#),
        "x.json:4:70: network.within_region.pareto.shape: must be greater than 0 (got 0)",
    );
    says(
        delay(r#"{ "normal": { "mean": "1ms", "sd": "-1ms" } }"#),
        "x.json:4:66: network.within_region.normal.sd: a duration has no sign (got \"-1ms\", allowed a decimal and a unit ns us ms s min h d, like \"5ms\")",
    );
    says(
        delay(r#"{ "mixture": [{ "weight": 0, "of": "1ms" }] }"#),
        "x.json:4:44: network.within_region.mixture: all weights are 0",
    );
    let text =
        scenario(r#""nodes": 5"#, r#""network": { "within_region": { "pareto": { "scale": "1ms", "shape": 1 } } }"#);
    assert!(notices(&text).contains(&"network.within_region.pareto: shape 1 ≤ 1: infinite mean".to_string()));
}

#[test]
fn durations_need_a_unit() {
    says(
        errors(&scenario(r#""nodes": 5"#, r#""warmup": 5"#)),
        "x.json:4:11: warmup: a duration needs a unit (got 5, allowed a decimal and a unit ns us ms s min h d, like \"5ms\")",
    );
    says(
        errors(&scenario(r#""nodes": 5"#, r#""warmup": "5m""#)),
        "x.json:4:11: warmup: \"5m\" is ambiguous; write \"5ms\" or \"5min\"",
    );
    says(
        errors(&scenario(r#""nodes": 5"#, r#""warmup": "0.5ns""#)),
        "x.json:4:11: warmup: not a whole number of nanoseconds (got \"0.5ns\")",
    );
}

#[test]
fn times_that_overflow_are_refused() {
    says(
        errors(&scenario(r#""nodes": 5"#, r#""duration": "110000d""#)),
        "x.json:4:13: duration: too long (got \"110000d\", allowed at most 292 years)",
    );
    let rate = r#""duration": "100d", "clients": [{ "name": "users", "arrival": { "open": { "rate": "1/us" } } }]"#;
    says(
        errors(&scenario(r#""nodes": 5"#, rate)),
        "x.json:4:83: clients.users.arrival.open.rate: `duration` 8640000s at this rate is about 8.640e12 operations (allowed at most 2^32)",
    );
}

#[test]
fn a_misspelt_field_gets_a_suggestion() {
    says(
        errors(&scenario(r#""nodes": 5, "replicaton": {}"#, "")),
        "x.json:3:26: cluster.replicaton: unknown field; did you mean `replication`?",
    );
    says(errors(&scenario(r#""nodes": 5, "nodes": 5"#, "")), "x.json:3:26: cluster.nodes: this field is given twice");
    says(
        errors(&scenario(r#""nodes": 5, "ring": "random_token""#, "")),
        "x.json:3:34: cluster.ring: unknown form \"random_token\"; write `\"ring\": \"random_tokens\"`",
    );
    says(
        errors(&scenario(r#""nodes": 5, "hints": { "deliver": "recover" }"#, "")),
        "x.json:3:48: cluster.hints.deliver: unknown value (got \"recover\", allowed {\"idle\": …}, \"scan\", \"recovery\", \"second_scan\"); write `\"deliver\": \"recovery\"`",
    );
}

#[test]
fn a_wrong_type_is_refused_with_what_is_allowed() {
    says(
        errors(&scenario(r#""nodes": "5""#, "")),
        "x.json:3:23: cluster.nodes: not nodes (got \"5\", allowed a count ≥ 1, or a list of names and objects); write `\"nodes\": 5`",
    );
    says(
        errors(&scenario(r#""nodes": 5, "ring": []"#, "")),
        "x.json:3:34: cluster.ring: not a choice (got [], allowed one of random_tokens, random_tokens_over_partitions, equal_partitions, tokens, owners, modulo); for example, write `\"ring\": \"equal_partitions\"`",
    );
    says(
        errors(&scenario(r#""nodes": 5"#, r#""network": { "fifo": "yes" }"#)),
        "x.json:4:22: network.fifo: not a bool (got \"yes\", allowed true or false, without quotes)",
    );
    says(
        errors(&scenario(r#""nodes": 5"#, r#""script": {}"#)),
        "x.json:4:11: script: not a list (got {}, allowed a list in brackets); write `\"script\": []`",
    );
    says(errors("[]"), "x.json:1:1: not an object (got [], allowed an object in braces)");
}

#[test]
fn a_step_after_the_end_is_refused() {
    let late = |step: &str| {
        errors(&scenario(
            r#""nodes": 5"#,
            &format!("\"duration\": \"10s\", \"settle\": \"5s\", \"script\": [\n{step}\n]"),
        ))
    };
    says(
        late(r#"{ "at": "10s", "crash": { "nodes": "n1" } }"#),
        "x.json:5:9: script.0.at: 10s is not before the end of `duration` 10s",
    );
    says(late(r#"{ "at": "15s", "inspect": { "key": "K" } }"#), "");
    says(
        late(r#"{ "at": "16s", "inspect": { "key": "K" } }"#),
        "x.json:5:9: script.0.at: 16s is after the end of the run, 15s",
    );
}

#[test]
fn contradictory_steps_are_refused() {
    says(
        script(r#"{ "at": "1s", "restart": { "nodes": "n1" } }"#),
        "x.json:5:37: script.0.restart.nodes: node \"n1\" is running",
    );
    says(
        script(
            "{ \"name\": \"a\", \"at\": \"1s\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"name\": \"b\", \"at\": \"2s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        "x.json:6:48: script.b.crash.nodes: node \"n1\" is already down, since step a",
    );
    // A crash that has ended may happen again, and `for` ends it.
    says(
        script(
            "{ \"at\": \"1s\", \"for\": \"1s\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"at\": \"2s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        "",
    );
    says(
        script(r#"{ "at": "1s", "join": { "node": "n1" } }"#),
        "x.json:5:33: script.0.join.node: node \"n1\" is already a member",
    );
    says(
        script(
            "{ \"at\": \"1s\", \"leave\": { \"node\": \"n1\" } },\n{ \"at\": \"2s\", \"leave\": { \"node\": \"n1\" } }",
        ),
        "x.json:6:34: script.1.leave.node: node \"n1\" is not a member, since step 0",
    );
    says(
        script(r#"{ "name": "a", "after": "a", "crash": { "nodes": "n1" } }"#),
        "x.json:5:25: script.a.after: step \"a\" cannot wait for itself",
    );
    says(
        script(
            "{ \"name\": \"a\", \"after\": \"b\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"name\": \"b\", \"at\": \"1s\", \"crash\": { \"nodes\": \"n2\" } }",
        ),
        "x.json:5:25: script.a.after: step \"b\" comes later in the list (allowed an earlier one)",
    );
}

#[test]
fn the_order_of_steps_in_the_file_does_not_matter() {
    says(
        script(
            "{ \"at\": \"2s\", \"restart\": { \"nodes\": \"n1\" } },\n{ \"at\": \"1s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        "",
    );
}

#[test]
fn an_empty_scenario_is_refused() {
    for text in ["", " \n\t", "\u{feff}", "// nothing"] {
        says(errors(text), "x.json: empty scenario");
    }
}

#[test]
fn a_file_above_the_size_limit_is_refused() {
    let text = " ".repeat((64 << 20) + 1);
    says(errors(&text), "x.json: the file is 67 MB, the limit is 64 MiB");
}

#[test]
fn seeds_are_whole_numbers_of_64_bits() {
    let seed = |seed: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""seed": {seed}"#)));
    says(seed("\"0xFF\""), "");
    says(seed("18446744073709551615"), "");
    for wrong in ["-1", "18446744073709551616", "1.5"] {
        says(seed(wrong), &format!("x.json:4:9: seed: not a seed (got {wrong:?}, allowed a whole number 0 … 2^64−1)"));
    }
    says(seed("\"random\""), "x.json:4:9: seed: not a seed (got \"random\", allowed a whole number 0 … 2^64−1)");
    let seeds = |seeds: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""sweep": {{ "seeds": {seeds} }}"#)));
    says(seeds("\"1..20\""), "");
    says(
        seeds("\"10..5\""),
        "x.json:4:21: sweep.seeds: the range is reversed (got \"10..5\") – did you mean \"5..10\"?",
    );
    says(seeds("\"1..1000000000000\""), "x.json:4:21: sweep.seeds: 1000000000000 runs (allowed at most 2^32)");
    says(seeds("0"), "x.json:4:21: sweep.seeds: at least one seed is needed (got 0)");
}

#[test]
fn a_missing_or_unknown_version_is_refused() {
    says(
        errors(r#"{ "cluster": { "nodes": 5 } }"#),
        "x.json:1:1: field `version` is missing; add, for example, `\"version\": 2`",
    );
    says(
        errors(r#"{ "version": 3, "cluster": { "nodes": 5 } }"#),
        "x.json:1:14: version: scenario version 3, this build supports 1 and 2",
    );
}

#[test]
fn an_unreadable_file_is_refused_with_the_reason() {
    let folder = folder(&[]);
    let path = |name: &str| folder.path().join(name).to_str().expect("a text").to_string();
    let missing = Disk::open(&path("none.json")).expect_err("it is not there");
    assert!(missing.ends_with(&format!("none.json: {}", std::io::Error::from_raw_os_error(2))), "{missing}");
    let directory = Disk::open(folder.path().to_str().expect("a text")).expect_err("it is a directory");
    assert!(directory.ends_with(": is a directory"), "{directory}");
    std::fs::write(path("latin.json"), b"{ \"about\": \"\xc3\xa9\xe9\" }").expect("it is written");
    assert!(Disk::open(&path("latin.json")).expect_err("it is not UTF-8").contains("latin.json: line 1 is not UTF-8"));
    std::fs::write(path("good.json"), scenario(r#""nodes": 3"#, "")).expect("it is written");
    let disk = Disk::open(&path("good.json")).expect("it is there");
    assert_eq!(load(&disk, &[]).unwrap_or_else(|errors| panic!("{errors}")).name, "good");
}

#[test]
fn errors_in_data_files_name_the_field_that_reads_them() {
    let text = scenario(
        r#""nodes": 3"#,
        "\"duration\": \"1s\", \"clients\": [\n{ \"name\": \"u\", \"arrival\": { \"trace\": { \"file\": \"ops.csv\" } } }\n]",
    );
    let mut memory = Memory::new("x.json", &text);
    let read = |memory: &Memory| load(memory, &[]).map(|loaded| loaded.files).map_err(|errors| errors.to_string());
    assert_eq!(
        read(&memory).expect_err("no file"),
        "x.json:5:48: clients.u.arrival.trace.file: ops.csv: no such file\n"
    );
    memory.files.insert("ops.csv".into(), b"at,op,key,size\n1s,gett,a,\n".to_vec());
    assert_eq!(
        read(&memory).expect_err("a wrong word"),
        "x.json:5:48: clients.u.arrival.trace.file: ops.csv:2: op: unknown operation \"gett\"; did you mean `get`?\n"
    );
    memory.files.insert("ops.csv".into(), [b"at,op,key,size\n".to_vec(), b"1s,gett,a,\n".repeat(30)].concat());
    let all = read(&memory).expect_err("none is right");
    assert!(all.lines().count() == 21 && all.ends_with("x.json: and 10 more\n"), "all in one round: {all}");
    memory.files.insert("ops.csv".into(), b"at,op,key,size\n1s,get,a,\n".to_vec());
    let files = read(&memory).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!((files.traces["ops.csv"].rows.len(), files.hashes.len()), (1, 1));
}

#[test]
fn a_property_that_cannot_hold_is_refused() {
    let expect = |cluster: &str, expect: &str| errors(&scenario(cluster, &format!("\"expect\": [\n{expect}\n]")));
    says(
        expect(r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#, r#"{ "property": "linearizable" }"#),
        "x.json:5:15: expect.0.property: `linearizable` cannot hold: R + W is not greater than N – remove it, or set `must` to \"break\"",
    );
    says(
        expect(r#""nodes": 5, "versioning": "last_write_wins""#, r#"{ "property": "causality_tracked" }"#),
        "x.json:5:15: expect.0.property: `causality_tracked` cannot hold: timestamps do not track causality – remove it, or set `must` to \"break\"",
    );
    says(
        expect(
            r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#,
            r#"{ "property": "linearizable", "must": "break" }"#,
        ),
        "",
    );
}

#[test]
fn invalid_expectations_are_refused_with_their_location() {
    let expect = |expect: &str| {
        let sweep =
            r#""sweep": { "axes": [{ "name": "w", "path": "cluster.replication.w", "values": [1, 2, 3, 4] }] }"#;
        errors(&scenario(r#""nodes": 5"#, &format!("\"expect\": [\n{expect}\n],\n{sweep}")))
    };
    says(expect(r#"{ "metric": "get.latency.p99", "at_most": "5ms" }"#), "");
    says(
        expect(r#"{ "metric": "get.latency.p99", "at_most": 5 }"#),
        "x.json:5:43: expect.0.at_most: not in the metric's unit (got 5, allowed a duration like \"5ms\")",
    );
    says(
        expect(r#"{ "metric": "get.latency.maen", "at_most": "5ms" }"#),
        "x.json:5:13: expect.0.metric: unknown metric \"get.latency.maen\"; did you mean `get.latency.mean`? `dynamo-sim list --metrics` has all",
    );
    says(
        expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "w": 4 } }"#),
        "x.json:5:50: expect.0.where: matches only combinations that are invalid and skipped (w=4): cluster.replication.w: 4 exceeds cluster.replication.n 3",
    );
    says(
        expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "v": 4 } }"#),
        "x.json:5:57: expect.0.where.v: unknown axis \"v\"; did you mean `w`?",
    );
    says(
        expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "w": 7 } }"#),
        "x.json:5:57: expect.0.where.w: axis \"w\" has no point \"7\"; did you mean `1`?",
    );
    says(
        expect(r#"{ "metric": "stale.reads", "equals": [0, 1], "along": "w" }"#),
        "x.json:5:38: expect.0.equals: 2 bounds for 4 points of axis \"w\"",
    );
    says(
        expect(r#"{ "metric": "stale.reads", "equals": 0, "window": "spilt" }"#),
        "x.json:5:51: expect.0.window: unknown window \"spilt\"; known: all, before, during, after, settle, recovery",
    );
    says(
        expect(r#"{ "metric": "stale.reads" }"#),
        "x.json:5:1: expect.0: an expectation about a metric needs a bound: one of at_least, at_most, above, below, equals, close_to",
    );
    says(
        expect(r#"{ "metric": "primary.share", "equals": 0.5 }"#),
        "x.json:5:13: expect.0.metric: `primary.share` needs `node`",
    );
}

#[test]
fn an_error_in_a_sweep_names_axis_and_point() {
    let sweep = |values: &str| {
        errors(&scenario(
            r#""nodes": 5"#,
            &format!(
                r#""sweep": {{ "axes": [{{ "name": "w", "path": "cluster.replication.w", "values": {values} }}] }}"#
            ),
        ))
    };
    says(
        sweep(r#"[1, "2x"]"#),
        "x.json: axis \"w\", point \"2x\": cluster.replication.w: not a count (got \"2x\", allowed a whole number 0 … 4294967295)",
    );
    let swept = scenario(
        r#""nodes": 5"#,
        r#""sweep": { "axes": [{ "name": "w", "path": "cluster.replication.w", "values": [1, 2] }] }"#,
    );
    let both = load(&Memory::new("x.json", &swept), &[("cluster.replication.w".into(), "3".into())]);
    let said = both.expect_err("one of them would have no effect").to_string();
    assert_eq!(said.matches("the axis \"w\" of the sweep sets this field, so --set would have no effect").count(), 1);
    // If every combination is skipped, the reasons are errors.
    says(
        sweep("[4, 5]"),
        "x.json: axis \"w\", point 4: cluster.replication.w: 4 exceeds cluster.replication.n 3\n\
         x.json: axis \"w\", point 5: cluster.replication.w: 5 exceeds cluster.replication.n 3",
    );
}

#[test]
fn up_to_twenty_errors_are_reported_at_once() {
    let steps: Vec<String> = (1..=30).map(|number| format!("{{ \"at\": {number} }}")).collect();
    let lines = script(&steps.join(",\n"));
    assert_eq!(lines.lines().count(), 21);
    assert!(lines.ends_with("x.json: and 40 more\n"), "{lines}");
}

#[test]
#[ignore = "slow"]
fn numbers_that_would_fill_the_memory_are_refused() {
    says(
        errors(&scenario(r#""nodes": 4294967295"#, "")),
        "x.json:3:23: cluster.nodes: 4294967295 nodes (allowed at most 100000)",
    );
    says(
        errors(&scenario(r#""nodes": 5, "spares": 4294967295"#, "")),
        "x.json:3:36: cluster.spares: 5 nodes and 4,294,967,295 spares (allowed at most 100,000)",
    );
    says(
        errors(&scenario(r#""nodes": 5, "racks": 4294967295"#, "")),
        "x.json:3:35: cluster.racks: 4294967295 racks (allowed at most 100000)",
    );
    let values = (0..200).map(|number| number.to_string()).collect::<Vec<_>>().join(", ");
    let axis = |name: &str| format!(r#"{{ "name": "{name}", "path": "seed", "values": [{values}] }}"#);
    let sweep = format!(r#""sweep": {{ "axes": [{}, {}] }}"#, axis("a"), axis("b"));
    says(
        errors(&scenario(r#""nodes": 5"#, &sweep)),
        "x.json:4:20: sweep.axes: 40000 combinations (allowed at most 10000)",
    );
}

#[test]
fn an_error_shows_the_source_line_with_a_marker() {
    let text = scenario(r#""nodes": 5, "replicaton": {}"#, "");
    let errors = load(&Memory::new("x.json", &text), &[]).expect_err("the field is misspelt");
    assert_eq!(
        errors.render(),
        "error: cluster.replicaton: unknown field; did you mean `replication`?\n \
         --> x.json:3:26\n  |\n3 | \"cluster\": { \"nodes\": 5, \"replicaton\": {} }\n  |                          ^^^^^^^^^^^^\n"
    );
}

#[test]
fn a_result_file_given_as_a_scenario_is_one_error() {
    let folder = folder(&[("a.json", &scenario_text("folders/small"))]);
    folder.ok("run a.json -o run");
    folder.ok("sweep a.json --seeds 2 -o sweep");
    folder.write("copy.json", folder.read("run/summary.json"));
    for file in ["run/manifest.json", "run/summary.json", "sweep/summary.json", "copy.json"] {
        let arguments = format!("validate {file}");
        let message = folder.exits(&arguments, 2, &["scenario.json"]);
        assert_eq!(message.matches(file).count(), 1, "{message}");
    }
    folder.ok("validate run/scenario.json");
}
