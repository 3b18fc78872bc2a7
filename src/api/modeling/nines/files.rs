//! Writes estimates of durability and availability into a directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use dynamo_sim_results::command::quoted;
use dynamo_sim_results::files::{NewFile, sorted_entries};
use dynamo_sim_results::folders::{
    EarlierResults, FORCE, FolderContents, FolderWriter, default_folder, numbered_names,
};
use dynamo_sim_results::program;
use dynamo_sim_results::untrusted::read_metadata_file;
use serde_json::Value as Json;

use super::{EpisodeOptions, Error, Loaded, Nines, Scenario};
use crate::api::{Destination, Existing, Layout};

const FOLDER: &str = "nines";
const SUMMARY: &str = "nines.json";
const TABLE: &str = "nines.csv";

impl Scenario {
    /// Estimates the [`nines`](Scenario::nines) and writes them to a directory: `nines.json`, `nines.csv`, the figures,
    /// and the likeliest loss of each setting. Also returns the directory.
    ///
    /// Earlier estimates for the same scenario, seed, precision and budget are replaced, and those of another version
    /// are moved to `earlier/`. Anything else is replaced only with [`Existing::Overwrite`]. The default directory is
    /// the first of `results/NAME/nines`, `nines-2` and so on that has no other estimates.
    ///
    /// # Errors
    ///
    /// - Any error of [`nines`](Scenario::nines).
    /// - [`Error::Input`] if a file would overwrite the scenario, a file that it needs, or finished results.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has other content that
    ///   may not be replaced.
    pub fn nines_into(&self, path: Option<&Path>, existing: Existing) -> Result<(Nines, PathBuf), Error> {
        self.nines_into_with_notes(path, existing, false)
    }

    /// Like [`Scenario::nines_into`], but can notify the host of overwritten results.
    pub(crate) fn nines_into_with_notes(
        &self,
        path: Option<&Path>,
        existing: Existing,
        reports_overwrites: bool,
    ) -> Result<(Nines, PathBuf), Error> {
        let (loaded, goal) = self.load_with_episode_options()?;
        let mut destination = match path {
            Some(path) => Destination::new(path),
            None => self.default_nines_destination(&loaded, &goal, existing),
        };
        destination.existing = existing;
        destination.reports_overwrites = reports_overwrites;
        let path = destination.path();
        for name in sorted_entries(path).unwrap_or_default().iter().filter(|name| is_generated_file(name)) {
            self.check_output(&path.join(name))?;
        }

        let mut folder = None;
        let nines = self.estimate_nines(loaded, goal, |loaded, goal| {
            let identity = format!("{FOLDER} {:032x} {goal:?}", loaded.hash);
            let read = || read_contents(path, loaded, goal);
            let opened = folder.insert(FolderWriter::open(path, identity, destination.permission(), read)?);
            destination.report_previous_contents(opened, &*self.host);
            Ok(())
        })?;
        nines.write(&mut folder.expect("the folder is opened before the estimate"), self)?;
        Ok((nines, destination.path))
    }

    fn default_nines_destination(&self, loaded: &Loaded, goal: &EpisodeOptions, existing: Existing) -> Destination {
        let parent = default_folder(&loaded.name);
        let is_free = |path: &PathBuf| {
            existing == Existing::Overwrite
                || !matches!(read_contents(path, loaded, goal).results, EarlierResults::Other(_))
        };
        let path = numbered_names(FOLDER).map(|name| parent.join(name)).find(is_free).expect("the names do not end");
        let mut destination = Destination::new(&path);
        if !path.ends_with(FOLDER) {
            self.host.notify(&format!(
                "note: {} already contains different results; writing to {} instead",
                parent.join(FOLDER).display(),
                path.display()
            ));
            destination.force_hint = format!("`--out {} {FORCE}`", quoted(&path.to_string_lossy()));
        }
        destination
    }
}

