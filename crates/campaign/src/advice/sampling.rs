//! Stopping rules, which decide how many seeds each setting gets.
//!
//! Seeds are added in rounds, and a setting is evaluated only when its round is complete. The runs of a sweep therefore
//! depend on neither the number of jobs nor interruptions.

use crate::statistics::estimate::MIN_SEEDS;

/// The number of seeds added between interim analyses. With fewer, a streak of similar runs would stop the sweep too
/// often.
pub(crate) const PRECISION_STEP: usize = 10;

/// The stopping rule for the runs of a setting. The campaign's seeds are the budget.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum Sampling {
    /// Run all seeds.
    #[default]
    Fixed,
    /// Add seeds until the best-ranked setting that has not failed meets all bounds.
    Choice,
    /// Add seeds until the setting's headline latencies are known to a relative precision.
    Precision {
        /// The relative precision, such as 0.02 for 2 %.
        target: f64,
        /// The number of seeds in the first round.
        first: usize,
    },
}

// A target is never NaN.
impl Eq for Sampling {}

impl Sampling {
    /// Returns the seed counts after which a setting is evaluated.
    pub fn analysis_schedule(self, budget: usize) -> Vec<usize> {
        let first = match self {
            Sampling::Fixed => budget,
            Sampling::Choice => MIN_SEEDS,
            Sampling::Precision { first, .. } => first,
        };
        let next = |seeds: &usize| Some(if self == Sampling::Choice { 2 * seeds } else { seeds + PRECISION_STEP });
        std::iter::successors(Some(first), next).take_while(|seeds| *seeds < budget).chain([budget]).collect()
    }

    /// Returns whether a sweep with this rule can resume one that ran `seeds` seeds with the rule `earlier`.
    pub fn can_resume(self, earlier: Sampling, seeds: usize) -> bool {
        match (self, earlier) {
            (Sampling::Fixed, _) | (Sampling::Choice, Sampling::Choice) => true,
            (Sampling::Precision { first, .. }, Sampling::Fixed) => seeds <= first,
            (
                Sampling::Precision { target, first },
                Sampling::Precision { target: earlier_target, first: earlier_first },
            ) => target <= earlier_target && first == earlier_first,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_ends_at_budget() {
        assert_eq!(Sampling::Choice.analysis_schedule(80), [5, 10, 20, 40, 80]);
        assert_eq!(Sampling::Choice.analysis_schedule(12), [5, 10, 12]);
        assert_eq!(Sampling::Precision { target: 0.02, first: 10 }.analysis_schedule(35), [10, 20, 30, 35]);
        assert_eq!(Sampling::Fixed.analysis_schedule(8), [8]);
    }
}
