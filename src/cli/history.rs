//! The `history` command: checks recorded histories for linearizability, or converts them to another format.

use clap::ValueEnum;
use serde_json::Value as Json;

use super::output::{CliError, input_error, print_data, print_message};
use super::{EXIT_BAD_INPUT, EXIT_INCONCLUSIVE, EXIT_OK, EXIT_VIOLATED};
use crate::{History, HistoryFormat, HistoryOptions};

/// The format of an input file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum InputFormat {
    /// Log lines, as in Porcupine's etcd corpus or Jepsen's jepsen.log
    Etcd,
    /// Maps as used by Jepsen, Knossos and Porcupine's key-value corpus, also as JSON, or the rows of Jepsen's
    /// history.txt
    #[value(aliases = ["jepsen", "knossos", "porcupine"])]
    Edn,
    /// This program's format: one JSON object per line
    Jsonl,
}

/// The format that `--to` converts a history to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum ConversionFormat {
    /// This program's format
    Jsonl,
    /// Maps for Jepsen's tools
    Edn,
}

/// The output format of verdicts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum OutputFormat {
    /// Human-readable text
    Text,
    /// Machine-readable JSON
    Json,
}

#[derive(Debug, clap::Args)]
pub(super) struct HistoryArguments {
    /// History files; `-` is standard input
    #[arg(required = true)]
    files: Vec<String>,
    /// Input format [default: detected automatically]
    #[arg(long = "as", value_enum, value_name = "FORMAT")]
    written: Option<InputFormat>,
    /// Convert the history to this format instead of checking it
    #[arg(long, value_enum, conflicts_with_all = ["budget", "format"])]
    to: Option<ConversionFormat>,
    /// Maximum number of states to search per key before giving up
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = super::count_parser::<u64>(1..=1 << 30))]
    budget: u64,
    /// Initial value of registers, which start empty by default; `any` allows a different one for each
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    initial: Option<String>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// Checks histories, or converts one to another format.
pub(super) fn history(arguments: &HistoryArguments) -> Result<u8, CliError> {
    if arguments.to.is_some() && arguments.files.len() > 1 {
        return input_error("--to accepts only one file");
    }
    let mut statuses = Vec::new();
    let mut verdicts = Vec::new();
    for file in &arguments.files {
        let history = match load_history(file, arguments.written) {
            Ok(history) => history,
            Err(error) => {
                statuses.push(error.report());
                continue;
            }
        };
        for notice in history.notices() {
            print_message(&format!("{file}: note: {notice}"));
        }
        match arguments.to {
            Some(ConversionFormat::Jsonl) => return print_data(history.jsonl().as_bytes()),
            Some(ConversionFormat::Edn) => return print_data(history.edn().as_bytes()),
            None => {}
        }
        let is_empty = history.operation_count() == 0;
        let check =
            history.check_with(&HistoryOptions { budget: arguments.budget, initial: arguments.initial.clone() })?;
        if is_empty {
            print_message(&format!("{file}: note: the history has no operations to check"));
        }
        statuses.push(check.status().exit_code());
        match arguments.format {
            OutputFormat::Json => verdicts.push(check.json()),
            OutputFormat::Text => _ = print_data(check.text().as_bytes())?,
        }
    }
    if arguments.format == OutputFormat::Json {
        print_data(format!("{:#}\n", Json::Array(verdicts)).as_bytes())?;
    }
    // An unreadable file takes precedence over a violation, and a violation over an inconclusive history.
    Ok([EXIT_BAD_INPUT, EXIT_VIOLATED, EXIT_INCONCLUSIVE]
        .into_iter()
        .find(|status| statuses.contains(status))
        .unwrap_or(EXIT_OK))
}

fn load_history(file: &str, input_format: Option<InputFormat>) -> Result<History, CliError> {
    let format = input_format.map(|input_format| match input_format {
        InputFormat::Etcd => HistoryFormat::Etcd,
        InputFormat::Edn => HistoryFormat::Edn,
        InputFormat::Jsonl => HistoryFormat::Jsonl,
    });
    if file != "-" {
        return Ok(History::load(file, format)?);
    }
    Ok(History::from_reader(file, super::load::lock_stdin(), format)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exit_status(text: &str, budget: u64) -> u8 {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let file = directory.path().join("history");
        std::fs::write(&file, text).expect("it can be written");
        let files = vec![file.to_string_lossy().into_owned()];
        history(&HistoryArguments { files, written: None, to: None, budget, initial: None, format: OutputFormat::Json })
            .unwrap_or_else(CliError::report)
    }

    const LOG: &str = "{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0, :type :ok, :f :write}\n\
        {:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read, :value 1}\n";

    #[test]
    fn exit_status_reflects_verdict() {
        assert_eq!(exit_status(LOG, 100), EXIT_OK);
        assert_eq!(exit_status(&LOG.replace("read, :value 1", "read, :value 2"), 100), EXIT_VIOLATED);
        assert_eq!(exit_status(LOG, 1), EXIT_OK);
        assert_eq!(exit_status(&LOG.repeat(2), 1), EXIT_INCONCLUSIVE);
        assert_eq!(exit_status("", 100), EXIT_INCONCLUSIVE);
        assert_eq!(exit_status("what is this?", 100), EXIT_BAD_INPUT);
        assert_eq!(
            exit_status(&LOG.replace(":process 0, :type :ok, :f :read", ":process 1, :type :ok, :f :read"), 9),
            EXIT_BAD_INPUT
        );
    }

    #[test]
    fn report_names_non_linearizable_operation() {
        let text = LOG.replace("read, :value 1", "read, :value 2");
        let report = History::from_bytes("h", text.into(), None).expect("it is a history").check().text();
        assert_eq!(
            report,
            "h: register, 2 operations on 1 key\n  not linearizable, not a regular register\n    \
             cannot be ordered: invoked on line 3, returned on line 4: process 0 read 2\n    \
             related:           invoked on line 1, returned on line 2: process 0 wrote 1\n"
        );
    }
}
