//! Tracks each node's process: its state, the faults that stop it, and its inbox while paused.

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::node::outputs::{BackgroundTimer, Input, Timer};

use crate::cluster::event::Delivery;

/// The state of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ProcessState {
    Up,
    Down,
    /// The process is frozen. Its messages and timers wait until it resumes.
    Paused,
}

/// A message or event that waits for a paused process.
#[derive(Debug)]
pub(crate) enum DeferredInput {
    Message(Delivery),
    Timer(Timer),
    Command(Input),
    /// The CPU became free for queued requests during the pause.
    Cpu,
    BackgroundTimer {
        incarnation: u32,
        timer: BackgroundTimer,
    },
}

/// An active crash or pause of a process.
#[derive(Clone, Copy, Debug)]
struct Outage {
    fault: u32,
    /// The number of requests that had skipped the suspected node when the fault began. Later skips count as hits.
    skipped_at_start: u64,
}

#[derive(Debug)]
struct Process {
    /// The number of crashes so far. Events that were scheduled by an earlier incarnation are ignored.
    incarnation: u32,
    inbox: Vec<DeferredInput>,
    outages: Vec<Outage>,
    /// Whether the latest crash was a power loss, so that the machine cannot even refuse connections.
    is_powered_off: bool,
    /// The time of the latest crash.
    crashed_at: SimTime,
}

/// The processes of all nodes, including the coordinators that run inside clients.
#[derive(Debug)]
pub(crate) struct Processes {
    /// The state of each process, stored separately from `processes` for speed, because every event reads it.
    states: Vec<ProcessState>,
    processes: Vec<Process>,
    /// How often each fault took effect (its hits): messages to the processes it stopped, plus requests that skipped
    /// those nodes.
    hits: Map<u32, u64>,
    /// The recently restarted nodes, each with the time from which it accepts client connections.
    starting: Vec<(NodeId, SimTime)>,
}

