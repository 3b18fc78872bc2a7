//! Draws the lines of one facet panel, with their markers, intervals and labels.

use super::layout::INSET;
use super::panel::PlacedPanel;
use super::{Dot, LabelPlacement, Line, LineKind};
use crate::arrows::{Arrow, RIGHT, draw_open_end};
use crate::axis::format_estimate;
use crate::canvas::{Align, At, Canvas, Color, Dashes};
use crate::draw::{BLACK, GRAY, PAPER, WHOLE, marker_size, tooltip_attributes};
use crate::figure::Scale;
use crate::font::{SMALL, fitting, width};
use crate::labels::{LabelRequest, LabelSide, Rect, Segment, place_labels, spread_labels};
use crate::layout::TIGHT_LINE_HEIGHT;
use crate::legend;
use crate::style::Style;

/// A label further than this from its target gets a leader line.
const LEADER_MIN_DISTANCE: f64 = 14.0;

/// The width and dash pattern of a connector whose slope is meaningless. It is thinner than any series line.
const CONNECTOR_STROKE: (f64, Dashes) = (0.9, (1, 2));

fn style(line: &Line) -> Style {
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
fn arrows(placed: &PlacedPanel, line: &Line) -> Vec<Arrow> {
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

/// Draws a label in its box, with a leader line if its target is far away.
fn draw_label(text: &str, rect: Rect, target: At, color: Color, canvas: &mut dyn Canvas) {
    let near = rect.nearest_point(target);
    let (dx, dy) = (near.0 - target.0, near.1 - target.1);
    let distance = rect.distance(target);
    if distance > LEADER_MIN_DISTANCE || distance > 8.0 && dy.abs() > 2.0 {
        let gap_fraction = marker_size(false) / distance;
        canvas.line(&[(target.0 + dx * gap_fraction, target.1 + dy * gap_fraction), near], color, 0.6, (1, 1));
    }
    canvas.text(text, (rect.x + 1.0, rect.y + rect.height / 2.0 + 4.3), Align::Left, SMALL, color);
}

/// Draws line labels in a column to the left or right of all markers, ordered like the line ends. Returns the labels'
/// boxes.
fn draw_label_column(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let area = placed.area;
    let is_left = placed.figure.label_placement == LabelPlacement::Start;
    let mut ends: Vec<(&Line, At)> = Vec::new();
    for line in placed.panel.named_lines() {
        let mut shown = line.dots.iter().filter(|dot| placed.is_visible(dot)).map(|dot| placed.dot_position(dot));
        // A curve may run from right to left, and a long leader would look like a part of it.
        let end = if is_left { shown.next() } else { shown.max_by(|a, b| a.0.total_cmp(&b.0)) };
        if let Some(end) = end.or_else(|| arrows(placed, line).pop().map(Arrow::tail)) {
            ends.push((line, end));
        }
    }
    ends.sort_by(|(_, position), (_, other)| position.1.total_cmp(&other.1));
    let is_drawn = |dot: &&Dot| placed.is_visible(dot) || dot.point.y.is_infinite() && placed.x.contains(dot.point.x);
    let extents = placed.panel.dots().filter(is_drawn).flat_map(|dot| {
        let x = placed.dot_position(dot).0;
        let (low, high) = dot.point.x_interval.unwrap_or((dot.point.x, dot.point.x));
        [x - 8.0, x + 8.0, placed.x.to_pixel(low) - 2.0, placed.x.to_pixel(high) + 2.0]
    });
    let edge = extents.reduce(if is_left { f64::min } else { f64::max }).unwrap_or(area.x);
    let floor = annotations.iter().map(|annotation| annotation.y).fold(area.y + area.height - 2.0, f64::min);
    let preferred: Vec<(f64, f64)> = ends.iter().map(|(_, at)| (at.1, TIGHT_LINE_HEIGHT - 1.0)).collect();

    let mut occupied = Vec::new();
    for ((line, at), y) in ends.iter().zip(spread_labels(&preferred, area.y, floor)) {
        let text = fitting(&line.name, SMALL, if is_left { edge - area.x } else { area.x + area.width - edge });
        let label_width = width(&text, SMALL) + 2.0;
        let rect = Rect::centered_at((edge + label_width * if is_left { -0.5 } else { 0.5 }, y), label_width, SMALL);
        draw_label(&text, rect, *at, style(line).text_color(), canvas);
        occupied.push(rect);
    }
    occupied
}

/// Labels each line at a free position next to it, or else at the nearest free position. Returns the labels' boxes.
fn draw_labels_along_lines(placed: &PlacedPanel, segments: &[Segment], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let lines: Vec<&Line> = placed.panel.named_lines().collect();
    let mut placer = LabelPlacer { area: placed.area, segments, paths: Vec::new(), occupied: Vec::new() };
    for line in &lines {
        let positions: Vec<_> = line.dots.iter().map(|dot| placed.dot_position(dot)).collect();
        placer.paths.push(placed.plot_area().clip_line(&positions, None).concat());
    }

    for (index, line) in lines.iter().enumerate() {
        let lone_dot = line.dots.iter().find(|dot| placed.is_visible(dot)).map(|dot| placed.dot_position(dot));
        let Some(end) = placer.paths[index].last().copied().or(lone_dot) else { continue };
        let full_name = fitting(&line.name, SMALL, placed.area.width - 4.0);
        // After `R=1`, a bare `2` is understood.
        let short_name = match full_name.split_once('=') {
            Some((key, value)) if index > 0 && lines[0].name.starts_with(&format!("{key}=")) => value,
            _ => &full_name,
        };
        let (text, found) = match placer.find_adjacent(index, end, &full_name) {
            Some(found) => (full_name.as_str(), Some(found)),
            None => (
                short_name,
                placer.find_adjacent(index, end, short_name).or_else(|| placer.find_with_leader(end, short_name)),
            ),
        };
        if let Some((rect, anchor)) = found {
            draw_label(text, rect, anchor, style(line).text_color(), canvas);
            placer.occupied.push(rect);
        }
    }
    placer.occupied
}

/// Finds positions for line labels, each with its anchor point on the line.
struct LabelPlacer<'a> {
    area: Rect,
    segments: &'a [Segment],
    paths: Vec<Vec<At>>,
    occupied: Vec<Rect>,
}

impl LabelPlacer<'_> {
    /// Returns a free position at the end of a line, or else above one of its points.
    fn find_adjacent(&self, line: usize, end: At, text: &str) -> Option<(Rect, At)> {
        let label_width = width(text, SMALL) + 2.0;
        let at_end =
            [(4.0, -6.0), (-label_width / 2.0, 4.0), (0.0, 3.0), (1.0 - label_width, 3.0)].map(|offset| (end, offset));
        let above = self.paths[line].iter().rev().map(|point| (*point, (4.0, -SMALL - 4.0)));
        for (anchor @ (x, y), (dx, dy)) in at_end.into_iter().chain(above) {
            let rect = Rect { x: x + dx, y: y + dy, width: label_width, height: SMALL };
            if self.is_free(&rect) && self.avoids_lines(&rect) && self.is_nearest(line, &rect, anchor) {
                return Some((rect, anchor));
            }
        }
        None
    }

    /// Returns the best position that is far enough away to get a leader line.
    fn find_with_leader(&self, end: At, text: &str) -> Option<(Rect, At)> {
        let label_width = width(text, SMALL) + 2.0;
        let mut candidates = Vec::new();
        for dx in (0..self.area.width as usize).step_by(4) {
            for dy in (0..self.area.height as usize).step_by(4) {
                let rect =
                    Rect { x: self.area.x + dx as f64, y: self.area.y + dy as f64, width: label_width, height: SMALL };
                if rect.distance(end) > LEADER_MIN_DISTANCE && self.is_free(&rect) {
                    candidates.push(rect);
                }
            }
        }
        let best = candidates.into_iter().min_by_key(|rect| (!self.avoids_lines(rect), rect.distance(end) as u64))?;
        Some((best, end))
    }

    fn is_free(&self, rect: &Rect) -> bool {
        self.area.contains(rect) && self.occupied.iter().all(|other| !other.overlaps(rect))
    }

    fn avoids_lines(&self, rect: &Rect) -> bool {
        let padded = Rect { x: rect.x - 1.5, y: rect.y - 1.0, width: rect.width + 3.0, height: rect.height + 2.0 };
        self.segments.iter().all(|segment| !padded.intersects_segment(*segment))
    }

    /// Returns whether `rect` is closest to its own line. Without colour, readers match a label to the nearest line.
    fn is_nearest(&self, line: usize, rect: &Rect, anchor: At) -> bool {
        let others = self.paths.iter().enumerate().filter(|(other, _)| *other != line);
        others.flat_map(|(_, path)| path).all(|point| rect.distance(*point) > rect.distance(anchor) + 1.0)
    }
}

