//! A sweep: every setting of a scenario with every seed, folded while runs finish.
//!
//! Of a run only its name and its verdicts stay in memory. Its numbers are a [`Row`], which may lie elsewhere ([`Rows`])
//! and is read again when all runs are over; distributions are added up by setting. Sums of counts do not depend on the
//! order, so neither does any file: whether runs were played in one go, went on after an interruption, or come from shards.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::{fmt, io};

#[doc(hidden)]
pub use self::Aggregate as Folded;
use super::course::Course;
use super::play::{Checks, REGION, RunResult, RunSummaries, RunSummary, scope};
use super::pool::{Percentile, Pool, Population, Times};
use super::{gate, recovery};
use crate::cluster::config::{Action, RunConfig, WindowSpan};
use crate::kernel::sort;
use crate::measure::freshness::Freshness;
use crate::measure::histogram::{self, Histogram};
use crate::measure::metrics::{HintCount, MessageClass, MetricOp, Stat};
use crate::measure::tally::Spread;
use crate::measure::{Measured, Metric, MetricValue, Scope};

/// Outcomes that latencies are told apart by.
pub const OUTCOMES: usize = 2;

/// A distribution of durations in nanoseconds, as the cells of its histogram.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Cells {
    /// Number of a cell and how many values it holds, in rising order.
    pub cells: Vec<(usize, u64)>,
    /// How many values there are.
    pub count: u64,
    /// The exact least value; 0 of nothing.
    pub min: u64,
    /// The exact greatest value; 0 of nothing.
    pub max: u64,
}

impl Cells {
    /// The cells of a histogram.
    pub fn of(spread: &Spread) -> Cells {
        let cells = spread.histogram().filled();
        let min = spread.histogram().range().map_or(0, |(least, _)| least);
        Cells { cells, count: spread.count(), min, max: spread.max() }
    }

    /// The value at or below which this share of all lies, in nanoseconds; 0 of nothing.
    pub fn quantile(&self, q: f64) -> u64 {
        let least = Histogram::<11>::least;
        let cells = self.cells.iter().map(|(cell, count)| (least(*cell), least(*cell + 1) - 1, *count));
        histogram::quantile(cells, q, self.count).clamp(self.min, self.max)
    }

    /// Adds all values of another.
    pub(crate) fn add(&mut self, other: &Cells) {
        // After a few runs nearly all cells are there.
        let known = self.cells.len();
        for &(cell, count) in &other.cells {
            match self.cells[..known].binary_search_by_key(&cell, |(cell, _)| *cell) {
                Ok(at) => self.cells[at].1 += count,
                Err(_) => self.cells.push((cell, count)),
            }
        }
        if self.cells.len() > known {
            self.cells.sort_by_key(|(cell, _)| *cell);
        }
        self.min = match (self.count, other.count) {
            (0, _) => other.min,
            (_, 0) => self.min,
            _ => self.min.min(other.min),
        };
        self.count += other.count;
        self.max = self.max.max(other.max);
    }
}

/// Metrics of some scope, in the order of the vocabulary.
pub type Values = Vec<(Metric, MetricValue)>;

/// Values that another build has stored and this one has no metric for, by the name of their column.
pub type UnknownValues = Vec<(String, MetricValue)>;

/// The numbers of a run.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Row {
    /// The columns of files, in the order of the vocabulary.
    pub columns: Values,
    /// The numbers of [`window_vocabulary`] by window, without `all` and `settle`.
    pub windows: Vec<(String, Values)>,
    /// Share of operations that failed in the worst window of a fault; without faults, of all.
    pub unavailability: Option<f64>,
    /// A fault that had not recovered when the load ended.
    pub unrecovered: Option<String>,
    /// If regions were measured.
    pub course: Option<Box<Course>>,
}

fn number(values: &Values, metric: &Metric) -> Option<f64> {
    let found = values.binary_search_by(|(known, _)| known.cmp(metric));
    found.ok().and_then(|place| values[place].1.number())
}

impl Row {
    /// The number in a column, if there is one.
    pub fn number(&self, metric: &Metric) -> Option<f64> {
        number(&self.columns, metric)
    }

    /// The real operations that a simulated one stands for.
    pub(crate) fn sample(&self) -> u64 {
        self.number(&Metric::RunSample).map_or(1, |sample| sample as u64)
    }

