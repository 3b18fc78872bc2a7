//! Defines the properties, and checks the ring properties, which depend only on the configuration.
//!
//! All other properties need the run's history, and are checked by [`super::checker`].

use std::cell::OnceCell;

use serde::{Deserialize, Deserializer, Serialize};
use smallvec::SmallVec;

use super::assumptions::ViolatedPrecondition;
use crate::check::checker::Violations;
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::observation::BacklogKind;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::protocol::admin::Admin;
use crate::ring::{Layout, Ring, RingKind, movement};

/// The category of a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PropertyGroup {
    /// Guarantees visible to clients.
    Safety,
    /// Versioning and causality.
    Versions,
    /// Repair and membership.
    Repair,
    /// The contract of a single mechanism.
    Contract,
    /// The ring and the simulated world.
    World,
}

macro_rules! properties {
    ($( $(#[doc = $doc:literal])+ $variant:ident = $name:literal, $group:ident; )+) => {
        /// A property that an expectation can assert.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Property { $( $(#[doc = $doc])+ $variant, )+ }

        impl Property {
            /// All properties, in the order of the reference manual.
            pub const ALL: &'static [Property] = &[$(Property::$variant),+];

            /// Returns the name used in scenario files.
            pub const fn name(self) -> &'static str {
                match self { $( Property::$variant => $name, )+ }
            }
            /// Returns the property's category.
            pub const fn group(self) -> PropertyGroup {
                match self { $( Property::$variant => PropertyGroup::$group, )+ }
            }
            /// Looks up a property by name.
            pub fn from_name(name: &str) -> Option<Property> {
                match name { $( $name => Some(Property::$variant), )+ _ => None }
            }
        }
    };
}

properties! {
    /// At the end every acknowledged write, or one that descends from it, is on the disk of some node.
    NoLostAcknowledgedWrites = "no_lost_acknowledged_writes", Safety;
    /// At the end the write with the newest timestamp is there.
    NewestWriteWins = "newest_write_wins", Safety;
    /// A read returns every write acknowledged before it began, or newer.
    Regular = "regular", Safety;
    /// All operations fit into one order that respects time.
    Linearizable = "linearizable", Safety;
    /// A session reads what it wrote.
    ReadYourWrites = "read_your_writes", Safety;
    /// A session never reads an older version than before.
    MonotonicReads = "monotonic_reads", Safety;
    /// A session's writes take effect in its order.
    MonotonicWrites = "monotonic_writes", Safety;
    /// A write comes after what its session has read.
    WritesFollowReads = "writes_follow_reads", Safety;
    /// A refused write never takes effect.
    RefusedWritesNeverAppear = "refused_writes_never_appear", Safety;
    /// At an ack, W nodes hold the write durably.
    AcksAreHonest = "acks_are_honest", Safety;
    /// A request gets one answer at most.
    OneReplyPerRequest = "one_reply_per_request", Safety;
    /// A coordinator counts an answer for the request that it answers, and each replica once.
    AnswersCountOnce = "answers_count_once", Safety;
    /// Every value that is read was written.
    NoInventedValues = "no_invented_values", Safety;
    /// An operation succeeds if enough nodes are reachable, and only then.
    AvailableWhenReachable = "available_when_reachable", Safety;
    /// A replica never returns to an older version of a key.
    ReplicasNeverGoBack = "replicas_never_go_back", Safety;
    /// Clocks order versions as causality does.
    CausalityTracked = "causality_tracked", Versions;
    /// A key has at most as many siblings as writers.
    SiblingsBounded = "siblings_bounded", Versions;
    /// No dot is given to two values.
    DotsUnique = "dots_unique", Versions;
    /// Truncating clocks may create siblings, but loses no write.
    PruningIsSafe = "pruning_is_safe", Versions;
    /// Truncation drops the oldest entries of a clock.
    TruncationDropsOldest = "truncation_drops_oldest", Versions;
    /// A version that was replaced never comes back.
    NoResurrectedSiblings = "no_resurrected_siblings", Versions;
    /// A tombstone covers what its writer had seen.
    TombstonesWin = "tombstones_win", Versions;
    /// A deleted key does not come back.
    NoResurrectedDeletes = "no_resurrected_deletes", Versions;
    /// A write that follows a delete is not lost to its tombstone.
    RecreatedKeysSurvive = "recreated_keys_survive", Versions;
    /// At the end all replicas of a key are equal.
    Convergence = "convergence", Repair;
    /// Every hint is delivered, expired, dropped, lost or pending.
    HintsConserved = "hints_conserved", Repair;
    /// Merkle trees are equal if and only if the keys are.
    TreesAgree = "trees_agree", Repair;
    /// Read repair writes only to stale replicas, and nothing new.
    ReadRepairIsSound = "read_repair_is_sound", Repair;
    /// At the end all live nodes have one view of the members.
    ViewsConverge = "views_converge", Repair;
    /// At the end no node that has long been healthy is suspected.
    DetectorIsSound = "detector_is_sound", Repair;
    /// At the end no request or exchange is left open.
    NothingLeaks = "nothing_leaks", Repair;
    /// At the end no hint is held for a node that is up or has left.
    HintsFindOwners = "hints_find_owners", Repair;
    /// A hint is deleted as delivered only when an owner has its write.
    HintsReachOwners = "hints_reach_owners", Repair;
    /// An acknowledged batch deletes only what it carried.
    BatchesDeleteWhatTheyCarried = "batches_delete_what_they_carried", Repair;
    /// A node never forgets a membership change, and incarnation numbers never decrease.
    ViewsNeverFall = "views_never_fall", Repair;
    /// An exchange of anti-entropy does not resend a key that is unchanged since the last one.
    SecondExchangeIsQuiet = "second_exchange_is_quiet", Repair;
    /// A preference list has enough nodes, and none twice.
    ListsAreDistinct = "lists_are_distinct", World;
    /// A join or leave moves no more than it must.
    MinimalMovement = "minimal_movement", World;
    /// The ranges are the whole ring, without gap or overlap.
    RangesCoverRing = "ranges_cover_ring", World;
    /// Every version that a node gives up while ranges move is held by another node.
    OwnershipKept = "ownership_kept", World;
    /// A node that announces readiness has the data of the former owners.
    ReadyNodesAreWhole = "ready_nodes_are_whole", World;
    /// Preference lists use all racks that they can, and nodes have their fair part of the partitions.
    PlacementIsFair = "placement_is_fair", World;
    /// Every message is delivered, lost, cut or in flight.
    MessagesConserved = "messages_conserved", World;
    /// Nothing crosses a cut.
    CutsHold = "cuts_hold", World;
    /// A crashed node does nothing.
    CrashesHold = "crashes_hold", World;
    /// Every operation that began has succeeded, has failed, or is counted as unfinished.
    OperationsConserved = "operations_conserved", World;
    /// Every lost write, and every copy that a node loses, has a cause that the configuration allows.
    LossesAreExplained = "losses_are_explained", Safety;
    /// Every stale read has a cause that the configuration allows, for its key at its time.
    StaleReadsAreExplained = "stale_reads_are_explained", Safety;
    /// Every failure of an operation, of a replica or of a message has a cause that the configuration allows.
    FailuresAreExplained = "failures_are_explained", Safety;
    /// Periodic tasks run once per period, in every incarnation.
    PeriodsAreKept = "periods_are_kept", Contract;
    /// Timeouts and waits end neither earlier nor later than configured.
    TimeoutsAreKept = "timeouts_are_kept", Contract;
    /// Hints and tombstones expire neither earlier nor later than configured.
    LifetimesAreKept = "lifetimes_are_kept", Contract;
    /// Throttles, batch sizes, capacities and service times are those that were configured.
    LimitsAreKept = "limits_are_kept", Contract;
    /// A request has the right coordinator, and goes to the right owners and stand-ins.
    RequestsReachReplicas = "requests_reach_replicas", Contract;
    /// A reply follows from the answers that its coordinator has gathered.
    RepliesFollowAnswers = "replies_follow_answers", Contract;
    /// A replica answers every question with what it holds, and acknowledges only what it has stored.
    ReplicasAnswerHonestly = "replicas_answer_honestly", Contract;
    /// The clock and the stamp of a version follow from its context and its coordinator.
    VersionsFollowContexts = "versions_follow_contexts", Contract;
    /// A read repairs every replica that it found stale, and no other.
    StaleReplicasAreRepaired = "stale_replicas_are_repaired", Contract;
    /// Hints are sent when they are due, and deleted when they are acknowledged.
    HintsAreHandedOver = "hints_are_handed_over", Contract;
    /// A restarted node that is to wait for its hints does so, and no longer than it must.
    RecoveryWaitsForHints = "recovery_waits_for_hints", Contract;
    /// A peer is suspected and trusted again exactly when the detector has the evidence.
    SuspicionsFollowEvidence = "suspicions_follow_evidence", Contract;
    /// A round of gossip reaches its peers, and both sides learn what its mode says.
    GossipIsExchanged = "gossip_is_exchanged", Contract;
    /// An undisturbed exchange of anti-entropy leaves both replicas equal.
    ExchangesRepair = "exchanges_repair", Contract;
    /// A range moves with all its keys, and its former owner stops answering for it.
    RangesMoveWhole = "ranges_move_whole", Contract;
    /// A membership change does not stall while the nodes that it needs are running.
    MovesComplete = "moves_complete", Repair;
    /// A restarted process has and does nothing that only its predecessor knew of.
    IncarnationsAreSeparate = "incarnations_are_separate", Contract;
    /// Counts, failures, stale reads and latencies are those that a second account finds in the history.
    MetricsMatchHistory = "metrics_match_history", World;
    /// A client's merge of a set drops only items that some write has removed.
    MergesKeepItems = "merges_keep_items", Versions;
}

/// The result of checking a property in one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PropertyResult {
    /// No violation was found.
    Held,
    /// The property was violated.
    Violated {
        /// The number of violations.
        violations: u64,
        /// A description of one violation.
        example: String,
    },
    /// The check was inconclusive, for the given reason.
    NotJudged(#[serde(deserialize_with = "intern_reason")] Reason),
}

/// An alias, since serde would borrow a `&str` from its input.
type Reason = &'static str;

/// Reads a reason, and leaks it unless it has been read before.
#[expect(clippy::disallowed_types, reason = "no run sees this set")]
fn intern_reason<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Reason, D::Error> {
    static REASONS: std::sync::Mutex<Vec<Reason>> = std::sync::Mutex::new(Vec::new());
    let text = String::deserialize(deserializer)?;
    let mut reasons = REASONS.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if let Some(known) = reasons.iter().copied().find(|known| *known == text) {
        return Ok(known);
    }
    let reason: Reason = text.leak();
    reasons.push(reason);
    Ok(reason)
}

/// Why the replicas of a run could not be compared.
pub const NO_RUNNING_OWNERS: &str = "no key had two running owners at the end";

/// Returns the finding for `property` after a run. Without the checker's `violations`, only ring properties can be
/// checked.
pub fn judge(property: Property, rings: &Rings<'_>, violations: Option<&Violations>) -> PropertyResult {
    match property {
        Property::ListsAreDistinct => return check_each_ring(rings, lists_are_distinct),
        Property::RangesCoverRing => return check_each_ring(rings, ranges_cover_ring),
        Property::MinimalMovement => return minimal_movement(rings),
        Property::PlacementIsFair => return placement_is_fair(rings),
        _ => {}
    }
    let Some(violations) = violations else {
        return PropertyResult::NotJudged("the run has no clients");
    };
    if property == Property::Linearizable && violations.undecided() > 0 && violations.of(property).is_none() {
        return PropertyResult::NotJudged(
            "the linearizability check exceeded `measure.check_budget` for at least one key",
        );
    }
    if property == Property::Convergence && violations.lacks_running_owners {
        return PropertyResult::NotJudged(NO_RUNNING_OWNERS);
    }
    let needs_all_nodes = || {
        property
            .threats()
            .any(|threat| matches!(threat, ViolatedPrecondition::FaultsStay | ViolatedPrecondition::FaultsStayForHints))
    };
    if violations.has_failed_start && violations.of(property).is_some() && needs_all_nodes() {
        return PropertyResult::NotJudged("a restarted node found no peer and stayed down; add a `restart` step");
    }
    match (violations.of(property), violations.backlog) {
        (Some(_), Some(backlog)) if may_hold_after_backlog(property, backlog) => {
            PropertyResult::NotJudged(match backlog {
                BacklogKind::Storage => "a node's storage queue was not empty at the end; raise `settle`",
                BacklogKind::Repair => {
                    "anti-entropy was still waiting for a disk, bandwidth or its throttle at the end; raise `settle`"
                }
                BacklogKind::Clients => "client operations were still queued near the end of the run; raise `settle`",
                BacklogKind::MembershipChanges => {
                    "a join or leave was still in progress shortly before the end; raise `settle`"
                }
                BacklogKind::Gossip => "gossip was still queued in the network at the end; raise `settle`",
                BacklogKind::Hints => "a late write created a hint shortly before the end; raise `settle`",
                BacklogKind::Handoff => {
                    "hints were still waiting for bandwidth or their throttle at the end; raise `settle`"
                }
                BacklogKind::Cpu => "a node's CPU queue was not empty at the end; raise `settle`",
                BacklogKind::Network => "requests were still queued or in flight in the network at the end",
            })
        }
        (Some((violations, example)), _) => PropertyResult::Violated { violations, example: example.to_string() },
        (None, _) => PropertyResult::Held,
    }
}

/// Returns whether work still pending at the end of a run could yet satisfy `property`.
fn may_hold_after_backlog(property: Property, backlog: BacklogKind) -> bool {
    use Property::*;
    match property {
        HintsFindOwners => true,
        Convergence | NewestWriteWins | NoResurrectedSiblings | NothingLeaks => backlog != BacklogKind::Hints,
        ViewsConverge => matches!(backlog, BacklogKind::MembershipChanges | BacklogKind::Gossip),
        _ => false,
    }
}

/// A ring and the command that produced it (`None` for the initial ring).
type RingSnapshot = (Option<Admin>, Ring);

/// A run's initial ring and the ring after each admin command, in script order. Computed lazily.
pub struct Rings<'a> {
    config: &'a RunConfig,
    cache: OnceCell<Option<(Layout, Vec<RingSnapshot>)>>,
}

