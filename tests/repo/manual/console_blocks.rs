//! The commands that pages show, with what they print.
//!
//! In a `console` block a command stands behind `$ `, and below it what it writes to standard output. The commands of a
//! page run one after another in a folder of its own. It has `scenarios/` if the page says `cargo run`, as only a clone can.
//! The results of such a page stay in `README_RESULTS`, if that names a folder.
//! `…` stands for the rest of a line or for something within it, alone on a line for any lines. A comment before a block
//! says more:
//!
//! - `<!-- file: shop.json -->`: the block is a file in that folder;
//! - `<!-- release -->`: its commands take long, so they run only where `DYNAMO_SIM` names a release build.

use std::ops::Range;
#[cfg(unix)]
use std::os::unix::fs::symlink;
#[cfg(windows)]
use std::os::windows::fs::symlink_dir as symlink;
use std::path::Path;
use std::process::Command;

use crate::common::{folder, other_build, root, tested_program};

/// A fenced block of a page: its language, the comment before it, and where its text stands.
pub struct Block<'a> {
    pub language: &'a str,
    pub comment: &'a str,
    pub text: &'a str,
    begin: usize,
}

pub fn blocks(page: &str) -> Vec<Block<'_>> {
    let (mut found, mut open, mut comment, mut at) = (Vec::new(), None, "", 0);
    for line in page.split_inclusive('\n') {
        let end = at + line.len();
        match (line.strip_prefix("```"), open) {
            (Some(language), None) => open = Some((language.trim(), end)),
            (Some(_), Some((language, begin))) => {
                found.push(Block { language, comment, text: &page[begin..at], begin });
                (open, comment) = (None, "");
            }
            (None, None) if !line.trim().is_empty() => comment = line.trim(),
            (None, _) => {}
        }
        at = end;
    }
    found
}

/// A command of a block, and where the page has its output.
fn commands<'a>(block: &Block<'a>) -> Vec<(&'a str, Range<usize>)> {
    let mut found: Vec<(&str, Range<usize>)> = Vec::new();
    let mut at = block.begin;
    for line in block.text.split_inclusive('\n') {
        let end = at + line.len();
        match (line.strip_prefix("$ "), found.last_mut()) {
            (Some(command), _) => found.push((command.trim_end(), end..end)),
            (None, Some((_, shown))) => shown.end = end,
            (None, None) => panic!("a console block begins with a command: {line}"),
        }
        at = end;
    }
    found
}

fn printed(command: &str, folder: &Path) -> String {
    let program = tested_program();
    let mut path = program.parent().expect("a program lies in a folder").as_os_str().to_owned();
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let command = command.replace("cargo run --release -- ", "dynamo-sim ").replace("cargo run -- ", "dynamo-sim ");
    let run = Command::new("sh").args(["-c", &command]).env("PATH", path).current_dir(folder).output();
    let run = run.expect("a shell starts");
    // 1 and 3 are verdicts, all others mean that the command is wrong.
    let said = String::from_utf8_lossy(&run.stderr);
    assert!(matches!(run.status.code(), Some(0 | 1 | 3)), "{command}: {}\n{said}", run.status);
    String::from_utf8(run.stdout).expect("it prints text")
}

/// Runs the commands of a page. What it shows and is not printed any more comes back, as the page would show it now.
pub fn differences(page: &str) -> Vec<(Range<usize>, String)> {
    let is_release = other_build().is_some();
    let folder = folder(&[]);
    if page.contains("$ cargo run ") {
        let scenarios = root().join("scenarios");
        symlink(scenarios, folder.path().join("scenarios")).expect("a link to the examples");
        if let Some(results) = std::env::var_os("README_RESULTS") {
            symlink(results, folder.path().join("results")).expect("a link to the results");
        }
    }
    let mut differences = Vec::new();
    for block in blocks(page) {
        if let Some(name) = block.comment.strip_prefix("<!-- file: ").and_then(|rest| rest.strip_suffix(" -->")) {
            std::fs::write(folder.path().join(name), block.text).expect("the file is written");
        }
        if block.language != "console" || block.comment == "<!-- release -->" && !is_release {
            continue;
        }
        for (command, place) in commands(&block) {
            let printed = printed(command, folder.path());
            let printed: Vec<&str> = printed.trim_end().lines().map(str::trim_end).collect();
            let shown: Vec<&str> = page[place.clone()].trim_end().lines().collect();
            // A command whose output is left out is shown for what it writes.
            if !shown.is_empty() && !shows(&shown, &printed) {
                let now = renewed(&shown, &printed);
                assert!(shows(&now.lines().collect::<Vec<_>>(), &printed), "{command}: cannot be renewed as\n{now}");
                differences.push((place, now));
            }
        }
    }
    differences
}

