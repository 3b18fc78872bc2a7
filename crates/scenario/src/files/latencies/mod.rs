//! Parses measured end-to-end latencies from `nodetool proxyhistograms`, load generator output, and tables.
//!
//! Nothing is dropped silently: each line or column that may hold latencies is used, named in a notice, or rejected.

mod cassandra_stress;
mod go_ycsb;
mod hey;
mod k6;
mod label;
mod latte;
mod reliability;
mod report;
mod scylla_bench;
mod vegeta;
mod wrk;
mod ycsb;

use columns::{QuantileRow, Quorums, RawSeries};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::{FileErrors, Parsed, columns, histogram_log, keywords, series};
use dynamo_sim_data::text::{ascii_lowercase, excerpt, normalize_text};
pub use keywords::op_kind_name;
use keywords::{parse_op_kind, ycsb_operation};
pub use label::Label;
use reliability::{Discarded, UnusableSeries};
use report::Report;
pub use series::{LatencySeries, MeasurementPoint, MeasurementSetup, Resolution};

use super::quantiles::drop_rounded_repeats;
use crate::files::nodetool::{HistogramKind, Histograms, read_histograms};

/// The kinds of content that [`read`] recognises.
pub const FORMATS: &str = "the output of nodetool proxyhistograms, cassandra-stress, scylla-bench, YCSB, go-ycsb, \
    latte, k6, hey, wrk, wrk2 and vegeta; JMeter and Locust CSV files; HdrHistogram logs; and tables of samples (such \
    as `get_ms`) or quantiles (such as `quantile,get_ms,put_ms`)";

/// The quantiles computed from samples. A table with more quantiles than these is reduced to them.
const FRACTIONS: [f64; 9] = [0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.98, 0.99, 0.999];

/// The range of usable quantiles. A simulation has too few requests for those outside it.
const USABLE_QUANTILES: std::ops::RangeInclusive<f64> = 0.01..=0.999;

/// Parses the latency series in a file, with notices about any parts that were skipped.
///
/// # Errors
/// Fails if the file is in none of the [`FORMATS`], or is malformed.
pub fn read(file: &str, text: &str, label: &Label) -> Result<Parsed<Vec<LatencySeries>>, FileErrors> {
    let text = &*normalize_text(text);
    let tables = read_histograms(file, text)?;
    let lower = ascii_lowercase(text);
    let reports = [
        ycsb::read(text, &lower, label.tag())?,
        go_ycsb::read(text)?,
        cassandra_stress::read(text, &lower)?,
        latte::read(text)?,
        scylla_bench::read(text)?,
        k6::read(text, label.tag())?,
        hey::read(text)?,
        wrk::read(text)?,
        vegeta::read(text)?,
    ];
    let reports: Vec<Report> = reports.into_iter().flatten().filter(|report| !report.operations.is_empty()).collect();
    let mut collector = SeriesCollector { file, label, series: Vec::new(), unusable: Vec::new(), notes: Vec::new() };
    let is_log = histogram_log::is_log(text);
    let is_tool_output = !tables.is_empty() || !reports.is_empty();
    if label.tags.len() > 1 && (is_log || is_tool_output) {
        let error = InputError::new("cannot use several tags in the label, because this file is not a table");
        return Err(error.hint(label::REPEAT_FILE_HINT).into());
    }
    if label.tag().is_some() && is_tool_output && reports.is_empty() {
        return Err(FileErrors::for_file("cannot use `tag` in the label, because nodetool output has no tags"));
    }
    if label.unit.is_some() && is_tool_output {
        collector.notes.push("ignoring `unit` in the label, because the report specifies its own units".into());
    }
    if label.column.is_some() && (is_log || is_tool_output) {
        return Err(FileErrors::for_file("cannot use `column` in the label, because this file is not a table"));
    }
    if is_tool_output {
        reports.into_iter().try_for_each(|report| collector.add_report(report))?;
        collector.add_histograms(&tables)?;
    } else if is_log {
        collector.add_histogram_log(text)?;
    } else {
        collector.add_table(text).map_err(|errors| missing_summary_error(text).unwrap_or(errors))?;
    }
    collector.series.retain(|series| label.kind.is_none_or(|kind| series.kind == Some(kind)));
    collector.report_unusable_series()?;
    let SeriesCollector { series, notes, .. } = collector;
    if series.is_empty() {
        let notes: String = notes.iter().take(3).map(|note| format!("; note: {note}")).collect();
        return Err(FileErrors::for_file(format!(
            "the file contains no {} latencies{notes}",
            label.kind.map_or("request", op_kind_name)
        )));
    }
    Ok(Parsed { value: series, notices: notes.iter().map(|note| format!("{file}: {note}")).collect() })
}

