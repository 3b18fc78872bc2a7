//! Portable floating-point maths: thin wrappers around `libm`, and the special functions needed by distributions.
//!
//! The standard library's `ln`, `exp` and similar functions call the platform's implementation, so their results vary
//! between machines and builds. Its square root and rounding functions are portable and may be used.

/// Computes the natural logarithm.
pub fn ln(x: f64) -> f64 {
    libm::log(x)
}
/// Computes ln(1 + x), accurately for small x.
pub fn ln_1p(x: f64) -> f64 {
    libm::log1p(x)
}
/// Computes the base-10 logarithm.
pub fn log10(x: f64) -> f64 {
    libm::log10(x)
}
/// Computes e^x.
pub fn exp(x: f64) -> f64 {
    libm::exp(x)
}
/// Computes exp(x) - 1, accurately for small x.
pub fn exp_m1(x: f64) -> f64 {
    libm::expm1(x)
}
/// Computes x^y.
pub fn pow(x: f64, y: f64) -> f64 {
    libm::pow(x, y)
}
/// Computes the square root, correctly rounded on every platform.
pub fn sqrt(x: f64) -> f64 {
    libm::sqrt(x)
}
/// Computes 1 - erf(x), accurately for large x.
pub(crate) fn erfc(x: f64) -> f64 {
    libm::erfc(x)
}
/// Computes the log-gamma function, for x > 0.
pub(crate) fn lgamma(x: f64) -> f64 {
    libm::lgamma(x)
}
pub(crate) fn gamma(x: f64) -> f64 {
    libm::tgamma(x)
}

/// Computes the standard normal density.
pub fn normal_density(z: f64) -> f64 {
    const ROOT_TWO_PI: f64 = 2.506_628_274_631_000_7;
    exp(-0.5 * z * z) / ROOT_TWO_PI
}

/// Computes the standard normal CDF, accurately far into the lower tail.
pub fn normal_cdf(z: f64) -> f64 {
    0.5 * erfc(-z * std::f64::consts::FRAC_1_SQRT_2)
}

/// Computes the standard normal quantile, to full precision for p down to 1e-300. For the upper tail, use
/// `-normal_quantile(q)` with q = 1 - p. Returns infinities at 0 and 1.
///
/// Source: Acklam's rational approximation, refined by one Halley step against `erfc`.
pub fn normal_quantile(p: f64) -> f64 {
    if p <= 0.0 {
        return f64::NEG_INFINITY;
    }
    if p >= 1.0 {
        return f64::INFINITY;
    }
    if p > 0.5 {
        // 1 - p is exact here, and the refinement needs the tail that erfc resolves.
        return -normal_quantile(1.0 - p);
    }
    let z = acklam(p);
    let error = normal_cdf(z) - p;
    let step = error / normal_density(z);
    z - step / (1.0 + 0.5 * z * step)
}

/// Acklam's approximation for 0 < p <= 1/2, relative error below 1.2e-9.
fn acklam(p: f64) -> f64 {
    const A: [f64; 6] = [
        -3.969683028665376e+01,
        2.209460984245205e+02,
        -2.759285104469687e+02,
        1.38357751867269e+02,
        -3.066479806614716e+01,
        2.506628277459239e+00,
    ];
    const B: [f64; 6] = [
        -5.447609879822406e+01,
        1.615858368580409e+02,
        -1.556989798598866e+02,
        6.680131188771972e+01,
        -1.328068155288572e+01,
        1.0,
    ];
    const C: [f64; 6] = [
        -7.784894002430293e-03,
        -3.223964580411365e-01,
        -2.400758277161838e+00,
        -2.549732539343734e+00,
        4.374664141464968e+00,
        2.938163982698783e+00,
    ];
    const D: [f64; 5] =
        [7.784695709041462e-03, 3.224671290700398e-01, 2.445134137142996e+00, 3.754408661907416e+00, 1.0];
    let horner = |c: &[f64], x: f64| c.iter().fold(0.0, |sum, c| sum * x + c);
    if p < 0.02425 {
        let r = sqrt(-2.0 * ln(p));
        horner(&C, r) / horner(&D, r)
    } else {
        let d = p - 0.5;
        let r = d * d;
        horner(&A, r) * d / horner(&B, r)
    }
}

