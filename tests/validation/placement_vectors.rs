//! Checks replica placement against published examples and numbers: worked examples of rings, the routing tests of
//! other stores, Figure 8 of the Dynamo paper, and known results for random tokens.

use std::collections::BTreeMap;

use dynamo_sim::ring::*;
use dynamo_sim_core::kernel::{NodeId, SegmentId};

fn config(nodes: u32, kind: RingKind) -> Config {
    Config {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
        kind,
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Regions,
        by_capacity: true,
        replicas: 3,
        seed: 1,
        initial_members: (0..nodes).map(NodeId).collect(),
    }
}

fn build(config: Config) -> (Layout, Ring) {
    let layout = Layout::new(config);
    let ring = layout.initial_ring(&layout.config().initial_members.clone());
    (layout, ring)
}

/// Builds a ring with tokens given in whole degrees. Node 0 is A.
fn ring_from_degrees(tokens: &[&[u64]], boundary: Boundary) -> (Layout, Ring) {
    let map: BTreeMap<NodeId, Vec<u128>> = tokens
        .iter()
        .enumerate()
        .map(|(node, at)| (NodeId(node as u32), at.iter().map(|&d| position_from_degrees(d, 0)).collect()))
        .collect();
    build(Config { boundary, ..config(tokens.len() as u32, RingKind::Tokens(map)) })
}

/// Returns the first `n` nodes of the preference list at an angle, as letters.
fn list_at((layout, ring): &(Layout, Ring), degrees: u64, n: usize) -> String {
    let list = ring.list(layout.segment_of(position_from_degrees(degrees, 0)));
    list[..n].iter().map(|node| char::from(b'A' + node.0 as u8)).collect()
}

/// Returns the IDs of the first `n` nodes in a segment's preference list.
fn first_replicas(ring: &Ring, segment: u32, n: u32) -> Vec<u32> {
    ring.replicas_of(SegmentId(segment), n).iter().map(|node| node.0).collect()
}

fn owners(list: &[u32]) -> RingKind {
    RingKind::Owners(list.iter().map(|&node| NodeId(node)).collect())
}

fn mean_and_error(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let values: Vec<f64> = values.collect();
    let n = values.len() as f64;
    let mean = values.iter().sum::<f64>() / n;
    let variance = values.iter().map(|x| (x - mean) * (x - mean)).sum::<f64>() / (n - 1.0);
    (mean, (variance / n).sqrt())
}

const EXAMPLE_TOKENS: [&[u64]; 3] = [&[40, 120, 280], &[80, 200, 340], &[20, 160, 320]];

#[test]
fn example_ring_lists_follow_clockwise_rule() {
    let ring = ring_from_degrees(&EXAMPLE_TOKENS, Boundary::AtOrAfter);
    assert_eq!(list_at(&ring, 95, 3), "ACB");
    assert_eq!(list_at(&ring, 145, 3), "CBA");
    assert_eq!(list_at(&ring, 350, 3), "CAB", "350 degrees wraps to the token at 20");
    let shares = shares_primary(&ring.0, &ring.1);
    for (share, arc) in shares.iter().zip([140.0, 100.0, 120.0]) {
        assert!((share - arc / 360.0).abs() < 1e-12, "shares are 140, 100 and 120 of 360: {shares:?}");
    }
}

#[test]
fn key_on_token_follows_boundary_setting() {
    assert_eq!(list_at(&ring_from_degrees(&EXAMPLE_TOKENS, Boundary::AtOrAfter), 120, 3), "ACB");
    assert_eq!(list_at(&ring_from_degrees(&EXAMPLE_TOKENS, Boundary::After), 120, 3), "CBA");
}

#[test]
fn two_tokens_of_one_node_count_as_one_replica() {
    // The token order is B1, C1, B2, A, and the walk skips B2.
    let ring = ring_from_degrees(&[&[200, 300], &[100, 140], &[120]], Boundary::AtOrAfter);
    assert_eq!(list_at(&ring, 90, 3), "BCA");
}

#[test]
fn single_node_owns_whole_ring() {
    for kind in
        [RingKind::RandomTokens { per_node: 1 }, RingKind::RandomTokens { per_node: 8 }, owners(&[0]), RingKind::Modulo]
    {
        let (layout, ring) = build(config(1, kind));
        assert_eq!(shares_any(&layout, &ring, 3), [1.0]);
        for at in [0, 1, u128::MAX / 2, u128::MAX] {
            assert_eq!(ring.list(layout.segment_of(at)), [NodeId(0)]);
        }
    }
}

