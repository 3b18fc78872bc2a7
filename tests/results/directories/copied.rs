//! Tests result directories that git or a file manager has changed: converted line endings and `.DS_Store` files.

use crate::common::{Folder, assert_same_files, folder, read};

fn convert(folder: &Folder, subdir: &str, line_ending: &str) {
    for (name, bytes) in folder.files(subdir) {
        folder.write(
            &format!("{subdir}/{name}"),
            String::from_utf8(bytes).unwrap().replace("\r\n", "\n").replace('\n', line_ending),
        );
    }
}

#[test]
#[ignore = "slow"]
fn results_open_with_either_line_end_but_not_after_an_edit() {
    let scenario = read("tests/data/suites/tiny.json").replace(',', ",\r\n").replace("}\n", "}\r\n");
    for line_ending in ["\n", "\r\n"] {
        let folder = folder(&[("s.json", &scenario)]);
        folder.ok("run s.json -o run");
        folder.ok("sweep s.json --seeds 3 -o sweep");
        folder.ok("sweep s.json --seeds 3 --shard 1/1 -o shard");
        let (sweep_files, report) = (folder.files("sweep"), folder.ok("report sweep --text"));
        ["run", "sweep", "shard"].iter().for_each(|subdir| convert(&folder, subdir, line_ending));
        folder.ok("replay run");
        assert_eq!(folder.ok("report sweep --text"), report);
        folder.ok("merge s.json shard -o merged");
        assert_same_files(&folder.files("merged"), &sweep_files);
        folder.exits("sweep s.json --seeds 4 -o sweep", 0, &["3 runs were taken"]);
        folder.write("run/summary.json", folder.read("run/summary.json") + line_ending);
        folder.refused("compare run run", 2, "damaged");
    }
}

#[test]
fn an_output_folder_with_only_a_ds_store_file_counts_as_empty() {
    let folder = folder(&[("s.json", &read("tests/data/suites/tiny.json")), ("out/.DS_Store", "")]);
    folder.ok("run s.json -o out");
    folder.refused("plot out --width 19000px", 2, "at most 823mm");
    folder.ok("plot out --figure latency --format svg --width 823mm");
}
