//! Draws the lines of one panel, with their markers and intervals.

use super::intervals::{draw_error_bars, has_band};
use super::labels::{draw_label_column, draw_labels_along_lines, label_marks};
use super::page::series_attributes;
use super::placed::PlacedPanel;
use super::{Dot, LabelPlacement, Line, LineKind, bars};
use crate::arrows::Arrow;
use crate::axis::format_estimate;
use crate::canvas::{Align, Canvas, CanvasPoint, Dashes, SOLID};
use crate::figure::{Scale, line_vertices, stairs};
use crate::font::{SMALL, width};
use crate::labels::{Rect, Segment};
use crate::legend;
use crate::palette::{BLACK, GRAY, PAPER};
use crate::sheet::TIGHT_LINE_HEIGHT;
use crate::style::Style;
use crate::svg::tooltip_attributes;

/// The width and dash pattern of a connector whose slope is meaningless. It is thinner than any series line.
const CONNECTOR_STROKE: (f64, Dashes) = (0.9, (1, 2));

pub(super) fn style(line: &Line) -> Style {
    Style::from_index(line.style)
}

/// Draws the lines of a panel in a grid, with all markers above all lines. Labels avoid the rectangles in `annotations`.
pub(super) fn draw(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) {
    let lines = &placed.panel.lines;
    let limits = lines.iter().filter(|line| line.kind == LineKind::Limit);
    let limit_labels: Vec<_> = limits.filter_map(|line| draw_limit(placed, line, canvas)).collect();
    let mut draw_order: Vec<&Line> = lines.iter().rev().collect();
    draw_order.sort_by_key(|line| line.kind == LineKind::Reference);
    if placed.figure.label_placement == LabelPlacement::Legend {
        // A solid line would hide the dashed ones.
        draw_order.sort_by_key(|line| (line.kind == LineKind::Reference, style(line).dashes() != SOLID, line.style));
    }
    let segments: Vec<Segment> = draw_order.into_iter().flat_map(|line| stroke(placed, line, canvas)).collect();
    draw_markers_and_arrows(placed, lines, canvas);
    let names = match placed.figure.label_placement {
        LabelPlacement::Legend => Vec::new(),
        LabelPlacement::AlongLine => draw_labels_along_lines(placed, &segments, canvas),
        LabelPlacement::Beside => Vec::new(),
        LabelPlacement::Start | LabelPlacement::End => draw_label_column(placed, annotations, canvas),
    };
    label_marks(placed, &[annotations, &names, &limit_labels].concat(), &segments, canvas);
}

/// Draws the lines of a panel in a stack, each with its markers in a group that a page can hide. Returns the segments.
pub(super) fn draw_one_by_one(placed: &PlacedPanel, canvas: &mut dyn Canvas) -> Vec<Segment> {
    let mut draw_order = Vec::from_iter(placed.panel.lines.iter().enumerate());
    // Bars and bounds lie behind the other lines. A pale dashed line is a reference, which must stay visible.
    draw_order.sort_by_key(|(_, line)| line.kind != LineKind::Bars && (line.kind != LineKind::Dashed || line.is_pale));

    let mut segments = Vec::new();
    for (index, line) in draw_order {
        let placed = &placed.for_line(index);
        canvas.open(&|| series_attributes(placed, line));
        segments.extend(stroke(placed, line, canvas));
        draw_markers_and_arrows(placed, std::slice::from_ref(line), canvas);
        canvas.close();
    }
    segments
}

fn draw_markers_and_arrows(placed: &PlacedPanel, lines: &[Line], canvas: &mut dyn Canvas) {
    let mut marks: Vec<_> =
        lines.iter().flat_map(|line| (0..line.dots.len()).map(move |index| (line, index))).collect();
    marks.retain(|&(line, index)| placed.is_visible(&line.dots[index]) && has_marker(line, index));
    marks.sort_by_key(|&(line, index)| index == 0 || !stays_at_zero(&line.dots[index - 1..=index]));
    for (line, index) in marks {
        draw_marker(placed, line, index, canvas);
    }
    for line in lines {
        for (_, arrow) in arrows(placed, line) {
            arrow.draw(line.color(), canvas);
        }
    }
}

/// Draws a limit with its label, unless it is outside the axes. Returns the label's box.
fn draw_limit(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Option<Rect> {
    let (area, point) = (placed.area, &line.dots.first()?.point);
    let label_width = width(&line.name, SMALL) + 6.0;
    let right = area.x + area.width;
    let (ends, x, y) = if placed.x.contains(point.x) {
        let x = placed.x.to_pixel(point.x);
        ([(x, area.y), (x, area.y + area.height)], if x + label_width > right { x - label_width } else { x }, area.y)
    } else if placed.y.contains(point.y) {
        let y = placed.y.to_pixel(point.y);
        ([(area.x, y), (right, y)], right - label_width, y + 1.0)
    } else {
        return None;
    };
    canvas.line(&ends, BLACK, 1.2, (4, 3));
    canvas.text(&line.name, (x + 3.0, y + SMALL), Align::Left, SMALL, BLACK);
    Some(Rect { x, y, width: label_width, height: TIGHT_LINE_HEIGHT })
}

/// Returns the dots of a line that have an infinite value, each with its arrow.
pub(super) fn arrows<'a>(placed: &PlacedPanel, line: &'a Line) -> Vec<(&'a Dot, Arrow)> {
    let candidates = line.dots.iter().filter(|dot| placed.figure.has_arrow_for(dot));
    let arrow = |dot: &Dot| {
        let arrow = Arrow::for_point(&dot.point, placed.dot_position(dot), &placed.plot_area())?;
        Some(match dot.point.y_interval {
            Some((low, _)) if placed.figure.has_axis_per_panel => arrow.lowered_to(placed.y.to_pixel(low)),
            _ => arrow,
        })
    };
    candidates.filter_map(|dot| Some((dot, arrow(dot)?))).collect()
}

