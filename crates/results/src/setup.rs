//! Describes the simulated cluster, load and faults in words. For a sweep, it covers only what all settings share.

use std::collections::BTreeSet;

use dynamo_sim_campaign::ClientLevels;
use dynamo_sim_core::measure::humanize::{compact_number, pluralize, span};
use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_data::encoding::is_default;
use dynamo_sim_scenario::analysis::Timeline;
use dynamo_sim_scenario::spec::{Arrival, DistSpec, Network, Spec, Store};
use dynamo_sim_scenario::{Loaded, NameTable, defaults, step_descriptions};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::overrides;
use super::random_faults::{describe_random_faults, has_random_faults};
use super::summary::{SingleRunSummary, SweepSummary};

/// A human-readable description of what was simulated. Programs should read the scenario instead.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Setup {
    /// The store, the nodes, N, R and W, and the load.
    pub facts: Vec<String>,
    /// A sentence for each fault and command in the script.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// How many random faults of each kind were generated.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub drawn: String,
    /// A label for the `during` window, such as `n2 down`, if it covers a single fault.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub during: String,
    /// Whether `during` spans several faults, including the time between them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_several_faults: bool,
    /// Whether the script has a fault that it never ends. Since format 14.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_endless_fault: bool,
    /// The overrides that change the simulation, as `path=value`. Since format 15.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overrides: Vec<String>,
    /// Whether `about` describes a shipped example without these overrides. Since format 15.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_about_outdated: bool,
}

const VARYING_LOAD: &str = "a varying load";

impl Setup {
    /// Returns whether the clients' rate changes during a run.
    pub fn has_varying_load(&self) -> bool {
        self.facts.iter().any(|fact| fact.contains(VARYING_LOAD))
    }

    pub fn store(&self) -> Option<Store> {
        Store::ALL.iter().copied().find(|store| self.facts.first() == Some(&store.name()))
    }

    /// Describes the setup shared by `specs`, which belong to the settings that ran.
    pub fn new(loaded: &Loaded, specs: &[&Spec], seeds: &[u64]) -> Setup {
        let Some(first) = specs.first() else { return Setup::default() };
        let mut phrases_by_setting = specs.iter().map(|spec| describe_setting(spec));
        let mut shared = phrases_by_setting.next().unwrap_or_default();
        for other in phrases_by_setting {
            for (part, _) in shared.iter_mut().zip(other).filter(|(part, other)| **part != *other) {
                part.clear();
            }
        }
        let [store, nodes, n, r, w, quorum, delays, client_delay, load, duration] = shared;
        let worker = if loaded.assumes_one_worker { "1 storage worker (default)" } else { "" };
        let duration = if load.is_empty() { duration.split_once(' ').unwrap_or_default().1.into() } else { duration };
        let facts = [
            store,
            nodes,
            join_non_empty([n, r, w, quorum]),
            delays,
            client_delay,
            worker.into(),
            join_non_empty([load, duration]),
        ];
        let mut steps = step_descriptions::describe_steps(first);
        for other in specs.iter().filter(|spec| spec.script != first.script) {
            let sentences = BTreeSet::from_iter(step_descriptions::describe_steps(other));
            steps.retain(|sentence| sentences.contains(sentence));
        }
        let has_several_faults = specs.iter().any(|spec| has_several_faults(spec));
        let names = specs.iter().flat_map(|spec| &spec.script).filter(|step| step.action.disturbs());
        let names: Vec<_> = names.map(step_descriptions::phase_name).collect();
        let during = names.first().filter(|first| !has_several_faults && names.iter().all(|name| name == *first));
        Setup {
            facts: facts.into_iter().filter(|fact| !fact.is_empty()).collect(),
            steps,
            drawn: describe_random_faults(specs, seeds, &loaded.files).unwrap_or_default(),
            during: during.cloned().flatten().unwrap_or_default(),
            has_several_faults,
            has_endless_fault: specs.iter().any(|spec| Timeline::new(spec, &NameTable::of(spec)).has_endless_fault()),
            ..Setup::default()
        }
        .with_overrides(loaded.is_example, loaded.user_overrides())
    }

    /// Adds the overrides that were applied to the scenario.
    pub fn with_overrides(self, is_example: bool, applied: &[(String, String)]) -> Setup {
        Setup {
            overrides: overrides::labels(applied),
            is_about_outdated: overrides::is_about_outdated(is_example, applied),
            ..self
        }
    }
}

