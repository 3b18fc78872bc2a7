//! Audits reads that need not contact every replica: they contact as many as the consistency level requires, in the
//! configured order, and more only with cause. Digests never substitute for a value that no replica sent.

use smallvec::SmallVec;

use super::InFlightRequest;
use super::targets::TargetState;
use crate::check::audit::step::AuditedStep;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::measure::humanize::span;
use crate::node::message::ReadPart;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::{Fanout, Hedge, NotFoundPolicy, ReadErrorPolicy, ReadOrder};
use crate::protocol::level::Scope;
use crate::version::Siblings;
use crate::version::Version;

/// Audit state for a partial read.
#[derive(Default)]
pub(super) struct PartialReadAudit {
    /// Owners that were trusted at the start and count towards the level, in preference list order.
    candidates: SmallVec<NodeId, 4>,
    /// Replicas asked for a digest in this round.
    digests: SmallVec<(NodeId, u8), 4>,
    pub is_second_round: bool,
    /// The speculative retry's deadline, cleared when its timer fires.
    pub hedge_deadline: Option<SimTime>,
    has_hedged: bool,
}

impl InFlightRequest {
    fn spare_replicas(&self) -> impl Iterator<Item = NodeId> {
        self.partial.candidates.iter().copied().filter(|&node| !self.targets.contains(node))
    }

    fn is_undecided(&self) -> bool {
        self.reply.is_none() && self.responses_in_reply.is_none()
    }

    /// Returns `false` for reads that need a quorum in each region, which never retry speculatively.
    fn may_hedge(&self) -> bool {
        self.targets.quotas.iter().all(|quota| quota.scope != Scope::EachRegion)
    }

    /// Returns whether a read may outlast an error, because its speculative retry is still to come.
    pub(super) fn may_await_hedge(&self, step: &AuditedStep<'_>) -> bool {
        step.protocol().reads.on_error == ReadErrorPolicy::Hedge
            && self.may_hedge()
            && !self.partial.has_hedged
            && !self.partial.is_second_round
    }

    /// Counts the accepted responses that are values, not digests.
    fn value_count(&self) -> usize {
        let answered = self.targets.iter().filter(|target| target.state == TargetState::Responded);
        answered.filter(|target| !self.partial.digests.contains(&(target.node, target.vnode))).count()
    }

    /// Returns whether every responding replica's data is known.
    pub(super) fn are_digests_resolved(&self) -> bool {
        let value_count = self.value_count();
        value_count == self.targets.count(TargetState::Responded)
            || value_count > 0 && self.responses.iter().all(|(_, versions)| versions.same(&self.responses[0].1))
    }

    /// Returns whether a read can no longer meet its level, or may give up early.
    pub(super) fn is_read_doomed(&self, step: &AuditedStep<'_>) -> bool {
        let failed_or_not_found = self.targets.count(TargetState::Failed) + self.targets.count(TargetState::NotFound);
        let is_majority = step.protocol().reads.not_found == NotFoundPolicy::Majority
            && failed_or_not_found > usize::from(self.profile.n) / 2;
        !self.is_write() && (!self.targets.may_succeed(step) || is_majority && !self.targets.has_quorum(step))
    }

    /// Returns whether a read may reply "not found" without meeting its level.
    pub(super) fn may_reply_not_found(&self, step: &AuditedStep<'_>) -> bool {
        let merged = || Siblings::merged(step.scheme(), self.responses.iter().map(|(_, versions)| versions));
        self.targets.count(TargetState::NotFound) > 0
            && self.targets.count(TargetState::Failed) == 0
            && self.is_read_doomed(step)
            && merged().iter().all(Version::is_tombstone)
    }

    pub(super) fn on_read_part_requested(&mut self, step: &AuditedStep<'_>, replica: (NodeId, u8), part: ReadPart) {
        let name = step.names().key(self.key);
        if part == ReadPart::Digest {
            let is_allowed = step.protocol().reads.digests && !self.partial.is_second_round;
            require!(
                step,
                RequestsReachReplicas,
                is_allowed,
                "requested a digest of {name} when it should have requested the data"
            );
            self.partial.digests.push(replica);
        } else if part == ReadPart::DataAfterMismatch && !std::mem::replace(&mut self.partial.is_second_round, true) {
            let has_cause = self.is_undecided() && self.targets.has_quorum(step);
            require!(
                step,
                RequestsReachReplicas,
                has_cause,
                "started a second read round for {name} without a digest mismatch"
            );
            self.responses.clear();
            self.partial.digests.clear();
            self.targets.start_second_round(step.now);
        }
    }

    /// Checks the hedge timing, and returns whether another replica must be contacted now.
    pub(super) fn on_hedge_timer(&mut self, step: &AuditedStep<'_>) -> bool {
        let waited = step.now.since(self.started_at);
        let is_early = match step.protocol().reads.hedge {
            Hedge::After(delay) => waited < delay,
            Hedge::Percentile(rules) => waited < rules.at_most.map_or(rules.at_least, |max| max.min(rules.at_least)),
            Hedge::Never | Hedge::Always => true,
        };
        require!(
            step,
            TimeoutsAreKept,
            !is_early && self.may_hedge(),
            "sent a speculative retry after {}, although none was needed yet",
            span(waited)
        );
        self.partial.hedge_deadline = None;
        self.partial.has_hedged = true;
        self.is_undecided() && !self.partial.is_second_round && self.spare_replicas().next().is_some()
    }

