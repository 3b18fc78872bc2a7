//! Arranges traces into lines and panels. Metrics with the same unit share a panel.

use dynamo_sim_core::measure::Unit;
use dynamo_sim_plot::facets::{Dot, Facet, Facets, LabelPlacement, Line, LineKind, PanelRow};
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, Series, SeriesStyle, Shade};
use dynamo_sim_plot::{Drawing, LegendEntry, LegendSymbol};
use dynamo_sim_scenario::show::{CustomFigure, Dimension, XAxis};

use super::{Content, Trace};
use crate::figures::common::{PANELS_MAX, SERIES_MAX, distinct, format_list, not_drawn_note, series};
use crate::figures::metric::choose_scale;
use crate::figures::metric_labels::{QuantityLabels, RELATIVE_TO, shared_label};
use crate::figures::numeric_axis::NumericAxis;
use crate::figures::styles::Styles;

const GRID_PANELS_MAX: usize = 36;

/// A metric label with more characters than this may leave the legend no room for the rest of a line's name.
const LABEL_LENGTH_MAX: usize = 20;

/// The maximum number of dots whose labels fit in one panel.
const LABELLED_DOTS_MAX: usize = 25;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// Vertically stacked panels.
    Chart,
    /// A chart, or a grid if there are many panels.
    Auto,
    /// A grid of connected markers, with each line labelled at its end.
    Connected,
}

/// The traces of one panel.
struct PanelData<'a> {
    /// The label of the panel's row in the grid. Of the dimensions that are split into panels, the last selects the
    /// `column`, and all others together select the row.
    row: String,
    column: String,
    /// The index of the panel's vertical axis.
    axis: usize,
    traces: Vec<&'a Trace<'a>>,
}

struct Arrangement<'a> {
    content: &'a Content<'a>,
    x: &'a XAxis,
    styles: &'a Styles,
    /// For each vertical axis, the indices in `y` of its metrics.
    axes: Vec<Vec<usize>>,
    line_dimensions: Vec<&'a Dimension>,
    other_dimensions: Vec<&'a Dimension>,
    /// How many of `other_dimensions` are split into panels. A scatter plot labels its dots with the rest.
    panel_dimension_count: usize,
}

impl<'a> Arrangement<'a> {
    /// Decides what gets separate lines within a panel: first the values of `by`, then the metrics. Without `by`,
    /// further dimensions get lines as long as there are enough colours. The remaining dimensions get separate panels.
    fn new(figure: &'a CustomFigure, content: &'a Content<'a>, styles: &'a Styles) -> Arrangement<'a> {
        let count =
            |dimension: &Dimension| distinct(content.traces.iter().map(|trace| trace.subject.value(dimension))).len();
        let mut other_dimensions: Vec<_> =
            content.traces[0].subject.values.iter().map(|(dimension, _)| dimension).collect();
        // If `by` has more values than there are colours, split it into panels.
        let by = figure.by.as_ref().filter(|by| count(by) <= SERIES_MAX);
        other_dimensions
            .retain(|dimension| figure.x != XAxis::Dimension((*dimension).clone()) && by != Some(dimension));
        let mut line_dimensions = Vec::from_iter(by);
        let mut lines = by.map_or(1, count);

        let mut axes = shared_axes(figure, content, lines);
        if figure.x != XAxis::Quantities {
            lines *= axes.iter().map(Vec::len).max().unwrap_or(1);
        }
        while let Some(last) = other_dimensions.pop_if(|last| figure.by.is_none() && lines * count(last) <= SERIES_MAX)
        {
            lines *= count(last);
            line_dimensions.push(last);
        }
        // If there is only one series of bars and the x-axis has names rather than numbers, give each bar the style of
        // its name.
        if let (XAxis::Dimension(x), SeriesStyle::Bars, 1) = (&figure.x, content.style, lines)
            && let values = distinct(content.traces.iter().map(|trace| trace.subject.value(x)))
            && values.len() <= SERIES_MAX
            && NumericAxis::from_labels(x.name(), &values).is_none()
        {
            line_dimensions = vec![x];
        }
        if other_dimensions.is_empty() {
            axes.extend((figure.y.len()..content.y.len()).map(|y| vec![y]));
        }

