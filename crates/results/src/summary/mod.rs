//! The contents of `summary.json` for runs and sweeps, in all format versions.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

mod cells;
pub(crate) mod expectation_kind;
pub(crate) mod expectation_text;
pub(super) mod latency_bands;
pub(crate) mod latency_breakdown;
pub(crate) mod replicas;
pub(crate) mod run_summary;
pub(crate) mod script;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::advice::{Answer, Frontier, Overlap, Precision};
use dynamo_sim_campaign::harms::{
    CheckHarmKind, CheckHarmKindExt, Harm, HarmKindExt, LOST_IS_NOT_STALE, PropertyGuarantee, is_refuted, withdraw,
};
use dynamo_sim_campaign::runs::{FaultSpan, NoticeKinds, UnfinishedTime};
use dynamo_sim_campaign::verdicts::{Decision, Omission};
use dynamo_sim_core::check::{Property, REGION_PREFIX, Verdict};
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_core::measure::{Metric, Unit, plain};
use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_data::encoding::{Named, is_default, null_as_infinity, null_as_some, schema_of};
use dynamo_sim_scenario::analysis::WriteSpread;
use dynamo_sim_scenario::show::FigureOptions;
pub use expectation_kind::{ExpectationKind, ExpectationSubject};
pub use expectation_text::ExpectationText;
pub use latency_breakdown::{ComponentTime, LatencyBand, LatencyBreakdown, TailSummary};
pub use replicas::ReplicaStatus;
pub use run_summary::{build_summary, number};
use schemars::JsonSchema;
pub use script::ScriptLine;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value as Json, json};

use super::cases::CaseTable;
use super::manifest::ManifestFile;
use super::outcomes::Outcome;
use super::overview::RunOverview;
use super::phases::Phase;
use super::settings_table::Column;
use super::setup::Setup;

pub const SUMMARY_FILE: &str = "summary.json";

/// The summary of a result directory.
#[derive(Clone, PartialEq, Debug)]
pub enum Summary {
    Run(Box<SingleRunSummary>),
    Sweep(Box<SweepSummary>),
}

/// The metrics and verdicts of one run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SingleRunSummary {
    /// Always 1; the format version of the results is in the manifest.
    pub format: u32,
    pub scenario: String,
    pub seed: u64,
    /// The hash of all events.
    pub digest: String,
    pub status: Status,
    #[serde(deserialize_with = "null_as_infinity")]
    pub virtual_ms: f64,
    /// The setting's value on each axis.
    pub setting: Named<String>,
    /// Whole-run metrics. A metric with too few samples is null, and one without data is missing.
    pub metrics: Named<Value>,
    pub windows: Named<Named<Value>>,
    pub clients: Named<Named<Value>>,
    pub nodes: Named<Named<Value>>,
    /// The sample count of each distribution.
    pub samples: Named<u64>,
    pub faults: Vec<FaultOutcome>,
    pub steps: Vec<StepOutcome>,
    pub expect: Vec<RunExpectation>,
    /// The requested checks that have no verdict. Since format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<Omission>,
    /// The properties that the run was checked for.
    pub properties: Vec<PropertyOutcome>,
    pub notices: Vec<String>,
    /// The notices in this file that get special treatment in output, by kind. Since format 8.
    #[serde(default, skip_serializing_if = "is_default")]
    pub notice_kinds: NoticeKinds,
    /// The guarantees that the configuration gives its clients.
    #[serde(default)]
    pub guarantees: Vec<PropertyGuarantee>,
    /// The failure domains that acknowledged writes are certain to reach. Present only if a policy places the
    /// replicas, because otherwise they follow from the scenario. Since format 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub write_spreads: Vec<WriteSpread>,
    /// The scenario's description.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// Maps the path of a value to `given`, `measured`, `fitted` or `assumed`. Unlisted values are given.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub origins: Named<String>,
    /// The paths of the assumed delays that the latencies depend on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assumed_delays: Vec<String>,
    /// Whether storage takes time and the scenario leaves `cluster.storage.workers` at 1. Since format 8.
    #[serde(default, skip_serializing_if = "is_default")]
    pub assumes_one_worker: bool,
    /// Since format 7.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overview: Option<RunOverview>,
    /// The requested metrics, with one cell each. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<Column>,
    /// The figures declared in `show`. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<FigureOptions>,
    /// The rules of `show.style`. Since format 12.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub styles: Vec<String>,
    /// Whether the scenario declares its focus with `show`. Since format 10.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_show: bool,
    /// The faults and changes that figures shade, if there are series or membership changes. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shaded: Vec<FaultSpan>,
    /// The latency breakdown, if requested. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tail: Option<latency_breakdown::TailSummary>,
    /// The steps of a script with up to 15 operations. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub script: Vec<script::ScriptLine>,
    /// A description of what was simulated. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
    /// Client-observed outcomes, by phase and group. Since format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outcomes: Vec<Outcome>,
    /// The durations that had not ended when the run did. Since format 14.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unfinished_times: Vec<UnfinishedTime>,
    /// Missing if no fault has ended. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<replicas::ReplicaStatus>,
}

