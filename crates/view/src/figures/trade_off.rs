//! Plots the trade-off curves: how many stale reads a higher R or W avoids, and what that costs in latency.

use dynamo_sim_campaign::harms::HarmKind::StaleReads;
use dynamo_sim_core::check::median;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{exact_with_unit, round_significant};
use dynamo_sim_plot::LegendSymbol;
use dynamo_sim_plot::facets::{Dot, Facet, Facets, Guide, LabelPlacement, Line, LineKind, PanelRow};
use dynamo_sim_plot::figure::{NumberFormat, Point, Scale};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, QUORUM_OPS, Window};
use dynamo_sim_results::summary::ExpectationSubject;

use super::common::{axis, describe_window, parse_metric};
use super::harms::zero_notes;
use super::levels::{self, Group, Parameter, has_named_levels};
use super::phases::{self, PhaseFigure};
use super::settings::{Setting, Settings};
use super::table_cells::{MARK_MEANING, failure_mark};
use super::trade_off_metrics::TradeOffMetrics;
use crate::cell::{ZERO_LABELS, zero_label_index};
use crate::numbers::format_failure_range;

/// Rates within this factor of each other share one label.
const SIMILAR_RATE_FACTOR: f64 = 1.1;
/// Stale read rates that span more than this factor get a logarithmic axis.
const LINEAR_SPAN_MAX: f64 = 20.0;
/// The maximum number of groups in the read-only or write-only figure.
const GROUPS_MAX: usize = 6;
/// The maximum number of labelled points in a panel.
const DESIGNS_MAX: usize = 12;

/// Builds the read and write curves, with one figure per combination of the other axes.
pub(super) fn figures(settings: &Settings) -> Vec<Facets> {
    let mut groups = levels::groups(settings);
    if groups.is_empty() {
        return Vec::from_iter(design_figure(settings, &[Parameter::R, Parameter::W], "trade-off"));
    }
    let fresh_groups: Vec<String> =
        groups.extract_if(.., |group| !has_stale_reads(group)).map(|group| group.label).collect();
    if groups.is_empty() {
        return Vec::new();
    }
    let latencies = TradeOffMetrics::from_settings(settings);
    let fresh_groups = if !fresh_groups.is_empty() {
        Some(format!("No read was stale with {}.", super::common::format_list(&fresh_groups)))
    } else {
        None
    };
    let build_figure = |(group, name, note): (&Group, String, Option<String>)| {
        let mut sides = vec![Parameter::R, Parameter::W];
        sides.retain(|side| side.values(&group.settings).len() > 1);
        let mut figure = figure(settings, &latencies, std::slice::from_ref(group), &sides, name)?;
        figure.notes.extend(note.into_iter().chain(fresh_groups.clone()));
        Some(figure)
    };
    levels::assign_file_names("trade-off", &groups).into_iter().filter_map(build_figure).collect()
}

/// Builds only the read (R) or write (W) curves, in one figure for all combinations of the other axes.
pub(super) fn single_side_figure(settings: &Settings, side: Parameter, name: &str) -> Option<Facets> {
    let groups = levels::groups(settings);
    if groups.is_empty() {
        return design_figure(settings, &[side], name);
    }
    let visible = &groups[..groups.len().min(GROUPS_MAX)];
    visible.iter().find(|group| has_stale_reads(group))?;
    let mut figure = figure(settings, &TradeOffMetrics::from_settings(settings), visible, &[side], name.into())?;
    figure.notes.extend(levels::omitted_groups_note(&groups, GROUPS_MAX));
    Some(figure)
}

