//! Audits update restarts on behalf of `pacing`: after a refused put, an update backs off and restarts from its get, up
//! to the retry limit.

use std::collections::BTreeMap;

use super::step::AuditContext;
use crate::cluster::observation::{FinishedOperation, Observation, ResendKind};
use crate::kernel::ids::{Endpoint, OpId};
use crate::kernel::time::SimTime;
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// Returns whether `finished` is an update's refused put, which is not retried as a separate request.
pub(super) fn is_conflict(finished: &FinishedOperation<'_>) -> bool {
    finished.outcome == Outcome::Refused && finished.kind == OpKind::Put && finished.part
}

/// Returns the ID of the get in `op`'s round.
fn round_get_id(op: OpId) -> OpId {
    OpId(op.0 & !1)
}

#[derive(Default)]
pub(super) struct UpdateRestartAudit {
    /// The restart count and scheduled start time of each restarted update, keyed by the ID of its get.
    rounds: BTreeMap<OpId, (u32, SimTime)>,
    /// The request most recently restarted or denied a retry.
    last_decided: Option<OpId>,
}

impl UpdateRestartAudit {
    /// Returns how many times the update restarted before `op`.
    pub(super) fn restart_count(&self, op: OpId) -> u32 {
        self.rounds.get(&round_get_id(op)).map_or(0, |(count, _)| *count)
    }

    pub(super) fn observe(&mut self, ctx: &AuditContext<'_>, observation: &Observation<'_>) {
        let context_for = |op: OpId| AuditContext { actor: Endpoint::client(op.session()), ..*ctx };
        match *observation {
            Observation::UpdateRestarts { put, get, group, after, .. } => {
                let count = self.restart_count(put) + 1;
                require!(
                    context_for(put),
                    LimitsAreKept,
                    count <= max_restarts(ctx, group.index()),
                    "exceeded the configured number of retries"
                );
                self.rounds.insert(get, (count, ctx.now + after));
                self.last_decided = Some(put);
            }
            Observation::Resent { op, resend: ResendKind::Denied, .. } => self.last_decided = Some(op),
            Observation::Started { op, .. } => {
                let is_due = self.rounds.get(&op).is_none_or(|(_, due)| *due == ctx.now);
                require!(context_for(op), TimeoutsAreKept, is_due, "restarted an update at the wrong time");
            }
            Observation::Finished(finished) if finished.kind == OpKind::Put || finished.outcome != Outcome::Ok => {
                let op = finished.op;
                let gives_up = is_conflict(finished) && self.last_decided != Some(op);
                let is_early = gives_up && self.restart_count(op) < max_restarts(ctx, finished.group.index());
                require!(
                    context_for(op),
                    FailuresAreExplained,
                    !is_early,
                    "abandoned a rejected update although retries remained"
                );
                self.rounds.remove(&round_get_id(op));
            }
            _ => {}
        }
    }
}

fn max_restarts(ctx: &AuditContext<'_>, group: usize) -> u32 {
    let group = ctx.config.groups.get(group).filter(|group| group.driver.retry.on.contains(&Outcome::Refused));
    group.map_or(0, |group| group.retries)
}
