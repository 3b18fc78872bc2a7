//! Places and draws the labels of a panel's lines, markers and shades.

use super::line_labels::truncate_line_name;
use super::lines::{arrows, style};
use super::placed::PlacedPanel;
use super::{Dot, LabelPlacement, Line, LineKind};
use crate::axis::AxisMapping;
use crate::canvas::{Align, Canvas, CanvasPoint, Color, fill_rect};
use crate::escaped;
use crate::figure::Shade;
use crate::font::{SMALL, truncate, width};
use crate::labels::{LabelRequest, LabelSide, Rect, Segment, place_labels, spread_labels};
use crate::markers::marker_size;
use crate::palette::{BLACK, GRAY, PAPER};
use crate::sheet::TIGHT_LINE_HEIGHT;
use crate::svg::round_to_tenth;

/// A label further than this from its target gets a leader line.
const LEADER_MIN_DISTANCE: f64 = 14.0;
/// The maximum number of rows of fault labels.
const MAX_SHADE_LABEL_ROWS: usize = 3;

/// Draws a label in its box, with a leader line if its target is far away.
fn draw_label(text: &str, rect: Rect, target: CanvasPoint, color: Color, canvas: &mut dyn Canvas) {
    if let Some(ends) = leader(rect, target) {
        draw_leader(ends, color, canvas);
    }
    draw_text(text, rect, color, canvas);
}

/// Returns the ends of the line from a target to its label, if the label needs one.
fn leader(rect: Rect, target: CanvasPoint) -> Option<[CanvasPoint; 2]> {
    let near = rect.nearest_point(target);
    let (dx, dy) = (near.0 - target.0, near.1 - target.1);
    let distance = rect.distance(target);
    let gap_fraction = marker_size(false) / distance;
    let is_far = distance > LEADER_MIN_DISTANCE || distance > 8.0 && dy.abs() > 2.0;
    is_far.then_some([(target.0 + dx * gap_fraction, target.1 + dy * gap_fraction), near])
}

fn draw_leader(ends: [CanvasPoint; 2], color: Color, canvas: &mut dyn Canvas) {
    canvas.line(&ends, color, 0.6, (1, 1));
}

fn draw_text(text: &str, rect: Rect, color: Color, canvas: &mut dyn Canvas) {
    canvas.text(text, (rect.x + 1.0, rect.y + rect.height / 2.0 + 4.3), Align::Left, SMALL, color);
}

