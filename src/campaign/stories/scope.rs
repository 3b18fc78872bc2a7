//! What all stories of a setting share: the user's cluster on a network of short, constant delays, and the key.
//!
//! Any message may be late, so the user's delays decide nothing. With constant ones, a late message is sure to be
//! overtaken by the following operations, and sure to arrive before any timeout.

use crate::campaign::verdicts::checklist::Handling;
use std::sync::Arc;

use super::clients::Clients;
use super::faults::Faults;
use super::goals::Goal;
use crate::campaign::plan::Campaign;
use crate::check::Property;
use crate::check::assumptions::Threat;
use crate::cluster::config::RunConfig;
use crate::cluster::precomputed::Precomputed;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::measure::judged::SETTLE_FOR_REPAIRS;
use crate::protocol::config::{Deletes, Fanout, Quorum, WriteCoordinator};
use crate::scenario::build::config_or_error;
use crate::scenario::decode::defaults;
use crate::scenario::files::Files;
use crate::scenario::input_error::InputError;
use crate::scenario::name_table::NameTable;
use crate::scenario::source::{Edited, Source};
use crate::scenario::spec::{Chaos, ClientGroup, Mechanism, Position, Spec, Versioning};
use crate::scenario::story_file::StoryFile;
use crate::scenario::swarm::{FaultKind, Swarm};
use crate::scenario::{Draft, Setting, load};

/// The clients of a scenario that has none.
const CLIENTS: &str =
    r#"[{ "count": 2, "arrival": "closed", "mix": { "get": 1, "put": 1, "update": 1, "delete": 1 } }]"#;

/// With these, the later of two writes need not have the higher timestamp, or may not replace the other.
const MISORDERED: [Threat; 6] = [
    Threat::TimestampsDiscard,
    Threat::TimestampsSkewed,
    Threat::TimestampsOfForwards,
    Threat::TimestampsTie,
    Threat::TimestampsCount,
    Threat::TimestampsRenewed,
];

/// Stories wait for tombstones and hints to expire only if they do so within this time.
const LONGEST_WAIT: Span = Span::from_secs(300);

/// The times of a story, which follow from the shortest timeout of the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// The delay of a message within a region.
    pub hop: Span,
    /// Long enough for all messages that an operation leaves behind.
    pub pause: Span,
    /// The delay of an answer that others overtake.
    pub slow: Span,
    /// The delay of a write that the following operations overtake.
    pub late: Span,
}

impl Pace {
    fn of(spec: &Spec) -> Pace {
        let (cluster, of_clients) = (&spec.cluster, spec.clients.iter().map(|group| group.timeout.0));
        let coordination = &cluster.coordination;
        let timeouts = [coordination.peer_timeout.0, coordination.timeout.0, coordination.timeout_of_puts()];
        let shortest = timeouts.into_iter().chain(of_clients).flatten().fold(Span::from_ms(100), Span::min);
        let hop = Span((shortest.0 / 1_000).max(2));
        // Where the scenario's delays keep two writes from sharing a timestamp, the pauses do.
        let tick = match &cluster.versioning {
            Versioning::LastWriteWins(it) if !spec.threats().has(Threat::TimestampsTie) => it.tick,
            _ => Span::ZERO,
        };
        Pace { hop, pause: tick.max(hop * 10), slow: hop * 50, late: hop * 500 }
    }

    /// Long enough for late messages, and for coordinators to turn to other nodes.
    pub fn patience(&self) -> Span {
        self.late * 5
    }

    /// How far a skewed clock is ahead. Any skew does harm that exceeds the time between two writes.
    pub fn skew(&self) -> Span {
        self.late * 2
    }
}

/// A node that can play a part.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    pub node: NodeId,
    pub is_owner: bool,
    /// Nodes of one class can swap their parts without changing a story.
    pub class: u64,
}

