//! Tracks which replicas a request contacts and whose responses count (Dynamo §4.5, §4.6).

use smallvec::SmallVec;

use crate::check::audit::step::AuditedStep;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::protocol::config::{
    Config, Counting, Deletes, Detector, LocalWriteOrder, PendingReplicaPolicy, Quorum, QuorumSettings, ReadConfig,
    RemoteWriteMode, SuspectPolicy, TombstoneTtlStart, Unavailable,
};
use crate::protocol::level::{Quota, Scope};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TargetState {
    Waiting,
    /// The peer timeout has passed.
    TimedOut,
    Responded,
    Failed,
    /// The replica is a former owner.
    Replaced,
    /// The replica lacks the key, and its response does not count.
    NotFound,
}

#[derive(Clone, Copy)]
pub(super) struct Target {
    pub node: NodeId,
    pub vnode: u8,
    /// For a stand-in, the owner it replaces, or `node` itself if unknown.
    pub owner: Option<NodeId>,
    pub state: TargetState,
    pub sent_at: SimTime,
    is_sent: bool,
}

/// The replicas of one request.
pub(super) struct Targets {
    /// Whether the auditor predicts every replica request.
    pub is_basic_quorum: bool,
    key: KeyId,
    is_write: bool,
    is_strict: bool,
    /// The first N nodes of the preference list at the request's start.
    pub owners: SmallVec<NodeId, 4>,
    /// The owners that get a write only after the coordinator has stored its own copy.
    deferred: SmallVec<NodeId, 4>,
    /// The nodes of `owners`, each repeated for every one of the key's N vnodes that it owns.
    votes: Vec<NodeId>,
    /// Nodes receiving the range at the request's start, and whether each was sent the write.
    gaining: SmallVec<(NodeId, bool), 2>,
    /// Whether responses from `gaining` count.
    awaits_pending: bool,
    /// Whether the first targets left out every pending owner, because it was suspected.
    has_skipped_pending: bool,
    pub quotas: SmallVec<Quota, 2>,
    list: SmallVec<Target, 4>,
    /// The preference list index at which the next stand-in search starts.
    next_stand_in_index: usize,
    /// Remaining writes that must bypass the write buffer.
    durable_remaining: i32,
}

/// Returns whether requests go to the first N nodes and await R or W responses, as in Dynamo.
fn is_basic_quorum(config: &Config, profile: &QuorumSettings, is_write: bool) -> bool {
    let has_basic_policies = config.coordination.suspects == SuspectPolicy::Asked
        && !matches!(config.deletes, Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. });
    let is_direct =
        config.pending == PendingReplicaPolicy::Ignore && config.coordination.remote_writes == RemoteWriteMode::Direct;
    if is_write {
        has_basic_policies
            && profile.write_level.is_none()
            && is_direct
            && !config.coordinators_hint()
            && config.coordination.own_copy == LocalWriteOrder::Together
    } else {
        has_basic_policies && profile.read_level.is_none() && config.reads == ReadConfig::ALL_REPLICAS
    }
}

/// Returns whether suspicions can be wrong, making suspects worth trying.
fn is_detector_fallible(step: &AuditedStep<'_>) -> bool {
    step.protocol().detector != Detector::Perfect
}

