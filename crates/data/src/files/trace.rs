//! Parses workload traces: a header, followed by one row per operation in chronological order.

use std::sync::Arc;

use dynamo_sim_core::kernel::{NameSet, Span};
use dynamo_sim_core::version::VALUE_BYTES_MAX;
use dynamo_sim_core::workload::{OperationKind, TraceRow};

use super::cell_escape::decode_key_cell;
use super::dates::{self, DateOrder};
use super::heading::Heading;
use super::sheet::{QuantityColumn, Sheet, is_missing, no_rows_error};
use super::table::{MAX_LINES, TableLine};
use super::trace_timing::TraceTiming;
use super::{FileErrors, Parsed, whole_seconds};
use crate::decimal::Decimal;
use crate::input_error::InputError;
use crate::quantity::{self, DecimalMark, Dimension, ParsedUnit, QuantityError, normalize_ascii};
use crate::suggestions::spelling_hint;
use crate::text::{escape_control_chars, excerpt};

/// A parsed trace of operations.
#[derive(Clone, Debug, PartialEq, Default)]
#[non_exhaustive]
pub struct Trace {
    /// The operations, shared by all runs.
    pub rows: Arc<Vec<TraceRow>>,
    /// The key names in order of first appearance. Rows refer to them by index.
    pub keys: Arc<NameSet>,
    /// The number of distinct clients; `None` without a column `client`.
    pub clients: Option<u32>,
    /// Whether the times seem to be truncated to seconds.
    pub has_truncated_times: bool,
    /// Whether the trace has a time column. Without one, every row is at time zero.
    pub has_times: bool,
    /// Cached copies of the rows, with the timings that client groups have asked for.
    pub(super) retimed_rows: Vec<(TraceTiming, Arc<Vec<TraceRow>>)>,
}

/// The accepted names for each column, in order of preference. Only `op` and `key` are required.
const COLUMNS: [&[&str]; 6] = [
    &[
        "at",
        "time",
        "timestamp",
        "time_stamp",
        "ts",
        "t",
        "datetime",
        "date_time",
        "start",
        "start_time",
        "date",
        OP_TIME,
    ],
    &["op", "operation", "command", "cmd", "method", "action", "type"],
    &["key", "object", "item", "id", "anonymized_key"],
    &["size", "value_size"],
    &["client", "client_id"],
    &["op_count"],
];

/// The time column in CacheLib's traces, in seconds.
const OP_TIME: &str = "op_time";

/// Column names for which small unitless numbers are read as seconds, as in Twitter's cache traces.
const TIMESTAMP_NAMES: [&str; 3] = ["timestamp", "time_stamp", "ts"];

/// The columns of Twitter's cache traces, which are published without a header.
const TWITTER_COLUMNS: [&str; 7] = ["at_s", "key", "key_size", "size_bytes", "client", "op", "ttl"];

/// The accepted operation names, including those of other stores.
const OPERATIONS: [(&str, OperationKind); 22] = [
    ("get", OperationKind::Get),
    ("put", OperationKind::Put),
    ("update", OperationKind::Update),
    ("remove", OperationKind::Remove),
    ("delete", OperationKind::Delete),
    ("read", OperationKind::Get),
    ("write", OperationKind::Put),
    ("set", OperationKind::Put),
    ("insert", OperationKind::Put),
    ("del", OperationKind::Delete),
    ("r", OperationKind::Get),
    ("w", OperationKind::Put),
    // Memcached commands. The read before a `cas` has its own row.
    ("gets", OperationKind::Get),
    ("get_lease", OperationKind::Get),
    ("set_lease", OperationKind::Put),
    ("add", OperationKind::Put),
    ("replace", OperationKind::Put),
    ("cas", OperationKind::Put),
    ("append", OperationKind::Update),
    ("prepend", OperationKind::Update),
    ("incr", OperationKind::Update),
    ("decr", OperationKind::Update),
];

