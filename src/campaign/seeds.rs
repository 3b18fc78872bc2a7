//! What many seeds came to: which properties held in how many runs, who broke what, which marks were never reached.
//!
//! A seed is judged by itself and only what is needed of it is kept, so that memory does not grow with the runs. Seeds
//! are added in their order: the result does not depend on how many were played at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

#[doc(hidden)]
pub use self::{SeedResult as Seen, Violation as Broken};
use super::Campaign;
use super::play::{Checks, RunResult, RunSummaries, RunSummary, step_name};
use crate::check::expectation::{Expectation, Over, Query, Subject};
use crate::check::{Finding, Judgement, Property, Runs, Verdict, evaluate};
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::NodeId;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::measure::MetricValue;
use crate::protocol::marks::{Mark, Marks};
use crate::protocol::plugin;
use crate::scenario::json::Node;
use crate::scenario::swarm::Swarm;
use crate::scenario::sweep::describe;
use crate::scenario::{Loaded, Setting};

/// The seeds that are checked unless others are asked for.
pub const SEEDS: (u64, u64) = (1, 1_000);

/// So many seeds of the built-in profile reach every mark.
const SEEDS_FOR_MARKS: u64 = 1_000;

/// So many seeds are played together: enough to use all processors, few enough to keep in memory.
const BATCH: u64 = 64;

/// Why liveness is not judged where nobody is left to be live.
const NO_CORE: &str = "too few nodes are running at the end for a read and a write";

/// Something that did not come out as expected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// What: a property, an expectation or a step.
    pub what: String,
    /// What was seen, for example.
    pub example: String,
    /// How often it was seen, where that is known.
    pub violations: Option<u64>,
}

/// One run, judged.
#[derive(Clone, Debug)]
pub struct SeedResult {
    /// Its seed.
    pub seed: u64,
    /// Its setting in words; empty if there is one only.
    pub setting: String,
    /// The name of the run.
    pub digest: u128,
    /// How many events it had.
    pub events: u64,
    /// How long it lasted in the simulated world.
    pub lasted: Span,
    /// What it broke.
    pub broken: Vec<Violation>,
    /// Whether the program failed in it.
    has_failed: bool,
    number: u32,
    properties: Vec<(Property, bool, Finding)>,
    unjudged: Vec<(String, String)>,
    marks: Option<Marks>,
    /// What expectations over several seeds ask.
    answers: BTreeMap<Query, MetricValue>,
    findings: BTreeMap<Property, Finding>,
}

/// Whether an expectation is judged over several seeds together.
pub(crate) fn is_over_seeds(expectation: &Expectation) -> bool {
    let must_break = matches!(expectation.subject, Subject::Property { must_break: true, .. });
    !matches!(expectation.over, None | Some(Over::Each)) || (must_break && expectation.over.is_none())
}

/// Plays a run under the number of its setting. The program may fail in it, and then this says what it said.
pub type Play<'a> = dyn Fn(&RunConfig, u32, &Checks) -> Result<RunResult, String> + Sync + 'a;

/// Judges seeds with a function, several at a time, and hands the results out in their order.
pub type Together<'a> = dyn Fn(&[u64], &(dyn Fn(u64) -> Result<Vec<SeedResult>, String> + Sync)) -> Vec<Result<Vec<SeedResult>, String>>
    + 'a;

/// A scenario whose seeds are checked.
pub struct Check<'a> {
    swarm: Swarm<'a>,
    /// The campaign of the first seed: expectations over several seeds are its own.
    pub campaign: Campaign,
    /// What to know before believing the result.
    pub notices: Vec<String>,
}