impl Targets {
    /// Plans the targets of a new request.
    pub(super) fn plan(
        step: &AuditedStep<'_>,
        (op, key): (OpId, KeyId),
        profile: &QuorumSettings,
        is_write: bool,
    ) -> Targets {
        let config = step.protocol();
        let segment = step.segment(key);
        let owners = step.placement.ring.replicas_of(segment, profile.n.into());
        let gaining = if is_write { step.placement.gaining.get(&segment) } else { None };
        let gaining = gaining
            .into_iter()
            .flatten()
            .filter(|&&node| step.placement.ring.is_member(node) || !step.node.has_forgotten(config, step.now, node));
        let mut targets = Targets {
            is_basic_quorum: is_basic_quorum(config, profile, is_write) && !step.config.ring.has_vnodes(),
            key,
            is_write,
            is_strict: profile.quorum == Quorum::Strict,
            owners: owners.into(),
            deferred: SmallVec::new(),
            votes: step.placement.ring.votes_of(segment, profile.n.into()),
            gaining: gaining.map(|&node| (node, false)).collect(),
            awaits_pending: config.pending == PendingReplicaPolicy::Add,
            has_skipped_pending: false,
            quotas: profile.level(is_write).quotas(config.copies(profile), step.geography.region_of(step.node_id, op)),
            list: SmallVec::new(),
            next_stand_in_index: owners.len(),
            durable_remaining: 0,
        };
        let has_skipped_pending = targets.pending_owners().all(|node| targets.has_skipped(step, node));
        targets.has_skipped_pending = has_skipped_pending;
        if is_write && config.coordination.own_copy != LocalWriteOrder::Together {
            let needs_suspects = targets.is_strict || config.stand_in_acks == Counting::Ignore;
            let is_planned =
                |&owner: &NodeId| step.trusts(owner) || needs_suspects && !targets.has_skipped(step, owner);
            targets.deferred = owners.iter().copied().filter(is_planned).collect();
        }
        if targets.is_basic_quorum {
            let is_contacted = |owner: &&NodeId| {
                step.trusts(**owner) || profile.quorum == Quorum::Strict && is_detector_fallible(step)
            };
            for &owner in owners.iter().filter(is_contacted) {
                targets.add(step, owner, None);
            }
            for &owner in owners.iter().filter(|owner| !is_contacted(owner)) {
                targets.plan_for_suspect(step, owner);
            }
            if is_write && let Some(buffer) = config.storage.buffer {
                targets.durable_remaining = i32::from(buffer.durable_copies).min(targets.list.len() as i32);
            }
        }
        targets
    }

    fn plan_for_suspect(&mut self, step: &AuditedStep<'_>, owner: NodeId) {
        let stand_in = self.add_stand_in(step, owner);
        if stand_in.is_none() {
            self.next_stand_in_index = step.placement.ring.list(step.segment(self.key)).len();
        }
        // Try the suspected owner anyway if no stand-in counts in its place.
        if is_detector_fallible(step) && stand_in.is_none_or(|stand_in| !self.response_counts(step, &stand_in)) {
            self.add(step, owner, None);
            // Order the owner before its stand-in, so that `expect_stand_ins` does not expect another.
            let last = self.list.len() - 1;
            self.list.swap(last, last - usize::from(stand_in.is_some()));
        }
    }

    fn add(&mut self, step: &AuditedStep<'_>, node: NodeId, owner: Option<NodeId>) {
        self.list.push(Target {
            node,
            vnode: 0,
            owner,
            state: TargetState::Waiting,
            sent_at: step.now,
            is_sent: false,
        });
    }

    /// Adds the next trusted node in the preference list as a stand-in for `owner`, if the quorum allows stand-ins.
    fn add_stand_in(&mut self, step: &AuditedStep<'_>, owner: NodeId) -> Option<Target> {
        let config = step.protocol();
        let only_keeps_hint = self.is_write && config.stand_in_acks == Counting::Ignore && config.hints.is_some();
        if self.is_strict && !only_keeps_hint {
            return None;
        }
        let mut rest =
            step.placement.ring.list(step.segment(self.key)).iter().enumerate().skip(self.next_stand_in_index);
        let (index, &node) = rest.find(|(_, node)| step.trusts(**node) && !self.contains(**node))?;
        self.next_stand_in_index = index + 1;
        self.add(step, node, Some(owner));
        self.list.last().copied()
    }

    /// Expects a stand-in for each owner whose last target is in this state.
    pub(super) fn expect_stand_ins(&mut self, step: &AuditedStep<'_>, state: TargetState) {
        let intended_owner = |target: &Target| target.owner.unwrap_or(target.node);
        let is_last = |index: usize| {
            self.list[index + 1..].iter().all(|later| later.owner != Some(intended_owner(&self.list[index])))
        };
        let indices = (0..self.list.len())
            .filter(|&index| self.is_basic_quorum && self.list[index].state == state && is_last(index));
        let owners: SmallVec<NodeId, 4> = indices.map(|index| intended_owner(&self.list[index])).collect();
        for owner in owners {
            if self.add_stand_in(step, owner).is_none()
                && !self.is_strict
                && is_detector_fallible(step)
                && !self.contains(owner)
            {
                self.add(step, owner, None);
            }
        }
    }

