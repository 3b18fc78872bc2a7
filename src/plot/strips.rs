//! Strips below each other on one time axis: two shares as areas, a latency as a line, and shaded phases.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use crate::axis::{AxisMapping, AxisPadding};
use crate::canvas::{Align, At, Canvas, Color};
use crate::draw::{self, BLACK, COLORS, GRAY, GRID, WHOLE, fill_rect};
use crate::figure::{Axis, Form, Scale};
use crate::font::{BODY_SIZE, SMALL, fitting, width};
use crate::layout::{Frame, LINE_HEIGHT, Sheet};

#[derive(Clone, PartialEq, Debug, Default)]
pub struct StripChart {
    /// The stem of the figure's file names.
    pub name: String,
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    /// The names of the two shades, the two areas and the line.
    pub legend: [String; 5],
    /// The groups of strips, each with its own time axis.
    pub groups: Vec<StripGroup>,
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct StripGroup {
    /// The name of its axis, with the unit.
    pub x_label: String,
    pub strips: Vec<Strip>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Strip {
    pub label: String,
    /// The setting of a sweep that the strip shows. On a page, a click selects that setting.
    pub setting: u64,
    /// In the order of time.
    pub slices: Vec<TimeSlice>,
}

#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct TimeSlice {
    pub from: f64,
    pub to: f64,
    /// The dark shade (0) or the pale one (1).
    pub shade: Option<usize>,
    /// The two shares, each from 0 to 1. The first is drawn on top.
    pub fractions: [f64; 2],
    /// In milliseconds.
    pub latency: Option<f64>,
}

const SHADES: [Color; 2] = [GRAY.clear(0.24), GRAY.clear(0.09)];
const AREAS: [Color; 2] = [COLORS[1].clear(0.85), COLORS[5].clear(0.8)];
/// The height of a strip, the gap below it, and the room of a time axis.
const HEIGHT: f64 = 46.0;
const GAP: f64 = 12.0;
const AXIS: f64 = 44.0;
/// The size of the ticks of shares and latencies.
const TINY: f64 = 10.0;

pub(crate) struct Layout {
    pub size: At,
    frame: Frame,
    /// Left and right edge of the strips, the top of the first, and their height.
    left: f64,
    right: f64,
    top: f64,
    height: f64,
    /// Where each entry of the legend begins.
    legend: [At; 5],
    notes: f64,
    /// The latencies at the bottom and the top of a strip: powers of ten.
    latencies: (f64, f64),
}

impl Layout {
    pub fn new(figure: &StripChart, sheet: &Sheet) -> Layout {
        let frame = Frame::new(&figure.title, &figure.subtitle, &figure.notes, sheet);
        let strips = Vec::from_iter(figure.groups.iter().flat_map(|group| &group.strips));
        let names =
            strips.iter().map(|strip| width(&strip.label, BODY_SIZE)).fold(0.0, f64::max).min(frame.width / 4.0);
        let left = frame.margin + names + 44.0;
        let right = frame.width - frame.margin - 48.0;
        let mut at = (frame.margin, frame.top + 8.0);
        let legend = figure.legend.each_ref().map(|name| {
            let wide = 42.0 + width(name, SMALL);
            let place = if at.0 + wide > frame.width { (frame.margin, at.1 + LINE_HEIGHT) } else { at };
            at = (place.0 + wide, place.1);
            place
        });

        let top = at.1 + 18.0;
        let count = strips.len().max(1) as f64;
        let fixed = top + count * GAP + figure.groups.len() as f64 * AXIS;
        let bottom = |height: f64| frame.total_height(fixed + count * height - GAP, fixed + count * height + 6.0);
        let spare = sheet.height.map_or(0.0, |height| height / sheet.scale() - bottom(HEIGHT));
        let height = (HEIGHT + spare / count).floor().max(24.0);
        let latencies = latency_decades(&strips);
        let size = (frame.width, bottom(height).max(sheet.height.map_or(0.0, |height| height / sheet.scale())));
        Layout { size, notes: fixed + count * height + 6.0, frame, left, right, top, height, legend, latencies }
    }
}

/// Draws the whole figure, with its title and notes.
pub(crate) fn figure(figure: &StripChart, layout: &Layout, canvas: &mut dyn Canvas) {
    draw::heading(&layout.frame, canvas);
    groups(figure, layout, canvas);
    draw::notes(&layout.frame, layout.notes, canvas);
}

/// Draws the legend, the strips and their axes.
fn groups(figure: &StripChart, layout: &Layout, canvas: &mut dyn Canvas) {
    for (at, (name, (x, y))) in figure.legend.iter().zip(layout.legend).enumerate() {
        match SHADES.iter().chain(&AREAS).nth(at) {
            Some(color) => fill_rect((x, y - 10.0), (x + 18.0, y + 2.0), *color, canvas),
            None => canvas.line(&[(x, y - 4.0), (x + 18.0, y - 4.0)], BLACK, 1.3, WHOLE),
        }
        canvas.text(name, (x + 24.0, y), Align::Left, SMALL, BLACK);
    }
    let mut top = layout.top;
    for group in &figure.groups {
        let ends: Vec<f64> = group.strips.iter().filter_map(|strip| Some(strip.slices.last()?.to)).collect();
        let most = ends.iter().copied().reduce(f64::max);
        let axis = Axis { label: String::new(), scale: Scale::Linear, form: Form::Plain, least: Some(0.0), most };
        let ruler = AxisMapping::new(&axis, &ends, layout.left, layout.right, AxisPadding::default());
        for entry in &group.strips {
            let left = layout.frame.margin;
            let right = layout.size.0 - layout.frame.margin;
            let bottom = top + layout.height;
            canvas.open(&|| {
                format!("class=\"row\" data-setting=\"{}\" data-area=\"{left} {top} {right} {bottom}\"", entry.setting)
            });
            scales(entry, layout, top, canvas);
            strip(entry, layout, &ruler, bottom, canvas);
            canvas.close();
            top = bottom + GAP;
        }
        for tick in ruler.ticks(80.0).into_iter().filter(|tick| !tick.text.is_empty()) {
            canvas.line(&[(tick.position, top - GAP), (tick.position, top - GAP + 4.0)], GRAY, 1.0, WHOLE);
            canvas.text(&tick.text, (tick.position, top + 6.0), Align::Middle, SMALL, GRAY);
        }
        canvas.text(&group.x_label, (layout.left.midpoint(layout.right), top + 24.0), Align::Middle, BODY_SIZE, BLACK);
        top += AXIS;
    }
}

/// The relative height of a share, on a square-root scale so that 1 % is visible beside 100 %.
fn height_of(share: f64) -> f64 {
    libm::sqrt(share.clamp(0.0, 1.0))
}

/// The name of a strip, its rules, and the ends of its scales.
fn scales(strip: &Strip, layout: &Layout, top: f64, canvas: &mut dyn Canvas) {
    let Layout { left, right, height, .. } = *layout;
    let name = fitting(&strip.label, BODY_SIZE, left - layout.frame.margin - 43.0);
    canvas.text(&name, (layout.frame.margin, top + height / 2.0 + 5.0), Align::Left, BODY_SIZE, BLACK);
    for (share, text) in [(1.0, "100%"), (0.1, "10%")] {
        let y = top + height * (1.0 - height_of(share));
        canvas.line(&[(left, y), (right, y)], GRID.clear(0.7), 1.0, WHOLE);
        canvas.text(text, (left - 5.0, y + 4.0), Align::Right, TINY, GRAY);
    }
    canvas.line(&[(left, top + height), (right, top + height)], GRAY, 1.0, WHOLE);
    if strip.slices.iter().any(|slice| slice.latency.is_some()) {
        for (power, y) in [(layout.latencies.0, top + height), (layout.latencies.1, top + 7.0)] {
            let text = format!("{:.*} ms", (-power).max(0.0) as usize, libm::pow(10.0, power));
            canvas.text(&text, (right + 5.0, y), Align::Left, TINY, GRAY);
        }
    }
}

fn strip(strip: &Strip, layout: &Layout, ruler: &AxisMapping, bottom: f64, canvas: &mut dyn Canvas) {
    let y = |part: f64| bottom - layout.height * part;
    for run in strip.slices.chunk_by(|slice, next| slice.shade == next.shade) {
        let Some(shade) = run[0].shade else { continue };
        let (left, right) = ends(run, ruler);
        fill_rect((left, y(1.0)), (right, bottom), SHADES[shade], canvas);
    }

    for harm in [1, 0] {
        let runs = strip.slices.chunk_by(|slice, next| (slice.fractions[harm] > 0.0) == (next.fractions[harm] > 0.0));
        for run in runs.filter(|run| run[0].fractions[harm] > 0.0) {
            let (left, right) = ends(run, ruler);
            let mut corners = stairs(run, ruler, &|slice| y(height_of(slice.fractions[harm])));
            corners.extend([(right, bottom), (left, bottom)]);
            canvas.area(&corners, AREAS[harm]);
        }
    }

    let (low, high) = layout.latencies;
    let part = |slice: &TimeSlice| ((libm::log10(slice.latency.unwrap_or(0.0)) - low) / (high - low)).clamp(0.0, 1.0);
    for run in strip.slices.split(|slice| slice.latency.is_none()).filter(|run| !run.is_empty()) {
        canvas.line(&stairs(run, ruler, &|slice| y(part(slice))), BLACK, 1.3, WHOLE);
    }
}

fn ends(slices: &[TimeSlice], ruler: &AxisMapping) -> (f64, f64) {
    (ruler.to_pixel(slices[0].from), ruler.to_pixel(slices[slices.len() - 1].to))
}

fn stairs(slices: &[TimeSlice], ruler: &AxisMapping, y: &dyn Fn(&TimeSlice) -> f64) -> Vec<At> {
    let mut corners = Vec::new();
    for step in slices.chunk_by(|slice, next| y(slice) == y(next)) {
        let (left, right) = ends(step, ruler);
        corners.extend([(left, y(&step[0])), (right, y(&step[0]))]);
    }
    corners
}

/// The powers of ten that enclose all latencies.
fn latency_decades(strips: &[&Strip]) -> (f64, f64) {
    let slices = strips.iter().flat_map(|strip| &strip.slices);
    let latencies = slices.filter_map(|slice| slice.latency).filter(|ms| *ms > 0.0);
    let least = latencies.clone().reduce(f64::min).unwrap_or(1.0);
    let most = latencies.reduce(f64::max).unwrap_or(1.0);
    let low = libm::floor(libm::log10(least));
    (low, libm::ceil(libm::log10(most)).max(low + 1.0))
}
