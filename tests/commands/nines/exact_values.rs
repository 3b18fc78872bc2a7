//! Compares `nines` with exact and published values. These cases also generate `results/reference/nines.md`.

use std::fmt::Write;

use dynamo_sim::{Nines, Scenario};
use dynamo_sim_core::kernel::math;
use dynamo_sim_core::measure::ln_survival_probability;
use serde_json::{Value as Json, json};

use crate::common::{assert_golden, read};

/// A scenario and the expected values of some metrics in its `nines.json`.
struct Case {
    description: &'static str,
    scenario: Scenario,
    tolerance: f64,
    expected: &'static [(&'static str, f64)],
}

/// An estimate and its expected value: one row of the reference page.
struct Comparison {
    description: &'static str,
    metric: &'static str,
    expected: f64,
    estimate: f64,
    tolerance: f64,
}

fn fixture(name: &str) -> Scenario {
    Scenario::from_text(&read(format!("tests/data/nines/{name}.json"))).unwrap()
}

fn build_scenario(cluster: &Json, failures: &Json) -> Scenario {
    Scenario::from_text(&json!({ "version": 1, "cluster": cluster, "failures": failures }).to_string()).unwrap()
}

fn ordered_ring(nodes: u32) -> Json {
    json!({ "owners": (1..=nodes).map(|node| format!("n{node}")).collect::<Vec<_>>() })
}

/// Returns cases whose values follow arithmetically from the mean waits, or from enumerating all node and rack states.
fn exact_cases() -> Vec<Case> {
    let case = |about, scenario, tolerance, known| Case { description: about, scenario, tolerance, expected: known };
    let racks = json!({ "machine": { "mtbf": "3139h", "back_after": "15min" }, "rack": { "mtbf": "89352h", "back_after": "1h" } });
    let neighbours: Json = (0..12)
        .map(|index| json!({ "name": format!("n{}", index + 1), "rack": format!("r{}", index / 4 + 1) }))
        .collect();
    let neighbours = json!({ "nodes": neighbours, "ring": ordered_ring(12), "placement": { "spread": "nodes" } });
    let burst = json!({ "burst": { "afr": 1, "share": 0.01, "replaced_after": "1h" } });
    vec![
        case(
            "5 machines; one restart in 5,000 takes 30 days",
            fixture("spare-part"),
            0.03,
            &[("get.no_quorum", 2.822e-8), ("get.outages", 8.49e-3)],
        ),
        case(
            "4 disks; one replacement in 5,000 takes 90 days",
            fixture("late-disk"),
            0.1,
            &[("loss.chance", 1.145e-11), ("loss.share", 2.862e-12), ("get.no_quorum", 5.72e-11)],
        ),
        case(
            "2 nodes, 120 ms apart",
            fixture("far-apart"),
            0.1,
            &[("loss.chance", 1.233e-6), ("get.no_quorum", 4.11e-5)],
        ),
        case(
            "300 nodes that restart every 20 days",
            fixture("many-restarts"),
            0.1,
            &[("loss.chance", 4.55e-6), ("loss.share", 1.518e-8), ("get.no_quorum", 1.150e-6), ("get.outages", 13.6)],
        ),
        case(
            "12 nodes, a copy in each of 3 racks",
            build_scenario(&json!({ "nodes": 12, "racks": 3, "ring": ordered_ring(12) }), &racks),
            0.03,
            &[("get.no_quorum", 2.475e-8), ("get.outages", 0.01161)],
        ),
        case(
            "the same with neighbours in one rack",
            build_scenario(&neighbours, &racks),
            0.03,
            &[("get.no_quorum", 1.121e-5), ("get.outages", 0.3048)],
        ),
        case(
            "48 nodes; a yearly burst destroys 1 % of the disks",
            build_scenario(&json!({ "nodes": 48, "ring": ordered_ring(48) }), &burst),
            0.03,
            &[("loss.per_year", 4.752e-5), ("loss.share", 1e-6)],
        ),
    ]
}

/// Lynch and Snyder 2018: 96 nodes in three racks. Each holds 307,200 MB, which it receives at 125 MB/s in 2,457 s.
fn lynch_snyder_cases() -> Vec<Case> {
    let cluster = |tokens: u32| json!({ "nodes": 96, "racks": 3, "ring": { "random_tokens": { "per_node": tokens } } });
    let at_limit =
        json!({ "disk": { "afr": 0.25, "replaced_after": "0s" }, "data": "9830400MB", "receiver_limit": "125MB/s" });
    let fixed = json!({ "machine": { "afr": 0.25, "back_after": "2457s" } });
    vec![
        Case {
            description: "Lynch and Snyder, 256 tokens",
            scenario: build_scenario(&cluster(256), &at_limit),
            tolerance: 0.03,
            expected: &[("get.outages", 0.0298)],
        },
        Case {
            description: "their formula, 4 tokens",
            scenario: build_scenario(&cluster(4), &fixed),
            tolerance: 0.05,
            expected: &[("get.outages", 0.0067)],
        },
    ]
}

