//! The `predict` command: evaluates the WARS model for a scenario's network, and compares it with simulated runs.

use std::time::Duration;

use clap::ValueEnum;

use super::host::{ProgressMode, TerminalHost};
use super::output::{CliError, print_data, print_styled, terminal_width};
use super::{load, parse_assignment};
use crate::{Comparison, PredictOptions, Seeds, parse};

/// The output format of `predict`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum PredictFormat {
    /// Human-readable text
    Text,
    /// One JSON object
    Json,
    /// One number per line
    Csv,
}

#[derive(Debug, clap::Args)]
pub(super) struct PredictArguments {
    /// Scenario file or example name; `-` is standard input
    file: String,
    /// Number of model trials
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = super::count_parser::<u64>(1..=PredictOptions::MAX_TRIALS))]
    trials: u64,
    /// Seed for the trials; simulated runs use the scenario's seeds
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = parse::seed)]
    seed: u64,
    /// Delays after a write is acknowledged at which to report the probability of a fresh read
    #[arg(long, value_name = "DURATION", value_delimiter = ',', default_value = "1ms,10ms,100ms", value_parser = parse::duration)]
    after: Vec<Duration>,
    /// Predict all R and W up to N
    #[arg(long)]
    all: bool,
    /// Show the effect of each mechanism that the prediction ignores, by enabling them one at a time in simulated runs
    #[arg(long, conflicts_with = "no_simulation")]
    ladder: bool,
    /// Predict without simulated runs
    #[arg(long)]
    no_simulation: bool,
    /// Seeds for the simulated runs: a count, or `first..last`
    #[arg(long, value_name = "A..B", value_parser = parse::seeds)]
    seeds: Option<Seeds>,
    /// Number of parallel runs; does not affect the results
    #[arg(short, long, value_name = "N", value_parser = super::count_parser::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = PredictFormat::Text)]
    format: PredictFormat,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    set: Vec<(String, String)>,
}

/// Prints the model's prediction and, unless disabled, its comparison with simulated runs.
pub(super) fn predict(arguments: &PredictArguments) -> Result<u8, CliError> {
    let PredictArguments { trials, seed, all, .. } = *arguments;
    let comparison = match (arguments.no_simulation, arguments.ladder) {
        (true, _) => Comparison::Nothing,
        (false, false) => Comparison::Scenario,
        (false, true) => Comparison::Ladder,
    };
    let options = PredictOptions { trials, seed, after: arguments.after.clone(), all_quorums: all, comparison };
    let scenario = load::open(&arguments.file, &arguments.set, arguments.seeds)?;
    let prediction =
        scenario.host(TerminalHost::new(arguments.jobs, ProgressMode::Aggregate)).predict_with(&options)?;
    match arguments.format {
        PredictFormat::Text => print_styled(&prediction.text(terminal_width())),
        PredictFormat::Json => print_data(prediction.json().as_bytes()),
        PredictFormat::Csv => print_data(&prediction.csv()),
    }
}
