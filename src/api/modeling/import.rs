//! Generates a scenario from the files of a Cassandra or ScyllaDB cluster.

use dynamo_sim_results::files::{NewFile, write_batch};
use std::path::{Path, PathBuf};

use dynamo_sim_import::{Contents, FORMATS, ImportResult, import};
use dynamo_sim_results::command::quoted;
use dynamo_sim_scenario::source::Memory;

use crate::api::sweep::plan::check_writable;
use crate::api::{Error, Finding, ImportOptions, InputFile, Scenario};

/// A scenario generated from a cluster's files, with a report of what was read, assumed and ignored.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Import, ImportOptions, InputFile};
///
/// let cql = "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': '2'};\n\
///            CREATE TABLE shop.carts (id text PRIMARY KEY);\n";
/// let import = Import::new(&[InputFile::from_text("schema.cql", cql)], &ImportOptions::default())?;
///
/// let scenario: serde_json::Value = serde_json::from_str(import.scenario_json()).expect("it is JSON");
/// assert_eq!(scenario["cluster"]["replication"]["n"], 2);
/// // A schema has no latencies, so the delays are assumed.
/// assert!(import.unknown_delays().contains(&"network"));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Import(ImportResult);

impl Import {
    /// Reads any subset of `cassandra.yaml`, CQL, Kubernetes manifests, YCSB workloads, and the output of
    /// `nodetool status`, `ring`, `tablehistograms` and `proxyhistograms`. Each file is recognised by its content.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if a file cannot be read, or under the conditions of [`Import::new`].
    pub fn load(paths: impl IntoIterator<Item: AsRef<Path>>) -> Result<Import, Error> {
        let files: Vec<InputFile> = paths.into_iter().map(InputFile::load).collect::<Result<_, _>>()?;
        Import::new(&files, &ImportOptions::default())
    }

    /// Imports a cluster from files that are already in memory, with options.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if there are no files, if a file is unrecognised or malformed, or if the files and
    /// options give no valid scenario.
    pub fn new(files: &[InputFile], options: &ImportOptions) -> Result<Import, Error> {
        if files.is_empty() {
            return Err(Error::input(format!("no input files; import reads {FORMATS}")));
        }
        let mut contents = Contents::default();
        files.iter().try_for_each(|file| contents.add_file(&file.name, &file.text))?;
        Ok(Import(import(&contents, options)?))
    }

    /// Returns the imported scenario, which is valid and is named `cluster`.
    pub fn scenario(&self) -> Scenario {
        Scenario::from_loader(Memory::new("cluster.json", &self.0.text))
    }

    /// Returns the imported scenario as the text of a file.
    pub fn scenario_json(&self) -> &str {
        &self.0.text
    }

    /// Writes the imported scenario to a file.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Output`] if the file cannot be written, or exists and `overwrite` is `false`.
    pub fn save(&self, path: impl AsRef<Path>, overwrite: bool) -> Result<(), Error> {
        self.save_as_copy_of(Vec::new(), path.as_ref(), overwrite)
    }

    /// Like [`Import::save`], but the file is no more readable than the `sources`, whose addresses it repeats.
    pub(crate) fn save_as_copy_of(&self, sources: Vec<PathBuf>, path: &Path, overwrite: bool) -> Result<(), Error> {
        check_writable(path, overwrite)?;
        Ok(write_batch(&[NewFile { sources, ..NewFile::new(path, self.0.text.as_str()) }])?)
    }

    /// Returns the values that were taken from the files and options.
    pub fn taken(&self) -> &[Finding] {
        &self.0.findings.taken
    }

    /// Returns the values that had to be assumed, each with the option or file that would supply it.
    pub fn assumed(&self) -> &[Finding] {
        &self.0.findings.assumed
    }

    /// Returns the settings in the files that the scenario does not reflect.
    pub fn not_simulated(&self) -> &[Finding] {
        &self.0.findings.not_simulated
    }

    /// Returns the settings under which the healthy cluster may fail requests, each with the option that would resolve
    /// it.
    pub fn warnings(&self) -> &[Finding] {
        &self.0.findings.warnings
    }

    /// Returns the delays that had to be assumed, as [`Scenario::fit`] takes them: `network`, `storage`, both or none.
    pub fn unknown_delays(&self) -> &[&'static str] {
        &self.0.unknown_delays
    }

    /// Returns the shell command that fits the saved scenario to the `proxyhistograms` among the files, if there is
    /// one.
    pub fn fit_command(&self, saved: &Path) -> Option<String> {
        let file =
            |name: &String| format!(" --measured {}", quoted(if name == InputFile::STDIN_NAME { "-" } else { name }));
        let measured: String = self.0.measured_files.iter().map(file).collect();
        let free = if self.unknown_delays().is_empty() {
            String::new()
        } else {
            format!(" --free {}", self.unknown_delays().join(","))
        };
        if measured.is_empty() {
            return None;
        }
        Some(format!("dynamo-sim fit {}{measured}{free}", quoted(&saved.to_string_lossy())))
    }

    /// Returns the report of the import as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        super::import_text::text(&self.0.findings, width)
    }
}
