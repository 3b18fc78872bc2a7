//! Tests policies that misbehave, and scenarios with invalid policy names or parameters.

use std::sync::atomic::{AtomicUsize, Ordering};

use dynamo_sim::{Policies, PolicyContext, Replica, Status};

use super::{DETECTOR, Keep, MERGE, ORDER, Rank, carts};
use crate::common::assert_terms;

/// Returns 0 or 1, depending on global state that outlives a run.
fn leaked_bit() -> usize {
    static CALLS: AtomicUsize = AtomicUsize::new(0);
    CALLS.fetch_add(1, Ordering::Relaxed).count_ones() as usize % 2
}

fn faulty() -> Policies {
    let rank = |rank: fn(&mut PolicyContext, &mut [Replica])| Rank(rank);
    Policies::new("mine", "")
        .replica_selection("panics", move |_| rank(|_, _| panic!("no idea")))
        .replica_selection("twice", move |_| rank(|_, replicas| replicas[1] = replicas[0]))
        .replica_selection("remembers", move |_| rank(|_, replicas| replicas.rotate_left(leaked_bit())))
        .merge("recalls", |_| Keep(|siblings| siblings[leaked_bit()].items.clone()))
        .merge("invents", |_| Keep(|_| [u32::MAX].into()))
}

#[test]
fn a_policy_that_panics_or_returns_nonsense_fails_the_run_with_its_name() {
    for (set, terms) in [
        ((ORDER, "policy:panics"), &["`panics`", "panicked", "no idea"][..]),
        ((ORDER, "policy:twice"), &["`twice`", "replica"]),
        ((MERGE, "policy:invents"), &["`invents`", "4294967295", "sibling"]),
    ] {
        let scenario = carts(&[set]).policies(&faulty());
        let error = scenario.run().unwrap_err().to_string();
        assert_terms(&error, terms);
        let check = scenario.seeds(1).check().unwrap();
        assert_terms(&check.failing()[0].example, terms);
    }
}

#[test]
fn a_sweep_goes_on_after_a_policy_has_failed() {
    let scenario = carts(&[]).policies(&faulty()).axis("order", ORDER, ["policy:panics", "random"]).unwrap();
    let sweep = scenario.sweep().unwrap();
    assert_ne!(sweep.status(), Status::Passed);
    assert_eq!(sweep.settings()[1].metric("get.success"), Some(1.0));
}

#[test]
fn replay_tells_that_a_policy_is_not_deterministic() {
    assert!(carts(&[(ORDER, "policy:fewest")]).replay().is_ok());
    for (path, name) in [(ORDER, "remembers"), (MERGE, "recalls")] {
        let error = carts(&[(path, &format!("policy:{name}"))]).policies(&faulty()).replay().err().unwrap().to_string();
        assert_terms(&error, &[&format!("`{name}`"), "deterministic"]);
    }
}

#[test]
fn wrong_names_and_parameters_are_errors_of_the_scenario() {
    for (set, terms) in [
        ((ORDER, "policy:fewst"), &[r#""fewst""#, "`fewest`"][..]),
        ((ORDER, "policy:deadline"), &["unknown", r#""deadline""#]),
        ((ORDER, "fewest"), &[r#""policy:fewest""#]),
        ((DETECTOR, r#"{ "policy:deadline": { "aftr": "1s" } }"#), &["unknown", "`after`"]),
        ((DETECTOR, r#"{ "policy:deadline": { "after": true } }"#), &["cluster.detector.policy:deadline.after"]),
    ] {
        let error = carts(&[set]).validate().unwrap_err().to_string();
        assert_terms(&error, terms);
    }
    let error = carts(&[(ORDER, "policy:fewest")]).policies(&Policies::default()).validate().unwrap_err().to_string();
    assert_terms(&error, &["registers"]);
}
