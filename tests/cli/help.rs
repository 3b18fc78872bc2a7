//! Tests `--help` and `--version`.

use crate::common::{folder, run, status, text};

#[test]
fn help_and_version_work_even_with_an_invalid_file() {
    let directory = folder(&[("bad.json", "{")]);
    for arguments in
        [&["--help"][..], &["--version"], &["run", "--help"], &["run", "bad.json", "--help"], &["help", "run"]]
    {
        let output = run(arguments, directory.path());
        assert_eq!(status(&output), 0, "{arguments:?}: {}", text(&output.stderr));
        assert!(!output.stdout.is_empty());
    }
}

#[test]
fn help_has_groups_and_examples() {
    let directory = folder(&[]);
    let help = |arguments: &[&str]| text(&run(arguments, directory.path()).stdout);
    let top_level = help(&["--help"]);
    assert!(top_level.contains("\nRuns:\n  run ") && top_level.contains("\nOptions:\n"), "{top_level}");
    for command in ["run", "sweep", "check", "plot"] {
        let command_help = help(&[command, "--help"]);
        let examples = command_help.split("Examples:\n").nth(1).unwrap_or_else(|| panic!("{command_help}"));
        assert!(examples.lines().count() >= 2, "{command_help}");
        for example in examples.lines() {
            assert!(example.starts_with(&format!("  dynamo-sim {command}")), "{example}");
        }
    }
}

#[test]
fn help_begins_with_examples_of_the_main_commands() {
    let help = folder(&[]).run_ok("--help");
    let commands = help.lines().take(6).filter_map(|line| line.strip_prefix("  dynamo-sim ")?.split(' ').next());
    assert_eq!(Vec::from_iter(commands), ["run", "check", "sweep", "plot"]);
}
