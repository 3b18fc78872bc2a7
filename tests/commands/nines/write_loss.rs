//! Tests the probability of losing an acknowledged write, as estimated by `nines`.

use dynamo_sim::{Bias, Risk, Scenario};

use super::markov_chain::{Component, loss_rate};
use super::{assert_risk_near, first_setting, scenario};
use crate::common::{folder, read};

/// Every node owns every key. A disk is lost for 1/10,000 of the time, and a machine is down for 1/1,000.
const OWNERS: &str = r#"{
  "version": 1,
  "cluster": { "nodes": 3, "ring": { "equal_partitions": { "per_node": 1 } }, "anti_entropy": "off",
    "replication": { "n": 3, "r": 1, "w": 1, "quorum": "strict" }, "hints": { "holder": "coordinator" } },
  "failures": { "disk": { "mtbf": "40000h", "replaced_after": "4h" }, "machine": { "mtbf": "1000h", "back_after": "1h" } }
}"#;

/// Returns the failing components of [`OWNERS`], with times in hours.
fn disks_and_machines(nodes: u32) -> Vec<Component> {
    let disk =
        |node: u32| Component { owners: 1 << node, mean_uptime: 40_000.0, mean_downtime: 4.0, destroys_data: true };
    let machine =
        |node: u32| Component { owners: 1 << node, mean_uptime: 1_000.0, mean_downtime: 1.0, destroys_data: false };
    (0..nodes).flat_map(|node| [disk(node), machine(node)]).collect()
}

