//! Draws the lines of one facet panel, with their markers, intervals and labels.

use super::labels::{draw_label_column, draw_labels_along_lines, label_marks};
use super::layout::INSET;
use super::panel::PlacedPanel;
use super::{Dot, LabelPlacement, Line, LineKind};
use crate::arrows::{Arrow, RIGHT, draw_open_end};
use crate::axis::format_estimate;
use crate::canvas::{Align, At, Canvas, Dashes, WHOLE};
use crate::figure::Scale;
use crate::font::{SMALL, width};
use crate::labels::{Rect, Segment};
use crate::legend;
use crate::palette::{BLACK, GRAY, PAPER};
use crate::sheet::TIGHT_LINE_HEIGHT;
use crate::style::Style;
use crate::svg::tooltip_attributes;

/// The width and dash pattern of a connector whose slope is meaningless. It is thinner than any series line.
const CONNECTOR_STROKE: (f64, Dashes) = (0.9, (1, 2));

pub fn style(line: &Line) -> Style {
    Style::from_index(line.style)
}

/// Draws the lines of a panel. Labels avoid the rectangles in `annotations`.
pub fn draw(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) {
    let lines = &placed.panel.lines;
    let limits = lines.iter().filter(|line| line.kind == LineKind::Limit);
    let limit_labels: Vec<_> = limits.filter_map(|line| draw_limit(placed, line, canvas)).collect();
    let mut draw_order: Vec<&Line> = lines.iter().rev().collect();
    draw_order.sort_by_key(|line| line.kind == LineKind::Reference);
    if placed.figure.label_placement == LabelPlacement::Legend {
        // A solid line would hide the dashed ones.
        draw_order.sort_by_key(|line| (line.kind == LineKind::Reference, style(line).dashes() != WHOLE, line.style));
    }
    let segments: Vec<Segment> = draw_order.into_iter().flat_map(|line| stroke(placed, line, canvas)).collect();
    let mut marks: Vec<_> =
        lines.iter().flat_map(|line| (0..line.dots.len()).map(move |index| (line, index))).collect();
    // A series gets markers only at isolated points, which no line segment reaches.
    marks.retain(|&(line, index)| {
        placed.is_visible(&line.dots[index])
            && (line.kind != LineKind::Series || !line.dots[index].point.y.is_nan() && is_isolated_dot(line, index))
    });
    marks.sort_by_key(|&(line, index)| index == 0 || !stays_at_zero(&line.dots[index - 1..=index]));
    for (line, index) in marks {
        draw_marker(placed, line, &line.dots[index], canvas);
    }
    for line in lines {
        for arrow in arrows(placed, line) {
            arrow.draw(style(line).color(), canvas);
        }
    }
    let names = match placed.figure.label_placement {
        LabelPlacement::Legend => Vec::new(),
        LabelPlacement::AlongLine => draw_labels_along_lines(placed, &segments, canvas),
        LabelPlacement::Beside => Vec::new(),
        LabelPlacement::Start | LabelPlacement::End => draw_label_column(placed, annotations, canvas),
    };
    label_marks(placed, &[annotations, &names, &limit_labels].concat(), &segments, canvas);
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

/// Returns the arrows for the dots of a line that have an infinite value.
pub fn arrows(placed: &PlacedPanel, line: &Line) -> Vec<Arrow> {
    let unbounded = line.dots.iter().filter(|dot| dot.point.y.is_infinite());
    unbounded.filter_map(|dot| Arrow::for_point(&dot.point, placed.dot_position(dot), &placed.plot_area())).collect()
}

fn is_isolated_dot(line: &Line, index: usize) -> bool {
    line.dots[index].point.x_interval.is_none()
        && [index.wrapping_sub(1), index + 1]
            .iter()
            .all(|index| line.dots.get(*index).is_none_or(|dot| !dot.point.y.is_finite()))
}

/// Returns whether a line stays on a zero band up to the next guide. Many lines would overlap there, so the segment is
/// not drawn, and its marker lies beneath that of a line which drops to the zero band.
fn stays_at_zero(pair: &[Dot]) -> bool {
    pair[1].guide.is_some() && pair[1].zero_band.is_some() && pair[0].zero_band == pair[1].zero_band
}

/// Draws a line and its intervals, and returns the line's segments.
fn stroke(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Segment> {
    if line.kind == LineKind::Series {
        stroke_series(placed, line, canvas);
        return Vec::new();
    }
    let mut parts = stroke_curve(placed, line, canvas);
    for pair in line.dots.windows(2) {
        let is_joined = match line.kind {
            LineKind::ConnectedMarkers => !stays_at_zero(pair),
            LineKind::Band => pair[1].zero_band.is_some(),
            LineKind::Markers | LineKind::Crosses | LineKind::Series | LineKind::Reference | LineKind::Limit => false,
        };
        if is_joined && pair.iter().all(|dot| dot.point.y.is_finite()) {
            parts.extend(connect_dots(placed, line, pair, canvas));
        }
    }
    if line.kind != LineKind::Band {
        let bars = draw_error_bars(placed, line, canvas);
        parts.extend(bars.into_iter().filter(|_| placed.figure.label_placement == LabelPlacement::Beside));
    }
    parts.iter().flat_map(|part| part.windows(2).map(|pair| (pair[0], pair[1]))).collect()
}

fn stroke_series(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) {
    let plot_area = placed.plot_area();
    for run in line.dots.split(|dot| !dot.point.y.is_finite()) {
        let corners = crate::figure::line_vertices(run.iter().map(|dot| &dot.point));
        let dots: Vec<_> = corners.into_iter().map(Dot::from).collect();
        for band in plot_area.interval_bands(dots.iter().map(|dot| &dot.point)) {
            canvas.area(&band, style(line).color().clear(0.16));
        }
        for part in plot_area.clip_line(&dots.iter().map(|dot| placed.dot_position(dot)).collect::<Vec<_>>(), None) {
            legend::draw_series_line(&part, line.style, canvas);
        }
    }
}

/// Draws a reference curve or a band through its non-zero dots. Returns the drawn polylines.
fn stroke_curve(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<At>> {
    let plot_area = placed.plot_area();
    let above_zero: Vec<_> = line.dots.iter().filter(|dot| dot.zero_band.is_none()).collect();
    let parts = plot_area.clip_line(&above_zero.iter().map(|dot| placed.dot_position(dot)).collect::<Vec<_>>(), None);
    match line.kind {
        LineKind::Reference => {
            for part in &parts {
                legend::draw_reference_line(part, line.style, canvas);
            }
        }
        LineKind::Band => {
            let color = style(line).color();
            for band in plot_area.interval_bands(above_zero.iter().map(|dot| &dot.point)) {
                canvas.area(&band, color.clear(0.2));
            }
            let (color, width) = legend::line_style(color, &placed.figure.legend);
            for part in &parts {
                canvas.line(part, color, width, style(line).dashes());
            }
        }
        LineKind::ConnectedMarkers | LineKind::Markers | LineKind::Series | LineKind::Crosses | LineKind::Limit => {
            return Vec::new();
        }
    }
    parts
}

/// Connects two dots. Returns the drawn polylines.
fn connect_dots(placed: &PlacedPanel, line: &Line, pair: &[Dot], canvas: &mut dyn Canvas) -> Vec<Vec<At>> {
    let color = style(line).color();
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
        if touches_zero_band && placed.figure.y.scale == Scale::Log {
            canvas.line(part, color, CONNECTOR_STROKE.0, CONNECTOR_STROKE.1);
        } else {
            let (color, width) = legend::line_style(color, &placed.figure.legend);
            canvas.line(part, color, width, style(line).dashes());
        }
    }
    parts
}

/// Draws the intervals of a line's dots, and returns them.
fn draw_error_bars(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<At>> {
    let color = style(line).color();
    let (top, bottom) = placed.y.pixel_range();
    let mut bars = Vec::new();
    for dot in line.dots.iter().filter(|dot| placed.is_visible(dot)) {
        let (x, y) = placed.dot_position(dot);
        if let Some((low, high)) = dot.point.x_interval {
            bars.push(vec![(placed.x.to_pixel(low), y), (placed.x.to_pixel(high), y)]);
            if high.is_infinite() {
                draw_open_end((placed.x.to_pixel(high), y), RIGHT, color, canvas);
            }
        }
        if let Some((low, high)) = dot.point.y_interval {
            // A bar that leaves the axis runs to the edge of the panel, so that it does not seem to end earlier.
            let heights = [low, high]
                .map(|end| if end > 0.0 { placed.y.to_pixel_unclamped(end) } else { placed.y.to_pixel(end) });
            bars.push(heights.map(|height| (x, height.clamp(top - INSET, bottom + INSET))).into());
        }
    }
    for bar in &bars {
        canvas.line(bar, color, 0.7, WHOLE);
    }
    bars
}

fn draw_marker(placed: &PlacedPanel, line: &Line, dot: &Dot, canvas: &mut dyn Canvas) {
    let at = placed.dot_position(dot);
    let color = style(line).color();
    let setting = if line.kind == LineKind::Band { None } else { dot.point.setting };
    canvas.open(&|| tooltip_attributes(Rect::centered_at(at, 14.0, 14.0), setting, &tooltip(placed, line, dot)));
    let is_small = placed.area.width < 190.0 || placed.area.height < 200.0;
    match line.kind {
        LineKind::Band | LineKind::Reference if line.dots.len() > 1 && dot.zero_band.is_none() => {}
        LineKind::Limit => {}
        LineKind::Reference => legend::draw_cross(at, GRAY, canvas),
        LineKind::Crosses => legend::draw_cross(at, color, canvas),
        LineKind::Series | LineKind::Band | LineKind::ConnectedMarkers | LineKind::Markers => {
            canvas.mark(at, style(line).marker(), is_small, if dot.is_hollow { PAPER } else { color }, color);
        }
    }
    canvas.close();
}

fn tooltip(placed: &PlacedPanel, line: &Line, dot: &Dot) -> String {
    let point = &dot.point;
    let (x, y) = (&placed.figure.x[placed.panel.x_axis_index], &placed.figure.y);
    let y_value = match dot.zero_band {
        Some(zero_band) => placed.figure.zero_bands[zero_band].clone(),
        None => format_estimate(point.y, point.y_interval, y.form),
    };
    let x_value = match dot.guide {
        Some(guide) if point.x.is_infinite() => placed.panel.guides[guide].tick_label.clone(),
        _ => format_estimate(point.x, point.x_interval, x.form),
    };
    let label = point.label.as_deref().unwrap_or_default();
    format!("{} {label}\n{}: {y_value}\n{}: {x_value}", line.name, y.label, x.label)
}
