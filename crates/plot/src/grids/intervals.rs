//! Shows the intervals of cells that have no room for them as text, as error bars along their lower edges.

use super::{Cell, Grids, Section};
use crate::arrows::RIGHT;
use crate::axis::format_estimate;
use crate::canvas::{Canvas, Color};
use crate::figure::NumberFormat;
use crate::intervals::{self, End, ErrorBar};
use crate::labels::Rect;
use crate::legend::{LegendEntry, LegendSymbol};

/// The distance between an error bar and the edges of its cell.
const MARGIN: f64 = 4.5;
/// The height that an error bar takes from its cell's text.
pub(super) const HEIGHT: f64 = 6.0;

/// The scale that the error bars of one measure share.
#[derive(Clone, Copy)]
pub(super) struct CellScale {
    /// The value at the right edge of a cell.
    max: f64,
}

fn error_bar(cell: &Cell) -> Option<((f64, f64), ErrorBar)> {
    let (low, high) = cell.interval.filter(|(low, high)| low < high && cell.detail.is_empty())?;
    Some(((low, high), ErrorBar { low: End::OnAxis, high: End::new(high, true), is_approximate: cell.is_approximate }))
}

impl CellScale {
    /// Returns the scale of the sections that are shaded like `section`, or `None` if they have no error bar.
    pub(super) fn new(figure: &Grids, section: &Section) -> Option<CellScale> {
        let alike = figure.sections.iter().filter(|other| other.scale_max == section.scale_max);
        let ends = alike.flat_map(Section::cells).filter_map(error_bar).flat_map(|((low, high), _)| [low, high]);
        let max = ends.filter(|end| end.is_finite()).reduce(f64::max)?;
        Some(CellScale { max })
    }

    pub(super) fn draw(self, cell: &Cell, area: Rect, color: Color, canvas: &mut dyn Canvas) {
        let Some(((low, high), bar)) = error_bar(cell) else { return };
        let x = |value: f64| area.x + MARGIN + (area.width - 2.0 * MARGIN) * (value / self.max).min(1.0);
        let y = area.y + area.height - MARGIN;
        bar.draw([(x(low), y), (x(high), y)], RIGHT, color.with_alpha(0.7), 0.9, canvas);
    }
}

/// Returns the legend entries for the intervals of the cells.
pub(super) fn key(figure: &Grids) -> Vec<LegendEntry> {
    let mut entries = intervals::key(&Vec::from_iter(figure.cells().filter_map(error_bar).map(|(_, bar)| bar)));
    let form = if figure.is_percent { NumberFormat::Percent } else { NumberFormat::Plain };
    let mut maxima = Vec::new();
    for scale in figure.sections.iter().filter_map(|section| CellScale::new(figure, section)) {
        let max = format_estimate(scale.max, None, false, form);
        if !maxima.contains(&max) {
            maxima.push(max);
        }
    }
    for entry in entries.iter_mut().filter(|entry| entry.symbol == LegendSymbol::ErrorBar) {
        entry.text += &format!("; a cell spans 0 to {}", maxima.join(" or "));
        if maxima.len() > 1 {
            entry.text += ", by measure";
        }
    }
    entries.extend(intervals::text_key(&Vec::from_iter(figure.cells().map(|cell| cell.detail.as_str()))));
    entries
}
