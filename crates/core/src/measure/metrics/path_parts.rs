//! The parameters of metric paths, such as the operation, statistic or delay, with their parsing and formatting.

use serde::{Deserialize, Serialize};

use super::{Metric, OpClass};
use crate::kernel::time::Span;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::policy::ConsistencyLevel;

/// A parameter of a metric path.
pub(super) trait PathPart: Sized {
    /// The placeholder shown in the metric reference.
    const PLACE: &'static str;
    fn parse(text: &str) -> Option<Self>;
    fn text(&self) -> String;
    /// Returns the values that appear in result files.
    fn in_files() -> Vec<Self>;
}

/// Defines an enum that implements [`PathPart`]. Variants under `apart` are not path parameters: each has its own
/// metric at the end of the table.
macro_rules! part {
    (
        $(#[$attribute:meta])+ pub enum $name:ident $place:literal { $( $variant:ident = $word:literal ),+ $(,)? }
        $(apart { $( $other:ident = $other_word:literal ),+ })?
    ) => {
        $(#[$attribute])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name { $( #[doc = $word] $variant, )+ $($( #[doc = $other_word] $other, )+)? }

        impl $name {
            /// The variants, in output order.
            pub const ALL: &'static [$name] = &[$($name::$variant,)+ $($($name::$other),+)?];

            /// Returns the name used in metric paths.
            pub const fn word(self) -> &'static str {
                match self { $( $name::$variant => $word, )+ $($( $name::$other => $other_word, )+)? }
            }
        }

        impl PathPart for $name {
            const PLACE: &'static str = $place;
            fn parse(text: &str) -> Option<Self> {
                match text { $( $word => Some($name::$variant), )+ _ => None }
            }
            fn text(&self) -> String {
                self.word().to_string()
            }
            fn in_files() -> Vec<Self> {
                vec![$($name::$variant),+]
            }
        }
    };
}

pub(super) use part;

part! {
    /// The operation type that a metric covers.
    pub enum MetricOp "<op>" { Get = "get", Put = "put", Update = "update", Delete = "delete", Ops = "ops" }
}
part! {
    /// A statistic of a distribution.
    pub enum Stat "<stat>" { Mean = "mean", P50 = "p50", P90 = "p90", P99 = "p99", P999 = "p999", P9999 = "p9999", Max = "max" }
}
part! {
    /// Why an operation failed.
    #[derive(Serialize, Deserialize)]
    pub enum FailureReason "<reason>" { Timeout = "timeout", TooFewReplicas = "too_few_replicas", NoCoordinator = "no_coordinator", Refused = "refused" }
}
part! {
    /// A quantile of the time until a write is visible.
    pub enum VisibilityQuantile "<q>" { P90 = "p90", P99 = "p99", P999 = "p999" }
}
part! {
    /// A session guarantee.
    pub enum SessionGuarantee "<g>" { ReadYourWrites = "read_your_writes", MonotonicReads = "monotonic_reads", MonotonicWrites = "monotonic_writes", WritesFollowReads = "writes_follow_reads" }
}
part! {
    /// Why an acknowledged write is lost.
    #[derive(Serialize, Deserialize)]
    pub enum LossCause "<cause>" {
        LastWriteWins = "last_write_wins", ClockCollision = "clock_collision", Truncation = "truncation", StandInCrash = "stand_in_crash",
        HintExpired = "hint_expired", DiskLoss = "disk_loss", Unflushed = "unflushed", Tombstone = "tombstone", Unexplained = "unexplained",
    }
    apart { Cleanup = "cleanup", NeverStored = "never_stored", Banned = "banned", Stranded = "stranded" }
}

impl LossCause {
    /// Returns the metric that counts writes lost to this cause.
    pub fn metric(self) -> Metric {
        match self {
            LossCause::Cleanup => Metric::LostByCleanup,
            LossCause::NeverStored => Metric::LostNeverStored,
            LossCause::Banned => Metric::LostByBan,
            LossCause::Stranded => Metric::LostStranded,
            cause => Metric::Lost(cause),
        }
    }
}

part! {
    /// The quantity that a load-balance metric compares.
    pub enum LoadKind "<load>" {
        Load = "load", LoadPerCapacity = "load_per_capacity", Coordinator = "coordinator", Stored = "stored", Ring = "ring", Primary = "primary",
    }
}
part! {
    /// A hinted handoff counter.
    pub enum HintCount "<what>" {
        Created = "created", Delivered = "delivered", Expired = "expired", Dropped = "dropped", Lost = "lost", Duplicated = "duplicated", Pending = "pending",
    }
}
part! {
    /// An anti-entropy counter.
    pub enum AntiEntropyCount "<what>" { Rounds = "rounds", Hashes = "hashes", Keys = "keys", TreesRebuilt = "trees_rebuilt" }
}
part! {
    /// A class of network messages.
    pub enum MessageClass "<class>" {
        Foreground = "foreground", Hint = "hint", ReadRepair = "read_repair", AntiEntropy = "anti_entropy", Gossip = "gossip", Transfer = "transfer", All = "all",
    }
}
part! {
    /// The side of a consistency level: read or write.
    pub enum LevelSide "<side>" { R = "r", W = "w" }
}
part! {
    /// A consistency level chosen by a policy.
    pub enum LevelName "<level>" {
        One = "1", Two = "2", Three = "3", Four = "4", Five = "5", Six = "6", Seven = "7", Eight = "8", Nine = "9",
        Quorum = "quorum", All = "all", LocalOne = "local_one", LocalQuorum = "local_quorum", EachQuorum = "each_quorum", Any = "any",
        Other = "other",
    }
}

impl LevelName {
    pub(crate) fn from_level(level: ConsistencyLevel) -> LevelName {
        match level {
            ConsistencyLevel::Count(count @ 1..=9) => LevelName::ALL[count as usize - 1],
            ConsistencyLevel::Count(_) => LevelName::Other,
            ConsistencyLevel::Named("one") => LevelName::One,
            ConsistencyLevel::Named("two") => LevelName::Two,
            ConsistencyLevel::Named("three") => LevelName::Three,
            ConsistencyLevel::Named(name) => LevelName::parse(name).unwrap_or(LevelName::Other),
        }
    }
}

/// A risk computed by `nines`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RiskKind {
    /// The annual probability that any data loses its last replica.
    AnyLoss,
    /// The fraction of data lost per year.
    LostShare,
    /// The fraction of time without a read quorum.
    Reads,
    /// The fraction of time without a write quorum.
    Writes,
    /// Outages per year in which some range loses its read quorum.
    ReadOutages,
    /// Outages per year in which some range loses its write quorum.
    WriteOutages,
    /// The annual probability of losing an acknowledged write, including writes that reached only some owners.
    LostWrite,
}

