//! The journal of a sweep has one line per finished run, so that an interrupted sweep can resume and shards can be
//! merged.
//!
//! The first line records the provenance of the runs and names the values in the other lines. A line truncated by a
//! crash has no newline and is dropped. Each line ends with a checksum of itself and the previous checksum, which
//! detects changed bytes and missing, duplicated or moved lines. Numbers round-trip bit for bit, so files built from
//! a journal equal those built directly from the runs. Every released format can be read.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod codec;
mod fact_queries;
mod facts;
pub(super) mod finished;
mod format1;
mod formats;
mod formats_to_13;
mod header_line;
mod layout;
mod shelf;
mod tail;

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

pub use codec::Codec;
use dynamo_sim_campaign::aggregate::Record;
pub use finished::FinishedJournal;
use header_line::{Format, HeaderLine, Schema};
use serde_json::Value as Json;
pub use shelf::Shelf;
use xxhash_rust::xxh3::Xxh3;

use crate::error::{Cause, StoredError, io_error};
use crate::files::{self, OutputError};
use crate::line_endings::restore_line;
use crate::provenance::{Build, Header, Provenance};
use crate::untrusted;

/// The journal's file name while the sweep is running. No finished result has this name.
pub const NAME: &str = "journal.partial";

/// The journal's file name in a complete shard.
pub const COMPLETE: &str = "runs.jsonl";

/// The journal's file name in a finished sweep, where it lets a larger sweep reuse the runs.
pub const FINISHED: &str = "journal.jsonl";

/// The maximum length of the first line in bytes. A file without a newline by then is not a journal.
const HEADER_LEN_MAX: u64 = 1 << 22;

/// A chained checksum, which covers a line and the checksum of the previous line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Checksum(u64);

/// The length of a line's trailer: the checksum field, the closing brace and the newline.
const TRAILER_LEN: usize = r#","xxh3":"0123456789abcdef"}"#.len() + 1;

impl Checksum {
    fn chain(self, content: &[u8]) -> Checksum {
        let mut hash = Xxh3::new();
        hash.update(&self.0.to_le_bytes());
        hash.update(content);
        Checksum(hash.digest())
    }

    /// Appends the trailer with the next checksum to `content`, a JSON object without its closing brace, and advances
    /// the chain.
    fn seal_line(&mut self, mut content: Vec<u8>) -> Vec<u8> {
        *self = self.chain(&content);
        content.extend(format!(",\"xxh3\":\"{:016x}\"}}\n", self.0).bytes());
        content
    }

    /// Returns whether `line` has the next checksum in the chain, and advances the chain if so.
    fn verify_next(&mut self, line: &[u8]) -> bool {
        let content = &line[..line.len().saturating_sub(TRAILER_LEN)];
        let mut checksum = *self;
        if checksum.seal_line(content.to_vec()) != line {
            return false;
        }
        *self = checksum;
        true
    }

    /// Parses the checksum in a line's trailer.
    fn parse(trailer: &[u8]) -> Option<Checksum> {
        let digits = std::str::from_utf8(trailer).ok()?.strip_prefix(r#","xxh3":""#)?.strip_suffix("\"}\n")?;
        u64::from_str_radix(digits, 16).ok().map(Checksum)
    }
}

/// Serializes a JSON object without its closing brace, ready for the checksum to be appended.
fn line_content(json: &Json) -> Vec<u8> {
    let mut text = json.to_string().into_bytes();
    assert_eq!(text.pop(), Some(b'}'), "a line is an object");
    text
}

/// The index of a journal: its header and the position of each line.
#[derive(Clone, Debug)]
pub struct Lines {
    pub header: Header,
    /// The setting, seed, byte offset and byte length of each line, in the order in which the runs finished.
    pub runs: Vec<(u32, u64, u64, usize)>,
    /// The offset at which the last complete line ends.
    end_offset: u64,
    checksum: Checksum,
    /// The raw first line.
    header_line: Vec<u8>,
    build: Build,
    damaged_line: Option<usize>,
}

impl Lines {
    fn new(provenance: &Provenance, header_line: Vec<u8>) -> Lines {
        let header = provenance.header.clone();
        let build = provenance.build();
        let end_offset = header_line.len() as u64;
        Lines {
            header,
            runs: Vec::new(),
            end_offset,
            checksum: Checksum::default(),
            header_line,
            build,
            damaged_line: None,
        }
    }

