//! The data model of a chart, independent of layout and output format.
//!
//! Files and HTML pages render it in the same way.

#![allow(missing_docs, reason = "the field and variant names are self-explanatory")]

/// A chart of vertically stacked panels that share the horizontal axis.
#[derive(Clone, PartialEq, Debug)]
pub struct Figure {
    /// The stem of the figure's file names, such as `trade-off`.
    pub name: String,
    /// The heading, which says what the figure shows.
    pub title: String,
    /// The subtitle: the scenario, the number of seeds, and the meaning of the intervals.
    pub about: String,
    /// The horizontal axis of all panels.
    pub x: Axis,
    /// The panels from top to bottom; at least one.
    pub panels: Vec<Panel>,
    /// The shaded intervals of the horizontal axis, which mark faults.
    pub shades: Vec<Shade>,
    /// The notes below the figure, such as what was left out and why.
    pub notes: Vec<String>,
}

/// A set of series that share a vertical axis.
#[derive(Clone, PartialEq, Debug)]
pub struct Panel {
    /// The heading above the panel; empty if the figure has only one panel.
    pub title: String,
    pub y: Axis,
    /// Drawn in order, the last on top.
    pub series: Vec<Series>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Axis {
    /// The quantity with its unit, such as `P99.9 of gets (ms)`.
    pub label: String,
    /// How values are mapped to positions.
    pub scale: Scale,
    /// How values are written.
    pub form: NumberFormat,
    /// The lower limit; by default the smallest value.
    pub least: Option<f64>,
    /// The upper limit; by default the largest value.
    pub most: Option<f64>,
}

/// How values are mapped to positions.
#[derive(Clone, PartialEq, Debug)]
pub enum Scale {
    Linear,
    /// A logarithmic scale. Zeros are drawn at a separate position labelled `0`, before a break in the axis.
    Log,
    /// A categorical scale: the values 0, 1, 2 … stand for these names, from the left or from the top.
    Names(Vec<String>),
}

/// The number format of an axis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NumberFormat {
    Plain,
    /// A duration in milliseconds. An axis of long durations is drawn in seconds.
    Milliseconds,
    /// A fraction as a percentage.
    Percent,
}

/// A set of points drawn in one style.
#[derive(Clone, PartialEq, Debug)]
pub struct Series {
    /// The label of the series. Series of one colour may share a name, which is then written once.
    pub name: String,
    /// The index into the palette (Okabe and Ito 2008), modulo its length. It also selects the marker shape and dash
    /// pattern, so that the figure is readable without colour.
    pub color: usize,
    /// Whether the series is drawn paler than others, as dominated settings are.
    pub pale: bool,
    /// How the series is drawn.
    pub mark: SeriesStyle,
    /// The points, in the order of drawing.
    pub points: Vec<Point>,
}

/// How a series is drawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SeriesStyle {
    /// A line through the points. Their intervals form a band, unless the points are different settings.
    Line,
    /// A step line: each value holds until the next point.
    Step,
    /// A dot for each point, with bars for intervals.
    Dots,
    /// A bar from zero for each point. Bars are horizontal if the vertical axis is categorical.
    Bars,
    /// A dashed line behind the others: a frontier, a bound, a published curve.
    Dashed,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Point {
    /// The horizontal coordinate. A point with an infinite coordinate is drawn as an arrow at the edge.
    pub x: f64,
    /// The vertical coordinate; NaN interrupts a line.
    pub y: f64,
    /// Interval along the horizontal axis.
    pub x_interval: Option<(f64, f64)>,
    /// Interval along the vertical axis.
    pub y_interval: Option<(f64, f64)>,
    /// Whether `x_interval` is approximate.
    pub is_x_approximate: bool,
    /// Whether `y_interval` is approximate.
    pub is_y_approximate: bool,
    /// The failure rate that must accompany a latency. Exported with the data; the figure shows it in its own way.
    pub marked_failure_rate: Option<f64>,
    pub label: Option<String>,
    /// The setting of a sweep that the point shows. On a page, a click selects that setting.
    pub setting: Option<u64>,
}

impl Point {
    pub(crate) fn is_finite(&self) -> bool {
        self.x.is_finite() && self.y.is_finite()
    }

    /// Returns the range that a horizontal axis needs for this point.
    pub(crate) fn x_extent(&self, scale: &Scale) -> (f64, f64) {
        extent(self.x, self.x_interval, self.is_x_approximate, scale)
    }

    /// Returns the range that a vertical axis needs for this point.
    pub fn y_extent(&self, scale: &Scale) -> (f64, f64) {
        extent(self.y, self.y_interval, self.is_y_approximate, scale)
    }
}

/// Returns the range that an axis needs for a value and its interval. An unbounded interval gets room for its arrow. An
/// approximate end counts only up to a multiple of the value, because with few seeds it may dwarf all points.
fn extent(value: f64, interval: Option<(f64, f64)>, is_approximate: bool, scale: &Scale) -> (f64, f64) {
    let (arrow_factor, max_approximate_factor) = if *scale == Scale::Log { (2.0, 10.0) } else { (1.25, 3.0) };
    match interval {
        None => (value, value),
        Some((low, f64::INFINITY)) => (low, arrow_factor * value),
        Some((low, high)) if is_approximate => (low, high.min(max_approximate_factor * value)),
        Some(ends) => ends,
    }
}

/// A shaded interval of the horizontal axis.
#[derive(Clone, PartialEq, Debug)]
pub struct Shade {
    pub from: f64,
    pub to: f64,
    pub label: String,
}

/// Returns the corners of a step line through the points, on which each value holds until the next point.
pub(crate) fn stairs(points: &[(f64, f64)]) -> Vec<(f64, f64)> {
    let steps = points.windows(2).flat_map(|pair| [pair[0], (pair[1].0, pair[0].1)]);
    steps.chain(points.last().copied()).collect()
}
/// Returns the vertices of a line. A point with a horizontal interval becomes a flat segment across that interval.
pub(crate) fn line_vertices<'a>(points: impl Iterator<Item = &'a Point>) -> Vec<Point> {
    let vertices = |point: &'a Point| {
        point
            .x_interval
            .map_or(vec![point.x], |(from, to)| vec![from, to])
            .into_iter()
            .map(|x| Point { x, ..point.clone() })
    };
    points.flat_map(vertices).collect()
}
