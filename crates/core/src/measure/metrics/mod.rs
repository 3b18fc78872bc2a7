//! Defines all metrics: a single table of paths, labels and units, in output order.
//!
//! Expectations, `summary.json`, CSV columns and plots use these paths. Measurement is left to other modules.

mod attributes;
mod catalogue;
mod direction;
mod distribution;
mod family;
mod op_class;
mod path_parts;
mod sampling;
mod slicing;
mod topic;
mod totals;
mod unit;
mod user_name;

use std::fmt;

use attributes::{Breakdown, Preference, TimeScope};
pub(super) use attributes::{Feature, OutputCondition, Scaling};
pub use attributes::{GaugeStat, Kind, NeutralEdit};
use catalogue::Subject;
pub use catalogue::{Section, catalogue};
pub use direction::Direction;
pub use distribution::{Distribution, Quantile};
use family::FamilyRank;
pub use family::MetricFamily;
pub use op_class::OpClass;
pub use path_parts::{
    After, AntiEntropyCount, Deadline, FailureReason, HintCount, LevelName, LevelSide, LoadKind, LossCause,
    MessageClass, MetricOp, RiskKind, SessionGuarantee, Stat, Versions, VisibilityQuantile,
};
use path_parts::{PathPart, match_pattern, part_label};
pub use sampling::{SamplingError, SamplingErrorGroup};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
pub use topic::Topic;
pub use totals::{AntiEntropyTotal, HintTotal};
pub use unit::Unit;
pub use user_name::UserName;

use super::freshness_curve::MIN_READS;
use crate::protocol::coverage::CoveragePoint;

/// The dimension by which a metric can be filtered, in addition to window and setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FilterDimension {
    /// A group of clients.
    Client,
    /// A set of nodes.
    Node,
    /// A fault.
    Step,
    /// No filter: the metric covers the whole run.
    Run,
}

