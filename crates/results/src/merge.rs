//! Merges the journals of a sweep's shards. Nothing is simulated, so they may come from any build, but all from the
//! same one.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::{Campaign, MAX_RUNS, Results};
use dynamo_sim_core::check::{Subject, Verdict};

use super::error::{Cause, StoredError};
use super::journal::{self, Codec, DamagePolicy};
use super::ongoing;
use super::provenance::{Build, Provenance, sanitize_for_terminal};
use super::run_dir::StoredResults;

/// The maximum number of shards whose files stay open at once. Some systems allow a process only 256 open files.
const OPEN_FILES_MAX: usize = 100;

/// Which runs must be present for shards to be merged.
#[doc(alias = "completeness")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Coverage {
    /// All shards, each complete.
    Complete,
    /// Any subset of the runs, from an interrupted sweep or some of the shards.
    Partial,
}

/// The result of merging journals.
#[derive(Debug)]
pub struct MergedRuns {
    /// The aggregated runs.
    pub aggregate: Aggregate,
    /// Where the runs came from.
    pub provenance: Provenance,
    /// Caveats about the provenance of the runs.
    pub notices: Vec<String>,
}

/// The journal in one directory.
struct ShardJournal<'a> {
    directory: &'a Path,
    path: PathBuf,
    is_complete: bool,
    provenance: Provenance,
}

/// Merges the journals in `directories`. Sets the campaign's seeds to those of the journals, and narrows `"all"` in its
/// expectations to the properties that their build checked.
///
/// # Errors
/// Fails if a journal is missing or damaged, or differs from the others in scenario, data, seeds or build.
pub fn merge_journals(
    campaign: &mut Campaign,
    directories: &[PathBuf],
    coverage: Coverage,
) -> Result<MergedRuns, StoredError> {
    let parts: Result<Vec<ShardJournal<'_>>, StoredError> =
        directories.iter().map(|directory| open_shard_journal(directory, coverage)).collect();
    let parts = parts?;
    let first = parts.first().ok_or_else(|| Cause::NoDirectory.at(""))?;
    let (from, to) = first.provenance.header.seeds;
    let settings = campaign.loaded.settings.len() as u64;
    let planned = to.checked_sub(from).map(|span| span.saturating_add(1).saturating_mul(settings));
    let Some(planned) = planned.filter(|runs| *runs <= MAX_RUNS) else {
        return Err(Cause::InvalidSeeds { from, to }.at(&first.path));
    };
    // Evaluate the existing runs as a fixed-seed sweep, whichever sampling rule added them.
    campaign.seeds = (from, to);
    campaign.sampling = Sampling::Fixed;
    let mut provenance = Provenance::from_campaign(campaign, None);
    let build = common_build(&parts)?;
    provenance.header.program = build.program;
    provenance.mark = build.mark;
    // Don't require a histogram that some shard did not record: the metric still has its median over the runs.
    let optional = campaign.loaded.show_config.histogram_names();
    provenance
        .recorded
        .retain(|name| !optional.contains(name) || parts.iter().all(|part| part.provenance.recorded.contains(name)));
    check_compatible(&parts, &provenance)?;
    if coverage == Coverage::Complete {
        check_all_shards_present(&parts)?;
    }
    let mut codec = Codec::for_campaign(campaign);
    let mut aggregate = Aggregate::default();
    let mut notices = Vec::new();
    for part in &parts {
        notices.extend(part.read(campaign, &mut codec, &mut aggregate, parts.len() <= OPEN_FILES_MAX)?);
    }
    for setting in &campaign.loaded.settings {
        aggregate.add_setting(setting.number);
    }
    let seeds = aggregate.seeds();
    let (Some(first_seed), Some(last_seed)) = (seeds.first(), seeds.last()) else {
        return Err(Cause::NoFinishedRun.at(&first.path));
    };
    if (aggregate.count() as u64) < planned {
        provenance.header.seeds = (*first_seed, *last_seed);
        provenance.partial = Some((aggregate.count() as u64, planned));
        notices.push(format!("these results are partial: {} of the sweep's {planned} runs", aggregate.count()));
    }
    if provenance.build() != Build::current() {
        notices.push(format!("these runs were simulated by {} and merged by {}", provenance.build(), Build::current()));
    }
    if first.provenance.data.is_none() && !campaign.loaded.files.hashes.is_empty() {
        provenance.data = None;
        notices.push("the journals do not record their data files, so the runs may have used different data".into());
    }
    notices.extend(unknown_name_notices(&codec, &aggregate));
    codec.restrict_to_checked_properties(campaign);
    Ok(MergedRuns { aggregate, provenance, notices })
}

