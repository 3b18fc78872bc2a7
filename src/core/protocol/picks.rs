//! What a script prescribes for an operation where its coordinator would leave a choice to chance.

use crate::kernel::ids::NodeId;

/// The outcomes of a coordinator's random choices. They change nothing that the configuration decides.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Picks {
    /// The replicas that a read prefers, the first most, if their order is random or follows their speed.
    pub asks: Vec<NodeId>,
    /// Likewise the nodes that a write is forwarded to, as its coordinator or as the relay of a region.
    pub forwards_to: Vec<NodeId>,
    /// Whether a read repairs, if that has a chance between 0 and 1.
    pub read_repair: Option<bool>,
}

impl Picks {
    /// The node among `able` that a write is forwarded to, if the script names one of them.
    #[cold]
    pub(crate) fn forward(&self, able: &[NodeId]) -> Option<NodeId> {
        self.forwards_to.iter().copied().find(|node| able.contains(node))
    }
}
