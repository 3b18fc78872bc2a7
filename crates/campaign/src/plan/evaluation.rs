//! Evaluates a campaign's runs, applying all the rules in `verdicts`.
//!
//! If a shrunk scenario no longer fails, the verdict warns that the cause may be different random draws rather than a
//! fix.

use crate::advice::answer::AnswerExt;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::{ExpectationResult, Subject, Verdict};
use dynamo_sim_core::cluster::RunOutcome;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_scenario::spec::{DistSpec, Spec};

use super::Campaign;
use crate::advice::answer::build_answer;
use crate::advice::axes::Contender;
use crate::advice::evidence::Evidence;
use crate::advice::sampling::Sampling;
use crate::runs::facts::{Fact, RunRef};
use crate::runs::summaries::RunSummaries;
use crate::verdicts::checklist::{Checklist, CommandScope, Handling, handling_from_judgements};
use crate::verdicts::decision::Decision;
use crate::verdicts::missing_values::is_excluded;
use crate::verdicts::untested::OpportunityCheck;
use crate::verdicts::{bound_rule, sampling_caveats, untested};

impl Campaign {
    /// Evaluates the expectations. If the scenario was written by `shrink` and this run may have different random draws
    /// than the shrunk one, a verdict other than a pass says so.
    pub fn evaluate(&self, summaries: &RunSummaries) -> Vec<ExpectationResult> {
        let mut judgements = self.risks.evaluate(&self.expectations, summaries);
        bound_rule::apply(&self.loaded, &self.expectations, summaries, &mut judgements);
        let merged_fact = &|setting, fact: &Fact| untested::merged_fact(summaries, setting, fact);
        OpportunityCheck { loaded: &self.loaded, expectations: &self.expectations, merged_fact }.apply(&mut judgements);
        sampling_caveats::skip_sampled_cases(&self.loaded, &self.expectations, &mut judgements);
        for judgement in judgements.iter_mut().filter(|judgement| judgement.verdict != Verdict::Held) {
            let runs = summaries.for_setting(judgement.setting);
            if let Some(error) = runs.iter().find_map(|run| run.failed.as_ref()) {
                if judgement.verdict == Verdict::NotJudged {
                    judgement.because = format!("a run failed: {error}");
                }
            } else if let [run] = runs
                && let Some(caveat) = self.shrink_caveat(run.seed, run.digest)
            {
                judgement.because = format!("{}; {caveat}", judgement.because);
            }
        }
        judgements
    }

    /// Passes a `--require` bound that is inconclusive only because single runs have too few samples, if all runs of
    /// the setting together meet it.
    pub(super) fn pass_by_pooled_runs(
        &self,
        judgements: &mut [ExpectationResult],
        summaries: &RunSummaries,
        contenders: &[Contender],
        evidence: &Evidence,
    ) {
        if !self.loaded.has_required_bounds() || self.loaded.base.has_cases() {
            return;
        }
        let answer = LazyCell::new(|| build_answer(&self.trial(), contenders, evidence, None));
        for judgement in judgements {
            let index = judgement.expectation as usize;
            if judgement.verdict != Verdict::NotJudged
                || !bound_rule::lacks_only_samples(&self.expectations[index], judgement.setting, summaries)
            {
                continue;
            }
            if answer.is_met(index, judgement.setting as usize) {
                judgement.verdict = Verdict::Held;
                judgement.because =
                    "met by the combined samples of all runs; each run alone has too few samples".into();
            } else if !answer.is_violated(index, judgement.setting as usize) {
                judgement.because += "; or use more --seeds, because the samples of all runs can be combined";
            }
        }
    }

    /// Appends the seeds that leave an expectation inconclusive to its reason, unless all seeds do.
    pub(super) fn name_inconclusive_seeds(&self, judgements: &mut [ExpectationResult], summaries: &RunSummaries) {
        let is_inconclusive = |judgement: &ExpectationResult| judgement.verdict == Verdict::NotJudged;
        if !judgements.iter().any(is_inconclusive) {
            return;
        }
        let mut inconclusive_seeds: BTreeMap<(u32, u32), Vec<String>> = BTreeMap::new();
        for runs in summaries.split_by_seed() {
            for ExpectationResult { expectation, setting, .. } in
                self.evaluate(&runs).into_iter().filter(is_inconclusive)
            {
                let Some(summary) = runs.for_setting(setting).first() else { continue };
                let run = RunRef { runs: &runs, setting, seed: 0 };
                if !is_excluded(&self.loaded, &self.expectations[expectation as usize], &run) {
                    inconclusive_seeds.entry((expectation, setting)).or_default().push(summary.seed.to_string());
                }
            }
        }
        for judgement in judgements.iter_mut().filter(|judgement| is_inconclusive(judgement)) {
            let Some(seeds) = inconclusive_seeds.get(&(judgement.expectation, judgement.setting)) else { continue };
            if seeds.len() < summaries.for_setting(judgement.setting).len() {
                let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
                judgement.because += &format!(" ({noun} {})", truncated_list(seeds.iter().map(String::as_str), 3));
            }
        }
    }

