//! Warns about fields that take effect only together with another field, which the scenario does not set.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Detector, HeartbeatMode, Hedge, Hints, RecoveredNode};
use dynamo_sim_core::workload::ContextRule;

use super::RuleChecker;
use crate::decode::defaults;
use crate::spec::{ClientGroup, DistSpec};

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    for group in &spec.clients {
        check_group(rules, group);
    }
    if let Some(hints) = spec.cluster.hints.as_on()
        && hints.recovered_node != RecoveredNode::Waits
        && hints.wait_at_most != defaults::<Hints>().wait_at_most
    {
        rules.warn_unused_field("cluster.hints.wait_at_most", r#"has no effect unless `recovered_node` is "waits""#);
    }
    let gossips_heartbeats = matches!(spec.cluster.detector, Detector::Phi { heartbeats: HeartbeatMode::Gossiped, .. });
    if spec.cluster.membership.just_started && !gossips_heartbeats {
        rules.warn_unused_field(
            "cluster.membership.just_started",
            r#"has no effect unless `cluster.detector` is `phi` with "heartbeats": "gossiped""#,
        );
    }
}

fn check_group(rules: &mut RuleChecker<'_>, group: &ClientGroup) {
    let path = |field: &str| format!("clients.{}.{field}", group.name);
    if group.read_after != DistSpec::Constant(Span::ZERO) && group.normalized_mix().write_then_read == 0.0 {
        rules.warn_unused_field(&path("read_after"), "has no effect without `write_then_read` in the mix");
    }
    // Stores that keep one version set `context` for every group, whatever its mix.
    let keeps_siblings = !rules.spec.cluster.versioning.keeps_one_version();
    if group.context != ContextRule::LastSeen && group.write_context().is_none() && keeps_siblings {
        rules.warn_unused_field(
            &path("context"),
            "has no effect without `put`, `delete` or `write_then_read` in the mix; an update sends the context of \
             its own read",
        );
    }
    if group.hedge != Hedge::Never && !group.reads() {
        rules.warn_unused_field(&path("hedge"), "has no effect without reads in the mix; writes are never hedged");
    }
}
