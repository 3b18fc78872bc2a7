//! Admission control of background tasks (Dynamo §6.5): a controller watches how long foreground reads take
//! at this node and grants background tasks more or fewer slices of storage, so that "the foreground operations'
//! performance is not affected".
//!
//! A slice lets one background task access storage at a time. Every second the controller checks a percentile of recent
//! read latencies. Above the target it halves the slices, and otherwise it adds one. One slice always remains, so that
//! background work eventually finishes. The controller knows nothing about the tasks themselves.

use std::collections::VecDeque;

use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Background;

/// How often the admission controller checks read latency and adjusts the slices.
pub(crate) const POLL_INTERVAL: Span = Span::from_secs(1);
/// Latencies below 2^MIN_OCTAVE ns share the first bucket.
const MIN_OCTAVE: u32 = 13;
/// Each doubling of latency is split into 2^PER_OCTAVE_BITS buckets, so a bucket's width is at most an eighth of its
/// lower bound.
const PER_OCTAVE_BITS: u32 = 3;
/// The number of histogram buckets. They cover 24 doublings of latency, from 8 µs to 137 s.
const BUCKETS: usize = 24 << PER_OCTAVE_BITS;
/// The maximum number of time slots into which the sliding window is divided.
const SLOTS_MAX: u64 = 60;

/// A log-linear histogram of latencies: between two powers of two, all buckets have equal width.
#[derive(Clone, Debug)]
struct Histogram([u32; BUCKETS]);

impl Histogram {
    const EMPTY: Histogram = Histogram([0; BUCKETS]);

    fn bucket(latency: Span) -> usize {
        let value = latency.0.max(1 << MIN_OCTAVE);
        let octave = 63 - value.leading_zeros();
        let within = (value >> (octave - PER_OCTAVE_BITS)) & ((1 << PER_OCTAVE_BITS) - 1);
        (((octave - MIN_OCTAVE) << PER_OCTAVE_BITS) as usize + within as usize).min(BUCKETS - 1)
    }

    /// The lower bound of a bucket, in nanoseconds.
    fn lower_bound(bucket: usize) -> u64 {
        let octave = MIN_OCTAVE + (bucket >> PER_OCTAVE_BITS) as u32;
        let within = (bucket & ((1 << PER_OCTAVE_BITS) - 1)) as u64;
        (1 << octave) + (within << (octave - PER_OCTAVE_BITS))
    }
}

/// Estimates latency percentiles over a sliding window of time. This state is volatile, so a crash resets it.
#[derive(Clone, Debug)]
pub(crate) struct SlidingPercentile {
    slot_length: Span,
    slots_max: u64,
    slots: VecDeque<Histogram>,
    slot_started_at: SimTime,
    total: Histogram,
    count: u64,
}

impl SlidingPercentile {
    /// Creates an empty sliding window of length `window`.
    pub(crate) fn new(window: Span) -> SlidingPercentile {
        let slot_length = Span((window.0 / SLOTS_MAX).max(POLL_INTERVAL.0));
        SlidingPercentile {
            slot_length,
            slots_max: window.0.div_ceil(slot_length.0).max(1),
            slots: VecDeque::from([Histogram::EMPTY]),
            slot_started_at: SimTime::ZERO,
            total: Histogram::EMPTY,
            count: 0,
        }
    }

    pub(crate) fn record(&mut self, now: SimTime, latency: Span) {
        self.advance(now);
        let bucket = Histogram::bucket(latency);
        self.slots.back_mut().expect("there is always a slot").0[bucket] += 1;
        self.total.0[bucket] += 1;
        self.count += 1;
    }

    /// Returns a percentile (from 0 to 1) of the latencies in the window, accurate to the width of a bucket. Returns
    /// `None` if the window is empty.
    pub(crate) fn percentile(&mut self, now: SimTime, percentile: f64) -> Option<Span> {
        self.advance(now);
        if self.count == 0 {
            return None;
        }
        let rank = percentile * self.count as f64;
        let mut below = 0u64;
        for (bucket, &count) in self.total.0.iter().enumerate() {
            let up_to = below + u64::from(count);
            if up_to as f64 >= rank && count > 0 {
                let fraction = ((rank - below as f64) / f64::from(count)).clamp(0.0, 1.0);
                let low = Histogram::lower_bound(bucket);
                let high = Histogram::lower_bound(bucket + 1);
                return Some(Span(low + ((high - low) as f64 * fraction) as u64));
            }
            below = up_to;
        }
        unreachable!("bucket counts add up to the total")
    }

