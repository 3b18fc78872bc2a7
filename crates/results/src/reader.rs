//! Reads results back from disk, for figures, pages and merged sweeps.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use csv::{Position, StringRecord};
use dynamo_sim_data::files::{ColumnIndex, unescape_formula};

use super::error::{Cause, StoredError};
use super::file_store::Store;
use super::folders::finder::FoundResults;
use super::manifest::ManifestFile;
use super::provenance::Build;
use super::run_dir::{MANIFEST, Manifest, StoredResults};
use super::summary::{SUMMARY_FILE, SingleRunSummary, Summary, SweepSummary};
use super::{histograms, upgrade};

/// A CSV file whose cells can be read by column name.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Table {
    header: Vec<String>,
    columns: ColumnIndex,
    rows: Vec<CompactRow>,
}

/// The cells of a row. Most have a few bytes, so the 64-bit offsets of a `StringRecord` would outweigh their text.
#[derive(Clone, PartialEq, Debug)]
struct CompactRow {
    text: Box<str>,
    /// Where each cell starts in `text`, and where the last one ends.
    bounds: Box<[u32]>,
}

impl CompactRow {
    /// Returns `None` if the row has 4 GiB or more.
    fn from_record(record: &StringRecord) -> Option<CompactRow> {
        let mut bounds = Vec::with_capacity(record.len() + 1);
        bounds.push(0);
        for index in 0..record.len() {
            bounds.push(u32::try_from(record.range(index)?.end).ok()?);
        }
        Some(CompactRow { text: record.as_slice().into(), bounds: bounds.into() })
    }

    fn get(&self, index: usize) -> Option<&str> {
        self.text.get(*self.bounds.get(index)? as usize..*self.bounds.get(index + 1)? as usize)
    }

    fn iter(&self) -> impl Iterator<Item = &str> {
        self.bounds.windows(2).map(|bounds| &self.text[bounds[0] as usize..bounds[1] as usize])
    }
}

impl Table {
    /// Parses CSV text. Cells must be numeric or empty, except in columns accepted by `is_text`. Errors name `path`.
    pub fn parse(path: &Path, text: &[u8], is_text: impl Fn(&str) -> bool) -> Result<Table, StoredError> {
        let line = |position: Option<&Position>| position.map_or(0, Position::line);
        let mut reader = csv::Reader::from_reader(text);
        let header = reader.headers().map_err(|error| Cause::Csv(error).at_line(path, 1))?;
        let header: Vec<String> = header.iter().map(String::from).collect();
        let mut rows = Vec::new();
        let mut record = StringRecord::new();
        while reader.read_record(&mut record).map_err(|error| {
            let line = line(error.position());
            Cause::Csv(error).at_line(path, line)
        })? {
            for (column, cell) in header.iter().zip(&record) {
                if !cell.is_empty() && cell.parse::<f64>().is_err() && !is_text(column) {
                    let column = column.clone();
                    let cell = cell.chars().take(40).collect();
                    return Err(Cause::NotANumber { column, cell }.at_line(path, line(record.position())));
                }
            }
            rows.push(
                CompactRow::from_record(&record)
                    .ok_or_else(|| Cause::DamagedLine.at_line(path, line(record.position())))?,
            );
        }
        Ok(Table { columns: ColumnIndex::from_header(&header), header, rows })
    }

    /// Returns the column names in order.
    pub fn header(&self) -> &[String] {
        &self.header
    }

    /// Returns the rows in order.
    pub fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        self.rows.iter().map(|cells| Row { table: self, cells })
    }

    /// Returns the metric columns of a settings table: those with an interval, and the totals over all runs.
    pub fn metrics(&self) -> Vec<String> {
        let pairs = self.header.windows(2).filter(|pair| pair[1].strip_suffix(".low") == Some(&pair[0]));
        pairs.map(|pair| &pair[0]).chain(self.header.iter().filter(|name| is_total_column(name))).cloned().collect()
    }

    /// Returns the index of a column.
    pub(crate) fn column_index(&self, column: &str) -> Option<usize> {
        self.columns.position(column)
    }

    /// Returns whether the table has `column`.
    pub fn has(&self, column: &str) -> bool {
        self.columns.position(column).is_some()
    }
}

fn is_total_column(name: &str) -> bool {
    name.starts_with("harms.") && !name.ends_with(".low") && !name.ends_with(".high")
        || name.ends_with(".failed.fraction")
}

/// One row of a table.
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    table: &'a Table,
    cells: &'a CompactRow,
}

