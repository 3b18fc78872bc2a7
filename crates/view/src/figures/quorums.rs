//! Plots one R×W grid per N, with harms in the cells and latencies in the margins.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::statistics::{Cell, ZeroMeaning};
use dynamo_sim_core::check::median;
use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_plot::grids::{Cell as GridCell, Grid, GridAxis, Grids, Section};
use dynamo_sim_plot::{LegendEntry, LegendSymbol, group_digits};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Window};

use super::common::{describe_window, distinct, uppercase_first};
use super::harms::unseen_zero_note;
use super::levels::{self, Group, Parameter, has_named_levels};
use super::phases::{self, PhaseFigure, PhaseRow};
use super::settings::{Setting, Settings};
use super::table_cells::table_rows;
use super::trade_off_metrics::TradeOffMetrics;
use crate::numbers::format_failure_range;

/// A margin shows a range of latencies instead of their median if they differ by more than this factor.
const MARGIN_RANGE_FACTOR: f64 = 1.5;
const GUARANTEED: &str = "✓";
const NONE_SEEN: &str = "0";

/// A figure, with the harm that each of its sections shows.
type HarmGrids = (Grids, Vec<HarmKind>);

/// Builds one figure per combination of the axes other than N, R and W.
pub(super) fn figures(settings: &Settings) -> Vec<Grids> {
    let groups = levels::groups(settings);
    if groups.is_empty() {
        return Vec::new();
    }
    let latencies = TradeOffMetrics::from_settings(settings);
    let mut figures = Vec::new();
    for (group, name, note) in levels::assign_file_names("quorums", &groups) {
        let Some((mut grids, kinds)) = figure(settings, &latencies, group) else { continue };
        grids.notes.extend(note);
        figures.push((Grids { name, ..grids }, kinds));
    }
    with_scale_per_harm(figures)
}

/// Builds the grids for before, during and after a fault.
pub(super) fn fault_figures(settings: &Settings, name: &str) -> Vec<Grids> {
    with_scale_per_harm(
        phases::phase_figures(settings, name).into_iter().map(|file| phase_figure(settings, file)).collect(),
    )
}

fn phase_figure(settings: &Settings, file: PhaseFigure) -> HarmGrids {
    let has_reads = settings.files.values.outcomes.iter().any(|outcome| outcome.reads > 0);
    let kind = if has_reads { HarmKind::StaleReads } else { HarmKind::FailedOperations };
    let mut sections = Vec::new();
    let mut kinds = Vec::new();
    for phase in &file.rows {
        let first = phase_section(phase, kind, Some(&phase.metrics));
        sections.push(Section { margin_note: format!("Margins: {} (ms)", phase.metrics.percentile_names()), ..first });
        kinds.push(kind);

        let mut failures =
            phase.settings.iter().filter_map(|setting| phase.metrics.harm(setting, HarmKind::FailedOperations));
        if has_reads && failures.any(|harm| harm.zero_meaning().is_none()) {
            sections.push(phase_section(phase, HarmKind::FailedOperations, None));
            kinds.push(HarmKind::FailedOperations);
        }
    }

    let last = &file.rows[file.rows.len() - 1].settings;
    let mut losses = last.iter().filter_map(|setting| setting.harm_cell(HarmKind::LostWrites));
    if losses.any(|harm| harm.zero_meaning().is_none()) {
        let grids = grids_by_n(last, None, &|setting| harm_cell(setting, setting.harm_cell(HarmKind::LostWrites)));
        sections.push(Section { title: "Whole runs: lost writes (%)".into(), grids, ..Section::default() });
        kinds.push(HarmKind::LostWrites);
    }

    let mut notes = file.notes;
    notes.push(margin_note());
    notes.extend(unseen_zero_note(&file.settings, &[kind]));
    let figure = Grids {
        name: file.name,
        scale_min: 0.0,
        is_percent: true,
        title: format!("{} by R and W, with and without the fault{}", uppercase_first(kind.words()), file.title_suffix),
        subtitle: settings.subtitle("Darker is worse, on a scale for each measure."),
        legend: legend(&file.settings, &sections),
        sections,
        notes,
    };
    (figure, kinds)
}

fn phase_section(phase: &PhaseRow, kind: HarmKind, margins: Option<&TradeOffMetrics>) -> Section {
    Section {
        title: format!("{}: {} (%)", phase.title, kind.words()),
        grids: grids_by_n(&phase.settings, margins, &|setting| harm_cell(setting, phase.metrics.harm(setting, kind))),
        ..Section::default()
    }
}

