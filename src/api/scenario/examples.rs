//! Finds and lists scenarios: the built-in examples, and files on disk.

use std::path::{Path, PathBuf};

use dynamo_sim_data::{nearest, suggestion};
use dynamo_sim_results::files::{NewFile, sorted_entries, write_batch};
use dynamo_sim_scenario::Draft;
use dynamo_sim_scenario::generate::BUILT_IN;
use dynamo_sim_scenario::source::Memory;

use super::catalog::{categories, find, names, stems};
use crate::api::sweep::plan::check_writable;
use crate::api::{Error, Policies, Scenario};

/// An entry in a list of scenarios, metrics or coverage points.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Listing {
    /// The name of the entry.
    pub name: String,
    /// A one-line description of the entry.
    pub about: String,
}

impl Scenario {
    /// Returns the names of the examples, in alphabetical order.
    pub fn examples() -> impl Iterator<Item = &'static str> + Clone {
        names()
    }

    /// Returns the file names of the examples without `.json`. An example can also be opened by its file name.
    pub fn example_files() -> impl Iterator<Item = &'static str> {
        stems()
    }

    /// Returns the names of the examples, grouped by purpose. The first group is for beginners.
    pub fn examples_by_purpose() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
        categories()
    }

    /// Returns the built-in example with this name, such as `quickstart`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if there is no such example.
    pub fn example(name: &str) -> Result<Scenario, Error> {
        find_example(name).map(Scenario::from_loader)
    }

    /// Returns whether an example names a data file.
    #[cfg(feature = "cli")]
    pub(crate) fn example_has_data(name: &str) -> bool {
        find(name).is_some_and(|example| !example.files.is_empty())
    }

    /// Opens the file `name`, or the built-in example of that name if there is no such file, as the command line does.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if there is no such file or example, or if the file cannot be [loaded](Scenario::load).
    pub fn open(name: &str) -> Result<Scenario, Error> {
        let path = Path::new(name);
        match find(name) {
            Some(example) if !path.is_file() => Ok(Scenario::from_loader(example)),
            _ if name == BUILT_IN => Ok(Scenario::profile()),
            _ if path.exists() => Scenario::load(path),
            _ => Scenario::load(path).map_err(|error| Error::input(format!("{error}{}", suggest_similar(path)))),
        }
    }

    /// Lists the built-in examples, each with its `about`.
    pub fn list_examples() -> Vec<Listing> {
        // The examples are known to be valid, and checking all their settings would take seconds.
        let about = |name| Some(Draft::read(&find(name)?, &[]).ok()?.decode_base()?.about);
        names().map(|name| Listing { name: name.into(), about: about(name).unwrap_or_default() }).collect()
    }

    /// Lists the scenario files in a directory, each with its `about`. An invalid scenario is listed with a note
    /// instead.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the directory cannot be read.
    pub fn list(directory: impl AsRef<Path>) -> Result<Vec<Listing>, Error> {
        Scenario::list_with(directory, &Policies::default())
    }

    /// Like [`list`](Scenario::list), for files that may refer to `policies`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the directory cannot be read.
    pub fn list_with(directory: impl AsRef<Path>, policies: &Policies) -> Result<Vec<Listing>, Error> {
        let directory = directory.as_ref();
        let files = sorted_entries(directory);
        let files = files.map_err(|error| Error::for_file(&directory.to_string_lossy())(error.to_string()))?;
        let load = |file| Scenario::load(directory.join(file)).map(|scenario| scenario.policies(policies));
        Ok(files.iter().filter_map(|file| Some(listing(stem(file)?, load(file)))).collect())
    }

    /// Writes an example to a file, and its data files beside it. Returns their paths.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if there is no such example, or if `path` is `-` or the path of one of its data files.
    /// - [`Error::Output`] if a file cannot be written, or exists and `overwrite` is `false`.
    pub fn save_example(name: &str, path: &Path, overwrite: bool) -> Result<Vec<PathBuf>, Error> {
        let example = find_example(name)?;
        let mut files = vec![(path.to_path_buf(), example.text.as_bytes())];
        files.extend(example.files.iter().map(|(file, bytes)| (path.with_file_name(file), bytes.as_slice())));
        if path.as_os_str() == "-" || files[1..].iter().any(|(other, _)| other == path) {
            return Err(Error::input(format!("--out: {} cannot be used as the scenario's file name", path.display())));
        }
        files.iter().try_for_each(|(path, _)| check_writable(path, overwrite))?;
        write_batch(&files.iter().map(|(path, bytes)| NewFile::new(path, *bytes)).collect::<Vec<_>>())?;
        Ok(files.into_iter().map(|(path, _)| path).collect())
    }
}

fn find_example(name: &str) -> Result<Memory, Error> {
    find(name).ok_or_else(|| Error::input(format!("unknown example {name:?}{}", suggestion(name, names()))))
}

fn listing(name: &str, scenario: Result<Scenario, Error>) -> Listing {
    let loaded = scenario.ok().and_then(|scenario| dynamo_sim_scenario::load(scenario.loader(), &[]).ok());
    let about = loaded.map_or("(invalid; run `dynamo-sim validate` for details)".into(), |loaded| loaded.about);
    Listing { name: name.into(), about }
}

/// Returns the name of a scenario file without its extension, or `None` for other files.
fn stem(file: &str) -> Option<&str> {
    let (stem, extension) = file.rsplit_once('.')?;
    ["json", "jsonc"].iter().any(|known| extension.eq_ignore_ascii_case(known)).then_some(stem)
}

/// Suggests a file or example whose name is close to that of a missing file.
fn suggest_similar(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let files = sorted_entries(folder).unwrap_or_default();
    let files = files.iter().filter_map(|file| Some((stem(file)?, path.with_file_name(file).display().to_string())));
    let candidates: Vec<(&str, String)> = files.chain(names().map(|name| (name, name.to_string()))).collect();
    let found = nearest(stem(&name).unwrap_or(&name), candidates.iter().map(|(stem, _)| *stem));
    let similar = candidates.iter().find(|(stem, _)| Some(*stem) == found);
    similar.map_or("; run `dynamo-sim example` to list the examples".into(), |(_, similar)| {
        format!("; did you mean `{similar}`?")
    })
}
