//! Tests that equally labeled numbers, mainly percentiles, agree in the terminal, Markdown and HTML output.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::json;

use super::browser::{eval_in_page, eval_in_pages};
use crate::common::{copy_fixtures, folder, one_line, root, text};

/// Timeouts are far above all delays, so a percentile with failures is far from one without.
fn scenarios() -> impl Strategy<Value = String> {
    let faults = prop::sample::select(vec![
        ("crash", json!({ "nodes": "n2", "silent": true })),
        ("cut", json!({ "between": [["n1"], ["n2", "n3"]] })),
        ("link", json!({ "from": "n3", "to": ["n1", "n2"], "extra": "40ms" })),
    ]);
    (faults, 1..4, 1..4, 200..700).prop_map(|((kind, fault), delay, w, at)| {
        json!({ "version": 1, "duration": "1500ms",
            "cluster": { "nodes": 3, "versioning": "dotted", "replication": { "quorum": "strict", "w": w } },
            "network": { "within_region": { "exponential": { "mean": format!("{delay}ms") } } },
            "clients": [{ "name": "app", "arrival": { "open": { "rate": "2500/s" } }, "mix": { "get": 0.8, "put": 0.2 } }],
            "script": [{ "name": "x", "at": format!("{at}ms"), "for": "500ms", kind: fault }],
            "sweep": { "seeds": 2, "axes": [{ "name": "r", "path": "cluster.replication.r", "values": [1, 3] }] } })
        .to_string()
    })
}

/// Returns each number of a page with its labels, for every position of the latency switches.
const NUMBERS_SCRIPT: &str = r##"
  const all = (selector, root = document) => [...root.querySelectorAll(selector)];
  const found = [];
  const add = (words, place) => found.push([words, place.querySelector("data")?.value ?? (/% fail$/.test(place.textContent) ? place.textContent : "")]);
  const table = (id, words) => all(`${id} tbody tr`).forEach((row) => [...row.children].forEach((cell, at) =>
    add(`${words(row)} ${all(`${id} thead th`)[at].textContent}`, cell)));
  all(".tile").forEach((tile) => add(tile.firstChild.textContent, tile));
  table("#key-numbers", (row) => row.firstChild.textContent);
  for (const input of all("#latency [type=radio]").flatMap((one) => [one, document.getElementById("with-failures")])) {
    input.click();
    const when = document.querySelector(".latency-kind").textContent;
    table("#settings", (row) => `#${row.dataset.setting} ${when}`);
    all(".meets .now-cell").forEach((cell) => add(`#${document.getElementById("chosen").value} ${when} ${cell.previousSibling.textContent}`, cell));
  }
  return found;
"##;

const PHASES: [&str; 5] = ["before", "during", "n2 down", "after", "whole run"];

/// Returns each table cell of a text with its row and column labels. Numbers are right-aligned with their headings.
fn labeled_cells(text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for table in text.split("\n\n") {
        let mut headings: BTreeMap<usize, String> = BTreeMap::new();
        let (mut op, mut row, mut phases, mut is_numbered) = ("", "", Vec::new(), false);
        let mut block = "";
        for line in table.lines() {
            let mut cells: Vec<_> =
                line.split("  ").map(str::trim).filter(|cell| !["", "✓", "✗", "?"].contains(cell)).collect();
            let end = |cell: &str| line[..cell.as_ptr() as usize - line.as_ptr() as usize + cell.len()].chars().count();
            let is_heading = row.is_empty() && !cells.iter().any(|cell| cell.replace(',', "").parse::<f64>().is_ok());
            // A sweep names the phase before the first setting of each block.
            if !is_heading
                && cells.len() > 1
                && ["0", "1", "all 2 settings"].contains(&cells[1])
                && PHASES.contains(&cells[0])
            {
                block = cells.remove(0);
            }
            // The rows of operations belong to the phase above them.
            if !is_heading && cells.len() > 1 && !["get", "put", "with failures"].contains(&cells[0]) {
                row = cells[0];
            }
            is_numbered |= is_heading && cells.first() == Some(&"#");
            for cell in &cells {
                if is_heading && cell.contains('─') {
                    phases.push((end(cell) - cell.chars().count()..=end(cell), *cell));
                    continue;
                }
                op = ["get", "put"].into_iter().find(|op| cell.starts_with(op)).unwrap_or(op);
                let heading = headings.entry(end(cell)).or_default();
                if is_heading {
                    *heading += &format!(" {op} {cell}");
                } else {
                    // Only the detailed output numbers the settings. Elsewhere they are identified by R.
                    let by_r =
                        ["1", "3"].iter().position(|r| *r == row).map_or(String::new(), |index| index.to_string());
                    let setting = if is_numbered { row } else { &by_r };
                    let phase =
                        phases.iter().find(|(span, _)| span.contains(&end(cell))).map_or(block, |(_, name)| name);
                    let words = format!("{phase} {heading} {op} #{setting} {row} {}", cells[0]);
                    found.push((words.replace("n2 down", "during"), cell.replace(',', "")));
                }
            }
        }
    }
    found
}

