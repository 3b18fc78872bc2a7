//! Chooses the paths of figures so that the figures of different results never overwrite each other.

use std::path::{Path, PathBuf};

use super::Results;
use crate::results::files::sorted_entries;
use crate::results::run_dir::StoredResults;
use crate::results::summary::Summary;

/// The directory and the file name prefix for the figures of each of the results. If two results would share both, each
/// prefix begins with the name of its results' directory.
pub(super) fn targets(all: &[&Results], out: Option<&Path>) -> Vec<(PathBuf, String)> {
    let usual_targets: Vec<_> =
        all.iter().map(|results| (directory_for(results, out), plain_prefix(results))).collect();
    let mut targets = Vec::new();
    for (results, usual @ (directory, prefix)) in all.iter().zip(&usual_targets) {
        let path = results.path().unwrap_or(Path::new(results.name()));
        let sharing = all.iter().zip(&usual_targets).filter(|(_, target)| *target == usual);
        let rivals: Vec<_> = sharing.map(|(rival, _)| rival.path()).collect();

        let mut distinction = String::new();
        let namesakes = rivals.iter().flatten().filter(|rival| rival.file_name() == path.file_name()).count();
        if namesakes > 1 {
            distinction += &format!("{}-", name_of(parent(path)));
        }
        let usual_name = if prefix.is_empty() { "sweep" } else { prefix.trim_end_matches('-') };
        let is_beside_results = out.is_none() && results.path().is_some();
        if name_of(path) != usual_name
            && (rivals.len() > 1 || is_beside_results && has_name_clash_on_disk(path, prefix))
        {
            distinction += &format!("{}-", name_of(path));
        }
        targets.push((directory.clone(), distinction + prefix));
    }
    targets
}

fn directory_for(results: &Results, out: Option<&Path>) -> PathBuf {
    match out {
        Some(out) => out.into(),
        None => parent(results.path().unwrap_or(Path::new(""))).join("figures"),
    }
}

fn plain_prefix(results: &Results) -> String {
    let seed = if let Summary::Run(run) = &results.summary { Some(run.seed) } else { None };
    prefix_of(results.path().unwrap_or(Path::new("")), seed)
}

/// The file name prefix that distinguishes a run with this seed, a choice and a sweep of the same scenario.
fn prefix_of(path: &Path, seed: Option<u64>) -> String {
    match seed {
        Some(seed) => format!("run-{seed}-"),
        None if path.ends_with("choose") => "choose-".into(),
        None => String::new(),
    }
}

/// Whether other results beside these would give their figures the same names.
fn has_name_clash_on_disk(path: &Path, prefix: &str) -> bool {
    let beside = sorted_entries(parent(path)).into_iter().flatten().map(|name| parent(path).join(name));
    beside.filter(|other| other.file_name() != path.file_name()).any(|other| {
        StoredResults::read(&other).is_ok_and(|StoredResults { declared, .. }| {
            let is_one_run = other.join("timeline.csv").is_file();
            let seed = if is_one_run { declared.seeds.first().copied() } else { None };
            declared.shard.is_none() && prefix_of(&other, seed) == prefix
        })
    })
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn name_of(path: &Path) -> String {
    path.file_name().map_or("results".into(), |name| name.to_string_lossy().into())
}