impl Processes {
    pub(crate) fn new(count: usize) -> Processes {
        let process = |_| Process {
            incarnation: 0,
            inbox: Vec::new(),
            outages: Vec::new(),
            is_powered_off: false,
            crashed_at: SimTime::ZERO,
        };
        Processes {
            states: vec![ProcessState::Up; count],
            processes: (0..count).map(process).collect(),
            hits: Map::default(),
            starting: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn state(&self, node: NodeId) -> ProcessState {
        self.states[node.index()]
    }

    pub(crate) fn is_up(&self, node: NodeId) -> bool {
        self.state(node) == ProcessState::Up
    }

    pub(crate) fn is_down(&self, node: NodeId) -> bool {
        self.state(node) == ProcessState::Down
    }

    #[inline]
    pub(crate) fn incarnation(&self, node: NodeId) -> u32 {
        self.processes[node.index()].incarnation
    }

    /// Queues a message or event until the process resumes.
    pub(crate) fn defer(&mut self, node: NodeId, input: DeferredInput) {
        self.processes[node.index()].inbox.push(input);
    }

    /// Counts a message to a crashed or paused process as an effect of the latest fault that stopped the process.
    pub(crate) fn record_missed_message(&mut self, node: NodeId) {
        if let Some(outage) = self.processes[node.index()].outages.last() {
            *self.hits.entry(outage.fault).or_default() += 1;
        }
    }

    pub(crate) fn pause(&mut self, node: NodeId, fault: u32, skipped_requests: u64) {
        self.states[node.index()] = ProcessState::Paused;
        self.processes[node.index()].outages.push(Outage { fault, skipped_at_start: skipped_requests });
    }

    /// Crashes a process and starts a new incarnation. The crash cancels any pause of the process.
    pub(crate) fn crash(&mut self, now: SimTime, node: NodeId, fault: u32, skipped_requests: u64) {
        let process = &mut self.processes[node.index()];
        self.states[node.index()] = ProcessState::Down;
        process.incarnation += 1;
        process.is_powered_off = false;
        process.crashed_at = now;
        process.outages = vec![Outage { fault, skipped_at_start: skipped_requests }];
    }

    pub(crate) fn crashed_at(&self, node: NodeId) -> SimTime {
        self.processes[node.index()].crashed_at
    }

    /// Returns the messages queued for a paused process.
    pub(crate) fn held_messages(&self, node: NodeId) -> impl Iterator<Item = &Delivery> {
        self.processes[node.index()].inbox.iter().filter_map(|input| match input {
            DeferredInput::Message(delivery) => Some(delivery),
            _ => None,
        })
    }

    /// Keeps a crashed process down until an additional crash fault has also ended.
    pub(crate) fn extend_outage(&mut self, node: NodeId, fault: u32, skipped_requests: u64) {
        self.processes[node.index()].outages.push(Outage { fault, skipped_at_start: skipped_requests });
    }

    /// Marks the machine of a crashed process as powered off until the restart.
    pub(crate) fn power_off(&mut self, node: NodeId) {
        self.processes[node.index()].is_powered_off = true;
    }

    pub(crate) fn is_powered_off(&self, node: NodeId) -> bool {
        self.is_down(node) && self.processes[node.index()].is_powered_off
    }

    /// Records that a restarted process accepts client connections only from the time `at`.
    pub(crate) fn admit_clients_at(&mut self, node: NodeId, now: SimTime, at: SimTime) {
        self.starting.retain(|&(other, at)| other != node && now < at);
        if now < at {
            self.starting.push((node, at));
        }
    }

    /// Returns the restarted processes that do not admit clients yet.
    #[inline]
    pub(crate) fn starting_nodes(&self, now: SimTime) -> impl Iterator<Item = NodeId> {
        self.starting.iter().filter(move |(_, at)| now < *at).map(|(node, _)| *node)
    }

    /// Removes a fault from a process. Returns the former state if the process runs again.
    pub(crate) fn remove_fault(&mut self, node: NodeId, fault: u32, skipped_requests: u64) -> Option<ProcessState> {
        let process = &mut self.processes[node.index()];
        let index = process.outages.iter().position(|outage| outage.fault == fault)?;
        let outage = process.outages.remove(index);
        // Requests that skipped the node while it was stopped count as effects of the fault.
        *self.hits.entry(fault).or_default() += skipped_requests - outage.skipped_at_start;
        process.outages.is_empty().then(|| std::mem::replace(&mut self.states[node.index()], ProcessState::Up))
    }

    /// Takes the messages, timers and commands that have queued up during a pause, oldest first.
    pub(crate) fn take_inbox(&mut self, node: NodeId) -> Vec<DeferredInput> {
        std::mem::take(&mut self.processes[node.index()].inbox)
    }

    /// Returns the faults that stop a process, oldest first.
    pub(crate) fn stopping_faults(&self, node: NodeId) -> impl Iterator<Item = u32> {
        self.processes[node.index()].outages.iter().map(|outage| outage.fault)
    }

    /// Returns whether a fault still stops any process.
    pub(crate) fn any_stopped_by(&self, fault: u32) -> bool {
        self.processes.iter().any(|process| process.outages.iter().any(|outage| outage.fault == fault))
    }

    /// Returns the hits of a crash or pause so far. `skipped_requests` gives the current number of requests that have
    /// skipped a node.
    pub(crate) fn fault_hits(&self, fault: u32, skipped_requests: impl Fn(NodeId) -> u64) -> u64 {
        let outages = self
            .processes
            .iter()
            .enumerate()
            .flat_map(|(node, process)| process.outages.iter().map(move |outage| (node, outage)));
        let ongoing = outages.filter(|(_, outage)| outage.fault == fault);
        let ongoing: u64 =
            ongoing.map(|(node, outage)| skipped_requests(NodeId(node as u32)) - outage.skipped_at_start).sum();
        self.hits.get(&fault).copied().unwrap_or(0) + ongoing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    #[test]
    fn process_resumes_when_last_pause_ends() {
        let mut processes = Processes::new(2);
        processes.pause(NODE, 0, 0);
        processes.pause(NODE, 1, 5);
        processes.defer(NODE, DeferredInput::BackgroundTimer { incarnation: 0, timer: BackgroundTimer::Gossip });
        assert_eq!(processes.remove_fault(NODE, 0, 7), None, "the other pause is still active");
        assert_eq!(processes.state(NODE), ProcessState::Paused);
        assert_eq!(processes.remove_fault(NODE, 1, 7), Some(ProcessState::Paused));
        assert!(processes.is_up(NODE) && processes.take_inbox(NODE).len() == 1);
        assert_eq!(
            (processes.fault_hits(0, |_| 9), processes.fault_hits(1, |_| 9)),
            (7, 2),
            "each fault counts hits from its own start"
        );
    }

    #[test]
    fn a_crash_ends_a_pause_and_begins_a_new_incarnation() {
        let mut processes = Processes::new(2);
        processes.pause(NODE, 0, 0);
        processes.crash(SimTime::ZERO, NODE, 1, 0);
        processes.record_missed_message(NODE);
        assert_eq!(processes.incarnation(NODE), 1);
        assert_eq!(processes.remove_fault(NODE, 0, 0), None, "the crash cancelled the pause");
        assert!(processes.is_down(NODE) && processes.any_stopped_by(1) && !processes.any_stopped_by(0));
        assert_eq!(processes.fault_hits(1, |_| 3), 4, "one missed message plus three skipped requests");
        assert_eq!(processes.remove_fault(NODE, 1, 3), Some(ProcessState::Down));
        assert_eq!(processes.stopping_faults(NODE).count(), 0);
    }
}
