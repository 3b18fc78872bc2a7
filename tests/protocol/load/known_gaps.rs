//! Tests documented differences from real stores. If one changes, update its documentation too.

use super::{fixture, run_passing};
use crate::common::{count_with_terms, summary_notices};

#[test]
fn late_response_repairs_two_empty_vnodes() {
    run_passing(&fixture("two-not-found-then-the-object"));
}

#[test]
fn clock_counter_is_not_reused_after_key_removal() {
    run_passing(&fixture("one-clock-two-values"));
}

#[test]
fn pause_reaching_riak_request_limit_produces_notice() {
    let has_notice = |scenario| {
        count_with_terms(summary_notices(&run_passing(scenario)), &["Riak", "get", "all replicas", "refuse"]) > 0
    };
    let (mut limit_reached, mut high_limit) = (fixture("riak-pause"), fixture("riak-pause"));
    // In real Riak, a get holds its admission slot until all replicas respond. Each node receives 50 gets per second,
    // and n5 is paused for the last 10 s. That makes up to 500 waiting gets, which is the fixture's limit.
    (limit_reached["duration"], high_limit["duration"]) = ("15s".into(), "15s".into());
    high_limit["cluster"]["coordination"]["admission"]["limit"] = 5_000.into();
    assert!(has_notice(&limit_reached) && !has_notice(&high_limit));
}
