//! The data shared by all executions of a setting: the user's cluster on a network with short, constant delays, the
//! cases and the goals.

use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::verdicts::Handling;
use dynamo_sim_core::check::{Property, ViolatedPrecondition};
use dynamo_sim_core::cluster::{Precomputed, RunConfig};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{
    Deletes, Fanout, NotFoundPolicy, Quorum, RemoteWriteMode, StampClock, WriteCoordinator, level,
};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::analysis::ReplicationFactors;
use dynamo_sim_scenario::build::{build_run_config, config_from_template};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::generate::{CRASH_DISK_WEIGHTS, ExecutionTemplate, FaultKind, Swarm};
use dynamo_sim_scenario::source::{Edited, Source};
use dynamo_sim_scenario::spec::{Chaos, ChaosWipe, ClientGroup, Mechanism, Name, Select, Selector, Spec, Versioning};
use dynamo_sim_scenario::{Draft, NameTable, Setting, defaults, load};

use super::cases::{CaseBuilder, SearchCase};
use super::clients::Clients;
use super::faults::{AllowedFaults, FaultKindSet};
use super::goals::Goal;
use super::schedules::{Operation, Session};
use super::scripted_faults::enable_scripted_faults;
use super::timing::{MAX_EXPIRY_WAIT, Timing};

/// The default clients for a scenario that has none.
const DEFAULT_CLIENTS: &str =
    r#"[{ "count": 2, "arrival": "closed", "mix": { "get": 1, "put": 1, "update": 1, "delete": 1 } }]"#;

/// The goals of a setting that one search covers. An added lost disk counts only against the goals that asked for it, so
/// those are searched separately.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GoalSelection<'a> {
    All,
    /// The goals that ask for no lost disk.
    WithoutLostDisk,
    /// The other goals, with the loss of this node's disk.
    LostDiskOf(&'a str),
}

/// The search space of one setting.
pub struct Scope {
    /// The scenario without a script, as a file.
    pub(super) file: ExecutionTemplate,
    pub spec: Spec,
    files: Files,
    /// The run configuration of `spec`, holding everything that no execution changes.
    template: RunConfig,
    template_names: NameTable,
    pub names: NameTable,
    pub timing: Timing,
    /// The time that the cluster is given to settle.
    pub(super) settle: Span,
    pub cases: Vec<SearchCase>,
    pub(super) faults: AllowedFaults,
    pub(super) traits: ClusterTraits,
    pub goals: Vec<Goal>,
    /// The properties that cannot be tested because executions do not settle long enough (`settle`) for repairs to
    /// finish.
    pub(super) needs_longer_settle: Vec<Property>,
    /// Whether a base scenario provides clients, to be used if this one has none.
    pub inherits_clients: bool,
    /// How the search handles each expectation.
    pub handlings: Vec<Handling>,
    /// Descriptions of the behaviours of this cluster and its clients that no execution covers.
    pub uncovered: Vec<&'static str>,
    /// Whether another search of this setting has a lost disk.
    pub has_lost_disk_elsewhere: bool,
}

/// The features of a cluster that determine which of its executions can differ.
#[derive(Clone, Copy)]
pub(super) struct ClusterTraits {
    /// Whether a write's clock or timestamp can make it replace a write that it should not.
    pub may_hide_writes: bool,
    /// Whether a write replaces only the versions that its client has seen.
    pub has_contexts: bool,
    /// Whether a write's clock depends on the writes that its coordinator has handled before.
    pub has_inexact_clocks: bool,
    /// Whether timestamps act as counters, which two coordinators can advance in different orders. A node's clock does
    /// so within a tick, because it never repeats a timestamp.
    pub has_counting_timestamps: bool,
    /// Whether a coordinator that has lost data can give two writes the same clock.
    pub may_repeat_clocks: bool,
    /// Whether writes to another region are relayed through one of its nodes.
    pub relays_writes: bool,
    pub has_random_read_order: bool,
    pub has_random_read_repair: bool,
    pub has_random_forwarding: bool,
}

