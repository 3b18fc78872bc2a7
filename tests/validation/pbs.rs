//! Compares the full protocol with the WARS model of probabilistically bounded staleness (Bailis et al., VLDB 2012).
//! Under the model's assumptions, simulated latency and staleness must match the exact values for every R and W.
//!
//! The long test simulates a million write-read pairs per setting and compares the results with
//! `results/reference/pbs.md`. `scripts/reference.sh` runs it and regenerates the page.

use std::fmt::Write;

use dynamo_sim_campaign as campaign;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{DurationStats, Freshness};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Disk;
use rayon::prelude::*;
use serde_json::Value as Json;

use crate::common::assert_golden;

const SCENARIO: &str = "scenarios/pbs-lnkd-disk.json";

/// The results of a setting's write-read pairs, pooled over all seeds.
#[derive(Default)]
struct PooledRuns {
    freshness: Freshness,
    read: DurationStats,
    write: DurationStats,
    stale: u64,
}

impl PooledRuns {
    fn pairs(&self) -> f64 {
        self.freshness.pairs() as f64
    }

    fn fresh_at(&self, ms: f64) -> f64 {
        let [fresh, pairs] = self.freshness.counts_at(Span((ms * 1e6).round() as u64));
        fresh as f64 / pairs as f64
    }

    fn visibility(&self, chance: f64) -> f64 {
        self.freshness.visibility(chance).expect("every read is fresh some day") / 1e6
    }
}

/// Runs the scenario with the given delays and quorums, for `seconds` at 10,000 pairs per second with each of `seeds`.
fn simulate(delays: &str, r: u32, w: u32, seconds: u32, seeds: u64) -> PooledRuns {
    let set = |path: &str, value: String| (path.to_string(), value);
    let overrides = [
        set("sweep", "null".into()),
        set("expect", "null".into()),
        set("duration", format!("{seconds}s")),
        set("network.within_region", delays.into()),
        set("cluster.replication.r", r.to_string()),
        set("cluster.replication.w", w.to_string()),
    ];
    let source = Disk::open(SCENARIO).expect("it is part of the repository");
    let loaded = load(&source, &overrides).unwrap_or_else(|errors| panic!("{errors}"));
    let runs: Vec<PooledRuns> = (1..=seeds)
        .into_par_iter()
        .map(|seed| {
            let built = run_config(&loaded.settings[0].spec, seed, &loaded.files).expect("the scenario makes a run");
            let simulated = campaign::simulate(&built.config, 0, &Default::default(), true);
            let measured = simulated.measured.expect("all numbers are kept");
            let tally = measured.tally(0, None);
            PooledRuns {
                freshness: tally.freshness.clone(),
                read: tally.latency(0, Some(0), false).into_owned(),
                write: tally.latency(1, Some(0), false).into_owned(),
                stale: tally.stale,
            }
        })
        .collect();
    let mut pooled = PooledRuns::default();
    for run in runs {
        pooled.freshness.add(&run.freshness);
        pooled.read.add(&run.read);
        pooled.write.add(&run.write);
        pooled.stale += run.stale;
    }
    pooled
}

fn published_delays(name: &str) -> String {
    format!(r#"{{ "published": {{ "fit": "{name}" }} }}"#)
}

fn exponential_delays(rate: &str) -> String {
    format!(
        r#"{{ "by_leg": {{ "write_request": {{ "exponential": {{ "mean": "{}ns" }} }},
        "write_ack": {{ "exponential": {{ "mean": "1ms" }} }}, "read_request": {{ "exponential": {{ "mean": "1ms" }} }},
        "read_response": {{ "exponential": {{ "mean": "1ms" }} }}, "other": "0s" }} }}"#,
        (1e6 / rate.parse::<f64>().expect("a rate")).round()
    )
}

fn reference() -> Json {
    serde_json::from_str(include_str!("../data/reference/pbs.json")).expect("it is JSON")
}

fn number(json: &Json) -> f64 {
    json.as_f64().unwrap_or_else(|| panic!("{json} is no number"))
}