/// Computes the regularised incomplete gamma functions (P(a, x), Q(a, x)) with Q = 1 - P, each to nearly full relative
/// precision, for a > 0 and x >= 0.
///
/// Source: series below a + 1, Lentz's continued fraction above (Press et al. §6.2).
pub fn gamma_p_q(a: f64, x: f64) -> (f64, f64) {
    if x <= 0.0 {
        return (0.0, 1.0);
    }
    if x == f64::INFINITY {
        return (1.0, 0.0);
    }
    gamma_p_q_with_prefactor(a, x, exp(a * ln(x) - x - lgamma(a)))
}

/// Like [`gamma_p_q`], with a precomputed `prefactor` = x^a exp(-x) / Gamma(a).
fn gamma_p_q_with_prefactor(a: f64, x: f64, prefactor: f64) -> (f64, f64) {
    // The number of terms grows with the square root of a.
    let max_terms = 200 + (20.0 * sqrt(a)) as u32;
    if x < a + 1.0 {
        let mut term = 1.0 / a;
        let mut sum = 1.0 / a;
        let mut n = a;
        for _ in 0..max_terms {
            n += 1.0;
            term *= x / n;
            sum += term;
            if term < sum * 1e-17 {
                break;
            }
        }
        let p = (prefactor * sum).min(1.0);
        (p, 1.0 - p)
    } else {
        const TINY: f64 = 1e-300;
        let mut b = x + 1.0 - a;
        let mut c = 1.0 / TINY;
        let mut d = 1.0 / b;
        let mut h = d;
        for i in 1..=max_terms {
            let i = f64::from(i);
            let an = -i * (i - a);
            b += 2.0;
            d = an * d + b;
            if d.abs() < TINY {
                d = TINY;
            }
            c = b + an / c;
            if c.abs() < TINY {
                c = TINY;
            }
            d = 1.0 / d;
            let factor = d * c;
            h *= factor;
            if (factor - 1.0).abs() < 1e-16 {
                break;
            }
        }
        let q = (prefactor * h).min(1.0);
        (1.0 - q, q)
    }
}

/// Solves P(a, x) = p for x. Also takes `q` = 1 - p, so that neither tail loses precision.
///
/// Source: a Wilson–Hilferty start, then Halley steps (Press et al. §6.2.1).
pub(crate) fn gamma_p_inverse(a: f64, p: f64, q: f64) -> f64 {
    if p <= 0.0 {
        return 0.0;
    }
    if q <= 0.0 {
        return f64::INFINITY;
    }
    let mut x = gamma_inverse_initial_guess(a, p, q);
    let log_gamma = lgamma(a);
    for _ in 0..24 {
        if x <= 0.0 {
            return 0.0;
        }
        let prefactor = exp(a * ln(x) - x - log_gamma);
        let density = prefactor / x;
        if density <= 0.0 || !density.is_finite() {
            break;
        }
        let (p_at_x, q_at_x) = gamma_p_q_with_prefactor(a, x, prefactor);
        // In the upper tail, use Q because P loses precision.
        let error = if p < 0.5 { p_at_x - p } else { q - q_at_x };
        let step = error / density;
        // Halley's correction, bounded so that a poor start cannot overshoot.
        let correction = (step * ((a - 1.0) / x - 1.0)).min(1.0);
        let next = x - step / (1.0 - 0.5 * correction);
        let next = if next <= 0.0 { 0.5 * x } else { next };
        let delta = (next - x).abs();
        x = next;
        // Convergence is cubic, so no further step is needed.
        if delta <= 1e-6 * x {
            break;
        }
    }
    x
}

