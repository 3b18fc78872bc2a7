//! The lines of one panel, with their marks, intervals and names.

use super::layout::INSET;
use super::panel::PlacedPanel;
use super::{Dot, LabelPlacement, Line, LineKind};
use crate::arrows::Arrow;
use crate::axis::format_estimate;
use crate::canvas::{Align, At, Canvas, Color, Dashes};
use crate::draw::{GRAY, PAPER, WHOLE, marker_size, tooltip_attributes};
use crate::figure::Scale;
use crate::font::{SMALL, fitting, width};
use crate::labels::{LabelRequest, LabelSide, Rect, Segment, place_labels, spread_labels};
use crate::layout::TIGHT_LINE_HEIGHT;
use crate::legend;
use crate::style::Style;

/// A label further than this from its target gets a leader line.
const LEADER_FROM: f64 = 14.0;

/// The width and the dashes of a line whose slope means nothing. It is finer than the line of any style.
const NO_SLOPE: (f64, Dashes) = (0.9, (1, 2));

fn style(line: &Line) -> Style {
    Style::from_index(line.style)
}

/// Draws the lines of a panel. Labels avoid the rectangles in `remarks`.
pub fn draw(place: &PlacedPanel, remarks: &[Rect], canvas: &mut dyn Canvas) {
    let lines = &place.panel.lines;
    let mut from_below: Vec<&Line> = lines.iter().rev().collect();
    from_below.sort_by_key(|line| line.kind == LineKind::Reference);
    if place.figure.label_placement == LabelPlacement::Legend {
        // A solid line would hide the dashed ones.
        from_below.sort_by_key(|line| (line.kind == LineKind::Reference, style(line).dashes() != WHOLE, line.style));
    }
    let segments: Vec<Segment> = from_below.into_iter().flat_map(|line| stroke(place, line, canvas)).collect();
    let mut marks = Vec::from_iter(lines.iter().flat_map(|line| (0..line.dots.len()).map(move |at| (line, at))));
    // A series has marks only for the points that no line reaches.
    marks.retain(|&(line, at)| {
        place.is_visible(&line.dots[at])
            && (line.kind != LineKind::Series || !line.dots[at].point.y.is_nan() && is_isolated_dot(line, at))
    });
    marks.sort_by_key(|&(line, at)| at == 0 || !stays_at_zero(&line.dots[at - 1..=at]));
    for (line, at) in marks {
        mark(place, line, &line.dots[at], canvas);
    }
    for line in lines {
        for arrow in arrows(place, line) {
            arrow.draw(style(line).color(), canvas);
        }
    }
    let names = match place.figure.label_placement {
        LabelPlacement::Legend => Vec::new(),
        LabelPlacement::AlongLine => names_along(place, &segments, canvas),
        LabelPlacement::Start | LabelPlacement::End => names_in_a_column(place, remarks, canvas),
    };
    label_stray_marks(place, &[remarks, &names].concat(), &segments, canvas);
}

/// The arrows for the dots of a line that lie above any scale.
fn arrows(place: &PlacedPanel, line: &Line) -> Vec<Arrow> {
    let unbounded = line.dots.iter().filter(|dot| dot.point.y.is_infinite());
    unbounded.filter_map(|dot| Arrow::for_point(&dot.point, place.dot_position(dot), &place.plot_area())).collect()
}

fn is_isolated_dot(line: &Line, at: usize) -> bool {
    line.dots[at].point.x_interval.is_none()
        && [at.wrapping_sub(1), at + 1].iter().all(|at| line.dots.get(*at).is_none_or(|dot| !dot.point.y.is_finite()))
}

/// Whether a line stays on a shelf up to the next guide. Many lines would overlap there, so the segment is not drawn,
/// and its marker lies beneath that of a line which drops to the shelf.
fn stays_at_zero(pair: &[Dot]) -> bool {
    pair[1].guide.is_some() && pair[1].zero_band.is_some() && pair[0].zero_band == pair[1].zero_band
}

