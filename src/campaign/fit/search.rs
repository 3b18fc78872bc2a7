//! Searches for the best fit and for equally good alternatives, within a budget of evaluations.

use std::ops::Range;

use super::descent::{Descent, Estimate, difference, loss, max_abs};
use super::matrix::Matrix;
use super::problem::{Driver, FitError, Problem};
use crate::campaign::runs::abort::Abort;
use crate::kernel::math::{exp_m1, ln, normal_quantile};
use crate::kernel::rng::{Purpose, Stream};

/// The number of alternative fits besides the best one.
const OTHERS: usize = 8;
/// The maximum number of steps for each alternative fit.
const STEPS_OF_OTHERS: usize = 8;

/// The maximum number of steps before the Jacobian is recomputed.
const STEPS: usize = 6;

/// The finite-difference step for derivatives. Its sign alternates between rounds, so that their noise does too.
const STEP: f64 = 0.2;

/// The reason why a search stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    Converged,
    Budget,
    Interrupted,
}

/// The result of a search.
pub struct SearchResult {
    pub ending: Ending,
    pub evaluations: usize,
    /// The parameters of each fit, best first.
    pub(super) fits: Vec<Vec<f64>>,
    /// The tolerance for the logarithmic error of each measured quantile.
    pub(super) tolerances: Vec<f64>,
    /// The Jacobian of the errors (in tolerances) near the best fit; empty if the search ended before computing it.
    pub(super) derivatives: Matrix,
    /// The latencies of the first evaluation, whose delays have the same medians as the scenario's original delays.
    pub(super) start: Vec<super::sample::Latencies>,
    /// The latencies for the final comparison, if the search has already simulated them.
    pub(super) compared: Option<Vec<super::sample::Latencies>>,
}

impl SearchResult {
    /// Returns whether changing one of `parameters` by a standard deviation moves a measured quantile by over 5 %.
    pub(super) fn depends_on(&self, parameters: Range<usize>) -> bool {
        let mut rows = self.derivatives.iter().zip(&self.tolerances);
        rows.any(|(row, tolerance)| max_abs(&row[parameters.clone()]) * tolerance > 0.05)
    }
}

struct Search<'a> {
    problem: &'a Problem<'a>,
    driver: &'a dyn Driver,
    best: Estimate,
    centre: Vec<f64>,
    found: SearchResult,
}

/// Runs the search until it converges, exhausts its budget or is interrupted.
pub(super) fn search(problem: &Problem<'_>, driver: &dyn Driver) -> Result<SearchResult, FitError> {
    let parameters = vec![0.0; problem.parameter_count()];
    let latencies = driver.simulate(&problem.batches(&problem.delays(&parameters), 0, problem.samples))?;
    let tolerances = problem.tolerances(&latencies)?;
    let best = Estimate { parameters, errors: errors(problem, &latencies, &tolerances) };
    let result = SearchResult {
        ending: Ending::Converged,
        evaluations: 1,
        fits: Vec::new(),
        tolerances,
        derivatives: Vec::new(),
        start: latencies,
        compared: None,
    };
    let mut search = Search { problem, driver, centre: best.parameters.clone(), best, found: result };
    let mut is_improved = true;
    if !problem.free.is_empty() {
        match search.improve().map(|improved| is_improved = improved).and_then(|()| search.find_others()) {
            Err(FitError::Aborted(Abort::Stopped)) => search.found.ending = Ending::Interrupted,
            other => other?,
        }
    }
    // All-zero parameters select the scenario's original delays.
    let best = if is_improved { search.best.parameters } else { vec![0.0; problem.parameter_count()] };
    search.found.fits.insert(0, best);
    Ok(search.found)
}