/// One occurrence of a fault.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FaultOutcome {
    pub step: String,
    pub kind: String,
    #[serde(deserialize_with = "null_as_infinity")]
    pub from_ms: f64,
    /// Null if the fault lasted until the end of the run.
    pub to_ms: Option<f64>,
    /// The number of times that the fault took effect.
    pub hits: u64,
    /// Whether this is a crash that loses data, so that `hits` includes keys. Since format 7.
    #[serde(default, skip_serializing_if = "is_default")]
    pub loses_data: bool,
    /// Whether this is a partition of a network that models connections, so that the messages counted in `hits` may
    /// have arrived later. Since format 7.
    #[serde(default, skip_serializing_if = "is_default")]
    pub holds_messages: bool,
    /// The number of operations that failed during the fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failures: Option<u64>,
    /// `recovery.time`: from the end of the fault until all replicas were restored; null if they never were.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
    pub recovery_ms: Option<Value>,
    /// Whether the run ended with replicas missing while a mechanism that may restore them was still active.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cut_short: bool,
    /// `recovered.after`, if the run waits for it: from the end of the fault until its nodes were trusted and had
    /// their hints; null if that never happened.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
    pub recovered_ms: Option<Value>,
    /// The affected nodes, if there are at most three.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// The number of `failures` that began before the fault.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failures_begun_before: u64,
    /// Whether the fault began during warm-up, which `failures` then includes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub in_warmup: bool,
    /// `sync.time`: from the end of the fault until all owners could serve the acknowledged writes; null if that
    /// never happened. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
    pub sync_ms: Option<Value>,
}

/// The result of a script step.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StepOutcome {
    pub step: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coordinator: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<bool>,
    /// Whether the step's own expectations passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<bool>,
    /// The expectations that failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<String>,
    /// Whether the step is an inspection rather than an operation.
    #[serde(default, skip_serializing_if = "is_default")]
    pub inspects: bool,
}

/// The verdict on an expectation in a single run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunExpectation {
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
    pub value: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
    /// Null if inconclusive.
    pub held: Verdict,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub because: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<String>,
    /// Since format 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<expectation_kind::ExpectationSubject>,
    /// The display text of a metric expectation. Since format 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub words: Option<expectation_text::ExpectationText>,
    /// `because` without the value or property name, if it repeats either. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short_reason: Option<String>,
    /// A more detailed form of `held`. Since format 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<Decision>,
}

/// A property that a run was checked for.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PropertyOutcome {
    pub name: String,
    pub asserted: bool,
    /// Null if inconclusive.
    pub violations: Option<u64>,
    /// The reason that the property is not asserted, or else what was observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub because: Option<String>,
}

