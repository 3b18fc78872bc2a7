//! Converts the recorded requests of client groups into operations of scripted clients.
//!
//! Each session becomes a scripted client. Each request goes to the same node, at the same time and with the same
//! random draws as in the run. A scripted client has no location, so delays to other regions are written explicitly,
//! and cuts of a region or rack name the clients that were there. Three things are lost: the content of a counter,
//! which a script cannot write; the size of a value, which matters only with limited bandwidth; and the lock of a
//! group.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{InitialValue, MessageOverride, RunConfig};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, SessionId, Span};
use dynamo_sim_core::network::{ClientSite, Leg};
use dynamo_sim_core::protocol::StampClock;
use dynamo_sim_core::version::{Scheme, Value};
use dynamo_sim_core::workload::{Data, OpKind, Routing};
use dynamo_sim_scenario::build::{BuiltRun, DEFAULT_CLIENT_TIMEOUT};
use dynamo_sim_scenario::spec::{
    Action, ClientGroup, Delete, DistSpec, Get, ItemValue, LegFates, Map, Name, OneOrMany, Put, PutContext, Select,
    Spec, Step, Update,
};

use super::nodes::key_mut;
use super::record::{Recorder, Request};
use super::script::{rewrite_selectors, scripted_clients};

/// How a script writes the updates of sets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SetWrites {
    /// As a get, and a put of the value that was written. Each keeps its node, but no merge is left to fix.
    Literal,
    /// As an update, which merges what it reads, and sends both requests to one node.
    Merged,
}

/// Replaces the client groups with one script step for each request of this run. Returns `None` if a group coordinates
/// its own requests or chooses levels, which a scripted client cannot do.
pub fn without_clients(spec: &Spec, built: &BuiltRun, recorder: &Recorder) -> Option<Spec> {
    with_scripted_requests(spec, built, recorder, &[], SetWrites::Literal)
}

/// Like [`without_clients`], but also adds `groups`, each of which takes the place of a session in faults.
pub(super) fn with_scripted_requests(
    spec: &Spec,
    built: &BuiltRun,
    recorder: &Recorder,
    groups: &[(SessionId, ClientGroup)],
    set_writes: SetWrites,
) -> Option<Spec> {
    let config = &built.config;
    if config.groups.iter().any(|group| matches!(group.routing, Routing::ClientDriven { .. }) || group.levels.is_some())
    {
        return None;
    }
    let names = client_names(spec, config, recorder);
    let taken = spec.script.iter().filter_map(|step| step.name.clone()).collect();
    let writer = StepBuilder {
        config,
        groups: &spec.clients,
        names: &names,
        used_names: taken,
        first_requests: pair_requests(recorder),
        recorder,
        set_writes,
    };
    let mut scripted = Spec { clients: groups.iter().map(|(_, group)| group.clone()).collect(), ..spec.clone() };
    recorder.pin_draws(&mut scripted);
    for request in recorder.requests.iter().filter(|request| !request.op.is_scripted()) {
        let is_within_update = writer.first_requests.get(&request.op).is_some_and(|get| writer.is_update(get));
        if !is_within_update {
            scripted.script.push(writer.build_step(request));
        }
    }
    extend_duration(&mut scripted, recorder);
    keep_initial_values(&mut scripted, config, recorder);
    rewrite_selectors(&mut scripted, &mut |part| {
        let group = |name: &Name| config.groups.iter().position(|group| group.name == name.0);
        let clients = |predicate: &dyn Fn(SessionId) -> bool| -> Vec<Select> {
            let clients = names.iter().chain(groups.iter().map(|(session, group)| (session, &group.name)));
            clients.filter(|(session, _)| predicate(**session)).map(|(_, name)| Select::Client(name.clone())).collect()
        };
        match part {
            Select::Client(name) if group(name).is_some() => {
                clients(&|session| session_group(config, session) == group(name))
            }
            Select::Region(_) | Select::Rack(_) => {
                [vec![part.clone()], clients(&|session| is_located_in(built, session, part))].concat()
            }
            _ => vec![part.clone()],
        }
    });
    Some(scripted)
}

