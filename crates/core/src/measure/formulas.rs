//! Computes each metric's value for `RunMetrics` and for time series.
//!
//! The match has no wildcard, so a metric without a formula does not compile.

use std::borrow::Cow;
use std::cell::{Ref, RefCell};

use super::buckets::{RankedLatencies, SparseHistogram};
use super::checker_metrics::{CheckerMetrics, Converged, JudgedTally, Recovery};
use super::freshness_curve::bin_of;
use super::gauges::ReplicaGauges;
use super::load::NodeLoads;
use super::metric_config::MetricConfig;
use super::metrics::{
    AntiEntropyCount, AntiEntropyTotal, HintCount, LoadKind, LossCause, MessageClass, Metric, MetricOp,
};
use super::run_metrics::{MetricValue, RunMetrics, Scope};
use super::samples::WeightedValue;
use super::suspicions::SuspectCondition;
use super::tally::{DurationStats, KINDS, MULTI_GET, Tally};
use super::window::{WindowTotals, imbalanced_fraction};
use crate::cluster::outcome::{GroupActivity, MembershipChangeResult};
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::network::TrafficClass;
use crate::protocol::stats::Stats;
use crate::ring;

/// The inputs for evaluating metrics over one window or bucket, restricted to a scope.
pub(super) struct MetricContext<'a> {
    /// `None` while the run is in progress.
    pub run: Option<&'a RunMetrics>,
    pub config: &'a MetricConfig,
    /// Operations of the clients in scope.
    pub tally: &'a Tally,
    /// Operations of all clients, regardless of scope.
    pub all_clients_tally: &'a Tally,
    pub window: &'a WindowTotals,
    /// The precomputed sum over the nodes in scope, if available.
    pub stats: Option<&'a Stats>,
    /// Indexed by node.
    pub queue_waits: &'a [DurationStats<9>],
    /// A bucket's loads, indexed by kind. Window loads come from `run`.
    pub loads: &'a [NodeLoads],
    /// The series bucket that replaces the scope's window, if any.
    pub bucket: Option<u32>,
    pub scope: &'a Scope,
    pub latency_cache: &'a LatencyCache<'a>,
}

/// Caches the most recently requested latency distribution, which many metrics share.
pub(super) type LatencyCache<'a> = RefCell<Option<(MetricOp, LatencyKind, Cow<'a, DurationStats>)>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LatencyKind {
    FromIntended,
    FromSent,
    SuccessesOnly,
}

