//! Builds the selected figures: built-in ones, custom ones, and those defined in the scenario's `show`.

use std::sync::Arc;

use dynamo_sim_data::InputError;
use dynamo_sim_plot::Drawing;
use dynamo_sim_results::outcomes::Window;
use dynamo_sim_results::reader;
use dynamo_sim_results::summary::{SettingSummary, Summary};
use dynamo_sim_scenario::show::{
    BuiltIn, DataSource, FigureKind, FigureOptions, PlottedQuantity, StyleOverride, no_window_error, parse_percentile,
    parse_topic, tail,
};
use dynamo_sim_view::figures;
use dynamo_sim_view::figures::Request;

use super::edits::{restyle_all, unknown_line_message};
use super::group_figures;
use crate::api::{Error, Figure, FigureChoice, FigureEdits, FigureScope, InputFile, Results};

#[derive(Default)]
pub(in crate::api) struct SelectedFigures {
    pub figures: Vec<Figure>,
    /// The number of figures at the front of the list that come from `show`.
    pub configured_count: usize,
    /// Notes for the user about missing data.
    pub notes: Vec<String>,
    /// The figures of `show` that could not be drawn, each with its reason.
    pub omitted: Vec<String>,
    /// The names of the other figures that have something to show, if only the main ones were selected.
    pub others: Vec<String>,
}

impl FigureChoice {
    /// Returns whether the user named no figure and no metric.
    #[cfg(not(target_family = "wasm"))]
    pub(in crate::api) fn is_unnamed(&self) -> bool {
        matches!(self, FigureChoice::All | FigureChoice::Main)
    }

    /// Returns whether `y` names only topics (groups of metrics, such as `hints`), with no option that changes how they
    /// are drawn. Each topic is then drawn as a scorecard of its metrics.
    pub(in crate::api) fn has_only_topic_cards(&self, scope: &FigureScope) -> bool {
        let FigureChoice::Metrics { y, x: None, by: None } = self else { return false };
        let has_form = scope.by.is_some() || scope.kind.is_some() || !scope.baseline.is_empty();
        !has_form && y.iter().all(|name| parse_topic(name).is_some())
    }
}

impl Results {
    pub(in crate::api) fn configured_figures(&self) -> &[FigureOptions] {
        match &self.summary {
            Summary::Run(run) => &run.figures,
            Summary::Sweep(sweep) => &sweep.figures,
        }
    }

