//! The lines of one panel, with their marks, intervals and names.

use super::layout::INSET;
use super::panel::PlacedPanel;
use super::{Dot, Line, Naming, Stroke};
use crate::axis::estimate;
use crate::canvas::{Align, At, Canvas, Color, Dashes};
use crate::draw::{GRAY, PAPER, WHOLE, marker_size, target};
use crate::figure::Scale;
use crate::font::{SMALL, fitting, width};
use crate::labels::{LabelRequest, Rect, Segment, Side, placed, spread};
use crate::layout::TIGHT_LINE;
use crate::legend;
use crate::style::Style;

/// A label further than this from its target gets a leader line.
const LEADER_FROM: f64 = 14.0;

/// The width and the dashes of a line whose slope means nothing. It is finer than the line of any style.
const NO_SLOPE: (f64, Dashes) = (0.9, (1, 2));

fn style(line: &Line) -> Style {
    Style::numbered(line.style)
}

/// Draws the lines of a panel. Labels avoid the rectangles in `remarks`.
pub fn draw(place: &PlacedPanel, remarks: &[Rect], canvas: &mut dyn Canvas) {
    let lines = &place.panel.lines;
    let mut from_below: Vec<&Line> = lines.iter().rev().collect();
    from_below.sort_by_key(|line| line.stroke == Stroke::Reference);
    if place.figure.naming == Naming::Legend {
        // A solid line would hide the dashed ones.
        from_below.sort_by_key(|line| (line.stroke == Stroke::Reference, style(line).dashes() != WHOLE, line.style));
    }
    let segments: Vec<Segment> = from_below.into_iter().flat_map(|line| stroke(place, line, canvas)).collect();
    let mut marks = Vec::from_iter(lines.iter().flat_map(|line| (0..line.dots.len()).map(move |at| (line, at))));
    // A series has marks only for the points that no line reaches.
    let is_alone = |line: &Line, at: usize| {
        line.dots[at].point.x_interval.is_none()
            && [at.wrapping_sub(1), at + 1].iter().all(|at| line.dots.get(*at).is_none_or(|dot| dot.point.y.is_nan()))
    };
    marks.retain(|&(line, at)| {
        place.shows(&line.dots[at])
            && (line.stroke != Stroke::Series || !line.dots[at].point.y.is_nan() && is_alone(line, at))
    });
    marks.sort_by_key(|&(line, at)| at == 0 || !stays_at_zero(&line.dots[at - 1..=at]));
    marks.into_iter().for_each(|(line, at)| mark(place, line, &line.dots[at], canvas));
    let names = match place.figure.naming {
        Naming::Legend => Vec::new(),
        Naming::Along => names_along(place, &segments, canvas),
        Naming::Start | Naming::End => names_in_a_column(place, remarks, canvas),
    };
    label_stray_marks(place, &[remarks, &names].concat(), &segments, canvas);
}

/// Whether a line stays on a shelf up to the next guide. Many lines would overlap there, so the segment is not drawn,
/// and its marker lies beneath that of a line which drops to the shelf.
fn stays_at_zero(pair: &[Dot]) -> bool {
    pair[1].guide.is_some() && pair[1].shelf.is_some() && pair[0].shelf == pair[1].shelf
}

