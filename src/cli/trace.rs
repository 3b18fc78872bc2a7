//! The `trace` command: outputs the events of a single run as lines, a diagram, a playback page, or an export.

use std::io::{IsTerminal, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ValueEnum;

use super::host::{ProgressMode, TerminalHost};
use super::output::{
    CliError, check_replaceable, input_error, print_data, print_message, status_after_write, write_and_print_path,
    write_or_replace_default,
};
use super::plot::LayoutArguments;
use super::{EXIT_OK, load, parse_assignment};
use crate::{EventKind, Finds, Layout, PlaybackOptions, Scenario, Seeds, Trace, TraceFormat, parse};

/// Options that select one run of a scenario.
#[derive(Debug, clap::Args)]
pub(super) struct RunSelector {
    /// Scenario file, example name or result directory; `-` is standard input. With --chaos, may be omitted to use the
    /// built-in random scenarios of `check`
    #[arg(
        required_unless_present = "chaos",
        default_value_if("chaos", "true", Scenario::PROFILE),
        default_value = "",
        hide_default_value = true
    )]
    pub file: String,
    /// Use the random faults and settings that `check` generates for this seed
    #[arg(long)]
    pub chaos: bool,
    /// Seed of the run [default: the scenario's first seed]
    #[arg(long, value_name = "N", value_parser = parse::seed)]
    seed: Option<u64>,
    /// Index of the setting in the sweep, starting at 0
    #[arg(long, value_name = "N", value_parser = super::count_parser::<u32>(0..=u32::MAX.into()))]
    setting: Option<u32>,
    /// Select the setting with this value on an axis; may be repeated
    #[arg(long = "where", value_name = "AXIS=VALUE", value_parser = parse_assignment)]
    place: Vec<(String, String)>,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    pub set: Vec<(String, String)>,
}

/// The output format of `trace`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum OutputFormat {
    /// Human-readable text
    Text,
    /// One JSON object per line
    Json,
    /// A playback page that animates the run, written to a file
    Html,
    /// A sequence diagram of at most 60 messages
    Svg,
    /// The sequence diagram as a PNG image
    Png,
    /// The sequence diagram as Mermaid text, for READMEs and wikis
    Mermaid,
    /// Trace events for ui.perfetto.dev
    Perfetto,
    /// The operation history, for Jepsen's tools
    Edn,
    /// One row per operation
    Csv,
}

impl OutputFormat {
    /// Returns the format that the extension of an output file names.
    fn from_path(path: &Path) -> Option<OutputFormat> {
        match path.extension()?.to_str()?.to_lowercase().as_str() {
            "mmd" => Some(OutputFormat::Mermaid),
            "htm" => Some(OutputFormat::Html),
            extension => OutputFormat::from_str(extension, false).ok(),
        }
    }
}

/// Arguments of `trace`.
#[derive(Debug, clap::Args)]
pub(super) struct TraceArguments {
    #[command(flatten)]
    selector: RunSelector,
    /// Show only events for this key; may be repeated
    #[arg(long, value_name = "KEY")]
    key: Vec<String>,
    /// Show only events on this node; may be repeated
    #[arg(long, value_name = "NODE")]
    node: Vec<String>,
    /// Show only this operation: a step name, or an ID like `users/2#17`; may be repeated
    #[arg(long, value_name = "OP")]
    op: Vec<String>,
    /// Start at this virtual time, like `1500ms`
    #[arg(long, value_name = "TIME", value_parser = parse::duration)]
    from: Option<Duration>,
    /// End at this virtual time
    #[arg(long, value_name = "TIME", value_parser = parse::duration)]
    to: Option<Duration>,
    /// Show only these kinds of events
    #[arg(long, value_name = "KIND,…", value_delimiter = ',', value_parser = parse::event_kind)]
    kind: Vec<EventKind>,
    /// Include background activity (gossip, probes, anti-entropy, transfer) and each message's arrival
    #[arg(long)]
    all: bool,
    /// Output format [default: the extension of --out, or else text]
    #[arg(long, value_enum)]
    format: Option<OutputFormat>,
    #[command(flatten)]
    find_arguments: FindArguments,
    #[command(flatten)]
    export: ExportArguments,
}

