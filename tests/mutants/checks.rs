//! Mutant checks that need no search over seeds. Each tests one function or one small scenario.

use std::collections::BTreeMap;
use std::slice::from_ref;

use dynamo_sim::ring::{Assignment, Boundary, Config, HashKind, Layout, NodeSpec, PartitionCount, RingKind, Spread};
use dynamo_sim::store::Table;
use dynamo_sim::version::vector_clock::{Clock, Entry, Order};
use dynamo_sim::version::{
    ClockScope, NextCounter, Scheme, Siblings, Value, Version, Write, WriteId, coordinate, order,
};
use dynamo_sim_core::check::linear::models::{Register, RegisterCall};
use dynamo_sim_core::check::linear::search::check;
use dynamo_sim_core::check::linear::{HistoryVerdict, Operation};
use dynamo_sim_core::check::{Property, PropertyResult, Rings, judge};
use dynamo_sim_core::kernel::{ActorId, Dist, Endpoint, GroupId, KeyId, Mutant, NodeId, SegmentId, SimTime};
use dynamo_sim_core::network::{
    Config as NetworkConfig, EndpointSet, Envelope, FaultId, Leg, MessageFate, Network, PartitionSpec,
};
use dynamo_sim_core::node::Slots;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;

/// The result of a check. An error describes the violation.
pub type CheckResult = Result<(), String>;

/// A check function and the name of the property it checks.
type Check = (&'static str, fn() -> CheckResult);

/// Returns the checks that must catch `mutant`.
pub fn checks_for(mutant: Mutant) -> &'static [Check] {
    match mutant {
        Mutant::MISSING_ACTOR_IS_EQUAL => &[("comparison_is_partial_order", comparison_is_partial_order)],
        Mutant::MERGE_TAKES_LAST_COUNTER => &[("merge_is_least_upper_bound", merge_is_least_upper_bound)],
        Mutant::DROPS_UNSEEN_SIBLINGS => &[("puts_keep_the_unseen", put_keeps_unseen_siblings)],
        Mutant::KEEPS_SEEN_SIBLINGS => &[("siblings_bounded", siblings_are_bounded)],
        Mutant::TIE_KEEPS_FIRST_ARRIVAL => &[("convergence", last_write_wins_ignores_arrival_order)],
        Mutant::LIST_REPEATS_NODE => &[("lists_are_distinct", replica_lists_have_distinct_nodes)],
        Mutant::RING_DOES_NOT_WRAP => &[("ranges_cover_ring", every_position_lies_in_its_range)],
        Mutant::TOKENS_FOLLOW_JOIN_ORDER => &[("placement_depends_on_members", placement_depends_on_members_only)],
        Mutant::LEAF_IGNORES_VERSIONS => &[("trees_agree", key_hash_depends_on_version)],
        Mutant::TIMED_OUT_WRITE_IS_FAILED => {
            &[("a history with a write that timed out", timed_out_write_may_take_effect)]
        }
        Mutant::REUSES_REQUEST_IDS => &[("answers_count_once", request_ids_differ_across_incarnations)],
        Mutant::REPLACEMENT_IGNORES_RACKS | Mutant::PARTITIONS_IGNORE_CAPACITY => {
            &[("placement_is_fair", placement_stays_fair)]
        }
        Mutant::TRUNCATES_SMALLEST_COUNTER => &[("truncation_drops_oldest", truncation_drops_the_oldest)],
        Mutant::ENGINE_PANICS => &[("panic", run_does_not_panic)],
        Mutant::OVERLOOKS_LOST_DISKS => &[("guarantee", wipe_voids_durability_guarantee)],
        Mutant::CUTS_BOTH_DIRECTIONS => &[("cuts_hold", one_way_cut_keeps_reverse_direction)],
        _ => &[],
    }
}

fn wipe_voids_durability_guarantee() -> Result<(), String> {
    let text =
        r#"{ "version": 2, "cluster": { "nodes": 3 }, "duration": "2s", "script": [{ "at": "1s", "wipe": "all" }] }"#;
    match crate::common::load_text(text, &[]).base.guarantee(dynamo_sim::Property::NoLostAcknowledgedWrites) {
        dynamo_sim_core::check::Guarantee::Guaranteed => Err("writes are said to survive the loss of all disks".into()),
        _ => Ok(()),
    }
}

