//! The metrics that only the judge can compute, as plain data.

use std::collections::BTreeMap;

use super::cohorts::Cohort;
use super::cohorts::Cohorts;
use super::gauges::ReplicaGaugeRecorder;
use super::metrics::{LossCause, SessionGuarantee};
use super::tally::{DurationStats, Small};
use crate::cluster::config::{ClientLocation, RunConfig};
use crate::kernel::ids::GroupId;
use crate::kernel::ids::SessionId;
use crate::kernel::time::{SimTime, Span};
use std::ops::RangeInclusive;

/// With less `settle`, the last writes may still be on their way to a replica when the run ends.
pub const MIN_SETTLE: Span = Span::from_secs(1);

/// What hints and anti-entropy have not repaired after this `settle` counts as lasting.
pub const REPAIR_SETTLE_TIME: Span = Span::from_secs(600);

/// The counts of a group of clients in a window.
#[derive(Clone, Default, Debug, PartialEq, Eq)]
pub struct JudgedTally {
    /// Opportunities and violations of each session guarantee.
    pub guarantees: [[u64; 2]; SessionGuarantee::ALL.len()],
    /// Pairs of returned siblings of which one descends from the other.
    pub false_siblings: u64,
    /// Writes whose clock covers a concurrent write.
    pub false_dominance: u64,
    /// Writes that failed but took effect.
    pub phantoms: u64,
}

/// When all live replicas were equal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Converged {
    /// No write was acknowledged.
    #[default]
    Nothing,
    /// This time after the last heal or write.
    After(Span),
    /// Not before the run ended.
    Never,
}

/// How long after a fault the data were whole again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Recovery {
    /// That of the fault.
    pub step: u32,
    /// When the fault ended.
    pub from: SimTime,
    /// Until each write acknowledged before then had N durable copies; nothing if that never came about.
    pub took: Option<Span>,
}

/// The counts of a run.
#[derive(Clone, Default, Debug)]
pub struct Judged {
    groups: usize,
    /// By window, then by group.
    tallies: Vec<JudgedTally>,
    /// If a series needs the counts of its buckets.
    cohorts: Option<Box<Cohorts>>,
    by_bucket: BTreeMap<(u32, GroupId), JudgedTally>,
    /// The place of each group, if regions are counted.
    pub(super) client_locations: Vec<ClientLocation>,
    /// By window and region.
    by_region: BTreeMap<(u32, GroupId), JudgedTally>,
    pub(crate) gauges: Option<Box<ReplicaGaugeRecorder>>,
    /// The end of the warm-up. Writes that are acknowledged after the load still count, since they may be the slowest.
    pub(crate) warmup_end: SimTime,
    /// The shadowed writes of each group, by window and by bucket.
    shadowed: [BTreeMap<(u32, GroupId), u64>; 2],
    /// Those of the window `all` that are also lost in the end.
    pub(crate) shadowed_and_lost: u64,
    /// Other acknowledged writes that no node held for a time, and that a later write stands for in the end.
    pub(crate) masked_writes: u64,
    pub(crate) masked_keys: u64,
    /// About how long the judge remembered what a session had read or written of a key, if it has forgotten any.
    pub remembers_sessions_for: Option<Span>,
    /// Writes acknowledged to clients.
    pub acked: u64,
    /// Lost writes among them, by cause.
    pub lost: [u64; LossCause::ALL.len()],
    /// Further lost writes, which only a banned node holds.
    pub lost_by_ban: u64,
    /// Further lost writes, which never reach an owner.
    pub(crate) lost_stranded: u64,
    /// Acknowledged writes that are not lost only because an overwrite that had not seen them stands for them.
    pub overwritten: u64,
    /// Acknowledged writes that only crashed or paused nodes hold in the end.
    pub unreachable: u64,
    /// Initial values that no node holds in the end, and that no write has replaced; nothing if no key had one.
    pub lost_initial_values: Option<u64>,
    /// Items that merges have dropped; nothing if no client has sets or counters.
    pub lost_items: Option<u64>,
    /// Deleted items that returned.
    pub resurrected: u64,
    /// Those that the cluster as a whole had again, and not only some stale replicas.
    pub(crate) resurrected_lasting: u64,
    /// The lasting ones that one sibling lacked and another still had (Dynamo §4.4).
    pub resurrected_by_union: u64,
    /// Keys with a read that was not regular.
    pub irregular_keys: u64,
    /// Keys whose history is not linearizable, and keys on which the checker gave up; nothing if it was not asked.
    pub linearizable: Option<[u64; 2]>,
    /// Of each fault that ended, in the order of their ends.
    pub recoveries: Vec<Recovery>,
    /// For the same faults, the time until all owners could serve those writes, flushed or not.
    pub(crate) sync_recoveries: Vec<Recovery>,
    /// The keys of which an owner lacks an acknowledged write at the end, unless it may be in flight.
    pub(crate) keys_behind: u64,
    /// Whether neither hints nor anti-entropy will deliver some write that an unfinished sync waits for.
    pub(crate) is_sync_stalled: bool,
    /// When all live replicas were equal.
    pub converged: Converged,
    /// The last write or change, from which that time counts.
    pub(crate) quiet_since: SimTime,
    /// The maximum number of keys whose live replicas differ.
    pub divergent_max: u64,
    /// The mean number over the time of the window `all`.
    pub divergent_mean: f64,
    /// The number at the end.
    pub divergent_end: u64,
    /// Whether the run ended while writes or repairs could still arrive.
    pub may_still_converge: bool,
    /// Whether it ended with work in queues.
    pub has_backlog: bool,
    /// The number at the end of each bucket of the timeline, and at the end.
    pub divergent_by_bucket: Vec<u64>,
    /// Replicas that held an acknowledged write or something newer at its ack.
    pub copies_at_ack: Small,
    /// The fewest such copies of any acknowledged write or initial value at any moment, until something acknowledged replaced it.
    pub copies_min: Option<u64>,
    /// The fewest copies at the end, of writes that no acknowledged write has replaced.
    pub copies_end_min: Option<u64>,
    /// Acknowledged writes that had fewer copies than W at some moment.
    pub below_w: u64,
    /// Acknowledged writes that nothing acknowledged has replaced, and how many of them have fewer copies than N in
    /// the end.
    pub standing_and_below_n: [u64; 2],
    /// From ack until N durable copies, or else until the end of the run, in nanoseconds.
    pub vulnerability: DurationStats<9>,
    /// Those of the writes that never had them, and if there are any, those of the others.
    pub(super) unfinished_vulnerability: DurationStats<9>,
    pub(super) completed_vulnerability: Option<DurationStats<9>>,
    /// Least widening that makes each key's history atomic, in nanoseconds; nothing if it was not asked.
    pub widening: Option<DurationStats<9>>,
}

