//! Distributions of delays, service times and sizes.
//!
//! Each provides its mean, CDF and quantile function, in closed form or, for mixtures, by bisection. The caller chooses
//! the unit: nanoseconds or bytes. [`Dist::compile`] builds a [`Sampler`].

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::math;
pub use super::sampler::Sampler;
use super::samples::SortedSamples;

/// The upper limit on sampled values: 292 years in nanoseconds.
pub const VALUE_MAX: u64 = i64::MAX as u64;

/// A distribution over non-negative values.
#[derive(Clone, Debug, PartialEq)]
pub enum Dist {
    Constant(u64),
    /// Uniform over the integers `min..=max`.
    Uniform {
        min: u64,
        max: u64,
    },
    Exponential {
        mean: f64,
    },
    /// Normal, truncated at 0 and renormalised, so the true mean exceeds `mean`.
    Normal {
        /// Mean before truncation.
        mean: f64,
        /// Standard deviation before truncation.
        sd: f64,
    },
    /// The exponential of a normal with mean ln(`median`) and standard deviation `sigma`.
    Lognormal {
        median: f64,
        /// Standard deviation of the logarithm.
        sigma: f64,
    },
    /// Pareto with the tail (scale / x)^shape.
    Pareto {
        scale: f64,
        /// The exponent of the tail; the mean is infinite if it is 1 or less.
        shape: f64,
    },
    /// Weibull with the tail exp(-(x / scale)^shape).
    Weibull {
        /// The value exceeded with probability 1/e.
        scale: f64,
        /// Below 1 the tail is heavier than the exponential one.
        shape: f64,
    },
    Gamma {
        /// 1 is the exponential distribution; greater values are narrower.
        shape: f64,
        mean: f64,
    },
    /// A weighted mixture. The weights need not sum to 1.
    Mixture(Vec<(f64, Dist)>),
    /// A piecewise linear quantile function through ascending (fraction, value) points, constant beyond the first and
    /// last point.
    Quantiles(Vec<(f64, f64)>),
    /// Uniform over these values.
    Samples(SortedSamples),
    /// Another distribution plus a constant.
    Shifted {
        by: u64,
        of: Box<Dist>,
    },
    /// Another distribution times a constant.
    Scaled {
        by: f64,
        of: Box<Dist>,
    },
}

/// The standard normal quantile of 0.99.
const Z99: f64 = 2.326_347_874_040_841;

impl Dist {
    /// Creates a lognormal distribution from its median and 99th percentile.
    ///
    /// # Panics
    /// Never; but unless 0 < median < p99 the result does not pass [`Dist::check`].
    pub fn lognormal_by_p99(median: f64, p99: f64) -> Dist {
        Dist::Lognormal { median, sigma: math::ln(p99 / median) / Z99 }
    }

    /// Validates the parameters. The error names the invalid parameter and its valid range.
    pub fn check(&self) -> Result<(), String> {
        match self {
            Dist::Constant(_) => Ok(()),
            Dist::Uniform { min, max } if min > max => Err(format!("min must be at most max ({max}), got {min}")),
            Dist::Uniform { .. } => Ok(()),
            Dist::Exponential { mean } => check_positive("mean", *mean),
            Dist::Normal { mean, sd } => {
                if !(*mean >= 0.0 && mean.is_finite()) {
                    return Err(format!("mean must be finite and non-negative, got {mean}"));
                }
                check_positive("sd", *sd)
            }
            Dist::Lognormal { median, sigma } => check_positive("median", *median).and(check_positive("sigma", *sigma)),
            Dist::Pareto { scale, shape } | Dist::Weibull { scale, shape } => {
                check_positive("scale", *scale).and(check_positive("shape", *shape))
            }
            Dist::Gamma { shape, mean } => check_positive("shape", *shape).and(check_positive("mean", *mean)),
            Dist::Mixture(parts) => {
                for (weight, part) in parts {
                    if !(*weight >= 0.0 && weight.is_finite()) {
                        return Err(format!("weight must be finite and non-negative, got {weight}"));
                    }
                    part.check()?;
                }
                check_positive("the sum of the weights", total_weight(parts))
            }
            Dist::Quantiles(points) => check_quantiles(points),
            Dist::Samples(samples) if samples.values.is_empty() => Err("expected at least one sample".to_string()),
            Dist::Samples(_) => Ok(()),
            Dist::Shifted { of, .. } => of.check(),
            Dist::Scaled { by, of } => {
                if !(*by >= 0.0 && by.is_finite()) {
                    return Err(format!("the scale factor must be finite and non-negative, got {by}"));
                }
                of.check()
            }
        }
    }