/// Computes the regularised incomplete beta function I_x(a, b), for a, b > 0.
///
/// Source: Lentz's continued fraction (Press et al. §6.4).
pub fn beta_p(a: f64, b: f64, x: f64) -> f64 {
    beta_p_with_lgammas([a, b], [a, b, a + b].map(lgamma), x)
}

/// Computes [`beta_p`] from the log-gamma values of a, b and a + b, which are the same for every x.
fn beta_p_with_lgammas([a, b]: [f64; 2], [lgamma_a, lgamma_b, lgamma_sum]: [f64; 3], x: f64) -> f64 {
    if x <= 0.0 || x >= 1.0 {
        return if x <= 0.0 { 0.0 } else { 1.0 };
    }
    if x > (a + 1.0) / (a + b + 2.0) {
        return 1.0 - beta_p_with_lgammas([b, a], [lgamma_b, lgamma_a, lgamma_sum], 1.0 - x);
    }
    const TINY: f64 = 1e-300;
    let avoid_zero = |value: f64| if value.abs() < TINY { TINY } else { value };
    let prefactor = exp(lgamma_sum - lgamma_a - lgamma_b + a * ln(x) + b * ln_1p(-x)) / a;
    let mut c = 1.0;
    let mut d = 1.0 / avoid_zero(1.0 - (a + b) * x / (a + 1.0));
    let mut h = d;
    for m in 1..=200 + (20.0 * sqrt(a.max(b))) as u32 {
        let m = f64::from(m);
        let even = m * (b - m) * x / ((a + 2.0 * m - 1.0) * (a + 2.0 * m));
        let odd = -(a + m) * (a + b + m) * x / ((a + 2.0 * m) * (a + 2.0 * m + 1.0));
        let previous = h;
        for term in [even, odd] {
            d = 1.0 / avoid_zero(1.0 + term * d);
            c = avoid_zero(1.0 + term / c);
            h *= c * d;
        }
        if (h / previous - 1.0).abs() < 1e-14 {
            break;
        }
    }
    (prefactor * h).min(1.0)
}

/// Solves I_x(a, b) = p for x, to ten decimals, by narrowing an interval whose ends are multiples of 2^-40.
pub fn beta_p_inverse(a: f64, b: f64, p: f64) -> f64 {
    const WIDTH: f64 = 1.0 / (1u64 << 40) as f64;
    const MAX_NEWTON_STEPS: u32 = 16;
    let lgammas = [a, b, a + b].map(lgamma);
    let (mut low, mut high) = (0.0, 1.0);
    let mut guess = a / (a + b);
    for step in 0.. {
        if high - low <= WIDTH {
            break;
        }
        if step >= MAX_NEWTON_STEPS || !(low - WIDTH..=high + WIDTH).contains(&guess) {
            guess = 0.5 * (low + high);
        }
        let x = ((guess / WIDTH).round() * WIDTH).clamp(low + WIDTH, high - WIDTH);
        let below = beta_p_with_lgammas([a, b], lgammas, x);
        if below < p {
            low = x
        } else {
            high = x
        }
        // Newton's method needs a fifth of the steps of bisection if it treats the nearer tail as a power law.
        let density = exp(lgammas[2] - lgammas[0] - lgammas[1] + (a - 1.0) * ln(x) + (b - 1.0) * ln_1p(-x));
        let improve = |x: f64, tail: f64, wanted: f64| x * exp(tail * ln(wanted / tail) / (x * density));
        guess = if p < 0.5 { improve(x, below, p) } else { 1.0 - improve(1.0 - x, 1.0 - below, 1.0 - p) };
    }
    0.5 * (low + high)
}

