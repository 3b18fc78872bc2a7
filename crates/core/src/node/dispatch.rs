//! Dispatches a node's inputs to the state machines of its protocols. When one machine has to react to another, for
//! example handoff to the failure detector, this file connects them.

use std::rc::Rc;

use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::anti_entropy::Exchanges;
use crate::node::context::PeriodicTask;
use crate::node::handoff::recovery::Recovery;
use crate::node::handoff::{self, Handoff};
use crate::node::members::gossip::{Gossip, GossipMessage};
use crate::node::members::{counters, detector_policy, heartbeat, ping, rumours};
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input, RequestHeader, Timer};
use crate::node::request::admission::IncomingRequest;
use crate::node::request::spares;
use crate::node::request::{self, IncomingPut, Requests};
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::node::storage::workers::JobResult;
use crate::node::storage::{admission, buffer, replica, tombstones};
use crate::node::transfer::Transfers;
use crate::protocol::admin::Task;
use crate::protocol::config::{Background, Detector, Flush};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::ring::MemberStatus;

/// The state machines of one node's protocols. A crash resets them.
#[derive(Debug)]
#[repr(C)]
pub(super) struct StateMachines {
    pub requests: Requests,
    pub handoff: Handoff,
    pub gossip: Gossip,
    pub transfers: Transfers,
    pub exchanges: Exchanges,
    recovery: Recovery,
}

impl StateMachines {
    pub(super) fn new(incarnation: u32) -> StateMachines {
        StateMachines {
            requests: Requests::new(incarnation),
            handoff: Handoff::default(),
            gossip: Gossip::default(),
            transfers: Transfers::default(),
            exchanges: Exchanges::default(),
            recovery: Recovery::default(),
        }
    }

    #[inline]
    pub(super) fn handle(&mut self, cx: &mut Context, input: Input) {
        match input {
            Input::Message { from, op, attempt, mut message } => self.receive(cx, (from, op, attempt), &mut message),
            Input::Timer(timer) => self.requests.on_timer(cx, timer),
            Input::Wake(timer) => self.on_background_timer(cx, timer),
            Input::Start => self.on_start(cx),
            Input::Cleanup => cx.clean_up(),
            Input::Stop => {
                buffer::on_shutdown(cx);
                heartbeat::announce_shutdown(cx);
            }
            Input::Killed => heartbeat::announce_shutdown(cx),
            Input::Peer { peer, reachable: true } => self.on_sign_of_life(cx, peer),
            Input::Peer { peer, reachable: false } => {
                if cx.memory.detector.suspect(peer) {
                    cx.memory.suspected_at.insert(peer, cx.now);
                    cx.out.report(|| NodeEvent::Suspected { peer });
                }
            }
            Input::Admin(admin) => {
                if self.gossip.on_admin(cx, admin) {
                    self.on_view_changed(cx);
                }
            }
            Input::Learn(view) => {
                if self.gossip.learn(cx, &view) {
                    self.on_view_changed(cx);
                }
            }
            Input::Run { task: Task::Hints, .. } => self.handoff.scan(cx),
            Input::Run { task: Task::Gossip, with } => self.gossip.gossip_once(cx, with),
            Input::Run { task: Task::AntiEntropy, with } => self.exchanges.run_round(cx, with),
            Input::Repair(order) => self.exchanges.request_repair(cx, *order),
        }
    }