/// A simulated value, its standard error and the exact value.
#[derive(Clone, Copy, Debug)]
struct Comparison {
    exact: f64,
    simulated: f64,
    error: f64,
    /// The precision to which the simulated value can be measured.
    resolution: f64,
}

/// Returns the measurement precision at `ms`: histograms have three significant digits, and the clock 1 ns.
fn resolution(ms: f64) -> f64 {
    0.0005 * ms + 1e-6
}

impl Comparison {
    /// Returns the deviation from the exact value beyond the resolution, in standard errors.
    fn z_score(self) -> f64 {
        let beyond = ((self.simulated - self.exact).abs() - self.resolution).max(0.0);
        if beyond == 0.0 { 0.0 } else { beyond / self.error }
    }
}

fn compare_fraction(exact: f64, simulated: f64, pairs: f64) -> Comparison {
    Comparison { exact, simulated, error: (exact * (1.0 - exact) / pairs).sqrt(), resolution: 0.0 }
}

/// Compares P(fresh at 0) and t-visibility at 99 % and 99.9 % with the reference values.
fn compare_freshness(reference: &Json, simulated: &PooledRuns) -> [Comparison; 3] {
    let pairs = simulated.pairs();
    let time = |name: &str, chance: f64, index: usize| Comparison {
        exact: number(&reference[name]),
        simulated: simulated.visibility(chance),
        error: number(&reference["se"][index]) / pairs.sqrt(),
        resolution: resolution(number(&reference[name])),
    };
    let p0 = number(&reference["p0"]);
    [compare_fraction(p0, simulated.fresh_at(0.0), pairs), time("t99", 0.99, 1), time("t999", 0.999, 2)]
}

/// Compares the P50, P99 and P99.9 of a latency with the reference values.
fn compare_quantiles(reference: &Json, latencies: &DurationStats) -> [Comparison; 3] {
    let compare = |name: &str, q: f64, index: usize| Comparison {
        exact: number(&reference[name]),
        simulated: latencies.quantile(q) as f64 / 1e6,
        error: number(&reference["se"][index]) / (latencies.count() as f64).sqrt(),
        resolution: resolution(number(&reference[name])),
    };
    [compare("p50", 0.5, 0), compare("p99", 0.99, 1), compare("p999", 0.999, 2)]
}

fn assert_near(label: &str, compared: &[Comparison]) {
    for comparison in compared {
        assert!(
            comparison.z_score() <= 4.0,
            "{label}: {comparison:?} is {:.1} standard errors off",
            comparison.z_score()
        );
    }
}

const ENVIRONMENTS: [(&str, &str); 2] = [("LNKD-SSD", "lnkd_ssd"), ("LNKD-DISK", "lnkd_disk")];

const QUORUMS: [(u32, u32); 9] = [(1, 1), (1, 2), (1, 3), (2, 1), (2, 2), (2, 3), (3, 1), (3, 2), (3, 3)];

#[test]
#[ignore = "slow"]
fn staleness_and_latency_match_pbs_model() {
    let reference = reference();
    for (environment, name) in ENVIRONMENTS {
        let exact = &reference["environments"][environment];
        for (r, w) in QUORUMS {
            let label = format!("{environment} R={r} W={w}");
            let simulated = simulate(&published_delays(name), r, w, 1, 2);
            assert!(simulated.pairs() > 18_000.0, "{label}: {} pairs", simulated.pairs());
            if r + w > 3 {
                assert_eq!((simulated.stale, simulated.visibility(1.0)), (0, 0.0), "{label}: quorums overlap");
            } else {
                // Too few pairs for the 99.9 % tail, which the long test checks.
                assert_near(&label, &compare_freshness(&exact["fresh"][format!("{r},{w}")], &simulated)[..2]);
            }
            assert_near(
                &format!("{label}, reads"),
                &compare_quantiles(&exact["read"][r.to_string()], &simulated.read)[..2],
            );
            assert_near(
                &format!("{label}, writes"),
                &compare_quantiles(&exact["write"][w.to_string()], &simulated.write)[..2],
            );
        }
    }
}