fn errors(problem: &Problem<'_>, latencies: &[super::sample::Latencies], tolerances: &[f64]) -> Vec<f64> {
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
    fn evaluate(&mut self, candidates: Vec<Vec<f64>>) -> Result<Vec<Estimate>, FitError> {
        let problem = self.problem;
        let batches =
            candidates.iter().flat_map(|parameters| problem.batches(&problem.delays(parameters), 0, problem.samples));
        let results = self.driver.simulate(&batches.collect::<Vec<_>>())?;
        self.found.evaluations += candidates.len();
        let results = candidates.into_iter().zip(results.chunks(problem.conditions.len()));
        Ok(results
            .map(|(parameters, outcomes)| Estimate {
                parameters,
                errors: errors(problem, outcomes, &self.found.tolerances),
            })
            .collect())
    }

    /// Finds the best fit. Returns `false` if the scenario's original delays are better.
    ///
    /// The search starts with pauses in the delays, since it could not discover them otherwise. If the measurements
    /// have no pauses, the search may hide their knee just beyond a measured percentile, which works only for its own
    /// random numbers. The result is therefore validated with different ones.
    fn improve(&mut self) -> Result<bool, FitError> {
        self.find_best()?;
        let baseline = self.driver.simulate(&self.problem.for_comparison(&self.centre))?;
        let mut is_improved = self.is_as_good_as(&baseline)?;
        let prior_mean = self.problem.without_pauses(&self.best.parameters);
        if !is_improved && prior_mean != self.centre && self.found.ending == Ending::Converged {
            self.best = self.evaluate(vec![prior_mean.clone()])?.remove(0);
            self.centre = prior_mean;
            self.found.compared = None;
            self.find_best()?;
            is_improved = self.is_as_good_as(&baseline)?;
        }
        if !is_improved {
            self.found.compared = Some(baseline);
        }
        Ok(is_improved)
    }

    /// Returns whether the best fit has no larger maximum error than `other`, or less than half of its total loss.
    fn is_as_good_as(&mut self, other: &[super::sample::Latencies]) -> Result<bool, FitError> {
        let latencies = self.driver.simulate(&self.problem.for_comparison(&self.best.parameters))?;
        let tolerances = &self.found.tolerances;
        let [best, other] = [&latencies[..], other].map(|latencies| {
            let errors = errors(self.problem, latencies, tolerances);
            let relative_errors: Vec<_> =
                errors.iter().zip(tolerances).map(|(error, tolerance)| exp_m1(error * tolerance)).collect();
            (max_abs(&relative_errors), errors.into_iter().map(loss).sum::<f64>())
        });
        self.found.compared = Some(latencies);
        Ok(best.0 <= other.0 || 2.0 * best.1 < other.1)
    }

    fn find_best(&mut self) -> Result<(), FitError> {
        let budget = self.problem.budget;
        let limit = budget - (budget / 3).min(OTHERS * STEPS_OF_OTHERS);
        let count = self.best.parameters.len();
        let target = Estimate { parameters: self.centre.clone(), errors: vec![0.0; self.best.errors.len()] };
        // The first round moves only the medians. Otherwise the shapes would be distorted to compensate for wrong
        // medians.
        let mut was_stuck = false;
        for round in 0.. {
            let fit_shapes = round > 0;
            if self.found.evaluations + if fit_shapes { count } else { self.problem.free.len() } >= limit {
                break;
            }
            self.found.derivatives = self.derivatives(fit_shapes, if round % 2 == 0 { -STEP } else { STEP })?;
            let mut optimizer = Descent::new(self.best.clone(), self.found.derivatives.clone(), target.clone());
            let initial_cost = optimizer.cost(&self.best);
            for _ in 0..STEPS.min(limit - self.found.evaluations) {
                let Some(parameters) = optimizer.proposal() else { break };
                optimizer.learn(self.evaluate(vec![parameters])?.remove(0));
                self.best = optimizer.best.clone();
            }
            let errors =
                self.best.errors.iter().zip(&self.found.tolerances).map(|(error, tolerance)| error * tolerance);
            self.driver.report(max_abs(&errors.collect::<Vec<_>>()));
            let cost = optimizer.cost(&self.best);
            let is_stuck = fit_shapes && initial_cost - cost < 1.0 + 0.05 * initial_cost;
            // Noise alone explains a cost of 1 per quantile. A search that stalls at a higher cost gets one more round.
            if is_stuck && (was_stuck || cost < target.errors.len() as f64) {
                return Ok(());
            }
            was_stuck = is_stuck;
        }
        self.found.ending = Ending::Budget;
        Ok(())
    }

    /// Computes the Jacobian at the best fit. The derivatives of a delay stay 0 if no measured request waits for it.
    fn derivatives(&mut self, fit_shapes: bool, step: f64) -> Result<Matrix, FitError> {
        /// A delay is ignored if a step of its median changes no error by more than this many tolerances.
        const EFFECT_MIN: f64 = 0.05;
        let ranges = self.problem.parameter_ranges();
        let mut jacobian = vec![vec![0.0; self.best.parameters.len()]; self.best.errors.len()];
        let mut columns = self.changes(ranges.iter().map(|range| range.start).collect(), step)?;
        columns.retain(|(_, change)| max_abs(change) > EFFECT_MIN);
        let relevant_ranges =
            ranges.iter().filter(|range| fit_shapes && columns.iter().any(|(median, _)| *median == range.start));
        let shapes = relevant_ranges.flat_map(|range| range.start + 1..range.end).collect();
        for (parameter, change) in columns.into_iter().chain(self.changes(shapes, step)?) {
            for (row, change) in jacobian.iter_mut().zip(change) {
                row[parameter] = change / step;
            }
        }
        Ok(jacobian)
    }

    /// Returns the change in the errors from adding `step` to each parameter in `indices`, one at a time.
    fn changes(&mut self, indices: Vec<usize>, step: f64) -> Result<Vec<(usize, Vec<f64>)>, FitError> {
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
    fn find_others(&mut self) -> Result<(), FitError> {
        /// With fewer steps the fits would stay near the best one, and the range would be too narrow.
        const STEPS_MIN: usize = 4;
        let steps = (self.problem.budget.saturating_sub(self.found.evaluations) / OTHERS).min(STEPS_OF_OTHERS);
        if steps < STEPS_MIN {
            return Ok(());
        }
        let mut stream = Stream::new(self.problem.spec.seed.0, Purpose::Prediction, 1);
        let [parameters, errors] =
            [&self.best.parameters, &self.best.errors].map(|values| draws(&mut stream, values.len()));
        let new_optimizer = |(offsets, errors): (Vec<f64>, Vec<f64>)| {
            let parameters = offsets.iter().zip(&self.centre).map(|(offset, mean)| offset + mean).collect();
            Descent::new(self.best.clone(), self.found.derivatives.clone(), Estimate { parameters, errors })
        };
        let mut optimizers: Vec<Descent> = parameters.into_iter().zip(errors).map(new_optimizer).collect();
        for _ in 0..steps {
            let (active, proposals): (Vec<&mut Descent>, Vec<Vec<f64>>) = optimizers
                .iter_mut()
                .filter_map(|optimizer| optimizer.proposal().map(|next| (optimizer, next)))
                .unzip();
            for (optimizer, next) in active.into_iter().zip(self.evaluate(proposals)?) {
                optimizer.learn(next);
            }
        }
        self.found.fits = optimizers.into_iter().map(|optimizer| optimizer.best.parameters).collect();
        Ok(())
    }
}

/// Samples `count` standard normal values for each alternative fit. The samples are stratified over the fits and come
/// in antithetic pairs, so that the spread of the fits does not depend on chance.
fn draws(stream: &mut Stream, count: usize) -> Matrix {
    let mut fits = vec![Vec::new(); OTHERS];
    for _ in 0..count {
        let mut strata: Vec<usize> = (0..OTHERS / 2).collect();
        stream.shuffle(&mut strata);
        for (pair, stratum) in fits.chunks_mut(2).zip(strata) {
            let sample =
                normal_quantile((stratum as f64 + 0.5) / OTHERS as f64) * if stream.chance(0.5) { 1.0 } else { -1.0 };
            pair[0].push(sample);
            pair[1].push(-sample);
        }
    }
    fits
}
