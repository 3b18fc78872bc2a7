//! The three headline harms, which results report as fractions with confidence intervals.

use crate::harms::CheckHarmKindExt;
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

/// The exhaustive form of [`HarmKind`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HeadlineHarm {
    LostWrites,
    StaleReads,
    FailedOperations,
}

impl HarmKind {
    /// All kinds, in the order of result files.
    pub const ALL: [HarmKind; 3] = [HarmKind::LostWrites, HarmKind::StaleReads, HarmKind::FailedOperations];

    const fn entry(self) -> CheckHarmKind {
        match self {
            HarmKind::LostWrites => CheckHarmKind::LostWrites,
            HarmKind::StaleReads => CheckHarmKind::StaleReads,
            HarmKind::FailedOperations => CheckHarmKind::FailedOperations,
        }
    }

    /// Returns the name of this kind in result files.
    pub const fn key(self) -> &'static str {
        self.entry().key()
    }

    /// Returns the name of this kind in prose.
    pub const fn words(self) -> &'static str {
        self.entry().words()
    }
}

/// The methods of [`HarmKind`] that the root crate does not export.
pub trait HarmKindExt {
    /// Returns this kind as an enum that other crates can match without a wildcard.
    fn headline(self) -> HeadlineHarm;

    /// Returns this kind's entry in the catalogue of all harms.
    fn to_check_kind(self) -> CheckHarmKind;

    /// Returns all kinds in the order in which grids of settings show them. The harms that depend on R and W come
    /// first, and the permanent ones last.
    fn grid_order() -> Vec<HarmKind>;

    /// Formats a count of this harm: `1 lost write`, `25,687 lost writes`.
    fn format_count(self, total: u64) -> String;
}

impl HarmKindExt for HarmKind {
    fn headline(self) -> HeadlineHarm {
        match self {
            HarmKind::LostWrites => HeadlineHarm::LostWrites,
            HarmKind::StaleReads => HeadlineHarm::StaleReads,
            HarmKind::FailedOperations => HeadlineHarm::FailedOperations,
        }
    }

    fn to_check_kind(self) -> CheckHarmKind {
        self.entry()
    }

    fn grid_order() -> Vec<HarmKind> {
        let mut kinds = Vec::from(HarmKind::ALL);
        kinds.sort_by_key(|kind| kind.to_check_kind().declaration().is_permanent);
        kinds
    }

    fn format_count(self, total: u64) -> String {
        self.to_check_kind().format_count(total)
    }
}
