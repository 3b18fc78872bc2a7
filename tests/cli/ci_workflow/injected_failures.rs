//! Injects one violation, changed number or unfinished sweep into a random passing input. In every output format, each
//! command must then either fail or report what it did not check. `SABOTAGE_INPUTS` sets the number of inputs.

use std::collections::BTreeMap;
use std::fs;
use std::process::Output;

use serde_json::{Value as Json, json};

use crate::common::{
    Folder, TestRng, combined_output, copy, entries, first_lines, folder, one_line, replace_result_file, search_size,
    status, text,
};

const FORMATS: [&str; 4] = ["text", "json", "junit", "markdown"];

/// Maps an injected failure and a command to sample output that passed without mentioning the failure.
type SilentPasses = BTreeMap<String, String>;

fn passing_scenario(rng: &mut TestRng) -> Json {
    let expectations = [json!("lost.writes = 0"), json!("no_lost_acknowledged_writes"), json!("stale.reads <= 0")];
    json!({
        "version": rng.between(1, 2), "duration": "1s", "settle": "1s",
        "cluster": { "nodes": rng.between(3, 4), "versioning": "dotted", "replication": { "quorum": "strict" } },
        "network": { "within_region": "1ms" },
        "chaos": [],
        "clients": [{ "rate": "60/s", "keys": 2, "mix": { "get": 1, "put": 1 } }],
        "expect": expectations[..rng.between(1, 3) as usize],
        "sweep": if rng.between(0, 1) == 0 { json!({}) } else { json!({ "axes": { "r": [2, 3] } }) },
    })
}

/// Makes a scenario require something false. Returns the word that identifies the violation in reports.
fn inject_violation(kind: u64, scenario: &mut Json) -> &'static str {
    let (axis, none) = (json!({ "sweep": { "axes": { "r": [2, 3] } } }), json!({}));
    let few_gets = |field: &str, value: Json| json!({ "metric": "get.count", "below": 1, field: value });
    let (word, expectation, fields) = match kind {
        0 => ("get.latency.mean", json!("get.latency.mean < 1us"), none),
        1 => ("get.count", json!({ "metric": "get.count", "equals": 1 }), none),
        2 => ("get.count", json!({ "metric": "get.count", "close_to": 1, "within": 0.1 }), none),
        3 => ("get.count", few_gets("over", "some".into()), none),
        4 => ("get.count", few_gets("where", json!({ "r": 3 })), axis),
        5 => ("get.count", json!({ "metric": "get.count", "below": [null, 1], "along": "r" }), axis),
        6 => ("get.count", json!({ "metric": "get.count", "below": 0.001, "versus": { "metric": "put.count" } }), none),
        7 => {
            let windows = json!({ "windows": { "early": { "from": "0s", "to": "900ms" } } });
            ("get.count", few_gets("window", "early".into()), windows)
        }
        8 => ("acks_are_honest", json!({ "property": "acks_are_honest", "must": "break" }), none),
        9 => {
            let mut step = json!({ "name": "planted", "at": "1ms", "client": "ann", "get": { "key": "x" } });
            step["expect"] = json!({ "values": ["never written"] });
            ("planted", Json::Null, json!({ "script": [step] }))
        }
        10 => {
            let failures = json!({ "failures": { "disk": { "afr": 0.02, "replaced_after": "4h" } }, "chaos": null });
            ("loss.chance", json!("loss.chance > 0.5"), failures)
        }
        11 => {
            let axis = json!({ "sweep": { "axes": { "cluster.versioning": ["dotted", "last_write_wins"] } } });
            scenario["expect"] = json!([]);
            ("causality_tracked", json!("causality_tracked"), axis)
        }
        12 => ("r=9", Json::Null, json!({ "sweep": { "axes": { "r": [2, 9] } } })),
        _ => {
            scenario["expect"] = json!(["no_lost_acknowledged_writes"]);
            scenario["cluster"]["replication"] = json!({ "r": 1, "w": 1 });
            scenario["clients"][0]["keys"] = 1.into();
            let slow = json!({ "by_leg": { "write_request": { "exponential": { "mean": "100ms" } }, "other": "1ms" } });
            let fields = json!({ "network": { "within_region": slow }, "sweep": { "axes": { "r": [1] } } });
            ("stale.reads", json!("stale.reads < 1"), fields)
        }
    };
    scenario["expect"].as_array_mut().unwrap().extend(Some(expectation).filter(|value| !value.is_null()));
    fields.as_object().unwrap().iter().for_each(|(name, value)| scenario[name] = value.clone());
    word
}

const VIOLATION_KINDS: u64 = 14;

