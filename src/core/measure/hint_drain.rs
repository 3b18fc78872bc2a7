//! How long hints remain after their owner has recovered.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::measured::MetricValue;
use super::reachability_fault::ReachabilityFault;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::Inspected;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

#[derive(Clone, Copy, Debug)]
enum Recovery {
    Up(NodeId),
    /// The end of the obstacle of a step.
    Heal(u32),
}

/// The hints for one owner.
#[derive(Clone, Debug, Default)]
struct Backlog {
    holders: BTreeSet<NodeId>,
    /// When the owner first recovered while they waited.
    since: Option<SimTime>,
}

#[derive(Clone, Debug)]
pub struct HintDrainTracker {
    /// By step.
    obstacles: BTreeMap<u32, ReachabilityFault>,
    /// The steps whose obstacles are active.
    active: Vec<u32>,
    /// By node.
    regions: Vec<u32>,
    down: BTreeSet<NodeId>,
    /// By owner.
    backlogs: BTreeMap<NodeId, Backlog>,
    /// The recoveries within `hint_delay`: a write that a fault has dropped becomes a hint only when it times out.
    recent: VecDeque<(SimTime, Recovery)>,
    hint_delay: Span,
    longest: Option<Span>,
}

impl HintDrainTracker {
    pub fn new(config: &RunConfig) -> HintDrainTracker {
        HintDrainTracker {
            obstacles: if config.node.hints.is_some() { ReachabilityFault::by_step(config) } else { BTreeMap::new() },
            active: Vec::new(),
            regions: config.network.nodes.iter().map(|place| place.region).collect(),
            down: BTreeSet::new(),
            backlogs: BTreeMap::new(),
            recent: VecDeque::new(),
            hint_delay: config.longest_hint_delay(),
            longest: None,
        }
    }

    /// Whether the obstacle of a step affects the way between an owner and one of its holders.
    fn hinders(&self, step: u32, owner: NodeId) -> bool {
        let obstacle = &self.obstacles[&step];
        self.backlogs[&owner].holders.iter().any(|holder| obstacle.affects(*holder, owner, &self.regions))
    }

    fn is_out_of_reach(&self, owner: NodeId) -> bool {
        let cuts_off =
            |step: &u32| matches!(self.obstacles[step], ReachabilityFault::Partition(_)) && self.hinders(*step, owner);
        self.down.contains(&owner) || self.active.iter().any(cuts_off)
    }

    /// Starts the clock of an owner's hints, if it has just recovered.
    fn start(&mut self, now: SimTime, owner: NodeId) {
        while self.recent.front().is_some_and(|(at, _)| now.since(*at) > self.hint_delay) {
            self.recent.pop_front();
        }
        if self.recent.is_empty() || self.backlogs[&owner].since.is_some() || self.is_out_of_reach(owner) {
            return;
        }
        let latest = self.recent.iter().rfind(|(_, recovery)| match *recovery {
            Recovery::Up(node) => node == owner,
            Recovery::Heal(step) => self.hinders(step, owner),
        });
        self.backlogs.entry(owner).or_default().since = latest.map(|(at, _)| *at);
    }

    fn recover(&mut self, now: SimTime, recovery: Recovery) {
        self.recent.push_back((now, recovery));
        for owner in Vec::from_iter(self.backlogs.keys().copied()) {
            self.start(now, owner);
        }
    }

    pub fn on_hint_stored(&mut self, now: SimTime, holder: NodeId, owner: NodeId) {
        if self.backlogs.entry(owner).or_default().holders.insert(holder) {
            self.start(now, owner);
        }
    }

    /// A holder has delivered, dropped or lost hints for an owner.
    pub fn on_hint_removed(&mut self, now: SimTime, holder: Inspected<'_>, owner: NodeId) {
        let Some(backlog) = self.backlogs.get_mut(&owner) else { return };
        if holder.hints().oldest_of(owner).is_none()
            && backlog.holders.remove(&holder.id())
            && backlog.holders.is_empty()
        {
            self.longest = self.longest.max(backlog.since.map(|since| now.since(since)));
            self.backlogs.remove(&owner);
        }
    }

    pub fn on_data_lost(&mut self, now: SimTime, holder: Inspected<'_>) {
        for owner in Vec::from_iter(self.backlogs.keys().copied()) {
            self.on_hint_removed(now, holder, owner);
        }
    }

    pub fn on_down(&mut self, node: NodeId) {
        self.down.insert(node);
    }

    pub fn on_up(&mut self, now: SimTime, node: NodeId) {
        self.down.remove(&node);
        self.recover(now, Recovery::Up(node));
    }

    pub fn on_fault_start(&mut self, step: u32) {
        if self.obstacles.contains_key(&step) {
            self.active.push(step);
        }
    }

    pub fn on_fault_end(&mut self, now: SimTime, step: u32, had_effect: bool) {
        let Some(place) = self.active.iter().position(|active| *active == step) else { return };
        self.active.swap_remove(place);
        // A cut that has dropped nothing may still have kept a clock from starting.
        if had_effect || matches!(self.obstacles[&step], ReachabilityFault::Partition(_)) {
            self.recover(now, Recovery::Heal(step));
        }
    }

    /// The longest time that an owner has waited for its hints, once the run is over.
    pub fn max_drain_time(&self) -> MetricValue {
        let is_waiting = |(owner, backlog): (&NodeId, &Backlog)| {
            backlog.since.is_some()
                || self.down.contains(owner)
                || self.active.iter().any(|step| self.hinders(*step, *owner))
        };
        match self.longest {
            _ if self.backlogs.iter().any(is_waiting) => MetricValue::Never,
            Some(took) => MetricValue::Number(took.as_ms()),
            None => MetricValue::NothingToMeasure,
        }
    }

    /// The earliest recovery of an owner whose hints still wait.
    pub fn waiting_since(&self) -> Option<SimTime> {
        self.backlogs.values().filter_map(|backlog| backlog.since).min()
    }
}