impl RiskKind {
    /// All risks, in output order.
    pub const ALL: &'static [RiskKind] = &[
        Self::AnyLoss,
        Self::LostShare,
        Self::Reads,
        Self::Writes,
        Self::ReadOutages,
        Self::WriteOutages,
        Self::LostWrite,
    ];

    /// Returns the metric path.
    pub const fn word(self) -> &'static str {
        match self {
            Self::AnyLoss => "loss.chance",
            Self::LostShare => "loss.share",
            Self::Reads => "get.no_quorum",
            Self::Writes => "put.no_quorum",
            Self::ReadOutages => "get.outages",
            Self::WriteOutages => "put.outages",
            Self::LostWrite => "loss.write_chance",
        }
    }

    /// Returns whether the risk concerns data loss.
    pub const fn is_loss(self) -> bool {
        matches!(self, RiskKind::AnyLoss | RiskKind::LostShare | RiskKind::LostWrite)
    }

    /// Returns whether the risk is an annual count rather than a probability or fraction.
    pub const fn is_count(self) -> bool {
        matches!(self, RiskKind::ReadOutages | RiskKind::WriteOutages)
    }
}

impl PathPart for RiskKind {
    const PLACE: &'static str = "<risk>";
    fn parse(text: &str) -> Option<Self> {
        RiskKind::ALL.iter().copied().find(|risk| risk.word() == text)
    }
    fn text(&self) -> String {
        self.word().into()
    }
    fn in_files() -> Vec<Self> {
        Vec::new()
    }
}

/// The time since an acknowledgement: `T` in metric paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct After(pub Span);

impl PathPart for After {
    const PLACE: &'static str = "T";
    fn parse(text: &str) -> Option<Self> {
        parse_span(text).map(After)
    }
    fn text(&self) -> String {
        format_span_exact(self.0)
    }
    /// 0, 1, 2, 5 … 10 000 ms.
    fn in_files() -> Vec<Self> {
        [0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000].map(|ms| After(Span::from_ms(ms))).to_vec()
    }
}

/// The latency that operations should not exceed: `T` in `get.slower_than(T)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Deadline(pub Span);

impl PathPart for Deadline {
    const PLACE: &'static str = "T";
    fn parse(text: &str) -> Option<Self> {
        parse_span(text).map(Deadline)
    }
    fn text(&self) -> String {
        format_span_exact(self.0)
    }
    fn in_files() -> Vec<Self> {
        Vec::new()
    }
}

impl PathPart for OpClass {
    const PLACE: &'static str = "<op>";
    fn parse(text: &str) -> Option<Self> {
        OpClass::ALL.iter().copied().find(|class| class.as_str() == text)
    }
    fn text(&self) -> String {
        self.as_str().into()
    }
    fn in_files() -> Vec<Self> {
        OpClass::ALL.to_vec()
    }
}

