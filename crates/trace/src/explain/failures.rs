//! Explains why a request failed.

use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::protocol::Outcome;

use super::Explanation;
use super::causes::Reason;
use super::steps::{Change, Event, Mention, Stage, Step};
use super::tracker::{TrackedOp, WriteTracker};

impl WriteTracker<'_> {
    /// Explains the request that failed at `time`, if there is one.
    pub(super) fn explain_failure(&self, time: SimTime) -> Option<Explanation> {
        let has_failed = |request: &&TrackedOp| request.ended_at() == time && request.outcome() != Some(Outcome::Ok);
        let request = self.tracked_operations().find(has_failed)?;
        let stage = |at, stage| Step { at, event: Event::Request(request.id, stage) };

        let mut steps = vec![stage(request.started_at, Stage::Sent { is_whole: false, supersedes: None })];
        steps.extend(request.resends.iter().map(|at| stage(*at, Stage::Retried)));
        for &(at, node, refusal) in &request.refusals {
            steps.push(Step::at_replica(at, node, Change::Refuses(Mention::Subject(request.id), refusal)));
        }
        steps.push(stage(time, Stage::Ended));
        Some(self.explanation(request, steps, Reason::Failure { request }))
    }
}
