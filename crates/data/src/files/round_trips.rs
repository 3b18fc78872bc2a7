//! Parses tables of inter-region round-trip times, given as a matrix or with one row per pair.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;

use super::delay_kind::DelayKind;
use super::heading::Heading;
use super::samples::likely_value_columns;
use super::sheet::{QuantityColumn, Sheet, is_missing, is_numeric, no_rows_error};
use super::table::TableLine;
use super::{FileErrors, Parsed};
use crate::decimal::Decimal;
use crate::input_error::InputError;
use crate::quantity::{DecimalMark, Dimension, ParsedUnit};
use crate::suggestions::spelling_hint;
use crate::text::{escape_control_chars, excerpt};

/// The maximum number of regions in a table. A scenario may use a subset.
const MAX_REGIONS: usize = 1_024;

/// Accepted names for the source and destination columns of a table with one row per pair.
const SOURCES: [&str; 4] = ["from", "source", "src", "origin"];
const TARGETS: [&str; 5] = ["to", "destination", "dst", "dest", "target"];

/// A table of measured round-trip times between regions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoundTripTable {
    first_line: u32,
    regions: Regions,
    /// Indexed by source and destination region; `None` where the table has no entry.
    entries: Vec<Vec<Option<Entry>>>,
    /// Whether the table states no unit, so that milliseconds are assumed.
    lacks_unit: bool,
    /// Whether the table has one-way delays in place of round trips.
    is_one_way: bool,
    /// The delay kind stated in the value column's heading, which overrides the title.
    heading_kind: Option<DelayKind>,
}

#[derive(Clone, Debug, PartialEq)]
struct Entry {
    line: u32,
    /// Half of the round trip, or the cell's error. An invalid cell matters only if the scenario uses both of its
    /// regions. Only the message is kept, because a table may have a million cells.
    one_way: Result<Option<Span>, Box<str>>,
}

/// The region names from both rows and columns, mapped to shared indices.
#[derive(Clone, Debug, Default, PartialEq)]
struct Regions(BTreeMap<String, usize>);

/// The one-way delays between the regions of a scenario.
pub struct OneWayDelays {
    /// The source region's index, the destination's index, and half of their round trip.
    pub delays: Vec<(u32, u32, Span)>,
    pub notices: Vec<String>,
}

impl Regions {
    fn add(&mut self, name: &str) -> Result<usize, InputError> {
        if let Some(index) = self.0.get(name) {
            return Ok(*index);
        }
        // Rows and columns may spell each name in two ways.
        if self.0.len() == 2 * MAX_REGIONS {
            return Err(too_many_regions_error());
        }
        self.0.insert(name.into(), self.0.len());
        Ok(self.0.len() - 1)
    }

    /// Returns the indices for a region: the exact match first, then variants such as `US East` for `us-east`, unless
    /// those are other regions of the scenario.
    fn matching_indices(&self, name: &str, regions: &[String]) -> Vec<usize> {
        let similar = self.0.iter().filter(|(known, _)| names_match(known, name) && !regions.contains(known));
        self.0.get(name).into_iter().chain(similar.map(|(_, index)| index)).copied().collect()
    }
}

/// Returns a notice of how the entries are interpreted, unless their heading makes that clear.
fn kind_notice(title: Option<DelayKind>, heading: Option<DelayKind>) -> Option<String> {
    let kind = heading.or(title)?;
    let reading = if kind.is_one_way { "one-way delays" } else { "round-trip times and halved" };
    if kind.is_ambiguous {
        return Some(format!(
            "cannot tell whether the table contains one-way delays or round-trip times, so its entries are treated \
             as {reading}; write either `one_way` or `rtt` in the column header or the top-left cell"
        ));
    }

    let title = title?;
    if !title.is_ambiguous && title.is_one_way != kind.is_one_way {
        let stated = if title.is_one_way { "one-way" } else { "round-trip" };
        Some(format!(
            "the table's title says {stated}, but the column header says otherwise, so the entries are treated as \
             {reading}"
        ))
    } else if heading.is_none() && title.is_one_way {
        Some("the table's title says that the delays are one-way, so they are not halved".into())
    } else {
        None
    }
}

fn too_many_regions_error() -> InputError {
    InputError::over_limit(MAX_REGIONS, "regions")
}

fn names_match(left: &str, right: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
    }
    letters(left).eq(letters(right))
}

