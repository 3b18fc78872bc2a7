//! A Levenberg-Marquardt least-squares optimizer with Broyden updates of the Jacobian.
//!
//! The optimizer only proposes parameters and receives their errors; the caller runs the simulations. Errors are in
//! units of their tolerance, and the prior is a standard normal distribution.

use dynamo_sim_core::kernel::sqrt;

use super::matrix::{Matrix, NormalEquations, dot};

/// The largest change of any parameter in one step.
const MAX_TRUST_RADIUS: f64 = 1.0;

/// An error beyond this many tolerances counts linearly (the pseudo-Huber loss), so that one unreachable quantile does
/// not distort the fit of the others.
const HUBER_THRESHOLD: f64 = 3.0;

/// A parameter vector and its errors.
#[derive(Clone, Debug)]
pub(super) struct Evaluation {
    pub parameters: Vec<f64>,
    pub errors: Vec<f64>,
}

pub(super) struct Optimizer {
    pub best: Evaluation,
    /// The latest evaluation, if it is worse than `best`. The search continues from it, because when the cost function
    /// has a curved valley, a worse point can lead to a better one.
    uphill: Option<Evaluation>,
    /// The Jacobian, with a row for each error and a column for each parameter.
    jacobian: Matrix,
    /// The values that the search aims for: `errors` holds the desired errors, and `parameters` the mean of the prior.
    target: Evaluation,
    /// The trust radius: the largest change of any parameter in the next step.
    trust_radius: f64,
}

impl Optimizer {
    pub(super) fn new(start: Evaluation, jacobian: Matrix, target: Evaluation) -> Optimizer {
        Optimizer { best: start, uphill: None, jacobian, target, trust_radius: MAX_TRUST_RADIUS }
    }

    pub(super) fn cost(&self, evaluation: &Evaluation) -> f64 {
        let displacement = difference(&evaluation.parameters, &self.target.parameters);
        difference(&evaluation.errors, &self.target.errors).into_iter().map(huber_loss).sum::<f64>()
            + dot(&displacement, &displacement)
    }

    /// Returns the parameters to try next, or `None` if the expected gain is within the noise.
    pub(super) fn propose(&self) -> Option<Vec<f64>> {
        const MIN_GAIN: f64 = 0.2;
        let current = self.uphill.as_ref().unwrap_or(&self.best);
        let errors = difference(&current.errors, &self.target.errors);
        let mut downhill = difference(&self.target.parameters, &current.parameters);
        let mut rows = Matrix::new();
        for (row, error) in self.jacobian.iter().zip(errors) {
            for (sum, entry) in downhill.iter_mut().zip(row) {
                *sum -= entry * error / huber_scale(error);
            }
            rows.push(row.iter().map(|entry| entry / sqrt(huber_scale(error))).collect());
        }
        // Double the damping until the step is short enough. A damping of 1 corresponds to the prior alone.
        let mut steps =
            (0..40).map(|doublings| NormalEquations::new(&rows, (1_u64 << doublings) as f64).solve(&downhill));
        let step = steps.find(|step| max_abs(step) <= self.trust_radius)?;
        if dot(&step, &downhill) > MIN_GAIN {
            Some(current.parameters.iter().zip(step).map(|(parameter, step)| parameter + step).collect())
        } else {
            None
        }
    }

    /// Updates the Jacobian and the trust radius from the evaluation of a proposal.
    pub(super) fn update(&mut self, next: Evaluation) {
        /// Damps the update of the Jacobian after short steps (below about 0.1), whose effect is mostly noise.
        const MIN_SQUARED_STEP: f64 = 0.01;
        let current = self.uphill.as_ref().unwrap_or(&self.best);
        let cost = self.cost(&next);
        let best_cost = self.cost(&self.best);
        let is_downhill = cost < self.cost(current);
        // A huge cost means that the step overloaded the simulated cluster. Such a step says nothing about the slopes
        // near the current point.
        let is_overloaded = cost > 300.0 + 10.0 * best_cost;
        let step = difference(&next.parameters, &current.parameters);
        if !is_overloaded {
            for (row, change) in self.jacobian.iter_mut().zip(difference(&next.errors, &current.errors)) {
                let correction = (change - dot(row, &step)) / (dot(&step, &step) + MIN_SQUARED_STEP);
                for (entry, step) in row.iter_mut().zip(&step) {
                    *entry += correction * step;
                }
            }
        }
        if cost < best_cost {
            self.best = next;
            self.uphill = None;
            self.trust_radius = MAX_TRUST_RADIUS.min(1.5 * self.trust_radius);
        } else if is_downhill {
            self.uphill = Some(next);
        } else {
            self.trust_radius = 0.6 * max_abs(&step);
            self.uphill = if self.uphill.is_none() && !is_overloaded { Some(next) } else { None };
        }
    }
}

pub(super) fn huber_loss(error: f64) -> f64 {
    2.0 * error * error / (1.0 + huber_scale(error))
}

fn huber_scale(error: f64) -> f64 {
    sqrt(1.0 + error * error / (HUBER_THRESHOLD * HUBER_THRESHOLD))
}

pub(super) fn difference(left: &[f64], right: &[f64]) -> Vec<f64> {
    left.iter().zip(right).map(|(left, right)| left - right).collect()
}

pub(super) fn max_abs(values: &[f64]) -> f64 {
    values.iter().fold(0.0, |max_abs, value| value.abs().max(max_abs))
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::kernel::{exp, ln};

    use super::*;

    #[test]
    fn prior_resolves_underdetermined_parameters() {
        // The measurement says that e^x + e^y is 2, within 2 %. On that curve, (0.511, -1.099) is nearest to (1, -1).
        let evaluate = |parameters: Vec<f64>| Evaluation {
            errors: vec![50.0 * ln((exp(parameters[0]) + exp(parameters[1])) / 2.0)],
            parameters,
        };
        let target = Evaluation { parameters: vec![1.0, -1.0], errors: vec![0.0] };
        let mut optimizer = Optimizer::new(evaluate(vec![0.0, 0.0]), vec![vec![25.0, 25.0]], target);
        for _ in 0..8 {
            if let Some(parameters) = optimizer.propose() {
                optimizer.update(evaluate(parameters));
            }
        }
        let Evaluation { parameters, errors } = &optimizer.best;
        assert!(errors[0].abs() < 1.0 && max_abs(&difference(parameters, &[0.511, -1.099])) < 0.3, "{parameters:?}");
    }
}
