//! Handoff after idleness, as in Riak: a stand-in keeps the hints of a range as long as requests for it come.

use crate::kernel::ids::{KeyId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::protocol::config::Deliver;

fn idle_time(cx: &Context) -> Option<Span> {
    match cx.commons.config.hints?.deliver {
        Deliver::Idle(time) => Some(time),
        Deliver::Scan | Deliver::Recovery | Deliver::SecondScan => None,
    }
}

impl Context<'_> {
    /// This node serves a request for a key as a stand-in.
    #[cold]
    pub(in crate::node) fn stands_in_for(&mut self, key: KeyId) {
        if idle_time(self).is_some() {
            self.memory.stood_in_at.insert(self.commons.keys.segment(key), self.now);
        }
    }

    /// Whether the hints of a range may go: it has had no request for its time, drawn once from one to two idle times.
    pub(super) fn is_idle(&self, segment: SegmentId) -> bool {
        let Some(time) = idle_time(self) else { return true };
        let entity = u64::from(self.id.0) << 32 | u64::from(segment.0);
        let bits = self.commons.draws.bits(Purpose::Idleness, entity, tag(0, self.disk.lives, 0));
        let more = Span(((u128::from(bits) * u128::from(time.0)) >> 64) as u64);
        let since = self.memory.stood_in_at.get(&segment).copied().unwrap_or(self.memory.started_at);
        self.now.since(since).0 >= time.0.saturating_add(more.0)
    }
}
