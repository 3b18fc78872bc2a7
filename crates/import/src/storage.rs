//! Imports storage service times from `nodetool tablehistograms`.

use dynamo_sim_core::kernel::{Span, ln, pow};
use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_scenario::Store;
use dynamo_sim_scenario::files::{HistogramKind, Histograms, Percentiles};
use dynamo_sim_scenario::spec::ValueOrigin;
use dynamo_sim_scenario::values::Size;
use serde_json::{Value as Json, json};

use super::keyspace::Schema;
use super::read::Contents;
use super::writer::{ScenarioWriter, format_list, format_value, to_json};

/// The assumed number of accesses among which Cassandra's maximum was the slowest. `nodetool` does not print the real
/// count.
const ACCESSES_PER_MAX: f64 = 1e5;

/// ScyllaDB computes its table from this many recent accesses (`table_stats` in `replica/database.hh`, and
/// `buffer_samples` in `tools/scylla-nodetool.cc`).
const SCYLLA_SAMPLES: f64 = 256.0;

/// The quantiles at which the assumed tail has points.
const TAIL_FRACTIONS: [f64; 4] = [0.99, 0.997, 0.999, 0.9999];

/// Writes the read and write service times, assuming typical values if none were measured.
pub(super) fn write(contents: &Contents, schema: &Schema<'_>, writer: &mut ScenarioWriter) {
    let name = |table: &'_ Histograms| match &table.kind {
        HistogramKind::Storage(name) => Some(name.clone()),
        HistogramKind::Requests => None,
    };
    let is_chosen =
        |(keyspace, table): (String, String)| schema.keyspace == Some(&keyspace) && schema.table == Some(&table);
    let storage_tables: Vec<&Histograms> = contents.histograms.iter().filter(|table| name(table).is_some()).collect();
    let chosen_table = storage_tables.iter().find(|table| name(table).flatten().is_some_and(is_chosen));
    // If there is only one table, it is used whatever its name.
    let table = chosen_table
        .or(storage_tables.iter().find(|table| storage_tables.len() == 1 || name(table) == Some(None)))
        .copied();
    if let Some(other) = storage_tables.iter().find(|other| table.is_none_or(|table| table.location != other.location))
    {
        let text = "only the first output for the selected table is used, and it applies to all nodes";
        writer.report_not_simulated("other tablehistograms", text, &other.location);
    }
    let columns = [
        ("read", table.and_then(|table| table.read.as_ref()), "200us"),
        ("write", table.and_then(|table| table.write.as_ref()), "50us"),
    ];
    for (access, column, typical) in columns {
        let path = format!("cluster.storage.{access}");
        let subject = format!("storage {access}");
        match table.zip(column) {
            Some((table, column)) => {
                writer.set(&path, json!({ "quantiles": { "points": quantile_points(column, writer.store) } }));
                writer.set_origin(&path, ValueOrigin::Measured);
                let ends = [column.points[0], column.points[column.points.len() - 1]];
                let [first, last] = ends.map(|(fraction, value)| {
                    format!("P{} {}", (fraction * 1e4).round() / 100.0, format_value(&to_json(&value)))
                });
                let table_suffix =
                    name(table).flatten().map_or(String::new(), |(keyspace, table)| format!(", of {keyspace}.{table}"));
                writer.report_taken(&subject, format!("{first} to {last}{table_suffix}"), &table.location);
            }
            None => {
                writer.set(&path, json!({ "lognormal": { "median": typical, "sigma": 0.5 } }));
                writer.report_assumed_field(&subject, &path, format!("median {typical}"), "nodetool tablehistograms");
            }
        }
    }
    if let Some(table) = table {
        if columns.iter().any(|(_, column, _)| column.is_some()) {
            let text = if writer.store == Store::ScyllaDb6 {
                format!(
                    "ScyllaDB's table covers a sample of only {SCYLLA_SAMPLES} requests, so Max is about P99.6 and P99 \
                     is rough; an exponential tail is assumed beyond Max"
                )
            } else {
                "P99.9 is not measured, so a power law is assumed between the highest percentile and Max".into()
            };
            writer.report_assumed("storage tail", text, "--set cluster.storage.read=… --set cluster.storage.write=…");
        }
        if !table.other_columns.is_empty() {
            writer.report_not_simulated("other columns", format_list(&table.other_columns), &table.location);
        }
        if let Some(bytes) = table.partition_bytes {
            let text = format!(
                "median {}; not used as the value size, because a request may access only part of a partition",
                format_value(&to_json(&Size(bytes)))
            );
            writer.report_not_simulated("partition size", text, &table.location);
        }
    }
}

/// Returns the quantile points of a column, with an assumed tail beyond its last percentile.
fn quantile_points(column: &Percentiles, store: Store) -> Json {
    let (_, first) = column.points[0];
    let (last_fraction, last) = column.points[column.points.len() - 1];
    let max = column.max.unwrap_or(last);
    let mut points = vec![(0.0, column.min.unwrap_or(first))];
    points.extend(&column.points);
    if max == last {
        points.push((1.0, max));
    } else if store == Store::ScyllaDb6 && last_fraction <= 0.99 {
        points.extend(tail_beyond_max(last_fraction, last, max));
    } else {
        points.extend(tail_up_to_max(last_fraction, last, max));
    }
    points.iter().map(|(fraction, value)| json!([to_json(fraction), to_json(value)])).collect()
}

/// Returns a power law from the last percentile to the maximum. A straight line would make one access in a thousand
/// almost as slow as the maximum.
fn tail_up_to_max(last_fraction: f64, last: Span, max: Span) -> Vec<(f64, Span)> {
    let mut points = Vec::new();
    for fraction in TAIL_FRACTIONS.into_iter().filter(|fraction| *fraction > last_fraction) {
        let exponent = ln((1.0 - last_fraction) / (1.0 - fraction)) / ln((1.0 - last_fraction) * ACCESSES_PER_MAX);
        let value = last.0 as f64 * pow(max.0 as f64 / last.0 as f64, exponent);
        points.push((fraction, round_to_micros(value).clamp(last, max)));
    }
    points.push((1.0, max));
    points
}

/// Returns an exponential tail through the last percentile and the maximum of ScyllaDB's small sample. A power law
/// through two such close points would turn a single slow access into stalls of seconds.
fn tail_beyond_max(last_fraction: f64, last: Span, max: Span) -> Vec<(f64, Span)> {
    // On average, the largest of n samples is exceeded with probability 1 / (n + 1).
    let beyond_max = 1.0 / (SCYLLA_SAMPLES + 1.0);
    let scale = (max.0 - last.0) as f64 / ln((1.0 - last_fraction) / beyond_max);
    let exceeded_with = |chance: f64| round_to_micros(max.0 as f64 + scale * ln(beyond_max / chance)).max(max);

    let max_fraction = round_significant(1.0 - beyond_max, 3);
    let mut points = vec![(max_fraction, max)];
    for fraction in TAIL_FRACTIONS.into_iter().filter(|fraction| *fraction > max_fraction) {
        points.push((fraction, exceeded_with(1.0 - fraction)));
    }
    points.push((1.0, exceeded_with(1.0 / ACCESSES_PER_MAX)));
    points
}

fn round_to_micros(ns: f64) -> Span {
    Span((ns / 1e3).round() as u64 * 1_000)
}
