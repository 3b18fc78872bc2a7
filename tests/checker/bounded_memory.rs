//! Tests that the online checker's memory stays bounded.

use dynamo_sim_core::check::{Checker, CheckerOptions, RetainedState};
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::CheckerMetrics;

use crate::common::config;

/// Wraps the checker and records the peak size of its retained state.
struct PeakTracker<'a> {
    judge: Checker<'a>,
    peak: RetainedState,
}

impl Observer for PeakTracker<'_> {
    fn interest(&self) -> Interest {
        self.judge.interest()
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.judge.observe(now, observation);
        let kept = self.judge.kept();
        self.peak.standing = self.peak.standing.max(kept.standing);
        self.peak.vulnerable = self.peak.vulnerable.max(kept.vulnerable);
    }
}

/// Runs a scenario, and returns the checker's peak retained state, its final retained state and its metrics.
pub fn run_checker(scenario: &str) -> (RetainedState, RetainedState, CheckerMetrics) {
    let config = config(scenario, &[], 1);
    let mut tracker = PeakTracker {
        judge: Checker::new(&config, CheckerOptions::default()).unbatched(),
        peak: RetainedState::default(),
    };
    cluster::run(&config, &mut [&mut tracker]);
    let last = tracker.judge.kept();
    (tracker.peak, last, tracker.judge.finish().1)
}

/// Runs one client on one key, and returns the checker's peak retained state and its metrics.
fn run_single_key(cluster: &str, mix: &str, script: &str) -> (RetainedState, CheckerMetrics) {
    let (peak, _, metrics) = run_checker(&format!(
        r#"{{ "version": 1, "duration": "60s", "settle": "1s",
          "cluster": {{ "nodes": ["A", "B", "C", "D"], "versioning": "dotted", "detector": "perfect",
            "read_repair": "off", "anti_entropy": "off", {cluster} }},
          "network": {{ "within_region": "1ms" }},
          "clients": [ {{ "name": "u", "count": 1, "operations": 300, "arrival": {{ "closed": {{ "think": "100ms" }} }},
            "mix": {mix}, "context": "last_read", "keys": {{ "uniform": {{ "count": 1 }} }} }} ],
          "script": [ {script} ] }}"#
    ));
    assert!(metrics.acked > 50, "{}", metrics.acked);
    (peak, metrics)
}

#[test]
fn checker_memory_does_not_grow_with_discarded_tombstones() {
    for deletes in [r#"{ "tombstone": { "keep": "50ms" } }"#, r#""remove""#] {
        let cluster = format!(r#""hints": "off", "deletes": {deletes}"#);
        let (peak, _) = run_single_key(&cluster, r#"{ "get": 2, "put": 1, "delete": 1 }"#, "");
        assert!(peak.standing < 10 && peak.vulnerable < 10, "{deletes}: {peak:?}");
    }
}

#[test]
fn checker_tracks_updates_during_outage_in_constant_space() {
    let crash = r#"{ "at": "1s", "crash": { "nodes": ["A", "B"] } }"#;
    let (peak, metrics) = run_single_key(r#""hints": { "scan_every": "1h" }"#, r#"{ "update": 1 }"#, crash);
    assert!((1..3).contains(&peak.vulnerable), "{peak:?}");
    assert!(metrics.vulnerability.max() > 20_000_000_000);
}
