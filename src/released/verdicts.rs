//! Carries a [`Decision`] through a `Judgement`, and through results up to format 10, in the first words of its reason.

use crate::campaign::verdicts::ruling::{Decision, Ruling};
use crate::check::{Judgement, Verdict};
use crate::results::compare::Change;

const NOT_TESTED: &str = "not tested: ";

impl Decision {
    pub(crate) fn from_released(verdict: Verdict, because: &str) -> Decision {
        match verdict {
            Verdict::Held if because.starts_with(NOT_TESTED) => Decision::NotTested,
            Verdict::Held => Decision::Passed,
            Verdict::NotJudged => Decision::Inconclusive,
            Verdict::Broken => Decision::Violated,
        }
    }

    /// Whether the reason for this decision only repeats the measured value.
    #[cfg(feature = "cli")]
    pub(crate) fn follows_from_the_value(self, because: &str) -> bool {
        self == Decision::Violated && because.strip_prefix("measured ").is_some_and(|value| !value.contains(' '))
    }

    /// Gives this decision to the judgement of a property that was not tested for this reason.
    pub(crate) fn apply_to_untested(self, reason: &str, judgement: &mut Judgement) {
        (judgement.verdict, judgement.because) = (self.verdict(), format!("{NOT_TESTED}{reason}"));
    }
}

impl From<Judgement> for Ruling {
    fn from(judgement: Judgement) -> Ruling {
        let decision = Decision::from_released(judgement.verdict, &judgement.because);
        Ruling { text: judgement.text, setting: judgement.setting, decision, because: judgement.because }
    }
}

impl Change {
    /// Whether its reason continues its verdict, as in "worse by 20%".
    pub(crate) fn reason_is_a_size(&self) -> bool {
        self.reason.starts_with("by ")
    }
}
