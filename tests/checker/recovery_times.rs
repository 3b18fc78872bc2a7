//! Tests that the online checker measures the time from the end of a fault until all replicas are restored.

use dynamo_sim_core::kernel::Span;

use super::bounded_memory::run_checker;

/// Returns the time from the end of each fault on C until key K has recovered, or `None` if it never does.
///
/// A, B and C own K, D is the stand-in, and messages take 1 ms.
fn recovery_times(cluster: &str, fault: &str) -> Vec<Option<Span>> {
    let (_, last, metrics) = run_checker(&format!(
        r#"{{ "version": 2, "settle": "20s",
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
