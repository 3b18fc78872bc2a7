//! What all stories of a setting share: the user's cluster on a network of short, constant delays, the cases and the goals.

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

/// The clients of a scenario that has none.
const CLIENTS: &str =
    r#"[{ "count": 2, "arrival": "closed", "mix": { "get": 1, "put": 1, "update": 1, "delete": 1 } }]"#;

pub(crate) struct Scope {
    /// The scenario without a script, as a file.
    pub(super) file: StoryFile,
    pub(crate) spec: Spec,
    files: Files,
    /// The run of `spec`, with all that no story changes.
    template: RunConfig,
    template_names: NameTable,
    pub(crate) names: NameTable,
    pub(crate) pace: Pace,
    /// The time that the cluster gets to come to rest.
    pub(super) settle: Span,
    pub(crate) cases: Vec<StoryCase>,
    pub(super) faults: Faults,
    pub(super) traits: Traits,
    pub(crate) goals: Vec<Goal>,
    /// The goals that a longer `settle` than that of stories would guarantee.
    pub(super) unsettled: Vec<Property>,
    /// Whether a base has clients for a scenario without any.
    pub(crate) inherits_clients: bool,
    /// What becomes of each expectation.
    pub(crate) handlings: Vec<Handling>,
    /// What else this cluster and its clients can do, and no story does.
    pub(crate) beyond: Vec<&'static str>,
}

/// What decides which stories of a cluster can differ.
#[derive(Clone, Copy)]
pub(super) struct Traits {
    /// Whether the clock or the timestamp of a write can make it replace one that it should not.
    pub hides_writes: bool,
    /// Whether a write replaces only what its client has seen.
    pub has_contexts: bool,
    /// Whether the clock of a write depends on what its coordinator has coordinated before.
    pub has_rough_clocks: bool,
    /// Whether a write reaches another region through one of its nodes.
    pub relays: bool,
    pub order_is_a_choice: bool,
    pub repair_is_a_choice: bool,
    pub forwards_by_chance: bool,
}

