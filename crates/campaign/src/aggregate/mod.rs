//! Aggregates the runs of a sweep (every setting with every seed) as they finish.
//!
//! Only a run's identity and verdicts stay in memory. Its metrics form a [`Row`], which may be stored externally
//! ([`Rows`]) and is read back after the last run. Distributions are summed per setting. Sums of counts are independent
//! of order, so the output files are identical whether the runs were simulated in one pass, resumed after an
//! interruption, or merged from shards.

mod distributions;
pub(crate) mod groups;
mod record;
mod scoped_list;
pub(crate) mod slice;
pub(crate) mod subsets;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::{fmt, io};

pub use distributions::Distributions;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::packed_run::UnknownValues;
use dynamo_sim_data::{Numbers, RunColumns, add_metrics, metric_values};
pub use groups::GroupCounts;
pub use record::{Record, Row, headline, stored_window_metrics};
pub use scoped_list::ScopedList;
pub use slice::{MetricSlice, SettingSlice};
pub use subsets::{OperationSubset, has_regions, stored_client_subsets};

use super::runs::bound_metrics::percentile_with_failures;
use super::runs::facts::{Fact, FactValue, RunFacts};
use super::runs::result::{Checks, RunSummary};
use super::runs::summaries::RunSummaries;
use super::statistics::latencies::Percentile;

/// External storage from which the rows of runs can be read back.
pub trait Rows: fmt::Debug + Send + Sync {
    /// Reads the row at position `at`.
    ///
    /// # Errors
    /// Fails if the row cannot be read.
    fn row(&self, at: u64) -> Result<Row, String>;

    /// Reads the row including its subsets, extra metrics and series, which [`Rows::row`] may omit.
    ///
    /// # Errors
    /// Fails if the row cannot be read.
    fn whole_row(&self, at: u64) -> io::Result<Row> {
        self.row(at).map_err(io::Error::other)
    }

    /// Reads the values at position `at` that belong to metrics which this build does not know.
    ///
    /// # Errors
    /// Fails if the values cannot be read.
    fn unknown(&self, _at: u64) -> io::Result<UnknownValues> {
        Ok(Vec::new())
    }

    /// Reads the latencies of the run at position `at`.
    ///
    /// # Errors
    /// Fails if the latencies cannot be read.
    fn latencies(&self, _at: u64) -> io::Result<Distributions> {
        Ok(Distributions::default())
    }

    /// Reads the journal entry of the run at position `at`, verbatim.
    ///
    /// # Errors
    /// Fails if the entry cannot be read.
    fn text(&self, _at: u64) -> io::Result<String> {
        Err(io::Error::other("only the run's metrics are stored, not its journal entry"))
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

/// The maximum number of values held in memory while assembling columns (32 MB). More columns are assembled in batches,
/// each of which rereads all rows. A batch has at least 32 columns, even if that exceeds the limit.
const MAX_NUMBERS_IN_MEMORY: usize = 1 << 22;

/// Statistics of one window across the runs of a setting.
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
    /// The whole-run metrics that any run has, in the order of [`Metric::all`]. `window_columns` is the equivalent list
    /// for per-window metrics.
    columns: Vec<Metric>,
    window_columns: Vec<Metric>,
    windows: BTreeMap<(u32, String), Window>,
    unknown_names: BTreeSet<String>,
    /// A cache of the values of `columns`, filled on first use if they fit into memory.
    #[expect(clippy::disallowed_types, reason = "a cache of this value, and no global state")]
    column_cache: std::sync::OnceLock<RunColumns>,
    /// Whether any row has client groups. This flag and `has_notices` let callers skip reading the rows.
    pub has_groups: bool,
    pub has_notices: bool,
}

impl Aggregate {
    /// Adds a run and keeps its row in memory, because no journal file has it. Single runs and the API of earlier
    /// releases use this. Returns whether the run was new; a duplicate changes nothing.
    pub fn insert(&mut self, record: Record) -> bool {
        let Record { summary, row, distributions } = record;
        let row = Arc::new(row);
        let run = (summary.setting, summary.seed);
        let is_new = self.register(summary, &row, &distributions, Place::Here(Arc::clone(&row)));
        self.latencies.entry(run).or_insert(Arc::new(distributions));
        is_new
    }

    /// Adds a run whose row of metrics stays in `rows` at `position`, to be read again on demand. Returns whether the
    /// run was new.
    pub fn insert_stored(&mut self, record: Record, rows: Arc<dyn Rows>, position: u64) -> bool {
        self.register(record.summary, &record.row, &record.distributions, Place::There(rows, position))
    }

