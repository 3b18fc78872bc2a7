//! Classifies and counts suspicions by the suspected node's actual condition.

use std::collections::BTreeMap;

use super::reachability_fault::ReachabilityFault;
use crate::cluster::config::RunConfig;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// How long after its end a fault still explains a suspicion, since timeouts and heartbeats lag.
const GRACE_PERIOD: Span = Span::from_secs(2);

/// A suspected node's actual state. If several apply, the first wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum SuspectCondition {
    Crashed,
    Paused,
    Partitioned,
    /// The node is slow, its disk fails, or its link to the observer is degraded.
    Degraded,
    Healthy,
}

/// A crash or a pause.
#[derive(Clone, Copy, Debug)]
struct Downtime {
    condition: SuspectCondition,
    ended_at: Option<SimTime>,
}

/// One occurrence of a step's reachability fault.
#[derive(Clone, Copy, Debug)]
struct FaultOccurrence {
    step: u32,
    ended_at: Option<SimTime>,
}

#[derive(Clone, Debug)]
pub(super) struct SuspicionCounter {
    /// Keyed by step.
    faults: BTreeMap<u32, ReachabilityFault>,
    /// Active or recently ended faults.
    occurrences: Vec<FaultOccurrence>,
    /// Each node's latest downtime.
    downtimes: BTreeMap<NodeId, Downtime>,
    /// Indexed by node.
    regions: Vec<u32>,
    /// Indexed by condition.
    counts: [u64; SuspectCondition::Healthy as usize + 1],
    /// Suspicions explained only by a fault that had already ended, within `GRACE_PERIOD`.
    pub after_fault: u64,
}

impl SuspicionCounter {
    pub(super) fn new(config: &RunConfig) -> SuspicionCounter {
        SuspicionCounter {
            faults: ReachabilityFault::by_step(config),
            occurrences: Vec::new(),
            downtimes: BTreeMap::new(),
            regions: config.network.nodes.iter().map(|location| location.region).collect(),
            counts: Default::default(),
            after_fault: 0,
        }
    }

    pub(super) fn on_down(&mut self, node: NodeId, has_crashed: bool) {
        let condition = if has_crashed { SuspectCondition::Crashed } else { SuspectCondition::Paused };
        self.downtimes.insert(node, Downtime { condition, ended_at: None });
    }

    pub(super) fn on_up(&mut self, now: SimTime, node: NodeId) {
        if let Some(downtime) = self.downtimes.get_mut(&node) {
            downtime.ended_at = Some(now);
        }
    }

    pub(super) fn on_fault_start(&mut self, step: u32) {
        if self.faults.contains_key(&step) {
            self.occurrences.push(FaultOccurrence { step, ended_at: None });
        }
    }

    pub(super) fn on_fault_end(&mut self, now: SimTime, step: u32) {
        // Drop earlier occurrences of the same step: they explain no suspicion that this one does not.
        self.occurrences.retain(|occurrence| {
            occurrence.ended_at.is_none() || occurrence.step != step && is_recent(occurrence.ended_at, now)
        });
        if let Some(occurrence) = self.occurrences.iter_mut().find(|occurrence| occurrence.step == step) {
            occurrence.ended_at = Some(now);
        }
    }

    /// Counts a suspicion. Healthy suspects count only while the workload `is_measured`, so that a longer `settle` adds
    /// none.
    pub(super) fn on_suspected(&mut self, now: SimTime, observer: NodeId, suspect: NodeId, is_measured: bool) {
        let mut condition = self.condition(observer, suspect, |ended_at| ended_at.is_none());
        if condition == SuspectCondition::Healthy {
            condition = self.condition(observer, suspect, |ended_at| is_recent(ended_at, now));
            self.after_fault += u64::from(condition != SuspectCondition::Healthy);
        }
        if condition != SuspectCondition::Healthy || is_measured {
            self.counts[condition as usize] += 1;
        }
    }

    /// Classifies `suspect`, considering only faults whose end time satisfies `applies`.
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
        for occurrence in &self.occurrences {
            let fault = &self.faults[&occurrence.step];
            if applies(occurrence.ended_at) && fault.affects(observer, suspect, &self.regions) {
                condition = condition.min(match fault {
                    ReachabilityFault::Partition(_) => SuspectCondition::Partitioned,
                    ReachabilityFault::DegradedLink(_) | ReachabilityFault::DegradedNodes(_) => {
                        SuspectCondition::Degraded
                    }
                });
            }
        }
        condition
    }

    pub(super) fn count(&self, condition: SuspectCondition) -> u64 {
        self.counts[condition as usize]
    }
}

fn is_recent(ended_at: Option<SimTime>, now: SimTime) -> bool {
    ended_at.is_some_and(|end| now.since(end) <= GRACE_PERIOD)
}
