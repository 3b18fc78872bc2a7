//! Resolves the options `y`, `x`, `by` and `window` of a custom figure, for both `show` and `plot`.

use dynamo_sim_core::check::QueryExt;
use std::ops::Range;

use dynamo_sim_core::check::{Query, QueryError, QueryFilter, REGION_PREFIX};
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp, OpClass, Topic, metrics};
use dynamo_sim_data::InputError;

use super::catalog::NameCatalog;
use super::entry::{TopicSplit, collect_successes, topic_metric_names};
use super::options::{FigureKind, FigureOptions};
use crate::metrics::parse_query;
use crate::sweep::{find_axis, original_axis_name};

/// The prefix of columns that pool all runs, as opposed to medians over runs.
pub const POOLED_PREFIX: &str = "pooled.";

/// The maximum number of nodes that a figure can be split by.
const MAX_SPLIT_NODES: usize = 36;

/// A variable that distinguishes the points or lines of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Dimension {
    Axis(String),
    Region,
    Client,
    Window,
    Node,
}

/// A quantity that is plotted on an axis of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PlottedQuantity {
    pub source: DataSource,
    pub narrow: QueryFilter,
    /// The column name in `summary.csv`. The file may not have that column.
    pub column: String,
}

/// Where the values of a plotted quantity come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DataSource {
    Metric(Metric),
    /// The fraction of these operations that fail.
    Failures(OpClass),
    /// A whole distribution.
    Samples(Distribution),
    /// A column that is not a known metric: a total over all runs, or a metric from another build.
    Column,
}

/// What the horizontal axis of a figure shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum XAxis {
    Time,
    Dimension(Dimension),
    Quantity(PlottedQuantity),
    /// The quantities in `y`, side by side.
    Quantities,
    /// The values of the distributions in `y`.
    Values {
        is_tail: bool,
    },
}

/// One combination of values for the dimensions of a figure that are not sweep axes, such as region `east` and window
/// `during`.
pub type Split = Vec<(Dimension, String)>;

/// A custom figure whose options have been resolved and validated.
#[derive(Clone, Debug)]
pub struct CustomFigure {
    pub y: Vec<PlottedQuantity>,
    /// For each topic (named group of metrics) in the option `y`, the range of the field `y` that it expanded to.
    pub topics: Vec<Range<usize>>,
    pub x: XAxis,
    pub by: Option<Dimension>,
    pub kind: FigureKind,
    /// The axis values of the setting that all values are divided by. Empty if there is no baseline.
    pub baseline: Vec<(String, String)>,
    /// All combinations of values of the built-in dimensions (region, client, window, node) in `x` and `by`. Holds one
    /// empty split if neither names such a dimension.
    pub splits: Vec<Split>,
}

