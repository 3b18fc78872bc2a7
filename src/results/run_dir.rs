//! Writes a results directory. It is checked for writability before the simulation, and then filled file by file.
//!
//! Each file appears atomically: it is written under another name, synced to disk and renamed. The manifest comes last
//! and lists all other files.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

pub(crate) use super::manifest::MANIFEST;
use serde_json::Value as Json;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::files::{self, OutputError, output_error, publish};
use super::folders::replacement::{FORCE, FolderContents, Permission};
use super::lock::DirectoryLock;
use super::manifest::{FORMAT, MESSAGE_REVISION, ManifestFile};
use super::provenance::{BUILD, Build, Header, Provenance, program};
pub use super::stored::{StoredResults, sealed};
use super::unfinished::{self, UnfinishedList};
use crate::encoding::{Encoded, Named};

/// A results directory that this process has locked for writing. The operating system releases the lock even if the
/// process is killed.
#[derive(Debug)]
pub struct RunDir {
    path: PathBuf,
    _lock: DirectoryLock,
    runs: Provenance,
    written: Vec<(String, u128)>,
    /// The files of earlier results, manifest first. They stay until the first new file is complete, so that an
    /// interrupted run destroys nothing.
    stale_files: Vec<String>,
    unfinished: Option<UnfinishedList>,
    /// The other build whose results were in the directory, and the path of their backup.
    backup: Option<(Build, PathBuf)>,
    /// Descriptions of the other runs that were in the directory.
    pub(crate) losses: Vec<String>,
}

/// Which existing contents of a directory may be replaced by new results.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OverwritePolicy {
    /// The directory must be empty, or hold earlier results of the same runs.
    Begin,
    /// Any contents may be overwritten.
    Overwrite,
}

impl OverwritePolicy {
    pub(crate) fn permission(self) -> Permission<'static> {
        match self {
            OverwritePolicy::Begin => Permission::SameRuns { force_advice: FORCE },
            OverwritePolicy::Overwrite => Permission::OverwriteAll,
        }
    }
}

impl RunDir {
    /// Creates the directory if needed, locks it, and checks that it is writable.
    ///
    /// # Errors
    /// Fails if `path` is a file, cannot be created or written, or is locked by another process. Unless `policy` allows
    /// overwriting, also fails if it holds anything but earlier results of the same runs. Another build's results for
    /// the same scenario are backed up instead.
    pub fn prepare(path: &Path, runs: &Header, policy: OverwritePolicy) -> Result<RunDir, OutputError> {
        RunDir::prepare_with_provenance(path, &runs.clone().into(), policy.permission())
    }

    /// Like [`RunDir::prepare`], but also compares and records the data files.
    pub(crate) fn prepare_with_provenance(
        path: &Path,
        runs: &Provenance,
        permission: Permission<'_>,
    ) -> Result<RunDir, OutputError> {
        let fail = |reason: String| OutputError { path: path.to_path_buf(), reason };
        let wrap_io_error = |error: std::io::Error| fail(error.to_string());
        if path.exists() && !path.is_dir() {
            return Err(fail("expected a directory, found a file".into()));
        }
        fs::create_dir_all(path).map_err(wrap_io_error)?;
        let Some(lock) = DirectoryLock::acquire(path) else {
            return Err(fail("another process is writing results here; use --out to choose another directory".into()));
        };

        let contents = FolderContents::read(path, runs)?;
        contents.check_permission(permission)?;
        let probe = path.join("writable.partial");
        files::create(&probe).map(drop).and_then(|()| files::remove(&probe)).map_err(wrap_io_error)?;
        let backup = contents.back_up_other_build(permission)?;

        Ok(RunDir {
            path: path.to_path_buf(),
            _lock: lock,
            runs: runs.clone(),
            written: Vec::new(),
            losses: contents.describe_losses(),
            stale_files: contents.files_to_remove,
            unfinished: None,
            backup,
        })
    }

    /// Returns the other build whose results were in the directory, and the path of their backup.
    pub(crate) fn backup(&self) -> Option<&(Build, PathBuf)> {
        self.backup.as_ref()
    }

    /// Adds a file to the unfinished list before it is published. The first call removes earlier results.
    fn register_pending(&mut self, name: &str) -> Result<(), OutputError> {
        let list = match &mut self.unfinished {
            Some(list) => list,
            none => none.insert(UnfinishedList::create(&self.path, &self.runs, &self.stale_files)?),
        };
        list.add(name).map_err(output_error(&self.path))?;
        std::mem::take(&mut self.stale_files).iter().try_for_each(|name| self.remove(name))
    }

    /// Records the hash of a published file. The manifest comes last and completes the directory.
    fn record(&mut self, name: &str, hash: u128) -> Result<(), OutputError> {
        self.written.push((name.to_string(), hash));
        if name == MANIFEST {
            self.unfinished = None;
            self.remove(unfinished::NAME)?;
        }
        Ok(())
    }

