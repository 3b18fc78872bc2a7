//! Manages the directory of a sweep from the first run to the last file, whichever process simulates the runs.
//!
//! Runs are appended to the [journal] as they finish. Their metrics are read back from it at the end, so only the
//! aggregates stay in memory.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::{Aggregate, Record, Rows};

use super::command::{assignments, quoted};
use super::data_copies;
use super::error::{Cause, StoredError};
use super::files::OutputError;
use super::folders::replacement::Permission;
use super::journal::{self, Codec, DamagePolicy, Journal, Lines, Shelf};
use super::provenance::{Build, Header, Provenance};
use super::run_dir::{Manifest, RunDir};

/// The intermediate report of an interrupted sweep.
pub const REPORT: &str = "report.partial";

/// The name to which a journal is moved if its first line was lost.
///
/// If NUL bytes have overwritten the first line of its journal, a shard renames the file to this and starts over.
pub const QUARANTINED_JOURNAL: &str = "journal.damaged.partial";

/// Options for resuming a sweep.
#[derive(Clone, Copy, Debug)]
pub struct ResumeOptions<'a> {
    /// How to handle a damaged line.
    pub damage: DamagePolicy,
    /// What the sweep may overwrite if its journal is blank and it has to start over.
    pub permission: Permission<'a>,
    /// The scenario file, for the command suggested in error messages.
    pub file: &'a str,
    /// The overrides for that command.
    pub set: &'a [(String, String)],
}

impl ResumeOptions<'_> {
    /// Returns the command that converts the finished runs in `directory` to partial results.
    fn salvage_command(&self, directory: &Path) -> String {
        // The output is a sibling directory, and `.` has no name to append a suffix to.
        let directory: PathBuf = match directory.file_name() {
            Some(_) => directory.components().collect(),
            None => directory.canonicalize().unwrap_or_else(|_| directory.into()),
        };
        let directory = directory.display().to_string();
        let file = quoted(self.file);
        let out = quoted(&format!("{directory}-partial"));
        format!("dynamo-sim merge {file} {} --partial --out {out}{}", quoted(&directory), assignments(self.set))
    }
}

/// A sweep in progress.
#[derive(Debug)]
pub struct OpenSweep {
    /// The directory that receives the sweep's files.
    pub directory: RunDir,
    /// The aggregate of the runs so far.
    pub folded: Aggregate,
    /// The journal of all finished runs.
    pub journal: Journal,
    rows: Arc<dyn Rows>,
    pub codec: Codec,
}

/// The reason why an interrupted sweep cannot be resumed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// The directory cannot be written.
    Output(OutputError),
    /// The journal is damaged, or belongs to different runs.
    Journal(String),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::Output(error) => error.fmt(f),
            Refusal::Journal(reason) => f.write_str(reason),
        }
    }
}

impl From<OutputError> for Refusal {
    fn from(error: OutputError) -> Refusal {
        Refusal::Output(error)
    }
}

impl OpenSweep {
    /// Starts a new sweep in `path`.
    ///
    /// # Errors
    /// See [`RunDir::prepare`].
    pub fn create(
        path: &Path,
        campaign: &Campaign,
        header: &Header,
        permission: Permission<'_>,
    ) -> Result<OpenSweep, OutputError> {
        let runs = Provenance::with_data(header.clone(), campaign);
        let directory = RunDir::prepare(path, &runs, permission)?;
        directory.remove(REPORT)?;
        let journal_path = path.join(journal::NAME);
        let codec = Codec::for_campaign(campaign);
        let journal = Journal::create_with_codec(&journal_path, &runs, &codec)?;
        Ok(OpenSweep {
            directory,
            journal,
            rows: Shelf::open(&journal_path, &codec, true)?,
            codec,
            folded: Aggregate::default(),
        })
    }

