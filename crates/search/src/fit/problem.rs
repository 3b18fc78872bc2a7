//! Defines a fitting problem, and builds the batches of runs that evaluate its parameters.

use std::ops::Range;

use dynamo_sim_campaign::runs::Abort;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::representative_dist;
use dynamo_sim_scenario::files::{Files, LatencySeries, MeasurementPoint, op_kind_name};
use dynamo_sim_scenario::spec::{ClientGroup, DistSpec, Spec, ValueOrigin};

use super::batch::{Batch, Latencies, RequestFilter};
use super::delay::Delay;
use super::parametric_dist::{DistForm, ParametricDist};

/// The maximum number of free delays. Each adds up to five evaluations to every round of the search.
const MAX_FREE_DELAYS: usize = 8;

/// The maximum number of measured series.
pub const MAX_SERIES: usize = 24;

/// The reason why a fit produced no result.
#[derive(Debug)]
pub enum FitError {
    /// The scenario does not match the measurements.
    Input(InputError),
    Aborted(Abort),
}

impl From<InputError> for FitError {
    fn from(error: InputError) -> FitError {
        FitError::Input(error)
    }
}

/// Runs the batches of a fit and receives progress reports.
pub trait Driver {
    /// Simulates the batches and returns their results in order.
    ///
    /// # Errors
    /// Fails if a batch fails or the work is interrupted.
    fn simulate(&self, batches: &[Batch<'_>]) -> Result<Vec<Latencies>, FitError>;

    /// Called after each round of the search with the largest remaining error, as the logarithm of a ratio.
    fn report_progress(&self, error: f64);
}

/// The scenario with the consistency level and the load under which some series were measured.
pub(super) struct MeasurementCondition {
    pub(super) spec: Spec,
    pub(super) selections: Vec<RequestFilter>,
}

/// Limits on how much a fit may simulate.
#[derive(Clone, Copy)]
pub struct FitLimits {
    /// The number of requests per series in one evaluation.
    pub samples: usize,
    /// The maximum number of evaluations.
    pub budget: usize,
}

/// The inputs of a fit: a scenario, the measured series and the free delays.
pub struct Problem<'a> {
    pub(super) spec: &'a Spec,
    pub(super) files: &'a Files,
    pub(super) measured: &'a [LatencySeries],
    pub(super) conditions: Vec<MeasurementCondition>,
    /// For each measured series: the index of its condition, and its index among that condition's selections.
    pub(super) series_indices: Vec<(usize, usize)>,
    pub(super) free: Vec<(Delay, ParametricDist)>,
    pub(super) samples: usize,
    pub(super) budget: usize,
}

impl<'a> Problem<'a> {
    /// Resolves the measured series and the `names` of the free delays against a scenario. `specs` holds, for each
    /// series, the scenario under which it was measured.
    ///
    /// # Errors
    /// Fails if the scenario lacks the requests or delays, or if too many delays are free.
    pub fn new(
        (spec, files): (&'a Spec, &'a Files),
        (measured, specs): (&'a [LatencySeries], Vec<Spec>),
        names: &[String],
        FitLimits { samples, budget }: FitLimits,
    ) -> Result<Problem<'a>, InputError> {
        if spec.clients.is_empty() {
            return Err(InputError::new(
                "the scenario has no `clients`, so there are no simulated latencies to compare",
            ));
        }
        let mut conditions = Vec::<MeasurementCondition>::new();
        let mut series_indices = Vec::new();
        for (series, spec) in measured.iter().zip(specs) {
            let selection = select_requests(series, &spec)?;
            let index = conditions.iter().position(|condition| condition.spec == spec).unwrap_or(conditions.len());
            if index == conditions.len() {
                conditions.push(MeasurementCondition { spec, selections: Vec::new() });
            }
            series_indices.push((index, conditions[index].selections.len()));
            conditions[index].selections.push(selection);
        }
        let free = free_delays(spec, files, measured, names)?;
        Ok(Problem { spec, files, measured, conditions, series_indices, free, samples, budget })
    }

    /// Returns the maximum number of batches: those of a search that uses its whole budget, plus the final comparisons.
    pub fn max_batches(&self) -> u64 {
        ((self.budget + if self.free.is_empty() { 0 } else { 3 }) * self.conditions.len()) as u64
    }

