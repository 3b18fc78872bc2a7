//! Draws the background of one facet panel: zero bands, grid, guides and the horizontal axis. [`lines`] draws the data.

use super::layout::{PANEL_GAP, ZERO_BAND_HEIGHT};
use super::{Dot, Facet, Facets, Guide, LabelPlacement, LineKind, lines};
use crate::apart;
use crate::axis::{AxisMapping, Tick};
use crate::canvas::{Align, At, Canvas, Color, WHOLE, fill_rect};
use crate::clip::PlotArea;
use crate::font::{SMALL, fitting, max_text_width, width, wrapped};
use crate::labels::{Rect, spread_labels};
use crate::palette::{BLACK, GRAY, GRID, PAPER};
use crate::sheet::TIGHT_LINE_HEIGHT;

/// The height in which guides bend towards their labels.
pub const GUIDE_BEND_HEIGHT: f64 = 8.0;
/// The gap between the labels of two guides.
const GUIDE_GAP: f64 = 6.0;
const ZERO_BAND_COLORS: [Color; 2] = [Color::solid("tint", (242, 242, 242)), Color::solid("rule", (220, 228, 232))];

/// A panel with its position on the sheet.
pub struct PlacedPanel<'a> {
    pub figure: &'a Facets,
    pub panel: &'a Facet,
    /// The area of the panel, including its zero bands.
    pub area: Rect,
    /// How far guide labels may extend beyond the panel's left edge.
    pub overhang: f64,
    pub x: &'a AxisMapping,
    pub y: &'a AxisMapping,
    /// Top and bottom of each zero band that is drawn.
    pub zero_bands: &'a [Option<(f64, f64)>],
}

impl PlacedPanel<'_> {
    pub fn plot_area(&self) -> PlotArea<'_> {
        PlotArea { x: self.x, y: self.y }
    }

    pub fn dot_position(&self, dot: &Dot) -> At {
        let (x, y) = self.plot_area().to_pixel(&dot.point);
        let x = self.off_axis_x(dot).unwrap_or(x);
        (
            x,
            dot.zero_band
                .and_then(|zero_band| self.zero_bands[zero_band])
                .map_or(y, |(top, _)| top + ZERO_BAND_HEIGHT / 2.0),
        )
    }

    pub fn is_visible(&self, dot: &Dot) -> bool {
        (self.x.contains(dot.point.x) || self.off_axis_x(dot).is_some())
            && (dot.zero_band.is_some() || self.y.contains(dot.point.y))
    }

    /// Returns the position of a dot whose guide is beyond the axis.
    pub fn off_axis_x(&self, dot: &Dot) -> Option<f64> {
        dot.guide.filter(|guide| self.panel.guides[*guide].x.is_infinite()).map(|guide| self.guide_x(guide))
    }

    pub fn guide_x(&self, index: usize) -> f64 {
        let guide = &self.panel.guides[index];
        let earlier = &self.panel.guides[..index];
        if guide.x.is_infinite() {
            self.off_axis_left() + earlier.iter().map(slot_width).sum::<f64>() + slot_width(guide) / 2.0
        } else {
            self.x.to_pixel_unclamped(guide.x)
        }
    }

    fn off_axis_left(&self) -> f64 {
        self.area.x + self.area.width - off_axis_width(self.figure, self.panel.x_axis_index)
    }
}

/// Returns the width of a guide's slot in the off-axis strip.
fn slot_width(guide: &Guide) -> f64 {
    if guide.x.is_infinite() { max_text_width(guide.tick_label.split(' '), SMALL).max(14.0) + 6.0 } else { 0.0 }
}

/// Returns the width of the strip for the guides beyond a horizontal axis. It is the same in all panels of that axis.
pub fn off_axis_width(figure: &Facets, axis: usize) -> f64 {
    let panels = figure.panels().filter(|panel| panel.x_axis_index == axis);
    panels.map(|panel| panel.guides.iter().map(slot_width).sum()).fold(0.0, f64::max)
}

pub fn y_ticks(mapping: &AxisMapping, height: f64) -> Vec<Tick> {
    mapping.legible_ticks((height / 7.0).clamp(19.0, 40.0), &|_| TIGHT_LINE_HEIGHT)
}

/// Returns the width that the labels of the guides need in a single row.
pub fn guide_labels_width(panel: &Facet) -> f64 {
    panel.guides.iter().map(|guide| width(&guide.label, SMALL) + GUIDE_GAP).sum()
}

