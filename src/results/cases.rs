//! The table of a sweep over cases, such as drills. Each row reports what the clients of the worst region saw.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

mod assumptions;

pub use assumptions::CaseAssumptions;

use std::cmp::Ordering;
use std::io;

use super::summary::with_six_decimals;
use crate::campaign::advice::axes::Contender;
use crate::campaign::advice::cases::candidates;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::runs::notices::kind::NoticeKind;
use crate::campaign::runs::region_timeline::RegionTimeline;
use crate::cluster::notice::HasNotices;
use crate::encoding::record;
use crate::measure::Metric;
use crate::measure::humanize::{pluralize, truncated_list};
use crate::measure::metrics::HintCount;
use crate::protocol::config::Deletes;
use crate::scenario::effects::Timeline;
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{Action, Select, Selector, Spec};
use crate::scenario::{Loaded, Setting};

/// The minimum number of reads or hints for a meaningful share or duration, at full load and in a sample.
const READS_FEW: u64 = 100;
const SAMPLED_FEW: u64 = 1_000;

record! {
    /// The cases of one configuration, such as its drills.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct CaseTable {
        /// What the configuration is called, such as `N=3 R=2 W=2`.
        pub candidate: String,
        pub rows: Vec<CaseRow>,
        pub assumptions: CaseAssumptions,
    }
}

record! {
    /// The results of one case, such as a drill. Each number is the worst over the case's regions and seeds.
    #[derive(Clone, PartialEq, Debug, Default)]
    #[non_exhaustive]
    pub struct CaseRow {
        pub setting: usize,
        /// Its label up to a colon: the cases `rack-down` and `rack-down:r2` are one drill with two targets.
        pub name: String,
        /// The node, rack or region that its first fault hits.
        pub target: String,
        /// How long that fault lasts.
        pub lasts_s: Option<f64>,
        /// Whether the fault hits one node after the other.
        pub in_turn: bool,
        /// How many cases have this name.
        pub tried: usize,
        /// Whether it is the worst of them: by failed operations, then stale reads, then P99.
        pub worst: bool,
        pub seeds: usize,
        /// The real operations that a simulated one stands for. Failures and reads are counted as simulated.
        pub sample: u64,
        pub failed: u64,
        /// The failures of all regions together. This and the next field exist since format 14.
        pub failed_in_all_regions: u64 [Later],
        /// The regions with clients.
        pub regions: usize [Later],
        /// The share of operations that failed while the outage lasted.
        pub failed_fraction: f64 [Rounded],
        pub outage_s: f64,
        /// While the fault lasts; null with too few reads.
        pub stale_during: Option<StaleReads>,
        /// From its end until the recovery.
        pub stale_in_recovery: Option<StaleReads>,
        /// The stale reads of all regions and seeds, from the beginning of the fault on.
        pub stale_total: u64,
        /// Those that missed only writes by the clients of other regions.
        pub stale_remote: u64,
        /// Of answered operations in the worst phase; null in a sample.
        pub read_p99_ms: Option<f64>,
        pub write_p99_ms: Option<f64>,
        pub moved_bytes: Option<f64>,
        /// `movement.time`, if the changes of the members were complete when the run ended.
        pub movement_ms: Option<f64>,
        pub still_moving: bool,
        /// `recovered.after`, if the cluster had recovered when the run ended.
        pub recovered_ms: Option<f64>,
        pub not_recovered: bool,
        /// Whether a sample has too few hints to measure that time well.
        pub recovered_is_rough: bool,
        /// How long the load went on after the last fault or recovery began; null if it does not wait for recovery.
        pub waited_s: Option<f64>,
        /// The keys whose replicas still differ at the end.
        pub divergent_keys: u64,
        /// Whether hints or anti-entropy may still have mended them. Since format 14.
        pub may_converge: bool [Sparse],
        pub lost_writes: u64,
        /// The writes for a node that got no hint, because its hint window had passed.
        pub unhinted_writes: u64,
        /// With such writes: how long tombstones are kept; null if for ever.
        pub tombstones_last_s: Option<f64>,
        /// The time that is left for a repair when the node returns. With 0, deleted data can return.
        pub repair_within_s: Option<f64>,
    }
}

record! {
    /// The number of stale reads among the answered reads of a region.
    #[derive(Clone, Copy, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct StaleReads {
        pub stale: u64,
        pub reads: u64,
    }
    and {
        fraction: f64,
    }
}

impl StaleReads {
    /// The fraction of the reads that were stale.
    pub fn fraction(&self) -> f64 {
        self.stale as f64 / self.reads as f64
    }
}