    fn register(&mut self, summary: RunSummary, row: &Row, distributions: &Distributions, location: Place) -> bool {
        let setting = summary.setting;
        let seed = summary.seed;
        if self.has(setting, seed) {
            return false;
        }
        self.settings.entry(setting).or_default().add(distributions, seed);
        self.column_cache.take();
        self.has_groups |= !row.groups.is_empty();
        self.has_notices |= row.course.is_some();
        add_metrics(&mut self.columns, &row.columns);
        for (index, (name, values)) in row.windows.iter().enumerate() {
            add_metrics(&mut self.window_columns, values);
            let first = (seed, index);
            let window = self.windows.entry((setting, name.clone())).or_insert(Window { first, seeds: 0 });
            window.first = window.first.min(first);
            window.seeds += 1;
        }
        self.runs.insert((setting, seed), (Arc::new(summary), location));
        true
    }

    /// Returns whether the run with this setting number and seed has been added.
    pub fn has(&self, setting: u32, seed: u64) -> bool {
        self.runs.contains_key(&(setting, seed))
    }

    /// Returns the number of runs.
    pub fn count(&self) -> usize {
        self.runs.len()
    }

    /// Returns the runs, ordered by setting and then by seed.
    pub fn summaries(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.values().map(|(summary, _)| &**summary)
    }

    /// Returns the runs of one setting, ordered by seed.
    pub fn setting_runs(&self, setting: u32) -> impl Iterator<Item = &RunSummary> {
        self.runs.range((setting, 0)..=(setting, u64::MAX)).map(|(_, (summary, _))| &**summary)
    }

