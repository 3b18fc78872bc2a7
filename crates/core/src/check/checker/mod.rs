//! The run checker: an observer that compares what clients, replicas and clocks report with the ground truth.
//!
//! [`Checker`] observes every write and its context, replica change and response, and checks them in batches (`backlog`).
//! It derives true causality (`ground_truth`), session histories (`session_history`), replica contents
//! (`replica_state`, `replicas`) and active faults (`fault_state`), and finally checks the end state (`final_state`).
//!
//! It cannot affect the run. Its memory does not grow with the number of operations, except for the optional `widening`,
//! the removed items that `merges` tracks, and the events that a requested check needs (`memory`).

mod acks;
mod allowed_losses;
mod anomalies;
mod backlog;
mod bans;
mod batches;
mod exchanges;
mod fates;
mod fault_state;
mod final_state;
mod ground_truth;
mod hidden_losses;
mod linearizability;
mod memory;
mod merges;
mod names;
mod operations;
mod past;
mod readiness;
mod reads;
mod removed_items;
mod replica_state;
mod replicas;
mod responses;
mod ring_forks;
mod session_history;
mod sessions;
mod short_rings;
mod shortcuts;
mod stranded;
mod views;
mod violations;
mod vulnerable;
mod widening;
mod write_order;
mod writes;

use crate::check::opportunities::{Opportunity, OpportunityTracker};
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{FinalState, FinishedOperation, Interest, Observation, Observer};
use crate::kernel::ids::NodeId;
use crate::kernel::key_map::KeyMap;
use crate::kernel::time::SimTime;
use crate::kernel::time::Span;
use crate::measure::Metric;
use crate::measure::checker_metrics::CheckerMetrics;
use crate::measure::gauges::ReplicaGaugeRecorder;
use crate::protocol::node_event::{AdmissionEvent, NodeEvent};
use crate::protocol::operation::Outcome;
use crate::version::Scheme;
use crate::workload::OpKind;

pub use anomalies::{Anomaly, AnomalyKind};
use backlog::{Backlog, DeferredEvent};
use batches::SentBatches;
use exchanges::SentKeys;
use fates::Fates;
pub use fates::{Incident, Loss, is_hidden_by_truncation};
use fault_state::FaultState;
pub use fault_state::is_cut_between;
pub(super) use fault_state::stalled_until;
pub(super) use ground_truth::covers;
use ground_truth::{GroundTruth, SweptRecords};
use hidden_losses::CompetingWrites;
use linearizability::LinearizabilityChecker;
use merges::{MergeTracker, may_drop_items};
use names::DisplayName;
pub(super) use names::NameResolver;
use operations::is_definite_failure;
pub(in crate::check) use readiness::REMOVED_SOURCE_TIMEOUT;
use readiness::ReadinessTracker;
use replica_state::{DiskView, ReplicaTracker};
use replicas::Divergence;
use responses::ReplicaResponses;
use sessions::Sessions;
use shortcuts::Shortcuts;
use views::KnownViews;
pub use violations::Violations;
use vulnerable::{DurabilityChange, VulnerabilityTracker};
use widening::WideningTracker;

/// Returns the entry at `index`, growing the table if needed.
#[inline(always)]
fn entry_of<T: Default>(table: &mut Vec<T>, index: usize) -> &mut T {
    if index >= table.len() {
        grow(table, index + 1);
    }
    &mut table[index]
}

#[cold]
fn grow<T: Default>(table: &mut Vec<T>, len: usize) {
    table.resize_with(len, T::default);
}

/// Checks that are optional because their observations add cost.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CheckerOptions {
    /// Observe every message, to check that none crosses a partition.
    pub messages: bool,
    /// Observe every replica response, to check that it counts towards the right request.
    pub answers: bool,
    /// Record key histories, to check linearizability.
    pub histories: bool,
    /// Record key histories, to measure how far operations must be widened to be atomic.
    pub widening: bool,
}

/// The size of the checker's retained state, which must stay bounded in long runs.
#[derive(Clone, Copy, Default, Debug)]
pub struct RetainedState {
    /// Number of acknowledged writes that no other acknowledged write has replaced, for the key that has the most.
    pub standing: usize,
    /// Number of chains of acknowledged writes that lack durable copies, for the key that has the most.
    pub vulnerable: usize,
    /// Number of ended faults whose recovery waits for such writes.
    pub recovering: usize,
}

