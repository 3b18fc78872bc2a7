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
//! | `account` | a second account of the metrics |

/// Adds a violation unless a condition holds. The text continues a sentence whose subject is the node or client.
macro_rules! require {
    ($at:expr, $property:ident, $holds:expr, $($text:tt)+) => {{
        let holds: bool = $holds;
        if !holds {
            $at.violated($crate::check::properties::Property::$property, &|| format!($($text)+));
        }
    }};
}

mod account;
mod background_admission;
mod clients;
mod copies;
mod deadlines;
mod detector;
mod exchanges;
mod fault_log;
mod forwards;
mod gossip;
mod handoff;
mod pacing;
mod periods;
mod reaping;
mod recovery;
mod replicas;
mod request_admission;
mod requests;
mod restarts;
mod stale;
mod step;
mod throttle;
mod transfers;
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
use crate::protocol::config::AfterRestart;
use crate::protocol::disk::DiskFate;

use account::Account;
use clients::Clients;
use copies::Copies;
use deadlines::Deadlines;
use detector::Suspicions;
use exchanges::{Exchanges, OpenExchanges};
use fault_log::FaultLog;
use forwards::Forwards;
use gossip::Pushes;
use handoff::{Deliveries, KeptHints};
use pacing::Pacing;
use periods::Periods;
use reaping::Reaping;
use recovery::Recovery;
use replicas::Replica;
use request_admission::Places;
use requests::{Requests, SharedRecords};
use stale::StaleReads;
use step::{AuditedStep, EndpointAt, Pause};
use transfers::{Rings, Transfers};
use versions::Versions;

/// The records of one incarnation of a node.
#[derive(Default)]
struct Process {
    periods: Periods,
    places: Places,
    deadlines: Deadlines,
    requests: Requests,
    forwards: Forwards,
    replica: Replica,
    deliveries: Deliveries,
    pushes: Pushes,
    reaping: Reaping,
    recovery: Recovery,
    suspicions: Suspicions,
    open_exchanges: OpenExchanges,
    transfers: Transfers,
}

/// The records of one node, or of the coordinator within a group of clients.
#[derive(Default)]
struct Records {
    process: Process,
    pause: Pause,
    crashes: u32,
    /// The number under which it has last denied a suspicion.
    denied: Option<u32>,
    hints: KeptHints,
    rings: Rings,
    versions: Versions,
}

/// The auditor of one run.
pub struct Auditor<'a> {
    config: &'a RunConfig,
    found: RefCell<Violations>,
    nodes: Vec<Records>,
    /// By node.
    copies: Vec<Copies>,
    shared: SharedRecords,
    exchanges: Exchanges,
    fault_log: FaultLog,
    clients: Clients,
    pacing: Option<Pacing>,
    stale: StaleReads,
    account: Account,
}

