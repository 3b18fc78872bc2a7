//! The rules by which each store carries out a join, decommission, removal or replacement.
//!
//! The protocol asks [`Config::membership_rules`], and the manual's table is generated from the same entries. The
//! sources are Apache Cassandra 4.1.10, ScyllaDB 6.2.3 without tablets, and riak_core of Riak KV 3.0.12.

mod general;
mod table;
mod text;

pub(crate) use general::WithoutSeed;

use crate::protocol::config::{AdminCommandPolicy, Config, StreamSources};

/// The system whose rules membership changes follow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RuleSet {
    /// The paper's rules.
    Dynamo,
    /// Apache Cassandra 4.1 and 5.0.
    Cassandra,
    /// ScyllaDB 6 without tablets.
    ScyllaDb,
    /// Riak KV 3.
    Riak,
}

/// A membership command, as the stores distinguish them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Command {
    /// A new node becomes a member.
    Join,
    /// A live member leaves.
    Decommission,
    /// A dead member leaves.
    Removal,
    /// A new node takes the place of a dead member.
    Replacement,
}

impl Command {
    /// All commands.
    pub const ALL: [Command; 4] = [Command::Join, Command::Decommission, Command::Removal, Command::Replacement];
}

/// A rule, and the place in the paper or in the store's code that it comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cited<T> {
    pub rule: T,
    source: &'static str,
}

const fn cite<T>(rule: T, source: &'static str) -> Cited<T> {
    Cited { rule, source }
}

/// How one store carries out one command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rules {
    /// In the order in which they are checked. [`Refusal::MemberDown`] comes last.
    pub(crate) refusals: Cited<&'static [Refusal]>,
    pub(crate) announcer: Cited<Announcer>,
    pub(crate) sources: Cited<Sources>,
    pub(crate) down_nodes: Cited<DownNodes>,
    pub(crate) switch: Cited<Switch>,
    /// In the order in which they are checked. Failures of sources come last.
    pub(crate) failures: Cited<&'static [Failure]>,
    pub(crate) hints: Cited<PendingHints>,
}

/// A condition under which a command is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Refusal {
    NoMajority,
    OtherChangePending,
    /// Another change is pending when a replacement starts, before its wait.
    ChangePendingAtStart,
    /// The node that receives the command is running another removal.
    RemovalInProgress,
    /// A node that would give up a range is down.
    SourceDown,
    TooFewNodesRemain,
    LeaverIsReceiving,
    OldNodeIsUp,
    /// The replacement is a seed, and a seed does not stream data when it starts.
    NewNodeIsSeed,
    /// A member is down that is neither leaving nor ignored.
    MemberDown,
}

/// The node that runs a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Announcer {
    AnyMember,
    NewNode,
    Leaver,
}

/// The nodes that stream a range to its new replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sources {
    /// Any one replica, preferably one that loses the range.
    AnyReplica,
    /// The replica that loses the range. Another may have missed a write that a quorum acknowledged.
    Loser,
    /// Like `Loser`. If no node gains the range, the loser repairs a remaining replica, in its region if possible.
    LoserOrRepair,
    NearestReplica,
    /// All remaining replicas in the receiver's region. If there are none, the range starts empty.
    AllInRegion,
    /// All remaining replicas in the receiver's region, unless it has lost two nodes or its only replica. Then those in
    /// a region that has lost none, or else in all regions. If there are none, the range starts empty.
    AllInIntactRegion,
}

impl Sources {
    /// Returns whether several replicas stream a range.
    pub(crate) fn are_several(self) -> bool {
        matches!(self, Sources::AllInRegion | Sources::AllInIntactRegion)
    }
}

/// What a change does about other members that are down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DownNodes {
    /// They must receive their new ranges like any other member.
    Needed,
    /// The command waits until they are back, unless a command removes them. Afterwards they are needed.
    Awaited,
    /// Those that are down at the time of the command receive nothing.
    Skipped,
    /// Those that this or an earlier command has declared dead take no part.
    SkippedIfIgnored,
}

/// How reads and writes move to the new replicas. Until then, reads go to the old replicas, and writes to both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Switch {
    /// Each node switches when gossip has told it that every receiver is ready.
    ReceiversGossip,
    /// Each node switches when gossip has told it that the announcer has completed the change.
    AnnouncerGossips,
    /// A coordinator starts the streams once all members write to both sets of replicas, and then switches all members
    /// together.
    Barriers,
}

/// A condition that ends a change without effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    /// The new node is in another rack or region than the one that it replaces.
    OtherRack,
    /// The node that joins or leaves is the only one in a region that has a replication factor.
    AloneInRegion,
    LeaverCrashes,
    /// A member is down before streaming begins.
    BarrierFails,
    /// The node to be replaced is up when streaming ends.
    OldNodeReturns,
    /// All replicas of a range are down when streaming begins, and the replication factor is above 1.
    NoSource,
    ReceiverCrashes,
    SourceCrashes,
    /// The announcer suspects the other end of a stream when streaming begins.
    PeerDownAtStart,
    /// One end of an unfinished stream is suspected.
    PeerMarkedDown,
}

/// Where a hint goes if the change takes the hint's key away from its target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PendingHints {
    /// To the target all the same.
    Delivered,
    /// To the target, which stores it as a hint for each replica.
    ReaddressedByReceiver,
    /// To all replicas, as soon as the target is leaving or no longer owns the key.
    ReaddressedBySender,
    /// To all replicas, once the target has left.
    Redirected,
    /// Nowhere, once the target has left.
    Dropped,
}