/// The property checker for one run.
pub struct Checker<'a> {
    config: &'a RunConfig,
    /// Time of the event being checked.
    now: SimTime,
    scheme: Scheme,
    /// Whether tombstones expire or are never written.
    deletes_are_forgotten: bool,
    backlog: Backlog,
    truth: GroundTruth,
    fates: Fates,
    swept: SweptRecords,
    memo: past::SetOpCache,
    sessions: Sessions,
    competing_writes: CompetingWrites,
    opportunities: OpportunityTracker,
    /// `None` unless merges are checked.
    merges: Option<MergeTracker>,
    replicas: ReplicaTracker,
    divergence: Divergence,
    vulnerable: VulnerabilityTracker,
    fault_state: FaultState,
    batches: SentBatches,
    sent_keys: SentKeys,
    responses: ReplicaResponses,
    known_views: KnownViews,
    readiness: ReadinessTracker,
    violations: Violations,
    metrics: CheckerMetrics,
    linear: Option<LinearizabilityChecker>,
    widening_tracker: Option<WideningTracker>,
    /// Keys already registered with `linear` and `widening_tracker`.
    has_history: KeyMap<()>,
    wants: CheckerOptions,
    shortcuts: Shortcuts,
}

impl<'a> Checker<'a> {
    /// Creates a checker for a new run.
    pub fn new(config: &'a RunConfig, wants: CheckerOptions) -> Checker<'a> {
        let windows = config.windows.len().max(1);
        let groups = config.groups.len() + config.scripted.len();
        let scheme = config.node.versioning.scheme;
        let mut metrics = CheckerMetrics::new(windows, groups);
        let may_drop_items = may_drop_items(config);
        metrics.warmup_end = config.warmup;
        metrics.lost_items = may_drop_items.map(|_| 0);
        Checker {
            config,
            now: SimTime::ZERO,
            scheme,
            deletes_are_forgotten: config.node.deletes.are_forgotten(),
            backlog: Backlog::default(),
            truth: GroundTruth::default(),
            fates: Fates::new(scheme),
            swept: SweptRecords::default(),
            memo: past::SetOpCache::default(),
            sessions: Sessions::new(config.remembered_events as usize),
            competing_writes: CompetingWrites::default(),
            opportunities: OpportunityTracker::new(groups),
            merges: (may_drop_items == Some(true)).then(MergeTracker::default),
            replicas: ReplicaTracker::new(config),
            divergence: Divergence::default(),
            vulnerable: VulnerabilityTracker::default(),
            fault_state: FaultState::new(config),
            batches: SentBatches::default(),
            sent_keys: SentKeys::default(),
            responses: ReplicaResponses::default(),
            known_views: KnownViews::new(config),
            readiness: ReadinessTracker::default(),
            violations: Violations::default(),
            metrics,
            linear: wants.histories.then(|| LinearizabilityChecker::new(scheme, config.measure.check_budget)),
            widening_tracker: wants.widening.then(WideningTracker::default),
            has_history: KeyMap::default(),
            wants,
            shortcuts: Shortcuts::NONE,
        }
    }

    /// Disables batching. Checking is slower, with identical verdicts.
    pub fn unbatched(mut self) -> Checker<'a> {
        self.disable_batching();
        self
    }

    /// Also checks unions and sums, which lose items only through bugs.
    pub fn watch_all_merges(&mut self) {
        self.merges = self.metrics.lost_items.map(|_| MergeTracker::default());
    }

    /// Enables [`CheckerMetrics::lost_puts`], [`Violations::lost_writes`], [`Violations::anomalies`] and [`Loss::incidents`].
    pub fn list_lost_writes(&mut self) {
        self.fates.start_listing();
        self.swept.merged_puts = Some(Default::default());
    }

    /// Returns the violations and the metrics that only the checker can compute.
    pub fn finish(mut self) -> (Violations, CheckerMetrics) {
        self.flush_backlog();
        self.finish_histories();
        self.metrics.divergent_mean = self.divergence.mean();
        self.metrics.resurrected_lasting += self.sessions.removed_items.permanent_resurrections;
        self.metrics.resurrected_by_union = self.sessions.removed_items.resurrected_by_union;
        let generations = self.sessions.history.rotations;
        let load_end = self.sessions.last_active_at;
        self.metrics.remembers_sessions_for = if generations > 1 && !self.sessions.history.keeps_writes {
            Some(Span(load_end.0 / (generations + 1)))
        } else {
            None
        };
        self.violations.opportunities =
            self.opportunities.finish(self.config, self.metrics.lost_initial_values.is_some());
        (self.violations, self.metrics)
    }

