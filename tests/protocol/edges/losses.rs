//! What is lost, what is only out of reach, and why.

use super::run;

#[test]
fn a_write_on_stopped_nodes_is_out_of_reach_and_not_lost() {
    let stopped_by = |fault: &str| {
        let put = r#"{"at": "1s", "client": "ann", "put": {"key": "K", "value": "v1"}}"#;
        let stopped = run("paused-is-not-lost", &[&format!(r#"script=[{put}, {{"at": "2s", {fault}}}]"#)]);
        ["lost.writes", "lost.disk_loss", "unreachable.writes"].map(|column| stopped.must_exit(0).metric(column))
    };
    assert_eq!(stopped_by(r#""pause": {"nodes": ["A", "B", "C"]}"#), [0.0, 0.0, 1.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B", "C"]}"#), [0.0, 0.0, 1.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B"]}"#), [0.0, 0.0, 0.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B", "C"], "disk": "lost"}"#), [1.0, 1.0, 0.0]);
    run("paused-is-not-lost", &[])
        .must_say("1 write ended up only on nodes")
        .must_say_in_detail("unreachable writes 1");
}

#[test]
fn initial_values_that_are_gone_are_counted_and_shown() {
    let wiped = run("only-copy-wiped", &[]);
    let deleted = wiped.summary["faults"][0]["hits"].as_f64().expect("keys were wiped");
    wiped.must_exit(0).must_say("initial values got lost");
    assert_eq!((wiped.metric("copies.min"), wiped.metric("copies.end_min")), (0.0, 0.0));
    let read_only = run("only-copy-wiped", &[r#"clients.app.mix={"get": 1}"#]);
    assert_eq!(read_only.must_exit(0).metric("lost.initial_values"), deleted);
    let replicated = run("only-copy-wiped", &["cluster.replication.n=2", "expect=null"]);
    assert_eq!((replicated.metric("lost.initial_values"), replicated.metric("copies.min")), (0.0, 1.0));
    assert!(!replicated.says("lost initial values"));
}

#[test]
fn a_write_that_a_failed_delete_has_removed_is_not_lost() {
    let script = r#"script=[{"at": "1s", "client": "ann", "put": {"key": "K", "value": "v1"}},
        {"at": "2s", "client": "ann", "delete": {"key": "K", "legs": {"client_response": "lost"}}, "expect": {"outcome": "timeout"}}]"#;
    assert_eq!(run("paused-is-not-lost", &[script, "cluster.deletes=remove"]).must_exit(0).metric("lost.writes"), 0.0);
}

#[test]
fn a_winner_that_only_a_loser_had_seen_is_overwritten_by_a_slow_put() {
    let lost = run("winner-that-a-loser-had-seen", &[]);
    lost.must_exit(0);
    assert_eq!((lost.metric("lost.writes"), lost.metric("overwritten.writes")), (0.0, 2.0));
}
