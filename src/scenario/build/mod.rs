//! Builds a run from a scenario: names become numbers, defaults become values, and selectors become nodes.
//!
//! The rules between fields have been checked (`rules`) and data files read (`files`), so every name is known. Errors
//! that still arise, such as a mean of 0 where a positive mean is required or a cut with an endpoint in two groups, are
//! reported with their paths. This module knows only a run's configuration, not how a run works.

mod chaos;
mod clients;
mod cluster;
mod cuts;
mod distributions;
mod expect;
pub(crate) mod failures;
mod keys;
mod network;
mod operations;
mod roles;
pub(crate) mod sample;
mod script;
mod selectors;
mod turns;
mod windows;

use std::cell::OnceCell;
use std::collections::BTreeMap;

pub(crate) use chaos::suppresses_faults;
pub(crate) use distributions::typical;
pub(super) use network::slowest_delay;
pub(crate) use operations::TIMEOUT;
pub(crate) use roles::{current_roles, key_position};

use super::files::Files;
use super::name_table::{NameTable, step_numbers};
use super::spec::{self, Spec};
use crate::cluster::config::{Action, Fault, RunConfig, Step};
use crate::cluster::known_keys::{KnownKeys, Literal};
use crate::cluster::notice::{Notice, NoticeSubject};
use crate::kernel::ids::{ActorId, NodeId, SessionId};
use crate::kernel::time::SimTime;
use crate::node::request::INCARNATIONS_MAX;
use crate::protocol::config::QuorumSettings;
use crate::protocol::disk::DiskFate;
use crate::ring::{Layout, Ring};
use crate::scenario::input_error::InputError;

const NO_FAILURES_WITHOUT_DURATION: &str =
    "failures: a run without `duration` has none; `dynamo-sim nines` computes their risks without one";

/// Adds the subject to one of [`Built::notices`], whose released type holds only texts.
pub(crate) fn typed_notice(text: String) -> Notice {
    if text == NO_FAILURES_WITHOUT_DURATION {
        Notice::from(text).with_subject(NoticeSubject::FailuresWithoutDuration)
    } else {
        text.into()
    }
}

/// One run of one setting, ready to be simulated.
#[derive(Clone, Debug)]
pub struct Built {
    /// The configuration of the run.
    pub config: RunConfig,
    /// The names of nodes, racks, regions, client groups and scripted clients, in the order of their numbers.
    pub world: NameTable,
    /// The number of steps that come from the script, `failures` and `in_turn`. The steps that chaos drew follow them
    /// in [`RunConfig::steps`].
    pub script_steps: u32,
    /// Warnings that do not stop the run.
    pub notices: Vec<String>,
}

/// Builds the run of a setting with `seed`, ignoring the file's seed. Reads no files.
///
/// # Errors
/// The problems that prevent a run although no rule forbids them, each as one sentence with its path.
pub fn run_config(spec: &Spec, seed: u64, files: &Files) -> Result<Built, Vec<String>> {
    match spec.sample {
        Some(sample) => sample::run_config(spec, sample, seed, files),
        None => build_as_given(spec, seed, files),
    }
}

/// Builds the run of a setting to which no further sampling applies, with or without a section `failures`.
fn build_as_given(spec: &Spec, seed: u64, files: &Files) -> Result<Built, Vec<String>> {
    if spec.failures.is_some() {
        with_failures(spec, seed, files)
    } else {
        build(Builder::new(spec, seed, files), None)
    }
}

/// The run of a scenario that differs from that of `like` only in its script, keys and times, so that it has the same ring
/// and network, and the same `names` of nodes and groups.
pub(crate) fn config_like(
    like: &RunConfig,
    names: &NameTable,
    spec: &Spec,
    files: &Files,
) -> Result<RunConfig, InputError> {
    let names = names.clone().with_script_of(spec);
    build(Builder::with_names(spec, like.seed, files, names), Some(like))
        .map(|built| built.config)
        .map_err(|wrong| InputError::new(wrong.join("\n")))
}

