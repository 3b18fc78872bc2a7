//! The tables of `nodetool status` and `nodetool ring`.
//!
//! Cells are matched with the words of the header, never with its positions. An error names the column and not the
//! cell, which might be an address.

use std::collections::VecDeque;

use super::paste::{Paste, Role};
use super::{Place, number};
use crate::scenario::input_error::InputError;

/// The state of a node in the ring.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum State {
    #[default]
    Normal,
    Leaving,
    Joining,
    Moving,
}

const STATES: [(&str, State); 4] =
    [("Normal", State::Normal), ("Leaving", State::Leaving), ("Joining", State::Joining), ("Moving", State::Moving)];

/// A node in `status`, or one of its tokens in `ring`.
#[derive(Clone, Debug, Default)]
pub struct NodeRow {
    /// The line, from 1.
    pub line: usize,
    /// Tells the rows of one node from those of another; it is never written.
    pub(in crate::scenario) address: String,
    /// The data centre; empty if the text does not name it.
    pub data_centre: String,
    /// May be empty.
    pub rack: String,
    /// Whether the node that printed the table takes it for down.
    pub is_down: bool,
    /// Its state.
    pub state: State,
    /// The column `Tokens`.
    pub token_count: Option<u32>,
    /// The column `Token`: of 64 bits with a sign, or up to 2^127 - 1.
    pub token: Option<i128>,
    /// The column `Owns`, in per cent.
    pub owns: Option<f64>,
}

