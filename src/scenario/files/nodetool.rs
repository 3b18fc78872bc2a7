//! The percentiles of `nodetool tablehistograms` and `nodetool proxyhistograms`.
//!
//! Columns are found by their headers, since releases order them differently.

use super::paste::{Paste, Role, SourceLine};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;

/// What the latencies of a table measure.
#[derive(Clone, Debug, PartialEq)]
pub enum Subject {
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
    /// The row `Min`.
    pub min: Option<Span>,
    /// The row `Max`.
    pub max: Option<Span>,
}

/// One printed table.
#[derive(Clone, Debug, PartialEq)]
pub struct Histograms {
    /// The location of the header line.
    pub place: SourceLine,
    /// Which command printed it.
    pub subject: Subject,
    /// `None` if there were no reads.
    pub read: Option<Percentiles>,
    /// `None` if there were no writes.
    pub write: Option<Percentiles>,
    /// The median size of a partition.
    pub partition_bytes: Option<u64>,
    /// The other columns that have latencies, such as those of range reads.
    pub others: Vec<String>,
}

/// A fraction, which is 0 for `Min` and 1 for `Max`, with the line and the cells of its row.
struct PercentileRow {
    fraction: f64,
    index: usize,
    cells: Vec<f64>,
}

pub fn read(paste: &mut Paste<'_>) -> Result<Vec<Histograms>, InputError> {
    let mut found = Vec::new();
    for index in 0..paste.lines.len() {
        let Some(columns) = columns(&paste.lines[index].text) else { continue };
        let place = paste.place(index);
        let subject = subject(paste, index, &columns).ok_or_else(|| {
            place.error("is this proxyhistograms or tablehistograms? Paste all columns, or the title above them")
        })?;
        let rows = rows(paste, index, columns.len())?;
        let of = |name: &str| match columns.iter().position(|column| column == name) {
            Some(column) => percentiles(paste, &rows, column, name),
            None => Ok(None),
        };
        let size = columns.iter().position(|column| column.ends_with("Size"));
        let median = rows.iter().find(|row| row.fraction == 0.5).zip(size).map(|(row, size)| row.cells[size] as u64);
        let read = of("Read Latency")?;
        let write = of("Write Latency")?;
        let is_other = |(at, name): &(usize, String)| {
            !["Read Latency", "Write Latency", "Partition Size", "Cell Count", "SSTables"].contains(&name.as_str())
                && rows.iter().any(|row| row.cells[*at] > 0.0)
        };
        let others = columns.into_iter().enumerate().filter(is_other).map(|(_, name)| name).collect();
        found.push(Histograms {
            place,
            subject,
            read,
            write,
            partition_bytes: median.filter(|bytes| *bytes > 0),
            others,
        });
    }
    Ok(found)
}

