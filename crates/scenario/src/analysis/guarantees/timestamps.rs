//! Detects conditions under which last write wins can give a version a greater timestamp than a version that it does
//! not supersede.

use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{Outcome, StampClock};

use super::KeySetFacts;
use crate::spec::*;

impl KeySetFacts<'_> {
    fn last_write_wins(&self) -> Option<&LastWriteWins> {
        match &self.spec.cluster.versioning {
            Versioning::LastWriteWins(timestamps) => Some(timestamps),
            Versioning::VectorClock(_) | Versioning::Dotted(_) | Versioning::NewestSibling => None,
        }
    }

    pub(super) fn has_updates(&self) -> bool {
        self.groups().any(ClientGroup::updates)
            || self.operations().any(|step| matches!(step.action, Action::Update(_)))
    }

    pub(super) fn has_lamport_clocks(&self) -> bool {
        self.last_write_wins().is_some_and(|timestamps| timestamps.clock == StampClock::Lamport)
    }

    /// Returns whether any clock that assigns timestamps is skewed.
    pub(super) fn has_skewed_timestamps(&self) -> bool {
        let any_scripted_skew = |predicate: &dyn Fn(&Skew) -> bool| {
            self.spec
                .script
                .iter()
                .any(|step| matches!(&step.action, Action::Skew(skew) if skew.by.0 != 0 && predicate(skew)))
        };
        let chaos_targets = self.spec.chaos.as_ref().and_then(|chaos| chaos.skew.as_on()).map(|skew| &skew.among);
        match self.last_write_wins().map(|timestamps| timestamps.clock) {
            None | Some(StampClock::Lamport) => false,
            Some(StampClock::Client) => {
                any_scripted_skew(&|skew| !self.name_table.clients_of(&skew.nodes).is_empty())
                    || chaos_targets
                        .is_some_and(|among| among.0 == [Select::All] || !self.name_table.clients_of(among).is_empty())
            }
            Some(StampClock::Node | StampClock::Wall) => {
                let clients_coordinate = self.groups().any(|group| matches!(group.routing, Routing::ClientDriven(_)));
                any_scripted_skew(&|skew| self.name_table.nodes_of(&skew.nodes).is_none_or(|nodes| !nodes.is_empty()))
                    || clients_coordinate && any_scripted_skew(&|_| true)
                    || chaos_targets.is_some()
            }
        }
    }

    /// Returns whether two sequential writes may get the same timestamp. At least two client messages, the first
    /// write's response and the second's request, lie between their timestamps. A tie thus needs messages that are
    /// faster than a clock tick.
    pub(super) fn has_tied_timestamps(&self) -> bool {
        let Some(timestamps) = self.last_write_wins() else { return false };
        if self.has_lamport_clocks() {
            return false;
        }
        let legs = [Leg::ClientRequest, Leg::ClientResponse];
        let overrides_client_legs = |step: &Step| {
            let overrides = step.action.operation().and_then(|operation| operation.legs.as_ref());
            overrides.is_some_and(|overrides| legs.iter().any(|leg| overrides.get(leg.name()).is_some()))
        };
        self.timing.min_client_delay() < timestamps.tick.0 as f64 || self.spec.script.iter().any(overrides_client_legs)
    }

    /// Returns whether a write may get a new timestamp after it has been acknowledged or read.
    pub(super) fn may_restamp_writes(&self) -> bool {
        let Some(timestamps) = self.last_write_wins() else { return false };
        let closes_connections =
            self.spec.network.connections.as_on().is_some_and(|config| config.close_on_crash) && self.may_crash();
        let retries = |group: &ClientGroup| {
            group.retries > 0 && group.retry_rule.on.contains(&Outcome::Timeout)
                || closes_connections && group.resends_puts()
        };
        self.groups().any(|group| group.writes() && retries(group))
            || timestamps.clock != StampClock::Client && self.duplicates_messages()
    }

    pub(super) fn may_restamp_forwarded_writes(&self) -> bool {
        self.last_write_wins().is_some_and(|timestamps| timestamps.clock != StampClock::Client)
            && self.may_forward_twice()
    }

    pub(super) fn duplicates_messages(&self) -> bool {
        let network = &self.spec.network;
        let link_chances = network.links.iter().filter_map(|link| link.duplicate);
        let scripted = |action: &Action| matches!(action, Action::Link(link) if link.duplicate.is_some());
        link_chances.chain([network.duplicate]).any(|chance| chance.0 > 0.0)
            || self.any_in_script_or_chaos(scripted, |chaos| chaos.link != Mechanism::Off)
    }

    /// Returns whether a node may forward a write to a second coordinator while the first is merely slow.
    pub(super) fn may_forward_twice(&self) -> bool {
        let overrides_legs = |step: &Step| step.action.operation().is_some_and(|operation| operation.legs.is_some());
        self.timing.may_forward_twice(self.has_faults() || self.spec.script.iter().any(overrides_legs))
    }
}
