//! Resolves the fields `series` and `show`: what is displayed, and what runs must record for it.

pub(crate) mod custom;
pub(crate) mod layout;
pub(crate) mod name;
pub(crate) mod options;
pub(crate) mod parts;
pub(crate) mod tail;

use super::files::curves;
use super::input_error::InputError;
use super::quantity::same_label;
use super::source::Source;
use super::spec::Spec;
use super::spec::show::{Show, ShowFigure};
use super::sweep::{axis_called, axis_paths, points_of, written_name};
use super::text;
use super::{Loaded, Setting};
use crate::check::expectation::Query;
use crate::measure::humanize::with_commas;
use custom::{Abscissa, CustomFigure, OptionError, check_series};
use name::{ShownName, successes};
use options::{
    AxisChange, FORMATS, FigureOptions, Kind, StyleChange, TABLE_FORMATS, UNWINDOWED_FIGURES, WINDOWED_FIGURES,
    no_window_error, percentile,
};
use parts::Parts;

/// The most values that the series of a run may have: buckets × series.
const SERIES_VALUES_MAX: u64 = 100_000;

/// The largest file of reference curves, in bytes. The summary of the results holds its text.
const REFERENCE_MAX: usize = 1 << 20;

#[derive(Clone, Debug, Default)]
pub(crate) struct Shown {
    /// The columns that were asked for, by the scenario and then by options.
    pub columns: Vec<Query>,
    /// These columns for each name that has asked: one for a number, and several for a topic.
    pub columns_by_name: Vec<Vec<Query>>,
    /// Whether these columns replace the automatically chosen ones.
    pub replaces_columns: bool,
    pub figures: Vec<FigureOptions>,
    /// The rules of `show.style`.
    pub styles: Vec<String>,
    pub series: Vec<Query>,
    /// What runs must store besides the usual numbers.
    pub numbers: Vec<Query>,
    /// Usual numbers whose histograms runs must store too, each as the P99 of its distribution.
    pub pooled: Vec<Query>,
    /// Whether runs record the latency breakdown, for a table or a figure.
    pub records_tail: bool,
    /// The windows whose breakdown is printed.
    pub tail_windows: Vec<String>,
}

/// The path of a field that is wrong, and why.
pub(super) type FieldProblem = (String, InputError);

fn add<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

/// Of a topic, only the numbers that can be recorded over time.
fn series_named(text: &str, parts: &Parts) -> Result<Vec<Query>, InputError> {
    let queries =
        ShownName::parse(text)?.queries_split_by(name::TopicSplit { by_time: true, by_node: false }, parts)?;
    successes(queries.into_iter().map(|query| check_series(&query).map(|()| query)))
}

fn parts_of(settings: &[Setting]) -> Parts {
    let mut parts = Parts::default();
    for setting in settings {
        parts.add(&setting.spec);
    }
    parts
}

impl Shown {
    /// Whether the scenario has a table or figures of its own.
    pub fn is_declared(&self) -> bool {
        self.replaces_columns || !self.figures.is_empty()
    }
    /// Resolves the valid entries of `series` and `show`, and returns the errors of the others.
    pub(super) fn from_spec(base: &Spec, settings: &[Setting], source: &dyn Source) -> (Shown, Vec<FieldProblem>) {
        let mut shown = Shown::default();
        let mut wrong = Vec::new();
        if settings.iter().any(|setting| (&setting.spec.series, &setting.spec.show) != (&base.series, &base.show)) {
            wrong.push(("sweep.axes".into(), InputError::new("an axis cannot vary `series` or `show`")));
        }
        if base.series.is_empty() && base.show.is_none() {
            return (shown, wrong);
        }
        let parts = parts_of(settings);
        for (number, text) in base.series.iter().enumerate() {
            let added = series_named(text, &parts).and_then(|queries| shown.add_series(queries, &parts, settings));
            wrong.extend(added.err().map(|error| (format!("series.{number}"), error)));
        }
        for (number, text) in base.show.iter().flat_map(|show| &show.metrics).enumerate() {
            let added = ShownName::parse(text).and_then(|name| shown.add_columns(&name, &parts));
            wrong.extend(added.err().map(|error| (format!("show.metrics.{number}"), error)));
        }
        shown.replaces_columns = !shown.columns.is_empty();
        let problem_of_defaults = base.show.as_ref().and_then(|show| check_defaults(show).err());
        let show = if problem_of_defaults.is_none() { base.show.as_ref() } else { None };
        for (number, (show, figure)) in
            show.into_iter().flat_map(|show| show.figures.iter().map(move |figure| (show, figure))).enumerate()
        {
            let is_table = FigureOptions::from_spec(figure, number).kind().is_ok_and(|kind| kind == Kind::Table);
            let figure = &show.completed(figure, is_table);
            let files = figure.reference.iter().flat_map(|all| all.as_slice());
            let added =
                files.map(|file| reference(&file.file, source)).collect::<Result<_, _>>().and_then(|references| {
                    let mut options = FigureOptions { references, ..FigureOptions::from_spec(figure, number) };
                    options.name_axes(&axis_paths(base));
                    shown.add_figure(options, base, &parts, settings)
                });
            wrong.extend(added.err().map(|(field, error)| (format!("show.figures.{number}.{field}"), error)));
        }
        wrong.extend(problem_of_defaults.map(|(field, error)| (format!("show.{field}"), error)));
        for rule in base.show.iter().flat_map(|show| &show.style).flat_map(|all| all.as_slice()) {
            match StyleChange::parse(rule) {
                Ok(_) => shown.styles.push(rule.clone()),
                Err(error) => wrong.push(("show.style".into(), error)),
            }
        }
        (shown, wrong)
    }

