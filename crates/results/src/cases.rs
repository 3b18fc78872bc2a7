//! Builds the table for a sweep over cases, such as drills. Each row reports what clients saw in the worst region.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

mod assumptions;

use std::cmp::Ordering;
use std::io;

pub use assumptions::CaseAssumptions;
use dynamo_sim_campaign::advice::{Contender, group_by_candidate};
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::RegionTimeline;
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_core::measure::{HintCount, Metric};
use dynamo_sim_core::protocol::Deletes;
use dynamo_sim_data::encoding::{computed, is_default, null_as_infinity, rounded};
use dynamo_sim_scenario::analysis::Timeline;
use dynamo_sim_scenario::spec::{Action, Select, Selector, Spec, Targets};
use dynamo_sim_scenario::{Loaded, NameTable, Setting};
use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use super::summary::round_to_six_decimals;

/// The minimum number of reads for a meaningful rate at full load. A sampled run, which simulates only some of the
/// operations, needs `MIN_SAMPLED_EVENTS` reads for a rate, and as many hints for a recovery time.
const MIN_READS: u64 = 100;
const MIN_SAMPLED_EVENTS: u64 = 1_000;

/// The results of all cases, such as drills, for one configuration.
#[doc(alias = "drill")]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CaseTable {
    /// The name of the configuration, such as `N=3 R=2 W=2`.
    pub candidate: String,
    pub rows: Vec<CaseRow>,
    pub assumptions: CaseAssumptions,
}

/// The results of one case, such as a drill. Each number is the worst over the case's regions and seeds.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CaseRow {
    pub setting: usize,
    /// The part of the case's label before the colon. For example, the cases `rack-down` and `rack-down:r2` are one
    /// drill with two targets, and both have the name `rack-down`.
    pub name: String,
    /// The node, rack or region targeted by the first fault.
    pub target: String,
    /// The duration of the first fault.
    pub lasts_s: Option<f64>,
    /// Whether the fault rolls through its nodes one at a time.
    pub in_turn: bool,
    /// The number of cases with this name.
    pub tried: usize,
    /// Whether this is the worst case with this name, by failed operations, then stale reads, then P99.
    pub worst: bool,
    pub seeds: usize,
    /// The number of real operations per simulated one. Failure and read counts are not scaled up.
    pub sample: u64,
    pub failed: u64,
    /// The failed operations summed over all regions. This and the next field exist since format 14.
    #[serde(default)]
    pub failed_in_all_regions: u64,
    /// The number of regions with clients.
    #[serde(default)]
    pub regions: usize,
    /// The fraction of operations that failed during the outage.
    #[serde(serialize_with = "rounded", deserialize_with = "null_as_infinity")]
    pub failed_fraction: f64,
    #[serde(deserialize_with = "null_as_infinity")]
    pub outage_s: f64,
    /// Stale reads during the fault; null with too few reads.
    pub stale_during: Option<StaleReads>,
    /// Stale reads between the end of the fault and recovery.
    pub stale_in_recovery: Option<StaleReads>,
    /// Stale reads since the start of the fault, summed over all regions and seeds.
    pub stale_total: u64,
    /// The stale reads that missed only writes from clients in other regions.
    pub stale_remote: u64,
    /// The P99 of successful reads in the worst phase; null in a sampled run. The next field covers writes.
    pub read_p99_ms: Option<f64>,
    pub write_p99_ms: Option<f64>,
    pub moved_bytes: Option<f64>,
    /// `movement.time`, if all membership changes completed before the run ended.
    pub movement_ms: Option<f64>,
    pub still_moving: bool,
    /// `recovered.after`, if the cluster had recovered when the run ended.
    pub recovered_ms: Option<f64>,
    pub not_recovered: bool,
    /// Whether a sampled run has too few hints to measure the recovery time accurately.
    pub recovered_is_rough: bool,
    /// How long the load continued after the last fault or recovery began. Null unless the scenario keeps the load
    /// running until the cluster has recovered.
    pub waited_s: Option<f64>,
    /// The number of keys whose replicas still differ at the end.
    pub divergent_keys: u64,
    /// Whether hints or anti-entropy might still have repaired these keys. Since format 14.
    #[serde(default, skip_serializing_if = "is_default")]
    pub may_converge: bool,
    pub lost_writes: u64,
    /// The writes that got no hint because the target node's hint window had expired.
    pub unhinted_writes: u64,
    /// How long tombstones are kept; null without unhinted writes, or if they are kept forever.
    pub tombstones_last_s: Option<f64>,
    /// The time left for a repair once the node returns. If it is 0, deleted data can reappear.
    pub repair_within_s: Option<f64>,
}