/// Writes a scenario as `x.json`, with a random subset of its fields moved to a base file.
fn write_split(folder: &Folder, rng: &mut TestRng, scenario: &Json) {
    let (mut derived, mut base) = (json!({ "extends": "bases/base.json" }), json!({}));
    for (name, value) in scenario.as_object().unwrap() {
        (if rng.between(0, 1) == 0 { &mut derived } else { &mut base })[name] = value.clone();
    }
    folder.write("x.json", derived.to_string());
    folder.write("bases/base.json", base.to_string());
}

/// Returns whether a report says that the item identified by `word` was not checked.
fn reports_unchecked(output: &Output, format: &str, word: &str) -> bool {
    let report = text(if format == "csv" { &output.stderr } else { &output.stdout });
    match format {
        "json" => json_lists_unchecked(&serde_json::from_str(&report).unwrap_or_default(), word),
        "junit" => report.split("<testcase").any(|case| {
            case.split("</testcase>").next().is_some_and(|body| body.contains("<skipped") && body.contains(word))
        }),
        _ => {
            let shown = one_line(report.split("<details>").next().unwrap()).replace('\\', "");
            shown.contains(word) && ["not evaluated", "skipped"].iter().any(|phrase| shown.contains(phrase))
        }
    }
}

fn json_lists_unchecked(json: &Json, word: &str) -> bool {
    match json {
        Json::Object(fields) => fields.iter().any(|(name, value)| match name.as_str() {
            "left_out" => value.to_string().contains(word),
            "skipped" => value.to_string().replace("\":\"", "=").contains(word),
            _ => json_lists_unchecked(value, word),
        }),
        Json::Array(items) => items.iter().any(|item| json_lists_unchecked(item, word)),
        _ => false,
    }
}

fn record_silent_passes(
    folder: &Folder,
    command: &str,
    formats: &[&str],
    (planted, word): (&str, &str),
    found: &mut SilentPasses,
) {
    for format in formats {
        let option = if formats.len() > 1 { format!("--format {format}") } else { String::new() };
        let output = folder.run(&format!("{command} {option}"));
        assert!(status(&output) < 4, "{planted}, {command}: {}", combined_output(&output));
        if status(&output) == 0 && !reports_unchecked(&output, format, word) {
            let verb: Vec<_> = command.split(' ').filter(|word| !word.starts_with('-') || word.len() > 10).collect();
            found
                .entry(format!("{planted}: {} as {format}", verb.join(" ")))
                .or_insert_with(|| first_lines(12, &combined_output(&output)));
        }
        // In CI, skip the other formats once the command has failed. Only a pass can hide the injected failure, and
        // other tests show that the format does not change the exit status.
        if status(&output) != 0 && search_size(true, false) {
            break;
        }
    }
}

fn inject_into_scenario(number: u64, found: &mut SilentPasses) {
    let (mut rng, folder) = (TestRng::new(number), folder(&[]));
    let mut scenario = passing_scenario(&mut rng);
    folder.write("green.json", scenario.to_string());
    folder.assert_exit("run green.json", 0, &[]);
    let kind = number % VIOLATION_KINDS;
    let word = inject_violation(kind, &mut scenario);
    write_split(&folder, &mut rng, &scenario);
    let planted = (&*format!("plant {kind}"), word);
    let valid = folder.run("validate x.json");
    assert_eq!(status(&valid), 0, "{}: {}", planted.0, combined_output(&valid));
    let with_csv = [&FORMATS[..], &["csv"]].concat();
    let mut commands = vec!["run x.json", "sweep x.json --seeds 2"];
    // Skip `choose` for kind 11, where the property cannot hold in one setting. It rightly passes by picking the other.
    commands.extend((kind != 11).then_some("choose x.json --budget 5"));
    // Skip `drill` from kind 11 on. Those violations are in a sweep axis, and `drill` replaces the axes and says so.
    commands.extend((kind < 11).then_some("drill x.json node-down=1s"));
    commands
        .iter()
        .for_each(|command| record_silent_passes(&folder, &format!("{command} --force"), &with_csv, planted, found));
    let files = rng.pick(&["x.json", "x.json", "green.json x.json", "x.json green.json"]);
    for command in ["check FILES --seeds 2", "check FILES --exhaustive --faults 0", "run green.json x.json --force"] {
        record_silent_passes(&folder, &command.replace("FILES", files), &FORMATS, planted, found);
    }
}

