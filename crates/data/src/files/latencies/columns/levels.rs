//! Detects and parses the consistency level columns of a latency table.

use super::{Columns, cell};
use crate::files::heading::Heading;
use crate::files::latencies::column_role::{ColumnContent, ColumnRole, is_one_of};
use crate::files::latencies::keywords::normalize_level;
use crate::files::sheet::{Sheet, is_missing, is_numeric};
use crate::files::table::TableLine;
use crate::quantity::parse_unambiguous_count;
use crate::text::excerpt;

const READ_HEADINGS: &str = "r read_quorum read_level read_cl read_consistency read_consistency_level";
const WRITE_HEADINGS: &str = "w write_quorum write_level write_cl write_consistency write_consistency_level";

/// A column with larger numbers counts something other than replicas.
const MAX_REPLICAS: u32 = 15;

/// The levels that a row gives separately for reads and for writes, each a name or a number of replicas.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Quorums {
    pub read: Option<String>,
    pub write: Option<String>,
}

impl Columns {
    /// Finds the R and W columns. The user's `selected` column holds latencies, whatever its heading.
    pub(super) fn find_quorums(&mut self, sheet: &Sheet<'_>, selected: Option<usize>) {
        // Without another latency column, `r` and `w` may be read and write latencies.
        if selected.is_none() && !sheet.headings.iter().any(may_hold_latencies) {
            return;
        }
        self.read_quorum = quorum_column(sheet, READ_HEADINGS).filter(|column| Some(*column) != selected);
        self.write_quorum = quorum_column(sheet, WRITE_HEADINGS).filter(|column| Some(*column) != selected);
    }

    pub(super) fn quorums(&self, row: &TableLine<'_>) -> Quorums {
        Quorums {
            read: cell(row, self.read_quorum).and_then(parse_quorum),
            write: cell(row, self.write_quorum).and_then(parse_quorum),
        }
    }

    /// Returns the cell with a level that cannot be simulated, if the row has one.
    pub(super) fn unsupported_level<'a>(&self, row: &'a TableLine<'_>) -> Option<&'a str> {
        if let Some(serial) = cell(row, self.level).filter(|cell| is_serial(cell)) {
            return Some(serial);
        }
        let mut cells = [self.read_quorum, self.write_quorum].into_iter().filter_map(|column| cell(row, column));
        cells.find(|cell| !is_missing(cell) && parse_quorum(cell).is_none())
    }

    /// Returns a notice if the rows have several replication factors, since only R and W are applied to the scenario.
    pub(super) fn replication_notice(&self, sheet: &Sheet<'_>) -> Option<String> {
        self.read_quorum.or(self.write_quorum)?;
        let column = quorum_column(sheet, "n rf replicas replication_factor")?;
        let mut rows = sheet.rows().filter(|row| self.is_included(row, &sheet.headings));
        let first = rows.next()?;
        let other = rows.find(|row| row.cell(column) != first.cell(column))?;
        Some(format!(
            "the value of column {} changes on line {}, but all rows are compared with the scenario's N; use a \
             separate file for each N",
            excerpt(&sheet.headings[column].text),
            other.line
        ))
    }
}

/// Returns whether a cell names a consistency level that can be simulated.
pub(super) fn is_level(cell: &str) -> bool {
    is_one_of(cell.rsplit('_').next().unwrap_or(cell), "one two three quorum all any")
}

/// Returns whether a cell names a level of lightweight transactions, which are not simulated.
pub(super) fn is_serial(cell: &str) -> bool {
    is_one_of(cell, "serial local_serial localserial")
}

fn may_hold_latencies(heading: &Heading) -> bool {
    heading.is_quantity() || matches!(ColumnRole::from_heading(heading).content, ColumnContent::Percentile(_))
}

/// Finds a column with one of these names that contains levels and no implausible replica count.
fn quorum_column(sheet: &Sheet<'_>, names: &str) -> Option<usize> {
    let column = sheet.headings.iter().position(|heading| heading.unit.is_none() && is_one_of(&heading.name, names))?;
    let mut has_levels = false;
    for row in sheet.rows() {
        if parse_quorum(row.cell(column)).is_some() || is_serial(row.cell(column)) {
            has_levels = true;
        } else if is_numeric(row.cell(column)) {
            return None;
        }
    }
    has_levels.then_some(column)
}

/// Parses a number of replicas or the name of a level, and returns it in the spelling of scenarios.
fn parse_quorum(cell: &str) -> Option<String> {
    match parse_unambiguous_count::<u32>(cell) {
        Some(replicas @ 1..=MAX_REPLICAS) => Some(replicas.to_string()),
        Some(_) => None,
        None => normalize_level(cell).filter(|name| is_level(name)),
    }
}
