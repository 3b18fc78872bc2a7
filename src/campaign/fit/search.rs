//! The search for the best fit, and for others that are as good, within a budget of evaluations.

use std::ops::Range;

use super::descent::{Descent, Estimate, difference, loss, max_abs};
use super::matrix::Matrix;
use super::problem::{Driver, FitError, Problem};
use crate::campaign::runs::abort::Abort;
use crate::kernel::math::{exp_m1, ln, normal_quantile};
use crate::kernel::rng::{Purpose, Stream};

/// The number of alternative fits besides the best one. `STEPS_OF_OTHERS` is the maximum number of steps for each.
const OTHERS: usize = 8;
const STEPS_OF_OTHERS: usize = 8;

/// The maximum number of steps before the derivatives are computed again.
const STEPS: usize = 6;

/// The finite-difference step for derivatives. Its sign alternates between rounds, so that their noise does too.
const STEP: f64 = 0.2;

/// Why a search has ended.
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
    /// The parameters of each fit, the best first.
    pub(super) fits: Vec<Vec<f64>>,
    /// The tolerated error of the logarithm of each measured quantile.
    pub(super) tolerances: Vec<f64>,
    /// The Jacobian of the errors (in tolerances) near the best fit; empty if the search ended before computing it.
    pub(super) derivatives: Matrix,
    /// The first evaluation, whose delays have the medians of the scenario's own.
    pub(super) start: Vec<super::sample::Latencies>,
    /// The latencies of the best fit for the comparison, if the search has come so far.
    pub(super) compared: Option<Vec<super::sample::Latencies>>,
}

impl SearchResult {
    /// Whether a standard deviation of one of these parameters moves a measured quantile by over 5 %.
    pub(super) fn depends_on(&self, parameters: Range<usize>) -> bool {
        let mut rows = self.derivatives.iter().zip(&self.tolerances);
        rows.any(|(row, unit)| max_abs(&row[parameters.clone()]) * unit > 0.05)
    }
}

struct Search<'a> {
    problem: &'a Problem<'a>,
    driver: &'a dyn Driver,
    best: Estimate,
    /// The centre of the prior.
    centre: Vec<f64>,
    found: SearchResult,
}

/// Searches until it converges, the budget is spent or the driver is stopped.
pub(super) fn search(problem: &Problem<'_>, driver: &dyn Driver) -> Result<SearchResult, FitError> {
    let parameters = vec![0.0; problem.parameter_count()];
    let latencies = driver.simulate(&problem.batches(&problem.delays(&parameters), 0, problem.samples))?;
    let tolerances = problem.tolerances(&latencies)?;
    let best = Estimate { parameters, errors: errors(problem, &latencies, &tolerances) };
    let found = SearchResult {
        ending: Ending::Converged,
        evaluations: 1,
        fits: Vec::new(),
        tolerances,
        derivatives: Vec::new(),
        start: latencies,
        compared: None,
    };
    let mut search = Search { problem, driver, centre: best.parameters.clone(), best, found };
    let mut is_improved = true;
    if !problem.free.is_empty() {
        match search.improve().map(|answer| is_improved = answer).and_then(|()| search.find_others()) {
            Err(FitError::Aborted(Abort::Stopped)) => search.found.ending = Ending::Interrupted,
            other => other?,
        }
    }
    // Parameters of 0 are written as the scenario's own delays.
    let best = if is_improved { search.best.parameters } else { vec![0.0; problem.parameter_count()] };
    search.found.fits.insert(0, best);
    Ok(search.found)
}

fn errors(problem: &Problem<'_>, latencies: &[super::sample::Latencies], tolerances: &[f64]) -> Vec<f64> {
    let mut logs = Vec::new();
    for (series, &(condition, selection_index)) in problem.measured.iter().zip(&problem.series_indices) {
        let simulated = &latencies[condition];
        for &(fraction, value) in &series.points {
            logs.push(simulated.log_quantile(selection_index, fraction) - ln(series.midpoint_ns(value)));
        }
        if let Some(mean) = series.mean {
            logs.push(ln(simulated.mean_ns(selection_index) / mean.0 as f64));
        }
    }
    logs.iter().zip(tolerances).map(|(error, tolerance)| error / tolerance).collect()
}

