//! Tests that terminal output, figures, pages, bounds, rankings and `compare` all read a metric from the same cell.

use serde_json::Value as Json;

use crate::common::{Folder, assert_has_all, copy_fixtures, has_line, run, text};

fn answer(folder: &Folder, command: &str) -> Json {
    folder.run(&format!("{command} -o answer --force"));
    folder.json("answer/summary.json")["answer"].clone()
}

/// Returns the setting names in ranked order.
fn ranked_names(answer: &Json) -> Vec<&str> {
    answer["settings"].as_array().unwrap().iter().map(|setting| setting["name"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "slow"]
fn setting_without_events_ranks_as_zero() {
    let folder = copy_fixtures(&["numbers"]);
    // With N=3 and W=1, only R=3 makes the quorums overlap, so only that setting has no stale read.
    let by_age = answer(&folder, "sweep age.json --require ops.success>=99% --by stale.age.max");
    assert!(by_age["statement"].as_str().unwrap().starts_with("N=3 R=3 W=1 has the lowest"), "{by_age}");
    let by_repairs = answer(&folder, "sweep off.json --require ops.success>=90% --by read_repair.writes");
    assert!(ranked_names(&by_repairs)[..2].iter().all(|name| name.contains("read_repair=off")), "{by_repairs}");
}

#[test]
#[ignore = "slow"]
fn bound_on_absent_events_is_checked_as_zero_count() {
    let folder = copy_fixtures(&["numbers"]);
    let chosen = folder.assert_exit(
        "choose age.json --require stale.age.max<1ms",
        0,
        &["N=3 R=3 W=1", "configuration rules out"],
    );
    assert!(!chosen.contains("ndecided"), "{chosen}");
    for (bound, with_off) in [("read_repair.writes<=0", "meets"), ("read_repair.writes>=1", "fails")] {
        let found = answer(&folder, &format!("sweep off.json --require {bound}"));
        let off = found["settings"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|setting| setting["name"].to_string().contains("repair=off"));
        assert_eq!(off.map(|setting| &setting["fit"]).collect::<Vec<_>>(), [with_off; 2], "{found}");
    }
}

#[test]
#[ignore = "slow"]
fn ranking_with_too_few_samples_has_no_winner() {
    let folder = copy_fixtures(&["numbers"]);
    // Five seeds have 5 × 2 s × 280 = 2,800 gets, and P99.9 needs 10,000.
    let found = answer(&folder, "sweep age.json --require ops.success>=99% --by get.latency.p999");
    assert_eq!(found["best"], Json::Array(Vec::new()), "{found}");
    assert_has_all(found["statement"].as_str().unwrap(), &["too few samples", "get.latency.p999"]);
    // `choose` first runs each candidate with as many seeds as the ranking needs.
    let chosen = answer(&folder, "choose age.json --require ops.success>=99% --by get.latency.p999 --budget 20");
    assert!(chosen["statement"].as_str().unwrap().starts_with("N=3 R=1 W=1 has the lowest"), "{chosen}");
    assert!(chosen["settings"].as_array().unwrap().iter().all(|setting| setting["seeds"] == 20), "{chosen}");
}

/// Splits a line into cells, which are separated by at least two spaces.
fn split_cells(line: &str) -> Vec<&str> {
    line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect()
}

fn wide_output(folder: &Folder, command: &str) -> String {
    text(&folder.command(command).env("COLUMNS", "300").output().unwrap().stdout)
}

#[test]
#[ignore = "slow"]
fn compare_values_match_tables() {
    let folder = copy_fixtures(&["numbers"]);
    let tables = ["old", "new"].map(|side| {
        folder.run_ok(&format!("sweep compare-{side}.json --show siblings.p90 --show recovered.after -o {side}"));
        let columns = folder.json(&format!("{side}/summary.json"))["columns"].clone();
        move |path: &str| {
            columns.as_array().unwrap().iter().find(|column| column["of"] == path).unwrap()["cells"][0]["value"]
                .as_f64()
        }
    });
    let changes: Json = serde_json::from_str(&wide_output(&folder, "compare old new --format json")).unwrap();
    let rows: Vec<_> = ["rows", "also_changed"].iter().flat_map(|list| changes[list].as_array().unwrap()).collect();
    for (measure, metric) in [("recovered after", "recovered.after"), ("siblings.p90", "siblings.p90")] {
        let row =
            rows.iter().find(|row| row["measure"] == measure).unwrap_or_else(|| panic!("no {measure}: {changes}"));
        for (side, table) in ["old", "new"].into_iter().zip(&tables) {
            assert!((row[side].as_f64().unwrap() - table(metric).unwrap()).abs() < 1e-3, "{row}: {:?}", table(metric));
        }
    }
}

#[test]
#[ignore = "slow"]
fn compare_treats_percentile_reached_by_failures_as_worse() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("run hedge.json --seeds 31..40 -o hedged");
    folder.run_ok("run hedge.json --seeds 31..40 --set cluster.reads.hedge=never -o plain");
    let row = |command: &str| {
        let table = wide_output(&folder, &format!("{command} --format markdown"));
        let line = table.lines().find(|line| line.starts_with("| get P99 |")).unwrap_or_else(|| panic!("{table}"));
        line.split('|').skip(1).map(|cell| cell.trim().to_owned()).collect::<Vec<_>>()
    };
    let (forward, reverse) = (row("compare hedged plain"), row("compare plain hedged"));
    assert!(forward[2].ends_with("% fail") && forward[3].contains("worse; too many failures"), "{forward:?}");
    assert!(reverse[1] == forward[2] && reverse[3].contains("better"), "{reverse:?}");
}

#[test]
fn compare_matches_tables_for_percentile_shifted_by_failures() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("sweep rw.json --seeds 5 --set sweep.axes={} --set r=3 --set script=[] -o old");
    folder.run_ok("sweep rw.json --seeds 5 --set sweep.axes={} --set r=3 --show get.latency.p50 -o new");
    let columns = folder.json("new/summary.json")["columns"].as_array().unwrap().clone();
    let median = columns.iter().find(|column| column["asked"] == true).unwrap()["cells"][0]["value"].as_f64().unwrap();
    let changes: Json = serde_json::from_str(&wide_output(&folder, "compare old new --format json")).unwrap();
    let row = changes["rows"].as_array().unwrap().iter().find(|row| row["measure"] == "get P50").unwrap();
    assert!((row["new"].as_f64().unwrap() - median).abs() < 1e-3, "{row}: {median}");
}

