//! Per-window and per-bucket accumulators for gauges, which belong to a time rather than an operation.

use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

/// A period with no window or bucket boundary.
#[derive(Clone, Copy, Debug, Default)]
struct Segment {
    from: SimTime,
    windows: u64,
    bucket: Option<u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct IntervalAccumulators<T> {
    /// Sorted by time; never empty.
    segments: Vec<Segment>,
    windows: Vec<T>,
    buckets: Vec<T>,
}

impl<T: Clone + Default> IntervalAccumulators<T> {
    pub(crate) fn new(windows: usize) -> IntervalAccumulators<T> {
        IntervalAccumulators {
            segments: vec![Segment::default()],
            windows: vec![T::default(); windows],
            buckets: Vec::new(),
        }
    }

    /// Tracks window and bucket boundaries.
    pub(crate) fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let mut next = Segment { from: now, ..self.segments[self.segments.len() - 1] };
        match *observation {
            Observation::WindowOpens { window, .. } => next.windows |= 1 << window,
            Observation::WindowCloses { window, .. } => next.windows &= !(1 << window),
            Observation::SeriesBoundary { .. } => {
                next.bucket = Some(self.buckets.len() as u32);
                self.buckets.push(T::default());
            }
            _ => return,
        }
        self.segments.push(next);
    }

    /// Returns the time of the latest window or bucket boundary.
    pub(crate) fn last_boundary(&self) -> SimTime {
        self.segments[self.segments.len() - 1].from
    }

    /// Returns the accumulators open at `time`, except for the `all` window, which uses whole-run values.
    pub(crate) fn active_at_mut(&mut self, time: SimTime) -> impl Iterator<Item = &mut T> {
        let Segment { windows, bucket, .. } =
            self.segments[self.segments.partition_point(|segment| segment.from <= time) - 1];
        let open = self.windows.iter_mut().enumerate().skip(1).filter(move |(window, _)| windows >> window & 1 == 1);
        open.map(|(_, totals)| totals).chain(bucket.and_then(|bucket| self.buckets.get_mut(bucket as usize)))
    }

    /// Returns the accumulator for `bucket` if given, otherwise for `window`; `None` for `all`.
    pub(crate) fn get(&self, window: u32, bucket: Option<u32>) -> Option<&T> {
        match bucket {
            Some(bucket) => self.buckets.get(bucket as usize),
            None if window == 0 => None,
            None => self.windows.get(window as usize),
        }
    }
}