/// The stale reads among a region's successful reads.
#[derive(Clone, Copy, PartialEq, Debug, Deserialize, JsonSchema)]
#[non_exhaustive]
#[schemars(transform = computed("fraction", "number", "`stale` divided by `reads`."))]
pub struct StaleReads {
    pub stale: u64,
    pub reads: u64,
}

/// Writes the fields, and the computed `fraction`.
impl Serialize for StaleReads {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_struct("StaleReads", 3)?;
        object.serialize_field("stale", &self.stale)?;
        object.serialize_field("reads", &self.reads)?;
        object.serialize_field("fraction", &self.fraction())?;
        object.end()
    }
}

impl StaleReads {
    /// Returns the fraction of reads that were stale.
    pub fn fraction(&self) -> f64 {
        self.stale as f64 / self.reads as f64
    }
}

/// Builds one table per candidate configuration, or none if the scenario has no cases.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn build_tables(
    loaded: &Loaded,
    contenders: &[Contender],
    aggregate: &Aggregate,
) -> io::Result<Vec<CaseTable>> {
    let mut tables = Vec::new();
    if !loaded.base.has_cases() {
        return Ok(tables);
    }
    for indices in group_by_candidate(contenders) {
        let settings: Vec<&Setting> = indices.iter().map(|index| &loaded.settings[*index]).collect();
        let mut rows = Vec::new();
        for setting in &settings {
            let case = contenders[setting.number as usize].case.clone().unwrap_or_default();
            rows.push(CaseRow::from_runs(setting, &case.label, aggregate)?);
        }
        mark_worst_cases(&mut rows);

        let candidate = contenders[indices[0]].case.clone().unwrap_or_default().name;
        let assumptions = CaseAssumptions::from_cases(&settings, aggregate)?;
        tables.push(CaseTable { candidate, rows, assumptions });
    }
    Ok(tables)
}

