//! Accumulates the results of a check's seeds, and computes the overall verdict.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::runs::{DoubtSet, Fact, FactValue, RunsWithFacts, Status};
use dynamo_sim_campaign::verdicts::{
    Checklist, CommandScope, Decision, ExpectationDecision, Handling, NO_FAULT_REASON, Omission, OpportunityCheck,
    handling_from_judgements, untested,
};
use dynamo_sim_core::check::{
    Expectation, ExpectationResult, Property, PropertyResult, Query, Runs, Subject, Verdict, evaluate,
};
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::{Metric, MetricValue};
use dynamo_sim_core::protocol::CoveragePoint;

use super::result::{SeedResult, Sighting, Violation, is_cross_seed};
use super::setting_verdicts::{SettingVerdict, setting_verdicts};
use super::survey::Survey;

/// The number of runs with each outcome for one property.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Row {
    /// Runs in which the property was asserted.
    pub asserted: u64,
    /// Runs in which it was asserted and held.
    pub held: u64,
    /// Runs in which it was asserted and violated.
    pub violated: u64,
    /// Runs in which it was asserted and inconclusive.
    pub unjudged: u64,
    /// Runs that violated the property although it was not asserted.
    pub measured: u64,
}

/// A failing run.
#[derive(Clone, Debug)]
pub struct Failure {
    pub seed: u64,
    pub setting: String,
    pub setting_number: u32,
    /// Whether the program or a policy failed.
    pub has_aborted: bool,
    pub digest: u128,
    pub violations: Vec<Violation>,
    pub sightings: BTreeMap<Property, Sighting>,
}

/// The running totals over all seeds checked so far.
#[derive(Clone, Default)]
pub struct Seeds {
    pub rows: BTreeMap<Property, Row>,
    pub failures: Vec<Failure>,
    pub failing_seeds: u64,
    /// Runs in which the program failed.
    failed_runs: u64,
    pub seeds: u64,
    pub first_seed: Option<u64>,
    pub last_seed: u64,
    pub runs: u64,
    pub audited_runs: u64,
    /// Runs with an added lost disk, which count only for the expectations that asked for it.
    pub lost_disk_runs: u64,
    /// The first notice of each kind that puts expectations in doubt, by its name.
    doubts: BTreeMap<String, String>,
    events: u64,
    /// The total simulated time of all runs.
    simulated_ms: f64,
    /// For each inconclusive property or expectation: the number of runs, and the reason given by the first run.
    pub inconclusive: BTreeMap<String, (u64, String)>,
    /// The first seed for each entry of `inconclusive`.
    pub first_inconclusive_seeds: BTreeMap<String, u64>,
    /// The settings that had an inconclusive run.
    pub(super) inconclusive_settings: BTreeSet<u32>,
    /// By setting and bound: the number of runs excluded because they had no fault.
    excluded_runs: BTreeMap<(u32, String), u32>,
    /// By coverage point: the number of runs that reached it, and the total number of hits.
    pub coverage: BTreeMap<CoveragePoint, (u64, u64)>,
    hasher: xxhash_rust::xxh3::Xxh3Default,
    last_digest: u128,
    /// By setting, then by seed: the data for expectations over several seeds.
    run_values: BTreeMap<u32, Vec<RunValues>>,
    /// By setting: the facts that say which expectations the runs together could have violated.
    opportunities: BTreeMap<u32, BTreeMap<Fact, FactValue>>,
    /// The combined survey of the runs that kept their measurements.
    pub survey: Option<Survey>,
}

/// The values and findings of one run that expectations over several seeds need.
type RunValues = (BTreeMap<Query, MetricValue>, BTreeMap<Fact, FactValue>, BTreeMap<Property, PropertyResult>);

/// What the verdict of a check rests on, besides its runs.
pub(super) struct VerdictScope<'a> {
    /// The number of expectations that the user wrote. They come first.
    pub user_expectations: usize,
    pub is_built_in: bool,
    /// Whether an unreached coverage point fails the check.
    pub coverage_needed: bool,
    /// The doubts about the faults of all runs together.
    pub doubts: DoubtSet,
    /// The indices of the expectations that the runs count for, unless they count for all.
    pub only_evaluated: Option<&'a [usize]>,
}

/// The overall verdict of a check.
#[derive(Debug)]
pub struct Outcome {
    pub verdict: Status,
    /// The decisions on expectations over several seeds.
    pub decisions: Vec<ExpectationDecision>,
    /// The runs' notices that keep an expectation from passing.
    pub doubts: Vec<Notice>,
    /// The verdict on each setting, if there are several.
    pub settings: Vec<SettingVerdict>,
    /// Coverage points that no run reached.
    pub unreached: Vec<CoveragePoint>,
    /// Whether every coverage point must be reached.
    coverage_needed: bool,
    checklist: Checklist,
}

