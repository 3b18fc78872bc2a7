//! Joins the journals of a sweep. Any one build may have written them, since nothing is simulated.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::error::{Cause, StoredError};
use super::journal::{self, Codec, Damage};
use super::ongoing;
use super::provenance::{Build, Provenance, printable};
use super::run_dir::StoredResults;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::{Campaign, MAX_RUNS, Results};
use crate::check::Verdict;
use crate::check::expectation::Subject;

/// The maximum number of shards whose files stay open at once. Some systems allow a process only 256 open files.
const OPEN_FILES_MAX: usize = 100;

/// Which runs must be present for shards to be merged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Coverage {
    /// All shards, each complete.
    Complete,
    /// Any runs of an interrupted sweep or of some shards.
    Partial,
}

/// The runs of joined journals.
#[derive(Debug)]
pub struct MergedRuns {
    /// The runs.
    pub aggregate: Aggregate,
    /// The origin of the runs.
    pub provenance: Provenance,
    /// What a reader of the results must know about their origin.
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
/// A journal is missing or damaged, or differs from the others in scenario, data, seeds or build.
pub(crate) fn join(
    campaign: &mut Campaign,
    directories: &[PathBuf],
    coverage: Coverage,
) -> Result<MergedRuns, StoredError> {
    let parts: Result<Vec<ShardJournal<'_>>, StoredError> =
        directories.iter().map(|directory| part(directory, coverage)).collect();
    let parts = parts?;
    let first = parts.first().ok_or_else(|| Cause::NoDirectory.at(""))?;
    let (from, to) = first.provenance.header.seeds;
    let settings = campaign.loaded.settings.len() as u64;
    let planned = to.checked_sub(from).map(|more| more.saturating_add(1).saturating_mul(settings));
    let Some(planned) = planned.filter(|runs| *runs <= MAX_RUNS) else {
        return Err(Cause::InvalidSeeds { from, to }.at(&first.path));
    };
    // Judge the runs that exist as a sweep with fixed seeds, whichever rule added them.
    campaign.seeds = (from, to);
    campaign.sampling = Sampling::Fixed;
    let mut provenance = Provenance::of(campaign, None);
    let build = common_build(&parts)?;
    provenance.header.program = build.program;
    provenance.mark = build.mark;
    // Without its histogram a number still has the median of the runs.
    let optional = campaign.loaded.shown.histograms();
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
    let (Some(least), Some(greatest)) = (seeds.first(), seeds.last()) else {
        return Err(Cause::NoFinishedRun.at(&first.path));
    };
    if (aggregate.count() as u64) < planned {
        provenance.header.seeds = (*least, *greatest);
        provenance.partial = Some((aggregate.count() as u64, planned));
        notices.push(format!("these results are partial: {} of the sweep's {planned} runs", aggregate.count()));
    }
    if provenance.build() != Build::current() {
        notices.push(format!("{} simulated these runs; {} merged them", provenance.build(), Build::current()));
    }
    if first.provenance.data.is_none() && !campaign.loaded.files.hashes.is_empty() {
        provenance.data = None;
        notices
            .push("the journals do not record their data files, so a mix of different data cannot be ruled out".into());
    }
    notices.extend(unknown(&codec, &aggregate));
    codec.assert_only_what_was_checked(campaign);
    Ok(MergedRuns { aggregate, provenance, notices })
}

/// The build that simulated the runs in the directory of a shard or an interrupted sweep, if its journal is readable.
pub(crate) fn build_of_shard(directory: &Path) -> Option<Build> {
    Some(part(directory, Coverage::Partial).ok()?.provenance.build())
}

fn part(directory: &Path, coverage: Coverage) -> Result<ShardJournal<'_>, StoredError> {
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
    // A journal's own checksums tell which line is damaged, but a link may lead to any file.
    if is_complete && path.is_symlink() {
        StoredResults::read(directory)?.check(journal::COMPLETE)?;
    }
    let mut provenance = journal::provenance(&path)?;
    // Journals still belong together if they differ in their sampling.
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
        let damage = if self.is_complete { Damage::Refuse } else { Damage::Drop };
        let lines = ongoing::fold(&self.path, codec, |_| None, damage, aggregate, stays_open)?;
        if !self.is_complete {
            // Name the shard rather than the file, since results must not contain paths.
            let of =
                self.provenance.header.shard.map_or(String::new(), |(number, of)| format!(" of shard {number}/{of}"));
            let dropped =
                |line| format!("line {line} of the journal{of} is damaged; the runs from there on are left out");
            return Ok(lines.and_then(|lines| lines.damaged_line()).map(dropped));
        }
        let (number, of) = self.provenance.header.shard.unwrap_or((1, 1));
        let jobs = campaign.jobs().into_iter().skip(number as usize - 1).step_by(of as usize);
        let mut all = 0;
        let mut missing = 0;
        for (setting, seed) in jobs {
            all += 1;
            missing += usize::from(!aggregate.has(campaign.loaded.settings[setting].number, seed));
        }
        if missing > 0 || aggregate.count() - before != all {
            return Err(Cause::MissingRuns { missing, all }.at(&self.path));
        }
        let written = StoredResults::read(self.directory)?;
        [journal::COMPLETE, "scenario.json"].iter().try_for_each(|name| written.check(name))?;
        Ok(None)
    }
}

