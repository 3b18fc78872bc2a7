//! Compares the `riak-3` preset with the measurements in `tests/data/riak`, and generates `results/reference/riak.md`.

mod experiments;
mod records;

use std::ops::Range;

use super::*;
use crate::common::{assert_golden, build_run_config, load_text, read};
use records::{Runs, SEEDS, mean, mean_timing, recorded_sum};

const DATA_SOURCES: [&str; 2] = ["real", "predicted"];
/// A window's name in the data files, and its range in a simulated run, in seconds.
type Window = (&'static str, Range<f64>);
const WHOLE_RUN: Window = ("all", 0.0..1e4);

/// The page's table of real, predicted and simulated values. A label ending in `†` and a number marks a known miss.
#[derive(Default)]
struct ComparisonTable {
    experiment: &'static str,
    title: &'static str,
    text: String,
    /// Row counts: total, matched by version 0.5.0, and matched by this build.
    counts: [usize; 3],
    failures: Vec<String>,
}

impl ComparisonTable {
    fn start_experiment(&mut self, experiment: &'static str, title: &'static str) {
        (self.experiment, self.title) = (experiment, title);
    }

    fn add_row(&mut self, label: &str, [real, predicted]: [f64; 2], simulated: f64) {
        let min_tolerance = if label.contains('%') && real > 0.0 { 2.0 } else { 0.0 };
        let agrees = |value: f64| (value - real).abs() <= (0.25 * real).max(min_tolerance);
        if agrees(simulated) == label.contains('†') {
            self.failures.push(format!("{}, {label}: real {real:.1}, simulated {simulated:.1}", self.experiment));
        }
        self.counts
            .iter_mut()
            .zip([true, agrees(predicted), agrees(simulated)])
            .for_each(|(count, matches)| *count += usize::from(matches));
        let (title, bold) = (std::mem::take(&mut self.title), if agrees(simulated) { "" } else { "**" });
        self.text += &format!("| {title} | {label} | {real:.1} | {predicted:.1} | {bold}{simulated:.1}{bold} |\n");
    }

    /// Adds a row for the ratio of two columns, as a percentage if the label contains `%`.
    fn add_ratio(&mut self, label: &str, runs: &Runs, groups: &[&str], window: &Window, columns: [&str; 2]) {
        let ratio = |[part, total]: [f64; 2]| part / total * if label.contains('%') { 100.0 } else { 1.0 };
        let from_files = DATA_SOURCES
            .map(|side| ratio(columns.map(|column| recorded_sum(side, self.experiment, groups, window.0, column))));
        self.add_row(label, from_files, ratio(columns.map(|column| runs.count(groups, &window.1, column))));
    }

    fn add_timing(&mut self, label: &str, what: &str, simulated: f64) {
        self.add_row(label, DATA_SOURCES.map(|side| mean_timing(side, self.experiment, what)), simulated);
    }

    /// Adds a row for the percentage of lost writes. The real experiment counted the writes missing from the final
    /// reads of a bucket, including initial values. The simulator's metric excludes initial values, so they are added
    /// to it.
    fn add_lost_writes(&mut self, label: &str, bucket: &str, scenario: &Json) {
        let sum = |side, column| recorded_sum(side, self.experiment, &[&format!("final{bucket}")], "all", column);
        let [real, predicted] = DATA_SOURCES.map(|side| 100.0 * sum(side, "lost") / sum(side, "acked"));
        let runs = Runs::simulate(scenario);
        let acked = runs.count(&[bucket], &WHOLE_RUN.1, "puts") - runs.count(&[bucket], &WHOLE_RUN.1, "put_failed");
        let lost = mean_metric(scenario, "lost.fraction") + runs.initial_values_missing as f64 / acked;
        // Version 0.5.0 itself predicted no loss for `allow_mult: false` (bucket `amf`). The losses in `predicted/`
        // were derived from its histories by a script, so they do not count as its prediction.
        self.add_row(label, [real, if bucket == "amf" { 0.0 } else { predicted }], 100.0 * lost);
    }
}

fn mean_metric(scenario: &Json, name: &str) -> f64 {
    let scenario = Scenario::from_text(&scenario.to_string()).unwrap();
    mean(SEEDS.map(|seed| scenario.clone().seed(seed).run().unwrap().metric(name).unwrap()))
}

fn with_versioning(scenario: Json, versioning: &str) -> Json {
    with(scenario, "cluster.versioning", versioning)
}

fn compare_long_partition(table: &mut ComparisonTable) {
    table.start_experiment("cut120", "Two nodes (A) are cut off from three (B) for 120 s");
    let cut = |kinds: &[&str]| experiments::cut(120, 30, kinds);
    let runs = Runs::simulate(&cut(&["cold", "pr", "new", "pw", "sib"]));
    let waiting = Runs::simulate(&with(cut(&["nf"]), "cluster.reads.not_found", "waits"));
    // These measures depend on the phases of five timers, so they need many seeds.
    let timers = Runs::simulate_seeds(&with(cut(&["pr"]), "duration", "210s"), 1..=100);
    let (early, late) = (("first40", 10.0..50.0), ("late", 90.0..130.0));
    table.add_ratio("first 40 s: gets that fail at A, %", &runs, &["coldA"], &early, ["get_failed", "gets"]);
    table.add_ratio("the same at B, %", &runs, &["coldB"], &early, ["get_failed", "gets"]);
    table.add_ratio("first 40 s: puts that fail, %", &runs, &["new"], &early, ["put_failed", "puts"]);
    table.add_ratio("the same after a successful get, % ●", &runs, &["sib"], &early, ["put_failed", "puts"]);
    table.add_ratio("last 40 s: gets refused at `pr` = 2, %", &runs, &["pr"], &late, ["get_failed", "gets"]);
    table.add_ratio("last 40 s: puts refused at `pw` = 2, %", &runs, &["pw"], &late, ["put_failed", "puts"]);
    table.add_ratio("last 40 s: false “not found” at A, % ●", &runs, &["coldA"], &late, ["not_found", "gets"]);
    table.add_ratio("the same at B, % ● †1", &runs, &["coldB"], &late, ["not_found", "gets"]);
    table.add_ratio("the same at both, with `notfound_ok: false`, %", &waiting, &["nf"], &late, ["not_found", "gets"]);
    table.add_ratio(
        "30 s after the heal: gets refused at `pr` = 2, % ●",
        &timers,
        &["pr"],
        &("after", 130.0..160.0),
        ["get_failed", "gets"],
    );
    table.add_timing(
        "the other side is suspected after, s ●",
        "suspects",
        mean(timers.suspicion_times.iter().copied()) - 10.0,
    );
    table.add_timing("it is trusted again after, s ●", "trusts", mean(timers.trust_times.iter().copied()) - 130.0);
    table.add_timing("half of the handoffs have ended after, s ●", "handoff 50%", runs.handoff_time(50) - 130.0);
    table.add_timing("all of them after, s ●", "handoff 100%", runs.handoff_time(100) - 130.0);
    table.add_lost_writes("lost updates with siblings, %", "sib", &cut(&["sib"]));
    table.add_lost_writes("with `allow_mult: false`, % ●", "amf", &with_versioning(cut(&["amf"]), "newest_sibling"));
    table.add_lost_writes("with `last_write_wins`, %", "lww", &with_versioning(cut(&["lww"]), "last_write_wins"));
}

fn compare_short_partition(table: &mut ComparisonTable) {
    table.start_experiment("cut20", "The same cut for 20 s");
    let (runs, during) = (Runs::simulate(&experiments::cut(20, 70, &["cold", "new"])), ("first40", 10.0..30.0));
    table.add_ratio("gets that fail, % ●", &runs, &["cold"], &during, ["get_failed", "gets"]);
    table.add_ratio("puts that fail, % ●", &runs, &["new"], &during, ["put_failed", "puts"]);
    table.add_ratio("gets that take over 1 s, %", &runs, &["cold"], &during, ["get_slow", "gets"]);
    table.add_ratio(
        "the same in the 70 s after the heal, % †2",
        &runs,
        &["cold"],
        &("after", 30.0..100.0),
        ["get_slow", "gets"],
    );
    table.add_lost_writes(
        "lost updates with `last_write_wins`, % †2",
        "lww",
        &with_versioning(experiments::cut(20, 70, &["lww"]), "last_write_wins"),
    );
}

fn compare_outages(table: &mut ComparisonTable) {
    table.start_experiment("kill1", "A node is killed, and is back after 60 s");
    let (runs, down) = (Runs::simulate(&experiments::kill()), ("down", 10.0..60.0));
    table.add_ratio("false “not found” at `r` = 1, %", &runs, &["cold1"], &down, ["not_found", "gets"]);
    table.add_ratio("the same at `r` = 2, %", &runs, &["cold2"], &down, ["not_found", "gets"]);
    table.add_ratio(
        "stale reads at `r` = 1 in its first 20 s back, %",
        &runs,
        &["read1"],
        &("back0", 70.0..90.0),
        ["stale", "gets"],
    );
    table.add_timing("half of the handoffs have ended after, s", "handoff 50%", runs.handoff_time(50) - 70.0);
    table.add_timing("all of them after, s ●", "handoff 100%", runs.handoff_time(100) - 70.0);

    table.start_experiment("wipe", "A node returns with an empty disk");
    let runs = Runs::simulate(&experiments::wipe(110, 110));
    table.add_ratio(
        "false “not found” at `r` = 1 in 30 s, % ● †1",
        &runs,
        &["r1"],
        &("back0", 45.0..75.0),
        ["not_found", "gets"],
    );
    let held = |scenario| mean(Runs::simulate(&scenario).ends.iter().map(|end| end.stored_keys[2] as f64));
    let restored = held(experiments::wipe(1, 45 + 490)) / held(with(experiments::wipe(1, 1), "script", json!([])));
    // Every predicted run had restored all replicas by then.
    table.add_row(
        "keys that anti-entropy restores in 490 s, % ●",
        [100.0 * mean_timing("real", "wipe", "held 490 s"), 100.0],
        100.0 * restored,
    );
}

fn compare_siblings(table: &mut ComparisonTable) {
    table.start_experiment("siblings", "Sessions get and put two keys");
    let without_dots = with_versioning(experiments::siblings("nodvv"), "vector_clock");
    let (dotted, merged) = (Runs::simulate(&experiments::siblings("sib")), Runs::simulate(&without_dots));
    for (label, runs, group) in [
        ("siblings per read, 2 sessions", &dotted, "sib2"),
        ("5 sessions", &dotted, "sib5"),
        ("10 sessions", &dotted, "sib10"),
        ("with `dvv_enabled: false`, 2 sessions ●", &merged, "nodvv2"),
        ("5 sessions †3", &merged, "nodvv5"),
        ("10 sessions †3", &merged, "nodvv10"),
    ] {
        table.add_ratio(label, runs, &[group], &WHOLE_RUN, ["values", "gets"]);
    }
    table.add_lost_writes("lost writes with `dvv_enabled: false`, % ●", "nodvv", &without_dots);
}

fn compare_membership_changes(table: &mut ComparisonTable) {
    for (step, title, nodes, mark) in
        [("join", "A fifth node joins", 4, ""), ("leave", "One of five nodes leaves", 5, " ●")]
    {
        table.start_experiment(step, title);
        let scenario = experiments::membership_change(step);
        let [joined, left] = vnodes::ring_changes(nodes, 64).1;
        let moved =
            [mean_timing("real", step, "partitions moved") / 64.0, mean_timing("predicted", step, "movement.share")];
        let simulated = if step == "join" { joined.moved } else { left.moved };
        table.add_row(
            &format!("partitions that change their owner, %{mark}"),
            moved.map(|share| 100.0 * share),
            simulated as f64 / 0.64,
        );
        table.add_ratio(
            "stale reads at `r` = 1, %",
            &Runs::simulate(&scenario),
            &["r1"],
            &WHOLE_RUN,
            ["stale", "gets"],
        );
        let lasted =
            [mean_timing("real", step, "moved after"), mean_timing("predicted", step, "movement.time_ms") / 1e3];
        table.add_row(
            "the change lasts, s ●",
            lasted,
            mean_metric(&with(scenario, "settle", "60s"), "movement.time") / 1e3,
        );
    }
}

#[test]
#[ignore = "slow"]
fn riak_measurements_match_or_are_known_misses() {
    let mut table = ComparisonTable::default();
    for experiment in
        [compare_long_partition, compare_short_partition, compare_outages, compare_siblings, compare_membership_changes]
    {
        experiment(&mut table);
    }
    assert!(table.failures.is_empty(), "{}\n\n{}", table.failures.join("\n"), table.text);
    let counts = table.counts.map(|count| count.to_string()).join(" | ");
    let page = read("tests/data/riak/page.txt").replace("$counts", &counts).replace("$rows\n", &table.text);
    assert_golden(
        "results/reference/riak.md",
        &page,
        "UPDATE_GOLDEN=1 cargo test stores::riak_measured -- --include-ignored",
    );
}