    /// Returns the range of each free delay's parameters in the parameter vector.
    pub(super) fn parameter_ranges(&self) -> Vec<Range<usize>> {
        let next = |end: &mut usize, (_, shape): &(Delay, ParametricDist)| {
            *end += shape.form as usize;
            Some(*end - shape.form as usize..*end)
        };
        self.free.iter().scan(0, next).collect()
    }

    pub(super) fn parameter_count(&self) -> usize {
        self.free.iter().map(|(_, shape)| shape.form as usize).sum()
    }

    /// Returns a new mean for the prior, in which each delay that the search has changed has almost no pauses. A delay
    /// is unchanged if all its parameters in `fitted` are zero.
    pub(super) fn prior_without_pauses(&self, fitted: &[f64]) -> Vec<f64> {
        let mut parameters = vec![0.0; fitted.len()];
        for ((_, shape), range) in self.free.iter().zip(self.parameter_ranges()) {
            if fitted[range.clone()].iter().any(|parameter| *parameter != 0.0) {
                shape.remove_pauses(&mut parameters[range]);
            }
        }
        parameters
    }

    /// Returns the distributions of the free delays for `parameters`.
    pub(super) fn delays(&self, parameters: &[f64]) -> Vec<DistSpec<Span>> {
        self.free
            .iter()
            .zip(self.parameter_ranges())
            .map(|((_, shape), range)| shape.to_spec(&parameters[range]))
            .collect()
    }

    /// Returns the free delays as written to the result. A delay that the search did not change keeps its original
    /// distribution.
    pub(super) fn output_delays(&self, parameters: &[f64]) -> Vec<DistSpec<Span>> {
        let mut delays = self.delays(parameters);
        for ((value, (delay, _)), range) in delays.iter_mut().zip(&self.free).zip(self.parameter_ranges()) {
            if parameters[range].iter().all(|parameter| *parameter == 0.0) {
                value.clone_from(delay.get(self.spec));
            }
        }
        delays
    }

    pub(super) fn with_delays(&self, spec: &Spec, delays: &[DistSpec<Span>]) -> Spec {
        let mut spec = spec.clone();
        for ((delay, _), value) in self.free.iter().zip(delays) {
            delay.set(&mut spec, value.clone());
        }
        spec.derive_timeouts(self.files);
        spec
    }

    /// Builds the batches that validate `parameters`, with more requests and different random numbers than the search.
    pub(super) fn validation_batches(&self, parameters: &[f64]) -> Vec<Batch<'_>> {
        self.batches(&self.output_delays(parameters), 2, 4 * self.samples)
    }

    /// Builds one batch per condition.
    pub(super) fn batches(&self, delays: &[DistSpec<Span>], seed_index: u64, size: usize) -> Vec<Batch<'_>> {
        let conditions =
            self.conditions.iter().map(|condition| (self.with_delays(&condition.spec, delays), &condition.selections));
        conditions.map(|(spec, selections)| Batch { spec, files: self.files, selections, seed_index, size }).collect()
    }
}

