//! Builds figures from the result files of a run or sweep. Rendering is left to `plot`.
//!
//! Figures for which the results have no data are skipped.

mod cases;
pub(super) mod common;
mod criteria;
mod custom;
pub(crate) mod data_export;
mod earlier_labels;
pub(crate) mod edits;
mod fault_availability;
mod harms;
mod latency;
mod levels;
mod metric;
mod metric_labels;
pub(crate) mod nines;
mod node_load;
mod numeric_axis;
mod phases;
mod presets;
mod quorums;
mod recommendations;
mod request;
mod scorecard;
mod settings;
mod styles;
mod table_cells;
pub(crate) mod tail;
mod throughput_latency;
mod timeline;
mod trade_off;
mod trade_off_metrics;
mod visibility;

pub use common::sanitize_file_name;
pub use custom::custom_figure;
use custom::overview;
pub use custom::overview::NAME as OVERVIEW;
pub use data_export::{LEADING_COLUMNS, rows};
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::figure::Figure;
use dynamo_sim_results::outcomes::windows;
use dynamo_sim_results::reader::{Results, RunFiles};
use dynamo_sim_scenario::show::BuiltIn;
pub use edits::{parse_rename_rule, rename, restyle, strip_failures_qualifier};
use levels::Parameter::{R, W};
pub use metric::against;
#[cfg(not(target_family = "wasm"))]
pub use metric::custom_figure_hint;
pub use nines::figures;
pub use numeric_axis::unit_size_on_axis;
pub use recommendations::{has_something_to_show, kind_name, main_figures, other_figures};
pub use request::{Request, axis_value};
use settings::Settings;
pub(super) use settings::{quorums_overlap, window_query};
pub use tail::figure;
pub use visibility::add_predictions;

// The next four figures have one file per combination of the axes other than N, R and W.
const CURVES: &str = BuiltIn::TradeOff.name();
const GRIDS: &str = BuiltIn::Quorums.name();
const FAULT_CURVES: &str = BuiltIn::FaultTradeOff.name();
const FAULT_GRIDS: &str = BuiltIn::FaultQuorums.name();
const READ_CURVES: &str = BuiltIn::TradeOffGet.name();
const WRITE_CURVES: &str = BuiltIn::TradeOffPut.name();
/// The read-only and write-only variants of the curves.
pub const SINGLE_SIDE_CURVES: [&str; 2] = [READ_CURVES, WRITE_CURVES];

type RunFigureBuilder = fn(&RunFiles) -> Option<Figure>;

const RUN_FIGURES: [(BuiltIn, RunFigureBuilder); 4] = [
    (BuiltIn::Timeline, timeline::figure),
    (BuiltIn::Latency, latency::run_figure),
    (BuiltIn::Visibility, visibility::run_figure),
    (BuiltIn::Load, node_load::figure),
];

/// The figures for a sweep over cases, such as drills. The other figures are left out, because they compare rates over
/// whole runs, and those would depend on how long each case lasts.
const CASE_FIGURES: [BuiltIn; 3] = [BuiltIn::Drills, BuiltIn::FaultTradeOff, BuiltIn::FaultQuorums];
const NOT_FOR_OTHER_SWEEPS: [BuiltIn; 4] = [BuiltIn::Drills, BuiltIn::Timeline, BuiltIn::Latency, BuiltIn::Load];