/// Checks that a run finishes without panicking.
fn run_does_not_panic() -> CheckResult {
    let text = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3, "replication": { "n": 1, "r": 1, "w": 1 } },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "200/s" } } } ] }"#;
    let loaded = load(&Memory::new("one.json", text), &[]).map_err(|errors| errors.to_string())?;
    let built = run_config(&loaded.settings[0].spec, 5, &loaded.files).map_err(|messages| messages.join("; "))?;
    let simulated = std::panic::catch_unwind(|| dynamo_sim_core::cluster::run(&built.config, &mut []).digest);
    simulated.map(|_| ()).map_err(|_| "a run panics".into())
}

/// Checks that reading the value of a timed-out write is linearizable.
fn timed_out_write_may_take_effect() -> CheckResult {
    let history = [Operation::open(1, RegisterCall::Write(Some(7))), Operation::new(2, 3, RegisterCall::Read(Some(7)))];
    let verdict = check(&Register { initial: None }, &history, 1_000);
    ensure(verdict == HistoryVerdict::Legal, || format!("a read of a write that timed out is {verdict:?}"))
}

fn ensure(holds: bool, message: impl FnOnce() -> String) -> CheckResult {
    if holds { Ok(()) } else { Err(message()) }
}

/// Returns all clocks over two actors with up to two events each.
fn clocks() -> Vec<Clock> {
    let entry = |actor, counter| Entry { actor: ActorId(actor), counter, at_ms: 0 };
    (0..9)
        .map(|i| Clock::from_entries([entry(1, i / 3), entry(2, i % 3)].into_iter().filter(|e| e.counter > 0)))
        .collect()
}

fn comparison_is_partial_order() -> CheckResult {
    for a in &clocks() {
        for b in &clocks() {
            let (forward, backward) = (a.compare(b), b.compare(a));
            ensure(backward == forward.reversed(), || {
                format!("{a} and {b}: {forward:?}, and {backward:?} seen from there")
            })?;
            ensure((forward == Order::Equal) == (a == b), || format!("{a} and {b} are {forward:?}"))?;
        }
        let mut next = a.clone();
        next.increment(ActorId(2), 0);
        ensure(next.dominates(a), || format!("an event leaves {a} where it was"))?;
    }
    Ok(())
}

fn merge_is_least_upper_bound() -> CheckResult {
    for a in &clocks() {
        for b in &clocks() {
            let merged = a.merged(b);
            ensure(merged == b.merged(a), || format!("{a} and {b} merge differently from the other side"))?;
            ensure(merged.descends(a) && merged.descends(b), || format!("{a} and {b} merge to {merged}"))?;
        }
    }
    Ok(())
}

/// A coordinator that holds the versions of one key.
struct Replica {
    scheme: Scheme,
    siblings: Siblings,
    writes: u64,
}

impl Replica {
    fn new(scheme: Scheme) -> Replica {
        Replica { scheme, siblings: Siblings::new(), writes: 0 }
    }

    fn put(&mut self, context: &[Version]) -> Version {
        self.writes += 1;
        let version = coordinate(self.scheme, &self.siblings, context, write(1, self.writes, self.writes));
        self.siblings.apply(&version, self.scheme, ClockScope::Write);
        version
    }
}

fn write(actor: u32, stamp: u64, number: u64) -> Write {
    let (value, write) = (Value::Blob(number), WriteId(number));
    Write { actor: ActorId(actor), now_ms: number as u32, stamp, value, size: 1, write, issued: 0 }
}

fn put_keeps_unseen_siblings() -> CheckResult {
    let mut replica = Replica::new(Scheme::Dotted);
    let first = replica.put(&[]);
    let second = replica.put(&[]);
    let third = replica.put(from_ref(&first));
    ensure(replica.siblings[..] == [second, third], || format!("held: {:?}", replica.siblings))
}

