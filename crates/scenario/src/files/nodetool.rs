//! Parses the percentiles printed by `nodetool tablehistograms` and `nodetool proxyhistograms`.
//!
//! Columns are identified by their headers, since their order differs between releases.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;

use super::pasted_text::{LineKind, Paste, SourceLine};

/// What the latencies of a table measure.
#[derive(Clone, Debug, PartialEq)]
pub enum HistogramKind {
    /// Whole requests at their coordinator: `proxyhistograms`.
    Requests,
    /// The storage of one replica: `tablehistograms`, with keyspace and table if the text names them.
    Storage(Option<(String, String)>),
}

/// One column of latencies.
#[derive(Clone, Debug, PartialEq)]
pub struct Percentiles {
    /// Fractions strictly between 0 and 1 with their values, both ascending.
    pub points: Vec<(f64, Span)>,
    /// The value in the `Min` row.
    pub min: Option<Span>,
    /// The value in the `Max` row.
    pub max: Option<Span>,
}

/// One table of `nodetool` output.
#[derive(Clone, Debug, PartialEq)]
pub struct Histograms {
    /// The location of the header line.
    pub location: SourceLine,
    /// What the table measures, which depends on the command that printed it.
    pub kind: HistogramKind,
    /// `None` if there were no reads.
    pub read: Option<Percentiles>,
    /// `None` if there were no writes.
    pub write: Option<Percentiles>,
    /// The median size of a partition.
    pub partition_bytes: Option<u64>,
    /// The names of any other columns that have latencies, such as those of range reads.
    pub other_columns: Vec<String>,
}

/// A table row: its fraction (0 for `Min`, 1 for `Max`), its line index and its cells.
struct PercentileRow {
    fraction: f64,
    index: usize,
    cells: Vec<f64>,
}

pub fn read(paste: &mut Paste<'_>) -> Result<Vec<Histograms>, InputError> {
    let mut tables = Vec::new();
    for index in 0..paste.lines.len() {
        let Some(columns) = parse_header(&paste.lines[index].text) else { continue };
        let location = paste.location(index);
        let subject = detect_kind(paste, index, &columns).ok_or_else(|| {
            location.error(
                "cannot tell whether this is proxyhistograms or tablehistograms output; paste all columns, or \
                 include the title line",
            )
        })?;
        let rows = parse_rows(paste, index, columns.len())?;
        let latency_column = |name: &str| match columns.iter().position(|column| column == name) {
            Some(column) => extract_percentiles(paste, &rows, column, name),
            None => Ok(None),
        };
        let size = columns.iter().position(|column| column.ends_with("Size"));
        let median = rows.iter().find(|row| row.fraction == 0.5).zip(size).map(|(row, size)| row.cells[size] as u64);
        let read = latency_column("Read Latency")?;
        let write = latency_column("Write Latency")?;
        let is_other = |(column_index, name): &(usize, String)| {
            !["Read Latency", "Write Latency", "Partition Size", "Cell Count", "SSTables"].contains(&name.as_str())
                && rows.iter().any(|row| row.cells[*column_index] > 0.0)
        };
        let others = columns.into_iter().enumerate().filter(is_other).map(|(_, name)| name).collect();
        tables.push(Histograms {
            location,
            kind: subject,
            read,
            write,
            partition_bytes: median.filter(|bytes| *bytes > 0),
            other_columns: others,
        });
    }
    Ok(tables)
}

/// Returns the column names after `Percentile`, or `None` if `line` is not a header.
fn parse_header(line: &str) -> Option<Vec<String>> {
    let mut words = line.split_whitespace();
    words.next().filter(|first| *first == "Percentile" && line.contains(" Latency"))?;
    // A header with units belongs to a quantile table instead.
    if !words.clone().all(|word| word.bytes().all(|byte| byte.is_ascii_alphabetic())) {
        return None;
    }
    let mut columns = Vec::new();
    let mut name = Vec::new();
    for word in words {
        name.push(word);
        if ["Latency", "Size", "Count", "SSTables"].contains(&word) {
            columns.push(std::mem::take(&mut name).join(" "));
        }
    }
    if !name.is_empty() {
        columns.push(name.join(" "));
    }
    Some(columns)
}

fn detect_kind(paste: &mut Paste<'_>, header: usize, columns: &[String]) -> Option<HistogramKind> {
    let previous_line = paste.lines[..header].iter_mut().rev().find(|line| !line.text.is_empty());
    let mut words: Vec<String> = Vec::new();
    if let Some(line) = previous_line.filter(|line| line.text.contains("histograms")) {
        words = line.text.split_whitespace().map(String::from).collect();
        line.kind = LineKind::Used;
    }
    let command = words.iter().position(|word| word == "tablehistograms" || word == "cfhistograms");
    let table = match command {
        Some(index) => match &words[index + 1..] {
            [keyspace, table] => Some((keyspace.as_str(), table.as_str())),
            [qualified_name] => qualified_name.split_once('.'),
            _ => None,
        },
        None if words.len() == 2 => words[0].split_once('/'),
        None => None,
    };
    if command.is_some() || table.is_some() || columns.iter().any(|column| !column.ends_with("Latency")) {
        return Some(HistogramKind::Storage(table.map(|(keyspace, table)| (keyspace.into(), table.into()))));
    }
    let is_proxy = words.iter().any(|word| word.starts_with("proxy")) || columns.len() > 2;
    is_proxy.then_some(HistogramKind::Requests)
}

