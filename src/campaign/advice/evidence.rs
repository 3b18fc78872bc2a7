//! The few numbers of each run that harms, the frontier and the answer are made from.

use super::bounds::{Reading, Requirement};
use super::estimate::Events;
use super::harms::HarmKind;
use crate::campaign::fold::{Aggregate, Row};
use crate::campaign::play::{Checks, RunSummary};
use crate::check::expectation::Query;
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, MetricOp, Stat};

/// The whole of a run.
pub const ALL: &str = "all";
/// The window before the first fault.
pub const BEFORE: &str = "before";

pub(super) const WINDOWS: [&str; 2] = [ALL, BEFORE];
const OPS: [MetricOp; 3] = [MetricOp::Get, MetricOp::Put, MetricOp::Update];
/// In the order of preference.
const STATS: [Stat; 3] = [Stat::P999, Stat::P99, Stat::P50];

/// One run.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// Its seed.
    pub seed: u64,
    /// Whether the simulator failed in it.
    pub failed: bool,
    /// In the order of [`HarmKind::ALL`].
    pub harms: [Events; 3],
    /// As in [`Row`].
    pub unavailability: Option<f64>,
    /// What it says of each requirement.
    pub readings: Vec<Reading>,
    /// The metric that settings are ranked by.
    pub rank: Option<f64>,
    latencies: Percentiles,
}

/// By window, kind of operation and percentile; NaN where there is none, which takes half the memory of an option.
#[derive(Clone, Copy, Debug)]
struct Percentiles([[[f64; 3]; 3]; 2]);

impl Default for Percentiles {
    fn default() -> Percentiles {
        Percentiles([[[f64::NAN; 3]; 3]; 2])
    }
}

impl Sample {
    fn of(run: &RunSummary, row: &Row) -> Sample {
        let latency = |window, op, stat| number(row, Some(window), &Metric::Latency(op, stat)).unwrap_or(f64::NAN);
        Sample {
            seed: run.seed,
            failed: run.failed.is_some(),
            harms: HarmKind::ALL.map(|kind| events(row, kind).unwrap_or_default()),
            unavailability: row.unavailability,
            latencies: Percentiles(WINDOWS.map(|window| OPS.map(|op| STATS.map(|stat| latency(window, op, stat))))),
            ..Sample::default()
        }
    }

    /// `None` if the run had no operation that it could happen to, or did not measure it.
    pub fn harm(&self, kind: HarmKind) -> Option<Events> {
        Some(self.harms[kind as usize]).filter(|events| events.operations > 0)
    }

    /// One of the [`Latencies`], in milliseconds.
    pub fn latency(&self, window: &str, metric: &Metric) -> Option<f64> {
        let Metric::Latency(op, stat) = metric else { return None };
        let of_window = &self.latencies.0[WINDOWS.iter().position(|known| *known == window)?];
        let of_op = &of_window[OPS.iter().position(|known| known == op)?];
        Some(of_op[STATS.iter().position(|known| known == stat)?]).filter(|time| !time.is_nan())
    }
}

/// A metric of a whole run, or of a window if rows have it there.
pub(super) fn number(row: &Row, window: Option<&str>, metric: &Metric) -> Option<f64> {
    match window {
        None | Some(ALL) => row.number(metric),
        Some(window) => row.number_in(window, metric),
    }
}

/// The operations of a kind that succeeded.
pub(super) fn successes(row: &Row, window: Option<&str>, op: MetricOp) -> Option<f64> {
    Some(number(row, window, &Metric::Count(op))? * number(row, window, &Metric::Success(op))?)
}

/// A harm in the whole run.
pub(super) fn events(row: &Row, kind: HarmKind) -> Option<Events> {
    let (count, operations) = match kind {
        HarmKind::LostWrites => {
            let lost = row.number(&Metric::LostWrites)?;
            // Only a loss tells the number of acknowledged writes. The successful ones lack those of the warm-up.
            let acknowledged = row.number(&Metric::LostFraction).filter(|share| *share > 0.0).map(|share| lost / share);
            let successful = [MetricOp::Put, MetricOp::Delete].into_iter().filter_map(|op| successes(row, None, op));
            (lost, acknowledged.unwrap_or_else(|| successful.sum::<f64>().max(1.0)))
        }
        HarmKind::StaleReads => (row.number(&Metric::StaleReads)?, successes(row, None, MetricOp::Get)?),
        HarmKind::FailedOperations => {
            let failures = FailureReason::ALL.iter().map(|reason| Metric::Failures(MetricOp::Ops, *reason));
            let failures = failures.chain([Metric::Unfinished(MetricOp::Ops)]).filter_map(|metric| row.number(&metric));
            (failures.sum(), row.number(&Metric::Count(MetricOp::Ops))?)
        }
    };
    Some(Events { count: count as u64, operations: operations.max(count).round() as u64 })
}

