//! Tests the WARS model against published values, closed forms and brute force, and the `predict` command end to end.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::{Dist, Purpose, Stream, exp, ln, sqrt};
use dynamo_sim_core::measure::{Deployment, Estimate, Legs, Prediction, all_pairs, questions, simulate, trial_setup};
use dynamo_sim_core::network::DelaySampler;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::{Disk, Memory, Source};
use serde_json::{Value as Json, json};

use crate::common::{config, folder, read_json, root, run, text};

const TRIALS: usize = 200_000;
/// The trial count for tests that cover many deployments.
const REDUCED_TRIALS: usize = 100_000;
/// The `(R, W)` pairs that allow stale reads with N = 3.
const PARTIAL_QUORUMS: [(usize, usize); 3] = [(1, 1), (1, 2), (2, 1)];

/// Delay distributions of the four messages in the WARS model: write (W), ack (A), read (R) and response (S).
type LegDelays = [Dist; 4];

fn leg_delays(write: Dist, other: Dist) -> LegDelays {
    [write, other.clone(), other.clone(), other]
}

fn ssd() -> LegDelays {
    leg_delays(Dist::lnkd_ssd(), Dist::lnkd_ssd())
}

fn disk() -> LegDelays {
    leg_delays(Dist::lnkd_disk_write(), Dist::lnkd_ssd())
}

/// Returns an exponential distribution with `rate` per millisecond.
fn exponential(rate: f64) -> Dist {
    Dist::Exponential { mean: 1e6 / rate }
}

fn legs(delays: &LegDelays) -> Legs {
    let [write, ack, read, response] = delays.each_ref().map(DelaySampler::of);
    Legs { write, ack, read, response }
}

fn three_replicas(delays: &LegDelays) -> Deployment {
    Deployment::of(vec![legs(delays); 3])
}

/// Statistics by name. `1,2 p0` is the probability that a read right after a write is fresh with R = 1 and W = 2, and
/// `1,2 t99` is the time until 99 % of reads are fresh. `r1 p50` is the median read latency with R = 1, and `w2 p999`
/// is the P99.9 of write latency with W = 2. Times are in milliseconds.
type Statistics = BTreeMap<String, f64>;

fn statistics(outcome: &Prediction) -> Statistics {
    let ms = |estimate: Estimate| estimate.value / 1e6;
    let mut stats = Statistics::new();
    for k in 1..=3 {
        for (name, q) in [("p50", 0.5), ("p99", 0.99), ("p999", 0.999)] {
            stats.insert(format!("r{k} {name}"), ms(outcome.reads(k).quantile(q)));
            stats.insert(format!("w{k} {name}"), ms(outcome.writes(k).quantile(q)));
        }
    }
    for (r, w) in PARTIAL_QUORUMS {
        stats.insert(format!("{r},{w} p0"), outcome.waits(r, w).share_up_to(0).value);
        stats.insert(format!("{r},{w} t99"), ms(outcome.waits(r, w).quantile(0.99)));
        stats.insert(format!("{r},{w} t999"), ms(outcome.waits(r, w).quantile(0.999)));
    }
    stats
}

/// Lists the statistics that differ from `reference` by more than four standard errors plus one nanosecond tick.
/// `reference` holds each value with the standard error of a single trial.
fn disagreements(measured: &Statistics, reference: &BTreeMap<String, (f64, f64)>, trials: usize) -> Vec<String> {
    let limit = |se1: f64| 4.0 * se1 / sqrt(trials as f64) + 1e-6;
    let wrong = reference.iter().filter(|(name, (value, se1))| (measured[*name] - value).abs() > limit(*se1));
    wrong.map(|(name, (value, se1))| format!("{name}: {}, not {value} ± {}", measured[name], limit(*se1))).collect()
}

/// Values of the model computed without the simulator. The file's `note` gives the method.
const REFERENCE: &str = "tests/data/reference/wars.json";

