//! Reads latency series from a table. The table may hold raw samples, one quantile per row, or one percentile per
//! column.

mod detection;
mod ignored_errors;
mod levels;
mod means;
mod rows;

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_core::workload::OpKind;
pub use levels::Quorums;

use super::column_role::{ColumnContent, ColumnRole, is_one_of};
use super::keywords::{normalize_level, op_kind_name, parse_op_kind, ycsb_name_in_heading};
use super::load_generators::{self, LoadGenerator};
use super::series::Resolution;
use crate::files::heading::Heading;
use crate::files::quantile_labels::{QUANTILE_HEADINGS, parse_quantile};
use crate::files::sheet::{QuantityColumn, Sheet, is_missing, is_numeric, is_summary};
use crate::files::table::TableLine;
use crate::files::{FileErrors, Parsed};
use crate::input_error::InputError;
use crate::quantity::{self, DecimalMark, Dimension, ParseContext, QuantityError};
use crate::text::excerpt;

/// The values that were read for one latency series.
#[derive(Default)]
pub struct RawSeries {
    pub kind: Option<OpKind>,
    /// Whether `kind` comes from one of YCSB's names, among which only READ-MODIFY-WRITE is an update.
    pub has_ycsb_name: bool,
    pub client: Option<String>,
    pub level: Option<String>,
    pub quorums: Quorums,
    pub samples: Vec<Span>,
    pub quantiles: Vec<QuantileRow>,
    pub mean: Option<Span>,
    pub resolution: Resolution,
    pub count: Option<u64>,
    /// An upper bound on the number of requests behind each quantile, used if `count` is unknown.
    pub max_count: Option<u64>,
    /// The fraction of requests that failed, whether or not the quantiles include them.
    pub failure_rate: f64,
    /// Whether the latencies are known to cover only successful requests.
    pub omits_failures: bool,
    /// The fraction of requests that may have failed or queued behind failures, if the tool cannot distinguish them.
    pub possible_failure_rate: f64,
    /// Warnings that requests may have failed.
    pub failure_warnings: Vec<String>,
    /// The latencies of failed requests, which `samples` excludes. `Span::MAX` marks a missing latency.
    pub failed_samples: Vec<Span>,
    /// Whether the tool has added samples for requests that it never sent.
    pub has_synthetic_samples: bool,
}

/// The options from a file's label that select and interpret its data.
#[derive(Clone, Copy)]
pub struct TableSelection<'a> {
    pub kind: Option<OpKind>,
    pub unit: Option<Span>,
    pub column: Option<&'a str>,
    /// Selects only the rows that contain all these cells.
    pub tags: &'a [String],
}

impl RawSeries {
    pub fn sort_samples(&mut self) {
        self.samples.sort_unstable();
    }
}

#[derive(Clone, Copy)]
pub struct QuantileRow {
    pub fraction: f64,
    pub value: Span,
    pub line: u32,
}

/// The key that groups rows into series.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SeriesKey {
    client: Option<String>,
    level: Option<String>,
    quorums: Quorums,
    operation: Option<&'static str>,
}

type SeriesMap = BTreeMap<SeriesKey, RawSeries>;

/// The role of each column of a latency table.
#[derive(Default)]
struct Columns {
    tool: Option<LoadGenerator>,
    width: usize,
    quantile: Option<usize>,
    is_percent: bool,
    op: Option<usize>,
    /// Whether the operation column contains free text.
    op_is_label: bool,
    /// The column with the request's name or URL, if the operation column holds an HTTP method.
    request: Option<usize>,
    /// The operation of all rows, if the user has selected and named them.
    kind: Option<OpKind>,
    /// Whether no selected row names an operation, so that none is skipped for lacking one.
    has_no_operations: bool,
    /// Row filters, each a column and the value that it must contain.
    required: Vec<(usize, String)>,
    /// JMeter's label column, and the labels that denote sub-results.
    sub_results: Option<(usize, BTreeSet<String>)>,
    /// The column with the failure count or rate, in a table of percentiles.
    failures: Option<usize>,
    client: Option<usize>,
    level: Option<usize>,
    read_quorum: Option<usize>,
    write_quorum: Option<usize>,
    /// Whether each row is one request, rather than a summary of many.
    has_samples: bool,
    outcome: Option<usize>,
    http_status: Option<usize>,
    error: Option<usize>,
    count: Option<usize>,
    /// The time column of a dashboard export, which has percentiles for each interval.
    time: Option<usize>,
    values: Vec<(QuantityColumn, ColumnRole)>,
    /// The mean columns that accompany the percentile columns.
    means: Vec<(QuantityColumn, ColumnRole)>,
}

