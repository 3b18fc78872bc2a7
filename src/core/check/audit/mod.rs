//! The auditor: an observer that checks the contract of each mechanism when it acts.
//!
//! The judge asks what holds in the end, and must excuse whatever a fault may have caused. The auditor sees every step
//! of every node, and compares it with what the configuration promises. A fault excuses only the step that it touches.
//! It keeps its own records, and shares no decision with the protocol.
//!
//! | module | contracts |
//! |---|---|
//! | `requests`, `forwards`, `versions` | coordinators: whom they ask, what they reply, whom they repair |
//! | `request_admission` | coordinators: which requests wait for admission |
//! | `replicas`, `copies` | replicas: honest answers, and a cause for every copy that vanishes |
//! | `handoff`, `recovery` | hints |
//! | `reaping` | tombstones that wait for all owners |
//! | `detector`, `gossip` | membership |
//! | `transfers`, `exchanges` | moving ranges, and anti-entropy |
//! | `periods`, `throttle`, `background_admission` | configured times and rates |
//! | `clients`, `stale`, `fault_log` | a cause for every failure, stale read and lost message |
//! | `pacing` | clients: hedges, backoff and retry budgets |
//! | `metrics` | a second account of the metrics |

/// Adds a violation unless a condition holds. The text continues a sentence whose subject is the node or client.
macro_rules! require {
    ($at:expr, $property:ident, $holds:expr, $($text:tt)+) => {{
        let holds: bool = $holds;
        if !holds {
            $at.report_violation($crate::check::properties::Property::$property, &|| format!($($text)+));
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

use crate::check::judge::Violations;
use crate::check::properties::{Property, PropertyGroup};
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::cluster::observation::{Ending, Interest, NodeStep, Observation, Observer};
use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::time::SimTime;
use crate::measure::measured::Measured;
use crate::node::outputs::Input;
use crate::protocol::config::RestartPeerState;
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

/// The records of one incarnation of a node.
#[derive(Default)]
struct Process {
    periods: PeriodicTaskAudit,
    places: RequestAdmissionAudit,
    deadlines: DeadlineAudit,
    requests: RequestAudit,
    forwards: ForwardingAudit,
    replica: ReplicaAudit,
    deliveries: HandoffAudit,
    pushes: GossipPushAudit,
    reaping: ReapingAudit,
    recovery: RecoveryAudit,
    suspicions: DetectorAudit,
    open_exchanges: ExchangeAudit,
    transfers: TransferAudit,
}

/// The records of one node, or of the coordinator within a group of clients.
#[derive(Default)]
struct Records {
    process: Process,
    pause: Pause,
    crashes: u32,
    /// The number under which it has last denied a suspicion.
    denied: Option<u32>,
    hints: ShadowHints,
    rings: RingHistory,
    versions: VersionAudit,
}

/// The auditor of one run.
pub struct Auditor<'a> {
    config: &'a RunConfig,
    found: RefCell<Violations>,
    nodes: Vec<Records>,
    /// By node.
    copies: Vec<ShadowTable>,
    shared: SharedRequestState,
    exchanges: ExchangeOutcomeAudit,
    fault_log: FaultLog,
    clients: ClientAudit,
    pacing: Option<PacingAudit>,
    stale: StaleReadAudit,
    account: MetricsAudit,
}

impl<'a> Auditor<'a> {
    /// Whether it takes an auditor to check a property.
    pub fn is_required_for(property: Property) -> bool {
        use Property::*;
        let explains = matches!(property, LossesAreExplained | StaleReadsAreExplained | FailuresAreExplained);
        explains
            || matches!(property, MovesComplete | MetricsMatchHistory)
            || property.group() == PropertyGroup::Contract
    }

    /// The auditor of a run that begins.
    pub fn new(config: &'a RunConfig) -> Auditor<'a> {
        let count = config.node_names.len() + config.groups.len();
        Auditor {
            config,
            found: RefCell::default(),
            nodes: (0..count).map(|_| Records::default()).collect(),
            copies: (0..count).map(|_| ShadowTable::default()).collect(),
            shared: SharedRequestState::default(),
            exchanges: ExchangeOutcomeAudit::default(),
            fault_log: FaultLog::new(config),
            clients: ClientAudit::default(),
            pacing: PacingAudit::from_config(config),
            stale: StaleReadAudit::default(),
            account: MetricsAudit::new(config),
        }
    }

    /// The violations. `measured` is compared with the second account.
    pub fn finish(self, measured: Option<&Measured>) -> Violations {
        let mut found = self.found.into_inner();
        if let Some(measured) = measured {
            self.account.check_against(self.config, measured, &mut found);
        }
        found
    }

    // Inlined, its frame would be set up for every other observation too.
    #[inline(never)]
    fn on_step(&mut self, now: SimTime, step: &NodeStep<'_>) {
        let me = step.node.id();
        let Records { process, pause, crashes, denied, hints, rings, versions } = &mut self.nodes[me.index()];
        let endpoint = AuditContext {
            config: self.config,
            protocol: step.protocol,
            violations: &self.found,
            now,
            actor: Endpoint::node(me),
            pause: *pause,
        };
        let mut audited = AuditedStep::new(endpoint, step);
        audited.collect_outputs(step.local_messages);
        let at = &audited;
        if at.is_from_banned_node() {
            require!(at, GossipIsExchanged, step.outputs.is_empty(), "acted on a message of a banned node");
            return;
        }
        if let Input::Start = step.input {
            starts_afresh(at);
            require!(at, GossipIsExchanged, at.node.number_of(me) >= *denied, "has forgotten its incarnation number");
        } else if at.received.is_some_and(|mail| mail.op.is_background()) {
            *denied = at.node.number_of(me).filter(|number| *number > 0);
        }
        let copies = &mut self.copies[me.index()];
        let Process { periods, requests, forwards, replica, deliveries, recovery, suspicions, .. } = process;
        suspicions.on_input(at, &self.fault_log);
        periods.on_step(at);
        if at.is_idle() {
            gossip::check_step(at, suspicions);
            process.pushes.on_step(at);
            return suspicions.after_step(at);
        }
        if at.is_request_related() {
            self.clients.on_step(at);
            process.deadlines.on_step(at);
            let called = process.places.dequeue_if_woken(step.input);
            let mut audit_request = |at: &AuditedStep<'_>| {
                if !process.places.defer_or_reject(at, called.is_some(), requests.pending_replies) {
                    forwards.on_step(at, suspicions);
                    requests.on_step(at, (&mut self.shared, &mut self.stale), copies, suspicions);
                    versions.on_step(at, copies, replica);
                }
            };
            match &called {
                Some((arrived_at, input)) => {
                    audit_request(&AuditedStep::for_admitted_request(endpoint, step, input, *arrived_at))
                }
                None => audit_request(at),
            }
            process.places.after_step(at, requests.pending_replies);
        }
        rings.on_step(at);
        replica.on_step(at, rings, hints, &mut self.shared);
        deliveries.on_step(at, hints, suspicions);
        recovery.on_step(at, *crashes);
        let is_foreground = at.is_foreground();
        if !is_foreground {
            gossip::check_step(at, suspicions);
            process.pushes.on_step(at);
            process.open_exchanges.on_step(at, suspicions);
            process.transfers.on_step(at, copies, &mut self.fault_log);
        }
        suspicions.after_step(at);
        process.reaping.on_step(at, copies);
        copies.on_step(at, replica.is_idle(), &process.transfers);
        if !is_foreground {
            self.exchanges.on_step(at, &self.copies);
        }
    }

    /// Whatever was due at a node that runs has been done.
    fn nothing_is_overdue(&self, now: SimTime, node: NodeId) {
        let Records { process, pause, .. } = &self.nodes[node.index()];
        let at = &AuditContext { pause: *pause, ..self.endpoint_at(now, Endpoint::node(node)) };
        process.periods.check_deadlines(at);
        process.places.check_deadlines(at);
        process.requests.check_deadlines(at);
        process.forwards.check_deadlines(at);
        process.recovery.check_deadlines(at);
    }

    fn on_down(&mut self, now: SimTime, node: NodeId, crashed: bool) {
        self.nothing_is_overdue(now, node);
        self.fault_log.set_crashed(node, crashed);
        self.exchanges.mark_disturbed(node);
        let records = &mut self.nodes[node.index()];
        if crashed {
            records.process = Process::default();
            records.pause = Pause::default();
            records.crashes += 1;
        } else {
            records.pause.begin(now);
        }
    }

    fn on_data_lost(&mut self, now: SimTime, here: Inspected<'_>, crash: Option<DiskFate>) {
        let node = here.id();
        let config = self.config;
        let records = &mut self.nodes[node.index()];
        let at = &AuditContext {
            config,
            protocol: &config.node,
            violations: &self.found,
            now,
            actor: Endpoint::node(node),
            pause: records.pause,
        };
        let copies = &mut self.copies[node.index()];
        let has_lost = copies.on_data_lost(at, here, crash, self.fault_log.latest_fault_step());
        records.hints.on_data_lost(at, here, crash, copies);
        records.versions.on_data_lost(has_lost, crash);
        if crash == Some(DiskFate::Lost) {
            records.denied = None;
        }
        self.exchanges.mark_disturbed(node);
    }

    fn at_the_end(&mut self, now: SimTime, ending: &Ending<'_>) {
        for node in (0..self.nodes.len() as u32).map(NodeId) {
            self.nothing_is_overdue(now, node);
            let Some(here) = ending.nodes.get(node) else { continue };
            let Records { process, pause, rings, .. } = &self.nodes[node.index()];
            let at = &AuditContext {
                config: self.config,
                protocol: &self.config.node,
                violations: &self.found,
                now,
                actor: Endpoint::node(node),
                pause: *pause,
            };
            let is_up = ending.up[node.index()];
            self.copies[node.index()].on_run_end(at, here, is_up);
            if is_up {
                process.transfers.on_run_end(at, (here, ending.nodes), rings, &self.copies[node.index()]);
            }
        }
        let at = &self.endpoint_at(now, Endpoint::node(NodeId(0)));
        self.fault_log.check_membership_progress(at, ending);
        self.shared.check_read_repair_rate(at);
        self.clients.check_deadlines(at);
        self.account.on_run_end(now, ending);
    }

    fn endpoint_at(&self, now: SimTime, who: Endpoint) -> AuditContext<'_> {
        AuditContext {
            config: self.config,
            protocol: &self.config.node,
            violations: &self.found,
            now,
            actor: who,
            pause: Pause::default(),
        }
    }

    /// The run begins with what the nodes hold now.
    fn on_first_placement(&mut self, nodes: Inspector<'_>) {
        self.stale.initial_values = nodes.initial_values().cloned();
        for (here, copies) in nodes.iter().zip(&mut self.copies) {
            copies.init(here);
        }
    }
}

/// A process begins without the memory of its predecessor.
fn starts_afresh(at: &AuditedStep<'_>) {
    let here = at.node;
    let may_suspect = at.protocol().membership.after_restart == RestartPeerState::Suspects;
    let is_blank =
        (may_suspect || here.suspects().next().is_none()) && here.requests_open() == 0 && here.exchanges_open() == 0;
    require!(at, IncarnationsAreSeparate, is_blank, "started with suspicions, requests or exchanges");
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
        let found = &self.found;
        let of = |who| AuditContext {
            config,
            protocol: &config.node,
            violations: found,
            now,
            actor: who,
            pause: Pause::default(),
        };
        if let Some(pacing) = &mut self.pacing {
            pacing.observe(&of(Endpoint::node(NodeId(0))), observation);
        }
        match *observation {
            Observation::Handled(step) => self.on_step(now, step),
            Observation::Sent { header, message, fate, .. } => {
                self.fault_log.on_sent(&of(header.from), header, message, fate);
                if header.from.as_client().is_some() {
                    self.clients.on_sent(&of(header.from), header, message, &self.fault_log);
                }
            }
            Observation::Arrived { header, message, sent_at, end } => {
                self.fault_log.on_arrived(&of(header.from), header, sent_at, end);
                if header.to.as_client().is_some() {
                    self.clients.on_arrived(&of(header.to), header, message, end);
                }
            }
            Observation::Node { .. }
            | Observation::StepBegins { .. }
            | Observation::LevelChosen { .. }
            | Observation::MultiGetEnded(_)
            | Observation::Resent { .. } => {}
            Observation::UpdateRestarts { put, .. } => {
                let at = of(Endpoint::client(put.session()));
                require!(at, LimitsAreKept, self.pacing.is_some(), "retried more often than configured");
            }
            Observation::Bucket { .. } | Observation::LoadWindow { .. } | Observation::FirstValue { .. } => {}
            Observation::Due { .. }
            | Observation::MissedOnlyRemoteWrites
            | Observation::BeforeReaches { .. }
            | Observation::Levels(_)
            | Observation::MembersChanged(_)
            | Observation::SeriesBoundary { .. }
            | Observation::SeriesDrained { .. } => {}
            Observation::Placed { placement, nodes } => {
                if self.stale.record_initial_placement(placement) {
                    self.on_first_placement(nodes);
                }
            }
            Observation::Started { op, kind, group, session, key, intended_at, windows, part } => {
                let at = &of(Endpoint::client(session));
                self.account.on_op_started(at, (op, kind, part), (group, windows), intended_at);
                if !PacingAudit::applies_to(at, group) {
                    self.clients.on_op_started(now, op, kind, group);
                }
                self.stale.on_op_started(now, op, kind, key);
            }
            Observation::Finished(finished) => {
                let at = &of(Endpoint::client(finished.session));
                self.clients.on_op_finished(at, finished, &self.fault_log);
                let is_stale = self.stale.on_op_finished(at, finished, &self.copies);
                self.account.on_op_finished(at, finished, is_stale);
            }
            Observation::Merged { .. } | Observation::Inspected { .. } => {}
            Observation::RingFetched { group } => self.clients.on_ring_fetched(config, found, now, group),
            Observation::FaultBegins { step } => self.fault_log.on_fault(now, step, true),
            Observation::FaultEnds { step, .. } => self.fault_log.on_fault(now, step, false),
            Observation::Down { node, crashed, .. } => self.on_down(now, node, crashed),
            Observation::Up { node, .. } => {
                self.fault_log.set_crashed(node, false);
                self.nodes[node.index()].pause.end(now);
            }
            Observation::DataLost { node, crash, nodes } => self.on_data_lost(now, nodes.node(node), crash),
            Observation::WindowOpens { window, .. } => self.account.on_window_change(now, window, true),
            Observation::WindowCloses { window, .. } => self.account.on_window_change(now, window, false),
            Observation::Over(ending) => self.at_the_end(now, ending),
        }
    }
}
