//! Evaluates the runs of one seed of a check, and summarises each of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::harms::{CheckHarmKindExt, ForbiddenHarm};
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::runs::{Checks, Fact, FactValue, RunRef, RunResult, RunSummaries, RunSummary};
use dynamo_sim_campaign::verdicts::{
    UNSETTLED_REASON, asserted_properties, is_excluded, is_settle_too_short, unconfirmed_properties,
};
use dynamo_sim_core::check::{
    Expectation, ExpectationResult, Property, PropertyResult, Query, SeedAggregation, Subject, Verdict, evaluate,
};
use dynamo_sim_core::cluster::{Action, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::{KeyId, NodeId, Span};
use dynamo_sim_core::measure::{LossCause, MetricValue};
use dynamo_sim_core::protocol::{Coverage, plugin};
use dynamo_sim_data::narration::step_name;
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::describe;
use serde::{Deserialize, Serialize};

use super::limits::exceeds_limit;
use super::survey::Survey;

/// The reason given when liveness properties cannot be checked.
const NO_QUORUM_REASON: &str = "too few nodes are up at the end of the run to serve a read and a write; add `for` to the faults so that the \
     nodes recover";

/// A violated property or expectation, or a script step with an unexpected result.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Violation {
    /// The name of the property, expectation or step.
    pub what: String,
    /// A description of one occurrence.
    pub example: String,
    /// The number of occurrences, if known.
    pub violations: Option<u64>,
    /// Whether a metric is worse than its limit. A limit can also demand that a harm occurs.
    pub is_excess: bool,
}

impl Violation {
    fn of_bound(expectation: &Expectation, judgement: &ExpectationResult) -> Violation {
        let position = expectation.settings.iter().position(|setting| *setting == judgement.setting);
        let harm = position.and_then(|position| ForbiddenHarm::of(expectation, position)?.counted_kind());
        let example = match (harm, judgement.value) {
            (Some(harm), Some(count)) => format!("{}, expected none", harm.format_count(count as u64)),
            _ => judgement.because.clone(),
        };
        let is_excess = judgement.value.is_some_and(|value| exceeds_limit(expectation, judgement.setting, value));
        Violation { what: judgement.text.clone(), example, violations: None, is_excess }
    }
}

/// What a run recorded about the first violation of a property, which saves simulating it again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sighting {
    pub key: KeyId,
    /// The time since the start of the run; `None` if the violation was found in the final state.
    pub after: Option<Span>,
    /// The checker's cause, if a write was lost.
    pub loss: Option<LossCause>,
}

/// The result of checking one run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SeedResult {
    /// The run's seed.
    pub seed: u64,
    /// A description of the setting; empty if there is only one.
    pub setting: String,
    /// The hash that identifies the run.
    pub digest: u128,
    /// The number of simulated events.
    pub events: u64,
    /// The simulated duration.
    pub lasted: Span,
    /// The violations in this run.
    pub broken: Vec<Violation>,
    /// Whether the program failed in this run.
    pub(super) has_failed: bool,
    /// Whether the simulator also tested itself in this run.
    pub(super) is_audited: bool,
    pub(super) setting_number: u32,
    pub(super) properties: Vec<(Property, bool, PropertyResult)>,
    pub(super) inconclusive: Vec<(String, String)>,
    /// The bounds from which the run is excluded because it had no fault.
    pub(super) excluded_bounds: Vec<String>,
    pub(super) coverage: Option<Coverage>,
    /// The run's values for the expectations that are evaluated across seeds.
    pub(super) values: BTreeMap<Query, MetricValue>,
    pub(super) facts: BTreeMap<Fact, FactValue>,
    pub(super) findings: BTreeMap<Property, PropertyResult>,
    /// The facts that say which expectations the run could have violated.
    pub(super) opportunities: Vec<(Fact, FactValue)>,
    pub(super) survey: Option<Survey>,
    pub(super) sightings: BTreeMap<Property, Sighting>,
    /// The name and text of each notice that puts expectations in doubt.
    pub(super) doubts: Vec<(String, String)>,
    /// Whether the check added a lost disk to this run, which then counts only for the expectations that asked for it.
    pub(super) loses_disk: bool,
}

/// Returns whether an expectation is evaluated across seeds rather than per run.
pub fn is_cross_seed(expectation: &Expectation) -> bool {
    let must_break = matches!(expectation.subject, Subject::Property { must_break: true, .. });
    let spans_seeds =
        !matches!(expectation.over, None | Some(SeedAggregation::Each)) || must_break && expectation.over.is_none();
    spans_seeds && !refers_to_nines(expectation)
}

