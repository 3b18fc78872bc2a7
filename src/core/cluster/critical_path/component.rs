//! The kinds of waits that make up a latency.

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// A kind of wait on an operation's critical path.
// Journals store the discriminants, so new variants go at the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Component {
    /// Before the first attempt is sent.
    ClientWait,
    /// Earlier attempts, backoff and a client's hedge delay.
    ClientRetry,
    /// Between the client and the cluster.
    ClientNetwork,
    /// Between nodes of one region.
    LocalNetwork,
    /// Between nodes of different regions.
    CrossRegionNetwork,
    /// Held by a connection during packet loss or a partition.
    Retransmission,
    /// Until a coordinator gives up on a silent node.
    PeerTimeout,
    /// Until a coordinator sends a speculative read.
    HedgeDelay,
    /// At a coordinator that has reached its limit of concurrent requests.
    AdmissionQueue,
    /// Waiting for a node's CPU.
    Cpu,
    /// Waiting for a storage worker, or behind the bytes of other accesses.
    DiskQueue,
    /// Being served by storage.
    DiskService,
    /// Held at a paused node.
    Pause,
}

impl Component {
    /// All components, in the order of their discriminants.
    pub const ALL: &[Component] = &[
        Component::ClientWait,
        Component::ClientRetry,
        Component::ClientNetwork,
        Component::LocalNetwork,
        Component::CrossRegionNetwork,
        Component::Retransmission,
        Component::PeerTimeout,
        Component::HedgeDelay,
        Component::AdmissionQueue,
        Component::Cpu,
        Component::DiskQueue,
        Component::DiskService,
        Component::Pause,
    ];

    const COUNT: usize = Component::ALL.len();

    /// The name in tables and result files, such as `disk queue`.
    pub const fn name(self) -> &'static str {
        match self {
            Component::ClientWait => "client wait",
            Component::ClientRetry => "client retry",
            Component::ClientNetwork => "client network",
            Component::LocalNetwork => "local network",
            Component::CrossRegionNetwork => "cross-region network",
            Component::Retransmission => "retransmission",
            Component::PeerTimeout => "peer timeout",
            Component::HedgeDelay => "hedge delay",
            Component::AdmissionQueue => "admission queue",
            Component::Cpu => "CPU",
            Component::DiskQueue => "disk queue",
            Component::DiskService => "disk service",
            Component::Pause => "pause",
        }
    }

    /// The words that relate this component to its node, such as `at` in "disk queue at n2".
    #[doc(hidden)]
    pub const fn preposition(self) -> &'static str {
        match self {
            Component::ClientWait | Component::ClientRetry => "via",
            Component::ClientNetwork
            | Component::LocalNetwork
            | Component::CrossRegionNetwork
            | Component::Retransmission => "to or from",
            Component::PeerTimeout | Component::HedgeDelay => "waiting for",
            Component::AdmissionQueue
            | Component::Cpu
            | Component::DiskQueue
            | Component::DiskService
            | Component::Pause => "at",
        }
    }
}

/// One wait on a critical path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Segment {
    /// The kind of wait.
    pub component: Component,
    /// The node that was waited at or for. For a message, it is the end that serves the request.
    pub node: Option<NodeId>,
    /// When the wait began.
    pub from: SimTime,
    /// When the wait ended.
    pub to: SimTime,
}

impl Segment {
    /// The length of the wait.
    pub fn duration(&self) -> Span {
        self.to.since(self.from)
    }
}

/// Returns the total time of each component that occurs in `path`.
pub fn time_by_component(path: &[Segment]) -> impl Iterator<Item = (Component, Span)> {
    let mut totals = [Span::ZERO; Component::COUNT];
    for segment in path {
        totals[segment.component as usize].0 += segment.duration().0;
    }
    Component::ALL.iter().copied().zip(totals).filter(|(_, total)| *total > Span::ZERO)
}
