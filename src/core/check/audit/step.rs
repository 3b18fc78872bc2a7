//! What every contract is given: who acts and when, and for a step of a node what it received and sent.

use std::cell::RefCell;
use std::ops::Deref;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::check::judge::{NameResolver, Violations, covers};
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::cluster::observation::NodeStep;
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::geography::Geography;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input, LocalMessage, Output};
use crate::protocol::config::{Config, Deletes, ReplacedNodePolicy, RequestAdmission, TombstoneTtlStart};
use crate::protocol::node_event::NodeEvent;
use crate::ring::{ChangeLog, MemberStatus, Placement};
use crate::version::{NextCounter, Scheme, Version};

/// The last pause of a process: the only excuse for being late.
#[derive(Clone, Copy, Default)]
pub(super) struct Pause {
    from: SimTime,
    /// The end of time while it lasts.
    to: SimTime,
}

impl Pause {
    const LASTS: SimTime = SimTime(u64::MAX);

    pub fn begin(&mut self, now: SimTime) {
        if self.to < now {
            self.from = now;
        }
        self.to = Pause::LASTS;
    }

    pub fn end(&mut self, now: SimTime) {
        if self.to == Pause::LASTS {
            self.to = now;
        }
    }

    pub fn ended_at(self) -> SimTime {
        self.to
    }
}

/// A node or a client at one instant.
#[derive(Clone, Copy)]
pub(super) struct AuditContext<'a> {
    pub config: &'a RunConfig,
    /// In a step of a node with today's number of copies.
    pub protocol: &'a Config,
    pub violations: &'a RefCell<Violations>,
    pub now: SimTime,
    pub actor: Endpoint,
    pub pause: Pause,
}

impl<'a> AuditContext<'a> {
    #[cold]
    pub fn report_violation(&self, property: Property, text: &dyn Fn() -> String) {
        let who = match (self.actor.as_node(), self.actor.as_client()) {
            (Some(node), _) => self.names().node(node),
            (None, session) => self.names().session(session.expect("an endpoint is a node or a client")),
        };
        // Formatting a name borrows the violations, so the example is written first.
        let is_first = self.violations.borrow().of(property).is_none();
        let example = if is_first { format!("{who} {}", text()) } else { String::new() };
        self.violations.borrow_mut().add_at(property, Some(self.now), &[], || example);
    }

    /// Adds a violation of the cluster as a whole.
    #[cold]
    pub fn report_cluster_violation(&self, property: Property, text: String) {
        self.violations.borrow_mut().add(property, || text);
    }

    pub fn names(&self) -> NameResolver<'a> {
        NameResolver::new(self.config).recording_into(self.violations)
    }

    pub fn protocol(&self) -> &'a Config {
        self.protocol
    }

    pub fn scheme(&self) -> Scheme {
        self.config.node.versioning.scheme
    }

    /// Whether something that was due should have happened before now.
    pub fn is_overdue(&self, due: SimTime) -> bool {
        self.now > due && !(self.pause.from <= due && self.now <= self.pause.to)
    }

    /// Whether now is the time for something that is due.
    pub fn is_on_time(&self, due: SimTime) -> bool {
        self.now >= due && !self.is_overdue(due)
    }

    /// Whether the process is paused, or catches up at the end of a pause.
    pub fn is_catching_up(&self) -> bool {
        self.pause.from < self.pause.to && self.now <= self.pause.to
    }

    /// Whether some of these versions is another one, or replaces it.
    pub fn is_covered(&self, version: &Version, by: &[Version]) -> bool {
        by.iter().any(|newer| covers(newer, version, self.scheme()))
    }

    /// Whether a version covers all that those cover which it covers. Truncated and merged clocks do not.
    pub fn is_version_order_transitive(&self) -> bool {
        !matches!(
            self.scheme(),
            Scheme::VectorClock { max_entries: Some(_), .. } | Scheme::VectorClock { next: NextCounter::Merged, .. }
        )
    }

    /// When the lifetime of a tombstone ends by the clock of its holder, if it counts from its delete.
    pub fn tombstone_expiry(&self, version: &Version) -> Option<SimTime> {
        match self.protocol().deletes {
            _ if !version.is_tombstone() => None,
            Deletes::Remove => Some(SimTime::ZERO),
            Deletes::Tombstone { keep, from: TombstoneTtlStart::Delete } => {
                keep.map(|keep| version.deleted_at() + keep)
            }
            Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. } => None,
        }
    }

    /// What the clock of a node shows.
    pub fn local_time(&self, node: Inspected<'_>) -> SimTime {
        SimTime(self.now.0.saturating_add_signed(node.hardware().skew))
    }

    /// Whether a version is a tombstone that has expired at a node.
    pub fn has_expired(&self, version: &Version, node: Inspected<'_>) -> bool {
        self.tombstone_expiry(version).is_some_and(|end| self.local_time(node) >= end)
    }
}

