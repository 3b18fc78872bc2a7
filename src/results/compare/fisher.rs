//! Fisher's exact test on the numbers of affected runs.

use crate::kernel::math::{exp, ln};

/// The one-sided p-value: the probability that at least `marked[1]` of the affected runs are new ones, if old and new
/// do not differ. Both arrays are `[old, new]`.
pub(super) fn fisher_p_value(marked: [usize; 2], runs: [usize; 2]) -> f64 {
    let mut ln_factorials = vec![0.0];
    for number in 1..=runs[0] + runs[1] {
        ln_factorials.push(ln_factorials[number - 1] + ln(number as f64));
    }
    let ln_choices = |of: usize, some: usize| ln_factorials[of] - ln_factorials[some] - ln_factorials[of - some];
    let all = marked[0] + marked[1];
    let exactly =
        |new| exp(ln_choices(runs[1], new) + ln_choices(runs[0], all - new) - ln_choices(runs[0] + runs[1], all));
    (marked[1]..=all.min(runs[1])).map(exactly).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn p_values_match_fishers_tea_tasting_example() {
        for (marked, of_70) in [([0, 4], 1.0), ([1, 3], 17.0), ([4, 0], 70.0)] {
            assert!((70.0 * fisher_p_value(marked, [4, 4]) - of_70).abs() < 1e-9);
        }
    }
}
