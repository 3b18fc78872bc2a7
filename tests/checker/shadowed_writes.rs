//! Tests which writes count as shadowed or masked, and how the output reports them.

use crate::common::{Invocation, copy_fixtures, run_text, scenario_text, three_owner_scenario};

/// The output uses this plural only to report that no writes were lost.
pub(super) const LOST_WRITES: &str = "lost writes";

/// Runs operations on K, 100 ms apart. `"put A"` is a put through node A, whose clock is a minute ahead. Returns the
/// numbers of lost, shadowed and masked writes, stale reads and resurrected items, in that order.
fn harm_counts(operations: &[&str]) -> [f64; 5] {
    let step = |(index, text): (usize, &&str)| {
        let action = match text.split_once(' ').unwrap() {
            ("wipe", nodes) => format!(r#""wipe": "{nodes}""#),
            ("put", via) => {
                format!(r#""client": "c{index}", "put": {{ "key": "K", "value": "x{index}", "via": "{via}" }}"#)
            }
            (kind, via) => format!(r#""client": "c{index}", "{kind}": {{ "key": "K", "via": "{via}" }}"#),
        };
        format!(r#", {{ "at": "{}ms", {action} }}"#, 100 * index + 100)
    };
    let steps = String::from_iter(operations.iter().enumerate().map(step));
    let run = run_text(
        &three_owner_scenario(&format!(r#"{{ "at": "0s", "skew": {{ "nodes": "A", "by": "1min" }} }}{steps}"#)),
        &[],
    );
    ["lost.writes", "shadowed.writes", "masked.writes", "stale.reads", "resurrected.items"].map(|name| run.metric(name))
}

#[test]
fn tombstone_replacing_tombstone_is_harmless() {
    let only_deletes = run_text(&scenario_text("verdicts/only-deletes"), &[]);
    assert_eq!(only_deletes.assert_prints(LOST_WRITES).metric("ops.success"), 1.0);
    for harm in ["stale.reads", "lost.writes", "shadowed.writes", "masked.writes"] {
        assert_eq!(only_deletes.metric(harm), 0.0, "{harm}");
    }
    assert_eq!(harm_counts(&["delete A", "delete B", "get B", "put A", "get B"]), [0.0; 5]);
    // Only the put has no effect. The read returns what the last delete asks for.
    assert_eq!(harm_counts(&["delete A", "put B", "delete B", "get B"]), [1.0, 1.0, 0.0, 0.0, 0.0]);
    assert_eq!(harm_counts(&["delete A", "put B", "get B"]), [1.0, 1.0, 0.0, 1.0, 0.0]);
    assert_eq!(harm_counts(&["put A", "delete B", "get B"]), [1.0, 1.0, 0.0, 1.0, 1.0]);
}

#[test]
fn write_that_is_shadowed_and_lost_is_one_violation() {
    let script = r#"{ "at": "0s", "skew": { "nodes": "A", "by": "1min" } },
      { "at": "100ms", "client": "ann", "put": { "key": "K", "value": "a", "via": "A" } },
      { "at": "200ms", "client": "bob", "put": { "key": "K", "value": "b", "via": "B" } }"#;
    let set = [r#"expect=["no_lost_acknowledged_writes"]"#];
    let run = Invocation::new("run x.json --format json", &three_owner_scenario(script), &set);
    run.assert_prints(r#""violations": 1,"#).assert_does_not_print(r#""violations": 2,"#);
}

#[test]
fn write_that_no_node_holds_shadows_nothing() {
    assert_eq!(harm_counts(&["put A", "wipe all", "put B", "get B"])[..3], [0.0, 0.0, 1.0]);
}

#[test]
fn stored_failed_write_shadows_later_writes() {
    let file = scenario_text("verdicts/failed-ahead");
    let shadowed_with =
        |legs: &str| run_text(&file.replace(r#""client_response": "lost""#, legs), &[]).metric("shadowed.writes");
    assert_eq!(shadowed_with(r#""client_response": "lost""#), 1.0);

    assert_eq!(shadowed_with(r#""client_request": "1s""#), 1.0, "it is stored after its client gave up");
    assert_eq!(shadowed_with(r#""client_request": "2950ms""#), 0.0, "it is stored after the other write");
}

#[test]
fn masked_writes_report_key_count_and_violate_loss_bound() {
    let (folder, bound) = (copy_fixtures(&["verdicts"]), r#"masked-history.json --set expect=["lost.writes=0"]"#);
    folder.assert_exit("run masked-history.json -o plain", 0, &["901 masked writes (1 key)"]);
    for command in ["run", "sweep --seeds 1", "check --seeds 1"] {
        folder.assert_exit(&format!("{command} {bound}"), 1, &["901"]);
    }
}
