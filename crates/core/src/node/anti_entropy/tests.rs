//! Tests of anti-entropy exchanges in small clusters.

use super::message::INDEX_BYTES;
use super::ranges::range_segments;
use super::*;
use crate::kernel::dist::Dist;
use crate::kernel::ids::KeyId;
use crate::kernel::math;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::Span;
use crate::node::message::{HEADER_BYTES, Message};
use crate::node::outputs::{Input, Output};
use crate::node::testing::{MessageFault, TestCluster, config};
use crate::protocol::admin::Task;
use crate::protocol::config::{AntiEntropy, Background, Config, Pairs, Storage};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::stats::Stats;
use crate::ring::{self, HashKind, Layout, NodeSpec, RingKind, Spread};
use crate::store::merkle::leaf_index;
use crate::version::{Siblings, Value};

const A: u32 = 0;
const B: u32 = 1;

/// Creates two nodes that replicate both ranges of the ring, and hold equal versions of `keys` keys, all in the first
/// range.
fn synced_pair(config: Config, keys: u32) -> (TestCluster, Vec<KeyId>) {
    let mut cluster = TestCluster::new(config, 2, 2);
    let keys = cluster.add_keys_where(keys, |segment| segment.0 == 0);
    for &key in &keys {
        let version = cluster.version(A, &[], Value::Blob(u64::from(key.0)));
        cluster.preload(A, key, &version);
        cluster.preload(B, key, &version);
    }
    (cluster, keys)
}

/// Gives one node a newer version of a key.
fn update(cluster: &mut TestCluster, node: u32, key: KeyId) {
    let stored = cluster.versions(node, key);
    let version = cluster.version(node, &stored, Value::Blob(7));
    cluster.preload(node, key, &version);
}

fn run_exchange(cluster: &mut TestCluster, from: u32, peer: u32) {
    cluster.deliver(NodeId(from), Input::Run { task: Task::AntiEntropy, with: Some(NodeId(peer)) });
    cluster.run_for(Span::from_secs(1));
}

fn total_stats(cluster: &TestCluster) -> Stats {
    let mut sum = Stats::default();
    for node in &cluster.nodes {
        sum.add(&node.stats);
    }
    sum
}

fn open_exchanges(cluster: &TestCluster) -> usize {
    cluster.nodes.iter().map(|node| node.exchanges_open()).sum()
}

#[test]
fn equal_roots_end_exchange_and_differing_roots_return_child_hashes() {
    for differs in [false, true] {
        let (mut cluster, keys) = synced_pair(config(2), 10);
        if differs {
            update(&mut cluster, B, keys[3]);
        }
        let (mut left, mut right) = (Exchanges::default(), Exchanges::default());
        let mut roots = cluster.outputs(A, |cx| left.run_round(cx, Some(NodeId(B))));
        let Some(Output::Send { op, message: Message::Exchange(roots), .. }) = roots.pop() else { panic!("{roots:?}") };
        let response = cluster.outputs(B, |cx| right.on_message(cx, NodeId(A), op, *roots));
        let [Output::Send { message: Message::Exchange(response), .. }] = &response[..] else { panic!("{response:?}") };
        assert_eq!(matches!(**response, ExchangeMessage::Children { .. }), differs, "{response:?}");
        assert_eq!((left.in_progress(), right.in_progress()), (1, usize::from(differs)));
    }
}

#[test]
fn one_differing_key_compares_two_hashes_per_level() {
    let (mut cluster, keys) = synced_pair(config(2), 500);
    update(&mut cluster, B, keys[123]);
    assert!(!cluster.are_in_sync(A, B));
    run_exchange(&mut cluster, A, B);
    assert!(cluster.are_in_sync(A, B));
    let stats = total_stats(&cluster);
    assert_eq!((stats.exchanges, stats.hashes), (1, 20), "depth 10: two children a level, the root not counted");
    // The node that compares the key lists cannot know which version is newer, so it sends its own and receives the
    // peer's.
    assert!(stats.exchange_keys <= 2 && stats.exchange_wasted == 0);
    assert_eq!(stats.full_scan_bytes, 48 + 500 * 24);
    assert!(stats.exchange_bytes < stats.full_scan_bytes);
    assert_eq!(open_exchanges(&cluster), 0);
}

#[test]
fn equal_trees_exchange_only_roots() {
    let (mut cluster, _) = synced_pair(config(2), 500);
    run_exchange(&mut cluster, A, B);
    let stats = total_stats(&cluster);
    assert_eq!((stats.exchanges, stats.hashes, stats.exchange_keys), (1, 0, 0));
    assert_eq!(cluster.sent, 2, "only Roots and Done are sent");
    assert_eq!(cluster.bytes, 2 * HEADER_BYTES + 2 * (INDEX_BYTES + HASH_BYTES));
    assert_eq!(open_exchanges(&cluster), 0);
}

