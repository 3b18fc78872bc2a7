//! Tracks deletes whose tombstones may have expired. A read may reflect a write that is not yet, or never,
//! acknowledged. If that write is a delete whose tombstone has expired, the read shows no version of it, only the
//! absence of the deleted data.

use super::Ack;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::time::{SimTime, Span};
use crate::version::{CausalContext, Scheme, Version};

/// The maximum number of deletes remembered per key.
const MAX_DELETES_PER_KEY: usize = 32;

#[derive(Clone, Debug)]
struct Delete {
    op: OpId,
    sent_at: SimTime,
    /// An unacknowledged delete may take effect at any time.
    acked_at: Option<SimTime>,
    /// `None` under last-write-wins, where a delete removes any current value.
    causal_context: Option<CausalContext>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SentDeletes {
    /// The minimum tombstone lifetime; `None` if tombstones never expire.
    tombstone_lifetime: Option<Span>,
    by_key: KeyMap<Vec<Delete>>,
}

impl SentDeletes {
    pub(crate) fn with_tombstone_lifetime(tombstone_lifetime: Option<Span>) -> SentDeletes {
        SentDeletes { tombstone_lifetime, by_key: KeyMap::default() }
    }

    pub(crate) fn record_sent(&mut self, now: SimTime, key: KeyId, op: OpId, context: &[Version], scheme: Scheme) {
        if self.tombstone_lifetime.is_none() {
            return;
        }
        let deletes = self.by_key.get_or_insert_with(key, || Vec::with_capacity(1));
        if deletes.len() == MAX_DELETES_PER_KEY {
            deletes.remove(0);
        }
        let causal_context =
            if scheme != Scheme::LastWriteWins { Some(CausalContext::from_versions(context, scheme)) } else { None };
        deletes.push(Delete { op, sent_at: now, acked_at: None, causal_context });
    }

    pub(super) fn record_ack(&mut self, now: SimTime, key: KeyId, op: OpId) {
        let deletes = self.by_key.get_mut(key).into_iter().flatten();
        for delete in deletes.filter(|delete| delete.op == op) {
            delete.acked_at = Some(now);
        }
    }

    /// Returns whether a tracked delete may explain why a read ending now lacks an acknowledged write.
    #[cold]
    pub(super) fn explains_missing_write(&self, now: SimTime, key: KeyId, read: &[Version], missed: &Ack) -> bool {
        let may_have_expired = |delete: &&Delete| {
            self.tombstone_lifetime
                .is_some_and(|lifetime| delete.sent_at <= now && now.since(delete.sent_at) >= lifetime)
        };
        self.by_key.get(key).into_iter().flatten().filter(may_have_expired).any(|delete| match &delete.causal_context {
            Some(causal_context) => {
                causal_context.covers(missed.dot)
                    && !read.iter().any(|version| !version.is_tombstone() && causal_context.covers(version.dot()))
            }
            None => read.is_empty() && delete.acked_at.is_none_or(|at| at > missed.began),
        })
    }
}
