//! The released types for a single run, and their conversions to and from the current types.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::facts::{carried_by, carrier, from_answer, to_answer};
use crate::campaign::aggregate::{self, Distributions, Row};
use crate::campaign::runs::facts::{Fact, FactValue};
use crate::campaign::runs::result::{Checks, RunResult, RunSummary};
use crate::campaign::runs::simulate;
use crate::campaign::verdicts::expect::{Inspection, inspections};
use crate::check::expectation::{Expectation, Query};
use crate::check::{Finding, Property};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::Observer;
use crate::cluster::outcome::RunEnd;
use crate::kernel::time::SimTime;
use crate::measure::{Measured, MetricValue};
use crate::protocol::coverage::Coverage;
pub use crate::released::shapes::{Kept, Wanted};
use crate::scenario::Loaded;

impl Wanted {
    pub fn of(expectations: &[Expectation]) -> Wanted {
        Wanted::from_today(&Checks::of(expectations))
    }

    pub fn with_unasserted(self, expectations: &[Expectation]) -> Wanted {
        let mut checks = self.today();
        Arc::make_mut(&mut checks).add_unasserted(expectations);
        Wanted::from_today(&checks)
    }

    pub(super) fn from_today(checks: &Checks) -> Wanted {
        let queries = checks.queries.iter().cloned().chain(checks.facts.iter().map(carrier)).collect();
        Wanted { queries, properties: checks.properties.clone(), marks: checks.marks }
    }

    pub(super) fn today(&self) -> Arc<Checks> {
        Arc::new(Checks {
            queries: self.queries.iter().filter(|query| carried_by(query).is_none()).cloned().collect(),
            facts: self.queries.iter().filter_map(carried_by).collect(),
            properties: self.properties.clone(),
            marks: self.marks,
            ..Checks::default()
        })
    }
}

fn joined<'a>(
    answers: impl Iterator<Item = (&'a Query, &'a MetricValue)>,
    facts: impl Iterator<Item = (&'a Fact, &'a FactValue)>,
) -> BTreeMap<Query, MetricValue> {
    let facts = facts.map(|(fact, value)| (carrier(fact), to_answer(*value)));
    answers.map(|(query, value)| (query.clone(), *value)).chain(facts).collect()
}

fn separated<'a>(
    entries: impl Iterator<Item = (&'a Query, &'a MetricValue)>,
) -> (BTreeMap<Query, MetricValue>, BTreeMap<Fact, FactValue>) {
    let mut answers = BTreeMap::new();
    let mut facts = BTreeMap::new();
    for (query, value) in entries {
        match carried_by(query) {
            Some(fact) => _ = facts.insert(fact.clone(), from_answer(&fact, *value)),
            None => _ = answers.insert(query.clone(), *value),
        }
    }
    (answers, facts)
}

/// The released form of `RunResult`, with facts encoded as answers.
#[derive(Clone, Debug)]
pub struct Played {
    pub setting: u32,
    pub seed: u64,
    pub end: RunEnd,
    pub answers: BTreeMap<Query, MetricValue>,
    pub findings: BTreeMap<Property, Finding>,
    pub marks: Option<Coverage>,
    pub measured: Option<Measured>,
    pub broken_step: Option<String>,
}

impl Played {
    pub fn kept(&self) -> Kept {
        Kept {
            setting: self.setting,
            seed: self.seed,
            digest: self.end.digest,
            broken_step: self.broken_step.clone(),
            answers: self.answers.values().copied().collect(),
            findings: self.findings.values().cloned().collect(),
            failed: None,
        }
    }

    pub fn has_broken_step(&self) -> bool {
        self.broken_step.is_some()
    }

    fn from_today(run: RunResult) -> Played {
        let RunResult { setting, seed, end, answers, facts, findings, marks, measured, broken_step, .. } = run;
        let answers = joined(answers.iter(), facts.iter());
        Played { setting, seed, end, answers, findings, marks, measured, broken_step }
    }