fn build_sweep_figure(figure: BuiltIn, sweep: &Settings) -> Vec<Drawing> {
    let name = figure.name();
    let harm = |kind| Vec::from_iter(presets::harm(sweep, figure, kind));
    match figure {
        BuiltIn::Drills => into_drawings(cases::figure(sweep.files, sweep.request), Drawing::Strips),
        BuiltIn::Overview => into_drawings(overview::figure(sweep), Drawing::Facets),
        BuiltIn::ThroughputLatency => into_drawings(throughput_latency::figure(sweep), Drawing::Chart),
        BuiltIn::FaultTradeOff => into_drawings(trade_off::fault_figures(sweep, name), Drawing::Facets),
        BuiltIn::FaultQuorums => into_drawings(quorums::fault_figures(sweep, name), Drawing::Grids),
        BuiltIn::Scorecard => into_drawings(scorecard::figure(sweep), Drawing::Scorecard),
        BuiltIn::FaultAvailability => into_drawings(fault_availability::figures(sweep), Drawing::Chart),
        BuiltIn::TradeOff => into_drawings(trade_off::figures(sweep), Drawing::Facets),
        BuiltIn::Quorums => into_drawings(quorums::figures(sweep), Drawing::Grids),
        BuiltIn::Visibility => into_drawings(visibility::sweep_figure(sweep), Drawing::Facets),
        BuiltIn::TradeOffGet => into_drawings(trade_off::single_side_figure(sweep, R, name), Drawing::Facets),
        BuiltIn::TradeOffPut => into_drawings(trade_off::single_side_figure(sweep, W, name), Drawing::Facets),
        BuiltIn::LostWrites => harm(HarmKind::LostWrites),
        BuiltIn::StaleReads => harm(HarmKind::StaleReads),
        BuiltIn::Failures => harm(HarmKind::FailedOperations),
        BuiltIn::Availability => Vec::from_iter(presets::availability(sweep)),
        BuiltIn::LatencyGet | BuiltIn::LatencyPut | BuiltIn::LatencyUpdate | BuiltIn::LatencyMultiGet => {
            Vec::from_iter(presets::latency(sweep, figure))
        }
        BuiltIn::Convergence => Vec::from_iter(presets::convergence(sweep)),
        BuiltIn::Balance => into_drawings(presets::balance(sweep), Drawing::Chart),
        BuiltIn::Timeline | BuiltIn::Latency | BuiltIn::Load => Vec::new(),
    }
}

fn into_drawings<T>(figures: impl IntoIterator<Item = T>, wrap: fn(T) -> Drawing) -> Vec<Drawing> {
    figures.into_iter().map(wrap).collect()
}

/// Returns whether `name` refers to the figure with the file stem `stem`.
pub fn matches_name(stem: &str, name: &str) -> bool {
    let has_group_suffix =
        stem.strip_prefix(name).is_some_and(|rest| rest.starts_with('-')) && !SINGLE_SIDE_CURVES.contains(&stem);
    stem == name
        || [CURVES, GRIDS, FAULT_CURVES, FAULT_GRIDS, fault_availability::NAME, tail::NAME].contains(&name)
            && has_group_suffix
}

/// Describes what a sweep needs for the figure `name`, where that is not obvious.
#[cfg(not(target_family = "wasm"))]
pub fn prerequisite(name: &str) -> Option<&'static str> {
    match name {
        CURVES | READ_CURVES | WRITE_CURVES => Some(
            "curves require a sweep over R or W that measures stale reads and latency; use `scorecard` to compare \
             arbitrary settings",
        ),
        OVERVIEW => Some(
            "this figure requires settings whose results differ, and at most seven combinations of the axes other \
             than the swept one; use --where to select some",
        ),
        GRIDS => Some("the grid requires a sweep over R or W"),
        FAULT_CURVES | FAULT_GRIDS | fault_availability::NAME => Some(
            "this figure requires a sweep over R or W, operations both without a fault and during or after a fault, \
             and results from version 0.11 or later (0.13 for test cases such as drills)",
        ),
        "visibility" => Some(visibility::SPARSE_DATA_HINT),
        tail::NAME => Some("this figure requires runs made with `--show tail`"),
        _ => None,
    }
}

/// Explains why a sweep over cases lacks a figure that other sweeps have.
#[cfg(not(target_family = "wasm"))]
pub fn case_sweep_limitation(results: &Results, name: &str) -> Option<&'static str> {
    let Results::Sweep(sweep) = results else { return None };
    if !sweep.values.has_cases() || sweep_figures(false).iter().all(|figure| figure.name() != name) {
        None
    } else if name == fault_availability::NAME {
        Some("this figure is not available for test cases such as drills; use `fault-quorums` to see failure rates")
    } else if !names(results).contains(&name) {
        Some(
            "this figure compares whole runs, but test cases such as drills differ in length; use `drills`, \
             `fault-trade-off` or `fault-quorums`",
        )
    } else {
        sweep.values.is_sampled.then_some(
            "some runs were scaled down and do not measure latency; set `sample` to 1 to simulate the full load",
        )
    }
}

