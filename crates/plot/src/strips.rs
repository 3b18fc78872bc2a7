//! Stacked timelines on a shared time axis, each with two fractions as areas, a latency as a line, and shaded phases.

#![allow(missing_docs, reason = "the field names are self-explanatory")]

use crate::axis::{AxisMapping, AxisPadding};
use crate::canvas::{Align, Canvas, CanvasPoint, Color, SOLID, fill_rect};
use crate::figure::{Axis, NumberFormat, Scale};
use crate::font::{BODY_SIZE, SMALL, truncate, width};
use crate::palette::{BLACK, COLORS, GRAY, GRID};
use crate::sheet::{self, Frame, LINE_HEIGHT, Sheet};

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
    /// The label of the time axis, with its unit.
    pub x_label: String,
    pub strips: Vec<Strip>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Strip {
    pub label: String,
    /// The setting of a sweep that the strip shows. On a page, a click selects that setting.
    pub setting: u64,
    /// The slices in chronological order.
    pub slices: Vec<TimeSlice>,
}

#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct TimeSlice {
    pub from: f64,
    pub to: f64,
    /// The dark shade (0) or the pale one (1).
    pub shade: Option<usize>,
    /// The two fractions, each from 0 to 1. The first is drawn on top.
    pub fractions: [f64; 2],
    /// In milliseconds.
    pub latency: Option<f64>,
}

const SHADES: [Color; 2] = [GRAY.with_alpha(0.24), GRAY.with_alpha(0.09)];
const AREAS: [Color; 2] = [COLORS[1].with_alpha(0.85), COLORS[5].with_alpha(0.8)];
/// The default height of a strip, the gap below it, and the height of a time axis.
const STRIP_HEIGHT: f64 = 46.0;
const GAP: f64 = 12.0;
const AXIS_HEIGHT: f64 = 44.0;
/// The font size of the fraction and latency ticks.
const TICK_FONT_SIZE: f64 = 10.0;

pub(crate) struct Layout {
    pub size: CanvasPoint,
    frame: Frame,
    /// Left and right edge of the strips, the top of the first, and their height.
    left: f64,
    right: f64,
    top: f64,
    height: f64,
    /// Where each entry of the legend begins.
    legend: [CanvasPoint; 5],
    notes: f64,
    /// The base-10 exponents of the latencies at the bottom and the top of a strip.
    latencies: (f64, f64),
}

impl Layout {
    pub(crate) fn new(figure: &StripChart, sheet: &Sheet) -> Layout {
        let frame = Frame::new(&figure.title, &figure.subtitle, &figure.notes, sheet);
        let strips: Vec<_> = figure.groups.iter().flat_map(|group| &group.strips).collect();
        let label_width =
            strips.iter().map(|strip| width(&strip.label, BODY_SIZE)).fold(0.0, f64::max).min(frame.width / 4.0);
        let left = frame.margin + label_width + 44.0;
        let right = frame.width - frame.margin - 48.0;
        let mut cursor = (frame.margin, frame.top + 8.0);
        let legend = figure.legend.each_ref().map(|name| {
            let entry_width = 42.0 + width(name, SMALL);
            let position =
                if cursor.0 + entry_width > frame.width { (frame.margin, cursor.1 + LINE_HEIGHT) } else { cursor };
            cursor = (position.0 + entry_width, position.1);
            position
        });

        let top = cursor.1 + 18.0;
        let count = strips.len().max(1) as f64;
        let fixed = top + count * GAP + figure.groups.len() as f64 * AXIS_HEIGHT;
        let bottom = |height: f64| frame.total_height(fixed + count * height - GAP, fixed + count * height + 6.0);
        let spare = sheet.height.map_or(0.0, |height| height / sheet.scale() - bottom(STRIP_HEIGHT));
        let height = (STRIP_HEIGHT + spare / count).floor().max(24.0);
        let latencies = latency_decades(&strips);
        let size = (frame.width, bottom(height).max(sheet.height.map_or(0.0, |height| height / sheet.scale())));
        Layout { size, notes: fixed + count * height + 6.0, frame, left, right, top, height, legend, latencies }
    }
}

/// Draws the whole figure, with its title and notes.
pub(crate) fn figure(figure: &StripChart, layout: &Layout, canvas: &mut dyn Canvas) {
    sheet::heading(&layout.frame, canvas);
    draw_groups(figure, layout, canvas);
    sheet::notes(&layout.frame, layout.notes, canvas);
}

