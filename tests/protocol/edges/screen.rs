//! What the first screen says follows from the numbers, and names what they hide.

use super::{Run, run};

const OPEN: &str = r#"clients.u.arrival={"open": {"rate": "2000/s"}}"#;

#[test]
fn quick_failures_do_not_hide_the_latency_of_successes() {
    let refused = run("quick-failures", &[]);
    refused.must_exit(1).must_say_in_detail("with failures").must_say("of gets failed, and it allows 50%");
    assert!(refused.metric("get.latency.p50_ms") < 1.0 && refused.metric("get.latency_ok.p50_ms") > 11.0);
    run("quick-failures", &[r#"expect=[{"metric": "get.latency_ok.p50", "at_most": "2ms"}]"#]).must_exit(1);
    assert!(!run("quick-failures", &["script=null"]).says("with failures"));
}

#[test]
fn closed_clients_are_said_to_hide_a_stall_that_open_ones_show() {
    let closed = run("closed-pause", &[]);
    let open = run("closed-pause", &[OPEN]);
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
    assert_eq!(replaced.must_say_in_detail("replaced by newer ones").metric("hints.created"), ends.iter().sum::<f64>());
    run("hints-none-replaced", &["warmup=4s"]).must_say_in_detail("left from the warm-up");
}

#[test]
fn a_fault_says_which_of_its_failures_began_before_it() {
    let brief = r#"script=[{"name": "out", "at": "5s", "for": "100ms", "crash": {"nodes": "n1"}}]"#;
    let among_all = "clients.u.routing.load_balancer.among=all";
    let crashed =
        run("never-answered", &[brief, among_all, "clients.u.arrival.open.rate=10000/s", "duration=6s", "expect=null"]);
    assert_eq!(crashed.summary["windows"]["out"]["ops.success"], 1.0);
    crashed.must_say("failed (begun before the fault)");
}

#[test]
fn reads_that_find_nothing_do_not_count_as_less_than_one_sibling() {
    let blind = [r#"clients.app.mix={"get": 0.95, "put": 0.05}"#, "clients.app.context=none", "expect=null"];
    let wiped = run("only-copy-wiped", &blind);
    assert!(wiped.metric("siblings.mean") < 1.0, "{}", wiped.screen);
    wiped.must_say_in_detail("siblings 1.").must_say_in_detail("per read that found its key");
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

/// The cells of the row of a phase below that of gets.
fn phase_of_gets<'a>(run: &'a Run, phase: &str) -> Vec<&'a str> {
    let (_, gets) = run.details.split_once("max ms get ").expect("the table begins with gets");
    gets.split(' ').skip_while(|word| *word != phase).skip(1).take(6).collect()
}

#[test]
fn a_run_with_a_fault_prints_its_percentiles_before_during_and_after() {
    let slow = r#"script=[{"at": "2s", "for": "3s", "slow": {"nodes": "all", "network": 20}}]"#;
    let slowed = run("closed-pause", &[slow, OPEN, "warmup=1s", "duration=6s"]);
    let number = |cell: &str| cell.replace(',', "").parse::<f64>().expect("a number");
    let [before, during, after] = ["before", "during", "after"].map(|phase| {
        let (cells, stored) = (phase_of_gets(&slowed, phase), &slowed.summary["windows"][phase]);
        assert_eq!(stored["get.count"], number(cells[0]), "{phase}: {}", slowed.screen);
        for (cell, column) in [(2, "p50"), (3, "p99"), (5, "max")] {
            let stored = stored[format!("get.latency.{column}_ms")].as_f64().expect("the window has it");
            assert!((number(cells[cell]) / stored - 1.0).abs() < 0.01, "{phase} {column}: {}", slowed.screen);
        }
        (number(cells[0]), number(cells[3]))
    });
    assert_eq!(before.0 + during.0 + after.0, slowed.metric("get.count"));
    assert!(during.1 > 5.0 * before.1.max(after.1), "{}", slowed.screen);
}

#[test]
fn only_phases_with_operations_have_a_row() {
    let with = |script: &str| run("closed-pause", &[&format!("script={script}"), OPEN, "warmup=1s", "duration=3s"]);
    let to_the_end = with(r#"[{"at": "2s", "crash": {"nodes": "n1"}}]"#);
    assert!(!phase_of_gets(&to_the_end, "during").is_empty() && phase_of_gets(&to_the_end, "after").is_empty());
    assert!(!to_the_end.says("warm-up included"), "{}", to_the_end.screen);
    with(r#"[{"at": "0s", "for": "2s", "crash": {"nodes": "n1"}}]"#).must_say("lasts, warm-up included");
    for one_phase in ["null", r#"[{"at": "0s", "crash": {"nodes": "n1"}}]"#] {
        assert!(!with(one_phase).says("during"), "{one_phase}");
    }
}

#[test]
fn failed_writes_that_took_effect_are_counted_beside_the_failures() {
    let cut = r#"script=[{"at": "1s", "for": "10ms", "cut": {"from": "all", "to": "clients"}}]"#;
    let unanswered = run("phantoms-without-a-failure", &[cut, "expect=null"]);
    unanswered.must_say(&format!("; {} failed writes took effect", unanswered.metric("phantom.writes")));
    assert!(!run("phantoms-without-a-failure", &[]).says("took effect"));
}
