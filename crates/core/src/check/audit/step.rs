//! The inputs that the `Auditor` passes to each check: the actor, the time and, for node steps, the messages.

use std::cell::RefCell;
use std::ops::Deref;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::check::checker::{NameResolver, Violations, covers};
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::cluster::observation::NodeStep;
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::geography::Geography;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input, LocalMessage, Output};
use crate::protocol::config::{Config, Deletes, ReplacedNodePolicy, RequestAdmission, TombstoneTtlStart};
use crate::protocol::membership_rules::{Command, PendingHints};
use crate::protocol::node_event::NodeEvent;
use crate::ring::{ChangeLog, MemberStatus, Placement};
use crate::version::{NextCounter, Scheme, Version};

/// A process's most recent pause, the only valid reason to miss a deadline.
#[derive(Clone, Copy, Default)]
pub(super) struct Pause {
    from: SimTime,
    /// [`Pause::ONGOING`] until the pause ends.
    to: SimTime,
}

impl Pause {
    const ONGOING: SimTime = SimTime(u64::MAX);

    pub(super) fn begin(&mut self, now: SimTime) {
        if self.to < now {
            self.from = now;
        }
        self.to = Pause::ONGOING;
    }

    pub(super) fn end(&mut self, now: SimTime) {
        if self.to == Pause::ONGOING {
            self.to = now;
        }
    }

    pub(super) fn ended_at(self) -> SimTime {
        self.to
    }
}

/// The node or client being audited, and the current time.
#[derive(Clone, Copy)]
pub(super) struct AuditContext<'a> {
    pub config: &'a RunConfig,
    /// The protocol configuration. In a node step, it has the current replication factor.
    pub protocol: &'a Config,
    pub violations: &'a RefCell<Violations>,
    pub now: SimTime,
    pub actor: Endpoint,
    pub pause: Pause,
    /// Whether a node has lost data and kept its ID, and so may have given two writes the same dot.
    pub may_reuse_dots: bool,
}

impl<'a> AuditContext<'a> {
    #[cold]
    pub(super) fn report_violation(&self, property: Property, text: &dyn Fn() -> String) {
        let actor_name = match (self.actor.as_node(), self.actor.as_client()) {
            (Some(node), _) => self.names().node(node),
            (None, session) => self.names().session(session.expect("an endpoint is a node or a client")),
        };
        // Formatting a name borrows `violations`, so build the example before borrowing mutably.
        let is_first = self.violations.borrow().of(property).is_none();
        let example = if is_first { format!("{actor_name} {}", text()) } else { String::new() };
        self.violations.borrow_mut().add_at(property, Some(self.now), &[], || example);
    }

    /// Reports a cluster-wide violation.
    #[cold]
    pub(super) fn report_cluster_violation(&self, property: Property, text: String) {
        self.violations.borrow_mut().add(property, || text);
    }

    pub(super) fn names(&self) -> NameResolver<'a> {
        NameResolver::new(self.config).recording_into(self.violations)
    }

    pub(super) fn protocol(&self) -> &'a Config {
        self.protocol
    }

    pub(super) fn scheme(&self) -> Scheme {
        self.config.node.versioning.scheme
    }

    /// Returns whether `due` has passed and no pause explains the delay.
    pub(super) fn is_overdue(&self, due: SimTime) -> bool {
        self.now > due && !(self.pause.from <= due && self.now <= self.pause.to)
    }

    /// Returns whether `due` has been reached but is not overdue.
    pub(super) fn is_on_time(&self, due: SimTime) -> bool {
        self.now >= due && !self.is_overdue(due)
    }

    /// Returns whether the process is paused or is resuming at this instant.
    pub(super) fn is_catching_up(&self) -> bool {
        self.pause.from < self.pause.to && self.now <= self.pause.to
    }

    /// Returns whether any version in `by` equals or supersedes `version`.
    pub(super) fn is_covered(&self, version: &Version, by: &[Version]) -> bool {
        by.iter().any(|newer| covers(newer, version, self.scheme()))
    }

    /// Returns whether `covers` is transitive, which it is not for truncated or merged clocks, or reused dots.
    pub(super) fn is_version_order_transitive(&self) -> bool {
        match self.scheme() {
            Scheme::VectorClock { max_entries: Some(_), .. }
            | Scheme::VectorClock { next: NextCounter::Merged, .. } => false,
            Scheme::Dotted => !self.may_reuse_dots,
            _ => true,
        }
    }

    /// Returns a tombstone's expiry in its holder's local time, if the TTL starts at the delete.
    pub(super) fn tombstone_expiry(&self, version: &Version) -> Option<SimTime> {
        match self.protocol().deletes {
            _ if !version.is_tombstone() => None,
            Deletes::Remove => Some(SimTime::ZERO),
            Deletes::Tombstone { keep, from: TombstoneTtlStart::Delete } => {
                keep.map(|keep| version.deleted_at() + keep)
            }
            Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. } => None,
        }
    }

    /// Returns the time on the node's skewed clock.
    pub(super) fn local_time(&self, node: NodeInspector<'_>) -> SimTime {
        node.hardware().clock_at(self.now)
    }

    /// Returns whether `version` is a tombstone that has expired at `node`.
    pub(super) fn has_expired(&self, version: &Version, node: NodeInspector<'_>) -> bool {
        self.tombstone_expiry(version).is_some_and(|end| self.local_time(node) >= end)
    }
}

