//! Checks that every option mentioned in the manual appears in its command's `--help`.

use std::collections::BTreeMap;

use super::{pages, read_page};
use crate::common::run_in_root;

/// For each page, the commands to check an option against if the page shows it without a command (a bare option). An
/// unlisted page uses the command that it is named after, or else all commands.
const PAGE_COMMANDS: [(&str, &str); 7] = [
    ("drills", "drill"),
    ("figures", "plot"),
    ("histories", "history"),
    ("playback", "trace"),
    ("data-files", "import fit"),
    ("cluster", "sweep merge"),
    ("chaos", "run"),
];

/// Bare options that do not belong to their page's command: page, option and command (empty for other programs).
const FOREIGN_OPTIONS: [(&str, &str, &str); 12] = [
    ("README", "--debug", ""),
    ("speed", "--python", ""),
    ("speed", "--rust", ""),
    ("check", "--chaos", "run"),
    ("check", "--seed", "trace"),
    ("choose", "--precision", "sweep"),
    ("nines", "--require", "choose"),
    ("cassandra", "--record", ""),
    ("cassandra", "--predict", ""),
    ("distributed", "--sshlogin", ""),
    ("distributed", "--array", ""),
    ("rust", "--example", ""),
];

fn options(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split([' ', '\n', ',', '=', '[', ']']);
    words.filter(|word| matches!(word.as_bytes(), [b'-', b'-', b'a'..=b'z', ..] | [b'-', b'a'..=b'z']))
}

/// Returns the options that each command lists, ignoring those in descriptions and examples.
fn declared_options() -> BTreeMap<String, Vec<String>> {
    let (_, overview, _) = run_in_root(&["-h"]);
    let names = overview.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = names.filter(|name| !["", "help"].contains(name) && !name.contains('-'));
    let command_options = |name: &str| {
        let (_, help, _) = run_in_root(&[name, "--help"]);
        let heads = help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
        let listed = heads.filter_map(|line| line.trim().split("  ").next()).flat_map(options);
        // Only the Python command line lists `--policies`, and only a debug build lists `--mutant`.
        (name.to_string(), listed.chain(["--policies", "--mutant"]).map(String::from).collect())
    };
    names.map(command_options).collect()
}

/// Returns the inline code spans, and the code block lines that invoke the program, without the program's name.
fn snippets(text: &str) -> Vec<&str> {
    let mut spans = Vec::new();
    for (number, part) in text.split("```").enumerate() {
        if number % 2 == 0 {
            spans.extend(part.split('`').skip(1).step_by(2).map(|span| span.trim_start_matches("dynamo-sim ")));
        } else {
            spans.extend(part.lines().flat_map(|line| line.split("dynamo-sim ").skip(1)));
        }
    }
    let before = |code, end| str::split(code, end).next().unwrap_or("");
    spans.into_iter().map(|code| [" | ", " #", " && ", ";"].into_iter().fold(code, before)).collect()
}

#[test]
fn documented_options_appear_in_command_help() {
    let (declared, mut wrong, mut count) = (declared_options(), Vec::new(), 0);
    for name in pages().into_iter().filter(|name| name.starts_with("docs/") || name == "README.md") {
        let (text, stem) =
            (read_page(&name).replace("\\\n", " "), name.rsplit('/').next().unwrap().trim_end_matches(".md"));
        let subject = PAGE_COMMANDS.iter().find(|(page, _)| *page == stem).map(|(_, commands)| *commands);
        let subject = subject.or(declared.contains_key(stem).then_some(stem));
        for code in snippets(&text).into_iter().filter(|code| *code != "--version") {
            let named = code.split(' ').next().filter(|word| declared.contains_key(*word));
            for option in options(code).filter(|_| named.is_some() || code.starts_with('-')) {
                let foreign = FOREIGN_OPTIONS
                    .iter()
                    .find(|foreign| (foreign.0, foreign.1) == (stem, option))
                    .map(|foreign| foreign.2);
                let has = |command: &str| command.is_empty() || declared[command].iter().any(|known| known == option);
                let is_there = match named.or(foreign).or(subject) {
                    Some(commands) => commands.split(' ').any(has),
                    None => declared.keys().any(|command| has(command)),
                };
                wrong.extend((!is_there).then(|| format!("{name}: {option} in `{code}`")));
                count += 1;
            }
        }
    }
    assert!(wrong.is_empty() && count > 300, "of {count} options:\n{}", wrong.join("\n"));
    // The manual promises `--quiet` for every command that may be slow.
    let without = declared.keys().filter(|command| !declared[*command].contains(&"--quiet".into()));
    assert_eq!(Vec::from_iter(without), ["completions", "example", "import", "list", "schema", "validate"]);
}