#[test]
fn matches_voldemort_consistent_routing() {
    let ring = build(config(6, owners(&[3, 1, 0, 2, 5, 2, 4, 0, 5, 4, 1, 3, 5, 1, 0, 4, 3, 2]))).1;
    for (partition, nodes) in [(0, [3, 1, 0]), (14, [0, 4, 3]), (4, [5, 2, 4]), (16, [3, 2, 1])] {
        assert_eq!(first_replicas(&ring, partition, 3), nodes, "list of partition {partition}");
        assert_eq!(first_replicas(&ring, partition, 1), nodes[..1], "first of partition {partition}");
    }
}

#[test]
fn matches_voldemort_zone_routing_with_one_replica_per_zone() {
    // The number of consecutive partitions of each node, and the nodes' zones.
    let runs = [3, 3, 2, 3, 3, 2, 3, 3, 4, 3, 2, 1, 1];
    let zones = [0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 3, 3];
    let list: Vec<u32> = (0..13).flat_map(|node| std::iter::repeat_n(node, runs[node as usize])).collect();
    for n in 1..=4u32 {
        let mut config = config(13, owners(&list));
        config.replicas = n;
        for (node, zone) in zones.iter().enumerate() {
            config.nodes[node] = NodeSpec { capacity: 1.0, rack: *zone, region: *zone };
        }
        let ring = build(config).1;
        // Partitions 0, 11, 22 and 31 belong to nodes 0, 4, 8 and 11.
        assert_eq!(first_replicas(&ring, 0, n), [0, 4, 8, 11][..n as usize]);
    }
}

#[test]
fn preference_lists_and_fallbacks_match_riak_examples() {
    // Riak's partition i ends at i/8 of the circle, so our index is one less.
    let (layout, ring) = build(config(4, owners(&[1, 2, 3, 0, 1, 2, 3, 0])));
    assert_eq!(first_replicas(&ring, layout.segment_of(u128::MAX).0, 4), [0, 1, 2, 3], "a, b, c; d stands in");
    let devices: Vec<u32> = (0..64).map(|i| (i + 1) % 64 % 6).collect();
    let ring = build(config(6, owners(&devices))).1;
    assert_eq!(first_replicas(&ring, 18, 6), [1, 2, 3, 4, 5, 0], "dev2 dev3 dev4, then dev5 dev6 dev1 stand in");
    assert_eq!(first_replicas(&ring, 33, 6), [4, 5, 0, 1, 2, 3], "dev5 dev6 dev1, then dev2 dev3 dev4 stand in");
}

#[test]
fn striped_partitions_have_no_spread_violations() {
    let striped = RingKind::EqualPartitions { by: PartitionCount::Partitions(16), assignment: Assignment::Striped };
    let (layout, ring) = build(config(5, striped));
    assert_eq!(spread_violations(&layout, &ring, 3), 0);
    let counts: Vec<u32> =
        (0..5).map(|n| (0..16).filter(|&s| ring.primary(SegmentId(s)) == NodeId(n)).count() as u32).collect();
    assert_eq!(counts, [4, 3, 3, 3, 3]);
}

#[test]
#[ignore = "slow"]
fn partitioning_strategies_reproduce_dynamo_figure_8() {
    // Load balancing efficiency for 2, 4, …, 1024 tokens or partitions per node, read off the figure (±0.005). Where
    // one curve hides another, the hidden values were recomputed as a mean over many rings.
    let strategy_1 = [0.52, 0.610, 0.692, 0.762, 0.82, 0.87, 0.91, 0.93, 0.95, 0.96];
    let strategy_2 = [0.53, 0.61, 0.70, 0.76, 0.82, 0.85, 0.88, 0.87, 0.85, 0.84];
    let strategy_3 = [0.86, 0.87, 0.90, 0.92, 0.94, 0.96, 0.97, 0.98, 0.98, 0.99];
    for (i, exponent) in (1..=10).enumerate() {
        let per_node = 1 << exponent;
        let rings = (2048 / per_node).clamp(10, 300);
        let curves = [
            (strategy_1[i], RingKind::RandomTokens { per_node }),
            (strategy_2[i], RingKind::RandomTokensOverPartitions { per_node, partitions: 1024 }),
            (
                strategy_3[i],
                RingKind::EqualPartitions { by: PartitionCount::PerNode(per_node), assignment: Assignment::Random },
            ),
        ];
        for (figure, kind) in curves {
            let (got, _) = mean_and_error((0..u64::from(rings)).map(|seed| {
                let (layout, ring) = build(Config { seed, ..config(30, kind.clone()) });
                efficiency(&shares_any(&layout, &ring, 3))
            }));
            assert!((got - figure).abs() < 0.02, "{kind:?}: efficiency {got:.3}, figure {figure}");
        }
    }
}

