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

fn preloaded_cluster(setup: MembershipSetup) -> TestCluster {
    let mut cluster = setup.build();
    cluster.preload_keys(KEYS);
    cluster.min_replicas = 3;
    cluster.run_for(Span::from_ms(1_500));
    cluster
}

/// Returns the number of key copies that a membership change had to move.
fn copies_to_move(cluster: &TestCluster, change: u32) -> u64 {
    cluster.shared.rings.transition_size(change).expect("the transition has been computed").copies
}

fn assert_views_agree(cluster: &TestCluster) {
    for node in cluster.nodes.iter().filter(|node| !cluster.down[node.id().index()]) {
        assert_eq!(node.view(), cluster.nodes[0].view(), "node {} has a different view", node.id());
    }
}

#[test]
fn receiver_confirms_offer_and_is_ready_after_last_batch() {
    let mut cluster = MembershipSetup::new(1, 1).build();
    let key = cluster.add_keys(1)[0];
    let segment = cluster.shared.keys.segment(key);
    let change = cluster.shared.changes.announce(SimTime::ZERO, ChangeKind::Join(NodeId(1)), false);
    cluster.nodes[1].set_view(View::below(change + 1));
    let placement = cluster.placement_of(1);
    let to = placement.step.as_ref().expect("a node joins").to;
    let mut transfers = Transfers::default();
    let from = NodeId(0);
    let mut deliver = |message| cluster.outputs(1, |cx| transfers.on_message(cx, from, OpId(7), message));
    assert!(
        deliver(TransferMessage::Offer { to, segments: vec![(segment, false)] }).is_empty(),
        "an offer for an unknown change is ignored"
    );
    cluster.with_context(1, |cx| {
        transfers.check_ring(cx, &placement);
        transfers.check_step(cx, &placement);
    });
    let mut deliver = |message| match &cluster.outputs(1, |cx| transfers.on_message(cx, from, OpId(7), message))[..] {
        [Output::Send { message: Message::Transfer(response), .. }] => (**response).clone(),
        other => panic!("expected one response, got {other:?}"),
    };
    let confirmed = deliver(TransferMessage::Offer { to, segments: vec![(segment, false)] });
    assert!(matches!(confirmed, TransferMessage::Confirm { segments, .. } if segments == [segment]));
    let stored = deliver(TransferMessage::Batch { to, stream: 3, index: 0, keys: Vec::new(), done: vec![segment] });
    assert!(matches!(stored, TransferMessage::Ack { stream: 3, index: 0 }));
    assert_eq!(transfers.ready.expect("all segments have arrived").to, to);
}

#[test]
fn join_moves_only_required_keys_and_keeps_replica_count() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(10, 1));
    cluster.admin(1, Admin::Join(NodeId(10)));
    cluster.run_for(Span::from_secs(20));
    let change = cluster.shared.changes.initial_count();
    assert!(cluster.placement_of(0).is_in_force(change));
    cluster.assert_keys_on_owners(0);
    assert!(copies_to_move(&cluster, change) > 400, "about one copy of eleven moves");
    assert_eq!(cluster.total(|stats| stats.moved_keys), copies_to_move(&cluster, change));
    assert_eq!(cluster.total(|stats| stats.duplicate_keys), 0);
    assert_eq!(
        cluster.total(|stats| stats.scanned_keys),
        copies_to_move(&cluster, change),
        "partitions are sent as they are"
    );
    let seen = cluster
        .node_events
        .iter()
        .filter(|(_, _, node_event)| matches!(node_event, NodeEvent::ChangeInPlace { change: c } if *c == change));
    assert_eq!(seen.count(), 11, "each node sees the change come into force once");
    assert!(cluster.placement_of(0).pending.is_empty());
}

#[test]
fn leaving_node_hands_over_all_keys() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(8, 0));
    cluster.admin(1, Admin::Leave(NodeId(5)));
    cluster.run_for(Span::from_secs(30));
    let change = cluster.shared.changes.initial_count();
    assert!(!cluster.placement_of(0).ring.is_member(NodeId(5)));
    cluster.assert_keys_on_owners(0);
    assert!(cluster.nodes[5].table().is_empty());
    assert_eq!(cluster.total(|stats| stats.moved_keys), copies_to_move(&cluster, change));
}

