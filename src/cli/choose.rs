//! The `choose` command: finds the cheapest settings that meet the given bounds.

use std::path::Path;

use super::options::{JobsOption, ResultOptions};
use super::output::{CliError, input_error, print_styled, terminal_width};
use super::sweep::{self, BoundOptions, SweepOptions};
use super::{CommonOptions, ResultFormat, load};
use crate::{ChooseOptions, Destination, FolderKind, Seeds, is_same_path, parse};

#[derive(Debug, clap::Args)]
#[command(mut_arg("out", |arg| arg.help("Output directory; the default is results/NAME/choose")))]
#[command(mut_arg("force", |arg| arg.help("Overwrite existing results")))]
pub(super) struct ChooseArguments {
    /// Scenario file, example name, or directory of a finished sweep; `-` is standard input
    file: String,
    #[command(flatten)]
    bounds: BoundOptions,
    /// Seeds to run per setting; a setting can be rejected sooner, but is accepted only after all of them [default: 80]
    #[arg(long, value_name = "SEEDS", value_parser = crate::parse::count)]
    budget: Option<u64>,
    /// Use these seeds instead of --budget: a count, or `first..last`
    #[arg(long, value_name = "A..B", value_parser = parse::seeds, conflicts_with = "budget")]
    seeds: Option<Seeds>,
    #[command(flatten)]
    jobs: JobsOption,
    #[command(flatten)]
    results: ResultOptions,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = ResultFormat::Text)]
    format: ResultFormat,
    /// Print all settings and tables, and the reason for each verdict
    #[arg(long)]
    details: bool,
    /// Print the settings to try and the estimated cost without running them
    #[arg(long, conflicts_with = "resume")]
    dry_run: bool,
    /// Resume an interrupted search
    #[arg(long, conflicts_with = "force")]
    resume: bool,
}

/// Runs the settings of a scenario, cheapest first, until one meets its bounds.
pub(super) fn choose(arguments: ChooseArguments) -> Result<u8, CliError> {
    if load::is_result_directory(&arguments.file) {
        return choose_from_results(arguments);
    }
    let ChooseArguments { file, bounds, budget, seeds, jobs, results, format, details, dry_run, resume } = arguments;
    let common = CommonOptions { seed: None, seeds, jobs, results, format, details, suite_folder: None };
    let scenario = bounds.apply(common.open_scenario(&file)?)?;
    let scenario = match budget {
        Some(budget) => scenario.budget(budget),
        None => scenario,
    };
    let plan = scenario.plan_choice()?;
    sweep::simulate_with_folder_kind(
        FolderKind::Choice,
        plan,
        &common,
        &SweepOptions { dry_run, resume, ..SweepOptions::default() },
    )
}

/// Applies the bounds to the runs of a finished sweep.
fn choose_from_results(arguments: ChooseArguments) -> Result<u8, CliError> {
    if let Some(option) = simulation_only_option(&arguments) {
        return input_error(format!(
            "{option} requires a scenario, because `choose` runs no simulations when given a results directory"
        ));
    }
    let ChooseArguments { file, bounds, jobs, results, format, details, .. } = arguments;
    let sweep_results = super::compare::open_single_result(Path::new(&file))?;
    if let (Some(out), Some(source)) = (&results.out, sweep_results.path())
        && is_same_path(out, source)
    {
        return input_error(format!("--out: {} contains the input sweep; choose another directory", out.display()));
    }

    let options = ChooseOptions { require: bounds.require, rank_by: bounds.by, policies: load::policies().clone() };
    let choice = sweep_results.choose(&options)?;
    if let Some(out) = &results.out {
        choice.save(Destination::new(out).existing(results.existing()))?;
    }
    if !matches!(format, ResultFormat::Text) || results.quiet {
        return sweep::print(&choice, &CommonOptions { jobs, results, format, details, ..CommonOptions::default() });
    }

    let text = if details { choice.details(terminal_width()) } else { choice.text(terminal_width()) }?;
    let next_step = sweep_results.hint_after_choice(&choice, &options, results.out.as_deref())?;
    print_styled(&format!("{text}{next_step}\n"))?;
    Ok(choice.status().exit_code())
}

/// Returns the first option that was given but only applies when simulating.
fn simulation_only_option(arguments: &ChooseArguments) -> Option<&'static str> {
    let options = [
        ("--set", !arguments.results.set.is_empty()),
        ("--axis", !arguments.results.axes.axis.is_empty()),
        ("--show", !arguments.bounds.show.names.is_empty()),
        ("--budget", arguments.budget.is_some()),
        ("--seeds", arguments.seeds.is_some()),
        ("--dry-run", arguments.dry_run),
        ("--resume", arguments.resume),
    ];
    options.into_iter().find(|(_, is_given)| *is_given).map(|(option, _)| option)
}
