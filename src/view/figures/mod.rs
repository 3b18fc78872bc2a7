//! Figures of results: built from the files of a run or a sweep, without drawing anything.
//!
//! A figure that the results have no data for is not built.

mod common;
mod latency;
mod load;
mod metric;
mod timeline;
mod trade_off;
mod visibility;

use crate::plot::figure::Figure;
use crate::results::reader::{Results, RunFiles, SweepFiles};

pub use metric::against;

type Maker<Files> = (&'static str, fn(&Files) -> Option<Figure>);

const OF_RUNS: &[Maker<RunFiles>] = &[
    ("timeline", timeline::timeline),
    ("latency", latency::of_run),
    ("visibility", visibility::of_run),
    ("load", load::load),
];

const OF_SWEEPS: &[Maker<SweepFiles>] = &[
    ("trade-off-get", |sweep| trade_off::trade_off(sweep, "get")),
    ("trade-off-put", |sweep| trade_off::trade_off(sweep, "put")),
    ("lost-writes", metric::lost_writes),
    ("availability", trade_off::availability),
    ("latency-get", |sweep| latency::of_sweep(sweep, "get", "r")),
    ("latency-put", |sweep| latency::of_sweep(sweep, "put", "w")),
    ("latency-update", |sweep| latency::of_sweep(sweep, "update", "w")),
    ("visibility", visibility::of_sweep),
    ("convergence", metric::convergence),
    ("balance", metric::balance),
];

/// All figures that the results have data for, in the order in which a reader wants them.
pub fn all(results: &Results) -> Vec<Figure> {
    match results {
        Results::Run(run) => OF_RUNS.iter().filter_map(|(_, make)| make(run)).collect(),
        Results::Sweep(sweep) => {
            let mut figures: Vec<Figure> = OF_SWEEPS.iter().filter_map(|(_, make)| make(sweep)).collect();
            figures.extend(metric::of_expectations(sweep, &figures));
            figures
        }
    }
}

/// Names of the figures that results of this kind may have, besides those of single metrics.
pub fn names(results: &Results) -> Vec<&'static str> {
    match results {
        Results::Run(_) => OF_RUNS.iter().map(|(name, _)| *name).collect(),
        Results::Sweep(_) => OF_SWEEPS.iter().map(|(name, _)| *name).collect(),
    }
}

/// Names of the figures that any results may have, besides those of single metrics.
pub fn known() -> impl Iterator<Item = &'static str> {
    let of_sweeps = OF_SWEEPS.iter().map(|(name, _)| *name);
    of_sweeps
        .chain(OF_RUNS.iter().map(|(name, _)| *name).filter(|name| !OF_SWEEPS.iter().any(|(other, _)| name == other)))
}
