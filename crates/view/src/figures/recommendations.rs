//! Decides which figures of a sweep `plot` draws if none is named.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::measure::OpClass;
use dynamo_sim_plot::Drawing;
use dynamo_sim_results::outcomes::{CLASSES, Outcome, PERCENTILES, Window};
use dynamo_sim_results::reader::SweepFiles;
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_scenario::show::BuiltIn;

use super::common::distinct;
use super::settings::Settings;
use super::{
    CURVES, FAULT_CURVES, OVERVIEW, Request, fault_availability, levels, matches_name, presets, throughput_latency,
    visibility,
};
use crate::cell::{are_close, cells_agree};

/// The maximum number of figures that are drawn although nobody asked for them.
const MAIN_FIGURES_MAX: usize = 3;
/// The maximum number of those that are parts of one figure, each for a combination of the other axes.
const PARTS_MAX: usize = 2;

/// Returns the name by which `--figure` selects all parts of the figure with this file stem.
pub fn kind_name(stem: &str) -> &str {
    let unwindowed = stem.split_once("-in-").map_or(stem, |(name, _)| name);
    BuiltIn::names().chain([super::tail::NAME]).find(|name| matches_name(unwindowed, name)).unwrap_or(stem)
}

/// Returns the indices of the few `drawings` that answer the sweep's question, the most important first.
pub fn main_figures(sweep: &SweepFiles, request: &Request, drawings: &[&Drawing]) -> Vec<usize> {
    let settings = Settings::new(sweep, request);
    let useful = has_something_to_show(sweep, request, drawings);
    let parts = |name: &str| -> Vec<usize> {
        let is_part = |index: &usize| useful[*index] && kind_name(drawings[*index].caption().name) == name;
        (0..drawings.len()).filter(is_part).take(PARTS_MAX).collect()
    };

    let mut names = vec![BuiltIn::Drills.name()];
    if levels::vary_independently(&settings) {
        names.push(if parts(FAULT_CURVES).is_empty() { CURVES } else { FAULT_CURVES });
    }
    names.push(throughput_latency::NAME);
    let mut later = vec![super::tail::NAME, OVERVIEW, BuiltIn::Balance.name()];
    if visibility::is_exact(&settings) {
        later.push(visibility::NAME);
    }
    // Only the scorecard shows the verdicts on bounds.
    later.insert(if settings.answer.is_some() { 0 } else { later.len() }, "scorecard");

    let mut chosen: Vec<_> = names.into_iter().flat_map(&parts).collect();
    if chosen.is_empty() {
        chosen = parts(OVERVIEW);
        later.retain(|name| *name != OVERVIEW);
    }
    chosen.extend(later.into_iter().flat_map(&parts));
    if chosen.is_empty() {
        chosen.extend((0..drawings.len()).filter(|index| useful[*index]));
    }
    chosen.truncate(MAIN_FIGURES_MAX);
    chosen
}

/// Returns the names of the useful `drawings` besides the `main` ones, unless the runs lack the data for them.
pub fn other_figures(sweep: &SweepFiles, request: &Request, drawings: &[&Drawing], main: &[usize]) -> Vec<String> {
    let settings = Settings::new(sweep, request);
    let useful = has_something_to_show(sweep, request, drawings);
    let others = (0..drawings.len()).filter(|index| useful[*index] && !main.contains(index));
    distinct(others.map(|index| kind_name(drawings[index].caption().name)).filter(|name| match *name {
        visibility::NAME => !visibility::is_sparse(&settings),
        name => name != BuiltIn::Convergence.name() || !presets::is_convergence_truncated(&settings),
    }))
}

