//! Tests the scenario format: every example loads in every setting, and the schema and manual match the code.

use std::path::PathBuf;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_scenario::source::{Disk, Memory};
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::{Decode, Loaded, decoded, load, memory_estimate, schema};
use serde_json::Value;

use crate::common::{assert_only_error, assert_terms, json_files_below, load_file};

/// Returns the shipped scenarios, including those in subfolders such as the ledger.
fn examples() -> Vec<PathBuf> {
    let found = json_files_below("scenarios");
    assert!(found.len() > 60, "{} files are shipped", found.len());
    found
}

fn example(name: &str) -> Loaded {
    load_file(format!("scenarios/{name}.json"), &[])
}

const SMALLEST: &str = r#"{ "version": 1, "duration": "10s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "2000/s" } } } ] }"#;

#[test]
fn minimal_scenario_uses_dynamo_paper_defaults() {
    let loaded = load(&Memory::new("small.json", SMALLEST), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    let spec = &loaded.settings[0].spec;
    assert_eq!((spec.cluster.replication.n, spec.cluster.replication.r, spec.cluster.replication.w), (3, 2, 2));
    assert_eq!(loaded.name, "small");
    let kinds: Vec<NoticeKind> = loaded.notices.iter().map(|notice| notice.kind).collect();
    assert_eq!(kinds, [NoticeKind::Assumption]);
    assert_terms(&loaded.notices[0].text, &["disk"]);
}

#[test]
#[ignore = "slow"]
fn every_example_loads_and_fits_memory_limit() {
    let mut problems = String::new();
    for file in examples() {
        let disk = Disk::open(file.to_str().expect("the path is text")).expect("the example is readable");
        match load(&disk, &[]) {
            Ok(loaded) => {
                assert!(!loaded.settings.is_empty(), "{file:?} has a setting");
                loaded.settings.iter().filter(|setting| setting.needs.bytes > memory_estimate::ALLOWED).for_each(
                    |setting| {
                        problems.push_str(&setting.needs.said);
                    },
                );
            }
            Err(errors) => problems.push_str(&errors.to_string()),
        }
    }
    assert_eq!(problems, "", "the examples are free of errors");
}

#[test]
fn sweep_is_product_of_axes_with_last_varying_fastest() {
    let loaded = example("nrw-tradeoff");
    // Of 2 x 3 x 3 combinations those with r or w above n = 2 are skipped.
    assert_eq!(loaded.settings.len(), 4 + 9);
    let setting = &loaded.settings[8];
    let labels: Vec<String> = setting.values.iter().map(|value| value.value.label()).collect();
    assert_eq!((setting.number, labels), (8, vec!["3".into(), "2".into(), "2".into()]));
    assert!(
        loaded.notices.iter().any(|notice| notice.text.starts_with("skipped n=2, r=1, w=3: cluster.replication.w: "))
    );
}

#[test]
fn scenario_hash_depends_on_overrides() {
    let source = Memory::new("a.json", SMALLEST);
    let hash = |overrides: &[(&str, &str)]| {
        let overrides: Vec<(String, String)> =
            overrides.iter().map(|(path, value)| (path.to_string(), value.to_string())).collect();
        load(&source, &overrides).unwrap_or_else(|errors| panic!("{errors}")).hash
    };
    assert_eq!(hash(&[]), hash(&[]));
    assert_ne!(hash(&[]), hash(&[("cluster.replication.r", "1")]));
    assert_ne!(hash(&[("cluster.replication.r", "1")]), hash(&[("cluster.replication.r", "2")]));
}

#[test]
fn set_value_parses_as_json_or_else_text() {
    let set = |path: &str, value: &str| load(&Memory::new("a.json", SMALLEST), &[(path.into(), value.into())]);
    let loaded = set("clients.users.routing", "client_driven").unwrap_or_else(|errors| panic!("{errors}"));
    assert!(matches!(loaded.base.clients[0].routing, dynamo_sim_scenario::spec::Routing::ClientDriven(_)));
    set("cluster.ring", r#"{"random_tokens": {"per_node": 8}}"#).unwrap_or_else(|errors| panic!("{errors}"));
    let errors = set("cluster.replication.r", "2x").expect_err("2x is no count");
    let location = "a.json: --set cluster.replication.r=2x: cluster.replication.r";
    assert_only_error(&errors.to_string(), location, &[r#""2x""#, "0", "4294967295"]);
}

/// Collects every object schema, with its path for messages.
fn collect_objects<'a>(schema: &'a Value, name: &str, found: &mut Vec<(String, &'a Value)>) {
    match schema {
        Value::Object(map) => {
            if map.get("type").and_then(Value::as_str) == Some("object") {
                found.push((name.to_string(), schema));
            }
            for (field, value) in map {
                collect_objects(value, &format!("{name}/{field}"), found);
            }
        }
        Value::Array(list) => {
            list.iter().enumerate().for_each(|(index, value)| collect_objects(value, &format!("{name}/{index}"), found))
        }
        _ => {}
    }
}

#[test]
fn schema_objects_are_closed_and_fields_described() {
    let schema = schema();
    let mut found = Vec::new();
    collect_objects(&schema, "", &mut found);
    assert!(found.len() > 80, "the schema has {} objects", found.len());
    for (name, object) in found {
        let additional = object.get("additionalProperties");
        assert!(additional.is_some_and(|value| *value == Value::Bool(false) || value.is_object()), "{name} is closed");
    }
    for (title, definition) in schema["$defs"].as_object().expect("definitions") {
        for (field, description) in definition["properties"].as_object().into_iter().flatten() {
            assert!(description.get("description").is_some(), "{title}.{field} has a meaning");
        }
    }
    let text = schema.to_string();
    for reference in text.split("\"#/$defs/").skip(1) {
        let name = reference.split('"').next().expect("a name");
        assert!(schema["$defs"].get(name).is_some(), "{name} is defined");
    }
}

#[test]
fn schema_lists_names_used_by_shipped_scenarios() {
    let schema = schema();
    let fields = &schema["$defs"]["Expectation"]["properties"];
    let (metrics, properties) = (&fields["metric"]["anyOf"][0]["enum"], &fields["property"]["enum"]);
    let has = |names: &Value, name: &str| names.as_array().expect("a list of names").iter().any(|known| known == name);
    assert!(!has(metrics, "get.latency.p98"));
    for file in examples() {
        let text = std::fs::read_to_string(&file).expect("it is readable");
        let scenario: Value = serde_json::from_str(&text).expect("it is JSON");
        for expectation in scenario["expect"].as_array().into_iter().flatten() {
            if let Some(metric) = expectation["metric"].as_str() {
                assert!(metric.contains('(') || has(metrics, metric), "{}: {metric}", file.display());
            }
            if let Some(property) = expectation["property"].as_str() {
                assert!(has(properties, property), "{}: {property}", file.display());
            }
        }
    }
    // An expectation may list one bound per point of an axis, and `null` in that list skips the point.
    assert_eq!(fields["equals"]["oneOf"][1]["items"]["oneOf"][1]["type"], "null");
}

#[test]
fn manual_lists_exactly_the_implemented_metrics() {
    let page = include_str!("../../docs/reference/metrics.md");
    let rows: Vec<String> = dynamo_sim_core::measure::Metric::rows().into_iter().map(|(row, ..)| row).collect();
    let mut documented = Vec::new();
    // The table of unfinished durations refers to metrics that other tables define.
    let sections = page.split("\n## ").filter(|section| !section.starts_with("Unfinished durations"));
    for line in sections.flat_map(str::lines).filter(|line| line.starts_with("| `")) {
        let cell = line.split('|').nth(1).expect("a first cell");
        let mut first: Option<String> = None;
        for path in cell.split('`').skip(1).step_by(2) {
            let whole = match (&first, path.strip_prefix('.')) {
                // `.max` after `a.b` is `a.max`.
                (Some(first), Some(rest)) => format!("{}.{rest}", first.rsplit_once('.').expect("a path has a dot").0),
                _ => path.to_string(),
            };
            first.get_or_insert(whole.clone());
            documented.push(whole);
        }
    }
    let missing: Vec<&String> = documented.iter().filter(|path| !rows.contains(path)).collect();
    assert!(missing.is_empty(), "the table lacks {missing:?}");
    let extra: Vec<&String> = rows.iter().filter(|row| !documented.contains(row)).collect();
    assert!(extra.is_empty(), "the reference lacks {extra:?}");
}

#[test]
fn ten_kilobyte_script_loads() {
    let step = |number: u32| {
        format!(r#"{{ "name": "s{number}", "at": "{number}ms", "client": "ann", "get": {{ "key": "K" }} }}"#)
    };
    let steps: Vec<String> = (0..150).map(step).collect();
    let text = format!(r#"{{ "version": 2, "cluster": {{ "nodes": 5 }}, "script": [{}] }}"#, steps.join(",\n"));
    assert!(text.len() > 10_000, "{} bytes", text.len());
    let loaded = load(&Memory::new("a.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(loaded.base.script.len(), 150);
}

#[test]
fn manual_lists_exactly_the_implemented_properties() {
    fn documented(page: &str) -> Vec<&str> {
        let rows = page.lines().skip_while(|line| !line.starts_with("| `")).take_while(|line| line.starts_with("| `"));
        rows.filter_map(|row| row.split('`').nth(1)).collect()
    }
    let for_users = documented(include_str!("../../docs/reference/properties.md"));
    let self_checks = documented(include_str!("../../docs/methods/self-checks.md"));
    let names = dynamo_sim_core::check::Property::ALL.iter().map(|property| property.name());
    let known: (Vec<&str>, Vec<&str>) = names.partition(|name| for_users.contains(name));
    assert_eq!(known, (for_users, self_checks));
}

#[test]
#[ignore = "slow"]
fn scenarios_round_trip_and_are_written_without_defaults() {
    for file in examples() {
        let expanded = dynamo_sim::Scenario::load(&file).unwrap().set("version", 2).unwrap().expanded().unwrap();
        let spec: Spec = decoded(&serde_json::from_str(&expanded).expect("it is JSON")).expect("it is a scenario");
        let written = spec.to_string();
        let again = decoded(&serde_json::from_str(&written).expect("it is JSON"));
        assert_eq!(again, Some(spec), "{}: {written}", file.display());
    }
    let text = SMALLEST.replace(r#""version": 1"#, r#""version": 2"#);
    let small = load(&Memory::new("small.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(small.base.encode(), serde_json::from_str::<Value>(&text).expect("it is JSON"));
}
