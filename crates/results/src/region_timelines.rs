//! Writes `regions.csv` and `timelines.csv` for sweeps that keep per-region timelines, and reads the latter back.

use std::collections::BTreeMap;
use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::RegionTimeline;
use dynamo_sim_core::measure::decimal;
use dynamo_sim_data::{to_csv, to_strings};

use super::reader::Table;

pub(super) const TIMELINES: &str = "timelines.csv";

/// The minimum number of operations in a bucket for a meaningful rate.
const BUCKET_OPERATIONS_MIN: f64 = 20.0;

/// One time bucket of a case. Each field is the worst value over all regions.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct WorstBucket {
    pub from_ms: f64,
    pub to_ms: f64,
    pub phase: Option<Phase>,
    /// The rates of failed operations and stale reads.
    pub failed: f64,
    pub stale: f64,
    pub read_p99_ms: Option<f64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    Fault,
    Recovery,
}

/// The buckets of one region in chronological order.
#[derive(Default)]
struct RegionCounts {
    starts: Vec<u64>,
    failed: Vec<Count>,
    stale: Vec<Count>,
}

#[derive(Clone, Copy)]
struct Count {
    events: f64,
    trials: f64,
}

impl Count {
    fn rate(self) -> f64 {
        self.events / self.trials.max(self.events)
    }
}

/// Returns the event rate of one bucket. A bucket with events but few trials is pooled with its neighbours.
fn pooled_rate(buckets: &[Count], index: usize) -> f64 {
    let mut pool = buckets[index];
    if pool.events == 0.0 {
        return 0.0;
    }
    let mut earlier = buckets[..index].iter().rev();
    let mut later = buckets[index + 1..].iter();
    while pool.trials < BUCKET_OPERATIONS_MIN && earlier.len() + later.len() > 0 {
        for neighbour in earlier.next().into_iter().chain(later.next()) {
            pool.events += neighbour.events;
            pool.trials += neighbour.trials;
        }
    }
    pool.rate()
}

/// Returns the buckets of `timelines.csv` by setting, in chronological order.
///
/// # Errors
/// Returns the name of a column in which a row lacks a number.
pub fn worst_buckets(timelines: &Table) -> Result<BTreeMap<usize, Vec<WorstBucket>>, &'static str> {
    let mut by_setting: BTreeMap<usize, BTreeMap<u64, WorstBucket>> = BTreeMap::new();
    let mut regions: BTreeMap<(usize, String), RegionCounts> = BTreeMap::new();
    for row in timelines.rows() {
        let number = |column| row.number(column).filter(|number| number.is_finite()).ok_or(column);
        let from_ms = number("at_ms")?;
        let to_ms = number("to_ms")?;
        let phases = [("fault", Phase::Fault), ("recovery", Phase::Recovery)];
        let phase = phases.into_iter().find(|(word, _)| *word == row.text("phase")).map(|(_, phase)| phase);
        let setting = number("setting")? as usize;
        let start = (from_ms * 1e6) as u64;
        let empty = WorstBucket { from_ms, to_ms, phase, ..WorstBucket::default() };
        let bucket = by_setting.entry(setting).or_default().entry(start).or_insert(empty);
        bucket.read_p99_ms =
            bucket.read_p99_ms.into_iter().chain(number("get.latency_ok.p99_ms").ok()).reduce(f64::max);

        let region = regions.entry((setting, row.text("region").into())).or_default();
        region.starts.push(start);
        region.failed.push(Count { events: number("failed")?, trials: number("operations")? });
        region.stale.push(Count { events: number("stale")?, trials: number("reads")? });
    }
    for ((setting, _), region) in regions {
        for (index, start) in region.starts.iter().enumerate() {
            let bucket = by_setting.entry(setting).or_default().entry(*start).or_default();
            // Pool a bucket with its neighbours only if it has at most one failure. Closed-loop clients start few
            // operations while they wait for failing ones, so a sparse bucket with several failures is a real outage.
            let failures = region.failed[index];
            let failed = if failures.events > 1.0 { failures.rate() } else { pooled_rate(&region.failed, index) };
            bucket.failed = bucket.failed.max(failed);
            bucket.stale = bucket.stale.max(pooled_rate(&region.stale, index));
        }
    }
    Ok(by_setting
        .into_iter()
        .map(|(setting, worst_buckets)| (setting, worst_buckets.into_values().collect()))
        .collect())
}