    /// Returns the mean, which is infinite for a Pareto distribution with shape <= 1.
    pub fn mean(&self) -> f64 {
        match self {
            Dist::Constant(value) => *value as f64,
            Dist::Uniform { min, max } => 0.5 * (*min as f64 + *max as f64),
            Dist::Exponential { mean } | Dist::Gamma { mean, .. } => *mean,
            Dist::Normal { mean, sd } => {
                let z = mean / sd;
                mean + sd * math::normal_density(z) / math::normal_cdf(z)
            }
            Dist::Lognormal { median, sigma } => median * math::exp(0.5 * sigma * sigma),
            Dist::Pareto { shape, .. } if *shape <= 1.0 => f64::INFINITY,
            Dist::Pareto { scale, shape } => scale * shape / (shape - 1.0),
            Dist::Weibull { scale, shape } => scale * math::gamma(1.0 + 1.0 / shape),
            Dist::Mixture(parts) => {
                let sum: f64 = parts.iter().filter(|(weight, _)| *weight > 0.0).map(|(w, part)| w * part.mean()).sum();
                sum / total_weight(parts)
            }
            Dist::Quantiles(points) => {
                let (first, last) = (points[0], points[points.len() - 1]);
                let between: f64 = points.windows(2).map(|w| (w[1].0 - w[0].0) * 0.5 * (w[0].1 + w[1].1)).sum();
                first.0 * first.1 + between + (1.0 - last.0) * last.1
            }
            Dist::Samples(samples) => samples.mean,
            Dist::Shifted { by, of } => *by as f64 + of.mean(),
            Dist::Scaled { by, .. } if *by == 0.0 => 0.0,
            Dist::Scaled { by, of } => by * of.mean(),
        }
    }

    /// Returns the `p`-quantile.
    pub fn quantile(&self, p: f64) -> f64 {
        self.quantile_with_complement(p, 1.0 - p)
    }

    /// Returns the value exceeded with probability `q`. Stays accurate where 1 - q would round to 1.
    pub fn upper_quantile(&self, q: f64) -> f64 {
        self.quantile_with_complement(1.0 - q, q)
    }

    /// Returns the `p`-quantile. Also takes `q` = 1 - p, so that neither tail loses precision.
    pub(super) fn quantile_with_complement(&self, p: f64, q: f64) -> f64 {
        match self {
            Dist::Constant(value) => *value as f64,
            Dist::Uniform { min, max } => {
                let count = (max - min) as f64 + 1.0;
                *min as f64 + (p * count).floor().clamp(0.0, count - 1.0)
            }
            Dist::Exponential { mean } => mean * neg_ln(p, q),
            Dist::Normal { mean, sd } => {
                let above = math::normal_cdf(mean / sd);
                let below = math::normal_cdf(-mean / sd);
                let z =
                    if p < 0.5 { math::normal_quantile(below + p * above) } else { -math::normal_quantile(q * above) };
                (mean + sd * z).max(0.0)
            }
            Dist::Lognormal { median, sigma } => {
                let z = if p < 0.5 { math::normal_quantile(p) } else { -math::normal_quantile(q) };
                median * math::exp(sigma * z)
            }
            Dist::Pareto { scale, shape } => scale * math::exp(neg_ln(p, q) / shape),
            Dist::Weibull { scale, shape } => scale * math::pow(neg_ln(p, q), 1.0 / shape),
            Dist::Gamma { shape, mean } => mean / shape * math::gamma_p_inverse(*shape, p, q),
            Dist::Mixture(parts) => mixture_quantile(self, parts, p, q),
            Dist::Quantiles(points) => interpolate(points, p),
            Dist::Samples(SortedSamples { values, .. }) => {
                let rank = (p * values.len() as f64).ceil() as usize;
                values[rank.clamp(1, values.len()) - 1] as f64
            }
            Dist::Shifted { by, of } => *by as f64 + of.quantile_with_complement(p, q),
            Dist::Scaled { by, .. } if *by == 0.0 => 0.0,
            Dist::Scaled { by, of } => by * of.quantile_with_complement(p, q),
        }
    }