fn join_non_empty<const N: usize>(parts: [String; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

fn has_several_faults(spec: &Spec) -> bool {
    let faults = || spec.script.iter().filter(|step| step.action.disturbs());
    has_random_faults(spec)
        || faults().count() > 1
        || faults().any(|step| step.repeat.is_some() || step.in_turn.is_some())
}

/// Returns the phrases that describe one setting. Those that do not apply are empty.
fn describe_setting(spec: &Spec) -> [String; 10] {
    let names = NameTable::of(spec);
    let levels = ClientLevels::from_spec(spec);
    let members = names.nodes.iter().filter(|node| node.member).count();
    let regions = if names.regions.len() > 1 { format!(" in {} regions", names.regions.len()) } else { String::new() };
    let [n, r, w] = levels.labels();
    let quorum = match (spec.expanded_store, levels.replication(members).quorum) {
        (Some(_), _) => "",
        (None, Quorum::Strict) => "strict",
        (None, Quorum::Sloppy) => "sloppy",
    };
    let has_fixed_load = !spec.clients.is_empty() && spec.after_recovery.is_none();
    let duration = if has_fixed_load { spec.duration } else { None };
    let preposition = if spec.clients.iter().all(|group| group.operations.0.is_some()) { "in" } else { "for" };
    [
        spec.expanded_store.map(|store| store.name()).unwrap_or_default(),
        pluralize(members, "node") + &regions,
        format!("N={n}"),
        format!("R={r}"),
        format!("W={w}"),
        quorum.into(),
        if spec.clients.is_empty() { "" } else { describe_delays(spec) }.into(),
        if clients_inherit_delay(spec) { "client delay = within_region" } else { "" }.into(),
        describe_load(spec),
        duration.map_or(String::new(), |duration| format!("{preposition} {}", span(duration))),
    ]
}

/// Describes the delays that latencies depend on but the scenario does not specify.
fn describe_delays(spec: &Spec) -> &'static str {
    let assumed = spec.assumed_delays();
    let storage = &spec.cluster.storage;
    let has = |prefix: &str| assumed.iter().any(|path| path.starts_with(prefix));
    let is_instant =
        [&storage.read, &storage.write].iter().all(|time| **time == DistSpec::Constant(Default::default()));
    match (has("cluster.storage"), has("network")) {
        (_, true) if is_instant => "no disk latency, assumed network delays",
        (_, false) if is_instant && assumed.iter().all(|path| path.starts_with("cluster.storage")) => "no disk latency",
        (_, false) if is_instant => "no disk latency, assumed delays",
        (true, true) => "assumed disk and network delays",
        (true, false) => "assumed disk latency",
        (false, true) => "assumed network delays",
        (false, false) if !assumed.is_empty() => "assumed delays",
        (false, false) => "",
    }
}

/// Returns whether the scenario's node-to-node delay also applies to clients, merely by default.
fn clients_inherit_delay(spec: &Spec) -> bool {
    let network = &spec.network;
    if spec.clients.is_empty() || network.client.is_some() {
        return false;
    }
    match &network.within_region {
        // A `ByLeg` delay specifies the hops to and from clients separately, so they inherit nothing.
        DistSpec::ByLeg(_) => false,
        DistSpec::Constant(delay) => delay.0 > 0,
        delay => *delay != defaults::<Network>().within_region,
    }
}

fn describe_load(spec: &Spec) -> String {
    let mut rate = 0.0;
    let mut rate_varies = false;
    let mut closed_clients = 0;
    let mut limited_operations = 0u64;
    let mut has_trace = false;
    for group in &spec.clients {
        match (&group.arrival, group.operations.0) {
            (Arrival::Trace(_), _) => has_trace = true,
            // Such a group may stop long before the run does, so its rate would be misleading.
            (_, Some(per_client)) => {
                limited_operations = limited_operations.saturating_add(per_client.saturating_mul(group.count.into()));
            }
            (Arrival::Open(open), None) => {
                rate += open.rate.per_second();
                rate_varies |= !open.phases.is_empty() || group.start > spec.warmup || group.stop.is_some();
            }
            (Arrival::Closed(_), None) => closed_clients += u64::from(group.count),
        }
    }

    let mut parts = Vec::new();
    if limited_operations > 0 {
        parts.push(format!("up to {}", pluralize(limited_operations, "operation")));
    }
    if rate > 0.0 {
        parts.push(if rate_varies { VARYING_LOAD.into() } else { format!("{} ops/s", compact_number(rate)) });
    }
    if closed_clients > 0 {
        parts.push(pluralize(closed_clients, "closed-loop client"));
    }
    if has_trace {
        parts.push("a trace".into());
    }
    parts.join(" and ") + &describe_fan_out(spec)
}

/// Describes the number of keys per read. It explains why the numbers differ: the stated rate counts a multi-get once,
/// but the table of operations counts each of its gets.
fn describe_fan_out(spec: &Spec) -> String {
    let widths = || spec.clients.iter().map(|group| group.fan_out.unwrap_or(1));
    match widths().max() {
        None | Some(1) => String::new(),
        Some(max) if widths().all(|keys| keys == max) => format!(" ({} per read)", pluralize(max, "key")),
        Some(max) => format!(" (up to {} per read)", pluralize(max, "key")),
    }
}

impl SingleRunSummary {
    /// Returns the description to display, which is empty if overrides may contradict it.
    pub fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

impl SweepSummary {
    /// Returns the description to display, which is empty if overrides may contradict it.
    pub fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

fn shown_about<'a>(about: &'a str, setup: Option<&Setup>) -> &'a str {
    if setup.is_some_and(|setup| setup.is_about_outdated) { "" } else { about }
}
