//! Reads and validates explicit replica sets, which a scenario lists itself or takes from a CSV file.

use std::collections::BTreeSet;

use dynamo_sim_data::files::table::Table;

use super::{FileErrors, Parsed};
use crate::measure::humanize::pluralize;
use crate::scenario::input_error::InputError;
use crate::scenario::name_table::NameTable;
use crate::scenario::rules::MAX_PARTITIONS;
use crate::scenario::values::names::Name;

/// The cells of each row of a file, with the row's line number.
pub(super) type Rows = Vec<(u32, Vec<String>)>;

pub(super) fn read_rows(text: &str) -> Result<Parsed<Rows>, FileErrors> {
    let mut tables = Table::candidates(text)?;
    let has_columns = |table: &Table<'_>| table.rows().any(|row| !row.is_comment() && row.width() > 1);
    let index = tables.iter().position(has_columns).unwrap_or(tables.len() - 1);
    let mut rows = Rows::new();
    for row in tables.swap_remove(index).rows().filter(|row| !row.is_comment()).take(MAX_PARTITIONS as usize + 2) {
        if let Some(error) = row.error {
            return Err(error.on_line(row.line).into());
        }
        // A node's name begins with a letter, so a leading number or an empty cell is an index column.
        let cells =
            row.cells[..row.width()].iter().skip(usize::from(row.cell(0).bytes().all(|byte| byte.is_ascii_digit())));
        rows.push((row.line, cells.map(|cell| cell.to_string()).collect()));
    }
    Ok(Parsed { value: rows, notices: Vec::new() })
}

/// Converts rows into replica sets. A first row is a header unless a cell resembles the name of a node.
pub(super) fn from_rows(rows: &Rows, names: &NameTable, n: u32) -> Result<Parsed<Vec<Vec<Name>>>, FileErrors> {
    let stem = |name: &str| name.to_lowercase().replace(char::is_numeric, "");
    let stems: BTreeSet<String> = names.node_names().map(stem).collect();
    let header = rows.first().filter(|(_, cells)| cells.iter().all(|cell| !stems.contains(&stem(cell))));
    let mut errors = FileErrors::default();
    let mut sets = Vec::new();
    for (line, cells) in &rows[usize::from(header.is_some())..] {
        let set: Vec<Name> = cells.iter().cloned().map(Name).collect();
        if let Err(error) = check_set(&set, names, n) {
            errors.add(*line, error);
        }
        sets.push(set);
    }
    check_count(sets.len())?;
    let notices = Vec::from_iter(header.map(|(line, _)| format!("skipped line {line} as a header")));
    errors.into_result(Parsed { value: sets, notices })
}

pub(super) fn check_count(sets: usize) -> Result<(), InputError> {
    match sets as u64 {
        0 => Err(InputError::new("at least one replica set is required").hint("list the names of each set's nodes")),
        1..=MAX_PARTITIONS => Ok(()),
        _ => Err(InputError::over_limit(MAX_PARTITIONS as usize, "replica sets")),
    }
}

/// Checks that a set has at least `n` distinct members that store data.
pub(super) fn check_set(set: &[Name], names: &NameTable, n: u32) -> Result<(), InputError> {
    let mut seen = BTreeSet::new();
    for Name(name) in set {
        let node = names.node(name).ok_or_else(|| InputError::unknown("node", name, names.node_names()))?;
        let problem = match &names.nodes[node] {
            info if !info.member => "is not a member, so it cannot hold a replica",
            info if info.capacity <= 0.0 => "has capacity 0, so it cannot hold a replica",
            _ if !seen.insert(node) => "is listed twice in one replica set",
            _ => continue,
        };
        return Err(InputError::new(format!("node {name:?} {problem}")));
    }
    if set.len() < n as usize {
        let reason = format!("the replica set has {}, but N is {n}", pluralize(set.len(), "node"));
        return Err(InputError::new(reason).hint("list more nodes, or lower `cluster.replication.n`"));
    }
    Ok(())
}