/// A sent or received message. For local storage requests, `peer` is the node itself.
#[derive(Clone, Copy)]
pub(super) struct PeerMessage<'a> {
    pub peer: Endpoint,
    pub op: OpId,
    pub attempt: u16,
    pub message: &'a Message,
}

impl PeerMessage<'_> {
    /// Returns the peer of a node-to-node message.
    pub(super) fn peer_node(&self) -> NodeId {
        self.peer.as_node().expect("peer should be a node, not a client")
    }
}

/// A node's handling of one input, with the resulting outputs.
pub(super) struct AuditedStep<'a> {
    ctx: AuditContext<'a>,
    pub node_id: NodeId,
    /// The node after the step.
    pub node: NodeInspector<'a>,
    pub cluster: Inspector<'a>,
    pub placement: &'a Rc<Placement>,
    pub changes: &'a ChangeLog,
    pub geography: &'a Geography,
    pub input: &'a Input,
    pub outputs: &'a [Output],
    pub received: Option<PeerMessage<'a>>,
    /// The input's arrival time. Earlier than `now` if the request waited for admission.
    pub arrived_at: SimTime,
    pub background_timer: Option<BackgroundTimer>,
    /// Sent messages, in order.
    pub sent: SmallVec<PeerMessage<'a>, 8>,
    pub node_events: SmallVec<&'a NodeEvent, 4>,
    /// Whether storage has zero latency.
    pub is_storage_instant: bool,
}

impl<'a> Deref for AuditedStep<'a> {
    type Target = AuditContext<'a>;

    fn deref(&self) -> &AuditContext<'a> {
        &self.ctx
    }
}

