//! Puts panels into rows and columns, and draws what they share: titles, and the labels of the axes.

use super::panel::{self, PlacedPanel};
use super::{Facet, Facets, LabelPlacement};
use crate::axis::{AxisMapping, AxisPadding, nice_step};
use crate::canvas::{Align, Canvas};
use crate::draw::BLACK;
use crate::figure::{Axis, Scale};
use crate::font::{BODY_SIZE, SMALL, max_text_width, width, wrapped};
use crate::labels::Rect;
use crate::layout::{Frame, Sheet, TIGHT_LINE_HEIGHT};
use crate::legend;

/// The gap between two panels.
pub const PANEL_GAP: f64 = 10.0;
/// The height of the part of a shelf that holds markers.
pub const ZERO_BAND_HEIGHT: f64 = 17.0;
/// The padding between the ends of the vertical axis and the edges of a panel.
pub const INSET: f64 = 6.0;
/// The least width that is left for a horizontal scale and its padding.
const LEAST_SCALE: f64 = 40.0;
/// The smallest height at which a panel is legible.
const LEAST_HEIGHT: f64 = 56.0;

/// Panels that stand side by side on the sheet.
struct Band<'a> {
    title: &'a str,
    panels: Vec<&'a Facet>,
}

struct Layout<'a> {
    figure: &'a Facets,
    frame: &'a Frame,
    bands: Vec<Band<'a>>,
    y_label: Vec<String>,
    /// The left edge of the first column.
    left: f64,
    /// The size of a panel without its shelves.
    width: f64,
    height: f64,
}

/// Draws the panels and the legend, with panels `stretch` times their usual height. Returns the last base line.
pub fn paint(figure: &Facets, frame: &Frame, sheet: &Sheet, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    let layout = Layout::new(figure, frame, sheet, stretch);
    let bottom =
        (0..layout.bands.len()).fold(frame.top - PANEL_GAP, |top, number| layout.band(number, top + PANEL_GAP, canvas));
    legend::draw(&figure.legend, frame, bottom, canvas)
}

/// The width that the names of lines need beside the markers, in the panels of one horizontal axis.
fn names_width(figure: &Facets, axis: usize) -> f64 {
    let lines = figure.panels().filter(|panel| panel.x_axis_index == axis).flat_map(Facet::named_lines);
    if matches!(figure.label_placement, LabelPlacement::AlongLine | LabelPlacement::Legend) {
        0.0
    } else {
        max_text_width(lines.map(|line| &line.name), SMALL)
    }
}

fn y_ruler(figure: &Facets, top: f64, height: f64) -> AxisMapping {
    let is_log = figure.y.scale == Scale::Log;
    let points = || figure.panels().flat_map(Facet::dots).filter(|dot| dot.zero_band.is_none()).map(|dot| &dot.point);
    // The interval of a harm from a few seeds may be many times as high as any point. Its bar then runs to the edge.
    let has_only_bars =
        figure.panels().flat_map(|panel| &panel.lines).all(|line| line.kind == super::LineKind::ConnectedMarkers);
    let ceiling = if figure.zero_bands.is_empty() || !has_only_bars {
        f64::INFINITY
    } else {
        points().map(|point| point.y).fold(0.0, f64::max) * if is_log { 4.0 } else { 1.5 }
    };
    let values = points().flat_map(|point| {
        let (low, high) = point.y_interval.unwrap_or((point.y, point.y));
        // The interval of a rare event spans decades and would squeeze all markers. It is cut off at the edge instead.
        [point.y, if is_log { low.max(point.y / 4.0).min(point.y / 1.6) } else { low }, high.min(ceiling)]
    });
    let mut least = figure.y.least;
    if least.is_none() && !is_log && !figure.zero_bands.is_empty() {
        least = Some(0.0);
    }
    let room = AxisPadding { before: if least == Some(0.0) { 0.0 } else { INSET }, after: INSET, zero_band: 24.0 };
    AxisMapping::new(&Axis { least, ..figure.y.clone() }, &values.collect::<Vec<_>>(), top + height, top, room)
}