    pub fn add_columns(&mut self, name: &ShownName, parts: &Parts) -> Result<(), InputError> {
        if let ShownName::Tail { window } = name {
            parts.check_window(window)?;
            self.records_tail = true;
            add(&mut self.tail_windows, window.clone());
            return Ok(());
        }
        let queries = name.queries(parts)?;
        for query in &queries {
            self.store(query, parts);
            add(&mut self.columns, query.clone());
        }
        self.columns_by_name.push(queries);
        Ok(())
    }

    pub fn store(&mut self, query: &Query, parts: &Parts) {
        if !parts.stores(query) {
            add(&mut self.numbers, parts.stored_name(query));
        } else if let Some(of) = query.metric.pooled_from()
            && query.metric.quantile().is_some_and(|q| q < 1.0)
            && !parts.stores_samples(query)
        {
            add(&mut self.pooled, Query { metric: of.p99(), ..parts.stored_name(query) });
        }
    }

    fn add_series(&mut self, more: Vec<Query>, parts: &Parts, settings: &[Setting]) -> Result<(), InputError> {
        more.iter().try_for_each(check_series)?;
        let mut queries = self.series.clone();
        for query in more {
            add(&mut queries, query);
        }
        // For such series, a run keeps the loads or levels of all nodes until it ends.
        let keeps_nodes = |query: &Query| {
            query.metric.is_of_balance() || query.metric.has_nodes() && query.metric.has_windows_on_request()
        };
        let series = queries.len().max(if queries.iter().any(keeps_nodes) { parts.nodes.len() } else { 0 }) as u64;
        for Setting { spec, .. } in settings {
            let duration = spec.duration.ok_or_else(|| InputError::new("a series needs `duration`"))?;
            let buckets = duration.0.saturating_add(spec.settle.0).div_ceil(spec.measure.bucket.0);
            if buckets.saturating_mul(series) > SERIES_VALUES_MAX {
                let each = if series > queries.len() as u64 {
                    ", with one for each node in a series of balance or of a level"
                } else {
                    ""
                };
                let error = InputError::new(format!("{} buckets × {series} series{each}", with_commas(buckets)));
                return Err(error
                    .allowed(format!("at most {} values", with_commas(SERIES_VALUES_MAX)))
                    .hint("raise `measure.bucket`"));
            }
        }
        self.series = queries;
        Ok(())
    }

    fn add_figure(
        &mut self,
        options: FigureOptions,
        base: &Spec,
        parts: &Parts,
        settings: &[Setting],
    ) -> Result<(), OptionError> {
        check_options(&options)?;
        if self.figures.iter().any(|other| other.name.eq_ignore_ascii_case(&options.name)) {
            return Err(("name", InputError::new(format!("two figures have the name {:?}", options.name))));
        }
        for (field, pairs) in [("where", &options.only), ("baseline", &options.baseline)] {
            pairs
                .iter()
                .try_for_each(|(axis, value)| check_point(base, axis, value))
                .map_err(|error| (field, error))?;
        }
        options.window.iter().try_for_each(|name| parts.check_window(name)).map_err(|error| ("window", error))?;
        if let Some(window) = tail::figure_window(&options)? {
            parts.check_window(&window).map_err(|error| ("y", error))?;
            self.records_tail = true;
        } else if !options.y.is_empty() {
            let axes: Vec<_> = base.sweep.axes.iter().map(|axis| (&*axis.name, points_of(axis).len())).collect();
            let figure = CustomFigure::from_options(&options, &axes, parts)?;
            match figure.x {
                Abscissa::Time => self.add_series(figure.queries(), parts, settings).map_err(|error| ("y", error))?,
                _ => figure.queries().iter().for_each(|query| self.store(query, parts)),
            }
        }
        self.figures.push(options);
        Ok(())
    }

