//! Tests failure rates in ordinary runs, and compares `nines` with exact values and with those runs.
//!
//! Let λ be the failure rate, D the repair time and u = λD. A disk failure loses data when the other owners of one of
//! its ranges are down. Annual losses are nodes × λ × 2u on a ring with N = 2, and nodes × λ × 3u² with N = 3, or 3λu²
//! on three nodes.

mod advice;
mod asymmetric_clusters;
mod bounds;
mod exact_values;
mod limits;
mod markov_chain;
mod old_formats;
mod repair_times;
mod write_loss;

use dynamo_sim::{Bias, Nines, NinesSetting, Risk, Scenario, Status};
use dynamo_sim_core::cluster::{Action, Fault, StepTrigger};
use dynamo_sim_core::protocol::DiskFate;

use crate::common::{assert_line, assert_same_files, config, folder};

/// Disks fail once a year and are replaced after an hour, on a ring with one range per node.
const RING: &str = r#"{
  "version": 1,
  "cluster": { "nodes": 3, "ring": { "equal_partitions": { "per_node": 1 } }, "replication": { "n": 2, "r": 1, "w": 1 } },
  "failures": { "disk": { "mtbf": "8760h", "replaced_after": "1h", "repair": "anti_entropy" } }
}"#;

/// Failures frequent enough for ordinary runs to lose data. `data` is the transfer size of the 100 keys.
const FREQUENT: &str = r#"{
  "version": 1, "duration": "15min",
  "cluster": { "nodes": 4, "ring": { "equal_partitions": { "per_node": 1, "assignment": "striped" } },
    "replication": { "n": 2, "r": 2, "w": 1, "quorum": "strict" }, "hints": "off", "anti_entropy": "off",
    "transfer": { "throttle": "1kB/s", "batch": "1kB" } },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "0.1/s" } }, "mix": { "get": 1 },
    "keys": { "uniform": { "count": 100 } }, "value_size": "1kB", "routing": { "client_driven": { "poll": "1s" } } } ],
  "failures": { "disk": { "mtbf": "25min", "replaced_after": "20s" }, "machine": { "mtbf": "30min", "back_after": "20s" },
    "data": "106kB" }
}"#;

fn scenario(text: &str, set: &[(&str, &str)]) -> Scenario {
    Scenario::from_text(text).unwrap().overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn first_setting(nines: &Nines) -> NinesSetting<'_> {
    let setting = nines.settings().next().unwrap();
    assert_eq!(nines.status(), Status::Passed, "{:?}", setting.doubts());
    setting
}

/// Asserts that `risk` is within 3 % of `exact` and has no interval, as for an estimate not checked by simulation.
#[track_caller]
fn assert_risk_near(risk: Option<Risk>, exact: f64) {
    let risk = risk.expect("it is known");
    assert!((risk.value / exact - 1.0).abs() < 0.03 && risk.low == risk.high, "{risk:?}: {exact}");
}

