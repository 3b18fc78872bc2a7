//! A sweep: every setting of a scenario with every seed, aggregated while runs finish.
//!
//! Of a run only its name and its verdicts stay in memory. Its numbers are a [`Row`], which may lie elsewhere ([`Rows`])
//! and is read again when all runs are over; distributions are added up by setting. Sums of counts do not depend on the
//! order, so neither does any file: whether runs were simulated in one go, went on after an interruption, or come from
//! shards.

mod distributions;
pub(crate) mod groups;
pub(crate) mod parts;
mod record;
pub(crate) mod slice;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::{fmt, io};

use super::runs::facts::{Fact, FactValue, Facts};
use super::runs::for_bound::with_failures_last;
use super::runs::result::{Checks, RunSummary};
use super::runs::summaries::RunSummaries;
use super::statistics::latencies::Percentile;
use crate::kernel::sort;
use crate::measure::Metric;
pub use distributions::Distributions;
pub use dynamo_sim_data::packed_run::{OUTCOMES, UnknownValues, Values};
pub use dynamo_sim_data::run_columns::Numbers;
use dynamo_sim_data::run_columns::{RunColumns, add_metrics, metric_values};

pub(crate) use record::Record;
pub use record::{Row, headline, window_vocabulary};

/// Storage outside memory from which the rows of runs can be read back.
pub trait Rows: fmt::Debug + Send + Sync {
    /// Reads the row at position `at`.
    ///
    /// # Errors
    /// The row cannot be read.
    fn row(&self, at: u64) -> Result<Row, String>;

    /// The row with its parts, further numbers and series, which [`Rows::row`] may leave out.
    ///
    /// # Errors
    /// Why it cannot be read.
    fn whole_row(&self, at: u64) -> io::Result<Row> {
        self.row(at).map_err(io::Error::other)
    }

    /// Reads the values at position `at` that belong to metrics which this build does not know.
    ///
    /// # Errors
    /// The values cannot be read.
    fn unknown(&self, _at: u64) -> io::Result<UnknownValues> {
        Ok(Vec::new())
    }

    /// Reads the latencies of the run at position `at`.
    ///
    /// # Errors
    /// The latencies cannot be read.
    fn latencies(&self, _at: u64) -> io::Result<Distributions> {
        Ok(Distributions::default())
    }

    /// Reads the journal entry of the run at position `at`, verbatim.
    ///
    /// # Errors
    /// The entry cannot be read.
    fn text(&self, _at: u64) -> io::Result<String> {
        Err(io::Error::other("only the numbers of the run are stored"))
    }
}

/// The storage location of one run's row.
#[derive(Clone, Debug)]
pub enum Place {
    /// In memory.
    Here(Arc<Row>),
    /// In external storage, at this position.
    There(Arc<dyn Rows>, u64),
}

/// How many numbers may be in memory while columns are assembled: 32 MB, but at least 32 columns. Each batch of columns
/// reads all rows again.
const MAX_NUMBERS_IN_MEMORY: usize = 1 << 22;

/// A window of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Window {
    /// The first seed in which the window opened, and the window's index in that run.
    first: (u64, usize),
    /// The number of runs in which the window opened.
    pub seeds: u64,
}

/// The results of all finished runs of a sweep.
#[derive(Clone, Debug, Default)]
pub struct Aggregate {
    runs: BTreeMap<(u32, u64), (Arc<RunSummary>, Place)>,
    settings: BTreeMap<u32, Distributions>,
    /// The latencies of the runs whose rows are in memory.
    latencies: BTreeMap<(u32, u64), Arc<Distributions>>,
    /// The metrics that any run has; `headline` has those of windows. Both are in the order of the metric vocabulary.
    columns: Vec<Metric>,
    headline: Vec<Metric>,
    windows: BTreeMap<(u32, String), Window>,
    unknown: BTreeSet<String>,
    /// A cache of the values of `columns`, filled on first use if they fit into memory.
    #[expect(clippy::disallowed_types, reason = "a cache of this value, and no global state")]
    whole_runs: std::sync::OnceLock<RunColumns>,
    /// Whether any row has client groups. This flag and `has_notices` let callers skip reading the rows.
    pub(crate) has_groups: bool,
    pub(crate) has_notices: bool,
    pub(crate) released: crate::released::shapes::KeptCache,
}

impl Aggregate {
    /// Adds a run that is in no journal, for released functions and single runs. Returns whether it was new; one that is there already changes nothing.
    pub(crate) fn insert(&mut self, record: Record) -> bool {
        let Record { kept, row, distributions } = record;
        let row = Arc::new(row);
        let run = (kept.setting, kept.seed);
        let is_new = self.take(kept, &row, &distributions, Place::Here(Arc::clone(&row)));
        self.latencies.entry(run).or_insert(Arc::new(distributions));
        is_new
    }

