//! Runs the commands shown in the manual, and compares or regenerates their output.
//!
//! In a `console` block, each command follows `$ `, with its standard output below it. A page's commands run in order
//! in a separate folder. If the page uses `cargo run`, which implies a clone, the folder has `scenarios/`, and its
//! results are kept in `README_RESULTS` if that names a folder.
//!
//! `…` matches any text within or at the end of a line. Alone on a line, it matches any number of lines. A comment
//! before a block changes how it is treated:
//!
//! - `<!-- file: shop.json -->`: the block is a file in that folder;
//! - `<!-- release -->`: the commands are slow, so they run only if `DYNAMO_SIM` names a release build.

use std::ops::Range;
#[cfg(unix)]
use std::os::unix::fs::symlink;
#[cfg(windows)]
use std::os::windows::fs::symlink_dir as symlink;
use std::path::Path;
use std::process::Command;

use crate::common::{folder, program_from_env, root, tested_program};

/// A fenced code block: its language, the preceding comment, its text and its byte offset in the page.
pub struct Block<'a> {
    pub language: &'a str,
    pub comment: &'a str,
    pub text: &'a str,
    start: usize,
}

pub fn blocks(page: &str) -> Vec<Block<'_>> {
    let (mut found, mut open, mut comment, mut offset) = (Vec::new(), None, "", 0);
    for line in page.split_inclusive('\n') {
        let end = offset + line.len();
        match (line.strip_prefix("```"), open) {
            (Some(language), None) => open = Some((language.trim(), end)),
            (Some(_), Some((language, begin))) => {
                found.push(Block { language, comment, text: &page[begin..offset], start: begin });
                (open, comment) = (None, "");
            }
            (None, None) if !line.trim().is_empty() => comment = line.trim(),
            (None, _) => {}
        }
        offset = end;
    }
    found
}

/// Returns each command in a block, with the byte range of its output in the page.
fn commands<'a>(block: &Block<'a>) -> Vec<(&'a str, Range<usize>)> {
    let mut found: Vec<(&str, Range<usize>)> = Vec::new();
    let mut offset = block.start;
    for line in block.text.split_inclusive('\n') {
        let end = offset + line.len();
        match (line.strip_prefix("$ "), found.last_mut()) {
            (Some(command), _) => found.push((command.trim_end(), end..end)),
            (None, Some((_, shown))) => shown.end = end,
            (None, None) => panic!("a console block begins with a command: {line}"),
        }
        offset = end;
    }
    found
}

fn run_command(command: &str, folder: &Path) -> String {
    let program = tested_program();
    let mut path = program.parent().expect("a program lies in a folder").as_os_str().to_owned();
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let command = command.replace("cargo run --release -- ", "dynamo-sim ").replace("cargo run -- ", "dynamo-sim ");
    let run = Command::new("sh").args(["-c", &command]).env("PATH", path).current_dir(folder).output();
    let run = run.expect("a shell starts");
    // Exit statuses 1 (violated) and 3 (inconclusive) are verdicts. Any other nonzero status means that the command is
    // wrong.
    let stderr = String::from_utf8_lossy(&run.stderr);
    assert!(matches!(run.status.code(), Some(0 | 1 | 3)), "{command}: {}\n{stderr}", run.status);
    String::from_utf8(run.stdout).expect("it prints text")
}

/// Runs the commands of a page, and returns the byte range and replacement text of each outdated output.
pub fn differences(page: &str) -> Vec<(Range<usize>, String)> {
    let is_release = program_from_env().is_some();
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
        for (command, range) in commands(&block) {
            let printed = run_command(command, folder.path());
            let printed: Vec<&str> = printed.trim_end().lines().map(str::trim_end).collect();
            let shown: Vec<&str> = page[range.clone()].trim_end().lines().collect();
            // A command without output in the page is shown only for the files it writes.
            if !shown.is_empty() && !output_matches(&shown, &printed) {
                let updated = regenerate(&shown, &printed);
                assert!(
                    output_matches(&updated.lines().collect::<Vec<_>>(), &printed),
                    "{command}: cannot be renewed as\n{updated}"
                );
                differences.push((range, updated));
            }
        }
    }
    differences
}

const ELLIPSIS: &str = "…";