impl Judged {
    /// Counts of 0 for these windows and groups.
    pub fn new(windows: usize, groups: usize) -> Judged {
        Judged { groups, tallies: vec![JudgedTally::default(); windows * groups.max(1)], ..Judged::default() }
    }

    /// The lost writes with a cause.
    pub fn lost_by(&self, cause: LossCause) -> u64 {
        match cause {
            LossCause::Banned => self.lost_by_ban,
            LossCause::Stranded => self.lost_stranded,
            _ => self.lost[cause as usize],
        }
    }

    /// The lost writes of all causes.
    pub fn all_lost(&self) -> u64 {
        self.lost.iter().sum::<u64>() + self.lost_by_ban + self.lost_stranded
    }

    pub(crate) fn record_lost(&mut self, cause: LossCause, writes: u64) {
        match cause {
            LossCause::Banned => self.lost_by_ban += writes,
            LossCause::Stranded => self.lost_stranded += writes,
            _ => self.lost[cause as usize] += writes,
        }
    }

    pub(crate) fn enable_bucket_counts(&mut self, length: Span) {
        self.cohorts = Some(Box::new(Cohorts::new(length)));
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
        if let Some(levels) = &mut self.gauges {
            levels.record_write(now, &|totals| totals.copies_at_ack.record(copies));
        }
    }

    #[inline(always)]
    pub(crate) fn record_vulnerability(&mut self, acked_at: SimTime, until: SimTime) {
        let ns = until.since(acked_at).0;
        if acked_at >= self.warmup_end {
            self.vulnerability.record(ns);
        }
        if let Some(levels) = &mut self.gauges {
            levels.record_write(acked_at, &|totals| totals.vulnerability.completed.record(ns));
        }
    }

    /// To be called after the last [`Judged::record_vulnerability`].
    pub(crate) fn record_unfinished_vulnerability(&mut self, acked_at: SimTime, end: SimTime) {
        let ns = end.since(acked_at).0;
        if acked_at >= self.warmup_end {
            self.completed_vulnerability.get_or_insert_with(|| self.vulnerability.clone());
            self.unfinished_vulnerability.record(ns);
            self.vulnerability.record(ns);
        }
        if let Some(levels) = &mut self.gauges {
            levels.record_write(acked_at, &|totals| totals.vulnerability.unfinished.record(ns));
        }
    }

