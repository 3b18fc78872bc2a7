//! Draws the background of one panel: zero bands, shades, grid and guides. [`lines`] draws the data.

use super::axes::draw_x_ticks;
use super::placed::{PANEL_GAP, PlacedPanel, ZERO_BAND_HEIGHT};
use super::{Facet, Guide, labels, lines};
use crate::axis::Tick;
use crate::canvas::{Align, Canvas, CanvasPoint, Color, SOLID, fill_rect};
use crate::font::{SMALL, truncate, width, wrapped};
use crate::labels::{Rect, spread_labels};
use crate::palette::{BLACK, FINE_GRID, GRAY, GRID, PAPER, SHADE};
use crate::sheet::TIGHT_LINE_HEIGHT;

/// The height in which guides bend towards their labels.
pub(super) const GUIDE_BEND_HEIGHT: f64 = 8.0;
/// The gap between the labels of two guides.
const GUIDE_GAP: f64 = 6.0;
const ZERO_BAND_COLORS: [Color; 2] = [Color::solid("tint", (242, 242, 242)), Color::solid("rule", (220, 228, 232))];

/// Returns the width that the labels of the guides need in a single row.
pub(super) fn guide_labels_width(panel: &Facet) -> f64 {
    panel.guides.iter().map(|guide| width(&guide.label, SMALL) + GUIDE_GAP).sum()
}

/// Returns the number of rows over which the guide labels are staggered.
pub(super) fn guide_label_rows(panel: &Facet, available_width: f64) -> usize {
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
pub(super) fn zero_band_height(panel: &Facet, zero_band: usize, available_width: f64) -> f64 {
    let marks = if panel.dots().any(|dot| dot.zero_band == Some(zero_band)) {
        ZERO_BAND_HEIGHT
    } else {
        ZERO_BAND_HEIGHT - TIGHT_LINE_HEIGHT
    };
    marks + annotation_lines(panel, zero_band, available_width).len() as f64 * TIGHT_LINE_HEIGHT
}

/// Draws a panel with a grid line for each of `y_ticks`. In a stack, the horizontal axis is left to the caller.
pub(super) fn draw(placed: &PlacedPanel, y_ticks: &[Tick], canvas: &mut dyn Canvas) {
    if placed.figure.is_stacked {
        // A page clips this group to the panel, which the labels may leave.
        canvas.open(&|| "class=\"plane\"".into());
        draw_background(placed, y_ticks, canvas);
        let segments = lines::draw_one_by_one(placed, canvas);
        canvas.close();
        labels::draw_free_labels(placed, &segments, canvas);
    } else {
        let annotations = draw_background(placed, y_ticks, canvas);
        draw_x_ticks(placed, canvas);
        lines::draw(placed, &annotations, canvas);
    }
}

/// Draws everything behind the lines, and returns the boxes of the annotations.
fn draw_background(placed: &PlacedPanel, y_ticks: &[Tick], canvas: &mut dyn Canvas) -> Vec<Rect> {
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
        // A shade has a minimum width, so that an instantaneous fault is still visible.
        let from = placed.x.to_pixel(shade.from);
        fill_rect((from, top), (placed.x.to_pixel(shade.to).max(from + 1.5), bottom), SHADE, canvas);
    }
    let off_axis_guides: Vec<_> =
        placed.panel.guides.iter().enumerate().filter(|(_, guide)| guide.x.is_infinite()).collect();
    if !off_axis_guides.is_empty() {
        fill_rect((placed.off_axis_left(), top), (right, bottom), SHADE, canvas);
        canvas.line(&[(placed.off_axis_left(), top), (placed.off_axis_left(), bottom)], GRAY, 0.8, (2, 3));
    }
    for (index, guide) in off_axis_guides {
        for (line, word) in guide.tick_label.split(' ').enumerate() {
            let baseline = bottom + 16.0 + line as f64 * TIGHT_LINE_HEIGHT;
            canvas.text(word, (placed.guide_x(index), baseline), Align::Middle, SMALL, BLACK);
        }
    }
    // The upper panels of a stack are far from the horizontal axis, so grid lines lead to it.
    if placed.figure.is_stacked && placed.x.category_width().is_none() {
        draw_grid_lines(placed, "x", &placed.x_axis.grid_ticks(1.0), &|x| [(x, top), (x, bottom)], canvas);
    }
    draw_grid_lines(placed, "y", y_ticks, &|y| [(left, y), (right, y)], canvas);
    if let Some(at) = placed.x.break_position() {
        canvas.line(&[(at, top), (at, bottom)], GRAY, 0.8, (2, 3));
    }
    if let Some(at) = placed.y.break_position() {
        canvas.line(&[(left, at), (right, at)], GRAY, 0.8, (2, 3));
    }
    draw_guides(placed, &annotations, canvas);
    canvas.line(&[(left, bottom), (right, bottom)], BLACK, 0.9, SOLID);
    annotations
}

fn draw_grid_lines(
    placed: &PlacedPanel,
    axis: &str,
    ticks: &[Tick],
    line_at: &dyn Fn(f64) -> [CanvasPoint; 2],
    canvas: &mut dyn Canvas,
) {
    placed.figure.open_group(&|| format!("class=\"grid\" data-of=\"{axis}\""), canvas);
    for tick in ticks {
        canvas.line(&line_at(tick.position), if tick.text.is_empty() { FINE_GRID } else { GRID }, 0.6, SOLID);
    }
    placed.figure.close_group(canvas);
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
            canvas.line(&[(middle + shift, label_bottom), (x, area.y), (x, end)], GRAY.with_alpha(0.45), 0.6, SOLID);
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
        let text = truncate(&guide.label, SMALL, available_width);
        let shift = guide.label.find('=').map_or(0.0, |sign| width(&guide.label[..=sign], SMALL) / 2.0);
        GuideLabel { width: width(&text, SMALL), text, x, shift }
    }

    /// Returns the gap to neighbouring labels. Words need a wider gap than digits.
    fn gap(&self) -> f64 {
        (self.width / 2.0).clamp(GUIDE_GAP, 2.0 * GUIDE_GAP)
    }
}