fn parse_rows(paste: &mut Paste<'_>, header: usize, width: usize) -> Result<Vec<PercentileRow>, InputError> {
    const MAX_ROWS: usize = 100;
    let mut rows: Vec<PercentileRow> = Vec::new();
    paste.lines[header].kind = LineKind::Used;
    for index in header + 1..paste.lines.len() {
        let words: Vec<&str> = paste.lines[index].text.split_whitespace().collect();
        let error = |reason: &str| paste.location(index).error(reason);
        let fraction = match words.first().copied() {
            None | Some("..." | "…") => None,
            Some(unit) if unit.starts_with('(') && rows.is_empty() => {
                if words.iter().any(|unit| !["(micros)", "(bytes)"].contains(unit)) {
                    return Err(error("unknown unit").allowed("(micros) or (bytes)"));
                }
                None
            }
            Some("Min") => Some(0.0),
            Some("Max") => Some(1.0),
            Some(word) => {
                match word
                    .strip_suffix('%')
                    .and_then(parse_localized_number)
                    .filter(|percent| (0.0..=100.0).contains(percent))
                {
                    Some(percent) => Some(percent_to_fraction(percent)),
                    None if table_continues(paste, index, width) => {
                        return Err(error("invalid percentile row").hint("correct or remove the line"));
                    }
                    None => break,
                }
            }
        };
        if let Some(fraction) = fraction {
            let cells: Option<Vec<f64>> = words[1..].iter().map(|cell| parse_localized_number(cell)).collect();
            let Some(cells) = cells.filter(|cells| cells.len() == width) else {
                let reason = format!("row {} must have {width} numbers, one for each column in the header", words[0]);
                return Err(error(&reason).hint("check whether the row is truncated"));
            };
            if rows.iter().any(|row| row.fraction == fraction) {
                return Err(error(&format!("duplicate row {}", words[0])).hint("paste each table with its header"));
            }
            if rows.len() == MAX_ROWS {
                return Err(error(&format!("the table exceeds the limit of {MAX_ROWS} percentile rows")));
            }
            rows.push(PercentileRow { fraction, index, cells });
        }
        paste.lines[index].kind = LineKind::Used;
    }
    if rows.is_empty() {
        return Err(paste.location(header).error("expected percentile rows after this header"));
    }
    rows.sort_by(|left, right| left.fraction.total_cmp(&right.fraction));
    Ok(rows)
}

/// Returns whether the table continues past the unrecognised line at `index`, that is, whether that line or the next
/// has about as many numbers as a table row.
fn table_continues(paste: &Paste<'_>, index: usize, width: usize) -> bool {
    let lines = paste.lines[index..].iter().filter(|line| !line.text.is_empty()).take(2);
    lines.take_while(|line| parse_header(&line.text).is_none()).any(|line| {
        let is_cell = |word: &&str| parse_localized_number(word).is_some() && (width > 1 || word.contains(['.', ',']));
        line.text.split_whitespace().filter(is_cell).count() >= width - usize::from(width > 2)
            && !line.text.contains(':')
            && is_numeric_row(&line.text)
    })
}

/// Returns whether at least half of the words in a line are numbers.
pub fn is_numeric_row(line: &str) -> bool {
    let (numbers, others): (Vec<&str>, Vec<&str>) =
        line.split_whitespace().partition(|word| parse_localized_number(word).is_some());
    numbers.len() >= others.len().max(1)
}

fn extract_percentiles(
    paste: &Paste<'_>,
    rows: &[PercentileRow],
    column: usize,
    name: &str,
) -> Result<Option<Percentiles>, InputError> {
    const HOUR_US: f64 = 3.6e9;
    let mut result = Percentiles { points: Vec::new(), min: None, max: None };
    // A column without data has zeros or NaN.
    for row in rows.iter().filter(|row| row.cells[column] != 0.0 && !row.cells[column].is_nan()) {
        let error = |reason: &str| paste.location(row.index).error(reason).field(name);
        if !(0.001..=HOUR_US).contains(&row.cells[column]) {
            return Err(error("invalid latency").allowed("a number of microseconds, up to 1 hour"));
        }
        let value = Span((row.cells[column] * 1e3).round() as u64);
        match row.fraction {
            0.0 => result.min = Some(value),
            1.0 => result.max = Some(value),
            _ if result.points.last().is_some_and(|(_, previous)| *previous > value) => {
                return Err(error("latency is lower than at the previous percentile"));
            }
            fraction => result.points.push((fraction, value)),
        }
    }
    let (Some(&(_, first)), Some(&(_, last))) = (result.points.first(), result.points.last()) else { return Ok(None) };
    // Percentiles are bucket edges, so they may lie outside the minimum and maximum.
    Ok(Some(Percentiles {
        min: result.min.map(|min| min.min(first)),
        max: result.max.map(|max| max.max(last)),
        ..result
    }))
}

/// Parses a number as `nodetool` prints it, with a decimal comma in some locales.
pub fn parse_localized_number(word: &str) -> Option<f64> {
    word.replace(',', ".").parse().ok()
}

/// Converts a percentage to a fraction, rounding so that 99.9 % is exactly 0.999.
pub fn percent_to_fraction(percent: f64) -> f64 {
    (percent * 1e6).round() / 1e8
}

/// Parses the percentile tables in `text`, and ignores everything else.
pub(crate) fn read_histograms(file: &str, text: &str) -> Result<Vec<Histograms>, InputError> {
    // Look for the header word before building a `Paste`: the text may be a long table of raw samples, which would
    // exceed the line limit of a `Paste`.
    if text.contains("Percentile") { read(&mut Paste::new(file, text)?) } else { Ok(Vec::new()) }
}