/// Extends the duration so that the run, including its time to settle, lasts until all requests have begun. An
/// operation may send its second request after the planned end, but a script step that late would never run.
fn extend_duration(spec: &mut Spec, recorder: &Recorder) {
    let sent_at = |request: &Request| recorder.attempts(request).last().map_or(request.began_at, |(time, _)| *time).0;
    let last = recorder.requests.iter().map(sent_at).max();
    if let (Some(duration), Some(last)) = (&mut spec.duration, last) {
        duration.0 = duration.0.max((last + 1).saturating_sub(spec.settle.0));
    }
}

/// Returns the value for a step's `draws` field, such as `session 2#17`, that gives the step the same random numbers as
/// the request `op`.
pub(super) fn draws_label(op: OpId) -> String {
    let session = op.session().0 + 1;
    let number = op.number();
    let kind = if op.is_scripted() { "scripted" } else { "session" };
    let second = if number % 2 == 1 { ".2" } else { "" };
    format!("{kind} {session}#{}{second}", number / 2)
}

/// Picks an unused client name for each session that sent a request.
fn client_names(spec: &Spec, config: &RunConfig, recorder: &Recorder) -> BTreeMap<SessionId, Name> {
    let known: BTreeSet<Name> = scripted_clients(spec).into_iter().collect();
    let mut names = BTreeMap::new();
    for request in recorder.requests.iter().filter(|request| !request.op.is_scripted()) {
        names.entry(request.session).or_insert_with(|| {
            let group = &config.groups[request.group.index()];
            unique_name(format!("{}-{}", group.name, request.session.0 - group.first_session.0 + 1), &known)
        });
    }
    names
}

/// Returns the group of `original` from which `client_names` derived `client`; `None` for a client of its script.
pub fn original_group_name(original: &Spec, client: &str) -> Option<String> {
    if scripted_clients(original).iter().any(|name| name.0 == client) {
        return None;
    }
    let (group, _session) = client.rsplit_once('-')?;
    Some(group.into())
}

fn unique_name(mut name: String, taken: &BTreeSet<Name>) -> Name {
    while taken.contains(name.as_str()) {
        name.push('x');
    }
    Name(name)
}

/// Maps the ID of each second request to the first request of its operation.
fn pair_requests(recorder: &Recorder) -> BTreeMap<OpId, &Request> {
    let first = |op: OpId| OpId::of_session(op.session(), op.number() - 1);
    let by_op: BTreeMap<OpId, &Request> = recorder.requests.iter().map(|request| (request.op, request)).collect();
    let seconds = recorder.requests.iter().filter(|request| request.is_second() && !request.op.is_scripted());
    seconds.filter_map(|request| Some((request.op, *by_op.get(&first(request.op))?))).collect()
}

/// Converts recorded requests into script steps.
struct StepBuilder<'a> {
    config: &'a RunConfig,
    groups: &'a [ClientGroup],
    names: &'a BTreeMap<SessionId, Name>,
    /// The names of the existing steps, which new steps must avoid.
    used_names: BTreeSet<Name>,
    first_requests: BTreeMap<OpId, &'a Request>,
    recorder: &'a Recorder,
    set_writes: SetWrites,
}

