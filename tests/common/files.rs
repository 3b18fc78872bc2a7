//! Helpers for repository files, temporary folders and golden files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

/// The rows of a CSV file, each a map from column name to cell.
pub type Table = Vec<BTreeMap<String, String>>;

/// The contents of files by name.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Returns the repository root.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Reads a file. Like the other readers in this module, resolves relative paths against the repository root.
#[track_caller]
pub fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[track_caller]
pub fn read_json(path: impl AsRef<Path>) -> Json {
    serde_json::from_str(&read(&path)).unwrap_or_else(|error| panic!("{}: {error}", path.as_ref().display()))
}

#[track_caller]
pub fn read_table(path: impl AsRef<Path>) -> Table {
    let text = read(path);
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    reader.deserialize().map(|row| row.expect("a row as long as the header")).collect()
}

/// Returns the entries of a directory, sorted.
#[expect(clippy::disallowed_methods, reason = "they are sorted here")]
pub fn entries(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let directory = root().join(directory);
    let entries = fs::read_dir(&directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths
}

/// Returns the JSON files directly in a directory.
pub fn json_files(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    entries(directory).into_iter().filter(|path| path.extension().is_some_and(|end| end == "json")).collect()
}

/// Returns the JSON files in a directory, recursively.
pub fn json_files_below(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let below = entries(&directory).into_iter().filter(|path| path.is_dir()).flat_map(json_files_below);
    json_files(directory).into_iter().chain(below).collect()
}

/// Returns the Rust files in a directory, recursively.
pub fn rust_files_below(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let below = |path: PathBuf| if path.is_dir() { rust_files_below(path) } else { vec![path] };
    let files = entries(directory).into_iter().flat_map(below);
    files.filter(|path| path.extension().is_some_and(|end| end == "rs")).collect()
}

/// Compares `actual` with a golden file, or rewrites the file if `UPDATE_GOLDEN` is set.
#[track_caller]
pub fn assert_golden(path: &str, actual: &str, update_command: &str) {
    if is_updating_golden() {
        write(&root().join(path), actual);
    }
    assert_eq!(read(path), actual, "{path} differs; if it should, renew it: {update_command}");
}

pub fn is_updating_golden() -> bool {
    std::env::var_os("UPDATE_GOLDEN").is_some()
}

#[track_caller]
pub fn assert_same_files(left: &Files, right: &Files) {
    assert_eq!(left.keys().collect::<Vec<_>>(), right.keys().collect::<Vec<_>>());
    for (name, bytes) in left {
        assert!(bytes == &right[name], "{name} differs");
    }
}

/// Writes a file, creating its parent directories.
pub fn write(path: &Path, bytes: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().expect("a file is in a directory")).expect("it can be created");
    fs::write(path, bytes).expect("it can be written");
}

/// Edits the manifest in a results directory and recomputes its checksum, which needs no secret.
pub fn edit_sealed_manifest(results: &Path, edit: impl FnOnce(&mut Json)) {
    let mut manifest = read_json(results.join("manifest.json"));
    manifest.as_object_mut().expect("an object").shift_remove("xxh3");
    edit(&mut manifest);
    write(&results.join("manifest.json"), dynamo_sim_results::sealed(&manifest));
}

/// Replaces a result file and updates its hash in the manifest.
pub fn replace_result_file(results: &Path, name: &str, text: &str) {
    write(&results.join(name), text);
    let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(text.as_bytes()));
    edit_sealed_manifest(results, |manifest| manifest["files"][name] = hash.into());
}

/// Copies a file or a directory.
pub fn copy(from: &Path, to: &Path) {
    if from.is_file() {
        write(to, fs::read(from).expect("it is readable"));
    } else {
        entries(from).iter().for_each(|path| copy(path, &to.join(path.file_name().expect("it has a name"))));
    }
}

/// A temporary directory that is removed when it is dropped.
pub struct Folder(tempfile::TempDir);

/// Creates a temporary directory containing `files`, given as `(name, content)` pairs.
pub fn folder(files: &[(&str, &str)]) -> Folder {
    let folder = Folder(tempfile::tempdir().expect("a temporary directory"));
    files.iter().for_each(|(name, content)| folder.write(name, content));
    folder
}

/// Creates a temporary directory with the contents of the given subdirectories of `tests/data`.
pub fn copy_fixtures(subjects: &[&str]) -> Folder {
    let folder = folder(&[]);
    subjects.iter().for_each(|subject| copy(&root().join("tests/data").join(subject), folder.path()));
    folder
}

/// Creates a temporary directory containing `tests/data/{name}.json` as `s.json`. An example name is `check/lww`.
pub fn folder_with_scenario(name: &str) -> Folder {
    folder(&[("s.json", &read(format!("tests/data/{name}.json")))])
}

impl Folder {
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    pub fn join(&self, name: &str) -> PathBuf {
        self.path().join(name)
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        write(&self.join(name), bytes);
    }

    pub fn read(&self, name: &str) -> String {
        read(self.join(name))
    }

    pub fn json(&self, name: &str) -> Json {
        read_json(self.join(name))
    }

    pub fn table(&self, name: &str) -> Table {
        read_table(self.join(name))
    }

    /// Reads all files in `directory`, which must have no subdirectories.
    pub fn files(&self, directory: &str) -> Files {
        let name = |path: &Path| path.file_name().expect("it has a name").to_string_lossy().into_owned();
        let bytes = |path: &Path| fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        entries(self.join(directory)).iter().map(|path| (name(path), bytes(path))).collect()
    }
}

/// Returns a temporary copy of the measurements in `tests/data/measurements`.
pub fn measurement_files() -> Folder {
    copy_fixtures(&["measurements"])
}

/// Returns a temporary copy of the scenarios in `tests/data/gates`.
pub fn gate_scenarios() -> Folder {
    copy_fixtures(&["gates"])
}

/// Returns each Rust file of the program with its module path, such as `view/cell.rs` or `api/mod.rs`.
pub fn source_files() -> Vec<(String, PathBuf)> {
    let mut files = Vec::new();
    for file in rust_files_below("src").into_iter().chain(rust_files_below("crates")) {
        let path = file.strip_prefix(root()).unwrap().display().to_string().replace('\\', "/");
        files.push((path.trim_start_matches("crates/").replacen("src/", "", 1), file));
    }
    files
}