/// The settings, verdicts and advice of a sweep.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SweepSummary {
    /// Always 1; the format version of the results is in the manifest.
    pub format: u32,
    pub scenario: String,
    pub about: String,
    pub status: Status,
    /// The seeds used by any setting.
    pub seeds: Vec<u64>,
    /// The confidence level of the interval for a median across all seeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<f64>,
    pub axes: Vec<AxisSummary>,
    pub settings: Vec<SettingSummary>,
    /// Combinations of axis values that are not a valid scenario.
    pub skipped: Vec<SkippedSetting>,
    pub expect: Vec<SweepExpectation>,
    /// The requested checks that have no verdict, other than `skipped`. Since format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<Omission>,
    /// The Pareto frontier, if any settings compete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frontier: Option<Frontier>,
    /// The sentences that describe the frontier.
    pub statements: Vec<String>,
    /// Runs in which the simulator failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<FailedRun>,
    pub notices: Vec<String>,
    /// The notices in this file that get special treatment in output, by kind. Since format 8.
    #[serde(default, skip_serializing_if = "is_default")]
    pub notice_kinds: NoticeKinds,
    /// Sorted by setting, then by kind.
    #[serde(default)]
    pub harms: Vec<Harm>,
    /// The recommendation, if there are bounds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<Answer>,
    /// Whether views omit `answer`, because no choice was requested and there are too few seeds for one. Since
    /// format 10.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_answer_hidden: bool,
    /// Whether the program chose the number of seeds, to reach a choice or a precision. Since format 14.
    #[serde(default, skip_serializing_if = "is_default")]
    pub chooses_its_seeds: bool,
    /// Present if a precision was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub precision: Option<Precision>,
    /// The metrics that the scenario or the command names, and the failure rates of the worst step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<Column>,
    /// For gets and puts, the highest percentile for which every setting has enough samples. Since format 8.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tail_latencies: Vec<Column>,
    /// If R or W varies and there are faults, each setting's outcomes without faults (before the first fault, or in
    /// the whole run if the setting has none) and from the first fault on. Since format 12.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub phases: Vec<Phase>,
    /// If R or W varies and there are too few reads or writes for P99.9, the seeds needed. Since format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seeds_for_p999: Option<u64>,
    /// Whether storage takes time and the scenario leaves `cluster.storage.workers` at 1. Since format 8.
    #[serde(default, skip_serializing_if = "is_default")]
    pub assumes_one_worker: bool,
    /// Whether any run simulated only a sample of its keys and operations. Since format 9.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_sampled: bool,
    /// If an axis has cases, the case table of each candidate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<CaseTable>,
    /// Totals across all runs, by metric name: failures by reason, losses by cause and the rarer harms. Zeros are
    /// omitted, except that `resurrected.lasting` is stored even if it is 0 when `resurrected.items` is present.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub totals: Named<Value>,
    /// Whether any script step has its own expectations.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_step_expectations: bool,
    /// The first violated step of each run that has one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violated_steps: Vec<ViolatedStep>,
    /// The first ten runs that individually violate an expectation or a step. Since format 12.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violating_runs: Vec<ViolatingRun>,
    /// The latency breakdown, if requested. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tail: Option<latency_breakdown::TailSummary>,
    /// The figures declared in `show`. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<FigureOptions>,
    /// The rules of `show.style`. Since format 12.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub styles: Vec<String>,
    /// Whether the scenario declares its focus with `show`. Since format 10.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_show: bool,
    /// A description of what was simulated. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
    /// Client-observed outcomes, by setting, phase and group. Since format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outcomes: Vec<Outcome>,
    /// The metric that ranks the settings, and one for each mechanism that an axis or step involves. Since
    /// format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mechanisms: Vec<Column>,
    /// The active topics, most relevant first. Since format 14.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// The metrics besides `mechanisms` that depend on the setting. This and the next field exist since format 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub varying: Vec<Column>,
    /// The column names of the latencies that the frontier also compares during faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub frontier_during: Vec<String>,
}

/// An axis of a sweep.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AxisSummary {
    pub name: String,
    pub values: Vec<String>,
    /// For rates, durations and sizes: `per_s`, `ms`, `bytes` or `bytes_per_s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// Each value in that unit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub numbers: Vec<Option<f64>>,
    /// Whether the axis varies the load.
    #[serde(default, skip_serializing_if = "is_default")]
    pub load: bool,
    /// Whether the points are cases that must all pass.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cases: bool,
    /// The path of the field that the axis sets, if the axis is named after that field. Since format 16.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