impl Rings<'_> {
    /// Creates the lazily computed rings for `config`.
    pub fn of(config: &RunConfig) -> Rings<'_> {
        Rings { config, cache: OnceCell::new() }
    }

    /// Returns the layout and rings, or `None` if there are no initial members.
    fn get(&self) -> Option<&(Layout, Vec<RingSnapshot>)> {
        self.cache.get_or_init(|| build_rings(self.config)).as_ref()
    }
}

fn build_rings(config: &RunConfig) -> Option<(Layout, Vec<RingSnapshot>)> {
    if config.ring.initial_members.is_empty() {
        return None;
    }
    let layout = config.layout();
    let mut rings = vec![(None, layout.initial_ring(&config.ring.initial_members))];
    for step in &config.steps {
        let Action::Admin { command, .. } = &step.action else { continue };
        let before = &rings.last().expect("the initial ring is always present").1;
        let after = match *command {
            // A random membership change may have pre-empted a scripted one, which the cluster then ignores.
            Admin::Join(node) | Admin::Replace { new: node, .. } if before.is_member(node) => continue,
            Admin::Leave(node) | Admin::Replace { old: node, .. } if !before.is_member(node) => continue,
            Admin::Leave(node) if before.holders() == [node] => continue,
            Admin::Join(node) => layout.after_join(before, node),
            Admin::Leave(node) => layout.after_leave(before, node),
            Admin::Replace { old, new } => layout.after_replace(before, old, new),
        };
        rings.push((Some(*command), after));
    }
    Some((layout, rings))
}

