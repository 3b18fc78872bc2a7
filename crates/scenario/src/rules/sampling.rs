//! Validates `sample`. Without it, warns that scripted membership changes do not move the full `cluster.data`.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::protocol::HintsInFlight;

use super::RuleChecker;
use crate::spec::*;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let changes_membership =
        |step: &Step| matches!(step.action, Action::Join(_) | Action::Leave(_) | Action::Replace(_));
    let Some(sample) = spec.sample else {
        if spec.cluster.data.is_some() && spec.script.iter().any(changes_membership) {
            rules.notice(
                NoticeKind::UntimedTransfer,
                "cluster.data",
                "ignored by membership changes, which stream only the keys that clients use; to model the full data \
                 size, set `sample` to the number of real keys per simulated key",
            );
        }
        return;
    };
    rules.require_positive("sample", sample);
    if spec.script.iter().any(changes_membership) && spec.network.links.iter().any(|link| link.bandwidth.is_some()) {
        rules.notice(
            NoticeKind::UntimedTransfer,
            "network.links",
            "per-link bandwidth limits are ignored when estimating the time to stream the full data set",
        );
    }
    if sample <= 1 {
        return;
    }
    if spec.cluster.reconciliation_policy().is_some() {
        rules.fail(
            AntiEntropyPolicies::RECONCILIATION_PATH,
            "cannot be used with `sample` because the policy would see only some of the keys; set `sample` to 1",
        );
    }
    for group in &spec.clients {
        if let Some((field, reason)) = group_sampling_error(group) {
            rules.fail(
                format!("clients.{}.{field}", group.name),
                format!("cannot be used with `sample` because {reason}"),
            );
        }
    }
    if spec.cluster.hints.as_on().is_some_and(|hints| hints.throttle.is_none())
        && spec.cluster.hints_in_flight == HintsInFlight::Batch
        && spec.script.iter().any(|step| step.action.is_fault())
    {
        rules.notice(
            NoticeKind::UnthrottledHints,
            "cluster.hints.throttle",
            "not set, so hint delivery ends too soon, because `sample` simulates only some hints; set the real limit",
        );
    }
}

/// Returns the field that prevents a group from being sampled, and the reason.
fn group_sampling_error(group: &ClientGroup) -> Option<(&'static str, &'static str)> {
    match &group.arrival {
        Arrival::Closed(_) => {
            Some(("arrival", "closed-loop clients have no fixed rate to scale down; use `open` arrivals"))
        }
        Arrival::Trace(_) => Some(("arrival", "a trace has no fixed rate to scale down")),
        Arrival::Open(_) => key_sampling_error(&group.keys).map(|reason| ("keys", reason)),
    }
}

/// Returns the reason why `keys` cannot be sampled, if any.
pub(crate) fn key_sampling_error(keys: &KeyChoice) -> Option<&'static str> {
    match keys {
        KeyChoice::Latest(_) => Some("keys are sampled by popularity, which `latest` keeps changing; use `zipf`"),
        KeyChoice::Only(_) => Some("explicitly named keys cannot be scaled down to a subset"),
        _ => None,
    }
}
