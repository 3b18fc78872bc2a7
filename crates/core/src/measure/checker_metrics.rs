//! Consistency and durability metrics as plain data, filled in by the checker (`check::checker`).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::cohorts::{Cohort, Cohorts};
use super::gauges::ReplicaGaugeRecorder;
use super::metrics::{LossCause, SessionGuarantee};
use super::tally::{CountStats, DurationStats};
use crate::cluster::config::{ClientLocation, RunConfig};
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::time::{SimTime, Span};

/// With a shorter `settle`, the last writes may still be in flight when the run ends.
pub const MIN_SETTLE: Span = Span::from_secs(1);

/// The shortest `settle` after which divergence that hints and anti-entropy have not repaired counts as permanent.
pub const REPAIR_SETTLE_TIME: Span = Span::from_secs(600);

/// The checker's counts for one client group in one window.
#[derive(Clone, Default, Debug, PartialEq, Eq)]
pub struct JudgedTally {
    /// `[opportunities, violations]` for each session guarantee.
    pub guarantees: [[u64; 2]; SessionGuarantee::ALL.len()],
    /// Pairs of returned siblings where one descends from the other.
    pub false_siblings: u64,
    /// Writes whose clock covers a concurrent write.
    pub false_dominance: u64,
    /// Writes that failed but took effect.
    pub phantoms: u64,
}

/// When all live replicas converged.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Converged {
    /// No write was acknowledged.
    #[default]
    Nothing,
    /// This long after the last heal or write.
    After(Span),
    /// Not before the run ended.
    Never,
}

/// The time taken to restore full replication after a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Recovery {
    /// The fault's step.
    pub step: u32,
    /// When the fault ended.
    pub from: SimTime,
    /// Time until every write acknowledged before `from` had N durable replicas; `None` if that never happened.
    pub took: Option<Span>,
}

/// The checker's metrics for one run.
#[derive(Clone, Default, Debug)]
pub struct CheckerMetrics {
    groups: usize,
    /// Indexed by window, then by group.
    tallies: Vec<JudgedTally>,
    /// Present if a series needs per-bucket counts.
    cohorts: Option<Box<Cohorts>>,
    by_bucket: BTreeMap<(u32, GroupId), JudgedTally>,
    /// Each group's location; empty unless regions are counted.
    pub(super) client_locations: Vec<ClientLocation>,
    /// Keyed by window and region.
    by_region: BTreeMap<(u32, GroupId), JudgedTally>,
    pub(crate) gauges: Option<Box<ReplicaGaugeRecorder>>,
    /// `copies_at_ack` and `vulnerability` exclude writes acknowledged before this time. Writes acknowledged after the
    /// load ends still count, since they may be the slowest.
    pub(crate) warmup_end: SimTime,
    /// Shadowed writes per group: `[by window, by bucket]`.
    shadowed: [BTreeMap<(u32, GroupId), u64>; 2],
    /// Shadowed writes in the `all` window that are also ultimately lost.
    pub(crate) shadowed_and_lost: u64,
    /// Other acknowledged writes that temporarily had no replica, and that a later write ultimately supersedes.
    pub(crate) masked_writes: u64,
    pub(crate) masked_keys: u64,
    /// Roughly how long the checker retained a session's writes of a key; `None` if it forgot none.
    pub remembers_sessions_for: Option<Span>,
    /// Writes acknowledged to clients.
    pub acked: u64,
    /// Lost acknowledged writes, by cause.
    pub lost: [u64; LossCause::ALL.len()],
    /// Acknowledged writes that are not lost only because an overwrite that had not seen them superseded them.
    pub overwritten: u64,
    /// The puts and deletes that `lost` counts, if the checker was asked to list them.
    pub lost_puts: Vec<crate::kernel::ids::OpId>,
    /// Acknowledged writes held only by crashed or paused nodes at the end.
    pub unreachable: u64,
    /// Initial values that no node holds at the end and no write replaced; `None` if no key had one.
    pub lost_initial_values: Option<u64>,
    /// Items that merges dropped or lost writes had added; `None` if no client uses sets or counters.
    pub lost_items: Option<u64>,
    /// The part of `lost_items` that lost writes had added.
    pub items_of_lost_writes: u64,
    /// Whether so many nodes were down at the end that no replicas could be compared.
    pub lacks_running_owners: bool,
    /// Whether a delete, or the removal of a set item, was acknowledged.
    pub has_removals: bool,
    /// Deleted items that reappeared.
    pub resurrected: u64,
    /// Resurrected items that reappeared cluster-wide, not just on stale replicas.
    pub(crate) resurrected_lasting: u64,
    /// Lasting resurrections where one sibling lacked the item and another still had it (Dynamo §4.4).
    pub resurrected_by_union: u64,
    /// Keys with a read that violated regularity.
    pub irregular_keys: u64,
    /// Key counts, `[not linearizable, undecided]`; `None` if the check was not requested.
    pub linearizable: Option<[u64; 2]>,
    /// One entry per ended fault, sorted by end time.
    pub recoveries: Vec<Recovery>,
    /// For the same faults, the time until all owners could serve those writes, flushed or not.
    pub(crate) sync_recoveries: Vec<Recovery>,
    /// Keys for which an owner lacks an acknowledged write at the end, excluding writes possibly in flight.
    pub(crate) keys_behind: u64,
    /// Whether neither hints nor anti-entropy will deliver some write that an unfinished sync waits for.
    pub(crate) is_sync_stalled: bool,
    /// When all live replicas converged.
    pub converged: Converged,
    /// The time of the last write or change, from which convergence is measured.
    pub(crate) quiet_since: SimTime,
    /// The longest time from the end of a fault until `converged_share` of the keys agreed; `None` if all must agree.
    pub(crate) share_agreed_after: Option<Span>,
    /// The maximum number of keys whose live replicas differ.
    pub divergent_max: u64,
    /// The time-averaged number of divergent keys in the `all` window.
    pub divergent_mean: f64,
    /// The number of divergent keys at the end.
    pub divergent_end: u64,
    /// Whether the run ended while writes or repairs could still arrive.
    pub may_still_converge: bool,
    /// Whether the run ended with queued work.
    pub has_backlog: bool,
    /// Divergent keys at the end of each timeline bucket, and of the run.
    pub divergent_by_bucket: Vec<u64>,
    /// The number of replicas holding a write, or something newer, when it was acknowledged.
    pub copies_at_ack: CountStats,
    /// The lowest replica count of any acknowledged write or initial value, until an acknowledged write replaced it.
    pub copies_min: Option<u64>,
    /// The lowest final replica count among writes that no acknowledged write replaced.
    pub copies_end_min: Option<u64>,
    /// Acknowledged writes that at some point had fewer than W replicas.
    pub below_w: u64,
    /// The number of acknowledged writes that no acknowledged write replaced, and how many of those end with fewer than
    /// N replicas.
    pub standing_and_below_n: [u64; 2],
    /// Nanoseconds from acknowledgement until N durable replicas, or until the run ended.
    pub vulnerability: DurationStats<9>,
    /// The part of `vulnerability` from writes that never reached N durable replicas.
    pub(super) unfinished_vulnerability: DurationStats<9>,
    /// The remainder; `None` if no write is unfinished.
    pub(super) completed_vulnerability: Option<DurationStats<9>>,
    /// Least widening that makes each key's history atomic, in nanoseconds; nothing if it was not asked.
    pub widening: Option<DurationStats<9>>,
}

