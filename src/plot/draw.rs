//! Draws a chart on any [`Canvas`], at the positions computed by [`Layout`].

use serde_json::{Value as Json, json};

use super::arrows::Arrow;
use super::axis::AxisMapping;
use super::bars;
use super::clip::PlotArea;
use super::escaped;
use super::font::{BODY_SIZE, SMALL, width};
use super::labels::{LabelRequest, LabelSide, Rect, Segment, place_labels};
use super::layout::{Layout, PanelLayout, legend_entry, truncate_setting_name};
use super::line_labels::{is_line, truncate_line_name};
use crate::arrows::{RIGHT, UP, draw_open_end};
use crate::canvas::{Align, At, Canvas, Color, Dashes, WHOLE, fill_rect};
use crate::downsample::downsample_panel;
use crate::figure::{Axis, Figure, Form, Panel, Point, Scale, Series, SeriesStyle, stairs};
use crate::markers::DOT_RADIUS;
use crate::palette::{BLACK, FINE_GRID, GRAY, GRID, PAPER, SHADE};
use crate::sheet::{TIGHT_LINE_HEIGHT, heading, notes};
use crate::style::Style;
use crate::svg::round_to_tenth;

/// A line with at most this many points gets a marker at each point.
const MAX_MARKERS_PER_LINE: usize = 26;

/// Returns the width and the dashes of a line.
fn stroke(series: &Series) -> (f64, Dashes) {
    if series.mark == SeriesStyle::Dashed { (1.3, (6, 4)) } else { (2.0, Style::from_index(series.color).dashes()) }
}

/// Draws the whole figure, with its title and notes.
pub fn figure(figure: &Figure, layout: &Layout, canvas: &mut dyn Canvas) {
    let figure_width = layout.size.0;
    heading(&layout.frame, canvas);
    for (x, y, panel, index) in &layout.legend {
        let series = &figure.panels[*panel].series[*index];
        match series.mark {
            SeriesStyle::Bars => bars::draw_bar((*x - 2.0, y - 6.0), (x + 12.0, y + 7.0), series, canvas),
            _ if is_line(series) => {
                let (width, dashes) = stroke(series);
                canvas.line(&[(*x, *y), (x + 22.0, *y)], series_color(series), width, dashes);
            }
            _ => draw_dot((x + 5.0, *y), series, false, canvas),
        }
        let (indent, name) = legend_entry(series, figure_width);
        canvas.text(&name, (x + indent, y + 4.5), Align::Left, SMALL, BLACK);
    }
    panels(figure, layout, canvas);
    notes(&layout.frame, layout.notes_baseline, canvas);
}

