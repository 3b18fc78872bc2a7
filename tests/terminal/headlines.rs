//! Tests the first lines of the output: the status symbol, the worst outage, and where settings differ most.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{Purpose, Stream};

use super::scorecard;
use crate::common::{SHOP, assert_line, copy_fixtures, folder, status, text};

/// A read takes two messages of 1 ms at R=1, and otherwise four. During the fault, messages from n3 take 80 ms longer,
/// which delays every read at R=3.
#[test]
fn fault_window_is_shown_whether_or_not_settings_differ() {
    let place = copy_fixtures(&["headlines"]);
    place.assert_exit("sweep grey.json --seeds 1 -o out", 0, &["before 1 2 2 2 4 4 3 4 4 during 1 2 2 2 4 84 3 84 84"]);
    assert!(scorecard(&place).contains(">84 ms<"));
    assert!(place.run_ok("sweep grey.json --seeds 1 --set script.grey.link.extra=1us").contains("\n  during "));
}

/// The few clients in the west wait 2 · 40 ms for a second replica, while those in the east have one nearby.
#[test]
fn small_client_group_is_shown_if_settings_differ_for_it() {
    let scenario = r#"{ "version": 2, "duration": "10s", "cluster": { "nodes": 3, "regions": ["east", "west"] },
      "network": { "within_region": "1ms", "between_regions": "40ms" }, "clients": [
        { "name": "many", "location": "region:east", "arrival": { "open": { "rate": "1000/s" } }, "mix": { "get": 1 } },
        { "name": "few", "location": "region:west", "arrival": { "open": { "rate": "5/s" } }, "mix": { "get": 1 } } ],
      "sweep": { "seeds": 1, "axes": [{ "name": "r", "path": "cluster.replication.r", "values": [1, 2] }] } }"#;
    folder(&[("x.json", scenario)]).assert_exit("sweep x.json", 0, &["`few`, with N=3 R=2 W=2: get P50 is 82 ms"]);
}

/// Under a strict quorum, exactly one side of the partition can serve each key, so the two sides' failure rates add up
/// to 1. The partition lasts for half of the run, so over the whole run they add up to 0.5.
#[test]
#[ignore = "slow"]
fn failures_on_both_sides_of_partition_are_shown() {
    let place = copy_fixtures(&["headlines"]);
    place.assert_exit("sweep a1.json --seeds 1 -o out", 0, &["`small`", "61.8%", "37.4% for `large`", "violations"]);
    let summary = place.json("out/summary.json");
    let [small, large] = ["small", "large"].map(|side| {
        let outcome = super::table_parser::outcome(&summary, 0, "all", side);
        outcome["failed"].as_f64().unwrap() / outcome["count"].as_f64().unwrap()
    });
    assert!(small > large && (small + large - 0.5).abs() < 0.02, "{small} {large}");
}

#[test]
fn warmup_failures_are_mentioned() {
    let screen =
        copy_fixtures(&["headlines"]).run_expecting("run size.json --set sweep=null --set duration=600ms --details", 0);
    assert_line(&screen, &["Only", "warm-up", "failed"]);
    assert_line(&screen, &["No stale reads", "lost writes"]);
    assert_line(&screen, &["failed (started before"]);
}

#[test]
fn sweep_of_sampled_runs_mentions_sampling() {
    copy_fixtures(&["headlines"]).assert_exit("sweep a1.json --seeds 1 --set sample=10", 0, &["seen (sampled)."]);
}

/// Every write at ALL needs the node that is down, and half of the clients write at ALL.
#[test]
fn outage_of_single_step_or_group_is_reported() {
    let scenario = r#"{ "version": 2, "duration": "10s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } }, "clients": [
        { "name": "web", "arrival": { "open": { "rate": "50/s" } }, "mix": { "put": 1 } },
        { "name": "billing", "w": "all", "arrival": { "open": { "rate": "50/s" } }, "mix": { "put": 1 } } ],
      "script": [{ "name": "blip", "at": "1s", "for": "100ms", "pause": { "nodes": "n1" } },
        { "name": "down", "at": "8s", "crash": { "nodes": "n1" } }] }"#;
    let place = folder(&[("x.json", scenario)]);
    place.assert_exit(
        "sweep x.json --seeds 2 --set clients.web.w=all",
        0,
        &["During `down`, 100% of operations failed."],
    );
    place.assert_exit("run x.json --set clients.web.w=all", 0, &["During `down`, 100% of operations failed."]);
    place.assert_exit(
        "drill x.json node-down=5s",
        0,
        &["for `billing`, the highest failure rate of any case is 100%."],
    );
}