fn grids_by_n(
    settings: &[&Setting],
    margins: Option<&TradeOffMetrics>,
    cell: &dyn Fn(&Setting) -> GridCell,
) -> Vec<Grid> {
    Parameter::N.group_settings(settings).iter().map(|(_, members)| grid(members, margins, cell)).collect()
}

fn margin_note() -> String {
    format!(
        "Margins show the median of each row or column, or its range if the values differ by more than a factor of \
         {MARGIN_RANGE_FACTOR}."
    )
}

/// Gives each harm one colour scale in all figures. On the scale of failures, all stale read rates would look alike.
fn with_scale_per_harm(mut figures: Vec<HarmGrids>) -> Vec<Grids> {
    for kind in HarmKind::ALL {
        let sections = figures.iter_mut().flat_map(|(figure, kinds)| figure.sections.iter_mut().zip(&*kinds));
        let sections: Vec<_> = sections.filter(|(_, shown)| **shown == kind).map(|(section, _)| section).collect();
        let cells = sections.iter().flat_map(|section| section.cells());
        let darkest = cells.filter_map(|cell| cell.value).fold(0.0, f64::max);
        for section in sections {
            section.scale_max = darkest;
        }
    }
    figures.into_iter().map(|(figure, _)| figure).collect()
}

fn figure(settings: &Settings, latencies: &TradeOffMetrics, group: &Group) -> Option<HarmGrids> {
    let members = &group.settings[..];
    let mut kinds = HarmKind::grid_order();
    kinds.retain(|&kind| {
        members
            .iter()
            .filter_map(|setting| setting.harm(kind))
            .any(|harm| harm.total > 0 || kind == HarmKind::StaleReads)
    });
    let during = Window::During.key();
    let fails_in_faults =
        settings.files.window.is_none() && table_rows(members, during).iter().any(|row| row.failed > 0);
    let mut notes = latencies.notes(settings, members, &[Parameter::R, Parameter::W]);
    notes.push(margin_note());
    let mut sections: Vec<Section> = Vec::new();
    for &kind in &kinds {
        // Only the first section has the latencies in its margins.
        let margins = sections.is_empty().then_some(latencies);
        let margin_note = margins.map_or(String::new(), |_| format!("Margins: {} (ms)", latencies.percentile_names()));
        let mut title = uppercase_first(kind.words());
        let mut window = "all";
        if kind == HarmKind::FailedOperations && fails_in_faults {
            window = during;
            title = format!("{title} {}", describe_window(window));
        }
        let grids =
            grids_by_n(members, margins, &|setting| harm_cell(setting, setting.harm_rate(kind, window, ALL_CLIENTS)));
        sections.push(Section { title: format!("{title} (%)"), margin_note, scale_max: 0.0, grids });
    }

    notes.extend(unseen_zero_note(members, &kinds));
    let title_suffix = if group.label.is_empty() { String::new() } else { format!(", {}", group.label) };
    let figure = Grids {
        name: String::new(),
        scale_min: 0.0,
        is_percent: true,
        title: format!("{} by R and W{title_suffix}", uppercase_first(kinds.first()?.words())),
        subtitle: settings.subtitle("Darker is worse, on a scale for each measure."),
        legend: legend(members, &sections),
        sections,
        notes,
    };
    Some((figure, kinds))
}

fn grid(settings: &[&Setting], margins: Option<&TradeOffMetrics>, cell: &dyn Fn(&Setting) -> GridCell) -> Grid {
    let rows = grid_axis(settings, Parameter::R, "read", margins);
    let columns = grid_axis(settings, Parameter::W, "write", margins);
    let mut cells = Vec::new();
    for (_, members) in Parameter::R.group_settings(settings) {
        let by_w = columns.labels.iter().map(|w| members.iter().find(|setting| Parameter::W.value_in(setting) == w));
        cells.push(by_w.map(|setting| setting.copied().map(cell)).collect());
    }
    Grid { title: settings[0].stored.n_label(), cells, rows, columns }
}

fn grid_axis(
    settings: &[&Setting],
    parameter: Parameter,
    operation: &str,
    margins: Option<&TradeOffMetrics>,
) -> GridAxis {
    let mut axis = GridAxis {
        key: parameter.letter().into(),
        labels: parameter.values(settings),
        margin_title: operation.into(),
        margin: Vec::new(),
    };
    if let Some(metrics) = margins {
        for (_, members) in parameter.group_settings(settings) {
            let tails = members.iter().filter_map(|setting| metrics.tail(setting, parameter));
            let known: Vec<_> = tails.filter(|cell| cell.magnitude().is_some()).collect();
            axis.margin.push(format_margin(&known));
        }
    }
    axis
}

