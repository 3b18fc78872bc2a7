//! Node and network activity within a window, computed as differences of running totals.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::borrow::Cow;
use std::ops::Range;

use crate::cluster::observation::Totals;
use crate::kernel::time::{SimTime, Span};
use crate::network::{self, TrafficClass};
use crate::protocol::stats::Stats;

/// `[messages, bytes]` per traffic class.
pub(crate) type Traffic = [[u64; 2]; TrafficClass::COUNT];

/// Returns the cumulative messages and bytes per class.
pub(crate) fn traffic_by_class(totals: &network::TrafficTotals) -> Traffic {
    TrafficClass::ALL.map(|class| {
        let counts = totals.class(class);
        [counts.messages, counts.bytes]
    })
}

/// The totals within a window. They keep accumulating if it reopens.
#[derive(Clone, Debug, Default)]
pub(crate) struct WindowTotals {
    open: Option<(SimTime, Vec<Stats>, Traffic, Vec<Span>)>,
    /// The total time the window was open.
    pub length: Span,
    /// The periods when the window was open.
    intervals: Vec<Range<SimTime>>,
    /// The cut-off for its operations' due times, if before the window closed.
    pub(super) due_until: Option<SimTime>,
    pub nodes: Vec<Stats>,
    pub traffic: Traffic,
    /// The busy time of each bandwidth limit: those of nodes first, then those of links.
    pub bandwidth_busy_time: Vec<Span>,
    /// Whether the window ever opened.
    pub was_open: bool,
    /// The sum and count of imbalanced fractions over load windows that ended here: for requests, requests per
    /// capacity, and coordinated operations.
    pub imbalance: [(f64, u64); 3],
}

impl WindowTotals {
    /// Opens the window, taking the current totals as its baseline.
    pub(crate) fn on_open(&mut self, now: SimTime, totals: &Totals<'_>) {
        self.was_open = true;
        self.open = Some((now, totals.nodes.to_vec(), traffic_by_class(totals.network), totals.links.to_vec()));
    }

    /// Sums the totals of `nodes`, or all nodes if `None`.
    pub(super) fn stats(&self, nodes: Option<&[crate::kernel::ids::NodeId]>) -> Stats {
        let mut sum = Stats::default();
        match nodes {
            None => self.nodes.iter().for_each(|stats| sum.add(stats)),
            // A window that never opened has no counters.
            Some(nodes) => {
                nodes.iter().filter_map(|node| self.nodes.get(node.index())).for_each(|stats| sum.add(stats))
            }
        }
        sum
    }

    /// Returns the window's time range, clipped to `due_until`.
    pub(super) fn clipped_to_due_time(&self) -> Cow<'_, WindowTotals> {
        let ([open], Some(until)) = (&self.intervals[..], self.due_until) else {
            return Cow::Borrowed(self);
        };
        let due = open.start..until.min(open.end);
        Cow::Owned(WindowTotals { length: due.end.since(due.start), intervals: vec![due], ..WindowTotals::default() })
    }

    pub(super) fn opened_at(&self) -> Option<SimTime> {
        self.intervals.first().map(|open| open.start)
    }

    /// Returns whether the window is open.
    pub(crate) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Returns how long the window was open during any of `times`, which may overlap.
    pub(super) fn overlap_with(&self, mut times: Vec<Range<SimTime>>) -> Span {
        times.sort_unstable_by_key(|time| time.start);
        let mut length = 0;
        let mut counted_to = SimTime::ZERO;
        for time in times {
            let from = time.start.max(counted_to);
            let overlap = |open: &Range<SimTime>| open.end.min(time.end).0.saturating_sub(open.start.max(from).0);
            length += self.intervals.iter().map(overlap).sum::<u64>();
            counted_to = counted_to.max(time.end);
        }
        Span(length)
    }

    /// Closes the window, if it is open.
    pub(crate) fn on_close(&mut self, now: SimTime, nodes: &[Stats], traffic: &Traffic, links: &[Span]) {
        let Some((opened_at, before, traffic_before, links_before)) = self.open.take() else { return };
        self.length = self.length + now.since(opened_at);
        self.intervals.push(opened_at..now);
        self.nodes.resize(self.nodes.len().max(nodes.len()), Stats::default());
        for (index, (sum, stats)) in self.nodes.iter_mut().zip(nodes).enumerate() {
            let delta = stats.since(&before.get(index).copied().unwrap_or_default());
            sum.hints_held = 0;
            sum.hints_bytes = 0;
            sum.add(&delta);
        }
        for (sum, (after, before)) in self.traffic.iter_mut().zip(traffic.iter().zip(&traffic_before)) {
            sum[0] += after[0] - before[0];
            sum[1] += after[1] - before[1];
        }
        self.bandwidth_busy_time.resize(links.len(), Span::ZERO);
        for (sum, (after, before)) in self.bandwidth_busy_time.iter_mut().zip(links.iter().zip(&links_before)) {
            *sum = *sum + Span(after.0.saturating_sub(before.0));
        }
    }
}

/// Returns the fraction of `loads` that deviate from their mean by at least `tolerance` (Dynamo §6.2), or 0 without
/// load.
pub(crate) fn imbalanced_fraction(loads: &[f64], tolerance: f64) -> f64 {
    let mean = loads.iter().sum::<f64>() / loads.len().max(1) as f64;
    if mean == 0.0 {
        return 0.0;
    }
    let imbalanced = loads.iter().filter(|load| (*load - mean).abs() >= tolerance * mean).count();
    imbalanced as f64 / loads.len() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_accumulates_differences_of_totals() {
        let network = network::TrafficTotals::default();
        let stats = |reads, hints_held| Stats { reads, hints_held, ..Stats::default() };
        let mut window = WindowTotals::default();
        let first = [stats(10, 1)];
        window.on_open(SimTime(100), &Totals { nodes: &first, network: &network, links: &[], agreement: 1.0 });
        window.on_close(SimTime(150), &[stats(17, 3)], &traffic_by_class(&network), &[]);
        // Reopen with one more node.
        let second = [stats(20, 3)];
        window.on_open(SimTime(200), &Totals { nodes: &second, network: &network, links: &[], agreement: 1.0 });
        window.on_close(SimTime(210), &[stats(21, 2), stats(5, 0)], &traffic_by_class(&network), &[]);
        assert_eq!(window.length, Span(60));
        assert_eq!((window.nodes[0].reads, window.nodes[1].reads), (8, 5));
        assert_eq!(window.nodes[0].hints_held, 2, "a gauge keeps its final value");
    }

    #[test]
    fn imbalance_counts_nodes_off_the_mean() {
        assert_eq!(imbalanced_fraction(&[100.0, 100.0, 120.0, 80.0], 0.15), 0.5);
        assert_eq!(imbalanced_fraction(&[0.0, 0.0], 0.15), 0.0);
        assert_eq!(imbalanced_fraction(&[], 0.15), 0.0);
    }
}
