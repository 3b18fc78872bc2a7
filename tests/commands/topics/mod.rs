//! The six mechanisms on screens, in reports and in figures.

mod edges;
mod lines;
mod names;
mod recount;
mod sweeps;

use crate::common::{Folder, copy_of, one_line};

pub(super) const TOPICS: [&str; 6] = ["ring", "quorum", "clocks", "hints", "merkle", "gossip"];

fn inputs() -> Folder {
    copy_of(&["topics"])
}

/// The text of a topic on a run's screen, without its line breaks; empty if it has none.
fn line(screen: &str, topic: &str) -> String {
    let label = format!("  {topic}  ");
    let mut lines = screen.lines().skip_while(|line| !line.starts_with(&label));
    let Some(first) = lines.next() else { return String::new() };
    let rest: String = lines.take_while(|line| line.starts_with("     ")).collect();
    one_line(&format!("{}{rest}", &first[label.len()..]))
}

/// The number that stands before some words.
#[track_caller]
fn number_before(text: &str, words: &str) -> f64 {
    let (before, _) = text.split_once(words).unwrap_or_else(|| panic!("no {words:?} in {text:?}"));
    let number = before.trim_end().rsplit([' ', '(']).next().unwrap();
    number.replace(',', "").parse().unwrap_or_else(|_| panic!("no number before {words:?} in {text:?}"))
}
