//! An update whose put is refused begins again at its get: after its backoff, and as often as its group retries.

use std::collections::BTreeMap;

use super::step::AuditContext;
use crate::cluster::observation::{Finished, Observation, ResendKind};
use crate::kernel::ids::{Endpoint, OpId};
use crate::kernel::time::SimTime;
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// Whether this is the refused put of an update, which is not retried as a request.
pub(super) fn is_conflict(finished: &Finished<'_>) -> bool {
    finished.outcome == Outcome::Refused && finished.kind == OpKind::Put && finished.part
}

/// The get of the round that a get or put belongs to.
fn get_of(op: OpId) -> OpId {
    OpId(op.0 & !1)
}

#[derive(Default)]
pub(super) struct UpdateRestartAudit {
    /// The rounds after the first, by their get: the restarts so far, and when the get is due.
    rounds: BTreeMap<OpId, (u32, SimTime)>,
    /// The request for which a restart was last announced, or a retry was denied.
    decided: Option<OpId>,
}

impl UpdateRestartAudit {
    /// How often the update of a get or put had begun again before it.
    pub fn restart_count(&self, op: OpId) -> u32 {
        self.rounds.get(&get_of(op)).map_or(0, |(count, _)| *count)
    }

    pub fn observe(&mut self, at: &AuditContext<'_>, observation: &Observation<'_>) {
        let of = |op: OpId| AuditContext { actor: Endpoint::client(op.session()), ..*at };
        match *observation {
            Observation::UpdateRestarts { put, get, group, after, .. } => {
                let count = self.restart_count(put) + 1;
                require!(
                    of(put),
                    LimitsAreKept,
                    count <= restarts_allowed(at, group.index()),
                    "retried more often than configured"
                );
                self.rounds.insert(get, (count, at.now + after));
                self.decided = Some(put);
            }
            Observation::Resent { op, resend: ResendKind::Denied, .. } => self.decided = Some(op),
            Observation::Started { op, .. } => {
                let is_due = self.rounds.get(&op).is_none_or(|(_, due)| *due == at.now);
                require!(of(op), TimeoutsAreKept, is_due, "began an update again at the wrong time");
            }
            Observation::Finished(finished) if finished.kind == OpKind::Put || finished.outcome != Outcome::Ok => {
                let op = finished.op;
                let gives_up = is_conflict(finished) && self.decided != Some(op);
                let is_early = gives_up && self.restart_count(op) < restarts_allowed(at, finished.group.index());
                require!(of(op), FailuresAreExplained, !is_early, "gave up a refused update with retries left");
                self.rounds.remove(&get_of(op));
            }
            _ => {}
        }
    }
}

fn restarts_allowed(at: &AuditContext<'_>, group: usize) -> u32 {
    let group = at.config.groups.get(group).filter(|group| group.driver.retry.on.contains(&Outcome::Refused));
    group.map_or(0, |group| group.retries)
}
