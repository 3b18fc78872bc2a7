//! What `summary.json` holds, of a run and of a sweep, in every format.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

mod cells;
pub(crate) mod expectation_kind;
pub(crate) mod expectation_words;
pub(crate) mod of_run;
pub(crate) mod replicas;
pub(crate) mod script;
pub(crate) mod tail;
pub(super) mod tail_bands;

use crate::campaign::verdicts::checklist::Omission;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::cases::CaseTable;
use super::manifest::ManifestFile;
use super::outcomes::Outcome;
use super::overview::RunOverview;
use super::phases::Phase;
use super::settings_table::Column;
use super::setup::Setup;
use crate::campaign::Status;
use crate::campaign::advice::answer::Answer;
use crate::campaign::advice::frontier::Frontier;
use crate::campaign::advice::precision::Precision;
use crate::campaign::advice::promise::Overlap;
use crate::campaign::harms::guarantees::PropertyGuarantee;
use crate::campaign::harms::refutation::{is_refuted, withdraw};
use crate::campaign::harms::total::Harm;
use crate::campaign::harms::{CheckHarmKind, LOST_IS_NOT_STALE};
use crate::campaign::runs::notices::kind::NoticeKinds;
use crate::campaign::runs::series::FaultSpan;
use crate::campaign::runs::unfinished::UnfinishedTime;
use crate::campaign::verdicts::ruling::Decision;
use crate::check::{Property, Verdict};
use crate::cluster::notice::HasNotices;
use crate::encoding::{Encoded, Mismatch, Named, keyed, record};
use crate::measure::Metric;
use crate::measure::humanize::truncated_list;
use crate::measure::metrics::Unit;
use crate::measure::number::plain;
use crate::protocol::config::Quorum;
use crate::scenario::show::options::FigureOptions;

pub(crate) const SUMMARY: &str = "summary.json";

/// The summary of a directory of results.
#[derive(Clone, PartialEq, Debug)]
pub enum Summary {
    Run(Box<SummaryOfRun>),
    Sweep(Box<SummaryOfSweep>),
}

record! {
    /// The numbers and verdicts of one run.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SummaryOfRun {
        /// Always 1; the manifest has the format of the results.
        pub format: u32,
        pub scenario: String,
        pub seed: u64,
        /// The hash of all events.
        pub digest: String,
        pub status: Status,
        pub virtual_ms: f64,
        /// Its value on each axis.
        pub setting: Named<String>,
        /// Of the whole run. One with too few samples is null, and one without data is missing.
        pub metrics: Named<Value>,
        pub windows: Named<Named<Value>>,
        pub clients: Named<Named<Value>>,
        pub nodes: Named<Named<Value>>,
        /// The sizes of the distributions.
        pub samples: Named<u64>,
        pub faults: Vec<FaultOutcome>,
        pub steps: Vec<StepOutcome>,
        pub expect: Vec<ExpectationOfRun>,
        /// What was asked and has no verdict. Since format 13.
        pub(crate) left_out: Vec<Omission> [Sparse],
        /// Those that the run was checked for.
        pub properties: Vec<PropertyOutcome>,
        pub notices: Vec<String>,
        /// The notices in this file that screens treat in a way of their own, by kind. Since format 8.
        pub(crate) notice_kinds: NoticeKinds [Sparse],
        /// What the configuration promises its clients.
        pub guarantees: Vec<PropertyGuarantee> [Later],
        /// What the scenario says of itself.
        pub about: String [Sparse],
        /// `given`, `measured`, `fitted` or `assumed`, by the path of a value. Any other value is given.
        pub origins: Named<String> [Sparse],
        /// The paths of the assumed delays, on which its latencies rest.
        pub assumed_delays: Vec<String> [Sparse],
        /// Whether storage takes time and the scenario leaves `cluster.storage.workers` at 1. Since format 8.
        pub assumes_one_worker: bool [Sparse],
        /// Since format 7.
        pub overview: Option<RunOverview> [Sparse],
        /// The numbers that were asked for, each with one cell. Since format 10.
        pub columns: Vec<Column> [Sparse],
        /// Those of `show`. Since format 10.
        pub(crate) figures: Vec<FigureOptions> [Sparse],
        /// The rules of `show.style`. Since format 12.
        pub(crate) styles: Vec<String> [Sparse],
        /// Whether the scenario says with `show` what it is about. Since format 10.
        pub(crate) has_show: bool [Sparse],
        /// With series or changes of the members: the faults and changes that figures shade. Since format 10.
        pub shaded: Vec<FaultSpan> [Sparse],
        /// The latency breakdown, if it was asked for. Since format 15.
        pub(crate) tail: Option<tail::TailSummary> [Sparse],
        /// The steps of a script with up to 15 operations. Since format 10.
        pub(crate) script: Vec<script::ScriptLine> [Sparse],
        /// What ran, in words. Since format 13.
        pub(crate) setup: Option<Setup> [Sparse],
        /// What the clients saw, by phase and by group. Since format 13.
        pub(crate) outcomes: Vec<Outcome> [Sparse],
        /// The times that had not ended with the run. Since format 14.
        pub(crate) unfinished_times: Vec<UnfinishedTime> [Sparse],
        /// Missing if no fault has ended. Since format 15.
        pub(crate) replicas: Option<replicas::ReplicaStatus> [Sparse],
    }
}

