//! Example scenarios for §4.2 to §4.9 of DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store" (2007).
//!
//! Each test states a rule of the paper and demonstrates it on a few nodes. Expected values come from the paper or from
//! arithmetic. Unless a test overrides it, (N, R, W) is the paper's (3, 2, 2). Repair mechanisms that would hide the
//! effect are off. `docs/reference/script.md` describes the script steps.

use dynamo_sim::ring::{Boundary, Config, HashKind, Layout, NodeSpec, Ring, RingKind, Spread, position_from_degrees};
use dynamo_sim::{NodeId, Scenario, Status};

use crate::common::OverrideList;

/// §4.2, partitioning. A key belongs to the first node clockwise from the key's position, so a departing node affects
/// only its successor. With several tokens ("virtual nodes"), a node's keys are spread over several successors.
#[test]
fn section_4_2_a_key_belongs_to_the_next_node_clockwise() {
    let keys = [30, 90, 150, 210, 270, 330];

    // The key at 330° wraps around to A. Without C, A takes both of C's keys, and no other key moves.
    assert_eq!(DegreeRing::new(&[&[0], &[120], &[240]]).first_owners(&keys), "BBCCAA");
    assert_eq!(DegreeRing::new(&[&[0], &[120]]).first_owners(&keys), "BBAAAA");

    // With two tokens for each node, A and B take one of C's keys each.
    assert_eq!(DegreeRing::new(&[&[0, 180], &[60, 300], &[120, 240]]).first_owners(&keys), "BCACBA");
    assert_eq!(DegreeRing::new(&[&[0, 180], &[60, 300]]).first_owners(&keys), "BAABBA");
}

/// §4.3, replication, with the ring of Figure 2. A key is stored on its first owner and the next N − 1 nodes. The
/// preference list continues beyond N to allow for failures, and names each physical node once.
#[test]
fn section_4_3_a_key_is_replicated_on_n_distinct_successors() {
    let figure_2 = DegreeRing::new(&[&[10], &[60], &[110], &[160], &[210], &[260], &[310]]);
    assert_eq!(figure_2.preference_list(30, 3), "BCD", "a key in (A, B) is stored on B, C and D");
    assert_eq!(figure_2.preference_list(10, 4), "ABCD", "D is next in line for the keys of A");

    let ranges = [60, 110, 160].map(|end| figure_2.layout.segment_of(position_from_degrees(end, 0)));
    assert_eq!(figure_2.ring.held(NodeId(3)), ranges, "D stores (A, B], (B, C] and (C, D]");

    let virtual_nodes = DegreeRing::new(&[&[200], &[100, 140], &[120]]);
    assert_eq!(virtual_nodes.preference_list(90, 3), "BCA", "the second token of B is skipped");
}

