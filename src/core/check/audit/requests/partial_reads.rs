//! Reads that need not ask all replicas: as many as the level needs, in the configured order, and one more only for a
//! cause. Digests never stand for a value that nobody has sent.

use smallvec::SmallVec;

use super::Open;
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

/// What is known of such a read.
#[derive(Default)]
pub(super) struct PartialRead {
    /// The owners that were trusted when it began and that count for its level, in the order of the preference list.
    candidates: SmallVec<[NodeId; 4]>,
    /// The nodes that were asked for a digest in this round.
    digests: SmallVec<[(NodeId, u8); 4]>,
    pub is_second_round: bool,
    /// The latest time for its speculative retry, until that time has come.
    pub hedge_deadline: Option<SimTime>,
}

impl Open {
    fn spares(&self) -> impl Iterator<Item = NodeId> {
        self.partial.candidates.iter().copied().filter(|&node| !self.targets.contains(node))
    }

    fn is_undecided(&self) -> bool {
        self.reply.is_none() && self.gathered.is_none()
    }

    /// A read at each region's quorum makes no speculative retry.
    fn may_hedge(&self) -> bool {
        self.targets.quotas.iter().all(|quota| quota.scope != Scope::EachRegion)
    }

    /// How many of the answers that count are values.
    fn values(&self) -> usize {
        let answered = self.targets.iter().filter(|target| target.state == TargetState::Responded);
        answered.filter(|target| !self.partial.digests.contains(&(target.node, target.vnode))).count()
    }

    /// Whether the answers show what every replica among them holds.
    pub(super) fn are_digests_resolved(&self) -> bool {
        let values = self.values();
        values == self.targets.count(TargetState::Responded)
            || values > 0 && self.answers.iter().all(|(_, held)| held.same(&self.answers[0].1))
    }

    /// Whether a read can no longer meet its level, or need not try.
    pub(super) fn is_read_doomed(&self, at: &AuditedStep<'_>) -> bool {
        let without = self.targets.count(TargetState::Failed) + self.targets.count(TargetState::NotFound);
        let is_majority =
            at.protocol().reads.not_found == NotFoundPolicy::Majority && without > usize::from(self.profile.n) / 2;
        !self.is_write() && (!self.targets.may_succeed(at) || is_majority && !self.targets.has_quorum(at))
    }

    /// Whether a read may answer "not found" without its level.
    pub(super) fn may_reply_not_found(&self, at: &AuditedStep<'_>) -> bool {
        let held = || Siblings::merged(at.scheme(), self.answers.iter().map(|(_, held)| held));
        self.targets.count(TargetState::NotFound) > 0
            && self.targets.count(TargetState::Failed) == 0
            && self.is_read_doomed(at)
            && held().iter().all(Version::is_tombstone)
    }

    pub(super) fn on_read_part_requested(&mut self, at: &AuditedStep<'_>, replica: (NodeId, u8), part: ReadPart) {
        let name = at.names().key(self.key);
        if part == ReadPart::Digest {
            let is_allowed = at.protocol().reads.digests && !self.partial.is_second_round;
            require!(at, RequestsReachReplicas, is_allowed, "asked for a digest of {name} out of turn");
            self.partial.digests.push(replica);
        } else if part == ReadPart::DataAfterMismatch && !std::mem::replace(&mut self.partial.is_second_round, true) {
            let has_cause = self.is_undecided() && self.targets.has_quorum(at);
            require!(at, RequestsReachReplicas, has_cause, "read {name} a second time without a cause");
            self.answers.clear();
            self.partial.digests.clear();
            self.targets.start_second_round(at.now);
        }
    }

    /// Returns whether one more replica must be asked now.
    pub(super) fn on_hedge_timer(&mut self, at: &AuditedStep<'_>) -> bool {
        let waited = at.now.since(self.began_at);
        let is_early = match at.protocol().reads.hedge {
            Hedge::After(delay) => waited < delay,
            Hedge::Percentile(rules) => waited < rules.at_most.map_or(rules.at_least, |most| most.min(rules.at_least)),
            Hedge::Never | Hedge::Always => true,
        };
        require!(at, TimeoutsAreKept, !is_early && self.may_hedge(), "retried a read after only {}", span(waited));
        self.partial.hedge_deadline = None;
        self.is_undecided() && !self.partial.is_second_round && self.spares().next().is_some()
    }

