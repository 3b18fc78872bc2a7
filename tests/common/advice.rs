//! Helpers for testing advice: following a message's suggestion must remove the message and cause no new error or harm.

use crate::common::{Folder, Invocation, folder};

pub const SCENARIO: &str = r#"{ "version": 2, "duration": "2s", "settle": "1s",
  "cluster": { "nodes": 5, "versioning": "dotted" },
  "clients": [{ "name": "app", "count": 5, "rate": "200/s", "keys": 50, "mix": { "get": 1, "put": 1 } }] }"#;

pub const CRASH: &str = r#"script=[{"at":"500ms","for":"1s","crash":"n2"}]"#;
pub const STRICT: &str = "cluster.replication.quorum=strict";
pub const REGIONS: &str = r#"cluster.regions=["us","eu"] cluster.nodes=6 network.between_regions=40ms"#;

pub fn project() -> Folder {
    folder(&[("x.json", SCENARIO)])
}

/// Runs `command` in a folder that contains `SCENARIO`. `overrides` is whitespace-separated.
pub fn invoke(command: &str, overrides: &str) -> Invocation {
    Invocation::new(command, SCENARIO, &overrides.split_whitespace().collect::<Vec<_>>())
}

pub fn run(overrides: &str) -> Invocation {
    invoke("run x.json --out out", overrides)
}

/// Returns the text between the first `start` and the next `end`, or the rest of the text if no `end` follows.
#[track_caller]
pub fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let Some((_, rest)) = text.split_once(start) else { panic!("no {start:?} in: {text}") };
    rest.split(end).next().unwrap()
}

/// Asserts that `before` prints `complaint`, and that `after` passes without printing it and is no worse in success
/// rate, stale reads or lost writes.
#[track_caller]
pub fn assert_advice_resolves(complaint: &str, before: &Invocation, after: &Invocation) {
    before.assert_prints(complaint);
    after.assert_success().assert_does_not_print(complaint);
    assert!(after.metric("ops.success") >= before.metric("ops.success"), "{}", after.output);
    for harm in ["stale.reads", "lost.writes"] {
        // `lost.writes` is absent from a run without writes.
        let count = |run: &Invocation| run.summary()["metrics"][harm].as_f64().unwrap_or(0.0);
        assert!(count(after) <= count(before), "{harm}: {}", after.output);
    }
}
