//! Failure rates in plain runs, and `nines` against exact values and against those runs.
//!
//! With a rate λ, a repair time D and u = λD, a node loses data when the other owners of one of its ranges are down: the
//! losses in a year are nodes × λ × 2u on a ring with N = 2, and nodes × λ × 3u² with N = 3, or 3λu² on three nodes.

use dynamo_sim::cluster::config::{Action, Fault, When};
use dynamo_sim::protocol::disk::DiskFate;
use dynamo_sim::{Nines, NinesSetting, Risk, Scenario, Status};

use crate::common::{assert_same_files, config, folder};

/// Disks that fail once a year and are back after an hour, on a ring with one range a node.
const RING: &str = r#"{
  "version": 1,
  "cluster": { "nodes": 3, "ring": { "equal_partitions": { "per_node": 1 } }, "replication": { "n": 2, "r": 1, "w": 1 } },
  "failures": { "disk": { "mtbf": "8760h", "replaced_after": "1h", "repair": "anti_entropy" } }
}"#;

/// Failures so frequent that plain runs see losses. `data` is what the 100 keys weigh in a transfer.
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

fn only(nines: &Nines) -> NinesSetting<'_> {
    let setting = nines.settings().next().unwrap();
    assert_eq!(nines.status(), Status::Passed, "{:?}", setting.doubts());
    setting
}

/// Within one and a half times its interval, which is three standard errors.
#[track_caller]
fn assert_meets(risk: Option<Risk>, exact: f64) {
    let risk = risk.expect("it is known");
    assert!(
        risk.precision() <= 0.2 && (risk.value - exact).abs() <= 0.75 * (risk.high - risk.low),
        "{risk:?}: {exact}"
    );
}