impl ClusterTraits {
    fn new(spec: &Spec, names: &NameTable, timing: Timing) -> ClusterTraits {
        let cluster = &spec.cluster;
        let coordination = &spec.cluster.coordination;
        let may_hide_writes = !matches!(&cluster.versioning, Versioning::Dotted(dotted) if dotted.new_id_after_wipe);
        let has_contexts = !matches!(cluster.versioning, Versioning::LastWriteWins(_));
        let has_counting_timestamps = matches!(&cluster.versioning, Versioning::LastWriteWins(stamps)
            if stamps.clock == StampClock::Lamport || stamps.clock == StampClock::Node && timing.has_ties);
        ClusterTraits {
            may_hide_writes,
            has_contexts,
            has_inexact_clocks: may_hide_writes && has_contexts || has_counting_timestamps,
            has_counting_timestamps,
            may_repeat_clocks: spec.threats().has(ViolatedPrecondition::OldIdentity),
            relays_writes: coordination.remote_writes == RemoteWriteMode::Relayed && names.regions.len() > 1,
            has_random_read_order: cluster.reads.ask != Fanout::All && cluster.reads.order.is_unpredictable(),
            has_random_read_repair: cluster
                .read_repair
                .as_on()
                .is_some_and(|repair| repair.chance > 0.0 && repair.chance < 1.0),
            has_random_forwarding: matches!(
                coordination.write_coordinator,
                WriteCoordinator::AnyOfList | WriteCoordinator::FastestReader
            ),
        }
    }
}

