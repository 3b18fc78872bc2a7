//! The family of distributions to which a delay is fitted: a shifted lognormal, optionally with added pauses.
//!
//! The distribution is parameterized by median, spread and sigma, since percentiles determine these almost
//! independently. Each search parameter is the logarithm of such a value, in standard deviations from the mean of the
//! prior.

use crate::kernel::dist::Dist;
use crate::kernel::math::{exp, exp_m1, ln, normal_quantile};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::spec::{DistSpec, Fraction, QuantilePoint, Quantiles};

/// The form of a delay's distribution. The discriminant is the number of parameters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Form {
    Constant = 1,
    Smooth = 3,
    WithPauses = 5,
}

/// The prior's standard deviations for the median, spread, sigma, pause probability and mean pause.
const PRIOR: [f64; 5] = [1.0, 0.7, 0.6, 1.2, 1.5];

/// The quantiles at which a fitted delay is written to the scenario.
const WRITTEN: [f64; 12] = [0.0, 0.1, 0.3, 0.5, 0.75, 0.9, 0.95, 0.975, 0.99, 0.996, 0.999, 1.0];

/// Additional quantiles for a delay with pauses, each given as the fraction of pauses that are longer.
const WRITTEN_OF_PAUSES: [f64; 5] = [1.0, 0.7, 0.45, 0.2, 0.05];

#[derive(Clone, Debug)]
pub(super) struct Shape {
    pub form: Form,
    /// The center of the prior: median, spread (the slope of the logarithm against the normal quantile, at the median),
    /// sigma, pause probability and mean pause. Times are in nanoseconds.
    centre: [f64; 5],
    /// The latency of the slowest measured request, which caps the tail.
    longest_ns: f64,
}

impl Shape {
    /// Creates a distribution whose prior is centered on the median and spread of `dist`. `fastest_ns` is the lowest
    /// measured latency. Pauses start out longer than that, since much shorter ones would have no effect for the search
    /// to follow.
    pub fn around(dist: &Dist, form: Form, fastest_ns: f64, longest_ns: f64) -> Shape {
        let median = Some(dist.quantile(0.5)).filter(|median| *median > 0.0).unwrap_or(fastest_ns / 3.0);
        let spread = (dist.quantile(0.75) - dist.quantile(0.25)) / median / (2.0 * normal_quantile(0.75));
        let spread = if spread > 0.0 { spread.clamp(0.02, 1.5) } else { 0.4 };
        Shape { form, centre: [median, spread, 0.6, 0.02, 1.5 * fastest_ns], longest_ns }
    }

    /// Lowers the pause probability to one request in 2,000.
    pub fn remove_pauses(&self, parameters: &mut [f64]) {
        if self.form == Form::WithPauses {
            parameters[3] = ln(0.0005 / self.centre[3]) / PRIOR[3];
        }
    }

    /// Returns the distribution for `parameters` in the form used by scenarios.
    pub fn delay(&self, parameters: &[f64]) -> DistSpec<Span> {
        const HOUR_NS: f64 = 3.6e12;
        let value = |index: usize| {
            parameters.get(index).map_or(0.0, |parameter| self.centre[index] * exp(PRIOR[index] * parameter))
        };
        let median = value(0);
        let spread = value(1);
        let sigma = value(2).min(3.0);
        let pause_probability = value(3).min(0.4);
        // The measured requests may not wait for this delay, so it may exceed their latencies.
        let longest = self.longest_ns.max(10.0 * median).min(HOUR_NS);
        if self.form == Form::Constant {
            return DistSpec::Constant(rounded(median, longest));
        }
        let point = |quantile: f64| {
            let fraction = quantile.clamp(0.01, 0.9998);
            let body = 1.0 + spread * exp_m1(sigma * normal_quantile(fraction)) / sigma;
            let pause = value(4) * ln((pause_probability / (1.0 - fraction)).max(1.0));
            QuantilePoint { at: Fraction(quantile), value: rounded(median * body.max(0.05) + pause, longest) }
        };
        let pause_quantiles = WRITTEN_OF_PAUSES.map(|longer| ((1.0 - longer * pause_probability) * 1e5).round() / 1e5);
        let mut fractions = [&WRITTEN[..], &pause_quantiles].concat();
        sort::by(&mut fractions, f64::total_cmp);
        fractions.dedup();
        DistSpec::Quantiles(Quantiles { points: Some(fractions.into_iter().map(point).collect()), file: None })
    }
}

fn rounded(ns: f64, longest: f64) -> Span {
    let ns = ns.min(longest).max(1.0) as u64;
    // Four significant digits are finer than the noise of a run.
    let unit = 10_u64.pow(ns.ilog10().saturating_sub(3));
    Span((ns + unit / 2) / unit * unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_lie_on_top_of_a_lognormal_and_end_at_the_slowest_request() {
        let shape = Shape { form: Form::WithPauses, centre: [1e6, 0.5, 0.5, 0.02, 10e6], longest_ns: 30e6 };
        let DistSpec::Quantiles(Quantiles { points: Some(points), .. }) = shape.delay(&[0.0; 5]) else {
            panic!("it is written as quantiles")
        };
        let quantile_us =
            |fraction: f64| points.iter().find(|point| point.at.0 == fraction).map(|point| point.value.0 / 1_000);
        // e^(0.5 × 1.645) ms; e^(0.5 × 2.326) + 10 ln 2 ms.
        assert_eq!([0.5, 0.95, 0.99, 1.0].map(quantile_us), [1_000, 2_276, 10_130, 30_000].map(Some));
    }
}
