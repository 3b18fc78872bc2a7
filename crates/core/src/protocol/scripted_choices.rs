//! Scripted overrides for the random choices that a coordinator makes during an operation.

use crate::kernel::ids::NodeId;

/// The outcomes of a coordinator's random choices. They never override the configuration.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ScriptedChoices {
    /// The replicas that a read prefers, best first, if the read order is random or latency-based.
    pub read_order: Vec<NodeId>,
    /// The preferred nodes to forward a write to, best first, as its coordinator or as a region's relay.
    pub forward_order: Vec<NodeId>,
    /// Whether a read triggers read repair, if the probability is strictly between 0 and 1.
    pub read_repair: Option<bool>,
}

impl ScriptedChoices {
    /// Returns the first node of `forward_order` that is among `candidates`.
    #[cold]
    pub(crate) fn forward_target(&self, candidates: &[NodeId]) -> Option<NodeId> {
        self.forward_order.iter().copied().find(|node| candidates.contains(node))
    }
}