        let mut panel_dimension_count = other_dimensions.len();
        // In a scatter plot, labels can tell the dots apart. So split into panels only until each has at most
        // `LABELLED_DOTS_MAX` dots.
        if matches!(figure.x, XAxis::Quantity(_)) {
            panel_dimension_count = 0;
            let mut capacity = LABELLED_DOTS_MAX;
            while panel_dimension_count < other_dimensions.len() && capacity < content.traces.len() {
                capacity *= count(other_dimensions[panel_dimension_count]);
                panel_dimension_count += 1;
            }
        }
        Arrangement { content, x: &figure.x, styles, axes, line_dimensions, other_dimensions, panel_dimension_count }
    }

    fn panel_dimensions(&self) -> &[&'a Dimension] {
        &self.other_dimensions[..self.panel_dimension_count]
    }

    fn panels(&self) -> Vec<PanelData<'a>> {
        let (row_dimensions, column_dimensions) =
            self.panel_dimensions().split_at(self.panel_dimensions().len().saturating_sub(1));
        let mut cells: Vec<PanelData> = Vec::new();
        for trace in &self.content.traces {
            let [row, column] = [row_dimensions, column_dimensions]
                .map(|dimensions| trace.subject.label(|dimension| dimensions.contains(&dimension)));
            let Some(axis) = self.axes.iter().position(|axis| axis.contains(&trace.y)) else { continue };
            match cells.iter_mut().rfind(|cell| (&cell.row, &cell.column, cell.axis) == (&row, &column, axis)) {
                Some(cell) => cell.traces.push(trace),
                None => cells.push(PanelData { row, column, axis, traces: vec![trace] }),
            }
        }
        cells
    }

    /// Returns the metrics in a trace's panel, if there are several and each has its own line.
    fn panel_metrics(&self, trace: &Trace) -> Option<&Vec<usize>> {
        self.axes.iter().find(|axis| axis.len() > 1 && axis.contains(&trace.y) && *self.x != XAxis::Quantities)
    }

    fn line_name(&self, trace: &Trace) -> String {
        let metric =
            self.panel_metrics(trace).map(|_| super::label_for_x_axis(self.x, self.content.y[trace.y].line_label()));
        let values = Some(trace.subject.label(|dimension| self.line_dimensions.contains(&dimension)))
            .filter(|label| !label.is_empty());
        let mut parts: Vec<_> = metric.into_iter().chain(values).collect();
        // A legend truncates long names, so the part that distinguishes the lines goes first.
        let is_long = |y: &usize| {
            super::label_for_x_axis(self.x, self.content.y[*y].line_label()).chars().count() > LABEL_LENGTH_MAX
        };
        if self.panel_metrics(trace).is_some_and(|metrics| metrics.iter().any(is_long)) {
            parts.reverse();
        }
        parts.join(", ")
    }

    fn style(&self, trace: &Trace) -> usize {
        let metric = self.panel_metrics(trace).and_then(|metrics| {
            let labels: Vec<_> = metrics.iter().map(|y| self.content.y[*y].line_label()).collect();
            Some(self.styles.metric_indices(&labels)[metrics.iter().position(|y| *y == trace.y)?])
        });
        let values = trace.subject.values.iter().filter(|(dimension, _)| self.line_dimensions.contains(&dimension));
        let values: Vec<_> = values.map(|(dimension, value)| (dimension.key(), value.as_str())).collect();
        self.styles.style_for_metric(
            metric.unwrap_or(0),
            &values.iter().map(|(key, value)| (&key[..], *value)).collect::<Vec<_>>(),
        )
    }

    /// Returns the axis along which a scatter plot's points are connected, with its values in ascending order. It must
    /// be numeric and the only dimension not assigned to lines or panels, and all metrics must share one y-axis.
    fn curve_axis(&self) -> Option<(&'a Dimension, Vec<String>)> {
        let ([dimension @ Dimension::Axis(name)], [_]) =
            (&self.other_dimensions[self.panel_dimension_count..], &self.axes[..])
        else {
            return None;
        };
        let mut values = distinct(self.content.traces.iter().map(|trace| trace.subject.value(dimension)));
        let axis = NumericAxis::from_labels(name, &values)?;
        let position = |value: &str| axis.position_of_label(value).unwrap_or(f64::INFINITY);
        values.sort_by(|left, other| position(left).total_cmp(&position(other)));
        Some((*dimension, values))
    }

    fn lines(&self, cell: &PanelData, names: &[String]) -> Vec<Series> {
        let mut traces = cell.traces.clone();
        // Connect the points in the order of the swept values, not by x. A curve may turn back: beyond saturation,
        // throughput falls as the load rises.
        if let Some((dimension, values)) = self.curve_axis() {
            traces.sort_by_key(|trace| values.iter().position(|value| value == trace.subject.value(dimension)));
        }

        let style = self.content.style;
        let mut lines = Vec::new();
        for name in names {
            let members: Vec<_> = traces.iter().filter(|trace| self.line_name(trace) == *name).collect();
            let mut points: Vec<_> = members.iter().flat_map(|trace| self.labelled_points(trace)).collect();
            if style != SeriesStyle::Dots {
                points.sort_by(|a, b| a.x.total_cmp(&b.x));
            }
            let has_value = points.iter().any(|point| !point.y.is_nan());
            let has_labelled_gap = style == SeriesStyle::Bars && points.iter().any(|point| point.label.is_some());
            if has_value || has_labelled_gap {
                lines.push(series(name, self.style(members[0]), style, points));
            }
        }
        lines
    }

    /// Returns a trace's points, labelled with the dimensions that neither its line nor its panel names.
    fn labelled_points(&self, trace: &Trace) -> Vec<Point> {
        let mut points = trace.points.clone();
        if self.panel_dimensions().len() < self.other_dimensions.len() {
            let label = trace
                .subject
                .label(|dimension| self.other_dimensions[self.panel_dimension_count..].contains(&dimension));
            for point in &mut points {
                point.label = Some(label.clone());
            }
        }
        points
    }

    /// Builds a vertical axis, whose scale all its panels share.
    fn y_axis(&self, axis: usize) -> Axis {
        let metrics: Vec<_> = self.axes[axis].iter().map(|y| &self.content.y[*y]).collect();
        let traces = self.content.traces.iter().filter(|trace| self.axes[axis].contains(&trace.y));
        let points = traces.flat_map(|trace| &trace.points).filter(|point| point.y.is_finite());
        if let XAxis::Values { is_tail } = *self.x {
            let prefix =
                if self.axes.len() > 1 { format!("{}: fraction", shared_label(&metrics)) } else { "Fraction".into() };
            let (label, scale, min) = if is_tail {
                (prefix + " above the value", Scale::Log, None)
            } else {
                (prefix + " at or below the value", Scale::Linear, Some(0.0))
            };
            return Axis { label, scale, form: NumberFormat::Percent, least: min, most: Some(1.0) };
        }

        // The length of a bar shows its value only on a linear axis.
        let may_be_log = (metrics[0].unit() == Unit::Ms || self.content.baseline.is_some())
            && self.content.style != SeriesStyle::Bars;
        let scale = if may_be_log { choose_scale(points.clone().map(|point| point.y)) } else { Scale::Linear };
        let ends = points
            .flat_map(|point| <[f64; 2]>::from(point.y_extent(&scale)).into_iter().chain([point.y]))
            .filter(|end| end.is_finite());
        let lowest = ends.clone().fold(1.0, f64::min);
        let min_positive = ends.clone().filter(|end| *end > 0.0).fold(f64::INFINITY, f64::min);
        let max = ends.fold(0.0, f64::max);
        let mut axis =
            Axis { label: super::label_for_x_axis(self.x, shared_label(&metrics)), scale, ..metrics[0].axis() };
        if let Some(baseline) = &self.content.baseline {
            let label = match metrics[..] {
                [only] => only.label(),
                _ if metrics.iter().all(|metric| metric.column.contains(".latency")) => "Latency".into(),
                _ => "Value".into(),
            };
            axis.label = format!("{label}{RELATIVE_TO}{baseline}");
            axis.form = NumberFormat::Plain;
        }

        let is_stacked = !self.panel_dimensions().is_empty() && max > 0.0;
        (axis.least, axis.most) = match (&axis.scale, axis.form) {
            (Scale::Log, _) if is_stacked => (Some(min_positive / 1.3), Some(max * 1.3)),
            (Scale::Log, _) => (None, None),
            // The axis of a high success rate need not begin at 0, since its last percent matters most.
            (_, NumberFormat::Percent) if max > 0.9 && self.content.style != SeriesStyle::Bars => {
                let begins_at_zero = is_stacked || min_positive == 1.0 || lowest < 0.5;
                (begins_at_zero.then_some(0.0), Some(max.max(1.0)))
            }
            _ if is_stacked => (Some(0.0), Some(max * 1.05)),
            _ => (Some(0.0), None),
        };
        axis
    }
}

