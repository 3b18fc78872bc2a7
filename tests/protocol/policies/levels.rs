//! Tests policies that choose the consistency level of each request.

use dynamo_sim::ConsistencyLevel::{self, Count};
use dynamo_sim::{Levels, Policies, PolicyContext, Request, RequestKind, RequestResult, Run, Scenario, Status};

use super::cart_scenario;
use crate::common::{assert_terms, root};

/// A stateless level policy.
struct LevelFn(fn(&mut PolicyContext, &Request<'_>) -> ConsistencyLevel);

impl Levels for LevelFn {
    fn level(&mut self, cx: &mut PolicyContext, request: &Request<'_>) -> ConsistencyLevel {
        self.0(cx, request)
    }
}

/// Reads from all replicas on the first attempt, and from one on a retry.
struct DowngradeOnRetry {
    failures: u32,
}

impl Levels for DowngradeOnRetry {
    fn level(&mut self, _cx: &mut PolicyContext, request: &Request<'_>) -> ConsistencyLevel {
        self.failures = self.failures.checked_sub(request.attempt).expect("a retry follows a failure");
        Count(if (request.op, request.attempt) == (RequestKind::Get, 0) { 3 } else { 1 })
    }

    fn on_result(&mut self, _cx: &mut PolicyContext, result: &RequestResult<'_>) {
        // The hedge is sent after 10 ms and gets the full 150 ms timeout.
        assert_eq!(
            (result.ok, result.latency.as_millis()),
            if result.level == Count(3) { (false, 160) } else { (true, 0) }
        );
        self.failures += u32::from(!result.ok);
    }
}

fn policies() -> Policies {
    Policies::new("mine", "")
        .levels("Coin", |_| {
            LevelFn(|cx, request| request.among[if cx.unit() < 0.25 { request.among.len() - 1 } else { 0 }])
        })
        .levels("last", |_| LevelFn(|_, request| request.among[request.among.len() - 1]))
        .levels("two", |_| LevelFn(|cx, request| if cx.now().as_secs() < 1 { request.among[0] } else { Count(2) }))
        .levels("downgrade", |_| DowngradeOnRetry { failures: 0 })
}

/// Loads the test scenario and overrides the given fields of its client group.
fn scenario(set: &[(&str, &str)]) -> Scenario {
    let set = set.iter().map(|(path, value)| (format!("clients.users.{path}"), value.to_string()));
    Scenario::load(root().join("tests/data/policies/levels.json")).unwrap().policies(&policies()).overrides(set)
}

fn guarantees_regular(run: &Run) -> bool {
    run.settings()[0].guarantees().iter().any(|guarantee| guarantee.property == "regular" && guarantee.guaranteed)
}

const STOP_EARLY: (&str, &str) = ("stop", "1s");

#[test]
fn mixed_read_levels_give_weighted_staleness_and_latency() {
    let run = scenario(&[]).run().unwrap();
    for (metric, expected, tolerance) in
        [("stale.fraction", 0.5, 0.025), ("get.latency.mean", 50.0, 4.5), ("levels.r.3", 0.25, 0.022)]
    {
        assert!((run.metric(metric).unwrap() - expected).abs() < tolerance, "{metric}: {:?}", run.metric(metric));
    }
    assert_eq!((run.status(), run.metric("levels.w.1"), run.metric("levels.r.2")), (Status::Passed, Some(1.0), None));
    assert!(!guarantees_regular(&run));
}

#[test]
fn guarantees_follow_weakest_listed_level() {
    let fixed = scenario(&[STOP_EARLY, ("levels", "null")]).run().unwrap();
    for (listed, is_guaranteed) in [("[1, 3]", false), (r#"[3, "one", "all"]"#, false), (r#"[3, "all"]"#, true)] {
        let run = scenario(&[STOP_EARLY, ("levels.by", "policy:last"), ("levels.r", listed)]).run().unwrap();
        assert_eq!((run.digests(), run.metric("stale.reads")), (fixed.digests(), Some(0.0)));
        assert_eq!(guarantees_regular(&run), is_guaranteed, "{listed}");
    }
    let writes = scenario(&[STOP_EARLY, ("levels", r#"{ "w": [1, 2], "by": "policy:last" }"#)]).run().unwrap();
    assert_eq!((writes.metric("put.latency.p50"), writes.metric("levels.w.1")), (Some(200.0), Some(0.0)));
}

#[test]
fn level_is_chosen_per_retry_but_not_per_hedge() {
    let set =
        [STOP_EARLY, ("levels.by", "policy:downgrade"), ("timeout", "150ms"), ("retries", "1"), ("hedge", "10ms")];
    let run = scenario(&set).run().unwrap();
    assert_eq!(["get.tries", "levels.r.3", "get.success"].map(|name| run.metric(name)), [3.0, 0.5, 1.0].map(Some));
}

#[test]
fn policy_chosen_levels_violate_no_invariant_under_faults() {
    let levels = ("clients.users.levels", r#"{ "r": ["all", 1], "w": [1, "quorum"], "by": "policy:Coin" }"#);
    let check =
        cart_scenario(&[levels, ("clients.users.retries", "1")]).policies(&policies()).seeds(6).check().unwrap();
    assert_eq!(check.status(), Status::Passed, "{}", check.text());
}

#[test]
fn invalid_level_policies_are_refused() {
    for (set, terms) in [
        (("levels.r", "[1, 4]"), &["clients.users.levels.r:", "4", "at most n (3)"][..]),
        (("levels.r", "[]"), &["clients.users.levels.r:", "at least one"]),
        (("levels.r", r#"["any"]"#), &[r#""any""#, "writes"]),
        (("levels.r", r#"[{ "count": 2, "of": "owners" }]"#), &["policy", r#""quorum""#]),
        (("levels.by", "Coin"), &["invalid policy"]),
    ] {
        let error = scenario(&[set]).run().unwrap_err().to_string();
        assert_terms(&error, terms);
    }
    let error = scenario(&[("levels.by", "policy:two")]).run().unwrap_err().to_string();
    assert_terms(&error, &["`two`", "level `2`", "`levels`", "does not list"]);
    assert!(error.contains("at 1.0"), "the time is missing: {error}");
    let failing = scenario(&[("keys", "null")])
        .set("failures", r#"{ "disk": { "mtbf": "1000d", "replaced_after": "1h" } }"#)
        .unwrap();
    for error in [scenario(&[]).predict().err(), failing.nines().err()] {
        assert_terms(&error.expect("levels chosen by a policy are refused").to_string(), &["fixed R and W", "policy"]);
    }
}
