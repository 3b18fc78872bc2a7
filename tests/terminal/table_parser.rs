//! Parses the tables in terminal output by alignment: a cell belongs to the heading that ends in the same column.

use serde_json::Value as Json;

/// A table cell with its row labels and column headings.
#[derive(Debug)]
pub struct Entry {
    /// The label of the cell's own row, and that of its parent row. A client group's parent is the setting or phase
    /// above it. Any other row is its own parent.
    pub row: [String; 2],
    pub phase: String,
    /// Column heading. A short one such as `P99` gets the subject of its left neighbour: `get P99`.
    pub heading: String,
    pub text: String,
}

impl Entry {
    /// Returns whether the cell is a range over all settings.
    pub fn is_collapsed(&self) -> bool {
        self.row[1].starts_with("all ") && self.row[1].ends_with(" settings")
    }

    /// Parses the cell as a number. A percentage is converted to a fraction.
    pub fn number(&self) -> Option<f64> {
        let text = self.text.split([' ', '–']).next()?.replace(',', "");
        text.strip_suffix('%').map_or(text.parse().ok(), |percent| Some(percent.parse::<f64>().ok()? / 100.0))
    }
}

/// Splits a line at runs of two or more spaces. Returns each text with its start and end columns.
fn split_columns(line: &str) -> Vec<(usize, usize, String)> {
    let (mut spans, mut offset) = (Vec::new(), 0);
    for piece in line.split("  ") {
        let (blanks, text) = (piece.len() - piece.trim_start().len(), piece.trim());
        spans.extend(
            (!text.is_empty()).then(|| (offset + blanks, offset + blanks + text.chars().count(), text.to_string())),
        );
        offset += piece.chars().count() + 2;
    }
    spans
}

fn is_heading(text: &str) -> bool {
    ["ops", "ops per run", "stale reads", "get max", "put max"].contains(&text)
        || ["failed ", "get P", "put P"].iter().any(|start| text.starts_with(start))
}

fn is_value(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_digit()) || ["–", "never", "none seen"].contains(&text)
}

/// Splits `text (phase)` into the text and the phase, which may be empty.
fn split_phase(text: &str) -> (&str, &str) {
    text.split_once(" (").map_or((text, ""), |(text, phase)| (text, phase.trim_end_matches(')')))
}

/// Parses lines such as `all 4 settings, app: get P50 1–1.04, max 9 (before); put P50 2`.
fn parse_ranges(screen: &str) -> Vec<Entry> {
    let mut cells = Vec::new();
    for line in screen.replace("\n    ", " ").lines().filter(|line| line.starts_with("  all ")) {
        let Some((label, classes)) = line.trim().split_once(": ") else { continue };
        let (settings, clients) = label.split_once(", ").unwrap_or((label, label));
        for (class, phrases) in classes.split("; ").filter_map(|text| text.split_once(' ')) {
            for (phrase, phase) in phrases.split(", ").map(split_phase) {
                let Some((stat, text)) = phrase.split_once(' ') else { continue };
                let (row, heading) = ([clients.into(), settings.into()], format!("{class} {stat}"));
                cells.push(Entry { row, phase: phase.into(), heading, text: text.into() });
            }
        }
    }
    cells
}

pub fn parse_entries(screen: &str) -> Vec<Entry> {
    let mut cells = parse_ranges(screen);
    for block in screen.split("\n\n") {
        let lines: Vec<_> = block.lines().map(split_columns).collect();
        // A heading may take several lines. Values follow the last.
        let header = lines.windows(2).position(|pair| {
            pair[0].iter().any(|(.., text)| is_heading(text)) && pair[1].iter().any(|(.., text)| is_value(text))
        });
        let Some(header) = header else { continue };
        let (mut headings, mut subject) = (Vec::new(), "");
        for (_, end, text) in lines[header].iter().skip_while(|(.., text)| !is_heading(text)) {
            let is_short = text.starts_with('P') || ["puts", "deletes", "max"].contains(&&text[..]);
            subject = if is_short { subject } else { text.split(' ').next().unwrap() };
            headings.push((*end, if is_short { format!("{subject} {text}") } else { text.clone() }));
        }
        // Mechanism columns may come first. Their headings have several words or span several lines.
        let is_continued = |end: usize| header > 0 && lines[header - 1].iter().any(|above| above.1 == end);
        let first_column =
            lines[header].iter().find(|(_, end, text)| is_heading(text) || text.contains(' ') || is_continued(*end));
        let labels_end = first_column.unwrap().1;
        let mut parent = String::new();
        let is_range = |line: &&Vec<(usize, usize, String)>| line.first().is_some_and(|(.., text)| text.contains(": "));
        for line in lines[header + 1..].iter().take_while(|line| !is_range(line)) {
            let labels: Vec<_> = line.iter().take_while(|(_, end, _)| *end < labels_end).collect();
            let label = labels.last().map_or("", |(.., text)| text);
            if labels.first().is_some_and(|(start, ..)| *start == 2) {
                parent = labels
                    .iter()
                    .map(|(.., text)| &text[..])
                    .filter(|item| *item != "all")
                    .collect::<Vec<_>>()
                    .join(" ");
            }
            for (_, end, text) in &line[labels.len()..] {
                let Some((_, heading)) = headings.iter().find(|(heading_end, _)| heading_end == end) else { continue };
                let above = header
                    .checked_sub(1)
                    .and_then(|index| lines[index].iter().find(|item| (item.0..=item.1).contains(end)));
                let phase = above.map_or("", |(.., text)| text.trim_end_matches(['─', ' '])).into();
                cells.push(Entry {
                    row: [label.into(), parent.clone()],
                    phase,
                    heading: heading.clone(),
                    text: text.clone(),
                });
            }
        }
    }
    cells
}

/// Returns the cell for all clients in the given row, phase and column.
#[track_caller]
pub fn cell(screen: &str, row: &str, phase: &str, heading: &str) -> Entry {
    let is_match = |entry: &Entry| entry.row[1] == row && entry.phase == phase && entry.heading == heading;
    parse_entries(screen)
        .into_iter()
        .find(is_match)
        .unwrap_or_else(|| panic!("no {heading} of {row} {phase}:\n{screen}"))
}

/// Returns the window that a row label or phase heading refers to.
pub fn window(label: &str) -> &'static str {
    match label {
        "" | "whole run" => "all",
        "before" => "before",
        "after" => "after",
        _ => "during",
    }
}

/// Returns the outcome that a summary stores for a row, or null if the row had no operations.
pub fn outcome<'a>(summary: &'a Json, setting: usize, window: &str, clients: &str) -> &'a Json {
    let is_match = |outcome: &&Json| {
        outcome["setting"] == setting
            && outcome["window"] == window
            && outcome["clients"].as_str().unwrap_or("") == clients
    };
    summary["outcomes"].as_array().into_iter().flatten().find(is_match).unwrap_or(&Json::Null)
}
