//! Checks `results/reference/ledger.md`, which lists every claim in `docs/claims.json` with the results of its
//! scenarios. `scripts/reference.sh ledger` regenerates the page. The quicker checks are in
//! `tests/validation/claims.rs`.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::process::Command;

use serde_json::Value as Json;

use crate::common::{assert_golden, folder, is_updating_golden, read, search_size, tested_program, text};

const PAGE: &str = "results/reference/ledger.md";

/// Long scenarios whose expectations also hold with fewer seeds, and the reduced seed counts.
const FEWER_SEEDS: [(&str, &str); 5] = [
    ("scenarios/ablations.json", "1"),
    ("scenarios/black-friday.json", "1"),
    ("scenarios/e1-set-under-partition.json", "10"),
    ("scenarios/gossip-rounds.json", "10"),
    ("scenarios/lww-skew.json", "200"),
];

fn shortened_scenarios() -> &'static [(&'static str, &'static str)] {
    if is_updating_golden() { &[] } else { search_size(&FEWER_SEEDS[..], &[]) }
}

/// Returns the lines of the page, without the results of the shortened scenarios.
fn comparable_lines(page: &str) -> Vec<&str> {
    let mut lines = Vec::new();
    let mut is_shortened = false;
    for line in page.lines() {
        let is_detail = line.starts_with("  ");
        if !is_detail {
            is_shortened = shortened_scenarios().iter().any(|(path, _)| line == format!("- `{path}`"));
        }
        if !(is_detail && is_shortened) {
            lines.push(line);
        }
    }
    lines
}

/// Claim ID prefixes and their section titles.
const SECTIONS: [(&str, &str); 8] = [
    ("A", "Interface, requirements, goals"),
    ("B", "Ring, partitions, placement"),
    ("C", "Coordinators and routing"),
    ("Q", "Quorums, latency, settings"),
    ("V", "Versions and conflicts"),
    ("H", "Hints, anti-entropy, read repair"),
    ("G", "Membership, gossip, failure detection"),
    ("M", "The system as a whole"),
];

/// One entry of `docs/claims.json`.
struct Claim {
    id: String,
    claim: String,
    source: String,
    verdict: String,
    reason: String,
    evidence: Vec<String>,
}

fn load_claims() -> Vec<Claim> {
    let ledger: Json = serde_json::from_str(include_str!("../../docs/claims.json")).expect("it is JSON");
    let text = |row: &Json, field: &str| row[field].as_str().expect("a text").to_string();
    let rows = ledger.as_array().expect("a list of claims").iter();
    rows.map(|row| Claim {
        id: text(row, "id"),
        claim: text(row, "claim"),
        source: text(row, "where"),
        verdict: text(row, "verdict"),
        reason: text(row, "because"),
        evidence: row["by"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|by| by.as_str().expect("a path").to_string())
            .collect(),
    })
    .collect()
}

/// The results of running a scenario.
struct SimulatedRun {
    status: Option<i32>,
    expect: Vec<Json>,
    /// Settings of a sweep.
    settings: Vec<Json>,
    /// Number of script steps whose expectations held.
    steps: usize,
    /// For a counterexample, the message diagram of its first setting, if it is small enough to draw.
    diagram: Option<Vec<u8>>,
}

fn program() -> Command {
    Command::new(tested_program())
}

/// Returns the file name of a scenario's diagram, which is stored next to the page.
fn diagram_file_name(path: &str) -> String {
    let file = path.rsplit('/').next().unwrap_or(path);
    file.replace(".json", ".svg")
}

fn render_diagram(path: &str) -> Option<Vec<u8>> {
    let arguments = ["trace", path, "--setting", "0", "--format", "svg", "--no-title"];
    let draw = || program().args(arguments).output().expect("the program can be started");
    let drawn = diagram_file_name(path).starts_with("ce-").then(draw)?;
    drawn.status.success().then_some(drawn.stdout)
}