record! {
    /// One occurrence of a fault.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct FaultOutcome {
        pub step: String,
        pub kind: String,
        pub from_ms: f64,
        /// Null if it lasted to the end.
        pub to_ms: Option<f64>,
        /// How often it took effect.
        pub hits: u64,
        /// Whether it is a crash that takes data, so that its hits include keys. Since format 7.
        pub loses_data: bool [Sparse],
        /// Whether it is a cut between connections, so that its hits may have arrived later. Since format 7.
        pub holds_messages: bool [Sparse],
        /// The operations that failed while it lasted.
        pub failures: Option<u64> [Sparse],
        /// `recovery.time`: from its end until all copies were restored; null if that did not happen.
        pub recovery_ms: Option<Value> [Sparse],
        /// Whether the run ended while copies were missing and something was still at work that may restore them.
        pub cut_short: bool [Sparse],
        /// `recovered.after`, if the run waits for it: from its end until its nodes were trusted and had their hints; null if
        /// that did not happen.
        pub recovered_ms: Option<Value> [Sparse],
        /// The nodes that it hit, if they are three at most.
        pub nodes: Vec<String> [Sparse],
        /// Those of `failures` that had begun before it.
        pub failures_begun_before: u64 [Sparse],
        /// Whether it began in the warm-up, which `failures` then includes.
        pub in_warmup: bool [Sparse],
        /// `sync.time`: from its end until all owners could serve the acknowledged writes; null if that did not happen.
        /// Since format 15.
        pub sync_ms: Option<Value> [Sparse],
    }
}

record! {
    /// The result of a script step.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct StepOutcome {
        pub step: String,
        pub outcome: Option<String> [Sparse],
        pub values: Option<Vec<String>> [Sparse],
        pub latency_ms: Option<f64> [Sparse],
        pub coordinator: Option<String> [Sparse],
        pub stale: Option<bool> [Sparse],
        /// Whether its own expectations passed.
        pub held: Option<bool> [Sparse],
        /// Those that did not.
        pub broken: Vec<String> [Sparse],
        /// Whether it looks into a node, and is no operation.
        pub inspects: bool [Sparse],
    }
}

record! {
    /// The verdict on an expectation in a single run.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct ExpectationOfRun {
        pub text: String,
        pub value: Option<Value> [Sparse],
        pub unit: Option<Unit> [Sparse],
        /// Null if it is inconclusive.
        pub held: Verdict,
        pub because: String [Sparse],
        pub claim: Option<String> [Sparse],
        /// Since format 8.
        pub(crate) subject: Option<expectation_kind::ExpectationSubject> [Sparse],
        /// Of a metric. Since format 10.
        pub(crate) words: Option<expectation_words::ExpectationWords> [Sparse],
        /// `because` without the value or the name of the property, if it repeats either. Since format 15.
        pub(crate) short_reason: Option<String> [Sparse],
        /// `held` in more detail. Since format 11.
        pub(crate) decision: Option<Decision> [Sparse],
    }
}

