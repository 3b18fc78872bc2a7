//! Arranges facet panels in rows and columns, and draws their shared titles and axis labels. [`panel`] draws each
//! panel.

use super::panel::{self, PlacedPanel};
use super::{Facet, Facets, LabelPlacement, LineKind};
use crate::axis::{AxisMapping, AxisPadding, nice_step};
use crate::canvas::{Align, Canvas};
use crate::figure::{Axis, Scale};
use crate::font::{BODY_SIZE, SMALL, max_text_width, width, wrapped};
use crate::labels::Rect;
use crate::legend;
use crate::palette::BLACK;
use crate::sheet::{Frame, Sheet, TIGHT_LINE_HEIGHT};

/// The gap between two panels.
pub const PANEL_GAP: f64 = 10.0;
/// The height of the part of a zero band that holds markers.
pub const ZERO_BAND_HEIGHT: f64 = 17.0;
/// The padding between the ends of the vertical axis and the edges of a panel.
pub const INSET: f64 = 6.0;
/// The minimum width that is left for a horizontal scale and its padding.
const MIN_SCALE_WIDTH: f64 = 40.0;
/// The smallest height at which a panel is legible.
const MIN_PANEL_HEIGHT: f64 = 56.0;

/// One row of panels on the sheet, after wrapping or joining.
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
    /// The size of a panel without its zero bands.
    width: f64,
    height: f64,
}

/// Draws the panels and the legend, with panels `stretch` times their usual height. Returns the last baseline.
pub fn paint(figure: &Facets, frame: &Frame, sheet: &Sheet, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    let layout = Layout::new(figure, frame, sheet, stretch);
    let bottom = (0..layout.bands.len())
        .fold(frame.top - PANEL_GAP, |top, index| layout.draw_band(index, top + PANEL_GAP, canvas));
    legend::draw(&figure.legend, frame, bottom, canvas)
}

/// Returns the width needed for line labels in the panels that use the given horizontal axis.
fn line_labels_width(figure: &Facets, axis: usize) -> f64 {
    let lines = figure.panels().filter(|panel| panel.x_axis_index == axis).flat_map(Facet::named_lines);
    if matches!(figure.label_placement, LabelPlacement::AlongLine | LabelPlacement::Legend | LabelPlacement::Beside) {
        0.0
    } else {
        max_text_width(lines.map(|line| &line.name), SMALL)
    }
}

fn y_mapping(figure: &Facets, top: f64, height: f64) -> AxisMapping {
    let is_log = figure.y.scale == Scale::Log;
    let points = || figure.panels().flat_map(Facet::dots).filter(|dot| dot.zero_band.is_none()).map(|dot| &dot.point);
    // With few seeds, a harm's interval may far exceed every point. Its error bar then runs to the edge.
    let has_only_bars = figure
        .panels()
        .flat_map(|panel| &panel.lines)
        .all(|line| matches!(line.kind, LineKind::ConnectedMarkers | LineKind::Limit));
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
    let padding = AxisPadding { before: if least == Some(0.0) { 0.0 } else { INSET }, after: INSET, zero_band: 24.0 };
    AxisMapping::new(&Axis { least, ..figure.y.clone() }, &values.collect::<Vec<_>>(), top + height, top, padding)
}

