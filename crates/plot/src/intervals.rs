//! The error bar, which shows an interval in every kind of figure, and the legend entries that explain its forms.

use crate::axis::APPROXIMATE_MARK;
use crate::canvas::{Canvas, CanvasPoint, Color, Dashes, SOLID};
use crate::legend::{LegendEntry, LegendSymbol};

/// How far a cap or an arrowhead reaches to each side of the bar. It is less than the radius of any marker, since a
/// cap that sticks out looks like an interval in the other direction.
const HALF_WIDTH: f64 = 3.0;
const APPROXIMATE_DASHES: Dashes = (2, 2);
/// The shape of the cap on an approximate upper end, a tilde, as offsets along the bar and across it.
const TILDE: [CanvasPoint; 6] = [(-1.0, -3.0), (1.0, -2.0), (1.0, -1.1), (-1.0, 1.1), (-1.0, 2.0), (1.0, 3.0)];

const APPROXIMATE_LABEL: &str = "approximate interval";
const UNBOUNDED_LABEL: &str = "no upper end";

/// One end of an interval, as far as its axis can show it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum End {
    OnAxis,
    BeyondAxis,
    Unbounded,
}

impl End {
    pub(crate) fn new(value: f64, is_on_axis: bool) -> End {
        if value.is_infinite() {
            End::Unbounded
        } else if is_on_axis {
            End::OnAxis
        } else {
            End::BeyondAxis
        }
    }
}

/// The form of an error bar, independent of its position.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ErrorBar {
    pub low: End,
    pub high: End,
    pub is_approximate: bool,
}

impl ErrorBar {
    pub(crate) const PLAIN: ErrorBar = ErrorBar { low: End::OnAxis, high: End::OnAxis, is_approximate: false };

    /// Draws the bar between the positions of its lower and upper end. `direction` is the unit vector in which values
    /// rise.
    pub(crate) fn draw(
        self,
        [low, high]: [CanvasPoint; 2],
        direction: CanvasPoint,
        color: Color,
        width: f64,
        canvas: &mut dyn Canvas,
    ) {
        canvas.line(&[low, high], color, width, if self.is_approximate { APPROXIMATE_DASHES } else { SOLID });

        let low_outline = end_outline(self.low, false);
        let high_outline = end_outline(self.high, self.is_approximate);
        let backwards = (-direction.0, -direction.1);
        for ((x, y), (dx, dy), outline) in [(low, backwards, low_outline), (high, direction, high_outline)] {
            let place = |&(along, across): &CanvasPoint| (x + along * dx - across * dy, y + along * dy + across * dx);
            canvas.line(&Vec::from_iter(outline.iter().map(place)), color, width.clamp(0.9, 1.1), SOLID);
        }
    }
}

/// Returns the cap or arrowhead of an end, as offsets outwards along the bar and across it.
fn end_outline(end: End, is_approximate: bool) -> &'static [CanvasPoint] {
    match end {
        End::OnAxis if is_approximate => &TILDE,
        End::OnAxis => &[(0.0, -HALF_WIDTH), (0.0, HALF_WIDTH)],
        End::BeyondAxis | End::Unbounded => &[(-4.0, -HALF_WIDTH), (0.0, 0.0), (-4.0, HALF_WIDTH)],
    }
}

/// Returns a legend entry for each form that occurs among `bars`.
pub(crate) fn key(bars: &[ErrorBar]) -> Vec<LegendEntry> {
    let has_end = |end: End| bars.iter().any(|bar| bar.low == end || bar.high == end);
    let mut entries = Vec::new();
    if bars.iter().any(|bar| !bar.is_approximate) {
        entries.push(LegendSymbol::ErrorBar.with_label("interval"));
    }
    if bars.iter().any(|bar| bar.is_approximate) {
        entries.push(LegendSymbol::ApproximateErrorBar.with_label(APPROXIMATE_LABEL));
    }
    let arrow_label = match (has_end(End::BeyondAxis), has_end(End::Unbounded)) {
        (true, true) => "continues beyond the axis, or has no upper end",
        (true, false) => "continues beyond the axis",
        (false, true) => UNBOUNDED_LABEL,
        (false, false) => return entries,
    };
    entries.push(LegendSymbol::OpenErrorBar.with_label(arrow_label));
    entries
}

/// Returns a legend entry for each mark in intervals that are written as text.
pub(crate) fn text_key(intervals: &[&str]) -> Vec<LegendEntry> {
    let mut entries = Vec::new();
    for (mark, label) in [(APPROXIMATE_MARK, APPROXIMATE_LABEL), ("∞", UNBOUNDED_LABEL)] {
        if intervals.iter().any(|text| text.contains(mark)) {
            entries.push(LegendSymbol::None.with_label(format!("{mark}: {label}")));
        }
    }
    entries
}
