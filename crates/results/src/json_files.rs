//! Reads and writes the JSON files of results. These functions are not generic, so that the derived code of each file is
//! compiled once, in this crate.

use dynamo_sim_data::encoding::to_text;
use serde::de::{DeserializeOwned, Error};

use super::manifest::ManifestFile;
use super::summary::{SingleRunSummary, SweepSummary};

/// Parses JSON. An error in a value names its field.
fn parse<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    let mut json = serde_json::Deserializer::from_slice(bytes);
    let value = serde_path_to_error::deserialize(&mut json).map_err(|error| {
        if error.inner().is_data() && error.path().iter().next().is_some() {
            Error::custom(format!("`{}`: {}", error.path(), error.inner()))
        } else {
            error.into_inner()
        }
    })?;
    json.end().map(|()| value)
}

impl ManifestFile {
    /// Parses the file.
    pub fn parse(bytes: &[u8]) -> serde_json::Result<ManifestFile> {
        parse(bytes)
    }
}

impl SingleRunSummary {
    /// Parses the file.
    pub fn parse(bytes: &[u8]) -> serde_json::Result<SingleRunSummary> {
        parse(bytes)
    }

    /// Returns the text of the file.
    pub fn to_file(&self) -> String {
        to_text(self)
    }
}

impl SweepSummary {
    /// Parses the file.
    pub fn parse(bytes: &[u8]) -> serde_json::Result<SweepSummary> {
        parse(bytes)
    }

    /// Returns the text of the file.
    pub fn to_file(&self) -> String {
        to_text(self)
    }
}
