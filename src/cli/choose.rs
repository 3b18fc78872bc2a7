//! `choose`: the settings that meet some bounds.

use std::path::PathBuf;

use super::out::Stop;
use super::sweep::{self, Bounds, How};
use super::{Common, Format};
use crate::{Seeds, parse};

#[derive(Debug, clap::Args)]
pub(super) struct ChooseArguments {
    /// Scenario file or name of an example; `-` is standard input
    file: String,
    #[command(flatten)]
    bounds: Bounds,
    /// Most seeds for a setting; the default is 80
    #[arg(long, value_name = "SEEDS")]
    budget: Option<u64>,
    /// The seeds that a setting may get, instead of a budget: a count, or `first..last`
    #[arg(long, value_name = "A..B", value_parser = parse::seeds, conflicts_with = "budget")]
    seeds: Option<Seeds>,
    /// Number of parallel runs; does not affect the results
    #[arg(short, long, value_name = "N", value_parser = super::count::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Output directory, instead of results/NAME/choose
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = super::assignment)]
    set: Vec<(String, String)>,
    /// Print the settings to try and the estimated cost without running them
    #[arg(long, conflicts_with = "resume")]
    dry_run: bool,
    /// Resume an interrupted choice
    #[arg(long, conflicts_with = "force")]
    resume: bool,
    /// Overwrite other results
    #[arg(long)]
    force: bool,
    /// Print only errors
    #[arg(short, long)]
    quiet: bool,
}

/// Runs the settings of a scenario until each meets its bounds or fails one.
pub(super) fn choose(arguments: ChooseArguments) -> Result<u8, Stop> {
    let ChooseArguments { file, bounds, budget, seeds, jobs, out, format, set, dry_run, resume, force, quiet } =
        arguments;
    let common = Common { seed: None, seeds, jobs, out, format, set, force, quiet };
    let scenario = bounds.apply(common.scenario(&file)?)?;
    let plan = budget.into_iter().fold(scenario, crate::Scenario::budget).plan_choice()?;
    sweep::simulate_as("choose", plan, &common, &How { dry_run, resume, ..How::default() })
}
