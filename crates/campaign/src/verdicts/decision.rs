//! The decision on an expectation, which distinguishes a pass from an expectation that was never tested.

use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::cluster::NoticeKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::runs::status::{Status, StatusExt};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    Passed,
    /// No run could have violated the expectation, and the scenario accepts that as a pass.
    NotTested,
    Inconclusive,
    Violated,
}

impl Decision {
    /// Returns the verdict that determines the exit status.
    pub fn verdict(self) -> Verdict {
        match self {
            Decision::Passed | Decision::NotTested => Verdict::Held,
            Decision::Inconclusive => Verdict::NotJudged,
            Decision::Violated => Verdict::Broken,
        }
    }

    /// Returns the corresponding status, or `None` if nothing was tested.
    pub fn status(self) -> Option<Status> {
        if self == Decision::NotTested {
            return None;
        }
        Some(Status::from_verdict(self.verdict()))
    }
}

impl From<Verdict> for Decision {
    fn from(verdict: Verdict) -> Decision {
        match verdict {
            Verdict::Held => Decision::Passed,
            Verdict::NotJudged => Decision::Inconclusive,
            Verdict::Broken => Decision::Violated,
        }
    }
}

/// The decision on one expectation in one setting.
#[derive(Clone, PartialEq, Debug)]
pub struct ExpectationDecision {
    /// A description of the expectation.
    pub text: String,
    pub setting: u32,
    pub decision: Decision,
    /// The explanation shown to users; empty for a plain pass.
    pub reason: String,
    /// The kind of notice that kept the expectation from passing, if any.
    pub doubt: Option<NoticeKind>,
}