const LEFT_OUT: &str = "…";

/// Whether a line is the one shown.
fn fits(shown: &str, line: &str) -> bool {
    let Some((shown, end)) = shown.rsplit_once(LEFT_OUT) else { return shown == line };
    let mut parts = shown.split(LEFT_OUT);
    let Some(mut rest) = line.strip_prefix(parts.next().unwrap_or_default()) else { return false };
    for part in parts {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(end)
}

/// Whether these are the lines shown.
fn shows(shown: &[&str], printed: &[&str]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((&LEFT_OUT, rest)) => (0..=printed.len()).any(|left_out| shows(rest, &printed[left_out..])),
        Some((first, rest)) => {
            printed.split_first().is_some_and(|(line, others)| fits(first, line) && shows(rest, others))
        }
    }
}

/// How much a line that is printed now looks like one that was shown; 0: it is another one.
fn likeness(shown: &str, line: &str) -> u32 {
    let words = |line: &str| line.replace(|c: char| !c.is_alphabetic() && c != ' ', "");
    let (was, is) = (words(shown), words(line));
    let same_start = was.split_whitespace().next() == is.split_whitespace().next();
    match shown {
        LEFT_OUT => 0,
        "" => u32::from(line.is_empty()),
        _ if fits(shown, line) => 8,
        _ if was.split_whitespace().eq(is.split_whitespace()) => 4,
        _ => 2 * u32::from(same_start),
    }
}

/// What is printed now, with the same lines left out and cut where they were cut.
fn renewed(shown: &[&str], printed: &[&str]) -> String {
    // The best pairing of what follows line i shown and line j printed.
    let mut best = vec![vec![0; printed.len() + 1]; shown.len() + 1];
    for i in (0..shown.len()).rev() {
        for j in (0..printed.len()).rev() {
            let alike = likeness(shown[i], printed[j]);
            let pair = if alike > 0 { alike + best[i + 1][j + 1] } else { 0 };
            best[i][j] = pair.max(best[i + 1][j]).max(best[i][j + 1]);
        }
    }
    let (mut text, mut i, mut j, mut is_left_out) = (String::new(), 0, 0, false);
    while i < shown.len() || j < printed.len() {
        let line = if shown.get(i) == Some(&LEFT_OUT) {
            (i, is_left_out) = (i + 1, true);
            LEFT_OUT.to_string()
        } else if i < shown.len() && best[i][j] == best[i + 1][j] {
            i += 1;
            continue;
        } else if i < shown.len() && best[i][j] > best[i][j + 1] {
            (i, j, is_left_out) = (i + 1, j + 1, false);
            cut_alike(shown[i - 1], printed[j - 1])
        } else {
            j += 1;
            if is_left_out {
                continue;
            }
            printed[j - 1].to_string()
        };
        text += &line;
        text.push('\n');
    }
    text
}

fn cut_alike(shown: &str, line: &str) -> String {
    match shown.split_once(LEFT_OUT) {
        _ if fits(shown, line) => shown.to_string(),
        None => line.to_string(),
        Some((begin, _)) if line.chars().count() <= begin.chars().count() => line.to_string(),
        Some((begin, _)) => {
            let length = begin.chars().count();
            let mut text: String = line.chars().take(length).collect();
            // A number that has grown is not cut in two.
            if begin.ends_with(' ') && !text.ends_with(' ') {
                text.extend(line.chars().skip(length).take_while(|&c| c != ' ').chain([' ']));
            }
            text + LEFT_OUT
        }
    }
}

#[test]
fn regenerating_a_page_keeps_its_elisions() {
    let shown = ["reads   10", "…", "time    about …", "digest 12…", "gone", "lost 9 …", "", "end"];
    let printed =
        ["reads   11", "writes  5", "", "time    about 3 s", "new", "digest 345", "lost 1,234 of all", "", "end"];
    assert!(!shows(&shown, &printed));
    let text = renewed(&shown, &printed);
    assert_eq!(text, "reads   11\n…\ntime    about …\nnew\ndigest 34…\nlost 1,234 …\n\nend\n");
    assert!(shows(&text.lines().collect::<Vec<_>>(), &printed));
}

#[test]
fn regenerating_a_page_drops_an_ellipsis_with_nothing_after_it() {
    assert_eq!(renewed(&["keys 419 …"], &["keys 419"]), "keys 419\n");
}
