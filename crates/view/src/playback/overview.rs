//! The overview strip of a whole run: latency, stale reads, hints and divergent replicas for each time bucket.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::{KeyId, NodeId, SimTime, Span};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_trace::recording::Recording;
use serde_json::{Value as Json, json};

const BUCKETS: usize = 480;

/// A division of the run into time buckets of equal width.
struct Buckets {
    width: u64,
}

impl Buckets {
    fn index_at(&self, at: SimTime) -> usize {
        ((at.0 / self.width) as usize).min(BUCKETS - 1)
    }

    /// Adds 1 to every bucket that begins between `from` and `to`. `counts` holds the differences between adjacent
    /// buckets, so only two entries change; `prefix_sums` later gives the totals.
    fn add_interval(&self, counts: &mut [i64], from: SimTime, to: SimTime) {
        let first_after = |at: SimTime| (at.0.div_ceil(self.width) as usize).min(BUCKETS);
        counts[first_after(from)] += 1;
        counts[first_after(to)] -= 1;
    }
}

/// Returns the values of the overview strip for each bucket. Latencies are in milliseconds.
pub(super) fn encode_overview(recording: &Recording) -> Json {
    let buckets = Buckets { width: (recording.end.0 / BUCKETS as u64).max(1) };
    let mut messages = [0_u32; BUCKETS];
    let mut lost = [0_u32; BUCKETS];
    for message in &recording.messages {
        messages[buckets.index_at(message.sent_at)] += 1;
        lost[buckets.index_at(message.sent_at)] += u32::from(message.status.is_lost());
    }
    let mut latencies: Vec<Vec<Span>> = vec![Vec::new(); BUCKETS];
    let mut stale = [0_u32; BUCKETS];
    let mut failed = [0_u32; BUCKETS];
    for operation in &recording.operations {
        let Some(ends) = operation.ended_at else { continue };
        let bucket = buckets.index_at(ends);
        stale[bucket] += u32::from(operation.missed_count > 0);
        match operation.outcome {
            // An update is skipped, since its get and its put are counted.
            Some(Outcome::Ok) if operation.kind != OpKind::Update => latencies[bucket].extend(operation.latency()),
            Some(Outcome::Ok) | None => {}
            Some(_) => failed[bucket] += u32::from(!operation.is_part),
        }
    }
    let p99 = |latencies: &mut Vec<Span>| {
        latencies.sort_unstable();
        latencies
            .get((latencies.len() * 99).div_ceil(100).saturating_sub(1))
            .map(|latency| (latency.as_ms() * 1e3).round() / 1e3)
    };
    let mut hints = vec![0_i64; BUCKETS + 1];
    for hint in &recording.hints {
        buckets.add_interval(&mut hints, hint.at, hint.removal.map_or(recording.end, |(at, _)| at));
    }
    json!({
        "messages": messages.to_vec(), "lost": lost.to_vec(), "stale": stale.to_vec(), "failed": failed.to_vec(),
        "p99": latencies.iter_mut().map(p99).collect::<Vec<_>>(),
        "hints": prefix_sums(&hints), "divergent": prefix_sums(&divergence_deltas(recording, &buckets)),
    })
}

fn prefix_sums(changes: &[i64]) -> Vec<i64> {
    let sums = changes.iter().scan(0, |sum, change| {
        *sum += change;
        Some(*sum)
    });
    sums.take(BUCKETS).collect()
}

/// Returns, for each bucket, the change in the number of keys whose owners store different versions.
fn divergence_deltas(recording: &Recording, buckets: &Buckets) -> Vec<i64> {
    let mut counts = vec![0; BUCKETS + 1];
    let mut changes: BTreeMap<KeyId, Vec<(SimTime, NodeId, u64)>> = BTreeMap::new();
    for stored in &recording.storage_changes {
        changes.entry(stored.key).or_default().push((stored.at, stored.node, stored.versions.hash()));
    }
    let mut lists: BTreeMap<KeyId, Vec<(SimTime, &[NodeId])>> = BTreeMap::new();
    for list in &recording.preference_lists {
        let owners = &list.nodes[..usize::from(list.owner_count).min(list.nodes.len())];
        lists.entry(list.key).or_default().push((list.at, owners));
    }
    for (key, mut changes) in changes {
        changes.sort_by_key(|(at, _, _)| *at);
        let lists = lists.get(&key).map_or(&[][..], |lists| lists);
        let mut replica_hashes: BTreeMap<NodeId, u64> = BTreeMap::new();
        for (index, (at, node, versions)) in changes.iter().enumerate() {
            replica_hashes.insert(*node, *versions);
            let to = changes.get(index + 1).map_or(recording.end, |(next, _, _)| *next);
            let list = lists.partition_point(|(from, _)| from <= at).checked_sub(1).map(|last| lists[last].1);
            let mut owner_hashes =
                list.unwrap_or_default().iter().map(|owner| replica_hashes.get(owner).copied().unwrap_or(0));
            let first = owner_hashes.next();
            if to > *at && owner_hashes.any(|other| Some(other) != first) {
                buckets.add_interval(&mut counts, *at, to);
            }
        }
    }
    counts
}