    /// Returns P(X <= `x`).
    pub fn cdf(&self, x: f64) -> f64 {
        self.cdf_both(x).0
    }

    /// Returns (P(X <= `x`), P(X > `x`)), each to full precision.
    pub fn cdf_both(&self, x: f64) -> (f64, f64) {
        let step = |is_reached: bool| if is_reached { (1.0, 0.0) } else { (0.0, 1.0) };
        match self {
            Dist::Constant(value) => step(x >= *value as f64),
            Dist::Uniform { min, max } => {
                let count = (max - min) as f64 + 1.0;
                let at_most = (x.floor() - *min as f64 + 1.0).clamp(0.0, count);
                (at_most / count, (count - at_most) / count)
            }
            Dist::Shifted { by, of } => of.cdf_both(x - *by as f64),
            Dist::Scaled { by, .. } if *by == 0.0 => step(x >= 0.0),
            Dist::Scaled { by, of } => of.cdf_both(x / by),
            Dist::Mixture(parts) => {
                let total = total_weight(parts);
                parts.iter().fold((0.0, 0.0), |sum, (weight, part)| {
                    let (p, q) = part.cdf_both(x);
                    (sum.0 + weight / total * p, sum.1 + weight / total * q)
                })
            }
            Dist::Samples(SortedSamples { values, .. }) => {
                let at_most = values.partition_point(|value| *value as f64 <= x) as f64;
                let count = values.len() as f64;
                (at_most / count, (count - at_most) / count)
            }
            Dist::Quantiles(points) => {
                let p = fraction_below(points, x);
                (p, 1.0 - p)
            }
            _ if x < 0.0 => (0.0, 1.0),
            Dist::Exponential { mean } => exponential_cdf_both(x / mean),
            Dist::Normal { mean, sd } => {
                let above = math::normal_cdf(mean / sd);
                let q = math::normal_cdf((mean - x) / sd) / above;
                let p = (math::normal_cdf((x - mean) / sd) - math::normal_cdf(-mean / sd)) / above;
                (p.max(0.0), q)
            }
            Dist::Lognormal { median, sigma } => {
                let z = math::ln(x / median) / sigma;
                (math::normal_cdf(z), math::normal_cdf(-z))
            }
            Dist::Pareto { scale, .. } if x < *scale => (0.0, 1.0),
            Dist::Pareto { scale, shape } => exponential_cdf_both(shape * math::ln(x / scale)),
            Dist::Weibull { scale, shape } => exponential_cdf_both(math::pow(x / scale, *shape)),
            Dist::Gamma { shape, mean } => math::gamma_p_q(*shape, x * shape / mean),
        }
    }

    /// Builds a sampler for this distribution.
    ///
    /// # Panics
    /// If the parameters do not pass [`Dist::check`].
    pub fn compile(&self) -> Sampler {
        if let Err(error) = self.check() {
            panic!("a distribution is checked before it is compiled: {error}");
        }
        Sampler::new(self)
    }
}

