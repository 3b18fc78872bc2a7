//! `replay --verify`: simulates the same run in this process and in another, and compares them event by event.
//!
//! The other process prints one line for each event: its number, the digest so far, and its trace. A full pipe makes it
//! wait; a closed one ends it.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use super::out::{Stop, print_data, say, status_after_write};
use super::trace::RunSelector;
use super::{NO_OUTPUT, load};
use crate::Trace;

/// Separates the lines of an event; no line contains it.
const LINE_SEPARATOR: &str = "\u{1e}";

/// The executable and the leading arguments that start this program, if it is not the current executable.
#[expect(clippy::disallowed_types, reason = "it is a property of the process")]
static LAUNCHER: std::sync::OnceLock<(OsString, Vec<OsString>)> = std::sync::OnceLock::new();

/// Sets how the other process is started.
pub(super) fn launch_with(launcher: (OsString, Vec<OsString>)) {
    LAUNCHER.get_or_init(|| launcher);
}

/// A command that starts this program.
fn this_program() -> io::Result<Command> {
    let Some((executable, arguments)) = LAUNCHER.get() else { return super::apart::this_executable() };
    let mut command = Command::new(executable);
    command.args(arguments);
    Ok(command)
}

/// The description of the run that the other process repeats.
pub(super) struct Twin<'a> {
    pub which: &'a RunSelector,
    /// The text of the scenario, which is passed on because standard input can be read only once.
    pub text: &'a str,
    pub seed: u64,
    pub setting: usize,
}

/// Simulates a run and passes on one line for each event, until `each` fails. Returns the number of events and the
/// digest.
fn simulate<E>(trace: &Trace, mut each: impl FnMut(&str) -> Result<(), E>) -> Result<(u64, u128), E> {
    trace
        .step_through(|events, digest, lines| each(&format!("{events}\t{digest:032x}\t{}", lines.join(LINE_SEPARATOR))))
}

/// The work of the other process: prints one line for each event.
pub(super) fn stream(trace: &Trace) -> Result<u8, Stop> {
    super::meter::stop();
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

impl Twin<'_> {
    fn start(&self) -> io::Result<(ChildGuard, BufReader<ChildStdout>)> {
        let mut command = this_program()?;
        command.args(["replay", "--stream", "--seed", &self.seed.to_string(), "--setting", &self.setting.to_string()]);
        if self.which.chaos {
            command.arg("--chaos");
        }
        for (path, value) in &self.which.set {
            command.arg(format!("--set={path}={value}"));
        }
        command.arg(format!("--max-memory={}B", load::memory_limit()));
        command.arg("--").arg(&self.which.file);
        let is_piped = self.which.file == "-";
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

/// Simulates a run and compares it with the other process. Returns the digest if both are equal.
pub(super) fn verify(trace: &Trace, twin: &Twin<'_>) -> Result<Option<u128>, Stop> {
    let broken = |error: io::Error| Stop { status: NO_OUTPUT, why: format!("the second process: {error}") };
    let (mut other, mut output) = twin.start().map_err(broken)?;
    let mut theirs = String::new();
    // The closure fails at the first difference, or if the other process gives no line to compare with.
    let compared = simulate(trace, |mine| {
        theirs.clear();
        output.read_line(&mut theirs).map_err(Err)?;
        let theirs = theirs.trim_end_matches('\n');
        if theirs == mine { Ok(()) } else { Err(Ok(difference(mine, theirs))) }
    });
    let (text, digest) = match compared {
        Ok((events, digest)) => {
            // The child's last line has been read, so it is about to exit.
            if let Err(error) = other.0.wait() {
                say(&broken(error).why);
            }
            (format!("two processes, {events} events, the same run: digest {digest:032x}\n"), Some(digest))
        }
        Err(apart) => (apart.map_err(broken)?, None),
    };
    print_data(text.as_bytes())?;
    Ok(digest)
}

/// Describes the first difference.
fn difference(mine: &str, theirs: &str) -> String {
    let event = mine.split('\t').next().unwrap_or_default();
    let [mine, theirs] = [mine, theirs].map(PrintedEvent::parse);
    let index = match (&mine, &theirs) {
        (Some(mine), Some(theirs)) => mine.first_different_line(theirs),
        _ => 0,
    };
    let [here, there] = [mine, theirs].map(|side| match side {
        Some(printed) => printed.describe_line(index),
        None => "the run ended early".into(),
    });
    format!("the runs first differ at event {event}\n  here:  {here}\n  there: {there}\n")
}

struct PrintedEvent<'a> {
    number: &'a str,
    digest: &'a str,
    lines: Vec<&'a str>,
}

impl PrintedEvent<'_> {
    fn parse(text: &str) -> Option<PrintedEvent<'_>> {
        let (number, rest) = text.split_once('\t')?;
        let (digest, lines) = rest.split_once('\t')?;
        Some(PrintedEvent { number, digest, lines: lines.split(LINE_SEPARATOR).collect() })
    }

    /// 0 if only the digests differ.
    fn first_different_line(&self, other: &PrintedEvent<'_>) -> usize {
        let count = self.lines.len().max(other.lines.len());
        (0..count).find(|index| self.lines.get(*index) != other.lines.get(*index)).unwrap_or(0)
    }

    fn describe_line(&self, index: usize) -> String {
        let text = self.lines.get(index).unwrap_or(&"nothing more at this event");
        format!("event {}, digest {}\n    {text}", self.number, self.digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_shows_the_first_unequal_lines() {
        let text = difference("7\tab\tone\u{1e}two\u{1e}three", "7\tcd\tone\u{1e}other");
        assert_eq!(
            text,
            "the runs first differ at event 7\n  here:  event 7, digest ab\n    two\n  there: event 7, digest cd\n    other\n"
        );
        let text = difference("7\tab\tone", "7\tcd\tone");
        assert!(text.contains("digest ab\n    one") && text.contains("digest cd\n    one"), "{text}");
        let text = difference("8\tab\tone\u{1e}two", "8\tab\tone");
        assert!(text.contains("nothing more at this event"), "{text}");
        assert!(difference("8\tab\tone", "").contains("there: the run ended early"));
    }
}
