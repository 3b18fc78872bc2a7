//! Reduces a failing run to the smallest scenario with the same failure.

mod causes;
pub(super) mod regression_tests;
pub(super) mod ring_independence;
mod stores;
pub(super) mod suggested_commands;

use core::time::Duration;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use dynamo_sim_core::check::Expectation;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::files::{NewFile, mark_provisional, write_batch};
use dynamo_sim_scenario::Decode;
use dynamo_sim_scenario::generate::with_files_renamed;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::values::duration_text;
use dynamo_sim_search::check::Overrides;
use dynamo_sim_search::exhaustive::is_sla;
use dynamo_sim_search::shrink;
use dynamo_sim_search::shrink::{Case, ShrinkResult, Size, Verdict, judge_by, script};
use regression_tests::{RegressionTest, mark_as_test, test_caveats};
use serde_json::Value as Json;

use super::scenario::derived_source::DerivedSource;
use super::sweep::plan::check_writable;
use super::{Error, Layout, Progress, Property, Scenario, TraceFormat};

/// Options for [`Scenario::shrink_with`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ShrinkOptions {
    /// The property whose violation must be preserved; by default the first violated expectation. With the random
    /// faults of `check`, properties take precedence over SLA limits.
    pub property: Option<Property>,
    /// The maximum number of runs that the search may simulate; by default 3,000.
    pub budget: u64,
    /// Makes the result a regression test, which keeps the cluster and expects the property to hold instead of
    /// expecting its violation. If the scenario is a file, the written test extends that file.
    pub as_test: bool,
}

impl Default for ShrinkOptions {
    fn default() -> ShrinkOptions {
        ShrinkOptions { property: None, budget: 3_000, as_test: false }
    }
}

/// The maximum number of operations for which a diagram is attempted. Tracing all messages takes many times as long as
/// the run itself.
const MAX_DIAGRAM_OPERATIONS: usize = 1_000;

/// At most one run in this many goes into isolating the violation.
const ISOLATION_SHARE: u64 = 4;

/// A small scenario that still fails, and that expects this failure.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// // During a network partition, Bob's first read misses Alice's write.
/// let scenario = Scenario::from_text(r#"{
///   "version": 2,
///   "cluster": {
///     "nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "replication": { "r": 1, "w": 1 }
///   },
///   "network": { "within_region": "1ms" },
///   "keys": { "K": { "first": "A", "value": "v0" } },
///   "script": [
///     { "at": "0ms", "for": "1s", "cut": [["A", "client:alice"], ["B", "C", "client:bob"]] },
///     { "at": "10ms", "client": "alice", "put": { "key": "K", "value": "v1", "via": "A" } },
///     { "at": "50ms", "client": "bob", "get": { "key": "K", "via": "B" } },
///     { "at": "90ms", "client": "alice", "get": { "key": "K", "via": "A" } }
///   ],
///   "expect": [{ "metric": "stale.reads", "equals": 0 }]
/// }"#)?;
/// let counterexample = scenario.shrink()?;
///
/// // A stale read needs only one put and one get.
/// assert_eq!(counterexample.size_before().operations, 3);
/// assert_eq!(counterexample.size().operations, 2);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Counterexample {
    result: ShrinkResult,
    is_test: bool,
    is_interrupted: bool,
    /// The regression test, expressed as changes to the user's file.
    extension: Option<RegressionTest>,
    /// Whether there is a user's file for the test to extend.
    has_base: bool,
    /// The scenario in terms of the user's store.
    store_file: Option<Json>,
    /// Why the result may have another cause than the original violation.
    doubt: Option<String>,
    /// Why the test may stay red after the fix.
    test_doubt: Option<String>,
    /// Whether this is a test that no change of the clients' merge can make pass.
    has_literal_merges: bool,
}

/// The size of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ScenarioSize {
    /// The number of nodes, spares included.
    pub nodes: usize,
    /// The number of client requests. An update counts as two, a get and a put.
    pub operations: usize,
    /// The number of faults and membership changes.
    pub faults: usize,
    /// How long clients and faults are active.
    pub duration: Duration,
}

/// The files that [`Scenario::shrink_into`] wrote.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CounterexampleFiles {
    /// The path of the shrunk scenario.
    pub scenario: PathBuf,
    /// The path of the sequence diagram, or the reason why none was drawn.
    pub diagram: Result<PathBuf, String>,
}

