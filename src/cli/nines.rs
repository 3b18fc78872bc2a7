//! The `nines` command: estimates durability and availability from failure rates.

use clap::ValueEnum;

use super::host::{ProgressMode, TerminalHost};
use super::options::{JobsOption, ResultOptions};
use super::output::{CliError, print_data, print_styled, terminal_width};
use super::{EXIT_OK, load};
use crate::{Seeds, parse};

/// The output format of `nines`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum NinesFormat {
    /// Human-readable text
    Text,
    /// The contents of nines.json
    Json,
    /// The contents of nines.csv
    Csv,
}

#[derive(Debug, clap::Args)]
#[command(mut_arg("jobs", |arg| arg.help("Number of parallel simulations; does not affect the results")))]
#[command(mut_arg("out", |arg| arg.help("Output directory; the default is results/NAME/nines")))]
#[command(mut_arg("force", |arg| arg.help("Overwrite existing results")))]
pub(super) struct NinesArguments {
    /// Scenario file or example name; `-` is standard input
    file: String,
    /// Also simulate failures until the data loss rates are within this relative error [default with --budget: 20%]
    #[arg(long, value_name = "SHARE", value_parser = parse::share)]
    precision: Option<f64>,
    /// Also simulate at most this many episodes (from a disk failure to its repair) per setting [default with
    /// --precision: 20000]
    #[arg(long, value_name = "EPISODES", value_parser = crate::parse::count)]
    budget: Option<u64>,
    /// Seed for the ring and the simulated failures [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = parse::seed)]
    seed: Option<u64>,
    #[command(flatten)]
    jobs: JobsOption,
    #[command(flatten)]
    results: ResultOptions,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = NinesFormat::Text)]
    format: NinesFormat,
}

/// Estimates durability and availability for all settings, and writes and prints the results.
pub(super) fn nines(arguments: &NinesArguments) -> Result<u8, CliError> {
    let NinesArguments { precision, budget, seed, jobs, format, ref results, .. } = *arguments;
    let scenario = load::open(&arguments.file, &results.set, seed.map(|seed| Seeds::Range(seed, seed)))?;
    let mut scenario = results.axes.apply(scenario)?;
    if let Some(precision) = precision {
        scenario = scenario.precision(precision);
    }
    if let Some(budget) = budget {
        scenario = scenario.budget(budget);
    }

    let host = TerminalHost::new(jobs.count, ProgressMode::Aggregate);
    let (nines, path) = host.run(scenario, |scenario| {
        scenario.nines_into_with_notes(results.out.as_deref(), results.existing(), !results.quiet)
    })?;
    match format {
        NinesFormat::Text if results.quiet => Ok(EXIT_OK),
        NinesFormat::Text => {
            let has_losses = nines.settings().any(|setting| setting.likeliest_loss().is_some());
            let hint = if has_losses { "; use `trace` on loss-*.json to see the most likely losses" } else { "" };
            print_styled(&format!("{}\nresults written to {}{hint}\n", nines.text(terminal_width()), path.display()))
        }
        NinesFormat::Json => print_data(nines.json().as_bytes()),
        NinesFormat::Csv => print_data(&nines.csv()),
    }?;
    Ok(nines.status().exit_code())
}
