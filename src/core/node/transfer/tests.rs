//! Joins, leaves and replacements among a few nodes.

use super::*;
use crate::kernel::time::Span;
use crate::node::message::Message;
use crate::node::outputs::Output;
use crate::node::testing::{MembershipSetup, TRANSFER, TestCluster};
use crate::protocol::admin::Admin;
use crate::protocol::config::Transfer;
use crate::protocol::disk::DiskFate;
use crate::ring::{ChangeKind, RingKind, View};
use crate::version::Value;

const KEYS: u32 = 2_000;

fn filled(plan: MembershipSetup) -> TestCluster {
    let mut world = plan.build();
    world.preload_keys(KEYS);
    world.min_replicas = 3;
    world.run_for(Span::from_ms(1_500));
    world
}

/// The number of key copies that a membership change had to move.
fn copies(world: &TestCluster, change: u32) -> u64 {
    world.shared.rings.transition_size(change).expect("the change has been looked at").copies
}

fn assert_views_agree(world: &TestCluster) {
    for node in world.nodes.iter().filter(|node| !world.down[node.id().index()]) {
        assert_eq!(node.view(), world.nodes[0].view(), "node {} has heard of everything", node.id());
    }
}

#[test]
fn a_receiver_confirms_an_offer_and_is_ready_when_all_has_come() {
    let mut world = MembershipSetup::new(1, 1).build();
    let key = world.add_keys(1)[0];
    let segment = world.shared.keys.segment(key);
    let change = world.shared.changes.announce(SimTime::ZERO, ChangeKind::Join(NodeId(1)), false);
    world.nodes[1].set_view(View::below(change + 1));
    let placement = world.placement_of(1);
    let to = placement.step.as_ref().expect("a node joins").to;
    let mut transfers = Transfers::default();
    let from = NodeId(0);
    let mut give = |message| world.outputs(1, |cx| transfers.on_message(cx, from, OpId(7), message));
    assert!(give(TransferMessage::Offer { to, segments: vec![(segment, false)] }).is_empty(), "it knows of no change");
    world.with_context(1, |cx| {
        transfers.check_ring(cx, &placement);
        transfers.check_step(cx, &placement);
    });
    let mut give = |message| match &world.outputs(1, |cx| transfers.on_message(cx, from, OpId(7), message))[..] {
        [Output::Send { message: Message::Transfer(answer), .. }] => (**answer).clone(),
        other => panic!("one answer, not {other:?}"),
    };
    let confirmed = give(TransferMessage::Offer { to, segments: vec![(segment, false)] });
    assert!(matches!(confirmed, TransferMessage::Confirm { segments, .. } if segments == [segment]));
    let stored = give(TransferMessage::Batch { to, stream: 3, index: 0, keys: Vec::new(), done: vec![segment] });
    assert!(matches!(stored, TransferMessage::Ack { stream: 3, index: 0 }));
    assert_eq!(transfers.ready.expect("all has come").to, to);
}

#[test]
fn a_join_moves_exactly_what_has_to_move_and_no_key_is_ever_short_of_a_holder() {
    let mut world = filled(MembershipSetup::new(10, 1));
    world.admin(1, Admin::Join(NodeId(10)));
    world.run_for(Span::from_secs(20));
    let change = world.shared.changes.initial_count();
    assert!(world.placement_of(0).is_in_force(change));
    world.assert_keys_on_owners(0);
    assert!(copies(&world, change) > 400, "about one copy of eleven moves");
    assert_eq!(world.total(|stats| stats.moved_keys), copies(&world, change));
    assert_eq!(world.total(|stats| stats.duplicate_keys), 0);
    assert_eq!(world.total(|stats| stats.scanned_keys), copies(&world, change), "partitions are sent as they are");
    let seen = world
        .node_events
        .iter()
        .filter(|(_, _, node_event)| matches!(node_event, NodeEvent::ChangeInPlace { change: c } if *c == change));
    assert_eq!(seen.count(), 11, "each node sees the change come into force once");
    assert!(world.placement_of(0).pending.is_empty());
}

