//! The truth about one key, told in short stories.

use super::log::RETAINED_REQUESTS;
use super::*;
use crate::kernel::ids::SessionId;
use crate::protocol::operation::write_id;
use crate::version::{Value, Write as Coordinated, coordinate};

const KEY: KeyId = KeyId(0);

/// The truth about one key, and the counter of each of its nodes.
struct Story {
    scheme: Scheme,
    truth: GroundTruth,
    issued: [u32; 3],
    writes: u32,
}

impl Story {
    fn new(scheme: Scheme) -> Story {
        Story { scheme, truth: GroundTruth::default(), issued: [0; 3], writes: 0 }
    }

    /// A node coordinates a write from a context.
    fn made(&mut self, node: u32, context: &[&Version]) -> (Version, VersionAnomalies) {
        self.writes += 1;
        self.made_again(node, context)
    }

    /// A node coordinates the previous write once more, under the same write id.
    fn made_again(&mut self, node: u32, context: &[&Version]) -> (Version, VersionAnomalies) {
        let context: Vec<Version> = context.iter().map(|version| (*version).clone()).collect();
        let op = OpId::of_session(SessionId(0), self.writes);
        let key = self.truth.key_mut(KEY);
        if key.log.find_request(op).is_none() {
            key.on_write_started(op, false, &mut DeferredFrees::default(), &SetOpCache::default());
        }
        let issued = &mut self.issued[node as usize];
        let made = Coordinated {
            actor: ActorId(node),
            now_ms: 0,
            stamp: u64::from(self.writes),
            value: Value::Blob(u64::from(self.writes)),
            size: 1,
            write: write_id(op, 0),
            issued: *issued,
        };
        let version = coordinate(self.scheme, &[], &context, made);
        *issued = version.dot().counter;
        let mut seen = Siblings::new();
        for version in &context {
            seen.apply(version, self.scheme, crate::version::siblings::ClockScope::Stored);
        }
        let made = CoordinatedWrite {
            may_overwrite: true,
            op,
            version: &version,
            context: &seen,
            fate: WriteStatus::Pending,
            is_unsettled: false,
            started_at: SimTime::ZERO,
            stats_scope: (0, GroupId(0)),
            last_session_write: None,
            session_dependencies: [&[], &[]],
        };
        let flaws =
            self.truth.key_mut(KEY).on_version_created(&made, [].into_iter(), self.scheme, &SetOpCache::default());
        (version, flaws)
    }

    fn ack(&mut self, version: &Version) {
        let op = self.key().find(version).expect("it was made").op;
        self.truth.key_mut(KEY).on_write_ended(op, SimTime(1), |_, write| write.status = WriteStatus::Acked);
        self.truth.key_mut(KEY).on_write_acked(version, None, SimTime(1), &SetOpCache::default());
    }

    fn acked(&mut self, node: u32, context: &[&Version]) -> Version {
        let (version, _) = self.made(node, context);
        self.ack(&version);
        version
    }

    fn key(&self) -> &KeyGroundTruth {
        self.truth.key(KEY).expect("it was written")
    }

    fn put(&self, version: &Version) -> EventIndex {
        self.key().find(version).expect("it was made").put
    }

    fn stands(&self, version: &Version) -> bool {
        self.key().live_versions.iter().any(|standing| standing.same(version))
    }

    /// How many acknowledged writes are lost if only these versions are left.
    fn lost_without(&self, left: &[&Version]) -> u64 {
        let there = self.key().included_puts(left.iter().copied(), &SetOpCache::default());
        self.key().acked_writes_not_in(&there).map(|put| u64::from(put.acked_count)).sum()
    }
}

#[test]
fn an_acknowledged_write_replaces_what_it_had_seen_and_no_more() {
    let mut story = Story::new(Scheme::Dotted);
    let first = story.acked(0, &[]);
    let sibling = story.acked(1, &[]);
    assert!(story.stands(&first) && story.stands(&sibling), "neither has seen the other");
    let (newer, flaws) = story.made(0, &[&first]);
    assert!(story.stands(&first), "its client has not heard of the newer one");
    assert!(!flaws.reused_dot && flaws.misordered_with.is_none() && flaws.falsely_dominated == 0);
    assert!(story.key().is_included_in(std::slice::from_ref(&newer), &first));
    assert!(!story.key().is_included_in(std::slice::from_ref(&newer), &sibling));
    story.ack(&newer);
    assert_eq!([&first, &sibling, &newer].map(|version| story.stands(version)), [false, true, true]);
}