impl<'a> Check<'a> {
    /// Plans the seeds from the first to the last; `loaded` is the scenario of the first.
    ///
    /// # Errors
    /// An expectation that this build cannot ask, or more than [`MAX_RUNS`](super::MAX_RUNS) runs.
    pub fn new(swarm: Swarm<'a>, loaded: Loaded, seeds: (u64, u64)) -> Result<Check<'a>, String> {
        let campaign = Campaign::new(loaded, Some(seeds))?;
        // The notices of the built-in profile are about the random setting of the first seed.
        let mut notices = if swarm.is_built_in() { Vec::new() } else { campaign.loaded.notices.clone() };
        if swarm.has_added_chaos() {
            notices.push("the scenario has no faults, so random ones are added; --as-is runs it unchanged".into());
        }
        Ok(Check { swarm, campaign, notices })
    }

    /// Judges the seeds in their order; `each` hears whether the last one was broken, and says whether to go on.
    ///
    /// # Errors
    /// A seed whose scenario makes no run.
    pub fn play(
        &self,
        play: &Play<'_>,
        together: &Together<'_>,
        each: &mut dyn FnMut(&Seeds, bool) -> bool,
    ) -> Result<Seeds, String> {
        let (first, last) = self.campaign.seeds;
        let mut seeds = Seeds::default();
        for from in (first..=last).step_by(BATCH as usize) {
            let batch: Vec<u64> = (from..=last.min(from.saturating_add(BATCH - 1))).collect();
            for runs in together(&batch, &|seed| self.seen(seed, play)) {
                let is_broken = seeds.add(runs?);
                if !each(&seeds, is_broken) {
                    return Ok(seeds);
                }
            }
        }
        Ok(seeds)
    }

    fn seen(&self, seed: u64, play: &Play<'_>) -> Result<Vec<SeedResult>, String> {
        let of_seed = |reason: String| format!("seed {seed}: {reason}");
        let loaded = self.swarm.loaded(seed).map_err(|errors| of_seed(errors.to_string()))?;
        let mut campaign = Campaign::new(loaded, Some((seed, seed))).map_err(of_seed)?;
        campaign.precomputed = Arc::clone(&self.campaign.precomputed);
        // Properties that are not asserted are measured as well.
        campaign.wanted.properties.extend(Property::ALL);
        campaign.wanted.marks = true;
        let mut runs = Vec::with_capacity(campaign.loaded.settings.len());
        for (place, setting) in campaign.loaded.settings.iter().enumerate() {
            let (config, _) = campaign.config(place, seed).map_err(of_seed)?;
            let played = play(&config, setting.number, &campaign.wanted);
            runs.push((config, played));
        }
        Ok(judge_seed(&campaign, seed, runs))
    }

    /// What this seed draws, by path.
    pub fn drawn(&self, seed: u64) -> Vec<(String, Node)> {
        self.swarm.drawn(seed)
    }

    /// Judges what is about all seeds together. All marks must be reached if the whole built-in profile was played often
    /// enough.
    pub fn finish(&self, seeds: &Seeds) -> Outcome {
        seeds.finish(&self.campaign.expectations, self.swarm.is_whole_profile() && seeds.seeds >= SEEDS_FOR_MARKS)
    }
}

/// Judges the runs of one seed, one a setting; of a run in which the program failed there is what it said.
fn judge_seed(campaign: &Campaign, seed: u64, runs: Vec<(RunConfig, Result<RunResult, String>)>) -> Vec<SeedResult> {
    let Campaign { loaded, expectations, wanted, .. } = campaign;
    let kept = |((_, run), setting): (&(RunConfig, Result<RunResult, String>), &Setting)| match run {
        Ok(run) => run.kept(),
        Err(why) => RunSummary::failed(setting.number, seed, wanted, why.clone()),
    };
    let kept = RunSummaries::new(wanted, runs.iter().zip(&loaded.settings).map(kept));
    let is_alone = |expectation: &&Expectation| !is_over_seeds(expectation);
    let of_metrics: Vec<Expectation> = expectations
        .iter()
        .filter(is_alone)
        .filter(|expectation| matches!(expectation.subject, Subject::Metric { .. }))
        .cloned()
        .collect();
    let judgements = evaluate(&of_metrics, &kept);
    let all = runs.iter().zip(&loaded.settings);
    all.map(|((config, run), setting)| {
        let run = match run {
            Ok(run) => run,
            Err(why) => return SeedResult::failed(seed, setting.number, describe(&setting.values), why.clone()),
        };
        let mut seen = SeedResult {
            seed,
            setting: describe(&setting.values),
            digest: run.end.digest,
            events: run.end.events,
            lasted: run.end.ended_at.since(crate::kernel::time::SimTime::ZERO),
            broken: Vec::new(),
            has_failed: false,
            number: run.setting,
            properties: Vec::new(),
            unjudged: Vec::new(),
            marks: run.marks.clone(),
            answers: BTreeMap::new(),
            findings: BTreeMap::new(),
        };
        seen.judge_properties(config, run, expectations);
        for judgement in judgements.iter().filter(|judgement| judgement.setting == run.setting) {
            match judgement.verdict {
                Verdict::Held => {}
                Verdict::NotJudged => seen.unjudged.push((judgement.text.clone(), judgement.because.clone())),
                Verdict::Broken => seen.broken.push(Violation {
                    what: judgement.text.clone(),
                    example: judgement.because.clone(),
                    violations: None,
                }),
            }
        }
        for step in &run.end.steps {
            if let Some(broken) = step.broken.as_ref().filter(|broken| !broken.is_empty()) {
                seen.broken.push(Violation {
                    what: format!("step {}", step_name(config, step.step)),
                    example: broken.join("; "),
                    violations: None,
                });
            }
        }
        seen.keep(run, expectations);
        seen
    })
    .collect()
}

impl SeedResult {
    /// A run in which the program failed: number and words of its setting, and what the program said.
    pub fn failed(seed: u64, number: u32, setting: String, why: String) -> SeedResult {
        let what = if plugin::is_failure(&why) { "a failure of a policy" } else { "a bug of the program" };
        SeedResult {
            seed,
            setting,
            digest: 0,
            events: 0,
            lasted: Span::ZERO,
            broken: vec![Violation { what: what.into(), example: why, violations: None }],
            has_failed: true,
            number,
            properties: Vec::new(),
            unjudged: Vec::new(),
            marks: None,
            answers: BTreeMap::new(),
            findings: BTreeMap::new(),
        }
    }

