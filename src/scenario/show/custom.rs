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

/// The most nodes that a figure can be split by.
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

/// A number on an axis of a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Plotted {
    pub source: Source,
    pub narrow: Narrow,
    /// Its name in `summary.csv`, which may lack it.
    pub column: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Source {
    Metric(Metric),
    /// The share of these operations that fail.
    Failures(OpClass),
    /// A whole distribution.
    Samples(Distribution),
    /// A column that names no metric: a total of all runs, or a number of another build.
    Column,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Abscissa {
    Time,
    Dimension(Dimension),
    Number(Plotted),
    /// The numbers in `y`, side by side.
    Numbers,
    /// The values of the distributions in `y`.
    Values {
        is_tail: bool,
    },
}

/// A value on each dimension of a figure that is no axis of the sweep.
pub(crate) type Split = Vec<(Dimension, String)>;

#[derive(Clone, Debug)]
pub(crate) struct CustomFigure {
    pub y: Vec<Plotted>,
    /// For each topic that `y` named, the indices of its numbers.
    pub topics: Vec<Range<usize>>,
    pub x: Abscissa,
    pub by: Option<Dimension>,
    pub kind: Kind,
    /// The axes and values of the setting that numbers are divided by; empty without a baseline.
    pub baseline: Vec<(String, String)>,
    /// One empty split if `x` and `by` name no part of a run.
    pub splits: Vec<Split>,
}

/// The option that is wrong, and why.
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

    /// A name that tells a part of a run from an axis that is called like it.
    pub fn key(&self) -> String {
        if let Dimension::Axis(axis) = self { axis.clone() } else { format!("each {}", self.name()) }
    }

    /// Looks up a dimension by name. An axis of the sweep takes precedence over a part of a run.
    fn called(name: &str, axes: &[&str]) -> Result<Dimension, InputError> {
        let axis = axis_called(name, axes.iter().copied()).map(|axis| Dimension::Axis(axis.into()));
        let found = axis.or_else(|| Dimension::PARTS.into_iter().find(|part| part.name() == name));
        let known = axes.iter().map(|axis| written_name(axis)).chain(["region", "client", "window", "node"]);
        found.ok_or_else(|| InputError::unknown("axis", name, known))
    }
}

impl Plotted {
    pub fn new(source: Source, narrow: Narrow) -> Plotted {
        let column = match &source {
            Source::Metric(metric) => metric.column(),
            Source::Failures(class) => format!("{POOLED}{}.failed.fraction", class.as_str()),
            Source::Samples(of) => of.path(),
            Source::Column => String::new(),
        };
        Plotted { source, narrow, column }
    }

