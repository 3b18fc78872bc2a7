//! The observer that collects a run's measurements and produces [`RunMetrics`].
//!
//! It observes operations, totals, faults and infrequent node events (suspicions, hints, queued tasks). It does not
//! need per-write node events, and its memory does not grow with the number of operations.

use super::checker_metrics::CheckerMetrics;
use super::deferred_entries::{DeferredEntries, DeferredEntry};
use super::detection::DetectionTracker;
use super::fault_failures::FaultFailureTracker;
use super::freshness_trials::{FreshnessTrials, TrialOutcome};
use super::gauges::GaugeRecorder;
use super::hint_drain::HintDrainTracker;
use super::hint_refusals::{HintRefusal, HintRefusals};
use super::load::{RingOwnership, node_loads};
use super::metrics::{LoadKind, Metric};
use super::regions::RegionTimelines;
use super::run_metrics::{RunMetrics, Scope};
use super::series::SeriesRecorder;
use super::suspicions::SuspicionCounter;
use super::tally::{DurationStats, EndedOperation, KINDS, SuccessfulRead, Tally};
use super::tally_event::TallyEvent;
use super::tally_slots::{TallySlot, TallySlots};
use super::timeline::Timeline;
use super::window::{Traffic, WindowTotals, imbalanced_fraction, traffic_by_class};
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{FinishedOperation, Interest, Observation, Observer, Totals};
use crate::cluster::outcome::RunOutcome;
use crate::kernel::ids::{GroupId, NodeId, SessionId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::network::TrafficClass;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::protocol::stats::Stats;
use crate::workload::OpKind;

/// The number of operations added to the tallies at once.
const BATCH_SIZE: usize = 128;

/// The observer that collects a run's measurements.
#[derive(Clone, Debug)]
pub struct Recorder {
    /// The number of client groups, including scripted ones.
    pub(super) group_count: usize,
    pub(super) node_count: usize,
    pub(super) load_tolerance: f64,
    capacity: Vec<f64>,
    /// The nodes included in a load window even if they serve nothing.
    load_members: RingOwnership,
    /// Indexed by slot, then by window. Unless regions are measured, a slot is a group.
    pub(super) tallies: Vec<Tally>,
    /// Operations not yet in `tallies`, with their window mask and slot. Batching overlaps the histograms' cache
    /// misses.
    pending_batch: Vec<(u64, TallySlot, EndedOperation)>,
    deferred: DeferredEntries,
    pub(super) windows: Vec<WindowTotals>,
    /// The bitmask of open windows.
    open_mask: u64,
    /// Wait times of storage tasks that had to queue, indexed by window, then by node.
    pub(super) queue_waits: Vec<DurationStats<9>>,
    pub(super) timeline: Timeline,
    pub(super) detection: DetectionTracker,
    pub(super) hint_drain: HintDrainTracker,
    pub(super) suspicions: SuspicionCounter,
    pub(super) fault_failures: FaultFailureTracker,
    /// Maps each step to its first iteration, which identifies it in a [`Scope`].
    pub(super) first_iterations: Vec<u32>,
    pub(super) hint_refusals: HintRefusals,
    pub(super) gauges: Option<Box<GaugeRecorder>>,
    last_traffic: Traffic,
    last_links: Vec<Span>,
    previous_load_stats: Vec<Stats>,
    trials: Option<FreshnessTrials>,
    pub(super) regions: Option<Box<RegionTimelines>>,
    slots: Option<Box<TallySlots>>,
    series: Option<Box<SeriesRecorder>>,
    /// The final ring, if small. Rebuilding it for balance metrics would take much of a short run.
    pub(super) last_ring: Option<crate::ring::Ring>,
}

impl Recorder {
    /// Creates a recorder for one run.
    pub fn new(config: &RunConfig) -> Recorder {
        let group_count = config.groups.len() + config.scripted.len();
        let windows = config.windows.len().max(1);
        let nodes = config.node_names.len() as u32;
        Recorder {
            group_count,
            node_count: nodes as usize,
            load_tolerance: config.measure.load_tolerance,
            capacity: config.node.capacity.clone(),
            load_members: RingOwnership::from_initial_members(config),
            tallies: std::iter::repeat_with(Tally::default).take(windows * group_count).collect(),
            pending_batch: Vec::new(),
            deferred: DeferredEntries::new(config),
            windows: vec![WindowTotals::default(); windows],
            open_mask: 0,
            queue_waits: vec![DurationStats::default(); windows * nodes as usize],
            timeline: Timeline::default(),
            detection: DetectionTracker::new(nodes, &config.ring.initial_members),
            hint_drain: HintDrainTracker::new(config),
            suspicions: SuspicionCounter::new(config),
            fault_failures: FaultFailureTracker::default(),
            first_iterations: (0..config.steps.len() as u32).map(|step| config.first_turn(step)).collect(),
            hint_refusals: HintRefusals::default(),
            gauges: None,
            last_traffic: Traffic::default(),
            last_links: Vec::new(),
            previous_load_stats: Vec::new(),
            trials: FreshnessTrials::new(config),
            regions: config.by_region.then(|| Box::new(RegionTimelines::new(config))),
            slots: (config.by_region || config.region_totals).then(|| Box::new(TallySlots::new(config))),
            series: None,
            last_ring: None,
        }
    }

    /// Also records `wanted` per bucket, if the run has series. Their scopes must not name a window.
    pub fn with_series(self, config: &RunConfig, wanted: Vec<(Metric, Scope)>) -> Recorder {
        Recorder { series: SeriesRecorder::new(config, wanted, self.trials.is_some()).map(Box::new), ..self }
    }

    /// Also records these whole-run gauge metrics per window and bucket.
    pub fn with_gauges(self, wanted: &[Metric]) -> Recorder {
        let is_needed = wanted.iter().any(|metric| !metric.needs_judge());
        Recorder { gauges: is_needed.then(|| Box::new(GaugeRecorder::new(self.windows.len(), wanted))), ..self }
    }

    #[inline(never)]
    fn observe_gauges(&mut self, now: SimTime, observation: &Observation<'_>) {
        match (&mut self.gauges, observation) {
            (Some(gauges), Observation::Levels(snapshot)) => {
                gauges.record(now, snapshot, &self.detection.take_recent(now))
            }
            (Some(gauges), _) => gauges.intervals.observe(now, observation),
            (None, _) => {}
        }
    }

    /// Ends the run and returns its metrics. `judged` holds the checker's results, if any.
    pub fn finish(mut self, config: &RunConfig, end: &RunOutcome, judged: Option<CheckerMetrics>) -> RunMetrics {
        if !mutant::is(Mutant::OMITS_LAST_OPERATIONS) {
            self.flush_batch();
        }
        self.commit_deferred_until(SimTime::MAX);
        for op in &end.unfinished {
            self.for_each_session_tally(op.windows, op.group, op.session, |tally| tally.never_ended(op));
            if let Some(regions) = &mut self.regions {
                regions.record_unfinished(op);
            }
        }
        for window in &mut self.windows {
            window.on_close(end.ended_at, &end.nodes, &self.last_traffic, &self.last_links);
        }
        self.count_late_foreground_traffic(config);
        self.hint_refusals.adjust_dropped_counts(&mut self.windows, config.sample.into());
        let censored = self.detection.finish(end.ended_at);
        if let Some(gauges) = &mut self.gauges {
            gauges.record_unfinished(end.ended_at, &censored);
        }
        if let Some(trials) = self.trials.take() {
            for outcome in trials.finish() {
                self.record_trial_outcome(&outcome);
            }
        }
        if let Some(slots) = &self.slots {
            slots.aggregate(&mut self.tallies);
        }
        self.timeline.record_traffic(self.last_traffic);
        self.timeline.finish(end.ended_at, end.hints_pending);

        let series = self.series.take();
        let mut measured = RunMetrics::new(config, end, self, judged);
        measured.series = series.map_or_else(Vec::new, |series| series.finish(&measured, end));
        measured
    }

    /// Adds the requests and responses that follow `duration` to the window `all`, since their operations count there.
    /// After a warm-up, those of earlier operations already make up for them.
    fn count_late_foreground_traffic(&mut self, config: &RunConfig) {
        let windows = self.windows.len();
        let settle = config.windows.iter().position(|window| window.span == WindowSpan::Settle);
        let has_later_operations = settle.is_some_and(|settle| {
            self.tallies.iter().skip(settle).step_by(windows).any(|tally| tally.started_and_ok(KINDS)[0] > 0)
        });
        if config.warmup == SimTime::ZERO && !has_later_operations {
            let foreground = TrafficClass::Foreground.index();
            self.windows[0].traffic[foreground] = self.last_traffic[foreground];
        }
    }

    #[inline(always)]
    fn slot(&mut self, group: GroupId, session: SessionId) -> TallySlot {
        let slot = TallySlot { index: group.0.into(), region_index: None };
        self.slots.as_mut().map_or(slot, |slots| slots.get_or_insert(group, session, &mut self.tallies))
    }

    /// Visits a session's tallies in each of `windows`.
    #[inline(always)]
    fn for_each_session_tally(
        &mut self,
        windows: u64,
        group: GroupId,
        session: SessionId,
        visit: impl FnMut(&mut Tally),
    ) {
        let slot = self.slot(group, session);
        self.for_each_tally(windows, slot, visit);
    }

    #[inline]
    fn for_each_tally(
        &mut self,
        windows: u64,
        TallySlot { mut index, mut region_index }: TallySlot,
        mut visit: impl FnMut(&mut Tally),
    ) {
        loop {
            let tallies = &mut self.tallies[index as usize * self.windows.len()..];
            let mut remaining = windows;
            while remaining != 0 {
                visit(&mut tallies[remaining.trailing_zeros() as usize]);
                remaining &= remaining - 1;
            }
            let Some(region_slot) = region_index.take() else { return };
            index = region_slot.get();
        }
    }

    /// Applies an event to a session's tallies in `windows`. Events common to every operation use a faster path.
    #[inline(never)]
    fn record_event(&mut self, windows: u64, group: GroupId, session: SessionId, event: TallyEvent) {
        let slot = self.slot(group, session);
        let windows = self.defer_if_undecided(windows, (slot, session), || event);
        self.for_each_tally(windows, slot, |tally| event.apply(tally));
    }

    /// Defers the event for `before` if that is among `windows`, and returns the remaining windows.
    #[inline(always)]
    fn defer_if_undecided(
        &mut self,
        windows: u64,
        (slot, session): (TallySlot, SessionId),
        event: impl FnOnce() -> TallyEvent,
    ) -> u64 {
        if windows & self.deferred.undecided_mask == 0 {
            return windows;
        }
        self.deferred.defer(slot, session, event());
        windows & !self.deferred.undecided_mask
    }

    /// Applies the deferred events due before `until` to the `before` window.
    #[inline(never)]
    fn commit_deferred_until(&mut self, until: SimTime) {
        let mut entries = std::mem::take(&mut self.deferred.entries);
        for deferred_entry in entries.extract_if(.., |deferred_entry| deferred_entry.due_at < until) {
            self.for_each_tally(self.deferred.before_mask, deferred_entry.slot, |tally| {
                deferred_entry.entry.apply(tally)
            });
        }
        self.deferred.entries = entries;
    }

    /// Closes `before` at the first fault. Of the operations it excludes, those still in flight count in `during`.
    #[cold]
    fn on_first_fault(&mut self, now: SimTime, until: SimTime) {
        let DeferredEntries { before_mask, during_mask, .. } = self.deferred;
        for (DeferredEntry { slot, entry, .. }, is_in_flight) in self.deferred.drain_at_first_fault(now) {
            self.for_each_tally(before_mask, slot, |tally| entry.apply_crossing(tally, 1));
            self.for_each_tally(if is_in_flight { during_mask } else { 0 }, slot, |tally| {
                entry.apply(tally);
                entry.apply_crossing(tally, -1);
                if let TallyEvent::Started { kind, part } = entry {
                    tally.crossings.record_early_arrival(kind, part);
                }
            });
        }
        self.windows[before_mask.trailing_zeros() as usize].due_until =
            Some(until).filter(|until| *until < SimTime::MAX);
    }

    #[inline(never)]
    fn flush_batch(&mut self) {
        let mut pending_batch = std::mem::take(&mut self.pending_batch);
        for (windows, slot, ended) in &pending_batch {
            self.for_each_tally(*windows, *slot, |tally| tally.ended(ended));
        }
        pending_batch.clear();
        self.pending_batch = pending_batch;
    }

    fn record_trial_outcome(&mut self, outcome: &TrialOutcome) {
        let windows = self.series.as_mut().map_or(outcome.windows, |series| {
            let (windows, bucket, _) = series.cohorts.get(outcome.windows);
            series.on_trial_outcome(bucket, outcome);
            windows
        });
        let windows = self.deferred.final_windows(windows);
        self.for_each_session_tally(windows, GroupId(outcome.group as u16), outcome.session, |tally| {
            tally.freshness.record_threshold(outcome.threshold, 1)
        });
    }

    #[inline(never)]
    fn finish_trial(&mut self, finished: &FinishedOperation<'_>) {
        let Some(trials) = &mut self.trials else { return };
        let is_unpaired = trials.is_unpaired(finished);
        let outcome = trials.on_finished(finished);
        if let Some(outcome) = &outcome {
            self.record_trial_outcome(outcome);
        }
        if is_unpaired {
            self.record_event(finished.windows, finished.group, finished.session, TallyEvent::UnpairedRead);
            if let Some(series) = &mut self.series {
                series.on_unpaired_read(finished.group, finished.session);
            }
        }
    }

    fn on_finished(&mut self, finished: &FinishedOperation<'_>) {
        let kind = finished.kind as usize;
        let slot = self.slot(finished.group, finished.session);
        let ok = finished.outcome == Outcome::Ok;
        let ended = EndedOperation::from_finished(finished);
        let windows = self.defer_if_undecided(finished.windows, (slot, finished.session), || TallyEvent::Ended(ended));
        self.pending_batch.push((windows, slot, ended));
        if self.pending_batch.len() == BATCH_SIZE {
            self.flush_batch();
        }
        if kind < 2 {
            self.timeline.record_ended(kind, ok, finished.ended_at.since(finished.intended_at).0);
        }
        if !ok {
            if !finished.part {
                self.fault_failures.on_operation_failed(finished.intended_at);
            }
            if let Some(next) = finished.never_tried {
                self.record_skipped_part(finished, EndedOperation { kind: next, ..ended });
            }
            return;
        }
        if finished.windows != self.open_mask {
            self.record_crossing(finished);
        }
        match finished.kind {
            OpKind::Get => {
                let verdict = finished.verdict.expect("a successful read has a verdict");
                self.timeline.record_read(verdict.is_stale());
                let read = SuccessfulRead::from_finished(finished, verdict);
                let windows =
                    self.defer_if_undecided(finished.windows, (slot, finished.session), || TallyEvent::Read(read));
                self.for_each_tally(windows, slot, |tally| tally.record_read(&read));
            }
            OpKind::Put | OpKind::Delete => {
                if let Some(version) = finished.written {
                    let clock_entries = version.clock().len() as u64;
                    let windows = self.defer_if_undecided(finished.windows, (slot, finished.session), || {
                        TallyEvent::Written { clock_entries }
                    });
                    self.for_each_tally(windows, slot, |tally| tally.clock_entries.record(clock_entries));
                }
            }
            // Its get and its put are counted separately.
            OpKind::Update => {}
        }
    }

    /// Records a success that ended in different windows than it began in. Throughput counts it where it ends;
    /// otherwise a backlog drained after the run would hide saturation.
    #[cold]
    fn record_crossing(&mut self, finished: &FinishedOperation<'_>) {
        let began = finished.windows;
        let ended = self.open_mask;
        let slot = self.slot(finished.group, finished.session);
        self.for_each_tally(ended & !began, slot, |tally| tally.crossings.record(finished, 1));
        self.for_each_tally(began & !ended, slot, |tally| tally.crossings.record(finished, -1));
    }

    /// Records a failure for the skipped second part of an operation: an update's put after a failed get, or a
    /// `write_then_read`'s read after a failed write. Otherwise puts would look better the more gets fail.
    fn record_skipped_part(&mut self, finished: &FinishedOperation<'_>, next: EndedOperation) {
        for event in [TallyEvent::Started { kind: next.kind, part: next.part }, TallyEvent::Ended(next)] {
            self.record_event(finished.windows, finished.group, finished.session, event);
        }
        self.timeline.record_ended(next.kind as usize, false, next.ended_at.since(next.intended_at).0);
        if !next.part {
            self.timeline.record_started();
            self.fault_failures.on_operation_failed(next.intended_at);
        }
    }

    #[inline(always)]
    fn update_trials(&mut self, now: SimTime, node: NodeId, node_event: &NodeEvent) {
        if let Some(trials) = &mut self.trials {
            let outcome = match node_event {
                NodeEvent::Applied { key, .. } => trials.on_stored(now, node, *key),
                NodeEvent::Removed { key } => {
                    trials.on_data_lost(node, Some(*key));
                    None
                }
                NodeEvent::HintStored { .. } => {
                    trials.has_hints = true;
                    None
                }
                NodeEvent::Served { op, key } => {
                    trials.on_read_served(now, node, *op, *key);
                    None
                }
                _ => None,
            };
            if let Some(outcome) = &outcome {
                self.record_trial_outcome(outcome);
            }
        }
    }

    fn on_node_event(&mut self, now: SimTime, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        if let (Some(trials), NodeEvent::Gathered { op, key, from }) = (&mut self.trials, node_event) {
            trials.on_read_quorum(*op, *key, from);
        }
        // Client-side coordinators do not count as nodes.
        if node.index() >= self.node_count {
            return;
        }
        self.update_trials(now, node, node_event);
        match node_event {
            NodeEvent::Suspected { peer } => {
                if self.detection.is_new_suspicion(node, *peer) {
                    self.suspicions.on_suspected(now, node, *peer, self.open_mask & 1 == 1);
                }
                self.detection.on_suspected(now, node, *peer);
            }
            NodeEvent::Trusted { peer } => self.detection.on_trusted(now, node, *peer),
            NodeEvent::HintStored { owner, version, .. } => {
                self.hint_drain.on_hint_stored(now, node, *owner);
                self.hint_refusals.on_hint_offered((version.write(), *owner));
            }
            NodeEvent::HintDelivered { owner, .. } | NodeEvent::HintDropped { owner, expired: true, .. } => {
                self.hint_drain.on_hint_removed(now, nodes.node(node), *owner);
            }
            // The store was full, so the hint was never stored.
            NodeEvent::HintDropped { owner, version, expired: false, .. } => {
                let bucket = self.series.as_ref().and_then(|series| series.open_bucket());
                self.hint_refusals.on_refused(
                    now,
                    (version.write(), *owner),
                    HintRefusal { node, windows: self.open_mask, bucket },
                );
            }
            NodeEvent::Waited { waited } => {
                let open_windows = self.windows.iter().enumerate().filter(|(_, window)| window.is_open());
                for (window, _) in open_windows {
                    self.queue_waits[window * self.node_count + node.index()].record(waited.0);
                }
            }
            NodeEvent::Applied { .. }
            | NodeEvent::Coordinated { .. }
            | NodeEvent::ViewChanged
            | NodeEvent::ChangeInPlace { .. }
            | NodeEvent::RangeArrived { .. }
            | NodeEvent::HintsSent { .. }
            | NodeEvent::WaitsForHints { .. }
            | NodeEvent::WaitedForHints { .. }
            | NodeEvent::HandingOver { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::ExchangeOver { .. }
            | NodeEvent::KeysNamed { .. }
            | NodeEvent::PeersChosen { .. }
            | NodeEvent::RepairOver { .. }
            | NodeEvent::DiskFailed
            | NodeEvent::NotYetHeard { .. }
            | NodeEvent::Replied { .. }
            | NodeEvent::Counted { .. }
            | NodeEvent::CommandAnnounced { .. }
            | NodeEvent::Ready { .. }
            | NodeEvent::Denied { .. }
            | NodeEvent::Answered { .. }
            | NodeEvent::Removed { .. }
            | NodeEvent::Reaped { .. }
            | NodeEvent::CleanedUp { .. }
            | NodeEvent::Hedged { .. }
            | NodeEvent::Shed { .. }
            | NodeEvent::Admission { .. }
            | NodeEvent::QuietWork(_)
            | NodeEvent::DigestsDiffer { .. }
            | NodeEvent::HintNotNeeded { .. }
            | NodeEvent::HintPastWindow { .. }
            | NodeEvent::WrittenOut { .. }
            | NodeEvent::Flushed { .. }
            | NodeEvent::RepairSent { .. }
            | NodeEvent::Served { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::Reached(_) => {}
        }
    }

    fn on_load_window(&mut self, totals: &Totals<'_>) {
        let previous = std::mem::replace(&mut self.previous_load_stats, totals.nodes.to_vec());
        let delta = |node: usize| totals.nodes[node].since(&previous.get(node).copied().unwrap_or_default());
        let deltas: Vec<Stats> = (0..totals.nodes.len()).map(delta).collect();
        let loads = [LoadKind::Load, LoadKind::LoadPerCapacity, LoadKind::Coordinator].map(|kind| {
            let loads = node_loads(kind, &deltas, &self.capacity, &[], &self.load_members);
            imbalanced_fraction(&loads.iter().map(|(_, load)| *load).collect::<Vec<_>>(), self.load_tolerance)
        });
        let bucket = self.series.as_mut().and_then(|series| series.open_totals_mut());
        for window in self.windows.iter_mut().filter(|window| window.is_open()).chain(bucket) {
            for (sum, fraction) in window.imbalance.iter_mut().zip(loads) {
                sum.0 += fraction;
                sum.1 += 1;
            }
        }
    }

    fn save_totals(&mut self, totals: &Totals<'_>) {
        self.last_traffic = traffic_by_class(totals.network);
        self.last_links = totals.links.to_vec();
    }
}

impl Observer for Recorder {
    fn interest(&self) -> Interest {
        let has_trials = self.trials.is_some();
        Interest {
            operations: true,
            notes: true,
            waits: true,
            faults: true,
            totals: true,
            changes: has_trials,
            reads: has_trials,
            levels: self.gauges.is_some(),
            ..Interest::default()
        }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    #[expect(clippy::too_many_lines, reason = "a table with a row for each observation")]
    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        if let Some(regions) = &mut self.regions {
            regions.observe(now, observation);
        }
        if let Some(series) = &mut self.series {
            series.observe(now, observation);
        }
        match observation {
            &Observation::Started { op, kind, group, session, key, windows, part, intended_at } => {
                if let Some(trials) = &mut self.trials {
                    let tag = self.series.as_mut().map_or(windows, |series| series.cohorts.intern(windows, None));
                    trials.on_started(kind, op, group.index(), key, tag);
                }
                let slot = self.slot(group, session);
                let windows = self.defer_if_undecided(windows, (slot, session), || TallyEvent::Started { kind, part });
                self.for_each_tally(windows, slot, |tally| tally.started(kind as usize, part));
                // The operation has been waiting for a lock since before the fault.
                if intended_at < self.deferred.first_fault_at {
                    self.for_each_tally(windows & self.deferred.during_mask, slot, |tally| {
                        tally.crossings.record_early_arrival(kind, part)
                    });
                }
                if !part {
                    self.timeline.record_started();
                }
            }
            &Observation::LevelChosen { op, group, windows, is_write, level, .. } => {
                self.record_event(windows, group, op.session(), TallyEvent::LevelChosen { is_write, level });
            }
            &Observation::Resent { op, kind, part, group, windows, resend, .. } => {
                self.record_event(windows, group, op.session(), TallyEvent::Resent { kind, part, resend });
            }
            &Observation::UpdateRestarts { put, group, windows, .. } => {
                self.record_event(windows, group, put.session(), TallyEvent::UpdateRestarted);
            }
            &Observation::MultiGetEnded(end) => {
                self.record_event(end.windows, end.group, end.session, TallyEvent::MultiGetEnded(*end));
            }
            Observation::MissedOnlyRemoteWrites => {}
            &Observation::Due { at } => self.deferred.current_due_at = at,
            &Observation::BeforeReaches { until, is_final } => {
                self.commit_deferred_until(until);
                if is_final {
                    self.on_first_fault(now, until);
                }
            }
            Observation::Finished(finished) => {
                self.on_finished(finished);
                if self.trials.is_some() {
                    self.finish_trial(finished);
                }
            }
            Observation::Node { node, note: node_event, nodes } => self.on_node_event(now, *node, node_event, *nodes),
            Observation::FaultBegins { step } => {
                self.timeline.on_fault_start(*step);
                self.fault_failures.on_fault_start(now, *step, self.first_iterations[*step as usize]);
                self.hint_drain.on_fault_start(*step);
                self.suspicions.on_fault_start(*step);
            }
            Observation::FaultEnds { step, had_effect } => {
                self.timeline.on_fault_end(*step);
                self.fault_failures.on_fault_end(now, *step);
                self.hint_drain.on_fault_end(now, *step, *had_effect);
                self.suspicions.on_fault_end(now, *step);
            }
            Observation::Down { node, crashed, .. } => {
                self.detection.on_down(now, *node, *crashed);
                self.hint_drain.on_down(*node);
                self.suspicions.on_down(*node, *crashed);
            }
            Observation::Up { node, .. } => {
                self.detection.on_up(now, *node);
                self.hint_drain.on_up(now, *node);
                self.suspicions.on_up(now, *node);
            }
            Observation::MembersChanged(command) => {
                for node in command.change().nodes() {
                    self.detection.set_member(now, node, command.change().removed_node() != Some(node));
                    self.load_members.stores_data[node.index()] = false;
                }
            }
            Observation::DataLost { node, nodes, .. } => {
                if let Some(trials) = &mut self.trials {
                    trials.on_data_lost(*node, None);
                }
                self.hint_drain.on_data_lost(now, nodes.node(*node));
            }
            Observation::Over(ending) => {
                const MAX_SEGMENTS: u32 = 4_096;
                if let Some(placement) = ending.placement
                    && placement.ring.segments() <= MAX_SEGMENTS
                {
                    self.last_ring = Some(placement.ring.as_ref().clone());
                }
            }
            Observation::FirstValue { .. }
            | Observation::SeriesDrained { .. }
            | Observation::Merged { .. }
            | Observation::StepBegins { .. }
            | Observation::Placed { .. }
            | Observation::Handled(_)
            | Observation::RingFetched { .. }
            | Observation::Inspected { .. }
            | Observation::Sent { .. }
            | Observation::Arrived { .. } => {}
            Observation::Levels(_) | Observation::SeriesBoundary { .. } => self.observe_gauges(now, observation),
            Observation::WindowOpens { window, totals } => {
                self.observe_gauges(now, observation);
                self.save_totals(totals);
                self.open_mask |= 1 << window;
                self.detection.set_measured(now, self.open_mask & 1 == 1);
                self.windows[*window as usize].on_open(now, totals);
            }
            Observation::WindowCloses { window, totals } => {
                self.observe_gauges(now, observation);
                self.save_totals(totals);
                self.open_mask &= !(1 << window);
                self.detection.set_measured(now, self.open_mask & 1 == 1);
                self.windows[*window as usize].on_close(now, totals.nodes, &self.last_traffic, totals.links);
            }
            Observation::Bucket { totals } => {
                self.save_totals(totals);
                self.timeline.close_bucket(now, totals);
            }
            Observation::LoadWindow { totals } => {
                self.save_totals(totals);
                self.on_load_window(totals);
            }
        }
    }
}

const _: () = assert!(KINDS == 4, "the timeline tracks gets and puts, the first two kinds");
