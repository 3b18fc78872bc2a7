//! Parses the tables of `nodetool status` and `nodetool ring`.
//!
//! Cells are matched to the header's words, never to its character positions. Errors name the column rather than the
//! cell, which might be an address.

use std::collections::{BTreeSet, VecDeque};

use dynamo_sim_data::InputError;
use dynamo_sim_data::quantity::parse_unambiguous_count;
use dynamo_sim_data::text::excerpt;
use dynamo_sim_scenario::files::{LineKind, Paste, SourceLine, parse_localized_number};

/// The state of a node in the ring.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum State {
    #[default]
    Normal,
    Leaving,
    Joining,
    Moving,
}

/// The states by name. DataStax Enterprise uses `Stopped` for a node that was shut down.
const STATES: [(&str, State); 5] = [
    ("Normal", State::Normal),
    ("Leaving", State::Leaving),
    ("Joining", State::Joining),
    ("Moving", State::Moving),
    ("Stopped", State::Normal),
];

/// A node in `status`, or one of its tokens in `ring`.
#[derive(Clone, Debug, Default)]
pub struct NodeRow {
    /// The one-based line number.
    pub line: usize,
    /// The address, which identifies and orders the nodes and is written to the scenario's `addresses`. Empty for the
    /// nodes of a manifest.
    pub(crate) address: String,
    /// The host ID, which is used only to find nodes that are listed twice. It is empty if it was redacted.
    pub(crate) host_id: String,
    /// The data centre; empty if the text does not name it.
    pub data_centre: String,
    /// The rack's name, which may be empty.
    pub rack: String,
    /// Whether the node that printed the table considers this node down.
    pub is_down: bool,
    pub state: State,
    /// Whether words follow the last cell.
    pub has_remark: bool,
    /// The `Load` column, in bytes.
    pub load: Option<f64>,
    /// The `Tokens` column.
    pub token_count: Option<u32>,
    /// The `Token` column: a signed 64-bit value, or up to 2^127 - 1.
    pub token: Option<i128>,
    /// The `Owns` column, in per cent.
    pub owns: Option<f64>,
}

/// The rows below one header.
#[derive(Clone, Debug)]
pub struct NodeTable {
    /// The location of the header line.
    pub location: SourceLine,
    /// Whether the header says `Owns (effective)`, so that shares count all replicas.
    pub is_effective: bool,
    /// Whether rows were elided with dots.
    pub has_gap: bool,
    /// The token that `nodetool ring` prints on a line of its own above the rows. It repeats the token of the last row,
    /// so it reveals truncated output.
    pub last_token: Option<i128>,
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
    // `stray` is the first line of the open table that is not a row. It ends the table unless another row follows.
    let mut data_centre = String::new();
    let mut is_open = false;
    let mut stray = None;
    for index in 0..paste.lines.len() {
        let line = &paste.lines[index];
        // In Markdown, a final backslash forces a line break.
        let text = line.text.trim_end_matches('\\');
        let words = split_words(text);
        let open = if is_open { tables.last_mut() } else { None };
        let not_a_row = |index: usize| {
            paste.location(index).error("invalid row in the nodetool output").hint("correct or remove the line")
        };
        if line.kind != LineKind::Unused {
            if is_open && stray.is_none() && resembles_row(&words) {
                return Err(not_a_row(index));
            }
            is_open = false;
            data_centre.clear();
            continue;
        } else if let Some(name) = data_centre_heading(text) {
            data_centre = strip_remark(name, &name.split_whitespace().collect::<Vec<_>>()).join(" ");
            is_open = false;
        } else if let Some(columns) = parse_header(&words) {
            let location = paste.location(index);
            check_headings(&words, &columns).map_err(|error| location.locate(error))?;
            let is_effective = line.text.to_lowercase().contains("effective");
            let table = NodeTable { location, is_effective, has_gap: false, last_token: None, rows: Vec::new() };
            tables.push((columns, table));
            is_open = true;
            stray = None;
        } else if let Some((columns, table)) = open {
            match words[..] {
                [first, ..] if is_ellipsis(first) && !resembles_row(&words) => table.has_gap = true,
                [word] if table.rows.is_empty() && parse_token(word).is_some() => table.last_token = parse_token(word),
                _ if is_row(&words, columns) => {
                    stray.map_or(Ok(()), |stray| Err(not_a_row(stray)))?;
                    let row = NodeRow { line: index + 1, data_centre: data_centre.clone(), ..NodeRow::default() };
                    let row = parse_row(row, text, &words, columns);
                    table.rows.push(row.map_err(|error| paste.location(index).locate(error))?);
                }
                _ if stray.is_none() && resembles_row(&words) => return Err(not_a_row(index)),
                _ => {
                    stray = stray.or(line.text.contains(char::is_alphanumeric).then_some(index));
                    continue;
                }
            }
        } else if let Some(command) = command_for_row(&words) {
            let reason = format!("found a row of `nodetool {command}` output without a header");
            return Err(paste.location(index).error(reason).hint("paste the complete output"));
        } else {
            continue;
        }
        paste.lines[index].kind = LineKind::Used;
    }
    tables.iter().try_for_each(|(_, table)| validate_table(table))?;
    let (status, ring): (Vec<_>, Vec<_>) =
        tables.into_iter().partition(|(columns, _)| columns.contains(&Column::Letters));
    let [status, ring] = [status, ring].map(|tables| tables.into_iter().map(|(_, table)| table).collect());
    Ok(NodeTables { status, ring })
}

