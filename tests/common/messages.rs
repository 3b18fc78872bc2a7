//! Checks the names, values and keywords in a message without depending on the sentence around them.

use std::process::Output;

use serde_json::Value as Json;

use super::{assert_command_refused, one_line};

/// The phrase that introduces a suggested name or value. Tests that expect a suggestion and tests that expect none
/// share this constant, so that the latter cannot pass merely because the wording changed.
pub const DID_YOU_MEAN: &str = "did you mean";

/// Returns whether `term` occurs in `message` as a whole word or number: `3` is not in `n3` or `3.5`.
pub fn has_term(message: &str, term: &str) -> bool {
    message
        .match_indices(term)
        .any(|(start, _)| is_boundary(message, start) && is_boundary(message, start + term.len()))
}

/// Returns whether the byte offset is outside every word and number.
fn is_boundary(message: &str, offset: usize) -> bool {
    let before: Vec<char> = message[..offset].chars().rev().take(2).collect();
    let after: Vec<char> = message[offset..].chars().take(2).collect();
    !continues_token(&before, &after) && !continues_token(&after, &before)
}

/// Returns whether `rest` continues the word or number in `token`. The two slices hold the characters on either side of
/// one offset, nearest first. For `13.5` split after the `3`, they are `['3', '1']` and `['.', '5']`.
fn continues_token(token: &[char], rest: &[char]) -> bool {
    let is_word = |character: &char| character.is_alphanumeric() || *character == '_';
    match (token, rest) {
        ([last, ..], ['.' | ',', next]) => last.is_ascii_digit() && next.is_ascii_digit(),
        ([last, ..], [next, ..]) => is_word(last) && is_word(next),
        ([], _) | (_, []) => false,
    }
}

/// Returns whether the message [contains](has_term) all terms, in any order.
pub fn has_terms(message: &str, terms: &[&str]) -> bool {
    terms.iter().all(|term| has_term(message, term))
}

#[track_caller]
pub fn assert_terms(message: &str, terms: &[&str]) {
    for term in terms {
        assert!(has_term(message, term), "no {term:?} in: {message}");
    }
}

/// Returns whether `text` contains all `parts`, in any order. Only whole numbers match: `3` is not in `30`, `3.5` or
/// `n3`. Unlike in [`has_terms`], a part may end inside a word.
pub fn has_all(text: &str, parts: &[&str]) -> bool {
    let with_slashes = text.replace(std::path::MAIN_SEPARATOR, "/");
    parts.iter().all(|part| has_part(text, part) || has_part(&with_slashes, part))
}

fn has_part(text: &str, part: &str) -> bool {
    text.match_indices(part).any(|(start, _)| !splits_number(text, start) && !splits_number(text, start + part.len()))
}

/// Returns whether `offset` lies inside a number such as `1,250.5`, or before the digits of a name such as `n3`.
fn splits_number(text: &str, offset: usize) -> bool {
    match text.as_bytes().split_at(offset) {
        ([.., b'0'..=b'9', b'.' | b','], [b'0'..=b'9', ..]) => true,
        ([.., b'0'..=b'9'], [b'.' | b',', b'0'..=b'9', ..]) => true,
        ([.., previous], [b'0'..=b'9', ..]) => previous.is_ascii_alphanumeric(),
        _ => false,
    }
}

#[track_caller]
pub fn assert_has_all(text: &str, parts: &[&str]) {
    assert!(has_all(text, parts), "not all of {parts:?} are in: {text}");
}

/// Returns whether one line of `output` [contains all](has_all) `parts`, after unwrapping lines and collapsing spaces.
pub fn has_line(output: &str, parts: &[&str]) -> bool {
    unwrapped_lines(output).iter().any(|line| has_all(line, parts))
}

#[track_caller]
pub fn assert_line(output: &str, parts: &[&str]) {
    assert!(has_line(output, parts), "no line has all of {parts:?}:\n{output}");
}

/// Undoes the program's line wrapping. An indented line is joined to the previous one if its first word would not have
/// fitted there.
fn unwrapped_lines(output: &str) -> Vec<String> {
    // The program wraps at 100 columns, and keeps a unit such as ` min` with its number.
    const WIDTH: usize = 100 - " min".len();

    let mut lines: Vec<String> = Vec::new();
    let mut previous_width = 0;
    for line in output.lines() {
        let first_word = line.split_whitespace().next().unwrap_or_default();
        let is_continuation = line.starts_with(' ') && previous_width + 1 + first_word.chars().count() > WIDTH;
        match lines.last_mut() {
            Some(last) if is_continuation => last.push_str(line),
            _ => lines.push(line.to_string()),
        }
        previous_width = line.chars().count();
    }
    lines.iter().map(|line| one_line(line)).collect()
}

/// Counts the messages, lines or sentences that have all terms.
pub fn count_with_terms<T: AsRef<str>>(messages: impl IntoIterator<Item = T>, terms: &[&str]) -> usize {
    messages.into_iter().filter(|message| has_terms(message.as_ref(), terms)).count()
}

/// Asserts that exactly one of the messages, lines or sentences has all terms, and returns it.
#[track_caller]
pub fn assert_one_with_terms<T: AsRef<str>>(messages: impl IntoIterator<Item = T>, terms: &[&str]) -> String {
    let messages: Vec<String> = messages.into_iter().map(|message| message.as_ref().to_string()).collect();
    let matching: Vec<&String> = messages.iter().filter(|message| has_terms(message, terms)).collect();
    assert_eq!(matching.len(), 1, "messages with {terms:?} among {messages:#?}");
    matching[0].clone()
}

/// Asserts that the first error is at `location`, such as `x.json:3:26: cluster.nodes`, and that its reason has all
/// terms. `errors` has one error per line.
#[track_caller]
pub fn assert_first_error(errors: &str, location: &str, terms: &[&str]) {
    let first = errors.lines().next().unwrap_or_default();
    let Some(reason) = first.strip_prefix(&format!("{location}: ")) else {
        panic!("the first error is not at {location}: {errors:?}");
    };
    assert_terms(reason, terms);
}

/// Like [`assert_first_error`], and asserts that there is no other error.
#[track_caller]
pub fn assert_only_error(errors: &str, location: &str, terms: &[&str]) {
    assert_first_error(errors, location, terms);
    assert_eq!(errors.lines().count(), 1, "{errors}");
}

/// Asserts that a command [failed](assert_command_refused) with exit status 2 and a message that contains all parts.
#[track_caller]
pub fn assert_usage_error(output: &Output, parts: &[&str]) {
    assert!(!parts.is_empty(), "nothing would be checked");
    for part in parts {
        assert_command_refused(output, 2, part);
    }
}

/// Returns the notices in a `summary.json`.
#[track_caller]
pub fn summary_notices(summary: &Json) -> Vec<String> {
    serde_json::from_value(summary["notices"].clone()).expect("a summary lists its notices")
}

/// Returns the notices that a `summary.json` lists under a kind or subject, such as `gap` or `offered_load`.
#[track_caller]
pub fn summary_notices_of_kind(summary: &Json, kind: &str) -> Vec<String> {
    match &summary["notice_kinds"][kind] {
        Json::Null => Vec::new(),
        notices => serde_json::from_value(notices.clone()).expect("a list of notices"),
    }
}
