//! Adjusts free delays of a scenario until its latencies match measured ones, and compares the two.
//!
//! `docs/methods/fit.md` describes the method. The comparison uses other random draws than the search, so it also shows
//! the error that comes from fitting noise.

mod delay;
mod matrix;
mod sample;
mod search;
mod warnings;

pub use delay::Delay;
pub use sample::{Batch, Latencies};
pub use warnings::{Warning, WarningKind};

use sample::Selection;
use search::{BATCHES, BATCHES_MAX, Runs, Search};
use warnings::Uncertainty;

use crate::campaign::abort::Abort;
use crate::kernel::math::pow;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::measure::number::plain;
use crate::scenario::build::typical;
use crate::scenario::files::Files;
use crate::scenario::files::latencies::{Series, Vantage, word};
use crate::scenario::input_error::InputError;
use crate::scenario::spec::{Arrival, DistSpec, Spec};
use crate::workload::OpKind;

/// The limit of free delays: each adds about ten runs to every round of the search.
pub const FREE_MAX: usize = 8;

/// The limit of measured series.
pub const SERIES_MAX: usize = 24;

/// Why a fit has no result.
#[derive(Debug)]
pub(crate) enum FitError {
    /// The scenario does not go with the measurements.
    Input(InputError),
    Aborted(Abort),
}

impl From<InputError> for FitError {
    fn from(error: InputError) -> FitError {
        FitError::Input(error)
    }
}

/// Runs the batches of a fit and hears of its progress.
pub trait Driver {
    /// The result of each batch, in order.
    ///
    /// # Errors
    /// A batch failed, or the work was stopped.
    fn simulate(&self, batches: &[Batch<'_>]) -> Result<Vec<Latencies>, FitError>;

    /// A round of the search has ended with this largest error, as the logarithm of a ratio.
    fn report(&self, error: f64);
}

/// What is to be fitted.
pub struct Problem<'a> {
    spec: &'a Spec,
    files: &'a Files,
    measured: &'a [Series],
    selections: Vec<Selection>,
    free: Vec<Delay>,
    /// The same scenario at other consistency levels, by name.
    pub levels: Vec<(&'static str, Spec)>,
    /// The simulated requests of each series in one estimate.
    samples: usize,
}

/// A free delay after the fit.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FittedDelay {
    /// Its path in the scenario.
    pub path: String,
    /// Its median in milliseconds.
    pub p50_ms: f64,
    /// Its 99th percentile in milliseconds.
    pub p99_ms: f64,
    /// The median may be smaller or larger by this factor (90 % interval).
    pub uncertainty: f64,
    pub(crate) value: DistSpec<Span>,
}

/// A measured quantile beside the simulated one.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct ComparedQuantile {
    /// Which quantile: 0.99 is P99.
    pub fraction: f64,
    /// The measured latency in milliseconds.
    pub measured_ms: f64,
    /// The simulated latency in milliseconds.
    pub simulated_ms: f64,
}

impl ComparedQuantile {
    /// The relative error of the simulation: 0.1 is 10 % too slow.
    pub fn error(&self) -> f64 {
        self.simulated_ms / self.measured_ms - 1.0
    }
}

/// The measured and simulated latencies of one kind of request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ComparedSeries {
    /// A name that no other series has, such as `get` or `put of east`.
    pub name: String,
    /// `get`, `put`, `update` or `delete`.
    pub operation: &'static str,
    /// The group of clients, if only one was measured.
    pub client: Option<String>,
    /// Whether requests are timed at their coordinator, and not at the client.
    pub is_at_coordinator: bool,
    /// Each measured quantile.
    pub quantiles: Vec<ComparedQuantile>,
    /// Fractions with their simulated latencies in milliseconds, for the figure.
    pub(crate) curve: Vec<(f64, f64)>,
}

/// The result of a fit.
#[derive(Clone, Debug)]
pub struct Fitted {
    /// The free delays.
    pub delays: Vec<FittedDelay>,
    /// The comparison.
    pub series: Vec<ComparedSeries>,
    /// Reasons not to trust the model.
    pub warnings: Vec<Warning>,
    /// What else to know about the numbers.
    pub notes: Vec<String>,
}