/// Returns whether a word starts with dots, which may stand in brackets.
fn is_ellipsis(word: &str) -> bool {
    let dots = word.trim_start_matches(['[', '(', '<']);
    dots == "." || dots.starts_with("..") || dots.starts_with(['…', '⋮'])
}

/// Returns the text after `Datacenter:`. Other text may precede that word, because the rows below the heading are also
/// recognised after a prefix.
fn data_centre_heading(line: &str) -> Option<&str> {
    let (before, name) = line.split_once("Datacenter:")?;
    let is_comment = before.trim_start().starts_with('#');
    if before.chars().next_back().is_none_or(char::is_whitespace) && !is_comment { Some(name) } else { None }
}

/// Returns the `nodetool` command that prints rows like this line.
fn command_for_row(words: &[&str]) -> Option<&'static str> {
    match words.iter().position(|word| parse_status_letters(word).is_some()) {
        Some(0) if words.len() > 4 => Some("status"),
        _ if !resembles_row(words) => None,
        Some(_) => Some("status"),
        None => is_row(words, &[]).then_some("ring"),
    }
}

/// Rejects a table without rows, and a rack name that may be truncated or contain a remark.
fn validate_table(table: &NodeTable) -> Result<(), InputError> {
    if table.rows.is_empty() {
        return Err(table.location.error("expected node rows after this header"));
    }
    let racks: BTreeSet<&str> = table.rows.iter().map(|row| row.rack.as_str()).collect();
    for NodeRow { line, rack, .. } in &table.rows {
        let rack_error =
            |reason: &str| SourceLine { line: *line, ..table.location.clone() }.error(reason).field("Rack");
        if rack.is_empty() && racks.len() > 1 {
            return Err(rack_error("missing value").hint("check whether the row is truncated or wrapped"));
        } else if rack.contains(' ') && racks.iter().any(|other| !other.contains(' ')) {
            return Err(rack_error("the rack name has more words than in other rows")
                .hint("if the extra words are a comment, put them in brackets or remove them"));
        }
    }
    Ok(())
}

/// Returns whether a line has at least two of: an address, a load, an ownership share and a host ID.
fn resembles_row(words: &[&str]) -> bool {
    let matchers: [fn(&str) -> bool; 4] = [
        |word| word.contains(char::is_numeric) && word.matches(['.', ':']).count() > 1,
        |word| unit_bytes(word).is_some(),
        |word| word == "?" || word.ends_with('%'),
        resembles_uuid,
    ];
    words.len() > 4 && matchers.iter().filter(|is_match| words.iter().any(|word| is_match(word))).count() > 1
}

fn resembles_uuid(word: &str) -> bool {
    word.len() == 36 && word.matches('-').count() == 4
}

