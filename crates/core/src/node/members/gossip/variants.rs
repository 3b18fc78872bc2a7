//! Variants of gossip for comparison with the models of epidemic protocols: push only, pull only, and synchronous
//! rounds. The paper has both nodes reconcile their views, which is push-pull.

use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::protocol::config::GossipMode;
use crate::ring::{Difference, MemberStatus, View};

use super::Gossip;

/// In push mode, a message's size covers the changes learnt in this many recent rounds. A change reaches all of 10 000
/// nodes in 25 rounds.
const PUSH_ROUNDS: usize = 32;

impl Gossip {
    /// Takes the snapshot of the view for a synchronous round, and returns the time until the next round.
    #[inline]
    pub(super) fn begin_synchronous_round(&mut self, cx: &Context, period: Span) -> Span {
        self.snapshot = Some(cx.disk.view.clone());
        time_to_synchronous_round(cx.now, period)
    }

    /// Returns the view with which this node replies, and how it differs from the requester's view `theirs`. This is
    /// the current view with the known `difference`, except in a synchronous round, which uses the snapshot from the
    /// start of the round.
    #[inline]
    pub(super) fn view_for_reply(
        &self,
        cx: &Context,
        theirs: &View,
        difference: Difference,
        together: bool,
    ) -> (View, Difference) {
        let mine = match &self.snapshot {
            Some(snapshot) if together => snapshot.clone(),
            _ => cx.disk.view.clone(),
        };
        let lacking = if mine == cx.disk.view { difference } else { mine.difference(theirs) };
        (mine, lacking)
    }

    /// Returns whether this node merges the view in a peer's request. The view in a pull is ignored, unless this node
    /// has missed its own join: such a node runs no rounds, so it would never pull that change.
    #[inline]
    pub(super) fn accepts_view(&self, cx: &Context, view: &View, mode: GossipMode) -> bool {
        mode != GossipMode::Pull
            || (!self.is_running && cx.shared.changes.member_status(view, cx.id) == MemberStatus::Member)
    }

    /// Starts the count of the changes learnt in a new round, and drops the count of a round that is too old to be
    /// pushed.
    #[inline]
    pub(super) fn begin_push_round(&mut self) {
        if self.learnt_per_round.len() == PUSH_ROUNDS {
            self.learnt_per_round.pop_front();
        }
        self.learnt_per_round.push_back(0);
    }

    /// Counts newly learnt changes towards the size of later messages in push mode.
    pub(super) fn record_new_changes(&mut self, cx: &Context, changes: u32) {
        if cx.shared.config.membership.mode == GossipMode::Push {
            match self.learnt_per_round.back_mut() {
                Some(count) => *count += changes,
                None => self.learnt_per_round.push_back(changes),
            }
        }
    }
}

/// Returns the time until the next synchronous round. Such rounds begin at multiples of the period, so a node that was
/// paused falls into step again.
pub(super) fn time_to_synchronous_round(now: SimTime, period: Span) -> Span {
    Span(period.0 - now.0 % period.0)
}