/// `like` is a run whose ring and network are copied instead of built.
fn build(mut builder: Builder<'_>, like: Option<&RunConfig>) -> Result<Built, Vec<String>> {
    let Builder { spec, seed, files, .. } = builder;
    builder.place_keys();
    builder.set_cluster_profile();
    let mut network = match like {
        Some(like) => crate::network::Config { groups: builder.sites(), ..like.network.clone() },
        None => builder.network(),
    };
    if like.is_none() {
        network.links.extend(builder.links());
    }
    let groups = builder.groups();
    // While the script is built, a name stands for the node that plays its role.
    let mut real_numbers = None;
    if let Some(cast) = builder.cast() {
        real_numbers = Some(std::mem::replace(&mut builder.numbers, cast));
    }
    let mut steps = builder.script();
    builder.expand_turns(&mut steps);
    if let Some(numbers) = real_numbers {
        builder.numbers = numbers;
    }
    let script_steps = steps.len() as u32;
    steps.extend(builder.chaos());
    builder.incarnations(&steps, script_steps as usize);
    let windows = builder.windows(&steps, script_steps as usize);
    let node = builder.node();
    if like.is_none() {
        builder.wrong.extend(crate::network::check(&network));
    }
    if !builder.wrong.is_empty() {
        return Err(builder.wrong);
    }
    if like.is_none() {
        builder.warn_of_region_delays(&network);
    }
    let config = RunConfig {
        store: spec.expanded_store.map(|store| store.name()),
        seed,
        warmup: SimTime(spec.warmup.0),
        duration: spec.duration.map(|duration| SimTime(duration.0)),
        after_recovery: spec.after_recovery,
        by_region: spec.measures_regions(),
        region_totals: false,
        series: Vec::new(),
        numbers: Vec::new(),
        records_tail: false,
        sample: 1,
        context_hash: Default::default(),
        bulk: None,
        settle: spec.settle,
        node,
        ring: like.map_or_else(|| builder.ring(), |like| like.ring.clone()),
        network,
        node_names: builder.name_table.nodes.iter().map(|node| node.name.clone()).collect(),
        region_names: builder.name_table.regions.clone(),
        rack_names: builder.name_table.nodes.iter().map(|node| node.rack.clone()).collect(),
        texts: builder.texts.list,
        keys: builder.keys,
        groups,
        scripted: builder.name_table.scripted.clone(),
        steps,
        windows,
        measure: spec.measure.clone(),
        precomputed: like.map_or_else(Default::default, |like| like.precomputed.clone()),
        shared_samples: files.shared_samples(),
    };
    Ok(Built { config, world: builder.name_table, script_steps, notices: builder.notices })
}

/// The configuration alone, or one error with a line for each thing that is wrong.
pub(crate) fn config_or_error(spec: &Spec, seed: u64, files: &Files) -> Result<RunConfig, InputError> {
    run_config(spec, seed, files).map(|built| built.config).map_err(|wrong| InputError::new(wrong.join("\n")))
}

/// The run of a setting with failure rates. Its steps get their names last, since a step with a name is also a window.
fn with_failures(spec: &Spec, seed: u64, files: &Files) -> Result<Built, Vec<String>> {
    let scripted = failures::without_failures(spec, seed, files).map_err(|error| vec![error.to_string()])?;
    let mut built = build_as_given(&scripted.spec, seed, files)?;
    let mut counts = BTreeMap::new();
    for (step, class) in built.config.steps[spec.script.len()..].iter_mut().zip(scripted.causes) {
        step.name = Some(format!("{class}-{}", counts.entry(class).and_modify(|count| *count += 1).or_insert(1)));
    }
    if spec.duration.is_none() {
        built.notices.push(NO_FAILURES_WITHOUT_DURATION.into());
    }
    Ok(built)
}

/// The string values that the script writes, each with a unique number.
#[derive(Default)]
struct Texts {
    list: Vec<String>,
    numbers: BTreeMap<String, u32>,
}

