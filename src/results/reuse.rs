//! Lets a larger sweep into the same directory reuse the runs of a finished sweep.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use super::file_store::Store;
use super::journal::{self, Codec, Damage, Shelf};
use super::provenance::{Header, Provenance};
use super::run_dir::StoredResults;
use super::summary::{SUMMARY, SummaryOfSweep};
use crate::campaign::Campaign;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::aggregate::{Record, Rows};
use crate::kernel::mutant;
use crate::scenario::show::Shown;

/// The runs of a finished sweep, read from its journal on demand.
#[derive(Debug)]
pub struct EarlierRuns {
    shelf: Arc<Shelf>,
    /// Where the line of each setting and seed begins.
    offsets: BTreeMap<(u32, u64), u64>,
}

impl EarlierRuns {
    /// Opens the runs in a directory, if they are intact, have the same origin as the campaign, and the campaign
    /// extends them.
    pub fn open(path: &Path, campaign: &Campaign) -> Option<EarlierRuns> {
        if mutant::planted().is_some() {
            return None;
        }
        let stored = StoredResults::read(path).ok()?;
        let wanted = Provenance::of(campaign, None);
        let has_all = wanted.recorded.iter().all(|name| stored.declared.recorded.contains(name));
        let found = stored.declared.provenance();
        let earlier = Provenance {
            header: found.upgraded_header(&wanted),
            aliases: wanted.aliases.clone(),
            recorded: wanted.recorded.clone(),
            ..found
        };
        let (first, last) = stored.declared.seeds_run()?;
        let (from, to) = campaign.seeds;
        let has_room = from <= first && last <= to && (from == first || campaign.sampling == Sampling::Fixed);
        let continues =
            has_room && campaign.sampling.continues(earlier.sampling, (last.checked_sub(first)? + 1) as usize);
        // An identical sweep reuses no runs, so that a user can repeat a sweep to check that it gives the same results.
        let is_repeat = earlier == wanted
            && campaign.sampling == Sampling::Fixed
            && campaign.rank_by.is_none()
            && has_same_columns_and_figures(path, &campaign.loaded.shown);
        let header = Header { seeds: campaign.seeds, ..earlier.header };
        if !continues
            || is_repeat
            || (Provenance { header, sampling: wanted.sampling, options: wanted.options.clone(), ..earlier }) != wanted
        {
            return None;
        }
        stored.check(journal::FINISHED).ok()?;
        let journal_path = path.join(journal::FINISHED);
        let mut codec = Codec::for_campaign(campaign);
        let mut offsets = BTreeMap::new();
        let note = |record: Record, at| offsets.insert((record.kept.setting, record.kept.seed), at).is_none();
        journal::read_with(&journal_path, |_| None, journal::Damage::Refuse, &mut codec, note).ok()?;
        // Runs that lack a number which is now asked for are simulated again.
        if !has_all {
            offsets.clear();
        }
        Some(EarlierRuns { shelf: Shelf::open(&journal_path, &codec, true).ok()?, offsets })
    }

    /// Whether the run with this setting and seed is available.
    #[cfg(feature = "cli")]
    pub fn has(&self, setting: u32, seed: u64) -> bool {
        self.offsets.contains_key(&(setting, seed))
    }

    /// A run as [`Codec::text`] writes it; `None` if it is not among them, or cannot be read any more.
    pub fn text(&self, setting: u32, seed: u64) -> Option<String> {
        self.shelf.text(*self.offsets.get(&(setting, seed))?).ok()
    }
}

/// The digests in a journal by setting and seed, as far as it can be read; none if it is not of the `wanted` runs.
pub(crate) fn digests(path: &Path, campaign: &Campaign, wanted: Option<&Provenance>) -> BTreeMap<(u32, u64), u128> {
    let mut digests = BTreeMap::new();
    let note = |Record { kept, .. }, _| digests.insert((kept.setting, kept.seed), kept.digest).is_none();
    // What is wrong with the journal is reported when the sweep opens it.
    let _ = journal::read_with(
        path,
        |found| found.differs(wanted?),
        Damage::Drop,
        &mut Codec::for_campaign(campaign),
        note,
    );
    digests
}

/// Whether stored results have the columns and figures that are asked for, and no others.
fn has_same_columns_and_figures(path: &Path, shown: &Shown) -> bool {
    let Ok(stored) = Store::open(path).and_then(|store| store.value::<SummaryOfSweep>(SUMMARY)) else { return true };
    let columns = stored.columns.iter().filter(|column| column.asked).filter_map(|column| column.query());
    (&stored.figures, &stored.styles) == (&shown.figures, &shown.styles)
        && stored.tail.iter().flat_map(|tail| &tail.shown_windows).eq(&shown.tail_windows)
        && BTreeSet::from_iter(columns) == shown.columns.iter().cloned().collect()
}
