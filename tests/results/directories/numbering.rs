//! Tests that a command with different options writes to a new numbered folder and keeps the earlier results.

use crate::commands::check::NO_FAULTS;
use crate::common::folder;
use crate::terminal::{assert_concise_output, inputs};

#[test]
fn changed_options_get_new_folder_and_preserve_results() {
    let place = inputs();
    assert_concise_output(&place, "run repair.json", "stale reads", 20);
    let first = place.files("results/repair/run-1");
    for (duration, name) in [("6s", "run-1-2"), ("7s", "run-1-3"), ("6s", "run-1-2")] {
        let screen = place.run_ok(&format!("run repair.json --set duration={duration}"));
        assert!(screen.contains(&format!("replay results/repair/{name}\n")), "{screen}");
    }
    place.assert_refused("run repair.json --set duration=6s -o results/repair/run-1", 4, "--force");
    assert_eq!(place.files("results/repair/run-1"), first);
    place.run_ok("sweep smallest --seeds 2 --set duration=10ms");
    place.assert_exit("sweep smallest --seeds 2 --set duration=20ms", 0, &["plot results/smallest/sweep-2"]);
    place.assert_exit(
        "sweep smallest --seeds 3 --set duration=20ms",
        0,
        &["earlier results in results/smallest/sweep-2"],
    );
}

#[test]
fn chaos_run_does_not_overwrite_earlier_results() {
    let directory = folder(&[("own.json", &NO_FAULTS.replace("20s", "2s"))]);
    directory.run_ok("run own.json --set expect=[]");
    let plain = directory.files("results/own/run-1");
    for (nodes, out_dir) in [(5, "run-1-chaos-1"), (4, "run-1-chaos-2")] {
        let command = format!("run own.json --chaos --seed 1 --set expect=[] --set cluster.nodes={nodes}");
        directory.assert_exit(&command, 0, &[out_dir]);
    }
    assert_eq!(directory.files("results/own/run-1"), plain);
}
