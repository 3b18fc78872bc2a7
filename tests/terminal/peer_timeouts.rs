//! Tests the note about operations that waited for a peer timeout.

use crate::common::{folder, one_line};

/// Every get needs all three owners, one of which (n3) is down for 10.5 s. The client sends 100 gets a second through
/// n1, which stops asking n3 after the first peer timeout of 205 ms. So 21 of the 1,050 gets during the crash, or 2%,
/// wait for that timeout.
const CRASH: &str = r#"{ "version": 2, "duration": "12s", "keys": { "K": { "first": "n1" } },
  "cluster": { "nodes": 4, "ring": { "owners": ["n1", "n2", "n3", "n4"] }, "replication": { "r": 3 },
    "coordination": { "peer_timeout": "205ms" }, "detector": { "local": { "retry_every": "1min" } },
    "membership": { "gossip_every": "never" }, "anti_entropy": "off" },
  "network": { "within_region": "1us" },
  "clients": [{ "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "keys": { "only": ["K"] },
    "mix": { "get": 1 }, "routing": { "load_balancer": { "among": "n1" } } }],
  "script": [{ "at": "1005ms", "for": "10500ms", "crash": "n3" }] }"#;

fn reported_percentage(command: &str) -> Option<String> {
    let screen = one_line(&folder(&[("s.json", CRASH)]).run_ok(command));
    let (before, _) = screen.split_once("peer timeout")?;
    before.split(' ').rfind(|word| word.ends_with('%')).map(String::from)
}

#[test]
fn fraction_is_shown_when_it_reaches_a_percentile() {
    assert_eq!(reported_percentage("run s.json").as_deref(), Some("2%"));
    assert_eq!(reported_percentage("sweep s.json --seeds 2 --axis r=2,3").as_deref(), Some("2%"));
    assert_eq!(reported_percentage("sweep s.json --seeds 1 --axis r=1,2,3 --axis w=1,2,3").as_deref(), Some("2%"));
}

/// Only six of the 1,050 gets wait, which is too few to affect P99. P99.9 is not shown, because it needs 10,000 gets.
#[test]
fn fraction_below_all_shown_percentiles_is_omitted() {
    assert_eq!(reported_percentage("run s.json --set cluster.coordination.peer_timeout=55ms"), None);
}
