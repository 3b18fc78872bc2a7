//! Packs a run's metric values, latencies and freshness data into text for the journal.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{
    BucketValue, Freshness, Histogram, LARGEST, Metric, MetricValue, OpClass, Samples, SparseHistogram, Threshold,
};

use crate::packed::{Packer, SECTION_END, Unpacker};

/// The number of outcomes of an operation: success and failure.
pub const OUTCOMES: usize = 2;

/// The metric values of one scope, in vocabulary order.
pub type Values = Vec<(Metric, MetricValue)>;

/// Values stored by another build for metrics that this build lacks, keyed by column name.
pub type UnknownValues = Vec<(String, MetricValue)>;

/// Reads the line that starts at byte `offset`.
pub fn read_line_at(mut file: &File, offset: u64) -> std::io::Result<Vec<u8>> {
    let mut line = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    BufReader::with_capacity(4_096, file).read_until(b'\n', &mut line)?;
    Ok(line)
}

/// Calls `read` if the line is JSON. The parser is generic, and is optimised only if this crate calls it.
pub fn with_parsed_json(line: &[u8], read: &mut dyn FnMut(&serde_json::Value)) {
    serde_json::from_slice(line).iter().for_each(read);
}

/// A stored column.
#[derive(Clone, Debug)]
pub enum JournalColumn {
    Known(Metric),
    Unknown(Arc<str>),
}

/// Splits stored values into this build's metrics, sorted in vocabulary order, and unknown columns.
pub fn partition_known(stored: Vec<(JournalColumn, MetricValue)>) -> (Values, UnknownValues) {
    let mut known = Vec::with_capacity(stored.len());
    let mut unknown = Vec::new();
    for (column, value) in stored {
        match column {
            JournalColumn::Known(metric) => known.push((metric, value)),
            JournalColumn::Unknown(name) => unknown.push((name.to_string(), value)),
        }
    }
    if !known.is_sorted_by(|a, b| a.0 < b.0) {
        known = known.into_iter().collect::<BTreeMap<_, _>>().into_iter().collect();
    }
    (known, unknown)
}

/// The columns whose values a journal packs, in their order.
#[derive(Clone, Debug)]
pub enum JournalColumns {
    /// Every column is a metric of this build, in vocabulary order, so [`partition_known`] is not needed.
    Known(Vec<Metric>),
    Mixed(Vec<JournalColumn>),
}

impl JournalColumns {
    pub fn new(columns: Vec<JournalColumn>) -> JournalColumns {
        let mut metrics = Vec::new();
        for column in &columns {
            match column {
                JournalColumn::Known(metric) if metrics.last().is_none_or(|last| last < metric) => {
                    metrics.push(metric.clone())
                }
                JournalColumn::Known(_) | JournalColumn::Unknown(_) => return JournalColumns::Mixed(columns),
            }
        }
        JournalColumns::Known(metrics)
    }

    pub fn unpack(&self, text: &str) -> Option<(Values, UnknownValues)> {
        match self {
            JournalColumns::Known(metrics) => Some((Unpacker::new(text).read_values(metrics)?, Vec::new())),
            JournalColumns::Mixed(columns) => Unpacker::new(text).read_values(columns).map(partition_known),
        }
    }
}

pub fn unpack_metric_values(text: &str) -> Option<Vec<MetricValue>> {
    let mut unpacker = Unpacker::new(text);
    std::iter::from_fn(|| (!unpacker.is_at_end()).then(|| unpacker.read_value())).collect()
}

/// Packs a latency histogram as the gaps between its occupied buckets, and the counts that differ from one.
pub fn pack_latency(packer: &mut Packer, ((kind, outcome), cells): (&(usize, usize), &SparseHistogram)) {
    let head = [*kind as u64, *outcome as u64, cells.min, cells.max, cells.cells.len() as u64];
    for number in head {
        packer.write_u64(number);
    }
    let mut last = 0;
    for (cell, count) in &cells.cells {
        packer.write_u64(((cell - last) as u64) << 1 | u64::from(*count > 1));
        if *count > 1 {
            packer.write_u64(*count);
        }
        last = *cell;
    }
}

