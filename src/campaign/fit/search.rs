//! Least squares on the logarithms of quantiles, by the method of Levenberg and Marquardt within a trust region, with
//! simulated derivatives.
//!
//! A few quantiles cannot decide all parameters. A weak prior keeps the others near the scenario's own values, and
//! what the measurements leave open is reported by `warnings`.

use std::ops::Range;

use super::delay::{self, PARAMETERS, PAUSES, SLOPES};
use super::matrix::{Matrix, Normal, dot};
use super::sample::{Batch, Latencies};
use super::{Driver, FitError, Problem};
use crate::kernel::math::{ln, normal_density, normal_quantile, sqrt};
use crate::kernel::time::Span;
use crate::scenario::build::typical;
use crate::scenario::spec::Spec;

/// The batches of one estimate. Derivatives take only one.
pub(super) const BATCHES: u64 = 8;

/// The length of the last estimates, in batches.
pub(super) const BATCHES_MAX: u64 = 4 * BATCHES;

/// The most rounds for the medians alone, for all parameters, and in long runs.
const ROUNDS: [usize; 3] = [6, 12, 3];

/// If the largest error grows by this much in a long run, the search goes on in long runs.
const DRIFT_MIN: f64 = 0.04;

/// How an estimate is simulated.
#[derive(Clone)]
pub(super) enum Runs {
    /// The batches of these numbers, in parallel. Each ends soon after the warm-up.
    Short(Range<u64>),
    /// As many requests in one batch, whose runs last as long as the scenario allows. What adapts to measured
    /// latencies, such as speculative retry, takes minutes to settle.
    Long(Range<u64>),
}

/// Standard deviations of the prior, on logarithms: of a median and of pauses, of a slope, and of the change from one
/// slope to the next.
const PRIOR_MEDIAN: f64 = 1.5;
const PRIOR_SLOPE: f64 = 2.5;
const PRIOR_BEND: f64 = 1.0;

/// From this error on, as the logarithm of a ratio, the search tries again with the robust loss.
const OUT_OF_REACH: f64 = 0.15;

/// What an error costs.
#[derive(Clone, Copy)]
enum Loss {
    Squares,
    /// The pseudo-Huber loss, which grows linearly beyond [`Loss::SCALE`].
    Robust,
}

impl Loss {
    const SCALE: f64 = 3.0;

    fn stretch(self, residual: f64) -> f64 {
        match self {
            Loss::Squares => 1.0,
            Loss::Robust => sqrt(1.0 + residual * residual / (Loss::SCALE * Loss::SCALE)),
        }
    }

    fn cost(self, residual: f64) -> f64 {
        2.0 * residual * residual / (1.0 + self.stretch(residual))
    }

    /// The factor of a row with which least squares descend this loss.
    fn weight(self, residual: f64) -> f64 {
        1.0 / sqrt(self.stretch(residual))
    }
}

/// The quantile of a series.
#[derive(Clone, Copy)]
pub(super) struct Point {
    pub series: usize,
    pub fraction: f64,
}

/// A measured quantile as a logarithm, with the error that is tolerated.
struct Target {
    point: Point,
    log: f64,
    tolerance: f64,
    /// The standard error of its simulation, which is large at a knee.
    noise: f64,
}

/// Where a descent has ended.
struct Attempt {
    parameters: Vec<f64>,
    start: Vec<f64>,
    derivatives: Matrix,
    residuals: Vec<f64>,
}

pub(super) struct Search<'a> {
    problem: &'a Problem<'a>,
    driver: &'a dyn Driver,
    targets: Vec<Target>,
    /// The slowest measured request; if that is not known, ten times the last quantile.
    longest_ns: f64,
    /// The mean of the prior.
    start: Vec<f64>,
    pub parameters: Vec<f64>,
}