impl<'a> MetricContext<'a> {
    /// Creates a context from the data available once an interval's operations have ended.
    pub(super) fn new(
        config: &'a MetricConfig,
        tally: &'a Tally,
        window: &'a WindowTotals,
        scope: &'a Scope,
        latency_cache: &'a LatencyCache<'a>,
    ) -> MetricContext<'a> {
        MetricContext {
            run: None,
            config,
            tally,
            all_clients_tally: tally,
            window,
            stats: None,
            queue_waits: &[],
            loads: &[],
            bucket: None,
            scope,
            latency_cache,
        }
    }

    pub(super) fn run(&self) -> &'a RunMetrics {
        self.run.expect("this metric is only evaluated after the run ends")
    }

    pub(super) fn stats(&self) -> Cow<'a, Stats> {
        self.stats.map_or_else(|| Cow::Owned(self.window.stats(self.scope.nodes.as_deref())), Cow::Borrowed)
    }

    /// Returns the numerator of a rate metric, or `None` for other metrics.
    pub(super) fn rate_event_count(&self, metric: &Metric) -> Option<u64> {
        Some(match *metric {
            Metric::Rate(op) => {
                self.tally.started_and_ok(op as usize)[0] - self.tally.crossings.early_arrivals[op as usize]
            }
            Metric::Goodput(op @ (MetricOp::Get | MetricOp::Ops)) => self
                .tally
                .completed_in_window(op as usize)
                .saturating_sub(self.tally.stale_completed_in_window(op as usize)),
            Metric::Goodput(op) | Metric::Throughput(op) => self.tally.completed_in_window(op as usize),
            _ => return None,
        })
    }

    pub(super) fn rate(&self, metric: &Metric, events: u64) -> WeightedValue {
        let seconds = match metric {
            Metric::Rate(_) => {
                self.active_seconds(&self.window.clipped_to_due_time(), |activity| activity.offered_until)
            }
            _ => self.active_seconds(self.window, |activity| activity.to),
        };
        ratio(events as f64, seconds)
    }

    /// Returns the sample count behind a windowed distribution statistic, or 0 for other metrics.
    pub(super) fn sample_count(&self, metric: &Metric) -> u64 {
        let tally = self.tally;
        match metric.row() {
            Metric::CopiesAtAck(_)
            | Metric::Vulnerability(_)
            | Metric::DetectionLatency(_)
            | Metric::DetectionMistake(_) => metric
                .distribution()
                .and_then(|distribution| Some(self.distribution_samples(distribution)?.count(distribution)))
                .unwrap_or(0),
            Metric::Latency(op, _) | Metric::LatencySent(op, _) => tally.started_and_ok(op as usize)[0],
            Metric::LatencyOk(op, _) => tally.started_and_ok(op as usize)[1],
            Metric::MultiGetLatency(_) => tally.started_and_ok(MULTI_GET)[0],
            Metric::StaleVersions(_) | Metric::Siblings(_) | Metric::SiblingsBytes(_) => tally.missed.count(),
            Metric::StaleAge(_) => tally.stale_age.count(),
            Metric::ClockEntries(_) => tally.clock_entries.count(),
            Metric::Visibility(_) => tally.freshness.reads(),
            Metric::QueueWait(_) => self.stats().queue_tasks,
            _ => 0,
        }
    }

    #[expect(clippy::too_many_lines, reason = "a table with a row for each metric")]
    pub(super) fn value(&self, metric: &Metric) -> WeightedValue {
        let &MetricContext { config, tally, all_clients_tally, window, scope, .. } = self;
        let run = || self.run();
        let end = || &self.run().end;
        let detection = || self.detection();
        let seconds = window.length.as_secs();

        let reads = tally.missed.count() as f64;
        let per_op = |work: u64| {
            per_operation(work, all_clients_tally.started_and_ok(KINDS)[0], all_clients_tally.crossings.reassigned[0])
        };
        let stats = || self.stats();
        let traffic = |class: TrafficClass| window.traffic[class.index()];
        let moves = |field: fn(&MembershipChangeResult) -> u64| end().moves.iter().map(field).sum::<u64>() as f64;
        let moved = || end().nodes.iter().map(|stats| stats.moved_keys).sum::<u64>() as f64;
        match metric.row() {
            Metric::Percentile(..) => unreachable!("percentiles map to their distribution's row"),
            Metric::Count(op) => count(tally.started_and_ok(op as usize)[0]),
            Metric::Rate(_) | Metric::Goodput(_) | Metric::Throughput(_) => {
                self.rate(metric, self.rate_event_count(metric).expect("the metric is a rate"))
            }
            Metric::Success(op) => {
                let [started, ok] = tally.started_and_ok(op as usize);
                ratio(ok as f64, started as f64)
            }
            Metric::Unfinished(op) => count(tally.unfinished(op as usize)),
            Metric::Tries(op) => {
                let started = tally.started_and_ok(op as usize)[0];
                ratio((started + tally.resends.further[op as usize]) as f64, started as f64)
            }
            Metric::LevelShare(side, level) => {
                let [chosen, total] = tally.levels.count_and_total(side, level);
                ratio(chosen as f64, total as f64)
            }
            Metric::HedgesSent => count(tally.resends.hedges),
            Metric::HedgesWon => count(tally.resends.hedges_won),
            Metric::RetriesDenied => count(tally.resends.denied),
            Metric::SuccessWorst(op) => optional_number(tally.worst_session(op as usize)),
            Metric::Failures(op, reason) => {
                let kinds =
                    tally.kinds.iter().enumerate().filter(|(kind, _)| op == MetricOp::Ops || op as usize == *kind);
                // `ops` counts an update once, so exclude its parts.
                let part_failures =
                    |kind: usize| if op == MetricOp::Ops { tally.part_failures[kind][reason as usize] } else { 0 };
                count(kinds.map(|(kind, operations)| operations.failed[reason as usize] - part_failures(kind)).sum())
            }
            Metric::Latency(op, _) => {
                latency_statistic(&self.latency(op, LatencyKind::FromIntended), tally.unfinished(op as usize), metric)
            }
            Metric::LatencySent(op, _) => {
                latency_statistic(&self.latency(op, LatencyKind::FromSent), tally.unfinished(op as usize), metric)
            }
            Metric::LatencyOk(op, _) => statistic(&self.latency(op, LatencyKind::SuccessesOnly), metric, 1e-6),

            Metric::MultiGetCount => count(tally.started_and_ok(MULTI_GET)[0]),
            Metric::MultiGetSuccess => {
                let [started, ok] = tally.started_and_ok(MULTI_GET);
                ratio(ok as f64, started as f64)
            }
            Metric::MultiGetLatency(_) => {
                latency_statistic(&tally.latency(MULTI_GET, None, false), tally.unfinished(MULTI_GET), metric)
            }
            Metric::SlowerThan(class, deadline) => {
                let ok = SparseHistogram::of(&tally.latency(class.index(), Some(0), false));
                let latencies = RankedLatencies { ok: &ok, failed: self.failed_count(class) };
                ratio(latencies.count_slower_than(deadline.0) as f64, latencies.total_count() as f64)
            }
            Metric::MultiGetUnfinished => count(tally.unfinished(MULTI_GET)),
            Metric::StaleReads => value_if(reads > 0.0, count(tally.stale)),
            Metric::StaleFraction => ratio(tally.stale as f64, reads),
            Metric::StaleVersions(_) => self.lower_bound_if_truncated(metric, statistic(&tally.missed, metric, 1.0)),
            Metric::StaleAge(_) => self.lower_bound_if_truncated(metric, statistic(&tally.stale_age, metric, 1e-6)),
            Metric::FreshAt(after) => {
                let [fresh, reads] = tally.freshness.counts_at(after.0);
                let has_too_few_reads =
                    (1..metric.samples_needed()).contains(&reads) && !config.is_guaranteed_fresh(&tally.freshness);
                let hides_stale_group =
                    || self.earliest_stale_cutoff(0.99).is_some_and(|ns| after.0.0 > *bin_of(ns).end());
                if has_too_few_reads {
                    TOO_FEW_SAMPLES
                } else if reads > 0 && hides_stale_group() {
                    NOT_JUDGED
                } else {
                    ratio(fresh as f64, reads as f64)
                }
            }
            Metric::Visibility(_) => self.visibility(metric),
            Metric::WithinVersions(versions) => {
                fraction_within(tally, &|reads| Some(reads.missed.count_from(u64::from(versions.0) + 1)))
            }
            // A read misses more than K versions if its (K+1)-th oldest missed write is old enough.
            Metric::WithinVersionsAt(versions, after) => {
                fraction_within(tally, &|reads| Some(reads.missed_age.get(versions.0 as usize)?.count_from(after.0.0)))
            }
            Metric::Siblings(_) => statistic(&tally.siblings, metric, 1.0),
            Metric::SiblingsWhenFound => ratio(tally.siblings.sum() as f64, tally.siblings.count_from(1) as f64),
            Metric::SiblingsShare(versions) => {
                let [at_least, above] = [0, 1].map(|offset| tally.siblings.count_from(u64::from(versions.0) + offset));
                ratio((at_least - above) as f64, tally.siblings.count() as f64)
            }
            Metric::SiblingsBytes(_) => statistic(&tally.sibling_bytes, metric, 1.0),
            Metric::ClockEntries(_) => statistic(&tally.clock_entries, metric, 1.0),

            Metric::Efficiency(kind) => self.balance(kind, ring::efficiency),
            Metric::MaxOverMean(kind) => self.balance(kind, ring::max_over_mean),
            Metric::RequestImbalance => self.request_imbalance(LoadKind::Load).into(),
            Metric::RequestImbalanceByCapacity => self.request_imbalance(LoadKind::LoadPerCapacity).into(),
            Metric::LoadCv(kind) => self.balance(kind, ring::cv),
            Metric::LoadJain(kind) => self.balance(kind, ring::jain_index),
            Metric::LoadShare(_) if scope.nodes.is_none() => NO_DATA,
            Metric::LoadShare(kind) => {
                let (chosen, total) = self.loads(kind);
                ratio(chosen.iter().fold(0.0, |sum, load| sum + load), total)
            }
            Metric::LoadImbalanced(kind) => self.balance(kind, |loads| self.imbalanced(kind, loads)),

            Metric::ClockTruncated => {
                count(stats().clock_truncated + self.client_side_work(stats().client_clock_truncated))
            }
            Metric::Hints(kind) => count(hints(&stats(), kind)),
            Metric::HintsForWrites => count(stats().hints_created - stats().hints_by_read_repair),
            Metric::HintsByReadRepair => count(stats().hints_by_read_repair),
            Metric::StandInsFraction => stand_in_fraction(&stats()),
            Metric::PeerTimeoutReads => count(stats().reads_past_peer_timeout),
            Metric::PeerTimeoutWrites => count(stats().writes_past_peer_timeout),
            Metric::HintsReplaced => count(stats().hints_replaced),
            Metric::HintsPastWindow => count(stats().hints_past_window),
            Metric::ReadsHedged => self.fraction_of_gets(stats().hedged_reads, stats().client_hedged_reads),
            Metric::ReadsMismatched => {
                self.fraction_of_gets(stats().digest_mismatches, stats().client_digest_mismatches)
            }
            Metric::HintsHeldMax => count(self.peak(|stats| stats.hints_held, |stats| stats.hints_held_max)),
            Metric::HintsBytesMax => count(self.peak(|stats| stats.hints_bytes, |stats| stats.hints_bytes_max)),
            Metric::HintsAgeMax => {
                let age = self.final_stats().map(|stat| stat.hints_age_max).max().unwrap_or(0) as f64 / 1e6;
                let is_drained = self.final_stats().all(|stat| stat.hints_held == 0);
                value_if(age > 0.0, if is_drained { number(age) } else { MetricValue::AtLeast(age).into() })
            }
            Metric::HintsDrainTime => run().recorder.hint_drain.max_drain_time().into(),
            Metric::ReadRepairWrites => count(self.read_repairs()),
            Metric::ReadRepairToStandIns => {
                let stats = stats();
                count(stats.stand_in_repairs + self.client_side_work(stats.client_stand_in_repairs))
            }
            Metric::AntiEntropy(AntiEntropyCount::Hashes) | Metric::AntiEntropyTotal(AntiEntropyTotal::Hashes)
                if self.config.has_reconciliation_policy =>
            {
                optional_number(None)
            }
            Metric::HintsTotal(_)
            | Metric::AntiEntropyTotal(_)
            | Metric::AntiEntropyTotalBytes
            | Metric::ReadRepairTotal
            | Metric::ReadRepairTotalToStandIns => number(self.total(metric)),
            Metric::HintsFromWarmup => count(self.hints_from_warmup()),
            Metric::HintsPendingEnd => count(self.final_stats().map(|stats| stats.hints_held).sum()),
            Metric::AntiEntropyUnneeded => count(stats().exchange_unneeded),
            Metric::ReadRepairWritesPerRead => value_if(
                config.has_read_repair,
                per_operation(
                    self.read_repairs(),
                    all_clients_tally.kinds[0].ok,
                    all_clients_tally.crossings.reassigned[1],
                ),
            ),
            Metric::AntiEntropy(AntiEntropyCount::Rounds) => count(stats().exchanges),
            Metric::AntiEntropy(AntiEntropyCount::Hashes) => count(stats().hashes),
            Metric::AntiEntropy(AntiEntropyCount::Keys) => count(stats().exchange_keys),
            Metric::AntiEntropy(AntiEntropyCount::TreesRebuilt) => count(stats().trees_rebuilt),
            Metric::AntiEntropyRoundTrips => count(stats().exchange_round_trips),
            Metric::AntiEntropySkipped => count(stats().rounds_skipped),
            Metric::AntiEntropyBytes => count(traffic(TrafficClass::AntiEntropy)[1]),
            // Differing keys are transferred either way.
            Metric::AntiEntropyFullScan => count(
                (traffic(TrafficClass::AntiEntropy)[1] + stats().full_scan_bytes).saturating_sub(stats().tree_bytes),
            ),
            Metric::AntiEntropyWasted => {
                let stats = stats();
                ratio(stats.exchange_wasted as f64, stats.exchange_keys as f64)
            }
            Metric::AntiEntropyAmplification => {
                ratio(traffic(TrafficClass::AntiEntropy)[1] as f64, stats().exchange_useful_bytes as f64)
            }
            Metric::MovementKeys => count(stats().moved_keys),
            Metric::MovementScanned => count(stats().scanned_keys),
            Metric::MovementDuplicates => count(stats().duplicate_keys),
            Metric::MovementBytes => count(stats().moved_bytes),
            Metric::GossipMessages => value_if(config.has_gossip, count(traffic(TrafficClass::Gossip)[0])),
            Metric::GossipBytes => value_if(config.has_gossip, count(traffic(TrafficClass::Gossip)[1])),
            Metric::RoutingExtraHops | Metric::RoutingMisrouted if scope.client.is_some() => NOT_JUDGED,
            Metric::RoutingExtraHops => per_op(stats().forwarded),
            Metric::RoutingMisrouted => per_op(stats().misrouted),
            // Redirects are not recorded per window or client.
            Metric::RoutingRedirects if scope.window > 0 || scope.client.is_some() => NOT_JUDGED,
            Metric::RoutingRedirects => count(end().redirects),
            Metric::Messages(class) => per_op(class_traffic(window, class, 0)),
            Metric::Bytes(class) => per_op(class_traffic(window, class, 1)),
            Metric::QueueWait(_) => self.queue_wait(&stats(), metric),
            Metric::QueueLengthMax => {
                let has_queues = end().nodes.iter().any(|node| node.queue_tasks > 0);
                value_if(has_queues, count(self.peak(|stats| stats.queue_length, |stats| stats.queue_length_max)))
            }
            Metric::QueueRefused => count(stats().queue_refused),
            Metric::QueueExpired => count(stats().queue_expired),
            Metric::AdmissionWaited => count(stats().admission_waited),
            Metric::AdmissionWaitMean => ratio(stats().admission_wait as f64 / 1e3, stats().admission_dequeued as f64),
            Metric::AdmissionRefused => count(stats().admission_refused),
            Metric::AdmissionUtilization => optional_number(config.admission_utilization(window, scope)),
            Metric::StorageUtilization => optional_number(config.storage_utilization(window, scope)),
            Metric::CpuUtilization => optional_number(config.cpu_utilization(window, scope)),
            Metric::BytesAcrossRacks => per_op(stats().bytes_across_racks),
            Metric::BytesAcrossRegions => per_op(stats().bytes_across_regions),
            Metric::NetworkUtilization => {
                let busiest = window.bandwidth_busy_time.iter().max().map_or(0.0, |busy| busy.as_secs());
                value_if(!window.bandwidth_busy_time.is_empty(), ratio(busiest, seconds))
            }
            Metric::BackgroundRate => ratio(stats().background_done as f64, seconds),
            Metric::BackgroundSlices => {
                let stats = stats();
                ratio(stats.slices_granted as f64, stats.slice_samples as f64)
            }

            Metric::SpreadViolations => count(run().members().final_ownership.spread_violations),
            Metric::MinNodes => count(run().members().min_domains[0].into()),
            Metric::MinRacks => count(run().members().min_domains[1].into()),
            Metric::MinRegions => count(run().members().min_domains[2].into()),
            Metric::MovementNodesAffected => number(moves(|m| m.nodes_affected)),
            Metric::MovementCopies => number(moves(|m| m.had_to_move)),
            Metric::MovementTotalKeys => count(self.final_stats().map(|stats| stats.moved_keys).sum()),
            Metric::MovementShare => ratio(moved(), self.total_replicas()),
            Metric::MovementReassigned if end().moves.iter().any(|m| m.to.is_none()) => NO_DATA,
            Metric::MovementReassigned => ratio(moves(|m| m.had_to_move), self.total_replicas()),
            Metric::MovementRatio => ratio(moved(), moves(|m| m.had_to_move)),
            Metric::MovementTime if end().moves.iter().any(|m| m.to.is_none()) => NEVER,
            Metric::MovementTime => {
                let elapsed = end().moves.iter().filter_map(|m| m.to.map(|to| to.since(m.from).as_ms()));
                optional_number(elapsed.reduce(f64::max))
            }
            Metric::GossipConvergenceRounds | Metric::GossipConvergenceTime
                if run().has_membership_changes() && end().gossip_convergence.is_none() =>
            {
                NEVER
            }
            Metric::GossipConvergenceRounds => {
                optional_number(end().gossip_convergence.map(|(rounds, _)| rounds as f64))
            }
            Metric::GossipConvergenceTime => {
                optional_number(end().gossip_convergence.map(|(_, elapsed)| elapsed.as_ms()))
            }
            Metric::GossipAgreementMin => value_if(run().has_view_metrics(), number(self.views().agreement_min)),
            Metric::GossipAgreementEnd => value_if(run().has_view_metrics(), number(self.views().agreement)),
            Metric::GossipSplitRings => value_if(run().has_view_metrics(), count(self.views().distinct_views)),
            Metric::GossipInformed => value_if(run().has_view_metrics(), number(self.views().informed_fraction)),
            // Detection is only tracked cluster-wide.
            Metric::DetectionLatency(_)
            | Metric::DetectionMistake(_)
            | Metric::DetectionFalsePositive
            | Metric::DetectionFalseShare
            | Metric::DetectionDisagreement
                if scope.nodes.is_some() =>
            {
                NOT_JUDGED
            }
            Metric::DetectionLatency(_) => censored_statistic(detection().detection_latency.as_pair(), metric),
            Metric::DetectionMistake(_) => censored_statistic(detection().false_suspicion_duration.as_pair(), metric),
            Metric::DetectionFalsePositive => optional_number(detection().false_positive_time_fraction()),
            Metric::DetectionFalseShare => WeightedValue {
                weight: detection().suspicions[0] as f64,
                ..optional_number(detection().false_suspicion_fraction())
            },
            Metric::DetectionDisagreement => optional_number(detection().disagreement_fraction()),
            Metric::DetectionNoticed => {
                let detection = &run().recorder.detection;
                ratio(detection.detected as f64, (detection.detected + detection.missed) as f64)
            }
            Metric::SuspicionsAfterFault => count(run().recorder.suspicions.after_fault),
            Metric::SuspicionsCrashed => count(run().recorder.suspicions.count(SuspectCondition::Crashed)),
            Metric::SuspicionsPaused => count(run().recorder.suspicions.count(SuspectCondition::Paused)),
            Metric::SuspicionsCutOff => count(run().recorder.suspicions.count(SuspectCondition::Partitioned)),
            Metric::SuspicionsDegraded => count(run().recorder.suspicions.count(SuspectCondition::Degraded)),
            Metric::SuspicionsHealthy => count(run().recorder.suspicions.count(SuspectCondition::Healthy)),
            Metric::FaultsHits => {
                let faults = end().faults.iter().filter(|fault| self.includes_step(fault.step));
                optional_number(faults.map(|fault| fault.hits).reduce(|sum, hits| sum + hits).map(|hits| hits as f64))
            }
            Metric::FaultsFailures => {
                optional_number(run().recorder.fault_failures.failures_for_step(scope.step).map(|failed| failed as f64))
            }
            Metric::SyncTime | Metric::RecoveryTime | Metric::RecoveredAfter
                if end().failed_starts.iter().any(|&step| self.includes_step(step)) =>
            {
                MetricValue::Never.into()
            }
            Metric::RecoveredAfter => self.recovered_after().into(),
            Metric::FaultsUnhit => {
                let unhit = end().faults.iter().filter(|fault| fault.hits == 0).count();
                value_if(!end().faults.is_empty(), count(unhit as u64))
            }
            Metric::Marks(mark) => run().coverage.as_ref().map_or(NOT_JUDGED, |marks| count(marks.count(mark))),
            Metric::RunSample => count(run().sample()),
            Metric::RunEvents => count(end().events),
            Metric::User(_) => NOT_JUDGED,
            Metric::Nines(_) => NO_DATA,

            Metric::SessionViolations(guarantee) => self.judged(|judged| {
                let [opportunities, violations] = self.session_tally(judged).guarantees[guarantee as usize];
                value_if(opportunities > 0, count(violations))
            }),
            Metric::SessionPerMillion(guarantee) => self.judged(|judged| {
                let [opportunities, violations] = self.session_tally(judged).guarantees[guarantee as usize];
                ratio(1e6 * violations as f64, opportunities as f64)
            }),
            Metric::SiblingsFalse => self.judged(|judged| count(self.session_tally(judged).false_siblings)),
            Metric::SiblingsFalseDominance => self.judged(|judged| count(self.session_tally(judged).false_dominance)),
            Metric::PhantomWrites => self.judged(|judged| count(self.session_tally(judged).phantoms)),
            Metric::RegularViolations => self.judged(|judged| count(judged.irregular_keys)),
            Metric::LinearizableViolations => {
                self.judged(|judged| judged.linearizable.map_or(NOT_JUDGED, |[violations, _]| count(violations)))
            }
            Metric::LinearizableUndecided => {
                self.judged(|judged| judged.linearizable.map_or(NOT_JUDGED, |[_, undecided]| count(undecided)))
            }
            Metric::AtomicityWidening(_) => self.judged(|judged| match &judged.widening {
                Some(widening) => statistic(widening, metric, 1e-6),
                None => NOT_JUDGED,
            }),
            Metric::LostWrites => self.judged(|judged| value_if(judged.acked > 0, count(judged.all_lost()))),
            Metric::LostFraction => self.judged(|judged| ratio(judged.all_lost() as f64, judged.acked as f64)),
            Metric::Lost(cause) => self.lost_by(cause),
            Metric::LostByCleanup => self.lost_by(LossCause::Cleanup),
            Metric::LostNeverStored => self.lost_by(LossCause::NeverStored),
            Metric::LostByBan => self.lost_by(LossCause::Banned),
            Metric::LostStranded => self.lost_by(LossCause::Stranded),
            Metric::LostInitialValues => {
                self.judged(|judged| optional_number(judged.lost_initial_values.map(|lost| lost as f64)))
            }
            Metric::LostItems => self.judged(|judged| optional_number(judged.lost_items.map(|lost| lost as f64))),
            Metric::UnreachableWrites => self.judged(|judged| value_if(judged.acked > 0, count(judged.unreachable))),
            Metric::OverwrittenWrites => self.judged(|judged| value_if(judged.acked > 0, count(judged.overwritten))),
            Metric::ShadowedWrites => self.judged(|judged| value_if(judged.acked > 0, count(self.shadowed(judged)))),
            Metric::ShadowedFraction => self.shadowed_fraction(self.acked_writes()),
            Metric::ShadowedLost => self.judged(|judged| value_if(judged.acked > 0, count(judged.shadowed_and_lost))),
            Metric::MaskedWrites => self.judged(|judged| value_if(judged.acked > 0, count(judged.masked_writes))),
            Metric::MaskedKeys => self.judged(|judged| value_if(judged.acked > 0, count(judged.masked_keys))),
            Metric::ResurrectedItems => self.judged(|judged| count(judged.resurrected)),
            Metric::ResurrectedLasting => self.judged(|judged| count(judged.resurrected_lasting)),
            Metric::RecoveryTime => self.judged(|judged| self.longest_recovery(&judged.recoveries)),
            Metric::SyncTime => self.judged(|judged| self.longest_recovery(&judged.sync_recoveries)),
            Metric::SyncKeysBehind => {
                self.judged(|judged| value_if(!judged.sync_recoveries.is_empty(), count(judged.keys_behind)))
            }
            Metric::ConvergenceTime => self.judged(|judged| self.convergence_time(judged)),
            Metric::DivergentKeysMax => self.judged(|judged| {
                count(self.replica_gauges().map_or(judged.divergent_max, |gauges| gauges.divergent_max))
            }),
            Metric::DivergentKeysMean => self.judged(|judged| {
                let interval_mean = |gauges: &ReplicaGauges| gauges.divergent_key_ns as f64 / window.length.0 as f64;
                value_if(seconds > 0.0, number(self.replica_gauges().map_or(judged.divergent_mean, interval_mean)))
            }),
            Metric::DivergentKeysEnd => self.judged(|judged| {
                count(self.replica_gauges().map_or(judged.divergent_end, |gauges| gauges.divergent_end))
            }),
            Metric::DivergentKeysLasting => self.judged(|judged| {
                value_if(judged.divergent_end == 0 || !judged.may_still_converge, count(judged.divergent_end))
            }),
            Metric::CopiesAtAck(_) => self.judged(|judged| statistic(self.copies_at_ack(judged), metric, 1.0)),
            Metric::CopiesMin => self.judged(|judged| optional_number(judged.copies_min.map(|copies| copies as f64))),
            Metric::CopiesEndMin => {
                self.judged(|judged| optional_number(judged.copies_end_min.map(|copies| copies as f64)))
            }
            Metric::CopiesBelowW => self.judged(|judged| ratio(judged.below_w as f64, judged.acked as f64)),
            Metric::CopiesBelowNEnd => self.judged(|judged| {
                let [live_writes, below] = judged.standing_and_below_n;
                ratio(below as f64, live_writes as f64)
            }),
            Metric::Vulnerability(_) => self.judged(|judged| censored_statistic(self.vulnerability(judged), metric)),
        }
    }

    /// Returns `work` for cluster-wide scopes only: client-side coordinators belong to no node.
    fn client_side_work(&self, work: u64) -> u64 {
        if self.scope.nodes.is_none() { work } else { 0 }
    }

    fn fraction_of_gets(&self, at_nodes: u64, at_clients: u64) -> WeightedValue {
        let stats = self.stats();
        let gets = stats.gets_coordinated + self.client_side_work(stats.client_gets);
        ratio((at_nodes + self.client_side_work(at_clients)) as f64, gets as f64)
    }

    fn read_repairs(&self) -> u64 {
        let stats = self.stats();
        stats.repairs_sent + self.client_side_work(stats.client_repairs_sent)
    }

    /// Returns the largest total of key copies at any membership change. Each change moves its own copies, but their
    /// sum is divided by this total only once.
    fn total_replicas(&self) -> f64 {
        self.run().end.moves.iter().map(|change| change.copies).max().unwrap_or(0) as f64
    }

    /// Returns how long the groups in scope were active in the window. If they never were, returns the window's length,
    /// so that their rates are zero and scripted clients still have a rate.
    fn active_seconds(&self, window: &WindowTotals, end: fn(&GroupActivity) -> SimTime) -> f64 {
        let activities = &self.run().end.activities;
        let in_scope =
            activities.iter().enumerate().filter(|(group, _)| self.config.includes_group(self.scope.client, *group));
        let active = window.overlap_with(in_scope.map(|(_, activity)| activity.from..end(activity)).collect());
        // After the load ends, the last few responses would yield a rate over just a few milliseconds.
        let is_idle = self.run().end.load_ended_at.is_some_and(|end| window.opened_at() >= Some(end));
        if active > Span::ZERO && !is_idle { active } else { window.length }.as_secs()
    }

    /// Returns whether `step` is in scope, counting all iterations of the scope's step.
    fn includes_step(&self, step: u32) -> bool {
        self.scope.step.is_none_or(|first| first == self.run().recorder.first_iterations[step as usize])
    }

    /// Computes t-visibility. Without stale reads, the data only bounds it by the earliest read, unless quorums
    /// overlap.
    fn visibility(&self, metric: &Metric) -> WeightedValue {
        let freshness = &self.tally.freshness;
        if freshness.reads() == 0 {
            return NO_DATA;
        }
        if self.config.is_guaranteed_fresh(freshness) {
            return number(0.0);
        }
        let probability = metric.quantile().expect("visibility is a quantile");
        if freshness.reads() >= metric.samples_needed()
            && let Some(lower_bound) = self.earliest_stale_cutoff(probability)
            && freshness.visibility(probability) > Some(lower_bound as f64)
        {
            return MetricValue::AtLeast(lower_bound as f64 / 1e6).into();
        }
        freshness.time_until_visible(probability, metric.samples_needed()).into()
    }

    /// Returns the earliest delay beyond which a group has no reads, although the fresh fraction of its latest reads is
    /// still below `probability`. Later reads come only from other groups, and would hide this. Applies to all-client
    /// scopes only.
    fn earliest_stale_cutoff(&self, probability: f64) -> Option<u64> {
        let run = self.run?;
        if self.scope.client.is_some() || self.bucket.is_some() {
            return None;
        }
        let combined = &self.tally.freshness;
        let groups =
            if run.recorder.group_count > 1 && combined.pairs() == 0 { 0..run.recorder.group_count } else { 0..0 };
        let groups = groups.map(|group| run.tally(self.scope.window, Some(GroupId(group as u16))));
        let significant = groups.filter(|group| group.stale as f64 > (1.0 - probability) * combined.reads() as f64);
        significant.filter_map(|group| group.freshness.stale_until(probability)).min()
    }

    /// Downgrades a staleness statistic to a lower bound if it depends on reads that missed more writes than are
    /// tracked.
    fn lower_bound_if_truncated(&self, metric: &Metric, measured: WeightedValue) -> WeightedValue {
        let (MetricValue::Number(lower_bound), Some(_), Some(distribution)) =
            (measured.value, &self.tally.truncated_reads, metric.distribution())
        else {
            return measured;
        };
        let exact =
            metric.quantile().and_then(|q| Some(self.distribution_samples(distribution)?.quantile(distribution, q)));
        let exact = exact.filter(|value| value.is_finite());
        WeightedValue { value: exact.map_or(MetricValue::AtLeast(lower_bound), MetricValue::Number), ..measured }
    }

    /// Each write restarts the time until replicas agree, so under load that time alone would hide a slow recovery.
    fn convergence_time(&self, judged: &CheckerMetrics) -> WeightedValue {
        let after_last_change = match judged.converged {
            Converged::Nothing => return NO_DATA,
            Converged::After(span) => MetricValue::Number(span.as_ms()),
            Converged::Never => return NEVER,
        };
        let after_faults = match (self.value(&Metric::SyncTime).value, judged.share_agreed_after) {
            (MetricValue::Never, Some(span)) => MetricValue::Number(span.as_ms()),
            (MetricValue::Number(sync), Some(span)) => MetricValue::Number(sync.min(span.as_ms())),
            (sync, _) => sync,
        };
        longer(after_last_change, after_faults).into()
    }

    fn longest_recovery(&self, recoveries: &[Recovery]) -> WeightedValue {
        let in_scope = recoveries.iter().filter(|recovery| self.includes_step(recovery.step));
        in_scope.map(|recovery| recovery_time(*recovery)).reduce(longer).map_or(NO_DATA, WeightedValue::from)
    }

    /// Returns the longest recovery time. An incomplete membership change counts as unrecovered.
    fn recovered_after(&self) -> MetricValue {
        let end = &self.run().end;
        let recoveries = end.recoveries.iter().filter(|recovery| self.includes_step(recovery.step));
        let durations = recoveries.map(|recovery| {
            recovery.to.map_or(MetricValue::Never, |to| MetricValue::Number(to.since(recovery.from).as_ms()))
        });
        let moving = end.moves.iter().filter(|change| self.includes_step(change.step) && change.to.is_none());
        durations.chain(moving.map(|_| MetricValue::Never)).reduce(longer).unwrap_or(MetricValue::NothingToMeasure)
    }

    fn latency(&self, op: MetricOp, kind: LatencyKind) -> Ref<'a, DurationStats> {
        let is_cached = matches!(&*self.latency_cache.borrow(), Some((o, k, _)) if (*o, *k) == (op, kind));
        if !is_cached {
            let outcome = if kind == LatencyKind::SuccessesOnly { Some(0) } else { None };
            let from_sent = kind == LatencyKind::FromSent;
            let latency = self.tally.latency(op as usize, outcome, from_sent);
            self.latency_cache.replace(Some((op, kind, latency)));
        }
        Ref::map(self.latency_cache.borrow(), |last| &*last.as_ref().expect("the cache was just filled").2)
    }

    fn lost_by(&self, cause: LossCause) -> WeightedValue {
        self.judged(|judged| value_if(judged.acked > 0, count(judged.lost_by(cause))))
    }

    /// Evaluates a metric that needs the consistency checker, or returns `NOT_JUDGED` if its results are unavailable.
    fn judged(&self, value: impl FnOnce(&'a CheckerMetrics) -> WeightedValue) -> WeightedValue {
        self.run()
            .judged()
            .filter(|judged| !self.run().is_region_scope(self.scope.client) || !judged.client_locations.is_empty())
            .map_or(NOT_JUDGED, value)
    }

    fn shadowed(&self, judged: &CheckerMetrics) -> u64 {
        judged.shadowed_count(self.scope.window, self.bucket, self.scope.client)
    }

    pub(super) fn acked_writes(&self) -> u64 {
        [MetricOp::Put, MetricOp::Delete].iter().map(|op| self.tally.started_and_ok(*op as usize)[1]).sum()
    }

    pub(super) fn shadowed_fraction(&self, acked: u64) -> WeightedValue {
        self.judged(|judged| ratio(self.shadowed(judged) as f64, acked as f64))
    }

    fn session_tally(&self, judged: &CheckerMetrics) -> JudgedTally {
        let Scope { window, client, .. } = *self.scope;
        self.bucket.map_or_else(|| judged.tally(window, client), |bucket| judged.bucket_tally(bucket, client))
    }

    /// Returns the loads of the nodes in scope, and the total over all nodes.
    fn loads(&self, kind: LoadKind) -> (Vec<f64>, f64) {
        let by_kind = || match self.run {
            Some(run) if self.bucket.is_none() => run.window_loads(self.scope.window),
            _ => self.loads,
        };
        let gauges = if kind == LoadKind::Stored { self.cluster_gauges() } else { None };
        let (loads, total) = gauges.map_or_else(|| &by_kind()[kind as usize], |gauges| &gauges.stored_keys);
        let in_scope = match &self.scope.nodes {
            None => loads.iter().map(|(_, load)| *load).collect(),
            Some(nodes) => {
                let position = |node: &NodeId| loads.binary_search_by_key(node, |(node, _)| *node).ok();
                nodes.iter().filter_map(position).map(|index| loads[index].1).collect()
            }
        };
        (in_scope, *total)
    }

    /// Applies a balance formula to the loads of the nodes in scope.
    fn balance(&self, kind: LoadKind, formula: impl FnOnce(&[f64]) -> f64) -> WeightedValue {
        match self.loads(kind) {
            (in_scope, total) if total == 0.0 || in_scope.is_empty() => NO_DATA,
            (in_scope, _) => number(formula(&in_scope)),
        }
    }

    /// Returns the fraction of imbalanced nodes, averaged over the load windows that ended in this window.
    fn imbalanced(&self, kind: LoadKind, loads: &[f64]) -> f64 {
        let imbalances = self.window.imbalance;
        let (sum, ended) = imbalances.get(kind as usize).copied().unwrap_or_default();
        // If none ended, treat this window as a single load window.
        if ended > 0 && self.scope.nodes.is_none() {
            sum / ended as f64
        } else {
            imbalanced_fraction(loads, self.run().recorder.load_tolerance)
        }
    }

    /// Computes a queue-wait statistic. Tasks that started immediately are absent from the histogram, and count as 0.
    fn queue_wait(&self, stats: &Stats, metric: &Metric) -> WeightedValue {
        let tasks = stats.queue_tasks;
        let waits = || self.queue_waits_in_scope();
        match metric.quantile() {
            None => ratio(stats.queue_wait as f64 / 1e6, tasks as f64),
            Some(1.0) => value_if(tasks > 0, number(waits().max() as f64 / 1e6)),
            Some(_) if tasks == 0 => NO_DATA,
            Some(_) if tasks < metric.samples_needed() => TOO_FEW_SAMPLES,
            Some(q) => {
                let waits = waits();
                let rank_among_waiting = q * tasks as f64 - tasks.saturating_sub(waits.count()) as f64;
                let waited = if rank_among_waiting <= 0.0 {
                    0
                } else {
                    waits.quantile(rank_among_waiting / waits.count() as f64)
                };
                number(waited as f64 / 1e6)
            }
        }
    }
}

