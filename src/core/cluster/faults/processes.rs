//! The processes of the nodes: their states, the faults that stop them, and the inboxes of paused ones.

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
struct Stop {
    fault: u32,
    /// The number of requests that had skipped the node as suspected when the fault began. Later skips count as effects
    /// of the fault.
    passed_over: u64,
}

#[derive(Debug)]
struct Process {
    /// The number of crashes so far. Events that were scheduled by an earlier incarnation are ignored.
    incarnation: u32,
    inbox: Vec<DeferredInput>,
    stops: Vec<Stop>,
    /// Whether the latest crash was a power loss, so that the machine cannot even refuse connections.
    is_without_power: bool,
    /// When it last crashed.
    crashed_at: SimTime,
}

/// The processes of all nodes, including the coordinators that run inside clients.
#[derive(Debug)]
pub(crate) struct Processes {
    /// The state of each process. It is stored apart from `all` for speed, because every event reads a state.
    states: Vec<ProcessState>,
    all: Vec<Process>,
    /// How often each fault took effect: the messages to processes that it stopped, plus the requests that skipped
    /// those nodes.
    hits: Map<u32, u64>,
    /// The recently restarted nodes, each with the time from which it accepts client connections.
    starting: Vec<(NodeId, SimTime)>,
}

impl Processes {
    pub fn new(count: usize) -> Processes {
        let process = |_| Process {
            incarnation: 0,
            inbox: Vec::new(),
            stops: Vec::new(),
            is_without_power: false,
            crashed_at: SimTime::ZERO,
        };
        Processes {
            states: vec![ProcessState::Up; count],
            all: (0..count).map(process).collect(),
            hits: Map::default(),
            starting: Vec::new(),
        }
    }

    #[inline]
    pub fn state(&self, node: NodeId) -> ProcessState {
        self.states[node.index()]
    }

    pub fn is_up(&self, node: NodeId) -> bool {
        self.state(node) == ProcessState::Up
    }

    pub fn is_down(&self, node: NodeId) -> bool {
        self.state(node) == ProcessState::Down
    }

    #[inline]
    pub fn incarnation(&self, node: NodeId) -> u32 {
        self.all[node.index()].incarnation
    }

    /// Keeps a message or event until the process resumes.
    pub fn defer(&mut self, node: NodeId, waiting: DeferredInput) {
        self.all[node.index()].inbox.push(waiting);
    }

    /// Counts a message to a crashed or paused process as an effect of the latest fault that stopped the process.
    pub fn record_missed_message(&mut self, node: NodeId) {
        if let Some(stop) = self.all[node.index()].stops.last() {
            *self.hits.entry(stop.fault).or_default() += 1;
        }
    }

    pub fn pause(&mut self, node: NodeId, fault: u32, passed_over: u64) {
        self.states[node.index()] = ProcessState::Paused;
        self.all[node.index()].stops.push(Stop { fault, passed_over });
    }

    /// Crashes a process and starts a new incarnation. The crash cancels any pause of the process.
    pub fn crash(&mut self, now: SimTime, node: NodeId, fault: u32, passed_over: u64) {
        let process = &mut self.all[node.index()];
        self.states[node.index()] = ProcessState::Down;
        process.incarnation += 1;
        process.is_without_power = false;
        process.crashed_at = now;
        process.stops = vec![Stop { fault, passed_over }];
    }

    pub fn crashed_at(&self, node: NodeId) -> SimTime {
        self.all[node.index()].crashed_at
    }

    /// The messages that wait for a paused process.
    pub fn held_messages(&self, node: NodeId) -> impl Iterator<Item = &Delivery> {
        self.all[node.index()].inbox.iter().filter_map(|waiting| match waiting {
            DeferredInput::Message(delivery) => Some(delivery),
            _ => None,
        })
    }

    /// Keeps a crashed process down until a further crash has ended too.
    pub fn extend_outage(&mut self, node: NodeId, fault: u32, passed_over: u64) {
        self.all[node.index()].stops.push(Stop { fault, passed_over });
    }

    /// Marks the machine of a crashed process as powered off until the restart.
    pub fn power_off(&mut self, node: NodeId) {
        self.all[node.index()].is_without_power = true;
    }

    pub fn is_powered_off(&self, node: NodeId) -> bool {
        self.is_down(node) && self.all[node.index()].is_without_power
    }

