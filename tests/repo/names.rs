//! Checks source conventions: retired names do not occur, comments name their subject, and only the command
//! line has thread-local state.

use std::path::PathBuf;

use crate::common::{read, rust_files_below};

/// Names that no identifier may have.
const RETIRED: &str = "Cells Commons Conversation Course Detail EndSet Extent Folded Ghost Ink LIVES_MAX Look Luck Mark \
                       Moment Played Profile ProfileId Standing Way Wish Witness Wrong calm commons conversation \
                       conversations gainer ghost ink lives luck mishap mishaps on_time wish";

/// Names that are allowed for variants, but not for declared or imported types.
const RETIRED_FOR_TYPES: &str = "Asked Marks Middle Note Own Wake Whole World";

fn sources() -> impl Iterator<Item = PathBuf> {
    ["src", "crates", "python/src", "wasm/src", "benches", "tests"].into_iter().flat_map(rust_files_below)
}

/// Returns Rust source without its comments and string literals.
fn strip_comments_and_strings(source: &str) -> String {
    let source = source.replace(r"\\", "").replace("'\"'", "");
    let mut code = String::new();
    let mut rest = source.as_str();
    while let Some(at) = rest.find(['"', '/']) {
        let (before, from) = rest.split_at(at);
        code += before;
        code.push(' ');
        let hashes = &before[before.trim_end_matches('#').len()..];
        let length = if from.starts_with("//") {
            from.find('\n')
        } else if from.starts_with('/') {
            Some(0)
        } else {
            let mut quotes = from.match_indices('"').map(|(end, _)| end).skip(1);
            quotes.find(|&end| !from[..end].ends_with('\\') && from[end + 1..].starts_with(hashes))
        };
        rest = length.map_or("", |length| &from[length + 1..]);
    }
    code + rest
}

fn retired_names(source: &str) -> Vec<String> {
    let [retired, for_types] = [RETIRED, RETIRED_FOR_TYPES].map(|names| names.split_whitespace().collect::<Vec<_>>());
    let mut found = Vec::new();
    for statement in strip_comments_and_strings(source).split(';') {
        let mut previous = "";
        let mut is_import = false;
        for word in statement.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| !word.is_empty()) {
            is_import |= word == "use";
            let is_type = is_import || matches!(previous, "struct" | "enum" | "type" | "trait");
            let is_numbered_bug = previous == "Mutant" && word.len() == 3 && word.ends_with(char::is_numeric);
            if retired.binary_search(&word).is_ok() || is_type && for_types.contains(&word) || is_numbered_bug {
                found.push(word.to_string());
            }
            previous = word;
        }
    }
    found
}

#[test]
fn name_scanner_ignores_comments_and_strings() {
    assert!(RETIRED.split_whitespace().is_sorted());
    let source = r#"use a::{B, Wake}; let luck = Input::Wake("a \" ghost", Mutant::M17); // calm"#;
    assert_eq!(retired_names(source), ["Wake", "luck", "M17"]);
}

#[test]
fn no_identifier_has_a_retired_name() {
    let found: Vec<_> =
        sources().map(|file| (retired_names(&read(&file)), file)).filter(|entry| !entry.0.is_empty()).collect();
    assert!(found.is_empty(), "{found:?}");
}

#[test]
fn no_comment_begins_with_the_same() {
    let found: Vec<_> = sources().filter(|file| read(file).contains(concat!("// The", " same"))).collect();
    assert!(found.is_empty(), "a comment begins with \"The same\"; name its subject: {found:?}");
}

/// Clippy also bans `thread_local!`, but a crate can opt out of the lint.
#[test]
fn no_thread_local_state_outside_cli() {
    let mut found: Vec<_> = ["src", "crates"]
        .into_iter()
        .flat_map(rust_files_below)
        .filter(|file| read(file).contains("thread_local!"))
        .collect();
    found.retain(|file| !file.starts_with(crate::common::root().join("src/cli")));
    assert!(found.is_empty(), "{found:?}");
}
