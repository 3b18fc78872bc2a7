//! Figures of results: built from the files of a run or a sweep, without drawing anything.
//!
//! A figure that the results have no data for is not built.

mod cases;
pub(super) mod common;
mod criteria;
mod curve;
mod harms;
mod latency;
mod load;
mod metric;
pub mod nines;
mod scorecard;
mod settings;
mod timeline;
mod trade_off;
mod units;
mod visibility;

use crate::campaign::advice::harms::HarmKind;
use crate::plot::Drawing;
use crate::plot::figure::Figure;
use crate::results::reader::{Results, RunFiles, SweepFiles};
use settings::Settings;

pub use metric::against;

type OfRun = fn(&RunFiles) -> Option<Figure>;
type OfSweep = fn(&Settings<'_>) -> Option<Drawing>;

const OF_RUNS: &[(&str, OfRun)] = &[
    ("timeline", timeline::timeline),
    ("latency", latency::of_run),
    ("visibility", visibility::of_run),
    ("load", load::load),
];

/// The others compare whole runs, whose shares would measure the length of each case.
const OF_CASES: &[(&str, OfSweep)] = &[("drills", |sweep| cases::cases(sweep.files).map(Drawing::Strips))];

const OF_SWEEPS: &[(&str, OfSweep)] = &[
    ("throughput-latency", |sweep| curve::curve(sweep).map(Drawing::Chart)),
    ("scorecard", |sweep| scorecard::scorecard(sweep).map(Drawing::Scorecard)),
    ("trade-off-get", |sweep| trade_off::trade_off(sweep, "get").map(Drawing::Chart)),
    ("trade-off-put", |sweep| trade_off::trade_off(sweep, "put").map(Drawing::Chart)),
    ("lost-writes", |sweep| harms::figure(sweep, HarmKind::LostWrites, "lost-writes").map(Drawing::Scorecard)),
    ("stale-reads", |sweep| harms::figure(sweep, HarmKind::StaleReads, "stale-reads").map(Drawing::Scorecard)),
    ("failures", |sweep| harms::figure(sweep, HarmKind::FailedOperations, "failures").map(Drawing::Scorecard)),
    ("availability", |sweep| trade_off::availability(sweep).map(Drawing::Chart)),
    ("latency-get", |sweep| latency::of_sweep(sweep, "get", "r").map(Drawing::Chart)),
    ("latency-put", |sweep| latency::of_sweep(sweep, "put", "w").map(Drawing::Chart)),
    ("latency-update", |sweep| latency::of_sweep(sweep, "update", "w").map(Drawing::Chart)),
    ("visibility", |sweep| visibility::of_sweep(sweep).map(Drawing::Chart)),
    ("convergence", |sweep| metric::convergence(sweep).map(Drawing::Chart)),
    ("balance", |sweep| metric::balance(sweep).map(Drawing::Chart)),
];

fn of_sweep(sweep: &SweepFiles) -> &'static [(&'static str, OfSweep)] {
    if sweep.values.has_cases() { OF_CASES } else { OF_SWEEPS }
}

/// All figures that the results have data for, in the order in which a reader wants them.
pub fn drawings(results: &Results) -> Vec<Drawing> {
    match results {
        Results::Run(run) => OF_RUNS.iter().filter_map(|(_, make)| make(run)).map(Drawing::Chart).collect(),
        Results::Sweep(sweep) => {
            let settings = Settings::of(sweep);
            let mut drawings: Vec<Drawing> = of_sweep(sweep).iter().filter_map(|(_, make)| make(&settings)).collect();
            if !sweep.values.has_cases() {
                drawings.extend(metric::of_expectations(&settings, &drawings).into_iter().map(Drawing::Chart));
            }
            drawings
        }
    }
}

/// Those of the [`drawings`] that are charts.
pub fn all(results: &Results) -> Vec<Figure> {
    let chart = |drawing| match drawing {
        Drawing::Chart(figure) => Some(figure),
        Drawing::Scorecard(_) | Drawing::Strips(_) => None,
    };
    drawings(results).into_iter().filter_map(chart).collect()
}

/// Names of the figures that results of this kind may have, besides those of single metrics.
pub fn names(results: &Results) -> Vec<&'static str> {
    match results {
        Results::Run(_) => OF_RUNS.iter().map(|(name, _)| *name).collect(),
        Results::Sweep(sweep) => of_sweep(sweep).iter().map(|(name, _)| *name).collect(),
    }
}

/// Names of the figures that any results may have, besides those of single metrics.
pub fn known() -> impl Iterator<Item = &'static str> {
    let of_sweeps = OF_SWEEPS.iter().chain(OF_CASES).map(|(name, _)| *name);
    of_sweeps
        .chain(OF_RUNS.iter().map(|(name, _)| *name).filter(|name| !OF_SWEEPS.iter().any(|(other, _)| name == other)))
}
