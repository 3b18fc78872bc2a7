//! Failure detection by a pluggable policy. The policy observes messages and timeouts, and its verdicts replace those
//! of the built-in detector.

use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::protocol::policy::{Evidence, FailureDetector, PolicyContext};

/// Calls this node's failure detection policy, which is created on first use.
fn with_policy<R>(
    cx: &mut Context,
    f: impl FnOnce(&mut (dyn FailureDetector + 'static), &mut PolicyContext) -> R,
) -> R {
    let config = &cx.shared.config;
    let policy = cx.memory.detector_policy.get_or_insert_with(|| {
        let rng =
            Stream::new(config.seed, Purpose::Detection, u64::from(cx.disk.incarnation) << 32 | u64::from(cx.id.0));
        Box::new(config.detection.as_ref().expect("a detection policy is configured").instantiate(rng))
    });
    policy.call(cx.now, f)
}

/// Reports a message from `peer` to the policy. Returns whether the peer is suspected and should now be trusted again.
pub(crate) fn on_message(cx: &mut Context, peer: NodeId, message: &Message) -> bool {
    let is_node = peer.index() < cx.shared.config.capacity.len() && peer != cx.id;
    if !is_node || !heartbeat::proves_sender_is_up(cx, peer, message) {
        return false;
    }
    let evidence = if matches!(message, Message::Heartbeat { .. }) { Evidence::Heartbeat } else { Evidence::Message };
    with_policy(cx, |policy, cx| policy.observe(cx, peer, evidence));
    !cx.trusts(peer) && !with_policy(cx, |policy, cx| policy.suspects(cx, peer))
}

/// Reports to the policy that a peer has timed out or is down, and suspects the peer if the policy says so.
pub(crate) fn on_failure(cx: &mut Context, peer: NodeId, evidence: Evidence) {
    with_policy(cx, |policy, cx| policy.observe(cx, peer, evidence));
    if cx.trusts(peer) {
        evaluate_peer(cx, peer);
    }
}

/// Asks the user's failure detection policy whether it suspects each member and each current suspect, and records new
/// suspicions. Returns the suspected peers that should be trusted again.
pub(crate) fn evaluate_peers(cx: &mut Context) -> Vec<NodeId> {
    let placement = cx.placement();
    let me = cx.id;
    let non_members = cx.memory.detector.suspects().filter(|&peer| !placement.ring.is_member(peer));
    let mut peers: Vec<NodeId> = placement.ring.members().iter().copied().chain(non_members).collect();
    peers.retain(|&peer| peer != me && !evaluate_peer(cx, peer) && !cx.trusts(peer));
    peers
}

/// Returns whether the policy suspects `peer`. A new suspicion is recorded, and starts the probes.
fn evaluate_peer(cx: &mut Context, peer: NodeId) -> bool {
    let is_suspect = with_policy(cx, |policy, cx| policy.suspects(cx, peer));
    if is_suspect && cx.memory.detector.suspect(peer) {
        heartbeat::on_suspected(cx, peer);
        heartbeat::start_probing(cx);
    }
    is_suspect
}