// Sibling explosion: two clients alternate, each using its own last put as the context.
fn siblings_are_bounded() -> CheckResult {
    let siblings = |scheme| {
        let mut replica = Replica::new(scheme);
        let mut last = [Siblings::new(), Siblings::new()];
        for round in 0..99 {
            last[round % 2] = Siblings::one(replica.put(&last[round % 2]));
        }
        replica.siblings.len()
    };
    let dotted = siblings(Scheme::Dotted);
    ensure(dotted == 2, || format!("two writers leave {dotted} siblings"))?;
    let merged = siblings(Scheme::VectorClock { next: NextCounter::Merged, max_entries: None });
    ensure(merged > 10, || format!("plain clocks must explode, or the schemes are one: {merged} siblings"))
}

fn last_write_wins_ignores_arrival_order() -> CheckResult {
    let scheme = Scheme::LastWriteWins;
    let [a, b] = [1, 2].map(|actor| coordinate(scheme, &[], &[], write(actor, 7, u64::from(actor))));
    let winner = |first: &Version, second: &Version| {
        let mut held = Siblings::one(first.clone());
        held.apply(second, scheme, ClockScope::Write);
        held[0].write()
    };
    ensure(order(&a, &b, scheme) != Order::Equal, || "two writes are one".into())?;
    ensure(winner(&a, &b) == winner(&b, &a), || "of two writes with one stamp the first stays".into())
}

fn ring_config(nodes: u32, kind: RingKind) -> Config {
    Config {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
        kind,
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: 3,
        seed: 1,
        initial_members: (0..nodes).map(NodeId).collect(),
    }
}

fn replica_lists_have_distinct_nodes() -> CheckResult {
    for kind in [
        RingKind::RandomTokens { per_node: 8 },
        RingKind::EqualPartitions { by: PartitionCount::PerNode(8), assignment: Assignment::Random },
    ] {
        let layout = Layout::new(ring_config(5, kind));
        let ring = layout.initial_ring(&layout.config().initial_members);
        for segment in (0..ring.segments()).map(SegmentId) {
            let mut list = ring.replicas_of(segment, 3).to_vec();
            list.sort_unstable();
            list.dedup();
            ensure(list.len() == 3, || format!("three replicas of {segment:?} are the nodes {list:?}"))?;
        }
    }
    Ok(())
}

fn every_position_lies_in_its_range() -> CheckResult {
    for boundary in [Boundary::AtOrAfter, Boundary::After] {
        let tokens =
            BTreeMap::from([(NodeId(0), vec![100, 300]), (NodeId(1), vec![200]), (NodeId(2), vec![u128::MAX - 5])]);
        let layout = Layout::new(Config { boundary, ..ring_config(3, RingKind::Tokens(tokens)) });
        for position in [100u128, 200, 300, u128::MAX - 5, 0, u128::MAX]
            .into_iter()
            .flat_map(|token| [token.wrapping_sub(1), token, token.wrapping_add(1)])
        {
            let segment = layout.segment_of(position);
            let bounds = layout.segment_bounds(segment);
            // Use clockwise distances from the start, so that the range that wraps around 0 needs no special case.
            let (offset, length) = (position.wrapping_sub(bounds.start), bounds.end.wrapping_sub(bounds.start));
            let inside = match boundary {
                Boundary::AtOrAfter => 0 < offset && offset <= length,
                Boundary::After => offset < length,
            };
            ensure(inside, || format!("{position} is given to {segment:?}, which is {bounds:?}"))?;
        }
    }
    Ok(())
}

fn placement_depends_on_members_only() -> CheckResult {
    let members = [0, 1, 2, 3, 4].map(NodeId);
    let mut config = ring_config(5, RingKind::RandomTokens { per_node: 4 });
    let original = Layout::new(config.clone()).initial_ring(&members);
    config.initial_members.reverse();
    let reversed = Layout::new(config).initial_ring(&members);
    let lists = |ring: &dynamo_sim::ring::Ring| -> Vec<Vec<NodeId>> {
        (0..ring.segments()).map(|segment| ring.list(SegmentId(segment)).to_vec()).collect()
    };
    ensure(lists(&original) == lists(&reversed), || "the order of joins moves the tokens".into())
}

fn request_ids_differ_across_incarnations() -> CheckResult {
    let first = |incarnation| Slots::new(incarnation).insert(());
    ensure(first(0) != first(1), || "the first requests before and after a crash have one name".into())
}