impl Traits {
    fn of(spec: &Spec, names: &NameTable) -> Traits {
        let cluster = &spec.cluster;
        let coordination = &spec.cluster.coordination;
        let hides_writes = !matches!(&cluster.versioning, Versioning::Dotted(dotted) if dotted.new_id_after_wipe);
        let has_contexts = !matches!(cluster.versioning, Versioning::LastWriteWins(_));
        Traits {
            hides_writes,
            has_contexts,
            has_rough_clocks: hides_writes && has_contexts,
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
    /// `draft` is the setting as a scenario of its own.
    pub fn new(
        campaign: &Campaign,
        swarm: &Swarm<'_>,
        (setting, draft): (&Setting, Draft<'_>),
        source: &dyn Source,
    ) -> Result<Scope, InputError> {
        let user = under_random_faults(&setting.spec, &draft, workload_of_a_base(source))?;
        let names = NameTable::of(&user);
        let pace = Pace::of(&user, &campaign.loaded.files);
        let file = StoryFile::new(&draft, &user, pace.hop, pace.slow * 4);
        let text = file.without_script();
        let loaded = load(&Edited { name: source.name(), text: &text, of: source }, &[]);
        let mut loaded = loaded.map_err(|errors| InputError::new(errors.to_string()))?;
        let spec = loaded.settings.remove(0).spec;
        let template_names = NameTable::of(&spec);
        let mut template = config_or_error(&spec, spec.seed.0, &loaded.files)?;
        let chaos = user.chaos.as_ref().expect("it was given some");
        let faults = Faults::of(&user, chaos, &names);
        let joiners = Faults::joiners(chaos, &names);
        let finder = Finder { spec: &spec, config: &template, faults: &faults, joiner: joiners.first().copied() };
        let (cases, has_more_keys) = finder.cases(&Clients::all_of(&user, &names))?;
        template.precomputed = Arc::new(Precomputed::of(&template).with_ring(&template));
        let (goals, handlings) = Goal::all_of(campaign, setting.number, &user, swarm.has_added_properties());
        let threats = user.threats();
        let unsettled =
            goals.iter().map(|goal| goal.property).filter(|property| threats.lacks_only_time(*property)).collect();
        let mut beyond = beyond(&user, pace, faults.anywhere, joiners.len());
        let fails_over = |case: &StoryCase| {
            let is_open = |session: &Session| {
                !case.has_all_contacts(*session) && case.clients.role(*session).contacts.len() < names.nodes.len()
            };
            Session::ALL.iter().any(|session| is_open(session) && case.clients.role(*session).fails_over())
        };
        if cases.iter().any(fails_over) {
            beyond.push("the outage of a whole region");
        }
        if has_more_keys {
            beyond.push("keys with yet other owners");
        }
        let files = loaded.files;
        let settle = user.settle;
        let traits = Traits::of(&user, &names);
        let inherits_clients = !workload_of_a_base(source).is_empty();
        #[rustfmt::skip]
        let scope = Scope {
            file, spec, files, template, template_names, names, pace, settle, cases, faults, traits, goals, unsettled, inherits_clients, handlings,
            beyond,
        };
        Ok(scope)
    }

    /// The name of the node at a place of a case.
    pub(crate) fn name(&self, case: usize, place: usize) -> &str {
        &self.names.nodes[self.cases[case].nodes[place].index()].name
    }

    /// The run of the scenario of a story.
    pub(crate) fn config_of(&self, spec: &Spec) -> Result<RunConfig, InputError> {
        config_like(&self.template, &self.template_names, spec, &self.files)
    }

    pub(super) fn is_sloppy(&self, case: &StoryCase, operation: Operation) -> bool {
        let of_group = case.clients.role(operation.client).group.quorum;
        of_group.unwrap_or(self.spec.cluster.replication.quorum) == Quorum::Sloppy
    }

    /// Whether each set of owners that satisfies the level of a read can be the one that answers it, without any fault.
    pub(super) fn any_quorum_may_answer(&self, case: &StoryCase, operation: Operation) -> bool {
        let reads = &self.spec.cluster.reads;
        !self.is_sloppy(case, operation)
            && reads.not_found == NotFoundPolicy::Counts
            && (reads.ask == Fanout::All && !reads.digests || self.traits.order_is_a_choice)
    }

    /// The level of a read or a write, if it counts the answers of each region apart.
    pub(super) fn regional_level(&self, case: &StoryCase, operation: Operation, of_read: bool) -> Option<level::Level> {
        let group = &case.clients.role(operation.client).group;
        let usual = &self.spec.cluster.replication;
        let (count, group_level, usual) = if of_read {
            (group.r, group.read_level, usual.read_level)
        } else {
            (group.w, group.write_level, usual.write_level)
        };
        let level = if count.is_none() { group_level.or(usual) } else { group_level };
        level.filter(|level| level.has_scope(level::Scope::Local) || level.has_scope(level::Scope::EachRegion))
    }

    /// The answers that a coordinator in a region must collect.
    pub(super) fn quotas(&self, level: level::Level, region: u32) -> Vec<level::Quota> {
        let per_region = Replicas::of(&self.spec, &self.names).per_region;
        level
            .quotas(level::ReplicaCounts { n: self.spec.cluster.replication.n, per_region: &per_region }, region)
            .to_vec()
    }

    /// The kinds of fault that stories may have.
    pub(crate) fn kinds(&self) -> Kinds {
        let may_join = self.cases.iter().any(|case| case.joiner.is_some());
        self.faults.kinds().with(if may_join { Kinds::of(FaultKind::MembershipChange) } else { Kinds::default() })
    }

    /// The classes of `chaos` that are on, if stories have nothing of any of them. A slow node and a bad link are tried as
    /// far as late messages go.
    pub(crate) fn untried_classes(&self, chaos: Option<&Chaos>) -> Vec<&'static str> {
        let Some(chaos) = chaos.filter(|chaos| chaos.present.0 > 0.0) else { return Vec::new() };
        let is_tried = self.kinds() != Kinds::default() || chaos.slow.as_on().is_some() || chaos.link.as_on().is_some();
        if is_tried { Vec::new() } else { chaos.classes_on() }
    }
}

fn beyond(user: &Spec, pace: Pace, kinds: Kinds, joiners: usize) -> Vec<&'static str> {
    let any = |test: fn(&ClientGroup) -> bool| user.clients.iter().any(test);
    let cluster = &user.cluster;
    let hints = user.cluster.hints.as_on();
    let keeps_long =
        pace.tombstone_life.is_none() && matches!(cluster.deletes, Deletes::Tombstone { keep: Some(_), .. });
    let has_unplayed_window = pace.time_past_hint_window.is_none() && hints.is_some_and(|hints| hints.window.is_some());
    let all = [
        (kinds.has(FaultKind::Cut), "one-way and partial partitions"),
        (kinds.has(FaultKind::Cut), "clients that are cut off"),
        (kinds.has(FaultKind::Link), "duplicated messages"),
        (joiners > 1, "a second join"),
        (joiners > 0, "leaves, other orders in which nodes learn of a join"),
        (any(|group| group.retries > 0), "retries of clients"),
        (any(|group| group.shares().remove > 0.0), "removals from sets"),
        (any(ClientGroup::deletes) && keeps_long, "outages that outlast tombstones"),
        (has_unplayed_window, "outages that outlast hints"),
        (!has_unplayed_window && hints.is_some_and(|hints| hints.ttl > Some(LONGEST_WAIT)), "expiry of stored hints"),
        (matches!(cluster.versioning, Versioning::VectorClock(_)), "clocks that grow until they are truncated"),
    ];
    all.into_iter().filter_map(|(applies, words)| applies.then_some(words)).collect()
}

/// A regression test has a script in place of the clients and faults of its base. Stories replace that script, so they take these.
fn workload_of_a_base(source: &dyn Source) -> &[(String, String)] {
    source.bases().into_iter().flatten().next().map_or(&[], |bases| &bases.workload)
}

/// The user's setting with clients, with random faults as its only ones, and with time to settle. Its guarantees are
/// those that the stories must keep.
fn under_random_faults(spec: &Spec, draft: &Draft<'_>, of_a_base: &[(String, String)]) -> Result<Spec, InputError> {
    let mut spec = Spec { script: Vec::new(), failures: None, sample: None, ..spec.clone() };
    spec.duration.get_or_insert(spec.warmup + Span::from_secs(10));
    let mut says_disks = draft.says("chaos.crash.disk");
    if spec.clients.is_empty() {
        let usual = [("clients".into(), CLIENTS.into())];
        let with_clients = draft.clone().with_overrides(if of_a_base.is_empty() { &usual } else { of_a_base }).ok();
        says_disks |= with_clients.as_ref().is_some_and(|draft| draft.says("chaos.crash.disk"));
        let loaded = with_clients.and_then(|draft| draft.with_defaults());
        let Spec { clients, chaos, .. } = loaded.ok_or_else(|| InputError::new("the stories need `clients`"))?;
        spec.clients = clients;
        spec.chaos = spec.chaos.or(chaos);
    }
    if let (Mechanism::On(crash), false) = (&mut spec.chaos.get_or_insert_with(defaults).crash, says_disks) {
        crash.disk = CRASHES;
    }
    spec.settle = spec.settle_for_repairs();
    Ok(spec)
}