fn x_mapping(figure: &Facets, axis_index: usize, left: f64, panel_width: f64) -> AxisMapping {
    let axis = &figure.x[axis_index];
    let panels = || figure.panels().filter(|panel| panel.x_axis_index == axis_index);
    let strip_width = panel::off_axis_width(figure, axis_index);
    // The off-axis strip takes its space from the scale, not from the line labels, which are unreadable if truncated.
    let max_label_width = (panel_width * 0.6).min(panel_width - strip_width - MIN_SCALE_WIDTH);
    let panel_width = panel_width - strip_width;
    let mut values: Vec<f64> = panels().flat_map(|panel| &panel.guides).map(|guide| guide.x).collect();
    for point in panels().flat_map(Facet::dots).map(|dot| &dot.point) {
        let (low, high) = point.x_interval.unwrap_or((point.x, point.x));
        values.extend([point.x, low, high]);
    }
    if axis.scale == Scale::Log && figure.label_placement == LabelPlacement::Start {
        // Extend the axis to a nearby round number, so that the outermost markers have a tick near them.
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let min = finite().fold(f64::INFINITY, f64::min);
        let max = finite().fold(0.0, f64::max);
        let ends = [1.0 / nice_step(1.0 / min), nice_step(max)].into_iter();
        values.extend(ends.filter(|end| max > 3.0 * min && (min / 1.25..max * 1.25).contains(end)));
    }
    let label_space = line_labels_width(figure, axis_index).min(if strip_width > 0.0 {
        max_label_width.max(panel_width * 0.6)
    } else {
        panel_width * 0.6
    }) + 13.0;
    if figure.label_placement == LabelPlacement::Start && axis.scale == Scale::Log && values.contains(&0.0) {
        // Zeros are mapped to the very start of the axis, so the space for labels must lie outside the mapping.
        return AxisMapping::new(
            axis,
            &values,
            left + label_space - 10.0,
            left + panel_width,
            AxisPadding { before: 8.0, after: 8.0, zero_band: 20.0 },
        );
    }
    let (before, after) = match figure.label_placement {
        LabelPlacement::Start => (label_space, 8.0),
        LabelPlacement::End => (12.0, label_space),
        LabelPlacement::AlongLine => (0.0, 0.0),
        LabelPlacement::Legend => (4.0, 4.0),
        LabelPlacement::Beside => (20.0, 20.0),
    };
    AxisMapping::new(axis, &values, left, left + panel_width, AxisPadding { before, after, zero_band: 20.0 })
}

/// Returns the indices of the zero bands that are not empty.
fn used_zero_bands(figure: &Facets) -> impl Iterator<Item = usize> {
    let is_used = |panel: &Facet, zero_band: usize| {
        panel.dots().any(|dot| dot.zero_band == Some(zero_band))
            || panel.annotations.iter().any(|(index, _)| *index == zero_band)
    };
    (0..figure.zero_bands.len()).filter(move |zero_band| figure.panels().any(|panel| is_used(panel, *zero_band)))
}

/// Returns the rows of panels, wrapped or joined to fit the width `available_width`.
fn bands<'a>(figure: &'a Facets, sheet: &Sheet, available_width: f64) -> Vec<Band<'a>> {
    let widest_panel = figure.panels().map(|panel| needed_width(figure, panel)).fold(0.0, f64::max);
    let max_columns = (((available_width + PANEL_GAP) / (widest_panel + PANEL_GAP)) as usize).max(1);
    let longest_row = figure.rows.iter().map(|row| row.panels.len()).fold(1, usize::max);
    let is_joined = (sheet.is_wide() || longest_row == 1) && figure.rows.iter().all(|row| row.title.is_empty());
    if is_joined && max_columns >= longest_row {
        let rows = figure.rows.chunks(balanced_chunk_size(figure.rows.len(), max_columns / longest_row));
        return rows
            .map(|rows| Band { title: "", panels: rows.iter().flat_map(|row| &row.panels).collect() })
            .collect();
    }
    let wrapped_rows = figure.rows.iter().flat_map(|row| {
        let parts = row.panels.chunks(balanced_chunk_size(longest_row, max_columns));
        parts.map(|panels| Band { title: &row.title, panels: panels.iter().collect() })
    });
    let mut bands = Vec::from_iter(wrapped_rows);
    // Titled rows are meant to be compared, so a single column groups its panels by horizontal axis.
    if max_columns == 1 && figure.rows.iter().all(|row| !row.title.is_empty()) {
        bands.sort_by_key(|band| band.panels[0].x_axis_index);
    }
    bands
}