#[test]
fn step_that_never_started_is_reported() {
    let place = copy_fixtures(&["headlines"]);
    for command in ["run", "sweep --seeds 2", "run --format markdown", "run after.json"] {
        let screen = place.run_ok(&format!("{command} after.json --set duration=10s"));
        assert!(screen.split("<details>").next().unwrap().contains("step read did not begin"), "{screen}");
    }
    assert!(!place.run_ok("run after.json --set duration=10s").contains("not modelled"));
    assert!(place.run_ok("run after.json --set duration=10s --details").contains("disk latency is not modelled"));
}

#[test]
#[ignore = "slow"]
fn first_symbol_matches_exit_status() {
    let (place, mut rng, mut seen) =
        (copy_fixtures(&["headlines"]), Stream::new(1, Purpose::Script, 0), BTreeSet::new());
    let mut one_of = |choices: &[&'static str]| choices[rng.below(choices.len() as u64) as usize];
    let bounds =
        ["put.latency.p50<4ms", "stale.reads=0", "put.latency.p50<1s", "put.latency.p50<1us", "get.latency.p999<1s"];
    for case in 0..24 {
        let verb =
            one_of(&["sweep --seeds 1 --set sweep=null", "sweep --seeds 2", "sweep --seeds 5", "choose --budget 5"]);
        let command = format!(
            "{verb} levels.json --set duration=200ms --require {} --require {} -o {case}",
            one_of(&bounds),
            one_of(&bounds)
        );
        let output = place.run(&command);
        let (mark, sign, word) = match status(&output) {
            0 => ('✓', "### ✅", "held"),
            1 => ('✗', "### ❌", "broken"),
            3 => ('?', "### ⚠️", "inconclusive"),
            _ => panic!("{command}: {}", text(&output.stderr)),
        };
        assert!(text(&output.stdout).starts_with(mark), "{command}: {}", text(&output.stdout));
        let results = dynamo_sim::Results::open(place.join(case.to_string().as_str())).unwrap();
        assert!(results.markdown().starts_with(sign), "{command}");
        // The HTML page takes its status symbol from this field.
        assert_eq!(place.json(&format!("{case}/summary.json"))["status"], word, "{command}");
        seen.insert(mark);
    }
    assert_eq!(seen.len(), 3);
    for (metric, limit, code, mark) in [("p50", "1s", 0, '✓'), ("p50", "1us", 1, '✗'), ("p999", "1s", 3, '?')] {
        let expect = format!(r#"expect=[{{"metric":"get.latency.{metric}","below":"{limit}"}}]"#);
        let output = place.run(&format!("run levels.json --set sweep=null --set {expect}"));
        assert_eq!((status(&output), text(&output.stdout).chars().next()), (code, Some(mark)));
    }
}

#[test]
#[ignore = "slow"]
fn large_choose_output_fits_screen_and_details_lists_all() {
    let place = folder(&[("shop.json", SHOP)]);
    let choose = "choose shop.json --set cluster.nodes=5 --budget 10 --require get.latency.p50<20ms \
                  --require put.latency.p50<20ms --require stale.fraction<2% --require ops.success>=97%";
    let (screen, details) = (place.run_ok(choose), place.run_ok(&format!("{choose} --details")));
    assert!(screen.contains("21 settings") && screen.lines().count() <= 40, "{screen}");
    assert!((0..21).all(|setting| details.contains(&format!("#{setting} "))), "{details}");
    assert!(details.contains("95 % interval") && !details.contains("0.000000"), "{details}");
}

#[test]
fn sweep_explains_per_run_status_and_keeps_axis_names() {
    let axis = r#"--set sweep.axes=[{"name":"level","path":"cluster.replication.r","values":["one","quorum"]}]"#;
    let place = folder(&[("shop.json", SHOP)]);
    // No single run has the 1,000 gets that a P99 needs.
    place.write("sla.json", r#"{ "extends": "shop.json", "expect": ["get.latency.p99 < 1s"] }"#);
    let output = place.assert_exit(&format!("sweep sla.json {axis} --seeds 8"), 3, &["meets the bound"]);
    assert!(output.contains("per-run verdicts: ? get.latency.p99"), "{output}");
    let by_name = format!(
        "{axis} --set sweep.axes.level.path=cluster.reads.ask --set sweep.axes.level.values=[\"all\",\"needed\"]"
    );
    let output = place.assert_exit(
        &format!("choose shop.json {by_name} --budget 5 --require ops.success>0.5"),
        0,
        &["level=all"],
    );
    assert!(!output.contains("level_axis="), "{output}");
}