fn has_marker(line: &Line, index: usize) -> bool {
    match line.kind {
        LineKind::Bars => false,
        // These get markers only at isolated points, which no segment reaches. A step reaches to the next point.
        LineKind::Series | LineKind::Dashed => is_isolated_dot(line, index),
        LineKind::Step => index + 1 == line.dots.len() && is_isolated_dot(line, index),
        _ => true,
    }
}

fn is_isolated_dot(line: &Line, index: usize) -> bool {
    let is_gap = |index: usize| line.dots.get(index).is_none_or(|dot| !dot.point.is_finite());
    line.dots[index].point.x_interval.is_none() && is_gap(index.wrapping_sub(1)) && is_gap(index + 1)
}

/// Returns whether a line stays on a zero band up to the next guide. Many lines would overlap there, so the segment is
/// not drawn, and its marker lies beneath that of a line which drops to the zero band.
fn stays_at_zero(pair: &[Dot]) -> bool {
    pair[1].guide.is_some() && pair[1].zero_band.is_some() && pair[0].zero_band == pair[1].zero_band
}

/// Draws a line and its intervals, and returns the line's segments.
fn stroke(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Segment> {
    let mut parts = match line.kind {
        LineKind::Series | LineKind::MarkedSeries | LineKind::Step | LineKind::Dashed => {
            stroke_series(placed, line, canvas)
        }
        LineKind::Band | LineKind::Reference => stroke_curve(placed, line, canvas),
        LineKind::Bars => {
            bars::draw(placed, line, canvas);
            draw_error_bars(placed, line, canvas);
            return Vec::new();
        }
        LineKind::ConnectedMarkers | LineKind::Markers | LineKind::Crosses | LineKind::Limit => Vec::new(),
    };
    for pair in line.dots.windows(2) {
        let is_joined = match line.kind {
            LineKind::ConnectedMarkers => !stays_at_zero(pair),
            LineKind::Band => pair.iter().any(|dot| dot.zero_band.is_some()),
            _ => false,
        };
        if is_joined && pair.iter().all(|dot| dot.point.y.is_finite()) {
            parts.extend(connect_dots(placed, line, pair, canvas));
        }
    }
    let error_bars = draw_error_bars(placed, line, canvas);
    if placed.figure.is_stacked || placed.figure.label_placement == LabelPlacement::Beside {
        parts.extend(error_bars);
    }
    parts.iter().flat_map(|part| part.windows(2).map(|pair| (pair[0], pair[1]))).collect()
}

/// Draws a series and its band. Returns the drawn polylines.
fn stroke_series(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<CanvasPoint>> {
    let plot_area = placed.plot_area();
    let has_band = has_band(line);
    let mut parts = Vec::new();
    for run in line.dots.split_inclusive(|dot| !dot.point.is_finite()) {
        let points = || run.iter().map(|dot| &dot.point);
        let corners = line_vertices(points().filter(|point| point.is_finite()));
        if has_band {
            for band in plot_area.interval_bands(corners.iter()) {
                canvas.area(&band, line.color().with_alpha(0.16));
            }
        }

        let mut path: Vec<CanvasPoint> = corners.iter().map(|corner| plot_area.to_pixel(corner)).collect();
        if line.kind == LineKind::Step {
            path = stairs(&path);
            // The last value holds until the gap begins.
            if let (Some(&(_, y)), Some(gap)) = (path.last(), points().find(|point| !point.is_finite())) {
                path.push((placed.x.to_pixel_unclamped(gap.x), y));
            }
        }
        for part in plot_area.clip_line(&path, None) {
            legend::draw_series_line(&part, line.kind, style(line), line.is_pale, canvas);
            parts.push(part);
        }
    }
    parts
}

/// Draws a reference curve or a band through its non-zero dots. Returns the drawn polylines.
fn stroke_curve(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<CanvasPoint>> {
    let plot_area = placed.plot_area();
    if line.kind == LineKind::Reference {
        let above_zero = line.dots.iter().filter(|dot| dot.zero_band.is_none());
        let parts = plot_area.clip_line(&above_zero.map(|dot| placed.dot_position(dot)).collect::<Vec<_>>(), None);
        for part in &parts {
            legend::draw_reference_line(part, line.style, canvas);
        }
        return parts;
    }

    let (color, width) = legend::line_style(line.color(), &placed.figure.legend);
    let mut parts = Vec::new();
    for run in line.dots.split(|dot| !is_on_curve(dot)) {
        for band in plot_area.interval_bands(run.iter().map(|dot| &dot.point)) {
            canvas.area(&band, line.color().with_alpha(0.2));
        }
        for part in plot_area.clip_line(&run.iter().map(|dot| placed.dot_position(dot)).collect::<Vec<_>>(), None) {
            canvas.line(&part, color, width, style(line).dashes());
            parts.push(part);
        }
    }
    parts
}

/// Returns whether a band's line can pass through a dot. A zero or a missing value interrupts it.
fn is_on_curve(dot: &Dot) -> bool {
    dot.zero_band.is_none() && dot.point.is_finite()
}

/// Returns whether a band's line connects the dot with this index to a neighbour.
fn is_within_curve(line: &Line, index: usize) -> bool {
    let is_on = |index: usize| line.dots.get(index).is_some_and(is_on_curve);
    is_on(index) && (is_on(index.wrapping_sub(1)) || is_on(index + 1))
}

/// Connects two dots. Returns the drawn polylines.
fn connect_dots(placed: &PlacedPanel, line: &Line, pair: &[Dot], canvas: &mut dyn Canvas) -> Vec<Vec<CanvasPoint>> {
    let color = line.color();
    let ends = [placed.dot_position(&pair[0]), placed.dot_position(&pair[1])];
    // The strip beyond the axis has no scale, so the slope of a line into it means nothing.
    if pair.iter().any(|dot| placed.off_axis_x(dot).is_some()) {
        if !pair.iter().all(|dot| placed.is_visible(dot)) {
            return Vec::new();
        }
        canvas.line(&ends, color, CONNECTOR_STROKE.0, CONNECTOR_STROKE.1);
        return vec![ends.to_vec()];
    }

    let touches_zero_band = pair.iter().any(|dot| dot.zero_band.is_some());
    // A value below the axis must not seem to lie on a zero band.
    let is_too_low =
        pair.iter().any(|dot| dot.zero_band.is_none() && placed.dot_position(dot).1 > placed.y.pixel_range().1);
    let floor = if touches_zero_band && !is_too_low { Some(f64::INFINITY) } else { None };
    let parts = placed.plot_area().clip_line(&ends, floor);
    for part in &parts {
        // A logarithmic axis never reaches zero, so the slope of this drop means nothing.
        if touches_zero_band && placed.figure.y[placed.panel.y_axis_index].scale == Scale::Log {
            canvas.line(part, color, CONNECTOR_STROKE.0, CONNECTOR_STROKE.1);
        } else {
            let (color, width) = legend::line_style(color, &placed.figure.legend);
            canvas.line(part, color, width, style(line).dashes());
        }
    }
    parts
}

fn draw_marker(placed: &PlacedPanel, line: &Line, index: usize, canvas: &mut dyn Canvas) {
    let dot = &line.dots[index];
    let at = placed.dot_position(dot);
    let color = line.color();
    let setting = if line.kind == LineKind::Band { None } else { dot.point.setting };
    // In a stack, the page's script makes the tooltips.
    let has_tooltip = !placed.figure.is_stacked;
    if has_tooltip {
        canvas.open(&|| tooltip_attributes(Rect::centered_at(at, 14.0, 14.0), setting, &tooltip(placed, line, dot)));
    }
    // Large markers would touch where a stack puts them side by side.
    let is_small = placed.figure.is_stacked || placed.area.width < 190.0 || placed.area.height < 200.0;
    match line.kind {
        LineKind::Band if is_within_curve(line, index) => {}
        LineKind::Reference if line.dots.len() > 1 && dot.zero_band.is_none() => {}
        LineKind::Limit => {}
        LineKind::Reference => legend::draw_cross(at, GRAY, canvas),
        LineKind::Crosses => legend::draw_cross(at, color, canvas),
        _ => canvas.mark(at, style(line).marker(), is_small, if dot.is_hollow { PAPER } else { color }, color),
    }
    if dot.is_struck {
        legend::draw_strike(at, canvas);
    }
    if has_tooltip {
        canvas.close();
    }
}

fn tooltip(placed: &PlacedPanel, line: &Line, dot: &Dot) -> String {
    let point = &dot.point;
    let (x, y) = (&placed.figure.x[placed.panel.x_axis_index], &placed.figure.y[placed.panel.y_axis_index]);
    let y_value = match dot.zero_band {
        Some(zero_band) => placed.figure.zero_bands[zero_band].clone(),
        None => format_estimate(point.y, point.y_interval, point.is_y_approximate, y.form),
    };
    let x_value = match dot.guide {
        Some(guide) if point.x.is_infinite() => placed.panel.guides[guide].tick_label.clone(),
        _ => format_estimate(point.x, point.x_interval, point.is_x_approximate, x.form),
    };
    let label = point.label.as_deref().unwrap_or_default();
    format!("{} {label}\n{}: {y_value}\n{}: {x_value}", line.name, y.label, x.label)
}
