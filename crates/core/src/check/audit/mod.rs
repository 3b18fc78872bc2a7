//! The auditor: an observer that checks each protocol mechanism's contract on every step.
//!
//! The checker in `judge` evaluates end results, so it must exempt anything a fault may have caused. The auditor
//! compares every node step with the configuration, so a fault exempts only the steps it affects. It keeps its own
//! state and shares no decision logic with the protocol.
//!
//! | module | contracts |
//! |---|---|
//! | `requests`, `forwarding`, `versions` | coordinators: replica selection, replies and repairs |
//! | `request_admission`, `deadlines` | coordinators: admission queueing and timeouts |
//! | `replicas`, `stored_versions` | replicas: accurate responses, no unexplained data loss |
//! | `handoff`, `recovery` | hints |
//! | `reaping` | tombstones that wait for all owners |
//! | `detector`, `gossip` | membership |
//! | `transfers`, `anti_entropy` | range transfers and anti-entropy |
//! | `periodic_tasks`, `throttle`, `background_admission` | configured periods and rates |
//! | `clients`, `stale_reads`, `fault_log` | no unexplained failure, stale read or message loss |
//! | `pacing`, `update_restarts` | clients: hedging, backoff and retry budgets |
//! | `metrics` | independent recomputation of the metrics |
//!
//! Each of these anomalies needs one of the listed causes:
//!
//! - **A replica drops a version:** A newer version arrived. The version was an expired tombstone. The key's new owners
//!   confirmed that they have the version. A `cleanup` ran. A crash or wipe destroyed the version.
//! - **A node deletes a hint:** A newer hint arrived. The owner acknowledged the hint. The hint or its tombstone
//!   expired. The disk was lost.
//! - **A read misses an acknowledged write:** The read and write quorums did not overlap, because R + W ≤ N, a stand-in
//!   responded, or the owners changed. They overlapped, but every shared node has lost the write. Timestamps, or
//!   truncated or merged clocks, hide the write.
//! - **An operation fails:** Too many replicas were suspected or failed. The timeout expired. The write conflicted. A
//!   fault prevented the client from reaching any node.
//! - **A replica fails a request:** The disk had an error. A queue or the hint store was full. The hint window had
//!   passed. The node had restarted and was waiting for its hints.
//! - **A message is lost:** A network partition, configured packet loss or the script dropped the message. The receiver
//!   had crashed.
//! - **A task runs late:** The process was paused, and ran the task when it resumed.

/// Reports a violation unless the condition holds. The message is prefixed with the node's or client's name.
macro_rules! require {
    ($ctx:expr, $property:ident, $holds:expr, $($text:tt)+) => {{
        let holds: bool = $holds;
        if !holds {
            $ctx.report_violation($crate::check::properties::Property::$property, &|| format!($($text)+));
        }
    }};
}

mod anti_entropy;
mod background_admission;
mod clients;
mod deadlines;
mod detector;
mod fault_log;
mod forwarding;
mod gossip;
mod handoff;
mod metrics;
mod pacing;
mod periodic_tasks;
mod reaping;
mod recovery;
mod replicas;
mod request_admission;
mod requests;
mod stale_reads;
mod step;
mod stored_versions;
mod throttle;
mod transfers;
mod update_restarts;
mod versions;

use std::cell::RefCell;

use crate::check::checker::Violations;
use crate::check::properties::{Property, PropertyGroup};
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::cluster::observation::{FinalState, Interest, NodeStep, Observation, Observer};
use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::time::SimTime;
use crate::measure::run_metrics::RunMetrics;
use crate::node::outputs::Input;
use crate::protocol::config::InitialPeerStatus;
use crate::protocol::disk::DiskFate;

use anti_entropy::{ExchangeAudit, ExchangeOutcomeAudit};
use clients::ClientAudit;
use deadlines::DeadlineAudit;
use detector::DetectorAudit;
use fault_log::FaultLog;
use forwarding::ForwardingAudit;
use gossip::GossipPushAudit;
use handoff::{HandoffAudit, ShadowHints};
use metrics::MetricsAudit;
use pacing::PacingAudit;
use periodic_tasks::PeriodicTaskAudit;
use reaping::ReapingAudit;
use recovery::RecoveryAudit;
use replicas::ReplicaAudit;
use request_admission::RequestAdmissionAudit;
use requests::{RequestAudit, SharedRequestState};
use stale_reads::StaleReadAudit;
use step::{AuditContext, AuditedStep, Pause};
use stored_versions::ShadowTable;
use transfers::{RingHistory, TransferAudit};
use versions::VersionAudit;