    fn judge_properties(&mut self, config: &RunConfig, run: &RunResult, expectations: &[Expectation]) {
        let asserted = |property: Property| {
            expectations.iter().filter(|expectation| !is_over_seeds(expectation)).any(|expectation| {
                let place = expectation.settings.iter().position(|setting| *setting == run.setting);
                match (&expectation.subject, place) {
                    (Subject::Property { properties, must_break: false, .. }, Some(place)) => {
                        properties[place].contains(&property)
                    }
                    _ => false,
                }
            })
        };
        let has_core = has_healed_core(config, &run.end);
        if !has_core {
            self.unjudged.push(("liveness".into(), NO_CORE.into()));
        }
        for (&property, finding) in &run.findings {
            let finding = match finding {
                _ if !has_core && is_liveness(property) => Finding::NotJudged(NO_CORE),
                other => other.clone(),
            };
            let is_asserted = asserted(property) && has_a_subject(property, config);
            match &finding {
                Finding::Violated { violations, example } if is_asserted => self.broken.push(Violation {
                    what: property.name().into(),
                    example: example.clone(),
                    violations: Some(*violations),
                }),
                Finding::NotJudged(because) if is_asserted => {
                    self.unjudged.push((property.name().into(), because.to_string()));
                }
                _ => {}
            }
            self.properties.push((property, is_asserted, finding));
        }
    }

