//! Tests of repeated commands in one folder: finished results are never lost, and outdated ones never pass as current.

mod addresses;
mod copied;
mod exhaustive_check;
#[cfg(unix)]
mod force_overwrite;
mod input_protection;
#[cfg(unix)]
mod kept_work;
mod latest_results;
#[cfg(unix)]
mod numbering;
mod random_sequences;
mod repeated_runs;
mod scenario_hash;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::common::{Folder, entries, folder, scenario_text};

/// Creates a folder with two scenarios whose strict quorums overlap, so that no read is stale.
fn project() -> Folder {
    let scenario = scenario_text("folders/small").replace(r#""1s""#, r#""200ms""#);
    folder(&[("a.json", &scenario), ("b.json", &scenario)])
}

#[track_caller]
fn edit(folder: &Folder, file: &str, old: &str, new: &str) {
    let text = folder.read(file);
    assert!(text.contains(old), "{file} lacks {old}: {text}");
    folder.write(file, text.replace(old, new));
}

fn weaken_read_quorum(folder: &Folder, file: &str) {
    edit(folder, file, r#""r": 2"#, r#""r": 1"#);
}

type Snapshot = BTreeMap<PathBuf, Vec<u8>>;

/// Reads all files below `directory`, recursively.
fn snapshot(directory: &Path) -> Snapshot {
    let mut files = Snapshot::new();
    for path in entries(directory) {
        if path.is_dir() {
            files.extend(snapshot(&path));
        } else if let Ok(bytes) = fs::read(&path) {
            files.insert(path, bytes);
        }
    }
    files
}

/// Returns the arguments of each `compare` command that the output suggests.
fn suggested_comparisons(screen: &str) -> Vec<String> {
    let mut commands = Vec::new();
    for rest in screen.split("dynamo-sim compare ").skip(1) {
        let paths: Vec<&str> = rest.split_whitespace().take(2).collect();
        commands.push(format!("compare {}", paths.join(" ")));
    }
    commands
}

/// Returns the options that a refusal suggests for replacing the existing files.
#[cfg(unix)]
fn suggested_force_options(message: &str) -> Option<&str> {
    let in_backticks = message.split('`').skip(1).step_by(2).find(|options| options.ends_with("--force"));
    in_backticks.or_else(|| message.matches("--force").next())
}

/// Starts a long sweep and sends SIGINT once it has stored a run. A refused command exits on its own.
#[cfg(unix)]
fn interrupt(folder: &Folder, arguments: &str) -> std::process::Output {
    use crate::common::{Process, wait_until};

    let before = journals(folder.path());
    let mut process = Process::start(&mut folder.command(arguments));
    wait_until("a run is stored", || {
        process.has_ended() || journals(folder.path()).iter().any(|journal| !before.contains(journal))
    });
    process.signal("INT");
    process.output()
}

/// Returns the path and contents of each partial journal that holds at least one run.
#[cfg(unix)]
fn journals(directory: &Path) -> Vec<(PathBuf, String)> {
    let subdirs = entries(directory).into_iter().filter(|path| path.is_dir());
    let mut found: Vec<_> = subdirs.flat_map(|path| journals(&path)).collect();
    let text = fs::read_to_string(directory.join("journal.partial")).unwrap_or_default();
    if text.matches('\n').count() > 1 {
        found.push((directory.into(), text));
    }
    found
}