/// Formats the latency of a row or column. If one of its settings has so many failures that the percentile has no
/// value, formats the failure rate instead.
fn format_margin(tails: &[Cell]) -> String {
    if let Some(failed) = format_failure_range(tails.iter().filter_map(|tail| tail.dominant_failure_rate())) {
        return format!(
            "{}{failed} fail",
            if tails.iter().all(|tail| tail.dominant_failure_rate().is_some()) { "" } else { "up to " }
        );
    }
    let times: Vec<_> = tails.iter().filter_map(|tail| tail.value.ok()).collect();
    match [f64::min, f64::max].map(|pick| times.iter().copied().reduce(pick)) {
        [Some(min), Some(max)] if max > MARGIN_RANGE_FACTOR * min => {
            format!("{}–{}", format_two_digits(min), format_two_digits(max))
        }
        [Some(_), _] => format_two_digits(median(&times)),
        [None, _] => "–".into(),
    }
}

/// Formats a value with two significant digits: `0.40`, `6.0`, `170`.
fn format_two_digits(value: f64) -> String {
    let rounded = round_significant(value, 2);
    let scaled = std::iter::successors(Some(rounded), |value| Some(value * 10.0));
    group_digits(&format!("{rounded:.*}", scaled.take_while(|value| *value > 0.0 && *value < 9.95).count()))
}

fn harm_cell(setting: &Setting, harm: Option<Cell>) -> GridCell {
    let (value, interval) = harm.and_then(|harm| harm.estimate()).unzip();
    let text = match value {
        None => "–".into(),
        Some(0.0) if harm.and_then(|harm| harm.zero_meaning()) == Some(ZeroMeaning::Guaranteed) => GUARANTEED.into(),
        Some(0.0) => NONE_SEEN.into(),
        Some(0.995..1.0) => ">99".into(),
        Some(rate) => format_two_digits(100.0 * rate),
    };
    GridCell {
        value,
        interval: interval.flatten(),
        text,
        is_past_boundary: setting.quorums_overlap(),
        setting: setting.number as u64,
        ..GridCell::default()
    }
}

/// Returns whether a line is drawn, which takes adjacent cells on both sides of the boundary.
fn has_boundary(sections: &[Section]) -> bool {
    for grid in sections.iter().flat_map(|section| &section.grids) {
        let side = |row: usize, column: usize| Some(grid.cells.get(row)?.get(column)?.as_ref()?.is_past_boundary);
        for (row, cells) in grid.cells.iter().enumerate() {
            for column in 0..cells.len() {
                let neighbours = [side(row + 1, column), side(row, column + 1)];
                if side(row, column).is_some_and(|own| neighbours.contains(&Some(!own))) {
                    return true;
                }
            }
        }
    }
    false
}

fn legend(settings: &[&Setting], sections: &[Section]) -> Vec<LegendEntry> {
    let cells: Vec<_> = sections.iter().flat_map(Section::cells).collect();
    let rule = if has_named_levels(settings) { "reads and writes always overlap" } else { "R+W>N" };
    let overlap = match cells.iter().filter(|cell| cell.is_past_boundary).count() {
        0 => Some(LegendSymbol::None.with_label("in every cell, a read may miss a write's replicas")),
        count if count == cells.len() => Some(LegendSymbol::None.with_label(format!("{rule} in every cell"))),
        _ => has_boundary(sections).then(|| LegendSymbol::Border.with_label(format!("beyond this line, {rule}"))),
    };

    let mut entries = Vec::from_iter(overlap);
    for (text, meaning) in [(GUARANTEED, "never (guaranteed)"), (NONE_SEEN, "none seen")] {
        if cells.iter().any(|cell| cell.text == text) {
            entries.push(LegendSymbol::None.with_label(format!("{text}: {meaning}")));
        }
    }
    let overlapping = settings.iter().filter(|setting| setting.quorums_overlap());
    let reasons = distinct(overlapping.filter_map(|setting| setting.guarantee(HarmKind::StaleReads)?.err())).join("; ");
    if !reasons.is_empty() {
        entries.push(
            LegendSymbol::None.with_label(format!("Quorum overlap does not guarantee fresh reads here: {reasons}.")),
        );
    }
    entries
}