fn ns_to_secs(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// Returns the name part of a case label, which is `NAME` or `NAME:TARGET`.
pub(super) fn case_name(label: &str) -> &str {
    label.split_once(':').map_or(label, |(name, _)| name)
}

/// Returns the maximum of each metric over a setting's runs.
fn max_over_runs<const N: usize>(
    aggregate: &Aggregate,
    setting: u32,
    metrics: [Metric; N],
) -> io::Result<[Option<f64>; N]> {
    let mut maxima = [None; N];
    for run in aggregate.setting_runs(setting) {
        let row = aggregate.row(run)?;
        for (max, metric) in maxima.iter_mut().zip(&metrics) {
            *max = max.iter().copied().chain(row.number(metric)).reduce(f64::max);
        }
    }
    Ok(maxima)
}

fn mark_worst_cases(rows: &mut [CaseRow]) {
    for index in 0..rows.len() {
        let same_name = || (0..rows.len()).filter(|other| rows[*other].name == rows[index].name);
        // On a tie, take the first row.
        let worst = same_name().rev().max_by(|a, b| rows[*a].compare_harm(&rows[*b]));
        rows[index].tried = same_name().count();
        rows[index].worst = worst == Some(index);
    }
}

impl CaseRow {
    /// Returns the fraction of stale reads that missed only writes from clients in other regions.
    pub fn remote_fraction(&self) -> f64 {
        self.stale_remote as f64 / self.stale_total.max(1) as f64
    }

    fn from_runs(setting: &Setting, label: &str, aggregate: &Aggregate) -> io::Result<CaseRow> {
        let spec = &setting.spec;
        let step_index = spec.script.iter().position(|step| step.action.disturbs());
        let first_fault = step_index.map(|step_index| &spec.script[step_index]);
        let mut row = CaseRow {
            setting: setting.number as usize,
            name: case_name(label).into(),
            target: first_fault.and_then(|step| describe_target(&step.action)).unwrap_or_default(),
            lasts_s: step_index
                .and_then(|index| Timeline::new(spec, &NameTable::of(spec)).max_duration(index))
                .map(|length| length.as_secs()),
            in_turn: first_fault.is_some_and(|step| step.in_turn.is_some()),
            sample: 1,
            ..CaseRow::default()
        };
        for run in aggregate.setting_runs(setting.number) {
            let run_row = aggregate.row(run)?;
            row.seeds += 1;
            row.sample = row.sample.max(run_row.sample_factor());
            row.may_converge |=
                run_row.number(&Metric::DivergentKeysEnd) > run_row.number(&Metric::DivergentKeysLasting);
            if let Some(timeline) = &run_row.course {
                row.add_timeline(timeline);
            }
        }

        let metrics = [
            Metric::MovementBytes,
            Metric::MovementTime,
            Metric::RecoveredAfter,
            Metric::Hints(HintCount::Created),
            Metric::DivergentKeysEnd,
            Metric::LostWrites,
            Metric::HintsPastWindow,
        ];
        let [bytes, movement, recovered, hints, divergent, lost, unhinted] =
            max_over_runs(aggregate, setting.number, metrics)?;
        let [hints, divergent, lost, unhinted] =
            [hints, divergent, lost, unhinted].map(|count| count.unwrap_or(0.0) as u64);

        row.moved_bytes = bytes;
        row.movement_ms = movement.filter(|ms| ms.is_finite()).map(round_to_six_decimals);
        row.still_moving = movement == Some(f64::INFINITY);
        row.recovered_ms = recovered.filter(|ms| ms.is_finite()).map(round_to_six_decimals);
        row.not_recovered = recovered == Some(f64::INFINITY);
        row.recovered_is_rough |= row.sample > 1 && hints < MIN_SAMPLED_EVENTS * row.sample;
        if spec.after_recovery.is_none() {
            row.waited_s = None;
        }
        row.divergent_keys = divergent;
        row.lost_writes = lost;
        row.add_repair_deadline(spec, unhinted);
        Ok(row)
    }

    /// Adds one run's timeline to the row.
    fn add_timeline(&mut self, timeline: &RegionTimeline) {
        self.recovered_is_rough |=
            timeline.typed_notices().iter().any(|notice| notice.kind == NoticeKind::RoughRecovery);
        let outage = timeline.outage();

        let failed = timeline.regions.iter().flat_map(|region| &region.failed).sum();
        self.failed_in_all_regions = self.failed_in_all_regions.max(failed);
        self.regions = self.regions.max(timeline.regions.len());
        if outage.failed > self.failed {
            self.failed = outage.failed;
            self.failed_fraction = outage.failure_rate;
            self.outage_s = ns_to_secs(outage.buckets.saturating_mul(timeline.bucket));
        }

        let starts = timeline.faults.iter().chain(&timeline.recoveries).map(|span| span.0);
        let first_start = starts.clone().min().unwrap_or(0);
        let last_start = starts.max().unwrap_or(0);
        self.waited_s = Some(ns_to_secs(timeline.load_ends.saturating_sub(last_start)));
        let first_bucket = (first_start / timeline.bucket.max(1)) as usize;
        for region in &timeline.regions {
            self.stale_total += region.stale.iter().skip(first_bucket).sum::<u64>();
            self.stale_remote += region.stale_remote.iter().skip(first_bucket).sum::<u64>();
        }
        self.add_phases(timeline);
    }

    /// Tracks the highest P99 and stale-read rate of any region since the start of the fault.
    fn add_phases(&mut self, timeline: &RegionTimeline) {
        let is_fault_free = timeline.faults.is_empty();
        let fault_window = if is_fault_free { "all" } else { "during" };
        let min_reads = if self.sample > 1 { MIN_SAMPLED_EVENTS } else { MIN_READS };
        for phase in timeline.windows() {
            if !is_fault_free && ["all", "before"].contains(&phase.window.as_str()) {
                continue;
            }
            if phase.operations >= MIN_READS || phase.window == "during" {
                for (max, ns) in [(&mut self.read_p99_ms, phase.read_p99), (&mut self.write_p99_ms, phase.write_p99)] {
                    let Some(ns) = ns else { continue };
                    let ms = round_to_six_decimals(ns as f64 / 1e6);
                    *max = Some(max.map_or(ms, |max| max.max(ms)));
                }
            }
            let worst = match phase.window.as_str() {
                window if window == fault_window => &mut self.stale_during,
                "recovery" => &mut self.stale_in_recovery,
                _ => continue,
            };
            // Normally a region with too few reads is ignored. But if another region has enough reads for this window
            // to be shown, its rate of zero must not hide the stale reads of a region with few reads.
            let is_shown = timeline.windows().any(|other| other.window == phase.window && other.reads >= min_reads);
            let is_relevant = phase.reads >= min_reads || (is_shown && phase.stale > 0);
            let reads = StaleReads { stale: phase.stale, reads: phase.reads };
            if is_relevant && worst.is_none_or(|worst| reads.fraction() >= worst.fraction()) {
                *worst = Some(reads);
            }
        }
    }

    /// Records the number of writes that got no hint. Some may be deletes, so this also records how soon a repair must
    /// run: once their tombstones expire, the deleted data can reappear.
    fn add_repair_deadline(&mut self, spec: &Spec, unhinted: u64) {
        // If the node is replaced or leaves, the new owner receives the unhinted writes with the ranges.
        let has_new_owner = spec.script.iter().any(|step| matches!(step.action, Action::Replace(_) | Action::Leave(_)));
        if unhinted == 0 || has_new_owner {
            return;
        }
        self.unhinted_writes = unhinted;
        if let Deletes::Tombstone { keep: Some(keep), .. } = spec.cluster.deletes {
            let name_table = NameTable::of(spec);
            let timeline = Timeline::new(spec, &name_table);
            let outage = (0..spec.script.len())
                .filter_map(|index| timeline.max_duration(index))
                .max()
                .unwrap_or_default()
                .as_secs();
            self.tombstones_last_s = Some(keep.as_secs());
            self.repair_within_s = Some((keep.as_secs() - outage).max(0.0));
        }
    }
}

/// The methods of [`CaseRow`] that the root crate does not export.
pub trait CaseRowExt {
    /// Returns the failed operations of all clients. Older formats count only the worst region.
    fn total_failures(&self) -> u64;

    fn compare_harm(&self, other: &CaseRow) -> Ordering;
}

impl CaseRowExt for CaseRow {
    fn total_failures(&self) -> u64 {
        self.failed_in_all_regions.max(self.failed)
    }

    fn compare_harm(&self, other: &CaseRow) -> Ordering {
        harm_rank(self).partial_cmp(&harm_rank(other)).unwrap_or(Ordering::Equal)
    }
}

fn harm_rank(row: &CaseRow) -> (u64, f64, f64) {
    let stale = [row.stale_during, row.stale_in_recovery].map(|stale| stale.map(|stale| stale.fraction()));
    let [stale, p99] =
        [stale, [row.read_p99_ms, row.write_p99_ms]].map(|pair| pair.into_iter().flatten().fold(0.0, f64::max));
    (row.total_failures().saturating_mul(row.sample), stale, p99)
}

/// Describes the nodes, racks or regions that a fault targets.
fn describe_target(action: &Action) -> Option<String> {
    let facts = action.facts()?;
    let Selector(parts) = match action.targets() {
        Targets::Nodes(nodes) if facts.stops_nodes() || facts.slows_disk() => nodes,
        Targets::Links { between, .. } if facts.blocks_messages() => between.iter().flatten().next()?,
        Targets::Nodes(_) | Targets::Links { .. } | Targets::None => return None,
    };
    Some(match &parts[..] {
        few @ ([_] | [_, _]) => few.iter().map(target_name).collect::<Vec<_>>().join(" and "),
        many if many.iter().all(|part| matches!(part, Select::Node(_))) => pluralize(many.len(), "node"),
        many => truncated_list(many.iter().map(target_name).collect::<Vec<_>>().iter().map(String::as_str), 2),
    })
}

fn target_name(part: &Select) -> String {
    match part {
        Select::Rack(name) | Select::Region(name) => name.to_string(),
        part => part.to_string(),
    }
}
