//! Tests that the output suggests a fix for common beginner mistakes.

use crate::common::{copy_of, first_lines, folder, read, text};

#[test]
fn failures_from_lost_packets_name_their_cause_and_its_remedy() {
    let (folder, remedy) = (copy_of(&["first"]), r#"network.connections={"recovers_losses":true}"#);
    folder.exits("run packet-loss.json", 0, &["Failures: ", "lost messages", remedy]);
    folder.exits("sweep packet-loss.json --seeds 2", 0, &[remedy]);
    let fixed = folder.exits(&format!("run packet-loss.json --set {remedy}"), 0, &[]);
    assert!(!fixed.contains("Failures: ") && !fixed.contains("lost messages"), "{fixed}");
}

#[test]
fn a_scenario_without_operations_says_how_to_add_clients() {
    copy_of(&["first"]).exits("run no-clients.json", 0, &[r#""clients": [ { "rate": "100/s" } ]"#]);
}

#[test]
fn a_share_that_was_meant_in_percent_gets_a_notice() {
    let folder = copy_of(&["first"]);
    folder.exits("run percent.json", 0, &["cannot fail", r#""5%""#]);
    folder.exits(
        r#"run percent.json --set expect.0={"metric":"ops.success","above":99.9}"#,
        1,
        &["cannot pass", "99.9%"],
    );
    assert!(!folder.ok("run percent.json --set expect.0.below=1").contains("cannot"));
}

#[test]
#[ignore = "slow"]
fn a_pass_about_lost_writes_says_at_the_top_that_no_disk_was_lost() {
    let folder = copy_of(&["first"]);
    let check =
        r#"check no-lost-writes.json --set cluster.versioning=dotted --set cluster.replication={"n":1,"r":1,"w":1}"#;
    for options in ["", " --details", " --format markdown"] {
        let top = first_lines(3, &folder.ok(&format!("{check} --seeds 2{options}")));
        assert!(top.contains("No disk was lost") && top.contains("chaos.wipe=on"), "{top}");
    }
    let with_wipes = folder.exits(&format!("{check} --seeds 20 --fail-fast 1 --set chaos.wipe=on"), 1, &[]);
    assert!(!with_wipes.contains("No disk was lost"));
}

#[test]
fn an_unknown_flag_or_metric_gets_the_right_spelling() {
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
        folder(&[]).refused(command, 2, message);
    }
}

#[test]
fn an_example_can_be_printed_and_a_redirection_gets_a_note() {
    let folder = folder(&[]);
    assert_eq!(folder.ok("example quickstart -o -"), read("scenarios/quickstart.json"));
    let redirected = folder.run("example quickstart");
    assert_eq!(text(&redirected.stdout), "quickstart.json\n");
    assert!(text(&redirected.stderr).contains("`-o -`"));
    folder.exits("example trace-replay -o -", 0, &["needs a data file"]);
}

#[test]
fn one_file_for_the_figures_of_two_sweeps_is_refused_with_their_directories() {
    let folder = copy_of(&["first"]);
    folder.ok("sweep grid.json --seeds 1 --set duration=1s");
    folder.ok("sweep grid.json --seeds 1 --set duration=2s");
    folder.refused("plot results/grid --figure latency-get -o f.png", 2, "results/grid/sweep and results/grid/sweep-2");
}