/// Returns whether a count is plausible. The limit exceeds the operations of any one run.
pub fn is_plausible_count(count: u64) -> bool {
    u32::try_from(count).is_ok()
}

/// Returns the index of the bucket that lies `step` after the previous bucket, if it is in range.
fn next_cell(last: usize, step: u64, max_cell: usize) -> Option<usize> {
    usize::try_from(step).ok().and_then(|step| last.checked_add(step)).filter(|cell| *cell <= max_cell)
}

pub fn unpack_latency(text: &str) -> Option<BTreeMap<(usize, usize), SparseHistogram>> {
    let max_cell = Histogram::<11>::cell(LARGEST);
    let mut unpacker = Unpacker::new(text);
    let mut histograms = BTreeMap::new();
    while !unpacker.is_at_end() {
        let kind = unpacker.read_u64()? as usize;
        let outcome = unpacker.read_u64()? as usize;
        let mut cells =
            SparseHistogram { min: unpacker.read_u64()?, max: unpacker.read_u64()?, ..SparseHistogram::default() };
        let mut last = 0;
        let cell_count = usize::try_from(unpacker.read_u64()?).ok().filter(|count| *count <= text.len())?;
        cells.cells.reserve_exact(cell_count);
        for _ in 0..cell_count {
            let step = unpacker.read_u64()?;
            last = next_cell(last, step >> 1, max_cell)?;
            let count = if step & 1 == 1 { unpacker.read_u64()? } else { 1 };
            cells.count = cells.count.checked_add(count).filter(|count| is_plausible_count(*count))?;
            cells.cells.push((last, count));
        }
        let is_valid = kind < OpClass::ALL.len() && outcome < OUTCOMES && cells.min <= cells.max;
        if !is_valid {
            return None;
        }
        histograms.insert((kind, outcome), cells);
    }
    Some(histograms)
}

/// Packs the read counts of each cell, which default to one fresh read, and then the pair count of each threshold. Exact
/// ages follow after a full stop, since journal format 20. Writes nothing if there were no reads.
pub fn pack_freshness(packer: &mut Packer, freshness: &Freshness) {
    let cells: Vec<_> = freshness.cells().collect();
    let thresholds: Vec<(Threshold, u64)> = freshness.thresholds().collect();
    if cells.is_empty() && thresholds.is_empty() {
        return;
    }
    packer.write_u64(cells.len() as u64);
    let mut last = 0;
    for (cell, counts) in cells {
        let reads = counts.reads;
        let stale = reads - counts.fresh;
        packer.write_u64(((cell - last) as u64) << 2 | u64::from(reads > 1) << 1 | u64::from(stale > 0));
        for (count, _) in [(reads, 1), (stale, 0)].into_iter().filter(|(count, default)| count > default) {
            packer.write_u64(count);
        }
        last = cell;
    }
    for (threshold, pairs) in thresholds {
        // A pair count is never zero, so a leading zero marks `Never`.
        match threshold {
            Threshold::From(after) => [pairs, after.0].map(|number| packer.write_u64(number)),
            Threshold::Never => [0, pairs].map(|number| packer.write_u64(number)),
        };
    }

    packer.end_section();
    for age in freshness.oldest_stale().into_iter().chain(freshness.cells().filter_map(|(_, cell)| cell.fixed_age)) {
        packer.write_u64(age);
    }
}

pub fn unpack_freshness(text: &str) -> Option<Freshness> {
    let Some((counts, ages)) = text.split_once(SECTION_END) else { return unpack_read_counts(text) };
    let mut freshness = unpack_read_counts(counts)?;
    let mut unpacker = Unpacker::new(ages);
    if freshness.oldest_stale().is_some() {
        freshness.set_oldest_stale(unpacker.read_u64()?)?;
    }
    while !unpacker.is_at_end() {
        freshness.set_fixed_age(unpacker.read_u64()?)?;
    }
    Some(freshness)
}