#[test]
#[ignore = "slow"]
fn all_fault_phases_use_same_percentile() {
    let folder = copy_fixtures(&["numbers"]);
    // Three seeds have 3 × 3 s × 100 = 900 gets before the fault, and P99 needs 1,000.
    let screen = folder.run_ok("sweep rw.json -o rw");
    let (phases, _) = screen.split_once("whole run").expect("the whole run has enough gets for P99");
    assert_eq!([phases.matches("get P50").count(), phases.matches("get P99").count()], [3, 1], "{screen}");
    folder.run_ok("plot rw --figure fault-trade-off -o figure.svg");
    assert!(folder.read("figure.svg").contains("Read latency, P50 (ms)"));
}

#[test]
#[ignore = "slow"]
fn zero_names_its_runs_unless_guaranteed() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("sweep rw.json -o rw");
    folder.run_ok("plot rw --y stale.fraction --baseline r=1 --where w=1 --kind table -o ratios.md");
    let table = folder.read("ratios.md");
    assert!(table.contains("| 3 | never | 0 |"), "{table}");
    for options in ["--x r --by w", "--x r --by w --window before", "--x r --by w --kind heatmap"] {
        folder.run_ok(&format!("plot rw --y stale.fraction {options} -o zeros.svg"));
        assert!(folder.read("zeros.svg").contains("no occurrence in 3 runs"), "{options}");
    }
}

/// Returns whether `found` is the text `wanted`, optionally followed by a unit or a remark.
fn matches_cell(found: &str, wanted: &str) -> bool {
    found.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with(" ms") || rest.starts_with(" ("))
}

