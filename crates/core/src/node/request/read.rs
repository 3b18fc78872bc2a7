//! Collects the responses to a get and decides its next step. Messages and timers are left to `get`.

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::message::ReadPart;
use crate::node::request::tally::{ReplyState, Request, Target};
use crate::protocol::config::NotFoundPolicy;
use crate::version::{Scheme, Siblings, Version};

/// The repairs that a blocking read waits for.
#[derive(Debug)]
pub(crate) struct BlockingRepair {
    /// The repairs that are not acknowledged yet: each replica with the version that it was sent.
    pub unacked: Vec<(NodeId, Version)>,
    /// The number of answers when the repair began. Later answers are not part of the reply, and their replicas are not
    /// repaired before it.
    pub reply_count: usize,
}

/// The state of one get. After its first round a get may need a second round (on a digest mismatch) and a blocking
/// repair. It then replies, and waits for late answers.
#[derive(Debug)]
pub(crate) struct ReadState {
    /// The answers of the current round in order of arrival: each replica with its versions.
    pub replies: SmallVec<(NodeId, Siblings), 3>,
    /// For each answer of a stand-in: its index in `replies`, and the owner that it stands in for.
    pub stand_ins: Vec<(usize, NodeId)>,
    /// The state of the blocking read repair, once one has begun.
    pub blocking_repair: Option<Box<BlockingRepair>>,
    /// Whether this get performs read repair.
    pub repair_enabled: bool,
    pub is_second_round: bool,
    /// Whether the timer of a speculative retry is still to fire.
    pub awaits_hedge: bool,
}

/// The next step of an undecided read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReadAction {
    Wait,
    /// Reply to the client: the answers meet the consistency level, and include the full value.
    Reply,
    /// Begin a second round: the digests differ, or no target will supply the full value.
    StartSecondRound,
    /// Reply "not found": too many replicas lack the key for the others to meet the consistency level.
    ReplyNotFound,
    /// Reply with an error: the consistency level cannot be met.
    Fail,
}

fn requests_full_value(target: &Target) -> bool {
    target.part != ReadPart::Digest
}

impl ReadState {
    #[inline(always)]
    pub(crate) fn new(repair_enabled: bool) -> ReadState {
        ReadState {
            replies: SmallVec::new(),
            stand_ins: Vec::new(),
            blocking_repair: None,
            repair_enabled,
            is_second_round: false,
            awaits_hedge: false,
        }
    }

