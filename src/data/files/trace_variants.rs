//! The rows of a trace as a group of clients wants them.

use std::sync::Arc;

use super::seconds;
use super::trace::Trace;
use crate::kernel::time::Span;
use crate::workload::config::TraceRow;

/// What a group changes in the rows of its trace.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Variant {
    pub times: Times,
    pub ignores_clients: bool,
}

/// When the rows of a trace begin.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Times {
    Recorded,
    /// At equal distances within their recorded second.
    Spread,
    /// At equal distances from zero on, so many in a second.
    Rate(f64),
}

impl Trace {
    pub fn rows_of(&self, variant: Variant) -> Arc<Vec<TraceRow>> {
        if let Some((_, rows)) = self.variants.iter().find(|(known, _)| *known == variant) {
            return rows.clone();
        }
        let mut rows = match variant.times {
            Times::Recorded => self.rows.clone(),
            Times::Spread => Arc::new(seconds::spread(&self.rows)),
            Times::Rate(rate) => Arc::new(at_rate(&self.rows, rate)),
        };
        if variant.ignores_clients {
            Arc::make_mut(&mut rows).iter_mut().for_each(|row| row.client = None);
        }
        rows
    }

    /// Keeps the rows of a variant, so that runs share them.
    pub fn keep(&mut self, variant: Variant) {
        if self.variants.iter().all(|(known, _)| *known != variant) {
            self.variants.push((variant, self.rows_of(variant)));
        }
    }
}

fn at_rate(rows: &[TraceRow], rate: f64) -> Vec<TraceRow> {
    let at = |place: usize| Span((place as f64 * 1e9 / rate).round() as u64).min(Span::MAX);
    rows.iter().enumerate().map(|(place, row)| TraceRow { at: at(place), ..*row }).collect()
}