/// The names of the columns after `Percentile`, if this line is a header.
fn columns(line: &str) -> Option<Vec<String>> {
    let mut words = line.split_whitespace();
    words.next().filter(|first| *first == "Percentile" && line.contains(" Latency"))?;
    // The header of a table of quantiles has units.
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

fn subject(paste: &mut Paste<'_>, header: usize, columns: &[String]) -> Option<Subject> {
    let above = paste.lines[..header].iter_mut().rev().find(|line| !line.text.is_empty());
    let mut words: Vec<String> = Vec::new();
    if let Some(line) = above.filter(|line| line.text.contains("histograms")) {
        words = line.text.split_whitespace().map(String::from).collect();
        line.role = Role::Used;
    }
    let command = words.iter().position(|word| word == "tablehistograms" || word == "cfhistograms");
    let table = match command {
        Some(at) => match &words[at + 1..] {
            [keyspace, table] => Some((keyspace.as_str(), table.as_str())),
            [both] => both.split_once('.'),
            _ => None,
        },
        None if words.len() == 2 => words[0].split_once('/'),
        None => None,
    };
    if command.is_some() || table.is_some() || columns.iter().any(|column| !column.ends_with("Latency")) {
        return Some(Subject::Storage(table.map(|(keyspace, table)| (keyspace.into(), table.into()))));
    }
    let is_proxy = words.iter().any(|word| word.starts_with("proxy")) || columns.len() > 2;
    is_proxy.then_some(Subject::Requests)
}

fn rows(paste: &mut Paste<'_>, header: usize, width: usize) -> Result<Vec<PercentileRow>, InputError> {
    const ROWS_MAX: usize = 100;
    let mut rows: Vec<PercentileRow> = Vec::new();
    paste.lines[header].role = Role::Used;
    for index in header + 1..paste.lines.len() {
        let words: Vec<&str> = paste.lines[index].text.split_whitespace().collect();
        let wrong = |reason: &str| paste.place(index).error(reason);
        let fraction = match words.first().copied() {
            None | Some("..." | "…") => None,
            Some(unit) if unit.starts_with('(') && rows.is_empty() => {
                if words.iter().any(|unit| !["(micros)", "(bytes)"].contains(unit)) {
                    return Err(wrong("an unknown unit").allowed("(micros) and (bytes)"));
                }
                None
            }
            Some("Min") => Some(0.0),
            Some("Max") => Some(1.0),
            Some(word) => {
                match word.strip_suffix('%').and_then(number).filter(|percent| (0.0..=100.0).contains(percent)) {
                    Some(percent) => Some(from_percent(percent)),
                    None if goes_on(paste, index, width) => {
                        return Err(wrong("not a row of percentiles").hint("correct or remove the line"));
                    }
                    None => break,
                }
            }
        };
        if let Some(fraction) = fraction {
            let cells: Option<Vec<f64>> = words[1..].iter().map(|cell| number(cell)).collect();
            let Some(cells) = cells.filter(|cells| cells.len() == width) else {
                let reason = format!("the row {} needs {width} numbers, as the header has columns", words[0]);
                return Err(wrong(&reason).hint("is it cut?"));
            };
            if rows.iter().any(|row| row.fraction == fraction) {
                return Err(wrong(&format!("a second row {}", words[0])).hint("paste each table with its header"));
            }
            if rows.len() == ROWS_MAX {
                return Err(wrong(&format!("more than {ROWS_MAX} rows of percentiles")));
            }
            rows.push(PercentileRow { fraction, index, cells });
        }
        paste.lines[index].role = Role::Used;
    }
    if rows.is_empty() {
        return Err(paste.place(header).error("no rows of percentiles follow this header"));
    }
    sort::by(&mut rows, |left, right| left.fraction.total_cmp(&right.fraction));
    Ok(rows)
}

/// Whether the table continues past an unrecognised line, because that line or the next ends in the numbers of a row.
fn goes_on(paste: &Paste<'_>, index: usize, width: usize) -> bool {
    let lines = paste.lines[index..].iter().filter(|line| !line.text.is_empty()).take(2);
    lines.take_while(|line| columns(&line.text).is_none()).any(|line| {
        let is_cell = |word: &&str| number(word).is_some() && (width > 1 || word.contains(['.', ',']));
        line.text.split_whitespace().filter(is_cell).count() >= width - usize::from(width > 2)
            && !line.text.contains(':')
            && is_row(&line.text)
    })
}

/// Whether most words of a line are numbers.
pub fn is_row(line: &str) -> bool {
    let (numbers, others): (Vec<&str>, Vec<&str>) = line.split_whitespace().partition(|word| number(word).is_some());
    numbers.len() >= others.len().max(1)
}

fn percentiles(
    paste: &Paste<'_>,
    rows: &[PercentileRow],
    column: usize,
    name: &str,
) -> Result<Option<Percentiles>, InputError> {
    const HOUR_US: f64 = 3.6e9;
    let mut found = Percentiles { points: Vec::new(), min: None, max: None };
    // A column without data has zeros or NaN.
    for row in rows.iter().filter(|row| row.cells[column] != 0.0 && !row.cells[column].is_nan()) {
        let wrong = |reason: &str| paste.place(row.index).error(reason).field(name);
        if !(0.001..=HOUR_US).contains(&row.cells[column]) {
            return Err(wrong("not a latency").allowed("microseconds, at most an hour"));
        }
        let value = Span((row.cells[column] * 1e3).round() as u64);
        match row.fraction {
            0.0 => found.min = Some(value),
            1.0 => found.max = Some(value),
            _ if found.points.last().is_some_and(|(_, before)| *before > value) => {
                return Err(wrong("less than the percentile before it"));
            }
            fraction => found.points.push((fraction, value)),
        }
    }
    let (Some(&(_, first)), Some(&(_, last))) = (found.points.first(), found.points.last()) else { return Ok(None) };
    // Percentiles are edges of buckets, so they may lie beyond the extremes.
    Ok(Some(Percentiles { min: found.min.map(|min| min.min(first)), max: found.max.map(|max| max.max(last)), ..found }))
}

/// A number as `nodetool` prints it, with a decimal comma in some locales.
pub fn number(word: &str) -> Option<f64> {
    word.replace(',', ".").parse().ok()
}

/// Without the rounding 99.9 % would not be 0.999.
pub fn from_percent(percent: f64) -> f64 {
    (percent * 1e6).round() / 1e8
}

/// Only the tables of percentiles in a text.
pub fn read_histograms(file: &str, text: &str) -> Result<Vec<Histograms>, InputError> {
    // The quick test comes first because a table of samples may exceed the line limit of a `Paste`.
    if text.contains("Percentile") { read(&mut Paste::new(file, text)?) } else { Ok(Vec::new()) }
}
