//! Tests that the advice of an inconclusive verdict resolves it, and that a pass without faults is labelled as such.

use crate::common::gate_scenarios;

/// Each case is a command, the advice that it prints, and the options that apply the advice.
const INCONCLUSIVE_CASES: [(&str, &str, &str); 10] = [
    (r#"run plain.json --set expect=["get.latency.p99<1s"]"#, "raise `duration`", "--set duration=20s"),
    ("sweep plain.json --set sweep.seeds=2 --require get.latency.p99<1s", "more --seeds", "--seeds 20"),
    (r#"run plain.json --seeds 20 --set expect=["convergence"]"#, "raise `settle`", "--set settle=10min"),
    (
        r#"run plain.json --set settle=1min --set script=[{"at":"1s","crash":"n1"}] --set expect=["recovery.time<5min"]"#,
        "`for`",
        "--set script.0.for=1s",
    ),
    (
        r#"run plain.json --set settle=1min --set expect=["recovery.time<5min"]"#,
        "`script`",
        r#"--set script=[{"at":"1s","for":"1s","crash":"n1"}]"#,
    ),
    (r#"run plain.json --set expect=["delete.success>0.9"]"#, "add the operations", "--set clients.0.mix.delete=1"),
    (r#"run plain.json --set expect=["no_resurrected_deletes"]"#, "delete", "--set clients.0.mix.delete=1"),
    (
        r#"run plain.json --set expect=[{"metric":"get.count","close_to":225,"within":"4se","over":"mean"}]"#,
        "seeds",
        "--seeds 10",
    ),
    (
        r#"run cassandra.json --set expect=["linearizable"] --set measure.check_budget=1 --set clients.0.keys=1 --set clients.0.rate=200/s"#,
        "check_budget",
        "--set measure={\"check_budget\":100000}",
    ),
    ("check cassandra.json --exhaustive --budget 400", "--faults 0", "--faults 0"),
];

#[test]
#[ignore = "slow"]
fn following_advice_resolves_inconclusive_verdict() {
    for (command, advice, options) in INCONCLUSIVE_CASES {
        gate_scenarios().assert_exit(command, 3, &[advice]);
        let output = gate_scenarios().run(&format!("{command} {options}"));
        assert!(matches!(output.status.code(), Some(0 | 1)), "{command} {options}: {output:?}");
    }
}

#[test]
fn exhaustive_check_reports_when_no_fault_was_injected() {
    for expect in [r#"["read_your_writes"]"#, r#"["read_your_writes","no_stale_reads"]"#] {
        let command = format!("check plain.json --exhaustive --faults 1 --set chaos=off --set expect={expect}");
        gate_scenarios().assert_exit(&command, 0, &["without faults"]);
    }
}
