//! The kinds of waits into which an operation's latency is broken down.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// A kind of wait on an operation's critical path.
// Journals store the discriminants, so new variants go at the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum Component {
    /// Waiting before the first attempt is sent.
    #[serde(rename = "client wait")]
    ClientWait,
    /// Earlier attempts, backoff and a client's hedge delay.
    #[serde(rename = "client retry")]
    ClientRetry,
    /// In transit between the client and the cluster.
    #[serde(rename = "client network")]
    ClientNetwork,
    /// In transit between nodes of one region.
    #[serde(rename = "local network")]
    LocalNetwork,
    /// In transit between nodes of different regions.
    #[serde(rename = "cross-region network")]
    CrossRegionNetwork,
    /// Held by a connection during packet loss or a partition.
    #[serde(rename = "retransmission")]
    Retransmission,
    /// Waiting for a coordinator to time out an unresponsive node.
    #[serde(rename = "peer timeout")]
    PeerTimeout,
    /// Waiting for a coordinator to send a speculative read.
    #[serde(rename = "hedge delay")]
    HedgeDelay,
    /// Queued at a coordinator that has reached its concurrency limit.
    #[serde(rename = "admission queue")]
    AdmissionQueue,
    /// Waiting for a node's CPU.
    #[serde(rename = "CPU")]
    Cpu,
    /// Waiting for a storage worker, or for other accesses' data transfers.
    #[serde(rename = "disk queue")]
    DiskQueue,
    /// Being served by storage.
    #[serde(rename = "disk service")]
    DiskService,
    /// Held at a paused node other than the coordinator.
    #[serde(rename = "pause")]
    Pause,
    /// Held at a paused coordinator.
    #[serde(rename = "coordinator pause")]
    CoordinatorPause,
    /// In transit between nodes for the second round of a read: after a digest mismatch, or for a blocking repair.
    #[serde(rename = "second read round")]
    SecondRound,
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
        Component::CoordinatorPause,
        Component::SecondRound,
    ];

    const COUNT: usize = Component::ALL.len();

    /// Returns the name used in tables and result files, such as `disk queue`.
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
            Component::CoordinatorPause => "coordinator pause",
            Component::SecondRound => "second read round",
        }
    }
}

/// The methods of [`Component`] that the root crate does not export.
pub trait ComponentExt {
    /// Returns the preposition linking this component to its node, such as `at` in "disk queue at n2".
    fn preposition(self) -> &'static str;
}

impl ComponentExt for Component {
    fn preposition(self) -> &'static str {
        match self {
            Component::ClientWait | Component::ClientRetry => "via",
            Component::ClientNetwork
            | Component::LocalNetwork
            | Component::CrossRegionNetwork
            | Component::SecondRound
            | Component::Retransmission => "to or from",
            Component::PeerTimeout | Component::HedgeDelay => "waiting for",
            Component::AdmissionQueue
            | Component::Cpu
            | Component::DiskQueue
            | Component::DiskService
            | Component::CoordinatorPause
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
    /// The node at which, or for which, the operation waited. For a message, this is the node serving the request.
    pub node: Option<NodeId>,
    /// When the wait began.
    pub from: SimTime,
    /// When the wait ended.
    pub to: SimTime,
}

impl Segment {
    /// Returns the length of the wait.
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
