//! Reaping of tombstones as in Riak, where a tombstone is removed only after all owners have it. A get that finds the
//! same tombstones at all owners notifies them, and each delete is followed by such a get. Without that get the
//! tombstone stays.

use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::{RequestHeader, Timer};
use crate::node::request::quorum::{self, Access};
use crate::node::request::read::ReadState;
use crate::node::request::tally::{ReplyState, Request, RequestState};
use crate::node::request::{Requests, profile_on, replica_message, target_rules};
use crate::node::storage::tombstones;
use crate::protocol::config::{Deletes, TombstoneTtlStart};
use crate::protocol::coverage::CoveragePoint;
use crate::version::{Siblings, Version};

/// The timeout of the get that follows a delete, if reads have no timeout of their own.
const FALLBACK_TIMEOUT: Span = Span::from_secs(60);

fn is_enabled(cx: &Context) -> bool {
    matches!(cx.shared.config.deletes, Deletes::Tombstone { keep: Some(_), from: TombstoneTtlStart::AllHaveIt })
}

/// Orders all owners to begin the grace period of their tombstones, if `replies` show that every owner holds the same
/// tombstones and no value.
pub(super) fn request_reap_if_all_agree(
    cx: &mut Context,
    RequestHeader { op, attempt, key, .. }: RequestHeader,
    replies: &[(NodeId, Siblings)],
) {
    // A get whose replicas have all failed or stayed silent has no replies.
    let Some((_, first)) = replies.first() else { return };
    if !is_enabled(cx) {
        return;
    }
    if first.is_empty() || !first.iter().all(Version::is_tombstone) {
        return;
    }
    let placement = cx.placement();
    let owners = placement.ring.replicas_of(cx.shared.keys.segment(key), placement.ring.replicas());
    let has_tombstones = |owner: &NodeId| replies.iter().any(|(node, versions)| node == owner && versions.same(first));
    if !owners.iter().skip(usize::from(mutant::is(Mutant::REAPS_TOMBSTONE_EARLY))).all(has_tombstones) {
        return;
    }
    cx.out.reach(CoveragePoint::ReapingOrdered);
    for &owner in owners {
        if owner == cx.id {
            tombstones::on_reap_request(cx, key, first.clone());
        } else {
            let message = Message::Reap { key, tombstones: Box::new(first.clone()) };
            cx.out.send(Endpoint::node(owner), op, attempt, message);
        }
    }
}

impl Requests {
    /// If the finished `write` is a delete that all owners have stored, reads the key from all of them, so that the
    /// tombstone can be reaped.
    pub(super) fn verify_delete(&mut self, cx: &mut Context, write: &Request) {
        if !is_enabled(cx) || !matches!(&write.state, RequestState::Put { version } if version.is_tombstone()) {
            return;
        }
        let header = write.header;
        let placement = cx.placement();
        let owners = placement.ring.replicas_of(cx.shared.keys.segment(header.key), placement.ring.replicas());
        let has_stored = |&owner: &NodeId| {
            write.targets.iter().any(|target| target.node == owner && target.reply_state == ReplyState::Answered)
        };
        if !owners.iter().all(has_stored) {
            return;
        }
        let profile = profile_on(cx, &placement, header.profile);
        let targets = owners
            .iter()
            .map(|&owner| quorum::make_target(target_rules(cx, owners, profile, Access::Read), owner, None));
        let state = RequestState::Get(ReadState::new(false));
        let read = Request::new(header, owners.len() as u8, cx.now, (targets.collect(), 0), state);
        // No client waits for this get.
        let id = self.open.insert(read.already_answered());
        cx.out.set_timer(profile.timeout.unwrap_or(FALLBACK_TIMEOUT), Timer::Late(id));
        for (index, &owner) in owners.iter().enumerate() {
            let read = self.open.get_mut(id).expect("an answered get stays open while it has owners to ask");
            let message = replica_message(id, read, &read.targets[index], false);
            self.send(cx, owner, (header.op, header.attempt), message);
        }
    }
}