/// Collects the latency series of one file, and the notices about it.
struct SeriesCollector<'a> {
    file: &'a str,
    label: &'a Label,
    series: Vec<LatencySeries>,
    /// The series that were rejected, each with its name.
    unusable: Vec<(String, UnusableSeries)>,
    notes: Vec<String>,
}

impl SeriesCollector<'_> {
    /// Returns whether the user's label, such as `get` in `get=FILE`, selects the operation of this series. Series that
    /// are not selected are skipped without being validated.
    fn is_selected(&self, raw: &RawSeries) -> bool {
        self.label.kind.zip(raw.kind).is_none_or(|(wanted, actual)| wanted == actual)
    }

    /// Adds a notice unless it is already present, since several series may cause the same one.
    fn add_note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Reports the rejected series. This is an error only if the file has no usable series.
    fn report_unusable_series(&mut self) -> Result<(), FileErrors> {
        for (name, unusable) in std::mem::take(&mut self.unusable) {
            let text = format!("ignoring the {name}: {}", unusable.reason);
            match self.series.first_mut() {
                None => return Err(unusable.error.into()),
                Some(other) if unusable.is_due_to_failures => other.failure_warnings.push(text),
                Some(_) => self.add_note(text),
            }
        }
        Ok(())
    }

    /// Validates and adds a series. Returns `None` if it is filtered out or rejected.
    fn add_series(&mut self, mut raw: RawSeries) -> Result<Option<&mut LatencySeries>, FileErrors> {
        if !self.is_selected(&raw) {
            return Ok(None);
        }
        raw.mean.take_if(|mean| mean.0 == 0 || !raw.samples.is_empty());
        raw.sort_samples();
        if !raw.samples.is_empty() {
            raw.quantiles = quantiles_from_sorted(&raw.samples);
            raw.resolution = Resolution::from_samples(&raw.samples);
            raw.count = Some(raw.samples.len() as u64);
        }
        let Discarded { failure_rate, notes } = match reliability::retain_reliable(&mut raw) {
            Ok(discarded) => discarded,
            Err(unusable) => {
                self.unusable.push((series_name(&raw), unusable));
                return Ok(None);
            }
        };
        for note in notes {
            self.add_note(note);
        }
        let RawSeries { kind, client, level, samples, quantiles, resolution, count, has_synthetic_samples, .. } = raw;
        let (points, max) = select_points(quantiles)?;
        let max = samples.last().copied().or(max);
        if let Some((_, lowest)) = points.first().filter(|(_, lowest)| *lowest > Span::from_secs(3_600)) {
            let error = InputError::new(format!("implausible latencies: the lowest percentile is {lowest}"))
                .allowed("at most 1 hour");
            return Err(error.hint("check whether the values are timestamps or are in a different unit").into());
        }
        let label = self.label;
        if let Some((actual, labeled)) =
            level.as_ref().zip(label.setup.level.as_ref()).filter(|(actual, labeled)| actual != labeled)
        {
            return Err(FileErrors::for_file(format!(
                "the latencies were measured at consistency level {actual}, but the label specifies {labeled}"
            )));
        }
        let is_read_modify_write = raw.has_ycsb_name && kind == Some(OpKind::Update);
        let kind = kind.or(label.kind);
        let mut setup = MeasurementSetup { level: level.or(label.setup.level.clone()), ..label.setup.clone() };
        self.apply_quorums(&mut setup, raw.quorums, kind);
        self.series.push(LatencySeries {
            source: self.file.into(),
            kind,
            is_read_modify_write,
            client: client.or(label.client.clone()),
            setup,
            measured_at: MeasurementPoint::Client,
            points,
            mean: raw.mean,
            resolution,
            max,
            count,
            failure_rate,
            failure_warnings: raw.failure_warnings,
            has_synthetic_samples,
        });
        Ok(self.series.last_mut())
    }

    /// Copies the R and W from a table's columns into the setup of a series. They override the levels in the user's
    /// label. The two are not checked for a conflict, because whether `2` means `quorum` depends on the scenario.
    fn apply_quorums(&mut self, setup: &mut MeasurementSetup, quorums: Quorums, kind: Option<OpKind>) {
        if quorums == Quorums::default() {
            return;
        }
        if self.label.setup.level.is_some() || self.label.setup.write_level.is_some() {
            self.add_note("the file's R and W columns override the consistency levels in the label".into());
        }
        setup.write_level = quorums.write.or(setup.write_level.take()).or(setup.level.clone());
        // `setup.level` also applies to writes if `setup.write_level` is unset. So don't set it to R for a series of
        // writes whose W is unknown.
        let is_write = matches!(kind, Some(OpKind::Put | OpKind::Delete));
        if quorums.read.is_some() && (setup.write_level.is_some() || !is_write) {
            setup.level = quorums.read;
        }
    }

    fn add_histograms(&mut self, tables: &[Histograms]) -> Result<(), FileErrors> {
        let (request_tables, storage_tables): (Vec<_>, Vec<_>) =
            tables.iter().partition(|table| table.kind == HistogramKind::Requests);
        if let Some(first) = storage_tables.first()
            && request_tables.is_empty()
            && self.series.is_empty()
        {
            let hint = "pass this file to `dynamo-sim import` instead; `dynamo-sim fit` expects `nodetool proxyhistograms` \
                 output";
            let error =
                first.location.error("tablehistograms measures storage latency on one replica, not whole requests");
            return Err(error.hint(hint).into());
        }
        for table in request_tables {
            let columns = [(OpKind::Get, &table.read), (OpKind::Put, &table.write)];
            for (kind, column) in columns.into_iter().filter_map(|(kind, column)| Some((kind, column.as_ref()?))) {
                let line = table.location.line as u32;
                let points = column.points.iter().copied().chain(column.max.map(|max| (1.0, max)));
                let quantiles = points.map(|(fraction, value)| QuantileRow { fraction, value, line }).collect();
                let resolution = Resolution::from_nodetool(&column.points);
                let raw = RawSeries { kind: Some(kind), quantiles, resolution, ..RawSeries::default() };
                if let Some(series) = self.add_series(raw)? {
                    series.measured_at = MeasurementPoint::Coordinator;
                }
            }
            let unused = table
                .other_columns
                .iter()
                .map(|name| format!("ignoring column {name} on line {}", table.location.line));
            self.notes.extend(unused);
        }
        Ok(())
    }

    fn add_report(&mut self, report: Report) -> Result<(), FileErrors> {
        self.notes.extend(report.notes(self.label.setup.rate.is_some()));
        let names: Vec<_> = report.operations.iter().map(|(name, raw)| (name.as_str(), raw.kind)).collect();
        let selected = self.select_operations(&names)?;
        let label = &self.label.setup;
        let reported_level = report.write_level.as_ref();
        if let Some((actual, labeled)) =
            reported_level.zip(label.write_level.as_ref()).filter(|(actual, labeled)| actual != labeled)
        {
            return Err(FileErrors::for_file(format!(
                "the writes were measured at consistency level {actual}, but the label specifies {labeled}"
            )));
        }
        for ((_, raw), _) in report.operations.into_iter().zip(selected).filter(|(_, is_selected)| *is_selected) {
            if !self.is_selected(&raw) {
                continue;
            }
            if raw.count.or(raw.max_count).is_none() && raw.samples.is_empty() {
                self.add_note(
                    "the report has no request and error counts, so the reliability of its percentiles cannot be \
                     checked; the file may be truncated"
                        .into(),
                );
            }
            if let Some(LatencySeries { setup, .. }) = self.add_series(raw)? {
                setup.write_level = reported_level.cloned().or(setup.write_level.take());
            }
        }
        Ok(())
    }

    /// Returns, for each operation in a load generator's output, whether to use it. Some tools time an operation twice:
    /// from when it was sent, and from when it was due to be sent. The second timing is used, since the first is only
    /// part of the latency.
    fn select_operations(&mut self, operations: &[(&str, Option<OpKind>)]) -> Result<Vec<bool>, FileErrors> {
        let has = |wanted: &str| operations.iter().any(|(name, _)| *name == wanted);
        if let Some(tag) = self.label.tag() {
            let error = if !has(tag) {
                InputError::new(format!("unknown tag {tag:?}")).suggest(tag, operations.iter().map(|entry| entry.0))
            } else if tag.ends_with("-wt") {
                InputError::new(format!("tag {tag:?} measures the wait before a request is sent"))
                    .hint("use the tag that ends in -rt (response time) or -st (service time)")
            } else {
                return Ok(operations.iter().map(|(name, _)| *name == tag).collect());
            };
            return Err(error.into());
        }
        let is_partial = |name: &str| {
            name.ends_with("-wt")
                || has(&format!("Intended-{name}"))
                || name == "uncorrected" && has("recorded")
                || name.strip_prefix("raw").is_some_and(|rest| has(&format!("co-fixed{rest}")))
                || name.strip_suffix("-st").is_some_and(|stem| has(&format!("{stem}-rt")))
        };
        let times_failures = |name: &str| keywords::strip_failure_suffix(name).is_some();
        let is_only_operation =
            operations.iter().filter(|(name, _)| !is_partial(name) && !times_failures(name)).count() == 1;

        let mut selected = Vec::new();
        for &(name, kind) in operations {
            let skip_reason = if times_failures(name) {
                Some("it measures failed requests")
            } else if is_partial(name) {
                Some("it measures only part of the latency")
            } else if kind.is_none() && !is_only_operation {
                Some("its operation type is unknown (use `get,tag:TAG=FILE` to read it as get latencies)")
            } else {
                None
            };
            if let Some(skip_reason) = skip_reason {
                self.notes.push(format!("skipped tag {}; {skip_reason}", excerpt(name)));
            }
            selected.push(skip_reason.is_none());
        }
        Ok(selected)
    }

    fn add_histogram_log(&mut self, text: &str) -> Result<(), FileErrors> {
        let label = self.label;
        let log = histogram_log::read(text)?;
        // YCSB writes one log per operation, in microseconds.
        let ycsb_name = text.strip_prefix("#[Logging for: ").and_then(|rest| rest.split(']').next());
        let operation = |tag: &str| match ycsb_name {
            Some(name) if tag.is_empty() => label.kind.or(ycsb_operation(name)),
            _ => parse_op_kind([".ok", "-rt", "-st"].iter().find_map(|suffix| tag.strip_suffix(suffix)).unwrap_or(tag))
                .or(scylla_bench::section_operation(tag)),
        };
        let names: Vec<_> = log.sets.keys().map(|tag| (tag.as_str(), operation(tag))).collect();
        let unit = label.unit.or(ycsb_name.map(|_| Span(1_000)));
        for ((values, (_, kind)), _) in
            log.sets.values().zip(&names).zip(self.select_operations(&names)?).filter(|entry| entry.1)
        {
            if unit.is_none() && log.unit_warning(values).is_some() {
                return Err(FileErrors::for_file(
                    "the log's values seem too low for nanoseconds (median below 0.1 ms); specify the unit with \
                     unit:us=FILE, or confirm it with unit:ns=FILE",
                ));
            }
            let factor = unit.map_or(1, |unit| unit.0);
            let scaled = values.expanded().into_iter().map(|value| Span(value.saturating_mul(factor).min(Span::MAX.0)));
            let has_ycsb_name = ycsb_name.and_then(ycsb_operation) == *kind;
            self.add_series(RawSeries {
                kind: *kind,
                has_ycsb_name,
                samples: scaled.collect(),
                ..RawSeries::default()
            })?;
        }
        Ok(())
    }

    fn add_table(&mut self, text: &str) -> Result<(), FileErrors> {
        if text
            .trim_start_matches(|c: char| c == '[' || c.is_whitespace())
            .strip_prefix('{')
            .is_some_and(|rest| rest.trim_start().starts_with('"'))
        {
            return Err(InputError::new("fit does not support JSON input")
                .hint("pass the load generator's text report or CSV file")
                .into());
        }
        if text.lines().any(|line| line.contains("  # reqs") || line.contains("100% # reqs")) {
            return Err(InputError::new("Locust's console output is not supported")
                .hint("run Locust with --csv NAME, and pass NAME_stats.csv")
                .into());
        }
        let Label { kind, unit, column, tags, .. } = self.label;
        let selection = columns::TableSelection { kind: *kind, unit: *unit, column: column.as_deref(), tags };
        let table = columns::read(text, selection)?.ok_or_else(unknown_format_error)?;
        self.notes.extend(table.notices);
        table.value.into_iter().try_for_each(|raw| self.add_series(raw).map(|_| ()))
    }
}

