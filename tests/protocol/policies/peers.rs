//! Tests policies that choose the peers of gossip and anti-entropy.

use std::sync::mpsc;

use dynamo_sim::{NodeId, PeerSelection, Policies, PolicyContext, Round, Scenario, Status};
use serde_json::{Value as Json, json};

use super::sync_examples;
use crate::common::{assert_terms, search_size};

const FIELDS: [&str; 2] = ["cluster.membership.peers", "cluster.anti_entropy.pairs"];

struct PeersFn<F>(F);

impl<F: FnMut(&Round<'_>) -> Vec<NodeId>> PeerSelection for PeersFn<F> {
    fn peers(&mut self, _cx: &mut PolicyContext, round: &Round<'_>) -> Vec<NodeId> {
        self.0(round)
    }
}

fn policy(peers: impl Fn(&Round<'_>) -> Vec<NodeId> + Clone + Send + Sync + 'static) -> Policies {
    Policies::new("mine", "").peer_selection("mine", move |_| PeersFn(peers.clone()))
}

/// Four members and a spare, with both kinds of rounds once a second. `field` names the policy `mine`.
fn scenario(field: &str, script: Json, policies: &Policies) -> Scenario {
    let file = json!({
        "version": 2, "duration": "10s", "script": script,
        "cluster": { "nodes": 4, "spares": 1, "racks": 2, "hints": "off", "read_repair": "off", "anti_entropy": { "every": "1s" } },
        "clients": [{ "rate": "50/s", "keys": 50, "mix": { "update": 1 } }],
    });
    Scenario::from_text(&file.to_string()).unwrap().policies(policies).set(field, "policy:mine").unwrap()
}

/// The change is made between two rounds, and every later round doubles the number of informed nodes.
#[test]
fn doubling_informs_all_nodes_in_log2_rounds() {
    for (nodes, rounds) in [(16, 4.0), (20, 5.0), (64, 6.0), (100, 7.0)] {
        let file = json!({
            "version": 2, "duration": "20s", "network": { "within_region": "1ms" },
            "cluster": { "nodes": nodes, "anti_entropy": "off", "membership": { "mode": "push", "rounds": "together", "peers": "policy:doubling" } },
            "script": [{ "at": "5500ms", "leave": { "node": "n10", "via": "n3" } }],
        });
        let run = Scenario::from_text(&file.to_string()).unwrap().policies(&sync_examples::policies()).run().unwrap();
        assert_eq!(run.metric("gossip.convergence.rounds"), Some(rounds), "{nodes} nodes");
    }
}

#[test]
fn policy_sees_round_number_and_candidates() {
    for field in FIELDS {
        let (record, seen) = mpsc::channel();
        let policies = policy(move |round| {
            if round.own.node == NodeId(1) {
                let peers =
                    round.candidates.iter().map(|peer| (peer.node.0, peer.rack, peer.is_seed, peer.is_suspected));
                record.send((round.number, Vec::from_iter(peers))).unwrap();
            }
            round.candidates.iter().map(|peer| peer.node).collect()
        });
        let scenario = scenario(field, json!([{ "at": "2s", "crash": "n4" }]), &policies);
        let scenario = scenario.set("expect", r#"["gossip_is_exchanged","exchanges_repair"]"#).unwrap();
        assert_eq!(scenario.run().unwrap().status(), Status::Passed);
        let seen: Vec<_> = seen.try_iter().collect();
        let candidates = |is_down| vec![(0, 0, true, false), (2, 0, false, false), (3, 1, false, is_down)];
        assert_eq!([&seen[0], &seen[9]], [&(0, candidates(false)), &(9, candidates(true))], "{field}");
    }
}

#[test]
fn every_chosen_peer_gets_an_exchange() {
    let everyone = policy(|round| round.candidates.iter().map(|peer| peer.node).collect());
    let run = scenario(FIELDS[1], json!([]), &everyone).set("clients.0.mix", r#"{"get":1,"update":0}"#).unwrap().run();
    assert_eq!(run.unwrap().metric("anti_entropy.rounds"), Some(4.0 * 3.0 * 10.0));
}

#[test]
fn policy_without_peers_violates_convergence() {
    let cases = [
        (FIELDS[0], json!([{ "at": "1s", "join": "n5" }]), "views_converge"),
        (FIELDS[1], json!([{ "at": "9900ms", "wipe": "n2" }]), "convergence"),
    ];
    for (field, script, property) in cases {
        let scenario = scenario(field, script, &policy(|_| Vec::new()));
        let run = scenario.set("settle", "5min").unwrap().set("expect", r#"["all"]"#).unwrap().run().unwrap();
        let text = run.text(100);
        assert_eq!(run.status(), Status::Violated, "{text}");
        assert_terms(&text, &[property]);
        assert!(!text.contains("gossip_is_exchanged") && !text.contains("exchanges_repair"), "{text}");
    }
}

#[test]
fn invalid_peer_is_named() {
    for field in FIELDS {
        for (policies, terms) in [
            (policy(|round| vec![round.own.node]), &["`candidates`"][..]),
            (policy(|_| vec![NodeId(4)]), &["node 4", "`candidates`"]),
            (policy(|_| vec![NodeId(1_000)]), &["node 1000", "`candidates`"]),
            (policy(|round| vec![round.candidates[0].node; 2]), &["twice"]),
            (policy(|_| panic!("oops")), &["panicked", "oops"]),
        ] {
            let message = scenario(field, json!([]), &policies).run().unwrap_err().to_string();
            assert_terms(&message, &[&["policy", "`mine`"], terms].concat());
        }
    }
}

#[test]
#[ignore = "slow"]
fn doubling_passes_audited_checks_in_both_fields() {
    let set = [
        (FIELDS[0], "policy:doubling"),
        (FIELDS[1], "policy:doubling"),
        ("settle", "5min"),
        ("expect", r#"["all"]"#),
        ("chaos", r#"{ "crash": "on", "cut": "on", "link": "on", "join": "on" }"#),
    ];
    let scenario = scenario(FIELDS[0], json!([]), &sync_examples::policies());
    let scenario = scenario.overrides(set.map(|(path, value)| (path.to_string(), value.to_string())));
    let check = scenario.seeds(1..=search_size(20, 200)).check().unwrap();
    assert_eq!(check.status(), Status::Passed, "{}", check.text());
}
