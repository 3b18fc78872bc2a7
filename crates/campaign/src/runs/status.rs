//! The overall verdict of a run, a sweep, a check or a history.

use std::fmt;

use dynamo_sim_core::check::{ExpectationResult, Verdict};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The overall verdict on the expectations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// All expectations passed.
    #[serde(rename = "held")]
    Passed,
    /// No expectation was violated, but at least one could not be evaluated, for example for lack of samples.
    Inconclusive,
    /// At least one expectation was violated.
    #[serde(rename = "broken")]
    Violated,
    /// The simulator itself failed in a run. This takes precedence over the verdicts of the other runs.
    Failed,
}

impl Status {
    /// Returns the process exit status: 0 if passed, 3 if inconclusive, 1 if violated, and 70 if failed.
    pub const fn exit_code(self) -> u8 {
        match self {
            Status::Passed => 0,
            Status::Inconclusive => 3,
            Status::Violated => 1,
            Status::Failed => 70,
        }
    }

    /// Returns the value used in result files: `held`, `inconclusive`, `broken` or `failed`.
    pub const fn key(self) -> &'static str {
        match self {
            Status::Passed => "held",
            Status::Inconclusive => "inconclusive",
            Status::Violated => "broken",
            Status::Failed => "failed",
        }
    }
}

/// The methods of [`Status`] that the root crate does not export.
pub trait StatusExt {
    /// Returns the worst status among the expectations and the script steps.
    fn from_judgements<'a>(
        judgements: impl IntoIterator<Item = &'a ExpectationResult>,
        has_violated_step: bool,
    ) -> Status;

    fn from_verdict(verdict: Verdict) -> Status;

    /// Returns the verdict that this status is shown as. A failure of the simulator counts as a violation.
    fn verdict(self) -> Verdict;
}

impl StatusExt for Status {
    fn from_judgements<'a>(
        judgements: impl IntoIterator<Item = &'a ExpectationResult>,
        has_violated_step: bool,
    ) -> Status {
        let step_status = if has_violated_step { Status::Violated } else { Status::Passed };
        judgements.into_iter().map(|judgement| Status::from_verdict(judgement.verdict)).fold(step_status, Status::max)
    }

    fn from_verdict(verdict: Verdict) -> Status {
        match verdict {
            Verdict::Held => Status::Passed,
            Verdict::NotJudged => Status::Inconclusive,
            Verdict::Broken => Status::Violated,
        }
    }

    fn verdict(self) -> Verdict {
        match self {
            Status::Passed => Verdict::Held,
            Status::Inconclusive => Verdict::NotJudged,
            Status::Violated | Status::Failed => Verdict::Broken,
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Status::Passed => "passed",
            Status::Inconclusive => "inconclusive",
            Status::Violated => "violated",
            Status::Failed => "failed",
        })
    }
}
