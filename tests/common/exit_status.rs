//! Variants of [`Folder::run`] and [`Folder::assert_exit`] as free functions. Prefer the methods in new tests.
//!
//! Both forms honour `DYNAMO_SIM` and return the output. These functions differ in two ways: they use that binary even
//! with `--mutant`, and a slash in an expected string does not match a Windows path separator.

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
