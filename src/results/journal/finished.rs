//! The numbers in the journal of a finished sweep. Reading them needs neither its scenario nor its data files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::codec::{latencies_of, parts_of, row_of};
use super::head::Head;
use super::layout::Layout;
use crate::campaign::aggregate::{Distributions, Row};
use crate::results::error::{Cause, StoredError};

/// A journal whose hash the caller has checked. Its runs stay packed until they are asked for.
pub(crate) struct FinishedJournal<'a> {
    path: PathBuf,
    layout: Layout,
    /// By setting and seed, each with its number.
    lines: BTreeMap<(u64, u64), (&'a [u8], u64)>,
}

fn parsed(line: &[u8]) -> Json {
    serde_json::from_slice(line).unwrap_or_default()
}

impl<'a> FinishedJournal<'a> {
    /// Errors name `path`.
    pub fn new(path: &Path, bytes: &'a [u8]) -> Result<FinishedJournal<'a>, StoredError> {
        let mut lines = bytes.split_inclusive(|byte| *byte == b'\n');
        let head = Head::parse(&parsed(lines.next().unwrap_or_default())).map_err(|cause| cause.at_line(path, 1))?;
        let lines = lines.zip(2..).map(|(line, number)| {
            let json = parsed(line);
            let run = json["setting"].as_u64().zip(json["seed"].as_u64());
            Ok((run.ok_or_else(|| Cause::DamagedLine.at_line(path, number))?, (line, number)))
        });
        let lines = lines.collect::<Result<_, StoredError>>()?;
        Ok(FinishedJournal { path: path.into(), layout: Layout::new(head.schema), lines })
    }

    /// The numbers and latencies of a run.
    pub fn run(&self, setting: usize, seed: u64) -> Result<(Row, Distributions), StoredError> {
        let (line, number) =
            self.lines.get(&(setting as u64, seed)).ok_or_else(|| Cause::ChangedMeanwhile.at(&self.path))?;
        let (json, damaged) = (parsed(line), || Cause::DamagedLine.at_line(&self.path, *number));
        let mut row = row_of(&json, &self.layout).ok_or_else(damaged)?.row;
        row.parts = parts_of(&json, &self.layout).ok_or_else(damaged)?;
        let latencies = latencies_of(&json, &self.layout, &row).ok_or_else(damaged)?;
        Ok((row, latencies))
    }
}
