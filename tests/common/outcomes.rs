//! A green result has judged all that was asked, or names what it has not. `DYNAMO_SIM` names another program to test.

use std::process::{Command, Output};

use crate::common::{Folder, one_line, printed, status, tested_program};

pub fn run(folder: &Folder, arguments: &str) -> Output {
    let mut program = Command::new(tested_program());
    program.args(arguments.split_whitespace()).current_dir(folder.path()).output().expect("the program starts")
}

/// Asserts the exit status, and that all of `says` is printed. Returns what was printed, in one line.
#[track_caller]
pub fn exits(folder: &Folder, arguments: &str, code: i32, says: &[&str]) -> String {
    let output = run(folder, arguments);
    let said = one_line(&printed(&output));
    assert!(
        status(&output) == code && says.iter().all(|it| said.contains(it)),
        "{arguments}: {}: {said}",
        status(&output)
    );
    said
}
