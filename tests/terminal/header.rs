//! Tests the header above the table: the scenario's description, overrides, and defaults that affect the results.

use crate::common::{Invocation, folder, one_line, run_text, text};

const PLAIN: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "50/s" }] }"#;

#[test]
fn sweep_with_cases_prints_its_whole_description() {
    let about = "Checkout must survive 200 operations a second. Owner: payments.";
    let axes = r#"sweep.axes=[{ "name": "size", "path": "cluster.nodes", "values": [3, 5], "cases": true }]"#;
    Invocation::new("sweep x.json --out out", PLAIN, &[&format!("about={about}"), axes])
        .assert_success()
        .assert_prints(about);
}

#[test]
fn header_notes_client_delay_inherited_from_nodes() {
    let delay = r#"network.within_region={ "lognormal": { "median": "1ms", "p99": "10ms" } }"#;
    run_text(PLAIN, &[delay]).assert_success().assert_prints("within_region");
    Invocation::new("sweep x.json --axis r=1,2 --out out", PLAIN, &[delay])
        .assert_success()
        .assert_prints("within_region");
    run_text(PLAIN, &[delay, "network.client=100us"]).assert_does_not_print("within_region");
    run_text(PLAIN, &[]).assert_does_not_print("within_region");
}

#[test]
fn script_that_ends_within_the_warmup_runs() {
    let folder = folder(&[]);
    folder.run_ok("run figure-3 --set warmup=1s --out out --details");
    folder.run_ok("report out");
}

#[test]
fn header_lists_overrides_and_omits_modified_example_description() {
    let folder = folder(&[]);
    let plain = one_line(&folder.run_ok("run figure-3 --seed 2 -o plain"));
    let about = folder.json("plain/summary.json")["about"].as_str().unwrap().to_string();
    assert!(plain.contains(&about), "{plain}");

    for verb in ["run", "sweep"] {
        for command in
            [format!("{verb} figure-3 --set settle=1s --set settle=2s -o {verb}"), format!("report {verb} --text")]
        {
            let output = text(&folder.run(&command).stdout);
            assert!(output.contains("settle=2s") && !output.contains("settle=1s"), "{output}");
            assert!(!one_line(&output).contains(&about), "{output}");
        }
        assert_eq!(folder.json(&format!("{verb}/summary.json"))["about"], about);
    }
}

#[test]
fn overrides_keep_the_description_of_a_user_scenario() {
    let scenario = PLAIN.replacen('{', r#"{ "about": "Owner: payments.","#, 1);
    run_text(&scenario, &["settle=1s"]).assert_prints("Owner: payments.");
}

/// About 20 crashes of 500 ms each cannot fit into one second without overlapping.
#[test]
fn header_names_outage_limit_only_if_it_suppressed_fault() {
    let folder = folder(&[("s.json", PLAIN)]);
    let chaos = r#"chaos={"faults":["crash"],"present":1,"crash":{"every":"50ms","for":"500ms"}}"#;
    let header = |options: &str| {
        let output = folder.run_ok(&format!("sweep s.json --seeds 3 --set cluster.nodes=9 --set {chaos} {options}"));
        one_line(output.split("\n\n").next().unwrap())
    };
    assert!(header("").contains("down_at_once (1)"));
    assert!(header("--axis chaos.down_at_once=9,2").contains("down_at_once (2)"));
    assert!(!header("--axis chaos.down_at_once=9 --axis r=1,2").contains("down_at_once"));
}

#[test]
fn figure_subtitles_list_overrides() {
    let folder = folder(&[("s.json", PLAIN)]);
    for (command, figure) in [("run s.json", "timeline"), ("sweep s.json --axis r=1,2", "scorecard")] {
        folder.run_ok(&format!("{command} --set settle=7s -o {figure}"));
        folder.run_ok(&format!("plot {figure} --figure {figure} --text -o {figure}.svg"));
        assert!(folder.read(&format!("{figure}.svg")).contains("settle=7s"));
    }
}