impl SweepSummary {
    /// Returns the heading of an axis in a table.
    pub fn axis_heading(&self, axis: &AxisSummary) -> String {
        self.group_axis_label(&axis.name).unwrap_or_else(|| axis.label())
    }

    /// Returns a label such as `batch.rate` if the axis varies only one of several client groups.
    pub fn group_axis_label(&self, name: &str) -> Option<String> {
        let axis = self.axes.iter().find(|axis| axis.name == name)?;
        let path = axis.path.as_deref()?;
        let (group, _) = path.strip_prefix("clients.")?.split_once('.')?;
        let parts = self.outcomes.iter().filter(|outcome| !outcome.covers_all_clients());
        let mut groups = parts.map(|outcome| &outcome.clients).filter(|clients| !clients.starts_with(REGION_PREFIX));
        let first = groups.next()?;
        if group == "*" || groups.all(|other| other == first) {
            return None;
        }
        if group.parse::<u32>().is_ok() {
            return Some(path.into());
        }
        let prefix = format!("{group}.");
        Some(format!("{prefix}{}", axis.label().trim_start_matches(&prefix)))
    }
}

impl AxisSummary {
    /// Returns enough of the path to tell what the axis varies, such as `anti_entropy.every`.
    fn label(&self) -> String {
        /// The fields that have only one meaning.
        const CLEAR: [&str; 10] = ["n", "r", "w", "quorum", "rate", "keys", "mix", "value_size", "loss", "threshold"];
        let name = dynamo_sim_scenario::sweep::original_axis_name(&self.name);
        let Some(path) = self.path.as_deref().filter(|_| !CLEAR.contains(&name)) else { return name.into() };
        let segments: Vec<_> = path.trim_start_matches("cluster.").split('.').collect();
        let parent = segments[..segments.len() - 1].iter().rposition(|segment| segment.parse::<u32>().is_err());
        segments[parent.unwrap_or(0)..].join(".")
    }
}

/// A setting of a sweep.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SettingSummary {
    pub setting: usize,
    /// The setting's value on each axis.
    pub values: Named<String>,
    pub n: u8,
    pub r: u8,
    pub w: u8,
    pub quorum: Quorum,
    pub nodes: usize,
    /// Present if R or W is a consistency level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub levels: Option<Levels>,
    /// The guarantees that the configuration gives its clients.
    #[serde(default)]
    pub guarantees: Vec<PropertyGuarantee>,
    /// The failure domains that acknowledged writes are certain to reach. Present only if a policy places the
    /// replicas, because otherwise they follow from the scenario. Since format 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub write_spreads: Vec<WriteSpread>,
    /// `N=3 R=1 W=2`, and `axis=value` for other axes.
    #[serde(default)]
    pub name: String,
    #[serde(default)]
    pub runs: usize,
    /// Whether the runs show no sign of a growing queue. Only then may the interval of a percentile have an
    /// approximate upper end. Since format 17.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_stable_queues: bool,
    /// The longest time for which a client waits for one request, which limits approximate upper ends. Since format 18.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) timeout_ms: Option<f64>,
    /// The totals of harms not listed in `harms`, by kind. Zeros are omitted. Since format 8.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub other_harms: Named<u64>,
    /// The number of runs with each of those harms. Since format 14.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub runs_with_other_harms: Named<usize>,
    /// The keys that differed at the end of runs whose repair was still in progress, summed over those runs.
    /// Missing if the runs had no checker. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys_in_repair: Option<u64>,
    /// If there are series, the faults that occur at the same time in all runs. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<FaultSpan>,
    /// Whether there are additional faults that differ between runs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_other_faults: bool,
    /// The number of replicas in each region, if N is given by region. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub per_region: Vec<u32>,
    /// Whether the runs end when their load does. Since format 10.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lacks_settle: bool,
    /// The steps of a short script, in a sweep of a few single runs. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub script: Vec<script::ScriptLine>,
    /// Notices about this setting and its runs. Of those that differ only in their numbers, the first is kept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<String>,
    /// Maps the path of a value to `given`, `measured`, `fitted` or `assumed`. Unlisted values are given.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub origins: Named<String>,
    /// The paths of the assumed delays that the latencies depend on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assumed_delays: Vec<String>,
}