fn free_delays(
    spec: &Spec,
    files: &Files,
    measured: &[LatencySeries],
    names: &[String],
) -> Result<Vec<(Delay, ParametricDist)>, InputError> {
    let mut free = Vec::new();
    for name in names {
        let resolved = Delay::resolve(name, spec)?;
        free.extend(resolved.into_iter().filter(|delay| !free.contains(delay)).collect::<Vec<_>>());
    }
    if free.len() > MAX_FREE_DELAYS {
        return Err(InputError::new(format!("at most {MAX_FREE_DELAYS} delays can be fitted, got {}", free.len())));
    }
    // A load generator's latencies include its own overhead, which the other free delays would otherwise absorb.
    let is_timed_at_client = measured.iter().any(|series| series.measured_at == MeasurementPoint::Client);
    let is_known = spec.value_origin(&Delay::Client.to_string()) == Some(ValueOrigin::Measured);
    if is_timed_at_client && !is_known && !free.is_empty() && !free.contains(&Delay::Client) {
        free.push(Delay::Client);
    }
    let fastest =
        measured.iter().map(|series| series.points[0].1.min(series.mean.unwrap_or(Span::MAX)).0).min().unwrap_or(1)
            as f64;
    let slowest = |series: &LatencySeries| {
        series.max.map_or(10.0 * series.points[series.points.len() - 1].1.0 as f64, |max| max.0 as f64)
    };
    let longest = measured.iter().map(slowest).fold(0.0, f64::max);
    let has_storage = free.iter().any(|delay| delay.is_storage());
    let shape = |delay: Delay| {
        let form = match delay {
            Delay::Client => DistForm::Constant,
            Delay::Read | Delay::Write => DistForm::WithPauses,
            // At least one delay must have pauses, or the model could not reproduce a sudden slow tail in the
            // measurements. Without a free storage delay, this one gets them.
            Delay::WithinRegion if !has_storage => DistForm::WithPauses,
            _ => DistForm::Smooth,
        };
        Ok((delay, ParametricDist::centered_on(&representative_dist(delay.get(spec), files)?, form, fastest, longest)))
    };
    free.iter().copied().map(shape).collect()
}

/// Returns the selection of simulated requests that corresponds to a measured series.
fn select_requests(series: &LatencySeries, spec: &Spec) -> Result<RequestFilter, InputError> {
    let source = &series.source;
    let names = spec.clients.iter().map(|group| group.name.0.as_str());
    let mut group = None;
    if let Some(client) = series.client.as_deref() {
        group = names.clone().position(|name| name == client);
        if group.is_none() {
            let error = InputError::new(format!("the scenario has no client group named {client:?}"));
            return Err(error.in_file(source).suggest(client, names));
        }
    }

    let groups = group.map_or(&spec.clients[..], |index| &spec.clients[index..=index]);
    let issues = |kind: OpKind| groups.iter().any(|group| issues(group, kind));
    let kind = match series.kind {
        // Load generators call a plain write an update.
        Some(OpKind::Update) if !series.is_read_modify_write && !issues(OpKind::Update) => OpKind::Put,
        Some(kind) => kind,
        None if issues(OpKind::Get) && !issues(OpKind::Put) => OpKind::Get,
        None if issues(OpKind::Put) && !issues(OpKind::Get) => OpKind::Put,
        None => {
            return Err(InputError::new(
                "cannot tell whether the file contains reads or writes; pass it as get=FILE or put=FILE",
            )
            .in_file(source));
        }
    };
    if !issues(kind) {
        let error = InputError::new(format!("{source} contains {}s, but the scenario issues none", op_kind_name(kind)));
        return Err(error.hint(format!("add `{}` to the clients' `mix`", op_kind_name(kind))));
    }
    Ok(RequestFilter { kind, group, measured_at: series.measured_at })
}

fn issues(group: &ClientGroup, kind: OpKind) -> bool {
    let mix = group.normalized_mix();
    let cycles = mix.update + mix.remove;
    let weight = match kind {
        OpKind::Get => mix.get + mix.write_then_read + cycles,
        OpKind::Put => mix.put + mix.write_then_read + cycles,
        OpKind::Update => cycles,
        OpKind::Delete => mix.delete,
    };
    weight > 0.0
}

/// Removes the read-modify-writes that the scenario's clients do not send, and returns a note for each. They are kept
/// if nothing else was measured, so that [`Problem::new`] rejects them.
pub fn skip_unsent_updates(measured: &mut Vec<LatencySeries>, spec: &Spec) -> Vec<String> {
    let is_unsent = |series: &LatencySeries| {
        let mut groups =
            spec.clients.iter().filter(|group| series.client.as_ref().is_none_or(|name| group.name.0 == *name));
        series.is_read_modify_write && !groups.any(|group| issues(group, OpKind::Update))
    };
    if measured.iter().all(is_unsent) {
        return Vec::new();
    }
    let note = |series: LatencySeries| {
        format!(
            "{}: skipped READ-MODIFY-WRITE, because the clients send no updates; add `update` to their `mix` to use it",
            series.source
        )
    };
    measured.extract_if(.., |series| is_unsent(series)).map(note).collect()
}