/// A message that a node sends or receives. The peer is the node itself where it asks its own storage.
#[derive(Clone, Copy)]
pub(super) struct PeerMessage<'a> {
    pub peer: Endpoint,
    pub op: OpId,
    pub attempt: u16,
    pub message: &'a Message,
}

impl PeerMessage<'_> {
    /// The peer of a message between nodes.
    pub fn peer_node(&self) -> NodeId {
        self.peer.as_node().expect("clients only ask, and get only replies")
    }
}

/// A step of a node.
pub(super) struct AuditedStep<'a> {
    endpoint: AuditContext<'a>,
    pub node_id: NodeId,
    /// The node after the step.
    pub node: Inspected<'a>,
    pub cluster: Inspector<'a>,
    pub placement: &'a Rc<Placement>,
    pub changes: &'a ChangeLog,
    pub geography: &'a Geography,
    pub input: &'a Input,
    pub outputs: &'a [Output],
    pub received: Option<PeerMessage<'a>>,
    /// When the input came: before now if it is a request that has waited for admission.
    pub arrived_at: SimTime,
    pub background_timer: Option<BackgroundTimer>,
    /// In order.
    pub sent: SmallVec<[PeerMessage<'a>; 8]>,
    pub node_events: SmallVec<[&'a NodeEvent; 4]>,
    /// Whether disk latency is not modelled.
    pub is_storage_instant: bool,
}

impl<'a> Deref for AuditedStep<'a> {
    type Target = AuditContext<'a>;

    fn deref(&self) -> &AuditContext<'a> {
        &self.endpoint
    }
}

