//! The formula of each metric. The match has no wildcard: a metric that nobody computes does not compile.

use std::borrow::Cow;
use std::cell::{Ref, RefCell};

use super::gauges::ReplicaGauges;
use super::judged::{Converged, Judged, JudgedTally, Recovery};
use super::load::NodeLoads;
use super::measured::{Measured, MetricValue, Scope};
use super::metric_config::MetricConfig;
use super::metrics::{AntiEntropyCount, HintCount, LoadKind, LossCause, MessageClass, Metric, MetricOp};
use super::samples::WeightedValue;
use super::suspicions::SuspectCondition;
use super::tally::{DurationStats, KINDS, MULTI_GET, Tally};
use super::window::{WindowTotals, imbalanced_fraction};
use crate::cluster::outcome::{GroupActivity, MoveResult};
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::network::TrafficClass;
use crate::protocol::stats::Stats;
use crate::ring;

/// A window or a bucket of a run, seen through a scope.
pub(super) struct MetricContext<'a> {
    /// `None` while the run goes on.
    pub run: Option<&'a Measured>,
    pub setup: &'a MetricConfig,
    /// The operations of the clients in scope, and those of all clients.
    pub tally: &'a Tally,
    pub all_clients_tally: &'a Tally,
    pub window: &'a WindowTotals,
    /// The sum over the nodes in scope, if it is known already.
    pub stats: Option<&'a Stats>,
    /// By node.
    pub queue_waits: &'a [DurationStats<9>],
    /// Those of a bucket, by kind. The run has those of its windows.
    pub loads: &'a [NodeLoads],
    /// The bucket of a series that stands in the place of the scope's window.
    pub bucket: Option<u32>,
    pub scope: &'a Scope,
    pub latency_cache: &'a LatencyCache<'a>,
}

/// The latencies that were asked for last: many metrics are about the same.
pub(super) type LatencyCache<'a> = RefCell<Option<(MetricOp, LatencyKind, Cow<'a, DurationStats>)>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LatencyKind {
    FromIntended,
    FromSent,
    SuccessesOnly,
}

