//! Tests the HTML pages of `report`: they contain exactly the data of the result files, and render without a network.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use dynamo_sim_core::check::ViolatedPrecondition;
use serde_json::{Value as Json, json};

use super::browser::{embedded_data, eval_in_page};
use crate::common::{self, Folder, copy, entries, folder, read, read_json, read_table, text};

/// Text that would run a script if it were not escaped.
const MARKUP_INJECTION: &str = "</script><script>alert(1)</script><!--<b>";

/// Six valid settings of N, R and W, and some invalid ones, with a node down for a while.
const SWEEP: &str = r#"{
  "version": 1, "name": "choice", "about": ABOUT,
  "duration": "3s", "settle": "1s",
  "cluster": { "nodes": 5, "replication": { "quorum": "strict" } },
  "network": { "within_region": { "lognormal": { "median": "500us", "p99": "9ms" } } },
  "clients": [ { "name": "users", "count": 10, "arrival": { "open": { "rate": "600/s" } }, "keys": { "uniform": { "count": 20 } }, "mix": { "get": 0.6, "update": 0.4 } } ],
  "script": [ { "name": "down", "at": "1s", "for": "1s", "crash": { "nodes": "1 of all" } } ],
  "expect": [ { "property": "regular" }, { "metric": "stale.reads", "where": { "n": 3, "r": 3 }, "equals": 0 },
    { "metric": "get.latency.p50", "where": { "n": 3, "r": 1, "w": 1 }, "above": "0ms" } ],
  "sweep": { "seeds": 2, "axes": [
    { "name": "n", "path": "cluster.replication.n", "values": [2, 3] },
    { "name": "r", "path": "cluster.replication.r", "values": [1, 3] },
    { "name": "w", "path": "cluster.replication.w", "values": [1, 2] }
  ] }
}"#;

/// Returns `SWEEP` as a single run without expectations.
fn single_run_scenario() -> String {
    let mut scenario: Json =
        serde_json::from_str(&SWEEP.replace("ABOUT", &json!(MARKUP_INJECTION).to_string())).expect("it is JSON");
    let scenario = scenario.as_object_mut().expect("an object");
    scenario.remove("sweep");
    scenario.remove("expect");
    json!(scenario).to_string()
}

/// Runs a scenario in a temporary folder, and returns the folder.
fn run_scenario(scenario: &str) -> Folder {
    let folder = folder(&[("choice.json", scenario)]);
    let run = common::run(&["run", "choice.json", "--quiet"], folder.path());
    assert_ne!(run.status.code(), Some(2), "{}", text(&run.stderr));
    folder
}

/// Returns a copy of the results of `SWEEP`, which runs only once because most tests need it.
fn sweep_results() -> Folder {
    static CACHED: OnceLock<Folder> = OnceLock::new();
    let cached = CACHED.get_or_init(run_sweep).path();
    let folder = folder(&[]);
    copy(cached, folder.path());
    folder
}

fn run_sweep() -> Folder {
    run_scenario(&SWEEP.replace("ABOUT", &json!(MARKUP_INJECTION).to_string()))
}

/// Runs `report` on the results in `folder`, and returns the path and HTML of the page.
fn report_page(folder: &Path) -> (PathBuf, String) {
    let report = common::run(&["report", "results/choice"], folder);
    assert_eq!(report.status.code(), Some(0), "{}", text(&report.stderr));
    let path = folder.join(text(&report.stdout).trim());
    let html = read(&path);
    (path, html)
}

fn cell<'a>(row: &'a BTreeMap<String, String>, column: &str) -> &'a str {
    row.get(column).map_or("", String::as_str)
}

#[test]
fn sweep_page_embeds_result_files_exactly() {
    let folder = sweep_results();
    let (path, html) = report_page(folder.path());
    assert_eq!(path, folder.path().join("results/choice/report.html"));
    let data = embedded_data(&html);
    let sweep_dir = folder.path().join("results/choice/sweep");
    let json = |name: &str| read_json(sweep_dir.join(name));
    assert_eq!(
        (&data["kind"], &data["name"], &data["about"]),
        (&json!("sweep"), &json!("choice"), &json!(MARKUP_INJECTION))
    );
    let mut summary = json("summary.json");
    summary.as_object_mut().unwrap().shift_remove("outcomes").expect("the page has them in words");
    assert_eq!(data["summary"], summary);
    assert_eq!(data["manifest"], json("manifest.json"));
    assert_eq!(data["scenario"], read(folder.path().join("choice.json")));
    let mut reader = csv::Reader::from_path(sweep_dir.join("staleness.csv")).expect("it is there");
    let rows: Vec<Vec<String>> = reader.deserialize().map(|row| row.expect("a row")).collect();
    assert!(!rows.is_empty());
    assert_eq!(data["staleness"]["rows"], json!(rows));
    let runs = read_table(sweep_dir.join("runs.csv"));
    for (setting, cell) in data["numbers"]["messages.all"]["cells"].as_array().unwrap().iter().enumerate() {
        let (mut messages, mut ops) = (0.0, 0.0);
        for run in runs.iter().filter(|run| run["setting"] == setting.to_string()) {
            let [per_op, count] = ["messages.all", "ops.count"].map(|column| run[column].parse::<f64>().unwrap());
            (messages, ops) = (messages + per_op * count, ops + count);
        }
        assert!((cell[0].as_f64().unwrap() - messages / ops).abs() < 1e-5, "{cell}");
    }
    assert_eq!(data["runs"], runs.len());
    assert!(html.matches("<figure ").count() > 2);
}