macro_rules! metrics {
    ($( $(#[doc = $doc:literal])+ $variant:ident $(($($part:ident: $ty:ty),+))? = $pattern:literal as $label:literal,
        $kind:expr, $unit:ident, $period:expr, $breakdown:ident, $preference:ident, $scaling:expr, $presence:expr,
        $source:ident, $subject:expr, $error:expr $(, given $events:expr)? $(, compared as $rank:expr)?
        $(, drawn if $has_figure_label:expr => $figure_label:literal)? $(, moved by $($edit:ident)|+)?; )+) => {
        /// A metric, identified by its path.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Metric {
            $( $(#[doc = $doc])+ $variant $(($($ty),+))?, )+
            /// A non-standard percentile, such as `get.latency.p95`. Shares the table row of its distribution.
            Percentile(Distribution, Quantile),
        }

        #[allow(unused_variables, reason = "few columns depend on the parts of a path")]
        impl Metric {
            /// Parses a metric path, or returns `None` if it is unknown.
            pub fn from_path(path: &str) -> Option<Metric> {
                $(
                    if let Some(parts) = match_pattern($pattern, path)
                        && let Some(metric) = metrics!(@parse parts, $variant $(($($part: $ty),+))?)
                    {
                        return Some(metric);
                    }
                )+
                distribution::parse_percentile(path)
            }

            /// Returns a label for use within a sentence, without the unit.
            pub fn label(&self) -> String {
                if let Metric::AntiEntropyTotal(total) = self {
                    return format!("total {}", total.count().label());
                }
                if let Metric::User(name) = self {
                    return name.label();
                }
                match self {
                    Metric::Percentile(distribution, q) => distribution.p99().label().replace("P99", &format!("P{q}")),
                    $( Metric::$variant $(($($part),+))? => {
                        String::from($label)$($(.replace(concat!("{", stringify!($part), "}"), &part_label(&$part.text())))+)?
                    } )+
                }
            }

            /// Returns the metric's unit.
            pub fn unit(&self) -> Unit {
                if let Metric::User(name) = self {
                    return name.unit();
                }
                match self {
                    $( Metric::$variant { .. } => Unit::$unit, )+
                    Metric::Percentile(distribution, _) => distribution.p99().unit(),
                }
            }

            /// Returns the kind, which determines how values aggregate over time and seeds.
            pub fn kind(&self) -> Kind {
                use {Kind::*, GaugeStat::*};
                match self {
                    $( Metric::$variant $(($($part),+))? => $kind, )+
                    Metric::Percentile(distribution, _) => distribution.p99().kind(),
                }
            }

            pub(super) fn period(&self) -> TimeScope {
                use TimeScope::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $period, )+
                    Metric::Percentile(distribution, _) => distribution.p99().period(),
                }
            }

            pub(super) fn breakdown(&self) -> Breakdown {
                match self {
                    $( Metric::$variant { .. } => Breakdown::$breakdown, )+
                    Metric::Percentile(distribution, _) => distribution.p99().breakdown(),
                }
            }

            pub(super) fn preference(&self) -> Preference {
                match self {
                    $( Metric::$variant { .. } => Preference::$preference, )+
                    Metric::Percentile(distribution, _) => distribution.p99().preference(),
                }
            }

            pub(in crate::measure) fn scaling(&self) -> Scaling {
                use Scaling::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $scaling, )+
                    Metric::Percentile(distribution, _) => distribution.p99().scaling(),
                }
            }

            pub(in crate::measure) fn presence(&self) -> OutputCondition {
                use {Feature::*, OutputCondition::*};
                match self {
                    $( Metric::$variant $(($($part),+))? => $presence, )+
                    Metric::Percentile(distribution, _) => distribution.p99().presence(),
                }
            }

            /// Returns whether the metric requires the checker, which sees the whole history and all replicas.
            pub fn needs_judge(&self) -> bool {
                match self {
                    $( Metric::$variant { .. } => metrics!(@judged $source), )+
                    Metric::Percentile(distribution, _) => distribution.p99().needs_judge(),
                }
            }

            /// Returns the source of the metric's error in a sampled run.
            pub fn sampling_error(&self) -> SamplingError {
                use SamplingError::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $error, )+
                    Metric::Percentile(distribution, _) => distribution.p99().sampling_error(),
                }
            }

            /// If the metric is undefined unless certain events occur, returns the metric that is zero without those
            /// events.
            pub fn events(&self) -> Option<Metric> {
                match self {
                    $( Metric::$variant { .. } => metrics!(@or_none $(Some($events))?), )+
                    Metric::Percentile(distribution, _) => distribution.p99().events(),
                }
            }

            pub(super) fn rank(&self) -> Option<FamilyRank> {
                use MetricFamily::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => metrics!(@or_none $($rank)?), )+
                    Metric::Percentile(..) => None,
                }
            }

            /// Returns the label for figures, which must be clear without an accompanying table.
            pub fn figure_label(&self) -> String {
                let custom_label: Option<&str> = match self {
                    $( Metric::$variant $(($($part),+))? => metrics!(@or_none $($has_figure_label.then_some($figure_label))?), )+
                    Metric::Percentile(..) => None,
                };
                custom_label.map_or_else(|| self.label(), String::from)
            }

            /// Returns the subject of each entry in [`Metric::rows`].
            pub(super) fn subjects() -> Vec<Subject> {
                use {Subject::*, Topic::*};
                vec![$($subject),+]
            }

            /// Returns whether the metric may legitimately change under `edit`.
            pub fn is_moved_by(&self, edit: NeutralEdit) -> bool {
                match self {
                    $( Metric::$variant { .. } => [$($(NeutralEdit::$edit),+)?].contains(&edit), )+
                    Metric::Percentile(distribution, _) => distribution.p99().is_moved_by(edit),
                }
            }

            /// Returns the path pattern and the values of its placeholders.
            pub(super) fn fill(&self) -> (&'static str, Vec<String>) {
                match self {
                    $( Metric::$variant $(($($part),+))? => ($pattern, vec![$($($part.text()),+)?]), )+
                    Metric::Percentile(distribution, q) => ("{}.p{}", vec![distribution.path(), q.to_string()]),
                }
            }

            /// Returns all metrics in result files, in column order. Excludes coverage points, whose names the
            /// simulation runner supplies.
            pub fn all() -> Vec<Metric> {
                let mut all = Vec::new();
                $( metrics!(@all all, $variant $(($($part: $ty),+))?); )+
                all
            }

            /// Returns the path pattern, unit and description of each row in the metric reference.
            pub fn rows() -> Vec<(String, Unit, &'static str)> {
                const ROWS: &[(&str, &[&str], Unit, &str)] =
                    &[$( ($pattern, &[$($(<$ty as PathPart>::PLACE),+)?], Unit::$unit, concat!($($doc),+)) ),+];
                ROWS.iter().map(|&(pattern, placeholders, unit, doc)| (fill_pattern(pattern, placeholders), unit, doc.trim_start())).collect()
            }
        }
    };
    (@or_none) => { None };
    (@or_none $option:expr) => { $option };
    (@judged Recorder) => { false };
    (@judged Judge) => { true };
    (@parse $parts:ident, $variant:ident) => { { let _ = $parts; Some(Metric::$variant) } };
    (@parse $parts:ident, $variant:ident($($part:ident: $ty:ty),+)) => { {
        let mut parts = $parts.into_iter();
        (|| Some(Metric::$variant($(<$ty as PathPart>::parse(parts.next()?)?),+)))()
    } };
    (@all $all:ident, $variant:ident) => { $all.push(Metric::$variant) };
    (@all $all:ident, $variant:ident($a:ident: $first:ty)) => {
        $all.extend(<$first as PathPart>::in_files().into_iter().map(Metric::$variant))
    };
    (@all $all:ident, $variant:ident($a:ident: $first:ty, $b:ident: $second:ty)) => {
        for $a in <$first as PathPart>::in_files() {
            $all.extend(<$second as PathPart>::in_files().into_iter().map(|$b| Metric::$variant($a.clone(), $b)));
        }
    };
}

