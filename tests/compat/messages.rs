//! Tests results that were stored with differently worded messages.

use crate::common::{Folder, copy, folder, released_path, text};

const NEW_NOTICE: &str = "only in new";

fn stored_results() -> Folder {
    let folder = folder(&[]);
    copy(&released_path("0.14-messages"), folder.path());
    folder
}

#[test]
fn reworded_results_are_reproduced() {
    stored_results().assert_exit("replay sweep", 0, &["4 runs"]);
}

#[test]
fn rename_rule_for_reworded_note_is_skipped_but_unknown_label_is_an_error() {
    let folder = stored_results();
    let plot = |rule: &str| {
        let output = folder.command("plot sweep --y get.count -o a.svg").args(["--rename", rule]).output().unwrap();
        (output.status.code(), text(&output.stderr).contains("An earlier note"))
    };
    assert_eq!(plot("An earlier note.=New."), (Some(0), true));
    assert_eq!(plot("An earlier note=New."), (Some(2), true));
}

#[test]
fn compare_reports_new_notices_but_not_reworded_ones() {
    let folder = stored_results();
    folder.assert_exit("sweep stored.json -o same", 1, &[]);
    let [old, new] = ["sweep", "same"].map(|name| folder.json(&format!("{name}/summary.json")));
    assert_ne!(old["settings"][0]["notices"], new["settings"][0]["notices"]);
    let output = folder.assert_exit("compare sweep same", 0, &[]);
    assert!(!output.contains(NEW_NOTICE), "{output}");

    folder.assert_exit("run stored.json --set sweep=null --set cluster.hints=off --set nodes=4 -o changed", 1, &[]);
    let output = folder.assert_exit("compare run changed", 1, &[NEW_NOTICE, "no_lost_acknowledged_writes"]);
    assert_eq!(output.matches(NEW_NOTICE).count(), 1, "{output}");
}
