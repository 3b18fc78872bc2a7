//! Results on disk, read back: what figures, pages and merged sweeps are made from.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use csv::{Position, StringRecord};
use serde_json::Value as Json;

use super::files::sorted_entries;
use super::journal::COMPLETE;
use super::provenance::Build;
use super::run_dir::{Manifest, StoredResults};
use super::{advice, manifest, upgrade};
use crate::campaign::advice::answer::Answer;
use crate::campaign::advice::frontier::Frontier;
use crate::campaign::advice::harms::Harm;
use crate::campaign::advice::precision::Precision;
use crate::scenario::files::cells::unguarded;

/// Rows of a CSV file under their names.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Table {
    header: Vec<String>,
    rows: Vec<StringRecord>,
}

impl Table {
    /// Reads a CSV text, whose cells are numbers or empty except in columns of texts; `name` is said where it is wrong.
    ///
    /// # Errors
    /// File, line and what is wrong.
    fn parse(name: &str, text: &[u8], is_text: impl Fn(&str) -> bool) -> Result<Table, String> {
        let line = |place: Option<&Position>| place.map_or(0, Position::line);
        let mut reader = csv::Reader::from_reader(text);
        let header = reader.headers().map_err(|error| format!("{name}:1: {error}"))?;
        let header: Vec<String> = header.iter().map(String::from).collect();
        let rows = reader.records().collect::<Result<Vec<_>, _>>();
        let rows = rows.map_err(|error| format!("{name}:{}: {error}", line(error.position())))?;
        for row in &rows {
            for (column, cell) in header.iter().zip(row) {
                if !cell.is_empty() && cell.parse::<f64>().is_err() && !is_text(column) {
                    let shown: String = cell.chars().take(40).collect();
                    return Err(format!("{name}:{}: {column} is not a number (got {shown:?})", line(row.position())));
                }
            }
        }
        Ok(Table { header, rows })
    }

    /// Names of the columns, in order.
    pub fn header(&self) -> &[String] {
        &self.header
    }

    /// The rows, in order.
    pub fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        self.rows.iter().map(|cells| Row { table: self, cells })
    }

    /// Whether it has a column.
    pub fn has(&self, column: &str) -> bool {
        self.header.iter().any(|name| name == column)
    }
}

/// One row of a table.
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    table: &'a Table,
    cells: &'a StringRecord,
}

impl<'a> Row<'a> {
    /// The text of a cell; empty if there is no such column.
    pub fn text(&self, column: &str) -> &'a str {
        let at = self.table.header.iter().position(|name| name == column);
        at.and_then(|at| self.cells.get(at)).map(unguarded).unwrap_or_default()
    }

    /// The number of a cell, if it holds one.
    pub fn number(&self, column: &str) -> Option<f64> {
        self.text(column).parse().ok()
    }
}

/// One run: `results/<name>/run-<seed>`.
#[derive(Clone, PartialEq, Debug)]
pub struct RunFiles {
    pub path: PathBuf,
    /// What was run, by what.
    pub manifest: Json,
    pub summary: Json,
    /// `timeline.csv`.
    pub timeline: Table,
    /// `latency.csv`.
    pub latency: Table,
    /// `staleness.csv`.
    pub staleness: Table,
    pub scenario: String,
}

/// A sweep: `results/<name>/sweep`.
#[derive(Clone, PartialEq, Debug)]
pub struct SweepFiles {
    pub path: PathBuf,
    /// What was run, by what.
    pub manifest: Json,
    /// `summary.json`: axes, settings, verdicts, frontier.
    pub summary: Json,
    /// `runs.csv`: a row a run.
    pub runs: Table,
    /// `summary.csv`: a row a setting.
    pub settings: Table,
    /// `windows.csv`: a row a setting and window.
    pub windows: Table,
    /// `latency.csv`: quantiles by setting.
    pub latency: Table,
    /// `staleness.csv`: freshness by setting.
    pub staleness: Table,
    /// `differences.csv`: neighbouring settings, paired by seed.
    pub differences: Table,
    pub scenario: String,
}

impl SweepFiles {
    /// By setting, then by kind.
    pub fn harms(&self) -> Vec<Harm> {
        advice::harms(&self.summary)
    }

    pub fn frontier(&self) -> Option<Frontier> {
        advice::frontier(&self.summary)
    }

    pub fn answer(&self) -> Option<Answer> {
        advice::answer(&self.summary)
    }

    pub fn precision(&self) -> Option<Precision> {
        advice::precision(&self.summary)
    }
}

/// Columns that hold texts, besides those of axes.
const TEXTS: [&str; 11] =
    ["digest", "status", "faults", "op", "outcome", "window", "axis", "metric", "quorum", "versus", "independent"];

