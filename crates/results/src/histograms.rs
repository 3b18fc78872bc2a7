//! Groups the latencies of successful operations into adaptive bins. A sweep stores them in `histograms.csv`; for a
//! single run they are derived from `latency.hlog`.

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::measure::{Histogram, MetricOp, OpClass, decimal};
use dynamo_sim_data::files::buckets_by_tag;
use dynamo_sim_data::{to_csv, to_strings};
use dynamo_sim_scenario::Loaded;

use super::error::{Cause, StoredError};
use super::file_store::Store;
use super::reader::Table;

pub(super) const SWEEP_FILE: &str = "histograms.csv";
pub(super) const RUN_FILE: &str = "latency.hlog";
const COLUMNS: [&str; 5] = ["setting", "op", "from_ms", "to_ms", "count"];

/// Merges the non-empty cells of a histogram, given as (nanoseconds, count), into bins. A bin ends once it has a tenth
/// of the remaining operations, or before its width exceeds a fifth of its latency. This preserves tails and gaps in
/// about a hundred bins instead of thousands of cells.
fn bin_rows(setting: u32, op: &str, cells: &[(u64, u64)]) -> Vec<Vec<String>> {
    let mut remaining: u64 = cells.iter().map(|(_, count)| count).sum();
    let mut rows = Vec::new();
    let mut cells = cells.iter().peekable();
    while let Some(&(from, mut count)) = cells.next() {
        let mut to = from;
        while let Some((next, next_count)) =
            cells.next_if(|(next, _)| count < remaining / 10 && *next <= from + from / 5)
        {
            to = *next;
            count += next_count;
        }
        remaining -= count;
        let [from, to] = [from, to].map(|ns| decimal(ns as f64 / 1e6));
        rows.push(vec![setting.to_string(), op.into(), from, to, count.to_string()]);
    }
    rows
}

/// Builds `histograms.csv`, pooling the operations of all seeds.
pub(super) fn build_file(loaded: &Loaded, aggregate: &Aggregate) -> (&'static str, Vec<u8>) {
    let mut table = vec![to_strings(&COLUMNS)];
    for setting in loaded.settings.iter().map(|setting| setting.number) {
        for (&(kind, outcome), histogram) in
            aggregate.distributions(setting).into_iter().flat_map(|pooled| &pooled.latency)
        {
            if outcome == 0 && OpClass::ALL[kind] != MetricOp::Ops.into() {
                let cells = histogram.cells.iter().map(|(cell, count)| (Histogram::<11>::least(*cell), *count));
                table.extend(bin_rows(setting, OpClass::ALL[kind].as_str(), &cells.collect::<Vec<_>>()));
            }
        }
    }
    (SWEEP_FILE, to_csv(table))
}

/// Builds the table of `histograms.csv` for a single run, from the run's stored histograms.
pub(super) fn read_run_table(store: &Store) -> Result<Table, StoredError> {
    let path = store.file_path(RUN_FILE);
    let mut table = vec![to_strings(&COLUMNS)];
    for (tag, cells) in buckets_by_tag(&store.read_text(RUN_FILE)?).ok_or_else(|| Cause::HashMismatch.at(&path))? {
        table.extend(tag.strip_suffix(".ok").into_iter().flat_map(|op| bin_rows(0, op, &cells)));
    }
    Table::parse(&path, &to_csv(table), |_| true)
}