#[test]
fn a_leaver_hands_over_all_it_has() {
    let mut world = filled(MembershipSetup::new(8, 0));
    world.admin(1, Admin::Leave(NodeId(5)));
    world.run_for(Span::from_secs(30));
    let change = world.shared.changes.initial_count();
    assert!(!world.placement_of(0).ring.is_member(NodeId(5)));
    world.assert_keys_on_owners(0);
    assert!(world.nodes[5].table().is_empty());
    assert_eq!(world.total(|stats| stats.moved_keys), copies(&world, change));
}

#[test]
fn a_substitute_takes_over_exactly_what_the_old_node_had() {
    let mut world = filled(MembershipSetup::new(8, 1));
    let had = world.nodes[5].table().keys_sorted();
    world.admin(5, Admin::Replace { old: NodeId(5), new: NodeId(8) });
    world.run_for(Span::from_secs(20));
    assert_eq!(world.nodes[8].table().keys_sorted(), had);
    assert_eq!(world.total(|stats| stats.moved_keys), had.len() as u64);
    world.assert_keys_on_owners(0);
}

#[test]
fn where_ranges_follow_tokens_sources_scan_all_they_hold() {
    let plan = MembershipSetup { kind: RingKind::RandomTokens { per_node: 8 }, ..MembershipSetup::new(6, 1) };
    let mut world = filled(plan);
    world.admin(0, Admin::Join(NodeId(6)));
    world.run_for(Span::from_secs(20));
    world.assert_keys_on_owners(0);
    let moved = world.total(|stats| stats.moved_keys);
    assert_eq!(moved, copies(&world, world.shared.changes.initial_count()));
    assert!(world.total(|stats| stats.scanned_keys) > 2 * moved);
    assert!(world.total(|stats| stats.trees_rebuilt) > 0);
}

#[test]
fn without_asking_first_each_old_owner_sends_a_copy() {
    let plan = MembershipSetup {
        transfer: Transfer { confirm: false, batch: 2_000, throttle: None, ..TRANSFER },
        ..MembershipSetup::new(8, 1)
    };
    let mut world = filled(plan);
    world.admin(0, Admin::Join(NodeId(8)));
    world.run_for(Span::from_secs(20));
    world.assert_keys_on_owners(0);
    let wanted = copies(&world, world.shared.changes.initial_count());
    assert!(world.total(|stats| stats.duplicate_keys) > wanted / 2);
    assert_eq!(world.total(|stats| stats.moved_keys - stats.duplicate_keys), wanted);
}

#[test]
fn a_throttle_spreads_a_transfer_over_time() {
    let plan = MembershipSetup {
        transfer: Transfer { confirm: true, batch: 2_000, throttle: Some(1_000.0), ..TRANSFER },
        ..MembershipSetup::new(8, 1)
    };
    let mut world = filled(plan);
    world.admin(0, Admin::Join(NodeId(8)));
    world.run_for(Span::from_secs(4));
    let (early, wanted) = (world.total(|stats| stats.moved_keys), copies(&world, world.shared.changes.initial_count()));
    assert!(early > 0 && early < wanted * 3 / 4, "{early} of {wanted} have moved");
    world.run_for(Span::from_secs(120));
    world.assert_keys_on_owners(0);
    assert_eq!(world.total(|stats| stats.duplicate_keys), 0);
}

/// Each node has one storage worker and no other load, so a receiver needs the time of one write for each copy.
#[test]
fn a_change_takes_as_long_as_the_writes_of_its_copies_and_sends_none_twice() {
    for (seed, service_ms) in [(1, 2), (2, 5), (3, 20)] {
        for admin in [Admin::Join(NodeId(6)), Admin::Replace { old: NodeId(5), new: NodeId(6) }] {
            let transfer = Transfer { confirm: seed != 3, batch: 1_000_000, throttle: None, ..TRANSFER };
            let plan = MembershipSetup {
                seed,
                transfer,
                service_time_ns: service_ms * 1_000_000,
                ..MembershipSetup::new(6, 1)
            };
            let mut world = filled(plan);
            let change = world.shared.changes.initial_count();
            let began_at = world.now;
            world.admin(0, admin);
            while !world.placement_of(0).is_in_force(change) {
                world.run_for(Span::from_ms(100));
                assert!(world.now.since(began_at) < Span::from_secs(120), "seed {seed}: {admin:?} does not end");
            }
            let took = world.now.since(began_at);
            let most = world.nodes.iter().map(|node| node.stats.moved_keys).max().expect("there are nodes");
            let writes = Span::from_ms(most * service_ms);
            let what = format!("seed {seed}, {admin:?}: {most} writes in {took:?}");
            assert!(took >= writes, "{what}");
            // The bound allows for the reads at the sources, and for a few seconds in which nodes learn of the change.
            assert!(took <= Span(2 * writes.0) + Span::from_secs(8), "{what}");
            world.run_for(Span::from_secs(20));
            world.assert_keys_on_owners(0);
            if seed != 3 {
                assert_eq!(world.total(|stats| stats.moved_keys), copies(&world, change), "{what}");
            }
        }
    }
}

