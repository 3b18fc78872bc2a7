//! Tests that a pass accounts for everything that the file asked: its steps, its fields and the faults of `check`.

use dynamo_sim::{Scenario, Status, UserMetric, UserValue};
use serde_json::{Value as Json, json};

use crate::common::{Folder, copy_fixtures, folder};

fn inputs() -> Folder {
    copy_fixtures(&["doubts"])
}

/// Returns the decision on each expectation of a run that exits with `status`.
#[track_caller]
fn decisions(folder: &Folder, arguments: &str, status: i32) -> Vec<String> {
    let summary = folder.json_output(&format!("run {arguments} --force"), status);
    let expectations = summary["expect"].as_array().unwrap();
    expectations.iter().map(|expectation| expectation["decision"].as_str().unwrap().to_string()).collect()
}

fn edit(folder: &Folder, name: &str, change: impl FnOnce(&mut Json)) {
    let mut file = folder.json(name);
    change(&mut file);
    folder.write(name, file.to_string());
}

#[test]
#[ignore = "slow"]
fn check_loses_a_disk_for_a_durability_expectation() {
    let folder = inputs();
    for expect in ["no_lost_acknowledged_writes", "lost.writes=0"] {
        let check = format!(r#"check w1-no-disk.json --seeds 20 --set duration=10s --set expect=["{expect}"]"#);
        assert!(folder.json_output(&check, 1)["faults"]["tried"]["lost_disk"].as_u64() > Some(0));
        folder.run_ok(&format!("{check} --set w=quorum"));
        folder.run_ok(&format!(r#"{check} --set chaos=["crash","cut"]"#));
    }
}

#[test]
#[ignore = "slow"]
fn exhaustive_check_loses_one_disk_for_a_durability_expectation() {
    let folder = inputs();
    let found = folder.json_output("check w1-no-disk.json --exhaustive --faults 2", 1);
    assert_eq!(found["findings"][0]["property"], "no_lost_acknowledged_writes");
    // Two lost disks would destroy both copies.
    folder.run_ok("check w1-no-disk.json --exhaustive --faults 2 --set w=quorum");
}

#[test]
fn added_lost_disk_counts_only_for_the_expectations_that_asked() {
    let folder = inputs();
    let quorum = r#"w1-no-disk.json --set store=null --set quorum=strict --set r=quorum --set w=quorum --set duration=4s --set clients.api.arrival.closed.think=10ms --set expect=["no_lost_acknowledged_writes","no_stale_reads"]"#;
    let check = folder.json_output(&format!("check {quorum} --seeds 20"), 0);
    assert!(check["harms"].as_array().unwrap().iter().all(|harm| harm["kind"] != "stale_reads"), "{check}");
    folder.run_expecting(&format!("check {quorum} --seeds 20 --set chaos.wipe=on"), 1);

    // A single seed repeats the run of the check, and says what it does not count for.
    let single = folder.json_output(&format!("check {quorum} --seeds 2..2"), 0);
    assert_eq!(single["left_out"].as_array().unwrap().len(), 1);
    let run = folder.json_output(&format!("run {quorum} --chaos --seed 2"), 0);
    assert_eq!(run["digest"], single["digest"]);
    assert_eq!(run["expect"].as_array().unwrap().len(), 1);
}

#[test]
fn failure_rates_do_not_turn_random_faults_off() {
    inputs().run_expecting("check with-rates.json --seeds 20 --fail-fast 1", 1);
}

#[test]
fn check_without_an_effective_fault_does_not_pass() {
    let folder = inputs();
    let check =
        r#"check count-limit.json --seeds 2 --set duration=1s --set expect=["ops.success=1"] --set chaos.present=0"#;
    folder.assert_exit(check, 3, &["no_faults"]);
    folder.run_ok(&format!("{check} --as-is"));
}

#[test]
#[ignore = "slow"]
fn limit_of_zero_is_checked_for_a_client_group() {
    let folder = inputs();
    folder.run_expecting("check zero-of-client.json --seeds 4 --skip-sla", 1);
    let exhaustive = "check zero-of-client.json --exhaustive --faults 1";
    folder.run_expecting(exhaustive, 1);
    // The other group reads at a quorum.
    folder.run_ok(&format!("{exhaustive} --set expect.1.client=api"));
}

#[test]
fn limit_of_zero_on_resurrections_is_no_sla() {
    let folder = inputs();
    let deletes = r#"w1-no-disk.json --set clients.api.mix.delete=1 --set cluster.deletes=remove --set expect=["resurrected.lasting=0"]"#;
    folder.run_expecting(&format!("check {deletes} --exhaustive --faults 1"), 1);
    folder.run_expecting(&format!("check {deletes} --seeds 10 --skip-sla --fail-fast 1"), 1);
}

#[test]
fn generated_values_do_not_let_the_later_write_win_every_tie() {
    let folder = inputs();
    let summary = folder.json_output("run second-stamps.json", 1);
    // Each key gets about four writes a second, and a write wins only if it has the largest value so far.
    assert!(summary["metrics"]["stale.reads"].as_u64() > Some(50), "{summary}");
    folder.run_ok("run second-stamps.json --force --set cluster.versioning.last_write_wins.tick=1us");
    folder.run_ok("shrink second-stamps.json -o small.json");
    assert!(folder.json("small.json")["clients"].is_null());
}

#[test]
fn refused_step_leaves_expectations_untested() {
    let folder = inputs();
    assert_eq!(decisions(&folder, "refused-leave.json", 3), ["inconclusive"; 3]);
    let check = folder.json_output("check refused-leave.json --seeds 2 --skip-sla", 3);
    assert_eq!(check["notice_kinds"]["step_refused"].as_array().unwrap().len(), 1);
    assert_eq!(decisions(&folder, "refused-leave.json --set accept=step_refused", 0), ["not_tested"; 3]);
    assert_eq!(decisions(&folder, "refused-leave.json --set accept=step_unfinished", 3), ["inconclusive"; 3]);

    edit(&folder, "refused-leave.json", |file| {
        file["expect"][2] = json!({ "metric": "ops.success", "window": "before", "equals": 1 })
    });
    assert_eq!(decisions(&folder, "refused-leave.json", 3)[2], "passed");
}

#[test]
fn step_can_expect_its_refusal() {
    let folder = inputs();
    let expecting = "refused-leave.json --set script.out.expect.outcome=refused";
    assert_eq!(decisions(&folder, expecting, 0), ["passed"; 3]);
    decisions(&folder, &format!("{expecting} --set cluster.nodes=4 --set settle=2min"), 1);
    decisions(&folder, "refused-leave.json --set script.out.expect.outcome=ok", 1);
    folder.assert_refused("run refused-leave.json --set script.out.expect.outcome=timeout", 2, "outcome");
}

#[test]
fn fault_in_the_warmup_leaves_limits_untested() {
    let folder = inputs();
    assert_eq!(decisions(&folder, "warm-fault.json", 3), ["inconclusive"; 2]);
    assert_eq!(decisions(&folder, "warm-fault.json --set warmup=1s", 1)[0], "violated");
}

#[test]
fn coordinated_omission_doubts_only_the_percentiles_that_it_can_move() {
    let folder = inputs();
    folder.assert_exit("run closed-stall.json", 3, &["`open`", "coordinated_omission"]);
    // A pause of 0.5 s omits 2.5 % of the operations.
    let short =
        r#"closed-stall.json --set script.0.for=500ms --set expect=["get.latency.p99<10ms","get.latency.p50<10ms"]"#;
    assert_eq!(decisions(&folder, short, 3), ["inconclusive", "passed"]);
    assert_eq!(decisions(&folder, &format!("{short} --set accept=coordinated_omission"), 0), ["passed"; 2]);
}

#[test]
fn coordinated_omission_doubts_the_fraction_over_a_deadline() {
    // Only 4 of about 3,500 operations meet the pause, although it lasts for half of the run.
    let deadline = r#"closed-stall.json --set expect=["get.slower_than(100ms)<1%"]"#;
    assert_eq!(decisions(&inputs(), deadline, 3), ["inconclusive"]);
    assert_eq!(decisions(&inputs(), &format!("{deadline} --set accept=coordinated_omission"), 0), ["passed"]);
}

#[test]
fn user_metric_is_in_doubt_whichever_side_is_limited() {
    let file = inputs();
    for limit in ["user.one<2", "user.one>0"] {
        let one = UserMetric::new("one", "1", |_| UserValue::Number(1.0)).unwrap();
        let scenario = Scenario::load(file.join("closed-stall.json")).unwrap().metric(one);
        let scenario = scenario.set("expect", format!("[{limit:?}]")).unwrap();
        assert_eq!(scenario.clone().run().unwrap().status(), Status::Inconclusive, "{limit}");
        assert_eq!(scenario.set("accept", "coordinated_omission").unwrap().run().unwrap().status(), Status::Passed);
    }
}

#[test]
fn silent_crash_loses_unflushed_writes_from_version_2_on() {
    let folder = inputs();
    folder.run_expecting("run silent-power.json", 1);
    folder.run_ok("run silent-power.json --force --set script.0.crash.disk=kept");
    edit(&folder, "silent-power.json", |file| file["version"] = json!(1));
    folder.run_ok("run silent-power.json --force");
}

#[test]
fn ignored_data_size_doubts_the_time_of_a_join() {
    assert_eq!(decisions(&inputs(), "big-data.json", 3), ["inconclusive"]);
}

#[test]
fn sampled_join_without_a_throttle_streams_at_the_default_rate() {
    let folder = inputs();
    edit(&folder, "big-data.json", |file| {
        file["store"] = Json::Null;
        file["cluster"]["transfer"] = Json::Null;
        file["cluster"]["data"] = json!("40GB");
        file["settle"] = json!("1h");
    });
    // The new node needs about three quarters of the data, and the three others together send 75 MB/s.
    let summary = folder.json_output(r#"run big-data.json --set sample=1 --set expect=["movement.time<3min"]"#, 1);
    let seconds = summary["metrics"]["movement.time_ms"].as_f64().unwrap() / 1e3;
    assert!((200.0..1_700.0).contains(&seconds), "{seconds}");
}

#[test]
fn outage_of_all_replicas_makes_the_chance_of_a_lost_write_inconclusive() {
    let folder = inputs();
    folder.assert_exit("nines nines-power.json", 3, &["flush"]);
    folder.run_ok("nines nines-power.json --force --set cluster.storage.flush=before_ack");
    folder.run_ok("nines nines-power.json --force --set failures.region=null");
}

#[test]
fn pass_of_all_names_what_it_did_not_assert() {
    let folder = inputs();
    let all = r#"w1-no-disk.json --set duration=2s --set expect=["all"]"#;
    for command in ["run", "sweep --seeds 2 --axis r=one,quorum -o swept"] {
        let output = folder.run_ok(&format!("{command} {all}"));
        crate::common::assert_line(&output, &["not asserted", "read_your_writes"]);
    }
}

#[test]
fn limit_above_the_number_of_operations_is_not_tested() {
    let folder = inputs();
    // About 750 of the 1,000 operations are reads.
    for (limit, status) in [(10_000, 3), (900, 3), (600, 0)] {
        decisions(&folder, &format!(r#"count-limit.json --set expect=["stale.reads<{limit}"]"#), status);
    }
}

#[test]
fn one_untested_expectation_can_be_accepted() {
    let folder = inputs();
    folder.assert_exit("run house-rules.json", 3, &["`delete`", "no_opportunity"]);
    edit(&folder, "house-rules.json", |file| {
        file["expect"][2] = json!({ "property": "no_resurrected_deletes", "accept": "no_opportunity" })
    });
    assert_eq!(decisions(&folder, "house-rules.json", 0), ["passed", "passed", "not_tested"]);
    decisions(&folder, "house-rules.json --set clients.api.mix.put=0", 3);
    folder.assert_refused("run house-rules.json --set accept=no_oportunity", 2, "no_opportunity");
}

#[test]
fn directory_wins_over_an_example_of_the_same_name() {
    let folder = inputs();
    std::fs::create_dir(folder.join("chaos")).unwrap();
    folder.write("chaos/a.json", folder.read("count-limit.json").replace("stale.reads < 10000", "ops.count < 10"));
    folder.run_expecting("run chaos", 1);
}

#[test]
fn recommendation_says_when_no_run_had_a_fault() {
    let folder = inputs();
    let choose = "choose count-limit.json --set duration=2s --axis r=1,2 --budget 5 --require ops.success>=90% --force";
    assert!(folder.json_output(choose, 0)["notice_kinds"]["fault_free"].is_array());
    let with_fault = format!(r#"{choose} --set script=[{{"at":"1s","for":"100ms","pause":"n1"}}]"#);
    assert!(folder.json_output(&with_fault, 0)["notice_kinds"]["fault_free"].is_null());
}

#[test]
fn check_loses_a_disk_for_a_limit_on_lost_items() {
    let file = r#"{ "version": 2, "duration": "3s", "settle": "30s",
      "cluster": { "nodes": 4, "replication": { "quorum": "strict", "r": 1, "w": 1 } },
      "clients": [ { "count": 4, "rate": "100/s", "keys": 50, "mix": { "get": 3, "update": 2 }, "data": "set" } ],
      "expect": [ "lost.items = 0" ] }"#;
    let folder = folder(&[("sets.json", file)]);
    folder.run_expecting("check sets.json --seeds 12", 1);
    folder.run_ok("check sets.json --seeds 12 --set w=2");
}

#[test]
fn control_needs_an_effective_fault_in_a_setting_of_the_same_expectation() {
    let file = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 4, "spares": 1 },
      "clients": [ { "rate": "100/s", "keys": 20 } ],
      "script": [ { "name": "down", "at": "200ms", "for": "500ms", "crash": "n2" } ],
      "sweep": { "axes": [ { "name": "victim", "path": "script.down.crash", "values": ["n2", "n5"] } ] },
      "expect": [ { "metric": "ops.success", "where": { "victim": "n5" }, "at_least": 0.5 } ] }"#;
    let folder = folder(&[("spare.json", file)]);
    folder.run_expecting("sweep spare.json", 3);
    folder.run_ok("sweep spare.json --force --set expect.0.where=null");
}