#[test]
fn three_copies_on_three_nodes_meet_the_exact_values() {
    let nines = scenario(RING, &[("cluster.replication", r#"{"n": 3, "r": 2, "w": 3}"#)]).nines().unwrap();
    let setting = only(&nines);
    assert_meets(setting.any_loss(), 3.908e-8);
    assert_meets(setting.lost_share(), 3.908e-8);
    assert_meets(setting.reads_without_quorum(), 3.908e-8);
    assert_meets(setting.writes_without_quorum(), 3.0 / 8_760.0);
    assert!(setting.episodes() < 1_000, "{}", setting.episodes());
    assert!((3_500..3_800).contains(&setting.repair_time().unwrap().as_secs()), "{:?}", setting.repair_time());
}

#[test]
fn two_copies_on_a_ring_meet_the_exact_values() {
    let nines = scenario(RING, &[("cluster.nodes", "9")]).precision(0.1).nines().unwrap();
    assert_meets(only(&nines).any_loss(), 2.054e-3);
    assert_meets(only(&nines).lost_share(), 2.283e-4);
    assert_meets(only(&nines).reads_without_quorum(), 1.303e-8);
}

/// A range of 180 GB takes half an hour. Some of it is at risk for all of that time, and on average half of it.
#[test]
fn a_replacement_with_a_throttled_transfer_takes_the_time_of_the_real_data() {
    let failures = r#"{ "disk": { "mtbf": "8760h", "replaced_after": "30min" }, "data": "540GB" }"#;
    let set = [("failures", failures), ("cluster.transfer.throttle", "100MB/s")];
    let nines = scenario(RING, &set).precision(0.1).nines().unwrap();
    let setting = only(&nines);
    assert_meets(setting.any_loss(), 6.847e-4);
    assert_meets(setting.lost_share(), 0.75 * 2.283e-4);
    assert!((3_550..3_700).contains(&setting.repair_time().unwrap().as_secs()), "{:?}", setting.repair_time());
}

#[test]
fn machines_that_fail_cost_availability_and_no_data() {
    let failures = r#"{ "machine": { "mtbf": "1000h", "back_after": { "exponential": { "mean": "1h" } } } }"#;
    let nines = scenario(RING, &[("failures", failures), ("cluster.replication.w", "2")]).nines().unwrap();
    let setting = only(&nines);
    assert_eq!((setting.any_loss(), setting.likeliest_loss()), (None, None));
    assert_meets(setting.reads_without_quorum(), 1e-6);
    assert_meets(setting.writes_without_quorum(), 2e-3);
}

/// Each of two regions has three nodes with a copy each, and a machine is down for u = 1/1000 of the time.
#[test]
fn levels_are_counted_in_their_regions() {
    let text = r#"{
      "version": 1, "store": "cassandra-4.1", "network": { "between_regions": "20ms" },
      "cluster": { "nodes": 6, "regions": ["east", "west"], "ring": { "random_tokens": { "per_node": 1 } },
        "replication": { "r": "local_quorum", "w": "each_quorum" } },
      "failures": { "machine": { "mtbf": "1000h", "back_after": "1h" } }
    }"#;
    let nines = scenario(text, &[]).nines().unwrap();
    assert_meets(only(&nines).reads_without_quorum(), 3e-6);
    assert_meets(only(&nines).writes_without_quorum(), 6e-6);

    let failures = r#"{ "disk": { "mtbf": "1000h", "replaced_after": "1h" } }"#;
    let replication = r#"{ "n": { "per_region": 1 }, "r": "local_one", "w": "any" }"#;
    let nines = scenario(text, &[("failures", failures), ("cluster.replication", replication)]).nines().unwrap();
    assert_meets(only(&nines).reads_without_quorum(), 1e-3);
    assert_meets(only(&nines).lost_share(), 2.0 * 8.76e-3);
    assert_eq!(only(&nines).writes_without_quorum(), None);

    let unmet = scenario(text, &[("cluster.replication", r#"{ "n": 3, "r": "local_quorum", "w": 1 }"#)]).nines();
    assert!(unmet.err().unwrap().to_string().contains("cluster.replication.r"));
}

#[test]
fn plain_runs_agree_where_losses_are_frequent() {
    const RUNS: f64 = 400.0;
    let nines = scenario(FREQUENT, &[]).precision(0.15).nines().unwrap();
    let place = folder(&[("frequent.json", FREQUENT)]);
    place.ok(&format!("sweep frequent.json --seeds {RUNS} -o out"));
    let runs = place.table("out/runs.csv");
    let column = |name: &str| runs.iter().map(|row| row[name].parse().unwrap()).collect::<Vec<f64>>();
    let with_loss = column("lost.initial_values").iter().filter(|lost| **lost > 0.0).count() as f64 / RUNS;
    let losses_per_year = -dynamo_sim::kernel::math::ln_1p(-with_loss) * 4.0 * 8_760.0;
    let failed = 1.0 - column("get.success").iter().sum::<f64>() / RUNS;
    let setting = only(&nines);
    let ratios =
        [setting.losses_per_year().unwrap() / losses_per_year, setting.reads_without_quorum().unwrap().value / failed];
    assert!((0.7..1.4).contains(&ratios[0]) && (0.8..1.25).contains(&ratios[1]), "{ratios:?}");
}

#[test]
fn more_tokens_lose_less_data_more_often() {
    let axis = r#"[{ "name": "tokens", "path": "cluster.ring.random_tokens.per_node", "values": [1, 8] }]"#;
    let set = [("sweep.axes", axis), ("cluster.nodes", "12"), ("cluster.replication.n", "2")];
    let example = Scenario::example("tokens-and-repair").unwrap().set("cluster.transfer.throttle", "100MB/s").unwrap();
    let nines = example.overrides(set.map(|(path, value)| (path.into(), value.into()))).precision(0.3).nines().unwrap();
    let [few, many] = nines.settings().collect::<Vec<_>>()[..] else { panic!("two settings") };
    assert!(many.any_loss().unwrap().low > few.any_loss().unwrap().high);
    assert!(many.loss_size().unwrap() < few.loss_size().unwrap() / 2.0);
    assert!(many.repair_time() < few.repair_time());
}

#[test]
fn any_number_of_jobs_writes_the_same_files_and_the_likeliest_loss_loses_its_key() {
    let place = folder(&[("ring.json", RING)]);
    let axis = r#"--set sweep.axes=[{"name":"nodes","path":"cluster.nodes","values":[3,5]}]"#;
    let text = place.ok(&format!("nines ring.json {axis} -j 1 -o one"));
    assert_eq!(text.replace("in one", "in three"), place.ok(&format!("nines ring.json {axis} -j 3 -o three")));
    assert_same_files(&place.files("one"), &place.files("three"));
    assert!(place.read("one/nines-against-nodes.svg").contains("Nines against nodes"));
    assert_eq!(place.json("one/nines.json")["settings"][1]["likeliest_loss"], "loss-1.json");
    place.exits("run one/loss-1.json -o lost", 1, &[]);
    assert_eq!(place.json("lost/summary.json")["metrics"]["lost.writes"], 1);
    assert!(place.ok("trace one/loss-1.json --format mermaid").contains("LOST"));

    place.refused("nines ring.json -o one", 4, "--force");
    place.ok("nines ring.json -o one --force");
    assert!(place.join("one/loss-0.json").exists() && !place.join("one/loss-1.json").exists());
}

#[test]
fn what_cannot_be_trusted_is_inconclusive_and_has_no_number() {
    let place = folder(&[("ring.json", RING)]);
    for (options, says) in [
        ("--set cluster.anti_entropy=off", "a single failure did not end"),
        ("--set cluster.nodes=12 --set failures.disk.mtbf=1h", "episodes did not end"),
        ("--budget 30", "effective sample size is below 50"),
    ] {
        let said = place.exits(&format!("nines ring.json -o out --force {options}"), 3, &["inconclusive", says]);
        assert!(!said.contains("e-"), "{said}");
        let setting = &place.json("out/nines.json")["settings"][0];
        for metric in ["loss.chance", "loss.share", "get.no_quorum", "put.no_quorum", "loss.per_year", "loss.size"] {
            assert!(setting.get(metric).unwrap().is_null(), "{options}: {setting}");
        }
    }
}

#[test]
fn what_cannot_be_estimated_is_refused_before_anything_is_written() {
    let place = folder(&[("ring.json", RING)]);
    for (arguments, says) in [
        ("smallest", "needs failure rates"),
        ("ring.json --precision 0", "precision"),
        ("ring.json --budget 0", "budget"),
        ("ring.json --set cluster.ring=modulo", "judges key ranges"),
        ("ring.json --set failures={}", "nothing fails"),
        ("ring.json --set failures.disk.afr=0.02", "only one of `mtbf` and `afr`"),
        ("ring.json --set failures.disk.mtbf=0s", "failures.disk.mtbf"),
        (r#"ring.json --set failures.disk.replaced_after={"pareto":{"scale":"1h","shape":1}}"#, "finite mean"),
    ] {
        place.refused(&format!("nines {arguments}"), 2, says);
    }
    assert!(!place.join("results").exists());
}

#[test]
fn each_node_fails_at_its_own_rate_and_failures_overlap() {
    let failures = r#"{ "disk": { "afr": 0.5, "replaced_after": "1d", "repair": "anti_entropy" },
                        "machine": { "mtbf": "73d", "back_after": "1d" } }"#;
    let config = config(RING, &[("failures", failures), ("cluster.nodes", "200"), ("duration", "1460d")], 1);
    let (mut counts, mut starts) = ([0.0; 2], Vec::new());
    for step in &config.steps {
        let (When::At(at), Action::Fault(Fault::Crash { disk, .. })) = (&step.when, &step.action) else { panic!() };
        counts[usize::from(*disk == DiskFate::Kept)] += 1.0;
        starts.push(at.as_ms() / 86_400e3);
    }
    assert!((340.0..450.0).contains(&counts[0]) && (3_750.0..4_130.0).contains(&counts[1]), "{counts:?}");
    assert!(starts.windows(5).any(|five| five[4] - five[0] < 1.0), "five nodes are down together");
}

#[test]
fn shrinking_writes_the_failures_of_a_run_into_its_script() {
    let set = [
        ("duration", "10min"),
        ("failures.disk", r#"{ "mtbf": "2min", "replaced_after": "1min", "repair": "anti_entropy" }"#),
        ("script", r#"[{ "at": "0s", "client": "user", "put": { "key": "K", "value": "v" } }]"#),
        ("expect", r#"[{ "metric": "lost.writes", "equals": 0 }]"#),
    ];
    let smallest = scenario(RING, &set).shrink().unwrap().json();
    assert!(!smallest.contains("failures") && smallest.contains(r#""disk": "lost""#), "{smallest}");
}
