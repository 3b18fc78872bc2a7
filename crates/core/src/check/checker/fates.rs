//! The ways in which a copy of a version can cease to count, and the loss cause that each implies.
//!
//! Every such event is recorded as a [`Fate`]. Whatever reports a lost write takes the cause from here.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};

/// What happened to a copy of a version.
#[derive(Clone, Copy)]
pub(super) enum Fate<'v> {
    /// Replicas prefer this other version.
    Superseded(&'v Version),
    /// The node has crashed or, if there is no [`DiskFate`], was wiped.
    Destroyed(NodeId, Option<DiskFate>),
    HintDestroyed(NodeId),
    HintExpired(NodeId),
    CleanedUp(NodeId),
    Banned(NodeId),
    /// The write was acknowledged without a copy.
    NeverStored,
}

impl Fate<'_> {
    pub(super) fn cause(self, version: &Version, scheme: Scheme) -> LossCause {
        match self {
            Fate::Superseded(newer) => classify_hiding(newer, version, scheme),
            Fate::Destroyed(_, None | Some(DiskFate::Lost)) => LossCause::DiskLoss,
            Fate::Destroyed(_, Some(DiskFate::Kept | DiskFate::TailLost)) => LossCause::Unflushed,
            Fate::HintDestroyed(_) => LossCause::StandInCrash,
            Fate::HintExpired(_) => LossCause::HintExpired,
            Fate::CleanedUp(_) => LossCause::Cleanup,
            Fate::Banned(_) => LossCause::Banned,
            Fate::NeverStored => LossCause::NeverStored,
        }
    }

    fn node(self) -> Option<NodeId> {
        match self {
            Fate::Destroyed(node, _)
            | Fate::HintDestroyed(node)
            | Fate::HintExpired(node)
            | Fate::CleanedUp(node)
            | Fate::Banned(node) => Some(node),
            Fate::Superseded(_) | Fate::NeverStored => None,
        }
    }
}

/// Classifies why `newer` supersedes a version that it had not seen.
fn classify_hiding(newer: &Version, older: &Version, scheme: Scheme) -> LossCause {
    if matches!(scheme, Scheme::LastWriteWins) {
        LossCause::LastWriteWins
    } else if newer.is_tombstone() {
        LossCause::Tombstone
    } else if is_hidden_by_truncation(newer, older) {
        LossCause::Truncation
    } else {
        LossCause::ClockCollision
    }
}

/// Returns whether `newer`, whose vector clock dominates that of `older`, does so only because `older` lost an entry.
pub fn is_hidden_by_truncation(newer: &Version, older: &Version) -> bool {
    let dot = older.dot();
    let is_evicted = newer.evicted().iter().any(|entry| entry.actor == dot.actor && entry.counter >= dot.counter);
    !(is_evicted || newer.dot() == dot || newer.has_seen(dot))
}

/// An event that removed a copy of a write, or of a later write that stood for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Incident {
    /// When it happened.
    pub at: SimTime,
    /// The cause that the incident gives to a loss.
    pub cause: LossCause,
    /// The write whose copy was removed.
    pub write: OpId,
    /// The node that lost its copy; `None` if all replicas are affected.
    pub node: Option<NodeId>,
    /// The write that superseded the copy without having seen it.
    pub winner: Option<OpId>,
}

/// How an acknowledged write was lost.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Loss {
    /// The cause under which the write is counted.
    pub cause: LossCause,
    /// The incidents in chronological order. Empty unless the checker was asked to list lost writes.
    pub incidents: Vec<Incident>,
}

impl Loss {
    /// Returns the incident in which another write won, if that is the cause.
    pub fn hiding(&self) -> Option<&Incident> {
        self.incidents.iter().find(|incident| incident.cause == self.cause && incident.winner.is_some())
    }

    /// Returns the time of the incident that completed the loss.
    pub fn completed_at(&self) -> Option<SimTime> {
        self.hiding().or(self.incidents.last()).map(|incident| incident.at)
    }
}

/// Classifies fates and, on request, lists the incidents of each write.
pub(super) struct Fates {
    scheme: Scheme,
    now: SimTime,
    is_listing: bool,
    incidents: Map<OpId, Vec<Incident>>,
    /// The incidents that a write had when it was found lost during the run.
    early_incidents: Map<OpId, Vec<Incident>>,
}

impl Fates {
    pub(super) fn new(scheme: Scheme) -> Fates {
        let (incidents, early_incidents) = Default::default();
        Fates { scheme, now: SimTime::ZERO, is_listing: false, incidents, early_incidents }
    }

    /// Starts to list incidents, which takes memory in proportion to the run.
    pub(super) fn start_listing(&mut self) {
        self.is_listing = true;
    }

    pub(super) fn is_listing(&self) -> bool {
        self.is_listing
    }

    /// Sets the time of the next fates.
    #[inline(always)]
    pub(super) fn at(&mut self, now: SimTime) -> &mut Fates {
        self.now = now;
        self
    }

    pub(super) fn incident(&self, version: &Version, fate: Fate<'_>) -> Incident {
        let winner = if let Fate::Superseded(winner) = fate { Some(operation_of(winner.write())) } else { None };
        let cause = fate.cause(version, self.scheme);
        Incident { at: self.now, cause, write: operation_of(version.write()), node: fate.node(), winner }
    }

    /// Adds an incident to a write's list. Unless `was_at_risk`, the write has survived earlier incidents of this kind.
    pub(super) fn list(&mut self, write: OpId, incident: Incident, was_at_risk: bool) {
        let incidents = self.incidents.entry(write).or_default();
        incidents.retain(|earlier| was_at_risk || earlier.cause != incident.cause);
        incidents.push(incident);
    }

    /// Records that a write is lost now, so that later incidents do not explain that loss.
    pub(super) fn on_found_missing(&mut self, write: OpId) {
        if let Some(incidents) = self.incidents.get(&write) {
            self.early_incidents.insert(write, incidents.clone());
        }
    }

    /// Describes the loss of a write, which a later write has masked if `is_masked`.
    pub(super) fn loss(&self, write: OpId, cause: LossCause, is_masked: bool) -> Loss {
        let incidents = if is_masked { &self.early_incidents } else { &self.incidents };
        Loss { cause, incidents: incidents.get(&write).cloned().unwrap_or_default() }
    }
}
