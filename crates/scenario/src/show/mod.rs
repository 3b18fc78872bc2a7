//! Resolves the fields `series` and `show`: what is displayed, and what runs must record for it.

pub(crate) mod built_in;
pub(crate) mod catalog;
pub(crate) mod custom_figure;
pub(crate) mod entry;
pub(crate) mod layout;
pub(crate) mod options;
pub mod tail;

pub use built_in::BuiltIn;
pub use catalog::{FAULT_PHASES, MAX_STORED_REGIONS, NameCatalog};
use custom_figure::OptionError;
pub use custom_figure::{
    CustomFigure, DataSource, Dimension, POOLED_PREFIX, PlottedQuantity, Split, XAxis, check_series, parse_topic,
};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::with_commas;
use dynamo_sim_data::{InputError, text};
pub use entry::{ShowEntry, collect_successes};
pub use layout::{Layout, LengthError};
pub use options::{AxisOverride, FigureKind, FigureOptions, StyleOverride, no_window_error, parse_percentile};
use options::{FORMATS, TABLE_FORMATS};
pub use tail::format_name;

use super::files::reference_curves;
use super::source::Source;
use super::spec::Spec;
use super::spec::show::{Show, ShowFigure};
use super::sweep::{axis_paths, find_axis, original_axis_name, points_of};
use super::values::quantity::same_label;
use super::{Loaded, Setting};

/// The maximum number of values in all time series of a run (buckets × series).
const MAX_SERIES_VALUES: u64 = 100_000;

/// The maximum size of a reference curve file, in bytes. Its text is embedded in the results summary.
const MAX_REFERENCE_BYTES: usize = 1 << 20;

/// The resolved columns, figures and time series, and the data that runs must record for them.
#[derive(Clone, Debug, Default)]
pub struct ShowConfig {
    /// The requested columns: first those from the scenario, then those from options.
    pub columns: Vec<Query>,
    /// The columns grouped by the name that requested them: one column for a metric, and several for a topic.
    pub columns_by_name: Vec<Vec<Query>>,
    /// Whether these columns replace the automatically chosen ones.
    pub replaces_columns: bool,
    pub figures: Vec<FigureOptions>,
    /// The rules of `show.style`.
    pub styles: Vec<String>,
    pub series: Vec<Query>,
    /// The metrics that runs must store in addition to the default ones.
    pub extra_metrics: Vec<Query>,
    /// The distributions whose histograms runs must store in addition to the default ones. A `Query` cannot name a
    /// whole distribution, so each is represented by the query for its P99.
    pub extra_histograms: Vec<Query>,
    /// The user's own metrics that columns and figures name. Runs have them only if their functions are given.
    pub user_metrics: Vec<Query>,
    /// Whether runs record the latency breakdown, for a table or a figure.
    pub records_tail: bool,
    /// The windows for which the latency breakdown is printed.
    pub tail_windows: Vec<String>,
}

/// These mark series and histograms among the names of what runs record. The names are stored in results.
const SERIES_SUFFIX: &str = " over time";
const HISTOGRAM_PREFIX: &str = "the histogram of ";

/// The path of an invalid field, and its error.
pub(super) type ShowFieldError = (String, InputError);

fn push_unique<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

/// Resolves an entry of `series`. A topic yields only the metrics that can be recorded over time.
fn resolve_series(text: &str, catalog: &NameCatalog) -> Result<Vec<Query>, InputError> {
    let queries =
        ShowEntry::parse(text)?.queries_split_by(entry::TopicSplit { by_time: true, by_node: false }, catalog)?;
    collect_successes(queries.into_iter().map(|query| check_series(&query).map(|()| query)))
}

fn build_catalog(settings: &[Setting]) -> NameCatalog {
    let mut catalog = NameCatalog::default();
    for setting in settings {
        catalog.add_spec(&setting.spec);
    }
    catalog
}

