//! The public API, re-exported from the crate root. The command line and the Python and WebAssembly bindings use only
//! this layer.

mod check;
mod check_causes;
mod check_plan;
mod check_runs;
mod choose;
mod compare;
#[cfg(feature = "cli")]
mod cost;
mod derived_files;
mod derived_source;
mod drills;
#[cfg(feature = "cli")]
mod dry_run;
mod edits;
mod error;
mod examples;
mod figure_choice;
#[cfg(not(target_family = "wasm"))]
mod figure_files;
mod figures;
mod fit;
mod history;
mod host;
mod import;
mod input;
mod inputs;
#[cfg(feature = "cli")]
mod narrowing;
mod nines;
mod numbers;
pub mod parse;
mod plan;
mod playback;
#[cfg(not(target_family = "wasm"))]
mod plot;
mod predict;
mod program;
mod references;
mod regression_rings;
mod regression_tests;
mod replay;
#[cfg(feature = "cli")]
mod reproduction;
#[cfg(feature = "cli")]
mod result_set;
mod results;
mod run;
mod scenario;
mod selection;
mod setting;
mod shrink;
#[cfg(feature = "cli")]
mod sla;
mod spot_check;
mod stored_choice;
mod stored_scenario;
mod stored_source;
mod stories;
mod story_files;
#[cfg(feature = "cli")]
mod suggestions;
mod summary;
mod sweep;
mod tail;
mod test_commands;
mod trace;
mod writer;

pub use crate::campaign::Status;
pub use crate::campaign::advice::answer::{Answer, Bound, BoundFit, Fit, SettingFit};
pub use crate::campaign::advice::frontier::{DominatedSetting, Frontier, TradeOff};
pub use crate::campaign::advice::load_limit::LoadLimit;
pub use crate::campaign::advice::precision::{LatencyEstimate, Precision, SettingPrecision};
pub use crate::campaign::check::{CheckHarm, CheckHarmKind};
pub use crate::campaign::fit::Warning as FitWarning;
pub use crate::campaign::fit::{
    ComparedMean, ComparedQuantile, ComparedSeries, FittedDelay, Forecast as FitForecast, WarningKind as FitWarningKind,
};
pub use crate::campaign::harms::HarmKind;
pub use crate::campaign::harms::guarantees::PropertyGuarantee;
pub use crate::campaign::harms::total::Harm;
pub use crate::check::Property;
pub use crate::check::expectation::Query;
pub use crate::check::query::QueryError;
pub use crate::history::Format as HistoryFormat;
pub use crate::import::{Finding, ImportOptions};
pub use crate::kernel::ids::NodeId;
#[cfg(feature = "cli")]
pub(crate) use crate::measure::humanize::{duration_ms, pluralize};
pub use crate::protocol::plugin::fail_policy;
pub use crate::protocol::policy::{
    ConsistencyLevel, Evidence, FailureDetector, Levels, Load, Merge, PolicyContext, Replica, ReplicaSelection,
    Request, RequestKind, RequestResult, Response, Sibling,
};
pub use crate::results::cases::{CaseAssumptions, CaseRow, CaseTable, StaleReads};
pub use crate::results::compare::{Change, ChangeVerdict, Changes};
pub use crate::results::files::OutputError;
#[cfg(feature = "cli")]
pub(crate) use crate::results::files::replace as replace_file;
#[cfg(feature = "cli")]
pub(crate) use crate::results::folders::{
    finder::has_results_nearby,
    names::numbered_names,
    pairing::{PairStatus, Pairing},
    place::{FolderKind, FolderRequest},
    renewed::SuiteFolder,
};
pub use crate::results::merge::Coverage;
pub use crate::results::numbers::series::SeriesPoint;
pub use crate::results::summary::tail::{ComponentTime, LatencyBand, LatencyBreakdown, LatencyComponent};
pub use crate::scenario::numbers::Seeds;
pub use crate::scenario::policies::{Parameters, Policies};
pub use crate::scenario::source::Source;
pub use crate::trace::Kind as EventKind;
#[cfg(feature = "cli")]
pub(crate) use crate::view::ci::{
    junit_error_report, markdown_error_report,
    scenarios::{ScenarioMessage, ScenarioReport, SuiteReport},
};
pub use check::{Check, CheckOptions, FailingRun};
pub use check_plan::CheckPlan;
pub use compare::CompareOptions;
pub use drills::Drills;
#[cfg(feature = "cli")]
pub use dry_run::DryRun;
pub use edits::FigureEdits;
pub use error::{Error, Problem};
pub use examples::Listing;
pub use figures::{Figure, FigureChoice, FigureScope, Layout};
pub use fit::{Calibration, CalibrationFiles, FitOptions, Measurements};
pub use history::{History, HistoryCheck, HistoryOptions};
pub use host::{Host, Progress, Threads};
pub use import::Import;
pub use input::InputFile;
#[cfg(feature = "cli")]
pub(crate) use inputs::{check_not_scenario, check_overwrite, is_same_path};
pub use nines::{Bias, Cause, Nines, NinesSetting, Risk};
pub use numbers::RunValue;
pub use plan::{Destination, Existing, Plan};
pub use playback::{Playback, PlaybackOptions};
#[cfg(not(target_family = "wasm"))]
pub use plot::{ImageFormat, PlotOptions, Plots, plot_all};
pub use predict::{Comparison, PredictOptions, PredictedSetting, Prediction};
#[cfg(feature = "cli")]
pub(crate) use program::suggest_field_path;
pub use program::{
    BUILD, coverage_points, field_paths, figure_names, metric_paths, metrics_by_topic, program, results_schema, schema,
    write_file,
};
#[cfg(debug_assertions)]
pub use program::{SeededBug, plant_bug, seeded_bugs};
pub use replay::Replay;
#[cfg(feature = "cli")]
pub(crate) use result_set::ResultSet;
pub use results::{Expectation, Results};
pub use run::Run;
pub use scenario::Scenario;
pub use setting::Setting;
pub use shrink::{Counterexample, CounterexampleFiles, ScenarioSize, ShrinkOptions};
pub use spot_check::SpotCheck;
pub use stored_choice::ChooseOptions;
pub use stories::{ExhaustiveCheck, ExhaustiveOptions, StoryFinding};
pub use sweep::{Shard, ShardResult, Sweep};
pub use trace::{Finds, Trace, TraceFormat};
pub use writer::{Job, SweepWriter, Worker};
