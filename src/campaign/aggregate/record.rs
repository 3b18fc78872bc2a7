//! The record that a finished run adds to a sweep: its summary, its row of numbers and its distributions.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_data::packed_run::{OUTCOMES, Values};
use dynamo_sim_data::run_numbers::{number, numbers};

use super::distributions::Distributions;
use super::groups::{self, GroupCounts};
use super::parts::{self, Part};
use crate::campaign::names::{REGION, scope};
use crate::campaign::notices::recovery;
use crate::campaign::pooled_latencies::{Percentile, Pool, Population};
use crate::campaign::region_timeline::RegionTimeline;
use crate::campaign::run_result::{RunResult, RunSummary};
use crate::cluster::config::{Action, RunConfig, WindowSpan};
use crate::measure::buckets::Buckets;
use crate::measure::metrics::{HintCount, MessageClass, MetricOp, OpClass, Stat};
use crate::measure::{Measured, Metric, Scope};

/// The numbers of a run.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Row {
    /// The columns of files, in the order of the vocabulary.
    pub columns: Values,
    /// The numbers of [`window_vocabulary`] by window, without `all` and `settle`.
    pub windows: Vec<(String, Values)>,
    /// Share of operations that failed in the worst window of a fault; without faults, of all.
    pub unavailability: Option<f64>,
    /// A fault that had not recovered when the load ended.
    pub unrecovered: Option<String>,
    /// If regions were measured.
    pub course: Option<Box<RegionTimeline>>,
    /// Each group of clients, if there are several. Journals before format 10 lack them.
    pub groups: Vec<GroupCounts>,
    /// Since journal format 11. Sweeps do not read them back.
    pub parts: Vec<(Part, Values)>,
}

impl Row {
    /// The number in a column, if there is one.
    pub fn number(&self, metric: &Metric) -> Option<f64> {
        number(&self.columns, metric)
    }

    /// The real operations that a simulated one stands for.
    pub(crate) fn sample(&self) -> u64 {
        self.number(&Metric::RunSample).map_or(1, |sample| sample as u64)
    }

    /// The numbers in these columns, which are in the order of the vocabulary.
    pub fn numbers(&self, metrics: &[Metric]) -> impl Iterator<Item = Option<f64>> {
        numbers(&self.columns, metrics).into_iter()
    }

    /// The headline numbers of a window that was open.
    fn window(&self, name: &str) -> Option<&Values> {
        self.windows.iter().find(|(known, _)| known == name).map(|(_, values)| values)
    }

    /// A headline number of a window, if it was open.
    pub fn number_in(&self, window: &str, metric: &Metric) -> Option<f64> {
        self.window(window).and_then(|values| number(values, metric))
    }

    /// A headline number of a window; of the whole run if it has no such window.
    pub fn number_about(&self, window: &str, metric: &Metric) -> Option<f64> {
        number(self.window(window).unwrap_or(&self.columns), metric)
    }
}

/// A run that has just finished.
#[derive(Clone, Debug)]
pub struct Record {
    /// What stays in memory.
    pub kept: RunSummary,
    /// Its numbers.
    pub row: Row,
    /// What goes to its setting.
    pub distributions: Distributions,
}

impl Record {
    /// Of a run in which the program failed: it takes its place, and adds nothing.
    pub fn failed(kept: RunSummary) -> Record {
        Record { kept, row: Row::default(), distributions: Distributions::default() }
    }

    /// Of a run that has all its numbers.
    ///
    /// # Panics
    /// If the run did not keep its numbers.
    pub fn of(config: &RunConfig, result: &RunResult) -> Record {
        let measured = result.measured.as_ref().expect("a run comes here with all its numbers");
        let tally = measured.tally(0, None);
        let mut latency = BTreeMap::new();
        for kind in 0..OpClass::ALL.len() {
            for outcome in 0..OUTCOMES {
                let spread = tally.latency(kind, Some(outcome), false);
                if spread.count() > 0 && measured.has_full_load() {
                    latency.insert((kind, outcome), Buckets::of(&spread));
                }
            }
        }
        let windows = config.windows.iter().enumerate();
        let windows = windows.filter(|(number, window)| {
            !matches!(window.span, WindowSpan::All | WindowSpan::Settle) && measured.was_open(*number as u32)
        });
        let values = |number: usize| {
            let scope = Scope { window: number as u32, ..Scope::default() };
            measured.values_where(&scope, is_of_windows)
        };
        let windows = Vec::from_iter(windows.map(|(number, window)| (window.name.clone(), values(number))));
        let groups = groups::counts(config, measured);
        let pools = pools(config, result, measured, &groups);
        Record {
            kept: result.kept(),
            row: Row {
                columns: measured.values_where(&Scope::default(), |_| true),
                parts: parts::values(config, measured, &windows),
                windows,
                unavailability: unavailability(config, measured),
                unrecovered: recovery::outlasting_the_load(config, measured),
                course: RegionTimeline::of(config, result).map(Box::new),
                groups,
            },
            distributions: Distributions {
                latency,
                freshness: tally.freshness.clone(),
                unfinished: std::array::from_fn(|kind| tally.unfinished(kind)),
                unfinished_multi_gets: tally.unfinished(OpClass::MultiGet.index()),
                pools,
            },
        }
    }
}