record! {
    /// A property that a run was checked for.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct PropertyOutcome {
        pub name: String,
        pub asserted: bool,
        /// Null if it is inconclusive.
        pub violations: Option<u64>,
        /// Why it is not asserted, or else what was seen.
        pub because: Option<String> [Sparse],
    }
}

record! {
    /// The settings of a sweep, its verdicts and its advice.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SummaryOfSweep {
        /// Always 1; the manifest has the format of the results.
        pub format: u32,
        pub scenario: String,
        pub about: String,
        pub status: Status,
        /// Those that any setting has.
        pub seeds: Vec<u64>,
        /// The confidence level of the interval of a median over all seeds.
        pub level: Option<f64> [Sparse],
        pub axes: Vec<AxisOfSweep>,
        pub settings: Vec<SettingOfSweep>,
        /// Combinations of values that make no valid scenario.
        pub skipped: Vec<SkippedSetting>,
        pub expect: Vec<ExpectationOfSweep>,
        /// What was asked and has no verdict, besides `skipped`. Since format 13.
        pub(crate) left_out: Vec<Omission> [Sparse],
        /// If any settings compete.
        pub frontier: Option<Frontier> [Sparse],
        /// The sentences of the frontier.
        pub statements: Vec<String>,
        /// Runs in which the simulator failed.
        pub failed: Vec<FailedRun> [Sparse],
        pub notices: Vec<String>,
        /// The notices in this file that screens treat in a way of their own, by kind. Since format 8.
        pub(crate) notice_kinds: NoticeKinds [Sparse],
        /// By setting, then by kind.
        pub harms: Vec<Harm> [Later],
        /// If there are bounds.
        pub answer: Option<Answer> [Sparse],
        /// Whether views leave the answer out, because nobody asked for a choice and the seeds are too few for one.
        /// Since format 10.
        pub(crate) is_answer_hidden: bool [Sparse],
        /// Whether the program has decided how many seeds to run, for a choice or a precision. Since format 14.
        pub(crate) chooses_its_seeds: bool [Sparse],
        /// If a precision was asked for.
        pub precision: Option<Precision> [Sparse],
        /// The table of `--details`, with the columns that tell the settings apart first.
        pub columns: Vec<Column> [Sparse],
        /// Of gets and of puts, the highest percentile that each setting has the samples for. Since format 8.
        pub tail_latencies: Vec<Column> [Sparse],
        /// If R or W varies and there are faults: each setting without them, and from the first on. Since format 12.
        pub(crate) phases: Vec<Phase> [Sparse],
        /// If R or W varies and reads or writes are too few for P99.9: the seeds that would do. Since format 12.
        pub(crate) seeds_for_p999: Option<u64> [Sparse],
        /// Whether storage takes time and the scenario leaves `cluster.storage.workers` at 1. Since format 8.
        pub assumes_one_worker: bool [Sparse],
        /// Whether any run simulated only a sample of its keys and operations. Since format 9.
        pub is_sampled: bool [Sparse],
        /// If an axis has cases: their table for each candidate.
        pub cases: Vec<CaseTable> [Sparse],
        /// The failures by reason, the losses by cause and the rarer harms in all runs together, by the name of their
        /// metric. Zeros are left out, except `resurrected.lasting` beside `resurrected.items`.
        pub totals: Named<Value> [Sparse],
        /// Whether steps of the script have expectations of their own.
        pub has_step_expectations: bool [Sparse],
        /// The first such step that was violated, in each run that has one.
        pub violated_steps: Vec<ViolatedStep> [Sparse],
        /// The first ten runs that by themselves violate an expectation or a step. Since format 12.
        pub violating_runs: Vec<ViolatingRun> [Sparse],
        /// The latency breakdown, if it was asked for. Since format 15.
        pub(crate) tail: Option<tail::TailSummary> [Sparse],
        /// Those of `show`. Since format 10.
        pub(crate) figures: Vec<FigureOptions> [Sparse],
        /// The rules of `show.style`. Since format 12.
        pub(crate) styles: Vec<String> [Sparse],
        /// Whether the scenario says with `show` what it is about. Since format 10.
        pub(crate) has_show: bool [Sparse],
        /// What ran, in words. Since format 13.
        pub(crate) setup: Option<Setup> [Sparse],
        /// What the clients saw, by setting, by phase and by group. Since format 13.
        pub(crate) outcomes: Vec<Outcome> [Sparse],
        /// The number that ranks the settings, and one for each mechanism that an axis or a step names. Since format 13.
        pub(crate) mechanisms: Vec<Column> [Sparse],
        /// The topics that had work, the most relevant first. Since format 14.
        pub(crate) topics: Vec<String> [Sparse],
    }
}

