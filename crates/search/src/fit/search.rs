//! Searches for the best fit and for equally good alternatives, within a budget of evaluations.
//!
//! The search starts with pauses in 2 % of storage accesses. If validation rejects the fit, the search restarts with
//! almost no pauses. If the second fit is rejected too, the scenario's delays are kept.

use std::ops::Range;

use dynamo_sim_campaign::runs::Abort;
use dynamo_sim_core::kernel::{Purpose, Stream, exp_m1, ln, normal_quantile};

use super::matrix::Matrix;
use super::optimizer::{Evaluation, Optimizer, difference, huber_loss, max_abs};
use super::problem::{Driver, FitError, Problem};

/// The number of alternative fits besides the best one.
const ALTERNATIVE_FITS: usize = 8;
/// The maximum number of steps for each alternative fit.
const MAX_ALTERNATIVE_STEPS: usize = 8;

/// The maximum number of steps before the Jacobian is recomputed.
const MAX_STEPS_PER_ROUND: usize = 6;

/// The change of a parameter by which derivatives are estimated. Its sign alternates between rounds, so that noise does
/// not push every round in the same direction.
const FINITE_DIFFERENCE_STEP: f64 = 0.2;

/// The reason why a search stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    Converged,
    BudgetExhausted,
    Interrupted,
}

/// The result of a search.
pub(super) struct SearchResult {
    pub stop_reason: StopReason,
    pub evaluations: usize,
    /// The parameters of each fit, best first.
    pub(super) fits: Vec<Vec<f64>>,
    /// The tolerance for the logarithmic error of each measured quantile and mean.
    pub(super) tolerances: Vec<f64>,
    /// The Jacobian of the errors (in tolerances) near the best fit; empty if the search ended before computing it.
    pub(super) jacobian: Matrix,
    /// The latencies of the first evaluation, whose delays have the same medians as the scenario's original delays.
    pub(super) initial_latencies: Vec<super::batch::Latencies>,
    /// The latencies for the final comparison, if the search has already simulated them.
    pub(super) validation_latencies: Option<Vec<super::batch::Latencies>>,
}

impl SearchResult {
    /// Returns whether changing one of `parameters` by a standard deviation moves a measured quantile by over 5 %.
    pub(super) fn depends_on(&self, parameters: Range<usize>) -> bool {
        let mut rows = self.jacobian.iter().zip(&self.tolerances);
        rows.any(|(row, tolerance)| max_abs(&row[parameters.clone()]) * tolerance > 0.05)
    }
}

struct Search<'a> {
    problem: &'a Problem<'a>,
    driver: &'a dyn Driver,
    best: Evaluation,
    prior_mean: Vec<f64>,
    result: SearchResult,
}

/// Runs the search until it converges, exhausts its budget or is interrupted.
pub(super) fn search(problem: &Problem<'_>, driver: &dyn Driver) -> Result<SearchResult, FitError> {
    let parameters = vec![0.0; problem.parameter_count()];
    let latencies = driver.simulate(&problem.batches(&problem.delays(&parameters), 0, problem.samples))?;
    let tolerances = problem.tolerances(&latencies)?;
    let best = Evaluation { parameters, errors: normalized_errors(problem, &latencies, &tolerances) };
    let result = SearchResult {
        stop_reason: StopReason::Converged,
        evaluations: 1,
        fits: Vec::new(),
        tolerances,
        jacobian: Vec::new(),
        initial_latencies: latencies,
        validation_latencies: None,
    };
    let mut search = Search { problem, driver, prior_mean: best.parameters.clone(), best, result };
    let mut is_improved = true;
    if !problem.free.is_empty() {
        match search.fit_and_validate().map(|improved| is_improved = improved).and_then(|()| search.find_alternatives())
        {
            Err(FitError::Aborted(Abort::Stopped)) => search.result.stop_reason = StopReason::Interrupted,
            other => other?,
        }
    }
    // All-zero parameters select the scenario's original delays.
    let best = if is_improved { search.best.parameters } else { vec![0.0; problem.parameter_count()] };
    search.result.fits.insert(0, best);
    Ok(search.result)
}

fn normalized_errors(problem: &Problem<'_>, latencies: &[super::batch::Latencies], tolerances: &[f64]) -> Vec<f64> {
    let mut log_errors = Vec::new();
    for (series, &(condition, selection_index)) in problem.measured.iter().zip(&problem.series_indices) {
        let simulated = &latencies[condition];
        for &(fraction, value) in &series.points {
            log_errors.push(simulated.log_quantile(selection_index, fraction) - ln(series.midpoint_ns(value)));
        }
        if let Some(mean) = series.mean {
            log_errors.push(ln(simulated.mean_ns(selection_index) / mean.0 as f64));
        }
    }
    log_errors.iter().zip(tolerances).map(|(error, tolerance)| error / tolerance).collect()
}