/// Draws the panels with their axes.
pub fn panels(figure: &Figure, layout: &Layout, canvas: &mut dyn Canvas) {
    let figure_width = layout.size.0;
    for (index, (panel, panel_layout)) in figure.panels.iter().zip(&layout.panels).enumerate() {
        let Rect { x, y, width, height } = panel_layout.area;
        canvas.open(&|| format!("class=\"panel\" data-area=\"{x} {y} {} {}\"", x + width, y + height));
        canvas.open(&|| "class=\"plane\"".to_string());
        for shade in &figure.shades {
            let (from, to) = (panel_layout.x.to_pixel(shade.from), panel_layout.x.to_pixel(shade.to));
            // A shade has a minimum width, so that an instantaneous fault is still visible.
            fill_rect((from, y), (to.max(from + 1.5), y + height), SHADE, canvas);
        }
        draw_grid(panel_layout, layout.x_tick_spacing, canvas);
        let panel = &*downsample_panel(panel, &|x| panel_layout.x.to_pixel_unclamped(x));
        let geometry = draw_series(panel, &figure.x, panel_layout, canvas);
        canvas.close();
        if index == 0 {
            for (index, x, row) in &layout.shade_labels {
                canvas.open(&|| format!("class=\"label\" data-x=\"{x}\""));
                let text = truncate_line_name(&figure.shades[*index].label, figure_width);
                canvas.text(&text, (*x, panel_layout.label_baseline + 9.0 + row), Align::Left, SMALL, GRAY);
                canvas.close();
            }
        }
        draw_labels(panel, panel_layout, &geometry, canvas);
        let label = match (panel.title.is_empty(), panel.y.label.is_empty()) {
            (true, _) => panel.y.label.clone(),
            (false, true) => panel.title.clone(),
            (false, false) => format!("{}: {}", panel.title, panel.y.label),
        };
        canvas.open(&|| axis_attributes(&panel.y, &label, &panel_layout.y, panel_layout.y_tick_spacing, figure_width));
        for tick in panel_layout.y.ticks(panel_layout.y_tick_spacing).iter().filter(|tick| !tick.text.is_empty()) {
            let at = (x - 7.0, tick.position + SMALL * 0.36);
            canvas.text(&truncate_setting_name(&tick.text, figure_width), at, Align::Right, SMALL, GRAY);
        }
        canvas.close();
        canvas.text(&label, (layout.frame.margin, panel_layout.label_baseline), Align::Left, BODY_SIZE, BLACK);
        canvas.close();
    }
    let Some(PanelLayout { area, x, .. }) = layout.panels.last() else { return };
    canvas.open(&|| axis_attributes(&figure.x, &figure.x.label, x, layout.x_tick_spacing, figure_width));
    for (index, lines) in layout.x_categories.iter().flat_map(|names| names.lines.iter().enumerate()) {
        let middle = x.to_pixel(index as f64);
        let top = area.y + area.height;
        for (row, line) in lines.iter().enumerate() {
            if layout.x_categories.as_ref().is_some_and(|names| names.is_rotated) {
                canvas.vertical_text(line, (middle + 4.0, top + 7.0 + width(line, SMALL) / 2.0), SMALL, GRAY)
            } else {
                canvas.text(line, (middle, top + 18.0 + row as f64 * TIGHT_LINE_HEIGHT), Align::Middle, SMALL, GRAY)
            }
        }
    }
    for tick in
        x.ticks(layout.x_tick_spacing).iter().filter(|tick| !tick.text.is_empty() && layout.x_categories.is_none())
    {
        let text = truncate_setting_name(&tick.text, figure_width);
        let half = width(&text, SMALL) / 2.0;
        let middle = tick.position.min(figure_width - 4.0 - half).max(4.0 + half);
        canvas.text(&text, (middle, area.y + area.height + 18.0), Align::Middle, SMALL, GRAY);
    }
    canvas.close();
    let middle = area.x + area.width / 2.0;
    canvas.text(&figure.x.label, (middle, layout.x_label_baseline), Align::Middle, BODY_SIZE, BLACK);
}

/// Formats a `data-*` attribute that holds JSON.
fn json_attribute(name: &str, json: &Json) -> String {
    let json = json.to_string().replace('&', "&amp;").replace('<', "&lt;").replace('\'', "&#39;");
    format!("data-{name}='{json}'")
}

/// Returns the SVG attributes of an axis for the page's script: the format of its values, and lists of ticks for other
/// widths and zoom levels. Each list has about twice as many ticks as the one before, and the third is the one drawn.
fn axis_attributes(axis: &Axis, label: &str, mapping: &AxisMapping, spacing: f64, figure_width: f64) -> String {
    let ticks = [4.0, 2.0, 1.0, 0.5, 0.25].map(|part| {
        let ticks = mapping.ticks(spacing * part).into_iter();
        ticks
            .map(|tick| json!([round_to_tenth(tick.position), truncate_setting_name(&tick.text, figure_width)]))
            .collect::<Vec<_>>()
    });
    let names = if let Scale::Names(names) = &axis.scale { json!(names) } else { Json::Null };
    let form = if axis.form == Form::Percent { "percent" } else { "plain" };
    let json = json!({ "label": label, "form": form, "names": names, "ticks": ticks });
    format!("class=\"ticks\" {}", json_attribute("axis", &json))
}

