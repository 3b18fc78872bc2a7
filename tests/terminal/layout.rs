//! Tests the layout of terminal output: verdict, run description, client results, mechanisms, violations, warnings
//! and a suggested command, in that order.

use rayon::prelude::*;

use super::inputs;
use super::table_parser::cell;
use crate::common::{combined_output, folder, one_line, root};

/// Two of the seven nodes are down, and a key loses its quorum if both own it. That is true for 5 of the 35 possible
/// sets of three owners.
#[test]
#[ignore = "slow"]
fn sweep_leads_with_fault_failures_and_omits_idle_counters() {
    let place = inputs();
    let screen = place.run_ok("sweep two-down.json --seeds 2 -o out");
    assert!((cell(&screen, "3", "during", "failed gets").number().unwrap() - 5.0 / 35.0).abs() < 0.02, "{screen}");
    assert!(screen.contains("n2, n3 are down from 10 s to 25 s"), "{screen}");
    let (tables, _) = screen.split_once("Draw:").unwrap();
    assert!(!tables.contains("divergent") && !tables.contains("clock"), "{screen}");
    assert!(place.run_ok("plot out --format svg").starts_with("./figures/overview.svg"));
}

#[test]
#[ignore = "slow"]
fn flapping_node_latency_appears_in_output_and_first_figure() {
    let place = inputs();
    let screen = place.run_ok("sweep flapping.json -o out");
    assert_eq!(["(1)", "at 10s crash n2"].map(|row| cell(&screen, row, "during", "get P99").text), ["26.9", "30.2"]);
    assert!(place.run_ok("plot out --format svg --text -o figures").starts_with("figures/overview.svg"));
    place.run_ok("plot out --figure overview --format csv -o .");
    let points = place.table("overview.csv");
    let is_drawn = |ms: f64| points.iter().any(|point| point["y"].parse().is_ok_and(|y: f64| (y - ms).abs() < 0.06));
    assert!(is_drawn(26.9) && is_drawn(30.2));
    assert!(["26.9 ms", "30.2 ms"].iter().all(|p99| place.read("figures/scorecard.svg").contains(p99)));
}

/// The node that is down owns three fifths of the keys.
#[test]
fn outage_is_not_averaged_with_later_healthy_phase() {
    let screen = inputs().run_ok("sweep one-down.json --seeds 1 --details");
    for (row, fails, works) in [("1 1 3", "failed puts", "failed gets"), ("2 3 1", "failed gets", "failed puts")] {
        assert!((cell(&screen, row, "n2 down", fails).number().unwrap() - 0.6).abs() < 0.07, "{screen}");
        assert_eq!(cell(&screen, row, "n2 down", works).text, "0");
    }
    assert!(cell(&screen, "0 1 1", "after", "stale reads").number() > Some(0.0), "{screen}");
}

#[test]
fn retry_storm_shows_after_phase_and_one_warning() {
    let screen = inputs().run_ok("sweep retry-storm.json --seeds 1 --set duration=20s");
    assert_eq!(cell(&screen, "all 2 settings", "after", "failed gets").text, "100%");
    assert!(screen.contains("tries per"), "{screen}");
    assert!(
        screen.matches("  note ").count() == 1 && screen.contains("load alone needs 88% of disk capacity"),
        "{screen}"
    );
}

#[test]
fn stall_shared_by_all_settings_is_still_shown() {
    let screen = combined_output(&inputs().run("sweep split-counter.json"));
    assert!(cell(&screen, "all 2 settings", "during", "get P99").number() > Some(10_000.0), "{screen}");
    let [violation, reason] = ["✗ no_lost_acknowledged_writes", "not guaranteed"].map(|text| screen.find(text));
    assert!(violation.is_some() && violation < reason, "{screen}");
    assert!(screen.matches("dynamo-sim ").count() == 2 && screen.contains("--setting 0 --seed 1\nMore: "), "{screen}");
}