#[test]
fn a_source_that_crashes_half_way_is_replaced() {
    let plan = MembershipSetup {
        transfer: Transfer { confirm: true, batch: 2_000, throttle: Some(4_000.0), ..TRANSFER },
        ..MembershipSetup::new(6, 1)
    };
    let mut world = filled(plan);
    world.admin(0, Admin::Join(NodeId(6)));
    world.run_for(Span::from_secs(3));
    assert!(!world.placement_of(0).is_in_force(6) && world.total(|stats| stats.moved_keys) > 0, "half way");
    let step = world.placement_of(0).step.clone().expect("the join is pending");
    let is_source = |node: &NodeId| {
        world.nodes[6].machines.transfers.receiver.incoming.values().any(|i| !i.has_arrived && i.source == Some(*node))
    };
    let source = step.losers.iter().copied().find(|node| is_source(node) && !step.gainers.contains(node) && node.0 > 0);
    let source = source.expect("a source that gains nothing itself").0;
    world.crash(source, DiskFate::Kept);
    world.run_for(Span::from_secs(60));
    assert!(world.placement_of(0).is_in_force(6));
    world.restart(source);
    world.run_for(Span::from_secs(70));
    assert_views_agree(&world);
    world.assert_keys_on_owners(0);
}

#[test]
fn a_receiver_that_crashes_half_way_begins_again() {
    for (fate, confirm) in [(DiskFate::Kept, true), (DiskFate::Lost, true), (DiskFate::Lost, false)] {
        let plan = MembershipSetup {
            transfer: Transfer { confirm, batch: 2_000, throttle: Some(4_000.0), ..TRANSFER },
            ..MembershipSetup::new(6, 1)
        };
        let mut world = filled(plan);
        world.admin(0, Admin::Join(NodeId(6)));
        world.run_for(Span::from_secs(3));
        assert!(!world.placement_of(0).is_in_force(6) && world.total(|stats| stats.moved_keys) > 0, "half way");
        world.crash(6, fate);
        world.run_for(Span::from_secs(5));
        world.restart(6);
        world.run_for(Span::from_secs(120));
        assert!(world.placement_of(0).is_in_force(6));
        assert_views_agree(&world);
        world.assert_keys_on_owners(0);
    }
}

#[test]
fn the_ranges_of_a_dead_leaver_come_from_its_fellow_owners() {
    let mut world = filled(MembershipSetup::new(7, 0));
    world.min_replicas = 0;
    world.crash(4, DiskFate::Lost);
    world.admin(1, Admin::Leave(NodeId(4)));
    world.run_for(Span::from_secs(40));
    assert!(!world.placement_of(0).ring.is_member(NodeId(4)));
    world.assert_keys_on_owners(0);
}

#[test]
fn joins_at_different_nodes_at_once_give_the_same_rings_everywhere() {
    let mut world = filled(MembershipSetup::new(8, 3));
    world.admin(1, Admin::Join(NodeId(8)));
    world.admin(2, Admin::Join(NodeId(9)));
    world.admin(3, Admin::Leave(NodeId(7)));
    world.run_for(Span::from_ms(300));
    world.admin(4, Admin::Join(NodeId(10)));
    world.run_for(Span::from_secs(90));
    assert_views_agree(&world);
    let placement = world.placement_of(0);
    assert!(placement.pending.is_empty());
    assert_eq!(placement.ring.members(), [0, 1, 2, 3, 4, 5, 6, 8, 9, 10].map(NodeId));
    world.assert_keys_on_owners(0);
}

