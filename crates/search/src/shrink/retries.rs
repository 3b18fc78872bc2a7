//! Replays the writes that contact several nodes: retried writes, and updates whose get and put go to different nodes.
//! A script step contacts only one, so each becomes a client group with one operation.

use dynamo_sim_core::kernel::{KeyId, Span};
use dynamo_sim_core::version::Scheme;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::build::BuiltRun;
use dynamo_sim_scenario::generate::single_write;
use dynamo_sim_scenario::spec::{Action, ClientGroup, Delete, Get, Location, Name, Position, Put, Spec, Update};
use dynamo_sim_trace::explain::RENAMED_KEY;

use super::nodes::key_mut;
use super::record::{Recorder, Request};
use super::requests::{SetWrites, session_region, with_scripted_requests};

/// The prefix of the groups' only key. A group numbers its keys, so the recorded key must be renamed.
const KEY_PREFIX: &str = "key";
/// Converts the recorded requests, and keeps such writes to one key, which is given with its ring position.
/// Returns `None` if there are none.
pub(crate) fn with_retrying_groups(
    spec: &Spec,
    built: &BuiltRun,
    recorder: &Recorder,
    (key, position): (KeyId, Position),
) -> Option<Spec> {
    let is_retried =
        |request: &&Request| request.key == key && request.kind != OpKind::Get && recorder.attempts(request).len() > 1;
    // With version clocks, the get and the put of an update are separate steps.
    let has_timestamps = built.config.node.versioning.scheme == Scheme::LastWriteWins;
    let is_split = |requests: &[&Request]| matches!(requests, [get, put] if has_timestamps && get.key == key && get.kind == OpKind::Get && get.via != put.via);
    let retried =
        Vec::from_iter(recorder.operations().filter(|requests| requests.iter().any(is_retried) || is_split(requests)));
    let mut groups = Vec::new();
    for (number, requests) in (1..).zip(&retried) {
        let original = spec.clients.get(requests[0].group.index())?;
        groups.push((requests[0].session, retrying_group(original, number, built, recorder, requests)?));
    }
    let others = recorder.select(|request| retried.iter().flatten().all(|other| other.op != request.op));
    let mut spec =
        with_scripted_requests(spec, built, &others, &groups, SetWrites::Literal).filter(|_| !groups.is_empty())?;

    let key = &built.config.keys.name(key);
    let new_key = RENAMED_KEY.to_string();
    for step in &mut spec.script {
        if let Action::Get(Get { key: name, .. })
        | Action::Put(Put { key: name, .. })
        | Action::Delete(Delete { key: name, .. })
        | Action::Update(Update { key: name, .. }) = &mut step.action
            && name == key
        {
            name.clone_from(&new_key);
        }
    }
    let mut entry = key_mut(&mut spec.keys, key).clone();
    (entry.first, entry.at) = (None, Some(position));
    spec.keys.0.retain(|(name, _)| name != key);
    *key_mut(&mut spec.keys, &new_key) = entry;
    Some(spec)
}

/// Returns a group like `original` that sends these requests of one operation to the nodes that they went to.
fn retrying_group(
    original: &ClientGroup,
    number: u32,
    built: &BuiltRun,
    recorder: &Recorder,
    requests: &[&Request],
) -> Option<ClientGroup> {
    let config = &built.config;
    let first = requests[0];
    let mut nodes = Vec::new();
    for (_, node) in requests.iter().flat_map(|request| recorder.attempts(request)) {
        let name = &config.node_names[node.index()];
        if !nodes.contains(&name) {
            nodes.push(name);
        }
    }
    let load = single_write::group(&format!("{}-write{number}", original.name), first.kind, KEY_PREFIX, &nodes)?;
    let location = match (&original.location, session_region(config, first.session)) {
        (Location::Spread, Some(region)) if config.region_names.len() > 1 => {
            Location::Region(Name(config.region_names[region as usize].clone()))
        }
        (location, _) => location.clone(),
    };
    let ClientGroup { n, r, read_level, w, write_level, quorum, timeout, retries, context, .. } = *original;
    let ClientGroup { retry_rule, data, merge_policy, failures_known, .. } = original.clone();
    #[rustfmt::skip]
    let group = ClientGroup {
        start: Span(first.began_at.0), location, n, r, read_level, w, write_level, quorum, timeout, retries, retry_rule,
        context, data, merge_policy, failures_known, ..load
    };
    Some(group)
}