#[test]
fn exactly_the_differing_paths_are_compared() {
    let depth = 10;
    for differing in [1u32, 2, 10, 100] {
        let (mut hashes, mut runs) = (0, 0);
        for seed in 0..12 {
            let (mut cluster, keys) = synced_pair(config(2), 4_000);
            let mut chosen = keys.clone();
            Stream::new(seed, Purpose::Key, 0).shuffle(&mut chosen);
            chosen.truncate(differing as usize);
            for (i, &key) in chosen.iter().enumerate() {
                update(&mut cluster, i as u32 % 2, key);
            }
            run_exchange(&mut cluster, A, B);
            assert!(cluster.are_in_sync(A, B));
            let leaves: Vec<u32> = chosen
                .iter()
                .map(|&key| leaf_index(cluster.shared.keys.position(key).wrapping_sub(1), 1 << 127, depth))
                .collect();
            let paths: u64 = (0..depth)
                .map(|level| {
                    let mut nodes: Vec<u32> = leaves.iter().map(|leaf| leaf >> (depth - level)).collect();
                    nodes.sort_unstable();
                    nodes.dedup();
                    nodes.len() as u64
                })
                .sum();
            assert_eq!(total_stats(&cluster).hashes, 2 * paths);
            hashes += total_stats(&cluster).hashes;
            runs += 1;
            let before = total_stats(&cluster);
            run_exchange(&mut cluster, B, A);
            assert_eq!(total_stats(&cluster).since(&before).exchange_keys, 0, "nothing is left for a second exchange");
        }
        // The expected number of hashes for d differing keys is 2 Σ 2^i (1 − (1 − 2^−i)^d), summed over the levels i.
        let expected: f64 = (0..depth)
            .map(|level| {
                let width = f64::from(1u32 << level);
                2.0 * width * (1.0 - math::pow(1.0 - 1.0 / width, f64::from(differing)))
            })
            .sum();
        let mean = hashes as f64 / f64::from(runs);
        assert!((mean / expected - 1.0).abs() < 0.05, "{differing}: {mean} hashes, expected {expected}");
    }
}

#[test]
fn siblings_and_tombstones_sync_in_both_directions() {
    for initiator in [A, B] {
        let (mut cluster, keys) = synced_pair(config(2), 100);
        let common = cluster.versions(A, keys[0]);
        let (left, right) = (cluster.version(A, &common, Value::Blob(1)), cluster.version(B, &common, Value::Blob(2)));
        cluster.preload(A, keys[0], &left);
        cluster.preload(B, keys[0], &right);
        let stored = cluster.versions(B, keys[1]);
        let tombstone = cluster.version(B, &stored, Value::Tombstone);
        cluster.preload(B, keys[1], &tombstone);
        let fresh = cluster.add_keys_where(2, |_| true);
        let (only_a, only_b) = (cluster.version(A, &[], Value::Blob(3)), cluster.version(B, &[], Value::Blob(4)));
        cluster.preload(A, fresh[0], &only_a);
        cluster.preload(B, fresh[1], &only_b);
        run_exchange(&mut cluster, initiator, 1 - initiator);
        assert!(cluster.are_in_sync(A, B));
        assert_eq!(cluster.versions(A, keys[0]).len(), 2, "concurrent versions become siblings");
        assert!(matches!(cluster.versions(A, keys[1])[0].value(), Value::Tombstone));
        assert_eq!((cluster.versions(B, fresh[0]).len(), cluster.versions(A, fresh[1]).len()), (1, 1));
        assert_eq!(cluster.versions(A, fresh[1])[0].write(), only_b.write());
        assert_eq!(total_stats(&cluster).exchange_wasted, 0);
        assert!(
            total_stats(&cluster).exchange_useful_bytes > 0
                && total_stats(&cluster).exchange_useful_bytes <= total_stats(&cluster).exchange_bytes
        );
    }
}