record! {
    /// An axis of a sweep.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct AxisOfSweep {
        pub name: String,
        pub values: Vec<String>,
        /// Of rates, durations and sizes: `per_s`, `ms`, `bytes` or `bytes_per_s`.
        pub unit: Option<String> [Sparse],
        /// Each value in that unit.
        pub numbers: Vec<Option<f64>> [Sparse],
        /// Whether it varies the load.
        pub load: bool [Sparse],
        /// Whether its points are cases that must all pass.
        pub cases: bool [Sparse],
    }
}

record! {
    /// A setting of a sweep.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SettingOfSweep {
        pub setting: usize,
        /// Its value on each axis.
        pub values: Named<String>,
        pub n: u8,
        pub r: u8,
        pub w: u8,
        pub quorum: Quorum,
        pub nodes: usize,
        /// If R or W is a consistency level.
        pub levels: Option<Levels> [Sparse],
        /// What the configuration promises its clients.
        pub guarantees: Vec<PropertyGuarantee> [Later],
        /// `N=3 R=1 W=2`, and `axis=value` for other axes.
        pub name: String [Later],
        pub runs: usize [Later],
        /// The totals of the harms that `harms` does not have, by kind. Zeros are left out. Since format 8.
        pub other_harms: Named<u64> [Sparse],
        /// How many runs had each of them. Since format 14.
        pub(crate) runs_with_other_harms: Named<usize> [Sparse],
        /// The keys that differed at the end of runs whose repair was still in progress, summed over those runs. Missing
        /// if the runs had no checker. Since format 15.
        pub(crate) keys_in_repair: Option<u64> [Sparse],
        /// With series: the faults that all its runs have at the same time. Since format 10.
        pub faults: Vec<FaultSpan> [Sparse],
        /// Whether its runs have further faults, which differ between them.
        pub has_other_faults: bool [Sparse],
        /// The copies in each region, if N is given by region. Since format 10.
        pub per_region: Vec<u32> [Sparse],
        /// Whether its runs end with their load. Since format 10.
        pub(crate) lacks_settle: bool [Sparse],
        /// The steps of a short script, in a sweep of a few single runs. Since format 10.
        pub(crate) script: Vec<script::ScriptLine> [Sparse],
        /// What to know about this setting and its runs. Of notices that differ only in their numbers it has the first.
        pub notices: Vec<String> [Sparse],
        /// `given`, `measured`, `fitted` or `assumed`, by the path of a value. Any other value is given.
        pub origins: Named<String> [Sparse],
        /// The paths of the assumed delays, on which its latencies rest.
        pub assumed_delays: Vec<String> [Sparse],
    }
}

record! {
    /// A step that did not come out as its own expectations say.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct ViolatedStep {
        pub setting: u32,
        pub seed: u64,
        pub step: String,
    }
}

record! {
    /// R and W as they are written.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Levels {
        pub r: String,
        pub w: String,
        /// Which reads have a replica in common with which writes.
        pub overlap: Overlap,
    }
}

impl Levels {
    /// Stands between the levels of groups of clients that differ.
    pub(crate) const SEPARATOR: &str = crate::campaign::LEVEL_SEPARATOR;
}