/// Returns the write loss probability for each write level in the JSON array `levels`.
fn write_loss_probabilities(set: &[(&str, &str)], levels: &str) -> Vec<f64> {
    let axis = format!(r#"[{{ "name": "w", "path": "cluster.replication.w", "values": {levels} }}]"#);
    let nines = scenario(OWNERS, &[set, &[("sweep.axes", &axis)]].concat()).nines().unwrap();
    nines.settings().map(|setting| setting.lost_write().unwrap().value).collect()
}

/// The tolerance is asymmetric because the estimate may count a loss twice, but misses none.
#[track_caller]
fn assert_matches_markov_chain(estimate: f64, parts: &[Component], is_met: &dyn Fn(u32) -> bool) {
    let exact = 8_760.0 * loss_rate(parts, is_met);
    assert!((0.98..1.1).contains(&(estimate / exact)), "{estimate:e} for {exact:e}");
}

fn lost_write(scenario: &Scenario) -> Risk {
    first_setting(&scenario.nines().unwrap()).lost_write().unwrap()
}

#[test]
#[ignore = "slow"]
fn write_loss_matches_markov_chain_for_every_w() {
    // W = 1 with N = 4 has too many states for a quick test.
    for (n, levels) in [(2, &[1, 2][..]), (3, &[1, 2, 3]), (4, &[2, 3, 4])] {
        let count = n.to_string();
        let estimate = write_loss_probabilities(
            &[("cluster.nodes", &count), ("cluster.replication.n", &count)],
            &format!("{levels:?}"),
        );
        for (index, &w) in levels.iter().enumerate() {
            assert_matches_markov_chain(estimate[index], &disks_and_machines(n), &|running| running.count_ones() >= w);
        }
    }
}

/// Two regions have two owners each. A region is down for 1/1,000 of the time, and destroyed once in 1,000 years.
#[test]
fn write_loss_matches_markov_chain_for_regional_levels() {
    let failures = r#"{ "disk": { "mtbf": "40000h", "replaced_after": "4h" },
        "region": [{ "mtbf": "1000h", "back_after": "1h" }, { "afr": 0.001, "replaced_after": "4h" }] }"#;
    let set = [
        ("cluster.nodes", "4"),
        ("cluster.regions", r#"["east", "west"]"#),
        ("network.between_regions", "20ms"),
        ("cluster.coordination.write_coordinator", "contacted"),
        ("cluster.replication.n", r#"{ "per_region": 2 }"#),
        ("failures", failures),
    ];
    let mut parts: Vec<Component> = disks_and_machines(4).into_iter().filter(|part| part.destroys_data).collect();
    for owners in [0b0011, 0b1100] {
        parts.push(Component { owners, mean_uptime: 1_000.0, mean_downtime: 1.0, destroys_data: false });
        parts.push(Component { owners, mean_uptime: 8_760_000.0, mean_downtime: 4.0, destroys_data: true });
    }
    let estimate = write_loss_probabilities(&set, r#"["local_one", "local_quorum", "each_quorum"]"#);
    assert_matches_markov_chain(estimate[0], &parts, &|running| running != 0);
    assert_matches_markov_chain(estimate[1], &parts, &|running| {
        running & 0b0011 == 0b0011 || running & 0b1100 == 0b1100
    });
    assert_matches_markov_chain(estimate[2], &parts, &|running| running == 0b1111);
}

/// A yearly burst destroys each disk with probability p = 1/100, and a machine is down for q = 1/100 of the time. Any
/// write is lost with all three disks (p³). One that a machine missed is lost with two (3qp²), and one that two
/// machines missed is lost with one (3q²p).
#[test]
fn burst_loses_write_by_destroying_only_running_replicas() {
    let burst = r#"{ "burst": { "afr": 1, "share": 0.01, "replaced_after": "1min" },
                     "machine": { "mtbf": "99h", "back_after": "1h" } }"#;
    let (p, q) = (0.01, 0.01);
    let exact = [p * p * p + 3.0 * q * p * p + 3.0 * q * q * p, p * p * p + 3.0 * q * p * p, p * p * p];
    for (estimate, exact) in write_loss_probabilities(&[("failures", burst)], "[1, 2, 3]").into_iter().zip(exact) {
        assert!((estimate / exact - 1.0).abs() < 0.03, "{estimate:e} for {exact:e}");
    }
}

/// A machine is down for q = 1/721 of the time, and a disk fails λ = 0.02 times a year. At `one`, a write is lost if
/// two owners are down and the third loses its disk. For six replica sets, that is 6 × 3λq² = 6.9e-7 a year. Hints and
/// a flush add 22 s to each half-hour overlap of two outages, which gives the factor 1.012.
#[test]
#[ignore = "slow"]
fn write_loss_bound_makes_choose_prefer_quorum_to_one() {
    let dir = folder(&[("w1.json", &read("tests/data/nines/durable-w1.json"))]);
    let w = r#"--set sweep.axes=[{"name":"w","path":"cluster.replication.w","values":["one","quorum"]}]"#;
    dir.assert_exit(&format!("nines w1.json {w} -o nines"), 0, &["lost write", "ring generated by seed 1"]);
    let settings = &dir.json("nines/nines.json")["settings"];
    let ratio = |index: usize, exact: f64| settings[index]["loss.write_chance"]["value"].as_f64().unwrap() / exact;
    // At `quorum`, one machine must be down and two disks must fail within T = 4 h: 6 sets × 6qλ²T. Losing all three
    // disks adds 3e-11.
    assert!((ratio(0, 6.9e-7 * 1.012) - 1.0).abs() < 0.03 && (ratio(1, 9.15e-9) - 1.0).abs() < 0.03, "{settings}");

    let choose = format!("choose w1.json {w} --set duration=100ms --budget 5 --force -o out");
    let output = dir.run_ok(&format!("{choose} --require loss.write_chance<1e-7"));
    assert!(dir.json("out/summary.json")["answer"]["best"][0] == 1 && !output.contains("W < N"), "{output}");
    dir.assert_exit(&format!("{choose} --require loss.chance<1e-9"), 0, &["loss.write_chance"]);
    let all =
        "choose w1.json --set cluster.replication.w=all --set duration=100ms --budget 5 --require loss.chance<1e-9";
    assert!(!dir.run_ok(all).contains("loss.write_chance"));
}

/// Checks that the protocol loses what the estimate counts: n1 misses a write, and returns between the disk losses of
/// the write's two holders.
#[test]
fn returning_owner_cannot_save_write_whose_hint_is_lost() {
    let script = r#"[{ "at": "1s", "for": "60s", "crash": { "nodes": "n1" } },
        { "at": "30s", "client": "user", "put": { "key": "K", "value": "v", "via": "n2", "w": 2 } },
        { "at": "50s", "crash": { "nodes": "n2", "disk": "lost" } },
        { "at": "120s", "crash": { "nodes": "n3", "disk": "lost" } }]"#;
    let run = scenario(OWNERS, &[("failures", "null"), ("script", script)]).run().unwrap();
    assert_eq!(run.metric("lost.writes"), Some(1.0));
}

#[test]
fn sloppy_quorum_write_loss_equals_data_loss() {
    let set = [("cluster.nodes", "6"), ("cluster.replication.quorum", "sloppy"), ("cluster.hints", "{}")];
    let nines = scenario(OWNERS, &set).nines().unwrap();
    assert_eq!(first_setting(&nines).lost_write(), first_setting(&nines).any_loss());
}

/// `any` loses more writes than `one`, because it accepts a write while all three owners are down, and keeps it only as
/// a hint. For each of 12 ranges, that is so for (1.1e-3)³ of the time. Any of the 12 disks may hold the hint, and each
/// fails 0.219 times a year.
#[test]
fn level_any_can_leave_only_copy_on_coordinator() {
    let set = [("cluster.nodes", "12"), ("cluster.ring.equal_partitions.assignment", "striped")];
    let [any, one] = write_loss_probabilities(&set, r#"["any", 1]"#)[..] else { panic!("two settings") };
    let exact = 12.0 * (1.1e-3 * 1.1e-3 * 1.1e-3) * 12.0 * 0.219;
    assert!(((any - one) / exact - 1.0).abs() < 0.03, "{any:e} {one:e}");
}

/// Without hints, a write that two owners missed has a single copy until their outages end and anti-entropy repairs it.
/// With λ = 0.219 disk failures a year and q = 1/1,000, it is lost at the rate 3λ(q² + 2q/1,000 h × 15 h), which is
/// 0.657 × 31e-6.
#[test]
fn missed_writes_need_repair_or_bound_is_inconclusive() {
    let rare = ("failures.disk.replaced_after", "1min");
    let repair = ("cluster.anti_entropy", r#"{ "every": "20h", "pairs": "all" }"#);
    // Two outages overlap for half an hour, and the last of three repairs follows after 15 hours.
    assert_risk_near(Some(lost_write(&scenario(OWNERS, &[rare, repair, ("cluster.hints", "off")]))), 0.657 * 31e-6);

    let dir = folder(&[("owners.json", OWNERS)]);
    for (set, message) in
        [("cluster.hints.window=30min", "do not fully cover"), ("cluster.storage.buffer=on", "buffer")]
    {
        let (path, value) = set.split_once('=').unwrap();
        assert_eq!(lost_write(&scenario(OWNERS, &[(path, value)])).bias, Some(Bias::MayBeLow));
        let sweep = format!("sweep owners.json --set {set} --seeds 5 --require loss.write_chance<0.5 --force");
        dir.assert_exit(&sweep, 3, &[message]);
    }
}