// Must follow the definition of `metrics!`.
mod table;

pub use table::Metric;

pub(crate) const HISTORY_TRUNCATED_REASON: &str = "a read missed writes older than the run's record of recent writes";

/// Substitutes `parts` for the `{}` placeholders in `pattern`.
fn fill_pattern(pattern: &str, parts: &[impl AsRef<str>]) -> String {
    let mut text = String::with_capacity(pattern.len() + 16 * parts.len());
    let mut rest = pattern;
    for part in parts {
        let Some(start) = rest.bytes().position(|byte| byte == b'{') else { break };
        text += &rest[..start];
        text += part.as_ref();
        rest = &rest[start + "{}".len()..];
    }
    text + rest
}

impl Metric {
    /// Returns whether higher values are better: true for success rates, false for latencies and costs.
    pub fn is_more_better(&self) -> bool {
        // A read that returns one version has no siblings.
        matches!(self, Metric::SiblingsShare(versions) if versions.0 == 1)
            || matches!(self.preference(), Preference::LowerIsWorse | Preference::MoreIsBetter)
    }

    /// Returns the column name in result files: the path plus a unit suffix.
    pub fn column(&self) -> String {
        let path = self.to_string();
        let suffix = self.unit().suffix();
        // Paths like `movement.bytes` already end in their unit.
        if self.unit() == Unit::Bytes && path.ends_with("bytes") || self.is_user_defined() {
            return path;
        }
        format!("{path}{suffix}")
    }

    /// Parses a metric path or column name.
    pub fn from_column(name: &str) -> Option<Metric> {
        let parse_with_unit =
            |unit: Unit| Metric::from_path(name.strip_suffix(unit.suffix())?).filter(|metric| metric.unit() == unit);
        Metric::from_path(name)
            .or_else(|| [Unit::Ms, Unit::Bytes, Unit::PerSecond].into_iter().find_map(parse_with_unit))
    }