    /// Builds the figures that `choice` selects. `includes_sparse` adds figures that are based on little data.
    pub(in crate::api) fn select_figures(
        &self,
        choice: &FigureChoice,
        scope: &FigureScope,
        includes_sparse: bool,
    ) -> Result<SelectedFigures, Error> {
        let FigureScope { only, percentile, window, medians, no_intervals, tail, by, kind, baseline } = scope.clone();
        let is_built_in =
            kind.is_none() && !matches!(choice, FigureChoice::Metric { .. } | FigureChoice::Metrics { .. });
        let mut options = FigureOptions {
            only,
            percentile,
            medians,
            no_intervals,
            tail,
            by,
            kind,
            baseline,
            // A custom figure covers the whole run anyway.
            window: window.filter(|name| name != "all" || self.has_phases() && is_built_in),
            ..FigureOptions::default()
        };
        let mut selected = SelectedFigures::default();
        let kind = options.kind().map_err(|(_, error)| error.field("--kind"))?;
        let (y, x, by) = match choice.clone() {
            FigureChoice::All | FigureChoice::Main if kind == FigureKind::Table => (Vec::new(), None, None),
            FigureChoice::All | FigureChoice::Main | FigureChoice::Named(_)
                if kind != FigureKind::Markers || !options.baseline.is_empty() =>
            {
                return Err(Error::input(
                    "--kind and --baseline require a metric in --y; only `--kind table` has default metrics",
                ));
            }
            FigureChoice::All => return self.named_figures(None, &self.resolve_axis_names(options)?, includes_sparse),
            FigureChoice::Main => return self.main_figures(&self.resolve_axis_names(options)?, includes_sparse),
            FigureChoice::Named(names) => {
                return self.named_figures(Some(&names), &self.resolve_axis_names(options)?, includes_sparse);
            }
            FigureChoice::Metric { y, x, by } => (vec![y], Some(x), by),
            FigureChoice::Metrics { y, x, by } => (y, x, by),
        };
        let is_axis = |name: &str| self.settings().iter().any(|setting| setting.value(name).is_some());
        let is_run_dimension =
            |name: &Option<String>| matches!(name.as_deref(), Some("time" | "region" | "client" | "window" | "node"));
        let are_distributions = !y.is_empty()
            && y.iter()
                .all(|y| PlottedQuantity::from_name(y, &[]).is_ok_and(|y| matches!(y.source, DataSource::Samples(_))));
        let has_tail = y.iter().any(|name| !matches!(tail::parse_window(name), Ok(None)));
        let needs_no_axis = are_distributions || has_tail || choice.has_only_topic_cards(scope);
        // This figure needs a sweep. For a single run, return no figures instead of an error, since the directory being
        // plotted may also hold the sweep that the user meant.
        if !self.is_sweep() && !needs_no_axis && !is_run_dimension(if x.is_some() { &x } else { &by }) {
            return Ok(selected);
        }
        let is_over_time = x.as_deref() == Some("time") && !is_axis("time");
        options.x = x;
        options.by = by.or(options.by);
        let options = self.resolve_axis_names(options)?;
        let share_figure = is_over_time || are_distributions || matches!(kind, FigureKind::Bars | FigureKind::Table);
        let metric_groups = if kind == FigureKind::Table {
            vec![&y[..]]
        } else {
            y.chunks(if share_figure { y.len().max(1) } else { 1 }).collect()
        };
        for y in metric_groups {
            let options = FigureOptions { y: y.to_vec(), ..options.clone() };
            selected.figures.extend(self.wrap_drawings(vec![self.custom_drawing(&options, &mut selected.notes)?]));
        }
        group_figures(&mut selected.figures, &[]);
        Ok(selected)
    }

    /// Returns whether these are the results of a sweep whose built-in figures distinguish the phases of a fault.
    pub(super) fn has_phases(&self) -> bool {
        matches!(&self.summary, Summary::Sweep(sweep) if sweep.outcomes.iter().any(|row| row.window != Window::Whole))
    }

    /// Builds the figures of `show`, followed by the few built-in ones that answer a sweep's question.
    fn main_figures(&self, options: &FigureOptions, includes_sparse: bool) -> Result<SelectedFigures, Error> {
        let mut selected = self.named_figures(None, options, includes_sparse)?;
        let reader::Results::Sweep(sweep) = self.tables()? else { return Ok(selected) };
        let request = self.figure_request(options, includes_sparse)?;
        let built_in = selected.figures.split_off(selected.configured_count);
        let drawings: Vec<_> = built_in.iter().map(|figure| &figure.drawing).collect();

        let main = figures::main_figures(sweep, &request, &drawings);
        selected.figures.extend(main.iter().map(|index| built_in[*index].clone()));
        selected.others = figures::other_figures(sweep, &request, &drawings, &main);
        Ok(selected)
    }

    /// Removes the built-in figures of a sweep that are empty, all zeros or flat.
    #[cfg(not(target_family = "wasm"))]
    pub(in crate::api) fn omit_flat_figures(
        &self,
        selected: &mut SelectedFigures,
        scope: &FigureScope,
    ) -> Result<(), Error> {
        let reader::Results::Sweep(sweep) = self.tables()? else { return Ok(()) };
        let options =
            self.resolve_axis_names(FigureOptions { only: scope.only.clone(), ..FigureOptions::default() })?;
        let built_in = selected.figures.split_off(selected.configured_count);
        let drawings: Vec<_> = built_in.iter().map(|figure| &figure.drawing).collect();
        let useful = figures::has_something_to_show(sweep, &self.figure_request(&options, true)?, &drawings);
        selected.figures.extend(built_in.into_iter().zip(useful).filter(|(_, keep)| *keep).map(|(figure, _)| figure));
        Ok(())
    }

