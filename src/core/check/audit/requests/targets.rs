//! Whom a request goes to, and whose answers count (Dynamo §4.5, §4.6).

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
    /// Its peer timeout has passed.
    TimedOut,
    Responded,
    Failed,
    /// It is a former owner.
    Replaced,
    /// It does not have the key, and that answer does not count.
    NotFound,
}

#[derive(Clone, Copy)]
pub(super) struct Target {
    pub node: NodeId,
    pub vnode: u8,
    /// The owner that it stands in for; itself if that is not known.
    pub owner: Option<NodeId>,
    pub state: TargetState,
    pub sent_at: SimTime,
    is_sent: bool,
}

/// The replicas of one request.
pub(super) struct Targets {
    /// Whether every question is predicted.
    pub is_basic_quorum: bool,
    key: KeyId,
    is_write: bool,
    is_strict: bool,
    /// The first N of the preference list when the request began.
    pub owners: SmallVec<[NodeId; 4]>,
    /// The nodes of `owners`, each repeated for every one of the key's N vnodes that it owns.
    votes: Vec<NodeId>,
    /// The nodes that were receiving the range then, and whether each has been sent the write.
    gaining: SmallVec<[(NodeId, bool); 2]>,
    /// Whether their answers count.
    adds_pending: bool,
    pub quotas: SmallVec<[Quota; 2]>,
    list: SmallVec<[Target; 4]>,
    /// Where in the preference list the next stand-in is looked for.
    next: usize,
    /// Copies that are still to bypass the write buffer.
    durable: i32,
}

/// Whether requests go to the first N and wait for a count, as Dynamo's do.
fn is_plain(config: &Config, profile: &QuorumSettings, is_write: bool) -> bool {
    let is_usual = config.coordination.suspects == SuspectPolicy::Asked
        && !matches!(config.deletes, Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. });
    let is_direct =
        config.pending == PendingReplicaPolicy::Ignore && config.coordination.remote_writes == RemoteWriteMode::Direct;
    if is_write {
        is_usual
            && profile.write_level.is_none()
            && is_direct
            && !config.coordinators_hint()
            && config.coordination.own_copy == LocalWriteOrder::Together
    } else {
        is_usual && profile.read_level.is_none() && config.reads == ReadConfig::ALL_REPLICAS
    }
}

/// Whether a suspicion may be wrong, so that a suspect is worth a try.
fn may_err(at: &AuditedStep<'_>) -> bool {
    at.protocol().detector != Detector::Perfect
}

impl Targets {
    /// The replicas of a request that begins now.
    pub fn plan(at: &AuditedStep<'_>, (op, key): (OpId, KeyId), profile: &QuorumSettings, is_write: bool) -> Targets {
        let config = at.protocol();
        let segment = at.segment(key);
        let owners = at.placement.ring.replicas_of(segment, profile.n.into());
        let gaining = if is_write { at.placement.gaining.get(&segment) } else { None };
        let gaining = gaining
            .into_iter()
            .flatten()
            .filter(|&&node| at.placement.ring.is_member(node) || !at.node.has_forgotten(config, at.now, node));
        let mut targets = Targets {
            is_basic_quorum: is_plain(config, profile, is_write) && !at.config.ring.has_vnodes(),
            key,
            is_write,
            is_strict: profile.quorum == Quorum::Strict,
            owners: owners.into(),
            votes: at.placement.ring.votes_of(segment, profile.n.into()),
            gaining: gaining.map(|&node| (node, false)).collect(),
            adds_pending: config.pending == PendingReplicaPolicy::Add,
            quotas: profile.level(is_write).quotas(config.copies(profile), at.geography.region_of(at.node_id, op)),
            list: SmallVec::new(),
            next: owners.len(),
            durable: 0,
        };
        if targets.is_basic_quorum {
            let is_asked = |owner: &&NodeId| at.trusts(**owner) || profile.quorum == Quorum::Strict && may_err(at);
            for &owner in owners.iter().filter(is_asked) {
                targets.add(at, owner, None);
            }
            for &owner in owners.iter().filter(|owner| !is_asked(owner)) {
                targets.plan_for_suspect(at, owner);
            }
            if is_write && let Some(buffer) = config.storage.buffer {
                targets.durable = i32::from(buffer.durable_copies).min(targets.list.len() as i32);
            }
        }
        targets
    }