/// Unix times from 2010 to 2039, in seconds.
const UNIX_TIMES: std::ops::Range<u128> = 1_262_304_000..2_208_988_800;

/// Parses the rows of a trace, and numbers the keys and clients seen so far.
struct RowParser {
    /// The file's name of each column, for errors.
    names: Vec<String>,
    at: Option<QuantityColumn>,
    /// The column of dates, if `at` holds only the time of day.
    date: Option<usize>,
    date_order: DateOrder,
    op: usize,
    key: usize,
    size: Option<QuantityColumn>,
    client: Option<usize>,
    op_count: Option<usize>,
    keys: NameSet,
    clients: NameSet,
}

impl Trace {
    pub fn read(text: &str) -> Result<Parsed<Trace>, FileErrors> {
        let mut sheet = sheet(text)?;
        let mut parser = RowParser::new(&mut sheet)?;
        // A key may begin with `#`. A time, an operation and a size cannot.
        let may_look_like_comment =
            parser.op != 0 && [parser.at, parser.size].iter().flatten().all(|column| column.index != 0);
        let mut rows = Vec::<TraceRow>::new();
        let mut errors = FileErrors::default();
        let mut comment_like_line = None;
        for row in sheet.rows_and_comments().filter(|row| may_look_like_comment || !row.is_comment()) {
            let width = sheet.headings.len();
            match sheet.check_width(&row, width, width).and_then(|()| parser.row(&row)) {
                Ok((_, repeats)) if repeats > MAX_LINES - rows.len() => {
                    return Err(InputError::over_limit(MAX_LINES, "operations").on_line(row.line).into());
                }
                Ok((parsed, repeats)) => {
                    if let Some(at) = parser.at
                        && rows.last().is_some_and(|last| last.at > parsed.at)
                    {
                        let error =
                            InputError::new("rows are not in chronological order").field(&parser.names[at.index]);
                        errors.add(row.line, error.got(excerpt(row.cell(at.index))).hint("sort them by time"));
                    }
                    comment_like_line = comment_like_line.or(row.is_comment().then_some(row.line));
                    rows.extend(std::iter::repeat_n(parsed, repeats));
                }
                Err(_) if row.is_comment() => {}
                Err(reason) => errors.add(row.line, reason),
            }
        }
        errors.into_result(())?;
        if rows.is_empty() {
            return Err(no_rows_error());
        }
        sheet.notices.extend(
            comment_like_line.map(|line| format!("line {line} looks like a comment, but is treated as an operation")),
        );
        rows.shrink_to_fit();
        let keys = Arc::new(parser.keys);
        let clients = parser.client.map(|_| parser.clients.len() as u32);
        let has_times = parser.at.is_some();
        let has_truncated_times = has_times && whole_seconds::has_truncated_times(&rows);
        let trace =
            Trace { rows: Arc::new(rows), keys, clients, has_truncated_times, has_times, retimed_rows: Vec::new() };
        Ok(Parsed { value: trace, notices: sheet.notices })
    }
}

fn sheet(text: &str) -> Result<Sheet<'_>, FileErrors> {
    let score = |headings: &[Heading]| (0..3).filter(|kind| !matching_columns(headings, *kind).is_empty()).count();
    let named = Sheet::parse_with_header(text, score)?;
    if score(&named.headings) == 3 {
        return Ok(named);
    }
    let is_twitter_row = |row: &TableLine<'_>| {
        [0, 2, 3, 6].iter().all(|index| row.cell(*index).parse::<u64>().is_ok()) && operation(row.cell(5)).is_some()
    };
    let Some(mut sheet) = Sheet::parse_headerless(text, &TWITTER_COLUMNS, is_twitter_row) else { return Ok(named) };
    sheet.notices.push(format!(
        "the file has no header, so it is treated as a Twitter cache trace with the columns {}",
        TWITTER_COLUMNS.join(",")
    ));
    Ok(sheet)
}

