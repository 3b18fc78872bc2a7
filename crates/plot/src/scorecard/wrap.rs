//! Splits a scorecard that is too wide for its sheet into several vertically stacked tables.

use std::ops::Range;

use super::{Layout, Scorecard, draw};
use crate::canvas::Canvas;
use crate::sheet::{Frame, Sheet};

/// The gap between two tables.
const GAP: f64 = 12.0;

/// Returns the fewest tables in which no word is cut off; `None` if one suffices, or if splitting does not help.
pub(crate) fn split(card: &Scorecard, sheet: &Sheet) -> Option<Vec<Scorecard>> {
    let fits = |table: &Scorecard| Layout::new(table, sheet).fits_all_words(table);
    if fits(card) {
        return None;
    }
    let columns = card.columns.len();
    for count in 2..=columns {
        let ranges = (0..count).map(|index| (index * columns).div_ceil(count)..((index + 1) * columns).div_ceil(count));
        let tables: Vec<_> = ranges.map(|range| with_columns(card, range)).collect();
        if tables.iter().all(fits) {
            return Some(tables);
        }
    }
    None
}

fn with_columns(card: &Scorecard, range: Range<usize>) -> Scorecard {
    let mut table = Scorecard { columns: card.columns[range.clone()].to_vec(), ..card.clone() };
    for row in &mut table.rows {
        row.cells = row.cells.iter().take(range.end).skip(range.start).cloned().collect();
    }
    table
}

/// Draws the tables into which `card` was split, and its key. Returns the bottom edge.
pub(crate) fn paint(
    card: &Scorecard,
    tables: &[Scorecard],
    frame: &Frame,
    stretch: f64,
    canvas: &mut dyn Canvas,
) -> f64 {
    let mut top = frame.top;
    for table in tables {
        let layout = Layout::with_stretch(table, Frame { top, ..frame.clone() }, stretch);
        draw::table(table, &layout, canvas);
        top = layout.row_edges[layout.row_edges.len() - 1] + GAP;
    }
    draw::key(card, frame, top - GAP, canvas)
}
