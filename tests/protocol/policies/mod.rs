//! Tests user-defined policies through the public API.

mod detection;
mod faults;
mod levels;
mod merging;
mod peers;
mod placement;
mod reconciliation;
mod selection;
#[path = "../../../examples/sync/policies/mod.rs"]
mod sync_examples;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use dynamo_sim::{
    Evidence, FailureDetector, Merge, NodeId, Policies, PolicyContext, Replica, ReplicaSelection, Scenario, Sibling,
};

/// A stateless replica selection policy.
struct SelectionFn<F>(F);

impl<F: FnMut(&mut PolicyContext, &mut [Replica])> ReplicaSelection for SelectionFn<F> {
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]) {
        self.0(cx, replicas);
    }
}

/// A stateless merge policy.
struct MergeFn(fn(&[Sibling]) -> BTreeSet<u32>);

impl Merge for MergeFn {
    fn merge(&mut self, _cx: &mut PolicyContext, siblings: &[Sibling]) -> BTreeSet<u32> {
        self.0(siblings)
    }
}

/// Suspects a peer that has sent no heartbeat for longer than `after`.
struct DeadlineDetector {
    after: Duration,
    last_heartbeat: BTreeMap<NodeId, Duration>,
}

impl FailureDetector for DeadlineDetector {
    fn period(&self) -> Duration {
        Duration::from_millis(100)
    }

    fn observe(&mut self, cx: &mut PolicyContext, peer: NodeId, evidence: Evidence) {
        if evidence == Evidence::Heartbeat {
            self.last_heartbeat.insert(peer, cx.now());
        }
    }

    fn suspects(&mut self, cx: &mut PolicyContext, peer: NodeId) -> bool {
        cx.now() - *self.last_heartbeat.entry(peer).or_insert(cx.now()) > self.after
    }
}

/// Ignores all evidence and suspects peers at random.
struct RandomDetector;

impl FailureDetector for RandomDetector {
    fn observe(&mut self, _cx: &mut PolicyContext, _peer: NodeId, _evidence: Evidence) {}

    fn suspects(&mut self, cx: &mut PolicyContext, _peer: NodeId) -> bool {
        cx.unit() < 0.1
    }
}

fn rank_by_outstanding(cx: &mut PolicyContext, replicas: &mut [Replica]) {
    cx.shuffle(replicas);
    replicas.sort_by_key(|replica| replica.outstanding);
}

fn policies(code: &str) -> Policies {
    Policies::new("mine", code)
        .replica_selection("fewest", |_| SelectionFn(rank_by_outstanding))
        .replica_selection("last", |_| {
            SelectionFn(|_: &mut PolicyContext, replicas: &mut [Replica]| replicas.reverse())
        })
        .failure_detector("deadline", |parameters| DeadlineDetector {
            after: parameters.duration("after", Duration::from_secs(1)),
            last_heartbeat: BTreeMap::new(),
        })
        .failure_detector("coin", |_| RandomDetector)
        .merge("union", |_| MergeFn(|siblings| siblings.iter().flat_map(|sibling| sibling.items.clone()).collect()))
        .merge("largest", |_| {
            MergeFn(|siblings| siblings.iter().max_by_key(|sibling| sibling.items.len()).unwrap().items.clone())
        })
}

/// Builds a scenario in which five clients add items to two sets.
fn cart_scenario(set: &[(&str, &str)]) -> Scenario {
    let text = r#"{ "version": 1, "duration": "2s",
      "cluster": { "nodes": 5, "versioning": "dotted", "reads": { "ask": "needed" },
                   "storage": { "read": { "exponential": { "mean": "2ms" } } } },
      "clients": [ { "name": "users", "count": 5, "arrival": { "closed": { "think": "30ms" } },
                     "keys": { "uniform": { "count": 2 } }, "data": "set", "mix": { "update": 1 } } ] }"#;
    let set = set.iter().map(|(path, value)| (path.to_string(), value.to_string()));
    Scenario::from_text(text).unwrap().policies(&policies("")).overrides(set)
}

const ORDER: &str = "cluster.reads.order";
const DETECTOR: &str = "cluster.detector";
const MERGE: &str = "clients.users.data.set.merge";