    /// Expects a new owner to be contacted instead of the former owner `from`. Returns whether one is available.
    pub(super) fn expect_redirect(
        &mut self,
        step: &AuditedStep<'_>,
        (from, vnode): (NodeId, u8),
        owners: &[NodeId],
    ) -> bool {
        let Some(&new_owner) = owners.iter().find(|owner| self.may_replace(step, **owner, from)) else { return false };
        if self.record_response((from, vnode), TargetState::Replaced) {
            self.add(step, new_owner, None);
        }
        true
    }

    /// Returns whether `node` may replace `former`, which no longer owns the key.
    fn may_replace(&self, step: &AuditedStep<'_>, node: NodeId, former: NodeId) -> bool {
        let config = step.protocol();
        let region = step.geography.regions[former.index()];
        let is_regional = self.quotas.iter().any(|quota| quota.region == Some(region));
        let would_count = self.is_write || node != step.node_id || config.own_ack == Counting::Count;
        let is_useful = would_count && (!is_regional || step.geography.regions[node.index()] == region);
        // The coordinator's own response releases the deferred writes, which this step has yet to show.
        let is_planned = former == step.node_id && self.deferred.contains(&node);
        is_useful && !self.contains(node) && !is_planned && (step.trusts(node) || is_detector_fallible(step))
    }

