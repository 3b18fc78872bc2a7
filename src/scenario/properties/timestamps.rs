//! Under last write wins: the conditions that can give a version a greater timestamp than a version that it does not
//! supersede.

use super::Facts;
use crate::network::Leg;
use crate::protocol::config::StampClock;
use crate::protocol::operation::Outcome;
use crate::scenario::spec::*;

impl Facts<'_> {
    fn timestamps(&self) -> Option<&LastWriteWins> {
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
        self.timestamps().is_some_and(|timestamps| timestamps.clock == StampClock::Lamport)
    }

    /// Whether a clock that gives timestamps is skewed.
    pub(super) fn has_skewed_timestamps(&self) -> bool {
        let skews = |of: &dyn Fn(&Skew) -> bool| {
            self.spec.script.iter().any(|step| matches!(&step.action, Action::Skew(skew) if skew.by.0 != 0 && of(skew)))
        };
        let drawn = self.spec.chaos.as_ref().and_then(|chaos| chaos.skew.as_on()).map(|skew| &skew.among);
        match self.timestamps().map(|timestamps| timestamps.clock) {
            None | Some(StampClock::Lamport) => false,
            Some(StampClock::Client) => {
                skews(&|skew| !self.name_table.clients_of(&skew.nodes).is_empty())
                    || drawn
                        .is_some_and(|among| among.0 == [Select::All] || !self.name_table.clients_of(among).is_empty())
            }
            Some(StampClock::Node | StampClock::Wall) => {
                skews(&|skew| self.name_table.nodes_of(&skew.nodes).is_none_or(|nodes| !nodes.is_empty()))
                    || drawn.is_some()
            }
        }
    }

    /// Whether two sequential writes may get the same timestamp. At least two client messages lie between their
    /// timestamps.
    pub(super) fn has_tied_timestamps(&self) -> bool {
        let Some(timestamps) = self.timestamps() else { return false };
        if self.has_lamport_clocks() {
            return false;
        }
        let legs = [Leg::ClientRequest, Leg::ClientResponse];
        let is_scripted = |step: &Step| {
            let fates = step.action.operation().and_then(|operation| operation.legs.as_ref());
            fates.is_some_and(|fates| legs.iter().any(|leg| fates.get(leg.name()).is_some()))
        };
        self.timing.fastest_client_message() < timestamps.tick.0 as f64 || self.spec.script.iter().any(is_scripted)
    }

    /// Whether a write may get another timestamp after it has been acknowledged or read.
    pub(super) fn renews_timestamps(&self) -> bool {
        let Some(timestamps) = self.timestamps() else { return false };
        let closes =
            self.spec.network.connections.as_on().is_some_and(|rules| rules.close_on_crash) && self.ends_processes();
        let retries = |group: &ClientGroup| {
            group.retries > 0 && group.retry_rule.on.contains(&Outcome::Timeout) || closes && group.resends_puts()
        };
        self.groups().any(|group| group.writes() && retries(group))
            || timestamps.clock != StampClock::Client && self.duplicates_messages()
    }

    pub(super) fn stamps_forwards_again(&self) -> bool {
        self.timestamps().is_some_and(|timestamps| timestamps.clock != StampClock::Client) && self.forwards_again()
    }

    pub(super) fn duplicates_messages(&self) -> bool {
        let network = &self.spec.network;
        let of_links = network.links.iter().filter_map(|link| link.duplicate);
        let scripted = |action: &Action| matches!(action, Action::Link(link) if link.duplicate.is_some());
        of_links.chain([network.duplicate]).any(|chance| chance.0 > 0.0)
            || self.script_or_chaos_does(scripted, |chaos| chaos.link != Mechanism::Off)
    }

    /// Whether a node may forward a write to a second coordinator while the first is only slow.
    pub(super) fn forwards_again(&self) -> bool {
        let is_directed = |step: &Step| step.action.operation().is_some_and(|operation| operation.legs.is_some());
        self.timing.forwards_again(self.has_faults() || self.spec.script.iter().any(is_directed))
    }
}