impl Scenario {
    /// Shrinks the failing run of the first seed in the selected [`setting`](Scenario::setting). See [`Counterexample`]
    /// for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::SeveralSettings`] if the scenario has several settings and the selection does not narrow them to one.
    /// - [`Error::Input`] if the run does not fail, or if the selected setting or seed is invalid.
    /// - [`Error::Interrupted`] if the host cancels the work.
    pub fn shrink(&self) -> Result<Counterexample, Error> {
        self.shrink_with(&ShrinkOptions::default())
    }

    /// Like [`shrink`](Scenario::shrink), with options.
    ///
    /// # Errors
    ///
    /// See [`shrink`](Scenario::shrink).
    pub fn shrink_with(&self, options: &ShrinkOptions) -> Result<Counterexample, Error> {
        let (counterexample, ()) = self.search_counterexample(options, |_| Ok(()))?;
        if counterexample.is_interrupted { Err(Error::interrupted()) } else { Ok(counterexample) }
    }

    /// Shrinks a failing run into a file, by default `NAME-SEED-PROPERTY.json`, with a diagram beside it.
    ///
    /// # Errors
    ///
    /// - Any error of [`shrink`](Scenario::shrink). If the host cancels the search, the smallest scenario so far is
    ///   written and the host is notified before [`Error::Interrupted`] is returned.
    /// - [`Error::Input`] if `path` ends in `.svg`, if a test would overwrite the scenario that it extends, or if a
    ///   file would overwrite finished results or a file that the scenario needs.
    /// - [`Error::Output`] if a file cannot be written, or exists and `overwrite` is `false`.
    pub fn shrink_into(
        &self,
        options: &ShrinkOptions,
        path: Option<&Path>,
        overwrite: bool,
    ) -> Result<(Counterexample, CounterexampleFiles), Error> {
        let (counterexample, (path, diagram_path)) = self.search_counterexample(options, |name| {
            let path = path.map_or(name.into(), Path::to_path_buf);
            self.check_not_base(&path, options.as_test)?;
            self.check_derived_output(&path)?;
            check_writable(&path, overwrite)?;
            let diagram_path = path.with_extension("svg");
            if diagram_path == path {
                let reason = "this file name is reserved for the diagram; choose another name for the scenario";
                return Err(Error::for_file(&path.to_string_lossy())(reason));
            }
            self.check_output(&diagram_path)?;
            check_writable(&diagram_path, overwrite)?;
            Ok((path, diagram_path))
        })?;
        let mut files = match counterexample.test_in(path.parent().unwrap_or(Path::new(""))) {
            Some(text) => vec![self.copy_to(&path, text)],
            None => self.derived_files(&path, &counterexample.json()),
        };
        if counterexample.is_interrupted {
            write_batch(&files).and_then(|()| mark_provisional(&files[0]))?;
            self.host.notify(&format!("{}; written to {}", counterexample.text(), path.display()));
            return Err(Error::interrupted());
        }
        let source = DerivedSource {
            name: path.display().to_string(),
            text: counterexample.json(),
            parent: self.shared_source(),
        };
        let shrunk = Scenario::from_loader(source).max_memory(self.max_memory);
        let svg = match counterexample.result.after.operations {
            operations if operations > MAX_DIAGRAM_OPERATIONS => {
                Err(format!("too many operations to draw ({operations})"))
            }
            _ => (shrunk.trace().and_then(|trace| trace.export(TraceFormat::Svg, &Layout::default())))
                .map_err(|error| error.reason()),
        };
        let diagram = svg.as_ref().map(|_| diagram_path.clone()).map_err(String::clone);
        files.extend(svg.map(|bytes| NewFile::new(diagram_path, bytes)));
        write_batch(&files)?;
        Ok((counterexample, CounterexampleFiles { scenario: path, diagram }))
    }