impl Scope {
    /// Builds the scope of a setting. `draft` is the setting as a standalone scenario.
    pub fn new(
        campaign: &Campaign,
        swarm: &Swarm<'_>,
        (setting, draft): (&Setting, Draft<'_>),
        source: &dyn Source,
        selection: GoalSelection<'_>,
    ) -> Result<Scope, InputError> {
        let mut user_spec = with_random_faults(&setting.spec, &draft, inherited_workload(source))?;
        let (mut goals, handlings) =
            Goal::for_setting(campaign, setting.number, &user_spec, swarm.has_added_properties());
        match selection {
            GoalSelection::All => {}
            GoalSelection::WithoutLostDisk => goals.retain(|goal| !goal.is_about_lost_disks()),
            GoalSelection::LostDiskOf(node) => {
                goals.retain(Goal::is_about_lost_disks);
                let wipe = ChaosWipe { among: Selector(vec![Select::Node(Name(node.into()))]), ..defaults() };
                user_spec.chaos.get_or_insert_with(defaults).wipe = Mechanism::On(wipe);
            }
        }

        let names = NameTable::of(&user_spec);
        let timing = Timing::new(&user_spec, &campaign.loaded.files);
        let file = ExecutionTemplate::new(&draft, &user_spec, timing.hop_delay, timing.late_response_delay * 4);
        let text = file.without_script();
        let loaded = load(&Edited { name: source.name(), text: &text, of: source }, &[]);
        let mut loaded = loaded.map_err(|errors| InputError::new(errors.to_string()))?;
        let spec = loaded.settings.remove(0).spec;
        let template_names = NameTable::of(&spec);
        let mut template = build_run_config(&spec, spec.seed.0, &loaded.files)?;
        let chaos = user_spec.chaos.as_ref().expect("it was given some");
        let faults = AllowedFaults::new(&user_spec, chaos, &names);
        let joiners = AllowedFaults::joiners(chaos, &names);
        let case_builder =
            CaseBuilder { spec: &spec, config: &template, faults: &faults, joiner: joiners.first().copied() };
        let (cases, has_more_keys) = case_builder.build_cases(&Clients::combinations(&user_spec, &names))?;
        template.precomputed = Arc::new(Precomputed::of(&template).with_ring(&template));

        let threats = user_spec.threats();
        let needs_longer_settle = goals
            .iter()
            .map(|goal| goal.property)
            .filter(|property| threats.needs_only_longer_settle(*property))
            .collect();
        let mut uncovered = uncovered_behaviours(&user_spec, timing, faults.all_kinds, joiners.len());
        let fails_over = |case: &SearchCase| {
            let lacks_contacts = |session: &Session| {
                !case.has_all_contacts(*session) && case.clients.role(*session).contacts.len() < names.nodes.len()
            };
            Session::ALL.iter().any(|session| lacks_contacts(session) && case.clients.role(*session).fails_over())
        };
        if cases.iter().any(fails_over) {
            uncovered.push("the outage of a whole region");
        }
        if has_more_keys {
            uncovered.push("keys with other sets of owners");
        }
        let files = loaded.files;
        let settle = user_spec.settle;
        let traits = ClusterTraits::new(&user_spec, &names, timing);
        let inherits_clients = !inherited_workload(source).is_empty();
        #[rustfmt::skip]
        let scope = Scope {
            file, spec, files, template, template_names, names, timing, settle, cases, faults, traits, goals, needs_longer_settle, inherits_clients, handlings,
            uncovered,
            has_lost_disk_elsewhere: selection == GoalSelection::WithoutLostDisk,
        };
        Ok(scope)
    }

    /// Returns the name of the participant with the given index in a case.
    pub fn node_name(&self, case: usize, index: usize) -> &str {
        &self.names.nodes[self.cases[case].nodes[index].index()].name
    }

    /// Builds the run configuration for the scenario of an execution.
    pub(crate) fn build_config(&self, spec: &Spec) -> Result<RunConfig, InputError> {
        config_from_template(&self.template, &self.template_names, spec, &self.files)
    }

    pub(super) fn is_sloppy(&self, case: &SearchCase, operation: Operation) -> bool {
        let group_quorum = case.clients.role(operation.client).group.quorum;
        group_quorum.unwrap_or(self.spec.cluster.replication.quorum) == Quorum::Sloppy
    }

    /// Returns whether every set of owners that satisfies a read's level could be the one to answer it without a fault.
    pub(super) fn any_quorum_may_answer(&self, case: &SearchCase, operation: Operation) -> bool {
        let reads = &self.spec.cluster.reads;
        !self.is_sloppy(case, operation)
            && reads.not_found == NotFoundPolicy::Counts
            && (reads.ask == Fanout::All && !reads.digests || self.traits.has_random_read_order)
    }

    /// Returns the level of a read or a write, if that level counts responses per region.
    pub(super) fn regional_level(
        &self,
        case: &SearchCase,
        operation: Operation,
        is_read: bool,
    ) -> Option<level::Level> {
        let group = &case.clients.role(operation.client).group;
        let default = &self.spec.cluster.replication;
        let (count, group_level, default) = if is_read {
            (group.r, group.read_level, default.read_level)
        } else {
            (group.w, group.write_level, default.write_level)
        };
        let level = if count.is_none() { group_level.or(default) } else { group_level };
        level.filter(|level| level.has_scope(level::Scope::Local) || level.has_scope(level::Scope::EachRegion))
    }

    /// Returns the responses that a coordinator in `region` must collect.
    pub(super) fn quotas(&self, level: level::Level, region: u32) -> Vec<level::Quota> {
        let per_region = ReplicationFactors::new(&self.spec, &self.names).per_region;
        level
            .quotas(level::ReplicaCounts { n: self.spec.cluster.replication.n, per_region: &per_region }, region)
            .to_vec()
    }

    /// Returns the fault kinds that executions may have.
    pub fn fault_kinds(&self) -> FaultKindSet {
        let may_join = self.cases.iter().any(|case| case.joiner.is_some());
        self.faults.reported_kinds().union(if may_join {
            FaultKindSet::single(FaultKind::MembershipChange)
        } else {
            FaultKindSet::default()
        })
    }

    /// Returns the names of the fault classes that `chaos` enables, if the search can try none of them. Otherwise
    /// returns an empty list. Slow nodes and bad links always count as tried, because executions include late messages.
    pub fn untried_classes(&self, chaos: Option<&Chaos>) -> Vec<&'static str> {
        let Some(chaos) = chaos.filter(|chaos| chaos.present.0 > 0.0) else { return Vec::new() };
        let is_tried = self.fault_kinds() != FaultKindSet::default()
            || chaos.slow.as_on().is_some()
            || chaos.link.as_on().is_some();
        if is_tried { Vec::new() } else { chaos.enabled_class_names() }
    }
}

