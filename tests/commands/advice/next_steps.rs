//! The commands that a screen ends with can be run as they are printed.

use super::{between, project};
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
        let said = printed(&folder.run(command));
        folder.ok(between(&said, &format!("{start}dynamo-sim "), end));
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