impl RoundTripTable {
    pub fn read(text: &str) -> Result<Parsed<RoundTripTable>, FileErrors> {
        let mut sheet = Sheet::parse_numeric(text, 2)?;
        if sheet.headings.is_empty() {
            return Err(FileErrors::for_line(sheet.line, "the first row must contain the region names"));
        }
        let mut table = RoundTripTable { first_line: sheet.line, ..RoundTripTable::default() };
        let titles = String::from_iter(text.split_inclusive('\n').take(sheet.line as usize - 1));
        let title_kind = DelayKind::from_text(&titles);
        table.is_one_way = title_kind.is_some_and(|kind| kind.is_one_way);
        let find = |names: &[&str]| sheet.headings.iter().position(|heading| names.contains(&&*heading.name));
        match (find(&SOURCES), find(&TARGETS)) {
            (Some(from), Some(to)) => table.read_pairs(&mut sheet, [from, to])?,
            _ => table.read_matrix(&mut sheet)?,
        }
        sheet.notices.extend(kind_notice(title_kind, table.heading_kind));
        Ok(Parsed { value: table, notices: sheet.notices })
    }

    fn read_pairs(&mut self, sheet: &mut Sheet<'_>, ends: [usize; 2]) -> Result<(), FileErrors> {
        let first = sheet.rows().find(|row| row.cells.iter().any(|cell| is_numeric(cell))).ok_or_else(no_rows_error)?;
        let mut likely = likely_value_columns(&sheet.headings, &first, Dimension::Time);
        if likely.len() > 1 {
            // If the table also has extremes and a deviation, as `ping` prints them, use the mean or median.
            likely.retain(|&index| {
                sheet.headings[index]
                    .name
                    .split('_')
                    .any(|word| ["mean", "avg", "average", "median", "p50"].contains(&word))
            });
            sheet.notices.extend(likely.iter().map(|&index| {
                format!("reading round-trip times from column {}", excerpt(&sheet.headings[index].text))
            }));
        }
        let [index] = likely[..] else {
            return Err(FileErrors::for_line(
                sheet.line,
                "cannot identify the column of round-trip times; name it `rtt_ms`",
            ));
        };
        let mark = sheet.detect_decimal_mark(&[index]);
        let column = self.column(sheet, index, mark)?;
        let mut errors = FileErrors::default();
        let width = sheet.headings.len();
        for row in sheet.rows() {
            let [from, to] = ends.map(|end| self.regions.add(row.cell(end)).map_err(|error| error.on_line(row.line)));
            let (from, to) = (from?, to?);
            if let Err(reason) = sheet.check_width(&row, width, width) {
                errors.add(row.line, reason);
            } else if self.insert_entry(from, to, Entry::new(&row, &column, self.is_one_way)).is_some() {
                let [from, to] = ends.map(|end| excerpt(row.cell(end)));
                errors.add(row.line, InputError::new(format!("duplicate row from {from} to {to}")));
            }
        }
        errors.into_result(())
    }

    fn read_matrix(&mut self, sheet: &mut Sheet<'_>) -> Result<(), FileErrors> {
        let rows: Vec<TableLine<'_>> = sheet.rows().take(MAX_REGIONS + 1).collect();
        if rows.len() > MAX_REGIONS || sheet.headings.len() > MAX_REGIONS + 2 {
            return Err(too_many_regions_error().into());
        }
        let labels = label_column(sheet, &rows);
        let indices: Vec<usize> = (0..sheet.headings.len())
            .filter(|index| *index != labels && !sheet.headings[*index].text.is_empty())
            .collect();
        let mark = sheet.detect_decimal_mark(&indices);
        let common = self.column(sheet, labels, mark)?;
        let mut errors = FileErrors::default();
        let mut columns = BTreeMap::new();
        let names: Vec<&str> = rows.iter().map(|row| row.cell(labels)).collect();
        for index in indices {
            let (name, unit) = region_and_unit(&sheet.headings[index], &names);
            self.lacks_unit &= unit.is_none();
            let mut column = QuantityColumn { index, ..common };
            column.context.default_unit = unit.or(common.context.default_unit);
            if columns.insert(self.regions.add(name)?, column).is_some() {
                errors.add(sheet.line, InputError::new(format!("duplicate column {}", excerpt(name))));
            }
        }
        let width = sheet.headings.len().max(labels + 1);
        for row in rows.iter().filter(|row| !row.cells.iter().all(|cell| is_missing(cell))) {
            let from = self.regions.add(row.cell(labels))?;
            if let Err(reason) = sheet.check_width(row, if sheet.is_space_separated() { width } else { 0 }, width) {
                errors.add(row.line, reason);
            } else if self.entries.get(from).is_some_and(|entries| !entries.is_empty()) {
                errors.add(row.line, InputError::new(format!("duplicate row {}", excerpt(row.cell(labels)))));
            } else {
                columns.iter().for_each(|(to, column)| {
                    _ = self.insert_entry(from, *to, Entry::new(row, column, self.is_one_way))
                });
            }
        }
        errors.into_result(())
    }