/// Cidon et al. 2013: 50 of 5,000 nodes fail, so each set of three fails with probability C(50, 3) / C(5,000, 3).
fn cidon_comparison(about: &'static str, copysets: f64, known: f64, tolerance: f64) -> Comparison {
    let ours = -math::exp_m1(ln_survival_probability(copysets, 50.0 * 49.0 * 48.0 / (5_000.0 * 4_999.0 * 4_998.0)));
    Comparison { description: about, metric: "loss in a power outage", expected: known, estimate: ours, tolerance }
}

fn metric_value(nines: &Nines, name: &str) -> f64 {
    let json: Json = serde_json::from_str(&nines.json()).unwrap();
    let found = &json["settings"][0][name];
    found["value"].as_f64().or(found.as_f64()).unwrap_or_else(|| panic!("{name}: {json}"))
}

fn compare_cases(cases: Vec<Case>) -> Vec<Comparison> {
    let compare_case = |Case { description: about, scenario, tolerance, expected: known }| {
        let nines = scenario.nines().unwrap();
        known.iter().map(move |&(name, known)| Comparison {
            description: about,
            metric: name,
            expected: known,
            estimate: metric_value(&nines, name),
            tolerance,
        })
    };
    cases.into_iter().flat_map(compare_case).collect()
}

fn published_comparisons() -> Vec<Comparison> {
    // The paper truncates 0.157 % to 0.15 %.
    let mut comparisons = vec![cidon_comparison("Cidon et al., 1,666 copysets", 1_666.0, 0.0015, 0.05)];
    comparisons.push(cidon_comparison("Cidon et al., 8,333 copysets", 8_333.0, 0.0078, 0.01));
    comparisons.extend(compare_cases(lynch_snyder_cases()));
    comparisons
}

fn assert_near(lines: &[Comparison]) {
    for Comparison { description: about, metric: number, expected: known, estimate: ours, tolerance } in lines {
        assert!((ours / known - 1.0).abs() <= *tolerance, "{about}: {number} is {ours:e}, not {known:e}");
    }
}

#[test]
#[ignore = "slow"]
fn estimates_match_the_exact_values() {
    assert_near(&compare_cases(exact_cases()));
    let minutes = metric_value(&fixture("far-apart").nines().unwrap(), "repair.time_ms") / 60e3;
    assert!((360.0..365.0).contains(&minutes), "{minutes}");
}

/// Copying a terabyte at 100 MB/s takes 10,000 s, after a wait of 21,600 s for the new disk. `nines` measures the copy
/// time in a scaled-down pilot run. If it did not scale down the network delays too, the result would double.
#[test]
#[ignore = "slow"]
fn network_delays_do_not_inflate_the_repair_time_of_large_data() {
    let far = fixture("far-apart").set("failures.data", "1TB").unwrap().set("cluster.transfer.throttle", "100MB/s");
    let seconds = metric_value(&far.unwrap().nines().unwrap(), "repair.time_ms") / 1e3;
    assert!((seconds / 31_600.0 - 1.0).abs() < 0.03, "{seconds}");
}

#[test]
#[ignore = "slow"]
fn estimates_match_the_published_values() {
    assert_near(&published_comparisons());
}

/// With 256 tokens, nearly all pairs of the 48 nodes share a range. At N = 2, a disk that fails while almost any other
/// is being replaced thus loses data: 0.2568 times a year, just under 48 × 47 / 8,760.
#[test]
fn fully_overlapping_ring_matches_exact_loss_rate() {
    let cluster = json!({ "nodes": 48, "ring": { "random_tokens": { "per_node": 256 } }, "replication": { "n": 2 } });
    let nines = build_scenario(&cluster, &json!({ "disk": { "afr": 1, "replaced_after": "1h" } })).nines().unwrap();
    assert!((metric_value(&nines, "loss.per_year") / 0.2568 - 1.0).abs() < 0.03);
}

const PAGE: &str = "# Nines: exact, published and summed

`scripts/reference.sh nines` writes this page from the cases in `tests/commands/nines/exact_values.rs`. [The method](../../docs/methods/nines.md)
explains the numbers. Counts and chances are of one year.
";

const SOURCES: &str = "
Cidon et al. 2013 let 50 of 5,000 nodes die. No ring has their copysets, so these rows test the
formula of bursts alone. Lynch and Snyder 2018 have 96 nodes in three racks,
an annual failure rate of 0.25 and a repair of 2,457 s. For 4 tokens they print 0.0035, from 7.5 neighbours of a node; their
own formula gives 14.25, as a ring does.
";

#[test]
#[ignore = "writes results/reference/nines.md"]
fn reference_page_matches_the_estimates() {
    let mut page = PAGE.to_string();
    for (kind, lines) in [("published", published_comparisons()), ("exact", compare_cases(exact_cases()))] {
        assert_near(&lines);
        write!(page, "\n## Beside {kind} values\n\n| case | number | {kind} | ours | ratio |\n|---|---|---|---|---|\n")
            .unwrap();
        for (index, Comparison { description: about, metric: number, expected: known, estimate: ours, .. }) in
            lines.iter().enumerate()
        {
            let about = if index > 0 && lines[index - 1].description == *about { "" } else { about };
            writeln!(page, "| {about} | {number} | {known:e} | {ours:.3e} | {:.2} |", ours / known).unwrap();
        }
        page += if kind == "published" { SOURCES } else { "" };
    }
    assert_golden("results/reference/nines.md", &page, "scripts/reference.sh nines");
}
