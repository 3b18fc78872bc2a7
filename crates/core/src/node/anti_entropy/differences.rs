//! The boundary between finding the differing keys and transferring them.

use crate::kernel::ids::KeyId;

/// The result of a comparison, from the view of the node that finished it.
#[derive(Debug, Default)]
pub(super) struct Differences {
    /// The keys whose versions this node sends. The peer sends back any further versions that it has of them.
    pub to_send: Vec<KeyId>,
    /// The keys that this node requests.
    pub wanted: Vec<KeyId>,
}
