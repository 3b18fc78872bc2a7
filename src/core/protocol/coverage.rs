//! Coverage points: rare states that random runs should reach at least sometimes. If a coverage point is never reached,
//! the runs have too few faults, or a change has made the state unreachable. Reaching one is not an error.
//!
//! A node reports the coverage points that only it can see ([`crate::node::outputs::Outputs::reach`]);
//! `check::coverage` derives the others from observations and from the totals in [`crate::protocol::stats::Stats`].

#[doc(hidden)]
pub use crate::released::coverage::*;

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
    /// A stand-in stores a write as a hint for its owner.
    HintStored = "hint_stored";
    /// A newer write of the same key replaces a hint.
    HintReplaced = "hint_replaced";
    /// An owner has acknowledged a hint.
    HintDelivered = "hint_delivered";
    /// A hint is delivered to a new owner, because the old one has left the ring.
    HintRedirected = "hint_redirected";
    /// An owner receives a hint that it already has.
    HintDuplicate = "hint_duplicate";
    /// A hint expires.
    HintExpired = "hint_expired";
    /// A hint is dropped because the hint store is full.
    HintDropped = "hint_dropped";
    /// Hints are lost with a disk.
    HintsLost = "hints_lost";
    /// A batch of hints is not acknowledged in time.
    HintsRetried = "hints_retried";
    /// A node restarts with hints on its disk.
    RestartedWithHints = "restarted_with_hints";

    /// A stand-in answers a read with a version.
    ReadByStandIn = "read_by_stand_in";
    /// Three replicas answer a read, each differently.
    ThreeAnswersDiffer = "three_answers_differ";
    /// One read repairs several replicas.
    SeveralRepaired = "several_repaired";
    /// A stand-in's answer is stale, and it receives the missing versions as hints for the owner.
    StandInRepaired = "stand_in_repaired";
    /// A stand-in's answer is stale, and it is not repaired.
    StandInNotRepaired = "stand_in_not_repaired";
    /// A read waits for its repairs before it is answered.
    BlockingRepairWaited = "blocking_repair_waited";
    /// A read times out at its coordinator.
    ReadTimedOut = "read_timed_out";
    /// A node that is waiting for its hints does not answer a read.
    ReadWhileRecovering = "read_while_recovering";

    /// A node forwards a write to one that may coordinate it.
    WriteForwarded = "write_forwarded";
    /// A forwarded write is not answered in time, and another node is tried.
    ForwardSilent = "forward_silent";
    /// A stand-in is asked while a request is in progress.
    StandInCalled = "stand_in_called";
    /// A suspected node is asked because no other node is left.
    SuspectTriedAfterAll = "suspect_tried_after_all";
    /// The acknowledgement of a stand-in counts towards W.
    AckedWithStandIn = "acked_with_stand_in";
    /// A write times out although some replica has stored it.
    TimedOutThoughStored = "timed_out_though_stored";
    /// A response arrives after its request has ended.
    AnswerAfterEnd = "answer_after_end";
    /// A response arrives at a node that has restarted since it sent the request.
    AnswerToEarlierLife = "answer_to_earlier_life";
    /// A coordinator crashes with requests in progress.
    LeaderCrashed = "leader_crashed";
    /// A write is refused because it would create siblings.
    WriteRefused = "write_refused";
    /// An operation is refused because too few replicas can be reached.
    TooFewReplicas = "too_few_replicas";
    /// An operation finds no coordinator.
    NoCoordinator = "no_coordinator";
    /// A client's second attempt is answered.
    SecondTryAnswered = "second_try_answered";
    /// A request reaches a node that does not own the key according to its own ring.
    Misrouted = "misrouted";
    /// A client finds its ring stale and refreshes it.
    RingRefreshed = "ring_refreshed";

    /// A read returns siblings.
    SiblingsRead = "siblings_read";
    /// A read returns three siblings or more.
    ThreeSiblingsRead = "three_siblings_read";
    /// A write replaces siblings that its client has merged.
    SiblingsMerged = "siblings_merged";
    /// A clock loses entries to truncation.
    ClockTruncated = "clock_truncated";
    /// A coordinator's counter is higher than every dot that it stores.
    DotBeyondStored = "dot_beyond_stored";
    /// A write arrives at a replica that holds a newer one.
    ObsoleteWrite = "obsolete_write";
    /// A coordinator's clock gives a write an older timestamp than the version it should replace.
    StampBehind = "stamp_behind";

    /// A tombstone replaces a value.
    TombstoneCovers = "tombstone_covers";
    /// An expired tombstone is removed.
    TombstoneReaped = "tombstone_reaped";
    /// A tombstone expires after its key was written again.
    TombstoneOutlived = "tombstone_outlived";
    /// A tombstone and a concurrent write are siblings.
    DeleteBesideWrite = "delete_beside_write";
    /// A client that has seen a delete writes the key again.
    KeyRecreated = "key_recreated";

    /// A crashed or paused node is suspected.
    TrueSuspicion = "true_suspicion";
    /// A running node is suspected.
    FalseSuspicion = "false_suspicion";
    /// A running node that was suspected is trusted again.
    FalseSuspicionWithdrawn = "false_suspicion_withdrawn";
    /// A node is suspected because of gossip from a third node.
    SuspectedByRumour = "suspected_by_rumour";
    /// A node refutes a suspicion of itself.
    RumourDenied = "rumour_denied";

    /// A cut drops a message in flight.
    CutOnTheWay = "cut_on_the_way";
    /// A message arrives twice.
    ArrivedTwice = "arrived_twice";
    /// Coordinators on both sides of a cut write one key.
    BothSidesWrote = "both_sides_wrote";
    /// A crash loses writes that were not flushed.
    UnflushedLost = "unflushed_lost";
    /// A node loses all its data.
    AllDataLost = "all_data_lost";
    /// A node that lost all its data recovers some from others.
    LostDataRepaired = "lost_data_repaired";

    /// Anti-entropy finds keys that differ.
    ExchangeFoundDifferences = "exchange_found_differences";
    /// Anti-entropy sends a key that the other replica has received meanwhile.
    ExchangeSentEqual = "exchange_sent_equal";
    /// An anti-entropy exchange times out.
    ExchangeSilent = "exchange_silent";
    /// A crash interrupts an anti-entropy exchange.
    ExchangeCutShort = "exchange_cut_short";

    /// A write also goes to a node that is about to own its key.
    WriteToFutureOwner = "write_to_future_owner";
    /// A new owner has received a whole range.
    RangeArrived = "range_arrived";
    /// A batch of a range transfer is retried.
    BatchRetried = "batch_retried";
    /// The receiver of a range gives up on a source that does not respond.
    DonorGivenUp = "donor_given_up";
    /// A node hands over versions that it no longer owns.
    LeftoverHandedOver = "leftover_handed_over";
    /// Two nodes gossip, and each knows a membership change that the other does not.
    ViewsMerged = "views_merged";

    /// A read asks one replica more, because others have not answered in time.
    ReadHedged = "read_hedged";
    /// Digests differ, and a read asks again for the values.
    DigestsDiffer = "digests_differ";
    /// A read asks another replica in the place of one that has failed, is late or has not found the key.
    SpareAsked = "spare_asked";
    /// Measured latencies change the order in which a read asks replicas.
    OrderedByLatency = "ordered_by_latency";
    /// A read ends because too many replicas have not found the key.
    TooManyNotFound = "too_many_not_found";
    /// A write waits for a pending replica's share of acknowledgements.
    PendingAdded = "pending_added";
    /// A replica forwards a write to others of its region.
    WriteRelayed = "write_relayed";
    /// A coordinator keeps a hint for a replica that it has sent the write to.
    HintAfterRequest = "hint_after_request";
    /// No hint is made, because its owner has been down for longer than the window.
    HintPastWindow = "hint_past_window";
    /// A crashed process refuses a request.
    ConnectionRefused = "connection_refused";
    /// A node learns that a peer shuts down.
    ShutdownAnnounced = "shutdown_announced";
    /// A read finds a tombstone at all owners, and has it removed.
    ReapingOrdered = "reaping_ordered";
}

/// How often each coverage point was reached.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Coverage([u64; CoveragePoint::ALL.len()]);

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