impl StepBuilder<'_> {
    fn build_step(&self, request: &Request) -> Step {
        let first = self.first_requests.get(&request.op).copied();
        let action = self.build_action(request, first);
        // A step is sent once, to the node of the last attempt.
        let sent_at = match self.recorder.attempts(request) {
            [_, .., (last, _)] => *last,
            _ => request.began_at,
        };
        let mut step = Step::at(Span(sent_at.0), action);
        if let Some(first) = first {
            let ended_at = first.ended.map_or(first.began_at, |(at, _)| at);
            let pause = sent_at.since(ended_at);
            step.at = None;
            step.after = Some(self.step_name(first));
            step.plus = if pause > Span::ZERO { Some(DistSpec::Constant(pause)) } else { None };
        }
        let has_second = !request.is_second()
            && self.first_requests.contains_key(&OpId::of_session(request.session, request.op.number() + 1));
        step.name = has_second.then(|| self.step_name(request));
        step.client = Some(self.names[&request.session].clone());
        step.draws = Some(draws_label(request.op));
        step
    }

    /// Returns whether a get and its put must remain a single update.
    ///
    /// Separate steps would change what the checker sees in two cases. If a merge policy dropped items, a plain put of
    /// the merged value would hide that. Under last write wins, a plain put is entitled to overwrite a value that it
    /// has not read, while an update is not.
    fn is_update(&self, get: &Request) -> bool {
        let has_put = || self.first_requests.contains_key(&OpId::of_session(get.session, get.op.number() + 1));
        let has_timestamps = self.config.node.versioning.scheme == Scheme::LastWriteWins;
        get.drops_items && self.groups[get.group.index()].merge_policy.is_some()
            || (has_timestamps || self.keeps_merge(get)) && get.kind == OpKind::Get && !get.is_second() && has_put()
    }

    fn keeps_merge(&self, get: &Request) -> bool {
        self.set_writes == SetWrites::Merged && matches!(self.config.groups[get.group.index()].data, Data::Set(_))
    }

    /// Returns the items that the update of `get` adds, and those that it removes.
    fn changed_items(&self, get: &Request) -> [Option<ItemValue>; 2] {
        let new_item = [Some(OneOrMany::One(self.step_name(get).0)), None];
        if !self.keeps_merge(get) {
            return new_item;
        }
        let put_id = OpId::of_session(get.session, get.op.number() + 1);
        let put = self.recorder.requests.iter().find(|request| request.op == put_id);
        let Some(written) = put.and_then(|put| put.value.as_ref()).map(Value::items) else { return new_item };
        let difference = |items: &[u32], others: &[u32]| {
            let items = items.iter().filter(|item| !others.contains(item));
            let names = Vec::from_iter(items.map(|item| item_name(self.config, *item)));
            if names.is_empty() { None } else { Some(OneOrMany::Many(names)) }
        };
        match [difference(&written, &get.merged_items), difference(&get.merged_items, &written)] {
            [None, None] => new_item,
            changes => changes,
        }
    }

    /// Returns the name of a request's step.
    fn step_name(&self, request: &Request) -> Name {
        unique_name(format!("{}-{}", self.names[&request.session], request.op.number() / 2), &self.used_names)
    }

    fn build_action(&self, request: &Request, first: Option<&Request>) -> Action {
        let &ClientGroup { n, r, w, read_level, write_level, quorum, timeout, context, .. } =
            &self.groups[request.group.index()];
        let key = self.config.keys.name(request.key);
        let via = request.via.map(|via| self.node_name(via));
        let timeout = Some(timeout).filter(|timeout| timeout.0 != Some(DEFAULT_CLIENT_TIMEOUT));
        let legs = self.legs(request);
        let context = match (first, context) {
            (Some(first), _) => PutContext::Step(self.step_name(first)),
            (None, rule) => PutContext::Rule(rule),
        };
        match (request.kind, &request.value) {
            _ if self.is_update(request) => {
                let [add, remove] = self.changed_items(request);
                let merge = self.groups[request.group.index()].scripted_merge().filter(|_| self.keeps_merge(request));
                let merge_policy = self.groups[request.group.index()].merge_policy.clone();
                Action::Update(Update {
                    key,
                    add,
                    remove,
                    merge,
                    merge_policy,
                    via,
                    r,
                    read_level,
                    w,
                    write_level,
                    timeout,
                    n,
                    quorum,
                    legs,
                })
            }
            (OpKind::Get | OpKind::Update, _) => {
                Action::Get(Get { key, via, r, read_level, n, quorum, timeout, reaches: None, legs })
            }
            (OpKind::Delete, _) | (OpKind::Put, Some(Value::Tombstone)) => {
                Action::Delete(Delete { key, via, w, write_level, n, quorum, timeout, reaches: None, legs, context })
            }
            (OpKind::Put, value) => {
                let value =
                    value.as_ref().map_or(OneOrMany::One("v".into()), |value| to_script_value(self.config, value));
                Action::Put(Put { key, value, via, w, write_level, n, quorum, timeout, reaches: None, legs, context })
            }
        }
    }

    /// Returns the explicit delays of a request and its response, if they crossed regions. Lost messages are left for
    /// the faults to drop again.
    fn legs(&self, request: &Request) -> Option<Map<LegFates>> {
        let legs =
            [Leg::ClientRequest, Leg::ClientResponse].into_iter().zip(request.ways).filter_map(|(leg, delivery)| {
                // The response may come from a different node than the one that was contacted.
                let (node, delay) = delivery.filter(|(node, _)| self.is_remote(request, *node))?;
                let fates = LegFates::ByNode(Map(vec![(self.node_name(node).0, MessageOverride::Takes(delay))]));
                Some((leg.name().to_string(), fates))
            });
        Some(Map(legs.collect::<Vec<_>>())).filter(|legs| !legs.is_empty())
    }

    fn node_name(&self, node: NodeId) -> Name {
        Name(self.config.node_names[node.index()].clone())
    }

    /// Returns whether a node is in a different region than the request's client.
    fn is_remote(&self, request: &Request, node: NodeId) -> bool {
        let node_region = self.config.network.nodes.get(node.index()).map(|place| place.region);
        session_region(self.config, request.session).is_some_and(|client_region| node_region != Some(client_region))
    }
}

