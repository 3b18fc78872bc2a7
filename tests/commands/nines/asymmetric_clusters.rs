//! Tests `nines` on clusters with asymmetric clients, regions or repairs.

use dynamo_sim::Bias;

use super::{assert_risk_near, first_setting, scenario};

/// East has three owners and west two. A machine is down for q = 1/1,000 of the time.
const REGIONS: &str = r#"{
  "version": 1, "store": "cassandra-4.1", "duration": "1s", "network": { "between_regions": "20ms" },
  "cluster": { "nodes": 6, "regions": ["east", "west"], "ring": { "random_tokens": { "per_node": 1 } },
    "replication": { "n": { "per_region": { "east": 3, "west": 2 } }, "r": "local_quorum", "w": "local_quorum" } },
  "clients": [ { "name": "shop", "location": "region:east", "arrival": { "open": { "rate": "10/s" } } },
               { "name": "reports", "location": "region:west", "arrival": { "open": { "rate": "1/s" } }, "mix": { "get": 1 } } ],
  "failures": { "machine": { "mtbf": "999h", "back_after": "1h" } }
}"#;

#[test]
fn availability_uses_worst_affected_client_group() {
    // The west's clients only read, and need both of its owners, so reads lack a quorum for 2q of the time. Writes need
    // two of the east's three owners, and lack them for 3q² of the time.
    let nines = scenario(REGIONS, &[]).nines().unwrap();
    assert_risk_near(first_setting(&nines).reads_without_quorum(), 2e-3);
    assert_risk_near(first_setting(&nines).writes_without_quorum(), 3e-6);
    assert!(
        first_setting(&nines).notes().iter().any(|note| note.contains("`reports`")),
        "{:?}",
        first_setting(&nines).notes()
    );

    let nines = scenario(REGIONS, &[("clients.shop.w", "all")]).nines().unwrap();
    assert_risk_near(first_setting(&nines).writes_without_quorum(), 5e-3);
}

/// The cluster's write level is `all`, but one group writes at `one`. Such a write is lost if two owners are down (q² =
/// 1e-6) and the third loses its disk (λ = 0.02 a year). That happens 3λq² = 6e-8 times a year.
#[test]
fn write_loss_probability_uses_weakest_write_level() {
    let clients = r#"[{ "name": "orders", "arrival": { "open": { "rate": "10/s" } } },
                      { "name": "logs", "arrival": { "open": { "rate": "10/s" } }, "w": "one" }]"#;
    let cluster = r#"{ "nodes": 3, "replication": { "w": "all" } }"#;
    let disk = r#"{ "afr": 0.02, "replaced_after": "1h" }"#;
    let set = [("clients", clients), ("cluster", cluster), ("network", "null"), ("failures.disk", disk)];
    assert_risk_near(first_setting(&scenario(REGIONS, &set).nines().unwrap()).lost_write(), 6e-8);
}

/// Each of two racks is destroyed ν = 0.001 times a year. Its 12 nodes are then replaced one by one, taking 10 h each.
/// A disk in the other rack that fails meanwhile (λ = 0.1 a year) is queued behind them. Its range then has neither
/// owner until the replacement of the range's other owner ends, after i × 10 h for the ith node. So ranges are
/// unavailable for an extra 2νλ × mean((i × 10 h)²) / 2 of the time.
#[test]
#[ignore = "slow"]
fn unavailability_includes_disk_queued_behind_rack_rebuild() {
    let text = r#"{
      "version": 1,
      "cluster": { "nodes": 24, "racks": 2, "ring": { "equal_partitions": { "per_node": 1, "assignment": "striped" } },
        "replication": { "n": 2, "r": 1, "w": 2 }, "data": "432GB", "transfer": { "throttle": "1MB/s" } },
      "failures": { "disk": { "afr": 0.1, "replaced_after": "1min" }, "rack": { "afr": 0.001, "replaced_after": "1min" },
                    "receiver_limit": "1MB/s" }
    }"#;
    let time = |set: &[(&str, &str)]| {
        first_setting(&scenario(text, set).nines().unwrap()).reads_without_quorum().unwrap().value
    };
    let interaction = time(&[]) - time(&[("failures.rack", "null")]) - time(&[("failures.disk", "null")]);
    let turns = (1..=12).map(|turn| f64::from(turn) * 10.0 / 8_760.0);
    let exact = 2.0 * 0.001 * 0.1 * turns.map(|time| time * time / 2.0).sum::<f64>() / 12.0;
    assert!((0.95..1.05).contains(&(interaction / exact)), "{interaction:e} for {exact:e}");
    let nines = scenario(text, &[("failures.rack.afr", "0.1")]).nines().unwrap();
    assert_eq!(first_setting(&nines).read_outages().unwrap().bias, Some(Bias::MayBeLow));
}

/// A node that is down misses 5 MB/s of writes, but receives hints at only 1 MiB/s. After a one-hour outage it
/// therefore lags for another 4.8 hours. While two of the three nodes are down or lagging, a write at `one` has a
/// single copy, and the lag makes that time 1 + 2 × 4.8 times as long.
#[test]
fn hint_backlog_makes_write_loss_bound_inconclusive() {
    let text = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "10ms", "cluster": { "nodes": 3, "replication": { "w": "one" } },
      "clients": [ { "name": "uploads", "arrival": { "open": { "rate": "50/s" } }, "mix": { "put": 1 }, "value_size": "100kB" } ],
      "failures": { "disk": { "afr": 0.02, "replaced_after": "1h" }, "machine": { "mtbf": "999h", "back_after": "1h" } } }"#;
    let dir = crate::common::folder(&[("busy.json", text)]);
    // Without the backlog the chance is 3λq² = 6e-8.
    let sweep = "sweep busy.json --seeds 5 --require loss.write_chance<2e-7 --force";
    dir.assert_exit(sweep, 3, &["cluster.hints.throttle"]);
    dir.run_ok(&format!("{sweep} --set clients.uploads.value_size=1kB"));
}
