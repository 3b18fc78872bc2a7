//! Judges the runs of a campaign by all rules of verdicts.
//!
//! If a shrunk scenario no longer fails, the verdict warns that the cause may be other random draws rather than a fix.

use crate::campaign::advice::answer::answer;
use crate::campaign::advice::axes::Contender;
use crate::campaign::advice::evidence::Evidence;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::verdicts::checklist::{Checklist, Command, Handling, handling_of};
use crate::check::expectation::Subject;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use super::Campaign;
use crate::campaign::runs::facts::JudgedRun;
use crate::campaign::runs::summaries::RunSummaries;
use crate::campaign::verdicts::ruling::Decision;
use crate::campaign::verdicts::uneventful::is_left_out;
use crate::campaign::verdicts::untested::Tested;
use crate::campaign::verdicts::{bound_rule, doubts, untested};
use crate::check::{Judgement, Verdict};
use crate::cluster::outcome::RunEnd;
use crate::measure::humanize::truncated_list;
use crate::scenario::spec::{DistSpec, Spec};

impl Campaign {
    /// Judges the expectations. Where a shrunk failure is gone and other draws may be the cause, the verdict says so.
    pub fn evaluate(&self, kept: &RunSummaries) -> Vec<Judgement> {
        let mut judgements = self.risks.evaluate(&self.expectations, kept);
        bound_rule::apply(&self.loaded, &self.expectations, kept, &mut judgements);
        let of_setting = &|setting| untested::opportunities(kept, setting);
        Tested { expectations: &self.expectations, of_setting }.qualify(&self.loaded, &mut judgements);
        doubts::skip_sampled_cases(&self.loaded, &self.expectations, &mut judgements);
        for judgement in judgements.iter_mut().filter(|judgement| judgement.verdict != Verdict::Held) {
            if let [run] = kept.of_setting(judgement.setting)
                && run.failed.is_none()
                && let Some(caveat) = self.caveat(run.seed, run.digest)
            {
                judgement.because = format!("{}; {caveat}", judgement.because);
            }
        }
        judgements
    }

    /// Passes a bound of `--require` that the runs of a setting meet together, if single runs only lack samples.
    pub(super) fn pass_by_pooled_runs(
        &self,
        judgements: &mut [Judgement],
        kept: &RunSummaries,
        contenders: &[Contender],
        evidence: &Evidence,
    ) {
        if !self.loaded.has_required_bounds() || self.loaded.base.has_cases() {
            return;
        }
        let answer = LazyCell::new(|| answer(&self.trial(), contenders, evidence, None));
        for judgement in judgements {
            let number = judgement.expectation as usize;
            if judgement.verdict != Verdict::NotJudged
                || !bound_rule::lacks_only_samples(&self.expectations[number], judgement.setting, kept)
            {
                continue;
            }
            if answer.is_met(number, judgement.setting as usize) {
                judgement.verdict = Verdict::Held;
                judgement.because = "met by all runs together; single runs have too few samples".into();
            } else if !answer.is_missed(number, judgement.setting as usize) {
                judgement.because += "; with more --seeds, the runs may meet it together";
            }
        }
    }

    /// Says which runs leave an expectation inconclusive, unless all do.
    pub(super) fn name_open_runs(&self, judgements: &mut [Judgement], kept: &RunSummaries) {
        let is_open = |judgement: &Judgement| judgement.verdict == Verdict::NotJudged;
        if !judgements.iter().any(is_open) {
            return;
        }
        let mut open_seeds: BTreeMap<(u32, u32), Vec<String>> = BTreeMap::new();
        for runs in kept.by_seed() {
            for Judgement { expectation, setting, .. } in self.evaluate(&runs).into_iter().filter(is_open) {
                let Some(summary) = runs.of_setting(setting).first() else { continue };
                let run = JudgedRun { runs: &runs, setting, seed: 0 };
                if !is_left_out(&self.loaded, &self.expectations[expectation as usize], &run) {
                    open_seeds.entry((expectation, setting)).or_default().push(summary.seed.to_string());
                }
            }
        }
        for judgement in judgements.iter_mut().filter(|judgement| is_open(judgement)) {
            let Some(seeds) = open_seeds.get(&(judgement.expectation, judgement.setting)) else { continue };
            if seeds.len() < kept.of_setting(judgement.setting).len() {
                let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
                judgement.because += &format!(" ({noun} {})", truncated_list(seeds.iter().map(String::as_str), 3));
            }
        }
    }

