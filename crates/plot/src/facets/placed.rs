//! Panels and axes with their positions on the sheet, which the layout passes to the drawing code.

use super::{Dot, Facet, Facets, Guide, LineKind, are_labeled_by_axis};
use crate::axis::{AxisMapping, Tick};
use crate::canvas::CanvasPoint;
use crate::clip::PlotArea;
use crate::figure::{Axis, Scale};
use crate::font::{SMALL, max_text_width, truncate, width};
use crate::labels::Rect;
use crate::sheet::TIGHT_LINE_HEIGHT;

/// The gap between two panels.
pub(super) const PANEL_GAP: f64 = 10.0;
/// The height of the part of a zero band that holds markers.
pub(super) const ZERO_BAND_HEIGHT: f64 = 17.0;
/// The padding between the ends of the vertical axis and the edges of a panel.
pub(super) const INSET: f64 = 6.0;
/// The fraction of a category's width that its bars or markers may fill.
const FILL_FRACTION: f64 = 0.8;
/// The maximum width of a tick's label, as a fraction of the figure width.
const TICK_WIDTH_FRACTION: f64 = 0.45;

/// An axis with its position on the sheet.
pub(super) struct PlacedAxis<'a> {
    pub axis: &'a Axis,
    pub mapping: AxisMapping,
    /// The approximate distance between ticks.
    pub spacing: f64,
    /// Returns the room that a tick's label needs along the axis.
    pub label_length: fn(&str) -> f64,
    max_label_width: f64,
}

