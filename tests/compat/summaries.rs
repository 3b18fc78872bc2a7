//! Tests that released results and shards contain everything that current verdicts need.

use crate::common::{copy, folder};

/// A fixture whose clients only read. With R = 3, their reads fail immediately while a node is down.
const FOLDER: &str = "191f355/facts";

#[test]
fn released_results_keep_untested_and_failure_details() {
    let folder = folder(&[]);
    copy(&crate::common::released_path(FOLDER), folder.path());
    let messages = ["? no_lost_acknowledged_writes", "not tested", "of gets failed"];
    folder.assert_exit("merge shard/scenario.json shard -o out", 1, &messages);
    folder.assert_exit("report run --text", 0, &messages);
}