impl Search<'_> {
    fn evaluate(&mut self, all: Vec<Vec<f64>>) -> Result<Vec<Estimate>, FitError> {
        let problem = self.problem;
        let batches =
            all.iter().flat_map(|parameters| problem.batches(&problem.delays(parameters), 0, problem.samples));
        let results = self.driver.simulate(&batches.collect::<Vec<_>>())?;
        self.found.evaluations += all.len();
        let results = all.into_iter().zip(results.chunks(problem.conditions.len()));
        Ok(results
            .map(|(parameters, outcomes)| Estimate {
                parameters,
                errors: errors(problem, outcomes, &self.found.tolerances),
            })
            .collect())
    }

    /// Finds the best fit. Returns false if the scenario's own delays are better.
    ///
    /// The search starts with pauses in the delays, since it could not discover them otherwise. If the measurements
    /// have no pauses, the search may hide their knee just beyond a measured percentile, which works only for its own
    /// random draws. The result is therefore validated with different draws.
    fn improve(&mut self) -> Result<bool, FitError> {
        self.find_best()?;
        let outcomes = self.driver.simulate(&self.problem.for_comparison(&self.centre))?;
        let mut is_improved = self.is_as_good_as(&outcomes)?;
        let centre = self.problem.without_pauses(&self.best.parameters);
        if !is_improved && centre != self.centre && self.found.ending == Ending::Converged {
            self.best = self.evaluate(vec![centre.clone()])?.remove(0);
            self.centre = centre;
            self.found.compared = None;
            self.find_best()?;
            is_improved = self.is_as_good_as(&outcomes)?;
        }
        if !is_improved {
            self.found.compared = Some(outcomes);
        }
        Ok(is_improved)
    }

    /// Whether the best fit's largest error is no larger than that of `other`, or its total loss is less than half.
    fn is_as_good_as(&mut self, other: &[super::sample::Latencies]) -> Result<bool, FitError> {
        let latencies = self.driver.simulate(&self.problem.for_comparison(&self.best.parameters))?;
        let tolerances = &self.found.tolerances;
        let [best, other] = [&latencies[..], other].map(|latencies| {
            let errors = errors(self.problem, latencies, tolerances);
            let shares: Vec<_> = errors.iter().zip(tolerances).map(|(error, unit)| exp_m1(error * unit)).collect();
            (max_abs(&shares), errors.into_iter().map(loss).sum::<f64>())
        });
        self.found.compared = Some(latencies);
        Ok(best.0 <= other.0 || 2.0 * best.1 < other.1)
    }

    fn find_best(&mut self) -> Result<(), FitError> {
        let budget = self.problem.budget;
        let limit = budget - (budget / 3).min(OTHERS * STEPS_OF_OTHERS);
        let count = self.best.parameters.len();
        let goal = Estimate { parameters: self.centre.clone(), errors: vec![0.0; self.best.errors.len()] };
        // The first round moves only the medians. Otherwise the shapes would be distorted to compensate for wrong
        // medians.
        let mut was_stuck = false;
        for round in 0.. {
            let has_shapes = round > 0;
            if self.found.evaluations + if has_shapes { count } else { self.problem.free.len() } >= limit {
                break;
            }
            self.found.derivatives = self.derivatives(has_shapes, if round % 2 == 0 { -STEP } else { STEP })?;
            let mut descent = Descent::new(self.best.clone(), self.found.derivatives.clone(), goal.clone());
            let before = descent.cost(&self.best);
            for _ in 0..STEPS.min(limit - self.found.evaluations) {
                let Some(parameters) = descent.proposal() else { break };
                descent.learn(self.evaluate(vec![parameters])?.remove(0));
                self.best = descent.best.clone();
            }
            let errors = self.best.errors.iter().zip(&self.found.tolerances).map(|(error, unit)| error * unit);
            self.driver.report(max_abs(&errors.collect::<Vec<_>>()));
            let cost = descent.cost(&self.best);
            let is_stuck = has_shapes && before - cost < 1.0 + 0.05 * before;
            // Noise alone explains a cost of 1 per quantile. A search that stalls at a higher cost gets one more round.
            if is_stuck && (was_stuck || cost < goal.errors.len() as f64) {
                return Ok(());
            }
            was_stuck = is_stuck;
        }
        self.found.ending = Ending::Budget;
        Ok(())
    }

    /// Computes the Jacobian at the best fit. The derivatives of a delay stay 0 if no measured request waits for it.
    fn derivatives(&mut self, has_shapes: bool, step: f64) -> Result<Matrix, FitError> {
        /// A delay is ignored if a step of its median changes no error by more than this many tolerances.
        const EFFECT_MIN: f64 = 0.05;
        let ranges = self.problem.parameter_ranges();
        let mut derivatives = vec![vec![0.0; self.best.parameters.len()]; self.best.errors.len()];
        let mut columns = self.changes(ranges.iter().map(|range| range.start).collect(), step)?;
        columns.retain(|(_, change)| max_abs(change) > EFFECT_MIN);
        let matter =
            ranges.iter().filter(|range| has_shapes && columns.iter().any(|(median, _)| *median == range.start));
        let shapes = matter.flat_map(|range| range.start + 1..range.end).collect();
        for (parameter, change) in columns.into_iter().chain(self.changes(shapes, step)?) {
            for (row, change) in derivatives.iter_mut().zip(change) {
                row[parameter] = change / step;
            }
        }
        Ok(derivatives)
    }

    /// How the errors change with a step of each of these parameters.
    fn changes(&mut self, varied: Vec<usize>, step: f64) -> Result<Vec<(usize, Vec<f64>)>, FitError> {
        let moved = |parameter: &usize| {
            let mut parameters = self.best.parameters.clone();
            parameters[*parameter] += step;
            parameters
        };
        let results = self.evaluate(varied.iter().map(moved).collect())?;
        Ok(varied.into_iter().zip(results.iter().map(|result| difference(&result.errors, &self.best.errors))).collect())
    }

    /// Finds the alternative fits by randomised maximum likelihood: each fits the measurements with fresh noise added,
    /// and with a freshly drawn centre of the prior.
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
        let start = |(offsets, errors): (Vec<f64>, Vec<f64>)| {
            let parameters = offsets.iter().zip(&self.centre).map(|(offset, centre)| offset + centre).collect();
            Descent::new(self.best.clone(), self.found.derivatives.clone(), Estimate { parameters, errors })
        };
        let mut descents: Vec<Descent> = parameters.into_iter().zip(errors).map(start).collect();
        for _ in 0..steps {
            let (going, proposals): (Vec<&mut Descent>, Vec<Vec<f64>>) =
                descents.iter_mut().filter_map(|descent| descent.proposal().map(|next| (descent, next))).unzip();
            for (descent, next) in going.into_iter().zip(self.evaluate(proposals)?) {
                descent.learn(next);
            }
        }
        self.found.fits = descents.into_iter().map(|descent| descent.best.parameters).collect();
        Ok(())
    }
}

/// Draws `count` standard normal values for each alternative fit. The draws are stratified over the fits and come in
/// opposite pairs, so that the width of a range does not depend on chance.
fn draws(stream: &mut Stream, count: usize) -> Matrix {
    let mut fits = vec![Vec::new(); OTHERS];
    for _ in 0..count {
        let mut strata: Vec<usize> = (0..OTHERS / 2).collect();
        stream.shuffle(&mut strata);
        for (pair, stratum) in fits.chunks_mut(2).zip(strata) {
            let draw =
                normal_quantile((stratum as f64 + 0.5) / OTHERS as f64) * if stream.chance(0.5) { 1.0 } else { -1.0 };
            pair[0].push(draw);
            pair[1].push(-draw);
        }
    }
    fits
}
