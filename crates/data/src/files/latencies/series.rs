//! Measured latency quantiles and their resolution.

use dynamo_sim_core::kernel::{Span, ln, sqrt};
use dynamo_sim_core::workload::OpKind;

/// The consistency levels and the request rate of a measurement, where they differ from the scenario's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MeasurementSetup {
    /// The consistency level, in lower case.
    pub level: Option<String>,
    /// The consistency level of writes, if it differs from `level`.
    pub write_level: Option<String>,
    /// The total request rate of all clients.
    pub rate: Option<String>,
}

impl MeasurementSetup {
    pub fn with_level(level: &str) -> MeasurementSetup {
        MeasurementSetup { level: Some(level.into()), ..MeasurementSetup::default() }
    }

    pub fn level_for(&self, kind: OpKind) -> Option<&str> {
        match &self.write_level {
            Some(level) if kind != OpKind::Get => Some(level),
            _ => self.level.as_deref(),
        }
    }
}

/// The ratio between consecutive bucket bounds in Cassandra's histograms.
const BUCKET_RATIO: f64 = 1.2;

/// The point at which request latency is measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MeasurementPoint {
    /// From the intended start to the response.
    Client,
    /// From the arrival at the node to its response.
    Coordinator,
}

/// How the measuring tool has rounded the latencies that it prints.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Resolution {
    #[default]
    Exact,
    /// Latencies are rounded to a multiple of this step.
    Step(Span),
    /// Each latency is the upper edge of a histogram bucket.
    Buckets,
    /// Latencies are rounded to whole milliseconds, and to two significant digits, as by Locust.
    TwoDigits,
}

impl Resolution {
    /// Infers the clock resolution from the samples. Detects steps of 1 ms and 0.1 ms.
    pub fn from_samples(samples: &[Span]) -> Resolution {
        let divides_all = |step: &Span| samples.iter().all(|sample| sample.0.is_multiple_of(step.0));
        [1_000, 100].map(Span::from_us).into_iter().find(divides_all).map_or(Resolution::Exact, Resolution::Step)
    }

    /// Returns `Buckets` if all values are edges of Cassandra's histogram buckets, which begin at a nanosecond or a
    /// microsecond. ScyllaDB prints other values.
    pub fn from_nodetool(points: &[(f64, Span)]) -> Resolution {
        let edges = || {
            std::iter::successors(Some(1.0), |last: &f64| Some((last * BUCKET_RATIO).round().max(last + 1.0))).take(170)
        };
        // `nodetool` prints values to a hundredth of a microsecond.
        let are_edges =
            |unit: f64| points.iter().all(|(_, value)| edges().any(|edge| (edge * unit - value.0 as f64).abs() <= 5.0));
        if are_edges(1.0) || are_edges(1e3) { Resolution::Buckets } else { Resolution::Exact }
    }
}

/// The measured latencies of one kind of request.
#[derive(Clone, Debug, PartialEq)]
pub struct LatencySeries {
    /// The name of the file that the series was read from.
    pub source: String,
    /// The kind of request; `None` if neither the file nor its label states it.
    pub kind: Option<OpKind>,
    /// Whether an update is known to be a read and a write. Most load generators call a plain write an update.
    pub is_read_modify_write: bool,
    /// The group of clients; `None` for all.
    pub client: Option<String>,
    pub setup: MeasurementSetup,
    pub measured_at: MeasurementPoint,
    /// Pairs of quantile and reported latency, in ascending order. Never empty.
    pub points: Vec<(f64, Span)>,
    pub mean: Option<Span>,
    pub resolution: Resolution,
    /// The slowest request, if it is known.
    pub max: Option<Span>,
    /// The number of requests, if it is known.
    pub count: Option<u64>,
    /// The fraction of requests that failed or were delayed by failures, if that caused percentiles to be dropped.
    pub failure_rate: Option<f64>,
    /// Further warnings about failures in the file.
    pub failure_warnings: Vec<String>,
    /// Whether the tool has added samples for requests that it never sent.
    pub has_synthetic_samples: bool,
}

impl LatencySeries {
    /// Returns the best estimate, in nanoseconds, of the true latency behind a printed one.
    pub fn midpoint_ns(&self, printed: Span) -> f64 {
        printed.0 as f64 / if self.resolution == Resolution::Buckets { sqrt(BUCKET_RATIO) } else { 1.0 }
    }

    pub fn bucket_bounds_ms(&self, printed: Span) -> Option<(f64, f64)> {
        let ms = printed.as_ms();
        match self.resolution {
            Resolution::Exact | Resolution::Step(_) => None,
            Resolution::Buckets => Some((ms / BUCKET_RATIO, ms)),
            Resolution::TwoDigits => Some((ms - step_ms(ms - 1.0) / 2.0, ms + step_ms(ms) / 2.0)),
        }
    }

    /// Returns the standard deviation of the logarithm of the true latency, which lies anywhere in its interval.
    pub fn rounding_error(&self, printed: Span) -> f64 {
        let width = match self.resolution {
            Resolution::Exact => 0.0,
            Resolution::Step(step) => step.0 as f64 / printed.0 as f64,
            Resolution::Buckets => ln(BUCKET_RATIO),
            Resolution::TwoDigits => step_ms(printed.as_ms()) / printed.as_ms(),
        };
        width / sqrt(12.0)
    }
}

/// Returns the rounding step of [`Resolution::TwoDigits`] at the given latency.
fn step_ms(ms: f64) -> f64 {
    [1.0, 10.0, 100.0].into_iter().find(|step| ms < 100.0 * step).unwrap_or(1_000.0)
}