    /// Resumes an interrupted sweep, or returns `None` if the directory has none. The journal's [`Lines::damaged_line`]
    /// reports whether runs were dropped.
    ///
    /// # Errors
    /// Fails without changing anything if the directory cannot be written, or if the journal is damaged or belongs to
    /// different runs.
    pub fn resume_with(
        path: &Path,
        campaign: &Campaign,
        header: &Header,
        options: &ResumeOptions<'_>,
    ) -> Result<Option<OpenSweep>, Refusal> {
        let journal_path = path.join(journal::NAME);
        if !journal_path.is_file() {
            return Ok(None);
        }
        let runs = Provenance::with_data(header.clone(), campaign);
        // If the journal matches, these runs were already allowed to write here. It is safe to assume that for now,
        // because nothing is overwritten until the journal has been checked below.
        let is_blank = journal::read_provenance(&journal_path).is_err() && !journal::has_runs(&journal_path);
        let permission = if is_blank { options.permission } else { Permission::Continue };
        let directory = RunDir::prepare(path, &runs, permission)?;
        let mut codec = Codec::for_campaign(campaign);
        let mut aggregate = Aggregate::default();
        let differs = |found: &Provenance| {
            describe_mismatch(found, &runs).map(|reason| {
                if found.build() == Build::current() {
                    reason
                } else {
                    format!(
                        "{reason}; only that build can add runs. Use `{}` to write results for the finished runs",
                        options.salvage_command(path)
                    )
                }
            })
        };
        let lines = aggregate_journal(&journal_path, &mut codec, differs, options.damage, &mut aggregate, true);
        let lines = lines.map_err(|error| Refusal::Journal(error.into()))?;
        directory.remove(REPORT)?;
        let journal = match lines {
            Some(lines) => Journal::go_on(&journal_path, lines),
            None => Journal::create_with_codec(&journal_path, &runs, &codec),
        };
        Ok(Some(OpenSweep {
            directory,
            journal: journal?,
            rows: Shelf::open(&journal_path, &codec, true)?,
            codec,
            folded: aggregate,
        }))
    }

    /// Adds a finished run.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn record(&mut self, record: Record) -> Result<(), OutputError> {
        let text = self.codec.encode(&record);
        self.append(record, &text)
    }

    /// Adds a run that another process simulated, given as a journal line. Returns whether the run belongs to this
    /// sweep and is new.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn add_text(&mut self, text: &str) -> Result<bool, OutputError> {
        self.add_text_if(text, |_, _| true)
    }

    /// Adds a run that another process has simulated, if `is_wanted` accepts its setting and seed. Returns whether the
    /// run was added.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn add_text_if(&mut self, text: &str, is_wanted: impl Fn(u32, u64) -> bool) -> Result<bool, OutputError> {
        let record =
            self.codec.decode_current(text.as_bytes()).filter(|run| is_wanted(run.summary.setting, run.summary.seed));
        let Some(record) = record.filter(|run| !self.folded.has(run.summary.setting, run.summary.seed)) else {
            return Ok(false);
        };
        self.append(record, text).map(|()| true)
    }

    fn append(&mut self, record: Record, text: &str) -> Result<(), OutputError> {
        let offset = self.journal.append(record.summary.setting, record.summary.seed, text)?;
        self.folded.insert_stored(record, Arc::clone(&self.rows), offset);
        Ok(())
    }
}

/// Adds the runs in a journal, which must match `expected`, to `aggregate`. Returns `None` if the first line is
/// incomplete. See [`Shelf::open`] for `stays_open`.
///
/// # Errors
/// Fails if the journal cannot be read or belongs to different runs.
pub fn read(
    journal_path: &Path,
    codec: &mut Codec,
    expected: &Header,
    aggregate: &mut Aggregate,
    stays_open: bool,
) -> Result<Option<Lines>, String> {
    let differs = |found: &Provenance| {
        describe_mismatch(found, &Provenance { sampling: found.sampling, ..expected.clone().into() })
    };
    Ok(aggregate_journal(journal_path, codec, differs, DamagePolicy::Reject, aggregate, stays_open)?)
}

