//! Writes and reads the long-format tables `slices.csv` and `series.csv`, which have one row per value.

use std::collections::BTreeMap;
use std::io::{self, Write};

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{BucketValue, Metric, MetricValue, decimal};

use crate::csv_writer::CsvWriter;
use crate::files::cell_escape::unescape_formula;

/// The columns that follow the setting's columns.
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
    /// The preformatted path and unit cells of each metric.
    metrics: BTreeMap<Metric, String>,
}

/// Encodes cells as the start of a CSV row, without a line ending.
fn encode_row_prefix(cells: Vec<String>) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    CsvWriter::new(&mut text, cells).finish()?;
    text.pop();
    Ok(text)
}

fn scope_cells(narrow: &QueryFilter) -> [String; 3] {
    let nodes = narrow.nodes.as_ref().map(|nodes| nodes.join(" "));
    [narrow.group(), narrow.region(), nodes.as_deref()].map(|name| name.unwrap_or_default().into())
}

fn cell(value: MetricValue) -> String {
    value.or_infinite().map(decimal).unwrap_or_default()
}

impl<'a> TidyCsvWriter<'a> {
    /// Writes the header. An axis whose name collides with another column gets the suffix `_axis`.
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

    /// Writes one row per metric. `run` holds the setting's cells and the seed.
    pub fn write_slice(
        &mut self,
        run: &[String],
        narrow: &QueryFilter,
        values: &[(Metric, MetricValue)],
    ) -> io::Result<()> {
        let window = narrow.window.clone().unwrap_or("all".into());
        let step = narrow.step.clone().unwrap_or_default();
        let prefix = encode_row_prefix([run, &[window], &scope_cells(narrow), &[step]].concat())?;
        let mut rows = Vec::new();
        for (metric, value) in values {
            let name =
                self.metrics.entry(metric.clone()).or_insert_with(|| format!(",{metric},{},", metric.unit().name()));
            let lower_bound =
                if let MetricValue::AtLeast(lower_bound) = value { decimal(*lower_bound) } else { String::new() };
            for text in [&prefix, name.as_bytes(), cell(*value).as_bytes(), b",", lower_bound.as_bytes(), b"\n"] {
                rows.extend_from_slice(text);
            }
        }
        self.out.write_all(&rows)
    }

    /// Writes one row per bucket. Buckets are `bucket_ns` long, and the last ends at `until_ns`.
    pub fn write_series(
        &mut self,
        run: &[String],
        query: &Query,
        [bucket_ns, until_ns]: [u64; 2],
        values: &[BucketValue],
    ) -> io::Result<()> {
        let metric = [query.metric.to_string(), query.metric.unit().name().into()];
        let prefix = encode_row_prefix([run, &scope_cells(&query.narrow), &metric].concat())?;
        let mut rows = Vec::new();
        let time = |bucket: u64| decimal(bucket.saturating_mul(bucket_ns).min(until_ns) as f64 / 1e6);
        for (bucket, entry) in (0..).zip(values) {
            rows.extend_from_slice(&prefix);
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

/// Calls `visit` with the cells of each row.
///
/// # Errors
/// Returns the number of the first line that cannot be read, or for which `visit` returns `None`.
pub fn for_each_row(table: &mut dyn io::Read, visit: &mut dyn FnMut(&[&str]) -> Option<()>) -> Result<(), u64> {
    for (line, row) in (2u64..).zip(csv::Reader::from_reader(table).records()) {
        row.ok().and_then(|row| visit(&row.iter().map(unescape_formula).collect::<Vec<_>>())).ok_or(line)?;
    }
    Ok(())
}
