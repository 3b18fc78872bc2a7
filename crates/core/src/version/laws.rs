//! Property tests over random histories of writes, deliveries and transfers between replicas.
//!
//! A history is a list of small numbers, so that proptest can shrink a failing history. The tests keep the ground truth
//! of which writes each writer had seen, and check the versioning schemes against it.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::kernel::ids::ActorId;

/// A version with its ground truth: the writes that its writer had seen, and its own write.
struct GroundTruth {
    version: Version,
    seen: BTreeSet<WriteId>,
}

/// Which versions a client may pass as the context of a write.
#[derive(Clone, Copy, PartialEq)]
enum ContextPolicy {
    /// The context is any subset of the versions that some replica held at some time.
    Any,
    /// The context has all versions that the coordinator holds now, merged with an earlier read of some replica.
    CoverLocal,
}

struct Model {
    scheme: Scheme,
    contexts: ContextPolicy,
    replicas: Vec<Siblings>,
    past_reads: Vec<Siblings>,
    writes: Vec<GroundTruth>,
}

/// One step of a history: the action, the replica that acts, a second replica, and a number that selects a context or
/// version.
type Step = (u8, u8, u8, u8);

impl Model {
    fn simulate(scheme: Scheme, contexts: ContextPolicy, steps: &[Step]) -> Model {
        let replicas = vec![Siblings::new(); 5];
        let mut model = Model { scheme, contexts, replicas, past_reads: vec![Siblings::new()], writes: Vec::new() };
        for (i, &step) in steps.iter().enumerate() {
            model.step(i as u32, step);
        }
        model
    }

    fn step(&mut self, number: u32, (action, replica, other_replica, choice): Step) {
        let replica = replica as usize % 5;
        let other_replica = other_replica as usize % 5;
        match action % 4 {
            0 | 1 => self.write(number, replica, other_replica, choice),
            2 => {
                for version in self.replicas[other_replica].clone().iter() {
                    self.deliver(replica, version, ClockScope::Stored);
                }
            }
            _ => {
                if let Some(record) = self.writes.get(choice as usize % self.writes.len().max(1)) {
                    let late = record.version.clone();
                    self.deliver(replica, &late, ClockScope::Write);
                }
            }
        }
        self.past_reads.push(self.replicas[replica].clone());
    }

    fn write(&mut self, number: u32, replica: usize, other_replica: usize, choice: u8) {
        let read = &self.past_reads[choice as usize % self.past_reads.len()];
        let context: Vec<Version> = match self.contexts {
            ContextPolicy::Any => read
                .iter()
                .enumerate()
                .filter(|(i, _)| choice as usize >> (i % 8) & 1 == 0)
                .map(|(_, v)| v.clone())
                .collect(),
            ContextPolicy::CoverLocal => reconcile(self.scheme, [&self.replicas[replica][..], read]).to_vec(),
        };
        let id = WriteId(u64::from(number));
        let mut seen: BTreeSet<WriteId> =
            context.iter().flat_map(|version| self.seen_by(version).iter().copied()).collect();
        seen.insert(id);
        let write = Write {
            actor: ActorId(replica as u32),
            // The nodes' clocks differ, so that a writer's entry may be the oldest.
            now_ms: number * 10 + replica as u32 * 1_000,
            stamp: u64::from(number),
            value: Value::Blob(id.0),
            size: 1,
            write: id,
            issued: 0,
        };
        let local = &self.replicas[replica];
        let version = coordinate(self.scheme, local, &context, write);
        if self.scheme == Scheme::Dotted {
            let unseen = local.iter().map(Version::write).filter(|stored| !seen.contains(stored));
            let mut expected: BTreeSet<WriteId> = unseen.collect();
            expected.insert(id);
            let mut after = local.clone();
            after.apply(&version, self.scheme, ClockScope::Write);
            let after: BTreeSet<WriteId> = after.iter().map(Version::write).collect();
            assert_eq!(after, expected, "a put leaves itself and the siblings that its author had not seen");
        }
        self.writes.push(GroundTruth { version: version.clone(), seen });
        self.deliver(replica, &version, ClockScope::Write);
        self.deliver(other_replica, &version, ClockScope::Write);
    }

    /// Applies a version at a replica, and checks that a version is only ever discarded for a version whose writer had
    /// seen it.
    fn deliver(&mut self, replica: usize, version: &Version, scope: ClockScope) {
        let before = self.replicas[replica].clone();
        let mut after = before.clone();
        let applied = after.apply(version, self.scheme, scope);
        let discarded = before.iter().filter(|stored| !after.contains(stored));
        for stored in discarded {
            assert!(
                self.seen_by(version).contains(&stored.write()),
                "{stored:?} was replaced by {version:?}, whose writer had not seen it"
            );
        }
        match applied {
            Applied::Stored { dropped } => assert_eq!(before.len() + 1 - dropped as usize, after.len()),
            Applied::AlreadyThere => assert!(before.contains(version), "{version:?} was mistaken for another write"),
            Applied::Obsolete => {
                let newer = before.iter().any(|stored| self.seen_by(stored).contains(&version.write()));
                assert!(newer, "{version:?} was rejected by {before:?}, whose writers had not seen it");
            }
        }
        self.replicas[replica] = after;
    }