    /// Creates a duration column, taking its unit from the heading, then from a title, and defaulting to milliseconds.
    fn column(&mut self, sheet: &mut Sheet<'_>, index: usize, mark: DecimalMark) -> Result<QuantityColumn, FileErrors> {
        // The suffixes of `rtt_min` and `region(s)` are not units.
        if let Some(heading) = sheet.headings.get_mut(index) {
            self.heading_kind = DelayKind::from_text(&heading.text);
            if let Some(kind) = self.heading_kind {
                self.is_one_way = kind.is_one_way;
            }
            let is_plural = heading.text.ends_with("(s)") && ["region", "site", "location"].contains(&&*heading.name);
            let is_second_or_less =
                matches!(heading.parse_unit(Dimension::Time), ParsedUnit::Known(ns) if ns.digits <= 1_000_000_000);
            heading.unit.take_if(|_| is_plural || !is_second_or_less);
        }
        let mut column = sheet.column(index, Dimension::Time, mark)?;
        sheet.inherit_unit(&mut column);
        self.lacks_unit = column.context.default_unit.is_none();
        column.context.default_unit.get_or_insert(Decimal::whole(1_000_000));
        Ok(column)
    }

    /// Stores an entry, and returns the entry that it replaces.
    fn insert_entry(&mut self, from: usize, to: usize, entry: Entry) -> Option<Entry> {
        self.entries.resize(self.entries.len().max(from + 1), Vec::new());
        let row = &mut self.entries[from];
        row.resize(row.len().max(to + 1), None);
        row[to].replace(entry)
    }

    /// Returns the indices of a region's rows and columns. Also matches one word of a label such as
    /// `EU (Paris) eu-west-3`.
    fn region_indices(
        &self,
        name: &str,
        regions: &[String],
        notices: &mut Vec<String>,
    ) -> Result<Vec<usize>, InputError> {
        let mut indices = self.regions.matching_indices(name, regions);
        // A table may have the bare code on one side and a long label on the other.
        let is_code = name.contains(|c: char| c.is_ascii_digit());
        if regions.len() == 1 || !indices.is_empty() && !is_code {
            return Ok(indices);
        }
        let has_name = |label: &str| {
            label.split(|c: char| c.is_whitespace() || "()[],:/".contains(c)).any(|word| names_match(word, name))
        };
        let labels = self.regions.0.iter().filter(|(label, _)| !names_match(label, name) && has_name(label));
        let (rows, columns): (Vec<_>, Vec<_>) =
            labels.partition(|(_, index)| self.entries.get(**index).is_some_and(|row| !row.is_empty()));
        if let ([(first, _), (other, _), ..], _) | (_, [(first, _), (other, _), ..]) = (&rows[..], &columns[..]) {
            let error = InputError::new(format!(
                "region {name:?} is ambiguous: it matches both {} and {}",
                excerpt(first),
                excerpt(other)
            ));
            let hint = "name the region after a word that occurs in only one label, such as its region code";
            return if indices.is_empty() { Err(error.hint(hint)) } else { Ok(indices) };
        }
        for (label, index) in rows.into_iter().chain(columns) {
            if !is_code {
                notices.push(format!("assuming that region {name:?} refers to {}", excerpt(label)));
            }
            indices.push(*index);
        }
        if indices.is_empty() {
            let hint = spelling_hint(name, &mut self.regions.0.keys().map(String::as_str));
            return Err(
                InputError::new(format!("no row or column for the region {name:?}")).hint(escape_control_chars(&hint))
            );
        }
        Ok(indices)
    }

