//! Chooses the paths of figures so that the figures of different results never overwrite each other.

use std::path::{Path, PathBuf};

use crate::api::Results;
use crate::results::files::sorted_entries;
use crate::results::run_dir::StoredResults;
use crate::results::summary::Summary;

/// Returns the directory and the file name prefix for the figures of each result. If two results would share both, each
/// prefix starts with the name of its result directory.
pub(in crate::api) fn output_locations(all_results: &[&Results], out: Option<&Path>) -> Vec<(PathBuf, String)> {
    let default_targets: Vec<_> =
        all_results.iter().map(|results| (directory_for(results, out), default_prefix(results))).collect();
    let mut targets = Vec::new();
    for (results, default_target @ (directory, prefix)) in all_results.iter().zip(&default_targets) {
        let path = results.path().unwrap_or(Path::new(results.name()));
        let colliding = all_results.iter().zip(&default_targets).filter(|(_, target)| *target == default_target);
        let colliding_paths: Vec<_> = colliding.map(|(other, _)| other.path()).collect();

        let mut qualifier = String::new();
        let same_name_count =
            colliding_paths.iter().flatten().filter(|other| other.file_name() == path.file_name()).count();
        if same_name_count > 1 {
            qualifier += &format!("{}-", directory_name(parent(path)));
        }
        let default_name = if prefix.is_empty() { "sweep" } else { prefix.trim_end_matches('-') };
        let is_beside_results = out.is_none() && results.path().is_some();
        if directory_name(path) != default_name
            && (colliding_paths.len() > 1 || is_beside_results && has_name_clash_on_disk(path, prefix))
        {
            qualifier += &format!("{}-", directory_name(path));
        }
        targets.push((directory.clone(), qualifier + prefix));
    }
    targets
}

fn directory_for(results: &Results, out: Option<&Path>) -> PathBuf {
    match out {
        Some(out) => out.into(),
        None => parent(results.path().unwrap_or(Path::new(""))).join("figures"),
    }
}

fn default_prefix(results: &Results) -> String {
    let seed = if let Summary::Run(run) = &results.summary { Some(run.seed) } else { None };
    file_prefix(results.path().unwrap_or(Path::new("")), seed)
}

/// Returns the prefix for the file names of figures: `run-SEED-` for a single run, `choose-` for the results of
/// `choose`, and none for a sweep. `seed` is given only for a single run.
fn file_prefix(path: &Path, seed: Option<u64>) -> String {
    match seed {
        Some(seed) => format!("run-{seed}-"),
        None if path.ends_with("choose") => "choose-".into(),
        None => String::new(),
    }
}

/// Returns whether results in a sibling directory would give their figures the same names.
fn has_name_clash_on_disk(path: &Path, prefix: &str) -> bool {
    let siblings = sorted_entries(parent(path)).into_iter().flatten().map(|name| parent(path).join(name));
    siblings.filter(|other| other.file_name() != path.file_name()).any(|other| {
        StoredResults::read(&other).is_ok_and(|StoredResults { decoded: declared, .. }| {
            let is_single_run = other.join("timeline.csv").is_file();
            let seed = if is_single_run { declared.seeds.first().copied() } else { None };
            declared.shard.is_none() && file_prefix(&other, seed) == prefix
        })
    })
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn directory_name(path: &Path) -> String {
    path.file_name().map_or("results".into(), |name| name.to_string_lossy().into())
}