/// Returns node or network work per operation. The work counters cover the whole time the window was open, so they
/// include operations `reassigned` to another window.
fn per_operation(work: u64, counted: u64, reassigned: i64) -> WeightedValue {
    let value = ratio(work as f64, counted.saturating_add_signed(reassigned) as f64);
    WeightedValue { weight: if value.weight > 0.0 { counted as f64 } else { 0.0 }, ..value }
}

/// Returns the fraction of reads not `beyond` a limit. The result is unknown if a read may exceed the limit through
/// writes that are no longer tracked.
fn fraction_within(tally: &Tally, beyond: &dyn Fn(&Tally) -> Option<u64>) -> WeightedValue {
    let is_known = tally.truncated_reads.as_deref().is_none_or(|truncated| beyond(truncated) == Some(truncated.stale));
    let reads = tally.missed.count();
    match beyond(tally) {
        Some(beyond) if is_known => ratio((reads - beyond) as f64, reads as f64),
        _ => NOT_JUDGED,
    }
}

fn stand_in_fraction(stats: &Stats) -> WeightedValue {
    let requests = stats.gets_coordinated + stats.puts_coordinated + stats.client_requests;
    // A request from the previous window may contact its stand-in in this one.
    let sloppy = requests.min(stats.sloppy_requests + stats.client_sloppy_requests);
    ratio(sloppy as f64, requests as f64)
}