impl CheckerMetrics {
    /// Creates zeroed counts for the given numbers of windows and groups.
    pub fn new(windows: usize, groups: usize) -> CheckerMetrics {
        CheckerMetrics {
            groups,
            tallies: vec![JudgedTally::default(); windows * groups.max(1)],
            ..CheckerMetrics::default()
        }
    }

    /// Returns the number of writes lost to `cause`.
    pub(crate) fn lost_by(&self, cause: LossCause) -> u64 {
        self.lost[cause as usize]
    }

    /// Returns the total number of lost writes.
    pub(crate) fn all_lost(&self) -> u64 {
        self.lost.iter().sum()
    }

    pub(crate) fn record_lost(&mut self, cause: LossCause, writes: u64) {
        self.lost[cause as usize] += writes;
    }

    pub(crate) fn enable_bucket_counts(&mut self, bucket_length: Span) {
        self.cohorts = Some(Box::new(Cohorts::new(bucket_length)));
    }

    pub(crate) fn enable_region_counts(&mut self, config: &RunConfig) {
        self.enable_bucket_counts(config.measure.bucket);
        self.client_locations = (0..self.groups).map(|group| config.client_location(group)).collect();
    }

    #[inline(always)]
    pub(crate) fn record_copies_at_ack(&mut self, now: SimTime, copies: u64) {
        if now >= self.warmup_end {
            self.copies_at_ack.record(copies);
        }
        if let Some(gauges) = &mut self.gauges {
            gauges.record_write(now, &|totals| totals.copies_at_ack.record(copies));
        }
    }

    #[inline(always)]
    pub(crate) fn record_vulnerability(&mut self, acked_at: SimTime, until: SimTime) {
        let ns = until.since(acked_at).0;
        if acked_at >= self.warmup_end {
            self.vulnerability.record(ns);
        }
        if let Some(gauges) = &mut self.gauges {
            gauges.record_write(acked_at, &|totals| totals.vulnerability.completed.record(ns));
        }
    }

    /// Must be called after the last [`CheckerMetrics::record_vulnerability`].
    pub(crate) fn record_unfinished_vulnerability(&mut self, acked_at: SimTime, end: SimTime) {
        let ns = end.since(acked_at).0;
        if acked_at >= self.warmup_end {
            self.completed_vulnerability.get_or_insert_with(|| self.vulnerability.clone());
            self.unfinished_vulnerability.record(ns);
            self.vulnerability.record(ns);
        }
        if let Some(gauges) = &mut self.gauges {
            gauges.record_write(acked_at, &|totals| totals.vulnerability.unfinished.record(ns));
        }
    }