/// Returns whether `line` matches the pattern `shown`, which may contain ellipses.
fn line_matches(shown: &str, line: &str) -> bool {
    let Some((shown, end)) = shown.rsplit_once(ELLIPSIS) else { return shown == line };
    let mut parts = shown.split(ELLIPSIS);
    let Some(mut rest) = line.strip_prefix(parts.next().unwrap_or_default()) else { return false };
    for part in parts {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(end)
}

/// Returns whether the printed lines match the lines shown in the page.
fn output_matches(shown: &[&str], printed: &[&str]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((&ELLIPSIS, rest)) => (0..=printed.len()).any(|left_out| output_matches(rest, &printed[left_out..])),
        Some((first, rest)) => printed
            .split_first()
            .is_some_and(|(line, others)| line_matches(first, line) && output_matches(rest, others)),
    }
}

/// Scores the similarity of a printed line to a line in the page. 0 means that they are unrelated.
fn similarity(shown: &str, line: &str) -> u32 {
    let words = |line: &str| line.replace(|c: char| !c.is_alphabetic() && c != ' ', "");
    let (old, new) = (words(shown), words(line));
    let same_start = old.split_whitespace().next() == new.split_whitespace().next();
    match shown {
        ELLIPSIS => 0,
        "" => u32::from(line.is_empty()),
        _ if line_matches(shown, line) => 8,
        _ if old.split_whitespace().eq(new.split_whitespace()) => 4,
        _ => 2 * u32::from(same_start),
    }
}

/// Returns the current output, with the same lines elided and truncated as in the page.
fn regenerate(shown: &[&str], printed: &[&str]) -> String {
    // `best[i][j]` is the score of the best alignment of `shown[i..]` and `printed[j..]`.
    let mut best = vec![vec![0; printed.len() + 1]; shown.len() + 1];
    for i in (0..shown.len()).rev() {
        for j in (0..printed.len()).rev() {
            let alike = similarity(shown[i], printed[j]);
            let pair = if alike > 0 { alike + best[i + 1][j + 1] } else { 0 };
            best[i][j] = pair.max(best[i + 1][j]).max(best[i][j + 1]);
        }
    }
    let (mut text, mut i, mut j, mut is_left_out) = (String::new(), 0, 0, false);
    while i < shown.len() || j < printed.len() {
        let line = if shown.get(i) == Some(&ELLIPSIS) {
            (i, is_left_out) = (i + 1, true);
            ELLIPSIS.to_string()
        } else if i < shown.len() && best[i][j] == best[i + 1][j] {
            i += 1;
            continue;
        } else if i < shown.len() && best[i][j] > best[i][j + 1] {
            (i, j, is_left_out) = (i + 1, j + 1, false);
            elide_like(shown[i - 1], printed[j - 1])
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

fn elide_like(shown: &str, line: &str) -> String {
    match shown.split_once(ELLIPSIS) {
        _ if line_matches(shown, line) => shown.to_string(),
        None => line.to_string(),
        Some((begin, _)) if line.chars().count() <= begin.chars().count() => line.to_string(),
        Some((begin, _)) => {
            let length = begin.chars().count();
            let mut text: String = line.chars().take(length).collect();
            // Don't truncate in the middle of a number that has grown.
            if begin.ends_with(' ') && !text.ends_with(' ') {
                text.extend(line.chars().skip(length).take_while(|&c| c != ' ').chain([' ']));
            }
            text + ELLIPSIS
        }
    }
}

#[test]
fn regeneration_keeps_elisions() {
    let shown = ["reads   10", "…", "time    about …", "digest 12…", "gone", "lost 9 …", "", "end"];
    let printed =
        ["reads   11", "writes  5", "", "time    about 3 s", "new", "digest 345", "lost 1,234 of all", "", "end"];
    assert!(!output_matches(&shown, &printed));
    let text = regenerate(&shown, &printed);
    assert_eq!(text, "reads   11\n…\ntime    about …\nnew\ndigest 34…\nlost 1,234 …\n\nend\n");
    assert!(output_matches(&text.lines().collect::<Vec<_>>(), &printed));
}

#[test]
fn regeneration_drops_ellipsis_that_hides_nothing() {
    assert_eq!(regenerate(&["keys 419 …"], &["keys 419"]), "keys 419\n");
}