/// Draws the legend, the strips and their axes.
fn draw_groups(figure: &StripChart, layout: &Layout, canvas: &mut dyn Canvas) {
    for (index, (name, (x, y))) in figure.legend.iter().zip(layout.legend).enumerate() {
        match SHADES.iter().chain(&AREAS).nth(index) {
            Some(color) => fill_rect((x, y - 10.0), (x + 18.0, y + 2.0), *color, canvas),
            None => canvas.line(&[(x, y - 4.0), (x + 18.0, y - 4.0)], BLACK, 1.3, SOLID),
        }
        canvas.text(name, (x + 24.0, y), Align::Left, SMALL, BLACK);
    }
    let mut top = layout.top;
    for group in &figure.groups {
        let ends: Vec<f64> = group.strips.iter().filter_map(|strip| Some(strip.slices.last()?.to)).collect();
        let most = ends.iter().copied().reduce(f64::max);
        let axis =
            Axis { label: String::new(), scale: Scale::Linear, form: NumberFormat::Plain, least: Some(0.0), most };
        let mapping = AxisMapping::new(&axis, &ends, layout.left, layout.right, AxisPadding::default());
        for entry in &group.strips {
            let left = layout.frame.margin;
            let right = layout.size.0 - layout.frame.margin;
            let bottom = top + layout.height;
            canvas.open(&|| {
                format!("class=\"row\" data-setting=\"{}\" data-area=\"{left} {top} {right} {bottom}\"", entry.setting)
            });
            draw_scales(entry, layout, top, canvas);
            draw_strip(entry, layout, &mapping, bottom, canvas);
            canvas.close();
            top = bottom + GAP;
        }
        for tick in mapping.ticks(80.0).into_iter().filter(|tick| !tick.text.is_empty()) {
            canvas.line(&[(tick.position, top - GAP), (tick.position, top - GAP + 4.0)], GRAY, 1.0, SOLID);
            canvas.text(&tick.text, (tick.position, top + 6.0), Align::Middle, SMALL, GRAY);
        }
        canvas.text(&group.x_label, (layout.left.midpoint(layout.right), top + 24.0), Align::Middle, BODY_SIZE, BLACK);
        top += AXIS_HEIGHT;
    }
}

/// Returns the relative height of a fraction, on a square-root scale so that 1 % is visible beside 100 %.
fn relative_height(fraction: f64) -> f64 {
    libm::sqrt(fraction.clamp(0.0, 1.0))
}

/// Draws a strip's label, grid lines and scale labels.
fn draw_scales(strip: &Strip, layout: &Layout, top: f64, canvas: &mut dyn Canvas) {
    let Layout { left, right, height, .. } = *layout;
    let name = truncate(&strip.label, BODY_SIZE, left - layout.frame.margin - 43.0);
    canvas.text(&name, (layout.frame.margin, top + height / 2.0 + 5.0), Align::Left, BODY_SIZE, BLACK);
    for (fraction, text) in [(1.0, "100%"), (0.1, "10%")] {
        let y = top + height * (1.0 - relative_height(fraction));
        canvas.line(&[(left, y), (right, y)], GRID.with_alpha(0.7), 1.0, SOLID);
        canvas.text(text, (left - 5.0, y + 4.0), Align::Right, TICK_FONT_SIZE, GRAY);
    }
    canvas.line(&[(left, top + height), (right, top + height)], GRAY, 1.0, SOLID);
    if strip.slices.iter().any(|slice| slice.latency.is_some()) {
        for (power, y) in [(layout.latencies.0, top + height), (layout.latencies.1, top + 7.0)] {
            let text = format!("{:.*} ms", (-power).max(0.0) as usize, libm::pow(10.0, power));
            canvas.text(&text, (right + 5.0, y), Align::Left, TICK_FONT_SIZE, GRAY);
        }
    }
}

fn draw_strip(strip: &Strip, layout: &Layout, mapping: &AxisMapping, bottom: f64, canvas: &mut dyn Canvas) {
    let y = |part: f64| bottom - layout.height * part;
    for run in strip.slices.chunk_by(|slice, next| slice.shade == next.shade) {
        let Some(shade) = run[0].shade else { continue };
        let (left, right) = x_extent(run, mapping);
        fill_rect((left, y(1.0)), (right, bottom), SHADES[shade], canvas);
    }

    for area_index in [1, 0] {
        let runs = strip
            .slices
            .chunk_by(|slice, next| (slice.fractions[area_index] > 0.0) == (next.fractions[area_index] > 0.0));
        for run in runs.filter(|run| run[0].fractions[area_index] > 0.0) {
            let (left, right) = x_extent(run, mapping);
            let mut corners = stairs(run, mapping, &|slice| y(relative_height(slice.fractions[area_index])));
            corners.extend([(right, bottom), (left, bottom)]);
            canvas.area(&corners, AREAS[area_index]);
        }
    }

    let (low, high) = layout.latencies;
    let part = |slice: &TimeSlice| ((libm::log10(slice.latency.unwrap_or(0.0)) - low) / (high - low)).clamp(0.0, 1.0);
    for run in strip.slices.split(|slice| slice.latency.is_none()).filter(|run| !run.is_empty()) {
        canvas.line(&stairs(run, mapping, &|slice| y(part(slice))), BLACK, 1.3, SOLID);
    }
}

fn x_extent(slices: &[TimeSlice], mapping: &AxisMapping) -> (f64, f64) {
    (mapping.to_pixel(slices[0].from), mapping.to_pixel(slices[slices.len() - 1].to))
}

fn stairs(slices: &[TimeSlice], mapping: &AxisMapping, y: &dyn Fn(&TimeSlice) -> f64) -> Vec<CanvasPoint> {
    let mut corners = Vec::new();
    for step in slices.chunk_by(|slice, next| y(slice) == y(next)) {
        let (left, right) = x_extent(step, mapping);
        corners.extend([(left, y(&step[0])), (right, y(&step[0]))]);
    }
    corners
}

/// Returns the exponents of the powers of ten that enclose all latencies.
fn latency_decades(strips: &[&Strip]) -> (f64, f64) {
    let slices = strips.iter().flat_map(|strip| &strip.slices);
    let latencies = slices.filter_map(|slice| slice.latency).filter(|ms| *ms > 0.0);
    let min = latencies.clone().reduce(f64::min).unwrap_or(1.0);
    let max = latencies.reduce(f64::max).unwrap_or(1.0);
    let low = libm::floor(libm::log10(min));
    (low, libm::ceil(libm::log10(max)).max(low + 1.0))
}
