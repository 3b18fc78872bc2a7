//! The tables that have a row for each value: `slices.csv` and `series.csv`.

use std::collections::BTreeMap;
use std::io::{self, Write};

use dynamo_sim_core::check::expectation::{Narrow, Query};
use dynamo_sim_core::measure::number::decimal;
use dynamo_sim_core::measure::series::BucketValue;
use dynamo_sim_core::measure::{Metric, MetricValue};

use crate::csv_writer::CsvWriter;
use crate::files::cell_escape::unescape_formula;

/// The columns after those of the setting.
pub const SLICE_COLUMNS: [&str; 10] =
    ["seed", "window", "client", "region", "node", "step", "metric", "unit", "value", "at_least"];
pub const SERIES_COLUMNS: [&str; 13] = [
    "seed",
    "client",
    "region",
    "node",
    "metric",
    "unit",
    "at_ms",
    "to_ms",
    "value",
    "samples",
    "weight",
    "failed",
    "with_failures_last",
];

/// Writes a table with one row per value. Many rows share their leading cells, so those are quoted only once.
pub struct TidyCsvWriter<'a> {
    out: &'a mut dyn Write,
    /// The cells with the path and the unit of each metric.
    metrics: BTreeMap<Metric, String>,
}

/// Encodes cells as the start of a CSV row, without a line ending.
fn joined(cells: Vec<String>) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    CsvWriter::new(&mut text, cells).finish()?;
    text.pop();
    Ok(text)
}

fn whose(narrow: &Narrow) -> [String; 3] {
    let nodes = narrow.nodes.as_ref().map(|nodes| nodes.join(" "));
    [narrow.group(), narrow.region(), nodes.as_deref()].map(|name| name.unwrap_or_default().into())
}

fn cell(value: MetricValue) -> String {
    value.or_infinite().map(decimal).unwrap_or_default()
}

impl<'a> TidyCsvWriter<'a> {
    /// An axis with the name of another column gets the ending `_axis`.
    pub fn new(out: &'a mut dyn Write, axes: &[String], columns: &[&str]) -> io::Result<TidyCsvWriter<'a>> {
        let mut header = vec!["setting".to_string()];
        for mut axis in axes.iter().cloned() {
            while header.contains(&axis) || columns.contains(&axis.as_str()) {
                axis += "_axis";
            }
            header.push(axis);
        }
        header.extend(columns.iter().map(|name| name.to_string()));
        CsvWriter::new(out, header).finish()?;
        Ok(TidyCsvWriter { out, metrics: BTreeMap::new() })
    }

    /// `run` has the cells of the setting, and the seed.
    pub fn write_slice(&mut self, run: &[String], narrow: &Narrow, values: &[(Metric, MetricValue)]) -> io::Result<()> {
        let window = narrow.window.clone().unwrap_or("all".into());
        let step = narrow.step.clone().unwrap_or_default();
        let start = joined([run, &[window], &whose(narrow), &[step]].concat())?;
        let mut rows = Vec::new();
        for (metric, value) in values {
            let name =
                self.metrics.entry(metric.clone()).or_insert_with(|| format!(",{metric},{},", metric.unit().name()));
            let least = if let MetricValue::AtLeast(least) = value { decimal(*least) } else { String::new() };
            for text in [&start, name.as_bytes(), cell(*value).as_bytes(), b",", least.as_bytes(), b"\n"] {
                rows.extend_from_slice(text);
            }
        }
        self.out.write_all(&rows)
    }

    /// The buckets are `bucket_ns` long, and the last one ends at `until_ns`.
    pub fn write_series(
        &mut self,
        run: &[String],
        query: &Query,
        [bucket_ns, until_ns]: [u64; 2],
        values: &[BucketValue],
    ) -> io::Result<()> {
        let metric = [query.metric.to_string(), query.metric.unit().name().into()];
        let start = joined([run, &whose(&query.narrow), &metric].concat())?;
        let mut rows = Vec::new();
        let time = |bucket: u64| decimal(bucket.saturating_mul(bucket_ns).min(until_ns) as f64 / 1e6);
        for (bucket, entry) in (0..).zip(values) {
            rows.extend_from_slice(&start);
            let [samples, failed] =
                [entry.samples, entry.failed].map(|count| if count > 0 { count.to_string() } else { String::new() });
            let weight = if entry.weight > 0.0 { decimal(entry.weight) } else { String::new() };
            let value = cell(entry.value);
            let last = entry.with_failures_last.map(decimal).unwrap_or_default();
            writeln!(rows, ",{},{},{value},{samples},{weight},{failed},{last}", time(bucket), time(bucket + 1))?;
        }
        self.out.write_all(&rows)
    }
}

/// Passes the cells of each row to `take`.
///
/// # Errors
/// The line that cannot be read, or for which `take` returns `None`.
pub fn for_each_row(table: &mut dyn io::Read, take: &mut dyn FnMut(&[&str]) -> Option<()>) -> Result<(), u64> {
    for (line, row) in (2u64..).zip(csv::Reader::from_reader(table).records()) {
        row.ok().and_then(|row| take(&Vec::from_iter(row.iter().map(unescape_formula)))).ok_or(line)?;
    }
    Ok(())
}