    /// Replaces each field path in the options, such as `cluster.replication.r`, with the name of the sweep axis that
    /// varies that field.
    fn resolve_axis_names(&self, mut options: FigureOptions) -> Result<FigureOptions, Error> {
        let axes = options.only.iter().chain(&options.baseline).map(|(axis, _)| axis);
        if axes.chain(&options.x).chain(&options.by).any(|name| name.contains('.')) {
            options.resolve_axis_paths(&self.numbers()?.parts.axis_paths);
        }
        Ok(options)
    }

    /// Returns the table in the text summary of a sweep, with intervals.
    #[cfg(feature = "cli")]
    pub(in crate::api) fn summary_table(&self) -> Option<dynamo_sim_plot::table::Table> {
        let options = FigureOptions { kind: Some("table".into()), ..FigureOptions::default() };
        self.wrap_drawings(vec![self.custom_drawing(&options, &mut Vec::new()).ok()?]).first()?.table().ok().cloned()
    }

    fn configured_styles(&self) -> Vec<StyleOverride> {
        let rules = match &self.summary {
            Summary::Run(run) => &run.styles,
            Summary::Sweep(sweep) => &sweep.styles,
        };
        rules.iter().filter_map(|rule| StyleOverride::parse(rule).ok()).collect()
    }

    /// Returns a note for each rule of `show.style` that matches no line in any figure.
    fn unused_style_notes(&self, figures: &mut [Figure]) -> Vec<String> {
        let mut figures = Vec::from_iter(figures);
        let mut unused = self.configured_styles();
        restyle_all(&mut figures, &mut unused);
        // Don't report a rule whose label appears in a rename rule: it was applied before the line was renamed.
        let renames = || self.configured_figures().iter().flat_map(|figure| &figure.rename);
        unused.retain(|change| renames().all(|rule| !rule.contains(&change.label)));
        unused
            .iter()
            .map(|change| format!("show.style: {}", unknown_line_message(&change.label, &mut figures)))
            .collect()
    }

    /// Builds the figures of `show`, followed by the built-in figures.
    fn named_figures(
        &self,
        names: Option<&[String]>,
        scope: &FigureOptions,
        includes_sparse: bool,
    ) -> Result<SelectedFigures, Error> {
        let mut selected = SelectedFigures::default();
        let mut latencies = Vec::new();
        let mut others = Vec::new();
        for name in names.into_iter().flatten() {
            let Some(options) = scope.to_custom_latency_figure(name) else {
                others.push(name.clone());
                continue;
            };
            let mut drawing = self.custom_drawing(&options, &mut selected.notes)?;
            *drawing.name_mut() = name.clone() + &name_suffix(scope.by.as_deref(), scope.window.as_deref());
            latencies.push(drawing);
        }
        if (scope.by.is_some() || scope.tail) && (names.is_none() || !others.is_empty()) {
            let option = if scope.tail {
                "--tail requires a distribution in --y"
            } else {
                "--by requires --y, or --figure with a built-in latency figure"
            };
            return Err(Error::input(option));
        }
        let mut built_in =
            [latencies, self.built_in_drawings(names.map(|_| &others[..]), scope, includes_sparse)?].concat();
        let is_wanted =
            |options: &&FigureOptions| names.map_or(scope.window.is_none(), |names| names.contains(&options.name));
        for configured in self.configured_figures().iter().filter(is_wanted) {
            let mut options = configured.clone();
            options.only.retain(|(axis, _)| scope.only.iter().all(|(other, _)| other != axis));
            options.only.extend(scope.only.clone());
            options.percentile = scope.percentile.clone().or(options.percentile);
            options.medians |= scope.medians;
            options.no_intervals |= scope.no_intervals;
            options.name += &name_suffix(None, scope.window.as_deref());
            options.window = scope.window.clone().or(options.window);
            match self.build_configured_figure(&options, &mut selected.notes) {
                Ok(figures) => selected.figures.extend(figures),
                Err(error) if names.is_some() => return Err(error),
                Err(error) => {
                    selected.omitted.push(format!("cannot draw figure `{}` from `show`: {error}", configured.name))
                }
            }
        }
        let unselected =
            self.configured_figures().iter().filter(|options| !selected.figures.is_empty() && !is_wanted(options));
        let unselected =
            unselected.filter_map(|options| self.build_configured_figure(options, &mut Vec::new()).ok()).flatten();
        let unselected = Vec::from_iter(unselected);
        group_figures(&mut selected.figures, &unselected);
        built_in.retain(|drawing| selected.figures.iter().all(|figure| figure.name() != drawing.caption().name));
        selected.configured_count = selected.figures.len();
        selected.figures.extend(self.wrap_drawings(built_in));
        if names.is_none() && scope.only.is_empty() && scope.window.is_none() {
            selected.notes.extend(self.unused_style_notes(&mut selected.figures));
        }
        Ok(selected)
    }