/// A step that violated its own expectations.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ViolatedStep {
    pub setting: u32,
    pub seed: u64,
    pub step: String,
}

/// R and W as written in the scenario.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Levels {
    pub r: String,
    pub w: String,
    /// Which read and write quorums intersect.
    pub overlap: Overlap,
}

impl Levels {
    /// The separator between the levels in `r` or `w`, if client groups use different ones.
    pub const SEPARATOR: &str = dynamo_sim_campaign::LEVEL_SEPARATOR;
}

/// A combination of axis values that was not run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SkippedSetting {
    pub values: Named<String>,
    pub because: String,
}

/// The verdict on an expectation in one setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SweepExpectation {
    pub text: String,
    pub setting: usize,
    pub value: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
    /// Null if inconclusive.
    pub held: Verdict,
    pub because: String,
    pub claim: Option<String>,
    /// The zero-based index of the expectation in the scenario.
    #[serde(default)]
    pub expectation: usize,
    /// The first seed that violated it. Since format 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// Since format 8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<expectation_kind::ExpectationSubject>,
    /// The display text of a metric expectation. Since format 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub words: Option<expectation_text::ExpectationText>,
    /// `because` without the value or property name, if it repeats either. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short_reason: Option<String>,
    /// A more detailed form of `held`. Since format 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<Decision>,
    /// The lowest and highest values, if seeds were checked individually and none is named. Since format 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seeds_range: Vec<expectation_text::SeedValue>,
}

/// A run that violates an expectation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ViolatingRun {
    pub setting: usize,
    pub seed: u64,
}

/// A run in which the simulator failed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FailedRun {
    pub setting: u32,
    pub seed: u64,
    pub because: String,
    /// The command that replays the run.
    pub replay: String,
}

/// Returns the JSON Schema of `summary.json` and `manifest.json`.
pub fn schema() -> Json {
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "dynamo-sim results",
        "anyOf": [{ "$ref": "#/$defs/manifest" }, { "$ref": "#/$defs/run" }, { "$ref": "#/$defs/sweep" }],
        "$defs": { "manifest": schema_of::<ManifestFile>(), "run": schema_of::<SingleRunSummary>(), "sweep": schema_of::<SweepSummary>() },
    })
}

impl SingleRunSummary {
    pub(crate) fn withdraw_violated_guarantees(&mut self) {
        let mut guarantees = std::mem::take(&mut self.guarantees);
        let notices = withdraw(&mut guarantees, &|property| {
            is_refuted(property, &|metric| self.metric(metric))
                || self.properties.iter().any(|checked| checked.name == property.name() && checked.violations > Some(0))
        });
        self.guarantees = guarantees;
        self.add_notices(notices);
    }

    /// Returns the count of a harm, if it occurred.
    pub fn harm_count(&self, kind: CheckHarmKind) -> Option<u64> {
        Some(kind.events(&|metric| self.metric(metric))?.count).filter(|count| *count > 0)
    }

    /// Returns a whole-run metric, if it has a value.
    pub fn metric(&self, metric: &Metric) -> Option<f64> {
        self.metrics.get(&metric.column())?.as_f64()
    }
}

impl SettingSummary {
    /// Returns a label such as `N=3` or `N=3 per region`.
    pub fn n_label(&self) -> String {
        format!("N={}", dynamo_sim_campaign::replica_count_label(self.n, &self.per_region))
    }

    /// Adds the keys that differed at the end of a run (`divergent_keys.end`) to `keys_in_repair`, unless the run
    /// determined that they differ permanently.
    pub(crate) fn count_keys_in_repair(&mut self, metric_value: impl Fn(&Metric) -> Option<f64>) {
        let Some(divergent) = metric_value(&Metric::DivergentKeysEnd) else { return };
        let total = self.keys_in_repair.get_or_insert(0);
        if metric_value(&Metric::DivergentKeysLasting).is_none() {
            *total += divergent as u64;
        }
    }

    /// Returns whether the runs had the checker, without which `other_harms` are unknown.
    pub fn has_checker(&self) -> bool {
        self.keys_in_repair.is_some()
    }