fn class_traffic(window: &WindowTotals, class: MessageClass, column: usize) -> u64 {
    match class {
        MessageClass::All => window.traffic.iter().map(|traffic| traffic[column]).sum(),
        // The remaining classes have the same order as `TrafficClass`.
        class => window.traffic[class as usize][column],
    }
}

fn hints(stats: &Stats, kind: HintCount) -> u64 {
    match kind {
        HintCount::Created => stats.hints_created,
        HintCount::Delivered => stats.hints_delivered,
        HintCount::Expired => stats.hints_expired,
        HintCount::Dropped => stats.hints_dropped,
        HintCount::Lost => stats.hints_lost,
        HintCount::Duplicated => stats.hints_duplicated,
        HintCount::Pending => stats.hints_held,
    }
}

const NO_DATA: WeightedValue = WeightedValue { value: MetricValue::NothingToMeasure, weight: 0.0 };
const NOT_JUDGED: WeightedValue = WeightedValue { value: MetricValue::NotJudged, ..NO_DATA };
const NEVER: WeightedValue = WeightedValue { value: MetricValue::Never, ..NO_DATA };
const TOO_FEW_SAMPLES: WeightedValue = WeightedValue { value: MetricValue::TooFewSamples, ..NO_DATA };

fn number(value: f64) -> WeightedValue {
    MetricValue::Number(value).into()
}