/// A violation counter that keeps a description of only the first violation.
#[derive(Default)]
struct ViolationCount {
    count: u64,
    first: Option<String>,
}

impl ViolationCount {
    fn add(&mut self, describe: impl FnOnce() -> String) {
        self.count += 1;
        self.first.get_or_insert_with(describe);
    }

    fn finding(self) -> PropertyResult {
        self.first.map_or(PropertyResult::Held, |example| PropertyResult::Violated { violations: self.count, example })
    }
}

fn check_each_ring(rings: &Rings<'_>, find_violations: fn(&Layout, &Ring) -> Vec<String>) -> PropertyResult {
    let Some((layout, rings)) = rings.get() else { return PropertyResult::NotJudged("the ring has no members") };
    let mut violations = ViolationCount::default();
    for message in rings.iter().flat_map(|(_, ring)| find_violations(layout, ring)) {
        violations.add(|| message);
    }
    violations.finding()
}

fn describe_when(names: &[String], command: Option<Admin>) -> String {
    command.map_or("at the start".into(), |command| format!("after {}", command.described(names)))
}

fn format_nodes(names: &[String], nodes: &[NodeId]) -> String {
    let names: Vec<&str> = nodes.iter().map(|node| names[node.index()].as_str()).collect();
    if names.is_empty() { "no node".into() } else { names.join(", ") }
}

