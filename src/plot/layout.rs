//! Computes the layout of a chart, in pixels from the upper left corner, for [`crate::draw`].

use super::axis::{AxisMapping, AxisPadding};
use super::font::{BODY_SIZE, SMALL, fitting, width, wrapped};
use super::labels::Rect;
use super::line_labels::{can_use_legend, is_line, needs_legend, truncate_line_name};
use crate::figure::{Axis, Figure, Panel, Point, Scale, Series, SeriesStyle};
use crate::sheet::{FULL_SIZE_WIDTH, Frame, LINE_HEIGHT, RenderOptions, Sheet, TIGHT_LINE_HEIGHT};

/// The maximum width of a setting's name, as a fraction of the figure width.
const NAME_WIDTH_FRACTION: f64 = 0.45;
/// The maximum length of a rotated category label.
const MAX_ROTATED_LABEL_LENGTH: f64 = 130.0;
const LEGEND_WIDTH_FRACTION: f64 = 0.72;
/// The smallest height of a panel in a figure whose height is given.
const PANEL_HEIGHT_MIN: f64 = 40.0;
/// The smallest height of a row on a categorical vertical axis. A row with several series may be higher.
const MIN_ROW_HEIGHT: f64 = 28.0;
const ROW_HEIGHT_PER_SERIES: f64 = 12.0;
/// The maximum number of rows of fault labels.
const MAX_SHADE_LABEL_ROWS: usize = 3;

pub struct Layout {
    /// Size of the picture.
    pub size: (f64, f64),
    pub frame: Frame,
    /// The legend entries above the panels. Each entry has the x of its left edge, the y of its marker's centre, and
    /// the indices of its panel and series.
    pub legend: Vec<(f64, f64, usize, usize)>,
    /// The panels, from the top.
    pub panels: Vec<PanelLayout>,
    /// The labels of shades: the shade's index, the text's left edge and its vertical offset.
    pub shade_labels: Vec<(usize, f64, f64)>,
    /// The approximate distance between ticks of the horizontal axis.
    pub x_tick_spacing: f64,
    /// The names on the horizontal axis, if they do not fit side by side in one line.
    pub x_categories: Option<CategoryLabels>,
    /// The baseline of the horizontal axis label.
    pub x_label_baseline: f64,
    /// The baseline of the first note.
    pub notes_baseline: f64,
}

/// The labels of a categorical axis, wrapped or else rotated, because an unlabelled bar is meaningless.
pub struct CategoryLabels {
    pub lines: Vec<Vec<String>>,
    pub is_rotated: bool,
}

impl CategoryLabels {
    /// Returns `None` if the labels already fit on one line, or if there are too many to fit even when rotated.
    fn new(axis: &Axis, mapping: &AxisMapping, figure_width: f64) -> Option<CategoryLabels> {
        let (Scale::Names(names), Some(available_width)) = (&axis.scale, mapping.category_width()) else { return None };
        if !(TIGHT_LINE_HEIGHT..x_tick_spacing(axis, figure_width)).contains(&available_width) {
            return None;
        }
        let mut lines: Vec<_> = names.iter().map(|name| wrapped(name, SMALL, available_width - 4.0)).collect();
        let is_rotated =
            lines.iter().any(|wrapped| wrapped.len() > 3 || wrapped.iter().any(|line| line.ends_with('…')));
        if is_rotated {
            lines = names.iter().map(|name| vec![fitting(name, SMALL, MAX_ROTATED_LABEL_LENGTH)]).collect();
        }
        Some(CategoryLabels { lines, is_rotated })
    }

    /// Returns the height that the labels need beyond a single line.
    fn extra_height(&self) -> f64 {
        let height = |lines: &Vec<String>| {
            if self.is_rotated { width(&lines[0], SMALL) } else { lines.len() as f64 * TIGHT_LINE_HEIGHT }
        };
        self.lines.iter().map(height).fold(TIGHT_LINE_HEIGHT, f64::max) - TIGHT_LINE_HEIGHT
    }
}

/// The position and the axes of a panel.
pub struct PanelLayout {
    /// Width of the whole figure.
    pub figure_width: f64,
    /// The area of the data.
    pub area: Rect,
    /// The baseline of the vertical axis label.
    pub label_baseline: f64,
    pub x: AxisMapping,
    pub y: AxisMapping,
    /// The approximate distance between ticks of the vertical axis.
    pub y_tick_spacing: f64,
    /// Whether lines are labelled at their ends.
    pub has_end_labels: bool,
}