/// Options that search the run for notable operations.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Find operations")]
struct FindArguments {
    /// Show stale reads and the acknowledged writes that they missed
    #[arg(long, conflicts_with = "op")]
    stale: bool,
    /// Show lost acknowledged writes and the writes that replaced them
    #[arg(long, conflicts_with = "op")]
    lost: bool,
    /// Show failed operations
    #[arg(long, conflicts_with = "op")]
    failed: bool,
    /// Show writes that became siblings, and the writes that they conflict with
    #[arg(long, conflicts_with = "op")]
    conflicts: bool,
    /// Show the N slowest successful operations, and where they spent their time
    #[arg(long, value_name = "N", conflicts_with = "op", value_parser = super::count_parser::<u32>(1..=u32::MAX.into()))]
    slowest: Option<u32>,
}

/// The output path and figure layout.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Figures and files")]
struct ExportArguments {
    /// Write to this file instead of standard output (any format except text and json). The default for html is
    /// NAME-SEED.html
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Overwrite an output file even if it is of another kind, or was not written by this program
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    layout_args: LayoutArguments,
}

impl ExportArguments {
    fn check_replaceable(&self, path: &Path, bytes: &[u8]) -> Result<(), crate::Error> {
        if self.force { Ok(()) } else { check_replaceable(self.out.as_deref(), path, bytes) }
    }
}

impl RunSelector {
    /// Returns whether any option selects or modifies a run.
    pub(super) fn selects_run(&self) -> bool {
        self.seed.is_some() || self.setting.is_some() || self.chaos || !self.place.is_empty() || !self.set.is_empty()
    }

    pub(super) fn scenario(&self) -> Result<Scenario, CliError> {
        let scenario = match load::stored_scenario(&self.file)? {
            Some(_) if self.chaos || !self.set.is_empty() => {
                return input_error(
                    "--set and --chaos cannot be applied to a stored run; use them with a scenario file",
                );
            }
            Some(stored_scenario) => match self.seed {
                Some(seed) => stored_scenario.seed(seed),
                None => stored_scenario,
            },
            None => {
                load::open(&self.file, &self.set, self.seed.map(|seed| Seeds::Range(seed, seed)))?.chaos(self.chaos)
            }
        };
        load::warn_if_not_reproducible(&self.file, &scenario);
        let scenario = self.place.iter().fold(scenario, |scenario, (axis, value)| scenario.setting_with(axis, value));
        let scenario = match self.setting {
            Some(setting) => scenario.setting(setting),
            None => scenario,
        };
        Ok(scenario.host(TerminalHost::new(None, ProgressMode::VirtualTime)))
    }

    /// Like [`RunSelector::scenario`], but selects the first failing run of stored results unless `--seed` or `--where`
    /// is given.
    pub(super) fn failing_scenario(&self) -> Result<Scenario, CliError> {
        let scenario = self.scenario()?;
        let is_unspecified =
            self.seed.is_none() && self.place.is_empty() && load::stored_scenario(&self.file)?.is_some();
        let results = if is_unspecified { crate::Results::open(&self.file).ok() } else { None };
        Ok(match results.and_then(|results| results.first_failing_run(self.setting)) {
            Some((setting, seed)) => scenario.setting(setting).seed(seed),
            None => scenario,
        })
    }
}

impl FindArguments {
    fn criteria(&self) -> Option<Finds> {
        let FindArguments { stale, lost, failed, conflicts, slowest } = *self;
        let finds = Finds { stale, lost, failed, conflicts, slowest: slowest.unwrap_or(0) as usize, first_only: false };
        Some(finds).filter(|finds| *finds != Finds::default())
    }
}

