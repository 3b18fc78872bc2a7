//! The family of distributions to which a delay is fitted: a shifted lognormal, optionally with added pauses.
//!
//! The distribution is parameterized by median, spread and sigma, since percentiles determine these almost
//! independently. Each search parameter is the logarithm of such a value, in standard deviations from the centre of the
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

/// The standard deviations of the prior: of the median, the spread, sigma, and the share and the mean of pauses.
const PRIOR: [f64; 5] = [1.0, 0.7, 0.6, 1.2, 1.5];

/// The quantiles at which a fitted delay is written to the scenario.
const WRITTEN: [f64; 12] = [0.0, 0.1, 0.3, 0.5, 0.75, 0.9, 0.95, 0.975, 0.99, 0.996, 0.999, 1.0];

/// Additional quantiles for a delay with pauses, each given as the share of pauses that are longer.
const WRITTEN_OF_PAUSES: [f64; 5] = [1.0, 0.7, 0.45, 0.2, 0.05];

#[derive(Clone, Debug)]
pub(super) struct Shape {
    pub form: Form,
    /// The median; the slope of the logarithm over the normal quantile there; sigma; the share of pauses; and their mean.
    /// Times are in nanoseconds.
    centre: [f64; 5],
    /// The slowest measured request, at which the tail ends.
    longest_ns: f64,
}

impl Shape {
    /// A shape whose prior is centred on the median and the spread of `dist`. `request_ns` is the lowest measured
    /// latency. Pauses start out longer than that, since much shorter ones would have no effect for the search to
    /// follow.
    pub fn around(dist: &Dist, form: Form, request_ns: f64, longest_ns: f64) -> Shape {
        let median = Some(dist.quantile(0.5)).filter(|median| *median > 0.0).unwrap_or(request_ns / 3.0);
        let spread = (dist.quantile(0.75) - dist.quantile(0.25)) / median / (2.0 * normal_quantile(0.75));
        let spread = if spread > 0.0 { spread.clamp(0.02, 1.5) } else { 0.4 };
        Shape { form, centre: [median, spread, 0.6, 0.02, 1.5 * request_ns], longest_ns }
    }

    /// Lowers the share of pauses to one request in 2,000.
    pub fn remove_pauses(&self, parameters: &mut [f64]) {
        if self.form == Form::WithPauses {
            parameters[3] = ln(0.0005 / self.centre[3]) / PRIOR[3];
        }
    }

    /// The delay as a scenario writes it.
    pub fn delay(&self, parameters: &[f64]) -> DistSpec<Span> {
        const HOUR_NS: f64 = 3.6e12;
        let value =
            |at: usize| parameters.get(at).map_or(0.0, |parameter| self.centre[at] * exp(PRIOR[at] * parameter));
        let median = value(0);
        let spread = value(1);
        let sigma = value(2).min(3.0);
        let share = value(3).min(0.4);
        // The measured requests may not wait for a delay, so it may be slower than they are.
        let longest = self.longest_ns.max(10.0 * median).min(HOUR_NS);
        if self.form == Form::Constant {
            return DistSpec::Constant(rounded(median, longest));
        }
        let point = |at: f64| {
            let fraction = at.clamp(0.01, 0.9998);
            let body = 1.0 + spread * exp_m1(sigma * normal_quantile(fraction)) / sigma;
            let pause = value(4) * ln((share / (1.0 - fraction)).max(1.0));
            QuantilePoint { at: Fraction(at), value: rounded(median * body.max(0.05) + pause, longest) }
        };
        let of_pauses = WRITTEN_OF_PAUSES.map(|longer| ((1.0 - longer * share) * 1e5).round() / 1e5);
        let mut fractions = [&WRITTEN[..], &of_pauses].concat();
        sort::by(&mut fractions, f64::total_cmp);
        fractions.dedup();
        DistSpec::Quantiles(Quantiles { points: Some(fractions.into_iter().map(point).collect()), file: None })
    }
}

fn rounded(ns: f64, longest: f64) -> Span {
    let ns = ns.min(longest).max(1.0) as u64;
    // Four digits are finer than the noise of a run.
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
        let at = |fraction: f64| points.iter().find(|point| point.at.0 == fraction).map(|point| point.value.0 / 1_000);
        // e^(0.5 × 1.645) ms; e^(0.5 × 2.326) + 10 ln 2 ms.
        assert_eq!([0.5, 0.95, 0.99, 1.0].map(at), [1_000, 2_276, 10_130, 30_000].map(Some));
    }
}