/// Compares P(fresh at 0) and t-visibility at 99.9 % with the closed form, in which staleness decays at R times the
/// rate of the write request delay.
fn compare_exponential(quorum: &str, rate: &str, exact: &Json, simulated: &PooledRuns) -> [Comparison; 2] {
    let r = if quorum == "2,1" { 2.0 } else { 1.0 };
    let density = 0.001 * r * rate.parse::<f64>().expect("a rate");
    let error = (0.999 * 0.001 / simulated.pairs()).sqrt() / density;
    let t999 = number(&exact["t999"]);
    let t999 = Comparison { exact: t999, simulated: simulated.visibility(0.999), error, resolution: resolution(t999) };
    [compare_fraction(number(&exact["p0"]), simulated.fresh_at(0.0), simulated.pairs()), t999]
}

#[test]
#[ignore = "slow"]
fn exponential_delays_match_closed_forms() {
    let reference = reference();
    for (quorum, r, w) in [("1,1", 1, 1), ("1,2", 1, 2), ("2,1", 2, 1)] {
        for (rate, exact) in reference["exponential"][quorum].as_object().expect("an object by rate") {
            let simulated = simulate(&exponential_delays(rate), r, w, 1, 1);
            let label = format!("rate {rate}, R,W={quorum}");
            assert_near(&label, &compare_exponential(quorum, rate, exact, &simulated));
            // The number of reads judged stale must equal the number of write-read pairs that were not fresh at time 0.
            assert_eq!(
                simulated.stale as f64,
                simulated.pairs() - (simulated.fresh_at(0.0) * simulated.pairs()).round()
            );
        }
    }
}

/// Results that a wrongly built simulator would give: the environment, the mistake, and P(fresh at 0) for (R, W) = (1,
/// 1), (1, 2) and (2, 1), from 5 million trials each.
const FAULTY_MODELS: [(&str, &str, [f64; 3]); 5] = [
    ("LNKD-SSD", "the coordinator is a replica whose own legs cost nothing", [0.3332, 0.9739, 0.7973]),
    ("LNKD-DISK", "the coordinator is a replica whose own legs cost nothing", [0.3333, 0.6956, 0.6759]),
    ("LNKD-SSD", "reads go to R replicas only", [0.9752, 0.9796, 0.9995]),
    ("LNKD-DISK", "reads go to R replicas only", [0.4448, 0.7161, 0.7672]),
    ("LNKD-DISK", "freshness is judged when the reply arrives", [0.4770, 0.7296, 0.7965]),
];

#[test]
fn tolerance_rejects_wrong_value_and_accepts_noise() {
    let wrong =
        Comparison { exact: 0.43683, simulated: 0.4448, error: (0.43683f64 * 0.56317 / 1e6).sqrt(), resolution: 0.0 };
    assert!(wrong.z_score() > 15.0, "{}", wrong.z_score());
    let right = Comparison { simulated: 0.43783, ..wrong };
    assert!(right.z_score() > 1.0 && right.z_score() < 4.0, "{}", right.z_score());
}

/// Formats a number for the page, with about four significant digits.
fn format_number(value: f64) -> String {
    match value {
        _ if value == 0.0 => "0".into(),
        _ if value >= 100.0 => format!("{value:.1}"),
        _ if value >= 10.0 => format!("{value:.2}"),
        _ => format!("{value:.4}"),
    }
}

fn format_cells(compared: Comparison) -> String {
    format!("{} | {} | {:.1}", format_number(compared.exact), format_number(compared.simulated), compared.z_score())
}

fn format_published(json: &Json) -> String {
    json.as_f64().map_or("–".into(), |value| if value == 0.0 { "0".into() } else { format!("{value}") })
}

const SECONDS: u32 = 10;
const SEEDS: u64 = 10;

/// Formats the table row of a quorum that allows stale reads.
fn freshness_row(exact: &Json, (r, w): (u32, u32), simulated: &PooledRuns) -> String {
    let quorum = format!("{r},{w}");
    let [p0, t99, t999] = compare_freshness(&exact["fresh"][&quorum], simulated).map(format_cells);
    let seen = format_published(&exact["published"][&quorum]["t999"]);
    format!("| {r}, {w} | {} | {p0} | {t99} | {seen} | {t999} |\n", simulated.pairs())
}