    /// Reads the name of a number, or that of a column of `summary.csv`.
    pub fn named(text: &str, other_columns: &[String]) -> Result<Plotted, InputError> {
        let (name, narrow) = Narrow::split(text).unwrap_or_default();
        if let Some(of) = Distribution::from_path(name) {
            return Ok(Plotted::new(Source::Samples(of), narrow));
        }
        let failing = OpClass::ALL.iter().find(|class| name == format!("{POOLED}{}.failed.fraction", class.as_str()));
        let other = other_columns
            .iter()
            .find(|column| ["", "_ms", "_bytes", "_per_s"].iter().any(|unit| column.strip_suffix(unit) == Some(name)));
        let source = match (name, failing, other) {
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

    fn parse(text: &str, window: Option<&str>, parts: &Parts) -> Result<Plotted, InputError> {
        let mut plotted = Plotted::named(text, &parts.other_columns)?;
        plotted.narrow.window = plotted.narrow.window.or(window.map(String::from)).filter(|name| name != "all");
        match plotted.within(&Split::new()) {
            Some(query) => check_parts(query.clone()).and_then(|()| parts.check(&query))?,
            None if (Narrow { window: None, ..plotted.narrow.clone() }) != Narrow::default() => {
                return Err(plotted.no_parts_error());
            }
            None => {}
        }
        Ok(plotted)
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

    /// Whether its name insists on the value of all runs together.
    pub fn is_pooled(&self) -> bool {
        self.metric().is_some() && self.column.starts_with(POOLED)
    }

    /// What runs must have measured; `None` for a column.
    pub fn within(&self, split: &Split) -> Option<Query> {
        let metric = match self.source {
            Source::Failures(class) => class.success_metric(),
            Source::Samples(of) => of.p99(),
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

/// Its name without a unit.
impl std::fmt::Display for Plotted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self
            .metric()
            .map_or(self.column.clone(), |metric| self.column.replace(&metric.column(), &metric.to_string()));
        write!(f, "{name}{}", self.narrow)
    }
}

impl CustomFigure {
    /// `axes` are the names of the sweep's axes, each with the number of its values.
    pub fn from_options(
        options: &FigureOptions,
        axes: &[(&str, usize)],
        parts: &Parts,
    ) -> Result<CustomFigure, OptionError> {
        let with_y = |y: Vec<String>| CustomFigure::from_numbers(&FigureOptions { y, ..options.clone() }, axes, parts);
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
            // A topic stands for those of its numbers that go with the other options.
            let candidates = names_in(topic, &narrow, split, parts);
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
        parts: &Parts,
    ) -> Result<CustomFigure, OptionError> {
        let window = options.window.as_deref();
        let names: Vec<_> = axes.iter().map(|(name, _)| *name).collect();
        window.iter().try_for_each(|name| parts.check_window(name)).map_err(|error| ("window", error))?;
        let y = options.y.iter().map(|text| Plotted::parse(text, window, parts));
        let y: Vec<Plotted> = y.collect::<Result<_, _>>().map_err(|error| ("y", error))?;
        let mut by =
            options.by.as_ref().map(|by| Dimension::called(by, &names)).transpose().map_err(|error| ("by", error))?;
        let kind = options.kind()?;
        let x = match options.x.as_deref().map(|x| (x, Dimension::called(x, &names))) {
            _ if has_distributions(&y, options)? => Abscissa::Values { is_tail: options.tail },
            Some((_, Ok(dimension))) => Abscissa::Dimension(dimension),
            Some(("time", _)) => Abscissa::Time,
            Some((x, _)) if x.contains(['.', '(']) && !is_field(x) => {
                Abscissa::Number(Plotted::parse(x, window, parts).map_err(|error| ("x", error))?)
            }
            Some((x, _)) => {
                let known =
                    names.iter().map(|axis| written_name(axis)).chain(["time", "region", "client", "window", "node"]);
                return Err(("x", InputError::unknown("axis", x, known)));
            }
            None if kind == Kind::Table || kind == Kind::Bars && y.len() > 1 => Abscissa::Numbers,
            None => {
                let free = axes.iter().rev().map(|(name, count)| (Dimension::Axis(name.to_string()), *count));
                let longest =
                    free.filter(|(axis, count)| *count > 1 && Some(axis) != by.as_ref()).max_by_key(|entry| entry.1);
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
            figure.split(&dimension, parts).map_err(|error| ("x", error))?;
        }
        figure.by.clone().iter().try_for_each(|by| figure.split(by, parts)).map_err(|error| ("by", error))?;
        figure
            .queries()
            .iter()
            .try_for_each(|asked| query(&asked.to_string()).map(drop))
            .map_err(|error| ("y", error))?;
        let has_parts = figure.x == Abscissa::Time || !figure.splits[0].is_empty();
        if let Some(column) = figure.numbers().find(|number| has_parts && number.source == Source::Column) {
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

    /// Fails if the kind or the baseline does not suit the numbers.
    fn check_kind(&self) -> Result<(), OptionError> {
        let wrong = |option, reason: &str, hint: &str| Err((option, InputError::new(reason).hint(hint)));
        let option = if self.kind == Kind::Marks { "baseline" } else { "kind" };
        let axes = std::collections::BTreeSet::from_iter(self.baseline.iter().map(|(axis, _)| axis));
        match &self.x {
            _ if self.kind == Kind::Marks && self.baseline.is_empty() => Ok(()),
            _ if axes.len() < self.baseline.len() => wrong("baseline", "has two values on one axis", "give one"),
            Abscissa::Time => {
                wrong(option, "does not go with a figure over time", "compare windows with `window` as x")
            }
            Abscissa::Values { .. } => {
                let hint = format!("name a statistic, such as `{}.p99`", self.y[0].column);
                wrong(option, "needs numbers, and not a distribution", &hint)
            }
            Abscissa::Number(_) if self.kind != Kind::Marks => wrong(
                "x",
                "bars, heat maps and tables need an axis here",
                "one number against another is drawn without a kind",
            ),
            _ if self.kind == Kind::Heatmap && self.y.len() > 1 => {
                wrong("y", "a heat map has one number", "make two figures")
            }
            _ => match self.y.iter().find(|y| y.source == Source::Column && !self.baseline.is_empty()) {
                Some(column) => Err(("baseline", column.no_parts_error().hint("a ratio needs the value of each run"))),
                None => Ok(()),
            },
        }
    }

    fn split(&mut self, dimension: &Dimension, parts: &Parts) -> Result<(), InputError> {
        let (values, none) = match dimension {
            Dimension::Axis(_) => return Ok(()),
            Dimension::Region => (parts.regions.clone(), "regions"),
            Dimension::Client => (parts.groups.clone(), "groups of clients"),
            Dimension::Node if parts.nodes.len() > NODES_MAX => {
                let error = InputError::new(format!(
                    "a figure has room for {NODES_MAX} nodes, and the cluster has {}",
                    parts.nodes.len()
                ));
                return Err(error.hint(format!("name some, as in `{} at {}`", self.y[0], parts.nodes[0])));
            }
            Dimension::Node
                if self.queries().iter().any(|query| query.metric.is_of_balance() && !query.metric.needs_node()) =>
            {
                return Err(InputError::new("a balance compares nodes, so one node has none")
                    .hint("draw their `load.share` or `stored.share`"));
            }
            Dimension::Node => (parts.nodes.clone(), "nodes"),
            Dimension::Window => (parts.compared_windows(), "faults and no `windows`"),
        };
        if values.is_empty() {
            return Err(InputError::new(format!("the scenario has no {none}")));
        }
        if let Some(taken) = self.queries().into_iter().find(|query| narrows(dimension, query)) {
            return Err(InputError::new(format!("`{taken}` cannot also be split by {}", dimension.name())));
        }
        let longer = |split: &Split, value: &String| [split.clone(), vec![(dimension.clone(), value.clone())]].concat();
        self.splits = self.splits.iter().flat_map(|split| values.iter().map(|value| longer(split, value))).collect();
        self.queries().into_iter().try_for_each(check_parts)
    }

    /// The numbers of `y`, and then that of `x`.
    pub fn numbers(&self) -> impl Iterator<Item = &Plotted> {
        self.y.iter().chain(if let Abscissa::Number(x) = &self.x { Some(x) } else { None })
    }

    /// The queries of all numbers that the figure draws.
    pub fn queries(&self) -> Vec<Query> {
        self.numbers().flat_map(|number| self.splits.iter().filter_map(|split| number.within(split))).collect()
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

/// The topic that an entry of `y` names. There, `siblings` is the distribution.
pub(crate) fn topic_in(text: &str) -> Option<(Topic, Narrow)> {
    let (name, narrow) = Narrow::split(text).ok()?;
    if Distribution::from_path(name).is_some() {
        return None;
    }
    Some((Topic::from_name(name)?, narrow))
}

/// Whether a name is meant as the path of a field, and so as an axis.
fn is_field(name: &str) -> bool {
    ["clients.", "cluster.", "script."].iter().any(|start| name.starts_with(start))
}

/// Whether the figure is one of distributions. Fails if its options do not suit that.
fn has_distributions(y: &[Plotted], options: &FigureOptions) -> Result<bool, OptionError> {
    let unit = |plotted: &Plotted| if let Source::Samples(of) = plotted.source { Some(of.p99().unit()) } else { None };
    let x = options.x.as_ref().and_then(|x| Plotted::named(x, &[]).ok());
    let wrong = |option, reason: &str, hint: String| Err((option, InputError::new(reason).hint(hint)));
    match y.iter().chain(&x).find(|plotted| unit(plotted).is_some()) {
        None if options.tail => wrong(
            "tail",
            "only a distribution has a tail",
            "name one without a statistic, such as `get.latency`".into(),
        ),
        None => Ok(false),
        Some(distribution) if options.x.is_some() => wrong(
            "x",
            "a distribution is drawn against its own values",
            format!("use `by`, or a statistic such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if options.medians => wrong(
            "medians",
            "a distribution is of all runs together",
            format!("name a statistic such as `{}.p99`", distribution.column),
        ),
        Some(distribution) if y.iter().any(|other| unit(other) != unit(distribution)) => {
            wrong("y", "a distribution shares its figure only with others of its unit", "make two figures".into())
        }
        Some(_) => Ok(true),
    }
}

/// Fails if the metric lacks a part that the query names. A split may yet give it the node that it needs.
fn check_parts(query: Query) -> Result<(), InputError> {
    match query.checked() {
        Ok(_) | Err(QueryError::NeedsNode(_)) => Ok(()),
        Err(error) => Err(InputError::new(error.to_string())),
    }
}

/// Fails unless the number can be recorded over time.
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
