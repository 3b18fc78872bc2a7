//! Runs the program and reads what it printed.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use super::{Folder, root};

/// The program of this build.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_dynamo-sim");

/// The program that `DYNAMO_SIM` names, usually a release build.
pub fn other_build() -> Option<PathBuf> {
    std::env::var_os("DYNAMO_SIM").map(PathBuf::from)
}

/// The program that tests start: that of `DYNAMO_SIM`, or else that of this build.
pub fn tested_program() -> PathBuf {
    other_build().unwrap_or(PROGRAM.into())
}

/// A command without input, whose output is captured.
pub fn program(arguments: &[&str], directory: &Path) -> Command {
    // A release build has no seeded bugs.
    let executable = if arguments.contains(&"--mutant") { PROGRAM.into() } else { tested_program() };
    let mut command = Command::new(executable);
    command.args(arguments).current_dir(directory).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

pub fn run(arguments: &[&str], directory: &Path) -> Output {
    program(arguments, directory).output().expect("the program starts")
}

/// Runs the program in the checkout. Returns its exit status, standard output and standard error.
pub fn run_in_root(arguments: &[&str]) -> (i32, String, String) {
    let output = run(arguments, root());
    (status(&output), text(&output.stdout), text(&output.stderr))
}

/// The output of a `trace` command that must succeed.
#[track_caller]
pub fn traced(arguments: &[&str]) -> String {
    let (status, out, said) = run_in_root(&[&["trace"], arguments].concat());
    assert_eq!(status, 0, "{said}");
    out
}

pub fn status(output: &Output) -> i32 {
    output.status.code().expect("it was not killed")
}

/// What the program printed, without the lines of progress that it logs each minute on a busy machine.
pub fn text(bytes: &[u8]) -> String {
    let text = str::from_utf8(bytes).expect("it is UTF-8");
    text.split_inclusive('\n').filter(|line| !is_logged_progress(line)).collect()
}

fn is_logged_progress(line: &str) -> bool {
    let Some((_, times)) = line.trim_end().rsplit_once("; ") else { return false };
    let Some((elapsed, _)) = times.split_once(" so far") else { return false };
    let is_on_a_terminal = line.contains('\r');
    !is_on_a_terminal && (elapsed.ends_with(" s") || elapsed.ends_with(" min"))
}

/// Standard output [without its overrides](without_overrides), then standard error.
pub fn printed(output: &Output) -> String {
    without_overrides(&text(&output.stdout)) + &text(&output.stderr)
}

/// Removes the header's list of overrides. It echoes the command, so it would satisfy any assertion that a message
/// names an overridden field.
pub fn without_overrides(output: &str) -> String {
    let mut kept = String::new();
    let mut is_in_list = false;
    for line in output.split_inclusive('\n') {
        is_in_list = line.starts_with("  overrides: ") || is_in_list && line.starts_with("    ");
        if !is_in_list {
            kept += line;
        }
    }
    kept
}

/// The text with single spaces between words, so that a test does not depend on line wrapping.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The first lines of a screen, as one line.
pub fn first_lines(lines: usize, screen: &str) -> String {
    one_line(&screen.lines().take(lines).collect::<Vec<_>>().join(" "))
}

/// Asserts the exit status and the error message, and that there is no data on standard output and no panic.
#[track_caller]
pub fn refused(output: &Output, code: i32, says: &str) {
    let said = text(&output.stderr);
    assert_eq!(status(output), code, "{said}");
    assert!(output.stdout.is_empty(), "data on standard output: {}", text(&output.stdout));
    assert!(mentions(&said, says) && !said.contains("panicked"), "{said:?} does not say {says:?}");
}

/// Tests spell paths with slashes on every system.
fn mentions(said: &str, part: &str) -> bool {
    said.contains(part) || said.replace(std::path::MAIN_SEPARATOR, "/").contains(part)
}

/// Commands that run in the folder. Their arguments are separated by spaces.
impl Folder {
    pub fn command(&self, arguments: &str) -> Command {
        program(&arguments.split_whitespace().collect::<Vec<_>>(), self.path())
    }

    pub fn run(&self, arguments: &str) -> Output {
        self.command(arguments).output().expect("the program starts")
    }

    /// The standard output of a command that must succeed, [without its overrides](without_overrides).
    #[track_caller]
    pub fn ok(&self, arguments: &str) -> String {
        let output = self.run(arguments);
        assert_eq!(status(&output), 0, "{arguments}: {}", text(&output.stderr));
        without_overrides(&text(&output.stdout))
    }

    #[track_caller]
    pub fn refused(&self, arguments: &str, code: i32, says: &str) {
        refused(&self.run(arguments), code, says);
    }

    /// Asserts the exit status and that all of `says` is printed. Returns both streams in one line.
    #[track_caller]
    pub fn exits(&self, arguments: &str, code: i32, says: &[&str]) -> String {
        let output = self.run(arguments);
        let said = one_line(&printed(&output));
        assert_eq!(status(&output), code, "{arguments}: {said}");
        for part in says {
            assert!(mentions(&said, part), "{arguments} does not say {part:?}: {said}");
        }
        said
    }
}