/// Returns the exact values for an environment, with the standard errors of a single trial.
fn reference(file: &Json, environment: &str) -> BTreeMap<String, (f64, f64)> {
    let number = |value: &Json| value.as_f64().unwrap_or_else(|| panic!("{value} is a number"));
    let entry = &file["N3"][environment];
    let mut values = BTreeMap::new();
    for k in 1..=3 {
        for (short, long) in [("r", "Lr"), ("w", "Lw")] {
            let cell = &entry[long][k.to_string()];
            for (index, name) in ["p50", "p99", "p999"].into_iter().enumerate() {
                values.insert(format!("{short}{k} {name}"), (number(&cell[name]), number(&cell["se1"][index])));
            }
        }
    }
    for (r, w) in PARTIAL_QUORUMS {
        let cell = &entry["RW"][format!("{r},{w}")];
        for name in ["p0", "t99", "t999"] {
            values.insert(format!("{r},{w} {name}"), (number(&cell[name]), number(&cell[format!("{name}_se1")])));
        }
    }
    values
}

#[test]
#[ignore = "slow"]
fn published_environments_match_for_every_r_and_w() {
    let file = read_json(REFERENCE);
    for (name, delays) in [("LNKD-SSD", ssd()), ("LNKD-DISK", disk())] {
        let outcome = simulate(&three_replicas(&delays), &all_pairs(3), TRIALS, 1);
        let wrong = disagreements(&statistics(&outcome), &reference(&file, name), TRIALS);
        assert!(wrong.is_empty(), "{name}: {wrong:#?}");
    }
}

/// The correct model, and plausible ways to implement it wrongly.
#[derive(Clone, Copy, PartialEq, Debug)]
enum ModelVariant {
    Correct,
    /// A read queries only R replicas, sampled anew in each trial.
    AsksOnlyR,
    /// The value is read when the response arrives.
    ValueReadAtReply,
    /// The coordinators are two of the replicas, and their own legs take no time.
    OwnLegsAreFree,
    /// The inequality points the way the paper prints it: fresh if w_t + t + R <= W.
    AsPrinted,
    /// The response delay is sampled from the write distribution.
    ResponseAsWrite,
}

/// Runs trials without any code from `wars`, evaluating each R, W and time separately.
fn brute_force(delays: &LegDelays, wiring: ModelVariant, trials: usize) -> Statistics {
    let [write, ack, read, response] = delays.each_ref().map(Dist::compile);
    let mut random = Stream::new(5, Purpose::Prediction, 99);
    // Indexed by R and W. Write latencies are at R = 0, and read latencies at W = 0.
    let mut columns: [[Vec<f64>; 4]; 4] = Default::default();
    for _ in 0..trials {
        let (write_coordinator, read_coordinator) = (random.below(3) as usize, random.below(3) as usize);
        let mut draw = |sampler: &dynamo_sim_core::kernel::Sampler, replica: usize, coordinator: usize| {
            let ms = sampler.sample(random.bits()) as f64 / 1e6;
            if wiring == ModelVariant::OwnLegsAreFree && replica == coordinator { 0.0 } else { ms }
        };
        let w: Vec<f64> = (0..3).map(|replica| draw(&write, replica, write_coordinator)).collect();
        let a: Vec<f64> = (0..3).map(|replica| draw(&ack, replica, write_coordinator)).collect();
        let r: Vec<f64> = (0..3).map(|replica| draw(&read, replica, read_coordinator)).collect();
        let back = if wiring == ModelVariant::ResponseAsWrite { &write } else { &response };
        let s: Vec<f64> = (0..3).map(|replica| draw(back, replica, read_coordinator)).collect();
        let mut acks: Vec<f64> = (0..3).map(|replica| w[replica] + a[replica]).collect();
        acks.sort_by(f64::total_cmp);
        for k in 1..=3 {
            columns[0][k].push(acks[k - 1]);
        }
        let mut order: Vec<usize> = (0..3).collect();
        random.shuffle(&mut order);
        for k in 1..=3 {
            let mut queried = if wiring == ModelVariant::AsksOnlyR { order[..k].to_vec() } else { order.clone() };
            queried.sort_by(|x, y| (r[*x] + s[*x]).total_cmp(&(r[*y] + s[*y])));
            columns[k][0].push(r[queried[k - 1]] + s[queried[k - 1]]);
            for w_count in 1..=3 - k.min(2) {
                let deficits = queried[..k].iter().map(|&replica| {
                    let seen_at =
                        if wiring == ModelVariant::ValueReadAtReply { r[replica] + s[replica] } else { r[replica] };
                    match wiring {
                        ModelVariant::AsPrinted => seen_at - w[replica] + acks[w_count - 1],
                        _ => w[replica] - seen_at - acks[w_count - 1],
                    }
                });
                let wait = deficits.fold(f64::INFINITY, f64::min).max(0.0);
                columns[k][w_count].push(wait);
            }
        }
    }
    let mut stats = Statistics::new();
    for (index, mut column) in columns.into_iter().flatten().enumerate().filter(|(_, column)| !column.is_empty()) {
        let name = match (index / 4, index % 4) {
            (0, w) => format!("w{w}"),
            (r, 0) => format!("r{r}"),
            (r, w) => format!("{r},{w}"),
        };
        column.sort_by(f64::total_cmp);
        let quantile = |q: f64| column[((q * trials as f64).ceil() - 1.0) as usize];
        if name.contains(',') {
            let fresh = column.partition_point(|wait| *wait <= 0.0) as f64 / trials as f64;
            let tail = [("p0", fresh), ("t99", quantile(0.99)), ("t999", quantile(0.999))];
            stats.extend(tail.map(|(statistic, value)| (format!("{name} {statistic}"), value)));
        } else {
            let tail = [("p50", quantile(0.5)), ("p99", quantile(0.99)), ("p999", quantile(0.999))];
            stats.extend(tail.map(|(statistic, value)| (format!("{name} {statistic}"), value)));
        }
    }
    stats
}