#[test]
fn named_groups_get_rows_and_fault_hints_are_shown() {
    let place = inputs();
    let screen = combined_output(&place.run("run two-groups.json"));
    assert!(screen.contains("\n    roaming  ") && screen.contains("\n    pinned  "), "{screen}");
    let screen = place.run_ok("run long-outage.json --set clients.0.rate=50/s --set clients.0.keys=1000 -o out");
    let hints = place.json("out/summary.json")["metrics"]["hints.created"].as_u64().unwrap();
    assert!(screen.starts_with("✓ long-outage: `convergence` was not violated in 1 run\n"), "{screen}");
    assert!(screen.replace(',', "").contains(&format!("{hints} stored for writes")), "{screen}");
}

#[test]
fn random_faults_are_counted_by_kind() {
    let place = inputs();
    let screen = one_line(&place.run_ok("sweep random-crashes.json --set sweep.axes=null --set clients.0.rate=1/s"));
    for expected in [
        "0–2 crashes (at least one in 1 of 3 seeds)",
        "0–67 partitions",
        "also enabled by default: pause, slow, cut, link",
        "nines",
    ] {
        assert!(screen.contains(expected), "{expected}: {screen}");
    }
    let only = one_line(
        &place.run_ok("run random-crashes.json --set sweep=null --set chaos.faults=crash --set clients.0.rate=1/s"),
    );
    assert!(!only.contains("also enabled") && !only.contains("partition"), "{only}");
}

#[test]
fn wipe_description_notes_that_nodes_stay_up() {
    let screen = one_line(&combined_output(
        &inputs().run("run wiped-region.json --set clients.0.keys=100 --set clients.0.rate=20/s"),
    ));
    assert!(screen.contains("region us loses all data at 20 s (without going down)"), "{screen}");
    assert!(!screen.contains("stand-in") && !screen.contains("step-"), "{screen}");
}

