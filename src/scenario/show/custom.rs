//! Resolves the options `y`, `x`, `by` and `window` of a custom figure, for both `show` and `plot`.

use std::ops::Range;

use super::name::{TopicSplit, names_in, successes};
use super::options::{FigureOptions, Kind};
use super::parts::Parts;
use crate::check::expectation::Narrow;
use crate::check::expectation::Query;
use crate::check::query::QueryError;
use crate::check::query::REGION_PREFIX;
use crate::measure::metrics::{self, Distribution, Metric, MetricOp, OpClass, Topic};
use crate::scenario::input_error::InputError;
use crate::scenario::metrics::query;
use crate::scenario::sweep::{axis_called, written_name};

/// The prefix of columns that pool all runs, as opposed to medians over runs.
pub(crate) const POOLED: &str = "pooled.";

/// The maximum number of nodes that a figure can be split by.
const NODES_MAX: usize = 36;

/// A variable that distinguishes the points or lines of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Dimension {
    Axis(String),
    Region,
    Client,
    Window,
    Node,
}

/// A quantity that is plotted on an axis of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Plotted {
    pub source: Source,
    pub narrow: Narrow,
    /// The column name in `summary.csv`. The file may not have that column.
    pub column: String,
}

/// Where the values of a plotted quantity come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Source {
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
pub(crate) enum Abscissa {
    Time,
    Dimension(Dimension),
    Number(Plotted),
    /// The quantities in `y`, side by side.
    Numbers,
    /// The values of the distributions in `y`.
    Values {
        is_tail: bool,
    },
}

/// A value for each dimension of a figure that is not a sweep axis.
pub(crate) type Split = Vec<(Dimension, String)>;

/// A custom figure whose options have been resolved and validated.
#[derive(Clone, Debug)]
pub(crate) struct CustomFigure {
    pub y: Vec<Plotted>,
    /// For each topic named in `y`, the indices of its metrics.
    pub topics: Vec<Range<usize>>,
    pub x: Abscissa,
    pub by: Option<Dimension>,
    pub kind: Kind,
    /// The axis values of the setting that all values are divided by. Empty if there is no baseline.
    pub baseline: Vec<(String, String)>,
    /// All combinations of the dimensions in `x` and `by` that subdivide a run. Holds one empty split if there are
    /// none.
    pub splits: Vec<Split>,
}