impl ShowConfig {
    /// Returns whether the scenario declares its own table or figures.
    pub fn is_declared(&self) -> bool {
        self.replaces_columns || !self.figures.is_empty()
    }
    /// Resolves the valid entries of `series` and `show`, and returns the errors of the others.
    pub(super) fn from_spec(
        base: &Spec,
        settings: &[Setting],
        source: &dyn Source,
    ) -> (ShowConfig, Vec<ShowFieldError>) {
        let mut config = ShowConfig::default();
        let mut errors = Vec::new();
        if settings.iter().any(|setting| (&setting.spec.series, &setting.spec.show) != (&base.series, &base.show)) {
            errors.push(("sweep.axes".into(), InputError::new("an axis cannot vary `series` or `show`")));
        }
        if base.series.is_empty() && base.show.is_none() {
            return (config, errors);
        }
        let catalog = build_catalog(settings);
        for (index, text) in base.series.iter().enumerate() {
            let result =
                resolve_series(text, &catalog).and_then(|queries| config.add_series(queries, &catalog, settings));
            errors.extend(result.err().map(|error| (format!("series.{index}"), error)));
        }
        for (index, text) in base.show.iter().flat_map(|show| &show.metrics).enumerate() {
            let result = ShowEntry::parse(text).and_then(|name| config.add_columns(&name, &catalog));
            errors.extend(result.err().map(|error| (format!("show.metrics.{index}"), error)));
        }
        config.replaces_columns = !config.columns.is_empty();
        let defaults_error = base.show.as_ref().and_then(|show| check_defaults(show).err());
        let show = if defaults_error.is_none() { base.show.as_ref() } else { None };
        for (index, (show, figure)) in
            show.into_iter().flat_map(|show| show.figures.iter().map(move |figure| (show, figure))).enumerate()
        {
            let is_table = FigureOptions::from_spec(figure, index).kind().is_ok_and(|kind| kind == FigureKind::Table);
            let figure = &show.apply_defaults(figure, is_table);
            let files = figure.reference.iter().flat_map(|list| list.as_slice());
            let result =
                files.map(|file| load_reference(&file.file, source)).collect::<Result<_, _>>().and_then(|references| {
                    let mut options = FigureOptions { references, ..FigureOptions::from_spec(figure, index) };
                    options.resolve_axis_paths(&axis_paths(base));
                    config.add_figure(options, base, &catalog, settings)
                });
            errors.extend(result.err().map(|(field, error)| (format!("show.figures.{index}.{field}"), error)));
        }
        errors.extend(defaults_error.map(|(field, error)| (format!("show.{field}"), error)));
        for rule in base.show.iter().flat_map(|show| &show.style).flat_map(|list| list.as_slice()) {
            match StyleOverride::parse(rule) {
                Ok(_) => config.styles.push(rule.clone()),
                Err(error) => errors.push(("show.style".into(), error)),
            }
        }
        (config, errors)
    }

    pub fn add_columns(&mut self, name: &ShowEntry, catalog: &NameCatalog) -> Result<(), InputError> {
        if let ShowEntry::Tail { window } = name {
            catalog.check_window(window)?;
            self.records_tail = true;
            push_unique(&mut self.tail_windows, window.clone());
            return Ok(());
        }
        let queries = name.queries(catalog)?;
        for query in &queries {
            self.ensure_stored(query, catalog);
            push_unique(&mut self.columns, query.clone());
        }
        self.columns_by_name.push(queries);
        Ok(())
    }

    pub fn ensure_stored(&mut self, query: &Query, catalog: &NameCatalog) {
        if query.metric.is_user_defined() {
            push_unique(&mut self.user_metrics, query.clone());
        } else if !catalog.stores_by_default(query) {
            push_unique(&mut self.extra_metrics, catalog.stored_query(query));
        } else if let Some(distribution) = query.metric.pooled_from()
            && query.metric.quantile().is_some_and(|q| q < 1.0)
            && !catalog.stores_samples_by_default(query)
        {
            push_unique(
                &mut self.extra_histograms,
                Query { metric: distribution.p99(), ..catalog.stored_query(query) },
            );
        }
    }

