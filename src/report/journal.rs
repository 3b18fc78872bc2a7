//! The journal of a sweep: a line a finished run, so that an interrupted sweep goes on and shards can be joined.
//!
//! The first line says of what it is: scenario, program, seeds, shard. A line that was cut by a crash has no end and is
//! dropped. Each line ends with a checksum of itself and of the one before, so that a byte that has changed and a line
//! that is missing, doubled or moved are refused. Numbers are packed in the order of the vocabulary,
//! without their names, and read back as the same bits, so files made from a journal are those that the runs would have
//! made.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod codec;

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::Xxh3;

use crate::campaign::fold::{Record, Row, Rows};
use crate::campaign::play::Kept;
use crate::kernel::sort;
use crate::report::run_dir::{OutputError, program};
pub use codec::Codec;
use codec::{Vocabulary, row_of};

/// The name while the sweep goes on: no result is called so.
pub const NAME: &str = "journal.partial";

/// The name in the directory of a shard that is complete.
pub const COMPLETE: &str = "runs.jsonl";

/// Version of the format.
const FORMAT: u64 = 5;

/// Of what a journal is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Header {
    /// Hash of the scenario and of what was set, as 32 hexadecimal digits.
    pub scenario_hash: String,
    pub program: String,
    /// First and last seed.
    pub seeds: (u64, u64),
    /// Number of the shard from 1, and of how many; `None`: all runs.
    pub shard: Option<(u32, u32)>,
}

impl Header {
    /// Of runs of this program.
    pub fn new(scenario_hash: String, seeds: (u64, u64), shard: Option<(u32, u32)>) -> Header {
        Header { scenario_hash, program: program(), seeds, shard }
    }

    fn json(&self) -> Json {
        json!({
            "journal": FORMAT,
            "scenario_hash": self.scenario_hash,
            "program": self.program,
            "metrics": Vocabulary::new().hash(),
            "seeds": [self.seeds.0, self.seeds.1],
            "shard": self.shard.map(|(number, of)| [number, of]),
        })
    }

    fn parse(json: &Json) -> Option<Header> {
        let pair = |json: &Json| Some((json.get(0)?.as_u64()?, json.get(1)?.as_u64()?));
        let shard = match &json["shard"] {
            Json::Null => None,
            shard => {
                let (number, of) = pair(shard)?;
                Some((u32::try_from(number).ok()?, u32::try_from(of).ok()?))
            }
        };
        Some(Header {
            scenario_hash: json["scenario_hash"].as_str()?.to_string(),
            program: json["program"].as_str()?.to_string(),
            seeds: pair(&json["seeds"])?,
            shard,
        })
    }

    /// Why runs of `self` cannot be joined with runs of another, apart from their shards.
    pub fn differs(&self, other: &Header) -> Option<String> {
        if self.program != other.program {
            return Some(format!("it is of {}, and this is {}", self.program, other.program));
        }
        if self.scenario_hash != other.scenario_hash {
            return Some("it is of another scenario, or of other values of --set".into());
        }
        let seeds = |header: &Header| format!("{}..{}", header.seeds.0, header.seeds.1);
        (self.seeds != other.seeds).then(|| format!("it is of the seeds {}, and not {}", seeds(self), seeds(other)))
    }
}

/// The checksum that a line is written with: of itself and of that of the line before.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Seal(u64);

/// Bytes of a line that are not its own: the field of the checksum, the end of the object and of the line.
const SEAL: usize = r#","xxh3":"0123456789abcdef"}"#.len() + 1;

impl Seal {
    fn of(self, own: &[u8]) -> Seal {
        let mut hash = Xxh3::new();
        hash.update(&self.0.to_le_bytes());
        hash.update(own);
        Seal(hash.digest())
    }

    /// A line of an object: what comes before its checksum, and the checksum.
    fn line(&mut self, mut own: Vec<u8>) -> Vec<u8> {
        *self = self.of(&own);
        own.extend(format!(",\"xxh3\":\"{:016x}\"}}\n", self.0).bytes());
        own
    }

