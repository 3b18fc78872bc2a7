//! Tests that spelling out a default never silently weakens a check.
//!
//! The defaults come from the published schema, so a new field is covered without a change here.

use serde_json::{Value as Json, json};

use crate::common::{Folder, TestRng, folder, one_line, search_size, status, text};

/// Draws a scenario that leaves most fields unset. Its faults are added by `check`, listed, or scripted.
fn draw_scenario(rng: &mut TestRng) -> Json {
    let property = rng.pick(&["no_lost_acknowledged_writes", "read_your_writes", "convergence", "all"]);
    let mut file = json!({
        "version": 2, "duration": rng.pick(&["2s", "5s"]), "cluster": { "nodes": rng.between(4, 6) },
        "clients": [{ "count": rng.between(1, 3), "rate": "20/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
        "expect": [property],
    });
    match rng.between(1, 5) {
        1 => file["chaos"] = rng.pick(&[json!(["crash"]), json!(["crash", "cut"]), json!(["wipe", "link"])]),
        2 => file["chaos"] = rng.pick(&[json!({ "skew": "on" }), json!({ "crash": { "every": "1s" } })]),
        3 => file["script"] = json!([{ "at": "1s", "for": "500ms", "crash": "n2" }]),
        _ => {}
    }
    match rng.between(1, 6) {
        1 => file["cluster"]["hints"] = json!({ "ttl": "2s" }),
        2 => file["cluster"]["racks"] = 2.into(),
        3 => file["settle"] = "30s".into(),
        4 => {
            file["cluster"]["regions"] = json!(["east", "west"]);
            file["network"] = json!({ "between_regions": "10ms" });
        }
        _ => {}
    }
    file
}

/// Appends the path and the default of each field below `node`, a part of `schema`.
fn collect_defaults(schema: &Json, node: &Json, path: &str, defaults: &mut Vec<(String, Json)>) {
    if let Some(reference) = node["$ref"].as_str() {
        collect_defaults(schema, schema.pointer(&reference[1..]).unwrap(), path, defaults);
    }
    for alternative in ["anyOf", "oneOf", "allOf"].iter().filter_map(|key| node[key].as_array()).flatten() {
        collect_defaults(schema, alternative, path, defaults);
    }
    for (name, field) in node["properties"].as_object().into_iter().flatten() {
        let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
        let default = &field["default"];
        if !default.is_null() {
            defaults.push((path.clone(), default.clone()));
        }
        // The fields below a default that is not an object apply only to another choice.
        if default.is_object() && !name.ends_with("every") && name != "for" || ["chaos", "cluster"].contains(&&*path) {
            collect_defaults(schema, field, &path, defaults);
        }
    }
}

/// Returns the defaults of `chaos`, and those of the other sections.
fn schema_defaults(dir: &Folder) -> [Vec<(String, Json)>; 2] {
    let schema: Json = serde_json::from_str(&dir.run_ok("schema")).unwrap();
    let mut defaults = vec![("chaos".to_string(), json!(["crash", "pause", "slow", "cut", "link"]))];
    collect_defaults(&schema, &schema, "", &mut defaults);
    // The schema has the defaults of version 1.
    defaults.retain(|(path, _)| !path.starts_with("cluster.versioning") && path != "untested");
    defaults.extend(
        [("cluster.versioning", "dotted"), ("untested", "inconclusive")]
            .map(|(path, value)| (path.into(), json!(value))),
    );
    // Without it, the added cool-down runs to its end. That changes the digest, but can only test more.
    defaults.retain(|(path, _)| path != "measure.until_settled");
    // This short form repeats `cluster.hints`, which a drawn file may have set already.
    defaults.retain(|(path, _)| !path.starts_with("cluster.hinted_handoff"));
    // A weight's default applies only once the object is given.
    defaults.retain(|(path, _)| !path.starts_with("chaos.crash.disk."));
    let (chaos, others) = defaults.into_iter().partition(|(path, _)| path.starts_with("chaos") || path == "settle");
    [chaos, others]
}

/// Returns `file` with `value` at `path`, or `None` if the file already decides that field.
fn with_field(file: &Json, path: &str, value: &Json) -> Option<Json> {
    let mut file = file.clone();
    if path.starts_with("chaos") && file["chaos"].is_null() && !file["script"].is_null() {
        return None;
    }
    if let Some(list) = file["chaos"].as_array().filter(|_| path.starts_with("chaos.")).cloned() {
        let class = path.split('.').nth(1).unwrap();
        if !["present", "down_at_once"].contains(&class) && (!list.contains(&class.into()) || value == "off") {
            return None;
        }
        file["chaos"] = json!({ "faults": list });
    }
    let mut field = &mut file;
    for name in path.split('.') {
        if !field.is_null() && !field.is_object() {
            return None;
        }
        field = &mut field[name];
    }
    if !field.is_null() {
        return None;
    }
    *field = value.clone();
    Some(file)
}

/// What a check tested, and the lines above its findings.
struct Coverage {
    tested: [Json; 3],
    first_lines: String,
    has_failed: bool,
}

/// Returns `None` if the scenario is invalid.
fn coverage(dir: &Folder, file: &Json, options: &str) -> Option<Coverage> {
    dir.write("a.json", file.to_string());
    let check = format!("check a.json --seeds 2 -j 1 {options}");
    let report: Json = serde_json::from_slice(&dir.run(&format!("{check} --format json")).stdout).ok()?;
    let output = dir.run(&check);
    let stdout = text(&output.stdout);
    Some(Coverage {
        tested: ["digest", "properties", "status"].map(|key| report[key].clone()),
        first_lines: one_line(stdout.split("\n  faults ").next().unwrap()),
        has_failed: status(&output) == 1,
    })
}

#[test]
#[ignore = "slow: a search"]
fn explicit_default_changes_nothing_or_is_named() {
    let dir = folder(&[]);
    let defaults = schema_defaults(&dir);
    assert!(defaults[0].len() > 30 && defaults[1].len() > 60, "{defaults:?}");
    let (mut same, mut named, mut number) = (0, 0, 0);
    while same + named < search_size(30, 300) {
        number += 1;
        let rng = &mut TestRng::new(number);
        let file = draw_scenario(rng);
        let (path, value) = rng.pick(&defaults[number as usize % 2]);
        let Some(explicit) = with_field(&file, &path, &value) else { continue };
        let Some(in_file) = coverage(&dir, &explicit, "") else { continue };
        let implicit = coverage(&dir, &file, "").unwrap();
        let case = format!("{number}: {path}={value} in {file}");

        let overridden = coverage(&dir, &file, &format!("--set {path}={value}")).expect(&case);
        assert_eq!(overridden.tested, in_file.tested, "{case}");
        // After a failure, the lines include commands, which repeat the override.
        assert!(in_file.has_failed || overridden.first_lines == in_file.first_lines, "{case}");
        if in_file.tested == implicit.tested {
            same += 1;
        } else if !in_file.has_failed {
            let field = path.strip_prefix("chaos.cut.shapes.").map_or(&*path, |_| "chaos.cut.shapes");
            assert!(in_file.first_lines.contains(field), "{case}: {}", in_file.first_lines);
            named += 1;
        }
    }
    assert!(same > 0 && named > 0, "{same} the same, {named} named");
}

const UNFLUSHED: &str = r#"{ "version": 2, "duration": "3s", "expect": ["no_lost_acknowledged_writes"],
  "cluster": { "nodes": 3, "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" }, "storage": { "flush": "10s" } },
  "clients": [{ "rate": "50/s", "mix": { "put": 1 } }], "chaos": { "faults": ["crash"] } }"#;

#[test]
fn default_disk_weights_are_named_by_both_searches() {
    let dir = folder(&[("a.json", UNFLUSHED)]);
    for search in ["--seeds 3", "--exhaustive --faults 1"] {
        dir.run_expecting(&format!("check a.json {search}"), 1);
        let output = dir.run_ok(&format!(r#"check a.json {search} --set chaos.crash.disk={{"kept":1}}"#));
        assert!(output.lines().nth(1).unwrap().contains("chaos.crash.disk"), "{output}");
    }
}
