//! Adds the loss of one node's disk to some runs of a check, if an expectation exists to survive it.
//!
//! A node that returns empty can serve a stale read at any quorum. So these runs count only for the expectations that
//! asked for them.

use dynamo_sim_core::check::{BoundKind, Property, SeedAggregation};
use dynamo_sim_core::measure::Metric;

use super::chaos::ChaosValue;
use super::sampler::FieldSampler;
use super::{SEARCH_PATH, Swarm, sweeps_prefix};
use crate::Draft;
use crate::decode::{Decode, defaults};
use crate::errors::Errors;
use crate::expectations::{ResolvedBound, resolve};
use crate::spec::{Chaos, Expectation, FaultSearch, Mechanism, Must, Spec};
use crate::syntax::json::Node;

/// One seed in this many loses a disk, starting with seed 2.
const SEED_PERIOD: u64 = 3;

/// Returns whether the file narrows the search, decides by itself which data is destroyed, or has steps whose expected
/// results a lost disk would change.
pub(super) fn is_ruled_out(draft: &Draft<'_>, base: &Spec) -> bool {
    // A list of classes has been expanded into an entry for each default class.
    let lists_classes = Chaos::DEFAULT_CLASSES.iter().all(|class| draft.says(&format!("chaos.{class}")));
    let crashes = base.chaos.as_ref().and_then(|chaos| chaos.crash.as_on());
    lists_classes
        || draft.says("chaos.wipe")
        || draft.says(SEARCH_PATH)
        || sweeps_prefix(base, "chaos")
        || crashes.is_some_and(|crash| crash.disk.lost > 0.0)
        || base.script.iter().any(|step| step.action.destroys_data() || step.expect.is_some())
}

/// Returns the indices of the expectations that no run may lose an acknowledged write.
pub(super) fn asking_expectations(base: &Spec) -> Vec<usize> {
    (0..base.expect.len()).filter(|index| asks_for_lost_disk(&base.expect[*index])).collect()
}

fn asks_for_lost_disk(expectation: &Expectation) -> bool {
    let is_per_run = matches!(expectation.over, None | Some(SeedAggregation::Each));
    if !is_per_run || expectation.must == Some(Must::Break) || expectation.versus.is_some() {
        return false;
    }
    if let Some(name) = &expectation.property {
        return Property::from_name(name).is_some_and(Property::is_about_lost_disks);
    }

    let Ok(Some(resolved)) = resolve(expectation) else { return false };
    let is_count = matches!(resolved.metric, Metric::LostWrites | Metric::LostItems);
    let means_zero = |bound: &ResolvedBound| {
        bound.values.as_slice().iter().flatten().all(|limit| match bound.kind {
            BoundKind::Equals | BoundKind::AtMost => *limit == 0.0 || is_count && *limit < 1.0,
            BoundKind::Below => is_count && *limit <= 1.0,
            BoundKind::Above | BoundKind::AtLeast | BoundKind::CloseTo => false,
        })
    };
    (is_count || resolved.metric == Metric::LostFraction) && resolved.bounds.iter().any(means_zero)
}

impl<'a> Swarm<'a> {
    /// Returns the indices of the expectations for which `check` adds a lost disk; empty if it adds none.
    pub fn lost_disk_expectations(&self) -> &[usize] {
        &self.lost_disk_expectations
    }

    /// Returns whether `check` adds a lost disk to the runs of this seed.
    pub fn loses_disk(&self, seed: u64) -> bool {
        !self.lost_disk_expectations.is_empty() && seed % SEED_PERIOD == 2
    }

    pub(super) fn add_lost_disk(&self, spec: &mut Spec, seed: u64) {
        if let Some(chaos) = &mut spec.chaos {
            self.enable_wipes(chaos, seed);
            spec.fault_search = self.search_with_one_wiped_node();
        }
    }

    /// Returns the paths and values that have the effect of [`Swarm::add_lost_disk`].
    pub(super) fn lost_disk_fields(&self, seed: u64) -> [(String, Node); 2] {
        let mut chaos: Chaos = defaults();
        self.enable_wipes(&mut chaos, seed);
        [
            ("chaos.wipe".into(), chaos.wipe.encode_node()),
            (SEARCH_PATH.into(), self.search_with_one_wiped_node().encode_node()),
        ]
    }

    /// Returns the scenario of a seed that loses a disk, with only the expectations that it counts for.
    pub(super) fn draft_with_lost_disk(&self, seed: u64) -> Result<Draft<'a>, Errors> {
        let mut draft = self.draft(seed)?;
        let expectations = draft.understand()?.base.expect;
        let asking: Vec<_> = self.lost_disk_expectations.iter().map(|index| expectations[*index].clone()).collect();
        for (path, value) in self.lost_disk_fields(seed).into_iter().chain([("expect".into(), asking.encode_node())]) {
            draft.set_encoded(&path, &value, &format!("seed {seed}"))?;
        }
        Ok(draft)
    }

    fn enable_wipes(&self, chaos: &mut Chaos, seed: u64) {
        chaos.wipe = Mechanism::On(defaults());
        for value in self.sample_all_fields(&FieldSampler::new(seed, self.chaos_duration), chaos) {
            if matches!(value, ChaosValue::Interval("wipe", _)) {
                value.apply(chaos);
            }
        }
    }

    fn search_with_one_wiped_node(&self) -> Option<FaultSearch> {
        Some(FaultSearch { wipes_one_node: true, ..self.search.clone()? })
    }
}
