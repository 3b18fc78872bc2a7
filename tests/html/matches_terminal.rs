//! Tests that a command's terminal output, `report --text` on its results, and its HTML page agree.

use serde_json::{Value as Json, json};

use super::browser::{embedded_data, eval_in_pages};
use crate::common::{Folder, copy, folder, one_line, status, text};

/// R = 1 gives stale reads, and W = 3 failures while the node is down.
pub const SMALL: &str = r#"{ "version": 1, "about": "A node is away.", "duration": "3s", "settle": "2s",
  "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict", "r": 1, "w": 1 } },
  "network": { "within_region": { "exponential": { "mean": "2ms" } } },
  "origins": { "network.within_region": "assumed", "cluster.storage": "given" },
  "clients": [ { "name": "app", "count": 4, "arrival": { "open": { "rate": "100/s" } }, "keys": { "uniform": { "count": 3 } },
    "mix": { "get": 0.5, "put": 0.5 } } ],
  "script": [ { "name": "away", "at": "1s", "for": "1s", "crash": { "nodes": "n2" } } ],
  "sweep": { "seeds": 2, "axes": [ { "name": "w", "path": "cluster.replication.w", "values": [1, 3] } ] } }"#;

pub const COMMANDS: [(&str, &str); 4] = [
    ("run", "run x.json --set sweep=null --seed 1"),
    ("sweep", "sweep x.json --show hints.created"),
    ("choice", "choose x.json --require ops.success>=50% --budget 5"),
    ("drills", "drill x.json none=1s node-down=3s --set cluster.replication.r=3"),
];

/// Returns the page's note about assumed delays, and asserts that it lists only `network.within_region`.
#[track_caller]
fn assumed_delays_note(html: &str) -> String {
    let note = embedded_data(html)["assumed_delays"].as_str().expect("the page has the note").to_string();
    assert!(note.ends_with(": network.within_region"), "{note}");
    note
}

/// Runs all `COMMANDS`, and returns the folder with their results and pages, and the output of each.
fn run_all_commands() -> (Folder, [String; 4]) {
    let folder = folder(&[("x.json", SMALL)]);
    let outputs = COMMANDS.map(|(name, command)| {
        let output = folder.run(&format!("{command} -j 1 -o {name}"));
        assert!([0, 3].contains(&status(&output)), "{command}: {}", text(&output.stderr));
        folder.run_ok(&format!("report {name} -o {name}.html"));
        text(&output.stdout)
    });
    (folder, outputs)
}

#[test]
fn reopened_results_and_page_match_terminal_output() {
    let (folder, outputs) = run_all_commands();
    for ((name, _), output) in COMMANDS.iter().zip(&outputs) {
        assert_eq!(*output, folder.run_ok(&format!("report {name} --text")));
        assert_eq!(crate::common::one_line(output).matches("assumed network delays").count(), 1, "{output}");
        assumed_delays_note(&folder.read(&format!("{name}.html")));
    }
    let page = embedded_data(&folder.read("drills.html"));
    assert_rows_are_printed(page["cases"]["rows"].as_array().expect("a list").iter().map(|row| &row[1]), &outputs[3]);
    assert_eq!(folder.json("run/summary.json")["origins"]["network.within_region"], "assumed");
    assert!(!folder.run_ok(&format!("{} --set network.within_region=1ms -o given", COMMANDS[0].1)).contains("assumed"));
}

#[track_caller]
fn assert_rows_are_printed<'a>(rows: impl ExactSizeIterator<Item = &'a Json>, output: &str) {
    assert_eq!(rows.len(), 2);
    for row in rows {
        let cells: Vec<&str> = row.as_array().expect("a list").iter().filter_map(Json::as_str).collect();
        assert!(output.lines().any(|line| one_line(line) == one_line(&cells.join(" "))), "{cells:?} in {output}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn page_key_numbers_match_terminal_output() {
    let (folder, outputs) = run_all_commands();
    let script = "const all = (selector) => [...document.querySelectorAll(selector)];
        return { tiles: Object.fromEntries(all('.tile').map((one) => [one.dataset.metric, (one.querySelector('data') ?? one.lastChild).textContent])),
          rows: all('#summary .cases tbody tr').map((row) => [...row.children].map((cell) => cell.textContent)),
          headline: document.querySelector('#headline, #findings')?.textContent,
          sections: all('main h2').map((one) => one.textContent), figures: all('#summary figure').length,
          text: all('header, main').map((one) => one.textContent).join(' ') };";
    let pages = eval_in_pages(&COMMANDS.map(|(name, _)| folder.read(&format!("{name}.html"))), script);
    let run = one_line(&outputs[0]);
    let [details, sweep, choice] =
        [0, 1, 2].map(|index| one_line(&folder.run_ok(&format!("report {} --text --details", COMMANDS[index].0))));
    for (page, output) in [(0, run), (3, one_line(&outputs[3]))] {
        assert!(
            output.replace('`', "").contains(pages[page]["headline"].as_str().expect("the page begins with it")),
            "{output}"
        );
    }
    let tile = |page: usize, metric: &str| pages[page]["tiles"][metric].as_str().expect("there is a tile").to_string();
    let harm_headings = "total runs affected rate 95 % interval";
    for (output, expected) in [
        (&details, format!("stale reads {} (", tile(0, "stale.reads"))),
        (&details, format!("lost writes {} ", tile(0, "lost.writes"))),
        (&details, format!("{} read repairs ", tile(0, "read_repair.total.writes"))),
        (&sweep, format!("W=1 {} 2 of 2 ", tile(1, "stale.reads"))),
        (&sweep, format!("W=3 {} 2 of 2 ", tile(1, "failed"))),
        (&choice, format!("stale reads {harm_headings} #0 N=3 R=1 W=1 {} ", tile(2, "stale.reads"))),
    ] {
        assert!(output.contains(&expected), "{expected} in {output}");
    }
    assert_rows_are_printed(pages[3]["rows"].as_array().expect("a list").iter(), &outputs[3]);
    assert_eq!(
        [&pages[3]["sections"], &pages[3]["figures"]],
        [&json!(["Results", "Assumptions", "Provenance"]), &json!(1)]
    );
    let note = assumed_delays_note(&folder.read("run.html"));
    assert!(pages.iter().all(|page| page["text"].as_str().is_some_and(|text| text.contains(&note))));
}

/// The expected lines are those that release 46b460d printed when it wrote these results.
#[test]
fn results_without_stored_tables_are_still_shown() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("46b460d"), folder.path());
    for (name, expected) in [
        ("run", "n2 is down from 500 ms to 800 ms"),
        ("sweep", "stale reads"),
        ("choose", "get.latency.p50 < 5 ms 2.16 ms [1.9 ms, 2.4 ms]"),
        ("drill", "node-pause n3 2 s 0 0 – 1,700 1,900 <1 s"),
    ] {
        folder.assert_exit(&format!("report {name} --text"), 0, &[expected]);
    }
    folder.run_ok("report drill -o drill.html");
    assert_eq!(embedded_data(&folder.read("drill.html"))["cases"]["rows"][2][1][5], "1,700");
}