/// Returns the width of the symbol of a series in the legend, and its name there.
pub fn legend_entry(series: &Series, figure_width: f64) -> (f64, String) {
    if is_line(series) {
        (28.0, fitting(&series.name, SMALL, LEGEND_WIDTH_FRACTION * figure_width))
    } else if series.mark == SeriesStyle::Bars {
        (16.0, fitting(&series.name, SMALL, LEGEND_WIDTH_FRACTION * figure_width))
    } else {
        (16.0, truncate_line_name(&series.name, figure_width))
    }
}

/// A value of a point and its interval.
type ValueWithInterval = (f64, Option<(f64, f64)>);

/// Returns the values that an axis must cover: those of the points, and the ends of their intervals.
fn values<'a>(points: impl Iterator<Item = &'a Point>, coordinate: fn(&Point) -> ValueWithInterval) -> Vec<f64> {
    points
        .flat_map(|point| {
            let (value, interval) = coordinate(point);
            let (low, high) = interval.unwrap_or((value, value));
            [value, low, high]
        })
        .collect()
}

/// Returns the points of a panel.
fn points(panel: &Panel) -> impl Iterator<Item = &Point> {
    panel.series.iter().flat_map(|series| &series.points)
}

/// Returns the values that a panel's vertical axis must cover. Panels with equal axes share a scale, so that they can
/// be compared.
fn y_values(figure: &Figure, panel: &Panel) -> Vec<f64> {
    let same_axis_panels = figure.panels.iter().filter(|other| other.y == panel.y);
    values(same_axis_panels.flat_map(points), |point| (point.y, point.y_interval))
}

/// Returns the vertical axis of a panel, extended to include the base of any bars.
fn y_axis_with_default_limit(panel: &Panel) -> Axis {
    let has_bars = panel.series.iter().any(|series| series.mark == SeriesStyle::Bars);
    let least = if has_bars && panel.y.scale == Scale::Linear { panel.y.least.or(Some(0.0)) } else { panel.y.least };
    Axis { least, ..panel.y.clone() }
}

impl Layout {
    /// Lays out a figure, scaling its panels to the sheet's height as far as they stay legible.
    pub fn new(figure: &Figure, sheet: &Sheet) -> Layout {
        Layout::with_options(figure, sheet.into())
    }

    /// Like [`Layout::new`], but can force a legend that only another figure needs.
    pub fn with_options(figure: &Figure, RenderOptions { sheet, force_legend }: RenderOptions) -> Layout {
        let has_legend = force_legend && can_use_legend(figure) || needs_legend(figure, sheet.width / sheet.scale());
        let sheet = &sheet;
        let has_end_labels = !has_legend;
        let natural = Layout::stretched(figure, sheet, has_end_labels, 1.0);
        let Some(height) = sheet.height.map(|height| height / sheet.scale()) else { return natural };
        let heights = || natural.panels.iter().map(|place| place.area.height);
        let panels: f64 = heights().sum();
        let min_stretch = PANEL_HEIGHT_MIN / heights().fold(f64::INFINITY, f64::min);
        let stretch = (panels + height - natural.size.1) / panels;
        let layout = Layout::stretched(figure, sheet, has_end_labels, stretch.max(min_stretch));
        if stretch < min_stretch { layout } else { Layout { size: (natural.size.0, height), ..layout } }
    }