/// §4.4, versioning, with the clocks of Figure 3. A version replaces the versions that its vector clock descends from.
/// Concurrent versions are all kept and returned, until a client writes with a context that covers them.
#[test]
fn section_4_4_concurrent_versions_survive_until_a_client_reconciles_them() {
    let scenario = r#"{
      "version": 1,
      "cluster": { "nodes": ["Sx", "Sy", "Sz"] },
      "keys": { "K": { "first": "Sx" } },
      "script": [
        { "name": "D1", "at": "1s", "client": "ann",
          "put": { "key": "K", "value": "d1", "via": "Sx", "context": "none" },
          "expect": { "context": { "Sx": 1 } } },
        { "name": "D2", "at": "2s", "client": "ann",
          "put": { "key": "K", "value": "d2", "via": "Sx", "context": "D1" },
          "expect": { "context": { "Sx": 2 } } },
        { "name": "D3", "at": "3s", "client": "ann",
          "put": { "key": "K", "value": "d3", "via": "Sy", "context": "D2" },
          "expect": { "context": { "Sx": 2, "Sy": 1 } } },
        { "name": "D4", "at": "4s", "client": "ben",
          "put": { "key": "K", "value": "d4", "via": "Sz", "context": "D2" },
          "expect": { "context": { "Sx": 2, "Sz": 1 } } },
        { "name": "conflict", "at": "5s", "client": "ann", "get": { "key": "K" },
          "expect": { "values": ["d3", "d4"], "context": { "Sx": 2, "Sy": 1, "Sz": 1 } } },
        { "name": "D5", "at": "6s", "client": "ann",
          "put": { "key": "K", "value": "d5", "via": "Sx", "context": "conflict" },
          "expect": { "context": { "Sx": 3, "Sy": 1, "Sz": 1 } } },
        { "name": "end", "at": "7s", "client": "ben", "get": { "key": "K" }, "expect": { "values": ["d5"] } }
      ]
    }"#;
    assert_passes(scenario, &[]);

    // Control: a writer who has not seen D4 does not replace D4.
    let unaware_of_d4 = [
        ("script.D5.put.context", "D3"),
        ("script.D5.expect.context", r#"{ "Sx": 3, "Sy": 1 }"#),
        ("script.end.expect.values", r#"["d4", "d5"]"#),
    ];
    assert_passes(scenario, &unaware_of_d4);
}

/// §4.5, get and put. A node outside the top N of the preference list forwards a write to the first of them. The
/// coordinator waits for W replicas on a write and for R on a read, so with R + W > N the two sets share a replica.
#[test]
fn section_4_5_a_read_quorum_overlaps_a_write_quorum() {
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] },
        "coordination": { "write_coordinator": "first" }, "hints": "off", "read_repair": "off", "anti_entropy": "off"
      },
      "network": { "within_region": "1ms" },
      "keys": { "K": { "first": "A", "value": "old" } },
      "script": [
        { "name": "write", "at": "0ms", "client": "ann",
          "put": { "key": "K", "value": "new", "via": "D", "legs": { "write_request": { "C": "60ms" } } },
          "expect": { "outcome": "ok", "coordinator": "A" } },
        { "name": "C-lags", "after": "write", "inspect": { "key": "K" },
          "expect": { "holders": { "A": ["new"], "B": ["new"], "C": ["old"] } } },
        { "name": "read", "at": "20ms", "client": "ben", "get": { "key": "K", "via": "C" },
          "expect": { "values": ["new"] } }
      ]
    }"#;
    assert_passes(scenario, &[]);

    // Control: with R = 1, R + W = N, and C answers from its own stale copy.
    assert_passes(scenario, &[("cluster.replication.r", "1"), ("script.read.expect.values", r#"["old"]"#)]);
}

/// §4.6, hinted handoff. A write goes to the first N healthy nodes (a sloppy quorum). While A is down, D takes A's copy
/// with a hint that names A. When A is back, D delivers the copy and deletes its own.
#[test]
fn section_4_6_a_stand_in_keeps_a_write_until_its_owner_returns() {
    // W = 3, so the write succeeds only if D's acknowledgement counts.
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "detector": "perfect",
        "hints": { "scan_every": "1s" }, "read_repair": "off", "anti_entropy": "off"
      },
      "keys": { "K": { "first": "A", "value": "old" } },
      "script": [
        { "name": "outage", "at": "0s", "for": "3s", "crash": { "nodes": "A" } },
        { "name": "write", "at": "1s", "client": "ann", "put": { "key": "K", "value": "new", "via": "B", "w": 3 },
          "expect": { "outcome": "ok" } },
        { "name": "A-down", "at": "2s", "inspect": { "key": "K" },
          "expect": { "holders": { "A": ["old"] }, "hints": { "D": ["A"] } } },
        { "name": "A-back", "at": "6s", "inspect": { "key": "K" },
          "expect": { "holders": { "A": ["new"], "D": [] }, "hints": {} } }
      ]
    }"#;
    assert_passes(scenario, &[]);

    // Control: a strict quorum has only B and C, so the write fails.
    let strict = [
        ("cluster.replication.quorum", "strict"),
        ("script.write.expect.outcome", "too_few_replicas"),
        ("script.A-down.expect.hints", "{}"),
        ("script.A-back.expect.holders.A", r#"["old"]"#),
    ];
    assert_passes(scenario, &strict);
}

/// §4.7, replica synchronization. Two replicas compare the roots of their Merkle trees and descend only where hashes
/// differ, so they transfer only the keys that are out of sync.
#[test]
fn section_4_7_merkle_trees_find_the_one_key_that_differs() {
    // The path to one of 2^10 leaves costs two hashes on each of the ten levels below the root.
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B"], "ring": { "owners": ["A", "B"] }, "replication": { "n": 2, "r": 1, "w": 1 },
        "hints": "off", "read_repair": "off", "anti_entropy": { "every": "never", "depth": 10 }
      },
      "keys": { "K": { "at": "10deg", "value": "old" }, "in-sync": { "at": "100deg", "value": "old" } },
      "script": [
        { "name": "write", "at": "1s", "client": "ann",
          "put": { "key": "K", "value": "new", "via": "A", "reaches": ["A"] } },
        { "name": "sync", "at": "2s", "run": { "task": "anti_entropy", "node": "A", "with": "B" } },
        { "name": "end", "at": "3s", "inspect": { "key": "K" }, "expect": { "holders": { "B": ["new"] } } }
      ],
      "expect": [{ "metric": "anti_entropy.hashes", "equals": 20 }, { "metric": "anti_entropy.keys", "equals": 1 }]
    }"#;
    assert_passes(scenario, &[]);

    // Control: if the write reaches both replicas, the roots are equal and nothing more is sent.
    assert_passes(
        scenario,
        &[("script.write.put.reaches", "null"), ("expect.0.equals", "0"), ("expect.1.equals", "0")],
    );

    // Control: without the exchange, B stays stale.
    assert_passes(
        scenario,
        &[("script.sync", "null"), ("script.end.expect.holders.B", r#"["old"]"#), ("expect", "[]")],
    );
}

/// §4.8.1, membership. An administrator announces a join at one node. Every second each node reconciles its membership
/// history with a random peer, so all nodes eventually learn of the change.
#[test]
fn section_4_8_gossip_spreads_a_membership_change() {
    // D owns no range, so no transfer of keys notifies D of the join.
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B", "C", { "name": "D", "capacity": 0 }, { "name": "X", "member": false }],
        "membership": { "gossip_every": "1s" }, "anti_entropy": "off"
      },
      "script": [
        { "name": "join", "at": "0s", "join": { "node": "X", "via": "A" } },
        { "name": "view-of-A", "at": "1ms", "inspect": { "node": "A" },
          "expect": { "members": ["A", "B", "C", "D", "X"] } },
        { "name": "view-of-D", "at": "10s", "inspect": { "node": "D" },
          "expect": { "members": ["A", "B", "C", "D", "X"] } }
      ]
    }"#;
    assert_passes(scenario, &[]);

    // Control: without gossip, D keeps its old view.
    let no_gossip =
        [("cluster.membership.gossip_every", "never"), ("script.view-of-D.expect.members", r#"["A", "B", "C", "D"]"#)];
    assert_passes(scenario, &no_gossip);
}

/// §4.8.3, failure detection. A node suspects a peer that does not answer the node's own messages, and retries the peer
/// periodically. The suspicion is local, and the peer stays a member of the ring.
#[test]
fn section_4_8_failure_detection_is_local() {
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B", "C"], "anti_entropy": "off",
        "detector": { "local": { "failures": 1, "retry_every": "1s" } }
      },
      "keys": { "K": { "first": "A", "value": "old" } },
      "script": [
        { "name": "outage", "at": "0s", "for": "6s", "crash": { "nodes": "C" } },
        { "name": "read", "at": "1s", "client": "ann", "get": { "key": "K", "via": "A" } },
        { "name": "A-has-asked", "at": "5s", "inspect": { "node": "A" },
          "expect": { "suspects": ["C"], "members": ["A", "B", "C"] } },
        { "name": "B-has-not", "at": "5s", "inspect": { "node": "B" }, "expect": { "suspects": [] } },
        { "name": "C-back", "at": "10s", "inspect": { "node": "A" }, "expect": { "suspects": [] } }
      ]
    }"#;
    assert_passes(scenario, &[]);

    // Control: without a client's request, A does not notice the outage.
    assert_passes(scenario, &[("script.read", "null"), ("script.A-has-asked.expect.suspects", "[]")]);
}

