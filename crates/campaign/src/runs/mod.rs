//! Simulates a single run, evaluates the requested checks, and summarizes the result.

pub(crate) mod abort;
pub(crate) mod backlog;
pub(crate) mod bound_metrics;
pub(crate) mod facts;
pub(crate) mod late_writes;
pub(crate) mod names;
pub(crate) mod notices;
pub(crate) mod opportunity;
pub(crate) mod region_timeline;
pub(crate) mod result;
pub(crate) mod sampling_error;
pub(crate) mod series;
pub(crate) mod simulate;
pub(crate) mod status;
pub(crate) mod summaries;
pub mod unfinished;
pub(crate) mod user_metrics;

pub use abort::Abort;
pub use backlog::Backlog;
pub use facts::{Fact, FactValue, RunFacts, RunRef, RunsWithFacts};
pub use late_writes::LateWrite;
pub use names::{is_unnamed, region_group_id, scope};
pub use notices::ineffective_faults;
pub use notices::kind::{NoticeKinds, busy_resource, dedup_key, saturated_windows};
pub use notices::load::format_windows;
pub use notices::recovery::ended_during_recovery;
pub use opportunity::{LimitOpportunity, Need};
pub use region_timeline::RegionTimeline;
pub use result::{Checks, RunResult, RunSummary};
pub use sampling_error::imprecise_quantities;
pub use series::{FaultSpan, RunSeries};
pub use simulate::{EVENTS_PER_POLL, simulate, simulate_observed, simulate_prefix, simulate_while};
pub use status::Status;
pub use summaries::RunSummaries;
pub use unfinished::{UnfinishedTime, unfinished_times};
pub use user_metrics::{Better, UserMetricDeclaration, UserMetrics, UserReading, user_query};