/// The runs of a sweep.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// By the number of the setting, then by seed.
    pub settings: Vec<Vec<Sample>>,
}

/// What is read of each run besides its harms and latencies.
#[derive(Clone, Copy, Debug)]
pub struct Questions<'a> {
    /// What the runs were asked, in the order of their answers.
    pub checks: &'a Checks,
    /// The bounds.
    pub requirements: &'a [Requirement],
    /// The metric that settings are ranked by.
    pub rank_by: Option<&'a Query>,
}

impl Evidence {
    /// Reads the runs of so many settings.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn of(folded: &Aggregate, settings: usize, questions: Questions<'_>) -> Result<Evidence, String> {
        let mut evidence = Evidence { settings: vec![Vec::new(); settings] };
        folded.each(|run, row| evidence.add(run, row, questions))?;
        Ok(evidence)
    }

    /// Adds a run after those of its setting, if there is such a setting.
    pub fn add(&mut self, run: &RunSummary, row: &Row, questions: Questions<'_>) {
        let Some(samples) = self.settings.get_mut(run.setting as usize) else { return };
        let Questions { checks, requirements, rank_by } = questions;
        samples.push(Sample {
            readings: requirements.iter().map(|requirement| requirement.read(run, row, checks)).collect(),
            rank: rank_by.and_then(|query| number(row, query.narrow.window.as_deref(), &query.metric)),
            ..Sample::of(run, row)
        });
    }
}

/// The latencies by which runs are compared: of reads and of writes, the highest percentile that all runs have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Latencies {
    /// [`BEFORE`] if it has operations, since the timeouts of a fault are failures and would hide how fast the rest is.
    pub window: &'static str,
    /// At most one of reads and one of writes.
    pub metrics: Vec<Metric>,
    /// What is missing, and what is used in its place.
    pub notes: Vec<String>,
}

impl Latencies {
    /// Of the runs of these settings.
    pub fn of(settings: &[impl AsRef<[Sample]>]) -> Latencies {
        let samples = || settings.iter().flat_map(AsRef::as_ref).filter(|sample| !sample.failed);
        let has_any = |op| samples().any(|sample| sample.latency(ALL, &Metric::Latency(op, Stat::P50)).is_some());
        let writes = if has_any(MetricOp::Put) { MetricOp::Put } else { MetricOp::Update };
        let ops: Vec<MetricOp> = [MetricOp::Get, writes].into_iter().filter(|op| has_any(*op)).collect();
        let best = |window: &str, op: MetricOp| {
            let has_all = |stat: &Stat| samples().all(|run| run.latency(window, &Metric::Latency(op, *stat)).is_some());
            STATS.into_iter().find(has_all)
        };
        let known = |window: &str| ops.iter().filter(|op| best(window, **op).is_some()).count();
        let window = if known(BEFORE) >= known(ALL).max(1) { BEFORE } else { ALL };
        let mut found = Latencies { window, metrics: Vec::new(), notes: Vec::new() };
        for op in ops.iter().copied() {
            let (stat, word) = (best(window, op), op.word());
            found.metrics.extend(stat.map(|stat| Metric::Latency(op, stat)));
            found.notes.extend(match stat {
                Some(Stat::P999) => None,
                Some(stat) => Some(format!("{} of {word}s is used: too few samples for P99.9", percentile(stat))),
                None => Some(format!("the latency of {word}s is not compared: too few samples in some runs")),
            });
        }
        found
    }

    /// Where they are measured, as a phrase.
    pub fn place(&self) -> &'static str {
        if self.window == BEFORE { "before the first fault" } else { "over the whole run" }
    }
}

/// The name of one of the percentiles of [`Latencies`].
pub(super) fn percentile(stat: Stat) -> &'static str {
    match stat {
        Stat::P999 => "P99.9",
        Stat::P99 => "P99",
        _ => "P50",
    }
}