fn pools(
    config: &RunConfig,
    result: &RunResult,
    measured: &Measured,
    groups: &[GroupCounts],
) -> BTreeMap<Population, Pool> {
    let asked = result.answers.keys().filter_map(Percentile::of).map(|percentile| percentile.population);
    let mut places = vec![("before", None), ("during", None), ("after", None)];
    if config.region_names.len() > 1 && (config.by_region || config.region_totals) {
        let window = if config.by_region || config.has_faults() { "during" } else { "all" };
        places.extend(config.region_names.iter().map(|region| (window, Some(format!("{REGION}{region}")))));
    }
    places.extend(groups.iter().map(|group| ("during", Some(group.name.clone()))));
    places.extend(groups.iter().map(|group| (group.window.as_deref().unwrap_or("all"), Some(group.name.clone()))));
    places.retain(|(name, _)| {
        config.windows.iter().position(|window| window.name == *name).is_some_and(|at| measured.was_open(at as u32))
    });
    let headline = places.into_iter().flat_map(|(window, client)| {
        let of = |op: OpClass| Population { client: client.clone(), ..Population::of(op, Some(window)) };
        [MetricOp::Get.into(), MetricOp::Put.into(), MetricOp::Update.into(), OpClass::MultiGet].map(of)
    });
    let pool = |population: Population| {
        let scope = scope(config, &population.narrow())?;
        let pool = Pool::of(measured.tally(scope.window, scope.client), &population);
        (pool.ok.count + pool.failed > 0 && measured.has_full_load()).then_some((population, pool))
    };
    let all: BTreeSet<Population> = asked.chain(headline).filter(|population| !population.is_whole()).collect();
    all.into_iter().filter_map(pool).collect()
}

/// Share of operations that failed in the worst window of a fault, else while there were faults, else in all.
fn unavailability(config: &RunConfig, measured: &Measured) -> Option<f64> {
    let failed = |number: usize| {
        let scope = Scope { window: number as u32, ..Scope::default() };
        measured.value(&Metric::Success(MetricOp::Ops), &scope).number().map(|success| 1.0 - success)
    };
    let worst = |wanted: &dyn Fn(WindowSpan) -> bool| {
        let windows = config.windows.iter().enumerate().filter(|(_, window)| wanted(window.span));
        windows.filter_map(|(number, _)| failed(number)).max_by(f64::total_cmp)
    };
    let is_of_a_fault = |span: WindowSpan| match span {
        WindowSpan::Step(step) => matches!(config.steps[step as usize].action, Action::Fault(_)),
        _ => false,
    };
    worst(&is_of_a_fault)
        .or_else(|| worst(&|span| span == WindowSpan::During && config.has_faults()))
        .or_else(|| failed(0))
}

pub(super) fn is_headline(metric: &Metric) -> bool {
    matches!(
        metric,
        Metric::Success(_)
            | Metric::Latency(
                MetricOp::Get | MetricOp::Put | MetricOp::Update | MetricOp::Delete,
                Stat::P50 | Stat::P99 | Stat::P999
            )
            | Metric::MultiGetSuccess
            | Metric::MultiGetLatency(Stat::P50 | Stat::P99 | Stat::P999)
            | Metric::StaleFraction
            | Metric::Hints(HintCount::Created | HintCount::Delivered)
            | Metric::Messages(MessageClass::All)
    )
}

/// The metrics that windows and differences are told in.
pub fn headline() -> Vec<Metric> {
    Metric::all().into_iter().filter(is_headline).collect()
}

pub(super) fn is_of_windows(metric: &Metric) -> bool {
    is_headline(metric) || matches!(metric, Metric::Count(_) | Metric::MultiGetCount)
}

/// The metrics that a row has of each window: the headline, and the counts by which shares are pooled.
pub fn window_vocabulary() -> Vec<Metric> {
    Metric::all().into_iter().filter(is_of_windows).collect()
}