/// Returns for each of the built-in `drawings` whether it is neither empty, nor all zeros, nor flat.
pub fn has_something_to_show(sweep: &SweepFiles, request: &Request, drawings: &[&Drawing]) -> Vec<bool> {
    let settings = Settings::new(sweep, request);
    let is_useful = |drawing: &&Drawing| match kind_name(drawing.caption().name) {
        _ if settings.list.len() < 2 || sweep.values.has_cases() => true,
        // These are built only if they have something to show, or show it within each setting.
        OVERVIEW | visibility::NAME | super::tail::NAME => true,
        "scorecard" if settings.answer.is_some() => true,
        throughput_latency::NAME => throughput_latency::does_load_vary(&settings),
        // Without failures, every point is an arrow at the edge.
        fault_availability::NAME => drawing.data().iter().any(|record| record.x.value.is_some_and(f64::is_finite)),
        _ => !is_diagonal_grid(drawing) && shows_difference(&sweep.values, drawing),
    };
    drawings.iter().map(is_useful).collect()
}

/// Returns whether a figure has only grids with at most one cell in each row and column, as when R and W vary together.
fn is_diagonal_grid(drawing: &Drawing) -> bool {
    let Drawing::Grids(figure) = drawing else { return false };
    figure.sections.iter().flat_map(|section| &section.grids).all(|grid| {
        let mut columns = BTreeSet::new();
        grid.cells.iter().all(|row| {
            let filled: Vec<_> = (0..row.len()).filter(|column| row[*column].is_some()).collect();
            filled.len() <= 1 && filled.iter().all(|column| columns.insert(*column))
        })
    })
}

/// Returns whether the values in a figure differ between the settings by more than 5 %.
fn shows_difference(sweep: &SweepSummary, drawing: &Drawing) -> bool {
    let name = drawing.caption().name;
    if let Some(class) = BuiltIn::from_name(name).and_then(BuiltIn::latency_class) {
        return do_percentiles_differ(sweep, class);
    }

    // Success rates of 99 % and 100 % are far apart, so compare the failure rates.
    let has_success_rates = kind_name(name) == "availability" || name.contains("success");
    let mut quantities: BTreeMap<String, BTreeMap<u64, Vec<f64>>> = BTreeMap::new();
    for record in drawing.data() {
        // A curve of stale reads against latency has two measured coordinates.
        let is_curve = [CURVES, FAULT_CURVES].contains(&kind_name(name));
        let measured = match record.y.name {
            Some(_) => vec![record.x],
            None if is_curve => vec![record.x, record.y],
            None => vec![record.y],
        };
        for coordinate in measured {
            let Some((setting, value)) = record.setting.zip(coordinate.value) else { continue };
            let value = if has_success_rates { 1.0 - value } else { value };
            quantities.entry(coordinate.label).or_default().entry(setting).or_default().push(value);
        }
    }
    quantities.values().any(|by_setting| !do_lists_agree(&Vec::from_iter(by_setting.values())))
}

fn do_lists_agree(lists: &[&Vec<f64>]) -> bool {
    let count = lists[0].len();
    lists.iter().all(|list| list.len() == count)
        && (0..count).all(|index| are_close(&Vec::from_iter(lists.iter().map(|list| list[index]))))
}

/// Compares the distributions of an operation's latency, whose points do not correspond, by their percentiles.
fn do_percentiles_differ(sweep: &SweepSummary, class: OpClass) -> bool {
    let is_whole_run = |outcome: &&Outcome| outcome.window == Window::Whole && outcome.covers_all_clients();
    let outcomes: Vec<_> = sweep.outcomes.iter().filter(is_whole_run).collect();
    // An update is a get and a put, whose own figures show any difference.
    if !CLASSES.contains(&class) {
        return false;
    }
    let differs =
        |stat| !cells_agree(&Vec::from_iter(outcomes.iter().map(|outcome| outcome.tail_latency(class, stat))));
    // Early formats have distributions, but no percentiles in their table.
    let is_known = outcomes.iter().filter_map(|outcome| outcome.operation(class)).any(|row| row.has_latencies());
    !is_known || PERCENTILES.into_iter().any(differs)
}