/// The name of an invalid option, and its error.
pub(crate) type OptionError = (&'static str, InputError);

impl Dimension {
    const BUILT_IN: [Dimension; 4] = [Dimension::Region, Dimension::Client, Dimension::Window, Dimension::Node];

    pub fn name(&self) -> &str {
        match self {
            Dimension::Axis(axis) => original_axis_name(axis),
            Dimension::Region => "region",
            Dimension::Client => "client",
            Dimension::Window => "window",
            Dimension::Node => "node",
        }
    }

    /// Returns a unique key, which distinguishes a built-in dimension from a sweep axis of the same name.
    pub fn key(&self) -> String {
        if let Dimension::Axis(axis) = self { axis.clone() } else { format!("each {}", self.name()) }
    }

    /// Looks up a dimension by name. A sweep axis takes precedence over a built-in dimension.
    fn from_name(name: &str, axes: &[&str]) -> Result<Dimension, InputError> {
        let axis = find_axis(name, axes.iter().copied()).map(|axis| Dimension::Axis(axis.into()));
        let found = axis.or_else(|| Dimension::BUILT_IN.into_iter().find(|dimension| dimension.name() == name));
        let known = axes.iter().map(|axis| original_axis_name(axis)).chain(["region", "client", "window", "node"]);
        found.ok_or_else(|| InputError::unknown("axis", name, known))
    }
}

impl PlottedQuantity {
    pub fn new(source: DataSource, narrow: QueryFilter) -> PlottedQuantity {
        let column = match &source {
            DataSource::Metric(metric) => metric.column(),
            DataSource::Failures(class) => format!("{POOLED_PREFIX}{}.failed.fraction", class.as_str()),
            DataSource::Samples(distribution) => distribution.path(),
            DataSource::Column => String::new(),
        };
        PlottedQuantity { source, narrow, column }
    }

    /// Parses the name of a metric, a distribution or a column of `summary.csv`.
    pub fn from_name(text: &str, other_columns: &[String]) -> Result<PlottedQuantity, InputError> {
        let (name, narrow) = QueryFilter::split(text).unwrap_or_default();
        if let Some(distribution) = Distribution::from_path(name) {
            return Ok(PlottedQuantity::new(DataSource::Samples(distribution), narrow));
        }
        let failure_class =
            OpClass::ALL.iter().find(|class| name == format!("{POOLED_PREFIX}{}.failed.fraction", class.as_str()));
        let other_column = other_columns
            .iter()
            .find(|column| ["", "_ms", "_bytes", "_per_s"].iter().any(|unit| column.strip_suffix(unit) == Some(name)));
        let source = match (name, failure_class, other_column) {
            ("harms.lost_writes.fraction", ..) => DataSource::Metric(Metric::LostFraction),
            ("harms.stale_reads.fraction", ..) => DataSource::Metric(Metric::StaleFraction),
            ("harms.failed_operations.fraction", ..) => DataSource::Failures(MetricOp::Ops.into()),
            (_, Some(class), _) => DataSource::Failures(*class),
            (.., Some(column)) => {
                return Ok(PlottedQuantity { source: DataSource::Column, narrow, column: column.clone() });
            }
            _ => {
                let pooled = text.trim().strip_prefix(POOLED_PREFIX);
                let Query { metric, narrow } = crate::metrics::parse_query_unchecked(pooled.unwrap_or(text))?;
                if pooled.is_some() && !matches!(metric.kind(), metrics::Kind::Share | metrics::Kind::Distribution) {
                    return Err(InputError::new(
                        "the `pooled.` prefix (combining all runs) applies only to fractions, rates and distributions",
                    ));
                }
                let column = pooled.map_or("", |_| POOLED_PREFIX).to_string() + &metric.column();
                return Ok(PlottedQuantity { source: DataSource::Metric(metric), narrow, column });
            }
        };
        Ok(PlottedQuantity { source, narrow, column: name.into() })
    }

    fn parse(text: &str, window: Option<&str>, catalog: &NameCatalog) -> Result<PlottedQuantity, InputError> {
        let mut quantity = PlottedQuantity::from_name(text, &catalog.other_columns)?;
        quantity.narrow.window = quantity.narrow.window.or(window.map(String::from)).filter(|name| name != "all");
        match quantity.query_for(&Split::new()) {
            Some(query) => check_filters(query.clone()).and_then(|()| catalog.check_query(&query))?,
            None if (QueryFilter { window: None, ..quantity.narrow.clone() }) != QueryFilter::default() => {
                return Err(quantity.unsplittable_column_error());
            }
            None => {}
        }
        Ok(quantity)
    }

    fn unsplittable_column_error(&self) -> InputError {
        InputError::new(format!(
            "`{}` has only one value per configuration, so it cannot be filtered, split or plotted over time",
            self.column
        ))
    }

    pub fn metric(&self) -> Option<&Metric> {
        if let DataSource::Metric(metric) = &self.source { Some(metric) } else { None }
    }

    /// Returns whether the name explicitly requests the value pooled over all runs.
    pub fn is_pooled(&self) -> bool {
        self.metric().is_some() && self.column.starts_with(POOLED_PREFIX)
    }

    /// Returns the query that runs must have measured for `split`, or `None` for a plain column.
    pub fn query_for(&self, split: &Split) -> Option<Query> {
        let metric = match self.source {
            DataSource::Failures(class) => class.success_metric(),
            DataSource::Samples(distribution) => distribution.p99(),
            _ => self.metric()?.clone(),
        };
        let mut query = Query { metric, narrow: self.narrow.clone() };
        for (dimension, value) in split {
            match dimension {
                Dimension::Region => query.narrow.client = Some(format!("{REGION_PREFIX}{value}")),
                Dimension::Client => query.narrow.client = Some(value.clone()),
                Dimension::Window => query.narrow.window = Some(value.clone()),
                Dimension::Node => query.narrow.nodes = Some(vec![value.clone()]),
                Dimension::Axis(_) => {}
            }
        }
        Some(query)
    }
}

/// Formats the name without a unit.
impl std::fmt::Display for PlottedQuantity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self
            .metric()
            .map_or(self.column.clone(), |metric| self.column.replace(&metric.column(), &metric.to_string()));
        write!(f, "{name}{}", self.narrow)
    }
}

