//! Runs the `dynamo-sim` binary and inspects its output.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::Value as Json;

use super::{Folder, assert_line, root};

/// Path of the binary that Cargo built for these tests.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_dynamo-sim");

/// Returns the binary named by `DYNAMO_SIM`, usually a release build.
pub fn program_from_env() -> Option<PathBuf> {
    std::env::var_os("DYNAMO_SIM").map(PathBuf::from)
}

/// Returns the binary under test: `DYNAMO_SIM` if set, otherwise `PROGRAM`.
pub fn tested_program() -> PathBuf {
    program_from_env().unwrap_or(PROGRAM.into())
}

/// Builds a command with no standard input and with captured output.
pub fn program(arguments: &[&str], directory: &Path) -> Command {
    // `--mutant` enables a deliberate bug that release builds lack, and `DYNAMO_SIM` usually names a release build.
    let executable = if arguments.contains(&"--mutant") { PROGRAM.into() } else { tested_program() };
    let mut command = Command::new(executable);
    command.args(arguments).current_dir(directory).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

pub fn run(arguments: &[&str], directory: &Path) -> Output {
    program(arguments, directory).output().expect("the program starts")
}

/// Runs the program in the repository root. Returns its exit status, standard output and standard error.
pub fn run_in_root(arguments: &[&str]) -> (i32, String, String) {
    let output = run(arguments, root());
    (status(&output), text(&output.stdout), text(&output.stderr))
}

/// Runs `trace`, asserts that it succeeds, and returns its standard output.
#[track_caller]
pub fn trace_stdout(arguments: &[&str]) -> String {
    let (status, stdout, stderr) = run_in_root(&[&["trace"], arguments].concat());
    assert_eq!(status, 0, "{stderr}");
    stdout
}

pub fn status(output: &Output) -> i32 {
    output.status.code().expect("it was not killed")
}

/// Decodes program output, dropping the progress lines that it logs once a minute on a busy machine.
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

/// Returns standard output [without the override list](without_overrides), followed by standard error.
pub fn combined_output(output: &Output) -> String {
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

/// Collapses whitespace to single spaces, so that a test does not depend on line wrapping.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the first `lines` lines of the output, joined into one.
pub fn first_lines(lines: usize, screen: &str) -> String {
    one_line(&screen.lines().take(lines).collect::<Vec<_>>().join(" "))
}

/// Asserts the exit status and the error message, and that there is no data on standard output and no panic.
#[track_caller]
pub fn assert_command_refused(output: &Output, code: i32, expected: &str) {
    let stderr = text(&output.stderr);
    assert_eq!(status(output), code, "{stderr}");
    assert!(output.stdout.is_empty(), "data on standard output: {}", text(&output.stdout));
    assert!(
        contains_normalized(&stderr, expected) && !stderr.contains("panicked"),
        "{stderr:?} does not say {expected:?}"
    );
}

/// Like `str::contains`, but also matches native path separators, because tests use slashes on every platform.
fn contains_normalized(output: &str, part: &str) -> bool {
    output.contains(part) || output.replace(std::path::MAIN_SEPARATOR, "/").contains(part)
}

/// Methods that run the program in this folder. `arguments` is split on whitespace.
impl Folder {
    pub fn command(&self, arguments: &str) -> Command {
        program(&arguments.split_whitespace().collect::<Vec<_>>(), self.path())
    }

    pub fn run(&self, arguments: &str) -> Output {
        self.command(arguments).output().expect("the program starts")
    }

    /// Asserts that the command succeeds, and returns its standard output [without the override
    /// list](without_overrides).
    #[track_caller]
    pub fn run_ok(&self, arguments: &str) -> String {
        let output = self.run(arguments);
        assert_eq!(status(&output), 0, "{arguments}: {}", text(&output.stderr));
        without_overrides(&text(&output.stdout))
    }

    #[track_caller]
    pub fn assert_refused(&self, arguments: &str, code: i32, expected: &str) {
        assert_command_refused(&self.run(arguments), code, expected);
    }

    /// Like [`Folder::assert_refused`], but one line of the error message must contain all `parts`.
    #[track_caller]
    pub fn assert_refused_with(&self, arguments: &str, code: i32, parts: &[&str]) {
        let output = self.run(arguments);
        assert_command_refused(&output, code, "");
        assert_line(&text(&output.stderr), parts);
    }

    /// Asserts the exit status. Returns [both streams](combined_output) with their line breaks, for [`assert_line`].
    #[track_caller]
    pub fn run_expecting(&self, arguments: &str, code: i32) -> String {
        let output = self.run(arguments);
        let screen = combined_output(&output);
        assert_eq!(status(&output), code, "{arguments}: {screen}");
        screen
    }

    /// Runs a command with `--format json`, asserts the exit status, and parses standard output.
    #[track_caller]
    pub fn json_output(&self, arguments: &str, code: i32) -> Json {
        let output = self.run(&format!("{arguments} --format json"));
        assert_eq!(status(&output), code, "{arguments}: {}", combined_output(&output));
        serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{arguments}: {error}"))
    }

    /// Asserts the exit status and that every `expected` string is printed. Returns both streams as one line.
    #[track_caller]
    pub fn assert_exit(&self, arguments: &str, code: i32, expected: &[&str]) -> String {
        let output = self.run(arguments);
        let combined = one_line(&combined_output(&output));
        assert_eq!(status(&output), code, "{arguments}: {combined}");
        for part in expected {
            assert!(contains_normalized(&combined, part), "{arguments} does not say {part:?}: {combined}");
        }
        combined
    }
}
