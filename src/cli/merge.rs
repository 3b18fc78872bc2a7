//! `merge`: joins the shards of a sweep into the results of a single sweep.

use std::path::PathBuf;

use super::out::Stop;
use super::{Common, Format, sweep};
use crate::Coverage;

#[derive(Debug, clap::Args)]
pub(super) struct MergeArguments {
    /// The scenario file of the sweep
    file: String,
    /// Directories of all its shards, in any order
    #[arg(required = true, value_name = "DIR")]
    shards: Vec<PathBuf>,
    /// Output directory, instead of results/NAME/sweep
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Override a field, as for the shards; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = super::assignment)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    bounds: sweep::Bounds,
    /// Also write long.csv: a row for each run, window and metric
    #[arg(long)]
    long: bool,
    /// Take the finished runs of an interrupted sweep or of some shards; writes to results/NAME/partial
    #[arg(long)]
    partial: bool,
    /// Overwrite existing results
    #[arg(long)]
    force: bool,
    /// Print only errors
    #[arg(short, long)]
    quiet: bool,
}

/// Joins the shards of a sweep.
pub(super) fn merge(arguments: &MergeArguments) -> Result<u8, Stop> {
    let common = Common {
        out: arguments.out.clone(),
        format: arguments.format,
        set: arguments.set.clone(),
        force: arguments.force,
        quiet: arguments.quiet,
        ..Common::default()
    };
    let plan = arguments.bounds.apply(common.scenario(&arguments.file)?)?.host(sweep::host(&common)).validate()?;
    let (coverage, name) =
        if arguments.partial { (Coverage::Partial, "partial") } else { (Coverage::Complete, "sweep") };
    let destination = common.destination(&plan, name).long_table(arguments.long);
    sweep::print(&plan.merge(&arguments.shards, coverage, destination)?, &common)
}
