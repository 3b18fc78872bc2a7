//! Tests the verdicts on the final state of the replicas: convergence and resurrected deletes.

use crate::common::{folder, gate_scenarios};

const CONVERGENCE: &str = r#"--set expect=["convergence"]"#;

#[test]
fn in_flight_write_makes_convergence_inconclusive_until_settled() {
    for command in ["run", "check --as-is"] {
        let command = format!("{command} plain.json --seeds 20 {CONVERGENCE}");
        gate_scenarios().assert_exit(&command, 3, &["raise `settle` ("]);
        gate_scenarios().run_ok(&format!("{command} --set settle=1s"));
    }
}

/// Messages take only a microsecond, so none is in flight at the end to make the verdict inconclusive.
#[test]
fn unrepairable_divergence_violates_convergence_immediately() {
    let folder = gate_scenarios();
    folder.write(
        "x.json",
        r#"{ "version": 2, "duration": "3s", "network": { "within_region": "1us" }, "expect": ["convergence"],
        "cluster": { "nodes": 3, "hints": "off", "anti_entropy": "off" }, "script": [{ "at": "1s", "for": "500ms", "crash": "n2" }],
        "clients": [{ "rate": "50/s", "keys": 1000, "mix": { "put": 1 } }] }"#,
    );
    for command in ["run --force", "check --as-is"] {
        folder.assert_exit(&format!("{command} x.json --seeds 2"), 1, &["convergence"]);
        folder.assert_exit(
            &format!("{command} x.json --seeds 2 --set cluster.anti_entropy=on"),
            3,
            &["raise `settle`"],
        );
    }
}

#[test]
#[ignore = "slow"]
fn check_waits_for_slow_riak_anti_entropy() {
    gate_scenarios()
        .run_ok(&format!(r#"check riak.json --seeds 20 {CONVERGENCE} --set clients.0.mix={{"get":6,"update":3}}"#));
}

#[test]
fn deleted_value_is_resurrected_once_tombstones_expire() {
    gate_scenarios().assert_exit("run grace-scripted.json", 1, &["which an acknowledged delete had replaced"]);
    gate_scenarios().run_ok("run grace-scripted.json --set cluster.deletes.tombstone.keep=10d --set cluster.hints=off");
}

/// Each put occupies the CPU or the disk for 10 s, so the second is stored long after its client has timed out.
#[test]
fn work_on_a_cpu_or_disk_delays_the_end_of_the_cool_down() {
    let dir = folder(&[(
        "a.json",
        r#"{ "version": 2, "duration": "1s", "settle": "1h", "measure": { "until_settled": true },
      "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "workers": 1 } },
      "script": [ { "at": "0s", "client": "ann", "put": { "key": "K", "value": "1" } },
        { "at": "10ms", "client": "bob", "put": { "key": "K", "value": "2" } } ] }"#,
    )]);
    for field in ["cpu", "storage.write"] {
        assert!(dir.run_ok(&format!("trace a.json --set cluster.{field}=10s")).contains("stores K = 2"), "{field}");
    }
}
