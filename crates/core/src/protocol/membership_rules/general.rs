//! The entries of the table that hold for all commands.

use super::table::UNSPECIFIED;
use super::{Cited, RuleSet, cite};
use crate::kernel::time::Span;
use crate::protocol::config::{AdminCommandPolicy, Config};

/// How a store guards its ring, besides the refusals of each command. `membership.commands` selects the column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Safeguards {
    pub(crate) without_seed: Cited<WithoutSeed>,
    /// Whether a seed that has left the ring still tells new nodes about it.
    pub(crate) former_seeds_serve: Cited<bool>,
    pub(crate) restart_needs_peer: Cited<bool>,
    /// Whether a repair fails if a replica is suspected. Otherwise it skips that replica.
    pub(crate) repair_needs_all_replicas: Cited<bool>,
    /// Whether commands go through a replicated log, which needs a majority and tells all members at once.
    pub(crate) has_command_log: Cited<bool>,
    /// Whether a command counts as having declared every dead member.
    pub(crate) ignores_dead_members: Cited<bool>,
}

/// What a new node does if no seed tells it about the ring.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WithoutSeed {
    StartsSeparateRing,
    GivesUp,
    KeepsTrying,
}

/// How a store limits its hints. `membership.rules` selects the column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct HintRules {
    /// Whether the hint window restarts with each outage. Otherwise it also runs from the oldest stored hint.
    pub window_restarts: Cited<bool>,
    /// Whether a page of hints is sent again as a whole if one of them waits for the link beyond the write timeout.
    pub repeats_late_page: Cited<bool>,
}

impl Safeguards {
    /// Returns whether a restarted node exits if it reaches no peer.
    pub fn restart_needs_peer(&self) -> bool {
        self.restart_needs_peer.rule
    }
}

impl AdminCommandPolicy {
    /// Returns the safeguards that this policy selects.
    pub fn safeguards(self) -> Safeguards {
        self.rule_set().safeguards()
    }
}

impl Config {
    /// Returns how long a hint may wait for the link before its whole page must be sent again; `None` means no limit.
    pub(crate) fn hint_page_timeout(&self) -> Option<Span> {
        if self.membership.rules.hint_rules().repeats_late_page.rule {
            self.profiles.first()?.put_timeout
        } else {
            None
        }
    }
}

impl RuleSet {
    pub(crate) fn hint_rules(self) -> HintRules {
        match self {
            RuleSet::Dynamo | RuleSet::Riak => DYNAMO_HINTS,
            RuleSet::Cassandra => CASSANDRA_HINTS,
            RuleSet::ScyllaDb => SCYLLADB_HINTS,
        }
    }

    pub(super) fn safeguards(self) -> Safeguards {
        match self {
            RuleSet::Dynamo | RuleSet::Riak => DYNAMO_SAFEGUARDS,
            RuleSet::Cassandra => CASSANDRA_SAFEGUARDS,
            RuleSet::ScyllaDb => SCYLLADB_SAFEGUARDS,
        }
    }
}

const DYNAMO_SAFEGUARDS: Safeguards = Safeguards {
    without_seed: cite(WithoutSeed::StartsSeparateRing, "§4.8.2"),
    former_seeds_serve: cite(true, "§4.8.2"),
    restart_needs_peer: cite(false, "§4.8.1"),
    repair_needs_all_replicas: cite(false, "§4.7"),
    has_command_log: cite(false, "§4.8.1"),
    ignores_dead_members: cite(true, "§4.8.1"),
};

const CASSANDRA_SAFEGUARDS: Safeguards = Safeguards {
    without_seed: cite(WithoutSeed::GivesUp, "`Gossiper.doShadowRound`"),
    former_seeds_serve: cite(false, "`StorageService.decommission`"),
    restart_needs_peer: cite(true, "`Gossiper.doShadowRound`"),
    repair_needs_all_replicas: cite(true, "`ActiveRepairService.prepareForRepair`"),
    has_command_log: cite(false, "`StorageService.handleStateNormal`"),
    ignores_dead_members: cite(false, "`StorageService.removeNode`"),
};

const SCYLLADB_SAFEGUARDS: Safeguards = Safeguards {
    without_seed: cite(WithoutSeed::KeepsTrying, "`raft_group0::discover_group0`"),
    former_seeds_serve: cite(false, "`storage_service::raft_decommission`"),
    restart_needs_peer: cite(false, "`storage_service::join_topology`"),
    repair_needs_all_replicas: cite(false, "`shard_repair_task_impl::repair_range`"),
    has_command_log: cite(true, "`topology_coordinator::get_next_task`"),
    ignores_dead_members: cite(false, "`topology::get_excluded_nodes`"),
};

const DYNAMO_HINTS: HintRules =
    HintRules { window_restarts: cite(false, UNSPECIFIED), repeats_late_page: cite(false, UNSPECIFIED) };

const CASSANDRA_HINTS: HintRules = HintRules {
    window_restarts: cite(false, "`StorageProxy.shouldHint`"),
    repeats_late_page: cite(true, "`HintsDispatcher.sendHintsAndAwait`"),
};

const SCYLLADB_HINTS: HintRules = HintRules {
    window_restarts: cite(true, "`hints::manager::can_hint_for`"),
    repeats_late_page: cite(false, "`hint_sender::send_one_file`"),
};