/// Normalizes the labels of a percentile, or returns `None` if they name none.
fn canonical_label(words: &str) -> Option<String> {
    let words = words.to_lowercase().replace(',', "");
    let any = |wanted: &[&str]| words.split(' ').find(|word| wanted.contains(word));
    let rest = [any(&["#0", "#1"]), any(&["before", "during", "after", "from"]), any(&["failures"]), any(&["median"])];
    let rest = rest.map(Option::unwrap_or_default).join(" ");
    Some(one_line(&format!("{} {} {rest}", any(&["get", "put"])?, any(&["p50", "p99", "p99.9"])?)))
}

#[test]
#[ignore = "needs Chromium"]
fn percentiles_agree_in_terminal_markdown_and_html() {
    let (mut runner, mut texts, mut pages) = (TestRunner::deterministic(), Vec::new(), Vec::new());
    for options in ["", "--require get.latency.p50<1s", "--show get.latency.p50", ""] {
        let scenario = scenarios().new_tree(&mut runner).expect("it can be drawn").current();
        for command in ["run x.json --set sweep=null".into(), format!("sweep x.json {options}")] {
            let dir = folder(&[("x.json", &scenario)]);
            let markdown = format!("{} -o out --format markdown", command.trim_end());
            let views = [&markdown, "report out --text", "report out --text --details"];
            texts.push(views.map(|view| text(&dir.run(view).stdout)));
            dir.run_ok("report out -o out.html");
            pages.push(dir.read("out.html"));
        }
    }
    let mut has_failures = false;
    for (texts, page) in texts.iter().zip(eval_in_pages(&pages, NUMBERS_SCRIPT)) {
        has_failures |= page.as_array().unwrap().iter().any(|pair| {
            pair[0].as_str().unwrap().contains("failures") && pair[1].as_str().unwrap().ends_with("% fail")
        });
        let views = texts.iter().map(|text| labeled_cells(text)).chain([serde_json::from_value(page).expect("pairs")]);
        let mut labels: BTreeMap<String, Vec<(usize, f64)>> = BTreeMap::new();
        for (view, numbers) in views.enumerate() {
            for (label, value) in
                numbers.iter().filter_map(|(words, value)| canonical_label(words).zip(value.parse().ok()))
            {
                labels.entry(label).or_default().push((view, value));
            }
        }
        for (label, values) in &labels {
            // The terminal shows three significant digits.
            let agrees = |value: f64| value == values[0].1 || (value / values[0].1 - 1.0).abs() <= 0.005;
            assert!(values.iter().all(|(_, value)| agrees(*value)), "{label}: {values:?}\n{}", texts[2]);
        }
        let everywhere =
            labels.values().filter(|entries| BTreeSet::from_iter(entries.iter().map(|entry| entry.0)).len() == 4);
        assert!(everywhere.count() >= 2, "{labels:?}\n{}", texts[1]);
    }
    assert!(has_failures, "no draw tells the two kinds of percentiles apart");
}

#[test]
#[ignore = "needs Chromium"]
fn page_opens_on_the_compared_window_and_counts_divergent_keys() {
    let dir = folder(&[]);
    crate::common::copy(&root().join("tests/data/headlines"), dir.path());
    dir.run_ok("run a1.json --set sweep=null --set cluster.replication.quorum=strict -o run");
    dir.run_ok("sweep grey.json --seeds 1 -o sweep");
    let pages = ["run", "sweep"].map(|name| {
        dir.run_ok(&format!("report {name} -o out.html"));
        dir.read("out.html")
    });
    let script = r#"return document.querySelector('#replicas, .latency-kind').textContent.replaceAll(",", "");"#;
    let (seen, run) = (eval_in_pages(&pages, script), dir.json("run/summary.json"));
    let left = format!("{} keys", run["metrics"]["sync.keys_behind"]);
    assert!(seen[0].to_string().contains(&left) && pages[0].contains(r#"data-series="all operations""#), "{}", seen[0]);
    assert_eq!(seen[1], "before the first fault");
}

#[test]
#[ignore = "needs Chromium"]
fn every_cell_kind_matches_terminal_text() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("sweep cells.json --axis cluster.hints=on,off -o new");
    folder.run_ok("report new -o page.html");
    let script = "return Object.fromEntries([...document.querySelectorAll('[data-asked]')].map((cell) => [cell.dataset.asked, cell.textContent]));";
    let cells = eval_in_page(&folder.read("page.html"), script, &[]);
    for row in folder.table("cells.csv") {
        assert!(cells[&row["number"]].as_str().is_some_and(|text| text.starts_with(&row["text"])), "{row:?}: {cells}");
    }
}