#[test]
#[ignore = "slow"]
fn reference_values_detect_incorrect_model_variants() {
    let file = read_json(REFERENCE);
    let wirings = [
        ModelVariant::AsksOnlyR,
        ModelVariant::ValueReadAtReply,
        ModelVariant::OwnLegsAreFree,
        ModelVariant::AsPrinted,
        ModelVariant::ResponseAsWrite,
    ];
    let trials = TRIALS / 5;
    let right = brute_force(&disk(), ModelVariant::Correct, trials);
    let exact = reference(&file, "LNKD-DISK");
    assert_eq!(disagreements(&right, &exact, trials), [""; 0], "brute force is right itself");
    for wiring in wirings {
        let found = disagreements(&brute_force(&disk(), wiring, trials), &exact, trials);
        assert!(!found.is_empty(), "{wiring:?} passes for the model");
        let sees_staleness = found.iter().any(|message| message.contains("p0"));
        assert!(
            sees_staleness || wiring == ModelVariant::ResponseAsWrite,
            "{wiring:?} changes the share of fresh reads: {found:?}"
        );
    }
    // Querying only R replicas shows up as slow reads, regardless of the write delays.
    let found =
        disagreements(&brute_force(&ssd(), ModelVariant::AsksOnlyR, trials), &reference(&file, "LNKD-SSD"), trials);
    assert!(found.iter().any(|message| message.starts_with("r1 p999")), "{found:?}");
}

/// Returns `(R, W, P(stale at 0), decay rate)` for N = 3 with W ~ Exp(rate) and A = R = S ~ Exp(1). Rates are per
/// millisecond.
fn closed_forms(rate: f64) -> [(usize, usize, f64, f64); 3] {
    let i = |a: f64| 1.0 / a + 2.0 / (a * a) + 2.0 / (a * a * a);
    let first_reader = 3.0 / rate * (i(3.0) - i(3.0 + rate));
    let least_of_two = if rate == 1.0 {
        1.0 - i(3.0)
    } else {
        let parts = 1.0 / (3.0 * rate) - 2.0 * rate / (2.0 * rate + 1.0) + rate * rate / (rate + 2.0);
        1.0 - rate / ((1.0 - rate) * (1.0 - rate)) * parts
    };
    let second = {
        let g = |x: f64| (1.0 - exp(-x) - (1.0 - exp(-(1.0 + rate) * x)) / (1.0 + rate)) / rate;
        let f = |x: f64| 3.0 * x * exp(-x) * g(x) * g(x);
        // Simpson's rule over the range where the integrand is not negligible.
        let (steps, to) = (20_000, 60.0);
        let h = to / f64::from(steps);
        let weight = |index: u32| if index == 0 || index == steps { 1.0 } else { f64::from(2 + index % 2 * 2) };
        (0..=steps).map(|index| weight(index) * f(f64::from(index) * h)).sum::<f64>() * h / 3.0
    };
    [
        (1, 1, least_of_two * first_reader, rate),
        (1, 2, (1.0 / (1.0 + rate) - least_of_two) * first_reader, rate),
        (2, 1, second / 3.0 / (1.0 + 2.0 * rate), 2.0 * rate),
    ]
}