/// Returns the contents of an SVG's text elements.
fn svg_texts(svg: &str) -> Vec<String> {
    svg.split("</text>").map(|before| before.rsplit('>').next().unwrap().replace('\u{a0}', " ")).collect()
}

/// `cells.csv` lists the expected text of each metric that `cells.json` shows. The Python tests read these two files as
/// well, and the tests in `tests/html` check the page in a browser.
#[test]
#[ignore = "slow"]
fn each_cell_kind_has_same_text_in_all_views() {
    let folder = copy_fixtures(&["numbers"]);
    let sweep = "sweep cells.json --axis cluster.hints=on,off --axis cluster.ring.random_tokens.per_node=8,16";
    let screen = wide_output(&folder, &format!("{sweep} -o new"));
    let rows = screen.lines().filter(|line| line.split_whitespace().take(2).eq(["on", "8"]));
    let mut on_screen: Vec<_> =
        rows.flat_map(|line| split_cells(line).split_off(2)).filter(|cell| *cell != "all").collect();
    // The harm columns follow the metrics requested by `show`.
    on_screen.truncate(folder.table("cells.csv").len());
    let report = wide_output(&folder, &format!("{sweep} --format markdown"));
    let in_report: Vec<_> =
        report.lines().find(|line| line.starts_with("| on | 8 |")).expect(&report).split(" | ").skip(2).collect();
    folder.run_ok("report new -o page.html");
    let page = crate::html::browser::embedded_data(&folder.read("page.html"));
    let plot = |metric: &str, kind: &str, file: &str| {
        let options = ["plot", "new", "--y", metric, "--kind", kind, "-o", file, "--text"];
        let output = run(&options[..if kind == "table" { 8 } else { 9 }], folder.path());
        assert!(output.status.success(), "{metric} as {kind}: {}", text(&output.stderr));
        folder.read(file)
    };
    for (index, row) in folder.table("cells.csv").iter().enumerate() {
        let (metric, wanted) = (&row["number"], &row["text"]);
        let (table, cell) = (plot(metric, "table", "table.md"), &page["asked"][index]["cells"][0]);
        let in_table =
            table.lines().find(|line| line.starts_with("| on | 8 |")).expect(&table).split(" | ").nth(2).unwrap();
        let on_page = cell["text"].as_str().map_or_else(|| cell[0].to_string(), String::from);
        let views =
            [("screen", on_screen[index]), ("CI report", in_report[index]), ("table", in_table), ("page", &on_page)];
        for (view, found) in views {
            assert!(
                matches_cell(found.trim_end_matches([' ', '|']), wanted),
                "{metric} in the {view} is {found}, not {wanted}"
            );
        }
        assert!(
            plot(metric, "table", "table.tex").contains(wanted.trim_start_matches("≥ ").replace('%', "\\%").as_str())
        );
        assert!(
            svg_texts(&plot(metric, "heatmap", "map.svg")).iter().any(|found| matches_cell(found, wanted)),
            "{metric}"
        );
    }
}

#[test]
fn compare_uses_same_cell_texts() {
    let folder = copy_fixtures(&["numbers"]);
    // Reads repair the node after its pause, and find it stale.
    let pause = r#"script.down={"name":"down","at":"500ms","for":"600ms","pause":"n3"}"#;
    folder.run_ok(&format!(
        "sweep cells.json --set cluster.read_repair=on --set r=1 --set clients.app.mix.put=1 --set {pause} -o old"
    ));
    folder.run_ok("sweep cells.json -o new");
    let screen = wide_output(&folder, "compare old new --details");
    let cells: Vec<_> = screen.lines().flat_map(split_cells).collect();
    for row in folder.table("cells.csv") {
        let is_in_a_note = row["text"] == "too few" && has_line(&screen, &["note", "too few", "get P99"]);
        assert!(
            is_in_a_note || cells.iter().any(|found| matches_cell(found, &row["text"])),
            "{}: {screen}",
            row["kind"]
        );
    }
}
