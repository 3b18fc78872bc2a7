//! Drills that last seconds or minutes, and run at full load.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{CrashVisibility, Flush};
use serde_json::{Value as Json, json};

use super::{DrillCase, DrillContext, LOAD_AFTER_RECOVERY, START, duration_json, until_recovered};
use crate::name_table::NodeInfo;
use crate::spec::{Arrival, KeyChoice};

/// The maximum time that the load waits for recovery.
const MAX_RECOVERY_WAIT: Span = Span::from_secs(600);
const TYPICAL_RECOVERY: Span = Span::from_secs(25);
/// The maximum number of nodes that a rolling restart restarts in turn. Restarting more would show nothing new.
const MAX_TURNS: usize = 12;

const ONE_REGION: &str = "there is one region";

/// Builds a drill whose script is one step with this `action`. The fault occurs `turns` times, as in a rolling restart,
/// and lasts for `length` each time. The load continues until the cluster has recovered.
fn single_step_case(length: Span, turns: u64, action: Json) -> Result<DrillCase, &'static str> {
    let mut step = json!({ "name": "fault", "at": duration_json(START), "for": duration_json(length) });
    step.as_object_mut().expect("it is an object").extend(action.as_object().cloned().unwrap_or_default());
    let at_most = START + length * turns + Span(MAX_RECOVERY_WAIT.0 / 2) * (turns + 1);
    let overrides = json!({ "duration": until_recovered(at_most), "script": [step] });
    Ok(DrillCase { overrides, duration: START + (length + TYPICAL_RECOVERY) * turns + LOAD_AFTER_RECOVERY, sample: 1 })
}

pub(super) fn baseline(_: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let duration = START + length.unwrap_or(Span::from_secs(30));
    Ok(DrillCase { overrides: json!({ "duration": duration_json(duration) }), duration, sample: 1 })
}

/// Returns the length of an outage. The default is long enough to show the behaviour after the failure is detected.
fn outage_length(subject: &DrillContext<'_>, length: Option<Span>) -> Span {
    length.unwrap_or(Span::from_secs((2.0 * subject.detection_time().as_secs()).ceil().clamp(60.0, 3_600.0) as u64))
}

/// Returns a `crash` action that kills the processes of `nodes`, which lose any unflushed writes.
pub(super) fn crash_action(subject: &DrillContext<'_>, nodes: Json) -> Json {
    match subject.config.node.storage.flush {
        Flush::BeforeAck => json!({ "nodes": nodes }),
        Flush::Every(_) => json!({ "nodes": nodes, "disk": "tail_lost" }),
    }
}

/// Builds a power failure drill: a crash that closes no connections.
fn power_failure(subject: &DrillContext<'_>, length: Option<Span>, nodes: Json) -> Result<DrillCase, &'static str> {
    let mut crash = crash_action(subject, nodes);
    crash["silent"] = json!(true);
    single_step_case(outage_length(subject, length), 1, json!({ "crash": crash }))
}

pub(super) fn node_down(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    power_failure(subject, length, json!(subject.victim.name))
}

pub(super) fn node_killed(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let config = subject.config;
    if config.node.coordination.crashed_peers == CrashVisibility::Silent
        && config.groups.iter().all(|group| group.driver.reconnect.is_none())
    {
        return Err("it would equal `node-down`, because neither nodes nor clients detect that a process was killed");
    }
    single_step_case(
        outage_length(subject, length),
        1,
        json!({ "crash": crash_action(subject, json!(subject.victim.name)) }),
    )
}

pub(super) fn node_pause(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    single_step_case(length.unwrap_or(Span::from_secs(10)), 1, json!({ "pause": { "nodes": subject.victim.name } }))
}

pub(super) fn node_slow(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let slow = json!({ "nodes": subject.victim.name, "storage": 10, "network": 10 });
    single_step_case(length.unwrap_or(Span::from_secs(30)), 1, json!({ "slow": slow }))
}

fn region_selector(subject: &DrillContext<'_>, nodes: &[&NodeInfo]) -> Json {
    let shorthand =
        if subject.name_table.regions.len() > 1 { format!("region:{}", subject.victim.region) } else { "all".into() };
    subject.selector_for(shorthand, nodes)
}

pub(super) fn rolling_restart(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let nodes: Vec<&NodeInfo> = subject.region_members().take(MAX_TURNS).collect();
    let crash = json!({ "nodes": region_selector(subject, &nodes), "announced": true });
    let action = json!({ "in_turn": { "by": "node", "wait": "recovered" }, "crash": crash });
    single_step_case(length.unwrap_or(Span::from_secs(20)), nodes.len() as u64, action)
}

pub(super) fn rack_down(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let nodes: Vec<&NodeInfo> = subject.region_members().filter(|node| node.rack == subject.victim.rack).collect();
    if nodes.len() == subject.region_members().count() {
        return Err(if subject.name_table.regions.len() > 1 { "the region has one rack" } else { "there is one rack" });
    }
    let nodes = subject.selector_for(format!("rack:{}", subject.victim.rack), &nodes);
    power_failure(subject, length, nodes)
}

pub(super) fn region_down(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let nodes: Vec<&NodeInfo> = subject.region_members().collect();
    if nodes.len() == subject.members().count() {
        return Err(ONE_REGION);
    }
    power_failure(subject, length, region_selector(subject, &nodes))
}

pub(super) fn region_cut(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    if subject.region_members().count() == subject.members().count() {
        return Err(ONE_REGION);
    }
    let home = &subject.victim.region;
    let has_nodes = |region: &&String| subject.name_table.nodes.iter().any(|node| node.region == **region);
    let others = subject.name_table.regions.iter().filter(|region| *region != home).filter(has_nodes);
    let others: Vec<String> = others.map(|region| format!("region:{region}")).collect();
    single_step_case(
        outage_length(subject, length),
        1,
        json!({ "cut": { "between": [format!("region:{home}"), others] } }),
    )
}

pub(super) fn double_load(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    if !subject.spec.clients.iter().all(|group| matches!(group.arrival, Arrival::Open(_))) {
        return Err("only open-loop clients have a rate to double");
    }
    single_step_case(length.unwrap_or(Span::from_secs(20)), 1, json!({ "load": { "factor": 2 } }))
}

pub(super) fn hot_key(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    if subject.spec.clients.iter().all(|group| group.keys == KeyChoice::New) {
        return Err("every write uses a new key, so no key can become hot");
    }
    single_step_case(length.unwrap_or(Span::from_secs(20)), 1, json!({ "load": { "hot": 0.1 } }))
}