fn check_positive(name: &str, value: f64) -> Result<(), String> {
    let is_valid = value > 0.0 && value.is_finite();
    if is_valid { Ok(()) } else { Err(format!("{name} must be finite and positive, got {value}")) }
}

/// Published fits of one-way delays at LinkedIn and Yammer, in nanoseconds.
///
/// Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums",
/// VLDB 2012, table 3.
impl Dist {
    /// Returns the LinkedIn SSD fit for all legs. Also applies to the non-write legs on disk.
    pub fn lnkd_ssd() -> Dist {
        body_and_tail(0.9122, 0.235, 10.0, 1.66)
    }

    /// Returns the LinkedIn disk fit for the write leg.
    pub fn lnkd_disk_write() -> Dist {
        body_and_tail(0.38, 1.05, 1.51, 0.183)
    }

    /// Returns the Yammer Riak fit for the write leg. The paper gives the exponent `alpha` as 3.35, but computed its
    /// results with 3.5.
    pub fn ymmr_write(alpha: f64) -> Dist {
        body_and_tail(0.939, 3.0, alpha, 0.0028)
    }

    /// Returns the Yammer Riak fit for the non-write legs.
    pub fn ymmr_other() -> Dist {
        body_and_tail(0.982, 1.5, 3.8, 0.0217)
    }
}

/// Mixes a Pareto body of weight `share` with an exponential tail of `rate` per millisecond.
fn body_and_tail(share: f64, scale_ms: f64, shape: f64, rate: f64) -> Dist {
    const MS: f64 = 1e6;
    Dist::Mixture(vec![
        (share, Dist::Pareto { scale: scale_ms * MS, shape }),
        (1.0 - share, Dist::Exponential { mean: MS / rate }),
    ])
}

/// Computes -ln(q) for q = 1 - p, using whichever argument is more precise.
fn neg_ln(p: f64, q: f64) -> f64 {
    // Subtracting from 0 avoids returning -0.
    0.0 - if p < 0.5 { math::ln_1p(-p) } else { math::ln(q) }
}

/// Returns (1 - exp(-x), exp(-x)).
fn exponential_cdf_both(x: f64) -> (f64, f64) {
    (-math::exp_m1(-x), math::exp(-x))
}

pub(super) fn total_weight(parts: &[(f64, Dist)]) -> f64 {
    // Avoid `sum`, which returns -0 for an empty iterator.
    parts.iter().fold(0.0, |sum, (weight, _)| sum + weight)
}

/// Finds a mixture's quantile by bisecting between the smallest and largest component quantiles.
fn mixture_quantile(mixture: &Dist, parts: &[(f64, Dist)], p: f64, q: f64) -> f64 {
    let part_quantiles =
        || parts.iter().filter(|(weight, _)| *weight > 0.0).map(|(_, part)| part.quantile_with_complement(p, q));
    let mut low = part_quantiles().fold(f64::INFINITY, f64::min);
    let mut high = part_quantiles().fold(0.0, f64::max);
    if !high.is_finite() {
        return high;
    }
    // 200 iterations are enough to reach full `f64` precision.
    for _ in 0..200 {
        let middle = low + 0.5 * (high - low);
        if middle <= low || middle >= high {
            break;
        }
        let (below, beyond) = mixture.cdf_both(middle);
        let reaches_target = if p < 0.5 { below >= p } else { beyond <= q };
        if reaches_target { high = middle } else { low = middle }
    }
    // `low` is the quantile itself only if all parts agree.
    let (below, beyond) = mixture.cdf_both(low);
    if if p < 0.5 { below >= p } else { beyond <= q } { low } else { high }
}