impl Texts {
    /// Numbers the written values in sorted order, because the larger value wins between two writes with the same
    /// timestamp.
    fn written(spec: &Spec) -> Texts {
        let mut values = Vec::new();
        for (_, key) in spec.keys.iter() {
            values.push(key.value.as_ref());
        }
        for step in &spec.script {
            match &step.action {
                spec::Action::Put(put) => values.push(Some(&put.value)),
                spec::Action::Update(update) => values.extend([update.add.as_ref(), update.remove.as_ref()]),
                _ => {}
            }
        }

        let mut texts = Texts::default();
        for value in values.into_iter().flatten() {
            for text in value.as_slice() {
                texts.numbers.insert(text.clone(), 0);
            }
        }
        for (text, number) in &mut texts.numbers {
            *number = texts.list.len() as u32;
            texts.list.push(text.clone());
        }
        texts
    }

    fn number(&mut self, text: &str) -> u32 {
        if let Some(&number) = self.numbers.get(text) {
            return number;
        }
        let number = self.list.len() as u32;
        self.list.push(text.to_string());
        self.numbers.insert(text.to_string(), number);
        number
    }

    fn literal(&mut self, value: &spec::ItemValue) -> Literal {
        match value {
            spec::OneOrMany::One(text) => Literal::Text(self.number(text)),
            spec::OneOrMany::Many(items) => Literal::Set(items.iter().map(|item| self.number(item)).collect()),
        }
    }
}

/// What all parts of a run share while it is built.
struct Builder<'a> {
    spec: &'a Spec,
    seed: u64,
    files: &'a Files,
    name_table: NameTable,
    numbers: BTreeMap<String, NodeId>,
    step_numbers: BTreeMap<&'a str, usize>,
    /// The ring at the start, made when the first selector or key asks for it.
    first_ring: OnceCell<(Layout, Ring)>,
    texts: Texts,
    keys: KnownKeys,
    profiles: Vec<QuorumSettings>,
    /// First session of each group, and after them that of the first scripted client.
    first_sessions: Vec<SessionId>,
    /// The number of random selectors resolved so far.
    draws: u64,
    wrong: Vec<String>,
    notices: Vec<String>,
}