/// Reads all series from a table. Returns `None` if the text has no latency column.
pub fn read(text: &str, selection: TableSelection<'_>) -> Result<Option<Parsed<Vec<RawSeries>>>, FileErrors> {
    const MAX_SKIP_REASONS: usize = 8;
    let text = load_generators::join_multiline_rows(text);
    let Some(mut sheet) = load_generators::parse_vegeta_csv(&text).or_else(|| sheet(&text)) else { return Ok(None) };
    let Some(columns) = Columns::new(&mut sheet, selection)? else { return Ok(None) };
    let mut series_map = SeriesMap::new();
    let mut errors = FileErrors::default();
    let mut skipped = BTreeMap::new();
    let mut failures = BTreeMap::new();
    for row in sheet.rows().filter(|row| columns.is_selected(row) && !columns.is_mean_row(row)) {
        if let Some(label) = columns.skip_reason(&row, &sheet.headings) {
            columns.add_failure(&row, &sheet.headings, &mut failures);
            let label = if skipped.len() < MAX_SKIP_REASONS || skipped.contains_key(&label) {
                label
            } else {
                "other unusable values".into()
            };
            skipped.entry(label).or_insert((row.line, 0)).1 += 1;
        } else if let Err(reason) =
            sheet.check_width(&row, columns.width, columns.width).and_then(|()| columns.add(&row, &mut series_map))
        {
            errors.add(row.line, reason);
        } else if columns.has_samples && columns.values.iter().all(|(column, _)| is_missing(row.cell(column.index))) {
            skipped.entry("no latency".into()).or_insert((row.line, 0)).1 += 1;
        }
    }
    for (key, series) in series_map.iter_mut().filter(|(_, series)| !series.samples.is_empty()) {
        series.failed_samples = failures.remove(key).unwrap_or_default();
    }
    let has_ycsb_headings = sheet.headings.iter().any(|heading| ycsb_name_in_heading(&heading.text).is_some());
    for series in series_map.values_mut() {
        series.has_ycsb_name =
            has_ycsb_headings || columns.tool == Some(LoadGenerator::GoYcsb) && columns.kind.is_none();
    }
    columns.add_means(&sheet, &mut series_map);
    columns.warn_of_ignored_errors(&sheet, &mut series_map);
    let skipped = skipped.iter().map(|(label, (line, count))| {
        // A quoted label is the text of a cell, which does not explain itself.
        let meaning = if label.starts_with('"') { " (a failure, total or unknown operation)" } else { "" };
        format!("skipped {} with {label}{meaning}, starting at line {line}", pluralize(count, "row"))
    });
    let mut notices: Vec<String> = skipped.chain(columns.column_notice(&sheet.headings)).collect();
    notices.extend(columns.replication_notice(&sheet));
    notices.extend(columns.blank_cell_notice(&sheet));
    notices.extend(sheet.notices);
    if columns.time.is_some() || has_ycsb_headings {
        series_map.values_mut().for_each(reduce_to_medians);
        notices.push(
            "using each percentile's median across the rows, which underestimates the whole run's percentile if \
             latency has spikes"
                .into(),
        );
    }
    if let Some(failed) = text.lines().take(sheet.line as usize - 1).find_map(rows::failure_rate_from_title) {
        for series in series_map.values_mut() {
            series.failure_rate = series.failure_rate.max(failed);
        }
    }
    errors.into_result(Some(Parsed { value: series_map.into_values().collect(), notices }))
}

