//! Decides whether the lines of a chart are labelled at their ends or in a legend.

use crate::axis::{AxisMapping, AxisPadding};
use crate::figure::{Axis, Figure, Panel, Point, Series, SeriesStyle};
use crate::font::{SMALL, fitting};

/// Lines are indistinguishable within this fraction of a panel's height, and line ends within `NEAR_X` of its width.
const NEAR_Y: f64 = 0.03;
const NEAR_X: f64 = 0.05;
/// The maximum width of a line's label, as a fraction of the figure width.
const LABEL_WIDTH_FRACTION: f64 = 0.25;

/// Returns whether a series is a line, which is usually named beside its end rather than above the panels.
pub fn is_line(series: &Series) -> bool {
    matches!(series.mark, SeriesStyle::Line | SeriesStyle::Step | SeriesStyle::Dashed)
}

/// Shortens the name of a line for a figure of width `figure_width`.
pub fn truncate_line_name(name: &str, figure_width: f64) -> String {
    fitting(name, SMALL, LABEL_WIDTH_FRACTION * figure_width)
}

fn named_lines(panel: &Panel) -> impl Iterator<Item = &Series> + Clone {
    panel.series.iter().filter(|series| is_line(series) && !series.name.is_empty())
}

/// Returns whether a legend can name the lines: there are several names, and each has a style of its own.
pub(crate) fn can_use_legend(figure: &Figure) -> bool {
    let all_lines = || figure.panels.iter().flat_map(named_lines);
    all_lines().any(|line| all_lines().any(|other| line.name != other.name))
        && all_lines().all(|line| all_lines().all(|other| (line.color == other.color) == (line.name == other.name)))
}

/// Returns whether a legend is clearer than end labels, because a label would be truncated or one line ends on another.
pub(crate) fn needs_legend(figure: &Figure, figure_width: f64) -> bool {
    let is_ambiguous = |panel: &Panel| {
        let is_truncated = |line: &Series| {
            truncate_line_name(&line.name, figure_width) != line.name
                && named_lines(panel).any(|other| other.name != line.name)
        };
        let lines: Vec<_> = named_lines(panel).map(|line| (&line.name[..], Vec::from_iter(&line.points))).collect();
        named_lines(panel).any(is_truncated) || has_overlapping_ends([&figure.x, &panel.y], &lines)
    };
    can_use_legend(figure) && figure.panels.iter().any(is_ambiguous)
}

/// Returns whether any of the named lines ends on a line with a different name.
pub(crate) fn has_overlapping_ends(axes: [&Axis; 2], lines: &[(&str, Vec<&Point>)]) -> bool {
    let paths: Vec<_> = lines.iter().map(|(name, _)| name).zip(normalized_paths(axes, lines)).collect();
    paths.iter().any(|(name, path)| paths.iter().any(|(other, other_path)| name != other && ends_on(path, other_path)))
}

/// Returns the visible points of each line, as fractions of the panel's width and height.
fn normalized_paths([x, y]: [&Axis; 2], lines: &[(&str, Vec<&Point>)]) -> Vec<Vec<(f64, f64)>> {
    let mut paths: Vec<Vec<(f64, f64)>> = Vec::new();
    for (_, points) in lines {
        let visible = points.iter().filter(|point| is_within(x, point.x) && is_within(y, point.y));
        paths.push(visible.map(|point| (point.x, point.y)).collect());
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