impl Seeds {
    /// Adds the runs of the next seed. Returns whether any of them has a violation.
    pub fn add(&mut self, runs: Vec<SeedResult>) -> bool {
        let Some(seed) = runs.first().map(|run| run.seed) else { return false };
        self.seeds += 1;
        self.first_seed.get_or_insert(seed);
        self.last_seed = seed;
        let mut has_violation = false;
        for run in runs {
            self.runs += 1;
            self.failed_runs += u64::from(run.has_failed);
            self.audited_runs += u64::from(run.is_audited);
            self.events += run.events;
            self.simulated_ms += run.lasted.as_ms();
            self.last_digest = run.digest;
            self.hasher.update(&run.digest.to_le_bytes());
            for (property, is_asserted, finding) in &run.properties {
                let changes_row = *is_asserted || matches!(finding, PropertyResult::Violated { .. });
                if !changes_row && self.rows.len() == Property::ALL.len() {
                    continue;
                }
                let row = self.rows.entry(*property).or_default();
                row.asserted += u64::from(*is_asserted);
                let column = match (is_asserted, finding) {
                    (true, PropertyResult::Held) => &mut row.held,
                    (true, PropertyResult::Violated { .. }) => &mut row.violated,
                    (true, PropertyResult::NotJudged(_)) => &mut row.unjudged,
                    (false, PropertyResult::Violated { .. }) => &mut row.measured,
                    (false, PropertyResult::Held | PropertyResult::NotJudged(_)) => continue,
                };
                *column += 1;
            }
            for (name, reason) in run.inconclusive {
                self.inconclusive_settings.insert(run.setting_number);
                self.first_inconclusive_seeds.entry(name.clone()).or_insert(seed);
                self.inconclusive.entry(name).or_insert((0, reason)).0 += 1;
            }
            for bound in run.excluded_bounds {
                *self.excluded_runs.entry((run.setting_number, bound)).or_default() += 1;
            }
            if let Some(coverage) = &run.coverage {
                // The first run creates an entry for every coverage point.
                let is_first = self.coverage.is_empty();
                for &point in CoveragePoint::ALL.iter().filter(|point| is_first || coverage.count(**point) > 0) {
                    let (runs, hits) = self.coverage.entry(point).or_default();
                    *runs += u64::from(coverage.count(point) > 0);
                    *hits += coverage.count(point);
                }
            }
            if let Some(survey) = &run.survey {
                self.survey.get_or_insert_default().merge(survey);
            }
            let opportunities = self.opportunities.entry(run.setting_number).or_default();
            for (fact, value) in run.opportunities {
                let merged = opportunities.entry(fact).or_insert(value);
                *merged = untested::merge(*merged, value);
            }
            for (name, text) in run.doubts {
                self.doubts.entry(name).or_insert(text);
            }
            if run.loses_disk {
                self.lost_disk_runs += 1;
            } else {
                self.run_values.entry(run.setting_number).or_default().push((run.values, run.facts, run.findings));
            }
            if !run.broken.is_empty() {
                has_violation = true;
                let SeedResult { seed, setting, setting_number: number, has_failed, digest, broken, .. } = run;
                self.failures.push(Failure {
                    seed,
                    setting,
                    setting_number: number,
                    has_aborted: has_failed,
                    digest,
                    violations: broken,
                    sightings: run.sightings,
                });
            }
        }
        self.failing_seeds += u64::from(has_violation);
        has_violation
    }

    /// Groups the failing runs by violated property, expectation or step, most frequent first.
    pub fn violations(&self) -> Vec<(&str, Vec<(&Failure, &Violation)>)> {
        let mut by_name: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for failure in &self.failures {
            for violation in &failure.violations {
                by_name.entry(&violation.what).or_default().push((failure, violation));
            }
        }
        let mut violations = Vec::from_iter(by_name);
        violations.sort_by_key(|(_, runs)| std::cmp::Reverse(runs.len()));
        violations
    }

    /// Returns the number of seeds with a violation.
    pub fn failing(&self) -> u64 {
        self.failing_seeds
    }

    /// Returns the number of seeds checked.
    pub fn count(&self) -> u64 {
        self.seeds
    }

    /// Returns the total number of events, and the total simulated time in milliseconds.
    pub fn work(&self) -> (u64, f64) {
        (self.events, self.simulated_ms)
    }

    /// Returns the hash of all runs' digests in hex, or the run's own digest if there is only one.
    pub fn digest(&self) -> String {
        format!("{:032x}", if self.runs == 1 { self.last_digest } else { self.hasher.digest128() })
    }

