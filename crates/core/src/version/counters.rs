//! How a coordinator numbers its next write, where the paper is silent or a store differs.
//!
//! Dynamo §4.4 does not say which counter a coordinator continues from when the client's context is stale or a clock
//! was truncated. A counter that is issued twice makes a new write look old, and the write is lost. Throughout this
//! file, `local` is what the coordinator stores for the key, and `issued` is the last counter that it has issued for
//! the key.

use super::dot_runs::DotRuns;
use super::write::merged_clock;
use super::{CausalContext, Clock, Dot, Entry, NextCounter, Scheme, Version};
use crate::kernel::ids::ActorId;
use crate::kernel::mutant::{self, Mutant};

/// Advances `clock`, taken from the client's context, by the coordinator's own state as `next` prescribes. Returns the
/// dots of the stored siblings that the write must not replace, which only [`NextCounter::Merged`] has.
#[inline(always)]
pub(super) fn advance_clock(
    clock: &mut Clock,
    next: NextCounter,
    local: &[Version],
    actor: ActorId,
    issued: u32,
    now_ms: u32,
) -> Box<[Dot]> {
    let mut kept = Box::default();
    match next {
        NextCounter::Context => {}
        NextCounter::LocalMax => {
            let local_max =
                local.iter().map(|version| untruncated_counter(version, actor)).max().unwrap_or(0).max(issued);
            if local_max > clock.get(actor) {
                clock.set(Entry { actor, counter: local_max, at_ms: now_ms });
            }
        }
        NextCounter::Merged => {
            let stored = merged_clock(local);
            if !clock.descends(&stored) {
                kept = siblings_to_keep(local);
            }
            clock.merge(&stored);
            if issued > clock.get(actor) {
                clock.set(Entry { actor, counter: issued, at_ms: now_ms });
            }
        }
    }
    kept
}

/// Raises the coordinator's counter to its time in milliseconds. Truncation may have dropped the coordinator's latest
/// entry, and the jump avoids the counters that it has forgotten.
#[inline(always)]
pub(super) fn skip_truncated_counters(clock: &mut Clock, next: NextCounter, actor: ActorId, now_ms: u32) {
    if next != NextCounter::Context && clock.get(actor) < now_ms {
        clock.raise(Entry { actor, counter: now_ms, at_ms: now_ms });
    }
}

/// Returns the dot and the causal past of a write under dotted version vectors (Riak). The past is exactly the client's
/// context, so the write replaces no version that the client has not seen.
#[inline(always)]
pub(super) fn next_dotted(local: &[Version], context: &[Version], actor: ActorId, issued: u32) -> (Dot, CausalContext) {
    let mut past = CausalContext::from_versions(context, Scheme::Dotted);
    let local_max = local.iter().map(|version| greatest_dot_counter(version, actor)).max().unwrap_or(0);
    let counter = next_counter(local_max.max(past.max_counter(actor)).max(issued));
    let dot = Dot { actor, counter };
    if mutant::is(Mutant::DROPS_UNSEEN_SIBLINGS) {
        for version in local {
            past.observe(version, Scheme::Dotted);
        }
    }
    if mutant::is(Mutant::KEEPS_SEEN_SIBLINGS) {
        past = CausalContext::default();
    }
    (dot, past)
}

/// Returns the dot of a write under last write wins (Cassandra), where a dot identifies the write and breaks ties.
#[inline(always)]
pub(super) fn next_timestamped(local: &[Version], context: &[Version], actor: ActorId, issued: u32) -> Dot {
    let local_max = local.iter().chain(context).map(|version| greatest_dot_counter(version, actor)).max().unwrap_or(0);
    Dot { actor, counter: next_counter(local_max.max(issued)) }
}

/// The greatest counter of an actor in these versions.
pub(crate) fn max_counter(versions: &[Version], actor: ActorId) -> u32 {
    versions
        .iter()
        .map(|version| greatest_dot_counter(version, actor).max(untruncated_counter(version, actor)))
        .max()
        .unwrap_or(0)
}

/// The greatest timestamp among the stored versions and the client's context. A Lamport clock continues from it.
pub(crate) fn max_timestamp(local: &[Version], context: &[Version]) -> u64 {
    local.iter().chain(context).map(Version::stamp).max().unwrap_or(0)
}

fn next_counter(counter: u32) -> u32 {
    counter.checked_add(1).expect("an actor writes a key fewer than 2^32 times")
}

/// The counter of `actor` in a version's vector clock, including the entries that truncation dropped.
fn untruncated_counter(version: &Version, actor: ActorId) -> u32 {
    let evicted = version.evicted().iter().filter(|entry| entry.actor == actor).map(|entry| entry.counter).max();
    evicted.unwrap_or(0).max(version.clock().get(actor))
}

/// The greatest counter of `actor` in a version's own dot and causal past.
fn greatest_dot_counter(version: &Version, actor: ActorId) -> u32 {
    let own_counter = if version.0.dot.actor == actor { version.0.dot.counter } else { 0 };
    let extra_dots_max = version.extra_dot_set().map_or(0, |dots| dots.max_counter(actor));
    own_counter.max(extra_dots_max).max(version.clock().get(actor))
}

/// The sorted dots of the siblings that a write from a stale context must not replace: all stored versions, and the
/// siblings that those had kept.
fn siblings_to_keep(local: &[Version]) -> Box<[Dot]> {
    let kept = local.iter().filter_map(|version| version.0.rare.as_ref()).map(|rare| &rare.kept_runs);
    DotRuns::union(local.iter().map(Version::dot), kept)
}