fn needed_width(figure: &Facets, panel: &Facet) -> f64 {
    match figure.label_placement {
        LabelPlacement::AlongLine | LabelPlacement::Beside => {
            max_text_width(panel.named_lines().map(|line| &line.name).chain([&panel.title]), BODY_SIZE) + 38.0
        }
        LabelPlacement::Start => {
            (line_labels_width(figure, panel.x_axis_index) + panel::off_axis_width(figure, panel.x_axis_index) + 80.0)
                .max(panel::guide_labels_width(panel))
        }
        LabelPlacement::Legend => width(&panel.title, BODY_SIZE).max(130.0),
        LabelPlacement::End => line_labels_width(figure, panel.x_axis_index) + 180.0,
    }
}

/// Returns the size of equal chunks of at most `max_size` items, so that the last is not left almost empty.
fn balanced_chunk_size(count: usize, max_size: usize) -> usize {
    count.div_ceil(count.div_ceil(max_size).max(1)).max(1)
}

impl<'a> Layout<'a> {
    fn new(figure: &'a Facets, frame: &'a Frame, sheet: &Sheet, stretch: f64) -> Layout<'a> {
        let zero_band_label_width =
            max_text_width(used_zero_bands(figure).map(|zero_band| &figure.zero_bands[zero_band]), SMALL);
        let with_height = |height: f64| {
            let y_label = wrapped(&figure.y.label, SMALL, height + 4.0);
            let ticks = panel::y_ticks(&y_mapping(figure, 0.0, height), height);
            let ticks = y_label.len() as f64 * TIGHT_LINE_HEIGHT
                + 5.0
                + max_text_width(ticks.iter().map(|tick| &tick.text), SMALL);
            let left = frame.margin + ticks.max(zero_band_label_width) + 5.0;
            let available_width = frame.width - frame.margin - left;
            let bands = bands(figure, sheet, available_width);
            let columns = bands.iter().map(|band| band.panels.len()).fold(1, usize::max);
            Layout {
                figure,
                frame,
                bands,
                y_label,
                left,
                width: (available_width + PANEL_GAP) / columns as f64 - PANEL_GAP,
                height,
            }
        };
        let default_height = match with_height(130.0).bands.len() {
            1 => (frame.width * 0.3).clamp(160.0, 300.0),
            _ if figure.label_placement == LabelPlacement::Legend => 90.0,
            _ if sheet.is_wide() => (frame.width * 0.17).min(200.0),
            _ => 130.0,
        };
        let labels_height =
            figure.panels().map(|panel| panel.named_lines().count()).max().unwrap_or(0) as f64 * TIGHT_LINE_HEIGHT;
        let longest_word = max_text_width(figure.y.label.split(' '), SMALL);
        with_height((default_height * stretch).max(MIN_PANEL_HEIGHT).max(labels_height).max(longest_word))
    }

    fn column_left(&self, index: usize) -> f64 {
        self.left + index as f64 * (self.width + PANEL_GAP)
    }

    /// Draws a band starting at `top`, and returns its bottom edge.
    fn draw_band(&self, index: usize, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let figure = self.figure;
        let band = &self.bands[index];
        // Above a single panel, the labels of guides may also use the room of the vertical axis.
        let overhang = if band.panels.len() == 1 { self.left - self.frame.margin } else { 0.0 };
        let guide_rows =
            band.panels.iter().map(|panel| panel::guide_label_rows(panel, self.width + overhang)).max().unwrap_or(0);
        let guides =
            if guide_rows > 0 { guide_rows as f64 * TIGHT_LINE_HEIGHT + panel::GUIDE_BEND_HEIGHT + 3.0 } else { 4.0 };
        let top = self.draw_titles(band, top, canvas) + guides;
        let mut zero_band_edges = vec![None; figure.zero_bands.len()];
        let mut bottom = top + self.height;
        for zero_band in used_zero_bands(figure) {
            let heights = band.panels.iter().map(|panel| panel::zero_band_height(panel, zero_band, self.width));
            let end = bottom + heights.fold(ZERO_BAND_HEIGHT, f64::max);
            canvas.text(&figure.zero_bands[zero_band], (self.left - 5.0, bottom + 13.0), Align::Right, SMALL, BLACK);
            zero_band_edges[zero_band] = Some((bottom, end));
            bottom = end;
        }
        let y = y_mapping(figure, top, self.height);
        let mut y_ticks = panel::y_ticks(&y, self.height);
        // Ticks that would touch a zero band are dropped, since the zero bands represent zero.
        y_ticks.retain(|tick| zero_band_edges.iter().flatten().all(|(edge, _)| tick.position < edge - 4.0));
        for tick in &y_ticks {
            canvas.text(&tick.text, (self.left - 5.0, tick.position + 4.3), Align::Right, SMALL, BLACK);
        }
        for (index, line) in self.y_label.iter().enumerate() {
            let middle = top + self.height / 2.0;
            canvas.vertical_text(
                line,
                (self.frame.margin + 10.0 + index as f64 * TIGHT_LINE_HEIGHT, middle),
                SMALL,
                BLACK,
            );
        }
        for (column, panel) in band.panels.iter().enumerate() {
            let area = Rect { x: self.column_left(column), y: top, width: self.width, height: bottom - top };
            let x = x_mapping(figure, panel.x_axis_index, area.x, self.width);
            panel::draw(
                &PlacedPanel { figure, panel, area, overhang, x: &x, y: &y, zero_bands: &zero_band_edges },
                &y_ticks,
                canvas,
            );
        }
        let tick_labels = band.panels.iter().flat_map(|panel| &panel.guides).map(|guide| &guide.tick_label);
        let extra_lines = tick_labels.map(|tick_label| tick_label.matches(' ').count()).max().unwrap_or(0);
        bottom += extra_lines as f64 * (TIGHT_LINE_HEIGHT - 2.0);
        let is_labelled_below = self.bands.get(index + 1).is_some_and(|next| {
            figure.x.len() == 1
                || band.panels.iter().zip(&next.panels).all(|(panel, below)| panel.x_axis_index == below.x_axis_index)
        });
        if is_labelled_below { bottom + 17.0 } else { self.draw_x_labels(band, bottom + 20.0, canvas) }
    }

    /// Draws the titles of a band and its panels, and returns their bottom edge.
    fn draw_titles(&self, band: &Band, mut top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut write = |text: &str, (x, top), align, available_width: f64| {
            wrapped(text, BODY_SIZE, available_width).iter().fold(top, |top: f64, line| {
                canvas.text(line, (x, top + 11.0), align, BODY_SIZE, BLACK);
                top + 15.0
            })
        };
        let Frame { margin, width: frame_width, .. } = *self.frame;
        let mut bottom = write(band.title, (margin, top), Align::Left, frame_width - 2.0 * margin);
        if margin + width(band.title, BODY_SIZE) > self.left {
            top = bottom;
        }
        let (indent, align) =
            if band.title.is_empty() { (0.0, Align::Left) } else { (self.width / 2.0, Align::Middle) };
        for (column, panel) in band.panels.iter().enumerate() {
            bottom = bottom.max(write(&panel.title, (self.column_left(column) + indent, top), align, self.width));
        }
        bottom
    }

    /// Draws each horizontal axis label once, below the adjacent panels that share it. Returns the last baseline.
    fn draw_x_labels(&self, band: &Band, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut first = 0;
        let mut bottom = top;
        for panels in band.panels.chunk_by(|panel, next| panel.x_axis_index == next.x_axis_index) {
            let left = self.column_left(first);
            let mut right = self.column_left(first + panels.len()) - PANEL_GAP;
            if self.figure.x.len() == 1 {
                right = self.frame.width - self.frame.margin;
            }
            let label = &self.figure.x[panels[0].x_axis_index].label;
            // A no-break space keeps the unit from being wrapped onto a line of its own.
            for (index, line) in wrapped(&label.replace(" (", "\u{a0}("), SMALL, right - left).iter().enumerate() {
                let y = top + (index + 1) as f64 * TIGHT_LINE_HEIGHT;
                canvas.text(&line.replace('\u{a0}', " "), ((left + right) / 2.0, y), Align::Middle, SMALL, BLACK);
                bottom = bottom.max(y);
            }
            first += panels.len();
        }
        bottom
    }
}
