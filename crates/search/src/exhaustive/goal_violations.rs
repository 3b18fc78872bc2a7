//! Decides whether a run violates a goal, which may be limited to some clients.

use dynamo_sim_campaign::RunResult;
use dynamo_sim_campaign::runs::RunFacts;
use dynamo_sim_core::check::{PropertyResult, Query, QueryFilter};

use super::clients::{Clients, Role};
use super::goals::{Assertion, Goal};
use super::schedules::Session;

impl Goal {
    /// Returns the queries whose sum must be zero. If the goal is limited to some clients, there is one for each session
    /// that plays one of them.
    pub(super) fn queries(&self, clients: &Clients) -> Vec<Query> {
        let Some(query) = &self.metric else { return Vec::new() };
        if query.narrow.client.is_none() {
            return vec![query.clone()];
        }
        let sessions = Session::ALL.into_iter().filter(|session| self.covers(clients.role(*session)));
        let narrow = |session: Session| QueryFilter { client: Some(session.name().into()), ..QueryFilter::default() };
        sessions.map(|session| Query { metric: query.metric.clone(), narrow: narrow(session) }).collect()
    }

    /// Returns whether what happens to a role counts for the goal.
    pub(super) fn covers(&self, role: &Role) -> bool {
        let Some(Query { narrow, .. }) = self.metric.as_ref().filter(|query| query.narrow.client.is_some()) else {
            return true;
        };
        let is_selected = match narrow.region() {
            Some(region) => role.regions.iter().any(|name| name == region),
            None => narrow.client.as_ref() == Some(&role.group.name.0),
        };
        is_selected && (role.group.reads() || !self.concerns_reads())
    }

    /// Returns the checker's description of a violation, if the run has one.
    pub(super) fn find_violation(&self, run: &RunResult, clients: &Clients) -> Option<String> {
        let example = match run.findings.get(&self.property) {
            Some(PropertyResult::Violated { example, .. }) => Some(example.clone()),
            _ => None,
        };
        let Some(query) = &self.metric else {
            let is_exempt = self.assertion == Assertion::Guaranteed && run.late_write().exempts(self.property);
            return if is_exempt { None } else { example };
        };
        let count: f64 = self.queries(clients).iter().filter_map(|query| run.value(query)?.number()).sum();
        (count > 0.0).then(|| example.unwrap_or_else(|| format!("{query} is {count}")))
    }
}