/// Returns the SVG attributes of a series: its name, and its points as `[x, y, left, top, interval of x, interval of y,
/// label, setting]`. Missing values at the end of a point are omitted.
fn series_attributes(series: &Series, points: &[At]) -> String {
    let points = series.points.iter().zip(points).map(|(point, at)| point_data(point, *at)).collect();
    let mark = format!("{:?}", series.mark).to_lowercase();
    let name = escaped(&series.name);
    format!("class=\"series\" data-mark=\"{mark}\" data-series=\"{name}\" {}", json_attribute("points", &points))
}

/// Returns a point's values and pixel position as a JSON array, without trailing nulls.
fn point_data(point: &Point, at: At) -> Json {
    let [left, top] =
        if is_finite(point) { [Some(round_to_tenth(at.0)), Some(round_to_tenth(at.1))] } else { [None; 2] };
    let mut data = json!([point.x, point.y, left, top, point.x_interval, point.y_interval, point.label, point.setting]);
    let values = data.as_array_mut().expect("point data is a JSON array");
    while values.last().is_some_and(Json::is_null) {
        values.pop();
    }
    data
}

/// Returns the colour of a series as it is drawn.
pub fn series_color(series: &Series) -> Color {
    Style::from_index(series.color).color().clear(if series.pale { 0.5 } else { 1.0 })
}

/// Draws the grid lines, and the break that separates zeros on a logarithmic axis.
fn draw_grid(panel_layout: &PanelLayout, x_spacing: f64, canvas: &mut dyn Canvas) {
    let Rect { x: left, y: top, width, height } = panel_layout.area;
    let right = left + width;
    let bottom = top + height;
    if panel_layout.x.category_width().is_none() {
        grid_lines("x", &panel_layout.x, x_spacing, &|x| [(x, top), (x, bottom)], canvas);
    }
    grid_lines("y", &panel_layout.y, panel_layout.y_tick_spacing, &|y| [(left, y), (right, y)], canvas);
    canvas.line(&[(left, bottom), (right, bottom)], GRAY, 1.0, WHOLE);
}

fn grid_lines(
    axis: &str,
    mapping: &AxisMapping,
    spacing: f64,
    line_at: &dyn Fn(f64) -> [At; 2],
    canvas: &mut dyn Canvas,
) {
    canvas.open(&|| format!("class=\"grid\" data-of=\"{axis}\""));
    for tick in mapping.ticks(spacing) {
        canvas.line(&line_at(tick.position), if tick.text.is_empty() { FINE_GRID } else { GRID }, 1.0, WHOLE);
    }
    canvas.close();
    if let Some(gap) = mapping.break_position() {
        canvas.line(&line_at(gap), GRAY, 1.0, (2, 3));
    }
}

/// The drawn shapes that labels should avoid, and the positions of each series' points.
#[derive(Default)]
struct DrawnGeometry {
    points: Vec<Vec<At>>,
    marks: Vec<Rect>,
    lines: Vec<Segment>,
}

/// Draws the series of a panel; dashed lines and bars are behind the others, except for references.
fn draw_series(panel: &Panel, x: &Axis, panel_layout: &PanelLayout, canvas: &mut dyn Canvas) -> DrawnGeometry {
    let mut geometry = DrawnGeometry::default();
    let dodges = dodge_offsets(panel, panel_layout);
    let (thickness, bar_offsets) = bars::thickness_and_offsets(panel, x, panel_layout);
    for ((series, (x, y)), offset) in panel.series.iter().zip(&dodges).zip(bar_offsets) {
        let (x, y) = if panel_layout.y.category_width().is_some() { (*x, y + offset) } else { (x + offset, *y) };
        // Bars are clamped to the edge. Lines are clipped there, and dots beyond it are omitted.
        let to_pixel =
            if series.mark == SeriesStyle::Bars { AxisMapping::to_pixel } else { AxisMapping::to_pixel_unclamped };
        let at = |point: &Point| (to_pixel(&panel_layout.x, point.x) + x, to_pixel(&panel_layout.y, point.y) + y);
        geometry.points.push(series.points.iter().map(at).collect());
    }
    for is_behind in [true, false] {
        for (index, series) in panel.series.iter().enumerate() {
            if (matches!(series.mark, SeriesStyle::Dashed | SeriesStyle::Bars) && !is_reference(series)) != is_behind {
                continue;
            }
            let points = geometry.points[index].clone();
            canvas.open(&|| series_attributes(series, &points));
            match series.mark {
                SeriesStyle::Line | SeriesStyle::Step | SeriesStyle::Dashed => {
                    draw_line(series, &points, panel_layout, &mut geometry, canvas)
                }
                SeriesStyle::Bars => bars::draw(series, &points, thickness, panel_layout, canvas),
                SeriesStyle::Dots => draw_dots(series, &points, panel_layout, &mut geometry, canvas),
            }
            for (_, arrow) in arrows(series, &points, panel_layout) {
                arrow.draw(series_color(series), canvas);
                geometry.marks.push(arrow.bounds());
            }
            canvas.close();
        }
    }
    geometry
}