    fn stretched(figure: &Figure, sheet: &Sheet, has_end_labels: bool, stretch: f64) -> Layout {
        let frame = Frame::new(&figure.title, &figure.about, &figure.notes, sheet);
        let Frame { width: figure_width, margin, top: y, .. } = frame;
        let height = |panel: &Panel| height(figure, panel, figure_width) * stretch;
        let left = margin + left_width(figure, figure_width, &height);
        let right = figure_width - margin - if has_end_labels { right_width(figure, figure_width) } else { 12.0 };
        let (legend, y) = place_legend(figure, has_end_labels, (left, y), &frame);
        let x_values = values(figure.panels.iter().flat_map(points), |point| (point.x, point.x_interval));
        let x = AxisMapping::new(&figure.x, &x_values, left, right, x_padding(&figure.x));
        let (shade_labels, rows) = place_shade_labels(figure, &x, right, figure_width);
        let mut panels = Vec::new();
        let mut top = y;
        for (index, panel) in figure.panels.iter().enumerate() {
            let label_baseline = top + BODY_SIZE;
            let above = if index == 0 { rows as f64 * LINE_HEIGHT } else { 0.0 };
            let area = Rect { x: left, y: label_baseline + 9.0 + above, width: right - left, height: height(panel) };
            let axis = y_axis_with_default_limit(panel);
            let before = if axis.least == Some(0.0) { 0.0 } else { 7.0 };
            let padding = AxisPadding { before, after: 7.0, zero_band: (area.height * 0.3).clamp(28.0, 100.0) };
            let y_values = y_values(figure, panel);
            let (from, to) = (area.y + area.height, area.y);
            let y = match axis.scale {
                // A categorical axis runs from top to bottom.
                Scale::Names(_) => AxisMapping::new(
                    &axis,
                    &y_values,
                    to,
                    from,
                    AxisPadding { before: 4.0, after: 4.0, zero_band: 0.0 },
                ),
                _ => AxisMapping::new(&axis, &y_values, from, to, padding),
            };
            let y_tick_spacing = y_tick_spacing(&axis, area.height);
            top = area.y + area.height + 16.0;
            panels.push(PanelLayout {
                figure_width,
                area,
                label_baseline,
                x: x.clone(),
                y,
                y_tick_spacing,
                has_end_labels,
            });
        }
        let x_categories = CategoryLabels::new(&figure.x, &x, figure_width);
        let x_label_baseline = top - 16.0
            + 20.0
            + if figure.x.label.is_empty() { 0.0 } else { 22.0 }
            + x_categories.as_ref().map_or(0.0, CategoryLabels::extra_height);
        let notes_baseline = x_label_baseline + 26.0;
        let size = (figure_width, frame.total_height(x_label_baseline, notes_baseline));
        let x_tick_spacing = x_tick_spacing(&figure.x, figure_width);
        Layout {
            size,
            frame,
            legend,
            panels,
            shade_labels,
            x_tick_spacing,
            x_categories,
            x_label_baseline,
            notes_baseline,
        }
    }
}

/// Returns the height of a panel's plot area for the given figure width.
fn height(figure: &Figure, panel: &Panel, figure_width: f64) -> f64 {
    if let Scale::Names(names) = &panel.y.scale {
        let row = MIN_ROW_HEIGHT.max(panel.series.len() as f64 * ROW_HEIGHT_PER_SERIES);
        return (names.len() as f64 * row + 8.0).max(80.0);
    }
    let panel_height = match figure.panels.len() {
        1 => 420.0,
        2 => 260.0,
        3 => 210.0,
        _ => 120.0,
    };
    (panel_height * (figure_width / FULL_SIZE_WIDTH).min(1.0)).max(90.0)
}

/// Returns the approximate distance between ticks of a vertical axis.
fn y_tick_spacing(axis: &Axis, height: f64) -> f64 {
    match axis.scale {
        Scale::Names(_) => 1.0,
        _ if height < 150.0 => 26.0,
        _ => 36.0,
    }
}

/// Returns the approximate distance between ticks of the horizontal axis. On a categorical axis it is the width of the
/// names.
fn x_tick_spacing(axis: &Axis, figure_width: f64) -> f64 {
    match &axis.scale {
        Scale::Names(names) => {
            names.iter().map(|name| width(&truncate_setting_name(name, figure_width), SMALL)).fold(0.0, f64::max) + 14.0
        }
        // Ticks are closer on a narrow sheet, but the longest numbers still fit.
        _ => (78.0 * figure_width / FULL_SIZE_WIDTH).clamp(52.0, 78.0),
    }
}

/// Returns the free space at both ends of the horizontal axis.
fn x_padding(axis: &Axis) -> AxisPadding {
    match axis.scale {
        Scale::Names(_) => AxisPadding::default(),
        _ => AxisPadding {
            before: if axis.least == Some(0.0) { 0.0 } else { 10.0 },
            after: if axis.most.is_some() { 2.0 } else { 10.0 },
            zero_band: 34.0,
        },
    }
}

/// Shortens the name of a setting for a figure of width `figure_width`.
pub fn truncate_setting_name(name: &str, figure_width: f64) -> String {
    fitting(name, SMALL, NAME_WIDTH_FRACTION * figure_width)
}