#[test]
fn page_is_self_contained_and_escapes_user_text() {
    for folder in [sweep_results(), run_scenario(&single_run_scenario())] {
        let (_, html) = report_page(folder.path());
        assert_eq!(embedded_data(&html)["about"], MARKUP_INJECTION);
        assert_eq!(html.matches("<script").count(), 2, "its data and its own");
        assert_eq!(html.matches("</script").count(), 2);
        assert_eq!(html.matches("<!--").count(), 0);
        assert!(html.contains("default-src 'none'"), "a page may load nothing");
        assert!(!html.contains("alert(1)</"), "the text stands in JSON only");
        assert_eq!(html.matches("http").count() - html.matches("http-equiv").count(), 1, "the name of SVG");
        let here = folder.path().to_str().expect("a path is text");
        assert!(!html.contains(here), "where it was made is not said");
    }
}

#[test]
fn page_is_byte_identical_across_runs_and_folders() {
    let (first, second) = (sweep_results(), run_sweep());
    let (path, html) = report_page(first.path());
    assert_eq!(html, report_page(first.path()).1);
    assert_eq!(html, report_page(second.path()).1);
    let other = common::run(&["report", "results/choice/sweep", "-o", "other.html"], first.path());
    assert_eq!((other.status.code(), text(&other.stdout).as_str()), (Some(0), "other.html\n"));
    assert_eq!(read(first.path().join("other.html")), html);
    assert!(entries(path.parent().expect("a folder")).iter().all(|file| !file.to_string_lossy().ends_with(".partial")));
}

#[test]
fn each_result_in_folder_gets_a_page() {
    let folder = sweep_results();
    let run = common::run(
        &["run", "choice.json", "--seed", "7", "-q", "--set", "sweep.axes=[]", "--set", "expect=[]"],
        folder.path(),
    );
    assert!(matches!(run.status.code(), Some(0 | 3)), "{}", text(&run.stderr));
    let report = common::run(&["report", "results/choice", "--playback"], folder.path());
    assert_eq!(
        text(&report.stdout),
        "results/choice/run-7.html\nresults/choice/run-7-playback.html\nresults/choice/report.html\n",
        "{}",
        text(&report.stderr)
    );
    let run = embedded_data(&read(folder.path().join("results/choice/run-7.html")));
    assert_eq!(run["playback"], "run-7-playback.html", "the page leads to it");
    let playback = embedded_data(&read(folder.path().join("results/choice/run-7-playback.html")));
    assert_eq!((&playback["name"], &playback["seeds"]), (&json!("choice"), &json!(["7"])));
    let summary = read(folder.path().join("results/choice/run-7/summary.json"));
    assert_eq!((&run["kind"], &run["summary"]), (&json!("run"), &serde_json::from_str(&summary).expect("it is JSON")));
    let single_output = common::run(&["report", "results/choice", "-o", "one.html"], folder.path());
    assert_eq!(single_output.status.code(), Some(2));
    assert!(text(&single_output.stderr).contains("multiple results"), "{}", text(&single_output.stderr));
    assert!(!folder.path().join("one.html").exists());
}

#[test]
fn io_error_is_reported_and_leaves_no_partial_file() {
    let folder = sweep_results();
    let refused = |status: i32, expected: &[&str], arguments: &[&str]| {
        let report = common::run(&[&["report"], arguments].concat(), folder.path());
        assert_eq!(report.status.code(), Some(status), "{}", text(&report.stderr));
        for part in expected {
            assert!(text(&report.stderr).contains(part), "{part}: {}", text(&report.stderr));
        }
        assert!(report.stdout.is_empty());
        assert!(!folder.path().join("results/choice/report.html").exists());
    };
    folder.write("empty/notes.txt", "");
    refused(2, &["no run or sweep results"], &["empty"]);
    refused(2, &["nowhere"], &["nowhere"]);
    refused(2, &["--playback", "single run"], &["results/choice", "--playback"]);
    refused(4, &["no/such/page.html"], &["results/choice", "-o", "no/such/page.html"]);
    let damage = |file: &str, from: &str, to: &str, expected: &[&str]| {
        let path = folder.path().join("results/choice/sweep").join(file);
        let original = read(&path);
        assert!(original.contains(from), "{file} has `{from}`");
        // Update the manifest's hash of a damaged CSV file, or else it would be rejected before it is parsed.
        let store = |text: &str| {
            if file.ends_with(".csv") {
                common::replace_result_file(path.parent().unwrap(), file, text)
            } else {
                fs::write(&path, text).expect("it can be written")
            }
        };
        store(&original.replacen(from, to, 1));
        refused(2, expected, &["results/choice"]);
        store(&original);
    };
    damage("summary.csv", "\n1,", "\none,", &["summary.csv:3: setting", "number"]);
    damage("windows.csv", "\n0,", "\n0,0,", &["windows.csv:2:"]);
    damage("summary.json", "\"settings\"", "\"wettings\"", &["summary.json: ", "is corrupt"]);
    damage("summary.json", "{", "", &["summary.json:"]);
    damage("manifest.json", "dynamo-sim ", "dynamo-sim 9", &["manifest.json: ", "is corrupt"]);
    report_page(folder.path());
}

