//! Lists, on request, each event that the checker counts as a harm. An explanation can then choose one that a limit
//! counts, whatever its window, clients or cause.

use super::{Checker, Loss};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::SessionGuarantee;

/// A kind of event that a metric counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the other variants are named like their metrics")]
pub enum AnomalyKind {
    StaleRead,
    SessionViolation(SessionGuarantee),
    LostWrite,
    ShadowedWrite,
    MaskedWrite,
    UnreachableWrite,
    LostInitialValue,
    /// A write that had added items was lost, even if only until a later write.
    ItemsOfLostWrite,
    /// A client's merge dropped items.
    DroppedItems,
    ReturnedValue,
    /// A removed item is back, in the whole cluster if `is_lasting`.
    ReturnedItem {
        item: u32,
        is_lasting: bool,
    },
}

/// One event that a metric counts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the other fields are what their names say")]
pub struct Anomaly {
    pub kind: AnomalyKind,
    pub key: KeyId,
    /// `None` if it was found in the final state.
    pub at: Option<SimTime>,
    /// The request to whose windows and client it is attributed.
    pub request: Option<OpId>,
    /// The write that was lost, missed or resurrected, or stored too early.
    pub write: Option<OpId>,
    pub node: Option<NodeId>,
    /// How the write was lost, if it was.
    pub loss: Option<Loss>,
}

impl Anomaly {
    /// Creates an anomaly of the final state.
    pub(super) const fn at_end(kind: AnomalyKind, key: KeyId, write: Option<OpId>) -> Anomaly {
        Anomaly { kind, key, at: None, request: None, write, node: None, loss: None }
    }

    pub(super) fn of_loss(kind: AnomalyKind, key: KeyId, write: OpId, loss: Loss) -> Anomaly {
        Anomaly { loss: Some(loss), ..Anomaly::at_end(kind, key, Some(write)) }
    }
}

impl Checker<'_> {
    /// Lists an anomaly that `request` shows now. Returns it, if anomalies are listed.
    #[cold]
    pub(super) fn list_anomaly(
        &mut self,
        kind: AnomalyKind,
        (request, key): (OpId, KeyId),
        write: Option<OpId>,
    ) -> Option<&mut Anomaly> {
        if !self.fates.is_listing() {
            return None;
        }
        let anomaly = Anomaly { at: Some(self.now), request: Some(request), ..Anomaly::at_end(kind, key, write) };
        self.violations.anomalies.push(anomaly);
        self.violations.anomalies.last_mut()
    }

    /// Lists anomalies of the final state.
    pub(super) fn list_anomalies(&mut self, anomalies: impl IntoIterator<Item = Anomaly>) {
        if self.fates.is_listing() {
            self.violations.anomalies.extend(anomalies);
        }
    }

    /// Lists the items that `read` has brought back, or else the final state.
    #[cold]
    pub(super) fn list_returned_items(&mut self, read: Option<OpId>) {
        for (key, kind) in std::mem::take(&mut self.sessions.removed_items.returned) {
            match read {
                Some(read) => _ = self.list_anomaly(kind, (read, key), None),
                None => self.list_anomalies([Anomaly::at_end(kind, key, None)]),
            }
        }
    }
}
