//! The background of one panel: shelves, grid, guides and the horizontal axis.

use super::layout::{PANEL_GAP, ZERO_BAND_HEIGHT};
use super::{Dot, Facet, Facets, Guide, LabelPlacement, LineKind, lines};
use crate::apart;
use crate::axis::{AxisMapping, Tick};
use crate::canvas::{Align, At, Canvas, Color};
use crate::clip::PlotArea;
use crate::draw::{BLACK, GRAY, GRID, PAPER, WHOLE, fill_rect};
use crate::font::{SMALL, fitting, max_text_width, width, wrapped};
use crate::labels::{Rect, spread_labels};
use crate::layout::TIGHT_LINE_HEIGHT;

/// The height in which guides bend towards their labels.
pub const GUIDE_BEND_HEIGHT: f64 = 8.0;
/// The gap between the labels of two guides.
const GUIDE_GAP: f64 = 6.0;
const SHELVES: [Color; 2] = [Color::solid("tint", (242, 242, 242)), Color::solid("rule", (220, 228, 232))];

/// A panel with its position on the sheet.
pub struct PlacedPanel<'a> {
    pub figure: &'a Facets,
    pub panel: &'a Facet,
    /// The area of the panel, including its shelves.
    pub area: Rect,
    /// How far the labels of guides may reach beyond its left edge.
    pub overhang: f64,
    pub x: &'a AxisMapping,
    pub y: &'a AxisMapping,
    /// Top and bottom of each shelf that is drawn.
    pub zero_bands: &'a [Option<(f64, f64)>],
}

impl PlacedPanel<'_> {
    pub fn plot_area(&self) -> PlotArea<'_> {
        PlotArea { x: self.x, y: self.y }
    }

    pub fn dot_position(&self, dot: &Dot) -> At {
        let (x, y) = self.plot_area().to_pixel(&dot.point);
        let x = self.off_axis_x(dot).unwrap_or(x);
        (x, dot.zero_band.and_then(|shelf| self.zero_bands[shelf]).map_or(y, |(top, _)| top + ZERO_BAND_HEIGHT / 2.0))
    }

    pub fn is_visible(&self, dot: &Dot) -> bool {
        (self.x.contains(dot.point.x) || self.off_axis_x(dot).is_some())
            && (dot.zero_band.is_some() || self.y.contains(dot.point.y))
    }

    /// The position of a dot whose guide is beyond the axis.
    pub fn off_axis_x(&self, dot: &Dot) -> Option<f64> {
        dot.guide.filter(|guide| self.panel.guides[*guide].x.is_infinite()).map(|guide| self.guide_x(guide))
    }

    pub fn guide_x(&self, number: usize) -> f64 {
        let guide = &self.panel.guides[number];
        let earlier = &self.panel.guides[..number];
        if guide.x.is_infinite() {
            self.strip_from() + earlier.iter().map(slot_width).sum::<f64>() + slot_width(guide) / 2.0
        } else {
            self.x.to_pixel_unclamped(guide.x)
        }
    }

    fn strip_from(&self) -> f64 {
        self.area.x + self.area.width - off_axis_width(self.figure, self.panel.x_axis_index)
    }
}

/// The room that a guide takes in the strip beyond the axis.
fn slot_width(guide: &Guide) -> f64 {
    if guide.x.is_infinite() { max_text_width(guide.tick_label.split(' '), SMALL).max(14.0) + 6.0 } else { 0.0 }
}

/// The width of the strip for the guides beyond a horizontal axis. It is the same in all panels of that axis.
pub fn off_axis_width(figure: &Facets, axis: usize) -> f64 {
    let panels = figure.panels().filter(|panel| panel.x_axis_index == axis);
    panels.map(|panel| panel.guides.iter().map(slot_width).sum()).fold(0.0, f64::max)
}

pub fn y_ticks(ruler: &AxisMapping, height: f64) -> Vec<Tick> {
    ruler.legible_ticks((height / 7.0).clamp(19.0, 40.0), &|_| TIGHT_LINE_HEIGHT)
}

/// The width that the labels of the guides need in a single row.
pub fn guide_labels_width(panel: &Facet) -> f64 {
    panel.guides.iter().map(|guide| width(&guide.label, SMALL) + GUIDE_GAP).sum()
}

