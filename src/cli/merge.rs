//! The `merge` command: combines the shards of a sweep into one set of results.

use std::path::PathBuf;

use super::options::ResultOptions;
use super::output::CliError;
use super::{CommonOptions, ResultFormat, sweep};
use crate::{Coverage, FolderKind};

#[derive(Debug, clap::Args)]
#[command(mut_arg("out", |arg| arg.help("Output directory; the default is results/NAME/sweep")))]
#[command(mut_arg("set", |arg| arg.help("Override a field, using the same overrides as the shards; may be repeated")))]
pub(super) struct MergeArguments {
    /// Scenario file of the sweep
    file: String,
    /// Directories of all the sweep's shards, in any order
    #[arg(required = true, value_name = "DIR")]
    shards: Vec<PathBuf>,
    #[command(flatten)]
    results: ResultOptions,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = ResultFormat::Text)]
    format: ResultFormat,
    /// Print all settings and tables, and the reason for each verdict
    #[arg(long)]
    details: bool,
    #[command(flatten)]
    bounds: sweep::BoundOptions,
    /// Also write long.csv (one row per run, window and metric) and slices.csv (metrics by group, region or node)
    #[arg(long)]
    long: bool,
    /// Merge the finished runs of an interrupted sweep or of a subset of the shards; writes to results/NAME/partial
    #[arg(long)]
    partial: bool,
}

/// Merges the shards of a sweep and prints the results.
pub(super) fn merge(arguments: &MergeArguments) -> Result<u8, CliError> {
    let common = CommonOptions {
        results: arguments.results.clone(),
        format: arguments.format,
        details: arguments.details,
        ..CommonOptions::default()
    };
    let plan = arguments.bounds.apply(common.open_scenario(&arguments.file)?)?.host(sweep::host(&common)).validate()?;
    let (coverage, kind) = if arguments.partial {
        (Coverage::Partial, FolderKind::PartialSweep)
    } else {
        (Coverage::Complete, FolderKind::MergedSweep)
    };
    let destination = common.destination(&plan, kind, false).long_table(arguments.long);
    sweep::print(&plan.merge(&arguments.shards, coverage, destination)?, &common)
}
