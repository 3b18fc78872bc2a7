//! The names of the built-in figures.

use dynamo_sim_core::measure::{MetricOp, OpClass};

macro_rules! built_in_figures {
    ($($variant:ident = $name:literal,)+) => {
        /// A figure that `plot --figure` and `show` select by name.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[allow(missing_docs, reason = "each variant is the figure of that name")]
        pub enum BuiltIn {
            $($variant,)+
        }

        impl BuiltIn {
            /// All figures, in reading order.
            pub const ALL: &[BuiltIn] = &[$(BuiltIn::$variant,)+];

            /// Returns the name, which is also the stem of the figure's files.
            pub const fn name(self) -> &'static str {
                match self {
                    $(BuiltIn::$variant => $name,)+
                }
            }
        }
    };
}

built_in_figures! {
    Drills = "drills",
    Overview = "overview",
    ThroughputLatency = "throughput-latency",
    FaultTradeOff = "fault-trade-off",
    FaultQuorums = "fault-quorums",
    Scorecard = "scorecard",
    FaultAvailability = "fault-availability",
    TradeOff = "trade-off",
    Quorums = "quorums",
    Timeline = "timeline",
    Latency = "latency",
    Visibility = "visibility",
    Load = "load",
    TradeOffGet = "trade-off-get",
    TradeOffPut = "trade-off-put",
    LostWrites = "lost-writes",
    StaleReads = "stale-reads",
    Failures = "failures",
    Availability = "availability",
    LatencyGet = "latency-get",
    LatencyPut = "latency-put",
    LatencyUpdate = "latency-update",
    LatencyMultiGet = "latency-multi-get",
    Convergence = "convergence",
    Balance = "balance",
}

impl BuiltIn {
    /// The figures that can be restricted to a `window`.
    pub const WINDOWED: [BuiltIn; 8] = {
        use BuiltIn::*;
        [Scorecard, TradeOff, Quorums, TradeOffGet, TradeOffPut, StaleReads, Failures, Availability]
    };

    /// Returns the names of all figures.
    pub fn names() -> impl Iterator<Item = &'static str> + Clone {
        BuiltIn::ALL.iter().map(|figure| figure.name())
    }

    /// Returns the figure with this name.
    pub fn from_name(name: &str) -> Option<BuiltIn> {
        BuiltIn::ALL.iter().copied().find(|figure| figure.name() == name)
    }

    /// Returns the operations of a figure such as `latency-get`.
    pub fn latency_class(self) -> Option<OpClass> {
        match self {
            BuiltIn::LatencyGet => Some(MetricOp::Get.into()),
            BuiltIn::LatencyPut => Some(MetricOp::Put.into()),
            BuiltIn::LatencyUpdate => Some(MetricOp::Update.into()),
            BuiltIn::LatencyMultiGet => Some(OpClass::MultiGet),
            _ => None,
        }
    }

    /// Returns whether `name` is a built-in figure that cannot be restricted to a window.
    pub fn refuses_window(name: &str) -> bool {
        BuiltIn::from_name(name).is_some_and(|figure| !BuiltIn::WINDOWED.contains(&figure))
    }
}