fn operation(word: &str) -> Option<OperationKind> {
    OPERATIONS.iter().find(|(known, _)| word.eq_ignore_ascii_case(known)).map(|(_, operation)| *operation)
}

/// Returns the columns that match entry `kind` of [`COLUMNS`], using the first of its names that occurs.
fn matching_columns(headings: &[Heading], kind: usize) -> Vec<usize> {
    let dimension = [Some(Dimension::Time), None, None, Some(Dimension::Size), None, None][kind];
    let fits = |heading: &Heading| {
        heading.unit.is_none()
            || dimension.is_some_and(|dimension| heading.parse_unit(dimension) != ParsedUnit::Unknown)
    };
    let named = |name: &str, is_strict: bool| -> Vec<usize> {
        (0..headings.len())
            .filter(|index| headings[*index].name == name && (!is_strict || fits(&headings[*index])))
            .collect()
    };
    // A required column may have a remark in brackets: `time (UTC)`.
    let found = COLUMNS[kind].iter().flat_map(|name| [named(name, true), named(name, kind >= 3)]);
    found.into_iter().find(|columns| !columns.is_empty()).unwrap_or_default()
}

/// Returns the sheet index of each entry in [`COLUMNS`]. Adds notices for guessed and ignored columns.
fn column_indices(sheet: &mut Sheet<'_>) -> Result<[Option<usize>; COLUMNS.len()], InputError> {
    let found: [Vec<usize>; COLUMNS.len()] = std::array::from_fn(|kind| matching_columns(&sheet.headings, kind));
    if found.iter().all(Vec::is_empty) {
        let names = COLUMNS.map(|names| names[0])[..5].join(",");
        return Err(InputError::new(format!("the first row must contain the column names ({names})")));
    }
    for (kind, columns) in found.iter().enumerate() {
        let name = COLUMNS[kind][0];
        match columns[..] {
            [] if matches!(name, "op" | "key") => {
                let hint = spelling_hint(name, &mut sheet.headings.iter().map(|heading| heading.text.as_str()));
                let error = InputError::new(format!("missing column {name:?}"));
                return Err(error.hint(escape_control_chars(&hint.replace("known:", "found:"))));
            }
            [index] if sheet.headings[index].name != name => {
                sheet.notices.push(format!("using column {} as {name:?}", excerpt(&sheet.headings[index].text)));
            }
            [_, _, ..] => return Err(InputError::new(format!("duplicate column {name:?}"))),
            _ => {}
        }
    }
    let column_indices = found.map(|columns| columns.first().copied());
    let date = date_column(sheet, column_indices[0]);
    let unused = sheet.headings.iter().zip(0..).filter(|(heading, index)| {
        !heading.text.is_empty() && !column_indices.contains(&Some(*index)) && date != Some(*index)
    });
    let unused: Vec<String> = unused.map(|(heading, _)| excerpt(&heading.text)).collect();
    match &unused[..] {
        [] => {}
        [only] => sheet.notices.push(format!("ignoring column {only}")),
        many => sheet.notices.push(format!("ignoring columns {}", many.join(", "))),
    }
    Ok(column_indices)
}

/// Returns the column of dates that goes with a column `at` of times of day.
fn date_column(sheet: &Sheet<'_>, at: Option<usize>) -> Option<usize> {
    let first = sheet.rows().next()?;
    let has_date = |cell: &str| {
        dates::parse_timestamp(&normalize_ascii(cell), DateOrder::Unknown).is_some()
            || dates::parse_timestamp(&normalize_ascii(cell), DateOrder::MonthFirst).is_some()
    };
    let time = first.cell(at?);
    let date = sheet.headings.iter().position(|heading| matches!(&*heading.name, "date" | "day"))?;
    (time.contains(':') && !has_date(time) && has_date(first.cell(date))).then_some(date)
}

