//! The per-run measurements from which the harms, the frontier and the answer are computed.

use crate::harms::CheckHarmKindExt;
use crate::harms::HarmExt;
use std::io;

use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat};

use super::bounds::{Reading, Requirement};
use super::latency::{self, COMPARED_OPS, COMPARED_PERCENTILES, PooledLatency};
use super::ranking::RankBy;
use super::saturation::CapacityUse;
use crate::aggregate::{Aggregate, Distributions, Row};
use crate::harms::total::Harm;
use crate::harms::{CheckHarmKind, HarmKind};
use crate::runs::notices::recovery;
use crate::runs::result::RunSummary;
use crate::statistics::cell::{Cell, MissingReason, Statistic};
use crate::statistics::estimate::EventCount;
use crate::statistics::latencies::Percentile;
use crate::statistics::reduction::{ReduceOptions, RunContribution, reduce};
use crate::verdicts::untested::Untested;

/// The name of the window that covers the whole run.
pub const ALL: &str = "all";
/// The window before the first fault.
pub const BEFORE: &str = "before";

/// The window from the first fault to the end of the last.
pub(super) const DURING: &str = "during";

const MEASURED_WINDOWS: [&str; 3] = [ALL, BEFORE, DURING];

/// The measurements of one run that the advice uses.
#[derive(Clone, Debug, Default)]
pub struct RunMeasurements {
    /// The run's seed.
    pub seed: u64,
    /// Whether the simulator failed in this run.
    pub failed: bool,
    /// The harm counts, in the order of [`HarmKind::ALL`].
    pub harms: [EventCount; 3],
    /// The number of occurrences of permanent harms other than those in `harms`.
    pub(super) other_permanent_harm: u64,
    /// The failure rate in the worst fault, as in [`Row`].
    pub unavailability: Option<f64>,
    /// The run's measurement for each requirement.
    pub readings: Vec<Reading>,
    /// For each requirement, the verdict if the run could not have violated it.
    pub(super) untested: Vec<Option<Untested>>,
    /// The run's reading for each client subset (region or group) of each requirement.
    pub(super) subset_readings: Vec<Vec<Reading>>,
    /// The weights and samples that some readings need for pooling, keyed by requirement and subset index.
    pooling: Vec<((usize, Option<usize>), RunContribution)>,
    pub(super) capacity_use: CapacityUse,
    /// The metric that settings are ranked by.
    rank: Option<Box<RunContribution>>,
    /// The name of a fault from which the cluster had not recovered when the clients stopped, as in [`Row`].
    pub unrecovered: Option<String>,
    /// The number of real operations that each simulated operation represents.
    pub(super) sample_factor: u64,
    latencies: Percentiles,
}

/// Latencies by window, operation and percentile. Missing values are NaN, which takes half the memory of an `Option`.
#[derive(Clone, Copy, Debug)]
struct Percentiles([[[f64; 3]; COMPARED_OPS.len()]; MEASURED_WINDOWS.len()]);

impl Default for Percentiles {
    fn default() -> Percentiles {
        Percentiles([[[f64::NAN; 3]; COMPARED_OPS.len()]; MEASURED_WINDOWS.len()])
    }
}

impl RunMeasurements {
    fn from_run(run: &RunSummary, row: &Row) -> RunMeasurements {
        // Record the latencies of the phases only if the run has a fault. If it has only a membership change,
        // settings must be compared over the whole run, because they differ during that change.
        let has_faults = row.number(&Metric::FaultsHits).is_some();
        let latency = |window, op: OpClass, stat| match row.number_in_window(Some(window), &op.latency_metric(stat)) {
            Some(ms) if has_faults || window == ALL => ms,
            _ => f64::NAN,
        };
        RunMeasurements {
            seed: run.seed,
            failed: run.failed.is_some(),
            harms: HarmKind::ALL.map(|kind| row.events(kind).unwrap_or_default()),
            other_permanent_harm: CheckHarmKind::non_headline()
                .filter(|kind| kind.declaration().is_permanent)
                .filter_map(|kind| Some(kind.events(&|metric| row.number(metric))?.count))
                .sum(),
            unavailability: row.unavailability,
            unrecovered: row.unrecovered.clone(),
            sample_factor: row.sample_factor(),
            latencies: Percentiles(
                MEASURED_WINDOWS
                    .map(|window| COMPARED_OPS.map(|op| COMPARED_PERCENTILES.map(|stat| latency(window, op, stat)))),
            ),
            ..RunMeasurements::default()
        }
    }