    fn build_configured_figure(&self, options: &FigureOptions, notes: &mut Vec<String>) -> Result<Vec<Figure>, Error> {
        let mut drawings = match &options.figure {
            Some(name) => self.built_in_drawings(Some(std::slice::from_ref(name)), options, true)?,
            None => vec![self.custom_drawing(options, notes)?],
        };
        if drawings.is_empty() {
            return Err(Error::input("these results have no data for this figure"));
        }
        for name in drawings.iter_mut().map(Drawing::name_mut) {
            // A built-in figure may be split into one file per value of an axis. Keep the suffix that names the value.
            let value =
                options.figure.as_ref().and_then(|figure| strip_window_suffix(name, options).strip_prefix(figure));
            *name = format!("{}{}", options.name, value.unwrap_or_default());
        }
        let mut figures = self.wrap_drawings(drawings);
        let FigureOptions { rename, x_axis, y_axis, .. } = options.clone();
        let references = options.references.iter().map(|(name, text)| InputFile::from_text(name, text)).collect();
        notes.extend(FigureEdits { rename, x_axis, y_axis, references, ..FigureEdits::default() }.apply(&mut figures)?);
        // A rule may refer to a line by its new name.
        restyle_all(&mut Vec::from_iter(&mut figures), &mut self.configured_styles());
        let layout = options.layout().map_err(|(field, error)| error.field(field))?;
        for figure in &mut figures {
            figure.layout = layout;
            figure.format.clone_from(&options.format);
        }
        Ok(figures)
    }

    fn built_in_drawings(
        &self,
        names: Option<&[String]>,
        options: &FigureOptions,
        includes_sparse: bool,
    ) -> Result<Vec<Drawing>, Error> {
        let request = self.figure_request(options, includes_sparse)?;
        let is_pooled = |name: &&String| BuiltIn::from_name(name).is_some_and(|figure| !figures::has_medians(figure));
        if let Some(name) = names.into_iter().flatten().find(is_pooled).filter(|_| options.medians && self.is_sweep()) {
            let error = InputError::new(format!("`{name}` pools the runs, so it has no medians")).field("--medians");
            return Err(error.hint("plot a metric with --y").into());
        }
        let window = options.window.clone().filter(|name| name != "all" || self.has_phases());
        let unwindowed = names.into_iter().flatten().find(|name| window.is_some() && BuiltIn::refuses_window(name));
        if let Some(name) = unwindowed {
            return Err(no_window_error(name).field("--window").into());
        }
        let mut drawings = match (self.tables()?, &window) {
            (tables, None) => figures::build_drawings(tables, &request),
            (reader::Results::Run(_), Some(_)) => Vec::new(),
            (reader::Results::Sweep(sweep), Some(window)) => {
                let narrowed =
                    self.numbers()?.restrict_to_window(sweep, window).map_err(|error| self.query_error(error))?;
                let mut drawings = figures::build_drawings(&reader::Results::Sweep(Box::new(narrowed)), &request);
                drawings.retain(|drawing| {
                    BuiltIn::WINDOWED.iter().any(|figure| figures::matches_name(drawing.caption().name, figure.name()))
                });
                drawings
            }
        };
        let is_named = |drawing: &Drawing| {
            names.is_none_or(|names| names.iter().any(|name| figures::matches_name(drawing.caption().name, name)))
        };
        drawings.retain(is_named);
        for drawing in &mut drawings {
            *drawing.name_mut() += &name_suffix(None, options.window.as_deref());
        }
        drawings.splice(
            ..0,
            self.default_tail_figures(&request, &window.filter(|name| name != "all")).into_iter().filter(is_named),
        );
        Ok(drawings)
    }