impl<'a> AuditedStep<'a> {
    /// The step without what it has sent and noted, which [`AuditedStep::collect_outputs`] adds in place.
    #[inline(always)]
    pub fn new(endpoint: AuditContext<'a>, step: &NodeStep<'a>) -> AuditedStep<'a> {
        let &NodeStep {
            node: here,
            input,
            outputs,
            placement,
            changes,
            geography,
            nodes,
            has_instant_storage: is_instant,
            ..
        } = step;
        let (received, background_timer) = match *input {
            Input::Message { from, op, attempt, ref message } => {
                (Some(PeerMessage { peer: from, op, attempt, message }), None)
            }
            Input::Wake(background_timer) => (None, Some(background_timer)),
            _ => (None, None),
        };
        let me = here.id();
        AuditedStep {
            endpoint,
            node_id: me,
            node: here,
            cluster: nodes,
            placement,
            changes,
            geography,
            input,
            outputs,
            received,
            arrived_at: endpoint.now,
            background_timer,
            sent: SmallVec::new(),
            node_events: SmallVec::new(),
            is_storage_instant: is_instant,
        }
    }

    /// A step that takes `input` out of the admission queue, as if that request were its input.
    #[cold]
    pub fn for_admitted_request(
        endpoint: AuditContext<'a>,
        step: &NodeStep<'a>,
        input: &'a Input,
        arrived_at: SimTime,
    ) -> AuditedStep<'a> {
        let mut audited = AuditedStep { arrived_at, ..AuditedStep::new(endpoint, &NodeStep { input, ..*step }) };
        audited.collect_outputs(step.local_messages);
        audited
    }

    pub fn collect_outputs(&mut self, local: &'a [LocalMessage]) {
        let mut done = 0;
        for message in local {
            self.add_outputs(&self.outputs[done..message.output_index]);
            self.sent.push(PeerMessage {
                peer: self.endpoint.actor,
                op: message.op,
                attempt: message.attempt,
                message: &message.message,
            });
            done = message.output_index;
        }
        self.add_outputs(&self.outputs[done..]);
    }

    #[inline(always)]
    fn add_outputs(&mut self, outputs: &'a [Output]) {
        for output in outputs {
            match output {
                &Output::Send { to, op, attempt, ref message } => {
                    self.sent.push(PeerMessage { peer: to, op, attempt, message })
                }
                Output::Note(node_event) => self.node_events.push(node_event),
                Output::Timer { .. } | Output::Wake { .. } => {}
            }
        }
    }

    /// Whether the step only exchanges signs of life, or views without news, as most do in a quiet cluster.
    pub fn is_idle(&self) -> bool {
        self.node_events.is_empty()
            && self.received.map_or(
                matches!(self.background_timer, Some(BackgroundTimer::Gossip | BackgroundTimer::Heartbeat)),
                |mail| is_periodic(mail.message),
            )
            && self.sent.iter().all(|mail| is_periodic(mail.message))
    }

    /// Whether the step is one of a get or a put and of nothing else.
    pub fn is_foreground(&self) -> bool {
        self.received.is_some_and(|mail| !mail.op.is_background())
            && self.sent.iter().all(|mail| !mail.op.is_background())
            && !self.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
    }

    /// Whether the step may belong to a get or a put.
    pub fn is_request_related(&self) -> bool {
        match self.input {
            Input::Message { op, .. } => !op.is_background(),
            Input::Timer(_)
            | Input::Wake(
                BackgroundTimer::Storage(_)
                | BackgroundTimer::Late(_)
                | BackgroundTimer::Deadline(_)
                | BackgroundTimer::Hedge(_)
                | BackgroundTimer::NextRequest,
            ) => true,
            _ => false,
        }
    }

    /// Whether the input is a message of a replaced node that is to be dropped.
    pub fn is_from_banned_node(&self) -> bool {
        let is_banned = |peer| {
            matches!(self.member_status(peer), MemberStatus::Replaced(_)) && !self.placement.ring.is_member(peer)
        };
        self.protocol().membership.replaced_nodes == ReplacedNodePolicy::Banned
            && !self.is_client_coordinator()
            // The message may have completed the replacement.
            && !self.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
            && self.received.and_then(|mail| mail.peer.as_node()).is_some_and(is_banned)
    }

    pub fn is_client_coordinator(&self) -> bool {
        self.node_id.index() >= self.config.node_names.len()
    }

    /// The limits of this coordinator.
    pub fn admission(&self) -> RequestAdmission {
        if self.is_client_coordinator() { RequestAdmission::default() } else { self.protocol().coordination.admission }
    }

    pub fn trusts(&self, peer: NodeId) -> bool {
        peer == self.node_id || self.node.trusts(peer)
    }

    /// The standing of a node in this node's view.
    pub fn member_status(&self, node: NodeId) -> MemberStatus {
        self.changes.member_status(self.node.view(), node)
    }

    /// Whether a node has left this node's ring.
    pub fn has_left(&self, node: NodeId) -> bool {
        !self.placement.ring.is_member(node) && self.changes.is_removed(self.node.view(), node)
    }

    pub fn segment(&self, key: KeyId) -> SegmentId {
        self.cluster.keys.segment(key)
    }

    /// The owners of a key by this node's ring.
    pub fn owners(&self, key: KeyId) -> &'a [NodeId] {
        let ring = &self.placement.ring;
        ring.replicas_of(self.segment(key), ring.replicas())
    }

    /// Whether the step has sent a message of some kind to a node.
    pub fn has_sent(&self, to: NodeId, is_it: impl Fn(&Message) -> bool) -> bool {
        self.sent.iter().any(|mail| mail.peer == Endpoint::node(to) && is_it(mail.message))
    }

    /// Whether the table has a version now, or need not keep it.
    pub fn has_stored(&self, key: KeyId, version: &Version) -> bool {
        // What a step has stored it may have replaced, reaped or handed over as well. `copies` audits that.
        let is_dealt_with = |node_event: &&NodeEvent| match node_event {
            NodeEvent::Applied { key: other, version: stored, .. } => {
                *other == key && (covers(stored, version, self.scheme()) || !self.is_version_order_transitive())
            }
            NodeEvent::Reaped { key: other } | NodeEvent::Removed { key: other } => *other == key,
            _ => false,
        };
        self.is_covered(version, self.node.versions(key))
            || self.has_expired(version, self.node)
            || self.node_events.iter().any(is_dealt_with)
    }
}

fn is_periodic(message: &Message) -> bool {
    matches!(
        message,
        Message::Gossip(_)
            | Message::Heartbeat { .. }
            | Message::Counters { .. }
            | Message::CountersAck { .. }
            | Message::Probe { .. }
            | Message::ProbeAck
    )
}