/// Labels the markers that are named beside them, and those that a reader would assign to the wrong guide.
fn label_marks(placed: &PlacedPanel, texts: &[Rect], segments: &[Segment], canvas: &mut dyn Canvas) {
    let guides = &placed.panel.guides;
    let is_named = placed.figure.label_placement == LabelPlacement::Beside;
    let is_near_wrong_guide = |dot: &Dot| {
        let distance = |guide: usize| (placed.guide_x(guide) - placed.dot_position(dot).0).abs();
        dot.guide.is_some_and(|assigned| {
            (0..guides.len()).any(|other| guides[other].x.is_finite() && distance(other) + 6.0 < distance(assigned))
        })
    };
    let mut texts = texts.to_vec();
    for line in &placed.panel.lines {
        for dot in line.dots.iter().filter(|dot| placed.is_visible(dot) && (is_named || is_near_wrong_guide(dot))) {
            let at = placed.dot_position(dot);
            let text = if is_named { &line.name } else { dot.point.label.as_deref().unwrap_or_default() };
            let marks = placed.panel.dots().map(|dot| Rect::centered_at(placed.dot_position(dot), 9.0, 9.0));
            let obstacles: Vec<Rect> = marks.chain(texts.iter().copied()).collect();
            let request = LabelRequest { anchor: at, size: (width(text, SMALL) + 2.0, SMALL), side: LabelSide::Around };
            let found = place_labels(&[request], &obstacles, segments, placed.area)[0];
            if let Some(rect) = found.filter(|rect| is_named || texts.iter().all(|other| !other.overlaps(rect))) {
                draw_label(text, rect, at, style(line).text_color(), canvas);
                texts.push(rect);
            }
        }
    }
}
