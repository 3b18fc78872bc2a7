//! The state of one get, and what follows from it. It knows no messages and no clock; `get` sends and waits.

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::message::ReadPart;
use crate::node::request::tally::{Request, Standing, Target};
use crate::protocol::config::NotFound;
use crate::version::{self, Scheme, Siblings, Version};

/// The repairs that a blocking read waits for.
#[derive(Debug)]
pub struct Repairing {
    /// Whose answer is due: the node, and the version that it lacked.
    pub due: Vec<(NodeId, Version)>,
    /// How many answers there were when the read turned to repairing. Who answers later is not repaired before the
    /// reply, and is no part of it.
    pub replies: usize,
}

/// A get goes through a first round, perhaps a second one and a blocking repair, and then waits for late answers.
#[derive(Debug)]
pub struct Read {
    /// The answers of this round: who holds what.
    pub replies: SmallVec<[(NodeId, Siblings); 3]>,
    /// Which of them are of stand-ins, and for whom.
    pub stand_ins: Vec<(usize, NodeId)>,
    /// What a blocking read waits for, once it has found out that it must.
    pub repairing: Option<Box<Repairing>>,
    /// Whether it repairs what it finds stale.
    pub repairs: bool,
    pub is_second_round: bool,
}

/// What an undecided read does next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    Wait,
    /// The answers meet the level, and the value is among them.
    Reply,
    /// Digests differ, or no value will come.
    AskAgain,
    /// So many say "not found" that values cannot meet the level.
    Missing,
    GiveUp,
}

fn is_value(target: &Target) -> bool {
    target.part != ReadPart::Digest
}

impl Read {
    #[inline(always)]
    pub fn new(repairs: bool) -> Read {
        Read { replies: SmallVec::new(), stand_ins: Vec::new(), repairing: None, repairs, is_second_round: false }
    }

    /// Whether all answers are the same.
    #[inline(always)]
    pub fn agrees(&self) -> bool {
        self.replies.windows(2).all(|pair| pair[0].1.same(&pair[1].1))
    }

    pub fn merged(&self, scheme: Scheme) -> Siblings {
        version::reconcile(scheme, self.replies.iter().map(|(_, held)| held.versions()))
    }

    /// Takes what a target holds.
    #[inline(always)]
    pub fn take(&mut self, target: &mut Target, held: Siblings, not_found: NotFound, is_decided: bool) {
        if not_found != NotFound::Counts && held.is_empty() {
            target.standing = Standing::NotFound;
        }
        // A late digest that differs does not tell which version is newer.
        if !is_decided || is_value(target) {
            if let Some(owner) = target.owner {
                self.stand_ins.push((self.replies.len(), owner));
            }
            self.replies.push((target.node, held));
        }
    }

    /// What follows from answers that meet the level.
    #[inline(always)]
    pub fn with_enough(&self, targets: &[Target]) -> Next {
        let answered = || targets.iter().filter(|target| target.standing == Standing::Answered);
        if answered().all(is_value) {
            return Next::Reply;
        }
        let has_value = answered().any(is_value);
        if has_value && (self.agrees() || mutant::is(Mutant::M65)) {
            Next::Reply
        } else if !has_value && targets.iter().any(|target| is_value(target) && target.standing.is_open()) {
            Next::Wait
        } else {
            Next::AskAgain
        }
    }

    /// What follows from answers that do not, in a read of `n` copies.
    pub fn with_too_few(&self, request: &Request, (not_found, n): (NotFound, u8), scheme: Scheme) -> Next {
        let count = |standing: Standing| request.targets.iter().filter(|target| target.standing == standing).count();
        let (failed, missing) = (count(Standing::Failed), count(Standing::NotFound));
        let is_majority = not_found == NotFound::Majority
            && failed + missing + usize::from(mutant::is(Mutant::M81)) > usize::from(n) / 2;
        if request.can_succeed() && !is_majority {
            Next::Wait
        } else if missing > 0
            && (failed == 0 || mutant::is(Mutant::M80))
            && self.merged(scheme).iter().all(Version::is_tombstone)
        {
            Next::Missing
        } else {
            Next::GiveUp
        }
    }

