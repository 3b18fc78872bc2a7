//! The legend of a drawing. It is part of the drawing, so a figure without title and notes can still be read.

use crate::arrows::{Arrow, RIGHT};
use crate::bars::{draw_bar, draw_pointed_bar};
use crate::canvas::{Align, Canvas, CanvasPoint, Color, Dashes, SOLID, fill_rect};
use crate::facets::LineKind;
use crate::font::{SMALL, width, wrapped};
use crate::intervals::{End, ErrorBar};
use crate::palette::{BLACK, GRAY, PAPER};
use crate::sheet::{Frame, LINE_HEIGHT};
use crate::style::Style;

/// An entry of a legend.
#[derive(Clone, PartialEq, Debug)]
pub struct LegendEntry {
    /// The symbol that the entry explains.
    pub symbol: LegendSymbol,
    /// The meaning of the symbol.
    pub text: String,
}

/// The symbol in front of the text of a [`LegendEntry`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LegendSymbol {
    /// No symbol.
    None,
    /// A hollow marker.
    Hollow,
    /// A filled marker.
    Filled,
    /// A marker that is struck through.
    Struck,
    /// A line with its band.
    Band,
    /// A cross.
    Cross,
    /// The reference curve with this index.
    Reference(usize),
    /// The heavy line of a grid.
    Border,
    /// The series with this style index.
    Series(usize),
    /// A piece of a line, one of its markers, or a bar.
    Sample {
        /// The kind of the line.
        kind: LineKind,
        /// The style index of the line.
        style: usize,
        /// Whether the line is pale.
        is_pale: bool,
    },
    /// A shaded interval of time.
    Shade,
    /// An error bar with two caps.
    ErrorBar,
    /// The error bar of an approximate interval.
    ApproximateErrorBar,
    /// An error bar with an arrowhead.
    OpenErrorBar,
    /// The arrow that stands for an infinite value.
    Arrow,
    /// A scorecard's bar that is longer than its scale.
    PointedBar,
}

impl LegendSymbol {
    /// Creates the legend entry that explains this symbol.
    pub fn with_label(self, text: impl Into<String>) -> LegendEntry {
        LegendEntry { symbol: self, text: text.into() }
    }
}

pub(crate) const BORDER_WIDTH: f64 = 2.4;

pub(crate) fn draw_reference_line(line: &[CanvasPoint], index: usize, canvas: &mut dyn Canvas) {
    const DASHES: [Dashes; 4] = [(5, 3), (2, 2), (11, 3), SOLID];
    canvas.line(line, BLACK, 1.1, DASHES[index % DASHES.len()]);
}

/// Returns the colour and the width of a simulated line. It is wide and pale if there are references, so that a
/// reference on top of it stays visible.
pub(crate) fn line_style(color: Color, entries: &[LegendEntry]) -> (Color, f64) {
    let has_reference = entries.iter().any(|entry| matches!(entry.symbol, LegendSymbol::Reference(_)));
    if has_reference { (color.with_alpha(0.25), 4.5) } else { (color, 1.5) }
}

pub(crate) fn draw_series_line(
    line: &[CanvasPoint],
    kind: LineKind,
    style: Style,
    is_pale: bool,
    canvas: &mut dyn Canvas,
) {
    let (width, dashes) = if kind == LineKind::Dashed { (1.3, (6, 4)) } else { (1.8, style.dashes()) };
    canvas.line(line, style.faded_color(is_pale), width, dashes);
}

pub(crate) fn draw_cross((x, y): CanvasPoint, color: Color, canvas: &mut dyn Canvas) {
    canvas.line(&[(x - 3.5, y), (x + 3.5, y)], color, 1.2, SOLID);
    canvas.line(&[(x, y - 3.5), (x, y + 3.5)], color, 1.2, SOLID);
}

/// Strikes through the marker at a point.
pub(crate) fn draw_strike((x, y): CanvasPoint, canvas: &mut dyn Canvas) {
    for rise in [-5.5, 5.5] {
        canvas.line(&[(x - 5.5, y - rise), (x + 5.5, y + rise)], BLACK, 1.0, SOLID);
    }
}