/// Formats a span without rounding: in seconds if it is a whole number of them, otherwise in decimal milliseconds.
fn format_span_exact(span: Span) -> String {
    match span.0 {
        0 => "0s".into(),
        ns if ns % 1_000_000_000 == 0 => format!("{}s", ns / 1_000_000_000),
        ns => {
            let decimals = format!("{:06}", ns % 1_000_000);
            let decimals = decimals.trim_end_matches('0');
            let point = if decimals.is_empty() { "" } else { "." };
            format!("{}{point}{decimals}ms", ns / 1_000_000)
        }
    }
}

/// Parses a decimal number with a unit. The result must be a whole number of nanoseconds.
fn parse_span(text: &str) -> Option<Span> {
    const UNITS: [(&str, u128); 7] = [
        ("ns", 1),
        ("us", 1_000),
        ("ms", 1_000_000),
        ("min", 60_000_000_000),
        ("s", 1_000_000_000),
        ("h", 3_600_000_000_000),
        ("d", 86_400_000_000_000),
    ];
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.')?;
    let unit = UNITS.iter().find(|(name, _)| *name == &text[end..])?.1;
    let (whole, decimals) = text[..end].split_once('.').unwrap_or((&text[..end], ""));
    if whole.is_empty() || whole.len() + decimals.len() > 19 || decimals.contains('.') {
        return None;
    }
    let digits: u128 = format!("{whole}{decimals}").parse().ok()?;
    let scale = 10u128.checked_pow(decimals.len() as u32)?;
    let ns = digits.checked_mul(unit)?;
    let ns = (ns % scale == 0).then_some(ns / scale)?;
    (ns <= u128::from(Span::MAX.0)).then_some(Span(ns as u64))
}

/// A number of versions: `K` in metric paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Versions(pub u32);

impl PathPart for Versions {
    const PLACE: &'static str = "K";
    fn parse(text: &str) -> Option<Self> {
        if text.bytes().all(|byte| byte.is_ascii_digit()) { text.parse().ok().map(Versions) } else { None }
    }
    fn text(&self) -> String {
        self.0.to_string()
    }
    fn in_files() -> Vec<Self> {
        (1..=4).map(Versions).collect()
    }
}

impl PathPart for CoveragePoint {
    const PLACE: &'static str = "<mark>";
    fn parse(text: &str) -> Option<Self> {
        CoveragePoint::from_name(text)
    }
    fn text(&self) -> String {
        self.name().into()
    }
    fn in_files() -> Vec<Self> {
        Vec::new()
    }
}

/// Matches `text` against `pattern`, and returns the substrings captured by each `{}`.
pub(super) fn match_pattern<'a>(pattern: &str, text: &'a str) -> Option<Vec<&'a str>> {
    // Fast rejection: a path is tried against hundreds of patterns, and nearly all differ in prefix or suffix.
    let prefix = pattern.bytes().take_while(|byte| *byte != b'{').zip(text.bytes());
    let suffix = pattern.bytes().rev().take_while(|byte| *byte != b'}').zip(text.bytes().rev());
    if prefix.chain(suffix).any(|(expected, found)| expected != found) {
        return None;
    }
    let mut literals = pattern.split("{}");
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut parts = Vec::new();
    let literals: Vec<&str> = literals.collect();
    for (index, literal) in literals.iter().enumerate() {
        let is_last = index + 1 == literals.len();
        let end = if is_last { rest.len().checked_sub(literal.len())? } else { rest.find(literal)? };
        if !rest.get(end..)?.starts_with(literal) {
            return None;
        }
        parts.push(&rest[..end]);
        rest = &rest[end + literal.len()..];
    }
    rest.is_empty().then_some(parts)
}

/// Formats a path parameter for a metric label.
pub(super) fn part_label(part: &str) -> String {
    let label = match part {
        "ops" => "operation",
        "multi_get" => "multi-get",
        "p50" => "median",
        "p90" => "P90",
        "p99" => "P99",
        "p999" => "P99.9",
        "p9999" => "P99.99",
        "max" => "maximum",
        "r" => "reads",
        "w" => "writes",
        "load" => "request",
        "load_per_capacity" => "capacity-weighted",
        "stored" => "storage",
        "read_your_writes" => "read-your-writes",
        "anti_entropy" => "anti-entropy",
        "stand_in_crash" => "stand-in crash",
        "loss.chance" => "any loss in a year",
        "loss.share" => "fraction lost in a year",
        "loss.write_chance" => "any lost write in a year",
        "get.no_quorum" => "gets without a quorum",
        "put.no_quorum" => "puts without a quorum",
        "get.outages" => "get outages per year",
        "put.outages" => "put outages per year",
        other => other,
    };
    label.replace('_', " ")
}