fn count(events: u64) -> WeightedValue {
    number(events as f64)
}

fn value_if(condition: bool, value: WeightedValue) -> WeightedValue {
    if condition { value } else { NO_DATA }
}

fn optional_number(value: Option<f64>) -> WeightedValue {
    value.map_or(NO_DATA, number)
}

fn ratio(numerator: f64, denominator: f64) -> WeightedValue {
    if denominator > 0.0 { WeightedValue { weight: denominator, ..number(numerator / denominator) } } else { NO_DATA }
}

fn statistic<const B: u32>(stats: &DurationStats<B>, metric: &Metric, scale: f64) -> WeightedValue {
    if stats.count() == 0 {
        return NO_DATA;
    }
    match metric.quantile() {
        Some(1.0) => number(stats.max() as f64 * scale),
        Some(_) if stats.count() < metric.samples_needed() => TOO_FEW_SAMPLES,
        Some(q) => number(stats.quantile(q) as f64 * scale),
        None => WeightedValue { weight: stats.count() as f64, ..number(stats.mean() * scale) },
    }
}

/// Computes a latency statistic. Unfinished operations have no recorded time, so completed ones provide the lower
/// bound.
fn latency_statistic(completed: &DurationStats, unfinished: u64, metric: &Metric) -> WeightedValue {
    statistic_with_unfinished_last(completed, unfinished, metric, completed)
}

