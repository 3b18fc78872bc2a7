//! Tests the ground truth on short single-key histories.

use super::log::RETAINED_REQUESTS;
use super::*;
use crate::kernel::ids::SessionId;
use crate::measure::metrics::LossCause;
use crate::protocol::operation::write_id;
use crate::version::{Value, Write as WriteInput, coordinate};

const KEY: KeyId = KeyId(0);

/// One key's ground truth and each node's dot counter.
struct Fixture {
    scheme: Scheme,
    truth: GroundTruth,
    issued: [u32; 3],
    writes: u32,
}

impl Fixture {
    fn new(scheme: Scheme) -> Fixture {
        Fixture { scheme, truth: GroundTruth::default(), issued: [0; 3], writes: 0 }
    }

    fn record_fate(&mut self, version: &Version, fate: Fate<'_>) {
        self.truth.key_mut(KEY).record_fate(version, fate, &mut Fates::new(self.scheme), &SetOpCache::default());
    }

    /// Coordinates a new write on `node`.
    fn coordinate(&mut self, node: u32, context: &[&Version]) -> (Version, VersionAnomalies) {
        self.writes += 1;
        self.coordinate_again(node, context)
    }

    /// Coordinates the previous write again, under the same write ID.
    fn coordinate_again(&mut self, node: u32, context: &[&Version]) -> (Version, VersionAnomalies) {
        let context: Vec<Version> = context.iter().map(|version| (*version).clone()).collect();
        let op = OpId::of_session(SessionId(0), self.writes);
        let key = self.truth.key_mut(KEY);
        if key.log.find_request(op).is_none() {
            key.on_write_started(op, false, &mut SweptRecords::default(), &SetOpCache::default());
        }
        let issued = &mut self.issued[node as usize];
        let write = WriteInput {
            actor: ActorId(node),
            now_ms: 0,
            stamp: u64::from(self.writes),
            value: Value::Blob(u64::from(self.writes)),
            size: 1,
            write: write_id(op, 0),
            issued: *issued,
        };
        let version = coordinate(self.scheme, &[], &context, write);
        *issued = version.dot().counter;
        let mut seen = Siblings::new();
        for version in &context {
            seen.apply(version, self.scheme, crate::version::siblings::ClockScope::Stored);
        }
        let write = CoordinatedWrite {
            may_overwrite: true,
            op,
            version: &version,
            context: &seen,
            status: WriteStatus::Pending,
            is_unsettled: false,
            started_at: SimTime::ZERO,
            stats_scope: (0, GroupId(0)),
            last_session_write: None,
            session_dependencies: [&[], &[]],
        };
        let anomalies = self.truth.key_mut(KEY).on_version_created(
            &write,
            [].into_iter(),
            self.scheme,
            &mut Fates::new(self.scheme),
            &SetOpCache::default(),
        );
        (version, anomalies)
    }

    fn ack(&mut self, version: &Version) {
        let op = self.key().find(version).expect("the version has a record").op;
        self.truth.key_mut(KEY).on_write_ended(op, SimTime(1), |_, write| write.status = WriteStatus::Acked);
        self.truth.key_mut(KEY).on_write_acked(version, None, SimTime(1), &SetOpCache::default());
    }

    fn write_and_ack(&mut self, node: u32, context: &[&Version]) -> Version {
        let (version, _) = self.coordinate(node, context);
        self.ack(&version);
        version
    }

    fn key(&self) -> &KeyGroundTruth {
        self.truth.key(KEY).expect("the key was written")
    }

    fn put_of(&self, version: &Version) -> EventIndex {
        self.key().find(version).expect("the version has a record").put
    }

    fn is_live(&self, version: &Version) -> bool {
        self.key().live_versions.iter().any(|live| live.same(version))
    }

    /// Counts the acknowledged writes lost if only `remaining` survives.
    fn lost_given(&self, remaining: &[&Version]) -> u64 {
        let present = self.key().included_puts(remaining.iter().copied(), &SetOpCache::default());
        self.key().acked_writes_not_in(&present).map(|put| u64::from(put.acked_count)).sum()
    }
}

#[test]
fn acked_write_replaces_only_versions_it_saw() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let first = fixture.write_and_ack(0, &[]);
    let sibling = fixture.write_and_ack(1, &[]);
    assert!(fixture.is_live(&first) && fixture.is_live(&sibling), "neither has seen the other");
    let (newer, anomalies) = fixture.coordinate(0, &[&first]);
    assert!(fixture.is_live(&first), "the newer write is not acknowledged yet");
    assert!(!anomalies.reused_dot && anomalies.misordered_with.is_none() && anomalies.falsely_dominated == 0);
    assert!(fixture.key().any_includes(std::slice::from_ref(&newer), &first));
    assert!(!fixture.key().any_includes(std::slice::from_ref(&newer), &sibling));
    fixture.ack(&newer);
    assert_eq!([&first, &sibling, &newer].map(|version| fixture.is_live(version)), [false, true, true]);
}