#[test]
#[ignore = "slow"]
fn exponential_delays_agree_with_their_closed_forms() {
    // Each row has the rate of the write delay, P(fresh at 0), and the milliseconds until 99.9 % of reads are fresh.
    // The arrays are for (R, W) = (1, 1), (1, 2) and (2, 1).
    let table = [
        (4.0, [0.942947, 0.991034, 0.997554], [1.0110, 0.5483, 0.1118]),
        (2.0, [0.866548, 0.966637, 0.988720], [2.4469, 1.7537, 0.6058]),
        (1.0, [0.751800, 0.913130, 0.961944], [5.5142, 4.4644, 1.8195]),
        (0.5, [0.624792, 0.839197, 0.908798], [11.8550, 10.1604, 4.5131]),
        (0.2, [0.486905, 0.753320, 0.816781], [31.2023, 27.5405, 13.0267]),
        (0.1, [0.419559, 0.713221, 0.757302], [63.6379, 56.5871, 27.4591]),
    ];
    for (rate, fresh, after) in table {
        let deployment = three_replicas(&leg_delays(exponential(rate), exponential(1.0)));
        let outcome = simulate(&deployment, &PARTIAL_QUORUMS, REDUCED_TRIALS, 1);
        for (index, (r, w, stale, decay)) in closed_forms(rate).into_iter().enumerate() {
            let name = format!("rate {rate}, r {r}, w {w}");
            assert!((1.0 - stale - fresh[index]).abs() < 1.5e-6, "{name}: the closed form gives {}", 1.0 - stale);
            let waits = outcome.waits(r, w);
            for t in [0.0, 0.5, 2.0, 10.0] {
                let expected = 1.0 - stale * exp(-decay * t);
                let share = waits.share_up_to((t * 1e6) as u64).value;
                let limit = 4.0 * sqrt(expected * (1.0 - expected) / REDUCED_TRIALS as f64) + 1e-5;
                assert!((share - expected).abs() < limit, "{name}: {share} at {t} ms, not {expected} ± {limit}");
            }
            for q in [0.99, 0.999] {
                let expected = (ln(stale / (1.0 - q)) / decay).max(0.0);
                // Allow four standard errors of a quantile. The probability density at this quantile is decay · (1 -
                // q).
                let limit = 4.0 * sqrt(q / (1.0 - q) / REDUCED_TRIALS as f64) / decay + 1e-5;
                let found = waits.quantile(q).value / 1e6;
                assert!((found - expected).abs() < limit, "{name}: {found} ms at {q}, not {expected} ± {limit}");
                assert!(
                    q < 0.999 || (expected - after[index]).abs() < 1e-4,
                    "{name}: the closed form gives {expected}"
                );
            }
        }
    }
}

#[test]
fn overlapping_quorums_are_always_fresh() {
    for delays in [ssd(), disk(), leg_delays(exponential(0.1), exponential(1.0))] {
        let outcome = simulate(&three_replicas(&delays), &all_pairs(3), 50_000, 2);
        for (r, w) in all_pairs(3) {
            let share = outcome.waits(r, w).share_up_to(0).value;
            assert_eq!(share == 1.0, r + w > 3, "r {r}, w {w}: {share}");
        }
    }
}

#[test]
fn scaling_delays_scales_visibility_but_not_stale_fraction() {
    let simulate_at = |scale: f64| {
        let deployment = three_replicas(&leg_delays(exponential(0.5 / scale), exponential(1.0 / scale)));
        simulate(&deployment, &PARTIAL_QUORUMS, 50_000, 3)
    };
    let (one, seven) = (simulate_at(1.0), simulate_at(7.0));
    for (r, w) in PARTIAL_QUORUMS {
        let (a, b) = (one.waits(r, w), seven.waits(r, w));
        assert!((a.share_up_to(0).value - b.share_up_to(0).value).abs() < 1e-4);
        let ratio = b.quantile(0.99).value / a.quantile(0.99).value;
        assert!((ratio - 7.0).abs() < 0.01, "r {r}, w {w}: {ratio}");
    }
}