#[test]
fn replicas_converge_after_any_lost_or_duplicated_message() {
    let prepare = || {
        let (mut cluster, keys) = synced_pair(config(2), 300);
        for (i, &key) in keys.iter().enumerate().step_by(3) {
            update(&mut cluster, i as u32 % 2, key);
        }
        cluster
    };
    let mut fault_free = prepare();
    run_exchange(&mut fault_free, A, B);
    assert!(fault_free.are_in_sync(A, B));
    let messages = fault_free.sent;
    assert!(messages > 14, "expected one message per level and several batches: {messages}");
    for lost in 0..messages {
        let mut cluster = prepare();
        cluster.faults.insert(lost, MessageFault::Drop);
        run_exchange(&mut cluster, A, B);
        cluster.run_for(Span::from_secs(20));
        assert_eq!(open_exchanges(&cluster), 0, "message {lost} was lost");
        cluster.run_for(Span::from_secs(2));
        run_exchange(&mut cluster, A, B);
        assert!(cluster.are_in_sync(A, B), "message {lost} was lost");
    }
    for duplicated in 0..messages {
        for delay in [Span::ZERO, Span::from_ms(3), Span::from_secs(2)] {
            let mut cluster = prepare();
            cluster.faults.insert(duplicated, MessageFault::Duplicate(delay));
            run_exchange(&mut cluster, A, B);
            assert!(cluster.are_in_sync(A, B), "message {duplicated} was duplicated");
            cluster.run_for(Span::from_secs(20));
            assert_eq!(open_exchanges(&cluster), 0, "message {duplicated} was duplicated");
        }
    }
}

#[test]
fn exchange_tolerates_reordered_messages() {
    for seed in 0..40 {
        let (mut cluster, keys) = synced_pair(config(2), 1_500);
        let mut stream = Stream::new(seed, Purpose::Chaos, 0);
        for &key in &keys {
            if stream.chance(0.7) {
                update(&mut cluster, stream.below(2) as u32, key);
            }
        }
        for message in 0..200 {
            match stream.below(6) {
                0 => drop(cluster.faults.insert(message, MessageFault::Delay(Span::from_ms(stream.below(30))))),
                1 => drop(cluster.faults.insert(message, MessageFault::Duplicate(Span::from_ms(stream.below(30))))),
                _ => {}
            }
        }
        run_exchange(&mut cluster, A, B);
        cluster.run_for(Span::from_secs(20));
        assert!(cluster.are_in_sync(A, B), "seed {seed}");
        assert_eq!(open_exchanges(&cluster), 0, "seed {seed}");
    }
}

#[test]
fn writes_during_an_exchange_are_never_lost() {
    for seed in 0..20 {
        let (mut cluster, keys) = synced_pair(config(2), 400);
        for (i, &key) in keys.iter().enumerate().step_by(2) {
            update(&mut cluster, i as u32 % 2, key);
        }
        cluster.deliver(NodeId(A), Input::Run { task: Task::AntiEntropy, with: Some(NodeId(B)) });
        let mut stream = Stream::new(seed, Purpose::Key, 0);
        let mut written: Vec<(u32, KeyId, crate::version::Version)> = Vec::new();
        for _ in 0..60 {
            cluster.run_for(Span::from_us(400));
            let (node, key) = (stream.below(2) as u32, keys[stream.below(400) as usize]);
            let stored = cluster.versions(node, key);
            let version = cluster.version(node, &stored, Value::Blob(9));
            cluster.preload(node, key, &version);
            written.push((node, key, version));
        }
        cluster.run_for(Span::from_secs(1));
        let scheme = cluster.shared.config.versioning.scheme;
        for (node, key, version) in &written {
            assert!(
                cluster.versions(*node, *key).covers(std::slice::from_ref(version), scheme),
                "seed {seed}: {key} lost {version:?}"
            );
        }
        run_exchange(&mut cluster, B, A);
        assert!(cluster.are_in_sync(A, B), "seed {seed}");
        for (_, key, version) in &written {
            assert!(cluster.versions(A, *key).covers(std::slice::from_ref(version), scheme));
        }
    }
}

#[test]
fn exchange_is_abandoned_after_peer_crash() {
    for crash_ms in 0..30 {
        let (mut cluster, keys) = synced_pair(config(2), 300);
        for &key in keys.iter().step_by(2) {
            update(&mut cluster, B, key);
        }
        cluster.deliver(NodeId(A), Input::Run { task: Task::AntiEntropy, with: Some(NodeId(B)) });
        cluster.run_for(Span::from_us(500 + crash_ms * 1_000));
        cluster.crash(B, DiskFate::Kept);
        cluster.run_for(Span::from_ms(200));
        cluster.restart(B);
        cluster.run_for(Span::from_secs(20));
        assert_eq!(open_exchanges(&cluster), 0, "crash after {crash_ms} ms");
        run_exchange(&mut cluster, B, A);
        assert!(cluster.are_in_sync(A, B), "crash after {crash_ms} ms");
    }
}