    /// Removes a file if it exists.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn remove(&self, name: &str) -> Result<(), OutputError> {
        let path = self.path.join(name);
        files::remove(&path).map_err(output_error(&path))
    }

    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the provenance of the runs being written.
    pub(crate) fn provenance(&self) -> &Provenance {
        &self.runs
    }

    /// Writes one file atomically.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), OutputError> {
        self.register_pending(name)?;
        files::replace(&self.path.join(name), bytes)?;
        self.record(name, xxh3_128(bytes))
    }

    /// Starts a file that is written incrementally during a run. [`RunDir::keep`] publishes it.
    ///
    /// # Errors
    /// See [`RunDir::write`].
    pub fn begin(&self, name: &str) -> Result<PartialFile, OutputError> {
        let partial = self.path.join(format!("{name}.partial"));
        let file = files::create(&partial).map_err(output_error(&partial))?;
        Ok(PartialFile { file: BufWriter::new(file), hash: Xxh3::new() })
    }

    /// Publishes a file that was begun with [`RunDir::begin`]. If `written` is an error, removes the partial file
    /// instead.
    ///
    /// # Errors
    /// See [`RunDir::write`].
    pub fn keep(&mut self, name: &str, written: std::io::Result<PartialFile>) -> Result<(), OutputError> {
        if written.is_ok() {
            self.register_pending(name)?;
        }
        let mut hash = 0;
        let written = written.and_then(|written| {
            hash = written.hash.digest128();
            written.file.into_inner().map_err(std::io::IntoInnerError::into_error)
        });
        publish(&self.path.join(format!("{name}.partial")), &self.path.join(name), written)?;
        self.record(name, hash)
    }

    /// Streams a file's contents from `write` and publishes it atomically.
    ///
    /// # Errors
    /// Fails like [`RunDir::write`], or if `write` fails.
    pub fn stream(
        &mut self,
        name: &str,
        write: impl FnOnce(&mut dyn Write) -> Result<(), String>,
    ) -> Result<(), OutputError> {
        let mut file = self.begin(name)?;
        let written = write(&mut file).map_err(std::io::Error::other);
        self.keep(name, written.map(|()| file))
    }

    /// Writes the manifest, which records the provenance of the runs and the hashes of all files written.
    ///
    /// # Errors
    /// See [`RunDir::write`].
    pub fn finish(&mut self, manifest: &Manifest<'_>) -> Result<(), OutputError> {
        self.written.sort();
        self.write(MANIFEST, manifest.render(&self.runs, &self.written).as_bytes())
    }
}

/// The contents of a manifest, apart from the list of files.
#[derive(Clone, Debug, Default)]
pub struct Manifest<'a> {
    /// The hash of the scenario and its overrides, as 32 hexadecimal digits.
    pub scenario_hash: &'a str,
    /// The overrides from the command line, as paths and values.
    pub set: &'a [(String, String)],
    /// The 1-based shard number and the shard count.
    pub shard: Option<(u32, u32)>,
    /// All seeds, in order.
    pub seeds: &'a [u64],
    /// The digests of the runs, in order.
    pub digests: &'a [String],
}

impl Manifest<'_> {
    /// Renders the manifest file, with the provenance of `runs` and the hashes of the other files, sorted by name.
    pub(crate) fn render(&self, runs: &Provenance, files: &[(String, u128)]) -> String {
        let mut manifest = self.to_manifest_file();
        manifest.set_provenance(runs);
        manifest.files = files.iter().map(|(name, hash)| (name.clone(), format!("{hash:032x}"))).collect();
        sealed(&manifest.encode())
    }

    /// Returns the manifest as JSON, including this program's name and build ID.
    pub fn json(&self) -> Json {
        self.to_manifest_file().encode()
    }

    pub(super) fn to_manifest_file(&self) -> ManifestFile {
        let paths: BTreeSet<&String> = self.set.iter().map(|(path, _)| path).collect();
        ManifestFile {
            format: Some(FORMAT),
            scenario_hash: self.scenario_hash.into(),
            program: program(),
            build: Some(BUILD.into()),
            message_revision: Some(MESSAGE_REVISION),
            set: Named(self.set.to_vec()),
            set_in_order: if paths.len() < self.set.len() { self.set.to_vec() } else { Vec::new() },
            shard: self.shard,
            seeds: self.seeds.to_vec(),
            digests: self.digests.to_vec(),
            ..ManifestFile::default()
        }
    }
}

/// A file that is still being written.
pub struct PartialFile {
    file: BufWriter<fs::File>,
    hash: Xxh3,
}

impl Write for PartialFile {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let count = self.file.write(bytes)?;
        self.hash.update(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.file.flush()
    }
}
#[cfg(test)]
mod tests {
    use super::files::sorted_entries;
    use super::*;

    fn test_header(scenario_hash: &str, seed: u64) -> Header {
        Header::new(scenario_hash.into(), (seed, seed), None)
    }