    /// Returns the one-way delays between all pairs of these regions.
    ///
    /// # Errors
    /// The table lacks a region or a pair, or a needed cell is invalid.
    pub fn one_way_delays(&self, regions: &[String]) -> Result<OneWayDelays, FileErrors> {
        let mut indices = Vec::new();
        let mut notices = Vec::new();
        let mut errors = FileErrors::default();
        for name in regions {
            match self.region_indices(name, regions, &mut notices) {
                Ok(found) => indices.push(found),
                Err(error) => errors.add(self.first_line, error),
            }
        }
        errors.clone().into_result(())?;
        let entry = |from: usize, to: usize| {
            let rows = indices[from].iter().filter_map(|from| self.entries.get(*from));
            rows.flat_map(|row| indices[to].iter().filter_map(move |to| row.get(*to)?.as_ref())).next()
        };
        let mut delays = Vec::new();
        let mut mirrored = Vec::new();
        for (from, to) in (0..regions.len())
            .flat_map(|from| (0..regions.len()).filter(move |to| *to != from).map(move |to| (from, to)))
        {
            let line = entry(from, to).map_or(self.first_line, |entry| entry.line);
            let [forward, reverse] =
                [entry(from, to), entry(to, from)].map(|entry| entry.map_or(&Ok(None), |entry| &entry.one_way));
            match (forward, reverse) {
                (Err(reason), _) => errors.add(line, InputError::new(&**reason).field(&regions[to])),
                // Half of a table is often left empty, or filled with zeros.
                (Ok(None), Ok(Some(reverse))) | (Ok(Some(Span::ZERO)), Ok(Some(reverse @ Span(1..)))) => {
                    mirrored.push([&regions[from], &regions[to]]);
                    delays.push((from as u32, to as u32, *reverse));
                }
                (Ok(Some(forward)), _) => delays.push((from as u32, to as u32, *forward)),
                (Ok(None), Ok(None)) if from < to => {
                    let reason =
                        format!("the round-trip time between {:?} and {:?} is missing", regions[from], regions[to]);
                    errors.add(line, InputError::new(reason));
                }
                (Ok(None), _) => {}
            }
        }
        let mirrored = mirrored.first().map(|[from, to]| {
            let count = mirrored.len();
            format!(
                "using the round-trip time of the opposite direction for entries that are missing or 0 ({count} in \
                 total; the first is {from} to {to})"
            )
        });
        let is_tiny = self.lacks_unit
            && delays.iter().map(|(.., span)| span.0).max().is_some_and(|max| (1..500_000).contains(&max));
        let tiny = if is_tiny {
            Some(
                "all round-trip times are below 1 ms; if the values are in seconds, write `s` in the table's \
                 top-left cell"
                    .into(),
            )
        } else {
            None
        };
        errors.into_result(OneWayDelays { delays, notices: notices.into_iter().chain(mirrored).chain(tiny).collect() })
    }
}

impl Entry {
    fn new(row: &TableLine<'_>, column: &QuantityColumn, is_one_way: bool) -> Entry {
        let ns_per_ms = if is_one_way { 1e6 } else { 5e5 };
        let cell = row.cell(column.index);
        let one_way = match Dimension::Time.parse(cell, column.context).map(|ns| ns.shifted(-6).to_f64()) {
            // A day exceeds any real round trip, and is still far from overflowing simulated time.
            Ok(ms) if ms <= 86_400_000.0 => Ok(Some(Span((ms * ns_per_ms).round() as u64))),
            Ok(_) => Err(format!("round-trip time must be at most 1 day, got {}", excerpt(cell)).into()),
            Err(_) if is_missing(cell) => Ok(None),
            Err(error) => Err(column.cell_error(&error, cell).to_string().into()),
        };
        Entry { line: row.line, one_way }
    }
}

/// Finds the column of row labels. Inserts the header's corner cell if it is missing, as in R output and aligned text.
fn label_column(sheet: &mut Sheet<'_>, rows: &[TableLine<'_>]) -> usize {
    let first_rows = &rows[..rows.len().min(8)];
    let first = &sheet.headings[0].text;
    if !first.is_empty()
        && rows.iter().any(|row| names_match(row.cell(0), first))
        && rows.iter().any(|row| row.width() > sheet.headings.len())
    {
        sheet.headings.insert(0, Heading::default());
    }
    let is_region = |cell: &str| {
        !is_missing(cell) && !is_numeric(cell) && sheet.headings.iter().any(|heading| names_match(&heading.text, cell))
    };
    let width = first_rows.iter().map(TableLine::width).max().unwrap_or(0);
    (0..width).find(|column| first_rows.iter().any(|row| is_region(row.cell(*column)))).unwrap_or(0)
}