    /// Dispatches an incoming message. Nearly all messages belong to gets and puts, so those are handled here by
    /// reference, which saves a copy. The others go to `on_message`.
    #[inline(always)]
    pub(super) fn receive(
        &mut self,
        cx: &mut Context,
        (from, op, attempt): (Endpoint, OpId, u16),
        message: &mut Message,
    ) {
        if (!cx.memory.detector.is_quiescent() || cx.memory.filters_messages)
            && let Some(peer) = from.as_node()
            && !self.accept_message(cx, peer, message)
        {
            return;
        }
        let sender = || from.as_node().expect("clients send only gets and puts");
        let header = |key, profile| RequestHeader { client: Endpoint::client(op.session()), op, attempt, key, profile };
        match *message {
            Message::Get { key, profile } if cx.memory.admission.is_closed => {
                IncomingRequest::Get(header(key, profile)).enqueue(cx)
            }
            Message::Get { key, profile } => self.requests.on_get(cx, header(key, profile), cx.now),
            Message::Put { key, profile, forwarded, again, ref put } => {
                let header = header(key, profile);
                let put = Rc::clone(put);
                let incoming = IncomingPut {
                    header,
                    forwarder_request: forwarded,
                    arrived_at: cx.now,
                    maybe_duplicate: again,
                    put,
                };
                if cx.memory.admission.is_closed {
                    IncomingRequest::Put(from, incoming).enqueue(cx);
                } else {
                    self.requests.on_put(cx, from, incoming);
                }
            }
            Message::ForwardAck { request, refused } => self.requests.on_forward_ack(cx, request, refused),
            Message::Read { request, vnode, key, as_owner, part, deadline }
                if cx.has_instant_storage() && cx.now <= deadline =>
            {
                let response =
                    cx.build_read_reply(sender(), (op, attempt), (request, vnode, key, part), as_owner, false);
                cx.out.send(from, op, attempt, response);
            }
            Message::Write { request, vnode, key, owner, durable, ref version, deadline }
                if cx.has_instant_storage() && cx.now <= deadline =>
            {
                let stored = cx.store_write(key, owner, durable, version);
                let response = cx.build_write_ack(sender(), (op, attempt), (request, vnode, key), owner, stored);
                cx.out.send(from, op, attempt, response);
            }
            // Storage itself sends the response to a remote coordinator, so the result of `submit` is not needed.
            Message::Read { .. } | Message::Write { .. } | Message::Repair { .. } => {
                cx.submit(Job { from: sender(), op, attempt, work: JobWork::Request(message.take()) });
            }
            Message::ReadReply { request, vnode, ref mut siblings, part, queue_length, service } => {
                let load = (queue_length, service);
                self.requests.on_read_response(cx, (sender(), vnode), (request, part), siblings.take(), load)
            }
            Message::WriteAck { request, vnode, stored } => {
                self.requests.on_write_ack(cx, (sender(), vnode), request, stored)
            }
            _ => self.on_message(cx, sender(), (op, attempt), message.take()),
        }
    }

    /// Returns whether a peer's message is to be handled, which is false only for a banned node. Also notifies the
    /// failure detector if the message shows that the peer is alive.
    #[inline(never)]
    fn accept_message(&mut self, cx: &mut Context, peer: NodeId, message: &Message) -> bool {
        if cx.memory.has_bans
            && matches!(cx.shared.changes.member_status(&cx.disk.view, peer), MemberStatus::Replaced(_))
            && !cx.placement().ring.is_member(peer)
        {
            return false;
        }
        let is_alive = if cx.shared.config.detection.is_some() {
            detector_policy::on_message(cx, peer, message)
        } else {
            // `on_heartbeat` has to record a heartbeat before the heartbeat may clear a suspicion.
            !cx.shared.certain
                && !matches!(message, Message::Heartbeat { .. })
                && heartbeat::proves_sender_is_up(cx, peer, message)
        };
        if is_alive {
            self.on_sign_of_life(cx, peer);
        }
        true
    }

    /// Starts the periodic tasks when the process starts, each after its own random offset.
    fn on_start(&mut self, cx: &mut Context) {
        cx.memory.started_at = cx.now;
        if cx.disk.incarnation > 0 && !cx.disk.hints.is_empty() {
            cx.out.reach(CoveragePoint::RestartedWithHints);
        }
        self.handoff.start(cx);
        let config = &cx.shared.config;
        if let Flush::Every(period) = config.storage.flush
            && !(mutant::is(Mutant::NO_FLUSH_AFTER_RESTART) && cx.disk.incarnation > 0)
        {
            cx.out.set_background_timer(cx.initial_offset(PeriodicTask::Flush, period), BackgroundTimer::Flush);
        }
        self.exchanges.start(cx);
        if let Background::Admission { .. } = cx.shared.config.storage.background {
            cx.out.set_background_timer(
                cx.initial_offset(PeriodicTask::Admission, admission::POLL_INTERVAL),
                BackgroundTimer::Admission,
            );
        }
        heartbeat::start(cx);
        tombstones::on_timer(cx);
        self.gossip.start(cx);
        // A crash loses the transfers in progress, and the ring may have changed meanwhile.
        if cx.disk.incarnation > 0 && !cx.shared.keys.is_empty() {
            self.review_ranges(cx);
        }
        self.recovery.start(cx);
    }