    fn add_series(
        &mut self,
        new_queries: Vec<Query>,
        catalog: &NameCatalog,
        settings: &[Setting],
    ) -> Result<(), InputError> {
        new_queries.iter().try_for_each(check_series)?;
        let mut queries = self.series.clone();
        for query in new_queries {
            push_unique(&mut queries, query);
        }
        // A series of a balance metric, or of a per-node gauge such as the hints held, needs one value per node and
        // bucket until the run ends. So count at least one series per node against the limit.
        let is_per_node = |query: &Query| {
            query.metric.is_of_balance() || query.metric.has_nodes() && query.metric.has_windows_on_request()
        };
        let series = queries.len().max(if queries.iter().any(is_per_node) { catalog.nodes.len() } else { 0 }) as u64;
        for Setting { spec, .. } in settings {
            let duration = spec.duration.ok_or_else(|| InputError::new("a time series requires `duration`"))?;
            let buckets = duration.0.saturating_add(spec.settle.0).div_ceil(spec.measure.bucket.0);
            if buckets.saturating_mul(series) > MAX_SERIES_VALUES {
                let detail = if series > queries.len() as u64 {
                    ", counting one series per node for balance metrics and per-node gauges"
                } else {
                    ""
                };
                let error = InputError::new(format!(
                    "too many values: {} buckets × {series} series{detail}",
                    with_commas(buckets)
                ));
                return Err(error
                    .allowed(format!("at most {} values", with_commas(MAX_SERIES_VALUES)))
                    .hint("increase `measure.bucket`"));
            }
        }
        self.series = queries;
        Ok(())
    }

    fn add_figure(
        &mut self,
        options: FigureOptions,
        base: &Spec,
        catalog: &NameCatalog,
        settings: &[Setting],
    ) -> Result<(), OptionError> {
        check_options(&options)?;
        if self.figures.iter().any(|other| other.name.eq_ignore_ascii_case(&options.name)) {
            return Err(("name", InputError::new(format!("duplicate figure name {:?}", options.name))));
        }
        for (field, pairs) in [("where", &options.only), ("baseline", &options.baseline)] {
            pairs
                .iter()
                .try_for_each(|(axis, value)| check_point(base, axis, value))
                .map_err(|error| (field, error))?;
        }
        options.window.iter().try_for_each(|name| catalog.check_window(name)).map_err(|error| ("window", error))?;
        if let Some(window) = tail::figure_window(&options)? {
            catalog.check_window(&window).map_err(|error| ("y", error))?;
            self.records_tail = true;
        } else if !options.y.is_empty() {
            let axes: Vec<_> = base.sweep.axes.iter().map(|axis| (&*axis.name, points_of(axis).len())).collect();
            let figure = CustomFigure::from_options(&options, &axes, catalog)?;
            match figure.x {
                XAxis::Time => self.add_series(figure.queries(), catalog, settings).map_err(|error| ("y", error))?,
                _ => figure.queries().iter().for_each(|query| self.ensure_stored(query, catalog)),
            }
        }
        self.figures.push(options);
        Ok(())
    }

    /// Returns the names of everything that runs record only on request.
    pub fn recorded_names(&self) -> Vec<String> {
        let series = self.series.iter().map(|query| format!("{query}{SERIES_SUFFIX}"));
        let mut names: Vec<String> =
            series.chain(self.extra_metrics.iter().map(Query::to_string)).chain(self.histogram_names()).collect();
        if self.records_tail {
            names.push(tail::TAIL.into());
        }
        names
    }

    /// Makes runs record what a name from [`ShowConfig::recorded_names`] stands for, without showing it. Ignores a name
    /// that this build does not know.
    pub fn record(&mut self, name: &str) {
        let (list, query) = if name == tail::TAIL {
            self.records_tail = true;
            return;
        } else if let Some(query) = name.strip_suffix(SERIES_SUFFIX) {
            (&mut self.series, query.into())
        } else if let Some(query) = name.strip_prefix(HISTOGRAM_PREFIX) {
            let (distribution, filter) = query.split_at(query.find(' ').unwrap_or(query.len()));
            (&mut self.extra_histograms, format!("{distribution}.p99{filter}"))
        } else {
            (&mut self.extra_metrics, name.into())
        };
        if let Ok(query) = query.parse() {
            push_unique(list, query);
        }
    }

    /// Returns the names of the histograms that runs record only on request.
    pub fn histogram_names(&self) -> Vec<String> {
        self.extra_histograms.iter().map(|query| format!("{HISTOGRAM_PREFIX}{query}").replacen(".p99", "", 1)).collect()
    }
}

