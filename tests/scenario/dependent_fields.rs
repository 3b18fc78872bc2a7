//! Tests the notices about fields that take effect only together with another field.

use crate::common::{assert_line, folder, text};

const SCENARIO: &str = r#"{ "version": 2, "duration": "200ms", "cluster": { "nodes": 4 },
  "clients": [ { "name": "app", "rate": "50/s", "mix": { "get": 1, "update": 1 } } ] }"#;

const NO_EFFECT: &str = "no effect";

#[test]
fn field_gets_notice_until_its_condition_holds() {
    let folder = folder(&[("s.json", SCENARIO)]);
    let gossiped = r#"cluster.detector={"phi":{"heartbeats":"gossiped"}}"#;
    for (field, value, condition) in [
        ("clients.app.read_after", "5ms", "clients.app.mix.write_then_read=1"),
        ("clients.app.context", "none", "clients.app.mix.put=1"),
        (
            "clients.app.hedge",
            "always --set clients.app.mix.get=0 --set clients.app.mix.update=0 --set clients.app.mix.put=1",
            "clients.app.mix.write_then_read=1",
        ),
        ("cluster.hints.wait_at_most", "1s", "cluster.hints.recovered_node=waits"),
        ("cluster.membership.just_started", "true", gossiped),
    ] {
        let validate = format!("validate s.json --set {field}={value}");
        assert_line(&folder.run_expecting(&validate, 0), &[field, NO_EFFECT]);
        let output = folder.assert_exit(&format!("{validate} --set {condition}"), 0, &[]);
        assert!(!output.contains(NO_EFFECT), "{output}");
    }
}

#[test]
fn context_of_store_gets_no_notice() {
    let output = folder(&[("s.json", SCENARIO)]).assert_exit("validate s.json --set store=cassandra-4.1", 0, &[]);
    assert!(!output.contains("clients.app.context"), "{output}");
}

#[test]
fn idle_axis_is_reported_before_any_run() {
    let sweep =
        r#"{ "extends": "base.json", "sweep": { "axes": { "clients.0.read_after": ["0ms", "5ms"], "r": [1, 2] } } }"#;
    let folder = folder(&[("base.json", SCENARIO), ("s.json", sweep)]);
    for command in ["validate s.json", "sweep s.json --dry-run", "sweep s.json"] {
        assert_line(&text(&folder.run(command).stderr), &["clients.app.read_after", "write_then_read"]);
    }
    // The field has an effect in half of these settings.
    let output = folder.assert_exit("sweep s.json --dry-run --axis clients.app.mix.write_then_read=0,1", 0, &[]);
    assert!(!output.contains(NO_EFFECT), "{output}");
}
