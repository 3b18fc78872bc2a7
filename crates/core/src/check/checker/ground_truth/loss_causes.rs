//! Tracks the incidents that would explain a write's loss. An incident affects a version and everything it had seen, so
//! each cause maps to a set of puts.

use super::log::record_index;
use super::{KeyGroundTruth, WriteRecord};
use crate::check::checker::fates::{Fate, Fates};
use crate::check::checker::past::{EventIndex, EventSet, SetOpCache};
use crate::measure::metrics::LossCause;
use crate::version::Version;

/// Reporting priority. Hiding by a newer version comes first, because such a write is lost even without faults.
const CAUSE_PRIORITY: [LossCause; 11] = [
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

/// The affected puts per cause. Only put events are meaningful in these sets.
#[derive(Default, Debug)]
pub(super) struct LossCauses {
    by_cause: Vec<(LossCause, EventSet)>,
    /// Puts replaced by an overwrite that overlapped them in time, which alone is not a loss.
    overwritten: EventSet,
    /// Puts found missing since the last sweep and not acknowledged since.
    pub found_missing: EventSet,
}

impl LossCauses {
    pub(super) fn sets_mut(&mut self) -> impl Iterator<Item = &mut EventSet> {
        self.by_cause.iter_mut().map(|(_, puts)| puts).chain([&mut self.overwritten])
    }

    /// Returns the puts with any loss cause.
    pub(super) fn at_risk(&self, memo: &SetOpCache) -> EventSet {
        let mut all = EventSet::default();
        for (_, puts) in &self.by_cause {
            all.union_with(puts, memo);
        }
        all
    }

    fn primary_cause(&self, put: EventIndex) -> Option<LossCause> {
        let causes = self.by_cause.iter().filter(|(_, puts)| puts.contains(put)).map(|(cause, _)| *cause);
        causes.min_by_key(|cause| CAUSE_PRIORITY.iter().position(|other| other == cause))
    }
}

impl KeyGroundTruth {
    /// Returns the cause to report if `put` is lost.
    pub(crate) fn loss_cause(&self, put: EventIndex) -> LossCause {
        // Replicas may have rejected the put in favour of a version older than its observed overwriter.
        let cause_in = |causes: &LossCauses| {
            causes.primary_cause(put).or(causes.overwritten.contains(put).then_some(LossCause::LastWriteWins))
        };
        self.loss_causes.as_deref().and_then(cause_in).unwrap_or(LossCause::Unexplained)
    }

    /// Returns whether `put` was superseded, in clock order, by a version that had not seen it.
    #[inline]
    pub(crate) fn is_hidden(&self, put: EventIndex) -> bool {
        use LossCause::{ClockCollision, LastWriteWins, Tombstone, Truncation};
        self.loss_causes.as_ref().is_some_and(|causes| {
            causes.overwritten.contains(put)
                || matches!(causes.primary_cause(put), Some(LastWriteWins | Tombstone | Truncation | ClockCollision))
        })
    }

    /// Records what happened to a copy of `version`, as a possible cause of its loss and of every write that it covers.
    pub(crate) fn record_fate(&mut self, version: &Version, fate: Fate<'_>, fates: &mut Fates, memo: &SetOpCache) {
        let puts = match fate {
            Fate::Superseded(newer) => self.supersede(newer, version, memo),
            _ => self.puts_covered_by(version, memo),
        };
        let Some(puts) = puts.filter(|puts| !puts.is_empty()) else { return };
        self.log.may_have_lost_writes = true;

        let incident = fates.incident(version, fate);
        let by_cause = &mut self.loss_causes.get_or_insert_default().by_cause;
        let at_risk = by_cause.iter_mut().find(|(cause, _)| *cause == incident.cause).map(|(_, puts)| puts);
        if fates.is_listing() {
            for write in self.log.writes.iter().filter(|write| puts.contains(write.put)) {
                fates.list(write.op, incident, at_risk.as_ref().is_some_and(|puts| puts.contains(write.put)));
            }
        }
        match at_risk {
            Some(at_risk) => at_risk.union_with(&puts, memo),
            None => by_cause.push((incident.cause, puts)),
        }
    }

    fn puts_covered_by(&self, version: &Version, memo: &SetOpCache) -> Option<EventSet> {
        let write = self.find(version)?;
        let mut puts = write.included_puts();
        puts.union_with(&EventSet::all_below(write.overwrite_bound().min(self.log.next_event())), memo);
        Some(puts)
    }

    /// Retires `older`, and returns the puts that `newer` hides without being entitled to replace them.
    fn supersede(&mut self, newer: &Version, older: &Version, memo: &SetOpCache) -> Option<EventSet> {
        let (newer_write, write) = (self.log.find(newer)?, self.log.find(older)?);
        if newer_write.includes(write.put) {
            return None;
        }
        let included = newer_write.included_puts();
        let unseen = write.included_puts().difference(&included, memo);
        let mut hidden = unseen.at_or_after(newer_write.overwrite_bound(), memo);
        let overwritten = &mut self.loss_causes.get_or_insert_default().overwritten;
        overwritten.union_with(&unseen.difference(&hidden, memo), memo);
        // Puts that `older` had overwritten are hidden with it.
        if newer_write.overwrite_bound() < write.overwrite_bound() {
            let above_bound = overwritten.at_or_after(newer_write.overwrite_bound(), memo);
            hidden.union_with(
                &above_bound
                    .difference(&above_bound.at_or_after(write.overwrite_bound(), memo), memo)
                    .difference(&included, memo),
                memo,
            );
        }
        self.live_versions.retain(|live| !live.same(older));
        Some(hidden)
    }

    /// Makes the puts seen by a newly acknowledged write share its loss causes, since they survive only through it.
    /// Puts included in a `winner` with a higher timestamp keep their own causes.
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
        self.log.may_have_lost_writes |= causes.primary_cause(*put).is_some();
        if causes.by_cause.is_empty() && causes.overwritten.is_empty() {
            self.loss_causes = None;
        } else if causes.found_missing.contains(*put) {
            let mut only_this_put = EventSet::default();
            only_this_put.insert(*put);
            causes.found_missing = causes.found_missing.difference(&only_this_put, memo);
        }
    }
}