#[test]
fn replacement_receives_exactly_old_nodes_keys() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(8, 1));
    let old_keys = cluster.nodes[5].table().keys_sorted();
    cluster.admin(5, Admin::Replace { old: NodeId(5), new: NodeId(8) });
    cluster.run_for(Span::from_secs(20));
    assert_eq!(cluster.nodes[8].table().keys_sorted(), old_keys);
    assert_eq!(cluster.total(|stats| stats.moved_keys), old_keys.len() as u64);
    cluster.assert_keys_on_owners(0);
}

#[test]
fn token_ring_sources_scan_all_keys() {
    let setup = MembershipSetup { kind: RingKind::RandomTokens { per_node: 8 }, ..MembershipSetup::new(6, 1) };
    let mut cluster = preloaded_cluster(setup);
    cluster.admin(0, Admin::Join(NodeId(6)));
    cluster.run_for(Span::from_secs(20));
    cluster.assert_keys_on_owners(0);
    let moved = cluster.total(|stats| stats.moved_keys);
    assert_eq!(moved, copies_to_move(&cluster, cluster.shared.changes.initial_count()));
    assert!(cluster.total(|stats| stats.scanned_keys) > 2 * moved);
    assert!(cluster.total(|stats| stats.trees_rebuilt) > 0);
}

#[test]
fn unconfirmed_transfer_sends_duplicates() {
    let setup = MembershipSetup {
        transfer: Transfer { confirm: false, batch: 2_000, throttle: None, ..TRANSFER },
        ..MembershipSetup::new(8, 1)
    };
    let mut cluster = preloaded_cluster(setup);
    cluster.admin(0, Admin::Join(NodeId(8)));
    cluster.run_for(Span::from_secs(20));
    cluster.assert_keys_on_owners(0);
    let expected = copies_to_move(&cluster, cluster.shared.changes.initial_count());
    assert!(cluster.total(|stats| stats.duplicate_keys) > expected / 2);
    assert_eq!(cluster.total(|stats| stats.moved_keys - stats.duplicate_keys), expected);
}

#[test]
fn throttle_slows_transfer() {
    let setup = MembershipSetup {
        transfer: Transfer { confirm: true, batch: 2_000, throttle: Some(1_000.0), ..TRANSFER },
        ..MembershipSetup::new(8, 1)
    };
    let mut cluster = preloaded_cluster(setup);
    cluster.admin(0, Admin::Join(NodeId(8)));
    cluster.run_for(Span::from_secs(4));
    let (early, expected) =
        (cluster.total(|stats| stats.moved_keys), copies_to_move(&cluster, cluster.shared.changes.initial_count()));
    assert!(early > 0 && early < expected * 3 / 4, "{early} of {expected} have moved");
    cluster.run_for(Span::from_secs(120));
    cluster.assert_keys_on_owners(0);
    assert_eq!(cluster.total(|stats| stats.duplicate_keys), 0);
}

/// Each node has one storage worker and no other load, so a receiver needs the time of one write for each copy.
#[test]
fn transfer_time_follows_write_time_without_duplicates() {
    for (seed, service_ms) in [(1, 2), (2, 5), (3, 20)] {
        for admin in [Admin::Join(NodeId(6)), Admin::Replace { old: NodeId(5), new: NodeId(6) }] {
            let transfer = Transfer { confirm: seed != 3, batch: 1_000_000, throttle: None, ..TRANSFER };
            let setup = MembershipSetup {
                seed,
                transfer,
                service_time_ns: service_ms * 1_000_000,
                ..MembershipSetup::new(6, 1)
            };
            let mut cluster = preloaded_cluster(setup);
            let change = cluster.shared.changes.initial_count();
            let began_at = cluster.now;
            cluster.admin(0, admin);
            while !cluster.placement_of(0).is_in_force(change) {
                cluster.run_for(Span::from_ms(100));
                assert!(cluster.now.since(began_at) < Span::from_secs(120), "seed {seed}: {admin:?} does not end");
            }
            let elapsed = cluster.now.since(began_at);
            let max_moved = cluster.nodes.iter().map(|node| node.stats.moved_keys).max().expect("there are nodes");
            let writes = Span::from_ms(max_moved * service_ms);
            let label = format!("seed {seed}, {admin:?}: {max_moved} writes in {elapsed:?}");
            assert!(elapsed >= writes, "{label}");
            // The bound allows for the reads at the sources, and for a few seconds in which nodes learn of the change.
            assert!(elapsed <= Span(2 * writes.0) + Span::from_secs(8), "{label}");
            cluster.run_for(Span::from_secs(20));
            cluster.assert_keys_on_owners(0);
            if seed != 3 {
                assert_eq!(cluster.total(|stats| stats.moved_keys), copies_to_move(&cluster, change), "{label}");
            }
        }
    }
}

