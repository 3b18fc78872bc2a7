//! Skips work whose result nobody reads. Verdicts on the requested properties, and all metrics, stay the same.

use super::Checker;
use super::backlog::CompletedOp;
use super::session_history::Turn;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::kernel::key_map::KeyMap;
use crate::measure::metrics::SessionGuarantee;
use crate::version::{Siblings, Value};

pub(super) struct Shortcuts {
    /// By property: whether its verdict is read. Skipping the checks of the others saves about 3 % of a run.
    is_requested: [bool; Property::ALL.len()],
    /// The keys that have only been read, and so have no ground truth yet. This saves about 7 % of a run with many
    /// keys. `None` if initial values can move or be lost.
    read_only_keys: Option<KeyMap<()>>,
}

impl Shortcuts {
    pub(super) const NONE: Shortcuts = Shortcuts { is_requested: [true; Property::ALL.len()], read_only_keys: None };
}

impl Checker<'_> {
    /// Allows the checker to miss violations of all but these properties. Must precede the run.
    pub fn restrict_to(&mut self, properties: impl IntoIterator<Item = Property>) {
        self.shortcuts.is_requested.fill(false);
        for property in properties {
            self.shortcuts.is_requested[property as usize] = true;
        }
        self.shortcuts.read_only_keys = self.config.has_static_placement().then(KeyMap::default);
    }

    #[inline(always)]
    pub(super) fn is_requested(&self, property: Property) -> bool {
        self.shortcuts.is_requested[property as usize]
    }

    /// Records a read that returned the initial value of a key without ground truth. It can violate nothing. Returns
    /// false for any other read.
    #[inline(always)]
    pub(super) fn try_record_initial_read(&mut self, completed: &CompletedOp, read: &Siblings, turn: Turn) -> bool {
        let key = completed.key;
        let (Some(read_only_keys), None, [version]) =
            (&mut self.shortcuts.read_only_keys, self.truth.key(key), read.versions())
        else {
            return false;
        };
        let initial = self.truth.initial.as_ref().and_then(|values| values.get(key));
        let has_items = matches!(version.value(), Value::Set(_) | Value::Counter(_));
        if has_items || !initial.is_some_and(|initial| initial.same(version)) {
            return false;
        }
        read_only_keys.set(key, ());

        let history = self.sessions.history.get_or_default(completed.op.session(), key);
        let has_read = history.read_at <= turn && !history.last_read.is_empty();
        history.last_read = read.clone();
        history.read_at = self.sessions.turn;
        self.opportunities.record_if(Opportunity::ReadAfterOwnRead, has_read);
        self.metrics.each_open((completed.windows, completed.group), |tally| {
            tally.guarantees[SessionGuarantee::MonotonicReads as usize][0] += u64::from(has_read);
        });
        true
    }

    /// Creates the ground truth of all keys that were read, because their initial values may now be lost.
    pub(super) fn track_read_only_keys(&mut self) {
        for (key, ()) in self.shortcuts.read_only_keys.take().iter().flat_map(KeyMap::iter) {
            self.truth.key_mut(key);
        }
    }

    /// Creates the ground truth of one key that was only read. Such keys affect only the minimum number of copies.
    pub(super) fn track_least_replicated_read_only_key(&mut self) {
        let Some(keys) = self.shortcuts.read_only_keys.take() else { return };
        let untracked = keys.iter().map(|(key, ())| key).filter(|key| self.truth.key(*key).is_none());
        if let Some(key) = untracked.min_by_key(|key| self.replicas.owners(*key).len()) {
            self.truth.key_mut(key);
        }
    }
}
