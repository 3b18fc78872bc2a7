//! Weakens each mechanism in turn, and checks that the default output shows the damage that theory predicts.

use std::ops::RangeInclusive;

use rayon::prelude::*;

use super::number_before;
use crate::common::{folder, one_line};

/// Each of four nodes owns three quarters of the 400 keys, and the client sends exactly 1,000 operations.
const BASE: &str = r#"{ "version": 2, "duration": "10s", "settle": "30s",
  "cluster": { "nodes": 4, "ring": { "owners": ["n1", "n2", "n3", "n4"] }, "detector": "perfect",
    "anti_entropy": { "every": "1s" } },
  "clients": [{ "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "keys": 400, "mix": { "get": 1 } }] }"#;
const ONE_KEY: &str = r#"keys={"K":{"first":"n1"}} clients.0.keys={"only":["K"]} clients.0.mix={"put":1}"#;
const WIPE: &str = r#"script=[{"at":"1ms","wipe":"n2"}]"#;

struct Case {
    /// Overrides for both runs, separated by spaces.
    setup: String,
    weakening: &'static str,
    /// The text that follows the number to check in the output, such as "times the mean load". If the output lacks this
    /// text, the number is taken to be zero.
    unit: &'static str,
    intact: RangeInclusive<f64>,
    weakened: RangeInclusive<f64>,
}

fn cases() -> Vec<Case> {
    let three_down = r#"script=[{"at":"5995ms","for":"5s","crash":["n1","n2","n3"]}]"#;
    let via_n4 = r#"clients.0.routing={"load_balancer":{"among":"n4"}}"#;
    vec![
        // Ring: a node that owns five of the eight partitions serves (5/8) / (1/4) = 2.5 times the mean load.
        Case {
            setup: "n=1 r=1 w=1".into(),
            weakening: r#"cluster.ring.owners=["n1","n1","n1","n1","n1","n2","n3","n4"]"#,
            unit: "times the mean load",
            intact: 1.0..=1.25,
            weakened: 2.25..=2.75,
        },
        // Sloppy quorum: the last 400 puts have no live owner.
        Case {
            setup: format!("{ONE_KEY} w=1 {three_down} {via_n4}"),
            weakening: "cluster.replication.quorum=strict",
            unit: "no coordinator",
            intact: 0.0..=0.0,
            weakened: 400.0..=400.0,
        },
        // Hinted handoff: without it, those 400 puts stay on the stand-in n4 and never reach an owner.
        Case {
            setup: format!("{ONE_KEY} w=1 {three_down} {via_n4}"),
            weakening: "cluster.hints=off",
            unit: "acknowledged writes (",
            intact: 0.0..=0.0,
            weakened: 400.0..=400.0,
        },
        // Vector clocks: two clients update one key at the same time, 100 times each. Last write wins loses one write
        // of each pair.
        Case {
            setup: r#"clients=[{"count":2,"arrival":"closed","operations":100,"keys":1,"mix":{"update":1}}]
                network={"within_region":"1us","client":"10ms"}"#
                .into(),
            weakening: "cluster.versioning=last_write_wins",
            unit: "acknowledged writes (",
            intact: 0.0..=0.0,
            weakened: 100.0..=100.0,
        },
        // Merkle sync: nothing else restores the 300 keys of a wiped node.
        Case {
            setup: format!("{WIPE} cluster.read_repair=off"),
            weakening: "cluster.anti_entropy=off",
            unit: "keys were still not in sync",
            intact: 0.0..=0.0,
            weakened: 274.0..=326.0,
        },
        // Read repair: 1,000 gets over 400 keys leave a key unread with probability e^-2.5. So even with read repair,
        // about 25 of the wiped node's 300 keys are not restored.
        Case {
            setup: format!("{WIPE} cluster.anti_entropy=off"),
            weakening: "cluster.read_repair=off",
            unit: "keys were still not in sync",
            intact: 10.0..=40.0,
            weakened: 274.0..=326.0,
        },
        // Gossip: news of the join reaches all five nodes in about log2(5) gossip periods, or sooner because the nodes
        // gossip at staggered times. Both ranges allow 0.25 to 3 periods.
        Case {
            setup: r#"settle=5min cluster.anti_entropy=off cluster.ring=null cluster.spares=1
                cluster.membership={"gossip_every":"5s"} script=[{"at":"1s","join":"n5"}]"#
                .into(),
            weakening: "cluster.membership.gossip_every=80s",
            unit: "s digest",
            intact: 0.25 * 5.0..=3.0 * 5.0,
            weakened: 0.25 * 80.0..=3.0 * 80.0,
        },
    ]
}

fn assert_damage(overrides: &str, unit: &str, expected: &RangeInclusive<f64>) {
    let options: Vec<String> = overrides.split_whitespace().map(|field| format!("--set {field}")).collect();
    let screen = one_line(&folder(&[("s.json", BASE)]).run_ok(&format!("run s.json {}", options.join(" "))));
    let damage = if screen.contains(unit) { number_before(&screen, unit) } else { 0.0 };
    assert!(expected.contains(&damage), "{overrides}: {damage} is not in {expected:?}\n{screen}");
}

#[test]
fn weakening_a_mechanism_shows_the_predicted_damage() {
    cases().par_iter().for_each(|case| {
        assert_damage(&case.setup, case.unit, &case.intact);
        assert_damage(&format!("{} {}", case.setup, case.weakening), case.unit, &case.weakened);
    });
}