    pub(super) fn after_first_round(&mut self, step: &AuditedStep<'_>) {
        let owners = self.targets.owners.iter().copied();
        self.partial.candidates =
            owners.filter(|&node| step.trusts(node) && self.targets.counts_toward_level(step, node)).collect();
        // The coordinator's own response may justify contacting more replicas.
        let all_healthy =
            self.targets.iter().all(|target| matches!(target.state, TargetState::Waiting | TargetState::Responded));
        if all_healthy && !self.partial.is_second_round {
            self.check_fanout(step);
            self.check_read_order(step);
        }
        let max_delay = match step.protocol().reads.hedge {
            Hedge::After(delay) => Some(delay),
            Hedge::Percentile(rules) => rules.at_most,
            Hedge::Never | Hedge::Always => None,
        };
        if self.may_hedge() && self.spare_replicas().next().is_some() {
            self.partial.hedge_deadline = max_delay.map(|delay| self.started_at + delay);
        }
        self.after_read_step(step, usize::MAX, false);
    }

    fn check_fanout(&self, step: &AuditedStep<'_>) {
        let reads = step.protocol().reads;
        let name = step.names().key(self.key);
        let contacted = self.targets.iter().len();
        let min_fanout = match reads.ask {
            Fanout::All => usize::MAX,
            Fanout::Needed => 0,
            Fanout::AtLeast(count) => count.into(),
        };
        let hedges = usize::from(reads.hedge == Hedge::Always && self.may_hedge());
        let quota_counts = || self.targets.quotas.iter().map(|quota| quota.count as usize);
        let fanout_for = |needed: usize| needed.max(min_fanout).saturating_add(hedges);
        let min_contacted = fanout_for(quota_counts().max().unwrap_or(0)).min(self.partial.candidates.len());
        let is_valid =
            contacted <= fanout_for(quota_counts().sum()) && (contacted >= min_contacted || self.reply.is_some());
        require!(
            step,
            RequestsReachReplicas,
            is_valid,
            "contacted the wrong number of replicas ({contacted}) for a read of {name}"
        );
        if reads.digests {
            let value_count = contacted - self.partial.digests.len();
            let is_valid = (1..=1 + hedges).contains(&value_count);
            require!(
                step,
                RequestsReachReplicas,
                is_valid,
                "requested the full value of {name} from the wrong number of replicas ({value_count})"
            );
        }
    }

    fn check_read_order(&self, step: &AuditedStep<'_>) {
        // With several quotas, a lower-ranked replica may be its quota's only option.
        if self.targets.quotas.len() == 1 {
            for spare in self.spare_replicas() {
                let is_skipped = self.targets.iter().any(|target| self.ranks_behind(step, target.node, spare));
                require!(
                    step,
                    RequestsReachReplicas,
                    !is_skipped,
                    "skipped {} and read from a replica that is suspected or comes later in `cluster.reads.order`",
                    step.names().node(spare)
                );
            }
        }
    }

    /// Returns whether the read order ranks `contacted` behind `spare`.
    fn ranks_behind(&self, step: &AuditedStep<'_>, contacted: NodeId, spare: NodeId) -> bool {
        if !step.trusts(contacted) {
            return true;
        }
        match step.protocol().reads.order {
            ReadOrder::List => {
                let [contacted, spare] =
                    [contacted, spare].map(|node| self.targets.owners.iter().position(|owner| *owner == node));
                contacted.is_none() || contacted > spare
            }
            ReadOrder::Nearest => {
                step.geography.proximity_key(step.node_id, self.op, contacted)
                    > step.geography.proximity_key(step.node_id, self.op, spare)
            }
            _ => false,
        }
    }

    /// Checks that the step contacted more replicas when required and only with cause, and ignored no digest mismatch.
    pub(super) fn after_read_step(&self, step: &AuditedStep<'_>, previous_target_count: usize, must_hedge: bool) {
        let name = step.names().key(self.key);
        let has_new_target = self.targets.iter().len() > previous_target_count;
        require!(
            step,
            RequestsReachReplicas,
            has_new_target || !must_hedge,
            "did not send a speculative retry for {name} when it was due"
        );
        let has_cause = matches!(step.background_timer, Some(BackgroundTimer::Hedge(_)))
            || self.partial.is_second_round
            || self.targets.iter().any(|target| !matches!(target.state, TargetState::Waiting | TargetState::Responded));
        require!(
            step,
            RequestsReachReplicas,
            !has_new_target || has_cause,
            "contacted an extra replica for {name} although no replica had failed and no speculative retry was due"
        );
        if !self.is_undecided() {
            return;
        }
        let has_mismatch = self.targets.has_quorum(step) && self.value_count() > 0;
        require!(step, RepliesFollowAnswers, !has_mismatch, "ignored a digest mismatch for {name}");
        let skips_spares =
            step.protocol().reads.on_error != ReadErrorPolicy::Another && self.targets.count(TargetState::Failed) > 0;
        let needs_spare = self.targets.quotas.len() == 1
            && !skips_spares
            && !self.targets.satisfy_level(step, &[TargetState::Waiting, TargetState::Responded])
            && self.spare_replicas().next().is_some();
        require!(
            step,
            RequestsReachReplicas,
            !needs_spare,
            "did not contact another replica of {name} although those already contacted could not form a quorum"
        );
    }
}