    /// The names of all that runs record on demand.
    pub fn recorded(&self) -> Vec<String> {
        let series = self.series.iter().map(|query| format!("{query} over time"));
        let mut names: Vec<String> =
            series.chain(self.numbers.iter().map(Query::to_string)).chain(self.histograms()).collect();
        if self.records_tail {
            names.push(tail::TAIL.into());
        }
        names
    }

    /// The names of the histograms among those.
    pub fn histograms(&self) -> Vec<String> {
        self.pooled.iter().map(|query| format!("the histogram of {query}").replacen(".p99", "", 1)).collect()
    }
}

impl Loaded {
    pub(crate) fn parts(&self) -> Parts {
        parts_of(&self.settings)
    }
}

/// The name and the text of a file of reference curves. It is no data file of the runs, so an edit keeps those valid.
fn reference(file: &str, source: &dyn Source) -> Result<(String, String), OptionError> {
    let read = || {
        let text = text::decode(source.file(file).map_err(InputError::new)?, REFERENCE_MAX)?.text;
        curves::read(file, &text).map(|_| (file.into(), text::crlf_to_lf(&text).to_string()))
    };
    read().map_err(|error: InputError| ("reference", error.in_file(file)))
}

/// Checks the fields that `show` has for all its figures.
fn check_defaults(show: &Show) -> Result<(), OptionError> {
    let blank: ShowFigure = super::decode::defaults();
    let completed = show.completed(&blank, false);
    if show.figures.is_empty() && completed != blank {
        let error = InputError::new("has no figure for this size or format");
        return Err(("figures", error.hint("list a built-in one as `{\"figure\": \"trade-off\"}`")));
    }
    check_options(&FigureOptions { y: vec![String::new()], ..FigureOptions::from_spec(&completed, 0) })
}

/// Checks the options of a figure that can be validated without a scenario.
fn check_options(options: &FigureOptions) -> Result<(), OptionError> {
    let built_in = || WINDOWED_FIGURES.into_iter().chain(UNWINDOWED_FIGURES);
    let wrong = |field, reason: &str| Err((field, InputError::new(reason)));
    let is_table = options.kind()? == Kind::Table;
    match options.figure.as_deref() {
        Some(name) if built_in().all(|known| known != name) => {
            Err(("figure", InputError::unknown("figure", name, built_in())))
        }
        Some(_) if !options.y.is_empty() || options.x.is_some() || options.by.is_some() || options.tail => {
            wrong("figure", "a built-in figure takes no `y`, `x`, `by` or `tail`")
        }
        Some(_) if options.kind.is_some() || !options.baseline.is_empty() => {
            wrong("figure", "a built-in figure takes no `kind` or `baseline`; name a number in `y`")
        }
        Some(name) if options.window.is_some() && !WINDOWED_FIGURES.contains(&name) => {
            Err(("window", no_window_error(name)))
        }
        None if options.y.is_empty() && !is_table => {
            wrong("y", "a figure needs `y`, or `figure` with the name of a built-in one")
        }
        None if options.percentile.is_some() => wrong("percentile", "requires `figure`; `y` names its own percentile"),
        other if built_in().any(|known| known.eq_ignore_ascii_case(&options.name) && Some(known) != other) => {
            wrong("name", "a built-in figure has this name, and would lose its file")
        }
        _ if options.rename.iter().any(|rule| !rule.contains('=')) => wrong("rename", "needs the form OLD=NEW"),
        _ => Ok(()),
    }?;
    options.layout()?;
    let mut formats = Vec::from(FORMATS);
    if is_table {
        formats.extend(TABLE_FORMATS);
    }
    if let Some(format) = options.format.as_deref()
        && !formats.contains(&format)
    {
        return Err(("format", InputError::unknown("format", format, formats)));
    }
    options.percentile.as_deref().map(percentile).transpose().map_err(|error| ("percentile", error))?;
    for (field, text) in [("x_axis", &options.x_axis), ("y_axis", &options.y_axis)] {
        let change = text.as_deref().map(AxisChange::parse).transpose().map_err(|error| (field, error))?;
        if change.is_some_and(|change| change.is_log == Some(true) && change.least == Some(0.0)) {
            return wrong(field, "a logarithmic axis cannot reach 0");
        }
    }
    Ok(())
}

fn check_point(base: &Spec, axis: &str, value: &str) -> Result<(), InputError> {
    let names = || base.sweep.axes.iter().map(|axis| &*axis.name);
    let found = base.sweep.axes.iter().find(|known| Some(&*known.name) == axis_called(axis, names()));
    let found = found.ok_or_else(|| InputError::unknown("axis", axis, names().map(written_name)))?;
    let labels: Vec<_> = points_of(found).iter().map(|point| point.label()).collect();
    if labels.iter().any(|label| same_label(label, value)) {
        Ok(())
    } else {
        Err(InputError::unknown("point", value, labels.iter().map(String::as_str)))
    }
}
