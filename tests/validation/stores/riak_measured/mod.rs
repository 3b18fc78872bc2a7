//! Compares the `riak-3` preset with the measurements in `tests/data/riak`, and generates `results/reference/riak.md`.

mod plans;
mod records;

use std::ops::Range;

use super::*;
use crate::common::{assert_golden, config_of, load_text, read};
use records::{Runs, SEEDS, mean, recorded, timing};

const SIDES: [&str; 2] = ["real", "predicted"];
/// A window's name in the data files, and its range in a simulated run, in seconds.
type Window = (&'static str, Range<f64>);
const WHOLE: Window = ("all", 0.0..1e4);

/// The page's table of real, predicted and simulated values. A label ending in `†` and a number marks a known miss.
#[derive(Default)]
struct Table {
    experiment: &'static str,
    title: &'static str,
    text: String,
    /// Row counts: total, matched by version 0.5.0, and matched by this build.
    counts: [usize; 3],
    faults: Vec<String>,
}

impl Table {
    fn begin(&mut self, experiment: &'static str, title: &'static str) {
        (self.experiment, self.title) = (experiment, title);
    }

    fn row(&mut self, label: &str, [real, predicted]: [f64; 2], simulated: f64) {
        let min_tolerance = if label.contains('%') && real > 0.0 { 2.0 } else { 0.0 };
        let agrees = |value: f64| (value - real).abs() <= (0.25 * real).max(min_tolerance);
        if agrees(simulated) == label.contains('†') {
            self.faults.push(format!("{}, {label}: real {real:.1}, simulated {simulated:.1}", self.experiment));
        }
        self.counts
            .iter_mut()
            .zip([true, agrees(predicted), agrees(simulated)])
            .for_each(|(count, matches)| *count += usize::from(matches));
        let (title, bold) = (std::mem::take(&mut self.title), if agrees(simulated) { "" } else { "**" });
        self.text += &format!("| {title} | {label} | {real:.1} | {predicted:.1} | {bold}{simulated:.1}{bold} |\n");
    }

    /// Adds a row for the ratio of two columns, as a percentage if the label contains `%`.
    fn ratio(&mut self, label: &str, runs: &Runs, groups: &[&str], window: &Window, columns: [&str; 2]) {
        let ratio = |[part, total]: [f64; 2]| part / total * if label.contains('%') { 100.0 } else { 1.0 };
        let from_files =
            SIDES.map(|side| ratio(columns.map(|column| recorded(side, self.experiment, groups, window.0, column))));
        self.row(label, from_files, ratio(columns.map(|column| runs.count(groups, &window.1, column))));
    }

    fn time(&mut self, label: &str, what: &str, simulated: f64) {
        self.row(label, SIDES.map(|side| timing(side, self.experiment, what)), simulated);
    }

    /// Compares the simulator's lost-write metric with the writes missing from the final reads of a bucket. The latter
    /// include initial values, so those are added to the metric.
    fn lost(&mut self, label: &str, bucket: &str, scenario: &Json) {
        let sum = |side, column| recorded(side, self.experiment, &[&format!("final{bucket}")], "all", column);
        let [real, predicted] = SIDES.map(|side| 100.0 * sum(side, "lost") / sum(side, "acked"));
        let runs = Runs::of(scenario);
        let acked = runs.count(&[bucket], &WHOLE.1, "puts") - runs.count(&[bucket], &WHOLE.1, "put_failed");
        let lost = metric(scenario, "lost.fraction") + runs.initial_values_missing as f64 / acked;
        // Version 0.5.0 reported no loss for `allow_mult: false`. Its files hold what a script derived from its
        // histories.
        self.row(label, [real, if bucket == "amf" { 0.0 } else { predicted }], 100.0 * lost);
    }
}

fn metric(scenario: &Json, name: &str) -> f64 {
    let scenario = Scenario::from_text(&scenario.to_string()).unwrap();
    mean(SEEDS.map(|seed| scenario.clone().seed(seed).run().unwrap().metric(name).unwrap()))
}

fn versioned(scenario: Json, versioning: &str) -> Json {
    with(scenario, "cluster.versioning", versioning)
}

fn long_cut(table: &mut Table) {
    table.begin("cut120", "Two nodes (A) are cut off from three (B) for 120 s");
    let cut = |kinds: &[&str]| plans::cut(120, 30, kinds);
    let runs = Runs::of(&cut(&["cold", "pr", "new", "pw", "sib"]));
    let waiting = Runs::of(&with(cut(&["nf"]), "cluster.reads.not_found", "waits"));
    // These measures depend on the phases of five timers, so they need many seeds.
    let timers = Runs::of_seeds(&with(cut(&["pr"]), "duration", "210s"), 1..=100);
    let (early, late) = (("first40", 10.0..50.0), ("late", 90.0..130.0));
    table.ratio("first 40 s: gets that fail at A, %", &runs, &["coldA"], &early, ["get_failed", "gets"]);
    table.ratio("the same at B, %", &runs, &["coldB"], &early, ["get_failed", "gets"]);
    table.ratio("first 40 s: puts that fail, %", &runs, &["new"], &early, ["put_failed", "puts"]);
    table.ratio("the same after a successful get, % ●", &runs, &["sib"], &early, ["put_failed", "puts"]);
    table.ratio("last 40 s: gets refused at `pr` = 2, %", &runs, &["pr"], &late, ["get_failed", "gets"]);
    table.ratio("last 40 s: puts refused at `pw` = 2, %", &runs, &["pw"], &late, ["put_failed", "puts"]);
    table.ratio("last 40 s: false “not found” at A, % ●", &runs, &["coldA"], &late, ["not_found", "gets"]);
    table.ratio("the same at B, % ● †1", &runs, &["coldB"], &late, ["not_found", "gets"]);
    table.ratio("the same at both, with `notfound_ok: false`, %", &waiting, &["nf"], &late, ["not_found", "gets"]);
    table.ratio(
        "30 s after the heal: gets refused at `pr` = 2, % ●",
        &timers,
        &["pr"],
        &("after", 130.0..160.0),
        ["get_failed", "gets"],
    );
    table.time("the other side is suspected after, s ●", "suspects", mean(timers.suspected.iter().copied()) - 10.0);
    table.time("it is trusted again after, s ●", "trusts", mean(timers.trusted.iter().copied()) - 130.0);
    table.time("half of the handoffs have ended after, s ●", "handoff 50%", runs.handed_off(50) - 130.0);
    table.time("all of them after, s ●", "handoff 100%", runs.handed_off(100) - 130.0);
    table.lost("lost updates with siblings, %", "sib", &cut(&["sib"]));
    table.lost("with `allow_mult: false`, % ●", "amf", &versioned(cut(&["amf"]), "newest_sibling"));
    table.lost("with `last_write_wins`, %", "lww", &versioned(cut(&["lww"]), "last_write_wins"));
}

fn short_cut(table: &mut Table) {
    table.begin("cut20", "The same cut for 20 s");
    let (runs, during) = (Runs::of(&plans::cut(20, 70, &["cold", "new"])), ("first40", 10.0..30.0));
    table.ratio("gets that fail, % ●", &runs, &["cold"], &during, ["get_failed", "gets"]);
    table.ratio("puts that fail, % ●", &runs, &["new"], &during, ["put_failed", "puts"]);
    table.ratio("gets that take over 1 s, %", &runs, &["cold"], &during, ["get_slow", "gets"]);
    table.ratio(
        "the same in the 70 s after the heal, % †2",
        &runs,
        &["cold"],
        &("after", 30.0..100.0),
        ["get_slow", "gets"],
    );
    table.lost(
        "lost updates with `last_write_wins`, % †2",
        "lww",
        &versioned(plans::cut(20, 70, &["lww"]), "last_write_wins"),
    );
}

fn outages(table: &mut Table) {
    table.begin("kill1", "A node is killed, and is back after 60 s");
    let (runs, down) = (Runs::of(&plans::kill()), ("down", 10.0..60.0));
    table.ratio("false “not found” at `r` = 1, %", &runs, &["cold1"], &down, ["not_found", "gets"]);
    table.ratio("the same at `r` = 2, %", &runs, &["cold2"], &down, ["not_found", "gets"]);
    table.ratio(
        "stale reads at `r` = 1 in its first 20 s back, %",
        &runs,
        &["read1"],
        &("back0", 70.0..90.0),
        ["stale", "gets"],
    );
    table.time("half of the handoffs have ended after, s", "handoff 50%", runs.handed_off(50) - 70.0);
    table.time("all of them after, s ●", "handoff 100%", runs.handed_off(100) - 70.0);

    table.begin("wipe", "A node returns with an empty disk");
    let runs = Runs::of(&plans::wipe(110, 110));
    table.ratio(
        "false “not found” at `r` = 1 in 30 s, % ● †1",
        &runs,
        &["r1"],
        &("back0", 45.0..75.0),
        ["not_found", "gets"],
    );
    let held = |scenario| mean(Runs::of(&scenario).ends.iter().map(|end| end.stored_keys[2] as f64));
    let restored = held(plans::wipe(1, 45 + 490)) / held(with(plans::wipe(1, 1), "script", json!([])));
    // Every predicted run had restored all replicas by then.
    table.row(
        "keys that anti-entropy restores in 490 s, % ●",
        [100.0 * timing("real", "wipe", "held 490 s"), 100.0],
        100.0 * restored,
    );
}

fn siblings(table: &mut Table) {
    table.begin("siblings", "Sessions get and put two keys");
    let without_dots = versioned(plans::siblings("nodvv"), "vector_clock");
    let (dotted, merged) = (Runs::of(&plans::siblings("sib")), Runs::of(&without_dots));
    for (label, runs, group) in [
        ("siblings per read, 2 sessions", &dotted, "sib2"),
        ("5 sessions", &dotted, "sib5"),
        ("10 sessions", &dotted, "sib10"),
        ("with `dvv_enabled: false`, 2 sessions ●", &merged, "nodvv2"),
        ("5 sessions †3", &merged, "nodvv5"),
        ("10 sessions †3", &merged, "nodvv10"),
    ] {
        table.ratio(label, runs, &[group], &WHOLE, ["values", "gets"]);
    }
    table.lost("lost writes with `dvv_enabled: false`, % ●", "nodvv", &without_dots);
}

fn changes(table: &mut Table) {
    for (step, title, nodes, mark) in
        [("join", "A fifth node joins", 4, ""), ("leave", "One of five nodes leaves", 5, " ●")]
    {
        table.begin(step, title);
        let scenario = plans::change(step);
        let [joined, left] = vnodes::changes(nodes, 64).1;
        let moved = [timing("real", step, "partitions moved") / 64.0, timing("predicted", step, "movement.share")];
        let simulated = if step == "join" { joined.moved } else { left.moved };
        table.row(
            &format!("partitions that change their owner, %{mark}"),
            moved.map(|share| 100.0 * share),
            simulated as f64 / 0.64,
        );
        table.ratio("stale reads at `r` = 1, %", &Runs::of(&scenario), &["r1"], &WHOLE, ["stale", "gets"]);
        let lasted = [timing("real", step, "moved after"), timing("predicted", step, "movement.time_ms") / 1e3];
        table.row("the change lasts, s ●", lasted, metric(&with(scenario, "settle", "60s"), "movement.time") / 1e3);
    }
}

#[test]
#[ignore = "slow"]
fn each_measurement_of_real_riak_is_matched_or_listed_as_a_known_difference() {
    let mut table = Table::default();
    for experiment in [long_cut, short_cut, outages, siblings, changes] {
        experiment(&mut table);
    }
    assert!(table.faults.is_empty(), "{}\n\n{}", table.faults.join("\n"), table.text);
    let counts = table.counts.map(|count| count.to_string()).join(" | ");
    let page = read("tests/data/riak/page.txt").replace("$counts", &counts).replace("$rows\n", &table.text);
    assert_golden(
        "results/reference/riak.md",
        &page,
        "UPDATE_GOLDEN=1 cargo test stores::riak_measured -- --include-ignored",
    );
}
