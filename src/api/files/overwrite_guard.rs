//! Prevents a command from overwriting its input files, a scenario, or finished results.

use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};

use dynamo_sim_results::folders::{RESULT_FILES, is_result_file};
use dynamo_sim_results::tables::APPROXIMATE_SUFFIX;
use dynamo_sim_results::{DataHashes, data_hashes, untrusted};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_view::figures::LEADING_COLUMNS;

use super::input_file::data_file_hash;
use crate::api::{Error, Figure, Results, Scenario};

/// Fails if writing `output` would destroy one of the `inputs`, or finished results.
pub(crate) fn check_overwrite(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    check_not_result(output)?;
    check_not_input(output, inputs)
}

fn check_not_result(output: &Path) -> Result<(), Error> {
    if output.is_file() && is_result_file(output) {
        return Err(overwrite_error(output, "belongs to existing results"));
    }
    Ok(())
}

/// Fails if `output`, which the user has named, holds another kind of file than `bytes`. Such a file is probably the
/// user's, and not the output of an earlier command.
pub(crate) fn check_same_kind(output: &Path, bytes: &[u8]) -> Result<(), Error> {
    if !output.is_file() || read_start(output).is_some_and(|start| start.is_empty() || is_same_kind(&start, bytes)) {
        return Ok(());
    }
    let message = "is another kind of file; choose a different output path, or use --force to overwrite it";
    Err(Error::for_file(&output.to_string_lossy())(message))
}

/// Fails if `output`, whose name this program has chosen, holds anything but its earlier output of the kind of `bytes`.
/// A symbolic link may be replaced, since its target stays.
pub(crate) fn check_own_output(output: &Path, bytes: &[u8]) -> Result<(), Error> {
    let is_file = output.symlink_metadata().is_ok_and(|metadata| metadata.is_file());
    if !is_file || read_start(output).is_some_and(|start| start.is_empty() || is_own_output(&start, bytes)) {
        return Ok(());
    }
    let message = "exists, and was not written by dynamo-sim; choose another path with --out, or use --force to \
                   overwrite it";
    Err(Error::for_file(&output.to_string_lossy())(message))
}

fn read_start(path: &Path) -> Option<Vec<u8>> {
    const MAX_SIGNATURE_BYTES: u64 = 65_536;
    let mut start = Vec::new();
    File::open(path).and_then(|file| file.take(MAX_SIGNATURE_BYTES).read_to_end(&mut start)).ok()?;
    Some(start)
}

fn is_same_kind(existing: &[u8], new: &[u8]) -> bool {
    signature(existing).eq_ignore_ascii_case(signature(new))
}

