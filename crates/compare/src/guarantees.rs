//! Finds the guarantees that a change removed. Losing a guarantee counts as worse whatever the runs showed, since the
//! runs that would show it may be rare.

use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::{Origin, PropertyGuarantee, Reason, guarantees_by_group};
use dynamo_sim_core::check::{Property, ViolatedPrecondition};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Deletes;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::{GroupQuorums, Overlap, Quorums, ReplicationFactors};
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

use super::client_groups::Predecessors;
use super::run::StoredRun;

/// A threat is a reason why a property can be violated. If one of these threats appears, a guarantee counts as lost
/// even if the property was not guaranteed before. For example, a store that orders writes by timestamp never
/// guarantees fresh reads, but going from QUORUM to ONE is still a loss.
const CRITICAL_THREATS: [(Property, &[ViolatedPrecondition]); 2] = [
    (
        Property::Regular,
        &[ViolatedPrecondition::PartialQuorums, ViolatedPrecondition::LevelsMiss, ViolatedPrecondition::SloppyQuorums],
    ),
    (Property::AcksAreHonest, &[ViolatedPrecondition::EarlyAcks]),
];

/// How a guarantee was weakened, with the reason.
pub(super) enum Weakening<'a> {
    /// The new configuration no longer gives the guarantee.
    Lost(&'a str),
    /// The guarantee is missing only because the faults differ or `settle` is short.
    Untested(&'a str),
}

impl Weakening<'_> {
    pub(super) fn into_loss_reason(self) -> Option<String> {
        if let Weakening::Lost(reason) = self { Some(reason.into()) } else { None }
    }
}

/// Returns the guarantees that the new scenario loses even if both sides have the same machine and network speeds. The
/// key is an index into each list in `clients` and a property, and the value is the reason for the loss.
///
/// Some guarantees rest on a bound on how long a request takes. Queues are unbounded, so any CPU time, however short,
/// removes that bound. Such a change of speed is not a protocol change, and must not hide one either. The sides are
/// therefore compared at the old speeds, at the new speeds and with ideal timing.
pub(super) fn lost_guarantees(
    specs @ [old, new]: [&Spec; 2],
    clients: &[Vec<Option<&str>>; 2],
    faults_differ: bool,
) -> BTreeMap<(usize, Property), String> {
    let mut lost = BTreeMap::new();
    for speeds in [old, new, &old.with_ideal_timing()] {
        let [old_lists, new_lists] =
            [0, 1].map(|side| guarantees_by_group(&specs[side].with_timing_from(speeds), &clients[side]));
        for (index, (old_list, new_list)) in old_lists.iter().zip(&new_lists).enumerate() {
            for (property, before, after) in zip_by_property([old_list, new_list]) {
                if let Some(reason) =
                    find_weakening(property, before, after, faults_differ).and_then(Weakening::into_loss_reason)
                {
                    lost.entry((index, property)).or_insert(reason);
                }
            }
        }
    }
    lost
}

/// Pairs the old and new guarantees of each property.
pub(super) fn zip_by_property(
    [old, new]: [&[PropertyGuarantee]; 2],
) -> impl Iterator<Item = (Property, &PropertyGuarantee, &PropertyGuarantee)> {
    old.iter().filter_map(move |old| {
        Some((Property::from_name(&old.property)?, old, new.iter().find(|new| new.property == old.property)?))
    })
}

pub(super) fn find_weakening<'a>(
    property: Property,
    old: &PropertyGuarantee,
    new: &'a PropertyGuarantee,
    faults_differ: bool,
) -> Option<Weakening<'a>> {
    // Old formats store no reasons. If their scenario is unreadable too, we cannot tell which reasons are new.
    if !old.guaranteed && old.reasons.is_empty() {
        return None;
    }
    let old_kinds: Vec<_> = old.reasons.iter().map(threat_kind).collect();
    let is_added = |reason: &&Reason| !old_kinds.contains(&threat_kind(reason)) && !is_repair_policy(reason);
    let added: Vec<_> = new.reasons.iter().filter(is_added).collect();
    if let Some(reason) = added.iter().find(|reason| is_critical_threat(property, reason)) {
        return Some(Weakening::Lost(&reason.text));
    }

    // Ignore the threat of late writes (versions left by a failed or duplicated write) here. It is nearly always
    // present, so counting it would hide the loss of a guarantee for any other reason.
    let other_reasons: Vec<_> = old.reasons.iter().filter(|reason| !is_late_write_threat(reason)).collect();
    // For `AcksAreHonest`, only `EarlyAcks` (handled above) is a real loss. Its other threats merely prevent the
    // checker from verifying the property.
    if property == Property::AcksAreHonest || other_reasons.iter().any(|reason| reason.origin == Origin::Configuration)
    {
        return None;
    }

    let had_late_writes = old.reasons.iter().any(is_late_write_threat);
    for reason in added {
        if had_late_writes && is_late_write_threat(reason) {
            continue;
        }
        let is_caused_by_change = match reason.origin {
            Origin::Configuration => true,
            Origin::Faults => !faults_differ && other_reasons.is_empty(),
            Origin::Settle | Origin::Runs => false,
        };
        if is_caused_by_change {
            return Some(Weakening::Lost(&reason.text));
        }
    }
    if old.guaranteed && !new.guaranteed {
        return Some(Weakening::Untested(&new.because));
    }
    None
}

