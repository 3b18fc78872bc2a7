//! Places and draws the labels of a panel's lines and markers.

use super::lines::{arrows, style};
use super::panel::PlacedPanel;
use super::{Dot, LabelPlacement, Line};
use crate::arrows::Arrow;
use crate::canvas::{Align, At, Canvas, Color};
use crate::font::{SMALL, fitting, width};
use crate::labels::{LabelRequest, LabelSide, Rect, Segment, place_labels, spread_labels};
use crate::markers::marker_size;
use crate::sheet::TIGHT_LINE_HEIGHT;

/// A label further than this from its target gets a leader line.
const LEADER_MIN_DISTANCE: f64 = 14.0;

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
pub fn draw_label_column(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) -> Vec<Rect> {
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
pub fn draw_labels_along_lines(placed: &PlacedPanel, segments: &[Segment], canvas: &mut dyn Canvas) -> Vec<Rect> {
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
pub fn label_marks(placed: &PlacedPanel, texts: &[Rect], segments: &[Segment], canvas: &mut dyn Canvas) {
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