#[test]
fn write_acked_after_its_successor_is_not_live() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let (first, _) = fixture.coordinate(0, &[]);
    let newer = fixture.write_and_ack(1, &[&first]);
    fixture.ack(&first);
    assert_eq!([&first, &newer].map(|version| fixture.is_live(version)), [false, true]);
}

#[test]
fn losing_a_version_loses_writes_only_it_saw() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let first = fixture.write_and_ack(0, &[]);
    let sibling = fixture.write_and_ack(1, &[]);
    let failed = fixture.coordinate(2, &[]).0;
    let merged = fixture.write_and_ack(0, &[&first, &sibling, &failed]);
    assert_eq!(fixture.lost_given(&[]), 3, "the write that was not acknowledged does not count");
    assert_eq!(fixture.lost_given(&[&sibling]), 2);
    assert_eq!(fixture.lost_given(&[&first, &sibling]), 1);
    assert_eq!(fixture.lost_given(&[&merged]), 0);
}

#[test]
fn versions_of_one_put_are_equivalent_but_concurrent() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let (first, _) = fixture.coordinate(0, &[]);
    let (other, anomalies) = fixture.coordinate_again(1, &[]);
    assert!(anomalies.misordered_with.is_none());
    fixture.ack(&other);
    assert_eq!([fixture.lost_given(&[&first]), fixture.lost_given(&[&other]), fixture.lost_given(&[])], [0, 0, 1]);
    let (left, right) = (fixture.key().find(&first), fixture.key().find(&other));
    let (left, right) = (left.expect("the version has a record"), right.expect("the version has a record"));
    assert!(!left.past.contains(right.event) && !right.past.contains(left.event));
    assert!(!fixture.key().replaced.contains(left.event));
}

#[test]
fn blind_write_replaces_writes_acked_before_it_started() {
    let mut fixture = Fixture::new(Scheme::LastWriteWins);
    let before = fixture.write_and_ack(0, &[]);
    fixture.truth.key_mut(KEY).on_write_started(
        OpId::of_session(SessionId(0), fixture.writes + 2),
        true,
        &mut SweptRecords::default(),
        &SetOpCache::default(),
    );
    let meanwhile = fixture.write_and_ack(1, &[]);
    let (blind, _) = fixture.coordinate(2, &[]);
    fixture.ack(&blind);
    assert_eq!([&before, &meanwhile].map(|older| fixture.key().includes(&blind, fixture.put_of(older))), [true, false]);
    assert_eq!(fixture.lost_given(&[&blind]), 1);
}

#[test]
fn put_recoordinated_after_ack_keeps_its_identity() {
    let mut fixture = Fixture::new(Scheme::LastWriteWins);
    let first = fixture.write_and_ack(0, &[]);
    let op = fixture.writes;
    for _ in 0..RETAINED_REQUESTS - 1 {
        fixture.write_and_ack(0, &[]);
    }
    let writes = std::mem::replace(&mut fixture.writes, op);
    let (late, _) = fixture.coordinate_again(1, &[]);
    fixture.writes = writes;
    assert_eq!(fixture.put_of(&late), fixture.put_of(&first));
    assert_eq!(fixture.lost_given(&[&late]), u64::from(RETAINED_REQUESTS) - 1);
}