/// Selects each setting with the picker's buttons, and returns the numbers shown.
const PICKER_SCRIPT: &str = r##"
  const pick = (axis, value) => {
    const input = document.querySelector(`input[data-axis="${axis}"][value="${value}"]`);
    if (!input.checked) input.click();
    return input.disabled;
  };
  document.querySelector('#latency input[value="all"]').click();
  document.querySelector("#with-failures:not(:checked)")?.click();
  const all = [];
  const first = Number(document.getElementById("chosen").value);
  for (const setting of JSON.parse(document.getElementById("data").textContent).summary.settings) {
    // Go through R = W = 1, which is valid for every N.
    pick("w", 1); pick("r", 1);
    pick("n", setting.n); pick("r", setting.r); pick("w", setting.w);
    const rows = [...document.querySelectorAll(".meets tr[data-metric]")].map((row) => {
      const number = (place) => { const data = row.querySelector(`${place} data`); return data && Number(data.value); };
      return [row.dataset.metric, { now: number(".now-cell"), difference: number(".difference"), text: row.querySelector(".now-cell").textContent }];
    });
    all.push({ setting: setting.setting, chosen: Number(document.getElementById("chosen").value), guarantee: document.getElementById("guarantee").textContent, rows: Object.fromEntries(rows) });
  }
  pick("r", 1); pick("n", 3); pick("w", 1); pick("w", 2);
  const neighbour = document.querySelector('tr[data-metric="put.latency.p50_ms"] .difference');
  const paired = { value: Number(neighbour.querySelector("data").value), text: neighbour.textContent };
  document.getElementById("pin").click();
  pick("r", 3);
  const pinned = document.querySelector(".pins .link").textContent;
  document.getElementById("unpin").click();
  pick("w", 1); pick("r", 1); pick("n", 2);
  const also = document.querySelector('input[data-axis="r"][value="3"]').parentElement.title;
  pick("r", 3);
  const jumped = document.querySelector(".chosen strong").textContent;
  pick("r", 1); pick("n", 2);
  const slider = document.getElementById("after");
  slider.value = slider.max;
  slider.dispatchEvent(new Event("input"));
  const last = document.querySelector('tr[data-metric="fresh.after"]');
  return { first, all, paired, pinned, also, jumped, last: { label: last.querySelector("th").textContent, value: last.querySelector(".now-cell data") && Number(last.querySelector(".now-cell data").value) } };
"##;