#[test]
fn one_token_per_node_gives_expected_load_imbalance() {
    let (any, primary): (Vec<f64>, Vec<f64>) = (0..300)
        .map(|seed| {
            let (layout, ring) = build(Config { seed, ..config(30, RingKind::RandomTokens { per_node: 1 }) });
            (efficiency(&shares_any(&layout, &ring, 3)), efficiency(&shares_primary(&layout, &ring)))
        })
        .unzip();
    let ((any, _), (primary, _)) = (mean_and_error(any.into_iter()), mean_and_error(primary.into_iter()));
    assert!((any - 0.455).abs() < 0.02, "any of three: {any}");
    assert!((primary - 0.270).abs() < 0.02, "first only: {primary}");
}

#[test]
fn random_token_ownership_follows_dirichlet_distribution() {
    for (nodes, per_node) in [(10u32, 1u32), (10, 16), (50, 16), (100, 1), (20, 128)] {
        let shares: Vec<Vec<f64>> = (0..200)
            .map(|seed| {
                let (layout, ring) = build(Config { seed, ..config(nodes, RingKind::RandomTokens { per_node }) });
                shares_primary(&layout, &ring)
            })
            .collect();
        let expected = f64::from(nodes - 1) / f64::from(nodes * per_node + 1);
        let (got, error) = mean_and_error(shares.iter().map(|s| cv(s) * cv(s)));
        assert!(
            (got - expected).abs() < 4.5 * error,
            "{nodes} nodes of {per_node}: squared CV {got} ± {error}, not {expected}"
        );
        if per_node == 1 {
            // The longest of n random arcs is H_n / n of the circle.
            let harmonic: f64 = (1..=nodes).map(|k| 1.0 / f64::from(k)).sum();
            let (got, error) = mean_and_error(shares.iter().map(|s| max_over_mean(s)));
            assert!(
                (got - harmonic).abs() < 4.5 * error,
                "{nodes} nodes: max over mean {got} ± {error}, not {harmonic}"
            );
        }
    }
}

/// Returns the layout and the rings before and after a spare joins ten members.
fn join_eleventh_node(kind: RingKind, seed: u64) -> (Layout, Ring, Ring) {
    let mut config = Config { seed, ..config(11, kind) };
    config.initial_members.pop();
    let (layout, ring) = build(config);
    let joined = layout.after_join(&ring, NodeId(10));
    (layout, ring, joined)
}

/// Returns the fraction of all replicas that move to a new node.
fn moved_fraction(layout: &Layout, old: &Ring, new: &Ring, n: u32) -> f64 {
    movement(old, new, n).iter().map(|m| m.gainers.len() as f64 * layout.share_of(m.segment)).sum::<f64>()
        / f64::from(n)
}

#[test]
#[ignore = "slow"]
fn join_moves_one_eleventh_of_replicas_except_with_modulo() {
    for n in [1, 3] {
        let share = |kind: RingKind| {
            mean_and_error((0..40).map(|seed| {
                let (layout, old, new) = join_eleventh_node(kind.clone(), seed);
                moved_fraction(&layout, &old, &new, n)
            }))
        };
        let (tokens, error) = share(RingKind::RandomTokens { per_node: 128 });
        assert!((tokens - 1.0 / 11.0).abs() < 4.5 * error, "tokens move {tokens} ± {error}");
        let equal = RingKind::EqualPartitions { by: PartitionCount::PerNode(32), assignment: Assignment::Random };
        let (partitions, _) = share(equal);
        assert!((partitions - 1.0 / 11.0).abs() < 0.005, "partitions move {partitions}");
        let (modulo, _) = share(RingKind::Modulo);
        assert!(modulo > 0.5, "modulo moves {modulo}");
        if n == 1 {
            assert!((modulo - 10.0 / 11.0).abs() < 1e-9, "of first owners modulo moves S/(S+1): {modulo}");
        }
    }
}

#[test]
fn join_rebuilds_merkle_trees_for_tokens_but_not_partitions() {
    let (layout, old, new) = join_eleventh_node(RingKind::RandomTokens { per_node: 16 }, 1);
    let rebuilt: u32 = (0..11).map(|node| trees_rebuilt(&layout, &old, &new, NodeId(node), 3)).sum();
    // Sixteen new tokens split ranges in two; each part is held by three nodes.
    assert!((80..=96).contains(&rebuilt), "{rebuilt} trees");
    assert_eq!(new.range_ends().len(), 176);
    let (layout, old, new) =
        join_eleventh_node(RingKind::RandomTokensOverPartitions { per_node: 16, partitions: 256 }, 1);
    assert!(!movement(&old, &new, 3).is_empty());
    assert_eq!((0..11).map(|node| trees_rebuilt(&layout, &old, &new, NodeId(node), 3)).sum::<u32>(), 0);
}