/// Checks that placement respects racks and capacities after joins, leaves and replacements.
fn placement_stays_fair() -> CheckResult {
    let cluster = |ring: &str, nodes: &str| {
        format!(
            r#"{{ "version": 1, "duration": "1s", "settle": "1s",
               "cluster": {{ "ring": {ring}, "placement": {{ "spread": "racks" }}, "nodes": [{nodes}] }},
               "script": [
                 {{ "at": "100ms", "join": {{ "node": "f" }} }}, {{ "at": "200ms", "leave": {{ "node": "a" }} }},
                 {{ "at": "300ms", "leave": {{ "node": "d" }} }}, {{ "at": "400ms", "replace": {{ "node": "b", "with": "g" }} }} ] }}"#
        )
    };
    let node = |name: &str, rack: &str, capacity: u32, member: bool| {
        format!(r#"{{ "name": "{name}", "rack": "{rack}", "capacity": {capacity}, "member": {member} }}"#)
    };
    let nodes = [
        node("a", "x", 4, true),
        node("b", "x", 1, true),
        node("c", "y", 1, true),
        node("d", "y", 2, true),
        node("e", "z", 4, true),
        node("f", "z", 1, false),
        node("g", "y", 1, false),
        // Keeps rack x populated after the replacement.
        node("h", "x", 1, true),
    ];
    for ring in [r#"{"random_tokens": {"per_node": 8}}"#, r#"{"equal_partitions": {"per_node": 16}}"#] {
        let text = cluster(ring, &nodes.join(", "));
        let loaded = load(&Memory::new("fair.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
        let built =
            run_config(&loaded.settings[0].spec, 1, &loaded.files).unwrap_or_else(|messages| panic!("{messages:?}"));
        if let PropertyResult::Violated { example, .. } =
            judge(Property::PlacementIsFair, &Rings::of(&built.config), None)
        {
            return Err(format!("{ring}: {example}"));
        }
    }
    Ok(())
}

// Dynamo §4.4: "the oldest pair is removed from the clock".
fn truncation_drops_the_oldest() -> CheckResult {
    let entry = |actor, counter, at_ms| Entry { actor: ActorId(actor), counter, at_ms };
    let mut clock = Clock::from_entries([entry(1, 1, 30), entry(2, 9, 10), entry(3, 5, 20)]);
    let evicted = clock.truncate(2, ActorId(1));
    ensure(evicted[..] == [entry(2, 9, 10)], || format!("of entries at 30, 10 and 20 ms {evicted:?} was dropped"))
}

fn key_hash_depends_on_version() -> CheckResult {
    let table = |version: &Version| {
        let mut table = Table::new();
        table.apply(KeyId(5), version, Scheme::Dotted, ClockScope::Write);
        table.hash(KeyId(5))
    };
    let first = coordinate(Scheme::Dotted, &[], &[], write(1, 1, 1));
    let second = coordinate(Scheme::Dotted, from_ref(&first), from_ref(&first), write(1, 2, 2));
    ensure(table(&first) == table(&first), || "one version has two hashes".into())?;
    ensure(table(&first) != table(&second), || "two versions of a key have one hash".into())
}

fn one_way_cut_keeps_reverse_direction() -> CheckResult {
    let mut network = Network::new(&NetworkConfig::simple(3, Dist::Constant(1_000_000)), 1);
    let (from, to) = (EndpointSet::of_nodes([0]), EndpointSet::of_nodes([1, 2]));
    network.add_cut(FaultId(0), &PartitionSpec::OneWay { from, to });
    let mut passes = |from: u32, to: u32| {
        let (from, to) = (Endpoint::node(NodeId(from)), Endpoint::node(NodeId(to)));
        let (group, leg) = (GroupId(0), Leg::WriteRequest);
        let envelope = Envelope { from, to, group, leg, op: 1, replica: 0, attempt: 0, bytes: 10 };
        matches!(network.send(SimTime::ZERO, &envelope), MessageFate::Deliver(_))
    };
    ensure(!passes(0, 1) && !passes(0, 2), || "a cut lets something through".into())?;
    ensure(passes(1, 0) && passes(2, 0) && passes(1, 2), || "a cut of one direction stops the other".into())
}