/// Returns the points of a series that have an infinite coordinate, each with its arrow.
fn arrows<'a>(series: &'a Series, positions: &[At], panel_layout: &PanelLayout) -> Vec<(&'a Point, Arrow)> {
    let points = series.points.iter().zip(positions);
    points
        .filter_map(|(point, position)| Some((point, Arrow::for_point(point, *position, &plot_area(panel_layout))?)))
        .collect()
}

fn is_reference(series: &Series) -> bool {
    series.mark == SeriesStyle::Dashed && series.pale
}

/// Returns an offset for each series, so that dots in the same category appear side by side.
fn dodge_offsets(panel: &Panel, panel_layout: &PanelLayout) -> Vec<(f64, f64)> {
    let mut offsets = vec![(0.0, 0.0); panel.series.len()];
    let dodged: Vec<_> =
        (0..panel.series.len()).filter(|series_index| panel.series[*series_index].mark == SeriesStyle::Dots).collect();
    let count = dodged.len() as f64;
    for (rank, series_index) in dodged.into_iter().enumerate() {
        let steps_from_middle = rank as f64 - (count - 1.0) / 2.0;
        let offset = |slot_width: f64| (slot_width * 0.8 / count).min(9.0) * steps_from_middle;
        offsets[series_index] = match (panel_layout.x.category_width(), panel_layout.y.category_width()) {
            (_, Some(row)) => (0.0, offset(row)),
            (Some(column), None) => (offset(column), 0.0),
            (None, None) => (0.0, 0.0),
        };
    }
    offsets
}

fn plot_area(panel_layout: &PanelLayout) -> PlotArea<'_> {
    PlotArea { x: &panel_layout.x, y: &panel_layout.y }
}

fn draw_line(
    series: &Series,
    points: &[At],
    panel_layout: &PanelLayout,
    geometry: &mut DrawnGeometry,
    canvas: &mut dyn Canvas,
) {
    for range in finite_ranges(&series.points) {
        let run = &points[range.clone()];
        let corners = crate::figure::line_vertices(series.points[range.clone()].iter());
        let mut line = match series.mark {
            SeriesStyle::Step => stairs(run),
            _ if corners.len() > run.len() => corners
                .iter()
                .map(|corner| {
                    (panel_layout.x.to_pixel_unclamped(corner.x), panel_layout.y.to_pixel_unclamped(corner.y))
                })
                .collect(),
            _ => run.to_vec(),
        };
        if let (SeriesStyle::Step, Some(next), Some(last)) = (series.mark, points.get(range.end), run.last()) {
            line.push((next.0, last.1));
        }
        for band in plot_area(panel_layout).interval_bands(corners.iter()) {
            canvas.area(&band, series_color(series).clear(0.16));
        }
        geometry.lines.extend(line.windows(2).map(|pair| (pair[0], pair[1])));
        let (width, dashes) = stroke(series);
        for part in plot_area(panel_layout).clip_line(&line, None) {
            canvas.line(&part, series_color(series), width, dashes);
        }
        let is_sparse =
            run.len() <= MAX_MARKERS_PER_LINE && line.len() == run.len() && series.mark == SeriesStyle::Line;
        if is_sparse || line.len() == 1 {
            for (_, at) in
                series.points[range].iter().zip(run).filter(|(point, _)| plot_area(panel_layout).contains(point))
            {
                draw_dot(*at, series, true, canvas);
            }
        }
    }
}