    /// Returns the kinds in `other_harms`, with their totals.
    pub fn other_harm_totals(&self) -> impl Iterator<Item = (CheckHarmKind, u64)> {
        CheckHarmKind::non_headline().filter_map(|kind| Some((kind, *self.other_harms.get(kind.key())?)))
    }

    /// Returns whether the configuration rules out a harm.
    pub fn rules_out(&self, kind: CheckHarmKind) -> bool {
        let property = kind.declaration().ruled_out_by.map(|property| property.name());
        self.guarantees.iter().any(|guarantee| guarantee.guaranteed && Some(&*guarantee.property) == property)
    }

    /// Returns the caveat to add when reporting that this harm is ruled out, if any.
    pub fn caveat(&self, kind: CheckHarmKind) -> Option<String> {
        if kind != CheckHarmKind::StaleReads || !self.rules_out(kind) || self.rules_out(CheckHarmKind::LostWrites) {
            return None;
        }
        Some(format!("writes can still be lost, and {LOST_IS_NOT_STALE}"))
    }
}

impl Summary {
    /// Returns the requested checks that have no verdict.
    pub fn omissions(&self) -> Vec<Omission> {
        match self {
            Summary::Run(run) => run.left_out.clone(),
            Summary::Sweep(sweep) => {
                sweep.left_out.iter().cloned().chain(sweep.skipped.iter().map(SkippedSetting::omission)).collect()
            }
        }
    }
}

impl SkippedSetting {
    pub fn omission(&self) -> Omission {
        let values: Vec<_> = self.values.0.iter().map(|(axis, value)| format!("{axis}={value}")).collect();
        Omission::new(&values.join(", "), &self.because, dynamo_sim_campaign::verdicts::OmissionKind::InvalidSetting)
    }
}

impl SweepSummary {
    /// Returns the first violating runs, whose commands are shown in output and reports. A sweep that seeks a
    /// recommendation expects violations, so one is enough.
    pub fn runs_to_replay(&self) -> impl Iterator<Item = &ViolatingRun> {
        self.violating_runs.iter().take(if self.answer.is_none() || self.is_answer_hidden { 3 } else { 1 })
    }

    /// Withdraws the guarantees for the violated `(setting, property)` pairs. Returns whether any was guaranteed.
    pub(crate) fn withdraw_guarantees(&mut self, violated: &BTreeSet<(usize, Property)>) -> bool {
        let mut notices: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for setting in &mut self.settings {
            for notice in withdraw(&mut setting.guarantees, &|property| violated.contains(&(setting.setting, property)))
            {
                notices.entry(notice.text).or_default().push(setting.name.clone());
            }
        }
        let is_single = self.settings.len() == 1;
        self.add_notices(notices.iter().map(|(text, names)| {
            if is_single {
                Notice::new(NoticeKind::WrongGuarantee, text)
            } else {
                Notice::new(
                    NoticeKind::WrongGuarantee,
                    format!("{text} ({})", truncated_list(names.iter().map(String::as_str), 2)),
                )
            }
        }));
        !notices.is_empty()
    }