    fn plan_for_suspect(&mut self, at: &AuditedStep<'_>, owner: NodeId) {
        let stand_in = self.add_stand_in(at, owner);
        if stand_in.is_none() {
            self.next = at.placement.ring.list(at.segment(self.key)).len();
        }
        // The owner is tried after all if nobody counts in its place.
        if may_err(at) && stand_in.is_none_or(|stand_in| !self.counts(at, &stand_in)) {
            self.add(at, owner, None);
            // It is not one for whom the stand-in is still to be called.
            let last = self.list.len() - 1;
            self.list.swap(last, last - usize::from(stand_in.is_some()));
        }
    }

    fn add(&mut self, at: &AuditedStep<'_>, node: NodeId, owner: Option<NodeId>) {
        self.list.push(Target { node, vnode: 0, owner, state: TargetState::Waiting, sent_at: at.now, is_sent: false });
    }

    /// Adds the next trusted node of the preference list in the place of an owner, where the quorum has stand-ins.
    fn add_stand_in(&mut self, at: &AuditedStep<'_>, owner: NodeId) -> Option<Target> {
        let config = at.protocol();
        let only_keeps_hint = self.is_write && config.stand_in_acks == Counting::Ignore && config.hints.is_some();
        if self.is_strict && !only_keeps_hint {
            return None;
        }
        let mut rest = at.placement.ring.list(at.segment(self.key)).iter().enumerate().skip(self.next);
        let (place, &node) = rest.find(|(_, node)| at.trusts(**node) && !self.contains(**node))?;
        self.next = place + 1;
        self.add(at, node, Some(owner));
        self.list.last().copied()
    }

    /// Expects a stand-in for each owner whose last target is in this state.
    pub fn expect_stand_ins(&mut self, at: &AuditedStep<'_>, state: TargetState) {
        let slot = |target: &Target| target.owner.unwrap_or(target.node);
        let is_last =
            |place: usize| self.list[place + 1..].iter().all(|later| later.owner != Some(slot(&self.list[place])));
        let places = (0..self.list.len())
            .filter(|&place| self.is_basic_quorum && self.list[place].state == state && is_last(place));
        let owners: SmallVec<[NodeId; 4]> = places.map(|place| slot(&self.list[place])).collect();
        for owner in owners {
            if self.add_stand_in(at, owner).is_none() && !self.is_strict && may_err(at) && !self.contains(owner) {
                self.add(at, owner, None);
            }
        }
    }

    /// Expects one of the new owners to be asked in the place of a former one. Returns whether there is one.
    pub fn expect_redirect(&mut self, at: &AuditedStep<'_>, (from, vnode): (NodeId, u8), owners: &[NodeId]) -> bool {
        let Some(&new) = owners.iter().find(|owner| self.may_replace(at, **owner, from)) else { return false };
        if self.record_response((from, vnode), TargetState::Replaced) {
            self.add(at, new, None);
        }
        true
    }

    /// Whether `node` may be asked in place of `former`, which no longer owns the key.
    fn may_replace(&self, at: &AuditedStep<'_>, node: NodeId, former: NodeId) -> bool {
        let config = at.protocol();
        let region = at.geography.regions[former.index()];
        let is_regional = self.quotas.iter().any(|quota| quota.region == Some(region));
        let counts = self.is_write || node != at.node_id || config.own_ack == Counting::Count;
        let is_useful = counts && (!is_regional || at.geography.regions[node.index()] == region);

        // A coordinator that stores its own copy first asks the other owners only as it answers itself.
        let stores_first =
            self.is_write && former == at.node_id && config.coordination.own_copy != LocalWriteOrder::Together;
        let asks_suspects = config.coordination.suspects == SuspectPolicy::Asked && self.is_strict;
        let is_planned = stores_first && self.owners.contains(&node) && (at.trusts(node) || asks_suspects);
        is_useful && !self.contains(node) && !is_planned && (at.trusts(node) || may_err(at))
    }