    /// Whether this is, byte by byte, the line that was written behind the last one.
    fn fits(&mut self, line: &[u8]) -> bool {
        let own = &line[..line.len().saturating_sub(SEAL)];
        let mut seal = *self;
        if seal.line(own.to_vec()) != line {
            return false;
        }
        *self = seal;
        true
    }

    /// The checksum in the last bytes of a line.
    fn read(end: &[u8]) -> Option<Seal> {
        let digits = std::str::from_utf8(end).ok()?.strip_prefix(r#","xxh3":""#)?.strip_suffix("\"}\n")?;
        u64::from_str_radix(digits, 16).ok().map(Seal)
    }
}

/// What of the line of an object stands before its checksum.
fn own(json: &Json) -> Vec<u8> {
    let mut text = json.to_string().into_bytes();
    assert_eq!(text.pop(), Some(b'}'), "a line is an object");
    text
}

/// A journal that was read: of what it is, and where each line stands.
#[derive(Clone, Debug)]
pub struct Lines {
    pub header: Header,
    /// Setting, seed, and the place and length of the line in bytes, in the order in which the runs finished.
    pub runs: Vec<(u32, u64, u64, usize)>,
    /// Where the last whole line ends.
    whole: u64,
    seal: Seal,
}

/// Of what a journal is.
///
/// # Errors
/// Why it cannot be read.
pub fn header(path: &Path) -> Result<Header, String> {
    let (_, first) = open(path)?;
    let (header, ..) = first.ok_or_else(|| format!("{}: is no journal of a sweep", path.display()))?;
    Ok(header)
}

/// A journal behind its first line: that, its length, and its checksum if it is the one that was written.
type Opened = (BufReader<File>, Option<(Header, u64, Option<Seal>)>);

/// Opens a journal; `None` if not even its first line is whole.
fn open(path: &Path) -> Result<Opened, String> {
    /// A first line is short: what has none is no journal, however long it is.
    const LONGEST: u64 = 4_096;
    let fail = |error: std::io::Error| format!("{}: {error}", path.display());
    let mut reader = BufReader::new(File::open(path).map_err(fail)?);
    let mut line = Vec::new();
    reader.by_ref().take(LONGEST).read_until(b'\n', &mut line).map_err(fail)?;
    if (line.len() as u64) < LONGEST && !line.ends_with(b"\n") {
        return Ok((reader, None));
    }
    let wrong = |reason: &str| format!("{}:1: {reason}", path.display());
    let json = serde_json::from_slice::<Json>(&line).unwrap_or_default();
    if json["journal"].as_u64().is_some_and(|format| format != FORMAT || json["metrics"] != Vocabulary::new().hash()) {
        return Err(wrong("is the journal of another version of the program; play the sweep again"));
    }
    let header = Header::parse(&json).filter(|_| json["journal"] == FORMAT);
    let header = header.ok_or_else(|| wrong("is no journal of a sweep"))?;
    let mut seal = Seal::default();
    let seal = seal.fits(&line).then_some(seal);
    Ok((reader, Some((header, line.len() as u64, seal))))
}

/// Reads a journal and hands out its runs, each with the place where its line begins. `None` if not even the first line
/// is whole.
///
/// # Errors
/// Why it cannot be read, or which line is damaged.
pub fn read(
    path: &Path,
    check: impl FnOnce(&Header) -> Result<(), String>,
    codec: &mut Codec,
    mut each: impl FnMut(Record, u64) -> bool,
) -> Result<Option<Lines>, String> {
    let place = path.display();
    let fail = |error: std::io::Error| format!("{place}: {error}");
    let (mut reader, Some((header, begins, seal))) = open(path)? else { return Ok(None) };
    check(&header).map_err(|why| format!("{place}: {why}"))?;
    let seal = seal.ok_or_else(|| format!("{place}:1: the line is damaged"))?;
    let mut lines = Lines { header, runs: Vec::new(), whole: begins, seal };
    let mut line = Vec::new();
    loop {
        line.clear();
        let length = reader.read_until(b'\n', &mut line).map_err(fail)?;
        if !line.ends_with(b"\n") {
            return Ok(Some(lines));
        }
        let damaged = || format!("{place}:{}: the line is damaged", lines.runs.len() + 2);
        if !lines.seal.fits(&line) {
            return Err(damaged());
        }
        let record = codec.record(&line).ok_or_else(damaged)?;
        let (setting, seed) = (record.kept.setting, record.kept.seed);
        if !each(record, lines.whole) {
            return Err(format!("{place}:{}: the run is there already", lines.runs.len() + 2));
        }
        lines.runs.push((setting, seed, lines.whole, length));
        lines.whole += length as u64;
    }
}

/// Whether there is a journal that has runs, or what may be one: nothing of that is overwritten unasked.
pub fn has_runs(path: &Path) -> bool {
    let Ok(file) = File::open(path) else { return path.exists() };
    if !file.metadata().is_ok_and(|of| of.is_file()) {
        return true;
    }
    // A second line has at least begun.
    let (mut reader, mut line) = (BufReader::new(file), Vec::new());
    let first = reader.by_ref().take(4_096).read_until(b'\n', &mut line);
    !matches!((first, reader.fill_buf()), (Ok(_), Ok([])))
}

/// A journal that is written to.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
    lines: Lines,
}

