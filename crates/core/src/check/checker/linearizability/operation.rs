//! The operations of a key's history.

use smallvec::SmallVec;

use crate::kernel::ids::OpId;
use crate::protocol::operation::logical_write;
use crate::version::{Version, WriteId};

/// A logical time. Each invocation and return on a key has its own, starting at 1.
pub(super) type Tick = u64;

/// A sorted set of puts.
pub(super) type Values = SmallVec<WriteId, 2>;

/// Returns the puts that created `versions`. A tombstone is not a value.
pub(super) fn values_of(versions: &[Version]) -> Values {
    let puts = versions.iter().filter(|version| !version.is_tombstone());
    let mut values: Values = puts.map(|version| logical_write(version.write())).collect();
    values.sort_unstable();
    values.dedup();
    values
}

/// A request together with its response.
pub(super) enum Call {
    Read(Values),
    Put { id: WriteId, replaces: Values },
    Delete { id: WriteId, replaces: Values },
}

/// A successful read, or a write.
pub(super) struct Operation {
    pub op: OpId,
    pub invoked: Tick,
    /// The time by which the operation had taken effect, which also identifies it. `None` for an *open* delete: one
    /// that was not acknowledged, and may take effect at any time or never.
    pub returned: Option<Tick>,
    pub call: Call,
}
