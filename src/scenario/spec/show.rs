//! What a scenario says of its own table and figures (`docs/reference/show.md`).

use super::super::containers::OneOrMany;
use super::super::decode::object;
use super::super::names::Name;
use super::distribution::FileRef;
use super::expect::{Scalar, Where};

object! {
    /// The numbers and figures that the scenario is about.
    pub struct Show {
        /// The columns of the table, like `"get.latency.p99 in before"`.
        metrics: Vec<String> = [],
        /// The figures that lead the report.
        figures: Vec<ShowFigure> = [],
        /// `LABEL=STYLE` for each label that has its own colour, mark or dashes in all figures, like `"hedged=green,square"`.
        style: Option<OneOrMany<String>>,
        /// The `width` of each of the `figures` that gives none.
        width: Option<String>,
        /// The `height` of each that gives none, except tables.
        height: Option<String>,
        /// The `font_size` of each that gives none.
        font_size: Option<String>,
        /// Whether those that do not say leave title and notes to a caption.
        no_title: Option<bool>,
        /// Whether those that do not say keep their text as text.
        text: Option<bool>,
        /// The `format` of each that gives none, except tables.
        format: Option<String>,
    }
}

object! {
    /// A figure. Its fields are the options of `plot`.
    pub struct ShowFigure {
        /// The stem of its files.
        name: Option<Name>,
        /// A built-in figure, instead of `y`.
        figure: Option<String>,
        /// The numbers on the vertical axis. Those with the same unit share a panel.
        y: Option<OneOrMany<String>>,
        /// An axis, a number, `time`, `region`, `client`, `node` or `window`. Default: the axis with the most values.
        x: Option<String>,
        /// A line for each value of this axis, or for each `region`, `client`, `node` or `window`.
        by: Option<String>,
        /// Only what was measured in this window.
        window: Option<Name>,
        /// Only the settings with these values.
        where_ "where": Option<Where>,
        /// The percentile of a built-in figure: 50, 99 or 99.9.
        percentile: Option<Scalar>,
        /// `OLD=NEW` for each label to replace.
        rename: Option<OneOrMany<String>>,
        /// The scale of the horizontal axis, its limits, or both, like `"linear,0..50"`.
        x_axis: Option<String>,
        /// The scale or limits of the vertical axis, like `"log"`.
        y_axis: Option<String>,
        /// Whether marks are medians of the runs, whatever the kind of their metric.
        medians: Option<bool>,
        /// Whether a distribution is drawn as its tail, and not as its CDF.
        tail: Option<bool>,
        /// `bars`, `heatmap` or `table`. Default: marks and lines.
        kind: Option<String>,
        /// Each number is divided by that of the setting with these values.
        baseline: Option<Where>,
        /// Tables of points to draw as curves.
        reference: Option<OneOrMany<FileRef>>,
        /// The width on paper, like `"84mm"`.
        width: Option<String>,
        /// The height on paper.
        height: Option<String>,
        /// The size of the smallest text, like `"8pt"`.
        font_size: Option<String>,
        /// Whether title and notes are left to a caption.
        no_title: Option<bool>,
        /// Whether an SVG file keeps its text as text.
        text: Option<bool>,
        /// `svg`, `png`, `both`, `pdf` or `csv`, and for a table also `markdown` or `latex`.
        format: Option<String>,
    }
}

impl Show {
    /// A figure with what it leaves open taken from here. A table has formats of its own, and the height of its rows.
    pub(crate) fn completed(&self, figure: &ShowFigure, is_table: bool) -> ShowFigure {
        let written = figure.clone();
        let of_drawing = |default: &Option<String>| if !is_table { default.clone() } else { None };
        ShowFigure {
            width: written.width.or(self.width.clone()),
            height: written.height.or(of_drawing(&self.height)),
            font_size: written.font_size.or(self.font_size.clone()),
            no_title: written.no_title.or(self.no_title),
            text: written.text.or(self.text),
            format: written.format.or(of_drawing(&self.format)),
            ..written
        }
    }
}