    pub(super) fn pooling(&self, bound: usize, subset: Option<usize>) -> Option<&RunContribution> {
        self.pooling.iter().find(|(key, _)| *key == (bound, subset)).map(|(_, input)| input)
    }

    /// Returns the counts of one harm, or `None` if the run did not measure it or had no operation that it could
    /// affect.
    pub fn harm(&self, kind: HarmKind) -> Option<EventCount> {
        Some(self.harms[kind as usize]).filter(|events| events.operations > 0)
    }

    /// Returns one of the [`ComparedLatencies`], in milliseconds.
    pub fn latency(&self, window: &str, metric: &Metric) -> Option<f64> {
        let (op, stat) = &OpClass::from_latency_metric(metric)?;
        let by_op = &self.latencies.0[MEASURED_WINDOWS.iter().position(|other| *other == window)?];
        let by_percentile = &by_op[COMPARED_OPS.iter().position(|other| other == op)?];
        Some(by_percentile[COMPARED_PERCENTILES.iter().position(|other| other == stat)?]).filter(|time| !time.is_nan())
    }
}

/// The measurements of all runs of a sweep, on which the advice is based.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The runs, indexed by setting number and sorted by seed.
    pub settings: Vec<Vec<RunMeasurements>>,
    /// The pooled percentiles, by setting.
    pub latencies: Vec<Vec<PooledLatency>>,
    /// Each setting's value of the metric that is used for ranking.
    pub(super) ranks: Vec<Cell>,
}

/// Specifies what to extract from each run besides its harms and latencies.
#[derive(Clone, Copy, Debug)]
pub struct AdviceRequest<'a> {
    /// The bounds.
    pub requirements: &'a [Requirement],
    /// The metric or axis that ranks the settings; `None` to rank by cost.
    pub rank_by: Option<&'a RankBy>,
}

impl AdviceRequest<'_> {
    /// Returns the latency percentiles that some bound limits, without duplicates.
    fn percentiles(&self) -> Vec<Percentile> {
        let mut percentiles = Vec::new();
        let subsets = self.requirements.iter().flat_map(|requirement| &requirement.subsets).map(|(_, subset)| subset);
        for percentile in self.requirements.iter().chain(subsets).filter_map(Requirement::percentile) {
            if !percentiles.contains(percentile) {
                percentiles.push(percentile.clone());
            }
        }
        percentiles
    }
}

impl Evidence {
    /// Creates empty evidence. `settings` is the number of settings.
    pub fn new(settings: usize) -> Evidence {
        let latencies = vec![Vec::new(); settings];
        let ranks = vec![Cell::missing(MissingReason::NoData, Statistic::Median); settings];
        Evidence { settings: vec![Vec::new(); settings], latencies, ranks }
    }

    /// Reads the runs of `aggregate` that are not yet in the evidence. Returns the settings that gained runs.
    pub(crate) fn add_new_runs(&mut self, aggregate: &Aggregate, request: AdviceRequest<'_>) -> io::Result<Vec<usize>> {
        let rank = request.rank_by.and_then(RankBy::query);
        let mut queries = request.requirements.iter().filter_map(Requirement::query).chain(rank);
        let needs_latencies = queries.any(|query| query.metric.pooled_from().is_some());
        let empty = Distributions::default();
        let needs_whole_row = rank.is_some() || request.requirements.iter().any(Requirement::needs_whole_row);
        let mut changed = Vec::new();
        for setting in 0..self.settings.len() {
            let previous_count = self.settings[setting].len();
            for run in aggregate.setting_runs(setting as u32) {
                if self.settings[setting].binary_search_by_key(&run.seed, |sample| sample.seed).is_err() {
                    let latencies = needs_latencies.then(|| aggregate.latencies(run)).transpose()?;
                    let row = if needs_whole_row { aggregate.whole_row(run) } else { aggregate.row(run) }?;
                    self.add(run, &row, latencies.as_deref().unwrap_or(&empty), request);
                }
            }
            if self.settings[setting].len() > previous_count {
                self.update_rank(setting, aggregate.distributions(setting as u32), request);
                changed.push(setting);
            }
        }
        Ok(changed)
    }

    /// Estimates the pooled percentiles of a setting. `tail` is the one-sided error probability of a verdict.
    pub(crate) fn pool_latencies(
        &mut self,
        aggregate: &Aggregate,
        setting: usize,
        request: AdviceRequest<'_>,
        tail: f64,
    ) -> io::Result<()> {
        self.latencies[setting] =
            latency::estimate_for_setting(aggregate, setting as u32, &request.percentiles(), tail)?;
        Ok(())
    }

