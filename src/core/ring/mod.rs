//! Placement: which nodes hold which keys (Dynamo §4.2, §4.3 and §6.2).
//!
//! A [`Layout`] is fixed during a run: the tokens of all nodes that may ever join, and the split of the circle into
//! segments, the smallest ranges whose owners can differ. A [`Ring`] is the placement under one membership: a
//! preference list for each segment. Joins, leaves and replacements make a new ring and never change the segments, so a
//! key is mapped to its segment once. Messages and failures are not known here.
//!
//! Administrators announce changes of the membership in a `ChangeLog`; a [`View`] is the set of changes that a node
//! knows, and a [`Placement`] is the ring that follows from a view (Dynamo §4.8.1).

mod allocation;
mod balance;
mod change;
mod claim;
mod directory;
pub(crate) mod hash;
#[cfg(test)]
mod laws;
mod layout;
mod membership;
mod movement;
mod place;
mod placement;
mod regional;
mod trial;
mod view;
mod walk;

pub use allocation::with_allocated_tokens;
pub(crate) use balance::jain;
pub use balance::{cv, efficiency, max_over_mean, shares_any, shares_primary, spread_violations};
pub(crate) use directory::Directory;
pub use hash::{HashKind, position_from_degrees};
pub use layout::{Assignment, Boundary, Config, Layout, NodeSpec, PartitionCount, RingKind, Spread};
pub use membership::agreement;
pub(crate) use membership::{ChangeKind, ChangeLog, Standing};
pub use movement::{Owners, movement, trees_rebuilt};
pub use place::Ring;
pub use placement::Placement;
pub(crate) use placement::{Rings, Step};
pub(crate) use view::Difference;
pub use view::View;
