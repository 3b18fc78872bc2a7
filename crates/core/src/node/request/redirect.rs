//! Redirects a request when a coordinator with an outdated ring has asked a former owner. That node's answer does not
//! count: its "not found" says nothing about the key, and a write that it stores has reached no owner. The new owner is
//! asked in its place.

use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::outputs::RequestHeader;
use crate::node::request::quorum::{self, Access};
use crate::node::request::tally::{Replica, ReplyState, RequestState, Target};
use crate::node::request::{Requests, profile, replica_message, set_later_timer, target_rules};
use crate::protocol::operation::RequestId;
use crate::ring::View;

impl Requests {
    /// Handles a replica's answer that it does not own the key in its membership `view`, by asking an owner of that
    /// view instead, or else one that an earlier redirect has named. If none is left, the answer counts as a failure.
    pub(in crate::node) fn on_not_owner(
        &mut self,
        cx: &mut Context,
        replica @ (from, _): Replica,
        id: RequestId,
        view: &View,
    ) {
        self.record_not_owner(cx, id, from);
        // The answer may arrive after the request has ended.
        let Some(request) = self.open.get_mut(id) else { return };
        let RequestHeader { op, attempt, key, .. } = request.header;
        let access = if matches!(request.state, RequestState::Get(_)) { Access::Read } else { Access::Write };
        let placement = cx.shared.placement(view);
        let profile = profile(cx, request.header.profile);
        let owners = placement.ring.replicas_of(cx.shared.keys.segment(key), profile.n.into());
        let has_pending = request.level_state.as_ref().is_some_and(|level_state| !level_state.pending.is_empty());
        if access == Access::Write && (owners.contains(&from) || has_pending || mutant::is(Mutant::COUNTS_FORMER_OWNER))
        {
            // The former owner has stored the write, and counts in two cases. An operation with a larger N of its own
            // is meant to reach beyond the owners. And pending replicas have already raised W to make up for the node
            // that gives up the range.
            return self.on_write_ack(cx, replica, id, true);
        }

        let is_needed = access == Access::Write || !request.replied;
        let rules = target_rules(cx, owners, profile, access);
        // An earlier redirect with a newer view may have taken this node's successor, and left that of its sender.
        request.named_owners.splice(..0, owners.iter().copied());
        let new_owner = request.named_owners.iter().find(|&&node| {
            let may_answer = cx.trusts(node) || !cx.shared.certain;
            let counts = access == Access::Write || quorum::make_target(rules, node, None).counts_toward_quorum;
            let satisfies_level = request.level_state.as_ref().is_none_or(|level| level.quotas.can_replace(node, from));
            is_needed && !request.has_tried(node) && may_answer && counts && satisfies_level
        });
        let Some(&new_owner) = new_owner else {
            return match access {
                Access::Read => self.on_read_reply(cx, replica, id, None),
                Access::Write => self.on_write_ack(cx, replica, id, false),
            };
        };

        // The answer may be a duplicate, or come from a pending replica that is not a target.
        let Some(index) = request.record_response(replica, false) else { return };
        request.targets[index].reply_state = ReplyState::Replaced;
        let part = request.targets[index].part;
        let target = Target { part, ..quorum::make_target(rules, new_owner, None) };
        if let Some(level_state) = &mut request.level_state {
            level_state.spares.retain(|spare| spare.node != new_owner);
        }
        request.targets.push(target);
        request.late_targets.push((target.replica(), cx.now));
        set_later_timer(cx, id, request);
        let message = replica_message(id, request, &target, false);
        if access == Access::Read {
            self.record_read_sent(cx, id, new_owner, part);
        }
        self.send(cx, new_owner, (op, attempt), message);
    }
}