/// Returns the number of rows over which the guide labels are staggered.
pub fn guide_label_rows(panel: &Facet, available_width: f64) -> usize {
    for rows in 1..panel.guides.len() {
        let mut row_widths = vec![0.0; rows];
        for (index, guide) in panel.guides.iter().enumerate() {
            row_widths[index % rows] += width(&guide.label, SMALL) + GUIDE_GAP;
        }
        if row_widths.iter().all(|width| *width <= available_width + PANEL_GAP) {
            return rows;
        }
    }
    panel.guides.len()
}

fn annotation_lines(panel: &Facet, zero_band: usize, available_width: f64) -> Vec<String> {
    let annotations = panel.annotations.iter().filter(|(band_index, _)| *band_index == zero_band);
    annotations.flat_map(|(_, text)| wrapped(text, SMALL, available_width - 6.0)).collect()
}

/// Returns the height of a zero band, including the annotations below its markers.
pub fn zero_band_height(panel: &Facet, zero_band: usize, available_width: f64) -> f64 {
    let marks = if panel.dots().any(|dot| dot.zero_band == Some(zero_band)) {
        ZERO_BAND_HEIGHT
    } else {
        ZERO_BAND_HEIGHT - TIGHT_LINE_HEIGHT
    };
    marks + annotation_lines(panel, zero_band, available_width).len() as f64 * TIGHT_LINE_HEIGHT
}

pub fn draw(placed: &PlacedPanel, y_ticks: &[Tick], canvas: &mut dyn Canvas) {
    let Rect { x: left, y: top, width: panel_width, height } = placed.area;
    let right = left + panel_width;
    let bottom = top + height;
    let mut annotations = Vec::new();
    for (zero_band, edges) in placed.zero_bands.iter().enumerate() {
        let Some((from, to)) = *edges else { continue };
        fill_rect((left, from), (right, to), ZERO_BAND_COLORS[zero_band % ZERO_BAND_COLORS.len()], canvas);
        let end = from + zero_band_height(placed.panel, zero_band, panel_width);
        for (index, line) in annotation_lines(placed.panel, zero_band, panel_width).iter().rev().enumerate() {
            let base = end - 4.0 - index as f64 * TIGHT_LINE_HEIGHT;
            canvas.text(line, (left + 3.0, base), Align::Left, SMALL, GRAY);
            annotations.push(Rect {
                x: left,
                y: base - 10.0,
                width: width(line, SMALL) + 5.0,
                height: TIGHT_LINE_HEIGHT,
            });
        }
    }
    for shade in &placed.panel.shades {
        let from = placed.x.to_pixel(shade.from);
        fill_rect((from, top), (placed.x.to_pixel(shade.to).max(from + 1.5), bottom), crate::palette::SHADE, canvas);
    }
    let off_axis_guides: Vec<_> =
        placed.panel.guides.iter().enumerate().filter(|(_, guide)| guide.x.is_infinite()).collect();
    if !off_axis_guides.is_empty() {
        fill_rect((placed.off_axis_left(), top), (right, bottom), crate::palette::SHADE, canvas);
        canvas.line(&[(placed.off_axis_left(), top), (placed.off_axis_left(), bottom)], GRAY, 0.8, (2, 3));
    }
    for (index, guide) in off_axis_guides {
        for (line, word) in guide.tick_label.split(' ').enumerate() {
            let baseline = bottom + 16.0 + line as f64 * TIGHT_LINE_HEIGHT;
            canvas.text(word, (placed.guide_x(index), baseline), Align::Middle, SMALL, BLACK);
        }
    }
    for tick in y_ticks {
        canvas.line(&[(left, tick.position), (right, tick.position)], GRID, 0.6, WHOLE);
    }
    if let Some(at) = placed.x.break_position() {
        canvas.line(&[(at, top), (at, bottom)], GRAY, 0.8, (2, 3));
    }
    if let Some(at) = placed.y.break_position() {
        canvas.line(&[(left, at), (right, at)], GRAY, 0.8, (2, 3));
    }
    draw_guides(placed, &annotations, canvas);
    canvas.line(&[(left, bottom), (right, bottom)], BLACK, 0.9, WHOLE);
    // Labels may reach halfway into the gap. Where a line begins at the edge, the first one needs more than that.
    let label_overhang = if placed.figure.label_placement == LabelPlacement::AlongLine {
        (PANEL_GAP - 2.0, 0.0)
    } else {
        (PANEL_GAP / 2.0 - 1.0, PANEL_GAP / 2.0 - 1.0)
    };
    let end_of_ticks = if placed.off_axis_left() < right { placed.off_axis_left() - 2.0 } else { f64::INFINITY };
    for tick in x_ticks(placed) {
        canvas.line(&[(tick.position, bottom), (tick.position, bottom + 3.5)], BLACK, 0.9, WHOLE);
        let half = width(&tick.text, SMALL) / 2.0;
        if tick.position - half >= left - label_overhang.0
            && tick.position + half <= (right + label_overhang.1).min(end_of_ticks)
        {
            canvas.text(&tick.text, (tick.position, bottom + 16.0), Align::Middle, SMALL, BLACK);
        }
    }
    lines::draw(placed, &annotations, canvas);
}