#[test]
fn numbers_precede_warnings_and_no_warning_is_omitted() {
    let place = inputs();
    let screen = combined_output(&place.run("sweep linearizable.json --seeds 1 --set duration=4s"));
    let [numbers, cause] = ["get P50", "default `mix`"].map(|text| screen.find(text));
    assert!(numbers.is_some() && numbers < cause && !screen.contains("more warning"), "{screen}");
    assert!(screen.contains("linearizable, monotonic_reads: not violated in 2 runs"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn examples_print_results_without_false_notices() {
    let place = folder(&[]);
    assert!(!place.run_ok("run ring-example").contains("produced identical runs"));
    assert!(!place.run_ok("run join-waits-for-the-disk").contains("saturated"), "only the transfer waits for the disk");
    assert!(place.run_ok("run racks-and-regions").contains("Durability over one year"));
}

/// The longest round trip is twice 110 ms.
#[test]
fn write_forwarded_across_regions_gets_warning() {
    let file = root().join("tests/data/numbers/region-lost.json");
    let run = format!("run {} --set sweep=null --set script=null --set duration=2s", file.display());
    let warns = |set: &str| {
        one_line(&folder(&[]).run_ok(&format!("{run} {set}"))).contains("another region (round trip up to 220ms)")
    };
    let usual = "--set cluster.coordination.write_coordinator=null";
    assert_eq!(
        [&format!("--set w=1 {usual}"), &format!("--set w=2 {usual}"), "--set w=1"].map(warns),
        [true, false, false]
    );
}

#[test]
fn deletes_get_a_margin_in_grids() {
    let file = r#"{ "version": 2, "duration": "6s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "clients": [ { "rate": "100/s", "mix": { "get": 0.5, "delete": 0.5 } } ],
        "script": [ { "at": "2s", "crash": "n2" } ], "sweep": { "axes": { "r": [1, 2, 3], "w": [1, 2, 3] } } }"#;
    let screen = folder(&[("s.json", file)]).run_ok("sweep s.json");
    assert_eq!(super::rows(&screen, "delete P50")[1][2], "100% fail", "{screen}");
}

#[test]
fn run_explains_what_its_numbers_include() {
    let file = r#"{ "version": 2, "duration": "6s", "warmup": "2s", "clients": [ { "rate": "100/s" } ],
        "cluster": { "nodes": 3, "replication": { "quorum": "strict", "r": 3, "w": 1 } },
        "script": [ { "at": "1s", "for": "3s", "cut": [ ["n1", "n2"], ["n3"] ] } ] }"#;
    let place = folder(&[("s.json", file)]);
    let expected = ["(clients can reach all sides)", "Failures after the warm-up:", "updates whose get failed"];
    place.assert_exit("run s.json", 0, &expected);
    let by_racks = r#"run s.json --set cluster.racks=3 --set script.0.cut=["rack:r1","rack:r2"]"#;
    assert!(!one_line(&place.run_ok(by_racks)).contains(expected[0]));
}

#[test]
fn long_labels_are_numbered_and_wide_characters_align() {
    let long = "the-nightly-batch-job-that-rewrites-the-whole-catalogue-of-products";
    let file = format!(
        r#"{{ "version": 2, "duration": "6s", "cluster": {{ "nodes": 3, "replication": {{ "quorum": "strict", "r": 3 }} }},
        "clients": [ {{ "name": "web", "rate": "600/s" }}, {{ "name": "{}", "rate": "50/s" }} ],
        "script": [ {{ "at": "2s", "for": "2s", "crash": "n2" }} ] }}"#,
        &long[..60]
    );
    let axis = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "100/s" } ],
        "sweep": { "axes": [ { "name": "size", "points": [ { "label": "日本語", "set": {} }, { "label": "abcdef", "set": { "network.client": "1ms" } } ] } ] } }"#;
    let place = folder(&[("s.json", &file), ("axis.json", axis)]);
    let screen = place.run_ok("run s.json");
    assert!(["\n  n2 down ", "\n    web ", "\n    (1) "].iter().all(|row| screen.contains(row)), "{screen}");
    let screen = place.run_ok("sweep axis.json");
    let length = |label: &str| screen.lines().find(|line| line.contains(label)).unwrap().chars().count();
    assert_eq!(length("日本語") + 3, length("abcdef"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn grids_and_reports_show_all_three_phases() {
    let (place, file) = (folder(&[]), root().join("tests/data/numbers/rw.json"));
    let screen = place.run_ok(&format!("sweep {} -o out", file.display()));
    let markdown = place.run_ok(&format!("sweep {} -o out --format markdown", file.display()));
    let top = markdown.split("<details>").next().unwrap();
    for expected in ["n1 is down from 3 s to 7 s", "N=3", "before ", "n1 down ", "failed: W=1", "after "] {
        assert!(screen.contains(expected) && top.contains(expected), "{expected}: {screen}{markdown}");
    }
    assert!(top.find("nothing was tested") > top.find("after "), "{markdown}");
}

/// Covers the 64 examples that finish within a few seconds.
#[test]
#[ignore = "slow"]
fn example_output_has_few_warnings_and_matches_result_files() {
    let listing = folder(&[]).run_ok("example --all");
    let names = listing.lines().filter_map(|line| Some(line.split_once("  ")?.0)).filter(|name| !name.contains(' '));
    let names: Vec<_> = names.filter(|name| !SLOW_EXAMPLES.split_whitespace().any(|slow| slow == *name)).collect();
    let run = |name: &&str| {
        let place = folder(&[]);
        let screen = place.run_ok(&format!("run {name} -j 1 -o out"));
        let compared = if place.join("out/summary.json").exists() {
            super::matches_summary::compare_with_summary(&place, &screen)
        } else {
            [0; 2]
        };
        (screen, compared)
    };
    let (screens, compared): (Vec<String>, Vec<[usize; 2]>) = names.par_iter().map(run).unzip();
    let totals = [0, 1].map(|kind| compared.iter().map(|counts| counts[kind]).sum::<usize>());
    assert!(totals[0] > 200 && totals[1] > 100, "{totals:?}");
    assert!(screens.len() > 60);
    assert!(screens.iter().filter(|screen| screen.contains("\n  ! ")).count() <= 13);
    for screen in &screens {
        let further_lines = |warning: &str| warning.lines().skip(1).take_while(|line| line.starts_with("    ")).count();
        assert!(screen.split("\n  ! ").skip(1).all(|warning| further_lines(warning) <= 2), "{screen}");
    }
}

const SLOW_EXAMPLES: &str = "ablations background-work black-friday chaos curves fan-out figure-4 figure-6 figure-8 \
    gossip-rounds join-under-load lww-skew nrw-tradeoff order-statistics paper-figure-4 \
    paper-figure-5 paper-figure-6 paper-versions pbs-lnkd-disk pbs-lnkd-ssd pbs-wan pbs-ymmr \
    presets quorum-choice set-under-partition";