/// §4.9, adding a node. X joins the ring of Figure 2 between A and B, and becomes a replica of (F, G], (G, A] and
/// (A, X]. B, C and D each give up one of these ranges. No other range moves.
#[test]
fn section_4_9_a_new_node_takes_one_range_from_each_of_n_successors() {
    let scenario = r#"{
      "version": 2,
      "cluster": {
        "nodes": ["A", "B", "C", "D", "E", "F", "G", { "name": "X", "member": false }],
        "ring": { "tokens": {
          "A": ["10deg"], "X": ["35deg"], "B": ["60deg"], "C": ["110deg"],
          "D": ["160deg"], "E": ["210deg"], "F": ["260deg"], "G": ["310deg"]
        } },
        "anti_entropy": "off"
      },
      "keys": {
        "in-FG": { "at": "290deg", "value": "v" }, "in-GA": { "at": "340deg", "value": "v" },
        "in-AX": { "at": "20deg", "value": "v" }, "in-XB": { "at": "50deg", "value": "v" }
      },
      "script": [
        { "name": "join", "at": "1s", "join": { "node": "X", "via": "A" } },
        { "name": "from-B", "at": "60s", "inspect": { "key": "in-FG" },
          "expect": { "list": ["G", "A", "X"], "holders": { "X": ["v"], "B": [] } } },
        { "name": "from-C", "at": "60s", "inspect": { "key": "in-GA" },
          "expect": { "list": ["A", "X", "B"], "holders": { "X": ["v"], "C": [] } } },
        { "name": "from-D", "at": "60s", "inspect": { "key": "in-AX" },
          "expect": { "list": ["X", "B", "C"], "holders": { "X": ["v"], "D": [] } } },
        { "name": "unmoved", "at": "60s", "inspect": { "key": "in-XB" },
          "expect": { "list": ["B", "C", "D"], "holders": { "X": [], "D": ["v"] } } }
      ],
      "expect": [{ "metric": "movement.keys", "equals": 3 }]
    }"#;
    assert_passes(scenario, &[]);
}

