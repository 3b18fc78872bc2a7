//! Creates the version of a write at its coordinator (Dynamo §4.4, §4.5).
//!
//! The coordinator takes the vector clock of the client's context, increments its own counter, and truncates the clock
//! if it has grown too long. Stale contexts and the other versioning schemes are handled in `counters`.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use super::vector_clock::{Clock, Dot};
use super::{DotSet, Parts, Scheme, Value, Version, WriteId, counters};
use crate::kernel::ids::ActorId;

/// A write as its coordinator receives it.
#[derive(Clone, Debug)]
pub struct Write {
    pub actor: ActorId,
    /// The coordinator's local time in milliseconds, which is recorded in its vector clock entry.
    pub now_ms: u32,
    /// The write's timestamp for last write wins and for `newest` merges, in the unit of the scenario's clock.
    pub stamp: u64,
    pub value: Value,
    /// Size of the value in bytes.
    pub size: u32,
    pub write: WriteId,
    /// The last counter that this actor has issued for the key, even if no stored version shows it.
    pub issued: u32,
}

/// Creates the version of a write. `local` has the versions that the coordinator stores. `context` has the versions
/// that the client had read, and is empty for a blind write.
///
/// After truncation the coordinator's own entry may be missing or outdated. The next counter then also exceeds the
/// coordinator's time in milliseconds, because a counter that is issued twice would make a new write look old and lose
/// it.
pub fn coordinate(scheme: Scheme, local: &[Version], context: &[Version], write: Write) -> Version {
    let Write { actor, now_ms, stamp, value, size, write, issued } = write;
    let mut evicted = Vec::new();
    let mut scattered = DotSet::default();
    let mut kept: Box<[Dot]> = Box::default();
    let mut truncated = false;
    let clock;
    let dot;
    match scheme {
        Scheme::VectorClock { next, max_entries } => {
            let mut new_clock = merged_clock(context);
            kept = counters::advance_clock(&mut new_clock, next, local, actor, issued, now_ms);
            truncated = local.iter().chain(context).any(Version::is_truncated);
            if truncated {
                counters::skip_truncated_counters(&mut new_clock, next, actor, now_ms);
            }
            dot = new_clock.increment(actor, now_ms);
            if let Some(max_entries) = max_entries {
                evicted = new_clock.truncate(max_entries, actor);
            }
            clock = new_clock;
        }
        Scheme::Dotted => {
            let past;
            (dot, past) = counters::next_dotted(local, context, actor, issued);
            (clock, scattered) = past.into_parts();
        }
        Scheme::LastWriteWins => {
            dot = counters::next_timestamped(local, context, actor, issued);
            clock = Clock::new();
        }
    }
    let parts = Parts { clock, dot, evicted, scattered: Box::default(), kept, stamp, value, size, write };
    Version::with_lineage(scheme, parts, scattered, truncated)
}

/// The least clock that descends from the clocks of all `versions`.
pub(super) fn merged_clock(versions: &[Version]) -> Clock {
    let mut clock = Clock::new();
    for version in versions {
        clock.merge(version.clock());
    }
    clock
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::version::{NextCounter, Order, max_timestamp, order};

    #[test]
    fn write_descends_from_context_and_continues_stored_counter() {
        let scheme = Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: Some(10) };
        let write = |number| Write {
            actor: ActorId(1),
            now_ms: number,
            stamp: u64::from(number),
            value: Value::Blob(u64::from(number)),
            size: 1,
            write: WriteId(u64::from(number)),
            issued: 0,
        };
        let first = coordinate(scheme, &[], &[], write(1));
        let context = std::slice::from_ref(&first);
        let second = coordinate(scheme, context, context, write(2));
        assert_eq!(second.clock().to_string(), "[1:2]");
        assert_eq!(order(&first, &second, scheme), Order::Before);
        let blind = coordinate(scheme, std::slice::from_ref(&second), &[], write(3));
        assert_eq!(blind.clock().to_string(), "[1:3]");
        assert_eq!(max_timestamp(context, &[second]), 2);
    }
}