/// Builds a labelled point for each setting of a sweep that varies N, R or W, but has no axis for them.
fn design_figure(settings: &Settings, sides: &[Parameter], name: &str) -> Option<Facets> {
    let designs = Vec::from_iter(&settings.list);
    if designs.len() > DESIGNS_MAX || designs.iter().all(|design| design.levels == designs[0].levels) {
        return None;
    }
    let latencies = TradeOffMetrics::from_settings(settings);
    let builder = PanelBuilder { sweep: settings, metrics: &latencies, all_settings: &designs, flags_failures: false };
    let panels = sides.iter().enumerate().map(|(x_axis_index, side)| Facet { x_axis_index, ..builder.designs(*side) });
    let row = PanelRow { title: String::new(), panels: panels.filter(|panel| panel.dots().any(is_setting)).collect() };
    let figure = assemble_labelled(settings, &latencies, &designs, vec![row], sides)?;
    Some(Facets {
        name: name.into(),
        title: format!("Stale reads vs. latency by {}", settings.varied_axes_label()),
        label_placement: LabelPlacement::Beside,
        ..figure
    })
}

fn is_setting(dot: &Dot) -> bool {
    dot.point.setting.is_some()
}

fn has_stale_reads(group: &Group) -> bool {
    group.settings.iter().filter_map(|setting| setting.harm(StaleReads)).any(|harm| harm.total > 0)
}

/// Builds the curves for before, during and after a fault, as rows on shared axes.
pub(super) fn fault_figures(settings: &Settings, name: &str) -> Vec<Facets> {
    phases::phase_figures(settings, name).into_iter().filter_map(|file| phase_figure(settings, file)).collect()
}

fn phase_figure(settings: &Settings, file: PhaseFigure) -> Option<Facets> {
    let mut sides = vec![Parameter::R, Parameter::W];
    sides.retain(|side| side.values(&file.settings).len() > 1);
    let mut rows = Vec::new();
    for phase in &file.rows {
        let by_n = Parameter::N.group_settings(&phase.settings);
        let builder = PanelBuilder {
            sweep: settings,
            metrics: &phase.metrics,
            all_settings: &file.settings,
            flags_failures: false,
        };
        let panels: Vec<_> = by_n
            .iter()
            .flat_map(|(_, members)| builder.panels(members, &sides, &members[0].stored.n_label()))
            .collect();
        rows.push(PanelRow { title: phase.title.clone(), panels });
    }

    let x_labels = sides
        .iter()
        .map(|&side| format!("{} latency, {} (ms)", operation_name(side), file.rows[0].metrics.percentile_name(side)));
    let figure = assemble_figure(settings, &file.settings, rows, x_labels.collect(), "Stale reads".into())?;
    Some(Facets {
        name: file.name,
        title: format!("Stale reads vs. latency, with and without the fault{}", file.title_suffix),
        notes: [file.notes, figure.notes.clone()].concat(),
        ..figure
    })
}

/// Formats the failure rates of the settings with one R or W value, as the tick label of their vertical guide line. A
/// tick has little room, so similar rates are shown as their median.
fn failure_tick_label(rates: &[f64]) -> Option<String> {
    let are_similar = rates.iter().all(|rate| rates.iter().all(|other| *rate <= SIMILAR_RATE_FACTOR * other));
    let typical = if are_similar && !rates.is_empty() { Some([median(rates)]) } else { None };
    format_failure_range(typical.as_ref().map_or(rates, |median| median).iter().copied()).map(|range| range + " fail")
}

pub(super) fn operation_name(side: Parameter) -> &'static str {
    if side == Parameter::R { "Read" } else { "Write" }
}

fn figure(
    settings: &Settings,
    latencies: &TradeOffMetrics,
    groups: &[Group],
    sides: &[Parameter],
    name: String,
) -> Option<Facets> {
    let all_settings: Vec<&Setting> = groups.iter().flat_map(|group| group.settings.clone()).collect();
    let flags_failures = settings.files.window.is_none();
    let builder = PanelBuilder { sweep: settings, metrics: latencies, all_settings: &all_settings, flags_failures };
    let mut rows = Vec::new();
    for group in groups {
        for (_, members) in Parameter::N.group_settings(&group.settings) {
            let n = members[0].stored.n_label();
            let title = if groups.len() > 1 { format!("{}, {n}", group.label) } else { n };
            rows.push(PanelRow { title: String::new(), panels: builder.panels(&members, sides, &title) });
        }
    }
    let mut figure = assemble_labelled(settings, latencies, &all_settings, rows, sides)?;
    if figure.panels().flat_map(|panel| &panel.guides).any(|guide| guide.label.ends_with('†')) {
        let window = describe_window(Window::During.key());
        figure.legend.push(LegendSymbol::None.with_label(format!("† {MARK_MEANING} {window}")));
    }
    let letters: Vec<&str> = sides.iter().map(|side| side.letter()).collect();
    let title_suffix =
        if groups.len() > 1 || groups[0].label.is_empty() { String::new() } else { format!(", {}", groups[0].label) };
    Some(Facets {
        name,
        title: format!("Stale reads vs. latency as {} rises{title_suffix}", letters.join(" or ")),
        ..figure
    })
}