/// Creates the time column. If the heading has no unit, infers one from the magnitude of the values or the column name.
fn time_column(sheet: &mut Sheet<'_>, index: usize, mark: DecimalMark) -> Result<QuantityColumn, FileErrors> {
    let mut column = sheet.column(index, Dimension::Time, mark)?;
    if column.context.default_unit.is_some() {
        return Ok(column);
    }
    let parse_unitless = |row: &TableLine<'_>| quantity::parse_number(row.cell(index), column.context).ok();
    let first = sheet.rows().find_map(|row| parse_unitless(&row));
    // Zero needs no unit, so check the first non-zero value.
    let after_zero = sheet.rows().find(|row| parse_unitless(row).is_none_or(|time| time.digits > 0));
    let without_unit = after_zero.and_then(|row| Some((parse_unitless(&row)?, row)));
    let units = [("seconds", 9), ("milliseconds", 6), ("microseconds", 3), ("nanoseconds", 0)];
    let is_unix_time =
        |(_, power): &(&str, i32)| first.is_some_and(|first| UNIX_TIMES.contains(&first.shifted(power - 9).floor()));
    if let Some((name, power)) = units.into_iter().find(is_unix_time) {
        column.context.default_unit = Some(Decimal::whole(1).shifted(power));
        sheet.notices.push(format!("timestamps have no unit; assuming Unix time in {name}"));
    } else if first.is_some() && sheet.headings[index].name == OP_TIME {
        column.context.default_unit = Some(Decimal::whole(1).shifted(9));
        sheet.notices.push("timestamps have no unit; assuming seconds, as in CacheLib logs".into());
    } else if let Some((time, row)) = without_unit {
        let Heading { name, unit, .. } = &sheet.headings[index];
        if !TIMESTAMP_NAMES.contains(&name.as_str()) || unit.is_some() || time.floor() >= UNIX_TIMES.start {
            return Err(column
                .cell_error(&QuantityError::MissingUnit, row.cell(index))
                .field(name)
                .on_line(row.line)
                .into());
        }
        column.context.default_unit = Some(Decimal::whole(1).shifted(9));
        sheet.notices.push(format!(
            "timestamps have no unit; assuming seconds (for another unit, use a column name such as `{name}_ms`)"
        ));
    }
    Ok(column)
}