fn x_ruler(figure: &Facets, number: usize, left: f64, wide: f64) -> AxisMapping {
    let axis = &figure.x[number];
    let panels = || figure.panels().filter(|panel| panel.x_axis_index == number);
    let strip = panel::off_axis_width(figure, number);
    // The strip takes its room from the scale, since a name that is cut cannot be read at all.
    let for_names = (wide * 0.6).min(wide - strip - LEAST_SCALE);
    let wide = wide - strip;
    let mut values: Vec<f64> = panels().flat_map(|panel| &panel.guides).map(|guide| guide.x).collect();
    for point in panels().flat_map(Facet::dots).map(|dot| &dot.point) {
        let (low, high) = point.x_interval.unwrap_or((point.x, point.x));
        values.extend([point.x, low, high]);
    }
    if axis.scale == Scale::Log && figure.label_placement == LabelPlacement::Start {
        // A round number just beyond the values belongs to the axis, so that the outer marks have a tick near them.
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let least = finite().fold(f64::INFINITY, f64::min);
        let most = finite().fold(0.0, f64::max);
        let ends = [1.0 / nice_step(1.0 / least), nice_step(most)].into_iter();
        values.extend(ends.filter(|end| most > 3.0 * least && (least / 1.25..most * 1.25).contains(end)));
    }
    let names =
        names_width(figure, number).min(if strip > 0.0 { for_names.max(wide * 0.6) } else { wide * 0.6 }) + 13.0;
    if figure.label_placement == LabelPlacement::Start && axis.scale == Scale::Log && values.contains(&0.0) {
        // Zeros lie at the very beginning of a ruler, so the room for the names must be outside the ruler.
        return AxisMapping::new(
            axis,
            &values,
            left + names - 10.0,
            left + wide,
            AxisPadding { before: 8.0, after: 8.0, zero_band: 20.0 },
        );
    }
    let (before, after) = match figure.label_placement {
        LabelPlacement::Start => (names, 8.0),
        LabelPlacement::End => (12.0, names),
        LabelPlacement::AlongLine => (0.0, 0.0),
        LabelPlacement::Legend => (4.0, 4.0),
    };
    AxisMapping::new(axis, &values, left, left + wide, AxisPadding { before, after, zero_band: 20.0 })
}

/// The indices of the shelves that are not empty.
fn shelves(figure: &Facets) -> impl Iterator<Item = usize> {
    let has = |panel: &Facet, shelf: usize| {
        panel.dots().any(|dot| dot.zero_band == Some(shelf)) || panel.annotations.iter().any(|(on, _)| *on == shelf)
    };
    (0..figure.zero_bands.len()).filter(move |shelf| figure.panels().any(|panel| has(panel, *shelf)))
}

/// The rows of panels, wrapped or joined to fit the width `room`.
fn bands<'a>(figure: &'a Facets, sheet: &Sheet, room: f64) -> Vec<Band<'a>> {
    let widest_panel = figure.panels().map(|panel| needed_width(figure, panel)).fold(0.0, f64::max);
    let fitting = (((room + PANEL_GAP) / (widest_panel + PANEL_GAP)) as usize).max(1);
    let longest = figure.rows.iter().map(|row| row.panels.len()).fold(1, usize::max);
    let is_joined = (sheet.is_wide() || longest == 1) && figure.rows.iter().all(|row| row.title.is_empty());
    if is_joined && fitting >= longest {
        let rows = figure.rows.chunks(balanced(figure.rows.len(), fitting / longest));
        return rows
            .map(|rows| Band { title: "", panels: rows.iter().flat_map(|row| &row.panels).collect() })
            .collect();
    }
    let broken = figure.rows.iter().flat_map(|row| {
        let parts = row.panels.chunks(balanced(longest, fitting));
        parts.map(|panels| Band { title: &row.title, panels: panels.iter().collect() })
    });
    let mut bands = Vec::from_iter(broken);
    // Rows with titles are there to be compared, so in a single column the panels of one axis stand below each other.
    if fitting == 1 && figure.rows.iter().all(|row| !row.title.is_empty()) {
        bands.sort_by_key(|band| band.panels[0].x_axis_index);
    }
    bands
}