    /// The numbers in these columns, which are in the order of the vocabulary.
    pub fn numbers(&self, metrics: &[Metric]) -> impl Iterator<Item = Option<f64>> {
        let mut rest = &self.columns[..];
        metrics.iter().map(move |metric| {
            // Mostly it is the next one.
            if rest.first()?.0 != *metric {
                rest = &rest[rest.partition_point(|(known, _)| known < metric)..];
                rest.first().filter(|(known, _)| known == metric)?;
            }
            rest.split_off_first()?.1.number()
        })
    }

    /// The headline numbers of a window that was open.
    fn window(&self, name: &str) -> Option<&Values> {
        self.windows.iter().find(|(known, _)| known == name).map(|(_, values)| values)
    }

    /// A headline number of a window, if it was open.
    pub fn number_in(&self, window: &str, metric: &Metric) -> Option<f64> {
        self.window(window).and_then(|values| number(values, metric))
    }

    /// A headline number of a window; of the whole run if it has no such window.
    pub fn number_about(&self, window: &str, metric: &Metric) -> Option<f64> {
        number(self.window(window).unwrap_or(&self.columns), metric)
    }
}

/// Where rows lie for which memory has no room.
pub trait Rows: fmt::Debug + Send + Sync {
    /// The row at a place.
    ///
    /// # Errors
    /// Why it cannot be read.
    fn row(&self, at: u64) -> Result<Row, String>;

    /// What is stored at that place besides the row.
    ///
    /// # Errors
    /// Why it cannot be read.
    fn unknown(&self, _at: u64) -> io::Result<UnknownValues> {
        Ok(Vec::new())
    }

    /// The latencies of the run at that place.
    ///
    /// # Errors
    /// Why they cannot be read.
    fn latencies(&self, _at: u64) -> io::Result<Distributions> {
        Ok(Distributions::default())
    }

    /// The whole run at that place, as its journal has it.
    ///
    /// # Errors
    /// Why it cannot be read.
    fn text(&self, _at: u64) -> io::Result<String> {
        Err(io::Error::other("only the numbers of the run are stored"))
    }
}

/// Where the row of one run lies.
#[derive(Clone, Debug)]
pub enum Place {
    /// In memory.
    Here(Arc<Row>),
    /// Elsewhere, at this place.
    There(Arc<dyn Rows>, u64),
}

/// What is added up by setting.
#[derive(Clone, Debug, Default)]
pub struct Distributions {
    /// Latency from the intended start by kind of operation (its place in the vocabulary) and outcome (0 `ok`, 1 failed).
    pub latency: BTreeMap<(usize, usize), Cells>,
    /// How reads become fresh.
    pub freshness: Freshness,
    /// The operations that never ended, by kind.
    pub unfinished: [u64; MetricOp::ALL.len()],
    /// Latencies in a window, of a group or from the sending: those with a bound, those before the first fault, and where
    /// regions are measured those during the faults, of all clients and of each region.
    pub pools: BTreeMap<Population, Pool>,
}

impl Distributions {
    /// Adds those of the run with this seed.
    pub fn add(&mut self, other: &Distributions, seed: u64) {
        for (place, cells) in &other.latency {
            self.latency.entry(*place).or_default().add(cells);
        }
        for (population, pool) in &other.pools {
            let own = self.pools.entry(population.clone()).or_default();
            own.ok.add(&pool.ok);
            own.failed += pool.failed;
        }
        self.unfinished.iter_mut().zip(other.unfinished).for_each(|(own, other)| *own += other);
        self.freshness.add_run(&other.freshness, seed);
    }

    /// The populations whose latencies may be there.
    pub(crate) fn populations(&self) -> impl Iterator<Item = Population> {
        MetricOp::ALL.iter().map(|op| Population::of(*op, None)).chain(self.pools.keys().cloned())
    }

    /// The operations that a percentile is about; `None` if there are none, or if they were not stored.
    pub(crate) fn times(&self, percentile: &Percentile) -> Option<Times<'_>> {
        static NONE: Cells = Cells { cells: Vec::new(), count: 0, min: 0, max: 0 };
        let (population, kind) = (&percentile.population, percentile.population.op as usize);
        let of = |outcome: usize| self.latency.get(&(kind, outcome)).unwrap_or(&NONE);
        let times = match population.is_whole() {
            true => Times { ok: of(0), failed: of(1).count + self.unfinished[kind] },
            false => self.pools.get(population).map(|pool| Times { ok: &pool.ok, failed: pool.failed })?,
        };
        Some(percentile.among(times)).filter(|times| times.operations() > 0)
    }
}