fn unknown_format_error() -> FileErrors {
    FileErrors::for_file(format!(
        "no latencies found; fit accepts {FORMATS}. A tool's report must include its final summary"
    ))
}

fn series_name(raw: &RawSeries) -> String {
    let mut name = format!("{}s", raw.kind.map_or("request", op_kind_name));
    if let Some(client) = &raw.client {
        name += &format!(" of {}", excerpt(client));
    }
    if let Some(level) = &raw.level {
        name += &format!(" at {level}");
    }
    for (side, quorum) in [("R", &raw.quorums.read), ("W", &raw.quorums.write)] {
        if let Some(quorum) = quorum {
            name += &format!(" {side}={quorum}");
        }
    }
    name
}

/// Quantiles as (fraction, latency) pairs, and the maximum latency.
type Points = (Vec<(f64, Span)>, Option<Span>);

fn quantiles_from_sorted(values: &[Span]) -> Vec<QuantileRow> {
    let value = |fraction: f64| values[(fraction * values.len() as f64).ceil() as usize - 1];
    FRACTIONS.map(|fraction| QuantileRow { fraction, value: value(fraction), line: 0 }).into()
}

/// Tools that print something before their summary, each with a string that identifies that output.
const PREAMBLE_MARKERS: [(&str, &str); 10] = [
    ("cassandra-stress", "total ops,"),
    ("cassandra-stress", "Stress Settings"),
    ("scylla-bench", "Configuration\nMode:"),
    ("scylla-bench", "Concurrency:\t"),
    ("latte", "CONFIG ═"),
    ("YCSB", "Command line:"),
    ("hey", "Slowest:"),
    ("wrk", " test @ "),
    ("vegeta", "[total, rate"),
    ("k6", "execution: local"),
];

