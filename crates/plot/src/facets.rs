//! The model of line and bar charts: panels in a grid or in a stack. A [`Figure`](crate::figure::Figure) is converted
//! to a stack before it is drawn.
//!
//! Lines are labelled directly where possible, and zeros may be drawn in zero bands: separate strips below the axis.

#![allow(missing_docs, reason = "the field and variant names are self-explanatory")]

mod axes;
mod bars;
mod convert;
mod downsample;
mod intervals;
mod labels;
mod layout;
mod line_labels;
mod lines;
mod mappings;
mod own_axes;
mod page;
mod panel;
mod placed;

use std::collections::BTreeSet;

pub(crate) use intervals::key;
pub(crate) use layout::{paint, prepare};

use crate::canvas::Color;
use crate::figure::{Axis, Point, Scale};
use crate::legend::LegendEntry;
use crate::style::Style;

#[derive(Clone, PartialEq, Debug)]
pub struct Facets {
    /// The stem of the figure's file names.
    pub name: String,
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    /// The horizontal axes. Panels with the same axis share a scale.
    pub x: Vec<Axis>,
    /// The vertical axes. Panels that are side by side must have the same one, unless `has_axis_per_panel` is set.
    pub y: Vec<Axis>,
    /// Whether the panels form one column above a single horizontal axis, instead of a grid. The labels of the vertical
    /// axes then follow the row titles, points and shades are labelled, and a page can zoom into the panels.
    pub is_stacked: bool,
    /// Whether each panel of a grid has its own ticks, and the label of its vertical axis as its heading.
    pub has_axis_per_panel: bool,
    /// The rows of panels. A row that is too wide for the sheet is wrapped, and rows without titles are joined on a
    /// wide sheet.
    pub rows: Vec<PanelRow>,
    /// The labels of the zero bands below the vertical axis, from the top. An empty band is not drawn.
    pub zero_bands: Vec<String>,
    pub label_placement: LabelPlacement,
    pub legend: Vec<LegendEntry>,
    pub notes: Vec<String>,
}