/// Lists the behaviours of the scenario that no execution covers.
fn uncovered_behaviours(spec: &Spec, timing: Timing, kinds: FaultKindSet, joiners: usize) -> Vec<&'static str> {
    let any = |test: fn(&ClientGroup) -> bool| spec.clients.iter().any(test);
    let cluster = &spec.cluster;
    let hints = spec.cluster.hints.as_on();
    let has_long_lived_tombstones =
        timing.tombstone_lifetime.is_none() && matches!(cluster.deletes, Deletes::Tombstone { keep: Some(_), .. });
    let has_untested_window =
        timing.time_past_hint_window.is_none() && hints.is_some_and(|hints| hints.window.is_some());
    let behaviours = [
        (kinds.contains(FaultKind::Cut), "one-way and partial partitions"),
        (kinds.contains(FaultKind::Cut), "clients that are cut off"),
        (kinds.contains(FaultKind::Link), "duplicated messages"),
        (kinds != FaultKindSet::default(), "faults that begin during a request"),
        (!timing.has_ties && spec.threats().has(ViolatedPrecondition::TimestampsTie), "equal timestamps"),
        (joiners > 1, "a second join"),
        (joiners > 0, "nodes leaving, nodes learning of a join in a different order"),
        (any(|group| group.retries > 0), "client retries"),
        (any(|group| group.normalized_mix().remove > 0.0), "removals from sets"),
        (any(ClientGroup::deletes) && has_long_lived_tombstones, "outages that outlast tombstones"),
        (has_untested_window, "outages that outlast hints"),
        (
            !has_untested_window && hints.is_some_and(|hints| hints.ttl > Some(MAX_EXPIRY_WAIT)),
            "expiry of stored hints",
        ),
        (matches!(cluster.versioning, Versioning::VectorClock(_)), "clocks that grow until they are truncated"),
    ];
    behaviours.into_iter().filter_map(|(applies, description)| applies.then_some(description)).collect()
}

/// Returns the clients and faults of the scenario that `source` extends. A regression test drops these in favour of its
/// script, but the search ignores that script and needs them back.
fn inherited_workload(source: &dyn Source) -> &[(String, String)] {
    source.bases().into_iter().flatten().next().map_or(&[], |bases| &bases.workload)
}

/// Prepares the user's setting for the search: removes its script and `failures`, adds clients and `chaos` if it has
/// none, moves the kinds of the removed faults to `chaos`, and gives it enough time to settle. The result determines
/// which guarantees the executions must keep.
fn with_random_faults(
    original: &Spec,
    draft: &Draft<'_>,
    base_workload: &[(String, String)],
) -> Result<Spec, InputError> {
    let mut spec = Spec { script: Vec::new(), failures: None, sample: None, ..original.clone() };
    spec.duration.get_or_insert(spec.warmup + Span::from_secs(10));
    let mut sets_disk = draft.says("chaos.crash.disk");
    if spec.clients.is_empty() {
        let default_clients = [("clients".into(), DEFAULT_CLIENTS.into())];
        let with_clients =
            draft.clone().with_overrides(if base_workload.is_empty() { &default_clients } else { base_workload }).ok();
        sets_disk |= with_clients.as_ref().is_some_and(|draft| draft.says("chaos.crash.disk"));
        let loaded = with_clients.and_then(|draft| draft.decode_with_all_defaults());
        let Spec { clients, chaos, .. } =
            loaded.ok_or_else(|| InputError::new("exhaustive search requires `clients`; add them to the scenario"))?;
        spec.clients = clients;
        spec.chaos = spec.chaos.or(chaos);
    }
    let chaos = spec.chaos.get_or_insert_with(defaults);
    if let (Mechanism::On(crash), false) = (&mut chaos.crash, sets_disk) {
        crash.disk = CRASH_DISK_WEIGHTS;
    }
    enable_scripted_faults(chaos, original);
    spec.settle = spec.min_settle_for_repair();
    Ok(spec)
}
