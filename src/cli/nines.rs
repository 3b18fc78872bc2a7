//! `nines`: durability and availability from failure rates.

use std::path::PathBuf;

use clap::ValueEnum;

use super::host::{Display, Terminal};
use super::out::{Stop, print_data, print_styled, terminal_width};
use super::{HELD, assignment, load};
use crate::{Existing, Scenario, Seeds, parse};

/// The output formats.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum NinesFormat {
    /// Human-readable text
    Text,
    /// As nines.json
    Json,
    /// As nines.csv
    Csv,
}

#[derive(Debug, clap::Args)]
pub(super) struct NinesArguments {
    /// Scenario file or name of an example; `-` is standard input
    file: String,
    /// Add episodes until every estimate is known this well; the default is 20%
    #[arg(long, value_name = "SHARE", value_parser = parse::share)]
    precision: Option<f64>,
    /// Most episodes for a setting; the default is 20000
    #[arg(long, value_name = "EPISODES")]
    budget: Option<u64>,
    /// Seed of the ring and the episodes, instead of the scenario's
    #[arg(long, value_name = "N", value_parser = parse::seed)]
    seed: Option<u64>,
    /// Number of parallel episodes; does not affect the results
    #[arg(short, long, value_name = "N", value_parser = super::count::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Output directory, instead of results/NAME/nines
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = NinesFormat::Text)]
    format: NinesFormat,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Overwrite other results
    #[arg(long)]
    force: bool,
    /// Print only errors
    #[arg(short, long)]
    quiet: bool,
}

/// Estimates the nines of all settings, and writes and prints them.
pub(super) fn nines(arguments: &NinesArguments) -> Result<u8, Stop> {
    let NinesArguments { precision, budget, seed, jobs, format, force, quiet, .. } = *arguments;
    let scenario = load::open(&arguments.file, &arguments.set, seed.map(|seed| Seeds::Range(seed, seed)))?;
    let scenario = budget.into_iter().fold(precision.into_iter().fold(scenario, Scenario::precision), Scenario::budget);
    let existing = if force { Existing::Overwrite } else { Existing::Refuse };
    let host = Terminal::new(jobs, if quiet { Display::Quiet } else { Display::Progress });
    let (nines, path) = host.with(scenario, |scenario| scenario.nines_into(arguments.out.as_deref(), existing))?;
    match format {
        _ if quiet => Ok(HELD),
        NinesFormat::Text => {
            let has_losses = nines.settings().any(|setting| setting.likeliest_loss().is_some());
            let hint = if has_losses { "; `trace` draws the likeliest losses, loss-*.json" } else { "" };
            print_styled(&format!("{}\nresults in {}{hint}\n", nines.text(terminal_width()), path.display()))
        }
        NinesFormat::Json => print_data(nines.json().as_bytes()),
        NinesFormat::Csv => print_data(&nines.csv()),
    }?;
    Ok(nines.status().exit_code())
}