/// Returns the kind of threat. Consistency levels (such as ONE) and counts (such as R=1) are two notations for the same
/// quorums, so `LevelsMiss` is treated as `PartialQuorums`.
fn threat_kind(reason: &Reason) -> String {
    reason.kind.replace(ViolatedPrecondition::LevelsMiss.name(), ViolatedPrecondition::PartialQuorums.name())
}

fn is_critical_threat(property: Property, reason: &Reason) -> bool {
    let entries = CRITICAL_THREATS.iter().filter(|(threatened, _)| *threatened == property);
    entries.flat_map(|(_, threats)| *threats).any(|threat| threat.name() == reason.kind)
}

/// A policy for anti-entropy or gossip is judged by what its runs show. Otherwise every such policy would be worse.
fn is_repair_policy(reason: &Reason) -> bool {
    [ViolatedPrecondition::RepairByPolicy, ViolatedPrecondition::GossipByPolicy]
        .iter()
        .any(|threat| threat.name() == reason.kind)
}

fn is_late_write_threat(reason: &Reason) -> bool {
    ViolatedPrecondition::OF_LATE_WRITES.iter().any(|threat| threat.name() == reason.kind)
}

/// The quorums of a new client group, and the distinct ones of the old groups that did its reads and its writes.
#[derive(PartialEq)]
struct QuorumChange {
    old_readers: Vec<GroupQuorums>,
    old_writers: Vec<GroupQuorums>,
    new: GroupQuorums,
}

fn distinct_quorums(quorums: &Quorums<'_>, groups: &[&ClientGroup]) -> Vec<GroupQuorums> {
    let mut distinct = Vec::new();
    for group in groups {
        let group_quorums = quorums.for_group(group);
        if !distinct.contains(&group_quorums) {
            distinct.push(group_quorums);
        }
    }
    distinct
}

/// Returns the client groups whose read quorums no longer intersect some group's write quorums, by property and reason.
///
/// Comparing threats would miss this if other quorums on the same keys never intersected, as with `local_quorum` in two
/// regions. The old scenario then already has the threat.
pub(super) fn lost_overlaps<'a>(old: &'a Spec, new: &'a Spec) -> BTreeMap<(Property, &'static str), Vec<&'a str>> {
    let before = Quorums::new(old);
    let after = Quorums::new(new);
    let predecessors = Predecessors::new(old, new);
    // Merge groups with equal quorums, because every pair is examined.
    let mut classes: Vec<(QuorumChange, Vec<&str>)> = Vec::new();
    for new_group in &new.clients {
        let quorums = QuorumChange {
            old_readers: distinct_quorums(&before, &predecessors.find(new_group, ClientGroup::reads)),
            old_writers: distinct_quorums(&before, &predecessors.find(new_group, ClientGroup::writes)),
            new: after.for_group(new_group),
        };
        match classes.iter_mut().find(|(class_quorums, _)| *class_quorums == quorums) {
            Some((_, names)) => names.push(&new_group.name),
            None => classes.push((quorums, vec![&new_group.name])),
        }
    }

    let mut lost: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (reader, names) in &classes {
        let weakened = |writer: &QuorumChange| {
            let mut old_overlaps = Vec::new();
            for old_reader in &reader.old_readers {
                old_overlaps.extend(writer.old_writers.iter().filter_map(|old| before.overlap(old_reader, old)));
            }
            let old_overlap = old_overlaps.into_iter().min()?;
            after.overlap(&reader.new, &writer.new).filter(|new_overlap| *new_overlap < old_overlap)
        };
        let loss = if weakened(reader) == Some(Overlap::None) {
            let is_local = reader.old_readers.iter().all(GroupQuorums::has_local_reads);
            let reason = if is_local {
                "local quorums no longer overlap"
            } else {
                "their read and write quorums no longer overlap"
            };
            (Property::ReadYourWrites, reason)
        } else if classes.iter().any(|(writer, _)| weakened(writer).is_some()) {
            (Property::Regular, "the read quorums no longer overlap some clients' write quorums")
        } else {
            continue;
        };
        lost.entry(loss).or_default().extend(names);
    }
    lost
}

