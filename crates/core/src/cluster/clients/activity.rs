//! Computes each client group's active interval, over which its rates are measured.

use crate::cluster::config::RunConfig;
use crate::cluster::outcome::{GroupActivity, UnfinishedOperation};
use crate::kernel::time::SimTime;

use super::Clients;

impl Clients {
    pub(crate) fn activities(
        &self,
        config: &RunConfig,
        load_ended_at: SimTime,
        unfinished: &[UnfinishedOperation],
    ) -> Vec<GroupActivity> {
        let mut ends: Vec<SimTime> = self.groups.iter().map(|group| group.last_ended_at).collect();
        for op in unfinished.iter().filter(|op| op.group.index() < self.groups.len()) {
            ends[op.group.index()] = SimTime::MAX;
        }

        let groups = self.groups.iter().zip(&config.groups).zip(ends);
        let activities = groups.map(|((group, config), ended_at)| {
            let offered_until = if group.arrivals.is_exhausted() {
                group.last_arrived_at.unwrap_or(ended_at).min(config.stop)
            } else {
                config.stop
            };
            let offered_until = offered_until.min(load_ended_at);
            GroupActivity {
                from: config.start,
                offered_until,
                to: offered_until.max(ended_at),
                lock_waits: group.lock_waits,
            }
        });
        activities.collect()
    }
}