/// Stores the results of `a.json` and `b.json` under `side` in the given layout. Returns the directory for `b.json`.
fn store_results(folder: &Folder, side: &str, layout: u64) -> String {
    let places = [("a", "b"), ("a/sweep", "b/sweep"), ("a", "b/sweep"), ("a/sweep", "more/of/b"), ("a", "a/b")];
    let (a, b) = places[layout as usize % places.len()];
    folder.assert_exit(&format!("sweep a.json --seeds 5 -o {side}/{a}"), 0, &[]);
    folder.assert_exit(&format!("sweep b.json --seeds 5 -o {side}/{b} --force"), 0, &[]);
    if layout >= 5 {
        folder.assert_exit(&format!("drill a.json node-down=1s -o {side}/drills"), 0, &[]);
    }
    format!("{side}/{b}")
}

fn inject_into_results(number: u64, found: &mut SilentPasses) {
    let (mut rng, folder) = (TestRng::new(number), folder(&[]));
    let mut scenario = passing_scenario(&mut rng);
    folder.write("a.json", scenario.to_string());
    scenario["about"] = "Another scenario.".into();
    folder.write("b.json", scenario.to_string());
    let (layout, kind) = (rng.between(0, 9), number % 7);
    let old = store_results(&folder, "old", layout);
    copy(&folder.join("old"), &folder.join("new"));
    folder.assert_exit("compare old new", 0, &[]);
    let (new, side) = (old.replacen("old", "new", 1), rng.pick(&["old", "new"]));
    let target = if side == "old" { &old } else { &new };
    let remove = |name: &str| fs::remove_dir_all(folder.join(name)).unwrap();
    let mut commands = vec!["compare old new".to_string(), format!("replay {side}")];
    match kind {
        0 => {
            scenario["cluster"]["replication"]["w"] = 1.into();
            folder.write("b.json", scenario.to_string());
            folder.run(&format!("sweep b.json --seeds 5 -o {new} --force"));
            commands.pop();
        }
        1 | 2 => {
            let (name, directory) = (rng.pick(&["runs.csv", "summary.csv", "latency.csv"]), folder.join(target));
            let edited = folder.read(&format!("{target}/{name}")).trim_end().to_string() + "1\n";
            if kind == 1 {
                folder.write(&format!("{target}/{name}"), edited);
            } else {
                replace_result_file(
                    &directory,
                    "runs.csv",
                    &inflate_get_count(&folder.read(&format!("{target}/runs.csv"))),
                );
                commands.remove(0);
            }
        }
        3 => {
            let journal = folder.read(&format!("{target}/journal.jsonl"));
            remove(target);
            folder.write(&format!("{target}/journal.partial"), journal);
        }
        4 => fs::remove_file(folder.join(target).join("manifest.json")).unwrap(),
        5 => {
            remove(target);
            folder.assert_exit(&format!("sweep b.json --seeds 5 --shard 1/2 -o {target}"), 0, &[]);
        }
        _ => {
            entries(folder.join(target)).iter().for_each(|file| fs::remove_file(file).unwrap());
            folder.write(&format!("{target}/unfinished.partial"), "\n");
        }
    }
    let planted = (&*format!("results {kind}"), target.as_str());
    for command in commands {
        let formats = if command.starts_with("compare") { &FORMATS[..] } else { &FORMATS[..1] };
        record_silent_passes(&folder, &command, formats, planted, found);
    }
}

/// Returns the table with a digit appended to the first run's `get.count`.
fn inflate_get_count(table: &str) -> String {
    let mut rows: Vec<_> = table.lines().map(|line| line.split(',').map(String::from).collect::<Vec<_>>()).collect();
    let column = rows[0].iter().position(|name| name == "get.count").unwrap();
    rows[1][column].push('1');
    rows.iter().map(|row| row.join(",") + "\n").collect()
}

#[expect(clippy::disallowed_methods, reason = "it selects the inputs of a test")]
fn assert_no_silent_passes(inputs: u64, sabotage: fn(u64, &mut SilentPasses)) {
    let inputs = std::env::var("SABOTAGE_INPUTS").map_or(inputs, |total| total.parse::<u64>().expect("a count") / 2);
    let mut found = SilentPasses::new();
    (0..inputs).for_each(|number| sabotage(number, &mut found));
    let first = found.values().next().cloned().unwrap_or_default();
    assert!(
        found.is_empty(),
        "green and silent:\n{}\nThe first:\n{first}",
        found.into_keys().collect::<Vec<_>>().join("\n")
    );
}

#[test]
#[ignore = "slow: a search"]
fn no_command_silently_passes_injected_violation() {
    assert_no_silent_passes(VIOLATION_KINDS, inject_into_scenario);
}

#[test]
#[ignore = "slow: a search"]
fn no_command_silently_passes_corrupted_results() {
    assert_no_silent_passes(7, inject_into_results);
}
