//! Sample distributions, and their mapping to mean and percentile metrics.

use super::{Metric, MetricOp, OpClass, Stat, Unit, VisibilityQuantile};

/// A set of samples, such as get latencies. Each variant is named after its metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "the table of metrics describes them")]
pub enum Distribution {
    Latency(OpClass),
    LatencySent(MetricOp),
    LatencyOk(MetricOp),
    StaleVersions,
    StaleAge,
    Visibility,
    AtomicityWidening,
    Siblings,
    SiblingsBytes,
    ClockEntries,
    CopiesAtAck,
    Vulnerability,
    DetectionLatency,
    DetectionMistake,
    QueueWait,
}

/// A percentile above 0 and below 100, to four decimals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Quantile {
    millionths: u32,
}

/// Formats as a percentage, without the `%` sign.
impl std::fmt::Display for Quantile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", f64::from(self.millionths) / 1e4)
    }
}

/// Parses a path with a suffix like `p95`, `p99.5` or `p995`. Standard percentiles resolve to their regular metric.
pub(super) fn parse_percentile(path: &str) -> Option<Metric> {
    let (family, digits) = path.rsplit_once(".p")?;
    let (whole, decimals) =
        digits.split_once('.').or(digits.strip_prefix("99").map(|rest| ("99", rest))).unwrap_or((digits, ""));
    let is_well_formed =
        (1..=2).contains(&whole.len()) && decimals.len() <= 4 && !digits.starts_with('+') && !digits.ends_with('.');
    let millionths: u32 =
        format!("{whole}{decimals:0<4}").parse().ok().filter(|number| is_well_formed && *number > 0)?;
    let percentile = Metric::Percentile(Distribution::from_path(family)?, Quantile { millionths });
    Some(Metric::all().into_iter().find(|metric| metric.statistic() == percentile.statistic()).unwrap_or(percentile))
}

impl Distribution {
    /// Returns the distribution with the given [path](Distribution::path).
    pub fn from_path(path: &str) -> Option<Distribution> {
        Distribution::all().into_iter().find(|distribution| distribution.path() == path)
    }

    /// Returns all distributions, in metric table order.
    pub fn all() -> Vec<Distribution> {
        let mut all: Vec<_> = Metric::all().iter().filter_map(Metric::distribution).collect();
        all.dedup();
        all
    }

    /// Returns the P99 metric. Every distribution has one, so it represents the other percentiles.
    pub fn p99(self) -> Metric {
        let stat = Stat::P99;
        match self {
            Distribution::Latency(class) => class.latency_metric(stat),
            Distribution::LatencySent(op) => Metric::LatencySent(op, stat),
            Distribution::LatencyOk(op) => Metric::LatencyOk(op, stat),
            Distribution::StaleVersions => Metric::StaleVersions(stat),
            Distribution::StaleAge => Metric::StaleAge(stat),
            Distribution::Visibility => Metric::Visibility(VisibilityQuantile::P99),
            Distribution::AtomicityWidening => Metric::AtomicityWidening(stat),
            Distribution::Siblings => Metric::Siblings(stat),
            Distribution::SiblingsBytes => Metric::SiblingsBytes(stat),
            Distribution::ClockEntries => Metric::ClockEntries(stat),
            Distribution::CopiesAtAck => Metric::CopiesAtAck(stat),
            Distribution::Vulnerability => Metric::Vulnerability(stat),
            Distribution::DetectionLatency => Metric::DetectionLatency(stat),
            Distribution::DetectionMistake => Metric::DetectionMistake(stat),
            Distribution::QueueWait => Metric::QueueWait(stat),
        }
    }

    /// Returns the metric path without the statistic, such as `get.latency`.
    pub fn path(self) -> String {
        self.p99().to_string().replace(".p99", "")
    }

    /// Returns the operation class, if this is a latency distribution.
    pub fn op_class(self) -> Option<OpClass> {
        match self {
            Distribution::Latency(class) => Some(class),
            Distribution::LatencySent(op) | Distribution::LatencyOk(op) => Some(op.into()),
            _ => None,
        }
    }

    /// Returns whether the samples include failed operations.
    pub fn includes_failures(self) -> bool {
        matches!(self, Distribution::Latency(_) | Distribution::LatencySent(_))
    }

    /// Converts a sample to the metric's unit. Histograms store times in nanoseconds.
    pub fn to_metric_unit(self, sample: u64) -> f64 {
        sample as f64 / if self.p99().unit() == Unit::Ms { 1e6 } else { 1.0 }
    }
}

