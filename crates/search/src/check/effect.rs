//! What a fix achieves, and what it costs.

use std::ops::RangeInclusive;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_core::check::Property;

/// The number of runs that show a problem, without and with a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AffectedRuns {
    pub before: u64,
    pub after: u64,
}

/// What a fix does to the runs of the same seeds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Effect {
    pub seeds: RangeInclusive<u64>,
    /// The runs with the problem that the fix is for.
    pub affected: AffectedRuns,
    /// The number of failing seeds outside `seeds` that are known to pass with the fix.
    pub other_passing: u64,
    /// A failing seed outside `seeds` that fails with the fix too.
    pub still_failing: Option<u64>,
    pub price: Vec<Cost>,
}

impl Effect {
    pub const fn is_complete(&self) -> bool {
        self.affected.after == 0 && self.still_failing.is_none()
    }
}

/// Something that a fix makes worse.
#[derive(Clone, PartialEq, Debug)]
pub struct Cost {
    /// The name, unit and values of its row in a comparison.
    pub measure: String,
    pub unit: String,
    pub values: [Option<f64>; 2],
    /// The measure and its values in words.
    pub text: String,
    /// The harm, if the row counts it for all clients.
    pub harm: Option<HarmCost>,
    pub lost_guarantee: Option<Property>,
}

// A comparison has no NaN values.
impl Eq for Cost {}

/// The amount of a harm without and with a fix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HarmCost {
    pub kind: CheckHarmKind,
    pub runs: AffectedRuns,
    pub totals: [u64; 2],
}