/// In how many rows the labels of the guides alternate.
pub fn guide_label_rows(panel: &Facet, room: f64) -> usize {
    for rows in 1..panel.guides.len() {
        let mut row_widths = vec![0.0; rows];
        for (number, guide) in panel.guides.iter().enumerate() {
            row_widths[number % rows] += width(&guide.label, SMALL) + GUIDE_GAP;
        }
        if row_widths.iter().all(|width| *width <= room + PANEL_GAP) {
            return rows;
        }
    }
    panel.guides.len()
}

fn remark_lines(panel: &Facet, shelf: usize, room: f64) -> Vec<String> {
    let remarks = panel.annotations.iter().filter(|(on, _)| *on == shelf);
    remarks.flat_map(|(_, text)| wrapped(text, SMALL, room - 6.0)).collect()
}

/// The height of a shelf, including the remarks below its markers.
pub fn zero_band_height(panel: &Facet, shelf: usize, room: f64) -> f64 {
    let marks = if panel.dots().any(|dot| dot.zero_band == Some(shelf)) {
        ZERO_BAND_HEIGHT
    } else {
        ZERO_BAND_HEIGHT - TIGHT_LINE_HEIGHT
    };
    marks + remark_lines(panel, shelf, room).len() as f64 * TIGHT_LINE_HEIGHT
}

pub fn draw(place: &PlacedPanel, y_ticks: &[Tick], canvas: &mut dyn Canvas) {
    let Rect { x: left, y: top, width: wide, height } = place.area;
    let right = left + wide;
    let bottom = top + height;
    let mut remarks = Vec::new();
    for (shelf, edges) in place.zero_bands.iter().enumerate() {
        let Some((from, to)) = *edges else { continue };
        fill_rect((left, from), (right, to), SHELVES[shelf % SHELVES.len()], canvas);
        let end = from + zero_band_height(place.panel, shelf, wide);
        for (number, line) in remark_lines(place.panel, shelf, wide).iter().rev().enumerate() {
            let base = end - 4.0 - number as f64 * TIGHT_LINE_HEIGHT;
            canvas.text(line, (left + 3.0, base), Align::Left, SMALL, GRAY);
            remarks.push(Rect { x: left, y: base - 10.0, width: width(line, SMALL) + 5.0, height: TIGHT_LINE_HEIGHT });
        }
    }
    for shade in &place.panel.shades {
        let from = place.x.to_pixel(shade.from);
        fill_rect((from, top), (place.x.to_pixel(shade.to).max(from + 1.5), bottom), crate::draw::SHADE, canvas);
    }
    let beyond = Vec::from_iter(place.panel.guides.iter().enumerate().filter(|(_, guide)| guide.x.is_infinite()));
    if !beyond.is_empty() {
        fill_rect((place.strip_from(), top), (right, bottom), crate::draw::SHADE, canvas);
        canvas.line(&[(place.strip_from(), top), (place.strip_from(), bottom)], GRAY, 0.8, (2, 3));
    }
    for (number, guide) in beyond {
        for (line, word) in guide.tick_label.split(' ').enumerate() {
            let baseline = bottom + 16.0 + line as f64 * TIGHT_LINE_HEIGHT;
            canvas.text(word, (place.guide_x(number), baseline), Align::Middle, SMALL, BLACK);
        }
    }
    for tick in y_ticks {
        canvas.line(&[(left, tick.position), (right, tick.position)], GRID, 0.6, WHOLE);
    }
    if let Some(at) = place.x.break_position() {
        canvas.line(&[(at, top), (at, bottom)], GRAY, 0.8, (2, 3));
    }
    if let Some(at) = place.y.break_position() {
        canvas.line(&[(left, at), (right, at)], GRAY, 0.8, (2, 3));
    }
    guides(place, &remarks, canvas);
    canvas.line(&[(left, bottom), (right, bottom)], BLACK, 0.9, WHOLE);
    // Labels may reach halfway into the gap. Where a line begins at the edge, the first one needs more than that.
    let reach = if place.figure.label_placement == LabelPlacement::AlongLine {
        (PANEL_GAP - 2.0, 0.0)
    } else {
        (PANEL_GAP / 2.0 - 1.0, PANEL_GAP / 2.0 - 1.0)
    };
    let end_of_ticks = if place.strip_from() < right { place.strip_from() - 2.0 } else { f64::INFINITY };
    for tick in x_ticks(place) {
        canvas.line(&[(tick.position, bottom), (tick.position, bottom + 3.5)], BLACK, 0.9, WHOLE);
        let half = width(&tick.text, SMALL) / 2.0;
        if tick.position - half >= left - reach.0 && tick.position + half <= (right + reach.1).min(end_of_ticks) {
            canvas.text(&tick.text, (tick.position, bottom + 16.0), Align::Middle, SMALL, BLACK);
        }
    }
    lines::draw(place, &remarks, canvas);
}