    /// Reads all runs. `settings` is the number of settings, and `tail` the one-sided error probability of a verdict.
    pub(crate) fn from_aggregate(
        aggregate: &Aggregate,
        settings: usize,
        request: AdviceRequest<'_>,
        tail: f64,
    ) -> io::Result<Evidence> {
        let mut evidence = Evidence::new(settings);
        for setting in evidence.add_new_runs(aggregate, request)? {
            evidence.pool_latencies(aggregate, setting, request, tail)?;
        }
        Ok(evidence)
    }

    /// Adds a run, unless its setting is out of range.
    pub fn add(&mut self, run: &RunSummary, row: &Row, latencies: &Distributions, request: AdviceRequest<'_>) {
        let Some(runs) = self.settings.get_mut(run.setting as usize) else { return };
        let AdviceRequest { requirements, rank_by } = request;
        let read = |requirement: &Requirement| requirement.read(run, row, latencies);
        let mut rank = None;
        if let Some(query) = rank_by.and_then(RankBy::query)
            && run.failed.is_none()
        {
            let mut part = RunContribution::from_row(query, run.seed, row, latencies);
            // A latency percentile is pooled from the setting's distributions instead.
            if Percentile::from_query(query).is_some() {
                part.samples = None;
            }
            rank = Some(Box::new(part));
        }

        let mut measurements = RunMeasurements {
            readings: requirements.iter().map(read).collect(),
            untested: requirements.iter().map(|requirement| requirement.untested(run)).collect(),
            subset_readings: requirements
                .iter()
                .map(|overall| overall.subsets.iter().map(|(_, part)| read(part)).collect())
                .collect(),
            capacity_use: CapacityUse::from_run(run, row),
            rank,
            ..RunMeasurements::from_run(run, row)
        };
        for (bound, overall) in requirements.iter().enumerate() {
            let subsets = overall
                .subsets
                .iter()
                .enumerate()
                .map(|(index, (_, part))| (Some(index), part, measurements.subset_readings[bound][index]));
            for (index, requirement, reading) in
                [(None, overall, measurements.readings[bound])].into_iter().chain(subsets)
            {
                measurements.pooling.extend(
                    requirement.pooling_input(reading, run.seed, row, latencies).map(|part| ((bound, index), part)),
                );
            }
        }
        runs.insert(runs.partition_point(|other| other.seed < run.seed), measurements);
    }

    fn update_rank(&mut self, setting: usize, merged: Option<&Distributions>, request: AdviceRequest<'_>) {
        let Some(query) = request.rank_by.and_then(RankBy::query) else { return };
        let pooled = Percentile::from_query(query)
            .zip(merged)
            .and_then(|(percentile, merged)| PooledLatency::point_estimate(&percentile, merged));
        let runs: Vec<_> = self.settings[setting].iter().filter_map(|run| run.rank.as_deref().cloned()).collect();
        self.ranks[setting] = pooled.unwrap_or_else(|| {
            reduce(&query.metric, &runs, ReduceOptions { skip_intervals: true, ..ReduceOptions::default() })
        });
    }
}

/// Returns the pooled percentile of all clients in a window, if it was estimated and has enough operations.
pub fn find_pooled<'a>(latencies: &'a [PooledLatency], window: &str, metric: &Metric) -> Option<&'a PooledLatency> {
    latencies.iter().find(|latency| {
        let Percentile { population, metric: measured, .. } = &latency.percentile;
        let is_match = population.window.as_deref().unwrap_or(ALL) == window && population.client.is_none();
        measured == metric && is_match && latency.has_enough_samples()
    })
}

/// The latencies by which runs are compared: for reads and for writes, the highest percentile that all runs have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ComparedLatencies {
    /// [`BEFORE`] if that window has enough operations, since timeouts during a fault would hide the normal latency.
    /// Otherwise [`ALL`].
    pub window: &'static str,
    /// At most one metric each for multi-gets, reads and writes.
    pub metrics: Vec<Metric>,
    /// Notes on percentiles that have too few samples, and on the percentile used instead.
    pub notes: Vec<String>,
}