/// Builds `regions.csv` and `timelines.csv`.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn build_files(aggregate: &Aggregate) -> io::Result<Vec<(&'static str, Vec<u8>)>> {
    let run = ["setting", "seed", "region"];
    let counts = ["operations", "failed", "reads", "stale", "get.latency_ok.p99_ms"];
    let mut regions = vec![to_strings(&[&run[..], &["window"], &counts, &["put.latency_ok.p99_ms"]].concat())];
    let mut timelines = vec![to_strings(&[&run[..], &["at_ms", "to_ms", "phase"], &counts].concat())];
    let mut last_setting = None;
    aggregate.for_each_run(|run, row| {
        let Some(timeline) = &row.course else { return };
        let run_cells = [run.setting.to_string(), run.seed.to_string()];
        regions.extend(window_rows(timeline).map(|cells| [&run_cells[..], &cells].concat()));
        // Keep only the timeline of each setting's first seed, since all seeds would take up most of the directory.
        if last_setting.replace(run.setting) != Some(run.setting) {
            timelines.extend(bucket_rows(timeline).map(|cells| [&run_cells[..], &cells].concat()));
        }
    })?;
    Ok(vec![("regions.csv", to_csv(regions)), (TIMELINES, to_csv(timelines))])
}

fn format_ms(ns: Option<u64>) -> String {
    ns.map_or(String::new(), |ns| decimal(ns as f64 / 1e6))
}

fn window_rows(timeline: &RegionTimeline) -> impl Iterator<Item = Vec<String>> {
    timeline.regions.iter().flat_map(|region| {
        region.windows.iter().map(|phase| {
            let counts = [phase.operations, phase.failed, phase.reads, phase.stale].map(|count| count.to_string());
            [
                &[region.name.clone(), phase.window.clone()][..],
                &counts,
                &[phase.read_p99, phase.write_p99].map(format_ms),
            ]
            .concat()
        })
    })
}

fn bucket_rows(timeline: &RegionTimeline) -> impl Iterator<Item = Vec<String>> {
    let buckets = timeline.load_ends.div_ceil(timeline.bucket.max(1)) as usize;
    timeline.regions.iter().flat_map(move |region| {
        (0..buckets).map(move |index| {
            let from = index as u64 * timeline.bucket;
            let to = from.saturating_add(timeline.bucket).min(timeline.load_ends);
            let covers = |spans: &[(u64, u64)]| spans.iter().any(|span| (span.0..span.1).contains(&from.midpoint(to)));
            let phases = [("fault", &timeline.faults), ("recovery", &timeline.recoveries)];
            let phase = phases.into_iter().find(|(_, spans)| covers(spans)).map_or("", |(phase, _)| phase);
            let counts = [&region.operations, &region.failed, &region.reads, &region.stale];
            let counts = counts.map(|counts| counts.get(index).unwrap_or(&0).to_string());
            let first = [region.name.clone(), format_ms(Some(from)), format_ms(Some(to)), phase.into()];
            [&first[..], &counts, &[format_ms(region.read_p99.get(index).copied().flatten())]].concat()
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sparse_buckets_are_pooled_to_twenty_trials() {
        let buckets = [1.0, 0.0, 2.0, 0.0, 0.0, 4.0].map(|events| Count { events, trials: 5.0 });
        let rates = [0, 1, 2, 5].map(|index| pooled_rate(&buckets, index));
        assert_eq!(rates, [3.0 / 20.0, 0.0, 3.0 / 25.0, 6.0 / 20.0]);
        assert_eq!(pooled_rate(&buckets[..2], 0), 1.0 / 10.0);
    }
}