    /// Returns the 1-based number of the line at which [`DamagePolicy::Truncate`] stopped reading.
    pub fn damaged_line(&self) -> Option<usize> {
        self.damaged_line
    }
}

/// How to handle a damaged line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DamagePolicy {
    /// Reject the whole journal.
    Reject,
    /// Drop the line and all that follow.
    Truncate,
}

/// Reads the header of a journal.
///
/// # Errors
/// Fails if the file cannot be read or is not a journal.
pub fn header(path: &Path) -> Result<Header, String> {
    Ok(read_provenance(path)?.header)
}

/// Reads the provenance of a journal's runs.
///
/// # Errors
/// Fails if the file cannot be read or is not a journal.
pub fn read_provenance(path: &Path) -> Result<Provenance, StoredError> {
    Ok(open(path)?.ok_or_else(|| Cause::NotAJournal.at(path))?.head.provenance)
}

/// A journal reader positioned after the first line.
struct JournalReader {
    reader: BufReader<File>,
    header_line: Vec<u8>,
    head: HeaderLine,
}

fn read_first_line(path: &Path) -> std::io::Result<(BufReader<File>, Vec<u8>)> {
    let mut reader = BufReader::new(untrusted::open(path)?);
    let mut line = Vec::new();
    reader.by_ref().take(HEADER_LEN_MAX).read_until(b'\n', &mut line)?;
    Ok((reader, line))
}

/// Opens a journal, or returns `None` if its first line is incomplete.
fn open(path: &Path) -> Result<Option<JournalReader>, StoredError> {
    let (reader, first) = read_first_line(path).map_err(io_error(path))?;
    if (first.len() as u64) < HEADER_LEN_MAX && !first.ends_with(b"\n") {
        return Ok(None);
    }
    let json = serde_json::from_slice::<Json>(&first).unwrap_or_default();
    let head = HeaderLine::parse(&json).map_err(|cause| cause.at_line(path, 1))?;
    Ok(Some(JournalReader { reader, header_line: first, head }))
}

/// Returns whether the first line contains zero bytes, which a machine crash leaves where a page never reached disk.
pub(super) fn has_zeroed_header(path: &Path) -> bool {
    read_first_line(path).is_ok_and(|(_, line)| line.contains(&0))
}