impl<'a> AuditedStep<'a> {
    /// The peers that a policy has chosen in this step, if one was asked.
    pub(super) fn chosen_peers(&self) -> Option<&'a [NodeId]> {
        self.node_events.iter().find_map(|node_event| match node_event {
            NodeEvent::PeersChosen { peers } => Some(peers.as_slice()),
            _ => None,
        })
    }

    /// Creates a step with empty `sent` and `node_events`, which [`AuditedStep::collect_outputs`] fills in place.
    #[inline(always)]
    pub(super) fn new(ctx: AuditContext<'a>, step: &NodeStep<'a>) -> AuditedStep<'a> {
        let &NodeStep {
            node,
            input,
            outputs,
            placement,
            changes,
            geography,
            nodes,
            has_instant_storage: is_storage_instant,
            ..
        } = step;
        let (received, background_timer) = match *input {
            Input::Message { from, op, attempt, ref message } => {
                (Some(PeerMessage { peer: from, op, attempt, message }), None)
            }
            Input::Wake(background_timer) => (None, Some(background_timer)),
            _ => (None, None),
        };
        let node_id = node.id();
        AuditedStep {
            ctx,
            node_id,
            node,
            cluster: nodes,
            placement,
            changes,
            geography,
            input,
            outputs,
            received,
            arrived_at: ctx.now,
            background_timer,
            sent: SmallVec::new(),
            node_events: SmallVec::new(),
            is_storage_instant,
        }
    }

    /// Creates a step whose input is a request dequeued from the admission queue.
    #[cold]
    pub(super) fn for_dequeued_request(
        ctx: AuditContext<'a>,
        step: &NodeStep<'a>,
        input: &'a Input,
        arrived_at: SimTime,
    ) -> AuditedStep<'a> {
        let mut audited = AuditedStep { arrived_at, ..AuditedStep::new(ctx, &NodeStep { input, ..*step }) };
        audited.collect_outputs(step.local_messages);
        audited
    }

    pub(super) fn collect_outputs(&mut self, local_messages: &'a [LocalMessage]) {
        let mut next_output = 0;
        for message in local_messages {
            self.add_outputs(&self.outputs[next_output..message.output_index]);
            self.sent.push(PeerMessage {
                peer: self.ctx.actor,
                op: message.op,
                attempt: message.attempt,
                message: &message.message,
            });
            next_output = message.output_index;
        }
        self.add_outputs(&self.outputs[next_output..]);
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

    /// Returns whether the step only exchanges liveness messages or unchanged views, as most steps of an idle cluster
    /// do.
    pub(super) fn is_idle(&self) -> bool {
        self.node_events.is_empty()
            && self.received.map_or(
                matches!(self.background_timer, Some(BackgroundTimer::Gossip | BackgroundTimer::Heartbeat)),
                |msg| is_periodic(msg.message),
            )
            && self.sent.iter().all(|msg| is_periodic(msg.message))
    }

    /// Returns whether the step handles only a get or put.
    pub(super) fn is_foreground(&self) -> bool {
        self.received.is_some_and(|msg| !msg.op.is_background())
            && self.sent.iter().all(|msg| !msg.op.is_background())
            && !self.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
    }

    /// Returns whether the step may belong to a get or put.
    pub(super) fn is_request_related(&self) -> bool {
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

    /// Returns whether the input comes from a replaced node and must be dropped.
    pub(super) fn is_from_banned_node(&self) -> bool {
        let is_banned = |peer| {
            matches!(self.member_status(peer), MemberStatus::Replaced(_)) && !self.placement.ring.is_member(peer)
        };
        self.protocol().membership.replaced_nodes == ReplacedNodePolicy::Banned
            && !self.is_client_coordinator()
            // The message may have completed the replacement.
            && !self.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
            && self.received.and_then(|msg| msg.peer.as_node()).is_some_and(is_banned)
    }

    pub(super) fn is_client_coordinator(&self) -> bool {
        self.node_id.index() >= self.config.node_names.len()
    }

    /// Returns this coordinator's admission limits.
    pub(super) fn admission(&self) -> RequestAdmission {
        if self.is_client_coordinator() { RequestAdmission::default() } else { self.protocol().coordination.admission }
    }

    pub(super) fn trusts(&self, peer: NodeId) -> bool {
        peer == self.node_id || self.node.trusts(peer)
    }

    /// Returns the status of `node` in this node's view.
    pub(super) fn member_status(&self, node: NodeId) -> MemberStatus {
        self.changes.member_status(self.node.view(), node)
    }

    /// Returns whether `node` has left this node's ring.
    pub(super) fn has_left(&self, node: NodeId) -> bool {
        !self.placement.ring.is_member(node) && self.changes.is_removed(self.node.view(), node)
    }

    pub(super) fn segment(&self, key: KeyId) -> SegmentId {
        self.cluster.keys.segment(key)
    }

    /// Returns the key's owners in this node's ring.
    pub(super) fn owners(&self, key: KeyId) -> &'a [NodeId] {
        let ring = &self.placement.ring;
        ring.replicas_of(self.segment(key), ring.replicas())
    }

    /// Returns whether `node` owns the key in this node's ring, or is a pending replica of it.
    pub(super) fn is_replica(&self, node: NodeId, key: KeyId) -> bool {
        self.owners(key).contains(&node)
            || self.placement.gaining.get(&self.segment(key)).is_some_and(|gaining| gaining.contains(&node))
    }

    /// Returns the store's rule for a hint whose key the command takes away from its target.
    pub(super) fn hint_rule(&self, command: Command) -> PendingHints {
        self.protocol().membership_rules(command).hints.rule
    }

    /// Returns whether a store's rules govern hints, which they do once a membership command has been announced.
    pub(super) fn has_supervised_change(&self) -> bool {
        let is_command = |&change: &u32| !self.changes.get(change).kind.nodes().is_empty();
        self.changes.is_supervised && self.changes.topology_changes().iter().any(is_command)
    }

    /// Returns whether the step sent `to` a message matching `predicate`.
    pub(super) fn has_sent(&self, to: NodeId, predicate: impl Fn(&Message) -> bool) -> bool {
        self.sent.iter().any(|msg| msg.peer == Endpoint::node(to) && predicate(msg.message))
    }

    /// Returns whether the table covers `version` or need not keep it.
    pub(super) fn has_stored(&self, key: KeyId, version: &Version) -> bool {
        // This step may also have superseded, reaped or handed over the version. `stored_versions` audits those cases.
        let accounts_for_version = |node_event: &&NodeEvent| match node_event {
            NodeEvent::Applied { key: other, version: stored, .. } => {
                *other == key && (covers(stored, version, self.scheme()) || !self.is_version_order_transitive())
            }
            NodeEvent::Reaped { key: other } | NodeEvent::Removed { key: other } => *other == key,
            _ => false,
        };
        self.is_covered(version, self.node.versions(key))
            || self.has_expired(version, self.node)
            || self.node_events.iter().any(accounts_for_version)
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
