//! The second and third command in one folder: nothing that is finished gets lost, and nothing outdated passes as new.

mod copied;
mod exhaustive_check;
#[cfg(unix)]
mod force_overwrite;
mod input_protection;
mod latest_results;
#[cfg(unix)]
mod random_sequences;
mod scenario_hash;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::common::{Folder, entries, folder, scenario_text};

/// Two scenarios whose strict quorums overlap, so that no read is stale.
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

fn lose_the_guarantee(folder: &Folder, file: &str) {
    edit(folder, file, r#""r": 2"#, r#""r": 1"#);
}

type Snapshot = BTreeMap<PathBuf, Vec<u8>>;

/// All files below a directory.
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

/// The arguments of each `compare` that a screen advises.
fn advised_comparisons(screen: &str) -> Vec<String> {
    let mut commands = Vec::new();
    for rest in screen.split("dynamo-sim compare ").skip(1) {
        let paths: Vec<&str> = rest.split_whitespace().take(2).collect();
        commands.push(format!("compare {}", paths.join(" ")));
    }
    commands
}

/// The options with which a refusal says to replace what is in the way.
#[cfg(unix)]
fn advised_force(message: &str) -> Option<&str> {
    let in_backticks = message.split('`').skip(1).step_by(2).find(|options| options.ends_with("--force"));
    in_backticks.or_else(|| message.matches("--force").next())
}

/// Starts a long sweep, and presses Ctrl-C once it has stored a run. A command that is refused ends by itself.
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

/// The path and the content of each journal that has a run.
#[cfg(unix)]
fn journals(directory: &Path) -> Vec<(PathBuf, String)> {
    let below = entries(directory).into_iter().filter(|path| path.is_dir());
    let mut found: Vec<_> = below.flat_map(|path| journals(&path)).collect();
    let text = fs::read_to_string(directory.join("journal.partial")).unwrap_or_default();
    if text.matches('\n').count() > 1 {
        found.push((directory.into(), text));
    }
    found
}
