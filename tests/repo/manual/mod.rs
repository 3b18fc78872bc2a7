//! Checks the manual: its scenarios are valid, its output matches what the program prints, and its links resolve.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_macros,
    reason = "tests read the pages, start the program, and say what they rewrote"
)]

use std::path::PathBuf;

use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;

mod console_blocks;
mod course;
mod evidence;
mod fields;
mod indexes;
mod options;
use console_blocks::{blocks, differences};

use crate::common::{is_updating_golden, root};

fn read_page(name: &str) -> String {
    std::fs::read_to_string(root().join(name)).expect("the page is there")
}

fn pages_in(folder: &str) -> Vec<String> {
    let entries = std::fs::read_dir(root().join(folder)).expect("the pages are there");
    let names = entries.map(|entry| format!("{folder}{}", entry.expect("an entry").file_name().display()));
    names.filter(|name| name.ends_with(".md")).collect()
}

fn pages() -> Vec<String> {
    let mut pages = ["", "docs/", "docs/methods/", "docs/reference/"].map(pages_in).concat();
    pages.sort();
    assert!(pages.len() > 10, "{pages:?}");
    pages
}

/// Returns the concatenated text of all pages in `docs/reference/`.
fn reference_text() -> String {
    pages().iter().filter(|name| name.starts_with("docs/reference/")).map(|name| read_page(name)).collect()
}

#[test]
fn index_lists_every_page_once() {
    let index = read_page("docs/README.md");
    let mut names = [pages(), pages_in("results/reference/")].concat();
    names.retain(|name| !name.ends_with("README.md"));
    for name in names {
        let path = name.strip_prefix("docs/").map_or_else(|| format!("../{name}"), String::from);
        assert_eq!(index.matches(&format!("]({path})")).count(), 1, "links of docs/README.md to {name}");
    }
}

#[test]
fn every_scenario_in_manual_builds() {
    let mut count = 0;
    for name in pages() {
        let text = read_page(&name);
        let blocks = blocks(&text).into_iter().filter(|block| block.language.starts_with("json"));
        // A file that extends another is run by the commands of its page.
        let blocks = blocks.filter(|block| !block.text.contains("\"extends\":"));
        for block in blocks.filter(|block| block.text.contains("\"cluster\":")) {
            let loaded = load(&Memory::new("page.jsonc", block.text), &[]);
            let loaded = loaded.unwrap_or_else(|errors| panic!("{name}: {}\n{errors}", block.text));
            for setting in &loaded.settings {
                let built = run_config(&setting.spec, 1, &loaded.files);
                assert!(built.is_ok(), "{name}: {}\n{:?}", block.text, built.err());
            }
            count += 1;
        }
    }
    assert!(count > 6, "pages have scenarios: {count}");
}

#[test]
#[ignore = "slow, and CI runs it with a release build"]
fn pages_show_what_the_program_prints() {
    let should_update = is_updating_golden();
    let check_page = |name: &String| {
        let mut text = read_page(name);
        let differences = differences(&text);
        let messages = differences
            .iter()
            .map(|(range, updated)| format!("{name} shows\n{}\nand now it is\n{updated}", &text[range.clone()]));
        let messages: Vec<String> = messages.collect();
        if should_update && !differences.is_empty() {
            differences.into_iter().rev().for_each(|(range, updated)| text.replace_range(range, &updated));
            std::fs::write(root().join(name), text).expect("the page is written");
            eprintln!("rewrote {} outputs in {name}", messages.len());
            return Vec::new();
        }
        messages
    };
    let pages = pages();
    let wrong: Vec<String> = std::thread::scope(|scope| {
        let running: Vec<_> = pages.iter().map(|name| scope.spawn(move || check_page(name))).collect();
        running.into_iter().flat_map(|page| page.join().expect("its commands work")).collect()
    });
    assert!(
        wrong.is_empty(),
        "{}\nrenew them: UPDATE_GOLDEN=1 cargo test manual:: -- --include-ignored",
        wrong.join("\n")
    );
}

/// Returns the anchor that GitHub and rustdoc generate for a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

#[test]
fn policy_in_manual_matches_example() {
    assert!(read_page("docs/rust.md").contains(&read_page("examples/policy/main.rs")));
}

#[test]
fn readme_opens_with_image_and_clean_output() {
    let readme = read_page("README.md");
    assert!(readme.lines().take(10).any(|line| line.starts_with("![")));
    let screen = blocks(&readme).into_iter().find(|block| block.language == "console").expect("it has one").text;
    assert!(!screen.contains(['–', '!', '…']), "{screen}");
    for mechanism in ["ring", "quorum", "clocks", "hints", "merkle", "gossip"] {
        assert!(screen.contains(&format!("\n  {mechanism} ")), "{mechanism}");
    }
}