    /// Keeps what is judged when all seeds are there.
    fn keep(&mut self, run: &RunResult, expectations: &[Expectation]) {
        for expectation in expectations.iter().filter(|expectation| is_over_seeds(expectation)) {
            match &expectation.subject {
                Subject::Metric { query, versus, .. } => {
                    let queries = [Some(query), versus.as_ref().map(|versus| &versus.query)];
                    for query in queries.into_iter().flatten() {
                        if let Some(value) = run.answers.get(query) {
                            self.answers.insert(query.clone(), *value);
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

/// Properties that say what comes about in the end.
fn is_liveness(property: Property) -> bool {
    matches!(
        property,
        Property::Convergence | Property::ViewsConverge | Property::NothingLeaks | Property::DetectorIsSound
    )
}

/// Whether a run has what the property is about. Where it has not, nothing is left open.
fn has_a_subject(property: Property, config: &RunConfig) -> bool {
    property != Property::MinimalMovement || config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. }))
}

/// Whether at the end enough nodes run for a read and a write.
fn has_healed_core(config: &RunConfig, end: &RunEnd) -> bool {
    let mut stopped: Vec<NodeId> = Vec::new();
    for fault in end.faults.iter().filter(|fault| fault.to.is_none()) {
        if let Action::Fault(Fault::Crash { nodes, .. } | Fault::Pause { nodes }) =
            &config.steps[fault.step as usize].action
        {
            stopped.extend(nodes);
        }
    }
    sort::ascending(&mut stopped);
    stopped.dedup();
    let needed = config.node.profiles.iter().map(|profile| profile.r.max(profile.w)).max().unwrap_or(1);
    let members = &config.ring.initial_members;
    members.is_empty() || members.iter().filter(|node| !stopped.contains(node)).count() >= usize::from(needed)
}

/// What became of a property over the seeds, in runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Row {
    /// Where it was asserted.
    pub asserted: u64,
    /// Asserted, and held.
    pub held: u64,
    /// Asserted, and violated.
    pub violated: u64,
    /// Asserted, and not judged.
    pub unjudged: u64,
    /// Violated where nothing guarantees it.
    pub measured: u64,
}

/// A failing run.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub seed: u64,
    pub setting: String,
    pub digest: u128,
    pub broken: Vec<Violation>,
}

/// All seeds so far.
#[derive(Clone, Default)]
pub struct Seeds {
    pub(crate) rows: BTreeMap<Property, Row>,
    pub(crate) failures: Vec<Failure>,
    pub(crate) failing_seeds: u64,
    /// Runs in which the program failed.
    failed_runs: u64,
    pub(crate) seeds: u64,
    pub(crate) first_seed: Option<u64>,
    pub(crate) last_seed: u64,
    runs: u64,
    events: u64,
    /// In milliseconds.
    lasted_ms: f64,
    /// What was not judged: how often, and why at first.
    pub(crate) unjudged: BTreeMap<String, (u64, String)>,
    /// Runs that reached a mark, and how often it was reached.
    pub(crate) marks: BTreeMap<Mark, (u64, u64)>,
    hasher: xxhash_rust::xxh3::Xxh3Default,
    one_digest: u128,
    /// By setting, then by seed: what expectations over several seeds ask.
    kept: BTreeMap<u32, Vec<Kept>>,
}

/// What expectations over several seeds ask of one run.
type Kept = (BTreeMap<Query, MetricValue>, BTreeMap<Property, Finding>);

/// What all of them came to.
#[derive(Debug)]
pub struct Outcome {
    /// Exit status: 0 nothing was broken, 1 something was, 3 something could not be judged, 70 the program failed.
    pub status: u8,
    /// Expectations over several seeds.
    pub(crate) judgements: Vec<Judgement>,
    /// Marks that no run reached.
    pub(crate) missing: Vec<Mark>,
    /// Whether each mark has to be reached.
    marks_needed: bool,
}

impl Seeds {
    /// Adds the runs of the next seed. Returns whether one of them is broken.
    pub fn add(&mut self, runs: Vec<SeedResult>) -> bool {
        let Some(seed) = runs.first().map(|run| run.seed) else { return false };
        self.seeds += 1;
        self.first_seed.get_or_insert(seed);
        self.last_seed = seed;
        let mut is_broken = false;
        for run in runs {
            self.runs += 1;
            self.failed_runs += u64::from(run.has_failed);
            self.events += run.events;
            self.lasted_ms += run.lasted.as_ms();
            self.one_digest = run.digest;
            self.hasher.update(&run.digest.to_le_bytes());
            for (property, is_asserted, finding) in &run.properties {
                let row = self.rows.entry(*property).or_default();
                row.asserted += u64::from(*is_asserted);
                let column = match (is_asserted, finding) {
                    (true, Finding::Held) => &mut row.held,
                    (true, Finding::Violated { .. }) => &mut row.violated,
                    (true, Finding::NotJudged(_)) => &mut row.unjudged,
                    (false, Finding::Violated { .. }) => &mut row.measured,
                    (false, Finding::Held | Finding::NotJudged(_)) => continue,
                };
                *column += 1;
            }
            for (what, because) in run.unjudged {
                self.unjudged.entry(what).or_insert((0, because)).0 += 1;
            }
            if let Some(marks) = &run.marks {
                for &mark in Mark::ALL {
                    let (runs, times) = self.marks.entry(mark).or_default();
                    *runs += u64::from(marks.count(mark) > 0);
                    *times += marks.count(mark);
                }
            }
            self.kept.entry(run.number).or_default().push((run.answers, run.findings));
            if !run.broken.is_empty() {
                is_broken = true;
                let SeedResult { seed, setting, digest, broken, .. } = run;
                self.failures.push(Failure { seed, setting, digest, broken });
            }
        }
        self.failing_seeds += u64::from(is_broken);
        is_broken
    }

    /// How many seeds broke something.
    pub fn failing(&self) -> u64 {
        self.failing_seeds
    }

    /// How many seeds there are.
    pub fn count(&self) -> u64 {
        self.seeds
    }

    /// Events of all runs, and their simulated time in milliseconds.
    pub fn work(&self) -> (u64, f64) {
        (self.events, self.lasted_ms)
    }

    /// The name of all runs together; of one run, its own.
    pub(crate) fn digest(&self) -> String {
        format!("{:032x}", if self.runs == 1 { self.one_digest } else { self.hasher.digest128() })
    }

    /// Judges what is about several seeds. `marks_needed`: that a mark is never reached breaks the whole.
    fn finish(&self, expectations: &[Expectation], marks_needed: bool) -> Outcome {
        let over_seeds: Vec<Expectation> = expectations.iter().filter(|one| is_over_seeds(one)).cloned().collect();
        let judgements = evaluate(&over_seeds, self);
        let missing: Vec<Mark> = self.marks.iter().filter(|(_, (runs, _))| *runs == 0).map(|(mark, _)| *mark).collect();
        let verdict = |wanted: Verdict| judgements.iter().any(|judgement| judgement.verdict == wanted);
        let status = if self.failed_runs > 0 {
            70
        } else if self.failing_seeds > 0 || verdict(Verdict::Broken) || (marks_needed && !missing.is_empty()) {
            1
        } else if !self.unjudged.is_empty() || verdict(Verdict::NotJudged) {
            3
        } else {
            0
        };
        Outcome { status, judgements, missing, marks_needed }
    }
}

impl Outcome {
    /// Marks that had to be reached and were not.
    pub fn marks_broken(&self) -> &[Mark] {
        if self.marks_needed { &self.missing } else { &[] }
    }
}

impl Runs for Seeds {
    fn seeds(&self, setting: u32) -> u32 {
        self.kept.get(&setting).map_or(0, |runs| runs.len() as u32)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let run = self.kept.get(&setting).and_then(|runs| runs.get(seed as usize));
        run.and_then(|(answers, _)| answers.get(query)).copied().unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let run = self.kept.get(&setting).and_then(|runs| runs.get(seed as usize));
        run.and_then(|(_, findings)| findings.get(&property)).cloned().unwrap_or(Finding::NotJudged("no run"))
    }
}