/// Returns the number of bytes in a unit of `Load`. Older releases write KB for 1,024 bytes.
fn unit_bytes(unit: &str) -> Option<f64> {
    let prefix = if unit == "bytes" { "" } else { unit.strip_suffix('B')?.trim_end_matches('i') };
    ["", "K", "M", "G", "T", "P"]
        .iter()
        .position(|known| known.eq_ignore_ascii_case(prefix))
        .map(|exponent| (1_u64 << (10 * exponent)) as f64)
}

/// Splits a line into words. `ring` prints no space between a long rack name and the status.
fn split_words(line: &str) -> Vec<&str> {
    let mut words: Vec<&str> = line.split_whitespace().collect();
    if let Some(index) =
        words.iter().position(|word| parse_state(word).is_some()).and_then(|index| index.checked_sub(1))
        && let Some(rack) = ["Up", "Down"].iter().find_map(|status| words[index].strip_suffix(status))
        && !rack.is_empty()
    {
        words[index] = &words[index][rack.len()..];
        words.insert(index, rack);
    }
    words
}

fn parse_header(words: &[&str]) -> Option<Vec<Column>> {
    if !words.contains(&"Address") || words[0].starts_with('#') {
        return None;
    }
    let mut columns: Vec<Column> = words.iter().filter_map(parse_column).collect();
    let has = |wanted: Column| columns.contains(&wanted);
    if has(Column::State) && has(Column::Token) {
        return Some(columns);
    }
    let is_status = has(Column::Letters) && has(Column::Rack) || has(Column::Load) && has(Column::HostId);
    if is_status && !has(Column::Letters) {
        // The header of the status column is `--`, which Markdown and mail programs may remove.
        columns.insert(0, Column::Letters);
    }
    is_status.then_some(columns)
}

/// Rejects a heading that contains the name of a missing column. Its cells would be skipped as those of an unknown one.
fn check_headings(words: &[&str], columns: &[Column]) -> Result<(), InputError> {
    for name in ["Rack", "Load", "Tokens", "Owns"] {
        let is_missing = parse_column(&name).is_some_and(|column| !columns.contains(&column));
        let is_garbled = |word: &&&str| {
            word.split(|symbol: char| !symbol.is_alphabetic()).any(|part| part.eq_ignore_ascii_case(name))
        };
        if let Some(word) = words.iter().find(is_garbled).filter(|_| is_missing) {
            return Err(InputError::new("unrecognised heading")
                .got(excerpt(word))
                .hint(format!("write it as `{name}`")));
        }
    }
    Ok(())
}

/// Returns the column that a header word begins, or `None` if the word continues the previous one.
fn parse_column(word: &&str) -> Option<Column> {
    match *word {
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
    }
}

fn is_row(words: &[&str], columns: &[Column]) -> bool {
    match columns.iter().position(|column| *column == Column::Letters) {
        Some(0) => words.first().is_some_and(|word| parse_status_letters(word).is_some()),
        Some(_) => words.iter().any(|word| parse_status_letters(word).is_some()),
        None => {
            words.iter().any(|word| ["Up", "Down", "?"].contains(word))
                && words.iter().any(|word| parse_state(word).is_some())
        }
    }
}

/// Parses a row. A rack name may have any number of words, so the columns before it are read from the left and those
/// after it from the right.
fn parse_row(mut row: NodeRow, line: &str, words: &[&str], columns: &[Column]) -> Result<NodeRow, InputError> {
    let mut words: VecDeque<&str> = words.iter().copied().filter(|word| *word != "%").collect();
    let rack = columns.iter().position(|column| *column == Column::Rack).unwrap_or(columns.len());
    let from_left = columns[..rack].iter().map(|column| (*column, true));
    let from_right = columns[rack..].iter().skip(1).rev().map(|column| (*column, false));
    for (column, is_left) in from_left.chain(from_right) {
        parse_cell(&mut row, column, &mut words, is_left).ok_or_else(|| {
            let allowed = match column {
                Column::Token => "an integer, as only Murmur3Partitioner and RandomPartitioner are supported",
                Column::Tokens => "a count",
                Column::Owns => "a percentage or `?`",
                Column::Load => "a size or `?`",
                _ => "one word",
            };
            let reason = format!("missing or invalid value in column {column:?}");
            InputError::new(reason).allowed(allowed).hint("check whether the row is truncated or wrapped")
        })?;
    }
    if words.is_empty() && columns[rack..].contains(&Column::Unknown) {
        // The unknown column may have taken the name of the rack.
        return Err(InputError::new("the header has an unknown column after `Rack`, and this row has no value for it")
            .hint("remove the text after `Rack` in the header"));
    }
    if rack < columns.len() {
        let words = Vec::from(words);
        let name = strip_remark(line, &words);
        row.rack = name.join(" ");
        row.has_remark = name.len() < words.len();
    }
    Ok(row)
}