fn sweep_figures(has_cases: bool) -> Vec<BuiltIn> {
    if has_cases {
        return CASE_FIGURES.to_vec();
    }
    BuiltIn::ALL.iter().copied().filter(|figure| !NOT_FOR_OTHER_SWEEPS.contains(figure)).collect()
}

/// Returns whether a figure can show medians across runs. The others show cells of the sweep's table, which are pooled.
pub fn has_medians(figure: BuiltIn) -> bool {
    matches!(figure, BuiltIn::Availability | BuiltIn::Convergence | BuiltIn::Balance)
}

/// Builds all figures that the results have data for, in reading order.
pub fn drawings(results: &Results) -> Vec<Drawing> {
    build_drawings(results, &Request::default())
}

/// Builds the figures that the results have data for, limited to the requested settings and percentile.
pub fn build_drawings(results: &Results, request: &Request) -> Vec<Drawing> {
    match results {
        Results::Run(run) => RUN_FIGURES.iter().filter_map(|(_, build)| build(run)).map(Drawing::Chart).collect(),
        Results::Sweep(sweep) => {
            let settings = Settings::new(sweep, request);
            settings.numbers.preload_success_rates();
            let mut figures = sweep_figures(sweep.values.has_cases());
            figures.retain(|figure| !request.medians || has_medians(*figure));
            // Named consistency levels have no natural order, so their grid is easier to read than their curves.
            let has_named_levels = levels::has_named_levels(&settings.list.iter().collect::<Vec<_>>());
            if has_named_levels {
                for curves in [CURVES, FAULT_CURVES] {
                    if let Some(index) = figures.iter().position(|figure| figure.name() == curves) {
                        figures.swap(index, index + 1);
                    }
                }
            }
            let mut drawings: Vec<Drawing> =
                figures.iter().flat_map(|figure| build_sweep_figure(*figure, &settings)).collect();
            if !sweep.values.has_cases() {
                let overview = drawings.extract_if(.., |drawing| drawing.caption().name == OVERVIEW).next();
                drawings.extend(metric::expectation_figures(&settings, &drawings).into_iter().map(Drawing::Chart));
                metric::add_varying_metrics(&settings, &mut drawings);
                let position = overview_position(&settings, &drawings);
                drawings.splice(position..position, overview);
            }
            if let Some(note) = levels::mixed_levels_note(&settings)
                && !levels::groups(&settings).is_empty()
            {
                for drawing in &mut drawings {
                    drawing.notes_mut().push(note.clone());
                }
            }
            drawings
        }
    }
}

/// Returns the position of `overview` among the other `drawings`. It is first, unless other figures are made for these
/// axes. The scorecard precedes it if no axis is ordered, except where its few columns could hide a phase of a fault.
fn overview_position(settings: &Settings, drawings: &[Drawing]) -> usize {
    let after = |name: &str| Some(drawings.iter().rposition(|drawing| matches_name(drawing.caption().name, name))? + 1);
    if levels::vary_independently(settings) {
        return [CURVES, GRIDS, "scorecard"].into_iter().filter_map(after).max().unwrap_or(0);
    }
    let has_ordered_axis = settings.axes.iter().any(|axis| overview::is_ordered(settings, axis));
    // Only the scorecard shows the verdicts on bounds.
    let compares_phases = windows(&settings.files.values.outcomes).len() > 1 && settings.answer.is_none();
    match after(throughput_latency::NAME) {
        Some(position) if throughput_latency::does_load_vary(settings) => position,
        Some(_) => 0,
        None if has_ordered_axis || compares_phases => 0,
        None => after("scorecard").unwrap_or(0),
    }
}

/// Returns the figure names that apply to this kind of results, excluding single-metric figures.
pub fn names(results: &Results) -> Vec<&'static str> {
    match results {
        Results::Run(_) => RUN_FIGURES.iter().map(|(figure, _)| figure.name()).collect(),
        Results::Sweep(sweep) => sweep_figures(sweep.values.has_cases()).into_iter().map(BuiltIn::name).collect(),
    }
}
