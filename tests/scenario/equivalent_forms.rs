//! Tests alternative spellings and encodings of scenarios, overrides and options.

use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;
use serde_json::{Value as Json, json};

use crate::common::{assert_usage_error, folder, load_text};

const CANONICAL: &str = r#"{ "version": 1, "duration": "1500ms", "seed": 1000,
    "cluster": { "nodes": 20, "replication": { "n": 3, "r": 1, "quorum": "strict" }, "hints": "off", "versioning": "dotted" },
    "network": { "within_region": "500us", "client": "10ms", "loss": 0.001, "bandwidth": "12.5MB/s" },
    "clients": [{ "name": "Users", "arrival": { "open": { "rate": "1000/s" } }, "value_size": "2000B",
      "keys": { "uniform": { "count": 1000000 } }, "mix": { "get": 0.5, "put": 0.5 } }],
    "script": [{ "at": "0s", "client": "ann", "put": { "key": "Off", "value": "Strict" } }],
    "sweep": { "axes": [{ "name": "repair", "path": "cluster.read_repair", "values": ["on", "off"] }] } }"#;

const ALTERNATIVE: &str = r#"{ "Version": 1.0, "DURATION": "1.5sec", "seed": 1e3,
    "cluster": { "nodes": 20.0, "replication": { "N": 3, "R": 1, "quorum": "Strict" }, "hints": false, "versioning": "DOTTED" },
    "network": { "within_region": "500µs", "client": "10 ms", "loss": "0.1%", "bandwidth": "100Mb/s" },
    "clients": [{ "name": "Users", "arrival": { "Open": { "rate": "1e3/s" } }, "value_size": "2KB",
      "keys": { "uniform": { "count": 1e6 } }, "mix": { "get": "50%", "put": "50 %" } }],
    "script": [{ "at": "0", "client": "ann", "PUT": { "key": "Off", "value": "Strict" } }],
    "sweep": { "axes": [{ "name": "repair", "path": "Cluster.Read_Repair", "values": [true, "Off"] }] } }"#;

#[test]
fn alternative_spellings_load_as_canonical_scenario() {
    let settings = |text: &str, set| {
        load_text(text, set).settings.iter().map(|setting| setting.spec.single(1)).collect::<Vec<_>>()
    };
    assert_eq!(settings(ALTERNATIVE, &[]), settings(CANONICAL, &[]));
    let canonical = [
        ("cluster.replication.w", "3"),
        ("network.fifo", "true"),
        ("cluster.hints", "on"),
        ("network.loss", "0.5"),
        ("seed", "1000"),
    ];
    let alternative = [
        ("Cluster.Replication.W", "+3"),
        ("network.fifo", "True"),
        ("cluster.hints", "TRUE"),
        ("network.loss", ".5"),
        ("seed", "1_000"),
    ];
    assert_eq!(settings(ALTERNATIVE, &alternative), settings(CANONICAL, &canonical));
}

#[test]
fn bound_accepts_percentage() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "name": "u",
        "arrival": { "open": { "rate": "20/s" } }, "mix": { "get": 1 } }], "expect": [{ "metric": "Get.Success", "at_least": "99.9%" }] }"#;
    let folder = folder(&[("x.json", scenario)]);
    folder.assert_exit("run x.json", 0, &[]);
    folder.assert_exit("run x.json --force --set network.loss=60%", 1, &[]);
}

#[test]
fn scenario_loads_only_in_utf8_or_utf16() {
    let folder = folder(&[]);
    folder.write(
        "wide.json",
        format!("\u{feff}{ALTERNATIVE}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>(),
    );
    folder.write("ansi.json", ALTERNATIVE.chars().map(|c| c as u8).collect::<Vec<u8>>());
    folder.write("mac.JSONC", format!("// a note\n{ALTERNATIVE}").replace('\n', "\r"));
    folder.assert_exit("validate wide.json mac.JSONC", 0, &[]);
    folder.assert_exit("validate ansi.json", 2, &["ansi.json", "line 3", "UTF-8"]);
    folder.write("child.json", r#"{ "extends": "ansi.json" }"#);
    folder.assert_exit("validate child.json", 2, &["ansi.json", "line 3", "UTF-8"]);
}

#[test]
#[ignore = "slow"]
fn ambiguous_quantity_is_rejected_with_both_interpretations() {
    let folder = folder(&[("x.json", CANONICAL)]);
    for (option, readings) in [
        ("--max-memory 7G", r#""7GB" or "7GiB""#),
        ("--max-memory 700mb", r#""700MB" or "700Mbit""#),
        ("--set duration=5m", r#""5ms" or "5min""#),
        ("--set duration=1,500s", r#""1500s" or "1.5s""#),
        ("--set cluster.replication.n=1,500", "1500 or 1.5"),
    ] {
        assert_usage_error(&folder.run(&format!("validate x.json {option}")), &["ambiguous", readings]);
    }
    folder.assert_exit("validate x.json --max-memory 1TB", 0, &[]);
    folder.assert_exit("predict quickstart --trials 1e2 --seed 1_000", 0, &[]);
}

#[test]
fn yaml_toml_and_wrong_quotes_are_named_in_the_error() {
    for (text, cause) in [
        ("# a scenario\nversion: 1\ncluster:\n  nodes: 3\n", "YAML"),
        ("version = 1\n[cluster]\nnodes = 3\n", "TOML"),
        ("[cluster]\nnodes = 3\n", "TOML"),
        ("{ “version”: 1 }", "straight"),
        ("{'version': 1}", "straight"),
    ] {
        let error = load(&Memory::new("x.json", text), &[]).expect_err(text).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn schema_accepts_null_exactly_for_optional_fields() {
    let schema: Json = serde_json::from_str(&dynamo_sim::schema()).expect("it is JSON");
    let takes_null = |field_schema: &Json| field_schema["anyOf"][1] == json!({ "type": "null" });
    let fields = &schema["$defs"]["Spec"]["properties"];
    assert!(takes_null(&fields["script"]["anyOf"][0]["items"]) && fields["seed"]["default"] == 1);
    for (name, field) in fields.as_object().expect("it has fields") {
        let mut scenario = json!({ "version": 2, "cluster": { "nodes": 3 } });
        scenario[name] = Json::Null;
        assert_eq!(takes_null(field), load(&Memory::new("x.json", &scenario.to_string()), &[]).is_ok(), "{name}");
    }
}