/// A table for each candidate; none unless the scenario has cases.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn tables(loaded: &Loaded, contenders: &[Contender], aggregate: &Aggregate) -> io::Result<Vec<CaseTable>> {
    let mut tables = Vec::new();
    if !loaded.base.has_cases() {
        return Ok(tables);
    }
    for numbers in candidates(contenders) {
        let settings: Vec<&Setting> = numbers.iter().map(|number| &loaded.settings[*number]).collect();
        let mut rows = Vec::new();
        for setting in &settings {
            let case = contenders[setting.number as usize].case.clone().unwrap_or_default();
            rows.push(CaseRow::from_runs(setting, &case.label, aggregate)?);
        }
        mark_the_worst(&mut rows);

        let candidate = contenders[numbers[0]].case.clone().unwrap_or_default().name;
        let assumptions = CaseAssumptions::from_cases(&settings, aggregate)?;
        tables.push(CaseTable { candidate, rows, assumptions });
    }
    Ok(tables)
}

fn seconds(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// The name in the label of a case, which is `NAME` or `NAME:TARGET`.
pub(super) fn name(label: &str) -> &str {
    label.split_once(':').map_or(label, |(name, _)| name)
}

/// The greatest value of each metric in the runs of a setting.
fn greatest<const N: usize>(aggregate: &Aggregate, setting: u32, metrics: [Metric; N]) -> io::Result<[Option<f64>; N]> {
    let mut most = [None; N];
    for run in aggregate.runs_of(setting) {
        let row = aggregate.row(run)?;
        for (most, metric) in most.iter_mut().zip(&metrics) {
            *most = most.iter().copied().chain(row.number(metric)).reduce(f64::max);
        }
    }
    Ok(most)
}

fn mark_the_worst(rows: &mut [CaseRow]) {
    for at in 0..rows.len() {
        let namesakes = || (0..rows.len()).filter(|other| rows[*other].name == rows[at].name);
        // On a tie, take the first row.
        let worst = namesakes().rev().max_by(|a, b| rows[*a].compare_harm(&rows[*b]));
        rows[at].tried = namesakes().count();
        rows[at].worst = worst == Some(at);
    }
}

impl CaseRow {
    /// The share of the case's stale reads that missed only writes by the clients of other regions.
    pub fn remote_fraction(&self) -> f64 {
        self.stale_remote as f64 / self.stale_total.max(1) as f64
    }

    /// The failed operations of all clients. Earlier formats have only those of the worst region.
    pub(crate) fn failures(&self) -> u64 {
        self.failed_in_all_regions.max(self.failed)
    }

    fn from_runs(setting: &Setting, label: &str, aggregate: &Aggregate) -> io::Result<CaseRow> {
        let spec = &setting.spec;
        let number = spec.script.iter().position(|step| step.action.disturbs());
        let first = number.map(|number| &spec.script[number]);
        let mut row = CaseRow {
            setting: setting.number as usize,
            name: name(label).into(),
            target: first.and_then(|step| target(&step.action)).unwrap_or_default(),
            lasts_s: number
                .and_then(|at| Timeline::of(spec, &NameTable::of(spec)).lasts(at))
                .map(|length| length.as_secs()),
            in_turn: first.is_some_and(|step| step.in_turn.is_some()),
            sample: 1,
            ..CaseRow::default()
        };
        for run in aggregate.runs_of(setting.number) {
            let numbers = aggregate.row(run)?;
            row.seeds += 1;
            row.sample = row.sample.max(numbers.sample());
            row.may_converge |=
                numbers.number(&Metric::DivergentKeysEnd) > numbers.number(&Metric::DivergentKeysLasting);
            if let Some(timeline) = &numbers.course {
                row.add(timeline);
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
            greatest(aggregate, setting.number, metrics)?;
        let [hints, divergent, lost, unhinted] =
            [hints, divergent, lost, unhinted].map(|count| count.unwrap_or(0.0) as u64);

        row.moved_bytes = bytes;
        row.movement_ms = movement.filter(|ms| ms.is_finite()).map(with_six_decimals);
        row.still_moving = movement == Some(f64::INFINITY);
        row.recovered_ms = recovered.filter(|ms| ms.is_finite()).map(with_six_decimals);
        row.not_recovered = recovered == Some(f64::INFINITY);
        row.recovered_is_rough |= row.sample > 1 && hints < SAMPLED_FEW * row.sample;
        if spec.after_recovery.is_none() {
            row.waited_s = None;
        }
        row.divergent_keys = divergent;
        row.lost_writes = lost;
        row.add_repair(spec, unhinted);
        Ok(row)
    }

    /// Adds one run's timeline to the row.
    fn add(&mut self, timeline: &RegionTimeline) {
        self.recovered_is_rough |=
            timeline.typed_notices().iter().any(|notice| notice.kind == NoticeKind::RoughRecovery);
        let outage = timeline.outage();

        let failed = timeline.regions.iter().flat_map(|region| &region.failed).sum();
        self.failed_in_all_regions = self.failed_in_all_regions.max(failed);
        self.regions = self.regions.max(timeline.regions.len());
        if outage.failed > self.failed {
            self.failed = outage.failed;
            self.failed_fraction = outage.share;
            self.outage_s = seconds(outage.buckets.saturating_mul(timeline.bucket));
        }

        let starts = timeline.faults.iter().chain(&timeline.recoveries).map(|span| span.0);
        let first_start = starts.clone().min().unwrap_or(0);
        let last_start = starts.max().unwrap_or(0);
        self.waited_s = Some(seconds(timeline.load_ends.saturating_sub(last_start)));
        let first_bucket = (first_start / timeline.bucket.max(1)) as usize;
        for region in &timeline.regions {
            self.stale_total += region.stale.iter().skip(first_bucket).sum::<u64>();
            self.stale_remote += region.stale_remote.iter().skip(first_bucket).sum::<u64>();
        }
        self.add_phases(timeline);
    }

    /// Keeps the highest P99 and the stalest reads of any region from the fault on.
    fn add_phases(&mut self, timeline: &RegionTimeline) {
        let is_fault_free = timeline.faults.is_empty();
        let fault_window = if is_fault_free { "all" } else { "during" };
        let few = if self.sample > 1 { SAMPLED_FEW } else { READS_FEW };
        for phase in timeline.windows() {
            if !is_fault_free && ["all", "before"].contains(&phase.window.as_str()) {
                continue;
            }
            if phase.operations >= READS_FEW || phase.window == "during" {
                for (most, ns) in [(&mut self.read_p99_ms, phase.read_p99), (&mut self.write_p99_ms, phase.write_p99)] {
                    let Some(ns) = ns else { continue };
                    let ms = with_six_decimals(ns as f64 / 1e6);
                    *most = Some(most.map_or(ms, |most| most.max(ms)));
                }
            }
            let worst = match phase.window.as_str() {
                window if window == fault_window => &mut self.stale_during,
                "recovery" => &mut self.stale_in_recovery,
                _ => continue,
            };
            // A busy region without stale reads must not hide those of a quiet one.
            let is_shown = timeline.windows().any(|other| other.window == phase.window && other.reads >= few);
            let counts = phase.reads >= few || (is_shown && phase.stale > 0);
            let reads = StaleReads { stale: phase.stale, reads: phase.reads };
            if counts && worst.is_none_or(|worst| reads.fraction() >= worst.fraction()) {
                *worst = Some(reads);
            }
        }
    }

    /// Records the writes that got no hint, and how soon a repair must run for no delete among them to be undone.
    fn add_repair(&mut self, spec: &Spec, unhinted: u64) {
        // If the node is replaced or leaves, the new owner receives the unhinted writes with the ranges.
        let is_succeeded = spec.script.iter().any(|step| matches!(step.action, Action::Replace(_) | Action::Leave(_)));
        if unhinted == 0 || is_succeeded {
            return;
        }
        self.unhinted_writes = unhinted;
        if let Deletes::Tombstone { keep: Some(keep), .. } = spec.cluster.deletes {
            let name_table = NameTable::of(spec);
            let timeline = Timeline::of(spec, &name_table);
            let outage = (0..spec.script.len()).filter_map(|at| timeline.lasts(at)).max().unwrap_or_default().as_secs();
            self.tombstones_last_s = Some(keep.as_secs());
            self.repair_within_s = Some((keep.as_secs() - outage).max(0.0));
        }
    }

    pub(crate) fn compare_harm(&self, other: &CaseRow) -> Ordering {
        harm_rank(self).partial_cmp(&harm_rank(other)).unwrap_or(Ordering::Equal)
    }
}

fn harm_rank(row: &CaseRow) -> (u64, f64, f64) {
    let stale = [row.stale_during, row.stale_in_recovery].map(|stale| stale.map(|stale| stale.fraction()));
    let [stale, p99] =
        [stale, [row.read_p99_ms, row.write_p99_ms]].map(|two| two.into_iter().flatten().fold(0.0, f64::max));
    (row.failures().saturating_mul(row.sample), stale, p99)
}

/// Names the nodes, racks or regions that a fault hits.
fn target(action: &Action) -> Option<String> {
    let Selector(parts) = match action {
        Action::Crash(crash) => &crash.nodes,
        Action::Pause(pause) => &pause.nodes,
        Action::Slow(slow) => &slow.nodes,
        Action::Cut(cut) => cut.between.iter().flatten().next()?,
        Action::Get(_)
        | Action::Put(_)
        | Action::Delete(_)
        | Action::Update(_)
        | Action::Inspect(_)
        | Action::Restart(_)
        | Action::Wipe(_)
        | Action::DiskError(_)
        | Action::Skew(_)
        | Action::Link(_)
        | Action::Join(_)
        | Action::Leave(_)
        | Action::Replace(_)
        | Action::Run(_)
        | Action::Cleanup(_)
        | Action::Repair(_)
        | Action::Replicate(_)
        | Action::Load(_) => return None,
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
