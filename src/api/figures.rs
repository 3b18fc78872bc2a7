//! Figures and the HTML report of results.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Error, Results};
use crate::plot::table::Table;
use crate::plot::{Caption, Drawing, RenderOptions};
use crate::results::summary::SettingOfSweep;
use crate::scenario::show::layout;
pub use crate::scenario::show::layout::Layout;
use crate::view::figures::{self};
use crate::view::page::page_of;
use crate::view::table_files;

/// The font sizes that are tried in turn if a figure does not fit a slide at the default size.
const SMALLER_SLIDE_FONTS_PT: [f64; 2] = [11.0, 10.0];

/// A figure of results.
#[derive(Clone, Debug)]
pub struct Figure {
    pub(super) drawing: Drawing,
    /// The settings of the sweep that the figure shows; empty for other figures.
    pub(super) settings: Arc<[SettingOfSweep]>,
    /// The size that `show` gives it. The layout that it is drawn with takes precedence.
    pub(super) layout: Layout,
    /// The format that `show` gives it.
    pub(super) format: Option<String>,
    /// The drawings of its set, which all have a legend if one of them needs it; each with the size that `show` gives it.
    pub(super) set: Arc<[(Drawing, Layout)]>,
    /// The labels of unnamed faults. Before 0.14 they were labelled like `step-0`, which rename rules may still use.
    pub(super) step_labels: BTreeMap<String, String>,
}

/// The settings and the latencies that the figures of a sweep show.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct FigureScope {
    /// A filter of (axis, value) pairs. A setting is drawn if it has one of the values on each of the axes.
    pub only: Vec<(String, String)>,
    /// The latency percentile: `50`, `99` or `99.9`; by default the highest that the runs measure well.
    pub percentile: Option<String>,
    /// Only what was measured in this window. Built-in figures that cannot be narrowed are left out.
    pub window: Option<String>,
    /// Whether numbers are medians of the runs, whatever the kind of their metric. Harms and percentiles in the standard
    /// figures stay pooled.
    pub medians: bool,
    /// Whether a distribution is drawn as its tail, and not as its CDF.
    pub tail: bool,
    /// What splits a named figure of latencies into lines: an axis, `region`, `client` or `window`.
    pub by: Option<String>,
    /// How custom figures show their numbers: as `bars`, a `heatmap` or a `table`; by default as marks and lines. A table
    /// without numbers has those of the screen.
    pub kind: Option<String>,
    /// (axis, value) pairs. Each number of a custom figure is divided by that of the setting which has these values, and the
    /// same values on all other axes.
    pub baseline: Vec<(String, String)>,
}

/// Which figures to draw.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum FigureChoice {
    /// All figures that the results have data for.
    #[default]
    All,
    /// The figures with these names.
    Named(Vec<String>),
    /// A custom figure that plots one metric of a sweep.
    Metric {
        /// The metric on the vertical axis.
        y: String,
        /// The sweep axis, or the second metric, on the horizontal axis.
        x: String,
        /// A sweep axis whose values each get a line.
        by: Option<String>,
    },
    /// A custom figure for each of several numbers, or one for all over time. `x` and `by` also take `region`,
    /// `client` and `window`, and `x` takes `time`.
    Metrics {
        /// The metrics on the vertical axes.
        y: Vec<String>,
        /// The sweep axis or metric on the horizontal axes; by default the axis with the most values.
        x: Option<String>,
        /// A sweep axis whose values each get a line.
        by: Option<String>,
    },
}

impl Layout {
    /// Reads a length such as `84mm`, in pixels.
    pub fn length(text: &str) -> Result<f64, Error> {
        layout::length(text).map_err(Error::input)
    }
}

impl Figure {
    /// Wraps a drawing that does not belong to a sweep.
    pub(super) fn from_drawing(drawing: Drawing) -> Figure {
        Figure {
            drawing,
            settings: Arc::default(),
            layout: Layout::default(),
            format: None,
            set: Arc::default(),
            step_labels: BTreeMap::new(),
        }
    }

    /// The figure's name, such as `trade-off`.
    pub fn name(&self) -> &str {
        self.drawing.caption().name
    }

    /// The figure's title.
    pub fn title(&self) -> &str {
        self.drawing.caption().title
    }

    /// Title and notes as one paragraph.
    pub fn caption(&self) -> String {
        let Caption { title, subtitle: about, notes, .. } = self.drawing.caption();
        format!("{title}. {about} {}", notes.join(" "))
    }

    /// The name of each line with the number of its style, for tests.
    #[doc(hidden)]
    pub fn styles(&self) -> Vec<(String, usize)> {
        self.drawing.clone().styles_mut().into_iter().map(|(name, style)| (name.into(), *style)).collect()
    }

