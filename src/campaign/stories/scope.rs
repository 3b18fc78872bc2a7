//! The data shared by all executions of a setting: the user's cluster on a network with short, constant delays, the
//! cases and the goals.

use std::sync::Arc;

use super::cases::{Finder, StoryCase};
use super::clients::Clients;
use super::faults::{Faults, Kinds};
use super::goals::Goal;
use super::pace::{LONGEST_WAIT, Pace};
use super::schedules::{Operation, Session};
use crate::campaign::plan::Campaign;
use crate::campaign::verdicts::checklist::Handling;
use crate::check::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::precomputed::Precomputed;
use crate::kernel::time::Span;
use crate::protocol::config::{Deletes, Fanout, NotFoundPolicy, Quorum, RemoteWriteMode, WriteCoordinator};
use crate::protocol::level;
use crate::scenario::build::{config_like, config_or_error};
use crate::scenario::decode::defaults;
use crate::scenario::files::Files;
use crate::scenario::input_error::InputError;
use crate::scenario::levels::Replicas;
use crate::scenario::name_table::NameTable;
use crate::scenario::source::{Edited, Source};
use crate::scenario::spec::{Chaos, ClientGroup, Mechanism, Spec, Versioning};
use crate::scenario::story_file::StoryFile;
use crate::scenario::swarm::{CRASHES, FaultKind, Swarm};
use crate::scenario::{Draft, Setting, load};

/// The default clients for a scenario that has none.
const CLIENTS: &str =
    r#"[{ "count": 2, "arrival": "closed", "mix": { "get": 1, "put": 1, "update": 1, "delete": 1 } }]"#;

/// The search space of one setting.
pub(crate) struct Scope {
    /// The scenario without a script, as a file.
    pub(super) file: StoryFile,
    pub(crate) spec: Spec,
    files: Files,
    /// The run configuration of `spec`, holding everything that no execution changes.
    template: RunConfig,
    template_names: NameTable,
    pub(crate) names: NameTable,
    pub(crate) pace: Pace,
    /// The time that the cluster is given to settle.
    pub(super) settle: Span,
    pub(crate) cases: Vec<StoryCase>,
    pub(super) faults: Faults,
    pub(super) traits: Traits,
    pub(crate) goals: Vec<Goal>,
    /// The goal properties that would be guaranteed only with a longer `settle` than executions have.
    pub(super) unsettled: Vec<Property>,
    /// Whether a base scenario provides clients, to be used if this one has none.
    pub(crate) inherits_clients: bool,
    /// How the search handles each expectation.
    pub(crate) handlings: Vec<Handling>,
    /// Descriptions of the behaviours of this cluster and its clients that no execution covers.
    pub(crate) beyond: Vec<&'static str>,
}

/// The features of a cluster that determine which of its executions can differ.
#[derive(Clone, Copy)]
pub(super) struct Traits {
    /// Whether a write's clock or timestamp can make it replace a write that it should not.
    pub hides_writes: bool,
    /// Whether a write replaces only the versions that its client has seen.
    pub has_contexts: bool,
    /// Whether a write's clock depends on the writes that its coordinator has handled before.
    pub has_rough_clocks: bool,
    /// Whether writes to another region are relayed through one of its nodes.
    pub relays: bool,
    pub order_is_a_choice: bool,
    pub repair_is_a_choice: bool,
    pub forwards_by_chance: bool,
}