fn needed_width(figure: &Facets, panel: &Facet) -> f64 {
    match figure.label_placement {
        LabelPlacement::AlongLine => {
            max_text_width(panel.named_lines().map(|line| &line.name).chain([&panel.title]), BODY_SIZE) + 38.0
        }
        LabelPlacement::Start => {
            (names_width(figure, panel.x_axis_index) + panel::off_axis_width(figure, panel.x_axis_index) + 80.0)
                .max(panel::guide_labels_width(panel))
        }
        LabelPlacement::Legend => width(&panel.title, BODY_SIZE).max(130.0),
        LabelPlacement::End => names_width(figure, panel.x_axis_index) + 180.0,
    }
}

/// The size of equal chunks of at most `most` items, so that the last is not left almost empty.
fn balanced(count: usize, most: usize) -> usize {
    count.div_ceil(count.div_ceil(most).max(1)).max(1)
}

impl<'a> Layout<'a> {
    fn new(figure: &'a Facets, frame: &'a Frame, sheet: &Sheet, stretch: f64) -> Layout<'a> {
        let shelves = max_text_width(shelves(figure).map(|shelf| &figure.zero_bands[shelf]), SMALL);
        let with_height = |height: f64| {
            let y_label = wrapped(&figure.y.label, SMALL, height + 4.0);
            let ticks = panel::y_ticks(&y_ruler(figure, 0.0, height), height);
            let ticks = y_label.len() as f64 * TIGHT_LINE_HEIGHT
                + 5.0
                + max_text_width(ticks.iter().map(|tick| &tick.text), SMALL);
            let left = frame.margin + ticks.max(shelves) + 5.0;
            let room = frame.width - frame.margin - left;
            let bands = bands(figure, sheet, room);
            let columns = bands.iter().map(|band| band.panels.len()).fold(1, usize::max);
            Layout {
                figure,
                frame,
                bands,
                y_label,
                left,
                width: (room + PANEL_GAP) / columns as f64 - PANEL_GAP,
                height,
            }
        };
        let usual = match with_height(130.0).bands.len() {
            1 => (frame.width * 0.3).clamp(160.0, 300.0),
            _ if figure.label_placement == LabelPlacement::Legend => 90.0,
            _ if sheet.is_wide() => (frame.width * 0.17).min(200.0),
            _ => 130.0,
        };
        let names =
            figure.panels().map(|panel| panel.named_lines().count()).max().unwrap_or(0) as f64 * TIGHT_LINE_HEIGHT;
        let longest_word = max_text_width(figure.y.label.split(' '), SMALL);
        with_height((usual * stretch).max(LEAST_HEIGHT).max(names).max(longest_word))
    }

    fn column(&self, number: usize) -> f64 {
        self.left + number as f64 * (self.width + PANEL_GAP)
    }

    /// Draws a band from `top` down, and returns where it ends.
    fn band(&self, number: usize, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let figure = self.figure;
        let band = &self.bands[number];
        // Above a single panel, the labels of guides may also use the room of the vertical axis.
        let overhang = if band.panels.len() == 1 { self.left - self.frame.margin } else { 0.0 };
        let guide_rows =
            band.panels.iter().map(|panel| panel::guide_label_rows(panel, self.width + overhang)).max().unwrap_or(0);
        let guides =
            if guide_rows > 0 { guide_rows as f64 * TIGHT_LINE_HEIGHT + panel::GUIDE_BEND_HEIGHT + 3.0 } else { 4.0 };
        let top = self.titles(band, top, canvas) + guides;
        let mut shelf_edges = vec![None; figure.zero_bands.len()];
        let mut bottom = top + self.height;
        for shelf in shelves(figure) {
            let high = band.panels.iter().map(|panel| panel::zero_band_height(panel, shelf, self.width));
            let end = bottom + high.fold(ZERO_BAND_HEIGHT, f64::max);
            canvas.text(&figure.zero_bands[shelf], (self.left - 5.0, bottom + 13.0), Align::Right, SMALL, BLACK);
            shelf_edges[shelf] = Some((bottom, end));
            bottom = end;
        }
        let y = y_ruler(figure, top, self.height);
        let mut y_ticks = panel::y_ticks(&y, self.height);
        // Ticks that would touch a shelf are dropped, since the shelves represent zero.
        y_ticks.retain(|tick| shelf_edges.iter().flatten().all(|(edge, _)| tick.position < edge - 4.0));
        for tick in &y_ticks {
            canvas.text(&tick.text, (self.left - 5.0, tick.position + 4.3), Align::Right, SMALL, BLACK);
        }
        for (number, line) in self.y_label.iter().enumerate() {
            let middle = top + self.height / 2.0;
            canvas.vertical_text(
                line,
                (self.frame.margin + 10.0 + number as f64 * TIGHT_LINE_HEIGHT, middle),
                SMALL,
                BLACK,
            );
        }
        for (column, panel) in band.panels.iter().enumerate() {
            let area = Rect { x: self.column(column), y: top, width: self.width, height: bottom - top };
            let x = x_ruler(figure, panel.x_axis_index, area.x, self.width);
            panel::draw(
                &PlacedPanel { figure, panel, area, overhang, x: &x, y: &y, zero_bands: &shelf_edges },
                &y_ticks,
                canvas,
            );
        }
        let feet = band.panels.iter().flat_map(|panel| &panel.guides).map(|guide| &guide.tick_label);
        let extra_lines = feet.map(|foot| foot.matches(' ').count()).max().unwrap_or(0);
        bottom += extra_lines as f64 * (TIGHT_LINE_HEIGHT - 2.0);
        let is_named_below = self.bands.get(number + 1).is_some_and(|next| {
            figure.x.len() == 1
                || band.panels.iter().zip(&next.panels).all(|(panel, below)| panel.x_axis_index == below.x_axis_index)
        });
        if is_named_below { bottom + 17.0 } else { self.x_labels(band, bottom + 20.0, canvas) }
    }

    /// Draws the titles of a band and of its panels, and returns where they end.
    fn titles(&self, band: &Band, mut top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut write = |text: &str, (x, top), align, room: f64| {
            wrapped(text, BODY_SIZE, room).iter().fold(top, |top: f64, line| {
                canvas.text(line, (x, top + 11.0), align, BODY_SIZE, BLACK);
                top + 15.0
            })
        };
        let Frame { margin, width: full, .. } = *self.frame;
        let mut bottom = write(band.title, (margin, top), Align::Left, full - 2.0 * margin);
        if margin + width(band.title, BODY_SIZE) > self.left {
            top = bottom;
        }
        let (indent, align) =
            if band.title.is_empty() { (0.0, Align::Left) } else { (self.width / 2.0, Align::Middle) };
        for (column, panel) in band.panels.iter().enumerate() {
            bottom = bottom.max(write(&panel.title, (self.column(column) + indent, top), align, self.width));
        }
        bottom
    }

    /// Names each horizontal axis once below the neighbours that share it. Returns the last base line.
    fn x_labels(&self, band: &Band, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut first = 0;
        let mut bottom = top;
        for panels in band.panels.chunk_by(|panel, next| panel.x_axis_index == next.x_axis_index) {
            let left = self.column(first);
            let mut right = self.column(first + panels.len()) - PANEL_GAP;
            if self.figure.x.len() == 1 {
                right = self.frame.width - self.frame.margin;
            }
            let label = &self.figure.x[panels[0].x_axis_index].label;
            // A no-break space keeps the unit from being wrapped onto a line of its own.
            for (number, line) in wrapped(&label.replace(" (", "\u{a0}("), SMALL, right - left).iter().enumerate() {
                let y = top + (number + 1) as f64 * TIGHT_LINE_HEIGHT;
                canvas.text(&line.replace('\u{a0}', " "), ((left + right) / 2.0, y), Align::Middle, SMALL, BLACK);
                bottom = bottom.max(y);
            }
            first += panels.len();
        }
        bottom
    }
}