/// Simulates a scenario with overrides, and asserts that every `expect` in the scenario holds.
#[track_caller]
fn assert_passes(text: &str, set: OverrideList<'_>) {
    let overrides = set.iter().map(|(path, value)| (path.to_string(), value.to_string()));
    let scenario = Scenario::from_text(text).expect("the story is readable").overrides(overrides);
    let run = scenario.run().expect("the story is a valid scenario");
    assert_eq!(run.status(), Status::Passed, "{}", run.text(120));
}

/// A ring with tokens at whole degrees and nodes named A, B, C and so on.
struct DegreeRing {
    layout: Layout,
    ring: Ring,
}

impl DegreeRing {
    /// Builds the ring from the tokens of each node. N is 3, or the number of nodes if there are fewer.
    fn new(tokens: &[&[u64]]) -> DegreeRing {
        let node_count = tokens.len() as u32;
        let members: Vec<NodeId> = (0..node_count).map(NodeId).collect();
        let positions = tokens
            .iter()
            .map(|degrees| degrees.iter().map(|&angle| position_from_degrees(angle, 0)).collect::<Vec<u128>>());
        let layout = Layout::new(Config {
            nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; tokens.len()],
            kind: RingKind::Tokens(members.iter().copied().zip(positions).collect()),
            hash: HashKind::Md5,
            boundary: Boundary::AtOrAfter,
            spread: Spread::Regions,
            by_capacity: true,
            replicas: node_count.min(3),
            seed: 1,
            initial_members: members.clone(),
        });
        let ring = layout.initial_ring(&members);
        DegreeRing { layout, ring }
    }

    /// Returns the first `length` nodes of the preference list for the key at `degrees`.
    fn preference_list(&self, degrees: u64, length: usize) -> String {
        let list = self.ring.list(self.layout.segment_of(position_from_degrees(degrees, 0)));
        list[..length].iter().map(|node| char::from(b'A' + node.0 as u8)).collect()
    }

    /// Returns the first node of each key's preference list.
    fn first_owners(&self, keys: &[u64]) -> String {
        keys.iter().map(|&degrees| self.preference_list(degrees, 1)).collect()
    }
}
