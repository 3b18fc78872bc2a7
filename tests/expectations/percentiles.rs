//! Tests that a percentile bound is checked on the pooled operations of all seeds, and needs enough samples.

use dynamo_sim::{Fit, Results, Status};

use super::{bound_scenario, choose_from_seed, cluster_sizes_fixture};
use crate::common::{assert_has_all, assert_line, copy, folder, folder_with_scenario};

#[test]
#[ignore = "slow"]
fn rare_bad_runs_are_not_averaged_away() {
    for (name, bound) in [
        // The P99 of M/M/1 is ln 100 / (2000 − 1600) s = 11.51 ms.
        ("busy-queue", "get.latency.p99<10.5ms"),
        // The only node fails for good after 16 s on average, and a run lasts 2 s. So 1 − 8 (1 − e^(−1/8)) = 6 % of the
        // gets fail.
        ("rare-crash", "get.latency.p99<20ms"),
        ("rare-storm", "get.latency.p99 in late<100ms"),
        ("crash-in-noise", "ops.success>=99%"),
    ] {
        let answer = choose_from_seed(bound_scenario(name), bound, 1);
        assert_ne!(answer.settings[0].fit, Fit::Meets, "{name}: {}", answer.statement);
    }
}

#[test]
#[ignore = "slow"]
fn tail_percentile_is_undecided_if_bursts_may_be_missed() {
    // The P99.9 of M/M/1 is ln 1000 / (2000 − 1600) s = 17.27 ms. These 80 runs have too few long bursts to show it.
    let answer = choose_from_seed(bound_scenario("busy-queue"), "get.latency.p999<17.2ms", 61);
    assert_eq!(answer.settings[0].fit, Fit::Undecided, "{}", answer.statement);
    assert!(answer.settings[0].bounds[0].value < Some(17.2), "{answer:?}");
    let distant = &choose_from_seed(bound_scenario("busy-queue"), "get.latency.p999<26ms", 1).settings[0];
    assert!(distant.fit == Fit::Undecided && distant.text.contains("rare"), "{distant:?}");
}

#[test]
fn percentile_bound_pools_runs_and_reports_detection_limit() {
    let answer = choose_from_seed(bound_scenario("no-queue"), "get.latency.p999<17ms", 1);
    let (setting, bound) = (&answer.settings[0], &answer.settings[0].bounds[0]);
    assert_eq!((setting.fit, setting.seeds), (Fit::Meets, 80));
    // Latency is exponential with a mean of 2 ms, so the true P99.9 is 2 ms · ln 1000 = 13.816 ms.
    assert!(bound.low < Some(13.816) && Some(13.816) < bound.high && bound.high <= Some(17.0), "{bound:?}");
    // 80 runs could miss a problem that affects a fraction 1 − 0.025^(1/80) of all runs, which is 1 run of 22.
    assert_has_all(&bound.note, &["80 runs", "1 in 22"]);
}

#[test]
fn old_verdicts_are_recomputed_from_journal_or_withdrawn() {
    let place = folder(&[]);
    copy(&crate::common::released_path("c970450/choose"), &place.join("choose"));
    let stored = place.json("choose/summary.json")["answer"].clone();
    let answer =
        Results::open(place.join("choose")).expect("it opens").answer().expect("its journal has the latencies");
    // The stored quantiles are pooled over all runs, and almost no gets failed.
    let quantiles = place.table("choose/latency.csv");
    let is_median = |row: &&std::collections::BTreeMap<String, String>| {
        [&row["setting"], &row["op"], &row["outcome"], &row["quantile"]] == ["0", "get", "ok", "0.5"]
    };
    let median: f64 = quantiles.iter().find(is_median).expect("it is there")["latency_ms"].parse().expect("a number");
    let value = answer
        .settings
        .iter()
        .find(|setting| setting.setting == 0)
        .and_then(|setting| setting.bounds[0].value)
        .expect("it has one");
    assert!((value / median - 1.0).abs() < 0.002 && stored["settings"][0]["bounds"][0]["value"] != value, "{value}");
    assert!(answer.warnings.iter().any(|text| text.contains("rare problems")), "{answer:?}");

    std::fs::remove_file(place.join("choose/journal.jsonl")).expect("it is there");
    let without_journal = Results::open(place.join("choose")).expect("it opens");
    assert_eq!((without_journal.answer(), without_journal.status()), (None, Status::Inconclusive));
    assert!(
        without_journal.notices().iter().any(|notice| notice.contains("run the sweep again")),
        "{:?}",
        without_journal.notices()
    );
    place.run_ok("report choose");
    assert!(!place.read("choose.html").contains("is the cheapest"));
}

#[test]
fn window_with_too_few_samples_gets_advice_to_extend_it() {
    for (bound, advice) in [
        ("put.latency.p99 in before < 1s", "first fault later"),
        ("put.latency.p99 in down < 1s", "lengthen the window `down`"),
        ("siblings.p99 in during < 9", "lengthen the window `during`"),
    ] {
        crate::common::run_text(crate::common::SHOP, &[&format!(r#"expect=["{bound}"]"#)]).assert_prints(advice);
    }
}

#[test]
fn too_few_samples_reports_required_count_per_run() {
    let even = r#"--set clients.app.mix={"put":1} --set clients.app.operations=7"#;
    let command = format!("sweep s.json --seeds 2 {even} --require put.latency.p99<20ms");
    let screen = folder_with_scenario("compare/regressions/gate").run_expecting(&command, 3);
    assert_line(&screen, &["each run", "1,000 puts", "35", "`duration`"]);
}

/// The disks are 88% busy, so a few very slow reads determine the P99 of each run.
#[test]
fn choose_attributes_undecided_bound_to_run_variance() {
    let command = "choose sizes.json --set sweep.axes.nodes.values=[2] --set cluster.storage.read={\"lognormal\":{\"median\":\"325us\",\"sigma\":1.5}} \
        --require get.latency.p99<90ms --budget 5";
    cluster_sizes_fixture().assert_exit(command, 3, &["varies across runs from", "88% disk utilization"]);
}
