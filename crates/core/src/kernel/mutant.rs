//! Mutation testing: bugs seeded in production code to show that the property checks catch them.
//!
//! In release builds, [`is`] is a constant `false`, so the mutants add no branches. In debug builds, one mutant at a
//! time can be enabled process-wide. This file lists the mutants. Each is implemented in the code that it affects, and
//! `tests/mutants` verifies that it is caught.

#[cfg(debug_assertions)]
use std::sync::atomic::{AtomicU8, Ordering};

/// How a bug is caught.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CaughtBy {
    /// By a test of one function or a small example, without a search over seeds.
    Check(&'static str),
    /// By the named property, within the given number of seeds.
    Seeds(&'static str, u32),
}

macro_rules! mutants {
    ($( $(#[doc = $doc:literal])+ $name:ident $constant:ident = $place:literal, $what:literal, $caught_by:expr; )+) => {
        /// A seeded bug.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Mutant { $( $(#[doc = $doc])+ $name, )+ }

        impl Mutant {
            $( #[doc = concat!("The ", $place, " ", $what, ".")] pub const $constant: Mutant = Mutant::$name; )+

            /// All seeded bugs.
            pub const ALL: &'static [Mutant] = &[$(Mutant::$name),+];

            /// Its name: `M07`.
            pub const fn id(self) -> &'static str {
                match self { $( Mutant::$name => stringify!($name), )+ }
            }

            /// The part of the program that is wrong.
            pub const fn place(self) -> &'static str {
                match self { $( Mutant::$name => $place, )+ }
            }

            /// What is wrong.
            pub const fn what(self) -> &'static str {
                match self { $( Mutant::$name => $what, )+ }
            }

            /// What must catch it.
            pub const fn caught_by(self) -> CaughtBy {
                match self { $( Mutant::$name => $caught_by, )+ }
            }
        }
    };
}

use CaughtBy::{Check, Seeds};

mutants! {
    /// Two of three writes are answered when one node has them.
    M01 OWN_COPY_COUNTS_TWICE =
        "coordinator", "counts its own replica twice towards W", Seeds("acks_are_honest", 5);
    /// The answer comes with the messages to the replicas instead of after theirs.
    M02 ACKS_WHEN_SENT =
        "coordinator", "acknowledges a write once it is sent to W replicas, before it is stored", Seeds("acks_are_honest", 5);
    /// A strict quorum silently is a sloppy one. Reads and writes share the plan, so it is wrong for both.
    M03 STRICT_QUORUM_COUNTS_STAND_INS =
        "coordinator", "counts stand-ins towards a strict quorum", Seeds("acks_are_honest", 20);
    /// A sibling that is not returned is not in the context of the next write either, so nothing is lost for good:
    /// reads miss it.
    M04 READ_RETURNS_FIRST_VALUE =
        "read", "returns the first value of the first response instead of merging", Seeds("regular", 20);
    /// Two clocks that differ only in who is named are taken for equal. Dotted versions are not compared by clock:
    /// it takes vector clocks, and one writer, since several lose writes without any bug.
    M06 MISSING_ACTOR_IS_EQUAL =
        "vector clock", "treats a missing entry as equal instead of as 0 in comparisons", Seeds("no_lost_acknowledged_writes", 10);
    /// Merging depends on who comes last.
    M07 MERGE_TAKES_LAST_COUNTER =
        "vector clock", "merges two entries for one actor by taking the last counter, not the larger", Check("merge_is_least_upper_bound");
    /// What a plain clock of servers does.
    M08 DROPS_UNSEEN_SIBLINGS =
        "dotted versions", "drops siblings that the writer had not seen", Seeds("no_lost_acknowledged_writes", 10);
    /// Nothing is ever replaced.
    M09 KEEPS_SEEN_SIBLINGS =
        "dotted versions", "keeps siblings that the writer had seen", Check("siblings_bounded");
    /// The identity of a node outlives its data (riak_kv issue 679).
    M10 REUSES_IDENTITY_AFTER_WIPE =
        "replica", "keeps its old ID and restarts its counter at 1 after losing its disk", Seeds("dots_unique", 100);
    /// Replicas that heard in different orders differ for ever. It takes a clock so coarse that stamps are equal.
    M12 TIE_KEEPS_FIRST_ARRIVAL =
        "last write wins", "breaks timestamp ties by arrival order", Seeds("convergence", 20);
    /// A list of three vnodes may be one machine.
    M13 LIST_REPEATS_NODE =
        "ring", "does not skip the vnodes of a node that is already in the preference list", Check("lists_are_distinct");
    /// Of the two ways to get the wrap-around wrong this one is not an index out of bounds.
    M14 RING_DOES_NOT_WRAP =
        "ring", "does not wrap around: positions after the last token go to that token's owner", Check("ranges_cover_ring");
    /// Tokens are drawn before anybody joins; here they depend on the order in which the first members are named.
    M15 TOKENS_FOLLOW_JOIN_ORDER =
        "ring", "derives tokens from the join order", Check("placement_depends_on_members");
    /// A batch that is lost on its way is gone.
    M17 DELETES_HINTS_WHEN_SENT =
        "hinted handoff", "deletes hints when they are sent, before the owner has acknowledged them", Seeds("hints_conserved", 50);
    /// Ranges that differ look alike.
    M20 TREE_MISSES_REPAIRS =
        "Merkle trees", "does not update hashes for writes from hints and read repair", Seeds("trees_agree", 50);
    /// Sums cannot see that versions differ.
    M22 LEAF_IGNORES_VERSIONS =
        "Merkle trees", "hashes a leaf's keys without their versions", Seeds("convergence", 20);
    /// Repair makes new siblings, and the next repair more of them.
    M23 REPAIR_MAKES_NEW_DOT =
        "read repair", "assigns a new dot to the repaired version", Seeds("read_repair_is_sound", 20);
    /// Here any message is a sign of life too, so that as well is not believed.
    M25 NEVER_REFUTES_SUSPICION =
        "failure detector", "never refutes a suspicion", Seeds("detector_is_sound", 50);
    /// Nothing is flushed: a crash that loses the tail loses all since the process began.
    M27 ACKS_WITHOUT_FLUSH =
        "crash", "acknowledges writes without the flush that the scenario requires", Seeds("acks_are_honest", 30);
    /// Both directions are cut.
    M28 CUTS_BOTH_DIRECTIONS =
        "network", "blocks both directions in a one-way network partition", Check("cuts_hold");
    /// Peers for gossip are chosen by the order of a hash set, which differs per process and per set.
    M30 GOSSIPS_IN_HASH_ORDER =
        "engine", "chooses gossip peers in hash set iteration order", Seeds("determinism", 3);
    /// Planted in the search for a linear order (`check::linear`), where an operation of unknown outcome may take
    /// effect at any time after its call or never: wrong is to leave it out.
    M32 TIMED_OUT_WRITE_IS_FAILED =
        "checker", "treats a write that timed out as failed", Check("a history with a write that timed out");
    /// The answer overtakes the disk. Anti-entropy hides it as a rule.
    M33 ACKS_HINTS_ON_ARRIVAL =
        "hinted handoff", "acknowledges a batch of hints on arrival, before it is stored", Seeds("hints_reach_owners", 200);
    /// Hints that came while the batch was under way are gone with it.
    M34 DELETES_HINTS_BEYOND_BATCH =
        "hinted handoff", "deletes all of an owner's hints up to the last one in an acknowledged batch", Seeds("batches_delete_what_they_carried", 200);
    /// What has changed since has no copy more than the others have.
    M35 DROPS_CHANGED_LEFTOVER =
        "range transfer", "deletes a key although it has changed since it was transferred", Seeds("batches_delete_what_they_carried", 200);
    /// Only where stand-ins are asked, where nothing promises that reads meet writes.
    M36 STAND_IN_ANSWERS_FOR_OWNER =
        "read", "counts a stand-in's response for both the stand-in and the owner", Seeds("answers_count_once", 200);
    /// What was asked in an earlier incarnation is answered in this one.
    M37 REUSES_REQUEST_IDS =
        "coordinator", "reuses request IDs after a crash", Check("answers_count_once");
    /// Gossip tells it again, so that in the end all views are equal.
    M38 RESTARTS_WITH_INITIAL_VIEW =
        "membership", "restarts with the initial membership after a crash", Seeds("views_never_fall", 200);
    /// What only this node had heard of is forgotten, and then by all.
    M39 ADOPTS_LONGER_VIEW =
        "gossip", "adopts the longer membership view instead of merging both", Seeds("views_never_fall", 200);
    /// An old rumour that travels slowly replaces a newer one.
    M40 ACCEPTS_OLD_RUMOURS =
        "failure detector", "accepts gossip about a peer regardless of its incarnation number", Seeds("views_never_fall", 200);
    /// The next suspicion is denied under a number that everybody has heard before.
    M41 RESETS_INCARNATION =
        "failure detector", "resets its incarnation number to 0 after a crash", Seeds("views_never_fall", 200);
    /// What has not come yet is fetched later, or not.
    M42 READY_AFTER_FIRST_RANGE =
        "range transfer", "reports ready as soon as its first range is complete", Seeds("ready_nodes_are_whole", 200);
    /// The new node may be in another rack.
    M43 REPLACEMENT_IGNORES_RACKS =
        "ring", "puts a replacement node in the old node's preference lists, ignoring racks", Check("placement_is_fair");
    /// Strong and weak nodes inherit alike.
    M44 PARTITIONS_IGNORE_CAPACITY =
        "ring", "assigns partitions to the node with the fewest, ignoring capacity", Check("placement_is_fair");
    /// The least counter is not the oldest entry.
    M45 TRUNCATES_SMALLEST_COUNTER =
        "vector clock", "truncates the entry with the smallest counter, not the oldest", Seeds("truncation_drops_oldest", 200);
    /// An exchange in which the roles are the other way round brings it, so that in the end all replicas are equal.
    M46 EXCHANGE_WITHHOLDS_KEYS =
        "anti-entropy", "ends an exchange without sending the keys that the peer requested", Seeds("second_exchange_is_quiet", 200);
    /// Only where tombstones expire, which may bring deleted values back but must not lose live ones.
    M47 TOMBSTONE_TAKES_SIBLINGS =
        "tombstones", "removes a tombstone's live siblings along with the tombstone", Seeds("losses_are_explained", 200);
    /// Only where hints are limited. The write has one copy less than its client was told.
    M48 ACKS_DROPPED_HINT =
        "hinted handoff", "acknowledges a write whose hint was dropped because the hint store is full", Seeds("replicas_answer_honestly", 200);
    /// Only where a range takes more than one batch.
    M49 SKIPS_KEY_AFTER_BATCH =
        "range transfer", "skips the first key after a full batch", Seeds("ranges_move_whole", 200);
    /// Young hints expire early.
    M50 HINTS_EXPIRE_TOGETHER =
        "hinted handoff", "expires all hints when the oldest hint expires", Seeds("lifetimes_are_kept", 200);
    /// The client gets its timeout one peer timeout late.
    M51 TIMEOUT_STARTS_LATE =
        "coordinator", "starts a request's timeout only after the peer timeout", Seeds("timeouts_are_kept", 200);
    /// Only the first incarnation flushes.
    M52 NO_FLUSH_AFTER_RESTART =
        "storage", "does not start the periodic flush after a restart", Seeds("periods_are_kept", 200);
    /// Later reads and anti-entropy repair the others.
    M53 REPAIRS_ONE_REPLICA =
        "read repair", "repairs only the first of several stale replicas", Seeds("stale_replicas_are_repaired", 200);
    /// The other repairs are on their way, and arrive as a rule.
    M54 BLOCKING_REPAIR_ENDS_EARLY =
        "read repair", "ends a blocking repair at the first acknowledgement", Seeds("stale_replicas_are_repaired", 200);
    /// The former owner hands the write over later, so it is not lost.
    M55 COUNTS_FORMER_OWNER =
        "coordinator", "counts a write acknowledgement from a former owner of the range", Seeds("replies_follow_answers", 200);
    /// Latencies leave out the attempts that failed.
    M56 LATENCY_FROM_LAST_ATTEMPT =
        "metrics", "measures the latency of a retried operation from its last attempt", Seeds("metrics_match_history", 200);
    /// A read that overlaps a write seems to miss it.
    M57 STALENESS_FROM_READ_END =
        "metrics", "checks staleness against writes acknowledged before a read ends, not starts", Seeds("metrics_match_history", 200);
    /// Up to 127 operations are begun and never counted as ended.
    M58 OMITS_LAST_OPERATIONS =
        "metrics", "omits the last batch of operations from the totals", Seeds("metrics_match_history", 200);
    /// Only where a region has fewer racks than copies.
    M59 REPEATS_RACKS_FREELY =
        "ring", "allows unlimited replicas per rack once a region must reuse a rack", Seeds("placement_is_fair", 1_000);
    /// A local quorum may then have no replica in common with another.
    M60 LOCAL_LEVEL_COUNTS_REMOTE =
        "levels", "counts responses from other regions towards a local consistency level", Seeds("replies_follow_answers", 1_000);
    /// The pending replica gets the write, and its answer stands for an owner's.
    M61 PENDING_DOES_NOT_RAISE_W =
        "levels", "does not raise W for a pending replica", Seeds("replies_follow_answers", 1_000);
    /// Only where the two differ.
    M62 WRITE_HAS_READ_TIMEOUT =
        "coordinator", "applies the read timeout to writes", Seeds("timeouts_are_kept", 1_000);
    /// A write that timed out is sent twice.
    M63 RETRIES_EVERY_FAILURE =
        "driver", "retries after every kind of failure", Seeds("timeouts_are_kept", 1_000);
    /// The read waits for a node that is known to be down.
    M64 SUSPECTS_NOT_ASKED_LAST =
        "partial read", "does not rank suspected replicas last", Seeds("requests_reach_replicas", 1_000);
    /// The reply has a version of which only the hash was sent.
    M65 IGNORES_DIGEST_MISMATCH =
        "partial read", "replies despite a digest mismatch", Seeds("replies_follow_answers", 1_000);
    /// With N = 3 and a quorum there is never a retry.
    M66 WITHHOLDS_LAST_SPARE =
        "speculative retry", "never contacts the last spare replica", Seeds("requests_reach_replicas", 1_000);
    /// A pause then looks like a crash.
    M67 PAUSED_NODE_REFUSES =
        "network", "makes a paused process refuse connections", Seeds("failures_are_explained", 1_000);
    /// They time out, and get their hints late.
    M68 ASKS_SKIPPED_SUSPECTS =
        "coordinator", "sends requests to suspected nodes that should be skipped", Seeds("requests_reach_replicas", 1_000);
    /// The client has its quorum, and anti-entropy brings the last copy.
    M69 NO_HINT_AFTER_REPLY =
        "hinted handoff", "stores no hint for an unresponsive replica once the client has its response", Seeds("hints_are_handed_over", 1_000);
    /// A node that was down once gets no hints later.
    M70 HINT_WINDOW_FROM_OLD_SUSPICION =
        "hinted handoff", "measures the hint window from an earlier suspicion that has ended", Seeds("lifetimes_are_kept", 1_000);
    /// A node that returns is flooded by all the others.
    M71 SHARED_THROTTLE_UNDIVIDED =
        "hinted handoff", "does not divide a shared throttle among the nodes", Seeds("limits_are_kept", 1_000);
    /// Hints arrive one period early.
    M72 DELIVERS_AT_FIRST_SCAN =
        "hinted handoff", "delivers hints at the first scan instead of the second", Seeds("hints_are_handed_over", 1_000);
    /// The level is met without it as a rule.
    M73 RELAY_SKIPS_REPLICA =
        "relay", "skips one replica in its region", Seeds("requests_reach_replicas", 1_000);
    /// After one outage the next is noticed late.
    M74 PHI_COUNTS_LONG_INTERVALS =
        "failure detector", "includes overlong heartbeat intervals when computing phi", Seeds("suspicions_follow_evidence", 1_000);
    /// The skew of a node then decides which write wins.
    M75 STAMPS_WITH_COORDINATOR_CLOCK =
        "last write wins", "takes timestamps from the coordinator's clock instead of the client's", Seeds("versions_follow_contexts", 1_000);
    /// Timeouts tell it later.
    M76 IGNORES_SHUTDOWN =
        "failure detector", "ignores an announced shutdown", Seeds("suspicions_follow_evidence", 1_000);
    /// Only where nodes join without data.
    M77 LEAVES_WITHOUT_HANDOVER =
        "range transfer", "lets nodes leave without handing over their ranges", Seeds("ranges_move_whole", 1_000);
    /// The primary still has the key.
    M78 CLEANUP_KEEPS_PRIMARY_ONLY =
        "cleanup", "keeps only a node's primary ranges", Seeds("losses_are_explained", 1_000);
    /// Only if the replaced node still runs.
    M79 LISTENS_TO_BANNED_NODE =
        "membership", "accepts messages from a replaced node that is banned", Seeds("gossip_is_exchanged", 1_000);
    /// The replica that failed may have the key.
    M80 NOT_FOUND_DESPITE_FAILURE =
        "partial read", "responds \"not found\" although a replica failed", Seeds("replies_follow_answers", 1_000);
    /// One replica without the key ends a read of three.
    M81 HALF_IS_NOT_FOUND_MAJORITY =
        "partial read", "treats \"not found\" from half of the replicas as a majority", Seeds("replies_follow_answers", 1_000);
    /// The value can come back from that owner.
    M82 REAPS_TOMBSTONE_EARLY =
        "tombstones", "removes a tombstone that the first owner may not have", Seeds("lifetimes_are_kept", 1_000);
    /// No property sees it: it shows that a run in which the program fails does not take the others with it.
    P01 ENGINE_PANICS =
        "engine", "panics at the 100th event of runs with N = 1 and a seed divisible by 5", Check("panic");
    /// It shows that runs withdraw a guarantee whose conditions are incomplete.
    P02 OVERLOOKS_LOST_DISKS =
        "guarantee analysis", "considers properties guaranteed even if disks can lose data", Check("guarantee");
}

impl Mutant {
    /// Looks up a mutant by ID, ignoring case.
    pub fn from_id(id: &str) -> Option<Mutant> {
        Mutant::ALL.iter().copied().find(|mutant| mutant.id().eq_ignore_ascii_case(id))
    }
}

/// Returns whether the mutant is active: never in release builds.
#[cfg(not(debug_assertions))]
#[inline(always)]
pub const fn is(_: Mutant) -> bool {
    false
}

/// The active mutant's index in [`Mutant::ALL`] plus 1, or 0 for none.
#[cfg(debug_assertions)]
static ACTIVE_MUTANT: AtomicU8 = AtomicU8::new(0);

/// Returns whether `mutant` is active.
#[cfg(debug_assertions)]
#[inline]
pub fn is(mutant: Mutant) -> bool {
    ACTIVE_MUTANT.load(Ordering::Relaxed) == mutant as u8 + 1
}

/// Sets or clears the process-wide active mutant. Must not be called during a run.
#[cfg(debug_assertions)]
pub fn plant(mutant: Option<Mutant>) {
    ACTIVE_MUTANT.store(mutant.map_or(0, |mutant| mutant as u8 + 1), Ordering::Relaxed);
}

/// Returns the active mutant.
pub fn planted() -> Option<Mutant> {
    Mutant::ALL.iter().copied().find(|&mutant| is(mutant))
}

/// Returns the notice added to results while `mutant` is active.
pub fn notice(mutant: Mutant) -> String {
    format!("seeded bug {} ({}): {}", mutant.id(), mutant.place(), mutant.what())
}

/// Returns the items in nondeterministic hash set order, for [`Mutant::GOSSIPS_IN_HASH_ORDER`].
#[expect(clippy::disallowed_types, reason = "the bug is that its order varies")]
pub(crate) fn in_no_order<T: std::hash::Hash + Eq>(items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    items.collect::<std::collections::HashSet<T>>().into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_distinct_and_sorted() {
        assert!(Mutant::ALL.windows(2).all(|pair| pair[0].id() < pair[1].id()));
        for &mutant in Mutant::ALL {
            assert_eq!(Mutant::from_id(&mutant.id().to_lowercase()), Some(mutant));
            assert!(!is(mutant), "nothing is planted unless it is asked for");
        }
        assert_eq!(Mutant::from_id("M99"), None);
    }
}
