//! The `shrink` command: reduces a failing run to the smallest scenario with the same failure.

use std::path::PathBuf;

use super::EXIT_OK;
use super::host::{ProgressMode, TerminalHost};
use super::output::{CliError, print_message};
use super::trace::RunSelector;
use crate::{Property, ShrinkOptions, parse};

/// Arguments of `shrink`.
#[derive(Debug, clap::Args)]
pub(super) struct ShrinkArguments {
    #[command(flatten)]
    selector: RunSelector,
    /// Violated property to preserve [default: the first violated expectation]
    #[arg(long, value_name = "NAME", value_parser = parse::property)]
    property: Option<Property>,
    /// Write a regression test that inherits the scenario's cluster, and fails until that cluster is fixed
    #[arg(long)]
    test: bool,
    /// Maximum number of runs
    #[arg(long, value_name = "N", default_value_t = 3_000, value_parser = crate::parse::count)]
    budget: u64,
    /// Number of parallel runs; does not affect the result
    #[arg(short, long, value_name = "N", value_parser = super::count_parser::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Output file [default: NAME-SEED-PROPERTY.json]
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Overwrite an existing file
    #[arg(long)]
    force: bool,
    /// Print only errors
    #[arg(short, long)]
    quiet: bool,
}

/// Shrinks a failing run and writes the scenario.
pub(super) fn shrink(arguments: &ShrinkArguments) -> Result<u8, CliError> {
    let ShrinkArguments { selector, property, test, budget, jobs, out, force, quiet } = arguments;
    let options = ShrinkOptions { property: *property, budget: *budget, as_test: *test };
    let (counterexample, files) = TerminalHost::new(*jobs, ProgressMode::Aggregate)
        .run(selector.failing_scenario()?, |scenario| scenario.shrink_into(&options, out.as_deref(), *force))?;
    let diagram = match files.diagram {
        Ok(path) => format!("diagram written to {}", path.display()),
        Err(reason) => format!("no diagram: {reason}"),
    };
    if !quiet {
        print_message(&format!("{}; written to {}; {diagram}", counterexample.text(), files.scenario.display()));
    }
    Ok(EXIT_OK)
}
