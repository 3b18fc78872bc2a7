//! The family of distributions to which a delay is fitted: a shifted lognormal, optionally with added pauses.
//!
//! The distribution is parameterized by median, spread and sigma, since percentiles determine these almost
//! independently. Each search parameter is the logarithm of such a value, in standard deviations from the mean of the
//! prior.

use dynamo_sim_core::kernel::{Dist, Span, exp, exp_m1, ln, normal_quantile};
use dynamo_sim_scenario::spec::{DistSpec, Fraction, QuantilePoint, Quantiles};

/// The form of a delay's distribution. The discriminant is the number of parameters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DistForm {
    Constant = 1,
    Smooth = 3,
    WithPauses = 5,
}

/// The prior's standard deviations for the median, spread, sigma, pause probability and mean pause.
const PRIOR_STD_DEVS: [f64; 5] = [1.0, 0.7, 0.6, 1.2, 1.5];

/// The quantiles at which a fitted delay is written to the scenario.
const OUTPUT_QUANTILES: [f64; 12] = [0.0, 0.1, 0.3, 0.5, 0.75, 0.9, 0.95, 0.975, 0.99, 0.996, 0.999, 1.0];

/// Additional quantiles that resolve the pauses of a delay, each given as the fraction of pauses that are longer. For
/// example, if 2 % of samples pause, 0.2 stands for the quantile 1 - 0.2 × 0.02 = 0.996.
const PAUSE_OUTPUT_QUANTILES: [f64; 5] = [1.0, 0.7, 0.45, 0.2, 0.05];

#[derive(Clone, Debug)]
pub(super) struct ParametricDist {
    pub form: DistForm,
    /// The center of the prior: median, spread (the slope of the logarithm against the normal quantile, at the median),
    /// sigma, pause probability and mean pause. Times are in nanoseconds.
    center: [f64; 5],
    /// The latency of the slowest measured request, which caps the tail.
    longest_ns: f64,
}

impl ParametricDist {
    /// Creates a distribution whose prior is centered on the median and spread of `dist`. `fastest_ns` is the lowest
    /// measured latency. The initial mean pause is longer than that, because much shorter pauses would barely change
    /// the latencies and so give the search no gradient.
    pub(super) fn centered_on(dist: &Dist, form: DistForm, fastest_ns: f64, longest_ns: f64) -> ParametricDist {
        let median = Some(dist.quantile(0.5)).filter(|median| *median > 0.0).unwrap_or(fastest_ns / 3.0);
        let spread = (dist.quantile(0.75) - dist.quantile(0.25)) / median / (2.0 * normal_quantile(0.75));
        let spread = if spread > 0.0 { spread.clamp(0.02, 1.5) } else { 0.4 };
        ParametricDist { form, center: [median, spread, 0.6, 0.02, 1.5 * fastest_ns], longest_ns }
    }

    /// Lowers the pause probability to one request in 2,000.
    pub(super) fn remove_pauses(&self, parameters: &mut [f64]) {
        if self.form == DistForm::WithPauses {
            parameters[3] = ln(0.0005 / self.center[3]) / PRIOR_STD_DEVS[3];
        }
    }

    /// Returns the distribution for `parameters` in the form used by scenarios.
    pub(super) fn to_spec(&self, parameters: &[f64]) -> DistSpec<Span> {
        const HOUR_NS: f64 = 3.6e12;
        let value = |index: usize| {
            parameters.get(index).map_or(0.0, |parameter| self.center[index] * exp(PRIOR_STD_DEVS[index] * parameter))
        };
        let median = value(0);
        let spread = value(1);
        let sigma = value(2).min(3.0);
        let pause_probability = value(3).min(0.4);
        // Allow at least ten times the median. If the measured requests never wait for this delay, it can be longer
        // than the slowest of them.
        let longest = self.longest_ns.max(10.0 * median).min(HOUR_NS);
        if self.form == DistForm::Constant {
            return DistSpec::Constant(clamp_and_round(median, longest));
        }
        let point = |quantile: f64| {
            let fraction = quantile.clamp(0.01, 0.9998);
            let body = 1.0 + spread * exp_m1(sigma * normal_quantile(fraction)) / sigma;
            let pause = value(4) * ln((pause_probability / (1.0 - fraction)).max(1.0));
            QuantilePoint { at: Fraction(quantile), value: clamp_and_round(median * body.max(0.05) + pause, longest) }
        };
        let pause_quantiles =
            PAUSE_OUTPUT_QUANTILES.map(|longer| ((1.0 - longer * pause_probability) * 1e5).round() / 1e5);
        let mut fractions = [&OUTPUT_QUANTILES[..], &pause_quantiles].concat();
        fractions.sort_by(f64::total_cmp);
        fractions.dedup();
        DistSpec::Quantiles(Quantiles { points: Some(fractions.into_iter().map(point).collect()), file: None })
    }
}

fn clamp_and_round(ns: f64, longest: f64) -> Span {
    let ns = ns.min(longest).max(1.0) as u64;
    // Four significant digits are finer than the noise of a run.
    let unit = 10_u64.pow(ns.ilog10().saturating_sub(3));
    Span((ns + unit / 2) / unit * unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_add_to_lognormal_and_are_capped_at_max_latency() {
        let shape =
            ParametricDist { form: DistForm::WithPauses, center: [1e6, 0.5, 0.5, 0.02, 10e6], longest_ns: 30e6 };
        let DistSpec::Quantiles(Quantiles { points: Some(points), .. }) = shape.to_spec(&[0.0; 5]) else {
            panic!("it is written as quantiles")
        };
        let quantile_us =
            |fraction: f64| points.iter().find(|point| point.at.0 == fraction).map(|point| point.value.0 / 1_000);
        // P95 is the lognormal alone: e^(0.5 × 1.645) = 2.276 ms. P99 adds the median pause: e^(0.5 × 2.326) + 10 ln 2
        // = 10.13 ms. The maximum is capped at 30 ms.
        assert_eq!([0.5, 0.95, 0.99, 1.0].map(quantile_us), [1_000, 2_276, 10_130, 30_000].map(Some));
    }
}
