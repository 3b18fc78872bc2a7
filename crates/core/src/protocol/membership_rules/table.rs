//! The entries of the table, one block for each system and command.

use super::Failure::*;
use super::Refusal::*;
use super::{Announcer, Command, DownNodes, PendingHints, RuleSet, Rules, Sources, Switch, cite};

impl RuleSet {
    /// Returns this system's rules for a command.
    pub fn rules(self, command: Command) -> Rules {
        match (self, command) {
            (RuleSet::Dynamo, Command::Join) => DYNAMO_JOIN,
            (RuleSet::Dynamo, Command::Decommission | Command::Removal | Command::Replacement) => DYNAMO_DEPARTURE,
            (RuleSet::Cassandra, Command::Join) => CASSANDRA_JOIN,
            (RuleSet::Cassandra, Command::Decommission) => CASSANDRA_DECOMMISSION,
            (RuleSet::Cassandra, Command::Removal) => CASSANDRA_REMOVAL,
            (RuleSet::Cassandra, Command::Replacement) => CASSANDRA_REPLACEMENT,
            (RuleSet::ScyllaDb, Command::Join) => SCYLLADB_JOIN,
            (RuleSet::ScyllaDb, Command::Decommission) => SCYLLADB_DECOMMISSION,
            (RuleSet::ScyllaDb, Command::Removal) => SCYLLADB_REMOVAL,
            (RuleSet::ScyllaDb, Command::Replacement) => SCYLLADB_REPLACEMENT,
            (RuleSet::Riak, Command::Join) => RIAK_JOIN,
            (RuleSet::Riak, Command::Decommission | Command::Removal | Command::Replacement) => RIAK_DEPARTURE,
        }
    }
}

pub(super) const UNSPECIFIED: &str = "not in the paper";

const DYNAMO_JOIN: Rules = Rules {
    refusals: cite(&[], "§4.8.1"),
    announcer: cite(Announcer::AnyMember, "§4.8.1"),
    sources: cite(Sources::AnyReplica, "§4.9"),
    down_nodes: cite(DownNodes::Needed, "§4.8.1"),
    switch: cite(Switch::ReceiversGossip, UNSPECIFIED),
    failures: cite(&[], UNSPECIFIED),
    hints: cite(PendingHints::Delivered, "§4.6"),
};

const DYNAMO_DEPARTURE: Rules = Rules {
    refusals: cite(&[], "§4.8.1"),
    announcer: cite(Announcer::AnyMember, "§4.8.1"),
    sources: cite(Sources::AnyReplica, "§4.9"),
    down_nodes: cite(DownNodes::Needed, "§4.8.1"),
    switch: cite(Switch::ReceiversGossip, UNSPECIFIED),
    failures: cite(&[], UNSPECIFIED),
    hints: cite(PendingHints::Redirected, UNSPECIFIED),
};

const CASSANDRA_JOIN: Rules = Rules {
    refusals: cite(&[OtherChangePending, SourceDown], "`StorageService.prepareForBootstrap`, `RangeStreamer`"),
    announcer: cite(Announcer::NewNode, "`StorageService.bootstrap`"),
    sources: cite(Sources::Loser, "`RangeStreamer.calculateRangesToFetchWithPreferredEndpoints`"),
    down_nodes: cite(DownNodes::Needed, "`RangeStreamer.FailureDetectorSourceFilter`"),
    switch: cite(Switch::AnnouncerGossips, "`StorageService.handleStateNormal`"),
    failures: cite(
        &[SourceCrashes, PeerDownAtStart],
        "`StorageService.bootstrap`, `RangeStreamer.FailureDetectorSourceFilter`",
    ),
    hints: cite(PendingHints::ReaddressedByReceiver, "`HintVerbHandler.doVerb`"),
};

const CASSANDRA_DECOMMISSION: Rules = Rules {
    refusals: cite(&[TooFewNodesRemain, LeaverIsReceiving], "`StorageService.decommission`"),
    announcer: cite(Announcer::Leaver, "`StorageService.decommission`"),
    sources: cite(Sources::Loser, "`StorageService.unbootstrap`"),
    down_nodes: cite(DownNodes::Needed, "`StorageService.streamRanges`"),
    switch: cite(Switch::AnnouncerGossips, "`StorageService.leaveRing`"),
    failures: cite(&[LeaverCrashes, ReceiverCrashes, PeerDownAtStart], "`StorageService.unbootstrap`"),
    hints: cite(PendingHints::Dropped, "`StorageService.excise`"),
};

const CASSANDRA_REMOVAL: Rules = Rules {
    refusals: cite(&[RemovalInProgress], "`StorageService.removeNode`"),
    announcer: cite(Announcer::AnyMember, "`StorageService.removeNode`"),
    sources: cite(Sources::NearestReplica, "`StorageService.getNewSourceReplicas`"),
    down_nodes: cite(DownNodes::Skipped, "`StorageService.removeNode`"),
    switch: cite(Switch::AnnouncerGossips, "`StorageService.removeNode`"),
    failures: cite(&[], "`StorageService.restoreReplicaCount`"),
    hints: cite(PendingHints::Dropped, "`StorageService.excise`"),
};

