//! Vector clocks and their truncation against the definition (Dynamo §4.4), with which they share no code.

use std::collections::BTreeMap;

use dynamo_sim::kernel::ids::{ActorId, NodeId};
use dynamo_sim::version::{Clock, Order};

use super::generator::cases;

/// By actor: its counter, and when that was raised.
type Reference = BTreeMap<ActorId, (u32, u32)>;

fn descends(one: &Reference, other: &Reference) -> bool {
    other.iter().all(|(actor, theirs)| one.get(actor).is_some_and(|mine| mine.0 >= theirs.0))
}

/// The writer's entry, and the newest of the others.
fn truncated(clock: &Reference, length: u32, writer: ActorId) -> Reference {
    let mut entries: Vec<_> = clock.clone().into_iter().collect();
    entries.sort_by_key(|&(actor, (_, at))| (actor == writer, at, actor));
    entries.into_iter().rev().take(length as usize).collect()
}

#[test]
fn clocks_that_are_merged_raised_and_truncated_follow_the_definition() {
    for mut draws in cases(200) {
        let length = draws.number(1..=6);
        let mut known = vec![(Clock::new(), Reference::new())];
        for _ in 0..30 {
            let ((mut clock, mut reference), (other, theirs)) = (draws.one_of(&known), draws.one_of(&known));
            let order = match (descends(&reference, &theirs), descends(&theirs, &reference)) {
                (true, true) => Order::Equal,
                (true, false) => Order::After,
                (false, true) => Order::Before,
                (false, false) => Order::Concurrent,
            };
            assert_eq!(clock.compare(&other), order, "{clock} and {other}");

            // Times come in any order and tie, as those of skewed clocks do.
            let (writer, at) = (ActorId::new(NodeId(draws.number(0..=3)), draws.number(0..=1)), draws.number(0..=9));
            clock.merge(&other);
            clock.increment(writer, at);
            let evicted = clock.truncate(length, writer);

            for (actor, entry) in theirs {
                reference.entry(actor).and_modify(|mine| *mine = entry.max(*mine)).or_insert(entry);
            }
            reference.insert(writer, (reference.get(&writer).map_or(1, |entry| entry.0 + 1), at));
            let kept = truncated(&reference, length, writer);
            let entries = clock.entries().iter().map(|entry| (entry.actor, (entry.counter, entry.at_ms)));
            assert!(entries.eq(kept.clone()), "seed {}: {clock:?} is not {kept:?}", draws.seed);
            let gone = reference.into_keys().filter(|actor| !kept.contains_key(actor));
            assert!(gone.eq(evicted.iter().map(|entry| entry.actor)), "seed {}: {evicted:?}", draws.seed);
            known.push((clock, kept));
        }
    }
}
