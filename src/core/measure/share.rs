//! Confidence intervals of shares. Exact for independent samples; for clusters of correlated samples, such as reads of
//! one write, the variance between independent parts determines the effective number of samples.
//!
//! Source: Clopper and Pearson 1934; Korn and Graubard, "Confidence intervals for proportions with small expected
//! number of positive counts", 1998.

use crate::kernel::math::{beta_p, beta_p_inverse, normal_quantile, sqrt};

/// The minimum confidence level of intervals.
pub const LEVEL: f64 = 0.95;

/// The interval of a share of which `part` of `whole` independent ones were seen; they need not be whole numbers.
pub fn exact(part: f64, whole: f64) -> (f64, f64) {
    let tail = (1.0 - LEVEL) / 2.0;
    let low = if part <= 0.0 { 0.0 } else { beta_p_inverse(part, whole - part + 1.0, tail) };
    let high = if part >= whole { 1.0 } else { beta_p_inverse(part + 1.0, whole - part, 1.0 - tail) };
    (low, high)
}

/// How many times the variance of a share is that of independent ones, by its spread over parts (counted, all); `None`
/// if nothing varies.
pub fn design_effect(parts: &[[u64; 2]]) -> Option<f64> {
    let [part, whole] = parts.iter().fold([0; 2], |sum, part| [sum[0] + part[0], sum[1] + part[1]]);
    let count = parts.iter().filter(|part| part[1] > 0).count() as f64;
    if part == 0 || part == whole || count < 2.0 {
        return None;
    }
    let share = part as f64 / whole as f64;
    let square = |counts: &[u64; 2]| {
        let off = counts[0] as f64 - share * counts[1] as f64;
        off * off
    };
    let variance = count / (count - 1.0) * parts.iter().map(square).sum::<f64>();
    Some(variance / (whole as f64 * share * (1.0 - share)))
}

/// The interval of a share of clustered samples, by their design effect, estimated from `parts` parts.
pub fn of_clusters([part, whole]: [u64; 2], effect: f64, parts: usize) -> (f64, f64) {
    let tail = (1.0 - LEVEL) / 2.0;
    let widened = -normal_quantile(tail) / student_t_critical(tail, parts - 1);
    let whole = whole as f64;
    let independent = (whole / effect * widened * widened).min(whole);
    exact(part as f64 / whole * independent, independent)
}

/// A level as text, `99.2 %`, rounded down near 100 %.
pub fn percent(level: f64) -> String {
    if level >= 0.999 {
        return format!("{} %", (level * 10_000.0).floor() / 100.0);
    }
    let text = format!("{:.1}", level * 100.0);
    format!("{} %", text.strip_suffix(".0").unwrap_or(&text))
}

/// The level of an interval of `times` standard errors around the mean of `seeds` values: Student's t.
pub fn level_of_errors(times: f64, seeds: u32) -> f64 {
    let freedom = f64::from(seeds.max(1) - 1);
    if freedom == 0.0 { 0.0 } else { 1.0 - beta_p(freedom / 2.0, 0.5, freedom / (freedom + times * times)) }
}

/// The value that Student's t with `freedom` degrees of freedom exceeds with the probability `tail`.
pub fn student_t_critical(tail: f64, freedom: usize) -> f64 {
    let freedom = freedom as f64;
    let x = beta_p_inverse(freedom / 2.0, 0.5, 2.0 * tail);
    sqrt(freedom * (1.0 - x) / x)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    #[test]
    fn far_tails_of_students_distribution_are_those_of_the_tables() {
        assert!((student_t_critical(0.05 / (13.0 * 12.0 * 4.0), 7) - 7.318).abs() < 1e-3);
        assert!((student_t_critical(0.05, 4) - 2.131_85).abs() < 1e-5);
    }

    #[test]
    fn intervals_are_those_of_the_tables() {
        let (low, high) = exact(0.0, 10.0);
        assert_eq!(low, 0.0);
        assert!((high - 0.308_50).abs() < 1e-5, "{high}");
        let (low, high) = exact(50.0, 100.0);
        assert!((low - 0.398_32).abs() < 1e-5 && (high - 0.601_68).abs() < 1e-5, "{low} {high}");
        for (freedom, t) in [(1, 12.706_2), (7, 2.364_62), (15, 2.131_45)] {
            assert!(
                (student_t_critical(0.025, freedom) - t).abs() < 1e-4,
                "{freedom}: {}",
                student_t_critical(0.025, freedom)
            );
            assert!((level_of_errors(t, freedom as u32 + 1) - LEVEL).abs() < 1e-5);
        }
    }

    #[test]
    fn a_level_is_written_as_it_is() {
        assert_eq!(
            [0.0, 0.9375, 0.95, 0.9921875, 0.99994].map(percent),
            ["0 %", "93.8 %", "95 %", "99.2 %", "99.99 %"]
        );
        assert_eq!(percent(level_of_errors(4.0, 10)), "99.7 %");
        assert_eq!(percent(level_of_errors(4.0, 2)), "84.4 %");
    }

    /// Groups of parts with clusters that share a fate: how often the interval covers the share.
    fn covered(share: f64, cluster: u64, clusters: u64, parts: usize, is_aware: bool) -> f64 {
        let mut draws = Stream::new(3, Purpose::Chaos, cluster);
        let groups = 2_000;
        let covers = |_: &u32| {
            let mut of: Vec<[u64; 2]> = vec![[0; 2]; parts];
            for number in 0..clusters {
                let part = &mut of[number as usize % parts];
                part[0] += cluster * u64::from(draws.chance(share));
                part[1] += cluster;
            }
            let sum = of.iter().fold([0; 2], |sum, part| [sum[0] + part[0], sum[1] + part[1]]);
            let effect = if is_aware { design_effect(&of).unwrap_or(cluster as f64) } else { 1.0 };
            let (low, high) = of_clusters(sum, effect, parts);
            (low..=high).contains(&share)
        };
        (0..groups).filter(covers).count() as f64 / f64::from(groups)
    }

    #[test]
    fn clusters_are_covered_as_often_as_the_level_says() {
        let error = sqrt(LEVEL * (1.0 - LEVEL) / 2_000.0);
        for (share, cluster, clusters, parts) in
            [(0.9, 5, 400, 8), (0.9, 20, 320, 16), (0.5, 1, 400, 16), (0.98, 4, 2_000, 16)]
        {
            let found = covered(share, cluster, clusters, parts, true);
            assert!(found > LEVEL - 3.0 * error, "{cluster} reads a write, {share} fresh, {parts} parts: {found}");
        }
        let blind = covered(0.9, 5, 400, 8, false);
        assert!(blind < 0.8, "who takes all reads as independent covers {blind}");
    }
}