impl PanelData<'_> {
    fn title(&self) -> String {
        if self.row.is_empty() { self.column.clone() } else { format!("{}, {}", self.row, self.column) }
    }
}

/// Returns a line at 1 across a categorical x-axis, if the points are ratios.
fn baseline_series(content: &Content) -> Option<Series> {
    const BLACK: usize = 6;
    let (Scale::Names(names), Some(_)) = (&content.x.scale, &content.baseline) else { return None };
    let ends = [-0.5, names.len() as f64 - 0.5].map(|x| Point { x, y: 1.0, ..Point::default() });
    Some(series("", BLACK, SeriesStyle::Dashed, ends.into()))
}

/// Returns the faults common to all `traces`. Adds a note if some have other faults.
fn common_shades<'a>(traces: impl Iterator<Item = &'a Trace<'a>> + Clone, notes: &mut Vec<String>) -> Vec<Shade> {
    const NOTE: &str = "Faults that differ between settings are not shaded.";
    let mut common = traces.clone().next().map_or(Vec::new(), |first| first.shades.clone());
    for trace in traces.clone() {
        if trace.shades != common {
            common.retain(|shade| trace.shades.contains(shade));
        }
    }
    if traces.into_iter().any(|trace| trace.shades.len() > common.len()) && notes.iter().all(|note| note != NOTE) {
        notes.push(NOTE.into());
    }
    common
}