    /// Whether all replicas that have answered hold the same versions.
    #[inline(always)]
    pub(crate) fn replies_agree(&self) -> bool {
        self.replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1))
    }

    pub(crate) fn merged(&self, scheme: Scheme) -> Siblings {
        Siblings::merged(scheme, self.replies.iter().map(|(_, versions)| versions))
    }

    /// Records the versions that `target` has answered with.
    #[inline(always)]
    pub(crate) fn add_reply(&mut self, target: &Target, versions: Siblings) {
        if let Some(owner) = target.owner {
            self.stand_ins.push((self.replies.len(), owner));
        }
        self.replies.push((target.node, versions));
    }

    /// Records a response that may be a digest, or a "not found" that does not count. `needs_value` says that a digest
    /// is to be ignored.
    #[inline(always)]
    pub(crate) fn record_response(
        &mut self,
        target: &mut Target,
        versions: Siblings,
        not_found: NotFoundPolicy,
        needs_value: bool,
    ) {
        if not_found != NotFoundPolicy::Counts && versions.is_empty() {
            target.reply_state = ReplyState::NotFound;
        }
        if !needs_value || requests_full_value(target) {
            self.add_reply(target, versions);
        }
    }

    /// Decides the next step of a get whose answers meet the consistency level, but may include digests.
    #[inline(always)]
    pub(crate) fn next_with_quorum(&self, targets: &[Target]) -> ReadAction {
        let answered = || targets.iter().filter(|target| target.reply_state == ReplyState::Answered);
        if answered().all(requests_full_value) {
            return ReadAction::Reply;
        }
        let has_value = answered().any(requests_full_value);
        if has_value && (self.replies_agree() || mutant::is(Mutant::IGNORES_DIGEST_MISMATCH)) {
            ReadAction::Reply
        } else if !has_value
            && targets.iter().any(|target| requests_full_value(target) && target.reply_state.is_outstanding())
        {
            ReadAction::Wait
        } else {
            ReadAction::StartSecondRound
        }
    }

    /// Decides the next step of a get of `n` replicas whose answers do not meet the consistency level yet.
    pub(crate) fn next_without_quorum(
        &self,
        request: &Request,
        (not_found, n): (NotFoundPolicy, u8),
        scheme: Scheme,
    ) -> ReadAction {
        let count =
            |reply_state: ReplyState| request.targets.iter().filter(|target| target.reply_state == reply_state).count();
        let failed = count(ReplyState::Failed);
        let missing = count(ReplyState::NotFound);
        let is_majority = not_found == NotFoundPolicy::Majority
            && failed + missing + usize::from(mutant::is(Mutant::HALF_IS_NOT_FOUND_MAJORITY)) > usize::from(n) / 2;
        if request.can_succeed() && !is_majority {
            ReadAction::Wait
        } else if missing > 0
            && (failed == 0 || mutant::is(Mutant::NOT_FOUND_DESPITE_FAILURE))
            && self.merged(scheme).iter().all(Version::is_tombstone)
        {
            ReadAction::ReplyNotFound
        } else {
            ReadAction::Fail
        }
    }

    /// Resets the get for its second round. Returns the indices of the targets to ask again, which are all that have
    /// neither failed nor been replaced.
    pub(crate) fn start_second_round(&mut self, targets: &mut [Target]) -> SmallVec<usize, 4> {
        self.is_second_round = true;
        self.replies.clear();
        self.stand_ins.clear();
        let mut indices = SmallVec::new();
        for (index, target) in targets.iter_mut().enumerate() {
            if !matches!(target.reply_state, ReplyState::Failed | ReplyState::Replaced) {
                target.reply_state = ReplyState::Waiting;
                target.part = ReadPart::DataAfterMismatch;
                indices.push(index);
            }
        }
        indices
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{Endpoint, KeyId, OpId};
    use crate::kernel::time::SimTime;
    use crate::node::outputs::RequestHeader;
    use crate::node::request::tally::RequestState;
    use crate::node::testing::{TestCluster, config};
    use crate::protocol::config::QuorumSettingsId;
    use crate::version::Value;
    use ReadPart::{Data, DataAfterMismatch, Digest};

    /// A replica's response.
    #[derive(Clone, Copy)]
    enum Answer {
        Old,
        New,
        Nothing,
        Error,
    }
    use Answer::{Error, New, Nothing, Old};

    /// Feeds `answers` to a get with R = 2 whose targets were asked for `parts`. Returns the decision after each
    /// answer, and the final state of the get and its targets.
    fn steps(
        parts: &[ReadPart],
        not_found: NotFoundPolicy,
        answers: &[(u32, Answer)],
    ) -> (Vec<ReadAction>, ReadState, Vec<Target>) {
        let mut world = TestCluster::new(config(3), 3, 4);
        let old = world.version(0, &[], Value::Blob(1));
        let new = world.version(0, std::slice::from_ref(&old), Value::Blob(2));
        let scheme = world.shared.config.versioning.scheme;
        let target = |(node, &part)| Target {
            node: NodeId(node),
            vnode: 0,
            owner: None,
            counts_toward_quorum: true,
            reply_state: ReplyState::Waiting,
            part,
        };
        let (client, op) = (Endpoint::node(NodeId(0)), OpId(0));
        let header = RequestHeader { client, op, attempt: 0, key: KeyId(0), profile: QuorumSettingsId(0) };
        let targets = (0..).zip(parts).map(target).collect();
        let mut request =
            Request::new(header, 2, SimTime::ZERO, (targets, 0), RequestState::Get(ReadState::new(false)));
        let (mut read, mut steps) = (ReadState::new(false), Vec::new());
        for &(node, answer) in answers {
            let versions = match answer {
                Old => Some(Siblings::one(old.clone())),
                New => Some(Siblings::one(new.clone())),
                Nothing => Some(Siblings::new()),
                Error => None,
            };
            let index = request.record_response((NodeId(node), 0), versions.is_some()).expect("it was asked");
            if let Some(versions) = versions {
                read.record_response(&mut request.targets[index], versions, not_found, false);
            }
            request.counted =
                request.targets.iter().filter(|target| target.reply_state == ReplyState::Answered).count() as u8;
            steps.push(if request.has_quorum() {
                read.next_with_quorum(&request.targets)
            } else {
                read.next_without_quorum(&request, (not_found, 3), scheme)
            });
        }
        (steps, read, request.targets.to_vec())
    }

    #[test]
    fn only_digest_mismatch_starts_second_round() {
        let next = |parts: &[ReadPart], answers: &[(u32, Answer)]| steps(parts, NotFoundPolicy::Counts, answers).0;
        assert_eq!(next(&[Data, Data], &[(0, Old), (1, New)]), [ReadAction::Wait, ReadAction::Reply]);
        assert_eq!(next(&[Data, Digest], &[(0, New), (1, New)]), [ReadAction::Wait, ReadAction::Reply]);
        assert_eq!(next(&[Data, Digest], &[(0, Old), (1, New)]), [ReadAction::Wait, ReadAction::StartSecondRound]);
    }

    #[test]
    fn digest_only_quorum_waits_for_outstanding_value() {
        let (next, ..) = steps(&[Data, Digest, Digest], NotFoundPolicy::Counts, &[(1, New), (2, New), (0, Error)]);
        assert_eq!(next, [ReadAction::Wait, ReadAction::Wait, ReadAction::StartSecondRound]);
    }

    #[test]
    fn second_round_clears_replies_and_skips_failed_targets() {
        let (_, mut read, mut targets) =
            steps(&[Data, Digest, Digest], NotFoundPolicy::Counts, &[(1, Error), (0, Old)]);
        assert_eq!(read.start_second_round(&mut targets)[..], [0, 2]);
        assert!(read.replies.is_empty() && read.is_second_round);
        assert_eq!(
            targets.iter().map(|target| target.part).collect::<Vec<_>>(),
            [DataAfterMismatch, Digest, DataAfterMismatch]
        );
    }

    #[test]
    fn read_ends_once_quorum_is_unreachable() {
        let last = |not_found, answers: &[(u32, Answer)]| steps(&[Data; 3], not_found, answers).0[answers.len() - 1];
        assert_eq!(last(NotFoundPolicy::Counts, &[(0, Error)]), ReadAction::Wait);
        assert_eq!(last(NotFoundPolicy::Counts, &[(0, Error), (1, Error)]), ReadAction::Fail);
        assert_eq!(last(NotFoundPolicy::Counts, &[(0, Nothing), (1, Nothing)]), ReadAction::Reply);
        assert_eq!(last(NotFoundPolicy::Waits, &[(0, Nothing), (1, New)]), ReadAction::Wait);
        assert_eq!(last(NotFoundPolicy::Waits, &[(0, Nothing), (1, Nothing)]), ReadAction::ReplyNotFound);
        // After a single value or a single error, the coordinator cannot claim that the key is missing.
        assert_eq!(last(NotFoundPolicy::Waits, &[(2, New), (0, Nothing), (1, Nothing)]), ReadAction::Fail);
        assert_eq!(last(NotFoundPolicy::Majority, &[(0, Nothing), (1, Error)]), ReadAction::Fail);
    }
}
