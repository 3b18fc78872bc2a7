//! Reads and writes the JSON files of results. These functions are not generic, so that the derived code of each file is
//! compiled once, in this crate.

use super::manifest::ManifestFile;
use super::summary::{SingleRunSummary, SweepSummary};
use crate::encoding::to_text;

impl ManifestFile {
    /// Parses the file.
    #[doc(hidden)]
    pub fn parse(bytes: &[u8]) -> serde_json::Result<ManifestFile> {
        serde_json::from_slice(bytes)
    }
}

impl SingleRunSummary {
    /// Parses the file.
    #[doc(hidden)]
    pub fn parse(bytes: &[u8]) -> serde_json::Result<SingleRunSummary> {
        serde_json::from_slice(bytes)
    }

    /// Returns the text of the file.
    #[doc(hidden)]
    pub fn to_file(&self) -> String {
        to_text(self)
    }
}

impl SweepSummary {
    /// Parses the file.
    #[doc(hidden)]
    pub fn parse(bytes: &[u8]) -> serde_json::Result<SweepSummary> {
        serde_json::from_slice(bytes)
    }

    /// Returns the text of the file.
    #[doc(hidden)]
    pub fn to_file(&self) -> String {
        to_text(self)
    }
}
