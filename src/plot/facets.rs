//! A grid of panels that share a vertical axis. Lines are labelled directly, and zeros are drawn in zero bands:
//! separate strips below the axis.

#![allow(missing_docs, reason = "the field and variant names are self-explanatory")]

mod labels;
mod layout;
mod lines;
mod panel;

pub(crate) use layout::paint;

use std::borrow::Cow;

use crate::figure::{Axis, Point};
use crate::legend::{LegendEntry, LegendSymbol};
use crate::line_labels::has_overlapping_ends;

#[derive(Clone, PartialEq, Debug)]
pub struct Facets {
    /// The stem of the figure's file names.
    pub name: String,
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    /// The horizontal axes. Panels with the same axis share a scale.
    pub x: Vec<Axis>,
    pub y: Axis,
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
#[non_exhaustive]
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
    /// The index of the line's [`Style`](crate::Style), or of the dash pattern for a reference curve.
    pub style: usize,
    pub kind: LineKind,
    pub dots: Vec<Dot>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LineKind {
    /// Markers with error bars, connected by a line.
    ConnectedMarkers,
    /// Markers with error bars and no connecting line.
    Markers,
    /// A line with a band for its intervals.
    Band,
    /// Crosses, which the legend explains.
    Crosses,
    /// A thin line, which the legend explains.
    Reference,
    /// A line with its own dashes and a band. A point without a value interrupts it.
    Series,
    /// A dashed line across the panel, through a dot that has only one coordinate.
    Limit,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Dot {
    /// The point. Its label is drawn only if the point is nearer to another guide than to its own.
    pub point: Point,
    pub is_hollow: bool,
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

    /// Returns one legend entry per distinct line name and style.
    fn line_legend_entries(&self) -> Vec<LegendEntry> {
        let mut entries = Vec::new();
        for entry in self
            .panels()
            .flat_map(Facet::named_lines)
            .map(|line| LegendSymbol::Series(line.style).with_label(&line.name))
        {
            if !entries.contains(&entry) {
                entries.push(entry);
            }
        }
        entries
    }

    /// Returns whether several lines are already in the legend, or one line ends on another. Figures with zero bands
    /// are exempt from the latter, because a band has room for labels beside their lines.
    pub(crate) fn needs_legend(&self) -> bool {
        match self.label_placement {
            LabelPlacement::Legend => self.line_legend_entries().len() > 1,
            LabelPlacement::End => {
                self.zero_bands.is_empty() && self.panels().any(|panel| self.has_ambiguous_line_ends(panel))
            }
            LabelPlacement::Start | LabelPlacement::AlongLine | LabelPlacement::Beside => false,
        }
    }

    fn has_ambiguous_line_ends(&self, panel: &Facet) -> bool {
        let lines = panel.named_lines().map(|line| (&line.name[..], line.dots.iter().map(|dot| &dot.point).collect()));
        has_overlapping_ends([&self.x[panel.x_axis_index], &self.y], &Vec::from_iter(lines))
    }

    /// Returns the figure with a legend in place of the names at the ends of its lines.
    pub(crate) fn with_legend(&self) -> Cow<'_, Facets> {
        if self.label_placement != LabelPlacement::End || self.line_legend_entries().len() < 2 {
            return Cow::Borrowed(self);
        }
        Cow::Owned(Facets {
            label_placement: LabelPlacement::Legend,
            legend: [self.line_legend_entries(), self.legend.clone()].concat(),
            ..self.clone()
        })
    }

    /// Swaps rows and columns, if all rows have a title and the same panels, and if that leaves fewer rows.
    pub(crate) fn transposed(&self) -> Option<Facets> {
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
