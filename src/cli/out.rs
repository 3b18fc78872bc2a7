//! Output: styles only for terminals, and no error if the reader closes the pipe.

use std::io::{IsTerminal, Write};
use std::path::Path;

use super::{BAD_INPUT, HELD, NO_OUTPUT};
use crate::report::OutputError;
use crate::report::terminal::Title;
use crate::scenario::Loaded;
use crate::scenario::errors::Errors;

/// Why a command ends early.
pub(super) struct Stop {
    /// The exit status.
    pub status: u8,
    /// The message on standard error.
    pub why: String,
}

impl Stop {
    /// Prints the reason; returns the exit status.
    pub fn say(self) -> u8 {
        say(&self.why);
        self.status
    }
}

impl From<String> for Stop {
    fn from(why: String) -> Stop {
        Stop { status: BAD_INPUT, why }
    }
}

impl From<Errors> for Stop {
    fn from(errors: Errors) -> Stop {
        Stop::from(if is_heard_by_a_person() { errors.render() } else { errors.to_string() })
    }
}

impl From<OutputError> for Stop {
    fn from(error: OutputError) -> Stop {
        Stop { status: NO_OUTPUT, why: error.to_string() }
    }
}

/// Turns what is wrong with a file into the reason to stop.
pub(super) fn about(file: &str) -> impl Fn(String) -> Stop {
    move |reason| Stop::from(format!("{file}: {reason}"))
}

/// Makes sure that a file can be written, and that none is overwritten without being asked to.
pub(super) fn may_write(path: &Path, force: bool) -> Result<(), Stop> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let why = if path.is_dir() {
        "is a directory"
    } else if path.exists() && !force {
        "is there already; --force overwrites it"
    } else if folder.is_some_and(|folder| !folder.is_dir()) {
        "there is no such directory"
    } else {
        return Ok(());
    };
    Err(OutputError { path: path.to_path_buf(), reason: why.into() }.into())
}

/// Prints data as it is. Returns the exit status of a command that has done its work with it.
pub(super) fn print_data(bytes: &[u8]) -> Result<u8, Stop> {
    written(std::io::stdout().lock().write_all(bytes))
}

/// Prints a text with styles, which are removed unless the output is a terminal.
pub(super) fn print_styled(text: &str) -> Result<u8, Stop> {
    written(anstream::stdout().lock().write_all(text.as_bytes()))
}

/// The exit status after printing.
pub(super) fn written(result: std::io::Result<()>) -> Result<u8, Stop> {
    match result {
        // The reader has closed the pipe: `dynamo-sim … | head`.
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(Stop { status: NO_OUTPUT, why: format!("standard output: {error}") })
        }
        _ => Ok(HELD),
    }
}

/// Prints a message to standard error. Errors are ignored.
pub(super) fn say(text: &str) {
    let _ = writeln!(anstream::stderr().lock(), "{}", text.trim_end());
}

/// Replaces the last status line; an empty text removes it.
pub(super) fn say_again(text: &str) {
    let mut stream = anstream::stderr().lock();
    let _ = write!(stream, "\r\x1b[K{text}");
    let _ = stream.flush();
}

/// Columns of the terminal; 100 where there is none, so that files and pipes always get the same text.
fn terminal_width() -> usize {
    let width =
        if std::io::stdout().is_terminal() { terminal_size::terminal_size().map(|(width, _)| width.0) } else { None };
    width.map_or(100, usize::from).max(40)
}

/// What stands above results on a terminal.
pub(super) fn title<'a>(loaded: &'a Loaded, notices: &'a [String]) -> Title<'a> {
    Title { name: &loaded.name, about: &loaded.about, notices, width: terminal_width() }
}

/// Whether standard error is a terminal.
pub(super) fn is_heard_by_a_person() -> bool {
    std::io::stderr().is_terminal()
}
