//! Tests custom replica selection, and how results record policies.

use std::time::Duration;

use dynamo_sim::{NodeId, Policies, PolicyContext, Replica, ReplicaSelection, Response, Status};
use serde_json::Value as Json;

use super::{ORDER, cart_scenario, policies};

#[test]
fn custom_least_outstanding_matches_built_in() {
    let digest = |order| cart_scenario(&[(ORDER, order)]).run().unwrap().digest();
    assert_eq!(digest("policy:fewest"), digest("least_outstanding"));
    assert_ne!(digest("policy:last"), digest("least_outstanding"));
}

/// Validates the arguments of its callbacks. Assumes that reads take 3 ms.
#[derive(Default)]
struct ValidatingSelection {
    outstanding: Vec<NodeId>,
}

impl ReplicaSelection for ValidatingSelection {
    fn rank(&mut self, _cx: &mut PolicyContext, replicas: &mut [Replica]) {
        for replica in replicas {
            assert_eq!(
                replica.outstanding as usize,
                self.outstanding.iter().filter(|node| **node == replica.node).count()
            );
        }
    }

    fn on_sent(&mut self, _cx: &mut PolicyContext, node: NodeId) {
        self.outstanding.push(node);
    }

    fn on_response(&mut self, _cx: &mut PolicyContext, response: Response) {
        self.outstanding
            .swap_remove(self.outstanding.iter().position(|node| *node == response.node).expect("it was asked"));
        assert_eq!(response.load.is_none(), response.timed_out);
        let service = Duration::from_millis(3);
        assert!(response.latency >= service && response.load.is_none_or(|load| load.service_time == service));
    }
}

#[test]
fn policy_is_notified_once_per_read_even_if_lost() {
    let set =
        [(ORDER, "policy:auditor"), ("cluster.storage.read", "3ms"), ("network.loss", "0.05"), ("duration", "20s")];
    let auditor = Policies::default().replica_selection("auditor", |_| ValidatingSelection::default());
    assert_eq!(cart_scenario(&set).policies(&auditor).run().unwrap().status(), Status::Passed);
}

#[test]
fn results_record_policies_and_changed_code_prevents_reuse() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = cart_scenario(&[]).axis("order", ORDER, ["random", "policy:fewest"]).unwrap();
    let sweep =
        |code, seeds| scenario.clone().policies(&policies(code)).seeds(seeds).validate()?.sweep_into(folder.path());
    let first = sweep("one", 1).unwrap();
    let manifest: Json = serde_json::from_slice(&first.file("manifest.json").unwrap()).unwrap();
    assert_eq!(manifest["policies"].as_object().unwrap().keys().collect::<Vec<_>>(), ["fewest"]);
    assert_eq!(sweep("one", 2).unwrap().reused_runs(), 2);
    let error = sweep("another", 3).unwrap_err().to_string();
    assert!(error.contains("different code in policy:fewest"), "{error}");
}
