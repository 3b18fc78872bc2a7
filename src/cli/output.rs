//! Writes to standard output and standard error, and defines the error type of commands.
//!
//! Styles are only written to terminals, and a pipe closed by the reader is not an error.

use std::io::{IsTerminal, Write};
use std::path::Path;

use super::progress::with_line_cleared;
use super::{EXIT_BAD_INPUT, EXIT_OK, EXIT_OUTPUT_ERROR};
use crate::{Error, Results, escape_data, escape_styled};

/// An error that ends a command.
#[derive(Clone)]
pub(super) struct CliError {
    /// The exit status.
    pub status: u8,
    /// The message to print to standard error.
    pub message: String,
}

impl CliError {
    /// Prints the message and returns the exit status.
    pub(super) fn report(self) -> u8 {
        print_message(&self.message);
        self.status
    }
}

impl From<String> for CliError {
    fn from(message: String) -> CliError {
        CliError { status: EXIT_BAD_INPUT, message }
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> CliError {
        CliError {
            status: error.exit_code(),
            message: if is_stderr_terminal() { error.annotated() } else { error.to_string() },
        }
    }
}

/// Returns a usage or input error, such as for incompatible options.
pub(super) fn input_error<T>(message: impl Into<String>) -> Result<T, CliError> {
    Err(message.into().into())
}

/// Writes a file, and prints its path.
pub(super) fn write_and_print_path(path: &Path, bytes: impl AsRef<[u8]>) -> Result<u8, CliError> {
    crate::write_file(path, bytes)?;
    print_paths([path])
}

/// Fails if writing `bytes` to `path` would destroy a file of the user's. `explicit` is the path that the user gave.
pub(super) fn check_replaceable(explicit: Option<&Path>, path: &Path, bytes: &[u8]) -> Result<(), Error> {
    if explicit == Some(path) { crate::check_same_kind(path, bytes) } else { crate::check_own_output(path, bytes) }
}

/// Writes `text` to the path that the user gave, or else replaces whatever is at `default`. Prints the path.
pub(super) fn write_or_replace_default(explicit: Option<&Path>, default: &Path, text: &str) -> Result<u8, CliError> {
    let Some(path) = explicit else {
        crate::replace_file(default, text.as_bytes()).map_err(Error::from)?;
        return print_paths([default]);
    };
    write_and_print_path(path, text)
}

/// Prints one path per line.
pub(super) fn print_paths(paths: impl IntoIterator<Item: AsRef<Path>>) -> Result<u8, CliError> {
    print_data(paths.into_iter().map(|path| format!("{}\n", path.as_ref().display())).collect::<String>().as_bytes())
}

/// Prints a result file. Unless the output is a terminal, the file is streamed, since it may be larger than memory.
pub(super) fn print_result_file(results: &Results, name: &str) -> Result<u8, CliError> {
    if std::io::stdout().is_terminal() {
        return print_data(&results.file(name)?);
    }
    status_after_write(std::io::copy(&mut results.reader(name)?, &mut std::io::stdout().lock()).map(drop))
}

/// Prints the rendered results and a suggested next command. For a scenario with nothing to simulate, prints the
/// `nines` estimate instead, unless details were requested.
pub(super) fn print_results(results: &Results, text: &str, has_details: bool) -> Result<u8, CliError> {
    let policies = super::load::policies();
    match results.fallback_nines(policies) {
        Some(nines) if !has_details => print_styled(&format!(
            "{}\nNo `duration` is set, so these risks are computed, not simulated.\nTo write them to result \
             files, use `dynamo-sim nines`.\n",
            nines.text(terminal_width())
        )),
        _ => print_styled(&format!("{text}{}\n", results.next_step(policies, has_details))),
    }
}

/// Prints data to standard output and returns `EXIT_OK`. Control characters are escaped only on a terminal.
pub(super) fn print_data(bytes: &[u8]) -> Result<u8, CliError> {
    let escaped = match std::str::from_utf8(bytes) {
        Ok(text) if std::io::stdout().is_terminal() => Some(escape_data(text)),
        _ => None,
    };
    status_after_write(with_line_cleared(|| {
        std::io::stdout().lock().write_all(escaped.as_ref().map_or(bytes, String::as_bytes))
    }))
}

/// Prints styled text. The styles are stripped unless the output is a terminal.
pub(super) fn print_styled(text: &str) -> Result<u8, CliError> {
    status_after_write(with_line_cleared(|| anstream::stdout().lock().write_all(escape_styled(text).as_bytes())))
}

/// Converts the result of writing to standard output into an exit status.
pub(super) fn status_after_write(result: std::io::Result<()>) -> Result<u8, CliError> {
    match result {
        // A broken pipe is not an error: the reader has seen enough, as in `dynamo-sim … | head`.
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(CliError { status: EXIT_OUTPUT_ERROR, message: format!("cannot write to standard output: {error}") })
        }
        _ => Ok(EXIT_OK),
    }
}

/// Prints a message to standard error. Errors are ignored.
pub(super) fn print_message(text: &str) {
    with_line_cleared(|| write_stderr_line(text));
}

/// Writes a line to standard error without first clearing the progress line.
pub(super) fn write_stderr_line(text: &str) {
    let _ = writeln!(anstream::stderr().lock(), "{}", escape_styled(text.trim_end()));
}

/// Returns the terminal width in columns, or 100 without a terminal, so that files and pipes always get the same text.
pub(super) fn terminal_width() -> usize {
    // The output of a suite's child process is printed by its parent.
    if let Some(width) = super::suite::parent_terminal_width() {
        return width;
    }
    let width =
        if std::io::stdout().is_terminal() { terminal_size::terminal_size().map(|(width, _)| width.0) } else { None };
    width.map_or(100, usize::from).max(40)
}

pub(super) fn is_stderr_terminal() -> bool {
    std::io::stderr().is_terminal()
}

/// Prints a note for each requested check that was not evaluated. Used with formats such as CSV, which have no place
/// for this information.
pub(super) fn print_omissions(results: &Results) {
    for sentence in &results.omissions() {
        print_message(&format!("note: {sentence}"));
    }
}
