//! Faults of a node's disk.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

/// Which kinds of access fail on a faulty disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailingAccess {
    Read,
    Write,
    Both,
}

/// The data that survives a crash.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskFate {
    /// All data survives, except writes that were still in the write buffer.
    Kept,
    /// Only flushed data survives. Writes since the last flush are lost.
    TailLost,
    Lost,
}