    pub fn row(&self, run: &RunSummary) -> io::Result<Cow<'_, Row>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(row) => Ok(Cow::Borrowed(row)),
            Place::There(rows, position) => rows.row(*position).map(Cow::Owned).map_err(io::Error::other),
        }
    }

    /// Returns a run's row including its subsets, extra metrics and series.
    pub fn whole_row(&self, run: &RunSummary) -> io::Result<Cow<'_, Row>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(row) => Ok(Cow::Borrowed(row)),
            Place::There(rows, position) => rows.whole_row(*position).map(Cow::Owned),
        }
    }

    pub fn latencies(&self, run: &RunSummary) -> io::Result<Cow<'_, Distributions>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(_) => Ok(Cow::Borrowed(&self.latencies[&(run.setting, run.seed)])),
            Place::There(rows, position) => rows.latencies(*position).map(Cow::Owned),
        }
    }

    /// Returns the distributions summed over the runs of a setting.
    pub fn distributions(&self, setting: u32) -> Option<&Distributions> {
        self.settings.get(&setting)
    }

    /// Returns the seeds used by any setting.
    pub fn seeds(&self) -> BTreeSet<u64> {
        self.runs.keys().map(|(_, seed)| *seed).collect()
    }

    /// Returns the metrics that any run has, in the order of [`Metric::all`].
    pub fn metrics(&self) -> Vec<Metric> {
        self.columns.clone()
    }

    /// Returns the headline metrics that any window of a run has, in the order of [`Metric::all`].
    pub fn window_metrics(&self) -> Vec<Metric> {
        self.window_columns.iter().filter(|metric| metric.is_headline()).cloned().collect()
    }

    /// Records the names of stored columns for which this build has no metric.
    pub fn add_unknown_columns(&mut self, names: impl IntoIterator<Item = String>) {
        self.unknown_names.extend(names);
    }

    /// Returns the sorted names of the stored columns for which this build has no metric.
    pub fn unknown_columns(&self) -> impl Iterator<Item = &str> {
        self.unknown_names.iter().map(String::as_str)
    }

    /// Returns a run's values in the unknown columns.
    ///
    /// # Errors
    /// Fails if the run's row cannot be read.
    pub fn unknown_numbers(&self, run: &RunSummary) -> io::Result<Vec<Option<f64>>> {
        let values = match self.runs.get(&(run.setting, run.seed)) {
            Some((_, Place::There(rows, position))) if !self.unknown_names.is_empty() => rows.unknown(*position)?,
            _ => Vec::new(),
        };
        let number = |name: &String| values.iter().find(|(stored, _)| stored == name)?.1.number();
        Ok(self.unknown_names.iter().map(number).collect())
    }

    /// Registers a setting, so that columns have an entry for it even if it has no run.
    pub fn add_setting(&mut self, setting: u32) {
        self.settings.entry(setting).or_default();
    }

    /// Returns the windows of a setting, in the order in which they appear in its runs.
    pub fn windows(&self, setting: u32) -> Vec<(&str, Window)> {
        let entries = self.windows.range((setting, String::new())..(setting + 1, String::new()));
        let mut windows: Vec<(&str, Window)> = entries.map(|((_, name), window)| (name.as_str(), *window)).collect();
        windows.sort_by_key(|(_, window)| window.first);
        windows
    }

    /// Calls `visit` for each run, ordered by setting and then by seed.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn for_each_run(&self, mut visit: impl FnMut(&RunSummary, &Row)) -> io::Result<()> {
        for (summary, location) in self.runs.values() {
            match location {
                Place::Here(row) => visit(summary, row),
                Place::There(rows, position) => visit(summary, &rows.row(*position).map_err(io::Error::other)?),
            }
        }
        Ok(())
    }

    /// Returns each run's journal entry, ordered by setting and then by seed. A run held in memory yields an error.
    pub fn journal_entries(&self) -> impl Iterator<Item = io::Result<String>> {
        self.runs.values().map(|(_, location)| match location {
            Place::Here(_) => Err(io::Error::other("the run is not stored in a journal")),
            Place::There(rows, position) => rows.text(*position),
        })
    }

    /// Assembles one column per key. `extract` reads a key's value from a row, and `consume` receives the columns in
    /// order. Rows are read several times if the columns do not fit into memory together.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn columns<K>(
        &self,
        keys: &[K],
        extract: impl Fn(&Row, &K) -> Option<f64>,
        consume: impl FnMut(&K, Numbers),
    ) -> Result<(), String> {
        self.read_in_batches(keys, &|row, batch| batch.iter().map(|key| extract(row, key)).collect(), consume)
            .map_err(|error| error.to_string())
    }

    /// Passes the column of each of these whole-run metrics to `consume`, in the order of [`Metric::all`].
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn metric_columns(&self, metrics: &[Metric], consume: impl FnMut(&Metric, Numbers)) -> Result<(), String> {
        self.for_each_metric_column(metrics, consume).map_err(|error| error.to_string())
    }

    /// Passes the column of each whole-run metric to `consume`. If all columns fit into memory, rows are read only
    /// once.
    pub fn for_each_metric_column(
        &self,
        metrics: &[Metric],
        mut consume: impl FnMut(&Metric, Numbers),
    ) -> io::Result<()> {
        if self.columns.len() * self.count() > MAX_NUMBERS_IN_MEMORY {
            return self.read_in_batches(metrics, &|row, batch| metric_values(&row.columns, batch), consume);
        }
        if self.column_cache.get().is_none() {
            _ = self
                .column_cache
                .set(self.read_columns(self.columns.len(), &|row| metric_values(&row.columns, &self.columns))?);
        }
        let cached = self.column_cache.get().expect("they were just read");
        for metric in metrics {
            consume(metric, cached.get(self.columns.binary_search(metric).ok(), self.setting_count()));
        }
        Ok(())
    }

    /// Assembles a single column by applying `extract` to each row.
    pub fn column(&self, extract: impl Fn(&Row) -> Option<f64>) -> io::Result<Numbers> {
        Ok(self.read_columns(1, &|row| vec![extract(row)])?.get(Some(0), self.setting_count()))
    }

    fn setting_count(&self) -> usize {
        self.settings.last_key_value().map_or(0, |(last, _)| *last as usize + 1)
    }

    fn read_columns(&self, count: usize, extract: &dyn Fn(&Row) -> Vec<Option<f64>>) -> io::Result<RunColumns> {
        let mut columns = RunColumns::new(count, self.count(), self.seeds().into_iter().collect());
        self.for_each_run(|run, row| columns.push(run.setting, run.seed, extract(row)))?;
        Ok(columns)
    }

    fn read_in_batches<K>(
        &self,
        keys: &[K],
        extract: &impl Fn(&Row, &[K]) -> Vec<Option<f64>>,
        mut consume: impl FnMut(&K, Numbers),
    ) -> io::Result<()> {
        for batch in keys.chunks((MAX_NUMBERS_IN_MEMORY / self.count().max(1)).max(32)) {
            let columns = self.read_columns(batch.len(), &|row| extract(row, batch))?;
            for (index, key) in batch.iter().enumerate() {
                consume(key, columns.get(Some(index), self.setting_count()));
            }
        }
        Ok(())
    }

    /// Returns the summaries of all runs, against which expectations are evaluated.
    pub fn summaries_for_verdicts(&self, checks: &Checks) -> RunSummaries {
        let complete = |(summary, _): &(Arc<RunSummary>, Place)| {
            // If the latencies cannot be read, the bound stays inconclusive.
            match summary.facts.contains(&FactValue::NotStored).then(|| self.latencies(summary)) {
                Some(Ok(latencies)) => Arc::new(backfill_facts(summary, &latencies)),
                Some(Err(_)) | None => Arc::clone(summary),
            }
        };
        RunSummaries::from_runs(checks, self.runs.values().map(complete))
    }
}

