//! Deletes whose tombstones may be gone. A read may show the effect of a write that is not acknowledged yet, or never
//! will be. Of such a delete it shows no version, only the absence of what was deleted.

use super::Ack;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::time::{SimTime, Span};
use crate::version::{CausalContext, Scheme, Version};

/// The deletes that are remembered of each key.
const REMEMBERED: usize = 32;

#[derive(Clone, Debug)]
struct Delete {
    op: OpId,
    sent_at: SimTime,
    /// Without an acknowledgement it may take effect at any time.
    acked_at: Option<SimTime>,
    /// `None` under last write wins, where a delete removes whatever is there.
    seen: Option<CausalContext>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SentDeletes {
    /// The shortest life of a tombstone; `None` if they stay.
    gone_after: Option<Span>,
    by_key: KeyMap<Vec<Delete>>,
}

impl SentDeletes {
    pub fn with_tombstone_lifetime(gone_after: Option<Span>) -> SentDeletes {
        SentDeletes { gone_after, by_key: KeyMap::default() }
    }

    pub fn record_sent(&mut self, now: SimTime, key: KeyId, op: OpId, context: &[Version], scheme: Scheme) {
        if self.gone_after.is_none() {
            return;
        }
        let deletes = self.by_key.get_or_insert_with(key, || Vec::with_capacity(1));
        if deletes.len() == REMEMBERED {
            deletes.remove(0);
        }
        let seen =
            if scheme != Scheme::LastWriteWins { Some(CausalContext::from_versions(context, scheme)) } else { None };
        deletes.push(Delete { op, sent_at: now, acked_at: None, seen });
    }

    pub(super) fn record_ack(&mut self, now: SimTime, key: KeyId, op: OpId) {
        let deletes = self.by_key.get_mut(key).into_iter().flatten();
        for delete in deletes.filter(|delete| delete.op == op) {
            delete.acked_at = Some(now);
        }
    }

    /// Whether a read that ends now may lack an acknowledged write because one of these has removed it.
    #[cold]
    pub(super) fn explains_missing_write(&self, now: SimTime, key: KeyId, read: &[Version], missed: &Ack) -> bool {
        let may_be_gone = |delete: &&Delete| {
            self.gone_after.is_some_and(|after| delete.sent_at <= now && now.since(delete.sent_at) >= after)
        };
        self.by_key.get(key).into_iter().flatten().filter(may_be_gone).any(|delete| match &delete.seen {
            Some(seen) => {
                seen.covers(missed.dot)
                    && !read.iter().any(|version| !version.is_tombstone() && seen.covers(version.dot()))
            }
            None => read.is_empty() && delete.acked_at.is_none_or(|at| at > missed.began),
        })
    }
}