#[test]
#[ignore = "slow"]
fn replicas_with_different_delays_match_the_reference_values() {
    let file = read_json(REFERENCE);
    let ms = |w: f64| leg_delays(exponential(w), exponential(1.0));
    let cases = [
        ("EXP one W=.1", [ms(0.1), ms(1.0), ms(1.0)]),
        ("EXP two W=.1", [ms(0.1), ms(0.1), ms(1.0)]),
        ("EXP one W=.5", [ms(0.5), ms(1.0), ms(1.0)]),
        ("1 DISK+2 SSD", [disk(), ssd(), ssd()]),
        ("2 DISK+1 SSD", [disk(), disk(), ssd()]),
        ("EXP one replica all-legs .1", [leg_delays(exponential(0.1), exponential(0.1)), ms(1.0), ms(1.0)]),
    ];
    for (name, replicas) in cases {
        let outcome =
            simulate(&Deployment::of(replicas.iter().map(legs).collect()), &PARTIAL_QUORUMS, REDUCED_TRIALS, 1);
        for (r, w) in PARTIAL_QUORUMS {
            let expected = file["heterogeneous_replicas_mc"][name][format!("{r},{w}")]["p0"].as_f64().expect("a share");
            let found = outcome.waits(r, w).share_up_to(0).value;
            // The reference has its own sampling error, from five million trials.
            let limit = 4.0 * sqrt(expected * (1.0 - expected) * (1.0 / REDUCED_TRIALS as f64 + 1.0 / 5e6));
            assert!((found - expected).abs() < limit, "{name}, r {r}, w {w}: {found}, not {expected} ± {limit}");
        }
    }
}

/// Returns the deployment for a scenario's first setting.
fn scenario_deployment(source: &dyn Source, set: &[(String, String)]) -> Deployment {
    let loaded = load(source, set).unwrap_or_else(|errors| panic!("{errors}"));
    let built = run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("it is a run");
    trial_setup(&built.config, &questions(&built.config)[0]).expect("it can be predicted").deployment
}

fn one_region(fit: &str) -> Memory {
    let text = format!(
        r#"{{ "version": 1, "duration": "1s", "cluster": {{ "nodes": 9, "racks": 3, "replication": {{ "r": 1, "w": 1 }} }},
        "network": {{ "within_region": {{ "published": {{ "fit": "{fit}" }} }} }},
        "clients": [ {{ "name": "users", "arrival": {{ "open": {{ "rate": "10/s" }} }} }} ] }}"#
    );
    Memory::new("one.json", &text)
}

#[test]
fn both_yammer_fit_exponents_match_their_expected_values() {
    // P(fresh at 0) and write P99.9 at R = W = 1, for two versions of the Yammer fit. Bailis et al. computed their
    // results with the exponent 3.5, but printed 3.35.
    for (fit, fresh, write) in [("ymmr", 0.8930, 10.77), ("ymmr_as_printed", 0.8872, 11.12)] {
        let deployment = scenario_deployment(&one_region(fit), &[]);
        assert_eq!(deployment.legs.len(), 1, "racks without a delay of their own make no difference");
        let outcome = simulate(&deployment, &[(1, 1)], TRIALS, 1);
        let share = outcome.waits(1, 1).share_up_to(0);
        assert!((share.value - fresh).abs() < 4.0 * share.error + 5e-5, "{fit}: {share:?}, not {fresh}");
        let p999 = outcome.writes(1).quantile(0.999);
        let (found, error) = (p999.value / 1e6, p999.error / 1e6);
        assert!((found - write).abs() < 4.0 * error + 5e-3, "{fit}: {found} ± {error} ms, not {write}");
        assert!(4.0 * share.error < 0.0029, "the two are told apart");
    }
}