/// Returns the subset of `nodes` in `region`.
fn in_region(layout: &Layout, nodes: &[NodeId], region: u32) -> Vec<NodeId> {
    nodes.iter().copied().filter(|node| layout.config().nodes[node.index()].region == region).collect()
}

fn lists_are_distinct(layout: &Layout, ring: &Ring) -> Vec<String> {
    let n = ring.replicas();
    let region_replicas =
        |(&replicas, region): (&u32, u32)| in_region(layout, ring.holders(), region).len().min(replicas as usize);
    let required = match layout.per_region() {
        [] => (n as usize).min(ring.holders().len()),
        replicas => replicas.iter().zip(0..).map(region_replicas).sum(),
    };
    let violations = ring.range_ends().iter().filter_map(|&end| {
        let list = ring.replicas_of(end, n);
        let distinct = (0..list.len()).filter(|&index| !list[..index].contains(&list[index])).count();
        let length = list.len();
        if distinct != length || length < required {
            Some(format!(
                "the preference list of segment {end} is too short or has duplicates: length {length}, {distinct} \
                 distinct, {required} required"
            ))
        } else {
            None
        }
    });
    violations.collect()
}

fn ranges_cover_ring(layout: &Layout, ring: &Ring) -> Vec<String> {
    // With `modulo`, a segment is a residue class rather than a range, so adjacent segments share no boundary.
    let are_ranges = !matches!(layout.config().kind, RingKind::Modulo);
    let mut violations = Vec::new();
    let mut expected_start = None;
    for segment in (0..ring.segments()).map(SegmentId) {
        if ring.replicas_of(segment, 1).is_empty() {
            violations.push(format!("segment {segment} has no owner"));
        }
        // Each segment must start where the previous one ends, wrapping around after the last.
        let bounds = layout.segment_bounds(segment);
        if are_ranges && expected_start.is_some_and(|expected_start| expected_start != bounds.start) {
            violations.push(format!("there is a gap or an overlap before segment {segment}"));
        }
        expected_start = Some(bounds.end);
    }
    if are_ranges && ring.segments() > 0 && expected_start != Some(layout.segment_bounds(SegmentId(0)).start) {
        violations.push("there is a gap or an overlap between the last segment and the first".to_string());
    }
    violations
}