fn censored_statistic<const B: u32>([completed, unfinished]: [&DurationStats<B>; 2], metric: &Metric) -> WeightedValue {
    let mut observed = Cow::Borrowed(completed);
    if unfinished.count() > 0 {
        observed.to_mut().add(unfinished);
    }
    statistic_with_unfinished_last(completed, unfinished.count(), metric, &observed)
}

/// Computes a statistic with unfinished durations ranked last. It is exact if it falls among the completed ones;
/// otherwise `observed` gives a lower bound.
fn statistic_with_unfinished_last<const B: u32>(
    completed: &DurationStats<B>,
    unfinished: u64,
    metric: &Metric,
    observed: &DurationStats<B>,
) -> WeightedValue {
    if unfinished == 0 {
        return statistic(completed, metric, 1e-6);
    }
    let total = completed.count() + unfinished;
    let at_least = |ns: f64| WeightedValue::from(MetricValue::AtLeast(ns * 1e-6));
    match metric.quantile().map(|q| (q, q * total as f64 / completed.count() as f64)) {
        Some(_) if total < metric.samples_needed() => TOO_FEW_SAMPLES,
        Some((_, completed_quantile)) if completed_quantile <= 1.0 => {
            number(completed.quantile(completed_quantile) as f64 * 1e-6)
        }
        Some((q, _)) => at_least(if q < 1.0 { observed.quantile(q) } else { observed.max() } as f64),
        None => WeightedValue { weight: total as f64, ..at_least(observed.mean()) },
    }
}

/// Returns a recovery's duration as a metric value.
pub(super) fn recovery_time(recovery: Recovery) -> MetricValue {
    recovery.took.map_or(MetricValue::Never, |took| MetricValue::Number(took.as_ms()))
}

fn longer(left: MetricValue, right: MetricValue) -> MetricValue {
    if left.number() >= right.number() { left } else { right }
}