fn sheet(text: &str) -> Option<Sheet<'_>> {
    let sheet = Sheet::parse_numeric(text, 1).ok()?;
    // Headings such as `95%` look like data.
    let are_headings =
        |row: TableLine<'_>| row.cells.iter().filter(|cell| cell.ends_with('%') || cell.ends_with("th")).count() > 1;
    if sheet.rows().next().is_some_and(are_headings) && !sheet.headings.iter().any(Heading::is_quantity) {
        let score = |headings: &[Heading]| {
            headings.iter().filter(|heading| !heading.text.ends_with(char::is_numeric)).filter(is_percentile).count()
        };
        return Sheet::parse_with_header(text, score).ok();
    }
    Some(sheet)
}

fn is_percentile(heading: &&Heading) -> bool {
    matches!(ColumnRole::from_heading(heading).content, ColumnContent::Percentile(_))
}

/// Reduces each percentile's time series to its median, ignoring the zeros of intervals without requests.
fn reduce_to_medians(series: &mut RawSeries) {
    series.quantiles.retain(|row| row.value.0 > 0);
    series.quantiles.sort_by(|left, right| left.fraction.total_cmp(&right.fraction).then(left.value.cmp(&right.value)));
    series.quantiles = series
        .quantiles
        .chunk_by(|left, right| left.fraction == right.fraction)
        .map(|rows| rows[rows.len() / 2])
        .collect();
    series.count = None;
}

/// Returns the first column whose name is in the space-separated list `names`.
fn find_column(headings: &[Heading], names: &str) -> Option<usize> {
    headings.iter().position(|heading| is_one_of(&heading.name, names))
}

fn cell<'a>(row: &'a TableLine<'_>, column: Option<usize>) -> Option<&'a str> {
    column.map(|column| row.cell(column)).filter(|cell| !cell.is_empty())
}

/// Returns whether most of a column's first cells name operations. Ignoring such a column would mix reads with writes,
/// so its heading does not matter.
fn names_operations(sheet: &Sheet<'_>, column: usize) -> bool {
    let rows = || sheet.rows().take(100);
    sheet.headings[column].name != "client"
        && 2 * rows().filter(|row| parse_op_kind(row.cell(column)).is_some()).count() > rows().count()
}

