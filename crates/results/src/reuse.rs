//! Lets a larger sweep reuse the runs of a finished sweep in the same directory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::aggregate::{Record, Rows};
use dynamo_sim_core::kernel::mutant;
use dynamo_sim_scenario::show::ShowConfig;

use super::file_store::Store;
use super::journal::{self, Codec, DamagePolicy, Shelf};
use super::provenance::{Header, Provenance};
use super::run_dir::StoredResults;
use super::summary::{SUMMARY_FILE, SweepSummary};

/// The runs of a finished sweep, read from its journal on demand.
#[derive(Debug)]
pub struct ReusableRuns {
    reader: Arc<Shelf>,
    /// The byte offset of each line, by setting and seed.
    offsets: BTreeMap<(u32, u64), u64>,
}

impl ReusableRuns {
    /// Opens the runs in `path` if they are intact, have the campaign's scenario, build and data files, and the
    /// campaign extends them.
    pub fn open(path: &Path, campaign: &Campaign) -> Option<ReusableRuns> {
        if mutant::planted().is_some() {
            return None;
        }
        let stored = StoredResults::read(path).ok()?;
        let expected = Provenance::from_campaign(campaign, None);
        let has_all_metrics = expected.recorded.iter().all(|name| stored.decoded.recorded.contains(name));
        let found = stored.decoded.provenance();
        let earlier = Provenance {
            header: found.upgraded_header(&expected),
            aliases: expected.aliases.clone(),
            recorded: expected.recorded.clone(),
            ..found
        };
        let (first, last) = stored.decoded.seed_range()?;
        let (from, to) = campaign.seeds;
        let covers_seeds = from <= first && last <= to && (from == first || campaign.sampling == Sampling::Fixed);
        let continues =
            covers_seeds && campaign.sampling.can_resume(earlier.sampling, (last.checked_sub(first)? + 1) as usize);
        // An identical sweep reuses no runs, so that a user can repeat a sweep to check that it gives the same results.
        let is_repeat = earlier == expected
            && stored.decoded.recorded.len() == expected.recorded.len()
            && campaign.sampling == Sampling::Fixed
            && campaign.rank_by.is_none()
            && has_same_columns_and_figures(path, &campaign.loaded.show_config);
        let header = Header { seeds: campaign.seeds, ..earlier.header };
        if !continues
            || is_repeat
            || (Provenance { header, sampling: expected.sampling, options: expected.options.clone(), ..earlier })
                != expected
        {
            return None;
        }
        stored.verify_file(journal::FINISHED).ok()?;
        let journal_path = path.join(journal::FINISHED);
        let mut codec = Codec::for_campaign(campaign);
        let mut offsets = BTreeMap::new();
        let index_run =
            |record: Record, offset| offsets.insert((record.summary.setting, record.summary.seed), offset).is_none();
        journal::read_with(&journal_path, |_| None, journal::DamagePolicy::Reject, &mut codec, index_run).ok()?;
        // Runs that lack a newly requested metric are simulated again.
        if !has_all_metrics {
            offsets.clear();
        }
        Some(ReusableRuns { reader: Shelf::open(&journal_path, &codec, true).ok()?, offsets })
    }

    /// Returns whether the run with this setting and seed is available.
    pub fn has(&self, setting: u32, seed: u64) -> bool {
        self.offsets.contains_key(&(setting, seed))
    }

    /// Returns a run as the text of its journal line without the checksum, or `None` if it is missing or no longer
    /// readable.
    pub fn text(&self, setting: u32, seed: u64) -> Option<String> {
        self.reader.text(*self.offsets.get(&(setting, seed))?).ok()
    }
}

/// Returns the digests in the readable part of a journal, by setting and seed. Empty if it does not match `expected`.
pub fn read_digests(path: &Path, campaign: &Campaign, expected: Option<&Provenance>) -> BTreeMap<(u32, u64), u128> {
    let mut digests = BTreeMap::new();
    let add_digest = |Record { summary: kept, .. }, _| digests.insert((kept.setting, kept.seed), kept.digest).is_none();
    // Journal errors are reported when the sweep opens it.
    let _ = journal::read_with(
        path,
        |found| found.differs(expected?),
        DamagePolicy::Truncate,
        &mut Codec::for_campaign(campaign),
        add_digest,
    );
    digests
}

/// Returns whether stored results have exactly the requested columns and figures.
fn has_same_columns_and_figures(path: &Path, shown: &ShowConfig) -> bool {
    let Ok(stored) = Store::open(path).and_then(|store| store.read_with(SUMMARY_FILE, SweepSummary::parse)) else {
        return true;
    };
    let columns = stored.columns.iter().filter(|column| column.asked).filter_map(|column| column.query());
    (&stored.figures, &stored.styles) == (&shown.figures, &shown.styles)
        && stored.tail.iter().flat_map(|tail| &tail.shown_windows).eq(&shown.tail_windows)
        && BTreeSet::from_iter(columns) == shown.columns.iter().cloned().collect()
}