/// Draws dots with error bars.
fn draw_dots(
    series: &Series,
    points: &[At],
    panel_layout: &PanelLayout,
    geometry: &mut DrawnGeometry,
    canvas: &mut dyn Canvas,
) {
    let drawn = || series.points.iter().zip(points).filter(|(point, _)| plot_area(panel_layout).contains(point));
    for (point, (x, y)) in drawn() {
        // The interval of a dot is shifted by the same offset as the dot.
        let offset = x - panel_layout.x.to_pixel(point.x);
        let height = |end: f64| if end == point.y { *y } else { panel_layout.y.to_pixel(end) };
        let x_bar =
            point.x_interval.map(|(low, high)| [low, high].map(|end| (panel_layout.x.to_pixel(end) + offset, *y)));
        let y_bar = point.y_interval.map(|(low, high)| [low, high].map(|end| (*x, height(end))));
        for (bar, interval, direction) in [(x_bar, point.x_interval, RIGHT), (y_bar, point.y_interval, UP)] {
            let Some([from, to]) = bar else { continue };
            if interval.is_some_and(|(_, high)| high.is_infinite()) {
                draw_open_end(to, direction, series_color(series), canvas);
            }
            // An interval that the dot would cover is not drawn, since it would only blur the dot.
            if (from.0 - to.0).abs() + (from.1 - to.1).abs() > 2.0 * DOT_RADIUS {
                canvas.line(&[from, to], series_color(series), 1.4, WHOLE);
                geometry.lines.push((from, to));
            }
        }
    }
    for (_, at) in drawn() {
        draw_dot(*at, series, false, canvas);
        geometry.marks.push(Rect::centered_at(*at, 2.0 * DOT_RADIUS + 2.0, 2.0 * DOT_RADIUS + 2.0));
    }
}

/// Draws a marker, which is hollow for a pale series.
fn draw_dot(at: At, series: &Series, is_small: bool, canvas: &mut dyn Canvas) {
    let (fill, edge) = if series.pale { (PAPER, series_color(series)) } else { (series_color(series), PAPER) };
    canvas.mark(at, Style::from_index(series.color).marker(), is_small, fill, edge);
}

/// Returns whether a point has finite coordinates and can be drawn.
fn is_finite(point: &Point) -> bool {
    point.x.is_finite() && point.y.is_finite()
}

/// Returns the index ranges of consecutive points with finite coordinates.
pub(crate) fn finite_ranges(points: &[Point]) -> Vec<std::ops::Range<usize>> {
    let mut ranges: Vec<std::ops::Range<usize>> = Vec::new();
    for index in (0..points.len()).filter(|index| is_finite(&points[*index])) {
        match ranges.last_mut() {
            Some(last) if last.end == index => last.end += 1,
            _ => ranges.push(index..index + 1),
        }
    }
    ranges
}

/// A label for a line or a point.
struct Label<'a> {
    text: String,
    color: Color,
    series: &'a str,
    at: At,
    side: LabelSide,
}

/// Returns the labels of a panel: the name of each line, at its rightmost end, and the labels of points from the top
/// down.
fn collect_labels<'a>(panel: &'a Panel, geometry: &DrawnGeometry, panel_layout: &PanelLayout) -> Vec<Label<'a>> {
    let mut labels = Vec::new();
    for (series, positions) in panel.series.iter().zip(&geometry.points) {
        // Arrows come first, so that a line is named at an arrow only if it has no other point.
        let mut drawn: Vec<_> =
            arrows(series, positions, panel_layout).into_iter().map(|(point, arrow)| (point, arrow.tail())).collect();
        drawn.extend(
            series
                .points
                .iter()
                .zip(positions.iter().copied())
                .filter(|(point, _)| plot_area(panel_layout).contains(point)),
        );
        if panel_layout.has_end_labels
            && is_line(series)
            && !series.name.is_empty()
            && let Some(&(_, end)) = drawn.last()
        {
            let text = truncate_line_name(&series.name, panel_layout.figure_width);
            let color = Style::from_index(series.color).text_color();
            add_line_label(&mut labels, Label { text, color, series: &series.name, at: end, side: LabelSide::Right });
        }
        for (point, at) in drawn {
            let Some(label) = &point.label else { continue };
            let text = truncate_line_name(label, panel_layout.figure_width);
            let color = if series.pale { GRAY } else { BLACK };
            add_point_label(&mut labels, Label { text, color, series: &series.name, at, side: LabelSide::Around });
        }
    }
    // Sorting makes labels keep their vertical order when they are moved apart.
    labels.sort_by(|a, b| a.at.1.total_cmp(&b.at.1).then(a.at.0.total_cmp(&b.at.0)));
    labels
}

