//! Validates that a scenario can use a placement policy or explicit replica sets.

use dynamo_sim_core::ring::Spread;

use super::RuleChecker;
use crate::name_table::any_action;
use crate::spec::{Action, Mechanism, Placement, Ring};

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let cluster = &spec.cluster;
    if !cluster.placement.is_custom() {
        return;
    }
    let changes_members = any_action(spec, |action| matches!(action, Action::Join(_) | Action::Leave(_)))
        || spec.chaos.as_ref().is_some_and(|chaos| chaos.join != Mechanism::Off || chaos.leave != Mechanism::Off);
    let has_fixed_sets = cluster.placement.replicas_policy.is_none();
    let conflicts = [
        (
            !matches!(cluster.ring, Ring::EqualPartitions(_)),
            "places equal partitions, but the ring has other ranges; set `cluster.ring` to \"equal_partitions\"",
        ),
        (
            cluster.placement.spread == Spread::Partitions,
            "places replicas on distinct nodes, unlike Riak's vnodes; set `cluster.placement.spread` to \"nodes\"",
        ),
        (
            cluster.replication.per_region.is_some(),
            "decides the regions of the replicas itself; set `cluster.replication.n` to a total instead of `per_region`",
        ),
        (
            any_action(spec, |action| matches!(action, Action::Replicate(_))),
            "needs a fixed N; remove the `replicate` step",
        ),
        (
            has_fixed_sets && changes_members,
            "lists fixed replica sets, so nodes can be replaced, but cannot join or leave; for that, write a placement \
             policy (see docs/policies.md)",
        ),
    ];
    for (_, message) in conflicts.into_iter().filter(|(applies, _)| *applies) {
        rules.fail(Placement::REPLICAS_PATH, message);
    }
    if has_fixed_sets && matches!(cluster.ring, Ring::EqualPartitions(_)) && cluster.ring.counts() != (None, None) {
        rules.warn_unused_field("cluster.ring", "the number of partitions has no effect; each replica set has one");
    }
}