/// The rows below one header.
#[derive(Clone, Debug)]
pub struct NodeTable {
    /// The header.
    pub place: Place,
    /// Whether the header says that shares count all copies.
    pub is_effective: bool,
    /// Whether rows were left out with dots.
    pub has_gap: bool,
    /// The token on a line of its own above the rows of `ring`, which repeats the last one.
    pub last_token: Option<i128>,
    /// Its rows.
    pub rows: Vec<NodeRow>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Column {
    /// Status and state in two letters.
    Letters,
    Address,
    DataCentre,
    Rack,
    Status,
    State,
    Load,
    Tokens,
    Owns,
    HostId,
    Token,
    Unknown,
}

/// The tables of a text, by the command that printed them.
pub(super) struct NodeTables {
    pub status: Vec<NodeTable>,
    pub ring: Vec<NodeTable>,
}

pub(super) fn read(paste: &mut Paste<'_>) -> Result<NodeTables, InputError> {
    let mut tables: Vec<(Vec<Column>, NodeTable)> = Vec::new();
    let (mut data_centre, mut is_open) = (String::new(), false);
    for index in 0..paste.lines.len() {
        let line = &paste.lines[index];
        let words = words(&line.text);
        let open = tables.last_mut().filter(|_| is_open);
        if line.role != Role::Unused {
            is_open = false;
            data_centre.clear();
            continue;
        } else if let Some(name) = line.text.trim().strip_prefix("Datacenter:") {
            data_centre = name.trim().into();
        } else if let Some(columns) = header(&words) {
            let (place, is_effective) = (paste.place(index), line.text.to_lowercase().contains("effective"));
            let table = NodeTable { place, is_effective, has_gap: false, last_token: None, rows: Vec::new() };
            tables.push((columns, table));
            is_open = true;
        } else if let Some((columns, table)) = open {
            match words[..] {
                ["..." | "…" | "[...]" | "(...)" | "."] => table.has_gap = true,
                [word] if table.rows.is_empty() && token(word).is_some() => table.last_token = token(word),
                _ if is_row(&words, columns) => {
                    let row = NodeRow { line: index + 1, data_centre: data_centre.clone(), ..NodeRow::default() };
                    let row = parse(row, &words, columns);
                    table.rows.push(row.map_err(|error| paste.place(index).locate(error))?);
                }
                _ => continue,
            }
        } else if words.len() > 4 && letters(words[0]).is_some() {
            return Err(paste
                .place(index)
                .error("a row of nodetool status without its header")
                .hint("paste all of it"));
        } else {
            continue;
        }
        paste.lines[index].role = Role::Used;
    }
    let (mut status, mut ring) = (Vec::new(), Vec::new());
    for (columns, table) in tables {
        if table.rows.is_empty() {
            return Err(table.place.error("no rows of nodes follow this header"));
        }
        if columns.contains(&Column::Letters) { status.push(table) } else { ring.push(table) }
    }
    Ok(NodeTables { status, ring })
}

/// The words of a line. `ring` prints no space between a long rack name and the status.
fn words(line: &str) -> Vec<&str> {
    let mut words: Vec<&str> = line.split_whitespace().collect();
    if let Some(at) = words.iter().position(|word| state(word).is_some()).and_then(|at| at.checked_sub(1))
        && let Some(rack) = ["Up", "Down"].iter().find_map(|status| words[at].strip_suffix(status))
        && !rack.is_empty()
    {
        words[at] = &words[at][rack.len()..];
        words.insert(at, rack);
    }
    words
}

fn header(words: &[&str]) -> Option<Vec<Column>> {
    if !words.contains(&"Address") || words[0].starts_with('#') {
        return None;
    }
    let column = |word: &&str| match *word {
        "--" | "-" => Some(Column::Letters),
        "Address" => Some(Column::Address),
        "DC" => Some(Column::DataCentre),
        "Rack" => Some(Column::Rack),
        "Status" => Some(Column::Status),
        "State" => Some(Column::State),
        "Load" => Some(Column::Load),
        "Tokens" => Some(Column::Tokens),
        "Owns" | "Effective-Ownership" => Some(Column::Owns),
        "Host" => Some(Column::HostId),
        "Token" => Some(Column::Token),
        "ID" | "(effective)" => None,
        _ => Some(Column::Unknown),
    };
    let mut columns: Vec<Column> = words.iter().filter_map(column).collect();
    let has = |wanted: Column| columns.contains(&wanted);
    if has(Column::State) && has(Column::Token) {
        return Some(columns);
    }
    let is_status = has(Column::Letters) && has(Column::Rack) || has(Column::Load) && has(Column::HostId);
    if is_status && !has(Column::Letters) {
        // Markdown and mail programs swallow the two hyphens.
        columns.insert(0, Column::Letters);
    }
    is_status.then_some(columns)
}

fn is_row(words: &[&str], columns: &[Column]) -> bool {
    match columns.iter().position(|column| *column == Column::Letters) {
        Some(0) => words.first().is_some_and(|word| letters(word).is_some()),
        Some(_) => words.iter().any(|word| letters(word).is_some()),
        None => {
            words.iter().any(|word| ["Up", "Down", "?"].contains(word))
                && words.iter().any(|word| state(word).is_some())
        }
    }
}

/// A rack may have no word or several, so the columns before it are read from the left and those after it from the right.
fn parse(mut row: NodeRow, words: &[&str], columns: &[Column]) -> Result<NodeRow, InputError> {
    let mut words: VecDeque<&str> = words.iter().copied().filter(|word| *word != "%").collect();
    let rack = columns.iter().position(|column| *column == Column::Rack).unwrap_or(columns.len());
    let from_left = columns[..rack].iter().map(|column| (*column, true));
    let from_right = columns[rack..].iter().skip(1).rev().map(|column| (*column, false));
    for (column, is_left) in from_left.chain(from_right) {
        take(&mut row, column, &mut words, is_left).ok_or_else(|| {
            let allowed = match column {
                Column::Token => "an integer; only Murmur3Partitioner and RandomPartitioner are read",
                Column::Tokens => "a count",
                Column::Owns => "a percentage or ?",
                Column::Load => "a size or ?",
                _ => "one word",
            };
            let reason = format!("the column {column:?} is missing or wrong");
            InputError::new(reason).allowed(allowed).hint("is the row cut or wrapped?")
        })?;
    }
    if rack < columns.len() {
        row.rack = Vec::from(words).join(" ");
    }
    Ok(row)
}

/// Moves the words of one cell into the row.
fn take(row: &mut NodeRow, column: Column, words: &mut VecDeque<&str>, is_left: bool) -> Option<()> {
    let is_last = words.len() == 1;
    let mut next = || if is_left { words.pop_front() } else { words.pop_back() };
    let word = next()?;
    match column {
        Column::Letters => (row.is_down, row.state) = letters(word)?,
        Column::Address => row.address = word.into(),
        Column::DataCentre => row.data_centre = word.into(),
        Column::Status => row.is_down = ["Up", "Down", "?"].contains(&word).then_some(word == "Down")?,
        Column::State => row.state = state(word)?,
        Column::Load | Column::Tokens | Column::Owns if word == "?" => {}
        Column::Load if word.starts_with(|first: char| first.is_ascii_digit()) && word.ends_with('B') => {}
        Column::Load => {
            let (amount, unit) = if is_left { (word, next()?) } else { (next()?, word) };
            number(amount).filter(|_| unit == "bytes" || unit.ends_with('B'))?;
        }
        Column::Tokens => row.token_count = Some(word.parse().ok()?),
        Column::Owns => {
            row.owns = Some(number(word.trim_end_matches('%')).filter(|share| (0.0..=100.0).contains(share))?)
        }
        Column::Token => row.token = Some(token(word)?),
        // The id was removed before the text was shared, and this is the rack.
        Column::HostId if is_last && word.len() < 32 => words.push_front(word),
        Column::HostId | Column::Rack | Column::Unknown => {}
    }
    Some(())
}

/// Whether the node is down, and its state.
fn letters(word: &str) -> Option<(bool, State)> {
    let (status, letter) = word.split_at_checked(1).filter(|_| word.len() == 2)?;
    let (_, state) = STATES.iter().find(|(name, _)| name.starts_with(letter))?;
    "UDX?".contains(status).then_some(("DX".contains(status), *state))
}

fn state(word: &str) -> Option<State> {
    STATES.iter().find(|(name, _)| *name == word).map(|(_, state)| *state)
}

fn token(word: &str) -> Option<i128> {
    // The greatest token of RandomPartitioner does not fit, and its neighbour owns the same.
    let greatest = || word.parse::<u128>().ok().filter(|token| *token == 1 << 127).map(|_| i128::MAX);
    word.parse().ok().filter(|token| *token >= i128::from(i64::MIN)).or_else(greatest)
}
