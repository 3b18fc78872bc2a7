//! Tests the notice about a failure detector that needs requests, in a scenario that has none.

use crate::common::{assert_line, folder};

const NO_CLIENTS: &str = r#"{ "version": 2, "duration": "40s", "cluster": { "nodes": 4 },
  "script": [ { "at": "10s", "crash": "n2" } ], "expect": [ "detection.latency.max < 25s" ] }"#;

const UNDETECTED: &str = "undetected";

#[test]
fn detector_without_requests_gets_reason_and_working_alternatives() {
    let folder = folder(&[("s.json", NO_CLIENTS)]);
    for detector in ["local", "gossiped"] {
        let output = folder.run_expecting(&format!("validate s.json --set detector={detector}"), 0);
        assert_line(&output, &[UNDETECTED, detector, "no operations", "phi", "ping"]);
    }
    // Phi reaches 8 after 8 ln 10 = 18.4 heartbeats of 1 s, and ten pings of 2 s fail within 22 s.
    for remedy in ["detector=phi", "detector=ping", r#"clients=[{"rate":"50/s"}]"#] {
        let output = folder.assert_exit(&format!("run s.json --force --set {remedy}"), 0, &[]);
        assert!(!output.contains(UNDETECTED), "{output}");
    }
}
