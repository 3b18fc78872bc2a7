//! The `show` section: a scenario's own table and figures (see `docs/reference/show.md`).

use super::super::decode::object;
use super::distribution::FileRef;
use super::expect::{Scalar, Where};
use crate::values::containers::OneOrMany;
use crate::values::names::Name;

object! {
    /// The metrics and figures to present in the results.
    pub struct Show {
        /// The columns of the table, like `"get.latency.p99 in before"`.
        metrics: Vec<String> = [],
        /// The figures at the top of the report.
        figures: Vec<ShowFigure> = [],
        /// `LABEL=STYLE` rules that set a label's colour, marker or dash pattern in all figures, like
        /// `"hedged=green,square"`.
        style: Option<OneOrMany<String>>,
        /// The default `width` of the `figures`.
        width: Option<String>,
        /// The default `height` of the figures, except tables.
        height: Option<String>,
        /// The default `font_size` of the figures.
        font_size: Option<String>,
        /// Whether figures omit their title and notes by default, leaving them to a caption.
        no_title: Option<bool>,
        /// Whether figures keep their text as text by default.
        text: Option<bool>,
        /// The default `format` of the figures, except tables.
        format: Option<String>,
    }
}

object! {
    /// A figure. Its fields are the options of `plot`.
    pub struct ShowFigure {
        /// The stem of the figure's file names.
        name: Option<Name>,
        /// A built-in figure, instead of `y`.
        figure: Option<String>,
        /// The metrics on the vertical axis. Metrics with the same unit share a panel.
        y: Option<OneOrMany<String>>,
        /// A sweep axis, a metric, `time`, `region`, `client`, `node` or `window`. Default: the axis with the most
        /// values.
        x: Option<String>,
        /// Draws a line for each value of this axis, or for each `region`, `client`, `node` or `window`.
        by: Option<String>,
        /// Uses only measurements from this window.
        window: Option<Name>,
        /// Uses only the settings with these values.
        where_ "where": Option<Where>,
        /// The percentile of a built-in figure: 50, 99 or 99.9.
        percentile: Option<Scalar>,
        /// `OLD=NEW` for each label to replace.
        rename: Option<OneOrMany<String>>,
        /// The scale of the horizontal axis, its limits, or both, like `"linear,0..50"`.
        x_axis: Option<String>,
        /// The scale or limits of the vertical axis, like `"log"`.
        y_axis: Option<String>,
        /// Whether points are medians over the runs, regardless of the kind of metric.
        medians: Option<bool>,
        /// Whether a table of a sweep omits its intervals.
        no_intervals: Option<bool>,
        /// Whether a distribution is drawn as its tail rather than as its CDF.
        tail: Option<bool>,
        /// `bars`, `heatmap` or `table`. Default: markers and lines.
        kind: Option<String>,
        /// Divides each value by that of the setting with these axis values.
        baseline: Option<Where>,
        /// Tables of points to draw as curves.
        reference: Option<OneOrMany<FileRef>>,
        /// The printed width, like `"84mm"`.
        width: Option<String>,
        /// The printed height.
        height: Option<String>,
        /// The size of the smallest text, like `"8pt"`.
        font_size: Option<String>,
        /// Whether the title and notes are omitted, leaving them to a caption.
        no_title: Option<bool>,
        /// Whether an SVG file keeps its text as text.
        text: Option<bool>,
        /// `svg`, `png`, `both`, `pdf` or `csv`, and for a table also `markdown` or `latex`.
        format: Option<String>,
    }
}

impl Show {
    /// Returns `figure` with its unset fields filled in from the section's defaults. Tables inherit neither `format`
    /// nor `height`, because they have their own formats and their rows determine their height.
    pub(crate) fn apply_defaults(&self, figure: &ShowFigure, is_table: bool) -> ShowFigure {
        let explicit = figure.clone();
        let unless_table = |default: &Option<String>| if !is_table { default.clone() } else { None };
        ShowFigure {
            width: explicit.width.or(self.width.clone()),
            height: explicit.height.or(unless_table(&self.height)),
            font_size: explicit.font_size.or(self.font_size.clone()),
            no_title: explicit.no_title.or(self.no_title),
            text: explicit.text.or(self.text),
            format: explicit.format.or(unless_table(&self.format)),
            ..explicit
        }
    }
}
