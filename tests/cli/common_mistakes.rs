//! Tests that the output suggests a fix for common beginner mistakes.

use crate::common::advice::{between, run};
use crate::common::{copy_fixtures, first_lines, folder, read, text};

#[test]
fn packet_loss_failures_report_cause_and_fix() {
    let (folder, remedy) = (copy_fixtures(&["first"]), r#"network.connections={"recovers_losses":true}"#);
    folder.assert_exit("run packet-loss.json", 0, &["Failures: ", "lost messages", remedy]);
    folder.assert_exit("sweep packet-loss.json --seeds 2", 0, &[remedy]);
    let fixed = folder.assert_exit(&format!("run packet-loss.json --set {remedy}"), 0, &[]);
    assert!(!fixed.contains("Failures: ") && !fixed.contains("lost messages"), "{fixed}");
}

#[test]
fn scenario_without_operations_suggests_adding_clients() {
    copy_fixtures(&["first"]).assert_exit("run no-clients.json", 0, &[r#""clients": [ { "rate": "100/s" } ]"#]);
}

#[test]
fn fraction_written_as_percentage_gets_notice() {
    let folder = copy_fixtures(&["first"]);
    folder.assert_exit("run percent.json", 0, &["can never fail", r#""5%""#]);
    folder.assert_exit(
        r#"run percent.json --set expect.0={"metric":"ops.success","above":99.9}"#,
        1,
        &["can never pass", "99.9%"],
    );
    assert!(!folder.run_ok("run percent.json --set expect.0.below=1").contains("can never"));
}

#[test]
#[ignore = "slow"]
fn passing_check_for_lost_writes_warns_if_no_disk_was_lost() {
    let folder = copy_fixtures(&["first"]);
    let check =
        r#"check no-lost-writes.json --set cluster.versioning=dotted --set cluster.replication={"n":1,"r":1,"w":1}"#;
    let advice = r#"chaos.wipe={"among":"n1"}"#;
    for options in ["", " --details", " --format markdown"] {
        let top = first_lines(3, &folder.run_ok(&format!("{check} --set chaos.wipe=off --seeds 2{options}")));
        assert!(top.contains("No disk was lost") && top.contains(advice), "{top}");
    }
    let with_wipes = folder.assert_exit(&format!("{check} --seeds 20 --fail-fast 1 --set {advice}"), 1, &[]);
    assert!(!with_wipes.contains("No disk was lost"));
}

#[test]
fn unknown_flag_or_metric_gets_suggestion() {
    for (command, message) in [
        ("run smallest --r 1", "--set r=1"),
        ("run smallest --nodes=7", "--set nodes=7"),
        ("run smallest --read-repair off", "--set read_repair=off"),
        ("sweep smallest --w 1,2", "--axis w=1,2"),
        ("run smallest --json", "--format json"),
        ("plot results --png", "--format png"),
        ("check smallest --seed 3", "--seeds"),
        ("choose smallest --require get.p99<20ms", "`get.latency.p99`"),
        ("run smallest --show write.p99.9", "`put.latency.p999`"),
    ] {
        folder(&[]).assert_refused(command, 2, message);
    }
}

#[test]
fn example_prints_to_stdout_and_warns_on_redirection() {
    let folder = folder(&[]);
    assert_eq!(folder.run_ok("example quickstart -o -"), read("scenarios/quickstart.json"));
    let redirected = folder.run("example quickstart");
    assert_eq!(text(&redirected.stdout), "quickstart.json\n");
    assert!(text(&redirected.stderr).contains("`-o -`"));
    folder.assert_exit("example trace-replay -o -", 0, &["needs a data file"]);
}

#[test]
fn single_figure_file_for_two_sweeps_is_rejected() {
    let folder = copy_fixtures(&["first"]);
    folder.run_ok("sweep grid.json --seeds 1 --set duration=1s");
    folder.run_ok("sweep grid.json --seeds 1 --set duration=2s");
    folder.assert_refused(
        "plot results/grid --figure latency-get -o f.png",
        2,
        "results/grid/sweep and results/grid/sweep-2",
    );
}

#[test]
fn loss_on_the_clients_own_links_gets_notice() {
    // The coordinator is a replica, so at W=1 a put needs no message between nodes.
    let lossy = "nodes=3 w=1 network.loss=0.1 clients.app.mix.get=0 settle=5s";
    let before = run(lossy);
    let remedy = between(&before.output, "links, use --set '", "'");
    let after = run(&format!("{lossy} {remedy}"));
    after.assert_does_not_print("clients' links");
    // A put needs a request and a response, so 0.9² of them succeed.
    assert!((before.metric("put.success") - 0.81).abs() < 0.06, "{}", before.output);
    assert_eq!(after.metric("put.success"), 1.0);
}

#[test]
fn deadline_after_the_clients_timeout_gets_notice() {
    // The disks get twice the reads that they can serve.
    let overload = "nodes=3 r=1 reads.ask=needed coordination.peer_timeout=never storage.read=30ms \
        clients.app.mix.put=0 clients.app.timeout=200ms coordination.propagates_deadline=true";
    let before = run(overload);
    let remedy = between(&before.output, "waits for; use --set ", " ");
    let after = run(&format!("{overload} {remedy}"));
    after.assert_does_not_print("waits for");
    assert!(after.metric("queue.expired") > 2.0 * before.metric("queue.expired"), "{}", after.output);
    // Cassandra's own deadlines are no mistake of the user's.
    run("store=cassandra-4.1 cluster.versioning=null").assert_success().assert_does_not_print("waits for");
}
