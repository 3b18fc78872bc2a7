//! Writes estimates of durability and availability into a directory.

use std::path::{Path, PathBuf};

use dynamo_sim_results::files::{NewFile, is_ignorable, output_error, remove, replace_all, sorted_entries};
use dynamo_sim_results::folders::{default_folder, replacement_note};
use dynamo_sim_results::untrusted::read_metadata_file;
use serde_json::Value as Json;

use super::{EpisodeOptions, Error, Loaded, Nines, Scenario};
use crate::api::{Existing, Layout, OutputError};

const SUMMARY: &str = "nines.json";
const TABLE: &str = "nines.csv";

impl Scenario {
    /// Estimates the [`nines`](Scenario::nines) and writes them to a directory, by default `results/NAME/nines`:
    /// `nines.json`, `nines.csv`, the figures, and the likeliest loss of each setting. Also returns the directory.
    ///
    /// Earlier estimates for the same scenario and seed are replaced. Anything else is replaced only with
    /// [`Existing::Overwrite`].
    ///
    /// # Errors
    ///
    /// - Any error of [`nines`](Scenario::nines).
    /// - [`Error::Input`] if a file would overwrite the scenario, a file that it needs, or finished results.
    /// - [`Error::Output`] if the directory cannot be written, or has other content that may not be replaced.
    pub fn nines_into(&self, path: Option<&Path>, existing: Existing) -> Result<(Nines, PathBuf), Error> {
        self.nines_into_with_notes(path, existing, &|_| {})
    }

    /// Like [`Scenario::nines_into`], but calls `notify` with a note on what is overwritten.
    pub(crate) fn nines_into_with_notes(
        &self,
        path: Option<&Path>,
        existing: Existing,
        notify: &dyn Fn(&str),
    ) -> Result<(Nines, PathBuf), Error> {
        let (loaded, goal) = self.load_with_episode_options()?;
        let path = path.map_or_else(|| default_folder(&loaded.name).join("nines"), Path::to_path_buf);
        for name in sorted_entries(&path).unwrap_or_default() {
            if name == SUMMARY || name == TABLE || is_generated_file(&name) {
                self.check_output(&path.join(name))?;
            }
        }

        let nines =
            self.estimate_nines(loaded, goal, |loaded, goal| prepare_directory(&path, existing, loaded, goal, notify))?;
        nines.write(&path, self)?;
        Ok((nines, path))
    }
}

/// Creates the directory. Fails if it has other content that may not be overwritten.
fn prepare_directory(
    path: &Path,
    existing: Existing,
    loaded: &Loaded,
    goal: &EpisodeOptions,
    notify: &dyn Fn(&str),
) -> Result<(), Error> {
    std::fs::create_dir_all(path).map_err(output_error(path))?;
    let bytes = read_metadata_file(&path.join(SUMMARY)).unwrap_or_default();
    let earlier: Json = serde_json::from_slice(&bytes).unwrap_or_default();
    let earlier_hash = earlier["scenario_hash"].as_str().and_then(|hash| u128::from_str_radix(hash, 16).ok());
    if earlier_hash.is_some_and(|hash| loaded.has_hash(hash)) && earlier["seed"] == goal.seed {
        return Ok(());
    }

    if existing == Existing::Overwrite {
        if !earlier.is_null() {
            notify(&replacement_note("the `nines` results of a different scenario or seed", path));
        }
        return Ok(());
    }
    if sorted_entries(path).map_err(output_error(path))?.iter().all(|name| is_ignorable(name)) {
        return Ok(());
    }
    let reason = "contains files other than the `nines` results for this scenario and seed; use --force to \
                  overwrite them, or -o to choose another directory";
    Err(OutputError { path: path.into(), reason: reason.into() }.into())
}

/// Returns whether `nines_into` may have written a file with this name: a scenario that demonstrates data loss
/// (`loss-N.json`), or a figure.
fn is_generated_file(name: &str) -> bool {
    let number = name.strip_prefix("loss-").and_then(|rest| rest.strip_suffix(".json"));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
        || name.starts_with("nines-against-") && (name.ends_with(".svg") || name.ends_with(".png"))
}

impl Nines {
    /// Writes the estimates into the directory `path`.
    fn write(&self, path: &Path, scenario: &Scenario) -> Result<(), Error> {
        let new_file = |name: &str, bytes: Vec<u8>| NewFile { path: path.join(name), bytes };
        let mut files = vec![new_file(SUMMARY, self.json().into()), new_file(TABLE, self.csv())];
        for row in &self.rows {
            if let Some(loss) = &row.loss_scenario {
                let loss_path = path.join(dynamo_sim_view::nines::loss_scenario_file_name(row));
                files.extend(scenario.derived_files(&loss_path, &loss.to_string()));
            }
        }
        for figure in self.figures() {
            files.push(new_file(&format!("{}.svg", figure.name()), figure.svg(&Layout::default())?.into()));
            files.push(new_file(&format!("{}.png", figure.name()), figure.png(&Layout::default())?));
        }

        let has_earlier_results = path.join(SUMMARY).exists();
        replace_all(&files)?;
        if has_earlier_results {
            for name in sorted_entries(path).map_err(output_error(path))? {
                let earlier = path.join(&name);
                if is_generated_file(&name) && files.iter().all(|file| file.path != earlier) {
                    remove(&earlier).map_err(output_error(&earlier))?;
                }
            }
        }
        Ok(())
    }
}
