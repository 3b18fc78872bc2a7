//! The `drill` command: simulates standard operations and outages on a cluster, including the recovery from each.

use std::path::{Path, PathBuf};

use super::output::{CliError, input_error, is_stderr_terminal, print_message, print_paths};
use super::{CommonOptions, sweep};
use crate::{Drills, Plan};

#[derive(Debug, clap::Args)]
#[command(mut_arg("out", |arg| arg.help("Output directory; the default is results/NAME-drills/sweep")))]
// Drills replace the axes, so `--axis` is hidden and only parsed to be rejected with that explanation.
#[command(mut_arg("axis", |arg| arg.hide(true)))]
pub(super) struct DrillArguments {
    /// Scenario file or example name; `-` is standard input
    file: String,
    /// Run only these drills, each given as NAME or NAME=LENGTH
    #[arg(value_name = "DRILL")]
    names: Vec<String>,
    /// Bound for every drill, like 'ops.success in during>=99%'; may be repeated, and replaces the scenario's
    /// expectations
    #[arg(long, value_name = "BOUND")]
    require: Vec<String>,
    /// Write the drills as a scenario for `sweep` or `choose` instead of running them
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "seeds", "jobs", "out", "format", "details", "resume"])]
    write: Option<PathBuf>,
    #[command(flatten)]
    common: CommonOptions,
    /// Resume interrupted drills
    #[arg(long, conflicts_with = "force")]
    resume: bool,
    /// Print the planned drills and their estimated cost without running them
    #[arg(long, conflicts_with_all = ["resume", "write"])]
    dry_run: bool,
}

/// Runs the drills for a scenario, or writes them to a scenario file.
pub(super) fn drill(arguments: &DrillArguments) -> Result<u8, CliError> {
    let DrillArguments { file, names, require, write, common, resume, dry_run } = arguments;
    let scenario = require.iter().try_fold(common.open_scenario(file)?, |scenario, bound| scenario.require(bound))?;
    let drills = scenario.drills(&names.iter().map(String::as_str).collect::<Vec<_>>())?;
    let plan = drills.scenario().validate()?;
    if let Some(path) = write {
        scenario.check_derived_output(path)?;
        if path.exists() && !common.results.force {
            return input_error(format!("{}: already exists; use --force to overwrite it", path.display()));
        }
        let parent_dir = |path: &Path| Some(std::path::absolute(path).ok()?.parent()?.to_path_buf());
        let data_dir = parent_dir(Path::new(file)).filter(|source_dir| Some(source_dir) != parent_dir(path).as_ref());
        if !common.results.quiet {
            for omission in drills.omissions() {
                print_message(&format!("note: {omission}"));
            }
        }
        scenario.write_copy(path, drills.json(data_dir.as_deref())?)?;
        return print_paths([path]);
    }
    if !common.results.quiet && !resume && !dry_run {
        print_cost_estimate(&drills, &plan)?;
    }
    let drill_cpu_seconds = if *dry_run { Some(drills.cpu_seconds(&sweep::cpu_clock())?) } else { None };
    sweep::simulate(
        plan,
        common,
        &sweep::SweepOptions {
            resume: *resume,
            dry_run: *dry_run,
            drill_cpu_seconds,
            ..sweep::SweepOptions::default()
        },
    )
}

/// Prints the estimated cost. Like progress, the estimate is shown only on a terminal.
fn print_cost_estimate(drills: &Drills, plan: &Plan) -> Result<(), CliError> {
    if is_stderr_terminal() {
        let seconds = drills.cpu_seconds(&sweep::cpu_clock())? * plan.seeds().count() as f64;
        let time = if seconds < 90.0 {
            format!("{} s", (seconds / 5.0).ceil() * 5.0)
        } else {
            format!("{:.0} min", seconds / 60.0)
        };
        print_message(&format!("{} runs, about {time} of CPU time", plan.run_count()));
    }
    Ok(())
}
