//! Compares `scenarios/garage.json` with the measurements in `tests/data/garage`, and generates
//! `results/reference/garage.md`.

use std::fmt::Write;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;

use super::*;
use crate::common::{assert_golden, read, read_json};

const NODES: [&str; 3] = ["a", "b", "c"];

/// Returns the rows of a measurement file that start with the cells in `prefix`.
fn measured_rows(file: &str, prefix: &[&str]) -> Vec<Vec<String>> {
    let text = read(format!("tests/data/garage/{file}.csv"));
    let rows = text.lines().skip(1).map(|line| line.split(',').map(String::from).collect::<Vec<_>>());
    rows.filter(|row| row.iter().zip(prefix).all(|(cell, wanted)| cell == wanted)).collect()
}

fn parse_cell(row: &[String], column: usize) -> f64 {
    row[column].parse().unwrap()
}

/// Returns the example scenario for a delay layout and consistency mode. Each delay includes 0.6 ms for the hop and
/// the proxy.
fn garage_scenario(layout: &str, mode: &str) -> Json {
    let mut scenario = with(with(read_json("scenarios/garage.json"), "expect", Json::Null), "show", Json::Null);
    if layout == "constant" {
        for (link, delay) in ["20.6ms", "70.6ms", "90.6ms"].into_iter().enumerate() {
            scenario["network"]["links"][link]["delay"] = json!(delay);
        }
    }
    let (r, w) = (if mode == "consistent" { 2 } else { 1 }, if mode == "dangerous" { 1 } else { 2 });
    with(with(scenario, "cluster.replication.r", r), "cluster.replication.w", w)
}

struct FinishedOperation {
    group: GroupId,
    kind: OpKind,
    ms: f64,
    is_ok: bool,
    is_stale: bool,
}

struct Operations(Vec<FinishedOperation>);

impl Observer for Operations {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        if let Observation::Finished(op) = observation {
            let (ms, is_stale) =
                (op.ended_at.since(op.intended_at).as_ms(), op.verdict.is_some_and(|read| read.is_stale()));
            self.0.push(FinishedOperation {
                group: op.group,
                kind: op.kind,
                ms,
                is_ok: op.outcome == Outcome::Ok,
                is_stale,
            });
        }
    }
}

impl Operations {
    fn simulate(scenario: &Json, seed: u64) -> Operations {
        let (config, mut operations): (RunConfig, _) =
            (config(&scenario.to_string(), &[], seed), Operations(Vec::new()));
        cluster::run(&config, &mut [&mut operations]);
        assert!(operations.0.iter().all(|op| op.is_ok));
        operations
    }

    fn select(&self, group: usize, kind: OpKind) -> impl Iterator<Item = &FinishedOperation> {
        self.0.iter().filter(move |op| op.group.index() == group && op.kind == kind)
    }

    fn quantile(&self, group: usize, kind: OpKind, q: f64) -> f64 {
        let mut latencies: Vec<f64> = self.select(group, kind).map(|op| op.ms).collect();
        latencies.sort_by(f64::total_cmp);
        latencies[(latencies.len() as f64 * q) as usize]
    }

    fn stale_fraction(&self, group: usize) -> f64 {
        self.select(group, OpKind::Get).filter(|op| op.is_stale).count() as f64
            / self.select(group, OpKind::Get).count() as f64
    }
}

/// Results known to be outside their tolerance, each with its maximum error: relative to the measured latency, or an
/// absolute difference of stale fractions.
const KNOWN_MISSES: [(&str, f64); 3] = [
    ("jitter: P50 of put at c", 0.06),
    ("jitter, degraded: stale reads", 0.055),
    ("jitter, dangerous: stale reads", 0.105),
];

/// Returns the marker for a known miss. Any other miss fails the test, even when regenerating the page.
#[track_caller]
fn known_miss_marker(label: &str, is_within: bool, error: f64) -> &'static str {
    match KNOWN_MISSES.iter().find(|(known, _)| *known == label) {
        Some((_, max_error)) => {
            assert!(!is_within, "{label} is within its tolerance now; remove it from the known misses");
            assert!(error <= *max_error, "{label} misses by {error}, which is more than the known {max_error}");
            " †"
        }
        None => {
            assert!(is_within, "{label} is outside its tolerance, with an error of {error}");
            ""
        }
    }
}