    /// Searches for the smallest failing scenario. `prepare` receives the default file name first, so that it can fail
    /// before the long search.
    fn search_counterexample<T>(
        &self,
        options: &ShrinkOptions,
        prepare: impl FnOnce(String) -> Result<T, Error>,
    ) -> Result<(Counterexample, T), Error> {
        let selection = self.select(1)?;
        let host = &*self.host;
        let seed = selection.seed;
        let (target, start) =
            self.violation_to_shrink(&selection.campaign.standalone_spec(selection.setting(), seed), options)?;
        let is_stopped = || host.is_stopped();
        let case = Case::new(self.loader(), target, &start).expect("it was found broken");
        let mut case = case.with_stop_check(&is_stopped);
        case.is_regression_test = options.as_test;
        let prepared = prepare(format!("{}-{seed}-{}.json", selection.campaign.loaded.name, case.short(&start)))?;

        let before = shrink::size_of_run(&case, &start);
        let changed = |overrides: &Overrides| {
            let draft = self.draft_of(selection.setting())?.with_overrides(overrides).ok()?;
            let Spec { cluster, network, clients, .. } = draft.understand().ok()?.settings.into_iter().next()?.spec;
            Some(Spec { cluster, network, clients, ..start.clone() })
        };
        let isolated = self.isolate_violation(&mut case, &start, options.budget / ISOLATION_SHARE, &changed);
        let runs = isolated.as_ref().map_or(0, |isolated| isolated.runs);
        let script = isolated.as_ref().and_then(|isolated| isolated.spec.as_ref());
        let result = self.shrink_on_host(&case, script.unwrap_or(&start), options.budget - runs);
        let mut result = result.map_err(|reason| self.input_error(format!("seed {seed}: {reason}")))?;
        result.runs += runs;
        result.before = before;
        let is_interrupted = host.is_stopped();
        result.is_smallest &= !is_interrupted;
        let has_base = options.as_test && !is_interrupted && self.source_file().is_some();
        let extension = if has_base { self.test_from_shrunk(selection.setting(), &result.spec) } else { None };
        let store_file = self.with_store(selection.setting(), &result.spec);
        let doubt = isolated.as_ref().and_then(|isolated| self.doubt_about_cause(isolated, &result.spec));
        let test_doubt = match (&isolated, &extension) {
            (Some(isolated), Some(test)) if doubt.is_none() || isolated.spec.is_none() => {
                self.doubt_about_test(isolated, &test.text())
            }
            _ => None,
        };
        let is_test = options.as_test;
        let has_literal_merges = is_test && shrink::has_literal_merges(&start, &result.spec);
        let counterexample = Counterexample {
            result,
            is_test,
            is_interrupted,
            extension,
            has_base,
            store_file,
            doubt,
            test_doubt,
            has_literal_merges,
        };
        Ok((counterexample, prepared))
    }

    fn violation_to_shrink(&self, spec: &Spec, options: &ShrinkOptions) -> Result<(shrink::Target, Spec), Error> {
        let may_lack_chaos = !self.chaos && self.stored_runs.is_none() && self.seeds.is_some();
        let hint = if may_lack_chaos { "; if `check` reported this seed, add --chaos" } else { "" };
        // An SLA is rarely meant to hold under the random faults of `check`.
        let is_last_resort = |expectation: &Expectation| self.chaos && is_sla(expectation);
        let reason = match shrink::find_violation(self.loader(), spec, options.property, &is_last_resort) {
            Ok(Some(violation)) => return Ok(violation),
            Ok(None) => shrink::no_violation_message(options.property) + hint,
            Err(reason) => reason,
        };
        Err(self.input_error(format!("seed {}: {reason}", spec.seed.0)))
    }

    /// Gives the verdicts on candidates in parallel, at least up to the first that fails.
    fn judge_on_host(&self, texts: &[String], verdict: &(dyn Fn(&str) -> Verdict + Sync)) -> Vec<Verdict> {
        let host = &*self.host;
        let verdict = |text: &String| if host.is_stopped() { Verdict::NoScenario } else { verdict(text) };
        if host.is_stopped() {
            Vec::new()
        } else {
            judge_by(host.threads().max(1), texts, |batch| host.map(batch, verdict))
        }
    }

    fn shrink_on_host(&self, case: &Case<'_>, start: &Spec, budget: u64) -> Result<shrink::ShrinkResult, String> {
        let host = &*self.host;
        let mut evaluate = |candidates: &[String]| self.judge_on_host(candidates, &|text| case.verdict(text));
        let mut progress = |runs: u64, best: &Spec| {
            let (operations, faults) = script::counts(best);
            host.progress(Progress::Shrinking { runs, budget, operations, faults });
        };
        shrink::shrink(case, start, budget, &mut evaluate, &mut progress)
    }
}

impl Counterexample {
    /// Returns the scenario as the text of a file.
    pub fn json(&self) -> String {
        dynamo_sim_scenario::format_pretty(&self.file())
    }