fn gamma_inverse_initial_guess(a: f64, p: f64, q: f64) -> f64 {
    if a > 1.0 {
        let z = if p < 0.5 { normal_quantile(p) } else { -normal_quantile(q) };
        let cube = 1.0 - 1.0 / (9.0 * a) + z / (3.0 * sqrt(a));
        let guess = a * cube * cube * cube;
        if cube > 0.0 && guess > 1e-3 * a {
            return guess;
        }
        // For small x, P(a, x) is x^a / Gamma(a + 1) to first order.
        return exp((ln(p) + lgamma(a + 1.0)) / a);
    }
    let t = 1.0 - a * (0.253 + a * 0.12);
    if p < t { pow(p / t, 1.0 / a) } else { 1.0 - ln(q / (1.0 - t)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beta_inverse_agrees_with_bisection() {
        let sizes = [0.001, 0.5, 1.0, 2.5, 30.0, 999.0, 1e6];
        for (a, b) in sizes.into_iter().flat_map(|a| sizes.map(|b| (a, b))) {
            for p in [0.0, 1e-9, 1e-4, 0.025, 0.3, 0.975, 1.0 - 1e-4] {
                let (mut low, mut high) = (0.0, 1.0);
                for _ in 0..40 {
                    let middle = 0.5 * (low + high);
                    if beta_p(a, b, middle) < p { low = middle } else { high = middle }
                }
                assert!((beta_p_inverse(a, b, p) - low).abs() < 1e-10, "{a} {b} {p}");
            }
        }
    }

    #[track_caller]
    fn assert_close(actual: f64, expected: f64, relative: f64) {
        assert!(
            (actual - expected).abs() <= relative * expected.abs(),
            "{actual} should be {expected} within {relative}"
        );
    }

    #[test]
    fn normal_quantile_matches_tabulated_values() {
        assert_close(normal_quantile(0.975), 1.959_963_984_540_054, 1e-15);
        assert_close(normal_quantile(0.99), 2.326_347_874_040_841, 1e-15);
        assert_close(normal_quantile(1e-10), -6.361_340_902_404_056, 1e-14);
        assert_eq!(normal_quantile(0.5), 0.0, "half lies below the middle");
        assert_eq!(normal_quantile(0.0), f64::NEG_INFINITY, "nothing lies below everything");
        assert_eq!(normal_quantile(1.0), f64::INFINITY, "everything lies below infinity");
    }

    #[test]
    fn normal_quantile_inverts_cdf() {
        for i in -370..=80 {
            let z = f64::from(i) / 10.0;
            // Above 0, the CDF itself loses precision as it approaches 1.
            let tolerance = if z > 0.0 { 1e-15 / normal_density(z) } else { 1e-13 * (1.0 + z.abs()) };
            let round_trip = normal_quantile(normal_cdf(z));
            assert!((round_trip - z).abs() <= tolerance, "{round_trip} should be {z}");
        }
    }

    #[test]
    fn incomplete_gamma_matches_closed_forms() {
        for i in 1..400 {
            let x = f64::from(i) / 10.0;
            let (p, q) = gamma_p_q(1.0, x);
            assert_close(q, exp(-x), 1e-13);
            assert_close(p, -exp_m1(-x), 1e-13);
            let (_, q) = gamma_p_q(2.0, x);
            assert_close(q, (1.0 + x) * exp(-x), 1e-13);
            let (_, q) = gamma_p_q(0.5, x);
            assert_close(q, erfc(sqrt(x)), 1e-12);
        }
    }

    #[test]
    fn gamma_p_inverse_round_trips_in_both_tails() {
        for a in [0.05, 0.3, 0.5, 1.0, 1.5, 2.0, 4.2, 30.0, 1_000.0] {
            for tail in [1e-15, 1e-9, 1e-4, 0.01, 0.1, 0.3, 0.499] {
                let x = gamma_p_inverse(a, tail, 1.0 - tail);
                if x > 1e-280 {
                    assert_close(gamma_p_q(a, x).0, tail, 1e-9);
                }
                let x = gamma_p_inverse(a, 1.0 - tail, tail);
                assert_close(gamma_p_q(a, x).1, tail, 1e-9);
            }
        }
    }
}