fn simulate(path: &str) -> SimulatedRun {
    let out = folder(&[]);
    let mut command = program();
    command.args(["run", path, "--format", "json", "--out"]).arg(out.path().join("results"));
    if let Some((_, seeds)) = shortened_scenarios().iter().find(|(shortened, _)| *shortened == path) {
        command.args(["--seeds", seeds]);
    }
    let run = command.output().expect("the program can be started");
    let stderr = String::from_utf8_lossy(&run.stderr);
    let summary: Json = serde_json::from_slice(&run.stdout).unwrap_or_else(|error| panic!("{path}: {error}: {stderr}"));
    let list = |name: &str| summary[name].as_array().cloned().unwrap_or_default();
    SimulatedRun {
        status: run.status.code(),
        expect: list("expect"),
        settings: list("settings"),
        steps: list("steps").iter().filter(|step| step["held"] == true).count(),
        diagram: render_diagram(path),
    }
}

/// Formats a number for display, with fewer decimals for larger values.
fn format_number(value: &Json) -> String {
    match value.as_f64() {
        None => String::new(),
        Some(value) if value == value.trunc() && value.abs() < 1e15 => format!("{value}"),
        Some(value) if value.abs() >= 100.0 => format!("{value:.0}"),
        Some(value) if value.abs() >= 1.0 => format!("{value:.2}"),
        Some(value) if value.abs() >= 0.001 => format!("{value:.4}"),
        Some(value) => format!("{value:.1e}"),
    }
}

/// Returns the axis values of a sweep's setting, such as `w=2`, or an empty string for a single run.
fn setting_label(simulated: &SimulatedRun, number: &Json) -> String {
    let setting = simulated.settings.iter().find(|setting| setting["setting"] == *number);
    let values = setting.and_then(|setting| setting["values"].as_object()).into_iter().flatten();
    values.map(|(axis, value)| format!("{axis}={}", value.as_str().unwrap_or_default())).collect::<Vec<_>>().join(" ")
}

/// Returns one line for each distinct expectation of a claim, with its value in each setting.
fn expectation_lines(id: &str, simulated: &SimulatedRun) -> Vec<String> {
    const SHOWN: usize = 8;
    let mut texts: Vec<(String, Vec<String>)> = Vec::new();
    for expectation in simulated.expect.iter().filter(|expectation| expectation["claim"] == id) {
        let text = expectation["text"].as_str().unwrap_or_default().to_string();
        let (value, setting) =
            (format_number(&expectation["value"]), setting_label(simulated, &expectation["setting"]));
        let value = if value.is_empty() || setting.is_empty() { value } else { format!("{value} ({setting})") };
        match texts.iter_mut().find(|(known, _)| *known == text) {
            Some((_, values)) => values.push(value),
            None => texts.push((text, vec![value])),
        }
    }
    let line = |(text, mut values): (String, Vec<String>)| {
        values.retain(|value| !value.is_empty());
        let more = values.len().saturating_sub(SHOWN);
        values.truncate(SHOWN);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        if values.is_empty() { text } else { format!("{text}: {}{more}", values.join(", ")) }
    };
    texts.into_iter().map(line).collect()
}

const PREFACE: &str = "\
# The ledger of claims

These are common claims about Amazon's Dynamo, as overviews, tutorials and interview guides make them. Some contradict each other,
or the paper: DeCandia et al., “Dynamo: Amazon's Highly Available Key-value Store”, SOSP 2007.
Each claim is put to the test: a scenario plays it with the whole protocol, or a
test computes it where it is arithmetic, and the row says what came out. One (G8) is a matter of words.

- **holds**: it was so in every run.
- **holds if**: it is so under a condition, which stands below; most runs show it with the condition and without.
- **fails**: it is not so, and the run is the counterexample.

Under each table stand, claim by claim, the reason, the scenario, and what was expected there with the value that was measured
(milliseconds, bytes, fractions of 1, counts). To bring the numbers back: `cargo run --release -- run` and the path. To see a
script happen message by message: `trace` instead of `run`. Counterexamples of few messages are drawn.

This page is written by `scripts/reference.sh ledger` from runs. A claim whose scenario does not come out as it says stops it.
";

