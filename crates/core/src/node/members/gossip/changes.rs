//! How a membership change enters the view of the first node: by an administrator's command (Dynamo §4.8.1), or when a
//! pending replica has received its ranges.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::protocol::admin::Admin;
use crate::protocol::config::{GossipMode, JoinMode};
use crate::protocol::node_event::NodeEvent;
use crate::ring::{ChangeKind, MemberStatus, RingTransition};

use super::{Gossip, GossipMessage, send};

impl Gossip {
    /// Handles an administrator's command at this node: "An administrator … issues the membership change" (Dynamo
    /// §4.8.1). A command that does not apply, such as the join of a member, is ignored. Returns whether the view has
    /// changed.
    pub(crate) fn on_admin(&mut self, cx: &mut Context, command: Admin) -> bool {
        let is_member = |node| matches!(cx.shared.changes.member_status(&cx.disk.view, node), MemberStatus::Member);
        let (kind, newcomer) = match command {
            Admin::Join(node) if !is_member(node) => (ChangeKind::Join(node), Some(node)),
            Admin::Leave(node) if is_member(node) => (ChangeKind::Leave(node), None),
            Admin::Replace { old, new } if is_member(old) && !is_member(new) => {
                (ChangeKind::Replace { old, new }, Some(new))
            }
            Admin::Join(_) | Admin::Leave(_) | Admin::Replace { .. } => return false,
        };
        cx.out.report(|| NodeEvent::CommandAnnounced { command });
        let mut recipients = Vec::from_iter(newcomer);
        // The members of a store with Raft do not wait for gossip. A supervisor, if there is one, tells them itself.
        if cx.shared.config.membership.commands.safeguards().has_command_log.rule && !cx.shared.changes.is_supervised {
            recipients
                .extend((0..cx.shared.geography.regions.len() as u32).map(NodeId).filter(|node| is_member(*node)));
        }
        self.announce(cx, kind);
        recipients.retain(|node| *node != cx.id);
        for node in recipients {
            let view = cx.disk.view.clone();
            send(cx, node, GossipMessage::Tell { view, entries: 1, mode: GossipMode::PushPull, together: false });
        }
        true
    }

    /// Announces that this node, as a pending replica, has received all the ranges that a membership change gives it.
    pub(crate) fn announce_ready(&mut self, cx: &mut Context, step: &RingTransition) {
        match cx.shared.changes.ready_entry(step.to, cx.id) {
            // An earlier incarnation has made this announcement, so its entry is reused.
            Some(change_id) => {
                if cx.disk.view.insert(change_id) {
                    cx.out.notify(NodeEvent::ViewChanged);
                }
            }
            None => {
                cx.out.report(|| NodeEvent::Ready { from: step.from, to: step.to });
                cx.shared.changes.record_joint_step(step.from, &step.changes);
                self.announce(cx, ChangeKind::Ready { change: step.change, by: cx.id, to: step.to });
            }
        }
    }

    /// Adds a new membership change to this node's view, from where gossip spreads it. The caller must handle the
    /// consequences of the changed view.
    fn announce(&mut self, cx: &mut Context, kind: ChangeKind) {
        let is_join = matches!(kind, ChangeKind::Join(_))
            || mutant::is(Mutant::LEAVES_WITHOUT_HANDOVER) && kind.removed_node().is_some();
        let joins_empty = is_join && cx.shared.config.transfer.joins == JoinMode::Empty;
        let moves_nothing = cx.shared.keys.is_empty() || joins_empty;
        let change_id = cx.shared.changes.announce(cx.now, kind, moves_nothing);
        cx.disk.view.insert(change_id);
        self.record_new_changes(cx, 1);
        cx.out.notify(NodeEvent::ViewChanged);
        if moves_nothing {
            cx.out.notify(NodeEvent::ChangeInPlace { change: change_id });
        }
    }
}