/// The position of a line's label.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LabelPlacement {
    /// Before the line's first point.
    Start,
    /// After the line's last point.
    End,
    /// At any free position along the line.
    AlongLine,
    /// In the legend, for lines that may overlap.
    Legend,
    /// Beside the line's only point.
    Beside,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct PanelRow {
    pub title: String,
    pub panels: Vec<Facet>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Facet {
    pub title: String,
    /// The index of the panel's horizontal axis.
    pub x_axis_index: usize,
    /// The index of the panel's vertical axis.
    pub y_axis_index: usize,
    pub guides: Vec<Guide>,
    pub lines: Vec<Line>,
    /// Texts that are shown on a zero band instead of markers, each with the index of its zero band.
    pub annotations: Vec<(usize, String)>,
    pub shades: Vec<crate::figure::Shade>,
}

/// A vertical line with a label above the panel.
#[derive(Clone, PartialEq, Debug)]
pub struct Guide {
    /// The position; infinite for an off-axis guide, whose dots are drawn on it regardless of their own `x`.
    pub x: f64,
    pub label: String,
    /// The text that replaces the tick below an off-axis guide, one word per line.
    pub tick_label: String,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Line {
    pub name: String,
    /// The index of the line's [`Style`], or of the dash pattern for a reference curve.
    pub style: usize,
    pub is_pale: bool,
    pub kind: LineKind,
    pub dots: Vec<Dot>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LineKind {
    /// Markers with error bars, connected by a line.
    ConnectedMarkers,
    /// Markers with error bars and no connecting line.
    Markers,
    /// A line with a band for its intervals. A point without a value interrupts it.
    Band,
    /// Crosses, which the legend explains.
    Crosses,
    /// A thin line, which the legend explains.
    Reference,
    /// A line with its own dashes. A point without a value interrupts it.
    Series,
    /// A series with a marker at each point.
    MarkedSeries,
    /// A series on which each value holds until the next point.
    Step,
    /// A thin dashed series, such as a bound.
    Dashed,
    /// A bar from zero for each dot. Bars are horizontal if the vertical axis is categorical.
    Bars,
    /// A dashed line across the panel, through a dot that has only one coordinate.
    Limit,
}

impl LineKind {
    /// Returns whether this is [`LineKind::Series`] or one of its variations.
    pub(crate) fn is_series(self) -> bool {
        matches!(self, LineKind::Series | LineKind::MarkedSeries | LineKind::Step | LineKind::Dashed)
    }
}

impl Line {
    pub(crate) fn color(&self) -> Color {
        Style::from_index(self.style).faded_color(self.is_pale)
    }
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Dot {
    /// The point. In a grid, its label is drawn only if the point is nearer to another guide than to its own.
    pub point: Point,
    pub is_hollow: bool,
    /// Whether the marker is struck through.
    pub is_struck: bool,
    /// The index of the zero band that the dot lies on, if its value is zero.
    pub zero_band: Option<usize>,
    /// The index of the guide that the dot belongs to.
    pub guide: Option<usize>,
}

impl From<Point> for Dot {
    fn from(point: Point) -> Dot {
        Dot { point, ..Dot::default() }
    }
}

impl Facets {
    pub fn panels(&self) -> impl Iterator<Item = &Facet> {
        self.rows.iter().flat_map(|row| &row.panels)
    }

    /// Returns whether an arrow stands for a dot's infinite value. A grid has guides instead of horizontal arrows.
    fn has_arrow_for(&self, dot: &Dot) -> bool {
        dot.point.y.is_infinite() || self.is_stacked && dot.point.x.is_infinite()
    }

    /// Swaps rows and columns, if all rows have a title and the same panels, and if that leaves fewer rows.
    fn transposed(&self) -> Option<Facets> {
        let first = &self.rows.first()?.panels;
        let titles = || first.iter().map(|panel| &panel.title);
        let is_regular =
            |row: &PanelRow| !row.title.is_empty() && row.panels.iter().map(|panel| &panel.title).eq(titles());
        if first.len() >= self.rows.len() || !self.rows.iter().all(is_regular) {
            return None;
        }

        let mut rows = vec![PanelRow::default(); first.len()];
        for old_row in &self.rows {
            for (new_row, panel) in rows.iter_mut().zip(&old_row.panels) {
                new_row.panels.push(Facet { title: format!("{}, {}", old_row.title, panel.title), ..panel.clone() });
            }
        }
        Some(Facets { rows, ..self.clone() })
    }

    pub fn panels_mut(&mut self) -> impl Iterator<Item = &mut Facet> {
        self.rows.iter_mut().flat_map(|row| &mut row.panels)
    }
}

impl Facet {
    pub fn dots(&self) -> impl Iterator<Item = &Dot> {
        self.lines.iter().flat_map(|line| &line.dots)
    }

    fn named_lines(&self) -> impl Iterator<Item = &Line> {
        let is_named = |line: &&Line| !matches!(line.kind, LineKind::Crosses | LineKind::Reference | LineKind::Limit);
        self.lines.iter().filter(is_named).filter(|line| !line.name.is_empty())
    }
}

/// Returns whether each line is a single bar labelled by the axis, and so needs neither a legend nor grouping.
fn are_labeled_by_axis(panel: &Facet, x: &Axis) -> bool {
    let Scale::Names(names) = &x.scale else { return false };
    let mut categories = BTreeSet::new();
    for line in panel.lines.iter().filter(|line| line.kind == LineKind::Bars) {
        let [dot] = &line.dots[..] else { return false };
        let category = dot.point.x as usize;
        let is_named = names.get(category).is_some_and(|name| line.name.ends_with(name));
        if !is_named || !categories.insert(category) {
            return false;
        }
    }
    !categories.is_empty()
}