/// Assembles panels that all show `latencies`.
fn assemble_labelled(
    settings: &Settings,
    latencies: &TradeOffMetrics,
    all_settings: &[&Setting],
    rows: Vec<PanelRow>,
    sides: &[Parameter],
) -> Option<Facets> {
    let x = |side: &Parameter| {
        let label = format!("{} latency, {} (ms)", operation_name(*side), latencies.percentile_name(*side));
        Settings::label_with_window_for(all_settings, &label, settings.latency_window())
    };
    let y = Settings::label_with_window_for(all_settings, "Stale reads", settings.harm_window());
    let mut figure = assemble_figure(settings, all_settings, rows, sides.iter().map(x).collect(), y)?;
    figure.notes.splice(..0, latencies.notes(settings, all_settings, sides));
    Some(figure)
}

/// Assembles panels into a figure without a name or title. Returns `None` if no read was stale.
fn assemble_figure(
    settings: &Settings,
    all_settings: &[&Setting],
    mut rows: Vec<PanelRow>,
    x_labels: Vec<String>,
    y_label: String,
) -> Option<Facets> {
    rows.retain(|row| !row.panels.is_empty());
    let panels = rows.iter().flat_map(|row| &row.panels);
    let rates = panels
        .clone()
        .flat_map(Facet::dots)
        .filter(|dot| is_setting(dot))
        .map(|dot| dot.point.y)
        .filter(|rate| *rate > 0.0);
    let rates = Vec::from_iter(rates);
    let span = rates.iter().copied().reduce(f64::max)? / rates.iter().copied().reduce(f64::min)?;
    let [disjoint, overlap] = if has_named_levels(all_settings) {
        ["quorums may not overlap", "quorums always overlap"]
    } else {
        ["R+W≤N", "R+W>N"]
    };

    let mut x_axes = Vec::new();
    for (index, mut label) in x_labels.into_iter().enumerate() {
        let dots = panels.clone().filter(|panel| panel.x_axis_index == index).flat_map(Facet::dots);
        let latencies: Vec<_> = dots.map(|dot| dot.point.x).collect();
        if latencies.contains(&f64::INFINITY) {
            label += ", or failure rate";
        }
        let scale = if latencies.contains(&0.0) { Scale::Linear } else { Scale::Log };
        x_axes.push(axis(label, scale, NumberFormat::Milliseconds));
    }

    let mut notes = Vec::new();
    if panels.flat_map(Facet::dots).any(|dot| dot.point.x.is_infinite()) {
        notes.push(
            "Points in the grey strip have too many failures to measure the tail latency. Dotted lines lead to \
             off-scale points."
                .into(),
        );
    }
    notes.extend(zero_notes(all_settings, &[StaleReads]));
    let mut legend = vec![LegendSymbol::Hollow.with_label(disjoint), LegendSymbol::Filled.with_label(overlap)];
    if rows.iter().flat_map(|row| &row.panels).flat_map(Facet::dots).any(|dot| dot.is_struck) {
        let has_phases = settings.harm_window() == "all" && settings.columns.windows != [Window::Whole];
        let when = if has_phases { " in some phase" } else { "" };
        legend.push(LegendSymbol::Struck.with_label(format!("over 1% of reads or writes fail{when}")));
    }
    let interval_note =
        if settings.seed_count_range.1 > 1 { "Bars are 95 % confidence intervals." } else { "One run per setting." };
    Some(Facets {
        name: String::new(),
        title: String::new(),
        subtitle: settings.subtitle(interval_note),
        x: x_axes,
        y: vec![axis(y_label, if span > LINEAR_SPAN_MAX { Scale::Log } else { Scale::Linear }, NumberFormat::Percent)],
        is_stacked: false,
        has_axis_per_panel: false,
        rows,
        zero_bands: ZERO_LABELS.map(String::from).into(),
        label_placement: LabelPlacement::Start,
        legend,
        notes,
    })
}