/// Describes how `found` differs from `expected`, including the shard.
fn describe_mismatch(found: &Provenance, expected: &Provenance) -> Option<String> {
    if let Some(difference) = found.differs(expected) {
        return Some(difference);
    }
    if found.header.shard == expected.header.shard {
        return None;
    }
    Some(format!("belongs to {}, not to {}", shard_name(found), shard_name(expected)))
}

fn shard_name(runs: &Provenance) -> String {
    match runs.header.shard {
        Some((number, shards)) => format!("shard {number}/{shards}"),
        None => "an unsharded sweep".into(),
    }
}

/// Adds the runs in a journal to `aggregate`, unless `differs` rejects their provenance.
pub(super) fn aggregate_journal(
    journal_path: &Path,
    codec: &mut Codec,
    differs: impl FnOnce(&Provenance) -> Option<String>,
    damage: DamagePolicy,
    aggregate: &mut Aggregate,
    stays_open: bool,
) -> Result<Option<Lines>, StoredError> {
    let rows = Shelf::open(journal_path, codec, stays_open);
    let rows = rows.map_err(|error| Cause::Io(std::io::Error::other(error.reason)).at(journal_path))?;
    let on_record = |record, offset| aggregate.insert_stored(record, Arc::clone(&rows) as Arc<dyn Rows>, offset);
    let lines = journal::read_with(journal_path, differs, damage, codec, on_record)?;
    aggregate.add_unknown_columns(codec.unknown_columns());
    Ok(lines)
}

/// Renames a journal whose first line was lost to [`QUARANTINED_JOURNAL`], since its runs can be neither read nor
/// attributed. Returns whether there was such a journal.
///
/// # Errors
/// Fails like [`RunDir::prepare`], or if the journal cannot be renamed.
pub fn quarantine_headerless_journal(path: &Path, runs: &Provenance) -> Result<bool, OutputError> {
    let journal_path = path.join(journal::NAME);
    if !journal_path.is_file() || !journal::has_zeroed_header(&journal_path) {
        return Ok(false);
    }
    let _lock = RunDir::prepare(path, runs, Permission::Continue)?;
    let renamed = std::fs::rename(&journal_path, path.join(QUARANTINED_JOURNAL));
    renamed.map(|()| true).map_err(|error| OutputError { path: journal_path, reason: error.to_string() })
}

/// Finishes a sweep whose other files are written: writes the scenario and manifest, and removes temporary files.
///
/// # Errors
/// See [`RunDir::write`].
pub fn close(
    directory: &mut RunDir,
    campaign: &Campaign,
    set: &[(String, String)],
    shard: Option<(u32, u32)>,
    digests: &[String],
) -> Result<(), OutputError> {
    let seeds: Vec<u64> = (campaign.seeds.0..=campaign.seeds.1).collect();
    close_with_seeds(directory, campaign, set, shard, &seeds, digests)
}

/// Like [`close`], for results that may lack some of the campaign's seeds.
///
/// # Errors
/// See [`RunDir::write`].
pub fn close_with_seeds(
    directory: &mut RunDir,
    campaign: &Campaign,
    set: &[(String, String)],
    shard: Option<(u32, u32)>,
    seeds: &[u64],
    digests: &[String],
) -> Result<(), OutputError> {
    directory.write("scenario.json", campaign.loaded.stored_text().as_bytes())?;
    // A shard is not replayed, and `merge` reads the data files itself.
    if shard.is_none() {
        data_copies::contents(&campaign.loaded).iter().try_for_each(|(name, bytes)| directory.write(name, bytes))?;
    }
    let scenario_hash = &format!("{:032x}", campaign.loaded.hash);
    directory.finish(&Manifest { scenario_hash, set, shard, seeds, digests })?;
    directory.remove(journal::NAME)?;
    directory.remove(REPORT)
}