/// Draws the entries in rows below `top`, and returns the last baseline.
pub(crate) fn draw(entries: &[LegendEntry], frame: &Frame, top: f64, canvas: &mut dyn Canvas) -> f64 {
    let (left, right) = (frame.margin, frame.width - frame.margin);
    let (mut x, mut y) = (f64::INFINITY, top + 5.0);
    for LegendEntry { symbol, text } in entries.iter().filter(|entry| !entry.text.is_empty()) {
        let indent = match symbol {
            LegendSymbol::None => 0.0,
            LegendSymbol::Hollow
            | LegendSymbol::Filled
            | LegendSymbol::Struck
            | LegendSymbol::Cross
            | LegendSymbol::Sample { kind: LineKind::Markers, .. } => 14.0,
            LegendSymbol::Band
            | LegendSymbol::Reference(_)
            | LegendSymbol::Series(_)
            | LegendSymbol::Sample { .. }
            | LegendSymbol::Shade
            | LegendSymbol::ErrorBar
            | LegendSymbol::ApproximateErrorBar
            | LegendSymbol::OpenErrorBar
            | LegendSymbol::Arrow
            | LegendSymbol::PointedBar
            | LegendSymbol::Border => 28.0,
        };
        if x + indent + width(text, SMALL) > right {
            x = left;
            y += LINE_HEIGHT;
        }
        draw_symbol(symbol, entries, (x, y), canvas);
        for (index, part) in wrapped(text, SMALL, right - left - indent).iter().enumerate() {
            if index > 0 {
                y += LINE_HEIGHT - 2.0;
            }
            canvas.text(part, (x + indent, y), Align::Left, SMALL, GRAY);
        }
        x += indent + width(text, SMALL) + 16.0;
    }
    y
}

pub(crate) fn draw_symbol(symbol: &LegendSymbol, entries: &[LegendEntry], (x, y): (f64, f64), canvas: &mut dyn Canvas) {
    let middle = (x + 5.0, y - 4.0);
    let line = [(x, y - 4.0), (x + 22.0, y - 4.0)];
    let mut draw_error_bar = |bar: ErrorBar| bar.draw(line, RIGHT, BLACK, 1.0, canvas);
    match symbol {
        LegendSymbol::None => {}
        LegendSymbol::ErrorBar => draw_error_bar(ErrorBar::PLAIN),
        LegendSymbol::ApproximateErrorBar => draw_error_bar(ErrorBar { is_approximate: true, ..ErrorBar::PLAIN }),
        LegendSymbol::OpenErrorBar => draw_error_bar(ErrorBar { high: End::Unbounded, ..ErrorBar::PLAIN }),
        LegendSymbol::Arrow => Arrow::new(line[1], RIGHT).draw(BLACK, canvas),
        LegendSymbol::PointedBar => draw_pointed_bar((x, y - 8.0), (x + 22.0, y), GRAY.with_alpha(0.55), canvas),
        LegendSymbol::Hollow => canvas.mark(middle, 0, true, PAPER, BLACK),
        LegendSymbol::Filled => canvas.mark(middle, 0, true, BLACK, BLACK),
        LegendSymbol::Struck => {
            canvas.mark(middle, 0, true, PAPER, GRAY);
            draw_strike(middle, canvas);
        }
        LegendSymbol::Cross => draw_cross(middle, BLACK, canvas),
        LegendSymbol::Reference(index) => draw_reference_line(&line, *index, canvas),
        LegendSymbol::Border => canvas.line(&line, BLACK, BORDER_WIDTH, SOLID),
        LegendSymbol::Series(index) => {
            draw_series_line(&line, LineKind::Series, Style::from_index(*index), false, canvas)
        }
        &LegendSymbol::Sample { kind, style, is_pale } => {
            let style = Style::from_index(style);
            let color = style.faded_color(is_pale);
            match kind {
                LineKind::Markers => {
                    canvas.mark(middle, style.marker(), true, if is_pale { PAPER } else { color }, color)
                }
                LineKind::Bars => draw_bar((x, y - 10.0), (x + 22.0, y + 2.0), style, color, canvas),
                LineKind::ConnectedMarkers => {
                    draw_series_line(&line, kind, style, is_pale, canvas);
                    canvas.mark((x + 11.0, y - 4.0), style.marker(), true, color, color);
                }
                _ => draw_series_line(&line, kind, style, is_pale, canvas),
            }
        }
        LegendSymbol::Shade => fill_rect((x, y - 10.0), (x + 22.0, y + 2.0), crate::palette::SHADE, canvas),
        LegendSymbol::Band => {
            fill_rect((x, y - 8.0), (x + 22.0, y), BLACK.with_alpha(0.2), canvas);
            let (color, width) = line_style(BLACK, entries);
            canvas.line(&line, color, width, SOLID);
        }
    }
}
