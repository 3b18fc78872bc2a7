//! Confidence intervals for proportions. They are exact for independent samples. For clustered samples, such as reads
//! of one write, the variance between independent batches determines the effective sample size.
//!
//! Sources: Clopper and Pearson 1934; for the effective sample size, Korn and Graubard, "Confidence intervals for
//! proportions with small expected number of positive counts", 1998.

use crate::kernel::math::{beta_p, beta_p_inverse, sqrt};

/// The minimum confidence level of intervals.
pub const LEVEL: f64 = 0.95;

/// The error probability at each end of an interval.
pub(super) const TAIL: f64 = (1.0 - LEVEL) / 2.0;

/// The value that a standard normal variable exceeds with probability [`TAIL`].
const Z: f64 = 1.959_963_984_540_054;

/// Returns the Clopper-Pearson interval for `successes` in independent `trials`. Both may be fractional.
pub fn clopper_pearson(successes: f64, trials: f64) -> (f64, f64) {
    let low = if successes <= 0.0 { 0.0 } else { beta_p_inverse(successes, trials - successes + 1.0, TAIL) };
    let high = if successes >= trials { 1.0 } else { beta_p_inverse(successes + 1.0, trials - successes, 1.0 - TAIL) };
    (low, high)
}

/// Estimates the design effect (variance relative to independent samples) from `[successes, trials]` batches. Returns
/// `None` if nothing varies.
pub fn design_effect(batches: &[[u64; 2]]) -> Option<f64> {
    let [successes, trials] = batches.iter().fold([0; 2], |sum, batch| [sum[0] + batch[0], sum[1] + batch[1]]);
    let count = batches.iter().filter(|batch| batch[1] > 0).count() as f64;
    if successes == 0 || successes == trials || count < 2.0 {
        return None;
    }
    let proportion = successes as f64 / trials as f64;
    let squared_residual = |counts: &[u64; 2]| {
        let residual = counts[0] as f64 - proportion * counts[1] as f64;
        residual * residual
    };
    let variance = count / (count - 1.0) * batches.iter().map(squared_residual).sum::<f64>();
    Some(variance / (trials as f64 * proportion * (1.0 - proportion)))
}

/// Returns the interval for clustered samples, given their design effect and Student's t for the batches behind it.
///
/// It is Wilson's interval with a continuity correction. That is about as cautious as [`clopper_pearson`], but has a
/// closed form, and a curve needs hundreds of intervals.
pub(super) fn of_clusters([successes, trials]: [u64; 2], effect: f64, student_t: f64) -> (f64, f64) {
    let trials = trials as f64;
    let size = (trials / effect * (Z / student_t) * (Z / student_t)).min(trials);
    let lower_end = |proportion: f64| {
        let count = (proportion * size - 0.5).max(0.0);
        (count + Z * Z / 2.0 - Z * sqrt(count * (1.0 - count / size) + Z * Z / 4.0)).max(0.0) / (size + Z * Z)
    };
    let proportion = successes as f64 / trials;
    (lower_end(proportion), 1.0 - lower_end(1.0 - proportion))
}

/// Formats a confidence level as `99.2 %`, rounding down near 100 %.
pub fn percent(level: f64) -> String {
    if level >= 0.999 {
        return format!("{} %", (level * 10_000.0).floor() / 100.0);
    }
    let text = format!("{:.1}", level * 100.0);
    format!("{} %", text.strip_suffix(".0").unwrap_or(&text))
}

/// Returns the confidence level of ±`std_errors` standard errors around the mean of `seeds` values (Student's t).
pub(crate) fn level_of_errors(std_errors: f64, seeds: u32) -> f64 {
    let dof = f64::from(seeds.max(1) - 1);
    if dof == 0.0 { 0.0 } else { 1.0 - beta_p(dof / 2.0, 0.5, dof / (dof + std_errors * std_errors)) }
}

/// Returns the value that Student's t with `dof` degrees of freedom exceeds with probability `tail`.
pub fn student_t_critical(tail: f64, dof: usize) -> f64 {
    let dof = dof as f64;
    let x = beta_p_inverse(dof / 2.0, 0.5, 2.0 * tail);
    sqrt(dof * (1.0 - x) / x)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    #[test]
    fn student_t_far_tails_match_tables() {
        assert!((student_t_critical(0.05 / (13.0 * 12.0 * 4.0), 7) - 7.318).abs() < 1e-3);
        assert!((student_t_critical(0.05, 4) - 2.131_85).abs() < 1e-5);
    }

    #[test]
    fn intervals_match_tables() {
        let (low, high) = clopper_pearson(0.0, 10.0);
        assert_eq!(low, 0.0);
        assert!((high - 0.308_50).abs() < 1e-5, "{high}");
        let (low, high) = clopper_pearson(50.0, 100.0);
        assert!((low - 0.398_32).abs() < 1e-5 && (high - 0.601_68).abs() < 1e-5, "{low} {high}");
        for (dof, t) in [(1, 12.706_2), (7, 2.364_62), (15, 2.131_45)] {
            assert!((student_t_critical(0.025, dof) - t).abs() < 1e-4, "{dof}: {}", student_t_critical(0.025, dof));
            assert!((level_of_errors(t, dof as u32 + 1) - LEVEL).abs() < 1e-5);
        }
    }

    #[test]
    fn formats_confidence_levels() {
        assert_eq!(
            [0.0, 0.9375, 0.95, 0.9921875, 0.99994].map(percent),
            ["0 %", "93.8 %", "95 %", "99.2 %", "99.99 %"]
        );
        assert_eq!(percent(level_of_errors(4.0, 10)), "99.7 %");
        assert_eq!(percent(level_of_errors(4.0, 2)), "84.4 %");
    }

    /// Returns how often the interval covers `proportion` for perfectly correlated clusters.
    fn coverage(proportion: f64, cluster_size: u64, clusters: u64, batches: usize, use_design_effect: bool) -> f64 {
        let mut rng = Stream::new(3, Purpose::Chaos, cluster_size);
        let trials = 2_000;
        let covers = |_: &u32| {
            let mut counts: Vec<[u64; 2]> = vec![[0; 2]; batches];
            for index in 0..clusters {
                let batch = &mut counts[index as usize % batches];
                batch[0] += cluster_size * u64::from(rng.chance(proportion));
                batch[1] += cluster_size;
            }
            let sum = counts.iter().fold([0; 2], |sum, batch| [sum[0] + batch[0], sum[1] + batch[1]]);
            let effect = if use_design_effect { design_effect(&counts).unwrap_or(cluster_size as f64) } else { 1.0 };
            let (low, high) = of_clusters(sum, effect, student_t_critical(TAIL, batches - 1));
            (low..=high).contains(&proportion)
        };
        (0..trials).filter(covers).count() as f64 / f64::from(trials)
    }

    #[test]
    fn clustered_intervals_reach_nominal_coverage() {
        let error = sqrt(LEVEL * (1.0 - LEVEL) / 2_000.0);
        for (proportion, cluster_size, clusters, batches) in
            [(0.9, 5, 400, 8), (0.9, 20, 320, 16), (0.5, 1, 400, 16), (0.98, 4, 2_000, 16)]
        {
            let observed = coverage(proportion, cluster_size, clusters, batches, true);
            assert!(
                observed > LEVEL - 3.0 * error,
                "{cluster_size} reads per write, {proportion} fresh, {batches} batches: {observed}"
            );
        }
        let naive = coverage(0.9, 5, 400, 8, false);
        assert!(naive < 0.8, "assuming independent reads gives coverage {naive}");
    }
}