/// `P99.9` for 0.999.
pub fn percentile(fraction: f64) -> String {
    format!("P{}", plain((fraction * 1e6).round() / 1e4))
}

impl<'a> Problem<'a> {
    /// Matches the measured series and the names of the free delays with a scenario.
    ///
    /// # Errors
    /// The scenario has no such requests or delays, or there are too many.
    pub fn new(
        spec: &'a Spec,
        files: &'a Files,
        measured: &'a [Series],
        names: &[String],
        samples: usize,
    ) -> Result<Problem<'a>, InputError> {
        if spec.clients.is_empty() {
            return Err(InputError::new("the scenario has no `clients`, whose latencies could be compared"));
        }
        let mut free = Vec::new();
        for name in names {
            let named = Delay::named(name, spec)?;
            free.extend(named.into_iter().filter(|delay| !free.contains(delay)).collect::<Vec<_>>());
        }
        if free.len() > FREE_MAX {
            let error = InputError::new(format!("{} delays are free", free.len()));
            return Err(error.allowed(format!("at most {FREE_MAX}")));
        }
        if !(1..=SERIES_MAX).contains(&measured.len()) {
            let error = InputError::new(format!("{} series are measured", measured.len()));
            return Err(error.allowed(format!("1 to {SERIES_MAX}")));
        }
        let selections = measured.iter().map(|series| selection(series, spec)).collect::<Result<_, _>>()?;
        Ok(Problem { spec, files, measured, selections, free, levels: Vec::new(), samples })
    }

    /// Fits the free delays, if there are any, and compares.
    ///
    /// # Errors
    /// The scenario makes too few of the measured requests, or the driver fails.
    pub fn solve(&self, driver: &dyn Driver) -> Result<Fitted, FitError> {
        let mut search = Search::new(self, driver)?;
        self.require_samples(&search.simulate(&search.parameters, &Runs::Short(0..1))?)?;
        let derivatives = if self.free.is_empty() { None } else { Some(search.run()?) };
        let latencies = search.simulate(&search.parameters, &Runs::Long(BATCHES_MAX..BATCHES_MAX + 3 * BATCHES))?;
        let series: Vec<ComparedSeries> =
            (0..self.measured.len()).map(|series| self.compare(series, &latencies)).collect();
        let mut warnings = warnings::of_comparison(self, &series, latencies.failed_share());
        let mut delays = Vec::new();
        if let Some(derivatives) = derivatives {
            let uncertainty = Uncertainty::new(self, &search, derivatives);
            warnings.extend(uncertainty.of_delays());
            warnings.extend(uncertainty.of_forecasts(&search, &series)?);
            let spec = search.spec(self.spec, &search.parameters);
            for (number, delay) in self.free.iter().enumerate() {
                let value = delay.get(&spec).clone();
                let dist = typical(&value, self.files)?;
                let (p50_ms, p99_ms) = (dist.quantile(0.5) / 1e6, dist.quantile(0.99) / 1e6);
                let (path, uncertainty) = (delay.to_string(), uncertainty.median_factor(number));
                delays.push(FittedDelay { path, p50_ms, p99_ms, uncertainty, value });
            }
        }
        Ok(Fitted { delays, series, warnings, notes: self.notes() })
    }

    fn require_samples(&self, batch: &Latencies) -> Result<(), InputError> {
        let needed = self.samples / BATCHES as usize / 10;
        let Some(series) = (0..self.measured.len()).find(|series| batch.count(*series) < needed) else { return Ok(()) };
        let (name, source) = (self.name(series), &self.measured[series].source);
        let reason = format!("the scenario makes too few requests to compare with the {name} of {source}");
        Err(InputError::new(reason).hint("check `mix`, `arrival` and `warmup`"))
    }

    fn name(&self, series: usize) -> String {
        let plain = |series: usize| match &self.measured[series].client {
            Some(client) => format!("{} of {client}", word(self.selections[series].kind)),
            None => word(self.selections[series].kind).to_string(),
        };
        let name = plain(series);
        match (0..series).filter(|earlier| plain(*earlier) == name).count() {
            0 => name,
            earlier => format!("{name} #{}", earlier + 1),
        }
    }

    fn compare(&self, series: usize, latencies: &Latencies) -> ComparedSeries {
        let measured = &self.measured[series];
        let simulated = |fraction: f64| latencies.quantile(series, fraction) / 1e6;
        let compared = |&(fraction, value): &(f64, Span)| ComparedQuantile {
            fraction,
            measured_ms: value.as_ms(),
            simulated_ms: simulated(fraction),
        };
        // Evenly spaced on the figure's logarithmic axis, down to one request in a thousand.
        let curve = (1..=192).map(|step| 1.0 - pow(10.0, -f64::from(step) / 64.0));
        let mut fractions: Vec<f64> = curve.chain(measured.points.iter().map(|point| point.0)).collect();
        sort::by(&mut fractions, f64::total_cmp);
        fractions.dedup();
        ComparedSeries {
            name: self.name(series),
            operation: word(self.selections[series].kind),
            client: measured.client.clone(),
            is_at_coordinator: measured.vantage == Vantage::Coordinator,
            quantiles: measured.points.iter().map(compared).collect(),
            curve: fractions.into_iter().map(|fraction| (fraction, simulated(fraction))).collect(),
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let last =
            self.measured.iter().filter_map(|series| series.points.last()).map(|point| point.0).fold(1.0, f64::min);
        if !self.free.is_empty() {
            notes.push(format!(
                "the fit ends at {}: the fitted delays are extrapolated beyond it, so higher percentiles of this model \
                 are assumptions",
                percentile(last)
            ));
        }
        if self.measured.iter().any(|series| series.vantage == Vantage::Coordinator) {
            notes.push(
                "proxyhistograms times requests at the coordinator, and so does this table; `run` times them at the \
                 client, which adds network.client twice"
                    .into(),
            );
            notes.push("Cassandra prints the upper edges of buckets, which are up to 20% above the true values".into());
        }
        notes
    }
}