/// Returns how long a delete is remembered, or `None` for forever.
pub(super) fn tombstone_lifetime(spec: &Spec) -> Option<Span> {
    match spec.cluster.deletes {
        Deletes::Tombstone { keep, .. } => keep,
        Deletes::Remove => Some(Span::ZERO),
    }
}

/// Returns the hint window, if clients delete and the change reduced the tombstone lifetime to less than that window.
/// An outage that hints used to cover can then undo a delete.
pub(super) fn newly_unsafe_hint_window(old: &Spec, new: &Spec) -> Option<Span> {
    let window = hint_window_beyond_tombstones(new)?;
    let is_new = hint_window_beyond_tombstones(old).is_none()
        && has_lower_limit(ViolatedPrecondition::TombstonesExpire, [old, new]);
    if is_new && new.threats().including_long_term().has(ViolatedPrecondition::TombstonesExpire) {
        Some(window)
    } else {
        None
    }
}

fn hint_window_beyond_tombstones(spec: &Spec) -> Option<Span> {
    let window = spec.cluster.hints.as_on()?.window?;
    (tombstone_lifetime(spec)? < window).then_some(window)
}

/// Returns a note for each threat that the runs are too short to trigger, if it is new or now takes effect sooner.
pub(super) fn long_run_warnings(old: &Spec, new: &Spec) -> Vec<String> {
    let within_runs = new.threats();
    let [old_long_run, new_long_run] = [old, new].map(|spec| spec.threats().including_long_term());
    let is_new = |threat: &ViolatedPrecondition| {
        new_long_run.has(*threat)
            && !within_runs.has(*threat)
            && (!old_long_run.has(*threat) || has_lower_limit(*threat, [old, new]))
    };
    let threats = Property::NoLostAcknowledgedWrites.threats().filter(is_new);
    threats
        .map(|threat| {
            let prefix = if old_long_run.has(threat) { "sooner in new than in old" } else { "only in new" };
            format!(
                "{prefix}: {}; this voids the guarantee against lost writes, but these runs are too short to trigger \
                 it",
                threat.reason()
            )
        })
        .collect()
}

/// Returns whether the new scenario lowers a lifetime or count at which this threat takes effect.
fn has_lower_limit(threat: ViolatedPrecondition, specs: [&Spec; 2]) -> bool {
    let [old, new] = specs.map(|spec| threat_limits(threat, spec).map(|limit| limit.unwrap_or(u64::MAX)));
    old.iter().zip(&new).any(|(old, new)| new < old)
}

fn threat_limits(threat: ViolatedPrecondition, spec: &Spec) -> [Option<u64>; 2] {
    match (threat, spec.cluster.deletes, spec.cluster.hints.as_on()) {
        (ViolatedPrecondition::TombstonesExpire, Deletes::Tombstone { keep, .. }, _) => [keep.map(|keep| keep.0), None],
        (ViolatedPrecondition::HintsLimited, _, Some(hints)) => [hints.ttl.map(|ttl| ttl.0), hints.max_per_node],
        _ => [None; 2],
    }
}

/// If each key has fewer replicas than before, returns a row label and the `[old, new]` counts. Otherwise does so if
/// fewer regions hold replicas. Runs would show such a change only as a gain (less to repair), unless they lose several
/// disks or a region.
pub(super) fn reduced_replication(old: &Spec, new: &Spec) -> Option<(&'static str, [u32; 2])> {
    let replicas = [old, new].map(|spec| ReplicationFactors::new(spec, &NameTable::of(spec)));
    let copies = replicas.each_ref().map(|replicas| replicas.replica_counts(None).n);
    let regions = replicas.map(|replicas| replicas.per_region.iter().filter(|copies| **copies > 0).count() as u32);
    [("copies", copies), ("regions with copies", regions)].into_iter().find(|(_, [old, new])| (1..*old).contains(new))
}

/// If the worst-placed range spans fewer regions, racks or nodes than before, returns a row label and the `[old, new]`
/// counts. Only the runs know that, because a policy may have placed the replicas.
pub(super) fn reduced_spread(runs: [&[StoredRun]; 2]) -> Option<(&'static str, [u32; 2])> {
    [(2, "regions with copies"), (1, "racks with copies"), (0, "nodes with copies")].into_iter().find_map(
        |(index, label)| {
            let [old, new] = runs.map(|runs| runs.iter().filter_map(|run| run.min_domains[index]).min());
            (new? < old?).then_some((label, [old?, new?]))
        },
    )
}

/// Counts the enabled mechanisms, out of hints and periodic anti-entropy, that deliver a missed write to a replica even
/// if no client accesses the key.
pub(super) fn count_background_repairs(spec: &Spec) -> u32 {
    let has_hints = spec.cluster.hints.as_on().is_some();
    let has_anti_entropy = spec.cluster.anti_entropy.as_on().is_some_and(|repair| repair.every.is_some());
    u32::from(has_hints) + u32::from(has_anti_entropy)
}