/// Runs 3,000 chained writes, some with a stale context or lost, with and without keeping every version alive.
#[test]
fn compaction_bounds_log_without_changing_results() {
    for scheme in [Scheme::Dotted, Scheme::LastWriteWins] {
        let results = [0, usize::MAX].map(|max_retained| {
            let mut fixture = Fixture::new(scheme);
            let mut retained = Vec::new();
            let (mut last, mut old) = (fixture.write_and_ack(0, &[]), fixture.write_and_ack(1, &[]));
            let mut max_log_len = 0;
            for number in 0..3_000u32 {
                let context = if number % 100 == 7 { &old } else { &last };
                let (version, _) = fixture.coordinate(number % 3, &[context]);
                if number % 7 != 0 {
                    fixture.ack(&version);
                } else {
                    let op = OpId::of_session(SessionId(0), fixture.writes);
                    fixture
                        .truth
                        .key_mut(KEY)
                        .on_write_ended(op, SimTime(1), |_, write| write.status = WriteStatus::Unknown);
                }
                if number % 11 != 0 {
                    old = std::mem::replace(&mut last, version.clone());
                } else {
                    // A live sibling would legitimately be retained.
                    fixture.record_fate(&version, Fate::Superseded(&last));
                }
                if retained.len() < max_retained {
                    retained.push(version);
                }
                let key = fixture.key();
                max_log_len = max_log_len.max(key.log.writes.len());
            }
            (
                fixture.lost_given(&[&last]),
                fixture.lost_given(&[&old]),
                fixture.lost_given(&[]),
                max_log_len,
                retained.len(),
            )
        });
        assert_eq!((results[0].0, results[0].1, results[0].2), (results[1].0, results[1].1, results[1].2));
        assert!(results[0].0 > 150 && results[0].3 < 500, "{results:?}");
        assert!(results[1].3 > 3_000);
    }
}

#[test]
fn log_retains_recent_and_in_flight_requests() {
    let op = |number| OpId::of_session(SessionId(1), number);
    let mut key = KeyGroundTruth::default();
    let late = op(1_000);
    key.on_write_started(late, false, &mut SweptRecords::default(), &SetOpCache::default());
    for number in 0..40 {
        key.on_write_started(op(number), false, &mut SweptRecords::default(), &SetOpCache::default());
        key.log.end_request(op(number));
        let retained: Vec<u32> = (0..40).filter(|&other| key.log.find_request(op(other)).is_some()).collect();
        assert_eq!(retained, ((number + 1).saturating_sub(6)..=number).collect::<Vec<_>>());
    }
    assert!(key.log.end_request(late).is_some() && key.log.end_request(late).is_none());
    assert!(key.log.find_request(op(34)).is_none() && key.log.find_request(op(35)).is_some());
}

#[test]
fn find_ignores_wrong_index_hint() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let versions = [0, 1, 2].map(|node| fixture.write_and_ack(node, &[]));
    for (version, wrong_hint) in versions.iter().zip([1, 0, 99]) {
        version.set_index_hint(wrong_hint);
        assert_eq!(fixture.key().find(version).map(|write| write.dot), Some(version.dot()));
        assert!(fixture.key().find(&version.copy()).is_none());
    }
}

#[test]
fn record_stores_unlimited_holders_and_responses() {
    let mut write = WriteRecord::new(OpId(0), 0);
    for node in [4, 4, 0, 1, 2, 3, 2, 0] {
        write.add_holder(NodeId(node));
    }
    assert_eq!(write.stored_by().map(|node| node.0).collect::<Vec<_>>(), [4, 0, 1, 2, 3]);
    let is_first =
        [(0, 0), (1, 0), (0, 1), (0, 0), (1, 0)].map(|(node, attempt)| write.record_response((NodeId(node), attempt)));
    assert_eq!(is_first, [true, true, true, false, false]);
}

/// Chains enough writes to trigger a sweep, and returns the last.
fn force_sweep(fixture: &mut Fixture) -> Version {
    let first = fixture.write_and_ack(2, &[]);
    (0..50).fold(first, |last, _| fixture.write_and_ack(2, &[&last]))
}

#[test]
fn put_record_is_kept_while_any_of_its_versions_exists() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    fixture.coordinate(0, &[]);
    let (other, _) = fixture.coordinate_again(1, &[]);
    fixture
        .truth
        .key_mut(KEY)
        .on_write_ended(operation_of(other.write()), SimTime(1), |_, write| write.status = WriteStatus::Unknown);
    let (third, _) = fixture.coordinate_again(1, &[]);
    force_sweep(&mut fixture);
    assert_eq!(fixture.put_of(&other), fixture.put_of(&third));
    assert_eq!(
        fixture.key().log.writes[record_index(fixture.put_of(&other))].dot,
        Dot { actor: ActorId(0), counter: 1 }
    );
}

#[test]
fn successor_clears_loss_causes_after_sweep() {
    let mut fixture = Fixture::new(Scheme::Dotted);
    let first = fixture.write_and_ack(0, &[]);
    fixture.record_fate(&first, Fate::Destroyed(NodeId(0), None));
    let last = force_sweep(&mut fixture);
    assert_eq!(fixture.key().loss_cause(fixture.put_of(&first)), LossCause::DiskLoss);
    fixture.write_and_ack(1, &[&first, &last]);
    assert_eq!(fixture.key().loss_cause(fixture.put_of(&first)), LossCause::Unexplained);
}