fn write_latency_table(page: &mut String) {
    page.push_str("| delays | operation | at | P50 measured | simulated | P90 measured | simulated | P99 measured | simulated |\n");
    page.push_str("|---|---|---|--:|--:|--:|--:|--:|--:|\n");
    for layout in ["constant", "jitter"] {
        let run = Operations::simulate(&garage_scenario(layout, "consistent"), 1);
        for row in measured_rows("latency", &[layout, "consistent", "k2v"]) {
            let kind = if row[3] == "get" { OpKind::Get } else { OpKind::Put };
            let node_index = NODES.iter().position(|node| *node == row[4]).unwrap();
            write!(page, "| {layout} | {} | {} |", row[3], row[4]).unwrap();
            for (q, column) in [(0.5, 11), (0.9, 14), (0.99, 17)] {
                let (real, simulated) = (parse_cell(&row, column), run.quantile(node_index, kind, q));
                let is_near = match (layout, kind) {
                    ("constant", _) => q > 0.5 || (simulated - real).abs() <= 2.0,
                    (_, OpKind::Put) => q > 0.9 || (simulated / real - 1.0).abs() <= 0.05,
                    _ => {
                        node_index > 0
                            || (parse_cell(&row, column + 1) - 3.0..=parse_cell(&row, column + 2) + 3.0)
                                .contains(&simulated)
                    }
                };
                let label = format!("{layout}: P{:.0} of {} at {}", 100.0 * q, row[3], row[4]);
                write!(
                    page,
                    " {real:.1} | {simulated:.1}{} |",
                    known_miss_marker(&label, is_near, (simulated / real - 1.0).abs())
                )
                .unwrap();
            }
            page.push('\n');
        }
    }
    let all = Operations::simulate(&with(garage_scenario("jitter", "consistent"), "cluster.reads", Json::Null), 1);
    let [p90, p99] = [0.9, 0.99].map(|q| all.quantile(0, OpKind::Get, q));
    writeln!(page, "\nWith reads that ask all three replicas, P90 and P99 of gets at `a` under jitter would be {p90:.0} and {p99:.0} ms.").unwrap();
}

fn write_staleness_table(page: &mut String) {
    page.push_str("| delays | mode | rows | largest difference | mean difference |\n|---|---|--:|--:|--:|\n");
    for (layout, mode) in ["constant", "jitter"]
        .into_iter()
        .flat_map(|layout| ["consistent", "degraded", "dangerous"].map(|mode| (layout, mode)))
    {
        let mut rows = measured_rows("staleness", &[layout, mode]);
        // In these rows the read races the write within a millisecond.
        rows.retain(|row| {
            !((layout, mode, &row[4][..]) == ("constant", "dangerous", "20") && row[2] != "c" && row[3] != "c")
        });
        // Without jitter, all trials of a row have the same outcome.
        let trials = if layout == "jitter" { 2_000 } else { 50 };
        let group = |(number, row): (usize, &Vec<String>)| {
            json!({ "name": format!("row{number}"), "location": "nowhere", "operations": trials, "arrival": { "closed": { "think": "150ms" } },
                "keys": "new", "mix": { "write_then_read": 1 }, "read_after": format!("{}ms", row[5]),
                "routing": { "load_balancer": { "among": [row[2], row[3]], "pick": "in_turn" } } })
        };
        let scenario =
            with(garage_scenario(layout, mode), "clients", rows.iter().enumerate().map(group).collect::<Json>());
        // The rows were measured one after another, so they do not queue on a connection.
        let run = Operations::simulate(&with(with(scenario, "duration", "30min"), "network.fifo", false), 1);
        let errors: Vec<f64> = rows
            .iter()
            .enumerate()
            .map(|(group, row)| (run.stale_fraction(group) - parse_cell(row, 8)).abs())
            .collect();
        let (largest, mean) =
            (errors.iter().copied().fold(0.0, f64::max), errors.iter().sum::<f64>() / errors.len() as f64);
        let allowed = if mode == "consistent" {
            0.0
        } else if (layout, mode) == ("jitter", "dangerous") {
            0.09
        } else {
            0.05
        };
        let miss = known_miss_marker(&format!("{layout}, {mode}: stale reads"), largest <= allowed, largest);
        writeln!(page, "| {layout} | {mode} | {} | {largest:.3}{miss} | {mean:.3} |", rows.len()).unwrap();
    }
}

/// Simulates a fault of node `b`. Groups 0 and 1 read at `a` and `c`, group 2 writes at both, and group 3 reads the
/// keys that `b` missed from `b`.
fn simulate_fault(fault: &str, seconds: u32, mode: &str, seed: u64) -> Operations {
    let (from, back) = (20, 20 + seconds);
    let group = |name: &str, among: Json, rate: &str, times: [String; 2], rest: Json| {
        let mut group = json!({ "name": name, "location": "nowhere", "timeout": "200s", "start": times[0], "stop": times[1],
            "arrival": { "open": { "rate": rate, "spacing": "even" } }, "routing": { "load_balancer": { "among": among, "pick": "in_turn" } } });
        group.as_object_mut().unwrap().extend(rest.as_object().unwrap().clone());
        group
    };
    let during = || [format!("{from}.25s"), format!("{}.5s", back - 1)];
    let old = || json!({ "keys": { "only": ["old"] }, "mix": { "get": 1 } });
    let missed = |choice: &str, kind: &str| json!({ "keys": { choice: { "count": 4 * seconds - 3 } }, "preload": false, "mix": { kind: 1 } });
    let groups = [
        group("at-a", json!("a"), "2/s", during(), old()),
        group("at-c", json!("c"), "2/s", during(), old()),
        group("writes", json!(["a", "c"]), "4/s", during(), missed("sequential", "put")),
        group("at-b", json!("b"), "4/s", [format!("{back}.1s"), format!("{}s", back + 45)], missed("uniform", "get")),
    ];
    let step = json!({ "at": format!("{from}s"), "for": format!("{seconds}s"), fault: { "nodes": "b" } });
    let scenario = with(with(garage_scenario("constant", mode), "clients", groups), "script", [step]);
    Operations::simulate(&with(scenario, "duration", format!("{}s", back + 45)), seed)
}

