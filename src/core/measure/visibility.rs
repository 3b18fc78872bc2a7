//! Whether the reads of a run suffice for a time until visible.

use super::freshness::Freshness;
use super::measured::MetricValue;

/// A time until visible rests on the reads from then until twice as late, or until this many nanoseconds later.
const NEAR_NS_MIN: f64 = 1e6;

/// Fewer stale reads may be chance.
const STALE_READS_MIN: u64 = 10;

impl Freshness {
    /// [`Freshness::visibility`] in milliseconds, if `needed` reads began near that time. With fewer, the estimate is only the
    /// time of the last stale read that happened to be seen, which is too early.
    pub fn time_until_visible(&self, chance: f64, needed: u64) -> MetricValue {
        if self.reads() < needed {
            return MetricValue::TooFewSamples;
        }
        let Some(ns) = self.visibility(chance) else {
            return self.max_read_delay().map_or(MetricValue::Never, |ns| MetricValue::AtLeast(ns / 1e6));
        };
        let [_, near] = self.counts_between(ns, ns + ns.max(NEAR_NS_MIN));
        if self.pairs() > 0 || near >= needed {
            return MetricValue::Number(ns / 1e6);
        }

        // Many late stale reads still violate a limit far below their time.
        let half = ns / 2.0;
        let [fresh, reads] = self.counts_between(half, f64::INFINITY);
        if reads - fresh >= STALE_READS_MIN && (fresh as f64) < chance * reads as f64 {
            MetricValue::AtLeast(half / 1e6)
        } else {
            MetricValue::TooFewSamples
        }
    }
}