/// Builds the panels in which R or W increases along the horizontal axis, with a line for each value of the other.
struct PanelBuilder<'a> {
    metrics: &'a TradeOffMetrics<'a>,
    sweep: &'a Settings<'a>,
    /// The settings of all panels, so that lines have the same order in each.
    all_settings: &'a [&'a Setting<'a>],
    /// Whether the label of an R or W value gets a `†` if many of its operations fail during faults. The plotted
    /// latencies may be from a window without those failures.
    flags_failures: bool,
}

impl PanelBuilder<'_> {
    fn panels<'a>(&self, settings: &[&'a Setting<'a>], sides: &[Parameter], title: &str) -> Vec<Facet> {
        let panel = |(x, &varied): (usize, &Parameter)| Facet {
            title: format!("{title}: raising {}", varied.letter()),
            x_axis_index: x,
            ..self.panel(settings, varied)
        };
        sides.iter().enumerate().map(panel).filter(|panel| !panel.guides.is_empty()).collect()
    }

    fn panel<'a>(&self, settings: &[&'a Setting<'a>], varied: Parameter) -> Facet {
        let fixed = if varied == Parameter::R { Parameter::W } else { Parameter::R };
        let steps = self.guides(settings, varied);
        let mut lines = Vec::new();
        for value in &fixed.values(self.all_settings) {
            let dots = steps.iter().enumerate().filter_map(|(guide, (_, members))| {
                let setting = members.iter().find(|setting| fixed.value_in(setting) == value)?;
                Some(Dot { guide: Some(guide), ..self.dot(setting, varied)? })
            });
            let dots: Vec<Dot> = dots.collect();
            if !dots.is_empty() {
                lines.push(Line {
                    name: fixed.label(value),
                    style: self.sweep.styles.style_for(&[(fixed.letter(), value)]),
                    is_pale: false,
                    kind: LineKind::ConnectedMarkers,
                    dots,
                });
            }
        }
        let mut guides: Vec<Guide> = steps.into_iter().map(|(guide, _)| guide).collect();
        if let Some(leftmost) = guides.iter_mut().min_by(|left, other| left.x.total_cmp(&other.x)) {
            leftmost.label = varied.label(&leftmost.label);
        }
        lines.extend(self.limits(varied));
        Facet { guides, lines, ..Facet::default() }
    }

    /// Builds a panel with one point for each setting.
    fn designs(&self, side: Parameter) -> Facet {
        let mut panel = Facet::default();
        for &setting in self.all_settings {
            let Some(mut dot) = self.dot(setting, side) else { continue };
            let failed = self.metrics.tail(setting, side).and_then(|tail| tail.dominant_failure_rate());
            if let Some(tick_label) = failure_tick_label(failed.as_slice()) {
                dot.guide = Some(panel.guides.len());
                panel.guides.push(Guide { x: f64::INFINITY, label: String::new(), tick_label });
            }
            dot.point.label = None;
            let (name, style) = (self.sweep.label(setting), self.sweep.style(setting));
            panel.lines.push(Line { name, style, is_pale: false, kind: LineKind::Markers, dots: vec![dot] });
        }
        panel.lines.extend(self.limits(side));
        panel
    }

    /// Returns a line for each of the scenario's upper limits that a panel's points must stay below. That includes a
    /// limit on a higher percentile.
    fn limits(&self, side: Parameter) -> Vec<Line> {
        let TradeOffMetrics { latencies, latency_window, harm_window } = *self.metrics;
        let plotted_quantile = latencies[side.side()].and_then(|latency| latency.metric().quantile());
        let line = |bound: &ExpectationSubject| {
            let (metric, limit) =
                (parse_metric(bound.metric.as_ref()?)?, bound.upper_limit.filter(|limit| *limit > 0.0)?);
            let window = bound.window.as_deref().unwrap_or("all");
            let label = format!("limit {}", exact_with_unit(limit, metric.unit()));
            let (name, x, y) = if metric == Metric::StaleFraction && window == harm_window {
                (label, f64::NAN, limit)
            } else {
                let is_plotted = metric.distribution()?.op_class()? == QUORUM_OPS[side.side()];
                let quantile = metric.quantile().filter(|quantile| Some(*quantile) >= plotted_quantile)?;
                let name = format!("P{} {label}", round_significant(100.0 * quantile, 6));
                (is_plotted && window == latency_window).then_some((name, limit, f64::NAN))?
            };
            Some(Line {
                name,
                style: 0,
                is_pale: false,
                kind: LineKind::Limit,
                dots: vec![Point { x, y, ..Point::default() }.into()],
            })
        };
        let by_expectation =
            self.sweep.files.values.expect.chunk_by(|left, right| left.expectation == right.expectation);
        by_expectation.filter_map(|verdicts| line(verdicts[0].subject.as_ref()?)).collect()
    }

    /// Returns a vertical guide line for each R or W value, at the median latency of its settings. Settings with so
    /// many failures that the percentile has no value get a guide beyond the end of the axis. Named levels are ordered
    /// by latency.
    fn guides<'a>(&self, settings: &[&'a Setting<'a>], varied: Parameter) -> Vec<(Guide, Vec<&'a Setting<'a>>)> {
        let tail = |setting: &&Setting| self.metrics.tail(setting, varied);
        let mut guides = Vec::new();
        let mut off_axis = Vec::new();
        for (value, members) in varied.group_settings(settings) {
            let (failing, members): (Vec<_>, Vec<_>) = members
                .into_iter()
                .partition(|setting| tail(setting).is_some_and(|cell| cell.dominant_failure_rate().is_some()));
            let times: Vec<_> = members.iter().filter_map(|setting| tail(setting)?.value.ok()).collect();
            let label = if self.flags_failures && members.iter().all(|setting| fails_in_a_fault(setting, varied)) {
                format!("{value}†")
            } else {
                value.clone()
            };
            if !times.is_empty() {
                guides.push((Guide { x: median(&times), label, tick_label: String::new() }, members));
            }
            let foot = failure_tick_label(
                &failing.iter().filter_map(|setting| tail(setting)?.dominant_failure_rate()).collect::<Vec<_>>(),
            );
            if let Some(foot) = foot {
                off_axis.push((Guide { x: f64::INFINITY, label: value, tick_label: foot }, failing));
            }
        }
        if has_named_levels(settings) {
            guides.sort_by(|(left, _), (other, _)| left.x.total_cmp(&other.x));
        }
        guides.extend(off_axis);
        guides
    }

    fn dot(&self, setting: &Setting, varied: Parameter) -> Option<Dot> {
        let tail = self.metrics.tail(setting, varied)?;
        let stale = self.metrics.harm(setting, StaleReads)?;
        let (x, x_interval) = tail.estimate().or(tail.dominant_failure_rate().map(|_| (f64::INFINITY, None)))?;
        let (y, y_interval) = stale.estimate()?;
        let label = Some(varied.label(varied.value_in(setting)));
        Some(Dot {
            point: Point {
                x,
                y,
                x_interval,
                y_interval,
                is_x_approximate: tail.is_approximate,
                marked_failure_rate: failure_mark(&tail),
                label,
                ..setting.point()
            },
            is_hollow: !setting.quorums_overlap(),
            is_struck: setting.has_failures_in(self.sweep.harm_window()),
            zero_band: stale.zero_meaning().map(zero_label_index),
            guide: None,
        })
    }
}

/// Returns whether the latency of reads (R) or writes (W) is marked during faults.
fn fails_in_a_fault(setting: &Setting, side: Parameter) -> bool {
    let during = setting.outcome(Window::During.key(), ALL_CLIENTS);
    during.is_some_and(|outcome| outcome.marked_failure_rate(QUORUM_OPS[side.side()]).is_some())
}