#[test]
#[ignore = "slow"]
fn wide_area_predictions_place_writer_and_reader_independently() {
    let path = root().join("scenarios/pbs-wan.json");
    let source = Disk::open(&path.to_string_lossy()).expect("it is there");
    let deployment = scenario_deployment(&source, &[]);
    let found = statistics(&simulate(&deployment, &all_pairs(3), TRIALS, 1));
    // Brute force: one replica per site, and 75 ms more on each leg that leaves a site.
    let mut random = Stream::new(8, Purpose::Prediction, 7);
    let (write, other) = (Dist::lnkd_disk_write().compile(), Dist::lnkd_ssd().compile());
    let mut fresh = [0u32; 3];
    let mut latencies = [const { Vec::new() }; 6];
    for _ in 0..TRIALS {
        let (writer, reader) = (random.below(3), random.below(3));
        let far = |replica: u64, site: u64| if replica == site { 0 } else { 75_000_000 };
        let mut trial: Vec<[u64; 4]> = Vec::new();
        for replica in 0..3 {
            let mut draw =
                |sampler: &dynamo_sim_core::kernel::Sampler, site| sampler.sample(random.bits()) + far(replica, site);
            trial.push([draw(&write, writer), draw(&other, writer), draw(&other, reader), draw(&other, reader)]);
        }
        let mut acks: Vec<u64> = trial.iter().map(|legs| legs[0] + legs[1]).collect();
        acks.sort_unstable();
        trial.sort_by_key(|legs| legs[2] + legs[3]);
        for (index, (r, w)) in PARTIAL_QUORUMS.into_iter().enumerate() {
            fresh[index] += u32::from(trial[..r].iter().any(|legs| acks[w - 1] + legs[2] >= legs[0]));
        }
        for k in 0..3 {
            latencies[k].push(acks[k]);
            latencies[3 + k].push(trial[k][2] + trial[k][3]);
        }
    }
    for (index, (r, w)) in PARTIAL_QUORUMS.into_iter().enumerate() {
        let (predicted, expected) = (found[&format!("{r},{w} p0")], f64::from(fresh[index]) / TRIALS as f64);
        let limit = 4.0 * sqrt(2.0 * expected * (1.0 - expected) / TRIALS as f64);
        assert!((predicted - expected).abs() < limit, "r {r}, w {w}: {predicted}, not {expected} ± {limit}");
    }
    for (name, column) in ["w1 p50", "w2 p50", "w3 p50", "r1 p50", "r2 p50", "r3 p50"].iter().zip(&mut latencies) {
        column.sort_unstable();
        let median = column[TRIALS / 2] as f64 / 1e6;
        assert!((found[*name] - median).abs() < 0.01 * median, "{name}: {}, not {median}", found[*name]);
    }
    // Bailis et al., table 4: 55 to 56 ms; their error at 50 000 trials is 6 %.
    assert!((found["w1 p999"] - 55.5).abs() < 0.15 * 55.5, "{}", found["w1 p999"]);
}

#[test]
fn slow_link_delays_only_its_replica_and_direction() {
    let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": ["a", "b", "c", { "name": "x", "capacity": 0 }] },
        "network": { "within_region": "1ms", "links": [ { "from": "x", "to": "b", "delay": "9ms" } ] },
        "clients": [ { "name": "users", "arrival": { "open": { "rate": "10/s" } }, "routing": { "load_balancer": { "among": "x" } } } ] }"#;
    let outcome = simulate(&scenario_deployment(&Memory::new("link.json", text), &[]), &all_pairs(3), 1_000, 1);
    let exact = |k: usize| (outcome.writes(k).quantile(0.001).value, outcome.writes(k).quantile(0.999).value);
    assert_eq!([exact(1), exact(2), exact(3)], [(2e6, 2e6), (2e6, 2e6), (10e6, 10e6)], "there 9 ms, back 1 ms");
}

#[test]
fn writing_group_is_predicted_from_its_own_writes() {
    let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "regions": ["e", "w"] },
        "network": { "within_region": "1ms", "between_regions": "20ms" },
        "clients": [
          { "name": "both", "location": "region:e", "w": 2, "mix": { "update": 1 }, "arrival": { "open": { "rate": "10/s" } } },
          { "name": "fills", "location": "region:w", "w": 3, "mix": { "put": 1 }, "arrival": { "open": { "rate": "10/s" } } } ] }"#;
    let config = config(text, &[], 1);
    let setup = trial_setup(&config, &questions(&config)[0]).expect("it can be predicted");
    // Region e has two of the three replicas. From region w the second ack would take 40 ms.
    assert_eq!(simulate(&setup.deployment, &[(1, 2)], 1_000, 1).writes(2).quantile(0.99).value, 2e6);
}

