//! The `sweep` command: simulates all settings of a scenario with all seeds, optionally resuming or in shards.
//!
//! `run`, `choose` and `drill` also simulate their sweeps through this module.

use super::output::print_omissions;
use std::sync::Arc;

use super::host::{ProgressMode, TerminalHost};
use super::options::SettingFilter;
use super::output::{
    CliError, input_error, print_data, print_message, print_result_file, print_results, print_styled, terminal_width,
};
use super::{CommonOptions, EXIT_OK, ResultFormat};
use crate::{Destination, DryRun, Existing, FolderKind, Plan, Scenario, Shard, ShardResult, Sweep, parse};

#[derive(Debug, Default, clap::Args)]
#[command(mut_arg("points", |arg| arg.conflicts_with("shard")))]
pub(super) struct SweepArguments {
    /// Scenario file or example name; `-` is standard input
    file: String,
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    filter: SettingFilter,
    #[command(flatten)]
    options: SweepOptions,
    #[command(flatten)]
    bounds: BoundOptions,
    /// Add seeds until the main latencies reach this relative error, like 2%
    #[arg(long, value_name = "SHARE", value_parser = parse::share, conflicts_with = "shard")]
    precision: Option<f64>,
    /// Maximum number of seeds per setting with --precision [default: 200]
    #[arg(long, value_name = "SEEDS", requires = "precision", value_parser = crate::parse::count)]
    budget: Option<u64>,
}

/// Options that control how settings are checked, ranked and compared.
#[derive(Debug, Default, clap::Args)]
pub(super) struct BoundOptions {
    /// Bound to meet, like 'get.latency.p999<20ms'; may be repeated, and replaces the scenario's expectations
    #[arg(long, value_name = "BOUND")]
    pub require: Vec<String>,
    /// Rank the settings that meet the bounds by this metric, like 'highest ops.throughput', or along this axis,
    /// instead of by cost
    #[arg(long, value_name = "METRIC|AXIS")]
    pub by: Option<String>,
    #[command(flatten)]
    pub show: super::options::ShowOptions,
}

impl BoundOptions {
    pub(super) fn apply(&self, scenario: Scenario) -> Result<Scenario, CliError> {
        let scenario = self.require.iter().try_fold(scenario, |scenario, bound| scenario.require(bound))?;
        let scenario = self.show.apply(scenario)?;
        Ok(self.by.iter().try_fold(scenario, |scenario, metric| scenario.rank_by(metric))?)
    }
}

/// Options that control how a sweep is executed.
#[derive(Debug, Default, clap::Args)]
pub(super) struct SweepOptions {
    /// Print the planned runs and their estimated cost without running them
    #[arg(long, conflicts_with_all = ["resume"])]
    pub dry_run: bool,
    /// Simulate only every N-th run, starting with the I-th; `merge` combines the shards
    #[arg(long, value_name = "I/N")]
    pub shard: Option<Shard>,
    /// Resume an interrupted sweep
    #[arg(long, conflicts_with = "force")]
    pub resume: bool,
    /// Resumes an interrupted sweep without being asked. Set by commands that have no `--resume`.
    #[arg(skip)]
    pub resumes_automatically: bool,
    /// The estimated CPU seconds per seed, in a dry run of drills.
    #[arg(skip)]
    pub drill_cpu_seconds: Option<f64>,
    /// Also write long.csv (one row per run, window and metric) and slices.csv (metrics by group, region or node)
    #[arg(long, conflicts_with_all = ["dry_run", "shard"])]
    pub long: bool,
}

/// Runs the sweep of a scenario.
pub(super) fn sweep(arguments: &SweepArguments) -> Result<u8, CliError> {
    let SweepArguments { file, common, filter, options, bounds, precision, budget } = arguments;
    if options.shard.is_some() && bounds.by.is_some() {
        return input_error("--by: shards do not rank settings; pass this option to `merge` instead");
    }

    let scenario = filter.apply(bounds.apply(common.open_scenario(file)?)?)?;
    let scenario = precision.iter().copied().fold(scenario, Scenario::precision);
    super::load::warn_if_not_reproducible(file, &scenario);
    let plan = budget.iter().copied().fold(scenario, Scenario::budget).validate()?;
    if options.shard.is_some() && !bounds.show.names.is_empty() && !plan.stores_extra_metrics() {
        return input_error("--show: shards do not print a table; pass this option to `merge` instead");
    }
    simulate(plan, common, options)
}

/// Creates the host for a sweep.
pub(super) fn host(common: &CommonOptions) -> Arc<TerminalHost> {
    TerminalHost::new(common.jobs.count, ProgressMode::Aggregate)
}

/// Simulates all runs of a plan and writes their results.
pub(super) fn simulate(plan: Plan, common: &CommonOptions, options: &SweepOptions) -> Result<u8, CliError> {
    simulate_with_folder_kind(FolderKind::Sweep, plan, common, options)
}

