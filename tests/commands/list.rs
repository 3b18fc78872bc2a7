//! Tests that `list` prints scenarios, built-in examples and coverage points.

use dynamo_sim_core::protocol::CoveragePoint;

use crate::common::{PAIR, assert_command_refused, assert_line, folder, run, status, text};

#[test]
fn list_shows_examples_without_scenarios_directory() {
    let directory = folder(&[]);
    let path = directory.path();
    let listed = run(&["list"], path);
    assert_eq!(status(&listed), 0, "{}", text(&listed.stderr));
    assert!(text(&listed.stdout).contains("\nquickstart "), "{}", text(&listed.stdout));
    assert_command_refused(&run(&["list", "scenarios"], path), 2, "scenarios: ");

    std::fs::create_dir(path.join("scenarios")).expect("the folder is writable");
    std::fs::write(path.join("scenarios/mine.json"), PAIR).expect("the folder is writable");
    assert_eq!(text(&run(&["list"], path).stdout), "mine\n");
}

#[test]
fn list_describes_every_coverage_point() {
    let directory = folder(&[]);
    let printed = text(&run(&["list", "--marks"], directory.path()).stdout);
    assert_eq!(printed.lines().count(), CoveragePoint::ALL.len());
    assert!(CoveragePoint::ALL.len() >= 40);
    assert_line(&printed, &["hint_stored", "stand-in"]);
}