#[test]
fn client_groups_with_different_quorums_are_predicted_separately() {
    let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 5, "regions": ["e", "w"] },
        "network": { "within_region": "1ms", "between_regions": "20ms" },
        "clients": [
          { "name": "looks", "location": "region:e", "r": 1, "mix": { "get": 1 }, "arrival": { "open": { "rate": "10/s" } } },
          { "name": "fills", "location": "region:w", "w": 3, "mix": { "put": 1 }, "arrival": { "open": { "rate": "10/s" } } },
          { "name": "both", "location": "region:w", "r": 3, "w": 1, "mix": { "update": 1 }, "arrival": { "open": { "rate": "10/s" } } } ] }"#;
    let config = config(text, &[], 1);
    let all = questions(&config);
    let summary: Vec<_> = all
        .iter()
        .map(|question| (question.client.map(|client| client.0), question.n, question.r, question.w))
        .collect();
    assert_eq!(summary, [(Some(0), 3, 1, 3), (Some(2), 3, 3, 1)], "who only writes is not asked");
    // Both regions have replicas. The delay between regions is 20 ms each way, but a client can read from a local one.
    let median = |index: usize, r: usize| {
        let outcome =
            simulate(&trial_setup(&config, &all[index]).expect("it can be predicted").deployment, &[(r, 1)], 1_000, 1);
        (outcome.reads(r).quantile(0.5).value, outcome.writes(1).quantile(0.5).value)
    };
    assert_eq!(median(0, 1), (2e6, 2e6), "each has a copy in its own region");
    assert_eq!(median(1, 3), (40e6, 2e6), "the third is far");
}

/// Runs `predict` on `scenario`. Returns its stdout, or its exit status and stderr on failure.
fn predict(scenario: &str, arguments: &[&str]) -> Result<String, (i32, String)> {
    let directory = folder(&[("s.json", scenario)]);
    let output = run(&[&["predict", "s.json"], arguments].concat(), directory.path());
    match output.status.code() {
        Some(0) => Ok(text(&output.stdout)),
        code => Err((code.expect("it was not killed"), text(&output.stderr))),
    }
}

const SMALL: &str = r#"{ "version": 1, "duration": "4s",
  "cluster": { "nodes": 5, "replication": { "r": 1, "w": 1 }, "storage": { "write": { "exponential": { "mean": "200us" } } } },
  "network": { "within_region": { "exponential": { "mean": "1ms" } } },
  "clients": [ { "name": "users", "count": 5, "arrival": { "open": { "rate": "500/s" } }, "keys": { "uniform": { "count": 20 } },
    "mix": { "get": 0.5, "put": 0.5 } } ],
  "script": [ { "name": "down", "at": "1s", "for": "1s", "crash": { "nodes": "n1" } } ],
  "sweep": { "seeds": 2, "axes": [ { "name": "w", "path": "cluster.replication.w", "values": [1, 3] } ] } }"#;

#[test]
fn output_depends_on_seed_but_not_on_jobs() {
    let with = |more: &[&str]| {
        let arguments = [&["--trials", "20000", "--format", "csv"], more].concat();
        predict(SMALL, &arguments).expect("it can be predicted")
    };
    let baseline = with(&["-j", "1"]);
    assert_eq!(baseline, with(&["-j", "2"]));
    assert_ne!(baseline, with(&["--seed", "2"]));
    assert!(
        baseline
            .starts_with("setting,w_axis,client,n,r,w,source,metric,value,error\n0,1,,3,1,1,predicted,fresh_at(0s),0."),
        "{baseline}"
    );
}