/// Reads a journal and passes each run and its offset to `on_record`, which returns false for a duplicate. `differs`
/// rejects the journal by returning a reason. Returns `None` if the first line is incomplete.
///
/// # Errors
/// Fails if the file cannot be read or is rejected, or if a line is damaged or duplicated.
pub fn read_with(
    path: &Path,
    differs: impl FnOnce(&Provenance) -> Option<String>,
    damage: DamagePolicy,
    codec: &mut Codec,
    mut on_record: impl FnMut(Record, u64) -> bool,
) -> Result<Option<Lines>, StoredError> {
    let Some(JournalReader { mut reader, header_line: mut first, head: HeaderLine { provenance, schema } }) =
        open(path)?
    else {
        return Ok(None);
    };
    if let Some(reason) = differs(&provenance) {
        return Err(Cause::ProvenanceMismatch(reason).at(path));
    }
    let has_checksums = schema.format != Format::One;
    // Restore line endings only in finished journals, since a resumable one must have its original bytes.
    let is_finished = !path.to_string_lossy().ends_with(untrusted::PARTIAL);
    let stripped_bytes = if is_finished { restore_line(&mut first) } else { 0 };
    let mut lines = Lines::new(&provenance, first);
    lines.end_offset += stripped_bytes;
    if has_checksums && !lines.checksum.verify_next(&lines.header_line) {
        return Err(Cause::DamagedLine.at_line(path, 1));
    }

    let layout = codec.open(schema);
    let mut line = Vec::new();
    loop {
        line.clear();
        let length = reader.read_until(b'\n', &mut line).map_err(io_error(path))?;
        if is_finished {
            restore_line(&mut line);
        }
        let line_number = lines.runs.len() + 2;
        if !line.ends_with(b"\n") {
            // A truncated last line is normal for a killed sweep, but zero bytes may hide many lost runs.
            if damage == DamagePolicy::Truncate && line.contains(&0) {
                lines.damaged_line = Some(line_number);
            }
            return Ok(Some(lines));
        }
        let mut checksum = lines.checksum;
        let is_intact = !has_checksums || checksum.verify_next(&line);
        let record = if is_intact { codec.decode(&line, &layout) } else { None };
        let Some(record) = record else {
            return match damage {
                DamagePolicy::Reject => Err(Cause::DamagedLine.at_line(path, line_number as u64)),
                DamagePolicy::Truncate => Ok(Some(Lines { damaged_line: Some(line_number), ..lines })),
            };
        };
        let setting = record.summary.setting;
        let seed = record.summary.seed;
        if !on_record(record, lines.end_offset) {
            return Err(Cause::DuplicateRun.at_line(path, line_number as u64));
        }
        lines.runs.push((setting, seed, lines.end_offset, length));
        lines.end_offset += length as u64;
        lines.checksum = checksum;
    }
}

/// Returns whether `path` is, or may be, a journal with runs. Such a file is overwritten only on request.
pub fn has_runs(path: &Path) -> bool {
    if !path.is_file() {
        return path.exists();
    }
    // The journal has runs if anything follows its first line.
    !read_first_line(path).is_ok_and(|(mut reader, _)| matches!(reader.fill_buf(), Ok([])))
}

/// Writes a complete journal from encoded runs.
///
/// # Errors
/// Fails if an encoded run cannot be read or the output cannot be written.
pub fn write(
    out: &mut dyn Write,
    runs: &Provenance,
    codec: &Codec,
    texts: impl Iterator<Item = std::io::Result<String>>,
) -> std::io::Result<()> {
    let head =
        HeaderLine { provenance: runs.clone(), schema: codec.current_layout.schema.clone() }.to_json().to_string();
    let mut checksum = Checksum::default();
    std::iter::once(Ok(head)).chain(texts).try_for_each(|text| {
        let line = checksum.seal_line(text?.strip_suffix('}').expect("a line is an object").into());
        out.write_all(&line)
    })
}

/// A journal that is open for appending.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
    lines: Lines,
}

