//! The observer that measures a run.
//!
//! It observes operations, totals, faults and rare node events: suspicions, hints, tasks that had to wait. It does not
//! need the node events of every write, and its memory does not grow with the number of operations.

use super::deferred_entries::{DeferredEntries, DeferredEntry};
use super::detection::DetectionTracker;
use super::fault_failures::FaultFailureTracker;
use super::freshness_trials::{FreshnessTrials, TrialOutcome};
use super::gauges::GaugeRecorder;
use super::hint_drain::HintDrainTracker;
use super::hint_refusals::{HintRefusal, HintRefusals};
use super::judged::Judged;
use super::load::{RingOwnership, node_loads};
use super::measured::{Measured, Scope};
use super::metrics::{LoadKind, Metric};
use super::regions::RegionTimelines;
use super::series::SeriesRecorder;
use super::suspicions::SuspicionCounter;
use super::tally::{DurationStats, EndedOperation, KINDS, SuccessfulRead, Tally};
use super::tally_event::TallyEvent;
use super::tally_slots::{TallySlot, TallySlots};
use super::timeline::Timeline;
use super::window::{Traffic, WindowTotals, imbalanced_fraction, traffic_by_class};
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Finished, Interest, Observation, Observer, Totals};
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::{GroupId, NodeId, SessionId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::protocol::stats::Stats;
use crate::workload::OpKind;

/// Operations that are added to the tallies together.
const BATCH: usize = 128;

/// The observer that measures a run.
#[derive(Clone, Debug)]
pub struct Recorder {
    /// Number of client groups, scripted ones included.
    pub(super) group_count: usize,
    pub(super) node_count: usize,
    pub(super) load_tolerance: f64,
    capacity: Vec<f64>,
    /// The nodes that count even in a load window in which they serve nothing.
    sharing_load: RingOwnership,
    /// By slot, then by window. Unless regions are measured, a slot is a group.
    pub(super) tallies: Vec<Tally>,
    /// Operations that are not in `tallies` yet, with their windows and slot. In a batch the cache misses of their histograms
    /// overlap.
    untallied: Vec<(u64, TallySlot, EndedOperation)>,
    held_back: DeferredEntries,
    pub(super) windows: Vec<WindowTotals>,
    /// A bit for each window that is open.
    open: u64,
    /// How long storage tasks waited that had to, by window, then by node.
    pub(super) queue_waits: Vec<DurationStats<9>>,
    pub(super) timeline: Timeline,
    pub(super) detection: DetectionTracker,
    pub(super) hint_drain: HintDrainTracker,
    pub(super) suspicions: SuspicionCounter,
    pub(super) fault_failures: FaultFailureTracker,
    /// By step: the one that stands for it in a [`Scope`].
    pub(super) first_iterations: Vec<u32>,
    pub(super) hint_refusals: HintRefusals,
    pub(super) gauges: Option<Box<GaugeRecorder>>,
    last_traffic: Traffic,
    last_links: Vec<Span>,
    load_before: Vec<Stats>,
    trials: Option<FreshnessTrials>,
    pub(super) regions: Option<Box<RegionTimelines>>,
    slots: Option<Box<TallySlots>>,
    series: Option<Box<SeriesRecorder>>,
    /// The ring at the end, if it is small. Building it again for its balance would be a large part of a short run.
    pub(super) last_ring: Option<crate::ring::Ring>,
}

impl Recorder {
    /// A recorder of a run.
    pub fn new(config: &RunConfig) -> Recorder {
        let groups = config.groups.len() + config.scripted.len();
        let windows = config.windows.len().max(1);
        let nodes = config.node_names.len() as u32;
        Recorder {
            group_count: groups,
            node_count: nodes as usize,
            load_tolerance: config.measure.load_tolerance,
            capacity: config.node.capacity.clone(),
            sharing_load: RingOwnership::from_initial_members(config),
            tallies: std::iter::repeat_with(Tally::default).take(windows * groups).collect(),
            untallied: Vec::new(),
            held_back: DeferredEntries::new(config),
            windows: vec![WindowTotals::default(); windows],
            open: 0,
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
            load_before: Vec::new(),
            trials: FreshnessTrials::new(config),
            regions: config.by_region.then(|| Box::new(RegionTimelines::new(config))),
            slots: (config.by_region || config.region_totals).then(|| Box::new(TallySlots::new(config))),
            series: None,
            last_ring: None,
        }
    }

    /// Also records these metrics in each bucket, if the run has series. Their scopes name no window.
    pub fn with_series(self, config: &RunConfig, wanted: Vec<(Metric, Scope)>) -> Recorder {
        Recorder { series: SeriesRecorder::new(config, wanted, self.trials.is_some()).map(Box::new), ..self }
    }

    /// Also measures these metrics of the whole run in each window and bucket.
    pub fn with_levels(self, wanted: &[Metric]) -> Recorder {
        let is_needed = wanted.iter().any(|metric| !metric.needs_judge());
        Recorder { gauges: is_needed.then(|| Box::new(GaugeRecorder::new(self.windows.len(), wanted))), ..self }
    }

    #[inline(never)]
    fn follow_levels(&mut self, now: SimTime, observation: &Observation<'_>) {
        match (&mut self.gauges, observation) {
            (Some(recorded), Observation::Levels(levels)) => {
                recorded.record(now, levels, &self.detection.take_recent(now))
            }
            (Some(recorded), _) => recorded.intervals.observe(now, observation),
            (None, _) => {}
        }
    }

    /// The metrics of the run; `judged` are the results of its judge, if it had one.
    pub fn finish(mut self, config: &RunConfig, end: &RunEnd, judged: Option<Judged>) -> Measured {
        if !mutant::is(Mutant::OMITS_LAST_OPERATIONS) {
            self.tally_up();
        }
        self.on_before_reaches(SimTime::MAX);
        for op in &end.unfinished {
            self.each_of(op.windows, op.group, op.session, |tally| tally.never_ended(op));
            if let Some(regions) = &mut self.regions {
                regions.record_unfinished(op);
            }
        }
        for window in &mut self.windows {
            window.on_close(end.ended_at, &end.nodes, &self.last_traffic, &self.last_links);
        }
        self.hint_refusals.adjust_dropped_counts(&mut self.windows, config.sample.into());
        let cut_off = self.detection.finish(end.ended_at);
        if let Some(levels) = &mut self.gauges {
            levels.record_unfinished(end.ended_at, &cut_off);
        }
        if let Some(trials) = self.trials.take() {
            for decided in trials.finish() {
                self.on_decided(&decided);
            }
        }
        if let Some(slots) = &self.slots {
            slots.aggregate(&mut self.tallies);
        }
        self.timeline.record_traffic(self.last_traffic);
        self.timeline.finish(end.ended_at, end.hints_pending);

        let series = self.series.take();
        let mut measured = Measured::new(config, end, self, judged);
        measured.series = series.map_or_else(Vec::new, |series| series.finish(&measured, end));
        measured
    }

    #[inline(always)]
    fn slot(&mut self, group: GroupId, session: SessionId) -> TallySlot {
        let slot = TallySlot { index: group.0.into(), region_index: None };
        self.slots.as_mut().map_or(slot, |slots| slots.get_or_insert(group, session, &mut self.tallies))
    }

    /// Visits the tallies of a session in some windows.
    #[inline(always)]
    fn each_of(&mut self, windows: u64, group: GroupId, session: SessionId, visit: impl FnMut(&mut Tally)) {
        let slot = self.slot(group, session);
        self.each_open(windows, slot, visit);
    }

    #[inline]
    fn each_open(
        &mut self,
        windows: u64,
        TallySlot { index: mut number, region_index: mut second }: TallySlot,
        mut visit: impl FnMut(&mut Tally),
    ) {
        loop {
            let tallies = &mut self.tallies[number as usize * self.windows.len()..];
            let mut rest = windows;
            while rest != 0 {
                visit(&mut tallies[rest.trailing_zeros() as usize]);
                rest &= rest - 1;
            }
            let Some(of_region) = second.take() else { return };
            number = of_region.get();
        }
    }

    /// Adds an entry to the tallies of a session in some windows. The entries of every operation take a shorter way.
    #[inline(never)]
    fn count_of(&mut self, windows: u64, group: GroupId, session: SessionId, entry: TallyEvent) {
        let slot = self.slot(group, session);
        let windows = self.hold_back(windows, (slot, session), || entry);
        self.each_open(windows, slot, |tally| entry.apply(tally));
    }

    /// Keeps an entry for `before` if that is among these windows, and returns the others.
    #[inline(always)]
    fn hold_back(
        &mut self,
        windows: u64,
        (slot, session): (TallySlot, SessionId),
        entry: impl FnOnce() -> TallyEvent,
    ) -> u64 {
        if windows & self.held_back.undecided_mask == 0 {
            return windows;
        }
        self.held_back.defer(slot, session, entry());
        windows & !self.held_back.undecided_mask
    }

    /// Counts in `before` what was due before `until`.
    #[inline(never)]
    fn on_before_reaches(&mut self, until: SimTime) {
        let mut entries = std::mem::take(&mut self.held_back.entries);
        for held in entries.extract_if(.., |held| held.due_at < until) {
            self.each_open(self.held_back.before_mask, held.slot, |tally| held.entry.apply(tally));
        }
        self.held_back.entries = entries;
    }

    /// The first fault begins. Of the operations that `before` does not keep, the open ones count in `during`.
    #[cold]
    fn on_before_ends(&mut self, now: SimTime, until: SimTime) {
        let DeferredEntries { before_mask: before, during_mask: during, .. } = self.held_back;
        for (DeferredEntry { slot, entry, .. }, is_open) in self.held_back.drain_at_first_fault(now) {
            self.each_open(before, slot, |tally| entry.apply_crossing(tally, 1));
            self.each_open(if is_open { during } else { 0 }, slot, |tally| {
                entry.apply(tally);
                entry.apply_crossing(tally, -1);
                if let TallyEvent::Started { kind, part } = entry {
                    tally.crossings.record_early_arrival(kind, part);
                }
            });
        }
        self.windows[before.trailing_zeros() as usize].due_until = Some(until).filter(|until| *until < SimTime::MAX);
    }

    #[inline(never)]
    fn tally_up(&mut self) {
        let mut untallied = std::mem::take(&mut self.untallied);
        for (windows, slot, entry) in &untallied {
            self.each_open(*windows, *slot, |tally| tally.ended(entry));
        }
        untallied.clear();
        self.untallied = untallied;
    }

    fn on_decided(&mut self, decided: &TrialOutcome) {
        let windows = self.series.as_mut().map_or(decided.windows, |series| {
            let (windows, bucket, _) = series.cohorts.get(decided.windows);
            series.on_trial_outcome(bucket, decided);
            windows
        });
        let windows = self.held_back.final_windows(windows);
        self.each_of(windows, GroupId(decided.group as u16), decided.session, |tally| {
            tally.freshness.tried(decided.threshold, 1)
        });
    }

    #[inline(never)]
    fn finish_trial(&mut self, finished: &Finished<'_>) {
        let Some(trials) = &mut self.trials else { return };
        let is_unpaired = trials.is_unpaired(finished);
        let decided = trials.on_finished(finished);
        if let Some(decided) = &decided {
            self.on_decided(decided);
        }
        if is_unpaired {
            self.count_of(finished.windows, finished.group, finished.session, TallyEvent::UnpairedRead);
            if let Some(series) = &mut self.series {
                series.on_unpaired_read(finished.group, finished.session);
            }
        }
    }

    fn on_finished(&mut self, finished: &Finished<'_>) {
        let kind = finished.kind as usize;
        let slot = self.slot(finished.group, finished.session);
        let ok = finished.outcome == Outcome::Ok;
        let entry = EndedOperation::from_finished(finished);
        let windows = self.hold_back(finished.windows, (slot, finished.session), || TallyEvent::Ended(entry));
        self.untallied.push((windows, slot, entry));
        if self.untallied.len() == BATCH {
            self.tally_up();
        }
        if kind < 2 {
            self.timeline.record_ended(kind, ok, finished.ended_at.since(finished.intended_at).0);
        }
        if !ok {
            if !finished.part {
                self.fault_failures.on_operation_failed(finished.intended_at);
            }
            if let Some(next) = finished.never_tried {
                self.never_tried(finished, EndedOperation { kind: next, ..entry });
            }
            return;
        }
        if finished.windows != self.open {
            self.on_crossed(finished);
        }
        match finished.kind {
            OpKind::Get => {
                let verdict = finished.verdict.expect("a read that succeeded has been judged");
                self.timeline.record_read(verdict.is_stale());
                let read = SuccessfulRead::from_finished(finished, verdict);
                let windows = self.hold_back(finished.windows, (slot, finished.session), || TallyEvent::Read(read));
                self.each_open(windows, slot, |tally| tally.record_read(&read));
            }
            OpKind::Put | OpKind::Delete => {
                if let Some(version) = finished.written {
                    let clock_entries = version.clock().len() as u64;
                    let windows = self.hold_back(finished.windows, (slot, finished.session), || TallyEvent::Written {
                        clock_entries,
                    });
                    self.each_open(windows, slot, |tally| tally.clock_entries.record(clock_entries));
                }
            }
            // Its get and its put are counted separately.
            OpKind::Update => {}
        }
    }

    /// A success ends in other windows than it began in. Throughput counts it where it ends: else a backlog that is worked
    /// off after the run would hide saturation.
    #[cold]
    fn on_crossed(&mut self, finished: &Finished<'_>) {
        let began = finished.windows;
        let ended = self.open;
        let slot = self.slot(finished.group, finished.session);
        self.each_open(ended & !began, slot, |tally| tally.crossings.record(finished, 1));
        self.each_open(began & !ended, slot, |tally| tally.crossings.record(finished, -1));
    }

    /// An update whose get has failed never comes to its put, nor a `write_then_read` to its read if the write has failed.
    /// That counts as failed like the first part: left out, puts would seem the better the more gets fail before them.
    fn never_tried(&mut self, finished: &Finished<'_>, next: EndedOperation) {
        for entry in [TallyEvent::Started { kind: next.kind, part: next.part }, TallyEvent::Ended(next)] {
            self.count_of(finished.windows, finished.group, finished.session, entry);
        }
        self.timeline.record_ended(next.kind as usize, false, next.ended_at.since(next.intended_at).0);
        if !next.part {
            self.timeline.record_started();
            self.fault_failures.on_operation_failed(next.intended_at);
        }
    }

    #[inline(always)]
    fn follow_trials(&mut self, now: SimTime, node: NodeId, node_event: &NodeEvent) {
        if let Some(trials) = &mut self.trials {
            let decided = match node_event {
                NodeEvent::Applied { key, .. } => trials.on_stored(now, node, *key),
                NodeEvent::Removed { key } => {
                    trials.on_data_lost(node, Some(*key));
                    None
                }
                NodeEvent::Served { op, key } => {
                    trials.on_read_served(now, node, *op, *key);
                    None
                }
                _ => None,
            };
            if let Some(decided) = &decided {
                self.on_decided(decided);
            }
        }
    }

    fn on_node_event(&mut self, now: SimTime, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        if let (Some(trials), NodeEvent::Gathered { op, key, from }) = (&mut self.trials, node_event) {
            trials.on_read_quorum(*op, *key, from);
        }
        // Hidden coordinators of clients do not count as nodes.
        if node.index() >= self.node_count {
            return;
        }
        self.follow_trials(now, node, node_event);
        match node_event {
            NodeEvent::Suspected { peer } => {
                if self.detection.is_new_suspicion(node, *peer) {
                    self.suspicions.on_suspected(now, node, *peer, self.open & 1 == 1);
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
                    HintRefusal { node, windows: self.open, bucket },
                );
            }
            NodeEvent::Waited { waited } => {
                let open = self.windows.iter().enumerate().filter(|(_, window)| window.is_open());
                for (window, _) in open {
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
        let before = std::mem::replace(&mut self.load_before, totals.nodes.to_vec());
        let change = |node: usize| totals.nodes[node].since(&before.get(node).copied().unwrap_or_default());
        let changes: Vec<Stats> = (0..totals.nodes.len()).map(change).collect();
        let loads = [LoadKind::Load, LoadKind::LoadPerCapacity, LoadKind::Coordinator].map(|kind| {
            let loads = node_loads(kind, &changes, &self.capacity, &[], &self.sharing_load);
            imbalanced_fraction(&Vec::from_iter(loads.iter().map(|(_, load)| *load)), self.load_tolerance)
        });
        let bucket = self.series.as_mut().and_then(|series| series.open_totals_mut());
        for window in self.windows.iter_mut().filter(|window| window.is_open()).chain(bucket) {
            for (sum, share) in window.imbalance.iter_mut().zip(loads) {
                sum.0 += share;
                sum.1 += 1;
            }
        }
    }

    fn sees(&mut self, totals: &Totals<'_>) {
        self.last_traffic = traffic_by_class(totals.network);
        self.last_links = totals.links.to_vec();
    }
}

impl Observer for Recorder {
    fn interest(&self) -> Interest {
        let pairs = self.trials.is_some();
        Interest {
            operations: true,
            notes: true,
            waits: true,
            faults: true,
            totals: true,
            changes: pairs,
            reads: pairs,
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
                    let mark = self.series.as_mut().map_or(windows, |series| series.cohorts.intern(windows, None));
                    trials.on_started(kind, op, group.index(), key, mark);
                }
                let slot = self.slot(group, session);
                let windows = self.hold_back(windows, (slot, session), || TallyEvent::Started { kind, part });
                self.each_open(windows, slot, |tally| tally.started(kind as usize, part));
                // It has waited for a lock since before the fault.
                if intended_at < self.held_back.first_fault_at {
                    self.each_open(windows & self.held_back.during_mask, slot, |tally| {
                        tally.crossings.record_early_arrival(kind, part)
                    });
                }
                if !part {
                    self.timeline.record_started();
                }
            }
            &Observation::LevelChosen { op, group, windows, is_write, level, .. } => {
                self.count_of(windows, group, op.session(), TallyEvent::LevelChosen { is_write, level });
            }
            &Observation::Resent { op, kind, part, group, windows, resend, .. } => {
                self.count_of(windows, group, op.session(), TallyEvent::Resent { kind, part, resend });
            }
            &Observation::UpdateRestarts { put, group, windows, .. } => {
                self.count_of(windows, group, put.session(), TallyEvent::UpdateRestarted);
            }
            &Observation::MultiGetEnded(end) => {
                self.count_of(end.windows, end.group, end.session, TallyEvent::MultiGetEnded(*end));
            }
            Observation::MissedOnlyRemoteWrites => {}
            &Observation::Due { at } => self.held_back.current_due_at = at,
            &Observation::BeforeReaches { until, is_final } => {
                self.on_before_reaches(until);
                if is_final {
                    self.on_before_ends(now, until);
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
                    self.sharing_load.stores_data[node.index()] = false;
                }
            }
            Observation::DataLost { node, nodes, .. } => {
                if let Some(trials) = &mut self.trials {
                    trials.on_data_lost(*node, None);
                }
                self.hint_drain.on_data_lost(now, nodes.node(*node));
            }
            Observation::Over(ending) => {
                const SEGMENTS_MAX: u32 = 4_096;
                if let Some(placement) = ending.placement
                    && placement.ring.segments() <= SEGMENTS_MAX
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
            Observation::Levels(_) | Observation::SeriesBoundary { .. } => self.follow_levels(now, observation),
            Observation::WindowOpens { window, totals } => {
                self.follow_levels(now, observation);
                self.sees(totals);
                self.open |= 1 << window;
                self.detection.set_measured(now, self.open & 1 == 1);
                self.windows[*window as usize].on_open(now, totals);
            }
            Observation::WindowCloses { window, totals } => {
                self.follow_levels(now, observation);
                self.sees(totals);
                self.open &= !(1 << window);
                self.detection.set_measured(now, self.open & 1 == 1);
                self.windows[*window as usize].on_close(now, totals.nodes, &self.last_traffic, totals.links);
            }
            Observation::Bucket { totals } => {
                self.sees(totals);
                self.timeline.close_bucket(now, totals);
            }
            Observation::LoadWindow { totals } => {
                self.sees(totals);
                self.on_load_window(totals);
            }
        }
    }
}

const _: () = assert!(KINDS == 4, "the timeline takes gets and puts, which come first");