impl<'a> PlacedAxis<'a> {
    pub(super) fn vertical(axis: &'a Axis, mapping: AxisMapping, height: f64, figure_width: f64) -> PlacedAxis<'a> {
        // Every category keeps its name.
        let spacing = if mapping.category_width().is_some() { 1.0 } else { (height / 7.0).clamp(19.0, 40.0) };
        let max_label_width = TICK_WIDTH_FRACTION * figure_width;
        PlacedAxis { axis, mapping, spacing, label_length: |_| TIGHT_LINE_HEIGHT, max_label_width }
    }

    /// Creates a horizontal axis. `spacing` applies only to numbers, since categories need the width of their names.
    pub(super) fn horizontal(axis: &'a Axis, mapping: AxisMapping, spacing: f64, figure_width: f64) -> PlacedAxis<'a> {
        let max_label_width = TICK_WIDTH_FRACTION * figure_width;
        let spacing = match &axis.scale {
            Scale::Names(names) => max_text_width(names, SMALL).min(max_label_width) + 14.0,
            Scale::Linear | Scale::Log => spacing,
        };
        PlacedAxis { axis, mapping, spacing, label_length: |text| width(text, SMALL) + 5.0, max_label_width }
    }

    /// Returns the labelled ticks that suit the axis when it is magnified `zoom` times.
    pub(super) fn ticks(&self, zoom: f64) -> Vec<Tick> {
        let spacing = self.spacing / zoom;
        let mut ticks = match self.axis.scale {
            Scale::Names(_) => self.mapping.ticks(spacing),
            Scale::Linear | Scale::Log => self.mapping.legible_ticks(spacing, &|text| (self.label_length)(text) / zoom),
        };
        for tick in &mut ticks {
            tick.text = truncate(&tick.text, SMALL, self.max_label_width);
        }
        ticks
    }

    /// Like [`PlacedAxis::ticks`], but adds the unlabelled ticks of a logarithmic axis.
    pub(super) fn grid_ticks(&self, zoom: f64) -> Vec<Tick> {
        let minor = self.mapping.ticks(self.spacing / zoom).into_iter().filter(|tick| tick.text.is_empty());
        minor.chain(self.ticks(zoom)).collect()
    }
}

/// A panel with its position on the sheet.
#[derive(Clone, Copy)]
pub(super) struct PlacedPanel<'a> {
    pub figure: &'a Facets,
    pub figure_width: f64,
    pub panel: &'a Facet,
    /// The area of the panel, including its zero bands.
    pub area: Rect,
    /// How far guide labels may extend beyond the panel's left edge.
    pub overhang: f64,
    pub x_axis: &'a PlacedAxis<'a>,
    pub x: &'a AxisMapping,
    pub y: &'a AxisMapping,
    /// Top and bottom of each zero band that is drawn.
    pub zero_bands: &'a [Option<(f64, f64)>],
    /// The shift of all dots; see [`PlacedPanel::for_line`].
    pub offset: CanvasPoint,
}

impl PlacedPanel<'_> {
    pub(super) fn plot_area(&self) -> PlotArea<'_> {
        PlotArea { x: self.x, y: self.y }
    }

    pub(super) fn dot_position(&self, dot: &Dot) -> CanvasPoint {
        let (x, y) = self.plot_area().to_pixel(&dot.point);
        let x = self.off_axis_x(dot).unwrap_or(x);
        let zero_band = dot.zero_band.and_then(|zero_band| self.zero_bands[zero_band]);
        let y = zero_band.map_or(y, |(top, _)| top + ZERO_BAND_HEIGHT / 2.0);
        (x + self.offset.0, y + self.offset.1)
    }

    /// Returns the position of a bar's tip, which is clamped to the axes.
    pub(super) fn bar_tip(&self, dot: &Dot) -> CanvasPoint {
        (self.x.to_pixel(dot.point.x) + self.offset.0, self.y.to_pixel(dot.point.y) + self.offset.1)
    }

    /// Returns how many lines of a kind stand side by side in a category, and the width of each.
    pub(super) fn group_slots(&self, kind: LineKind) -> (usize, f64) {
        let mut count = self.panel.lines.iter().filter(|line| line.kind == kind).count();
        if kind == LineKind::Bars && are_labeled_by_axis(self.panel, self.x_axis.axis) {
            count = 1;
        }
        let slot_width = match (kind, self.y.category_width().or(self.x.category_width())) {
            (LineKind::Bars, Some(room)) => room * FILL_FRACTION / count as f64,
            (LineKind::Bars, None) => 12.0,
            (LineKind::Markers, Some(room)) => (room * FILL_FRACTION / count as f64).min(9.0),
            _ => 0.0,
        };
        (count, slot_width)
    }

    /// Returns the panel with the offset of the line at `index`, which moves its bars or markers beside the others.
    pub(super) fn for_line(&self, index: usize) -> Self {
        let kind = self.panel.lines[index].kind;
        let (count, slot_width) = self.group_slots(kind);
        let rank = self.panel.lines[..index].iter().filter(|line| line.kind == kind).count() % count;
        let shift = (rank as f64 - (count - 1) as f64 / 2.0) * slot_width;
        let offset = if self.y.category_width().is_some() { (0.0, shift) } else { (shift, 0.0) };
        PlacedPanel { offset, ..*self }
    }

    pub(super) fn is_visible(&self, dot: &Dot) -> bool {
        (self.x.contains(dot.point.x) || self.off_axis_x(dot).is_some())
            && (dot.zero_band.is_some() || self.y.contains(dot.point.y))
    }

    /// Returns the position of a dot whose guide is beyond the axis.
    pub(super) fn off_axis_x(&self, dot: &Dot) -> Option<f64> {
        dot.guide.filter(|guide| self.panel.guides[*guide].x.is_infinite()).map(|guide| self.guide_x(guide))
    }

    pub(super) fn guide_x(&self, index: usize) -> f64 {
        let guide = &self.panel.guides[index];
        let earlier = &self.panel.guides[..index];
        if guide.x.is_infinite() {
            self.off_axis_left() + earlier.iter().map(slot_width).sum::<f64>() + slot_width(guide) / 2.0
        } else {
            self.x.to_pixel_unclamped(guide.x)
        }
    }

    pub(super) fn off_axis_left(&self) -> f64 {
        self.area.x + self.area.width - off_axis_width(self.figure, self.panel.x_axis_index)
    }
}

/// Returns the width of a guide's slot in the off-axis strip.
fn slot_width(guide: &Guide) -> f64 {
    if guide.x.is_infinite() { max_text_width(guide.tick_label.split(' '), SMALL).max(14.0) + 6.0 } else { 0.0 }
}

/// Returns the width of the strip for the guides beyond a horizontal axis. It is the same in all panels of that axis.
pub(super) fn off_axis_width(figure: &Facets, axis: usize) -> f64 {
    let panels = figure.panels().filter(|panel| panel.x_axis_index == axis);
    panels.map(|panel| panel.guides.iter().map(slot_width).sum()).fold(0.0, f64::max)
}
