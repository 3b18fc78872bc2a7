//! Delivery of hints as soon as their receiver is available ([`Deliver::Recovery`]), in addition to the paper's
//! periodic scan.

use crate::kernel::ids::NodeId;
use crate::node::Context;
use crate::protocol::config::Deliver;

use super::redirect::has_left;
use super::{Handoff, HintRoute};

impl Handoff {
    /// Handles the recovery of a suspected peer. If hints are delivered on recovery, the peer is sent its own hints,
    /// and the hints that it has inherited from nodes that have left the ring.
    pub(crate) fn on_owner_recovered(&mut self, cx: &mut Context, peer: NodeId) {
        if delivers_eagerly(cx) {
            for owner in cx.disk.hints.owners() {
                if owner == peer || cx.shared.config.membership.redirects_hints && has_left(cx, owner) {
                    self.deliver(cx, HintRoute { owner, to: peer }, None);
                }
            }
        }
    }

    /// Handles a change of the ring. If hints are delivered on recovery, the hints of owners that have left go to the
    /// new owners now.
    pub(crate) fn on_owners_changed(&mut self, cx: &mut Context) {
        if delivers_eagerly(cx) {
            for owner in cx.disk.hints.owners() {
                if has_left(cx, owner) {
                    self.hand_over(cx, owner);
                }
            }
        }
    }
}

/// Returns whether this node holds hints and is configured to send them as soon as a receiver is available, without
/// waiting for the periodic scan.
fn delivers_eagerly(cx: &Context) -> bool {
    cx.shared.config.hints.is_some_and(|hints| hints.deliver == Deliver::Recovery) && !cx.disk.hints.is_empty()
}