impl<'a> Search<'a> {
    pub fn new(problem: &'a Problem<'a>, driver: &'a dyn Driver) -> Result<Search<'a>, FitError> {
        let mut targets = Vec::new();
        for (series, measured) in problem.measured.iter().enumerate() {
            targets.extend(measured.points.iter().enumerate().map(|(at, &(fraction, value))| Target {
                point: Point { series, fraction },
                log: ln(value.0 as f64),
                tolerance: tolerance(fraction, measured.count),
                noise: steepness(&measured.points, at) * standard_error(fraction, problem.samples as u64),
            }));
        }
        let fastest = problem.measured.iter().map(|series| series.points[0].1.0).min().unwrap_or(1) as f64;
        let longest = problem.measured.iter().map(|series| {
            series.max.map_or(10.0 * series.points[series.points.len() - 1].1.0 as f64, |max| max.0 as f64)
        });
        let mut start = Vec::new();
        for delay in &problem.free {
            start.extend(delay::parameters(&typical(delay.get(problem.spec), problem.files)?, fastest / 3.0));
        }
        Ok(Search {
            problem,
            driver,
            targets,
            longest_ns: longest.fold(0.0, f64::max),
            parameters: start.clone(),
            start,
        })
    }

    /// A scenario with the delays of some parameters.
    pub fn spec(&self, base: &Spec, parameters: &[f64]) -> Spec {
        let mut spec = base.clone();
        for (delay, own) in self.problem.free.iter().zip(parameters.chunks(PARAMETERS)) {
            delay.set(&mut spec, delay::distribution(own, self.longest_ns));
        }
        spec
    }

    fn batch(&self, base: &Spec, parameters: &[f64], numbers: Range<u64>) -> Batch<'a> {
        let Problem { files, selections, samples, .. } = self.problem;
        let size = samples / BATCHES as usize * (numbers.end - numbers.start) as usize;
        Batch { spec: self.spec(base, parameters), files, selections, numbers, size }
    }

    /// Simulates the scenario with some parameters.
    pub fn simulate(&self, parameters: &[f64], runs: &Runs) -> Result<Latencies, FitError> {
        let batch = |numbers: Range<u64>| self.batch(self.problem.spec, parameters, numbers);
        let batches = match runs.clone() {
            Runs::Short(numbers) => numbers.map(|number| batch(number..number + 1)).collect(),
            Runs::Long(numbers) => vec![batch(numbers)],
        };
        Ok(Latencies::pooled(self.driver.simulate(&batches)?))
    }

    /// How the logarithms of some quantiles of a scenario change with the parameters, of which only `varied` are tried.
    pub fn derivatives(&self, base: &Spec, points: &[Point], varied: &[usize], batch: u64) -> Result<Matrix, FitError> {
        let step = |parameter: usize| if parameter.is_multiple_of(PARAMETERS) { 0.1 } else { 0.15 };
        let mut batches = vec![self.batch(base, &self.parameters, batch..batch + 1)];
        for &parameter in varied {
            let mut moved = self.parameters.clone();
            moved[parameter] += step(parameter);
            batches.push(self.batch(base, &moved, batch..batch + 1));
        }
        let results: Vec<Latencies> =
            self.driver.simulate(&batches)?.into_iter().map(|one| Latencies::pooled([one])).collect();
        let row = |point: &Point| {
            let log = |result: &Latencies| result.log_quantile(point.series, point.fraction);
            let (mut row, before) = (vec![0.0; self.parameters.len()], log(&results[0]));
            for (&parameter, result) in varied.iter().zip(&results[1..]) {
                row[parameter] = (log(result) - before) / step(parameter);
            }
            row
        };
        Ok(points.iter().map(row).collect())
    }

    /// Finds the parameters. Returns the derivatives of the measured quantiles there.
    pub fn run(&mut self) -> Result<Matrix, FitError> {
        let medians: Vec<usize> = (0..self.parameters.len()).step_by(PARAMETERS).collect();
        // Shapes would otherwise bend to make up for medians that are still far off. Squares would inflate the
        // medians to reach a knee.
        self.descend(&medians, Loss::Robust, ROUNDS[0], &Runs::Short(0..1))?;
        let (rough, start) = (self.parameters.clone(), self.start.clone());
        let mut best = self.descend(&self.in_use(), Loss::Squares, ROUNDS[1], &Runs::Short(0..BATCHES))?;
        if self.add_pauses() {
            best = self.improve(best, Loss::Squares)?;
        }
        if self.largest_error(&best.residuals) >= OUT_OF_REACH && !self.has_pauses() {
            // Squares spread the error of a quantile that is out of reach over its neighbours.
            (self.parameters, self.start) = (rough, start);
            best = self.improve(best, Loss::Robust)?;
        }
        // Pauses make quantiles noisy, so they need the greater number of requests in any case.
        let long = Runs::Long(0..BATCHES_MAX);
        let limit = self.largest_error(&best.residuals) + DRIFT_MIN;
        if self.has_pauses() || self.largest_error(&self.residuals(&self.parameters, &long)?) > limit {
            best = self.descend(&self.in_use(), Loss::Squares, ROUNDS[2], &long)?;
        }
        self.confirmed(best.derivatives)
    }