    /// Adds a run whose row of metrics stays in `rows` at position `at`, to be read again on demand. Returns whether
    /// the run was new.
    pub(crate) fn insert_stored(&mut self, record: Record, rows: Arc<dyn Rows>, at: u64) -> bool {
        self.take(record.kept, &record.row, &record.distributions, Place::There(rows, at))
    }

    fn take(&mut self, kept: RunSummary, row: &Row, distributions: &Distributions, location: Place) -> bool {
        let setting = kept.setting;
        let seed = kept.seed;
        if self.has(setting, seed) {
            return false;
        }
        self.settings.entry(setting).or_default().add(distributions, seed);
        self.whole_runs.take();
        self.released.take();
        self.has_groups |= !row.groups.is_empty();
        self.has_notices |= row.course.is_some();
        add_metrics(&mut self.columns, &row.columns);
        for (at, (name, values)) in row.windows.iter().enumerate() {
            add_metrics(&mut self.headline, values);
            let first = (seed, at);
            let window = self.windows.entry((setting, name.clone())).or_insert(Window { first, seeds: 0 });
            window.first = window.first.min(first);
            window.seeds += 1;
        }
        self.runs.insert((setting, seed), (Arc::new(kept), location));
        true
    }

    /// Whether the run with this setting number and seed has been added.
    pub fn has(&self, setting: u32, seed: u64) -> bool {
        self.runs.contains_key(&(setting, seed))
    }

    /// How many runs.
    pub fn count(&self) -> usize {
        self.runs.len()
    }

    /// The runs in the order of settings, then of seeds.
    pub(crate) fn summaries(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.values().map(|(kept, _)| &**kept)
    }

    /// The runs of one setting, in the order of their seeds.
    pub(crate) fn runs_of(&self, setting: u32) -> impl Iterator<Item = &RunSummary> {
        self.runs.range((setting, 0)..=(setting, u64::MAX)).map(|(_, (kept, _))| &**kept)
    }

