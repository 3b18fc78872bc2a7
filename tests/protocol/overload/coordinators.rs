//! Tests how the output reports the coordinator admission limit, and when coordinators update their hedge delay.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::scenario;
use crate::common::{folder, one_line};

/// Appears in the output only if requests wait, or would wait, for a coordinator to admit them.
const ADMISSION_PHRASE: &str = "for admission";

/// Returns a scenario with 12 gets per second of 100 ms each, and one admission slot.
fn admission_limited_scenario() -> Json {
    let mut overloaded = scenario(1, json!("unlimited"), 12);
    overloaded["cluster"]["storage"]["read"] = json!("100ms");
    overloaded["cluster"]["coordination"]["admission"] = json!({ "limit": 1, "queue": 2 });
    overloaded
}

#[test]
fn runs_sweeps_and_traces_report_admission_waits() {
    let folder = folder(&[("a.json", &admission_limited_scenario().to_string())]);
    for command in ["run a.json --out one", "run a.json --seeds 3 --out three"] {
        let output = one_line(&folder.run_ok(command));
        assert!(output.contains(ADMISSION_PHRASE), "{output}");
    }
    let output = folder.run_ok("run a.json --set cluster.coordination.admission.limit=50 --out idle");
    assert!(!one_line(&output).contains(ADMISSION_PHRASE), "{output}");
    let trace = folder.run_ok("trace a.json --format json");
    for event in ["awaits_admission", "admitted", "not_admitted"] {
        assert!(trace.contains(&format!("\"{event}\"")), "{event}");
    }
}

/// By Little's law, 1,000 gets per second of 100 ms each need 100 slots. A 1-in-100 sample uses only one.
#[test]
fn sampled_run_warns_if_full_load_reaches_admission_limit() {
    let folder = folder(&[("a.json", &admission_limited_scenario().to_string())]);
    for (limit, is_full) in [(90, true), (200, false)] {
        let set =
            "--set sample=100 --set clients.users.arrival.open.rate=1000/s --set cluster.coordination.admission.limit";
        let output = one_line(&folder.run_ok(&format!("run a.json --out {limit} {set}={limit}")));
        assert_eq!(output.contains("would wait for admission"), is_full, "{output}");
    }
}

/// A coordinator hedges no reads before its first delay update, which must occur within 5 s, and half of them after.
#[test]
fn hedge_delay_updates_are_staggered_across_coordinators() {
    let mut hedging = scenario(8, json!("unlimited"), 400);
    hedging["duration"] = json!("6s");
    hedging["cluster"]["replication"]["n"] = json!(2);
    hedging["cluster"]["reads"] = json!({ "ask": "needed", "hedge": { "percentile": 0.5, "every": "5s" } });
    let trace = folder(&[("a.json", &hedging.to_string())]).run_ok("trace a.json --format json --kind messages");
    let mut first_hedge_secs = BTreeMap::new();
    for line in trace.lines().filter(|line| line.contains("\"hedged\"")) {
        let event: Json = serde_json::from_str(line).unwrap();
        first_hedge_secs.entry(event["node"].to_string()).or_insert(event["at_ms"].as_f64().expect(line) / 1e3);
    }
    let (earliest, latest) =
        first_hedge_secs.values().fold((f64::MAX, 0.0), |(low, high), time| (time.min(low), time.max(high)));
    // Eight uniform phases in 5 s fall within 1.5 s of each other for one seed in 800.
    assert!(first_hedge_secs.len() == 8 && latest - earliest > 1.5, "{first_hedge_secs:?}");
}