#[test]
fn lost_messages_delay_a_transfer_and_lose_nothing() {
    let mut world = filled(MembershipSetup::new(6, 2));
    let mut draws = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Loss, 0);
    world.should_drop = Box::new(move |message| matches!(message, Message::Transfer(_)) && draws.chance(0.3));
    world.admin(1, Admin::Join(NodeId(6)));
    world.run_for(Span::from_secs(5));
    world.admin(2, Admin::Replace { old: NodeId(3), new: NodeId(7) });
    world.run_for(Span::from_secs(600));
    assert_views_agree(&world);
    assert!(world.placement_of(0).pending.is_empty());
    world.assert_keys_on_owners(0);
}

/// Each key is written once: a coordinator that does not hold a key cannot count its own writes of it.
#[test]
fn writes_during_changes_reach_all_owners() {
    for (seed, kind) in [
        (1, RingKind::RandomTokens { per_node: 8 }),
        (2, RingKind::RandomTokensOverPartitions { per_node: 8, partitions: 64 }),
        (3, MembershipSetup::new(7, 2).kind),
        (4, MembershipSetup::new(7, 2).kind),
    ] {
        let transfer = Transfer { confirm: seed != 4, batch: 2_000, throttle: Some(20_000.0), ..TRANSFER };
        let mut world =
            filled(MembershipSetup { kind, transfer, seed, service_time_ns: 100_000, ..MembershipSetup::new(7, 2) });
        let mut draws = crate::kernel::rng::Stream::new(seed, crate::kernel::rng::Purpose::Key, 0);
        let mut keys: Vec<KeyId> = (0..KEYS).map(KeyId).collect();
        draws.shuffle(&mut keys);
        for (number, &key) in (0..).zip(&keys) {
            match number {
                100 => world.admin(1, Admin::Join(NodeId(7))),
                900 => world.admin(2, Admin::Replace { old: NodeId(3), new: NodeId(8) }),
                950 => world.admin(0, Admin::Leave(NodeId(5))),
                _ => {}
            }
            world.put([0, 1, 2, 4, 6][draws.below(5) as usize], key, number, Siblings::new());
            world.run_for(Span::from_ms(10));
        }
        world.run_for(Span::from_secs(120));
        assert_eq!(world.replies.len(), KEYS as usize);
        assert_eq!(world.placement_of(0).ring.members(), [0, 1, 2, 4, 6, 7, 8].map(NodeId));
        assert_views_agree(&world);
        world.assert_keys_on_owners(0);
        for (_, op, reply) in std::mem::take(&mut world.replies) {
            let Message::PutReply { version: Some(version), .. } = reply else {
                panic!("write {op:?} has failed: {reply:?}")
            };
            let key = keys[op.number() as usize];
            for owner in world.owners(0, key) {
                let held = world.nodes[owner.index()].versions(key);
                assert!(
                    held.iter().any(|v| v.write() == version.write()),
                    "seed {seed}: node {owner} lacks the write of key {key}"
                );
            }
        }
    }
}

#[test]
fn a_write_that_reaches_only_a_former_owner_survives() {
    let mut world = filled(MembershipSetup::new(8, 1));
    world.admin(0, Admin::Join(NodeId(8)));
    world.run_for(Span::from_secs(20));
    // A coordinator with an old ring writes to a node that no longer owns the key.
    let initial = View::below(world.shared.changes.initial_count());
    let old = world.shared.placement(&initial);
    let new = world.placement_of(0);
    let segment_of = |world: &TestCluster, key| world.shared.keys.segment(key);
    let (key, loser) = (0..KEYS)
        .map(KeyId)
        .find_map(|key| {
            let segment = segment_of(&world, key);
            let loser = old.ring.replicas_of(segment, 3).iter().find(|&&node| !new.ring.holds(node, segment))?;
            Some((key, *loser))
        })
        .expect("some key has moved");
    let held = new.ring.primary(segment_of(&world, key)).0;
    let newer = world.version(999, &world.versions(held, key), Value::Blob(2));
    world.preload(loser.0, key, &newer);
    world.run_for(Span::from_secs(10));
    world.assert_keys_on_owners(0);
    for owner in world.owners(0, key) {
        assert_eq!(world.nodes[owner.index()].versions(key)[0].write(), newer.write());
    }
}
