//! Decides whether a run has enough reads to estimate t-visibility.

use super::freshness::Freshness;
use super::run_metrics::MetricValue;

/// An estimate t relies on reads with delays from t to 2t, or to t plus this many nanoseconds if that is later.
const MIN_RANGE_NS: f64 = 1e6;

/// Fewer stale reads could be due to chance.
const MIN_STALE_READS: u64 = 10;

impl Freshness {
    /// Returns [`Freshness::visibility`] in milliseconds if `min_reads` reads began near that time. With fewer, the
    /// estimate is merely the time of the last stale read that happened to be observed, which is too early.
    pub fn time_until_visible(&self, probability: f64, min_reads: u64) -> MetricValue {
        if self.reads() < min_reads {
            return MetricValue::TooFewSamples;
        }
        let Some(ns) = self.visibility(probability) else {
            return self.max_read_delay().map_or(MetricValue::Never, |ns| MetricValue::AtLeast(ns / 1e6));
        };
        let [_, nearby_reads] = self.counts_between(ns, ns + ns.max(MIN_RANGE_NS));
        if self.pairs() > 0 || nearby_reads >= min_reads {
            return MetricValue::Number(ns / 1e6);
        }

        // Many late stale reads still violate a limit far below their time.
        let half = ns / 2.0;
        let [fresh, reads] = self.counts_between(half, f64::INFINITY);
        if reads - fresh >= MIN_STALE_READS && (fresh as f64) < probability * reads as f64 {
            MetricValue::AtLeast(half / 1e6)
        } else {
            MetricValue::TooFewSamples
        }
    }
}