    /// Returns the summary for display: without `answer` if that is hidden, and with each label on one line.
    pub fn for_display(&self) -> Cow<'_, SweepSummary> {
        let mut shown = Cow::Borrowed(self);
        if self.is_answer_hidden {
            shown.to_mut().answer = None;
        }
        if self.axes.iter().flat_map(|axis| &axis.values).any(|label| label.contains(char::is_control)) {
            let SweepSummary { axes, settings, .. } = shown.to_mut();
            let of_settings = settings.iter_mut().flat_map(|setting| &mut setting.values.0).map(|(_, label)| label);
            for label in axes.iter_mut().flat_map(|axis| &mut axis.values).chain(of_settings) {
                *label = dynamo_sim_data::text::escape_control_chars(label).into();
            }
        }
        shown
    }

    /// Returns whether every run of a setting ended with an error of the simulator or of a policy.
    pub fn has_failed(&self, setting: usize) -> bool {
        let failed = self.failed.iter().filter(|run| run.setting as usize == setting).count();
        failed > 0 && failed >= self.settings[setting].runs
    }

    /// Returns whether all operations of the sweep are steps in its settings' stored scripts.
    pub fn is_script(&self) -> bool {
        let steps = |setting: usize| self.settings.get(setting).map_or(0, |setting| setting.script.len() as u64);
        self.settings.iter().all(|setting| !setting.script.is_empty())
            && self.harms.iter().all(|harm| harm.operations <= steps(harm.setting))
    }

    /// Returns whether any operation failed or never ended.
    pub fn has_failures(&self) -> bool {
        self.harms.iter().any(|harm| harm.kind.to_check_kind() == CheckHarmKind::FailedOperations && harm.total > 0)
    }

    /// Returns the total of a failure reason, loss cause or rarer harm across all runs, or `None` for 0.
    pub fn total(&self, metric: &Metric) -> Option<f64> {
        self.totals.get(&metric.column())?.as_f64()
    }
    pub fn has_cases(&self) -> bool {
        self.axes.iter().any(|axis| axis.cases)
    }

    /// Returns the name of a setting.
    pub fn setting_name(&self, setting: usize) -> &str {
        self.settings.get(setting).map_or("", |setting| &setting.name)
    }

    /// Returns the assumed delays of all settings, without duplicates.
    pub fn assumed_delays(&self) -> Vec<String> {
        let mut paths: Vec<String> = Vec::new();
        for path in self.settings.iter().flat_map(|setting| &setting.assumed_delays) {
            if !paths.contains(path) {
                paths.push(path.clone());
            }
        }
        paths
    }

    /// Sets the frontier and the sentences that describe it.
    pub(super) fn set_frontier(&mut self, frontier: Option<Frontier>) {
        self.statements = frontier.as_ref().map_or_else(Vec::new, frontier_sentences);
        self.frontier = frontier;
    }
}

fn frontier_sentences(frontier: &Frontier) -> Vec<String> {
    let dominated = frontier.dominated.iter().map(|entry| &entry.text);
    frontier.statements.iter().chain(dominated).chain(&frontier.notes).cloned().collect()
}

/// A metric value as stored in result files.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, from = "Option<Number>")]
#[schemars(with = "Option<f64>")]
pub enum Value {
    /// A count or a number of bytes.
    Integer(i64),
    /// A number with at most six decimals.
    Decimal(f64),
    /// Too few samples, or a duration that never ended.
    Unknown,
}

impl Value {
    pub fn new(value: Option<f64>, unit: Unit) -> Value {
        let Some(value) = value.filter(|value| value.is_finite()) else { return Value::Unknown };
        let text = if unit == Unit::Risk { format!("{value:.5e}") } else { plain(value) };
        match text.parse() {
            Ok(integer) if matches!(unit, Unit::Count | Unit::Bytes) => Value::Integer(integer),
            _ => text.parse().map_or(Value::Unknown, Value::Decimal),
        }
    }

    pub fn as_f64(self) -> Option<f64> {
        match self {
            Value::Integer(integer) => Some(integer as f64),
            Value::Decimal(decimal) => Some(decimal),
            Value::Unknown => None,
        }
    }
}

impl From<Option<Number>> for Value {
    fn from(number: Option<Number>) -> Value {
        let Some(number) = number else { return Value::Unknown };
        number.as_i64().map(Value::Integer).or(number.as_f64().map(Value::Decimal)).unwrap_or(Value::Unknown)
    }
}

/// Rounds a duration or fraction to the six decimals of result files.
pub(super) fn round_to_six_decimals(value: f64) -> f64 {
    plain(value).parse().unwrap_or(value)
}

impl SingleRunSummary {
    pub fn typed_notices(&self) -> Vec<Notice> {
        self.notice_kinds.notices(&self.notices)
    }

    pub fn add_notices(&mut self, notices: impl IntoIterator<Item = Notice>) {
        self.notices.extend(self.notice_kinds.record_all(notices));
    }
}

impl SweepSummary {
    pub fn typed_notices(&self) -> Vec<Notice> {
        self.notice_kinds.notices(&self.notices)
    }

    pub fn add_notices(&mut self, notices: impl IntoIterator<Item = Notice>) {
        self.notices.extend(self.notice_kinds.record_all(notices));
    }
}