    /// The figure as an SVG file.
    pub fn svg(&self, layout: &Layout) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.drawing.svg(self.sheet(layout)?)).into_owned())
    }

    /// The figure as a PNG file, with twice the resolution.
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.png(self.sheet(layout)?))
    }

    /// The figure as a PDF file, with its font embedded.
    #[cfg(not(target_family = "wasm"))]
    pub fn pdf(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.pdf(self.sheet(layout)?))
    }

    /// The figure's data as CSV, with a row for each plotted point. A table keeps its own rows.
    pub fn csv(&self) -> Vec<u8> {
        let rows = self.table().map_or_else(|_| figures::table::rows(&self.drawing, &self.settings), table_files::rows);
        crate::results::tables::csv(rows)
    }

    /// A table as Markdown. Fails for any other figure.
    pub fn markdown(&self, layout: &Layout) -> Result<String, Error> {
        Ok(table_files::markdown(self.table()?, !layout.or(&self.layout).no_title))
    }

    /// A table as LaTeX, with the rules of the package booktabs. Without a title it is only a `tabular`. Fails for any other
    /// figure.
    pub fn latex(&self, layout: &Layout) -> Result<String, Error> {
        let Layout { no_title, width, .. } = layout.or(&self.layout);
        Ok(table_files::latex(self.table()?, !no_title, width))
    }

    pub(super) fn table(&self) -> Result<&Table, Error> {
        match &self.drawing {
            Drawing::Table(table) => Ok(table),
            _ => Err(Error::input(format!(
                "only a table is written as Markdown or LaTeX, and `{}` is a figure",
                self.name()
            ))),
        }
    }

    /// The page geometry of this figure. Fails if the figure needs more height than the layout allows.
    pub(super) fn sheet(&self, layout: &Layout) -> Result<RenderOptions, Error> {
        let error = match self.exact_sheet(layout) {
            Ok(presentation) => return Ok(presentation),
            Err(error) => error,
        };
        let asked = layout.or(&self.layout);
        if asked.font_size.is_some() || !asked.figure_sheet().is_ok_and(|sheet| sheet.is_slide()) {
            return Err(error);
        }
        let layouts = SMALLER_SLIDE_FONTS_PT.map(|points| Layout { font_size: Some(points * 96.0 / 72.0), ..*layout });
        layouts.iter().find_map(|smaller| self.exact_sheet(smaller).ok()).ok_or(error)
    }

    /// As [`Figure::sheet`], without reducing the font size.
    fn exact_sheet(&self, layout: &Layout) -> Result<RenderOptions, Error> {
        let needs_legend = |(drawing, shown_layout): &(Drawing, Layout)| {
            layout.or(shown_layout).figure_sheet().is_ok_and(|sheet| drawing.needs_legend(&sheet))
        };
        let sheet = layout.or(&self.layout).figure_sheet().map_err(Error::input)?;
        let presentation = RenderOptions { sheet, force_legend: self.set.iter().any(needs_legend) };
        match sheet.height.map(|height| (height, self.drawing.height(presentation))) {
            Some((height, least)) if least > height + 0.5 => {
                let field = if layout.height.is_some() { "--height" } else { "`height` in `show`" };
                Err(Error::input(format!("{field}: {} needs {}mm", self.name(), (least * 25.4 / 96.0).ceil())))
            }
            _ => Ok(presentation),
        }
    }
}

/// Makes figures a set with `others`, so that all name their lines in one way.
pub(super) fn unite(figures: &mut [Figure], others: &[Figure]) {
    let all = figures.iter().chain(others).map(|figure| (figure.drawing.clone(), figure.layout));
    let set: Arc<[(Drawing, Layout)]> = all.collect();
    for figure in figures.iter_mut() {
        figure.set = Arc::clone(&set);
    }
}

/// Lets the sets of figures know of the edits of their labels and axes.
#[cfg(not(target_family = "wasm"))]
pub(super) fn reunite(figures: &mut [Figure]) {
    let Some(set) = figures.first().map(|first| Arc::clone(&first.set)) else { return };
    let count = figures.iter().take_while(|figure| Arc::ptr_eq(&figure.set, &set) && !set.is_empty()).count();
    let unchosen = set.iter().skip(count);
    let unchosen =
        unchosen.map(|(drawing, layout)| Figure { layout: *layout, ..Figure::from_drawing(drawing.clone()) });
    unite(&mut figures[..count], &Vec::from_iter(unchosen));
}

impl Results {
    /// All figures that these results have data for.
    pub fn figures(&self) -> Result<Vec<Figure>, Error> {
        self.figures_with(&FigureChoice::All, &FigureScope::default())
    }

    /// The chosen figures that these results have data for. Those of the scenario's `show` come first.
    pub fn figures_with(&self, choice: &FigureChoice, scope: &FigureScope) -> Result<Vec<Figure>, Error> {
        Ok(self.chosen_figures(choice, scope, matches!(choice, FigureChoice::Named(_)))?.figures)
    }

    /// A self-contained HTML page with the figures, the tables and the scenario.
    pub fn report(&self) -> Result<String, Error> {
        self.report_beside(None)
    }

    /// The HTML [`report`](Results::report) with a link to the file of the [`playback`](Results::playback).
    pub fn report_beside(&self, playback: Option<&str>) -> Result<String, Error> {
        let chosen = self.chosen_figures(&FigureChoice::All, &FigureScope::default(), false)?;
        let mut leading: Vec<_> = chosen.figures.into_iter().map(|figure| figure.drawing).collect();
        let mut others = leading.split_off(chosen.leading);
        others.retain(|drawing| !figures::HALVES.contains(&drawing.caption().name));
        Ok(page_of(self.tables()?, &leading, &others, &chosen.left_out, playback)?)
    }
}