/// Returns the minimum and maximum of `measure` over twenty seeds.
fn range_over_seeds(measure: impl Fn(u64) -> f64) -> (f64, f64) {
    (1..=20).map(measure).fold((f64::MAX, 0.0), |(min, max), value| (min.min(value), max.max(value)))
}

fn write_fault_table(page: &mut String) {
    let slow = |run: &Operations, group: usize| {
        run.0.iter().filter(|op| op.group.index() == group && op.ms > 2_000.0).count() as f64
    };
    let mut row =
        |label: &str, real: String, (min, max): (f64, f64), allowed: std::ops::RangeInclusive<f64>, digits: usize| {
            assert!(allowed.contains(&min) && allowed.contains(&max), "{label}: {min} to {max} is not in {allowed:?}");
            let simulated =
                if min == max { format!("{min:.digits$}") } else { format!("{min:.digits$} to {max:.digits$}") };
            writeln!(page, "| {label} | {real} | {simulated} |").unwrap();
        };
    let real = |fault, op| measured_rows("faults", &["constant", "consistent", fault, op, "a"]).remove(0);
    let hung = |row: Vec<String>| (parse_cell(&row, 5) - parse_cell(&row, 7)).to_string();
    let (killed, paused) = (
        |seed| simulate_fault("crash", 30, "consistent", seed),
        |seed| simulate_fault("pause", 130, "consistent", seed),
    );
    let median = range_over_seeds(|seed| killed(seed).quantile(0, OpKind::Get, 0.5));
    row("killed: median of gets at `a`, ms", real("kill", "get")[8].clone(), median, 140.3..=144.3, 1);
    let any_slow = |run: Operations, from: usize| (from..3).map(|group| slow(&run, group)).sum::<f64>();
    row(
        "killed: operations that wait over 2 s",
        hung(real("kill", "get")),
        range_over_seeds(|seed| any_slow(killed(seed), 0)),
        0.0..=0.0,
        0,
    );
    row(
        "paused: gets at `a` that wait, of 259",
        hung(real("pause", "get")),
        range_over_seeds(|seed| slow(&paused(seed), 0)),
        139.0..=170.0,
        0,
    );
    row(
        "paused: other operations that wait",
        hung(real("pause", "put")),
        range_over_seeds(|seed| any_slow(paused(seed), 1)),
        0.0..=0.0,
        0,
    );
    for (name, action, seconds, allowed) in [("pause", "pause", 130, 0.3..=0.5), ("kill", "crash", 30, 1.0..=1.0)] {
        for mode in ["degraded", "dangerous"] {
            let rows = measured_rows("return", &["constant", mode, name]);
            let sum = |column| rows.iter().map(|row| parse_cell(row, column)).sum::<f64>();
            let mean =
                (1..=20).map(|seed| simulate_fault(action, seconds, mode, seed).stale_fraction(3)).sum::<f64>() / 20.0;
            let label = format!("after the {name}, {mode}: stale share of gets at `b` (mean)");
            row(&label, format!("{:.2}", sum(6) / sum(4)), (mean, mean), allowed.clone(), 2);
        }
    }
}

#[test]
#[ignore = "slow"]
fn garage_comparison_page_is_up_to_date() {
    let mut page = String::from(
        "# Beside a real cluster\n\nThree nodes of Garage 2.2.0 with injected delays ([method and data](../../tests/data/garage/README.md)), and \
         [`scenarios/garage.json`](../../scenarios/garage.json).\nThe scenario is written from those delays, the cost of a hop without \
         them, and the rules in Garage's source. Nothing in it is fitted. † marks a number outside the tolerance that the method states. `cargo test stores::garage -- --include-ignored` checks this page.\n\n\
         ## Latency\n\nR = W = 2, in ms, by coordinator. Measured P99 rests on 233 to 1,240 operations a row; with constant delays it is the machine's noise.\n\n",
    );
    write_latency_table(&mut page);
    page.push_str("\n## Stale reads\n\nThe share of stale reads for each writer, reader and time after the write, simulated against measured. \
        `consistent` is R = W = 2, `degraded` R = 1 and W = 2, `dangerous` R = W = 1.\n\n");
    write_staleness_table(&mut page);
    page.push_str("\n## Faults\n\nNode `b` is killed for 30 s or paused for 130 s; R = W = 2 unless a mode is named. Simulated values are of 20 \
        seeds, which differ in the phase of the pings.\n\n| | measured | simulated |\n|---|--:|--:|\n");
    write_fault_table(&mut page);
    assert_golden(
        "results/reference/garage.md",
        &page,
        "UPDATE_GOLDEN=1 cargo test stores::garage -- --include-ignored",
    );
}
