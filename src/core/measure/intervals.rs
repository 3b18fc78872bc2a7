//! One accumulator for each window and each bucket of a series, for what belongs to a time and to no operation.

use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

/// A time in which no window opens or closes, and no bucket ends.
#[derive(Clone, Copy, Debug, Default)]
struct Stretch {
    from: SimTime,
    windows: u64,
    bucket: Option<u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct IntervalAccumulators<T> {
    /// In the order of time, and never empty.
    stretches: Vec<Stretch>,
    windows: Vec<T>,
    buckets: Vec<T>,
}

impl<T: Clone + Default> IntervalAccumulators<T> {
    pub fn new(windows: usize) -> IntervalAccumulators<T> {
        IntervalAccumulators {
            stretches: vec![Stretch::default()],
            windows: vec![T::default(); windows],
            buckets: Vec::new(),
        }
    }

    /// Follows the ends of windows and buckets.
    pub fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let mut next = Stretch { from: now, ..self.stretches[self.stretches.len() - 1] };
        match *observation {
            Observation::WindowOpens { window, .. } => next.windows |= 1 << window,
            Observation::WindowCloses { window, .. } => next.windows &= !(1 << window),
            Observation::SeriesBoundary { .. } => {
                next.bucket = Some(self.buckets.len() as u32);
                self.buckets.push(T::default());
            }
            _ => return,
        }
        self.stretches.push(next);
    }

    /// When a window or a bucket last began or ended.
    pub fn last_boundary(&self) -> SimTime {
        self.stretches[self.stretches.len() - 1].from
    }

    /// The accumulators that were open at a time, except that of the window `all`, for which whole runs stand.
    pub fn active_at_mut(&mut self, time: SimTime) -> impl Iterator<Item = &mut T> {
        let Stretch { windows, bucket, .. } =
            self.stretches[self.stretches.partition_point(|stretch| stretch.from <= time) - 1];
        let open = self.windows.iter_mut().enumerate().skip(1).filter(move |(window, _)| windows >> window & 1 == 1);
        open.map(|(_, totals)| totals).chain(bucket.and_then(|bucket| self.buckets.get_mut(bucket as usize)))
    }

    /// That of a bucket, or else of a window; `None` for the whole run.
    pub fn get(&self, window: u32, bucket: Option<u32>) -> Option<&T> {
        match bucket {
            Some(bucket) => self.buckets.get(bucket as usize),
            None if window == 0 => None,
            None => self.windows.get(window as usize),
        }
    }
}