impl Columns {
    fn new(sheet: &mut Sheet<'_>, selection: TableSelection<'_>) -> Result<Option<Columns>, FileErrors> {
        let TableSelection { kind: wanted, unit, column: name, tags } = selection;
        let Some(first) = sheet.rows().find(|row| row.cells.iter().any(|cell| is_numeric(cell))) else {
            return Ok(None);
        };
        let mut columns = Columns::with_label_columns(sheet, &first);
        if find_column(&sheet.headings, "total_median_response_time").is_some() && name.is_none() {
            let error = InputError::new("cannot use Locust's history file, because its rows cover overlapping periods")
                .hint("pass NAME_stats.csv instead");
            return Err(error.on_line(sheet.line).into());
        }
        let tool_unit = columns.tool.and_then(LoadGenerator::default_unit);
        let has_fixed_unit =
            columns.tool == Some(LoadGenerator::Hey) || columns.tool == Some(LoadGenerator::K6) && tags.is_empty();
        if let Some((given, fixed)) = unit.zip(tool_unit).filter(|(given, fixed)| has_fixed_unit && given != fixed) {
            let fixed = if fixed == Span::from_secs(1) { "seconds" } else { "milliseconds" };
            let error = InputError::new(format!(
                "this load generator always reports latencies in {fixed}, but `unit` is set to {given}"
            ));
            return Err(error.hint("omit `unit`").on_line(sheet.line).into());
        }
        let unit = unit.or(tool_unit);
        let selected = name.and_then(|name| detection::find_column_by_name(&sheet.headings, name).ok());
        columns.find_quorums(sheet, selected.map(|(column, _)| column));
        let chosen = match name.or(columns.tool.and_then(LoadGenerator::latency_column)) {
            Some(name) => detection::find_column_family(&sheet.headings, name),
            None => columns.detect_latency_columns(sheet, &first),
        };
        let mut chosen = chosen.map_err(|error| error.on_line(sheet.line))?;
        // If one column names the requested operation, columns that name no operation measure something else, such as
        // scans.
        if wanted.is_some() && chosen.iter().any(|(_, role)| role.kind == wanted) {
            chosen.retain(|(_, role)| role.kind.is_some());
        }
        if chosen.is_empty() {
            return Ok(None);
        }
        let has_percentile_columns = matches!(chosen[0].1.content, ColumnContent::Percentile(_));
        columns.has_samples = columns.quantile.is_none() && !has_percentile_columns;
        if columns.has_samples && columns.count.is_some() {
            return Err(FileErrors::for_line(
                sheet.line,
                "the table has a count column, so its rows are not individual samples; provide raw samples or \
                 quantiles",
            ));
        }
        if has_percentile_columns {
            columns.find_failures(&sheet.headings, &first);
        } else {
            columns.time = None;
        }
        columns.select_rows(sheet, selection, chosen[0].0).map_err(|error| error.on_line(sheet.line))?;
        let mark = sheet
            .detect_decimal_mark(&chosen.iter().map(|(index, _)| *index).chain(columns.quantile).collect::<Vec<_>>());
        for (index, role) in chosen {
            let mut column = sheet.column(index, Dimension::Time, mark)?;
            let label_unit =
                unit.and_then(|unit| quantity::parse_number(&unit.0.to_string(), ParseContext::default()).ok());
            column.context.default_unit = column.context.default_unit.or(label_unit);
            sheet.inherit_unit(&mut column);
            let lacks_unit = |row: TableLine<'_>| {
                Dimension::Time.parse(row.cell(index), column.context) == Err(QuantityError::MissingUnit)
            };
            if let Some(heading) = sheet.headings.get(index)
                && sheet.rows().filter(|row| columns.is_included(row, &sheet.headings)).take(1).any(lacks_unit)
            {
                let error = InputError::new(format!("column {} has no unit", excerpt(&heading.text)));
                return Err(error
                    .hint("if this column contains the latencies, specify the unit, as in `unit:ms=FILE`")
                    .on_line(sheet.line)
                    .into());
            }
            columns.values.push((column, role));
        }
        if has_percentile_columns {
            columns.find_mean_columns(&sheet.headings);
        }
        let context = ParseContext { default_unit: None, ..columns.values[0].0.context };
        let is_above_one = |row: TableLine<'_>| {
            let number = cell(&row, columns.quantile).and_then(|cell| quantity::parse_number(cell, context).ok());
            number.is_some_and(|number| number.to_f64() > 1.0) && !is_summary(row.cell(0))
        };
        columns.is_percent = columns.quantile.is_some() && sheet.rows().any(is_above_one);
        Ok(Some(columns))
    }

    /// Finds the request and failure count columns in a table of percentiles.
    fn find_failures(&mut self, headings: &[Heading], first: &TableLine<'_>) {
        let tool_count = if self.tool == Some(LoadGenerator::BashoBench) { find_column(headings, "n") } else { None };
        self.count = self.count.or(find_column(headings, "request_count requests reqs")).or(tool_count);
        self.failures =
            find_column(headings, "failure_count failures fails errors error_count error failed").filter(|column| {
                is_numeric(first.cell(*column))
                    && (self.count.is_some() && headings[*column].unit.is_none() || first.cell(*column).ends_with('%'))
            });
        self.error = self.error.filter(|column| Some(*column) != self.failures);
    }

    /// Finds the columns that classify a row, such as its operation, client and consistency level.
    fn with_label_columns(sheet: &Sheet<'_>, first: &TableLine<'_>) -> Columns {
        let headings = &sheet.headings;
        let width = if headings.is_empty() { first.width() } else { headings.len() };
        let find_column = |names: &str| find_column(headings, names);
        // Some headings are ambiguous, so the column's content is checked too.
        let find_matching = |names: &str, accepts: &dyn Fn(&str) -> bool| {
            find_column(names).filter(|column| sheet.rows().take(100).any(|row| accepts(row.cell(*column))))
        };
        let label = find_matching("label", &|cell| load_generators::parse_operation(None, true, cell).is_some());
        let op = find_column("op operation")
            .or(find_matching("type op_type optype command kind request request_type method name", &|cell| {
                parse_op_kind(cell).is_some()
            }))
            .or_else(|| (0..headings.len()).find(|column| names_operations(sheet, *column)))
            .or(label);
        let tool = LoadGenerator::detect(headings);
        let method = match tool {
            Some(LoadGenerator::Locust | LoadGenerator::K6) => find_column("type method"),
            _ => find_matching("method", &|cell| is_one_of(cell, "get put post patch delete"))
                .filter(|column| op.is_none_or(|op| op == *column)),
        };
        let jmeter_label = if tool == Some(LoadGenerator::JMeter) { find_column("label") } else { None };
        Columns {
            tool,
            width,
            op: method.or(op),
            request: method.and(find_column("name url").or(method)),
            sub_results: jmeter_label.map(|column| (column, load_generators::sub_result_labels(sheet, column))),
            // In a column that also contains `READ`, a name such as `READ_REPAIR` is not a read.
            op_is_label: op
                .is_some_and(|column| op == label || sheet.rows().all(|row| parse_op_kind(row.cell(column)).is_none())),
            quantile: find_column(&QUANTILE_HEADINGS.join(" "))
                .or(find_column("percentage_served"))
                .or((headings.is_empty() && width == 2).then_some(0)),
            client: find_column("client"),
            level: find_column("level consistency consistency_level cl").filter(|column| {
                sheet.rows().any(|row| levels::is_level(row.cell(*column)) || levels::is_serial(row.cell(*column)))
            }),
            outcome: find_column("expected_response outcome status result return success ok")
                .or(find_matching("response_code response_status status_code http_status http_code code", &is_status)),
            http_status: find_column(
                "status responsecode response_code response_status status_code http_status http_code code",
            ),
            error: find_column("error failed"),
            count: find_column("samples count counts frequency freq"),
            time: find_column("time timestamp date datetime ts t at"),
            ..Columns::default()
        }
    }

    fn operation(&self, row: &TableLine<'_>) -> Option<OpKind> {
        self.kind.or_else(|| match self.request {
            Some(name) => load_generators::http_operation(row.cell(self.op?), row.cell(name)),
            None => load_generators::parse_operation(self.tool, self.op_is_label, cell(row, self.op)?),
        })
    }

    /// Returns the series key for a row. `kind` is the operation named by the column heading, if any.
    fn series_key(&self, row: &TableLine<'_>, kind: Option<OpKind>) -> SeriesKey {
        SeriesKey {
            client: cell(row, self.client).map(String::from),
            level: cell(row, self.level).and_then(normalize_level),
            quorums: self.quorums(row),
            operation: kind.or(self.operation(row)).map(op_kind_name),
        }
    }

    fn metadata_columns(&self) -> impl Iterator<Item = usize> {
        [self.quantile, self.op, self.client, self.level, self.outcome, self.error, self.count, self.failures]
            .into_iter()
            .chain([self.read_quorum, self.write_quorum])
            .flatten()
    }

    /// Returns a notice about the samples that are missing from a table with several latency columns. If few rows are
    /// complete, each row is one request, and its other cells are meant to be blank.
    fn blank_cell_notice(&self, sheet: &Sheet<'_>) -> Option<String> {
        if !self.has_samples || self.values.len() < 2 {
            return None;
        }
        let (mut complete, mut incomplete) = (0, Vec::new());
        for row in sheet.rows().filter(|row| self.is_included(row, &sheet.headings)) {
            match self.values.iter().filter(|(column, _)| is_missing(row.cell(column.index))).count() {
                0 => complete += 1,
                blank if blank < self.values.len() => incomplete.push(row.line),
                _ => {}
            }
        }
        let first = incomplete.first().filter(|_| complete >= incomplete.len())?;
        Some(format!("a latency is missing in {}, starting at line {first}", pluralize(incomplete.len(), "row")))
    }

    /// Returns a notice that lists the columns that are used and those that are ignored.
    fn column_notice(&self, headings: &[Heading]) -> Option<String> {
        let mut selected = Vec::new();
        let mut ignored = Vec::new();
        for (index, heading) in headings.iter().enumerate().filter(|(_, heading)| !heading.text.is_empty()) {
            if self.values.iter().chain(&self.means).any(|(column, _)| column.index == index) {
                selected.push(excerpt(&heading.text));
            } else if self.metadata_columns().chain(self.time).all(|used| used != index) {
                ignored.push(excerpt(&heading.text));
            }
        }
        let [selected, ignored] = [selected, ignored].map(|names| truncated_list(names.iter().map(String::as_str), 12));

        // The other columns of k6 are tags.
        let is_complete = ignored.is_empty() || self.tool == Some(LoadGenerator::K6);
        let ignored_suffix = if is_complete { String::new() } else { format!("; ignored columns: {ignored}") };
        let cells = self.required.iter().map(|(_, cell)| excerpt(cell)).collect::<Vec<_>>().join(" and ");
        let rows = if cells.is_empty() { cells } else { format!(" in rows with {cells}") };
        if selected.is_empty() {
            return None;
        }
        Some(format!("reading latencies from {selected}{rows}{ignored_suffix}"))
    }

    fn add(&self, row: &TableLine<'_>, series_map: &mut SeriesMap) -> Result<(), InputError> {
        if let Some(invalid) = cell(row, self.level).filter(|cell| normalize_level(cell).is_none()) {
            return Err(InputError::new("invalid consistency level").got(excerpt(invalid)));
        }
        for (column, role) in &self.values {
            let Some(value) = column.parse_amount(row).map_err(|error| error.field("latency"))? else { continue };
            let is_rounded = self.tool == Some(LoadGenerator::Locust)
                && column.context.default_unit.is_some_and(|ns| ns.floor() == 1_000_000);
            let series = series_map.entry(self.series_key(row, role.kind)).or_insert_with_key(|key| RawSeries {
                kind: role.kind.or(self.operation(row)),
                client: key.client.clone(),
                level: key.level.clone(),
                quorums: key.quorums.clone(),
                resolution: if is_rounded { Resolution::TwoDigits } else { Resolution::Exact },
                ..RawSeries::default()
            });
            let earlier = series.quantiles.first().filter(|first| first.line != row.line);
            if let (Some(LoadGenerator::Locust), Some(QuantileRow { line, .. })) = (self.tool, earlier) {
                let reason = format!("cannot merge this row's percentiles with line {line}, of the same request type");
                return Err(InputError::new(reason).hint(
                    "keep one row for reads and one for writes, or select one row by name: `get,tag:NAME=FILE` \
                     takes the read latencies from the row NAME",
                ));
            }
            let fraction = match (role.content, self.quantile) {
                (ColumnContent::Percentile(fraction), _) => fraction,
                (_, Some(quantile)) => {
                    let parsed = parse_quantile(
                        row.cell(quantile),
                        ParseContext { default_unit: None, ..column.context },
                        self.is_percent,
                    );
                    parsed.map_err(|error| error.field("quantile"))?
                }
                (_, None) => {
                    series.samples.push(Span(value));
                    continue;
                }
            };
            series.quantiles.push(QuantileRow { fraction, value: Span(value), line: row.line });
            let mark =
                if column.context.decimal_mark == DecimalMark::Comma { DecimalMark::Comma } else { DecimalMark::Point };
            series.count = cell(row, self.count).and_then(|count| quantity::parse_count(count, mark).ok());
            let failures = cell(row, self.failures).filter(|cell| !is_missing(cell));
            let failed = failures.map_or(Ok(0.0), |cell| rows::parse_failure_rate(cell, series.count, mark));
            // An interval may have more errors than requests that it has timed.
            let failed = if self.time.is_some() { failed.unwrap_or(1.0) } else { failed? };
            series.failure_rate += (failed - series.failure_rate) / series.quantiles.len() as f64;
            series.max_count = series.max_count.max(series.count);
        }
        Ok(())
    }
}

fn is_status(cell: &str) -> bool {
    rows::is_success(cell) || matches!(quantity::parse_unambiguous_count(cell), Some(300..600_u16))
}
