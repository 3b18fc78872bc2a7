//! What the first screen says follows from the numbers, and names what they hide.

use super::run;

#[test]
fn quick_failures_do_not_hide_the_latency_of_successes() {
    let refused = run("quick-failures", &[]);
    refused.must_exit(0).must_say("ok only");
    assert!(refused.metric("get.latency.p50_ms") < 1.0 && refused.metric("get.latency_ok.p50_ms") > 11.0);
    run("quick-failures", &[r#"expect=[{"metric": "get.latency_ok.p50", "at_most": "2ms"}]"#]).must_exit(1);
    assert!(!run("quick-failures", &["script=null"]).says("ok only"));
}

#[test]
fn closed_clients_are_said_to_hide_a_stall_that_open_ones_show() {
    let closed = run("closed-pause", &[]);
    let open = run("closed-pause", &[r#"clients.u.arrival={"open": {"rate": "2000/s"}}"#]);
    closed.must_say("their p99 hides the stall").must_say("`open` arrival");
    assert!(closed.metric("get.latency.p99_ms") < 5.0 && open.metric("get.latency.p99_ms") > 300.0);
    assert!(!open.says("hides the stall") && !run("closed-pause", &["script=null"]).says("hides the stall"));
}

#[test]
fn a_collapse_below_capacity_is_put_down_to_the_peer_timeout() {
    let collapsed = run("collapse-below-capacity", &["duration=30s", "measure.judge=false"]);
    collapsed.must_say("replicas missed `cluster.coordination.peer_timeout` 100ms");
    let cured =
        run("collapse-below-capacity", &["duration=30s", "measure.judge=false", "cluster.replication.quorum=strict"]);
    assert!(!cured.says("peer_timeout"), "{}", cured.screen);
    assert!(collapsed.metric("ops.success") < 0.5 && cured.metric("ops.success") > 0.99);
}

#[test]
fn a_cluster_of_n_nodes_is_told_that_it_makes_no_hints() {
    let [three, four] = ["cluster.nodes=3", "cluster.nodes=4"].map(|nodes| run("three-nodes-make-no-hints", &[nodes]));
    assert_eq!(three.must_say("no hints are stored: with N = 3 every node is a replica").metric("hints.created"), 0.0);
    assert!(!four.says("no hints are stored") && four.metric("hints.created") > 0.0);
}

#[test]
fn crashes_that_down_at_once_leaves_out_are_mentioned() {
    let chaos = |most: u32| {
        let crash = r#"{"every": "300ms", "for": "2500ms"}"#;
        let chaos = format!(r#"chaos={{"present": 1, "down_at_once": {most}, "crash": {crash}, "pause": "off"}}"#);
        run("hints-none-replaced", &["script=null", &chaos])
    };
    chaos(1).must_say("overlapping faults are skipped unless you raise it above 1");
    assert!(!chaos(5).says("down_at_once"));
}

#[test]
fn the_line_of_hints_adds_up() {
    let none_replaced = run("hints-none-replaced", &[]);
    assert!(
        !none_replaced.says("newer ones") && none_replaced.metric("hints.replaced") == 0.0,
        "{}",
        none_replaced.screen
    );
    let few_keys = [r#"clients.u.keys={"uniform": {"count": 10}}"#, "cluster.versioning=last_write_wins"];
    let replaced = run("hints-none-replaced", &few_keys);
    let ends =
        ["delivered", "replaced", "expired", "lost", "pending"].map(|end| replaced.metric(&format!("hints.{end}")));
    assert_eq!(replaced.must_say("replaced by newer ones").metric("hints.created"), ends.iter().sum::<f64>());
    run("hints-none-replaced", &["warmup=4s"]).must_say("left from the warm-up");
}

#[test]
fn a_fault_says_which_of_its_failures_began_before_it() {
    let brief = r#"script=[{"name": "out", "at": "5s", "for": "100ms", "crash": {"nodes": "n1"}}]"#;
    let among_all = "clients.u.routing.load_balancer.among=all";
    let crashed =
        run("never-answered", &[brief, among_all, "clients.u.arrival.open.rate=10000/s", "duration=6s", "expect=null"]);
    assert_eq!(crashed.summary["windows"]["out"]["ops.success"], 1.0);
    crashed.must_say("that began before it failed");
}

#[test]
fn reads_that_find_nothing_do_not_count_as_less_than_one_sibling() {
    let blind = [r#"clients.app.mix={"get": 0.95, "put": 0.05}"#, "clients.app.context=none", "expect=null"];
    let wiped = run("only-copy-wiped", &blind);
    assert!(wiped.metric("siblings.mean") < 1.0, "{}", wiped.screen);
    wiped.must_say("siblings 1.").must_say("per read that found its key");
}

#[test]
fn a_skew_takes_effect_only_where_a_clock_decides() {
    let skew = r#"script=[{"at": "1s", "skew": {"nodes": "all", "by": "1s"}}]"#;
    let hits = |versioning: &str| {
        run("phantoms-without-a-failure", &[skew, &format!("cluster.versioning={versioning}")]).metric("faults.hits")
    };
    assert_eq!((hits("dotted"), hits(r#"{"last_write_wins": {"clock": "client"}}"#)), (0.0, 0.0));
    assert!((1_900.0..2_100.0).contains(&hits("last_write_wins")), "500 puts a second for four seconds");
}
