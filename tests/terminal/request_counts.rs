//! Tests the counts that `run` prints: hedges, retries, shed requests, failures and siblings.

use crate::common::{SHOP, folder, one_line, run_file};

#[test]
fn run_counts_hedges_retries_and_shed_requests() {
    let place = folder(&[("shop.json", SHOP)]);
    let set = r#"--set clients.users.retries=2 --set clients.users.timeout=30ms --set clients.users.hedge=5ms
        --set cluster.storage={"read":"4ms","queue":{"limit":1}}"#;
    let screen = one_line(&place.run_ok(&format!("run shop.json -o out --details {}", one_line(set)))).replace(',', "");
    let metrics = &place.json("out/summary.json")["metrics"];
    let [hedges, refused] = ["hedges.sent", "queue.refused"].map(|name| metrics[name].as_u64().expect("it is counted"));
    assert!(hedges > 0 && refused > 0 && screen.contains(" retries "), "{screen}");
    assert!(
        screen.contains(&format!("hedges {hedges} sent")) && screen.contains(&format!("shed {refused} rejected")),
        "{screen}"
    );
}

#[test]
fn failures_of_operations_begun_before_a_fault_are_labelled() {
    let brief = r#"script=[{"name": "out", "at": "5s", "for": "100ms", "crash": {"nodes": "n1"}}]"#;
    let among_all = "clients.u.routing.load_balancer.among=all";
    let crashed = run_file(
        "unfinished/never-answered",
        &[brief, among_all, "clients.u.arrival.open.rate=10000/s", "duration=6s", "expect=null"],
    );
    assert_eq!(crashed.summary["windows"]["out"]["ops.success"], 1.0);
    crashed.assert_details_contain("failed (started before the fault)");
}

#[test]
fn sibling_mean_excludes_empty_reads() {
    let blind = [r#"clients.app.mix={"get": 0.95, "put": 0.05}"#, "clients.app.context=none", "expect=null"];
    let wiped = run_file("judge/only-copy-wiped", &blind);
    assert!(wiped.metric("siblings.mean") < 1.0, "{}", wiped.output);
    wiped.assert_details_contain("clocks 1.").assert_details_contain("per non-empty read");
}
