//! Tests each versioning scheme on published examples: Dynamo's Figure 3, the cases of dvvset.erl and riak_object,
//! sibling explosion, and the ways in which plain vector clocks lose a write.

use std::slice::from_ref;

use super::*;
use crate::kernel::ids::ActorId;

const DOTTED: Scheme = Scheme::Dotted;

fn vector(next: NextCounter, max_entries: Option<u32>) -> Scheme {
    Scheme::VectorClock { next, max_entries }
}

/// A replica under test, with its actor id and its stored versions of one key.
#[derive(Clone)]
struct Replica {
    scheme: Scheme,
    actor: u32,
    stored: Siblings,
}

impl Replica {
    fn new(scheme: Scheme, actor: u32) -> Replica {
        Replica { scheme, actor, stored: Siblings::new() }
    }

    /// Coordinates and stores a write of the blob `value` from `context`. `value` also serves as the timestamp.
    fn put(&mut self, context: &[Version], value: u64) -> Version {
        let write = Write {
            actor: ActorId(self.actor),
            now_ms: value as u32,
            stamp: value,
            value: Value::Blob(value),
            size: 1,
            write: WriteId(value),
            issued: 0,
        };
        let version = coordinate(self.scheme, &self.stored, context, write);
        self.stored.apply(&version, self.scheme, ClockScope::Write);
        version
    }

    /// Copies this replica's versions to a new replica with another actor id.
    fn copy(&self, actor: u32) -> Replica {
        Replica { actor, ..self.clone() }
    }

    fn values(&self) -> Vec<u64> {
        self.stored.iter().map(|version| version.write().0).collect()
    }
}

/// Returns the siblings in DVVSet form: each actor, its greatest counter, and the values of its surviving writes,
/// newest first.
fn summary(stored: &Siblings) -> Vec<(u32, u32, Vec<u64>)> {
    let past = stored.context(DOTTED);
    assert!(past.extra_dots().is_empty(), "contexts of whole reads leave no gap");
    let summarise_entry = |entry: &Entry| {
        let actor_versions = stored.iter().rev().filter(|version| version.dot().actor == entry.actor);
        (entry.actor.0, entry.counter, actor_versions.map(|version| version.write().0).collect())
    };
    past.clock().entries().iter().map(summarise_entry).collect()
}

// Dynamo, Figure 3.
#[test]
fn the_clocks_of_figure_3() {
    let scheme = vector(NextCounter::LocalMax, Some(10));
    let x = 1;
    let y = 2;
    let z = 3;
    let mut sx = Replica::new(scheme, x);
    let d1 = sx.put(&[], 1);
    let d2 = sx.put(from_ref(&d1), 2);
    let mut sy = sx.copy(y);
    let mut sz = sx.copy(z);
    let d3 = sy.put(from_ref(&d2), 3);
    let d4 = sz.put(from_ref(&d2), 4);
    let both = reconcile(scheme, [from_ref(&d3), from_ref(&d4), from_ref(&d2)]);
    let d5 = sx.put(&both, 5);
    let clocks: Vec<String> = [d1, d2, d3, d4].iter().map(|version| version.clock().to_string()).collect();
    assert_eq!(clocks, ["[1:1]", "[1:2]", "[1:2, 2:1]", "[1:2, 3:1]"]);
    assert_eq!(both.context(scheme).clock().to_string(), "[1:2, 2:1, 3:1]");
    assert_eq!(d5.clock().to_string(), "[1:3, 2:1, 3:1]");
    assert!(both.iter().all(|version| order(version, &d5, scheme) == Order::Before));
}

// Two clients read one version and then write through one coordinator. Only some schemes keep both writes.
#[test]
fn two_writes_from_one_context_through_one_coordinator() {
    let after_both = |scheme| {
        let mut a = Replica::new(scheme, 1);
        let v1 = a.put(&[], 1);
        let v2 = a.put(from_ref(&v1), 2);
        let v3 = a.put(&[v1], 3);
        (a.values(), order(&v2, &v3, scheme))
    };
    assert_eq!(after_both(vector(NextCounter::LocalMax, None)), (vec![3], Order::Before), "v2 is lost");
    assert_eq!(after_both(vector(NextCounter::Context, None)), (vec![2], Order::Equal), "v3 is mistaken for v2");
    assert_eq!(after_both(vector(NextCounter::Merged, None)), (vec![2, 3][..].into(), Order::Concurrent));
    assert_eq!(after_both(DOTTED), (vec![2, 3], Order::Concurrent));
    assert_eq!(after_both(Scheme::LastWriteWins), (vec![3], Order::Before));
}

