//! `sweep`: all settings of a scenario with all seeds, at once, with interruptions, or in shards.

use std::sync::Arc;

use super::host::{Display, Terminal};
use super::out::{Stop, print_data, print_file, print_results, print_styled, say, terminal_width};
use super::{Common, Format, HELD};
use crate::{Existing, Plan, Shard, ShardResult, Sweep};

#[derive(Debug, Default, clap::Args)]
pub(super) struct SweepArguments {
    /// Scenario file or name of an example; `-` is standard input
    file: String,
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    how: How,
}

/// Options of sweeps.
#[derive(Debug, Default, clap::Args)]
pub(super) struct How {
    /// Print the planned runs and their estimated cost without running them
    #[arg(long, conflicts_with_all = ["resume"])]
    dry_run: bool,
    /// Run only every N-th run, from the I-th on; `merge` joins the shards
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Resume an interrupted sweep
    #[arg(long, conflicts_with = "force")]
    resume: bool,
    /// Also write long.csv: a row for each run, window and metric
    #[arg(long, conflicts_with_all = ["dry_run", "shard"])]
    long: bool,
}

/// Runs the sweep of a scenario.
pub(super) fn sweep(arguments: &SweepArguments) -> Result<u8, Stop> {
    simulate(arguments.common.scenario(&arguments.file)?.validate()?, &arguments.common, &arguments.how)
}

/// The host of a sweep.
pub(super) fn host(common: &Common) -> Arc<Terminal> {
    Terminal::new(common.jobs, if common.quiet { Display::Quiet } else { Display::Progress })
}

/// Simulates all runs of a plan and writes their results.
pub(super) fn simulate(plan: Plan, common: &Common, how: &How) -> Result<u8, Stop> {
    let host = host(common);
    let plan = plan.host(host.clone());
    let name = how.shard.map(Shard::pair).map_or("sweep".into(), |(number, of)| format!("shard-{number}-of-{of}"));
    let destination = common.destination(&plan, &name).long_table(how.long);
    let destination = if how.resume { destination.existing(Existing::Resume) } else { destination };
    let path = destination.path().to_path_buf();
    if how.dry_run {
        #[expect(clippy::disallowed_types, reason = "only a clock can say how fast this machine is")]
        let start = std::time::Instant::now();
        let planned = plan.dry_run(how.shard, &|| start.elapsed().as_secs_f64())?;
        return match common.format {
            Format::Json => print_data(planned.json(&path).as_bytes()),
            Format::Text | Format::Csv => print_styled(&planned.text(&path)),
        };
    }
    let Some(shard) = how.shard else { return print(&host.end(plan.sweep_into(destination))?, common) };
    let result = host.end(plan.shard_into(shard, destination))?;
    let (ShardResult { runs, failed, was_complete }, (number, of), path) = (result, shard.pair(), path.display());
    match was_complete {
        true if failed > 0 => say(&format!("{path} is complete, but the program failed in {failed} of {runs} runs")),
        _ if common.quiet => {}
        true => say(&format!("{path} is complete")),
        false => say(&format!(
            "shard {number} of {of}: {runs} runs in {path}; `merge` joins the {of} shards and checks the expectations"
        )),
    }
    Ok(result.status().exit_code())
}

/// Prints the results of a sweep.
pub(super) fn print(sweep: &Sweep, common: &Common) -> Result<u8, Stop> {
    match common.format {
        _ if common.quiet => Ok(HELD),
        Format::Text => print_results(sweep, &sweep.text(terminal_width())?),
        Format::Json => print_file(sweep, "summary.json"),
        Format::Csv => print_file(sweep, "runs.csv"),
    }?;
    Ok(sweep.status().exit_code())
}
