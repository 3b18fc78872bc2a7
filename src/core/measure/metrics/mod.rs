//! The closed vocabulary of metrics: one table of paths, with labels and units, in the order of results.
//!
//! Expectations, `summary.json`, CSV columns and plots use these paths. How a metric is measured is not known here.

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

use std::fmt;

use attributes::{Breakdown, Preference, TimeScope};
pub(super) use attributes::{Feature, OutputCondition, Scaling};
pub use attributes::{Kind, LevelStat, NeutralEdit};
use catalogue::Subject;
pub use catalogue::{Section, catalogue};
pub use direction::Direction;
pub use distribution::{Distribution, Quantile};
use family::FamilyRank;
pub use family::MetricFamily;
pub use op_class::OpClass;
pub use path_parts::LossCause;
pub use path_parts::{
    After, AntiEntropyCount, FailureReason, HintCount, LevelName, LevelSide, LoadKind, MessageClass, MetricOp,
    RiskKind, SessionGuarantee, Stat, Versions, VisibilityQuantile,
};
pub use sampling::{ErrorGroup, SamplingError};
pub use topic::Topic;
pub use totals::{AntiEntropyTotal, HintTotal};
pub use unit::Unit;

use crate::protocol::coverage::CoveragePoint;
use path_parts::{PathPart, match_pattern, part_label};

/// What a metric can be narrowed to, besides a window and the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Narrowing {
    /// A group of clients.
    Client,
    /// Some nodes.
    Node,
    /// A fault.
    Step,
    /// Nothing: it covers the whole run.
    Run,
}