fn check_quantiles(points: &[(f64, f64)]) -> Result<(), String> {
    if points.is_empty() {
        return Err("expected at least one quantile".to_string());
    }
    for &(fraction, value) in points {
        if !(0.0..=1.0).contains(&fraction) {
            return Err(format!("quantile fractions must be between 0 and 1, got {fraction}"));
        }
        if !(value >= 0.0 && value.is_finite()) {
            return Err(format!("quantile values must be finite and non-negative, got {value}"));
        }
    }
    for pair in points.windows(2) {
        if pair[0].0 >= pair[1].0 {
            return Err(format!(
                "quantile fractions must be strictly increasing, got {} before {}",
                pair[0].0, pair[1].0
            ));
        }
        if pair[0].1 > pair[1].1 {
            return Err(format!(
                "quantile values must not decrease, but the value at {} exceeds the value at {}",
                pair[0].0, pair[1].0
            ));
        }
    }
    Ok(())
}

pub(super) fn interpolate(points: &[(f64, f64)], p: f64) -> f64 {
    let above = points.partition_point(|&(fraction, _)| fraction <= p);
    if above == 0 {
        return points[0].1;
    }
    if above == points.len() {
        return points[above - 1].1;
    }
    let (p0, v0) = points[above - 1];
    let (p1, v1) = points[above];
    v0 + (v1 - v0) * ((p - p0) / (p1 - p0))
}