/// Returns a legend entry for each named line that is drawn, and one for the faults.
fn legend(rows: &[PanelRow], names: &[String]) -> Vec<LegendEntry> {
    let panels = || rows.iter().flat_map(|row| &row.panels);
    let faults = distinct(panels().flat_map(|panel| &panel.shades).map(|shade| shade.label.as_str()));
    let find_line = |name: &String| panels().flat_map(|panel| &panel.lines).find(|line| line.name == *name);
    let entries = names.iter().filter_map(|name| Some(LegendSymbol::Series(find_line(name)?.style).with_label(name)));
    entries.chain([LegendSymbol::Shade.with_label(format_list(&faults))]).collect()
}

pub(super) fn arrange(
    figure: &CustomFigure,
    content: Content,
    styles: &Styles,
    [name, title, about]: [String; 3],
    layout: Layout,
) -> Drawing {
    let arrangement = Arrangement::new(figure, &content, styles);
    let curve_axis = if layout == Layout::Auto { arrangement.curve_axis() } else { None };
    let layout = if curve_axis.is_some() { Layout::Connected } else { layout };
    let mut cells = arrangement.panels();
    let mut notes = content.notes.clone();
    let x = content.x.clone();
    let names: Vec<_> = cells.iter().flat_map(|cell| &cell.traces).map(|trace| arrangement.line_name(trace)).collect();
    let mut names = distinct(names.iter().map(String::as_str));
    notes
        .extend(curve_axis.map(|(axis, values)| {
            format!("Along each curve, {} takes the values {}.", axis.name(), values.join(", "))
        }));
    notes.extend(not_drawn_note(&names, SERIES_MAX * arrangement.axes.len()));
    names.truncate(SERIES_MAX * arrangement.axes.len());

    let (line_kind, label_placement) = if layout == Layout::Connected {
        (LineKind::ConnectedMarkers, LabelPlacement::End)
    } else {
        (LineKind::Series, LabelPlacement::Legend)
    };
    let is_grid = layout == Layout::Connected
        || layout == Layout::Auto
            && cells.len() > 2
            && arrangement.axes.len() == 1
            && content.style == SeriesStyle::Line;
    let max_panels = if is_grid { GRID_PANELS_MAX } else { PANELS_MAX.max(arrangement.axes.len()) };
    notes.extend(
        not_drawn_note(&cells.iter().map(PanelData::title).collect::<Vec<_>>(), max_panels)
            .map(|note| note + " Use --where to select them."),
    );
    cells.truncate(max_panels);
    if !is_grid {
        let panels = cells.iter().map(|cell| Panel {
            title: cell.title(),
            y: arrangement.y_axis(cell.axis),
            series: arrangement.lines(cell, &names).into_iter().chain(baseline_series(&content)).collect(),
        });
        let shades = common_shades(content.traces.iter(), &mut notes);
        return Drawing::Chart(Figure { name, title, about, x, panels: panels.collect(), shades, notes });
    }

    let mut rows = Vec::new();
    for row in cells.chunk_by(|cell, next| cell.row == next.row) {
        let mut panels = Vec::new();
        for cell in row {
            let lines = arrangement.lines(cell, &names).into_iter().map(|series| Line {
                name: series.name,
                style: series.color,
                is_pale: series.pale,
                kind: line_kind,
                dots: series.points.into_iter().map(Dot::from).collect(),
            });
            let shades = common_shades(cell.traces.iter().copied(), &mut notes);
            panels.push(Facet { title: cell.column.clone(), lines: lines.collect(), shades, ..Facet::default() });
        }
        rows.push(PanelRow { title: row[0].row.clone(), panels });
    }
    let legend = if label_placement == LabelPlacement::Legend { legend(&rows, &names) } else { Vec::new() };
    Drawing::Facets(Facets {
        name,
        title,
        subtitle: about,
        x: vec![x],
        y: vec![arrangement.y_axis(0)],
        is_stacked: false,
        has_axis_per_panel: false,
        rows,
        zero_bands: Vec::new(),
        label_placement,
        legend,
        notes,
    })
}

/// Groups a figure's metrics by vertical axis. Those with the same unit share one while there are enough colours.
fn shared_axes(figure: &CustomFigure, content: &Content, lines_per_metric: usize) -> Vec<Vec<usize>> {
    let mut axes = Vec::<Vec<usize>>::new();
    for y in 0..figure.y.len() {
        let shared = axes.iter_mut().find(|axis| {
            let has_same_unit = content.baseline.is_some() || content.y[axis[0]].unit() == content.y[y].unit();
            let has_room = figure.x == XAxis::Quantities || (axis.len() + 1) * lines_per_metric <= SERIES_MAX;
            has_same_unit && has_room
        });
        match shared {
            Some(axis) => axis.push(y),
            None => axes.push(vec![y]),
        }
    }
    axes
}
