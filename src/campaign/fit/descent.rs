//! Least squares by the method of Levenberg and Marquardt, with Broyden's update of the derivatives.
//!
//! The optimizer only proposes parameters and receives their errors; the caller runs the simulations. Errors are in
//! units of their tolerance, and the prior is a standard normal distribution.

use super::matrix::{Matrix, NormalEquations, dot};
use crate::kernel::math::sqrt;

/// The largest change of any parameter in one step.
const RADIUS_MAX: f64 = 1.0;

/// An error beyond this many tolerances counts linearly (the pseudo-Huber loss), so that one unreachable quantile does
/// not distort the fit of the others.
const LINEAR_FROM: f64 = 3.0;

/// Parameters with their errors.
#[derive(Clone, Debug)]
pub(super) struct Estimate {
    pub parameters: Vec<f64>,
    pub errors: Vec<f64>,
}

pub(super) struct Descent {
    pub best: Estimate,
    /// The latest estimate, if it is worse than `best`. The search continues from it, since in a curved valley the next
    /// steps may descend further ahead.
    uphill: Option<Estimate>,
    /// The Jacobian, with a row for each error and a column for each parameter.
    derivatives: Matrix,
    /// The errors that are aimed at, and the centre of the prior.
    goal: Estimate,
    radius: f64,
}

impl Descent {
    pub fn new(start: Estimate, derivatives: Matrix, goal: Estimate) -> Descent {
        Descent { best: start, uphill: None, derivatives, goal, radius: RADIUS_MAX }
    }

    pub fn cost(&self, estimate: &Estimate) -> f64 {
        let moved = difference(&estimate.parameters, &self.goal.parameters);
        difference(&estimate.errors, &self.goal.errors).into_iter().map(loss).sum::<f64>() + dot(&moved, &moved)
    }

    /// The parameters to try next; `None` if the expected gain is within the noise.
    pub fn proposal(&self) -> Option<Vec<f64>> {
        const GAIN_MIN: f64 = 0.2;
        let from = self.uphill.as_ref().unwrap_or(&self.best);
        let errors = difference(&from.errors, &self.goal.errors);
        let mut downhill = difference(&self.goal.parameters, &from.parameters);
        let mut rows = Matrix::new();
        for (row, error) in self.derivatives.iter().zip(errors) {
            for (sum, entry) in downhill.iter_mut().zip(row) {
                *sum -= entry * error / huber_scale(error);
            }
            rows.push(row.iter().map(|entry| entry / sqrt(huber_scale(error))).collect());
        }
        // Double the damping until the step is short enough. A damping of 1 corresponds to the prior alone.
        let mut steps =
            (0..40).map(|doublings| NormalEquations::new(&rows, (1_u64 << doublings) as f64).solve(&downhill));
        let step = steps.find(|step| max_abs(step) <= self.radius)?;
        if dot(&step, &downhill) > GAIN_MIN {
            Some(from.parameters.iter().zip(step).map(|(parameter, step)| parameter + step).collect())
        } else {
            None
        }
    }

    /// Updates the derivatives and the step size with the errors that a proposal gave.
    pub fn learn(&mut self, next: Estimate) {
        /// A shorter step shows mostly noise.
        const SQUARED_STEP_MIN: f64 = 0.01;
        let from = self.uphill.as_ref().unwrap_or(&self.best);
        let cost = self.cost(&next);
        let least = self.cost(&self.best);
        let is_down = cost < self.cost(from);
        // A step into overload says nothing about the slopes here.
        let is_overloaded = cost > 300.0 + 10.0 * least;
        let step = difference(&next.parameters, &from.parameters);
        if !is_overloaded {
            for (row, change) in self.derivatives.iter_mut().zip(difference(&next.errors, &from.errors)) {
                let surprise = (change - dot(row, &step)) / (dot(&step, &step) + SQUARED_STEP_MIN);
                for (entry, step) in row.iter_mut().zip(&step) {
                    *entry += surprise * step;
                }
            }
        }
        if cost < least {
            self.best = next;
            self.uphill = None;
            self.radius = RADIUS_MAX.min(1.5 * self.radius);
        } else if is_down {
            self.uphill = Some(next);
        } else {
            self.radius = 0.6 * max_abs(&step);
            self.uphill = if self.uphill.is_none() && !is_overloaded { Some(next) } else { None };
        }
    }
}

pub(super) fn loss(error: f64) -> f64 {
    2.0 * error * error / (1.0 + huber_scale(error))
}

fn huber_scale(error: f64) -> f64 {
    sqrt(1.0 + error * error / (LINEAR_FROM * LINEAR_FROM))
}

pub(super) fn difference(left: &[f64], right: &[f64]) -> Vec<f64> {
    left.iter().zip(right).map(|(left, right)| left - right).collect()
}

pub(super) fn max_abs(values: &[f64]) -> f64 {
    values.iter().fold(0.0, |max_abs, value| value.abs().max(max_abs))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::math::{exp, ln};

    #[test]
    fn where_only_a_sum_is_measured_the_prior_decides_its_parts() {
        // e^x + e^y is 2 within 2 %. The point of that curve which is nearest to (1, -1) is (0.511, -1.099).
        let estimate = |parameters: Vec<f64>| Estimate {
            errors: vec![50.0 * ln((exp(parameters[0]) + exp(parameters[1])) / 2.0)],
            parameters,
        };
        let goal = Estimate { parameters: vec![1.0, -1.0], errors: vec![0.0] };
        let mut descent = Descent::new(estimate(vec![0.0, 0.0]), vec![vec![25.0, 25.0]], goal);
        for _ in 0..8 {
            if let Some(parameters) = descent.proposal() {
                descent.learn(estimate(parameters));
            }
        }
        let Estimate { parameters, errors } = &descent.best;
        assert!(errors[0].abs() < 1.0 && max_abs(&difference(parameters, &[0.511, -1.099])) < 0.3, "{parameters:?}");
    }
}
