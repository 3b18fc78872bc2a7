//! Measures how long hints take to drain after their owner recovers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::reachability_fault::ReachabilityFault;
use super::run_metrics::MetricValue;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::NodeInspector;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

#[derive(Clone, Copy, Debug)]
enum Recovery {
    Up(NodeId),
    /// The end of this step's reachability fault.
    Heal(u32),
}

/// The pending hints for one owner.
#[derive(Clone, Debug, Default)]
struct Backlog {
    holders: BTreeSet<NodeId>,
    /// When the owner first recovered while these hints were pending.
    since: Option<SimTime>,
}

#[derive(Clone, Debug)]
pub(super) struct HintDrainTracker {
    /// Keyed by step.
    faults: BTreeMap<u32, ReachabilityFault>,
    /// The steps whose faults are active.
    active: Vec<u32>,
    /// Indexed by node.
    regions: Vec<u32>,
    down: BTreeSet<NodeId>,
    /// Keyed by owner.
    backlogs: BTreeMap<NodeId, Backlog>,
    /// Recoveries within the last `hint_delay`: a write dropped by a fault only becomes a hint when it times out.
    recent_recoveries: VecDeque<(SimTime, Recovery)>,
    hint_delay: Span,
    longest: Option<Span>,
}

impl HintDrainTracker {
    pub(super) fn new(config: &RunConfig) -> HintDrainTracker {
        HintDrainTracker {
            faults: if config.node.hints.is_some() { ReachabilityFault::by_step(config) } else { BTreeMap::new() },
            active: Vec::new(),
            regions: config.network.nodes.iter().map(|location| location.region).collect(),
            down: BTreeSet::new(),
            backlogs: BTreeMap::new(),
            recent_recoveries: VecDeque::new(),
            hint_delay: config.longest_hint_delay(),
            longest: None,
        }
    }

    /// Returns whether the step's fault affects the path between `owner` and any hint holder.
    fn affects_delivery(&self, step: u32, owner: NodeId) -> bool {
        let fault = &self.faults[&step];
        self.backlogs[&owner].holders.iter().any(|holder| fault.affects(*holder, owner, &self.regions))
    }

    fn is_unreachable(&self, owner: NodeId) -> bool {
        let isolates = |step: &u32| {
            matches!(self.faults[step], ReachabilityFault::Partition(_)) && self.affects_delivery(*step, owner)
        };
        self.down.contains(&owner) || self.active.iter().any(isolates)
    }

    /// Starts the drain timer if `owner` has just recovered.
    fn start_timer(&mut self, now: SimTime, owner: NodeId) {
        while self.recent_recoveries.front().is_some_and(|(time, _)| now.since(*time) > self.hint_delay) {
            self.recent_recoveries.pop_front();
        }
        if self.recent_recoveries.is_empty() || self.backlogs[&owner].since.is_some() || self.is_unreachable(owner) {
            return;
        }
        let latest = self.recent_recoveries.iter().rfind(|(_, recovery)| match *recovery {
            Recovery::Up(node) => node == owner,
            Recovery::Heal(step) => self.affects_delivery(step, owner),
        });
        self.backlogs.entry(owner).or_default().since = latest.map(|(time, _)| *time);
    }

    fn on_recovery(&mut self, now: SimTime, recovery: Recovery) {
        self.recent_recoveries.push_back((now, recovery));
        for owner in self.backlogs.keys().copied().collect::<Vec<_>>() {
            self.start_timer(now, owner);
        }
    }

    pub(super) fn on_hint_stored(&mut self, now: SimTime, holder: NodeId, owner: NodeId) {
        if self.backlogs.entry(owner).or_default().holders.insert(holder) {
            self.start_timer(now, owner);
        }
    }

    /// Records that `holder` delivered, dropped or lost hints for `owner`.
    pub(super) fn on_hint_removed(&mut self, now: SimTime, holder: NodeInspector<'_>, owner: NodeId) {
        let Some(backlog) = self.backlogs.get_mut(&owner) else { return };
        if holder.hints().oldest_of(owner).is_none()
            && backlog.holders.remove(&holder.id())
            && backlog.holders.is_empty()
        {
            self.longest = self.longest.max(backlog.since.map(|since| now.since(since)));
            self.backlogs.remove(&owner);
        }
    }

    pub(super) fn on_data_lost(&mut self, now: SimTime, holder: NodeInspector<'_>) {
        for owner in self.backlogs.keys().copied().collect::<Vec<_>>() {
            self.on_hint_removed(now, holder, owner);
        }
    }

    pub(super) fn on_down(&mut self, node: NodeId) {
        self.down.insert(node);
    }

    pub(super) fn on_up(&mut self, now: SimTime, node: NodeId) {
        self.down.remove(&node);
        self.on_recovery(now, Recovery::Up(node));
    }

    pub(super) fn on_fault_start(&mut self, step: u32) {
        if self.faults.contains_key(&step) {
            self.active.push(step);
        }
    }

    pub(super) fn on_fault_end(&mut self, now: SimTime, step: u32, had_effect: bool) {
        let Some(index) = self.active.iter().position(|active| *active == step) else { return };
        self.active.swap_remove(index);
        // A partition that dropped nothing may still have kept a timer from starting.
        if had_effect || matches!(self.faults[&step], ReachabilityFault::Partition(_)) {
            self.on_recovery(now, Recovery::Heal(step));
        }
    }

    /// Returns the longest time any owner waited for its hints. Call after the run ends.
    pub(super) fn max_drain_time(&self) -> MetricValue {
        let is_waiting = |(owner, backlog): (&NodeId, &Backlog)| {
            backlog.since.is_some()
                || self.down.contains(owner)
                || self.active.iter().any(|step| self.affects_delivery(*step, *owner))
        };
        match self.longest {
            _ if self.backlogs.iter().any(is_waiting) => MetricValue::Never,
            Some(duration) => MetricValue::Number(duration.as_ms()),
            None => MetricValue::NothingToMeasure,
        }
    }

    /// Returns the earliest recovery time among owners with pending hints.
    pub(super) fn waiting_since(&self) -> Option<SimTime> {
        self.backlogs.values().filter_map(|backlog| backlog.since).min()
    }
}
