//! Tests documented differences from real stores. If one changes, update its documentation too.

use super::{fixture, passes};
use crate::common::{count_with_terms, summary_notices};

#[test]
fn a_late_response_repairs_two_empty_vnodes() {
    passes(&fixture("two-not-found-then-the-object"));
}

#[test]
fn a_node_does_not_reuse_its_vector_clock_counter_after_a_key_is_removed() {
    passes(&fixture("one-clock-two-values"));
}

#[test]
fn a_pause_that_would_reach_riaks_request_limit_gets_a_notice() {
    let has_notice =
        |scenario| count_with_terms(summary_notices(&passes(scenario)), &["Riak", "get", "all replicas", "refuse"]) > 0;
    let (mut limit_reached, mut high_limit) = (fixture("riak-pause"), fixture("riak-pause"));
    // Each node receives 50 gets per second, which wait for 10 s.
    (limit_reached["duration"], high_limit["duration"]) = ("15s".into(), "15s".into());
    high_limit["cluster"]["coordination"]["admission"]["limit"] = 5_000.into();
    assert!(has_notice(&limit_reached) && !has_notice(&high_limit));
}