impl<'a> Auditor<'a> {
    /// Whether it takes an auditor to check a property.
    pub fn checks(property: Property) -> bool {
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
            copies: (0..count).map(|_| Copies::default()).collect(),
            shared: SharedRecords::default(),
            exchanges: Exchanges::default(),
            fault_log: FaultLog::new(config),
            clients: Clients::default(),
            pacing: Pacing::of(config),
            stale: StaleReads::default(),
            account: Account::new(config),
        }
    }

    /// The violations. `measured` is compared with the second account.
    pub fn finish(self, measured: Option<&Measured>) -> Violations {
        let mut found = self.found.into_inner();
        if let Some(measured) = measured {
            self.account.compare(self.config, measured, &mut found);
        }
        found
    }

    // Inlined, its frame would be set up for every other observation too.
    #[inline(never)]
    fn on_step(&mut self, now: SimTime, step: &NodeStep<'_>) {
        let me = step.here.id();
        let Records { process, pause, crashes, denied, hints, rings, versions } = &mut self.nodes[me.index()];
        let endpoint = EndpointAt {
            config: self.config,
            protocol: step.protocol,
            found: &self.found,
            now,
            who: Endpoint::node(me),
            pause: *pause,
        };
        let mut audited = AuditedStep::new(endpoint, step);
        audited.gather(step.local);
        let at = &audited;
        if at.is_from_banned() {
            require!(at, GossipIsExchanged, step.outputs.is_empty(), "acted on a message of a banned node");
            return;
        }
        if let Input::Start = step.input {
            starts_afresh(at);
            require!(at, GossipIsExchanged, at.here.number_of(me) >= *denied, "has forgotten its incarnation number");
        } else if at.received.is_some_and(|mail| mail.op.is_background()) {
            *denied = at.here.number_of(me).filter(|number| *number > 0);
        }
        let copies = &mut self.copies[me.index()];
        let Process { periods, requests, forwards, replica, deliveries, recovery, suspicions, .. } = process;
        suspicions.on_input(at, &self.fault_log);
        periods.on_step(at);
        if at.is_idle() {
            gossip::on_step(at, suspicions);
            process.pushes.on_step(at);
            return suspicions.after_step(at);
        }
        if at.concerns_requests() {
            self.clients.on_step(at);
            process.deadlines.on_step(at);
            let called = process.places.called_by(step.input);
            let mut audit_request = |at: &AuditedStep<'_>| {
                if !process.places.holds_back(at, called.is_some(), requests.unanswered) {
                    forwards.on_step(at, suspicions);
                    requests.on_step(at, (&mut self.shared, &mut self.stale), copies, suspicions);
                    versions.on_step(at, copies, replica);
                }
            };
            match &called {
                Some((arrived_at, input)) => {
                    audit_request(&AuditedStep::of_admitted(endpoint, step, input, *arrived_at))
                }
                None => audit_request(at),
            }
            process.places.after_step(at, requests.unanswered);
        }
        rings.on_step(at);
        replica.on_step(at, rings, hints, &mut self.shared);
        deliveries.on_step(at, hints, suspicions);
        recovery.on_step(at, *crashes);
        let is_foreground = at.is_foreground();
        if !is_foreground {
            gossip::on_step(at, suspicions);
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
        let at = &EndpointAt { pause: *pause, ..self.endpoint_at(now, Endpoint::node(node)) };
        process.periods.nothing_is_overdue(at);
        process.places.nothing_is_overdue(at);
        process.requests.nothing_is_overdue(at);
        process.forwards.nothing_is_overdue(at);
        process.recovery.nothing_is_overdue(at);
    }

    fn on_down(&mut self, now: SimTime, node: NodeId, crashed: bool) {
        self.nothing_is_overdue(now, node);
        self.fault_log.on_process(node, crashed);
        self.exchanges.disturb(node);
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
        let at = &EndpointAt {
            config,
            protocol: &config.node,
            found: &self.found,
            now,
            who: Endpoint::node(node),
            pause: records.pause,
        };
        let copies = &mut self.copies[node.index()];
        let has_lost = copies.on_data_lost(at, here, crash, self.fault_log.wipe());
        records.hints.on_data_lost(at, here, crash, copies);
        records.versions.on_data_lost(has_lost, crash);
        if crash == Some(DiskFate::Lost) {
            records.denied = None;
        }
        self.exchanges.disturb(node);
    }

    fn at_the_end(&mut self, now: SimTime, ending: &Ending<'_>) {
        for node in (0..self.nodes.len() as u32).map(NodeId) {
            self.nothing_is_overdue(now, node);
            let Some(here) = ending.nodes.get(node) else { continue };
            let Records { process, pause, rings, .. } = &self.nodes[node.index()];
            let at = &EndpointAt {
                config: self.config,
                protocol: &self.config.node,
                found: &self.found,
                now,
                who: Endpoint::node(node),
                pause: *pause,
            };
            let is_up = ending.up[node.index()];
            self.copies[node.index()].at_the_end(at, here, is_up);
            if is_up {
                process.transfers.at_the_end(at, (here, ending.nodes), rings, &self.copies[node.index()]);
            }
        }
        let at = &self.endpoint_at(now, Endpoint::node(NodeId(0)));
        self.fault_log.moves_go_on(at, ending);
        self.shared.repairs_follow_their_chance(at);
        self.clients.nothing_is_overdue(at);
        self.account.at_the_end(now, ending);
    }

    fn endpoint_at(&self, now: SimTime, who: Endpoint) -> EndpointAt<'_> {
        EndpointAt {
            config: self.config,
            protocol: &self.config.node,
            found: &self.found,
            now,
            who,
            pause: Pause::default(),
        }
    }

    /// The run begins with what the nodes hold now.
    fn on_first_placement(&mut self, nodes: Inspector<'_>) {
        self.stale.first = nodes.initial_values().cloned();
        for (here, copies) in nodes.iter().zip(&mut self.copies) {
            copies.begin(here);
        }
    }
}

/// A process begins without the memory of its predecessor.
fn starts_afresh(at: &AuditedStep<'_>) {
    let here = at.here;
    let may_suspect = at.protocol().membership.after_restart == AfterRestart::Suspects;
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
        let of = |who| EndpointAt { config, protocol: &config.node, found, now, who, pause: Pause::default() };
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
                if self.stale.begin(placement) {
                    self.on_first_placement(nodes);
                }
            }
            Observation::Started { op, kind, group, session, key, intended_at, windows, part } => {
                let at = &of(Endpoint::client(session));
                self.account.started(at, (op, kind, part), (group, windows), intended_at);
                if !Pacing::applies_to(at, group) {
                    self.clients.started(now, op, kind, group);
                }
                self.stale.started(now, op, kind, key);
            }
            Observation::Finished(finished) => {
                let at = &of(Endpoint::client(finished.session));
                self.clients.finished(at, finished, &self.fault_log);
                let is_stale = self.stale.finished(at, finished, &self.copies);
                self.account.finished(at, finished, is_stale);
            }
            Observation::Merged { .. } | Observation::Inspected { .. } => {}
            Observation::RingFetched { group } => self.clients.on_ring_fetched(config, found, now, group),
            Observation::FaultBegins { step } => self.fault_log.on_fault(now, step, true),
            Observation::FaultEnds { step, .. } => self.fault_log.on_fault(now, step, false),
            Observation::Down { node, crashed, .. } => self.on_down(now, node, crashed),
            Observation::Up { node, .. } => {
                self.fault_log.on_process(node, false);
                self.nodes[node.index()].pause.end(now);
            }
            Observation::DataLost { node, crash, nodes } => self.on_data_lost(now, nodes.of(node), crash),
            Observation::WindowOpens { window, .. } => self.account.on_window(now, window, true),
            Observation::WindowCloses { window, .. } => self.account.on_window(now, window, false),
            Observation::Over(ending) => self.at_the_end(now, ending),
        }
    }
}
