//! What has befallen the writes of a key, and would explain their loss. A cause befalls a version with all that it had
//! seen, so each cause has a set of puts.

use super::log::index_of;
use super::{KeyTruth, Write};
use crate::check::judge::past::{Event, Memo, Past};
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
    by_cause: Vec<(LossCause, Past)>,
    /// An overlapping overwrite has replaced these. That alone is no loss.
    overwritten: Past,
    /// Those that were found gone since the last sweep, and have not been acknowledged since.
    pub found_gone: Past,
}

impl LossCauses {
    pub fn sets(&mut self) -> impl Iterator<Item = &mut Past> {
        self.by_cause.iter_mut().map(|(_, puts)| puts).chain([&mut self.overwritten])
    }

    /// The puts that have any cause.
    pub fn at_risk(&self, memo: &Memo) -> Past {
        let mut all = Past::default();
        for (_, puts) in &self.by_cause {
            all.merge(puts, memo);
        }
        all
    }

    fn first_of(&self, put: Event) -> Option<LossCause> {
        let causes = self.by_cause.iter().filter(|(_, puts)| puts.has(put)).map(|(cause, _)| *cause);
        causes.min_by_key(|cause| CAUSES.iter().position(|other| other == cause))
    }
}

impl KeyTruth {
    /// The cause to report if a put is lost.
    pub fn cause(&self, put: Event) -> LossCause {
        // Replicas may have rejected it for an older version than the one that was seen to overwrite it.
        let of = |all: &LossCauses| all.first_of(put).or(all.overwritten.has(put).then_some(LossCause::LastWriteWins));
        self.loss_causes.as_deref().and_then(of).unwrap_or(LossCause::Unexplained)
    }

    /// Whether a newer version by the clock, which had not seen it, has replaced a put.
    #[inline]
    pub fn is_hidden(&self, put: Event) -> bool {
        use LossCause::{ClockCollision, LastWriteWins, Tombstone, Truncation};
        self.loss_causes.as_ref().is_some_and(|all| {
            all.overwritten.has(put)
                || matches!(all.first_of(put), Some(LastWriteWins | Tombstone | Truncation | ClockCollision))
        })
    }

    fn befalls(&mut self, cause: LossCause, puts: Past, memo: &Memo) {
        if puts.is_empty() {
            return;
        }
        self.log.may_have_lost = true;
        let by_cause = &mut self.loss_causes.get_or_insert_default().by_cause;
        match by_cause.iter_mut().find(|(known, _)| *known == cause) {
            Some((_, known)) => known.merge(&puts, memo),
            None => by_cause.push((cause, puts)),
        }
    }

    /// Records a possible loss cause of a version, and of all writes that it stands for.
    pub fn add_loss_cause(&mut self, cause: LossCause, version: &Version, memo: &Memo) {
        let Some(write) = self.find(version) else { return };
        let mut puts = write.puts();
        puts.merge(&Past::below(write.overwrites().min(self.log.next_event())), memo);
        self.befalls(cause, puts, memo);
    }

    /// A version has replaced another that it had not seen.
    pub fn hides(&mut self, newer: &Version, older: &Version, cause: LossCause, memo: &Memo) {
        let (Some(by), Some(write)) = (self.log.find(newer), self.log.find(older)) else { return };
        if by.includes(write.put) {
            return;
        }
        let included = by.puts();
        let unseen = write.puts().without(&included, memo);
        let mut hidden = unseen.from(by.overwrites(), memo);
        let overwritten = &mut self.loss_causes.get_or_insert_default().overwritten;
        overwritten.merge(&unseen.without(&hidden, memo), memo);
        // What the older one had overwritten shares its fate.
        if by.overwrites() < write.overwrites() {
            let beyond = overwritten.from(by.overwrites(), memo);
            hidden.merge(&beyond.without(&beyond.from(write.overwrites(), memo), memo).without(&included, memo), memo);
        }
        self.befalls(cause, hidden, memo);
        self.standing.retain(|standing| !standing.same(older));
    }

    /// A write is acknowledged. Those that it had seen survive only through it, so they share its loss causes.
    /// If it has lost to a `winner` with a higher timestamp, the puts of that one keep their own.
    #[inline(never)]
    pub(super) fn share_loss_causes(&mut self, version: Event, winner: Option<&Version>, memo: &Memo) {
        let Some(causes) = &mut self.loss_causes else { return };
        let Write { put, past, .. } = &self.log.writes[index_of(version)];
        let others = winner.and_then(|winner| self.log.find(winner)).map(|winner| past.without(&winner.puts(), memo));
        let past = others.as_ref().unwrap_or(past);
        for puts in causes.sets() {
            if puts.has(*put) {
                puts.merge(past, memo)
            } else {
                *puts = puts.without(past, memo)
            };
        }
        causes.by_cause.retain(|(_, puts)| !puts.is_empty());
        self.log.may_have_lost |= causes.first_of(*put).is_some();
        if causes.by_cause.is_empty() && causes.overwritten.is_empty() {
            self.loss_causes = None;
        } else if causes.found_gone.has(*put) {
            let mut only_this_put = Past::default();
            only_this_put.add(*put);
            causes.found_gone = causes.found_gone.without(&only_this_put, memo);
        }
    }
}