impl CustomFigure {
    /// Resolves the options of a figure. `axes` holds the name and number of points of each sweep axis.
    pub fn from_options(
        options: &FigureOptions,
        axes: &[(&str, usize)],
        catalog: &NameCatalog,
    ) -> Result<CustomFigure, OptionError> {
        let with_y = |y: Vec<String>| {
            CustomFigure::from_expanded_options(&FigureOptions { y, ..options.clone() }, axes, catalog)
        };
        let is_split_by = |dimension| [options.x.as_deref(), options.by.as_deref()].contains(&Some(dimension));
        let has_window = options.window.as_ref().is_some_and(|window| window != "all");
        let split = TopicSplit {
            by_node: is_split_by("node"),
            by_time: is_split_by("time") || is_split_by("window") || has_window,
        };
        let mut y = Vec::new();
        let mut topics = Vec::new();
        for text in &options.y {
            let Some((topic, narrow)) = parse_topic(text) else {
                y.push(text.clone());
                continue;
            };
            // A topic expands to those of its metrics that are compatible with the other options.
            let candidates = topic_metric_names(topic, &narrow, split, catalog);
            let attempts = candidates.into_iter().map(|name| with_y(vec![name.clone()]).map(|_| name));
            let names = collect_successes(attempts)?;
            topics.push(y.len()..y.len() + names.len());
            y.extend(names);
        }
        Ok(CustomFigure { topics, ..with_y(y)? })
    }

    fn from_expanded_options(
        options: &FigureOptions,
        axes: &[(&str, usize)],
        catalog: &NameCatalog,
    ) -> Result<CustomFigure, OptionError> {
        let window = options.window.as_deref();
        let names: Vec<_> = axes.iter().map(|(name, _)| *name).collect();
        window.iter().try_for_each(|name| catalog.check_window(name)).map_err(|error| ("window", error))?;
        let y = options.y.iter().map(|text| PlottedQuantity::parse(text, window, catalog));
        let y: Vec<PlottedQuantity> = y.collect::<Result<_, _>>().map_err(|error| ("y", error))?;
        let mut by = options
            .by
            .as_ref()
            .map(|by| Dimension::from_name(by, &names))
            .transpose()
            .map_err(|error| ("by", error))?;
        let kind = options.kind()?;
        let x = match options.x.as_deref().map(|x| (x, Dimension::from_name(x, &names))) {
            _ if plots_distributions(&y, options, &names)? => XAxis::Values { is_tail: options.tail },
            Some((_, Ok(dimension))) => XAxis::Dimension(dimension),
            Some(("time", _)) => XAxis::Time,
            Some((x, _)) if x.contains(['.', '(']) && !is_field_path(x) => {
                XAxis::Quantity(PlottedQuantity::parse(x, window, catalog).map_err(|error| ("x", error))?)
            }
            Some((x, _)) => {
                let known = names
                    .iter()
                    .map(|axis| original_axis_name(axis))
                    .chain(["time", "region", "client", "window", "node"]);
                return Err(("x", InputError::unknown("axis", x, known)));
            }
            None if kind == FigureKind::Table || kind == FigureKind::Bars && y.len() > 1 => XAxis::Quantities,
            None => {
                let candidates = axes.iter().rev().map(|(name, count)| (Dimension::Axis(name.to_string()), *count));
                let longest = candidates
                    .filter(|(axis, count)| *count > 1 && Some(axis) != by.as_ref())
                    .max_by_key(|entry| entry.1);
                XAxis::Dimension(
                    longest
                        .map(|(axis, _)| axis)
                        .or_else(|| by.take())
                        .or_else(|| Some(Dimension::Axis(names.first()?.to_string())))
                        .ok_or_else(|| ("x", missing_axis_error()))?,
                )
            }
        };
        let mut figure = CustomFigure {
            y,
            topics: Vec::new(),
            x,
            by: by.clone(),
            kind,
            baseline: options.baseline.clone(),
            splits: vec![Vec::new()],
        };
        figure.check_kind()?;
        if let XAxis::Dimension(dimension) = figure.x.clone() {
            figure.by.take_if(|by| *by == dimension);
            figure.split_by(&dimension, catalog).map_err(|error| ("x", error))?;
        }
        figure.by.clone().iter().try_for_each(|by| figure.split_by(by, catalog)).map_err(|error| ("by", error))?;
        figure
            .queries()
            .iter()
            .try_for_each(|requested| parse_query(&requested.to_string()).map(drop))
            .map_err(|error| ("y", error))?;
        let is_split = figure.x == XAxis::Time || !figure.splits[0].is_empty();
        if let Some(column) = figure.quantities().find(|quantity| is_split && quantity.source == DataSource::Column) {
            return Err(("y", column.unsplittable_column_error()));
        }
        if figure.x == XAxis::Time {
            if figure.y.iter().any(|y| y.is_pooled()) {
                return Err((
                    "y",
                    InputError::new("a time series cannot be pooled across runs")
                        .hint("remove the `pooled.` prefix from the metric"),
                ));
            }
            figure.queries().iter().try_for_each(check_series).map_err(|error| ("y", error))?;
        }
        Ok(figure)
    }