impl ComparedLatencies {
    /// Chooses the window and the percentiles that all runs of these settings have.
    pub(crate) fn common_to(settings: &[impl AsRef<[RunMeasurements]>]) -> ComparedLatencies {
        let runs: Vec<_> = settings.iter().flat_map(AsRef::as_ref).filter(|run| !run.failed).collect();
        let has_any = |op: OpClass| runs.iter().any(|run| run.latency(ALL, &op.latency_metric(Stat::P50)).is_some());
        let writes = if has_any(MetricOp::Put.into()) { MetricOp::Put } else { MetricOp::Update };
        let ops: Vec<OpClass> =
            [OpClass::MultiGet, MetricOp::Get.into(), writes.into()].into_iter().filter(|op| has_any(*op)).collect();
        let comparable_count =
            |window: &str| ops.iter().filter(|op| highest_common_percentile(&runs, window, **op).is_some()).count();
        let window = if comparable_count(BEFORE) >= comparable_count(ALL).max(1) { BEFORE } else { ALL };
        let mut compared = ComparedLatencies { window, metrics: Vec::new(), notes: Vec::new() };
        for op in ops.iter().copied() {
            let stat = highest_common_percentile(&runs, window, op);
            let op_name = op.as_str();
            compared.metrics.extend(stat.map(|stat| op.latency_metric(stat)));
            compared.notes.extend(match stat {
                Some(Stat::P999) => None,
                Some(stat) => Some(format!(
                    "comparing {} of {op_name}s because individual runs have too few samples for P99.9",
                    percentile_label(stat)
                )),
                None => Some(format!("{op_name} latency is not compared because some runs have too few samples")),
            });
        }
        compared
    }

    /// Describes the window in which the latencies are measured.
    pub(crate) fn window_phrase(&self) -> &'static str {
        if self.window == BEFORE { "before the first fault" } else { "over the whole run" }
    }
}

/// Returns the latencies by which settings are also compared during faults: for the operations in `compared`, each
/// percentile for which the pooled runs of some setting have enough samples.
pub(super) fn fault_latencies(evidence: &Evidence, compared: &ComparedLatencies) -> Vec<Metric> {
    let mut metrics = Vec::new();
    for (op, _) in compared.metrics.iter().filter_map(OpClass::from_latency_metric) {
        let median = op.latency_metric(Stat::P50);
        if evidence.settings.iter().flatten().any(|run| run.latency(DURING, &median).is_some()) {
            metrics.extend(COMPARED_PERCENTILES.map(|stat| op.latency_metric(stat)));
        }
    }
    metrics.retain(|metric| evidence.latencies.iter().any(|pooled| find_pooled(pooled, DURING, metric).is_some()));
    metrics
}

/// Returns the label of one of the percentiles in [`ComparedLatencies`].
pub(super) fn percentile_label(stat: Stat) -> &'static str {
    match stat {
        Stat::P999 => "P99.9",
        Stat::P99 => "P99",
        _ => "P50",
    }
}

/// Returns a warning that the sweep's metrics may be too optimistic, if runs ended before recovery from a fault.
pub(crate) fn recovery_warnings(evidence: &Evidence) -> Vec<String> {
    let runs = || evidence.settings.iter().flatten();
    let faults: Vec<&str> = runs().filter_map(|run| run.unrecovered.as_deref()).collect();
    let prefix = if faults.len() == runs().count() {
        String::new()
    } else {
        format!("in {} of {}, ", with_commas(faults.len() as u64), pluralize(runs().count(), "run"))
    };
    faults.first().map(|fault| prefix + &recovery::notice(fault)).into_iter().collect()
}

/// Sums one kind of harm over the runs of a setting. Returns `None` if no run had operations that it could affect.
pub fn total_harm(setting: usize, kind: HarmKind, measurements: &[RunMeasurements]) -> Option<Harm> {
    let runs: Vec<EventCount> = measurements.iter().filter_map(|run| run.harm(kind)).collect();
    Harm::from_runs(setting, kind, &runs, measurements.first()?.sample_factor)
}

/// Returns the total harms of a sweep, ordered by setting and then by kind.
pub(crate) fn total_harms(evidence: &Evidence) -> Vec<Harm> {
    let settings = evidence.settings.iter().enumerate();
    settings.flat_map(|(setting, runs)| HarmKind::ALL.map(|kind| total_harm(setting, kind, runs))).flatten().collect()
}

fn highest_common_percentile(runs: &[&RunMeasurements], window: &str, op: OpClass) -> Option<Stat> {
    COMPARED_PERCENTILES
        .into_iter()
        .find(|stat| runs.iter().all(|run| run.latency(window, &op.latency_metric(*stat)).is_some()))
}