    /// Dispatches the less frequent messages, which `receive` does not handle itself.
    #[inline(never)]
    fn on_message(&mut self, cx: &mut Context, sender: NodeId, (op, attempt): (OpId, u16), message: Message) {
        let from = Endpoint::node(sender);
        match message {
            Message::Get { .. }
            | Message::Put { .. }
            | Message::ForwardAck { .. }
            | Message::Read { .. }
            | Message::Write { .. }
            | Message::Repair { .. }
            | Message::ReadReply { .. }
            | Message::WriteAck { .. } => unreachable!("`receive` handles this message"),
            Message::GetReply { .. } | Message::PutReply { .. } | Message::Closed => {
                unreachable!("replies go to clients")
            }
            Message::Hints { batch, .. } => {
                if mutant::is(Mutant::ACKS_HINTS_ON_ARRIVAL) {
                    cx.out.send(from, op, attempt, Message::HintsAck { batch });
                }
                cx.submit(Job { from: sender, op, attempt, work: JobWork::Request(message) });
            }
            Message::NotOwner { request, vnode, view, .. } => {
                self.requests.on_not_owner(cx, (sender, vnode), request, &view)
            }
            Message::RepairAck { request, version } => self.requests.on_repair_ack(cx, sender, request, &version),
            Message::HintsAck { batch } => self.handoff.on_ack(cx, batch),
            Message::HintsCall { call } => self.handoff.on_hint_request(cx, sender, op, call),
            Message::HintsOffer { batch, hints } => handoff::on_offer(cx, (sender, op), batch, &hints),
            Message::HintsWanted { batch, wanted } => self.handoff.on_hints_wanted(cx, (sender, op), batch, &wanted),
            Message::NoHints { call } => self.recovery.on_no_hints(cx, sender, call),
            Message::Transfer(transfer) => {
                self.transfers.on_message(cx, sender, op, *transfer);
                self.announce_ready(cx);
            }
            Message::Gossip(gossip) => self.on_gossip(cx, sender, op, *gossip),
            Message::Exchange(exchange) => self.exchanges.on_message(cx, sender, op, *exchange),
            Message::Reconciliation(message) => self.exchanges.on_reconciliation(cx, sender, op, *message),
            Message::Probe { .. } => {
                cx.out.send(from, op, attempt, Message::ProbeAck);
                ping::return_ping(cx, sender);
            }
            Message::Poll { request, key } => {
                let busy_queue = cx.busy_queue_length(key);
                cx.out.send(from, op, attempt, Message::PollAck { request, busy_queue })
            }
            Message::PollAck { request, busy_queue } => self.requests.on_poll_ack(cx, sender, request, busy_queue),
            Message::Announcement { answers: false } => {
                cx.out.send(from, op, attempt, Message::Announcement { answers: true });
                ping::return_announcement(cx, sender);
            }
            // This response only shows that its sender is alive, which `accept_message` has already recorded.
            Message::Announcement { answers: true } => {}
            Message::ProbeAck => ping::on_ack(cx, sender),
            Message::Relay(relay) => request::on_relay(cx, (op, attempt), *relay),
            Message::Reap { key, tombstones } => tombstones::on_reap_request(cx, key, *tombstones),
            Message::Refused(refused) => {
                cx.out.reach(CoveragePoint::ConnectionRefused);
                heartbeat::on_peer_down(cx, sender);
                self.requests.on_refused(cx, sender, *refused);
            }
            Message::ShuttingDown { life: incarnation } => heartbeat::on_peer_shutdown(cx, sender, incarnation),
            Message::InProgress { batch } => self.on_progress(cx, sender, batch),
            Message::Heartbeat { life: incarnation } => self.on_heartbeat(cx, sender, incarnation),
            Message::Counters { counters, answers: false } => counters::on_digest(cx, sender, op, counters),
            Message::CountersAck { digest, counters } => counters::on_ack(cx, sender, op, &digest, &counters),
            Message::Counters { counters, answers: true } => counters::merge(cx, &counters),
        }
    }

    pub(super) fn on_background_timer(&mut self, cx: &mut Context, timer: BackgroundTimer) {
        match timer {
            BackgroundTimer::Storage(slot) => {
                if let Some(result) = cx.on_storage_done(slot) {
                    self.on_job_result(cx, result);
                }
                cx.start_jobs();
            }
            BackgroundTimer::Flush => replica::on_flush_timer(cx),
            BackgroundTimer::HintScan => self.handoff.on_scan_timer(cx),
            BackgroundTimer::HintBatch => self.handoff.on_throttle_timer(cx),
            BackgroundTimer::HintRetry(batch) => self.handoff.on_retry_timer(cx, batch),
            BackgroundTimer::Probe => heartbeat::on_probe_timer(cx),
            BackgroundTimer::Reap => tombstones::on_timer(cx),
            BackgroundTimer::Late(request) => self.requests.finish_get(cx, request),
            BackgroundTimer::Deadline(request) => self.requests.on_timer(cx, Timer::Deadline(request)),
            BackgroundTimer::Recovery => self.recovery.on_timer(cx),
            BackgroundTimer::Gossip => self.gossip.on_timer(cx),
            BackgroundTimer::Transfer => {
                cx.memory.ranges.is_review_scheduled = false;
                self.review_ranges(cx);
                self.transfers.on_timer(cx);
                self.announce_ready(cx);
            }
            BackgroundTimer::TransferBatch(stream) => self.transfers.resume(cx, stream),
            BackgroundTimer::AntiEntropy => self.exchanges.on_round_timer(cx),
            BackgroundTimer::Exchange(number) => self.exchanges.on_timer(cx, number),
            BackgroundTimer::Heartbeat => {
                heartbeat::on_timer(cx);
                if cx.shared.config.detection.is_some() {
                    for peer in detector_policy::evaluate_peers(cx) {
                        self.on_sign_of_life(cx, peer);
                    }
                }
            }
            BackgroundTimer::BufferWriter => buffer::on_timer(cx),
            BackgroundTimer::Admission => admission::on_timer(cx),
            BackgroundTimer::Progress => self.on_progress_timer(cx),
            BackgroundTimer::Hedge(request) => spares::on_hedge_timer(&mut self.requests, cx, request),
            BackgroundTimer::NextRequest => self.requests.admit_next(cx),
            BackgroundTimer::PingTimeout => ping::on_timeout(cx),
            BackgroundTimer::Repair => self.exchanges.continue_repair(cx),
            BackgroundTimer::HintTurn(to) => self.handoff.on_receiver_throttle_timer(cx, to),
        }
    }