#[test]
fn exchange_compares_exactly_the_shared_ranges() {
    let mut cluster = TestCluster::new(config(3), 5, 20);
    let keys = cluster.add_keys(1_000);
    let placement = cluster.shared.placement(&cluster.nodes[0].view().clone());
    let ring = &placement.ring;
    for &key in &keys {
        let version = cluster.version(A, &[], Value::Blob(1));
        let owners = ring.replicas_of(cluster.shared.keys.segment(key), 3).to_vec();
        cluster.preload(owners[0].0, key, &version);
        // A node that is not a replica of the key holds a copy too.
        cluster.preload((0..5).find(|node| !owners.contains(&NodeId(*node))).unwrap(), key, &version);
    }
    let before: Vec<u32> = cluster.nodes.iter().map(|node| node.table().len()).collect();
    run_exchange(&mut cluster, A, B);
    for &key in &keys {
        let owners = ring.replicas_of(cluster.shared.keys.segment(key), 3);
        if owners.contains(&NodeId(A)) && owners.contains(&NodeId(B)) {
            assert!(cluster.versions(A, key).same(&cluster.versions(B, key)), "{key}");
        }
    }
    for (node, before) in cluster.nodes.iter().zip(before).skip(2) {
        assert_eq!(node.table().len(), before);
    }
    for a in 0..5 {
        for b in a + 1..5 {
            run_exchange(&mut cluster, a, b);
        }
    }
    run_exchange(&mut cluster, A, B);
    for &key in &keys {
        for owner in ring.replicas_of(cluster.shared.keys.segment(key), 3) {
            assert_eq!(cluster.versions(owner.0, key).len(), 1, "{key} at {owner}");
        }
    }
}

#[test]
fn random_token_ranges_span_unused_tokens_of_spares() {
    let members: Vec<NodeId> = (0..4).map(NodeId).collect();
    let layout = Layout::new(ring::Config {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; 7],
        kind: RingKind::RandomTokens { per_node: 8 },
        hash: HashKind::Md5,
        boundary: ring::Boundary::After,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: 2,
        seed: 3,
        initial_members: members.clone(),
    });
    let mut cluster = TestCluster::with_layout(config(2), layout, &members);
    let placement = cluster.shared.placement(&cluster.nodes[0].view().clone());
    let mut seen = Vec::new();
    for &range in placement.ring.range_ends() {
        for segment in range_segments(&placement.ring, range) {
            assert_eq!(placement.ring.range_of(segment), range);
            seen.push(segment);
        }
    }
    seen.sort_unstable();
    assert!(seen.iter().map(|s| s.0).eq(0..placement.ring.segments()), "ranges hold every segment once");
    let keys = cluster.add_keys(2_000);
    for &key in &keys {
        let version = cluster.version(A, &[], Value::Blob(1));
        let primary = placement.ring.primary(cluster.shared.keys.segment(key));
        cluster.preload(primary.0, key, &version);
    }
    for a in 0..4 {
        for b in a + 1..4 {
            run_exchange(&mut cluster, a, b);
        }
    }
    for &key in &keys {
        for owner in placement.ring.replicas_of(cluster.shared.keys.segment(key), 2) {
            assert_eq!(cluster.versions(owner.0, key).len(), 1);
        }
    }
}

#[test]
fn random_and_round_robin_rounds_restore_wiped_node() {
    for pairs in [Pairs::Random, Pairs::InTurn] {
        let mut config = config(3);
        config.anti_entropy = Some(AntiEntropy { every: Some(Span::from_secs(10)), pairs, depth: 6, throttle: None });
        let mut cluster = TestCluster::new(config, 6, 24);
        let keys = cluster.add_keys(600);
        let ring = cluster.shared.placement(&cluster.nodes[0].view().clone()).ring.clone();
        for &key in &keys {
            let version = cluster.version(A, &[], Value::Blob(1));
            for owner in ring.replicas_of(cluster.shared.keys.segment(key), 3) {
                cluster.preload(owner.0, key, &version);
            }
        }
        cluster.nodes[2].wipe(&mut cluster.shared);
        cluster.run_for(Span::from_secs(60));
        for &key in &keys {
            for owner in ring.replicas_of(cluster.shared.keys.segment(key), 3) {
                assert_eq!(cluster.versions(owner.0, key).len(), 1, "{pairs:?}: {key} at {owner}");
            }
        }
        let rounds = total_stats(&cluster).exchanges;
        assert!((33..=36).contains(&rounds), "six nodes, six rounds each: {rounds}");
        cluster.run_for(Span::from_secs(9));
        assert_eq!(open_exchanges(&cluster), 0);
    }
}

