//! Notices about default values that cause a harm which the scenario's author probably did not intend.

use dynamo_sim_core::cluster::{Action, Fault, Notice, NoticeKind, NoticeSubject, RunConfig};
use dynamo_sim_core::measure::{FailureReason, LossCause, Metric, MetricOp, RunMetrics, Scope};
use dynamo_sim_core::network::LinkRule;
use dynamo_sim_core::workload::{OperationKind, Routing};

/// Returns one notice for each default that caused a harm.
pub(super) fn harmful_default_notices(config: &RunConfig, measured: &RunMetrics) -> impl Iterator<Item = Notice> {
    let texts = [
        ("network.connections", packet_loss_notice(config, measured)),
        ("network.links", client_loss_notice(config, measured)),
        ("mix", default_mix_notice(config, measured)),
        ("crash.announced", rolling_crash_notice(config, measured)),
    ];
    texts.into_iter().filter_map(|(field, text)| {
        Some(Notice::new(NoticeKind::HarmfulDefault, text?).with_subject(NoticeSubject::Field(field.into())))
    })
}

/// Warns about unrecovered packet loss. Real stores use TCP, so users do not expect a lost packet to fail an operation.
fn packet_loss_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    let network = &config.network;
    let is_lossy = network.loss > 0.0 || network.links.iter().any(|link| link.loss > Some(0.0));
    if !is_lossy || network.recovers_losses() || !times_out_without_fault(measured) {
        return None;
    }
    Some(
        "lost messages are not retransmitted, so operations time out; use \
         --set 'network.connections={\"recovers_losses\":true}' to retransmit them as TCP does"
            .into(),
    )
}

/// Warns that `network.loss` covers the clients' own links. Users who vary it to compare quorums expect it to affect
/// only replication.
fn client_loss_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    const LOSSLESS_LINK: &str = r#"{"between":["clients","all"],"loss":0}"#;
    let network = &config.network;
    let sets_client_loss =
        |link: &LinkRule| link.loss.is_some() && !(link.from.groups.is_empty() && link.to.groups.is_empty());
    let uses_coordinators = config.groups.iter().any(|group| !matches!(group.routing, Routing::ClientDriven { .. }));
    if network.loss == 0.0 || network.recovers_losses() || network.links.iter().any(sets_client_loss) {
        return None;
    }
    if !uses_coordinators || !times_out_without_fault(measured) {
        return None;
    }
    let remedy = if network.links.is_empty() {
        format!("use --set 'network.links=[{LOSSLESS_LINK}]'")
    } else {
        format!("add {LOSSLESS_LINK} to `network.links`")
    };
    Some(format!(
        "`network.loss` also drops messages between clients and nodes, which fails operations whatever R and W are; \
         to spare the clients' links, {remedy}"
    ))
}

/// Returns whether operations timed out, and some failed while no fault was active.
fn times_out_without_fault(measured: &RunMetrics) -> bool {
    let count = |metric| measured.value(&metric, &Scope::default()).number().unwrap_or(0.0);
    let timeouts = count(Metric::Failures(MetricOp::Ops, FailureReason::Timeout));
    let failures: f64 = FailureReason::ALL.iter().map(|reason| count(Metric::Failures(MetricOp::Ops, *reason))).sum();
    timeouts > 0.0 && failures > count(Metric::FaultsFailures)
}

/// Warns if writes were lost because the default operation mix has updates (a read, then a write). Under last write
/// wins, one of two overlapping updates is lost. Users who compare consistency levels expect plain writes, which are
/// not lost this way.
fn default_mix_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    const DEFAULT_MIX: [(OperationKind, f64); 2] = [(OperationKind::Get, 0.9), (OperationKind::Update, 0.1)];
    let is_default = config.groups.iter().any(|group| group.operations_of_arrival().eq(DEFAULT_MIX));
    let has = |metric| measured.value(&metric, &Scope::default()).number() > Some(0.0);
    // Shadowed writes (which lost to an earlier write's timestamp) show that clocks are the cause, and those would harm
    // plain writes too.
    if !is_default || !has(Metric::Lost(LossCause::LastWriteWins)) || has(Metric::ShadowedWrites) {
        return None;
    }
    Some(r#"the default `mix` includes updates (read, then write), and last-write-wins loses one of two concurrent updates; use "mix": {"get": 9, "put": 1} for plain writes"#.into())
}

/// Warns if operations failed during a rolling crash that is not announced. The user probably meant a rolling restart,
/// in which an operator drains each node first so that clients notice nothing.
fn rolling_crash_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    // Don't suggest draining if an operation needs every replica. It would also fail while a node is drained, and
    // draining keeps the node away for longer.
    let mut profiles = config.groups.iter().map(|group| &config.node.profiles[usize::from(group.profile.0)]);
    if profiles.any(|profile| profile.r.max(profile.w) >= profile.n) {
        return None;
    }
    let crash = measured.end().faults.iter().find(|fault| {
        let step = &config.steps[fault.step as usize];
        let is_kill = matches!(step.action, Action::Fault(Fault::Crash { announced: false, silent: false, .. }));
        is_kill && step.turn.is_some() && measured.failures_during(fault) > 0
    })?;
    let name =
        config.steps[crash.step as usize].name.as_ref().map_or("the rolling crash".into(), |name| format!("`{name}`"));
    Some(format!(
        r#"{name} kills nodes without warning, so operations fail; use "crash": {{"nodes": …, "announced": true}} to drain them first"#
    ))
}