    /// The row of one of its runs.
    pub(crate) fn row(&self, run: &RunSummary) -> io::Result<Cow<'_, Row>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(row) => Ok(Cow::Borrowed(row)),
            Place::There(rows, at) => rows.row(*at).map(Cow::Owned).map_err(io::Error::other),
        }
    }

    /// The row with its parts, further numbers and series.
    pub(crate) fn whole_row(&self, run: &RunSummary) -> io::Result<Cow<'_, Row>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(row) => Ok(Cow::Borrowed(row)),
            Place::There(rows, at) => rows.whole_row(*at).map(Cow::Owned),
        }
    }

    /// The latencies of one of its runs.
    pub(crate) fn latencies(&self, run: &RunSummary) -> io::Result<Cow<'_, Distributions>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(_) => Ok(Cow::Borrowed(&self.latencies[&(run.setting, run.seed)])),
            Place::There(rows, at) => rows.latencies(*at).map(Cow::Owned),
        }
    }

    /// The distributions summed over the runs of a setting.
    pub fn distributions(&self, setting: u32) -> Option<&Distributions> {
        self.settings.get(&setting)
    }

    /// Seeds that any setting was simulated with.
    pub fn seeds(&self) -> BTreeSet<u64> {
        self.runs.keys().map(|(_, seed)| *seed).collect()
    }

    /// The metrics that any run has, in the order of the vocabulary.
    pub fn metrics(&self) -> Vec<Metric> {
        self.columns.clone()
    }

    /// The headline metrics that any window of a run has, in the order of the vocabulary.
    pub fn window_metrics(&self) -> Vec<Metric> {
        self.headline.iter().filter(|metric| metric.is_headline()).cloned().collect()
    }

    /// Notes columns that stored runs have and this build has no metric for.
    pub(crate) fn note_unknown_columns(&mut self, names: impl IntoIterator<Item = String>) {
        self.unknown.extend(names);
    }

    /// The sorted names of the stored columns that this build has no metric for.
    pub(crate) fn unknown_columns(&self) -> impl Iterator<Item = &str> {
        self.unknown.iter().map(String::as_str)
    }

    /// A run's values in the unknown columns.
    ///
    /// # Errors
    /// The run's row cannot be read.
    pub(crate) fn unknown_numbers(&self, run: &RunSummary) -> io::Result<Vec<Option<f64>>> {
        let values = match self.runs.get(&(run.setting, run.seed)) {
            Some((_, Place::There(rows, at))) if !self.unknown.is_empty() => rows.unknown(*at)?,
            _ => Vec::new(),
        };
        let number = |name: &String| values.iter().find(|(known, _)| known == name)?.1.number();
        Ok(self.unknown.iter().map(number).collect())
    }

    /// Registers a setting, so that columns have an entry for it even if it has no run.
    pub(crate) fn add_setting(&mut self, setting: u32) {
        self.settings.entry(setting).or_default();
    }

    /// The windows of a setting, in the order in which runs have them.
    pub fn windows(&self, setting: u32) -> Vec<(&str, Window)> {
        let all = self.windows.range((setting, String::new())..(setting + 1, String::new()));
        let mut windows: Vec<(&str, Window)> = all.map(|((_, name), window)| (name.as_str(), *window)).collect();
        sort::by_key(&mut windows, |(_, window)| window.first);
        windows
    }

    /// Visits each run, in the order of settings, then of seeds.
    ///
    /// # Errors
    /// A row cannot be read.
    pub(crate) fn visit(&self, mut visit: impl FnMut(&RunSummary, &Row)) -> io::Result<()> {
        for (kept, location) in self.runs.values() {
            match location {
                Place::Here(row) => visit(kept, row),
                Place::There(rows, at) => visit(kept, &rows.row(*at).map_err(io::Error::other)?),
            }
        }
        Ok(())
    }

    /// Each run as its journal has it, in the order of settings, then of seeds. A run in memory is an error.
    pub(crate) fn texts(&self) -> impl Iterator<Item = io::Result<String>> {
        self.runs.values().map(|(_, location)| match location {
            Place::Here(_) => Err(io::Error::other("the run is in no journal")),
            Place::There(rows, at) => rows.text(*at),
        })
    }

    /// Assembles one column for each key in `of`. `pick` extracts a key's value from a row, and `take` receives the
    /// columns in order. Rows are read several times if the columns do not fit into memory together.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn columns<K>(
        &self,
        of: &[K],
        pick: impl Fn(&Row, &K) -> Option<f64>,
        take: impl FnMut(&K, Numbers),
    ) -> Result<(), String> {
        self.gather(of, &|row, some| some.iter().map(|key| pick(row, key)).collect(), take)
            .map_err(|error| error.to_string())
    }

    /// Passes the column of each whole-run metric in `of` to `take`, in the order of the metric vocabulary.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn metric_columns(&self, of: &[Metric], take: impl FnMut(&Metric, Numbers)) -> Result<(), String> {
        self.of_metrics(of, take).map_err(|error| error.to_string())
    }

    /// Passes the column of each whole-run metric to `take`. If all columns fit into memory, rows are read only once.
    pub(crate) fn of_metrics(&self, of: &[Metric], mut take: impl FnMut(&Metric, Numbers)) -> io::Result<()> {
        if self.columns.len() * self.count() > MAX_NUMBERS_IN_MEMORY {
            return self.gather(of, &|row, some| metric_values(&row.columns, some), take);
        }
        if self.whole_runs.get().is_none() {
            _ = self.whole_runs.set(self.read(self.columns.len(), &|row| metric_values(&row.columns, &self.columns))?);
        }
        let all = self.whole_runs.get().expect("they were just read");
        for metric in of {
            take(metric, all.get(self.columns.binary_search(metric).ok(), self.setting_count()));
        }
        Ok(())
    }

    /// The one column that `pick` finds.
    pub(crate) fn column(&self, pick: impl Fn(&Row) -> Option<f64>) -> io::Result<Numbers> {
        Ok(self.read(1, &|row| vec![pick(row)])?.get(Some(0), self.setting_count()))
    }

    fn setting_count(&self) -> usize {
        self.settings.last_key_value().map_or(0, |(last, _)| *last as usize + 1)
    }

    fn read(&self, count: usize, pick: &dyn Fn(&Row) -> Vec<Option<f64>>) -> io::Result<RunColumns> {
        let mut columns = RunColumns::new(count, self.count(), self.seeds().into_iter().collect());
        self.visit(|run, row| columns.push(run.setting, run.seed, pick(row)))?;
        Ok(columns)
    }

    fn gather<K>(
        &self,
        of: &[K],
        pick: &impl Fn(&Row, &[K]) -> Vec<Option<f64>>,
        mut take: impl FnMut(&K, Numbers),
    ) -> io::Result<()> {
        for some in of.chunks((MAX_NUMBERS_IN_MEMORY / self.count().max(1)).max(32)) {
            let columns = self.read(some.len(), &|row| pick(row, some))?;
            for (index, key) in some.iter().enumerate() {
                take(key, columns.get(Some(index), self.setting_count()));
            }
        }
        Ok(())
    }

    /// Returns the columns for `of` all at once. They are held in memory together, so use this only for a few columns.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn some_columns<K>(&self, of: &[K], pick: impl Fn(&Row, &K) -> Option<f64>) -> Result<Vec<Numbers>, String> {
        let mut all = Vec::with_capacity(of.len());
        self.columns(of, pick, |_, numbers| all.push(numbers))?;
        Ok(all)
    }

    /// The summaries of all runs, by which expectations are judged.
    pub(crate) fn for_verdicts(&self, checks: &Checks) -> RunSummaries {
        let complete = |(kept, _): &(Arc<RunSummary>, Place)| {
            // Where the latencies cannot be read, the bound stays inconclusive.
            match kept.facts.contains(&FactValue::NotStored).then(|| self.latencies(kept)) {
                Some(Ok(latencies)) => Arc::new(completed(kept, &latencies)),
                Some(Err(_)) | None => Arc::clone(kept),
            }
        };
        RunSummaries::collect(checks, self.runs.values().map(complete))
    }

    /// Replaces the summary of each run by another one of the same run.
    pub(crate) fn revise(&mut self, revised: &dyn Fn(&RunSummary) -> RunSummary) {
        for (kept, _) in self.runs.values_mut() {
            *kept = Arc::new(revised(kept));
        }
    }
}