record! {
    /// A combination of values that was not run.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SkippedSetting {
        pub values: Named<String>,
        pub because: String,
    }
}

record! {
    /// The verdict on an expectation in one setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct ExpectationOfSweep {
        pub text: String,
        pub setting: usize,
        pub value: Value,
        pub unit: Option<Unit> [Sparse],
        /// Null if it is inconclusive.
        pub held: Verdict,
        pub because: String,
        pub claim: Option<String>,
        /// The number of the expectation in the scenario, from 0.
        pub expectation: usize [Later],
        /// The first seed that violated it. Since format 8.
        pub seed: Option<u64> [Sparse],
        /// Since format 8.
        pub(crate) subject: Option<expectation_kind::ExpectationSubject> [Sparse],
        /// Of a metric. Since format 10.
        pub(crate) words: Option<expectation_words::ExpectationWords> [Sparse],
        /// `because` without the value or the name of the property, if it repeats either. Since format 15.
        pub(crate) short_reason: Option<String> [Sparse],
        /// `held` in more detail. Since format 11.
        pub(crate) decision: Option<Decision> [Sparse],
        /// The lowest and the highest value, if seeds were judged one by one and none is named. Since format 11.
        pub(crate) seeds_range: Vec<expectation_words::SeedValue> [Sparse],
    }
}

record! {
    /// A run that violates an expectation.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    #[non_exhaustive]
    pub struct ViolatingRun {
        pub setting: usize,
        pub seed: u64,
    }
}

record! {
    /// A run in which the simulator failed.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct FailedRun {
        pub setting: u32,
        pub seed: u64,
        pub because: String,
        /// The command that repeats it.
        pub replay: String,
    }
}

/// The JSON Schema of `summary.json` and `manifest.json`.
pub(crate) fn schema() -> Json {
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "dynamo-sim results",
        "anyOf": [{ "$ref": "#/$defs/manifest" }, { "$ref": "#/$defs/run" }, { "$ref": "#/$defs/sweep" }],
        "$defs": { "manifest": ManifestFile::schema(), "run": SummaryOfRun::schema(), "sweep": SummaryOfSweep::schema() },
    })
}

impl SummaryOfRun {
    pub(crate) fn withdraw_violated_guarantees(&mut self) {
        let mut guarantees = std::mem::take(&mut self.guarantees);
        let notices = withdraw(&mut guarantees, &|property| {
            is_refuted(property, &|metric| self.metric(metric))
                || self.properties.iter().any(|checked| checked.name == property.name() && checked.violations > Some(0))
        });
        self.guarantees = guarantees;
        self.add_notices(notices);
    }

    /// The count of a harm, if it occurred.
    pub(crate) fn harm(&self, kind: CheckHarmKind) -> Option<u64> {
        Some(kind.events(&|metric| self.metric(metric))?.count).filter(|count| *count > 0)
    }

    /// A metric of the whole run, if it has a value.
    pub(crate) fn metric(&self, metric: &Metric) -> Option<f64> {
        self.metrics.get(&metric.column())?.number()
    }
}

impl SettingOfSweep {
    /// `N=3`, or `N=3 per region`.
    pub(crate) fn n_label(&self) -> String {
        format!("N={}", crate::campaign::copies_label(self.n, &self.per_region))
    }

    /// Adds a run's `divergent_keys.end` to `keys_in_repair`, unless the run counts them as lasting.
    pub(in crate::results) fn count_keys_in_repair(&mut self, number: impl Fn(&Metric) -> Option<f64>) {
        let Some(divergent) = number(&Metric::DivergentKeysEnd) else { return };
        let total = self.keys_in_repair.get_or_insert(0);
        if number(&Metric::DivergentKeysLasting).is_none() {
            *total += divergent as u64;
        }
    }

    /// Whether the runs had the checker, without which `other_harms` are unknown.
    pub(crate) fn has_checker(&self) -> bool {
        self.keys_in_repair.is_some()
    }

    /// The kinds of `other_harms`, with their totals.
    pub(crate) fn other_damage(&self) -> impl Iterator<Item = (CheckHarmKind, u64)> {
        CheckHarmKind::others().filter_map(|kind| Some((kind, *self.other_harms.get(kind.key())?)))
    }

