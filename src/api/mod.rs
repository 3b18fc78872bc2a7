//! The public API, re-exported from the crate root. The command line and the Python and WebAssembly bindings use only
//! this layer.
//!
//! A command delegates to lower modules named after it, such as `search::check`, and to those listed here:
//!
//! - `run`: `campaign::runs`, `results::single_run`.
//! - `--out`, `--force`: `results::folders`, `api::files::overwrite_guard`.
//! - `--show`, `series`, `show`: `check::query`, `measure::series`, `scenario::show`, `campaign::aggregate::slice`,
//!   `results::lookup`, `view::figures::custom`.
//! - `--show tail`: `cluster::critical_path` finds where each operation waited, `measure::tail` sums the waits, and
//!   `results::summary::latency_breakdown` stores the sums.
//! - `sweep`, `merge`: `campaign::aggregate`, `statistics`, `advice::frontier`; `results::ongoing`, `journal`, `merge`,
//!   `sweep`.
//! - `choose`, `--precision`: in `campaign::advice`, `evidence` reads the runs, `bounds` and `sequential_test` evaluate
//!   them, and `sampling` plans the next round of seeds.
//! - `drill`: `scenario::generate::drills` generates a sweep, `campaign::runs::region_timeline` records its runs by
//!   region, and `results::cases` builds the table.
//! - The output of `run`, `sweep` and `choose`: `view::terminal`; `view::topics` summarises each mechanism.
//! - Warnings, guarantees, `compare`: `scenario::analysis::effects`.
//! - `check`: `scenario::generate::swarm` samples configurations, `search::check` aggregates the runs, and
//!   `view::check` displays them. `check::properties` and `check::assumptions` define properties and preconditions.
//! - `replay`: `api::results::stored_scenario` restores a stored scenario, and `api::results::reproduction` repeats all
//!   its runs.
//! - `check --exhaustive`, explanations: `search::exhaustive` searches, and `view::exhaustive` displays the result.
//!   `trace::explain` finds out why a write is missing.

mod check;
mod error;
mod figures;
mod files;
mod history;
mod host;
mod metadata;
mod modeling;
pub mod parse;
mod policies;
mod results;
mod run;
mod scenario;
mod shrink;
mod sweep;
#[cfg(feature = "cli")]
mod terminal_text;
mod user_metrics;

pub use check::distributed::CheckPlan;
pub use check::exhaustive::{ExhaustiveCheck, ExhaustiveOptions, StoryFinding};
pub use check::{Check, CheckOptions, FailingRun};
pub use dynamo_sim_campaign::Status;
pub use dynamo_sim_campaign::advice::{
    Answer, Bound, BoundFit, DominatedSetting, Fit, Frontier, LatencyEstimate, LoadLimit, Precision, SettingFit,
    SettingPrecision, TradeOff,
};
pub use dynamo_sim_campaign::harms::{CheckHarmKind, Harm, HarmKind, PropertyGuarantee};
pub use dynamo_sim_compare::{Change, ChangeVerdict};
pub use dynamo_sim_core::check::{Property, Query, QueryError};
pub use dynamo_sim_core::cluster::Component as LatencyComponent;
pub use dynamo_sim_core::kernel::NodeId;
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_core::measure::humanize::{duration_ms, pluralize};
pub use dynamo_sim_core::protocol::{
    ConsistencyLevel, Entry, Evidence, FailureDetector, Levels, Load, Member, Merge, Peer, PeerSelection,
    PlacementRequest, PolicyContext, Reconciliation, Replica, ReplicaPlacement, ReplicaSelection, Request, RequestKind,
    RequestResult, Response, Round, Sibling, Turn, fail_policy,
};
pub use dynamo_sim_import::{Finding, ImportOptions};
pub use dynamo_sim_results::files::OutputError;
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::files::{replace as replace_file, sorted_entries};
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::SuiteFolder;
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::has_results_nearby;
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::numbered_names;
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::{FolderKind, FolderRequest};
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::{PairStatus, Pairing};
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_results::folders::{Versions, mark_as_latest};
pub use dynamo_sim_results::lookup::SeriesPoint;
pub use dynamo_sim_results::summary::{ComponentTime, LatencyBand, LatencyBreakdown};
pub use dynamo_sim_results::{CaseAssumptions, CaseRow, CaseTable, Coverage, StaleReads};
pub use dynamo_sim_scenario::Parameters;
pub use dynamo_sim_scenario::show::LengthError;
pub use dynamo_sim_scenario::values::Seeds;
pub use dynamo_sim_search::check::CheckHarm;
pub use dynamo_sim_search::fit::{
    ComparedMean, ComparedQuantile, ComparedSeries, FittedDelay, Forecast as FitForecast, Warning as FitWarning,
    WarningKind as FitWarningKind,
};
pub use dynamo_sim_trace::{Kind as EventKind, OperationRow, Operations};
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_view::ci::{ScenarioMessage, ScenarioReport, SuiteReport};
#[cfg(feature = "cli")]
pub(crate) use dynamo_sim_view::ci::{junit_error_report, markdown_error_report};
pub use error::{Error, Problem};
pub use figures::edits::FigureEdits;
#[cfg(not(target_family = "wasm"))]
pub use figures::plot::{ImageFormat, PlotOptions, Plots, plot_all};
pub use figures::{Figure, FigureChoice, FigureScope, Layout};
pub use files::input_file::InputFile;
#[cfg(feature = "cli")]
pub(crate) use files::overwrite_guard::{check_overwrite, check_own_output, check_same_kind, is_same_path};
pub use history::{History, HistoryCheck, HistoryOptions};
pub use host::{Host, Progress, Threads};
#[cfg(feature = "cli")]
pub(crate) use metadata::suggest_override;
pub use metadata::{
    BUILD, coverage_points, field_paths, figure_names, metric_paths, metrics_by_topic, program, results_schema, schema,
    write_file,
};
#[cfg(all(debug_assertions, feature = "cli"))]
pub(crate) use metadata::{plant_bug, seeded_bugs};
pub use modeling::fit::{Calibration, CalibrationFiles, FitOptions, Measurements};
pub use modeling::import::Import;
pub use modeling::nines::{Bias, Cause, Nines, NinesSetting, Risk};
pub use modeling::predict::{Comparison, PredictOptions, PredictedSetting, Prediction};
pub use policies::Policies;
pub use results::changes::Changes;
pub use results::choose::ChooseOptions;
pub use results::compare::CompareOptions;
pub use results::queries::RunValue;
#[cfg(feature = "cli")]
pub(crate) use results::result_set::ResultSet;
pub use results::setting::Setting;
pub use results::{Expectation, Results};
pub use run::Run;
pub use run::playback::{Playback, PlaybackOptions};
pub use run::replay::Replay;
pub use run::trace::{Finds, Trace, TraceFormat};
pub use scenario::Scenario;
pub use scenario::examples::Listing;
pub use scenario::source::Source;
pub use shrink::{Counterexample, CounterexampleFiles, ScenarioSize, ShrinkOptions};
pub use sweep::drills::Drills;
#[cfg(feature = "cli")]
pub use sweep::dry_run::DryRun;
pub use sweep::plan::{Destination, Existing, Plan};
pub use sweep::spot_check::SpotCheck;
pub use sweep::writer::{Job, SweepWriter, Worker};
pub use sweep::{Shard, ShardResult, Sweep};
#[cfg(feature = "cli")]
pub(crate) use terminal_text::{escape_data, escape_styled, strip_styles};
pub use user_metrics::{UserMetric, UserValue};

pub use crate::history::Format as HistoryFormat;
