//! What has befallen the writes of a key, and would explain their loss. A cause befalls a version with all that it had
//! seen, so each cause has a set of puts.

use super::log::record_index;
use super::{KeyGroundTruth, WriteRecord};
use crate::check::judge::past::{EventIndex, EventSet, SetOpCache};
use crate::measure::metrics::LossCause;
use crate::version::Version;

/// The order in which causes are reported. Being hidden by a newer version comes first, because such a write would be lost
/// without any fault.
const CAUSES: [LossCause; 11] = [
    LossCause::LastWriteWins,
    LossCause::Tombstone,
    LossCause::Truncation,
    LossCause::ClockCollision,
    LossCause::StandInCrash,
    LossCause::HintExpired,
    LossCause::DiskLoss,
    LossCause::Unflushed,
    LossCause::Cleanup,
    LossCause::NeverStored,
    LossCause::Banned,
];

/// Only the events of puts have a meaning in these sets.
#[derive(Default, Debug)]
pub(super) struct LossCauses {
    by_cause: Vec<(LossCause, EventSet)>,
    /// An overlapping overwrite has replaced these. That alone is no loss.
    overwritten: EventSet,
    /// Those that were found gone since the last sweep, and have not been acknowledged since.
    pub found_missing: EventSet,
}

impl LossCauses {
    pub fn sets_mut(&mut self) -> impl Iterator<Item = &mut EventSet> {
        self.by_cause.iter_mut().map(|(_, puts)| puts).chain([&mut self.overwritten])
    }

    /// The puts that have any cause.
    pub fn at_risk(&self, memo: &SetOpCache) -> EventSet {
        let mut all = EventSet::default();
        for (_, puts) in &self.by_cause {
            all.union_with(puts, memo);
        }
        all
    }

    fn first_of(&self, put: EventIndex) -> Option<LossCause> {
        let causes = self.by_cause.iter().filter(|(_, puts)| puts.contains(put)).map(|(cause, _)| *cause);
        causes.min_by_key(|cause| CAUSES.iter().position(|other| other == cause))
    }
}

impl KeyGroundTruth {
    /// The cause to report if a put is lost.
    pub fn loss_cause(&self, put: EventIndex) -> LossCause {
        // Replicas may have rejected it for an older version than the one that was seen to overwrite it.
        let of =
            |all: &LossCauses| all.first_of(put).or(all.overwritten.contains(put).then_some(LossCause::LastWriteWins));
        self.loss_causes.as_deref().and_then(of).unwrap_or(LossCause::Unexplained)
    }

    /// Whether a newer version by the clock, which had not seen it, has replaced a put.
    #[inline]
    pub fn is_hidden(&self, put: EventIndex) -> bool {
        use LossCause::{ClockCollision, LastWriteWins, Tombstone, Truncation};
        self.loss_causes.as_ref().is_some_and(|all| {
            all.overwritten.contains(put)
                || matches!(all.first_of(put), Some(LastWriteWins | Tombstone | Truncation | ClockCollision))
        })
    }

    fn befalls(&mut self, cause: LossCause, puts: EventSet, memo: &SetOpCache) {
        if puts.is_empty() {
            return;
        }
        self.log.may_have_lost_writes = true;
        let by_cause = &mut self.loss_causes.get_or_insert_default().by_cause;
        match by_cause.iter_mut().find(|(known, _)| *known == cause) {
            Some((_, known)) => known.union_with(&puts, memo),
            None => by_cause.push((cause, puts)),
        }
    }

    /// Records a possible loss cause of a version, and of all writes that it stands for.
    pub fn add_loss_cause(&mut self, cause: LossCause, version: &Version, memo: &SetOpCache) {
        let Some(write) = self.find(version) else { return };
        let mut puts = write.included_puts();
        puts.union_with(&EventSet::all_below(write.overwrite_bound().min(self.log.next_event())), memo);
        self.befalls(cause, puts, memo);
    }

    /// A version has replaced another that it had not seen.
    pub fn record_hidden(&mut self, newer: &Version, older: &Version, cause: LossCause, memo: &SetOpCache) {
        let (Some(by), Some(write)) = (self.log.find(newer), self.log.find(older)) else { return };
        if by.includes(write.put) {
            return;
        }
        let included = by.included_puts();
        let unseen = write.included_puts().difference(&included, memo);
        let mut hidden = unseen.at_or_after(by.overwrite_bound(), memo);
        let overwritten = &mut self.loss_causes.get_or_insert_default().overwritten;
        overwritten.union_with(&unseen.difference(&hidden, memo), memo);
        // What the older one had overwritten shares its fate.
        if by.overwrite_bound() < write.overwrite_bound() {
            let beyond = overwritten.at_or_after(by.overwrite_bound(), memo);
            hidden.union_with(
                &beyond
                    .difference(&beyond.at_or_after(write.overwrite_bound(), memo), memo)
                    .difference(&included, memo),
                memo,
            );
        }
        self.befalls(cause, hidden, memo);
        self.live_versions.retain(|standing| !standing.same(older));
    }

    /// A write is acknowledged. Those that it had seen survive only through it, so they share its loss causes.
    /// If it has lost to a `winner` with a higher timestamp, the puts of that one keep their own.
    #[inline(never)]
    pub(super) fn propagate_loss_causes(&mut self, version: EventIndex, winner: Option<&Version>, memo: &SetOpCache) {
        let Some(causes) = &mut self.loss_causes else { return };
        let WriteRecord { put, past, .. } = &self.log.writes[record_index(version)];
        let others = winner
            .and_then(|winner| self.log.find(winner))
            .map(|winner| past.difference(&winner.included_puts(), memo));
        let past = others.as_ref().unwrap_or(past);
        for puts in causes.sets_mut() {
            if puts.contains(*put) {
                puts.union_with(past, memo)
            } else {
                *puts = puts.difference(past, memo)
            };
        }
        causes.by_cause.retain(|(_, puts)| !puts.is_empty());
        self.log.may_have_lost_writes |= causes.first_of(*put).is_some();
        if causes.by_cause.is_empty() && causes.overwritten.is_empty() {
            self.loss_causes = None;
        } else if causes.found_missing.contains(*put) {
            let mut only_this_put = EventSet::default();
            only_this_put.insert(*put);
            causes.found_missing = causes.found_missing.difference(&only_this_put, memo);
        }
    }
}
