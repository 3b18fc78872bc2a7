//! Coverage points: rare states that random runs should reach at least sometimes. If a coverage point is never reached,
//! the runs have too few faults, or a change has made the state unreachable. Reaching one is not an error.
//!
//! A node reports the coverage points that only it can see ([`crate::node::outputs::Outputs::reach`]);
//! `check::coverage` derives the others from observations and from the totals in [`crate::protocol::stats::Stats`].

use serde::{Deserialize, Deserializer, Serialize, de};

macro_rules! marks {
    ($( $(#[doc = $doc:literal])+ $variant:ident = $name:literal; )+) => {
        /// A coverage point: a rare state that random runs should sometimes reach.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum CoveragePoint { $( $(#[doc = $doc])+ $variant, )+ }

        impl CoveragePoint {
            /// All coverage points, in the order of their declaration.
            pub const ALL: &'static [CoveragePoint] = &[$(CoveragePoint::$variant),+];

            /// The name in the metric `marks.<name>`.
            pub const fn name(self) -> &'static str {
                match self { $( CoveragePoint::$variant => $name, )+ }
            }
            /// A sentence for users that describes the state. The text is the doc comment of the variant.
            pub fn about(self) -> &'static str {
                match self { $( CoveragePoint::$variant => concat!($($doc),+).trim_start(), )+ }
            }
            /// Finds the coverage point with the given name.
            pub fn from_name(name: &str) -> Option<CoveragePoint> {
                match name { $( $name => Some(CoveragePoint::$variant), )+ _ => None }
            }
        }
    };
}

marks! {
    /// A stand-in stores a write as a hint for an unreachable owner.
    HintStored = "hint_stored";
    /// A newer write of the same key replaces a hint.
    HintReplaced = "hint_replaced";
    /// An owner acknowledges a hint.
    HintDelivered = "hint_delivered";
    /// A hint is delivered to a new owner because the original owner has left the ring.
    HintRedirected = "hint_redirected";
    /// An owner receives a hint for a write that it already has.
    HintDuplicate = "hint_duplicate";
    /// A hint expires.
    HintExpired = "hint_expired";
    /// A hint is dropped because the hint store is full.
    HintDropped = "hint_dropped";
    /// Hints are lost along with a node's disk.
    HintsLost = "hints_lost";
    /// A batch of hints is not acknowledged in time.
    HintsRetried = "hints_retried";
    /// A node restarts with hints on its disk.
    RestartedWithHints = "restarted_with_hints";

    /// A stand-in returns a version for a read.
    ReadByStandIn = "read_by_stand_in";
    /// Three replicas return three different responses to a read.
    ThreeAnswersDiffer = "three_answers_differ";
    /// One read repairs several replicas.
    SeveralRepaired = "several_repaired";
    /// A stand-in's response is stale, and read repair sends it the missing versions as hints for the owner.
    StandInRepaired = "stand_in_repaired";
    /// A stand-in's response is stale, and the stand-in is not repaired.
    StandInNotRepaired = "stand_in_not_repaired";
    /// A read waits for a blocking read repair before the coordinator replies.
    BlockingRepairWaited = "blocking_repair_waited";
    /// A read times out at its coordinator.
    ReadTimedOut = "read_timed_out";
    /// A node does not serve a read because it is still waiting for its hints.
    ReadWhileRecovering = "read_while_recovering";

    /// A node forwards a write to an eligible coordinator.
    WriteForwarded = "write_forwarded";
    /// A forwarded write times out, and another coordinator is tried.
    ForwardSilent = "forward_silent";
    /// A coordinator falls back to a stand-in while a request is in progress.
    StandInCalled = "stand_in_called";
    /// A coordinator contacts a suspected node because no other node is left.
    SuspectTriedAfterAll = "suspect_tried_after_all";
    /// A stand-in's acknowledgement counts towards W.
    AckedWithStandIn = "acked_with_stand_in";
    /// A write times out although some replica has stored it.
    TimedOutThoughStored = "timed_out_though_stored";
    /// A response arrives after its request has ended.
    AnswerAfterEnd = "answer_after_end";
    /// A response arrives at a node that has restarted since it sent the request.
    AnswerToEarlierLife = "answer_to_earlier_life";
    /// A coordinator crashes with requests in progress.
    LeaderCrashed = "leader_crashed";
    /// A write is rejected because it would create siblings.
    WriteRefused = "write_refused";
    /// An operation is rejected because too few replicas are reachable.
    TooFewReplicas = "too_few_replicas";
    /// An operation finds no coordinator.
    NoCoordinator = "no_coordinator";
    /// A client's second attempt gets a response.
    SecondTryAnswered = "second_try_answered";
    /// A request reaches a node that, in its own view of the ring, does not own the key.
    Misrouted = "misrouted";
    /// A client finds that its view of the ring is outdated and refreshes it.
    RingRefreshed = "ring_refreshed";

    /// A read returns siblings.
    SiblingsRead = "siblings_read";
    /// A read returns three or more siblings.
    ThreeSiblingsRead = "three_siblings_read";
    /// A write replaces siblings that its client has merged.
    SiblingsMerged = "siblings_merged";
    /// A vector clock is truncated.
    ClockTruncated = "clock_truncated";
    /// A coordinator's write counter is higher than the counter of every version that it stores.
    DotBeyondStored = "dot_beyond_stored";
    /// A write arrives at a replica that already stores a newer version.
    ObsoleteWrite = "obsolete_write";
    /// A coordinator's clock gives a write an older timestamp than the version it should replace.
    StampBehind = "stamp_behind";

    /// A tombstone replaces a value.
    TombstoneCovers = "tombstone_covers";
    /// An expired tombstone is removed.
    TombstoneReaped = "tombstone_reaped";
    /// A tombstone expires after its key was written again.
    TombstoneOutlived = "tombstone_outlived";
    /// A tombstone and a concurrent write become siblings.
    DeleteBesideWrite = "delete_beside_write";
    /// A client that has seen a delete writes the key again.
    KeyRecreated = "key_recreated";

    /// A crashed or paused node is suspected of being down.
    TrueSuspicion = "true_suspicion";
    /// A running node is wrongly suspected of being down.
    FalseSuspicion = "false_suspicion";
    /// A running node that was suspected is considered up again.
    FalseSuspicionWithdrawn = "false_suspicion_withdrawn";
    /// A node is suspected because of gossip from a third node.
    SuspectedByRumour = "suspected_by_rumour";
    /// A node refutes gossip that it is down.
    RumourDenied = "rumour_denied";

    /// A network partition drops a message in flight.
    CutOnTheWay = "cut_on_the_way";
    /// A message arrives twice.
    ArrivedTwice = "arrived_twice";
    /// Coordinators on both sides of a network partition write the same key.
    BothSidesWrote = "both_sides_wrote";
    /// A crash loses writes that were not flushed.
    UnflushedLost = "unflushed_lost";
    /// A node loses all its data.
    AllDataLost = "all_data_lost";
    /// A node that lost all its data recovers some of it from other nodes.
    LostDataRepaired = "lost_data_repaired";

    /// Anti-entropy finds keys that differ.
    ExchangeFoundDifferences = "exchange_found_differences";
    /// Anti-entropy sends a key that the other replica has received in the meantime.
    ExchangeSentEqual = "exchange_sent_equal";
    /// An anti-entropy exchange times out.
    ExchangeSilent = "exchange_silent";
    /// A crash interrupts an anti-entropy exchange.
    ExchangeCutShort = "exchange_cut_short";

    /// A write is also sent to a pending replica, which is about to own the key.
    WriteToFutureOwner = "write_to_future_owner";
    /// A new owner has received a whole range.
    RangeArrived = "range_arrived";
    /// A batch in a range transfer is retried.
    BatchRetried = "batch_retried";
    /// The receiver of a range gives up on a source that does not respond.
    DonorGivenUp = "donor_given_up";
    /// A node hands over versions of keys that it no longer owns.
    LeftoverHandedOver = "leftover_handed_over";
    /// Two nodes gossip, and each knows a membership change that the other does not.
    ViewsMerged = "views_merged";

    /// A read contacts an extra replica (a speculative retry) because others have not responded in time.
    ReadHedged = "read_hedged";
    /// A digest mismatch makes a read request the full values.
    DigestsDiffer = "digests_differ";
    /// A read contacts a spare replica because another replica failed, is slow or did not find the key.
    SpareAsked = "spare_asked";
    /// Measured latencies change the order in which a read contacts replicas.
    OrderedByLatency = "ordered_by_latency";
    /// A read ends because too many replicas have not found the key.
    TooManyNotFound = "too_many_not_found";
    /// A write waits for additional acknowledgements because the key has a pending replica.
    PendingAdded = "pending_added";
    /// A replica relays a write to the other replicas in its region.
    WriteRelayed = "write_relayed";
    /// A coordinator stores a hint for a replica after having sent it the write.
    HintAfterRequest = "hint_after_request";
    /// A hint is not stored because its owner has been down for longer than the hint window.
    HintPastWindow = "hint_past_window";
    /// A request gets a connection refusal because the target process has crashed.
    ConnectionRefused = "connection_refused";
    /// A node learns that a peer is shutting down.
    ShutdownAnnounced = "shutdown_announced";
    /// A read finds a tombstone on all owners and triggers its removal.
    ReapingOrdered = "reaping_ordered";
}