    /// Checks that the kind and the baseline are compatible with the plotted quantities.
    fn check_kind(&self) -> Result<(), OptionError> {
        let invalid = |option, reason: &str, hint: &str| Err((option, InputError::new(reason).hint(hint)));
        let option = if self.kind == FigureKind::Markers { "baseline" } else { "kind" };
        let axes = std::collections::BTreeSet::from_iter(self.baseline.iter().map(|(axis, _)| axis));
        match &self.x {
            _ if self.kind == FigureKind::Markers && self.baseline.is_empty() => Ok(()),
            _ if axes.len() < self.baseline.len() => {
                invalid("baseline", "specifies two values for the same axis", "specify one value per axis")
            }
            XAxis::Time => {
                invalid(option, "cannot be used in a time series figure", "to compare windows, use `window` as x")
            }
            XAxis::Values { .. } => {
                let hint = format!("specify a statistic, such as `{}.p99`", self.y[0].column);
                invalid(option, "requires a single-valued metric, not a distribution", &hint)
            }
            XAxis::Quantity(_) if self.kind != FigureKind::Markers => invalid(
                "x",
                "must be a sweep axis for bar charts, heat maps and tables",
                "to plot one metric against another, omit the figure kind",
            ),
            _ if self.kind == FigureKind::Heatmap && self.y.len() > 1 => {
                invalid("y", "a heat map can show only one metric", "use separate figures")
            }
            _ => match self.y.iter().find(|y| y.source == DataSource::Column && !self.baseline.is_empty()) {
                Some(column) => Err((
                    "baseline",
                    InputError::new(format!(
                        "requires a metric with a value for each run, but `{}` has only one value per configuration",
                        column.column
                    ))
                    .hint("plot another metric, or omit the baseline"),
                )),
                None => Ok(()),
            },
        }
    }

    fn split_by(&mut self, dimension: &Dimension, catalog: &NameCatalog) -> Result<(), InputError> {
        let (values, noun) = match dimension {
            Dimension::Axis(_) => return Ok(()),
            Dimension::Region => (catalog.regions.clone(), "regions"),
            Dimension::Client => (catalog.groups.clone(), "client groups"),
            Dimension::Node if catalog.nodes.len() > MAX_SPLIT_NODES => {
                let error = InputError::new(format!(
                    "a figure can show at most {MAX_SPLIT_NODES} nodes, but the cluster has {}",
                    catalog.nodes.len()
                ));
                return Err(error.hint(format!("select specific nodes, as in `{} at {}`", self.y[0], catalog.nodes[0])));
            }
            Dimension::Node
                if self.queries().iter().any(|query| query.metric.is_of_balance() && !query.metric.needs_node()) =>
            {
                return Err(InputError::new("cannot split a cluster-wide balance metric by node")
                    .hint("plot `load.share` or `stored.share` instead"));
            }
            Dimension::Node => (catalog.nodes.clone(), "nodes"),
            Dimension::Window => {
                (catalog.compared_windows(), "faults or `windows`, so there are no time windows to compare")
            }
        };
        if values.is_empty() {
            return Err(InputError::new(format!("the scenario has no {noun}")));
        }
        if let Some(conflict) = self.queries().into_iter().find(|query| is_filtered_by(dimension, query)) {
            return Err(InputError::new(format!(
                "cannot split `{conflict}` by {} because the metric already has such a filter",
                dimension.name()
            )));
        }
        let extend = |split: &Split, value: &String| [split.clone(), vec![(dimension.clone(), value.clone())]].concat();
        self.splits = self.splits.iter().flat_map(|split| values.iter().map(|value| extend(split, value))).collect();
        self.queries().into_iter().try_for_each(check_filters)
    }