/// Returns an error if `text`, which is not a valid table, is the start of a report without its summary.
fn missing_summary_error(text: &str) -> Option<FileErrors> {
    let (tool, _) = PREAMBLE_MARKERS.iter().find(|(_, marker)| text.contains(marker))?;
    let error = InputError::new(format!("this {tool} output ends before the summary"));
    Some(error.hint("pass the complete output of a finished run").into())
}

fn select_points(mut rows: Vec<QuantileRow>) -> Result<Points, FileErrors> {
    drop_rounded_repeats(&mut rows, |row| (row.fraction, row.value));
    rows.sort_by(|left, right| left.fraction.total_cmp(&right.fraction));
    if let Some(pair) =
        rows.windows(2).find(|pair| pair[0].fraction == pair[1].fraction || pair[0].value > pair[1].value)
    {
        let problem = if pair[0].fraction == pair[1].fraction {
            "duplicate quantile, first reported"
        } else {
            "the latency is lower than that of the preceding quantile"
        };
        let error = InputError::new(format!("{problem} on line {}", pair[0].line)).on_line(pair[1].line);
        return Err(error
            .hint(
                "if the rows come from several runs, use `tag:NAME=FILE` to keep only the rows with a cell NAME; a \
                 label may have several tags",
            )
            .into());
    }
    let max = rows.last().filter(|row| row.fraction == 1.0).map(|row| row.value);
    rows.retain(|row| USABLE_QUANTILES.contains(&row.fraction) && row.value.0 > 0);
    let mut points: Vec<(f64, Span)> = rows.iter().map(|row| (row.fraction, row.value)).collect();
    if points.len() > FRACTIONS.len() {
        let next = |fraction: f64| points[points.partition_point(|point| point.0 < fraction).min(points.len() - 1)];
        points = FRACTIONS.map(next).into();
        points.dedup();
    }
    if points.is_empty() {
        return Err(FileErrors::for_file(reliability::NO_LATENCY));
    }
    Ok((points, max))
}