    /// Of each derivative, what other random draws confirm. Its noise would otherwise count as knowledge of a
    /// parameter that no measured quantile depends on.
    fn confirmed(&self, mut derivatives: Matrix) -> Result<Matrix, FitError> {
        let others = self.derivatives(self.problem.spec, &self.points(), &self.in_use(), 1)?;
        for (one, other) in derivatives.iter_mut().flatten().zip(others.iter().flatten()) {
            *one = one.clamp(other.min(0.0), other.max(0.0));
        }
        Ok(derivatives)
    }

    fn points(&self) -> Vec<Point> {
        self.targets.iter().map(|target| target.point).collect()
    }

    /// The parameters that have an effect.
    pub fn in_use(&self) -> Vec<usize> {
        let has_pauses: Vec<bool> = self.parameters.chunks(PARAMETERS).map(delay::has_pauses).collect();
        let is_used = |at: &usize| has_pauses[at / PARAMETERS] || !PAUSES.contains(&(at % PARAMETERS));
        (0..self.parameters.len()).filter(is_used).collect()
    }

    fn has_pauses(&self) -> bool {
        self.parameters.chunks(PARAMETERS).any(delay::has_pauses)
    }

    /// Replaces the knee of each delay that has one by pauses. Returns whether there was any.
    fn add_pauses(&mut self) -> bool {
        for (own, start) in self.parameters.chunks_mut(PARAMETERS).zip(self.start.chunks_mut(PARAMETERS)) {
            if let Some(other) = delay::with_pauses(own) {
                own.copy_from_slice(&other);
                start[PAUSES].copy_from_slice(&other[PAUSES]);
            }
        }
        self.has_pauses()
    }

    /// Descends from the present parameters, and goes back to an earlier attempt if that was better.
    fn improve(&mut self, earlier: Attempt, loss: Loss) -> Result<Attempt, FitError> {
        let later = self.descend(&self.in_use(), loss, ROUNDS[1], &Runs::Short(0..BATCHES))?;
        let is_better = self.cost(loss, &later.residuals) < self.cost(loss, &earlier.residuals);
        let best = if is_better { later } else { earlier };
        (self.parameters, self.start) = (best.parameters.clone(), best.start.clone());
        Ok(best)
    }

    fn descend(&mut self, varied: &[usize], loss: Loss, rounds: usize, runs: &Runs) -> Result<Attempt, FitError> {
        /// A smaller gain in the cost is within the noise.
        const GAIN_MIN: f64 = 1.0;
        /// The longest step of a parameter, which is a logarithm.
        const RADIUS_MAX: f64 = 1.0;
        let mut residuals = self.residuals(&self.parameters, runs)?;
        let (mut derivatives, mut radius) = (Matrix::new(), RADIUS_MAX);
        for _ in 0..rounds {
            derivatives = self.derivatives(self.problem.spec, &self.points(), varied, 0)?;
            let mut gain = 0.0;
            for _ in 0..3 {
                let step = self.step(&derivatives, &residuals, varied, loss, radius);
                let mut candidate = self.parameters.clone();
                varied.iter().zip(&step).for_each(|(parameter, own)| candidate[*parameter] += own);
                let then = self.residuals(&candidate, runs)?;
                gain = self.cost(loss, &residuals) - self.cost(loss, &then);
                if gain > 0.0 {
                    (self.parameters, residuals, radius) = (candidate, then, RADIUS_MAX.min(1.5 * radius));
                    break;
                }
                radius = longest(&step) / 3.0;
            }
            self.driver.report(self.largest_error(&residuals));
            if gain < GAIN_MIN {
                break;
            }
        }
        Ok(Attempt { parameters: self.parameters.clone(), start: self.start.clone(), derivatives, residuals })
    }

    /// The step of the varied parameters with the least damping that keeps it within the radius.
    fn step(&self, derivatives: &Matrix, residuals: &[f64], varied: &[usize], loss: Loss, radius: f64) -> Vec<f64> {
        let weight = |at: usize| if at < self.targets.len() { loss.weight(residuals[at]) } else { 1.0 };
        let weighted =
            |(at, row): (usize, &Vec<f64>)| varied.iter().map(|parameter| weight(at) * row[*parameter]).collect();
        let rows: Matrix = self.rows(derivatives, |target| target.tolerance).iter().enumerate().map(weighted).collect();
        let downhill =
            |column: usize| -(0..rows.len()).map(|at| rows[at][column] * weight(at) * residuals[at]).sum::<f64>();
        let downhill: Vec<f64> = (0..varied.len()).map(downhill).collect();
        let mut steps = (0..40).map(|doublings| Normal::of(&rows, 0.1 * (1_u64 << doublings) as f64).solve(&downhill));
        steps.find(|step| longest(step) <= radius).unwrap_or_else(|| vec![0.0; varied.len()])
    }