/// Returns the provenance of a shard or an interrupted sweep, if its journal is readable.
pub fn read_shard_provenance(directory: &Path) -> Option<Provenance> {
    Some(open_shard_journal(directory, Coverage::Partial).ok()?.provenance)
}

fn open_shard_journal(directory: &Path, coverage: Coverage) -> Result<ShardJournal<'_>, StoredError> {
    let complete = directory.join(journal::COMPLETE);
    let interrupted = directory.join(journal::NAME);
    let (path, is_complete) = match (complete.is_file(), interrupted.is_file(), coverage) {
        // A shard that was killed before its manifest was written still has its journal.
        (true, true, Coverage::Partial) if !directory.join("manifest.json").is_file() => (interrupted, false),
        (true, ..) => (complete, true),
        (false, true, Coverage::Partial) => (interrupted, false),
        (false, true, Coverage::Complete) => return Err(Cause::IncompleteShard.at(directory)),
        (false, false, _) => return Err(Cause::NoShard.at(directory)),
    };
    // Normally the journal's own checksums are checked first, since they pinpoint a damaged line. But a symlink may
    // point to any file, so verify its hash before parsing it.
    if is_complete && path.is_symlink() {
        StoredResults::read(directory)?.verify_file(journal::COMPLETE)?;
    }
    let mut provenance = journal::read_provenance(&path)?;
    // Journals that differ only in their sampling rule can still be merged.
    provenance.sampling = Sampling::Fixed;
    Ok(ShardJournal { directory, path, is_complete, provenance })
}

impl ShardJournal<'_> {
    /// Adds the journal's runs to `aggregate`. Returns a notice if damaged lines were dropped.
    fn read(
        &self,
        campaign: &Campaign,
        codec: &mut Codec,
        aggregate: &mut Aggregate,
        stays_open: bool,
    ) -> Result<Option<String>, StoredError> {
        let before = aggregate.count();
        let damage = if self.is_complete { DamagePolicy::Reject } else { DamagePolicy::Truncate };
        let lines = ongoing::aggregate_journal(&self.path, codec, |_| None, damage, aggregate, stays_open)?;
        if !self.is_complete {
            // Name the shard rather than the file, since results must not contain paths.
            let suffix = self
                .provenance
                .header
                .shard
                .map_or(String::new(), |(number, count)| format!(" of shard {number}/{count}"));
            let dropped =
                |line| format!("line {line} of the journal{suffix} is corrupt; the runs from that line on are omitted");
            return Ok(lines.and_then(|lines| lines.damaged_line()).map(dropped));
        }
        let (number, shard_count) = self.provenance.header.shard.unwrap_or((1, 1));
        let jobs = campaign.jobs().into_iter().skip(number as usize - 1).step_by(shard_count as usize);
        let mut total = 0;
        let mut missing = 0;
        for (setting, seed) in jobs {
            total += 1;
            missing += usize::from(!aggregate.has(campaign.loaded.settings[setting].number, seed));
        }
        if missing > 0 || aggregate.count() - before != total {
            return Err(Cause::MissingRuns { missing, total }.at(&self.path));
        }
        let stored = StoredResults::read(self.directory)?;
        [journal::COMPLETE, "scenario.json"].iter().try_for_each(|name| stored.verify_file(name))?;
        Ok(None)
    }
}