impl<'a> Builder<'a> {
    fn new(spec: &'a Spec, seed: u64, files: &'a Files) -> Builder<'a> {
        Builder::with_names(spec, seed, files, NameTable::of(spec))
    }

    fn with_names(spec: &'a Spec, seed: u64, files: &'a Files, name_table: NameTable) -> Builder<'a> {
        let numbers =
            name_table.nodes.iter().enumerate().map(|(at, node)| (node.name.clone(), NodeId(at as u32))).collect();
        let mut first_sessions = vec![SessionId(0)];
        for group in &spec.clients {
            first_sessions.push(SessionId(first_sessions[first_sessions.len() - 1].0 + group.count));
        }
        Builder {
            spec,
            seed,
            files,
            name_table,
            numbers,
            step_numbers: step_numbers(spec),
            first_ring: OnceCell::new(),
            texts: Texts::written(spec),
            keys: KnownKeys::default(),
            profiles: Vec::new(),
            first_sessions,
            draws: 0,
            wrong: Vec::new(),
            notices: Vec::new(),
        }
    }

    fn first_ring(&self) -> &(Layout, Ring) {
        self.first_ring.get_or_init(|| {
            let layout = Layout::new(self.ring()).with_copies_per_region(&self.per_region());
            let ring = layout.initial_ring(&layout.config().initial_members);
            (layout, ring)
        })
    }

    /// Checks the limits on the incarnations and the identities of a node.
    fn incarnations(&mut self, steps: &[Step], script_steps: usize) {
        let mut counts = vec![(0u64, 0u64); self.name_table.nodes.len()];
        for (number, step) in steps.iter().enumerate() {
            let times = step.repeat.map_or(1, |(_, times)| u64::from(times));
            let Action::Fault(fault) = &step.action else { continue };
            let (nodes, incarnations, identities) = match fault {
                Fault::Crash { nodes, disk: DiskFate::Kept, .. } => (nodes, times, 0),
                Fault::Crash { nodes, .. } => (nodes, times, times),
                Fault::Wipe { nodes, .. } => (nodes, 0, times),
                Fault::Pause { .. }
                | Fault::Slow { .. }
                | Fault::DiskError { .. }
                | Fault::Skew { .. }
                | Fault::Cut(_)
                | Fault::Link { .. }
                | Fault::Load(_) => continue,
            };
            let path = if number < script_steps { format!("script.{number}") } else { "chaos".into() };
            for node in nodes {
                let (crashed, lost) = &mut counts[node.index()];
                *crashed += incarnations;
                *lost += identities;
                let crashed = *crashed;
                let lost = *lost;
                let name = &self.name_table.nodes[node.index()].name;
                let reason = if crashed >= u64::from(INCARNATIONS_MAX) {
                    format!("{name} crashes {crashed} times (allowed fewer than {INCARNATIONS_MAX})")
                } else if lost >= u64::from(ActorId::EPOCHS_MAX) {
                    let most = ActorId::EPOCHS_MAX;
                    format!(
                        "{name} loses data {lost} times, and each time takes a new identity (allowed fewer than {most})"
                    )
                } else {
                    continue;
                };
                return self.fail(&path, reason);
            }
        }
    }

    fn fail(&mut self, path: &str, reason: impl std::fmt::Display) {
        self.wrong.push(format!("{path}: {reason}"));
    }

    /// The node of a name.
    fn node_id(&self, name: &str) -> NodeId {
        self.numbers[name]
    }

    fn node_ids(&self, names: &[super::names::Name]) -> Vec<NodeId> {
        names.iter().map(|name| self.node_id(name)).collect()
    }

    /// Members at the start.
    fn members(&self) -> Vec<NodeId> {
        (0..self.name_table.nodes.len() as u32)
            .map(NodeId)
            .filter(|node| self.name_table.nodes[node.index()].member)
            .collect()
    }

    /// The seed nodes: those that the file names, or else the first member.
    fn seeds(&self) -> Vec<NodeId> {
        match &self.spec.cluster.membership.seeds {
            Some(seeds) => self.node_ids(seeds),
            _ => self.members().into_iter().take(1).collect(),
        }
    }

    /// A count that fits into a byte.
    fn byte(&mut self, path: &str, field: &str, value: u32) -> u8 {
        u8::try_from(value).unwrap_or_else(|_| {
            self.fail(&format!("{path}.{field}"), format!("too large (got {value}, allowed at most 255)"));
            u8::MAX
        })
    }

    /// A count that fits into 32 bits.
    fn count(&mut self, path: &str, value: u64) -> u32 {
        u32::try_from(value).unwrap_or_else(|_| {
            self.fail(path, format!("too large (got {value}, allowed below 2^32)"));
            u32::MAX
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::config::When;
    use crate::cluster::known_keys::{FirstValue, Place};
    use crate::kernel::ids::{GroupId, KeyId, OpId};
    use crate::kernel::time::Span;
    use crate::network::Site;
    use crate::scenario::source::Memory;

    /// The run of a scenario's only setting.
    pub(super) fn built(text: &str, seed: u64) -> Result<Built, Vec<String>> {
        let loaded =
            crate::scenario::load(&Memory::new("test.json", text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
        run_config(&loaded.settings[0].spec, seed, &loaded.files)
    }

    #[test]
    fn a_minimal_scenario_builds_a_run_with_the_defaults_of_the_dynamo_paper() {
        let text = r#"{ "version": 1, "duration": "10s", "cluster": { "nodes": 5 },
            "clients": [ { "name": "users", "arrival": { "open": { "rate": "2000/s" } } } ] }"#;
        let config = built(text, 7).expect("it is a run").config;
        assert_eq!((config.seed, config.node.seed, config.ring.seed), (7, 7, 7));
        assert_eq!(config.node_names, ["n1", "n2", "n3", "n4", "n5"]);
        let profile = config.node.profiles[0];
        assert_eq!((profile.n, profile.r, profile.w, profile.timeout), (3, 2, 2, Some(Span::from_secs(1))));
        let group = &config.groups[0];
        assert_eq!((group.stop, group.timeout), (SimTime(10_000_000_000), Some(Span::from_secs(2))));
        assert_eq!((config.keys.count(), config.keys.name(KeyId(0)).as_str()), (1000, "k1"));
        assert_eq!(config.network.groups, [Site::Spread]);
        assert_eq!(config.windows.iter().map(|window| window.name.as_str()).collect::<Vec<_>>(), ["all", "settle"]);
        assert_eq!(config.node.membership.seeds, [NodeId(0)]);
    }

    #[test]
    fn names_of_a_script_become_numbers() {
        let text = r#"{ "version": 1, "duration": "9s", "cluster": { "nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] } },
            "keys": { "K": { "first": "B", "value": ["x", "y"] } },
            "clients": [ { "name": "users", "count": 3, "arrival": { "closed": {} } } ],
            "script": [
              { "name": "down", "at": "1s", "crash": { "nodes": "replicas:K" } },
              { "name": "w", "after": "down", "plus": "2ms", "client": "zoe", "draws": "users/2#17",
                "put": { "key": "K", "value": ["y", "z"], "w": 1, "legs": { "write_ack": { "C": "lost" } } } },
              { "at": "2s", "client": "amy", "get": { "key": "k2" }, "expect": {} },
              { "at": "3s", "restart": { "nodes": "all" } } ] }"#;
        let config = built(text, 1).expect("it is a run").config;
        assert_eq!(config.texts, ["x", "y", "z"]);
        assert_eq!(config.scripted, ["amy", "zoe"]);
        assert_eq!(config.keys.place(KeyId(1000)), Place::First(NodeId(1)), "named keys follow those that are counted");
        let Action::Fault(Fault::Crash { nodes, .. }) = &config.steps[0].action else { panic!("a crash") };
        assert_eq!(*nodes, [NodeId(1), NodeId(2), NodeId(0)], "the list of a key begins at its first node");
        let Action::Operation(put) = &config.steps[1].action else { panic!("a put") };
        assert_eq!(
            (put.session, put.key, put.draws),
            (SessionId(4), KeyId(1000), Some(OpId::of_session(SessionId(1), 34)))
        );
        assert_eq!(config.node.profiles[usize::from(put.profile.0)].w, 1);
        assert!(matches!(config.steps[1].when, When::After { step: 0, .. }));
        let Action::Operation(get) = &config.steps[2].action else { panic!("a get") };
        assert_eq!((get.session, get.key, get.profile.0), (SessionId(3), KeyId(1), 0));
        assert!(
            config.steps[2].expect.as_ref().is_some_and(|expect| expect.outcome.is_some()),
            "an empty expectation is ok"
        );
        let names: Vec<&str> = config.windows.iter().map(|window| window.name.as_str()).collect();
        assert_eq!(
            names,
            ["all", "settle", "before", "during", "after", "down", "recovery"],
            "the restart ends the crash"
        );
    }

    #[test]
    fn a_random_selector_depends_only_on_the_seed() {
        let text = |steps: &str| {
            format!(
                r#"{{ "version": 1, "duration": "9s", "cluster": {{ "nodes": 9, "racks": 3 }}, "script": [ {steps} ] }}"#
            )
        };
        let drawn = |text: &str, seed: u64, step: usize| match &built(text, seed).expect("it is a run").config.steps
            [step]
            .action
        {
            Action::Fault(Fault::Pause { nodes }) => nodes.clone(),
            other => panic!("a pause: {other:?}"),
        };
        let alone = text(r#"{ "at": "1s", "for": "1s", "pause": { "nodes": "2 of rack:r2" } }"#);
        let beside = text(
            r#"{ "at": "1s", "for": "1s", "slow": { "nodes": "rack:r1", "network": 2 } },
               { "at": "1s", "for": "1s", "pause": { "nodes": "2 of rack:r2" } }"#,
        );
        let mut seen = std::collections::BTreeSet::new();
        for seed in 0..20 {
            let nodes = drawn(&alone, seed, 0);
            assert_eq!(nodes, drawn(&beside, seed, 1), "a selector that draws nothing moves nothing");
            assert!(nodes.len() == 2 && nodes.iter().all(|node| node.0 % 3 == 1), "two of the second rack: {nodes:?}");
            seen.insert(nodes);
        }
        assert_eq!(seen.len(), 3, "all pairs come up");
    }

    #[test]
    fn groups_of_a_cut_are_disjoint_even_with_random_selectors() {
        let text = r#"{ "version": 1, "duration": "9s", "cluster": { "nodes": 5 },
            "script": [ { "at": "1s", "for": "1s", "cut": { "between": ["2 of all", "1 of all", "n3"] } } ] }"#;
        for seed in 0..30 {
            let config = built(text, seed).expect("no draw puts a node into two groups").config;
            let Action::Fault(Fault::Cut(cuts)) = &config.steps[0].action else { panic!("a cut") };
            let crate::network::CutSpec::Between(groups) = &cuts[0] else { panic!("between groups") };
            assert_eq!(groups.iter().map(|group| group.nodes.len()).collect::<Vec<_>>(), [2, 1, 1]);
        }
        let text = r#"{ "version": 1, "duration": "9s", "cluster": { "nodes": 4, "regions": ["e", "w"] }, "network": { "between_regions": "1ms" },
            "clients": [ { "name": "users", "arrival": { "closed": {} } } ],
            "script": [ { "at": "1s", "for": "1s", "cut": { "between": ["region:e", "clients"] } } ] }"#;
        let wrong = built(text, 1).expect_err("some sessions of users are in the region");
        assert_eq!(wrong, ["script.0.cut.between.1: users is also in script.0.cut.between.0"]);
    }

    #[test]
    fn groups_with_one_prefix_share_their_keys() {
        let text = r#"{ "version": 1, "duration": "9s", "cluster": { "nodes": 5 }, "keys": { "b2": { "at": "90deg" } },
            "clients": [
              { "name": "one", "arrival": { "closed": {} }, "keys": { "uniform": { "count": 3 } }, "key_prefix": "b", "preload": false },
              { "name": "two", "arrival": { "closed": {} }, "keys": { "zipf": { "count": 2 } }, "key_prefix": "b" },
              { "name": "three", "arrival": { "closed": {} }, "keys": { "only": ["b3", "other"] }, "preload": false } ] }"#;
        let config = built(text, 1).expect("it is a run").config;
        let names: Vec<String> = config.keys.names().collect();
        let has_value = [0, 1, 2, 3].map(|key| config.keys.first_value(KeyId(key)).is_some());
        assert_eq!(
            (&names[..], has_value),
            (&["b1", "b2", "b3", "other"].map(String::from)[..], [true, true, false, false])
        );
        assert_eq!(config.keys.first_value(KeyId(0)), Some(&FirstValue::OfGroup(GroupId(1))));
        assert_eq!(config.keys.place(KeyId(1)), Place::At(1 << 126));
        let only = crate::workload::config::KeyChoice::Only(vec![KeyId(2), KeyId(3)]);
        assert_eq!((config.groups[1].first_key, &config.groups[2].keys), (KeyId(0), &only));
    }

    #[test]
    fn chaos_steps_come_after_the_script_and_depend_on_the_seed() {
        let text = r#"{ "version": 1, "duration": "60s", "cluster": { "nodes": 5 }, "chaos": { "present": 1, "crash": "off" },
            "script": [ { "at": "1s", "inspect": { "node": "n1" } } ] }"#;
        let runs: Vec<Built> = (1..=2).map(|seed| built(text, seed).expect("it is a run")).collect();
        for built in &runs {
            assert_eq!(built.script_steps, 1);
            let faults = &built.config.steps[1..];
            assert!(faults.len() > 5 && faults.iter().all(|step| matches!(step.action, Action::Fault(_))));
            assert!(
                !faults.iter().any(|step| matches!(step.action, Action::Fault(Fault::Crash { .. }))),
                "crashes are off"
            );
            assert_eq!(built.config.windows.len(), 5, "faults by chance have no windows of their own");
        }
        assert_ne!(runs[0].config.steps, runs[1].config.steps);
    }
}