/// Draws line labels in a column to the left or right of all markers, ordered like the line ends. Returns the labels'
/// boxes.
pub(super) fn draw_label_column(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let area = placed.area;
    let is_left = placed.figure.label_placement == LabelPlacement::Start;
    let mut ends: Vec<(&Line, CanvasPoint)> = Vec::new();
    for line in placed.panel.named_lines() {
        let mut shown = line.dots.iter().filter(|dot| placed.is_visible(dot)).map(|dot| placed.dot_position(dot));
        // A curve may run from right to left, and a long leader would look like a part of it.
        let end = if is_left { shown.next() } else { shown.max_by(|a, b| a.0.total_cmp(&b.0)) };
        if let Some(end) = end.or_else(|| arrows(placed, line).pop().map(|(_, arrow)| arrow.tail())) {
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
        let text = truncate(&line.name, SMALL, if is_left { edge - area.x } else { area.x + area.width - edge });
        let label_width = width(&text, SMALL) + 2.0;
        let rect = Rect::centered_at((edge + label_width * if is_left { -0.5 } else { 0.5 }, y), label_width, SMALL);
        draw_label(&text, rect, *at, style(line).text_color(), canvas);
        occupied.push(rect);
    }
    occupied
}

/// Labels each line at a free position next to it, or else at the nearest free position. Returns the labels' boxes.
pub(super) fn draw_labels_along_lines(
    placed: &PlacedPanel,
    segments: &[Segment],
    canvas: &mut dyn Canvas,
) -> Vec<Rect> {
    let lines: Vec<&Line> = placed.panel.named_lines().collect();
    let mut placer = LabelPlacer { area: placed.area, segments, paths: Vec::new(), occupied: Vec::new() };
    for line in &lines {
        let positions: Vec<_> = line.dots.iter().map(|dot| placed.dot_position(dot)).collect();
        placer.paths.push(placed.plot_area().clip_line(&positions, None).concat());
    }

    for (index, line) in lines.iter().enumerate() {
        let lone_dot = line.dots.iter().find(|dot| placed.is_visible(dot)).map(|dot| placed.dot_position(dot));
        let Some(end) = placer.paths[index].last().copied().or(lone_dot) else { continue };
        let full_name = truncate(&line.name, SMALL, placed.area.width - 4.0);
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
    paths: Vec<Vec<CanvasPoint>>,
    occupied: Vec<Rect>,
}

impl LabelPlacer<'_> {
    /// Returns a free position at the end of a line, or else above one of its points.
    fn find_adjacent(&self, line: usize, end: CanvasPoint, text: &str) -> Option<(Rect, CanvasPoint)> {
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
    fn find_with_leader(&self, end: CanvasPoint, text: &str) -> Option<(Rect, CanvasPoint)> {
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
    fn is_nearest(&self, line: usize, rect: &Rect, anchor: CanvasPoint) -> bool {
        let others = self.paths.iter().enumerate().filter(|(other, _)| *other != line);
        others.flat_map(|(_, path)| path).all(|point| rect.distance(*point) > rect.distance(anchor) + 1.0)
    }
}

/// Labels the markers that are named beside them, and those that a reader would assign to the wrong guide.
pub(super) fn label_marks(placed: &PlacedPanel, texts: &[Rect], segments: &[Segment], canvas: &mut dyn Canvas) {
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

/// A label for a line or a point.
struct Label<'a> {
    text: String,
    color: Color,
    series: &'a str,
    at: CanvasPoint,
    side: LabelSide,
}

/// Returns the labels of a panel from the top down, and the boxes of the markers and arrows that they should avoid.
fn collect_labels<'a>(placed: &PlacedPanel<'a>) -> (Vec<Label<'a>>, Vec<Rect>) {
    let mut labels = Vec::new();
    let mut marks = Vec::new();
    for (index, line) in placed.panel.lines.iter().enumerate() {
        let placed = &placed.for_line(index);
        // Arrows come first, so that a line is named at an arrow only if it has no other point.
        let mut drawn = Vec::new();
        for (dot, arrow) in arrows(placed, line) {
            drawn.push((dot, arrow.tail()));
            marks.push(arrow.bounds());
        }
        for dot in line.dots.iter().filter(|dot| placed.is_visible(dot)) {
            drawn.push((dot, placed.dot_position(dot)));
            if line.kind == LineKind::Markers {
                marks.push(Rect::centered_at(placed.dot_position(dot), 11.2, 11.2));
            }
        }

        if placed.figure.label_placement == LabelPlacement::End
            && line.kind.is_series()
            && !line.name.is_empty()
            && let Some(&(_, end)) = drawn.last()
        {
            let text = truncate_line_name(&line.name, placed.figure_width);
            let color = style(line).text_color();
            add_line_label(&mut labels, Label { text, color, series: &line.name, at: end, side: LabelSide::Right });
        }
        for (dot, at) in drawn {
            let Some(label) = &dot.point.label else { continue };
            let text = truncate_line_name(label, placed.figure_width);
            let color = if line.is_pale { GRAY } else { BLACK };
            add_point_label(&mut labels, Label { text, color, series: &line.name, at, side: LabelSide::Around });
        }
    }
    // Sorting makes labels keep their vertical order when they are moved apart.
    labels.sort_by(|a, b| a.at.1.total_cmp(&b.at.1).then(a.at.0.total_cmp(&b.at.0)));
    (labels, marks)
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

/// Draws the names of lines and the labels of points, each at the nearest free position.
pub(super) fn draw_free_labels(placed: &PlacedPanel, segments: &[Segment], canvas: &mut dyn Canvas) {
    let (labels, marks) = collect_labels(placed);
    // Labels may lie beside the plot area, but not on the axes or on the texts above it.
    let Rect { x, y, width: bounds_width, height } = placed.area;
    let bounds_width = (bounds_width + 210.0).min(placed.figure_width - 2.0 - x);
    let bounds = Rect { x: x + 2.0, y: y - 4.0, width: bounds_width, height: height + 2.0 };
    let requests: Vec<LabelRequest> = labels
        .iter()
        .map(|label| LabelRequest {
            anchor: label.at,
            size: (width(&label.text, SMALL) + 2.0, SMALL + 2.0),
            side: label.side,
        })
        .collect();
    let rects = place_labels(&requests, &marks, segments, bounds);
    let positioned: Vec<(Rect, &Label)> =
        rects.into_iter().zip(&labels).filter_map(|(rect, label)| Some((rect?, label))).collect();

    // All leader lines are drawn before the labels, so that no label is struck through.
    for (rect, label) in &positioned {
        if let Some(ends) = leader(*rect, label.at) {
            open_label(label, " leader", canvas);
            draw_leader(ends, label.color, canvas);
            canvas.close();
        }
    }
    for (rect, label) in positioned {
        open_label(label, if label.side == LabelSide::Right { " end" } else { "" }, canvas);
        fill_rect((rect.x, rect.y + 1.0), (rect.x + rect.width, rect.y + rect.height - 1.0), PAPER, canvas);
        draw_text(&label.text, rect, label.color, canvas);
        canvas.close();
    }
}

fn open_label(label: &Label, class: &str, canvas: &mut dyn Canvas) {
    let (x, y) = (round_to_tenth(label.at.0), round_to_tenth(label.at.1));
    let series = escaped(label.series);
    canvas.open(&|| format!("class=\"label{class}\" data-x=\"{x}\" data-y=\"{y}\" data-series=\"{series}\""));
}

/// Arranges the labels of shades without overlaps. Returns the rows from the bottom, with each label's left edge.
pub(super) fn shade_label_rows(
    shades: &[Shade],
    x: &AxisMapping,
    right: f64,
    figure_width: f64,
) -> Vec<Vec<(f64, String)>> {
    let mut rows: Vec<Vec<(f64, String)>> = vec![Vec::new(); MAX_SHADE_LABEL_ROWS];
    for shade in shades {
        let text = truncate_line_name(&shade.label, figure_width);
        let left = (x.to_pixel(shade.from) + 3.0).min(right - width(&text, SMALL));
        let is_before = |(start, other): &(f64, String)| start + width(other, SMALL) + 6.0 <= left;
        // A label that fits into no row is omitted, but its shade is still drawn.
        if let Some(row) = rows.iter_mut().find(|row| row.last().is_none_or(is_before)) {
            row.push((left, text));
        }
    }
    rows.retain(|row| !row.is_empty());
    rows
}