fn common_build(parts: &[ShardJournal<'_>]) -> Result<Build, StoredError> {
    let build = parts[0].provenance.build();
    match parts.iter().find(|part| part.provenance.build() != build) {
        Some(other) => {
            let found = other.provenance.build();
            let first = parts[0].path.clone();
            Err(Cause::BuildMismatch { found, first, first_build: build }.at(&other.path))
        }
        None => Ok(build),
    }
}

/// Checks that all parts hold the expected runs, and are distinct shards with the same shard count.
fn check_compatible(parts: &[ShardJournal<'_>], expected: &Provenance) -> Result<(), StoredError> {
    let shard_count = |part: &ShardJournal<'_>| part.provenance.header.shard.map(|(_, count)| count);
    for (index, part) in parts.iter().enumerate() {
        let path = &part.path;
        let shard = part.provenance.header.shard;
        if let Some(reason) = part.provenance.differs(expected) {
            return Err(Cause::ProvenanceMismatch(reason).at(path));
        }
        match (shard_count(part), shard_count(&parts[0])) {
            (Some(found), Some(first)) if found != first => {
                return Err(Cause::ShardCountMismatch { found, first }.at(path));
            }
            (None, _) if parts.len() > 1 || part.is_complete => return Err(Cause::NotAShard.at(path)),
            _ => {}
        }
        if let Some(duplicate) = parts[..index].iter().find(|other| other.provenance.header.shard == shard) {
            return Err(Cause::DuplicateShard { other_path: duplicate.path.clone() }.at(path));
        }
    }
    Ok(())
}

fn check_all_shards_present(parts: &[ShardJournal<'_>]) -> Result<(), StoredError> {
    let present: BTreeSet<(u32, u32)> = parts.iter().filter_map(|part| part.provenance.header.shard).collect();
    let total = present.first().map_or(0, |(_, total)| *total);
    let missing = (1..=total).filter(|number| !present.contains(&(*number, total))).take(MAX_RUNS as usize);
    let numbers: Vec<u32> = missing.collect();
    if numbers.is_empty() { Ok(()) } else { Err(Cause::MissingShards { numbers, total }.at("")) }
}

/// Returns notices for the metrics and properties in the journals that this build does not know.
fn unknown_name_notices(codec: &Codec, aggregate: &Aggregate) -> Vec<String> {
    let lists = [
        ("metrics", aggregate.unknown_columns().map(String::from).collect(), "they appear only in runs.csv"),
        ("per-window metrics", codec.unknown_window_columns(), "they are omitted from windows.csv"),
        ("properties", codec.unknown_properties(), "they are omitted from the verdicts"),
    ];
    let notice = |(category, names, consequence): (&str, Vec<String>, &str)| {
        sanitize_for_terminal(&format!(
            "this build does not recognise these {category}, so {consequence}: {}",
            names.join(", ")
        ))
    };
    lists.into_iter().filter(|(_, names, _)| !names.is_empty()).map(notice).collect()
}

/// Marks comparisons between settings that finished different seeds as inconclusive. Partial results cannot support
/// them.
pub fn withdraw_unpaired(campaign: &Campaign, results: &mut Results) {
    let Results { kept, judgements, .. } = results;
    let seeds = |setting: u32| kept.for_setting(setting).iter().map(|run| run.seed);
    for judgement in judgements {
        let expectation = &campaign.expectations[judgement.expectation as usize];
        let Subject::Metric { versus: Some(versus), .. } = &expectation.subject else { continue };
        let index = expectation.settings.iter().position(|setting| *setting == judgement.setting);
        if index
            .and_then(|index| versus.settings[index])
            .is_some_and(|other| !seeds(other).eq(seeds(judgement.setting)))
        {
            judgement.verdict = Verdict::NotJudged;
            judgement.value = None;
            judgement.broken_by = None;
            judgement.because = "the two settings completed different sets of seeds".into();
        }
    }
}
