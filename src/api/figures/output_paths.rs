//! Chooses the paths of figures so that the figures of different results never overwrite each other.

use std::path::{Path, PathBuf};

use dynamo_sim_results::StoredResults;
use dynamo_sim_results::files::sorted_entries;
use dynamo_sim_results::folders::Versions;
use dynamo_sim_results::summary::Summary;

use crate::api::Results;

/// Where the figures of one result go.
pub(in crate::api) struct Location {
    pub directory: PathBuf,
    /// Each figure is written once for each of these prefixes of its file name. Messages use the first.
    pub prefixes: Vec<String>,
    /// The later results that are plotted along with these, if there are any.
    pub superseded_by: Option<PathBuf>,
}

impl Location {
    pub(crate) fn paths(&self, file_name: &str) -> Vec<PathBuf> {
        self.prefixes.iter().map(|prefix| self.directory.join(format!("{prefix}{file_name}"))).collect()
    }
}

/// Returns the location of each result's figures. If two results would share directory and prefix, each prefix starts
/// with the name of its result directory. The latest of `sweep`, `sweep-2`, … also has the plain names.
pub(in crate::api) fn output_locations(all_results: &[&Results], out: Option<&Path>) -> Vec<Location> {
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
        let is_beside_results = out.is_none() && results.path().is_some();
        if directory_name(path) != default_folder_name(prefix)
            && (colliding_paths.len() > 1 || is_beside_results && has_name_clash_on_disk(path, prefix))
        {
            qualifier += &format!("{}-", directory_name(path));
        }
        targets.push(Location {
            directory: directory.clone(),
            prefixes: vec![qualifier + prefix],
            superseded_by: None,
        });
    }
    for latest in 0..all_results.len() {
        give_plain_names_to_latest(all_results, latest, &mut targets);
    }
    targets
}

/// If the results at `index` are the latest of several versions, gives them the names of the first version too.
fn give_plain_names_to_latest(all_results: &[&Results], index: usize, locations: &mut [Location]) {
    let Some(path) = all_results[index].path() else { return };
    let Some(versions) = Versions::find(path).filter(|versions| versions.is_latest(path)) else { return };
    let default = default_prefix(all_results[index]);
    let mut plain = default.clone();
    for (results, location) in all_results.iter().zip(locations.iter_mut()) {
        let Some(older) = results.path().filter(|other| *other != path && parent(other) == parent(path)) else {
            continue;
        };
        if !versions.contains(older) {
            continue;
        }
        location.superseded_by = Some(path.into());
        if directory_name(older) == default_folder_name(&default) {
            plain = location.prefixes.remove(0);
            let qualifier = plain.strip_suffix(&default).unwrap_or_default();
            location.prefixes.push(format!("{qualifier}{}-{default}", directory_name(older)));
        }
    }

    let directory = &locations[index].directory;
    if !locations.iter().any(|location| location.directory == *directory && location.prefixes.contains(&plain)) {
        locations[index].prefixes.insert(0, plain);
    }
}

/// Returns the name of the result directory whose figures need no more than the default `prefix`.
fn default_folder_name(prefix: &str) -> &str {
    if prefix.is_empty() { "sweep" } else { prefix.trim_end_matches('-') }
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
