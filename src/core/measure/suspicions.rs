//! Counts suspicions by what the suspected node was doing.

use std::collections::BTreeMap;

use super::reachability_fault::ReachabilityFault;
use crate::cluster::config::RunConfig;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// A fault still explains a suspicion for this long after its end, since timeouts and heartbeats lag behind it.
const AFTERMATH: Span = Span::from_secs(2);

/// Of several conditions, the first counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum SuspectCondition {
    Crashed,
    Paused,
    Partitioned,
    /// It is slow, its disk fails, or its link to the observer is bad.
    Degraded,
    Healthy,
}

/// A crash or a pause.
#[derive(Clone, Copy, Debug)]
struct Downtime {
    condition: SuspectCondition,
    ended_at: Option<SimTime>,
}

/// One occurrence of a step's obstacle.
#[derive(Clone, Copy, Debug)]
struct Episode {
    step: u32,
    ended_at: Option<SimTime>,
}

#[derive(Clone, Debug)]
pub(super) struct SuspicionCounter {
    /// By step.
    obstacles: BTreeMap<u32, ReachabilityFault>,
    /// Those that last, or have just ended.
    episodes: Vec<Episode>,
    /// The latest of each node.
    downtimes: BTreeMap<NodeId, Downtime>,
    /// By node.
    regions: Vec<u32>,
    /// By condition.
    counts: [u64; SuspectCondition::Healthy as usize + 1],
    /// The suspicions that began in the aftermath of their fault.
    pub after_fault: u64,
}

impl SuspicionCounter {
    pub fn new(config: &RunConfig) -> SuspicionCounter {
        SuspicionCounter {
            obstacles: ReachabilityFault::by_step(config),
            episodes: Vec::new(),
            downtimes: BTreeMap::new(),
            regions: config.network.nodes.iter().map(|place| place.region).collect(),
            counts: Default::default(),
            after_fault: 0,
        }
    }

    pub fn on_down(&mut self, node: NodeId, has_crashed: bool) {
        let condition = if has_crashed { SuspectCondition::Crashed } else { SuspectCondition::Paused };
        self.downtimes.insert(node, Downtime { condition, ended_at: None });
    }

    pub fn on_up(&mut self, now: SimTime, node: NodeId) {
        if let Some(downtime) = self.downtimes.get_mut(&node) {
            downtime.ended_at = Some(now);
        }
    }

    pub fn on_fault_start(&mut self, step: u32) {
        if self.obstacles.contains_key(&step) {
            self.episodes.push(Episode { step, ended_at: None });
        }
    }

    pub fn on_fault_end(&mut self, now: SimTime, step: u32) {
        // An earlier episode of the same step explains nothing that this one does not.
        self.episodes
            .retain(|episode| episode.ended_at.is_none() || episode.step != step && is_recent(episode.ended_at, now));
        if let Some(episode) = self.episodes.iter_mut().find(|episode| episode.step == step) {
            episode.ended_at = Some(now);
        }
    }

    /// Suspicions of healthy nodes count only while the load `is_measured`, so that a longer `settle` adds none.
    pub fn on_suspected(&mut self, now: SimTime, observer: NodeId, suspect: NodeId, is_measured: bool) {
        let mut condition = self.condition(observer, suspect, |ended_at| ended_at.is_none());
        if condition == SuspectCondition::Healthy {
            condition = self.condition(observer, suspect, |ended_at| is_recent(ended_at, now));
            self.after_fault += u64::from(condition != SuspectCondition::Healthy);
        }
        if condition != SuspectCondition::Healthy || is_measured {
            self.counts[condition as usize] += 1;
        }
    }

    /// The condition of a suspect by the faults that `applies` accepts, given their end.
    fn condition(
        &self,
        observer: NodeId,
        suspect: NodeId,
        applies: impl Fn(Option<SimTime>) -> bool,
    ) -> SuspectCondition {
        if let Some(downtime) = self.downtimes.get(&suspect)
            && applies(downtime.ended_at)
        {
            return downtime.condition;
        }
        let mut condition = SuspectCondition::Healthy;
        for episode in &self.episodes {
            let obstacle = &self.obstacles[&episode.step];
            if applies(episode.ended_at) && obstacle.affects(observer, suspect, &self.regions) {
                condition = condition.min(match obstacle {
                    ReachabilityFault::Partition(_) => SuspectCondition::Partitioned,
                    ReachabilityFault::DegradedLink(_) | ReachabilityFault::DegradedNodes(_) => {
                        SuspectCondition::Degraded
                    }
                });
            }
        }
        condition
    }

    pub fn count(&self, condition: SuspectCondition) -> u64 {
        self.counts[condition as usize]
    }
}

fn is_recent(ended_at: Option<SimTime>, now: SimTime) -> bool {
    ended_at.is_some_and(|end| now.since(end) <= AFTERMATH)
}
