//! Tests the errors for invalid scenarios: their locations, and the values and suggestions that they contain.

use dynamo_sim_core::check::ViolatedPrecondition;
use dynamo_sim_core::cluster::texts;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::{Disk, Memory};

use crate::common::{
    DID_YOU_MEAN, assert_first_error, assert_one_with_terms, assert_only_error, assert_terms, count_with_terms, folder,
    has_term, scenario_text,
};

/// Builds a scenario from the fields of `cluster` and further top-level fields.
fn scenario(cluster: &str, rest: &str) -> String {
    format!("{{\n\"version\": 1,\n\"cluster\": {{ {cluster} }}{}{rest}\n}}", if rest.is_empty() { "" } else { ",\n" })
}

/// Returns all errors of a scenario, one per line.
fn errors(text: &str) -> String {
    match load(&Memory::new("x.json", text), &[]) {
        Ok(_) => String::new(),
        Err(errors) => errors.to_string(),
    }
}

fn notices(text: &str) -> Vec<String> {
    texts(&load(&Memory::new("x.json", text), &[]).unwrap_or_else(|errors| panic!("{errors}")).notices)
}

/// Returns the errors of a scenario with five nodes and the given script.
fn script_errors(steps: &str) -> String {
    errors(&scenario(r#""nodes": 5"#, &format!("\"script\": [\n{steps}\n]")))
}

fn client_errors(fields: &str) -> String {
    let group = format!(r#"{{ "name": "users", "arrival": {{ "open": {{ "rate": "10/s" }} }}{fields} }}"#);
    errors(&scenario(r#""nodes": 5"#, &format!("\"duration\": \"10s\",\n\"clients\": [\n{group}\n]")))
}

/// Asserts the location of each error, and terms in its reason.
#[track_caller]
fn assert_errors(errors: &str, expected: &[(&str, &[&str])]) {
    assert_eq!(errors.lines().count(), expected.len(), "{errors}");
    for (error, (location, terms)) in errors.lines().zip(expected) {
        assert_only_error(error, location, terms);
    }
}

#[test]
fn quorum_larger_than_n_is_rejected() {
    assert_errors(
        &errors(&scenario(r#""nodes": 5, "replication": { "w": 4, "r": 5 }"#, "")),
        &[
            ("x.json:3:56: cluster.replication.r", &["5", "cluster.replication.n (3)"]),
            ("x.json:3:48: cluster.replication.w", &["4", "cluster.replication.n (3)"]),
        ],
    );
}

#[test]
fn zero_quorum_is_rejected() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "replication": { "w": 0 }"#, "")),
        "x.json:3:48: cluster.replication.w",
        &["at least 1", "0"],
    );
}

#[test]
fn more_replicas_than_members_are_rejected() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 2"#, "")),
        "x.json:3:12: cluster.replication.n",
        &["3", "2 members"],
    );
    assert_only_error(
        &errors(&scenario(
            r#""nodes": 4"#,
            "\"script\": [\n{ \"name\": \"a\", \"at\": \"1s\", \"leave\": { \"node\": \"n1\" } },\n{ \"at\": \"2s\", \"leave\": { \"node\": \"n2\" } }\n]",
        )),
        "x.json:6:24: script.1.leave",
        &["a, 1", "2", "cluster.replication.n", "3"],
    );
}

#[test]
fn partial_quorum_gets_notice() {
    let notices = notices(&scenario(r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#, ""));
    assert_eq!(notices.len(), 2, "{notices:?}");
    assert_terms(&notices[0], &["cluster.replication:", "R + W = 1 + 1", "N = 3", "`regular`", "`linearizable`"]);
    assert_terms(&notices[1], &["cluster.replication.w:", "1", "majority", "3"]);
}

#[test]
fn zero_counts_are_rejected() {
    assert_first_error(&errors(&scenario(r#""nodes": 0"#, "")), "x.json:3:23: cluster.nodes", &["0", "at least 1"]);
    assert_only_error(&client_errors(r#", "count": 0"#), "x.json:6:72: clients.users.count", &["at least 1", "0"]);
    assert_only_error(
        &client_errors(r#", "keys": { "uniform": { "count": 0 } }"#),
        "x.json:6:71: clients.users.keys",
        &["0", "at least 1"],
    );
    assert_only_error(&errors(&scenario(r#""nodes": 5"#, r#""duration": "0s""#)), "x.json:4:13: duration", &["0s"]);
    assert_first_error(
        &errors(&scenario(r#""nodes": 5, "replication": { "n": 0 }"#, "")),
        "x.json:3:48: cluster.replication.n",
        &["at least 1", "0"],
    );
}

#[test]
fn unknown_name_gets_suggestion() {
    assert_only_error(
        &script_errors(r#"{ "at": "0s", "cut": { "between": [["n1"], ["n9", "n2"]] } }"#),
        "x.json:5:45: script.0.cut.between.1.0",
        &["node", r#""n9""#, "`n1`"],
    );
    assert_only_error(
        &script_errors(r#"{ "at": "0s", "crash": { "nodes": "zebra" } }"#),
        "x.json:5:35: script.0.crash.nodes",
        &["node", r#""zebra""#, "n1, n2, n3, n4, n5"],
    );
    assert_only_error(
        &script_errors(r#"{ "at": "0s", "cut": { "between": ["n1", "client:bob"] } }"#),
        "x.json:5:42: script.0.cut.between.1",
        &["client", r#""bob""#, "none"],
    );
    assert_only_error(
        &script_errors(r#"{ "at": "0s", "crash": { "nodes": "rack:r7" } }"#),
        "x.json:5:35: script.0.crash.nodes",
        &["rack", r#""r7""#, "`r1`"],
    );
    assert_only_error(
        &script_errors(r#"{ "at": "0s", "crash": { "nodes": [] } }"#),
        "x.json:5:35: script.0.crash.nodes",
        &["matches no nodes"],
    );
}

#[test]
fn node_is_on_at_most_one_side_of_cut() {
    assert_only_error(
        &script_errors(r#"{ "name": "c", "at": "0s", "cut": { "between": ["n1", ["n2", "n1"]] } }"#),
        "x.json:5:55: script.c.cut.between.1",
        &[r#""n1""#, "script.c.cut.between.0"],
    );
    let text = scenario(r#""nodes": 5"#, r#""script": [{ "at": "0s", "cut": { "between": ["n1", "n2"] } }]"#);
    let notice = assert_one_with_terms(notices(&text), &["script.0.cut:", "n3", "n4", "n5"]);
    assert!(!has_term(&notice, "n1") && !has_term(&notice, "n2"), "{notice}");
}

#[test]
fn signs_and_infinities_are_rejected() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""network": { "within_region": "-5ms" }"#)),
        "x.json:4:31: network.within_region",
        &["negative", r#""-5ms""#, "ns, us, ms, s, min, h or d", r#""5ms""#],
    );
    for (value, keyword) in [("-0.5", "sign"), ("-0.0", "sign"), ("1e999", "large"), ("\"NaN\"", "number")] {
        let errors = errors(&scenario(r#""nodes": 5"#, &format!(r#""network": {{ "loss": {value} }}"#)));
        assert_only_error(&errors, "x.json:4:22: network.loss", &[keyword, value, "0", "1"]);
    }
    assert_first_error(&errors(r#"{ "version": 2, "network": { "loss": .nan } }"#), "x.json:1:38", &[]);
    assert_only_error(
        &client_errors(r#", "mix": { "get": -1 }"#),
        "x.json:6:79: clients.users.mix.get",
        &["sign", "-1", "non-negative"],
    );
}

#[test]
fn percentage_instead_of_fraction_gets_hint() {
    let percentage = errors(&scenario(r#""nodes": 5"#, r#""network": { "loss": 50 }"#));
    assert_only_error(&percentage, "x.json:4:22: network.loss", &["50", "0", "1", DID_YOU_MEAN, "0.5"]);
    let fraction = errors(&scenario(r#""nodes": 5"#, r#""network": { "loss": 1.5 }"#));
    assert_only_error(&fraction, "x.json:4:22: network.loss", &["1.5", "0", "1"]);
    assert!(!fraction.contains(DID_YOU_MEAN), "{fraction}");
}

#[test]
fn impossible_distributions_are_rejected() {
    let delay =
        |dist: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""network": {{ "within_region": {dist} }}"#)));
    assert_only_error(
        &delay(r#"{ "uniform": { "min": "5ms", "max": "1ms" } }"#),
        "x.json:4:44: network.within_region.uniform",
        &["`min` must not be greater", "`max`"],
    );
    assert_only_error(
        &delay(r#"{ "uniform": { "min": "0s", "max": "0s" } }"#),
        "x.json:4:44: network.within_region.uniform",
        &["`max`", "0"],
    );
    assert_only_error(
        &delay(r#"{ "pareto": { "scale": "1ms", "shape": 0 } }"#),
        "x.json:4:70: network.within_region.pareto.shape",
        &["0"],
    );
    assert_only_error(
        &delay(r#"{ "normal": { "mean": "1ms", "sd": "-1ms" } }"#),
        "x.json:4:66: network.within_region.normal.sd",
        &["negative", r#""-1ms""#, "ns, us, ms, s, min, h or d", r#""5ms""#],
    );
    assert_only_error(
        &delay(r#"{ "mixture": [{ "weight": 0, "of": "1ms" }] }"#),
        "x.json:4:44: network.within_region.mixture",
        &["weight", "0"],
    );
    let text =
        scenario(r#""nodes": 5"#, r#""network": { "within_region": { "pareto": { "scale": "1ms", "shape": 1 } } }"#);
    assert_one_with_terms(notices(&text), &["network.within_region.pareto:", "shape", "1", "infinite"]);
}

#[test]
fn durations_need_a_unit() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""warmup": 5"#)),
        "x.json:4:11: warmup",
        &["unit", "5", "ns, us, ms, s, min, h or d", r#""5ms""#],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""warmup": "5m""#)),
        "x.json:4:11: warmup",
        &[r#""5m""#, r#""5ms""#, r#""5min""#],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""warmup": "0.4ns""#)),
        "x.json:4:11: warmup",
        &["1ns", r#""0.4ns""#],
    );
}

#[test]
fn overflowing_times_are_rejected() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""duration": "110000d""#)),
        "x.json:4:13: duration",
        &[r#""110000d""#, "292 years"],
    );
    let rate = r#""duration": "100d", "clients": [{ "name": "users", "arrival": { "open": { "rate": "1/us" } } }]"#;
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, rate)),
        "x.json:4:83: clients.users.arrival.open.rate",
        &["`duration`", "8640000s", "8.640e12", "2^32"],
    );
}

#[test]
fn misspelled_field_gets_suggestion() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "replicaton": {}"#, "")),
        "x.json:3:26: cluster.replicaton",
        &["unknown", "`replication`"],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "nodes": 5"#, "")),
        "x.json:3:26: cluster.nodes",
        &["duplicate"],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "ring": "random_token""#, "")),
        "x.json:3:34: cluster.ring",
        &[r#""random_token""#, r#"`"ring": "random_tokens"`"#],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "hints": { "deliver": "recover" }"#, "")),
        "x.json:3:48: cluster.hints.deliver",
        &[
            r#""recover""#,
            r#"{"idle": …}"#,
            r#""scan""#,
            r#""recovery""#,
            r#""second_scan""#,
            r#"`"deliver": "recovery"`"#,
        ],
    );
}

#[test]
fn type_error_lists_allowed_values() {
    assert_only_error(
        &errors(&scenario(r#""nodes": "5""#, "")),
        "x.json:3:23: cluster.nodes",
        &[r#""5""#, "count", "1", "list", r#"`"nodes": 5`"#],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "ring": []"#, "")),
        "x.json:3:34: cluster.ring",
        &[
            "[]",
            "random_tokens, random_tokens_over_partitions, equal_partitions, tokens, owners, modulo",
            r#"`"ring": "equal_partitions"`"#,
        ],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""network": { "fifo": "yes" }"#)),
        "x.json:4:22: network.fifo",
        &[r#""yes""#, "true", "false", "quotes"],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5"#, r#""script": {}"#)),
        "x.json:4:11: script",
        &["{}", "list", r#"`"script": []`"#],
    );
    assert_only_error(&errors("[]"), "x.json:1:1", &["[]", "object"]);
}

#[test]
fn step_after_end_is_rejected() {
    let late = |step: &str| {
        errors(&scenario(
            r#""nodes": 5"#,
            &format!("\"duration\": \"10s\", \"settle\": \"5s\", \"script\": [\n{step}\n]"),
        ))
    };
    assert_only_error(
        &late(r#"{ "at": "10s", "crash": { "nodes": "n1" } }"#),
        "x.json:5:9: script.0.at",
        &["10s", "`duration`"],
    );
    assert_eq!(late(r#"{ "at": "15s", "inspect": { "key": "K" } }"#), "");
    assert_only_error(
        &late(r#"{ "at": "16s", "inspect": { "key": "K" } }"#),
        "x.json:5:9: script.0.at",
        &["16s is after", "15s"],
    );
}

#[test]
fn contradictory_steps_are_rejected() {
    assert_only_error(
        &script_errors(r#"{ "at": "1s", "restart": { "nodes": "n1" } }"#),
        "x.json:5:37: script.0.restart.nodes",
        &[r#""n1""#, "running"],
    );
    assert_only_error(
        &script_errors(
            "{ \"name\": \"a\", \"at\": \"1s\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"name\": \"b\", \"at\": \"2s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        "x.json:6:48: script.b.crash.nodes",
        &[r#""n1""#, "down", "step a"],
    );
    // A node may crash again once `for` has ended its first crash.
    assert_eq!(
        script_errors(
            "{ \"at\": \"1s\", \"for\": \"1s\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"at\": \"2s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        ""
    );
    assert_only_error(
        &script_errors(r#"{ "at": "1s", "join": { "node": "n1" } }"#),
        "x.json:5:33: script.0.join.node",
        &[r#""n1""#, "already", "member"],
    );
    assert_only_error(
        &script_errors(
            "{ \"at\": \"1s\", \"leave\": { \"node\": \"n1\" } },\n{ \"at\": \"2s\", \"leave\": { \"node\": \"n1\" } }",
        ),
        "x.json:6:34: script.1.leave.node",
        &[r#""n1""#, "not", "member", "step 0"],
    );
    assert_only_error(
        &script_errors(r#"{ "name": "a", "after": "a", "crash": { "nodes": "n1" } }"#),
        "x.json:5:25: script.a.after",
        &[r#""a""#, "itself"],
    );
    assert_only_error(
        &script_errors(
            "{ \"name\": \"a\", \"after\": \"b\", \"crash\": { \"nodes\": \"n1\" } },\n{ \"name\": \"b\", \"at\": \"1s\", \"crash\": { \"nodes\": \"n2\" } }",
        ),
        "x.json:5:25: script.a.after",
        &[r#""b""#, "later"],
    );
}

#[test]
fn step_order_in_file_does_not_matter() {
    assert_eq!(
        script_errors(
            "{ \"at\": \"2s\", \"restart\": { \"nodes\": \"n1\" } },\n{ \"at\": \"1s\", \"crash\": { \"nodes\": \"n1\" } }",
        ),
        ""
    );
}

#[test]
fn empty_scenario_is_rejected() {
    for text in ["", " \n\t", "\u{feff}", "// nothing"] {
        assert_only_error(&errors(text), "x.json", &["empty"]);
    }
}

#[test]
fn oversized_file_is_rejected() {
    let text = " ".repeat((64 << 20) + 1);
    assert_only_error(&errors(&text), "x.json", &["67 MB", "64 MiB"]);
}

#[test]
fn seeds_must_be_64_bit_integers() {
    let seed = |seed: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""seed": {seed}"#)));
    assert_eq!(seed("\"0xFF\""), "");
    assert_eq!(seed("18446744073709551615"), "");
    for wrong in ["-1", "18446744073709551616", "1.5"] {
        assert_only_error(&seed(wrong), "x.json:4:9: seed", &[wrong, "0", "2^64−1"]);
    }
    assert_only_error(&seed("\"random\""), "x.json:4:9: seed", &[r#""random""#, "0", "2^64−1"]);
    let seeds = |seeds: &str| errors(&scenario(r#""nodes": 5"#, &format!(r#""sweep": {{ "seeds": {seeds} }}"#)));
    assert_eq!(seeds("\"1..20\""), "");
    assert_only_error(&seeds("\"10..5\""), "x.json:4:21: sweep.seeds", &[r#""10..5""#, r#""5..10""#]);
    assert_only_error(&seeds("\"1..1000000000000\""), "x.json:4:21: sweep.seeds", &["1000000000000", "2^32"]);
    assert_only_error(&seeds("0"), "x.json:4:21: sweep.seeds", &["at least 1", "0"]);
}

#[test]
fn missing_or_unknown_version_is_rejected() {
    assert_only_error(
        &errors(r#"{ "cluster": { "nodes": 5 } }"#),
        "x.json:1:1",
        &["`version`", "missing", r#"`"version": 2`"#],
    );
    assert_only_error(
        &errors(r#"{ "version": 3, "cluster": { "nodes": 5 } }"#),
        "x.json:1:14: version",
        &["version 3", "1 and 2"],
    );
}

#[test]
fn unreadable_file_is_rejected_with_reason() {
    let folder = folder(&[]);
    let path = |name: &str| folder.path().join(name).to_str().expect("a text").to_string();
    let missing = Disk::open(&path("none.json")).expect_err("it is not there");
    assert!(missing.ends_with(&format!("none.json: {}", std::io::Error::from_raw_os_error(2))), "{missing}");
    let directory = Disk::open(folder.path().to_str().expect("a text")).expect_err("it is a directory");
    assert!(directory.ends_with(": is a directory"), "{directory}");
    std::fs::write(path("latin.json"), b"{ \"about\": \"\xc3\xa9\xe9\" }").expect("it is written");
    assert_terms(&Disk::open(&path("latin.json")).expect_err("it is not UTF-8"), &["latin.json:", "line 1", "UTF-8"]);
    std::fs::write(path("good.json"), scenario(r#""nodes": 3"#, "")).expect("it is written");
    let disk = Disk::open(&path("good.json")).expect("it is there");
    assert_eq!(load(&disk, &[]).unwrap_or_else(|errors| panic!("{errors}")).name, "good");
}

#[test]
fn data_file_errors_name_the_referring_field() {
    let text = scenario(
        r#""nodes": 3"#,
        "\"duration\": \"1s\", \"clients\": [\n{ \"name\": \"u\", \"arrival\": { \"trace\": { \"file\": \"ops.csv\" } } }\n]",
    );
    let mut memory = Memory::new("x.json", &text);
    let read = |memory: &Memory| load(memory, &[]).map(|loaded| loaded.files).map_err(|errors| errors.to_string());
    let location = "x.json:5:48: clients.u.arrival.trace.file: ops.csv";
    assert_only_error(&read(&memory).expect_err("no file"), location, &["no such file"]);
    memory.files.insert("ops.csv".into(), b"at,op,key,size\n1s,gett,a,\n".to_vec());
    let misspelt = read(&memory).expect_err("a wrong word");
    assert_only_error(&misspelt, &format!("{location}:2: op"), &[r#""gett""#, "`get`"]);
    memory.files.insert("ops.csv".into(), [b"at,op,key,size\n".to_vec(), b"1s,gett,a,\n".repeat(30)].concat());
    let all = read(&memory).expect_err("none is right");
    assert!(all.lines().count() == 21 && all.ends_with("x.json: and 10 more errors\n"), "all in one round: {all}");
    memory.files.insert("ops.csv".into(), b"at,op,key,size\n1s,get,a,\n".to_vec());
    let files = read(&memory).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!((files.traces["ops.csv"].rows.len(), files.hashes.len()), (1, 1));
}

#[test]
fn impossible_property_is_rejected() {
    let expect = |cluster: &str, expect: &str| errors(&scenario(cluster, &format!("\"expect\": [\n{expect}\n]")));
    assert_only_error(
        &expect(r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#, r#"{ "property": "linearizable" }"#),
        "x.json:5:15: expect.0.property",
        &["`linearizable`", ViolatedPrecondition::PartialQuorums.reason(), "`must`", r#""break""#],
    );
    assert_only_error(
        &expect(r#""nodes": 5, "versioning": "last_write_wins""#, r#"{ "property": "causality_tracked" }"#),
        "x.json:5:15: expect.0.property",
        &["`causality_tracked`", ViolatedPrecondition::TimestampsTrackNothing.reason(), "`must`", r#""break""#],
    );
    assert_eq!(
        expect(
            r#""nodes": 5, "replication": { "r": 1, "w": 1 }"#,
            r#"{ "property": "linearizable", "must": "break" }"#,
        ),
        ""
    );
}

#[test]
fn invalid_expectations_are_rejected_with_location() {
    let expect = |expect: &str| {
        let sweep =
            r#""sweep": { "axes": [{ "name": "w", "path": "cluster.replication.w", "values": [1, 2, 3, 4] }] }"#;
        errors(&scenario(r#""nodes": 5"#, &format!("\"expect\": [\n{expect}\n],\n{sweep}")))
    };
    assert_eq!(expect(r#"{ "metric": "get.latency.p99", "at_most": "5ms" }"#), "");
    assert_only_error(
        &expect(r#"{ "metric": "get.latency.p99", "at_most": 5 }"#),
        "x.json:5:43: expect.0.at_most",
        &["5", "duration", r#""5ms""#],
    );
    assert_only_error(
        &expect(r#"{ "metric": "get.latency.maen", "at_most": "5ms" }"#),
        "x.json:5:13: expect.0.metric",
        &[r#""get.latency.maen""#, "`get.latency.mean`", "`dynamo-sim list --metrics`"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "w": 4 } }"#),
        "x.json:5:50: expect.0.where",
        &["skipped", "w=4", "cluster.replication.w:", "cluster.replication.n", "3"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "v": 4 } }"#),
        "x.json:5:57: expect.0.where.v",
        &[r#""v""#, "`w`"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads", "equals": 0, "where": { "w": 7 } }"#),
        "x.json:5:57: expect.0.where.w",
        &[r#""w""#, r#""7""#, "`1`"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads", "equals": [0, 1], "along": "w" }"#),
        "x.json:5:38: expect.0.equals",
        &["2 bounds", "4 points", r#""w""#],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads", "equals": 0, "window": "spilt" }"#),
        "x.json:5:51: expect.0.window",
        &[r#""spilt""#, "all, before, during, after, settle, recovery"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "stale.reads" }"#),
        "x.json:5:1: expect.0",
        &["at_least, at_most, above, below, equals, close_to"],
    );
    assert_only_error(
        &expect(r#"{ "metric": "primary.share", "equals": 0.5 }"#),
        "x.json:5:13: expect.0.metric",
        &["`primary.share`", "`node`"],
    );
}

#[test]
fn sweep_error_names_axis_and_point() {
    let sweep = |values: &str| {
        errors(&scenario(
            r#""nodes": 5"#,
            &format!(
                r#""sweep": {{ "axes": [{{ "name": "w", "path": "cluster.replication.w", "values": {values} }}] }}"#
            ),
        ))
    };
    assert_only_error(
        &sweep(r#"[1, "2x"]"#),
        r#"x.json: axis "w", point "2x": cluster.replication.w"#,
        &[r#""2x""#, "0", "4294967295"],
    );
    let swept = scenario(
        r#""nodes": 5"#,
        r#""sweep": { "axes": [{ "name": "w", "path": "cluster.replication.w", "values": [1, 2] }] }"#,
    );
    let both = load(&Memory::new("x.json", &swept), &[("cluster.replication.w".into(), "3".into())]);
    let error = both.expect_err("one of them would have no effect").to_string();
    assert_eq!(count_with_terms(error.lines(), &[r#"axis "w""#, "--set", "no effect"]), 1, "{error}");
    // If every combination is skipped, the reasons are errors.
    assert_errors(
        &sweep("[4, 5]"),
        &[
            (r#"x.json: axis "w", point 4: cluster.replication.w"#, &["4", "cluster.replication.n (3)"]),
            (r#"x.json: axis "w", point 5: cluster.replication.w"#, &["5", "cluster.replication.n (3)"]),
        ],
    );
}

#[test]
fn up_to_twenty_errors_are_reported_at_once() {
    let steps: Vec<String> = (1..=30).map(|number| format!("{{ \"at\": {number} }}")).collect();
    let lines = script_errors(&steps.join(",\n"));
    assert_eq!(lines.lines().count(), 21);
    // Each time is a different mistake, but the missing actions are one.
    assert!(lines.ends_with("x.json: and 11 more errors\n"), "{lines}");
}

#[test]
#[ignore = "slow"]
fn counts_that_would_exhaust_memory_are_rejected() {
    assert_only_error(
        &errors(&scenario(r#""nodes": 4294967295"#, "")),
        "x.json:3:23: cluster.nodes",
        &["4294967295", "100000"],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "spares": 4294967295"#, "")),
        "x.json:3:36: cluster.spares",
        &["5", "4,294,967,295", "100,000"],
    );
    assert_only_error(
        &errors(&scenario(r#""nodes": 5, "racks": 4294967295"#, "")),
        "x.json:3:35: cluster.racks",
        &["4294967295", "100000"],
    );
    let values = (0..200).map(|number| number.to_string()).collect::<Vec<_>>().join(", ");
    let axis = |name: &str| format!(r#"{{ "name": "{name}", "path": "seed", "values": [{values}] }}"#);
    let sweep = format!(r#""sweep": {{ "axes": [{}, {}] }}"#, axis("a"), axis("b"));
    assert_only_error(&errors(&scenario(r#""nodes": 5"#, &sweep)), "x.json:4:20: sweep.axes", &["40000", "10000"]);
}

#[test]
fn error_shows_source_line_with_marker() {
    let text = scenario(r#""nodes": 5, "replicaton": {}"#, "");
    let errors = load(&Memory::new("x.json", &text), &[]).expect_err("the field is misspelt");
    let rendered = errors.render();
    let (title, excerpt) = rendered.split_once('\n').expect("an excerpt follows the title");
    assert_only_error(title, "error: cluster.replicaton", &["unknown", "`replication`"]);
    assert_eq!(
        excerpt,
        " --> x.json:3:26\n  |\n3 | \"cluster\": { \"nodes\": 5, \"replicaton\": {} }\n  |                          ^^^^^^^^^^^^\n"
    );
}

#[test]
fn result_file_as_scenario_gives_one_error() {
    let folder = folder(&[("a.json", &scenario_text("folders/small"))]);
    folder.run_ok("run a.json -o run");
    folder.run_ok("sweep a.json --seeds 2 -o sweep");
    folder.write("copy.json", folder.read("run/summary.json"));
    for file in ["run/manifest.json", "run/summary.json", "sweep/summary.json", "copy.json"] {
        let arguments = format!("validate {file}");
        let message = folder.assert_exit(&arguments, 2, &["scenario.json"]);
        assert_eq!(message.matches(file).count(), 1, "{message}");
    }
    folder.run_ok("validate run/scenario.json");
}
