//! Figures and the HTML report of results, and the options that select them.

pub(super) mod edits;
#[cfg(not(target_family = "wasm"))]
pub(super) mod output_paths;
#[cfg(not(target_family = "wasm"))]
mod page_fit;
#[cfg(not(target_family = "wasm"))]
pub(super) mod plot;
pub(super) mod reference_curves;
pub(super) mod selection;

use std::collections::BTreeMap;
use std::sync::Arc;

use dynamo_sim_plot::table::Table;
use dynamo_sim_plot::{Caption, Drawing, RenderOptions};
use dynamo_sim_results::DataHashes;
use dynamo_sim_results::summary::SettingSummary;
pub use dynamo_sim_scenario::show::Layout;
use dynamo_sim_view::{figures, render_report, table_files};

use super::{Error, Results};

/// The font sizes that are tried, in order, if a figure does not fit on a slide at the default size.
const SMALLER_SLIDE_FONTS_PT: [f64; 2] = [11.0, 10.0];

/// A chart or table of results, which can be rendered in several formats.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{FigureChoice, FigureScope, Layout, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "2s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "200/s" }]
/// }"#)?;
/// let choice = FigureChoice::Named(vec!["timeline".into()]);
/// let figures = scenario.run()?.figures_with(&choice, &FigureScope::default())?;
///
/// assert_eq!(figures[0].name(), "timeline");
/// assert!(figures[0].svg(&Layout::default())?.contains("<svg"));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Figure {
    pub(super) drawing: Drawing,
    /// The settings of the sweep that the figure shows; empty for other figures.
    pub(super) settings: Arc<[SettingSummary]>,
    /// The layout from the scenario's `show`. A layout that is passed when rendering takes precedence.
    pub(super) layout: Layout,
    /// The file format from the scenario's `show`.
    pub(super) format: Option<String>,
    /// The drawings in this figure's group, each with its layout from `show`. If one needs a legend, all get one.
    pub(super) group: Arc<[(Drawing, Layout)]>,
    /// Maps the old label of each unnamed fault, such as `step-0`, to its current label. Rename rules written before
    /// version 0.14 may still use the old one.
    pub(super) step_labels: BTreeMap<String, String>,
    /// The files from which the figure derives, and which it must not overwrite.
    pub(super) inputs: DataHashes,
}

/// The settings and measurements that figures cover, and how they are presented.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct FigureScope {
    /// A filter of (axis, value) pairs. A setting is drawn if it has one of the values on each of the axes.
    pub only: Vec<(String, String)>,
    /// The latency percentile: `50`, `99` or `99.9`; by default the highest that the runs measure well.
    pub percentile: Option<String>,
    /// Restricts figures to measurements in this window. Built-in figures that cannot be restricted are omitted.
    pub window: Option<String>,
    /// Whether to plot the median over the runs for every metric, instead of a mean or a value pooled from all runs.
    /// Built-in figures that pool the runs are omitted.
    pub medians: bool,
    /// Whether a table of a sweep omits its intervals. Other figures refuse this.
    pub no_intervals: bool,
    /// Whether a distribution is drawn as its tail rather than as its CDF.
    pub tail: bool,
    /// The dimension that splits a named latency figure into lines: an axis, `region`, `client` or `window`.
    pub by: Option<String>,
    /// How custom figures show their values: as `bars`, a `heatmap` or a `table`; by default as markers and lines. A
    /// table without selected metrics has those of the text summary.
    pub kind: Option<String>,
    /// The baseline for normalising custom figures, as (axis, value) pairs. With `("r", "1")`, each setting's value is
    /// divided by the value of the setting that differs from it only in having `r = 1`.
    pub baseline: Vec<(String, String)>,
}

