//! The three headline harms, which results report as fractions with confidence intervals.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CheckHarmKind;

/// A kind of anomaly or failure that a client's operation can suffer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "AnomalyKind")]
#[serde(rename_all = "snake_case")]
pub enum HarmKind {
    /// Lost writes, counted among the acknowledged writes.
    LostWrites,
    /// Stale reads, counted among the reads that succeeded.
    StaleReads,
    /// Operations that failed or never ended, counted among all operations.
    FailedOperations,
}

impl HarmKind {
    /// All kinds, in the order of result files.
    pub const ALL: [HarmKind; 3] = [HarmKind::LostWrites, HarmKind::StaleReads, HarmKind::FailedOperations];

    /// Returns this kind's entry in the catalogue of all harms.
    #[doc(hidden)]
    pub const fn to_check_kind(self) -> CheckHarmKind {
        match self {
            HarmKind::LostWrites => CheckHarmKind::LostWrites,
            HarmKind::StaleReads => CheckHarmKind::StaleReads,
            HarmKind::FailedOperations => CheckHarmKind::FailedOperations,
        }
    }

    /// Returns all kinds in the order in which grids of settings show them. The harms that depend on R and W come
    /// first, and the permanent ones last.
    #[doc(hidden)]
    pub fn grid_order() -> Vec<HarmKind> {
        let mut kinds = Vec::from(HarmKind::ALL);
        kinds.sort_by_key(|kind| kind.to_check_kind().declaration().is_permanent);
        kinds
    }

    /// Returns the name of this kind in result files.
    pub const fn key(self) -> &'static str {
        self.to_check_kind().key()
    }

    /// Formats a count of this harm: `1 lost write`, `25,687 lost writes`.
    #[doc(hidden)]
    pub fn format_count(self, total: u64) -> String {
        self.to_check_kind().format_count(total)
    }

    /// Returns the name of this kind in prose.
    pub const fn words(self) -> &'static str {
        self.to_check_kind().words()
    }
}

impl CheckHarmKind {
    /// Returns whether the harm is a [`HarmKind`], which results report with an interval even when it is zero.
    #[doc(hidden)]
    pub fn is_headline(self) -> bool {
        HarmKind::ALL.iter().any(|kind| kind.to_check_kind() == self)
    }

    /// Returns the harms that results report only as a count, and only if they occur.
    #[doc(hidden)]
    pub fn non_headline() -> impl Iterator<Item = CheckHarmKind> {
        CheckHarmKind::ALL.into_iter().filter(|kind| !kind.is_headline())
    }
}