#[test]
#[ignore = "slow"]
fn one_reference_page_row_matches_fresh_runs() {
    let simulated = simulate(&published_delays("lnkd_disk"), 1, 2, SECONDS, SEEDS);
    let row = freshness_row(&reference()["environments"]["LNKD-DISK"], (1, 2), &simulated);
    let page = include_str!("../../results/reference/pbs.md");
    assert!(page.contains(&row), "scripts/reference.sh pbs writes the page anew; runs give\n{row}");
}

fn render_page() -> String {
    let reference = reference();
    let mut page = String::from(PREFACE);
    let mut fresh_at_zero: Vec<(&str, Vec<Comparison>)> = Vec::new();
    for (environment, name) in ENVIRONMENTS {
        let exact = &reference["environments"][environment];
        let results: Vec<(u32, u32, PooledRuns)> =
            QUORUMS.iter().map(|&(r, w)| (r, w, simulate(&published_delays(name), r, w, SECONDS, SEEDS))).collect();
        let _ = write!(page, "\n## {environment}\n{FRESHNESS_HEADER}");
        let mut zeros = Vec::new();
        for (r, w, simulated) in &results {
            let quorum = format!("{r},{w}");
            if r + w > 3 {
                assert_eq!((simulated.stale, simulated.visibility(1.0)), (0, 0.0), "{quorum}: quorums overlap");
                let (pairs, seen) = (simulated.pairs(), format_published(&exact["published"][&quorum]["t999"]));
                let _ = writeln!(page, "| {r}, {w} | {pairs} | 1 | 1 | 0.0 | 0 | 0 | 0.0 | {seen} | 0 | 0 | 0.0 |");
                continue;
            }
            let compared = compare_freshness(&exact["fresh"][&quorum], simulated);
            assert_near(&format!("{environment} {quorum}"), &compared);
            zeros.push(compared[0]);
            page.push_str(&freshness_row(exact, (*r, *w), simulated));
        }
        fresh_at_zero.push((environment, zeros));
        let _ = write!(page, "{LATENCY_HEADER}");
        for (kind, other) in [("read", "write"), ("write", "read")] {
            for waits_for in 1..=3 {
                let mut latencies = DurationStats::default();
                let mut seen: Vec<String> = Vec::new();
                for (r, w, simulated) in &results {
                    if (kind == "read" && *r == waits_for) || (kind == "write" && *w == waits_for) {
                        latencies.add(if kind == "read" { &simulated.read } else { &simulated.write });
                        let value = format_published(&exact["published"][format!("{r},{w}")][format!("{kind}_p999")]);
                        if value != "–" && !seen.contains(&value) {
                            seen.push(value);
                        }
                    }
                }
                // Three settings were pooled, such as W = 1, 2 and 3 for reads. They share their random samples, so
                // they carry no more information than one, and the standard error is √3 times larger than the count
                // suggests.
                let mut compared = compare_quantiles(&exact[kind][waits_for.to_string()], &latencies);
                compared.iter_mut().for_each(|comparison| comparison.error *= 3f64.sqrt());
                assert_near(&format!("{environment}, {kind}s that wait for {waits_for}"), &compared);
                let [p50, p99, p999] = compared.map(format_cells);
                let letter = if other == "write" { "R" } else { "W" };
                let _ =
                    writeln!(page, "| {kind}, {letter}={waits_for} | {p50} | {p99} | {} | {p999} |", seen.join(", "));
            }
        }
    }
    page.push_str(EXPONENTIAL_HEADER);
    for (quorum, r, w) in [("1,1", 1, 1), ("1,2", 1, 2), ("2,1", 2, 1)] {
        for (rate, exact) in reference["exponential"][quorum].as_object().expect("an object by rate") {
            let simulated = simulate(&exponential_delays(rate), r, w, SECONDS, SEEDS);
            let compared = compare_exponential(quorum, rate, exact, &simulated);
            assert_near(&format!("rate {rate}, R,W={quorum}"), &compared);
            let [p0, t999] = compared.map(format_cells);
            let _ = writeln!(page, "| {r}, {w} | {rate} | {p0} | {t999} |");
        }
    }
    page.push_str(FAULTY_MODELS_HEADER);
    for (environment, mistake, wrong) in FAULTY_MODELS {
        let (_, zeros) = fresh_at_zero.iter().find(|(name, _)| *name == environment).expect("it was simulated");
        let off: Vec<f64> =
            zeros.iter().zip(wrong).map(|(zero, wrong)| (zero.simulated - wrong).abs() / zero.error).collect();
        assert!(off.iter().any(|off| *off > 6.0), "{environment}: as if {mistake}");
        let off: Vec<String> = off.iter().map(|off| format!("{off:.0}")).collect();
        let _ = writeln!(page, "| {environment} | {mistake} | {} |", off.join(" | "));
    }
    page
}

