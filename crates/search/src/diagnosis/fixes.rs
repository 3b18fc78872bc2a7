//! Finds a change of the configuration that removes one violation.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_core::check::Property;
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_trace::explain::Mechanism;

use super::{Examiner, FirstViolation, Replay, is_same};
use crate::check::candidates::{
    CandidateCause, Overrides, configuration_weaknesses, finer_timestamps, joins_with_data, late_read_repair,
    no_retries, whole_clocks,
};
use crate::check::{CheckHarm, Demand};

/// The number of control runs, which repeat a script with other random delays.
const CONTROL_RUNS: u64 = 4;

/// Overrides that remove a violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cure {
    pub overrides: Overrides,
    /// The number of violations of the property that the run still has.
    pub remaining: u64,
}

/// The tests that a change must pass.
struct Trials<'a, T> {
    examiner: &'a Examiner<'a>,
    violation: &'a FirstViolation,
    replay: Option<&'a Replay>,
    /// A seed for the delays with which the script has the violation too.
    control_seed: Option<u64>,
    changed: &'a dyn Fn(&Overrides) -> Option<Spec>,
    accept: &'a dyn Fn(&Overrides, Demand) -> Option<T>,
}

impl Examiner<'_> {
    /// Returns a change that removes `violation` from the run of `spec` and from its `replay`, and that `accept`
    /// approves, with the result of `accept`. It prefers the change that is aimed at the cause, then the narrowest
    /// complete fix, and then the one that leaves the fewest other violations. `changed` applies overrides to `spec`.
    ///
    /// Any change shifts the timing, which alone removes some violations. Unless a control run has the violation too,
    /// only the change that is aimed at the cause counts, and those that experiments have shown to remove this kind of
    /// harm.
    pub fn find_cure<'h, T>(
        &self,
        (spec, violation): (&Spec, &FirstViolation),
        replay: Option<&Replay>,
        harms: &dyn Fn() -> &'h [CheckHarm],
        changed: &dyn Fn(&Overrides) -> Option<Spec>,
        accept: &dyn Fn(&Overrides, Demand) -> Option<T>,
    ) -> Option<(Cure, T)> {
        let control_seed = replay.and_then(|replay| self.find_control_seed(replay, violation));
        let trials = Trials { examiner: self, violation, replay, control_seed, changed, accept };
        let mechanism = violation.explanation.as_ref().map(|explanation| explanation.cause.mechanism);
        let direct = mechanism.map(|mechanism| direct_fix(mechanism, spec)).unwrap_or_default();
        if !direct.is_empty()
            && let Some(cure) = trials.best_cure([&direct])
        {
            return Some(cure);
        }

        let kind = self.symptom.harm().or(mechanism.map(|_| CheckHarmKind::StaleReads))?;
        if control_seed.is_none() {
            let is_alike = |harm: &&CheckHarm| {
                harm.kind.is_subsumed_by(kind)
                    || (harm.kind, kind) == (CheckHarmKind::LostWrites, CheckHarmKind::LostItems)
            };
            let fixes = harms().iter().filter(is_alike).filter_map(|harm| harm.fix.as_ref());
            return trials.best_cure(BTreeSet::from_iter(fixes.map(|fix| &fix.overrides)));
        }
        let groups = violation.groups.iter().filter_map(|name| spec.clients.iter().find(|group| group.name.0 == *name));
        let is_reached = |point| violation.coverage.as_ref().is_some_and(|coverage| coverage.count(point) > 0);
        let mut candidates = configuration_weaknesses(kind, spec, &Vec::from_iter(groups), &is_reached);
        if matches!(self.symptom.property, Some(Property::MonotonicReads | Property::Linearizable)) {
            candidates.extend(late_read_repair(spec));
        }
        let changes = candidates.iter().flat_map(|candidate| candidate.narrower.iter().chain([&candidate.overrides]));
        let single = trials.best_cure(changes);
        single.or_else(|| trials.combined_cure(candidates))
    }

    fn find_control_seed(&self, replay: &Replay, violation: &FirstViolation) -> Option<u64> {
        let original = violation.explanation.as_ref()?;
        let mut config = replay.config()?;
        let first = !config.seed;
        (0..CONTROL_RUNS).map(|offset| first.wrapping_add(offset)).find(|seed| {
            config.seed = *seed;
            is_same(self.examine_script(&config, replay).as_ref(), original)
        })
    }
}

/// Returns the change that is aimed at a mechanism. It is empty if there is none.
fn direct_fix(mechanism: Mechanism, spec: &Spec) -> Overrides {
    match mechanism {
        Mechanism::EqualTimestamps => finer_timestamps(spec),
        Mechanism::RepeatedWrite => no_retries(spec),
        Mechanism::Loss(LossCause::Truncation) => whole_clocks(spec),
        Mechanism::OwnersChanged => joins_with_data(spec),
        Mechanism::PartialWrite => late_read_repair(spec).map(|candidate| candidate.overrides).unwrap_or_default(),
        _ => Vec::new(),
    }
}

impl<T> Trials<'_, T> {
    /// Returns the changed scenario if its script has no violation, in the control run either.
    fn cures_script(&self, overrides: &Overrides) -> Option<Spec> {
        let changed = (self.changed)(overrides)?;
        let Some(replay) = self.replay else { return Some(changed) };
        let mut config = replay.with_settings_of(&changed).config()?;
        let mut seeds = [config.seed].into_iter().chain(self.control_seed);
        let is_cured = seeds.all(|seed| {
            config.seed = seed;
            self.examiner.examine_script(&config, replay).is_none()
        });
        is_cured.then_some(changed)
    }

    fn best_cure<'o>(&self, changes: impl IntoIterator<Item = &'o Overrides>) -> Option<(Cure, T)> {
        let mut partial = Vec::new();
        for cure in changes.into_iter().filter_map(|overrides| self.cure(overrides.clone())) {
            if cure.remaining == 0
                && let Some(accepted) = self.accepted(cure.clone(), Demand::CompleteFix)
            {
                return Some(accepted);
            }
            partial.push(cure);
        }
        partial.sort_by_key(|cure| cure.remaining);
        partial.into_iter().find_map(|cure| self.accepted(cure, Demand::FewerRuns))
    }

    /// Applies all candidates together, and then reverts each one without which the seed has no more violations.
    fn combined_cure(&self, mut candidates: Vec<CandidateCause>) -> Option<(Cure, T)> {
        let cure_of = |candidates: &[CandidateCause]| match candidates {
            [] | [_] => None,
            _ => self.cure(CandidateCause::combine(candidates).overrides),
        };
        let mut best = cure_of(&candidates)?;
        for index in (0..candidates.len()).rev() {
            let others = [&candidates[..index], &candidates[index + 1..]].concat();
            if let Some(cure) = cure_of(&others).filter(|cure| cure.remaining <= best.remaining) {
                best = cure;
                candidates = others;
            }
        }
        self.accepted(best, Demand::FewerRuns)
    }

    fn accepted(&self, cure: Cure, demand: Demand) -> Option<(Cure, T)> {
        let approval = (self.accept)(&cure.overrides, demand)?;
        Some((cure, approval))
    }

    fn cure(&self, overrides: Overrides) -> Option<Cure> {
        let config = self.examiner.config(&self.cures_script(&overrides)?)?;
        let after = self.examiner.examine(&config, self.violation.key);
        let remains = match &self.violation.explanation {
            Some(original) => is_same(after.as_ref(), original),
            None => after.is_some(),
        };
        (!remains).then(|| Cure { overrides, remaining: after.map_or(0, |after| after.count) })
    }
}