macro_rules! metrics {
    ($( $(#[doc = $doc:literal])+ $variant:ident $(($($part:ident: $ty:ty),+))? = $pattern:literal as $label:literal,
        $kind:expr, $unit:ident, $period:expr, $breakdown:ident, $preference:ident, $scaling:expr, $presence:expr,
        $source:ident, $subject:expr, $error:expr $(, given $events:expr)? $(, compared as $rank:expr)?
        $(, drawn if $is_drawn_so:expr => $figure_label:literal)? $(, moved by $($edit:ident)|+)?; )+) => {
        /// A metric: a path of the vocabulary.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Metric {
            $( $(#[doc = $doc])+ $variant $(($($ty),+))?, )+
            /// Any other percentile, such as `get.latency.p95`. It has the row of its distribution.
            Percentile(Distribution, Quantile),
        }

        #[allow(unused_variables, reason = "few columns depend on the parts of a path")]
        impl Metric {
            /// The metric of a path; `None` if the vocabulary has none.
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

            /// What it is called within a sentence, without its unit.
            pub fn label(&self) -> String {
                if let Metric::AntiEntropyTotal(what) = self {
                    return format!("total {}", what.count().label());
                }
                match self {
                    Metric::Percentile(of, q) => of.p99().label().replace("P99", &format!("P{q}")),
                    $( Metric::$variant $(($($part),+))? => {
                        String::from($label)$($(.replace(concat!("{", stringify!($part), "}"), &part_label(&$part.text())))+)?
                    } )+
                }
            }

            /// The unit.
            pub fn unit(&self) -> Unit {
                match self {
                    $( Metric::$variant { .. } => Unit::$unit, )+
                    Metric::Percentile(of, _) => of.p99().unit(),
                }
            }

            /// How its values combine over time and over seeds.
            pub fn kind(&self) -> Kind {
                use {Kind::*, LevelStat::*};
                match self {
                    $( Metric::$variant $(($($part),+))? => $kind, )+
                    Metric::Percentile(of, _) => of.p99().kind(),
                }
            }

            pub(super) fn period(&self) -> TimeScope {
                use TimeScope::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $period, )+
                    Metric::Percentile(of, _) => of.p99().period(),
                }
            }

            pub(super) fn breakdown(&self) -> Breakdown {
                match self {
                    $( Metric::$variant { .. } => Breakdown::$breakdown, )+
                    Metric::Percentile(of, _) => of.p99().breakdown(),
                }
            }

            pub(super) fn preference(&self) -> Preference {
                match self {
                    $( Metric::$variant { .. } => Preference::$preference, )+
                    Metric::Percentile(of, _) => of.p99().preference(),
                }
            }

            pub(in crate::measure) fn scaling(&self) -> Scaling {
                use Scaling::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $scaling, )+
                    Metric::Percentile(of, _) => of.p99().scaling(),
                }
            }

            pub(in crate::measure) fn presence(&self) -> OutputCondition {
                use {Feature::*, OutputCondition::*};
                match self {
                    $( Metric::$variant $(($($part),+))? => $presence, )+
                    Metric::Percentile(of, _) => of.p99().presence(),
                }
            }

            /// Whether only the judge computes it, from the whole history or all replicas.
            pub fn needs_judge(&self) -> bool {
                match self {
                    $( Metric::$variant { .. } => metrics!(@judged $source), )+
                    Metric::Percentile(of, _) => of.p99().needs_judge(),
                }
            }

            /// How far off it may be in a sampled run.
            #[doc(hidden)]
            pub fn sampling_error(&self) -> SamplingError {
                use SamplingError::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => $error, )+
                    Metric::Percentile(of, _) => of.p99().sampling_error(),
                }
            }

            /// For a metric that describes events, and so has no value without any: the number that is then zero.
            #[doc(hidden)]
            pub fn events(&self) -> Option<Metric> {
                match self {
                    $( Metric::$variant { .. } => metrics!(@or_none $(Some($events))?), )+
                    Metric::Percentile(of, _) => of.p99().events(),
                }
            }

            pub(super) fn rank(&self) -> Option<FamilyRank> {
                use MetricFamily::*;
                match self {
                    $( Metric::$variant $(($($part),+))? => metrics!(@or_none $($rank)?), )+
                    Metric::Percentile(..) => None,
                }
            }

            /// Its label in figures, which stand without the table that would explain it.
            #[doc(hidden)]
            pub fn figure_label(&self) -> String {
                let special: Option<&str> = match self {
                    $( Metric::$variant $(($($part),+))? => metrics!(@or_none $($is_drawn_so.then_some($figure_label))?), )+
                    Metric::Percentile(..) => None,
                };
                special.map_or_else(|| self.label(), String::from)
            }

            /// The subject of each of the [`Metric::rows`].
            pub(super) fn subjects() -> Vec<Subject> {
                use {Subject::*, Topic::*};
                vec![$($subject),+]
            }

            /// Whether it rightly changes with an edit of the scenario that no client or member notices.
            #[doc(hidden)]
            pub fn is_moved_by(&self, edit: NeutralEdit) -> bool {
                match self {
                    $( Metric::$variant { .. } => [$($(NeutralEdit::$edit),+)?].contains(&edit), )+
                    Metric::Percentile(of, _) => of.p99().is_moved_by(edit),
                }
            }

            /// The pattern of its path, and the parts that fill it.
            pub(super) fn fill(&self) -> (&'static str, Vec<String>) {
                match self {
                    $( Metric::$variant $(($($part),+))? => ($pattern, vec![$($($part.text()),+)?]), )+
                    Metric::Percentile(of, q) => ("{}.p{}", vec![of.path(), q.to_string()]),
                }
            }

            /// All metrics that files hold, in the order of their columns. Coverage points are not among them: the code
            /// that runs the simulation knows their names.
            pub fn all() -> Vec<Metric> {
                let mut all = Vec::new();
                $( metrics!(@all all, $variant $(($($part: $ty),+))?); )+
                all
            }

            /// The rows of the vocabulary as the reference writes them, with unit and meaning.
            pub fn rows() -> Vec<(String, Unit, &'static str)> {
                const ROWS: &[(&str, &[&str], Unit, &str)] =
                    &[$( ($pattern, &[$($(<$ty as PathPart>::PLACE),+)?], Unit::$unit, concat!($($doc),+)) ),+];
                ROWS.iter().map(|&(pattern, places, unit, doc)| (filled(pattern, places), unit, doc.trim_start())).collect()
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

// After the macro, which it uses.
mod table;

pub use table::Metric;

pub(crate) const HISTORY_TRUNCATED_REASON: &str = "a read missed more writes than the judge remembers";

/// A pattern with these parts in the place of each `{}`.
fn filled(pattern: &str, parts: &[impl AsRef<str>]) -> String {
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
    /// Whether a greater value is the better one, as for a success rate. For latencies and costs the smaller one is.
    pub fn is_more_better(&self) -> bool {
        // A read with one version is one without siblings.
        matches!(self, Metric::SiblingsShare(versions) if versions.0 == 1)
            || matches!(self.preference(), Preference::LowerIsWorse | Preference::MoreIsBetter)
    }

    /// The name of its column in files: the path and its unit.
    pub fn column(&self) -> String {
        let path = self.to_string();
        let suffix = self.unit().suffix();
        // `movement.bytes` says its unit itself.
        if self.unit() == Unit::Bytes && path.ends_with("bytes") {
            return path;
        }
        format!("{path}{suffix}")
    }

    /// The metric with this path, or with this name of a column.
    pub fn from_column(name: &str) -> Option<Metric> {
        let with =
            |unit: Unit| Metric::from_path(name.strip_suffix(unit.suffix())?).filter(|metric| metric.unit() == unit);
        Metric::from_path(name).or_else(|| [Unit::Ms, Unit::Bytes, Unit::PerSecond].into_iter().find_map(with))
    }

    /// Whether its values are whole numbers: what is counted, but no mean and no quantile of counts.
    pub fn is_whole(&self) -> bool {
        let is_mean = matches!(self.kind(), Kind::Share | Kind::Distribution | Kind::Level(LevelStat::Mean));
        matches!(self.unit(), Unit::Count | Unit::Bytes) && !is_mean
    }

    /// Whether it has a value only for one node.
    pub fn needs_node(&self) -> bool {
        self.presence() == OutputCondition::ForNodes
    }

    /// Whether it covers the whole run, unless a run is asked for it in a window.
    pub fn is_of_the_whole_run(&self) -> bool {
        matches!(self.period(), TimeScope::WholeRun | TimeScope::WindowsOnRequest)
    }

    /// Why it may be known only as a lower bound, unless the cause is the end of the run.
    #[doc(hidden)]
    pub fn cause_of_lower_bound(&self) -> Option<&'static str> {
        match self.row() {
            Metric::StaleAge(_) | Metric::StaleVersions(_) => Some(HISTORY_TRUNCATED_REASON),
            Metric::Visibility(_) => Some("too few reads came late enough to show more"),
            _ => None,
        }
    }

    /// How many samples it needs: a quantile q needs ten beyond it, `fresh_at` ten reads, everything else one.
    pub fn samples_needed(&self) -> u64 {
        let least = if matches!(self, Metric::FreshAt(_)) { 10 } else { 1 };
        self.quantile().filter(|q| *q < 1.0).map_or(least, |q| (10.0 / q.min(1.0 - q) + 0.5) as u64)
    }
}