    fn cost(&self, loss: Loss, residuals: &[f64]) -> f64 {
        let (errors, prior) = residuals.split_at(self.targets.len());
        errors.iter().map(|error| loss.cost(*error)).sum::<f64>() + dot(prior, prior)
    }

    /// As the logarithm of a ratio.
    fn largest_error(&self, residuals: &[f64]) -> f64 {
        longest(
            &self
                .targets
                .iter()
                .zip(residuals)
                .map(|(target, residual)| target.tolerance * residual)
                .collect::<Vec<_>>(),
        )
    }

    /// The errors of the measured quantiles, then the deviations from the prior, each over its standard deviation.
    fn residuals(&self, parameters: &[f64], runs: &Runs) -> Result<Vec<f64>, FitError> {
        let latencies = self.simulate(parameters, runs)?;
        let errors = self.targets.iter().map(|Target { point, log, tolerance, .. }| {
            (latencies.log_quantile(point.series, point.fraction) - log) / tolerance
        });
        let moved: Vec<f64> = parameters.iter().zip(&self.start).map(|(now, start)| now - start).collect();
        Ok(errors.chain(prior(parameters.len()).iter().map(|row| dot(row, &moved))).collect())
    }

    /// The derivatives of the residuals as they count for uncertainties, which include the noise of the search.
    pub fn rows_with_noise(&self, derivatives: &Matrix) -> Matrix {
        self.rows(derivatives, |target| sqrt(target.tolerance * target.tolerance + target.noise * target.noise))
    }

    /// The derivatives of the residuals, with these standard deviations of the targets.
    fn rows(&self, derivatives: &Matrix, deviation: fn(&Target) -> f64) -> Matrix {
        let scaled = |(row, target): (&Vec<f64>, &Target)| row.iter().map(|entry| entry / deviation(target)).collect();
        derivatives.iter().zip(&self.targets).map(scaled).chain(prior(self.parameters.len())).collect()
    }
}

fn longest(values: &[f64]) -> f64 {
    values.iter().fold(0.0, |longest, value| value.abs().max(longest))
}

fn prior(parameters: usize) -> Matrix {
    let row = |entries: &[(usize, f64)]| {
        let mut row = vec![0.0; parameters];
        entries.iter().for_each(|(parameter, entry)| row[*parameter] = *entry);
        row
    };
    let mut rows = Matrix::new();
    for parameter in 0..parameters {
        let place = parameter % PARAMETERS;
        rows.push(row(&[(parameter, 1.0 / if SLOPES.contains(&place) { PRIOR_SLOPE } else { PRIOR_MEDIAN })]));
        if SLOPES.contains(&place) && place > SLOPES.start {
            rows.push(row(&[(parameter, 1.0 / PRIOR_BEND), (parameter - 1, -1.0 / PRIOR_BEND)]));
        }
    }
    rows
}

/// The relative error that is tolerated in a quantile: more in the tail, and more if few requests were measured.
fn tolerance(fraction: f64, count: Option<u64>) -> f64 {
    /// The spread of the logarithm of a typical latency.
    const SIGMA: f64 = 0.5;
    let base = if fraction > 0.995 { 0.05 } else { 0.02 };
    let sampling = count.map_or(0.0, |count| SIGMA * standard_error(fraction, count));
    sqrt(base * base + sampling * sampling)
}

/// Of a quantile of so many draws from a standard normal distribution.
fn standard_error(fraction: f64, count: u64) -> f64 {
    sqrt(fraction * (1.0 - fraction) / count.max(1) as f64) / normal_density(normal_quantile(fraction))
}

/// The steeper slope of the logarithm of a latency over the normal quantile, on either side of a point.
fn steepness(points: &[(f64, Span)], at: usize) -> f64 {
    let slopes = points[at.saturating_sub(1)..points.len().min(at + 2)].windows(2).map(|ends| {
        ln(ends[1].1.0 as f64 / ends[0].1.0 as f64) / (normal_quantile(ends[1].0) - normal_quantile(ends[0].0))
    });
    slopes.fold(0.0, f64::max)
}