    /// Whether the configuration rules a harm out.
    pub(crate) fn rules_out(&self, kind: CheckHarmKind) -> bool {
        let property = kind.declaration().ruled_out_by.map(|property| property.name());
        self.guarantees.iter().any(|guarantee| guarantee.guaranteed && Some(&*guarantee.property) == property)
    }

    /// The caveat to add when reporting that this harm is ruled out, if any.
    pub(crate) fn caveat(&self, kind: CheckHarmKind) -> Option<String> {
        if kind != CheckHarmKind::StaleReads || !self.rules_out(kind) || self.rules_out(CheckHarmKind::LostWrites) {
            return None;
        }
        Some(format!("writes can still be lost, and {LOST_IS_NOT_STALE}"))
    }
}

#[cfg(feature = "cli")]
impl Summary {
    /// What was asked and has no verdict.
    pub(crate) fn omissions(&self) -> Vec<Omission> {
        match self {
            Summary::Run(run) => run.left_out.clone(),
            Summary::Sweep(sweep) => {
                sweep.left_out.iter().cloned().chain(sweep.skipped.iter().map(SkippedSetting::omission)).collect()
            }
        }
    }
}

#[cfg(feature = "cli")]
impl SkippedSetting {
    pub(crate) fn omission(&self) -> Omission {
        let values: Vec<_> = self.values.0.iter().map(|(axis, value)| format!("{axis}={value}")).collect();
        Omission::new(&values.join(", "), &self.because, crate::campaign::verdicts::checklist::Excuse::Invalid)
    }
}

impl SummaryOfSweep {
    /// The first violating runs, whose commands screens and reports give. A sweep that seeks an answer expects
    /// some, so one will do.
    #[cfg(feature = "cli")]
    pub(crate) fn runs_to_repeat(&self) -> impl Iterator<Item = &ViolatingRun> {
        self.violating_runs.iter().take(if self.answer.is_none() || self.is_answer_hidden { 3 } else { 1 })
    }

    /// Takes the properties that runs have violated, each with its setting. Returns whether any was guaranteed.
    pub(crate) fn withdraw_guarantees(&mut self, violated: &BTreeSet<(usize, Property)>) -> bool {
        let mut notices: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for described in &mut self.settings {
            for notice in
                withdraw(&mut described.guarantees, &|property| violated.contains(&(described.setting, property)))
            {
                notices.entry(notice.text).or_default().push(described.name.clone());
            }
        }
        let is_single = self.settings.len() == 1;
        self.add_notices(notices.iter().map(|(text, names)| {
            if is_single {
                text.clone().into()
            } else {
                format!("{text} ({})", truncated_list(names.iter().map(String::as_str), 2)).into()
            }
        }));
        !notices.is_empty()
    }

    /// The summary as views show it: without the answer if that is hidden.
    pub(crate) fn as_shown(&self) -> Cow<'_, SummaryOfSweep> {
        if self.is_answer_hidden {
            Cow::Owned(SummaryOfSweep { answer: None, ..self.clone() })
        } else {
            Cow::Borrowed(self)
        }
    }

    /// Whether all operations of the sweep are steps in the stored scripts of its settings.
    pub(crate) fn is_script(&self) -> bool {
        let steps = |setting: usize| self.settings.get(setting).map_or(0, |setting| setting.script.len() as u64);
        self.settings.iter().all(|setting| !setting.script.is_empty())
            && self.harms.iter().all(|harm| harm.operations <= steps(harm.setting))
    }

    /// Whether any operation failed or never ended.
    pub(crate) fn has_failures(&self) -> bool {
        self.harms.iter().any(|harm| harm.kind.in_catalogue() == CheckHarmKind::FailedOperations && harm.total > 0)
    }

    /// A failure reason, a cause of losses or a rarer harm in all runs together; `None` for 0.
    pub(crate) fn total(&self, metric: &Metric) -> Option<f64> {
        self.totals.get(&metric.column())?.number()
    }
    pub(crate) fn has_cases(&self) -> bool {
        self.axes.iter().any(|axis| axis.cases)
    }

    /// What a setting is called.
    pub(crate) fn name_of(&self, setting: usize) -> &str {
        self.settings.get(setting).map_or("", |setting| &setting.name)
    }

    /// The assumed delays of any setting, each once.
    pub(crate) fn assumed_delays(&self) -> Vec<String> {
        let mut all: Vec<String> = Vec::new();
        for path in self.settings.iter().flat_map(|setting| &setting.assumed_delays) {
            if !all.contains(path) {
                all.push(path.clone());
            }
        }
        all
    }

    /// Sets the frontier with its sentences.
    pub(super) fn set_frontier(&mut self, frontier: Option<Frontier>) {
        self.statements = frontier.as_ref().map_or_else(Vec::new, frontier_sentences);
        self.frontier = frontier;
    }
}