    fn manifest_for(scenario_hash: &str) -> Manifest<'_> {
        Manifest { scenario_hash, seeds: &[1], ..Manifest::default() }
    }

    #[test]
    fn old_results_are_kept_until_first_write() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path();
        let mut run = RunDir::prepare(path, &test_header("abc", 1), OverwritePolicy::Begin).expect("it can be made");
        run.write("a.csv", b"x\n").expect("it can be written");
        run.finish(&manifest_for("abc")).expect("it can be written");
        drop(run);
        let mut second_run = RunDir::prepare(path, &test_header("abc", 1), OverwritePolicy::Begin)
            .expect("the same scenario may run again");
        assert_eq!(sorted_entries(path).expect("it is there"), ["a.csv", "manifest.json"], "nothing is new yet");
        second_run.write("b.csv", b"x\n").expect("it can be written");
        assert_eq!(
            sorted_entries(path).expect("it is there"),
            ["b.csv", unfinished::NAME],
            "old and new are never mixed"
        );
    }

    #[test]
    fn manifest_lists_written_files() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("results/run-1");
        let mut run = RunDir::prepare(&path, &test_header("abc", 1), OverwritePolicy::Begin).expect("it can be made");
        run.write("a.csv", b"x\n").expect("it can be written");
        run.finish(&manifest_for("abc")).expect("it can be written");
        assert_eq!(sorted_entries(&path).expect("it is there"), ["a.csv", "manifest.json"]);
        let manifest = fs::read_to_string(path.join("manifest.json")).expect("it is there");
        assert!(manifest.contains("\"scenario_hash\": \"abc\"") && manifest.contains("\"a.csv\""), "{manifest}");
    }

    #[test]
    fn any_changed_byte_is_detected() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path();
        let mut run = RunDir::prepare(path, &test_header("abc", 1), OverwritePolicy::Begin).expect("it can be made");
        run.write("a.csv", b"x\n1\n").expect("it can be written");
        run.finish(&manifest_for("abc")).expect("it can be written");
        let is_refused = || StoredResults::open(path).and_then(|stored| stored.verify("a.csv")).is_err();
        assert!(!is_refused());
        for name in ["a.csv", "manifest.json"] {
            let original = fs::read(path.join(name)).expect("it is there");
            for offset in 0..original.len() {
                for mask in [1, 2, 16, 32, 128] {
                    let mut damaged = original.clone();
                    damaged[offset] ^= mask;
                    fs::write(path.join(name), damaged).expect("it can be written");
                    assert!(is_refused(), "byte {offset} of {name} with the bits {mask:#b} turned");
                }
                fs::write(path.join(name), &original[..offset]).expect("it can be written");
                assert!(is_refused(), "{name} cut to {offset} bytes");
            }
            fs::write(path.join(name), original).expect("it can be written");
        }
        assert!(!is_refused());
    }

    #[test]
    fn other_results_are_refused_without_force() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path();
        RunDir::prepare(path, &test_header("abc", 1), OverwritePolicy::Begin)
            .expect("it is empty")
            .finish(&manifest_for("abc"))
            .expect("it can be written");
        assert!(
            RunDir::prepare(path, &test_header("abc", 1), OverwritePolicy::Begin).is_ok(),
            "the same scenario may run again"
        );
        let error = RunDir::prepare(path, &test_header("def", 1), OverwritePolicy::Begin)
            .expect_err("another scenario's results are there");
        assert!(error.reason.contains("--force"), "{error}");
        let error = RunDir::prepare(path, &test_header("abc", 2), OverwritePolicy::Begin)
            .expect_err("another seed's results are there");
        assert!(error.reason.contains("different seeds") && error.reason.contains("--out"), "{error}");
        let shard = Header { shard: Some((1, 2)), ..test_header("abc", 1) };
        assert!(RunDir::prepare(path, &shard, OverwritePolicy::Begin).is_err(), "a shard is not the whole");
        assert!(RunDir::prepare(path, &test_header("def", 1), OverwritePolicy::Overwrite).is_ok());
    }

    #[test]
    fn only_one_process_may_write_at_a_time() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let prepare = || RunDir::prepare(directory.path(), &test_header("abc", 1), OverwritePolicy::Overwrite);
        let first = prepare().expect("it is free");
        let error = prepare().expect_err("it is not free");
        assert!(error.reason.contains("another process"), "{error}");
        drop(first);
        assert!(prepare().is_ok());
    }

    #[test]
    fn a_file_is_refused_as_output_directory() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("file");
        fs::write(&path, b"").expect("it can be written");
        assert!(RunDir::prepare(&path, &test_header("abc", 1), OverwritePolicy::Overwrite).is_err());
        assert!(RunDir::prepare(&path.join("below"), &test_header("abc", 1), OverwritePolicy::Overwrite).is_err());
    }
}