    pub(super) fn into_today(self) -> RunResult {
        let Played { setting, seed, end, answers, findings, marks, measured, broken_step } = self;
        let queries = answers.keys().cloned().collect();
        let properties = findings.keys().copied().collect();
        let checks = Wanted { queries, properties, marks: marks.is_some() }.today();
        let (answers, facts) = separated(answers.iter());
        RunResult {
            freshness: Default::default(),
            tail: Default::default(),
            setting,
            seed,
            end,
            checks,
            answers,
            facts,
            findings,
            marks,
            measured,
            broken_step,
        }
    }

    pub(super) fn today(&self) -> RunResult {
        self.clone().into_today()
    }
}

impl Kept {
    pub fn failed(setting: u32, seed: u64, wanted: &Wanted, reason: String) -> Kept {
        Kept::from_today(&RunSummary::failed(setting, seed, &wanted.today(), reason))
    }

    pub(super) fn from_today(run: &RunSummary) -> Kept {
        let RunSummary { setting, seed, digest, broken_step, checks, mut answers, facts, findings, failed } =
            run.clone();
        if !facts.is_empty() {
            answers =
                joined(checks.queries.iter().zip(&answers), checks.facts.iter().zip(&facts)).into_values().collect();
        }
        Kept { setting, seed, digest, broken_step, answers, findings, failed }
    }

    /// Converts to a summary with no checks attached yet. `from_today` reverses this conversion.
    pub(super) fn unasked(self) -> RunSummary {
        let Kept { setting, seed, digest, broken_step, answers, findings, failed } = self;
        RunSummary {
            setting,
            seed,
            digest,
            broken_step,
            checks: Arc::default(),
            answers,
            facts: Vec::new(),
            findings,
            failed,
        }
    }

    /// Converts to the current type. `checks` must be the current form of `wanted`.
    pub(super) fn today(&self, wanted: &Wanted, checks: &Arc<Checks>) -> RunSummary {
        let (answers, facts) = separated(wanted.queries.iter().zip(&self.answers));
        let answers = answers.into_values().collect();
        let facts = facts.into_values().collect();
        RunSummary { checks: Arc::clone(checks), answers, facts, ..self.clone().unasked() }
    }
}

/// The released form of `Record`, which holds a [`Kept`].
#[derive(Clone, Debug)]
pub struct KeptRecord {
    pub kept: Kept,
    pub row: Row,
    pub distributions: Distributions,
}

impl KeptRecord {
    pub fn failed(kept: Kept) -> KeptRecord {
        KeptRecord { kept, row: Row::default(), distributions: Distributions::default() }
    }

    pub fn of(config: &RunConfig, result: &Played) -> KeptRecord {
        KeptRecord::from_today(aggregate::Record::of(config, &result.today()))
    }

    pub(super) fn from_today(aggregate::Record { kept, row, distributions }: aggregate::Record) -> KeptRecord {
        KeptRecord { kept: Kept::from_today(&kept), row, distributions }
    }

    pub(super) fn unasked(self) -> aggregate::Record {
        aggregate::Record { kept: self.kept.unasked(), row: self.row, distributions: self.distributions }
    }

    pub(super) fn into_today(self, checks: &Arc<Checks>) -> aggregate::Record {
        aggregate::Record { kept: self.kept.today(&Wanted::from_today(checks), checks), ..self.unasked() }
    }
}

pub fn play(config: &RunConfig, setting: u32, wanted: &Wanted, keeps_all: bool) -> Played {
    play_watched(config, setting, wanted, keeps_all, Vec::new())
}

pub fn play_watched(
    config: &RunConfig,
    setting: u32,
    wanted: &Wanted,
    keeps_all: bool,
    observers: Vec<&mut dyn Observer>,
) -> Played {
    Played::from_today(simulate::simulate_observed(config, setting, &wanted.today(), keeps_all, observers))
}

pub fn rehearse(config: &RunConfig, wanted: &Wanted, should_stop: impl FnMut(SimTime) -> bool) -> SimTime {
    simulate::rehearse(config, &wanted.today(), should_stop)
}

pub fn looked_at(loaded: &Loaded, expectations: &[Expectation], run: &Played) -> Vec<Inspection> {
    inspections(loaded, expectations, &run.today())
}