    /// Evaluates the expectations over several seeds.
    pub(super) fn finish(&self, campaign: &Campaign, scope: &VerdictScope<'_>) -> Outcome {
        let VerdictScope { user_expectations, coverage_needed, .. } = *scope;
        let expectations = &campaign.expectations;
        let cross_seed: Vec<Expectation> = expectations
            .iter()
            .filter(|expectation| is_cross_seed(expectation) && scope.only_evaluated.is_none())
            .cloned()
            .collect();
        let mut judgements = evaluate(&cross_seed, self);
        dynamo_sim_campaign::verdicts::apply(&campaign.loaded, &cross_seed, self, &mut judgements);
        let mut decisions = self.decisions(campaign, scope, &cross_seed, judgements);
        // Violations were already reported per run, so only report the expectations that no run tested, or that
        // are in doubt.
        let is_per_run = |(index, expectation): &(usize, &Expectation)| {
            let expects_violation = matches!(expectation.subject, Subject::Property { must_break: true, .. });
            !scope.is_built_in
                && scope.evaluates(*index)
                && !is_cross_seed(expectation)
                && !expects_violation
                && !refers_to_nines(expectation)
        };
        let named: Vec<_> =
            expectations.iter().enumerate().filter(is_per_run).map(|(_, expectation)| expectation.clone()).collect();
        let mut named_judgements = evaluate(&named, &MergedFindings(self));
        for judgement in &mut named_judgements {
            // Check reports label a property's expectation with the name of that property.
            match untested::named_property(&named[judgement.expectation as usize], judgement.setting) {
                Some(property) => judgement.text = property.name().into(),
                None => {
                    judgement.verdict = if self.has_passed(judgement) { Verdict::Held } else { Verdict::Broken };
                    judgement.because.clear();
                }
            }
        }
        let is_reported =
            |entry: &ExpectationDecision| entry.decision != Decision::Violated && !entry.reason.is_empty();
        decisions.extend(self.decisions(campaign, scope, &named, named_judgements).into_iter().filter(is_reported));
        decisions.extend(self.bounds_without_runs());
        let unreached: Vec<CoveragePoint> =
            self.coverage.iter().filter(|(_, (runs, _))| *runs == 0).map(|(point, _)| *point).collect();
        let any = |decision: Decision| decisions.iter().any(|entry| entry.decision == decision);
        let status = if self.failed_runs > 0 {
            Status::Failed
        } else if self.failing_seeds > 0 || any(Decision::Violated) || (coverage_needed && !unreached.is_empty()) {
            Status::Violated
        } else if !self.inconclusive.is_empty() || any(Decision::Inconclusive) {
            Status::Inconclusive
        } else {
            Status::Passed
        };
        let checklist = self.checklist(campaign, scope);
        let status = checklist.status(status);
        let settings = setting_verdicts(self, campaign, &expectations[..user_expectations], &decisions);
        Outcome {
            verdict: status,
            doubts: self.notices_behind(&decisions),
            decisions,
            settings,
            unreached,
            coverage_needed,
            checklist,
        }
    }

    fn notices_behind(&self, decisions: &[ExpectationDecision]) -> Vec<Notice> {
        let kinds: DoubtSet = decisions.iter().filter_map(|decision| decision.doubt).collect();
        kinds.iter().filter_map(|kind| Some(Notice::new(kind, self.doubts.get(kind.name())?))).collect()
    }

    fn decisions(
        &self,
        campaign: &Campaign,
        scope: &VerdictScope<'_>,
        expectations: &[Expectation],
        mut judgements: Vec<ExpectationResult>,
    ) -> Vec<ExpectationDecision> {
        let merged_fact = &|setting, fact: &Fact| match (fact, *self.opportunities.get(&setting)?.get(fact)?) {
            (Fact::Doubts(query), FactValue::Doubts(of_runs)) => {
                Some(FactValue::Doubts(of_runs.union(scope.doubts_about(query.as_ref()))))
            }
            (_, value) => Some(value),
        };
        let opportunity_check = OpportunityCheck { loaded: &campaign.loaded, expectations, merged_fact };
        let doubts: Vec<_> = judgements.iter().map(|judgement| opportunity_check.untested(judgement)?.kind).collect();
        opportunity_check.apply(&mut judgements);
        judgements
            .into_iter()
            .zip(doubts)
            .map(|(judgement, doubt)| ExpectationDecision {
                doubt,
                decision: opportunity_check.decision(&judgement),
                text: judgement.text,
                setting: judgement.setting,
                reason: judgement.because,
            })
            .collect()
    }

