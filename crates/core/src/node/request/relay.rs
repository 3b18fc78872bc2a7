//! Relayed writes, as in Cassandra: the coordinator sends one message to each remote region. A random replica there
//! forwards the write to the others, and all acknowledge it directly to the coordinator. If the relaying replica is
//! silent, its whole region misses the write.

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, tag};
use crate::node::Context;
use crate::node::message::{Message, RelayedCopy, RelayedWrite};
use crate::node::outputs::RequestHeader;
use crate::node::request::put::is_durable;
use crate::node::request::tally::{RequestState, Target};
use crate::node::request::{Requests, instrumentation};
use crate::node::storage::queue::{Job, JobWork};
use crate::protocol::config::RemoteWriteMode;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::RequestId;

impl Requests {
    /// Sends a put to its targets from index `first` on: directly, or through one node of each remote region if remote
    /// writes are relayed.
    pub(super) fn send_writes_by_region(&mut self, cx: &mut Context, id: RequestId, first: usize) {
        let request = self.open.get_mut(id).expect("the request was just opened");
        let RequestHeader { op, attempt, key, .. } = request.header;
        let RequestState::Put { version } = &request.state else { unreachable!("only a put has copies to send") };
        let geography = &cx.shared.geography;
        let region_at = |index: usize| geography.regions[request.targets[index].node.index()];
        let local_region = geography.region_of(cx.id, op);
        let relays = cx.shared.config.coordination.remote_writes == RemoteWriteMode::Relayed;
        let (mut remote, direct): (SmallVec<usize, 8>, SmallVec<usize, 8>) =
            (first..request.targets.len()).partition(|&index| relays && region_at(index) != local_region);
        remote.sort_by_key(|&index| region_at(index));
        for indices in remote.chunk_by(|&left, &right| region_at(left) == region_at(right)) {
            let mut recipients = Vec::with_capacity(indices.len());
            for &index in indices {
                let Target { node, vnode, owner, .. } = request.targets[index];
                recipients.push(RelayedCopy { node, vnode, owner, durable: is_durable(cx, index) });
            }

            // A suspect is chosen as the relay only if all targets of its region are suspects.
            let mut candidates: SmallVec<NodeId, 4> = recipients.iter().map(|copy| copy.node).collect();
            if candidates.iter().any(|&node| cx.trusts(node)) {
                candidates.retain(|node| cx.trusts(*node));
            }
            let bits =
                cx.shared.draws.bits(Purpose::Relay, cx.shared.draw_key(op), tag(0, region_at(indices[0]), attempt));
            let scripted = cx.shared.scripted_choices(op).and_then(|choices| choices.forward_target(&candidates));
            let to = scripted.unwrap_or(candidates[((u128::from(bits) * candidates.len() as u128) >> 64) as usize]);
            let deadline = request.propagated_deadline;
            let relay =
                RelayedWrite { coordinator: cx.id, request: id, key, version: version.clone(), recipients, deadline };
            cx.out.send(Endpoint::node(to), op, attempt, Message::Relay(Box::new(relay)));
        }
        for index in remote {
            instrumentation::target_contacted(cx, request, index);
        }
        self.send_writes(cx, id, direct.into_iter());
    }

    /// Handles a refused connection to the relaying node: the other targets of its region get the write directly.
    pub(super) fn on_relay_refused(&mut self, cx: &mut Context, from: NodeId, relay: &RelayedWrite) {
        // The put may have ended. If this node only relayed the write, the id belongs to another coordinator.
        let Some(request) = self.open.get_mut(relay.request) else { return };
        if relay.coordinator != cx.id {
            return;
        }
        let missed_write = |node: NodeId| node != from && relay.recipients.iter().any(|copy| copy.node == node);
        let indices: SmallVec<usize, 4> =
            (0..request.targets.len()).filter(|&index| missed_write(request.targets[index].node)).collect();
        self.send_writes(cx, relay.request, indices.into_iter());
        for copy in relay.recipients.iter().filter(|copy| copy.node == from) {
            self.on_write_ack(cx, (from, copy.vnode), relay.request, false);
        }
    }
}

/// Handles a relayed write: forwards the copies for other nodes of the region first, and then stores this node's copy.
pub(in crate::node) fn on_relay(cx: &mut Context, (op, attempt): (OpId, u16), relay: RelayedWrite) {
    let RelayedWrite { coordinator, request, key, version, recipients, deadline } = relay;
    let me = cx.id;
    for &copy in
        recipients.iter().filter(|copy| copy.node != me).skip(usize::from(mutant::is(Mutant::RELAY_SKIPS_REPLICA)))
    {
        cx.out.reach(CoveragePoint::WriteRelayed);
        let forwarded =
            RelayedWrite { coordinator, request, key, version: version.clone(), recipients: vec![copy], deadline };
        cx.out.send(Endpoint::node(copy.node), op, attempt, Message::Relay(Box::new(forwarded)));
    }
    for &RelayedCopy { vnode, owner, durable, .. } in recipients.iter().filter(|copy| copy.node == me) {
        let work = JobWork::Request(Message::Write {
            request,
            vnode,
            key,
            owner,
            durable,
            version: version.clone(),
            deadline,
        });
        cx.submit(Job { from: coordinator, op, attempt, work });
    }
}