    /// Returns the counterexample as the text of a scenario that finds its data files in `directory`.
    pub fn json_with_files_in(&self, directory: &Path) -> String {
        with_files_renamed(&self.json(), |file| directory.join(file).to_string_lossy().into())
    }

    /// Returns the regression test as the text of a file in `directory` that extends the user's file. Returns `None` if
    /// this is not a test, or if the test must be standalone, as returned by [`json`](Counterexample::json).
    pub fn test_in(&self, directory: &Path) -> Option<String> {
        Some(self.extension.as_ref()?.text_in(directory))
    }

    /// Returns the scenario as a file. A standalone test also spells out the defaults that most often cause its
    /// failure, so that a reader sees what to change.
    fn file(&self) -> Json {
        let spec = &self.result.spec;
        let mut file = self.store_file.clone().unwrap_or_else(|| spec.encode());
        if self.is_test {
            mark_as_test(&mut file);
            let cluster = &mut file["cluster"];
            let replication = &spec.cluster.replication;
            cluster["versioning"] = spec.cluster.versioning.encode();
            // A count would replace a level or the replicas per region.
            let written = spec.encode()["cluster"]["replication"].take();
            let fields = [("n", replication.n.encode()), ("r", replication.r.encode()), ("w", replication.w.encode())];
            for (field, value) in fields.into_iter().chain([("quorum", replication.quorum.encode())]) {
                let slot = &mut cluster["replication"][field];
                if slot.is_null() {
                    *slot = written.get(field).cloned().unwrap_or(value);
                }
            }
        }
        file
    }

    /// Returns a description of the property or expectation that the counterexample violates.
    pub fn violated(&self) -> &str {
        &self.result.broken
    }

    /// Returns a description of the violation in the counterexample's run.
    pub fn example(&self) -> &str {
        &self.result.example
    }

    /// Returns the size of the scenario before shrinking.
    pub fn size_before(&self) -> ScenarioSize {
        to_scenario_size(&self.result.before)
    }

    /// Returns the size of the scenario after shrinking.
    pub fn size(&self) -> ScenarioSize {
        to_scenario_size(&self.result.after)
    }

    /// Returns the number of runs that the search took.
    pub fn run_count(&self) -> u64 {
        self.result.runs
    }

    /// Returns whether the search ran out of smaller candidates before its budget was spent.
    pub fn is_smallest(&self) -> bool {
        self.result.is_smallest
    }

    /// Returns the summary of the counterexample, as the command line prints it.
    pub fn text(&self) -> String {
        let ShrinkResult { spec, broken, example, before, after, runs, is_smallest, .. } = &self.result;
        if *after == Size::default() {
            return format!("{broken} is still violated\n{}, smallest scenario so far", pluralize(*runs, "run"));
        }
        let mut text = format!("{broken} is still violated: {example}\n");
        let cells = |size: &Size| {
            [size.nodes.to_string(), size.operations.to_string(), size.faults.to_string(), duration_text(size.duration)]
        };
        let sizes = cells(before).into_iter().zip(cells(after));
        for (label, (before, after)) in ["nodes", "operations", "faults", "duration"].into_iter().zip(sizes) {
            let _ = writeln!(text, "  {label:<11}{before:>10} -> {after}");
        }
        if spec.digest.is_some() && !self.is_interrupted {
            text += "the failure depends on random values, such as delays, that another build may generate \
                     differently; the file records the run's digest to detect this\n";
        }
        if let Some(doubt) = self.doubt.as_ref().filter(|_| !self.is_interrupted) {
            text += &format!("the cause may have changed: {doubt}\n");
        }
        if let Some(doubt) = &self.test_doubt {
            text += &format!("{doubt}\n");
        }
        if self.has_literal_merges {
            text += "the test puts values that the clients had already merged, so no other `merge` can make it pass\n";
        }
        if self.has_base
            && let Some(caveat) = test_caveats(self.extension.as_ref())
        {
            text += &format!("{caveat}\n");
        }
        let end = if self.is_interrupted {
            "smallest scenario so far"
        } else if *is_smallest {
            "nothing more could be removed"
        } else {
            "budget exhausted"
        };
        format!("{text}{}, {end}", pluralize(*runs, "run"))
    }
}

fn to_scenario_size(size: &Size) -> ScenarioSize {
    let Size { nodes, operations, faults, duration } = *size;
    ScenarioSize { nodes, operations, faults, duration: Duration::from_nanos(duration.0) }
}
