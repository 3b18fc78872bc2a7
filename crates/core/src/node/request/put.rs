//! Coordinating a put (Dynamo §4.5, §4.6). The coordinator generates the vector clock of the new version, sends the
//! version to the first N healthy nodes of the preference list, and replies when W of them have stored it.
//!
//! `extended` adds the features of later stores, and `pending` sends the extra copies during a membership change.
//!
//! # Life cycle of a put
//!
//! Paths are relative to `crates/core/src/`. Every message passes through `cluster/transport/delivery.rs` and
//! `cluster/transport/mod.rs`, and is dispatched in `node/dispatch.rs`.
//!
//! 1. `cluster/clients/mod.rs`: `send_request` sends `Put` to the node that `routing.rs` picks.
//! 2. `node/request/forward.rs`: `on_put` forwards the put to a coordinator, unless the receiving node may coordinate
//!    the put itself.
//! 3. `node/request/put.rs`: `coordinate_put` gets the target nodes from `quorum.rs` and the new version from
//!    `versions.rs`, and sends each target a `Write`. Consistency levels and store-specific variants are in
//!    `put/extended.rs`.
//! 4. `node/storage/workers.rs`: `submit` queues the write, if storage takes time.
//! 5. `node/storage/replica.rs`: `store_write` merges the write into the table or stores a hint, and `build_write_ack`
//!    builds the `WriteAck`.
//! 6. `node/request/put.rs`: `on_write_ack` counts the acknowledgement in `tally.rs`. After W acknowledgements,
//!    `acknowledge` sends `PutReply` directly to the client.
//! 7. `cluster/clients/mod.rs`: `on_message` completes or retries the operation.

mod extended;
mod pending;

use crate::kernel::ids::Endpoint;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::RequestHeader;
use crate::node::request::forward::{IncomingPut, refuse};
use crate::node::request::quorum::{self, Access};
use crate::node::request::tally::{Replica, ReplyState, Request, RequestState, Target};
use crate::node::request::{
    Requests, admission, hinting, instrumentation, profile_on, replica_message, set_first_timer, target_rules,
    unreachable_with_unique_ids, versions,
};
use crate::protocol::config::Conflicts;
use crate::protocol::operation::{Outcome, RequestId, write_id};
use crate::ring::Placement;
use crate::version::Version;

impl Requests {
    /// Begins a put that this node coordinates. `from` is the client, or the node that forwarded the put.
    pub(super) fn coordinate_put(
        &mut self,
        cx: &mut Context,
        placement: &Placement,
        from: Endpoint,
        arrival: IncomingPut,
    ) {
        let header = arrival.header;
        let profile = profile_on(cx, placement, header.profile);
        let segment = cx.shared.keys.segment(header.key);
        let list = placement.ring.list(segment);
        cx.count_skipped_owners(list, profile.n);
        if !cx.shared.has_plain_writes || profile.write_level.is_some() {
            return self.coordinate_extended_put(cx, placement, segment, profile, from, &arrival);
        }

        // Choose the first N healthy nodes of the preference list.
        let rules = target_rules(cx, list, profile, Access::Write);
        let Some((targets, next)) = quorum::plan(rules, |node| cx.trusts(node)) else {
            return refuse(cx, from, &arrival, Outcome::TooFewReplicas);
        };

        // Generate the new version with its vector clock.
        let Some(version) = accept(cx, from, &arrival, &targets) else { return };

        // Send the version to all targets. `on_write_ack` counts their answers up to W.
        let target_count = targets.len();
        let state = RequestState::Put { version: version.clone() };
        let id = self.open.insert(Request::new(header, profile.w, cx.now, (targets, next), state));
        self.admit(cx, id, arrival.arrived_at);
        if arrival.maybe_duplicate {
            instrumentation::forward_retried(self, id);
        }
        let pending = self.uncounted_pending_replicas(cx, id, placement, segment);
        self.send_writes(cx, id, 0..target_count);
        self.send_to_pending(cx, id, header, &version, pending);
        instrumentation::writes_sent(self, cx, id, header, &version);
        set_first_timer(cx, id, profile.put_timeout);
    }

    /// Sends the new version to the targets at `indices`.
    #[inline(always)]
    pub(super) fn send_writes(&mut self, cx: &mut Context, id: RequestId, indices: impl Iterator<Item = usize>) {
        for index in indices {
            // The failure of the coordinator's own copy may have ended the put.
            let Some(request) = self.open.get_mut(id) else { return };
            let target = request.targets[index];
            instrumentation::target_contacted(cx, request, index);
            let RequestHeader { op, attempt, .. } = request.header;
            let durable = is_durable(cx, index);
            let copy = || replica_message(id, request, &target, durable);
            if target.node == cx.id {
                let copy = copy();
                self.ask_own_storage(cx, (op, attempt), copy);
            } else {
                cx.out.send_with(Endpoint::node(target.node), op, attempt, copy);
            }
        }
    }