/// Returns the width that the tick labels of the vertical axes need.
fn left_width(figure: &Figure, figure_width: f64, height: &dyn Fn(&Panel) -> f64) -> f64 {
    let tick_label_width = |panel: &Panel| {
        let y_values = y_values(figure, panel);
        let axis = y_axis_with_default_limit(panel);
        let panel_height = height(panel);
        let ticks = AxisMapping::new(&axis, &y_values, panel_height, 0.0, AxisPadding::default())
            .ticks(y_tick_spacing(&axis, panel_height));
        let texts: Vec<String> = match &panel.y.scale {
            Scale::Names(names) => names.iter().map(|name| truncate_setting_name(name, figure_width)).collect(),
            _ => ticks.into_iter().map(|tick| tick.text).collect(),
        };
        texts.iter().map(|text| width(text, SMALL)).fold(0.0, f64::max)
    };
    figure.panels.iter().map(tick_label_width).fold(0.0, f64::max) + 10.0
}

/// Returns the width that the names at the ends of lines need.
fn right_width(figure: &Figure, figure_width: f64) -> f64 {
    let series = figure.panels.iter().flat_map(|panel| &panel.series);
    let named = series.filter(|series| is_line(series) && !series.name.is_empty());
    let widest = named.map(|series| width(&truncate_line_name(&series.name, figure_width), SMALL)).fold(0.0, f64::max);
    if widest > 0.0 { widest + 12.0 } else { 12.0 }
}

/// Lays out one legend entry for each series that is not labelled at its end. Returns the entries and the legend's
/// bottom edge.
fn place_legend(
    figure: &Figure,
    has_end_labels: bool,
    (left, top): (f64, f64),
    frame: &Frame,
) -> (Vec<(f64, f64, usize, usize)>, f64) {
    let right = frame.width - frame.margin;
    let mut items = Vec::new();
    let mut seen: Vec<(&str, usize)> = Vec::new();
    let (mut x, mut y) = (left, top + 8.0);
    for (panel_index, panel) in figure.panels.iter().enumerate() {
        if crate::bars::are_labeled_by_axis(panel, &figure.x) {
            continue;
        }
        // If a pale and a normal series share a name, the legend shows the normal one.
        let mut order: Vec<usize> = (0..panel.series.len()).collect();
        let first = |series: &Series| panel.series.iter().position(|other| other.name == series.name);
        order.sort_by_key(|index| (first(&panel.series[*index]), panel.series[*index].pale));
        for index in order {
            let series = &panel.series[index];
            let key = (series.name.as_str(), series.color);
            if has_end_labels && is_line(series) || series.name.is_empty() || seen.contains(&key) {
                continue;
            }
            seen.push(key);
            let (indent, name) = legend_entry(series, frame.width);
            let entry_width = indent + width(&name, SMALL) + 6.0;
            if x + entry_width > right && x > left {
                x = left;
                y += LINE_HEIGHT;
            }
            items.push((x, y, panel_index, index));
            x += entry_width + 22.0;
        }
    }
    if items.len() < 2 { (Vec::new(), top) } else { (items, y + LINE_HEIGHT) }
}

/// Arranges the labels of shades in rows without overlaps, relative to the top of the first panel. Also returns the
/// number of rows.
fn place_shade_labels(
    figure: &Figure,
    x: &AxisMapping,
    right: f64,
    figure_width: f64,
) -> (Vec<(usize, f64, f64)>, usize) {
    let mut row_ends: Vec<f64> = Vec::new();
    let mut places = Vec::new();
    for (index, shade) in figure.shades.iter().enumerate() {
        let label_width = width(&truncate_line_name(&shade.label, figure_width), SMALL);
        let from = (x.to_pixel(shade.from) + 3.0).min(right - label_width);
        let free_row = (0..MAX_SHADE_LABEL_ROWS).find(|row| row_ends.get(*row).is_none_or(|end| *end + 6.0 <= from));
        // A label that fits into no row is omitted, but its shade is still drawn.
        let Some(row) = free_row else { continue };
        if row == row_ends.len() {
            row_ends.push(0.0);
        }
        row_ends[row] = from + label_width;
        places.push((index, from, row));
    }
    // The first row is the lowest, next to the shades.
    let rows = row_ends.len();
    (
        places.into_iter().map(|(index, x, row)| (index, x, (rows - 1 - row) as f64 * LINE_HEIGHT + SMALL)).collect(),
        rows,
    )
}
