//! Fisher's exact test on the numbers of affected runs.

use dynamo_sim_core::kernel::{exp, ln};

/// Returns the one-sided p-value: the probability that at least `affected[1]` of all affected runs would be on the new
/// side by chance, if the sides did not differ. Both arrays are `[old, new]`.
pub(super) fn fisher_p_value(affected: [usize; 2], runs: [usize; 2]) -> f64 {
    let mut ln_factorials = vec![0.0];
    for number in 1..=runs[0] + runs[1] {
        ln_factorials.push(ln_factorials[number - 1] + ln(number as f64));
    }
    let ln_binomial = |n: usize, k: usize| ln_factorials[n] - ln_factorials[k] - ln_factorials[n - k];
    let total_affected = affected[0] + affected[1];
    let probability = |new| {
        exp(ln_binomial(runs[1], new) + ln_binomial(runs[0], total_affected - new)
            - ln_binomial(runs[0] + runs[1], total_affected))
    };
    (affected[1]..=total_affected.min(runs[1])).map(probability).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn p_values_match_fishers_tea_tasting_example() {
        for (affected, numerator) in [([0, 4], 1.0), ([1, 3], 17.0), ([4, 0], 70.0)] {
            assert!((70.0 * fisher_p_value(affected, [4, 4]) - numerator).abs() < 1e-9);
        }
    }
}