impl Stat {
    /// Returns the quantile as a fraction: 1 for the maximum, `None` for the mean.
    pub(in crate::measure) fn quantile(self) -> Option<f64> {
        Some(match self {
            Stat::Mean => return None,
            Stat::P50 => 0.5,
            Stat::P90 => 0.9,
            Stat::P99 => 0.99,
            Stat::P999 => 0.999,
            Stat::P9999 => 0.9999,
            Stat::Max => 1.0,
        })
    }
}

impl Metric {
    fn statistic(&self) -> Option<(Distribution, Option<f64>)> {
        let (distribution, stat) = match *self {
            Metric::Latency(op, stat) => (Distribution::Latency(op.into()), stat),
            Metric::MultiGetLatency(stat) => (Distribution::Latency(OpClass::MultiGet), stat),
            Metric::LatencySent(op, stat) => (Distribution::LatencySent(op), stat),
            Metric::LatencyOk(op, stat) => (Distribution::LatencyOk(op), stat),
            Metric::StaleVersions(stat) => (Distribution::StaleVersions, stat),
            Metric::StaleAge(stat) => (Distribution::StaleAge, stat),
            Metric::Visibility(VisibilityQuantile::P90) => (Distribution::Visibility, Stat::P90),
            Metric::Visibility(VisibilityQuantile::P99) => (Distribution::Visibility, Stat::P99),
            Metric::Visibility(VisibilityQuantile::P999) => (Distribution::Visibility, Stat::P999),
            Metric::AtomicityWidening(stat) => (Distribution::AtomicityWidening, stat),
            Metric::Siblings(stat) => (Distribution::Siblings, stat),
            Metric::SiblingsBytes(stat) => (Distribution::SiblingsBytes, stat),
            Metric::ClockEntries(stat) => (Distribution::ClockEntries, stat),
            Metric::CopiesAtAck(stat) => (Distribution::CopiesAtAck, stat),
            Metric::Vulnerability(stat) => (Distribution::Vulnerability, stat),
            Metric::DetectionLatency(stat) => (Distribution::DetectionLatency, stat),
            Metric::DetectionMistake(stat) => (Distribution::DetectionMistake, stat),
            Metric::QueueWait(stat) => (Distribution::QueueWait, stat),
            Metric::Percentile(distribution, q) => return Some((distribution, Some(f64::from(q.millionths) / 1e6))),
            _ => return None,
        };
        Some((distribution, stat.quantile()))
    }

    /// Returns the metric whose table row applies: the corresponding P99 for a [`Metric::Percentile`], otherwise
    /// `self`.
    pub fn row(&self) -> Metric {
        if let Metric::Percentile(distribution, _) = self { distribution.p99() } else { self.clone() }
    }

    /// Returns the distribution that this metric summarises, if any.
    pub fn distribution(&self) -> Option<Distribution> {
        Some(self.statistic()?.0)
    }

    /// Returns the metric's quantile: 0.99 for P99, 1 for the maximum, `None` for non-quantile metrics.
    pub fn quantile(&self) -> Option<f64> {
        self.statistic()?.1
    }

    /// Returns the distribution whose samples are pooled to compute this metric across runs.
    pub fn pooled_from(&self) -> Option<Distribution> {
        match (self, self.distribution()) {
            (Metric::FreshAt(_), _) => Some(Distribution::Visibility),
            (Metric::SlowerThan(class, _), _) => Some(Distribution::Latency(*class)),
            // Latency samples store successes and failures separately.
            (_, Some(Distribution::LatencyOk(op))) => Some(Distribution::Latency(op.into())),
            (_, distribution) => distribution,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::metrics::Kind;

    #[test]
    fn percentile_paths_are_canonicalised() {
        let parse = |stat: &str| {
            Metric::from_path(&format!("put.latency.{stat}"))
                .map(|metric| (metric.to_string(), metric.samples_needed()))
        };
        for (text, stat, needed) in [
            ("p95", "p95", 200),
            ("p995", "p99.5", 2_000),
            ("p99.90", "p999", 10_000),
            ("p05", "p5", 200),
            ("p50.0", "p50", 20),
        ] {
            assert_eq!(parse(text), Some((format!("put.latency.{stat}"), needed)));
        }
        assert!(
            ["p0", "p100", "p", "p-5", "p+5", "p9x", "p95.", "p99.99999", "pé"]
                .iter()
                .all(|text| parse(text).is_none())
        );
    }

    #[test]
    fn every_distribution_metric_maps_to_its_distribution() {
        for metric in Metric::all() {
            let family = metric.to_string().rsplit_once('.').map(|(family, _)| family.to_string());
            let family = if metric.kind() == Kind::Distribution { family } else { None };
            assert_eq!(metric.distribution().map(Distribution::path), family, "{metric}");
        }
    }
}