#[test]
fn different_writes_with_equal_clocks_have_equal_hashes() {
    let scheme = vector(NextCounter::Context, None);
    let mut a = Replica::new(scheme, 1);
    let v1 = a.put(&[], 1);
    let mut other = a.clone();
    let v2 = a.put(from_ref(&v1), 2);
    let v3 = other.put(&[v1], 3);
    assert_ne!(v2, v3);
    assert!(a.stored.same(&other.stored), "no comparison of replicas can find the divergence");
}

// This is the example from the README of dotted version vectors. On one server, v1 and v2 are blind writes, and v3 has
// v1 as its context.
#[test]
fn dvv_readme_three_write_example() {
    let after = |scheme| {
        let mut a = Replica::new(scheme, 1);
        let v1 = a.put(&[], 1);
        a.put(&[], 2);
        a.put(&[v1], 3);
        a.values()
    };
    assert_eq!(after(DOTTED), [2, 3]);
    assert_eq!(after(vector(NextCounter::LocalMax, None)), [3]);
    assert_eq!(after(vector(NextCounter::Merged, None)), [1, 2, 3]);
}

// These are the update cases of dvvset.erl. Its actors a and b are 1 and 2 here.
#[test]
fn dvvset_updates() {
    let mut a = Replica::new(DOTTED, 1);
    a.put(&[], 1);
    let a0 = a.clone();
    assert_eq!(summary(&a0.stored), [(1, 1, vec![1])]);
    a.put(&a0.stored, 2);
    let a1 = a.clone();
    assert_eq!(summary(&a1.stored), [(1, 2, vec![2])]);
    let mut a2 = a1.copy(2);
    a2.put(&a1.stored, 3);
    assert_eq!(summary(&a2.stored), [(1, 2, vec![]), (2, 1, vec![3])]);
    let mut a3 = a1.copy(2);
    a3.put(&a0.stored, 4);
    assert_eq!(summary(&a3.stored), [(1, 2, vec![2]), (2, 1, vec![4])], "a stale context keeps v2");
    let mut a4 = a1.clone();
    a4.put(&a0.stored, 5);
    assert_eq!(summary(&a4.stored), [(1, 3, vec![5, 2])], "a sibling, not lost");
}

// The sync and event cases of dvvset.erl that have versions on both sides.
#[test]
fn dvvset_syncs_and_events() {
    let mut a = Replica::new(DOTTED, 1);
    let v1 = a.put(&[], 1);
    let mut blind_a = a.clone();
    let mut blind_b = a.copy(2);
    blind_a.put(&[], 2);
    assert_eq!(summary(&blind_a.stored), [(1, 2, vec![2, 1])]);
    blind_b.put(&[], 2);
    assert_eq!(summary(&blind_b.stored), [(1, 1, vec![1]), (2, 1, vec![2])]);
    let mut discarded = blind_a.stored.clone();
    assert_eq!(discarded.remove_covered(&a.stored.context(DOTTED)), 1);
    assert_eq!(discarded.iter().map(|version| version.write().0).collect::<Vec<_>>(), [2]);

    a.put(&[v1], 2);
    let mut b = a.copy(2);
    let mut c = a.copy(3);
    b.put(&a.stored, 3);
    c.put(&a.stored, 4);
    for (x, y) in [(&b, &c), (&c, &b)] {
        let synced = reconcile(DOTTED, [&x.stored[..], &y.stored]);
        assert_eq!(summary(&synced), [(1, 2, vec![]), (2, 1, vec![3]), (3, 1, vec![4])]);
    }
    let (mut x, mut y) = (Replica::new(DOTTED, 1), Replica::new(DOTTED, 2));
    x.put(&[], 1);
    y.put(&[], 2);
    assert_eq!(summary(&reconcile(DOTTED, [&x.stored[..], &y.stored])), [(1, 1, vec![1]), (2, 1, vec![2])]);
}

#[test]
fn dvv_mary_and_peter_example() {
    let mut a = Replica::new(DOTTED, 1);
    let first = a.put(&[], 1);
    a.put(&[], 2);
    assert_eq!(summary(&a.stored), [(1, 2, vec![2, 1])], "Mary wrote blindly");
    a.put(&[first], 3);
    assert_eq!(summary(&a.stored), [(1, 3, vec![3, 2])], "Peter had seen v1: it is gone, v2 is kept");
}