/// Which figures to draw.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum FigureChoice {
    /// All figures that the results have data for.
    #[default]
    All,
    /// The figures that the scenario's `show` defines and, for a sweep, at most three more that answer its question.
    /// For a single run, all figures.
    Main,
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
    /// A custom figure for each of several metrics, or a single figure of all of them over time. `x` and `by` also
    /// accept `region`, `client` and `window`, and `x` accepts `time`.
    Metrics {
        /// The metrics on the vertical axes.
        y: Vec<String>,
        /// The sweep axis or metric on the horizontal axes; by default the axis with the most values.
        x: Option<String>,
        /// A sweep axis whose values each get a line.
        by: Option<String>,
    },
}

impl Figure {
    /// Wraps a drawing that does not belong to a sweep.
    pub(super) fn from_drawing(drawing: Drawing) -> Figure {
        Figure {
            drawing,
            settings: Arc::default(),
            layout: Layout::default(),
            format: None,
            group: Arc::default(),
            inputs: DataHashes::new(),
            step_labels: BTreeMap::new(),
        }
    }

    /// Returns the figure's name, such as `trade-off`.
    pub fn name(&self) -> &str {
        self.drawing.caption().name
    }

    /// Returns the figure's title.
    pub fn title(&self) -> &str {
        self.drawing.caption().title
    }

    /// Returns the title, subtitle and notes as one paragraph.
    pub fn caption(&self) -> String {
        let Caption { title, subtitle, notes, .. } = self.drawing.caption();
        format!("{title}. {subtitle} {}", notes.join(" "))
    }

    /// Returns the name and style index of each line, for tests.
    pub fn styles(&self) -> Vec<(String, usize)> {
        self.drawing.clone().styles_mut().into_iter().map(|(name, style)| (name.into(), *style)).collect()
    }

    /// Renders the figure as SVG.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the layout's size is out of range, or if its height is too small for the figure.
    pub fn svg(&self, layout: &Layout) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.drawing.svg(self.render_options(layout)?)).into_owned())
    }

    /// Renders the figure as PNG, at twice the resolution.
    ///
    /// # Errors
    ///
    /// See [`svg`](Figure::svg).
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.png(self.render_options(layout)?))
    }

    /// Renders the figure as PDF, with its font embedded.
    ///
    /// # Errors
    ///
    /// See [`svg`](Figure::svg).
    #[cfg(not(target_family = "wasm"))]
    pub fn pdf(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.pdf(self.render_options(layout)?))
    }

    /// Returns the figure's data as CSV, with a row for each plotted point. A table keeps its own rows.
    pub fn csv(&self) -> Vec<u8> {
        let rows = self.table().map_or_else(|_| figures::rows(&self.drawing, &self.settings), table_files::csv_records);
        dynamo_sim_data::to_csv(rows)
    }

    /// Renders a table as Markdown.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the figure is not a table.
    pub fn markdown(&self, layout: &Layout) -> Result<String, Error> {
        Ok(table_files::markdown(self.table()?, !layout.or(&self.layout).no_title))
    }

    /// Renders a table as LaTeX, using the rules of the `booktabs` package. Without a title, the output is only a
    /// `tabular`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the figure is not a table.
    pub fn latex(&self, layout: &Layout) -> Result<String, Error> {
        let Layout { no_title, width, .. } = layout.or(&self.layout);
        Ok(table_files::latex(self.table()?, !no_title, width))
    }

    pub(super) fn table(&self) -> Result<&Table, Error> {
        match &self.drawing {
            Drawing::Table(table) => Ok(table),
            _ => Err(Error::input(format!(
                "only tables can be written as Markdown or LaTeX, but `{}` is a figure",
                self.name()
            ))),
        }
    }

    /// Resolves the page geometry of this figure. Fails if the figure needs more height than the layout allows.
    pub(super) fn render_options(&self, layout: &Layout) -> Result<RenderOptions, Error> {
        let error = match self.exact_render_options(layout) {
            Ok(options) => return Ok(options),
            Err(error) => error,
        };
        let requested = layout.or(&self.layout);
        if requested.font_size.is_some() || !requested.figure_sheet().is_ok_and(|sheet| sheet.is_slide()) {
            return Err(error);
        }
        let layouts = SMALLER_SLIDE_FONTS_PT.map(|points| {
            let mut smaller = *layout;
            smaller.font_size = Some(points * 96.0 / 72.0);
            smaller
        });
        layouts.iter().find_map(|smaller| self.exact_render_options(smaller).ok()).ok_or(error)
    }

    /// Like [`Figure::render_options`], but never reduces the font size.
    fn exact_render_options(&self, layout: &Layout) -> Result<RenderOptions, Error> {
        let needs_legend = |(drawing, shown_layout): &(Drawing, Layout)| {
            layout.or(shown_layout).figure_sheet().is_ok_and(|sheet| drawing.needs_legend(&sheet))
        };
        let sheet = layout.or(&self.layout).figure_sheet().map_err(Error::input)?;
        let options = RenderOptions { sheet, force_legend: self.group.iter().any(needs_legend) };
        match sheet.height.map(|height| (height, self.drawing.height(options))) {
            Some((height, min_height)) if min_height > height + 0.5 => {
                let field = if layout.height.is_some() { "--height" } else { "`height` in `show`" };
                Err(Error::input(format!(
                    "{field}: {} needs a height of at least {}mm",
                    self.name(),
                    (min_height * 25.4 / 96.0).ceil()
                )))
            }
            _ => Ok(options),
        }
    }
}

