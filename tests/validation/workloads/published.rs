//! Runs the scenarios of `docs/methods/published.md`, whose expected values come from formulas and other simulators.

use dynamo_sim_core::cluster::texts;

use super::*;
use crate::common::load_text;

fn assert_reproduces(name: &str) {
    let sweep = load_scenario(&format!("scenarios/published/{name}.json")).sweep().unwrap();
    assert_eq!(sweep.status(), Status::Passed, "{}", sweep.text(120).unwrap());
}

#[test]
#[ignore = "slow"]
fn retries_and_random_quorums_match_published_values() {
    ["jitter", "retry-budget", "random-quorums"].into_iter().for_each(assert_reproduces);
}

#[test]
#[ignore = "too slow for CI: three million reads"]
fn queues_match_published_values() {
    ["supermarket", "fork-join", "two-copies", "changing-servers"].into_iter().for_each(assert_reproduces);
}

#[test]
fn sessions_sharing_coordinator_state_get_notice() {
    for (count, order, is_noticed) in
        [("150", "two_choices", true), ("1", "two_choices", false), ("150", "random", false)]
    {
        let set = [
            ("clients.u.routing", "client_driven"),
            ("clients.u.count", count),
            ("cluster.reads.ask", "needed"),
            ("cluster.reads.order", order),
        ];
        let notices = texts(&load_text(IDEAL, &set).notices);
        assert_eq!(notices.iter().any(|notice| notice.contains("clients.u.routing")), is_noticed, "{notices:?}");
    }
}