impl Journal {
    /// Creates an empty journal that does not record data files.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn begin(path: &Path, header: &Header) -> Result<Journal, OutputError> {
        Journal::create(path, &HeaderLine { provenance: header.clone().into(), schema: Schema::current(None) })
    }

    /// Creates an empty journal for the runs that `codec` encodes.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub(crate) fn create_with_codec(path: &Path, runs: &Provenance, codec: &Codec) -> Result<Journal, OutputError> {
        Journal::create(path, &HeaderLine { provenance: runs.clone(), schema: codec.current_layout.schema.clone() })
    }

    fn create(path: &Path, head: &HeaderLine) -> Result<Journal, OutputError> {
        let mut checksum = Checksum::default();
        let first = checksum.seal_line(line_content(&head.to_json()));
        let lines = Lines { checksum, ..Lines::new(&head.provenance, first) };
        let mut journal = Journal::from_file(path, files::create(path), lines)?;
        journal.file.write_all(&journal.lines.header_line).map_err(|error| journal.to_output_error(error))?;
        Ok(journal)
    }

    /// Reopens a journal that was read, to append after its last complete line.
    ///
    /// # Errors
    /// Fails if another build wrote the journal, or if the file cannot be written.
    pub(crate) fn go_on(path: &Path, lines: Lines) -> Result<Journal, OutputError> {
        if lines.build != Build::current() {
            let reason = format!("was written by {}, but you are running {}", lines.build, Build::current());
            return Err(OutputError { path: path.to_path_buf(), reason });
        }
        let mut journal = Journal::from_file(path, files::reopen(path), lines)?;
        let truncated =
            journal.file.set_len(journal.lines.end_offset).and_then(|()| journal.file.seek(SeekFrom::End(0)));
        truncated.map_err(|error| journal.to_output_error(error))?;
        Ok(journal)
    }

    /// Returns the index of all lines read or written so far.
    pub fn lines(&self) -> &Lines {
        &self.lines
    }

    fn from_file(path: &Path, file: std::io::Result<File>, lines: Lines) -> Result<Journal, OutputError> {
        Ok(Journal { path: path.to_path_buf(), file: file.map_err(files::output_error(path))?, lines })
    }

    fn to_output_error(&self, error: std::io::Error) -> OutputError {
        OutputError { path: self.path.clone(), reason: error.to_string() }
    }

    /// Writes a line in a single call, so that a killed process leaves at most one truncated line.
    fn write(&mut self, content: Vec<u8>) -> Result<(), OutputError> {
        let line = self.lines.checksum.seal_line(content);
        self.file.write_all(&line).map_err(|error| self.to_output_error(error))?;
        self.lines.end_offset += line.len() as u64;
        Ok(())
    }

    /// Appends a run, given its text from [`Codec::encode`]. Returns the offset of its line.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn append(&mut self, setting: u32, seed: u64, text: &str) -> Result<u64, OutputError> {
        let offset = self.lines.end_offset;
        self.write(text.strip_suffix('}').expect("a run is an object").into())?;
        self.lines.runs.push((setting, seed, offset, (self.lines.end_offset - offset) as usize));
        Ok(offset)
    }

    /// Writes the journal sorted by setting and seed, so that its bytes do not depend on the order in which the runs
    /// finished.
    ///
    /// # Errors
    /// Fails on an I/O error or a damaged line.
    pub fn sorted(&self, out: &mut dyn Write) -> std::io::Result<()> {
        let mut runs = self.lines.runs.clone();
        runs.sort();
        let mut file = untrusted::open(&self.path)?;
        // Reordering changes the checksum chain, so each line is verified and then gets a new checksum.
        let mut checksum = Checksum::default();
        let first = &self.lines.header_line;
        out.write_all(&checksum.seal_line(first[..first.len() - TRAILER_LEN].to_vec()))?;
        for (_, _, offset, length) in runs {
            let mut bytes = vec![0; TRAILER_LEN + length];
            file.seek(SeekFrom::Start(offset - TRAILER_LEN as u64))?;
            file.read_exact(&mut bytes)?;
            let (before, line) = bytes.split_at(TRAILER_LEN);
            if !Checksum::parse(before).is_some_and(|mut before| before.verify_next(line)) {
                return Err(Cause::DamagedAt { byte: offset }.at(&self.path).into());
            }
            out.write_all(&checksum.seal_line(line[..length - TRAILER_LEN].to_vec()))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorting_rejects_damaged_lines() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join(NAME);
        let mut journal = Journal::begin(&path, &Header::new("00ff".into(), (1, 3), None)).expect("it can be written");
        for seed in [3, 1, 2] {
            journal.append(0, seed, &format!("{{\"seed\":{seed}}}")).expect("it can be written");
        }
        let original = std::fs::read_to_string(&path).expect("it is there");
        assert!(journal.sorted(&mut std::io::sink()).is_ok());
        for seed in 1..=3 {
            let damaged = original.replace(&format!("\"seed\":{seed}"), "\"seed\":4");
            std::fs::write(&path, damaged).expect("it can be written");
            let error = journal.sorted(&mut std::io::sink()).expect_err("a digit has changed").to_string();
            assert!(error.ends_with("is corrupt"), "{error}");
        }
    }
}