#[test]
fn a_write_whose_ack_comes_after_that_of_its_successor_does_not_stand() {
    let mut story = Story::new(Scheme::Dotted);
    let (first, _) = story.made(0, &[]);
    let newer = story.acked(1, &[&first]);
    story.ack(&first);
    assert_eq!([&first, &newer].map(|version| story.stands(version)), [false, true]);
}

#[test]
fn with_a_version_goes_all_that_only_it_had_seen() {
    let mut story = Story::new(Scheme::Dotted);
    let first = story.acked(0, &[]);
    let sibling = story.acked(1, &[]);
    let failed = story.made(2, &[]).0;
    let merged = story.acked(0, &[&first, &sibling, &failed]);
    assert_eq!(story.lost_without(&[]), 3, "the write that was not acknowledged does not count");
    assert_eq!(story.lost_without(&[&sibling]), 2);
    assert_eq!(story.lost_without(&[&first, &sibling]), 1);
    assert_eq!(story.lost_without(&[&merged]), 0);
}

#[test]
fn two_versions_of_one_put_stand_for_each_other_and_have_not_seen_each_other() {
    let mut story = Story::new(Scheme::Dotted);
    let (first, _) = story.made(0, &[]);
    let (other, flaws) = story.made_again(1, &[]);
    assert!(flaws.misordered_with.is_none());
    story.ack(&other);
    assert_eq!([story.lost_without(&[&first]), story.lost_without(&[&other]), story.lost_without(&[])], [0, 0, 1]);
    let (left, right) = (story.key().find(&first), story.key().find(&other));
    let (left, right) = (left.expect("it is held"), right.expect("it is held"));
    assert!(!left.past.contains(right.event) && !right.past.contains(left.event));
    assert!(!story.key().replaced.contains(left.event));
}

#[test]
fn a_blind_write_replaces_what_was_acknowledged_when_it_began() {
    let mut story = Story::new(Scheme::LastWriteWins);
    let before = story.acked(0, &[]);
    story.truth.key_mut(KEY).on_write_started(
        OpId::of_session(SessionId(0), story.writes + 2),
        true,
        &mut DeferredFrees::default(),
        &SetOpCache::default(),
    );
    let meanwhile = story.acked(1, &[]);
    let (blind, _) = story.made(2, &[]);
    story.ack(&blind);
    assert_eq!([&before, &meanwhile].map(|older| story.key().includes(&blind, story.put(older))), [true, false]);
    assert_eq!(story.lost_without(&[&blind]), 1);
}

#[test]
fn a_put_that_is_coordinated_again_long_after_its_ack_is_still_the_same() {
    let mut story = Story::new(Scheme::LastWriteWins);
    let first = story.acked(0, &[]);
    let op = story.writes;
    for _ in 0..RETAINED_REQUESTS - 1 {
        story.acked(0, &[]);
    }
    let writes = std::mem::replace(&mut story.writes, op);
    let (late, _) = story.made_again(1, &[]);
    story.writes = writes;
    assert_eq!(story.put(&late), story.put(&first));
    assert_eq!(story.lost_without(&[&late]), u64::from(RETAINED_REQUESTS) - 1);
}

/// Ten thousand writes, each from the last but now and then from an old one, or lost; with and without somebody who
/// keeps every version.
#[test]
fn what_is_kept_does_not_grow_and_what_is_said_does_not_depend_on_it() {
    for scheme in [Scheme::Dotted, Scheme::LastWriteWins] {
        let said = [0, usize::MAX].map(|kept| {
            let mut story = Story::new(scheme);
            let mut all = Vec::new();
            let (mut last, mut old) = (story.acked(0, &[]), story.acked(1, &[]));
            let mut most = 0;
            for number in 0..3_000u32 {
                let context = if number % 100 == 7 { &old } else { &last };
                let (version, _) = story.made(number % 3, &[context]);
                if number % 7 != 0 {
                    story.ack(&version);
                } else {
                    let op = OpId::of_session(SessionId(0), story.writes);
                    story
                        .truth
                        .key_mut(KEY)
                        .on_write_ended(op, SimTime(1), |_, write| write.status = WriteStatus::Unknown);
                }
                if number % 11 != 0 {
                    old = std::mem::replace(&mut last, version.clone());
                } else {
                    // A sibling that stands would be kept for good reason.
                    story.truth.key_mut(KEY).record_hidden(
                        &last,
                        &version,
                        LossCause::ClockCollision,
                        &SetOpCache::default(),
                    );
                }
                if all.len() < kept {
                    all.push(version);
                }
                let key = story.key();
                most = most.max(key.log.writes.len());
            }
            (story.lost_without(&[&last]), story.lost_without(&[&old]), story.lost_without(&[]), most, all.len())
        });
        assert_eq!((said[0].0, said[0].1, said[0].2), (said[1].0, said[1].1, said[1].2));
        assert!(said[0].0 > 150 && said[0].3 < 500, "{said:?}");
        assert!(said[1].3 > 3_000);
    }
}