#[test]
fn source_crashing_mid_transfer_is_replaced() {
    let setup = MembershipSetup {
        transfer: Transfer { confirm: true, batch: 2_000, throttle: Some(4_000.0), ..TRANSFER },
        ..MembershipSetup::new(6, 1)
    };
    let mut cluster = preloaded_cluster(setup);
    cluster.admin(0, Admin::Join(NodeId(6)));
    cluster.run_for(Span::from_secs(3));
    assert!(
        !cluster.placement_of(0).is_in_force(6) && cluster.total(|stats| stats.moved_keys) > 0,
        "the transfer is in progress"
    );
    let step = cluster.placement_of(0).step.clone().expect("the join is pending");
    let is_source = |node: &NodeId| {
        cluster.nodes[6]
            .machines
            .transfers
            .receiver
            .incoming
            .values()
            .any(|incoming| !incoming.has_arrived && incoming.source == Some(*node))
    };
    let source = step.losers.iter().copied().find(|node| is_source(node) && !step.gainers.contains(node) && node.0 > 0);
    let source = source.expect("a source that gains nothing itself").0;
    cluster.crash(source, DiskFate::Kept);
    cluster.run_for(Span::from_secs(60));
    assert!(cluster.placement_of(0).is_in_force(6));
    cluster.restart(source);
    cluster.run_for(Span::from_secs(70));
    assert_views_agree(&cluster);
    cluster.assert_keys_on_owners(0);
}

#[test]
fn receiver_crashing_mid_transfer_starts_over() {
    for (fate, confirm) in [(DiskFate::Kept, true), (DiskFate::Lost, true), (DiskFate::Lost, false)] {
        let setup = MembershipSetup {
            transfer: Transfer { confirm, batch: 2_000, throttle: Some(4_000.0), ..TRANSFER },
            ..MembershipSetup::new(6, 1)
        };
        let mut cluster = preloaded_cluster(setup);
        cluster.admin(0, Admin::Join(NodeId(6)));
        cluster.run_for(Span::from_secs(3));
        assert!(
            !cluster.placement_of(0).is_in_force(6) && cluster.total(|stats| stats.moved_keys) > 0,
            "the transfer is in progress"
        );
        cluster.crash(6, fate);
        cluster.run_for(Span::from_secs(5));
        cluster.restart(6);
        cluster.run_for(Span::from_secs(120));
        assert!(cluster.placement_of(0).is_in_force(6));
        assert_views_agree(&cluster);
        cluster.assert_keys_on_owners(0);
    }
}

#[test]
fn crashed_leavers_ranges_stream_from_other_owners() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(7, 0));
    cluster.min_replicas = 0;
    cluster.crash(4, DiskFate::Lost);
    cluster.admin(1, Admin::Leave(NodeId(4)));
    cluster.run_for(Span::from_secs(40));
    assert!(!cluster.placement_of(0).ring.is_member(NodeId(4)));
    cluster.assert_keys_on_owners(0);
}

#[test]
fn concurrent_changes_converge_to_same_ring() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(8, 3));
    cluster.admin(1, Admin::Join(NodeId(8)));
    cluster.admin(2, Admin::Join(NodeId(9)));
    cluster.admin(3, Admin::Leave(NodeId(7)));
    cluster.run_for(Span::from_ms(300));
    cluster.admin(4, Admin::Join(NodeId(10)));
    cluster.run_for(Span::from_secs(90));
    assert_views_agree(&cluster);
    let placement = cluster.placement_of(0);
    assert!(placement.pending.is_empty());
    assert_eq!(placement.ring.members(), [0, 1, 2, 3, 4, 5, 6, 8, 9, 10].map(NodeId));
    cluster.assert_keys_on_owners(0);
}

