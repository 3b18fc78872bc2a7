//! `choose`: the settings that meet some bounds.

use super::options::{Jobs, ResultOptions};
use super::out::Stop;
use super::sweep::{self, Bounds, SweepOptions};
use super::{Common, Format};
use crate::{FolderKind, Seeds, parse};

#[derive(Debug, clap::Args)]
#[command(mut_arg("out", |arg| arg.help("Output directory, instead of results/NAME/choose")))]
#[command(mut_arg("force", |arg| arg.help("Overwrite other results")))]
pub(super) struct ChooseArguments {
    /// Scenario file or name of an example; `-` is standard input
    file: String,
    #[command(flatten)]
    bounds: Bounds,
    /// Seeds that a setting needs to meet the bounds; the default is 80
    #[arg(long, value_name = "SEEDS", value_parser = crate::parse::count)]
    budget: Option<u64>,
    /// The seeds that a setting may get, instead of a budget: a count, or `first..last`
    #[arg(long, value_name = "A..B", value_parser = parse::seeds, conflicts_with = "budget")]
    seeds: Option<Seeds>,
    #[command(flatten)]
    jobs: Jobs,
    #[command(flatten)]
    results: ResultOptions,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Print all settings, tables and reasons
    #[arg(long)]
    details: bool,
    /// Print the settings to try and the estimated cost without running them
    #[arg(long, conflicts_with = "resume")]
    dry_run: bool,
    /// Resume an interrupted choice
    #[arg(long, conflicts_with = "force")]
    resume: bool,
}

/// Runs the settings of a scenario, cheapest first, until one meets its bounds.
pub(super) fn choose(arguments: ChooseArguments) -> Result<u8, Stop> {
    let ChooseArguments { file, bounds, budget, seeds, jobs, results, format, details, dry_run, resume } = arguments;
    let common = Common { seed: None, seeds, jobs, results, format, details, folder: None };
    let scenario = bounds.apply(common.scenario(&file)?)?;
    let scenario = match budget {
        Some(budget) => scenario.budget(budget),
        None => scenario,
    };
    let plan = scenario.plan_choice()?;
    sweep::simulate_as(FolderKind::Choice, plan, &common, &SweepOptions { dry_run, resume, ..SweepOptions::default() })
}