impl Rules {
    /// Returns whether the command runs on the node that leaves.
    pub fn runs_on_leaver(&self) -> bool {
        self.announcer.rule == Announcer::Leaver
    }

    /// Returns whether the command is the start of the new node.
    pub fn runs_on_new_node(&self) -> bool {
        self.announcer.rule == Announcer::NewNode
    }

    /// Returns whether the command can be told to ignore dead members.
    pub fn can_ignore_nodes(&self) -> bool {
        self.down_nodes.rule == DownNodes::SkippedIfIgnored
    }
}

impl RuleSet {
    /// All systems.
    pub const ALL: [RuleSet; 4] = [RuleSet::Dynamo, RuleSet::Cassandra, RuleSet::ScyllaDb, RuleSet::Riak];

    /// Returns the value of `membership.rules` that selects this system.
    pub fn name(self) -> &'static str {
        match self {
            RuleSet::Dynamo => "dynamo",
            RuleSet::Cassandra => "cassandra",
            RuleSet::ScyllaDb => "scylladb",
            RuleSet::Riak => "riak",
        }
    }

    /// Returns whether one node decides if a change completes or fails. Otherwise it completes once its receivers are
    /// ready.
    pub fn supervises_changes(self) -> bool {
        self.rules(Command::Join).switch.rule != Switch::ReceiversGossip
    }
}

impl AdminCommandPolicy {
    /// Returns the system whose refusals this policy selects.
    pub(crate) fn rule_set(self) -> RuleSet {
        match self {
            AdminCommandPolicy::Forced => RuleSet::Dynamo,
            AdminCommandPolicy::Checked => RuleSet::Cassandra,
            AdminCommandPolicy::Queued => RuleSet::ScyllaDb,
        }
    }
}

impl StreamSources {
    /// Returns the system whose sources for a dead node's ranges this value selects.
    fn rule_set(self) -> RuleSet {
        match self {
            StreamSources::One => RuleSet::Dynamo,
            StreamSources::Nearest => RuleSet::Cassandra,
            StreamSources::All => RuleSet::ScyllaDb,
        }
    }
}

impl Config {
    /// Returns the rules for a command. `membership.rules` selects the column of the table, except for the rows that
    /// have a field of their own.
    pub fn membership_rules(&self, command: Command) -> Rules {
        let column = self.membership.rules.rules(command);
        Rules {
            refusals: self.refusals(command, &column),
            sources: self.column_of_sources(command).rules(command).sources,
            down_nodes: self.down_nodes(&column),
            failures: self.failures(command, &column),
            hints: self.column_of_hints(command, &column).rules(command).hints,
            ..column
        }
    }

    fn is_forced(&self) -> bool {
        self.membership.commands == AdminCommandPolicy::Forced
    }

    fn refusals(&self, command: Command, column: &Rules) -> Cited<&'static [Refusal]> {
        let all = self.membership.commands.rule_set().rules(command).refusals;
        // Unless the command can ignore dead members, two of them could never be removed or replaced.
        if matches!(command, Command::Removal | Command::Replacement) && !column.can_ignore_nodes() {
            return cite(before(all.rule, |refusal| refusal == Refusal::MemberDown), all.source);
        }
        all
    }

    fn column_of_sources(&self, command: Command) -> RuleSet {
        match command {
            // A forced join takes a range from any live replica, like Cassandra's with `consistent.rangemovement=false`.
            Command::Join if self.is_forced() || !self.transfer.source_crash_fails_join => RuleSet::Dynamo,
            Command::Join => self.membership.commands.rule_set(),
            Command::Decommission => self.membership.rules,
            Command::Removal | Command::Replacement => self.transfer.sources.rule_set(),
        }
    }

    fn column_of_hints(&self, command: Command, column: &Rules) -> RuleSet {
        match command {
            Command::Join => self.membership.rules,
            _ if !self.membership.redirects_hints => RuleSet::Cassandra,
            _ if column.hints.rule == PendingHints::Dropped => RuleSet::Dynamo,
            _ => self.membership.rules,
        }
    }

    fn down_nodes(&self, column: &Rules) -> Cited<DownNodes> {
        // The failed barrier would only postpone the refusal that a forced command skips.
        let would_fail =
            column.down_nodes.rule == DownNodes::Needed && column.failures.rule.contains(&Failure::BarrierFails);
        if would_fail && self.is_forced() {
            cite(DownNodes::Skipped, column.down_nodes.source)
        } else {
            column.down_nodes
        }
    }

    fn failures(&self, command: Command, column: &Rules) -> Cited<&'static [Failure]> {
        let all = column.failures.rule;
        let applicable = match command {
            Command::Join if !self.transfer.source_crash_fails_join => {
                before(all, |failure| failure == Failure::SourceCrashes)
            }
            Command::Join if all.is_empty() => &[Failure::SourceCrashes],
            // This failure repeats a refusal, which a forced command skips.
            _ if self.is_forced() => all.strip_prefix(&[Failure::OldNodeReturns]).unwrap_or(all),
            _ => all,
        };
        cite(applicable, column.failures.source)
    }
}

/// Returns the items before the first one that matches.
fn before<T: Copy>(items: &[T], is_end: impl Fn(T) -> bool) -> &[T] {
    let end = items.iter().position(|&item| is_end(item));
    &items[..end.unwrap_or(items.len())]
}
