//! Every option that the manual names is in the `--help` of its command.

use std::collections::BTreeMap;

use super::{page, pages};
use crate::common::run_in_root;

/// The commands that a bare option may belong to. Other pages are about the command of their name, or else about all.
const SUBJECTS: [(&str, &str); 7] = [
    ("drills", "drill"),
    ("figures", "plot"),
    ("histories", "history"),
    ("playback", "trace"),
    ("data-files", "import fit"),
    ("cluster", "sweep merge"),
    ("chaos", "run"),
];

/// Bare options that are not of their page's command, each with its own. Those of other programs have none.
const GUESTS: [(&str, &str, &str); 9] = [
    ("check", "--chaos", "run"),
    ("check", "--seed", "trace"),
    ("choose", "--precision", "sweep"),
    ("nines", "--require", "choose"),
    ("cassandra", "--record", ""),
    ("cassandra", "--predict", ""),
    ("cluster", "--sshlogin", ""),
    ("cluster", "--array", ""),
    ("rust", "--example", ""),
];

fn options(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split([' ', '\n', ',', '=', '[', ']']);
    words.filter(|word| matches!(word.as_bytes(), [b'-', b'-', b'a'..=b'z', ..] | [b'-', b'a'..=b'z']))
}

/// The options that each command lists, without those in descriptions and examples.
fn declared() -> BTreeMap<String, Vec<String>> {
    let (_, overview, _) = run_in_root(&["-h"]);
    let names = overview.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = names.filter(|name| !["", "help"].contains(name) && !name.contains('-'));
    let of = |name: &str| {
        let (_, help, _) = run_in_root(&[name, "--help"]);
        let heads = help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
        let all = heads.filter_map(|line| line.trim().split("  ").next()).flat_map(options);
        // Only Python's command line lists the first, and only a debug build the second.
        (name.to_string(), all.chain(["--policies", "--mutant"]).map(String::from).collect())
    };
    names.map(of).collect()
}

/// The spans of code, and the lines of blocks that call the program, each from behind the program's name.
fn snippets(text: &str) -> Vec<&str> {
    let mut all = Vec::new();
    for (number, part) in text.split("```").enumerate() {
        if number % 2 == 0 {
            all.extend(part.split('`').skip(1).step_by(2).map(|span| span.trim_start_matches("dynamo-sim ")));
        } else {
            all.extend(part.lines().flat_map(|line| line.split("dynamo-sim ").skip(1)));
        }
    }
    let before = |code, end| str::split(code, end).next().unwrap_or("");
    all.into_iter().map(|code| [" | ", " #", " && ", ";"].into_iter().fold(code, before)).collect()
}

#[test]
fn every_option_of_the_manual_is_in_the_help_of_its_command() {
    let (declared, mut wrong, mut count) = (declared(), Vec::new(), 0);
    for name in pages().into_iter().filter(|name| name.starts_with("docs/") || name == "README.md") {
        let (text, stem) = (page(&name).replace("\\\n", " "), name.rsplit('/').next().unwrap().trim_end_matches(".md"));
        let subject = SUBJECTS.iter().find(|(page, _)| *page == stem).map(|(_, commands)| *commands);
        let subject = subject.or(declared.contains_key(stem).then_some(stem));
        for code in snippets(&text).into_iter().filter(|code| *code != "--version") {
            let named = code.split(' ').next().filter(|word| declared.contains_key(*word));
            for option in options(code).filter(|_| named.is_some() || code.starts_with('-')) {
                let guest = GUESTS.iter().find(|guest| (guest.0, guest.1) == (stem, option)).map(|guest| guest.2);
                let has = |command: &str| command.is_empty() || declared[command].iter().any(|own| own == option);
                let is_there = match named.or(guest).or(subject) {
                    Some(commands) => commands.split(' ').any(has),
                    None => declared.keys().any(|command| has(command)),
                };
                wrong.extend((!is_there).then(|| format!("{name}: {option} in `{code}`")));
                count += 1;
            }
        }
    }
    assert!(wrong.is_empty() && count > 300, "of {count} options:\n{}", wrong.join("\n"));
    // The manual promises it for every command that may take long.
    let without = declared.keys().filter(|command| !declared[*command].contains(&"--quiet".into()));
    assert_eq!(Vec::from_iter(without), ["completions", "example", "import", "list", "schema", "validate"]);
}