// This is riak_object's test dotted_values_reconcile, in which each of three actors updates its own value once.
#[test]
fn riak_dotted_values_reconcile() {
    let replica = |actor: u32| {
        let mut replica = Replica::new(DOTTED, actor);
        let first = replica.put(&[], u64::from(actor) * 10);
        replica.put(&[first], u64::from(actor) * 10 + 1);
        replica.stored
    };
    let [a, c, z] = [1, 3, 26].map(replica);
    let all = reconcile(DOTTED, [&a[..], &c, &z]);
    assert_eq!(summary(&all), [(1, 2, vec![11]), (3, 2, vec![31]), (26, 2, vec![261])]);
    assert_eq!(all.iter().map(|version| version.dot().counter).collect::<Vec<_>>(), [2, 2, 2]);
}

/// Lets two clients alternate for 100 writes, each with its own last write as context. Returns the final and the
/// maximum number of siblings.
fn interleaved(scheme: Scheme) -> (usize, u32) {
    let mut a = Replica::new(scheme, 1);
    let mut last: [Vec<Version>; 2] = Default::default();
    let mut max_siblings = 0;
    for round in 0..100 {
        let client = &mut last[round % 2];
        *client = vec![a.put(&client.clone(), round as u64 + 1)];
        max_siblings = max_siblings.max(a.stored.len() as u32);
    }
    (a.stored.len(), max_siblings)
}

#[test]
fn sibling_explosion_occurs_only_with_merged_clocks() {
    assert_eq!(interleaved(DOTTED), (2, 2));
    assert_eq!(interleaved(vector(NextCounter::Merged, None)).0, 100);
    assert_eq!(interleaved(vector(NextCounter::LocalMax, None)), (1, 1), "and half of them are lost");
}

#[test]
fn write_with_full_context_replaces_all_siblings() {
    let mut a = Replica::new(vector(NextCounter::Merged, None), 1);
    for value in 1..=5 {
        a.put(&[], value);
    }
    assert_eq!(a.values(), [1, 2, 3, 4, 5]);
    let read = a.stored.clone();
    a.put(&read, 6);
    assert_eq!(a.values(), [6]);
}

#[test]
fn kept_siblings_survive_on_every_replica() {
    let scheme = vector(NextCounter::Merged, None);
    let mut a = Replica::new(scheme, 1);
    a.put(&[], 1);
    a.put(&[], 2);
    let third = a.put(&[], 3);
    // The other replica missed the first two writes, and knows of them only through the third write.
    let mut b = Replica { stored: Siblings::one(third), ..Replica::new(scheme, 2) };
    let fourth = b.put(&[], 4);
    assert_eq!(fourth.kept().len(), 3);
    let all = reconcile(scheme, [&b.stored[..], &a.stored[..]]);
    assert_eq!(all.iter().map(|version| version.write().0).collect::<Vec<_>>(), [1, 2, 3, 4]);
}

#[test]
fn context_with_gap_replaces_only_seen_versions() {
    let mut a = Replica::new(DOTTED, 1);
    let v1 = a.put(&[], 1);
    let v2 = a.put(&[], 2);
    let v3 = a.put(from_ref(&v2), 3);
    assert_eq!(a.values(), [1, 3], "seeing v2 does not imply seeing v1");
    assert_eq!(v3.scattered(), [v2.dot()]);
    let v4 = a.put(&[v1, v3], 4);
    assert_eq!((a.values(), v4.scattered()), (vec![4], &[][..]));
}