fn session_group(config: &RunConfig, session: SessionId) -> Option<usize> {
    config.groups.iter().position(|group| session.0 < group.first_session.0 + group.sessions)
}

/// Returns the region of a session, if it has a location.
pub(super) fn session_region(config: &RunConfig, session: SessionId) -> Option<u32> {
    match config.network.groups[session_group(config, session)?] {
        ClientSite::Region(region) => Some(region),
        ClientSite::Rack(place) => Some(place.region),
        ClientSite::Nowhere => None,
        // The network assigns sessions to regions round robin.
        ClientSite::Spread => Some(session.0 % config.network.regions),
    }
}

/// Returns whether a session is in the given region or rack.
fn is_located_in(built: &BuiltRun, session: SessionId, location: &Select) -> bool {
    let config = &built.config;
    match location {
        Select::Region(region) => {
            session_region(config, session).is_some_and(|index| config.region_names[index as usize] == region.0)
        }
        Select::Rack(rack) => match session_group(config, session).map(|group| config.network.groups[group]) {
            Some(ClientSite::Rack(place)) => {
                built.world.racks.get(place.rack as usize).is_some_and(|(name, _)| *name == rack.0)
            }
            _ => false,
        },
        _ => false,
    }
}

fn item_name(config: &RunConfig, item: u32) -> String {
    config.texts.get(item as usize).cloned().unwrap_or_else(|| format!("i{item}"))
}

fn has_frequent_ties(config: &RunConfig) -> bool {
    let versioning = &config.node.versioning;
    versioning.scheme == Scheme::LastWriteWins
        && (versioning.tick > Span::from_us(1).0 || versioning.stamp == StampClock::Lamport)
}

/// Converts a stored value into its script representation.
fn to_script_value(config: &RunConfig, value: &Value) -> ItemValue {
    match value {
        Value::Tombstone => OneOrMany::One("deleted".into()),
        // Texts sort alphabetically, so this prefix keeps the winner of a tie.
        Value::Blob(number) if has_frequent_ties(config) => {
            OneOrMany::One(format!("v{:03}-{number}", value.leading_bytes()))
        }
        Value::Blob(number) => OneOrMany::One(format!("v{number}")),
        Value::Text(text) => OneOrMany::One(config.texts[*text as usize].clone()),
        Value::Set(_) => OneOrMany::Many(value.items().iter().map(|item| item_name(config, *item)).collect()),
        Value::Counter(_) => OneOrMany::One(value.total().to_string()),
    }
}

/// Writes out the initial values that client groups had preloaded, for the keys that the steps use.
fn keep_initial_values(spec: &mut Spec, config: &RunConfig, recorder: &Recorder) {
    let script_keys = spec.script.iter().flat_map(|step| step.action.keys()).filter_map(|name| config.keys.id(name));
    let mut used: BTreeSet<KeyId> = script_keys.collect();
    used.extend(recorder.requests.iter().map(|request| request.key));
    for key in used {
        let Some(InitialValue::OfGroup(group)) = config.keys.first_value(key) else { continue };
        key_mut(&mut spec.keys, &config.keys.name(key)).value = Some(match config.groups[group.index()].data {
            Data::Blob(_) => OneOrMany::One("v0".into()),
            Data::Set(_) => OneOrMany::Many(Vec::new()),
            Data::Counter(_) => OneOrMany::One("0".into()),
        });
    }
}
