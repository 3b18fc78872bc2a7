//! Reads and validates explicit replica sets, which a scenario lists itself or takes from a CSV file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::{FileErrors, Parsed, Table};

use crate::name_table::{NameTable, NodeInfo};
use crate::rules::MAX_PARTITIONS;
use crate::spec::ReplicaSource;
use crate::values::names::Name;

/// Replica sets that were valid in one setting of a sweep. The other settings share them, and need not check each set.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ValidSets {
    /// The sets or their file, as the scenario gives them.
    pub source: ReplicaSource,
    pub sets: Arc<Vec<Vec<Name>>>,
    /// The earliest position of each node in any set.
    first_positions: BTreeMap<String, usize>,
    min_len: usize,
}

impl ValidSets {
    pub(super) fn new(source: ReplicaSource, sets: Arc<Vec<Vec<Name>>>) -> ValidSets {
        let mut first_positions = BTreeMap::new();
        for (position, Name(name)) in sets.iter().flat_map(|set| set.iter().enumerate()) {
            let first = first_positions.entry(name.clone()).or_insert(position);
            *first = position.min(*first);
        }
        let min_len = sets.iter().map(Vec::len).min().unwrap_or(0);
        ValidSets { source, sets, first_positions, min_len }
    }

    /// Returns whether the sets are also valid with these nodes and this N.
    pub(super) fn fit(&self, names: &NameTable, n: u32) -> bool {
        let listed = holders(names).filter(|node| self.first_positions.contains_key(&node.name));
        self.min_len >= n as usize && listed.count() == self.first_positions.len()
    }

    /// Returns a notice about the members that are not among the first `n` nodes of any set.
    pub(super) fn unused_nodes_notice(&self, names: &NameTable, n: u32) -> Option<String> {
        let is_unused = |name: &&str| self.first_positions.get(*name).is_none_or(|first| *first >= n as usize);
        let unused: Vec<&str> = holders(names).map(|node| node.name.as_str()).filter(is_unused).collect();
        if unused.is_empty() {
            return None;
        }
        Some(format!(
            "no set has a replica on {} ({}); add sets, or remove unused nodes",
            pluralize(unused.len(), "node"),
            truncated_list(unused.iter().copied(), 4)
        ))
    }
}

fn holders(names: &NameTable) -> impl Iterator<Item = &NodeInfo> {
    names.nodes.iter().filter(|node| node.member && node.capacity > 0.0)
}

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
        let node = names.node(name).ok_or_else(|| unknown_node(name, names))?;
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

fn unknown_node(name: &str, names: &NameTable) -> InputError {
    if name.parse::<u64>().is_err() {
        return InputError::unknown("node", name, names.node_names());
    }
    // The nearest name would be the wrong node if the file counts from 0.
    let hint = format!("use the name of a node: {}", truncated_list(names.node_names(), 6));
    InputError::new(format!("unknown node {name:?}")).hint(hint)
}