    /// Records that a restarted process accepts client connections only from the time `at`.
    pub fn admit_clients_at(&mut self, node: NodeId, now: SimTime, at: SimTime) {
        self.starting.retain(|&(other, at)| other != node && now < at);
        if now < at {
            self.starting.push((node, at));
        }
    }

    /// The restarted processes that do not admit clients yet.
    #[inline]
    pub fn starting_nodes(&self, now: SimTime) -> impl Iterator<Item = NodeId> {
        self.starting.iter().filter(move |(_, at)| now < *at).map(|(node, _)| *node)
    }

    /// Removes a fault from a process. Returns the former state if the process runs again.
    pub fn remove_fault(&mut self, node: NodeId, fault: u32, passed_over: u64) -> Option<ProcessState> {
        let process = &mut self.all[node.index()];
        let place = process.stops.iter().position(|stop| stop.fault == fault)?;
        let stop = process.stops.remove(place);
        // Requests that skipped the node while it was stopped count as effects of the fault.
        *self.hits.entry(fault).or_default() += passed_over - stop.passed_over;
        process.stops.is_empty().then(|| std::mem::replace(&mut self.states[node.index()], ProcessState::Up))
    }

    /// Takes the messages, timers and commands that have queued up during a pause, oldest first.
    pub fn take_inbox(&mut self, node: NodeId) -> Vec<DeferredInput> {
        std::mem::take(&mut self.all[node.index()].inbox)
    }

    /// The last fault that stopped a process, if it is not running.
    pub fn stopping_fault(&self, node: NodeId) -> Option<u32> {
        self.all[node.index()].stops.last().map(|stop| stop.fault)
    }

    /// Whether a fault still stops any process.
    pub fn any_stopped_by(&self, fault: u32) -> bool {
        self.all.iter().any(|process| process.stops.iter().any(|stop| stop.fault == fault))
    }

    /// Returns how often a crash or pause has taken effect so far. `passed_over` gives the current number of requests
    /// that have skipped a node.
    pub fn fault_hits(&self, fault: u32, passed_over: impl Fn(NodeId) -> u64) -> u64 {
        let stops =
            self.all.iter().enumerate().flat_map(|(node, process)| process.stops.iter().map(move |s| (node, s)));
        let open = stops.filter(|(_, stop)| stop.fault == fault);
        let open: u64 = open.map(|(node, stop)| passed_over(NodeId(node as u32)) - stop.passed_over).sum();
        self.hits.get(&fault).copied().unwrap_or(0) + open
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    #[test]
    fn a_process_runs_again_when_the_last_pause_is_over() {
        let mut processes = Processes::new(2);
        processes.pause(NODE, 0, 0);
        processes.pause(NODE, 1, 5);
        processes.defer(NODE, DeferredInput::BackgroundTimer { incarnation: 0, timer: BackgroundTimer::Gossip });
        assert_eq!(processes.remove_fault(NODE, 0, 7), None, "the other pause still holds");
        assert_eq!(processes.state(NODE), ProcessState::Paused);
        assert_eq!(processes.remove_fault(NODE, 1, 7), Some(ProcessState::Paused));
        assert!(processes.is_up(NODE) && processes.take_inbox(NODE).len() == 1);
        assert_eq!(
            (processes.fault_hits(0, |_| 9), processes.fault_hits(1, |_| 9)),
            (7, 2),
            "each counts from its beginning"
        );
    }

    #[test]
    fn a_crash_ends_a_pause_and_begins_a_new_incarnation() {
        let mut processes = Processes::new(2);
        processes.pause(NODE, 0, 0);
        processes.crash(SimTime::ZERO, NODE, 1, 0);
        processes.record_missed_message(NODE);
        assert_eq!(processes.incarnation(NODE), 1);
        assert_eq!(processes.remove_fault(NODE, 0, 0), None, "nothing is left of the pause");
        assert!(processes.is_down(NODE) && processes.any_stopped_by(1) && !processes.any_stopped_by(0));
        assert_eq!(processes.fault_hits(1, |_| 3), 4, "one message, and three requests up to now");
        assert_eq!(processes.remove_fault(NODE, 1, 3), Some(ProcessState::Down));
        assert_eq!(processes.stopping_fault(NODE), None);
    }
}