/// A run that has just finished.
#[derive(Clone, Debug)]
pub struct Record {
    /// What stays in memory.
    pub kept: RunSummary,
    /// Its numbers.
    pub row: Row,
    /// What goes to its setting.
    pub distributions: Distributions,
}

impl Record {
    /// Of a run in which the program failed: it takes its place, and adds nothing.
    pub fn failed(kept: RunSummary) -> Record {
        Record { kept, row: Row::default(), distributions: Distributions::default() }
    }

    /// Of a run that has all its numbers.
    ///
    /// # Panics
    /// If the run did not keep its numbers.
    pub fn of(config: &RunConfig, played: &RunResult) -> Record {
        let measured = played.measured.as_ref().expect("a run comes here with all its numbers");
        let tally = measured.tally(0, None);
        let mut latency = BTreeMap::new();
        for kind in 0..MetricOp::ALL.len() {
            for outcome in 0..OUTCOMES {
                let spread = tally.latency(kind, Some(outcome), false);
                if spread.count() > 0 && measured.has_full_load() {
                    latency.insert((kind, outcome), Cells::of(&spread));
                }
            }
        }
        let windows = config.windows.iter().enumerate();
        let windows = windows.filter(|(number, window)| {
            !matches!(window.span, WindowSpan::All | WindowSpan::Settle) && measured.was_open(*number as u32)
        });
        let values = |number: usize| {
            let scope = Scope { window: number as u32, ..Scope::default() };
            measured.values(&scope, is_of_windows)
        };
        Record {
            kept: played.kept(),
            row: Row {
                columns: measured.values(&Scope::default(), |_| true),
                windows: windows.map(|(number, window)| (window.name.clone(), values(number))).collect(),
                unavailability: unavailability(config, measured),
                unrecovered: recovery::outlasting_the_load(config, measured),
                course: Course::of(config, played).map(Box::new),
            },
            distributions: Distributions {
                latency,
                freshness: tally.freshness.clone(),
                unfinished: std::array::from_fn(|kind| tally.unfinished(kind)),
                pools: pools(config, played, measured),
            },
        }
    }
}

fn pools(config: &RunConfig, played: &RunResult, measured: &Measured) -> BTreeMap<Population, Pool> {
    let asked = played.answers.keys().filter_map(Percentile::of).map(|percentile| percentile.population);
    let mut places = vec![("before", None)];
    if config.by_region {
        let regions = config.region_names.iter().filter(|_| config.region_names.len() > 1);
        places.push(("during", None));
        places.extend(regions.map(|region| ("during", Some(format!("{REGION}{region}")))));
    }
    let headline = places.into_iter().flat_map(|(window, client)| {
        let of = |op| Population { client: client.clone(), ..Population::of(op, Some(window)) };
        [MetricOp::Get, MetricOp::Put, MetricOp::Update].map(of)
    });
    let pool = |population: Population| {
        let scope = scope(config, &population.narrow())?;
        let pool = Pool::of(measured.tally(scope.window, scope.client), &population);
        (pool.ok.count + pool.failed > 0 && measured.has_full_load()).then_some((population, pool))
    };
    let all: BTreeSet<Population> = asked.chain(headline).filter(|population| !population.is_whole()).collect();
    all.into_iter().filter_map(pool).collect()
}

/// Share of operations that failed in the worst window of a fault, else while there were faults, else in all.
fn unavailability(config: &RunConfig, measured: &Measured) -> Option<f64> {
    let failed = |number: usize| {
        let scope = Scope { window: number as u32, ..Scope::default() };
        measured.value(&Metric::Success(MetricOp::Ops), &scope).number().map(|success| 1.0 - success)
    };
    let worst = |wanted: &dyn Fn(WindowSpan) -> bool| {
        let windows = config.windows.iter().enumerate().filter(|(_, window)| wanted(window.span));
        windows.filter_map(|(number, _)| failed(number)).max_by(f64::total_cmp)
    };
    let is_of_a_fault = |span: WindowSpan| match span {
        WindowSpan::Step(step) => matches!(config.steps[step as usize].action, Action::Fault(_)),
        _ => false,
    };
    worst(&is_of_a_fault)
        .or_else(|| worst(&|span| span == WindowSpan::During && config.has_faults()))
        .or_else(|| failed(0))
}

