//! Checks regularity of a multi-writer register: there must be one total order of writes that respects real time and
//! with which each read is individually consistent. Reads need not agree with each other, so a read may return an older
//! value than an earlier read.
//!
//! A read of write `w` is consistent if `w` began before the read ended, and every other write that completed before
//! the read began is ordered before `w`. The order therefore exists if and only if the graph of these constraints is
//! acyclic. A write that begins after the read may still be ordered before `w` if the two writes overlap. Source:
//! Viotti and Vukolić 2016 (single order, real-time order from writes), after Lamport's single-writer register (1986).

use petgraph::algo::toposort;
use petgraph::graph::{Graph, NodeIndex};

use super::Operation;
use super::models::RegisterCall;

/// Returns whether the history of one register is regular, or `None` if values do not identify writes: two writes have
/// the same value, or there is a compare-and-set.
pub fn is_regular(initial: Option<i64>, history: &[Operation<RegisterCall>]) -> Option<bool> {
    // The initial value is a write that precedes everything.
    let mut writes: Vec<(Option<i64>, Option<&Operation<RegisterCall>>)> = vec![(initial, None)];
    let mut reads = Vec::new();
    for operation in history {
        match operation.input {
            RegisterCall::Write(value) => writes.push((value, Some(operation))),
            RegisterCall::Read(value) => reads.push((value, operation)),
            RegisterCall::Cas { .. } => return None,
        }
    }
    writes.sort_by_key(|(value, operation)| (*value, operation.is_some()));
    if writes.windows(2).any(|pair| pair[0].0 == pair[1].0) {
        return None;
    }
    let mut order: Graph<(), ()> = Graph::with_capacity(writes.len(), writes.len());
    let nodes: Vec<NodeIndex> = writes.iter().map(|_| order.add_node(())).collect();
    let mut by_return: Vec<usize> = (0..writes.len()).collect();
    by_return.sort_by_key(|&write| writes[write].1.map_or((0, 0), |op| (1, op.returned.unwrap_or(u64::MAX))));
    let returned_before =
        |write: usize, time: u64| writes[write].1.is_none_or(|op| op.returned.is_some_and(|end| end < time));
    // Avoid an edge for every pair of writes. Each prefix of `by_return` gets a barrier vertex that follows its last
    // write and the previous barrier, so one edge from a barrier orders the whole prefix before a write.
    let mut barriers: Vec<NodeIndex> = Vec::with_capacity(writes.len());
    for &write in &by_return {
        let barrier = order.add_node(());
        order.add_edge(nodes[write], barrier, ());
        if let Some(&previous) = barriers.last() {
            order.add_edge(previous, barrier, ());
        }
        barriers.push(barrier);
    }
    let count_returned_before = |time: u64| by_return.partition_point(|&write| returned_before(write, time));
    for (write_index, (_, operation)) in writes.iter().enumerate() {
        if let Some(write) = operation {
            order.add_edge(barriers[count_returned_before(write.invoked) - 1], nodes[write_index], ());
        }
    }
    // For each write, the most writes that had completed when one of its reads began. Its earlier reads add nothing.
    let mut completed_counts = vec![0; writes.len()];
    for (value, read) in reads {
        let Ok(write_index) = writes.binary_search_by_key(&value, |(value, _)| *value) else { return Some(false) };
        if writes[write_index].1.is_some_and(|write| read.is_before(write)) {
            return Some(false);
        }
        completed_counts[write_index] = count_returned_before(read.invoked).max(completed_counts[write_index]);
    }
    // Order those writes before the write that was read, except that write itself.
    for (position, &write_index) in by_return.iter().enumerate() {
        let completed = completed_counts[write_index];
        if let Some(last) = completed.min(position).checked_sub(1) {
            order.add_edge(barriers[last], nodes[write_index], ());
        }
        for &later in by_return.get(position + 1..completed).unwrap_or_default() {
            // Stopping at this cycle leaves only edges between overlapping writes.
            if writes[later].1.is_some_and(|write| returned_before(write_index, write.invoked)) {
                return Some(false);
            }
            order.add_edge(nodes[later], nodes[write_index], ());
        }
    }
    Some(toposort(&order, None).is_ok())
}