    pub(crate) fn on_due(&mut self, due_at: SimTime) {
        if let Some(cohorts) = &mut self.cohorts {
            cohorts.on_due(due_at);
        }
    }

    /// Returns the current operation's tag for [`CheckerMetrics::each_open`]: its window mask or cohort ID.
    #[inline(always)]
    pub(crate) fn cohort_tag(&mut self, windows: u64, group: GroupId, session: SessionId) -> u64 {
        let Some(cohorts) = &mut self.cohorts else { return windows };
        let region = self.client_locations.get(group.index()).and_then(|location| location.region_of(session));
        cohorts.intern(windows, region.map(|region| GroupId((self.groups + region as usize) as u16)))
    }

    /// Visits the tallies of a cohort's bucket and region.
    #[inline(never)]
    fn for_each_cohort_tally(
        &mut self,
        (windows, bucket, region): Cohort,
        group: GroupId,
        visit: &mut dyn FnMut(&mut JudgedTally),
    ) {
        visit(self.by_bucket.entry((bucket, group)).or_default());
        if let Some(region) = region {
            visit(self.by_bucket.entry((bucket, region)).or_default());
            for window in (0..u64::BITS).filter(|window| windows >> window & 1 == 1) {
                visit(self.by_region.entry((window, region)).or_default());
            }
        }
    }

    /// Returns the range of map keys for a group, a region or all groups in one window or bucket.
    fn key_range(&self, interval: u32, client: Option<GroupId>) -> RangeInclusive<(u32, GroupId)> {
        (interval, client.unwrap_or(GroupId(0)))
            ..=(interval, client.unwrap_or(GroupId(self.groups.saturating_sub(1) as u16)))
    }

    /// Visits the group's tally in each window of the mask.
    pub fn each_open(&mut self, (windows, group): (u64, GroupId), mut visit: impl FnMut(&mut JudgedTally)) {
        let mut remaining = windows;
        if let Some(cohort) = self.cohorts.as_ref().map(|cohorts| cohorts.get(windows)) {
            remaining = cohort.0;
            self.for_each_cohort_tally(cohort, group, &mut visit);
        }
        while remaining != 0 {
            let window = remaining.trailing_zeros() as usize;
            remaining &= remaining - 1;
            visit(&mut self.tallies[window * self.groups + group.index()]);
        }
    }

    /// Counts a group's shadowed write in each window of the mask. Returns whether these include `all`.
    pub(crate) fn record_shadowed(&mut self, (windows, group): (u64, GroupId)) -> bool {
        let cohort = self.cohorts.as_ref().map(|cohorts| cohorts.get(windows));
        let windows = cohort.map_or(windows, |(windows, ..)| windows);
        let intervals = (0..u64::BITS).filter(|window| windows >> window & 1 == 1).map(|window| (0, window));
        for (map_index, interval) in intervals.chain(cohort.map(|(_, bucket, _)| (1, bucket))) {
            for clients in [group].into_iter().chain(cohort.and_then(|(.., region)| region)) {
                *self.shadowed[map_index].entry((interval, clients)).or_default() += 1;
            }
        }
        windows & 1 == 1
    }

    /// Counts shadowed writes for one group or all groups, in `bucket` if given, otherwise in `window`.
    pub(super) fn shadowed_count(&self, window: u32, bucket: Option<u32>, client: Option<GroupId>) -> u64 {
        let groups = self.key_range(bucket.unwrap_or(window), client);
        self.shadowed[usize::from(bucket.is_some())].range(groups).map(|(_, count)| count).sum()
    }

    /// Returns a window's counts for one group or all groups.
    pub fn tally(&self, window: u32, client: Option<GroupId>) -> JudgedTally {
        let window_tallies = &self.tallies[window as usize * self.groups..][..self.groups];
        if let Some(group) = client {
            return window_tallies
                .get(group.index())
                .or(self.by_region.get(&(window, group)))
                .cloned()
                .unwrap_or_default();
        }
        JudgedTally::sum(window_tallies.iter())
    }

    /// Returns a series bucket's counts for one group or all groups.
    pub(super) fn bucket_tally(&self, bucket: u32, client: Option<GroupId>) -> JudgedTally {
        let groups = self.key_range(bucket, client);
        JudgedTally::sum(self.by_bucket.range(groups).map(|(_, tally)| tally))
    }
}

impl JudgedTally {
    fn sum<'a>(tallies: impl Iterator<Item = &'a JudgedTally>) -> JudgedTally {
        let mut sum = JudgedTally::default();
        for tally in tallies {
            for (total, addend) in sum.guarantees.iter_mut().zip(&tally.guarantees) {
                total[0] += addend[0];
                total[1] += addend[1];
            }
            sum.false_siblings += tally.false_siblings;
            sum.false_dominance += tally.false_dominance;
            sum.phantoms += tally.phantoms;
        }
        sum
    }
}