impl Search<'_> {
    fn evaluate(&mut self, candidates: Vec<Vec<f64>>) -> Result<Vec<Evaluation>, FitError> {
        let problem = self.problem;
        let batches =
            candidates.iter().flat_map(|parameters| problem.batches(&problem.delays(parameters), 0, problem.samples));
        let results = self.driver.simulate(&batches.collect::<Vec<_>>())?;
        self.result.evaluations += candidates.len();
        let results = candidates.into_iter().zip(results.chunks(problem.conditions.len()));
        Ok(results
            .map(|(parameters, outcomes)| Evaluation {
                parameters,
                errors: normalized_errors(problem, outcomes, &self.result.tolerances),
            })
            .collect())
    }

    /// Finds the best fit. Returns `false` if the scenario's original delays are better.
    ///
    /// The search starts with pauses in the delays, since it could not discover them otherwise. If the measurements
    /// have no pauses, the search may make them just rare enough to fall beyond a measured percentile. That works only
    /// with the search's own random numbers, so the result is validated with different ones.
    fn fit_and_validate(&mut self) -> Result<bool, FitError> {
        self.find_best()?;
        let baseline = self.driver.simulate(&self.problem.validation_batches(&self.prior_mean))?;
        let mut is_improved = self.best_fit_is_acceptable(&baseline)?;
        let prior_mean = self.problem.prior_without_pauses(&self.best.parameters);
        if !is_improved && prior_mean != self.prior_mean && self.result.stop_reason == StopReason::Converged {
            self.best = self.evaluate(vec![prior_mean.clone()])?.remove(0);
            self.prior_mean = prior_mean;
            self.result.validation_latencies = None;
            self.find_best()?;
            is_improved = self.best_fit_is_acceptable(&baseline)?;
        }
        if !is_improved {
            self.result.validation_latencies = Some(baseline);
        }
        Ok(is_improved)
    }

    /// Returns whether the best fit has no larger maximum error than `other`, or less than half of its total loss.
    fn best_fit_is_acceptable(&mut self, other: &[super::batch::Latencies]) -> Result<bool, FitError> {
        let latencies = self.driver.simulate(&self.problem.validation_batches(&self.best.parameters))?;
        let tolerances = &self.result.tolerances;
        let [best, other] = [&latencies[..], other].map(|latencies| {
            let errors = normalized_errors(self.problem, latencies, tolerances);
            let relative_errors: Vec<_> =
                errors.iter().zip(tolerances).map(|(error, tolerance)| exp_m1(error * tolerance)).collect();
            (max_abs(&relative_errors), errors.into_iter().map(huber_loss).sum::<f64>())
        });
        self.result.validation_latencies = Some(latencies);
        Ok(best.0 <= other.0 || 2.0 * best.1 < other.1)
    }

    fn find_best(&mut self) -> Result<(), FitError> {
        let budget = self.problem.budget;
        let limit = budget - (budget / 3).min(ALTERNATIVE_FITS * MAX_ALTERNATIVE_STEPS);
        let count = self.best.parameters.len();
        let target = Evaluation { parameters: self.prior_mean.clone(), errors: vec![0.0; self.best.errors.len()] };
        // The first round moves only the medians. Otherwise the shapes would be distorted to compensate for wrong
        // medians.
        let mut was_stuck = false;
        for round in 0.. {
            let fit_shapes = round > 0;
            if self.result.evaluations + if fit_shapes { count } else { self.problem.free.len() } >= limit {
                break;
            }
            self.result.jacobian = self.compute_jacobian(
                fit_shapes,
                if round % 2 == 0 { -FINITE_DIFFERENCE_STEP } else { FINITE_DIFFERENCE_STEP },
            )?;
            let mut optimizer = Optimizer::new(self.best.clone(), self.result.jacobian.clone(), target.clone());
            let initial_cost = optimizer.cost(&self.best);
            for _ in 0..MAX_STEPS_PER_ROUND.min(limit - self.result.evaluations) {
                let Some(parameters) = optimizer.propose() else { break };
                optimizer.update(self.evaluate(vec![parameters])?.remove(0));
                self.best = optimizer.best.clone();
            }
            let errors =
                self.best.errors.iter().zip(&self.result.tolerances).map(|(error, tolerance)| error * tolerance);
            self.driver.report_progress(max_abs(&errors.collect::<Vec<_>>()));
            let cost = optimizer.cost(&self.best);
            let is_stuck = fit_shapes && initial_cost - cost < 1.0 + 0.05 * initial_cost;
            // Sampling noise alone adds about 1 per quantile to the cost, so a lower total is as good as it gets. A
            // search that stalls at a higher cost gets one more round.
            if is_stuck && (was_stuck || cost < target.errors.len() as f64) {
                return Ok(());
            }
            was_stuck = is_stuck;
        }
        self.result.stop_reason = StopReason::BudgetExhausted;
        Ok(())
    }

    /// Computes the Jacobian at the best fit. The derivatives of a delay stay 0 if no measured request waits for it.
    fn compute_jacobian(&mut self, fit_shapes: bool, step: f64) -> Result<Matrix, FitError> {
        /// A delay is ignored if changing its median by `step` moves no error by more than this many tolerances.
        const MIN_EFFECT: f64 = 0.05;
        let ranges = self.problem.parameter_ranges();
        let mut jacobian = vec![vec![0.0; self.best.parameters.len()]; self.best.errors.len()];
        let mut columns = self.finite_differences(ranges.iter().map(|range| range.start).collect(), step)?;
        columns.retain(|(_, change)| max_abs(change) > MIN_EFFECT);
        let relevant_ranges =
            ranges.iter().filter(|range| fit_shapes && columns.iter().any(|(median, _)| *median == range.start));
        let shapes = relevant_ranges.flat_map(|range| range.start + 1..range.end).collect();
        for (parameter, change) in columns.into_iter().chain(self.finite_differences(shapes, step)?) {
            for (row, change) in jacobian.iter_mut().zip(change) {
                row[parameter] = change / step;
            }
        }
        Ok(jacobian)
    }

    /// Returns the change in the errors from adding `step` to each parameter in `indices`, one at a time.
    fn finite_differences(&mut self, indices: Vec<usize>, step: f64) -> Result<Vec<(usize, Vec<f64>)>, FitError> {
        let perturb = |parameter: &usize| {
            let mut parameters = self.best.parameters.clone();
            parameters[*parameter] += step;
            parameters
        };
        let results = self.evaluate(indices.iter().map(perturb).collect())?;
        Ok(indices
            .into_iter()
            .zip(results.iter().map(|result| difference(&result.errors, &self.best.errors)))
            .collect())
    }

    /// Finds the alternative fits by randomized maximum likelihood: each one fits the measurements with fresh noise
    /// added, using a newly sampled prior mean.
    fn find_alternatives(&mut self) -> Result<(), FitError> {
        /// With fewer steps the fits would stay near the best one, and the range would be too narrow.
        const MIN_STEPS: usize = 4;
        let steps =
            (self.problem.budget.saturating_sub(self.result.evaluations) / ALTERNATIVE_FITS).min(MAX_ALTERNATIVE_STEPS);
        if steps < MIN_STEPS {
            return Ok(());
        }
        let mut stream = Stream::new(self.problem.spec.seed.0, Purpose::Prediction, 1);
        let [parameters, errors] =
            [&self.best.parameters, &self.best.errors].map(|values| stratified_normals(&mut stream, values.len()));
        let new_optimizer = |(offsets, errors): (Vec<f64>, Vec<f64>)| {
            let parameters = offsets.iter().zip(&self.prior_mean).map(|(offset, mean)| offset + mean).collect();
            Optimizer::new(self.best.clone(), self.result.jacobian.clone(), Evaluation { parameters, errors })
        };
        let mut optimizers: Vec<Optimizer> = parameters.into_iter().zip(errors).map(new_optimizer).collect();
        for _ in 0..steps {
            let (active, proposals): (Vec<&mut Optimizer>, Vec<Vec<f64>>) =
                optimizers.iter_mut().filter_map(|optimizer| optimizer.propose().map(|next| (optimizer, next))).unzip();
            for (optimizer, next) in active.into_iter().zip(self.evaluate(proposals)?) {
                optimizer.update(next);
            }
        }
        self.result.fits = optimizers.into_iter().map(|optimizer| optimizer.best.parameters).collect();
        Ok(())
    }
}

/// Samples `count` standard normal values for each alternative fit. Across the fits, each value takes evenly spaced
/// quantiles in random order, and the two fits of a pair get opposite signs. The spread of the fits then does not
/// depend on chance.
fn stratified_normals(stream: &mut Stream, count: usize) -> Matrix {
    let mut fits = vec![Vec::new(); ALTERNATIVE_FITS];
    for _ in 0..count {
        let mut strata: Vec<usize> = (0..ALTERNATIVE_FITS / 2).collect();
        stream.shuffle(&mut strata);
        for (pair, stratum) in fits.chunks_mut(2).zip(strata) {
            let sample = normal_quantile((stratum as f64 + 0.5) / ALTERNATIVE_FITS as f64)
                * if stream.chance(0.5) { 1.0 } else { -1.0 };
            pair[0].push(sample);
            pair[1].push(-sample);
        }
    }
    fits
}
