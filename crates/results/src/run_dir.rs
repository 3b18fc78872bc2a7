//! Writes the directory of a run or a sweep. The manifest comes last, and lists all other files with their hashes.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufWriter, Write};
use std::path::Path;

use dynamo_sim_data::encoding::Named;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::files::{self, OutputError, StagedFile, output_error};
use super::folders::{FolderContents, FolderWriter, Permission};
pub use super::manifest::MANIFEST;
use super::manifest::{FORMAT, MESSAGE_REVISION, ManifestFile};
use super::provenance::{BUILD, Provenance, program};
pub use super::stored::{StoredResults, sealed};

/// A results directory that this process has locked for writing.
#[derive(Debug)]
pub struct RunDir {
    folder: FolderWriter,
    runs: Provenance,
    /// The hash of each file written so far.
    hashes: Vec<(String, u128)>,
}

impl RunDir {
    /// Opens the directory for `runs`.
    ///
    /// # Errors
    /// See [`FolderWriter::open`].
    pub fn prepare(path: &Path, runs: &Provenance, permission: Permission<'_>) -> Result<RunDir, OutputError> {
        let read = || FolderContents::for_runs(path, runs, permission);
        let folder = FolderWriter::open(path, runs.identity(), permission, read)?;
        Ok(RunDir { folder, runs: runs.clone(), hashes: Vec::new() })
    }

    pub fn folder(&self) -> &FolderWriter {
        &self.folder
    }

    /// Adds a file that is complete under its temporary name. The manifest comes last and completes the directory.
    fn add(&mut self, name: &str, hash: u128, file: StagedFile) -> Result<(), OutputError> {
        self.hashes.push((name.into(), hash));
        self.hashes.sort();
        self.folder.add(name, file);
        if name == MANIFEST { self.folder.publish() } else { Ok(()) }
    }

    /// Removes a file if it exists.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn remove(&self, name: &str) -> Result<(), OutputError> {
        self.folder.remove(name)
    }

    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the provenance of the runs being written.
    pub fn provenance(&self) -> &Provenance {
        &self.runs
    }

    /// Writes one file. It appears together with the manifest.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), OutputError> {
        self.add(name, xxh3_128(bytes), StagedFile::with_bytes(&self.folder.clear_path(name)?, bytes, &[])?)
    }

    /// Starts a file that is written incrementally during a run. It is removed unless it is passed to [`RunDir::keep`].
    ///
    /// # Errors
    /// See [`RunDir::write`].
    pub fn begin(&self, name: &str) -> Result<PartialFile, OutputError> {
        let (staged, file) = StagedFile::create(&self.folder.clear_path(name)?)?;
        Ok(PartialFile { file: BufWriter::new(file), hash: Xxh3::new(), staged })
    }

    /// Completes a file that was begun with [`RunDir::begin`].
    ///
    /// # Errors
    /// Fails like [`RunDir::write`], or if `written` is an error.
    pub fn keep(&mut self, name: &str, written: std::io::Result<PartialFile>) -> Result<(), OutputError> {
        let PartialFile { mut file, hash, staged } = written.map_err(output_error(&self.path().join(name)))?;
        file.flush().and_then(|()| files::sync(file.get_ref())).map_err(output_error(staged.path()))?;
        drop(file);
        self.add(name, hash.digest128(), staged)
    }

    /// Streams a file's contents from `write`.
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
        self.write(MANIFEST, manifest.render(&self.runs, &self.hashes).as_bytes())
    }

    /// Like [`RunDir::finish`], with the manifest of other results whose files have been copied here.
    pub fn finish_like(&mut self, original: &ManifestFile) -> Result<(), OutputError> {
        let manifest = ManifestFile { files: file_list(&self.hashes), xxh3: None, ..original.clone() };
        self.write(MANIFEST, sealed(&manifest).as_bytes())
    }
}

fn file_list(hashes: &[(String, u128)]) -> Named<String> {
    hashes.iter().map(|(name, hash)| (name.clone(), format!("{hash:032x}"))).collect()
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
    pub fn render(&self, runs: &Provenance, files: &[(String, u128)]) -> String {
        let mut manifest = self.to_manifest_file();
        manifest.set_provenance(runs);
        manifest.files = file_list(files);
        sealed(&manifest)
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
    staged: StagedFile,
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
    use crate::provenance::Header;

    const SAME_RUNS: Permission<'_> = Permission::SameRuns { force_advice: "--force" };

    fn test_runs(scenario_hash: &str, seed: u64) -> Provenance {
        Header::new(scenario_hash.into(), (seed, seed), None).into()
    }

    fn manifest_for(scenario_hash: &str) -> Manifest<'_> {
        Manifest { scenario_hash, seeds: &[1], ..Manifest::default() }
    }

    #[test]
    fn old_results_are_kept_until_manifest_is_written() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path();
        let mut run = RunDir::prepare(path, &test_runs("abc", 1), SAME_RUNS).expect("it can be made");
        run.write("a.csv", b"x\n").expect("it can be written");
        run.finish(&manifest_for("abc")).expect("it can be written");
        drop(run);
        let mut second_run =
            RunDir::prepare(path, &test_runs("abc", 1), SAME_RUNS).expect("the same scenario may run again");
        assert_eq!(sorted_entries(path).expect("it is there"), ["a.csv", "manifest.json"], "nothing is new yet");
        second_run.write("b.csv", b"x\n").expect("it can be written");
        assert_eq!(sorted_entries(path).expect("it is there"), ["a.csv", "b.csv.partial", "manifest.json"]);
        second_run.finish(&manifest_for("abc")).expect("it can be written");
        assert_eq!(sorted_entries(path).expect("it is there"), ["b.csv", "manifest.json"]);
    }

    #[test]
    fn manifest_lists_written_files() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("results/run-1");
        let mut run = RunDir::prepare(&path, &test_runs("abc", 1), SAME_RUNS).expect("it can be made");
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
        let mut run = RunDir::prepare(path, &test_runs("abc", 1), SAME_RUNS).expect("it can be made");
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
        RunDir::prepare(path, &test_runs("abc", 1), SAME_RUNS)
            .expect("it is empty")
            .finish(&manifest_for("abc"))
            .expect("it can be written");
        assert!(RunDir::prepare(path, &test_runs("abc", 1), SAME_RUNS).is_ok(), "the same scenario may run again");
        let error =
            RunDir::prepare(path, &test_runs("def", 1), SAME_RUNS).expect_err("another scenario's results are there");
        assert!(error.reason.contains("--force"), "{error}");
        let error =
            RunDir::prepare(path, &test_runs("abc", 2), SAME_RUNS).expect_err("another seed's results are there");
        assert!(error.reason.contains("different seeds") && error.reason.contains("--out"), "{error}");
        let shard = Header::new("abc".into(), (1, 1), Some((1, 2))).into();
        assert!(RunDir::prepare(path, &shard, SAME_RUNS).is_err(), "a shard is not the whole");
        assert!(RunDir::prepare(path, &test_runs("def", 1), Permission::OverwriteAll).is_ok());
    }

    #[test]
    fn only_one_process_may_write_at_a_time() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let prepare = || RunDir::prepare(directory.path(), &test_runs("abc", 1), Permission::OverwriteAll);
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
        assert!(RunDir::prepare(&path, &test_runs("abc", 1), Permission::OverwriteAll).is_err());
        assert!(RunDir::prepare(&path.join("below"), &test_runs("abc", 1), Permission::OverwriteAll).is_err());
    }
}