fn is_headline(metric: &Metric) -> bool {
    matches!(
        metric,
        Metric::Success(_)
            | Metric::Latency(
                MetricOp::Get | MetricOp::Put | MetricOp::Update | MetricOp::Delete,
                Stat::P50 | Stat::P99 | Stat::P999
            )
            | Metric::StaleFraction
            | Metric::Hints(HintCount::Created | HintCount::Delivered)
            | Metric::Messages(MessageClass::All)
    )
}

/// The metrics that windows and differences are told in.
pub fn headline() -> Vec<Metric> {
    Metric::all().into_iter().filter(is_headline).collect()
}

fn is_of_windows(metric: &Metric) -> bool {
    is_headline(metric) || matches!(metric, Metric::Count(_))
}

/// The metrics that a row has of each window: the headline, and the counts by which shares are pooled.
pub fn window_vocabulary() -> Vec<Metric> {
    Metric::all().into_iter().filter(is_of_windows).collect()
}

/// A number of every run, by number of the setting, then by seed: as many for each setting as any of them has.
pub type Numbers = Vec<Vec<Option<f64>>>;

/// Numbers that are held at a time when columns are put together: 32 MB, or 32 columns if they are more. Each time all
/// rows are read.
const AT_ONCE: usize = 1 << 22;

/// A window of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Window {
    /// The first seed in which it opened, and its place among the windows of that run.
    first: (u64, usize),
    /// In how many runs it opened.
    pub seeds: u64,
}

/// All runs so far.
#[derive(Clone, Debug, Default)]
pub struct Aggregate {
    runs: BTreeMap<(u32, u64), (Arc<RunSummary>, Place)>,
    settings: BTreeMap<u32, Distributions>,
    /// The latencies of the runs whose rows are in memory.
    latencies: BTreeMap<(u32, u64), Arc<Distributions>>,
    /// Both in the order of the vocabulary.
    columns: Vec<Metric>,
    headline: Vec<Metric>,
    windows: BTreeMap<(u32, String), Window>,
    unknown: BTreeSet<String>,
}

/// Adds the metrics of these values.
fn note(known: &mut Vec<Metric>, values: &Values) {
    // Runs of one scenario mostly have the same, or some fewer.
    let mut rest = known.iter();
    if !values.iter().all(|(metric, _)| rest.any(|known| known == metric)) {
        known.extend(values.iter().map(|(metric, _)| metric.clone()));
        known.sort_unstable();
        known.dedup();
    }
}

impl Aggregate {
    /// Adds a run. Returns whether it was new; one that is there already changes nothing.
    pub fn add(&mut self, record: Record) -> bool {
        let Record { kept, row, distributions } = record;
        let row = Arc::new(row);
        let run = (kept.setting, kept.seed);
        let is_new = self.take(kept, &row, &distributions, Place::Here(Arc::clone(&row)));
        self.latencies
            .entry(run)
            .or_insert(Arc::new(Distributions { freshness: Freshness::default(), ..distributions }));
        is_new
    }

    /// The same for a run whose row lies elsewhere and can be read again.
    pub fn add_stored(&mut self, record: Record, rows: Arc<dyn Rows>, at: u64) -> bool {
        self.take(record.kept, &record.row, &record.distributions, Place::There(rows, at))
    }

    fn take(&mut self, kept: RunSummary, row: &Row, distributions: &Distributions, place: Place) -> bool {
        let (setting, seed) = (kept.setting, kept.seed);
        if self.has(setting, seed) {
            return false;
        }
        self.settings.entry(setting).or_default().add(distributions, seed);
        note(&mut self.columns, &row.columns);
        for (at, (name, values)) in row.windows.iter().enumerate() {
            note(&mut self.headline, values);
            let first = (seed, at);
            let window = self.windows.entry((setting, name.clone())).or_insert(Window { first, seeds: 0 });
            window.first = window.first.min(first);
            window.seeds += 1;
        }
        self.runs.insert((setting, seed), (Arc::new(kept), place));
        true
    }

    /// Whether a run is there: number of its setting, and seed.
    pub fn has(&self, setting: u32, seed: u64) -> bool {
        self.runs.contains_key(&(setting, seed))
    }

    /// How many runs.
    pub fn count(&self) -> usize {
        self.runs.len()
    }

    /// The runs in the order of settings, then of seeds.
    pub fn runs(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.values().map(|(kept, _)| &**kept)
    }

    /// Those of a setting.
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