/// Fills in the `Fact::ValueForBound` facts that an earlier build did not store, by deriving them from the run's
/// metrics and latencies.
fn backfill_facts(run: &RunSummary, latencies: &Distributions) -> RunSummary {
    let complete = |(fact, value): (&Fact, &FactValue)| match (fact, value) {
        (Fact::ValueForBound(query), FactValue::NotStored) => {
            let ranked = Percentile::from_query(query)
                .and_then(|percentile| percentile_with_failures(&percentile, latencies.ranked_latencies(&percentile)?));
            ranked.or_else(|| run.value(query)).map_or(*value, FactValue::ValueForBound)
        }
        _ => *value,
    };
    RunSummary { facts: run.checks.facts.iter().zip(&run.facts).map(complete).collect(), ..run.clone() }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::measure::MetricValue;

    use super::*;

    /// Row storage from which every read fails.
    #[derive(Debug)]
    struct UnreadableRows;

    impl Rows for UnreadableRows {
        fn row(&self, at: u64) -> Result<Row, String> {
            Err(format!("no row at {at}"))
        }
    }

    #[test]
    fn columns_do_not_depend_on_insertion_order() {
        let record = |setting: u32, seed: u64| {
            let summary = RunSummary { seed, ..RunSummary::failed(setting, seed, &Arc::default(), String::new()) };
            let count = MetricValue::Number((10 * u64::from(setting) + seed) as f64);
            let few = (Metric::StaleReads, MetricValue::TooFewSamples);
            let windows = if seed == 1 { &["late"][..] } else { &["early", "late"] };
            let windows = windows.iter().map(|name| (name.to_string(), vec![(Metric::StaleFraction, count)]));
            let row = Row {
                columns: vec![few, (Metric::StaleFraction, count)],
                windows: windows.collect(),
                ..Row::default()
            };
            Record { summary, row, distributions: Distributions::default() }
        };
        let mut aggregate = Aggregate::default();
        for (setting, seed) in [(1, 2), (0, 1), (1, 1), (0, 2)] {
            assert!(aggregate.insert(record(setting, seed)));
        }
        assert!(!aggregate.insert(record(1, 2)), "it is there");
        let mut columns = Vec::new();
        aggregate
            .columns(&aggregate.metrics(), |row, metric| row.number(metric), |_, numbers| columns.push(numbers))
            .expect("all is in memory");
        assert_eq!(columns, [vec![vec![None; 2]; 2], vec![vec![Some(1.0), Some(2.0)], vec![Some(11.0), Some(12.0)]]]);
        let windows: Vec<(&str, u64)> =
            aggregate.windows(0).iter().map(|(name, window)| (*name, window.seeds)).collect();
        assert_eq!(windows, [("late", 2), ("early", 1)], "in the order in which they are met");
        assert!(aggregate.insert_stored(record(2, 1), Arc::new(UnreadableRows), 7));
        assert_eq!(aggregate.for_each_run(|_, _| {}).map_err(|error| error.to_string()), Err("no row at 7".into()));
    }

    #[test]
    fn batch_lookup_matches_single_lookups() {
        let all = &Metric::all()[..5];
        let subset = |bits: u32| all.iter().cloned().zip(0..).filter(move |(_, index)| bits >> index & 1 == 1);
        for (stored, requested) in (0..32).flat_map(|stored| (0..32).map(move |requested| (stored, requested))) {
            let columns =
                subset(stored).map(|(metric, index): (_, u32)| (metric, MetricValue::Number(index.into()))).collect();
            let row = Row { columns, ..Row::default() };
            let requested: Vec<Metric> = subset(requested).map(|(metric, _)| metric).collect();
            assert!(
                row.numbers(&requested).eq(requested.iter().map(|metric| row.number(metric))),
                "{row:?} {requested:?}"
            );
        }
    }
}