pub(crate) struct Scope {
    /// The scenario without a script, as a file.
    pub(super) file: StoryFile,
    pub(crate) spec: Spec,
    pub(super) files: Files,
    pub(super) precomputed: Arc<Precomputed>,
    pub(crate) names: NameTable,
    pub(crate) pace: Pace,
    /// The time that the cluster gets to come to rest.
    pub(super) settle: Span,
    pub(super) position: Position,
    /// The owners of the key in the order of its preference list, then other nodes.
    pub(super) parts: Vec<Part>,
    pub(super) joiner: Option<NodeId>,
    pub(super) casts: Vec<Clients>,
    pub(super) faults: Faults,
    /// Whether the clock or the timestamp of a write can make it replace one that it should not.
    pub(super) hides_writes: bool,
    pub(crate) goals: Vec<Goal>,
    /// The goals that a longer `settle` than that of stories would guarantee.
    pub(super) unsettled: Vec<Property>,
    /// Whether a base has clients for a scenario without any.
    pub(crate) inherits_clients: bool,
    /// What becomes of each expectation.
    pub(crate) handlings: Vec<Handling>,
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
        let (names, pace) = (NameTable::of(&user), Pace::of(&user));
        let file = StoryFile::new(&draft, &user, pace.hop, pace.slow * 4);
        let text = file.without_script();
        let loaded = load(&Edited { name: source.name(), text: &text, of: source }, &[]);
        let mut loaded = loaded.map_err(|errors| InputError::new(errors.to_string()))?;
        let spec = loaded.settings.remove(0).spec;
        let config = config_or_error(&spec, spec.seed.0, &loaded.files)?;
        let faults = Faults::of(&user, user.chaos.as_ref().expect("it was given some"), &names);
        let mut spares = (0..names.nodes.len() as u32).map(NodeId).filter(|node| !names.nodes[node.index()].member);
        let joiner = spares.find(|node| faults.may_hit(FaultKind::MembershipChange, *node));
        let (position, owners, others) = weakest_key(&config, joiner)?;
        let (goals, handlings) = Goal::all_of(campaign, setting.number, &user, swarm.has_added_properties());
        let threats = user.threats();
        let unsettled = goals.iter().map(|goal| goal.property).filter(|it| threats.lacks_only_time(*it)).collect();
        let hides_writes = match &user.cluster.versioning {
            Versioning::Dotted(dotted) => !dotted.new_id_after_wipe,
            Versioning::LastWriteWins(_) => MISORDERED.iter().any(|threat| threats.has(*threat)),
            Versioning::VectorClock(_) | Versioning::NewestSibling => true,
        };
        let (casts, precomputed) = (Clients::all_of(&user, &names), Arc::new(Precomputed::of(&config)));
        let (files, settle, parts) = (loaded.files, user.settle, Vec::new());
        #[rustfmt::skip]
        let mut scope = Scope {
            file, spec, files, precomputed, names, pace, settle, position, parts, joiner, casts, faults, goals, unsettled, handlings,
            hides_writes, inherits_clients: !workload_of_a_base(source).is_empty(),
        };
        scope.parts = scope.parts_of(&owners, &others);
        Ok(scope)
    }

    fn parts_of(&self, owners: &[NodeId], others: &[NodeId]) -> Vec<Part> {
        let cluster = &self.spec.cluster;
        let roles = || self.casts.iter().flat_map(|cast| [&cast.writer, cast.reader()]);
        let is_sloppy = roles().any(|role| role.group.quorum.unwrap_or(cluster.replication.quorum) == Quorum::Sloppy);
        let mut distinct = Vec::new();
        owners.iter().for_each(|owner| distinct.extend((!distinct.contains(owner)).then_some(*owner)));
        // Wherever the order of the preference list decides who is asked, no two owners are alike.
        let are_alike = cluster.reads.ask == Fanout::All
            && !matches!(
                cluster.coordination.write_coordinator,
                WriteCoordinator::First | WriteCoordinator::FastestReader
            )
            && roles().all(|role| !role.keeps_its_node() && role.group.n.is_none())
            && self.joiner.is_none()
            && distinct.len() == owners.len();
        let place = |node: &NodeId| {
            let contacts = Vec::from_iter(roles().map(|role| role.contacts.contains(&node.index())));
            (&self.names.nodes[node.index()].region, contacts, self.faults.mask(*node))
        };
        let mut nodes = distinct.clone();
        for other in others.iter().filter(|other| !owners.contains(other)) {
            let is_stand_in = nodes.len() < distinct.len() + if is_sloppy { owners.len() } else { 1 };
            let is_new = nodes[distinct.len()..].iter().all(|known| place(known) != place(other));
            nodes.extend(((is_stand_in || is_new) && !nodes.contains(other)).then_some(*other));
        }
        nodes.extend(self.joiner);
        let part = |(at, node): (usize, &NodeId)| {
            let is_owner = at < distinct.len();
            let first_alike =
                nodes.iter().position(|other| place(other) == place(node)).filter(|_| are_alike && is_owner);
            Part { node: *node, is_owner, class: first_alike.unwrap_or(at) as u64 }
        };
        nodes.iter().enumerate().map(part).collect()
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        &self.names.nodes[node.index()].name
    }

    pub(crate) fn owners(&self) -> impl Iterator<Item = NodeId> {
        self.parts.iter().filter(|part| part.is_owner).map(|part| part.node)
    }

    /// Whether stories may have this kind of fault.
    pub(crate) fn has(&self, kind: FaultKind) -> bool {
        self.faults.has(kind) && (kind != FaultKind::MembershipChange || self.joiner.is_some())
    }

    /// The classes of `chaos` that are on, if stories have nothing of any of them. A slow node and a bad link are tried as
    /// far as late messages go.
    pub(crate) fn untried_classes(&self, chaos: Option<&Chaos>) -> Vec<&'static str> {
        let Some(chaos) = chaos.filter(|chaos| chaos.present.0 > 0.0) else { return Vec::new() };
        let is_tried = FaultKind::ALL.into_iter().any(|kind| self.has(kind))
            || chaos.slow.as_on().is_some()
            || chaos.link.as_on().is_some();
        if is_tried { Vec::new() } else { chaos.classes_on() }
    }

    /// What else this cluster and its clients can do, and no story does.
    pub(crate) fn beyond(&self) -> impl Iterator<Item = &'static str> {
        let any = |test: fn(&ClientGroup) -> bool| self.casts.iter().any(|cast| test(&cast.writer.group));
        let (cluster, hints) = (&self.spec.cluster, self.spec.cluster.hints.as_on());
        let keeps_long =
            self.tombstone_life().is_none() && matches!(cluster.deletes, Deletes::Tombstone { keep: Some(_), .. });
        let all = [
            (self.joiner.is_some(), "leaves, other orders in which nodes learn of a join"),
            (any(|group| group.retries > 0), "retries of clients"),
            (any(|group| group.shares().remove > 0.0), "removals from sets"),
            (any(ClientGroup::deletes) && keeps_long, "outages that outlast tombstones"),
            (hints.is_some_and(|it| it.window.is_some() || it.ttl > Some(LONGEST_WAIT)), "outages that outlast hints"),
            (matches!(cluster.versioning, Versioning::VectorClock(_)), "clocks that grow until they are truncated"),
        ];
        all.into_iter().filter_map(|(applies, words)| applies.then_some(words))
    }

    /// How long it takes until a scan has dropped an undelivered hint, if a story can wait for that.
    pub(super) fn hint_life(&self) -> Option<Span> {
        let hints = self.spec.cluster.hints.as_on()?;
        let scans = hints.scan_every.map_or(Span::ZERO, |every| every.min(LONGEST_WAIT) * 2);
        hints.ttl.filter(|ttl| *ttl <= LONGEST_WAIT).map(|ttl| ttl + scans + self.pace.patience())
    }

    /// How long tombstones are kept, if a story can wait until they have expired.
    pub(super) fn tombstone_life(&self) -> Option<Span> {
        match self.spec.cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.filter(|keep| *keep <= LONGEST_WAIT),
            Deletes::Remove => Some(Span::ZERO),
        }
    }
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
    if spec.clients.is_empty() {
        let usual = [("clients".into(), CLIENTS.into())];
        let loaded = draft.clone().with_overrides(if of_a_base.is_empty() { &usual } else { of_a_base }).ok();
        let loaded = loaded.and_then(|draft| draft.with_defaults());
        let Spec { clients, chaos, .. } = loaded.ok_or_else(|| InputError::new("the stories need `clients`"))?;
        (spec.clients, spec.chaos) = (clients, spec.chaos.or(chaos));
    }
    spec.chaos.get_or_insert_with(|| {
        let mut chaos: Chaos = defaults();
        if let Mechanism::On(crash) = &mut chaos.crash {
            crash.disk = crate::scenario::swarm::CRASHES;
        }
        chaos
    });
    for times in [1, 3, 6] {
        spec.settle = spec.settle.max(SETTLE_FOR_REPAIRS * times);
        if !spec.threats().lacks_only_time(Property::Convergence) {
            break;
        }
    }
    Ok(spec)
}

/// The position of a key whose copies are on the fewest nodes, and that the joiner will own if any is so. With it come
/// its owners and the other members, in the order of its preference list.
fn weakest_key(config: &RunConfig, joiner: Option<NodeId>) -> Result<(Position, Vec<NodeId>, Vec<NodeId>), InputError> {
    let members = &config.ring.initial_members;
    if members.is_empty() {
        return Err(InputError::new("the stories need a ring that has members from the start"));
    }
    let layout = config.layout();
    let ring = layout.initial_ring(members);
    let joined = joiner.map(|joiner| (joiner, layout.after_join(&ring, joiner)));
    let strength = |segment: &SegmentId| {
        let owners = ring.replicas_of(*segment, ring.replicas());
        let distinct = (0..owners.len()).filter(|at| !owners[..*at].contains(&owners[*at])).count();
        (distinct, joined.as_ref().is_some_and(|(joiner, after)| !after.holds(*joiner, *segment)))
    };
    let segment = (0..ring.segments()).map(SegmentId).min_by_key(strength).expect("a ring has a segment");
    let owners = ring.replicas_of(segment, ring.replicas()).to_vec();
    Ok((Position(layout.middle_of(segment)), owners, [ring.list(segment), members].concat()))
}
