//! How the admission limit of coordinators shows in the output, and when coordinators update their hedge delay.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::scenario;
use crate::common::{folder, one_line};

/// Screens have this phrase only if requests wait, or would wait, for a coordinator to admit them.
const FOR_ADMISSION: &str = "for admission";

/// Twelve gets a second, each of 100 ms, for one place.
fn crowded() -> Json {
    let mut crowded = scenario(1, json!("unlimited"), 12);
    crowded["cluster"]["storage"]["read"] = json!("100ms");
    crowded["cluster"]["coordination"]["admission"] = json!({ "limit": 1, "queue": 2 });
    crowded
}

#[test]
fn runs_sweeps_and_traces_report_requests_that_waited_for_admission() {
    let folder = folder(&[("a.json", &crowded().to_string())]);
    for command in ["run a.json --out one", "run a.json --seeds 3 --out three"] {
        let screen = one_line(&folder.ok(command));
        assert!(screen.contains(FOR_ADMISSION), "{screen}");
    }
    let screen = folder.ok("run a.json --set cluster.coordination.admission.limit=50 --out idle");
    assert!(!one_line(&screen).contains(FOR_ADMISSION), "{screen}");
    let trace = folder.ok("trace a.json --format json");
    for event in ["awaits_admission", "admitted", "not_admitted"] {
        assert!(trace.contains(&format!("\"{event}\"")), "{event}");
    }
}

/// By Little's law 1,000 gets a second of 100 ms each need 100 places, of which a sample of 1 in 100 uses one.
#[test]
fn a_sampled_run_warns_if_the_full_load_would_reach_the_admission_limit() {
    let folder = folder(&[("a.json", &crowded().to_string())]);
    for (limit, is_full) in [(90, true), (200, false)] {
        let set =
            "--set sample=100 --set clients.users.arrival.open.rate=1000/s --set cluster.coordination.admission.limit";
        let screen = one_line(&folder.ok(&format!("run a.json --out {limit} {set}={limit}")));
        assert_eq!(screen.contains("would wait for admission"), is_full, "{screen}");
    }
}

/// A coordinator hedges nothing before its first renewal, which must come within 5 s, and half of its reads after it.
#[test]
fn each_coordinator_renews_its_hedge_delay_at_its_own_time() {
    let mut hedging = scenario(8, json!("unlimited"), 400);
    hedging["duration"] = json!("6s");
    hedging["cluster"]["replication"]["n"] = json!(2);
    hedging["cluster"]["reads"] = json!({ "ask": "needed", "hedge": { "percentile": 0.5, "every": "5s" } });
    let trace = folder(&[("a.json", &hedging.to_string())]).ok("trace a.json --format json --kind messages");
    let mut first_s = BTreeMap::new();
    for line in trace.lines().filter(|line| line.contains("\"hedged\"")) {
        let event: Json = serde_json::from_str(line).unwrap();
        first_s.entry(event["node"].to_string()).or_insert(event["at_ms"].as_f64().expect(line) / 1e3);
    }
    let (earliest, latest) = first_s.values().fold((f64::MAX, 0.0), |(low, high), at| (at.min(low), at.max(high)));
    // Eight uniform phases lie within 1.5 of 5 s once in 800 seeds.
    assert!(first_s.len() == 8 && latest - earliest > 1.5, "{first_s:?}");
}