/// Checks that only the joining node gains segments in a join, and only the leaving node loses them in a leave.
fn minimal_movement(rings: &Rings<'_>) -> PropertyResult {
    let names = &rings.config.node_names;
    let Some((layout, rings)) = rings.get() else { return PropertyResult::NotJudged("the ring has no members") };
    if rings.len() < 2 {
        return PropertyResult::NotJudged("no node joins or leaves");
    }
    let mut violations = ViolationCount::default();
    for pair in rings.windows(2) {
        let [(_, before), (Some(command), after)] = pair else { continue };
        for change in movement(before, after, layout.config().replicas) {
            let contains_only = |nodes: &[NodeId], node: NodeId| nodes.iter().all(|other| *other == node);
            let is_minimal = match *command {
                Admin::Join(node) => contains_only(&change.gainers, node),
                Admin::Leave(node) => contains_only(&change.losers, node),
                Admin::Replace { old, new } => {
                    contains_only(&change.gainers, new) && contains_only(&change.losers, old)
                }
            };
            if !is_minimal {
                violations.add(|| {
                    let new_owners = format_nodes(names, &change.gainers);
                    let losers = format_nodes(names, &change.losers);
                    let when = describe_when(names, Some(*command));
                    let segment = change.segment;
                    format!("{when}, segment {segment} moves unnecessarily from {losers} to {new_owners}")
                });
            }
        }
    }
    violations.finding()
}

