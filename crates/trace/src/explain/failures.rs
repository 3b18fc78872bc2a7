//! Explains why a request failed.

use super::steps::{Change, Event, Mention, Stage, Step};
use super::tracker::{TrackedOp, WriteTracker};
use super::{Cause, Explanation, Mechanism};
use crate::kernel::time::SimTime;
use crate::protocol::operation::Outcome;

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
        Some(self.explanation(request, steps, self.describe_failure(request)))
    }

    fn describe_failure(&self, request: &TrackedOp) -> Cause {
        if let Some(&(_, node, refusal)) = request.refusals.last() {
            let text = format!("{} refused the request because {}", self.node_name(node), refusal.reason());
            return Cause::new(Mechanism::Refusal(refusal), text);
        }
        let text = match request.outcome() {
            Some(Outcome::Timeout) => "too few responses arrived before the timeout",
            Some(Outcome::TooFewReplicas) => "the coordinator considered too few replicas to be up",
            Some(Outcome::NoCoordinator) => "no node agreed to coordinate the request",
            Some(Outcome::Refused) => "the write would have created siblings, or replicas returned errors",
            Some(Outcome::Ok) | None => unreachable!("the request has failed"),
        };
        Cause::new(Mechanism::FailedRequest, text.into())
    }
}