/// Audit state for one incarnation of a node, reset by a crash.
#[derive(Default)]
struct ProcessState {
    periodic_tasks: PeriodicTaskAudit,
    admission: RequestAdmissionAudit,
    deadlines: DeadlineAudit,
    requests: RequestAudit,
    forwarding: ForwardingAudit,
    replica: ReplicaAudit,
    handoff: HandoffAudit,
    gossip_pushes: GossipPushAudit,
    reaping: ReapingAudit,
    recovery: RecoveryAudit,
    detector: DetectorAudit,
    open_exchanges: ExchangeAudit,
    transfers: TransferAudit,
}

/// Audit state for a node or a client group's coordinator.
#[derive(Default)]
struct NodeState {
    process: ProcessState,
    pause: Pause,
    crashes: u32,
    /// The incarnation number with which the node last refuted a suspicion.
    refutation_number: Option<u32>,
    hints: ShadowHints,
    rings: RingHistory,
    versions: VersionAudit,
}

/// The auditor of one run.
pub struct Auditor<'a> {
    config: &'a RunConfig,
    violations: RefCell<Violations>,
    nodes: Vec<NodeState>,
    /// Indexed by node.
    tables: Vec<ShadowTable>,
    shared: SharedRequestState,
    exchanges: ExchangeOutcomeAudit,
    fault_log: FaultLog,
    clients: ClientAudit,
    pacing: Option<PacingAudit>,
    stale_reads: StaleReadAudit,
    metrics: MetricsAudit,
    may_reuse_dots: bool,
}

impl<'a> Auditor<'a> {
    /// Returns whether checking `property` requires an auditor.
    pub fn is_required_for(property: Property) -> bool {
        use Property::*;
        let requires_cause = matches!(property, LossesAreExplained | StaleReadsAreExplained | FailuresAreExplained);
        requires_cause
            || matches!(property, MovesComplete | MetricsMatchHistory)
            || property.group() == PropertyGroup::Contract
    }

    /// Creates an auditor for a new run.
    pub fn new(config: &'a RunConfig) -> Auditor<'a> {
        let count = config.node_names.len() + config.groups.len();
        Auditor {
            config,
            violations: RefCell::default(),
            nodes: (0..count).map(|_| NodeState::default()).collect(),
            tables: (0..count).map(|_| ShadowTable::default()).collect(),
            shared: SharedRequestState::default(),
            exchanges: ExchangeOutcomeAudit::default(),
            may_reuse_dots: false,
            fault_log: FaultLog::new(config),
            clients: ClientAudit::default(),
            pacing: PacingAudit::from_config(config),
            stale_reads: StaleReadAudit::default(),
            metrics: MetricsAudit::new(config),
        }
    }

    /// Returns all violations, after comparing `measured` with the recomputed metrics.
    pub fn finish(self, measured: Option<&RunMetrics>) -> Violations {
        let mut violations = self.violations.into_inner();
        if let Some(measured) = measured {
            self.metrics.check_against(self.config, measured, &mut violations);
        }
        violations
    }

    // Inlining would make every other observation pay for this function's stack frame.
    #[inline(never)]
    fn on_step(&mut self, now: SimTime, node_step: &NodeStep<'_>) {
        let node_id = node_step.node.id();
        let NodeState { process, pause, crashes, refutation_number, hints, rings, versions } =
            &mut self.nodes[node_id.index()];
        let ctx = AuditContext {
            config: self.config,
            protocol: node_step.protocol,
            violations: &self.violations,
            now,
            actor: Endpoint::node(node_id),
            pause: *pause,
            may_reuse_dots: self.may_reuse_dots,
        };
        let mut audited = AuditedStep::new(ctx, node_step);
        audited.collect_outputs(node_step.local_messages);
        let step = &audited;
        if step.is_from_banned_node() {
            require!(
                step,
                GossipIsExchanged,
                node_step.outputs.is_empty(),
                "processed a message from a replaced node although `cluster.membership.replaced_nodes` is `banned`"
            );
            return;
        }
        if let Input::Start = node_step.input {
            check_clean_start(step);
            require!(
                step,
                GossipIsExchanged,
                step.node.number_of(node_id) >= *refutation_number,
                "lost its incarnation number in a restart"
            );
        } else if step.received.is_some_and(|msg| msg.op.is_background()) {
            *refutation_number = step.node.number_of(node_id).filter(|number| *number > 0);
        }
        let table = &mut self.tables[node_id.index()];
        let ProcessState { periodic_tasks, requests, forwarding, replica, handoff, recovery, detector, .. } = process;
        detector.on_input(step, &self.fault_log);
        periodic_tasks.on_step(step);
        if step.is_idle() {
            gossip::check_step(step, detector);
            process.gossip_pushes.on_step(step);
            return detector.after_step(step);
        }
        if step.is_request_related() {
            self.clients.on_step(step);
            process.deadlines.on_step(step);
            let dequeued = process.admission.dequeue_if_woken(node_step.input);
            let mut audit_request = |step: &AuditedStep<'_>| {
                if !process.admission.defer_or_reject(step, dequeued.is_some(), requests.pending_replies) {
                    forwarding.on_step(step, detector);
                    requests.on_step(step, (&mut self.shared, &mut self.stale_reads), table, detector);
                    versions.on_step(step, table, replica);
                }
            };
            match &dequeued {
                Some((arrived_at, input)) => {
                    audit_request(&AuditedStep::for_dequeued_request(ctx, node_step, input, *arrived_at))
                }
                None => audit_request(step),
            }
            process.admission.after_step(step, requests.pending_replies);
        }
        rings.on_step(step);
        replica.on_step(step, rings, hints, &mut self.shared);
        handoff.on_step(step, hints, detector);
        recovery.on_step(step, *crashes);
        let is_foreground = step.is_foreground();
        if !is_foreground {
            gossip::check_step(step, detector);
            process.gossip_pushes.on_step(step);
            process.open_exchanges.on_step(step, detector);
            process.transfers.on_step(step, table, &mut self.fault_log);
        }
        detector.after_step(step);
        process.reaping.on_step(step, table);
        table.on_step(step, replica.is_idle(), &process.transfers);
        if !is_foreground {
            self.exchanges.on_step(step, &self.tables);
        }
    }

