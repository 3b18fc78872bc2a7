//! Reads metrics from the journal of a finished sweep, without needing its scenario or data files.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use dynamo_sim_campaign::aggregate::{Distributions, Record, Row};
use serde::Deserialize;
use serde_json::Value as Json;

use super::codec::{Codec, decode_full_row};
use super::formats::decode_latencies;
use super::header_line::HeaderLine;
use super::layout::Layout;
use crate::error::{Cause, StoredError, io_error};
use crate::untrusted::FileReader;

/// A journal whose hash the caller has verified. Runs are read on demand.
pub struct FinishedJournal<'a> {
    path: PathBuf,
    layout: Layout,
    read_line_at: Box<dyn Fn(u64) -> io::Result<Vec<u8>> + 'a>,
    /// The offset and the line number of each run, by setting and seed.
    lines: BTreeMap<(u64, u64), (u64, u64)>,
}

/// The fields that identify a line's run.
#[derive(Deserialize)]
struct RunId {
    setting: u64,
    seed: u64,
}

fn parse_line(line: &[u8]) -> Json {
    serde_json::from_slice(line).unwrap_or_default()
}

impl<'a> FinishedJournal<'a> {
    /// Indexes the lines of `file`. `path` is used only in errors.
    pub fn new(path: &Path, file: Box<dyn FileReader + 'a>) -> Result<FinishedJournal<'a>, StoredError> {
        let mut reader = BufReader::new(file);
        let mut line = Vec::new();
        let mut offset = reader.read_until(b'\n', &mut line).map_err(io_error(path))? as u64;
        let head = HeaderLine::parse(&parse_line(&line)).map_err(|cause| cause.at_line(path, 1))?;
        let mut lines = BTreeMap::new();
        for (line, line_number) in (&mut reader).split(b'\n').zip(2..) {
            let line = line.map_err(io_error(path))?;
            let RunId { setting, seed } =
                serde_json::from_slice(&line).map_err(|_| Cause::DamagedLine.at_line(path, line_number))?;
            lines.insert((setting, seed), (offset, line_number));
            offset += line.len() as u64 + 1;
        }
        let reader = RefCell::new(reader);
        let read_line_at = Box::new(move |offset| {
            let mut reader = reader.borrow_mut();
            let mut line = Vec::new();
            reader.seek(SeekFrom::Start(offset))?;
            reader.read_until(b'\n', &mut line).map(|_| line)
        });
        Ok(FinishedJournal { path: path.into(), layout: Layout::new(head.schema), read_line_at, lines })
    }

    /// Decodes the metrics and latencies of one run.
    pub fn run(&self, setting: usize, seed: u64) -> Result<(Row, Distributions), StoredError> {
        let &(offset, line_number) =
            self.lines.get(&(setting as u64, seed)).ok_or_else(|| Cause::ConcurrentlyModified.at(&self.path))?;
        let line = (self.read_line_at)(offset).map_err(io_error(&self.path))?;
        decode_run(&parse_line(&line), &self.layout).ok_or_else(|| Cause::DamagedLine.at_line(&self.path, line_number))
    }
}

fn decode_run(json: &Json, layout: &Layout) -> Option<(Row, Distributions)> {
    let row = decode_full_row(json, layout)?;
    decode_latencies(json, layout, &row).map(|latencies| (row, latencies))
}

/// Calls `visit` with each run's setting, seed, metrics and latencies. Holds only one line in memory at a time.
pub(crate) fn for_each_run(
    path: &Path,
    journal: impl BufRead,
    visit: &mut dyn FnMut(usize, u64, Row, Distributions),
) -> Result<(), StoredError> {
    let (head, lines) = read_header_and_lines(path, journal)?;
    let layout = Layout::new(head.schema);
    for (json, line_number) in lines.zip(2..) {
        let json = json?;
        let run = json["setting"].as_u64().zip(json["seed"].as_u64()).zip(decode_run(&json, &layout));
        let ((setting, seed), (row, latencies)) = run.ok_or_else(|| Cause::DamagedLine.at_line(path, line_number))?;
        visit(setting as usize, seed, row, latencies);
    }
    Ok(())
}

/// Calls `visit` with each run and its full row, decoded for the campaign of `codec`.
pub(crate) fn for_each_record<E: From<StoredError>>(
    path: &Path,
    journal: impl BufRead,
    codec: &mut Codec,
    visit: &mut dyn FnMut(Record, &Codec) -> Result<(), E>,
) -> Result<(), E> {
    let (head, lines) = read_header_and_lines(path, journal)?;
    let layout = codec.open(head.schema);
    for (json, line_number) in lines.zip(2..) {
        let json = json?;
        let run = codec.decode_record(&json, &layout).zip(decode_full_row(&json, &layout));
        let (record, row) = run.ok_or_else(|| Cause::DamagedLine.at_line(path, line_number))?;
        visit(Record { row, ..record }, codec)?;
    }
    Ok(())
}

fn read_header_and_lines(
    path: &Path,
    journal: impl BufRead,
) -> Result<(HeaderLine, impl Iterator<Item = Result<Json, StoredError>>), StoredError> {
    let mut lines = journal.split(b'\n').map(move |line| line.map(|line| parse_line(&line)).map_err(io_error(path)));
    let head =
        HeaderLine::parse(&lines.next().transpose()?.unwrap_or_default()).map_err(|cause| cause.at_line(path, 1))?;
    Ok((head, lines))
}