    /// Passes the result of a queued storage job to the machine that submitted it. A job that completes immediately
    /// returns its result from `submit` instead.
    fn on_job_result(&mut self, cx: &mut Context, result: JobResult) {
        match result {
            JobResult::Response(Message::HintsAck { batch }) => self.handoff.on_ack(cx, batch),
            JobResult::Response(response) => self.requests.on_local_response(cx, response),
            JobResult::Task(BackgroundTask::Transfer(job)) => {
                self.transfers.on_stored(cx, job);
                self.announce_ready(cx);
            }
            JobResult::Task(BackgroundTask::AntiEntropy(task)) => self.exchanges.on_stored(cx, task),
            JobResult::Task(BackgroundTask::BufferWriter) => buffer::on_written(cx),
        }
    }

    /// Records that `peer` is alive. If the peer was suspected, the handoff of its hints can begin.
    #[inline(always)]
    fn on_sign_of_life(&mut self, cx: &mut Context, peer: NodeId) {
        if cx.memory.detector.mark_alive(cx.now, peer) {
            cx.out.notify(NodeEvent::Trusted { peer });
            self.handoff.on_owner_recovered(cx, peer);
        }
    }

    fn on_heartbeat(&mut self, cx: &mut Context, peer: NodeId, incarnation: u32) {
        // If a policy detects failures, `accept_message` has already passed the heartbeat to it.
        if let Detector::Phi { window, longest_interval, .. } = cx.shared.config.detector {
            if let Some(longest) = longest_interval
                && !mutant::is(Mutant::PHI_COUNTS_LONG_INTERVALS)
            {
                cx.memory.detector.skip_interval_above(cx.now, peer, longest);
            }
            cx.memory.detector.record_heartbeat(cx.now, peer, incarnation, window);
            if !cx.memory.detector.is_quiescent()
                && heartbeat::proves_sender_is_up(cx, peer, &Message::Heartbeat { life: incarnation })
            {
                self.on_sign_of_life(cx, peer);
            }
        }
    }

    fn on_gossip(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: GossipMessage) {
        if let GossipMessage::Rumours { rumours, answers } = message {
            for &rumour in &rumours {
                if rumours::on_rumour(cx, rumour) {
                    self.handoff.on_owner_recovered(cx, rumour.node);
                }
            }
            if !answers {
                rumours::reply(cx, from, op, &rumours);
            }
        } else if self.gossip.on_message(cx, from, op, message) {
            self.on_view_changed(cx);
        }
    }

    /// Updates gossip, bans and range transfers after this node's view of the membership has changed.
    fn on_view_changed(&mut self, cx: &mut Context) {
        self.gossip.start(cx);
        cx.memory.has_bans = cx.shared.has_banned_nodes() && !mutant::is(Mutant::LISTENS_TO_BANNED_NODE);
        cx.memory.filters_messages |= cx.memory.has_bans;
        // A run without keys has no data to move, so the cost of computing the ring is saved.
        if !cx.shared.keys.is_empty() {
            self.review_ranges(cx);
        }
    }

    /// Lets range transfer and hinted handoff react to the current ring and to the pending membership change.
    fn review_ranges(&mut self, cx: &mut Context) {
        let placement = cx.placement();
        if self.transfers.check_ring(cx, &placement) {
            self.handoff.on_owners_changed(cx);
        }
        self.transfers.check_step(cx, &placement);
        self.announce_ready(cx);
    }

    /// Announces by gossip that this node is ready, once it has received all ranges that the pending membership change
    /// gives it.
    fn announce_ready(&mut self, cx: &mut Context) {
        if let Some(step) = self.transfers.ready.take() {
            cx.persist_ready(&step);
            self.gossip.announce_ready(cx, &step);
            self.on_view_changed(cx);
        }
    }
}
