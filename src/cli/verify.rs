//! `replay --verify`: simulates the same run in this process and in another, and compares them event by event.
//!
//! The other process prints one line per event: its number, the digest so far, and its trace. It blocks while the pipe
//! is full, and exits when the pipe is closed.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use super::output::{CliError, print_data, print_message, status_after_write};
use super::trace::RunSelector;
use super::{EXIT_OUTPUT_ERROR, load};
use crate::Trace;

/// Separates the lines of an event; no line contains it.
const LINE_SEPARATOR: &str = "\u{1e}";

/// The executable and the leading arguments that start this program, if it is not the current executable.
#[expect(clippy::disallowed_types, reason = "it is a property of the process")]
static LAUNCHER: std::sync::OnceLock<(OsString, Vec<OsString>)> = std::sync::OnceLock::new();

/// Sets how the other process is started.
pub(super) fn set_launcher(launcher: (OsString, Vec<OsString>)) {
    LAUNCHER.get_or_init(|| launcher);
}

/// Returns a command that starts this program, through the launcher if there is one.
fn program_command() -> io::Result<Command> {
    let Some((executable, arguments)) = LAUNCHER.get() else { return super::subprocess::current_exe_command() };
    let mut command = Command::new(executable);
    command.args(arguments);
    Ok(command)
}

/// The run that the other process must repeat.
pub(super) struct ReferenceRun<'a> {
    pub selector: &'a RunSelector,
    /// The scenario's text, which is piped to the other process because standard input can be read only once.
    pub text: &'a str,
    pub seed: u64,
    pub setting: usize,
}

/// Simulates a run and calls `on_line` with one line per event, stopping if it returns an error. Returns the number of
/// events and the digest.
fn simulate<E>(trace: &Trace, mut on_line: impl FnMut(&str) -> Result<(), E>) -> Result<(u64, u128), E> {
    trace.step_through(|events, digest, lines| {
        on_line(&format!("{events}\t{digest:032x}\t{}", lines.join(LINE_SEPARATOR)))
    })
}

/// Prints one line per event. This is the entry point of the other process.
pub(super) fn stream(trace: &Trace) -> Result<u8, CliError> {
    super::progress::stop();
    let mut out = BufWriter::new(io::stdout().lock());
    let result = simulate(trace, |line| writeln!(out, "{line}"));
    status_after_write(result.and_then(|_| out.flush()))
}

/// A process that is killed when this value is dropped.
struct ChildGuard(Child);

impl Drop for ChildGuard {
    fn drop(&mut self) {
        // The child may already have exited, so the error is ignored.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl ReferenceRun<'_> {
    fn spawn(&self) -> io::Result<(ChildGuard, BufReader<ChildStdout>)> {
        let mut command = program_command()?;
        command.args(["replay", "--stream", "--seed", &self.seed.to_string(), "--setting", &self.setting.to_string()]);
        if self.selector.chaos {
            command.arg("--chaos");
        }
        for (path, value) in &self.selector.set {
            command.arg(format!("--set={path}={value}"));
        }
        command.arg(format!("--max-memory={}B", load::memory_limit()));
        command.arg("--").arg(&self.selector.file);
        let is_piped = self.selector.file == "-";
        command.stdin(if is_piped { Stdio::piped() } else { Stdio::null() }).stdout(Stdio::piped());
        let mut child = ChildGuard(command.spawn()?);
        if let Some(mut input) = child.0.stdin.take() {
            // The process reads all input before it writes any output.
            input.write_all(self.text.as_bytes())?;
        }
        let output = child.0.stdout.take().expect("it was asked for");
        Ok((child, BufReader::new(output)))
    }
}

/// Simulates a run and compares it with the other process. Returns the digest if the runs are identical.
pub(super) fn verify(trace: &Trace, reference: &ReferenceRun<'_>) -> Result<Option<u128>, CliError> {
    let child_error =
        |error: io::Error| CliError { status: EXIT_OUTPUT_ERROR, message: format!("second process failed: {error}") };
    let (mut child, mut output) = reference.spawn().map_err(child_error)?;
    let mut remote = String::new();
    // The closure fails at the first difference, or if the other process gives no line to compare with.
    let result = simulate(trace, |local| {
        remote.clear();
        output.read_line(&mut remote).map_err(Err)?;
        let remote = remote.trim_end_matches('\n');
        if remote == local { Ok(()) } else { Err(Ok(describe_difference(local, remote))) }
    });
    let (text, digest) = match result {
        Ok((events, digest)) => {
            // The child's last line has been read, so it is about to exit.
            if let Err(error) = child.0.wait() {
                print_message(&child_error(error).message);
            }
            (format!("both processes produced the same run: {events} events, digest {digest:032x}\n"), Some(digest))
        }
        Err(mismatch) => (mismatch.map_err(child_error)?, None),
    };
    print_data(text.as_bytes())?;
    Ok(digest)
}

/// Describes the first difference.
fn describe_difference(local: &str, remote: &str) -> String {
    let event = local.split('\t').next().unwrap_or_default();
    let [local, remote] = [local, remote].map(StreamedEvent::parse);
    let index = match (&local, &remote) {
        (Some(local), Some(remote)) => local.first_different_line(remote),
        _ => 0,
    };
    let [here, there] = [local, remote].map(|side| match side {
        Some(printed) => printed.describe_line(index),
        None => "the run ended early".into(),
    });
    format!("the runs first differ at event {event}\n  this process:  {here}\n  other process: {there}\n")
}

/// An event parsed from a line of the stream.
struct StreamedEvent<'a> {
    number: &'a str,
    digest: &'a str,
    lines: Vec<&'a str>,
}

impl StreamedEvent<'_> {
    fn parse(text: &str) -> Option<StreamedEvent<'_>> {
        let (number, rest) = text.split_once('\t')?;
        let (digest, lines) = rest.split_once('\t')?;
        Some(StreamedEvent { number, digest, lines: lines.split(LINE_SEPARATOR).collect() })
    }

    /// Returns the index of the first line that differs, or 0 if only the digests differ.
    fn first_different_line(&self, other: &StreamedEvent<'_>) -> usize {
        let count = self.lines.len().max(other.lines.len());
        (0..count).find(|index| self.lines.get(*index) != other.lines.get(*index)).unwrap_or(0)
    }

    fn describe_line(&self, index: usize) -> String {
        let text = self.lines.get(index).unwrap_or(&"no more output for this event");
        format!("event {}, digest {}\n    {text}", self.number, self.digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn difference_shows_first_mismatched_lines() {
        let text = describe_difference("7\tab\tone\u{1e}two\u{1e}three", "7\tcd\tone\u{1e}other");
        assert_eq!(
            text,
            "the runs first differ at event 7\n  this process:  event 7, digest ab\n    two\n  \
             other process: event 7, digest cd\n    other\n"
        );
        let text = describe_difference("7\tab\tone", "7\tcd\tone");
        assert!(text.contains("digest ab\n    one") && text.contains("digest cd\n    one"), "{text}");
        let text = describe_difference("8\tab\tone\u{1e}two", "8\tab\tone");
        assert!(text.contains("no more output for this event"), "{text}");
        assert!(describe_difference("8\tab\tone", "").contains("other process: the run ended early"));
    }
}