    fn custom_drawing(&self, options: &FigureOptions, notes: &mut Vec<String>) -> Result<Drawing, Error> {
        let request = self.figure_request(options, true)?;
        if let Some(window) =
            tail::figure_window(options).map_err(|(field, error)| error.field(format!("--{field}")))?
        {
            return self.tail_figure(&request, &window);
        }
        let (drawing, warnings) =
            figures::custom_figure(self.tables()?, &request, options).map_err(|error| self.query_error(error))?;
        notes.extend(warnings);
        Ok(drawing)
    }

    fn figure_request(&self, options: &FigureOptions, includes_sparse: bool) -> Result<Request, Error> {
        let percentile = options
            .percentile
            .as_deref()
            .map(parse_percentile)
            .transpose()
            .map_err(|error| error.field("--percentile"))?;
        let FigureOptions { medians, no_intervals, .. } = *options;
        if no_intervals && !(self.is_sweep() && matches!(options.kind(), Ok(FigureKind::Table))) {
            let error = InputError::new("only a table of a sweep can omit its intervals").field("--no-intervals");
            return Err(error.hint("add --kind table").into());
        }
        let mut request = Request { filters: options.only.clone(), percentile, includes_sparse, medians, no_intervals };
        if let Summary::Sweep(sweep) = &self.summary {
            request.resolve(sweep).map_err(|error| self.figure_error(error))?;
        }
        Ok(request)
    }

    fn figure_error(&self, error: InputError) -> Error {
        self.query_error(error.into())
    }

    /// Wraps drawings as figures of these results, and applies the styles of `show`.
    fn wrap_drawings(&self, mut drawings: Vec<Drawing>) -> Vec<Figure> {
        let has_failures = match &self.summary {
            Summary::Sweep(sweep) => sweep.has_failures(),
            Summary::Run(run) => run.harm_count(dynamo_sim_campaign::harms::CheckHarmKind::FailedOperations).is_some(),
        };
        if !has_failures {
            for label in drawings.iter_mut().flat_map(Drawing::labels_mut) {
                *label = figures::strip_failures_qualifier(label);
            }
        }
        let settings: Arc<[SettingSummary]> = match &self.summary {
            Summary::Sweep(sweep) => sweep.settings[..].into(),
            Summary::Run(_) => Arc::default(),
        };
        let mut step_labels = Default::default();
        if drawings.iter().any(|drawing| matches!(drawing, Drawing::Chart(chart) if !chart.shades.is_empty()))
            && let Ok(numbers) = self.numbers()
        {
            step_labels = numbers.step_labels();
        }
        let figure = |drawing| Figure {
            settings: Arc::clone(&settings),
            step_labels: step_labels.clone(),
            inputs: self.data_hashes(),
            ..Figure::from_drawing(drawing)
        };
        let mut figures: Vec<_> = drawings.into_iter().map(figure).collect();
        restyle_all(&mut Vec::from_iter(&mut figures), &mut self.configured_styles());
        figures
    }
}

/// Returns the suffix that the options `by` and `window` add to the file name of a built-in figure.
pub(in crate::api) fn name_suffix(by: Option<&str>, window: Option<&str>) -> String {
    let by = by.map(|by| format!("-by-{}", figures::sanitize_file_name(by)));
    by.into_iter().chain(window.filter(|name| *name != "all").map(|name| format!("-in-{name}"))).collect()
}

fn strip_window_suffix<'a>(name: &'a str, options: &FigureOptions) -> &'a str {
    options.window.as_ref().and_then(|window| name.strip_suffix(&format!("-in-{window}"))).unwrap_or(name)
}
