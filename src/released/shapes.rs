//! The released shapes that today's types must hold: `Campaign::wanted` is a public field, and `runs` lends out references.
//!
//! They are plain data and import nothing above the core, so their holders do not depend on the adapter, which has their methods.

#![allow(missing_docs, reason = "today's types have the documentation")]

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::check::expectation::Query;
use crate::check::{Finding, Property};
use crate::measure::MetricValue;

/// `Checks`, with the facts among the queries.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Wanted {
    pub queries: BTreeSet<Query>,
    pub properties: BTreeSet<Property>,
    pub marks: bool,
}

/// `RunSummary`, with answers and findings in the order of a [`Wanted`].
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

/// Where a collection of runs keeps their released shape, once a released method has lent it out.
#[expect(clippy::disallowed_types, reason = "a cache of one value, and no global state")]
pub(crate) type KeptCache = std::sync::OnceLock<Vec<Arc<Kept>>>;
