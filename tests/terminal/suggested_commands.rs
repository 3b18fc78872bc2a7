//! Tests that the commands and options suggested in the output work as printed.

use crate::common::advice::{between, invoke, project};
use crate::common::combined_output;

#[test]
fn suggested_commands_succeed() {
    let folder = project();
    for (command, start, end) in [
        ("run x.json --set r=3 -o one", "Repeat: ", "\n"),
        ("run one/scenario.json", "; use `", "`"),
        ("sweep x.json --seeds 2 --set duration=500ms", "Draw: ", "\n"),
        ("choose x.json --require get.latency.p50<9ms --budget 5 --axis r=1,2 --set duration=200ms", "Report: ", "\n"),
        ("example ring-example", "run it: ", "\n"),
        ("run missing.json", "`", "`"),
    ] {
        let output = combined_output(&folder.run(command));
        folder.run_ok(between(&output, &format!("{start}dynamo-sim "), end));
    }
}

#[test]
fn suggested_trace_option_shows_next_match() {
    let folder = project();
    let trace =
        "trace x.json --failed --format svg -o x.svg --set network.loss=0.05 --set duration=300ms --set settle=3s";
    let first = folder.assert_exit(trace, 0, &[]);
    let option = between(&first, "is shown; use ", " to see the next");
    assert!(!folder.assert_exit(&format!("{trace} {option}"), 0, &["failed"]).contains(option));
}

#[test]
fn suggested_options_reveal_omitted_output() {
    let folder = project();
    assert!(!folder.assert_exit("example", 0, &["example --all"]).contains("trace-replay"));
    folder.assert_exit("example --all", 0, &["trace-replay"]);

    let check = "check x.json --seeds 1 --set r=1 --set w=1 --set clients.app.rate=20/s";
    folder.assert_exit(check, 0, &["--details shows what to add"]);
    let details = folder.assert_exit(&format!("{check} --details"), 0, &[" assert ", "more (see `--format json`)"]);
    assert!(!details.contains("blocking_repair_waited"));
    folder.assert_exit(&format!("{check} --format json"), 0, &["blocking_repair_waited"]);
}

#[test]
fn summary_contains_notices_omitted_from_output() {
    let sweep = "sweep x.json -o out --seeds 1 --details --axis clients.0.name=a,b,c,d,e,f,g,h,i,j";
    let swept = invoke(sweep, r#"duration=20ms clients.app.mix={"get":0.9}"#);
    swept.assert_prints("`settings`").assert_prints("summary.json").assert_does_not_print("clients.j.mix");
    assert!(swept.summary()["settings"][9].to_string().contains("clients.j.mix"));
}
