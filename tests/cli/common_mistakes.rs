//! Tests that the output suggests a fix for common beginner mistakes.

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
    for options in ["", " --details", " --format markdown"] {
        let top = first_lines(3, &folder.run_ok(&format!("{check} --seeds 2{options}")));
        assert!(top.contains("No disk was lost") && top.contains("chaos.wipe=on"), "{top}");
    }
    let with_wipes = folder.assert_exit(&format!("{check} --seeds 20 --fail-fast 1 --set chaos.wipe=on"), 1, &[]);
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