/// Draws a line and its intervals, and returns the line's segments.
fn stroke(place: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Segment> {
    if line.kind == LineKind::Series {
        stroke_series(place, line, canvas);
        return Vec::new();
    }
    let mut parts = stroke_curve(place, line, canvas);
    for pair in line.dots.windows(2) {
        let is_joined = match line.kind {
            LineKind::ConnectedMarkers => !stays_at_zero(pair),
            LineKind::Band => pair[1].zero_band.is_some(),
            LineKind::Markers | LineKind::Crosses | LineKind::Series | LineKind::Reference => false,
        };
        if is_joined && pair.iter().all(|dot| dot.point.y.is_finite()) {
            parts.extend(join(place, line, pair, canvas));
        }
    }
    if line.kind != LineKind::Band {
        interval_bars(place, line, canvas);
    }
    parts.iter().flat_map(|part| part.windows(2).map(|pair| (pair[0], pair[1]))).collect()
}

fn stroke_series(place: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) {
    let plane = place.plot_area();
    for stretch in line.dots.split(|dot| !dot.point.y.is_finite()) {
        let corners = crate::figure::line_vertices(stretch.iter().map(|dot| &dot.point));
        let dots = Vec::from_iter(corners.into_iter().map(Dot::from));
        for band in plane.interval_bands(dots.iter().map(|dot| &dot.point)) {
            canvas.area(&band, style(line).color().clear(0.16));
        }
        for part in plane.clip_line(&Vec::from_iter(dots.iter().map(|dot| place.dot_position(dot))), None) {
            legend::draw_series_line(&part, line.style, canvas);
        }
    }
}

/// Draws a reference or a band through its dots above zero. Returns the parts that it has drawn.
fn stroke_curve(place: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<At>> {
    let plane = place.plot_area();
    let above_zero = Vec::from_iter(line.dots.iter().filter(|dot| dot.zero_band.is_none()));
    let parts = plane.clip_line(&Vec::from_iter(above_zero.iter().map(|dot| place.dot_position(dot))), None);
    match line.kind {
        LineKind::Reference => {
            for part in &parts {
                legend::draw_reference_line(part, line.style, canvas);
            }
        }
        LineKind::Band => {
            let color = style(line).color();
            for band in plane.interval_bands(above_zero.iter().map(|dot| &dot.point)) {
                canvas.area(&band, color.clear(0.2));
            }
            let (color, width) = legend::line_style(color, &place.figure.legend);
            for part in &parts {
                canvas.line(part, color, width, style(line).dashes());
            }
        }
        LineKind::ConnectedMarkers | LineKind::Markers | LineKind::Series | LineKind::Crosses => return Vec::new(),
    }
    parts
}

/// Joins two dots. Returns the parts that it has drawn.
fn join(place: &PlacedPanel, line: &Line, pair: &[Dot], canvas: &mut dyn Canvas) -> Vec<Vec<At>> {
    let color = style(line).color();
    let ends = [place.dot_position(&pair[0]), place.dot_position(&pair[1])];
    // The strip beyond the axis has no scale, so the slope of a line into it means nothing.
    if pair.iter().any(|dot| place.off_axis_x(dot).is_some()) {
        if !pair.iter().all(|dot| place.is_visible(dot)) {
            return Vec::new();
        }
        canvas.line(&ends, color, NO_SLOPE.0, NO_SLOPE.1);
        return vec![ends.to_vec()];
    }

    let touches_a_shelf = pair.iter().any(|dot| dot.zero_band.is_some());
    // A value below the axis must not seem to lie on a shelf.
    let is_too_low =
        pair.iter().any(|dot| dot.zero_band.is_none() && place.dot_position(dot).1 > place.y.pixel_range().1);
    let floor = if touches_a_shelf && !is_too_low { Some(f64::INFINITY) } else { None };
    let parts = place.plot_area().clip_line(&ends, floor);
    for part in &parts {
        // A logarithmic axis never reaches zero, so the slope of this drop means nothing.
        if touches_a_shelf && place.figure.y.scale == Scale::Log {
            canvas.line(part, color, NO_SLOPE.0, NO_SLOPE.1);
        } else {
            let (color, width) = legend::line_style(color, &place.figure.legend);
            canvas.line(part, color, width, style(line).dashes());
        }
    }
    parts
}

fn interval_bars(place: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) {
    let color = style(line).color();
    let (top, bottom) = place.y.pixel_range();
    for dot in line.dots.iter().filter(|dot| place.is_visible(dot)) {
        let (x, y) = place.dot_position(dot);
        if let Some((low, high)) = dot.point.x_interval {
            canvas.line(&[(place.x.to_pixel(low), y), (place.x.to_pixel(high), y)], color, 0.7, WHOLE);
        }
        if let Some((low, high)) = dot.point.y_interval {
            // A bar that leaves the axis runs to the edge of the panel, so that it does not seem to end earlier.
            let heights =
                [low, high].map(|end| if end > 0.0 { place.y.to_pixel_unclamped(end) } else { place.y.to_pixel(end) });
            canvas.line(&heights.map(|height| (x, height.clamp(top - INSET, bottom + INSET))), color, 0.7, WHOLE);
        }
    }
}

fn mark(place: &PlacedPanel, line: &Line, dot: &Dot, canvas: &mut dyn Canvas) {
    let at = place.dot_position(dot);
    let color = style(line).color();
    let setting = if line.kind == LineKind::Band { None } else { dot.point.setting };
    canvas.open(&|| tooltip_attributes(Rect::centered_at(at, 14.0, 14.0), setting, &tooltip(place, line, dot)));
    let is_small = place.area.width < 190.0 || place.area.height < 200.0;
    match line.kind {
        LineKind::Band | LineKind::Reference if line.dots.len() > 1 && dot.zero_band.is_none() => {}
        LineKind::Reference => legend::draw_cross(at, GRAY, canvas),
        LineKind::Crosses => legend::draw_cross(at, color, canvas),
        LineKind::Series | LineKind::Band | LineKind::ConnectedMarkers | LineKind::Markers => {
            canvas.mark(at, style(line).marker(), is_small, if dot.is_hollow { PAPER } else { color }, color);
        }
    }
    canvas.close();
}

fn tooltip(place: &PlacedPanel, line: &Line, dot: &Dot) -> String {
    let point = &dot.point;
    let (x, y) = (&place.figure.x[place.panel.x_axis_index], &place.figure.y);
    let y_value = match dot.zero_band {
        Some(shelf) => place.figure.zero_bands[shelf].clone(),
        None => format_estimate(point.y, point.y_interval, y.form),
    };
    let x_value = match dot.guide {
        Some(guide) if point.x.is_infinite() => place.panel.guides[guide].tick_label.clone(),
        _ => format_estimate(point.x, point.x_interval, x.form),
    };
    let label = point.label.as_deref().unwrap_or_default();
    format!("{} {label}\n{}: {y_value}\n{}: {x_value}", line.name, y.label, x.label)
}

/// Draws a label in its box, with a leader line if its target is far away.
fn label(text: &str, rect: Rect, of: At, color: Color, canvas: &mut dyn Canvas) {
    let near = rect.nearest_point(of);
    let (dx, dy) = (near.0 - of.0, near.1 - of.1);
    let distance = rect.distance(of);
    if distance > LEADER_FROM || distance > 8.0 && dy.abs() > 2.0 {
        let clear = marker_size(false) / distance;
        canvas.line(&[(of.0 + dx * clear, of.1 + dy * clear), near], color, 0.6, (1, 1));
    }
    canvas.text(text, (rect.x + 1.0, rect.y + rect.height / 2.0 + 4.3), Align::Left, SMALL, color);
}

/// Names lines to the left or to the right of all marks, in the order of their ends. Returns the names' boxes.
fn names_in_a_column(place: &PlacedPanel, remarks: &[Rect], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let area = place.area;
    let is_left = place.figure.label_placement == LabelPlacement::Start;
    let mut ends: Vec<(&Line, At)> = Vec::new();
    for line in place.panel.named_lines() {
        let mut shown = line.dots.iter().filter(|dot| place.is_visible(dot)).map(|dot| place.dot_position(dot));
        // A curve may run from right to left, and a long leader would look like a part of it.
        let end = if is_left { shown.next() } else { shown.max_by(|a, b| a.0.total_cmp(&b.0)) };
        if let Some(end) = end.or_else(|| arrows(place, line).pop().map(Arrow::tail)) {
            ends.push((line, end));
        }
    }
    ends.sort_by(|(_, position), (_, other)| position.1.total_cmp(&other.1));
    let is_drawn = |dot: &&Dot| place.is_visible(dot) || dot.point.y.is_infinite() && place.x.contains(dot.point.x);
    let reach = place.panel.dots().filter(is_drawn).flat_map(|dot| {
        let x = place.dot_position(dot).0;
        let (low, high) = dot.point.x_interval.unwrap_or((dot.point.x, dot.point.x));
        [x - 8.0, x + 8.0, place.x.to_pixel(low) - 2.0, place.x.to_pixel(high) + 2.0]
    });
    let edge = reach.reduce(if is_left { f64::min } else { f64::max }).unwrap_or(area.x);
    let floor = remarks.iter().map(|remark| remark.y).fold(area.y + area.height - 2.0, f64::min);
    let wanted: Vec<(f64, f64)> = ends.iter().map(|(_, at)| (at.1, TIGHT_LINE_HEIGHT - 1.0)).collect();

    let mut taken = Vec::new();
    for ((line, at), y) in ends.iter().zip(spread_labels(&wanted, area.y, floor)) {
        let text = fitting(&line.name, SMALL, if is_left { edge - area.x } else { area.x + area.width - edge });
        let wide = width(&text, SMALL) + 2.0;
        let rect = Rect::centered_at((edge + wide * if is_left { -0.5 } else { 0.5 }, y), wide, SMALL);
        label(&text, rect, *at, style(line).text_color(), canvas);
        taken.push(rect);
    }
    taken
}

/// Labels each line at a free position next to it, or else at the nearest free position. Returns the labels' boxes.
fn names_along(place: &PlacedPanel, segments: &[Segment], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let lines: Vec<&Line> = place.panel.named_lines().collect();
    let mut room = RoomForNames { area: place.area, segments, paths: Vec::new(), taken: Vec::new() };
    for line in &lines {
        let positions = Vec::from_iter(line.dots.iter().map(|dot| place.dot_position(dot)));
        room.paths.push(place.plot_area().clip_line(&positions, None).concat());
    }

    for (number, line) in lines.iter().enumerate() {
        let lone_dot = line.dots.iter().find(|dot| place.is_visible(dot)).map(|dot| place.dot_position(dot));
        let Some(end) = room.paths[number].last().copied().or(lone_dot) else { continue };
        let full_name = fitting(&line.name, SMALL, place.area.width - 4.0);
        // After `R=1`, a bare `2` is understood.
        let short_name = match full_name.split_once('=') {
            Some((key, value)) if number > 0 && lines[0].name.starts_with(&format!("{key}=")) => value,
            _ => &full_name,
        };
        let (text, found) = match room.beside(number, end, &full_name) {
            Some(found) => (full_name.as_str(), Some(found)),
            None => (short_name, room.beside(number, end, short_name).or_else(|| room.anywhere(end, short_name))),
        };
        if let Some((rect, anchor)) = found {
            label(text, rect, anchor, style(line).text_color(), canvas);
            room.taken.push(rect);
        }
    }
    room.taken
}

/// Finds places for the names of lines, each with the point of the line that it belongs to.
struct RoomForNames<'a> {
    area: Rect,
    segments: &'a [Segment],
    paths: Vec<Vec<At>>,
    taken: Vec<Rect>,
}

impl RoomForNames<'_> {
    /// A place at the end of a line, or else above one of its points.
    fn beside(&self, line: usize, end: At, text: &str) -> Option<(Rect, At)> {
        let wide = width(text, SMALL) + 2.0;
        let at_end = [(4.0, -6.0), (-wide / 2.0, 4.0), (0.0, 3.0), (1.0 - wide, 3.0)].map(|offset| (end, offset));
        let above = self.paths[line].iter().rev().map(|point| (*point, (4.0, -SMALL - 4.0)));
        for (anchor @ (x, y), (dx, dy)) in at_end.into_iter().chain(above) {
            let rect = Rect { x: x + dx, y: y + dy, width: wide, height: SMALL };
            if self.is_free(&rect) && self.is_off_the_lines(&rect) && self.is_nearest(line, &rect, anchor) {
                return Some((rect, anchor));
            }
        }
        None
    }

    /// The best place that is far enough away to get a leader line.
    fn anywhere(&self, end: At, text: &str) -> Option<(Rect, At)> {
        let wide = width(text, SMALL) + 2.0;
        let mut candidates = Vec::new();
        for dx in (0..self.area.width as usize).step_by(4) {
            for dy in (0..self.area.height as usize).step_by(4) {
                let rect = Rect { x: self.area.x + dx as f64, y: self.area.y + dy as f64, width: wide, height: SMALL };
                if rect.distance(end) > LEADER_FROM && self.is_free(&rect) {
                    candidates.push(rect);
                }
            }
        }
        let best =
            candidates.into_iter().min_by_key(|rect| (!self.is_off_the_lines(rect), rect.distance(end) as u64))?;
        Some((best, end))
    }

    fn is_free(&self, rect: &Rect) -> bool {
        self.area.contains(rect) && self.taken.iter().all(|other| !other.overlaps(rect))
    }

    fn is_off_the_lines(&self, rect: &Rect) -> bool {
        let padded = Rect { x: rect.x - 1.5, y: rect.y - 1.0, width: rect.width + 3.0, height: rect.height + 2.0 };
        self.segments.iter().all(|segment| !padded.intersects_segment(*segment))
    }

    /// Without colours, a reader assigns a label to the nearest line.
    fn is_nearest(&self, line: usize, rect: &Rect, anchor: At) -> bool {
        let others = self.paths.iter().enumerate().filter(|(other, _)| *other != line);
        others.flat_map(|(_, path)| path).all(|point| rect.distance(*point) > rect.distance(anchor) + 1.0)
    }
}