/// Evaluates the runs of one seed, one per setting. A run in which the simulator failed is given as its error message.
pub(super) fn evaluate_seed(
    campaign: &Campaign,
    expectations: &[Expectation],
    checks: &Arc<Checks>,
    seed: u64,
    runs: Vec<(RunConfig, Result<RunResult, String>)>,
) -> Vec<SeedResult> {
    let loaded = &campaign.loaded;
    let summarize = |((_, run), setting): (&(RunConfig, Result<RunResult, String>), &Setting)| match run {
        Ok(run) => run.summary(),
        Err(error) => RunSummary::failed(setting.number, seed, checks, error.clone()),
    };
    let summaries = RunSummaries::from_runs(checks, runs.iter().zip(&loaded.settings).map(summarize));
    let is_per_run = |expectation: &&Expectation| !is_cross_seed(expectation) && !refers_to_nines(expectation);
    let metric_expectations: Vec<Expectation> = expectations
        .iter()
        .filter(is_per_run)
        .filter(|expectation| matches!(expectation.subject, Subject::Metric { .. }))
        .cloned()
        .collect();
    let mut judgements = evaluate(&metric_expectations, &summaries);
    dynamo_sim_campaign::verdicts::apply(loaded, &metric_expectations, &summaries, &mut judgements);
    let runs_with_settings = runs.iter().zip(&loaded.settings);
    runs_with_settings
        .map(|((config, run), setting)| {
            let run = match run {
                Ok(run) => run,
                Err(error) => {
                    return SeedResult::failed(seed, setting.number, describe(&setting.values), error.clone());
                }
            };
            let mut result = SeedResult {
                seed,
                setting: describe(&setting.values),
                digest: run.end.digest,
                events: run.end.events,
                lasted: run.end.ended_at.since(dynamo_sim_core::kernel::SimTime::ZERO),
                broken: Vec::new(),
                has_failed: false,
                is_audited: false,
                setting_number: run.setting,
                properties: Vec::new(),
                inconclusive: Vec::new(),
                excluded_bounds: Vec::new(),
                coverage: run.coverage.clone(),
                values: BTreeMap::new(),
                facts: BTreeMap::new(),
                findings: BTreeMap::new(),
                opportunities: opportunity_facts(run),
                survey: None,
                sightings: sightings(run),
                doubts: doubts(run),
                loses_disk: false,
            };
            result.check_properties(&setting.spec, config, run, expectations);
            result.inconclusive.extend(unconfirmed_properties(loaded, expectations.iter().filter(is_per_run), run));
            for judgement in judgements.iter().filter(|judgement| judgement.setting == run.setting) {
                let expectation = &metric_expectations[judgement.expectation as usize];
                if is_excluded(loaded, expectation, &RunRef { runs: &summaries, setting: run.setting, seed: 0 }) {
                    result.excluded_bounds.push(judgement.text.clone());
                    continue;
                }
                match judgement.verdict {
                    Verdict::Held => {}
                    Verdict::NotJudged => result.inconclusive.push((judgement.text.clone(), judgement.because.clone())),
                    Verdict::Broken => result.broken.push(Violation::of_bound(expectation, judgement)),
                }
            }
            for step in &run.end.steps {
                if let Some(broken) = step.broken.as_ref().filter(|broken| !broken.is_empty()) {
                    result.broken.push(Violation {
                        what: format!("step {}", step_name(config, step.step)),
                        example: broken.join("; "),
                        violations: None,
                        is_excess: false,
                    });
                }
            }
            result.store_cross_seed_data(run, expectations);
            result
        })
        .collect()
}

fn opportunity_facts(run: &RunResult) -> Vec<(Fact, FactValue)> {
    let facts = run.facts.iter().filter(|(fact, _)| {
        matches!(fact, Fact::Opportunities | Fact::LimitOpportunity(_) | Fact::Doubts(_) | Fact::Ceiling(_))
    });
    facts.map(|(fact, value)| (fact.clone(), *value)).collect()
}

fn doubts(run: &RunResult) -> Vec<(String, String)> {
    let doubting = run.end.notices.iter().filter(|notice| notice.kind.doubt().is_some());
    doubting.map(|notice| (notice.kind.name().into(), notice.text.clone())).collect()
}

fn sightings(run: &RunResult) -> BTreeMap<Property, Sighting> {
    let mut sightings = BTreeMap::new();
    for (name, site) in &run.end.violations {
        if let Some(property) = Property::from_name(name)
            && let Some(&key) = site.keys.first()
        {
            let after = site.at.map(|at| Span(at.0));
            let loss = run.first_losses.get(&property).map(|loss| loss.cause);
            sightings.insert(property, Sighting { key, after, loss });
        }
    }
    sightings
}

/// The name of the violation that a run gets if the simulator itself fails.
pub const SIMULATOR_BUG: &str = "a bug in dynamo-sim";

