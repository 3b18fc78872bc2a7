//! Exit status assertions, for testing that a passing command has checked everything requested or lists what it
//! skipped.
//!
//! Set `DYNAMO_SIM` to test a different binary.

use std::process::{Command, Output};

use crate::common::{Folder, combined_output, one_line, status, tested_program};

pub fn run(folder: &Folder, arguments: &str) -> Output {
    let mut program = Command::new(tested_program());
    program.args(arguments.split_whitespace()).current_dir(folder.path()).output().expect("the program starts")
}

/// Asserts the exit status and that every `expected` string is printed. Returns the output with whitespace collapsed.
#[track_caller]
pub fn assert_exit(folder: &Folder, arguments: &str, code: i32, expected: &[&str]) -> String {
    let output = run(folder, arguments);
    let text = one_line(&combined_output(&output));
    assert!(
        status(&output) == code && expected.iter().all(|part| text.contains(part)),
        "{arguments}: {}: {text}",
        status(&output)
    );
    text
}