    /// The latencies of one of its runs.
    pub(crate) fn latencies(&self, run: &RunSummary) -> io::Result<Cow<'_, Distributions>> {
        match &self.runs[&(run.setting, run.seed)].1 {
            Place::Here(_) => Ok(Cow::Borrowed(&self.latencies[&(run.setting, run.seed)])),
            Place::There(rows, at) => rows.latencies(*at).map(Cow::Owned),
        }
    }

    /// What was added up of a setting.
    pub fn distributions(&self, setting: u32) -> Option<&Distributions> {
        self.settings.get(&setting)
    }

    /// Seeds that any setting was played with.
    pub fn seeds(&self) -> BTreeSet<u64> {
        self.runs.keys().map(|(_, seed)| *seed).collect()
    }

    /// The metrics that any run has, in the order of the vocabulary.
    pub fn metrics(&self) -> Vec<Metric> {
        self.columns.clone()
    }

    /// The headline metrics that any window of a run has, in the order of the vocabulary.
    pub fn window_metrics(&self) -> Vec<Metric> {
        self.headline.iter().filter(|metric| is_headline(metric)).cloned().collect()
    }

    /// Notes columns that stored runs have and this build has no metric for.
    pub(crate) fn note_unknown_columns(&mut self, names: impl IntoIterator<Item = String>) {
        self.unknown.extend(names);
    }

    /// Their names, sorted.
    pub(crate) fn unknown_columns(&self) -> impl Iterator<Item = &str> {
        self.unknown.iter().map(String::as_str)
    }

    /// The numbers of a run in these columns.
    ///
    /// # Errors
    /// Its row cannot be read.
    pub(crate) fn unknown_numbers(&self, run: &RunSummary) -> io::Result<Vec<Option<f64>>> {
        let values = match self.runs.get(&(run.setting, run.seed)) {
            Some((_, Place::There(rows, at))) if !self.unknown.is_empty() => rows.unknown(*at)?,
            _ => Vec::new(),
        };
        let number = |name: &String| values.iter().find(|(known, _)| known == name)?.1.number();
        Ok(self.unknown.iter().map(number).collect())
    }

    /// Gives a setting its place in columns even if it has no run.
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

    /// Looks at each run, in the order of settings, then of seeds.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn each(&self, mut look: impl FnMut(&RunSummary, &Row)) -> Result<(), String> {
        for (kept, place) in self.runs.values() {
            match place {
                Place::Here(row) => look(kept, row),
                Place::There(rows, at) => look(kept, &rows.row(*at)?),
            }
        }
        Ok(())
    }

    /// Each run as its journal has it, in the order of settings, then of seeds. A run in memory is an error.
    pub(crate) fn texts(&self) -> impl Iterator<Item = io::Result<String>> {
        self.runs.values().map(|(_, place)| match place {
            Place::Here(_) => Err(io::Error::other("the run is in no journal")),
            Place::There(rows, at) => rows.text(*at),
        })
    }

    /// Puts columns together: `pick` finds the number of each of them in a row, `take` gets one after the other. Rows are
    /// read as often as memory needs it.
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
    }

    /// The same for metrics of whole runs, in the order of the vocabulary.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn metric_columns(&self, of: &[Metric], take: impl FnMut(&Metric, Numbers)) -> Result<(), String> {
        self.gather(of, &|row, some| row.numbers(some).collect(), take)
    }

    fn gather<K>(
        &self,
        of: &[K],
        pick: &impl Fn(&Row, &[K]) -> Vec<Option<f64>>,
        mut take: impl FnMut(&K, Numbers),
    ) -> Result<(), String> {
        let seeds: Vec<u64> = self.seeds().into_iter().collect();
        let settings = self.settings.last_key_value().map_or(0, |(last, _)| *last as usize + 1);
        let runs: Vec<(u32, u64)> = self.runs.keys().copied().collect();
        for some in of.chunks((AT_ONCE / self.count().max(1)).max(32)) {
            // Half as large as optional numbers are.
            let mut columns: Vec<Vec<f64>> = some.iter().map(|_| Vec::with_capacity(self.count())).collect();
            self.each(|_, row| {
                for (column, number) in columns.iter_mut().zip(pick(row, some)) {
                    column.push(number.unwrap_or(f64::NAN));
                }
            })?;
            for (column, key) in columns.into_iter().zip(some) {
                let mut numbers: Numbers = vec![vec![None; seeds.len()]; settings];
                let mut place = 0;
                for ((setting, seed), number) in runs.iter().zip(column) {
                    // Seeds rise within a setting, and most settings have all of them.
                    place =
                        if seeds.get(place) == Some(seed) { place } else { seeds.partition_point(|one| one < seed) };
                    numbers[*setting as usize][place] = Some(number).filter(|number| !number.is_nan());
                    place += 1;
                }
                take(key, numbers);
            }
        }
        Ok(())
    }

    /// The same, all at once: for few.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn some_columns<K>(&self, of: &[K], pick: impl Fn(&Row, &K) -> Option<f64>) -> Result<Vec<Numbers>, String> {
        let mut all = Vec::with_capacity(of.len());
        self.columns(of, pick, |_, numbers| all.push(numbers))?;
        Ok(all)
    }

    /// What expectations are judged by.
    pub fn kept(&self, wanted: &Checks) -> RunSummaries {
        let complete = |(kept, _): &(Arc<RunSummary>, Place)| {
            // Where the latencies cannot be read, the bound stays inconclusive.
            match gate::is_incomplete(wanted, kept).then(|| self.latencies(kept)) {
                Some(Ok(latencies)) => Arc::new(gate::completed(wanted, kept, &latencies)),
                Some(Err(_)) | None => Arc::clone(kept),
            }
        };
        RunSummaries::new(wanted, self.runs.values().map(complete))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(values: &[u64]) -> Cells {
        let mut spread = Spread::<11>::default();
        values.iter().for_each(|value| spread.record(*value));
        Cells::of(&spread)
    }

    #[test]
    fn merged_cells_are_those_of_all_values_together() {
        let (one, two) = ([5u64, 9_000, 70_000, 70_000], [5u64, 8, 80_000_000]);
        let mut merged = cells(&one);
        merged.add(&cells(&two));
        let all: Vec<u64> = one.iter().chain(&two).copied().collect();
        assert_eq!(merged, cells(&all));
        let mut other_way = cells(&two);
        other_way.add(&cells(&one));
        assert_eq!(other_way, merged, "the order does not matter");
        assert_eq!((merged.count, merged.max, merged.quantile(0.5)), (7, 80_000_000, 9_004));
    }

    /// A shelf that reads nothing.
    #[derive(Debug)]
    struct Gone;

    impl Rows for Gone {
        fn row(&self, at: u64) -> Result<Row, String> {
            Err(format!("no row at {at}"))
        }
    }

    #[test]
    fn columns_are_those_of_the_rows_in_whatever_order_they_came() {
        let record = |setting: u32, seed: u64| {
            let kept = RunSummary { seed, ..RunSummary::failed(setting, seed, &Checks::default(), String::new()) };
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
        let mut folded = Aggregate::default();
        for (setting, seed) in [(1, 2), (0, 1), (1, 1), (0, 2)] {
            assert!(folded.add(record(setting, seed)));
        }
        assert!(!folded.add(record(1, 2)), "it is there");
        let columns =
            folded.some_columns(&folded.metrics(), |row, metric| row.number(metric)).expect("all is in memory");
        assert_eq!(columns, [vec![vec![None; 2]; 2], vec![vec![Some(1.0), Some(2.0)], vec![Some(11.0), Some(12.0)]]]);
        let windows: Vec<(&str, u64)> = folded.windows(0).iter().map(|(name, window)| (*name, window.seeds)).collect();
        assert_eq!(windows, [("late", 2), ("early", 1)], "in the order in which they are met");
        assert!(folded.add_stored(record(2, 1), Arc::new(Gone), 7));
        assert_eq!(folded.each(|_, _| {}), Err("no row at 7".into()));
    }

    #[test]
    fn any_columns_are_found_in_a_row_with_any_others() {
        let all = &Metric::all()[..5];
        let some = |bits: u32| all.iter().cloned().zip(0..).filter(move |(_, place)| bits >> place & 1 == 1);
        for (held, asked) in (0..32).flat_map(|held| (0..32).map(move |asked| (held, asked))) {
            let columns =
                some(held).map(|(metric, place): (_, u32)| (metric, MetricValue::Number(place.into()))).collect();
            let row = Row { columns, ..Row::default() };
            let asked: Vec<Metric> = some(asked).map(|(metric, _)| metric).collect();
            assert!(row.numbers(&asked).eq(asked.iter().map(|metric| row.number(metric))), "{row:?} {asked:?}");
        }
    }
}