#[test]
fn readme_is_short() {
    let readme = read_page("README.md");
    let words: usize = readme.split("```").step_by(2).map(|prose| prose.split_whitespace().count()).sum();
    assert!(words <= 900, "{words} words outside the code blocks");
}

#[test]
fn manual_has_no_long_lines() {
    for name in [pages(), pages_in("results/reference/")].concat() {
        let text = read_page(&name);
        let long = text.lines().find(|line| line.chars().count() > 300);
        assert_eq!(long, None, "{name}: break the line, or move the cell's details below its table");
    }
}

#[test]
fn pages_cited_in_released_output_exist() {
    for name in ["check", "methods/compare", "reference/gaps", "reference/metrics", "reference/properties", "stores"] {
        assert!(root().join(format!("docs/{name}.md")).exists(), "{name}");
    }
}

#[test]
fn manual_has_no_broken_links() {
    for name in pages().into_iter().chain(indexes::FOLDERS.map(|folder| format!("{folder}/README.md"))) {
        let name = name.as_str();
        let text = read_page(name);
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            if link.starts_with("http") {
                continue;
            }
            let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
            let folder = root().join(name).parent().expect("a page lies in a folder").to_path_buf();
            let target = if file.is_empty() { root().join(name) } else { folder.join(file) };
            assert!(target.exists(), "{name} links to {link}");
            if !fragment.is_empty() {
                let text = std::fs::read_to_string(&target).expect("the page is readable");
                let known = text.lines().filter_map(|line| line.strip_prefix('#'));
                let is_known = known.map(|line| anchor(line.trim_start_matches('#'))).any(|known| known == fragment);
                assert!(is_known, "{name} links to {link}, and there is no such heading");
            }
        }
    }
}

fn scenarios() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(root().join("scenarios")).expect("the examples are there");
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "json"));
    files.sort();
    files
}

#[test]
fn every_example_has_short_description() {
    for file in scenarios() {
        let stem = file.file_stem().expect("a file has a name").to_str().expect("a name is text");
        let value: serde_json::Value =
            serde_json::from_str(&std::fs::read_to_string(&file).expect("it is readable")).expect("it is JSON");
        let about = value["about"].as_str().unwrap_or("");
        assert!(!about.is_empty() && !about.contains('\n'), "{stem} has one line about it");
        assert!(about.chars().count() <= 160, "{stem}: the line about it is short: {}", about.chars().count());
    }
}

/// Collects every field name and enum value in the schema.
fn collect_vocabulary(schema: &serde_json::Value, words: &mut std::collections::BTreeSet<String>) {
    match schema {
        serde_json::Value::Object(object) => {
            let fields = object.get("properties").and_then(|properties| properties.as_object());
            words.extend(fields.into_iter().flat_map(|fields| fields.keys().cloned()));
            let allowed = object.get("enum").and_then(|allowed| allowed.as_array());
            let allowed = allowed.into_iter().flatten().filter_map(|word| word.as_str());
            // Metric paths are checked against the rows of their tables instead.
            words.extend(allowed.filter(|word| !word.contains('.')).map(String::from));
            object.values().for_each(|value| collect_vocabulary(value, words));
        }
        serde_json::Value::Array(list) => list.iter().for_each(|value| collect_vocabulary(value, words)),
        _ => {}
    }
}

#[test]
fn reference_covers_every_schema_field_and_enum_value() {
    // An expectation may also name one of the simulator's self-checks.
    let reference = reference_text() + &read_page("docs/methods/self-checks.md");
    let mut words = std::collections::BTreeSet::new();
    collect_vocabulary(&dynamo_sim_scenario::schema(), &mut words);
    assert!(words.len() > 200, "the schema has a vocabulary: {}", words.len());
    let known: std::collections::BTreeSet<&str> =
        reference.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != '$').collect();
    let is_known = |word: &str| known.contains(word) || reference.contains(&format!("`\"{word}\"`"));
    let missing: Vec<&String> = words.iter().filter(|word| !is_known(word)).collect();
    assert!(missing.is_empty(), "docs/reference/ does not say what these are: {missing:?}");
}

#[test]
fn sweep_in_readme_matches_its_file() {
    assert!(read_page("README.md").contains(&read_page("scenarios/curves.json")));
}
