//! Tests result directories that git or a file manager has changed: converted line endings and `.DS_Store` files.

use crate::common::{Folder, assert_same_files, folder, read};

fn convert_line_endings(folder: &Folder, subdir: &str, line_ending: &str) {
    for (name, bytes) in folder.files(subdir) {
        folder.write(
            &format!("{subdir}/{name}"),
            String::from_utf8(bytes).unwrap().replace("\r\n", "\n").replace('\n', line_ending),
        );
    }
}

#[test]
#[ignore = "slow"]
fn results_tolerate_line_ending_changes_but_not_edits() {
    let scenario = read("tests/data/suites/tiny.json").replace(',', ",\r\n").replace("}\n", "}\r\n");
    for line_ending in ["\n", "\r\n"] {
        let folder = folder(&[("s.json", &scenario)]);
        folder.run_ok("run s.json -o run");
        folder.run_ok("sweep s.json --seeds 3 -o sweep");
        folder.run_ok("sweep s.json --seeds 3 --shard 1/1 -o shard");
        let (sweep_files, report) = (folder.files("sweep"), folder.run_ok("report sweep --text"));
        ["run", "sweep", "shard"].iter().for_each(|subdir| convert_line_endings(&folder, subdir, line_ending));
        folder.run_ok("replay run");
        assert_eq!(folder.run_ok("report sweep --text"), report);
        folder.run_ok("merge s.json shard -o merged");
        assert_same_files(&folder.files("merged"), &sweep_files);
        folder.assert_exit("sweep s.json --seeds 4 -o sweep", 0, &["reused 3 runs"]);
        folder.write("run/summary.json", folder.read("run/summary.json") + line_ending);
        folder.assert_refused("compare run run", 2, "is corrupt");
    }
}

#[test]
fn output_folder_with_only_ds_store_counts_as_empty() {
    let folder = folder(&[("s.json", &read("tests/data/suites/tiny.json")), ("out/.DS_Store", "")]);
    folder.run_ok("run s.json -o out");
    folder.assert_refused("plot out --width 19000px", 2, "at most 823mm");
    folder.run_ok("plot out --figure latency --format svg --width 823mm");
}