/// Returns whether `existing` begins as this program's files of the kind of `new` always do. Earlier releases did not
/// sign their files, so each kind is recognised by its boilerplate.
fn is_own_output(existing: &[u8], new: &[u8]) -> bool {
    let agree = |range: Range<usize>| existing.get(range.clone()) == new.get(range);
    let text = String::from_utf8_lossy(existing);
    let line = |index: usize| text.lines().nth(index).unwrap_or_default();
    match signature(new) {
        // Up to the title, which includes the content security policy.
        b"<!doctype" => text.lines().take(5).eq(String::from_utf8_lossy(new).lines().take(5)),
        b"<svg" => line(0).contains(r#" role="img" "#) && line(0).ends_with(r#"fill="none" stroke-linejoin="round">"#),
        // The pixel format, the density chunk, and the start of the image data with no metadata before it.
        b"\x89PNG" => agree(0..16) && agree(24..29) && agree(33..41) && agree(58..64),
        // The version and the catalogue.
        b"%PDF" => agree(0..64),
        b"|" => line(0).starts_with("| ") && line(1).starts_with("|--") && line(1).ends_with(":|"),
        _ if new.starts_with(b"%") => line(0).starts_with("% Needs \\usepackage{booktabs"),
        _ => is_same_kind(existing, new),
    }
}

/// Returns the start of a file, as far as it identifies the kind: the header of a CSV table, and otherwise the first
/// word, such as `<svg`, `%PDF` or `sequenceDiagram`.
fn signature(bytes: &[u8]) -> &[u8] {
    let line = bytes.split(|&byte| byte == b'\n').next().unwrap_or_default().trim_ascii();
    let is_in_word = |byte: &u8| byte.is_ascii_alphabetic();
    // The other columns of a figure's data or of a table depend on the sweep's axes and on the metrics.
    let figure_columns = LEADING_COLUMNS.join(",");
    if line.starts_with(figure_columns.as_bytes()) {
        return &line[..figure_columns.len()];
    }
    if line.starts_with(b"setting,") && (line.ends_with(b".high") || line.ends_with(APPROXIMATE_SUFFIX.as_bytes())) {
        return b"setting,";
    }
    if line.contains(&b',') && line.first().is_some_and(|byte| is_in_word(byte) || *byte == b'"') {
        return line;
    }
    if line.starts_with(b"|") {
        return b"|";
    }
    let punctuation = line.iter().take_while(|byte| !is_in_word(byte)).count();
    &line[..punctuation + line[punctuation..].iter().take_while(|byte| is_in_word(byte)).count()]
}

fn check_not_input(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    // A terminal or a pipe may be both input and output.
    if output.is_file() && inputs.iter().any(|input| is_same_path(input.as_ref(), output)) {
        return Err(overwrite_error(output, "is an input to this command"));
    }
    Ok(())
}

fn overwrite_error(output: &Path, reason: &str) -> Error {
    Error::for_file(&output.to_string_lossy())(format!("{reason}; choose a different output path"))
}

pub(crate) fn is_same_path(path: &Path, other: &Path) -> bool {
    matches!((path.canonicalize(), other.canonicalize()), (Ok(path), Ok(other)) if path == other)
}

/// Fails if `output` has the name or the content of a data file. This is for scenarios whose folder is unknown, such as
/// those of stored results.
fn check_not_data_file(output: &Path, data: &DataHashes) -> Result<(), Error> {
    if data.is_empty() || !output.is_file() {
        return Ok(());
    }
    let bytes = untrusted::read(output, Scenario::MAX_BYTES).ok();
    let is_figure_data = bytes.as_ref().is_some_and(|bytes| bytes.starts_with(LEADING_COLUMNS.join(",").as_bytes()));
    let output_hash = bytes.and_then(|bytes| data_file_hash(&bytes));
    for (name, hash) in data {
        let has_same_name = Path::new(name).file_name() == output.file_name();
        if has_same_name && !is_figure_data || Some(hash) == output_hash.as_ref() {
            return Err(overwrite_error(output, "looks like one of the scenario's data files"));
        }
    }
    Ok(())
}

/// Fails if results in `directory` could overwrite a file that looks like a data file, and is not a result.
pub(in crate::api) fn check_no_data_file_in(directory: &Path, data: &DataHashes) -> Result<(), Error> {
    for path in RESULT_FILES.map(|name| directory.join(name)) {
        if !data.is_empty() && path.is_file() && !is_result_file(&path) {
            check_not_data_file(&path, data)?;
        }
    }
    Ok(())
}

impl Results {
    /// Checks that a file derived from these results may be written to `output`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `output` belongs to stored results, or has the name or the content of one of the
    /// scenario's data files.
    pub fn check_output(&self, output: &Path) -> Result<(), Error> {
        check_not_result(output)?;
        check_not_data_file(output, &self.data_hashes())
    }

    pub(in crate::api) fn data_hashes(&self) -> DataHashes {
        self.manifest.data.clone().flatten().unwrap_or_default()
    }
}

impl Figure {
    /// Checks that this figure may be written to `output`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `output` belongs to stored results, or has the name or the content of one of the
    /// data files, measurements or reference curves behind the figure.
    pub fn check_output(&self, output: &Path) -> Result<(), Error> {
        check_not_result(output)?;
        check_not_data_file(output, &self.inputs)
    }
}

impl Scenario {
    /// Fails if writing `output` would destroy this scenario, a file that it needs, or finished results.
    pub(crate) fn check_output(&self, output: &Path) -> Result<(), Error> {
        self.check_derived_output(output)?;
        check_not_input(output, self.file.as_slice())
    }

    /// Like [`Scenario::check_output`], but allows overwriting the scenario's own file. Used when the output is a
    /// scenario generated from this one, such as a fitted or shrunk version.
    pub(crate) fn check_derived_output(&self, output: &Path) -> Result<(), Error> {
        if !output.is_file() {
            return Ok(());
        }
        let (loaded, _) = self.load_validated()?;
        check_overwrite(output, &self.dependency_paths(&loaded))?;
        if self.file.is_none() {
            check_not_data_file(output, &data_hashes(&loaded))?;
        }
        Ok(())
    }

    /// Fails if results in `directory` could overwrite this scenario or a file that it needs.
    pub(in crate::api) fn check_output_directory(&self, directory: &Path, loaded: &Loaded) -> Result<(), Error> {
        if self.file.is_none() {
            check_no_data_file_in(directory, &data_hashes(loaded))?;
        }
        let mut inputs = self.dependency_paths(loaded);
        if let Some(file) = &self.file {
            // A stored scenario may be run into its own result directory, since it is written back unchanged.
            let is_written_back = file.ends_with("scenario.json")
                && std::fs::read(file).is_ok_and(|text| text == loaded.stored_text().as_bytes());
            if !is_written_back {
                inputs.push(file.clone());
            }
        }
        for name in RESULT_FILES {
            check_not_input(&directory.join(name), &inputs)?;
        }
        Ok(())
    }

    /// Returns the paths of the base scenarios and the data files.
    fn dependency_paths(&self, loaded: &Loaded) -> Vec<PathBuf> {
        let mut files = Vec::new();
        if let Some(Ok(bases)) = self.loader().bases() {
            files.extend(bases.file_names().skip(1).map(PathBuf::from));
        }
        if let Some(file) = &self.file {
            files.extend(loaded.files.hashes.keys().map(|name| file.with_file_name(name)));
        }
        files
    }
}