impl SeedResult {
    /// Creates the result of a run in which the simulator failed with the message `error`.
    pub fn failed(seed: u64, setting_number: u32, setting: String, error: String) -> SeedResult {
        let what = if plugin::is_policy_failure(&error) { "a policy failure" } else { SIMULATOR_BUG };
        SeedResult {
            seed,
            setting,
            digest: 0,
            events: 0,
            lasted: Span::ZERO,
            broken: vec![Violation { what: what.into(), example: error, violations: None, is_excess: false }],
            has_failed: true,
            is_audited: false,
            setting_number,
            properties: Vec::new(),
            inconclusive: Vec::new(),
            excluded_bounds: Vec::new(),
            coverage: None,
            values: BTreeMap::new(),
            facts: BTreeMap::new(),
            findings: BTreeMap::new(),
            opportunities: Vec::new(),
            survey: None,
            sightings: BTreeMap::new(),
            doubts: Vec::new(),
            loses_disk: false,
        }
    }

    /// Keeps a run with an added lost disk from counting for other expectations. `is_alone` means that the check has no
    /// other runs.
    pub(super) fn mark_as_losing_disk(&mut self, is_alone: bool) {
        self.loses_disk = true;
        if !is_alone {
            self.opportunities.clear();
        }
    }

    fn check_properties(&mut self, spec: &Spec, config: &RunConfig, run: &RunResult, expectations: &[Expectation]) {
        let asserted = asserted_properties(run, expectations.iter().filter(|expectation| !is_cross_seed(expectation)));
        let has_quorum = has_quorum_at_end(config, &run.end);
        if !has_quorum {
            self.inconclusive.push(("liveness".into(), NO_QUORUM_REASON.into()));
        }
        for (&property, finding) in &run.findings {
            let is_asserted = asserted.contains(&property) && applies_to_run(property, config);
            let finding = match finding {
                _ if !has_quorum && is_liveness(property) => PropertyResult::NotJudged(NO_QUORUM_REASON),
                PropertyResult::Violated { .. } if is_asserted && is_settle_too_short(spec, property, run) => {
                    PropertyResult::NotJudged(UNSETTLED_REASON)
                }
                other => other.clone(),
            };
            match &finding {
                PropertyResult::Violated { violations, example } if is_asserted => self.broken.push(Violation {
                    what: property.name().into(),
                    example: example.clone(),
                    violations: Some(*violations),
                    is_excess: false,
                }),
                PropertyResult::NotJudged(reason) if is_asserted => {
                    self.inconclusive.push((property.name().into(), reason.to_string()));
                }
                _ => {}
            }
            self.properties.push((property, is_asserted, finding));
        }
    }

    /// Stores the values, facts and findings that expectations over several seeds need.
    fn store_cross_seed_data(&mut self, run: &RunResult, expectations: &[Expectation]) {
        for expectation in expectations.iter().filter(|expectation| is_cross_seed(expectation)) {
            self.facts.clone_from(&run.facts);
            match &expectation.subject {
                Subject::Metric { query, versus, .. } => {
                    let queries = [Some(query), versus.as_ref().map(|versus| &versus.query)];
                    for query in queries.into_iter().flatten() {
                        if let Some(value) = run.values.get(query) {
                            self.values.insert(query.clone(), *value);
                        }
                    }
                }
                Subject::Property { properties, .. } => {
                    for property in properties.iter().flatten() {
                        if let Some(finding) = run.findings.get(property) {
                            self.findings.insert(*property, finding.clone());
                        }
                    }
                }
            }
        }
    }
}

/// Returns whether a property is a liveness property, which says what must eventually hold.
pub(super) fn is_liveness(property: Property) -> bool {
    matches!(
        property,
        Property::Convergence | Property::ViewsConverge | Property::NothingLeaks | Property::DetectorIsSound
    )
}

/// Returns whether the property applies to this run. One that does not apply is not reported as inconclusive.
fn applies_to_run(property: Property, config: &RunConfig) -> bool {
    property != Property::MinimalMovement || config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. }))
}

/// Returns whether enough nodes are running at the end for a read and a write.
pub(super) fn has_quorum_at_end(config: &RunConfig, end: &RunOutcome) -> bool {
    let mut stopped: Vec<NodeId> = Vec::new();
    for fault in end.faults.iter().filter(|fault| fault.to.is_none()) {
        if let Action::Fault(fault) = &config.steps[fault.step as usize].action
            && fault.stops_nodes()
        {
            stopped.extend(fault.nodes());
        }
    }
    stopped.sort();
    stopped.dedup();
    let needed = config.node.profiles.iter().map(|profile| profile.r.max(profile.w)).max().unwrap_or(1);
    let members = &config.ring.initial_members;
    members.is_empty() || members.iter().filter(|node| !stopped.contains(node)).count() >= usize::from(needed)
}