/// Labels the markers that a reader would otherwise assign to the wrong guide.
fn label_stray_marks(place: &PlacedPanel, texts: &[Rect], segments: &[Segment], canvas: &mut dyn Canvas) {
    let guides = &place.panel.guides;
    let is_astray = |dot: &&Dot| {
        let distance = |guide: usize| (place.guide_x(guide) - place.dot_position(dot).0).abs();
        dot.guide.is_some_and(|assigned| {
            (0..guides.len()).any(|other| guides[other].x.is_finite() && distance(other) + 6.0 < distance(assigned))
        })
    };
    let mut texts = texts.to_vec();
    for line in &place.panel.lines {
        for dot in line.dots.iter().filter(|dot| place.is_visible(dot)).filter(is_astray) {
            let at = place.dot_position(dot);
            let text = dot.point.label.as_deref().unwrap_or_default();
            let marks = place.panel.dots().map(|dot| Rect::centered_at(place.dot_position(dot), 9.0, 9.0));
            let obstacles: Vec<Rect> = marks.chain(texts.iter().copied()).collect();
            let wanted = LabelRequest { anchor: at, size: (width(text, SMALL) + 2.0, SMALL), side: LabelSide::Around };
            let found = place_labels(&[wanted], &obstacles, segments, place.area)[0];
            if let Some(rect) = found.filter(|rect| texts.iter().all(|other| !other.overlaps(rect))) {
                label(text, rect, at, style(line).text_color(), canvas);
                texts.push(rect);
            }
        }
    }
}