/// The canonical spelling of the path.
impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (pattern, parts) = self.fill();
        f.write_str(&filled(pattern, &parts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;

    #[test]
    fn the_vocabulary_is_sorted() {
        assert!(Metric::all().is_sorted(), "columns are searched by halves");
    }

    #[test]
    fn a_path_is_a_value_with_unit_and_column() {
        let metric = Metric::from_path("get.latency.p999").expect("it is in the table");
        assert_eq!(metric, Metric::Latency(MetricOp::Get, Stat::P999));
        assert_eq!((metric.unit(), metric.column().as_str()), (Unit::Ms, "get.latency.p999_ms"));
        assert_eq!(metric.samples_needed(), 10_000);
        assert_eq!(Metric::from_path("get.rate").expect("a metric").column(), "get.rate_per_s");
    }

    #[test]
    fn every_metric_of_the_files_reads_back_as_itself() {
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
    fn free_parts_may_be_anything_of_their_kind() {
        assert_eq!(Metric::from_path("fresh_at(52.15ms)").map(|m| m.to_string()).as_deref(), Some("fresh_at(52.15ms)"));
        assert_eq!(Metric::from_path("fresh_at(0ms)").map(|m| m.to_string()).as_deref(), Some("fresh_at(0s)"));
        let at = Metric::WithinVersionsAt(Versions(3), After(Span::from_ms(10)));
        assert_eq!(Metric::from_path("within_versions(3@10ms)"), Some(at));
        assert_eq!(Metric::from_path("siblings.share(7)"), Some(Metric::SiblingsShare(Versions(7))));
    }
}