impl Traits {
    fn of(spec: &Spec, names: &NameTable) -> Traits {
        let cluster = &spec.cluster;
        let coordination = &spec.cluster.coordination;
        let may_hide_writes = !matches!(&cluster.versioning, Versioning::Dotted(dotted) if dotted.new_id_after_wipe);
        let has_contexts = !matches!(cluster.versioning, Versioning::LastWriteWins(_));
        Traits {
            hides_writes: may_hide_writes,
            has_contexts,
            has_rough_clocks: may_hide_writes && has_contexts,
            relays: coordination.remote_writes == RemoteWriteMode::Relayed && names.regions.len() > 1,
            order_is_a_choice: cluster.reads.ask != Fanout::All && cluster.reads.order.is_unpredictable(),
            repair_is_a_choice: cluster
                .read_repair
                .as_on()
                .is_some_and(|repair| repair.chance > 0.0 && repair.chance < 1.0),
            forwards_by_chance: matches!(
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
    ) -> Result<Scope, InputError> {
        let user_spec = under_random_faults(&setting.spec, &draft, workload_of_a_base(source))?;
        let names = NameTable::of(&user_spec);
        let timing = Pace::of(&user_spec, &campaign.loaded.files);
        let file = StoryFile::new(&draft, &user_spec, timing.hop, timing.slow * 4);
        let text = file.without_script();
        let loaded = load(&Edited { name: source.name(), text: &text, of: source }, &[]);
        let mut loaded = loaded.map_err(|errors| InputError::new(errors.to_string()))?;
        let spec = loaded.settings.remove(0).spec;
        let template_names = NameTable::of(&spec);
        let mut template = config_or_error(&spec, spec.seed.0, &loaded.files)?;
        let chaos = user_spec.chaos.as_ref().expect("it was given some");
        let faults = Faults::of(&user_spec, chaos, &names);
        let joiners = Faults::joiners(chaos, &names);
        let case_builder = Finder { spec: &spec, config: &template, faults: &faults, joiner: joiners.first().copied() };
        let (cases, has_more_keys) = case_builder.cases(&Clients::all_of(&user_spec, &names))?;
        template.precomputed = Arc::new(Precomputed::of(&template).with_ring(&template));
        let (goals, handlings) = Goal::all_of(campaign, setting.number, &user_spec, swarm.has_added_properties());
        let threats = user_spec.threats();
        let needs_longer_settle =
            goals.iter().map(|goal| goal.property).filter(|property| threats.lacks_only_time(*property)).collect();
        let mut uncovered = beyond(&user_spec, timing, faults.anywhere, joiners.len());
        let fails_over = |case: &StoryCase| {
            let lacks_contacts = |session: &Session| {
                !case.has_all_contacts(*session) && case.clients.role(*session).contacts.len() < names.nodes.len()
            };
            Session::ALL.iter().any(|session| lacks_contacts(session) && case.clients.role(*session).fails_over())
        };
        if cases.iter().any(fails_over) {
            uncovered.push("the outage of a whole region");
        }
        if has_more_keys {
            uncovered.push("keys with yet other owners");
        }
        let files = loaded.files;
        let settle = user_spec.settle;
        let traits = Traits::of(&user_spec, &names);
        let inherits_clients = !workload_of_a_base(source).is_empty();
        #[rustfmt::skip]
        let scope = Scope {
            file, spec, files, template, template_names, names, pace: timing, settle, cases, faults, traits, goals, unsettled: needs_longer_settle, inherits_clients, handlings,
            beyond: uncovered,
        };
        Ok(scope)
    }

    /// Returns the name of the participant with the given index in a case.
    pub(crate) fn name(&self, case: usize, index: usize) -> &str {
        &self.names.nodes[self.cases[case].nodes[index].index()].name
    }

    /// Builds the run configuration for the scenario of an execution.
    pub(crate) fn config_of(&self, spec: &Spec) -> Result<RunConfig, InputError> {
        config_like(&self.template, &self.template_names, spec, &self.files)
    }

    pub(super) fn is_sloppy(&self, case: &StoryCase, operation: Operation) -> bool {
        let group_quorum = case.clients.role(operation.client).group.quorum;
        group_quorum.unwrap_or(self.spec.cluster.replication.quorum) == Quorum::Sloppy
    }

    /// Returns whether any set of owners that satisfies a read's level can be the one that answers it, without a fault.
    pub(super) fn any_quorum_may_answer(&self, case: &StoryCase, operation: Operation) -> bool {
        let reads = &self.spec.cluster.reads;
        !self.is_sloppy(case, operation)
            && reads.not_found == NotFoundPolicy::Counts
            && (reads.ask == Fanout::All && !reads.digests || self.traits.order_is_a_choice)
    }

    /// Returns the level of a read or a write, if that level counts responses per region.
    pub(super) fn regional_level(&self, case: &StoryCase, operation: Operation, is_read: bool) -> Option<level::Level> {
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
        let per_region = Replicas::of(&self.spec, &self.names).per_region;
        level
            .quotas(level::ReplicaCounts { n: self.spec.cluster.replication.n, per_region: &per_region }, region)
            .to_vec()
    }

    /// Returns the fault kinds that executions may have.
    pub(crate) fn kinds(&self) -> Kinds {
        let may_join = self.cases.iter().any(|case| case.joiner.is_some());
        self.faults.kinds().with(if may_join { Kinds::of(FaultKind::MembershipChange) } else { Kinds::default() })
    }

    /// Returns the enabled `chaos` classes if executions cover none of them, and otherwise an empty list. Slow nodes
    /// and bad links count as covered to the extent that messages are late.
    pub(crate) fn untried_classes(&self, chaos: Option<&Chaos>) -> Vec<&'static str> {
        let Some(chaos) = chaos.filter(|chaos| chaos.present.0 > 0.0) else { return Vec::new() };
        let is_tried = self.kinds() != Kinds::default() || chaos.slow.as_on().is_some() || chaos.link.as_on().is_some();
        if is_tried { Vec::new() } else { chaos.classes_on() }
    }
}

/// Lists the behaviours of the scenario that no execution covers.
fn beyond(spec: &Spec, timing: Pace, kinds: Kinds, joiners: usize) -> Vec<&'static str> {
    let any = |test: fn(&ClientGroup) -> bool| spec.clients.iter().any(test);
    let cluster = &spec.cluster;
    let hints = spec.cluster.hints.as_on();
    let has_long_lived_tombstones =
        timing.tombstone_life.is_none() && matches!(cluster.deletes, Deletes::Tombstone { keep: Some(_), .. });
    let has_untested_window =
        timing.time_past_hint_window.is_none() && hints.is_some_and(|hints| hints.window.is_some());
    let behaviours = [
        (kinds.has(FaultKind::Cut), "one-way and partial partitions"),
        (kinds.has(FaultKind::Cut), "clients that are cut off"),
        (kinds.has(FaultKind::Link), "duplicated messages"),
        (joiners > 1, "a second join"),
        (joiners > 0, "leaves, other orders in which nodes learn of a join"),
        (any(|group| group.retries > 0), "retries of clients"),
        (any(|group| group.shares().remove > 0.0), "removals from sets"),
        (any(ClientGroup::deletes) && has_long_lived_tombstones, "outages that outlast tombstones"),
        (has_untested_window, "outages that outlast hints"),
        (!has_untested_window && hints.is_some_and(|hints| hints.ttl > Some(LONGEST_WAIT)), "expiry of stored hints"),
        (matches!(cluster.versioning, Versioning::VectorClock(_)), "clocks that grow until they are truncated"),
    ];
    behaviours.into_iter().filter_map(|(applies, description)| applies.then_some(description)).collect()
}