    pub(crate) fn on_due(&mut self, at: SimTime) {
        if let Some(cohorts) = &mut self.cohorts {
            cohorts.on_due(at);
        }
    }

    /// What [`Judged::each_open`] takes for the operation that is being observed: its windows, or its cohort.
    #[inline(always)]
    pub(crate) fn cohort_tag(&mut self, windows: u64, group: GroupId, session: SessionId) -> u64 {
        let Some(cohorts) = &mut self.cohorts else { return windows };
        let region = self.client_locations.get(group.index()).and_then(|place| place.region_of(session));
        cohorts.intern(windows, region.map(|region| GroupId((self.groups + region as usize) as u16)))
    }

    /// Visits the tallies of a cohort's bucket and region.
    #[inline(never)]
    fn each_of_cohort(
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

    /// The keys of a group or a region, or of all groups, in a window or bucket.
    fn range(&self, place: u32, client: Option<GroupId>) -> RangeInclusive<(u32, GroupId)> {
        (place, client.unwrap_or(GroupId(0)))..=(place, client.unwrap_or(GroupId(self.groups.saturating_sub(1) as u16)))
    }

    /// Visits the tally of a group in each window of a mask.
    pub fn each_open(&mut self, (windows, group): (u64, GroupId), mut visit: impl FnMut(&mut JudgedTally)) {
        let mut rest = windows;
        if let Some(cohort) = self.cohorts.as_ref().map(|cohorts| cohorts.get(windows)) {
            rest = cohort.0;
            self.each_of_cohort(cohort, group, &mut visit);
        }
        while rest != 0 {
            let window = rest.trailing_zeros() as usize;
            rest &= rest - 1;
            visit(&mut self.tallies[window * self.groups + group.index()]);
        }
    }

    /// Counts a shadowed write of a group in the windows of a mask. Returns whether `all` is among them.
    pub(crate) fn record_shadowed(&mut self, (windows, group): (u64, GroupId)) -> bool {
        let cohort = self.cohorts.as_ref().map(|cohorts| cohorts.get(windows));
        let windows = cohort.map_or(windows, |(windows, ..)| windows);
        let places = (0..u64::BITS).filter(|window| windows >> window & 1 == 1).map(|window| (0, window));
        for (of, place) in places.chain(cohort.map(|(_, bucket, _)| (1, bucket))) {
            for clients in [group].into_iter().chain(cohort.and_then(|(.., region)| region)) {
                *self.shadowed[of].entry((place, clients)).or_default() += 1;
            }
        }
        windows & 1 == 1
    }

    /// The shadowed writes of a group, or of all groups, in a bucket of the series, or else in a window.
    pub(super) fn shadowed_count(&self, window: u32, bucket: Option<u32>, client: Option<GroupId>) -> u64 {
        let groups = self.range(bucket.unwrap_or(window), client);
        self.shadowed[usize::from(bucket.is_some())].range(groups).map(|(_, count)| count).sum()
    }

    /// The counts of a group, or of all groups, in a window.
    pub fn tally(&self, window: u32, client: Option<GroupId>) -> JudgedTally {
        let of_window = &self.tallies[window as usize * self.groups..][..self.groups];
        if let Some(group) = client {
            return of_window.get(group.index()).or(self.by_region.get(&(window, group))).cloned().unwrap_or_default();
        }
        JudgedTally::sum(of_window.iter())
    }

    /// The counts of a group, or of all groups, in a bucket of the series.
    pub(super) fn bucket_tally(&self, bucket: u32, client: Option<GroupId>) -> JudgedTally {
        let groups = self.range(bucket, client);
        JudgedTally::sum(self.by_bucket.range(groups).map(|(_, tally)| tally))
    }
}

impl JudgedTally {
    fn sum<'a>(all: impl Iterator<Item = &'a JudgedTally>) -> JudgedTally {
        let mut sum = JudgedTally::default();
        for tally in all {
            for (mine, theirs) in sum.guarantees.iter_mut().zip(&tally.guarantees) {
                mine[0] += theirs[0];
                mine[1] += theirs[1];
            }
            sum.false_siblings += tally.false_siblings;
            sum.false_dominance += tally.false_dominance;
            sum.phantoms += tally.phantoms;
        }
        sum
    }
}