    /// Counts a replica's answer to a put, and replies to the client at the Wth acknowledgement. If the replica could
    /// not store the version, a stand-in is asked in its place.
    pub(in crate::node) fn on_write_ack(
        &mut self,
        cx: &mut Context,
        replica @ (from, _): Replica,
        id: RequestId,
        stored: bool,
    ) {
        let Some(request) = self.open.get_mut(id) else {
            cx.out.reach(self.open.stale_id_coverage_point(id));
            return;
        };
        // The answer may be a duplicate, or come from a pending replica that is not a target.
        if request.record_response(replica, stored).is_none() {
            return;
        }
        instrumentation::write_counted(cx, request, from, stored);
        if !request.replied && request.has_quorum() {
            acknowledge(cx, id, request);
        }
        if !stored {
            hinting::store_hint_for_failed(self, cx, id, from);
            self.ack_put_if_satisfied(cx, id);
            self.call_stand_ins(cx, id, ReplyState::Failed);
            self.fail_put_if_unsatisfiable(cx, id);
        }
        self.close(cx, id);
    }

    /// Handles the overall timeout of a put. A client that gets a timeout cannot know whether the write took effect.
    pub(super) fn on_put_timeout(&mut self, cx: &mut Context, id: RequestId) {
        hinting::store_hints_for_unresponsive(self, cx, id);
        let mut request = self.open.remove(id).expect("a request with a live timer is open");
        if request.replied {
            return;
        }
        // The hints that were just stored count at level ANY.
        if extended::never_fails(cx, &request) || extended::is_level_any(&request) && request.has_quorum() {
            return acknowledge(cx, id, &mut request);
        }
        instrumentation::put_timed_out(cx, &request);
        admission::reply(cx, &request, Message::PutReply { outcome: Outcome::Timeout, version: None });
    }
}

/// Accepts a put and returns its new version. If conflicting writes are refused and the client's context is stale,
/// or if there would be too many siblings, rejects the put and returns `None`.
#[inline(always)]
fn accept(cx: &mut Context, from: Endpoint, arrival: &IncomingPut, targets: &[Target]) -> Option<Version> {
    let IncomingPut { header, ref put, .. } = *arrival;
    let RequestHeader { op, attempt, key, .. } = header;
    let local = versions::local_versions(cx, key);
    let coordination = &cx.shared.config.coordination;
    let scheme = cx.shared.config.versioning.scheme;
    let is_conflict = coordination.conflicts == Conflicts::Refused && !put.context.covers(&local, scheme);
    let has_too_many_siblings =
        coordination.max_siblings.is_some_and(|limit| local.would_exceed(limit, &put.context, scheme));
    if is_conflict || has_too_many_siblings {
        cx.stats.refused += 1;
        refuse(cx, from, arrival, Outcome::Refused);
        return None;
    }
    if from.as_node().is_some() {
        // The node that forwarded the put tries another coordinator unless it gets this acknowledgement.
        cx.out.send(from, op, attempt, Message::ForwardAck { request: arrival.forwarder_request, refused: None });
    }
    cx.stats.puts_coordinated += 1;
    let version = versions::create_version(cx, key, &local, put, write_id(op, attempt));
    instrumentation::version_created(cx, key, &local, put, &version);
    let is_owner = targets.iter().any(|target| target.node == cx.id && target.owner.is_none());
    versions::remember_counter(cx, key, &version, is_owner);
    instrumentation::put_coordinated(cx, header, put, &version);
    Some(version)
}

/// Replies to the client that its put has succeeded.
#[inline(always)]
fn acknowledge(cx: &mut Context, id: RequestId, request: &mut Request) {
    request.replied = true;
    instrumentation::put_has_quorum(cx, request);
    let RequestState::Put { version } = &request.state else {
        return unreachable_with_unique_ids("only a put sends writes");
    };
    let reply = Message::PutReply { outcome: Outcome::Ok, version: Some(version.clone()) };
    let answered =
        request.targets.iter().filter(|target| target.reply_state == ReplyState::Answered).map(|target| target.node);
    if cx.out.interest.answers && !extended::is_level_any(request) {
        cx.out.notify(request.quorum_event(id, answered));
    }
    admission::reply(cx, request, reply);
}

/// Whether the copy for the target at `index` bypasses the replica's write buffer (Dynamo §6.1).
#[inline(always)]
pub(super) fn is_durable(cx: &Context, index: usize) -> bool {
    cx.shared.config.storage.buffer.is_some_and(|buffer| index < usize::from(buffer.durable_copies))
}