    pub fn iter(&self) -> std::slice::Iter<'_, Target> {
        self.list.iter()
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.list.iter().any(|target| target.node == node)
    }

    /// The nodes that are waited for because they are receiving the range.
    pub fn pending_owners(&self) -> impl Iterator<Item = NodeId> {
        self.gaining.iter().map(|(node, _)| *node).filter(|node| self.adds_pending && !self.owners.contains(node))
    }

    /// Whether any of them has been asked, or is in this step: a coordinator that stores its own copy first asks the
    /// others only as it answers itself. One that is asked later, in the place of a former owner, does not count.
    pub fn has_contacted_pending_owner(&self, at: &AuditedStep<'_>, answering: NodeId) -> bool {
        self.count(TargetState::Replaced) == 0
            && self
                .pending_owners()
                .any(|node| self.contains(node) || answering == at.node_id && is_sent_a_write(at, node))
    }

    /// Takes the answer of a node. Returns whether it was asked, and had not answered.
    pub fn record_response(&mut self, (node, vnode): (NodeId, u8), state: TargetState) -> bool {
        let is_it = |target: &&mut Target| {
            target.node == node
                && target.vnode == vnode
                && matches!(target.state, TargetState::Waiting | TargetState::TimedOut)
        };
        self.list.iter_mut().find(is_it).map(|target| target.state = state).is_some()
    }

    /// Names those whose peer timeout has passed.
    pub fn mark_timed_out(&mut self, now: SimTime, timeout: Span, mut is_silent: impl FnMut(NodeId)) {
        for target in self
            .list
            .iter_mut()
            .filter(|target| target.state == TargetState::Waiting && target.sent_at + timeout <= now)
        {
            target.state = TargetState::TimedOut;
            is_silent(target.node);
        }
    }

    /// The second round of a read begins.
    pub fn start_second_round(&mut self, now: SimTime) {
        for target in
            self.list.iter_mut().filter(|target| !matches!(target.state, TargetState::Failed | TargetState::Replaced))
        {
            target.state = TargetState::Waiting;
            target.sent_at = now;
            target.is_sent = false;
        }
    }

    pub fn on_read(&mut self, at: &AuditedStep<'_>, (node, vnode): (NodeId, u8), as_owner: bool) {
        let stands_in = !as_owner && usize::from(vnode) >= self.votes.iter().filter(|owner| **owner == node).count();
        let Some(target) = self.on_question(at, (node, vnode), stands_in.then_some(node)) else { return };
        let is_right = if as_owner {
            target.owner.is_none()
        } else {
            target.owner.is_some() || !at.owners(self.key).contains(&node)
        };
        require!(at, RequestsReachReplicas, is_right, "read from {} in the wrong role", at.names().node(node));
    }

    pub fn on_write(
        &mut self,
        at: &AuditedStep<'_>,
        (node, vnode): (NodeId, u8),
        owner: Option<NodeId>,
        durable: bool,
    ) {
        self.durable -= i32::from(durable);
        let is_due = self.list.iter().any(|target| target.node == node && !target.is_sent);
        if let Some((_, is_sent)) = self.gaining.iter_mut().find(|(other, _)| *other == node) {
            *is_sent = true;
            // A pending replica gets the write without being waited for.
            if !self.adds_pending
                && !is_due
                && owner.is_none()
                && (self.is_basic_quorum || !self.owners.contains(&node))
            {
                return;
            }
        }
        let Some(target) = self.on_question(at, (node, vnode), owner) else { return };
        require!(
            at,
            RequestsReachReplicas,
            target.owner == owner,
            "wrote to {} in the wrong role",
            at.names().node(node)
        );
    }

    fn on_question(
        &mut self,
        at: &AuditedStep<'_>,
        (node, vnode): (NodeId, u8),
        owner: Option<NodeId>,
    ) -> Option<Target> {
        let is_it = |target: &Target| target.node == node && target.vnode == vnode;
        if !self.is_basic_quorum && !self.list.iter().any(is_it) {
            self.list.push(Target { node, vnode, owner, state: TargetState::Waiting, sent_at: at.now, is_sent: false });
        }
        // A write whose relay is refused is sent once more.
        let target = self.list.iter_mut().find(|target| is_it(target) && (!target.is_sent || !self.is_basic_quorum));
        let names = at.names();
        require!(
            at,
            RequestsReachReplicas,
            target.is_some(),
            "asked {} for {} out of turn",
            names.node(node),
            names.key(self.key)
        );
        let target = target?;
        target.is_sent = true;
        Some(*target)
    }

    /// Every expected question has been sent.
    pub fn check_all_contacted(&mut self, at: &AuditedStep<'_>, is_first_step: bool) {
        let names = at.names();
        let missed = |node| format!("did not ask {} for {}", names.node(node), names.key(self.key));
        for target in &self.list {
            require!(at, RequestsReachReplicas, target.is_sent, "{}", missed(target.node));
        }
        if is_first_step && at.protocol().coordination.suspects == SuspectPolicy::Skipped && !self.may_lack_replicas(at)
        {
            let skips = self.list.iter().all(|target| at.trusts(target.node)) || self.count(TargetState::Failed) > 0;
            require!(at, RequestsReachReplicas, skips, "asked a suspect for {} without need", names.key(self.key));
        }
        if !is_first_step || !self.is_write {
            return;
        }
        for &(node, is_sent) in &self.gaining {
            require!(at, RequestsReachReplicas, is_sent || self.adds_pending && !at.trusts(node), "{}", missed(node));
        }
        for &owner in &self.owners {
            require!(at, RequestsReachReplicas, self.contains(owner) || !at.trusts(owner), "{}", missed(owner));
        }
        let is_exact = !self.is_basic_quorum || self.durable == 0;
        require!(at, RequestsReachReplicas, is_exact, "did not send the configured number of durable copies");
    }

    fn counts(&self, at: &AuditedStep<'_>, target: &Target) -> bool {
        let config = at.protocol();
        (target.owner.is_none() || config.stand_in_acks == Counting::Count)
            && (target.node != at.node_id || config.own_ack == Counting::Count)
    }

    /// Whether the answer of an owner would count for the level.
    pub fn counts_toward_level(&self, at: &AuditedStep<'_>, node: NodeId) -> bool {
        let is_there = |quota: &Quota| quota.region.is_none_or(|region| at.geography.regions[node.index()] == region);
        (node != at.node_id || at.protocol().own_ack == Counting::Count) && self.quotas.iter().any(is_there)
    }

    /// How many targets are in a state.
    pub fn count(&self, state: TargetState) -> usize {
        self.list.iter().filter(|target| target.state == state).count()
    }

    /// Whether the targets in these states meet the level.
    pub fn satisfy_level(&self, at: &AuditedStep<'_>, states: &[TargetState]) -> bool {
        self.are_enough(at, self.list.iter().filter(|target| states.contains(&target.state)))
    }

    /// Whether these nodes meet the level.
    fn are_enough<'t>(&self, at: &AuditedStep<'_>, targets: impl Iterator<Item = &'t Target> + Clone) -> bool {
        self.quotas.iter().all(|quota| {
            let is_there =
                |node: NodeId| quota.region.is_none_or(|region| at.geography.regions[node.index()] == region);
            let is_for_it = |target: &&Target| {
                self.counts(at, target)
                    && is_there(target.node)
                    && (quota.scope != Scope::Owners || target.owner.is_none())
            };
            let pending = self.pending_owners().filter(|node| is_there(*node)).count();
            targets.clone().filter(is_for_it).count() >= quota.count as usize + pending
        })
    }

    pub fn has_quorum(&self, at: &AuditedStep<'_>) -> bool {
        self.satisfy_level(at, &[TargetState::Responded])
    }

    /// Whether enough answers can still come from those that were asked.
    pub fn may_succeed(&self, at: &AuditedStep<'_>) -> bool {
        self.satisfy_level(at, &[TargetState::Responded, TargetState::Waiting, TargetState::TimedOut])
    }

    /// Whether a plain request has enough replicas to begin; true of any other.
    pub fn can_start(&self, at: &AuditedStep<'_>) -> bool {
        let tries = at.protocol().coordination.unavailable == Unavailable::Tried;
        !self.is_basic_quorum || self.are_enough(at, self.list.iter().filter(|target| tries || at.trusts(target.node)))
    }

    /// Whether the request lacks replicas. One that is not plain must at least lack trusted ones.
    pub fn may_lack_replicas(&self, at: &AuditedStep<'_>) -> bool {
        if self.is_basic_quorum {
            return !self.can_start(at);
        }
        let trusted = self.votes.iter().copied().chain(self.pending_owners()).filter(|node| at.trusts(*node));
        let target =
            |node| Target { node, vnode: 0, owner: None, state: TargetState::Waiting, sent_at: at.now, is_sent: false };
        let trusted: SmallVec<[Target; 4]> = trusted.map(target).collect();
        !self.are_enough(at, trusted.iter())
    }
}

fn is_sent_a_write(at: &AuditedStep<'_>, node: NodeId) -> bool {
    at.sent.iter().any(|mail| match mail.message {
        Message::Write { .. } => mail.peer_node() == node,
        Message::Relay(relay) => relay.recipients.iter().any(|copy| copy.node == node),
        _ => false,
    })
}