impl RowParser {
    fn new(sheet: &mut Sheet<'_>) -> Result<RowParser, FileErrors> {
        let column_indices = column_indices(sheet).map_err(|error| error.on_line(sheet.line))?;
        let [at, Some(op), Some(key), size, client, op_count] = column_indices else {
            unreachable!("`op` and `key` are required")
        };
        if key != 0 && client != Some(0) {
            sheet.skip_summaries();
        }
        let mark = sheet.detect_decimal_mark(&at.into_iter().chain(size).collect::<Vec<_>>());
        let at = at.map(|at| time_column(sheet, at, mark)).transpose()?;
        let mut size = size.map(|size| sheet.column(size, Dimension::Size, mark)).transpose()?;
        if let Some(size) = size.as_mut().filter(|size| size.context.default_unit.is_none()) {
            let is_bare = |row: TableLine<'_>| {
                quantity::parse_number(row.cell(size.index), size.context).is_ok_and(|number| number.digits > 0)
            };
            if sheet.rows().any(is_bare) {
                sheet.notices.push("sizes have no unit; assuming bytes".into());
            }
            size.context.default_unit = Some(Decimal::whole(1));
        }
        let at_index = at.map(|at| at.index);
        let date = date_column(sheet, at_index);
        let date_order = DateOrder::infer(sheet.rows().map_while(|row| Some(row.cell(date.or(at_index)?).to_string())));
        let names = sheet.headings.iter().map(|heading| heading.name.clone()).collect();
        Ok(RowParser {
            names,
            at,
            date,
            date_order,
            op,
            key,
            size,
            client,
            op_count,
            keys: NameSet::default(),
            clients: NameSet::default(),
        })
    }

    fn time(&self, row: &TableLine<'_>) -> Result<u64, InputError> {
        let Some(at) = &self.at else { return Ok(0) };
        let cell = row.cell(at.index);
        if let Some(date) = self.date {
            let text = format!("{} {}", row.cell(date), cell);
            let not_a_date = || Err(InputError::new("expected a date").got(excerpt(row.cell(date))));
            let time = dates::parse_timestamp(&normalize_ascii(&text), self.date_order).unwrap_or_else(not_a_date);
            return time.map_err(|error| error.field(&self.names[date]));
        }
        let is_date = |cell: &str| cell.len() >= 8 && !cell.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        let date = if is_date(cell) { dates::parse_timestamp(&normalize_ascii(cell), self.date_order) } else { None };
        date.unwrap_or_else(|| at.parse_required_amount(row)).map_err(|error| error.field(&self.names[at.index]))
    }

    /// Parses a row into its operation and its repeat count.
    fn row(&mut self, row: &TableLine<'_>) -> Result<(TraceRow, usize), InputError> {
        let at = Span(self.time(row)?);
        let word = normalize_ascii(row.cell(self.op));
        let Some(operation) = operation(&word) else {
            let error = InputError::new(format!("unknown operation {}", excerpt(&word))).field(&self.names[self.op]);
            // One-letter words are not suggested, because any letter is one edit away from them.
            let words = OPERATIONS.iter().map(|(word, _)| *word).filter(|word| word.len() > 1);
            return Err(if is_missing(&word) { error } else { error.suggest(&word, words) });
        };
        let size = self.size.map(|size| size.parse_amount(row).map_err(|error| error.field(&self.names[size.index])));
        let size = size.transpose()?.flatten().map(|size| size.min(VALUE_BYTES_MAX) as u32);
        for column in [Some(self.key), self.client].into_iter().flatten() {
            if row.cell(column).is_empty() {
                return Err(InputError::new("must not be empty").field(&self.names[column]));
            }
        }
        let repeats = self.op_count.map_or(Ok(1), |column| operation_count(row.cell(column)))?;
        let key = self.keys.insert(&decode_key_cell(row.cell(self.key)));
        let client = self.client.map(|client| self.clients.insert(row.cell(client)));
        Ok((TraceRow { at, key, client, size, operation }, repeats))
    }
}

