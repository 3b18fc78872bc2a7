//! Decides whether the lines of a chart are labelled at their ends or in a legend.

use std::collections::BTreeSet;

use super::{Facet, Facets, LabelPlacement, Line, are_labeled_by_axis};
use crate::axis::{AxisMapping, AxisPadding};
use crate::figure::Axis;
use crate::font::{SMALL, truncate};
use crate::legend::{LegendEntry, LegendSymbol};
use crate::sheet::Sheet;

/// Lines are indistinguishable within this fraction of a panel's height, and line ends within `NEAR_X` of its width.
const NEAR_Y: f64 = 0.03;
const NEAR_X: f64 = 0.05;
/// The maximum width of a line's label, as a fraction of the figure width.
const LABEL_WIDTH_FRACTION: f64 = 0.25;

/// Shortens the name of a line for a figure of width `figure_width`.
pub(super) fn truncate_line_name(name: &str, figure_width: f64) -> String {
    truncate(name, SMALL, LABEL_WIDTH_FRACTION * figure_width)
}

impl Facets {
    /// Returns the lines of a panel that may be labelled at their ends. The markers and bars of a stack have no end.
    pub(crate) fn end_labeled_lines<'a>(&self, panel: &'a Facet) -> impl Iterator<Item = &'a Line> {
        panel.named_lines().filter(|line| !self.is_stacked || line.kind.is_series())
    }

    /// Returns whether a legend can name the lines: there are several, and in a stack each has a style of its own.
    fn can_use_legend(&self) -> bool {
        let lines = self.panels().flat_map(|panel| self.end_labeled_lines(panel));
        let entries: BTreeSet<_> = lines.map(|line| (&line.name, line.style)).collect();
        let names: BTreeSet<_> = entries.iter().map(|(name, _)| name).collect();
        let styles: BTreeSet<_> = entries.iter().map(|(_, style)| style).collect();
        entries.len() > 1 && (!self.is_stacked || names.len() == entries.len() && styles.len() == entries.len())
    }

    /// Returns whether several lines are already in the legend, or their end labels would be ambiguous. Figures with
    /// zero bands are exempt from the latter, because a band has room for labels beside their lines.
    pub(crate) fn needs_legend(&self, sheet: &Sheet) -> bool {
        match self.label_placement {
            LabelPlacement::Legend => self.can_use_legend(),
            LabelPlacement::End => {
                self.zero_bands.is_empty()
                    && self.can_use_legend()
                    && self.panels().any(|panel| self.has_ambiguous_labels(panel, sheet.width / sheet.scale()))
            }
            LabelPlacement::Start | LabelPlacement::AlongLine | LabelPlacement::Beside => false,
        }
    }

    /// Returns whether a line ends on one with another name, a stack would truncate one of several names, or a leader
    /// line would seem to extend a horizontal error bar.
    fn has_ambiguous_labels(&self, panel: &Facet, figure_width: f64) -> bool {
        let lines: Vec<&Line> = self.end_labeled_lines(panel).collect();
        if lines.iter().any(|line| !line.kind.is_series() && line.dots.iter().any(|dot| dot.point.x_interval.is_some()))
        {
            return true;
        }
        let paths = normalized_paths(&self.x[panel.x_axis_index], &self.y[panel.y_axis_index], &lines);
        lines.iter().zip(&paths).any(|(line, path)| {
            let is_truncated = self.is_stacked && truncate_line_name(&line.name, figure_width) != line.name;
            let mut others = lines.iter().zip(&paths).filter(|(other, _)| other.name != line.name);
            others.any(|(_, other_path)| is_truncated || ends_on(path, other_path))
        })
    }

    /// Replaces the names at the ends of the lines with a legend, if that can tell them apart.
    pub(crate) fn use_legend(&mut self) {
        if self.label_placement != LabelPlacement::End || !self.can_use_legend() {
            return;
        }
        self.label_placement = LabelPlacement::Legend;
        self.legend.retain(|entry| !matches!(entry.symbol, LegendSymbol::Sample { .. }));
        self.legend.splice(..0, self.line_legend_entries());
    }

    /// Returns an entry for each distinct line that is labelled neither at its end nor by the axis.
    pub(crate) fn line_legend_entries(&self) -> Vec<LegendEntry> {
        let panels = self.panels().filter(|panel| !are_labeled_by_axis(panel, &self.x[panel.x_axis_index]));
        let mut listed: Vec<&Line> = Vec::new();
        for line in panels.flat_map(Facet::named_lines) {
            if line.kind.is_series() && self.label_placement == LabelPlacement::End {
                continue;
            }
            match listed.iter_mut().find(|other| other.name == line.name && other.style == line.style) {
                // If a pale and a normal line share a name, the legend shows the normal one.
                Some(other) if other.is_pale && !line.is_pale => *other = line,
                Some(_) => {}
                None => listed.push(line),
            }
        }
        let symbol = |line: &Line| LegendSymbol::Sample { kind: line.kind, style: line.style, is_pale: line.is_pale };
        listed.into_iter().map(|line| symbol(line).with_label(&line.name)).collect()
    }
}

/// Returns the visible points of each line, as fractions of the panel's width and height.
fn normalized_paths(x: &Axis, y: &Axis, lines: &[&Line]) -> Vec<Vec<(f64, f64)>> {
    let mut paths: Vec<Vec<(f64, f64)>> = Vec::new();
    for line in lines {
        let points = line.dots.iter().map(|dot| (dot.point.x, dot.point.y));
        paths.push(points.filter(|point| is_within(x, point.0) && is_within(y, point.1)).collect());
    }
    let (x_values, y_values): (Vec<f64>, Vec<f64>) = paths.iter().flatten().copied().unzip();
    let mapping = |axis, values| {
        AxisMapping::new(axis, values, 0.0, 1_000.0, AxisPadding { zero_band: 100.0, ..AxisPadding::default() })
    };
    let x_mapping = mapping(x, &x_values);
    let y_mapping = mapping(y, &y_values);
    for (x, y) in paths.iter_mut().flatten() {
        *x = x_mapping.to_pixel(*x) / 1e3;
        *y = y_mapping.to_pixel(*y) / 1e3;
    }
    paths
}

fn is_within(axis: &Axis, value: f64) -> bool {
    value.is_finite() && axis.least.is_none_or(|least| value >= least) && axis.most.is_none_or(|most| value <= most)
}

/// Returns whether a line ends where another passes or ends.
fn ends_on(path: &[(f64, f64)], other: &[(f64, f64)]) -> bool {
    let Some(&(x, y)) = path.last() else { return false };
    let is_near = |height: f64| (height - y).abs() < NEAR_Y;
    let passes = |pair: &[(f64, f64)]| {
        let [(left, from), (right, to)] = [pair[0], pair[1]];
        left <= x && x < right && is_near(from + (to - from) * (x - left) / (right - left))
    };
    other.windows(2).any(passes) || other.last().is_some_and(|end| (end.0 - x).abs() < NEAR_X && is_near(end.1))
}