fn frontier_sentences(frontier: &Frontier) -> Vec<String> {
    let dominated = frontier.dominated.iter().map(|entry| &entry.text);
    frontier.statements.iter().chain(dominated).chain(&frontier.notes).cloned().collect()
}

/// A measured number.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Value {
    /// A count, or bytes.
    Whole(i64),
    /// A number with at most six decimals.
    Decimal(f64),
    /// There are too few samples, or it is a time that was never reached.
    Unknown,
}

impl Value {
    pub fn of(value: Option<f64>, unit: Unit) -> Value {
        let Some(value) = value.filter(|value| value.is_finite()) else { return Value::Unknown };
        let text = if unit == Unit::Risk { format!("{value:.5e}") } else { plain(value) };
        match text.parse() {
            Ok(whole) if matches!(unit, Unit::Count | Unit::Bytes) => Value::Whole(whole),
            _ => text.parse().map_or(Value::Unknown, Value::Decimal),
        }
    }

    pub fn number(self) -> Option<f64> {
        match self {
            Value::Whole(whole) => Some(whole as f64),
            Value::Decimal(decimal) => Some(decimal),
            Value::Unknown => None,
        }
    }
}

/// A time or a share with the six decimals of files.
pub(super) fn with_six_decimals(value: f64) -> f64 {
    plain(value).parse().unwrap_or(value)
}

impl Encoded for Value {
    const HAS_NULL: bool = true;

    fn encode(&self) -> Json {
        match self {
            Value::Whole(whole) => json!(whole),
            Value::Decimal(decimal) => decimal.encode(),
            Value::Unknown => Json::Null,
        }
    }

    fn decode(json: &Json) -> Result<Value, Mismatch> {
        let number = json.as_i64().map(Value::Whole).or(json.as_f64().map(Value::Decimal));
        number.or(json.is_null().then_some(Value::Unknown)).ok_or(Mismatch::of("a number"))
    }

    fn schema() -> Json {
        f64::schema()
    }
}

impl Encoded for Verdict {
    const HAS_NULL: bool = true;

    fn encode(&self) -> Json {
        of_run::held(*self).encode()
    }

    fn decode(json: &Json) -> Result<Verdict, Mismatch> {
        Ok(match Option::decode(json)? {
            Some(true) => Verdict::Held,
            Some(false) => Verdict::Broken,
            None => Verdict::NotJudged,
        })
    }

    fn schema() -> Json {
        json!({ "type": ["boolean", "null"] })
    }
}

const UNITS: [Unit; 7] =
    [Unit::Count, Unit::Fraction, Unit::Ms, Unit::Bytes, Unit::PerSecond, Unit::PerOp, Unit::Ratio];

keyed!(Unit, UNITS, Unit::name);
keyed!(Quorum, [Quorum::Strict, Quorum::Sloppy], quorum_key);

const fn quorum_key(quorum: Quorum) -> &'static str {
    match quorum {
        Quorum::Strict => "strict",
        Quorum::Sloppy => "sloppy",
    }
}

dynamo_sim_core::has_notices!(SummaryOfRun);
dynamo_sim_core::has_notices!(SummaryOfSweep);