/// Adds a line label. A line in several pieces is labelled once, at its rightmost end.
fn add_line_label<'a>(labels: &mut Vec<Label<'a>>, new: Label<'a>) {
    match labels
        .iter_mut()
        .find(|label| label.side == new.side && label.series == new.series && label.color == new.color)
    {
        Some(label) if label.at.0 >= new.at.0 => {}
        Some(label) => label.at = new.at,
        None => labels.push(new),
    }
}

/// Adds a point label, merging the labels of points at the same position.
fn add_point_label<'a>(labels: &mut Vec<Label<'a>>, new: Label<'a>) {
    let mut same_style = labels.iter_mut().filter(|label| label.side == new.side && label.color == new.color);
    match same_style.find(|label| (label.at.0 - new.at.0).abs() < 2.5 && (label.at.1 - new.at.1).abs() < 2.5) {
        Some(shared) if format!(", {}, ", shared.text).contains(&format!(", {}, ", new.text)) => {}
        Some(shared) => shared.text = format!("{}, {}", shared.text, new.text),
        None => labels.push(new),
    }
}

fn draw_labels(panel: &Panel, panel_layout: &PanelLayout, geometry: &DrawnGeometry, canvas: &mut dyn Canvas) {
    let labels = collect_labels(panel, geometry, panel_layout);
    // Labels may lie beside the plot area, but not on the axes or on the texts above it.
    let Rect { x, y, width: bounds_width, height } = panel_layout.area;
    let bounds_width = (bounds_width + 210.0).min(panel_layout.figure_width - 2.0 - x);
    let bounds = Rect { x: x + 2.0, y: y - 4.0, width: bounds_width, height: height + 2.0 };
    let requests: Vec<LabelRequest> = labels
        .iter()
        .map(|label| LabelRequest {
            anchor: label.at,
            size: (width(&label.text, SMALL) + 2.0, SMALL + 2.0),
            side: label.side,
        })
        .collect();
    let rects = place_labels(&requests, &geometry.marks, &geometry.lines, bounds);
    let placed: Vec<(Rect, &Label)> =
        rects.into_iter().zip(&labels).filter_map(|(rect, label)| Some((rect?, label))).collect();

    // All leader lines are drawn before the labels, so that no label is struck through.
    for (rect, label) in &placed {
        let near = rect.nearest_point(label.at);
        let (dx, dy) = (near.0 - label.at.0, near.1 - label.at.1);
        if dx * dx + dy * dy > 11.0 * 11.0 {
            open_label(label, " leader", canvas);
            canvas.line(&[label.at, near], GRAY, 0.8, WHOLE);
            canvas.close();
        }
    }
    for (rect, label) in placed {
        open_label(label, if label.side == LabelSide::Right { " end" } else { "" }, canvas);
        let corner = (rect.x + rect.width, rect.y + rect.height - 1.0);
        fill_rect((rect.x, rect.y + 1.0), corner, PAPER, canvas);
        canvas.text(&label.text, (rect.x + 1.0, rect.y + SMALL * 0.95), Align::Left, SMALL, label.color);
        canvas.close();
    }
}

fn open_label(label: &Label, class: &str, canvas: &mut dyn Canvas) {
    let (x, y) = (round_to_tenth(label.at.0), round_to_tenth(label.at.1));
    let series = escaped(label.series);
    canvas.open(&|| format!("class=\"label{class}\" data-x=\"{x}\" data-y=\"{y}\" data-series=\"{series}\""));
}
