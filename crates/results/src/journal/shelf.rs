//! Random access to the runs in a journal, on disk or in memory.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dynamo_sim_campaign::aggregate::{Distributions, Record, Row, Rows};
use dynamo_sim_data::packed_run::{UnknownValues, read_line_at, with_parsed_json};
use serde_json::Value as Json;

use super::codec::{self, Codec};
use super::formats::{decode_latencies, decode_row};
use super::layout::Layout;
use super::{Checksum, TRAILER_LEN, open};
use crate::error::{Cause, StoredError, io_error};
use crate::files::OutputError;
use crate::line_endings::restore_line;
use crate::untrusted;

/// Reads the rows of a journal on demand.
#[derive(Debug)]
pub struct Shelf {
    path: PathBuf,
    backing: Backing,
    layout: Arc<Layout>,
}

#[derive(Debug)]
enum Backing {
    Open(File),
    /// The file is reopened for each row.
    Closed,
    /// The line of a single run, without a checksum.
    Memory(String),
}

impl Shelf {
    /// Opens an existing journal. Set `stays_open` if the file may be removed before its rows are read, but note that a
    /// process can keep only a limited number of files open.
    ///
    /// # Errors
    /// Fails if the file cannot be opened.
    pub fn open(path: &Path, codec: &Codec, stays_open: bool) -> Result<Arc<Shelf>, OutputError> {
        let fail = |error: std::io::Error| OutputError { path: path.to_path_buf(), reason: error.to_string() };
        let medium = if stays_open { Backing::Open(untrusted::open(path).map_err(fail)?) } else { Backing::Closed };
        // A journal without a readable first line has no rows. The error is reported when it is read.
        let schema = open(path).ok().flatten().map(|opened| opened.head.schema);
        let layout = schema.map_or_else(|| Arc::clone(&codec.current_layout), |schema| codec.layout(schema));
        Ok(Arc::new(Shelf { path: path.to_path_buf(), backing: medium, layout }))
    }

    /// Stores one run in memory in journal encoding, so that it reads back exactly as it would from disk.
    pub fn in_memory(record: &Record, codec: &Codec) -> Arc<Shelf> {
        let medium = Backing::Memory(codec.encode(record));
        let layout = Arc::clone(&codec.current_layout);
        Arc::new(Shelf { path: super::FINISHED.into(), backing: medium, layout })
    }

    /// Parses the line at `offset` and returns what `extract` takes from it.
    fn decode_at<T>(&self, offset: u64, extract: impl Fn(&Json, &Layout) -> Option<T>) -> Result<T, StoredError> {
        let mut line = self.read_line(offset).map_err(io_error(&self.path))?;
        restore_line(&mut line);
        let mut found = None;
        with_parsed_json(&line, &mut |json| found = extract(json, &self.layout));
        found.ok_or_else(|| Cause::ConcurrentlyModified.at(&self.path))
    }

    fn read_line(&self, offset: u64) -> std::io::Result<Vec<u8>> {
        match &self.backing {
            Backing::Open(file) => read_line_at(file, offset),
            Backing::Closed => read_line_at(&untrusted::open(&self.path)?, offset),
            Backing::Memory(text) => Ok(text.clone().into_bytes()),
        }
    }
}

impl Rows for Shelf {
    fn row(&self, offset: u64) -> Result<Row, String> {
        Ok(self.decode_at(offset, decode_row)?.row)
    }

    fn whole_row(&self, offset: u64) -> std::io::Result<Row> {
        Ok(self.decode_at(offset, codec::decode_full_row)?)
    }

    fn unknown(&self, offset: u64) -> std::io::Result<UnknownValues> {
        Ok(self.decode_at(offset, decode_row)?.unknown)
    }

    fn latencies(&self, offset: u64) -> std::io::Result<Distributions> {
        Ok(self.decode_at(offset, |json, layout| decode_latencies(json, layout, &decode_row(json, layout)?.row))?)
    }

    fn text(&self, offset: u64) -> std::io::Result<String> {
        if let Backing::Memory(text) = &self.backing {
            return Ok(text.clone());
        }
        let mut line = self.read_line(offset).map_err(io_error(&self.path))?;
        let removed = restore_line(&mut line);
        let trailer_before = offset.saturating_sub(TRAILER_LEN as u64 + removed);
        let mut before = self.read_line(trailer_before).map_err(io_error(&self.path))?;
        restore_line(&mut before);
        // Verify the line first, since the text gets a new checksum that would otherwise hide damage.
        let is_intact = Checksum::parse(&before).is_some_and(|mut before| before.verify_next(&line));
        if is_intact && let Ok(content) = std::str::from_utf8(&line[..line.len() - TRAILER_LEN]) {
            return Ok(format!("{content}}}"));
        }
        Err(Cause::DamagedAt { byte: offset }.at(&self.path).into())
    }
}