/// Draws a line and its intervals, and returns the line's segments.
fn stroke(place: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Segment> {
    let (plane, color) = (place.plane(), style(line).color());
    if line.stroke == Stroke::Series {
        for stretch in line.dots.split(|dot| dot.point.y.is_nan()) {
            let stretch =
                Vec::from_iter(crate::figure::corners(stretch.iter().map(|dot| &dot.point)).into_iter().map(Dot::from));
            plane
                .bands(stretch.iter().map(|dot| &dot.point))
                .iter()
                .for_each(|band| canvas.area(band, color.clear(0.16)));
            let parts = plane.line(&Vec::from_iter(stretch.iter().map(|dot| place.at(dot))), None);
            parts.iter().for_each(|part| legend::series(part, line.style, canvas));
        }
        return Vec::new();
    }
    let (line_color, line_width) = legend::line_style(color, &place.figure.legend);
    let above_zero = || line.dots.iter().filter(|dot| dot.shelf.is_none());
    let mut parts = plane.line(&above_zero().map(|dot| place.at(dot)).collect::<Vec<_>>(), None);
    match line.stroke {
        Stroke::Reference => parts.iter().for_each(|part| legend::reference(part, line.style, canvas)),
        Stroke::Band => {
            for band in plane.bands(above_zero().map(|dot| &dot.point)) {
                canvas.area(&band, color.clear(0.2));
            }
            parts.iter().for_each(|part| canvas.line(part, line_color, line_width, style(line).dashes()));
        }
        Stroke::Joined | Stroke::Marks | Stroke::Series | Stroke::Crosses => parts.clear(),
    }
    let is_joined = |pair: &&[Dot]| match line.stroke {
        Stroke::Joined => !stays_at_zero(pair),
        Stroke::Band => pair[1].shelf.is_some(),
        Stroke::Marks | Stroke::Crosses | Stroke::Series | Stroke::Reference => false,
    };
    for pair in line.dots.windows(2).filter(is_joined) {
        // The strip beyond the axis has no scale, so the slope of a line into it means nothing.
        if pair.iter().any(|dot| place.beyond_axis(dot).is_some()) {
            let ends = Vec::from_iter(pair.iter().filter(|dot| place.shows(dot)).map(|dot| place.at(dot)));
            if ends.len() == pair.len() {
                canvas.line(&ends, color, NO_SLOPE.0, NO_SLOPE.1);
                parts.push(ends);
            }
            continue;
        }
        let on_shelves = pair.iter().filter(|dot| dot.shelf.is_some()).count();
        // A value below the axis must not seem to lie on a shelf.
        let is_too_low = |dot: &Dot| dot.shelf.is_none() && place.at(dot).1 > place.y.span().1;
        let floor = (on_shelves > 0 && !pair.iter().any(is_too_low)).then_some(f64::INFINITY);
        // A logarithmic axis never reaches zero, so the slope of this drop means nothing.
        let is_drop = on_shelves > 0 && place.figure.y.scale == Scale::Log;
        let (color, (width, dashes)) =
            if is_drop { (color, NO_SLOPE) } else { (line_color, (line_width, style(line).dashes())) };
        for part in plane.line(&[place.at(&pair[0]), place.at(&pair[1])], floor) {
            canvas.line(&part, color, width, dashes);
            parts.push(part);
        }
    }
    for dot in line.dots.iter().filter(|dot| line.stroke != Stroke::Band && place.shows(dot)) {
        let (x, y) = place.at(dot);
        let across = dot.point.x_interval.map(|(low, high)| [low, high].map(|end| (place.x.place(end), y)));
        // A bar that leaves the axis runs to the edge of the panel, so that it does not seem to end earlier.
        let (top, bottom) = place.y.span();
        let height = |end: f64| if end > 0.0 { place.y.extended(end) } else { place.y.place(end) };
        let down = dot
            .point
            .y_interval
            .map(|(low, high)| [low, high].map(|end| (x, height(end).clamp(top - INSET, bottom + INSET))));
        [across, down].iter().flatten().for_each(|bar| canvas.line(bar, color, 0.7, WHOLE));
    }
    parts.iter().flat_map(|part| part.windows(2).map(|pair| (pair[0], pair[1]))).collect()
}

fn mark(place: &PlacedPanel, line: &Line, dot: &Dot, canvas: &mut dyn Canvas) {
    let (at, color, point) = (place.at(dot), style(line).color(), &dot.point);
    canvas.open(&|| {
        let (x, y) = (&place.figure.x[place.panel.x], &place.figure.y);
        let height = dot.shelf.map(|shelf| place.figure.shelves[shelf].clone());
        let height = height.unwrap_or_else(|| estimate(point.y, point.y_interval, y.form));
        let name = format!("{} {}", line.name, point.label.as_deref().unwrap_or_default());
        let foot = dot.guide.filter(|_| point.x.is_infinite()).map(|guide| place.panel.guides[guide].foot.clone());
        let across = foot.unwrap_or_else(|| estimate(point.x, point.x_interval, x.form));
        let tip = format!("{name}\n{}: {height}\n{}: {across}", y.label, x.label);
        target(Rect::around(at, 14.0, 14.0), point.setting.filter(|_| line.stroke != Stroke::Band), &tip)
    });
    let is_small = place.area.width < 190.0 || place.area.height < 200.0;
    match line.stroke {
        Stroke::Band | Stroke::Reference if line.dots.len() > 1 && dot.shelf.is_none() => {}
        Stroke::Reference => legend::cross(at, GRAY, canvas),
        Stroke::Crosses => legend::cross(at, color, canvas),
        Stroke::Series | Stroke::Band | Stroke::Joined | Stroke::Marks => {
            canvas.mark(at, style(line).mark(), is_small, if dot.is_hollow { PAPER } else { color }, color);
        }
    }
    canvas.close();
}

/// Draws a label in its box, with a leader line if its target is far away.
fn label(text: &str, rect: Rect, of: At, color: Color, canvas: &mut dyn Canvas) {
    let near = rect.nearest(of);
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
    let (area, is_left) = (place.area, place.figure.naming == Naming::Start);
    let end = |line| {
        let line: &Line = line;
        let mut shown = line.dots.iter().filter(|dot| place.shows(dot)).map(|dot| place.at(dot));
        // A curve may run from right to left, and a long leader would look like a part of it.
        Some((line, if is_left { shown.next() } else { shown.max_by(|one, other| one.0.total_cmp(&other.0)) }?))
    };
    let mut ends: Vec<(&Line, At)> = place.panel.named_lines().filter_map(end).collect();
    ends.sort_by(|(_, one), (_, other)| one.1.total_cmp(&other.1));
    let reach = place.panel.dots().filter(|dot| place.shows(dot)).flat_map(|dot| {
        let (x, (low, high)) = (place.at(dot).0, dot.point.x_interval.unwrap_or((dot.point.x, dot.point.x)));
        [x - 8.0, x + 8.0, place.x.place(low) - 2.0, place.x.place(high) + 2.0]
    });
    let edge = reach.reduce(if is_left { f64::min } else { f64::max }).unwrap_or(area.x);
    let floor = remarks.iter().map(|remark| remark.y).fold(area.y + area.height - 2.0, f64::min);
    let wanted: Vec<(f64, f64)> = ends.iter().map(|(_, at)| (at.1, TIGHT_LINE - 1.0)).collect();
    let name = |((line, at), y): (&(&Line, At), f64)| {
        let text = fitting(&line.name, SMALL, if is_left { edge - area.x } else { area.x + area.width - edge });
        let wide = width(&text, SMALL) + 2.0;
        let rect = Rect::around((edge + wide * if is_left { -0.5 } else { 0.5 }, y), wide, SMALL);
        label(&text, rect, *at, style(line).text_color(), canvas);
        rect
    };
    ends.iter().zip(spread(&wanted, area.y, floor)).map(name).collect()
}

/// Labels each line at a free position next to it, or else at the nearest free position. Returns the labels' boxes.
fn names_along(place: &PlacedPanel, segments: &[Segment], canvas: &mut dyn Canvas) -> Vec<Rect> {
    let (area, mut taken) = (place.area, Vec::<Rect>::new());
    let lines: Vec<&Line> = place.panel.named_lines().collect();
    let path = |line: &&Line| place.plane().line(&line.dots.iter().map(|dot| place.at(dot)).collect::<Vec<_>>(), None);
    let paths: Vec<Vec<At>> = lines.iter().map(|line| path(line).concat()).collect();
    for (number, (line, path)) in lines.iter().zip(&paths).enumerate() {
        // Without colours, a reader assigns a label to the nearest line.
        let is_nearest = |rect: &Rect, own: At| {
            let others = paths.iter().enumerate().filter(|(other, _)| *other != number);
            others.flat_map(|(_, path)| path).all(|at| rect.distance(*at) > rect.distance(own) + 1.0)
        };
        let alone = line.dots.iter().find(|dot| place.shows(dot)).map(|dot| place.at(dot));
        let Some(end) = path.last().copied().or(alone) else { continue };
        let full_name = fitting(&line.name, SMALL, area.width - 4.0);
        // After `R=1`, a bare `2` is understood.
        let is_same = |(key, _): &(&str, &str)| number > 0 && lines[0].name.starts_with(&format!("{key}="));
        let short = full_name.split_once('=').filter(is_same).map_or(&full_name[..], |(_, value)| value);
        let is_free = |rect: &Rect| area.contains(rect) && taken.iter().all(|other| !other.overlaps(rect));
        let is_clear = |rect: &Rect| {
            let padded = Rect { x: rect.x - 1.5, y: rect.y - 1.0, width: rect.width + 3.0, height: rect.height + 2.0 };
            segments.iter().all(|segment| !padded.is_crossed(*segment))
        };
        let beside = |text: &str| {
            let wide = width(text, SMALL) + 2.0;
            let rect = |(x, y): At, (dx, dy): At| (Rect { x: x + dx, y: y + dy, width: wide, height: SMALL }, (x, y));
            let at_end =
                [(4.0, -6.0), (-wide / 2.0, 4.0), (0.0, 3.0), (1.0 - wide, 3.0)].map(|offset| rect(end, offset));
            let above = path.iter().rev().map(|at| rect(*at, (4.0, -SMALL - 4.0)));
            at_end.into_iter().chain(above).find(|(rect, at)| is_free(rect) && is_clear(rect) && is_nearest(rect, *at))
        };
        let anywhere = || {
            let steps = |from: f64, length: f64| (0..length as usize).step_by(4).map(move |step| from + step as f64);
            let candidates = steps(area.x, area.width).flat_map(|x| steps(area.y, area.height).map(move |y| (x, y)));
            let wide = width(short, SMALL) + 2.0;
            let candidates = candidates.map(|(x, y)| Rect { x, y, width: wide, height: SMALL });
            // The fallback positions are far enough away to get a leader line.
            let candidates = candidates.filter(|rect| rect.distance(end) > LEADER_FROM);
            candidates.filter(is_free).min_by_key(|rect| (!is_clear(rect), rect.distance(end) as u64))
        };
        let found = [&full_name, short].into_iter().find_map(|text| Some((text, beside(text)?)));
        if let Some((text, (rect, at))) = found.or_else(|| Some((short, (anywhere()?, end)))) {
            label(text, rect, at, style(line).text_color(), canvas);
            taken.push(rect);
        }
    }
    taken
}

/// Labels the markers that a reader would otherwise assign to the wrong guide.
fn label_stray_marks(place: &PlacedPanel, texts: &[Rect], segments: &[Segment], canvas: &mut dyn Canvas) {
    let guides = &place.panel.guides;
    let is_astray = |dot: &&Dot| {
        let distance = |guide: usize| (place.guide_at(guide) - place.at(dot).0).abs();
        dot.guide.is_some_and(|own| {
            (0..guides.len()).any(|other| guides[other].x.is_finite() && distance(other) + 6.0 < distance(own))
        })
    };
    let mut texts = texts.to_vec();
    for line in &place.panel.lines {
        for dot in line.dots.iter().filter(|dot| place.shows(dot)).filter(is_astray) {
            let (at, text) = (place.at(dot), dot.point.label.as_deref().unwrap_or_default());
            let marks = place.panel.dots().map(|dot| Rect::around(place.at(dot), 9.0, 9.0));
            let obstacles: Vec<Rect> = marks.chain(texts.iter().copied()).collect();
            let wanted = LabelRequest { at, size: (width(text, SMALL) + 2.0, SMALL), side: Side::Around };
            let found = placed(&[wanted], &obstacles, segments, place.area)[0];
            if let Some(rect) = found.filter(|rect| texts.iter().all(|other| !other.overlaps(rect))) {
                label(text, rect, at, style(line).text_color(), canvas);
                texts.push(rect);
            }
        }
    }
}