    /// Begins the second round, and returns the places of its targets: all that have not failed.
    pub fn ask_again(&mut self, targets: &mut [Target]) -> SmallVec<[usize; 4]> {
        self.is_second_round = true;
        self.replies.clear();
        self.stand_ins.clear();
        let mut places = SmallVec::new();
        for (place, target) in targets.iter_mut().enumerate() {
            if !matches!(target.standing, Standing::Failed | Standing::Replaced) {
                (target.standing, target.part) = (Standing::Waiting, ReadPart::DataAgain);
                places.push(place);
            }
        }
        places
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{Endpoint, KeyId, OpId};
    use crate::kernel::time::SimTime;
    use crate::node::outputs::Asked;
    use crate::node::request::tally::Work;
    use crate::node::testing::{World, config};
    use crate::protocol::config::ProfileId;
    use crate::version::Value;
    use ReadPart::{Data, DataAgain, Digest};

    /// What a replica answers.
    #[derive(Clone, Copy)]
    enum Says {
        Old,
        New,
        Nothing,
        Error,
    }
    use Says::{Error, New, Nothing, Old};

    /// What a read of two among these parts does after each answer, and the read with its targets at the end.
    fn steps(parts: &[ReadPart], not_found: NotFound, answers: &[(u32, Says)]) -> (Vec<Next>, Read, Vec<Target>) {
        let mut world = World::new(config(3), 3, 4);
        let old = world.version(0, &[], Value::Blob(1));
        let new = world.version(0, std::slice::from_ref(&old), Value::Blob(2));
        let scheme = world.commons.config.versioning.scheme;
        let target = |(node, &part)| Target {
            node: NodeId(node),
            vnode: 0,
            owner: None,
            counts: true,
            standing: Standing::Waiting,
            part,
        };
        let (client, op) = (Endpoint::node(NodeId(0)), OpId(0));
        let asked = Asked { client, op, attempt: 0, key: KeyId(0), profile: ProfileId(0) };
        let targets = (0..).zip(parts).map(target).collect();
        let mut request = Request::new(asked, 2, SimTime::ZERO, (targets, 0), Work::Get(Read::new(false)));
        let (mut read, mut steps) = (Read::new(false), Vec::new());
        for &(node, says) in answers {
            let held = match says {
                Old => Some(Siblings::one(old.clone())),
                New => Some(Siblings::one(new.clone())),
                Nothing => Some(Siblings::new()),
                Error => None,
            };
            let place = request.add((NodeId(node), 0), held.is_some()).expect("it was asked");
            held.into_iter().for_each(|held| read.take(&mut request.targets[place], held, not_found, false));
            request.counted = request.targets.iter().filter(|one| one.standing == Standing::Answered).count() as u8;
            steps.push(match request.enough() {
                true => read.with_enough(&request.targets),
                false => read.with_too_few(&request, (not_found, 3), scheme),
            });
        }
        (steps, read, request.targets.to_vec())
    }

    #[test]
    fn values_that_differ_are_an_answer_and_digests_that_differ_are_not() {
        let next = |parts: &[ReadPart], answers: &[(u32, Says)]| steps(parts, NotFound::Counts, answers).0;
        assert_eq!(next(&[Data, Data], &[(0, Old), (1, New)]), [Next::Wait, Next::Reply]);
        assert_eq!(next(&[Data, Digest], &[(0, New), (1, New)]), [Next::Wait, Next::Reply]);
        assert_eq!(next(&[Data, Digest], &[(0, Old), (1, New)]), [Next::Wait, Next::AskAgain]);
    }

    #[test]
    fn digests_alone_wait_for_the_value_while_it_can_come() {
        let (next, ..) = steps(&[Data, Digest, Digest], NotFound::Counts, &[(1, New), (2, New), (0, Error)]);
        assert_eq!(next, [Next::Wait, Next::Wait, Next::AskAgain]);
    }

    #[test]
    fn the_second_round_forgets_the_first_and_leaves_out_who_has_failed() {
        let (_, mut read, mut targets) = steps(&[Data, Digest, Digest], NotFound::Counts, &[(1, Error), (0, Old)]);
        assert_eq!(read.ask_again(&mut targets)[..], [0, 2]);
        assert!(read.replies.is_empty() && read.is_second_round);
        assert_eq!(targets.iter().map(|target| target.part).collect::<Vec<_>>(), [DataAgain, Digest, DataAgain]);
    }

    #[test]
    fn a_read_ends_as_soon_as_too_few_are_left() {
        let last = |not_found, answers: &[(u32, Says)]| steps(&[Data; 3], not_found, answers).0[answers.len() - 1];
        assert_eq!(last(NotFound::Counts, &[(0, Error)]), Next::Wait);
        assert_eq!(last(NotFound::Counts, &[(0, Error), (1, Error)]), Next::GiveUp);
        assert_eq!(last(NotFound::Counts, &[(0, Nothing), (1, Nothing)]), Next::Reply);
        assert_eq!(last(NotFound::Waits, &[(0, Nothing), (1, New)]), Next::Wait);
        assert_eq!(last(NotFound::Waits, &[(0, Nothing), (1, Nothing)]), Next::Missing);
        // One value, or one error, and nobody can say that the key is missing.
        assert_eq!(last(NotFound::Waits, &[(2, New), (0, Nothing), (1, Nothing)]), Next::GiveUp);
        assert_eq!(last(NotFound::Majority, &[(0, Nothing), (1, Error)]), Next::GiveUp);
    }
}
