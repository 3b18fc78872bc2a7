//! Compares vector clocks and their truncation with an independent implementation of the definition (Dynamo §4.4).

use std::collections::BTreeMap;

use dynamo_sim::version::{Clock, Order};
use dynamo_sim_core::kernel::{ActorId, NodeId};

use super::generator::cases;

/// Maps each actor to its counter and the time of its last increment.
type ModelClock = BTreeMap<ActorId, (u32, u32)>;

fn descends(clock: &ModelClock, other: &ModelClock) -> bool {
    other.iter().all(|(actor, theirs)| clock.get(actor).is_some_and(|mine| mine.0 >= theirs.0))
}

/// Keeps the writer's entry and the newest other entries, `length` in total.
fn truncate_model(clock: &ModelClock, length: u32, writer: ActorId) -> ModelClock {
    let mut entries: Vec<_> = clock.clone().into_iter().collect();
    entries.sort_by_key(|&(actor, (_, time))| (actor == writer, time, actor));
    entries.into_iter().rev().take(length as usize).collect()
}

#[test]
fn merge_increment_and_truncate_match_model() {
    for mut rng in cases(200) {
        let length = rng.in_range(1..=6);
        let mut known = vec![(Clock::new(), ModelClock::new())];
        for _ in 0..30 {
            let ((mut clock, mut reference), (other, theirs)) = (rng.choose(&known), rng.choose(&known));
            let order = match (descends(&reference, &theirs), descends(&theirs, &reference)) {
                (true, true) => Order::Equal,
                (true, false) => Order::After,
                (false, true) => Order::Before,
                (false, false) => Order::Concurrent,
            };
            assert_eq!(clock.compare(&other), order, "{clock} and {other}");

            // Times can be out of order or equal, as with skewed clocks.
            let (writer, time) = (ActorId::new(NodeId(rng.in_range(0..=3)), rng.in_range(0..=1)), rng.in_range(0..=9));
            clock.merge(&other);
            clock.increment(writer, time);
            let evicted = clock.truncate(length, writer);

            for (actor, entry) in theirs {
                reference.entry(actor).and_modify(|mine| *mine = entry.max(*mine)).or_insert(entry);
            }
            reference.insert(writer, (reference.get(&writer).map_or(1, |entry| entry.0 + 1), time));
            let kept = truncate_model(&reference, length, writer);
            let entries = clock.entries().iter().map(|entry| (entry.actor, (entry.counter, entry.at_ms)));
            assert!(entries.eq(kept.clone()), "seed {}: {clock:?} is not {kept:?}", rng.seed);
            let removed = reference.into_keys().filter(|actor| !kept.contains_key(actor));
            assert!(removed.eq(evicted.iter().map(|entry| entry.actor)), "seed {}: {evicted:?}", rng.seed);
            known.push((clock, kept));
        }
    }
}
