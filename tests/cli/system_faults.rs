//! Tests commands on a system that kills them, cannot sync files, or has a dumb terminal.

#![expect(clippy::disallowed_types, reason = "the compiled library is a constant, not state")]

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::LazyLock;

use super::replaced_files::{COMMANDS, finished_files, forced, project, write};
use crate::common::{Folder, combined_output, root, status};

static LIBRARY: LazyLock<PathBuf> = LazyLock::new(|| {
    let library = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("system-faults.so");
    let mut compiler = Command::new("cc");
    compiler.args(["-std=c23", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o"]).arg(&library);
    assert!(compiler.arg(root().join("tests/data/system/faults.c")).status().unwrap().success());
    library
});

fn run_with(project: &Folder, command: &str, variables: &[(&str, &str)]) -> Output {
    let mut process = project.command(&command.replace('\'', ""));
    process.env("LD_PRELOAD", &*LIBRARY).envs(variables.iter().copied()).output().unwrap()
}

/// Kills `command` at each of its renames and unlinks in turn, after `reset`. Repeating it must give the files that the
/// project has now. Returns the number of kills.
fn kill_and_repeat(project: &Folder, command: &str, reset: impl Fn()) -> usize {
    let expected = finished_files(project.path());
    for step in 1.. {
        reset();
        let killed = run_with(project, command, &[("KILL_AT", &step.to_string())]);
        // A suite survives the kill of its child.
        if killed.status.signal().is_none() && [0, 1, 3].contains(&status(&killed)) {
            return step - 1;
        }
        let mut repeated = run_with(project, command, &[]);
        if combined_output(&repeated).contains("--resume to continue") {
            repeated = run_with(project, &format!("{command} --resume"), &[]);
        }
        assert!([0, 1, 3].contains(&status(&repeated)), "{command}, kill {step}: {}", combined_output(&repeated));

        let actual = finished_files(project.path());
        for (path, bytes) in &expected {
            assert!(actual.get(path) == Some(bytes), "{command}, kill {step}: {} is lost", path.display());
        }
    }
    unreachable!()
}

#[test]
#[ignore = "slow"]
fn killed_repeat_keeps_what_the_first_command_requested() {
    let project = project();
    for (command, options) in
        [("run healthy.json -o run", "--history --show tail"), ("sweep healthy.json --seeds 2 -o sweep", "--long")]
    {
        write(&project, &format!("{command} {options}"));
        assert!(kill_and_repeat(&project, command, || ()) > 8);
    }
}

#[test]
#[ignore = "slow"]
fn every_command_can_be_repeated_after_a_kill_at_any_step() {
    let project = project();
    for command in COMMANDS {
        let before = finished_files(project.path());
        write(&project, command);
        let remove_output = || {
            for path in finished_files(project.path()).keys().filter(|path| !before.contains_key(*path)) {
                fs::remove_file(path).unwrap();
            }
        };
        // These refuse to replace a file that the killed command has finished.
        let needs_force = ["shrink", "fit", "example"].iter().any(|name| command.starts_with(name));
        let command = if needs_force { forced(command) } else { command.into() };
        assert!(kill_and_repeat(&project, &command, remove_output) > 0, "{command}");
    }
}

#[test]
fn results_are_written_without_fsync_but_not_after_a_disk_error() {
    const EIO: &str = "5";
    const EINVAL: &str = "22";
    const EOPNOTSUPP: &str = "95";
    for (error, code) in [(EINVAL, 0), (EOPNOTSUPP, 0), (EIO, 4)] {
        let project = project();
        let output = run_with(&project, "run healthy.json --history -o out", &[("FSYNC_ERROR", error)]);
        assert_eq!(status(&output), code, "{}", combined_output(&output));
        assert_eq!(project.join("out/history.jsonl").exists(), code == 0);
    }
}

#[test]
fn dumb_terminal_gets_progress_in_lines() {
    let variables = [("FAST_TERMINAL", "1"), ("TERM", "dumb")];
    let output = run_with(&project(), "sweep healthy.json --seeds 40 --set duration=3s -j 1", &variables);
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(errors.contains("so far") && !errors.contains('\r'), "{errors:?}");
}
