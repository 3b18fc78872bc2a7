//! Tests which changes in latency, throughput, recovery and cost `compare` reports as worse.

use dynamo_sim::ChangeVerdict::Worse;
use serde_json::json;

use super::{BASE_SWEEP, assert_near, compare_drills, compare_options, compare_sweeps, has_better, row};

#[test]
#[ignore = "slow"]
fn disabling_hints_is_worse_and_never_faster_recovery() {
    let given = [("sweep", "null"), ("clients.app.arrival.open.rate", "10/s")];
    let changes = compare_sweeps("hints", &given, &[("cluster.hints", "off")], 10);
    assert_eq!(row(&changes, "all copies back after").verdict, Worse);
    assert!(!has_better(&changes), "{changes:#?}");
    let [drills, _] = compare_drills("hints-off", "node-killed=30s", ("cluster.hints", "off"));
    assert_eq!(row(&drills, "replicas that stay different").verdict, Worse);
    assert!(!has_better(&drills), "{drills:#?}");
}

#[test]
fn losing_preloaded_values_is_worse() {
    let keys = ("clients.app.keys.uniform.count", "50");
    let changes = compare_sweeps("lost-data", &[keys], &[("cluster.anti_entropy", "off")], 5);
    let lost = row(&changes, "lost initial values");
    assert_eq!((lost.verdict, lost.old, lost.new), (Worse, Some(0.0), Some(50.0)));
}

#[test]
fn lower_throughput_of_closed_loop_clients_is_worse() {
    let changes = compare_sweeps("throughput-falls", &[("network.client", "5ms")], &[("script.gc.for", "700ms")], 5);
    let throughput = row(&changes, "throughput");
    assert_eq!(throughput.verdict, Worse);
    assert_near(throughput.new.zip(throughput.old).map(|(new, old)| new / old), 0.3, 0.02);
}

#[test]
fn rare_slow_reads_worsen_only_multi_get_median() {
    let given = [
        ("chaos", "null"),
        ("duration", "1s"),
        ("clients.app.arrival.open.rate", "20/s"),
        ("clients.app.fan_out", "20"),
        ("cluster.replication.r", "3"),
    ];
    let slow = r#"{"mixture":[{"weight":97,"of":"1ms"},{"weight":3,"of":"50ms"}]}"#;
    let changes = compare_sweeps("rare-slow", &given, &[("cluster.storage.read", slow)], 5);
    // 3% of disk reads are slow. That delays 9% of gets, which wait for three replicas, and 84% of multi-gets, which
    // wait for 20 gets.
    assert_eq!(["get P50", "multi_get P50"].map(|measure| row(&changes, measure).verdict == Worse), [false, true]);
}

/// Returns a three-region sweep command in which clients use only their own region.
fn regional_sweep() -> String {
    let levels = json!({ "n": { "per_region": 2 }, "r": "local_quorum", "w": "local_quorum", "quorum": "strict" });
    format!(
        r#"{BASE_SWEEP} --set cluster.regions=["east","west","asia"] --set network.between_regions=80ms --set cluster.replication={levels}
        --set cluster.coordination.write_coordinator=contacted --set clients.app.routing=load_balancer --set clients.app.count=9"#
    )
}

#[test]
#[ignore = "slow"]
fn slower_region_is_worse_despite_unchanged_overall_percentiles() {
    let links = |east: &str| {
        let links_by_region = [("east", east), ("west", "30ms"), ("asia", "60ms")];
        let links_by_region = links_by_region
            .map(|(name, delay)| json!({ "between": ["clients", format!("region:{name}")], "delay": delay }));
        format!("--set network.links={}", json!(links_by_region))
    };
    compare_options(&regional_sweep(), [&links("500us"), &links("5ms")], 1, &["in region east"]);
}

#[test]
fn slower_deletes_are_reported_in_one_row() {
    let command = regional_sweep() + r#" --set clients.app.mix={"get":99,"delete":1}"#;
    let output = compare_options(&command, ["", "--set clients.app.w=all"], 1, &["Worse: mean latency of deletes"]);
    assert_eq!(output.matches("of deletes").count(), 2, "{output}");
}

#[test]
#[ignore = "slow"]
fn slower_or_unfinished_join_is_worse() {
    let command = format!(
        r#"{BASE_SWEEP} --set settle=20s --set cluster.spares=1 --set script=[{{"at":"1s","join":{{"node":"n7"}}}}]"#
    );
    for (throttle, expected) in [("10kB/s", "Worse: time to move data"), ("100B/s", "unfinished in 8 runs")] {
        let change = format!("--set cluster.transfer.throttle={throttle} --set cluster.transfer.batch=2kB");
        compare_options(&command, ["", &change], 1, &[expected]);
    }
}

#[test]
fn more_siblings_are_worse() {
    let command =
        format!(r#"{BASE_SWEEP} --set clients.app.mix={{"get":3,"put":2}} --set clients.app.keys.uniform.count=10"#);
    compare_options(&command, ["", "--set clients.app.context=none"], 1, &["siblings per read.", "worse by "]);
}

#[test]
fn extra_gossip_traffic_is_listed_but_passes() {
    let change = "--set cluster.membership.gossip_every=100ms";
    compare_options(BASE_SWEEP, ["", change], 0, &["✓ Nothing", "Also changed", "gossip bytes"]);
}

#[test]
#[ignore = "slow"]
fn hint_storm_after_fault_is_worse() {
    compare_options(
        "drill storm.json node-down --seeds 6",
        ["", "--set cluster.hints.throttle=unlimited"],
        1,
        &["latency"],
    );
}
