//! Tests that a cluster tolerates the faults it is designed for. The auditor cannot check this, because it accepts any
//! failure that has a cause.

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::protocol::NodeEvent;
use serde_json::{Value as Json, json};

use super::generator::{CaseRng, STORES, cases};
use super::{metric, run_with_observers};

/// Records each suspicion as `[suspecting node, suspect]`.
#[derive(Default)]
struct Suspicions(Vec<[NodeId; 2]>);

impl Observer for Suspicions {
    fn interest(&self) -> Interest {
        Interest { notes: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        if let Observation::Node { node, note: NodeEvent::Suspected { peer }, .. } = observation {
            self.0.push([*node, *peer]);
        }
    }
}

/// Samples the options that a store would otherwise set. The `gossiped` detector is excluded, because it spreads a
/// faulty node's suspicions.
fn random_mechanisms(rng: &mut CaseRng) -> Json {
    json!({
        "detector": rng.choose_json(json!(["local", "phi", "ping", "perfect"])),
        "replication": { "quorum": rng.choose(&["sloppy", "strict"]) },
        "reads": rng.choose_json(json!([{}, { "ask": "needed" }, { "ask": "needed", "hedge": "5ms", "digests": true }])),
        "coordination": { "suspects": rng.choose(&["asked", "skipped"]), "unavailable": rng.choose(&["tried", "at_once"]),
            "write_coordinator": rng.choose(&["any_of_list", "first", "polled"]) }
    })
}

/// With three replicas, quorums tolerate any fault of a single node.
#[test]
fn single_faulty_node_causes_no_failures_or_false_suspicions() {
    let mut detected = 0;
    for mut rng in cases(35) {
        let (count, store) = (rng.choose(&[4, 8]), STORES[rng.seed as usize % STORES.len()]);
        let healthy: Vec<String> = (2..=count).map(|node| format!("n{node}")).collect();
        let faults = json!([
            { "crash": { "nodes": "n1" } }, { "crash": { "nodes": "n1", "silent": true, "disk": "lost" } },
            { "pause": { "nodes": "n1" } }, { "cut": { "between": ["n1", healthy] } }, { "cut": { "from": healthy, "to": "n1" } },
            { "cut": { "from": "n1", "to": healthy } }, { "slow": { "nodes": "n1", "network": 100 } }
        ]);
        let mut fault = faults[rng.seed as usize % 7].clone();
        // The clients start after the fault, so that the node is not handling a write when it fails.
        (fault["at"], fault["for"]) = (json!("1s"), rng.duration_ms(2_000..=25_000).into());
        let mut cluster = if store.is_some() { json!({}) } else { random_mechanisms(&mut rng) };
        cluster["nodes"] = json!(count);
        let scenario = json!({
            "version": 2, "seed": rng.seed, "store": store, "duration": "30s", "settle": "5s", "cluster": cluster,
            "script": [fault], "network": { "within_region": { "uniform": { "min": "200us", "max": "2ms" } } },
            "clients": [{ "name": "app", "start": "1001ms", "arrival": { "open": { "rate": "10/s" } }, "r": "quorum", "w": "quorum",
                "routing": { "load_balancer": { "among": healthy } }, "mix": { "get": 1, "put": 1 } }]
        });
        let mut suspicions = Suspicions::default();
        let run = run_with_observers(&scenario, &[], vec![&mut suspicions]);
        assert_eq!(metric(&run, "ops.success"), 1.0, "{scenario}");
        assert!(suspicions.0.iter().all(|pair| pair.contains(&NodeId(0))), "{:?}\n{scenario}", suspicions.0);
        detected += u32::from(!suspicions.0.is_empty());
    }
    assert!(detected >= 10, "only {detected} faults were noticed");
}
