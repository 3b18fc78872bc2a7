//! The lines above the table show the scenario's description and the defaults that shape its latencies.

use crate::common::{Invocation, folder, run_text};

const PLAIN: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "50/s" }] }"#;

#[test]
fn sweep_with_cases_prints_its_whole_description() {
    let about = "Checkout must survive 200 operations a second. Owner: payments.";
    let axes = r#"sweep.axes=[{ "name": "size", "path": "cluster.nodes", "values": [3, 5], "cases": true }]"#;
    Invocation::of("sweep x.json --out out", PLAIN, &[&format!("about={about}"), axes]).must_pass().must_say(about);
}

#[test]
fn header_says_when_clients_inherit_the_delay_between_nodes() {
    let delay = r#"network.within_region={ "lognormal": { "median": "1ms", "p99": "10ms" } }"#;
    run_text(PLAIN, &[delay]).must_pass().must_say("within_region");
    Invocation::of("sweep x.json --axis r=1,2 --out out", PLAIN, &[delay]).must_pass().must_say("within_region");
    run_text(PLAIN, &[delay, "network.client=100us"]).must_not_say("within_region");
    run_text(PLAIN, &[]).must_not_say("within_region");
}

#[test]
fn script_that_ends_within_the_warmup_runs() {
    let folder = folder(&[]);
    folder.ok("run figure-3 --set warmup=1s --out out --details");
    folder.ok("report out");
}