    /// The list of what was asked of the runs that have these judgements.
    pub(crate) fn checklist(&self, judgements: &[Judgement]) -> Checklist {
        const NO_BOUND: &str =
            "a choice takes only limits and properties that are for every setting and seed; `sweep` judges it";
        let is_choice = self.sampling == Sampling::Choice;
        let of_sweep = handling_of(judgements);
        let handling = |number: usize, setting: u32| match &self.expectations[number].subject {
            _ if is_choice && !self.is_bound(number) => Handling::Beyond(NO_BOUND),
            // A setting in which a property cannot hold is never chosen.
            Subject::Property { .. } if is_choice => Handling::Judged,
            _ => of_sweep(number, setting),
        };
        let without_steps = is_choice.then_some(NO_BOUND);
        let removed = &self.options.left_out[..];
        Checklist::new(&self.loaded, &self.expectations, &Command { handling: &handling, without_steps, removed })
    }

    /// Whether a choice takes all of an expectation as bounds.
    fn is_bound(&self, number: usize) -> bool {
        let taken = self.requirements.iter().filter(|requirement| requirement.bound.expectation == number).count();
        match &self.expectations[number].subject {
            Subject::Metric { bounds, .. } => taken == bounds.len(),
            Subject::Property { .. } => taken > 0,
        }
    }

    /// The decision on one of the judgements of these runs.
    pub(crate) fn decision(&self, judgement: &Judgement, kept: &RunSummaries) -> Decision {
        let of_setting = &|setting| untested::opportunities(kept, setting);
        Tested { expectations: &self.expectations, of_setting }.decision(judgement)
    }

    /// Marks each run that by itself violates an expectation which `judgements` blame on one run of its setting.
    pub(crate) fn mark_violating(&self, kept: &mut RunSummaries, judgements: &[Judgement]) {
        let blamed = |judgement: &Judgement| judgement.broken_by.map(|_| (judgement.expectation, judgement.setting));
        let broken = BTreeSet::from_iter(judgements.iter().filter_map(blamed));
        if broken.is_empty() {
            return;
        }
        let of_seed = |runs: RunSummaries| {
            let settings = self
                .evaluate(&runs)
                .into_iter()
                .filter_map(|judgement| blamed(&judgement).filter(|key| broken.contains(key)));
            settings.filter_map(move |(_, setting)| Some((setting, runs.of_setting(setting).first()?.seed)))
        };
        kept.violating = kept.by_seed().flat_map(of_seed).collect();
    }

    /// Adds the same caveat to the steps of a run that did not come out as they expect.
    pub(crate) fn add_caveat_to_steps(&self, seed: u64, end: &mut RunEnd) {
        let Some(caveat) = self.caveat(seed, end.digest) else { return };
        let broken = end.steps.iter_mut().filter_map(|step| step.broken.as_mut());
        for reasons in broken.filter(|reasons| !reasons.is_empty()) {
            reasons.push(caveat.clone());
        }
    }

    /// Why this run may not be the one that `shrink` saw.
    fn caveat(&self, seed: u64, digest: u128) -> Option<String> {
        const ADVICE: &str =
            "so this does not show that the failure is fixed: look for it with `check` on the original scenario";
        let spec = &self.loaded.base;
        // With an override, an axis or another seed, the user expects a different run anyway.
        if seed != spec.seed.0 || self.loaded.is_overridden() || !spec.sweep.axes.is_empty() {
            return None;
        }
        match spec.digest {
            Some(shrunk) if shrunk.0 == digest => None,
            Some(shrunk) => Some(format!(
                "the file was shrunk by another build, or edited since (it was shrunk with digest {shrunk}, this run has \
                 {digest:032x}), {ADVICE}"
            )),
            None if is_shrunk_with_chance(spec) => Some(format!(
                "the file relies on random draws and has no digest; if it was shrunk by another build, the draws differ \
                 here, {ADVICE}"
            )),
            None => None,
        }
    }
}

/// Recognises the files that version 0.1.0 shrank, which name no digest even where they depend on the seed.
fn is_shrunk_with_chance(spec: &Spec) -> bool {
    let borrows = |draws: &str| draws.starts_with("session ") || draws.starts_with("scripted ");
    let has_draws = spec.script.iter().filter_map(|step| step.draws.as_deref()).any(borrows);
    let has_own_delays = spec.script.iter().filter_map(|step| step.action.operation()).all(|op| op.legs.is_some());
    let draws_delays = !matches!(spec.network.within_region, DistSpec::Constant(_)) && !has_own_delays;
    has_draws || spec.about.starts_with("Broken: ") && (draws_delays || !spec.clients.is_empty())
}