    /// Returns whether values are integers: counts and sizes, but not their means or quantiles.
    pub fn is_whole(&self) -> bool {
        let is_mean = matches!(self.kind(), Kind::Share | Kind::Distribution | Kind::Level(GaugeStat::Mean));
        matches!(self.unit(), Unit::Count | Unit::Bytes) && !is_mean
    }

    /// Returns whether a user's function computes the metric. Only such a metric can be negative.
    pub fn is_user_defined(&self) -> bool {
        matches!(self, Metric::User(_))
    }

    /// Returns whether the metric requires a specific node.
    pub fn needs_node(&self) -> bool {
        self.presence() == OutputCondition::ForNodes
    }

    /// Returns whether the metric covers the whole run by default.
    pub fn is_of_the_whole_run(&self) -> bool {
        matches!(self.period(), TimeScope::WholeRun | TimeScope::WindowsOnRequest)
    }

    /// Returns why the value may be only a lower bound, other than the run ending.
    pub fn cause_of_lower_bound(&self) -> Option<&'static str> {
        match self.row() {
            Metric::StaleAge(_) | Metric::StaleVersions(_) => Some(HISTORY_TRUNCATED_REASON),
            Metric::Visibility(_) => Some("too few reads started late enough to see a write become visible"),
            Metric::LinearizableViolations => {
                Some("the linearizability check exceeded `measure.check_budget` for at least one key")
            }
            _ => None,
        }
    }

    /// Returns the minimum sample count: enough for ten beyond a quantile, ten reads for `fresh_at`, otherwise one.
    pub fn samples_needed(&self) -> u64 {
        let min_samples = if matches!(self, Metric::FreshAt(_)) { MIN_READS } else { 1 };
        self.quantile().filter(|q| *q < 1.0).map_or(min_samples, |q| (10.0 / q.min(1.0 - q) + 0.5) as u64)
    }
}

/// A metric is serialised as its path.
impl Serialize for Metric {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for Metric {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Metric, D::Error> {
        Metric::from_path(&String::deserialize(deserializer)?).ok_or_else(|| de::Error::custom("unknown metric"))
    }
}

/// Formats the canonical path.
impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (pattern, parts) = self.fill();
        f.write_str(&fill_pattern(pattern, &parts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;

    #[test]
    fn all_metrics_are_sorted() {
        assert!(Metric::all().is_sorted(), "column lookup uses binary search");
    }

    #[test]
    fn path_parses_to_metric_with_unit_and_column() {
        let metric = Metric::from_path("get.latency.p999").expect("it is in the table");
        assert_eq!(metric, Metric::Latency(MetricOp::Get, Stat::P999));
        assert_eq!((metric.unit(), metric.column().as_str()), (Unit::Ms, "get.latency.p999_ms"));
        assert_eq!(metric.samples_needed(), 10_000);
        assert_eq!(Metric::from_path("get.rate").expect("a metric").column(), "get.rate_per_s");
    }

    #[test]
    fn paths_round_trip_and_columns_are_unique() {
        let all = Metric::all();
        for metric in &all {
            assert_eq!(Metric::from_path(&metric.to_string()).as_ref(), Some(metric), "{metric}");
        }
        let mut columns: Vec<String> = all.iter().map(Metric::column).collect();
        columns.sort();
        columns.dedup();
        assert_eq!(columns.len(), all.len(), "no two metrics share a column");
    }

    #[test]
    fn placeholders_accept_arbitrary_values() {
        assert_eq!(Metric::from_path("fresh_at(52.15ms)").map(|m| m.to_string()).as_deref(), Some("fresh_at(52.15ms)"));
        assert_eq!(Metric::from_path("fresh_at(0ms)").map(|m| m.to_string()).as_deref(), Some("fresh_at(0s)"));
        let expected = Metric::WithinVersionsAt(Versions(3), After(Span::from_ms(10)));
        assert_eq!(Metric::from_path("within_versions(3@10ms)"), Some(expected));
        assert_eq!(Metric::from_path("siblings.share(7)"), Some(Metric::SiblingsShare(Versions(7))));
    }
}