/// Simulates all runs of a plan and writes their results. `kind` determines the default directory.
pub(super) fn simulate_with_folder_kind(
    kind: FolderKind,
    plan: Plan,
    common: &CommonOptions,
    options: &SweepOptions,
) -> Result<u8, CliError> {
    if matches!(common.format, ResultFormat::Junit | ResultFormat::Markdown)
        && (options.dry_run || options.shard.is_some())
    {
        return input_error(
            "--format: a dry run or a shard has no verdict to report; pass this option to the full sweep or to \
             `merge` instead",
        );
    }
    if !common.results.quiet {
        for warning in plan.idle_axis_warnings() {
            print_message(&format!("note: {warning}"));
        }
    }
    let host = host(common);
    let plan = plan.host(host.clone());
    let kind = match options.shard.map(Shard::pair) {
        Some((number, shard_count)) => FolderKind::Shard { number, count: shard_count },
        None => kind,
    };
    let mut destination = destination(kind, &plan, common, options);
    let path = destination.path().to_path_buf();
    if options.dry_run {
        let clock = cpu_clock();
        let dry_run = if options.shard.is_some() {
            plan.dry_run(options.shard, &clock)
        } else {
            plan.dry_run_into(destination, &clock)
        }?;
        let dry_run = match options.drill_cpu_seconds {
            Some(cost) => DryRun::with_drill_cost(dry_run, cost),
            None => dry_run,
        };
        return match common.format {
            ResultFormat::Json => print_data(dry_run.json(&path).as_bytes()),
            _ => print_styled(&dry_run.text(&path)),
        };
    }
    let Some(shard) = options.shard else { return print(&simulate_unsharded(plan, destination, common)?, common) };
    check_policy_determinism(&plan, &host, &mut destination)?;
    let result = host.finish(plan.shard_into(shard, destination))?;
    let ShardResult { runs, failed, was_complete } = result;
    let (number, shard_count) = shard.pair();
    let path = path.display();
    if was_complete && failed > 0 {
        print_message(&format!(
            "{path} is already complete, but {failed} of {runs} runs failed with an internal error or an error \
             in a custom policy"
        ));
    } else if was_complete && !common.results.quiet {
        print_message(&format!("{path} is already complete"));
    } else if !common.results.quiet {
        print_message(&format!(
            "shard {number} of {shard_count}: {runs} runs in {path}; use `merge` to combine the {shard_count} \
             shards and check the expectations"
        ));
    }
    Ok(result.status().exit_code())
}

pub(super) fn destination(
    kind: FolderKind,
    plan: &Plan,
    common: &CommonOptions,
    options: &SweepOptions,
) -> Destination {
    let mut destination = common.destination(plan, kind, options.resume).long_table(options.long);
    destination.resumes_automatically = options.resumes_automatically;
    let resumes =
        options.resume || options.resumes_automatically && !common.results.force && plan.has_journal_in(&destination);
    if resumes { destination.existing(Existing::Resume) } else { destination }
}

/// Simulates a sweep that is not split into shards.
pub(super) fn simulate_unsharded(
    plan: Plan,
    mut destination: Destination,
    common: &CommonOptions,
) -> Result<Sweep, CliError> {
    let host = host(common);
    let path = destination.path().to_path_buf();
    let plan = plan.host(host.clone());
    check_policy_determinism(&plan, &host, &mut destination)?;
    let sweep = host.finish(plan.sweep_into(destination))?;
    crate::mark_as_latest(&path).map_err(crate::Error::from)?;
    if sweep.reused_runs() > 0 && !common.results.quiet {
        let path = path.display();
        print_message(&format!("note: reused {} runs from the earlier results in {path}", sweep.reused_runs()));
    }
    Ok(sweep)
}

/// Checks that interpreted policies are deterministic by simulating some runs twice.
fn check_policy_determinism(plan: &Plan, host: &TerminalHost, destination: &mut Destination) -> Result<(), CliError> {
    if super::load::are_policies_interpreted() {
        destination.has_spot_checks = true;
        let worker = plan.worker();
        for (job, error) in plan.policy_probes() {
            if worker.simulate(job, host)? != worker.simulate(job, host)? {
                return Err(error.into());
            }
        }
    }
    Ok(())
}

/// Returns a clock of the process's CPU seconds, which other work on the machine does not affect.
#[cfg(unix)]
pub(super) fn cpu_clock() -> impl Fn() -> f64 {
    || {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
        time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
    }
}

#[cfg(not(unix))]
#[expect(clippy::disallowed_types, reason = "only a clock can say how fast this machine is")]
pub(super) fn cpu_clock() -> impl Fn() -> f64 {
    let start = std::time::Instant::now();
    move || start.elapsed().as_secs_f64()
}

/// Prints the results of a sweep.
pub(super) fn print(sweep: &Sweep, common: &CommonOptions) -> Result<u8, CliError> {
    match common.format {
        ResultFormat::Text if common.results.quiet => Ok(EXIT_OK),
        ResultFormat::Text if common.details => print_results(sweep, &sweep.details(terminal_width())?, true),
        ResultFormat::Text => print_results(sweep, &sweep.text(terminal_width())?, false),
        ResultFormat::Json => print_result_file(sweep, "summary.json"),
        ResultFormat::Csv => print_result_file(sweep, "runs.csv").inspect(|_| print_omissions(sweep)),
        ResultFormat::Junit => print_data(sweep.junit().as_bytes()),
        ResultFormat::Markdown => print_data(sweep.markdown().as_bytes()),
    }?;
    Ok(sweep.status().exit_code())
}
