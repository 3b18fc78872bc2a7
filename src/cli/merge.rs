//! `merge`: joins the shards of a sweep into the results of a single sweep.

use std::path::PathBuf;

use super::out::{Stop, about};
use super::plan::Plan;
use super::sweep::finish;
use super::{Common, Format};
use crate::report::merge::{Coverage, Merged, join};
use crate::report::{May, RunDir};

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
    /// Also write long.csv: a row for each run, window and metric
    #[arg(long)]
    long: bool,
    /// Take the finished runs of an interrupted sweep or of some shards; writes to results/NAME/partial
    #[arg(long)]
    partial: bool,
    /// Overwrite other results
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
    let mut plan = Plan::read(&arguments.file, &common, false)?;
    let (coverage, name) =
        if arguments.partial { (Coverage::Partial, "partial") } else { (Coverage::Complete, "sweep") };
    let merged = join(&mut plan.campaign, &arguments.shards, coverage);
    let Merged { folded, provenance, notices } = merged.map_err(about(&arguments.file))?;
    plan.notices.extend(notices);
    folded.runs().for_each(|run| plan.say_failed(run, &common.set));
    let path = arguments.out.clone().unwrap_or_else(|| plan.results(name));
    // Its journal would be taken away before it is read.
    let is_shard = |shard: &PathBuf| matches!((shard.canonicalize(), path.canonicalize()), (Ok(a), Ok(b)) if a == b);
    if arguments.shards.iter().any(is_shard) {
        return Err(format!("--out: {} is one of the shards", path.display()).into());
    }
    let may = if arguments.force { May::Overwrite } else { May::Begin };
    let directory = RunDir::prepare_for(&path, &provenance, may)?;
    finish(&plan, &common, arguments.long, directory, folded)
}