/// Prints or writes the events of a run in the requested format.
pub(super) fn trace(arguments: &TraceArguments) -> Result<u8, CliError> {
    let TraceArguments { selector, key, node, op, from, to, kind, all, format, find_arguments, export } = arguments;
    let format = format.or_else(|| OutputFormat::from_path(export.out.as_deref()?)).unwrap_or(OutputFormat::Text);
    let layout = export.layout_args.layout(None);
    if layout != Layout::default() && !matches!(format, OutputFormat::Svg | OutputFormat::Png) {
        return input_error("--width, --font-size, --no-title and --text apply only to --format svg and png");
    }
    let format = match format {
        OutputFormat::Html => return write_playback_page(arguments),
        OutputFormat::Text | OutputFormat::Json if export.out.is_some() => {
            return input_error(
                "--out does not apply to the text and json formats, which are written to standard output; redirect it, \
                 or choose another --format",
            );
        }
        OutputFormat::Png if export.out.is_none() && std::io::stdout().is_terminal() => {
            return input_error("cannot write a PNG image to a terminal; use --out to specify a file");
        }
        OutputFormat::Text => TraceFormat::Text,
        OutputFormat::Json => TraceFormat::Json,
        OutputFormat::Svg => TraceFormat::Svg,
        OutputFormat::Png => TraceFormat::Png,
        OutputFormat::Mermaid => TraceFormat::Mermaid,
        OutputFormat::Perfetto => TraceFormat::Perfetto,
        OutputFormat::Edn => TraceFormat::Edn,
        OutputFormat::Csv => TraceFormat::Csv,
    };
    let scenario = selector.scenario()?;
    if let Some(out) = &export.out {
        scenario.check_output(out)?;
    }
    let name = scenario.source().name();
    let trace = scenario.trace()?.between(*from, *to)?.background(*all);
    let mut trace = trace.keys(key).nodes(node).operations(op).kinds(kind.iter().copied());
    if trace.is_idle() {
        print_message(&format!(
            "{name}: nothing to trace, because the scenario has no clients and its script only inspects state"
        ));
        return Ok(EXIT_OK);
    }
    if let Some(finds) = find_arguments.criteria() {
        let first_only = matches!(format, TraceFormat::Svg | TraceFormat::Png | TraceFormat::Mermaid);
        trace.prepare_for(format);
        let summary = trace.find(&Finds { first_only, ..finds })?;
        let is_filtered = from.is_some() || to.is_some() || !key.is_empty();
        let scope = if is_filtered { "for the selected keys and time range" } else { "in this run" };
        let not_found_message = format!("no matching operations {scope}");
        print_message(&format!("{name}: {}", summary.as_deref().unwrap_or(&not_found_message)));
        if summary.is_none() {
            return Ok(EXIT_OK);
        }
    }
    match (format, &export.out) {
        (TraceFormat::Text | TraceFormat::Json, _) => print_lines(&trace, format == TraceFormat::Json, name),
        (_, Some(path)) => {
            let bytes = trace.export(format, &layout)?;
            export.check_replaceable(path, &bytes)?;
            write_and_print_path(path, bytes)
        }
        (_, None) => print_data(&trace.export(format, &layout)?),
    }
}

fn print_lines(trace: &Trace, json: bool, name: &str) -> Result<u8, CliError> {
    super::progress::stop_if_terminal(&std::io::stdout());
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let mut last_write = None;
    trace.for_each_line(json, |line| match last_write.insert(writeln!(out, "{line}")) {
        Ok(()) => ControlFlow::Continue(()),
        Err(_) => ControlFlow::Break(()),
    })?;
    if last_write.is_none() {
        print_message(&format!("{name}: no matching events in this run"));
    }
    status_after_write(last_write.unwrap_or(Ok(())).and_then(|()| out.flush()))
}

/// Writes the page that animates the run, and prints its path.
fn write_playback_page(arguments: &TraceArguments) -> Result<u8, CliError> {
    let TraceArguments { selector, key, node, op, from, to, kind, all, find_arguments, export, .. } = arguments;
    let filters =
        [("--node", !node.is_empty()), ("--op", !op.is_empty()), ("--kind", !kind.is_empty()), ("--all", *all)];
    if let Some((name, _)) = filters.iter().find(|(_, is_given)| *is_given) {
        return input_error(format!("{name} does not apply to --format html, because the page includes all events"));
    }
    if find_arguments.criteria().is_some() {
        return input_error(
            "--stale, --lost, --failed, --conflicts and --slowest do not apply to --format html; search for these \
             operations on the page",
        );
    }
    if key.len() > 1 {
        return input_error("--format html accepts only one --key; select other keys on the page");
    }
    let scenario = selector.scenario()?;
    if let Some(out) = &export.out {
        scenario.check_output(out)?;
    }
    let page = scenario.playback(&PlaybackOptions { from: *from, to: *to, key: key.first().cloned() })?;
    export.check_replaceable(export.out.as_deref().unwrap_or(page.file_name.as_ref()), page.html.as_bytes())?;
    write_or_replace_default(export.out.as_deref(), page.file_name.as_ref(), &page.html)
}