/// The summary of a run of an earlier build, with the values for bounds that follow from its metrics and latencies.
fn completed(run: &RunSummary, latencies: &Distributions) -> RunSummary {
    let complete = |(fact, value): (&Fact, &FactValue)| match (fact, value) {
        (Fact::ForBound(query), FactValue::NotStored) => {
            let ranked = Percentile::from_query(query)
                .and_then(|percentile| with_failures_last(&percentile, latencies.times(&percentile)?));
            ranked.or_else(|| run.value(query)).map_or(*value, FactValue::ForBound)
        }
        _ => *value,
    };
    RunSummary { facts: run.checks.facts.iter().zip(&run.facts).map(complete).collect(), ..run.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::MetricValue;

    /// Row storage from which every read fails.
    #[derive(Debug)]
    struct UnreadableRows;

    impl Rows for UnreadableRows {
        fn row(&self, at: u64) -> Result<Row, String> {
            Err(format!("no row at {at}"))
        }
    }

    #[test]
    fn columns_are_those_of_the_rows_in_whatever_order_they_came() {
        let record = |setting: u32, seed: u64| {
            let kept = RunSummary { seed, ..RunSummary::failed(setting, seed, &Arc::default(), String::new()) };
            let count = MetricValue::Number((10 * u64::from(setting) + seed) as f64);
            let few = (Metric::StaleReads, MetricValue::TooFewSamples);
            let windows = if seed == 1 { &["late"][..] } else { &["early", "late"] };
            let windows = windows.iter().map(|name| (name.to_string(), vec![(Metric::StaleFraction, count)]));
            let row = Row {
                columns: vec![few, (Metric::StaleFraction, count)],
                windows: windows.collect(),
                ..Row::default()
            };
            Record { kept, row, distributions: Distributions::default() }
        };
        let mut aggregate = Aggregate::default();
        for (setting, seed) in [(1, 2), (0, 1), (1, 1), (0, 2)] {
            assert!(aggregate.insert(record(setting, seed)));
        }
        assert!(!aggregate.insert(record(1, 2)), "it is there");
        let columns =
            aggregate.some_columns(&aggregate.metrics(), |row, metric| row.number(metric)).expect("all is in memory");
        assert_eq!(columns, [vec![vec![None; 2]; 2], vec![vec![Some(1.0), Some(2.0)], vec![Some(11.0), Some(12.0)]]]);
        let windows: Vec<(&str, u64)> =
            aggregate.windows(0).iter().map(|(name, window)| (*name, window.seeds)).collect();
        assert_eq!(windows, [("late", 2), ("early", 1)], "in the order in which they are met");
        assert!(aggregate.insert_stored(record(2, 1), Arc::new(UnreadableRows), 7));
        assert_eq!(aggregate.visit(|_, _| {}).map_err(|error| error.to_string()), Err("no row at 7".into()));
    }

    #[test]
    fn any_subset_of_columns_is_found_in_any_row() {
        let all = &Metric::all()[..5];
        let some = |bits: u32| all.iter().cloned().zip(0..).filter(move |(_, index)| bits >> index & 1 == 1);
        for (held, asked) in (0..32).flat_map(|held| (0..32).map(move |asked| (held, asked))) {
            let columns =
                some(held).map(|(metric, index): (_, u32)| (metric, MetricValue::Number(index.into()))).collect();
            let row = Row { columns, ..Row::default() };
            let asked: Vec<Metric> = some(asked).map(|(metric, _)| metric).collect();
            assert!(row.numbers(&asked).eq(asked.iter().map(|metric| row.number(metric))), "{row:?} {asked:?}");
        }
    }
}
