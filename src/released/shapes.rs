//! Released types that current types must still store, because `Campaign::wanted` is a public field and `runs` returns
//! references.
//!
//! They are plain data and import nothing above the core, so the types that hold them do not depend on the adapter,
//! which implements their methods.

#![allow(missing_docs, reason = "today's types have the documentation")]

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::check::expectation::Query;
use crate::check::{Finding, Property};
use crate::measure::MetricValue;

/// The released form of `Checks`, with facts encoded as queries.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Wanted {
    pub queries: BTreeSet<Query>,
    pub properties: BTreeSet<Property>,
    pub marks: bool,
}

/// The released form of `RunSummary`, with answers and findings in the order of a [`Wanted`].
#[derive(Clone, PartialEq, Debug)]
pub struct Kept {
    pub setting: u32,
    pub seed: u64,
    pub digest: u128,
    pub broken_step: Option<String>,
    pub answers: Vec<MetricValue>,
    pub findings: Vec<Finding>,
    pub failed: Option<String>,
}

/// Caches the released form of a collection of runs, so that released methods can return references to it.
#[expect(clippy::disallowed_types, reason = "a cache of one value, and no global state")]
pub(crate) type KeptCache = std::sync::OnceLock<Vec<Arc<Kept>>>;
