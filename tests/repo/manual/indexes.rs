//! Checks that the index of each large folder lists all of its entries.

use dynamo_sim::Scenario;

use super::read_page;
use crate::common::{assert_golden, entries, read_json, root};

pub const FOLDERS: [&str; 4] = ["scenarios", "scripts", "tests/data", "tests/released"];

#[test]
fn folder_index_lists_every_entry() {
    for folder in FOLDERS {
        let index = read_page(&format!("{folder}/README.md"));
        let names =
            entries(root().join(folder)).into_iter().map(|path| path.file_name().unwrap().display().to_string());
        let is_named = |name: &String| {
            [format!("`{name}`"), format!("`{}/`", name.trim_end_matches(".tar.gz"))]
                .iter()
                .any(|pattern| index.contains(pattern))
        };
        let missing: Vec<_> =
            names.filter(|name| !name.starts_with(['.', '_']) && name != "README.md" && !is_named(name)).collect();
        assert!(missing.is_empty(), "{folder}/README.md does not name {missing:?}");
    }
}

#[test]
fn example_index_lists_purposes_and_descriptions() {
    let old = read_page("scenarios/README.md");
    let mut index = old[..old.find("\n## ").unwrap_or(old.len())].to_string();
    let mut stems = Scenario::example_files();
    for (purpose, names) in Scenario::examples_by_purpose() {
        index += &format!("\n## {purpose}\n\n| file | what it shows |\n|---|---|\n");
        for stem in stems.by_ref().take(names.len()) {
            let scenario = read_json(format!("scenarios/{stem}.json"));
            index += &format!("| [`{stem}.json`]({stem}.json) | {} |\n", scenario["about"].as_str().unwrap());
        }
    }
    assert_golden("scenarios/README.md", &index, "UPDATE_GOLDEN=1 cargo test indexes::");
}