#[test]
fn single_token_join_affects_only_neighbours() {
    for seed in 0..50 {
        let (_, old, new) = join_eleventh_node(RingKind::RandomTokens { per_node: 1 }, seed);
        let mut nodes: Vec<NodeId> = movement(&old, &new, 3).iter().flat_map(|m| m.losers.to_vec()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        assert!((1..=3).contains(&nodes.len()), "seed {seed}: {} nodes give up keys", nodes.len());
    }
}

#[test]
fn fewer_racks_than_replicas_violates_spread() {
    let equal = RingKind::EqualPartitions { by: PartitionCount::PerNode(8), assignment: Assignment::Random };
    let ring = |racks: u32, spread: Spread| {
        let mut config = Config { spread, ..config(9, equal.clone()) };
        for (node, spec) in config.nodes.iter_mut().enumerate() {
            spec.rack = node as u32 % racks;
        }
        build(config)
    };
    let violations = |(layout, ring): (Layout, Ring)| spread_violations(&layout, &ring, 3);
    assert_eq!(violations(ring(3, Spread::Racks)), 0);
    assert_eq!(violations(ring(2, Spread::Racks)), 72, "two racks cannot hold three copies apart");
    assert_eq!(violations(ring(1, Spread::Racks)), 0, "one rack means that no racks are told apart");
    let (layout, blind) = ring(3, Spread::Nodes);
    let together = |segment: u32| {
        first_replicas(&blind, segment, 3).iter().all(|node| node % 3 == first_replicas(&blind, segment, 1)[0] % 3)
    };
    assert!((0..layout.segments()).any(together), "without rack awareness some list lies in one rack");
}

#[test]
fn ownership_is_proportional_to_capacity() {
    for kind in [
        RingKind::RandomTokens { per_node: 256 },
        RingKind::RandomTokensOverPartitions { per_node: 256, partitions: 8192 },
        RingKind::EqualPartitions { by: PartitionCount::PerNode(64), assignment: Assignment::Striped },
    ] {
        let mut config = config(6, kind.clone());
        for (spec, capacity) in config.nodes.iter_mut().zip([1.0, 1.0, 2.0, 4.0, 0.0, 2.0]) {
            spec.capacity = capacity;
        }
        let (layout, ring) = build(config.clone());
        assert_eq!(ring.holders().len(), 5, "a node without capacity holds nothing");
        assert!(ring.is_member(NodeId(4)));
        for (share, tenths) in shares_primary(&layout, &ring).iter().zip([1.0, 1.0, 2.0, 4.0, 2.0]) {
            assert!((share - tenths / 10.0).abs() < 0.05, "{kind:?}: {share} is not about {tenths} tenths");
        }
        let (layout, ring) = build(Config { by_capacity: false, ..config });
        assert!(shares_primary(&layout, &ring).iter().all(|share| (share - 0.2).abs() < 0.05));
    }
}

#[test]
fn key_can_be_placed_on_given_primary() {
    for boundary in [Boundary::AtOrAfter, Boundary::After] {
        for kind in [owners(&[2, 0, 1]), RingKind::RandomTokens { per_node: 4 }, RingKind::Modulo] {
            let (layout, ring) = build(Config { boundary, ..config(3, kind) });
            for node in (0..3).map(NodeId) {
                let at = layout.position_owned_by(&ring, node).expect("every node owns a range");
                assert_eq!(ring.primary(layout.segment_of(at)), node);
            }
        }
    }
}
#[test]
fn equal_partitions_move_only_replicas_of_changed_node() {
    for racks in [1, 2, 3, 5, 11] {
        let (mut lists, mut too_much) = (0, 0);
        for seed in 0..20 {
            let equal = RingKind::EqualPartitions { by: PartitionCount::PerNode(32), assignment: Assignment::Random };
            let mut config = Config { seed, ..config(11, equal) };
            for (node, spec) in config.nodes.iter_mut().enumerate() {
                spec.rack = node as u32 % racks;
                spec.region = spec.rack % 2;
            }
            config.initial_members.pop();
            let (layout, old) = build(config);
            let new = layout.after_join(&old, NodeId(10));
            assert!(
                movement(&old, &new, 3).iter().all(|m| m.gainers[..] == [NodeId(10)]),
                "seed {seed}: the new node alone gains"
            );
            let share = shares_any(&layout, &new, 3)[10];
            // With three racks, each holds one replica, and the new node is the fourth in its rack.
            let fair = if racks == 3 { 1.0 / 4.0 } else { 3.0 / 11.0 };
            assert!(
                (share - fair).abs() < 0.02,
                "{racks} racks, seed {seed}: the new node holds its fair share, not {share}"
            );
            let left = layout.after_leave(&new, NodeId(3));
            for m in movement(&new, &left, 3) {
                lists += 1;
                too_much += u32::from(m.losers[..] != [NodeId(3)] || m.gainers.len() > 1);
            }
        }
        // Each remaining node must end up with a fixed number of partitions, so a leave occasionally changes two
        // replicas of a preference list instead of one.
        assert!(
            too_much * 50 < lists,
            "{racks} racks: {too_much} of {lists} lists change by more than the one copy lost"
        );
    }
}