#[test]
fn the_last_requests_that_ended_are_remembered_beside_those_under_way() {
    let op = |number| OpId::of_session(SessionId(1), number);
    let mut key = KeyGroundTruth::default();
    let late = op(1_000);
    key.on_write_started(late, false, &mut DeferredFrees::default(), &SetOpCache::default());
    for number in 0..40 {
        key.on_write_started(op(number), false, &mut DeferredFrees::default(), &SetOpCache::default());
        key.log.end_request(op(number));
        let known: Vec<u32> = (0..40).filter(|&other| key.log.find_request(op(other)).is_some()).collect();
        assert_eq!(known, ((number + 1).saturating_sub(6)..=number).collect::<Vec<_>>());
    }
    assert!(key.log.end_request(late).is_some() && key.log.end_request(late).is_none());
    assert!(key.log.find_request(op(34)).is_none() && key.log.find_request(op(35)).is_some());
}

#[test]
fn a_version_is_found_whatever_its_bookmark_says() {
    let mut story = Story::new(Scheme::Dotted);
    let versions = [0, 1, 2].map(|node| story.acked(node, &[]));
    for (version, wrong) in versions.iter().zip([1, 0, 99]) {
        version.set_index_hint(wrong);
        assert_eq!(story.key().find(version).map(|write| write.dot), Some(version.dot()));
        assert!(story.key().find(&version.copy()).is_none());
    }
}

#[test]
fn a_record_has_room_for_any_number_of_holders_and_answers() {
    let mut write = WriteRecord::new(OpId(0), 0);
    for node in [4, 4, 0, 1, 2, 3, 2, 0] {
        write.add_holder(NodeId(node));
    }
    assert_eq!(write.stored_by().map(|node| node.0).collect::<Vec<_>>(), [4, 0, 1, 2, 3]);
    let is_first =
        [(0, 0), (1, 0), (0, 1), (0, 0), (1, 0)].map(|(node, attempt)| write.record_response((NodeId(node), attempt)));
    assert_eq!(is_first, [true, true, true, false, false]);
}

/// So many writes from each other that the log is swept. Returns the last.
fn many_more(story: &mut Story) -> Version {
    let first = story.acked(2, &[]);
    (0..50).fold(first, |last, _| story.acked(2, &[&last]))
}

#[test]
fn a_put_outlives_its_first_version_while_a_further_one_exists() {
    let mut story = Story::new(Scheme::Dotted);
    story.made(0, &[]);
    let (other, _) = story.made_again(1, &[]);
    story
        .truth
        .key_mut(KEY)
        .on_write_ended(operation_of(other.write()), SimTime(1), |_, write| write.status = WriteStatus::Unknown);
    let (third, _) = story.made_again(1, &[]);
    many_more(&mut story);
    assert_eq!(story.put(&other), story.put(&third));
    assert_eq!(story.key().log.writes[record_index(story.put(&other))].dot, Dot { actor: ActorId(0), counter: 1 });
}

#[test]
fn a_successor_clears_the_loss_causes_of_a_write_also_after_a_sweep() {
    let mut story = Story::new(Scheme::Dotted);
    let first = story.acked(0, &[]);
    story.truth.key_mut(KEY).add_loss_cause(LossCause::DiskLoss, &first, &SetOpCache::default());
    let last = many_more(&mut story);
    assert_eq!(story.key().loss_cause(story.put(&first)), LossCause::DiskLoss);
    story.acked(1, &[&first, &last]);
    assert_eq!(story.key().loss_cause(story.put(&first)), LossCause::Unexplained);
}