/// The name of an invalid option, and its error.
pub(crate) type OptionError = (&'static str, InputError);

impl Dimension {
    const PARTS: [Dimension; 4] = [Dimension::Region, Dimension::Client, Dimension::Window, Dimension::Node];

    pub fn name(&self) -> &str {
        match self {
            Dimension::Axis(axis) => written_name(axis),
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
    fn called(name: &str, axes: &[&str]) -> Result<Dimension, InputError> {
        let axis = axis_called(name, axes.iter().copied()).map(|axis| Dimension::Axis(axis.into()));
        let found = axis.or_else(|| Dimension::PARTS.into_iter().find(|dimension| dimension.name() == name));
        let known = axes.iter().map(|axis| written_name(axis)).chain(["region", "client", "window", "node"]);
        found.ok_or_else(|| InputError::unknown("axis", name, known))
    }
}

impl Plotted {
    pub fn new(source: Source, narrow: Narrow) -> Plotted {
        let column = match &source {
            Source::Metric(metric) => metric.column(),
            Source::Failures(class) => format!("{POOLED}{}.failed.fraction", class.as_str()),
            Source::Samples(distribution) => distribution.path(),
            Source::Column => String::new(),
        };
        Plotted { source, narrow, column }
    }

    /// Parses the name of a metric, a distribution or a column of `summary.csv`.
    pub fn named(text: &str, other_columns: &[String]) -> Result<Plotted, InputError> {
        let (name, narrow) = Narrow::split(text).unwrap_or_default();
        if let Some(distribution) = Distribution::from_path(name) {
            return Ok(Plotted::new(Source::Samples(distribution), narrow));
        }
        let failure_class =
            OpClass::ALL.iter().find(|class| name == format!("{POOLED}{}.failed.fraction", class.as_str()));
        let other_column = other_columns
            .iter()
            .find(|column| ["", "_ms", "_bytes", "_per_s"].iter().any(|unit| column.strip_suffix(unit) == Some(name)));
        let source = match (name, failure_class, other_column) {
            ("harms.lost_writes.fraction", ..) => Source::Metric(Metric::LostFraction),
            ("harms.stale_reads.fraction", ..) => Source::Metric(Metric::StaleFraction),
            ("harms.failed_operations.fraction", ..) => Source::Failures(MetricOp::Ops.into()),
            (_, Some(class), _) => Source::Failures(*class),
            (.., Some(column)) => return Ok(Plotted { source: Source::Column, narrow, column: column.clone() }),
            _ => {
                let pooled = text.trim().strip_prefix(POOLED);
                let Query { metric, narrow } = crate::scenario::metrics::written_query(pooled.unwrap_or(text))?;
                if pooled.is_some() && !matches!(metric.kind(), metrics::Kind::Share | metrics::Kind::Distribution) {
                    return Err(InputError::new("only shares, rates and distributions are pooled"));
                }
                let column = pooled.map_or("", |_| POOLED).to_string() + &metric.column();
                return Ok(Plotted { source: Source::Metric(metric), narrow, column });
            }
        };
        Ok(Plotted { source, narrow, column: name.into() })
    }

    fn parse(text: &str, window: Option<&str>, catalog: &Parts) -> Result<Plotted, InputError> {
        let mut quantity = Plotted::named(text, &catalog.other_columns)?;
        quantity.narrow.window = quantity.narrow.window.or(window.map(String::from)).filter(|name| name != "all");
        match quantity.within(&Split::new()) {
            Some(query) => check_parts(query.clone()).and_then(|()| catalog.check(&query))?,
            None if (Narrow { window: None, ..quantity.narrow.clone() }) != Narrow::default() => {
                return Err(quantity.no_parts_error());
            }
            None => {}
        }
        Ok(quantity)
    }

    fn no_parts_error(&self) -> InputError {
        InputError::new(format!(
            "`{}` is a column of summary.csv, and has only one value for each setting",
            self.column
        ))
    }

    pub fn metric(&self) -> Option<&Metric> {
        if let Source::Metric(metric) = &self.source { Some(metric) } else { None }
    }

    /// Returns whether the name explicitly requests the value pooled over all runs.
    pub fn is_pooled(&self) -> bool {
        self.metric().is_some() && self.column.starts_with(POOLED)
    }

    /// Returns the query that runs must have measured for `split`, or `None` for a plain column.
    pub fn within(&self, split: &Split) -> Option<Query> {
        let metric = match self.source {
            Source::Failures(class) => class.success_metric(),
            Source::Samples(distribution) => distribution.p99(),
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
impl std::fmt::Display for Plotted {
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
        catalog: &Parts,
    ) -> Result<CustomFigure, OptionError> {
        let with_y =
            |y: Vec<String>| CustomFigure::from_numbers(&FigureOptions { y, ..options.clone() }, axes, catalog);
        let is_split_by = |dimension| [options.x.as_deref(), options.by.as_deref()].contains(&Some(dimension));
        let has_window = options.window.as_ref().is_some_and(|window| window != "all");
        let split = TopicSplit {
            by_node: is_split_by("node"),
            by_time: is_split_by("time") || is_split_by("window") || has_window,
        };
        let mut y = Vec::new();
        let mut topics = Vec::new();
        for text in &options.y {
            let Some((topic, narrow)) = topic_in(text) else {
                y.push(text.clone());
                continue;
            };
            // A topic expands to those of its metrics that are compatible with the other options.
            let candidates = names_in(topic, &narrow, split, catalog);
            let attempts = candidates.into_iter().map(|name| with_y(vec![name.clone()]).map(|_| name));
            let names = successes(attempts)?;
            topics.push(y.len()..y.len() + names.len());
            y.extend(names);
        }
        Ok(CustomFigure { topics, ..with_y(y)? })
    }

    fn from_numbers(
        options: &FigureOptions,
        axes: &[(&str, usize)],
        catalog: &Parts,
    ) -> Result<CustomFigure, OptionError> {
        let window = options.window.as_deref();
        let names: Vec<_> = axes.iter().map(|(name, _)| *name).collect();
        window.iter().try_for_each(|name| catalog.check_window(name)).map_err(|error| ("window", error))?;
        let y = options.y.iter().map(|text| Plotted::parse(text, window, catalog));
        let y: Vec<Plotted> = y.collect::<Result<_, _>>().map_err(|error| ("y", error))?;
        let mut by =
            options.by.as_ref().map(|by| Dimension::called(by, &names)).transpose().map_err(|error| ("by", error))?;
        let kind = options.kind()?;
        let x = match options.x.as_deref().map(|x| (x, Dimension::called(x, &names))) {
            _ if has_distributions(&y, options)? => Abscissa::Values { is_tail: options.tail },
            Some((_, Ok(dimension))) => Abscissa::Dimension(dimension),
            Some(("time", _)) => Abscissa::Time,
            Some((x, _)) if x.contains(['.', '(']) && !is_field(x) => {
                Abscissa::Number(Plotted::parse(x, window, catalog).map_err(|error| ("x", error))?)
            }
            Some((x, _)) => {
                let known =
                    names.iter().map(|axis| written_name(axis)).chain(["time", "region", "client", "window", "node"]);
                return Err(("x", InputError::unknown("axis", x, known)));
            }
            None if kind == Kind::Table || kind == Kind::Bars && y.len() > 1 => Abscissa::Numbers,
            None => {
                let candidates = axes.iter().rev().map(|(name, count)| (Dimension::Axis(name.to_string()), *count));
                let longest = candidates
                    .filter(|(axis, count)| *count > 1 && Some(axis) != by.as_ref())
                    .max_by_key(|entry| entry.1);
                Abscissa::Dimension(
                    longest
                        .map(|(axis, _)| axis)
                        .or_else(|| by.take())
                        .or_else(|| Some(Dimension::Axis(names.first()?.to_string())))
                        .ok_or_else(|| ("x", no_axis_left()))?,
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
        if let Abscissa::Dimension(dimension) = figure.x.clone() {
            figure.by.take_if(|by| *by == dimension);
            figure.split(&dimension, catalog).map_err(|error| ("x", error))?;
        }
        figure.by.clone().iter().try_for_each(|by| figure.split(by, catalog)).map_err(|error| ("by", error))?;
        figure
            .queries()
            .iter()
            .try_for_each(|requested| query(&requested.to_string()).map(drop))
            .map_err(|error| ("y", error))?;
        let is_split = figure.x == Abscissa::Time || !figure.splits[0].is_empty();
        if let Some(column) = figure.numbers().find(|quantity| is_split && quantity.source == Source::Column) {
            return Err(("y", column.no_parts_error()));
        }
        if figure.x == Abscissa::Time {
            if figure.y.iter().any(|y| y.is_pooled()) {
                return Err(("y", InputError::new("a series is not pooled over runs").hint("leave out `pooled.`")));
            }
            figure.queries().iter().try_for_each(check_series).map_err(|error| ("y", error))?;
        }
        Ok(figure)
    }

    /// Checks that the kind and the baseline are compatible with the plotted quantities.
    fn check_kind(&self) -> Result<(), OptionError> {
        let invalid = |option, reason: &str, hint: &str| Err((option, InputError::new(reason).hint(hint)));
        let option = if self.kind == Kind::Marks { "baseline" } else { "kind" };
        let axes = std::collections::BTreeSet::from_iter(self.baseline.iter().map(|(axis, _)| axis));
        match &self.x {
            _ if self.kind == Kind::Marks && self.baseline.is_empty() => Ok(()),
            _ if axes.len() < self.baseline.len() => invalid("baseline", "has two values on one axis", "give one"),
            Abscissa::Time => {
                invalid(option, "does not go with a figure over time", "compare windows with `window` as x")
            }
            Abscissa::Values { .. } => {
                let hint = format!("name a statistic, such as `{}.p99`", self.y[0].column);
                invalid(option, "needs numbers, and not a distribution", &hint)
            }
            Abscissa::Number(_) if self.kind != Kind::Marks => invalid(
                "x",
                "bars, heat maps and tables need an axis here",
                "one number against another is drawn without a kind",
            ),
            _ if self.kind == Kind::Heatmap && self.y.len() > 1 => {
                invalid("y", "a heat map has one number", "make two figures")
            }
            _ => match self.y.iter().find(|y| y.source == Source::Column && !self.baseline.is_empty()) {
                Some(column) => Err(("baseline", column.no_parts_error().hint("a ratio needs the value of each run"))),
                None => Ok(()),
            },
        }
    }

    fn split(&mut self, dimension: &Dimension, catalog: &Parts) -> Result<(), InputError> {
        let (values, noun) = match dimension {
            Dimension::Axis(_) => return Ok(()),
            Dimension::Region => (catalog.regions.clone(), "regions"),
            Dimension::Client => (catalog.groups.clone(), "groups of clients"),
            Dimension::Node if catalog.nodes.len() > NODES_MAX => {
                let error = InputError::new(format!(
                    "a figure has room for {NODES_MAX} nodes, and the cluster has {}",
                    catalog.nodes.len()
                ));
                return Err(error.hint(format!("name some, as in `{} at {}`", self.y[0], catalog.nodes[0])));
            }
            Dimension::Node
                if self.queries().iter().any(|query| query.metric.is_of_balance() && !query.metric.needs_node()) =>
            {
                return Err(InputError::new("a balance compares nodes, so one node has none")
                    .hint("draw their `load.share` or `stored.share`"));
            }
            Dimension::Node => (catalog.nodes.clone(), "nodes"),
            Dimension::Window => (catalog.compared_windows(), "faults and no `windows`"),
        };
        if values.is_empty() {
            return Err(InputError::new(format!("the scenario has no {noun}")));
        }
        if let Some(conflict) = self.queries().into_iter().find(|query| narrows(dimension, query)) {
            return Err(InputError::new(format!("`{conflict}` cannot also be split by {}", dimension.name())));
        }
        let extend = |split: &Split, value: &String| [split.clone(), vec![(dimension.clone(), value.clone())]].concat();
        self.splits = self.splits.iter().flat_map(|split| values.iter().map(|value| extend(split, value))).collect();
        self.queries().into_iter().try_for_each(check_parts)
    }

    /// Returns the quantities in `y`, followed by the one in `x`, if any.
    pub fn numbers(&self) -> impl Iterator<Item = &Plotted> {
        self.y.iter().chain(if let Abscissa::Number(x) = &self.x { Some(x) } else { None })
    }

    /// Returns the queries for all values that the figure draws.
    pub fn queries(&self) -> Vec<Query> {
        self.numbers().flat_map(|quantity| self.splits.iter().filter_map(|split| quantity.within(split))).collect()
    }
}

fn narrows(dimension: &Dimension, query: &Query) -> bool {
    match dimension {
        Dimension::Window => query.narrow.window.is_some(),
        Dimension::Node => query.narrow.nodes.is_some(),
        _ => query.narrow.client.is_some(),
    }
}

fn no_axis_left() -> InputError {
    InputError::new("no axis is left to draw against").hint("give `time`, `region`, `client`, `node` or `window`")
}

/// Parses an entry of `y` as a topic. In `y`, `siblings` means the distribution rather than the topic.
pub(crate) fn topic_in(text: &str) -> Option<(Topic, Narrow)> {
    let (name, narrow) = Narrow::split(text).ok()?;
    if Distribution::from_path(name).is_some() {
        return None;
    }
    Some((Topic::from_name(name)?, narrow))
}

/// Returns whether `name` looks like a field path, and therefore refers to a sweep axis.
fn is_field(name: &str) -> bool {
    ["clients.", "cluster.", "script."].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether the figure plots distributions. Fails if its other options are incompatible with that.
fn has_distributions(y: &[Plotted], options: &FigureOptions) -> Result<bool, OptionError> {
    let unit = |quantity: &Plotted| {
        if let Source::Samples(samples) = quantity.source { Some(samples.p99().unit()) } else { None }
    };
    let x = options.x.as_ref().and_then(|x| Plotted::named(x, &[]).ok());
    let invalid = |option, reason: &str, hint: String| Err((option, InputError::new(reason).hint(hint)));
    match y.iter().chain(&x).find(|quantity| unit(quantity).is_some()) {
        None if options.tail => invalid(
            "tail",
            "only a distribution has a tail",
            "name one without a statistic, such as `get.latency`".into(),
        ),
        None => Ok(false),
        Some(distribution) if options.x.is_some() => invalid(
            "x",
            "a distribution is drawn against its own values",
            format!("use `by`, or a statistic such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if options.medians => invalid(
            "medians",
            "a distribution is of all runs together",
            format!("name a statistic such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if y.iter().any(|other| unit(other) != unit(distribution)) => {
            invalid("y", "a distribution shares its figure only with others of its unit", "make two figures".into())
        }
        Some(_) => Ok(true),
    }
}

/// Checks that the metric supports the query's filters. A missing node is allowed, because a split may still supply it.
fn check_parts(query: Query) -> Result<(), InputError> {
    match query.checked() {
        Ok(_) | Err(QueryError::NeedsNode(_)) => Ok(()),
        Err(error) => Err(InputError::new(error.to_string())),
    }
}

/// Checks that the query can be recorded as a time series.
pub(crate) fn check_series(Query { metric, narrow }: &Query) -> Result<(), InputError> {
    match &narrow.window {
        _ if !metric.has_windows() => Err(InputError::new(format!(
            "`{metric}` is measured only over the whole run, so it has no series: {}",
            metric.why_not_per("window")
        ))),
        Some(window) => Err(InputError::new(format!("a series covers the whole run, and not the window {window:?}"))),
        None => Ok(()),
    }
}