impl<'a> Row<'a> {
    /// Returns the text of a cell, or an empty string if there is no such column.
    pub fn text(&self, column: &str) -> &'a str {
        self.table
            .columns
            .position(column)
            .and_then(|index| self.cells.get(index))
            .map(unescape_formula)
            .unwrap_or_default()
    }

    /// Returns the text of each cell in order.
    pub fn texts(&self) -> impl Iterator<Item = &'a str> {
        self.cells.iter().map(unescape_formula)
    }

    /// Parses a cell as a number.
    pub fn number(&self, column: &str) -> Option<f64> {
        self.text(column).parse().ok()
    }

    /// Parses the cell at an index from [`Table::column_index`] as a number.
    pub(crate) fn number_at(&self, index: usize) -> Option<f64> {
        self.cells.get(index)?.parse().ok()
    }

    /// Parses each cell in order, yielding `None` for non-numeric cells.
    pub fn numbers(&self) -> impl Iterator<Item = Option<f64>> {
        self.cells.iter().map(|cell| cell.parse().ok())
    }
}

/// The files of one run, usually in `results/<name>/run-<seed>`.
#[derive(Clone, PartialEq, Debug)]
pub struct RunFiles {
    pub path: PathBuf,
    /// `timeline.csv`.
    pub timeline: Table,
    /// `latency.csv`.
    pub latency: Table,
    /// The bins of `latency.hlog`.
    pub histograms: Table,
    /// `staleness.csv`.
    pub staleness: Table,
    pub scenario: String,
    /// The decoded manifest. `values` is the decoded summary.
    pub origin: ManifestFile,
    pub values: SingleRunSummary,
    pub store: Store,
}

/// The files of a sweep, usually in `results/<name>/sweep`.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepFiles {
    pub path: PathBuf,
    /// `runs.csv`: one row per run.
    pub runs: Table,
    /// `summary.csv`: one row per setting.
    pub settings: Table,
    /// `windows.csv`: one row per setting and window.
    pub windows: Table,
    /// `latency.csv`: quantiles by setting.
    pub latency: Table,
    /// `histograms.csv`; empty in results that lack it.
    pub histograms: Table,
    /// `staleness.csv`: freshness by setting.
    pub staleness: Table,
    /// `differences.csv`: neighbouring settings, paired by seed.
    pub differences: Table,
    /// `timelines.csv`: each case over time; empty without cases.
    pub timelines: Table,
    pub scenario: String,
    /// The decoded manifest. `values` is the decoded summary, upgraded with this program's advice and guarantees.
    pub origin: ManifestFile,
    pub values: SweepSummary,
    /// For figures: the time window to which the `windows` table and the harms were restricted, if any.
    pub window: Option<String>,
    pub store: Store,
}

impl SweepFiles {
    /// Returns the number of runs, including those in which the simulator failed.
    pub fn run_count(&self) -> usize {
        self.runs.rows.len()
    }
}

/// The non-numeric columns, apart from axes.
const TEXT_COLUMNS: [&str; 11] =
    ["digest", "status", "faults", "op", "outcome", "window", "axis", "metric", "quorum", "versus", "independent"];

/// The contents of a results directory.
#[derive(Clone, PartialEq, Debug)]
pub enum Results {
    /// Results of one run.
    Run(Box<RunFiles>),
    /// All runs of a sweep.
    Sweep(Box<SweepFiles>),
}

impl Results {
    pub fn path(&self) -> &Path {
        match self {
            Results::Run(run) => &run.path,
            Results::Sweep(sweep) => &sweep.path,
        }
    }

    pub fn manifest(&self) -> &ManifestFile {
        match self {
            Results::Run(run) => &run.origin,
            Results::Sweep(sweep) => &sweep.origin,
        }
    }

    pub fn summary(&self) -> Summary {
        match self {
            Results::Run(run) => Summary::Run(Box::new(run.values.clone())),
            Results::Sweep(sweep) => Summary::Sweep(Box::new(sweep.values.clone())),
        }
    }

    /// Returns the build that simulated the runs.
    pub fn build(&self) -> Build {
        self.manifest().build()
    }

    /// Describes what pages and figures omit because the stored format lacks it.
    pub fn omissions(&self) -> Option<String> {
        let missing = match self {
            Results::Run(_) => {
                "a valid confidence interval for the probability of a fresh read, and each fault's failed operations \
                 and recovery time"
            }
            Results::Sweep(_) => {
                "a valid confidence interval for the probability of a fresh read, the confidence levels in tables, \
                 and recovery times"
            }
        };
        let build = self.build();
        if self.manifest().format() != 1 {
            return None;
        }
        Some(format!("Results from {build} do not include the following, so they are omitted: {missing}."))
    }

    /// Reads the directory of a run or a sweep.
    ///
    /// # Errors
    /// Fails if a file is missing, damaged, edited or in a newer format. The error names the file.
    pub fn read(path: &Path) -> Result<Results, String> {
        Ok(Results::from_directory(path)?)
    }