/// The simulated requests that correspond to a measured series.
fn selection(series: &Series, spec: &Spec) -> Result<Selection, InputError> {
    let source = &series.source;
    let names = || spec.clients.iter().map(|group| group.name.0.as_str());
    let group = series.client.as_deref().map(|client| {
        let reason = || format!("the scenario has no group of clients {client:?}");
        let unknown = || InputError::new(reason()).in_file(source).suggest(client, names());
        names().position(|name| name == client).ok_or_else(unknown)
    });
    let group = group.transpose()?;
    let makes = |kind: OpKind| {
        let mut groups = spec.clients.iter().enumerate().filter(|(number, _)| group.is_none_or(|own| own == *number));
        groups.any(|(_, group)| {
            let (mix, cycles) = (&group.mix, group.mix.update + group.mix.remove);
            let weight = match kind {
                OpKind::Get => mix.get + mix.write_then_read + cycles,
                OpKind::Put => mix.put + mix.write_then_read + cycles,
                OpKind::Update => cycles,
                OpKind::Delete => mix.delete,
            };
            weight > 0.0 || matches!(group.arrival, Arrival::Trace(_))
        })
    };
    let kind = match series.kind {
        // Load generators call a plain write an update.
        Some(OpKind::Update) if !makes(OpKind::Update) => OpKind::Put,
        Some(kind) => kind,
        None if makes(OpKind::Get) != makes(OpKind::Put) => {
            if makes(OpKind::Get) {
                OpKind::Get
            } else {
                OpKind::Put
            }
        }
        None => {
            return Err(
                InputError::new("are these reads or writes? Name the file as get=FILE or put=FILE").in_file(source)
            );
        }
    };
    if !makes(kind) {
        let error = InputError::new(format!("{source} has {}s, and the scenario makes none", word(kind)));
        return Err(error.hint(format!("add `{}` to the clients' `mix`", word(kind))));
    }
    Ok(Selection { kind, group, vantage: series.vantage })
}