impl Journal {
    /// Begins an empty one.
    ///
    /// # Errors
    /// What the operating system says.
    pub fn begin(path: &Path, header: &Header) -> Result<Journal, OutputError> {
        let lines = Lines { header: header.clone(), runs: Vec::new(), whole: 0, seal: Seal::default() };
        let mut journal = Journal::opened(path, OpenOptions::new().write(true).create(true).truncate(true), lines)?;
        journal.write(own(&header.json()))?;
        Ok(journal)
    }

    /// Goes on with one that was read, behind its last whole line.
    ///
    /// # Errors
    /// What the operating system says.
    pub fn go_on(path: &Path, lines: Lines) -> Result<Journal, OutputError> {
        let mut journal = Journal::opened(path, OpenOptions::new().write(true), lines)?;
        let cut = journal.file.set_len(journal.lines.whole).and_then(|()| journal.file.seek(SeekFrom::End(0)));
        cut.map_err(|error| journal.failed(error))?;
        Ok(journal)
    }

    fn opened(path: &Path, how: &OpenOptions, lines: Lines) -> Result<Journal, OutputError> {
        let opened = how.open(path);
        let file = opened.map_err(|error| OutputError { path: path.to_path_buf(), reason: error.to_string() })?;
        Ok(Journal { path: path.to_path_buf(), file, lines })
    }

    fn failed(&self, error: std::io::Error) -> OutputError {
        OutputError { path: self.path.clone(), reason: error.to_string() }
    }

    /// One write a line, so that a process which is killed leaves whole lines and at most one that is cut.
    fn write(&mut self, own: Vec<u8>) -> Result<(), OutputError> {
        let line = self.lines.seal.line(own);
        self.file.write_all(&line).map_err(|error| self.failed(error))?;
        self.lines.whole += line.len() as u64;
        Ok(())
    }

    /// Adds a run with its text by [`Codec::text`]. Returns where its line begins.
    ///
    /// # Errors
    /// What the operating system says.
    pub fn add(&mut self, run: &Kept, text: &str) -> Result<u64, OutputError> {
        let at = self.lines.whole;
        self.write(text.strip_suffix('}').expect("a run is an object").into())?;
        self.lines.runs.push((run.setting, run.seed, at, (self.lines.whole - at) as usize));
        Ok(at)
    }