/// Puts `figures` in one group with `others`. If any figure in the group needs a legend instead of labels at the ends
/// of its lines, all get a legend.
pub(super) fn group_figures(figures: &mut [Figure], others: &[Figure]) {
    let drawings = figures.iter().chain(others).map(|figure| (figure.drawing.clone(), figure.layout));
    let group: Arc<[(Drawing, Layout)]> = drawings.collect();
    for figure in figures.iter_mut() {
        figure.group = Arc::clone(&group);
    }
}

/// Rebuilds the figures' group, so that it reflects edits to their labels and axes.
#[cfg(not(target_family = "wasm"))]
pub(super) fn regroup_figures(figures: &mut [Figure]) {
    let Some(group) = figures.first().map(|first| Arc::clone(&first.group)) else { return };
    let count = figures.iter().take_while(|figure| Arc::ptr_eq(&figure.group, &group) && !group.is_empty()).count();
    let unselected = group.iter().skip(count);
    let unselected =
        unselected.map(|(drawing, layout)| Figure { layout: *layout, ..Figure::from_drawing(drawing.clone()) });
    group_figures(&mut figures[..count], &Vec::from_iter(unselected));
}

impl Results {
    /// Returns all figures that these results have data for.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn figures(&self) -> Result<Vec<Figure>, Error> {
        self.figures_with(&FigureChoice::All, &FigureScope::default())
    }

    /// Returns the selected figures that these results have data for. Figures from the scenario's `show` come first.
    /// See [`Figure`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if `choice` or `scope` names an unknown or unrecorded metric, axis or window, or combines
    ///   options that do not go together.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn figures_with(&self, choice: &FigureChoice, scope: &FigureScope) -> Result<Vec<Figure>, Error> {
        Ok(self.select_figures(choice, scope, matches!(choice, FigureChoice::Named(_)))?.figures)
    }

    /// Returns a self-contained HTML page with the figures, the tables and the scenario.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn report(&self) -> Result<String, Error> {
        self.report_beside(None)
    }

    /// Returns the HTML [`report`](Results::report), with a link to the file of the [`playback`](Results::playback).
    ///
    /// # Errors
    ///
    /// See [`report`](Results::report).
    pub fn report_beside(&self, playback: Option<&str>) -> Result<String, Error> {
        let selected = self.select_figures(&FigureChoice::All, &FigureScope::default(), false)?;
        let mut leading: Vec<_> = selected.figures.into_iter().map(|figure| figure.drawing).collect();
        let mut others = leading.split_off(selected.configured_count);
        others.retain(|drawing| !figures::SINGLE_SIDE_CURVES.contains(&drawing.caption().name));
        Ok(render_report(self.tables()?, &leading, &others, &selected.omitted, playback)?)
    }
}