#[test]
fn transfer_completes_despite_message_loss() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(6, 2));
    let mut rng = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Loss, 0);
    cluster.should_drop = Box::new(move |message| matches!(message, Message::Transfer(_)) && rng.chance(0.3));
    cluster.admin(1, Admin::Join(NodeId(6)));
    cluster.run_for(Span::from_secs(5));
    cluster.admin(2, Admin::Replace { old: NodeId(3), new: NodeId(7) });
    cluster.run_for(Span::from_secs(600));
    assert_views_agree(&cluster);
    assert!(cluster.placement_of(0).pending.is_empty());
    cluster.assert_keys_on_owners(0);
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
        let mut cluster = preloaded_cluster(MembershipSetup {
            kind,
            transfer,
            seed,
            service_time_ns: 100_000,
            ..MembershipSetup::new(7, 2)
        });
        let mut rng = crate::kernel::rng::Stream::new(seed, crate::kernel::rng::Purpose::Key, 0);
        let mut keys: Vec<KeyId> = (0..KEYS).map(KeyId).collect();
        rng.shuffle(&mut keys);
        for (number, &key) in (0..).zip(&keys) {
            match number {
                100 => cluster.admin(1, Admin::Join(NodeId(7))),
                900 => cluster.admin(2, Admin::Replace { old: NodeId(3), new: NodeId(8) }),
                950 => cluster.admin(0, Admin::Leave(NodeId(5))),
                _ => {}
            }
            cluster.put([0, 1, 2, 4, 6][rng.below(5) as usize], key, number, Siblings::new());
            cluster.run_for(Span::from_ms(10));
        }
        cluster.run_for(Span::from_secs(120));
        assert_eq!(cluster.replies.len(), KEYS as usize);
        assert_eq!(cluster.placement_of(0).ring.members(), [0, 1, 2, 4, 6, 7, 8].map(NodeId));
        assert_views_agree(&cluster);
        cluster.assert_keys_on_owners(0);
        for (_, op, reply) in std::mem::take(&mut cluster.replies) {
            let Message::PutReply { version: Some(version), .. } = reply else {
                panic!("write {op:?} has failed: {reply:?}")
            };
            let key = keys[op.number() as usize];
            for owner in cluster.owners(0, key) {
                let versions = cluster.nodes[owner.index()].versions(key);
                assert!(
                    versions.iter().any(|v| v.write() == version.write()),
                    "seed {seed}: node {owner} lacks the write of key {key}"
                );
            }
        }
    }
}

#[test]
fn write_to_former_owner_reaches_new_owners() {
    let mut cluster = preloaded_cluster(MembershipSetup::new(8, 1));
    cluster.admin(0, Admin::Join(NodeId(8)));
    cluster.run_for(Span::from_secs(20));
    // A coordinator with an old ring writes to a node that no longer owns the key.
    let initial = View::below(cluster.shared.changes.initial_count());
    let old = cluster.shared.placement(&initial);
    let new = cluster.placement_of(0);
    let segment_of = |cluster: &TestCluster, key| cluster.shared.keys.segment(key);
    let (key, loser) = (0..KEYS)
        .map(KeyId)
        .find_map(|key| {
            let segment = segment_of(&cluster, key);
            let loser = old.ring.replicas_of(segment, 3).iter().find(|&&node| !new.ring.holds(node, segment))?;
            Some((key, *loser))
        })
        .expect("some key has moved");
    let primary = new.ring.primary(segment_of(&cluster, key)).0;
    let newer = cluster.version(999, &cluster.versions(primary, key), Value::Blob(2));
    cluster.preload(loser.0, key, &newer);
    cluster.run_for(Span::from_secs(10));
    cluster.assert_keys_on_owners(0);
    for owner in cluster.owners(0, key) {
        assert_eq!(cluster.nodes[owner.index()].versions(key)[0].write(), newer.write());
    }
}