// An eleventh coordinator writes to a key whose clock is limited to ten entries.
#[test]
fn truncation_brings_back_a_dead_version_as_a_sibling() {
    let scheme = vector(NextCounter::LocalMax, Some(10));
    let mut main = Replica::new(scheme, 1);
    let mut versions = vec![main.put(&[], 1)];
    for actor in 2..=11 {
        main = main.copy(actor);
        let before = main.stored.clone();
        versions.push(main.put(&before, u64::from(actor)));
        assert_eq!(main.stored.len(), 1, "a write replaces all that its whole clock covers");
    }
    let v1 = &versions[0];
    let v10 = &versions[9];
    let v11 = &versions[10];
    assert_eq!(v11.clock().to_string(), "[2:1, 3:1, 4:1, 5:1, 6:1, 7:1, 8:1, 9:1, 10:1, 11:1]");
    assert_eq!(v11.evicted().iter().map(|entry| entry.actor.0).collect::<Vec<_>>(), [1]);
    assert_eq!(order(v1, v11, scheme), Order::Concurrent);
    assert_eq!(order(v10, v11, scheme), Order::Concurrent);
    assert_eq!(reconcile(scheme, [from_ref(v1), &main.stored[..]]).len(), 2, "the false sibling");
    // The truncated clock alone does not replace the predecessor. The original write does, because its dropped entries
    // count.
    let mut stale = Siblings::one(v10.clone());
    stale.apply(v11, scheme, ClockScope::Stored);
    assert_eq!(stale.len(), 2);
    let mut stale = Siblings::one(v10.clone());
    stale.apply(v11, scheme, ClockScope::Write);
    assert_eq!(stale.len(), 1);
}

#[test]
fn a_truncated_clock_never_issues_a_counter_twice() {
    let scheme = vector(NextCounter::LocalMax, Some(2));
    let mut replica = Replica::new(scheme, 1);
    let v1 = replica.put(&[], 1);
    for actor in 2..=5 {
        replica = replica.copy(actor);
        let before = replica.stored.clone();
        replica.put(&before, u64::from(actor) * 10);
    }
    let again = replica.copy(1).put(&[], 100);
    assert_eq!(again.clock().len(), 1);
    assert_eq!(order(&v1, &again, scheme), Order::Before, "a later counter of the same actor");
    assert_ne!(v1.dot(), again.dot());
}

#[test]
fn a_skewed_clock_loses_a_later_write_under_last_write_wins() {
    let mut b = Replica::new(Scheme::LastWriteWins, 2);
    let v1 = b.put(&[], 5_000);
    let mut a = Replica::new(Scheme::LastWriteWins, 1);
    let v2 = a.put(from_ref(&v1), 1_000);
    assert_eq!(b.stored.apply(&v2, Scheme::LastWriteWins, ClockScope::Write), crate::version::Applied::Obsolete);
    assert_eq!(b.values(), [5_000]);
    assert_eq!(max_timestamp(&b.stored, &[v2]), 5_000);
    assert_eq!(merge_values(MergeRule::BlobNewest, &b.stored), Value::Blob(5_000));
}

#[test]
fn timestamp_ties_prefer_tombstone_then_larger_value() {
    let scheme = Scheme::LastWriteWins;
    let set = |items: &[u32]| Value::Set(SetValue::from_items(items, 0, MergeRule::SetUnion).into());
    let ascending = [Value::Blob(7), Value::Blob(8), set(&[1, 2, 3]), set(&[1, 9]), Value::Tombstone];
    let write = |actor: usize, value: &Value| {
        let (actor, value, write) = (ActorId(actor as u32), value.clone(), WriteId(actor as u64));
        coordinate(scheme, &[], &[], Write { actor, now_ms: 0, stamp: 5, value, size: 1, write, issued: 0 })
    };
    for (index, larger) in ascending.iter().enumerate() {
        for smaller in &ascending[..index] {
            for actors in [[1, 2], [2, 1]] {
                let loser = write(actors[0], smaller);
                let winner = write(actors[1], larger);
                assert_eq!(order(&loser, &winner, scheme), Order::Before, "{smaller:?} and {larger:?}");
                assert_eq!(merge_values(MergeRule::BlobNewest, &[winner, loser]), *larger);
            }
        }
    }
}

#[test]
fn large_counters_increment_correctly() {
    for start in [1 << 16, 1u32 << 31, u32::MAX - 2] {
        for scheme in [DOTTED, vector(NextCounter::LocalMax, Some(10))] {
            let entry = Entry { actor: ActorId(1), counter: start, at_ms: 0 };
            let (evicted, kept, scattered) = Default::default();
            let clock = Clock::from_entries([entry]);
            let dot = Dot { actor: ActorId(1), counter: start };
            let value = Value::Blob(0);
            let size = 1;
            let write = WriteId(0);
            let old =
                Version::new(scheme, Parts { clock, dot, evicted, scattered, kept, stamp: 0, value, size, write });
            let mut a = Replica { scheme, actor: 1, stored: Siblings::one(old.clone()) };
            let new = a.put(from_ref(&old), 1);
            assert_eq!((new.dot().counter, order(&old, &new, scheme)), (start + 1, Order::Before));
        }
    }
}