const CASSANDRA_REPLACEMENT: Rules = Rules {
    refusals: cite(
        &[NewNodeIsSeed, ChangePendingAtStart, OldNodeIsUp],
        "`StorageService.prepareForReplacement`, `prepareForBootstrap`",
    ),
    announcer: cite(Announcer::NewNode, "`StorageService.bootstrap`"),
    sources: cite(Sources::NearestReplica, "`RangeStreamer.calculateRangesToFetchWithPreferredEndpoints`"),
    down_nodes: cite(DownNodes::Needed, "`StorageService.bootstrap`"),
    switch: cite(Switch::AnnouncerGossips, "`StorageService.handleStateNormal`"),
    failures: cite(
        &[OldNodeReturns, NoSource, SourceCrashes],
        "`StorageService.handleStateNormal`, `RangeStreamer`, `bootstrap`",
    ),
    hints: cite(PendingHints::Dropped, "`HintsDispatchTrigger`"),
};

const SCYLLADB_JOIN: Rules = Rules {
    refusals: cite(&[NoMajority, MemberDown], "`topology_coordinator::get_next_task`"),
    announcer: cite(Announcer::NewNode, "`storage_service::join_node_request_handler`"),
    sources: cite(Sources::Loser, "`repair_service::bootstrap_with_repair`"),
    down_nodes: cite(DownNodes::Needed, "`topology::get_excluded_nodes`"),
    switch: cite(Switch::Barriers, "`write_both_read_old`, `write_both_read_new`"),
    failures: cite(
        &[AloneInRegion, BarrierFails, ReceiverCrashes, SourceCrashes, PeerMarkedDown],
        "`bootstrap_with_repair`, `write_both_read_old`, `row_level_repair_gossip_helper::on_dead`",
    ),
    hints: cite(PendingHints::ReaddressedBySender, "`hint_sender::send_one_mutation`"),
};

const SCYLLADB_DECOMMISSION: Rules = Rules {
    refusals: cite(&[NoMajority, MemberDown], "`topology_coordinator::get_next_task`"),
    announcer: cite(Announcer::Leaver, "`storage_service::raft_decommission`"),
    sources: cite(Sources::LoserOrRepair, "`repair_service::do_decommission_removenode_with_repair`"),
    down_nodes: cite(DownNodes::Needed, "`topology::get_excluded_nodes`"),
    switch: cite(Switch::Barriers, "`write_both_read_old`, `write_both_read_new`"),
    failures: cite(
        &[AloneInRegion, BarrierFails, ReceiverCrashes, SourceCrashes, PeerMarkedDown],
        "`do_decommission_removenode_with_repair`, `write_both_read_old`, `row_level_repair_gossip_helper::on_dead`",
    ),
    hints: cite(PendingHints::ReaddressedBySender, "`hint_sender::send_one_mutation`"),
};

const SCYLLADB_REMOVAL: Rules = Rules {
    refusals: cite(&[NoMajority, MemberDown], "`topology_coordinator::get_next_task`"),
    announcer: cite(Announcer::AnyMember, "`storage_service::raft_removenode`"),
    sources: cite(Sources::AllInRegion, "`repair_service::do_decommission_removenode_with_repair`"),
    down_nodes: cite(DownNodes::SkippedIfIgnored, "`storage_service::raft_removenode`"),
    switch: cite(Switch::Barriers, "`write_both_read_old`, `write_both_read_new`"),
    failures: cite(
        &[BarrierFails, ReceiverCrashes, SourceCrashes, PeerMarkedDown],
        "`write_both_read_old`, `row_level_repair_gossip_helper::on_dead`",
    ),
    hints: cite(PendingHints::Redirected, "`hint_sender::can_send`"),
};

const SCYLLADB_REPLACEMENT: Rules = Rules {
    refusals: cite(
        &[NoMajority, OldNodeIsUp, MemberDown],
        "`storage_service::join_node_request_handler`, `topology_coordinator::get_next_task`",
    ),
    announcer: cite(Announcer::NewNode, "`storage_service::join_node_request_handler`"),
    sources: cite(Sources::AllInIntactRegion, "`do_rebuild_replace_with_repair`"),
    down_nodes: cite(DownNodes::SkippedIfIgnored, "`topology::get_excluded_nodes`"),
    switch: cite(Switch::Barriers, "`write_both_read_old`, `write_both_read_new`"),
    failures: cite(
        &[OtherRack, BarrierFails, ReceiverCrashes, SourceCrashes, PeerMarkedDown],
        "`join_topology`, `write_both_read_old`, `row_level_repair_gossip_helper::on_dead`",
    ),
    hints: cite(PendingHints::Redirected, "`hint_sender::can_send`"),
};

// Riak's other rules are modelled as in the paper.
const RIAK_JOIN: Rules =
    Rules { down_nodes: cite(DownNodes::Awaited, "`riak_core_claimant:maybe_commit_staged`"), ..DYNAMO_JOIN };

const RIAK_DEPARTURE: Rules = Rules { down_nodes: RIAK_JOIN.down_nodes, ..DYNAMO_DEPARTURE };