/// Checks that, in every ring, preference lists span as many racks as possible and nodes own partitions in proportion
/// to their weight.
fn placement_is_fair(rings: &Rings<'_>) -> PropertyResult {
    let names = &rings.config.node_names;
    let Some((layout, rings)) = rings.get() else { return PropertyResult::NotJudged("the ring has no members") };
    let ring_config = layout.config();
    let mut violations = ViolationCount::default();
    let mut has_replacement = false;
    for (command, ring) in rings {
        has_replacement |= matches!(command, Some(Admin::Replace { .. }));
        let mut check_list = |holders: &[NodeId], list: &[NodeId], replicas: u32, end: SegmentId| {
            let total_racks = rack_count(layout, holders);
            let required = holders.len().min(replicas as usize);
            let is_spread =
                !ring_config.spread.minds_racks() || rack_count(layout, list) >= total_racks.min(list.len());
            if !is_spread || list.len() != required {
                violations.add(|| {
                    let when = describe_when(names, *command);
                    let owners = format_nodes(names, list);
                    let racks = rack_count(layout, list);
                    if is_spread {
                        format!("{when}, segment {end} is placed on {owners}, but its replica count must be {required}")
                    } else {
                        format!(
                            "{when}, the replicas of segment {end} ({owners}) span only {racks} of {total_racks} \
                             racks"
                        )
                    }
                });
            }
        };
        for &end in ring.range_ends() {
            let list = ring.replicas_of(end, ring_config.replicas);
            if layout.per_region().is_empty() && ring_config.spread.minds_racks() {
                check_list(ring.holders(), list, ring_config.replicas, end);
            }
            for (&replicas, region) in layout.per_region().iter().zip(0..) {
                check_list(&in_region(layout, ring.holders(), region), &in_region(layout, list, region), replicas, end);
            }
        }
        // A replacement inherits its predecessor's partitions, regardless of its own capacity.
        if matches!(ring_config.kind, RingKind::EqualPartitions { .. }) && !has_replacement {
            let total_weight: f64 = ring.members().iter().map(|&member| weight(layout, member)).sum();
            // After many minimal-movement changes, nodes of unequal capacity can be off by up to two partitions.
            let tolerance = if ring_config.by_capacity { 2.0 } else { 1.0 };
            for &member in ring.members() {
                let fair_share = f64::from(ring.segments()) * weight(layout, member) / total_weight;
                let owned = ring.partition_owners().iter().filter(|owner| **owner == member).count();
                if (owned as f64 - fair_share).abs() >= tolerance {
                    let when = describe_when(names, *command);
                    let member = &names[member.index()];
                    violations.add(|| {
                        format!(
                            "{when}, {member} owns {owned} of the ring's partitions, but should own about \
                             {fair_share:.1}"
                        )
                    });
                }
            }
        }
    }
    violations.finding()
}

/// Returns the weight that determines a node's fair share of partitions.
fn weight(layout: &Layout, node: NodeId) -> f64 {
    match layout.config().nodes[node.index()].capacity {
        capacity if layout.config().by_capacity || capacity == 0.0 => capacity,
        _ => 1.0,
    }
}

fn rack_count(layout: &Layout, nodes: &[NodeId]) -> usize {
    let mut racks: SmallVec<u32, 16> = nodes.iter().map(|node| layout.config().nodes[node.index()].rack).collect();
    racks.sort_unstable();
    racks.dedup();
    racks.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn property_names_round_trip() {
        assert_eq!(Property::from_name("minimal_movement"), Some(Property::MinimalMovement));
        for property in Property::ALL {
            assert_eq!(Property::from_name(property.name()), Some(*property));
        }
    }
}