    /// Checks that the node has missed no deadline while it was running.
    fn check_deadlines(&self, now: SimTime, node: NodeId) {
        let NodeState { process, pause, .. } = &self.nodes[node.index()];
        let ctx = &AuditContext { pause: *pause, ..self.context_at(now, Endpoint::node(node)) };
        process.periodic_tasks.check_deadlines(ctx);
        process.admission.check_deadlines(ctx);
        process.requests.check_deadlines(ctx);
        process.forwarding.check_deadlines(ctx);
        process.recovery.check_deadlines(ctx);
    }

    fn on_down(&mut self, now: SimTime, node: NodeId, crashed: bool) {
        self.check_deadlines(now, node);
        self.fault_log.set_crashed(node, crashed);
        self.exchanges.mark_disturbed(node);
        let state = &mut self.nodes[node.index()];
        if crashed {
            state.process = ProcessState::default();
            state.pause = Pause::default();
            state.crashes += 1;
        } else {
            state.pause.begin(now);
        }
    }

    fn on_data_lost(&mut self, now: SimTime, node: NodeInspector<'_>, crash: Option<DiskFate>) {
        let node_id = node.id();
        let config = self.config;
        let state = &mut self.nodes[node_id.index()];
        let ctx = &AuditContext {
            config,
            protocol: &config.node,
            violations: &self.violations,
            now,
            actor: Endpoint::node(node_id),
            pause: state.pause,
            may_reuse_dots: self.may_reuse_dots,
        };
        let table = &mut self.tables[node_id.index()];
        let has_lost_data = table.on_data_lost(ctx, node, crash, self.fault_log.latest_fault_step());
        state.hints.on_data_lost(ctx, node, crash, table);
        state.versions.on_data_lost(has_lost_data, crash);
        self.may_reuse_dots |= has_lost_data && !config.node.versioning.new_id_after_wipe;
        if crash == Some(DiskFate::Lost) {
            state.refutation_number = None;
        }
        self.exchanges.mark_disturbed(node_id);
    }

    fn on_run_end(&mut self, now: SimTime, ending: &FinalState<'_>) {
        for node_id in (0..self.nodes.len() as u32).map(NodeId) {
            self.check_deadlines(now, node_id);
            let Some(node) = ending.nodes.get(node_id) else { continue };
            let NodeState { process, pause, rings, .. } = &self.nodes[node_id.index()];
            let ctx = &AuditContext {
                config: self.config,
                protocol: &self.config.node,
                violations: &self.violations,
                now,
                actor: Endpoint::node(node_id),
                pause: *pause,
                may_reuse_dots: self.may_reuse_dots,
            };
            let is_up = ending.up[node_id.index()];
            self.tables[node_id.index()].on_run_end(ctx, node, is_up);
            if is_up {
                process.transfers.on_run_end(ctx, (node, ending.nodes), rings, &self.tables[node_id.index()]);
            }
        }
        let ctx = &self.context_at(now, Endpoint::node(NodeId(0)));
        self.fault_log.check_membership_progress(ctx, ending);
        self.shared.check_read_repair_rate(ctx);
        self.clients.check_deadlines(ctx);
        self.metrics.on_run_end(now, ending);
    }

    fn context_at(&self, now: SimTime, actor: Endpoint) -> AuditContext<'_> {
        AuditContext {
            config: self.config,
            protocol: &self.config.node,
            violations: &self.violations,
            now,
            actor,
            pause: Pause::default(),
            may_reuse_dots: self.may_reuse_dots,
        }
    }

    /// Records the nodes' initial data.
    fn on_first_placement(&mut self, nodes: Inspector<'_>) {
        self.stale_reads.initial_values = nodes.initial_values().cloned();
        for (node, table) in nodes.iter().zip(&mut self.tables) {
            table.init(node);
        }
    }
}