/// The swept values themselves where their labels have room, and else round numbers.
fn x_ticks(place: &PlacedPanel) -> Vec<Tick> {
    let length = |text: &str| width(text, SMALL) + 5.0;
    let lines = place.panel.lines.iter().filter(|line| line.kind != LineKind::Reference);
    let swept = lines.flat_map(|line| &line.dots).map(|dot| dot.point.x).filter(|x| place.x.contains(*x));
    let mut swept_ticks: Vec<Tick> =
        swept.map(|x| Tick { position: place.x.to_pixel(x), text: apart(&x.to_string()) }).collect();
    swept_ticks.sort_by(|tick, other| tick.position.total_cmp(&other.position));
    swept_ticks.dedup();
    let fit = |two: &[Tick]| two[1].position - two[0].position > length(&two[0].text).max(length(&two[1].text));
    let are_short = swept_ticks.iter().all(|tick| tick.text.len() < 7);
    if place.figure.label_placement == LabelPlacement::End
        && swept_ticks.len() > 2
        && are_short
        && swept_ticks.windows(2).all(fit)
    {
        return swept_ticks;
    }
    place.x.legible_ticks((place.area.width / 9.0).clamp(14.0, 50.0), &length)
}

fn guides(place: &PlacedPanel, remarks: &[Rect], canvas: &mut dyn Canvas) {
    let area = place.area;
    let room = place.area.width + place.overhang;
    let rows = guide_label_rows(place.panel, room);
    let right = area.x + area.width + PANEL_GAP / 2.0;
    // Rows are drawn from the top, so that the labels of a row cover the guides of the rows above.
    for row in (0..rows).rev() {
        let mut labels = Vec::new();
        for (number, guide) in place.panel.guides.iter().enumerate().skip(row).step_by(rows) {
            if place.x.contains(guide.x) || guide.x.is_infinite() {
                labels.push(GuideLabel::new(guide, place.guide_x(number), room));
            }
        }
        let spare = (room + PANEL_GAP - labels.iter().map(|label| label.width).sum::<f64>()) / labels.len() as f64;
        let wanted =
            Vec::from_iter(labels.iter().map(|label| (label.x - label.shift, label.width + label.gap().min(spare))));
        let middles = spread_labels(&wanted, right - room - PANEL_GAP, right);

        let foot = area.y - GUIDE_BEND_HEIGHT - row as f64 * TIGHT_LINE_HEIGHT;
        for (GuideLabel { text, x, shift, width }, middle) in labels.into_iter().zip(middles) {
            let half = width / 2.0;
            let crossed = remarks.iter().filter(|remark| x < remark.x + remark.width);
            let end = crossed.map(|remark| remark.y).fold(area.y + area.height, f64::min);
            canvas.line(&[(middle + shift, foot), (x, area.y), (x, end)], GRAY.clear(0.45), 0.6, WHOLE);
            if row + 1 < rows {
                fill_rect((middle - half, foot - 13.0), (middle + half, foot), PAPER, canvas);
            }
            canvas.text(&text, (middle, foot - 3.0), Align::Middle, SMALL, GRAY);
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
    fn new(guide: &Guide, x: f64, room: f64) -> GuideLabel {
        let text = fitting(&guide.label, SMALL, room);
        let shift = guide.label.find('=').map_or(0.0, |sign| width(&guide.label[..=sign], SMALL) / 2.0);
        GuideLabel { width: width(&text, SMALL), text, x, shift }
    }

    /// Words need more room between them than digits do.
    fn gap(&self) -> f64 {
        (self.width / 2.0).clamp(GUIDE_GAP, 2.0 * GUIDE_GAP)
    }
}