/// Returns ticks at the swept values if their labels fit, and otherwise at round numbers.
fn x_ticks(placed: &PlacedPanel) -> Vec<Tick> {
    let length = |text: &str| width(text, SMALL) + 5.0;
    let lines = placed.panel.lines.iter().filter(|line| line.kind != LineKind::Reference);
    let swept = lines.flat_map(|line| &line.dots).map(|dot| dot.point.x).filter(|x| placed.x.contains(*x));
    let mut swept_ticks: Vec<Tick> =
        swept.map(|x| Tick { position: placed.x.to_pixel(x), text: apart(&x.to_string()) }).collect();
    swept_ticks.sort_by(|tick, other| tick.position.total_cmp(&other.position));
    swept_ticks.dedup();
    let fit = |pair: &[Tick]| pair[1].position - pair[0].position > length(&pair[0].text).max(length(&pair[1].text));
    let are_short = swept_ticks.iter().all(|tick| tick.text.len() < 7);
    if placed.figure.label_placement == LabelPlacement::End
        && swept_ticks.len() > 2
        && are_short
        && swept_ticks.windows(2).all(fit)
    {
        return swept_ticks;
    }
    placed.x.legible_ticks((placed.area.width / 9.0).clamp(14.0, 50.0), &length)
}

fn draw_guides(placed: &PlacedPanel, annotations: &[Rect], canvas: &mut dyn Canvas) {
    let area = placed.area;
    let available_width = placed.area.width + placed.overhang;
    let rows = guide_label_rows(placed.panel, available_width);
    let right = area.x + area.width + PANEL_GAP / 2.0;
    // Rows are drawn from the top, so that the labels of a row cover the guides of the rows above.
    for row in (0..rows).rev() {
        let mut labels = Vec::new();
        for (index, guide) in placed.panel.guides.iter().enumerate().skip(row).step_by(rows) {
            if placed.x.contains(guide.x) || guide.x.is_infinite() {
                labels.push(GuideLabel::new(guide, placed.guide_x(index), available_width));
            }
        }
        let spare =
            (available_width + PANEL_GAP - labels.iter().map(|label| label.width).sum::<f64>()) / labels.len() as f64;
        let preferred: Vec<_> =
            labels.iter().map(|label| (label.x - label.shift, label.width + label.gap().min(spare))).collect();
        let centers = spread_labels(&preferred, right - available_width - PANEL_GAP, right);

        let label_bottom = area.y - GUIDE_BEND_HEIGHT - row as f64 * TIGHT_LINE_HEIGHT;
        for (GuideLabel { text, x, shift, width }, middle) in labels.into_iter().zip(centers) {
            let half = width / 2.0;
            let crossed = annotations.iter().filter(|annotation| x < annotation.x + annotation.width);
            let end = crossed.map(|annotation| annotation.y).fold(area.y + area.height, f64::min);
            canvas.line(&[(middle + shift, label_bottom), (x, area.y), (x, end)], GRAY.clear(0.45), 0.6, WHOLE);
            if row + 1 < rows {
                fill_rect((middle - half, label_bottom - 13.0), (middle + half, label_bottom), PAPER, canvas);
            }
            canvas.text(&text, (middle, label_bottom - 3.0), Align::Middle, SMALL, GRAY);
        }
    }
}

struct GuideLabel {
    text: String,
    /// The position of its guide.
    x: f64,
    /// A label such as `R=1` is shifted so that its value is centred above the guide.
    shift: f64,
    width: f64,
}

impl GuideLabel {
    fn new(guide: &Guide, x: f64, available_width: f64) -> GuideLabel {
        let text = fitting(&guide.label, SMALL, available_width);
        let shift = guide.label.find('=').map_or(0.0, |sign| width(&guide.label[..=sign], SMALL) / 2.0);
        GuideLabel { width: width(&text, SMALL), text, x, shift }
    }

    /// Returns the gap to neighbouring labels. Words need a wider gap than digits.
    fn gap(&self) -> f64 {
        (self.width / 2.0).clamp(GUIDE_GAP, 2.0 * GUIDE_GAP)
    }
}