/// Returns the words of a name without a trailing remark. A remark begins with punctuation or follows a wide gap.
fn strip_remark<'a>(line: &str, words: &'a [&'a str]) -> &'a [&'a str] {
    let is_remark = |index: &usize| {
        words[*index].starts_with(['<', '(', '[', '#', '*', '-', '/', '=', '!', '←'])
            || !line.contains(&format!("{} {}", words[index - 1], words[*index]))
    };
    &words[..(1..words.len().min(8)).find(is_remark).unwrap_or(words.len())]
}

/// Moves the words of one cell into the row.
fn parse_cell(row: &mut NodeRow, column: Column, words: &mut VecDeque<&str>, is_left: bool) -> Option<()> {
    let is_last = words.len() == 1;
    let mut next = || if is_left { words.pop_front() } else { words.pop_back() };
    let word = next()?;
    match column {
        Column::Letters => (row.is_down, row.state) = parse_status_letters(word)?,
        Column::Address => row.address = word.into(),
        Column::DataCentre => row.data_centre = word.into(),
        Column::Status => row.is_down = ["Up", "Down", "?"].contains(&word).then_some(word == "Down")?,
        Column::State => row.state = parse_state(word)?,
        Column::Load | Column::Tokens | Column::Owns if word == "?" => {}
        Column::Load => {
            let (amount, unit) = match word.find(char::is_alphabetic) {
                Some(index @ 1..) => word.split_at(index),
                _ if is_left => (word, next()?),
                _ => (next()?, word),
            };
            row.load =
                Some(parse_localized_number(amount).filter(|amount| (0.0..1e6).contains(amount))? * unit_bytes(unit)?);
        }
        Column::Tokens => row.token_count = Some(parse_unambiguous_count(word)?),
        Column::Owns => {
            row.owns =
                Some(parse_localized_number(word.trim_end_matches('%')).filter(|share| (0.0..=100.0).contains(share))?)
        }
        Column::Token => row.token = Some(parse_token(word)?),
        // The host id was redacted before the text was shared, so this word is the rack.
        Column::HostId if is_last && word.len() < 32 => words.push_front(word),
        Column::HostId if resembles_uuid(word) && word.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-') => {
            row.host_id = word.to_lowercase();
        }
        Column::HostId | Column::Rack | Column::Unknown => {}
    }
    Some(())
}

/// Parses the two status letters, such as `UN`, into whether the node is down and its state.
fn parse_status_letters(word: &str) -> Option<(bool, State)> {
    let (status, letter) = word.split_at_checked(1)?;
    if word.len() != 2 {
        return None;
    }
    let (_, state) = STATES.iter().find(|(name, _)| name.starts_with(letter))?;
    "UDX?".contains(status).then_some(("DX".contains(status), *state))
}

fn parse_state(word: &str) -> Option<State> {
    STATES.iter().find(|(name, _)| *name == word).map(|(_, state)| *state)
}

fn parse_token(word: &str) -> Option<i128> {
    // The greatest token of RandomPartitioner overflows `i128`. The next smaller token owns practically the same range.
    let greatest = || word.parse::<u128>().ok().filter(|token| *token == 1 << 127).map(|_| i128::MAX);
    word.parse().ok().filter(|token| *token >= i128::from(i64::MIN)).or_else(greatest)
}