/// Splits a heading into region and unit. `tokyo (s)` has a unit, but `east_us` is a region name.
fn region_and_unit<'a>(heading: &'a Heading, labels: &[&'a str]) -> (&'a str, Option<Decimal>) {
    let ParsedUnit::Known(unit) = heading.parse_unit(Dimension::Time) else { return (&heading.text, None) };
    let label = |name: &str| labels.iter().copied().find(|label| names_match(label, name));
    // A unit that is not in the heading's text comes from a row of units.
    if Heading::new(&heading.text).unit != heading.unit {
        return (&heading.text, Some(unit));
    }
    match (label(&heading.text), label(&heading.name)) {
        (None, Some(without_unit)) => (without_unit, Some(unit)),
        _ => (&heading.text, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = "ms,east_us,west\neast_us,,80.5\nwest,79,0.3\n";

    /// Returns the one-way delays from east to west and back in microseconds, and the notices.
    fn read(text: &str) -> Result<(Vec<u64>, String), FileErrors> {
        let one_way = RoundTripTable::read(text)
            .and_then(|read| read.value.one_way_delays(&["east_us".into(), "west".into()]))?;
        Ok((one_way.delays.iter().map(|(.., span)| span.0 / 1_000).collect(), one_way.notices.join("\n")))
    }

    #[test]
    fn halves_round_trips_in_every_layout() {
        for text in [
            TABLE,
            "RTT (s);east_us;west\neast_us;-;0,0805\nwest;0,079;n/a\n",
            "Round trips in microseconds\n\n,east_us,west\neast_us,,80500\nwest,79000,\n",
            "Region(s),East US,WEST\neast_us,,80.5 ms\nwest,0.079s,\n",
            "rtt_min,east_us,west,Remarks\neast_us,x,80.5,checked\nwest,79,x,checked\n",
            ",region,east_us,west\n0,east_us,0,80.5\n1,west,79,0\n",
            "west,east_us,ms\n80.5,,east_us\n,79,west\n",
            ",east_us (s),west (s)\neast_us,,0.0805\nwest,0.079,\n",
            ",east_us,west\n,s,s\neast_us,,0.0805\nwest,0.079,\n",
            "        east_us  west\neast_us     0.0  80.5\nwest       79.0   0.0\n",
            "| | east_us | west |\n|---|---|---|\n| east_us | | 80.5 |\n| west | 79 | |\n",
            "from,to,packets,rtt_us\neast_us,west,5,80500\nwest,east_us,5,79000\n",
        ] {
            assert_eq!(read(text), Ok((vec![40_250, 39_500], String::new())), "{text}");
        }
    }

    #[test]
    fn mirrors_triangular_matrix_with_notice() {
        for text in [
            "ms,east_us,west\neast_us,0,79\nwest,0,0\n",
            "ms,east_us,west\neast_us\nwest,79\n",
            "ms,west\neast_us,79\n",
        ] {
            let (delays, notice) = read(text).expect(text);
            assert!(
                delays == [39_500, 39_500]
                    && notice.contains("the opposite direction for entries that are missing or 0 (1 in total"),
                "{text}"
            );
        }
        assert!(
            read(",east_us,west\neast_us,,0.08\nwest,0.08,\n")
                .expect("a table")
                .1
                .contains("if the values are in seconds")
        );
    }

    #[test]
    fn errors_name_line_and_column() {
        let error_for = |from: &str, to: &str| read(&TABLE.replace(from, to)).expect_err(to).render("");
        assert_eq!(error_for("79", "-79"), ":3: east_us: must not be negative (got \"-79\")");
        assert_eq!(
            error_for("0.3", "0.3,7"),
            ":3: this row has 4 cells, but line 1 has 3; put quotes around cells that contain a comma"
        );
        assert_eq!(error_for("west,79", "east_us,79"), ":3: duplicate row \"east_us\"");
        assert_eq!(error_for("west\n", "west,west\n"), ":1: duplicate column \"west\"");
        assert_eq!(error_for("west", "wets"), ":1: no row or column for the region \"west\"; did you mean `wets`?");
        assert_eq!(
            error_for("80.5\nwest,79", "\nwest,"),
            ":2: the round-trip time between \"east_us\" and \"west\" is missing"
        );
        let both = error_for("80.5\nwest,79", "slow\nwest,inf");
        assert_eq!(both, ":2: west: expected a number (got \"slow\")\n:3: east_us: expected a number (got \"inf\")");
    }
}