impl Loaded {
    pub fn name_catalog(&self) -> NameCatalog {
        build_catalog(&self.settings)
    }
}

/// Loads a reference curve file, and returns its name and text. It is not a data file of the runs, so editing it does
/// not invalidate them.
fn load_reference(file: &str, source: &dyn Source) -> Result<(String, String), OptionError> {
    let read = || {
        let text = text::decode(source.file(file).map_err(InputError::new)?, MAX_REFERENCE_BYTES)?.text;
        reference_curves::read(file, &text).map(|_| (file.into(), text::crlf_to_lf(&text).to_string()))
    };
    read().map_err(|error: InputError| ("reference", error.in_file(file)))
}

/// Checks the figure defaults in `show`.
fn check_defaults(show: &Show) -> Result<(), OptionError> {
    let blank: ShowFigure = super::decode::defaults();
    let with_defaults = show.apply_defaults(&blank, false);
    if show.figures.is_empty() && with_defaults != blank {
        let error = InputError::new("a size or format is set, but no figures are listed");
        return Err(("figures", error.hint("list a built-in figure, such as `{\"figure\": \"trade-off\"}`")));
    }
    check_options(&FigureOptions { y: vec![String::new()], ..FigureOptions::from_spec(&with_defaults, 0) })
}

/// Checks the options of a figure that can be validated without a scenario.
fn check_options(options: &FigureOptions) -> Result<(), OptionError> {
    let invalid = |field, reason: &str| Err((field, InputError::new(reason)));
    let is_table = options.kind()? == FigureKind::Table;
    match options.figure.as_deref() {
        Some(name) if BuiltIn::names().all(|known| known != name) => {
            Err(("figure", InputError::unknown("figure", name, BuiltIn::names())))
        }
        Some(_) if !options.y.is_empty() || options.x.is_some() || options.by.is_some() || options.tail => {
            invalid("figure", "a built-in figure does not accept `y`, `x`, `by` or `tail`")
        }
        Some(_) if options.kind.is_some() || !options.baseline.is_empty() => {
            invalid("figure", "a built-in figure does not accept `kind` or `baseline`; specify a metric in `y` instead")
        }
        Some(name) if options.window.is_some() && BuiltIn::refuses_window(name) => {
            Err(("window", no_window_error(name)))
        }
        None if options.y.is_empty() && !is_table => {
            invalid("y", "a figure requires either `y` or the name of a built-in figure in `figure`")
        }
        None if options.percentile.is_some() => {
            invalid("percentile", "requires `figure`; with `y`, the percentile is part of the metric name")
        }
        other if BuiltIn::names().any(|known| known.eq_ignore_ascii_case(&options.name) && Some(known) != other) => {
            invalid("name", "this name belongs to a built-in figure, whose file would be overwritten")
        }
        _ if options.rename.iter().any(|rule| !rule.contains('=')) => invalid("rename", "expected OLD=NEW"),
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
    options.percentile.as_deref().map(parse_percentile).transpose().map_err(|error| ("percentile", error))?;
    for (field, text) in [("x_axis", &options.x_axis), ("y_axis", &options.y_axis)] {
        let change = text.as_deref().map(AxisOverride::parse).transpose().map_err(|error| (field, error))?;
        if change.is_some_and(|change| change.is_log == Some(true) && change.min == Some(0.0)) {
            return invalid(field, "a logarithmic axis cannot include 0");
        }
    }
    Ok(())
}

fn check_point(base: &Spec, axis: &str, value: &str) -> Result<(), InputError> {
    let names = || base.sweep.axes.iter().map(|axis| &*axis.name);
    let found = base.sweep.axes.iter().find(|known| Some(&*known.name) == find_axis(axis, names()));
    let found = found.ok_or_else(|| InputError::unknown("axis", axis, names().map(original_axis_name)))?;
    let labels: Vec<_> = points_of(found).iter().map(|point| point.label()).collect();
    if labels.iter().any(|label| same_label(label, value)) {
        Ok(())
    } else {
        Err(InputError::unknown("point", value, labels.iter().map(String::as_str)))
    }
}