    /// Returns the quantities in `y`, followed by the one in `x`, if any.
    pub fn quantities(&self) -> impl Iterator<Item = &PlottedQuantity> {
        self.y.iter().chain(if let XAxis::Quantity(x) = &self.x { Some(x) } else { None })
    }

    /// Returns the queries for all values that the figure draws.
    pub fn queries(&self) -> Vec<Query> {
        self.quantities()
            .flat_map(|quantity| self.splits.iter().filter_map(|split| quantity.query_for(split)))
            .collect()
    }
}

fn is_filtered_by(dimension: &Dimension, query: &Query) -> bool {
    match dimension {
        Dimension::Window => query.narrow.window.is_some(),
        Dimension::Node => query.narrow.nodes.is_some(),
        _ => query.narrow.client.is_some(),
    }
}

fn missing_axis_error() -> InputError {
    InputError::new("no sweep axis is available for the x-axis")
        .hint("set x to `time`, `region`, `client`, `node` or `window`")
}

/// Parses an entry of `y` as a topic. In `y`, `siblings` means the distribution rather than the topic.
pub fn parse_topic(text: &str) -> Option<(Topic, QueryFilter)> {
    let (name, narrow) = QueryFilter::split(text).ok()?;
    if Distribution::from_path(name).is_some() {
        return None;
    }
    Some((Topic::from_name(name)?, narrow))
}

/// Returns whether `name` looks like a field path, and therefore refers to a sweep axis.
fn is_field_path(name: &str) -> bool {
    ["clients.", "cluster.", "script."].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether the figure plots distributions. Fails if its other options are incompatible with that.
fn plots_distributions(y: &[PlottedQuantity], options: &FigureOptions, axes: &[&str]) -> Result<bool, OptionError> {
    let unit = |quantity: &PlottedQuantity| {
        if let DataSource::Samples(samples) = quantity.source { Some(samples.p99().unit()) } else { None }
    };
    // An axis may have the name of a distribution, such as `siblings`.
    let x = options.x.as_ref().filter(|x| Dimension::from_name(x, axes).is_err());
    let x = x.and_then(|x| PlottedQuantity::from_name(x, &[]).ok());
    let invalid = |option, reason: &str, hint: String| Err((option, InputError::new(reason).hint(hint)));
    match y.iter().chain(&x).find(|quantity| unit(quantity).is_some()) {
        None if options.tail => invalid(
            "tail",
            "applies only to distributions",
            "specify a metric without a statistic, such as `get.latency`".into(),
        ),
        None => Ok(false),
        Some(distribution) if options.x.is_some() => invalid(
            "x",
            "cannot be set for a distribution, because the x-axis shows the metric's values",
            format!("use `by` to draw several curves, or plot a statistic such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if options.medians => invalid(
            "medians",
            "does not apply to a distribution, which combines all runs",
            format!("specify a statistic, such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if y.iter().any(|other| unit(other) != unit(distribution)) => invalid(
            "y",
            "a distribution can share a figure only with distributions in the same unit",
            "use separate figures".into(),
        ),
        Some(_) => Ok(true),
    }
}

/// Checks that the metric supports the query's filters. A per-node metric may still lack its node here, because
/// splitting the figure by `node` supplies one later.
fn check_filters(query: Query) -> Result<(), InputError> {
    match query.checked() {
        Ok(_) | Err(QueryError::NeedsNode(_)) => Ok(()),
        Err(error) => Err(InputError::new(error.to_string())),
    }
}

/// Checks that the query can be recorded as a time series.
pub fn check_series(Query { metric, narrow }: &Query) -> Result<(), InputError> {
    match &narrow.window {
        _ if !metric.has_windows() => {
            Err(InputError::new(format!("`{metric}` has no time series, because {}", metric.why_not_per("window"))))
        }
        Some(window) => Err(InputError::new(format!(
            "a time series covers the whole run and cannot be restricted to the window {window:?}"
        ))),
        None => Ok(()),
    }
}