fn unpack_read_counts(text: &str) -> Option<Freshness> {
    let mut unpacker = Unpacker::new(text);
    let mut freshness = Freshness::default();
    let mut last = 0;
    let mut reads = 0u64;
    let mut pairs = 0u64;
    for _ in 0..if unpacker.is_at_end() { 0 } else { unpacker.read_u64()? } {
        let step = unpacker.read_u64()?;
        last = next_cell(last, step >> 2, Freshness::last_cell())?;
        let cell_reads = if step & 2 == 2 { unpacker.read_u64()? } else { 1 };
        let stale = if step & 1 == 1 { unpacker.read_u64()? } else { 0 };
        reads = reads.checked_add(cell_reads).filter(|reads| is_plausible_count(*reads))?;
        freshness.add_cell(last, [cell_reads.checked_sub(stale)?, cell_reads]);
    }
    while !unpacker.is_at_end() {
        let count = unpacker.read_u64()?;
        let other = unpacker.read_u64()?;
        let (threshold, count) =
            if count == 0 { (Threshold::Never, other) } else { (Threshold::From(Span(other)), count) };
        pairs = pairs.checked_add(count).filter(|pairs| is_plausible_count(*pairs))?;
        freshness.record_threshold(threshold, count);
    }
    Some(freshness)
}

/// Packs samples into text, where they stay until a statistic needs them. The first character identifies their kind.
pub fn pack_samples(samples: &Samples) -> String {
    let mut packer = Packer::default();
    if let Samples::Freshness(freshness) = samples {
        pack_freshness(&mut packer, freshness);
        return tag_freshness_samples(&packer.finish());
    }
    if let Samples::Histogram(ok, failed) = samples {
        pack_latency(&mut packer, (&(0, 0), ok));
        return format!("h{failed}.{}", packer.finish());
    }
    unreachable!("there are two kinds of samples")
}

/// Converts the output of [`pack_freshness`] to the format of [`pack_samples`].
pub fn tag_freshness_samples(packed: &str) -> String {
    format!("f{packed}")
}

pub fn unpack_samples(text: &str) -> Option<Samples> {
    if let Some(packed) = text.strip_prefix('f') {
        return Some(Samples::Freshness(Box::new(unpack_freshness(packed)?)));
    }
    let (failed, packed) = text.strip_prefix('h')?.split_once('.')?;
    Some(Samples::Histogram(unpack_latency(packed)?.pop_first()?.1, failed.parse::<u32>().ok()?.into()))
}

pub fn pack_series(packer: &mut Packer, values: &[BucketValue]) {
    for bucket in values {
        packer.write_value(bucket.value);
        packer.write_u64(bucket.samples);
        packer.write_value(MetricValue::Number(bucket.weight));
        packer.write_u64(bucket.failed);
        if bucket.failed > 0 {
            packer.write_value(bucket.with_failures_last.map_or(MetricValue::NothingToMeasure, MetricValue::Number));
        }
    }
}

/// Unpacks a time series. Journals before format 13 have no weights or failure counts.
pub fn unpack_series(text: &str, has_weights: bool) -> Option<Vec<BucketValue>> {
    let mut unpacker = Unpacker::new(text);
    std::iter::from_fn(|| (!unpacker.is_at_end()).then(|| unpack_bucket(has_weights, &mut unpacker))).collect()
}

fn unpack_bucket(has_weights: bool, unpacker: &mut Unpacker) -> Option<BucketValue> {
    let mut bucket = BucketValue::new(unpacker.read_value()?, unpacker.read_u64()?);
    if has_weights {
        bucket.weight = unpacker.read_value()?.number()?;
        bucket.failed = unpacker.read_u64()?;
        bucket.with_failures_last = if bucket.failed > 0 { unpacker.read_value()?.number() } else { None };
    }
    Some(bucket)
}
