//! A user's own metrics, which functions compute from the operations of each run.

use std::fmt;
use std::sync::Arc;

use dynamo_sim_campaign::RunResult;
use dynamo_sim_campaign::runs::{Better, UserMetricDeclaration, UserReading, user_query};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{MetricValue, Unit};
use dynamo_sim_scenario::hash_data_file;
use dynamo_sim_scenario::sweep::describe;
use dynamo_sim_trace::OperationRecorder;

use super::{Error, Host, Operations, Plan, Scenario};

type Function = dyn Fn(&Operations) -> Result<UserValue, String> + Send + Sync;

/// A metric of your own. Results have it as `user.NAME`, wherever they have a built-in metric.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Scenario, UserMetric, UserValue};
///
/// let retried = UserMetric::new("retried_fraction", "version 1", |operations| {
///     let retried = operations.rows().filter(|row| row.attempts > 1).count();
///     UserValue::Ratio(retried as f64, operations.rows().len() as f64)
/// })?;
/// let sweep = Scenario::example("smallest")?.seeds(2).metric(retried.lower_is_better()).sweep()?;
///
/// assert_eq!(sweep.values("user.retried_fraction")?.len(), 2);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone)]
pub struct UserMetric {
    name: String,
    query: Query,
    declaration: UserMetricDeclaration,
    function: Arc<Function>,
}

/// The value of a [`UserMetric`] in one run.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum UserValue {
    /// A number. A sweep reports the mean over its seeds, with a t-interval. NaN counts as `Nothing`.
    Number(f64),
    /// A numerator and a denominator. A sweep divides their sums over its seeds. A denominator of 0 counts as `Nothing`.
    Ratio(f64, f64),
    /// The run has no value.
    Nothing,
}

impl UserMetric {
    /// Creates a metric. If `name` ends in `_ms`, `_bytes`, `_per_s` or `_fraction`, that is its unit.
    ///
    /// `code` is the source of `function`, or any text that changes with it. Results record its hash, so values of
    /// different code are never pooled.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] unless `name` is a letter followed by up to 63 letters, digits and `_`.
    pub fn new(
        name: &str,
        code: &str,
        function: impl Fn(&Operations) -> UserValue + Send + Sync + 'static,
    ) -> Result<UserMetric, Error> {
        UserMetric::fallible(name, code, move |operations| Ok(function(operations)))
    }

    /// Like [`new`](UserMetric::new), for a function that can fail. Its message stops the runs with [`Error::Metric`].
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `name` is invalid.
    pub fn fallible(
        name: &str,
        code: &str,
        function: impl Fn(&Operations) -> Result<UserValue, String> + Send + Sync + 'static,
    ) -> Result<UserMetric, Error> {
        let Some(query) = user_query(name) else {
            return Err(Error::input(format!(
                "invalid metric name {name:?}: expected a letter followed by up to 63 letters, digits and `_`"
            )));
        };
        let declaration = UserMetricDeclaration { code: format!("{:032x}", hash_data_file(code)), better: None };
        Ok(UserMetric { name: name.into(), query, declaration, function: Arc::new(function) })
    }

    /// Declares that `compare` should treat a rise as a regression.
    pub fn lower_is_better(mut self) -> UserMetric {
        self.declaration.better = Some(Better::Lower);
        self
    }

    /// Declares that `compare` should treat a fall as a regression, and that rankings prefer high values.
    pub fn higher_is_better(mut self) -> UserMetric {
        self.declaration.better = Some(Better::Higher);
        self
    }

    fn evaluate(&self, operations: &Operations, host: &dyn Host) -> Result<UserReading, String> {
        let mut returned = Ok(UserValue::Nothing);
        host.catch(&mut || returned = (self.function)(operations)).map_err(|panic| format!("panicked: {panic}"))?;
        let (number, weight) = match returned? {
            UserValue::Nothing | UserValue::Ratio(_, 0.0) => (f64::NAN, None),
            UserValue::Number(number) => (number, None),
            UserValue::Ratio(numerator, denominator) if denominator > 0.0 && denominator.is_finite() => {
                (numerator / denominator, Some(denominator))
            }
            UserValue::Ratio(_, denominator) => {
                return Err(format!("returned a ratio with the denominator {denominator}; expected a positive number"));
            }
        };
        if number.is_nan() {
            return Ok(self.no_reading());
        }
        if number.is_infinite() {
            return Err(format!("returned {number}; expected a finite number"));
        }
        if self.query.metric.unit() == Unit::Fraction && !(0.0..=1.0).contains(&number) {
            return Err(format!("returned {number}, but a name that ends in `_fraction` declares values from 0 to 1"));
        }
        Ok(UserReading { query: self.query.clone(), value: MetricValue::Number(number), weight })
    }

    fn no_reading(&self) -> UserReading {
        UserReading { query: self.query.clone(), value: MetricValue::NothingToMeasure, weight: None }
    }
}

impl fmt::Debug for UserMetric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.query)
    }
}

impl Scenario {
    /// Adds a metric of your own to every run, replacing any of the same name. See [`UserMetric`] for an example.
    pub fn metric(mut self, metric: UserMetric) -> Scenario {
        self.user_metrics.insert(metric.name.clone(), metric.declaration.clone());
        self.metric_functions.retain(|other| other.name != metric.name);
        self.metric_functions.push(metric);
        // Stored runs must not depend on the order in which the metrics were added.
        self.metric_functions.sort_by(|a, b| a.name.cmp(&b.name));
        self
    }
}

impl Plan {
    /// Fails if the scenario or an option names a user's metric whose function was not given.
    pub(super) fn check_user_metrics(&self) -> Result<(), Error> {
        let Some(metric) = self.campaign.undeclared_user_metric() else { return Ok(()) };
        let names: Vec<_> = self.campaign.user_metrics.keys().map(|name| format!("user.{name}")).collect();
        let hint = if names.is_empty() {
            "pass its function as `metrics` in Python, with `--metrics FILE` to the Python package's command line, or to \
             `Scenario::metric` in Rust"
                .into()
        } else {
            format!("the given functions define {}", names.join(", "))
        };
        Err(self.scenario.input_error(format!("unknown metric `{metric}`; {hint}")))
    }

    /// Returns the observer that the user's metrics need, if any. A sampled run has too few operations for them.
    pub(super) fn operation_recorder<'a>(&self, config: &'a RunConfig) -> Option<OperationRecorder<'a>> {
        (!self.scenario.metric_functions.is_empty() && config.sample == 1).then(|| OperationRecorder::new(config))
    }

    /// Adds the values of the user's metrics to a finished run, and drops its table of operations.
    pub(super) fn evaluate_user_metrics(
        &self,
        recorder: Option<OperationRecorder<'_>>,
        run: &mut RunResult,
        host: &dyn Host,
    ) -> Result<(), Error> {
        let operations = recorder.map(|recorder| recorder.finish(run.end.digest));
        for metric in &self.scenario.metric_functions {
            let reading = match &operations {
                Some(operations) => metric.evaluate(operations, host),
                None => Ok(metric.no_reading()),
            };
            let reading = reading.map_err(|reason| {
                let values = describe(&self.campaign.loaded.settings[run.setting as usize].values);
                let values = if values.is_empty() { values } else { format!(" ({values})") };
                Error::Metric(format!(
                    "setting {}{values}, seed {}: `{}` {reason}",
                    run.setting, run.seed, metric.query
                ))
            })?;
            run.add_user_reading(reading);
        }
        Ok(())
    }
}