fn common_build(parts: &[ShardJournal<'_>]) -> Result<Build, StoredError> {
    let build = parts[0].provenance.build();
    match parts.iter().find(|part| part.provenance.build() != build) {
        Some(other) => {
            let found = other.provenance.build();
            let first = parts[0].path.clone();
            Err(Cause::OtherBuild { found, first, of_first: build }.at(&other.path))
        }
        None => Ok(build),
    }
}

/// Checks that all parts hold the wanted runs, and are distinct shards with the same shard count.
fn check_compatible(parts: &[ShardJournal<'_>], wanted: &Provenance) -> Result<(), StoredError> {
    let division = |part: &ShardJournal<'_>| part.provenance.header.shard.map(|(_, of)| of);
    for (at, part) in parts.iter().enumerate() {
        let path = &part.path;
        let shard = part.provenance.header.shard;
        if let Some(why) = part.provenance.differs(wanted) {
            return Err(Cause::OtherRuns(why).at(path));
        }
        match (division(part), division(&parts[0])) {
            (Some(found), Some(first)) if found != first => {
                return Err(Cause::OtherDivision { found, first }.at(path));
            }
            (None, _) if parts.len() > 1 || part.is_complete => return Err(Cause::NotAShard.at(path)),
            _ => {}
        }
        if let Some(twice) = parts[..at].iter().find(|other| other.provenance.header.shard == shard) {
            return Err(Cause::SameShard { as_at: twice.path.clone() }.at(path));
        }
    }
    Ok(())
}

fn check_all_shards_present(parts: &[ShardJournal<'_>]) -> Result<(), StoredError> {
    let there: BTreeSet<(u32, u32)> = parts.iter().filter_map(|part| part.provenance.header.shard).collect();
    let of = there.first().map_or(0, |(_, of)| *of);
    let missing = (1..=of).filter(|number| !there.contains(&(*number, of))).take(MAX_RUNS as usize);
    let numbers: Vec<u32> = missing.collect();
    if numbers.is_empty() { Ok(()) } else { Err(Cause::MissingShards { numbers, of }.at("")) }
}

/// Notices that name what the journals hold and this build does not know.
fn unknown(codec: &Codec, aggregate: &Aggregate) -> Vec<String> {
    let lists = [
        ("metrics", aggregate.unknown_columns().map(String::from).collect(), "they are in runs.csv only"),
        ("metrics of windows", codec.unknown_window_columns(), "they are left out of windows.csv"),
        ("properties", codec.unknown_properties(), "they are left out of the verdicts"),
    ];
    let notice = |(what, names, fate): (&str, Vec<String>, &str)| {
        printable(&format!("this build does not know these {what}, so {fate}: {}", names.join(", ")))
    };
    lists.into_iter().filter(|(_, names, _)| !names.is_empty()).map(notice).collect()
}

/// Withdraws the comparisons that partial results cannot support: those of settings with different seeds.
pub fn withdraw_unpaired(campaign: &Campaign, results: &mut Results) {
    let Results { kept, judgements, .. } = results;
    let seeds = |setting: u32| kept.of_setting(setting).iter().map(|run| run.seed);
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
            judgement.because = "the two settings have finished different seeds".into();
        }
    }
}
