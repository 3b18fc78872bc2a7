//! Retimes the rows of a trace as a client group requests.

use std::mem::discriminant;
use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::TraceRow;

use super::trace::Trace;
use super::whole_seconds;

/// How the start times of a trace's rows are chosen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TraceTiming {
    Recorded,
    /// Rows are spread evenly over their recorded second.
    Spread,
    /// Rows are evenly spaced from time zero, at this many per second.
    Rate(f64),
}

impl Trace {
    pub fn rows_with_timing(&self, timing: TraceTiming) -> Arc<Vec<TraceRow>> {
        if let Some((_, rows)) = self.retimed_rows.iter().find(|(cached, _)| *cached == timing) {
            return rows.clone();
        }
        match timing {
            TraceTiming::Recorded => self.rows.clone(),
            TraceTiming::Spread => Arc::new(whole_seconds::spread_evenly(&self.rows)),
            TraceTiming::Rate(rate) => Arc::new(at_rate(&self.rows, rate)),
        }
    }

    /// Caches the rows with this timing, so that runs share them. Only the first rate is cached, since a sweep may have
    /// many; a run at another rate makes a temporary copy.
    pub fn cache_timing(&mut self, timing: TraceTiming) {
        if self.retimed_rows.iter().all(|(cached, _)| discriminant(cached) != discriminant(&timing)) {
            self.retimed_rows.push((timing, self.rows_with_timing(timing)));
        }
    }
}

fn at_rate(rows: &[TraceRow], rate: f64) -> Vec<TraceRow> {
    let at = |index: usize| Span((index as f64 * 1e9 / rate).round() as u64).min(Span::MAX);
    rows.iter().enumerate().map(|(index, row)| TraceRow { at: at(index), ..*row }).collect()
}