const PREFACE: &str = "\
# Staleness and latency: published, exact and simulated

What the paper on probabilistically bounded staleness (Bailis, Venkataraman, Franklin, Hellerstein, Stoica, VLDB 2012) published,
what its model says exactly, and what comes out of the simulated protocol. The simulator does not sample the model: replicas store
versions and answer, coordinators count acknowledgements, a client writes a new key and reads it at the instant of the
acknowledgement. The model's conditions hold: the coordinator is no replica, clients and storage take no time, nothing fails,
no repair of any kind, one-way delays of the paper's fits, drawn for each message.

Exact values are convolutions and order statistics, or closed forms. *off* is how many standard errors the simulated value
lies from the exact one, for times beyond the three digits of a histogram; none may be more than 4. Times are milliseconds.
Several published values in a cell are those of several settings in the paper, which should be equal. Its times for LNKD-DISK at
99.9 % (45.5, 43.3) are 10 to 13 % below the exact ones: it took the first time at which an estimate crossed 99.9 %, which comes
too early. The Yammer and wide-area environments are in `scenarios/pbs-ymmr.json` and `scenarios/pbs-wan.json`.

This page is written by `scripts/reference.sh` from runs of `scenarios/pbs-lnkd-disk.json` with other delays and quorums, and fails
to be written where a value is too far off.
";

const FRESHNESS_HEADER: &str = "
How likely a read sent at the acknowledgement is fresh, and after how long 99 % and 99.9 % are. Where R + W > 3 no read was
stale in any pair.

| R, W | pairs | P(fresh at 0) exact | simulated | off | t at 99 % exact | simulated | off | t at 99.9 % published | exact | simulated | off |
|---|---|---|---|---|---|---|---|---|---|---|---|
";

const LATENCY_HEADER: &str = "
Latency: a read depends on R alone, a write on W alone.

| | P50 exact | simulated | off | P99 exact | simulated | off | P99.9 published | exact | simulated | off |
|---|---|---|---|---|---|---|---|---|---|---|
";

const EXPONENTIAL_HEADER: &str = "
## Exponential delays

Acknowledgements, read requests and read responses have a mean of 1 ms, write requests the rate of the row (per ms). The paper
says of rate 4 that 94 % are fresh at once and 99.9 % after 1 ms, of rate 0.1 that 41 % are and that it takes 65 ms.

| R, W | rate | P(fresh at 0) exact | simulated | off | t at 99.9 % exact | simulated | off |
|---|---|---|---|---|---|---|---|
";

const FAULTY_MODELS_HEADER: &str = "
## What a simulator that is wired wrongly would show

How many standard errors P(fresh at 0) lies from what each mistake would give; where all were small, the mistake would be made
here.

| delays | mistake | R, W = 1, 1 | 1, 2 | 2, 1 |
|---|---|---|---|---|
";

#[test]
#[ignore = "a million pairs for each of 36 settings: minutes, and only with all optimisation; see scripts/reference.sh"]
fn whole_reference_page_matches_fresh_runs() {
    assert_golden("results/reference/pbs.md", &render_page(), "scripts/reference.sh pbs");
}