#[test]
fn unresponsive_peer_is_suspected_and_not_chosen_again() {
    let mut config = config(2);
    config.anti_entropy =
        Some(AntiEntropy { every: Some(Span::from_secs(10)), pairs: Pairs::Random, depth: 6, throttle: None });
    let mut cluster = TestCluster::new(config, 2, 2);
    cluster.add_keys(1);
    cluster.crash(B, DiskFate::Kept);
    cluster.run_for(Span::from_secs(60));
    assert_eq!(cluster.nodes[A as usize].stats.exchanges, 1, "the peer is suspected after the first timeout");
    assert!(
        cluster
            .node_events
            .iter()
            .any(|(_, _, node_event)| matches!(node_event, NodeEvent::Suspected { peer: NodeId(B) }))
    );
}

#[test]
fn throttle_limits_transfer_rate() {
    let mut config = config(2);
    config.anti_entropy = Some(AntiEntropy { every: None, pairs: Pairs::Random, depth: 10, throttle: Some(10_000.0) });
    let mut cluster = TestCluster::new(config, 2, 2);
    for key in cluster.add_keys(1_000) {
        let version = cluster.version(A, &[], Value::Blob(1));
        cluster.preload(A, key, &version);
    }
    cluster.deliver(NodeId(A), Input::Run { task: Task::AntiEntropy, with: Some(NodeId(B)) });
    // 1 000 keys of 140 bytes at 10 kB/s take 14 s.
    cluster.run_for(Span::from_secs(7));
    let keys_at_half_time = cluster.nodes[B as usize].table().len();
    assert!((450..=580).contains(&keys_at_half_time), "{keys_at_half_time} of 1000 keys at half time");
    cluster.run_for(Span::from_secs(8));
    assert!(cluster.are_in_sync(A, B));
}

#[test]
fn exchange_costs_one_read_and_one_write_per_key() {
    let run = |background| {
        let mut config = config(2);
        config.storage =
            Storage { read: Dist::Constant(1_000_000), write: Dist::Constant(2_000_000), background, ..config.storage };
        let mut cluster = TestCluster::new(config, 2, 2);
        for key in cluster.add_keys(640) {
            let version = cluster.version(A, &[], Value::Blob(1));
            cluster.preload(A, key, &version);
        }
        cluster.deliver(NodeId(A), Input::Run { task: Task::AntiEntropy, with: Some(NodeId(B)) });
        cluster.run_for(Span::from_ms(640 * 2));
        assert!(!cluster.are_in_sync(A, B), "B alone has 640 writes of 2 ms to do");
        cluster.run_for(Span::from_ms(640 + 100));
        assert!(cluster.are_in_sync(A, B));
        assert_eq!(total_stats(&cluster).exchange_keys, 640, "no key is sent twice");
        [A, B].map(|node| cluster.nodes[node as usize].stats.background_done)
    };
    let [reads, writes] = run(Background::Unlimited);
    // One storage read fetches up to 64 keys of the leaves with their hashes.
    assert!((640..=660).contains(&reads) && (640..=660).contains(&writes), "{reads}, {writes}");
    assert_eq!(run(Background::Slices { count: 1 }), [reads, writes]);
}

#[test]
fn exercise_h1_recovered_owner_receives_missed_write() {
    let mut cluster = TestCluster::new(config(3), 5, 5);
    let key = cluster.add_keys(1)[0];
    let ring = cluster.shared.placement(&cluster.nodes[0].view().clone()).ring.clone();
    let list = ring.list(cluster.shared.keys.segment(key)).to_vec();
    let first = cluster.version(list[0].0, &[], Value::Blob(0));
    for owner in &list[..3] {
        cluster.preload(owner.0, key, &first);
    }
    cluster.crash(list[0].0, DiskFate::Kept);
    cluster.put(list[1].0, key, 1, Siblings::one(first));
    cluster.run_for(Span::from_ms(300));
    cluster.restart(list[0].0);
    cluster.run_until(SimTime::ZERO + Span::from_ms(600));
    assert!(matches!(cluster.versions(list[0].0, key)[0].value(), Value::Blob(0)));
    cluster.deliver(list[0], Input::Run { task: Task::AntiEntropy, with: Some(list[1]) });
    cluster.run_until(SimTime::ZERO + Span::from_ms(700));
    assert!(matches!(cluster.versions(list[0].0, key)[0].value(), Value::Blob(1)));
    assert_eq!(total_stats(&cluster).hashes, 20);
}
