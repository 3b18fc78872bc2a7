//! The data on a node's disk: versions, Merkle trees and hints (Dynamo §4.6, §4.7, §5).
//!
//! These are plain data structures. They know nothing of messages, timeouts or service times.

mod hint_log;
pub(crate) mod hints;
pub(crate) mod initial;
pub(crate) mod merkle;
mod roots;
pub(crate) mod table;

pub use hints::{Added, HintKey, Hints};
pub(crate) use initial::{InitialValues, NodeInitialValues};
pub(crate) use merkle::MerkleTree;
pub(crate) use roots::MerkleRoots;
pub use table::Table;