    /// The complete journal with its lines in the order of settings and seeds: the same bytes in whatever order the runs
    /// finished.
    ///
    /// # Errors
    /// What the operating system says, or which line is damaged.
    pub fn sorted(&self, out: &mut dyn Write) -> std::io::Result<()> {
        let mut runs = self.lines.runs.clone();
        sort::ascending(&mut runs);
        let mut file = File::open(&self.path)?;
        // Lines stand behind others now, so they are sealed anew, if they are still those that were written.
        let mut seal = Seal::default();
        out.write_all(&seal.line(own(&self.lines.header.json())))?;
        for (_, _, at, length) in runs {
            let mut bytes = vec![0; SEAL + length];
            file.seek(SeekFrom::Start(at - SEAL as u64))?;
            file.read_exact(&mut bytes)?;
            let (before, line) = bytes.split_at(SEAL);
            if !Seal::read(before).is_some_and(|mut before| before.fits(line)) {
                let place = self.path.display();
                return Err(std::io::Error::other(format!("{place}: the line at byte {at} is damaged")));
            }
            out.write_all(&seal.line(line[..length - SEAL].to_vec()))?;
        }
        Ok(())
    }
}

/// The rows of a journal, read where they lie.
#[derive(Debug)]
pub struct Shelf {
    path: PathBuf,
    /// `None`: it is opened for each row.
    file: Option<File>,
    vocabulary: Arc<Vocabulary>,
}

impl Shelf {
    /// Of a journal that is there. One that is removed before its rows are read has to stay open; of many, not all can.
    ///
    /// # Errors
    /// What the operating system says.
    pub fn open(path: &Path, codec: &Codec, stays_open: bool) -> Result<Arc<Shelf>, OutputError> {
        let fail = |error: std::io::Error| OutputError { path: path.to_path_buf(), reason: error.to_string() };
        let file = stays_open.then(|| File::open(path)).transpose().map_err(fail)?;
        Ok(Arc::new(Shelf { path: path.to_path_buf(), file, vocabulary: Arc::clone(&codec.vocabulary) }))
    }

    fn line(&self, at: u64) -> std::io::Result<Vec<u8>> {
        match &self.file {
            Some(file) => line_of(file, at),
            None => line_of(&File::open(&self.path)?, at),
        }
    }
}

/// The line at a place of a file.
fn line_of(mut file: &File, at: u64) -> std::io::Result<Vec<u8>> {
    let mut line = Vec::new();
    file.seek(SeekFrom::Start(at))?;
    BufReader::with_capacity(2_048, file).read_until(b'\n', &mut line)?;
    Ok(line)
}

impl Rows for Shelf {
    fn row(&self, at: u64) -> Result<Row, String> {
        let fail = |reason: String| format!("{}: {reason}", self.path.display());
        let line = self.line(at).map_err(|error| fail(error.to_string()))?;
        let row = serde_json::from_slice(&line).ok().and_then(|json| row_of(&json, &self.vocabulary));
        row.ok_or_else(|| fail("was changed while it was read".into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::play::Wanted;

    #[test]
    fn a_damaged_line_gets_no_new_checksum() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join(NAME);
        let mut journal = Journal::begin(&path, &Header::new("00ff".into(), (1, 3), None)).expect("it can be written");
        for seed in [3, 1, 2] {
            let run = Kept::failed(0, seed, &Wanted::default(), String::new());
            journal.add(&run, &format!("{{\"seed\":{seed}}}")).expect("it can be written");
        }
        let whole = std::fs::read_to_string(&path).expect("it is there");
        assert!(journal.sorted(&mut std::io::sink()).is_ok());
        for seed in 1..=3 {
            let damaged = whole.replace(&format!("\"seed\":{seed}"), "\"seed\":4");
            std::fs::write(&path, damaged).expect("it can be written");
            let error = journal.sorted(&mut std::io::sink()).expect_err("a digit has changed").to_string();
            assert!(error.ends_with("is damaged"), "{error}");
        }
    }
}