#[test]
#[ignore = "plays every scenario of the ledger: minutes, and only with a release build; see scripts/reference.sh"]
fn claims_page_matches_fresh_runs() {
    let rows = load_claims();
    let is_scenario = |by: &&String| by.ends_with(".json");
    let mut simulated: BTreeMap<&str, SimulatedRun> = BTreeMap::new();
    for by in rows.iter().flat_map(|row| &row.evidence).filter(is_scenario) {
        simulated.entry(by).or_insert_with(|| simulate(by));
    }
    // Also run the scenarios in this folder that no claim cites.
    let folder = std::path::Path::new("scenarios/claims");
    let names = dynamo_sim_results::files::sorted_entries(folder).expect("it is part of the repository");
    let paths: Vec<String> = names.iter().map(|name| format!("scenarios/claims/{name}")).collect();
    for path in &paths {
        simulated.entry(path).or_insert_with(|| simulate(path));
    }
    let broken = simulated.iter().filter(|(_, run)| run.status != Some(0));
    let broken: Vec<String> = broken.map(|(path, run)| format!("{path}: exit status {:?}", run.status)).collect();
    assert!(broken.is_empty(), "the ledger does not hold:\n{}", broken.join("\n"));
    let page = render_page(&rows, &simulated);
    let diagrams = simulated.iter().filter_map(|(path, run)| Some((diagram_file_name(path), run.diagram.as_ref()?)));
    let diagrams = diagrams.map(|(name, svg)| (format!("results/reference/{name}"), svg));
    for (path, svg) in diagrams {
        assert_golden(&path, &text(svg), "scripts/reference.sh ledger");
    }
    if shortened_scenarios().is_empty() {
        assert_golden(PAGE, &page, "scripts/reference.sh ledger");
    } else {
        assert_eq!(comparable_lines(&read(PAGE)), comparable_lines(&page), "renew it: scripts/reference.sh ledger");
    }
}

fn render_page(rows: &[Claim], simulated: &BTreeMap<&str, SimulatedRun>) -> String {
    let mut page = String::from(PREFACE);
    let count = |verdict: &str| rows.iter().filter(|row| row.verdict == verdict).count();
    let [holds, holds_if, fails] = ["holds", "holds if", "fails"].map(count);
    let total = rows.len();
    let _ = write!(page, "\n{total} claims: {holds} hold, {holds_if} hold under a condition, {fails} fail.\n\n");
    for (letter, title) in SECTIONS {
        let _ = writeln!(page, "- [{letter}: {title}](#{})", anchor(letter, title));
    }
    for (letter, title) in SECTIONS {
        let section_rows: Vec<&Claim> = rows.iter().filter(|row| row.id.starts_with(letter)).collect();
        let _ = write!(page, "\n## {letter}: {title}\n\n| | claim | where | verdict |\n|---|---|---|---|\n");
        for row in &section_rows {
            let _ = writeln!(page, "| {} | {} | {} | **{}** |", row.id, row.claim, row.source, row.verdict);
        }
        for row in section_rows {
            let _ = write!(page, "\n### {} {}\n\n{}\n", row.id, row.verdict, row.reason);
            if !row.evidence.is_empty() {
                page.push('\n');
            }
            for evidence in &row.evidence {
                let Some(run) = simulated.get(evidence.as_str()) else {
                    let (file, test) = evidence.split_once("::").unwrap_or((evidence, ""));
                    let _ = writeln!(page, "- test `{test}` in `{file}`");
                    continue;
                };
                let _ = writeln!(page, "- `{evidence}`");
                if run.steps > 0 {
                    let steps = if run.steps == 1 { "step" } else { "steps" };
                    let _ = writeln!(page, "  - {} {steps} of the script came out as it says", run.steps);
                }
                for number in expectation_lines(&row.id, run) {
                    let number = if number.len() > 290 { number.replace("), ", "),\n    ") } else { number };
                    let _ = writeln!(page, "  - {number}");
                }
                if run.diagram.is_some() {
                    let _ = writeln!(page, "  - ![its messages]({})", diagram_file_name(evidence));
                }
            }
        }
    }
    page
}

/// Returns the anchor of a section heading.
fn anchor(letter: &str, title: &str) -> String {
    let heading = format!("{letter} {title}").to_lowercase();
    let kept: String = heading.chars().filter(|c| c.is_alphanumeric() || " -".contains(*c)).collect();
    kept.replace(' ', "-")
}