    fn seen_by(&self, version: &Version) -> &BTreeSet<WriteId> {
        &self.writes.iter().find(|record| record.version.same(version)).expect("every version was written here").seen
    }
}

fn histories() -> impl Strategy<Value = Vec<Step>> {
    vec((any::<u8>(), any::<u8>(), any::<u8>(), any::<u8>()), 0..60)
}

fn truncating(max_entries: u32) -> Scheme {
    Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: Some(max_entries) }
}

proptest! {
    // Proptest prints a failing history in full, so it need not write regression files into the source tree.
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// One dotted version precedes another exactly if the second version's writer had seen the first.
    #[test]
    fn dotted_order_matches_true_causality(steps in histories()) {
        let model = Model::simulate(Scheme::Dotted, ContextPolicy::Any, &steps);
        for a in &model.writes {
            for b in &model.writes {
                let expected = match (b.seen.contains(&a.version.write()), a.seen.contains(&b.version.write())) {
                    (true, true) => Order::Equal,
                    (true, false) => Order::Before,
                    (false, true) => Order::After,
                    (false, false) => Order::Concurrent,
                };
                prop_assert_eq!(order(&a.version, &b.version, Scheme::Dotted), expected);
            }
        }
    }

    /// No two writes get one dot, as long as no node loses its disk.
    #[test]
    fn no_dot_is_issued_twice(steps in histories()) {
        let cases = [
            (Scheme::Dotted, ContextPolicy::Any),
            (truncating(2), ContextPolicy::CoverLocal),
            (Scheme::VectorClock { next: NextCounter::Merged, max_entries: None }, ContextPolicy::CoverLocal),
        ];
        for (scheme, contexts) in cases {
            let model = Model::simulate(scheme, contexts, &steps);
            let dots: BTreeSet<Dot> = model.writes.iter().map(|record| record.version.dot()).collect();
            prop_assert_eq!(dots.len(), model.writes.len());
        }
    }

    /// Truncation can make an ancestor look concurrent, but never makes a concurrent version look like an ancestor.
    #[test]
    fn truncation_only_turns_before_into_concurrent(steps in histories(), max_entries in 1u32..4) {
        let scheme = truncating(max_entries);
        let model = Model::simulate(scheme, ContextPolicy::CoverLocal, &steps);
        for a in &model.writes {
            for b in &model.writes {
                match order(&a.version, &b.version, scheme) {
                    Order::Equal => prop_assert!(a.version.same(&b.version)),
                    Order::Before => prop_assert!(b.seen.contains(&a.version.write())),
                    Order::After => prop_assert!(a.seen.contains(&b.version.write())),
                    Order::Concurrent => {}
                }
            }
        }
    }

    /// Reconciliation depends on neither order nor repetition of the replies.
    #[test]
    fn reconciliation_is_commutative_associative_and_idempotent(steps in histories()) {
        for scheme in [Scheme::Dotted, Scheme::VectorClock { next: NextCounter::Merged, max_entries: None }] {
            let model = Model::simulate(scheme, ContextPolicy::CoverLocal, &steps);
            let [a, b, c] = [0, 1, 2].map(|replica| &model.replicas[replica][..]);
            let join = |x: &[Version], y: &[Version]| reconcile(scheme, [x, y]);
            prop_assert_eq!(join(a, b), join(b, a));
            prop_assert_eq!(join(&join(a, b), c), join(a, &join(b, c)));
            prop_assert_eq!(&join(a, a)[..], a);
            prop_assert!(join(a, b).covers(a, scheme) && join(a, b).covers(b, scheme));
        }
    }
}

#[test]
fn truncation_causes_false_conflicts() {
    // Five actors write one after another, each having seen all earlier writes. Clocks are truncated to two entries.
    let scheme = truncating(2);
    let steps: Vec<Step> = (0..5).map(|replica| (0, replica, (replica + 1) % 5, 0)).collect();
    let model = Model::simulate(scheme, ContextPolicy::CoverLocal, &steps);
    let (first, last) = (&model.writes[0], &model.writes[4]);
    assert!(last.seen.contains(&first.version.write()), "the last author had seen the first write");
    assert_eq!(order(&first.version, &last.version, scheme), Order::Concurrent);
}