    pub(super) fn iter(&self) -> std::slice::Iter<'_, Target> {
        self.list.iter()
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.list.iter().any(|target| target.node == node)
    }

    /// Returns the nodes that are awaited because they are receiving the range.
    pub(super) fn pending_owners(&self) -> impl Iterator<Item = NodeId> {
        self.gaining.iter().map(|(node, _)| *node).filter(|node| self.awaits_pending && !self.owners.contains(node))
    }

    /// Returns whether a pending owner has been contacted. This step counts, since a coordinator that writes locally
    /// first contacts the others only when that write completes. Redirects from a former owner do not count.
    pub(super) fn has_contacted_pending_owner(&self, step: &AuditedStep<'_>, responder: NodeId) -> bool {
        self.count(TargetState::Replaced) == 0
            && !self.has_skipped_pending
            && self
                .pending_owners()
                .any(|node| self.contains(node) || responder == step.node_id && has_sent_write(step, node))
    }

    /// Records a replica's response. Returns whether the response was outstanding.
    pub(super) fn record_response(&mut self, (node, vnode): (NodeId, u8), state: TargetState) -> bool {
        let is_match = |target: &&mut Target| {
            target.node == node
                && target.vnode == vnode
                && matches!(target.state, TargetState::Waiting | TargetState::TimedOut)
        };
        self.list.iter_mut().find(is_match).map(|target| target.state = state).is_some()
    }

    /// Marks targets whose peer timeout has passed, calling `on_timeout` for each.
    pub(super) fn mark_timed_out(&mut self, now: SimTime, timeout: Span, mut on_timeout: impl FnMut(NodeId)) {
        for target in self
            .list
            .iter_mut()
            .filter(|target| target.state == TargetState::Waiting && target.sent_at + timeout <= now)
        {
            target.state = TargetState::TimedOut;
            on_timeout(target.node);
        }
    }

    /// Resets the targets for a read's second round.
    pub(super) fn start_second_round(&mut self, now: SimTime) {
        for target in
            self.list.iter_mut().filter(|target| !matches!(target.state, TargetState::Failed | TargetState::Replaced))
        {
            target.state = TargetState::Waiting;
            target.sent_at = now;
            target.is_sent = false;
        }
    }

    pub(super) fn on_read(&mut self, step: &AuditedStep<'_>, (node, vnode): (NodeId, u8), as_owner: bool) {
        let votes = self.votes.iter().filter(|owner| **owner == node).count();
        let stands_in = !as_owner && (usize::from(vnode) >= votes || self.has_lost_key(step, node));
        let Some(target) = self.record_request(step, (node, vnode), stands_in.then_some(node)) else { return };
        let has_correct_role = if as_owner {
            target.owner.is_none()
        } else {
            target.owner.is_some() || !step.owners(self.key).contains(&node)
        };
        require!(
            step,
            RequestsReachReplicas,
            has_correct_role,
            "sent a read to {} with the wrong role (owner or stand-in)",
            step.names().node(node)
        );
    }

    /// Returns whether a ring change has taken the key from `node` since the request began.
    fn has_lost_key(&self, step: &AuditedStep<'_>, node: NodeId) -> bool {
        !step.placement.ring.replicas_of(step.segment(self.key), self.votes.len() as u32).contains(&node)
    }

    pub(super) fn on_write(
        &mut self,
        step: &AuditedStep<'_>,
        (node, vnode): (NodeId, u8),
        owner: Option<NodeId>,
        durable: bool,
    ) {
        self.durable_remaining -= i32::from(durable);
        let is_planned = self.list.iter().any(|target| target.node == node && !target.is_sent);
        if let Some((_, is_sent)) = self.gaining.iter_mut().find(|(other, _)| *other == node) {
            let is_first_copy = !std::mem::replace(is_sent, true);
            // A pending replica receives the write but is not awaited. If the request's N exceeds the cluster's, it may
            // also be an owner.
            if !self.awaits_pending
                && !is_planned
                && owner.is_none()
                && (self.is_basic_quorum
                    || !self.owners.contains(&node)
                    || is_first_copy && self.has_skipped(step, node))
            {
                return;
            }
        }
        let Some(target) = self.record_request(step, (node, vnode), owner) else { return };
        require!(
            step,
            RequestsReachReplicas,
            target.owner == owner,
            "sent a write to {} with the wrong role (owner or stand-in)",
            step.names().node(node)
        );
    }

    /// Returns whether `owner` was left out of the first targets because it is suspected.
    fn has_skipped(&self, step: &AuditedStep<'_>, owner: NodeId) -> bool {
        let skips_suspects =
            step.protocol().coordination.suspects == SuspectPolicy::Skipped && !self.may_lack_replicas(step);
        !step.trusts(owner)
            && (!is_detector_fallible(step)
                || skips_suspects
                || self.list.iter().any(|target| target.owner == Some(owner)))
    }

    fn record_request(
        &mut self,
        step: &AuditedStep<'_>,
        (node, vnode): (NodeId, u8),
        owner: Option<NodeId>,
    ) -> Option<Target> {
        let is_match = |target: &Target| target.node == node && target.vnode == vnode;
        if !self.is_basic_quorum && !self.list.iter().any(is_match) {
            self.list.push(Target {
                node,
                vnode,
                owner,
                state: TargetState::Waiting,
                sent_at: step.now,
                is_sent: false,
            });
        }
        // A write is resent if its relay is refused.
        let target = self.list.iter_mut().find(|target| is_match(target) && (!target.is_sent || !self.is_basic_quorum));
        let names = step.names();
        require!(
            step,
            RequestsReachReplicas,
            target.is_some(),
            "sent {} an unexpected request for {}",
            names.node(node),
            names.key(self.key)
        );
        let target = target?;
        target.is_sent = true;
        Some(*target)
    }

    /// Checks that every expected replica request was sent.
    pub(super) fn check_all_contacted(&mut self, step: &AuditedStep<'_>, is_first_step: bool) {
        let names = step.names();
        let not_contacted_message =
            |node| format!("did not send {} the expected request for {}", names.node(node), names.key(self.key));
        for target in &self.list {
            require!(step, RequestsReachReplicas, target.is_sent, "{}", not_contacted_message(target.node));
        }
        if is_first_step
            && step.protocol().coordination.suspects == SuspectPolicy::Skipped
            && !self.may_lack_replicas(step)
        {
            let skips_suspects =
                self.list.iter().all(|target| step.trusts(target.node)) || self.count(TargetState::Failed) > 0;
            require!(
                step,
                RequestsReachReplicas,
                skips_suspects,
                "unnecessarily sent a request for {} to a suspected node",
                names.key(self.key)
            );
        }
        if !is_first_step || !self.is_write {
            return;
        }
        for &(node, is_sent) in &self.gaining {
            require!(
                step,
                RequestsReachReplicas,
                is_sent || self.awaits_pending && !step.trusts(node),
                "{}",
                not_contacted_message(node)
            );
        }
        for &owner in &self.owners {
            require!(
                step,
                RequestsReachReplicas,
                self.contains(owner) || !step.trusts(owner),
                "{}",
                not_contacted_message(owner)
            );
        }
        let has_exact_durable_count = !self.is_basic_quorum || self.durable_remaining == 0;
        require!(
            step,
            RequestsReachReplicas,
            has_exact_durable_count,
            "did not request the configured number of durable writes"
        );
    }

    fn response_counts(&self, step: &AuditedStep<'_>, target: &Target) -> bool {
        let config = step.protocol();
        (target.owner.is_none() || config.stand_in_acks == Counting::Count)
            && (target.node != step.node_id || config.own_ack == Counting::Count)
    }

    /// Returns whether an owner's response would count towards the consistency level.
    pub(super) fn counts_toward_level(&self, step: &AuditedStep<'_>, node: NodeId) -> bool {
        let is_in_region =
            |quota: &Quota| quota.region.is_none_or(|region| step.geography.regions[node.index()] == region);
        (node != step.node_id || step.protocol().own_ack == Counting::Count) && self.quotas.iter().any(is_in_region)
    }

    /// Counts the targets in `state`.
    pub(super) fn count(&self, state: TargetState) -> usize {
        self.list.iter().filter(|target| target.state == state).count()
    }

    /// Returns whether the targets in `states` meet the consistency level.
    pub(super) fn satisfy_level(&self, step: &AuditedStep<'_>, states: &[TargetState]) -> bool {
        self.satisfy_quotas(step, self.list.iter().filter(|target| states.contains(&target.state)))
    }

    /// Returns whether `targets` satisfy every quota.
    fn satisfy_quotas<'t>(&self, step: &AuditedStep<'_>, targets: impl Iterator<Item = &'t Target> + Clone) -> bool {
        self.quotas.iter().all(|quota| {
            let is_in_region =
                |node: NodeId| quota.region.is_none_or(|region| step.geography.regions[node.index()] == region);
            let counts_toward_quota = |target: &&Target| {
                self.response_counts(step, target)
                    && is_in_region(target.node)
                    && (quota.scope != Scope::Owners || target.owner.is_none())
            };
            let pending = self.pending_owners().filter(|node| is_in_region(*node)).count();
            targets.clone().filter(counts_toward_quota).count() >= quota.count as usize + pending
        })
    }

    pub(super) fn has_quorum(&self, step: &AuditedStep<'_>) -> bool {
        self.satisfy_level(step, &[TargetState::Responded])
    }

    /// Returns whether the contacted replicas can still form a quorum.
    pub(super) fn may_succeed(&self, step: &AuditedStep<'_>) -> bool {
        self.satisfy_level(step, &[TargetState::Responded, TargetState::Waiting, TargetState::TimedOut])
    }

    /// Returns whether a basic quorum request has enough replicas to start. Always true for other requests.
    pub(super) fn can_start(&self, step: &AuditedStep<'_>) -> bool {
        let tries_suspects = step.protocol().coordination.unavailable == Unavailable::Tried;
        !self.is_basic_quorum
            || self.satisfy_quotas(step, self.list.iter().filter(|target| tries_suspects || step.trusts(target.node)))
    }

    /// Returns whether there may be too few replicas. Requests other than basic quorums count only trusted replicas.
    pub(super) fn may_lack_replicas(&self, step: &AuditedStep<'_>) -> bool {
        if self.is_basic_quorum {
            return !self.can_start(step);
        }
        let trusted = self.votes.iter().copied().chain(self.pending_owners()).filter(|node| step.trusts(*node));
        let target = |node| Target {
            node,
            vnode: 0,
            owner: None,
            state: TargetState::Waiting,
            sent_at: step.now,
            is_sent: false,
        };
        let trusted: SmallVec<Target, 4> = trusted.map(target).collect();
        !self.satisfy_quotas(step, trusted.iter())
    }
}

fn has_sent_write(step: &AuditedStep<'_>, node: NodeId) -> bool {
    step.sent.iter().any(|msg| match msg.message {
        Message::Write { .. } => msg.peer_node() == node,
        Message::Relay(relay) => relay.recipients.iter().any(|recipient| recipient.node == node),
        _ => false,
    })
}