fn operation_count(cell: &str) -> Result<usize, InputError> {
    let error = || InputError::new("invalid count").field("op_count").got(excerpt(cell)).allowed("a positive integer");
    quantity::parse_unambiguous_count(cell).filter(|count| *count > 0).ok_or_else(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(at: u64, operation: OperationKind, key: u32, size: Option<u32>, client: Option<u32>) -> TraceRow {
        TraceRow { at: Span::from_us(at), key, client, size, operation }
    }

    #[test]
    fn parses_common_trace_layouts() {
        let rows = [row(0, OperationKind::Get, 0, None, None), row(5_500, OperationKind::Put, 1, Some(2_000), None)];
        for text in [
            "at,op,key,size\n0s,get,a,\n5.5ms,put,b,2kB\n",
            "AT_MS, OP, KEY, SIZE_KB\n0, GET, \"a\", -\n#1,get,c,\n5.5, PUT, b, 2\n",
            "Export, May\n\nTime (s);Operation;Key;Size\n0;read;a;NaN\n0,0055;write;b;2000\nTotal;;;2000\n",
            "# at_us op key size_bytes\n0 get a -\n5.5e3 put b 2e3\n",
            "#,at,op,key,size,\n,ms,,,kB\n1,0,get,a,,\n2,5.5,put,b,2,\n,,,,\n",
            "key\tat\top\tsize\na\t00:00:00\tget\t\n# a remark\nb\t00:00:00.0055\tput\t2 KB\n",
        ] {
            let trace = Trace::read(text).unwrap_or_else(|errors| panic!("{text}: {errors:?}")).value;
            assert_eq!(
                (&trace.rows[..], Vec::from_iter(trace.keys.iter()), trace.clients),
                (&rows[..], vec!["a", "b"], None),
                "{text}"
            );
        }
        assert!(size_of::<TraceRow>() <= 32, "a million rows take 32 MB");
    }

    #[test]
    fn accepts_units_reordered_columns_and_operation_aliases() {
        let text = "client,at_ms,Key,host,size_bytes,op\r\nx,0.5,a,h1,,READ\r\n#y,1,\"b,c\",h1,1024.0,Set\r\nx,1e1,a,h2,7,insert\r\n";
        let Parsed { value: trace, notices } = Trace::read(text).expect("a trace");
        let rows = [
            row(500, OperationKind::Get, 0, None, Some(0)),
            row(1_000, OperationKind::Put, 1, Some(1_024), Some(1)),
            row(10_000, OperationKind::Put, 0, Some(7), Some(0)),
        ];
        assert_eq!((&trace.rows[..], trace.clients, trace.keys.get(1)), (&rows[..], Some(2), Some("b,c")));
        assert_eq!(
            notices,
            ["ignoring column \"host\"", "line 3 looks like a comment, but is treated as an operation"]
        );
    }

    #[test]
    fn infers_unix_time_unit_from_magnitude() {
        for at in ["1777629600.25", "1777629600250", "1777629600250000", "1777629600250000000"] {
            let read = Trace::read(&format!("timestamp,op,key\n{at},get,a\n")).expect(at);
            assert_eq!(read.value.rows[0].at, Span(1_777_629_600_250_000_000));
            assert!(read.notices[1].contains("assuming Unix time"), "{:?}", read.notices);
        }
    }

    #[test]
    fn errors_name_line_and_column() {
        let error_for = |text: &str| Trace::read(text).expect_err(text).render("");
        assert_eq!(error_for("at,opp,key,size\n"), ":1: missing column \"op\"; did you mean `opp`?");
        assert_eq!(error_for("0s,get,a,\n"), ":1: the first row must contain the column names (at,op,key,size,client)");
        assert_eq!(error_for("at,op,key,at_ms\n"), ":1: duplicate column \"at\"");
        assert_eq!(error_for("at,op,key,size\n1s,get,a\n"), ":2: this row has 3 cells, but line 1 has 4");
        assert!(error_for("at,op,key,size\n5,get,a,\n").starts_with(":2: at: \"5\" has no unit"));
        assert_eq!(error_for("at_s,op,key\n-5,get,a\n"), ":2: at: must not be negative (got \"-5\")");
        let unordered = ":3: at: rows are not in chronological order (got \"1s\"); sort them by time";
        assert_eq!(error_for("at,op,key,size\n2s,get,a,\n1s,get,a,\n"), unordered);
        assert_eq!(
            error_for("at,op,key,size\n1s,gett,a,\n"),
            ":2: op: unknown operation \"gett\"; did you mean `get`?"
        );
        assert!(error_for("at,op,key,size_K\n1s,put,a,2\n").ends_with("is ambiguous; write \"kB\" or \"KiB\""));
        assert!(error_for("at,op,key,size\n\n1s,get,\"a,\n2s,get,a,\n").starts_with(":3: unclosed quote"));
        assert_eq!(error_for("at,op,key,client\n1s,get,a,\n"), ":2: client: must not be empty");
        assert_eq!(error_for("at,op,key,size\n"), ": the file has no data rows");
        // A single row with too late a time must not cause errors in all rows after it.
        let all = error_for("at_s,op,key\n1,gett,a\n9,get,a\n2,get,a\n3,get,\n4,get,a\n");
        assert_eq!(all.lines().map(|line| &line[..6]).collect::<Vec<_>>(), [":2: op", ":4: at", ":5: ke"]);
    }
}