    /// Slides the window forward to `now`, and discards the time slots that fall out of it.
    fn advance(&mut self, now: SimTime) {
        while now.since(self.slot_started_at) >= self.slot_length {
            let elapsed_slots = now.since(self.slot_started_at).0 / self.slot_length.0;
            if elapsed_slots > self.slots_max {
                // Every slot has fallen out of the window, so reset the window instead of advancing slot by slot.
                self.slots = VecDeque::from([Histogram::EMPTY]);
                self.total = Histogram::EMPTY;
                self.count = 0;
                self.slot_started_at += Span(elapsed_slots * self.slot_length.0);
                continue;
            }
            self.slot_started_at += self.slot_length;
            self.slots.push_back(Histogram::EMPTY);
            if self.slots.len() as u64 > self.slots_max {
                let old = self.slots.pop_front().expect("a slot was added just now");
                for (total, count) in self.total.0.iter_mut().zip(old.0) {
                    *total -= count;
                    self.count -= u64::from(count);
                }
            }
        }
    }
}

/// Returns the new number of slices for background tasks: half as many if reads are slow, and otherwise one more. The
/// result is between 1 and `max_slices`.
fn adjust_slices(slices: u32, is_slow: bool, max_slices: u32) -> u32 {
    if is_slow { slices / 2 } else { slices + 1 }.clamp(1, max_slices.max(1))
}

/// Runs the admission controller once a second: compares read latency with the target, and adjusts the slices of
/// background tasks.
pub(crate) fn on_timer(cx: &mut Context) {
    let Background::Admission { target, percentile, slices, .. } = cx.shared.config.storage.background else {
        unreachable!("only admission control sets this timer")
    };
    cx.out.set_background_timer(POLL_INTERVAL, BackgroundTimer::Admission);
    let latencies = cx.memory.read_latencies.as_mut().expect("admission control measures reads");
    let is_slow = latencies.percentile(cx.now, percentile).is_some_and(|latency| latency > target);
    let granted = adjust_slices(cx.memory.storage.background_limit.unwrap_or(slices), is_slow, slices);
    cx.stats.slices_granted += u64::from(granted);
    cx.stats.slice_samples += 1;
    cx.memory.storage.background_limit = Some(granted);
    cx.start_jobs();
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn slices_halve_under_slow_reads_and_recover_additively() {
        let mut latencies = SlidingPercentile::new(Span::from_secs(10));
        let (mut slices, mut granted) = (16, Vec::new());
        for second in 0..40 {
            for _ in 0..100 {
                latencies
                    .record(at(second), if (5..10).contains(&second) { Span::from_ms(80) } else { Span::from_ms(4) });
            }
            let is_slow = latencies.percentile(at(second), 0.99).is_some_and(|latency| latency > Span::from_ms(50));
            slices = adjust_slices(slices, is_slow, 16);
            granted.push(slices);
        }
        assert_eq!(granted[..10], [16, 16, 16, 16, 16, 8, 4, 2, 1, 1]);
        assert!(
            granted[10..18].iter().all(|&slices| slices == 1),
            "the slow reads are still among the last ten seconds"
        );
        assert_eq!(granted[39], 16);
        assert!(granted[19..].windows(2).all(|pair| pair[1] <= pair[0] + 1 && pair[1] >= pair[0]));
    }

    #[test]
    fn percentile_error_is_below_one_eighth() {
        for (percentile, expected) in [(0.5, 500.0), (0.99, 990.0), (0.999, 999.0)] {
            let mut sliding = SlidingPercentile::new(Span::from_secs(60));
            for us in 1..=1_000u64 {
                sliding.record(at(1), Span::from_us(us));
            }
            let found = sliding.percentile(at(2), percentile).unwrap().0 as f64 / 1e3;
            assert!((found / expected - 1.0).abs() < 0.125, "{percentile}: {found}");
        }
    }

    #[test]
    fn old_samples_expire_even_after_long_pause() {
        let mut sliding = SlidingPercentile::new(Span::from_secs(5));
        sliding.record(at(1), Span::from_ms(100));
        assert!(sliding.percentile(at(5), 0.5).is_some());
        assert_eq!(sliding.percentile(at(6), 0.5), None);
        sliding.record(at(7), Span::from_ms(100));
        assert_eq!(sliding.percentile(at(1_000_000), 0.5), None);
    }

    #[test]
    fn every_latency_lies_between_the_edges_of_its_bucket() {
        for shift in 0..45 {
            for latency in [1u64 << shift, (1 << shift) + (1 << shift) / 3, (1 << (shift + 1)) - 1] {
                let bucket = Histogram::bucket(Span(latency));
                assert!(bucket == 0 || Histogram::lower_bound(bucket) <= latency, "{latency}");
                assert!(bucket == BUCKETS - 1 || latency < Histogram::lower_bound(bucket + 1), "{latency}");
            }
        }
    }
}
