//! The files of a sweep that keeps the timelines of its runs: `regions.csv` and `timelines.csv`.

use std::collections::BTreeMap;
use std::io;

use super::reader::Table;
use super::tables::{csv, texts};
use crate::campaign::aggregate::Aggregate;
use crate::campaign::runs::region_timeline::RegionTimeline;
use crate::measure::number::decimal;

pub(super) const TIMELINES: &str = "timelines.csv";

/// The minimum number of operations in a bucket for a meaningful share.
const OPERATIONS_FEW: f64 = 20.0;

/// One bucket of a case. Each number is that of the region where it is worst.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct WorstBucket {
    pub from_ms: f64,
    pub to_ms: f64,
    pub phase: Option<Phase>,
    /// The shares of failed operations and of stale reads.
    pub failed: f64,
    pub stale: f64,
    pub read_p99_ms: Option<f64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Phase {
    Fault,
    Recovery,
}

/// The buckets of `timelines.csv` by setting, in the order of time.
///
/// # Errors
/// The name of a column in which a row has no number.
pub(crate) fn worst_buckets(timelines: &Table) -> Result<BTreeMap<usize, Vec<WorstBucket>>, &'static str> {
    let mut all: BTreeMap<usize, BTreeMap<u64, WorstBucket>> = BTreeMap::new();
    for row in timelines.rows() {
        let number = |column| row.number(column).filter(|number| number.is_finite()).ok_or(column);
        let (from_ms, to_ms) = (number("at_ms")?, number("to_ms")?);
        let phases = [("fault", Phase::Fault), ("recovery", Phase::Recovery)];
        let phase = phases.into_iter().find(|(word, _)| *word == row.text("phase")).map(|(_, phase)| phase);
        let of_setting = all.entry(number("setting")? as usize).or_default();
        let bucket = of_setting.entry((from_ms * 1e6) as u64).or_insert(WorstBucket {
            from_ms,
            to_ms,
            phase,
            ..WorstBucket::default()
        });
        let (failed, operations, reads) = (number("failed")?, number("operations")?, number("reads")?);
        // Closed-loop clients start few operations while they wait for failures, so repeated failures count even then.
        if operations >= OPERATIONS_FEW || failed > 1.0 {
            bucket.failed = bucket.failed.max(failed / operations.max(failed));
        }
        if reads >= OPERATIONS_FEW {
            bucket.stale = bucket.stale.max(number("stale")? / reads);
        }
        bucket.read_p99_ms =
            bucket.read_p99_ms.into_iter().chain(number("get.latency_ok.p99_ms").ok()).reduce(f64::max);
    }
    Ok(all.into_iter().map(|(setting, worst_buckets)| (setting, worst_buckets.into_values().collect())).collect())
}

/// Builds `regions.csv` and `timelines.csv`.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn files(aggregate: &Aggregate) -> io::Result<Vec<(&'static str, Vec<u8>)>> {
    let (run, counts) =
        (["setting", "seed", "region"], ["operations", "failed", "reads", "stale", "get.latency_ok.p99_ms"]);
    let mut regions = vec![texts(&[&run[..], &["window"], &counts, &["put.latency_ok.p99_ms"]].concat())];
    let mut timelines = vec![texts(&[&run[..], &["at_ms", "to_ms", "phase"], &counts].concat())];
    let mut last_setting = None;
    aggregate.visit(|run, row| {
        let Some(timeline) = &row.course else { return };
        let of_run = [run.setting.to_string(), run.seed.to_string()];
        regions.extend(window_rows(timeline).map(|cells| [&of_run[..], &cells].concat()));
        // Keep only the timeline of each setting's first seed, since all seeds would take up most of the directory.
        if last_setting.replace(run.setting) != Some(run.setting) {
            timelines.extend(bucket_rows(timeline).map(|cells| [&of_run[..], &cells].concat()));
        }
    })?;
    Ok(vec![("regions.csv", csv(regions)), (TIMELINES, csv(timelines))])
}

fn milliseconds(ns: Option<u64>) -> String {
    ns.map_or(String::new(), |ns| decimal(ns as f64 / 1e6))
}

fn window_rows(timeline: &RegionTimeline) -> impl Iterator<Item = Vec<String>> {
    timeline.regions.iter().flat_map(|region| {
        region.windows.iter().map(|one| {
            let counts = [one.operations, one.failed, one.reads, one.stale].map(|count| count.to_string());
            [&[region.name.clone(), one.window.clone()][..], &counts, &[one.read_p99, one.write_p99].map(milliseconds)]
                .concat()
        })
    })
}

fn bucket_rows(timeline: &RegionTimeline) -> impl Iterator<Item = Vec<String>> {
    let buckets = timeline.load_ends.div_ceil(timeline.bucket.max(1)) as usize;
    timeline.regions.iter().flat_map(move |region| {
        (0..buckets).map(move |at| {
            let from = at as u64 * timeline.bucket;
            let to = from.saturating_add(timeline.bucket).min(timeline.load_ends);
            let covers = |spans: &[(u64, u64)]| spans.iter().any(|span| (span.0..span.1).contains(&from.midpoint(to)));
            let phases = [("fault", &timeline.faults), ("recovery", &timeline.recoveries)];
            let phase = phases.into_iter().find(|(_, spans)| covers(spans)).map_or("", |(phase, _)| phase);
            let counts = [&region.operations, &region.failed, &region.reads, &region.stale];
            let counts = counts.map(|counts| counts.get(at).unwrap_or(&0).to_string());
            let first = [region.name.clone(), milliseconds(Some(from)), milliseconds(Some(to)), phase.into()];
            [&first[..], &counts, &[milliseconds(region.read_p99.get(at).copied().flatten())]].concat()
        })
    })
}
