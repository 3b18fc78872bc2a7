//! Input files for `import`, `fit` and the reference curves of figures, and the hashes of data files.

use std::fmt;
use std::path::Path;

use dynamo_sim_data::InputError;
use dynamo_sim_data::text::{DecodedText, decode, read_file, read_stream};
use dynamo_sim_scenario::MAX_BYTES;

use crate::api::Error;

/// The text of an input file, with the name that error messages use for the file.
#[derive(Clone)]
pub struct InputFile {
    pub(in crate::api) name: String,
    pub(in crate::api) text: String,
    hash: u128,
}

impl InputFile {
    pub(in crate::api) const STDIN_NAME: &str = "<stdin>";

    /// Reads a file in UTF-8, or in UTF-16 with a byte-order mark. The file may be compressed with gzip.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the file cannot be read, is not text, or is too large.
    pub fn load(path: impl AsRef<Path>) -> Result<InputFile, Error> {
        let name = path.as_ref().to_string_lossy();
        InputFile::from_bytes(&name, read_file(path.as_ref(), MAX_BYTES).map_err(|error| error.in_file(&name))?)
    }

    /// Reads an input file from a stream, which error messages call `<stdin>`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if reading fails, or if the content is not text or is too large.
    pub fn from_reader(reader: impl std::io::Read) -> Result<InputFile, Error> {
        let name = InputFile::STDIN_NAME;
        InputFile::from_bytes(name, read_stream(reader, MAX_BYTES).map_err(|error| error.in_file(name))?)
    }

    /// Creates an input file from text in memory, such as pasted output.
    pub fn from_text(name: &str, text: &str) -> InputFile {
        InputFile::new(name, text.into())
    }

    fn new(name: &str, decoded: DecodedText) -> InputFile {
        InputFile { name: name.into(), hash: decoded.hash(), text: decoded.text }
    }

    /// Returns the file's name and hash, as an entry of [`DataHashes`](dynamo_sim_results::DataHashes).
    pub(in crate::api) fn name_and_hash(&self) -> (String, String) {
        (self.name.clone(), format!("{:032x}", self.hash))
    }

    fn from_bytes(name: &str, bytes: Vec<u8>) -> Result<InputFile, Error> {
        Ok(InputFile::new(name, decode(bytes, MAX_BYTES).map_err(|error| error.in_file(name))?))
    }
}

/// Converts a read error into an error that names the file, for commands with one input. Where several files are read
/// together, the name is part of the reason instead.
pub(in crate::api) fn read_error(name: &str) -> impl Fn(InputError) -> Error {
    move |error| Error::for_file(name)(error)
}

/// Prints only the name, since the text may hold passwords.
impl fmt::Debug for InputFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InputFile").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Returns the hash of a data file as manifests record it, or `None` if the file is not text.
pub(in crate::api) fn data_file_hash(bytes: &[u8]) -> Option<String> {
    let decoded = decode(bytes.to_vec(), MAX_BYTES).ok()?;
    Some(format!("{:032x}", decoded.hash()))
}