/// Compares the estimates in a folder with the new ones.
fn read_contents(path: &Path, loaded: &Loaded, goal: &EpisodeOptions) -> FolderContents {
    let bytes = read_metadata_file(&path.join(SUMMARY)).unwrap_or_default();
    let earlier: Json = serde_json::from_slice(&bytes).unwrap_or_default();
    let Some(hash) = earlier["scenario_hash"].as_str().and_then(|hash| u128::from_str_radix(hash, 16).ok()) else {
        return FolderContents::default();
    };
    let build = earlier["program"].as_str().unwrap_or("an earlier version");
    let has_episodes = earlier["settings"].as_array().into_iter().flatten().any(|setting| setting["check"].is_object());
    let has_same_episodes =
        goal.simulate_episodes && earlier["budget"] == goal.budget && earlier["precision"] == goal.precision;

    let other = |what: &str| EarlierResults::Other(format!("`nines` results {what}"));
    let results = if !loaded.has_hash(hash) {
        other("for a different scenario, or with different --set values")
    } else if build != program() {
        EarlierResults::OtherBuild { build: build.into(), id: build.rsplit(' ').next().unwrap_or_default().into() }
    } else if earlier["seed"] != goal.seed {
        other("for a different seed")
    } else if has_episodes && !has_same_episodes {
        other("with a different --budget or --precision")
    } else {
        EarlierResults::Same
    };
    let loss = match &results {
        EarlierResults::Other(description) => Some(format!("the {description}")),
        EarlierResults::OtherBuild { .. } => Some(format!("the `nines` results of {build}")),
        EarlierResults::Same | EarlierResults::Unknown => None,
    };
    FolderContents { results, files: result_files(path, &earlier), loss, interrupted_sweep: None }
}

/// Returns the names of the files that belong to the estimates in a folder, starting with their summary, `earlier`.
fn result_files(path: &Path, earlier: &Json) -> Vec<String> {
    let mut generated = BTreeSet::new();
    for setting in earlier["settings"].as_array().into_iter().flatten() {
        generated.insert(format!("loss-{}.json", setting["setting"]));
        for (axis, _) in setting["values"].as_object().into_iter().flatten() {
            generated.extend(["svg", "png"].map(|extension| format!("nines-against-{axis}.{extension}")));
        }
    }
    let present = sorted_entries(path).unwrap_or_default().into_iter().filter(|name| generated.contains(name));
    [SUMMARY.into(), TABLE.into()].into_iter().chain(present).collect()
}

/// Returns whether `nines_into` may write a file with this name: its tables, a scenario that demonstrates data loss
/// (`loss-N.json`), or a figure.
fn is_generated_file(name: &str) -> bool {
    let number = name.strip_prefix("loss-").and_then(|rest| rest.strip_suffix(".json"));
    [SUMMARY, TABLE].contains(&name)
        || number.is_some_and(|number| number.parse::<u32>().is_ok())
        || name.starts_with("nines-against-") && (name.ends_with(".svg") || name.ends_with(".png"))
}

impl Nines {
    fn write(&self, folder: &mut FolderWriter, scenario: &Scenario) -> Result<(), Error> {
        let path = folder.path();
        let mut files = vec![NewFile::new(path.join(TABLE), self.csv())];
        for row in &self.rows {
            if let Some(loss) = &row.loss_scenario {
                let loss_path = path.join(dynamo_sim_view::nines::loss_scenario_file_name(row));
                files.extend(scenario.derived_files(&loss_path, &loss.to_string()));
            }
        }
        for figure in self.figures() {
            files.push(NewFile::new(path.join(format!("{}.svg", figure.name())), figure.svg(&Layout::default())?));
            files.push(NewFile::new(path.join(format!("{}.png", figure.name())), figure.png(&Layout::default())?));
        }
        files.push(NewFile::new(path.join(SUMMARY), self.json()));
        files.iter().try_for_each(|file| folder.write(file))?;
        Ok(folder.publish()?)
    }
}
