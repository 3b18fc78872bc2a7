//! Tests anti-entropy: Merkle tree exchanges, their throttle, and the script step that starts one.

use crate::common::{Invocation, run_file, run_text, scenario_text, three_owner_scenario};

#[test]
fn write_during_exchange_is_left_to_next_exchange() {
    run_text(&scenario_text("anti_entropy/exchange-false-alarm"), &[]).assert_success();
    let slow = [
        r#"cluster.anti_entropy={"every":"3s","depth":1,"throttle":"5kB/s"}"#,
        r#"cluster.storage={"read":"5ms","write":"20ms"}"#,
    ];
    Invocation::new("check -j 1 --seeds 79..79", "", &slow).assert_success();
}

#[test]
fn script_step_runs_anti_entropy_even_if_disabled() {
    let steps = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["B"] } },
      { "at": "2s", "run": { "task": "anti_entropy", "node": "A" } },
      { "at": "3s", "run": { "task": "anti_entropy", "node": "B", "with": "C" } },
      { "at": "4s", "inspect": { "key": "K" }, "expect": { "copies": { "v1": 3 } } }"#;
    let run = run_text(&three_owner_scenario(steps), &["settle=5min", r#"expect=[{ "property": "all" }]"#]);
    assert_eq!(run.assert_success().metric("anti_entropy.rounds"), 2.0, "and no others");
}

#[test]
fn throttle_does_not_delay_recovery_from_lost_message() {
    // Only one key ever diverges, so the mean number of divergent keys is the fraction of the run until its repair.
    let [throttled, unthrottled] = [&[][..], &["cluster.anti_entropy.throttle=unlimited"]].map(|set| {
        run_file("anti_entropy/throttled-exchange-hangs", set).assert_status(0).metric("divergent_keys.mean")
    });
    assert!(unthrottled > 0.08, "a lost message cost a timeout of 5 s in 72: {unthrottled}");
    assert_eq!(throttled, unthrottled);
}

#[test]
fn exchange_does_not_time_out_while_throttled() {
    // A 50 kB value takes 10 s at the fixture's throttle of 5 kB/s, and a single exchange must send all six.
    let script = r#"script=[{"at": "0s", "wipe": {"nodes": "n1"}}, {"at": "1s", "run": {"task": "anti_entropy", "node": "n1", "with": "n3"}}]"#;
    let clients = r#"clients=[{"name": "u", "operations": 1, "arrival": {"open": {"rate": "1/s"}}, "mix": {"get": 1},
        "keys": {"uniform": {"count": 6}}, "value_size": "50kB"}]"#;
    let slow = ["duration=5s", "settle=70s", "cluster.anti_entropy.every=never", "cluster.read_repair=off"];
    let repaired = run_file("anti_entropy/throttled-exchange-hangs", &[&slow[..], &[script, clients]].concat());
    assert_eq!(repaired.metric("divergent_keys.end"), 0.0, "{}", repaired.output);
    assert!(repaired.metric("recovery.time_ms") > 40_000.0, "{}", repaired.output);
}