    pub(super) fn after_first_round(&mut self, at: &AuditedStep<'_>) {
        let owners = self.targets.owners.iter().copied();
        self.partial.candidates =
            owners.filter(|&node| at.trusts(node) && self.targets.counts_toward_level(at, node)).collect();
        // The coordinator's own answer may have been a cause to ask others.
        let is_untouched =
            self.targets.iter().all(|target| matches!(target.state, TargetState::Waiting | TargetState::Responded));
        if is_untouched && !self.partial.is_second_round {
            self.asks_enough(at);
            self.asks_in_order(at);
        }
        let latest = match at.protocol().reads.hedge {
            Hedge::After(delay) => Some(delay),
            Hedge::Percentile(rules) => rules.at_most,
            Hedge::Never | Hedge::Always => None,
        };
        if self.may_hedge() && self.spares().next().is_some() {
            self.partial.hedge_deadline = latest.map(|delay| self.began_at + delay);
        }
        self.after_read_step(at, usize::MAX, false);
    }

    fn asks_enough(&self, at: &AuditedStep<'_>) {
        let reads = at.protocol().reads;
        let name = at.names().key(self.key);
        let asked = self.targets.iter().len();
        let least = match reads.ask {
            Fanout::All => usize::MAX,
            Fanout::Needed => 0,
            Fanout::AtLeast(count) => count.into(),
        };
        let hedges = usize::from(reads.hedge == Hedge::Always && self.may_hedge());
        let counts = || self.targets.quotas.iter().map(|quota| quota.count as usize);
        let wanted = |needed: usize| needed.max(least).saturating_add(hedges);
        let fewest = wanted(counts().max().unwrap_or(0)).min(self.partial.candidates.len());
        let is_right = asked <= wanted(counts().sum()) && (asked >= fewest || self.reply.is_some());
        require!(at, RequestsReachReplicas, is_right, "asked {asked} replicas for {name}");
        if reads.digests {
            let values = asked - self.partial.digests.len();
            let is_right = (1..=1 + hedges).contains(&values);
            require!(at, RequestsReachReplicas, is_right, "asked {values} replicas for the value of {name}");
        }
    }

    fn asks_in_order(&self, at: &AuditedStep<'_>) {
        // With several quotas a worse replica may be the only one for its quota.
        if self.targets.quotas.len() == 1 {
            for spare in self.spares() {
                let is_passed_over = self.targets.iter().any(|target| self.is_worse(at, target.node, spare));
                require!(at, RequestsReachReplicas, !is_passed_over, "passed over {}", at.names().node(spare));
            }
        }
    }

    /// Whether the order of reads ranks the replica that was asked behind a spare.
    fn is_worse(&self, at: &AuditedStep<'_>, asked: NodeId, spare: NodeId) -> bool {
        if !at.trusts(asked) {
            return true;
        }
        match at.protocol().reads.order {
            ReadOrder::List => {
                let [asked, spare] =
                    [asked, spare].map(|node| self.targets.owners.iter().position(|owner| *owner == node));
                asked.is_none() || asked > spare
            }
            ReadOrder::Nearest => {
                at.geography.proximity_key(at.node_id, self.op, asked)
                    > at.geography.proximity_key(at.node_id, self.op, spare)
            }
            _ => false,
        }
    }

    /// `known`: the number of targets before the step.
    pub(super) fn after_read_step(&self, at: &AuditedStep<'_>, known: usize, must_hedge: bool) {
        let name = at.names().key(self.key);
        let has_asked = self.targets.iter().len() > known;
        require!(at, RequestsReachReplicas, has_asked || !must_hedge, "made no speculative retry of {name}");
        let has_cause = matches!(at.background_timer, Some(BackgroundTimer::Hedge(_)))
            || self.partial.is_second_round
            || self.targets.iter().any(|target| !matches!(target.state, TargetState::Waiting | TargetState::Responded));
        require!(
            at,
            RequestsReachReplicas,
            !has_asked || has_cause,
            "asked another replica for {name} without a cause"
        );
        if !self.is_undecided() {
            return;
        }
        let has_mismatch = self.targets.has_quorum(at) && self.values() > 0;
        require!(at, RepliesFollowAnswers, !has_mismatch, "ignored that the digests of {name} differ");
        let makes_do =
            at.protocol().reads.on_error == ReadErrorPolicy::Fail && self.targets.count(TargetState::Failed) > 0;
        let is_short = self.targets.quotas.len() == 1
            && !makes_do
            && !self.targets.satisfy_level(at, &[TargetState::Waiting, TargetState::Responded])
            && self.spares().next().is_some();
        require!(at, RequestsReachReplicas, !is_short, "did not ask a spare replica for {name}");
    }
}