#[test]
#[ignore = "needs Chromium"]
fn setting_picker_states_whether_consistency_levels_overlap() {
    let folder = run_scenario(
        r#"{ "version": 1, "name": "choice", "store": "cassandra-4.1", "duration": "200ms",
  "cluster": { "nodes": 6, "regions": ["east", "west"] }, "network": { "between_regions": "5ms" },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "200/s" } }, "keys": { "uniform": { "count": 20 } } } ],
  "sweep": { "seeds": 2, "axes": [
    { "name": "r", "path": "cluster.replication.r", "values": ["local_quorum", "all"] },
    { "name": "w", "path": "cluster.replication.w", "values": ["any", "local_quorum", "quorum", "each_quorum"] } ] } }"#,
    );
    let script = r#"
      const pick = (axis, value) => document.querySelector(`input[data-axis="${axis}"][value="${value}"]`).click();
      return [["local_quorum", "local_quorum"], ["local_quorum", "quorum"], ["local_quorum", "each_quorum"], ["all", "any"]]
        .map(([r, w]) => { pick("r", r); pick("w", w); return document.getElementById("guarantee").textContent; });"#;
    let seen = eval_in_page(&report_page(folder.path()).1, script, &[]);
    for (index, expected) in
        ["overlap within a region", "need not overlap", "always overlap", "need not overlap"].iter().enumerate()
    {
        assert!(seen[index].as_str().is_some_and(|text| text.contains(expected)), "{expected}: {seen}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn report_claims_no_freshness_for_overlapping_quorums_under_lww() {
    let skewed = include_str!("../data/pages/skewed-clock.json").replacen('{', r#"{ "name": "choice","#, 1);
    // Without the skew no read is stale, but that is not guaranteed either.
    for scenario in [skewed.clone(), skewed.replace("500ms", "0ms")] {
        let seen = eval_in_page(
            &report_page(run_scenario(&scenario).path()).1,
            r#"return document.getElementById("chooser").textContent;"#,
            &[],
        );
        let text = seen.as_str().expect("a text");
        assert!(text.contains(ViolatedPrecondition::TimestampsDecide.reason()), "{text}");
        assert!(!text.contains("regular") && !text.contains("guaranteed by"), "{text}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn setting_picker_matches_csv_results() {
    let folder = sweep_results();
    let (_, html) = report_page(folder.path());
    let seen = eval_in_page(&html, PICKER_SCRIPT, &[]);
    let sweep_dir = folder.path().join("results/choice/sweep");
    let number = |text: &str| text.parse::<f64>().map_or(Json::Null, |value| json!(value));
    let value = |json: &Json| json.as_f64().map_or(Json::Null, |value| json!(value));
    let rows = read_table(sweep_dir.join("summary.csv"));
    assert_eq!(seen["all"].as_array().map(Vec::len), Some(rows.len()));
    assert_eq!(rows.len(), 6);
    fn pooled_or_median<'a>(row: &'a BTreeMap<String, String>, metric: &str) -> &'a str {
        row.get(&format!("pooled.{metric}")).filter(|cell| !cell.is_empty()).map_or(cell(row, metric), String::as_str)
    }
    let mut differences = 0;
    for (row, shown) in rows.iter().zip(seen["all"].as_array().expect("a list")) {
        assert_eq!((number(cell(row, "setting")), &shown["setting"]), (value(&shown["chosen"]), &shown["chosen"]));
        let pooled = number(cell(row, "harms.stale_reads.fraction"));
        assert_eq!(value(&shown["rows"]["stale.fraction"]["now"]), pooled);
        for metric in ["get.latency.p50_ms", "update.latency.p99_ms", "put.latency.p50_ms"] {
            assert_eq!(value(&shown["rows"][metric]["now"]), number(pooled_or_median(row, metric)), "{metric}");
        }
        let setting = cell(row, "setting");
        let fresh = read_table(sweep_dir.join("staleness.csv"));
        let fresh = fresh.iter().find(|row| cell(row, "setting") == setting && cell(row, "after_ms") == "0");
        if let Some(fresh) = fresh {
            assert_eq!(value(&shown["rows"]["fresh.0"]["now"]), number(cell(fresh, "fresh")));
        }
        let windows = read_table(sweep_dir.join("windows.csv"));
        let down = windows.iter().find(|row| cell(row, "setting") == setting && cell(row, "window") == "during");
        let down = cell(down.expect("the fault has a window"), "update.success");
        // The page pools the runs, and the file has their median.
        assert!((shown["rows"]["worst.update"]["now"].as_f64().unwrap() - down.parse::<f64>().unwrap()).abs() < 0.01);
        let label = shown["rows"]["worst.update"]["text"].as_str().expect("a text");
        assert!(label.ends_with("in during"), "{label}");
        let [n, r, w] = ["n", "r", "w"].map(|axis| cell(row, axis).parse::<u32>().expect("a number"));
        let guarantee = shown["guarantee"].as_str().expect("a text");
        assert_eq!(guarantee.contains("regular"), r + w > n, "{guarantee}");
        if r + w > n {
            let fresh = shown["rows"]["fresh.after"]["text"].as_str().expect("a text");
            assert!(fresh.starts_with("100% guaranteed") && !fresh.contains('['), "it needs no interval: {fresh}");
        }
        differences += usize::from(!shown["rows"]["get.latency.p50_ms"]["difference"].is_null());
    }
    // The page shows each selected setting's difference from the previous selection. If the first setting is already
    // selected when the page opens, it has no previous selection and shows no difference.
    let is_open = value(&seen["first"]) == number(cell(&rows[0], "setting"));
    assert_eq!(differences, rows.len() - usize::from(is_open), "each setting is compared with the one before");
    let differences = read_table(sweep_dir.join("differences.csv"));
    let is_pair = |row: &&BTreeMap<String, String>| {
        let expected = [("setting", "3"), ("versus", "2"), ("axis", "w"), ("metric", "put.latency.p50_ms")];
        expected.iter().all(|(column, value)| cell(row, column) == *value)
    };
    let pair = differences.iter().find(is_pair).expect("they differ in w only");
    assert_eq!(value(&seen["paired"]["value"]), number(cell(pair, "difference")));
    let label = seen["paired"]["text"].as_str().expect("a text");
    assert!(label.starts_with('+') && label.ends_with(']') && label.contains(" ms ["), "{label}");
    assert_eq!(seen["pinned"], "N=3 R=1 W=2");
    assert_eq!((&seen["also"], &seen["jumped"]), (&json!("also changes to N = 3"), &json!("N=3 R=3 W=1")));
    let fresh = read_table(sweep_dir.join("staleness.csv"));
    let time = |row: &BTreeMap<String, String>| cell(row, "after_ms").parse::<f64>().expect("a time");
    let latest = fresh.iter().map(time).fold(0.0, f64::max);
    let last = fresh.iter().find(|row| cell(row, "setting") == "0" && time(row) == latest);
    assert_eq!(
        value(&seen["last"]["value"]),
        last.map_or(Json::Null, |row| number(cell(row, "fresh"))),
        "{}",
        seen["last"]
    );
}

/// Returns one setting's latency from the picker and the table for each latency option, and the harm tiles.
const LATENCIES_AND_TILES_SCRIPT: &str = r##"
  const number = (place) => Number(document.querySelector(`${place} data`).value);
  document.querySelector("#with-failures:checked")?.click();
  const latency = [...document.querySelectorAll("#latency :is([value=before], [value=all], #with-failures)")].map((input) => {
    input.click();
    return [input.value, number('.meets tr[data-metric="get.latency.p50_ms"] .now-cell'), number('#settings tr.is-chosen td[data-metric="get.latency.p50_ms"]'), document.querySelector(".latency-kind").textContent];
  });
  const tile = (metric) => number(`.tile[data-metric="${metric}"]`);
  const first = [...document.querySelectorAll(".tile")].slice(0, 2).map((one) => one.dataset.metric);
  return { chosen: document.getElementById("chosen").value, latency, lost: tile("lost.writes"), failed: tile("failed"), first };
"##;

#[test]
#[ignore = "needs Chromium"]
fn page_numbers_match_result_files() {
    let folder = sweep_results();
    let (_, html) = report_page(folder.path());
    let seen = eval_in_page(&html, LATENCIES_AND_TILES_SCRIPT, &[]);
    let sweep_dir = folder.path().join("results/choice/sweep");
    let chosen = seen["chosen"].as_str().expect("a text");
    let find = |file: &str, column: &str, wanted: &[(&str, &str)]| {
        let rows = read_table(sweep_dir.join(file));
        let is_match = |row: &&BTreeMap<String, String>| {
            cell(row, "setting") == chosen && wanted.iter().all(|(name, value)| cell(row, name) == *value)
        };
        cell(rows.iter().find(is_match).expect("it is there"), column).parse::<f64>().expect("a number")
    };
    let succeeded = [("op", "get"), ("outcome", "ok"), ("quantile", "0.5")];
    let expected = [
        (
            "before",
            find("windows.csv", "pooled.get.latency_ok.p50_ms", &[("window", "before")]),
            "before the first fault",
        ),
        ("all", find("latency.csv", "latency_ms", &succeeded), "in the whole run"),
        ("on", find("summary.csv", "pooled.get.latency.p50_ms", &[]), "in the whole run"),
    ];
    assert_eq!(seen["latency"], json!(expected.map(|(kind, value, label)| json!([kind, value, value, label]))));
    assert_eq!(seen["first"], json!(["lost.writes", "failed"]), "what went wrong comes first");
    // Without a recommendation, the tiles show the worst setting. A sum over settings would describe none of them.
    let rows = read_table(sweep_dir.join("summary.csv"));
    for (tile, harm) in [("lost", "lost_writes"), ("failed", "failed_operations")] {
        let harm_value =
            |row, column: &str| cell(row, &format!("harms.{harm}.{column}")).parse::<f64>().expect("a number");
        let worst = rows
            .iter()
            .max_by(|a, b| harm_value(a, "fraction").total_cmp(&harm_value(b, "fraction")))
            .expect("there are some");
        assert_eq!(seen[tile].as_f64(), Some(harm_value(worst, "total")), "{tile}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn run_without_expectations_shows_phases_but_no_status() {
    let folder = run_scenario(
        r#"{ "version": 1, "name": "choice", "duration": "3s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "1200/s" } }, "mix": { "get": 1 } } ],
  "script": [ { "at": "1s", "for": "1s", "crash": { "nodes": "n2" } } ] }"#,
    );
    let script = r#"return [".status", '.tile[data-metric="get.latency_ok.p99_ms"] dt', '#key-numbers thead']
      .map((place) => document.querySelector(place)?.textContent ?? null);"#;
    assert_eq!(
        eval_in_page(&report_page(folder.path()).1, script, &[]),
        json!([null, "get P99", "faultsbeforeduringafter"])
    );
}

/// Returns the per-setting figures, verdicts and badge of a page, and the table that they must agree with.
const CONSISTENCY_SCRIPT: &str = r##"
  const number = (cell) => { const data = cell.querySelector("data"); return data && Number(data.value); };
  const all = (place, of) => [...document.querySelectorAll(place)].map(of);
  const text = (one) => one.textContent;
  const card = document.getElementById("figure-scorecard");
  return {
    percentile: all("#figure-scorecard svg > text", text).find((said) => /^P\d/.test(said)).split(" ")[0],
    card: [...card.querySelectorAll(".plot .row")].map((row) => [row.dataset.setting, text(row.querySelectorAll("text")[3])]),
    badge: text(document.querySelector(".status")), marks: all("#verdicts tbody [role=img]", (mark) => mark.getAttribute("aria-label")),
    cells: all("#figure-quorums .row", (cell) => [cell.dataset.setting, text(cell.querySelector("text"))]),
    values: all("#verdicts tbody tr", (row) => [text(row.children[1]), number(row)]),
    settings: all("#settings tbody tr", (row) => [row.dataset.setting, Object.fromEntries([...row.querySelectorAll("td[data-metric]")].map((cell) => [cell.dataset.metric, number(cell)]))]),
  };
"##;

#[test]
#[ignore = "needs Chromium"]
fn figures_tables_and_badge_agree() {
    let folder = sweep_results();
    let (_, html) = report_page(folder.path());
    let seen = eval_in_page(&html, CONSISTENCY_SCRIPT, &[]);
    let sweep_dir = folder.path().join("results/choice/sweep");
    let list = |name: &str| seen[name].as_array().expect("a list").clone();
    let settings = list("settings");
    let rows = read_table(sweep_dir.join("summary.csv"));
    let runs = read_table(sweep_dir.join("runs.csv"));
    // Settings without a stale read in any run show zero in both the grid and the table.
    let cells = list("cells");
    for row in &rows {
        let [setting, n, r, w] = ["setting", "n", "r", "w"].map(|column| cell(row, column));
        let setting_runs = runs.iter().filter(|run| cell(run, "setting") == setting);
        let stale: f64 = setting_runs.map(|run| cell(run, "stale.reads").parse::<f64>().expect("a number")).sum();
        let displayed = &cells.iter().find(|entry| entry[0] == *setting).expect("a cell each")[1];
        assert_eq!(displayed == "✓" || displayed == "0", stale == 0.0, "{n}/{r}/{w}: {stale} stale reads");
        let shown = settings.iter().find(|entry| entry[0] == *setting).expect("a row each");
        assert!(stale > 0.0 || shown[1]["stale.fraction"].as_f64() == Some(0.0), "{shown}");
    }
    // The figure at the top has the read latencies of the table below it.
    let percentile = seen["percentile"].as_str().expect("a text").to_lowercase().replace('.', "");
    let card = list("card");
    assert_eq!(card.len(), rows.len());
    for row in &card {
        let shown = settings.iter().find(|entry| entry[0] == row[0]).expect("a row each");
        let shown = shown[1][format!("get.latency.{percentile}_ms")].as_f64().expect("a column");
        let displayed = row[1].as_str().and_then(|text| text.strip_suffix(" ms")?.replace(',', "").parse::<f64>().ok());
        assert!(
            displayed.is_some_and(|displayed| (displayed - shown).abs() <= 0.01 * shown),
            "{row}: the table says {shown}"
        );
    }
    let name =
        |row: &BTreeMap<String, String>| ["n", "r", "w"].map(|axis| format!("{axis}={}", cell(row, axis))).join(" ");
    // An expectation's range starts at its lowest value over the seeds, and the badge is the worst verdict.
    let values = list("values");
    let lowest = values.iter().find(|entry| entry[0].as_str().is_some_and(|text| text.starts_with("get.latency.p50")));
    let row = rows.iter().find(|row| name(row) == "n=3 r=1 w=1").expect("it is there");
    let setting_runs = runs.iter().filter(|run| cell(run, "setting") == cell(row, "setting"));
    let expected =
        setting_runs.map(|run| cell(run, "get.latency.p50_ms").parse().unwrap()).fold(f64::INFINITY, f64::min);
    assert!((lowest.expect("a verdict")[1].as_f64().expect("a value") - expected).abs() < 1e-5);
    let is_broken = list("marks").contains(&json!("violated"));
    assert_eq!(seen["badge"].as_str().is_some_and(|badge| badge.contains("violated")), is_broken, "{}", seen["badge"]);
}

#[test]
#[ignore = "needs Chromium"]
fn clicking_grid_cell_selects_setting_in_curves() {
    let script = r##"
      document.querySelector('#figure-quorums [data-setting="0"]').dispatchEvent(new MouseEvent("click"));
      const places = (what) => [...document.querySelectorAll(`#figure-trade-off ${what}`)].map((one) => one.getAttribute("x"));
      return [document.getElementById("chosen").value, places(".chosen-ring"), places('[data-setting="0"] .row-back'),
        document.querySelector('#figure-trade-off [data-setting="0"] title').textContent];"##;
    let seen = eval_in_page(&report_page(sweep_results().path()).1, script, &[]);
    assert!(seen[0] == "0" && seen[1] == seen[2] && seen[1][1].is_string(), "a ring in each half: {seen}");
    assert!(seen[3].as_str().is_some_and(|tip| tip.starts_with("W=1 R=1\nStale reads, whole run")), "{seen}");
}

/// Returns the first figure, the position of the client results, and the headings above the expectations' cells.
const LAYOUT_SCRIPT: &str = r##"
  const figure = document.querySelector("figure");
  for (const toggle of document.querySelectorAll('#verdicts [aria-expanded="false"]')) toggle.click();
  const table = document.querySelector("#verdicts table");
  const heads = [...table.tHead.rows[0].cells];
  const under = (cell) => heads.find((head) => Math.abs(head.getBoundingClientRect().left - cell.getBoundingClientRect().left) < 1).textContent;
  const cells = [...document.querySelectorAll("#verdicts td")].filter((cell) => table.contains(cell));
  const headings = (is) => [...new Set(cells.filter(is).map(under))];
  const row = document.querySelector(".scorecard .row[data-setting]");
  if (row) row.dispatchEvent(new MouseEvent("click", { bubbles: true }));
  return {
    figure: figure.dataset.figure, top: document.getElementById("seen").getBoundingClientRect().top + scrollY, chosen: row && document.getElementById("chosen").value,
    values: headings((cell) => cell.querySelector("data")), settings: headings((cell) => /^N=\d/.test(cell.textContent)),
  };
"##;

#[test]
#[ignore = "needs Chromium"]
fn page_leads_with_client_results_and_aligns_cells_with_headings() {
    let sweep_layout = eval_in_page(&report_page(sweep_results().path()).1, LAYOUT_SCRIPT, &[]);
    assert_eq!((&sweep_layout["figure"], &sweep_layout["chosen"]), (&json!("scorecard"), &json!("0")));
    assert_eq!((&sweep_layout["values"], &sweep_layout["settings"]), (&json!(["value"]), &json!(["setting"])));
    let run = single_run_scenario().replacen('{', r#"{ "expect": [{ "metric": "get.count", "above": 0 }],"#, 1);
    let run_layout = eval_in_page(&report_page(run_scenario(&run).path()).1, LAYOUT_SCRIPT, &[]);
    assert_eq!(run_layout["figure"], "timeline");
    assert!([sweep_layout, run_layout].iter().all(|seen| seen["top"].as_f64().is_some_and(|top| top < 500.0)));
}

/// Clicks every value of each axis and every point of a chart, and returns the settings selected.
const SELECTION_SCRIPT: &str = r##"
  const chosen = () => Number(document.getElementById("chosen").value);
  const click = (axis) => [...document.querySelectorAll(`input[data-axis="${axis}"]`)].map(({ id }) => { document.getElementById(id).click(); return chosen(); });
  const points = document.querySelector("#figure-messages-foreground .series");
  const clicked = [...points.querySelectorAll("use")].map((mark) => {
    const { left, top, width, height } = mark.getBoundingClientRect();
    const at = { bubbles: true, button: 0, clientX: left + width / 2, clientY: top + height / 2 };
    for (const type of ["pointerdown", "pointerup"]) points.ownerSVGElement.dispatchEvent(new PointerEvent(type, at));
    return [chosen(), document.querySelectorAll(".chosen-ring").length > 0];
  });
  return { presets: click("preset"), r: click("r"), clicked };
"##;

#[test]
#[ignore = "needs Chromium"]
fn every_setting_is_selectable_by_button_and_chart() {
    let mut scenario = read_json("scenarios/presets.json");
    for (field, value) in [("warmup", "100ms"), ("duration", "1s"), ("settle", "1s")] {
        scenario[field] = json!(value);
    }
    (scenario["script"], scenario["show"]) = (json!([]), json!(null));
    scenario["expect"] = json!([{ "metric": "messages.foreground", "above": 0 }]);
    scenario["sweep"]["seeds"] = json!(1);
    scenario["clients"][0]["rate"] = json!("100/s");
    let folder = run_scenario(&scenario.to_string());
    let seen = eval_in_page(&report_page(folder.path()).1, SELECTION_SCRIPT, &[]);
    let settings: Vec<u64> = (0..9).collect();
    assert_eq!(seen["presets"], json!(settings));
    assert_eq!(seen["clicked"], json!(settings.iter().map(|setting| (setting, true)).collect::<Vec<_>>()));
    assert_eq!(seen["r"].as_array().map(Vec::len), Some(3), "also R = 1: {}", seen["r"]);
}

/// Hovers, toggles a series and zooms, by pointer and keyboard.
const CHARTS_SCRIPT: &str = r##"
  const charts = [...document.querySelectorAll("figure.chart:not(.scorecard)")];
  const drawn = charts.map((chart) => [chart.dataset.figure, chart.querySelectorAll(".plot .series > *").length]);
  const chart = charts.find((one) => one.dataset.figure === FIGURE);
  const root = () => chart.querySelector(".plot > svg");
  const ticks = () => [...root().querySelectorAll(":scope > .ticks > text")].map((tick) => tick.textContent).join(" ");
  const at = (type, x, y) => root().dispatchEvent(new PointerEvent(type, { bubbles: true, button: 0, clientX: x, clientY: y }));
  const tip = chart.querySelector(".tip");
  const mark = root().querySelector(".series polyline").getBoundingClientRect();
  const before = tip.hidden;
  at("pointermove", mark.left + mark.width / 2, mark.top + mark.height / 2);
  const hover = { before, hidden: tip.hidden, text: tip.textContent, inside: tip.getBoundingClientRect().left >= 0, cross: root().querySelectorAll(".cross path").length };
  at("pointerleave", 0, 0);
  const left = tip.hidden;
  root().focus();
  root().dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true, cancelable: true }));
  const keyed = { hidden: tip.hidden, said: document.getElementById("said").textContent };
  const entry = chart.querySelector(".entry");
  const name = entry.dataset.series;
  const count = () => [...root().querySelectorAll(".series")].filter((series) => series.dataset.series === name && series.getBoundingClientRect().width > 0).length;
  const series = [count()];
  entry.click(); series.push(count());
  const pressed = entry.getAttribute("aria-pressed");
  entry.click(); series.push(count());
  const axis = [ticks()];
  const box = root().getBoundingClientRect();
  const middle = box.top + box.height / 2;
  at("pointerdown", box.left + box.width * 0.4, middle);
  at("pointermove", box.left + box.width * 0.6, middle);
  at("pointerup", box.left + box.width * 0.6, middle);
  axis.push(ticks());
  root().dispatchEvent(new MouseEvent("dblclick", { bubbles: true })); axis.push(ticks());
  chart.querySelector(".tools button").click(); axis.push(ticks());
  chart.querySelector(".tools button:last-child").click(); axis.push(ticks());
  const sizes = { page: document.documentElement.scrollWidth, window: innerWidth };
  const dark = getComputedStyle(document.body).backgroundColor;
  const ink = getComputedStyle(document.body).color;
  const names = [...root().querySelectorAll(".series")].map((series) => series.dataset.series);
  const { label } = JSON.parse(root().querySelector(":scope > .ticks").dataset.axis);
  return { drawn, hover, left, keyed, names, label, series, pressed, axis, sizes, dark, ink };
"##;

fn exercise_charts(html: &str, figure: &str, options: &[&str]) -> Json {
    let seen = eval_in_page(html, &CHARTS_SCRIPT.replace("FIGURE", &json!(figure).to_string()), options);
    let drawn = seen["drawn"].as_array().expect("a list");
    assert_eq!(drawn.len(), html.matches("<figure class=\"chart\"").count());
    assert!(drawn.iter().all(|chart| chart[1].as_u64().is_some_and(|marks| marks > 0)), "{drawn:?}");
    assert_eq!(
        (&seen["hover"]["before"], &seen["hover"]["hidden"], &seen["left"]),
        (&json!(true), &json!(false), &json!(true))
    );
    assert_eq!(seen["hover"]["cross"], 1, "{seen}");
    assert_eq!(seen["keyed"]["hidden"], false);
    assert!(seen["keyed"]["said"].as_str().is_some_and(|text| text.contains("ms")), "{seen}");
    let series: Vec<u64> = seen["series"].as_array().into_iter().flatten().filter_map(Json::as_u64).collect();
    assert!(series[0] > 0 && series[1] == 0 && series[2] == series[0], "{seen}");
    assert_eq!(seen["pressed"], "false");
    let axis = seen["axis"].as_array().expect("a list");
    assert!(axis[1] != axis[0] && axis[2] == axis[0] && axis[3] != axis[0] && axis[4] == axis[0], "{axis:?}");
    assert!(
        seen["sizes"]["page"].as_u64() <= seen["sizes"]["window"].as_u64(),
        "nothing stands out: {}",
        seen["sizes"]
    );
    seen
}

#[test]
#[ignore = "needs Chromium"]
fn chart_tooltip_shows_series_and_label() {
    let folder = sweep_results();
    let (_, html) = report_page(folder.path());
    let seen = exercise_charts(&html, "latency-get", &[]);
    let tip = seen["hover"]["text"].as_str().expect("a text");
    let names = seen["names"].as_array().expect("a list");
    assert!(names.iter().any(|name| tip.contains(name.as_str().expect("a name"))), "{tip}");
    assert!(tip.contains(seen["label"].as_str().expect("a label")), "{tip}");
    assert_eq!((&seen["dark"], &seen["ink"]), (&json!("rgb(255, 255, 255)"), &json!("rgb(26, 29, 33)")));
}

#[test]
#[ignore = "needs Chromium"]
fn page_renders_in_dark_mode_at_phone_width() {
    let folder = run_scenario(&single_run_scenario());
    let (path, html) = report_page(folder.path());
    assert_eq!(path, folder.path().join("results/choice/run-1.html"));
    // 500 is this browser's minimum window width.
    let options = ["--blink-settings=preferredColorScheme=0", "--window-size=500,800"];
    let seen = exercise_charts(&html, "latency", &options);
    assert_eq!((&seen["dark"], &seen["ink"]), (&json!("rgb(20, 23, 26)"), &json!("rgb(232, 234, 237)")));
}

/// Returns the page's texts and original scenario, and the run's tables after sorting and filtering.
const TEXTS_SCRIPT: &str = r##"
  const number = (metric, place) => Number(document.querySelectorAll(`#numbers details tr[data-metric="${metric}"] td`)[place].querySelector("data").value);
  const header = [...document.querySelectorAll("#numbers thead")][0];
  const first = () => document.querySelector("#numbers tbody tr").dataset.metric;
  const order = [first()];
  header.querySelector("th:nth-child(1) button").click(); order.push(first());
  header.querySelector("th:nth-child(1) button").click(); order.push(first());
  const filter = document.getElementById("windows-filter");
  filter.value = "stale.reads"; filter.dispatchEvent(new Event("input"));
  const left = [...document.querySelectorAll("#numbers details:first-of-type tbody tr")].filter((row) => !row.hidden).map((row) => row.dataset.metric);
  return {
    lead: document.querySelector(".lead").textContent, title: document.title, bold: document.querySelectorAll("b:not(.tip b)").length,
    scenario: document.querySelector("#scenario pre").textContent, gets: number("get.count", 0), order, left,
    names: [...header.querySelectorAll("th")].map((th) => th.textContent), ids: [...document.querySelectorAll("[id]")].map((one) => one.id),
  };
"##;

#[test]
#[ignore = "needs Chromium"]
fn user_text_is_escaped_and_tables_sort_and_filter() {
    let folder = run_scenario(&single_run_scenario());
    let (_, html) = report_page(folder.path());
    let seen = eval_in_page(&html, TEXTS_SCRIPT, &[]);
    assert_eq!((&seen["lead"], &seen["bold"]), (&json!(MARKUP_INJECTION), &json!(0)));
    assert_eq!(seen["scenario"], read(folder.path().join("choice.json")));
    let summary: Json =
        serde_json::from_str(&read(folder.path().join("results/choice/run-1/summary.json"))).expect("JSON");
    assert_eq!(seen["gets"].as_f64(), summary["metrics"]["get.count"].as_f64());
    let mut metrics: Vec<&String> = summary["metrics"].as_object().expect("an object").keys().collect();
    metrics.sort();
    assert_eq!(seen["order"][1], *metrics[0]);
    assert!(seen["order"][2].as_str() > seen["order"][1].as_str());
    assert_eq!(seen["left"], json!(["stale.reads"]));
    assert!(seen["names"].as_array().is_some_and(|names| names.iter().any(|name| name == "down")), "{}", seen["names"]);
    let mut ids: Vec<&str> = seen["ids"].as_array().into_iter().flatten().filter_map(Json::as_str).collect();
    ids.sort_unstable();
    let count = ids.len();
    ids.dedup();
    assert_eq!(ids.len(), count, "an id is there once");
}