/// How often each coverage point was reached.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Coverage(
    #[serde(serialize_with = "<[u64]>::serialize", deserialize_with = "deserialize_counts")]
    [u64; CoveragePoint::ALL.len()],
);

/// Serde's own arrays have at most 32 items.
fn deserialize_counts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u64; CoveragePoint::ALL.len()], D::Error> {
    Vec::<u64>::deserialize(deserializer)?.try_into().map_err(|_| de::Error::custom("wrong number of coverage points"))
}

impl Default for Coverage {
    fn default() -> Coverage {
        Coverage([0; CoveragePoint::ALL.len()])
    }
}

impl Coverage {
    /// Records that a coverage point was reached `times` more times.
    pub fn add(&mut self, point: CoveragePoint, times: u64) {
        self.0[point as usize] += times;
    }

    /// How often a coverage point was reached.
    pub fn count(&self, point: CoveragePoint) -> u64 {
        self.0[point as usize]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_coverage_point_has_a_unique_name_and_a_description() {
        let names: BTreeSet<&str> = CoveragePoint::ALL.iter().map(|point| point.name()).collect();
        assert_eq!(names.len(), CoveragePoint::ALL.len(), "coverage point names are unique");
        for (index, point) in CoveragePoint::ALL.iter().enumerate() {
            assert_eq!((*point as usize, CoveragePoint::from_name(point.name())), (index, Some(*point)));
            let name = point.name().bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            assert!(name && point.about().ends_with('.'), "{}", point.name());
        }
        assert_eq!(CoveragePoint::from_name("hint_store"), None);
    }
}