    pub fn from_directory(path: &Path) -> Result<Results, StoredError> {
        let stored = StoredResults::read(path)?;
        if stored.decoded.shard.is_some() {
            return Err(Cause::IsShard.at(path));
        }
        let manifest = stored.decoded.clone();
        let is_sweep = stored.decoded.is_sweep();
        Results::from_store(&Store::Directory(Box::new(stored)), manifest, is_sweep)
    }

    /// Reads results from files that exist only in memory.
    ///
    /// # Errors
    /// Fails if a file is missing, or lacks data that the page and figures need.
    pub fn in_memory(manifest: &Manifest<'_>, files: &[(&'static str, Vec<u8>)]) -> Result<Results, String> {
        let files: BTreeMap<_, _> = files.iter().map(|(name, bytes)| (name.to_string(), bytes.clone())).collect();
        let is_sweep = files.contains_key("runs.csv");
        Ok(Results::from_store(&Store::Memory(files.into()), manifest.to_manifest_file(), is_sweep)?)
    }

    pub fn from_store(store: &Store, origin: ManifestFile, is_sweep: bool) -> Result<Results, StoredError> {
        let path = store.path().unwrap_or(Path::new("")).into();
        if !is_sweep {
            let mut run = RunFiles {
                values: store.read_with(SUMMARY_FILE, SingleRunSummary::parse)?,
                timeline: read_table(store, "timeline.csv", &[])?,
                latency: read_table(store, "latency.csv", &[])?,
                histograms: if store.contains(histograms::RUN_FILE) {
                    histograms::read_run_table(store)?
                } else {
                    Table::default()
                },
                staleness: read_table(store, "staleness.csv", &[])?,
                scenario: store.read_text("scenario.json")?,
                store: store.clone(),
                path,
                origin,
            };
            upgrade::upgrade_run(&mut run);
            return Ok(Results::Run(Box::new(run)));
        }

        let values = store.read_with(SUMMARY_FILE, SweepSummary::parse)?;
        let axes: Vec<&str> = values.axes.iter().map(|axis| axis.name.as_str()).collect();
        let has_cases = values.has_cases();
        let mut sweep = SweepFiles {
            runs: read_table(store, "runs.csv", &axes)?,
            settings: read_table(store, "summary.csv", &axes)?,
            windows: read_table(store, "windows.csv", &axes)?,
            latency: read_table(store, "latency.csv", &axes)?,
            histograms: if store.contains(histograms::SWEEP_FILE) {
                read_table(store, histograms::SWEEP_FILE, &[])?
            } else {
                Table::default()
            },
            staleness: read_table(store, "staleness.csv", &axes)?,
            differences: read_table(store, "differences.csv", &axes)?,
            timelines: if has_cases {
                read_table(store, super::region_timelines::TIMELINES, &["region", "phase"])?
            } else {
                Table::default()
            },
            scenario: store.read_text("scenario.json")?,
            store: store.clone(),
            path,
            origin,
            values,
            window: None,
        };
        if let Err(column) = super::region_timelines::worst_buckets(&sweep.timelines) {
            return Err(Cause::MissingColumn(column).at(store.file_path(super::region_timelines::TIMELINES)));
        }
        upgrade::upgrade_sweep(&mut sweep);
        Ok(Results::Sweep(Box::new(sweep)))
    }

    /// Reads the results in `path` if it holds a run or a sweep, or else those at any depth below it, sorted by name.
    /// Shards are skipped.
    ///
    /// # Errors
    /// Fails if there are no results, or if some cannot be read.
    pub fn open(path: &Path) -> Result<Vec<Results>, String> {
        Ok(Results::read_all(path)?)
    }

    pub fn read_all(path: &Path) -> Result<Vec<Results>, StoredError> {
        if path.join(MANIFEST).is_file() {
            return Ok(vec![Results::from_directory(path)?]);
        }
        let FoundResults { finished, unfinished, .. } = FoundResults::scan(path)?;
        if finished.is_empty() {
            let stopped = unfinished.into_iter().find(|(_, cause)| !matches!(cause, Cause::IsShard));
            let has_nines = ["nines.json", "nines/nines.json"].iter().any(|name| path.join(name).is_file());
            let missing = if has_nines { Cause::OnlyNines } else { Cause::NoResults };
            return Err(stopped.map_or_else(|| missing.at(path), |(directory, cause)| cause.at(&directory)));
        }
        finished.iter().map(|directory| Results::from_directory(directory)).collect()
    }
}

/// Reads a table whose columns are numeric, except [`TEXT_COLUMNS`] and `text_columns`.
fn read_table(store: &Store, name: &str, text_columns: &[&str]) -> Result<Table, StoredError> {
    Table::parse(&store.file_path(name), &store.read_bytes(name)?, |column| {
        TEXT_COLUMNS.contains(&column) || text_columns.contains(&column)
    })
}
