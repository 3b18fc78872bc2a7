//! Under last write wins: the conditions that can give a version a greater timestamp than a version that it does not
//! supersede.

use super::Facts;
use crate::check::assumptions::Threat;
use crate::network::Leg;
use crate::protocol::config::{StampClock, WriteCoordinator};
use crate::protocol::operation::Outcome;
use crate::scenario::distributions::of_leg;
use crate::scenario::spec::*;

/// The tail probability of a message that is faster than the assumed minimum delay. A tie needs two such messages in a
/// row.
const FAST_TAIL: f64 = 1e-4;
/// The tail probability of a message that is slower than the assumed maximum delay.
const SLOW_TAIL: f64 = 1e-9;
/// The assumed minimum of measured delays, in nanoseconds.
const MEASURED_MIN: f64 = 1e3;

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
        let Some(timestamps) = self.timestamps().filter(|_| !self.has_lamport_clocks()) else { return false };
        let network = &self.spec.network;
        let general = network
            .client
            .as_ref()
            .map_or([Some(&network.within_region), network.within_rack.as_ref()], |own| [Some(own), None]);
        let delays = general.into_iter().flatten().chain(network.links.iter().filter_map(|link| link.delay.as_ref()));
        let legs = [Leg::ClientRequest, Leg::ClientResponse];
        let mut least = delays
            .flat_map(|delay| legs.map(|leg| of_leg(delay, leg).map_or(MEASURED_MIN, |dist| dist.quantile(FAST_TAIL))));
        let is_scripted = |step: &Step| {
            let fates = step.action.operation().and_then(|operation| operation.legs.as_ref());
            fates.is_some_and(|fates| legs.iter().any(|leg| fates.get(leg.name()).is_some()))
        };
        least.any(|least| least < timestamps.tick.0 as f64) || self.spec.script.iter().any(is_scripted)
    }

    /// Whether a write may get another timestamp after it has been acknowledged or read.
    pub(super) fn renews_timestamps(&self) -> bool {
        let Some(timestamps) = self.timestamps() else { return false };
        let closes = self.spec.network.connections.as_on().is_some_and(|rules| rules.close_on_crash)
            && self.script_or_chaos_does(
                |action| matches!(action, Action::Crash(_)),
                |chaos| chaos.crash != Mechanism::Off,
            );
        let retries = |group: &ClientGroup| {
            group.retries > 0 && group.retry_rule.on.contains(&Outcome::Timeout) || closes && group.resends_puts()
        };
        self.groups().any(|group| group.writes() && retries(group))
            || timestamps.clock != StampClock::Client && (self.duplicates_messages() || self.forwards_again())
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
        let (coordination, network) = (&self.spec.cluster.coordination, &self.spec.network);
        let forwards = coordination.write_coordinator != WriteCoordinator::Contacted;
        let of_poll = (coordination.write_coordinator == WriteCoordinator::Polled)
            .then_some(crate::protocol::config::Coordination::POLLED_TIMEOUT);
        let Some(timeout) = coordination.peer_timeout.0.or(of_poll).filter(|_| forwards) else { return false };
        let general = [Some(&network.within_region), network.within_rack.as_ref(), network.between_regions.as_ref()];
        let mut delays =
            general.into_iter().flatten().chain(network.links.iter().filter_map(|link| link.delay.as_ref()));
        let is_slow = |delay: &Delay| {
            of_leg(delay, Leg::Forward).is_none_or(|dist| 2.0 * dist.upper_quantile(SLOW_TAIL) >= timeout.0 as f64)
        };
        let is_directed = |step: &Step| step.action.operation().is_some_and(|operation| operation.legs.is_some());
        self.has_faults()
            || self.has(Threat::CpuQueues)
            || network.round_trips.is_some()
            || network.bandwidth.0.is_some()
            || delays.any(is_slow)
            || self.spec.script.iter().any(is_directed)
    }
}
