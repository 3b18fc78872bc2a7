//! Tests that the commands and options suggested in the output work as printed.

use crate::common::advice::{between, invoke, project};
use crate::common::printed;

#[test]
fn a_printed_command_succeeds() {
    let folder = project();
    for (command, start, end) in [
        ("run x.json --set r=3 -o one", "Repeat: ", "\n"),
        ("run one/scenario.json", "; `", "`"),
        ("sweep x.json --seeds 2 --set duration=500ms", "Draw: ", "\n"),
        ("choose x.json --require get.latency.p50<9ms --budget 5 --axis r=1,2 --set duration=200ms", "Report: ", "\n"),
        ("example ring-example", "run it: ", "\n"),
        ("run missing.json", "`", "`"),
    ] {
        let output = printed(&folder.run(command));
        folder.ok(between(&output, &format!("{start}dynamo-sim "), end));
    }
}

#[test]
fn a_trace_goes_on_to_its_next_find() {
    let folder = project();
    let trace =
        "trace x.json --failed --format svg -o x.svg --set network.loss=0.05 --set duration=300ms --set settle=3s";
    let first = folder.exits(trace, 0, &[]);
    let option = between(&first, "is shown; ", " shows the next");
    assert!(!folder.exits(&format!("{trace} {option}"), 0, &["failed"]).contains(option));
}

#[test]
fn a_pointer_leads_to_what_the_screen_left_out() {
    let folder = project();
    assert!(!folder.exits("example", 0, &["example --all"]).contains("trace-replay"));
    folder.exits("example --all", 0, &["trace-replay"]);

    let check = "check x.json --seeds 1 --set r=1 --set w=1 --set clients.app.rate=20/s";
    folder.exits(check, 0, &["--details has the lines"]);
    let details = folder.exits(&format!("{check} --details"), 0, &[" assert ", "more, in `--format json`"]);
    assert!(!details.contains("blocking_repair_waited"));
    folder.exits(&format!("{check} --format json"), 0, &["blocking_repair_waited"]);
}

#[test]
fn the_summary_has_the_notices_that_a_screen_has_no_room_for() {
    let sweep = "sweep x.json -o out --seeds 1 --details --axis clients.0.name=a,b,c,d,e,f,g,h,i,j";
    let swept = invoke(sweep, r#"duration=20ms clients.app.mix={"get":0.9}"#);
    swept.must_say("`settings`").must_say("summary.json").must_not_say("clients.j.mix");
    assert!(swept.summary()["settings"][9].to_string().contains("clients.j.mix"));
}