impl<'a> MetricContext<'a> {
    /// With what is known as soon as the operations of an interval have ended.
    pub fn new(
        setup: &'a MetricConfig,
        tally: &'a Tally,
        window: &'a WindowTotals,
        scope: &'a Scope,
        latencies: &'a LatencyCache<'a>,
    ) -> MetricContext<'a> {
        MetricContext {
            run: None,
            setup,
            tally,
            all_clients_tally: tally,
            window,
            stats: None,
            queue_waits: &[],
            loads: &[],
            bucket: None,
            scope,
            latency_cache: latencies,
        }
    }

    pub fn run(&self) -> &'a Measured {
        self.run.expect("a metric that needs the end of the run is not asked for before it")
    }

    pub fn stats(&self) -> Cow<'a, Stats> {
        self.stats.map_or_else(|| Cow::Owned(self.window.stats(self.scope.nodes.as_deref())), Cow::Borrowed)
    }

    /// The operations that a rate counts; `None` for other metrics.
    pub fn rate_event_count(&self, metric: &Metric) -> Option<u64> {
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

    pub fn rate(&self, metric: &Metric, events: u64) -> WeightedValue {
        let seconds = match metric {
            Metric::Rate(_) => {
                self.active_seconds(&self.window.clipped_to_due_time(), |activity| activity.offered_until)
            }
            _ => self.active_seconds(self.window, |activity| activity.to),
        };
        ratio(events as f64, seconds)
    }

    /// The size of the distribution, if the metric is one of its statistics and has windows; otherwise 0.
    pub fn sample_count(&self, metric: &Metric) -> u64 {
        let tally = self.tally;
        match metric.row() {
            Metric::CopiesAtAck(_)
            | Metric::Vulnerability(_)
            | Metric::DetectionLatency(_)
            | Metric::DetectionMistake(_) => {
                metric.distribution().and_then(|of| Some(self.distribution_samples(of)?.count(of))).unwrap_or(0)
            }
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
    pub fn value(&self, metric: &Metric) -> WeightedValue {
        let &MetricContext { setup, tally, all_clients_tally: all, window, scope, .. } = self;
        let run = || self.run();
        let end = || &self.run().end;
        let detection = || self.detection();
        let seconds = window.length.as_secs();

        let reads = tally.missed.count() as f64;
        let per_op = |work: u64| per_operation(work, all.started_and_ok(KINDS)[0], all.crossings.reassigned[0]);
        let stats = || self.stats();
        let traffic = |class: TrafficClass| window.traffic[class.index()];
        let moves = |number: fn(&MoveResult) -> u64| end().moves.iter().map(number).sum::<u64>() as f64;
        let moved = || end().nodes.iter().map(|stats| stats.moved_keys).sum::<u64>() as f64;
        match metric.row() {
            Metric::Percentile(..) => unreachable!("it has the row of its distribution"),
            Metric::Count(op) => count(tally.started_and_ok(op as usize)[0]),
            Metric::Rate(_) | Metric::Goodput(_) | Metric::Throughput(_) => {
                self.rate(metric, self.rate_event_count(metric).expect("it is a rate"))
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
                let [chosen, all] = tally.levels.count_and_total(side, level);
                ratio(chosen as f64, all as f64)
            }
            Metric::HedgesSent => count(tally.resends.hedges),
            Metric::HedgesWon => count(tally.resends.hedges_won),
            Metric::RetriesDenied => count(tally.resends.denied),
            Metric::SuccessWorst(op) => option(tally.worst_session(op as usize)),
            Metric::Failures(op, reason) => {
                let kinds =
                    tally.kinds.iter().enumerate().filter(|(kind, _)| op == MetricOp::Ops || op as usize == *kind);
                // The parts of an update are inside it, so `ops` has them once.
                let inside =
                    |kind: usize| if op == MetricOp::Ops { tally.part_failures[kind][reason as usize] } else { 0 };
                count(kinds.map(|(kind, all)| all.failed[reason as usize] - inside(kind)).sum())
            }
            Metric::Latency(op, _) => {
                of_latencies(&self.latency(op, LatencyKind::FromIntended), tally.unfinished(op as usize), metric)
            }
            Metric::LatencySent(op, _) => {
                of_latencies(&self.latency(op, LatencyKind::FromSent), tally.unfinished(op as usize), metric)
            }
            Metric::LatencyOk(op, _) => of_spread(&self.latency(op, LatencyKind::SuccessesOnly), metric, 1e-6),

            Metric::MultiGetCount => count(tally.started_and_ok(MULTI_GET)[0]),
            Metric::MultiGetSuccess => {
                let [started, ok] = tally.started_and_ok(MULTI_GET);
                ratio(ok as f64, started as f64)
            }
            Metric::MultiGetLatency(_) => {
                of_latencies(&tally.latency(MULTI_GET, None, false), tally.unfinished(MULTI_GET), metric)
            }
            Metric::MultiGetUnfinished => count(tally.unfinished(MULTI_GET)),
            Metric::StaleReads => when(reads > 0.0, count(tally.stale)),
            Metric::StaleFraction => ratio(tally.stale as f64, reads),
            Metric::StaleVersions(_) => self.unless_cut(metric, of_spread(&tally.missed, metric, 1.0)),
            Metric::StaleAge(_) => self.unless_cut(metric, of_spread(&tally.stale_age, metric, 1e-6)),
            Metric::FreshAt(after) => {
                let [fresh, reads] = tally.freshness.around(after.0);
                let is_short =
                    (1..metric.samples_needed()).contains(&reads) && !setup.is_guaranteed_fresh(&tally.freshness);
                // An estimate takes reads from a little before its time, too.
                let is_hiding =
                    || self.last_seen_stale(0.99).is_some_and(|ns| after.0.0 as f64 > (1.2 * ns).max(ns + 5e4));
                if is_short {
                    TOO_FEW
                } else if reads > 0 && is_hiding() {
                    NOT_JUDGED
                } else {
                    ratio(fresh as f64, reads as f64)
                }
            }
            Metric::Visibility(_) => self.visibility(metric),
            Metric::WithinVersions(versions) => {
                share_within(tally, &|reads| Some(reads.missed.count_from(u64::from(versions.0) + 1)))
            }
            // The read misses more than K if the one after the K oldest had been acknowledged long enough.
            Metric::WithinVersionsAt(versions, after) => {
                share_within(tally, &|reads| Some(reads.missed_age.get(versions.0 as usize)?.count_from(after.0.0)))
            }
            Metric::Siblings(_) => of_spread(&tally.siblings, metric, 1.0),
            Metric::SiblingsWhenFound => ratio(tally.siblings.sum() as f64, tally.siblings.count_from(1) as f64),
            Metric::SiblingsShare(versions) => {
                let [these, more] = [0, 1].map(|more| tally.siblings.count_from(u64::from(versions.0) + more));
                ratio((these - more) as f64, tally.siblings.count() as f64)
            }
            Metric::SiblingsBytes(_) => of_spread(&tally.sibling_bytes, metric, 1.0),
            Metric::ClockEntries(_) => of_spread(&tally.clock_entries, metric, 1.0),

            Metric::Efficiency(kind) => self.balance(kind, ring::efficiency),
            Metric::MaxOverMean(kind) => self.balance(kind, ring::max_over_mean),
            Metric::RequestImbalance => self.request_imbalance(LoadKind::Load).into(),
            Metric::RequestImbalanceByCapacity => self.request_imbalance(LoadKind::LoadPerCapacity).into(),
            Metric::LoadCv(kind) => self.balance(kind, ring::cv),
            Metric::LoadJain(kind) => self.balance(kind, ring::jain_index),
            Metric::LoadShare(_) if scope.nodes.is_none() => NOTHING,
            Metric::LoadShare(kind) => {
                let (chosen, total) = self.loads(kind);
                ratio(chosen.iter().fold(0.0, |sum, load| sum + load), total)
            }
            Metric::LoadImbalanced(kind) => self.balance(kind, |loads| self.imbalanced(kind, loads)),

            Metric::ClockTruncated => {
                count(stats().clock_truncated + self.within_clients(stats().client_clock_truncated))
            }
            Metric::Hints(what) => count(hints(&stats(), what)),
            Metric::HintsForWrites => count(stats().hints_created - stats().hints_by_read_repair),
            Metric::HintsByReadRepair => count(stats().hints_by_read_repair),
            Metric::StandInsFraction => stand_in_share(&stats()),
            Metric::PeerTimeoutReads => count(stats().reads_past_peer_timeout),
            Metric::PeerTimeoutWrites => count(stats().writes_past_peer_timeout),
            Metric::HintsReplaced => count(stats().hints_replaced),
            Metric::HintsPastWindow => count(stats().hints_past_window),
            Metric::ReadsHedged => ratio(stats().hedged_reads as f64, stats().gets_coordinated as f64),
            Metric::ReadsMismatched => ratio(stats().digest_mismatches as f64, stats().gets_coordinated as f64),
            Metric::HintsHeldMax => count(self.peak(|stats| stats.hints_held, |stats| stats.hints_held_max)),
            Metric::HintsBytesMax => count(self.peak(|stats| stats.hints_bytes, |stats| stats.hints_bytes_max)),
            Metric::HintsAgeMax => {
                let age = self.final_stats().map(|stat| stat.hints_age_max).max().unwrap_or(0) as f64 / 1e6;
                let is_over = self.final_stats().all(|stat| stat.hints_held == 0);
                when(age > 0.0, if is_over { number(age) } else { MetricValue::AtLeast(age).into() })
            }
            Metric::HintsDrainTime => run().recorder.hint_drain.max_drain_time().into(),
            Metric::ReadRepairWrites => count(self.read_repairs()),
            Metric::ReadRepairToStandIns => {
                let stats = stats();
                count(stats.stand_in_repairs + self.within_clients(stats.client_stand_in_repairs))
            }
            Metric::HintsTotal(_)
            | Metric::AntiEntropyTotal(_)
            | Metric::AntiEntropyTotalBytes
            | Metric::ReadRepairTotal
            | Metric::ReadRepairTotalToStandIns => number(self.total(metric)),
            Metric::HintsFromWarmup => count(self.hints_from_warmup()),
            Metric::HintsPendingEnd => count(self.final_stats().map(|stats| stats.hints_held).sum()),
            Metric::AntiEntropyUnneeded => count(stats().exchange_unneeded),
            Metric::ReadRepairWritesPerRead => when(
                setup.has_read_repair,
                per_operation(self.read_repairs(), all.kinds[0].ok, all.crossings.reassigned[1]),
            ),
            Metric::AntiEntropy(AntiEntropyCount::Rounds) => count(stats().exchanges),
            Metric::AntiEntropy(AntiEntropyCount::Hashes) => count(stats().hashes),
            Metric::AntiEntropy(AntiEntropyCount::Keys) => count(stats().exchange_keys),
            Metric::AntiEntropy(AntiEntropyCount::TreesRebuilt) => count(stats().trees_rebuilt),
            Metric::AntiEntropySkipped => count(stats().rounds_skipped),
            Metric::AntiEntropyBytes => count(traffic(TrafficClass::AntiEntropy)[1]),
            // The keys that differ travel in any case.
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
            Metric::GossipMessages => when(setup.has_gossip, count(traffic(TrafficClass::Gossip)[0])),
            Metric::GossipBytes => when(setup.has_gossip, count(traffic(TrafficClass::Gossip)[1])),
            Metric::RoutingExtraHops | Metric::RoutingMisrouted if scope.client.is_some() => NOT_JUDGED,
            Metric::RoutingExtraHops => per_op(stats().forwarded),
            Metric::RoutingMisrouted => per_op(stats().misrouted),
            // Clients do not say when they asked anew, and which.
            Metric::RoutingRedirects if scope.window > 0 || scope.client.is_some() => NOT_JUDGED,
            Metric::RoutingRedirects => count(end().redirects),
            Metric::Messages(class) => per_op(per_class(window, class, 0)),
            Metric::Bytes(class) => per_op(per_class(window, class, 1)),
            Metric::QueueWait(_) => self.queue_wait(&stats(), metric),
            Metric::QueueLengthMax => {
                let has_queues = end().nodes.iter().any(|node| node.queue_tasks > 0);
                when(has_queues, count(self.peak(|stats| stats.queue_length, |stats| stats.queue_length_max)))
            }
            Metric::QueueRefused => count(stats().queue_refused),
            Metric::QueueExpired => count(stats().queue_expired),
            Metric::AdmissionWaited => count(stats().admission_waited),
            Metric::AdmissionWaitMean => ratio(stats().admission_wait as f64 / 1e3, stats().admission_dequeued as f64),
            Metric::AdmissionRefused => count(stats().admission_refused),
            Metric::AdmissionUtilization => option(setup.admission_utilization(window, scope)),
            Metric::StorageUtilization => option(setup.storage_utilization(window, scope)),
            Metric::CpuUtilization => option(setup.cpu_utilization(window, scope)),
            Metric::BytesAcrossRacks => per_op(stats().bytes_across_racks),
            Metric::BytesAcrossRegions => per_op(stats().bytes_across_regions),
            Metric::NetworkUtilization => {
                let busiest = window.link_busy_time.iter().max().map_or(0.0, |busy| busy.as_secs());
                when(!window.link_busy_time.is_empty(), ratio(busiest, seconds))
            }
            Metric::BackgroundRate => ratio(stats().background_done as f64, seconds),
            Metric::BackgroundSlices => {
                let stats = stats();
                ratio(stats.slices_granted as f64, stats.slice_samples as f64)
            }

            Metric::SpreadViolations => count(run().members().final_ownership.spread_violations),
            Metric::MovementNodesAffected => number(moves(|m| m.nodes_affected)),
            Metric::MovementCopies => number(moves(|m| m.had_to_move)),
            Metric::MovementTotalKeys => count(self.final_stats().map(|stats| stats.moved_keys).sum()),
            Metric::MovementShare => ratio(moved(), self.all_copies()),
            Metric::MovementReassigned if end().moves.iter().any(|m| m.to.is_none()) => NOTHING,
            Metric::MovementReassigned => ratio(moves(|m| m.had_to_move), self.all_copies()),
            Metric::MovementRatio => ratio(moved(), moves(|m| m.had_to_move)),
            Metric::MovementTime if end().moves.iter().any(|m| m.to.is_none()) => NEVER,
            Metric::MovementTime => {
                let took = end().moves.iter().filter_map(|m| m.to.map(|to| to.since(m.from).as_ms()));
                option(took.reduce(f64::max))
            }
            Metric::GossipConvergenceRounds | Metric::GossipConvergenceTime
                if run().has_membership_changes() && end().gossip_convergence.is_none() =>
            {
                NEVER
            }
            Metric::GossipConvergenceRounds => option(end().gossip_convergence.map(|(rounds, _)| rounds as f64)),
            Metric::GossipConvergenceTime => option(end().gossip_convergence.map(|(_, took)| took.as_ms())),
            Metric::GossipAgreementMin => when(run().has_view_metrics(), number(self.views().agreement_min)),
            Metric::GossipAgreementEnd => when(run().has_view_metrics(), number(self.views().agreement)),
            Metric::GossipSplitRings => when(run().has_view_metrics(), count(self.views().distinct_views)),
            Metric::GossipInformed => when(run().has_view_metrics(), number(self.views().informed_fraction)),
            // What was detected is known of all nodes together.
            Metric::DetectionLatency(_)
            | Metric::DetectionMistake(_)
            | Metric::DetectionFalsePositive
            | Metric::DetectionFalseShare
            | Metric::DetectionDisagreement
                if scope.nodes.is_some() =>
            {
                NOT_JUDGED
            }
            Metric::DetectionLatency(_) => of_times(detection().detection_latency.as_pair(), metric),
            Metric::DetectionMistake(_) => of_times(detection().false_suspicion_duration.as_pair(), metric),
            Metric::DetectionFalsePositive => option(detection().false_positive_time_fraction()),
            Metric::DetectionFalseShare => WeightedValue {
                weight: detection().suspicions[0] as f64,
                ..option(detection().false_suspicion_fraction())
            },
            Metric::DetectionDisagreement => option(detection().disagreement_fraction()),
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
                let faults = end().faults.iter().filter(|fault| self.covers(fault.step));
                option(faults.map(|fault| fault.hits).reduce(|sum, hits| sum + hits).map(|hits| hits as f64))
            }
            Metric::FaultsFailures => {
                option(run().recorder.fault_failures.failures_for_step(scope.step).map(|failed| failed as f64))
            }
            Metric::RecoveredAfter => self.recovered_after().into(),
            Metric::FaultsUnhit => {
                let unhit = end().faults.iter().filter(|fault| fault.hits == 0).count();
                when(!end().faults.is_empty(), count(unhit as u64))
            }
            Metric::Marks(mark) => run().coverage.as_ref().map_or(NOT_JUDGED, |marks| count(marks.count(mark))),
            Metric::RunSample => count(run().sample()),
            Metric::RunEvents => count(end().events),
            Metric::Nines(_) => NOTHING,

            Metric::SessionViolations(guarantee) => self.judged(|judged| {
                let [opportunities, violations] = self.of_sessions(judged).guarantees[guarantee as usize];
                when(opportunities > 0, count(violations))
            }),
            Metric::SessionPerMillion(guarantee) => self.judged(|judged| {
                let [opportunities, violations] = self.of_sessions(judged).guarantees[guarantee as usize];
                ratio(1e6 * violations as f64, opportunities as f64)
            }),
            Metric::SiblingsFalse => self.judged(|judged| count(self.of_sessions(judged).false_siblings)),
            Metric::SiblingsFalseDominance => self.judged(|judged| count(self.of_sessions(judged).false_dominance)),
            Metric::PhantomWrites => self.judged(|judged| count(self.of_sessions(judged).phantoms)),
            Metric::RegularViolations => self.judged(|judged| count(judged.irregular_keys)),
            Metric::LinearizableViolations => {
                self.judged(|judged| judged.linearizable.map_or(NOT_JUDGED, |[violations, _]| count(violations)))
            }
            Metric::LinearizableUndecided => {
                self.judged(|judged| judged.linearizable.map_or(NOT_JUDGED, |[_, undecided]| count(undecided)))
            }
            Metric::AtomicityWidening(_) => self.judged(|judged| match &judged.widening {
                Some(widening) => of_spread(widening, metric, 1e-6),
                None => NOT_JUDGED,
            }),
            Metric::LostWrites => self.judged(|judged| when(judged.acked > 0, count(judged.all_lost()))),
            Metric::LostFraction => self.judged(|judged| ratio(judged.all_lost() as f64, judged.acked as f64)),
            Metric::Lost(cause) => self.lost_by(cause),
            Metric::LostByCleanup => self.lost_by(LossCause::Cleanup),
            Metric::LostNeverStored => self.lost_by(LossCause::NeverStored),
            Metric::LostByBan => self.lost_by(LossCause::Banned),
            Metric::LostStranded => self.lost_by(LossCause::Stranded),
            Metric::LostInitialValues => {
                self.judged(|judged| option(judged.lost_initial_values.map(|lost| lost as f64)))
            }
            Metric::LostItems => self.judged(|judged| option(judged.lost_items.map(|lost| lost as f64))),
            Metric::UnreachableWrites => self.judged(|judged| when(judged.acked > 0, count(judged.unreachable))),
            Metric::OverwrittenWrites => self.judged(|judged| when(judged.acked > 0, count(judged.overwritten))),
            Metric::ShadowedWrites => self.judged(|judged| when(judged.acked > 0, count(self.shadowed(judged)))),
            Metric::ShadowedFraction => self.shadowed_fraction(self.acked_writes()),
            Metric::ShadowedLost => self.judged(|judged| when(judged.acked > 0, count(judged.shadowed_and_lost))),
            Metric::MaskedWrites => self.judged(|judged| when(judged.acked > 0, count(judged.masked_writes))),
            Metric::MaskedKeys => self.judged(|judged| when(judged.acked > 0, count(judged.masked_keys))),
            Metric::ResurrectedItems => self.judged(|judged| count(judged.resurrected)),
            Metric::ResurrectedLasting => self.judged(|judged| count(judged.resurrected_lasting)),
            Metric::RecoveryTime => self.judged(|judged| self.longest_recovery(&judged.recoveries)),
            Metric::SyncTime => self.judged(|judged| self.longest_recovery(&judged.sync_recoveries)),
            Metric::SyncKeysBehind => {
                self.judged(|judged| when(!judged.sync_recoveries.is_empty(), count(judged.keys_behind)))
            }
            Metric::ConvergenceTime => self.judged(|judged| match judged.converged {
                Converged::Nothing => NOTHING,
                Converged::After(span) => number(span.as_ms()),
                Converged::Never => NEVER,
            }),
            Metric::DivergentKeysMax => self.judged(|judged| {
                count(self.replica_gauges().map_or(judged.divergent_max, |levels| levels.divergent_max))
            }),
            Metric::DivergentKeysMean => self.judged(|judged| {
                let of_part = |levels: &ReplicaGauges| levels.divergent_key_ns as f64 / window.length.0 as f64;
                when(seconds > 0.0, number(self.replica_gauges().map_or(judged.divergent_mean, of_part)))
            }),
            Metric::DivergentKeysEnd => self.judged(|judged| {
                count(self.replica_gauges().map_or(judged.divergent_end, |levels| levels.divergent_end))
            }),
            Metric::DivergentKeysLasting => self.judged(|judged| {
                when(judged.divergent_end == 0 || !judged.may_still_converge, count(judged.divergent_end))
            }),
            Metric::CopiesAtAck(_) => self.judged(|judged| of_spread(self.copies_at_ack(judged), metric, 1.0)),
            Metric::CopiesMin => self.judged(|judged| option(judged.copies_min.map(|copies| copies as f64))),
            Metric::CopiesEndMin => self.judged(|judged| option(judged.copies_end_min.map(|copies| copies as f64))),
            Metric::CopiesBelowW => self.judged(|judged| ratio(judged.below_w as f64, judged.acked as f64)),
            Metric::CopiesBelowNEnd => self.judged(|judged| {
                let [standing, below] = judged.standing_and_below_n;
                ratio(below as f64, standing as f64)
            }),
            Metric::Vulnerability(_) => self.judged(|judged| of_times(self.vulnerability(judged), metric)),
        }
    }

    /// The work of coordinators within clients counts for the cluster, and for none of its nodes.
    fn within_clients(&self, work: u64) -> u64 {
        if self.scope.nodes.is_none() { work } else { 0 }
    }

    fn read_repairs(&self) -> u64 {
        let stats = self.stats();
        stats.repairs_sent + self.within_clients(stats.client_repairs_sent)
    }

    /// Each change of the members moves copies of its own; all of them together are measured by all copies once.
    fn all_copies(&self) -> f64 {
        self.run().end.moves.iter().map(|change| change.copies).max().unwrap_or(0) as f64
    }

    /// How long the groups in scope were active in the window. If they never were, it is the whole window, so that
    /// their rates are zero and scripted clients have some.
    fn active_seconds(&self, window: &WindowTotals, end: fn(&GroupActivity) -> SimTime) -> f64 {
        let all = &self.run().end.activities;
        let chosen = all.iter().enumerate().filter(|(group, _)| self.setup.includes_group(self.scope.client, *group));
        let active = window.overlap_with(chosen.map(|(_, activity)| activity.from..end(activity)).collect());
        // After the load, the last few answers would give a rate of a few milliseconds.
        let is_idle = self.run().end.load_ended_at.is_some_and(|end| window.opened_at() >= Some(end));
        if active > Span::ZERO && !is_idle { active } else { window.length }.as_secs()
    }

    /// Whether a step is the one in question, or one of its turns.
    fn covers(&self, step: u32) -> bool {
        self.scope.step.is_none_or(|first| first == self.run().recorder.first_iterations[step as usize])
    }

    /// Without a stale read, reads show only that writes are visible by the time of the earliest. Overlapping quorums show more.
    fn visibility(&self, metric: &Metric) -> WeightedValue {
        let freshness = &self.tally.freshness;
        if freshness.reads() == 0 {
            return NOTHING;
        }
        if self.setup.is_guaranteed_fresh(freshness) {
            return number(0.0);
        }
        let chance = metric.quantile().expect("it is one");
        if freshness.reads() >= metric.samples_needed()
            && let Some(least) = self.last_seen_stale(chance)
            && freshness.visibility(chance) > Some(least)
        {
            return MetricValue::AtLeast(least / 1e6).into();
        }
        freshness.time_until_visible(chance, metric.samples_needed()).into()
    }

    /// For all clients together: the earliest time after which a group has no reads, although its latest ones were fresh with
    /// less than this probability. Later reads are of the other groups only, and would hide it.
    fn last_seen_stale(&self, chance: f64) -> Option<f64> {
        let run = self.run?;
        if self.scope.client.is_some() || self.bucket.is_some() {
            return None;
        }
        let whole = &self.tally.freshness;
        let groups =
            if run.recorder.group_count > 1 && whole.pairs() == 0 { 0..run.recorder.group_count } else { 0..0 };
        let groups = groups.map(|group| run.tally(self.scope.window, Some(GroupId(group as u16))));
        let weighty = groups.filter(|group| group.stale as f64 > (1.0 - chance) * whole.reads() as f64);
        weighty.filter_map(|reads| reads.freshness.stale_until(chance)).reduce(f64::min)
    }

    /// Makes a statistic of stale reads a lower bound if it depends on reads that missed more than the judge remembers.
    fn unless_cut(&self, metric: &Metric, measured: WeightedValue) -> WeightedValue {
        let (MetricValue::Number(least), Some(_), Some(of)) =
            (measured.value, &self.tally.truncated_reads, metric.distribution())
        else {
            return measured;
        };
        let known = metric.quantile().and_then(|q| Some(self.distribution_samples(of)?.quantile(of, q)));
        let known = known.filter(|value| value.is_finite());
        WeightedValue { value: known.map_or(MetricValue::AtLeast(least), MetricValue::Number), ..measured }
    }

    fn longest_recovery(&self, recoveries: &[Recovery]) -> WeightedValue {
        let in_scope = recoveries.iter().filter(|recovery| self.covers(recovery.step));
        in_scope.map(|span| recovery_time(*span)).reduce(longer).map_or(NOTHING, WeightedValue::from)
    }

    /// The longest recovery. A change of the members that is not complete has not recovered either.
    fn recovered_after(&self) -> MetricValue {
        let end = &self.run().end;
        let recoveries = end.recoveries.iter().filter(|recovery| self.covers(recovery.step));
        let took = recoveries.map(|recovery| {
            recovery.to.map_or(MetricValue::Never, |to| MetricValue::Number(to.since(recovery.from).as_ms()))
        });
        let moving = end.moves.iter().filter(|change| self.covers(change.step) && change.to.is_none());
        took.chain(moving.map(|_| MetricValue::Never)).reduce(longer).unwrap_or(MetricValue::NothingToMeasure)
    }

    fn latency(&self, op: MetricOp, kind: LatencyKind) -> Ref<'a, DurationStats> {
        let is_there = matches!(&*self.latency_cache.borrow(), Some((of, known, _)) if (*of, *known) == (op, kind));
        if !is_there {
            let outcome = if kind == LatencyKind::SuccessesOnly { Some(0) } else { None };
            let from_sent = kind == LatencyKind::FromSent;
            let latency = self.tally.latency(op as usize, outcome, from_sent);
            self.latency_cache.replace(Some((op, kind, latency)));
        }
        Ref::map(self.latency_cache.borrow(), |last| &*last.as_ref().expect("it has just been set").2)
    }

    fn lost_by(&self, cause: LossCause) -> WeightedValue {
        self.judged(|judged| when(judged.acked > 0, count(judged.lost_by(cause))))
    }

    /// What only the judge of consistency can say, if the run had one.
    fn judged(&self, value: impl FnOnce(&'a Judged) -> WeightedValue) -> WeightedValue {
        self.run()
            .judged()
            .filter(|judged| !self.run().is_region_scope(self.scope.client) || !judged.client_locations.is_empty())
            .map_or(NOT_JUDGED, value)
    }

    fn shadowed(&self, judged: &Judged) -> u64 {
        judged.shadowed_count(self.scope.window, self.bucket, self.scope.client)
    }

    pub fn acked_writes(&self) -> u64 {
        [MetricOp::Put, MetricOp::Delete].iter().map(|op| self.tally.started_and_ok(*op as usize)[1]).sum()
    }

    pub fn shadowed_fraction(&self, acked: u64) -> WeightedValue {
        self.judged(|judged| ratio(self.shadowed(judged) as f64, acked as f64))
    }

    fn of_sessions(&self, judged: &Judged) -> JudgedTally {
        let Scope { window, client, .. } = *self.scope;
        self.bucket.map_or_else(|| judged.tally(window, client), |bucket| judged.bucket_tally(bucket, client))
    }

    /// The loads of the nodes in scope, and the total of all nodes.
    fn loads(&self, kind: LoadKind) -> (Vec<f64>, f64) {
        let by_kind = || match self.run {
            Some(run) if self.bucket.is_none() => run.window_loads(self.scope.window),
            _ => self.loads,
        };
        let levels = if kind == LoadKind::Stored { self.cluster_gauges() } else { None };
        let (loads, total) = levels.map_or_else(|| &by_kind()[kind as usize], |levels| &levels.stored_keys);
        let chosen = match &self.scope.nodes {
            None => loads.iter().map(|(_, load)| *load).collect(),
            Some(nodes) => {
                let place = |node: &NodeId| loads.binary_search_by_key(node, |(node, _)| *node).ok();
                nodes.iter().filter_map(place).map(|at| loads[at].1).collect()
            }
        };
        (chosen, *total)
    }

    /// How balanced the loads of the nodes in question are.
    fn balance(&self, kind: LoadKind, formula: impl FnOnce(&[f64]) -> f64) -> WeightedValue {
        match self.loads(kind) {
            (chosen, total) if total == 0.0 || chosen.is_empty() => NOTHING,
            (chosen, _) => number(formula(&chosen)),
        }
    }

    /// The share of nodes out of balance: the mean over the windows of the balance that ended in this one.
    fn imbalanced(&self, kind: LoadKind, loads: &[f64]) -> f64 {
        let imbalances = self.window.imbalance;
        let (sum, ended) = imbalances.get(kind as usize).copied().unwrap_or_default();
        // If none ended in it, it is taken as one.
        if ended > 0 && self.scope.nodes.is_none() {
            sum / ended as f64
        } else {
            imbalanced_fraction(loads, self.run().recorder.load_tolerance)
        }
    }

    /// Tasks that began at once have waited 0 and are counted only.
    fn queue_wait(&self, stats: &Stats, metric: &Metric) -> WeightedValue {
        let tasks = stats.queue_tasks;
        let waits = || self.queue_waits_in_scope();
        match metric.quantile() {
            None => ratio(stats.queue_wait as f64 / 1e6, tasks as f64),
            Some(1.0) => when(tasks > 0, number(waits().max() as f64 / 1e6)),
            Some(_) if tasks == 0 => NOTHING,
            Some(_) if tasks < metric.samples_needed() => TOO_FEW,
            Some(q) => {
                let waits = waits();
                let above = q * tasks as f64 - tasks.saturating_sub(waits.count()) as f64;
                let waited = if above <= 0.0 { 0 } else { waits.quantile(above / waits.count() as f64) };
                number(waited as f64 / 1e6)
            }
        }
    }
}

/// The work of nodes or network for each operation. Their counters cover the time in which the window was open, and so also
/// the operations that it has `moved` to another.
fn per_operation(work: u64, counted: u64, moved: i64) -> WeightedValue {
    let value = ratio(work as f64, counted.saturating_add_signed(moved) as f64);
    WeightedValue { weight: if value.weight > 0.0 { counted as f64 } else { 0.0 }, ..value }
}

/// The share of the reads that are not `beyond` a limit. It is unknown if a read may be beyond it by writes that the judge
/// has forgotten.
fn share_within(tally: &Tally, beyond: &dyn Fn(&Tally) -> Option<u64>) -> WeightedValue {
    let is_known = tally.truncated_reads.as_deref().is_none_or(|cut| beyond(cut) == Some(cut.stale));
    let reads = tally.missed.count();
    match beyond(tally) {
        Some(beyond) if is_known => ratio((reads - beyond) as f64, reads as f64),
        _ => NOT_JUDGED,
    }
}

fn stand_in_share(stats: &Stats) -> WeightedValue {
    let requests = stats.gets_coordinated + stats.puts_coordinated + stats.client_requests;
    // A request of the window before may have asked its stand-in in this one.
    let sloppy = requests.min(stats.sloppy_requests + stats.client_sloppy_requests);
    ratio(sloppy as f64, requests as f64)
}

fn per_class(window: &WindowTotals, class: MessageClass, what: usize) -> u64 {
    match class {
        MessageClass::All => window.traffic.iter().map(|traffic| traffic[what]).sum(),
        // The others are those of the network, in its order.
        class => window.traffic[class as usize][what],
    }
}

fn hints(stats: &Stats, what: HintCount) -> u64 {
    match what {
        HintCount::Created => stats.hints_created,
        HintCount::Delivered => stats.hints_delivered,
        HintCount::Expired => stats.hints_expired,
        HintCount::Dropped => stats.hints_dropped,
        HintCount::Lost => stats.hints_lost,
        HintCount::Duplicated => stats.hints_duplicated,
        HintCount::Pending => stats.hints_held,
    }
}

const NOTHING: WeightedValue = WeightedValue { value: MetricValue::NothingToMeasure, weight: 0.0 };
const NOT_JUDGED: WeightedValue = WeightedValue { value: MetricValue::NotJudged, ..NOTHING };
const NEVER: WeightedValue = WeightedValue { value: MetricValue::Never, ..NOTHING };
const TOO_FEW: WeightedValue = WeightedValue { value: MetricValue::TooFewSamples, ..NOTHING };

fn number(value: f64) -> WeightedValue {
    MetricValue::Number(value).into()
}

fn count(events: u64) -> WeightedValue {
    number(events as f64)
}

fn when(is_so: bool, value: WeightedValue) -> WeightedValue {
    if is_so { value } else { NOTHING }
}

fn option(value: Option<f64>) -> WeightedValue {
    value.map_or(NOTHING, number)
}

fn ratio(part: f64, whole: f64) -> WeightedValue {
    if whole > 0.0 { WeightedValue { weight: whole, ..number(part / whole) } } else { NOTHING }
}

fn of_spread<const B: u32, const MOST: u64>(
    spread: &DurationStats<B, MOST>,
    metric: &Metric,
    scale: f64,
) -> WeightedValue {
    if spread.count() == 0 {
        return NOTHING;
    }
    match metric.quantile() {
        Some(1.0) => number(spread.max() as f64 * scale),
        Some(_) if spread.count() < metric.samples_needed() => TOO_FEW,
        Some(q) => number(spread.quantile(q) as f64 * scale),
        None => WeightedValue { weight: spread.count() as f64, ..number(spread.mean() * scale) },
    }
}

/// Nothing is known of how long unfinished operations have taken, so those that ended give the lower bound.
fn of_latencies(ended: &DurationStats, unfinished: u64, metric: &Metric) -> WeightedValue {
    with_unfinished_last(ended, unfinished, metric, ended)
}

fn of_times<const B: u32>([ended, unfinished]: [&DurationStats<B>; 2], metric: &Metric) -> WeightedValue {
    let mut so_far = Cow::Borrowed(ended);
    if unfinished.count() > 0 {
        so_far.to_mut().add(unfinished);
    }
    with_unfinished_last(ended, unfinished.count(), metric, &so_far)
}

/// A statistic of times in which the unfinished ones rank last. It is known if it falls among those that ended, and
/// otherwise at least that of `so_far`.
fn with_unfinished_last<const B: u32>(
    ended: &DurationStats<B>,
    unfinished: u64,
    metric: &Metric,
    so_far: &DurationStats<B>,
) -> WeightedValue {
    if unfinished == 0 {
        return of_spread(ended, metric, 1e-6);
    }
    let all = ended.count() + unfinished;
    let at_least = |ns: f64| WeightedValue::from(MetricValue::AtLeast(ns * 1e-6));
    match metric.quantile().map(|q| (q, q * all as f64 / ended.count() as f64)) {
        Some(_) if all < metric.samples_needed() => TOO_FEW,
        Some((_, among_ended)) if among_ended <= 1.0 => number(ended.quantile(among_ended) as f64 * 1e-6),
        Some((q, _)) => at_least(if q < 1.0 { so_far.quantile(q) } else { so_far.max() } as f64),
        None => WeightedValue { weight: all as f64, ..at_least(so_far.mean()) },
    }
}

/// How long a recovery took.
pub(super) fn recovery_time(recovery: Recovery) -> MetricValue {
    recovery.took.map_or(MetricValue::Never, |took| MetricValue::Number(took.as_ms()))
}

fn longer(left: MetricValue, right: MetricValue) -> MetricValue {
    if left.number() >= right.number() { left } else { right }
}
