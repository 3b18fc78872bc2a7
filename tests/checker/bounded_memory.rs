//! Tests that the online checker's memory stays bounded, and that it measures the time until all replicas are restored.

use dynamo_sim::check::judge::{Judge, Kept, Wants};
use dynamo_sim::cluster;
use dynamo_sim::cluster::observation::{Interest, Observation, Observer};
use dynamo_sim::kernel::time::{SimTime, Span};
use dynamo_sim::measure::judged::Judged;

use crate::common::config;

/// Wraps the checker and records the peak size of its retained state.
struct PeakTracker<'a> {
    judge: Judge<'a>,
    peak: Kept,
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
fn run_checker(scenario: &str) -> (Kept, Kept, Judged) {
    let config = config(scenario, &[], 1);
    let mut tracker = PeakTracker { judge: Judge::new(&config, Wants::default()).unbatched(), peak: Kept::default() };
    cluster::run(&config, &mut [&mut tracker]);
    let last = tracker.judge.kept();
    (tracker.peak, last, tracker.judge.finish().1)
}

/// Runs one client on one key, and returns the checker's peak retained state and its metrics.
fn run_single_key(cluster: &str, mix: &str, script: &str) -> (Kept, Judged) {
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

/// Returns the time from the end of each fault on C until key K has recovered, or `None` if it never does.
///
/// A, B and C own K, D is the stand-in, and messages take 1 ms.
fn recovery_times(cluster: &str, fault: &str) -> Vec<Option<Span>> {
    let (_, last, metrics) = run_checker(&format!(
        r#"{{ "version": 1, "settle": "20s",
          "cluster": {{ "nodes": ["A", "B", "C", "D"], "ring": {{ "owners": ["A", "B", "C", "D"] }},
            "versioning": "dotted", "detector": "perfect", "read_repair": "off", {cluster} }},
          "network": {{ "within_region": "1ms" }},
          "keys": {{ "K": {{ "first": "A", "value": "v0" }} }},
          "script": [ {fault},
            {{ "at": "2s", "client": "ann", "put": {{ "key": "K", "value": "v1", "via": "A" }} }} ] }}"#
    ));
    let waiting = metrics.recoveries.iter().filter(|entry| entry.took.is_none()).count();
    assert_eq!(last.recovering, waiting, "what is over is forgotten");
    metrics.recoveries.iter().map(|entry| entry.took).collect()
}

#[test]
fn recovery_ends_when_next_hint_scan_delivers() {
    let mut arrivals = Vec::new();
    for duration_ms in [4_000, 4_700, 5_400, 6_100] {
        let cut =
            format!(r#"{{ "at": "1s", "for": "{duration_ms}ms", "cut": {{ "between": ["C", ["A", "B", "D"]] }} }}"#);
        let took = recovery_times(r#""anti_entropy": "off", "hints": { "scan_every": "3s" }"#, &cut);
        let [Some(took)] = took[..] else { panic!("{took:?}") };
        assert!(took > Span::ZERO && took <= Span::from_ms(3_001), "{took}");
        arrivals.push((Span::from_ms(1_000 + duration_ms) + took).0 % 3_000_000_000);
    }
    arrivals.dedup();
    assert_eq!(arrivals.len(), 1, "scans are three seconds apart: {arrivals:?}");
}

#[test]
fn missed_writes_never_recover_without_hints_or_anti_entropy() {
    let nothing = r#""anti_entropy": "off", "hints": "off""#;
    let crash = r#"{ "at": "1s", "for": "4s", "crash": { "nodes": "C" } }"#;
    assert_eq!(recovery_times(nothing, crash), [None]);
    let early = r#"{ "at": "100ms", "for": "1s", "crash": { "nodes": "C" } }"#;
    assert_eq!(recovery_times(nothing, early), [Some(Span::ZERO)], "nothing was written meanwhile");
}

#[test]
fn recovery_from_wipe_waits_for_anti_entropy_without_writes() {
    let wipe = r#"{ "at": "5s", "wipe": { "nodes": "C" } }"#;
    assert_eq!(recovery_times(r#""anti_entropy": "off""#, wipe), [None]);
    let took = recovery_times(r#""anti_entropy": { "every": "1s" }"#, wipe);
    assert!(matches!(took[..], [Some(took)] if took > Span::ZERO && took < Span::from_secs(15)), "{took:?}");
}
