//! A choice is not misled by runs that end before their queues have settled, nor by clients that differ.
//!
//! The `about` of each scenario has its arithmetic.

use dynamo_sim::{Answer, Fit, Scenario};

use super::field;

fn with(name: &str, set: &[(&str, &str)]) -> Scenario {
    field(name).overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn chosen(scenario: Scenario, bound: &str, budget: u64) -> Answer {
    let sweep = scenario.require(bound).and_then(|scenario| scenario.budget(budget).choose());
    sweep.expect("it is valid").answer().expect("a choice has one")
}

#[track_caller]
fn assert_undecided(answer: &Answer, name: &str, because: &str) {
    let setting = answer.settings.iter().find(|one| one.name == name).expect("it was tried");
    assert!(setting.fit == Fit::Undecided && setting.text.contains(because), "{setting:?}");
}

#[test]
fn a_setting_at_full_load_does_not_meet_a_bound_that_its_short_runs_keep() {
    // 400 gets a second take 10 ms each: four disks are 100 % busy, and five 80 %.
    let scenario = with("fewest", &[("sweep.axes.nodes.values", "[5, 4]")]).require("get.latency.p90<900ms");
    let sweep = scenario.and_then(|scenario| scenario.rank_by("nodes")?.budget(5).choose()).expect("it is valid");
    let answer = sweep.answer().expect("a choice has one");
    let statement = "5 nodes are the fewest that meet the bound; fewer but undecided: nodes=4";
    assert!(answer.statement.starts_with(statement), "{}", answer.statement);
    assert_undecided(&answer, "nodes=4", "the busiest disk is in use 100% of the time");
}

#[test]
fn closed_clients_may_keep_a_disk_busy() {
    // Four sessions share one disk, so a get waits for three others at most.
    let closed = [
        ("sweep.axes.nodes.values", "[1]"),
        ("cluster.storage.read", "10ms"),
        ("clients.u.count", "4"),
        ("clients.u.arrival", r#"{"closed": {}}"#),
    ];
    assert_eq!(chosen(with("fewest", &closed), "get.latency.p90<41ms", 5).settings[0].fit, Fit::Meets);
}

#[test]
fn the_only_node_of_a_rack_falls_behind_unseen_by_clients() {
    let answer = chosen(field("small-rack"), "put.latency.p90<100ms", 5);
    assert_undecided(&answer, "N=3 R=2 W=2", "the busiest disk is in use");
    assert_eq!(answer.statement, "Undecided: 1 of 2 settings may meet the bound");
}

#[test]
fn a_queue_that_grows_is_found_where_no_disk_is_busy_for_the_whole_run() {
    for name in ["hot-partition", "late-loss"] {
        let answer = chosen(with(name, &[("sweep.axes.workers.values", "[1]")]), "get.latency.p90<1500ms", 20);
        assert_undecided(&answer, "workers=1", "queues still grow");
    }
}

#[test]
fn latency_that_has_settled_after_a_change_is_no_growth() {
    // From 1 s on there are twice the operations, of other kinds, and each takes 100 ms more. No queue forms.
    let changes = [
        ("duration", "4s"),
        ("sweep.axes.workers.values", r#"["unlimited"]"#),
        ("script", r#"[{ "at": "1s", "slow": { "nodes": "all", "storage": 11 } }]"#),
        ("cluster.storage.write", "10ms"),
        (
            "clients",
            r#"[{ "name": "a", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 } },
                { "name": "b", "arrival": { "open": { "rate": "100/s" } }, "mix": { "update": 3, "delete": 1 }, "start": "1s" }]"#,
        ),
    ];
    let answer = chosen(with("late-loss", &changes), "get.latency.p90<1s", 10);
    assert_eq!(answer.settings[0].fit, Fit::Meets, "{answer:?}");
}

#[test]
fn a_small_group_for_which_a_bound_fails_is_named() {
    let fixed = [("cluster.replication.n", "3"), ("cluster.replication.r", "1"), ("cluster.replication.w", "1")];
    let answer = chosen(with("own-levels", &fixed), "ops.success>=98%", 5);
    assert_eq!(answer.settings[0].fit, Fit::Meets, "0.75 % of all operations fail");
    let warning =
        answer.warnings.iter().find_map(|one| one.strip_prefix("with N=3 R=1 W=1, ops.success of clients billing "));
    let success: f64 = warning.and_then(|rest| rest.split('%').next()?.parse().ok()).expect("the group is named");
    assert!((success - 25.0).abs() < 12.0, "{success}");
    assert!(!answer.warnings.concat().contains("clients app"), "{:?}", answer.warnings);
}

#[test]
fn no_level_is_recommended_that_no_client_has_used() {
    let own = [("clients.app.r", "quorum"), ("clients.app.arrival.open.rate", "50/s"), ("script", "[]")];
    let scenario = with("own-levels", &own).require("ops.success>=90%").expect("it is a bound");
    let sweep = scenario.budget(5).choose().expect("it is valid");
    let answer = sweep.answer().expect("a choice has one");
    assert!(answer.statement.starts_with("N=2 R=own W=1 is the cheapest"), "{}", answer.statement);
    assert!(sweep.notices().iter().any(|one| one.starts_with("clients app, billing keep their own `r`")));
}
