//! Heat maps with numeric cells, a heavy boundary line between two classes of cells, and extra values in the margins.

#![allow(missing_docs, reason = "the field names are self-explanatory")]

mod draw;
mod intervals;

pub(crate) use draw::paint;

use crate::legend::LegendEntry;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Grids {
    /// The value that gets the lightest shade.
    pub scale_min: f64,
    /// Whether the values are fractions.
    pub is_percent: bool,
    /// The stem of the figure's file names.
    pub name: String,
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    pub sections: Vec<Section>,
    pub legend: Vec<LegendEntry>,
    pub notes: Vec<String>,
}

impl Grids {
    fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.sections.iter().flat_map(Section::cells)
    }
}

/// The grids of one quantity, side by side as far as they fit.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Section {
    pub title: String,
    /// Text that explains the margins. The text is drawn beside the title if it fits there, and otherwise below.
    pub margin_note: String,
    /// The value that gets the darkest shade. Sections of one measure use the same value, also in other figures.
    pub scale_max: f64,
    pub grids: Vec<Grid>,
}

impl Section {
    pub fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.grids.iter().flat_map(|grid| &grid.cells).flatten().flatten()
    }
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Grid {
    pub title: String,
    pub rows: GridAxis,
    pub columns: GridAxis,
    /// By row, then by column; `None` is left blank.
    pub cells: Vec<Vec<Option<Cell>>>,
}

/// The rows or the columns of a grid.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct GridAxis {
    /// The name of the parameter that varies along this axis.
    pub key: String,
    pub labels: Vec<String>,
    pub margin_title: String,
    /// The margin's text for each label; empty if there is no margin.
    pub margin: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Cell {
    /// The value that determines the cell's shade.
    pub value: Option<f64>,
    pub interval: Option<(f64, f64)>,
    pub is_approximate: bool,
    /// The failure rate that must accompany a latency, for the exported data.
    pub marked_failure_rate: Option<f64>,
    pub text: String,
    /// The formatted interval, shown on a second line. If it is empty, a grid shows the interval as an error bar.
    pub detail: String,
    /// Whether the cell lies beyond the heavy line that divides the grid, as where quorums overlap.
    pub is_past_boundary: bool,
    /// The setting of a sweep that the cell shows. On a page, a click selects that setting.
    pub setting: u64,
}