#[test]
#[ignore = "slow"]
fn ladder_option_adds_one_effect_at_a_time_to_the_model() {
    let output =
        predict(SMALL, &["--trials", "20000", "--ladder", "--all", "--format", "json"]).expect("it can be predicted");
    let output: Json = serde_json::from_str(&output).expect("it is JSON");
    for (setting, w) in [(0, 1), (1, 3)] {
        let row = &output["settings"][setting];
        assert_eq!((&row["n"], &row["r"], &row["w"]), (&json!(3), &json!(1), &json!(w)));
        assert_eq!(row["all"].as_array().map(Vec::len), Some(9));
        let rungs = row["ladder"].as_array().expect("a ladder");
        let names: Vec<&str> = rungs.iter().filter_map(|rung| rung["adds"].as_str()).collect();
        assert_eq!(
            names,
            [
                "its conditions",
                "+ client hop",
                "+ replicas coordinate",
                "+ storage",
                "+ workload",
                "+ timeouts, stand-ins",
                "+ faults, gossip",
                "+ hints",
                "+ read repair",
                "+ anti-entropy"
            ],
            "what the file does not have is no rung"
        );
        assert_eq!(rungs.last().expect("a top")["simulated"], row["simulated"], "the top is the scenario");
        let number = |metrics: &Json, metric: &str| metrics[metric]["value"].as_f64().expect("a number");
        // The first rung keeps all the model's assumptions, so it must match the model. It has 2 seeds × 2,000 trials.
        let (model, bottom_rung) = (&row["predicted"], &rungs[0]["simulated"]);
        for metric in ["fresh_at(0s)", "get.latency.p50_ms", "put.latency.p50_ms"] {
            let (model, bottom_rung) = (number(model, metric), number(bottom_rung, metric));
            assert!((model - bottom_rung).abs() < 0.05 * model, "{metric}: {bottom_rung}, not {model}");
        }
        // The client hop adds two legs of 1 ms each. In the next rung a replica coordinates the write.
        let put = |rung: usize| number(&rungs[rung]["simulated"], "put.latency.p50_ms");
        assert!(put(1) > put(0) + 1.0, "the client hop takes its time: {} and {}", put(0), put(1));
    }
    assert_eq!(output["settings"][0]["all"], output["settings"][1]["all"], "settings share their trials");
}

#[test]
fn unsupported_scenarios_are_rejected_with_reason() {
    let cases = [
        (
            r#""cluster": { "nodes": 3 }, "script": [ { "at": "0s", "client": "z", "get": { "key": "K" } } ]"#,
            "no `clients`",
        ),
        (
            r#""duration": "1s", "cluster": { "nodes": 3 }, "network": { "within_region": "0s" },
               "clients": [ { "name": "users", "arrival": { "closed": { "think": "1ms" } } } ]"#,
            "no delay",
        ),
        (
            r#""duration": "1s", "cluster": { "nodes": 3 },
               "clients": [ { "name": "users", "mix": { "get": 1 }, "arrival": { "closed": { "think": "1ms" } } } ]"#,
            "no client sends writes",
        ),
        (
            r#""duration": "1s", "cluster": { "nodes": 3 }, "network": { "loss": 1 },
               "clients": [ { "name": "users", "arrival": { "closed": { "think": "1ms" } } } ]"#,
            "are lost",
        ),
    ];
    for (rest, expected) in cases {
        let (status, message) = predict(&format!(r#"{{ "version": 2, {rest} }}"#), &[]).expect_err("it cannot be");
        assert!(status == 2 && message.contains(expected), "{status}: {message}");
    }
    let (status, message) = predict(SMALL, &["--after", "5"]).expect_err("a time has a unit");
    assert!(status == 2 && message.contains("--after"), "{message}");
}

#[test]
#[ignore = "slow"]
fn output_fits_in_100_columns() {
    let output = predict(SMALL, &["--trials", "20000", "--ladder", "--all"]).expect("it can be predicted");
    let long: Vec<&str> = output.lines().filter(|line| line.chars().count() > 100).collect();
    assert!(long.is_empty(), "{long:#?}");
    assert!(output.contains("\nw=1  n=3  r=1\n"), "{output}");
}

#[test]
fn prediction_without_a_ladder_points_to_what_the_model_omits() {
    let output = predict(SMALL, &["--trials", "1000", "--no-simulation"]).expect("it can be predicted");
    assert!(["disks", "--ladder", "--no-simulation"].iter().all(|word| output.contains(word)), "{output}");
}
