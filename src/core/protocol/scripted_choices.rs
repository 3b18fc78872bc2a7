//! What a script prescribes for an operation where its coordinator would leave a choice to chance.

use crate::kernel::ids::NodeId;

/// The outcomes of a coordinator's random choices. They change nothing that the configuration decides.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ScriptedChoices {
    /// The replicas that a read prefers, the first most, if their order is random or follows their speed.
    pub read_order: Vec<NodeId>,
    /// Likewise the nodes that a write is forwarded to, as its coordinator or as the relay of a region.
    pub forward_order: Vec<NodeId>,
    /// Whether a read repairs, if that has a chance between 0 and 1.
    pub read_repair: Option<bool>,
}

impl ScriptedChoices {
    /// The node among `able` that a write is forwarded to, if the script names one of them.
    #[cold]
    pub(crate) fn forward_target(&self, able: &[NodeId]) -> Option<NodeId> {
        self.forward_order.iter().copied().find(|node| able.contains(node))
    }
}