/// Returns the clients and faults of a base scenario. A regression test replaces them with a script, and executions
/// replace that script, so they use the base's.
fn workload_of_a_base(source: &dyn Source) -> &[(String, String)] {
    source.bases().into_iter().flatten().next().map_or(&[], |bases| &bases.workload)
}

/// Returns the user's setting with clients, with only random faults, and with time to settle. Executions must keep the
/// guarantees of this scenario.
fn under_random_faults(spec: &Spec, draft: &Draft<'_>, base_workload: &[(String, String)]) -> Result<Spec, InputError> {
    let mut spec = Spec { script: Vec::new(), failures: None, sample: None, ..spec.clone() };
    spec.duration.get_or_insert(spec.warmup + Span::from_secs(10));
    let mut sets_disk = draft.says("chaos.crash.disk");
    if spec.clients.is_empty() {
        let default_clients = [("clients".into(), CLIENTS.into())];
        let with_clients =
            draft.clone().with_overrides(if base_workload.is_empty() { &default_clients } else { base_workload }).ok();
        sets_disk |= with_clients.as_ref().is_some_and(|draft| draft.says("chaos.crash.disk"));
        let loaded = with_clients.and_then(|draft| draft.with_defaults());
        let Spec { clients, chaos, .. } = loaded.ok_or_else(|| InputError::new("the stories need `clients`"))?;
        spec.clients = clients;
        spec.chaos = spec.chaos.or(chaos);
    }
    if let (Mechanism::On(crash), false) = (&mut spec.chaos.get_or_insert_with(defaults).crash, sets_disk) {
        crash.disk = CRASHES;
    }
    spec.settle = spec.settle_for_repairs();
    Ok(spec)
}