/// Checks that a new process inherits no in-memory state.
fn check_clean_start(step: &AuditedStep<'_>) {
    let node = step.node;
    let may_suspect = step.protocol().membership.after_restart == InitialPeerStatus::Suspects;
    let is_clean =
        (may_suspect || node.suspects().next().is_none()) && node.requests_open() == 0 && node.exchanges_open() == 0;
    require!(
        step,
        IncarnationsAreSeparate,
        is_clean,
        "started with suspicions, requests or exchanges left over from its previous process"
    );
}

impl Observer for Auditor<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            faults: true,
            totals: true,
            messages: true,
            steps: true,
            ..Interest::default()
        }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let config = self.config;
        let violations = &self.violations;
        let may_reuse_dots = self.may_reuse_dots;
        let context_for = |actor| AuditContext {
            config,
            protocol: &config.node,
            violations,
            now,
            actor,
            pause: Pause::default(),
            may_reuse_dots,
        };
        if let Some(pacing) = &mut self.pacing {
            pacing.observe(&context_for(Endpoint::node(NodeId(0))), observation);
        }
        match *observation {
            Observation::Handled(step) => self.on_step(now, step),
            Observation::Sent { header, message, fate, .. } => {
                self.fault_log.on_sent(&context_for(header.from), header, message, fate);
                if header.from.as_client().is_some() {
                    self.clients.on_sent(&context_for(header.from), header, message, &self.fault_log);
                }
            }
            Observation::Arrived { header, message, sent_at, end } => {
                self.fault_log.on_arrived(&context_for(header.from), header, sent_at, end);
                if header.to.as_client().is_some() {
                    self.clients.on_arrived(&context_for(header.to), header, message, end);
                }
            }
            Observation::Node { .. }
            | Observation::StepBegins { .. }
            | Observation::LevelChosen { .. }
            | Observation::MultiGetEnded(_)
            | Observation::Resent { .. } => {}
            Observation::UpdateRestarts { put, .. } => {
                let ctx = context_for(Endpoint::client(put.session()));
                require!(ctx, LimitsAreKept, self.pacing.is_some(), "exceeded the configured number of retries");
            }
            Observation::Bucket { .. } | Observation::LoadWindow { .. } | Observation::FirstValue { .. } => {}
            Observation::Due { .. }
            | Observation::MissedOnlyRemoteWrites
            | Observation::BeforeReaches { .. }
            | Observation::Levels(_)
            | Observation::MembersChanged(_)
            | Observation::SeriesBoundary { .. }
            | Observation::SeriesDrained { .. } => {}
            Observation::Placed { placement, nodes, .. } => {
                if self.stale_reads.record_initial_placement(placement) {
                    self.on_first_placement(nodes);
                }
            }
            Observation::Started { op, kind, group, session, key, intended_at, windows, part } => {
                let ctx = &context_for(Endpoint::client(session));
                self.metrics.on_op_started(ctx, (op, kind, part), (group, windows), intended_at);
                if !PacingAudit::applies_to(ctx, group) {
                    self.clients.on_op_started(now, op, kind, group);
                }
                self.stale_reads.on_op_started(now, self.config.node.versioning.scheme, op, kind, key);
            }
            Observation::Finished(finished) => {
                let ctx = &context_for(Endpoint::client(finished.session));
                self.clients.on_op_finished(ctx, finished, &self.fault_log);
                let is_stale = self.stale_reads.on_op_finished(ctx, finished, &self.tables);
                self.metrics.on_op_finished(ctx, finished, is_stale);
            }
            Observation::Merged { .. } | Observation::Inspected { .. } => {}
            Observation::RingFetched { group, .. } => self.clients.on_ring_fetched(config, violations, now, group),
            Observation::FaultBegins { step } => self.fault_log.on_fault(now, step, true),
            Observation::FaultEnds { step, .. } => self.fault_log.on_fault(now, step, false),
            Observation::Down { node, crashed, .. } => self.on_down(now, node, crashed),
            Observation::Up { node, .. } => {
                self.fault_log.set_crashed(node, false);
                self.nodes[node.index()].pause.end(now);
            }
            Observation::DataLost { node, crash, nodes } => self.on_data_lost(now, nodes.node(node), crash),
            Observation::WindowOpens { window, .. } => self.metrics.on_window_change(now, window, true),
            Observation::WindowCloses { window, .. } => self.metrics.on_window_change(now, window, false),
            Observation::Over(ending) => self.on_run_end(now, ending),
        }
    }
}