/// What a directory of results holds.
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

    fn manifest(&self) -> &Json {
        match self {
            Results::Run(run) => &run.manifest,
            Results::Sweep(sweep) => &sweep.manifest,
        }
    }

    /// The build that simulated the runs.
    pub fn build(&self) -> Build {
        manifest::build(self.manifest())
    }

    /// What pages and figures leave out because the format of these results lacks it, as a sentence.
    pub fn omissions(&self) -> Option<String> {
        let missing = match self {
            Results::Run(_) => "a valid interval of P(fresh), and the failed operations and recovery time of faults",
            Results::Sweep(_) => "a valid interval of P(fresh), the levels of intervals in tables, and recovery times",
        };
        let build = self.build();
        (manifest::format(self.manifest()) == 1)
            .then(|| format!("Left out, because results of {build} lack them: {missing}."))
    }

    /// Reads one directory: of a run or of a sweep.
    ///
    /// # Errors
    /// What is missing, damaged, edited or in a later format, and in which file.
    pub fn read(path: &Path) -> Result<Results, String> {
        let written = StoredResults::open(path)?;
        if !written.manifest["shard"].is_null() {
            return Err(format!("{}: is a shard of a sweep; `merge` joins it with the others", path.display()));
        }
        let text = |name: &str| {
            let path = path.join(name);
            fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))
        };
        let is_sweep = written.manifest["files"].get("runs.csv").is_some();
        Results::made(path, written.manifest.clone(), is_sweep, &text, &|name| written.verify(name))
    }

    /// Results that were never written: what a run or a sweep says its files are.
    ///
    /// # Errors
    /// A file is missing, or is not what the page and the figures need.
    pub fn in_memory(manifest: &Manifest<'_>, files: &[(&'static str, Vec<u8>)]) -> Result<Results, String> {
        Results::of_files(
            manifest.json(),
            &files.iter().map(|(name, bytes)| (name.to_string(), bytes.clone())).collect(),
        )
    }

    pub(crate) fn of_files(manifest: Json, files: &BTreeMap<String, Vec<u8>>) -> Result<Results, String> {
        let text = |name: &str| {
            let bytes = files.get(name).ok_or_else(|| format!("{name}: is missing"))?;
            String::from_utf8(bytes.clone()).map_err(|error| format!("{name}: {error}"))
        };
        Results::made(Path::new(""), manifest, files.contains_key("runs.csv"), &text, &|_| Ok(()))
    }

    /// From the texts of files. What makes no sense is said with its place, before it is said that the file is another.
    fn made(
        path: &Path,
        manifest: Json,
        is_sweep: bool,
        text: &dyn Fn(&str) -> Result<String, String>,
        verify: &dyn Fn(&str) -> Result<(), String>,
    ) -> Result<Results, String> {
        let json = |name: &str| -> Result<Json, String> {
            let json = serde_json::from_str(&text(name)?)
                .map_err(|error| format!("{}: {error}", path.join(name).display()))?;
            verify(name).map(|()| json)
        };
        let table = |name: &str, texts: &[String]| {
            let place = path.join(name).display().to_string();
            let is_text = |column: &str| TEXTS.contains(&column) || texts.iter().any(|text| text == column);
            let table = Table::parse(&place, text(name)?.as_bytes(), is_text)?;
            verify(name).map(|()| table)
        };
        let scenario = || verify("scenario.json").and_then(|()| text("scenario.json"));
        if !is_sweep {
            return Ok(Results::Run(Box::new(RunFiles {
                summary: json("summary.json")?,
                timeline: table("timeline.csv", &[])?,
                latency: table("latency.csv", &[])?,
                staleness: table("staleness.csv", &[])?,
                scenario: scenario()?,
                path: path.to_path_buf(),
                manifest,
            })));
        }
        let summary = json("summary.json")?;
        let axes = summary["axes"].as_array().map_or(&[][..], Vec::as_slice);
        let axes: Vec<String> = axes.iter().filter_map(|axis| axis["name"].as_str().map(String::from)).collect();
        let mut sweep = SweepFiles {
            summary,
            runs: table("runs.csv", &axes)?,
            settings: table("summary.csv", &axes)?,
            windows: table("windows.csv", &axes)?,
            latency: table("latency.csv", &axes)?,
            staleness: table("staleness.csv", &axes)?,
            differences: table("differences.csv", &axes)?,
            scenario: scenario()?,
            path: path.to_path_buf(),
            manifest,
        };
        if manifest::format(&sweep.manifest) < 4 {
            upgrade::add_advice(&mut sweep);
        }
        Ok(Results::Sweep(Box::new(sweep)))
    }

    /// The results below a directory: itself if it is one of a run or a sweep, else all such in it, sorted by name.
    /// Shards are passed over.
    ///
    /// # Errors
    /// There are none, or one of them cannot be read.
    pub fn open(path: &Path) -> Result<Vec<Results>, String> {
        if path.join("manifest.json").is_file() {
            return Ok(vec![Results::read(path)?]);
        }
        let names = sorted_entries(path).map_err(|error| format!("{}: {error}", path.display()))?;
        let places = names.iter().map(|name| path.join(name)).filter(|place| place.join("manifest.json").is_file());
        // Shards lie beside what they were joined to.
        let places = places.filter(|place| !place.join(COMPLETE).is_file());
        let found: Vec<Results> = places.map(|place| Results::read(&place)).collect::<Result<_, _>>()?;
        if found.is_empty() {
            return Err(format!("{}: holds no results of a run or a sweep", path.display()));
        }
        Ok(found)
    }
}