fn fraction_below(points: &[(f64, f64)], x: f64) -> f64 {
    let above = points.partition_point(|&(_, value)| value <= x);
    if above == 0 {
        return 0.0;
    }
    if above == points.len() {
        return 1.0;
    }
    let (p0, v0) = points[above - 1];
    let (p1, v1) = points[above];
    p0 + (p1 - p0) * ((x - v0) / (v1 - v0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns an example of each distribution, with parameters typical of delays in nanoseconds.
    fn example_dists() -> Vec<Dist> {
        let exponential = Dist::Exponential { mean: 1e6 };
        vec![
            Dist::Constant(1_000_000),
            Dist::Uniform { min: 500_000, max: 2_000_000 },
            exponential.clone(),
            Dist::Normal { mean: 1e6, sd: 2e5 },
            Dist::Normal { mean: 1e6, sd: 2e6 },
            Dist::Normal { mean: 0.0, sd: 1e6 },
            Dist::Lognormal { median: 1e6, sigma: 1.0 },
            Dist::lognormal_by_p99(1e6, 5e6),
            Dist::Pareto { scale: 235_000.0, shape: 10.0 },
            Dist::Pareto { scale: 1_050_000.0, shape: 1.51 },
            Dist::Pareto { scale: 1e5, shape: 2.5 },
            Dist::Weibull { scale: 1e6, shape: 0.5 },
            Dist::Weibull { scale: 1e6, shape: 3.0 },
            Dist::Gamma { shape: 0.5, mean: 1e6 },
            Dist::Gamma { shape: 4.2, mean: 1e6 },
            Dist::Mixture(vec![(3.0, exponential.clone()), (1.0, Dist::Uniform { min: 5_000_000, max: 6_000_000 })]),
            Dist::Quantiles(vec![(0.0, 1e5), (0.5, 1e6), (0.99, 4e6), (0.999, 9e6), (1.0, 2e7)]),
            Dist::Samples(vec![3_000_000, 1_000_000, 2_000_000, 1_000_000].into()),
            Dist::Shifted { by: 75_000_000, of: Box::new(exponential.clone()) },
            Dist::Scaled { by: 0.25, of: Box::new(Dist::Gamma { shape: 2.0, mean: 4e6 }) },
            Dist::lnkd_ssd(),
            Dist::lnkd_disk_write(),
            Dist::ymmr_write(3.5),
            Dist::ymmr_other(),
            Dist::Shifted { by: 75_000_000, of: Box::new(Dist::lnkd_disk_write()) },
        ]
    }

    #[track_caller]
    fn assert_close(actual: f64, expected: f64, relative: f64) {
        assert!(
            (actual - expected).abs() <= relative * expected.abs(),
            "{actual} should be {expected} within {relative}"
        );
    }

    #[test]
    fn exponential_quantiles_match_known_values() {
        let dist = Dist::Exponential { mean: 1e6 };
        assert_close(dist.quantile(0.5), 693_147.180_56, 1e-10);
        assert_close(dist.quantile(0.999), 6_907_755.278_98, 1e-10);
        assert_close(dist.upper_quantile(1e-18), 41_446_531.673_9, 1e-10);
        assert_close(dist.cdf(1e6), 0.632_120_558_83, 1e-10);
    }

    #[test]
    fn lognormal_by_p99_matches_both_quantiles() {
        let dist = Dist::lognormal_by_p99(1e6, 5e6);
        assert_close(dist.quantile(0.5), 1e6, 1e-12);
        assert_close(dist.quantile(0.99), 5e6, 1e-12);
    }

    #[test]
    fn cdf_inverts_quantile() {
        for dist in example_dists() {
            for tail in [1e-7, 1e-4, 0.001, 0.01, 0.1, 0.2, 0.3, 0.45] {
                let (p, q) = (dist.cdf(dist.quantile(tail)), dist.cdf_both(dist.upper_quantile(tail)).1);
                // For a step CDF, the quantile is the first value that reaches the probability.
                match dist {
                    Dist::Constant(_) | Dist::Samples(_) => {
                        assert!(p >= tail && q <= tail, "{dist:?} at {tail}: {p}, {q}");
                    }
                    // Integers around a million make CDF steps of about 1e-6.
                    Dist::Uniform { .. } | Dist::Mixture(_) => {
                        assert!((p - tail).abs() < 1e-6 && (q - tail).abs() < 1e-6, "{dist:?} at {tail}: {p}, {q}");
                    }
                    _ => {
                        assert!((p - tail).abs() < 1e-6 * tail.max(1e-4), "{dist:?} at {tail}: {p}");
                        assert!((q - tail).abs() < 1e-6 * tail.max(1e-4), "{dist:?} beyond {tail}: {q}");
                    }
                }
            }
        }
    }

    #[test]
    fn mean_equals_integral_of_quantile_function() {
        for dist in example_dists() {
            let mut sum = 0.0;
            // Midpoint rule, with intervals that halve towards the upper tail, down to 2^-60.
            let mut width = 1.0;
            for _ in 0..60 {
                width *= 0.5;
                const CELLS: u32 = 400;
                for i in 0..CELLS {
                    let q = 2.0 * width - width * (f64::from(i) + 0.5) / f64::from(CELLS);
                    sum += dist.upper_quantile(q) * width / f64::from(CELLS);
                }
            }
            assert_close(sum, dist.mean(), 5e-4);
        }
        assert_eq!(Dist::Pareto { scale: 1.0, shape: 1.0 }.mean(), f64::INFINITY);
    }

    #[test]
    fn check_names_invalid_parameter() {
        let error_for = |dist: Dist| dist.check().expect_err("the parameters are wrong");
        assert_eq!(error_for(Dist::Exponential { mean: 0.0 }), "mean must be finite and positive, got 0");
        assert_eq!(error_for(Dist::Uniform { min: 2, max: 1 }), "min must be at most max (1), got 2");
        assert_eq!(error_for(Dist::Samples(vec![].into())), "expected at least one sample");
        assert_eq!(error_for(Dist::Mixture(vec![])), "the sum of the weights must be finite and positive, got 0");
        assert_eq!(
            error_for(Dist::Quantiles(vec![(0.5, 3.0), (0.9, 2.0)])),
            "quantile values must not decrease, but the value at 0.5 exceeds the value at 0.9"
        );
        assert!(Dist::Gamma { shape: f64::NAN, mean: 1.0 }.check().is_err(), "not a number is no shape");
        for dist in example_dists() {
            assert_eq!(dist.check(), Ok(()));
        }
    }
}