#[test]
fn three_replicas_on_three_nodes_match_exact_values() {
    let nines = scenario(RING, &[("cluster.replication", r#"{"n": 3, "r": 2, "w": 3}"#)]).nines().unwrap();
    let setting = first_setting(&nines);
    assert_risk_near(setting.any_loss(), 3.908e-8);
    assert_risk_near(setting.lost_share(), 3.908e-8);
    assert_risk_near(setting.reads_without_quorum(), 3.908e-8);
    assert_risk_near(setting.writes_without_quorum(), 3.0 / 8_760.0);
    assert_risk_near(setting.read_outages(), 6.0 / 8_760.0);
    assert_risk_near(setting.write_outages(), 3.0);
    assert_eq!((setting.episodes(), setting.any_loss().unwrap().bias), (0, None));
    assert!((3_600..3_650).contains(&setting.repair_time().unwrap().as_secs()), "{:?}", setting.repair_time());
}

#[test]
fn rings_with_random_replacement_times_match_the_exact_values() {
    for (n, nodes, losses) in [(2, "9", 2.054e-3), (2, "48", 1.096e-2), (3, "9", 3.517e-7), (3, "48", 1.876e-6)] {
        let disk = r#"{ "mtbf": "8760h", "replaced_after": { "exponential": { "mean": "1h" } } }"#;
        let replication = format!(r#"{{ "n": {n}, "r": {}, "w": 1 }}"#, n - 1);
        let set = [("cluster.nodes", nodes), ("cluster.replication", &replication), ("failures.disk", disk)];
        let nines = scenario(RING, &set).nines().unwrap();
        assert_risk_near(first_setting(&nines).any_loss(), losses);
        assert_risk_near(first_setting(&nines).lost_share(), if n == 2 { 2.283e-4 } else { 3.908e-8 });
        let reads = first_setting(&nines).reads_without_quorum();
        assert_risk_near(reads, if n == 2 { 1.303e-8 } else { 3.908e-8 });
        // With N = 2 and R = 1, reads lack a quorum only if both owners have lost their disks. Each replacement then
        // waits for the other to supply the data, so the estimate may be too low.
        assert_eq!(reads.unwrap().bias, (n == 2).then_some(Bias::MayBeLow));
    }
}

/// A 180 GB range takes half an hour to transfer, after half an hour's wait for the disk. Some data is at risk for that
/// whole hour. But on average only half of it is at risk during the transfer, which gives the factor 0.75.
#[test]
fn repair_time_follows_data_size_and_transfer_limits() {
    let failures = r#"{ "disk": { "mtbf": "8760h", "replaced_after": "30min" } }"#;
    let limit = ("failures.receiver_limit", "200MB/s");
    for pace in
        [&[("cluster.transfer.throttle", "100MB/s")][..], &[limit], &[limit, ("cluster.transfer.throttle", "1GB/s")]]
    {
        let nines =
            scenario(RING, &[&[("failures", failures), ("cluster.data", "540GB")], pace].concat()).nines().unwrap();
        let setting = first_setting(&nines);
        assert_risk_near(setting.any_loss(), 6.847e-4);
        assert_risk_near(setting.lost_share(), 0.75 * 2.283e-4);
        assert!((3_550..3_700).contains(&setting.repair_time().unwrap().as_secs()), "{:?}", setting.repair_time());
    }
}

/// The wait is an hour on average, and half of that comes from one replacement in 5,000.
#[test]
#[ignore = "slow"]
fn simulated_failure_episodes_confirm_the_loss_estimate() {
    let late = r#"{ "mixture": [{ "weight": 0.9998, "of": "30min" }, { "weight": 0.0002, "of": "2500.5h" }] }"#;
    let late = scenario(RING, &[("cluster.nodes", "9"), ("failures.disk.replaced_after", late)]);
    let (nines, exact) = (late.precision(0.1).nines().unwrap(), 2.054e-3);
    let (setting, (simulated, _)) = (first_setting(&nines), first_setting(&nines).simulated_losses().unwrap());
    // Allow three standard errors, which is 0.75 times the width of the 95 % interval.
    assert!(
        simulated.precision() <= 0.1 && (simulated.value - exact).abs() <= 0.75 * (simulated.high - simulated.low),
        "{simulated:?}"
    );
    let estimate = setting.any_loss().unwrap();
    assert!(
        (estimate.value / exact - 1.0).abs() < 0.03 && estimate.low <= simulated.low && estimate.high >= simulated.high,
        "{estimate:?}"
    );
    assert!(setting.episodes() >= 64);
}

#[test]
fn machine_failures_reduce_availability_but_lose_no_data() {
    let failures = r#"{ "machine": { "mtbf": "1000h", "back_after": { "exponential": { "mean": "1h" } } } }"#;
    let set = [("failures", failures), ("cluster.replication.w", "2")];
    let nines = scenario(RING, &set).precision(0.1).nines().unwrap();
    let setting = first_setting(&nines);
    assert_eq!((setting.any_loss(), setting.likeliest_loss(), setting.episodes()), (None, None, 0));
    assert_risk_near(setting.reads_without_quorum(), 1e-6);
    assert_risk_near(setting.writes_without_quorum(), 2e-3);
    assert!(setting.notes().iter().any(|note| note.contains("have no effect")), "{:?}", setting.notes());
    // The note assumes that the only rack is down for an hour in ten years, or 1/87,600 of the time. That is 11.4 times
    // the 1e-6 above, so it costs log10(1 + 11.4) = 1.1 nines.
    assert!(setting.notes().last().unwrap().contains("would cost 1.1 nines of availability"), "{:?}", setting.notes());
}

/// Two regions have one replica each. A region is down for u = 1/1000 of the time, and is destroyed at rate λ = 0.01
/// for ten days, so data is lost at rate 2λ × λ × 10/365.
#[test]
fn region_outages_and_region_losses_match_the_exact_values() {
    let failures =
        r#"{ "region": [{ "mtbf": "1000h", "back_after": "1h" }, { "afr": 0.01, "replaced_after": "10d" }] }"#;
    let regions = [("cluster.regions", r#"["east", "west"]"#), ("network.between_regions", "20ms")];
    let set = [("failures", failures), ("cluster.nodes", "6"), ("cluster.replication.w", "2")];
    let nines = scenario(RING, &[&regions[..], &set].concat()).nines().unwrap();
    let (setting, destroyed) = (first_setting(&nines), 0.1 / 365.0);
    assert_risk_near(setting.any_loss(), 0.02 * destroyed);
    assert_risk_near(setting.writes_without_quorum(), 2.0 * (1e-3 + destroyed));
    assert_risk_near(setting.write_outages(), 2.0 * 8.77);
    let cause = setting.main_cause("put.no_quorum").unwrap();
    assert!(cause.name == "region.0" && (cause.share - 1e-3 / (1e-3 + destroyed)).abs() < 0.01, "{cause:?}");
    assert!(setting.notes().iter().all(|note| !note.contains("independent")));
}

/// A yearly burst takes each node down for an hour with probability p = 1/10,000, so it almost never hits both owners
/// of a range. But machines are also down for u = 1/100 of the time, so the three ranges get 3 × 2pu more outages a
/// year.
#[test]
fn bursts_overlap_with_outages_and_count_once() {
    let estimate = |failures: &str| scenario(RING, &[("failures", failures)]).nines().unwrap();
    let machine = r#""machine": { "mtbf": "9900h", "back_after": "100h" }"#;
    let burst = r#""burst": { "afr": 1, "share": 0.0001, "back_after": "1h" }"#;
    let [without, with] =
        [format!("{{ {machine} }}"), format!("{{ {machine}, {burst} }}")].map(|failures| estimate(&failures));
    let extra_outages =
        first_setting(&with).read_outages().unwrap().value - first_setting(&without).read_outages().unwrap().value;
    assert!((extra_outages / (3.0 * 2.0 * 1e-4 * 1e-2) - 1.0).abs() < 0.03, "{extra_outages}");

    let half = estimate(r#"{ "burst": { "afr": 1, "share": 0.5, "back_after": "1h" } }"#);
    assert_risk_near(first_setting(&half).reads_without_quorum(), 0.25 / 8_760.0);
    // Two or three of three nodes are hit in half of the bursts.
    let outages = first_setting(&half).read_outages().unwrap();
    assert!(outages.bias == Some(Bias::UpperBound) && (0.5..0.6).contains(&outages.value), "{outages:?}");
}

/// Each of two regions has three nodes with one replica each, and a machine is down for u = 1/1000 of the time.
#[test]
fn local_and_each_quorum_availability_is_computed_per_region() {
    let text = r#"{
      "version": 2, "store": "cassandra-4.1", "network": { "between_regions": "20ms" },
      "cluster": { "nodes": 6, "regions": ["east", "west"], "ring": { "random_tokens": { "per_node": 1 } },
        "replication": { "r": "local_quorum", "w": "each_quorum" } },
      "failures": { "machine": { "mtbf": "1000h", "back_after": "1h" } }
    }"#;
    let nines = scenario(text, &[]).nines().unwrap();
    assert_risk_near(first_setting(&nines).reads_without_quorum(), 3e-6);
    assert_risk_near(first_setting(&nines).writes_without_quorum(), 6e-6);

    let failures = r#"{ "disk": { "mtbf": "1000h", "replaced_after": "1h" } }"#;
    let replication = r#"{ "n": { "per_region": 1 }, "r": "local_one", "w": "any" }"#;
    let nines = scenario(text, &[("failures", failures), ("cluster.replication", replication)]).nines().unwrap();
    assert_risk_near(first_setting(&nines).reads_without_quorum(), 1e-3);
    assert_risk_near(first_setting(&nines).lost_share(), 2.0 * 8.76e-3);
    assert_eq!(first_setting(&nines).writes_without_quorum(), None);

    let unmet = scenario(text, &[("cluster.replication", r#"{ "n": 3, "r": "local_quorum", "w": 1 }"#)]).nines();
    assert!(unmet.err().unwrap().to_string().contains("cluster.replication.r"));
}

#[test]
#[ignore = "slow"]
fn estimates_match_simulation_with_frequent_disk_failures() {
    const RUNS: f64 = 400.0;
    let nines = scenario(FREQUENT, &[]).nines().unwrap();
    let dir = folder(&[("frequent.json", FREQUENT)]);
    dir.run_ok(&format!("sweep frequent.json --seeds {RUNS} -o out"));
    let runs = dir.table("out/runs.csv");
    let column = |name: &str| runs.iter().map(|row| row[name].parse().unwrap()).collect::<Vec<f64>>();
    let with_loss = column("lost.initial_values").iter().filter(|lost| **lost > 0.0).count() as f64 / RUNS;
    let losses_per_year = -dynamo_sim_core::kernel::ln_1p(-with_loss) * 4.0 * 8_760.0;
    let failed = 1.0 - column("get.success").iter().sum::<f64>() / RUNS;
    let setting = first_setting(&nines);
    let ratios =
        [setting.losses_per_year().unwrap() / losses_per_year, setting.reads_without_quorum().unwrap().value / failed];
    assert!((0.7..1.4).contains(&ratios[0]) && (0.8..1.25).contains(&ratios[1]), "{ratios:?}");
    assert_eq!(setting.any_loss().unwrap().bias, Some(Bias::MayBeLow), "copying takes most of the repair");
}

#[test]
fn unavailability_matches_simulation_with_rack_and_burst_failures() {
    let failures = r#"{ "rack": { "mtbf": "10min", "back_after": "20s" },
                        "burst": { "mtbf": "5min", "share": 0.3, "back_after": "20s" } }"#;
    let set = [
        ("failures", failures),
        ("cluster.racks", "2"),
        ("duration", "10h"),
        ("cluster.membership.gossip_every", "1min"),
    ];
    let estimate = first_setting(&scenario(FREQUENT, &set).nines().unwrap()).reads_without_quorum().unwrap().value;
    let sweep = scenario(FREQUENT, &set).seeds(1..=8).sweep().unwrap();
    let failed = 1.0 - sweep.settings()[0].metric("get.success").unwrap();
    assert!((0.85..1.2).contains(&(estimate / failed)), "{estimate} {failed}");
}

#[test]
fn more_tokens_lose_less_data_more_often() {
    let axis = r#"[{ "name": "tokens", "path": "cluster.ring.random_tokens.per_node", "values": [1, 8] }]"#;
    let set = [("sweep.axes", axis), ("cluster.nodes", "12"), ("cluster.replication.n", "2")];
    let example = Scenario::example("tokens-and-repair").unwrap().set("cluster.transfer.throttle", "100MB/s").unwrap();
    let nines = example.overrides(set.map(|(path, value)| (path.into(), value.into()))).nines().unwrap();
    let [few, many] = nines.settings().collect::<Vec<_>>()[..] else { panic!("two settings") };
    assert!(many.any_loss().unwrap().value > 2.0 * few.any_loss().unwrap().value);
    assert!(many.loss_size().unwrap() < few.loss_size().unwrap() / 2.0);
    assert!(many.repair_time() < few.repair_time());
}

#[test]
#[ignore = "slow"]
fn output_is_independent_of_jobs_and_loss_scenario_reproduces() {
    let dir = folder(&[("ring.json", RING)]);
    let axis = r#"--set sweep.axes=[{"name":"nodes","path":"cluster.nodes","values":[3,5]}] --budget 200"#;
    let text = dir.run_ok(&format!("nines ring.json {axis} -j 1 -o one"));
    assert_eq!(
        text.replace("written to one", "written to three"),
        dir.run_ok(&format!("nines ring.json {axis} -j 3 -o three"))
    );
    assert_same_files(&dir.files("one"), &dir.files("three"));
    assert!(dir.read("one/nines-against-nodes.svg").contains("Nines vs. nodes"));
    assert_eq!(dir.json("one/nines.json")["settings"][1]["likeliest_loss"], "loss-1.json");
    dir.assert_exit("run one/loss-1.json -o lost", 1, &[]);
    assert_eq!(dir.json("lost/summary.json")["metrics"]["lost.writes"], 1);
    assert!(dir.run_ok("trace one/loss-1.json --format mermaid").contains("LOST"));

    dir.assert_refused("nines ring.json -o one", 4, "--force");
    dir.run_ok("nines ring.json -o one --force");
    assert!(dir.join("one/loss-0.json").exists() && !dir.join("one/loss-1.json").exists());
}

#[test]
fn unreliable_estimate_is_inconclusive_and_omitted() {
    let dir = folder(&[("ring.json", RING)]);
    for (options, message) in [
        ("--set cluster.anti_entropy=off", "single failure"),
        ("--set failures.disk.repair=replace --set failures.disk.mtbf=1s", "can replace"),
    ] {
        let output =
            dir.assert_exit(&format!("nines ring.json -o out --force {options}"), 3, &["inconclusive", message]);
        assert!(!output.contains("e-"), "{output}");
        let setting = &dir.json("out/nines.json")["settings"][0];
        for metric in ["loss.chance", "loss.share", "get.no_quorum", "put.no_quorum", "loss.per_year", "loss.size"] {
            assert!(setting.get(metric).unwrap().is_null(), "{options}: {setting}");
        }
    }
    assert_line(
        &dir.run_expecting("nines ring.json -o out --force --budget 30", 3),
        &["inconclusive", "50 independent samples"],
    );
    let setting = &dir.json("out/nines.json")["settings"][0];
    assert!(setting["loss.chance"].is_object() && setting["check"]["loss.chance"]["episodes"].is_null(), "{setting}");
}

#[test]
fn unsupported_input_is_rejected_before_writing() {
    let dir = folder(&[("ring.json", RING)]);
    for (arguments, message) in [
        ("smallest", "requires failure rates"),
        ("ring.json --precision 0", "precision"),
        ("ring.json --budget 0", "budget"),
        ("ring.json --set cluster.ring=modulo", "evaluates key ranges"),
        ("ring.json --set failures={}", "no failures are configured"),
        ("ring.json --set failures.disk.afr=0.02", "only one of `mtbf` and `afr`"),
        (r#"ring.json --set failures.rack={"afr":0.1}"#, "`back_after`"),
        (r#"ring.json --set failures.burst=[{"afr":1,"share":0,"back_after":"1h"}]"#, "failures.burst.0.share"),
        ("ring.json --set cluster.nodes=17 --set cluster.replication.n=17", "at most 16 replicas"),
        ("ring.json --set failures.disk.mtbf=0s", "failures.disk.mtbf"),
        (r#"ring.json --set failures.disk.replaced_after={"pareto":{"scale":"1h","shape":1}}"#, "finite mean"),
    ] {
        dir.assert_refused(&format!("nines {arguments}"), 2, message);
    }
    assert!(!dir.join("results").exists());
}

#[test]
fn each_node_fails_at_its_own_rate_and_failures_overlap() {
    let failures = r#"{ "disk": { "afr": 0.5, "replaced_after": "1d", "repair": "anti_entropy" },
                        "machine": { "mtbf": "73d", "back_after": "1d" } }"#;
    let config = config(RING, &[("failures", failures), ("cluster.nodes", "200"), ("duration", "1460d")], 1);
    let (mut counts, mut starts) = ([0.0; 2], Vec::new());
    for step in &config.steps {
        let (StepTrigger::At(time), Action::Fault(Fault::Crash { disk, .. })) = (&step.when, &step.action) else {
            panic!()
        };
        counts[usize::from(*disk == DiskFate::Kept)] += 1.0;
        starts.push(time.as_ms() / 86_400e3);
    }
    assert!((340.0..450.0).contains(&counts[0]) && (3_750.0..4_130.0).contains(&counts[1]), "{counts:?}");
    assert!(starts.windows(5).any(|five| five[4] - five[0] < 1.0), "five nodes are down together");
}

#[test]
fn rack_region_and_correlated_failures_hit_their_nodes_at_once() {
    let failures = r#"{ "rack": { "mtbf": "100d", "back_after": "1s" },
                        "burst": { "mtbf": "10d", "share": 0.25, "back_after": "1s" },
                        "region": { "mtbf": "1000d", "back_after": "1s" } }"#;
    let set = [("failures", failures), ("cluster.nodes", "40"), ("cluster.racks", "4"), ("duration", "10000d")];
    let (mut steps, mut hit) = ([0.0; 3], 0.0);
    for step in &config(RING, &set, 1).steps {
        let Action::Fault(Fault::Crash { nodes, disk: DiskFate::Kept, .. }) = &step.action else { panic!() };
        let class =
            ["rack-", "burst-", "region-"].iter().position(|name| step.name.as_ref().unwrap().starts_with(name));
        steps[class.unwrap()] += 1.0;
        match class {
            Some(0) => assert!(nodes.len() == 10 && nodes.iter().all(|node| node.0 % 4 == nodes[0].0 % 4)),
            Some(1) => hit += nodes.len() as f64,
            _ => assert_eq!(nodes.len(), 40),
        }
    }
    assert!((340.0..460.0).contains(&steps[0]) && (900.0..1_100.0).contains(&steps[1]) && steps[2] > 0.0, "{steps:?}");
    assert!((9.7..10.3).contains(&(hit / steps[1])), "{hit}");
}

#[test]
fn destroyed_rack_is_replaced_without_data_loss() {
    let failures = r#"{ "rack": { "mtbf": "20min", "replaced_after": "5s" } }"#;
    let set = [("failures", failures), ("cluster.racks", "2"), ("settle", "5min")];
    let replaced =
        config(FREQUENT, &set, 1).steps.iter().filter(|step| !matches!(step.action, Action::Fault(_))).count();
    let run = scenario(FREQUENT, &set).run().unwrap();
    assert!(replaced >= 2 && run.metric("lost.initial_values") == Some(0.0), "{replaced}");
}

#[test]
#[ignore = "slow"]
fn shrink_turns_sampled_failures_into_script_steps() {
    let set = [
        ("duration", "10min"),
        ("failures.disk", r#"{ "mtbf": "2min", "replaced_after": "1min", "repair": "anti_entropy" }"#),
        ("script", r#"[{ "at": "0s", "client": "user", "put": { "key": "K", "value": "v" } }]"#),
        ("expect", r#"[{ "metric": "lost.writes", "equals": 0 }]"#),
    ];
    let smallest = scenario(RING, &set).shrink().unwrap().json();
    assert!(!smallest.contains("failures") && smallest.contains(r#""disk": "lost""#), "{smallest}");
}

#[test]
fn table_and_figure_mark_an_upper_bound() {
    // A burst destroys each of 100 disks with probability 0.2. Several of the ring's 100 replica sets are then often lost
    // together, and the sum counts each. With 0.03, that is rare.
    let folder = crate::common::folder_with_scenario("curves/burst");
    folder.run_ok(r#"nines s.json --set sweep={"axes":{"failures.burst.share":[0.03,0.2]}} -o out"#);
    let table = folder.table("out/nines.csv");
    let biases = |metric: &str| {
        let rows = table.iter().filter(|row| row["metric"] == metric);
        Vec::from_iter(rows.map(|row| row["value_bias"].as_str()))
    };
    assert_eq!(biases("loss.chance"), ["", "upper_bound"]);
    assert_eq!(biases("loss.chance.nines"), ["", "lower_bound"]);
    assert_eq!(biases("loss.share"), ["", ""]);
    // The bound of 0.0055 is 2.26 nines.
    assert_eq!(folder.read("out/nines-against-share.svg").matches("\"≥ 2.2\"").count(), 1);
}