    /// Builds the checklist for the runs that produced these judgements.
    pub fn checklist(&self, judgements: &[ExpectationResult]) -> Checklist {
        const NO_BOUND: &str = "`choose` supports only bounds and properties that apply to every setting and seed; use `sweep` to \
             check this expectation";
        let is_choice = self.sampling == Sampling::Choice;
        let sweep_handling = handling_from_judgements(judgements);
        let handling = |index: usize, setting: u32| match &self.expectations[index].subject {
            _ if is_choice && !self.is_bound(index) => Handling::Unsupported(NO_BOUND),
            // A setting in which a property cannot hold is never chosen.
            Subject::Property { .. } if is_choice => Handling::Evaluated,
            _ => sweep_handling(index, setting),
        };
        let steps_skip_reason = is_choice.then_some(NO_BOUND);
        let removed = &self.options.left_out[..];
        Checklist::new(
            &self.loaded,
            &self.expectations,
            &CommandScope { handling: &handling, steps_skip_reason, removed },
        )
    }

    /// Returns whether `choose` turns all of an expectation into bounds.
    fn is_bound(&self, index: usize) -> bool {
        let bound_count = self.requirements.iter().filter(|requirement| requirement.bound.expectation == index).count();
        match &self.expectations[index].subject {
            Subject::Metric { bounds, .. } => bound_count == bounds.len(),
            Subject::Property { .. } => bound_count > 0,
        }
    }

    /// Returns the decision for one judgement of these runs.
    pub fn decision(&self, judgement: &ExpectationResult, summaries: &RunSummaries) -> Decision {
        let merged_fact = &|setting, fact: &Fact| untested::merged_fact(summaries, setting, fact);
        OpportunityCheck { loaded: &self.loaded, expectations: &self.expectations, merged_fact }.decision(judgement)
    }

    /// Records in `summaries.violating` every run that violates an expectation on its own. A judgement names only the
    /// first such run of its setting, so the expectations are evaluated again seed by seed.
    pub(crate) fn mark_violating(&self, summaries: &mut RunSummaries, judgements: &[ExpectationResult]) {
        let blamed =
            |judgement: &ExpectationResult| judgement.broken_by.map(|_| (judgement.expectation, judgement.setting));
        let violated = BTreeSet::from_iter(judgements.iter().filter_map(blamed));
        if violated.is_empty() {
            return;
        }
        let violating_runs = |runs: RunSummaries| {
            let settings = self
                .evaluate(&runs)
                .into_iter()
                .filter_map(|judgement| blamed(&judgement).filter(|key| violated.contains(key)));
            settings.filter_map(move |(_, setting)| Some((setting, runs.for_setting(setting).first()?.seed)))
        };
        summaries.violating = summaries.split_by_seed().flat_map(violating_runs).collect();
    }

    /// Adds the caveat about shrinking to each step of a run that had an unexpected result.
    pub fn add_caveat_to_steps(&self, seed: u64, end: &mut RunOutcome) {
        let Some(caveat) = self.shrink_caveat(seed, end.digest) else { return };
        let broken = end.steps.iter_mut().filter_map(|step| step.broken.as_mut());
        for reasons in broken.filter(|reasons| !reasons.is_empty()) {
            reasons.push(caveat.clone());
        }
    }

    /// Returns why this run may differ from the one that `shrink` saw.
    fn shrink_caveat(&self, seed: u64, digest: u128) -> Option<String> {
        const ADVICE: &str = "This run therefore does not prove that the failure is fixed; run `check` on the \
        original scenario";
        let spec = &self.loaded.base;
        // With an override, an axis or another seed, the user expects a different run anyway.
        if seed != spec.seed.0 || self.loaded.is_overridden() || !spec.sweep.axes.is_empty() {
            return None;
        }
        match spec.digest {
            Some(shrunk) if shrunk.0 == digest => None,
            Some(shrunk) => Some(format!(
                "the file was shrunk by another build or has been edited since (its digest is {shrunk}, but this \
                 run's is {digest:032x}). {ADVICE}"
            )),
            None if is_legacy_seed_dependent_shrink(spec) => Some(format!(
                "the failure depends on random values, such as delays, that another build may generate differently, \
                 and the file has no digest to detect this. {ADVICE}"
            )),
            None => None,
        }
    }
}

/// Recognises files shrunk by version 0.1.0, which have no digest even if they depend on the seed.
fn is_legacy_seed_dependent_shrink(spec: &Spec) -> bool {
    let reuses_stream = |draws: &str| draws.starts_with("session ") || draws.starts_with("scripted ");
    let has_draws = spec.script.iter().filter_map(|step| step.draws.as_deref()).any(reuses_stream);
    let has_fixed_delays = spec.script.iter().filter_map(|step| step.action.operation()).all(|op| op.legs.is_some());
    let draws_delays = !matches!(spec.network.within_region, DistSpec::Constant(_)) && !has_fixed_delays;
    has_draws || spec.about.starts_with("Broken: ") && (draws_delays || !spec.clients.is_empty())
}