    /// Returns the retained state's size as of the last batch.
    pub fn kept(&self) -> RetainedState {
        RetainedState {
            standing: self.truth.touched_keys().map(|(_, truth)| truth.live_versions.len()).max().unwrap_or(0),
            vulnerable: self.replicas.keys.iter().map(|(_, key)| key.vulnerable_chains.len()).max().unwrap_or(0),
            recovering: self.vulnerable.not_durable.recovering.len(),
        }
    }

    /// Records a violation at the current time. `example` is called only for a property's first violation.
    #[cold]
    fn violated(&mut self, property: Property, involved: &[DisplayName<'_>], example: impl FnOnce() -> String) {
        self.violations.add_at(property, Some(self.now), involved, example);
    }

    #[inline(always)]
    fn on_node_event(&mut self, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        self.check_not_crashed(node);
        self.replicas.register_new_keys(nodes.keys);
        match *node_event {
            NodeEvent::Coordinated { op, key, ref version, ref context } => {
                if let Some(linear) = &mut self.linear {
                    linear.on_version_created(key, op, version, context);
                }
                if let Some(widening_tracker) = &mut self.widening_tracker {
                    widening_tracker.on_version_created(self.now, key, op, version);
                }
                if let Some(merges) = &mut self.merges {
                    merges.on_written(key, context, version.value());
                }
                self.swept.free_one();
                self.defer(move || DeferredEvent::Coordinated {
                    node,
                    op,
                    key,
                    version: version.clone(),
                    context: context.clone(),
                });
            }
            NodeEvent::Answered { op, attempt, key, outcome: Outcome::Ok, ref version, profile } => {
                if version.is_some() || self.checks_reachability() {
                    self.defer(move || DeferredEvent::RespondedOk {
                        node,
                        op,
                        key,
                        attempt,
                        profile,
                        version: version.clone(),
                    });
                }
            }
            NodeEvent::Applied { key, ref version, by } => {
                self.disable_batching_if_unflushed(nodes.node(node), key);
                let stored = nodes.node(node).table().siblings(key);
                let key_count = nodes.keys.len();
                self.defer(move || DeferredEvent::Applied {
                    node,
                    key,
                    version: version.clone(),
                    by,
                    stored,
                    key_count,
                });
            }
            NodeEvent::RepairSent { .. } if !self.is_requested(Property::ReadRepairIsSound) => {}
            NodeEvent::RepairSent { key, ref version, .. } => {
                self.defer(move || DeferredEvent::RepairSent { node, key, version: version.clone() })
            }
            NodeEvent::Replied { to, op, attempt, request } => self.responses.record(node, to, (op, attempt, request)),
            NodeEvent::Counted { op, attempt, request, ref from, need, .. } => {
                self.on_quorum_reached(node, (op, attempt, request), from, need)
            }
            NodeEvent::KeysExchanged { to, op, begun_at, ref keys } => {
                self.on_keys_exchanged((node, to), (op, begun_at), keys, nodes);
            }
            NodeEvent::ExchangeOver { with, op } => self.on_exchange_finished(node, with, op),
            NodeEvent::Waited { .. }
            | NodeEvent::KeysNamed { .. }
            | NodeEvent::PeersChosen { .. }
            | NodeEvent::QuietWork(_)
            | NodeEvent::Served { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::Reached(_) => {}
            NodeEvent::Admission { step: AdmissionEvent::Stopping, .. } => {
                self.fault_state.on_refused_while_stopping(self.now)
            }
            NodeEvent::Admission { .. }
            | NodeEvent::Hedged { .. }
            | NodeEvent::Shed { .. }
            | NodeEvent::DigestsDiffer { .. }
            | NodeEvent::HintPastWindow { .. } => {}
            _ => self.on_rare_node_event(node, node_event, nodes),
        }
        self.flush_backlog_if_full(nodes);
    }

    #[inline(never)]
    fn on_rare_node_event(&mut self, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        // Suspicions do not affect the verdicts on queued events.
        if !matches!(node_event, NodeEvent::Suspected { .. } | NodeEvent::Trusted { .. }) {
            self.flush_backlog();
        }
        match node_event {
            NodeEvent::Answered { op, attempt, outcome, .. } => {
                if is_definite_failure(*outcome) {
                    self.sessions.record_refusal(*op, *attempt);
                }
                if let Some(in_flight) = self.sessions.in_flight.get(op.session(), *op) {
                    self.fault_state.short_rings.on_attempt_failed(node, *op, in_flight.started_at);
                }
            }
            NodeEvent::Removed { key } => {
                self.check_removal_was_transferred(node, *key);
                self.on_removed(node, *key, false, nodes);
            }
            NodeEvent::CleanedUp { key } => self.on_cleaned_up(node, *key, nodes),
            NodeEvent::Reaped { key } => self.on_removed(node, *key, true, nodes),
            NodeEvent::ViewChanged => {
                self.opportunities.record_if(Opportunity::MembershipChange, true);
                self.fault_state.last_change = self.now;
                self.check_view_monotonic(node, nodes);
            }
            NodeEvent::Denied { number } => self.on_suspicion_refuted(node, *number),
            NodeEvent::Suspected { peer } | NodeEvent::NotYetHeard { peer } => {
                self.fault_state.suspected_since.entry((node, *peer)).or_insert(self.now);
                self.on_peer_status_changed(node, *peer, nodes);
            }
            NodeEvent::Trusted { peer } => {
                self.fault_state.suspected_since.remove(&(node, *peer));
                self.on_peer_status_changed(node, *peer, nodes);
            }
            NodeEvent::Ready { from, to } => self.on_ready(node, (*from, *to), nodes),
            NodeEvent::HandingOver { keys } => self.batches.record_handover(node, keys),
            NodeEvent::WrittenOut { key } => {
                self.resolve_vulnerable(*key, DurabilityChange::Flush(node), DiskView(Some(nodes)))
            }
            NodeEvent::Flushed { keys } => keys
                .iter()
                .for_each(|&key| self.resolve_vulnerable(key, DurabilityChange::Flush(node), DiskView(Some(nodes)))),
            NodeEvent::HintStored { key, version, .. } => self.on_hint_stored(node, *key, version, nodes),
            NodeEvent::HintNotNeeded { key, version } => self.on_hint_not_needed(*key, version, nodes.node(node)),
            NodeEvent::HintsSent { owner, to, hints } if owner == to => {
                self.batches.record_hints_sent(&self.config.node, node, *owner, hints)
            }
            NodeEvent::HintDelivered { owner, key, redirected, version } => {
                self.on_hint_delivered(node, *owner, (*key, version, *redirected), nodes);
                self.replicas.set_hints(*key, nodes.node(node));
            }
            NodeEvent::HintDropped { key, expired: true, .. } => self.on_hint_expired(node, *key, nodes),
            // The list is complete, so that a new way to drop a version cannot go unrecorded. A hint that a full store
            // refuses was never a copy.
            NodeEvent::HintDropped { expired: false, .. }
            | NodeEvent::Admission { .. }
            | NodeEvent::Applied { .. }
            | NodeEvent::ChangeInPlace { .. }
            | NodeEvent::CommandAnnounced { .. }
            | NodeEvent::Coordinated { .. }
            | NodeEvent::Counted { .. }
            | NodeEvent::DigestsDiffer { .. }
            | NodeEvent::DiskFailed
            | NodeEvent::ExchangeOver { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::Hedged { .. }
            | NodeEvent::HintPastWindow { .. }
            | NodeEvent::HintsSent { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::KeysNamed { .. }
            | NodeEvent::PeersChosen { .. }
            | NodeEvent::QuietWork(_)
            | NodeEvent::RangeArrived { .. }
            | NodeEvent::Reached(_)
            | NodeEvent::RepairOver { .. }
            | NodeEvent::RepairSent { .. }
            | NodeEvent::Replied { .. }
            | NodeEvent::Served { .. }
            | NodeEvent::Shed { .. }
            | NodeEvent::Waited { .. }
            | NodeEvent::WaitedForHints { .. }
            | NodeEvent::WaitsForHints { .. } => {}
        }
    }

    #[inline(never)]
    fn on_rare_observation(&mut self, observation: &Observation<'_>) {
        self.flush_backlog();
        if let Observation::Placed { nodes, .. }
        | Observation::Down { nodes, .. }
        | Observation::Up { nodes, .. }
        | Observation::DataLost { nodes, .. }
        | Observation::Over(&FinalState { nodes, .. }) = *observation
        {
            self.replicas.register_new_keys(nodes.keys);
        }
        match *observation {
            Observation::Placed { node, placement, nodes } => {
                self.on_placement_changed(placement, nodes);
                self.on_range_move_started(placement, nodes);
                self.check_ring_health(node, placement, nodes);
            }
            Observation::RingFetched { coordinator: Some(coordinator), placement, .. } => {
                self.fault_state.short_rings.on_ring_adopted(self.now, coordinator, &placement.ring);
            }
            Observation::FaultBegins { step } => self.on_fault_started(step),
            Observation::FaultEnds { step, had_effect } => self.on_fault_ended(step, had_effect),
            Observation::MembersChanged(command) => self.on_members_changed(command),
            Observation::Down { node, crashed, nodes } => {
                self.opportunities.record_if(Opportunity::Crash, crashed);
                if crashed {
                    self.known_views.on_crash(node);
                }
                self.check_view_monotonic(node, nodes);
                self.on_process_state_changed(node, (false, crashed), nodes)
            }
            Observation::Up { node, nodes } => {
                self.check_view_monotonic(node, nodes);
                self.on_process_state_changed(node, (true, false), nodes);
            }
            Observation::DataLost { node, crash, nodes } => {
                self.track_read_only_keys();
                self.on_data_lost(node, crash, nodes)
            }
            Observation::Bucket { .. } => self.metrics.divergent_by_bucket.push(self.divergence.divergent_keys),
            Observation::Over(ending) => self.check_final_state(ending),
            Observation::WindowOpens { .. } | Observation::WindowCloses { .. } | Observation::SeriesBoundary { .. } => {
                self.divergence.track_measurement_window(self.now, observation);
                if let Some(gauges) = &mut self.metrics.gauges {
                    gauges.record_divergence(self.now, self.divergence.divergent_keys);
                    gauges.intervals.observe(self.now, observation);
                }
            }
            _ => {}
        }
    }
}

impl Checker<'_> {
    /// Enables counts per client region.
    pub fn count_by_region(&mut self) {
        self.metrics.enable_region_counts(self.config);
    }

    /// Enables measuring these whole-run metrics per window and bucket.
    pub fn measure_levels(&mut self, wanted: &[Metric]) {
        let is_needed = wanted.iter().any(Metric::needs_judge);
        self.metrics.gauges = is_needed.then(|| Box::new(ReplicaGaugeRecorder::new(self.config.windows.len(), wanted)));
    }

    /// Enables counts per time-series bucket.
    pub fn count_by_bucket(&mut self) {
        self.metrics.enable_bucket_counts(self.config.measure.bucket);
    }
}

impl Observer for Checker<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            faults: true,
            totals: true,
            messages: self.wants.messages,
            answers: self.wants.answers,
            merges: self.merges.is_some(),
            ..Interest::default()
        }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.now = now;
        match *observation {
            Observation::Node { node, note: node_event, nodes } => self.on_node_event(node, node_event, nodes),
            // An update is checked through its read and write.
            Observation::Started { kind: OpKind::Update, group, .. } => {
                self.opportunities.record_operation(group, OpKind::Update, false);
                self.sessions.updates_in_flight += 1;
            }
            Observation::Finished(&FinishedOperation { kind: OpKind::Update, outcome, .. }) => {
                self.opportunities
                    .record_if(Opportunity::Merge, outcome == Outcome::Ok && self.metrics.lost_items.is_some());
                self.sessions.updates_in_flight -= 1;
            }
            Observation::Started { op, group, windows, kind, key, part, .. } => {
                let windows = self.metrics.cohort_tag(windows, group, op.session());
                self.opportunities.record_operation(group, kind, false);
                if self.wants.histories || self.wants.widening {
                    self.add_to_histories(key, op, kind);
                }
                match kind {
                    OpKind::Get => self.defer(move || DeferredEvent::ReadStarted { op, windows, group }),
                    _ => self.defer(move || DeferredEvent::WriteStarted { op, key, part, windows, group }),
                }
            }
            Observation::Finished(finished) => self.on_operation_finished(finished),
            Observation::Merged { op, key, siblings, merged } => self.on_merged(op, key, siblings, merged),
            Observation::FirstValue { .. } => {}
            Observation::Due { at } => self.metrics.on_due(at),
            Observation::Levels(_) | Observation::SeriesDrained { .. } | Observation::BeforeReaches { .. } => {}
            Observation::Sent { header, fate, message, .. } => self.on_sent(header, fate, message.is_sent_by_host()),
            Observation::Arrived { header, sent_at, end, .. } => self.on_arrived(header, sent_at, end),
            _ => self.on_rare_observation(observation),
        }
    }
}
