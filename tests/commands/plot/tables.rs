//! Tests table files, and figure options stored in a scenario's `show` section.

#![allow(clippy::disallowed_methods, reason = "tests start a shell, LaTeX and Poppler")]

use serde_json::{Value as Json, json};

use super::publication::run_tool;
use super::trade_offs::{number, run_sweep};
use crate::common::{Folder, PROGRAM, folder, one_line, read};

const LABELS: [&str; 3] = ["50% a_b & c\\d", "[x]*{y}$#|λ--", "=1+1"];

/// Returns a sweep whose labels need escaping. With R = 1 a few reads are stale, and in most runs none.
fn special_label_scenario() -> Json {
    let points = LABELS.iter().zip(1..).map(|(label, r)| json!({ "label": label, "set": { "r": r } }));
    json!({ "version": 2, "duration": "2s", "cluster": { "nodes": 3, "replication": { "w": 1, "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "1ms" } } },
        "clients": [{ "name": "app", "rate": "400/s", "keys": 300 }],
        "script": [{ "name": "slow", "at": "1s", "for": "500ms", "slow": { "nodes": "n1", "network": 5 } },
            { "name": "down", "at": "1700ms", "for": "100ms", "crash": "n2" }],
        "sweep": { "seeds": 6, "axes": [{ "name": "read_level", "points": Vec::from_iter(points) }] } })
}

#[test]
#[ignore = "slow"]
fn table_files_match_summary_values() {
    let folder = run_sweep(&special_label_scenario());
    folder.run_ok("plot out --kind table");
    let (rows, summary) = (folder.table("figures/table.csv"), folder.json("out/summary.json"));
    for (setting, row) in rows.iter().enumerate() {
        for window in ["before", "during"] {
            let mut outcomes = summary["outcomes"].as_array().expect("a list").iter();
            let outcome =
                outcomes.find(|outcome| outcome["setting"] == setting && outcome["window"] == window).unwrap();
            let stored = outcome["operations"][0]["latencies_ms"][1].as_f64();
            let Some(exported) = row.get(&format!("get.latency_ok.p99_ms in {window}")) else {
                assert_eq!(window, "during", "{row:?}");
                continue;
            };
            assert!(stored.is_none_or(|stored| (exported.parse::<f64>().unwrap() - stored).abs() <= 1e-3 * stored));
        }
    }
    let [low, stale, high] =
        [".low", "", ".high"].map(|end| number(&rows[0], &format!("harms.stale_reads.fraction{end}")));
    assert!(0.0 < low && low < stale && stale < high, "{rows:?}");
    assert!(number(&rows[2], "harms.failed_operations.fraction in during") > 0.03, "R=3 needs all nodes: {rows:?}");
    assert_eq!(rows[2]["read_level"], "'=1+1");
    let markdown = folder.read("figures/table.md");
    assert!(
        markdown.contains("\n| 50% a\\_b \\& c\\\\d | ") && markdown.starts_with("| read\\_level | "),
        "{markdown}"
    );
    let table = markdown.split_once("\n\n").expect("a caption follows").0;
    assert!(folder.run_ok("sweep s.json -o again --format markdown").contains(table), "{table}");
}

#[test]
#[ignore = "needs pdflatex with booktabs, and pdftotext of Poppler"]
fn latex_compiles_the_tables_and_includes_a_figure() {
    let folder = run_sweep(&special_label_scenario());
    folder.run_ok("plot out -o wide.tex");
    folder.run_ok("plot out --y get.latency.mean --baseline read_level==1+1 --no-title -o bare.tex");
    folder.run_ok("plot out --y put.latency.mean --kind bars --width 84mm -o bars.pdf");
    folder.write(
        "paper.tex",
        r"\documentclass{article}\usepackage[T1]{fontenc}\usepackage{lmodern,booktabs,graphicx}
          \begin{document}\noindent\input{bare.tex}\par\includegraphics{bars.pdf}\input{wide.tex}\end{document}",
    );
    let log = run_tool(&folder, "pdflatex", &["-interaction=nonstopmode", "-halt-on-error", "paper.tex"]);
    assert!(!log.contains("Overfull") && !log.contains("Missing"), "{log}");
    let page = run_tool(&folder, "pdftotext", &["-layout", "paper.pdf", "-"]);
    let letters = page.replace(char::is_whitespace, "");
    for label in LABELS {
        assert!(letters.matches(&label.replace(' ', "")).count() >= 2, "{label}: {page}");
    }
    assert!(one_line(&page).contains("Mean latency of puts (ms)"), "{page}");
}

#[test]
#[cfg_attr(not(unix), ignore = "needs a shell")]
fn artifact_guide_figures_can_be_redrawn_from_results() {
    let page = read("docs/artifact.md");
    let blocks = page.split_once("<!-- file: hedging.json -->").expect("the recipe").1.split("```").skip(1);
    let blocks: Vec<&str> = blocks.step_by(2).filter_map(|block| Some(block.split_once('\n')?.1)).collect();
    let folder = folder(&[("hedging.json", &blocks[0].replace("\"seeds\": 8", "\"seeds\": 2"))]);
    run_tool(&folder, "bash", &["-ec", &blocks[1].replace("dynamo-sim", "\"$0\""), PROGRAM]);
    let files = folder.files("results/hedging/figures");
    let names = files.keys().map(String::as_str).collect::<Vec<_>>().join(" ");
    assert_eq!(
        names,
        "cost.pdf fault.pdf gain.pdf knee.pdf numbers.csv numbers.md numbers.tex percentiles.pdf tail.pdf"
    );
    // 84 mm are 238.1 pt.
    assert_eq!(files.values().filter(|file| String::from_utf8_lossy(file).contains("[0 0 238.1")).count(), 6);
    let reviewer = crate::common::folder(&[]);
    crate::common::copy(&folder.join("results/hedging/sweep"), &reviewer.join("results/hedging/sweep"));
    run_tool(&reviewer, "bash", &["-ec", &blocks[2].replace("dynamo-sim", "\"$0\""), PROGRAM]);
    crate::common::assert_same_files(&files, &reviewer.files("redrawn"));
}

fn folder_with_reference() -> Folder {
    let mut scenario = special_label_scenario();
    scenario["show"] = json!({ "figures": [{ "name": "tail", "y": "get.latency", "reference": { "file": "theory.csv" },
        "format": "csv", "width": "84mm", "no_title": true }] });
    folder(&[("s.json", &scenario.to_string()), ("theory.csv", "series,x,y\ntheory,1,10%\ntheory,9,90%\n")])
}

#[test]
#[ignore = "slow"]
fn reference_is_stored_and_editing_it_reuses_runs() {
    let folder = folder_with_reference();
    let ends = || {
        folder.assert_exit("plot out --figure tail", 0, &["tail: "]);
        let rows = folder.table("figures/tail.csv");
        rows.iter().filter(|row| row["series"] == "theory").map(|row| number(row, "x")).collect::<Vec<_>>()
    };
    folder.run_ok("sweep s.json -o out");
    assert_eq!(ends(), [1.0, 9.0]);
    folder.write("theory.csv", "series,x,y\ntheory,2,10%\ntheory,8,90%\n");
    folder.assert_exit("sweep s.json -o out", 0, &["reused 18 runs"]);
    std::fs::remove_file(folder.join("theory.csv")).expect("it is there");
    assert_eq!(ends(), [2.0, 8.0]);
    folder.run_ok("replay out");
    folder.run_ok("plot out --figure tail --width 5in -o wide/r.pdf");
    assert!(String::from_utf8_lossy(&folder.files("wide")["r.pdf"]).contains("[0 0 360"));
    folder.assert_refused("validate s.json", 2, "show.figures.0.reference");
}

#[test]
fn invalid_show_option_fails_validation() {
    let folder = folder_with_reference();
    for (set, message) in [
        ("width=84", "such as 84mm"),
        ("width=2mm", "between 50mm"),
        ("format=latex", "figures.0.format"),
        ("kind=pie", "figures.0.kind"),
        ("baseline={\"read_level\":\"none\"}", "figures.0.baseline"),
    ] {
        let mut scenario = folder.json("s.json");
        let (field, value) = set.split_once('=').expect("it has one");
        scenario["show"]["figures"][0][field] =
            if value.starts_with('{') { serde_json::from_str(value).expect("JSON") } else { json!(value) };
        folder.write("wrong.json", scenario.to_string());
        folder.assert_refused("validate wrong.json", 2, message);
    }
}
