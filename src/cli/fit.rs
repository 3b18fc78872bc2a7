//! The `fit` command: fits a scenario's delays to measured latencies, and compares the two.

use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::host::{ProgressMode, TerminalHost};
use super::options::JobsOption;
use super::output::{CliError, print_data, print_message, print_styled, terminal_width};
use super::{EXIT_OK, count_parser, load, parse_assignment};
use crate::{FitOptions, Measurements, Seeds, parse};

/// The output format of `fit`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum FitFormat {
    /// Human-readable text
    Text,
    /// One JSON object
    Json,
    /// One row per measured quantile
    Csv,
}

#[derive(Debug, clap::Args)]
pub(super) struct FitArguments {
    /// Scenario file or example name; `-` is standard input
    file: String,
    /// End-to-end request latencies: nodetool proxyhistograms, load generator output, or a table; may be repeated
    #[arg(long, required = true, value_name = "[LABEL=]FILE", value_hint = clap::ValueHint::FilePath)]
    measured: Vec<String>,
    /// Delays to fit: network, storage, or field paths. If omitted, only compares simulated and measured latencies
    #[arg(long, value_name = "DELAY", value_delimiter = ',')]
    free: Vec<String>,
    /// Output file for the fitted scenario [default: NAME-fitted.json]
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// SVG or PNG file for the figure [default: an SVG file next to the fitted scenario]
    #[arg(long = "figure", value_name = "FILE")]
    image: Option<PathBuf>,
    /// Number of requests to simulate per measured series in each evaluation
    #[arg(long, value_name = "N", default_value_t = FitOptions::default().samples, value_parser = count_parser::<u32>(0..=u32::MAX.into()))]
    samples: u32,
    /// Stop after this many evaluations and keep the best fit so far
    #[arg(long, value_name = "N", default_value_t = FitOptions::default().budget, value_parser = count_parser::<u32>(1..=u32::MAX.into()))]
    budget: u32,
    /// Simulation seed [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = parse::seed)]
    seed: Option<u64>,
    #[command(flatten)]
    jobs: JobsOption,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = FitFormat::Text)]
    format: FitFormat,
    /// Override a field, also in the fitted scenario; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    set: Vec<(String, String)>,
    /// Overwrite existing files
    #[arg(long)]
    force: bool,
}

/// Fits the delays, writes the fitted scenario and the figure, and prints the comparison.
pub(super) fn fit(arguments: &FitArguments) -> Result<u8, CliError> {
    let scenario = load::open(&arguments.file, &arguments.set, arguments.seed.map(|seed| Seeds::Range(seed, seed)))?;
    let mut measurements = Measurements::default();
    for argument in &arguments.measured {
        let (label, file) = match argument.split_once('=') {
            Some(labelled) if !Path::new(argument).exists() => labelled,
            _ => ("", argument.as_str()),
        };
        measurements = measurements.with(label, &load::read_input_file(file)?)?;
    }
    let options = FitOptions { free: arguments.free.clone(), samples: arguments.samples, budget: arguments.budget };
    let paths = (arguments.out.as_deref(), arguments.image.as_deref());
    let (calibration, files) = TerminalHost::new(arguments.jobs.count, ProgressMode::Aggregate)
        .run(scenario, |scenario| scenario.fit_into(&measurements, &options, paths, arguments.force))?;
    super::signals::set_deferred(false);
    match arguments.format {
        FitFormat::Text => print_styled(&format!("{}\n", calibration.text(terminal_width())))?,
        FitFormat::Json => print_data(calibration.json().as_bytes())?,
        FitFormat::Csv => {
            for warning in calibration.warnings() {
                print_message(&format!("warning: {}", warning.text));
            }
            calibration
                .advice()
                .inspect(|advice| print_message(&format!("to predict latencies more precisely, {advice}")));
            for note in calibration.notes() {
                print_message(&format!("note: {note}"));
            }
            print_data(calibration.csv().as_bytes())?
        }
    };
    files.scenario.inspect(|path| print_message(&format!("fitted scenario written to {}", path.display())));
    print_message(&format!("figure written to {}", files.figure.display()));
    Ok(EXIT_OK)
}