    /// Returns whether no run has violated a bound that applies to each run, or left it inconclusive.
    fn has_passed(&self, bound: &ExpectationResult) -> bool {
        let failures = self.failures.iter().filter(|failure| failure.setting_number == bound.setting);
        !self.inconclusive.contains_key(&bound.text)
            && failures.flat_map(|failure| &failure.violations).all(|violation| violation.what != bound.text)
    }

    /// Returns whether some run could have violated a property.
    pub fn has_tested(&self, property: Property) -> bool {
        self.opportunities.values().any(|facts| match facts.get(&Fact::Opportunities) {
            Some(FactValue::Opportunities(opportunities)) => opportunities.untested_reason(property).is_none(),
            _ => true,
        })
    }

    fn bounds_without_runs(&self) -> Vec<ExpectationDecision> {
        let mut decisions = Vec::new();
        for (&(setting, ref bound), &runs) in &self.excluded_runs {
            if runs >= Runs::seeds(self, setting) {
                decisions.push(ExpectationDecision {
                    decision: Decision::Inconclusive,
                    text: bound.clone(),
                    setting,
                    reason: NO_FAULT_REASON.into(),
                    doubt: None,
                });
            }
        }
        decisions
    }

    fn checklist(&self, campaign: &Campaign, scope: &VerdictScope<'_>) -> Checklist {
        let expectations = &campaign.expectations[..scope.user_expectations];
        // Whether an expectation gets a verdict at all does not depend on the runs, so it is enough to evaluate it on a
        // single merged run.
        let default_handling = handling_from_judgements(&evaluate(expectations, &MergedFindings(self)));
        let handling = |index: usize, setting| {
            if refers_to_nines(&expectations[index]) {
                Handling::Unsupported(
                    "durability and availability estimates (nines) are computed from failure rates, not from \
                     runs; use `sweep` to check them",
                )
            } else if !scope.evaluates(index) {
                Handling::Unsupported("this seed loses a disk, and counts only for lost writes")
            } else {
                default_handling(index, setting)
            }
        };
        Checklist::new(
            &campaign.loaded,
            expectations,
            &CommandScope { handling: &handling, steps_skip_reason: None, removed: &campaign.options.left_out },
        )
    }
}

impl VerdictScope<'_> {
    fn evaluates(&self, expectation: usize) -> bool {
        self.only_evaluated.is_none_or(|indices| indices.contains(&expectation))
    }

    /// Returns the doubts about a metric, or else about properties.
    fn doubts_about(&self, query: Option<&Query>) -> DoubtSet {
        let may_need_lost_disk = query
            .is_none_or(|query| matches!(query.metric, Metric::LostWrites | Metric::LostFraction | Metric::LostItems));
        self.doubts.iter().filter(|kind| *kind != NoticeKind::NoLostDisk || may_need_lost_disk).collect()
    }
}

impl Outcome {
    pub fn omissions(&self) -> &[Omission] {
        &self.checklist.omissions
    }

    /// Returns the required coverage points that were not reached.
    pub fn coverage_broken(&self) -> &[CoveragePoint] {
        if self.coverage_needed { &self.unreached } else { &[] }
    }
}

impl Runs for Seeds {
    fn seeds(&self, setting: u32) -> u32 {
        self.run_values.get(&setting).map_or(0, |runs| runs.len() as u32)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let run = self.run_values.get(&setting).and_then(|runs| runs.get(seed as usize));
        run.and_then(|(values, ..)| values.get(query)).copied().unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        let run = self.run_values.get(&setting).and_then(|runs| runs.get(seed as usize));
        run.and_then(|(.., findings)| findings.get(&property))
            .cloned()
            .unwrap_or(PropertyResult::NotJudged("no run was recorded, so it could not be checked"))
    }
}

impl RunsWithFacts for Seeds {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        let (_, facts, _) = self.run_values.get(&setting)?.get(seed as usize)?;
        facts.get(fact).copied()
    }
}

/// A view of all seeds of a setting as one run, in which a property holds unless some run violated it.
struct MergedFindings<'a>(&'a Seeds);

impl Runs for MergedFindings<'_> {
    fn seeds(&self, _: u32) -> u32 {
        1
    }

    fn value(&self, _: u32, _: u32, _: &Query) -> MetricValue {
        MetricValue::NothingToMeasure
    }

    fn finding(&self, setting: u32, _: u32, property: Property) -> PropertyResult {
        let failures = self.0.failures.iter().filter(|failure| failure.setting_number == setting);
        let violations = failures.flat_map(|failure| &failure.violations);
        match violations.filter(|violation| violation.what == property.name()).count() as u64 {
            0 => PropertyResult::Held,
            violations => PropertyResult::Violated { violations, example: String::new() },
        }
    }
}
